//! The state that the replicas of a bridge exchange.

use std::fmt;
use std::time::Duration;

use crate::{BindingKey, BoxFuture, ReadLimit, Seq, StoreError, StoredEntry};

/// The replicas that share their store with this one.
pub trait Replicas: Send + Sync + fmt::Debug {
    /// Publishes this replica's status, the JSON text `shown`, and returns the statuses of the
    /// other replicas.
    fn exchange_state<'a>(
        &'a self,
        shown: &'a str,
    ) -> BoxFuture<'a, Result<Vec<PeerReplica>, StoreError>>;
}

/// Reads the messages of all replicas from the store that they share. Only a replica's own
/// [`Store`](crate::Store) can change its messages.
pub trait PeerQueues: Send + Sync + fmt::Debug {
    /// The next entries that wait at other replicas, and whose number is `from` or higher.
    fn read(&self, from: Seq, limit: ReadLimit) -> BoxFuture<'_, Result<PeerPage, StoreError>>;

    /// Like [`Self::read`], with the entries that wait at this replica. So each replica gets the same pages.
    fn read_all(&self, from: Seq, limit: ReadLimit) -> BoxFuture<'_, Result<PeerPage, StoreError>>;

    /// The keys of the queues that have dead letters now.
    fn with_dead_letters(&self) -> BoxFuture<'_, Result<Vec<BindingKey>, StoreError>>;
}

/// A part of the [`PeerQueues`].
#[derive(Debug, Clone, Default)]
pub struct PeerPage {
    /// The entries, in the order of their numbers and then of their bindings.
    /// [`StoredEntry::replica`] names the replica that has the entry.
    pub entries: Vec<(BindingKey, StoredEntry)>,
    /// The number at which the next page begins; `None` at the end. An empty page can have a next
    /// page.
    pub next: Option<Seq>,
}

/// Another replica of the same bridge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerReplica {
    /// Its name.
    pub name: String,
    /// How long ago the replica published its status.
    pub age: Duration,
    /// The status that the replica has published, in JSON.
    pub shown: String,
}
