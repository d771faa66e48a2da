//! A batch before it is written: the frames for its requests, and their effects on the index when
//! they are durable.

use std::collections::HashMap;

use bridge_core::{ChangeNumber, MoveResult, Seq, StoreError, View};

use crate::format::frame::{self, RecordKind};
use crate::format::record::{
    MessageHead, SeqRange, encode_dead_letter_move, encode_deferral, encode_delete, encode_message,
    encode_places, encode_redrive, encode_settle, ranges_of,
};
use crate::format::segment::Salt;
use crate::index::effect::IndexChange;
use crate::index::entry::{FrameLocation, IndexEntry};
use crate::index::{EntryView, SlotId};
use crate::read::fetch::{FetchError, FrameAddress, FrameFetcher, message_in};
use crate::shared::{JournalShared, MoveKind, PutRequest, WriteRequest};

/// The answer to a request when its batch is durable.
#[derive(Debug)]
pub(crate) enum WriteOutcome {
    Put(Seq),
    Moved(Result<MoveResult, StoreError>),
    /// No result: a flush only waits, and a settle has no answer.
    Nothing,
}

/// Frames that will be appended to one segment, and their effects.
#[derive(Debug)]
pub(crate) struct BatchBuffer {
    pub(crate) bytes: Vec<u8>,
    pub(crate) effects: Vec<IndexChange>,
    pub(crate) next_seq: u64,
    /// The number of the first record.
    pub(crate) first_seq: u64,
    pub(crate) segment: u32,
    /// The start of the draft in the segment.
    pub(crate) base: u64,
    /// The draft has the changes of the exchanges up to this one, unless an earlier draft has them.
    pub(crate) exchanges_through: ChangeNumber,
    salt: Salt,
    /// The views of entries that this draft changes, compared to the index.
    moved: HashMap<(SlotId, u64), Option<View>>,
}

impl BatchBuffer {
    /// Creates an empty draft for the segment `segment`, which is `base` bytes long.
    pub(crate) fn new(segment: u32, salt: Salt, base: u64, next_seq: u64, buffer: Vec<u8>) -> Self {
        Self {
            bytes: buffer,
            effects: Vec::new(),
            next_seq,
            first_seq: next_seq,
            segment,
            base,
            exchanges_through: ChangeNumber::default(),
            salt,
            moved: HashMap::new(),
        }
    }

    /// The end of the draft in the segment.
    pub(crate) fn end(&self) -> u64 {
        self.base + self.bytes.len() as u64
    }

    /// Appends a frame. Returns its number and its location.
    pub(crate) fn append(
        &mut self,
        kind: RecordKind,
        write: impl FnOnce(&mut Vec<u8>),
    ) -> (u64, FrameLocation) {
        let seq = self.next_seq;
        let offset = self.end();
        let first = self.bytes.is_empty();
        let len = frame::append(&mut self.bytes, &self.salt, seq, kind, first, write);
        self.next_seq += 1;
        // Segments and messages are limited to 1 GiB each.
        let location = FrameLocation {
            segment: self.segment,
            offset: u32::try_from(offset).unwrap_or(u32::MAX),
            len: u32::try_from(len).unwrap_or(u32::MAX),
        };
        (seq, location)
    }

    pub(crate) fn settle(&mut self, shared: &JournalShared, slot: SlotId, seqs: Vec<u64>) {
        let ranges = ranges_of(seqs);
        let name = shared.lock().index.name(slot);
        let (_, location) =
            self.append(RecordKind::Settle, |out| encode_settle(out, &name, &ranges));
        let end = |range| IndexChange::End {
            slot,
            range,
            segment: location.segment,
        };
        self.effects.extend(ranges.into_iter().map(end));
    }

    /// Appends the changes of the exchanges behind `drafted`, as one record, and advances `drafted`.
    pub(crate) fn exchanges(&mut self, shared: &JournalShared, drafted: &mut ChangeNumber) {
        let changes;
        (changes, *drafted) = shared.exchanges.unsaved(*drafted);
        self.exchanges_through = *drafted;
        if !changes.is_empty() {
            self.append(RecordKind::Exchanges, |out| out.extend(changes));
        }
    }

    pub(crate) fn request(
        &mut self,
        shared: &JournalShared,
        fetcher: &mut FrameFetcher,
        request: &WriteRequest,
    ) -> WriteOutcome {
        match request {
            WriteRequest::Put(put) => WriteOutcome::Put(self.put(shared, put)),
            WriteRequest::Move {
                slot, seq, change, ..
            } => WriteOutcome::Moved(self.change(shared, fetcher, *slot, *seq, change)),
            WriteRequest::Settle { slot, seq } => {
                if matches!(
                    self.view_of(shared, *slot, *seq),
                    Some(View::Queue | View::Deferred)
                ) {
                    self.settle(shared, *slot, vec![*seq]);
                    self.moved.insert((*slot, *seq), None);
                }
                WriteOutcome::Nothing
            }
            WriteRequest::Flush(_) => WriteOutcome::Nothing,
        }
    }

