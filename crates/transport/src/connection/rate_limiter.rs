//! Lets the packets of one client wait for the rates in its [`SessionLimits`].
//!
//! A message waits before it is admitted, so no timeout of the connection runs for it. Callers get
//! their turns in the order of their calls, and each binding has one call at a time: so the bindings
//! take turns.

use std::num::NonZeroU64;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::quantity::show_size;
use bridge_core::{Clock, Message};
use bridge_mqtt::{Protocol, publish_size};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::sleep;

use super::pacer::Pacer;
use crate::{SessionConfig, SessionLimits};

/// A limit still counts as the cause of delays for this long after a message has waited for it.
const THROTTLED_FOR: Duration = Duration::from_secs(1);

/// The rates of one client, over all of its connections.
#[derive(Debug)]
pub(crate) struct RateLimiter {
    limits: SessionLimits,
    protocol: Protocol,
    clock: Arc<dyn Clock>,
    /// One permit: the turn to publish.
    turn: Semaphore,
    state: Mutex<RateLimiterState>,
}

#[derive(Debug)]
struct RateLimiterState {
    messages: Option<Pacer>,
    bytes: Option<Pacer>,
    requests: Option<Pacer>,
    /// The end of the latest wait of a message, and the limit that has caused it.
    latest_wait: Option<(Duration, RateKind)>,
    /// When the next attempt to connect may begin.
    next_connect: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum RateKind {
    Messages,
    Bytes,
}

impl RateLimiter {
    pub(super) fn new(config: &SessionConfig, clock: Arc<dyn Clock>) -> Self {
        let limits = config.limits;
        Self {
            limits,
            protocol: config.protocol,
            clock,
            turn: Semaphore::new(1),
            state: Mutex::new(RateLimiterState {
                messages: limits.rate.map(NonZeroU64::from).map(Pacer::new),
                bytes: limits.bandwidth.map(Pacer::new),
                requests: limits.subscribe_rate.map(NonZeroU64::from).map(Pacer::new),
                latest_wait: None,
                next_connect: Duration::ZERO,
            }),
        }
    }

    /// Whether messages can have to wait.
    pub(crate) const fn is_active(&self) -> bool {
        self.limits.rate.is_some() || self.limits.bandwidth.is_some()
    }

    /// Waits until `message` may be published. No other caller gets a turn until the result is
    /// dropped: call [`RateLimiter::published`] before that.
    pub(crate) async fn publish_turn(&self, message: &Message) -> Option<SemaphorePermit<'_>> {
        if !self.is_active() {
            return None;
        }
        let turn = self.turn.acquire().await.ok();
        let size = publish_size(self.protocol, message) as u64;
        let delay = self.lock().delay(size, self.clock.monotonic());
        pause(delay).await;
        turn
    }

    /// Records a message that is sent now.
    pub(crate) fn published(&self, message: &Message) {
        if !self.is_active() {
            return;
        }
        let (now, mut state) = (self.clock.monotonic(), self.lock());
        if let Some(messages) = &mut state.messages {
            messages.sent(1, now);
        }
        if let Some(bytes) = &mut state.bytes {
            bytes.sent(publish_size(self.protocol, message) as u64, now);
        }
    }

    /// Waits until a SUBSCRIBE or UNSUBSCRIBE may be sent.
    pub(crate) async fn request_turn(&self) {
        let due = self.lock().requests.as_ref().map(|pacer| pacer.due(1));
        self.pause_until(due.unwrap_or_default()).await;
    }

    /// Records a SUBSCRIBE or UNSUBSCRIBE that is sent now.
    pub(super) fn requested(&self) {
        if let Some(requests) = &mut self.lock().requests {
            requests.sent(1, self.clock.monotonic());
        }
    }

    /// Waits until the next attempt to connect may begin.
    pub(crate) async fn connect_turn(&self) {
        let due = self.lock().next_connect;
        self.pause_until(due).await;
    }

    /// Records the end of an attempt to connect. The broker has received the CONNECT before, however
    /// long the handshakes have taken.
    pub(crate) fn attempted(&self) {
        if let Some(interval) = self.limits.connect_interval {
            self.lock().next_connect = self.clock.monotonic() + interval;
        }
    }

    /// The limit that delays messages at present, for operators.
    pub(crate) fn throttled_by(&self, config: &SessionConfig) -> Option<String> {
        let (until, kind) = self.lock().latest_wait?;
        let (amount, field) = match kind {
            _ if self.clock.monotonic() >= until + THROTTLED_FOR => return None,
            RateKind::Messages => (self.limits.rate?.to_string(), "rate"),
            RateKind::Bytes => (show_size(self.limits.bandwidth?.get()), "bandwidth"),
        };
        Some(config.describe_rate(&amount, field))
    }

    async fn pause_until(&self, due: Duration) {
        pause(due.saturating_sub(self.clock.monotonic())).await;
    }

    fn lock(&self) -> MutexGuard<'_, RateLimiterState> {
        self.state.lock()
    }
}

impl RateLimiterState {
    /// How long a message of `size` bytes has to wait. Records the cause.
    fn delay(&mut self, size: u64, now: Duration) -> Duration {
        let messages = self.messages.as_ref();
        let messages = messages.map(|pacer| (pacer.due(1), RateKind::Messages));
        let bytes = self.bytes.as_ref();
        let bytes = bytes.map(|pacer| (pacer.due(size), RateKind::Bytes));
        let wait = messages.max(bytes).filter(|(due, _)| *due > now);
        self.latest_wait = wait.or(self.latest_wait);
        wait.map_or(Duration::ZERO, |(due, _)| due.saturating_sub(now))
    }
}

/// A timer of zero would still wait for the next millisecond.
async fn pause(delay: Duration) {
    if !delay.is_zero() {
        sleep(delay).await;
    }
}
