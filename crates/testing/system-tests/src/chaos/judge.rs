//! Compares a history with the guarantees. It excuses an anomaly only by naming an [`Exception`].

mod messages;
mod meters;
#[cfg(test)]
mod tests;
mod timing;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use bridge_testkit::{Exception, ExceptionCounts};

pub(crate) use self::timing::recovery_deadline;
use crate::chaos::anomaly::Anomaly;
use crate::chaos::history::RunHistory;
use crate::chaos::plan::ChaosPlan;
use crate::chaos::profile::name;

/// How many examples of each anomaly are shown.
const EXAMPLES: usize = 3;

/// The result of a run.
#[derive(Debug, Default)]
pub struct Judgement {
    /// How many messages the sources have acknowledged.
    pub published: usize,
    /// How many of them the plain subscriber has missed. Like a lost message, each counts once for
    /// each receiver that should get it.
    pub missed_by_plain_subscriber: usize,
    /// The time from the end of the last fault until all receivers had caught up, if they did.
    pub recovery: Option<Duration>,
    /// The exceptions that have excused an anomaly.
    pub exceptions: ExceptionCounts,
    /// For each fault, the losses that it explains beyond those of the plain subscriber.
    explanations: Vec<String>,
    counts: BTreeMap<Anomaly, u64>,
    failures: BTreeMap<Anomaly, Vec<String>>,
}

pub(crate) fn judge(plan: &ChaosPlan, history: &RunHistory) -> Judgement {
    let published = history.servers.values().flat_map(|it| &it.published);
    let mut judgement = Judgement {
        published: published.filter(|sent| sent.acknowledged).count(),
        ..Judgement::default()
    };
    messages::check(plan, history, &mut judgement);
    timing::check(plan, history, &mut judgement);
    for problem in meters::wrong_results(plan, history) {
        judgement.record(Anomaly::WrongResult, None, problem);
    }
    for incident in &history.incidents {
        judgement.record(Anomaly::Malfunction, None, incident);
    }
    judgement
}

impl Judgement {
    /// Whether an exception excuses each anomaly.
    pub fn passed(&self) -> bool {
        self.failures.is_empty()
    }

    /// Whether `anomaly` has happened without an excuse.
    pub fn fails_with(&self, anomaly: Anomaly) -> bool {
        self.failures.contains_key(&anomaly)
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

/// One line with the counts, the faults that explain losses, and then the anomalies that have no excuse.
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
        for explanation in &self.explanations {
            write!(f, "\n  {explanation}")?;
        }
        for (anomaly, examples) in &self.failures {
            let anomaly = name(anomaly);
            write!(f, "\n  {anomaly}: {} without an excuse", examples.len())?;
            for example in examples.iter().take(EXAMPLES) {
                write!(f, "\n    {example}")?;
            }
        }
        Ok(())
    }
}
