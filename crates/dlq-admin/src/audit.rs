//! The audit log: who changed or read what, and with which result.
//!
//! Its target is `audit`, which the log of the service never filters out. A change is logged before
//! it begins and after it has ended, so that a crash in between leaves a trace. Each change that
//! has begun gets exactly one end in the log, even if its client disconnects.
use std::collections::BTreeMap;
use std::fmt::{self, Display, Write as _};
use std::sync::atomic::{AtomicU64, Ordering};

use tracing::info;

use crate::auth::Principal;

/// The number of ids in the first line of a call. This line also says how many there are in total.
const FIRST: usize = 20;
/// The largest number of ids in each further line.
const IDS_PER_LINE: usize = 100;

/// The number of the next call. It shows which lines belong to the same call.
static CALLS: AtomicU64 = AtomicU64::new(1);

/// A change that is requested, or data that is read.
#[derive(Debug)]
pub(crate) struct AuditRecord {
    call: u64,
    who: Principal,
    what: &'static str,
    target: String,
    /// The ids that are not in `target`, one text for each line.
    more: Vec<String>,
}

/// A change that has begun. If it is dropped without a result, the log says that the result is
/// unknown.
#[derive(Debug)]
pub(crate) struct AuditGuard {
    act: AuditRecord,
    told: bool,
}

impl AuditRecord {
    /// `who` requests this. `what` is a verb, and `target` is for example a filter or a binding.
    pub(crate) fn new(who: &Principal, what: &'static str, target: impl Display) -> Self {
        Self {
            call: CALLS.fetch_add(1, Ordering::Relaxed),
            who: who.clone(),
            what,
            target: target.to_string(),
            more: Vec::new(),
        }
    }

    /// Like `new`, for a list of ids.
    pub(crate) fn of<T: Display>(who: &Principal, what: &'static str, ids: &[T]) -> Self {
        let more = ids.get(FIRST..).unwrap_or_default();
        Self {
            more: more.chunks(IDS_PER_LINE).map(line).collect(),
            ..Self::new(who, what, Ids(ids))
        }
    }

    /// Logs that the change is about to begin.
    pub(crate) fn begin(self) -> AuditGuard {
        self.write("begins", &self.target, None);
        for ids in &self.more {
            self.write("begins", ids, None);
        }
        AuditGuard {
            act: self,
            told: false,
        }
    }

    /// Logs the end, with its outcome.
    pub(crate) fn ended(self, outcome: impl Display) {
        self.write("ended", &self.target, Some(&outcome));
    }

    fn write(&self, stage: &'static str, target: &str, outcome: Option<&dyn Display>) {
        info!(
            target: "audit",
            event = "audit",
            call = self.call,
            action = self.what,
            stage,
            who = %self.who,
            peer = %self.who.peer().address.ip(),
            what = target,
            outcome = outcome.map(tracing::field::display),
        );
    }
}

impl AuditGuard {
    /// Logs the outcome of each id, with several ids on a line.
    pub(crate) fn record_outcomes<T: Display>(
        &self,
        results: impl IntoIterator<Item = (T, String)>,
    ) {
        let mut by_outcome: BTreeMap<String, Vec<T>> = BTreeMap::new();
        for (id, outcome) in results {
            by_outcome.entry(outcome).or_default().push(id);
        }
        for (outcome, ids) in by_outcome {
            for ids in ids.chunks(IDS_PER_LINE) {
                self.act.write("came", &line(ids), Some(&outcome));
            }
        }
    }

    /// Logs the end, with its outcome.
    pub(crate) fn ended(&mut self, outcome: impl Display) {
        self.told = true;
        self.act.write("ended", &self.act.target, Some(&outcome));
    }
}

impl Drop for AuditGuard {
    fn drop(&mut self) {
        if !self.told {
            self.ended("unknown: it was cut off");
        }
    }
}

fn line<T: Display>(ids: &[T]) -> String {
    ids.iter().fold(String::new(), |mut line, id| {
        if !line.is_empty() {
            line.push(' ');
        }
        // Writing into a String cannot fail.
        let _ = write!(line, "{id}");
        line
    })
}

/// Shows how many ids there are, and the first ones.
struct Ids<'a, T>(&'a [T]);

impl<T: Display> Display for Ids<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} entries:", self.0.len())?;
        for id in self.0.iter().take(FIRST) {
            write!(f, " {id}")?;
        }
        if self.0.len() > FIRST {
            f.write_char('…')?;
        }
        Ok(())
    }
}
