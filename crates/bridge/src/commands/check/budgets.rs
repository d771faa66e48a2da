//! Shows the budgets for memory and disk on this machine, and the outage that they cover.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, Quantity, StoreRoom, StoreUsage};
use bridge_dlq_admin::types::BudgetsView;
use bridge_runtime::{ArrivalRate, IndexLimits, covered_outage};
use bridge_service::{Config, DiskBudget, TRAIL};
use bridge_trail::{Trail, TrailFolder, TrailQuery};

use crate::output::format;

/// The rate is the average of this many of the latest records of the trail.
const RECORDS: usize = 10_000;
/// How many times this number is read if the records do not cover a second.
const MAX_PAGES: usize = 10;
/// Without a trail, this much arrives in each second. The estimate assumes the worst case: all of it goes to
/// the route whose queues are full first.
const ASSUMED: Quantity = Quantity {
    entries: 100,
    bytes: 100 * 256,
};

/// The budgets, and the words for the rate at which they cover their outage.
fn measure(config: &Config) -> (BudgetsView, &'static str) {
    let disk = (config.shared_queue().is_none())
        .then(|| DiskBudget::measure(config))
        .flatten();
    let room = Quantity {
        entries: index_limits(config).shared,
        bytes: disk.map_or(u64::MAX, |disk| disk.room_for_messages()),
    };
    let usage = StoreUsage {
        room: Some(StoreRoom {
            queue: room,
            dead_letters: room,
        }),
        ..StoreUsage::default()
    };
    let recorded = recorded_rates(config);
    let outage = if let Some(rates) = &recorded {
        let routes = config.routes.iter();
        let bindings = routes.flat_map(|route| route.keys().zip(&route.bindings));
        let rate = |key| rates.get(&key).copied().unwrap_or_default();
        covered_outage(bindings.map(|(key, binding)| (&binding.queue, &usage, rate(key))))
    } else {
        let assumed = ArrivalRate::new(ASSUMED, Duration::from_secs(1));
        let outages = config.routes.iter().filter_map(|route| {
            covered_outage(route.bindings.iter().map(|it| (&it.queue, &usage, assumed)))
        });
        outages.min()
    };
    let budgets = BudgetsView {
        memory_bytes: Some(config.memory.bytes()),
        disk_bytes: disk.map(|disk| disk.bytes()),
        disk_used_bytes: disk.map(|disk| disk.used()),
        covered_outage_seconds: outage.map(|time| time.as_secs()),
    };
    let rate = match recorded {
        Some(_) => "the latest rate in the trail",
        None => "100 messages/s of 256 B",
    };
    (budgets, rate)
}

pub(super) fn render(config: &Config) -> String {
    let (budgets, rate) = measure(config);
    let limit = message_limit(config).map_or_else(String::new, |it| {
        let (all, each) = (it.shared, it.guaranteed);
        format!("; the memory lets {all} messages wait, and guarantees {each} to each binding")
    });
    format!("    {}{limit}\n", format::budgets(&budgets, rate))
}

pub(super) fn to_json(config: &Config) -> serde_json::Result<serde_json::Value> {
    let mut budgets = serde_json::to_value(measure(config).0)?;
    if let Some((limit, fields)) = message_limit(config).zip(budgets.as_object_mut()) {
        fields.insert("max_messages".to_owned(), limit.shared.into());
        fields.insert("guaranteed_messages".to_owned(), limit.guaranteed.into());
    }
    Ok(budgets)
}

fn index_limits(config: &Config) -> IndexLimits {
    let bindings = config
        .routes
        .iter()
        .map(|route| route.bindings.len() as u64);
    IndexLimits::new(config.memory, bindings.sum())
}

/// The limits of the index, if they are lower than those of the queues.
fn message_limit(config: &Config) -> Option<IndexLimits> {
    let bindings = config.routes.iter().flat_map(|route| &route.bindings);
    let limits = bindings.map(|binding| binding.queue.max_entries);
    let configured = limits.fold(0, u64::saturating_add);
    Some(index_limits(config)).filter(|limits| limits.shared < configured)
}

/// The rates of the latest messages; `None` if this user cannot read a trail that covers a second.
fn recorded_rates(config: &Config) -> Option<BTreeMap<BindingKey, ArrivalRate>> {
    let folder = Arc::new(TrailFolder::new(config.data_dir.join(TRAIL)));
    let (trail, mut query) = (Trail::reading(folder, false), TrailQuery::default());
    let mut records = Vec::new();
    // A page may be short on a slow disk, and covers little time at a high rate.
    let time = (0..MAX_PAGES).find_map(|page| {
        if page > 0 && query.before.is_none() {
            return None;
        }
        let found = trail.search(&query, RECORDS).ok()?;
        query.before = found.next;
        records.extend(found.records);
        let times = records.iter().map(|(_, record)| record.id.created_at());
        let time = times.clone().max()?.since(times.min()?);
        (time >= Duration::from_secs(1)).then_some(time)
    })?;
    let mut arrived = BTreeMap::<_, Quantity>::new();
    for (_, record) in records {
        let path = record.message_path;
        if let Some(binding) = path.binding {
            let size = record.size + path.topic.as_str().len() as u64;
            *arrived.entry(binding).or_default() += Quantity::one(size);
        }
    }
    let rates = arrived.into_iter();
    let rates = rates.map(|(binding, arrived)| (binding, ArrivalRate::new(arrived, time)));
    Some(rates.collect())
}
