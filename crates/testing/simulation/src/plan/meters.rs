//! Worlds with meters, whose readings go through `aggregate`, `alarm` and `decode: sparkplug`.
//!
//! The payload of a reading is its number, a space, and JSON: `t` is its time, `v` a value and `c` a counter.
//! The judge takes the right time from `u`, which is `null` if the clock of the device is wrong. It takes the
//! true count from `w`, which is `null` if the counter shows a false one.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bridge_config::types::Expression;
use bridge_core::{Step, StepId};
use bridge_runtime::{OnFull, RouteSpec, StepSpec};
use bridge_steps::{
    Aggregate, AggregateSettings, Alarm, AlarmSettings, Decode, DecodeSettings, DecodedFormat,
    DuplicatePolicy, Filter, LatePolicy, OwnTime, ReadingKind, TimeSettings, Transform,
};
use bridge_testkit::readings::{SparkplugNode, decimal, true_count};
use bridge_testkit::{RawPublish, SeededRng};
use serde::{Deserialize, Serialize};

use super::{BEFORE, BINDINGS, Bottleneck, Draw, Fault, Plan, SOURCE, Trouble, WAY_BACK};
use crate::clock::BEGINNING;
use crate::network::{Direction, Link};

/// The first seed of these worlds.
pub const METERING: u64 = 5_000_000_000;
/// The length of a window in milliseconds.
pub(crate) const WINDOW_MILLIS: i64 = 60_000;
/// An alarm is raised above the first of these values, and cleared below the second one.
pub(crate) const ALARM_LIMITS: (i64, i64) = (80, 75);
/// The topic of a meter with local times, whose readings cross the end of summer time.
pub(crate) const LOCAL_METER: &str = "t/local";
/// The topics of the meters whose readings are in order begin with this.
pub(crate) const ORDERLY_METERS: &str = "t/orderly";
/// The topics of the Sparkplug node begin with this.
pub(crate) const NODE: &str = "t/spBv1.0/hall/";
/// No meter pauses for this long before its last reading.
const SILENT_AFTER: Duration = Duration::from_secs(20);

/// The steps of a world with meters.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct MeterSetup {
    /// What the bindings do, in the order of [`BINDINGS`].
    pub jobs: [MeterJob; 3],
    /// Whether the route is retired at the end. Then no timer closes its last windows.
    pub retires: bool,
    /// Whether the bridge and its source run on one machine without a clock. Equal readings are then declared to
    /// be duplicates.
    #[serde(default)]
    pub is_gateway: bool,
}

/// What the steps of one binding do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum MeterJob {
    /// Nothing. Its queue can hold up the acknowledgements of readings that the others have counted.
    Forward,
    /// Sums, in which equal readings count each.
    Sums,
    /// The increase of a counter. Equal readings are declared to be duplicates.
    Increase,
    /// The mean over time.
    Level,
    /// An alarm for a high value.
    Limit,
    /// An alarm for a silent meter.
    Silence,
    /// The values of a Sparkplug node.
    Sparkplug,
}

