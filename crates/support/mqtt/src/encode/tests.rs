//! The tests decode the written packets with the testkit, which has its own codec.

use bridge_core::Topic;
use bridge_testkit::codec::{self, RawFrame, RawPacket, RawProperty};
use bytes::Bytes;
use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;

use super::*;
use crate::arbitrary::{data, filter, message, protocol, supported_part, testkit_protocol, text};

/// All bytes in the output.
fn bytes(put: impl FnOnce(&mut OutputBuffer)) -> BytesMut {
    let mut output = OutputBuffer::default();
    put(&mut output);
    let mut bytes = BytesMut::new();
    while !output.is_empty() {
        let mut slices = [std::io::IoSlice::new(&[])];
        output.slices(&mut slices);
        let next = slices[0].to_vec();
        bytes.extend_from_slice(&next);
        output.advance(next.len());
    }
    bytes
}

/// The only packet in the output, as the testkit decodes it.
fn read(protocol: Protocol, put: impl FnOnce(&mut OutputBuffer)) -> RawPacket {
    let mut bytes = bytes(put);
    let frame = RawFrame::take(&mut bytes).unwrap().expect("a whole packet");
    assert!(bytes.is_empty(), "more than one packet");
    RawPacket::decode_as(frame, testkit_protocol(protocol)).unwrap()
}

prop_compose! {
    fn will()(message in message(), delay in any::<u32>()) -> Will {
        Will { message, delay }
    }
}

prop_compose! {
    fn any_connect()(
        client_id in text(),
        clean_start in any::<bool>(),
        keep_alive in any::<u16>(),
        username in option::of(text()),
        password in option::of(data()),
        will in option::of(will()),
        session_expiry in any::<u32>(),
        receive_maximum in 1..u16::MAX,
        maximum_packet_size in option::of(1..u32::MAX),
        topic_alias_maximum in 0..MAX_TOPIC_ALIASES,
    ) -> Connect {
        Connect {
            authentication: None,
            client_id,
            clean_start,
            keep_alive,
            username,
            password: password.map(Vec::from),
            will,
            session_expiry,
            receive_maximum,
            maximum_packet_size,
            topic_alias_maximum,
            bridge: false,
        }
    }
}

/// The packet that the broker should decode.
fn understood(protocol: Protocol, connect: &Connect) -> codec::RawConnect {
    let on_5 = protocol == Protocol::V5;
    let mut properties = Vec::new();
    if on_5 {
        let expiry = Some(connect.session_expiry).filter(|seconds| *seconds > 0);
        properties.extend(expiry.map(RawProperty::SessionExpiry));
        properties.push(RawProperty::ReceiveMaximum(connect.receive_maximum));
        properties.extend(
            connect
                .maximum_packet_size
                .map(RawProperty::MaximumPacketSize),
        );
        let aliases = Some(connect.topic_alias_maximum).filter(|aliases| *aliases > 0);
        properties.extend(aliases.map(RawProperty::TopicAliasMaximum));
    }
    let empty = || (!on_5 && connect.password.is_some()).then(String::new);
    codec::RawConnect {
        protocol: testkit_protocol(protocol),
        client_id: connect.client_id.clone(),
        clean_start: connect.clean_start,
        keep_alive: connect.keep_alive,
        properties,
        will: connect.will.as_ref().map(|will| codec::RawWill {
            topic: will.message.topic.as_str().to_owned(),
            payload: will.message.payload.clone(),
            qos: will.message.qos as u8,
            retain: will.message.retain,
            properties: match will.delay {
                1.. if on_5 => vec![RawProperty::WillDelay(will.delay)],
                _ => Vec::new(),
            },
        }),
        username: connect.username.clone().or_else(empty),
        password: connect.password.clone().map(Bytes::from),
    }
}

