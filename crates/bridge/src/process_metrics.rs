//! The metrics of the process: its version, its configuration, its sessions and its journal.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use bridge_core::Name;
use bridge_dlq_admin::ConfigurationFacts;
use bridge_queue::{JournalStats, RecoveryReport};
use bridge_transport::SessionStats;
use prometheus::{
    Histogram, HistogramOpts, IntCounter, IntCounterVec, IntGauge, IntGaugeVec, Opts, Registry,
};

/// A metric: its name without the prefix, its help text, and how to get its value.
type Metric<Stats> = (&'static str, &'static str, fn(&Stats) -> u64);

/// The counters of a session.
const SESSION_COUNTERS: [Metric<SessionStats>; 22] = [
    ("connects_total", "Established connections.", |stats| {
        stats.connects
    }),
    (
        "connect_failures_total",
        "Failed attempts to connect.",
        |stats| stats.connect_failures,
    ),
    (
        "connection_losses_total",
        "Established connections that ended, and that the bridge did not close itself.",
        |stats| stats.connection_losses,
    ),
    (
        "takeover_total",
        "How often another client connected with the same client id (0x8E).",
        |stats| stats.takeovers,
    ),
    (
        "collision_suspected_total",
        "Connections closed without a reason again and again: probably a second client with this id.",
        |stats| stats.suspected_collisions,
    ),
    (
        "lost_total",
        "Reconnects at which the broker no longer had the session.",
        |stats| stats.sessions_lost,
    ),
    (
        "answer_timeouts_total",
        "Connections given up because the broker did not answer a published message.",
        |stats| stats.answer_timeouts,
    ),
    (
        "unconfirmed_qos0_total",
        "QoS 0 messages that the broker had not confirmed when their connection ended.",
        |stats| stats.unconfirmed_qos0,
    ),
    (
        "invalid_topics_total",
        "Messages received with an invalid topic, and not passed on.",
        |stats| stats.invalid_topics,
    ),
    (
        "invalid_properties_total",
        "Messages received with an invalid text in their properties, and not passed on.",
        |stats| stats.invalid_properties,
    ),
    (
        "too_large_total",
        "Messages that were larger than max_packet_size: acknowledged and lost.",
        |stats| stats.too_large,
    ),
    (
        "odd_packets_total",
        "Packets of the broker that do not belong to any request, and are ignored.",
        |stats| stats.odd_packets,
    ),
    (
        "properties_lost_total",
        "Messages that lost their properties, because they were sent with MQTT 3.1.1.",
        |stats| stats.properties_lost,
    ),
    (
        "qos0_dropped_total",
        "Received messages of QoS 0 that were dropped because there was no room.",
        |stats| stats.dropped_qos0,
    ),
    (
        "redeliveries_recognised_total",
        "Messages that the broker sent again, recognised and so not delivered twice.",
        |stats| stats.redeliveries_recognised,
    ),
    (
        "late_acknowledgements_total",
        "Messages that settled only after their connection had ended.",
        |stats| stats.late_acknowledgements,
    ),
    (
        "published_total",
        "Messages that the session accepted for publishing.",
        |stats| stats.admitted,
    ),
    (
        "answered_total",
        "Answers of the broker, including refusals.",
        |stats| stats.answered,
    ),
    ("refused_total", "Answers that were refusals.", |stats| {
        stats.refused
    }),
    (
        "qos_downgraded_total",
        "Messages sent with a lower QoS than they had, as the configuration allows.",
        |stats| stats.qos_downgraded,
    ),
    (
        "retain_stripped_total",
        "Messages sent without their retain flag, as the configuration allows.",
        |stats| stats.retain_stripped,
    ),
    (
        "leftover_subscriptions_total",
        "Topic filters of an earlier configuration whose subscriptions were ended.",
        |stats| stats.leftover_subscriptions,
    ),
];

