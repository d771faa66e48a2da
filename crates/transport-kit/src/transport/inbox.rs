//! The received messages of a session that have not settled.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bridge_core::{
    Acknowledge, Delivery, MemoryBudget, MemoryState, Message, Receipt, RefusedRequests,
    StateStore, Timestamp, TopicFilter, mqtt_header,
};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::RefusedFilters;
use crate::transport::health::Health;

/// Where a [`Receiver`](crate::Receiver) puts its messages. Cheap to clone.
///
/// A message that is [left](Acknowledge::leave) returns to its place in the inbox, and is delivered
/// again from there. The server does not learn of this, and so counts nothing (I19).
#[derive(Debug, Clone)]
pub struct SourceInbox(pub(crate) Arc<InboxParts>);

#[derive(Debug)]
pub(crate) struct InboxParts {
    pub(crate) health: Health,
    pub(crate) closed: CancellationToken,
    state: Mutex<InboxState>,
    arrived: Notify,
    freed: Notify,
}

#[derive(Debug, Default)]
pub(crate) struct InboxState {
    waiting: BTreeMap<u64, Received>,
    next_number: u64,
    unsettled: usize,
    unsettled_bytes: u64,
    /// See [`SourceInbox::memory_limit`].
    memory_limit: Option<u64>,
    /// The end of the pause after a message was left.
    not_before: Option<Instant>,
    pub(crate) draining: bool,
    /// See [`SourceInbox::expect_unmarked_redeliveries`].
    pub(crate) has_unmarked_redeliveries: bool,
    pub(crate) documents: Option<Arc<dyn StateStore>>,
    pub(crate) owned: Vec<TopicFilter>,
    pub(crate) refused: RefusedFilters,
    pub(crate) refused_requests: Option<RefusedRequests>,
    /// The filters for which this connection has not [reported](SourceInbox::report_subscription) yet.
    pub(crate) unreported: Vec<TopicFilter>,
    /// The refusals that were reported. They become `refused` when no filter is unreported.
    reported: RefusedFilters,
}

#[derive(Debug)]
struct Received {
    message: Message,
    at: Timestamp,
    redelivered: bool,
    progress: Arc<SettleState>,
}

/// Tells a receiver whether one of its messages has settled.
#[derive(Debug, Default)]
pub struct SettleState {
    settled: AtomicBool,
    withdrawn: AtomicBool,
    changed: Notify,
}

impl SettleState {
    /// The state of a message that has settled before a restart.
    pub fn already_settled() -> Self {
        Self {
            settled: AtomicBool::new(true),
            ..Self::default()
        }
    }

    /// Whether every binding has settled the message, so that the server may forget it (I07).
    pub fn is_settled(&self) -> bool {
        self.settled.load(Ordering::SeqCst)
    }

    /// Waits until the message has settled.
    pub async fn settled(&self) {
        let changed = self.changed.notified();
        if !self.is_settled() {
            changed.await;
        }
    }

    /// The message belongs to somebody else now, so the inbox does not deliver it any more.
    pub fn withdraw(&self) {
        self.withdrawn.store(true, Ordering::SeqCst);
    }
}

