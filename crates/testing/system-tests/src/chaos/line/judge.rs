//! Compares the bridge with its guarantees, with Mosquitto's bridge, and with plain TCP.

use std::fmt;
use std::ops::AddAssign;
use std::time::Duration;

use clap::ValueEnum;

use super::plan::{LinePlan, MessageStream, StreamDirection};
use super::world::{LineHistory, MessageTimes};
use crate::chaos::profile::name;

/// How long a message may wait for the backlog of another binding, beyond one message of that backlog.
const MAX_WAIT: Duration = Duration::from_millis(1_500);
/// The bytes by which two runs differ by chance, for example by their handshakes.
const BYTES_BY_CHANCE: u64 = 10_000;

/// What the bridge has done wrong on a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum LineFault {
    /// A message of QoS 1 or 2 has not arrived.
    Lost,
    /// On a steady line, more than 5 % of the messages of a route have waited for the backlog of another one.
    Late,
    /// On a steady line, a backlog has got less than 90 % of the rate of plain TCP, and also of that of
    /// Mosquitto's bridge. Plain TCP has no headers of MQTT, so it alone would be too strict.
    Slow,
    /// More messages of QoS 0 are lost than with Mosquitto's bridge.
    LostQos0,
    /// The bridge has connected more often than Mosquitto's bridge.
    Connections,
    /// The line has carried over a tenth more bytes than with Mosquitto's bridge.
    Bytes,
}

/// The sums for one bridge, of one run or of several.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct LineTotals {
    published: u64,
    lost: u64,
    lost_qos0: u64,
    doubled: u64,
    connections: u64,
    bytes: u64,
}

/// The result of a run on a line.
#[derive(Debug)]
pub struct LineJudgement {
    /// For the bridge, and for Mosquitto's bridge.
    pub totals: [LineTotals; 2],
    /// All faults. Those that are not [`LineFault::is_certain`] can be chance in a single random run.
    pub faults: Vec<LineFault>,
    /// One line for each stream.
    details: Vec<String>,
}

pub(super) fn judge(
    plan: &LinePlan,
    ours: &LineHistory,
    theirs: &LineHistory,
    tcp: Option<Duration>,
) -> LineJudgement {
    let totals = [ours, theirs].map(|history| LineTotals::of(plan, history));
    let (mut faults, mut details) = (totals[0].faults_beside(&totals[1]), Vec::new());
    if let Some(attempts) = plan.required_attempts() {
        // Mosquitto's bridge tries less often than I37 demands, so only further attempts are a fault.
        let is_frugal = totals[0].connections <= totals[1].connections + attempts;
        faults.retain(|it| !(is_frugal && matches!(it, LineFault::Connections | LineFault::Bytes)));
    }
    let limit = plan.line.round_trip + plan.longest_message() + MAX_WAIT;
    for (stream, (ours, theirs)) in plan
        .streams
        .iter()
        .zip(ours.streams.iter().zip(&theirs.streams))
    {
        let show = |time: Duration| format!("{:.1} s", time.as_secs_f64());
        let (topic, is_backlog) = (&stream.topic, stream.interval.is_zero());
        let (fault, detail) = if is_backlog {
            let [ours, theirs] = [ours, theirs].map(|it| last_arrival(it));
            let is_slow = ours * 9 > theirs.max(tcp.unwrap_or_default()) * 10 + MAX_WAIT * 9;
            let tcp = tcp.map_or_default(|it| format!(", plain TCP: {}", show(it)));
            let detail = format!(
                "{topic}: complete after {} (Mosquitto: {}{tcp})",
                show(ours),
                show(theirs)
            );
            (is_slow.then_some(LineFault::Slow), detail)
        } else {
            let [ours, theirs] = [ours, theirs].map(|it| percentile_95(it));
            // The broker decides in which order messages come down, and its answers wait behind them.
            let is_late =
                stream.direction == StreamDirection::Up && !plan.has_download() && ours > limit;
            let detail = format!(
                "{topic}: 95 % within {} (Mosquitto: {})",
                show(ours),
                show(theirs)
            );
            (is_late.then_some(LineFault::Late), detail)
        };
        faults.extend(fault.filter(|it| plan.is_steady() && !faults.contains(it)));
        details.push(detail);
    }
    LineJudgement {
        totals,
        faults,
        details,
    }
}

impl LineFault {
    /// Whether this breaks a guarantee, whatever Mosquitto's bridge has done.
    pub const fn is_certain(self) -> bool {
        matches!(self, Self::Lost | Self::Late)
    }
}

impl LineTotals {
    fn of(plan: &LinePlan, history: &LineHistory) -> Self {
        let mut totals = Self {
            connections: history.counts.connections,
            bytes: history.counts.bytes,
            ..Self::default()
        };
        for (MessageStream { qos, .. }, messages) in plan.streams.iter().zip(&history.streams) {
            for MessageTimes { arrivals, .. } in messages {
                totals.published += 1;
                totals.doubled += arrivals.len().saturating_sub(1) as u64;
                let lost = if *qos == 0 {
                    &mut totals.lost_qos0
                } else {
                    &mut totals.lost
                };
                *lost += u64::from(arrivals.is_empty());
            }
        }
        totals
    }

