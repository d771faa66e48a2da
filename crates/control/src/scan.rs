//! Reading the dead letters that match a filter: from one binding page by page, or from several
//! bindings as one list.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::panic::resume_unwind;
use std::sync::Arc;

use bridge_core::{BindingKey, ReadFrom, ReadLimit, Seq, Store, StoreError, StoredEntry};
use futures_util::future::join_all;
use tokio::task::spawn_blocking;

use crate::moves::MessageFacts;
use crate::{ControlShared, DeadLetter, DeadLetterFilter, EntryId, MessageFilter};

/// How many entries are read from one binding at once. A list begins with few, because most of its
/// pages are short.
const MIN_PAGE_ENTRIES: usize = 8;
const MAX_PAGE_ENTRIES: usize = 256;
const MAX_PAGE_BYTES: u64 = 1 << 20;
/// The bytes of the pages of all bindings of a scan, and how many of them are read at a time.
const MAX_SCAN_BYTES: u64 = 4 << 20;
const MAX_READS: usize = 4;

/// The order in which to read. One message at several bindings has the same number everywhere.
/// These entries are always sorted by the names of their bindings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReadOrder {
    /// Reads up to the newest entry that exists at the first read. Later dead letters are not
    /// included, for example a message that is redriven and refused again.
    OldestFirst,
    NewestFirst,
}

/// An entry that was read.
#[derive(Debug)]
pub(crate) struct ScannedEntry {
    pub(crate) id: EntryId,
    /// `None` if the filter does not match; an error if the entry cannot be read.
    pub(crate) letter: Result<Option<DeadLetter>, StoreError>,
}

impl ScannedEntry {
    /// The facts about the message if `filter` matches the entry. An entry that cannot be read
    /// matches a filter that does not look at messages.
    pub(crate) fn facts_if_matched(&self, filter: &DeadLetterFilter) -> Option<MessageFacts> {
        match &self.letter {
            Ok(letter) => Some(MessageFacts::of(&letter.as_ref()?.stored)),
            Err(_) => (!filter.reads_messages()).then(MessageFacts::default),
        }
    }
}

/// Reads the dead letters of one binding.
#[derive(Debug)]
pub(crate) struct DeadLetterReader {
    pub(crate) binding: BindingKey,
    order: ReadOrder,
    /// The position of the next read.
    at: Option<Seq>,
    /// The number of the last entry to return, once it is known. Only for
    /// [`ReadOrder::OldestFirst`].
    last: Option<Seq>,
    chunk: usize,
    page_bytes: u64,
    pub(crate) is_at_end: bool,
}

impl DeadLetterReader {
    pub(crate) const fn new(order: ReadOrder, binding: BindingKey) -> Self {
        Self {
            binding,
            order,
            at: None,
            last: None,
            chunk: match order {
                ReadOrder::OldestFirst => MAX_PAGE_ENTRIES,
                ReadOrder::NewestFirst => MIN_PAGE_ENTRIES,
            },
            page_bytes: MAX_PAGE_BYTES,
            is_at_end: false,
        }
    }

    /// Finds the newest entry that exists now.
    pub(crate) async fn find_last(
        &mut self,
        store: &dyn Store,
        filter: &DeadLetterFilter,
    ) -> Result<(), StoreError> {
        let newest = self.page(store, filter, ReadFrom::Before(None), 1).await?;
        self.last = newest.first().map(|entry| entry.seq);
        self.is_at_end = self.last.is_none();
        Ok(())
    }

    /// The next entries; an empty list only at the end.
    pub(crate) async fn read(
        &mut self,
        shared: &Arc<ControlShared>,
        filter: &DeadLetterFilter,
    ) -> Result<Vec<ScannedEntry>, StoreError> {
        let store = &*shared.runtime.store;
        if self.order == ReadOrder::OldestFirst && self.last.is_none() {
            self.find_last(store, filter).await?;
        }
        if self.is_at_end {
            return Ok(Vec::new());
        }
        let from = match self.order {
            ReadOrder::OldestFirst => ReadFrom::After(self.at),
            ReadOrder::NewestFirst => ReadFrom::Before(self.at),
        };
        let mut page = self.page(store, filter, from, self.chunk).await?;
        self.chunk = (self.chunk * 2).min(MAX_PAGE_ENTRIES);
        self.at = page.last().map(|end| end.seq);
        let last = self.last;
        self.is_at_end = self.at.is_none_or(|at| last.is_some_and(|last| at >= last));
        page.retain(|entry| last.is_none_or(|last| entry.seq <= last));
        let found = |entry: StoredEntry| {
            let id = EntryId::of(&self.binding, &entry);
            let letter = DeadLetter::of(&self.binding, entry);
            let taken = |letter: &DeadLetter| filter.matches(&letter.stored, &letter.info);
            ScannedEntry {
                id,
                letter: letter.map(|letter| Some(letter).filter(taken)),
            }
        };
        let page = page.into_iter().map(found).collect();
        match &filter.search {
            Some(search) => searched(shared.clone(), search.filter.clone(), page).await,
            None => Ok(page),
        }
    }

