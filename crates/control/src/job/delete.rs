//! Deletes messages everywhere: from queues, dead letters, the archive, and the files or tables
//! behind them. For the design see `docs/dev/design-operators.md#delete`.
//!
//! ```text
//! count   archive ─► its matches ─► the store: matches, and what was made from those ─► their originals
//! delete  these originals ─► the entries ─► the matches in the archive ─► scrub the store
//! ```
//!
//! Whatever leads the job to a message is deleted after that message. So if the job is killed, a
//! second one with the same selection finds the rest. The job has a thread of its own, because it
//! reads the archive, and an expression may take milliseconds for each message.
//!
//! With a shared queue, only its owner can change a queue. So before the job deletes its own entries,
//! it lets each other replica run a [part](DeleteRole::Part) of the delete. Then it reads the queues
//! of all replicas again, and reports what is left.

mod entries;
mod parts;
mod selection;

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::sync::Arc;

use bridge_core::{BoxFuture, MessageId};
use bridge_trail::{ArchiveQuery, ArchivedMessage, ErasedPart};
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;
use tokio_util::sync::CancellationToken;

use self::parts::StoredParts;
use self::selection::{DeleteSelection, Originals, RequiredOriginals, Undecided};
use super::{JobId, JobObserver, JobState, JobStatus, JobTask};
use crate::{Control, ControlError, ControlShared, MessageFilter};

/// How often the job asks the archive to write its latest messages. Each attempt takes up to two seconds.
const FLUSH_ATTEMPTS: usize = 10;

/// Which messages to delete.
#[derive(Debug, Clone)]
pub struct Deletion {
    /// The messages. With a route, a binding, a state or entries, it selects only stored messages, and the
    /// archive loses only their originals.
    pub filter: MessageFilter,
    /// The selection in words.
    pub about: String,
    /// Whether the archive stays as it is.
    pub keeps_archive: bool,
    /// Whether the job only counts.
    pub dry_run: bool,
    /// What the job does about the other replicas.
    pub role: DeleteRole,
}

/// The role of a job in a delete that concerns several replicas.
#[derive(Debug, Clone)]
pub enum DeleteRole {
    /// The job does the whole delete, and lets the other replicas do their parts, if there are any.
    Whole(Option<Arc<dyn PartRunner>>),
    /// The job deletes only the entries of this replica, and the originals that only these lead to.
    Part,
}

/// Lets the other replicas delete the selected messages from their queues.
pub trait PartRunner: std::fmt::Debug + Send + Sync {
    /// Runs a part of `job` at one replica after the other. Cancels the running part if `cancelled` is.
    fn delete(&self, job: JobId, cancelled: CancellationToken) -> BoxFuture<'_, PartResults>;
}

/// What the parts of a delete have done.
#[derive(Debug, Clone, Default)]
pub struct PartResults {
    /// The sum of their counts.
    pub deleted: DeletedCounts,
    /// How many messages they could not delete; at least 1 for each part that has not ended well.
    pub failed: u64,
    /// Their notes, each with the name of its replica.
    pub notes: Vec<String>,
}

/// What a job has deleted, or would delete. A message counts once for each binding that has it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct DeletedCounts {
    /// Queued and deferred messages.
    pub waiting: u64,
    /// Dead letters.
    pub dead_letters: u64,
    /// Messages of the archive.
    pub archived: u64,
    /// How many of all these also have data that the selection does not match, such as that of another customer. They
    /// are lists that a step splits, and parts of such lists that could not be told apart.
    pub with_other_data: u64,
}

struct DeleteWorker {
    shared: Arc<ControlShared>,
    runtime: Handle,
    job_id: JobId,
    cancelled: CancellationToken,
    observer: Arc<dyn JobObserver>,
    selection: DeleteSelection,
    role: DeleteRole,
    /// The originals of selected entries that the filter may not find in the archive.
    originals: Originals,
    /// The matches in the archive that lead to entries which this job cannot delete.
    still_needed: BTreeSet<MessageId>,
}

// === impl DeletedCounts ===

impl DeletedCounts {
    const fn total(self) -> u64 {
        self.waiting + self.dead_letters + self.archived
    }
}

// === impl Control ===

