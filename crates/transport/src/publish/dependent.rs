//! Lets the status of a session cover all of its `connections`.
//!
//! Only the first connection has the birth message and the will. But the session sends nothing while any
//! connection is down. So the first one connects last, and disconnects if another one stays down.

use std::future::pending;
use std::sync::Arc;

use futures_util::future::select_all;
use tokio::time::timeout;
use tracing::info;

use super::{WriterHandler, WriterRole, WriterShared};
use crate::connection::status::WILL_DELAY;
use crate::drop_counter::DropCounter;
use crate::session::{CloseReason, ConnectedBroker, SessionRole};

/// A writer that is connected only while some other writers are. There may be none.
#[derive(Debug)]
pub(super) struct DependentRole {
    writer: WriterRole,
    others: Vec<Arc<WriterShared>>,
}

impl DependentRole {
    pub(super) const fn new(writer: WriterRole, others: Vec<Arc<WriterShared>>) -> Self {
        Self { writer, others }
    }

    /// Completes when all other writers are connected. If `expected` is false, completes when one of them
    /// is down.
    async fn until_others_up(&self, expected: bool) {
        loop {
            let links: Vec<_> = (self.others.iter()).map(|it| it.link.get()).collect();
            if links.iter().all(bridge_core::LinkState::is_up) == expected {
                return;
            }
            if links.is_empty() {
                return pending().await;
            }
            let changes = self.others.iter().zip(links);
            select_all(changes.map(|(it, link)| Box::pin(it.link.changed(link)))).await;
        }
    }

    /// Completes when another writer has been down for as long as a broker delays a will.
    async fn others_down(&self) {
        loop {
            self.until_others_up(false).await;
            if timeout(WILL_DELAY, self.until_others_up(true))
                .await
                .is_err()
            {
                return;
            }
        }
    }

    fn failed_attempts(&self) -> u64 {
        let others = self.others.iter();
        others.map(|it| it.counters.connect_failures.get()).sum()
    }
}

impl SessionRole for DependentRole {
    type Receive = WriterHandler;

    fn session_expiry(&self, follows: bool) -> (u32, bool) {
        self.writer.session_expiry(follows)
    }

    fn receive(&self) -> WriterHandler {
        self.writer.receive()
    }

    fn drop_counter(&self) -> &DropCounter {
        self.writer.drop_counter()
    }

    async fn ready(&self) {
        let before = self.failed_attempts();
        self.until_others_up(true).await;
        if self.failed_attempts() > before {
            // An attempt of this writer would have failed too, so the broker may have restarted.
            let WriterRole(shared) = &self.writer;
            shared
                .state_loss()
                .ended(shared.line.now(), shared.line.now());
        }
    }

    async fn work(&self, broker: ConnectedBroker<'_>) -> CloseReason {
        tokio::select! {
            biased;
            reason = self.writer.work(broker) => reason,
            () = self.others_down() => {
                info!(
                    event = "status_offline",
                    session = %self.writer.0.config.name,
                    client_id = broker.client_id,
                    "another connection of the session is down: closing this one too, so that its status says offline"
                );
                CloseReason::Closing
            }
        }
    }

    fn retire(&self) {
        self.writer.retire();
    }

    async fn settled(&self) {
        self.writer.settled().await;
    }
}
