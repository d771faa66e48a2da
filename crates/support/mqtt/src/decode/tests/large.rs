//! Messages that are larger than the client accepts are never in memory as a whole.

use super::*;

/// A QoS 1 message with `payload` bytes of payload.
fn publish(topic: &str, payload: usize, properties: Vec<RawProperty>) -> codec::RawPacket {
    codec::RawPacket::Publish(codec::RawPublish {
        properties,
        ..codec::RawPublish::new(topic, vec![7; payload]).id(9)
    })
}

fn too_large(topic: &str, size: usize) -> Packet {
    let topic = topic.to_owned();
    Packet::Publish(Publish {
        packet_id: 9,
        qos: QoS::AtLeastOnce,
        dup: false,
        subscription_ids: Vec::new(),
        content: Err(UnusableMessage::TooLarge { topic, size }),
    })
}

#[test]
fn the_largest_possible_message_is_discarded_as_it_arrives() {
    let size = 5 + 268_435_455;
    let mut input = BytesMut::from(&[0x32, 0xFF, 0xFF, 0xFF, 0x7F][..]);
    input.extend_from_slice(b"\0\x01t\0\x09\0");
    let mut left = size - input.len();
    let mut decoder = welcomed(Protocol::V5);
    let mut read = Vec::new();
    while left > 0 {
        read.extend(decoder.decode(&mut input).transpose());
        assert!(input.is_empty(), "the bytes are discarded as they arrive");
        let piece = left.min(100_000);
        input.resize(piece, 0);
        left -= piece;
    }
    input.extend_from_slice(&[0xD0, 0]);
    read.extend(decoder.decode(&mut input).transpose());
    assert_eq!(read, [Ok(too_large("t", size)), Ok(Packet::PingResp)]);
    assert!(input.capacity() < 1 << 20, "{}", input.capacity());
}

#[test]
fn the_missing_bytes_of_a_packet_are_known_once_its_length_is_read() {
    let mut decoder = welcomed(Protocol::V5);
    let said = bytes(Protocol::V5, &[publish("t", 1000, Vec::new())]);
    assert_eq!(decoder.missing(&said[..2]), None);
    assert_eq!(decoder.missing(&said[..3]), Some(said.len() - 3));
    assert_eq!(decoder.missing(&said), Some(0));
    let large = bytes(Protocol::V5, &[publish("t", 70_000, Vec::new())]);
    assert_eq!(decoder.missing(&large), None);
    read(&mut decoder, &large[..1000], 1000);
    assert_eq!(decoder.missing(&said), None, "that is payload still");
}

/// Reads `said` as a connection does, with at most `piece` bytes in one read. Returns each payload, and whether
/// it is still at the place to which it was read.
fn read_payloads(mut said: &[u8], piece: usize) -> Vec<(Bytes, bool)> {
    let (mut decoder, mut input) = (welcomed(Protocol::V5), BytesMut::new());
    let mut payloads = Vec::new();
    while !said.is_empty() {
        decoder.reserve(&mut input, 128 << 10);
        let room = input.capacity() - input.len();
        let (now, later) = said.split_at(piece.min(room).min(said.len()));
        input.extend_from_slice(now);
        said = later;
        let buffer = input.as_ptr_range();
        while let Some(Packet::Publish(publish)) = decoder.decode(&mut input).unwrap() {
            let payload = publish.content.unwrap().payload;
            let is_in_place = buffer.contains(&payload.as_ptr());
            payloads.push((payload, is_in_place));
        }
    }
    payloads
}

#[test]
fn i34_only_a_payload_with_a_buffer_of_its_own_is_not_copied() {
    let sizes = [100, 40_000, 40_000, 50_000, 60_000, 100, 40_000];
    let said = bytes(
        Protocol::V5,
        &sizes.map(|size| publish("t", size, Vec::new())),
    );
    for (piece, expected) in [
        (1_000, [false, true, true, true, true, false, true]),
        // A packet that arrives as a whole in the buffer for all packets is copied.
        (usize::MAX, [false, false, false, false, true, false, false]),
    ] {
        let (payloads, are_in_place): (Vec<_>, Vec<_>) =
            read_payloads(&said, piece).into_iter().unzip();
        assert_eq!(payloads, sizes.map(|size| vec![7; size]));
        assert_eq!(are_in_place, expected, "reads of {piece} bytes");
    }
}