impl Control {
    /// Starts a job that counts the selected messages, and then deletes them. Its notes name what
    /// remains of them.
    ///
    /// # Errors
    ///
    /// - [`ControlError::Busy`] if no further job may run, and [`ControlError::DeleteConflict`].
    /// - [`ControlError::Archive`] if the archive could not be opened.
    /// - [`ControlError::Stopping`] if the bridge is stopping.
    pub fn delete_messages(
        &self,
        deletion: Deletion,
        observer: Arc<dyn JobObserver>,
    ) -> Result<JobStatus, ControlError> {
        let shared = self.running()?;
        let archive = shared.runtime.trail.archive();
        let skips_archive = deletion.keeps_archive || archive.is_off();
        if let Some(problem) = archive.problem()
            && archive.is_off()
            && !deletion.keeps_archive
        {
            return Err(ControlError::Archive(problem));
        }
        let (about, dry_run) = (deletion.about, deletion.dry_run);
        let job = JobStatus::new(shared.new_id(), JobTask::Delete { about, dry_run });
        let worker = DeleteWorker {
            cancelled: shared.add_job(&job)?,
            shared: shared.clone(),
            runtime: Handle::current(),
            job_id: job.id,
            observer: observer.clone(),
            selection: DeleteSelection::new(deletion.filter, !skips_archive),
            role: deletion.role,
            originals: Originals::default(),
            still_needed: BTreeSet::new(),
        };
        shared.run_job(job.clone(), observer, async move {
            JobState::of_thread(spawn_blocking(move || worker.run(dry_run)).await)
        });
        Ok(job)
    }
}

// === impl DeleteWorker ===

impl DeleteWorker {
    fn run(mut self, dry_run: bool) -> Result<(), ControlError> {
        if matches!(self.role, DeleteRole::Part) {
            return self.run_part();
        }
        // A resend has some originals in memory, and would queue them again.
        if !dry_run && let Some(resend) = self.wait(self.shared.running_resend())?? {
            return Err(ControlError::ResendRunning(resend));
        }
        let counts = self.count()?;
        // The job fails only at its end: a killed job may have emptied the queue without a scrub.
        let known = if counts.waiting > 0 {
            Ok(())
        } else {
            self.require_binding()
        };
        self.change(|job| {
            job.matched = counts.total();
            job.deleted.with_other_data = counts.with_other_data;
        });
        if dry_run {
            self.change(|job| (job.deleted, job.done) = (counts, counts.total()));
            self.name_remains();
            return known;
        }
        self.erase_originals()?;
        // The entries that come from now on may have further originals.
        let erased = std::mem::take(&mut self.originals);
        let failed_at_peers = self.delete_at_peers();
        // A queue may move to this replica or away from it, so the others are read before and after.
        let left_before = self.count_left_at_peers()?;
        self.delete_entries(&erased)?;
        // Otherwise a kill could bring back entries whose originals are gone, and no delete would find them.
        self.wait(self.shared.runtime.store.flush())??;
        let left = self.count_left_at_peers()?.max(left_before);
        let why = "they are still at other replicas, and may be delivered. Run the same delete again later";
        self.fail("at_other_replica", left.max(failed_at_peers), why);
        // The store is scrubbed also if the archive fails.
        let archive = self.erase_archive();
        let places = self.wait(self.scrub())?;
        if let Some(resend) = self.wait(self.shared.running_resend())?? {
            let why = format!(
                "{resend} may have queued messages again; cancel it, and run the same delete again"
            );
            self.fail("resend_running", 1, &why);
        }
        self.change(|job| {
            let handled = job.done + job.failed_messages();
            if let Some(left @ 1..) = job.matched.checked_sub(handled) {
                let note =
                    "of the counted messages were sent or removed before the job reached them";
                job.notes.push(format!("{left} {note}"));
            }
            job.matched = job.matched.max(handled);
        });
        self.name_remains();
        self.change(|job| job.notes.extend(places.iter().flatten().cloned()));
        if !self.shared.runtime.trail.is_off() {
            let note = "the record of this delete expires with `trail.keep`; for a proof, save the output of \
                        `mqtt-bridge actions --action delete --json`";
            self.note(note.to_owned());
        }
        archive.and(places.map(drop)).and(known)
    }

