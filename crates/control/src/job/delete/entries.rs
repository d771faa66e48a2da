//! Counts and deletes the selected entries of the store. A waiting message is dropped by its binding,
//! so it is counted (I24) and gets a record in the trail (I30).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bridge_core::{BindingKey, ReadFrom, ReadLimit, Seq, StoredEntry, StoredMessage, View};
use bridge_runtime::is_state_queue;
use bridge_runtime::operator::BindingPurge;
use bridge_trail::{DropPolicy, MessageOutcome, TrailRecord};
use futures_util::future::join_all;
use tokio::time::{sleep, timeout};

use super::selection::{MAX_IDS, Original, Originals, RequiredOriginals, Undecided};
use super::{DeleteRole, DeleteWorker, DeletedCounts};
use crate::find::facts_of;
use crate::moves::DeadLetterAction;
use crate::{ControlError, EntryId, EntryOutcome, EntryResult, MessageFilter};

/// How much is read at a time.
const PAGE_LIMIT: ReadLimit = ReadLimit {
    entries: 1_024,
    bytes: 1 << 20,
};
/// A message moves only in this order, or back from the dead letters to the queue.
const SWEEP: [View; 4] = [
    View::DeadLetters,
    View::Queue,
    View::Deferred,
    View::DeadLetters,
];
/// How long the job waits at each binding for messages that are in flight, and its pause meanwhile.
const BUSY_TIMEOUT: Duration = Duration::from_secs(10);
const BUSY_PAUSE: Duration = Duration::from_millis(100);
/// How long the job waits for the trail before it drops messages.
const TRAIL_TIMEOUT: Duration = Duration::from_secs(10);
/// The job lets the trail catch up after it has dropped this many messages.
const TRAIL_BATCH: usize = 1_024;
/// How long a cancelled job waits for answers of the store.
const CANCEL_TIMEOUT: Duration = Duration::from_secs(1);

/// Reads one view of a binding, page by page.
struct ViewReader<'a> {
    binding: &'a BindingKey,
    view: View,
    after: Option<Seq>,
    /// The last entry that the selection names.
    last: Option<Seq>,
    /// Messages that join the queue meanwhile do not keep the job running.
    left: u64,
}

/// The selected entries of one page.
#[derive(Default)]
struct SelectedPage {
    entries: Vec<StoredEntry>,
    looked_at: u64,
    /// See [`DeletedCounts::with_other_data`].
    with_other_data: u64,
    /// One for each entry of which the selection cannot say whether it is meant.
    undecided: Vec<Undecided>,
}

/// What one sweep through a binding could not delete yet.
#[derive(Default)]
struct BusyEntries {
    entries: BTreeSet<EntryId>,
    in_memory: u64,
    /// The matches in the archive that they were made from.
    matches: Vec<bridge_core::MessageId>,
}

impl DeleteWorker {
    pub(super) fn count_entries(&mut self) -> Result<DeletedCounts, ControlError> {
        let (mut counts, mut undecided) = (DeletedCounts::default(), BTreeMap::new());
        let mut originals = RequiredOriginals::default();
        for key in self.bindings() {
            self.wait(self.shared.runtime.until_ended(&key))?;
            let usage = self.shared.runtime.store.usage(&key);
            self.change(|job| job.among += usage.waiting() + usage.dead_letters.entries);
            for view in [View::Queue, View::Deferred, View::DeadLetters] {
                let mut reader = self.reader(&key, view);
                while let Some(page) = self.next_page(&mut reader)? {
                    counts.with_other_data += page.with_other_data;
                    *counts.of(view) += self.count_page(page, &mut originals, &mut undecided)?;
                }
            }
            // The selection may have ruled out entries without reading them.
            self.change(|job| job.among = job.looked_at);
        }
        let mut next = matches!(self.role, DeleteRole::Whole(_)).then_some(Seq::new(0));
        while let Some(page) = self.next_page_at_peers(&mut next)? {
            self.change(|job| job.among += page.looked_at);
            counts.with_other_data += page.with_other_data;
            counts.waiting += self.count_page(page, &mut originals, &mut undecided)?;
        }
        let named = BTreeSet::from_iter(&self.selection.filter.entries).len() as u64;
        let why = "a named entry is gone, belongs to another store, or does not match the rest of the selection";
        let missing = named.saturating_sub(counts.total());
        self.fail(EntryOutcome::NotFound.as_str(), missing, why);
        self.require_archived(originals)?;
        for (why, count) in undecided {
            self.name_undecided(why, count);
        }
        Ok(counts)
    }