/// The counters of the journal.
const JOURNAL_COUNTERS: [Metric<JournalStats>; 6] = [
    ("written_bytes_total", "Bytes written.", |stats| {
        stats.written_bytes
    }),
    (
        "copied_bytes_total",
        "Written bytes that were only copied, so that an old file could be deleted.",
        |stats| stats.copied_bytes,
    ),
    (
        "syncs_total",
        "How often data was synced to the disk.",
        |stats| stats.syncs,
    ),
    ("records_total", "Records written.", |stats| stats.records),
    (
        "write_failures_total",
        "Failed writes, for any reason.",
        |stats| stats.write_failures,
    ),
    (
        "sealed_segments_total",
        "Files that are no longer written to, because the disk failed to sync.",
        |stats| stats.sealed_segments,
    ),
];

/// The gauges of the journal.
const JOURNAL_GAUGES: [Metric<JournalStats>; 4] = [
    ("segments", "Files of the journal.", |stats| stats.segments),
    ("bytes", "Bytes of these files.", |stats| stats.bytes),
    (
        "live_bytes",
        "Bytes of these files that are still needed.",
        |stats| stats.live_bytes,
    ),
    (
        "full",
        "1 if the disk was full at the latest attempt to store a message.",
        |stats| u64::from(stats.full),
    ),
];

/// How long each sync of the journal took, from 0.1 ms to 10 s. This histogram is created before the
/// journal is opened, because opening it syncs files too.
pub(crate) fn journal_syncs() -> prometheus::Result<Histogram> {
    let options = HistogramOpts::new(
        "bridge_journal_sync_duration_seconds",
        "How long it took to sync a file of the journal to the disk.",
    );
    Histogram::with_opts(options.buckets(vec![
        0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5,
        5.0, 10.0,
    ]))
}

/// The metrics of the process.
pub(crate) struct ProcessMetrics {
    connected: IntGaugeVec,
    refused_subscriptions: IntGaugeVec,
    downgraded_subscriptions: IntGaugeVec,
    certificate_expiry: IntGaugeVec,
    counters: Vec<IntCounterVec>,
    journal_counters: Vec<IntCounter>,
    journal_gauges: Vec<IntGauge>,
    database_failed: IntGauge,
    lost_log_lines: IntCounter,
    disk: Arc<Disk>,
    config_runs: IntGauge,
    config_since: IntGauge,
}

/// The space on the disk with the data folder.
struct Disk {
    free_bytes: IntGauge,
    size_bytes: IntGauge,
    /// Whether a thread waits for the disk.
    is_busy: AtomicBool,
}

impl Disk {
    /// If the disk cannot be asked, the metrics keep their values.
    fn measure(&self, folder: &Path) {
        let Ok(disk) = rustix::fs::statvfs(folder) else {
            return;
        };
        let bytes = |blocks: u64| i64::try_from(blocks.saturating_mul(disk.f_frsize));
        self.free_bytes
            .set(bytes(disk.f_bavail).unwrap_or(i64::MAX));
        self.size_bytes
            .set(bytes(disk.f_blocks).unwrap_or(i64::MAX));
    }
}

