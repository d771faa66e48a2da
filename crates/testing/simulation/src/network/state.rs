//! The simulated stores for the documents in which the bridge records what it has applied.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BoxFuture, MemoryState, StateStore, StoreError};
use tokio::time::sleep;

use crate::network::Uplink;

/// How long a request takes, and how long its answer takes.
const DELAY: Duration = Duration::from_millis(2);

/// A disk, a database or a lease store that keeps documents.
pub trait StateHost: fmt::Debug + Send + Sync {
    /// Fails if the host cannot serve a request now. `creates` says that the request makes a new document.
    fn admit(&self, creates: bool) -> BoxFuture<'_, Result<(), StoreError>>;
}

/// The access of one process to documents that outlive it. If the process is killed, its last write
/// may or may not have taken effect.
#[derive(Debug)]
pub struct StateLine {
    /// The documents.
    pub documents: Arc<MemoryState>,
    /// Where they are kept.
    pub host: Arc<dyn StateHost>,
    /// The network of the process.
    pub uplink: Arc<Uplink>,
}

impl StateLine {
    async fn ask<T>(
        &self,
        creates: bool,
        request: impl Future<Output = Result<T, StoreError>>,
    ) -> Result<T, StoreError> {
        self.host.admit(creates).await?;
        self.travel().await;
        let answer = request.await;
        self.travel().await;
        answer
    }

    /// Never returns in a process that has ended.
    async fn travel(&self) {
        sleep(DELAY).await;
        if self.uplink.is_dead() {
            std::future::pending::<()>().await;
        }
    }
}

impl StateStore for StateLine {
    fn load<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Option<String>, StoreError>> {
        Box::pin(self.ask(false, async { self.documents.load(name).await }))
    }

    fn replace<'a>(
        &'a self,
        name: &'a str,
        old: Option<&'a str>,
        new: Option<&'a str>,
    ) -> BoxFuture<'a, Result<bool, StoreError>> {
        Box::pin(self.ask(old.is_none(), async move {
            self.documents.replace(name, old, new).await
        }))
    }
}
