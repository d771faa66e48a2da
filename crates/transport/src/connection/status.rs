//! The messages that a session publishes on its status topic: the birth message, the will, and the
//! offline message.
//!
//! Exactly one connection of a session publishes the status: the one that publishes, if there is
//! one. The same connection has the will, and publishes the birth message before anything else. So
//! a broker can never publish an old will after a new birth message, as it could with two clients.
//! The offline message is published before the DISCONNECT, which cancels the will.
//!
//! ```text
//!   CONNECT(will: offline) ─► birth: online ─► … ─► status: offline ─► DISCONNECT
//!                                  └─ again after a while, because a broker may have published
//!                                     the will of the last connection late
//! ```

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use bridge_core::{Answer, ConnectionLimits, Message, QoS, ReasonCode, Verdict};
use bridge_mqtt::Will;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::sleep;
use tracing::warn;

use crate::connection::{IMMEDIATE_CLOSE, SharedClient};
use crate::{Protocol, SessionConfig, StatusTopic};

/// How long a broker waits before it publishes the will. If the session reconnects within this
/// time, the will is not published.
pub(crate) const WILL_DELAY: Duration = Duration::from_secs(5);
/// When the birth message is published again. By then the will of the last connection has been
/// published, if it ever is.
const BIRTH_REPEAT_DELAY: Duration = Duration::from_secs(10);
/// After this many connections in a row that ended on the birth message, the session guesses that
/// the broker refuses it. Then only a connection that lasts publishes it (I36).
const REFUSED_BY_CLOSING: u32 = 3;
/// Each further close makes the delay four times longer, at most this often: 43 minutes.
const MAX_DELAY_STEPS: u32 = 4;
/// How long new connections have no will, if the broker has twice accepted only those.
const WITHOUT_WILL_FOR: Duration = Duration::from_secs(600);

/// The status of one session, in a form that its broker accepts.
#[derive(Debug, Clone)]
pub(crate) struct StatusPublisher {
    topic: StatusTopic,
    delay: bool,
    retain: bool,
    qos: QoS,
    /// The next connection has no will, because the broker refused the last one with it.
    without_will: bool,
    /// How many connections in a row the broker has accepted without the will.
    accepted_without_will: u32,
    /// The will is tried again after this instant of the monotonic clock.
    will_retry_at: Duration,
    /// How many birth messages in a row have no answer, or have cost their connection.
    failed_births: Arc<AtomicU32>,
}

impl StatusPublisher {
    /// The status of a session; `None` if it has no status topic.
    pub(crate) fn new(config: &SessionConfig) -> Option<Self> {
        Some(Self {
            topic: config.status.clone()?,
            delay: config.protocol == Protocol::V5 && config.status.as_ref()?.online.is_some(),
            retain: true,
            qos: QoS::AtLeastOnce.min(config.limits.highest_qos()),
            without_will: false,
            accepted_without_will: 0,
            will_retry_at: Duration::ZERO,
            failed_births: Arc::default(),
        })
    }

    /// How many seconds the session must outlive its connection, so that the broker can delay the
    /// will. `None` on MQTT 3.1.1, which has no delay.
    pub(crate) fn min_session_expiry(&self) -> Option<u32> {
        self.delay
            .then(|| u32::try_from(WILL_DELAY.as_secs()).unwrap_or(u32::MAX))
    }

    /// The message that the broker publishes when the session is gone.
    pub(crate) fn will(&self) -> Option<Will> {
        (!self.without_will).then(|| Will {
            message: self.message(&self.topic.offline),
            delay: self.min_session_expiry().unwrap_or_default(),
        })
    }

    /// Records a new connection. Without the will it publishes no birth message, which nothing
    /// would take back.
    pub(crate) fn connected(&mut self, config: &SessionConfig, now: Duration) {
        if !self.without_will {
            self.accepted_without_will = 0;
            return;
        }
        self.accepted_without_will = self.accepted_without_will.saturating_add(1);
        if self.accepted_without_will == 1 {
            self.without_will = false;
        } else if now >= self.will_retry_at {
            self.will_retry_at = now.saturating_add(WITHOUT_WILL_FOR);
            self.log_guess(
                config,
                "the broker accepts the session only without its last will",
            );
        }
    }

