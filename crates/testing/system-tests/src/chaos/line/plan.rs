//! The line, the messages and the outages of one run, and their form in a scenario file.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use bridge_testkit::{LineSettings, SeededRng};
use clap::ValueEnum;

use super::LineFault;
use crate::chaos::plan::{ScenarioError, choice, quantity, seconds};
use crate::chaos::profile::name;

/// One run on a slow line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LinePlan {
    pub(super) line: LineSettings,
    pub(super) has_tls: bool,
    /// Whether the cloud's broker has the window of 1,000 that the book advises, and not that of 20.
    pub(super) is_cloud_prepared: bool,
    pub(super) streams: Vec<MessageStream>,
    /// In the order of their starts.
    pub(super) outages: Vec<LineOutage>,
    /// The defect that this plan shows, if it is not corrected yet.
    pub known_failure: Option<LineFault>,
}

/// The messages of one topic, which has a route of its own.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct MessageStream {
    pub(super) topic: String,
    pub(super) direction: StreamDirection,
    pub(super) qos: u8,
    pub(super) count: u32,
    /// The size of each payload in bytes.
    pub(super) size: u32,
    /// The time from one message to the next. With zero, the stream is a backlog.
    pub(super) interval: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum StreamDirection {
    /// From the gateway to the cloud.
    Up,
    Down,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct LineOutage {
    pub(super) start: Duration,
    pub(super) length: Duration,
    pub(super) kind: OutageKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum OutageKind {
    /// The line carries no packet.
    Gap,
    /// A load balancer accepts connections, but has no broker behind it. It needs `tls`.
    NoBroker,
}

impl LinePlan {
    /// A plan that publishes for about the time `length`. Its backlog takes half of that time.
    pub fn random(seed: u64, length: Duration) -> Self {
        let mut chance = SeededRng::new(seed);
        let mut pick =
            |values: &[u32]| values[usize::try_from(chance.below(values.len() as u64)).unwrap()];
        let line = LineSettings {
            bits_per_second: 1_000 * pick(&[64, 256, 2_000]),
            round_trip: Duration::from_millis(pick(&[60, 300, 600]).into()),
            buffer: 1_000 * pick(&[16, 64, 512]),
            loss_percent: pick(&[0, 0, 1, 3]),
        };
        let seconds = u32::try_from(length.as_secs()).unwrap();
        let stream = |topic: &str, direction, qos, count: u32, size, millis| MessageStream {
            topic: topic.to_owned(),
            direction,
            qos,
            count: count.max(1),
            size,
            interval: Duration::from_millis(millis),
        };
        let (size, qos) = (
            pick(&[1_000, 10_000, 100_000]),
            u8::try_from(pick(&[1, 1, 2])).unwrap(),
        );
        let count = (line.bits_per_second / 16 * seconds / size).min(10_000);
        let (up, down) = (StreamDirection::Up, StreamDirection::Down);
        let mut streams = vec![
            stream("alarms", up, 1, seconds, 64, 1_000),
            stream("readings", up, 0, 2 * seconds, 100, 500),
            stream("commands", down, 1, seconds / 5, 64, 5_000),
        ];
        streams.push(stream(
            "backlog",
            if pick(&[0, 0, 0, 1]) == 0 { up } else { down },
            qos,
            count,
            size,
            0,
        ));
        let (mut outages, mut free_from) = (Vec::new(), 0);
        for _ in 0..pick(&[0, 1, 2]) {
            let (start, length) = (
                free_from + seconds * pick(&[1, 2, 3]) / 8,
                pick(&[2, 8, 15, 40]),
            );
            free_from = start + length;
            outages.push(LineOutage {
                start: Duration::from_secs(start.into()),
                length: Duration::from_secs(length.into()),
                kind: OutageKind::Gap,
            });
        }
        Self {
            line,
            has_tls: pick(&[0, 1]) == 1,
            is_cloud_prepared: pick(&[0, 1]) == 1,
            streams,
            outages,
            known_failure: None,
        }
    }

    /// Whether the line carries all packets that its buffer takes.
    pub(super) fn is_steady(&self) -> bool {
        self.outages.is_empty() && self.line.loss_percent == 0
    }

    /// Whether a backlog comes down from the cloud.
    pub(super) fn has_download(&self) -> bool {
        let mut backlogs = self.streams.iter().filter(|it| it.interval.is_zero());
        backlogs.any(|it| it.direction == StreamDirection::Down)
    }

    /// How often a source has to be tried while the load balancer has no broker: each second for a minute,
    /// and then every ten seconds (I37). `None` without such an outage.
    pub(super) fn required_attempts(&self) -> Option<u64> {
        let outages = self
            .outages
            .iter()
            .filter(|it| it.kind == OutageKind::NoBroker);
        let seconds = outages.map(|it| it.length.as_secs());
        seconds
            .map(|it| it.min(60) + it.saturating_sub(60) / 10)
            .reduce(u64::saturating_add)
    }

    /// How long the line needs for the largest message, with the headers of its packets.
    pub(super) fn longest_message(&self) -> Duration {
        let largest = self.streams.iter().map(|it| it.size).max().unwrap_or(0);
        self.line.time_for(u64::from(largest) * 105 / 100)
    }

    fn read_line(&mut self, words: &[&str]) -> Result<(), String> {
        match *words {
            [] => {}
            ["line", rate, round_trip, buffer] => {
                self.line.bits_per_second = 1_000 * quantity(rate, "kbit/s")?;
                self.line.round_trip = Duration::from_millis(quantity(round_trip, "ms")?.into());
                self.line.buffer = 1_000 * quantity(buffer, "kB")?.max(2);
            }
            ["loss", share] => self.line.loss_percent = quantity(share, "%")?,
            ["tls"] => self.has_tls = true,
            ["cloud", "prepared"] => self.is_cloud_prepared = true,
            [
                "send",
                topic,
                direction,
                "qos",
                qos,
                count,
                "x",
                size,
                "every",
                interval,
            ] => {
                self.streams.push(MessageStream {
                    topic: topic.to_owned(),
                    direction: choice(direction)?,
                    qos: qos
                        .parse()
                        .ok()
                        .filter(|qos| *qos <= 2)
                        .ok_or("the QoS is 0, 1 or 2")?,
                    count: quantity(count, "")?,
                    size: quantity(size, "B")?,
                    interval: seconds(interval)?,
                });
            }
            ["at", start, "for", length, kind] => {
                let (start, length, kind) = (seconds(start)?, seconds(length)?, choice(kind)?);
                if self
                    .outages
                    .last()
                    .is_some_and(|it| it.start + it.length > start)
                {
                    return Err("this outage begins before the earlier one has ended".to_owned());
                }
                if kind == OutageKind::NoBroker && !self.has_tls {
                    return Err("the load balancer needs the line `tls` before this one".to_owned());
                }
                self.outages.push(LineOutage {
                    start,
                    length,
                    kind,
                });
            }
            ["fails", "with", fault] => self.known_failure = Some(choice(fault)?),
            _ => {
                return Err("expected `line 256kbit/s 300ms 64kB`, `loss 1%`, `tls`, `cloud prepared`, \
                            `send alarms up qos 1 60 x 64B every 1s`, `at 5s for 15s gap` or `fails with late`"
                    .to_owned());
            }
        }
        Ok(())
    }
}

impl FromStr for LinePlan {
    type Err = ScenarioError;

    fn from_str(text: &str) -> Result<Self, ScenarioError> {
        let mut plan = Self {
            line: LineSettings {
                bits_per_second: 256_000,
                round_trip: Duration::from_millis(300),
                buffer: 64_000,
                loss_percent: 0,
            },
            has_tls: false,
            is_cloud_prepared: false,
            streams: Vec::new(),
            outages: Vec::new(),
            known_failure: None,
        };
        for (line, text) in (1..).zip(text.lines()) {
            let words = text.split_whitespace();
            let words: Vec<_> = words.take_while(|word| !word.starts_with('#')).collect();
            plan.read_line(&words)
                .map_err(|problem| ScenarioError { line, problem })?;
        }
        Ok(plan)
    }
}

impl fmt::Display for LinePlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let line = self.line;
        let (rate, round_trip) = (line.bits_per_second / 1_000, line.round_trip.as_millis());
        writeln!(
            f,
            "line {rate}kbit/s {round_trip}ms {}kB",
            line.buffer / 1_000
        )?;
        if line.loss_percent > 0 {
            writeln!(f, "loss {}%", line.loss_percent)?;
        }
        if self.has_tls {
            writeln!(f, "tls")?;
        }
        if self.is_cloud_prepared {
            writeln!(f, "cloud prepared")?;
        }
        for MessageStream {
            topic,
            direction,
            qos,
            count,
            size,
            interval,
        } in &self.streams
        {
            let (direction, interval) = (name(direction), interval.as_secs_f64());
            writeln!(
                f,
                "send {topic} {direction} qos {qos} {count} x {size}B every {interval}s"
            )?;
        }
        for LineOutage {
            start,
            length,
            kind,
        } in &self.outages
        {
            let (start, length) = (start.as_secs_f64(), length.as_secs_f64());
            writeln!(f, "at {start}s for {length}s {}", name(kind))?;
        }
        self.known_failure
            .map_or(Ok(()), |fault| writeln!(f, "fails with {}", name(&fault)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_random_plan_can_be_kept_as_a_scenario() {
        for seed in 0..200 {
            let plan = LinePlan::random(seed, Duration::from_secs(60));
            assert_eq!(plan.to_string().parse::<LinePlan>().unwrap(), plan);
        }
    }
}
