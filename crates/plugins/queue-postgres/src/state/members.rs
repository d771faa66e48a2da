//! Messages that move between the members of a group: adoptions, transfers, and the note that says
//! whose messages wait here (I41).

use std::collections::BTreeMap;

use bridge_core::{BindingKey, Quantity, ReadLimit, StoreError};

use super::slot::{BindingState, EntryMetadata};
use super::{PendingBatch, QueueState, ResultSender, count_removed, signed};
use crate::database::{BacklogTransfer, OtherOwner, QueueOwner};
use crate::note::{MemberShares, OwnerNote, SendState};

/// What an owner knows about the other members.
#[derive(Debug, Default)]
pub(super) struct GroupState {
    /// The member of this owner.
    member: String,
    bindings: BTreeMap<String, SendState>,
    /// The note of the owner whose queues are being adopted. Its `default_member` is set.
    adopting: Option<OwnerNote>,
    /// Whether the entries that are loaded now come from that owner.
    pub(super) loads_adopted: bool,
    /// The sum of [`BindingState::adopted`].
    pub(super) adopted_entries: u64,
    /// Whether the database has another note than [`QueueState::note`].
    pub(super) is_note_due: bool,
    /// A transfer that is not being written yet.
    pub(super) transfer: Option<PendingTransfer>,
}

/// Entries that are out of the index, and return to it if their transfer fails.
#[derive(Debug)]
pub(super) struct PendingTransfer {
    to: QueueOwner,
    binding: BindingKey,
    member: String,
    queued: Vec<(u64, EntryMetadata)>,
    deferred: Vec<(u64, EntryMetadata)>,
    answer: ResultSender<Quantity>,
}

impl PendingTransfer {
    fn entries(&self) -> impl Iterator<Item = (u64, bool)> {
        let all = self.deferred.iter().chain(&self.queued);
        all.map(|(number, row)| (*number, row.kept))
    }
}

impl QueueState {
    pub(crate) fn of_member(member: String) -> Self {
        let mut state = Self::default();
        state.group.member = member;
        state
    }

    /// The entries that the memory budget of this member counts.
    pub(crate) const fn own_entries(&self) -> u64 {
        self.indexed_entries
            .saturating_sub(self.group.adopted_entries)
    }

    pub(crate) fn shares(&self, binding: &BindingKey) -> MemberShares {
        let slot = self.slots.get(binding);
        slot.map_or_default(|slot| slot.shares.clone())
    }

    /// Returns whether this changes the note.
    pub(crate) fn set_send_states(&mut self, bindings: BTreeMap<String, SendState>) -> bool {
        let is_new = self.group.bindings != bindings;
        self.group.bindings = bindings;
        self.group.is_note_due |= is_new;
        is_new
    }

    /// During an adoption, the note already names the member of each adopted message. So the note is
    /// correct if the process crashes before or after the adoption.
    pub(super) fn note(&self) -> OwnerNote {
        let group = &self.group;
        let mut note = OwnerNote {
            bindings: group.bindings.clone(),
            ..group.adopting.clone().unwrap_or_default()
        };
        for (binding, slot) in &self.slots {
            let own = slot.waiting().saturating_sub(slot.adopted());
            let own =
                (note.default_member.is_some() && own.entries > 0).then_some((&*group.member, own));
            for (member, share) in slot.shares.iter().chain(own) {
                let shares = note.shares.entry(binding.to_string()).or_default();
                shares.add(member, share);
            }
        }
        note
    }

    pub(super) fn shares_changed(&mut self) {
        let slots = self.slots.values();
        self.group.adopted_entries = slots.map(|slot| slot.adopted().entries).sum();
        self.group.is_note_due = true;
    }

    /// Call this after messages have left a binding. Those of this member count as having left first.
    /// Returns how many have left of the other members.
    pub(super) fn limit_shares(&mut self, binding: &BindingKey) -> Quantity {
        let slot = self.slots.get_mut(binding);
        let Some(slot) = slot.filter(|slot| !slot.shares.is_empty()) else {
            return Quantity::default();
        };
        let left = slot.limit_shares();
        if left != Quantity::default() {
            self.shares_changed();
        }
        left
    }

    /// Call this when the queues have been opened. Another replica may have adopted them meanwhile.
    pub(crate) fn limit_all_shares(&mut self) {
        for slot in self.slots.values_mut() {
            slot.limit_shares();
        }
        self.shares_changed();
        self.group.is_note_due = self.note() != OwnerNote::default();
    }

    // === adoptions ===

    /// Call this before the queues of `from` are adopted, and let the note be written.
    pub(crate) fn begin_adoption(&mut self, from: &OtherOwner) {
        let member = from.as_transfer().map(|(_, member)| member.to_owned());
        let member = member.or_else(|| from.note.default_member.clone());
        self.group.adopting = Some(OwnerNote {
            default_member: Some(member.unwrap_or_else(|| from.replica.clone())),
            ..from.note.clone()
        });
        self.group.is_note_due = true;
    }

