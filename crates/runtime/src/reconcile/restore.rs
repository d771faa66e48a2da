//! Restores the retained messages of a destination that has lost its state, by asking the source to
//! send them again. For the design see `docs/dev/design-mqtt.md#retained-messages`.

mod record;
mod save_interval;

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Clock, DeliveryStore, FetchPurpose, LinkState, Name, RetainedError, RetainedRequest,
    RetainedUsage, Sink, Source, SourceState, StoreError, Timestamp, TopicFilter,
};
use bridge_retained::FetchDamping;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

pub(crate) use self::record::RestoreRecord;
use self::record::RestoreStage;
pub(crate) use self::save_interval::SaveIntervalRepair;
use crate::telemetry::condition::RECENT;
use crate::topology::{SharedTopology, Topology};
use crate::{
    BindingSpec, ConditionType, ReplayPolicy, RetainPolicy, RouteSpec, Symptom, leads_to_partner,
};

/// How often a restore checks whether it can begin.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How often a restore checks whether it can fetch filters that were refused or retired.
const GRANT_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How soon a failed read or write of the record is repeated.
const RECORD_RETRY: Duration = Duration::from_secs(5);

/// Restores the retained messages that one source has for one destination.
#[derive(Debug)]
pub(crate) struct Restorer {
    pub(crate) source: Name,
    pub(crate) destination: Name,
    pub(crate) sink: Arc<dyn Sink>,
    pub(crate) topology: SharedTopology,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) record: RestoreRecord,
}

impl Restorer {
    /// Restores the retained messages after each loss other than `handled`, and finishes a restore that
    /// the record names. Returns only if the destination wants no restores.
    pub(crate) async fn run(&self, mut handled: Option<Duration>) {
        if !self.sink.restores_retained() {
            return self.give_up().await;
        }
        let started = self.clock.monotonic();
        // A broker that keeps no sessions seems to lose its state with each connection.
        let mut damping = FetchDamping::default();
        // The latest restore has left these out, because the source had not granted them, or
        // because their route was retired.
        let mut left_out: Vec<TopicFilter> = Vec::new();
        // The record is read once for each connection.
        let mut read_for = None;
        let mut must_write_finished = false;
        loop {
            let link = self.sink.link();
            if !matches!(link, LinkState::Up { limits, .. } if limits.retain_available) {
                if link.is_up() {
                    // This destination has no retained messages, so there is nothing to restore.
                    handled = self.sink.state_lost();
                }
                self.sink.changed(link).await;
                continue;
            }
            let (mut is_interrupted, mut is_first) = (false, false);
            if read_for != Some(link)
                && !must_write_finished
                && let Ok(stage) = self.record.read().await
            {
                is_interrupted = stage == Some(RestoreStage::Begun);
                is_first = stage.is_none() && read_for.is_none();
                (read_for, must_write_finished) = (Some(link), stage.is_none());
            }
            let is_partial = !left_out.is_empty();
            let can_complete = is_partial && self.is_any_granted(&left_out);
            if self.sink.state_lost() != handled || can_complete || is_interrupted {
                let restore = async {
                    sleep(damping.delay(self.clock.monotonic())).await;
                    self.restore(started, is_interrupted).await
                };
                // At the first connection, the source fetches for its new bindings, and records that itself.
                (handled, left_out) = if is_first {
                    restore.await
                } else {
                    self.recorded(restore).await
                };
                damping.fetched(self.clock.monotonic());
                must_write_finished = true;
                continue;
            }
            if must_write_finished && self.flush().await == Some(Ok(())) {
                must_write_finished = self.record.write(RestoreStage::Finished).await.is_err();
            }
            // Both a change of the link and the end of the interval lead to the next check.
            if is_partial {
                let _ = timeout(GRANT_POLL_INTERVAL, self.sink.changed(link)).await;
            } else if must_write_finished || read_for != Some(link) {
                let _ = timeout(RECORD_RETRY, self.sink.changed(link)).await;
            } else {
                self.sink.changed(link).await;
            }
        }
    }

    /// Ends a restore that began before restores were turned off. Otherwise it would run when they are
    /// turned on again.
    async fn give_up(&self) {
        if matches!(self.record.read().await, Ok(Some(RestoreStage::Begun))) {
            // After a failure, the next start tries again.
            let _ = self.record.write(RestoreStage::Finished).await;
        }
    }