    fn run_part(mut self) -> Result<(), ControlError> {
        self.count()?;
        // The whole job has counted these entries too, and has reported the same.
        self.change(|job| {
            job.failed.clear();
            job.notes.clear();
        });
        // Only this replica knows which routes its own file lacks.
        self.require_keys();
        self.erase_originals()?;
        let erased = std::mem::take(&mut self.originals);
        self.delete_entries(&erased)?;
        self.wait(self.shared.runtime.store.flush())??;
        if self.originals.count() > 0 {
            self.flush_archive()?;
            self.erase_originals()?;
        }
        self.change(|job| job.matched = job.done + job.failed_messages());
        Ok(())
    }

    /// Lets the other replicas run their parts. Returns how many messages they could not delete.
    fn delete_at_peers(&mut self) -> u64 {
        let DeleteRole::Whole(Some(peers)) = &self.role else {
            return 0;
        };
        let parts = self
            .runtime
            .block_on(peers.delete(self.job_id, self.cancelled.clone()));
        self.change(|job| {
            job.done += parts.deleted.total();
            job.deleted.waiting += parts.deleted.waiting;
            job.deleted.dead_letters += parts.deleted.dead_letters;
            job.deleted.archived += parts.deleted.archived;
            job.notes.extend(parts.notes);
        });
        if parts.failed > 0 {
            // This replica cannot see from which matches the messages in their memory were made.
            self.still_needed.extend(&self.selection.matches);
        }
        parts.failed
    }

    /// Finds the selected messages, and changes nothing.
    fn count(&mut self) -> Result<DeletedCounts, ControlError> {
        self.wait(self.shared.runtime.refresh_names())??;
        self.follow_redrives()?;
        let (mut archived, mut lists) = (0, 0);
        if self.selection.uses_archive {
            self.flush_archive()?;
        }
        self.require_keys();
        if self.selection.searches_archive() {
            (archived, lists) = self.search_archive()?;
        }
        let counts = self.count_entries()?;
        let doubtful = self.selection.filter.content.take_doubts();
        let why = "some payloads are not text, and no `decode` of their route can read them, so they may contain the \
                   text in another form. They stay. Select them by their topic, or exclude them with a topic filter";
        self.fail("not_text", doubtful.not_text, why);
        let why = "the expression is true for an object inside some messages, but no step makes a part of that object. \
                   They stay. To delete them as a whole, write `any(.. | objects; EXPRESSION)`";
        self.fail("matches_item", doubtful.with_matching_item, why);
        let failures = self.selection.filter.content.take_failures();
        // The error may quote a payload, and viewers read the notes.
        let why = "the expression fails on some messages, which stay; `find` with the same selection says \
                   why. Select them with --text or by their topic, or leave them out with a topic";
        self.fail(
            "expression_failed",
            failures.map_or(0, |(count, _)| count),
            why,
        );
        let (further, further_lists) = self.count_originals()?;
        lists += further_lists;
        if lists > 0 {
            self.note(format!(
                "other data: the archive loses each list as a whole, so a resend can no longer send its other parts ({lists})"
            ));
        }
        if let parts @ 1.. = counts.with_other_data {
            self.note(format!(
                "other data: some stored messages are whole lists, or parts that cannot be told from a matching one \
                 ({parts}). The other parts stay only if the selection is true for a part, and not for its list"
            ));
        }
        Ok(DeletedCounts {
            archived: archived + further,
            with_other_data: counts.with_other_data + lists,
            ..counts
        })
    }

    /// Reports that a selection by key may miss the messages of a route that is not in the file.
    fn require_keys(&self) {
        let filter = &self.selection.filter;
        let has_unknown_keys = filter.which.key.is_some() && self.shared.has_unknown_route(filter);
        let why = "a route that is not in the file has messages, whose trail keys may not be known; select them with --text";
        self.fail("unknown_keys", has_unknown_keys.into(), why);
    }

    /// Counts the matches in the archive, and gives their ids and their parts to the selection. Returns the number of
    /// matches, and of those that also have other parts.
    fn search_archive(&mut self) -> Result<(u64, u64), ControlError> {
        let topology = self.shared.runtime.topology.current();
        let (mut found, selection) = (BTreeSet::new(), &self.selection);
        let mut parts = StoredParts::default();
        let counted = self.pass(&selection.archive_query(), true, &mut |original| {
            let is_selected = selection.selects_archived(&topology.routes, original);
            if is_selected && selection.follows_matches() && found.len() <= selection::MAX_IDS {
                found.insert(original.id);
            }
            if is_selected
                && !selection.filter.content.is_empty()
                && found.len() <= selection::MAX_IDS
            {
                parts.add(original.id, &selection.split(original));
            }
            is_selected
        })?;
        self.change(|job| {
            job.among += counted.looked_at;
            job.looked_at += counted.looked_at;
        });
        selection::check_size(found.len())?;
        let lists = parts.with_other_parts.len() as u64;
        let archive = self.shared.runtime.trail.archive();
        let coverage = archive.coverage(&ArchiveQuery::default());
        let coverage = coverage.map_err(|error| ControlError::Archive(error.to_string()))?;
        (self.selection.matches, self.selection.parts) = (found, parts);
        self.selection.coverage = coverage;
        Ok((counted.erased, lists))
    }

