//! Restores the retained messages of a destination that has lost its state, by asking the source to
//! send them again. For the design see `docs/src/design-mqtt.md#retained-messages`.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Clock, LinkState, Name, RetainedError, RetainedRequest, Sink, Source, SourceState, Timestamp,
    TopicFilter,
};
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use crate::topology::{SharedTopology, Topology};
use crate::{ConditionType, ReplayPolicy, RetainPolicy, RouteSpec, Symptom};

/// How often a restore checks whether it can begin.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How often a restore checks whether the source has granted the filters that it had refused.
const GRANT_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How long a destination that is also a source has to send its own retained messages.
const OWN_VALUES_TIME: Duration = Duration::from_secs(1);
/// A restore that waits so long for a backlog is logged.
const LONG_WAIT: Duration = Duration::from_secs(30);
/// This many restores in a row begin at once. A broker that keeps no sessions seems to lose its
/// state with each connection, so further ones wait longer and longer.
const UNDAMPED_RESTORES: u32 = 3;
/// The longest such wait. After twice this time without a loss, the count begins again.
const MAX_DAMPING: Duration = Duration::from_secs(600);

/// Restores the retained messages that one source has for one destination.
#[derive(Debug)]
pub(crate) struct Restorer {
    pub(crate) source: Name,
    pub(crate) destination: Name,
    pub(crate) sink: Arc<dyn Sink>,
    pub(crate) topology: SharedTopology,
    pub(crate) clock: Arc<dyn Clock>,
}

impl Restorer {
    /// Restores the retained messages after each loss other than `handled`. Never returns.
    pub(crate) async fn run(self, mut handled: Option<Duration>) {
        let started = self.clock.monotonic();
        let (mut in_a_row, mut latest) = (0_u32, Duration::ZERO);
        // The latest restore has left these out, because the source had not granted them.
        let mut left_out: Vec<TopicFilter> = Vec::new();
        loop {
            let link = self.sink.link();
            if matches!(link, LinkState::Up { limits, .. } if !limits.retain_available) {
                // This destination does not support retained messages, so there is nothing to
                // restore.
                handled = self.sink.state_lost();
            }
            let is_partial = !left_out.is_empty();
            let can_complete = is_partial && self.is_any_granted(&left_out);
            if (self.sink.state_lost() == handled && !can_complete) || !link.is_up() {
                if is_partial {
                    // Both a change of the link and the end of the interval lead to the next check.
                    let _ = timeout(GRANT_POLL_INTERVAL, self.sink.changed(link)).await;
                } else {
                    self.sink.changed(link).await;
                }
                continue;
            }
            if self.clock.monotonic().saturating_sub(latest) > MAX_DAMPING * 2 {
                in_a_row = 0;
            }
            if let Some(doublings) = in_a_row.checked_sub(UNDAMPED_RESTORES) {
                sleep(Duration::from_secs(1 << doublings.min(10)).min(MAX_DAMPING)).await;
            }
            (handled, left_out) = self.restore(started).await;
            (in_a_row, latest) = (in_a_row.saturating_add(1), self.clock.monotonic());
        }
    }

    /// Fetches the retained messages, as soon as that is possible. Returns the loss that this has
    /// repaired, and the filters that it has left out because the source refuses them.
    async fn restore(&self, started: Duration) -> (Option<Duration>, Vec<TopicFilter>) {
        loop {
            self.until_source_is_up_to_date().await;
            let lost = self.sink.state_lost();
            let Some((source, mut request, has_steps)) = self.request(lost) else {
                return (lost, Vec::new());
            };
            // A replay since the loss normally makes the fetch unnecessary. But steps drop an
            // unrequested replay of messages that they have seen, so fetch anyway if there are
            // steps.
            request
                .unless_sent_since
                .take_if(|lost| has_steps && *lost > started);
            let done = (lost, refused_of(&*source, &request.filters));
            match fetch(&*source, request, has_steps).await {
                Ok(0) | Err(RetainedError::Unsupported | RetainedError::Shared) => return done,
                Ok(values) => {
                    info!(
                        event = "retained_restored",
                        source = %self.source,
                        destination = %self.destination,
                        values,
                        "the destination has no session for the bridge or is another broker, so it \
                         may lack retained messages; the bridge sends them again; if this broker keeps its \
                         values, set `restore_retained: false`"
                    );
                    return done;
                }
                Err(
                    error @ (RetainedError::Incomplete { .. } | RetainedError::Unrecognised { .. }),
                ) => {
                    warn!(
                        event = "retained_not_restored",
                        source = %self.source,
                        destination = %self.destination,
                        %error,
                        "the destination may lack retained messages; remove the cause, and run \
                         `mqtt-bridge resync ROUTE`"
                    );
                    return done;
                }
                // The source itself delays a fetch after interrupted ones.
                Err(RetainedError::Disconnected | RetainedError::Interrupted) => {
                    sleep(POLL_INTERVAL).await;
                }
                // This request has not reached the broker, so it can be repeated often.
                Err(RetainedError::Refused) => sleep(GRANT_POLL_INTERVAL).await,
            }
        }
    }

    /// Whether the source is connected, and no longer refuses one of `filters`.
    fn is_any_granted(&self, filters: &[TopicFilter]) -> bool {
        let topology = self.topology.current();
        topology.source(&self.source).is_some_and(|source| {
            source.state() != SourceState::Down
                && refused_of(&**source, filters).len() < filters.len()
        })
    }

