//! Reads the originals of a resend, and runs the steps on them. This blocks a thread of its own.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bridge_core::{BindingKey, MessageId, OriginalRef, RedriveOrigin, StoredMessage};
use bridge_runtime::{ReplayPolicy, RouteSpec, StepFailure, StepTrial};
use bridge_trail::{ArchiveQuery, ArchivedMessage, GapCause, ReceiveKind, TrailGap, TrailPosition};
use tokio::sync::mpsc;

use super::values::LatestValues;
use crate::find::selects_original;
use crate::{ControlError, ControlShared, MessageFilter};

/// The names under which a job counts what it could not resend.
pub(super) const FAILURES: [&str; 7] = [
    EXPIRED,
    STEP_FAILED,
    TOO_LARGE,
    NOT_FOUND,
    NOT_ARCHIVED,
    DAMAGED,
    DELETED,
];
pub(super) const EXPIRED: &str = "expired";
pub(super) const STEP_FAILED: &str = "step_failed";
pub(super) const TOO_LARGE: &str = "too_large";
pub(super) const NOT_FOUND: &str = "not_found";
const NOT_ARCHIVED: &str = "not_archived";
const DAMAGED: &str = "damaged_blocks";
const DELETED: &str = "deleted_blocks";

/// A batch ends with this many messages or bytes, or after this time. A crash repeats at most one.
const BATCH_MESSAGES: usize = 256;
const BATCH_BYTES: u64 = 1 << 20;
const BATCH_TIME: Duration = Duration::from_millis(500);

/// What the reader has found since its previous batch.
#[derive(Debug, Default)]
pub(super) struct ResendBatch {
    /// For each selected original: its position, and the results of the steps or their error.
    pub(super) originals: Vec<(TrailPosition, Result<Vec<StoredMessage>, StepFailure>)>,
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

/// The reading half of a resend.
pub(super) struct OriginalReader {
    pub(super) shared: Arc<ControlShared>,
    pub(super) queue: BindingKey,
    pub(super) filter: MessageFilter,
    pub(super) query: ArchiveQuery,
    /// The only originals that are wanted. Each is removed when it is found.
    pub(super) wanted: Option<BTreeSet<MessageId>>,
}

impl ResendBatch {
    fn add_gap(&mut self, gap: &TrailGap) {
        self.failed.extend(match gap.cause {
            GapCause::Damaged(_) => Some((DAMAGED, 1)),
            GapCause::Deleted(_) => Some((DELETED, 1)),
            GapCause::Lost(count) => Some((NOT_ARCHIVED, count)),
            _ => None,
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
        // Durable steps need the earlier originals again, or their next results would lack them.
        let is_durable = shared.runtime.has_durable_steps(&self.queue);
        query.after.take_if(|_| is_durable);
        // The first run has counted these.
        if !is_resumed {
            for gap in archive.coverage(&query).map_err(unreadable)?.1 {
                batch.add_gap(&gap);
            }
        }
        // The steps get a state of their own, so that they thin out the messages as they did live.
        let mut trial: Option<(RouteSpec, StepTrial)> = None;
        let mut values = LatestValues::default();
        let (mut scan, mut began) = (archive.scan(&query).map_err(unreadable)?, Instant::now());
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
            if let Some(gap) = &block.gap {
                // The retention has been faster than the job.
                batch
                    .failed
                    .extend((gap.cause == GapCause::Retention).then_some((DELETED, 1)));
                batch.add_gap(gap);
            }
            let topology = shared.runtime.topology.current();
            let mut bindings = topology
                .routes
                .iter()
                .flat_map(|route| route.bindings.iter().map(move |binding| (route, binding)));
            let target = bindings.find(|(_, binding)| binding.queue_key == self.queue);
            let (route, binding) = target.ok_or(ControlError::NoSuchBinding)?;
            trial.take_if(|(known, _)| known != route);
            let new_trial = || (route.clone(), shared.runtime.step_trial(route, binding));
            let (_, trial) = trial.get_or_insert_with(new_trial);
            for (position, original) in block.messages {
                if self.selects(route, &original) {
                    let mut results = run_steps(trial, route, original);
                    if Some(position) <= resumed_after {
                        continue;
                    }
                    for stored in results.iter_mut().flatten().filter(|it| it.message.retain) {
                        values
                            .refresh(archive, stored.received, &topology.routes, binding)
                            .map_err(unreadable)?;
                        stored.message.retain = !values.has_newer(stored, route, binding);
                    }
                    let sizes = results.iter().flatten().map(|it| it.message.size());
                    batch.messages += sizes.clone().count().max(1);
                    batch.bytes += sizes.sum::<u64>();
                    batch.originals.push((position, results));
                }
                batch.end = Some(position).max(resumed_after);
                send_if_due(&mut batch, scan.percent())?;
            }
            batch.end = Some(block.end).max(resumed_after);
            send_if_due(&mut batch, scan.percent())?;
        }
        batch.percent = 100;
        // After a restart, the originals before the position were not looked for.
        match self.wanted.map_or(0, |missing| missing.len() as u64) {
            0 => {}
            _ if is_resumed => batch.notes.push(
                "the job was interrupted, so it cannot say whether the archive had every original"
                    .to_owned(),
            ),
            missing => batch.failed.push((NOT_ARCHIVED, missing)),
        }
        if let Some((count, error)) = self.filter.content.take_failures() {
            (batch.notes).push(format!(
                "the expression has failed on {count} messages, first with “{error}”"
            ));
        }
        batches
            .blocking_send(batch)
            .map_err(|_| ControlError::Stopping)
    }

    fn selects(&mut self, route: &RouteSpec, original: &ArchivedMessage) -> bool {
        self.wanted
            .as_mut()
            .is_none_or(|wanted| wanted.remove(&original.id))
            && route.takes_archived(original)
            && !(original.kind == ReceiveKind::Replay
                && route.retained_replays == ReplayPolicy::Skip)
            && selects_original(&self.filter, [route], original)
            && (self.wanted.is_none() || self.filter.content.has_text(&original.message))
    }
}

/// The messages that the binding gets for an original. They get their ids when they are queued.
fn run_steps(
    trial: &mut StepTrial,
    route: &RouteSpec,
    original: ArchivedMessage,
) -> Result<Vec<StoredMessage>, StepFailure> {
    let ArchivedMessage {
        id,
        received,
        message,
        ..
    } = original;
    let key = route.trail_key.as_ref().and_then(|key| key.of(&message));
    let stored = StoredMessage {
        original: Some(Arc::new(OriginalRef {
            key,
            ..OriginalRef::of(id)
        })),
        ..StoredMessage::new(id, route.source.clone(), received, message)
    };
    let mark = |mut stored: StoredMessage| {
        if let Some(original) = stored.original.as_mut().map(Arc::make_mut) {
            original.is_resent = true;
            // With a cause, a message never replaces a newer retained value (I08).
            stored.cause = Some(RedriveOrigin {
                id: original.id,
                redrives: 0,
            });
        }
        stored
    };
    trial
        .receive(stored)
        .into_iter()
        .map(|result| result.map(mark))
        .collect()
}
