//! The events of a world, in order.

use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Write};

use parking_lot::Mutex;
use tokio::time::Instant;

/// Records every event of a world with its virtual time. The digest of all events shows whether two
/// runs of a seed were the same.
#[derive(Debug)]
pub struct Trace {
    begun: Instant,
    shown: bool,
    digest: Mutex<DefaultHasher>,
}

impl Trace {
    /// Starts an empty trace. If `shown` is set, the events are printed.
    pub fn new(shown: bool) -> Self {
        Self {
            begun: Instant::now(),
            shown,
            digest: Mutex::default(),
        }
    }

    /// Records what `who` did.
    pub fn note(&self, who: &str, what: fmt::Arguments<'_>) {
        let at = self.begun.elapsed();
        let line = format!("{:>12.6}  {who:<11} {what}", at.as_secs_f64());
        if self.shown {
            // The reader of the output may have closed it.
            let _ = writeln!(io::stdout(), "{line}");
        }
        line.hash(&mut *self.digest.lock());
    }

    /// The digest of all events so far.
    pub fn digest(&self) -> u64 {
        self.digest.lock().finish()
    }
}
