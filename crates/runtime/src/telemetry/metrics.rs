//! Every metric of the runtime, with its name, its labels and its meaning.
//!
//! No label ever contains a topic. Any client may choose topics, and each label value creates a
//! time series.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, Name, Reason, StepId, StoreUsage, Timestamp};
use bridge_trail::DropPolicy;
use parking_lot::{Mutex, MutexGuard};
use prometheus::core::Collector;
use prometheus::proto::MetricFamily;
use prometheus::{
    Histogram, HistogramOpts, HistogramVec, IntCounter, IntCounterVec, IntGaugeVec, Opts, Registry,
};

use crate::OnDeadLettersFull;

/// What the gauges show of the lane of a binding.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LaneGauges {
    pub(crate) blocked: bool,
    pub(crate) paused: bool,
    pub(crate) held_dead_letters: u64,
    pub(crate) counted: u64,
    pub(crate) open: u64,
}

/// The counters and gauges of all routes. They are registered once.
#[derive(Debug, Clone)]
pub(crate) struct RuntimeMetrics {
    source_received: IntCounterVec,
    source_redelivered: IntCounterVec,
    source_unrouted: IntCounterVec,
    source_replays_skipped: IntCounterVec,
    source_unsettled_bytes: IntGaugeVec,
    source_comparing: IntGaugeVec,
    received: IntCounterVec,
    delivered: IntCounterVec,
    publish: IntCounterVec,
    unanswered: IntCounterVec,
    sent_from_queue: IntCounterVec,
    dead_lettered: IntCounterVec,
    dead_letter_overflow: IntCounterVec,
    deferred: IntCounterVec,
    deferred_recovered: IntCounterVec,
    deferred_overflow: IntCounterVec,
    dropped: IntCounterVec,
    left: IntCounterVec,
    store_failures: IntCounterVec,
    redrive: IntCounterVec,
    deleted: IntCounterVec,
    /// A part of `dropped`. It is not exported, so reading it creates no time series.
    purged: IntCounterVec,
    injected: IntCounterVec,
    imported: IntCounterVec,
    /// What steps have dropped, merged, added and failed on.
    steps: [IntCounterVec; 4],
    step_keys_evicted: IntCounterVec,
    step_keys: IntGaugeVec,
    queue_depth: IntGaugeVec,
    queue_bytes: IntGaugeVec,
    queue_blocked: IntGaugeVec,
    queue_oldest_age: IntGaugeVec,
    queue_deferred: IntGaugeVec,
    queue_deferred_bytes: IntGaugeVec,
    dead_letters: IntGaugeVec,
    dead_letter_bytes: IntGaugeVec,
    dead_letters_held: IntGaugeVec,
    counted_attempts: IntGaugeVec,
    in_progress: IntGaugeVec,
    paused: IntGaugeVec,
    carried_over: IntGaugeVec,
    unbound: IntGaugeVec,
    delivery_duration: HistogramVec,
    queue_wait: HistogramVec,
    /// Every outcome, policy and reason that is or was a label. With them, the series of a binding
    /// can be removed without a search through those of all bindings.
    causes: Arc<Mutex<BTreeSet<String>>>,
}

const BINDING: [&str; 2] = ["route", "binding"];

/// The upper ends of the buckets for durations of messages in seconds, from 1 ms to 7 days.
const DURATIONS: [f64; 21] = [
    0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 60.0,
    300.0, 900.0, 3_600.0, 21_600.0, 86_400.0, 604_800.0,
];

fn counter(name: &str, help: &str, labels: &[&str]) -> prometheus::Result<IntCounterVec> {
    IntCounterVec::new(Opts::new(format!("bridge_{name}"), help), labels)
}

fn gauge(name: &str, help: &str, labels: &[&str]) -> prometheus::Result<IntGaugeVec> {
    IntGaugeVec::new(Opts::new(format!("bridge_{name}"), help), labels)
}

fn histogram(name: &str, help: &str) -> prometheus::Result<HistogramVec> {
    let options = HistogramOpts::new(format!("bridge_{name}"), help);
    HistogramVec::new(options.buckets(DURATIONS.to_vec()), &BINDING)
}

