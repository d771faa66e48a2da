//! Finds the end of the messages that a broker has for a session, while new ones keep arriving.
//!
//! MQTT has no mark for this end. But a broker with a backlog keeps its window full, and it
//! answers requests in order. So the reader sends a request that changes nothing, and counts the
//! messages that were in the window at any time until the answer. If the window was clearly not full,
//! the broker has sent all that it had.
//!
//! Most brokers do not say how large their window is, so steady traffic can look like a full window.
//! The reader then delays its acknowledgements for a moment. If more messages arrive all the same, the
//! window had room.

use std::time::Duration;

use bridge_core::{SourceState, SourceWindow};
use tokio::time::{Instant, sleep};

use super::SubscriberShell;
use crate::SessionConfig;
use crate::receive::ack::AckSender;
use crate::receive::inbox::Inbox;

/// The request is an UNSUBSCRIBE for this filter, which has no subscription.
const UNUSED_FILTER: &str = "mqtt-bridge/end-of-backlog";
/// How often the window has to be found not full. A broker may need a moment to read its store.
const CONFIRMATIONS: u32 = 3;
/// The pause between two looks at the window.
const PAUSE: Duration = Duration::from_millis(20);
/// How long acknowledgements are delayed, at least, if no further message arrives.
const MIN_DELAY: Duration = Duration::from_millis(100);
/// A delay slows a real backlog down. So the next one comes after this multiple of its length.
const DELAY_SPACING: u32 = 8;

/// Looks for the end of the backlog of one session.
#[derive(Debug, Clone, Copy)]
pub(in crate::receive) struct BacklogProbe<'a> {
    pub(in crate::receive) config: &'a SessionConfig,
    pub(in crate::receive) subscriptions: &'a SubscriberShell,
    pub(in crate::receive) acks: &'a AckSender,
    pub(in crate::receive) inbox: &'a Inbox,
}

impl BacklogProbe<'_> {
    /// Completes when the messages that the broker has now are given out. Returns `false` if the connection
    /// ends before. A ping is enough for this if the window cannot have been full meanwhile.
    pub(in crate::receive) async fn caught_up(self) -> bool {
        let (line, connects) = (&self.acks.line, &self.acks.counters.connects);
        let (connection, before) = (connects.get(), line.unacknowledged());
        line.ping_round_trip().await;
        let open = line.unacknowledged().end.saturating_sub(before.start);
        let received = line.received_count();
        if open >= SourceWindow::SMALLEST.min(self.config.window(0).messages)
            && settled_on_this_connection(self, false).await.is_none()
        {
            return false;
        }
        // Wait until the messages that arrived before the PINGRESP have left the inbox. It may never
        // become empty, because later messages keep arriving.
        loop {
            sleep(PAUSE).await;
            if connects.get() != connection || self.subscriptions.state().get() == SourceState::Down
            {
                return false;
            }
            if self.inbox.len() as u64 <= line.received_count().saturating_sub(received) {
                return true;
            }
        }
    }

    /// Completes when the broker has read the acknowledgements of all messages that have arrived so far.
    pub(in crate::receive) async fn acknowledged(self) {
        let line = &self.acks.line;
        let end = line.unacknowledged().end;
        while line.unacknowledged().start < end {
            sleep(MIN_DELAY).await;
        }
        line.ping_round_trip().await;
    }

    /// Completes when the broker has answered the subscriptions and ended the old ones, and the messages
    /// that it had at that time have settled. A lost connection only delays this.
    pub(in crate::receive) async fn settled(self) {
        let state = self.subscriptions.state();
        while settled_on_this_connection(self, true).await.is_none() {
            sleep(PAUSE).await;
            if state.get() == SourceState::Down {
                state.changed(SourceState::Down).await;
            }
        }
    }
}

