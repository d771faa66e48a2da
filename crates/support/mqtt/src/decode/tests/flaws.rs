//! An error in a packet only affects the invalid part.

use super::*;

const REASON: u8 = 0x1F;
const USER: u8 = 0x26;

fn text(text: &[u8]) -> Vec<u8> {
    let length = u16::try_from(text.len()).unwrap();
    [&length.to_be_bytes(), text].concat()
}

/// Properties with their length in front.
fn section(properties: &[u8]) -> Vec<u8> {
    let mut section = BytesMut::new();
    wire::put_length(&mut section, properties.len());
    [&section, properties].concat()
}

fn packet(first: u8, body: &[&[u8]]) -> Vec<u8> {
    [vec![first], section(&body.concat())].concat()
}

/// Strange properties. Each has a description, the bytes, the expected reason string, and whether a
/// part has to be ignored.
fn strange() -> Vec<(&'static str, Vec<u8>, Option<String>, bool)> {
    let reason = |words: &[u8]| [&[REASON][..], &text(words)].concat();
    let pair = [&[USER][..], &text(b"k"), &text(b"v")].concat();
    let long = "ü".repeat(30_000);
    let shown = format!("{}…", "ü".repeat(256));
    let no = || Some("no".to_owned());
    let unknown = [reason(b"no"), vec![0x77, 1, 2, 3]].concat();
    vec![
        ("in order", section(&reason(b"no")), no(), false),
        (
            "no UTF-8",
            section(&reason(b"n\xC3(")),
            Some("n\u{FFFD}(".to_owned()),
            true,
        ),
        ("cut in half", section(&reason(b"no")[..4]), None, true),
        (
            "200 pairs",
            section(&[pair.repeat(200), reason(b"no")].concat()),
            no(),
            false,
        ),
        (
            "60 kB",
            section(&reason(long.as_bytes())),
            Some(shown),
            false,
        ),
        (
            "a pair that is no UTF-8",
            section(&[&[USER][..], &text(b"\xFF"), &text(b"")].concat()),
            None,
            false,
        ),
        ("unknown", section(&unknown), no(), true),
        ("unknown alone", section(&[0x77]), None, true),
        ("longer than the packet", vec![200, REASON], None, true),
        ("without an end to their length", vec![0xFF; 5], None, true),
    ]
}

#[test]
fn i28_an_acknowledgement_with_invalid_properties_and_its_neighbours_are_decoded() {
    for (first, kind) in [
        (0x40, AckKind::PubAck),
        (0x50, AckKind::PubRec),
        (0x62, AckKind::PubRel),
        (0x70, AckKind::PubComp),
    ] {
        for (what, properties, reason_string, ignored_errors) in strange() {
            let strange = packet(first, &[&[0, 2, 0x87], &properties]);
            let bytes = [&[0x40, 2, 0, 1][..], &strange, &[0x40, 2, 0, 3]].concat();
            let expected = Ack {
                kind,
                packet_id: 2,
                code: ReasonCode::NOT_AUTHORIZED,
                reason_string,
            };
            let expected = [
                ack(AckKind::PubAck, 1, 0),
                Packet::Ack(expected),
                ack(AckKind::PubAck, 3, 0),
            ];
            assert_eq!(packets(Protocol::V5, &bytes), expected.map(Ok), "{what}");
            let mut decoder = welcomed(Protocol::V5);
            read(&mut decoder, &bytes, 1000);
            assert_eq!(
                decoder.ignored_errors(),
                u64::from(ignored_errors),
                "{what}"
            );
        }
    }
}

#[test]
fn i28_invalid_properties_are_harmless_in_other_packets() {
    for (what, properties, reason_string, _) in strange() {
        // If the end of the properties is unknown, the codes after them are unknown too.
        let end_is_known = !what.starts_with("longer") && !what.starts_with("without");
        let codes = SubAck {
            packet_id: 9,
            codes: [0, 0x87]
                .map(ReasonCode::new)
                .into_iter()
                .filter(|_| end_is_known)
                .collect(),
            reason_string: reason_string.clone(),
        };
        for (first, expected) in [
            (0x90, Packet::SubAck(codes.clone())),
            (0xB0, Packet::UnsubAck(codes)),
        ] {
            let bytes = packet(first, &[&[0, 9], &properties, &[0, 0x87]]);
            assert_eq!(packets(Protocol::V5, &bytes), [Ok(expected)], "{what}");
        }
        let disconnect = Disconnect {
            code: ReasonCode::SESSION_TAKEN_OVER,
            reason_string: reason_string.clone(),
            server_reference: None,
        };
        let bytes = packet(0xE0, &[&[0x8E], &properties]);
        assert_eq!(
            packets(Protocol::V5, &bytes),
            [Ok(Packet::Disconnect(disconnect))],
            "{what}"
        );
        let expected = ConnAck {
            reason_string,
            ..yes()
        };
        assert_eq!(
            connack(Protocol::V5, &packet(0x20, &[&[0, 0], &properties])),
            expected,
            "{what}"
        );
    }
}

