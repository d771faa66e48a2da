//! The counters of a session.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use bridge_core::{Answer, Outage, Timestamp, Verdict};

/// A session's counters since it started, and whether it is connected now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct SessionStats {
    /// Whether the session is connected.
    pub connected: bool,
    /// When the client certificate in use expires, if there is one.
    pub certificate_expiry: Option<Timestamp>,
    /// Connections that were established.
    pub connects: u64,
    /// Attempts to connect that failed.
    pub connect_failures: u64,
    /// Established connections that the session did not close itself.
    pub connection_losses: u64,
    /// Times that the broker said 0x8E: another client connected with our client id.
    pub takeovers: u64,
    /// Connections that the broker closed without a reason soon after they began, again and again,
    /// so that another client with our client id is suspected.
    pub suspected_collisions: u64,
    /// Reconnects after which the broker no longer had the session to resume.
    pub sessions_lost: u64,
    /// Connections that were ended because a PUBLISH was not answered in time.
    pub answer_timeouts: u64,
    /// Messages with an invalid topic; acknowledged and dropped.
    pub invalid_topics: u64,
    /// Messages with an invalid text in their properties (MQTT 5 §1.5.4); acknowledged and dropped.
    pub invalid_properties: u64,
    /// Messages that were larger than the session accepts, from a broker that does not know the
    /// limit (MQTT 3.1.1); acknowledged and lost.
    pub too_large: u64,
    /// Unexpected packets, and packets with an invalid part; ignored.
    pub odd_packets: u64,
    /// Messages published without their properties, because MQTT 3.1.1 has none.
    pub properties_lost: u64,
    /// Filters that the broker refuses at the moment.
    pub refused_subscriptions: u64,
    /// Filters that the broker grants with a lower QoS than requested at the moment.
    pub downgraded_subscriptions: u64,
    /// Filters of an earlier configuration whose subscriptions were ended at the broker.
    pub leftover_subscriptions: u64,
    /// Messages received, without the invalid ones.
    pub received: u64,
    /// Received messages that the broker marked as sent before.
    pub redelivered: u64,
    /// Received messages that were recognised and not handed out again.
    pub redeliveries_recognised: u64,
    /// QoS 0 messages dropped because the earlier ones were not taken in time.
    pub dropped_qos0: u64,
    /// Written QoS 0 messages that no later answer had confirmed when their connection ended.
    pub unconfirmed_qos0: u64,
    /// Acknowledgements that were given after their connection had ended, and were not sent there.
    /// If the broker repeats the message, they are sent on the new connection.
    pub late_acknowledgements: u64,
    /// Messages left with the broker.
    pub left: u64,
    /// Messages admitted for publishing.
    pub admitted: u64,
    /// Answers received, including refusals; for QoS 0, messages written.
    pub answered: u64,
    /// Answers that were refusals.
    pub refused: u64,
    /// Messages whose connection ended before their answer.
    pub unanswered: u64,
    /// Messages sent with a lower QoS, because the broker does not support a higher one.
    pub qos_downgraded: u64,
    /// Messages sent without their retain flag, because the broker does not support retained
    /// messages.
    pub retain_stripped: u64,
}

/// Counts a connection of a session as open until this guard is dropped.
#[derive(Debug)]
pub(crate) struct ConnectedGuard {
    counters: Arc<Counters>,
    begun: bool,
}

impl ConnectedGuard {
    pub(crate) const fn new(counters: Arc<Counters>) -> Self {
        Self {
            counters,
            begun: false,
        }
    }

    /// The broker has accepted the connection.
    pub(crate) fn begins(&mut self) {
        self.counters.connects.add(1);
        if !std::mem::replace(&mut self.begun, true) {
            self.counters.standing.fetch_add(1, Ordering::Relaxed);
        }
    }
}

