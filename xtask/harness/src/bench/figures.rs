//! The results of one run.

use std::fmt;
use std::time::Duration;

use super::message::Timings;
use super::stats::grouped;
use super::usage::Usage;

/// The results of one run.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub(super) struct Figures {
    /// Messages per second.
    pub(super) rate: f64,
    /// The CPU time of the contender per message, in µs.
    pub(super) cpu: f64,
    /// The context switches of the contender per message.
    pub(super) switches: f64,
    /// The bytes that the contender has written to disk, per message.
    pub(super) disk: f64,
    /// The largest memory use of the contender, without the pages of its program, in MiB.
    pub(super) memory: f64,
    /// The same when it is idle again.
    pub(super) memory_after: f64,
    /// The pages of its program file and its libraries that are in memory, in MiB.
    pub(super) program_pages: f64,
    /// The median and the 99th percentile of the time from publishing to arrival, in ms.
    pub(super) latency_p50: f64,
    pub(super) latency_p99: f64,
    /// The CPU time of the contender until it was ready, in ms.
    pub(super) start: f64,
    /// The CPU time of both brokers together per message, in µs.
    pub(super) brokers: f64,
    /// The share of the CPUs that other processes used during the run, in percent.
    pub(super) elsewhere: f64,
}

impl Figures {
    /// Calculates the results from the number of messages, their timings, the usage of the contender
    /// at its start, before the run and after it, and the CPU use of others.
    #[expect(
        clippy::cast_precision_loss,
        reason = "counts far below 2^52, for a table"
    )]
    pub(super) fn of(
        messages: u64,
        mut timings: Timings,
        (start, before, after): (Duration, &Usage, &Usage),
        brokers: Duration,
        elsewhere: f64,
    ) -> Self {
        let messages = messages as f64;
        let micros = |time: Duration| time.as_secs_f64() * 1e6 / messages;
        let millis = |time: Duration| time.as_secs_f64() * 1e3;
        let mib = |bytes: u64| bytes as f64 / f64::from(1 << 20);
        // The count can decrease, because ended threads are no longer counted.
        let switches = after.switches.saturating_sub(before.switches);
        let disk = after.disk_bytes.saturating_sub(before.disk_bytes);
        Self {
            rate: messages / timings.took.as_secs_f64(),
            cpu: micros(after.cpu.saturating_sub(before.cpu)),
            switches: switches as f64 / messages,
            disk: disk as f64 / messages,
            // The kernel has no peak of this part alone. Pages that the run adds count as own memory.
            memory: mib(after.peak_memory.saturating_sub(before.program_pages)),
            memory_after: mib(after.memory.saturating_sub(after.program_pages)),
            program_pages: mib(after.program_pages),
            latency_p50: millis(timings.percentile(50)),
            latency_p99: millis(timings.percentile(99)),
            start: millis(start),
            brokers: micros(brokers),
            elsewhere,
        }
    }
}

impl fmt::Display for Figures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:>8} messages/s  {:>5.2} µs CPU/message  {:>5.2} switches/message  {:>4.0} disk \
             bytes/message  {:>4.0} MiB  (other processes: {:.0} % of the CPUs)",
            grouped(self.rate, 0),
            self.cpu,
            self.switches,
            self.disk,
            self.memory,
            self.elsewhere
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_are_per_message() {
        let usage = |cpu, disk_bytes, switches| Usage {
            cpu: Duration::from_millis(cpu),
            disk_bytes,
            switches,
            peak_memory: 8 << 20,
            memory: 7 << 20,
            program_pages: 5 << 20,
        };
        let timings = Timings {
            took: Duration::from_secs(2),
            latencies: Vec::new(),
        };
        let usages = (
            Duration::ZERO,
            &usage(5, 1_000, 7),
            &usage(25, 401_000, 257),
        );
        let figures = Figures::of(1_000, timings, usages, Duration::from_millis(50), 12.4);
        assert_eq!(
            figures.to_string(),
            "     500 messages/s  20.00 µs CPU/message   0.25 switches/message   400 disk \
             bytes/message     3 MiB  (other processes: 12 % of the CPUs)"
        );
        assert_eq!((figures.memory_after, figures.program_pages), (2.0, 5.0));
        assert!((figures.brokers - 50.0).abs() < 1e-9, "{figures:?}");
    }
}
