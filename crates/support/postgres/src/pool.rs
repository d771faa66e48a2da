//! The connections that the parts of one process share. A server does not accept many.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::Instant;

use crate::connection::Connection;

/// A connection that nobody has needed for this long is closed when another one is returned.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// Limits the concurrent requests to one database, and keeps their connections. Clones share both.
///
/// A request takes a connection out, and returns it only after a success. So the connection closes
/// if the request fails or is given up.
#[derive(Debug, Clone)]
pub struct QueryPool(Arc<PoolShared>);

#[derive(Debug)]
struct PoolShared {
    permits: Semaphore,
    /// Each with the time of its return, the latest one last.
    idle: Mutex<Vec<(Connection, Instant)>>,
}

impl QueryPool {
    /// A pool for `requests` concurrent requests.
    pub fn new(requests: usize) -> Self {
        Self(Arc::new(PoolShared {
            permits: Semaphore::new(requests),
            idle: Mutex::default(),
        }))
    }

    /// Waits until another request may run. Keep the result until the request has ended.
    pub async fn permit(&self) -> Option<SemaphorePermit<'_>> {
        // The semaphore is never closed.
        self.0.permits.acquire().await.ok()
    }

    /// An idle connection. Without one, the caller opens a new one.
    pub fn take(&self) -> Option<Connection> {
        let mut idle = self.0.idle.lock();
        let latest = std::iter::from_fn(|| idle.pop());
        latest.map(|it| it.0).find(Connection::is_usable)
    }

    /// Keeps a connection that is in no transaction for later requests.
    pub fn put(&self, connection: Connection) {
        let mut idle = self.0.idle.lock();
        idle.retain(|(_, since)| since.elapsed() < IDLE_TIMEOUT);
        idle.push((connection, Instant::now()));
    }
}