impl RuntimeMetrics {
    /// Creates all metrics and registers them.
    pub(crate) fn register(registry: &Registry) -> prometheus::Result<Self> {
        let with_policy = ["route", "binding", "policy"];
        let with_step = ["route", "binding", "step"];
        let metrics = Self {
            source_received: counter(
                "source_received_total",
                "Messages that a session received from its broker.",
                &["session"],
            )?,
            source_redelivered: counter(
                "source_redelivered_total",
                "Received messages that the broker has marked as sent before.",
                &["session"],
            )?,
            source_unrouted: counter(
                "source_unrouted_total",
                "Received messages that no route takes. The bridge acknowledges them.",
                &["session"],
            )?,
            source_replays_skipped: counter(
                "source_replays_skipped_total",
                "Retained messages that the broker sent after a subscription, and that a route skips or no binding needs.",
                &["session"],
            )?,
            source_unsettled_bytes: gauge(
                "source_unsettled_bytes",
                "Memory for received messages that have not settled.",
                &["session"],
            )?,
            source_comparing: gauge(
                "source_comparing",
                "1 while a comparison of the retained messages of a two-way route is due or running.",
                &["session"],
            )?,
            received: counter(
                "received_total",
                "Messages that arrived for the binding.",
                &BINDING,
            )?,
            delivered: counter(
                "delivered_total",
                "Messages that the destination accepted, on the live path or from the queue.",
                &BINDING,
            )?,
            publish: counter(
                "publish_total",
                "What became of messages on the live path.",
                &["route", "binding", "outcome"],
            )?,
            unanswered: counter(
                "publish_unanswered_total",
                "Messages that were sent, but got no answer before the connection ended. They are \
                 sent again, and may arrive twice.",
                &BINDING,
            )?,
            sent_from_queue: counter(
                "queue_replayed_total",
                "Messages from the queue that the destination accepted.",
                &BINDING,
            )?,
            dead_lettered: counter(
                "queue_dead_lettered_total",
                "Messages that became dead letters.",
                &["route", "binding", "reason"],
            )?,
            dead_letter_overflow: counter(
                "dead_letter_overflow_total",
                "Messages that were given up while there was no room for more dead letters.",
                &with_policy,
            )?,
            deferred: counter(
                "queue_deferred_total",
                "Messages that were deferred: messages from the queue that were refused as not \
                 authorized, and later ones of the same topic that wait behind them.",
                &BINDING,
            )?,
            deferred_recovered: counter(
                "queue_deferred_recovered_total",
                "Deferred messages that the destination accepted later.",
                &BINDING,
            )?,
            deferred_overflow: counter(
                "queue_deferred_overflow_total",
                "Messages that became dead letters at once, because there was no room for more \
                 deferred messages.",
                &BINDING,
            )?,
            dropped: counter(
                "dropped_total",
                "Messages that were dropped because of a policy.",
                &with_policy,
            )?,
            left: counter(
                "left_at_source_total",
                "Messages that stay with the source, because a stop or a reload could neither send \
                 nor store them, or because another replica may have received them.",
                &BINDING,
            )?,
            store_failures: counter(
                "store_failures_total",
                "Failed attempts to store a message. The bridge holds the message and tries again.",
                &BINDING,
            )?,
            redrive: counter(
                "redrive_total",
                "Redrives of dead letters, by outcome.",
                &["route", "binding", "outcome"],
            )?,
            deleted: counter(
                "dead_letters_deleted_total",
                "Deleted dead letters.",
                &BINDING,
            )?,
            purged: counter("purged_total", "Purged messages.", &BINDING)?,
            injected: counter(
                "injected_total",
                "Test messages that an operator sent to the binding.",
                &BINDING,
            )?,
            imported: counter(
                "dead_letters_imported_total",
                "Imported dead letters.",
                &BINDING,
            )?,
            steps: [
                counter(
                    "step_dropped_total",
                    "Messages that a step has dropped. They do not count as received.",
                    &with_step,
                )?,
                counter(
                    "step_merged_total",
                    "Messages that a step has made a part of a result. They do not count as received.",
                    &with_step,
                )?,
                counter(
                    "step_added_total",
                    "The further parts of splits, and the results that a step has emitted. They count as received.",
                    &with_step,
                )?,
                counter(
                    "step_failed_total",
                    "Messages that a step has failed on. They become dead letters.",
                    &with_step,
                )?,
            ],
            step_keys_evicted: counter(
                "step_keys_evicted_total",
                "Keys that the steps have forgotten for lack of memory. Their next message passes.",
                &[],
            )?,
            step_keys: gauge("step_keys", "Keys that the steps remember.", &[])?,
            queue_depth: gauge("queue_depth", "Messages in the queue.", &BINDING)?,
            queue_bytes: gauge(
                "queue_bytes",
                "Size of the messages in the queue, in bytes.",
                &BINDING,
            )?,
            queue_blocked: gauge(
                "queue_blocked",
                "1 if the first message of the queue could not be published at the latest attempt.",
                &BINDING,
            )?,
            queue_oldest_age: gauge(
                "queue_oldest_age_seconds",
                "How long the first message of the queue has waited.",
                &BINDING,
            )?,
            queue_deferred: gauge("queue_deferred", "Deferred messages.", &BINDING)?,
            queue_deferred_bytes: gauge(
                "queue_deferred_bytes",
                "Size of the deferred messages, in bytes.",
                &BINDING,
            )?,
            dead_letters: gauge("dead_letters", "Dead letters.", &BINDING)?,
            dead_letter_bytes: gauge("dead_letter_bytes", "Bytes of the dead letters.", &BINDING)?,
            dead_letters_held: gauge(
                "dead_letters_held",
                "Messages that were given up, but cannot be kept as dead letters yet.",
                &BINDING,
            )?,
            counted_attempts: gauge(
                "counted_attempts",
                "Messages that the destination failed on without a verdict, and that are tried \
                 again.",
                &BINDING,
            )?,
            in_progress: gauge(
                "in_progress",
                "Messages that are being sent, also those from the queue, and other messages that \
                 have not settled.",
                &BINDING,
            )?,
            paused: gauge(
                "binding_paused",
                "1 while an operator has paused the binding.",
                &BINDING,
            )?,
            carried_over: gauge(
                "carried_over",
                "Messages that the binding had when the bridge started: queued, deferred and dead \
                 letters.",
                &BINDING,
            )?,
            unbound: gauge(
                "unbound_messages",
                "Queued and deferred messages and dead letters that nobody sends, because the \
                 configuration does not have their binding.",
                &BINDING,
            )?,
            delivery_duration: histogram(
                "delivery_duration_seconds",
                "Time from the arrival of a message until the destination accepted it.",
            )?,
            queue_wait: histogram(
                "queue_wait_seconds",
                "Time from the arrival of a message until the bridge sent it from the queue. Only delivered messages count.",
            )?,
            causes: Arc::default(),
        };
        for collector in metrics.all() {
            registry.register(collector)?;
        }
        Ok(metrics)
    }

