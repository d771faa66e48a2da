//! The counters of a session.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bridge_core::{Answer, Outage, Verdict};
use bridge_transport_kit::{SessionBytes, SessionStats};
use parking_lot::Mutex;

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
            self.counters
                .open_connections
                .fetch_add(1, Ordering::Relaxed);
        }
    }
}

impl Drop for ConnectedGuard {
    fn drop(&mut self) {
        if self.begun {
            self.counters
                .open_connections
                .fetch_sub(1, Ordering::Relaxed);
        }
    }
}

macro_rules! counters {
    ($($name:ident),+ $(,)?) => {
        /// The running counters behind [`SessionStats`].
        #[derive(Debug, Default)]
        pub(crate) struct Counters {
            /// The number of open connections. It can be more than one for a moment, if a new
            /// connection begins while the task of the old one is still ending.
            open_connections: AtomicU64,
            client_id: Mutex<String>,
            outage: Mutex<Option<Outage>>,
            pub(crate) sent_bytes: Counter,
            pub(crate) received_bytes: Counter,
            /// The received messages, without the retained ones that a subscription has caused.
            pub(crate) received_published: Counter,
            /// The messages of a running fetch that found no room. They are not among `dropped_qos0`.
            pub(crate) dropped_replays: Counter,
            $(pub(crate) $name: Counter,)+
        }

        impl Counters {
            /// The client id of the connection: the configured one, or the one that the broker
            /// assigned.
            pub(crate) fn client_id(&self) -> String {
                                self.client_id.lock().clone()
            }

            pub(crate) fn connected_as(&self, client_id: &str) {
                let mut known = self.client_id.lock();
                client_id.clone_into(&mut known);
            }

            /// Why there is no connection.
            pub(crate) fn outage(&self) -> Option<Outage> {
                self.outage.lock().clone()
            }

            /// Changes the information about the outage.
            pub(crate) fn change_outage(&self, change: impl FnOnce(&mut Option<Outage>)) {
                change(&mut self.outage.lock());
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

            /// The counters of two connections together. They count as connected if both are.
            pub(crate) fn sum(a: &SessionStats, b: &SessionStats) -> SessionStats {
                SessionStats {
                    connected: a.connected && b.connected,
                    bytes: a.bytes.zip(b.bytes).map(|(a, b)| SessionBytes {
                        sent: a.sent + b.sent,
                        received: a.received + b.received,
                    }),
                    $($name: a.$name + b.$name,)+
                    ..*a
                }
            }

            pub(crate) fn snapshot(&self) -> SessionStats {
                SessionStats {
                    refused_requests: 0,
                    connected: self.open_connections.load(Ordering::Relaxed) > 0,
                    bytes: Some(SessionBytes {
                        sent: self.sent_bytes.get(),
                        received: self.received_bytes.get(),
                    }),
                    // MQTT does not tell a client which messages its broker has dropped.
                    deleted_unread: 0,
                    possible_gaps: 0,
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
    broker_dropped,
    destination_dropped,
    answer_timeouts,
    overlap_copies,
    echoes,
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
    dropped_overflow,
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

    pub(crate) fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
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
