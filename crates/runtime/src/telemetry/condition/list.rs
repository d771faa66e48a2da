//! Makes one condition of all symptoms of one cause, and remembers since when each is there.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use bridge_core::secrets::hide_quotations;
use bridge_core::{BindingKey, Name, Timestamp};

use super::condition_type::{ConditionType, Severity};
use super::symptom::{BINDINGS, Symptom};
use crate::telemetry::ages::ClockReading;

/// A single event, such as a lost message, is a condition for this long.
pub(crate) const RECENT: Duration = Duration::from_secs(600);
/// A condition is logged when it has lasted this long, so that a start or a reconnect logs none.
const LOG_AFTER: Duration = Duration::from_secs(2);
/// The end is logged when a condition has been absent this long, so that one that comes and goes is
/// logged once.
const LOG_END_AFTER: Duration = Duration::from_secs(5);
/// How many different causes a condition shows.
const MAX_CAUSES: usize = 3;

/// Something that is wrong now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Condition {
    /// What kind of thing is wrong. The type has the remedy and the runbook.
    pub kind: ConditionType,
    /// How urgent it is.
    pub severity: Severity,
    /// When it began; at the earliest when the bridge started.
    pub since: Timestamp,
    /// What is wrong, in one sentence.
    pub summary: String,
    /// Why, if possible in the words of the other side. The text is not escaped.
    pub cause: Option<String>,
    /// When the bridge tries again, if that is known.
    pub next_attempt: Option<Timestamp>,
    /// The sessions that it is about.
    pub sessions: BTreeSet<Name>,
    /// The bindings that it affects.
    pub bindings: BTreeSet<BindingKey>,
}

/// A change of a condition that has to be logged.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ConditionChange {
    /// The condition is new, or has become more severe.
    Began(Condition),
    /// The condition has ended, and had lasted this long.
    Ended(Condition, Duration),
}

/// A condition whose beginning is in the log, and whose end is not.
#[derive(Debug)]
pub(crate) struct LoggedCondition {
    pub(crate) condition: Condition,
    /// The latest time at which it may have been there, or when its latest single event happened, on the monotonic clock.
    pub(crate) last_seen: Duration,
    /// The number of its single events.
    pub(crate) events: Option<u64>,
}

/// The identity of a condition: its type, and its summary without the bindings.
pub(crate) type ConditionKey = (ConditionType, String);

/// The conditions of the present and of the last seconds.
#[derive(Debug, Default)]
pub(crate) struct ConditionList {
    entries: BTreeMap<ConditionKey, ListEntry>,
    /// The sessions that are on standby.
    standby: BTreeSet<Name>,
    /// When the latest standby of each session ended.
    active_since: BTreeMap<Name, Timestamp>,
}

/// Times are monotonic.
#[derive(Debug)]
struct ListEntry {
    condition: Condition,
    is_present: bool,
    first_seen: ClockReading,
    last_seen: Duration,
    /// The first update in which it was absent; the latest update while it is present.
    ended: Duration,
    /// The severity that the log has named.
    logged: Option<Severity>,
    /// For single events: their number, and when it has last grown.
    events: Option<(u64, Duration)>,
}

// === impl ConditionList ===

impl ConditionList {
    /// Notes which sessions are on standby `now`. They are not meant to be connected, so this time
    /// does not count as an outage when the replica takes over.
    pub(crate) fn note_standby(&mut self, sessions: BTreeSet<Name>, now: Timestamp) {
        for name in self.standby.difference(&sessions) {
            self.active_since.insert(name.clone(), now);
        }
        self.standby = sessions;
        // A takeover lies in the future if the clock was set back since.
        for takeover in self.active_since.values_mut() {
            *takeover = now.min(*takeover);
        }
    }

    /// When the symptom began. The outage of a session begins no earlier than the end of its standby.
    fn beginning(&self, symptom: &Symptom) -> Option<Timestamp> {
        let is_outage = matches!(
            symptom.kind,
            ConditionType::SourceDown | ConditionType::DestinationDown
        );
        if !is_outage {
            return symptom.since;
        }
        let sessions = symptom.sessions.iter();
        let takeovers = sessions.filter_map(|name| self.active_since.get(name).copied());
        Some(takeovers.fold(symptom.since?, Ord::max))
    }

