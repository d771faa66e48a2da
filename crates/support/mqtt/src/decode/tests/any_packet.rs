//! Random packets of a broker are decoded correctly, however the bytes are split.

use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;

use super::*;
use crate::arbitrary::{self, data, message, protocol, supported_part, text};

/// A packet as the testkit writes it, and the expected result.
type Pair = (codec::RawPacket, Packet);

fn publish(protocol: Protocol) -> impl Strategy<Value = Pair> {
    let ids = prop_oneof![Just(Vec::new()), vec(1_u32..1 << 28, 1..3)];
    (message(), 1..u16::MAX, any::<bool>(), ids).prop_map(move |(message, packet_id, dup, ids)| {
        let mut said = arbitrary::publish(&message, packet_id);
        said.dup = dup;
        // These properties belong to the subscription and not to the message.
        said.properties
            .extend(ids.iter().copied().map(RawProperty::SubscriptionId));
        let read = Publish {
            packet_id: said.id,
            qos: message.qos,
            dup,
            subscription_ids: if protocol == Protocol::V5 {
                ids
            } else {
                Vec::new()
            },
            content: Ok(supported_part(protocol, &message)),
        };
        (codec::RawPacket::Publish(said), Packet::Publish(read))
    })
}

/// Random properties with the expected reason string.
fn words() -> impl Strategy<Value = (Vec<RawProperty>, Option<String>)> {
    (option::of(text()), vec((text(), text()), 0..3)).prop_map(|(reason, pairs)| {
        let mut properties: Vec<_> = pairs.into_iter().map(RawProperty::User).collect();
        properties.extend(reason.clone().map(RawProperty::ReasonString));
        (properties, reason)
    })
}

fn answer(protocol: Protocol) -> impl Strategy<Value = Pair> {
    let kinds = prop_oneof![
        Just((codec::RawAckKind::PubAck, AckKind::PubAck)),
        Just((codec::RawAckKind::PubRec, AckKind::PubRec)),
        Just((codec::RawAckKind::PubRel, AckKind::PubRel)),
        Just((codec::RawAckKind::PubComp, AckKind::PubComp)),
    ];
    (kinds, any::<u16>(), any::<u8>(), words()).prop_map(
        move |((theirs, kind), id, code, (properties, reason_string))| {
            let said = codec::RawAck {
                kind: theirs,
                id,
                code,
                properties,
            };
            let on_5 = protocol == Protocol::V5;
            let read = Ack {
                kind,
                packet_id: id,
                code: ReasonCode::new(if on_5 { code } else { 0 }),
                reason_string: reason_string.filter(|_| on_5),
            };
            (codec::RawPacket::Ack(said), Packet::Ack(read))
        },
    )
}

fn granted(protocol: Protocol) -> impl Strategy<Value = Pair> {
    let codes = vec(any::<u8>(), 1..9);
    (any::<bool>(), any::<u16>(), codes, words()).prop_map(
        move |(subscribed, id, codes, (properties, reason_string))| {
            let on_5 = protocol == Protocol::V5;
            let said = codec::RawSubAck {
                id,
                properties,
                codes: codes.clone(),
            };
            let has_codes = subscribed || on_5;
            let read = SubAck {
                packet_id: id,
                codes: codes
                    .into_iter()
                    .filter(|_| has_codes)
                    .map(ReasonCode::new)
                    .collect(),
                reason_string: reason_string.filter(|_| on_5),
            };
            if subscribed {
                (codec::RawPacket::SubAck(said), Packet::SubAck(read))
            } else {
                (codec::RawPacket::UnsubAck(said), Packet::UnsubAck(read))
            }
        },
    )
}

fn disconnect() -> impl Strategy<Value = Pair> {
    (any::<u8>(), words(), option::of(text())).prop_map(
        |(code, (mut properties, reason_string), server_reference)| {
            properties.extend(server_reference.clone().map(RawProperty::ServerReference));
            let said = codec::RawDisconnect { code, properties };
            let read = Disconnect {
                code: ReasonCode::new(code),
                reason_string,
                server_reference,
            };
            (codec::RawPacket::Disconnect(said), Packet::Disconnect(read))
        },
    )
}

/// The packets of a broker. A DISCONNECT is only possible at the end, and only on MQTT 5.
fn conversation() -> impl Strategy<Value = (Protocol, Vec<Pair>)> {
    protocol().prop_flat_map(|protocol| {
        let ping = Just((codec::RawPacket::PingResp, Packet::PingResp));
        let packet = prop_oneof![
            4 => publish(protocol),
            4 => answer(protocol),
            2 => granted(protocol),
            1 => ping,
        ];
        let end = option::of(disconnect());
        (vec(packet, 1..8), end).prop_map(move |(mut packets, end)| {
            packets.extend(end.filter(|_| protocol == Protocol::V5));
            (protocol, packets)
        })
    })
}

