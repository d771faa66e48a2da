//! Answers with invalid texts, or with too many of them, in a full window.

use codec::RawAckKind::PubAck;

use super::*;

/// A PUBACK with code 0x87 for message 2, with these properties.
fn refusal(properties: &[u8]) -> Vec<u8> {
    let frame = RawFrame {
        first: PubAck as u8,
        body: [&[0, 2, 0x87][..], properties].concat().into(),
    };
    frame.encode()
}

fn refusal_with(properties: Vec<RawProperty>) -> Vec<u8> {
    let refusal = codec::RawAck {
        properties,
        ..codec::RawAck::new(PubAck, 2, 0x87)
    };
    codec::RawPacket::Ack(refusal).encode()
}

#[test]
fn i28_a_refusal_with_invalid_properties_affects_only_its_message() {
    let pair = || RawProperty::user("name", "value");
    for (what, refusal, words) in [
        ("without words", refusal(&[]), None),
        (
            "no UTF-8",
            refusal(&[5, 0x1F, 0, 2, 0xC3, 0x28]),
            Some("\u{FFFD}("),
        ),
        ("cut in half", refusal(&[9, 0x1F, 0, 6, b'n', b'o']), None),
        (
            "an unknown property",
            refusal(&[7, 0x1F, 0, 2, b'n', b'o', 0x77, 9]),
            Some("no"),
        ),
        (
            "200 user properties",
            refusal_with((0..200).map(|_| pair()).collect()),
            None,
        ),
        (
            "60 kB",
            refusal_with(vec![RawProperty::ReasonString("x".repeat(60_000))]),
            Some("x"),
        ),
    ] {
        let mut talk = ClientHarness::new(Protocol::V5);
        talk.publish_all(QoS::AtLeastOnce, 1..=4);
        let yes = |id| [0x40, 2, 0, id];
        let bytes = [&yes(1)[..], &refusal, &yes(3), &yes(4)].concat();
        let events = talk.hears_bytes(&bytes);
        let ClientEvent::Answered(2, ack) = &events[1] else {
            panic!("{what}: {events:?}");
        };
        let reason = ack.reason_string.as_deref();
        assert_eq!(words.is_some(), reason.is_some(), "{what}: {reason:?}");
        assert!(
            reason
                .unwrap_or_default()
                .starts_with(words.unwrap_or_default()),
            "{what}"
        );
        assert!(reason.unwrap_or_default().len() < 1000, "{what}");
        let codes: Vec<_> = events.into_iter().map(answered).collect();
        assert_eq!(codes, [(1, 0), (2, 0x87), (3, 0), (4, 0)], "{what}");
        talk.publish_all(QoS::AtLeastOnce, 5..=8);
    }
}