    /// Returns the conditions for these symptoms, the most severe one first.
    pub(crate) fn update(&mut self, symptoms: Vec<Symptom>, now: ClockReading) -> Vec<Condition> {
        let mut causes: BTreeMap<_, Vec<Symptom>> = BTreeMap::new();
        for mut symptom in symptoms.into_iter().filter(|one| one.events != Some(0)) {
            symptom.since = self.beginning(&symptom);
            let key = (symptom.kind, symptom.summary.clone());
            causes.entry(key).or_default().push(symptom);
        }
        // Only the log still needs an entry whose cause is gone.
        self.entries.retain(|key, entry| {
            if std::mem::take(&mut entry.is_present) {
                entry.ended = now.monotonic;
            }
            causes.contains_key(key)
                || entry.logged.is_some()
                || now.monotonic < entry.last_seen + LOG_END_AFTER
        });
        for (key, symptoms) in causes {
            let before = self.entries.remove(&key);
            let entry = ListEntry::new(&key, &symptoms, before, now);
            self.entries.insert(key, entry);
        }
        let present = self.entries.values().filter(|entry| entry.is_present);
        let mut conditions: Vec<_> = present.map(|entry| entry.condition.clone()).collect();
        conditions.sort_by_key(|condition| condition.severity);
        conditions
    }

    /// The conditions that hold now, and whose beginning is in the log.
    pub(crate) fn logged(&self) -> BTreeMap<ConditionKey, Condition> {
        let logged = self
            .entries
            .iter()
            .filter(|(_, it)| it.is_present && it.logged.is_some());
        logged
            .map(|(key, entry)| (key.clone(), entry.condition.clone()))
            .collect()
    }

    /// The conditions that the log has named and not ended, also those that have just become absent.
    pub(crate) fn open(&self) -> BTreeMap<ConditionKey, LoggedCondition> {
        let logged = self.entries.iter().filter(|(_, it)| it.logged.is_some());
        let describe = |(key, entry): (&ConditionKey, &ListEntry)| {
            let logged = LoggedCondition {
                condition: entry.condition.clone(),
                last_seen: entry.events.map_or(entry.ended, |(_, at)| at),
                events: entry.events.map(|(count, _)| count),
            };
            (key.clone(), logged)
        };
        logged.map(describe).collect()
    }

    /// What the log has not said yet about the latest [update](Self::update).
    pub(crate) fn take_changes(&mut self, now: ClockReading) -> Vec<ConditionChange> {
        let changes = self.entries.values_mut().filter_map(|entry| {
            let (condition, first_seen) = (&entry.condition, entry.first_seen.monotonic);
            if !entry.is_present {
                let has_ended = now.monotonic >= entry.last_seen + LOG_END_AFTER;
                entry.logged.take_if(|_| has_ended)?;
                let lasted = entry.last_seen.saturating_sub(first_seen)
                    + entry.first_seen.wall.since(condition.since);
                return Some(ConditionChange::Ended(condition.clone(), lasted));
            }
            let seen_for = now.monotonic.saturating_sub(first_seen);
            let has_lasted = seen_for >= LOG_AFTER / 2
                && seen_for.max(now.wall.since(condition.since)) >= LOG_AFTER;
            let is_news = entry
                .logged
                .is_none_or(|logged| condition.severity < logged);
            (has_lasted && is_news).then(|| {
                entry.logged = Some(condition.severity);
                ConditionChange::Began(condition.clone())
            })
        });
        changes.collect()
    }
}

// === impl ListEntry ===

impl ListEntry {
    fn new(
        (kind, summary): &ConditionKey,
        symptoms: &[Symptom],
        before: Option<Self>,
        now: ClockReading,
    ) -> Self {
        let all = || symptoms.iter();
        let count: Option<u64> = all().map(|symptom| symptom.events).sum();
        let events = count.map(
            |count| match before.as_ref().and_then(|entry| entry.events) {
                Some((known, at)) if count <= known => (count, at),
                _ => (count, now.monotonic),
            },
        );
        let is_present = events.is_none_or(|(_, at)| now.monotonic < at + RECENT);
        let last_seen = before.as_ref().filter(|_| !is_present);
        let last_seen = last_seen.map_or(now.monotonic, |entry| entry.last_seen);
        // If the earlier events had stopped counting as a condition, new events begin a new
        // condition with a new start time.
        let continued = before.filter(|entry| {
            let was_over = entry
                .events
                .is_some_and(|(_, at)| now.monotonic >= at + RECENT);
            !(is_present && was_over && entry.logged.is_none())
        });
        let first_seen = continued.as_ref().map_or(now, |entry| entry.first_seen);
        let bindings: BTreeSet<_> = all().flat_map(|one| one.bindings.clone()).collect();
        let mut summary = summary.replace(BINDINGS, &few(&bindings));
        if let Some(time) = all().filter_map(|symptom| symptom.full_in).min() {
            let which = if bindings.len() == 1 {
                "its"
            } else {
                "the first"
            };
            summary = format!(
                "{summary}, and {which} queue will be full in {}",
                roughly(time)
            );
        }
        let condition = Condition {
            kind: *kind,
            severity: all().fold(Severity::Info, |most, one| most.min(one.severity)),
            since: all()
                .filter_map(|one| one.since)
                .min()
                .unwrap_or(first_seen.wall),
            summary,
            cause: causes(symptoms),
            next_attempt: all().filter_map(|symptom| symptom.next_attempt).min(),
            sessions: all().flat_map(|symptom| symptom.sessions.clone()).collect(),
            bindings,
        };
        Self {
            condition,
            is_present,
            first_seen,
            last_seen,
            ended: now.monotonic,
            logged: continued.and_then(|entry| entry.logged),
            events,
        }
    }
}

