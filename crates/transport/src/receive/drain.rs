//! Ends a session that the broker does not keep: before the DISCONNECT, all messages that the
//! broker has sent or still has for the session are received and settled.
//!
//! ```text
//!   UNSUBSCRIBE (all) ─► UNSUBACK ─► all messages ─► UNSUBSCRIBE (one, ─► UNSUBACK ─► more
//!                                    are settled     once more)                       messages?
//!                                         ▲                                               │  │
//!                                         └────────────────────── yes ────────────────────┘  ▼ no
//!                                                                                           done
//! ```
//!
//! After the first UNSUBACK the broker adds no new messages for us (MQTT 5 §3.10.4); messages of a
//! shared subscription then go to another member. But it may still deliver the messages that it
//! already had for us, and our Receive Maximum delays them until we acknowledge: Mosquitto 2.0.11
//! sends all of them, including those of a shared subscription. So a second UNSUBSCRIBE follows the
//! acknowledgements. A broker answers in order, so it sends all messages for which there was room
//! before the second UNSUBACK. If none arrived, there are none left. The second UNSUBSCRIBE names a
//! filter without a subscription: this changes nothing, and the broker must answer it.

use std::time::Duration;

use bridge_mqtt::ConnAck;
use tokio::time::timeout;
use tracing::{info, warn};

use super::subscribe::status::unsupported_code;
use super::subscriptions::SubscriberShell;
use crate::SessionConfig;
use crate::connection::{MAX_FILTERS_PER_REQUEST, SharedClient, SubscribeError};

/// How long a session that reconnects may take to become empty.
const RECONNECT_DRAIN_TIMEOUT: Duration = Duration::from_secs(5);
/// A session that reconnects does not wait longer than this for the next message to settle. While a
/// destination is unavailable, none may settle, and the session misses all new messages.
const STALL_TIMEOUT: Duration = Duration::from_secs(1);

/// Empties the session on one connection.
pub(super) struct SessionDrain<'a> {
    pub(super) config: &'a SessionConfig,
    pub(super) subscriptions: &'a SubscriberShell,
    pub(super) line: &'a SharedClient,
    pub(super) connack: &'a ConnAck,
}

impl SessionDrain<'_> {
    /// Empties a session before it reconnects, as far as the time allows.
    pub(super) async fn before_reconnect(&self) {
        let emptied = timeout(RECONNECT_DRAIN_TIMEOUT, self.run(STALL_TIMEOUT));
        if !emptied.await.unwrap_or(false) {
            warn!(
                event = "intake_cut_off",
                session = %self.config.name,
                "the session reconnects before it is empty: messages that the broker may still hold \
                 for it are lost"
            );
        }
    }

    /// Ends the subscriptions of a connection. Completes when all received messages are settled and no
    /// more can arrive. The connection stays open until it is closed. Returns `false` if no message
    /// settles for the time `stall_timeout`.
    pub(super) async fn run(&self, stall_timeout: Duration) -> bool {
        let wanted = self.subscriptions.wanted();
        let asked = wanted.subscriptions.iter();
        let asked = asked.filter(|asked| unsupported_code(self.connack, &asked.filter).is_none());
        let filters: Vec<String> = asked.map(|s| s.filter.as_str().to_owned()).collect();
        info!(
            event = "session_winding_down",
            session = %self.config.name,
            filters = filters.len(),
            "the broker does not keep this session: unsubscribing, and receiving the messages that it \
             still has for the session"
        );
        self.subscriptions.subscriber().forget_subscriptions();
        let before = self.line.received_count();
        let drained = self.drained(&filters, stall_timeout).await;
        match drained {
            Ok(true) => info!(
                event = "session_wound_down",
                session = %self.config.name,
                came = self.line.received_count() - before,
                "the broker has no more messages for the session, and all received messages are settled"
            ),
            Ok(false) => {}
            Err(_) => warn!(
                event = "wind_down_unanswered",
                session = %self.config.name,
                broker = %self.config.brokers,
                "the broker has not answered an UNSUBSCRIBE: messages that have arrived are still \
                 settled, and messages that it has not sent yet are lost with the session"
            ),
        }
        drained.unwrap_or(true)
    }

    /// Returns `false` if no message settles for the time `stall_timeout`.
    async fn drained(
        &self,
        filters: &[String],
        stall_timeout: Duration,
    ) -> Result<bool, SubscribeError> {
        let line = self.line;
        for batch in filters.chunks(MAX_FILTERS_PER_REQUEST) {
            self.unsubscribe(batch, true).await?;
        }
        let Some(one) = filters.first() else {
            return Ok(line.fully_acknowledged(stall_timeout).await);
        };
        loop {
            let received_count = line.received_count();
            if !line.fully_acknowledged(stall_timeout).await {
                return Ok(false);
            }
            if line.received_count() != received_count {
                continue;
            }
            if self.unsubscribe(std::slice::from_ref(one), false).await? == received_count {
                return Ok(true);
            }
        }
    }

    /// Sends one UNSUBSCRIBE, and returns how many messages had arrived before its UNSUBACK. A refusal
    /// is only logged if the filter `was_held`, so if it had a subscription.
    async fn unsubscribe(&self, filters: &[String], was_held: bool) -> Result<u64, SubscribeError> {
        let line = self.line;
        line.limiter.request_turn().await;
        let answer = line.unsubscribe(filters).ok_or(SubscribeError::Ended)?;
        let granted = line.granted(answer, self.config.answer_timeout).await?;
        for (filter, code) in filters.iter().zip(&granted.answer.codes) {
            if was_held && code.is_refusal() {
                warn!(
                    event = "subscription_kept",
                    session = %self.config.name,
                    filter,
                    reason = %code,
                    "the broker does not end a subscription: its messages are received until the \
                     connection closes, and later ones are lost with the session"
                );
            }
        }
        Ok(granted.received_count)
    }
}
