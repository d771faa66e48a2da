//! Why the first message of a queue is not sent.

use std::fmt;

use bridge_core::{Reason, Timestamp};

/// How many characters of the broker's reason string are kept.
const MAX_REASON_CHARS: usize = 200;

/// The latest refusals of the first message of a queue. Each was a refusal for now, or a failure
/// without a verdict.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HeadRefusals {
    /// The reason of the latest refusal.
    pub reason: Reason,
    /// The reason string of the latest refusal, at most its first 200 characters.
    pub reason_string: Option<String>,
    /// The time of the first refusal.
    pub since: Timestamp,
    /// The time of the latest refusal.
    pub latest: Timestamp,
    /// The number of refusals in a row.
    pub times: u32,
    /// When the bridge retries the message. A new connection makes it retry earlier.
    pub next_attempt: Timestamp,
}

impl HeadRefusals {
    /// Adds one more refusal at `now`.
    pub(crate) fn with_refusal(
        earlier: Option<&Self>,
        reason: Reason,
        reason_string: Option<String>,
        now: Timestamp,
        next_attempt: Timestamp,
    ) -> Self {
        let reason_string =
            reason_string.map(|text| match text.char_indices().nth(MAX_REASON_CHARS) {
                Some((end, _)) => text.get(..end).unwrap_or_default().to_owned() + "…",
                None => text,
            });
        Self {
            reason,
            reason_string,
            since: earlier.map_or(now, |earlier| earlier.since),
            latest: now,
            times: earlier.map_or(0, |earlier| earlier.times).saturating_add(1),
            next_attempt,
        }
    }
}

impl fmt::Display for HeadRefusals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "the destination has refused the first message since {}: {}",
            self.since, self.reason
        )?;
        if let Some(code) = self.reason.code() {
            write!(f, " (0x{:02x})", code.get())?;
        }
        if let Some(words) = &self.reason_string {
            write!(f, ", “{words}”")?;
        }
        if self.times > 1 {
            write!(f, ", {} times", self.times)?;
        }
        write!(f, "; next attempt at {}", self.next_attempt)
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::ReasonCode;

    use super::*;

    #[test]
    fn what_is_told_is_the_latest_refusal_and_how_long_they_have_come() {
        let at = Timestamp::from_millis;
        let reason = |code| Reason::Broker(ReasonCode::new(code));
        let first = HeadRefusals::with_refusal(None, reason(0x97), None, at(5), at(6));
        assert_eq!((first.since, first.times), (at(5), 1));
        let long = Some("ä".repeat(201));
        let second = HeadRefusals::with_refusal(Some(&first), reason(0x91), long, at(7), at(9));
        assert_eq!(second.reason, reason(0x91));
        assert_eq!(
            (second.since, second.latest, second.times),
            (at(5), at(7), 2)
        );
        assert_eq!(second.next_attempt, at(9));
        assert_eq!(second.reason_string, Some("ä".repeat(200) + "…"));
    }
}
