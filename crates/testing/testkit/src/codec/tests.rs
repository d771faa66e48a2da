//! Tests with the examples of the standard, and with every packet encoded and decoded.

use bytes::Bytes;

use super::*;

fn back(packet: &RawPacket) -> RawPacket {
    let bytes = packet.encode();
    // All of these packets are shorter than 128 bytes, so their length takes one byte.
    assert_eq!(usize::from(bytes[1]), bytes.len() - 2);
    RawPacket::decode(RawFrame {
        first: bytes[0],
        body: Bytes::copy_from_slice(&bytes[2..]),
    })
    .unwrap()
}

#[test]
fn every_packet_reads_back_as_it_was_written() {
    let properties = vec![
        RawProperty::user("a", "b"),
        RawProperty::ReasonString("r".into()),
    ];
    for packet in [
        RawPacket::Connect(RawConnect {
            protocol: ProtocolLevel::V5,
            client_id: "c".into(),
            clean_start: true,
            keep_alive: 7,
            properties: vec![
                RawProperty::SessionExpiry(9),
                RawProperty::ReceiveMaximum(3),
            ],
            will: Some(RawWill {
                topic: "w".into(),
                payload: Bytes::from_static(b"gone"),
                qos: 2,
                retain: true,
                properties: vec![RawProperty::WillDelay(5)],
            }),
            username: Some("u".into()),
            password: Some(Bytes::from_static(b"p")),
        }),
        RawPacket::Connect(RawConnect::default()),
        RawPacket::ConnAck(RawConnAck {
            session_present: true,
            code: 0,
            properties: properties.clone(),
        }),
        RawPacket::Publish(
            RawPublish::new("t/ü", "x")
                .qos(2)
                .id(7)
                .retained()
                .with(RawProperty::SubscriptionId(200))
                .with(RawProperty::CorrelationData(Bytes::from_static(&[0, 255]))),
        ),
        RawPacket::Publish(RawPublish::new("t", "").qos(0)),
        RawPacket::Ack(RawAck::new(RawAckKind::PubAck, 1, 0)),
        RawPacket::Ack(RawAck::new(RawAckKind::PubRec, 2, 0xE5)),
        RawPacket::Ack(RawAck::new(RawAckKind::PubRel, 3, 0)),
        RawPacket::Ack(RawAck {
            kind: RawAckKind::PubComp,
            id: 65535,
            code: 0x92,
            properties: properties.clone(),
        }),
        RawPacket::Subscribe(RawSubscribe {
            id: 5,
            properties: vec![RawProperty::SubscriptionId(1)],
            filters: vec![("a/#".into(), 1), ("$share/g/b".into(), 0x2A)],
        }),
        RawPacket::SubAck(RawSubAck {
            id: 5,
            properties: Vec::new(),
            codes: vec![1, 0x87],
        }),
        RawPacket::Unsubscribe(RawUnsubscribe {
            id: 6,
            properties: Vec::new(),
            filters: vec!["a/#".into()],
        }),
        RawPacket::UnsubAck(RawSubAck {
            id: 6,
            properties: properties.clone(),
            codes: vec![0],
        }),
        RawPacket::PingReq,
        RawPacket::PingResp,
        RawPacket::Disconnect(RawDisconnect::default()),
        RawPacket::Disconnect(RawDisconnect {
            code: 0x8E,
            properties,
        }),
        RawPacket::Auth(Bytes::from_static(&[0x18, 0])),
    ] {
        assert_eq!(back(&packet), packet);
    }
}

