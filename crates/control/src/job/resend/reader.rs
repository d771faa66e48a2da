//! Reads the originals of a resend, and runs the steps on them. This blocks a thread of its own.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bridge_core::{BindingKey, MessageId, OriginalRef, RedriveOrigin, StoredMessage, Timestamp};
use bridge_runtime::{ResendTrial, RouteSpec, StepFailure, StepResult};
use bridge_trail::{
    ArchiveQuery, ArchiveReport, ArchiveScan, ArchiveSnapshot, ArchivedMessage, GapCause,
    IntegrityError, IntegrityErrorKind, ReceiveKind, TrailGap, TrailPosition,
};
use tokio::sync::mpsc;

use super::values::LatestValues;
use crate::find::selects_original;
use crate::{ControlError, ControlShared, MessageFilter};

/// The names under which a job counts what it could not resend.
pub(super) const FAILURES: [&str; 10] = [
    GAPS,
    INCOMPLETE,
    EXPIRED,
    STEP_FAILED,
    TOO_LARGE,
    NOT_FOUND,
    NOT_ARCHIVED,
    DAMAGED,
    FORGED,
    DELETED,
];
/// Periods in which selected messages may be missing. Nobody knows how many.
pub(super) const GAPS: &str = "gaps";
pub(super) const EXPIRED: &str = "expired";
pub(super) const STEP_FAILED: &str = "step_failed";
pub(super) const TOO_LARGE: &str = "too_large";
pub(super) const NOT_FOUND: &str = "not_found";
const NOT_ARCHIVED: &str = "not_archived";
const INCOMPLETE: &str = "incomplete_windows";
const DAMAGED: &str = "damaged_blocks";
const FORGED: &str = "forged_blocks";
const DELETED: &str = "deleted_blocks";

const WITHHELD: &str =
    "some windows get no result, because the archive may lack some of their readings";
/// A repair after a wrong clock has to be run again, because the running bridge can still replace its results.
pub(super) const TOO_EARLY: &str = "windows_not_final";

/// A batch ends with this many messages or bytes, or after this time. A crash repeats at most one.
const BATCH_MESSAGES: usize = 256;
const BATCH_BYTES: u64 = 1 << 20;
const BATCH_TIME: Duration = Duration::from_millis(500);

/// What the reader has found since its previous batch.
#[derive(Debug, Default)]
pub(super) struct ResendBatch {
    pub(super) originals: Vec<ReadOriginal>,
    /// The position after the batch.
    pub(super) end: Option<TrailPosition>,
    pub(super) looked_at: u64,
    /// How much of the archive is read, from 0 to 100.
    pub(super) percent: u8,
    /// What could not be read, by the names of [`FAILURES`].
    pub(super) failed: Vec<(&'static str, u64)>,
    pub(super) notes: Vec<String>,
    messages: usize,
    bytes: u64,
}

/// An original that is selected, or has closed a window with a selected reading.
#[derive(Debug)]
pub(super) struct ReadOriginal {
    /// `None` for the results that come after the last original.
    pub(super) position: Option<TrailPosition>,
    pub(super) is_selected: bool,
    /// The results of the steps, or their error.
    pub(super) results: Result<Vec<StoredMessage>, StepFailure>,
}

/// The reading half of a resend.
pub(super) struct OriginalReader {
    pub(super) shared: Arc<ControlShared>,
    pub(super) queue: BindingKey,
    pub(super) filter: MessageFilter,
    pub(super) query: ArchiveQuery,
    /// The blocks to read. The trail has its records of them.
    pub(super) written: ArchiveSnapshot,
    /// See [`Resend::allows_unverified`](super::Resend::allows_unverified).
    pub(super) allows_unverified: bool,
    /// When the job was started. It reads no later message.
    pub(super) started: Timestamp,
    /// The only originals that are wanted. Each is removed when it is found.
    pub(super) wanted: Option<BTreeSet<MessageId>>,
}

impl ResendBatch {
    fn add(&mut self, original: ReadOriginal) {
        let sizes = original
            .results
            .iter()
            .flatten()
            .map(|it| it.message.size());
        if original.is_selected || !original.results.as_ref().is_ok_and(Vec::is_empty) {
            self.messages += sizes.clone().count().max(1);
            self.bytes += sizes.sum::<u64>();
            self.originals.push(original);
        }
    }

    fn add_withheld(&mut self, windows: u64) {
        if windows > 0 {
            self.failed.push((INCOMPLETE, windows));
            if !self.notes.iter().any(|note| note == WITHHELD) {
                self.notes.push(WITHHELD.to_owned());
            }
        }
    }

    /// Says why selected messages may be missing. The job then is no success.
    pub(super) fn add_incomplete(&mut self, why: String) {
        self.failed.push((GAPS, 1));
        self.notes.push(why);
    }