proptest! {
    #[test]
    fn a_publish_encodes_all_fields_of_its_protocol_and_has_the_computed_size(
        protocol in protocol(),
        message in message(),
        packet_id in 1..u16::MAX,
        dup in any::<bool>(),
    ) {
        prop_assert!(fits(&message.properties));
        let put = |output: &mut OutputBuffer| publish(output, protocol, &message, packet_id, dup);
        prop_assert_eq!(bytes(put).len(), publish_size(protocol, &message));
        let mut expected = crate::arbitrary::publish(&supported_part(protocol, &message), packet_id);
        expected.dup = dup;
        prop_assert_eq!(read(protocol, put), RawPacket::Publish(expected));
    }

    #[test]
    fn a_connect_encodes_all_fields_of_its_protocol(
        protocol in protocol(),
        said in any_connect(),
    ) {
        let read = read(protocol, |output| connect(output, protocol, &said));
        prop_assert_eq!(read, RawPacket::Connect(understood(protocol, &said)));
    }

    #[test]
    fn requests_name_their_filters_and_what_is_wanted_of_each(
        protocol in protocol(),
        packet_id in 1..u16::MAX,
        again in any::<bool>(),
        filters in vec((filter(), crate::arbitrary::qos(), any::<bool>()), 1..5),
    ) {
        let subscriptions: Vec<_> = filters
            .into_iter()
            .map(|(filter, qos, no_local)| Subscription { filter, qos, no_local })
            .collect();
        let names = || subscriptions.iter().map(|wanted| wanted.filter.as_str().to_owned());
        let options = subscriptions.iter().map(|wanted| {
            let no_local = wanted.no_local && wanted.filter.share_group().is_none();
            // The options: Retain As Published, and retained messages only with new subscriptions
            // or always.
            let retained = if again { 0x08 } else { 0x18 };
            match protocol {
                Protocol::V5 => wanted.qos as u8 | u8::from(no_local) << 2 | retained,
                Protocol::V311 => wanted.qos as u8,
            }
        });
        let expected = RawPacket::Subscribe(codec::RawSubscribe {
            id: packet_id,
            properties: Vec::new(),
            filters: names().zip(options).collect(),
        });
        let read_back = read(protocol, |output| {
            let retained = if again { RetainHandling::Always } else { RetainHandling::IfNew };
            subscribe(output, protocol, packet_id, &subscriptions, retained, None);
        });
        prop_assert_eq!(read_back, expected);

        let expected = RawPacket::Unsubscribe(codec::RawUnsubscribe {
            id: packet_id,
            properties: Vec::new(),
            filters: names().collect(),
        });
        let filters: Vec<_> = subscriptions.iter().map(|wanted| wanted.filter.as_str()).collect();
        let read_back = read(protocol, |output| {
            unsubscribe(output, protocol, packet_id, &filters);
        });
        prop_assert_eq!(read_back, expected);
    }

    #[test]
    fn acknowledgements_and_disconnects_have_reason_codes_only_on_mqtt_5(
        protocol in protocol(),
        packet_id in any::<u16>(),
        code in any::<u8>(),
    ) {
        let said = if protocol == Protocol::V5 { code } else { 0 };
        let code = ReasonCode::new(code);
        for (kind, theirs) in [
            (AckKind::PubAck, codec::RawAckKind::PubAck),
            (AckKind::PubRec, codec::RawAckKind::PubRec),
            (AckKind::PubRel, codec::RawAckKind::PubRel),
            (AckKind::PubComp, codec::RawAckKind::PubComp),
        ] {
            let read = read(protocol, |output| {
                acknowledge(output, protocol, kind, packet_id, code);
            });
            prop_assert_eq!(read, RawPacket::Ack(codec::RawAck::new(theirs, packet_id, said)));
        }
        let read = read(protocol, |output| disconnect(output, protocol, code));
        let expected = codec::RawDisconnect { code: said, properties: Vec::new() };
        prop_assert_eq!(read, RawPacket::Disconnect(expected));
    }
}

#[test]
fn a_ping_is_two_bytes() {
    assert_eq!(read(Protocol::V5, ping), RawPacket::PingReq);
}

#[test]
fn limits_that_the_standard_forbids_are_not_sent() {
    let mut strange = Connect::new("c");
    strange.receive_maximum = 0;
    strange.maximum_packet_size = Some(0);
    strange.topic_alias_maximum = u16::MAX;
    let read = read(Protocol::V5, |output| {
        connect(output, Protocol::V5, &strange);
    });
    let RawPacket::Connect(read) = read else {
        panic!("{read:?}");
    };
    let expected = [
        RawProperty::ReceiveMaximum(1),
        RawProperty::MaximumPacketSize(1),
        RawProperty::TopicAliasMaximum(MAX_TOPIC_ALIASES),
    ];
    assert_eq!(read.properties, expected);
}

#[test]
fn the_bridge_bit_is_set_in_the_protocol_level_except_on_mqtt_5() {
    let mut as_bridge = Connect::new("c");
    as_bridge.bridge = true;
    for (protocol, level) in [(Protocol::V311, 0x84), (Protocol::V5, 5)] {
        let bytes = bytes(|output| connect(output, protocol, &as_bridge));
        assert_eq!(bytes[8], level);
    }
}

type Change = fn(&mut Properties, String);

#[test]
fn i05_a_string_that_is_too_long_or_invalid_cannot_be_encoded() {
    let longest = "x".repeat(MAX_TEXT);
    let too_long = "x".repeat(MAX_TEXT + 1);
    let with = |change: Change, text: &str| {
        let mut properties = Properties::default();
        change(&mut properties, text.to_owned());
        properties
    };
    let texts: [Change; 4] = [
        |properties, text| properties.content_type = Some(text),
        |properties, text| properties.response_topic = Some(text),
        |properties, text| properties.user_properties = vec![(text, String::new())].into(),
        |properties, text| properties.user_properties = vec![(String::new(), text)].into(),
    ];
    for (number, change) in texts.into_iter().enumerate() {
        let longest = with(change, &longest);
        assert!(fits(&longest), "{number}");
        let mut message = Message::new(Topic::parse("t").unwrap(), "x");
        message.properties = longest;
        let read = read(Protocol::V5, |output| {
            publish(output, Protocol::V5, &message, 1, false);
        });
        assert_eq!(
            read,
            RawPacket::Publish(crate::arbitrary::publish(&message, 1))
        );
        assert!(!fits(&with(change, &too_long)), "{number}");
        assert!(!fits(&with(change, "a\0b")), "{number}");
    }
    let data = |length| Properties {
        correlation_data: Some(vec![0; length].into()),
        ..Properties::default()
    };
    assert!(fits(&data(MAX_TEXT)) && !fits(&data(MAX_TEXT + 1)));
    for wildcard in ["a/+", "#"] {
        assert!(!fits(&with(texts[1], wildcard)), "no answer can go there");
    }
}
