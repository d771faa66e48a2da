//! Decides when the beginning and the end of a condition become events.

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_core::{BindingKey, Name};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::telemetry::condition::{Condition, ConditionKey, Severity};

/// A condition has ended when it has been absent for at least this long.
const MIN_ABSENCE: Duration = Duration::from_secs(5);
/// After a start or a takeover, a process needs this long to find the conditions that still hold.
const MIN_INHERITED_ABSENCE: Duration = Duration::from_secs(20);
/// The checks are a second apart. After a longer pause, nobody knows whether a condition has held meanwhile.
const MAX_STEP: Duration = Duration::from_secs(2);

/// The conditions of one source of events. Times are monotonic.
#[derive(Debug)]
pub(super) struct Announcer {
    bridge: Name,
    replica: String,
    /// See [`EventSettings::announce_after`](super::EventSettings::announce_after).
    delay: Duration,
    latest_check: Duration,
    watched: BTreeMap<ConditionKey, WatchedCondition>,
    inherited: Vec<InheritedAnnouncement>,
}

/// An announcement of a process that has ended. It is kept after its end, because a second record may have it too.
#[derive(Debug)]
struct InheritedAnnouncement {
    announcement: Announcement,
    since: Duration,
    /// Whether its end is still to be published.
    is_open: bool,
}

/// A condition whose beginning was published.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Announcement {
    /// The type and the summary of the [`ConditionKey`].
    key: (String, String),
    replica: String,
    pub(super) topic: String,
    /// The payload of the event for its end.
    pub(super) end: Value,
}

/// An event that is due.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ConditionEvent {
    Began { topic: String, payload: Value },
    Ended(Announcement),
}

#[derive(Debug, Default)]
struct WatchedCondition {
    /// The total time for which it has held.
    lasted: Duration,
    last_seen: Duration,
    announced: Option<(Severity, Announcement)>,
}

// === impl Announcer ===

impl Announcer {
    pub(super) const fn new(bridge: Name, replica: String, delay: Duration, now: Duration) -> Self {
        Self {
            bridge,
            replica,
            delay,
            latest_check: now,
            watched: BTreeMap::new(),
            inherited: Vec::new(),
        }
    }

    /// Takes the conditions that hold `now`, and returns the events that are due.
    pub(super) fn update(
        &mut self,
        present: &BTreeMap<ConditionKey, Condition>,
        now: Duration,
    ) -> Vec<ConditionEvent> {
        let step = now.saturating_sub(self.latest_check).min(MAX_STEP);
        self.latest_check = now;
        let mut events = Vec::new();
        for (key, condition) in present {
            let mut watched = self.watched.remove(key).unwrap_or_default();
            (watched.lasted, watched.last_seen) = (watched.lasted + step, now);
            let before = watched.announced.as_ref().map(|(severity, _)| *severity);
            if watched.lasted >= self.delay && before.is_none_or(|it| condition.severity < it) {
                let (began, announcement) = self.announce(key, condition);
                events.push(began);
                // The end has the topic of the latest beginning.
                watched.announced = Some((condition.severity, announcement));
            }
            self.watched.insert(key.clone(), watched);
        }
        let absence = self.delay.max(MIN_ABSENCE);
        self.watched.retain(|_, watched| {
            let has_ended = now >= watched.last_seen + absence;
            let ended = watched.announced.take_if(|_| has_ended);
            events.extend(ended.map(|(_, it)| ConditionEvent::Ended(it)));
            !has_ended
        });
        events.extend(self.end_inherited(now));
        events
    }

    /// Takes over the announcements of a process that has ended. Each one ends when this process does not
    /// have its condition. Those that were taken over before are ignored.
    pub(super) fn inherit(&mut self, announcements: &[Announcement]) {
        for new in announcements {
            if self.inherited.iter().all(|it| it.announcement != *new) {
                self.inherited.push(InheritedAnnouncement {
                    announcement: new.clone(),
                    since: self.latest_check,
                    is_open: true,
                });
            }
        }
    }

    /// The announcements whose end has not been published.
    pub(super) fn open(&self) -> impl Iterator<Item = &Announcement> {
        let own = self.watched.values().filter_map(|it| it.announced.as_ref());
        let inherited = self.inherited.iter().filter(|it| it.is_open);
        own.map(|(_, it)| it)
            .chain(inherited.map(|it| &it.announcement))
    }

    fn end_inherited(&mut self, now: Duration) -> Vec<ConditionEvent> {
        let (mut events, absence) = (Vec::new(), self.delay.max(MIN_INHERITED_ABSENCE));
        let inherited = self.inherited.iter_mut();
        for entry in inherited.filter(|it| it.is_open && now >= it.since + absence) {
            let (old, is_open) = (&entry.announcement, &mut entry.is_open);
            let mut watched = self.watched.iter();
            let same = watched.find(|((kind, summary), _)| {
                (kind.as_str(), summary) == (old.key.0.as_str(), &old.key.1)
            });
            let Some((_, same)) = same else {
                *is_open = false;
                // The text must not say that the problem is solved. Some conditions appear only
                // after some time or traffic, so this process may not have noticed it yet.
                let mut ended = old.clone();
                let summary = old
                    .end
                    .get("summary")
                    .and_then(Value::as_str)
                    .unwrap_or_default();
                let text = format!(
                    "{}: no longer reported after a restart or a failover: {summary}",
                    self.bridge
                );
                if let Some(place) = ended.end.get_mut("text") {
                    *place = text.into();
                }
                events.push(ConditionEvent::Ended(ended));
                continue;
            };
            // If this process has announced the condition with the same topic and replica name,
            // receivers see both announcements as one. Then only one end is published.
            let own = same.announced.as_ref();
            *is_open =
                own.is_none_or(|(_, it)| (&it.topic, &it.replica) != (&old.topic, &old.replica));
        }
        events
    }