    fn put(&mut self, shared: &JournalShared, put: &PutRequest) -> Seq {
        let exchange = (put.message.exchange).filter(|it| shared.exchanges.begin_storing(*it));
        let kind = exchange.map_or(RecordKind::Put, |_| RecordKind::Receive);
        let (seq, location) = self.append(kind, |out| {
            exchange.inspect(|it| it.encode(out));
            let places = put.places.iter();
            encode_places(out, places.map(|place| (&*place.name, &place.placement)));
            encode_message(out, &put.message);
        });
        let MessageHead { received, size } = MessageHead::of(&put.message);
        let entry = IndexEntry {
            seq,
            received,
            location,
            size,
        };
        for place in &put.places {
            self.effects.push(IndexChange::Place {
                slot: place.slot,
                entry,
                entry_view: EntryView::of(&place.placement),
            });
        }
        Seq::new(seq)
    }

    fn change(
        &mut self,
        shared: &JournalShared,
        fetcher: &mut FrameFetcher,
        slot: SlotId,
        seq: u64,
        change: &MoveKind,
    ) -> Result<MoveResult, StoreError> {
        let from = self.view_of(shared, slot, seq);
        let may = match change {
            MoveKind::Defer(_) | MoveKind::DeadLetter(_) => {
                matches!(from, Some(View::Queue | View::Deferred))
            }
            MoveKind::Redrive(_) | MoveKind::Delete => from == Some(View::DeadLetters),
        };
        if !may {
            return Ok(MoveResult::NotFound);
        }
        let name = shared.lock().index.name(slot);
        let mut new_seq = seq;
        let mut now = None;
        match change {
            MoveKind::Defer(info) => {
                let (_, at) = self.append(RecordKind::Defer, |out| {
                    encode_deferral(out, &name, seq, info);
                });
                now = Some(View::Deferred);
                self.advance(slot, seq, EntryView::Deferred, at);
            }
            MoveKind::DeadLetter(info) => {
                let (_, at) = self.append(RecordKind::DeadLetter, |out| {
                    encode_dead_letter_move(out, &name, seq, info);
                });
                now = Some(View::DeadLetters);
                self.advance(slot, seq, EntryView::given_up(info), at);
            }
            MoveKind::Delete => {
                let (_, at) = self.append(RecordKind::Delete, |out| encode_delete(out, &name, seq));
                self.gone(slot, seq, at);
            }
            MoveKind::Redrive(id) => {
                let message = fetch(shared, fetcher, slot, seq)?.redriven(*id);
                let (redriven, at) = self.append(RecordKind::Redrive, |out| {
                    encode_redrive(out, &name, seq, &message);
                });
                self.gone(slot, seq, at);
                let MessageHead { received, size } = MessageHead::of(&message);
                let entry = IndexEntry {
                    seq: redriven,
                    received,
                    location: at,
                    size,
                };
                self.effects.push(IndexChange::Place {
                    slot,
                    entry,
                    entry_view: EntryView::Queue,
                });
                new_seq = redriven;
            }
        }
        self.moved.insert((slot, seq), now);
        Ok(MoveResult::Done {
            seq: Seq::new(new_seq),
        })
    }

    fn advance(&mut self, slot: SlotId, seq: u64, entry_view: EntryView, info: FrameLocation) {
        self.effects.push(IndexChange::Advance {
            slot,
            seq,
            entry_view,
            info,
        });
    }

    fn gone(&mut self, slot: SlotId, seq: u64, at: FrameLocation) {
        self.effects.push(IndexChange::End {
            slot,
            range: SeqRange {
                start: seq,
                end: seq,
            },
            segment: at.segment,
        });
    }

    fn view_of(&self, shared: &JournalShared, slot: SlotId, seq: u64) -> Option<View> {
        let moved = self.moved.get(&(slot, seq)).copied();
        moved.unwrap_or_else(|| shared.lock().index.view_of(slot, seq))
    }
}

/// Reads the message of an entry. Only the writer itself could remove this entry in the meantime.
fn fetch(
    shared: &JournalShared,
    fetcher: &mut FrameFetcher,
    slot: SlotId,
    seq: u64,
) -> Result<bridge_core::StoredMessage, StoreError> {
    let address = {
        let state = shared.lock();
        let found = state.index.find(slot, seq);
        found.and_then(|(_, entry, _)| FrameAddress::of(&state.index, entry.location))
    };
    fetcher.clear_read_ahead();
    match address {
        Some(found) => fetcher.frame(found, message_in),
        None => Err(FetchError::Gone),
    }
    .map_err(|error| error.into_store_error(&shared.layout, seq, address))
}
