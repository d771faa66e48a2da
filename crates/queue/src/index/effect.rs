//! How one record changes the index. This is the same for a new record and for one that is read at
//! the start.

use bridge_core::BindingKey;

use crate::format::record::{JournalRecord, MessageHead, SeqRange};
use crate::index::entry::{FrameLocation, IndexEntry};
use crate::index::{EntryView, JournalIndex, SlotId};
use bridge_core::codec::DecodeError;

/// One change to the index. A record causes one or several.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum IndexChange {
    /// A new entry.
    Place {
        slot: SlotId,
        entry: IndexEntry,
        entry_view: EntryView,
    },
    /// An entry was copied: it stays in its view, but it and its refusal details have a new
    /// location.
    Copied {
        slot: SlotId,
        entry: IndexEntry,
        entry_view: EntryView,
    },
    /// An entry moves forward. Its refusal details are at `info`.
    Advance {
        slot: SlotId,
        seq: u64,
        entry_view: EntryView,
        info: FrameLocation,
    },
    /// The refusal details of an entry have a new location.
    InfoMoved {
        slot: SlotId,
        seq: u64,
        info: FrameLocation,
    },
    /// Entries are removed. The record that says so is in `segment`.
    End {
        slot: SlotId,
        range: SeqRange,
        segment: u32,
    },
}

impl IndexChange {
    pub(crate) fn apply(self, index: &mut JournalIndex) {
        match self {
            // The record is in the journal twice only if a crash interrupted its move to another
            // segment.
            Self::Place {
                slot,
                entry,
                entry_view,
            } => index.place_new(slot, entry, entry_view),
            Self::Copied {
                slot,
                entry,
                entry_view,
            } => {
                let old = index.find(slot, entry.seq);
                let old = old.map(|(_, old, _)| old.location.segment);
                index.place(slot, entry, entry_view, entry.location);
                let new = entry.location.segment;
                index.segments.add_copy(new, entry.seq, old);
            }
            Self::Advance {
                slot,
                seq,
                entry_view,
                info,
            } => {
                index.advance(slot, seq, entry_view, info);
            }
            Self::InfoMoved { slot, seq, info } => index.move_info(slot, seq, info),
            Self::End {
                slot,
                range,
                segment,
            } => {
                index.remove_range(slot, range);
                index.segments.add_tombstone(segment, range);
            }
        }
    }
}

/// The effects of the record at `location`, whose frame has the number `frame_seq`.
pub(crate) fn effects(
    index: &mut JournalIndex,
    frame_seq: u64,
    location: FrameLocation,
    record: &JournalRecord<'_>,
) -> Result<Vec<IndexChange>, DecodeError> {
    let mut slot = |name: &str| {
        if let Some(slot) = index.slot(name) {
            return Ok(slot);
        }
        let key: BindingKey = name
            .parse()
            .map_err(|_| DecodeError("the name of the binding is invalid"))?;
        Ok(index.intern(&key))
    };
    let segment = location.segment;
    let one = |seq| SeqRange {
        start: seq,
        end: seq,
    };
    Ok(match record {
        JournalRecord::Put {
            seq,
            places,
            message,
            ..
        } => {
            let MessageHead { received, size } = MessageHead::decode(message)?;
            let entry = IndexEntry {
                seq: *seq,
                received,
                location,
                size,
            };
            let mut effects = Vec::with_capacity(places.len());
            for (name, placement) in places {
                let slot = slot(name)?;
                let entry_view = EntryView::of(placement);
                effects.push(if *seq == frame_seq {
                    IndexChange::Place {
                        slot,
                        entry,
                        entry_view,
                    }
                } else {
                    IndexChange::Copied {
                        slot,
                        entry,
                        entry_view,
                    }
                });
            }
            effects
        }
        JournalRecord::Settle { binding, ranges } => {
            let slot = slot(binding)?;
            let end = |range: &SeqRange| IndexChange::End {
                slot,
                range: *range,
                segment,
            };
            ranges.iter().map(end).collect()
        }
        JournalRecord::Defer { binding, seq, .. } => vec![IndexChange::Advance {
            slot: slot(binding)?,
            seq: *seq,
            entry_view: EntryView::Deferred,
            info: location,
        }],
        JournalRecord::DeadLetter { binding, seq, info } => vec![IndexChange::Advance {
            slot: slot(binding)?,
            seq: *seq,
            entry_view: EntryView::given_up(info),
            info: location,
        }],
        JournalRecord::Redrive {
            binding,
            from,
            message,
        } => {
            let MessageHead { received, size } = MessageHead::decode(message)?;
            let slot = slot(binding)?;
            let entry = IndexEntry {
                seq: frame_seq,
                received,
                location,
                size,
            };
            vec![
                IndexChange::End {
                    slot,
                    range: one(*from),
                    segment,
                },
                IndexChange::Place {
                    slot,
                    entry,
                    entry_view: EntryView::Queue,
                },
            ]
        }
        JournalRecord::Delete { binding, seq } => vec![IndexChange::End {
            slot: slot(binding)?,
            range: one(*seq),
            segment,
        }],
        JournalRecord::Segments(..)
        | JournalRecord::Exchanges(_)
        | JournalRecord::Retire(_)
        | JournalRecord::Gap => Vec::new(),
    })
}