    /// Notes the originals of the selected entries, and the entries that are not decided. Returns how many
    /// entries are selected. `required` has the originals that decide if the archive has them.
    fn count_page(
        &mut self,
        page: SelectedPage,
        required: &mut RequiredOriginals,
        undecided: &mut BTreeMap<Undecided, u64>,
    ) -> Result<u64, ControlError> {
        self.change(|job| job.looked_at += page.looked_at);
        self.add_originals(&page.entries, &Originals::default())?;
        for why in page.undecided {
            match why {
                Undecided::UnlessArchived(id) => required.of_changed.add(Original::Id(id))?,
                Undecided::PlainPart(id) => required.of_plain_parts.add(Original::Id(id))?,
                _ => *undecided.entry(why).or_default() += 1,
            }
            if required.of_changed.count() + required.of_plain_parts.count() == MAX_IDS {
                self.require_archived(std::mem::take(required))?;
            }
        }
        Ok(page.entries.len() as u64)
    }

    /// `erased` has the originals that are gone already.
    pub(super) fn delete_entries(&mut self, erased: &Originals) -> Result<(), ControlError> {
        let clock = self.shared.runtime.clock.clone();
        for key in self.bindings() {
            let mut deadline = None;
            let left = loop {
                let (left, now) = (self.sweep(&key, erased)?, clock.monotonic());
                let is_over = now >= *deadline.get_or_insert(now + BUSY_TIMEOUT);
                if is_over || left.entries.is_empty() && left.in_memory == 0 {
                    break left;
                }
                self.wait(async { sleep(BUSY_PAUSE).await })?;
            };
            self.still_needed.extend(left.matches);
            if !left.entries.is_empty() {
                let why = "their batch is not sent yet, their destination has not answered, or their \
                           QoS 2 exchange has begun; they may still be delivered. Run the same delete again later";
                self.note(format!("{}: {why}", EntryOutcome::BeingSent.as_str()));
                let results = left.entries.into_iter();
                self.report(View::Queue, results.map(|it| (it, EntryOutcome::BeingSent)));
            }
            let why = "they are only in memory, because their queue is full or their destination is \
                       slow; they may still be delivered. Run the same delete again later";
            self.fail("in_progress", left.in_memory, why);
        }
        Ok(())
    }

    /// Counts the selected messages that still wait at other replicas, and keeps their matches in the archive.
    pub(super) fn count_left_at_peers(&mut self) -> Result<u64, ControlError> {
        let (mut next, mut count) = (Some(Seq::new(0)), 0);
        while let Some(page) = self.next_page_at_peers(&mut next)? {
            count += page.entries.len() as u64;
            let messages = page.entries.iter().flat_map(|entry| &entry.message);
            self.still_needed
                .extend(messages.filter_map(|it| self.selection.match_behind(it)));
        }
        Ok(count)
    }

    /// Reads the messages that wait at other replicas, from the number `next` on.
    fn next_page_at_peers(
        &self,
        next: &mut Option<Seq>,
    ) -> Result<Option<SelectedPage>, ControlError> {
        let Some((peers, from)) = self.shared.running_peers().zip(*next) else {
            return Ok(None);
        };
        let read = self.wait(peers.read(from, PAGE_LIMIT))??;
        *next = read.next;
        let mut page = SelectedPage::default();
        for (key, entry) in read.entries {
            let name = self.shared.runtime.name_of(&key);
            let view = entry
                .deferred
                .as_ref()
                .map_or(View::Queue, |_| View::Deferred);
            if self.selection.includes(view) && self.selects_binding(&name, &key) {
                self.add_to_page(&name, entry, &mut page);
            }
        }
        Ok(Some(page))
    }

