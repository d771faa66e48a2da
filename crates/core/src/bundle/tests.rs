use proptest::prelude::*;

use super::*;
use crate::Properties;

const BOOK: &str = include_str!("../../../../docs/src/bundles.md");
const PACKED: Timestamp = Timestamp::from_millis(1_000_000);

fn message(topic: &str, payload: impl Into<Bytes>) -> Message {
    Message::new(Topic::parse(topic).unwrap(), payload)
}

fn packed(messages: &[Message]) -> Result<Message, BundleError> {
    let messages = messages.iter().map(|message| (message, Duration::ZERO));
    pack(Topic::parse("bundles").unwrap(), PACKED, messages)
}

fn unpacked(payload: impl Into<Bytes>) -> Result<Vec<Message>, BundleError> {
    BundleReader::open(&message("bundles", payload), PACKED).map(Iterator::collect)
}

fn any_message() -> impl Strategy<Value = Message> {
    use proptest::{collection::vec, option::of};
    let bytes = || vec(any::<u8>(), 0..200).prop_map(Bytes::from);
    let format = prop_oneof![Just(PayloadFormat::Bytes), Just(PayloadFormat::Utf8)];
    let texts = (of(".{0,9}"), of(".{0,9}"), vec((".{0,3}", ".{0,3}"), 0..3));
    let properties = (of(format), of(any::<u32>()), of(bytes()), texts).prop_map(
        |(payload_format, message_expiry, correlation_data, texts)| Properties {
            payload_format,
            message_expiry,
            content_type: texts.0,
            response_topic: texts.1,
            correlation_data,
            user_properties: texts.2.into(),
        },
    );
    ("[a-zü/]{1,9}", bytes(), 0..3_u8, any::<bool>(), properties).prop_map(
        |(topic, payload, qos, retain, properties)| Message {
            qos: QoS::from_u8(qos).unwrap(),
            retain,
            properties,
            ..message(&topic, payload)
        },
    )
}

proptest! {
    #[test]
    fn messages_come_out_as_they_went_in(messages in proptest::collection::vec(any_message(), 0..8)) {
        prop_assert_eq!(unpacked(packed(&messages).unwrap().payload), Ok(messages));
    }

    /// The stand-in for the fuzz target `bundle`.
    #[test]
    fn i25_contents_with_a_right_checksum_are_read_whole_or_not_at_all(
        messages in proptest::collection::vec(any_message(), 1..4),
        changes in proptest::collection::vec(any::<(usize, u8)>(), 1..4),
    ) {
        let mut contents = inflate(&packed(&messages).unwrap().payload).unwrap();
        let length = contents.len();
        for (at, byte) in changes {
            contents[at % length] = byte;
        }
        if let Ok(reader) = BundleReader::open(&message("b", compress(&contents)), PACKED) {
            prop_assert_eq!(reader.len(), reader.count());
        }
    }
}

#[test]
fn no_damage_to_a_bundle_changes_or_hides_a_message() {
    let messages = [message("a/1", "first"), message("a/2", "second")];
    let payload = packed(&messages).unwrap().payload.to_vec();
    for length in 0..payload.len() {
        assert!(unpacked(payload[..length].to_vec()).is_err(), "{length}");
    }
    for bit in 0..payload.len() * 8 {
        let mut damaged = payload.clone();
        damaged[bit / 8] ^= 1 << (bit % 8);
        // Deflate does not use all bits of its last byte.
        assert!(unpacked(damaged).ok().is_none_or(|read| read == messages));
    }
    let joined = unpacked(payload.repeat(2));
    assert_eq!(joined, Err(BundleError::Damaged("bytes follow its end")));
}

#[test]
fn i34_a_bundle_cannot_grow_beyond_the_limits() {
    let mut bomb = compress(&vec![0; MAX_CONTENTS + 1]);
    let too_large = BundleError::TooLarge(MAX_CONTENTS + 1);
    assert_eq!(unpacked(bomb.clone()), Err(too_large));
    bomb[4..8].copy_from_slice(&100_u32.to_le_bytes());
    let too_long = BundleError::Damaged("it is longer than its header says");
    assert_eq!(unpacked(bomb), Err(too_long));

    let many = |count| compress(&[vec![0], [0, 1, b'a', 0].repeat(count)].concat());
    assert_eq!(unpacked(many(MAX_MESSAGES)).unwrap().len(), MAX_MESSAGES);
    let too_many = Err(BundleError::TooManyMessages);
    assert_eq!(unpacked(many(MAX_MESSAGES + 1)), too_many);

    let mut pairs = vec![0, 8, 1, b'a'];
    put_varint(&mut pairs, 2_000_000);
    pairs.resize(pairs.len() + 4_000_001, 0);
    let too_many = BundleError::Damaged("a message has too many user properties");
    assert_eq!(unpacked(compress(&pairs)), Err(too_many));

    let half = message("a", vec![0; MAX_CONTENTS / 2]);
    let both = packed(&[half.clone(), half]);
    assert!(matches!(both, Err(BundleError::TooLarge(_))));
}

#[test]
fn i08_the_expiry_counts_down_in_a_bundle_and_one_wrong_measure_expires_nothing() {
    let mut expiring = message("a", "x");
    expiring.properties.message_expiry = Some(60);
    let topic = Topic::parse("bundles").unwrap();
    let mut bundle = pack(topic, PACKED, [(&expiring, Duration::from_secs(10))]).unwrap();
    assert_eq!(bundle.properties.message_expiry, Some(COUNTDOWN));
    for (by_clock, countdown, left, case) in [
        (20, Some(COUNTDOWN - 20), 30, "MQTT 5"),
        (20, None, 30, "MQTT 3.1.1"),
        (90, None, 0, "expired"),
        (9_000, Some(COUNTDOWN - 20), 30, "a wrong clock"),
        (20, Some(600), 30, "a broker with a limit for the interval"),
    ] {
        bundle.properties.message_expiry = countdown;
        let received = PACKED.after(Duration::from_secs(by_clock));
        let read = BundleReader::open(&bundle, received).unwrap().next();
        assert_eq!(
            read.unwrap().properties.message_expiry,
            Some(left),
            "{case}"
        );
    }
}

#[test]
fn the_book_has_the_flags_and_a_valid_example() {
    for (flag, name) in [
        (RETAIN, "retain"),
        (USER_PROPERTIES, "user properties"),
        (EXPIRY, "expiry interval"),
        (CONTENT_TYPE, "content type"),
        (FORMAT_UTF8, "payload format 1"),
        (FORMAT_BYTES, "payload format 0"),
        (RESPONSE_TOPIC, "response topic"),
        (CORRELATION_DATA, "correlation data"),
    ] {
        let row = format!("| `{flag:#05x}` | {name}");
        assert!(BOOK.contains(&row), "{row}");
    }
    // Python's zlib has made the example.
    let example = BOOK.lines().find(|line| line.starts_with("4d 51 42"));
    let bytes = example.unwrap().split(' ');
    let bytes: Vec<_> = bytes
        .map(|it| u8::from_str_radix(it, 16).unwrap())
        .collect();
    let (mut first, mut second) = (message("a/b", "21.5"), message("a/c", "on"));
    first.retain = true;
    second.properties.message_expiry = Some(60);
    assert_eq!(unpacked(bytes), Ok(vec![first, second]));
}