    fn all(&self) -> Vec<Box<dyn Collector>> {
        let (counters, gauges, histograms) = self.by_kind();
        let counters = counters
            .into_iter()
            .map(|c| Box::new(c.clone()) as Box<dyn Collector>);
        let gauges = gauges
            .into_iter()
            .map(|g| Box::new(g.clone()) as Box<dyn Collector>);
        let histograms = histograms
            .into_iter()
            .map(|h| Box::new(h.clone()) as Box<dyn Collector>);
        counters.chain(gauges).chain(histograms).collect()
    }

    fn by_kind(&self) -> ([&IntCounterVec; 26], [&IntGaugeVec; 17], [&HistogramVec; 2]) {
        let [step_dropped, step_merged, step_added, step_failed] = &self.steps;
        let counters = [
            &self.source_received,
            &self.source_redelivered,
            &self.source_unrouted,
            &self.source_replays_skipped,
            &self.received,
            &self.delivered,
            &self.publish,
            &self.unanswered,
            &self.sent_from_queue,
            &self.dead_lettered,
            &self.dead_letter_overflow,
            &self.deferred,
            &self.deferred_recovered,
            &self.deferred_overflow,
            &self.dropped,
            &self.left,
            &self.store_failures,
            &self.redrive,
            &self.deleted,
            &self.injected,
            &self.imported,
            step_dropped,
            step_merged,
            step_added,
            step_failed,
            &self.step_keys_evicted,
        ];
        let gauges = [
            &self.source_unsettled_bytes,
            &self.source_comparing,
            &self.queue_depth,
            &self.queue_bytes,
            &self.queue_blocked,
            &self.queue_oldest_age,
            &self.queue_deferred,
            &self.queue_deferred_bytes,
            &self.dead_letters,
            &self.dead_letter_bytes,
            &self.dead_letters_held,
            &self.counted_attempts,
            &self.in_progress,
            &self.paused,
            &self.carried_over,
            &self.unbound,
            &self.step_keys,
        ];
        let histograms = [&self.delivery_duration, &self.queue_wait];
        (counters, gauges, histograms)
    }

