//! Each codec gets the same payload: no panic, and a result is JSON.

#![no_main]

use std::cell::Cell;
use std::collections::HashMap;
use std::sync::LazyLock;
use std::time::Duration;

use bridge_codecs::protobuf::ProtobufType;
use bridge_codecs::sparkplug::SparkplugTopic;
use bridge_core::{
    DurableState, EventTime, MessageId, Payload, ResultBasis, StepArrivalKind, StepError, StepInput, Timestamp, Topic,
    UserProperties, work_budget,
};
use bytes::Bytes;

const PROTO: &str = r#"syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/struct.proto";
    message All { sint64 a = 1; repeated All b = 2; map<string, double> c = 3; bytes d = 4; repeated float e = 5;
        google.protobuf.Timestamp f = 6; google.protobuf.Value g = 7; }"#;

static PROTOBUF: LazyLock<ProtobufType> = LazyLock::new(|| {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("all.proto");
    std::fs::write(&file, PROTO).expect("a file");
    ProtobufType::compile(&file, None).expect("a valid file")
});

#[derive(Default)]
struct Births(HashMap<Vec<u8>, Bytes>);

impl DurableState for Births {
    fn load(&self, key: &[u8]) -> Option<Bytes> {
        self.0.get(key).cloned()
    }

    fn has_seen(&self) -> bool {
        false
    }

    fn save(&mut self, key: &[u8], value: Bytes, _: Option<Duration>) -> Result<(), StepError> {
        self.0.insert(key.to_vec(), value);
        Ok(())
    }

    fn delete(&mut self, key: &[u8]) {
        self.0.remove(key);
    }

    fn result_id(&self, _: &[u8], time: EventTime) -> MessageId {
        MessageId::new(time.to_parts().0, [0; 10])
    }

    fn emit(&mut self, _: MessageId, _: Payload, _: Option<ResultBasis>) {}
}

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    let mut results = vec![bridge_codecs::cbor::to_json(input).ok(), PROTOBUF.to_json(input).ok()];
    // The first half is a birth, and the second half is data.
    let (mut births, (birth, data)) = (Births::default(), input.split_at(input.len() / 2));
    for (kind, payload) in [("NBIRTH", input), ("NBIRTH", birth), ("NDATA", data), ("NDEATH", data)] {
        let topic = Topic::parse(&format!("spBv1.0/g/{kind}/n")).expect("a topic");
        let input = StepInput {
            topic: &topic,
            headers: &UserProperties::default(),
            received: Timestamp::default().into(),
            arrival: StepArrivalKind::First,
            payload: &Payload::new(Bytes::copy_from_slice(payload)),
            is_revision: false,
            is_retained: false,
            work_left: &Cell::new(work_budget(payload.len())),
        };
        let topic = SparkplugTopic::parse(&topic).ok().flatten().expect("a topic of Sparkplug");
        if let Ok(message) = topic.decode(&input, true, &mut births) {
            results.extend(message.values_json(input.work_left).into_iter().flatten().map(Some));
            results.push(Some(message.into_json()));
        }
    }
    let value = |json: &[u8]| serde_json::from_slice::<serde_json::Value>(json);
    for json in results.into_iter().flatten() {
        assert!(value(&json).err().is_none_or(|error| error.to_string().contains("recursion")));
    }
    let repaired = bridge_codecs::json::repair(input);
    if let Ok(valid) = value(input) {
        assert_eq!(value(repaired.expect("JSON needs no repair").as_bytes()).ok(), Some(valid));
    }
});
