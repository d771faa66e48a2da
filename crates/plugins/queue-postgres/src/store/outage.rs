//! Watches the database: whether it answers, and what the other replicas do there.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{StoreError, Timestamp};
use parking_lot::MutexGuard;
use tokio::time::timeout;

use crate::store::{COUNT_INTERVAL, Ownership, StoreShared};

/// If nothing is written after a failed write, successful reads end it after this time. Until then, a
/// message that could not be written is tried again.
const RECOVERED_AFTER: Duration = Duration::from_secs(15);
/// Counting more dead letters than this is a noticeable load for the database.
const MANY_DEAD_LETTERS: u64 = 10_000;

/// An outage of the database.
#[derive(Debug, Clone)]
pub(crate) struct DatabaseOutage {
    /// From when a successful read ends it, on the monotonic clock.
    read_ends_at: Duration,
    since: Timestamp,
    failure: StoreError,
}

/// Learns what the other replicas do, while the queues are open.
pub(crate) async fn watch(shared: Arc<StoreShared>) {
    let mut ownership = shared.ownership.subscribe();
    let mut count_at = Duration::ZERO;
    loop {
        let opened = ownership.wait_for(|ownership| *ownership != Ownership::Waiting);
        if !opened
            .await
            .is_ok_and(|ownership| *ownership == Ownership::Owned)
        {
            return;
        }
        let now = shared.clock.monotonic();
        if now >= count_at {
            // A count of many dead letters takes time, so it is repeated less often. A count of few is slow
            // only because of the line, and new ones are not listed until the next count.
            let are_many = shared.count().await > MANY_DEAD_LETTERS;
            let took = shared.clock.monotonic().saturating_sub(now);
            count_at = now + if are_many { 50 * took } else { Duration::ZERO };
        }
        shared.record_result(shared.refresh_retained().await);
        let closed = ownership.wait_for(|ownership| *ownership == Ownership::Closed);
        if timeout(COUNT_INTERVAL, closed).await.is_ok() {
            return;
        }
    }
}

impl StoreShared {
    /// Reads how many dead letters the replicas have, and returns their sum; 0 after a failure.
    pub(crate) async fn count(&self) -> u64 {
        let before = self.state().dead_changes();
        let totals = self.database.totals(&self.owner()).await;
        let sum = totals.iter().flatten().map(|(_, total)| total.all).sum();
        self.record_result(
            totals.map(|totals| self.state().set_dead_letter_totals(totals, &before)),
        );
        sum
    }

    /// Reads which retained messages the replicas have sent since this was read before.
    pub(crate) async fn refresh_retained(&self) -> Result<(), StoreError> {
        let since = self.state().unknown_retained();
        let limit = self.retained().usage().limit;
        let learnt = self.database.retained(&self.owner(), since, limit).await?;
        let now = self.clock.wall();
        self.state().update_retained(&learnt, now);
        self.retained().mark_loaded();
        Ok(())
    }

    /// Notes the result of a question to the database.
    fn record_result(&self, answer: Result<(), StoreError>) {
        match answer {
            Ok(()) => self.record_read(),
            Err(failure) => self.set_outage(&failure, Duration::ZERO),
        }
    }

    fn failing(&self) -> MutexGuard<'_, Option<DatabaseOutage>> {
        self.failing.lock()
    }

    pub(crate) fn outage(&self) -> Option<(Timestamp, StoreError)> {
        let failing = self.failing();
        failing
            .as_ref()
            .map(|outage| (outage.since, outage.failure.clone()))
    }

    /// The database did not answer, or could not do what was asked.
    pub(crate) fn record_failure(&self, failure: &StoreError) {
        self.set_outage(failure, self.clock.monotonic() + RECOVERED_AFTER);
    }

    fn set_outage(&self, failure: &StoreError, read_ends_at: Duration) {
        let mut failing = self.failing();
        let since = failing.as_ref().map(|failing| failing.since);
        *failing = Some(DatabaseOutage {
            read_ends_at,
            since: since.unwrap_or_else(|| self.clock.wall()),
            failure: failure.clone(),
        });
    }

    /// The database has answered a query. This does not mean that it also accepts writes.
    pub(crate) fn record_read(&self) {
        let now = self.clock.monotonic();
        let ends_at = self.failing().as_ref().map(|outage| outage.read_ends_at);
        if ends_at.is_some_and(|at| at <= now) {
            self.record_write();
        }
    }

    /// The database has accepted a write.
    pub(crate) fn record_write(&self) {
        let owned = matches!(*self.ownership.borrow(), Ownership::Owned);
        // A write succeeds also when the lease has ended and nobody else has the queues.
        if owned && !self.may_send() {
            return;
        }
        *self.failing() = None;
    }
}