    /// See [`StatusReader::message_counters`](crate::StatusReader::message_counters).
    pub(crate) fn message_counters(&self) -> Vec<MetricFamily> {
        let of_lanes = [
            &self.received,
            &self.delivered,
            &self.sent_from_queue,
            &self.dead_lettered,
            &self.dropped,
        ];
        let all = of_lanes.into_iter().chain(&self.steps);
        all.flat_map(Collector::collect).collect()
    }

    /// Removes the time series whose labels have exactly these values.
    fn forget(&self, values: &[&str]) {
        let (counters, gauges, histograms) = self.by_kind();
        // An error says that the family has no such series.
        for counter in counters.into_iter().chain([&self.purged]) {
            let _ = counter.remove_label_values(values);
        }
        for gauge in gauges {
            let _ = gauge.remove_label_values(values);
        }
        for histogram in histograms {
            let _ = histogram.remove_label_values(values);
        }
    }

    /// The counter of a binding in a family with a third label.
    fn by_cause(&self, family: &IntCounterVec, key: &BindingKey, cause: &str) -> IntCounter {
        let mut causes = self.causes();
        if !causes.contains(cause) {
            causes.insert(cause.to_owned());
        }
        family.with_label_values(&[key.route.as_str(), key.binding.as_str(), cause])
    }

    fn causes(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.causes.lock()
    }

    /// Removes the metrics of a session that is no longer a source.
    pub(crate) fn forget_source(&self, session: &Name) {
        self.forget(&[session.as_str()]);
    }

    /// The counters of one source session.
    pub(crate) fn source(&self, session: &Name) -> SourceMetrics {
        let labels = [session.as_str()];
        SourceMetrics {
            received: self.source_received.with_label_values(&labels),
            redelivered: self.source_redelivered.with_label_values(&labels),
            unrouted: self.source_unrouted.with_label_values(&labels),
            replays_skipped: self.source_replays_skipped.with_label_values(&labels),
        }
    }

    /// Sets how much memory the unsettled messages of a session use.
    pub(crate) fn set_unsettled(&self, session: &Name, bytes: u64) {
        self.source_unsettled_bytes
            .with_label_values(&[session.as_str()])
            .set(signed(bytes));
    }

    /// Sets whether the retained messages of a session have yet to be compared.
    pub(crate) fn set_comparing(&self, session: &Name, is_comparing: bool) {
        self.source_comparing
            .with_label_values(&[session.as_str()])
            .set(is_comparing.into());
    }

    /// Sets how many keys the steps remember, and how many they have forgotten so far.
    pub(crate) fn set_step_state(&self, (keys, evicted): (u64, u64)) {
        self.step_keys
            .with_label_values::<&str>(&[])
            .set(signed(keys));
        let counter = self.step_keys_evicted.with_label_values::<&str>(&[]);
        counter.inc_by(evicted.saturating_sub(counter.get()));
    }

    /// Updates the gauges of all queues that have no binding.
    pub(crate) fn set_unbound<'a>(
        &self,
        queues: impl Iterator<Item = (&'a BindingKey, StoreUsage)>,
        now: Timestamp,
    ) {
        self.unbound.reset();
        for (key, usage) in queues {
            let binding = self.binding(key);
            binding.set_carried_over(&usage);
            binding.set_stored(&usage, usage.oldest_age(now).as_secs());
            binding.set(&self.in_progress, 0);
            binding.set(&self.unbound, total(&usage));
        }
    }

    /// Counts redrives of dead letters with this outcome.
    pub(crate) fn redriven(&self, key: &BindingKey, outcome: &str, count: u64) {
        self.by_cause(&self.redrive, key, outcome).inc_by(count);
    }

    /// Counts a deleted dead letter.
    pub(crate) fn dead_letter_deleted(&self, key: &BindingKey) {
        let labels = [key.route.as_str(), key.binding.as_str()];
        self.deleted.with_label_values(&labels).inc();
    }

