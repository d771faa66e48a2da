//! Frees the packet ids that an earlier process has left in a session that the broker keeps.
//!
//! A broker remembers the id of a QoS 2 message until it gets the PUBREL. It takes another message
//! with this id for a repetition: it acknowledges the message and drops it (MQTT 5 §4.3.3). A new
//! process does not know these ids. So it sends a PUBREL for each id that it may use, before its
//! first QoS 2 message. A client that publishes no QoS 2 sends none, because some brokers do not
//! know this packet.

use std::ops::RangeInclusive;

use crate::Protocol;

/// After this many connections in a row that ended without the answers, a broker of MQTT 3.1.1 is
/// taken for one without QoS 2. RabbitMQ 3.10 accepts such messages as QoS 1, and closes on a PUBREL.
const MAX_ATTEMPTS: u8 = 3;

/// Whether the broker may have QoS 2 exchanges that this client does not know.
#[derive(Debug, Default)]
pub(crate) struct UnknownIds {
    /// On how many more connections the ids are released; 0 if there is nothing to release.
    attempts_left: u8,
    /// How many PUBCOMP packets are missing on this connection.
    unanswered: u16,
}

impl UnknownIds {
    /// For a session whose past the client does not know.
    pub(crate) const fn new(session_present: bool) -> Self {
        Self {
            attempts_left: if session_present { MAX_ATTEMPTS } else { 0 },
            unanswered: 0,
        }
    }

    /// The ids up to `last` that need a PUBREL now.
    pub(crate) const fn release(&mut self, last: u16) -> RangeInclusive<u16> {
        let is_due = self.attempts_left > 0 && self.unanswered == 0;
        let count = if is_due { last } else { 0 };
        self.unanswered += count;
        1..=count
    }

    pub(crate) const fn is_releasing(&self) -> bool {
        self.attempts_left > 0 && self.unanswered > 0
    }

    /// A PUBCOMP has arrived that belongs to no message. Returns whether it was expected.
    pub(crate) const fn completed(&mut self) -> bool {
        let is_expected = self.unanswered > 0;
        if self.unanswered == 1 {
            self.passed();
        }
        self.unanswered = self.unanswered.saturating_sub(1);
        is_expected
    }

    /// The broker has answered a packet behind all PUBREL packets, so it has read them.
    pub(crate) const fn passed(&mut self) {
        if self.unanswered > 0 {
            self.attempts_left = 0;
        }
    }

    /// The connection has ended. Returns whether the broker may not have read the PUBREL packets.
    pub(crate) const fn interrupted(&mut self, protocol: Protocol) -> bool {
        let was_releasing = self.is_releasing();
        // In MQTT 5, a broker without QoS 2 says so in its CONNACK.
        if was_releasing && matches!(protocol, Protocol::V311) {
            self.attempts_left -= 1;
        }
        self.unanswered = 0;
        was_releasing
    }
}
