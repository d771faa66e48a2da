//! The progress of retired routes and bindings, and of routes that move to another session. For the
//! design see `docs/dev/design-changes.md#retiring-and-moving`.
//!
//! New messages never wait for an old backlog. Two rules keep the destination's retained messages
//! correct. An old message loses its retain flag if a newer one is known. At the end, the retained
//! messages are fetched again.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{DeliveryStore, FetchPurpose, Name, RetainedError, RetainedRequest};
use tokio::time::sleep;
use tracing::warn;

use crate::delivery::binding::RunningBinding;
use crate::reconcile::restore::{fetch, filters_of};
use crate::topology::{DrainStage, Topology};
use crate::{BindingSpec, ReplayPolicy, RetainPolicy, RouteSpec};

/// How often a retired binding is looked at, and how soon a failed fetch is repeated.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Lets the service report how far it has drained each source. It holds until the routes change.
#[derive(Debug, Clone)]
pub struct Retirements(pub(crate) Arc<Topology>);

// === impl Retirements ===

impl Retirements {
    /// Says how far `session` is.
    pub fn set_stage(&self, session: &Name, stage: DrainStage) {
        self.0
            .retirement
            .stages
            .lock()
            .insert(session.clone(), stage);
    }

    /// Fetches the retained messages for the routes that have moved away from `session`.
    pub async fn fetch_moved_values(&self, session: &Name) {
        let has_moved =
            |route: &RouteSpec, _: &BindingSpec| route.moved_from.as_ref() == Some(session);
        fetch_values(&self.0, has_moved).await;
    }

    /// Waits until the retired bindings have nothing more to send with `session`.
    pub async fn until_delivered(&self, session: &Name) {
        let is_sending = || {
            self.0.retired().any(|(route, spec, binding)| {
                spec.sink == *session
                    && backlog(&self.0, route, binding, &BTreeSet::new()).is_some()
            })
        };
        while is_sending() {
            sleep(POLL_INTERVAL).await;
        }
    }
}

/// Each time that a retired binding has become empty, fetches the retained messages for the
/// bindings that send some of its topics to its session. Never returns if a binding is retired.
pub(crate) async fn watch_bindings(topology: Arc<Topology>) {
    let (topology, fetched) = (&*topology, &topology.retirement.fetched);
    let watching = topology.retired().map(|(route, spec, binding)| async move {
        let may_be_outdated = |other: &RouteSpec, other_spec: &BindingSpec| {
            other_spec.sink == spec.sink && filters_of(route).any(|it| other.overlaps(&it))
        };
        loop {
            if backlog(topology, route, binding, &BTreeSet::new()).is_some() {
                fetched.lock().remove(&spec.queue_key);
            } else if !fetched.lock().contains(&spec.queue_key) {
                fetch_values(topology, may_be_outdated).await;
                // Delivered messages come back after a restart until the store has recorded their
                // delivery. Without the binding, they would then be orphaned (I33).
                while binding.store.flush().await.is_err() {
                    sleep(POLL_INTERVAL).await;
                }
                fetched.lock().insert(spec.queue_key.clone());
            }
            sleep(POLL_INTERVAL).await;
        }
    });
    futures_util::future::join_all(watching).await;
}

/// What a retired binding still has to deliver, in words.
pub(crate) fn backlog(
    topology: &Topology,
    route: &RouteSpec,
    binding: &RunningBinding,
    standby: &BTreeSet<Name>,
) -> Option<String> {
    let draining = route.sources().find(|source| {
        route.retired
            && topology.sources.contains_key(*source)
            && !standby.contains(*source)
            && topology.retirement.stage(source) < DrainStage::Fetching
    });
    let has_state = || {
        let (_, state) = topology
            .states
            .iter()
            .find(|(it, _)| it.name == route.name)?;
        let is_unread = !state.is_loaded() && !standby.contains(&route.source);
        (state.owes_results(route, &binding.queue_key) || is_unread)
            .then(|| "its steps have yet to send their open windows".to_owned())
    };
    // Read the state before the queue. Open windows turn into waiting messages, so the other order
    // could miss both.
    let in_steps = has_state();
    let waiting = binding.status().open.max(binding.usage().waiting());
    let own = (waiting > 0).then(|| format!("waiting messages: {waiting}"));
    own.or_else(|| draining.map(|source| format!("source {source} may still have messages")))
        .or(in_steps)
}

/// Fetches the retained messages for the chosen bindings, and waits until they have arrived.
async fn fetch_values(topology: &Topology, is_chosen: impl Fn(&RouteSpec, &BindingSpec) -> bool) {
    for route in &topology.routes {
        let chosen = route.keys().zip(&route.bindings).filter(|(_, spec)| {
            !spec.retired && spec.retain != RetainPolicy::Never && is_chosen(route, spec)
        });
        let request = RetainedRequest {
            filters: filters_of(route).collect(),
            bindings: chosen.map(|(key, _)| key).collect(),
            unless_sent_since: None,
            written_since: None,
            purpose: FetchPurpose::AfterBacklog,
        };
        let is_needed = !route.retired
            && route.retained_replays != ReplayPolicy::Skip
            && !request.bindings.is_empty();
        while let Some((source, _)) = topology.sources.get(&route.source).filter(|_| is_needed) {
            match fetch(&**source, request.clone(), route.has_steps()).await {
                Err(RetainedError::Disconnected | RetainedError::Interrupted) => {
                    sleep(POLL_INTERVAL).await;
                }
                Ok(_) | Err(RetainedError::Unsupported | RetainedError::Shared) => break,
                Err(error) => {
                    warn!(
                        event = "retained_not_restored",
                        route = %route.name,
                        %error,
                        "cannot fetch the retained messages after an old backlog, so the destination may \
                         have old ones; run `mqtt-bridge resync ROUTE`"
                    );
                    break;
                }
            }
        }
    }
}
