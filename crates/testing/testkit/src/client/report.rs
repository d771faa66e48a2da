//! The result of publishing several messages.

use std::io;
use std::time::Duration;

/// The answers of the broker to the published messages, in order.
#[derive(Debug)]
#[must_use = "a report may say that messages were refused or lost"]
pub struct PublishReport {
    /// The reason code for each message; `None` without an answer.
    pub codes: Vec<Option<u8>>,
    /// The error that ended the connection before the last answer, if any.
    pub lost: Option<io::Error>,
    /// The time from the first byte to the last answer.
    pub elapsed: Duration,
}

impl PublishReport {
    /// How many messages were accepted.
    pub fn accepted(&self) -> usize {
        self.codes
            .iter()
            .flatten()
            .filter(|code| **code < 0x80)
            .count()
    }

    /// The refused messages: the number of each, from 0, and the code.
    pub fn refused(&self) -> Vec<(usize, u8)> {
        let numbered = self.codes.iter().enumerate();
        numbered
            .filter_map(|(number, code)| code.filter(|code| *code >= 0x80).map(|c| (number, c)))
            .collect()
    }

    /// How many messages got no answer.
    pub fn unanswered(&self) -> usize {
        self.codes.iter().filter(|code| code.is_none()).count()
    }

    /// Checks that every message was accepted.
    ///
    /// # Panics
    /// If a message was refused or not answered.
    pub fn expect_all_accepted(&self) {
        assert!(
            self.lost.is_none() && self.accepted() == self.codes.len(),
            "of {} messages, {} were accepted, {} got no answer, refused: {:?}; error: {:?}",
            self.codes.len(),
            self.accepted(),
            self.unanswered(),
            self.refused(),
            self.lost,
        );
    }
}