    /// The entries that are loaded from now on are the adopted ones.
    pub(crate) const fn begin_loading_adopted(&mut self) {
        self.group.loads_adopted = self.group.adopting.is_some();
    }

    /// Divides the loaded entries among their members. Also call this if the adoption has failed.
    pub(crate) fn end_adoption(&mut self) {
        self.group.loads_adopted = false;
        let Some(mut note) = self.group.adopting.take() else {
            return;
        };
        for (binding, slot) in &mut self.slots {
            let incoming = std::mem::take(&mut slot.incoming);
            let mut shares = note.shares.remove(&binding.to_string()).unwrap_or_default();
            shares.limit_to(incoming);
            if let Some(rest) = &note.default_member {
                shares.add(rest, incoming.saturating_sub(shares.total()));
            }
            for (member, share) in shares.iter().filter(|(it, _)| *it != self.group.member) {
                slot.shares.add(member, share);
            }
            slot.limit_shares();
        }
        self.shares_changed();
    }

    // === transfers ===

    /// Takes the oldest messages of a binding out of the index, the deferred ones first. The next batch
    /// gives them to `to`, as messages of `member`. The answer is zero if that is not possible now.
    pub(crate) fn transfer(
        &mut self,
        binding: &BindingKey,
        to: QueueOwner,
        member: &str,
        limit: ReadLimit,
        answer: ResultSender<Quantity>,
    ) {
        let is_busy = self.group.transfer.is_some() || self.group.adopting.is_some();
        let slot = self.slots.get_mut(binding);
        let slot = slot
            .filter(|slot| !is_busy && !self.compaction_in_flight && slot.outgoing.entries == 0);
        let Some(slot) = slot else {
            return drop(answer.send(Ok(Quantity::default())));
        };
        let BindingState {
            queue,
            deferred,
            outgoing,
            ..
        } = slot;
        let [deferred, queued] = [deferred, queue].map(|view| {
            let mut taken = Vec::new();
            while outgoing.entries < limit.entries as u64
                && outgoing.bytes < limit.bytes
                && let Some((number, row)) = view.rows.first()
            {
                view.remove(number);
                *outgoing += Quantity::one(row.size.into());
                taken.push((number, row));
            }
            taken
        });
        if outgoing.entries == 0 {
            return drop(answer.send(Ok(*outgoing)));
        }
        self.group.transfer = Some(PendingTransfer {
            to,
            binding: binding.clone(),
            member: member.to_owned(),
            queued,
            deferred,
            answer,
        });
    }

    /// The batch of a waiting transfer. It has to be the next batch: a settled range may span entries
    /// that are not in the index. It has no requests, so that a damaged message fails none of them.
    pub(super) fn draft_transfer(&mut self) -> Option<PendingBatch> {
        let transfer = self.group.transfer.take()?;
        let (binding, mut note) = (&transfer.binding, self.note());
        let slot = self.slots.get(binding)?;
        if let Some(shares) = note.shares.get_mut(&binding.to_string()) {
            shares.subtract(&transfer.member, slot.outgoing);
        }
        let in_blocks = transfer.entries().filter(|(_, kept)| !kept);
        let mut draft = PendingBatch::default();
        draft.batch.number = self.batch + 1;
        draft.batch.done = slot.ranges(binding, in_blocks.map(|(number, _)| number).collect());
        draft.batch.note = Some(note);
        draft.batch.transfer = Some(BacklogTransfer {
            to: transfer.to.clone(),
            binding: binding.clone(),
            entries: transfer.entries().collect(),
        });
        draft.transfer = Some(transfer);
        Some(draft)
    }

    pub(super) fn end_transfer(
        &mut self,
        transfer: PendingTransfer,
        result: Result<(), StoreError>,
    ) {
        let slot = self.slots.entry(transfer.binding.clone()).or_default();
        let outgoing = std::mem::take(&mut slot.outgoing);
        if result.is_ok() {
            self.indexed_entries -= outgoing.entries;
            slot.carried_over -= signed(outgoing.entries);
            slot.shares.subtract(&transfer.member, outgoing);
            slot.limit_shares();
            for (number, _) in transfer.entries().filter(|(_, kept)| !kept) {
                count_removed(&mut self.blocks, number);
            }
            self.shares_changed();
        } else {
            let views = [&mut slot.queue, &mut slot.deferred];
            for (view, rows) in views.into_iter().zip([transfer.queued, transfer.deferred]) {
                for (number, row) in rows {
                    // `indexed_entries` has counted the entry all the time.
                    let _ = view.insert(number, row);
                }
            }
        }
        // The caller may have stopped waiting.
        let _ = transfer.answer.send(result.map(|()| outgoing));
    }

    /// Lets a transfer fail that is not being written yet.
    pub(super) fn cancel_transfer(&mut self, error: &StoreError) {
        if let Some(transfer) = self.group.transfer.take() {
            self.end_transfer(transfer, Err(error.clone()));
        }
    }
}
