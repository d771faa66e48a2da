//! Shows how often the messages of each binding arrive (I39).

use std::collections::BTreeMap;
use std::fmt::Write as _;

use bridge_service::{Config, Promise};
use serde_json::{Map, Value, json};

/// How many bindings a line names.
const NAMED: usize = 8;

/// One line for each promise, with its bindings.
pub(super) fn render(config: &Config) -> String {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for (binding, promise) in Promise::of_all(config) {
        let group = groups.entry(promise.to_string()).or_default();
        group.push(binding.to_string());
    }
    let mut text = String::new();
    for (promise, mut bindings) in groups {
        if bindings.len() > NAMED {
            let rest = bindings.drain(NAMED - 1..).count();
            bindings.push(format!("and {rest} more"));
        }
        // Writing into a String cannot fail.
        let _ = writeln!(text, "    {promise}: {}", bindings.join(", "));
    }
    text
}

/// The same as JSON, by the names of the bindings.
pub(super) fn to_json(config: &Config) -> Value {
    let all = Promise::of_all(config).map(|(binding, promise)| {
        let value = json!({ "arrives": promise.as_str(), "reason": promise.reason() });
        (binding.to_string(), value)
    });
    all.collect::<Map<_, _>>().into()
}
