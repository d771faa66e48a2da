//! The connections of a session. There is one, until calls have to wait for it (I35).

use std::collections::VecDeque;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep};

/// The most connections of a session.
const MAX_CONNECTIONS: usize = 4;
/// A call that has waited so long opens another connection.
const MAX_WAIT: Duration = Duration::from_secs(1);
/// The pause after the server has refused another connection.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

pub(crate) struct ConnectionPool<C> {
    idle: Mutex<VecDeque<C>>,
    /// One permit for each idle connection. It is closed when a connection has ended.
    available: Semaphore,
    /// One permit for each connection that may still be opened.
    unopened: Semaphore,
    /// When [`Self::grow`] has last failed.
    failed_at: Mutex<Option<Instant>>,
}

/// A connection that a call has taken. Unless it is given back, a drop closes the pool: later calls
/// could overtake the messages of this one (I08).
pub(crate) struct TakenConnection<'a, C> {
    pub(crate) connection: C,
    guard: PoolCloseGuard<'a, C>,
}

struct PoolCloseGuard<'a, C>(Option<&'a ConnectionPool<C>>);

impl<C> ConnectionPool<C> {
    pub(crate) fn new(first: C) -> Self {
        Self {
            idle: Mutex::new([first].into()),
            available: Semaphore::new(1),
            unopened: Semaphore::new(MAX_CONNECTIONS - 1),
            failed_at: Mutex::default(),
        }
    }

    fn idle(&self) -> MutexGuard<'_, VecDeque<C>> {
        self.idle.lock()
    }

    /// Adds a connection from `open` at once, unless one is idle or the server gives none.
    pub(crate) async fn grow(&self, open: impl Future<Output = Option<C>>) {
        let failed_at = || self.failed_at.lock();
        if self.available.available_permits() > 0
            || failed_at().is_some_and(|at| at.elapsed() < RETRY_INTERVAL)
        {
            return;
        }
        let Ok(permit) = self.unopened.try_acquire() else {
            return;
        };
        let Some(connection) = open.await else {
            *failed_at() = Some(Instant::now());
            return;
        };
        permit.forget();
        self.idle().push_back(connection);
        self.available.add_permits(1);
    }

    /// An idle connection, or a new one from `open`, which may fail. `None` if the pool is closed.
    pub(crate) async fn take<F: Future<Output = Option<C>>>(
        &self,
        open: impl Fn() -> F,
    ) -> Option<TakenConnection<'_, C>> {
        let another = async {
            sleep(MAX_WAIT).await;
            let permit = self.unopened.acquire().await.ok()?;
            loop {
                if let Some(connection) = open().await {
                    permit.forget();
                    return Some(connection);
                }
                sleep(RETRY_INTERVAL).await;
            }
        };
        let connection = tokio::select! {
            biased;
            permit = self.available.acquire() => {
                permit.ok()?.forget();
                self.idle().pop_front()?
            }
            connection = another => connection?,
        };
        Some(TakenConnection {
            connection,
            guard: PoolCloseGuard(Some(self)),
        })
    }

    /// Whether a connection has ended. While calls run, they report their own faults.
    pub(crate) fn is_lost(&self, is_usable: impl Fn(&C) -> bool) -> bool {
        let idle = self.idle();
        let has_calls = idle.len() + self.unopened.available_permits() < MAX_CONNECTIONS;
        self.available.is_closed() || !(has_calls || idle.iter().all(is_usable))
    }
}

impl<C> TakenConnection<'_, C> {
    pub(crate) fn give_back(mut self) {
        if let Some(pool) = self.guard.0.take() {
            pool.idle().push_back(self.connection);
            pool.available.add_permits(1);
        }
    }
}

impl<C> Drop for PoolCloseGuard<'_, C> {
    fn drop(&mut self) {
        if let Some(pool) = self.0 {
            pool.available.close();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use tokio::time::{Instant, timeout};

    use super::*;

    const LONG: Duration = Duration::from_secs(600);

    #[tokio::test(start_paused = true)]
    async fn a_call_that_waits_opens_another_connection_up_to_the_limit() {
        let (pool, open) = (ConnectionPool::new("first"), || ready(Some("further")));
        let (began, mut taken) = (Instant::now(), Vec::new());
        for _ in 0..MAX_CONNECTIONS {
            taken.push(pool.take(open).await.unwrap());
        }
        assert_eq!(began.elapsed(), 3 * MAX_WAIT);
        assert!(timeout(LONG, pool.take(open)).await.is_err());
        taken.remove(0).give_back();
        assert!(!pool.is_lost(|_| false), "calls are running");
        taken.into_iter().for_each(TakenConnection::give_back);
        assert!(pool.is_lost(|name| *name != "first") && !pool.is_lost(|_| true));
        assert_eq!(pool.take(open).await.unwrap().connection, "first");
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_waits_if_the_server_takes_no_further_connection() {
        let pool = ConnectionPool::new("first");
        let open = || ready(None);
        let first = pool.take(open).await.unwrap();
        let (second, ()) = tokio::join!(pool.take(open), async {
            sleep(LONG).await;
            first.give_back();
        });
        assert_eq!(second.unwrap().connection, "first");
    }

    #[tokio::test(start_paused = true)]
    async fn the_pool_grows_only_without_an_idle_connection_and_pauses_after_a_refusal() {
        let (pool, none) = (ConnectionPool::new("first"), || ready(None));
        pool.grow(ready(Some("needless"))).await;
        let _first = pool.take(none).await.unwrap();
        pool.grow(none()).await;
        pool.grow(ready(Some("early"))).await;
        sleep(RETRY_INTERVAL).await;
        pool.grow(ready(Some("second"))).await;
        assert_eq!(pool.take(none).await.unwrap().connection, "second");
    }

    #[tokio::test(start_paused = true)]
    async fn i08_no_call_gets_a_connection_after_one_has_ended() {
        let (pool, open) = (ConnectionPool::new(1), || ready(Some(2)));
        let (first, second) = (pool.take(open).await, pool.take(open).await);
        let (waiting, ()) = tokio::join!(pool.take(open), async { drop(first) });
        second.unwrap().give_back();
        assert!(waiting.is_none() && pool.take(open).await.is_none());
        assert!(pool.is_lost(|_| true));
    }
}
