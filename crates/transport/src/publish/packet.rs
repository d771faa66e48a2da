//! Checks whether a message can be sent to a broker at all (I05), and adapts it to the limits of
//! the broker.

use bridge_core::{ConnectionLimits, LocalRefusal, Message, QoS};
use bridge_mqtt::{Protocol, fits, publish_size};

use crate::{QosUnavailable, RetainUnavailable};

/// The largest packet in MQTT, whose length field has at most four bytes: MQTT 5 §1.5.5.
const MAX_PACKET: u64 = 1 + 4 + 268_435_455;

/// What happens to messages with a QoS or retain flag that the broker does not support.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DowngradePolicies {
    pub(crate) qos: QosUnavailable,
    pub(crate) retain: RetainUnavailable,
}

/// How a message was adapted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Downgrades {
    /// The QoS was lowered.
    pub(crate) qos: bool,
    /// The retain flag was removed.
    pub(crate) retain: bool,
}

/// Lowers the QoS and removes the retain flag of `message` if the broker does not support them and
/// the policies allow it.
pub(crate) fn adapt(
    message: &mut Message,
    limits: &ConnectionLimits,
    policies: DowngradePolicies,
) -> Downgrades {
    let may_lower = match policies.qos {
        QosUnavailable::Refuse => false,
        QosUnavailable::DowngradeTo1 => limits.maximum_qos > QoS::AtMostOnce,
        QosUnavailable::Downgrade => true,
    };
    let given_up = Downgrades {
        qos: message.qos > limits.maximum_qos && may_lower,
        retain: message.retain
            && !limits.retain_available
            && policies.retain == RetainUnavailable::Strip,
    };
    if given_up.qos {
        message.qos = limits.maximum_qos;
    }
    message.retain &= !given_up.retain;
    given_up
}

/// Checks whether `message` can be published to a broker with these limits.
pub(crate) fn check(
    protocol: Protocol,
    message: &Message,
    limits: &ConnectionLimits,
) -> Result<(), LocalRefusal> {
    if !fits(&message.properties) {
        return Err(LocalRefusal::PropertyInvalid);
    }
    let maximum = limits
        .maximum_packet_size
        .map_or(MAX_PACKET, |maximum| u64::from(maximum).min(MAX_PACKET));
    let size = publish_size(protocol, message) as u64;
    if size > maximum {
        return Err(LocalRefusal::PacketTooLarge { size, maximum });
    }
    if message.retain && !limits.retain_available {
        return Err(LocalRefusal::RetainUnavailable);
    }
    if message.qos > limits.maximum_qos {
        return Err(LocalRefusal::QosUnavailable {
            maximum: limits.maximum_qos,
        });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use bridge_core::Topic;

    use super::*;

    #[test]
    fn a_message_is_only_adapted_as_the_policies_allow() {
        let limits = ConnectionLimits {
            window: 1,
            connections: 1,
            maximum_packet_size: None,
            maximum_qos: QoS::AtLeastOnce,
            retain_available: false,
        };
        let mut asked = Message::new(Topic::parse("t").unwrap(), "x");
        (asked.qos, asked.retain) = (QoS::ExactlyOnce, true);
        let adapted = |qos, retain| {
            let mut message = asked.clone();
            let given_up = adapt(&mut message, &limits, DowngradePolicies { qos, retain });
            (given_up, check(Protocol::V5, &message, &limits))
        };
        let give_up = |qos, retain| Downgrades { qos, retain };
        assert_eq!(
            adapted(QosUnavailable::Downgrade, RetainUnavailable::Strip),
            (give_up(true, true), Ok(()))
        );
        assert_eq!(
            adapted(QosUnavailable::Downgrade, RetainUnavailable::Refuse),
            (give_up(true, false), Err(LocalRefusal::RetainUnavailable))
        );
        let maximum = QoS::AtLeastOnce;
        assert_eq!(
            adapted(QosUnavailable::Refuse, RetainUnavailable::Strip),
            (
                give_up(false, true),
                Err(LocalRefusal::QosUnavailable { maximum })
            )
        );
    }

    #[test]
    fn a_message_within_the_limits_is_not_changed() {
        let limits = ConnectionLimits {
            window: 1,
            connections: 1,
            maximum_packet_size: None,
            maximum_qos: QoS::AtLeastOnce,
            retain_available: false,
        };
        let mut message = Message::new(Topic::parse("t").unwrap(), "x");
        let before = message.clone();
        let policies = DowngradePolicies {
            qos: QosUnavailable::Downgrade,
            retain: RetainUnavailable::Strip,
        };
        assert_eq!(
            adapt(&mut message, &limits, policies),
            Downgrades::default()
        );
        assert_eq!(message, before);
    }
}