    /// Checks that the selected route or binding exists, or has a queue.
    pub(super) fn require_binding(&self) -> Result<(), ControlError> {
        let which = &self.selection.filter.which;
        if (which.route.is_some() || which.binding.is_some()) && self.bindings().is_empty() {
            return Err(ControlError::NoSuchBinding);
        }
        Ok(())
    }

    /// The selected bindings that have messages, in the store or in memory.
    fn bindings(&self) -> BTreeSet<BindingKey> {
        let runtime = &self.shared.runtime;
        let topology = runtime.topology.current();
        let running = topology.bindings.values().chain(&topology.removed);
        let running = running.map(|binding| runtime.name_of(&binding.queue_key));
        let all = running.chain(runtime.store.bindings());
        all.filter(|name| self.selects_binding(name, &runtime.queue_key(name)))
            .collect()
    }

    /// A queue is selected by its name or by its key. The state of steps has to be named.
    fn selects_binding(&self, name: &BindingKey, key: &BindingKey) -> bool {
        let MessageFilter { which, entries, .. } = &self.selection.filter;
        (entries.is_empty() || entries.iter().any(|id| id.binding == *name))
            && (which.matches_binding(name)
                || which.binding.is_some() && which.matches_binding(key))
            && (which.binding.is_some() || !is_state_queue(key))
    }

    /// `None` if the entry is damaged, and the filter would have to read it.
    fn selects(&self, key: &BindingKey, entry: &StoredEntry) -> Option<bool> {
        let facts = Some(facts_of(entry));
        match &entry.message {
            Ok(stored) => Some(self.selection.selects(&self.shared, key, (stored, facts))),
            Err(_) => (self.selection.needs_no_message())
                .then(|| self.selection.filter.matches_entry(key, facts)),
        }
    }