impl Plan {
    /// An ordinary world in which nothing is refused or dropped. Every third one is a gateway, and in the others
    /// the clock of the bridge is right.
    pub(super) fn with_meters(seed: u64) -> Self {
        use MeterJob::{Forward, Increase, Level, Limit, Silence, Sparkplug, Sums};
        let mut draw = Draw(SeededRng::new(seed));
        let is_ordinary = |seed: &u64| Bottleneck::of(*seed).is_none() && seed % 32 != 18;
        let ordinary = (seed % WAY_BACK..u64::MAX).find(is_ordinary);
        let mut plan = Self::of(ordinary.unwrap_or_default() % WAY_BACK);
        // Replicas need an exclusive source and a shared queue for these steps.
        let is_gateway = seed.is_multiple_of(3);
        plan.shared &= !is_gateway;
        (plan.seed, plan.pair, plan.ephemeral) = (seed, plan.shared, false);
        (plan.disk_budget, plan.max_packet_size) = (None, None);
        plan.source_limit = 100_000;
        let hosts = [plan.bindings[0].host];
        plan.bindings = BINDINGS.map(|name| draw.binding(name, &hosts)).into();
        for binding in &mut plan.bindings {
            (binding.on_full, binding.max_dead_letters) = (OnFull::Backpressure, 10_000);
        }
        plan.faults.retain(|fault| {
            !matches!(
                fault.trouble,
                Trouble::Denied(..)
                    | Trouble::DeniedForGood(..)
                    | Trouble::Restart(SOURCE, false)
                    | Trouble::Ungranted(_)
                    | Trouble::Jump(_)
                    | Trouble::PowerCut(true)
            )
        });
        let span = draw.between(60_000, 400_000);
        for fault in &mut plan.faults {
            fault.at = Duration::from_millis(millis(fault.at) % span);
        }
        plan.faults.extend(draw.stop_behind_a_full_queue(span));
        let mut power_cuts = Vec::new();
        for half in (0..2).filter(|_| is_gateway) {
            let (faults, period) = draw.power_cut(half * span / 2..(half + 1) * span / 2);
            plan.faults.extend(faults);
            power_cuts.push(period);
        }
        plan.faults.sort_by_key(|fault| fault.at);
        let all = [Sums, Sums, Increase, Level, Limit, Silence, Sparkplug];
        let first = draw.pick(&[Forward, Forward, Sums]);
        plan.meters = Some(MeterSetup {
            jobs: [first, draw.pick(&all), draw.pick(&all)],
            retires: draw.one_in(4),
            is_gateway,
        });
        let mut messages = [draw.node(span), draw.local_meter(span)].concat();
        for meter in 0..draw.between(2, 5) {
            // While its own clock is wrong, the bridge cannot tell which device has a wrong one.
            let meter = if is_gateway { 2 * meter } else { meter };
            messages.extend(draw.meter(meter, span, &power_cuts));
        }
        // QoS 2 promises nothing if the broker loses its state.
        for (_, publish) in messages.iter_mut().filter(|_| is_gateway) {
            publish.qos = publish.qos.min(1);
        }
        if draw.one_in(4) {
            // A burst of other messages blocks a slow line for longer than `SILENT_AFTER`.
            let (latency, bandwidth) = (Duration::from_millis(5), Some(100_000));
            plan.links.insert(SOURCE, Link { latency, bandwidth });
            let large = RawPublish::new("t/burst", "x".repeat(5_000));
            messages.extend(vec![(draw.between(0, span), large); 80]);
        }
        messages.sort_by_key(|(at, _)| *at);
        let timed = |(at, publish)| (Duration::from_millis(at), publish);
        plan.messages = messages.into_iter().map(timed).collect();
        plan
    }
}

/// When the first message of a world is published, in milliseconds since 1970.
fn first_millis() -> u64 {
    BEGINNING.after(BEFORE).as_millis()
}

fn millis(time: Duration) -> u64 {
    time.as_millis().try_into().unwrap()
}

impl Draw {
    fn stop_behind_a_full_queue(&mut self, span: u64) -> Vec<Fault> {
        let (at, second) = (
            Duration::from_millis(self.between(0, span)),
            Duration::from_secs(1),
        );
        let fault = |at, lasts, trouble| Fault { at, lasts, trouble };
        let end = self.pick(&[Trouble::Stop, Trouble::Kill, Trouble::Cut(SOURCE)]);
        let both = vec![
            fault(at, 60 * second, Trouble::Paused(BINDINGS[0])),
            fault(at + 30 * second, 2 * second, end),
        ];
        self.pick(&[both, Vec::new()])
    }

    /// A power cut of the gateway that begins within `period`, and the correction of its clock. Also returns the time in
    /// which readings can be lost.
    fn power_cut(&mut self, period: Range<u64>) -> ([Fault; 4], Range<u64>) {
        let fault = |at, lasts, trouble| Fault {
            at: Duration::from_millis(at),
            lasts: Duration::from_millis(lasts),
            trouble,
        };
        let held = self.between(period.start, period.end - 25_000);
        let saved = held + self.between(0, 4_000);
        let (cut, lasts) = (saved + self.between(1, 8_000), self.between(1_000, 10_000));
        let behind = self.pick(&[180, 3 * 3_600, 3 * 365 * 86_400, 25 * 365 * 86_400]);
        let corrected = cut + lasts + self.between(1, 120_000);
        let faults = [
            // The source saves readings that the bridge has counted, because their acknowledgements are late.
            fault(
                held,
                saved - held + 1,
                Trouble::Held(SOURCE, Direction::ToBroker),
            ),
            fault(saved, 0, Trouble::SourceSaves),
            fault(cut, lasts, Trouble::GatewayPowerCut(behind)),
            fault(corrected, 0, Trouble::Jump(behind)),
        ];
        // The end of a process can delay the later faults.
        (faults, saved.saturating_sub(30_000)..cut + 120_000)
    }

