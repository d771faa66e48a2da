//! The kinds of failures that the judge can find.

use clap::ValueEnum;

/// Something that should not happen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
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
    /// The last result of a window, or the changes of an alarm, are not those of the readings (I38).
    WrongResult,
    /// A delivered message is not in the trail (I30).
    NotInTrail,
    /// Messages were late after the faults, or on a way without any fault.
    Slow,
    /// The bridge had no condition during an outage (I32).
    Unreported,
    /// A binding has delivered messages while it was paused.
    PauseIgnored,
    /// The bridge has crashed, hung, or ended with a ledger that does not balance (I24).
    Malfunction,
}
