//! Puts the messages of a resend into the queue, no faster than the destination takes them. So a new
//! message waits behind only a few of them.

use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, MessageIds, StoredMessage};
use bridge_runtime::operator::{self, InjectError, RunningBinding};
use bridge_trail::{ArchiveQuery, ArchiveSnapshot, TrailPosition};
use futures_util::FutureExt as _;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::reader::{EXPIRED, OriginalReader, ResendBatch, STEP_FAILED, TOO_EARLY, TOO_LARGE};
use super::record::RecordKeeper;
use super::{Resend, selection};
use crate::job::outcomes::{MAX_WATCHED, OutcomeWatch};
use crate::job::{JobId, JobState, JobStatus};
use crate::{ControlError, ControlShared, EntryOutcome};

/// How many messages of the job may be in the queue. If the binding sends batches, two of them may.
const MIN_WINDOW: usize = 32;
const MAX_WINDOW: usize = 1_024;
/// The window grows while messages leave the queue within this time, and otherwise shrinks.
const TARGET_LATENCY: Duration = Duration::from_millis(250);
/// How often a job that waits looks at its binding again.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// A job counts as held up when it has waited this long for one message.
const HELD_UP_AFTER: Duration = Duration::from_secs(2);
/// A slow job saves its position this often, also within a batch.
const SAVE_INTERVAL: Duration = Duration::from_secs(1);
const MAX_NOTES: usize = 10;
const MORE_NOTES: &str = "there are more gaps or problems; a narrower selection shows them";
const NOTHING_MATCHES: &str = "no archived message of the route matches; a topic is the one at the source, and a time is that of the receipt";
/// How many bytes of a payload a dry run shows.
const MAX_SHOWN: usize = 300;
/// A job with a rate makes up for at most this much lost time.
const MAX_BURST: Duration = Duration::from_millis(100);

/// The writing half of a resend.
pub(super) struct ResendWorker {
    shared: Arc<ControlShared>,
    job_id: JobId,
    queue: BindingKey,
    dry_run: bool,
    rate: Option<NonZeroU32>,
    /// When the rate allows the next message.
    next_at: Instant,
    ids: MessageIds,
    window: usize,
    outcomes: OutcomeWatch,
    /// Each one signals that a message is durable.
    unstored: Vec<oneshot::Receiver<()>>,
    /// All selected messages up to here are queued.
    position: Option<TrailPosition>,
    saved_at: Instant,
}

impl ResendWorker {
    pub(super) fn new(
        shared: &Arc<ControlShared>,
        job_id: JobId,
        queue: BindingKey,
        resend: &Resend,
    ) -> Self {
        Self {
            shared: shared.clone(),
            job_id,
            queue,
            dry_run: resend.dry_run,
            rate: resend.rate,
            next_at: Instant::now(),
            ids: MessageIds::new(rand::random()),
            window: MIN_WINDOW,
            outcomes: OutcomeWatch::new(shared, job_id),
            unstored: Vec::new(),
            position: None,
            saved_at: Instant::now(),
        }
    }

    /// Resends the messages behind `after`. The future can be dropped at any time.
    pub(super) async fn run(
        &mut self,
        resend: Resend,
        after: Option<TrailPosition>,
        keeper: &RecordKeeper,
    ) -> JobState {
        match self.resend_all(resend, after, keeper).await {
            Ok(()) => {
                self.change(|job| {
                    job.notes
                        .extend((job.matched == 0).then(|| NOTHING_MATCHES.to_owned()));
                });
                JobState::Done
            }
            Err(ControlError::OnStandby | ControlError::Stopping) => JobState::Interrupted,
            Err(failure) => JobState::Failed(failure),
        }
    }

    async fn resend_all(
        &mut self,
        mut resend: Resend,
        after: Option<TrailPosition>,
        keeper: &RecordKeeper,
    ) -> Result<(), ControlError> {
        let clock = self.shared.runtime.clock.history().clone();
        resend.counted_at = resend.counted_at.map(|at| clock.ordered(at));
        let (shared, started) = (self.shared.clone(), self.shared.ordered_time(self.job_id));
        let (binding, mut report) = (self.binding()?.key(), ResendBatch::default());
        let wanted = selection::originals(&shared, &binding, &resend, started, &mut report).await?;
        // After a restart, the messages up to the start of the job have long been written.
        if !shared.flush_archive().await {
            let why =
                "the messages of the last seconds may be missing, because the archive is slow";
            report.add_incomplete(why.to_owned());
        }
        let written = Self::sealed_archive(&shared).await?;
        if after.is_none() {
            self.resend_batch(report, keeper).await?;
        }
        let mut query = ArchiveQuery {
            oldest_first: true,
            after,
            ..resend.filter.archive_query()
        };
        let mut last = resend.counted_at.map_or(started, |at| at.min(started));
        if let Some(wanted) = &wanted {
            let times = wanted
                .iter()
                .flat_map(|id| [id.created_at(), clock.arrival_of(*id).time]);
            let Some((first, latest)) = times.clone().min().zip(times.max()) else {
                return Ok(());
            };
            // The reader has to see each wanted original, or it would count as not archived.
            (query.since, query.text) = (query.since.max(Some(first)), None);
            last = latest;
        }
        let end = last.after(Duration::from_millis(1));
        let until = query.until.map_or(end, |until| until.min(end));
        query.until = Some(until);
        let is_whole = wanted.is_none() && resend.filter.selects_only_by_time();
        let span = (is_whole && !self.dry_run).then_some((query.since.unwrap_or_default(), until));
        let reader = OriginalReader {
            shared,
            queue: self.queue.clone(),
            filter: resend.filter,
            query,
            written,
            allows_unverified: resend.allows_unverified,
            started,
            wanted,
        };
        let (sender, mut batches) = mpsc::channel(1);
        let reading = spawn_blocking(move || reader.run(&sender));
        while let Some(batch) = batches.recv().await {
            self.resend_batch(batch, keeper).await?;
        }
        reading
            .await
            .map_err(|failure| ControlError::Failed(failure.to_string()))??;
        self.outcomes.finish(&self.queue).await;
        // After any other failure, the same resend would fail again.
        let mut is_early = false;
        self.change(|job| is_early = job.failed.contains_key(TOO_EARLY));
        if let Some((since, until)) = span.filter(|_| !is_early) {
            clock.note_repair(&binding, since, until);
        }
        Ok(())
    }