// === impl Condition ===

impl Condition {
    /// The condition for those who may not read messages. See [`bridge_core::secrets`].
    #[must_use]
    pub fn without_quotations(&self) -> Self {
        let mut shown = self.clone();
        if let Some(cause) = &mut shown.cause {
            hide_quotations(cause);
        }
        shown
    }

    /// The routes that the condition affects.
    pub fn routes(&self) -> BTreeSet<&Name> {
        self.bindings.iter().map(|binding| &binding.route).collect()
    }
}

impl fmt::Display for Condition {
    /// The summary, the cause and the times, as one sentence.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.summary)?;
        if let Some(cause) = &self.cause {
            write!(f, ": {cause}")?;
        }
        write!(f, "; since {}", self.since)?;
        match self.next_attempt {
            Some(at) => write!(f, ", next attempt at {at}"),
            None => Ok(()),
        }
    }
}

/// The first binding, and how many more there are.
fn few(bindings: &BTreeSet<BindingKey>) -> String {
    match (bindings.first(), bindings.len()) {
        (None, _) => String::new(),
        (Some(only), 1) => only.to_string(),
        (Some(first), all) => format!("{first} (and {} more)", all - 1),
    }
}

/// The different causes of the symptoms, in one text.
fn causes(symptoms: &[Symptom]) -> Option<String> {
    let describe = |symptom: &Symptom| {
        let cause = symptom.cause.as_ref()?;
        Some(match symptom.bindings.first() {
            // Each binding has its own numbers, also if they are equal.
            Some(binding) if symptom.kind == ConditionType::DeadLetters && symptoms.len() > 1 => {
                format!("{cause} at {binding}")
            }
            _ => cause.clone(),
        })
    };
    let mut causes = Vec::new();
    for cause in symptoms.iter().filter_map(describe) {
        if causes.contains(&cause) {
            continue;
        }
        if causes.len() == MAX_CAUSES {
            causes.push("…".to_owned());
            break;
        }
        causes.push(cause);
    }
    (!causes.is_empty()).then(|| causes.join("; "))
}

