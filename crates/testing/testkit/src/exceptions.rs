//! The exceptions to the guarantees. The judges of the simulator and of the chaos test excuse
//! nothing else.

use std::collections::BTreeMap;
use std::fmt;

use clap::ValueEnum;

const HEADING: &str = "exceptions used:";
const PAGE: &str = "docs/src/guarantees.md#";

/// An entry of `docs/src/guarantees.md`. Its name, in kebab case, is its anchor on that page.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
#[expect(missing_docs, reason = "the page of guarantees explains each one")]
pub enum Exception {
    SourceQueueOverflow,
    SourceLostData,
    EphemeralSession,
    DroppedByDestination,
    DamagedDisk,
    DroppedByPolicy,
    LostQos0,
    RetiredBacklog,
    UndeclaredChange,

    OrderDeferred,
    OrderSuspectedRefusal,
    OrderRefusedForNow,
    OrderRetainedQos2,
    OrderRetainedReplay,
    OrderRedriven,
    OrderRedelivered,
    OrderAfterTakeover,
    OrderAcrossChange,
    OrderByKey,

    RetainedWithoutFlag,
    RetainedAfterRedrive,
    RetainedAfterTakeover,
    RetainedRestoreInterrupted,
    RetainedDuringRestore,
    RetainedOlderSave,
    RetainedAfterStoreFailure,

    DuplicateAfterLostConnection,
    DuplicateFromSource,
    DuplicateAfterKill,
    DuplicateAfterStop,
    DuplicateDuringChange,
    DuplicateRetainedReplay,
    DuplicateAfterSteps,
    DuplicateOnFullDisk,
    DuplicateRetainedExchange,

    DeadLetterEarly,
    DeadLetterDuringFailure,
    RedriveInterrupted,

    DelayBackoff,
    DelaySilentConnection,
    DelaySuspectedRefusal,
    DelayDeferred,
    SourceWaits,

    ClockWasSet,
    AlarmOfLostReading,
    LimitAfterRestart,
    TrailAfterKill,
    TrailOnFullDisk,
    ConditionLate,
}

/// How often a judge has used each exception.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ExceptionCounts(BTreeMap<Exception, u64>);

impl Exception {
    /// The first exception whose condition holds.
    pub fn first_of<const N: usize>(candidates: [(bool, Self); N]) -> Option<Self> {
        let mut candidates = candidates.into_iter();
        candidates.find_map(|(holds, exception)| holds.then_some(exception))
    }
}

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

    /// Adds a line of the text that another process has printed. Returns whether it is such a line.
    pub fn read_line(&mut self, line: &str) -> bool {
        let Some((uses, name)) = line.split_once(PAGE) else {
            return line.starts_with(HEADING);
        };
        let exception = Exception::from_str(name, false).expect("the name of an exception");
        self.add(exception, uses.trim().parse().expect("a number"));
        true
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
            return writeln!(f, "{HEADING} none");
        }
        writeln!(f, "{HEADING}")?;
        for (exception, uses) in &self.0 {
            writeln!(f, "{uses:>9}  {PAGE}{exception}")?;
        }
        Ok(())
    }
}
