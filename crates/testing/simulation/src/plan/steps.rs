//! Worlds with steps. The route drops repeats, one binding splits and may fail, and one filters.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_config::types::Expression;
use bridge_core::{Step, StepId};
use bridge_runtime::{OnFull, RouteSpec, StepSpec};
use bridge_steps::{Filter, OnChange, OnChangeSettings, Split};
use bridge_testkit::SeededRng;

use super::{BINDINGS, Bottleneck, Draw, Fault, Plan, Trouble, WAY_BACK};

/// The first seed of these worlds.
pub const STEPPING: u64 = 4_000_000_000;
/// The first binding makes two messages of each one, and adds these to its number.
pub const PARTS: [u64; 2] = [500_000, 600_000];
/// The second binding drops the multiples of this number.
pub const FILTERED: u64 = 7;
/// A payload has the number of the message, its value, and some letters.
const WORDS: &str = r#"tostring | split(" ")"#;

impl Plan {
    /// An ordinary world in which no policy drops messages, and values repeat and return.
    pub(super) fn with_steps(seed: u64) -> Self {
        let mut draw = Draw(SeededRng::new(seed));
        let mut ordinary = (seed % WAY_BACK..).filter(|seed| Bottleneck::of(*seed).is_none());
        let mut plan = Self::of(ordinary.next().unwrap_or_default() % WAY_BACK);
        (plan.seed, plan.has_steps, plan.disk_budget) = (seed, true, None);
        for binding in &mut plan.bindings {
            (binding.on_full, binding.max_dead_letters) = (OnFull::Backpressure, 10_000);
        }
        let mut values = BTreeMap::new();
        for (number, (_, publish)) in plan.messages.iter_mut().enumerate() {
            let value = values.entry(publish.topic.clone()).or_insert(0);
            *value ^= u8::from(draw.one_in(3));
            let letters = "x".repeat(publish.payload.len());
            publish.payload = format!("{number} {value} {letters}").into();
            publish.properties.clear();
        }
        // Bursts, so that a repeat arrives before the first message has settled.
        let step = draw.pick(&[1, 1_000, 20_000]);
        for (at, _) in &mut plan.messages {
            *at -= Duration::from_millis(u64::try_from(at.as_millis()).unwrap_or(0) % step);
        }
        (plan.faults).retain(|fault| !matches!(fault.trouble, Trouble::DeniedForGood(..)));
        let end = u64::try_from(plan.end().as_millis()).unwrap_or(0);
        for _ in 0..draw.between(0, 2) {
            let (at, lasts) = (Duration::from_millis(draw.between(0, end)), Duration::ZERO);
            let fault = |at, trouble| Fault { at, lasts, trouble };
            plan.faults.push(fault(at, Trouble::Redrive));
            if !plan.pair && draw.one_in(2) {
                let later = at + Duration::from_millis(draw.between(1, 60));
                plan.faults.push(fault(later, Trouble::Kill));
            }
        }
        plan.faults.sort_by_key(|fault| fault.at);
        plan
    }
}

/// Gives a route its steps. Until it `is_corrected`, the split fails on every tenth message.
pub fn set_steps(route: &mut RouteSpec, is_corrected: bool) {
    let spec = |of_binding, name, text: &str, step: Arc<dyn Step>| StepSpec {
        id: StepId::new(of_binding, 1, name),
        settings: text.into(),
        shown: Arc::default(),
        step,
    };
    let value = format!("{WORDS} | .[1] // .[0]");
    let on_change = OnChange::new(OnChangeSettings {
        value: Some(Expression(value.clone())),
        ..OnChangeSettings::default()
    });
    route.steps = vec![spec(
        false,
        "on_change",
        &value,
        Arc::new(on_change.unwrap()),
    )];
    let ([one, other], failing) = (PARTS, if is_corrected { 10 } else { 3 });
    for binding in &mut route.bindings {
        if binding.name.as_str() == BINDINGS[0] {
            let text = format!(
                r#"{WORDS} | (.[0] | tonumber) as $n | "\($n + {one}) \(.[2])",
                   if $n % 10 == {failing} then error("not yet") else "\($n + {other}) " end"#
            );
            let split = Split::new(Expression(text.clone())).unwrap();
            binding.steps = vec![spec(true, "split", &text, Arc::new(split))];
        } else if binding.name.as_str() == BINDINGS[1] {
            let text = format!("{WORDS} | (.[0] | tonumber) % {FILTERED} != 0");
            let filter = Filter::new(Expression(text.clone())).unwrap();
            binding.steps = vec![spec(true, "filter", &text, Arc::new(filter))];
        }
    }
}