    /// Completes when the session should reconnect with its will. The broker may have refused the
    /// login itself, and have allowed it just before the attempt without the will.
    pub(crate) async fn will_due(status: Option<&Self>) {
        if status.is_none_or(|status| status.accepted_without_will != 1) {
            return std::future::pending().await;
        }
        sleep(WILL_DELAY).await;
    }

    fn log_guess(&self, config: &SessionConfig, evidence: &str) {
        warn!(
            event = "status_refused",
            session = %config.name,
            broker = %config.brokers,
            topic = %self.topic.topic,
            by_closing = true,
            "{evidence}: the bridge guesses that the status topic is denied, and tries it again \
             later; allow this client to publish to it, or remove `status`"
        );
    }

    /// The birth message, before the limits of the broker are known.
    pub(crate) fn birth(&self) -> Option<Message> {
        Some(self.message(self.topic.online.as_ref()?))
    }

    /// The birth message, adapted to the limits of the broker.
    pub(crate) fn online(&self, limits: &ConnectionLimits) -> Option<Message> {
        Some(self.adapted(self.topic.online.as_ref()?, limits))
    }

    /// The offline message, adapted to the limits of the broker.
    pub(crate) fn offline(&self, limits: &ConnectionLimits) -> Message {
        self.adapted(&self.topic.offline, limits)
    }

    /// Lowers the QoS and drops the retain flag if the broker does not support them: a reduced
    /// status is better than none.
    fn adapted(&self, payload: &str, limits: &ConnectionLimits) -> Message {
        let mut message = self.message(payload);
        message.retain &= limits.retain_available;
        message.qos = message.qos.min(limits.maximum_qos);
        message
    }

    fn message(&self, payload: &str) -> Message {
        let mut message = Message::new(self.topic.topic.clone(), payload.to_owned());
        message.qos = self.qos;
        message.retain = self.retain;
        message
    }

    /// Whether a connection should begin with the birth message.
    pub(crate) fn is_enabled(&self) -> bool {
        !self.without_will && self.failed_births.load(Ordering::Relaxed) < REFUSED_BY_CLOSING
    }

    /// Records the end of a connection. `refused` says that it ended before the broker had answered
    /// the birth message. Some brokers refuse it in this way; then the session must not lose each
    /// connection because of its status.
    pub(crate) fn connection_ended(
        &mut self,
        config: &SessionConfig,
        refused: bool,
        now: Duration,
    ) {
        self.without_will &= now < self.will_retry_at;
        if refused && self.failed_births.fetch_add(1, Ordering::Relaxed) == REFUSED_BY_CLOSING - 1 {
            self.log_guess(config, "connections end while the status is published");
        }
    }

    /// Publishes the birth message again after a while.
    pub(crate) async fn repeat_birth(
        &self,
        config: &SessionConfig,
        line: &SharedClient,
        window_permits: &Arc<Semaphore>,
        limits: &ConnectionLimits,
    ) {
        let Some(birth) = self
            .online(limits)
            .filter(|_| self.accepted_without_will == 0)
        else {
            return;
        };
        let failed = self.failed_births.load(Ordering::Relaxed);
        let steps = failed.saturating_sub(REFUSED_BY_CLOSING);
        sleep(BIRTH_REPEAT_DELAY * 4_u32.pow(steps.min(MAX_DELAY_STEPS))).await;
        let turn = line.limiter.publish_turn(&birth).await;
        // A backlog keeps the window full, so the birth message waits for its place.
        if let Ok(place) = Arc::clone(window_permits).acquire_owned().await
            && let Some(answer) = line.publish_status_at(&birth, place)
        {
            self.failed_births.fetch_add(1, Ordering::Relaxed);
            drop(turn);
            self.await_birth_ack(config, answer).await;
        }
    }