    async fn page(
        &self,
        store: &dyn Store,
        filter: &DeadLetterFilter,
        from: ReadFrom,
        entries: usize,
    ) -> Result<Vec<StoredEntry>, StoreError> {
        let bytes = self.page_bytes;
        let limit = ReadLimit { entries, bytes };
        let which = filter.given_up();
        let page = store.read_dead_letters(&self.binding, which, from, limit);
        page.await
    }
}

/// Takes the dead letters that `filter` does not find out of their entries. This runs in a thread of its
/// own, because an expression may take milliseconds for each message.
async fn searched(
    shared: Arc<ControlShared>,
    filter: MessageFilter,
    mut page: Vec<ScannedEntry>,
) -> Result<Vec<ScannedEntry>, StoreError> {
    let searching = spawn_blocking(move || {
        for letter in page.iter_mut().flat_map(|entry| &mut entry.letter) {
            letter.take_if(|it| {
                let facts = Some((it.id.seq, it.id.tag, Some(&it.info), Some(it.stored.id)));
                !shared.matches(&filter, &it.id.binding, (&it.stored, facts), None)
            });
        }
        page
    });
    searching
        .await
        .map_err(|failure| match failure.try_into_panic() {
            Ok(panic) => resume_unwind(panic),
            Err(_) => StoreError::Closed,
        })
}

/// Reads the dead letters of several bindings in the order of their numbers. Only one page of each
/// binding is in memory.
#[derive(Debug)]
pub(crate) struct DeadLetterScan {
    order: ReadOrder,
    filter: DeadLetterFilter,
    bindings: Vec<ScannedBinding>,
}

#[derive(Debug)]
struct ScannedBinding {
    reader: DeadLetterReader,
    ahead: VecDeque<ScannedEntry>,
    /// The next entry, if it is larger than a page. It is read again when it has its turn (I34).
    large: Option<Seq>,
}

impl ScannedBinding {
    fn next(&self) -> Option<Seq> {
        self.large.or_else(|| Some(self.ahead.front()?.id.seq))
    }

    async fn read_ahead(
        &mut self,
        shared: &Arc<ControlShared>,
        filter: &DeadLetterFilter,
    ) -> Result<(), StoreError> {
        let (before, reader) = (self.reader.at, &mut self.reader);
        let page = reader.read(shared, filter).await?;
        if let Some(Ok(Some(first))) = page.first().map(|first| &first.letter)
            && first.stored.message.size() > reader.page_bytes
        {
            (reader.at, reader.is_at_end, self.large) = (before, false, Some(first.id.seq));
        } else {
            self.ahead = page.into();
        }
        Ok(())
    }
}

impl DeadLetterScan {
    pub(crate) fn new(
        order: ReadOrder,
        mut bindings: Vec<BindingKey>,
        filter: DeadLetterFilter,
    ) -> Self {
        bindings.sort();
        let page_bytes = MAX_PAGE_BYTES.min(MAX_SCAN_BYTES / bindings.len().max(1) as u64);
        let reader = |binding| ScannedBinding {
            reader: DeadLetterReader {
                page_bytes,
                ..DeadLetterReader::new(order, binding)
            },
            ahead: VecDeque::new(),
            large: None,
        };
        Self {
            order,
            filter,
            bindings: bindings.into_iter().map(reader).collect(),
        }
    }

    /// Continues after `seen`, the newest first.
    pub(crate) fn resume_after(mut self, seen: &EntryId) -> Self {
        for ScannedBinding { reader, .. } in &mut self.bindings {
            // An entry with the same number at a later binding was not seen yet.
            let same = u64::from(reader.binding > seen.binding);
            reader.at = Some(Seq::new(seen.seq.get().saturating_add(same)));
        }
        self
    }

    /// Reads a page from each binding that has no entries in memory.
    pub(crate) async fn read_ahead(
        &mut self,
        shared: &Arc<ControlShared>,
    ) -> Result<(), StoreError> {
        let all = self.bindings.iter_mut();
        let mut dry: Vec<_> = all
            .filter(|it| it.next().is_none() && !it.reader.is_at_end)
            .collect();
        for part in dry.chunks_mut(MAX_READS) {
            let mut reads = Vec::new();
            for binding in part {
                reads.push(binding.read_ahead(shared, &self.filter));
            }
            join_all(reads)
                .await
                .into_iter()
                .collect::<Result<(), _>>()?;
        }
        Ok(())
    }

    /// The next entry.
    pub(crate) async fn next(
        &mut self,
        shared: &Arc<ControlShared>,
    ) -> Result<Option<ScannedEntry>, StoreError> {
        loop {
            self.read_ahead(shared).await?;
            let heads = (self.bindings.iter_mut()).filter_map(|it| Some((it.next()?, it)));
            // If numbers are equal, the entry of the first binding comes first.
            let next = match self.order {
                ReadOrder::OldestFirst => heads.min_by_key(|(seq, _)| *seq),
                ReadOrder::NewestFirst => heads.min_by_key(|(seq, _)| Reverse(*seq)),
            };
            let Some((_, binding)) = next else {
                return Ok(None);
            };
            if binding.large.take().is_none() {
                return Ok(binding.ahead.pop_front());
            }
            // The entry may have left meanwhile.
            binding.ahead = binding.reader.read(shared, &self.filter).await?.into();
        }
    }
}
