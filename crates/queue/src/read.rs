//! The reader: a separate thread, so that reading from disk never blocks an async runtime.

use std::sync::Arc;
use std::sync::mpsc::Receiver;

use bridge_core::{DeadLetterSelector, ReadFrom, ReadLimit, Seq, StoredEntry, View};

use crate::index::entry::{EntryLocation, FrameLocation};
use crate::index::{JournalIndex, SlotId, seq_after};
use crate::read::fetch::{FetchError, FrameAddress, FrameFetcher, unreadable};
use crate::shared::{IDLE_AFTER, JournalShared, Responder};

pub(crate) mod fetch;
pub(crate) mod walk;
pub(crate) mod window;

/// A job for the reader.
#[derive(Debug)]
pub(crate) enum ReaderJob {
    Read(ReadJob),
    CountDeadLetters {
        slot: SlotId,
        which: DeadLetterSelector,
        answer: Responder<u64>,
    },
}

/// A request to read a page of one view.
#[derive(Debug)]
pub(crate) struct ReadJob {
    pub(crate) slot: SlotId,
    pub(crate) what: ReadSelection,
    pub(crate) limit: ReadLimit,
    pub(crate) answer: Responder<Vec<StoredEntry>>,
}

/// The entries that a page is read from.
#[derive(Debug, Clone, Copy)]
pub(crate) enum ReadSelection {
    /// The entries of a view, after the given one.
    View(View, Option<Seq>),
    DeadLetters(DeadLetterSelector, ReadFrom),
}

impl ReadSelection {
    const fn view(self) -> View {
        match self {
            Self::View(view, _) => view,
            Self::DeadLetters(..) => View::DeadLetters,
        }
    }

    /// The remaining entries after those from `first` to `last`.
    const fn excluding(self, first: Seq, last: Seq) -> Self {
        match self {
            Self::View(view, _) => Self::View(view, Some(last)),
            Self::DeadLetters(which, ReadFrom::After(_)) => {
                Self::DeadLetters(which, ReadFrom::After(Some(last)))
            }
            Self::DeadLetters(which, ReadFrom::Before(_)) => {
                Self::DeadLetters(which, ReadFrom::Before(Some(first)))
            }
        }
    }
}

/// An entry of a page, with the addresses of its message and its refusal details.
#[derive(Debug, Clone, Copy)]
struct PageRow {
    entry: EntryLocation,
    message: Option<FrameAddress>,
    info: InfoAddress,
}

/// The address of the refusal details of an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum InfoAddress {
    /// The entry has none, because it is in the queue.
    Nowhere,
    There(FrameAddress),
    Gone,
}

impl InfoAddress {
    fn of(index: &JournalIndex, location: FrameLocation) -> Self {
        FrameAddress::of(index, location).map_or(Self::Gone, Self::There)
    }
}

/// The reader and its jobs.
#[derive(Debug)]
pub(crate) struct JournalReader {
    shared: Arc<JournalShared>,
    jobs: Receiver<ReaderJob>,
    fetcher: FrameFetcher,
}

impl JournalReader {
    pub(crate) fn new(shared: Arc<JournalShared>, jobs: Receiver<ReaderJob>) -> Self {
        Self {
            fetcher: FrameFetcher::new(shared.disk.clone(), shared.layout.clone()),
            shared,
            jobs,
        }
    }

    /// Runs until the journal is closed.
    pub(crate) fn run(mut self) {
        loop {
            self.catch_up();
            let job = self.jobs.recv_timeout(IDLE_AFTER).or_else(|_| {
                self.fetcher.clear_read_ahead();
                self.shared.on_idle.get().inspect(|on_idle| on_idle());
                self.jobs.recv()
            });
            match job {
                Ok(job) => self.perform(job),
                Err(_) => return,
            }
        }
    }

    /// Carries out all waiting jobs.
    pub(crate) fn catch_up(&mut self) {
        while let Ok(job) = self.jobs.try_recv() {
            self.perform(job);
        }
        // Close all files before the next wait, which may be long: the space of a deleted segment
        // is freed only when no process has it open.
        self.fetcher.close_all_but(|_| false);
    }