    fn announce(
        &self,
        key: &ConditionKey,
        condition: &Condition,
    ) -> (ConditionEvent, Announcement) {
        let condition = condition.without_quotations();
        let (bridge, kind, severity) = (&self.bridge, condition.kind, condition.severity.as_str());
        let payload = |state: &str, text: String| {
            json!({
                "state": state,
                "type": kind.as_str(),
                "severity": severity,
                "text": text,
                "summary": condition.summary,
                "cause": condition.cause,
                "remedy": kind.remedy(),
                "since": condition.since.to_string(),
                "sessions": condition.sessions.iter().map(Name::as_str).collect::<Vec<_>>(),
                "bindings": condition.bindings.iter().map(BindingKey::to_string).collect::<Vec<_>>(),
                "bridge": bridge.as_str(),
                "replica": self.replica,
            })
        };
        let topic = format!("conditions/{severity}/{kind}");
        let mut end = payload(
            "ended",
            format!("{bridge}: this has ended: {}", condition.summary),
        );
        // The cause is over when the end is published.
        end.get_mut("cause").map(Value::take);
        let announcement = Announcement {
            key: (kind.as_str().to_owned(), key.1.clone()),
            replica: self.replica.clone(),
            topic: topic.clone(),
            end,
        };
        let payload = payload("began", format!("{bridge}: {severity}: {condition}"));
        (ConditionEvent::Began { topic, payload }, announcement)
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::Timestamp;

    use super::*;
    use crate::ConditionType;

    fn announcer(replica: &str) -> Announcer {
        let (bridge, delay) = (Name::parse("b").unwrap(), Duration::from_secs(30));
        Announcer::new(bridge, replica.to_owned(), delay, Duration::ZERO)
    }

    /// Checks once a second, and returns the events as `second state replica`.
    fn run(announcer: &mut Announcer, seconds: u64, is_down: impl Fn(u64) -> bool) -> Vec<String> {
        let condition = Condition {
            kind: ConditionType::DestinationDown,
            severity: Severity::Critical,
            since: Timestamp::default(),
            summary: "down".to_owned(),
            cause: None,
            next_attempt: None,
            sessions: [].into(),
            bindings: [].into(),
        };
        let entry = ((condition.kind, condition.summary.clone()), condition);
        let mut lines = Vec::new();
        for second in 1..=seconds {
            let present = is_down(second).then(|| entry.clone()).into_iter().collect();
            for event in announcer.update(&present, Duration::from_secs(second)) {
                let (ConditionEvent::Began { payload, .. }
                | ConditionEvent::Ended(Announcement { end: payload, .. })) = event;
                let [state, replica] = ["state", "replica"].map(|it| payload[it].as_str().unwrap());
                lines.push(format!("{second} {state} {replica}"));
            }
        }
        lines
    }

    /// The process `replica`, which follows the process `a`. That one has announced the outage.
    fn successor(replica: &str) -> Announcer {
        let (mut first, mut next) = (announcer("a"), announcer(replica));
        run(&mut first, 30, |_| true);
        let open: Vec<_> = first.open().cloned().collect();
        next.inherit(&open);
        next.inherit(&open);
        next
    }

    #[test]
    fn short_outages_are_not_announced() {
        let events = run(&mut announcer("a"), 3_600, |second| second % 60 < 20);
        assert_eq!(events, [""; 0]);
    }

    #[test]
    fn a_line_that_flaps_is_announced_once() {
        let is_down = |second| second <= 600 && second % 20 > 9;
        let events = run(&mut announcer("a"), 700, is_down);
        assert_eq!(events, ["59 began a", "629 ended a"]);
    }

    #[test]
    fn a_condition_that_a_restart_has_repaired_ends() {
        let mut next = successor("a");
        assert_eq!(run(&mut next, 100, |_| false), ["30 ended a"]);
        assert_eq!(next.open().count(), 0);
    }

    #[test]
    fn a_condition_that_outlasts_a_restart_ends_once_and_only_when_it_is_over() {
        let events = |end| run(&mut successor("a"), 200, |second| second <= end);
        assert_eq!(events(20), ["50 ended a"]);
        assert_eq!(events(100), ["30 began a", "130 ended a"]);
    }

    #[test]
    fn after_a_failover_the_condition_ends_for_both_replicas() {
        let events = run(&mut successor("b"), 200, |second| second <= 100);
        assert_eq!(events, ["30 began b", "130 ended b", "130 ended a"]);
    }
}
