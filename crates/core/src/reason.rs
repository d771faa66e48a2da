//! Why a message was not accepted: the broker's reason codes and the bridge's own.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

/// A reason code as a broker sent it, MQTT 5 §2.4. Codes below 0x80 mean success.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ReasonCode(u8);

impl ReasonCode {
    /// 0x00, success.
    pub const SUCCESS: Self = Self(0x00);
    /// 0x10, accepted, although no client is subscribed to the topic.
    pub const NO_MATCHING_SUBSCRIBERS: Self = Self(0x10);
    /// 0x81, the packet does not conform to the standard.
    pub const MALFORMED_PACKET: Self = Self(0x81);
    /// 0x87, the client is not permitted to do this at the moment.
    pub const NOT_AUTHORIZED: Self = Self(0x87);
    /// 0x8E, another client connected with our client id.
    pub const SESSION_TAKEN_OVER: Self = Self(0x8E);
    /// 0x91, the packet identifier is in use.
    pub const PACKET_IDENTIFIER_IN_USE: Self = Self(0x91);
    /// 0x92, the packet identifier is not known.
    pub const PACKET_IDENTIFIER_NOT_FOUND: Self = Self(0x92);
    /// 0x97, an implementation or administrative limit was exceeded.
    pub const QUOTA_EXCEEDED: Self = Self(0x97);
    /// 0x9A, retained messages are not supported.
    pub const RETAIN_NOT_SUPPORTED: Self = Self(0x9A);
    /// 0x9B, this QoS is not supported.
    pub const QOS_NOT_SUPPORTED: Self = Self(0x9B);
    /// 0x9E, shared subscriptions are not supported.
    pub const SHARED_SUBSCRIPTIONS_NOT_SUPPORTED: Self = Self(0x9E);
    /// 0xA2, subscriptions with wildcards are not supported.
    pub const WILDCARD_SUBSCRIPTIONS_NOT_SUPPORTED: Self = Self(0xA2);

    /// The reason code with this value; the standard need not define it.
    pub const fn new(code: u8) -> Self {
        Self(code)
    }

    /// The value as a byte.
    pub const fn get(self) -> u8 {
        self.0
    }

    /// Whether the code means that the request failed: 0x80 and above, MQTT 5 §2.4.
    pub const fn is_refusal(self) -> bool {
        self.0 >= 0x80
    }

    /// The name from the standard in `snake_case`, if the standard defines the code.
    const fn name(self) -> Option<&'static str> {
        Some(match self.0 {
            0x00 => "success",
            0x10 => "no_matching_subscribers",
            0x80 => "unspecified_error",
            0x81 => "malformed_packet",
            0x82 => "protocol_error",
            0x83 => "implementation_specific_error",
            0x84 => "unsupported_protocol_version",
            0x85 => "client_identifier_not_valid",
            0x86 => "bad_user_name_or_password",
            0x87 => "not_authorized",
            0x88 => "server_unavailable",
            0x89 => "server_busy",
            0x8A => "banned",
            0x8B => "server_shutting_down",
            0x8C => "bad_authentication_method",
            0x8D => "keep_alive_timeout",
            0x8E => "session_taken_over",
            0x8F => "topic_filter_invalid",
            0x90 => "topic_name_invalid",
            0x91 => "packet_identifier_in_use",
            0x92 => "packet_identifier_not_found",
            0x93 => "receive_maximum_exceeded",
            0x94 => "topic_alias_invalid",
            0x95 => "packet_too_large",
            0x96 => "message_rate_too_high",
            0x97 => "quota_exceeded",
            0x98 => "administrative_action",
            0x99 => "payload_format_invalid",
            0x9A => "retain_not_supported",
            0x9B => "qos_not_supported",
            0x9C => "use_another_server",
            0x9D => "server_moved",
            0x9E => "shared_subscriptions_not_supported",
            0x9F => "connection_rate_exceeded",
            0xA0 => "maximum_connect_time",
            0xA1 => "subscription_identifiers_not_supported",
            0xA2 => "wildcard_subscriptions_not_supported",
            _ => return None,
        })
    }
}

impl fmt::Display for ReasonCode {
    /// The name from the standard in `snake_case`, or `unknown_0x…`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.name() {
            Some(name) => f.write_str(name),
            None => write!(f, "unknown_0x{:02x}", self.0),
        }
    }
}

impl fmt::Debug for ReasonCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self} (0x{:02X})", self.0)
    }
}

/// Why a destination that has no MQTT reason codes refuses a message. Its own words are kept beside
/// this.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Refusal {
    /// The access rules do not allow the message. The rules may change.
    Forbidden,
    /// The path, topic or partition does not exist.
    NotFound,
    /// The message is too large.
    TooLarge,
    /// Something else is wrong with the message.
    Rejected,
}

