//! How much memory, CPU time, threads and files the process uses, under the metric names that all Prometheus clients
//! share.
//!
//! The feature `process` of the crate `prometheus` does the same. But it needs a second version of `rustix`, and it
//! counts CPU time in whole seconds.

use std::fs;
use std::time::Duration;

use bridge_core::{Name, Timestamp};
use prometheus::proto::MetricType;
use rustix::process::{Resource, getrlimit};
use rustix::time::{ClockId, clock_gettime};

use super::Samples;

/// When this process started, in seconds since 1970.
pub(crate) fn start_time(now: Timestamp) -> u64 {
    let since_1970 = now.since(Timestamp::default());
    since_1970
        .saturating_sub(age().unwrap_or_default())
        .as_secs()
}

impl Samples {
    /// Adds the metrics of this process. On a system without `/proc`, some of them are 0.
    pub(crate) fn process(&mut self, bridge: &Name, start_time: u64) {
        self.gauge(
            "bridge_build_info",
            "Always 1. The labels have the id of the bridge and its version.",
            &[
                ("bridge", bridge.as_str()),
                ("version", env!("CARGO_PKG_VERSION")),
            ],
            1,
        );
        let cpu = Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default();
        self.add(
            MetricType::COUNTER,
            "process_cpu_seconds_total",
            "CPU time of the process in seconds.",
            &[],
            cpu.as_secs_f64(),
        );
        // The count includes the folder itself, which is open while it is read.
        let files = fs::read_dir("/proc/self/fd").map_or(0, |files| files.skip(1).count() as u64);
        let most_files = getrlimit(Resource::Nofile).current.unwrap_or_default();
        let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
        let number = |name| number_after(&status, name).unwrap_or_default();
        for (name, help, value) in [
            (
                "start_time_seconds",
                "When the process started, in seconds since 1970.",
                start_time,
            ),
            (
                "resident_memory_bytes",
                "Memory of the process in bytes.",
                number("VmRSS:") << 10,
            ),
            ("threads", "Threads of the process.", number("Threads:")),
            (
                "open_fds",
                "Open files and connections of the process.",
                files,
            ),
            (
                "max_fds",
                "How many files and connections the process may have open.",
                most_files,
            ),
        ] {
            self.gauge(&format!("process_{name}"), help, &[], value);
        }
    }
}

/// The number in the line of `status` that begins with `name`.
fn number_after(status: &str, name: &str) -> Option<u64> {
    let line = status.lines().find_map(|line| line.strip_prefix(name))?;
    line.split_whitespace().next()?.parse().ok()
}

/// How long ago the process started.
fn age() -> Option<Duration> {
    let stat = fs::read_to_string("/proc/self/stat").ok()?;
    // The second field is the name of the program in brackets, which may contain spaces. The 22nd is the start, in
    // ticks since the machine started.
    let (_, after_name) = stat.rsplit_once(')')?;
    let ticks: u64 = after_name.split_whitespace().nth(19)?.parse().ok()?;
    let began = ticks.checked_mul(1_000)? / rustix::param::clock_ticks_per_second();
    let uptime = fs::read_to_string("/proc/uptime").ok()?;
    let uptime: f64 = uptime.split_whitespace().next()?.parse().ok()?;
    let uptime = Duration::try_from_secs_f64(uptime).ok()?;
    Some(uptime.saturating_sub(Duration::from_millis(began)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn samples() -> Samples {
        let (mut samples, now) = (
            Samples::default(),
            Timestamp::from_millis(1_764_486_000_000),
        );
        samples.process(&Name::parse("plant-7").unwrap(), start_time(now));
        samples
    }

    #[test]
    fn the_metrics_say_which_bridge_it_is() {
        let encoder = prometheus::TextEncoder::new();
        let text = encoder
            .encode_to_string(&samples().into_families())
            .unwrap();
        let version = env!("CARGO_PKG_VERSION");
        let info = format!("bridge_build_info{{bridge=\"plant-7\",version=\"{version}\"}} 1\n");
        assert!(text.contains(&info), "{text}");
    }

    #[test]
    fn a_process_knows_what_it_takes() {
        let families = samples().into_families();
        let value = |name: &str| {
            let family = families.iter().find(|family| family.name() == name);
            let metric = &family.unwrap().get_metric()[0];
            metric.get_gauge().get_value() + metric.get_counter().get_value()
        };
        assert!(value("process_resident_memory_bytes") > 1e5);
        assert!(value("process_threads") >= 1.0);
        assert!((1.0..value("process_max_fds")).contains(&value("process_open_fds")));
        let start = value("process_start_time_seconds");
        assert!(
            (1_764_486_000.0 - 3_600.0..=1_764_486_000.0).contains(&start),
            "{start}"
        );
        assert!(value("process_cpu_seconds_total") > 0.0);
    }
}