    /// The request for the bindings that retain messages at the destination, and whether one of
    /// them has steps; `None` if there are none.
    fn request(&self, lost: Option<Duration>) -> Option<(Arc<dyn Source>, RetainedRequest, bool)> {
        let topology = self.topology.current();
        let (mut filters, mut bindings, mut has_steps) = (Vec::new(), Vec::new(), false);
        for (route, spec, binding) in topology.in_order() {
            if (&route.source, &spec.sink) == (&self.source, &self.destination)
                && route.retained_replays != ReplayPolicy::Skip
                && !(route.retired || spec.retired)
                && spec.retain != RetainPolicy::Never
            {
                filters.extend(filters_of(route));
                bindings.push(binding.key());
                has_steps |= route.steps_of(spec).next().is_some();
            }
        }
        let (source, _) = topology.sources.get(&self.source)?;
        let request = RetainedRequest {
            filters,
            bindings: bindings.into(),
            unless_sent_since: lost,
        };
        (!request.bindings.is_empty()).then(|| (source.clone(), request, has_steps))
    }

    /// If a route leads back, the destination may have newer retained messages than the source.
    /// Waits until they have reached the source, so that no restored message replaces them.
    async fn until_source_is_up_to_date(&self) {
        let (mut subscribed, mut has_logged) = (None, false);
        loop {
            let topology = self.topology.current();
            let (now, wall) = (self.clock.monotonic(), self.clock.wall());
            let back = self.way_back(&topology);
            let Some(back) = back else { return };
            if back.state() == SourceState::Subscribed
                || (back.state() == SourceState::Connected
                    && !back.connection().refused().is_empty())
            {
                let until = (now + OWN_VALUES_TIME, wall.after(OWN_VALUES_TIME));
                let (until, received) = *subscribed.get_or_insert(until);
                // Also wait for later messages if they are delayed, for example by an outage of the
                // source. They may be newer retained messages too.
                let is_late = |at: Timestamp| at < received || at.after(OWN_VALUES_TIME) < wall;
                if now >= until && !self.sends_back(&topology, is_late) {
                    return;
                }
                if now >= until + LONG_WAIT && !std::mem::replace(&mut has_logged, true) {
                    warn!(
                        event = "retained_restore_waits",
                        source = %self.source,
                        destination = %self.destination,
                        "the destination may lack retained messages, but its own newer ones may still \
                         wait in a backlog; the bridge restores the values when that backlog is sent"
                    );
                }
            } else {
                subscribed = None;
            }
            drop(topology);
            sleep(POLL_INTERVAL).await;
        }
    }

    /// The destination as a source, if a route leads from it to the source.
    fn way_back<'a>(&self, topology: &'a Topology) -> Option<&'a dyn Source> {
        let mut all = topology.in_order();
        let leads_back = self.source != self.destination
            && all.any(|(route, spec, _)| self.leads_back(&route.source, &spec.sink));
        let (source, _) = topology.sources.get(&self.destination)?;
        leads_back.then_some(&**source)
    }

    fn leads_back(&self, from: &Name, to: &Name) -> bool {
        (from, to) == (&self.destination, &self.source)
    }

    /// Whether a route from the destination back to the source still has a message whose time of
    /// arrival `is_late`.
    fn sends_back(&self, topology: &Topology, is_late: impl Fn(Timestamp) -> bool) -> bool {
        topology.in_order().any(|(route, spec, binding)| {
            self.leads_back(&route.source, &spec.sink) && {
                let stored = binding.usage().oldest;
                let lane = binding.lock();
                let in_memory = lane.in_memory().map(|(message, _)| message.received);
                in_memory.chain(stored).any(&is_late)
            }
        })
    }
}

/// Those of `filters` that overlap a subscription which `source` refuses.
fn refused_of(source: &dyn Source, filters: &[TopicFilter]) -> Vec<TopicFilter> {
    let refused = source.connection().refused();
    let is_refused = |own: &&TopicFilter| refused.iter().any(|(other, _)| other.overlaps(own));
    filters.iter().filter(is_refused).cloned().collect()
}

/// Asks `source` for the retained messages of `route`, and gives them to its bindings. Returns
/// their number.
///
/// # Errors
/// The source has not sent all retained messages.
pub async fn resync(source: &dyn Source, route: &RouteSpec) -> Result<u64, RetainedError> {
    let request = RetainedRequest {
        filters: filters_of(route).collect(),
        bindings: route.keys().collect(),
        unless_sent_since: None,
    };
    fetch(source, request, route.has_steps()).await
}

/// Fetches retained messages. If the source cannot tell them from live messages, this is an error
/// only with steps, which may drop them as repeats.
pub(crate) async fn fetch(
    source: &dyn Source,
    request: RetainedRequest,
    has_steps: bool,
) -> Result<u64, RetainedError> {
    match source.retained().fetch_retained(request).await {
        Err(RetainedError::Unrecognised { values }) if !has_steps => Ok(values),
        result => result,
    }
}

/// The routes that cannot skip replays, although they should.
pub(crate) fn unrecognised_replays(topology: &Topology) -> impl Iterator<Item = Symptom> {
    let skipping = topology
        .routes
        .iter()
        .filter(|route| route.retained_replays == ReplayPolicy::Skip);
    skipping.filter_map(|route| {
        let (source, _) = topology.sources.get(&route.source)?;
        let mut filters = source.retained().unrecognised_replays().into_iter();
        let filter = filters.find(|it| filters_of(route).any(|own| own.overlaps(it)))?;
        let summary = format!(
            "route {} cannot skip the replays of source {}",
            route.name, route.source
        );
        let cause = format!("the retained messages of {filter} look like live messages");
        let symptom = Symptom::new(ConditionType::ReplaysUnrecognised, summary);
        Some(symptom.because(cause).of_session(&route.source))
    })
}

/// The topic filters of a route.
pub(crate) fn filters_of(route: &RouteSpec) -> impl Iterator<Item = TopicFilter> {
    route.subscriptions.iter().map(|asked| asked.filter.clone())
}
