//! The journal in the data folder, as an entry of the registry.

use std::sync::Arc;
use std::time::Duration;

use bridge_config::Schema;
use bridge_core::{BoxFuture, Store};
use bridge_queue::{Journal, JournalOptions, JournalStats, RecoveryReport};
use bridge_runtime::{ConditionType, RuntimeStartError, ServiceFacts, Symptom};
use bridge_trail::Trail;
use parking_lot::Mutex;
use prometheus::core::Collector as _;
use prometheus::{Histogram, HistogramOpts};
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::task::spawn_blocking;

use super::disk::{DiskBudget, DiskUsers, bindings_of};
use super::{ARCHIVE, OpenStore, StoreContext, StoreProvider};
use crate::config::Config;
use crate::config::store::JOURNAL;
use crate::error::ServiceError;
use crate::telemetry::metrics::{Metric, Samples};
use crate::telemetry::polled::Polled;

/// The store of a configuration that names no other one.
#[derive(Debug)]
pub(crate) struct JournalProvider;

/// Messages wait in files in `data_dir`. This is the default, and has no settings.
#[derive(Deserialize, JsonSchema)]
struct JournalSection {}

#[derive(Debug)]
struct JournalStorage {
    journal: Arc<Journal>,
    recovery: RecoveryReport,
    syncs: Histogram,
    disk: Polled<Option<DiskBudget>>,
    users: Arc<Mutex<DiskUsers>>,
}

impl JournalStorage {
    /// Changes what the disk budget is divided between.
    fn change_users(&self, change: impl FnOnce(&mut DiskUsers)) {
        let mut users = self.users.lock();
        change(&mut users);
        if let Some(budget) = self.disk.get() {
            users.divide(budget);
        }
    }
}

impl StoreProvider for JournalProvider {
    fn name(&self) -> &'static str {
        JOURNAL
    }

    fn schema(&self) -> Schema {
        Schema::of::<JournalSection>()
    }

    fn open<'a>(
        &'a self,
        context: &'a StoreContext<'a>,
    ) -> BoxFuture<'a, Result<Arc<dyn OpenStore>, ServiceError>> {
        let (config, on_idle) = (context.config.clone(), context.on_idle);
        let open = move || {
            let (folder, options) = (config.data_dir.clone(), journal_options(&config));
            let syncs = sync_durations().map_err(RuntimeStartError::from)?;
            let observed = syncs.clone();
            let on_sync = Arc::new(move |took: Duration| observed.observe(took.as_secs_f64()));
            match Journal::open_timed(&folder, options, on_sync) {
                Ok((journal, recovery)) => {
                    let journal = Arc::new(journal);
                    let users = Arc::new(Mutex::new(DiskUsers::new(journal.clone(), &config)));
                    let disk = DiskBudget::polled(&config, Some(users.clone()));
                    // A burst can use up the margin before the next measurement.
                    journal.wake_when_full(disk.waker());
                    if let Some(on_idle) = on_idle {
                        journal.call_when_idle(on_idle);
                    }
                    Ok(Arc::new(JournalStorage {
                        journal,
                        recovery,
                        syncs,
                        disk,
                        users,
                    }) as _)
                }
                Err(source) => Err(ServiceError::DataDir { folder, source }),
            }
        };
        Box::pin(async { spawn_blocking(open).await? })
    }
}

impl OpenStore for JournalStorage {
    fn store(&self) -> Arc<dyn Store> {
        self.journal.clone()
    }

    fn use_trail(&self, trail: &Trail) {
        self.change_users(|users| users.trail = trail.clone());
    }

    fn reconfigure(&self, config: &Config) {
        let bindings = bindings_of(config);
        self.change_users(|users| users.bindings = bindings);
    }