    /// Records that a restore has begun, and runs it. The restore starts after the first attempt to write,
    /// even if that attempt fails.
    async fn recorded<T>(&self, restore: impl Future<Output = T>) -> T {
        let Err(error) = self.record.write(RestoreStage::Begun).await else {
            return restore.await;
        };
        warn!(
            event = "retained_restore_not_saved",
            source = %self.source,
            destination = %self.destination,
            %error,
            "cannot record that the retained messages are being restored; retrying; if the bridge \
             stops before the restore has ended, run `mqtt-bridge resync ROUTE`"
        );
        let retrying = async {
            sleep(RECORD_RETRY).await;
            while self.record.write(RestoreStage::Begun).await.is_err() {
                sleep(RECORD_RETRY).await;
            }
            pending().await
        };
        tokio::select! {
            biased;
            result = restore => result,
            never = retrying => never,
        }
    }

    /// Makes the queued messages durable. Returns `None` if the store does not answer in time.
    async fn flush(&self) -> Option<Result<(), StoreError>> {
        let topology = self.topology.current();
        // All bindings have the same store.
        let Some(binding) = topology.bindings.values().next() else {
            return Some(Ok(()));
        };
        timeout(RECORD_RETRY, binding.store.flush()).await.ok()
    }

    /// Fetches the retained messages, as soon as that is possible. Returns the loss that this has
    /// repaired, and the filters that it has left out.
    async fn restore(
        &self,
        started: Duration,
        is_interrupted: bool,
    ) -> (Option<Duration>, Vec<TopicFilter>) {
        loop {
            let lost = self.sink.state_lost();
            let Some((source, mut request, has_steps)) = self.request(|_| true) else {
                if !self.retired_filters().is_empty() {
                    sleep(GRANT_POLL_INTERVAL).await;
                    continue;
                }
                return (lost, Vec::new());
            };
            // A replay since the loss normally makes the fetch unnecessary. But steps drop an
            // unrequested replay of messages that they have seen, so fetch anyway if there are
            // steps. The time of the loss is unknown if another process has noticed it.
            request.unless_sent_since =
                lost.filter(|at| !(is_interrupted || (has_steps && *at > started)));
            let mut left_out = refused_of(&*source, &request.filters);
            left_out.extend(self.retired_filters());
            let done = (lost, left_out);
            match fetch(&*source, request, has_steps).await {
                Ok(0) | Err(RetainedError::Unsupported | RetainedError::Shared) => return done,
                Ok(values) => {
                    info!(
                        event = "retained_restored",
                        source = %self.source,
                        destination = %self.destination,
                        values,
                        "the destination lacks a recent retained message or the session of the bridge, or is \
                         another broker; the bridge sends all retained messages again; if this happens often \
                         and without a loss, set `restore_retained: false`"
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

    /// The filters of the retired routes between the two sessions that still need the restore. When such a route is
    /// used again, its fetch leaves out the messages that it has forwarded before.
    fn retired_filters(&self) -> Vec<TopicFilter> {
        let topology = self.topology.current();
        let active = self
            .request(|_| true)
            .map(|(_, request, _)| request.filters);
        let is_active = |filter: &TopicFilter| active.iter().flatten().any(|it| it == filter);
        let mut filters = Vec::new();
        for (route, spec, _) in topology.in_order() {
            if self.connects(route, spec) && route.retired {
                filters.extend(one_way_filters(&topology, route, spec).filter(|it| !is_active(it)));
            }
        }
        filters
    }

    fn connects(&self, route: &RouteSpec, binding: &BindingSpec) -> bool {
        (&route.source, &binding.sink) == (&self.source, &self.destination)
    }

    /// Whether one of `filters` can be fetched now: a route uses it, and the source does not refuse it.
    fn is_any_granted(&self, filters: &[TopicFilter]) -> bool {
        let Some((source, request, _)) = self.request(|_| true) else {
            return false;
        };
        let (refused, retired) = (refused_of(&*source, filters), self.retired_filters());
        let is_used = |filter: &TopicFilter| request.filters.iter().any(|it| it.overlaps(filter));
        source.state() != SourceState::Down
            && (filters.iter())
                .any(|it| is_used(it) && !refused.contains(it) && !retired.contains(it))
    }

    /// The request for those bindings of the chosen routes that retain messages at the destination, and
    /// whether one of them has steps; `None` if there are none.
    fn request(
        &self,
        is_chosen: impl Fn(&RouteSpec) -> bool,
    ) -> Option<(Arc<dyn Source>, RetainedRequest, bool)> {
        let topology = self.topology.current();
        let (mut filters, mut bindings, mut has_steps) = (Vec::new(), Vec::new(), false);
        for (route, spec, binding) in topology.in_order() {
            if self.connects(route, spec)
                && one_way_filters(&topology, route, spec).next().is_some()
                && is_chosen(route)
                && route.retained_replays != ReplayPolicy::Skip
                && !(route.retired || spec.retired)
                && spec.retain != RetainPolicy::Never
            {
                filters.extend(one_way_filters(&topology, route, spec));
                bindings.push(binding.key());
                has_steps |= route.steps_of(spec).next().is_some();
            }
        }
        let (source, _) = topology.sources.get(&self.source)?;
        let request = RetainedRequest {
            filters,
            bindings: bindings.into(),
            unless_sent_since: None,
            written_since: None,
            purpose: FetchPurpose::Restore,
        };
        (!request.bindings.is_empty()).then(|| (source.clone(), request, has_steps))
    }
}

/// The filters of `route` on which `binding` crosses no two-way route. A comparison restores the other ones.
fn one_way_filters(
    topology: &Topology,
    route: &RouteSpec,
    binding: &BindingSpec,
) -> impl Iterator<Item = TopicFilter> {
    let is_paired = leads_to_partner(&topology.routes, route, binding);
    let one_way = (route.subscriptions.iter()).filter(move |it| !(is_paired && it.no_local));
    one_way.map(|it| it.filter.clone())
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
        written_since: None,
        purpose: FetchPurpose::Resync,
    };
    fetch(source, request, route.has_steps()).await
}

/// Fetches retained messages. If the source cannot tell them from published messages, this is an error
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
    let skipping = topology.routes.iter().filter(|route| route.skips_replays());
    skipping.filter_map(|route| {
        let (source, _) = topology.sources.get(&route.source)?;
        let mut filters = source.retained().unrecognised_replays().into_iter();
        let filter = filters.find(|it| filters_of(route).any(|own| own.overlaps(it)))?;
        let summary = format!(
            "route {} cannot skip the replays of source {}",
            route.name, route.source
        );
        let cause = format!("the retained messages of {filter} look like new messages");
        let symptom = Symptom::new(ConditionType::ReplaysUnrecognised, summary);
        Some(symptom.because(cause).of_session(&route.source))
    })
}

/// The sources that do not catch up after a gap, because a fetch has overflowed their broker.
pub(crate) fn overflowed_fetches(topology: &Topology) -> impl Iterator<Item = Symptom> {
    let is_compared = |route: &RouteSpec| {
        let mut bindings = route.bindings.iter();
        route.retained_replays != ReplayPolicy::Skip
            && bindings.any(|it| leads_to_partner(&topology.routes, route, it))
    };
    let routes = topology.routes.iter();
    let catching_up = routes.filter(move |it| !it.retired && (it.catches_up() || is_compared(it)));
    catching_up.filter_map(|route| {
        let (source, _) = topology.sources.get(&route.source)?;
        if !source.retained().has_overflowed() {
            return None;
        }
        let summary = format!(
            "route {} does not fetch the retained messages that change while source {} is away",
            route.name, route.source
        );
        let symptom = Symptom::new(ConditionType::RetainedIncomplete, summary);
        let cause = "they are so many that the broker may drop new messages during a fetch";
        Some(symptom.because(cause).of_session(&route.source))
    })
}

/// The condition that the records of retained topics have recently reached their limit.
pub(crate) fn retained_records_full(usage: RetainedUsage, now: Timestamp) -> Option<Symptom> {
    usage.overflowed_at.filter(|at| now.since(*at) < RECENT)?;
    let summary = "the bridge has forgotten the older half of its records of retained topics";
    let cause = format!("the memory budget has room for {} records", usage.limit);
    Some(Symptom::new(ConditionType::RetainedRecordsFull, summary).because(cause))
}

/// The topic filters of a route.
pub(crate) fn filters_of(route: &RouteSpec) -> impl Iterator<Item = TopicFilter> {
    route.subscriptions.iter().map(|asked| asked.filter.clone())
}
