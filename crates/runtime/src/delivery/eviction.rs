//! Makes room among full dead letters: the commonest reason gives up its newest ones (I13). So a flood of
//! one failure does not push out a rare one.

use std::collections::{BTreeMap, VecDeque};

use bridge_core::{
    BindingKey, DeadLetterSelector, Move, MoveResult, Quantity, ReadFrom, ReadLimit, Reason, Seq,
    Store, StoreError, StoreFuture, StoredEntry,
};
use futures_util::future::join_all;

/// How many dead letters are read at once.
const PAGE: ReadLimit = ReadLimit {
    entries: 256,
    bytes: 256 << 10,
};

/// New dead letters of one reason, for which there is no room.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RoomRequest {
    pub(crate) reason: Reason,
    /// The size of each, in their order.
    pub(crate) sizes: Vec<u64>,
    /// The room that is left, with the bytes of [`Quantity::on_disk`].
    pub(crate) room: Quantity,
}

/// The dead letters of one reason.
#[derive(Debug)]
struct ReasonGroup {
    reason: Reason,
    count: u64,
    /// How many of the newest ones are to be deleted.
    victims: u64,
    /// The sizes of the next ones, the newest first.
    sizes: VecDeque<u64>,
    /// The oldest one that was read.
    read_back_to: Option<Seq>,
}

/// Deletes dead letters of commoner reasons, and calls `report` for each. Returns for how many of the new
/// dead letters that has made room, counted from the first one. Nothing is deleted for the others.
///
/// # Errors
/// The store has failed. All dead letters that it has deleted before are reported.
pub(crate) async fn evict(
    store: &dyn Store,
    binding: &BindingKey,
    request: RoomRequest,
    mut report: impl FnMut(&StoredEntry),
) -> Result<usize, StoreError> {
    // The usage counts dead letters that are being written, but the counts have only durable ones.
    store.flush().await?;
    let counts = store.count_dead_letters_by_reason(binding).await?;
    let (mut own_count, mut others) = split_by_reason(counts, request.reason);
    let (mut room, mut admitted, mut victims) = (request.room, 0, Vec::new());
    'letters: for size in request.sizes {
        let needed = Quantity::one(size).on_disk();
        while room.min(needed) != needed {
            // A flood of large messages fills the bytes long before it has the highest count.
            let lacks_bytes = room.bytes < needed.bytes;
            let weight = |count: u64, each: Quantity| {
                count.saturating_mul(if lacks_bytes { each.bytes } else { 1 })
            };
            let (mut to_beat, mut heaviest) = (weight(own_count, needed), None);
            for group in &mut others {
                // A deletion that only swaps two counts would gain nothing.
                if group.count > own_count + 1
                    && let Some(newest) = group.newest(store, binding).await?
                    && weight(group.count, newest) > to_beat
                {
                    to_beat = weight(group.count, newest);
                    heaviest = Some((group, newest));
                }
            }
            let Some((group, newest)) = heaviest else {
                break 'letters;
            };
            group.choose_newest();
            room = room.saturating_add(newest);
        }
        room = room.saturating_sub(needed);
        own_count += 1;
        admitted += 1;
        victims = others.iter().map(|it| (it.reason, it.victims)).collect();
    }
    for (reason, count) in victims {
        delete_newest(store, binding, (reason, count), &mut report).await?;
    }
    Ok(admitted)
}

/// The number of dead letters with `own`, and the other reasons. Reasons with one name are one reason.
fn split_by_reason(counts: Vec<(Reason, u64)>, own: Reason) -> (u64, Vec<ReasonGroup>) {
    let mut groups = BTreeMap::new();
    for (reason, count) in counts {
        let group = groups.entry(reason.as_str()).or_insert(ReasonGroup {
            reason,
            count: 0,
            victims: 0,
            sizes: VecDeque::new(),
            read_back_to: None,
        });
        group.count += count;
    }
    let own_count = groups.remove(&own.as_str()).map_or(0, |group| group.count);
    (own_count, groups.into_values().collect())
}

impl ReasonGroup {
    /// The room of the newest dead letter that is no victim yet.
    async fn newest(
        &mut self,
        store: &dyn Store,
        binding: &BindingKey,
    ) -> Result<Option<Quantity>, StoreError> {
        if self.sizes.is_empty() {
            let page = read_page(store, binding, self.reason, self.read_back_to).await?;
            self.read_back_to = page.last().map(|entry| entry.seq);
            self.sizes = page.iter().map(StoredEntry::size).collect();
        }
        if self.sizes.is_empty() {
            // An operator has redriven or deleted the others.
            self.count = 0;
        }
        Ok(self
            .sizes
            .front()
            .map(|size| Quantity::one(*size).on_disk()))
    }

    fn choose_newest(&mut self) {
        self.sizes.pop_front();
        self.count -= 1;
        self.victims += 1;
    }
}

/// Reads the victims again, because one large dead letter can need more of them than fit into memory.
async fn delete_newest(
    store: &dyn Store,
    binding: &BindingKey,
    (reason, mut count): (Reason, u64),
    report: &mut impl FnMut(&StoredEntry),
) -> Result<(), StoreError> {
    let mut before = None;
    while count > 0 {
        let mut page = read_page(store, binding, reason, before).await?;
        page.truncate(usize::try_from(count).unwrap_or(usize::MAX));
        let Some(oldest) = page.last() else { break };
        before = Some(oldest.seq);
        count -= page.len() as u64;
        let deletions = page.iter().map(|entry| {
            let (binding, seq) = (binding.clone(), entry.seq);
            store.apply(Move::Delete { binding, seq })
        });
        let results = join_all(deletions).await;
        for (entry, result) in page.iter().zip(&results) {
            // Otherwise an operator may have been faster, which has made the same room.
            if let Ok(MoveResult::Done { .. }) = result {
                report(entry);
            }
        }
        results
            .into_iter()
            .try_for_each(|result| result.map(drop))?;
    }
    Ok(())
}

fn read_page(
    store: &dyn Store,
    binding: &BindingKey,
    reason: Reason,
    before: Option<Seq>,
) -> StoreFuture<Vec<StoredEntry>> {
    let which = DeadLetterSelector {
        reason: Some(reason),
        ..DeadLetterSelector::ALL
    };
    store.read_dead_letters(binding, which, ReadFrom::Before(before), PAGE)
}
