//! The task that opens the queues and carries out the batches, one after the other.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_core::{Permission, StoreError};
use tokio::time::timeout;
use tracing::{info, warn};

use crate::database::{OpenedQueues, QueueOwner, TransactionError};
use crate::state::{PendingBatch, WriterStep};
use crate::store::{COUNT_INTERVAL, Ownership, RETRY_DELAY, StoreShared};

/// How long requests wait for the queues to be opened.
const OPEN_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct BatchWriter {
    shared: Arc<StoreShared>,
    /// When the writer, if it has no valid lease, asks again whether the queues are still its own.
    check_at: Duration,
    /// Whether queues that were lost are opened again.
    reopens: bool,
}

/// The queues are lost, or the store is closing.
struct WriterStopped;

impl BatchWriter {
    pub(crate) const fn new(shared: Arc<StoreShared>, reopens: bool) -> Self {
        Self {
            shared,
            check_at: Duration::ZERO,
            reopens,
        }
    }

    /// Runs until the store is closed, or the queues are lost for good.
    pub(crate) async fn run(mut self) {
        let _closed = OwnershipGuard(self.shared.clone());
        while self.open().await.is_ok() {
            while let Ok(rests) = self.work().await {
                if rests && *self.shared.closing.borrow() {
                    if let Err(failure) = self.leave().await {
                        warn!(
                            event = "table_kept",
                            error = %failure.into_error(),
                            "the empty tables of this replica stay until another one drops them"
                        );
                    }
                    return;
                }
            }
            if *self.shared.closing.borrow() {
                return;
            }
            warn!(
                event = "queue_lost",
                owner = self.shared.owner().name,
                "another replica has taken over this queue, because its lease was not renewed in \
                 time, or the database went back in time; going on with what the database has"
            );
            if !self.reopens {
                return;
            }
            self.forget_queues().await;
        }
    }

    /// Returns to the state before the queues were opened.
    async fn forget_queues(&self) {
        let shared = &self.shared;
        shared.is_known_for(None);
        shared.epoch.send_modify(|epoch| *epoch += 1);
        // An adoption in progress ends first. The semaphore is never closed.
        let _loading = shared.loading.acquire().await;
        shared.state().forget_queues();
        if shared.owner().exclusive {
            // Otherwise they could wait until this replica is active again.
            self.refuse(&shared.without_queues());
        }
        shared.ownership.send_replace(Ownership::Waiting);
        shared.record_write();
    }

    fn now(&self) -> Duration {
        self.shared.clock.monotonic()
    }

    /// Waits for the lease, and opens the queues.
    async fn open(&mut self) -> Result<(), WriterStopped> {
        loop {
            let permission = self.shared.permit.now();
            let mut closing = self.shared.closing.subscribe();
            if *closing.borrow() {
                return Err(WriterStopped);
            }
            let Some(token) = permission.to_connect(self.now()) else {
                tokio::select! {
                    _ = self.shared.permit.changed(permission) => {}
                    _ = closing.changed() => {}
                    () = tokio::time::sleep(OPEN_TIMEOUT) => self.refuse_without_lease().await,
                }
                continue;
            };
            self.shared.opened_by(token);
            let owner = self.shared.owner();
            match self.shared.database.open(&owner).await {
                Ok(mut opened) => {
                    let exchanges = std::mem::take(&mut opened.exchanges);
                    self.shared.state().begin_after(opened.batch);
                    let Some(waiting) = self.shared.load(opened).await else {
                        if !self.reopens {
                            return Err(WriterStopped);
                        }
                        self.shared.state().forget_queues();
                        continue;
                    };
                    if let Err(error) = self.shared.state().load_exchanges(&exchanges) {
                        warn!(
                            event = "exchanges_damaged",
                            %error,
                            "the record of the unfinished QoS 2 exchanges is damaged; their messages may arrive twice"
                        );
                    }
                    if waiting > 0 {
                        info!(
                            event = "queue_taken_over",
                            messages = waiting,
                            "sending the waiting messages of an earlier run or of another replica"
                        );
                    }
                    self.shared.state().limit_all_shares();
                    self.shared.count().await;
                    self.shared.epoch.send_modify(|epoch| *epoch += 1);
                    self.shared.is_known_for(Some(token));
                    self.shared.record_write();
                    self.shared.ownership.send_replace(Ownership::Owned);
                    return Ok(());
                }
                Err(TransactionError::NotOwner) => self.pause().await?,
                Err(refused) => self.refuse_and_back_off(&refused.into_error()).await?,
            }
        }
    }