    /// The faults that these sums show, beside those of Mosquitto's bridge.
    pub fn faults_beside(&self, theirs: &Self) -> Vec<LineFault> {
        let checks = [
            (LineFault::Lost, self.lost > 0),
            (LineFault::LostQos0, self.lost_qos0 > theirs.lost_qos0),
            (
                LineFault::Connections,
                self.connections > theirs.connections,
            ),
            (
                LineFault::Bytes,
                self.bytes > theirs.bytes * 11 / 10 + BYTES_BY_CHANCE,
            ),
        ];
        checks
            .into_iter()
            .filter_map(|(fault, is_there)| is_there.then_some(fault))
            .collect()
    }

    /// These sums as one line, each with that of Mosquitto's bridge in parentheses.
    pub fn beside(&self, theirs: &Self) -> String {
        let pair = |value: fn(&Self) -> u64| format!("{} ({})", value(self), value(theirs));
        format!(
            "{} published; lost {}, lost of QoS 0 {}, doubled {}, connections {}, kB {}",
            self.published,
            pair(|it| it.lost),
            pair(|it| it.lost_qos0),
            pair(|it| it.doubled),
            pair(|it| it.connections),
            pair(|it| it.bytes / 1_000),
        )
    }
}

impl AddAssign for LineTotals {
    fn add_assign(&mut self, other: Self) {
        self.published += other.published;
        self.lost += other.lost;
        self.lost_qos0 += other.lost_qos0;
        self.doubled += other.doubled;
        self.connections += other.connections;
        self.bytes += other.bytes;
    }
}

impl fmt::Display for LineJudgement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.totals[0].beside(&self.totals[1]))?;
        for detail in &self.details {
            write!(f, "\n  {detail}")?;
        }
        if !self.faults.is_empty() {
            let names: Vec<_> = self.faults.iter().map(name).collect();
            write!(f, "\n  faults: {}", names.join(", "))?;
        }
        Ok(())
    }
}

fn last_arrival(messages: &[MessageTimes]) -> Duration {
    let firsts = messages
        .iter()
        .filter_map(|it| it.arrivals.first().copied());
    firsts.max().unwrap_or_default()
}

/// The latency that 95 % of the arrived messages do not exceed.
fn percentile_95(messages: &[MessageTimes]) -> Duration {
    let latency = |it: &MessageTimes| Some(it.arrivals.first()?.saturating_sub(it.published));
    let mut latencies: Vec<_> = messages.iter().filter_map(latency).collect();
    latencies.sort_unstable();
    let rank = (latencies.len() * 95).div_ceil(100);
    latencies
        .get(rank.saturating_sub(1))
        .copied()
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The faults of a run with 20 alarms, a reading and a picture, after `change` has made it worse than
    /// a perfect one. An alarm may take 2.8 s.
    fn faults(line: &str, change: impl FnOnce(&mut LineHistory)) -> Vec<LineFault> {
        let plan = format!(
            "line 84kbit/s 300ms 64kB\n{line}
             send alarms up qos 1 20 x 64B every 1s
             send readings up qos 0 1 x 64B every 1s
             send pictures up qos 1 1 x 10000B every 0s"
        );
        let message = MessageTimes {
            published: Duration::ZERO,
            arrivals: vec![Duration::from_millis(2_800)],
        };
        let perfect = LineHistory {
            streams: [20, 1, 1].map(|count| vec![message.clone(); count]).into(),
            ..LineHistory::default()
        };
        let mut ours = perfect.clone();
        change(&mut ours);
        judge(&plan.parse().unwrap(), &ours, &perfect, None).faults
    }

    fn delay(history: &mut LineHistory, stream: usize, count: usize) {
        for message in &mut history.streams[stream][..count] {
            message.arrivals[0] *= 2;
        }
    }

    #[test]
    fn the_judge_finds_each_fault_and_none_in_a_perfect_run() {
        assert_eq!(faults("", |_| {}), []);
        assert_eq!(
            faults("", |it| it.streams[0][3].arrivals.clear()),
            [LineFault::Lost]
        );
        assert_eq!(
            faults("", |it| it.streams[1][0].arrivals.clear()),
            [LineFault::LostQos0]
        );
        assert_eq!(
            faults("", |it| it.counts.connections += 1),
            [LineFault::Connections]
        );
        assert_eq!(
            faults("", |it| it.counts.bytes += 20_000),
            [LineFault::Bytes]
        );
        assert_eq!(faults("", |it| delay(it, 2, 1)), [LineFault::Slow]);
    }

    #[test]
    fn one_alarm_of_twenty_may_be_late_and_all_may_on_a_line_with_a_gap() {
        assert_eq!(faults("", |it| delay(it, 0, 1)), []);
        assert_eq!(faults("", |it| delay(it, 0, 2)), [LineFault::Late]);
        assert_eq!(faults("at 1s for 5s gap", |it| delay(it, 0, 20)), []);
    }
}