impl Drop for ConnectedGuard {
    fn drop(&mut self) {
        if self.begun {
            self.counters.standing.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

macro_rules! counters {
    ($($name:ident),+ $(,)?) => {
        /// The live counters behind [`SessionStats`].
        #[derive(Debug, Default)]
        pub(crate) struct Counters {
            /// The number of open connections. It can be more than one for a moment, if a new
            /// connection begins while the task of the old one is still ending.
            standing: AtomicU64,
            client_id: Mutex<String>,
            outage: Mutex<Option<Outage>>,
            pub(crate) certificate_expiry: Instant,
            $(pub(crate) $name: Counter,)+
        }

        impl Counters {
            /// The client id of the connection: the configured one, or the one that the broker
            /// assigned.
            pub(crate) fn client_id(&self) -> String {
                let client_id = self.client_id.lock();
                client_id.unwrap_or_else(PoisonError::into_inner).clone()
            }

            pub(crate) fn connected_as(&self, client_id: &str) {
                let mut known = self.client_id.lock().unwrap_or_else(PoisonError::into_inner);
                client_id.clone_into(&mut known);
            }

            /// Why there is no connection.
            pub(crate) fn outage(&self) -> Option<Outage> {
                self.outage.lock().unwrap_or_else(PoisonError::into_inner).clone()
            }

            /// Changes the information about the outage.
            pub(crate) fn change_outage(&self, change: impl FnOnce(&mut Option<Outage>)) {
                change(&mut self.outage.lock().unwrap_or_else(PoisonError::into_inner));
            }

            /// Counts the answer to an admitted message.
            pub(crate) fn told(&self, answer: &Answer) {
                match answer {
                    Answer::Answered { by, code, .. } => {
                        self.answered.add(1);
                        let accepted = Verdict::of(*by, *code) == Verdict::Accepted;
                        self.refused.add(u64::from(!accepted));
                    }
                    _ => self.unanswered.add(1),
                }
            }

            /// Counts a repeated message that was recognised and not handed out again.
            pub(crate) fn recognised(&self) {
                self.received.add(1);
                self.redelivered.add(1);
                self.redeliveries_recognised.add(1);
            }

            pub(crate) fn snapshot(&self) -> SessionStats {
                SessionStats {
                    connected: self.standing.load(Ordering::Relaxed) > 0,
                    certificate_expiry: self.certificate_expiry.get(),
                    $($name: self.$name.get(),)+
                }
            }
        }
    };
}

counters!(
    connects,
    connect_failures,
    connection_losses,
    takeovers,
    suspected_collisions,
    sessions_lost,
    answer_timeouts,
    invalid_topics,
    invalid_properties,
    too_large,
    odd_packets,
    properties_lost,
    refused_subscriptions,
    downgraded_subscriptions,
    leftover_subscriptions,
    received,
    redelivered,
    redeliveries_recognised,
    dropped_qos0,
    unconfirmed_qos0,
    late_acknowledgements,
    left,
    admitted,
    answered,
    refused,
    unanswered,
    qos_downgraded,
    retain_stripped,
);

/// A single number, independent of the other counters.
#[derive(Debug, Default)]
pub(crate) struct Counter(AtomicU64);

impl Counter {
    pub(crate) fn add(&self, more: u64) {
        self.0.fetch_add(more, Ordering::Relaxed);
    }

    pub(crate) fn set(&self, value: u64) {
        self.0.store(value, Ordering::Relaxed);
    }

    fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// An instant that may not be known.
#[derive(Debug, Default)]
pub(crate) struct Instant(AtomicU64);

impl Instant {
    pub(crate) fn set(&self, instant: Option<Timestamp>) {
        // 0 means unknown.
        let millis = instant.map_or(0, Timestamp::as_millis);
        self.0.store(millis, Ordering::Relaxed);
    }

    fn get(&self) -> Option<Timestamp> {
        let millis = self.0.load(Ordering::Relaxed);
        (millis != 0).then(|| Timestamp::from_millis(millis))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_late_end_of_a_connection_does_not_hide_the_next_one() {
        let counters = Arc::new(Counters::default());
        let connected = || counters.snapshot().connected;
        drop(ConnectedGuard::new(counters.clone()));
        assert!(!connected());
        let mut first = ConnectedGuard::new(counters.clone());
        first.begins();
        let mut second = ConnectedGuard::new(counters.clone());
        second.begins();
        drop(first);
        assert!(connected());
        drop(second);
        assert!(!connected());
        assert_eq!(counters.snapshot().connects, 2);
    }
}