    /// Refuses the waiting requests, and waits before a query is retried.
    async fn refuse_and_back_off(&mut self, failure: &StoreError) -> Result<(), WriterStopped> {
        self.refuse(failure);
        self.shared.record_failure(failure);
        self.pause().await
    }

    async fn pause(&self) -> Result<(), WriterStopped> {
        let mut closing = self.shared.closing.subscribe();
        let closes = closing.wait_for(|closing| *closing);
        match timeout(RETRY_DELAY, closes).await {
            Ok(_) => Err(WriterStopped),
            Err(_) => Ok(()),
        }
    }

    /// The source keeps the messages until there is a lease. If the reason is the database, this is
    /// logged.
    async fn refuse_without_lease(&mut self) {
        let asked = self.shared.database.others(&self.shared.owner()).await;
        let failure = match asked {
            Ok(_) => {
                self.shared.record_read();
                self.shared.without_queues()
            }
            Err(failure) => {
                self.shared.record_failure(&failure);
                failure
            }
        };
        self.refuse(&failure);
    }

    fn refuse(&self, error: &StoreError) {
        self.shared.state().fail_all(error);
    }

    /// Takes the next step. Returns whether there was nothing to do.
    async fn work(&mut self) -> Result<bool, WriterStopped> {
        if self.shared.lost_in.load(Ordering::SeqCst) == self.shared.epoch() {
            return Err(WriterStopped);
        }
        let permission = self.shared.permit.now();
        self.confirm(permission).await?;
        let closing = *self.shared.closing.borrow();
        let (now, owner) = (self.now(), self.shared.owner());
        let work = self.shared.state().next(now, closing);
        match work {
            WriterStep::Commit(draft) => self.commit(&owner, draft).await?,
            WriterStep::NewBlock => match self.shared.database.new_block(&owner).await {
                Ok(block) => self.shared.state().activate_block(block, now),
                Err(refused) => {
                    // Without a block, no message can be stored.
                    self.refuse(&self.error_of(&refused));
                    self.refused(refused)?;
                }
            },
            WriterStep::Drop(block) => match self.shared.database.drop_block(&owner, block).await {
                Ok(()) => {
                    self.record_drop(None);
                    self.shared.state().dropped(block);
                }
                Err(TransactionError::Failed(failure)) => {
                    self.record_drop(Some(failure));
                    self.shared.state().drop_later(now);
                }
                Err(refused @ TransactionError::InDoubt(..)) => {
                    self.refused(refused)?;
                    if self.was_dropped(&owner, block).await? {
                        self.shared.state().dropped(block);
                    }
                }
                Err(refused) => self.refused(refused)?,
            },
            WriterStep::Idle(_) if closing => return Ok(true),
            WriterStep::Idle(until) => {
                if now >= self.check_at {
                    self.check_at = now + COUNT_INTERVAL;
                    if !self.shared.may_send() {
                        match self.shared.database.last_batch(&owner).await {
                            Ok(_) => self.shared.record_failure(&self.shared.without_queues()),
                            Err(refused) => self.refused(refused)?,
                        }
                    }
                    return Ok(false);
                }
                let until = until.unwrap_or(Duration::MAX).min(self.check_at);
                tokio::select! {
                    () = self.shared.wake.notified() => {}
                    () = tokio::time::sleep(until.saturating_sub(now)) => {}
                    _ = self.shared.permit.changed(permission) => {}
                }
            }
        }
        Ok(false)
    }

    /// After the lease was lost and acquired again, another replica may have owned the queues.
    async fn confirm(&mut self, permission: Permission) -> Result<(), WriterStopped> {
        let Permission::Granted { token, .. } = permission else {
            return Ok(());
        };
        if self.shared.known_for() == Some(token) {
            return Ok(());
        }
        let owner = self.shared.owner();
        match self.shared.database.last_batch(&owner).await {
            Ok(_) => {
                self.shared.is_known_for(Some(token));
                self.shared.record_write();
                Ok(())
            }
            Err(refused) => self.refused(refused),
        }
    }

