//! The metrics that are read from other parts at each scrape: of the sessions, the store, the lease
//! and the process. The routes keep their own metrics.

use std::collections::BTreeMap;

use bridge_core::Name;
use bridge_runtime::{Condition, ConditionType};
use bridge_transport_kit::SessionStats;
use prometheus::proto::{self, LabelPair, MetricFamily, MetricType};

/// A metric: its name without the prefix, its help text, and how to get its value.
pub(crate) type Metric<Stats> = (&'static str, &'static str, fn(&Stats) -> u64);

/// The values of one scrape.
#[derive(Debug, Default)]
pub struct Samples(BTreeMap<String, MetricFamily>);

/// A registry that has only the metrics of the process: its memory, CPU time, threads and files. Only
/// Linux has them.
pub(crate) fn new_registry() -> prometheus::Registry {
    let registry = prometheus::Registry::new();
    #[cfg(target_os = "linux")]
    {
        let process = prometheus::process_collector::ProcessCollector::for_self();
        // An empty registry has no name that could collide.
        let _ = registry.register(Box::new(process));
    }
    registry
}

impl Samples {
    pub(crate) fn build_info(&mut self, bridge: &Name) {
        let version = env!("CARGO_PKG_VERSION");
        self.gauge(
            "bridge_build_info",
            "Always 1. The labels have `bridge.id` and the version.",
            &[("bridge", bridge.as_str()), ("version", version)],
            1,
        );
    }

    /// Adds a value that only grows. The name has to end with `_total`.
    pub fn counter(&mut self, name: &str, help: &str, labels: &[(&str, &str)], value: u64) {
        self.add(MetricType::COUNTER, name, help, labels, float(value));
    }

    /// Adds a value that may grow and shrink.
    pub fn gauge(&mut self, name: &str, help: &str, labels: &[(&str, &str)], value: u64) {
        self.add(MetricType::GAUGE, name, help, labels, float(value));
    }

    /// Adds metrics that were collected elsewhere.
    pub fn extend(&mut self, families: Vec<MetricFamily>) {
        let named = families.into_iter();
        self.0
            .extend(named.map(|family| (family.name().to_owned(), family)));
    }

    /// All metrics, in the order of their names.
    pub(crate) fn into_families(self) -> Vec<MetricFamily> {
        self.0.into_values().collect()
    }

    fn add(
        &mut self,
        kind: MetricType,
        name: &str,
        help: &str,
        labels: &[(&str, &str)],
        value: f64,
    ) {
        let labels = labels.iter().map(|&(name, value)| {
            let mut label = LabelPair::default();
            label.set_name(name.to_owned());
            label.set_value(value.to_owned());
            label
        });
        let mut metric = proto::Metric::from_label(labels.collect());
        if kind == MetricType::COUNTER {
            let mut counter = proto::Counter::default();
            counter.set_value(value);
            metric.set_counter(counter);
        } else {
            let mut gauge = proto::Gauge::default();
            gauge.set_value(value);
            metric.set_gauge(gauge);
        }
        let family = self.0.entry(name.to_owned()).or_insert_with(|| {
            let mut family = MetricFamily::default();
            family.set_name(name.to_owned());
            family.set_help(help.to_owned());
            family.set_field_type(kind);
            family
        });
        family.mut_metric().push(metric);
    }

    /// Adds the number of conditions of each type. A type that does not occur has the value 0.
    pub(crate) fn conditions(&mut self, conditions: &[Condition]) {
        let all = ConditionType::ALL.iter();
        let mut counts: BTreeMap<_, u64> = all.map(|kind| ((*kind, kind.severity()), 0)).collect();
        for condition in conditions {
            *counts
                .entry((condition.kind, condition.severity))
                .or_default() += 1;
        }
        for ((kind, severity), count) in counts {
            let labels = [("severity", severity.as_str()), ("type", kind.as_str())];
            let help = "Conditions of this type: things that are wrong now.";
            self.gauge("bridge_conditions", help, &labels, count);
        }
    }

    /// Adds the gauges of one connection of a session.
    pub(crate) fn session_gauges(&mut self, session: &Name, role: &str, stats: &SessionStats) {
        let labels = [("role", role), ("session", session.as_str())];
        for (name, help, value) in SESSION_GAUGES {
            self.gauge(
                &format!("bridge_session_{name}"),
                help,
                &labels,
                value(stats),
            );
        }
    }

    /// Adds the counters of one connection.
    pub(crate) fn session_counters(&mut self, session: &Name, role: &str, stats: &SessionStats) {
        let labels = [("role", role), ("session", session.as_str())];
        for (name, help, value) in SESSION_COUNTERS {
            self.counter(
                &format!("bridge_session_{name}"),
                help,
                &labels,
                value(stats),
            );
        }
        for (name, help, reasons) in [
            (
                "dropped",
                "Messages that were lost before any route could take them.",
                &[
                    ("deleted_unread", stats.deleted_unread),
                    ("broker_dropped", stats.broker_dropped),
                    ("too_large", stats.too_large),
                    ("overflow", stats.dropped_overflow),
                    ("qos0_overflow", stats.dropped_qos0),
                    ("request_refused", stats.refused_requests),
                ][..],
            ),
            (
                "ignored",
                "Copies of messages and other packets that the session has left out. Nothing is lost.",
                &[
                    ("odd_packet", stats.odd_packets),
                    ("echo", stats.echoes),
                    ("overlap_copy", stats.overlap_copies),
                    ("redelivery", stats.redeliveries_recognised),
                ],
            ),
            (
                "adapted",
                "Published messages that were changed, because the broker or its protocol lacks a feature.",
                &[
                    ("qos_downgraded", stats.qos_downgraded),
                    ("retain_stripped", stats.retain_stripped),
                    ("properties_lost", stats.properties_lost),
                ],
            ),
        ] {
            for &(reason, value) in reasons {
                let labels = [
                    ("reason", reason),
                    ("role", role),
                    ("session", session.as_str()),
                ];
                self.counter(
                    &format!("bridge_session_{name}_total"),
                    help,
                    &labels,
                    value,
                );
            }
        }
        if let Some(bytes) = stats.bytes {
            let help = "Bytes written to the sockets, with TLS.";
            self.counter("bridge_session_sent_bytes_total", help, &labels, bytes.sent);
            let (name, help) = (
                "bridge_session_received_bytes_total",
                "Bytes read from the sockets, with TLS.",
            );
            self.counter(name, help, &labels, bytes.received);
        }
    }
}

#[expect(clippy::cast_precision_loss, reason = "Prometheus has only floats")]
const fn float(value: u64) -> f64 {
    value as f64
}

/// The gauges of a session.
const SESSION_GAUGES: [Metric<SessionStats>; 3] = [
    ("connected", "1 while there is a connection.", |stats| {
        u64::from(stats.connected)
    }),
    (
        "refused_subscriptions",
        "Topic filters that the broker refuses now.",
        |stats| stats.refused_subscriptions,
    ),
    (
        "downgraded_subscriptions",
        "Topic filters that the broker grants only with a lower QoS.",
        |stats| stats.downgraded_subscriptions,
    ),
];

/// The counters of a session.
const SESSION_COUNTERS: [Metric<SessionStats>; 10] = [
    (
        "destination_dropped_total",
        "Messages that a destination has dropped by its own count while the bridge sent a backlog.",
        |stats| stats.destination_dropped,
    ),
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
        "Connections closed without a reason again and again: probably a second client with this client id.",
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
        "published_total",
        "Messages that the session accepted for publishing.",
        |stats| stats.admitted,
    ),
];