    /// `may_hide_messages` says whether the gap may hide selected messages that the job counts in no other way.
    fn add_gap(&mut self, gap: &TrailGap, may_hide_messages: bool) {
        self.failed.extend(match gap.cause {
            GapCause::Damaged(_) => Some((DAMAGED, 1)),
            GapCause::Forged(_) => Some((FORGED, 1)),
            GapCause::Deleted(_) => Some((DELETED, 1)),
            GapCause::Lost(count) => Some((NOT_ARCHIVED, count)),
            _ => may_hide_messages.then_some((GAPS, 1)),
        });
        self.notes.push(gap.in_archive());
    }
}

impl OriginalReader {
    /// Sends batches until the archive ends, or nobody receives them any more.
    pub(super) fn run(mut self, batches: &mpsc::Sender<ResendBatch>) -> Result<(), ControlError> {
        let (shared, mut query) = (self.shared.clone(), self.query.clone());
        let unreadable = |error: io::Error| ControlError::Archive(error.to_string());
        let (archive, mut batch) = (shared.runtime.trail.archive(), ResendBatch::default());
        let (is_resumed, resumed_after) = (query.after.is_some(), query.after);
        // The first run has counted these.
        if !is_resumed {
            for gap in shared.archive_gaps(&query).map_err(unreadable)?.1 {
                batch.add_gap(&gap, self.may_hide_messages(&gap));
            }
        }
        // Durable steps need all originals, or their results would lack those that are not selected.
        let is_durable = shared.runtime.has_durable_steps(&self.queue);
        let mut gaps = Vec::new();
        if is_durable {
            query = ArchiveQuery {
                since: Some(Timestamp::default()),
                until: Some(self.started.after(Duration::from_millis(1))),
                clock: query.clock,
                oldest_first: true,
                ..ArchiveQuery::default()
            };
            gaps = shared.archive_gaps(&query).map_err(unreadable)?.1;
        }
        // The steps get a state of their own, so that they thin out the messages as they did on arrival.
        let mut trial: Option<(RouteSpec, ResendTrial)> = None;
        let mut values = LatestValues::new(self.shared.runtime.retained_limit() / 2);
        let mut scan = self.scan(&shared, &query, &mut batch)?;
        let mut began = Instant::now();
        let mut send_if_due = |batch: &mut ResendBatch, percent| {
            batch.percent = percent;
            let is_full = batch.messages >= BATCH_MESSAGES || batch.bytes >= BATCH_BYTES;
            if is_full || began.elapsed() >= BATCH_TIME {
                let sent = batches.blocking_send(std::mem::take(batch));
                sent.map_err(|_| ControlError::Stopping)?;
                began = Instant::now();
            }
            Ok::<_, ControlError>(())
        };
        while let Some(block) = scan.next_block().map_err(unreadable)? {
            batch.looked_at += block.count;
            gaps.extend(block.gap.clone());
            if let Some(gap) = &block.gap {
                // The retention has been faster than the job.
                batch
                    .failed
                    .extend((gap.cause == GapCause::Retention).then_some((DELETED, 1)));
                batch.add_gap(gap, false);
            }
            let topology = shared.runtime.topology.current();
            let mut bindings = topology
                .routes
                .iter()
                .flat_map(|route| route.bindings.iter().map(move |binding| (route, binding)));
            let target = bindings.find(|(_, binding)| binding.queue_key == self.queue);
            let (route, binding) = target.ok_or(ControlError::NoSuchBinding)?;
            if is_durable && trial.as_ref().is_some_and(|(known, _)| known != route) {
                return Err(ControlError::Failed(
                    "the route has changed while its windows were computed; start the resend again"
                        .to_owned(),
                ));
            }
            trial.take_if(|(known, _)| known != route);
            let new_trial = || (route.clone(), shared.runtime.resend_trial(route, binding));
            let (_, trial) = trial.get_or_insert_with(new_trial);
            gaps.drain(..).for_each(|gap| trial.add_gap(&gap));
            if let Some(period) = block.erased.filter(|_| is_durable) {
                trial.add_erased(period);
            }
            for (position, original) in block.messages {
                let is_selected = self.selects(route, &original);
                if is_selected || (is_durable && takes(route, &original)) {
                    let kind = original.kind;
                    let results = trial.receive(stored_of(route, original), kind, is_selected);
                    let withheld = trial.take_withheld();
                    if Some(position) <= resumed_after {
                        continue;
                    }
                    batch.add_withheld(withheld);
                    let mut results = self.marked(results);
                    for stored in results.iter_mut().flatten().filter(|it| it.message.retain) {
                        values
                            .refresh(archive, stored.received, &topology.routes, binding)
                            .map_err(unreadable)?;
                        stored.message.retain = !values.has_newer(stored, route, binding);
                    }
                    batch.add(ReadOriginal {
                        position: Some(position),
                        is_selected,
                        results,
                    });
                }
                batch.end = Some(position).max(resumed_after);
                send_if_due(&mut batch, scan.percent())?;
            }
            batch.end = Some(block.end).max(resumed_after);
            send_if_due(&mut batch, scan.percent())?;
        }
        if let Some((_, trial)) = &mut trial {
            for result in trial.finish(self.started) {
                batch.add(ReadOriginal {
                    position: None,
                    is_selected: false,
                    results: self.marked(vec![result]),
                });
                send_if_due(&mut batch, 100)?;
            }
            batch.add_withheld(trial.take_withheld());
        }
        if let Some(wait) = trial.and_then(|(_, trial)| trial.repair_wait(self.started)) {
            batch.failed.push((TOO_EARLY, 1));
            batch.notes.push(format!(
                "the results are sent, but the running bridge can still replace some of them; run this resend again {wait}"
            ));
        }
        batch.percent = 100;
        // After a restart, the originals before the position were not looked for.
        match self.wanted.map_or(0, |missing| missing.len() as u64) {
            0 => {}
            _ if is_resumed => batch.add_incomplete(
                "the job was interrupted, so it cannot say whether the archive had every original"
                    .to_owned(),
            ),
            missing => batch.failed.push((NOT_ARCHIVED, missing)),
        }
        if let Some((count, error)) = self.filter.content.take_failures() {
            let noun = if count == 1 { "message" } else { "messages" };
            batch.add_incomplete(format!(
                "the expression has failed on {count} {noun}, first with “{error}”"
            ));
        }
        batches
            .blocking_send(batch)
            .map_err(|_| ControlError::Stopping)
    }

