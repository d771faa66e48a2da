//! Deletes the session at the broker. For the design see
//! `docs/dev/design-replicas.md#leaving-a-group`.
//!
//! The reader empties the session, and then connects again with Clean Start and without an expiry.
//! This works in MQTT 5 (§3.1.2.4) and in 3.1.1, and the new connection can still publish.

use tokio::sync::watch;

/// How far the deletion of a session is.
#[derive(Debug, Clone, Default)]
pub(super) struct SessionDeletion(watch::Sender<DeletionStage>);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
enum DeletionStage {
    #[default]
    NotRequested,
    /// The broker may still have messages.
    Requested,
    /// The broker of the last connection has no more messages.
    Emptied,
    /// The broker has accepted a connection with Clean Start.
    Deleted,
}

impl SessionDeletion {
    /// Requests the deletion, and waits for it.
    pub(super) async fn request(&self) {
        self.0
            .send_modify(|stage| *stage = DeletionStage::Requested.max(*stage));
        self.until(DeletionStage::Deleted).await;
    }

    /// Forgets that the session was found empty, so the reader empties it again before the deletion.
    pub(super) fn forget_progress(&self) {
        self.0
            .send_modify(|stage| *stage = DeletionStage::Requested.min(*stage));
    }

    /// Whether the next connection has Clean Start.
    pub(super) fn starts_clean(&self) -> bool {
        *self.0.borrow() >= DeletionStage::Emptied
    }

    /// Runs for each connection. Completes when the reader has to reconnect, which is after a request
    /// and after `emptied`.
    pub(super) async fn reconnect_due(&self, emptied: impl Future<Output = ()>) {
        if *self.0.borrow() >= DeletionStage::Emptied {
            self.0.send_replace(DeletionStage::Deleted);
            return std::future::pending().await;
        }
        self.until(DeletionStage::Requested).await;
        emptied.await;
        self.0.send_replace(DeletionStage::Emptied);
    }

    async fn until(&self, least: DeletionStage) {
        // `self` has the sender, so this cannot fail.
        let _ = self.0.subscribe().wait_for(|stage| *stage >= least).await;
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};
    use std::pin::pin;

    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn a_session_is_deleted_only_at_the_broker_where_it_was_emptied() {
        let deletion = SessionDeletion::default();
        assert!(deletion.reconnect_due(ready(())).now_or_never().is_none());
        assert!(!deletion.starts_clean(), "nobody has asked");

        let mut deleted = pin!(deletion.request());
        assert!((&mut deleted).now_or_never().is_none());
        assert!(deletion.reconnect_due(pending()).now_or_never().is_none());
        assert!(!deletion.starts_clean(), "it is not empty");
        assert!(deletion.reconnect_due(ready(())).now_or_never().is_some());
        deletion.forget_progress();
        assert!(!deletion.starts_clean(), "this is another broker");

        assert!(deletion.reconnect_due(ready(())).now_or_never().is_some());
        assert!(deletion.starts_clean());
        assert!((&mut deleted).now_or_never().is_none(), "no CONNACK yet");
        assert!(deletion.reconnect_due(ready(())).now_or_never().is_none());
        assert!(deleted.now_or_never().is_some());
        assert!(deletion.starts_clean(), "it stays deleted");
    }
}