    fn metrics(&self, samples: &mut Samples) {
        let stats = self.journal.stats();
        for (name, help, value) in JOURNAL_COUNTERS {
            samples.counter(&format!("bridge_journal_{name}"), help, &[], value(&stats));
        }
        for (name, help, value) in JOURNAL_GAUGES {
            samples.gauge(&format!("bridge_journal_{name}"), help, &[], value(&stats));
        }
        samples.gauge(
            "bridge_journal_lost_records",
            "Records that were found missing when the journal was opened. There may be more.",
            &[],
            self.recovery.lost_records(),
        );
        samples.gauge(
            "bridge_journal_new_damage",
            "Damaged parts that were found when the journal was opened, and not at earlier starts.",
            &[],
            self.recovery.new_damage(),
        );
        samples.extend(self.syncs.collect());
        if let Some(budget) = self.disk.get() {
            budget.volume_metrics(samples);
            let help = "Bytes that the journal, the trail and the archive may take together.";
            samples.gauge("bridge_disk_budget_bytes", help, &[], budget.bytes());
            let help = "Bytes that the journal, the trail and the archive take together.";
            samples.gauge("bridge_disk_used_bytes", help, &[], budget.used());
        }
    }

    fn add_facts(&self, facts: &mut ServiceFacts) {
        if let Some(budget) = self.disk.get() {
            facts.budgets.disk = Some(budget.bytes());
            facts.budgets.disk_used = Some(budget.used());
            facts.symptoms.extend(budget.symptom());
        }
        let (lost, damaged) = (self.recovery.lost_records(), self.recovery.new_damage());
        if lost + damaged > 0 {
            let summary = "the journal was damaged when the bridge started";
            let cause = format!("new damaged parts: {damaged}, missing records: at least {lost}");
            facts
                .symptoms
                .push(Symptom::new(ConditionType::StoreDamaged, summary).because(cause));
        }
        if self.journal.has_lost_retained_records() {
            let summary = "the file retained-records was damaged when the bridge started";
            let cause =
                "a redrive or a two-way route may replace a retained message with an older one";
            facts
                .symptoms
                .push(Symptom::new(ConditionType::StoreDamaged, summary).because(cause));
        }
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        let journal = self.journal.clone();
        // Everything is flushed, so a panic while closing loses nothing.
        Box::pin(async { drop(spawn_blocking(move || journal.close()).await) })
    }
}

/// The options of the journal from the configuration, with a reserve that suits the volume. This call
/// blocks the thread.
pub fn journal_options(config: &Config) -> JournalOptions {
    let mut options = JournalOptions {
        // An archive that is off now may be turned on again.
        keeps_retained_times: config.archive.is_some() || config.data_dir.join(ARCHIVE).exists(),
        retained_records: config.memory.retained_records(),
        ..JournalOptions::default()
    };
    if let Some(budget) = DiskBudget::measure(config) {
        options.reserve_bytes = budget.for_journal().reserve_bytes();
    }
    options
}

/// How long each sync of the journal took, from 0.1 ms to 10 s.
fn sync_durations() -> prometheus::Result<Histogram> {
    let options = HistogramOpts::new(
        "bridge_journal_sync_duration_seconds",
        "How long it took to sync a file of the journal to the disk.",
    );
    Histogram::with_opts(options.buckets(vec![
        0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5,
        5.0, 10.0,
    ]))
}

/// The counters of the journal.
const JOURNAL_COUNTERS: [Metric<JournalStats>; 2] = [
    ("written_bytes_total", "Bytes written.", |stats| {
        stats.written_bytes
    }),
    (
        "write_failures_total",
        "Failed writes, for any reason.",
        |stats| stats.write_failures,
    ),
];

/// The gauges of the journal.
const JOURNAL_GAUGES: [Metric<JournalStats>; 3] = [
    ("bytes", "Bytes of these files.", |stats| stats.bytes),
    (
        "live_bytes",
        "Bytes of these files that are still needed.",
        |stats| stats.needed_bytes,
    ),
    (
        "full",
        "1 if the disk was full at the latest attempt to store a message.",
        |stats| u64::from(stats.full),
    ),
];
