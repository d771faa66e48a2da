//! The rules for steps whose state survives a restart: that state has one owner, who sees every message.

use std::collections::BTreeMap;
use std::sync::Arc;

use bridge_config::Cursor;
use bridge_core::{Durability, Name, QoS, Step, StepError, StepInput, StepOutput, StepState};
use bridge_runtime::{BindingSpec, DurableStep, RouteSpec, StepSpec};
use bridge_transport_kit::{ConfiguredSession, Mode};

use super::{PendingRoute, PendingRoutes};

/// A step with [`Durability::Optional`] that gets no durable state.
#[derive(Debug)]
struct InMemory(Arc<dyn Step>);

impl Step for InMemory {
    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        self.0.apply(input, state)
    }

    fn splits(&self) -> bool {
        self.0.splits()
    }

    fn outputs_arrival(&self, input: &StepInput<'_>) -> bool {
        self.0.outputs_arrival(input)
    }

    fn files_digest(&self) -> &[u8] {
        self.0.files_digest()
    }
}

impl PendingRoutes<'_> {
    pub(in crate::config) fn check_durable_steps(
        &mut self,
        sessions: &BTreeMap<Name, ConfiguredSession>,
        has_shared_store: bool,
    ) {
        let mut queues = BTreeMap::new();
        for pending in &mut self.routes {
            let source = sessions.get(&pending.spec.source);
            let identity = source.and_then(|it| it.identity.as_ref());
            let is_exclusive = identity.is_some_and(|it| it.mode == Mode::Exclusive);
            // Durable state would cost a route its exactly-once delivery (I39).
            let has_mqtt_sink = |it: &BindingSpec| {
                sessions
                    .get(&it.sink)
                    .is_some_and(|it| it.identity.is_some())
            };
            let is_qos_2 = (pending.spec.subscriptions.iter()).any(|it| it.qos == QoS::ExactlyOnce)
                && pending.spec.bindings.iter().any(has_mqtt_sink);
            if pending.spec.is_shared() || is_exclusive != has_shared_store || is_qos_2 {
                keep_optional_state_in_memory(&mut pending.spec);
            }
        }
        for pending in &self.routes {
            let route = &pending.spec;
            let steps = route.durable_steps();
            for step in steps.iter().filter(|it| it.spec.step.revises_results()) {
                check_aggregate(route, step, &pending.place_of(step));
            }
            let twin = steps
                .iter()
                .enumerate()
                .find(|(at, step)| steps.iter().take(*at).any(|it| it.name == step.name));
            let (Some(queue), Some(step)) =
                (route.state_queue(), twin.map(|it| it.1).or(steps.first()))
            else {
                continue;
            };
            let identity = sessions
                .get(&route.source)
                .and_then(|it| it.identity.as_ref());
            let is_exclusive = identity.is_some_and(|it| it.mode == Mode::Exclusive);
            let (why, remedy) = if twin.is_some() {
                (
                    "an earlier step of this list would have the same state".to_owned(),
                    "give the new one of the two an `id`",
                )
            } else if route
                .subscriptions
                .iter()
                .any(|it| it.filter.share_group().is_some())
            {
                (
                    "with `$share`, each replica would get only some messages of a key".to_owned(),
                    "remove `$share/<group>/`; for replicas, use `session_mode: exclusive` and `store.postgres`",
                )
            } else if is_exclusive && !has_shared_store {
                (
                    "after a failover, that state would stay on the disk of the other replica"
                        .to_owned(),
                    "use `store.postgres` in place of `lease`",
                )
            } else if has_shared_store && !is_exclusive {
                (
                    "the replicas of `store.postgres` would each have a part of it".to_owned(),
                    "read from an MQTT session with `session_mode: exclusive`",
                )
            } else if let Some(other) = queues.insert(queue, &route.name) {
                (
                    format!(
                        "it would share that state with the route `{other}`, because of the `id` of their first bindings"
                    ),
                    "give the first binding an `id` that begins with the name of this route",
                )
            } else {
                continue;
            };
            let message = format!("this step keeps state across restarts, and {why}");
            pending.place_of(step).error(message, remedy);
        }
    }
}

impl<'a> PendingRoute<'a> {
    fn place_of(&self, step: &DurableStep) -> Cursor<'a> {
        let own = self.source.root().at("routes").at(self.spec.name.as_str());
        let owner = step.binding.and_then(|at| self.bindings.get(at));
        owner.unwrap_or(&own).at("steps").item(step.index)
    }
}

fn keep_optional_state_in_memory(route: &mut RouteSpec) {
    let of_bindings = route.bindings.iter_mut().flat_map(|it| &mut it.steps);
    for spec in route.steps.iter_mut().chain(of_bindings) {
        if spec.step.durability() == Durability::Optional {
            spec.step = Arc::new(InMemory(spec.step.clone()));
        }
    }
}

/// Each reading counts once only if it has a time of its own, and is no result that may be corrected (I38).
fn check_aggregate(route: &RouteSpec, step: &DurableStep, place: &Cursor<'_>) {
    let before: Vec<_> = match step.binding.and_then(|at| route.bindings.get(at)) {
        Some(binding) => route
            .steps_of(binding)
            .take(route.steps.len() + step.index)
            .collect(),
        None => route.steps.iter().take(step.index).collect(),
    };
    let has = |kind: &str| before.iter().any(|it| it.id.kind() == kind);
    let is_counter = (step.spec.settings.get("kind")).is_some_and(|kind| kind == "counter");
    if before.iter().any(|it| it.step.revises_results()) {
        place.error(
            "this step would count the correction of an earlier `aggregate` as a further reading",
            "give each `aggregate` the readings themselves, in a binding of its own",
        );
    } else if !has("time") && !has("alarm") {
        place.warn(
            "without a time of its own, a reading counts in the window of its arrival, and may count twice after a crash",
            "put the step `time` before this one; if the readings have no time and this is acceptable, `time: $received` ends the warning",
        );
    } else if is_counter && before.iter().any(|it| replaces_wrong_clocks(it)) {
        place.warn(
            "a reading with a wrong clock gets the time of its arrival, and in a backlog it may then look like a reset of the counter",
            "remove `on_wrong_clock` from the step `time`; the next reading of the counter has the increase",
        );
    }
}

/// Whether this is a step `time` that may give some readings the time of their arrival, but not all.
fn replaces_wrong_clocks(step: &StepSpec) -> bool {
    let has = |field: &str, value: &str| step.settings.get(field).is_some_and(|it| it == value);
    step.id.kind() == "time" && has("on_wrong_clock", "use_arrival") && !has("from", "$received")
}