    /// Compares the archive with the trail before anything is sent.
    fn scan<'a>(
        &self,
        shared: &'a ControlShared,
        query: &'a ArchiveQuery,
        batch: &mut ResendBatch,
    ) -> Result<ArchiveScan<'a>, ControlError> {
        let trail = &shared.runtime.trail;
        let is_allowed = |report: &ArchiveReport| {
            // A block with a wrong checksum is the work of the disk, not of a forger.
            let is_damage = |it: &IntegrityError| it.kind == IntegrityErrorKind::Changed;
            self.allows_unverified || (!trail.is_signed() && report.problems.iter().all(is_damage))
        };
        let scan = (trail.archive()).checked_scan(self.written.clone(), query, trail, is_allowed);
        let (scan, report) = scan.map_err(|error| ControlError::Archive(error.to_string()))?;
        match report.unverified_span {
            Some((from, to)) if !is_allowed(&report) => {
                let change = report.problems.first().map(ToString::to_string);
                return Err(ControlError::Unverified { from, to, change });
            }
            Some((from, to)) if self.allows_unverified => batch.notes.push(format!(
                "the archived messages from {from} to {to} are unverified, and are read as requested"
            )),
            _ => {}
        }
        let problem = report.problems.first();
        let note = |problem| format!("the archive differs from the trail: {problem}");
        batch.notes.extend(problem.map(note));
        Ok(scan)
    }

    fn may_hide_messages(&self, gap: &TrailGap) -> bool {
        let which = &self.filter.which;
        // Without `since`, the operator asks for what the archive has.
        let is_beginning = matches!(gap.cause, GapCause::Retention | GapCause::BeforeBeginning);
        // An original that is wanted by its id is either found, or counted as missing.
        self.wanted.is_none() && which.ids.is_empty() && (which.since.is_some() || !is_beginning)
    }

    fn selects(&mut self, route: &RouteSpec, original: &ArchivedMessage) -> bool {
        self.wanted
            .as_mut()
            .is_none_or(|wanted| wanted.remove(&original.id))
            && takes(route, original)
            && selects_original(&self.filter, [route], original)
    }

    /// The messages for the binding. They get their ids when they are queued.
    fn marked(&self, results: Vec<StepResult>) -> Result<Vec<StoredMessage>, StepFailure> {
        let mark = |mut stored: StoredMessage| {
            if stored.emitted_by().is_some() {
                // It replaces each result for its window that was computed before.
                stored.received = self.started;
            }
            if let Some(original) = stored.original.as_mut().map(Arc::make_mut) {
                original.is_resent = true;
                // With a cause, a message never replaces a newer retained message (I08).
                stored.cause = Some(RedriveOrigin {
                    id: original.id,
                    redrives: 0,
                });
            }
            stored
        };
        results.into_iter().map(|it| it.map(mark)).collect()
    }
}

/// Whether the steps of `route` have got this message when it arrived.
fn takes(route: &RouteSpec, original: &ArchivedMessage) -> bool {
    route.takes_archived(original)
        && (original.kind != ReceiveKind::Replay || route.takes_replays())
}

fn stored_of(route: &RouteSpec, original: ArchivedMessage) -> StoredMessage {
    let ArchivedMessage {
        id,
        received,
        message,
        ..
    } = original;
    let key = route.trail_key.as_ref().and_then(|key| key.of(&message));
    StoredMessage {
        original: Some(Arc::new(OriginalRef {
            key,
            ..OriginalRef::of(id)
        })),
        ..StoredMessage::new(id, route.source.clone(), received, message)
    }
}
