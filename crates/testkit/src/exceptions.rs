//! The exceptions to the guarantees. The judges of the simulator and of the chaos test excuse
//! nothing else.

use std::collections::BTreeMap;
use std::fmt;

use clap::ValueEnum;

/// An entry of `docs/src/guarantees.md`. Its name, in kebab case, is its anchor on that page.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
#[expect(missing_docs, reason = "the page of guarantees explains each one")]
pub enum Exception {
    // Losses.
    SourceQueueOverflow,
    SourceLostData,
    // Order.
    OrderDeferred,
    OrderRedriven,
    OrderSuspectedRefusal,
    // Duplicates.
    DuplicateAfterLostConnection,
    DuplicateAfterKill,
    DuplicateAfterStop,
    DuplicateRetainedReplay,
    OrderRetainedReplay,
    OrderByKey,
    OrderRetainedQos2,
    RetainedRestoreInterrupted,
    TrailAfterKill,
    TrailOnFullDisk,
    DelayBackoff,
    DelaySilentConnection,
    KnownSourceBackoff,
    KnownSmallBundles,
    KnownSuspectedRefusal,
}

/// How often a judge has used each exception.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ExceptionCounts(BTreeMap<Exception, u64>);

impl fmt::Display for Exception {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.to_possible_value().expect("a name").get_name())
    }
}

impl ExceptionCounts {
    /// Counts `uses` more uses of `exception`.
    pub fn add(&mut self, exception: Exception, uses: u64) {
        if uses > 0 {
            *self.0.entry(exception).or_default() += uses;
        }
    }

    /// Adds the counts of another run.
    pub fn merge(&mut self, other: &Self) {
        for (exception, uses) in &other.0 {
            self.add(*exception, *uses);
        }
    }

    /// The used exceptions that are defects of the bridge.
    pub fn known_failures(&self) -> impl Iterator<Item = Exception> {
        let used = self.0.keys().copied();
        used.filter(|exception| exception.to_string().starts_with("known-"))
    }

    /// How often `exception` was used.
    pub fn uses(&self, exception: Exception) -> u64 {
        self.0.get(&exception).copied().unwrap_or_default()
    }
}

/// One line for each exception that was used.
impl fmt::Display for ExceptionCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return writeln!(f, "exceptions used: none");
        }
        writeln!(f, "exceptions used:")?;
        for (exception, uses) in &self.0 {
            writeln!(f, "{uses:>9}  docs/src/guarantees.md#{exception}")?;
        }
        Ok(())
    }
}