    /// Notes which blocks the archive has, and waits until the trail has its records of them. Without one, a block is
    /// unverified.
    async fn sealed_archive(shared: &ControlShared) -> Result<ArchiveSnapshot, ControlError> {
        let archive = shared.runtime.trail.archive().clone();
        let written = spawn_blocking(move || archive.snapshot()).await;
        let written = written.map_err(|failure| ControlError::Failed(failure.to_string()))?;
        let written = written.map_err(|error| ControlError::Archive(error.to_string()))?;
        if !shared.runtime.trail.is_off() {
            shared.flush_archive().await;
            shared.flush_trail().await;
        }
        Ok(written)
    }

    async fn resend_batch(
        &mut self,
        batch: ResendBatch,
        keeper: &RecordKeeper,
    ) -> Result<(), ControlError> {
        self.change(|job| {
            job.looked_at += batch.looked_at;
            job.among = job.looked_at * 100 / u64::from(batch.percent.max(1));
        });
        self.note(batch.notes);
        for original in batch.originals {
            let failure = match original.results {
                Ok(messages) => self.resend_original(messages).await?,
                Err(error) => {
                    self.change(|job| {
                        let is_first = !job.failed.contains_key(STEP_FAILED);
                        job.notes.extend(
                            is_first.then(|| format!("the first failure of a step: “{error}”")),
                        );
                    });
                    Some(STEP_FAILED)
                }
            };
            self.change(|job| {
                job.matched += u64::from(original.is_selected);
                if let Some(name) = failure {
                    *job.failed.entry(name).or_default() += 1;
                }
            });
            self.position = original.position.or(self.position);
            if self.saved_at.elapsed() >= SAVE_INTERVAL {
                self.save(keeper).await?;
            }
        }
        for (name, count) in batch.failed {
            self.change(|job| *job.failed.entry(name).or_default() += count);
        }
        self.position = batch.end.or(self.position);
        self.save(keeper).await
    }