    fn reader<'a>(&self, binding: &'a BindingKey, view: View) -> ViewReader<'a> {
        let left = match view {
            _ if !self.selection.includes(view) => 0,
            View::Queue => self.shared.runtime.store.usage(binding).queue.entries,
            View::Deferred | View::DeadLetters => u64::MAX,
        };
        let entries = self.selection.filter.entries.iter();
        let named = entries.filter(|id| id.binding == *binding).map(|id| id.seq);
        let first = named.clone().min().map_or(0, Seq::get);
        ViewReader {
            binding,
            view,
            after: (first > 1).then(|| Seq::new(first - 1)),
            last: named.max(),
            left,
        }
    }

    fn next_page(&self, reader: &mut ViewReader<'_>) -> Result<Option<SelectedPage>, ControlError> {
        if reader.left == 0 || reader.last.is_some_and(|last| reader.after >= Some(last)) {
            return Ok(None);
        }
        let store = &self.shared.runtime.store;
        let read = if reader.view == View::DeadLetters {
            let from = ReadFrom::After(reader.after);
            store.read_dead_letters(
                reader.binding,
                self.selection.filter.given_up_in_store(),
                from,
                PAGE_LIMIT,
            )
        } else {
            store.read(reader.binding, reader.view, reader.after, PAGE_LIMIT)
        };
        let mut page = SelectedPage::default();
        for entry in self.wait(read)?? {
            if let Err(failure) = &entry.message
                && failure.is_transient()
            {
                return Err(failure.clone().into());
            }
            reader.after = Some(entry.seq);
            self.add_to_page(reader.binding, entry, &mut page);
        }
        reader.left = reader.left.saturating_sub(page.looked_at);
        Ok((page.looked_at > 0).then_some(page))
    }

    fn add_to_page(&self, binding: &BindingKey, entry: StoredEntry, page: &mut SelectedPage) {
        page.looked_at += 1;
        match self.selects(binding, &entry) {
            Some(true) => {
                let has_other_data = entry.message.as_ref().is_ok_and(|stored| {
                    let message = (&**stored, Some(facts_of(&entry)));
                    self.selection
                        .has_other_data(&self.shared, binding, message)
                });
                page.with_other_data += u64::from(has_other_data);
                page.entries.push(entry);
            }
            Some(false) => page
                .undecided
                .extend(entry.message.iter().filter_map(|stored| {
                    let message = (&**stored, Some(facts_of(&entry)));
                    self.selection.undecided(&self.shared, binding, message)
                })),
            None => page.undecided.push(Undecided::Damaged),
        }
    }

    fn add_originals(
        &mut self,
        entries: &[StoredEntry],
        erased: &Originals,
    ) -> Result<(), ControlError> {
        let messages = entries.iter().flat_map(|entry| &entry.message);
        let originals = messages.filter_map(|it| self.selection.further_original(it));
        let mut new = originals.filter(|it| !erased.has(*it));
        new.try_for_each(|original| self.originals.add(original))
    }

    /// Goes through a binding once, and deletes what it can.
    fn sweep(&mut self, key: &BindingKey, erased: &Originals) -> Result<BusyEntries, ControlError> {
        let (shared, mut left) = (self.shared.clone(), BusyEntries::default());
        let runtime = &shared.runtime;
        // The job does not wait for messages that came after its start: more of them may always come.
        let (started, clock) = (shared.ordered_time(self.job_id), runtime.clock.history());
        let is_old =
            |it: &StoredMessage| clock.arrival(it.id, it.received).for_comparison() <= started;
        self.wait(runtime.refresh_names())??;
        self.wait(runtime.until_ended(key))?;
        match runtime.topology.binding(key) {
            // This comes first: a message that leaves the memory is in the store afterwards.
            Some(binding) if self.selection.includes(View::Queue) => {
                for (stored, _) in binding.in_memory() {
                    if is_old(&stored) && self.selection.selects(&shared, key, (&stored, None)) {
                        left.in_memory += 1;
                        left.matches.extend(self.selection.match_behind(&stored));
                    }
                }
            }
            Some(_) => {}
            None => runtime.status.show_unbound(key),
        }
        let mut unrecorded = TRAIL_BATCH;
        for view in SWEEP {
            let mut reader = self.reader(key, view);
            loop {
                let binding = runtime.topology.binding(key);
                let purge = binding.map(BindingPurge::begin);
                let Some(SelectedPage { entries, .. }) = self.next_page(&mut reader)? else {
                    break;
                };
                if entries.is_empty() {
                    continue;
                }
                self.add_originals(&entries, erased)?;
                let busy = if view == View::DeadLetters {
                    self.delete_dead_letters(key, entries)?
                } else {
                    if unrecorded >= TRAIL_BATCH {
                        self.wait_for_trail()?;
                        unrecorded = 0;
                    }
                    unrecorded += entries.len();
                    self.drop_waiting(key, purge.as_ref(), entries)?
                };
                for entry in busy {
                    if let Some(stored) = entry.message.ok().filter(|it| is_old(it)) {
                        left.entries.insert(EntryId::new(key, entry.seq, stored.id));
                        left.matches.extend(self.selection.match_behind(&stored));
                    }
                }
            }
        }
        Ok(left)
    }

    /// The trail would lose records that come faster than it writes them.
    fn wait_for_trail(&self) -> Result<(), ControlError> {
        let trail = &self.shared.runtime.trail;
        let flushed = self.wait(async { timeout(TRAIL_TIMEOUT, trail.flush()).await })?;
        if flushed != Ok(true) && trail.refuses_unrecorded() {
            return Err(ControlError::StoreFails);
        }
        Ok(())
    }

    /// Returns the entries that are in flight or have moved.
    fn drop_waiting(
        &self,
        key: &BindingKey,
        purge: Option<&BindingPurge>,
        entries: Vec<StoredEntry>,
    ) -> Result<Vec<StoredEntry>, ControlError> {
        let runtime = &self.shared.runtime;
        // Another replica may own the messages by now.
        if !runtime.store.queue_ownership().may_send(key) {
            return Err(ControlError::StoreFails);
        }
        let (dropped, busy): (Vec<_>, Vec<_>) = match purge {
            Some(purge) => entries.into_iter().partition(|it| purge.drop_entry(it)),
            // A reload has just added the binding.
            None if runtime.topology.binding(key).is_some() => (Vec::new(), entries),
            None => {
                self.drop_orphaned(key, &entries);
                (entries, Vec::new())
            }
        };
        let results = dropped
            .iter()
            .map(|it| (EntryId::of(key, it), EntryOutcome::Deleted));
        self.report(View::Queue, results);
        Ok(busy)
    }

    fn drop_orphaned(&self, key: &BindingKey, entries: &[StoredEntry]) {
        let runtime = &self.shared.runtime;
        let seqs: Vec<_> = entries.iter().map(|entry| entry.seq).collect();
        runtime.store.settle(key, &seqs);
        runtime.count_purged(key, entries.len());
        let now = runtime.clock.wall();
        // An entry that cannot be read is only in the results of the job.
        for stored in entries.iter().flat_map(|entry| &entry.message) {
            let outcome = MessageOutcome::Dropped(DropPolicy::Purged);
            let times = (now, now.since(stored.arrived()));
            let record = || TrailRecord::of(stored, (key.clone(), None), outcome, times);
            runtime.trail.record(&stored.message, record);
        }
    }

    /// Returns the dead letters that somebody has redriven or deleted meanwhile.
    fn delete_dead_letters(
        &self,
        key: &BindingKey,
        entries: Vec<StoredEntry>,
    ) -> Result<Vec<StoredEntry>, ControlError> {
        let outcomes = self.runtime.block_on(async {
            let mut begun = Vec::new();
            for entry in &entries {
                let (id, delete) = (
                    EntryId::of(key, entry),
                    DeadLetterAction::Delete { exists: true },
                );
                begun.push(self.shared.begin_move(&id, delete).await);
            }
            let timed_out = async {
                self.cancelled.cancelled().await;
                sleep(CANCEL_TIMEOUT).await;
            };
            tokio::select! {
                biased;
                outcomes = join_all(begun) => outcomes,
                // The store finishes the moves or not, whether or not the job waits.
                () = timed_out => vec![EntryOutcome::Unanswered; entries.len()],
            }
        });
        let (mut results, mut moved, mut failure) = (Vec::new(), Vec::new(), None);
        for (entry, outcome) in entries.into_iter().zip(outcomes) {
            match &outcome {
                EntryOutcome::NotFound | EntryOutcome::AlreadyRedriven { .. } => {
                    moved.push(entry);
                    continue;
                }
                EntryOutcome::Deleted => {}
                EntryOutcome::StoreFailed(Some(why)) => failure = Some(why.clone().into()),
                _ => failure = Some(ControlError::Stopping),
            }
            results.push((EntryId::of(key, &entry), outcome));
        }
        self.report(View::DeadLetters, results.into_iter());
        failure.map_or(Ok(moved), Err)
    }

    /// Counts the results of entries, and tells the observer.
    fn report(&self, view: View, results: impl Iterator<Item = (EntryId, EntryOutcome)>) {
        let result = |(id, outcome)| EntryResult { id, outcome };
        let results: Vec<_> = results.map(result).collect();
        self.change(|job| {
            let done = job.count(&results);
            *job.deleted.of(view) += done;
        });
        self.observer.on_results(self.job_id, &results);
    }
}

impl DeletedCounts {
    const fn of(&mut self, view: View) -> &mut u64 {
        match view {
            View::Queue | View::Deferred => &mut self.waiting,
            View::DeadLetters => &mut self.dead_letters,
        }
    }
}
