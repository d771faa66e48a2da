//! The event `status`: what it contains, when it is due, and which bindings get it.
//!
//! A status is of no use once there is a newer one. So a binding gets one only if it can send it at once.
//! After an outage it gets the present one, and no backlog of old ones.

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_core::escape::escape;
use bridge_core::{BindingKey, Name, RaisedAlarm, StoreUsage, Timestamp};
use serde_json::{Value, json};

use super::{EventSettings, SinkConnection};
use crate::telemetry::condition::{Condition, ConditionKey, Severity};

/// How often the raised alarms are listed, which reads the whole state of the steps.
const ALARM_INTERVAL: Duration = Duration::from_secs(5);
/// A status lists this many alarms, so that it stays small.
const MAX_ALARMS: usize = 20;
const MAX_KEY_CHARACTERS: usize = 200;

/// The state of the bridge at one check, without the routes of events.
pub(crate) struct StatusFacts<'a> {
    pub(crate) conditions: &'a BTreeMap<ConditionKey, Condition>,
    /// The sum over all queues.
    pub(crate) usage: StoreUsage,
    pub(crate) is_standby: bool,
    /// Returns the raised alarms with their routes, the newest one first.
    pub(crate) alarms: &'a dyn Fn() -> Vec<(Name, RaisedAlarm)>,
}

/// What a source remembers of its latest status. Times are monotonic.
#[derive(Debug, Default)]
pub(super) struct StatusSchedule {
    /// A change of this makes a status due. It has no counter, or each message would cause a status.
    state: (Vec<(ConditionKey, Severity)>, Value, bool),
    next_status: Duration,
    alarms: Value,
    next_alarms: Duration,
    /// The bindings that have the latest status, each with its connection at that time.
    receivers: BTreeMap<BindingKey, Option<SinkConnection>>,
}

impl StatusSchedule {
    /// Returns those of the `ready` bindings that get a status now.
    pub(super) fn due(
        &mut self,
        facts: &StatusFacts<'_>,
        mut ready: BTreeMap<BindingKey, Option<SinkConnection>>,
        interval: Duration,
        now: Duration,
    ) -> Vec<BindingKey> {
        if now >= self.next_alarms.min(self.next_status) {
            (self.alarms, self.next_alarms) = (alarms(&(facts.alarms)()), now + ALARM_INTERVAL);
        }
        let conditions = facts.conditions.iter();
        let conditions = conditions.map(|(key, it)| (key.clone(), it.severity));
        let state = (conditions.collect(), self.alarms.clone(), facts.is_standby);
        if state != self.state || now >= self.next_status {
            // The checks are a little more than a second apart. Without a margin, each status would be late.
            let margin = Duration::from_millis(500);
            (self.state, self.next_status) = (state, now + interval.saturating_sub(margin));
            self.receivers.clear();
        }
        ready.retain(|key, connection| self.receivers.get(key) != Some(connection));
        let due = ready.keys().cloned().collect();
        self.receivers.append(&mut ready);
        due
    }

    pub(super) fn payload(
        &self,
        facts: &StatusFacts<'_>,
        of: &EventSettings,
        now: Timestamp,
    ) -> Value {
        let mut conditions: Vec<_> = facts.conditions.values().collect();
        conditions.sort_by_key(|it| it.severity);
        let worst = conditions.first().map(|it| it.severity);
        let conditions = conditions.iter().map(|it| {
            json!({
                "type": it.kind.as_str(),
                "severity": it.severity.as_str(),
                "summary": escape(&it.summary),
                "cause": it.without_quotations().cause.as_deref().map(escape),
                "since": it.since.to_string(),
            })
        });
        let usage = &facts.usage;
        json!({
            "bridge": of.bridge.as_str(),
            "replica": of.replica,
            "standby": facts.is_standby,
            "version": env!("CARGO_PKG_VERSION"),
            "time": now.to_string(),
            "health": worst.filter(|it| *it != Severity::Info).map_or("ok", Severity::as_str),
            "conditions": conditions.collect::<Value>(),
            "backlog": {
                "messages": usage.waiting(),
                "bytes": usage.queue.bytes + usage.deferred.bytes,
                "age_seconds": usage.oldest.map_or(0, |at| now.since(at).as_secs()),
            },
            "dead_letters": usage.dead_letters.entries,
            "alarms": self.alarms,
        })
    }
}

fn alarms(raised: &[(Name, RaisedAlarm)]) -> Value {
    let newest = raised.iter().take(MAX_ALARMS).map(|(route, alarm)| {
        json!({
            "route": route.as_str(),
            // A device chooses the key, and a receiver such as PostgreSQL refuses a NUL.
            "key": escape(&alarm.key.chars().take(MAX_KEY_CHARACTERS).collect::<String>()),
            "cause": alarm.cause,
            "since": alarm.since.map(|it| it.to_parts().0.to_string()),
        })
    });
    json!({ "raised": raised.len(), "newest": newest.collect::<Value>() })
}
