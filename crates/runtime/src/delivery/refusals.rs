//! Refusals in a row.

use std::fmt;

use bridge_core::secrets::quote;
use bridge_core::{Reason, Timestamp};

/// How many characters of the broker's reason string are kept.
const MAX_REASON_CHARS: usize = 200;

/// The refusals in a row of one message, or of the messages of a binding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Refusals {
    /// The reason of the latest refusal.
    pub(crate) reason: Reason,
    /// The reason string of the latest refusal, at most its first 200 characters.
    pub(crate) reason_string: Option<String>,
    /// The time of the first refusal.
    pub(crate) since: Timestamp,
    /// The time of the latest refusal.
    pub(crate) latest: Timestamp,
    /// The number of refusals in a row.
    pub(crate) times: u32,
    /// When the bridge retries the message. A new connection makes it retry earlier.
    pub(crate) next_attempt: Timestamp,
}

impl Refusals {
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

impl fmt::Display for Refusals {
    /// The reason of the latest refusal, in the words of the destination.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.reason)?;
        if let Some(code) = self.reason.code() {
            write!(f, " (0x{:02x})", code.get())?;
        }
        match &self.reason_string {
            Some(detail) => write!(f, ", {}", quote(detail)),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::ReasonCode;

    use super::*;

    #[test]
    fn refusals_keep_the_latest_reason_and_the_time_of_the_first() {
        let at = Timestamp::from_millis;
        let reason = |code| Reason::Broker(ReasonCode::new(code));
        let first = Refusals::with_refusal(None, reason(0x97), None, at(5), at(6));
        assert_eq!((first.since, first.times), (at(5), 1));
        let long = Some("ä".repeat(201));
        let second = Refusals::with_refusal(Some(&first), reason(0x91), long, at(7), at(9));
        assert_eq!(second.reason, reason(0x91));
        assert_eq!(
            (second.since, second.latest, second.times),
            (at(5), at(7), 2)
        );
        assert_eq!(second.next_attempt, at(9));
        assert_eq!(second.reason_string, Some("ä".repeat(200) + "…"));
    }
}