impl SourceInbox {
    pub(crate) fn new(health: Health) -> Self {
        Self(Arc::new(InboxParts {
            health,
            closed: CancellationToken::new(),
            state: Mutex::default(),
            arrived: Notify::new(),
            freed: Notify::new(),
        }))
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, InboxState> {
        self.0.state.lock()
    }

    /// The receiver is connected, and reads all filters except the `refused` ones (I27).
    pub fn subscribed(&self, refused: &RefusedFilters) {
        let health = &self.0.health;
        let before = std::mem::replace(&mut self.state().refused, refused.clone());
        if !health.counts().connected {
            health.connected();
        }
        for (filter, reason) in refused
            .iter()
            .filter(|(filter, _)| !before.iter().any(|(known, _)| known == filter))
        {
            warn!(event = "subscription_refused", session = %health.settings.name, %filter, reason, "the bridge cannot read this filter; it reads the others, and asks again");
        }
    }

    /// The receiver is a server, and has refused the request of a client to `path`. The bridge counts that, and shows
    /// the latest one in a condition.
    pub fn refused_request(&self, path: &str, reason: String) {
        self.0.health.count(|it| it.refused_requests += 1);
        self.state().refused_requests = Some(RefusedRequests {
            count: self.0.health.counts().refused_requests,
            path: format!("{path:.200}"),
            reason,
        });
    }

    /// Like [`SourceInbox::subscribed`], for a receiver that reads each filter by itself. `refusal` has
    /// the words of the server if it cannot. The receiver is connected when it has called this for all.
    pub fn report_subscription(&self, filter: &TopicFilter, refusal: Option<String>) {
        let mut state = self.state();
        state.unreported.retain(|other| other != filter);
        let is_complete = state.unreported.is_empty();
        let mut refused = std::mem::take(&mut state.reported);
        refused.retain(|(known, _)| known != filter);
        refused.extend(refusal.map(|words| (filter.clone(), words)));
        state.reported.clone_from(&refused);
        drop(state);
        if is_complete {
            self.subscribed(&refused);
        }
    }

    /// Counts messages that the server has deleted before the receiver took them (I29).
    pub fn count_deleted(&self, messages: u64) {
        let health = &self.0.health;
        health
            .count(|counts| counts.deleted_unread = counts.deleted_unread.saturating_add(messages));
    }

    /// Counts that the server has deleted unread messages, of which some may have been for the receiver (I29).
    pub fn count_possible_gap(&self) {
        self.0.health.count(|counts| counts.possible_gaps += 1);
    }

    /// Counts that the server has lost the position of the receiver, and perhaps messages (I29).
    pub fn count_lost_position(&self) {
        self.0.health.count(|counts| counts.sessions_lost += 1);
    }

    /// Where the receiver keeps what has to survive a restart. All sessions of the bridge share this
    /// store, and replicas may share it too.
    pub fn documents(&self) -> Arc<dyn StateStore> {
        let documents = &mut self.state().documents;
        let in_memory = || Arc::new(MemoryState::default()) as _;
        documents.get_or_insert_with(in_memory).clone()
    }

    /// How many bytes the receiver may use for messages that it has not put in yet (I34).
    pub fn memory_limit(&self) -> u64 {
        let limit = self.state().memory_limit;
        limit.unwrap_or_else(|| MemoryBudget::default().sources())
    }

    pub(crate) fn limit_memory(&self, bytes: u64) {
        self.state().memory_limit = Some(bytes.max(1));
        self.0.freed.notify_waiters();
    }

    /// Whether the unsettled messages use all the memory of the source. Then there is no room.
    pub fn is_memory_full(&self) -> bool {
        // These are the same messages for which the runtime has twice the share of the receiver.
        let max_bytes = 2 * self.memory_limit();
        self.state().unsettled_bytes >= max_bytes
    }

    /// Completes when a message settles after this call, also if the future is polled only later.
    pub fn next_settled(&self) -> impl Future<Output = ()> + Send + '_ {
        self.0.freed.notified()
    }

    /// How many more messages the receiver may put in now.
    pub fn room(&self) -> usize {
        let is_memory_full = self.is_memory_full();
        let state = self.state();
        if state.draining || is_memory_full {
            return 0;
        }
        self.0
            .health
            .settings
            .receive_maximum
            .saturating_sub(state.unsettled)
    }

    /// Waits until there is room.
    pub async fn wait_for_room(&self) {
        loop {
            let freed = self.0.freed.notified();
            if self.room() > 0 {
                return;
            }
            freed.await;
        }
    }

