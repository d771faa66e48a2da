//! Frees the packet ids that an earlier process has left in a session that the broker keeps.
//!
//! A broker remembers the id of a QoS 2 message until it gets the PUBREL. It takes another message
//! with this id for a repetition: it acknowledges the message and drops it (MQTT 5 §4.3.3). A new
//! process does not know these ids. So it sends a PUBREL for each id that it may use, before its
//! first QoS 2 message.
//!
//! In MQTT 3.1.1 a broker cannot say that it lacks QoS 2. RabbitMQ 3.10 accepts such messages as
//! QoS 1, and reads nothing more after a PUBREL. A ping just before the PUBREL packets tells this
//! from an outage.

use std::time::Duration;

use crate::Protocol;

/// After this many connections in a row that ended without the answers, a broker of MQTT 3.1.1 is
/// taken for one that closes on a PUBREL.
const MAX_ATTEMPTS: u8 = 3;
/// How long a broker may be silent between the answer to the ping and the first PUBCOMP.
pub(crate) const RELEASE_TIMEOUT: Duration = Duration::from_secs(2);

/// Whether the broker may have QoS 2 exchanges that this client does not know.
#[derive(Debug, Default)]
pub(crate) struct UnknownIds {
    /// On how many more connections the ids are released; 0 if there is nothing to release.
    attempts_left: u8,
    /// How many PUBCOMP packets are missing on this connection.
    unanswered: u16,
    /// The request number of the ping before the PUBREL packets, until the first PUBCOMP.
    ping: Option<u64>,
    /// The PUBREL packets were sent on some connection.
    was_tried: bool,
}

impl UnknownIds {
    /// For a session whose past the client does not know.
    pub(crate) const fn new(session_present: bool) -> Self {
        Self {
            attempts_left: if session_present { MAX_ATTEMPTS } else { 0 },
            unanswered: 0,
            ping: None,
            was_tried: false,
        }
    }

    /// Whether the ids have to be released before the next QoS 2 message.
    pub(crate) const fn is_due(&self) -> bool {
        self.attempts_left > 0 && self.unanswered == 0
    }

    /// Records `count` PUBREL packets, and the ping before them.
    pub(crate) const fn released(&mut self, count: u16, ping: Option<u64>) {
        (self.unanswered, self.ping, self.was_tried) = (count, ping, true);
    }

    pub(crate) const fn was_tried(&self) -> bool {
        self.was_tried
    }

    pub(crate) const fn is_releasing(&self) -> bool {
        self.attempts_left > 0 && self.unanswered > 0
    }

    /// The ping behind which the broker has not answered anything yet.
    pub(crate) const fn ping(&self) -> Option<u64> {
        self.ping
    }

    /// The broker does not know the packet PUBREL, so it has no ids to release.
    pub(crate) const fn give_up(&mut self) {
        // The end of this connection counts as the last attempt.
        self.attempts_left = 1;
    }

    /// A PUBCOMP has arrived that belongs to no message. Returns whether it was expected.
    pub(crate) const fn completed(&mut self) -> bool {
        let is_expected = self.unanswered > 0;
        if self.unanswered == 1 {
            self.passed();
        }
        (self.unanswered, self.ping) = (self.unanswered.saturating_sub(1), None);
        is_expected
    }

    /// The broker has answered a packet behind all PUBREL packets, so it has read them.
    pub(crate) const fn passed(&mut self) {
        if self.unanswered > 0 {
            (self.attempts_left, self.ping) = (0, None);
        }
    }

    /// The connection has ended. Returns whether the broker may not have read the PUBREL packets.
    pub(crate) const fn interrupted(&mut self, protocol: Protocol) -> bool {
        let was_releasing = self.is_releasing();
        if was_releasing && matches!(protocol, Protocol::V311) {
            self.attempts_left -= 1;
        }
        (self.unanswered, self.ping) = (0, None);
        was_releasing
    }
}
