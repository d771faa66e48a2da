//! Reports an `on_change` that can hide a change from the destination for ever. With `heartbeat`, a later
//! repeat of the value repairs that.

use bridge_config::Cursor;
use bridge_runtime::{RouteSpec, StepSpec};
use serde_json::Value;

use super::PendingRoute;

pub(super) fn check(route: &PendingRoute<'_>) {
    let spec = &route.spec;
    let own = route.source.root().at("routes").at(spec.name.as_str());
    check_list(spec, &[], &spec.steps, &own);
    for (binding, section) in spec.bindings.iter().zip(&route.bindings) {
        check_list(spec, &spec.steps, &binding.steps, section);
    }
}

/// Checks the `steps` of the section `owner`, which run after the steps `earlier`.
fn check_list(route: &RouteSpec, earlier: &[StepSpec], steps: &[StepSpec], owner: &Cursor<'_>) {
    for (index, step) in steps.iter().enumerate() {
        let place = owner.at("steps").item(index);
        let mut before = earlier.iter().chain(steps.iter().take(index));
        if route.is_shared() && passes_no_repeat(step) {
            place.must_choose(
                "with `$share`, each replica sees only some messages of a key, so `on_change` can take a change for a repeat, and drop it",
                "use `session_mode: exclusive` in place of `$share`; or set `heartbeat`, so that a repeat passes after that time",
            );
        } else if drops_last_message(step) && before.any(passes_no_repeat) {
            place.must_choose(
                "this route cannot hold a message back, so behind `on_change`, `sample` can drop the only message that reports a change",
                "put `sample` before `on_change`, or set `heartbeat` in `on_change`",
            );
        }
    }
}

fn passes_no_repeat(step: &StepSpec) -> bool {
    step.id.kind() == "on_change" && step.settings.get("heartbeat").is_none_or(Value::is_null)
}

/// Whether this is a `sample` that gets no durable state.
fn drops_last_message(step: &StepSpec) -> bool {
    step.id.kind() == "sample" && !step.step.holds_messages()
}
