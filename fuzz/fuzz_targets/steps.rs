//! The first line is a jq expression, and the rest is a payload: no panic, and an answer in time.

#![no_main]

use std::cell::Cell;

use bridge_config::types::Expression;
use bridge_core::{
    Payload, Remembered, Step, StepArrivalKind, StepInput, StepOutput, StepState, Timestamp, Topic,
    UserProperties,
};
use bridge_steps::{OnChange, OnChangeSettings, Split};
use bytes::Bytes;

#[derive(Default)]
struct LastValue(Option<Remembered>);

impl StepState for LastValue {
    fn recall(&mut self, _: &[u8]) -> Option<Remembered> {
        self.0.clone()
    }

    fn remember(&mut self, _: &[u8], value: Bytes) {
        let age = Default::default();
        self.0 = Some(Remembered {
            value,
            age,
            is_undelivered: false,
        });
    }
}

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    let mut parts = input.splitn(2, |byte| *byte == b'\n');
    let source = String::from_utf8_lossy(parts.next().unwrap_or_default()).into_owned();
    let payload = Payload::new(parts.next().unwrap_or_default().to_vec());
    let split = match Split::new(Expression(source.clone())) {
        Ok(split) => split,
        Err(invalid) => {
            assert!(
                invalid
                    .range
                    .is_none_or(|range| source.get(range).is_some())
            );
            return;
        }
    };
    let (topic, work) = (
        Topic::parse("a/b").expect("a topic"),
        Cell::new(bridge_core::work_budget(input.len())),
    );
    let apply = |step: &dyn Step, payload: &Payload, state: &mut LastValue| {
        let input = StepInput {
            topic: &topic,
            headers: &UserProperties::default(),
            received: Timestamp::from_millis(1_800_000_000_123).into(),
            arrival: StepArrivalKind::First,
            payload,
            is_revision: false,
            is_retained: false,
            work_left: &work,
        };
        step.apply(&input, state)
    };
    let Ok(StepOutput::Replace(outputs)) = apply(&split, &payload, &mut LastValue::default())
    else {
        return;
    };
    // The next step gets an output as a value. Its bytes must read back as the same value.
    let on_change = OnChange::new(OnChangeSettings {
        ignore: vec![".a.b".into()],
        ..OnChangeSettings::default()
    })
    .expect("valid settings");
    for output in outputs {
        let mut state = LastValue::default();
        if apply(&on_change, &output, &mut state).is_ok() {
            match apply(
                &on_change,
                &Payload::new(output.bytes().clone()),
                &mut state,
            ) {
                Ok(again) => assert!(matches!(again, StepOutput::Drop), "{:?}", output.bytes()),
                Err(error) => assert!(!error.to_string().contains("not JSON"), "{error}"),
            }
        }
    }
});
