//! Finds the end of the messages that a broker holds for a session, while new ones keep arriving.
//!
//! MQTT has no mark for this end. But a broker that holds messages keeps its window full, and it
//! answers requests in order. So the reader sends a request that changes nothing, and counts the
//! messages that were in the window at any time until the answer. If the window was clearly not full,
//! the broker has sent all that it had.

use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_core::SourceState;
use bridge_mqtt::Protocol;
use tokio::time::sleep;

use super::ReaderShared;

/// The request is an UNSUBSCRIBE for this filter, which has no subscription.
const UNUSED_FILTER: &str = "mqtt-bridge/end-of-backlog";
/// The window of a broker that does not say its size is taken to have at most this size.
const USUAL_WINDOW: u64 = 20;
/// How often the window has to be found not full. A broker may need a moment to read its store.
const CONFIRMATIONS: u32 = 3;
/// The pause between two looks at the window.
const PAUSE: Duration = Duration::from_millis(20);

/// Completes when the broker has answered the subscriptions, and the messages that it held at that
/// time have settled. A lost connection only delays this.
pub(super) async fn settled(shared: &ReaderShared) {
    while settled_on_this_connection(shared).await.is_none() {
        sleep(PAUSE).await;
        if shared.state.get() == SourceState::Down {
            shared.state.changed(SourceState::Down).await;
        }
    }
}

async fn settled_on_this_connection(shared: &ReaderShared) -> Option<()> {
    let (line, connection) = (&shared.acks.line, shared.counters.connects.get());
    let pause = async || {
        sleep(PAUSE).await;
        let is_same = shared.counters.connects.get() == connection;
        let is_leaving = shared.leaving.load(Ordering::Relaxed);
        (is_same && !is_leaving && shared.is_answered()).then_some(())
    };
    // With MQTT 5, Mosquitto uses the whole window that the client offers.
    let is_known = shared.config.protocol == Protocol::V5 && shared.retained.is_like_mosquitto();
    let window = match shared.config.protocol {
        Protocol::V5 if is_known => u64::from(shared.config.receive_maximum.get()),
        Protocol::V5 => USUAL_WINDOW.min(shared.config.receive_maximum.get().into()),
        Protocol::V311 => USUAL_WINDOW,
    };
    let (mut most, mut confirmations) = (if is_known { window } else { 0 }, 0);
    while confirmations < CONFIRMATIONS {
        pause().await?;
        let before = line.unacknowledged();
        // The window of the broker may be smaller than usual.
        most = before.end.saturating_sub(before.start).max(most);
        let has_room = |open: u64| open == 0 || open * 2 < window.min(most);
        if !has_room(before.end.saturating_sub(before.start)) {
            continue;
        }
        line.limiter.request_turn().await;
        let answer = line.unsubscribe(&[UNUSED_FILTER.to_owned()])?;
        let timeout = shared.config.answer_timeout;
        line.granted(answer, timeout).await.ok()?;
        let end = line.unacknowledged().end;
        if has_room(end.saturating_sub(before.start)) {
            while line.unacknowledged().start < end {
                pause().await?;
            }
            confirmations += 1;
        }
    }
    // The messages of a connection that has ended count as acknowledged.
    pause().await
}