    /// Queues the results of the steps for one original. Returns why that is impossible.
    async fn resend_original(
        &mut self,
        messages: Vec<StoredMessage>,
    ) -> Result<Option<&'static str>, ControlError> {
        let binding = self.binding()?;
        let max_bytes = binding.config().spec.queue.max_bytes;
        for stored in &messages {
            let expiry = stored.message.properties.message_expiry;
            if binding.has_expired(stored.received, expiry) {
                return Ok(Some(EXPIRED));
            }
            if stored.message.size() > max_bytes {
                return Ok(Some(TOO_LARGE));
            }
        }
        let count = messages.len() as u64;
        if self.dry_run {
            self.change(|job| {
                let first = messages.first().filter(|_| job.outcomes.queued == 0);
                job.notes.extend(first.map(describe_result));
                job.outcomes.queued += count;
            });
        } else {
            for stored in messages {
                self.put(stored).await?;
            }
        }
        self.change(|job| job.done += u64::from(count > 0));
        Ok(None)
    }

    /// Puts one message into the queue, as soon as the rate, the window and the queue allow it.
    async fn put(&mut self, mut stored: StoredMessage) -> Result<(), ControlError> {
        if let Some(rate) = self.rate {
            let earliest = Instant::now()
                .checked_sub(MAX_BURST)
                .unwrap_or(self.next_at);
            if self.next_at > Instant::now() {
                sleep_until(self.next_at).await;
            }
            self.next_at = self.next_at.max(earliest) + Duration::from_secs(1) / rate.get();
        }
        let (began, mut is_held_up) = (Instant::now(), false);
        let period = stored.original_id().unwrap_or(stored.id).clock_period();
        loop {
            let binding = self.binding()?;
            // The id keeps its period, so that a correction of the clock still applies to the message.
            let id = self.ids.next(self.shared.runtime.clock.wall());
            stored.id = id.with_clock_period(period);
            let Err(by) = self.try_put(&binding, &stored) else {
                if is_held_up {
                    self.change(|job| job.held_up.clear());
                }
                return Ok(());
            };
            if began.elapsed() >= HELD_UP_AFTER {
                if !self.shared.sends_here(&self.queue) {
                    return Err(ControlError::OnStandby);
                }
                if binding.usage().waiting() == 0 {
                    self.outcomes.clear();
                }
                self.shared.hold_up_job(self.job_id, &binding.key(), by);
                is_held_up = true;
            }
            match timeout(POLL_INTERVAL, self.outcomes.next()).await {
                Ok(Some(took)) => self.adapt_window(&binding, took),
                Ok(None) => sleep(POLL_INTERVAL).await,
                Err(_) => {}
            }
        }
    }

    fn try_put(
        &mut self,
        binding: &Arc<RunningBinding>,
        stored: &StoredMessage,
    ) -> Result<(), EntryOutcome> {
        while let Some(Some(took)) = self.outcomes.next().now_or_never() {
            self.adapt_window(binding, took);
        }
        // While nothing is sent, new messages wait anyway.
        let window = if binding.is_sending() {
            self.window
        } else {
            MAX_WINDOW
        };
        let batch = binding.config().spec.envelope.batch;
        let window = window.max(batch.map_or(0, |it| 2 * usize::from(it.max_messages)));
        if self.outcomes.len() >= window.min(MAX_WATCHED) {
            return Err(EntryOutcome::DestinationBehind);
        }
        if !binding.leaves_room(stored.message.size()) && binding.usage().queue.entries > 0 {
            return Err(EntryOutcome::QueueFull);
        }
        // The batches limit the memory, so the message needs no share of it.
        let share = Arc::new(Semaphore::new(1)).try_acquire_owned();
        let share = share.map_err(|_| EntryOutcome::Stopping)?;
        let watched = binding.watch(stored.id);
        let injected = operator::inject(&Arc::new(stored.clone()), vec![binding.clone()], share);
        let is_stored = injected.map_err(|error| match error {
            InjectError::Full => EntryOutcome::QueueFull,
            InjectError::StoreFails => EntryOutcome::StoreFailed(None),
        })?;
        self.outcomes.add(watched);
        self.unstored.push(is_stored);
        Ok(())
    }

    /// A message has left the queue after the time `took`.
    fn adapt_window(&mut self, binding: &RunningBinding, took: Duration) {
        let is_fast = took < TARGET_LATENCY + binding.config().spec.envelope.linger();
        let window = if is_fast {
            self.window + 1
        } else {
            self.window - 1
        };
        self.window = window.clamp(MIN_WINDOW, MAX_WINDOW);
    }

    /// Waits until the queued messages are durable, and records the position. The future can be dropped at any time.
    pub(super) async fn save(&mut self, keeper: &RecordKeeper) -> Result<(), ControlError> {
        while let Some(is_stored) = self.unstored.last_mut() {
            let is_stored = is_stored.await;
            self.unstored.pop();
            // No position behind this message may be saved.
            is_stored
                .inspect_err(|_| self.position = None)
                .map_err(|_| ControlError::Stopping)?;
        }
        let mut status = None;
        self.change(|job| status = Some(job.clone()));
        if let Some((position, job)) = self.position.zip(status) {
            keeper.save(position, &job).await;
        }
        self.saved_at = Instant::now();
        Ok(())
    }

    fn binding(&self) -> Result<Arc<RunningBinding>, ControlError> {
        let binding = self.shared.runtime.topology.binding(&self.queue);
        let is_own = |binding: &Arc<RunningBinding>| binding.queue_key == self.queue;
        // During a rename, the names and the bindings change one after the other.
        let search = || {
            self.shared
                .runtime
                .topology
                .current()
                .bindings
                .values()
                .find(|it| is_own(it))
                .cloned()
        };
        binding
            .filter(is_own)
            .or_else(search)
            .ok_or(ControlError::NoSuchBinding)
    }

    fn note(&self, notes: Vec<String>) {
        self.change(|job| {
            for note in notes {
                let note = if job.notes.len() < MAX_NOTES || job.notes.contains(&note) {
                    note
                } else {
                    MORE_NOTES.to_owned()
                };
                if !job.notes.contains(&note) {
                    job.notes.push(note);
                }
            }
        });
    }

    fn change(&self, change: impl FnOnce(&mut JobStatus)) {
        self.shared.change_job(self.job_id, change);
    }
}

/// Shows what the steps make of an original. It is quoted as `“…”`, so that a viewer does not see it.
fn describe_result(stored: &StoredMessage) -> String {
    let payload = &stored.message.payload;
    let shown = String::from_utf8_lossy(payload.get(..MAX_SHOWN).unwrap_or(payload));
    let rest = if payload.len() > MAX_SHOWN {
        " …"
    } else {
        ""
    };
    format!("the first result of the steps: “{shown}{rest}”")
}
