//! Decodes the packets of brokers that follow the standard, as the testkit writes them, and of
//! brokers that do not.

use bridge_testkit::codec::{self, RawProperty};

use super::*;
use crate::arbitrary::testkit_protocol;

mod any_packet;
mod flaws;
mod large;
mod order;

/// The largest PUBLISH that is kept.
const KEEP: u32 = 64 * 1024;

/// A decoder that has read a CONNACK.
fn welcomed(protocol: Protocol) -> Decoder {
    let mut decoder = Decoder::new(protocol, None, KEEP);
    let connack = codec::RawPacket::ConnAck(codec::RawConnAck::default());
    let connack = read(&mut decoder, &bytes(protocol, &[connack]), 1);
    assert!(matches!(connack[..], [Ok(Packet::ConnAck(_))]));
    decoder
}

fn bytes(protocol: Protocol, packets: &[codec::RawPacket]) -> Vec<u8> {
    let packets = packets.iter();
    packets
        .flat_map(|packet| packet.encode_as(testkit_protocol(protocol)))
        .collect()
}

/// Decodes the bytes in pieces of `piece` bytes, up to a violation.
fn read(
    decoder: &mut Decoder,
    bytes: &[u8],
    piece: usize,
) -> Vec<Result<Packet, ProtocolViolation>> {
    let mut input = BytesMut::new();
    let mut read = Vec::new();
    for piece in bytes.chunks(piece) {
        input.extend_from_slice(piece);
        while let Some(next) = decoder.decode(&mut input).transpose() {
            let is_over = next.is_err();
            read.push(next);
            if is_over {
                return read;
            }
        }
    }
    read
}

/// Decodes the bytes after a CONNACK, and checks that the result is the same in one piece and in
/// many.
fn packets(protocol: Protocol, bytes: &[u8]) -> Vec<Result<Packet, ProtocolViolation>> {
    let whole = read(&mut welcomed(protocol), bytes, bytes.len());
    let in_pieces = read(&mut welcomed(protocol), bytes, 1 + bytes.len() / 50);
    assert_eq!(whole, in_pieces);
    whole
}

fn ack(kind: AckKind, packet_id: u16, code: u8) -> Packet {
    Packet::Ack(Ack {
        kind,
        packet_id,
        code: ReasonCode::new(code),
        reason_string: None,
    })
}

/// A CONNACK that accepts the connection and has no properties.
fn yes() -> ConnAck {
    ConnAck {
        session_present: false,
        code: ReasonCode::SUCCESS,
        receive_maximum: u16::MAX,
        maximum_packet_size: None,
        maximum_qos: QoS::ExactlyOnce,
        topic_alias_maximum: 0,
        retain_available: true,
        wildcards_available: true,
        shared_available: true,
        subscription_ids_available: true,
        keep_alive: None,
        session_expiry: None,
        client_id: None,
        reason_string: None,
        server_reference: None,
    }
}

/// Decodes the only CONNACK in these bytes.
fn connack(protocol: Protocol, bytes: &[u8]) -> ConnAck {
    match &read(&mut Decoder::new(protocol, None, KEEP), bytes, 3)[..] {
        [Ok(Packet::ConnAck(connack))] => connack.clone(),
        other => panic!("{other:?}"),
    }
}

fn connack_with(property: RawProperty) -> ConnAck {
    let connack_packet = codec::RawPacket::ConnAck(codec::RawConnAck {
        properties: vec![property],
        ..codec::RawConnAck::default()
    });
    connack(Protocol::V5, &connack_packet.encode())
}

#[test]
fn missing_connack_properties_have_the_defaults_of_the_standard() {
    for (protocol, bytes) in [
        (Protocol::V5, &[0x20, 3, 0, 0, 0][..]),
        // The answer of a broker that only supports MQTT 3.1.1.
        (Protocol::V5, &[0x20, 2, 0, 0]),
        (Protocol::V311, &[0x20, 2, 0, 0]),
    ] {
        let expected = ConnAck {
            subscription_ids_available: protocol == Protocol::V5,
            ..yes()
        };
        assert_eq!(connack(protocol, bytes), expected);
    }
}

#[test]
fn a_refusal_in_the_format_of_3_1_1_is_decoded_on_either_protocol() {
    let both = [
        (1, 0x84),
        (2, 0x85),
        (3, 0x88),
        (4, 0x86),
        (5, 0x87),
        (0xE5, 0xE5),
    ];
    for protocol in [Protocol::V5, Protocol::V311] {
        for (said, meant) in both {
            let connack = connack(protocol, &[0x20, 2, 0, said]);
            assert_eq!(connack.code.get(), meant, "{said} on {protocol}");
        }
    }
}

#[test]
fn on_3_1_1_everything_but_0_is_a_refusal() {
    for code in 1..=u8::MAX {
        let connack = connack(Protocol::V311, &[0x20, 2, 0, code]);
        assert!(connack.code.is_refusal(), "{code}");
    }
}

#[test]
fn impossible_limits_are_ignored() {
    assert_eq!(
        connack_with(RawProperty::ReceiveMaximum(0)).receive_maximum,
        1
    );
    assert_eq!(connack_with(RawProperty::MaximumPacketSize(0)), yes());
    assert_eq!(connack_with(RawProperty::MaximumQos(7)), yes());
}

#[test]
fn a_topic_alias_refers_to_its_latest_topic() {
    let by_alias = |topic: &str| {
        let publish = codec::RawPublish::new(topic, "x").with(RawProperty::TopicAlias(3));
        codec::RawPacket::Publish(publish)
    };
    let named = ["a", "", "b", "", "a/#", ""].map(by_alias);
    let topics: Vec<_> = packets(Protocol::V5, &bytes(Protocol::V5, &named))
        .into_iter()
        .map(|packet| match packet {
            Ok(Packet::Publish(publish)) => {
                publish.content.map(|message| message.topic.to_string())
            }
            other => panic!("{other:?}"),
        })
        .collect();
    let topic = |text: &str| Ok(text.to_owned());
    let invalid = || topic(r"$invalid/a/\x23");
    assert_eq!(
        topics,
        [
            topic("a"),
            topic("a"),
            topic("b"),
            topic("b"),
            invalid(),
            invalid()
        ]
    );
}

#[test]
fn an_unknown_alias_ends_the_connection_and_one_above_the_maximum_is_not_kept() {
    let packet = |topic, alias| {
        codec::RawPacket::Publish(
            codec::RawPublish::new(topic, "x").with(RawProperty::TopicAlias(alias)),
        )
    };
    for (first, alias) in [(None, 3), (Some("t"), MAX_TOPIC_ALIASES + 1)] {
        let mut sent: Vec<_> = first
            .map(|topic| packet(topic, alias))
            .into_iter()
            .collect();
        sent.push(packet("", alias));
        let violation = ProtocolViolation::UnknownAlias { alias };
        let mut received = packets(Protocol::V5, &bytes(Protocol::V5, &sent));
        assert_eq!(received.pop(), Some(Err(violation)));
        assert_eq!(
            received.len(),
            sent.len() - 1,
            "the message with its topic has arrived"
        );
        assert_eq!(violation.code().get(), 0x94);
    }
}
