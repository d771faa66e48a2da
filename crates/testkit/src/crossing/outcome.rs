//! The result of a crossing.

use std::fmt;
use std::time::Duration;

use crate::feeder::{FeedLoad, FeedReport};
use crate::ledger::BindingLedger;
use crate::numbered::ArrivalCounts;
use crate::process::ScrapedMetrics;

/// Possible causes of duplicates.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct DuplicateCauses {
    /// Messages that the bridge sent, but got no answer for.
    pub unanswered: u64,
    /// Messages that the source sent again.
    pub source_redelivered: u64,
    /// Messages that may have been in progress when the bridge was killed, and messages that it
    /// then found in its journal.
    pub across_kills: u64,
    /// How many times the bridge was killed.
    pub kills: u32,
}

/// The result of a crossing.
#[derive(Debug, Clone)]
#[must_use = "a report may say that messages are missing"]
pub struct CrossingReport {
    /// The messages that were sent.
    pub load: FeedLoad,
    /// The messages that arrived.
    pub tally: ArrivalCounts,
    /// The result of the publisher.
    pub fed: FeedReport,
    /// Possible causes of duplicates.
    pub loss: DuplicateCauses,
    /// The final ledger of the bridge, from its last process.
    pub ledger: BindingLedger,
    /// What is missing in the trail of the bridge.
    pub trail: Vec<String>,
    /// The time from the first published to the last received message.
    pub elapsed: Duration,
}

impl DuplicateCauses {
    /// Adds the counters of one process.
    pub(super) fn add_counters(&mut self, metrics: &ScrapedMetrics) {
        let count = |name| metrics.whole(name, &[]).unwrap_or(0);
        self.unanswered += count("bridge_publish_unanswered_total");
        self.source_redelivered += count("bridge_source_redelivered_total");
    }
}

impl CrossingReport {
    /// The maximum number of duplicates that have an explanation.
    pub fn explained(&self) -> u64 {
        let loss = self.loss;
        loss.unanswered + loss.source_redelivered + loss.across_kills + self.fed.sent_again
    }

    /// Messages per second, from the first published to the last received.
    pub fn rate(&self) -> f64 {
        let messages = u32::try_from(self.load.messages).map_or(f64::INFINITY, f64::from);
        messages / self.elapsed.as_secs_f64()
    }

    /// All faults: messages that are missing, damaged or out of order, unexplained duplicates, and
    /// a ledger that does not balance. Empty if there are none.
    pub fn faults(&self) -> Vec<String> {
        let missing = self.tally.missing(self.load.messages);
        let strangers = self.tally.distinct() + missing.len() as u64 - self.load.messages;
        let unexplained = self.tally.duplicates().saturating_sub(self.explained());
        let mut faults = Vec::new();
        for (count, what) in [
            (missing.len() as u64, "messages are missing"),
            (strangers, "messages arrived that were never sent"),
            (self.tally.damaged(), "messages were damaged"),
            (self.tally.out_of_order(), "messages arrived out of order"),
            (unexplained, "duplicates have no explanation"),
        ] {
            if count > 0 {
                faults.push(format!("{count} {what}"));
            }
        }
        if let (Some(first), Some(last)) = (missing.first(), missing.last()) {
            faults.push(format!("missing are numbers from {first} to {last}"));
        }
        if !self.ledger.balances() {
            faults.push("the ledger does not balance".to_owned());
        }
        faults.extend(self.trail.iter().cloned());
        faults
    }

    /// Checks that there are no [`CrossingReport::faults`].
    ///
    /// # Panics
    /// If there are any.
    pub fn expect_all_and_in_order(&self) {
        assert_eq!(self.faults(), [""; 0], "{self}");
    }

    /// Checks [`CrossingReport::expect_all_and_in_order`], and that no message arrived twice.
    ///
    /// # Panics
    /// If one of the checks fails.
    pub fn expect_all_once_and_in_order(&self) {
        self.expect_all_and_in_order();
        assert_eq!(self.tally.duplicates(), 0, "{self}");
    }
}

impl fmt::Display for CrossingReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { tally, loss, .. } = self;
        writeln!(
            f,
            "{} of {} messages of {} B in {:.1} s ({:.0}/s): {} out of order, {} damaged",
            tally.distinct(),
            self.load.messages,
            self.load.size,
            self.elapsed.as_secs_f64(),
            self.rate(),
            tally.out_of_order(),
            tally.damaged(),
        )?;
        writeln!(
            f,
            "duplicates {}, explained up to {}: unanswered {}, redelivered by the source {}, \
             across {} kills {}, published again {}",
            tally.duplicates(),
            self.explained(),
            loss.unanswered,
            loss.source_redelivered,
            loss.kills,
            loss.across_kills,
            self.fed.sent_again,
        )?;
        write!(f, "ledger: {}", self.ledger)
    }
}