impl ProcessMetrics {
    /// Registers the metrics. `opened` says what was found when the journal in `folder` was opened.
    pub(crate) fn register(
        registry: &Registry,
        bridge: &Name,
        opened: &RecoveryReport,
        folder: &Path,
    ) -> prometheus::Result<Self> {
        const SESSION: [&str; 2] = ["session", "role"];
        let info = IntGaugeVec::new(
            Opts::new(
                "bridge_build_info",
                "Always 1. The labels have the id of the bridge and its version.",
            ),
            &["bridge", "version"],
        )?;
        info.with_label_values(&[bridge.as_str(), env!("CARGO_PKG_VERSION")])
            .set(1);
        registry.register(Box::new(info))?;
        for (name, help, value) in [
            (
                "bridge_journal_lost_records",
                "Records that were found missing when the journal was opened. There may be more.",
                opened.lost_records(),
            ),
            (
                "bridge_journal_new_damage",
                "Damaged parts that were found when the journal was opened, and not at earlier starts.",
                opened.new_damage(),
            ),
        ] {
            let gauge = IntGauge::new(name, help)?;
            gauge.set(i64::try_from(value).unwrap_or(i64::MAX));
            registry.register(Box::new(gauge))?;
        }
        let certificate_expiry = IntGaugeVec::new(
            Opts::new(
                "bridge_tls_certificate_expiry_timestamp_seconds",
                "When the client certificate in use ends, in seconds since 1970.",
            ),
            &SESSION,
        )?;
        registry.register(Box::new(certificate_expiry.clone()))?;
        let gauge = |name: &str, help: &str| -> prometheus::Result<IntGaugeVec> {
            let name = format!("bridge_mqtt_session_{name}");
            let gauge = IntGaugeVec::new(Opts::new(name, help), &SESSION)?;
            registry.register(Box::new(gauge.clone()))?;
            Ok(gauge)
        };
        let counter = |(name, help, _): Metric<SessionStats>| -> prometheus::Result<IntCounterVec> {
            let name = format!("bridge_mqtt_session_{name}");
            let counter = IntCounterVec::new(Opts::new(name, help), &SESSION)?;
            registry.register(Box::new(counter.clone()))?;
            Ok(counter)
        };
        let journal_counter =
            |(name, help, _): Metric<JournalStats>| -> prometheus::Result<IntCounter> {
                let counter = IntCounter::new(format!("bridge_journal_{name}"), help)?;
                registry.register(Box::new(counter.clone()))?;
                Ok(counter)
            };
        let journal_gauge =
            |(name, help, _): Metric<JournalStats>| -> prometheus::Result<IntGauge> {
                let gauge = IntGauge::new(format!("bridge_journal_{name}"), help)?;
                registry.register(Box::new(gauge.clone()))?;
                Ok(gauge)
            };
        let plain = |name: &str, help: &str| -> prometheus::Result<IntGauge> {
            let gauge = IntGauge::new(name, help)?;
            registry.register(Box::new(gauge.clone()))?;
            Ok(gauge)
        };
        let lost_log_lines = IntCounter::new(
            "bridge_log_lines_lost_total",
            "Lines of the log that are lost, because the output was too slow or failed.",
        )?;
        registry.register(Box::new(lost_log_lines.clone()))?;
        let metrics = Self {
            lost_log_lines,
            config_runs: plain(
                "bridge_config_last_reload_successful",
                "1 while the current configuration file is in use; 0 when it has an error or needs a restart.",
            )?,
            config_since: plain(
                "bridge_config_last_reload_success_timestamp_seconds",
                "When the configuration that is in use was read, in seconds since 1970.",
            )?,
            database_failed: plain(
                "bridge_database_failed",
                "1 while the database with the queue does not answer, or cannot be used.",
            )?,
            disk: Arc::new(Disk {
                free_bytes: plain(
                    "bridge_journal_free_bytes",
                    "Bytes that are free for the bridge on the disk with the data folder.",
                )?,
                size_bytes: plain(
                    "bridge_journal_disk_bytes",
                    "Size of the disk with the data folder in bytes.",
                )?,
                is_busy: AtomicBool::new(false),
            }),
            journal_counters: JOURNAL_COUNTERS
                .into_iter()
                .map(journal_counter)
                .collect::<Result<_, _>>()?,
            journal_gauges: JOURNAL_GAUGES
                .into_iter()
                .map(journal_gauge)
                .collect::<Result<_, _>>()?,
            connected: gauge("connected", "1 while there is a connection.")?,
            refused_subscriptions: gauge(
                "refused_subscriptions",
                "Topic filters that the broker refuses now.",
            )?,
            downgraded_subscriptions: gauge(
                "downgraded_subscriptions",
                "Topic filters that the broker grants only with a lower QoS.",
            )?,
            certificate_expiry,
            counters: SESSION_COUNTERS
                .into_iter()
                .map(counter)
                .collect::<Result<_, _>>()?,
        };
        // The disk responds: the journal was opened just before.
        metrics.disk.measure(folder);
        Ok(metrics)
    }

    /// Updates the metrics of the journal. Do not call this twice at the same time.
    pub(crate) fn journal(&self, stats: &JournalStats) {
        for (counter, (_, _, value)) in self.journal_counters.iter().zip(JOURNAL_COUNTERS) {
            counter.inc_by(value(stats).saturating_sub(counter.get()));
        }
        for (gauge, (_, _, value)) in self.journal_gauges.iter().zip(JOURNAL_GAUGES) {
            gauge.set(i64::try_from(value(stats)).unwrap_or(i64::MAX));
        }
    }

