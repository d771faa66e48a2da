//! The CPU time of steps, beside `serde_json` parsing and writing the same payload of 256 bytes.
//!
//! `cargo bench -p bridge-steps` fails if a filter takes more than 3 times as much, or a filter with a
//! transform more than 8 times.

use std::cell::Cell;
use std::error::Error;
use std::hint::black_box;
use std::time::Duration;

use bridge_config::types::Expression;
use bridge_core::{
    Payload, Remembered, Step, StepArrivalKind, StepInput, StepState, Timestamp, Topic,
    UserProperties,
};
use bridge_steps::{Filter, Transform};
use bytes::Bytes;
use rustix::time::{ClockId, clock_gettime};

const PAYLOAD: &str = r#"{"device":"boiler-0042","site":"plant-7/hall-2","ts":1800000000123,"seq":48211,"temp":85.25,"humidity":41.5,"pressure":1013.2,"battery":87,"rssi":-67,"status":"running","alarm":false,"meta":{"firmware":"2.14.1","model":"TX-900"},"tags":["north","steam-1"]}"#;
const _: () = assert!(PAYLOAD.len() == 256);
const FILTER: &str = ".temp > 80";
const TRANSFORM: &str = r#"{id: .device, line: $levels[1], fahrenheit: (.temp * 1.8 + 32), ts, text: "\($topic) is at \(.temp) °C"}"#;
const MESSAGES: u32 = 5000;
const ROUNDS: usize = 21;

type BenchResult<T> = Result<T, Box<dyn Error>>;

struct NoState;

impl StepState for NoState {
    fn recall(&mut self, _: &[u8]) -> Option<Remembered> {
        None
    }

    fn remember(&mut self, _: &[u8], _: Bytes) {}
}

fn main() -> BenchResult<()> {
    let filter = Filter::new(Expression(FILTER.into())).map_err(|e| e.message)?;
    let transform = Transform::new(Expression(TRANSFORM.into())).map_err(|e| e.message)?;
    let (topic, bytes) = (
        Topic::parse("sensors/boiler")?,
        Bytes::from(PAYLOAD.to_owned()),
    );
    let steps = |steps: &[&dyn Step]| {
        let input = StepInput {
            topic: &topic,
            headers: &UserProperties::default(),
            received: Timestamp::from_millis(0).into(),
            arrival: StepArrivalKind::First,
            payload: &Payload::new(black_box(bytes.clone())),
            is_revision: false,
            is_retained: false,
            work_left: &Cell::new(bridge_core::work_budget(bytes.len())),
        };
        for step in steps {
            black_box(step.apply(&input, &mut NoState)?);
        }
        Ok(())
    };
    // The three measurements take turns, so that a change in the load of the machine affects all of
    // them equally.
    let mut rounds = [Vec::new(), Vec::new(), Vec::new()];
    for _ in 0..ROUNDS {
        let [serde, one, two] = &mut rounds;
        serde.push(micros(|| {
            let value: serde_json::Value = serde_json::from_slice(black_box(&bytes))?;
            black_box(serde_json::to_vec(&value)?);
            Ok(())
        })?);
        one.push(micros(|| steps(&[&filter]))?);
        two.push(micros(|| steps(&[&filter, &transform]))?);
    }
    let [serde, one, two] = rounds.map(|mut times| {
        times.sort_by(f64::total_cmp);
        times.swap_remove(ROUNDS / 2)
    });
    println!("{:22}{serde:5.2} µs", "serde_json");
    for (name, time, limit) in [("filter", one, 3.0), ("filter and transform", two, 8.0)] {
        let ratio = time / serde;
        println!("{name:22}{time:5.2} µs, {ratio:.1} times (at most {limit})");
        if ratio > limit && !cfg!(debug_assertions) {
            return Err(format!("{name} is too slow").into());
        }
    }
    Ok(())
}

/// The CPU time of one call of `work`.
fn micros(work: impl Fn() -> BenchResult<()>) -> BenchResult<f64> {
    let cpu = || Duration::try_from(clock_gettime(ClockId::ThreadCPUTime));
    let start = cpu()?;
    for _ in 0..MESSAGES {
        work()?;
    }
    Ok(cpu()?.saturating_sub(start).as_secs_f64() * 1e6 / f64::from(MESSAGES))
}
