//! I44: after any gap, each destination ends with the retained messages of its source. Nothing excuses a difference.

use super::Finding;
use crate::broker::number_of;
use crate::plan::{Plan, SOURCE};
use crate::surroundings::Surroundings;

/// Compares the retained messages of the brokers when the world has become quiet.
pub fn judge_states(plan: &Plan, around: &Surroundings) -> Vec<Finding> {
    let mut findings = Vec::new();
    for binding in &plan.bindings {
        let at_destination = around.brokers[binding.host].retained();
        for (topic, newest) in around.brokers[SOURCE].retained() {
            let topic = format!("{}/{topic}", binding.name);
            let there = at_destination
                .get(&topic)
                .and_then(|it| number_of(&it.payload));
            let newest = number_of(&newest.payload);
            if there != newest {
                let seen =
                    format!("{topic} has the state {there:?}, but the source has {newest:?}");
                findings.push(Finding::new("I44", seen));
            }
        }
    }
    findings
}