    /// Updates the metric of the log. Do not call this twice at the same time.
    pub(crate) fn log(&self, lost_lines: u64) {
        let counter = &self.lost_log_lines;
        counter.inc_by(lost_lines.saturating_sub(counter.get()));
    }

    /// Updates the metric of the database with the queue.
    pub(crate) fn database(&self, is_failing: bool) {
        self.database_failed.set(i64::from(is_failing));
    }

    /// Updates the metrics of the disk with `folder`, for the next answer. A disk that does not
    /// respond would stop the caller, so a thread of its own asks it.
    pub(crate) fn disk(&self, folder: &Path) {
        if self.disk.is_busy.swap(true, Ordering::SeqCst) {
            return;
        }
        let (disk, folder) = (self.disk.clone(), folder.to_owned());
        let thread = thread::Builder::new().name("disk-space".to_owned());
        let started = thread.spawn(move || {
            disk.measure(&folder);
            disk.is_busy.store(false, Ordering::SeqCst);
        });
        if started.is_err() {
            self.disk.is_busy.store(false, Ordering::SeqCst);
        }
    }

    /// Updates the metrics of the configuration file.
    pub(crate) fn configuration(&self, facts: &ConfigurationFacts) {
        self.config_runs.set(i64::from(facts.problems.is_empty()));
        let since = facts.since.as_millis() / 1_000;
        self.config_since
            .set(i64::try_from(since).unwrap_or(i64::MAX));
    }

    /// Removes the series of a session that reconnects or is no longer used.
    pub(crate) fn forget(&self, session: &Name) {
        for role in ["reader", "writer"] {
            let labels = [session.as_str(), role];
            let gauges = [
                &self.connected,
                &self.refused_subscriptions,
                &self.downgraded_subscriptions,
                &self.certificate_expiry,
            ];
            // An error means that the session does not have this metric.
            for gauge in gauges {
                let _ = gauge.remove_label_values(&labels);
            }
            for counter in &self.counters {
                let _ = counter.remove_label_values(&labels);
            }
        }
    }

    /// Updates the metrics of one side of a session. Do not call this twice at the same time.
    pub(crate) fn session(&self, session: &Name, role: &str, stats: &SessionStats) {
        let labels = [session.as_str(), role];
        let set = |gauge: &IntGaugeVec, value: u64| {
            let value = i64::try_from(value).unwrap_or(i64::MAX);
            gauge.with_label_values(&labels).set(value);
        };
        set(&self.connected, u64::from(stats.connected));
        set(&self.refused_subscriptions, stats.refused_subscriptions);
        set(
            &self.downgraded_subscriptions,
            stats.downgraded_subscriptions,
        );
        // A session without a certificate has no series.
        if let Some(expiry) = stats.certificate_expiry {
            set(&self.certificate_expiry, expiry.as_millis() / 1_000);
        }
        for (counter, (_, _, value)) in self.counters.iter().zip(SESSION_COUNTERS) {
            let counter = counter.with_label_values(&labels);
            counter.inc_by(value(stats).saturating_sub(counter.get()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_metrics_say_which_bridge_it_is() {
        let registry = Registry::new();
        let bridge = Name::parse("plant-7").unwrap();
        let (opened, folder) = (RecoveryReport::default(), Path::new("/"));
        ProcessMetrics::register(&registry, &bridge, &opened, folder).unwrap();
        let text = prometheus::TextEncoder::new()
            .encode_to_string(&registry.gather())
            .unwrap();
        let version = env!("CARGO_PKG_VERSION");
        let info = format!("bridge_build_info{{bridge=\"plant-7\",version=\"{version}\"}} 1\n");
        assert!(text.contains(&info), "{text}");
    }

    #[test]
    fn the_metrics_say_how_much_space_is_left() {
        let bridge = Name::parse("plant-7").unwrap();
        let opened = RecoveryReport::default();
        let folder = tempfile::tempdir().unwrap();
        let metrics =
            ProcessMetrics::register(&Registry::new(), &bridge, &opened, folder.path()).unwrap();
        let disk = metrics.disk;
        let (free, size) = (disk.free_bytes.get(), disk.size_bytes.get());
        assert!((1..=size).contains(&free), "{free} of {size}");
        disk.measure(&folder.path().join("gone"));
        assert_eq!(disk.size_bytes.get(), size);
    }
}
