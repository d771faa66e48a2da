//! Sends the retained messages again that a destination may have lost in a crash, because it saves
//! them only at intervals. For the design see `docs/dev/design-mqtt.md#retained-messages`.
//!
//! Such a broker returns with its sessions. If the bridge cannot read its messages back, nothing shows the loss. After
//! a connection that was cut off, it then fetches the present messages of the topics that it wrote in the last interval.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Clock, FetchPurpose, LinkState, Name, RecordSequence, RetainedError, RetainedKey,
    RetainedRecords, SaveInterval, Timestamp, digest_of,
};
use bridge_retained::RepairSchedule;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use super::{GRANT_POLL_INTERVAL, Restorer, fetch};
use crate::RouteSpec;

/// In place of topics, three records say when the routes have started, when they have stopped with
/// nothing to send again, and when they were last known to be connected.
const STARTED: u64 = 0;
const STOPPED: u64 = 1;
const CONNECTED: u64 = 2;
/// A digest of the boot in which the destination was last known to have all writes.
const BOOT: u64 = 3;

/// Repairs the retained messages that one source has for one destination.
#[derive(Debug)]
pub(crate) struct SaveIntervalRepair {
    records: Arc<RetainedRecords>,
    /// The session digest of the destination.
    destination: u32,
    /// The session digest of [`STARTED`] and the other three.
    pair: u32,
}

/// Records an orderly stop when it is dropped.
struct StopRecorder<'a> {
    repair: &'a SaveIntervalRepair,
    restorer: &'a Restorer,
    schedule: RepairSchedule,
    /// The sequence number of [`STARTED`], if this run has recorded it.
    started: Option<RecordSequence>,
}

// === impl SaveIntervalRepair ===

impl SaveIntervalRepair {
    pub(crate) fn new(records: Arc<RetainedRecords>, source: &Name, destination: &Name) -> Self {
        Self {
            records,
            destination: RetainedKey::session_digest(destination.as_str()),
            pair: RetainedKey::session_digest(&format!("{source} {destination}")),
        }
    }

    /// Runs for as long as the destination is used. Returns at once if it has no save interval.
    pub(crate) async fn keep_repairing(&self, restorer: &Restorer) {
        let (sink, clock) = (&*restorer.sink, &*restorer.clock);
        let Some(interval) = sink.save_interval() else {
            return;
        };
        let schedule = RepairSchedule::new(interval.length(), sink.cut_off_at());
        self.records.loaded().await;
        let mut run = StopRecorder {
            repair: self,
            restorer,
            schedule,
            started: None,
        };
        loop {
            let (link, now, schedule) = (sink.link(), clock.monotonic(), &mut run.schedule);
            if !matches!(link, LinkState::Up { limits, .. } if limits.retain_available) {
                sink.changed(link).await;
                continue;
            }
            // In a pair, another replica may have been active since this one was.
            if run.started.is_none() || run.started != self.sequence(STARTED) {
                if self.start(clock) {
                    schedule.request(self.unsaved_after_crash(interval, clock));
                } else {
                    self.note_boot(clock);
                }
                run.started = self.sequence(STARTED);
            }
            schedule.observe(sink.cut_off_at(), now, clock.wall());
            match schedule.due(now) {
                Some((since, Duration::ZERO)) => match self.repair(restorer, since, interval).await
                {
                    Some(has_fetched) => {
                        schedule.done(has_fetched, clock.monotonic());
                        self.note_boot(clock);
                    }
                    None => sleep(GRANT_POLL_INTERVAL).await,
                },
                // Both a change of the link and the end of the wait lead to the next check.
                Some((_, wait)) => drop(timeout(wait, sink.changed(link)).await),
                None => {
                    let length = interval.length();
                    if timeout(length, sink.changed(link)).await.is_err() {
                        self.note_connected(length, clock);
                    }
                }
            }
        }
    }

    /// Records a start. Returns whether the run before has ended without an orderly stop.
    fn start(&self, clock: &dyn Clock) -> bool {
        let forgotten = Some(self.records.usage().forgotten).filter(|it| it.0 > 0);
        let has_crashed = self.sequence(STARTED).or(forgotten) > self.sequence(STOPPED);
        self.note(STARTED, clock);
        self.records.when_saved(|| {});
        has_crashed
    }

    /// Records that the connection has lasted, until the latest write is older than `interval`.
    fn note_connected(&self, interval: Duration, clock: &dyn Clock) {
        let noted = self.sequence(CONNECTED).unwrap_or_default().time();
        let unsaved = RecordSequence::at(noted.before(interval));
        if self
            .records
            .any(self.destination, |it| it.sequence >= unsaved)
        {
            self.note(CONNECTED, clock);
        }
    }

