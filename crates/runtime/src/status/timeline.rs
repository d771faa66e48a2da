//! Decides what the trail records about the bridge itself: its conditions, and its counts of each minute.

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_core::{BindingKey, ClockHistory, Timestamp};
use bridge_trail::{Incident, MessageCounts, RecordedTime};

use crate::telemetry::ages::ClockReading;
use crate::telemetry::condition::{Condition, ConditionKey, LoggedCondition};

/// A condition that lasts is recorded again after this time, so that the retention does not delete its only record.
const REPEAT_AFTER: Duration = Duration::from_hours(1);
/// A growing number of single events, such as lost messages, is recorded after this time.
const EVENTS_AFTER: Duration = Duration::from_mins(1);
/// A record names no more bindings than this. It then counts as a record about all of them.
const MAX_BINDINGS: usize = 100;

/// What has to be written to the trail.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum TimelineEntry {
    /// All records of one incident have the same number.
    Incident(u64, Incident<RecordedTime>),
    Minute(RecordedTime, MessageCounts),
}

/// What the earlier checks have recorded.
#[derive(Debug, Default)]
pub(super) struct TimelineRecorder {
    open: BTreeMap<ConditionKey, OpenIncident>,
    last_id: u64,
    /// The counters of each binding at the previous check.
    counted: BTreeMap<BindingKey, MessageCounts>,
    /// The number of the present minute since 1970, a time in it, and its counts so far.
    minute: Option<(u64, RecordedTime, MessageCounts)>,
}

#[derive(Debug)]
struct OpenIncident {
    id: u64,
    since: RecordedTime,
    /// With the highest severity, and with all bindings and sessions that it has had.
    latest: LoggedCondition,
    /// When it was recorded, on the monotonic clock, and its number of events then.
    recorded: (Duration, Option<u64>),
}

impl TimelineRecorder {
    /// Takes the conditions that the log has named and not ended. Those that are missing have ended.
    pub(super) fn note_conditions(
        &mut self,
        conditions: BTreeMap<ConditionKey, LoggedCondition>,
        now: ClockReading,
        clock: &ClockHistory,
    ) -> Vec<TimelineEntry> {
        let ended = self
            .open
            .extract_if(.., |key, _| !conditions.contains_key(key));
        let end_of = |(_, open): (_, OpenIncident)| {
            let ago = now.monotonic.saturating_sub(open.latest.last_seen);
            open.record(Some(RecordedTime::new(now.wall.before(ago), clock)))
        };
        let mut records: Vec<_> = ended.map(end_of).collect();
        for (key, mut latest) in conditions {
            let recorded = (now.monotonic, latest.events);
            let Some(open) = self.open.get_mut(&key) else {
                // The id is the wall time, so the ids of two runs differ.
                self.last_id = now.wall.as_millis().max(self.last_id + 1);
                let open = OpenIncident {
                    id: self.last_id,
                    since: RecordedTime::new(latest.condition.since, clock),
                    latest,
                    recorded,
                };
                records.push(open.record(None));
                self.open.insert(key, open);
                continue;
            };
            let highest = open.latest.condition.severity;
            let age = now.monotonic.saturating_sub(open.recorded.0);
            let is_due = latest.condition.severity < highest
                || age >= REPEAT_AFTER
                || (age >= EVENTS_AFTER && latest.events != open.recorded.1);
            latest.condition.severity = highest.min(latest.condition.severity);
            latest
                .condition
                .bindings
                .append(&mut open.latest.condition.bindings);
            latest
                .condition
                .sessions
                .append(&mut open.latest.condition.sessions);
            open.latest = latest;
            if is_due {
                open.recorded = recorded;
                records.push(open.record(None));
            }
        }
        records
    }

    /// Takes the counters of each binding since its start. Returns the previous minute when a new one has begun.
    pub(super) fn note_counts(
        &mut self,
        bindings: BTreeMap<BindingKey, MessageCounts>,
        now: Timestamp,
        clock: &ClockHistory,
    ) -> Option<TimelineEntry> {
        let number = now.as_millis() / 60_000;
        let is_over = self.minute.is_some_and(|(present, ..)| present != number);
        let ended = is_over.then(|| self.end_minute()).flatten();
        let mut sum = MessageCounts::default();
        for (key, counts) in &bindings {
            sum.add(&counts.since(self.counted.get(key).copied().unwrap_or_default()));
        }
        self.counted = bindings;
        let begin = || {
            (
                number,
                RecordedTime::new(now, clock),
                MessageCounts::default(),
            )
        };
        self.minute.get_or_insert_with(begin).2.extend(&sum);
        ended
    }

    /// A minute in which no message arrives, leaves or waits gets no record, so that an idle bridge does not wear its disk.
    pub(super) fn end_minute(&mut self) -> Option<TimelineEntry> {
        let (_, at, counts) = self.minute.take()?;
        (counts != MessageCounts::default()).then_some(TimelineEntry::Minute(at, counts))
    }
}

