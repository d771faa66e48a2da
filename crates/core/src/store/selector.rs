//! Selects dead letters by reason and time.

use crate::{DeadLetterInfo, Reason, Timestamp};

/// Selects dead letters of a binding by data that a store knows without reading the message. The
/// default selects all.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct DeadLetterSelector {
    /// Only dead letters with this reason. Reasons are compared by name, so `packet_too_large`
    /// selects both the broker's refusal and the bridge's own.
    pub reason: Option<Reason>,
    /// Only dead letters that were given up at this instant or later.
    pub since: Option<Timestamp>,
    /// Only dead letters that were given up before this instant.
    pub until: Option<Timestamp>,
}

impl DeadLetterSelector {
    /// Selects every dead letter.
    pub const ALL: Self = Self {
        reason: None,
        since: None,
        until: None,
    };

    /// Whether this selects dead letters with `reason`; the time is not checked.
    pub fn matches_reason(&self, reason: Reason) -> bool {
        self.reason
            .is_none_or(|wanted| wanted == reason || wanted.as_str() == reason.as_str())
    }

    /// Whether this selects dead letters that were given up `at` that instant; the reason is not
    /// checked.
    pub fn matches_time(&self, at: Timestamp) -> bool {
        self.since.is_none_or(|since| at >= since) && self.until.is_none_or(|until| at < until)
    }

    /// Whether this selects the dead letter that `info` describes.
    pub fn matches(&self, info: &DeadLetterInfo) -> bool {
        self.matches_time(info.last_refusal) && self.matches_reason(info.reason)
    }
}
