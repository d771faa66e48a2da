use bridge_core::{Reason, ReasonCode};
use proptest::prelude::*;

use super::*;
use crate::record::DropPolicy;

fn message_path(topic: u8) -> MessagePath {
    let name = |text: &str| Name::parse(text).unwrap();
    MessagePath {
        binding: (topic > 0).then(|| BindingKey::new(name("telemetry"), name("cloud"))),
        session: name("plant"),
        topic: Topic::parse(&format!("sensors/{topic}")).unwrap(),
        sent_to: (topic > 0).then(|| Topic::parse(&format!("plants/7/sensors/{topic}")).unwrap()),
    }
}

prop_compose! {
    fn record()(
        id in any::<[u8; 16]>(), cause in any::<Option<[u8; 16]>>(), topic in 0..4_u8,
        ended in any::<u64>(), took in 0..u64::MAX / 1_000, size in any::<u64>(),
        digest in any::<[u8; 8]>(), outcome in 0..5_u8, entry in any::<Option<u64>>(),
        key in prop::option::of(".{1,20}"), (original, clock_period) in any::<(Option<([u8; 16], bool)>, Option<u32>)>(),
    ) -> TrailRecord {
        let outcome = match outcome {
            0 => MessageOutcome::DeadLetter(Reason::Broker(ReasonCode::NOT_AUTHORIZED)),
            1 => MessageOutcome::Dropped(DropPolicy::Oldest),
            2 => MessageOutcome::Sent,
            _ => MessageOutcome::Delivered,
        };
        TrailRecord {
            id: MessageId::from_bytes(id), cause: cause.map(MessageId::from_bytes),
            original: original.map(|it| MessageId::from_bytes(it.0)),
            is_resent: original.is_some_and(|it| it.1), message_path: message_path(topic),
            ended: Timestamp::from_millis(ended), took: Duration::from_micros(took), outcome, size,
            digest: PayloadDigest(digest), entry: entry.map(Seq::new), key, clock_period,
        }
    }
}

proptest! {
    #[test]
    fn what_is_written_reads_back(
        first in prop::collection::vec(record(), 0..20), then in prop::collection::vec(record(), 0..20),
    ) {
        let (mut paths, mut known) = (PathDictionary::default(), Vec::new());
        for records in [first, then] {
            let mut bytes = Vec::new();
            RecordColumns::from(records.clone()).encode(&mut bytes, 7, Timestamp::default(), &mut paths);
            let block = RecordBlock::read(ByteReader::new(&bytes)).unwrap();
            prop_assert_eq!(block.summary.lost, 7);
            block.add_paths(&mut known, |_| true).unwrap();
            let read: Vec<TrailRecord> =
                block.records(&known).unwrap().into_iter().map(|(_, record)| record).collect();
            prop_assert_eq!(read, records);
        }
    }

    #[test]
    fn damage_is_an_error_and_no_panic(
        records in prop::collection::vec(record(), 1..9), at in any::<prop::sample::Index>(), byte: u8,
    ) {
        let mut bytes = Vec::new();
        RecordColumns::from(records).encode(&mut bytes, 0, Timestamp::default(), &mut PathDictionary::default());
        let at = at.index(bytes.len());
        bytes[at] ^= byte;
        if let Ok(block) = RecordBlock::read(ByteReader::new(&bytes)) {
            let mut paths = Vec::new();
            let _ = block.add_paths(&mut paths, |_| true);
            let _ = block.records(&paths);
            let _ = block.has_key("A");
        }
    }
}