    /// Adds a message. `redelivered` says that the server has handed it out before.
    pub fn put(&self, mut message: Message, redelivered: bool) -> Arc<SettleState> {
        let (progress, at) = (Arc::<SettleState>::default(), self.0.health.clock.wall());
        if self.0.health.settings.trusts_mqtt_header {
            mqtt_header::restore(&mut message, at);
        }
        let mut state = self.state();
        state.unsettled += 1;
        state.unsettled_bytes += message.size();
        state.next_number += 1;
        let number = state.next_number;
        state.waiting.insert(
            number,
            Received {
                message,
                at,
                redelivered,
                progress: progress.clone(),
            },
        );
        drop(state);
        self.0.arrived.notify_one();
        progress
    }

    /// Says that a message may come again although [`Self::put`] is not told so, because the server does
    /// not know it. The steps then take equal readings for one (I38).
    pub fn expect_unmarked_redeliveries(&self) {
        self.state().has_unmarked_redeliveries = true;
    }

    /// Waits until the messages that are here now are handed out.
    pub(crate) async fn handed_out(&self) {
        let last = self.state().next_number;
        while self.state().waiting.range(..=last).next().is_some() {
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
    }

    /// Whether the subscription is [owned](bridge_core::Source::mark_subscription_owned), so that
    /// the receiver must not give up its messages.
    pub fn is_owned(&self, filter: &TopicFilter) -> bool {
        self.state().owned.contains(filter)
    }

    /// Whether the source is closed: no more messages settle.
    pub fn is_closed(&self) -> bool {
        self.0.closed.is_cancelled()
    }

    /// Waits until the source is closed.
    pub async fn closed(&self) {
        self.0.closed.cancelled().await;
    }

    /// Waits for the oldest message that is not handed out.
    pub(crate) async fn take(&self) -> Delivery {
        loop {
            let pause = self.state().not_before.take();
            if let Some(end) = pause.filter(|end| *end > Instant::now()) {
                sleep_until(end).await;
            }
            match self.take_ready() {
                Some(delivery) => return delivery,
                None => self.0.arrived.notified().await,
            }
        }
    }

    /// The oldest message that is not handed out, unless a message was just left.
    pub(crate) fn take_ready(&self) -> Option<Delivery> {
        loop {
            let mut state = self.state();
            if state.not_before.is_some() {
                return None;
            }
            let (number, received) = state.waiting.pop_first()?;
            drop(state);
            if received.progress.withdrawn.load(Ordering::SeqCst) {
                self.free(&received);
                continue;
            }
            return Some(Delivery {
                message: received.message.clone(),
                received: received.at,
                redelivered: received.redelivered,
                replay: None,
                exchange: None,
                acknowledge: Receipt::new(HandedOut {
                    inbox: self.clone(),
                    number,
                    received: Some(received),
                }),
            });
        }
    }

    fn free(&self, received: &Received) {
        let mut state = self.state();
        state.unsettled -= 1;
        state.unsettled_bytes -= received.message.size();
        drop(state);
        self.0.freed.notify_waiters();
    }
}

/// The right to acknowledge a message. Dropping it unused returns the message to the inbox.
#[derive(Debug)]
struct HandedOut {
    inbox: SourceInbox,
    number: u64,
    received: Option<Received>,
}

impl Acknowledge for HandedOut {
    fn settled(mut self: Box<Self>) {
        if let Some(received) = self.received.take() {
            received.progress.settled.store(true, Ordering::SeqCst);
            received.progress.changed.notify_waiters();
            self.inbox.free(&received);
        }
    }

    fn leave(self: Box<Self>) {}
}

impl Drop for HandedOut {
    fn drop(&mut self) {
        let Some(mut received) = self.received.take() else {
            return;
        };
        received.redelivered = true;
        let pause = self.inbox.0.health.settings.backoff.delay(1, 0);
        let mut state = self.inbox.state();
        state.not_before = Some(Instant::now() + pause);
        state.waiting.insert(self.number, received);
        drop(state);
        self.inbox.0.arrived.notify_one();
    }
}
