//! Compares a history with the guarantees. It excuses an anomaly only by naming an [`Exception`].

mod messages;
#[cfg(test)]
mod tests;
mod timing;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use bridge_testkit::{Exception, ExceptionCounts};

pub(crate) use self::timing::recovery_deadline;
use crate::chaos::history::RunHistory;
use crate::chaos::plan::ChaosPlan;

/// How many examples of each anomaly are shown.
const EXAMPLES: usize = 3;

/// Something that should not happen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Anomaly {
    /// The source has acknowledged a message, and a receiver never got it.
    Lost,
    /// A receiver got a message that is not for it, or with a wrong topic or payload.
    Misdelivered,
    /// A receiver got a message again.
    Doubled,
    /// A message arrived after a later one.
    Reordered,
    /// A message became a dead letter, and nobody had refused it.
    DeadLettered,
    /// At the end, a destination retains another value than its source.
    WrongRetainedValue,
    /// A delivered message is not in the trail (I30).
    NotInTrail,
    /// Messages were late after the faults, or on a way without any fault.
    Slow,
    /// The bridge had no condition during an outage (I32).
    Unreported,
    /// The bridge has crashed, hung, or ended with a ledger that does not balance (I24).
    Malfunction,
}

/// The result of a run.
#[derive(Debug, Default)]
pub struct Judgement {
    /// How many messages the sources have acknowledged.
    pub published: usize,
    /// How many of them the plain subscriber has missed.
    pub missed_by_plain_subscriber: usize,
    /// The time from the end of the last fault until all receivers had caught up, if they did.
    pub recovery: Option<Duration>,
    /// The exceptions that have excused an anomaly.
    pub exceptions: ExceptionCounts,
    counts: BTreeMap<Anomaly, u64>,
    failures: BTreeMap<Anomaly, Vec<String>>,
}

pub(crate) fn judge(plan: &ChaosPlan, history: &RunHistory) -> Judgement {
    let mut judgement = Judgement::default();
    for server in history.servers.values() {
        for (number, _) in server
            .published
            .iter()
            .enumerate()
            .filter(|(_, sent)| sent.acknowledged)
        {
            let missed = server
                .reference
                .as_ref()
                .is_some_and(|got| !got.contains(&number));
            judgement.published += 1;
            judgement.missed_by_plain_subscriber += usize::from(missed);
        }
    }
    messages::check(plan, history, &mut judgement);
    timing::check(plan, history, &mut judgement);
    for incident in &history.incidents {
        let is_known = incident.ends_with("has stopped with exit status: 1")
            && timing::store_hangs_since(history).is_some();
        let excuse = is_known.then_some(Exception::KnownSilentDatabase);
        judgement.record(Anomaly::Malfunction, excuse, incident);
    }
    judgement
}

impl Judgement {
    /// Whether an exception excuses each anomaly.
    pub fn passed(&self) -> bool {
        self.failures.is_empty()
    }

    /// How often `anomaly` has happened, with or without an excuse.
    pub fn count(&self, anomaly: Anomaly) -> u64 {
        self.counts.get(&anomaly).copied().unwrap_or_default()
    }

    fn record(&mut self, anomaly: Anomaly, excuse: Option<Exception>, example: impl fmt::Display) {
        *self.counts.entry(anomaly).or_default() += 1;
        match excuse {
            Some(exception) => self.exceptions.add(exception, 1),
            None => self
                .failures
                .entry(anomaly)
                .or_default()
                .push(example.to_string()),
        }
    }
}

/// One line with the counts, and then the anomalies that have no excuse.
impl fmt::Display for Judgement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} published, {} lost (plain subscriber: {}), {} misdelivered, {} doubled, {} reordered, {} false dead letters, ",
            self.published,
            self.count(Anomaly::Lost),
            self.missed_by_plain_subscriber,
            self.count(Anomaly::Misdelivered),
            self.count(Anomaly::Doubled),
            self.count(Anomaly::Reordered),
            self.count(Anomaly::DeadLettered),
        )?;
        match self.recovery {
            Some(time) => write!(f, "recovered in {:.1} s", time.as_secs_f64())?,
            None => write!(f, "not recovered")?,
        }
        for (anomaly, examples) in &self.failures {
            write!(f, "\n  {anomaly:?}: {} without an excuse", examples.len())?;
            for example in examples.iter().take(EXAMPLES) {
                write!(f, "\n    {example}")?;
            }
        }
        Ok(())
    }
}
