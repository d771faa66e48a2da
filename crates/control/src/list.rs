//! Listing dead letters, one page at a time.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use bridge_core::Seq;
use tokio::time::{Instant, timeout};

use crate::scan::{DeadLetterScan, ReadOrder};
use crate::{
    Control, ControlError, DeadLetterFilter, DeadLetterSummary, EntryId, InvalidEntryId,
    MAX_PAGE_BYTES,
};

/// How long a page may take to look at entries that the filter may not match.
const TIME_BUDGET: Duration = Duration::from_millis(25);
/// A page always looks at this many entries, however long that takes. So the total of a few entries
/// is exact on a slow machine too.
const MIN_SCANNED: usize = 256;

/// The position at which a list continues: after the last entry that was looked at. It stays valid
/// while entries are added and removed. No entry is listed twice, and no entry that stays is
/// omitted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListCursor {
    seen: EntryId,
    /// How many entries of the previous pages match the filter.
    counted: u64,
}

impl ListCursor {
    /// The position at which the list of one binding continues with the entry `id`.
    pub fn at(id: &EntryId) -> Self {
        let seq = Seq::new(id.seq.get().saturating_add(1));
        Self {
            seen: EntryId { seq, ..id.clone() },
            counted: 0,
        }
    }
}

impl fmt::Display for ListCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}~{}", self.seen, self.counted)
    }
}

impl FromStr for ListCursor {
    type Err = InvalidEntryId;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (seen, counted) = text.rsplit_once('~').ok_or(InvalidEntryId::Parts)?;
        Ok(Self {
            seen: seen.parse()?,
            counted: counted.parse().map_err(|_| InvalidEntryId::Number)?,
        })
    }
}

/// How many dead letters match a filter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MatchCount {
    /// The exact number.
    Exact(u64),
    /// The number of matches that were found before the time for the page was over. Topics and
    /// message ids are only on disk, so a filter for one of them has to read the messages.
    AtLeast(u64),
}

impl MatchCount {
    /// The number.
    pub const fn count(self) -> u64 {
        let (Self::Exact(count) | Self::AtLeast(count)) = self;
        count
    }

    /// Whether the number is exact.
    pub const fn is_exact(self) -> bool {
        matches!(self, Self::Exact(_))
    }
}

/// One page of a list, the newest entries first. The order is that in which the store received the
/// messages. Entries of the same message are sorted by the names of their bindings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListPage {
    /// The entries that match the filter. A page can be short or empty if its time was over.
    /// Entries in `unreadable` count for the length of the page.
    pub entries: Vec<DeadLetterSummary>,
    /// Where the next page begins; `None` at the end.
    pub next: Option<ListCursor>,
    /// How many entries match the filter in all.
    pub total: MatchCount,
    /// Entries of this page that cannot be read. The known part of them matches the filter. They
    /// can be deleted.
    pub unreadable: Vec<EntryId>,
}

impl Control {
    /// One page of the dead letters that match `filter`, the newest first.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or [`ControlError::Store`] if
    /// the store cannot be read. Single unreadable entries are listed in [`ListPage::unreadable`].
    pub async fn list(
        &self,
        filter: &DeadLetterFilter,
        limit: usize,
        cursor: Option<&ListCursor>,
    ) -> Result<ListPage, ControlError> {
        let shared = self.running()?;
        let (began, limit) = (Instant::now(), limit.max(1));
        let bindings = shared.bindings(filter).await?;
        let known = if filter.reads_messages() {
            None
        } else {
            Some(shared.count(&bindings, filter).await?)
        };
        let mut scan = DeadLetterScan::new(ReadOrder::NewestFirst, bindings, filter.clone());
        if let Some(cursor) = cursor {
            scan = scan.resume_after(&cursor.seen);
        }
        let (mut entries, mut unreadable) = (Vec::new(), Vec::new());
        let (mut next, mut counted) = (None, cursor.map_or(0, |cursor| cursor.counted));
        let (mut looked_at, mut more, mut bytes) = (0, false, 0);
        let at_end = loop {
            let is_full = entries.len() + unreadable.len() >= limit || bytes >= MAX_PAGE_BYTES;
            // Entries after a full page are read to count them, or to find out whether there is a
            // next page.
            let enough = match known {
                Some(_) => is_full && more,
                None => looked_at >= MIN_SCANNED && began.elapsed() >= TIME_BUDGET,
            };
            if enough {
                break false;
            }
            let Some(found) = scan.next(&shared).await? else {
                break true;
            };
            looked_at += 1;
            counted += u64::from(matches!(found.letter, Ok(Some(_))));
            if is_full {
                more |= !matches!(found.letter, Ok(None));
                continue;
            }
            let seen = found.id.clone();
            next = Some(ListCursor { seen, counted });
            match found.letter {
                Ok(Some(letter)) => {
                    bytes += letter.stored.message.topic.as_str().len();
                    let binding = shared.runtime.topology.binding(&letter.id.binding);
                    let config = binding.map(|binding| binding.config());
                    entries.push(letter.summary(config.as_ref().map(|config| &config.spec)));
                }
                Ok(None) => {}
                Err(_) => unreadable.push(found.id),
            }
        };
        Ok(ListPage {
            entries,
            next: next.filter(|_| more || !at_end),
            total: match known {
                Some(count) => MatchCount::Exact(count),
                None if at_end => MatchCount::Exact(counted),
                None => MatchCount::AtLeast(counted),
            },
            unreadable,
        })
    }

    /// How many dead letters match `filter`, counted for at most `within`. A list has less time to
    /// count. Entries that cannot be read are counted only if the filter does not ask for a topic
    /// or a message id. Several such calls run one after the other, so that together they use the
    /// disk no more than one.
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::Stopping`] if the bridge is stopping, or [`ControlError::Store`] if
    /// the store cannot be read.
    pub async fn total(
        &self,
        filter: &DeadLetterFilter,
        within: Duration,
    ) -> Result<MatchCount, ControlError> {
        let shared = self.running()?;
        let bindings = shared.bindings(filter).await?;
        if !filter.reads_messages() {
            return Ok(MatchCount::Exact(shared.count(&bindings, filter).await?));
        }
        let began = Instant::now();
        let mut counted = 0;
        let Ok(_turn) = timeout(within, shared.counting.lock()).await else {
            return Ok(MatchCount::AtLeast(counted));
        };
        let mut scan = DeadLetterScan::new(ReadOrder::OldestFirst, bindings, filter.clone());
        while let Some(found) = scan.next(&shared).await? {
            if began.elapsed() >= within {
                return Ok(MatchCount::AtLeast(counted));
            }
            counted += u64::from(matches!(found.letter, Ok(Some(_))));
        }
        Ok(MatchCount::Exact(counted))
    }
}