    fn perform(&mut self, job: ReaderJob) {
        // The caller may have stopped waiting, so ignore errors of `send`.
        match job {
            ReaderJob::Read(job) => {
                let page = read(&self.shared, &mut self.fetcher, &job);
                let _ = job.answer.send(Ok(page));
            }
            ReaderJob::CountDeadLetters {
                slot,
                which,
                answer,
            } => {
                let count = self.shared.lock().index.count_dead_letters(slot, &which);
                let _ = answer.send(Ok(count));
            }
        }
    }
}

/// Reads a page. The result is empty only if no entries are left.
fn read(shared: &JournalShared, fetcher: &mut FrameFetcher, job: &ReadJob) -> Vec<StoredEntry> {
    let mut what = job.what;
    loop {
        let (rows, page) = page(shared, fetcher, job, what);
        match (rows.first(), rows.last()) {
            // All entries of this page have just left the view: read the next ones.
            (Some(first), Some(last)) if page.is_empty() => {
                what = what.excluding(Seq::new(first.entry.seq), Seq::new(last.entry.seq));
            }
            _ => return page,
        }
    }
}

/// Returns the rows of a page, and the entries that were still there when they were read.
fn page(
    shared: &JournalShared,
    fetcher: &mut FrameFetcher,
    job: &ReadJob,
    what: ReadSelection,
) -> (Vec<PageRow>, Vec<StoredEntry>) {
    let ReadLimit { entries, bytes } = job.limit;
    let state = shared.lock();
    let index = &state.index;
    let name = index.name(job.slot);
    // The index returns entries in ascending order in both directions, so that frames are read in
    // the order on disk.
    let entries = match what {
        ReadSelection::View(view, after) => {
            index.page(job.slot, view, seq_after(after), entries, bytes)
        }
        ReadSelection::DeadLetters(which, from) => {
            index.dead_letters(job.slot, which, from, entries, bytes)
        }
    };
    let address = |location| FrameAddress::of(index, location);
    let row = |(entry, info): (EntryLocation, Option<FrameLocation>)| PageRow {
        entry,
        message: address(entry.location),
        info: info.map_or(InfoAddress::Nowhere, |info| InfoAddress::of(index, info)),
    };
    let rows: Vec<PageRow> = entries.into_iter().map(row).collect();
    fetcher.close_all_but(|id| index.segments.get(id).is_some());
    drop(state);
    fetcher.clear_read_ahead();
    let mut page = Vec::with_capacity(rows.len());
    for (number, row) in rows.iter().enumerate() {
        if let Some(address) = row.message {
            let rest = rows.iter().skip(number + 1);
            fetcher.read_ahead(address, rest.map(|row| row.entry.location));
        }
        page.extend(read_entry(shared, fetcher, job, &name, *row));
    }
    if matches!(what, ReadSelection::DeadLetters(_, ReadFrom::Before(_))) {
        page.reverse();
    }
    (rows, page)
}

/// Reads one entry; `None` if it has just left the view.
fn read_entry(
    shared: &JournalShared,
    fetcher: &mut FrameFetcher,
    job: &ReadJob,
    name: &str,
    mut row: PageRow,
) -> Option<StoredEntry> {
    let seq = row.entry.seq;
    loop {
        let error = match fetch(fetcher, name, &row) {
            Ok(stored_entry) => return Some(stored_entry),
            Err(error) => error,
        };
        // Since the page was made, the entry may have been settled, moved to another view, or
        // copied to another segment.
        let state = shared.lock();
        let (view, entry, info) = state.index.find(job.slot, seq)?;
        if view != job.what.view() {
            return None;
        }
        let again = PageRow {
            entry,
            message: FrameAddress::of(&state.index, entry.location),
            info: info.map_or(InfoAddress::Nowhere, |info| {
                InfoAddress::of(&state.index, info)
            }),
        };
        drop(state);
        if (again.message, again.info) == (row.message, row.info) {
            let error = error.into_store_error(&shared.layout, seq, row.message);
            return Some(unreadable(seq, error));
        }
        row = again;
    }
}

fn fetch(fetcher: &mut FrameFetcher, name: &str, row: &PageRow) -> Result<StoredEntry, FetchError> {
    let message = row.message.ok_or(FetchError::Gone)?;
    let reason = match row.info {
        InfoAddress::Nowhere => None,
        InfoAddress::There(address) => Some(address),
        InfoAddress::Gone => return Err(FetchError::Gone),
    };
    fetcher.entry(name, row.entry.seq, message, reason)
}
