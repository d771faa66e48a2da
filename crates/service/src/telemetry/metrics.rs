//! The metrics that are read from other parts at each scrape: of the sessions, the store, the lease
//! and the process. The routes keep their own metrics.

pub(crate) mod process;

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

impl Samples {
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

    /// Adds the metrics of one connection of a session.
    pub(crate) fn session(&mut self, session: &Name, role: &str, stats: &SessionStats) {
        let labels = [("role", role), ("session", session.as_str())];
        for (name, help, value) in SESSION_GAUGES {
            self.gauge(
                &format!("bridge_session_{name}"),
                help,
                &labels,
                value(stats),
            );
        }
        for (name, help, value) in SESSION_COUNTERS {
            self.counter(
                &format!("bridge_session_{name}"),
                help,
                &labels,
                value(stats),
            );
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
        if let Some(expiry) = stats.certificate_expiry {
            self.gauge(
                "bridge_tls_certificate_expiry_timestamp_seconds",
                "When the client certificate in use ends, in seconds since 1970.",
                &labels,
                expiry.as_millis() / 1_000,
            );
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
const SESSION_COUNTERS: [Metric<SessionStats>; 27] = [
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
        "deleted_unread_total",
        "Messages that Kafka or Redis deleted before the bridge had read them.",
        |stats| stats.deleted_unread,
    ),
    (
        "broker_dropped_total",
        "The rise of drop_counter: messages that the broker dropped for any of its clients.",
        |stats| stats.broker_dropped,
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
        "overlap_copies_total",
        "Further copies of messages that match overlapping filters: acknowledged and dropped.",
        |stats| stats.overlap_copies,
    ),
    (
        "echoes_total",
        "Messages of this session that came back because of ordered_by: acknowledged and dropped.",
        |stats| stats.echoes,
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
        "overflow_dropped_total",
        "Received messages of QoS 1 and 2 that an ephemeral session dropped to go on publishing.",
        |stats| stats.dropped_overflow,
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