    async fn commit(
        &mut self,
        owner: &QueueOwner,
        draft: PendingBatch,
    ) -> Result<(), WriterStopped> {
        let committed = self.shared.database.commit(owner, &draft.batch).await;
        let committed = match committed {
            Err(TransactionError::InDoubt(failure, committed)) => {
                self.shared.record_failure(&failure);
                match self.has_committed(owner, draft.batch.number).await {
                    Ok(true) => Ok(committed),
                    Ok(false) => Err(TransactionError::Failed(failure)),
                    Err(WriterStopped) => Err(TransactionError::NotOwner),
                }
            }
            other => other,
        };
        match committed {
            Ok(committed) => {
                self.shared.record_write();
                self.shared
                    .retained()
                    .mark_saved(draft.batch.retained.through);
                self.shared.state().complete_batch(draft, &committed);
                Ok(())
            }
            Err(refused) => {
                let refused = refused.plain();
                let failure = self.error_of(&refused);
                let (only_compacts, transfers) =
                    (draft.only_compacts, draft.batch.transfer.is_some());
                self.shared.state().fail(draft, &failure);
                if matches!(failure, StoreError::Full { .. }) {
                    // Only the backlog can free the disk, so it must not wait for its records.
                    self.shared.retained().release_waiting();
                }
                if only_compacts && matches!(refused, TransactionError::Failed(_)) {
                    warn!(
                        event = "table_kept",
                        error = %failure,
                        "a table with only a few messages left cannot be emptied and takes space; \
                         trying again later"
                    );
                    return Ok(());
                }
                match refused {
                    // Its caller reports this. One damaged message is no outage of the database.
                    TransactionError::Failed(_) if transfers => Ok(()),
                    refused => self.refused(refused),
                }
            }
        }
    }

    /// Finds out whether a batch took place whose answer is unknown. Until this is known, nobody
    /// gets an answer: a repetition could store the messages twice.
    async fn has_committed(
        &mut self,
        owner: &QueueOwner,
        number: u64,
    ) -> Result<bool, WriterStopped> {
        loop {
            match self.shared.database.last_batch(owner).await {
                Ok(latest) => return Ok(latest >= number),
                Err(TransactionError::NotOwner) => return Err(WriterStopped),
                Err(refused) => self.shared.record_failure(&refused.into_error()),
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    /// Finds out whether a block was dropped although the answer was lost. No batch is written until
    /// this is known: it could add rows about the block, which nobody would ever delete.
    async fn was_dropped(&mut self, owner: &QueueOwner, block: u64) -> Result<bool, WriterStopped> {
        let block = OpenedQueues {
            blocks: vec![block],
            ..OpenedQueues::default()
        };
        loop {
            // `last_batch` waits for a transaction that is still being committed.
            let exists = match self.shared.database.last_batch(owner).await {
                Ok(_) => self.shared.database.has(owner, &block).await,
                Err(TransactionError::NotOwner) => return Err(WriterStopped),
                Err(refused) => Err(refused.into_error()),
            };
            match exists {
                Ok(exists) => {
                    self.shared.record_write();
                    return Ok(!exists);
                }
                Err(failure) => self.refuse_and_back_off(&failure).await?,
            }
        }
    }

    /// Remembers whether a table could be dropped. Each new reason is logged once.
    fn record_drop(&self, failure: Option<StoreError>) {
        let mut known = self.shared.drop_failure.lock();
        let (before, times) = known.take().unzip();
        let Some(failure) = failure else { return };
        if before.as_ref() != Some(&failure) {
            warn!(
                event = "table_kept",
                error = %failure,
                "a table without waiting messages cannot be dropped and takes space; trying again \
                 each minute"
            );
        }
        *known = Some((failure, times.unwrap_or(0).saturating_add(1)));
    }

    /// The error for the callers of a transaction that did not take place.
    fn error_of(&self, refused: &TransactionError) -> StoreError {
        match refused {
            TransactionError::NotOwner if self.reopens => self.shared.without_queues(),
            refused => refused.clone().into_error(),
        }
    }

    fn refused(&mut self, refused: TransactionError) -> Result<(), WriterStopped> {
        if refused == TransactionError::NotOwner {
            return Err(WriterStopped);
        }
        let failure = refused.into_error();
        let now = self.now();
        self.shared.state().back_off(now);
        self.shared.record_failure(&failure);
        // The end does not wait for a database that does not answer.
        if *self.shared.closing.borrow() {
            Err(WriterStopped)
        } else {
            Ok(())
        }
    }

    /// At an orderly end: forgets this owner if nothing is left. Otherwise another replica adopts
    /// the waiting messages.
    async fn leave(&self) -> Result<(), TransactionError> {
        let (owner, database) = (self.shared.owner(), &self.shared.database);
        let Some(empty) = self.shared.state().blocks_if_empty() else {
            return Ok(());
        };
        for block in empty {
            database.drop_block(&owner, block).await?;
        }
        database.leave(&owner).await
    }
}

/// Marks the store as closed when the writer ends, also after a panic.
struct OwnershipGuard(Arc<StoreShared>);

impl Drop for OwnershipGuard {
    fn drop(&mut self) {
        self.0.is_known_for(None);
        self.0.ownership.send_replace(Ownership::Closed);
        self.0.state().fail_all(&StoreError::Closed);
        if self.0.state().writes_retained {
            self.0.retained().detach();
        }
    }
}
