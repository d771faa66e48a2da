//! The shared handle to the broker: [`MemoryBrokerState`] behind a lock that is only held for a
//! short time, and a notification.

use std::sync::Arc;

use bridge_core::{Clock, Message, Name, Subscription, TopicFilter};
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::memory_broker::backlog::{NativeDeadLetter, SubscriptionStats, SweepResult};
use crate::memory_broker::state::{
    CallTime, MemoryBrokerState, MemoryPublishResult, SubscriptionKey,
};
use crate::memory_broker::{MemoryBrokerOptions, MemorySink, MemorySource};

/// An in-process broker. Cheap to clone: clones are the same broker.
#[derive(Debug, Clone)]
pub struct MemoryBroker(Arc<BrokerShared>);

#[derive(Debug)]
struct BrokerShared {
    state: Mutex<MemoryBrokerState>,
    /// Notifies all sources when there may be a message for one of them.
    notify: Notify,
    clock: Arc<dyn Clock>,
}

impl MemoryBroker {
    /// A broker without subscriptions that uses `clock`.
    pub fn new(options: MemoryBrokerOptions, clock: Arc<dyn Clock>) -> Self {
        Self(Arc::new(BrokerShared {
            state: Mutex::new(MemoryBrokerState::new(options)),
            notify: Notify::new(),
            clock,
        }))
    }

    /// Creates a session of `client` that publishes.
    pub fn sink(&self, client: Name) -> MemorySink {
        MemorySink::new(self.clone(), client)
    }

    /// Creates a session of `client` that receives the messages of `subscriptions`. It takes over
    /// from an earlier source of the same client, including the waiting messages.
    pub fn source(&self, client: Name, subscriptions: &[Subscription]) -> MemorySource {
        let consumer = self.with_state_mut(|state, _| state.attach(client, subscriptions));
        MemorySource::new(self.clone(), consumer)
    }

    /// Publishes without a session, as `client`.
    pub fn publish(&self, client: &Name, message: Message) -> MemoryPublishResult {
        self.with_state_mut(|state, now| state.publish(client, message, now.wall))
    }

    /// Handles all messages whose time is over, and returns the result. Sources do this by
    /// themselves when they wait; tests need this method when they move the clock.
    pub fn sweep(&self) -> SweepResult {
        self.with_state_mut(|state, now| state.sweep(now.monotonic))
    }

    /// The state of the subscription of `client` to `stream`. For a shared subscription the client
    /// does not matter.
    pub fn stats(&self, client: &Name, stream: &TopicFilter) -> Option<SubscriptionStats> {
        self.with_state(|state, _| state.stats(&SubscriptionKey::new(client, stream, None)))
    }

    /// The native dead letters of the subscription, the oldest first.
    pub fn dead_letters(&self, client: &Name, stream: &TopicFilter) -> Vec<NativeDeadLetter> {
        self.with_state(|state, _| state.dead_letters(&SubscriptionKey::new(client, stream, None)))
    }

    /// How many QoS 0 messages were delivered but not retained, because there was no room.
    pub fn not_retained(&self) -> u64 {
        self.with_state(|state, _| state.not_retained())
    }

    pub(crate) fn options(&self) -> MemoryBrokerOptions {
        self.with_state(|state, _| *state.options())
    }

    fn now(&self) -> CallTime {
        CallTime {
            wall: self.0.clock.wall(),
            monotonic: self.0.clock.monotonic(),
        }
    }

    pub(crate) fn with_state<T>(
        &self,
        act: impl FnOnce(&mut MemoryBrokerState, CallTime) -> T,
    ) -> T {
        let now = self.now();
        let mut state = self.0.state.lock();
        act(&mut state, now)
    }

    pub(crate) fn with_state_mut<T>(
        &self,
        act: impl FnOnce(&mut MemoryBrokerState, CallTime) -> T,
    ) -> T {
        let result = self.with_state(act);
        self.0.notify.notify_waiters();
        result
    }

    pub(crate) fn notify(&self) -> &Notify {
        &self.0.notify
    }
}
