//! Takes over the queues of other owners, and transfers messages to them.

use std::collections::BTreeMap;

use bridge_core::{BindingKey, Quantity, ReadLimit, StoreError, StoreFuture};

use super::{RETRY_DELAY, SharedStore, ready};
use crate::database::{OpenedQueues, OtherOwner, QueueOwner, TransactionError, block_of};
use crate::note::{MemberShares, SendState};

impl SharedStore {
    /// The other owners of this bridge. Their queues can be adopted when their lease has ended.
    ///
    /// # Errors
    ///
    /// Returns [`StoreError::Unanswered`] if the database does not answer in time, or
    /// [`StoreError::Io`] if it is unreachable or the statement fails.
    pub async fn others(&self) -> Result<Vec<OtherOwner>, StoreError> {
        let owner = self.shared.owner();
        self.shared.database.others(&owner).await
    }

    /// Takes over the queues of the owner `from`, whose lease the caller holds. Returns how many
    /// messages wait there. The future may be dropped only when the store is about to be closed.
    ///
    /// # Errors
    ///
    /// Returns [`StoreError::Closed`] if this process has lost its own queues. Other errors mean
    /// that the database is unreachable, does not answer in time, or rejects the transaction.
    pub async fn adopt(&self, from: &str) -> Result<u64, StoreError> {
        // Until its lease has ended, the other owner may have changed its note.
        let others = self.others().await?;
        let other = others.iter().find(|it| it.name == from);
        // The queues of the exclusive sessions belong to no single member.
        let other = other.filter(|_| !self.shared.owner().exclusive);
        let (waiting, failure) = self.take(from, other, |_| {}).await?;
        self.follow().await;
        self.notify_new_entries();
        failure.map_or(Ok(waiting), Err)
    }

    /// Takes over the messages of a [transfer](OtherOwner::as_transfer), like [`Self::adopt`]. But the
    /// caller has to tell the bindings, so that the other bindings need not read their queues again.
    /// Returns each binding that has got messages, and whether some of them are deferred.
    ///
    /// # Errors
    /// As for [`Self::adopt`].
    pub async fn adopt_transfer(
        &self,
        from: &OtherOwner,
    ) -> Result<BTreeMap<BindingKey, bool>, StoreError> {
        let (mut bindings, mut highest) = (BTreeMap::new(), 0);
        let list = |opened: &OpenedQueues| {
            for entry in &opened.kept {
                *bindings.entry(entry.binding.clone()).or_default() |= entry.deferred;
                highest = entry.number.max(highest);
            }
        };
        // After a failure, the remaining pages wait for the next call.
        self.take(&from.name, Some(from), list).await?;
        let now = self.shared.clock.monotonic();
        if self
            .shared
            .state()
            .continue_after_block(block_of(highest), now)
        {
            self.follow().await;
        }
        Ok(bindings)
    }

    /// Adopts the queues of the owner `name`, shows them to `inspect`, and loads them. Their messages
    /// are held for the members that `from` names. Without `from`, they are this member's.
    /// Returns how many messages it has loaded, and the error if only the first pages have moved.
    async fn take(
        &self,
        name: &str,
        from: Option<&OtherOwner>,
        inspect: impl FnOnce(&OpenedQueues),
    ) -> Result<(u64, Option<StoreError>), StoreError> {
        let shared = &self.shared;
        // The semaphores are never closed.
        let _alone = self.adopting.acquire().await;
        if let Some(from) = from.filter(|_| self.is_open()) {
            shared.state().begin_adoption(from);
            // A failure leaves the note due. It must not prevent the adoption, which may free a full disk.
            let _ = shared.flush().await;
        }
        let _loading = shared.loading.acquire().await;
        let taken = async {
            if !self.is_open() {
                return Err(shared.without_queues());
            }
            let (mut opened, mut failure) = (self.adopt_page(name).await?, None);
            // The index gets all pages at once, so that the bindings send them in their order.
            while opened.has_more && failure.is_none() {
                match self.adopt_page(name).await {
                    Ok(page) => {
                        opened.kept.extend(page.kept);
                        (opened.blocks, opened.has_more) = (page.blocks, page.has_more);
                    }
                    Err(error) => failure = Some(error),
                }
            }
            inspect(&opened);
            shared.state().begin_loading_adopted();
            Ok((
                shared.load(opened).await.ok_or(StoreError::Closed)?,
                failure,
            ))
        };
        let taken = taken.await;
        // A store that closes may have loaded only a part, so the note has to stay as it is.
        if !*shared.closing.borrow() {
            shared.state().end_adoption();
            shared.wake.notify_one();
        }
        taken
    }

    async fn adopt_page(&self, name: &str) -> Result<OpenedQueues, StoreError> {
        match self.shared.database.adopt(&self.shared.owner(), name).await {
            Err(TransactionError::InDoubt(_, opened)) if self.has(&opened).await => Ok(opened),
            opened => opened.map_err(TransactionError::into_error),
        }
    }

    /// Finds out whether an adoption took place whose answer is unknown.
    async fn has(&self, adopted: &OpenedQueues) -> bool {
        let shared = &self.shared;
        loop {
            // This waits until the transaction has ended.
            let failure = match shared.database.last_batch(&shared.owner()).await {
                Ok(_) => match shared.database.has(&shared.owner(), adopted).await {
                    Ok(has) => return has,
                    Err(failure) => failure,
                },
                Err(TransactionError::NotOwner) => return false,
                Err(refused) => refused.into_error(),
            };
            shared.record_failure(&failure);
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    /// The messages of a binding that this owner holds for other members.
    pub fn shares(&self, binding: &BindingKey) -> MemberShares {
        self.shared.state().shares(binding)
    }

    /// Sets [`OwnerNote::bindings`](crate::OwnerNote::bindings). The other members can read it soon.
    pub fn set_send_states(&self, bindings: BTreeMap<String, SendState>) {
        if self.shared.state().set_send_states(bindings) {
            self.shared.wake.notify_one();
        }
    }

    /// Gives the oldest waiting messages of a binding to the owner `to`, as messages of `member`.
    /// Returns how many; zero if that is not possible at the moment.
    ///
    /// The binding must have none of its stored entries in memory. They cannot be read from this call
    /// on. After a failure they are back, and the bindings are told so.
    pub fn transfer(
        &self,
        binding: &BindingKey,
        to: &OtherOwner,
        member: &str,
        limit: ReadLimit,
    ) -> StoreFuture<Quantity> {
        if !self.shared.may_send() || self.is_stale() {
            return ready(Ok(Quantity::default()));
        }
        let to = QueueOwner {
            name: to.transfer_name(member),
            replica: to.replica.clone(),
            token: 0,
            ..self.shared.owner()
        };
        let shared = self.shared.clone();
        let written =
            shared.submit(|answer, state| state.transfer(binding, to, member, limit, answer));
        self.run(async move {
            let written = written.await;
            written.inspect_err(|_| shared.ownership.send_modify(|_| {}))
        })
    }
}