    /// A meter with an odd number has late readings, equal ones, and some with a wrong clock. The others show a false
    /// count now and then, and may be reset once, but not within `power_cuts`.
    fn meter(
        &mut self,
        meter: u64,
        span: u64,
        power_cuts: &[Range<u64>],
    ) -> Vec<(u64, RawPublish)> {
        let is_orderly = meter.is_multiple_of(2);
        let kind = if is_orderly { ORDERLY_METERS } else { "t/odd" };
        let (mut all, mut at, mut at_reset) = (Vec::new(), 0, 0);
        while at < span {
            let longest = self.pick(&[1, 3, 3_000, 10_000]);
            at += self.between(1, longest);
            let count = true_count(at.cast_signed());
            // The readings around a false count and a reset are right.
            let may_jump = is_orderly && all.len() % 5 == 4 && at + 30_000 < span;
            let may_jump = may_jump && !power_cuts.iter().any(|it| it.contains(&at));
            let false_count = self.pick(&[Some(0), Some(99_999_999), None, None]);
            let false_count = false_count.filter(|_| may_jump);
            if may_jump && false_count.is_none() && at_reset == 0 && self.one_in(5) {
                at_reset = count - 1;
            }
            let counter = decimal(false_count.unwrap_or(count - at_reset));
            let truth = false_count.map_or(counter.as_str(), |_| "null");
            let (mut time, mut value) = (first_millis() + at, self.between(60_000, 85_000));
            let (mut right, mut published) = (time.to_string(), at);
            let oddity = if is_orderly { 0 } else { self.between(0, 19) };
            if oddity == 1 {
                time = self.pick(&[946_684_800_000, time + 6 * 3_600_000]);
                (right, value) = ("null".to_owned(), 120_000);
            } else if (2..=3).contains(&oddity) && at + 60_000 < span {
                // Another reading takes its place, so that the meter is not silent meanwhile.
                published += self.between(1, 60_000);
                at -= longest.min(at);
            }
            let value = decimal(value.cast_signed());
            let number = meter * 10_000 + all.len() as u64;
            let payload = format!(
                r#"{number} {{"t":{time},"u":{right},"v":{value},"c":{counter},"w":{truth}}}"#
            );
            let publish = RawPublish::new(format!("{kind}{meter}"), payload);
            let copies = if oddity == 4 { 2 } else { 1 };
            all.extend(vec![
                (published, publish.qos(self.pick(&[1, 1, 2])));
                copies
            ]);
        }
        all
    }

    /// A backlog from 01:00 to 03:55 in Berlin on the day on which the clocks show 02:00 twice.
    fn local_meter(&mut self, span: u64) -> Vec<(u64, RawPublish)> {
        const FIRST: u64 = 1_792_882_800_000;
        let at = self.between(0, span);
        let reading = |index: u64| {
            let hour = [1, 2, 2, 3][usize::try_from(index / 12).unwrap()];
            let time = format!("2026-10-25T0{hour}:{:02}:00", index % 12 * 5);
            let (number, right) = (900_000 + index, FIRST + index * 300_000);
            let payload =
                format!(r#"{number} {{"t":"{time}","u":{right},"v":1,"c":{index},"w":{index}}}"#);
            (at, RawPublish::new(LOCAL_METER, payload))
        };
        (0..48).map(reading).collect()
    }

    /// The payloads are the text that [`encode`] reads: `seq`, the number of earlier births, and the time.
    fn node(&mut self, span: u64) -> Vec<(u64, RawPublish)> {
        let (qos, mut births) = (self.pick(&[0, 0, 1]), 0);
        let message = |seq: u64| {
            let is_birth = seq == 0 || self.one_in(15);
            births += u64::from(is_birth && seq > 0);
            let (kind, at) = (if is_birth { "NBIRTH" } else { "NDATA" }, seq * span / 100);
            let text = format!("{seq} {births} {}", first_millis() + at);
            let publish = RawPublish::new(format!("{NODE}{kind}/plc"), text);
            (at, publish.qos(qos))
        };
        (0..100).map(message).collect()
    }
}

/// The message as its device sends it. A plan has the messages of the Sparkplug node as text. The value of
/// its data is its `seq`.
pub(crate) fn encode(publish: &RawPublish) -> RawPublish {
    let mut publish = publish.clone();
    if publish.topic.starts_with(NODE) {
        let words = publish.text().split(' ').map(|it| it.parse().unwrap());
        let [seq, births, millis] = words.collect::<Vec<u64>>()[..] else {
            panic!("a message of the node has three numbers");
        };
        publish.payload = if publish.topic.contains("NBIRTH") {
            SparkplugNode { births }.birth(millis, seq).into()
        } else {
            SparkplugNode::data(millis, seq, seq).into()
        };
    }
    publish
}

impl MeterSetup {
    /// The job of a binding.
    pub fn job_of(&self, binding: &str) -> MeterJob {
        self.jobs[BINDINGS.iter().position(|name| *name == binding).unwrap()]
    }