/// An estimate of a time.
fn roughly(time: Duration) -> String {
    match time.as_secs() {
        0..60 => "less than a minute".to_owned(),
        seconds @ 60..7_200 => format!("about {} min", seconds / 60),
        seconds @ 7_200..172_800 => format!("about {} h", seconds / 3_600),
        seconds => format!("about {} days", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: u64) -> ClockReading {
        ClockReading {
            wall: Timestamp::from_millis(second * 1_000),
            monotonic: Duration::from_secs(second),
        }
    }

    fn refusing(route: usize, cause: &str) -> Symptom {
        let binding = format!("r{route:02}/out").parse::<BindingKey>().unwrap();
        Symptom::new(
            ConditionType::DestinationRefusing,
            format!("no to {BINDINGS}"),
        )
        .because(cause)
        .at([binding])
    }

    /// Updates the list once a second, and returns the seconds at which the log has news.
    fn log(seconds: u64, symptoms: impl Fn(u64) -> Option<Symptom>) -> Vec<(u64, &'static str)> {
        let mut list = ConditionList::default();
        let news = (0..seconds).flat_map(|second| {
            list.update(symptoms(second).into_iter().collect(), at(second));
            let changes = list.take_changes(at(second)).into_iter();
            changes.map(move |change| match change {
                ConditionChange::Began(_) => (second, "began"),
                ConditionChange::Ended(..) => (second, "ended"),
            })
        });
        news.collect()
    }

    #[test]
    fn one_cause_is_one_entry_however_many_bindings_it_affects() {
        let mut list = ConditionList::default();
        list.update(vec![refusing(7, "a")], at(1));
        let symptoms = (0..40).map(|route| refusing(route, ["a", "b"][route % 2]));
        let [condition] = &list.update(symptoms.collect(), at(9))[..] else {
            panic!("not one condition");
        };
        assert_eq!(
            condition.to_string(),
            "no to r00/out (and 39 more): a; b; since 1970-01-01T00:00:01.000Z"
        );
        assert_eq!(condition.routes().len(), 40);
        assert_eq!(list.update(Vec::new(), at(9)), []);
    }

    #[test]
    fn the_time_on_standby_is_not_part_of_an_outage() {
        let plant: Name = "plant".parse().unwrap();
        for kind in [ConditionType::SourceDown, ConditionType::DestinationDown] {
            let down_since = |second| {
                let symptom = Symptom::new(kind, "not connected".to_owned());
                vec![symptom.of_session(&plant).since(at(second).wall)]
            };
            let mut list = ConditionList::default();
            list.note_standby([plant.clone()].into(), at(99).wall);
            for (second, logged) in [(100, 0), (101, 0), (102, 1)] {
                list.note_standby(BTreeSet::new(), at(second).wall);
                let conditions = list.update(down_since(0), at(second));
                assert_eq!(conditions[0].since, at(100).wall);
                assert_eq!(list.take_changes(at(second)).len(), logged);
            }
            // The outage still begins at the takeover after a pause has hidden it.
            for second in 103..150 {
                list.update(Vec::new(), at(second));
                list.take_changes(at(second));
            }
            assert_eq!(list.update(down_since(0), at(150))[0].since, at(100).wall);
            // A later outage has the time that the session reports.
            let conditions = list.update(down_since(200), at(201));
            assert_eq!(conditions[0].since, at(200).wall);
        }
    }

    #[test]
    fn an_outage_keeps_its_beginning_if_the_clock_was_set_back_after_a_takeover() {
        let plant: Name = "plant".parse().unwrap();
        let mut list = ConditionList::default();
        list.note_standby([plant.clone()].into(), at(99).wall);
        list.note_standby(BTreeSet::new(), at(100).wall);
        list.note_standby(BTreeSet::new(), at(40).wall);
        for second in [51, 101] {
            let down = Symptom::new(ConditionType::SourceDown, "not connected".to_owned());
            let down = down.of_session(&plant).since(at(50).wall);
            list.note_standby(BTreeSet::new(), at(second).wall);
            assert_eq!(list.update(vec![down], at(second))[0].since, at(50).wall);
        }
    }

    #[test]
    fn the_log_names_a_condition_once_and_again_when_it_returns() {
        let flapping = |second| {
            let is_there = (second < 20 && second % 3 != 1) || (40..50).contains(&second);
            is_there.then(|| refusing(1, "a"))
        };
        assert_eq!(
            log(60, flapping),
            [(2, "began"), (23, "ended"), (42, "began"), (54, "ended")]
        );
    }

    #[test]
    fn equal_numbers_of_dead_letters_are_shown_for_each_binding() {
        let symptoms = [1, 2].map(|route| Symptom {
            kind: ConditionType::DeadLetters,
            ..refusing(route, "4 rejected")
        });
        assert_eq!(
            causes(&symptoms).unwrap(),
            "4 rejected at r01/out; 4 rejected at r02/out"
        );
    }

    #[test]
    fn a_short_condition_is_not_logged() {
        assert_eq!(log(20, |second| (second < 2).then(|| refusing(1, "a"))), []);
    }

    #[test]
    fn the_log_says_when_a_warning_becomes_critical() {
        let blocked = |second| {
            Some(Symptom::new(ConditionType::QueueBlocked, "blocked").critical_if(second % 10 == 9))
        };
        assert_eq!(log(30, blocked), [(2, "began"), (9, "began")]);
    }

    #[test]
    fn single_events_are_a_condition_for_ten_minutes() {
        let lost = |second: u64| {
            let events = [10, 1_000].iter().filter(|at| second >= **at).count();
            Some(Symptom::new(ConditionType::SourceLoss, "lost").counted(events as u64))
        };
        assert_eq!(
            log(2_000, lost),
            [
                (12, "began"),
                (614, "ended"),
                (1_002, "began"),
                (1_604, "ended")
            ]
        );
    }
}