    /// Reports those of these originals that the archive lacks.
    fn require_archived(&self, required: RequiredOriginals) -> Result<(), ControlError> {
        let why = "steps have changed some stored messages, and the archive lacks their originals, so the \
                   selection may miss them. Select them by their topic, or by what they contain now. Every \
                   delete by content gives this error as long as these messages are stored";
        self.fail(
            "original_missing",
            self.count_missing(required.of_changed)?,
            why,
        );
        if let lists @ 1.. = self.count_missing(required.of_plain_parts)? {
            self.note(remains(&format!(
                "stored parts of lists that an earlier delete has erased ({lists}); only the parts were searched"
            )));
        }
        Ok(())
    }

    fn count_missing(&self, mut originals: Originals) -> Result<u64, ControlError> {
        if let Some(period) = originals.period() {
            // Some of them may have come during the count.
            self.flush_archive()?;
            self.pass(&period, true, &mut |it| {
                originals.remove(it.id);
                false
            })?;
        }
        Ok(originals.count() as u64)
    }

    /// Names what a count has left open.
    fn name_undecided(&self, undecided: Undecided, count: u64) {
        let what = match undecided {
            Undecided::Damaged => {
                "damaged entries, which cannot be searched; a restart sets them aside"
            }
            Undecided::UnlessArchived(_) | Undecided::PlainPart(_) | Undecided::NotArchived => {
                "stored messages that steps have changed; only what they contain now was searched"
            }
            Undecided::MadeByBridge => {
                "stored events and results of `aggregate` or `alarm`, which can quote a message; \
                 --text finds those"
            }
        };
        self.note(remains(&format!("{what} ({count})")));
    }

    /// A redriven message knows only its previous id. A search knows all.
    fn follow_redrives(&mut self) -> Result<(), ControlError> {
        if !self.selection.filter.which.ids.is_empty() {
            let found = self.wait(self.shared.all_with_ids(&self.selection.filter.which.ids))??;
            let redriven = found.iter().filter_map(|it| it.cause.map(|_| it.id));
            self.selection.filter.which.ids.extend(redriven);
        }
        Ok(())
    }

    /// Counts the originals that only their entries lead to, and those of them that also have other parts.
    fn count_originals(&self) -> Result<(u64, u64), ControlError> {
        let (filter, mut lists) = (&self.selection.filter, 0);
        // The filter does not select the original, so these select only some of its parts.
        let selects_parts = filter.names_entries()
            || filter.state.is_some()
            || filter.which.key.is_some()
            || filter.which.digest.is_some();
        let count = self.pass_originals(true, &mut |original| {
            let splits = self.selection.split(original);
            let has_several = splits.iter().any(|it| it.parts.len() > 1);
            lists += u64::from(parts::have_other_parts(&splits) || has_several && selects_parts);
        })?;
        Ok((count, lists))
    }

    /// Erases the originals that only their entries lead to.
    fn erase_originals(&self) -> Result<(), ControlError> {
        self.pass_originals(false, &mut |_| {}).map(drop)
    }

    fn pass_originals(
        &self,
        dry_run: bool,
        each: &mut dyn FnMut(&ArchivedMessage),
    ) -> Result<u64, ControlError> {
        let Some(period) = self.originals.period() else {
            return Ok(0);
        };
        let topology = self.shared.runtime.topology.current();
        let part = self.pass(&period, dry_run, &mut |it| {
            let is_further = self.originals.contains(it)
                && !self.selection.selects_archived(&topology.routes, it);
            is_further.then(|| each(it)).is_some()
        })?;
        Ok(part.erased)
    }