    /// The counters of one binding. All are created at the start, so that a rate has a first value.
    pub(crate) fn binding(&self, key: &BindingKey) -> BindingMetrics {
        let labels = [key.route.as_str(), key.binding.as_str()];
        let outcome = |outcome| self.by_cause(&self.publish, key, outcome);
        for policy in ["discard_commonest", "discard_newest", "hold"] {
            self.by_cause(&self.dead_letter_overflow, key, policy);
        }
        for outcome in [
            "moved",
            "already_redriven",
            "expired",
            "queue_full",
            "store_failed",
        ] {
            self.by_cause(&self.redrive, key, outcome);
        }
        self.deleted.with_label_values(&labels);
        BindingMetrics {
            received: self.received.with_label_values(&labels),
            delivered: self.delivered.with_label_values(&labels),
            published: outcome("published"),
            queued: outcome("queued"),
            refused: outcome("refused"),
            step_failed: outcome("step_failed"),
            live_dropped: outcome("dropped"),
            unanswered: self.unanswered.with_label_values(&labels),
            sent_from_queue: self.sent_from_queue.with_label_values(&labels),
            deferred: self.deferred.with_label_values(&labels),
            deferred_recovered: self.deferred_recovered.with_label_values(&labels),
            deferred_overflow: self.deferred_overflow.with_label_values(&labels),
            left: self.left.with_label_values(&labels),
            store_failures: self.store_failures.with_label_values(&labels),
            injected: self.injected.with_label_values(&labels),
            imported: self.imported.with_label_values(&labels),
            delivery_duration: self.delivery_duration.with_label_values(&labels),
            queue_wait: self.queue_wait.with_label_values(&labels),
            key: key.clone(),
            all: self.clone(),
        }
    }
}

/// The counters of one source session.
#[derive(Debug)]
pub(crate) struct SourceMetrics {
    pub(crate) received: IntCounter,
    pub(crate) redelivered: IntCounter,
    pub(crate) unrouted: IntCounter,
    pub(crate) replays_skipped: IntCounter,
}

/// The counters and gauges of one binding.
#[derive(Debug, Clone)]
pub(crate) struct BindingMetrics {
    pub(crate) received: IntCounter,
    delivered: IntCounter,
    pub(crate) published: IntCounter,
    pub(crate) queued: IntCounter,
    pub(crate) refused: IntCounter,
    pub(crate) step_failed: IntCounter,
    live_dropped: IntCounter,
    pub(crate) unanswered: IntCounter,
    pub(crate) sent_from_queue: IntCounter,
    pub(crate) deferred: IntCounter,
    pub(crate) deferred_recovered: IntCounter,
    pub(crate) deferred_overflow: IntCounter,
    pub(crate) left: IntCounter,
    pub(crate) store_failures: IntCounter,
    pub(crate) injected: IntCounter,
    pub(crate) imported: IntCounter,
    pub(crate) delivery_duration: Histogram,
    pub(crate) queue_wait: Histogram,
    key: BindingKey,
    all: RuntimeMetrics,
}

impl BindingMetrics {
    /// Removes the metrics of a binding that no longer has this name.
    pub(crate) fn forget(&self) {
        let [route, binding] = self.labels();
        self.all.forget(&[route, binding]);
        for cause in self.all.causes().iter() {
            self.all.forget(&[route, binding, cause]);
        }
    }

    fn by_cause(&self, family: &IntCounterVec, cause: &str) -> IntCounter {
        self.all.by_cause(family, &self.key, cause)
    }

    fn labels(&self) -> [&str; 2] {
        [self.key.route.as_str(), self.key.binding.as_str()]
    }

    /// Counts a message that the destination accepted `age` after its arrival. `waited` is the time
    /// from its arrival until it was sent from the queue.
    pub(crate) fn delivered(&self, age: Duration, waited: Option<Duration>) {
        self.delivered.inc();
        self.delivery_duration.observe(age.as_secs_f64());
        if let Some(waited) = waited {
            self.queue_wait.observe(waited.as_secs_f64());
        }
    }

    /// Counts a message of the live path that was dropped because of a policy.
    pub(crate) fn dropped_live(&self, policy: DropPolicy) {
        self.live_dropped.inc();
        self.dropped_queued(policy);
    }

    /// Counts a message of the queue that was dropped because of a policy.
    pub(crate) fn dropped_queued(&self, policy: DropPolicy) {
        self.by_cause(&self.all.dropped, policy.as_str()).inc();
    }

    /// The counters of the messages that a step has dropped, merged, added and failed on.
    pub(crate) fn step(&self, step: StepId) -> [IntCounter; 4] {
        let step = step.to_string();
        (self.all.steps.each_ref()).map(|family| self.by_cause(family, &step))
    }