    /// Waits for the broker's answer to the birth message.
    pub(crate) async fn await_birth_ack(
        &self,
        config: &SessionConfig,
        answer: oneshot::Receiver<Answer>,
    ) {
        // On MQTT 3.1.1 a broker can only refuse by closing the connection.
        let mut may_close = !self.delay;
        let Ok(Answer::Answered {
            by,
            code,
            reason_string,
        }) = answer.await
        else {
            return;
        };
        if Verdict::of(by, code) != Verdict::Accepted {
            may_close = true;
            warn!(
                event = "status_refused",
                session = %config.name,
                broker = %config.brokers,
                topic = %self.topic.topic,
                reason = %code,
                reason_string,
                by_closing = false,
                "the broker refuses the session's status: allow this client to publish to its \
                 status topic"
            );
        }
        if may_close {
            // Mosquitto with `max_queued_messages 0` answers, and then closes the connection.
            sleep(IMMEDIATE_CLOSE).await;
        }
        self.failed_births.store(0, Ordering::Relaxed);
    }

    /// Adapts the will after a broker has refused the connection because of it (MQTT 5 §3.2.2.2).
    /// Returns whether the will was reduced.
    pub(crate) fn refused(&mut self, code: ReasonCode) -> bool {
        match code {
            ReasonCode::RETAIN_NOT_SUPPORTED => std::mem::replace(&mut self.retain, false),
            // Perhaps the client may not connect at all. So try with and without the will in turn.
            ReasonCode::NOT_AUTHORIZED => {
                self.without_will = !self.without_will;
                false
            }
            ReasonCode::QOS_NOT_SUPPORTED => {
                std::mem::replace(&mut self.qos, QoS::AtMostOnce) > QoS::AtMostOnce
            }
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::{Name, Topic};

    use super::*;
    use crate::{Address, Brokers, Endpoint};

    fn status(protocol: Protocol) -> StatusPublisher {
        let brokers = Brokers::one(Endpoint::tcp(Address {
            host: "localhost".to_owned(),
            port: 1883,
        }));
        let mut config = SessionConfig::new(Name::parse("s").unwrap(), brokers, "s");
        config.protocol = protocol;
        config.status = Some(StatusTopic {
            topic: Topic::parse("status/s").unwrap(),
            online: Some("1".to_owned()),
            offline: "0".to_owned(),
        });
        StatusPublisher::new(&config).unwrap()
    }

    const EVERYTHING: ConnectionLimits = ConnectionLimits {
        window: 1,
        connections: 1,
        maximum_packet_size: None,
        maximum_qos: QoS::ExactlyOnce,
        retain_available: true,
    };

    #[test]
    fn birth_will_and_offline_message_are_retained_on_one_topic() {
        let status = status(Protocol::V5);
        let will = status.will().unwrap();
        let (online, offline) = (
            status.online(&EVERYTHING).unwrap(),
            status.offline(&EVERYTHING),
        );
        assert_eq!(
            (&online.payload[..], &offline.payload[..]),
            (&b"1"[..], &b"0"[..])
        );
        for message in [&online, &offline, &will.message] {
            assert_eq!(message.topic.as_str(), "status/s");
            assert!(message.retain && message.qos == QoS::AtLeastOnce);
        }
        assert_eq!((will.message, will.delay), (offline, 5));
    }

    #[test]
    fn mqtt_3_1_1_has_no_delay() {
        let status = status(Protocol::V311);
        assert_eq!(
            (status.will().unwrap().delay, status.min_session_expiry()),
            (0, None)
        );
    }

    #[test]
    fn the_will_is_reduced_step_by_step_for_a_broker_that_refuses_it() {
        let mut status = status(Protocol::V5);
        for has_will in [false, true] {
            assert!(!status.refused(ReasonCode::NOT_AUTHORIZED));
            assert_eq!(status.will().is_some(), has_will);
        }
        assert!(status.refused(ReasonCode::RETAIN_NOT_SUPPORTED));
        assert!(!status.refused(ReasonCode::RETAIN_NOT_SUPPORTED));
        assert!(status.refused(ReasonCode::QOS_NOT_SUPPORTED));
        assert!(!status.refused(ReasonCode::QOS_NOT_SUPPORTED));
        let will = status.will().unwrap().message;
        assert!(!will.retain && !status.online(&EVERYTHING).unwrap().retain);
        assert_eq!(status.offline(&EVERYTHING).qos, QoS::AtMostOnce);
    }
}