#[test]
fn a_client_id_that_is_not_valid_text_is_ignored() {
    let properties = section(&[&[0x12][..], &text(b"\xFF")].concat());
    let mut decoder = Decoder::new(Protocol::V5, None, KEEP);
    let read = read(&mut decoder, &packet(0x20, &[&[0, 0], &properties]), 100);
    assert_eq!(read, [Ok(Packet::ConnAck(yes()))]);
    assert_eq!(decoder.ignored_errors(), 1);
}

#[test]
fn flags_that_mean_nothing_are_passed_over_and_counted() {
    for (bytes, expected) in [
        (&[0x4F, 2, 0, 1][..], ack(AckKind::PubAck, 1, 0)),
        // Some brokers do not set the required flag of a PUBREL.
        (&[0x60, 2, 0, 1], ack(AckKind::PubRel, 1, 0)),
        (&[0xD1, 0], Packet::PingResp),
    ] {
        let mut decoder = welcomed(Protocol::V5);
        assert_eq!(read(&mut decoder, bytes, 1), [Ok(expected)]);
        assert_eq!(decoder.ignored_errors(), 1);
    }
}

#[test]
fn a_message_with_an_invalid_topic_or_properties_gets_a_topic_that_no_route_takes() {
    let publish = |topic: &[u8], properties: &[u8]| {
        packet(
            0x32,
            &[&text(topic), &[0, 7], &section(properties), b"payload"],
        )
    };
    let sound = publish(b"t", &[]);
    let cases = [
        (publish(b"", &[]), "$invalid/"),
        (publish(b"a/#", &[]), r"$invalid/a/\x23"),
        (publish(b"a\0b", &[]), r"$invalid/a\x00b"),
        (publish(b"\xC3(", &[]), r"$invalid/\xc3("),
        // In turn: content type, response topic, name and value of a user property.
        (publish(b"t", &[3, 0, 1, 0xFF]), "$invalid/t"),
        (publish(b"t", &[8, 0, 1, 0]), "$invalid/t"),
        (publish(b"t", &[USER, 0, 1, 0xFF, 0, 0]), "$invalid/t"),
        (publish(b"t", &[USER, 0, 0, 0, 1, 0xFF]), "$invalid/t"),
        // In turn: half a property, an unknown property, and a length that is too long.
        (publish(b"t", &[2, 0]), "$invalid/t"),
        (publish(b"t", &[0x77, 0]), "$invalid/t"),
        (packet(0x32, &[&text(b"t"), &[0, 7, 99, 2]]), "$invalid/t"),
    ];
    for (unsound, topic) in cases {
        let bytes = [&sound[..], &unsound, &sound].concat();
        let contents: Vec<_> = packets(Protocol::V5, &bytes)
            .into_iter()
            .map(|packet| match packet {
                Ok(Packet::Publish(publish)) if publish.packet_id == 7 => {
                    publish.content.unwrap().topic.to_string()
                }
                other => panic!("{other:?}"),
            })
            .collect();
        assert_eq!(contents, ["t", topic, "t"], "{unsound:?}");
    }
}

#[test]
fn a_malformed_packet_ends_the_connection() {
    for (protocol, bytes, packet) in [
        (Protocol::V5, &[0x40, 1, 0][..], "PUBACK"),
        (Protocol::V5, &[0x62, 0], "PUBREL"),
        (Protocol::V311, &[0x90, 1, 0], "SUBACK"),
        (Protocol::V5, &[0x30, 2, 0, 5], "PUBLISH"),
        (Protocol::V5, &[0x32, 4, 0, 1, b't', 0], "PUBLISH"),
        // QoS 3 does not exist.
        (Protocol::V5, &[0x36, 6, 0, 1, b't', 0, 1, 0], "PUBLISH"),
    ] {
        let violation = ProtocolViolation::Malformed { packet };
        assert_eq!(packets(protocol, bytes), [Err(violation)]);
        assert_eq!(violation.code().get(), 0x81);
    }
    let endless = [0x40, 0xFF, 0xFF, 0xFF, 0xFF, 1];
    assert_eq!(
        packets(Protocol::V5, &endless),
        [Err(ProtocolViolation::Overlong)]
    );
}
