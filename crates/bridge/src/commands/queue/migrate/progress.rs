//! Shows how many messages were handled. Work that is done at once shows nothing.

use std::time::{Duration, Instant};

use crate::output::Progress;

/// Nothing is shown before this time.
const DELAY: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct MessageCounter {
    /// What is done with the messages: `copied`.
    verb: &'static str,
    total: u64,
    done: u64,
    started: Instant,
    /// The display, and the percentage in it.
    shown: Option<(Progress, u64)>,
}

impl MessageCounter {
    pub(super) fn new(verb: &'static str, total: u64) -> Self {
        Self {
            verb,
            total,
            done: 0,
            started: Instant::now(),
            shown: None,
        }
    }

    /// Counts messages that are done, and shows the progress if its percentage has changed.
    pub(super) fn add(&mut self, messages: u64) {
        self.done += messages;
        if self.started.elapsed() < DELAY {
            return;
        }
        let percent = Progress::percent(self.done, self.total);
        let (progress, shown) = self
            .shown
            .get_or_insert_with(|| (Progress::new(), u64::MAX));
        if std::mem::replace(shown, percent) != percent {
            let text = format!(" of {} messages {}", self.total, self.verb);
            progress.update(percent, &text, None);
        }
    }
}