    /// Gives each binding of `route` its steps.
    pub fn set_steps(&self, route: &mut RouteSpec) {
        for binding in &mut route.bindings {
            let steps = self.steps(self.job_of(binding.name.as_str())).into_iter();
            let spec = |((name, step), position): ((&str, _), _)| StepSpec {
                id: StepId::new(true, position, name),
                settings: name.into(),
                shown: Arc::default(),
                step,
            };
            binding.steps = steps.zip(1..).map(spec).collect();
        }
    }

    fn steps(&self, job: MeterJob) -> Vec<(&'static str, Arc<dyn Step>)> {
        fn named(name: &str, step: impl Step + 'static) -> (&str, Arc<dyn Step>) {
            (name, Arc::new(step))
        }
        let jq = |text: &str| Expression(text.to_owned());
        let filter = |text: &str| named("filter", Filter::new(jq(text)).unwrap());
        let transform = |text| named("transform", Transform::new(jq(text)).unwrap());
        let duplicates = if self.is_gateway || job == MeterJob::Increase {
            DuplicatePolicy::Drop
        } else {
            DuplicatePolicy::Count
        };
        let last = match job {
            MeterJob::Forward => return Vec::new(),
            MeterJob::Sparkplug => {
                let decode = Decode::new(DecodeSettings {
                    format: DecodedFormat::Sparkplug,
                    proto_file: None,
                    message: None,
                    whole_node: true,
                });
                return vec![
                    filter(&format!(r#"$topic | startswith("{NODE}")"#)),
                    named("decode", decode.unwrap()),
                    filter(r#".type == "NDATA""#),
                    transform(".metrics[0] | {name, value}"),
                ];
            }
            MeterJob::Limit | MeterJob::Silence => {
                let (has_limit, (above, below)) = (job == MeterJob::Limit, ALARM_LIMITS);
                let alarm = Alarm::new(AlarmSettings {
                    raise: has_limit.then(|| jq(&format!(".v > {above}"))),
                    clear: has_limit.then(|| jq(&format!(".v < {below}"))),
                    delay: None,
                    silent_after: (!has_limit).then_some(SILENT_AFTER),
                    key: None,
                    duplicates,
                    id: None,
                });
                named("alarm", alarm.unwrap())
            }
            MeterJob::Sums | MeterJob::Increase | MeterJob::Level => {
                let is_counter = job == MeterJob::Increase;
                let aggregate = Aggregate::new(AggregateSettings {
                    every: "1m".to_owned(),
                    zone: None,
                    kind: match job {
                        MeterJob::Increase => ReadingKind::Counter,
                        MeterJob::Level => ReadingKind::Level,
                        _ => ReadingKind::Sample,
                    },
                    lateness: None,
                    duplicates,
                    forget_after: Some(Duration::from_secs(86_400)),
                    value: jq(if is_counter { ".c" } else { ".v" }),
                    key: None,
                    idle: Some(Duration::from_secs(if self.retires { 86_400 } else { 30 })),
                    late: LatePolicy::DeadLetter,
                    id: None,
                });
                named("aggregate", aggregate.unwrap())
            }
        };
        let time = OwnTime::new(TimeSettings {
            from: jq(".t"),
            zone: Some("Europe/Berlin".to_owned()),
            unit: None,
            format: None,
            max_age: Duration::from_secs(365 * 86_400),
            on_wrong_clock: None,
            key: None,
        });
        vec![
            filter(r#"$topic | test("^t/(odd|orderly|local)")"#),
            transform(r#"$text | split(" ")[1] | fromjson"#),
            named("time", time.unwrap()),
            last,
        ]
    }
}