prop_compose! {
    fn any_connack()(
        session_present in any::<bool>(),
        code in prop_oneof![Just(0), 0x80..=u8::MAX],
        numbers in (
            option::of(1..u16::MAX),
            option::of(1..u32::MAX),
            option::of(any::<u16>()),
            option::of(any::<u32>()),
        ),
        maximum_qos in option::of(0_u8..2),
        flags in vec(option::of(any::<bool>()), 4),
        texts in (option::of(text()), option::of(text()), option::of(text())),
        others in (data(), text(), any::<u16>()),
    ) -> (codec::RawConnAck, ConnAck) {
        let (receive_maximum, maximum_packet_size, keep_alive, session_expiry) = numbers;
        let (client_id, reason_string, server_reference) = texts.clone();
        let flag = |number: usize| flags[number].map(u8::from);
        let mut properties = vec![
            RawProperty::AuthenticationData(others.0),
            RawProperty::ResponseInformation(others.1),
            RawProperty::TopicAliasMaximum(others.2),
        ];
        properties.extend(receive_maximum.map(RawProperty::ReceiveMaximum));
        properties.extend(maximum_packet_size.map(RawProperty::MaximumPacketSize));
        properties.extend(keep_alive.map(RawProperty::ServerKeepAlive));
        properties.extend(session_expiry.map(RawProperty::SessionExpiry));
        properties.extend(maximum_qos.map(RawProperty::MaximumQos));
        properties.extend(flag(0).map(RawProperty::RetainAvailable));
        properties.extend(flag(1).map(RawProperty::WildcardAvailable));
        properties.extend(flag(2).map(RawProperty::SharedAvailable));
        properties.extend(flag(3).map(RawProperty::SubscriptionIdAvailable));
        properties.extend(texts.0.map(RawProperty::AssignedClientId));
        properties.extend(texts.1.map(RawProperty::ReasonString));
        properties.extend(texts.2.map(RawProperty::ServerReference));
        let read = ConnAck {
            session_present,
            code: ReasonCode::new(code),
            receive_maximum: receive_maximum.unwrap_or(u16::MAX),
            maximum_packet_size,
            maximum_qos: maximum_qos.and_then(QoS::from_u8).unwrap_or(QoS::ExactlyOnce),
            topic_alias_maximum: others.2,
            retain_available: flags[0] != Some(false),
            wildcards_available: flags[1] != Some(false),
            shared_available: flags[2] != Some(false),
            subscription_ids_available: flags[3] != Some(false),
            keep_alive,
            session_expiry,
            client_id,
            reason_string,
            server_reference,
        };
        (codec::RawConnAck { session_present, code, properties }, read)
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn a_conversation_is_decoded_correctly_however_it_is_split(
        (protocol, conversation) in conversation(),
        piece in prop_oneof![1_usize..20, 20_usize..5_000],
    ) {
        let (said, expected): (Vec<_>, Vec<_>) = conversation.into_iter().unzip();
        let mut decoder = welcomed(protocol);
        let packets = read(&mut decoder, &bytes(protocol, &said), piece);
        let expected: Vec<_> = expected.into_iter().map(Ok).collect();
        prop_assert_eq!(packets, expected);
        prop_assert_eq!(decoder.ignored_errors(), 0);
    }

    #[test]
    fn a_connack_is_decoded_correctly((said, expected) in any_connack()) {
        prop_assert_eq!(connack(Protocol::V5, &codec::RawPacket::ConnAck(said).encode()), expected);
    }

    #[test]
    fn i25_a_conversation_with_some_wrong_bytes_is_the_same_however_it_is_cut(
        (protocol, conversation) in conversation(),
        flips in vec((any::<prop::sample::Index>(), any::<u8>()), 1..4),
        piece in 1_usize..50,
    ) {
        let said: Vec<_> = conversation.into_iter().map(|(said, _)| said).collect();
        let mut bytes = bytes(protocol, &said);
        for (at, flip) in flips {
            let at = at.index(bytes.len());
            bytes[at] ^= flip;
        }
        let decoder = || Decoder { max_message_size: 300, ..welcomed(protocol) };
        let whole = read(&mut decoder(), &bytes, bytes.len());
        prop_assert_eq!(read(&mut decoder(), &bytes, piece), whole);
    }
}
