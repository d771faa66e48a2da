//! The position at which a search continues.

use std::fmt;
use std::str::FromStr;

use bridge_core::{BindingKey, MessageId, Name, Seq, StoredEntry, View};
use bridge_trail::TrailPosition;

use super::VIEWS;
use crate::EntryId;

/// The position at which a search continues. It stays valid while messages arrive and leave, and
/// the search never omits a message. A message that moves during the search can appear once more,
/// at its new place.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct FindCursor {
    /// The position among the waiting messages.
    pub(super) waiting: SearchProgress<WaitingPosition>,
    /// The position among the messages that have left.
    pub(super) left: SearchProgress<TrailPosition>,
    /// Whether messages that have left since the search began still have to be searched.
    pub(super) late: LateRecords,
    /// The position of a search by content. The other fields belong to its present stage.
    pub(super) content: Option<ContentPosition>,
}

/// How far a search by content has come.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct ContentPosition {
    pub(super) stage: ContentStage,
    pub(super) archive: SearchProgress<TrailPosition>,
    /// The originals that were found last.
    pub(super) originals: Vec<MessageId>,
}

/// What a search by content reads next.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum ContentStage {
    /// The archive, until it finds some originals.
    #[default]
    Archive,
    /// The queues and the trail, for what became of these originals.
    Outcomes,
    /// The payloads of the waiting messages, after the whole archive.
    Waiting,
}

impl ContentStage {
    const NAMES: [(Self, &str); 3] = [
        (Self::Archive, "archive"),
        (Self::Outcomes, "outcomes"),
        (Self::Waiting, "waiting"),
    ];
}

/// How far one part of a search has come.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) enum SearchProgress<T> {
    #[default]
    Start,
    After(T),
    End,
}

/// Whether to search the messages that have left since the search began. They may have left before
/// the search reached the place where they waited.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum LateRecords {
    /// No: the search read all waiting messages before it read the trail.
    #[default]
    None,
    /// Yes, at the end of the search. Their records begin at this position of the trail.
    Later(TrailPosition),
    /// The search is at its end, and reads only these records.
    Now(TrailPosition),
}

/// The last message that the search has looked at.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum WaitingPosition {
    /// A message that is only in memory.
    Memory(BindingKey, MessageId),
    /// A message that waits in a shared queue. Without a binding: all messages before this number.
    Peer(Seq, Option<BindingKey>),
    Stored(StorePosition),
}

/// The last entry of the store that the search has looked at.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct StorePosition {
    pub(super) view: View,
    /// The number of the entry is 0 before the first one.
    pub(super) id: EntryId,
    /// How many entries of the view the search has looked at.
    count: u64,
}

/// The text is not a [`FindCursor`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("invalid cursor: pass the `next` value of the previous page unchanged")]
pub struct InvalidCursor;

impl FindCursor {
    /// The cursor of the next page, if there is one.
    pub(super) fn next_page(self) -> Option<Self> {
        match self {
            Self {
                waiting: SearchProgress::End,
                left: SearchProgress::End,
                late,
                ..
            } => match late {
                LateRecords::Later(from) => Some(Self {
                    waiting: SearchProgress::End,
                    left: SearchProgress::Start,
                    late: LateRecords::Now(from),
                    content: None,
                }),
                LateRecords::None | LateRecords::Now(_) => None,
            },
            other => Some(other),
        }
    }
}

impl StorePosition {
    pub(super) fn beginning(view: View, binding: &BindingKey) -> Self {
        let (binding, seq, tag) = (binding.clone(), Seq::new(0), 0);
        Self {
            view,
            id: EntryId { binding, seq, tag },
            count: 0,
        }
    }

    /// Whether the search has already finished this view of the binding.
    pub(super) fn is_behind(&self, view: View, binding: &BindingKey) -> bool {
        let place = |view| VIEWS.iter().position(|other| *other == view);
        (place(self.view), &self.id.binding) > (place(view), binding)
    }

    pub(super) fn after(&self) -> Option<Seq> {
        (self.id.seq.get() > 0).then_some(self.id.seq)
    }

    pub(super) fn pass(&mut self, entry: &StoredEntry) {
        (self.id.seq, self.id.tag) = (entry.seq, EntryId::tag_of(entry));
        self.count = self.count.saturating_add(1);
    }

    /// How many entries are before the last one that the search has looked at.
    pub(super) const fn before(&self) -> u64 {
        self.count.saturating_sub(1)
    }
}

const fn name(view: View) -> &'static str {
    match view {
        View::Queue => "queue",
        View::Deferred => "deferred",
        View::DeadLetters => "dead",
    }
}

impl fmt::Display for FindCursor {
    /// Prints parts of letters, digits, `-`, `_` and `~`, with dots between them.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(content) = &self.content {
            let stage = ContentStage::NAMES.iter().find(|it| it.0 == content.stage);
            let ids: Vec<_> = content.originals.iter().map(MessageId::to_string).collect();
            write!(
                f,
                "{}.{}.{}.",
                stage.map_or("", |it| it.1),
                content.archive,
                ids.join("~")
            )?;
        }
        write!(f, "{}.{}", self.waiting, self.left)?;
        match self.late {
            LateRecords::None => Ok(()),
            LateRecords::Later(from) => write!(f, ".later.{from}"),
            LateRecords::Now(from) => write!(f, ".now.{from}"),
        }
    }
}