    fn erase_archive(&self) -> Result<(), ControlError> {
        if !self.selection.uses_archive {
            return Ok(());
        }
        self.flush_archive()?;
        self.erase_originals()?;
        if !self.selection.searches_archive() {
            return Ok(());
        }
        let (topology, selection) = (self.shared.runtime.topology.current(), &self.selection);
        let (mut needed, mut late) = (0, 0);
        self.pass(&selection.filter.archive_query(), false, &mut |it| {
            if !selection.selects_archived(&topology.routes, it) {
                return false;
            }
            // The job has not looked for the entries that were made from a late match.
            let is_late = selection.follows_matches() && !selection.matches.contains(&it.id);
            let is_needed = self.still_needed.contains(&it.id);
            (needed, late) = (needed + u64::from(is_needed), late + u64::from(is_late));
            !is_needed && !is_late
        })?;
        let why = "originals stay, so that the next delete finds the messages made from them";
        self.fail("original_needed", needed, why);
        let why = "matching messages came after the count; stop them at their source, and run the same delete again";
        self.fail("came_later", late, why);
        Ok(())
    }

    /// Waits until the archive has all messages that have come so far.
    fn flush_archive(&self) -> Result<(), ControlError> {
        for _ in 0..FLUSH_ATTEMPTS {
            if self.wait(self.shared.flush_archive())? {
                return Ok(());
            }
        }
        let late = "its latest messages are not written yet; run the same delete again";
        Err(ControlError::Archive(late.to_owned()))
    }

    /// Goes through the archive once.
    fn pass(
        &self,
        query: &ArchiveQuery,
        dry_run: bool,
        selects: &mut dyn FnMut(&ArchivedMessage) -> bool,
    ) -> Result<ErasedPart, ControlError> {
        let mut sum = ErasedPart::default();
        let mut report = |part: ErasedPart| {
            sum.looked_at += part.looked_at;
            sum.erased += part.erased;
            sum.damaged += part.damaged;
            if !dry_run {
                self.change(|job| {
                    job.deleted.archived += part.erased;
                    job.done += part.erased;
                });
            }
            if self.cancelled.is_cancelled() {
                return ControlFlow::Break(());
            }
            ControlFlow::Continue(())
        };
        let archive = self.shared.runtime.trail.archive();
        let ended = archive.erase(query, dry_run, selects, &mut report);
        ended.map_err(|error| ControlError::Archive(error.to_string()))?;
        self.wait(std::future::ready(()))?;
        if sum.damaged > 0 {
            self.note(remains(
                "damaged blocks of the archive, until the retention deletes them",
            ));
        }
        Ok(sum)
    }

    fn name_remains(&self) {
        let trail = &self.shared.runtime.trail;
        if !trail.archive().is_off() && !self.selection.searches_archive() {
            self.note(remains(if self.selection.uses_archive {
                "other messages of the archive; with a route, a binding, a state or an entry, a delete \
                 takes only the originals of stored messages"
            } else {
                "the archive, as requested"
            }));
        }
        if !trail.is_off() {
            self.note(remains(
                "the trail, which is never rewritten: topics, trail keys, digests, and this selection",
            ));
        }
        self.note(remains(
            "the state of steps, such as last values and open windows",
        ));
    }

    /// Waits for `work`, unless the job is cancelled.
    fn wait<T>(&self, work: impl Future<Output = T>) -> Result<T, ControlError> {
        let work = self.cancelled.run_until_cancelled(work);
        self.runtime.block_on(work).ok_or(ControlError::Stopping)
    }

    fn change(&self, change: impl FnOnce(&mut JobStatus)) {
        self.shared.change_job(self.job_id, change);
    }

    /// Scrubs the store, and returns a note for each place that may still have copies.
    async fn scrub(&self) -> Result<Vec<String>, ControlError> {
        let store = &self.shared.runtime.store;
        store.flush().await.map_err(ControlError::NotScrubbed)?;
        let places = store.scrub().await.map_err(ControlError::NotScrubbed)?;
        Ok(places.iter().map(|place| remains(place)).collect())
    }

    fn note(&self, note: String) {
        self.shared.note_job(self.job_id, note);
    }

    /// Reports selected messages that stay, if there are any.
    fn fail(&self, outcome: &'static str, count: u64, why: &str) {
        self.shared.fail_job(self.job_id, outcome, count, why);
    }
}

fn remains(place: &str) -> String {
    format!("remains: {place}")
}
