//! The meaning of a broker's answer for one message. It depends only on the reason code (I01).

mod table;

use crate::{ReasonCode, Refusal};

/// The meaning of a broker's answer for one message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Verdict {
    /// The broker has accepted the message.
    Accepted,
    /// The broker will never accept the message: it would refuse it again.
    RefusedForGood,
    /// The broker may accept the message later; nothing is wrong with it.
    RefusedForNow,
    /// The access rules of the broker do not allow the message. The rules may change, so a retry
    /// may succeed.
    RefusedByPolicy,
}

/// The packet with which a broker answered a PUBLISH.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum AckPacket {
    /// None, because QoS 0 has no answer: the message was written to the socket.
    Written,
    /// PUBACK, for QoS 1.
    PubAck,
    /// PUBREC, for QoS 2, with a reason code that ends the exchange.
    PubRec,
    /// PUBCOMP, for QoS 2, after a PUBREC that accepted the message.
    PubComp,
}

/// The meaning of the reason code in a DISCONNECT for the connection. It says nothing about a
/// message, because a DISCONNECT names none (I01).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum DisconnectClass {
    /// The broker stops or cannot serve us at the moment: the session connects again.
    Passing,
    /// Another client connected with our client id.
    TakenOver,
    /// The broker rejected a packet that we sent. If it was a message, sending it again ends the
    /// connection again: see I06.
    Packet,
    /// The broker rejects this client; a person has to act.
    Unwanted,
}

impl Verdict {
    /// The verdict for reason code `code` in the packet `by`. It comes from the table of
    /// [`ReasonCode::rule`], with two exceptions.
    ///
    /// The first exception is PUBCOMP. It follows a PUBREC that accepted the message: with that
    /// PUBREC the broker is responsible for the message (MQTT 5 §4.3.3), and the sender has to
    /// forget it. A PUBCOMP with 0x92 (packet identifier not found) only says that the broker no
    /// longer knows the exchange, not that it did not get the message. If this counted as a
    /// refusal, a retry or a redrive of the dead letter would deliver the message twice. The second
    /// exception is QoS 0, which has no answer.
    pub const fn of(by: AckPacket, code: ReasonCode) -> Self {
        match by {
            AckPacket::PubAck | AckPacket::PubRec => code.rule().verdict,
            AckPacket::PubComp | AckPacket::Written => Self::Accepted,
        }
    }

    /// What happens to the message after this verdict on `path` (I03, I04).
    pub const fn disposition(self, path: DeliveryPath) -> Disposition {
        match (self, path) {
            (Self::Accepted, _) => Disposition::Delivered,
            (Self::RefusedForGood, _) | (Self::RefusedByPolicy, DeliveryPath::Live) => {
                Disposition::DeadLetter
            }
            (Self::RefusedByPolicy, DeliveryPath::Queue) => Disposition::Defer,
            (Self::RefusedForNow, _) => Disposition::Keep,
        }
    }
}

impl From<Refusal> for Verdict {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Forbidden => Self::RefusedByPolicy,
            Refusal::NotFound | Refusal::TooLarge | Refusal::Rejected => Self::RefusedForGood,
        }
    }
}

/// How the bridge interprets a reason code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReasonCodeRule {
    /// The meaning in PUBACK and PUBREC.
    pub verdict: Verdict,
    /// The meaning in DISCONNECT.
    pub closing: DisconnectClass,
    /// The source of the rule: a section of MQTT 5, with our interpretation.
    pub source: &'static str,
}

/// The path on which a message was sent to the broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum DeliveryPath {
    /// The live path: the message has just arrived and is not yet acknowledged to the source.
    Live,
    /// The queue path: the message came from the queue.
    Queue,
}

/// What happens to a message after its verdict.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Disposition {
    /// The message is delivered.
    Delivered,
    /// The message becomes a dead letter.
    DeadLetter,
    /// The message is deferred: the bridge retries it for a limited time.
    Defer,
    /// On the queue path, the message stays in the queue; on the live path, it is put there.
    Keep,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i03_every_code_of_puback_and_pubrec_has_its_verdict() {
        for by in [AckPacket::PubAck, AckPacket::PubRec] {
            for byte in 0..=u8::MAX {
                let expected = match byte {
                    0x00..=0x7f => Verdict::Accepted,
                    0x87 => Verdict::RefusedByPolicy,
                    0x91 | 0x97 => Verdict::RefusedForNow,
                    _ => Verdict::RefusedForGood,
                };
                let code = ReasonCode::new(byte);
                assert_eq!(Verdict::of(by, code), expected, "{by:?} {code:?}");
            }
        }
    }

    #[test]
    fn i03_a_pubcomp_cannot_refuse_a_message_that_a_pubrec_has_accepted() {
        for byte in 0..=u8::MAX {
            let code = ReasonCode::new(byte);
            let verdict = Verdict::of(AckPacket::PubComp, code);
            assert_eq!(verdict, Verdict::Accepted, "{code:?}");
        }
    }

    #[test]
    fn i17_exactly_one_reason_code_means_takeover() {
        let taken = |byte: &u8| ReasonCode::new(*byte).rule().closing == DisconnectClass::TakenOver;
        assert_eq!((0..=u8::MAX).filter(taken).collect::<Vec<_>>(), [0x8E]);
    }

    #[test]
    fn every_code_that_the_standard_names_has_a_rule_of_its_own_with_its_source() {
        for byte in 0x80..=u8::MAX {
            let code = ReasonCode::new(byte);
            let known = !code.to_string().starts_with("unknown_");
            assert_eq!(
                code.rule() != ReasonCode::new(0xFF).rule(),
                known,
                "{code:?}"
            );
            assert!(code.rule().source.contains('§'), "{code:?}");
        }
    }

    #[test]
    fn i04_a_refusal_on_the_live_path_is_dead_lettered_where_it_happens() {
        use Verdict::{Accepted, RefusedByPolicy, RefusedForGood, RefusedForNow};
        for (verdict, live, queue) in [
            (Accepted, Disposition::Delivered, Disposition::Delivered),
            (
                RefusedForGood,
                Disposition::DeadLetter,
                Disposition::DeadLetter,
            ),
            (RefusedByPolicy, Disposition::DeadLetter, Disposition::Defer),
            (RefusedForNow, Disposition::Keep, Disposition::Keep),
        ] {
            assert_eq!(verdict.disposition(DeliveryPath::Live), live);
            assert_eq!(verdict.disposition(DeliveryPath::Queue), queue);
        }
    }
}