impl<T: fmt::Display> fmt::Display for SearchProgress<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Start => f.write_str("start"),
            Self::End => f.write_str("end"),
            Self::After(place) => place.fmt(f),
        }
    }
}

impl fmt::Display for WaitingPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Memory(BindingKey { route, binding }, id) => {
                write!(f, "memory~{route}~{binding}~{id}")
            }
            Self::Peer(seq, None) => write!(f, "peer~~{}", seq.get()),
            Self::Peer(seq, Some(BindingKey { route, binding })) => {
                write!(f, "peer~{route}~{binding}~{}", seq.get())
            }
            Self::Stored(StorePosition { view, id, count }) => {
                write!(f, "{}~{id}~{count}", name(*view))
            }
        }
    }
}

impl FromStr for FindCursor {
    type Err = InvalidCursor;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut parts = text.split('.');
        let mut next = || parts.next().ok_or(InvalidCursor);
        let mut stages = ContentStage::NAMES.into_iter();
        let content = match stages.find(|(_, name)| text.split('.').next() == Some(name)) {
            Some((stage, _)) => {
                let (_, archive, ids) = (next()?, part(next()?)?, next()?);
                let ids = ids.split_terminator('~').map(str::parse);
                Some(ContentPosition {
                    stage,
                    archive,
                    originals: ids.collect::<Result<_, _>>().map_err(|_| InvalidCursor)?,
                })
            }
            None => None,
        };
        let (waiting, left) = (part(next()?)?, part(next()?)?);
        let late = match parts.next() {
            None => LateRecords::None,
            Some(when) => {
                let from = parts.next().ok_or(InvalidCursor)?;
                let from = from.parse().map_err(|_| InvalidCursor)?;
                match when {
                    "later" => LateRecords::Later(from),
                    "now" => LateRecords::Now(from),
                    _ => return Err(InvalidCursor),
                }
            }
        };
        let cursor = Self {
            waiting,
            left,
            late,
            content,
        };
        parts
            .next()
            .is_none()
            .then_some(cursor)
            .ok_or(InvalidCursor)
    }
}

fn part<T: FromStr>(text: &str) -> Result<SearchProgress<T>, InvalidCursor> {
    Ok(match text {
        "start" => SearchProgress::Start,
        "end" => SearchProgress::End,
        text => SearchProgress::After(text.parse().map_err(|_| InvalidCursor)?),
    })
}

impl FromStr for WaitingPosition {
    type Err = InvalidCursor;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (view, rest) = text.split_once('~').ok_or(InvalidCursor)?;
        let (place, last) = rest.rsplit_once('~').ok_or(InvalidCursor)?;
        let binding = || {
            let (route, binding) = place.split_once('~').ok_or(InvalidCursor)?;
            let name = |text| Name::parse_binding(text).map_err(|_| InvalidCursor);
            Ok(BindingKey::new(name(route)?, name(binding)?))
        };
        if view == "memory" {
            let id = last.parse().map_err(|_| InvalidCursor)?;
            return Ok(Self::Memory(binding()?, id));
        }
        if view == "peer" {
            let seq = Seq::new(last.parse().map_err(|_| InvalidCursor)?);
            return Ok(Self::Peer(
                seq,
                (!place.is_empty()).then(binding).transpose()?,
            ));
        }
        let view = VIEWS.into_iter().find(|known| name(*known) == view);
        Ok(Self::Stored(StorePosition {
            view: view.ok_or(InvalidCursor)?,
            id: place.parse().map_err(|_| InvalidCursor)?,
            count: last.parse().map_err(|_| InvalidCursor)?,
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cursor_reads_back_what_it_prints_and_nothing_else() {
        for text in [
            "start.end",
            "end.13-12-345-6",
            "peer~~7.start",
            "peer~a~b~7.start",
            "queue~telemetry~cloud~4711~9c1f03ab~17.start",
            "dead~a~b_c-d~1~9c1f03ab~18446744073709551615.13-12-345-6.later.1-1-2-3",
            "memory~a~b~019ad4a2-5614-7707-8707-070707070707.start",
            "end.start.now.1-1-2-3",
            "archive.1-1-2-3..start.start",
            "outcomes.end.019ad4a2-5614-7707-8707-070707070707.queue~a~b~1~9c1f03ab~1.start",
        ] {
            let cursor: FindCursor = text.parse().unwrap();
            assert_eq!(cursor.to_string(), text);
        }
        for text in [
            "",
            "start",
            "start.",
            "queue~a~b~1.end",
            "queue~a~b~0~9c1f03ab~1.end",
            "x~a~b~1~9c1f03ab~1.end",
            "end.end.now",
            "end.end.now.1-1-2-3.4",
        ] {
            assert_eq!(text.parse::<FindCursor>(), Err(InvalidCursor), "{text}");
        }
    }
}