#[test]
fn only_what_is_larger_than_the_client_takes_is_set_aside() {
    let head = 1 + 3 + 3 + 2 + 1;
    let kept = usize::try_from(KEEP).unwrap();
    for (payload, is_kept) in [(kept - head, true), (kept - head + 1, false)] {
        let bytes = bytes(Protocol::V5, &[publish("t", payload, Vec::new())]);
        match &packets(Protocol::V5, &bytes)[..] {
            [Ok(Packet::Publish(publish))] => assert_eq!(publish.content.is_ok(), is_kept),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn a_large_message_is_named_by_its_alias_and_gives_one_to_its_topic() {
    let large = 70_000;
    let alias = || vec![RawProperty::MessageExpiry(9), RawProperty::TopicAlias(5)];
    let said = bytes(
        Protocol::V5,
        &[
            publish("first", large, alias()),
            publish("", large, alias()),
            publish("", 1, alias()),
        ],
    );
    let packets = packets(Protocol::V5, &said);
    let size = |topic: &str| bytes(Protocol::V5, &[publish(topic, large, alias())]).len();
    assert_eq!(packets[0], Ok(too_large("first", size("first"))));
    assert_eq!(packets[1], Ok(too_large("first", size(""))));
    let Ok(Packet::Publish(Publish {
        content: Ok(message),
        ..
    })) = &packets[2]
    else {
        panic!("{:?}", packets[2]);
    };
    assert_eq!(message.topic.as_str(), "first");
}

#[test]
fn the_invalid_topic_of_a_large_message_is_shown_with_escapes() {
    let payload = vec![7; 70_000];
    let body = [&[0, 3, b'a', 0xFF, b'#', 0, 9][..], &payload].concat();
    let packet = codec::RawFrame {
        first: 0x32,
        body: body.into(),
    }
    .encode();
    let read = packets(Protocol::V311, &packet);
    assert_eq!(read, [Ok(too_large(r"$invalid/a\xff\x23", packet.len()))]);
}

#[test]
fn i28_a_large_message_that_is_all_properties_costs_itself_alone() {
    let pairs = |count| {
        (0..count)
            .map(|_| RawProperty::user("name", &"x".repeat(60_000)))
            .collect()
    };
    // In turn: an amount that the decoder waits for, and a larger one.
    for count in [2, 40] {
        let mut said = bytes(Protocol::V5, &[publish("t", 1, pairs(count))]);
        let size = said.len();
        said.extend([0xD0, 0]);
        assert_eq!(
            packets(Protocol::V5, &said),
            [Ok(too_large("t", size)), Ok(Packet::PingResp)]
        );
    }
}

#[test]
fn properties_without_end_are_not_waited_for() {
    let pairs = (0..40).map(|_| RawProperty::user("name", &"x".repeat(60_000)));
    let said = bytes(Protocol::V5, &[publish("t", 1, pairs.collect())]);
    let read = read(
        &mut welcomed(Protocol::V5),
        &said[..MAX_CONTROL_PACKET + 100],
        1000,
    );
    assert_eq!(read, [Ok(too_large("t", said.len()))]);

    // These properties are longer than the packet.
    let body = [&b"\0\x01t\0\x09\xFF\x7F"[..], &[0; 30]].concat();
    let packet = codec::RawFrame {
        first: 0x32,
        body: body.into(),
    };
    let packet = packet.encode();
    let mut decoder = Decoder {
        max_message_size: 10,
        ..welcomed(Protocol::V5)
    };
    let read = super::read(&mut decoder, &packet, 3);
    assert_eq!(read, [Ok(too_large("t", packet.len()))]);
}

#[test]
fn a_malformed_large_message_is_an_error_and_does_not_hang() {
    let malformed = [Err(ProtocolViolation::Malformed { packet: "PUBLISH" })];
    // In turn: QoS 3 does not exist; the topic is longer than the packet.
    for (first, text) in [(0x36, [0, 1]), (0x32, [0xFF, 0xFF])] {
        let mut decoder = Decoder {
            max_message_size: 10,
            ..welcomed(Protocol::V5)
        };
        let body = [&text[..], &[b't'; 30]].concat();
        let packet = codec::RawFrame {
            first,
            body: body.into(),
        }
        .encode();
        assert_eq!(read(&mut decoder, &packet, 3), malformed);
    }
}

#[test]
fn a_message_above_what_the_broker_was_told_ends_the_connection_before_it_has_come() {
    let mut decoder = Decoder::new(Protocol::V5, Some(100), 50);
    let mut input = BytesMut::from(&[0x20, 3, 0, 0, 0, 0x32, 99][..]);
    assert!(matches!(
        decoder.decode(&mut input),
        Ok(Some(Packet::ConnAck(_)))
    ));
    let violation = ProtocolViolation::TooLarge {
        size: 101,
        maximum: 100,
    };
    assert_eq!(decoder.decode(&mut input), Err(violation));
    assert_eq!(violation.code().get(), 0x95);
    // MQTT 3.1.1 has no Maximum Packet Size, so the broker does not know the limit.
    let mut decoder = Decoder {
        max_packet_size: Decoder::new(Protocol::V311, Some(100), 50).max_packet_size,
        ..welcomed(Protocol::V311)
    };
    assert_eq!(
        decoder.decode(&mut BytesMut::from(&[0x32, 99][..])),
        Ok(None)
    );
}

#[test]
fn an_answer_may_be_larger_than_the_broker_was_told_but_not_without_end() {
    let mut decoder = Decoder {
        max_packet_size: Some(100),
        max_message_size: 50,
        ..welcomed(Protocol::V5)
    };
    let said = codec::RawAck {
        properties: vec![RawProperty::ReasonString("x".repeat(60_000))],
        ..codec::RawAck::new(codec::RawAckKind::PubAck, 1, 0x87)
    };
    let said = codec::RawPacket::Ack(said).encode();
    assert!(matches!(
        read(&mut decoder, &said, 1000)[..],
        [Ok(Packet::Ack(_))]
    ));
    let size = 5 + 268_435_455;
    let endless = [0x40, 0xFF, 0xFF, 0xFF, 0x7F];
    let violation = ProtocolViolation::TooLarge {
        size,
        maximum: MAX_CONTROL_PACKET,
    };
    assert_eq!(read(&mut decoder, &endless, 9), [Err(violation)]);
}