async fn settled_on_this_connection(session: BacklogProbe<'_>, drains: bool) -> Option<()> {
    let probe = WindowProbe {
        session,
        drains,
        connection: session.acks.counters.connects.get(),
    };
    let line = &session.acks.line;
    // Without a subscription nothing new arrives, so only an empty window counts.
    let window = if session.subscriptions.wanted().subscriptions.is_empty() {
        0
    } else {
        session.config.window(0).messages
    };
    let (mut most, mut confirmations) = (0, 0);
    let mut next_delay = Instant::now();
    while confirmations < CONFIRMATIONS {
        probe.pause().await?;
        let before = line.unacknowledged();
        let mut open = before.end.saturating_sub(before.start);
        // The broker's window may be smaller than the configured one, so also compare with the
        // highest count seen.
        most = open.max(most);
        let has_room = |open: u64| open == 0 || open * 2 < window.min(most);
        if has_room(open) {
            probe.round_trip().await?;
            let end = line.unacknowledged().end;
            open = end.saturating_sub(before.start);
            if has_room(open) {
                probe.acknowledged(end).await?;
                confirmations += 1;
                continue;
            }
        }
        // A slow broker can pass this test by chance, so it has to pass several times in a row.
        let mut in_a_row = 0;
        while open < window && Instant::now() >= next_delay {
            let begun = Instant::now();
            if !probe.grows_without_acks(window).await? {
                next_delay = Instant::now() + begun.elapsed() * DELAY_SPACING;
                break;
            }
            in_a_row += 1;
            if confirmations + in_a_row >= CONFIRMATIONS {
                confirmations = CONFIRMATIONS;
                break;
            }
        }
    }
    // Check that the connection is still the same. After a lost connection, its messages would
    // wrongly look acknowledged.
    probe.pause().await
}

/// Looks at the window of one connection. Each method returns `None` if this connection has ended,
/// or if its subscriptions have changed.
struct WindowProbe<'a> {
    session: BacklogProbe<'a>,
    connection: u64,
    /// Whether the old subscriptions must have ended too.
    drains: bool,
}

impl WindowProbe<'_> {
    async fn pause(&self) -> Option<()> {
        sleep(PAUSE).await;
        let is_same = self.session.acks.counters.connects.get() == self.connection;
        let is_leaving = self.session.acks.is_leaving();
        let has_stale = self.drains && self.session.subscriptions.subscriber().has_stale();
        (is_same && !is_leaving && !has_stale && self.session.subscriptions.is_answered())
            .then_some(())
    }

    /// Sends a request, and waits for its answer.
    async fn round_trip(&self) -> Option<()> {
        let line = &self.session.acks.line;
        line.limiter.request_turn().await;
        let answer = line.unsubscribe(&[UNUSED_FILTER.to_owned()])?;
        let timeout = self.session.config.answer_timeout;
        line.granted(answer, timeout).await.ok().map(drop)
    }

    /// Waits until the messages before the number `end` are acknowledged.
    async fn acknowledged(&self, end: u64) -> Option<()> {
        while self.session.acks.line.unacknowledged().start < end {
            self.pause().await?;
        }
        Some(())
    }

    /// Whether a message arrives after the broker has had the time to fill its window, although no
    /// acknowledgement has made room. If so, this waits until the earlier messages have settled.
    async fn grows_without_acks(&self, window: u64) -> Option<bool> {
        let (line, begun) = (&self.session.acks.line, Instant::now());
        let delay = self.session.acks.delay();
        let start = line.unacknowledged().start;
        self.round_trip().await?;
        let deadline = Instant::now() + begun.elapsed().max(MIN_DELAY);
        self.pause().await?;
        let end = line.unacknowledged().end;
        let counted = end.saturating_sub(start);
        // The test is valid only below the configured window. A broker that ignores the window
        // keeps sending a backlog without acknowledgements.
        while counted < window && Instant::now() < deadline {
            self.pause().await?;
            let now = line.unacknowledged();
            if now.end.saturating_sub(now.start) > counted {
                drop(delay);
                return self.acknowledged(end).await.map(|()| true);
            }
        }
        Some(false)
    }
}