    /// Counts a waiting message that an operator has purged.
    pub(crate) fn purged(&self) {
        self.all.purged.with_label_values(&self.labels()).inc();
        self.dropped_queued(DropPolicy::Purged);
    }

    /// Counts a message that has become a dead letter.
    pub(crate) fn dead_lettered(&self, reason: Reason) {
        self.by_cause(&self.all.dead_lettered, &reason.as_str())
            .inc();
    }

    /// Counts a message for which there is no room among the dead letters.
    pub(crate) fn dead_letter_overflow(&self, policy: OnDeadLettersFull) {
        self.by_cause(&self.all.dead_letter_overflow, policy.as_str())
            .inc();
    }

    /// Sets how many messages the binding had when its counters began. The sum of all counters is
    /// checked against it.
    pub(crate) fn set_carried_over(&self, usage: &StoreUsage) {
        // An operator may have purged or deleted messages while the queue had no binding. The
        // counters already include these messages, so add them to keep the ledger balanced.
        let [purged, deleted] = [&self.all.purged, &self.all.deleted]
            .map(|counter| counter.with_label_values(&self.labels()).get());
        self.set(&self.all.carried_over, total(usage) + purged + deleted);
    }

    /// Adds messages that the binding has got from other replicas.
    pub(crate) fn add_carried_over(&self, more: i64) {
        self.all
            .carried_over
            .with_label_values(&self.labels())
            .add(more);
    }

    /// Updates the gauges.
    pub(crate) fn set_usage(&self, usage: &StoreUsage, oldest_age: u64, lane: &LaneGauges) {
        self.set_stored(usage, oldest_age);
        self.set(&self.all.queue_blocked, u64::from(lane.blocked));
        self.set(&self.all.dead_letters_held, lane.held_dead_letters);
        self.set(&self.all.counted_attempts, lane.counted);
        self.set(&self.all.in_progress, lane.open);
        self.set(&self.all.paused, u64::from(lane.paused));
    }

    fn set_stored(&self, usage: &StoreUsage, oldest_age: u64) {
        self.set(&self.all.queue_depth, usage.queue.entries);
        self.set(&self.all.queue_bytes, usage.queue.bytes);
        self.set(&self.all.queue_oldest_age, oldest_age);
        self.set(&self.all.queue_deferred, usage.deferred.entries);
        self.set(&self.all.queue_deferred_bytes, usage.deferred.bytes);
        self.set(&self.all.dead_letters, usage.dead_letters.entries);
        self.set(&self.all.dead_letter_bytes, usage.dead_letters.bytes);
    }

    fn set(&self, gauge: &IntGaugeVec, value: u64) {
        gauge.with_label_values(&self.labels()).set(signed(value));
    }
}

const fn total(usage: &StoreUsage) -> u64 {
    usage.queue.entries + usage.deferred.entries + usage.dead_letters.entries
}

fn signed(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_from_milliseconds_to_days_fall_into_their_buckets() {
        let registry = Registry::new();
        let metrics = RuntimeMetrics::register(&registry).unwrap();
        let binding = metrics.binding(&"all/out".parse().unwrap());
        let text = || {
            let families = registry.gather();
            let encoder = prometheus::TextEncoder::new();
            encoder.encode_to_string(&families).unwrap()
        };
        for seconds in [0.0, 0.002, 3.0, 50_000.0, 1e9] {
            binding.delivered(Duration::from_secs_f64(seconds), None);
        }
        for (bucket, count) in [
            ("0.001", 1),
            ("0.0025", 2),
            ("5", 3),
            ("86400", 4),
            ("+Inf", 5),
        ] {
            let labels = format!("binding=\"out\",route=\"all\",le=\"{bucket}\"");
            let line = format!("bridge_delivery_duration_seconds_bucket{{{labels}}} {count}\n");
            assert!(text().contains(&line), "{line}{}", text());
        }
        assert!(
            text().contains("bridge_queue_wait_seconds_count{binding=\"out\",route=\"all\"} 0\n")
        );
        binding.forget();
        assert!(!text().contains("seconds_bucket"), "{}", text());
    }

    #[test]
    fn a_removed_binding_has_no_metrics() {
        let registry = Registry::new();
        let metrics = RuntimeMetrics::register(&registry).unwrap();
        let binding = metrics.binding(&"all/out".parse().unwrap());
        binding.dead_lettered(Reason::Expired);
        binding.forget();
        assert!(registry.gather().is_empty());
    }
}
