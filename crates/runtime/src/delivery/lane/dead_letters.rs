//! Writes the dead letters of a lane, and applies `dead_letters.on_full` if there is no room (I13).

use std::collections::VecDeque;
use std::time::Duration;

use bridge_core::{Placement, Quantity, Reason, StoreError};
use bridge_trail::DropPolicy;

use super::{Lane, LaneEffect, UsageFn};
use crate::OnDeadLettersFull;
use crate::delivery::eviction::RoomRequest;
use crate::delivery::order::{DeliveryState, EntryGroup, EntryHandle, LaneEntry};
use crate::delivery::policy::StoreBounds;

/// If no room could be made for a dead letter, that holds for this time for all of its reason that are at
/// least as large. So a flood does not ask the store for each message.
const HOPELESS_FOR: Duration = Duration::from_secs(1);
/// The most new dead letters for which one request makes room.
const MAX_PER_REQUEST: usize = 256;

/// What the lane knows about the [eviction](crate::delivery::eviction) of dead letters.
#[derive(Debug, Default)]
pub(super) struct Evictions {
    /// The new dead letters for which a request is in progress.
    requested: Option<(RoomRequest, Vec<EntryHandle>)>,
    /// Those for which it has made room. They take the place of the deleted ones, whatever the usage says:
    /// the budget may have been lowered, and a deleted one may have counted for another replica.
    admitted: VecDeque<EntryHandle>,
    /// Reason and size of those for which no room could be made, each with the end of [`HOPELESS_FOR`].
    hopeless: Vec<(Reason, u64, Duration)>,
}

impl Lane {
    /// Writes dead letters in their order, as long as there is room for them.
    pub(super) fn write_dead_letter(&mut self, usage: UsageFn<'_>) -> Option<LaneEffect> {
        if self.evictions.requested.is_some() {
            return None;
        }
        // These go first, or other dead letters would take the room that was made for them.
        while let Some(handle) = self.evictions.admitted.pop_front() {
            let position = self.entries.get(handle).map(LaneEntry::position);
            if position.and_then(|it| self.entries.find(EntryGroup::GivenUp, it)) == Some(handle) {
                return self.write_given_up(handle);
            }
        }
        let (handle, entry) = self.entries.first(EntryGroup::GivenUp)?;
        let moving = self.entries.quantity(EntryGroup::DeadLetterMove);
        let (size, mut stored) = (entry.size(), usage());
        if self.writer.keeps_its_space(moving, size, &stored)
            && entry.seq().is_some()
            && let Some(room) = &mut stored.room
        {
            room.dead_letters.bytes = u64::MAX;
        }
        let bounds = StoreBounds {
            given_up_first: moving,
            ..self.bounds(stored)
        };
        let fits = bounds.fit_dead_letters(Quantity::default(), size);
        let room = bounds.dead_letter_room();
        if fits || self.lifecycle.is_removed() {
            return self.write_given_up(handle);
        }
        // The dead letters that are being moved may be counted twice: here and in the store's
        // usage. Wait for the moves before deciding that there is no room.
        if self.entries.has(EntryGroup::DeadLetterMove) {
            return None;
        }
        let waiting = self.entries.quantity(EntryGroup::GivenUp).entries;
        self.reporter.dead_letters_full(waiting);
        match self.config.spec.dead_letters.on_full {
            OnDeadLettersFull::DiscardCommonest => {
                if let Some(request) = self.request_room(room) {
                    return Some(LaneEffect::Evict(request));
                }
                self.drop_message(handle, DropPolicy::DeadLettersFull);
            }
            OnDeadLettersFull::DiscardNewest => {
                self.drop_message(handle, DropPolicy::DeadLettersFull);
            }
            OnDeadLettersFull::Hold if self.lifecycle.is_stopping() => self.leave_dead_letters(),
            OnDeadLettersFull::Hold => {}
        }
        None
    }

    fn write_given_up(&mut self, handle: EntryHandle) -> Option<LaneEffect> {
        self.reporter.dead_letter_fits();
        self.entries
            .update(handle, |entry| request_write(handle, entry))?
    }

    /// The request for the first new dead letter and for the later ones of its reason; `None` if it is
    /// hopeless.
    fn request_room(&mut self, room: Quantity) -> Option<RoomRequest> {
        let now = self.now();
        let (_, first) = self.entries.first(EntryGroup::GivenUp)?;
        let (reason, size) = (reason_of(first)?, first.size());
        let hopeless = &mut self.evictions.hopeless;
        hopeless.retain(|(.., until)| now < *until);
        if hopeless
            .iter()
            .any(|(known, smallest, _)| *known == reason && *smallest <= size)
        {
            return None;
        }
        let (handles, sizes) = self
            .entries
            .of(EntryGroup::GivenUp)
            .filter(|(_, entry)| reason_of(entry) == Some(reason))
            .take(MAX_PER_REQUEST)
            .map(|(handle, entry)| (handle, entry.size()))
            .unzip();
        let request = RoomRequest {
            reason,
            sizes,
            room,
        };
        self.evictions.requested = Some((request.clone(), handles));
        Some(request)
    }

    /// Processes the answer to a [`LaneEffect::Evict`]. `has_deleted` says whether a dead letter was lost.
    pub(crate) fn evicted(&mut self, admitted: &Result<usize, StoreError>, has_deleted: bool) {
        self.store_answered(admitted.as_ref().err());
        if has_deleted {
            self.reporter.dead_letter_lost(&self.time);
        }
        let (Some((request, handles)), Ok(admitted)) = (self.evictions.requested.take(), admitted)
        else {
            return;
        };
        if let Some(size) = request.sizes.get(*admitted) {
            let until = self.now() + HOPELESS_FOR;
            self.evictions.hopeless.push((request.reason, *size, until));
        }
        self.evictions
            .admitted
            .extend(handles.into_iter().take(*admitted));
    }

    /// No operator makes room during a stop, so the messages that are not stored stay with their source.
    fn leave_dead_letters(&mut self) {
        let in_memory = self
            .entries
            .of(EntryGroup::GivenUp)
            .filter(|(_, entry)| entry.seq().is_none());
        for handle in in_memory.map(|(handle, _)| handle).collect::<Vec<_>>() {
            self.leave(handle);
        }
    }
}

fn reason_of(entry: &LaneEntry) -> Option<Reason> {
    match &entry.delivery {
        DeliveryState::GivenUp { info, .. } => Some(info.reason),
        _ => None,
    }
}

fn request_write(handle: EntryHandle, entry: &mut LaneEntry) -> Option<LaneEffect> {
    let DeliveryState::GivenUp { info, requested } = &mut entry.delivery else {
        return None;
    };
    *requested = true;
    let info = (**info).clone();
    Some(match entry.seq() {
        Some(seq) => LaneEffect::DeadLetter(handle, seq, info),
        None => LaneEffect::Put(handle, entry.message.clone(), Placement::DeadLetter(info)),
    })
}