    fn note_boot(&self, clock: &dyn Clock) {
        let (key, boot) = (self.key(BOOT), boot_digest(clock));
        if self.records.set_mark(key, boot, clock.wall()) {
            self.records.when_saved(|| {});
        }
    }

    /// From which time on the destination may lack the writes of a process that has crashed.
    fn unsaved_after_crash(&self, interval: SaveInterval, clock: &dyn Clock) -> Timestamp {
        // A power cut may have lost the latest records, so all topics are sent. Catching up would miss a switch that
        // has returned to its recorded state.
        let is_same_boot = self.records.mark(self.key(BOOT)) == boot_digest(clock);
        if interval == SaveInterval::Assumed && is_same_boot {
            return self.last_interval(interval.length(), clock.wall());
        }
        Timestamp::default()
    }

    /// When the last interval of a process began that has crashed. The writes of the last second may be those of
    /// this process, so they do not count.
    fn last_interval(&self, interval: Duration, now: Timestamp) -> Timestamp {
        let end = now.before(Duration::from_secs(1));
        let latest = self
            .records
            .latest_before(self.destination, RecordSequence::at(end))
            .max(self.sequence(CONNECTED));
        latest.map_or_default(|it| it.time().before(interval))
    }

    fn sequence(&self, event: u64) -> Option<RecordSequence> {
        self.records.get(self.key(event)).map(|it| it.sequence)
    }

    const fn key(&self, event: u64) -> RetainedKey {
        RetainedKey {
            session: self.pair,
            topic: event,
        }
    }

    fn note(&self, event: u64, clock: &dyn Clock) {
        (self.records).note(self.key(event), Timestamp::default(), clock.wall());
    }

    /// Sends the topics again that were written since `since`. Returns whether that needed a fetch; `None`
    /// if it has to be tried again.
    async fn repair(
        &self,
        restorer: &Restorer,
        since: Timestamp,
        interval: SaveInterval,
    ) -> Option<bool> {
        let first = RecordSequence::at(since);
        let is_written = self
            .records
            .any(self.destination, |it| it.sequence >= first);
        // From the time zero on, a crash may have lost all records.
        let is_needed = is_written || self.records.usage().forgotten >= first;
        let topology = restorer.topology.current();
        let is_repaired = |route: &RouteSpec| match interval {
            SaveInterval::Declared(_) => true,
            SaveInterval::Assumed => {
                let mut bindings = route
                    .bindings
                    .iter()
                    .filter(|it| restorer.connects(route, it));
                // The broker does not retain the messages in a bundle.
                route.catches_up()
                    && bindings.all(|it| route.mirrors_to(it) && it.bundling().is_none())
            }
        };
        let request = restorer.request(|route| is_needed && is_repaired(route));
        let Some((source, mut request, has_steps)) = request else {
            // Retired routes still need the repair when they are used again.
            let mut bindings = topology.in_order();
            let is_retired = bindings.any(|(route, spec, _)| {
                restorer.connects(route, spec) && (route.retired || spec.retired)
            });
            return (!(is_needed && is_retired)).then_some(false);
        };
        request.written_since = Some(since);
        if interval == SaveInterval::Assumed {
            request.purpose = FetchPurpose::Precaution;
            // A fetched message would overtake the backlog of the source, and an older one would then replace it.
            if !source.connection().caught_up().await {
                return None;
            }
        }
        let (from, to) = (&restorer.source, &restorer.destination);
        match fetch(&*source, request, has_steps).await {
            Ok(0) | Err(RetainedError::Unsupported | RetainedError::Shared) => {}
            Ok(_) => info!(
                event = "retained_repaired",
                source = %from,
                destination = %to,
                "the destination lacks recent retained messages, or cannot show that it has kept them over \
                 a lost connection or a crash of the bridge; the bridge sends these topics again"
            ),
            Err(
                error @ (RetainedError::Incomplete { .. } | RetainedError::Unrecognised { .. }),
            ) => warn!(
                event = "retained_not_restored",
                source = %from,
                destination = %to,
                %error,
                "the destination may have old retained messages; remove the cause, and run \
                 `mqtt-bridge resync ROUTE`"
            ),
            Err(
                RetainedError::Disconnected | RetainedError::Interrupted | RetainedError::Refused,
            ) => return None,
        }
        Some(true)
    }
}

impl Drop for StopRecorder<'_> {
    fn drop(&mut self) {
        let is_repaired = self.schedule.is_repaired(self.restorer.sink.cut_off_at());
        let is_latest = self.started.is_some() && self.started == self.repair.sequence(STARTED);
        if is_repaired && is_latest {
            self.repair.note(STOPPED, &*self.restorer.clock);
        }
    }
}

fn boot_digest(clock: &dyn Clock) -> u64 {
    digest_of(clock.history().boot_id().unwrap_or_default().as_bytes())
}
