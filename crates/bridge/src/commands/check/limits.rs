//! Shows the presets and the declared limits of the sessions.

use std::fmt::Write as _;

use bridge_core::Name;
use bridge_service::{Config, session_use};
use serde_json::{Map, Value};

/// The sessions that have a preset or limits, each with its fields and their values.
fn sessions(config: &Config) -> impl Iterator<Item = (&Name, Vec<(&'static str, String)>)> {
    let all = config.sessions.iter().map(|(name, session)| {
        let roles = session_use(config, name).roles;
        (name, session.info(roles).limits)
    });
    all.filter(|(_, fields)| !fields.is_empty())
}

/// One line for each field.
pub(super) fn render(config: &Config) -> String {
    let mut text = String::new();
    for (name, fields) in sessions(config) {
        // Writing into a String cannot fail.
        let _ = writeln!(text, "    session {name}:");
        for (field, value) in fields {
            let _ = writeln!(text, "      {field}: {value}");
        }
    }
    text
}

/// The same as JSON, by the names of the sessions; `None` if no session has limits.
pub(super) fn to_json(config: &Config) -> Option<Value> {
    let one = |(name, fields): (&Name, Vec<(&str, String)>)| {
        (name.to_string(), fields.into_iter().collect::<Value>())
    };
    let all: Map<String, Value> = sessions(config).map(one).collect();
    (!all.is_empty()).then(|| all.into())
}