#[test]
fn bytes_are_those_of_the_standard() {
    // §1.5.5, table 1-1.
    for (value, bytes) in [
        (0, &[0x00][..]),
        (127, &[0x7F]),
        (128, &[0x80, 0x01]),
        (16_383, &[0xFF, 0x7F]),
        (16_384, &[0x80, 0x80, 0x01]),
        (2_097_152, &[0x80, 0x80, 0x80, 0x01]),
        (268_435_455, &[0xFF, 0xFF, 0xFF, 0x7F]),
    ] {
        let mut out = Vec::new();
        wire::put_var_int(&mut out, value);
        assert_eq!(out, bytes);
    }
    let connect = RawPacket::Connect(RawConnect {
        client_id: "ab".into(),
        clean_start: true,
        keep_alive: 10,
        ..RawConnect::default()
    });
    assert_eq!(
        connect.encode(),
        b"\x10\x0f\x00\x04MQTT\x05\x02\x00\x0a\x00\x00\x02ab"
    );
    let publish = RawPublish::new("a/b", "hi").id(10);
    assert_eq!(
        RawPacket::Publish(publish).encode(),
        b"\x32\x0a\x00\x03a/b\x00\x0a\x00hi"
    );
    let short = RawAck::new(RawAckKind::PubAck, 10, 0);
    assert_eq!(RawPacket::Ack(short).encode(), [0x40, 2, 0, 10]);
    let refused = RawAck::new(RawAckKind::PubAck, 10, 0x87);
    assert_eq!(RawPacket::Ack(refused).encode(), [0x40, 3, 0, 10, 0x87]);
}

#[test]
fn bytes_that_are_no_packet_are_an_error() {
    for (first, body, error) in [
        (0x40, &[0][..], MalformedPacket::Short),
        (0x40, &[0, 1, 0, 0, 9], MalformedPacket::Trailing(1)),
        (0x40, &[0, 1, 0, 1, 0x7F], MalformedPacket::Property(0x7F)),
        (0x41, &[0, 1], MalformedPacket::PacketType(0x41)),
        (
            0x36,
            &[0, 1, b't', 0, 1, 0],
            MalformedPacket::PacketType(0x36),
        ),
        (0x30, &[0, 1, 0xFF, 0], MalformedPacket::Text(vec![0xFF])),
    ] {
        let body = Bytes::copy_from_slice(body);
        assert_eq!(RawPacket::decode(RawFrame { first, body }), Err(error));
    }
}

#[test]
fn mqtt_3_1_1_has_neither_properties_nor_codes() {
    let properties = vec![RawProperty::user("a", "b")];
    let ack = |kind| {
        RawPacket::Ack(RawAck {
            kind,
            id: 0x0102,
            code: 0x87,
            properties: properties.clone(),
        })
    };
    for (packet, bytes) in [
        (
            RawPacket::Connect(RawConnect {
                protocol: ProtocolLevel::V311,
                client_id: "c".into(),
                clean_start: true,
                keep_alive: 7,
                properties: properties.clone(),
                ..RawConnect::default()
            }),
            &b"\x10\x0d\x00\x04MQTT\x04\x02\x00\x07\x00\x01c"[..],
        ),
        (
            RawPacket::ConnAck(RawConnAck {
                session_present: true,
                code: 0,
                properties: properties.clone(),
            }),
            &[0x20, 2, 1, 0],
        ),
        (
            RawPacket::Publish(
                RawPublish::new("t", "x")
                    .id(7)
                    .with(RawProperty::TopicAlias(1)),
            ),
            b"\x32\x06\x00\x01t\x00\x07x",
        ),
        (ack(RawAckKind::PubAck), &[0x40, 2, 1, 2]),
        (ack(RawAckKind::PubRec), &[0x50, 2, 1, 2]),
        (
            RawPacket::SubAck(RawSubAck {
                id: 1,
                properties: properties.clone(),
                codes: vec![0, 0x80],
            }),
            &[0x90, 4, 0, 1, 0, 0x80],
        ),
        (
            RawPacket::UnsubAck(RawSubAck {
                id: 1,
                properties: Vec::new(),
                codes: vec![0],
            }),
            &[0xB0, 2, 0, 1],
        ),
        (
            RawPacket::Disconnect(RawDisconnect {
                code: 0x8E,
                properties: properties.clone(),
            }),
            &[0xE0, 0],
        ),
    ] {
        assert_eq!(packet.encode_as(ProtocolLevel::V311), bytes, "{packet:?}");
        let frame = RawFrame {
            first: bytes[0],
            body: Bytes::copy_from_slice(&bytes[2..]),
        };
        let back = RawPacket::decode_as(frame, ProtocolLevel::V311).unwrap();
        assert_eq!(back.encode_as(ProtocolLevel::V311), bytes, "{packet:?}");
    }
}
