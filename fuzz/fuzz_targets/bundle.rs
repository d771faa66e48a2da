//! Hostile bytes as a bundle, and as its contents: no panic, no memory out of proportion, and a bundle that
//! opens yields all of its messages.

#![no_main]

use std::time::Duration;

use bridge_core::bundle::{BundleReader, compress, pack};
use bridge_core::{Message, Timestamp, Topic};

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    let (topic, now) = (Topic::parse("bundles").unwrap(), Timestamp::from_millis(1 << 40));
    for payload in [input.to_vec(), compress(input)] {
        let Ok(reader) = BundleReader::open(&Message::new(topic.clone(), payload), now) else {
            continue;
        };
        let announced = reader.len();
        let messages: Vec<_> = reader.collect();
        assert_eq!(messages.len(), announced);
        if let Ok(again) = pack(topic.clone(), now, messages.iter().map(|it| (it, Duration::ZERO))) {
            assert!(BundleReader::open(&again, now).unwrap().eq(messages));
        }
    }
});