impl OpenIncident {
    fn record(&self, until: Option<RecordedTime>) -> TimelineEntry {
        let Condition {
            kind,
            severity,
            summary,
            cause,
            sessions,
            bindings,
            ..
        } = &self.latest.condition;
        let bindings = bindings.iter().filter(|_| bindings.len() <= MAX_BINDINGS);
        let incident = Incident {
            kind: kind.as_str().to_owned(),
            severity: severity.as_str().to_owned(),
            since: self.since,
            until,
            summary: without_quotation(summary),
            cause: cause.as_deref().map(without_quotation),
            sessions: sessions.iter().map(ToString::to_string).collect(),
            bindings: bindings.map(ToString::to_string).collect(),
            replica: None,
        };
        TimelineEntry::Incident(self.id, incident)
    }
}

/// The text of a server may repeat a part of a payload, and nothing can erase that from the trail.
fn without_quotation(text: &str) -> String {
    let mut text = text.to_owned();
    bridge_core::secrets::drop_quotations(&mut text);
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ConditionType, Severity};

    const CLOCK: &ClockHistory = &ClockHistory::NONE;

    fn at(second: u64) -> ClockReading {
        ClockReading {
            wall: Timestamp::from_millis(second * 1_000),
            monotonic: Duration::from_secs(second),
        }
    }

    fn time(second: u64) -> RecordedTime {
        RecordedTime::new(at(second).wall, CLOCK)
    }

    /// The records of a condition that `state` gives for each second: its severity and its number of events.
    fn records(
        seconds: u64,
        state: impl Fn(u64) -> Option<(Severity, Option<u64>)>,
    ) -> Vec<(u64, Incident<RecordedTime>)> {
        let (mut timeline, mut all) = (TimelineRecorder::default(), Vec::new());
        for second in 0..seconds {
            let logged = state(second).map(|(severity, events)| {
                let condition = Condition {
                    kind: ConditionType::SourceLoss,
                    severity,
                    since: at(0).wall,
                    summary: "a".to_owned(),
                    cause: Some("rejected, “no order 4711”, twice".to_owned()),
                    next_attempt: None,
                    sessions: [].into(),
                    bindings: [].into(),
                };
                let logged = LoggedCondition {
                    condition,
                    last_seen: at(second).monotonic,
                    events,
                };
                ((ConditionType::SourceLoss, String::new()), logged)
            });
            for record in timeline.note_conditions(logged.into_iter().collect(), at(second), CLOCK)
            {
                let TimelineEntry::Incident(_, incident) = record else {
                    panic!("{record:?}");
                };
                all.push((second, incident));
            }
        }
        all
    }

    #[test]
    fn a_condition_is_recorded_when_it_begins_gets_worse_has_lasted_an_hour_and_ends() {
        let all = records(5_000, |second| match second {
            100..200 => Some((Severity::Critical, None)),
            ..4_000 => Some((Severity::Warning, None)),
            _ => None,
        });
        let shown = all.iter().map(|(at, it)| (*at, &*it.severity, it.until));
        let expected = [
            (0, "warning", None),
            (100, "critical", None),
            (3_700, "critical", None),
            (4_000, "critical", Some(time(3_999))),
        ];
        assert_eq!(shown.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn a_growing_loss_is_recorded_once_a_minute_without_the_text_of_the_server() {
        let all = records(600, |it| Some((Severity::Warning, Some(it.min(100)))));
        let seconds: Vec<_> = all.iter().map(|(second, _)| *second).collect();
        assert_eq!(seconds, [0, 60, 120]);
        let cause = all[0].1.cause.as_deref();
        assert_eq!(cause, Some("rejected, (the text is not kept), twice"));
    }

    #[test]
    fn each_message_is_in_one_minute_and_an_idle_minute_has_no_record() {
        let (mut timeline, mut minutes) = (TimelineRecorder::default(), Vec::new());
        for second in 0..400_u64 {
            // The binding is replaced after 90 s, so its counter begins again.
            let received = if second < 90 {
                second
            } else {
                (second - 89).min(20)
            };
            let counts = MessageCounts {
                received,
                queued: u64::from(second == 70) * 5,
                ..MessageCounts::default()
            };
            let bindings = [("a/b".parse().unwrap(), counts)].into();
            minutes.extend(timeline.note_counts(bindings, at(second).wall, CLOCK));
        }
        let minute = |second, received, queued| {
            let counts = MessageCounts {
                received,
                queued,
                ..MessageCounts::default()
            };
            TimelineEntry::Minute(time(second), counts)
        };
        assert_eq!(minutes, [minute(0, 59, 0), minute(60, 50, 5)]);
    }
}