/// Why the bridge has given up a message, as shown in dead letters and in the metric label
/// `reason`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Reason {
    /// The broker refused the message with this code.
    Broker(ReasonCode),
    /// The message is larger than the broker's Maximum Packet Size.
    PacketTooLarge,
    /// The topic is not valid for publishing.
    TopicInvalid,
    /// The message is retained, but the broker does not support retained messages.
    RetainUnavailable,
    /// The QoS is above the broker's Maximum QoS, and the binding does not lower it.
    QosUnavailable,
    /// The connection ended each time this message was sent, while other messages were delivered
    /// (I06).
    SuspectedRefusal,
    /// Like [`Reason::SuspectedRefusal`], for a message that is larger than all accepted ones, or that
    /// needs longer than the keep-alive. Later messages of its topic pass it while it is deferred (I36).
    SuspectedTooLarge,
    /// The message expired while it waited.
    Expired,
    /// A step of the route or the binding failed on the message.
    StepFailed,
    /// The destination failed on the message without a verdict, as often as the binding allows.
    RetriesExhausted,
    /// The binding was removed from the configuration, which says that its messages become dead
    /// letters.
    BindingRemoved,
    /// The message has passed through as many bridges as the binding allows.
    TooManyHops,
    /// An operator gave up the message while it waited.
    GivenUpByOperator,
    /// A destination that is not an MQTT broker refused the message.
    Refused(Refusal),
    /// The destination failed on the message without a verdict.
    DestinationFailed,
    /// The route unpacks bundles, and this message is not a valid one.
    InvalidBundle,
    /// No route takes the topic of the message, or the message is not valid MQTT.
    Unrouted,
    /// A step has put the time of arrival into the message, and the clock was corrected while it waited.
    ClockCorrected,
}

/// The names of all reasons that are not reason codes of a broker. A new reason needs a line here.
const LOCAL: [(Reason, &str); 20] = [
    // The broker's code 0x95 has the same name on purpose: cause and remedy are the same.
    (Reason::PacketTooLarge, "packet_too_large"),
    (Reason::TopicInvalid, "topic_invalid"),
    (Reason::RetainUnavailable, "retain_unavailable"),
    (Reason::QosUnavailable, "qos_unavailable"),
    (Reason::SuspectedRefusal, "suspected_refusal"),
    (Reason::SuspectedTooLarge, "suspected_too_large"),
    (Reason::Expired, "expired"),
    (Reason::StepFailed, "step_failed"),
    (Reason::RetriesExhausted, "retries_exhausted"),
    (Reason::BindingRemoved, "binding_removed"),
    (Reason::TooManyHops, "too_many_hops"),
    (Reason::GivenUpByOperator, "given_up_by_operator"),
    (Reason::Refused(Refusal::Forbidden), "forbidden"),
    (Reason::Refused(Refusal::NotFound), "not_found"),
    (Reason::Refused(Refusal::TooLarge), "too_large"),
    (Reason::Refused(Refusal::Rejected), "rejected"),
    (Reason::DestinationFailed, "destination_failed"),
    (Reason::InvalidBundle, "invalid_bundle"),
    (Reason::Unrouted, "unrouted"),
    (Reason::ClockCorrected, "clock_corrected"),
];

impl Reason {
    /// All reasons that are not reason codes of a broker.
    pub fn local() -> impl Iterator<Item = Self> {
        LOCAL.iter().map(|(reason, _)| *reason)
    }

    /// The name in `snake_case`, as shown in metrics, logs and the API.
    pub fn as_str(&self) -> Cow<'static, str> {
        if let Self::Broker(code) = self {
            return code
                .name()
                .map_or_else(|| Cow::Owned(code.to_string()), Cow::Borrowed);
        }
        let name = LOCAL.iter().find(|(reason, _)| reason == self);
        Cow::Borrowed(name.map_or("unspecified_error", |(_, name)| name))
    }

    /// The broker's reason code, if the broker refused the message.
    pub const fn code(&self) -> Option<ReasonCode> {
        match self {
            Self::Broker(code) => Some(*code),
            _ => None,
        }
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.as_str())
    }
}

/// A text that is not the name of a reason.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "unknown reason {0:?}: use the name of an MQTT reason code, such as not_authorized or \
     quota_exceeded, or one of {names}",
    names = LOCAL.map(|(_, name)| name).join(", ")
)]
pub struct UnknownReason(String);

impl FromStr for Reason {
    type Err = UnknownReason;

    /// Parses the output of [`Reason::as_str`]. `packet_too_large` becomes
    /// [`Reason::PacketTooLarge`].
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if let Some((reason, _)) = LOCAL.iter().find(|(_, name)| *name == text) {
            return Ok(*reason);
        }
        (0..=u8::MAX)
            .map(ReasonCode::new)
            .find(|code| code.to_string() == text)
            .map(Self::Broker)
            .ok_or_else(|| UnknownReason(text.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_reason_reads_back_by_its_name() {
        for code in 0..=u8::MAX {
            let name = Reason::Broker(ReasonCode::new(code)).as_str();
            assert_eq!(name.parse::<Reason>().unwrap().as_str(), name);
            assert!(
                name.chars()
                    .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_')
            );
        }
        for (reason, name) in LOCAL {
            assert_eq!(name.parse::<Reason>(), Ok(reason));
        }
        let unknown = "nonsense".parse::<Reason>().unwrap_err().to_string();
        assert!(
            unknown.contains("expired, "),
            "the error lists the reasons: {unknown}"
        );
    }

    #[test]
    fn a_code_that_the_standard_does_not_know_keeps_its_number() {
        assert_eq!(ReasonCode::new(0xE5).to_string(), "unknown_0xe5");
        assert!(ReasonCode::new(0xE5).is_refusal());
        assert!(!ReasonCode::new(0x7f).is_refusal());
    }
}
