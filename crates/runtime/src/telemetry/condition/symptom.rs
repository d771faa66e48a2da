//! One observation of something that is wrong.

use std::time::Duration;

use bridge_core::{BindingKey, Name, Outage, Timestamp};

use super::condition_type::{ConditionType, Severity};

/// In a summary, this stands for the affected bindings.
pub(crate) const BINDINGS: &str = "{bindings}";

/// Something that is wrong at one place. Symptoms with the same type and summary become one
/// [`Condition`](crate::Condition), so a summary contains nothing that changes while the cause lasts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Symptom {
    pub(crate) kind: ConditionType,
    pub(crate) severity: Severity,
    pub(crate) summary: String,
    pub(crate) cause: Option<String>,
    pub(crate) since: Option<Timestamp>,
    pub(crate) next_attempt: Option<Timestamp>,
    pub(crate) sessions: Vec<Name>,
    pub(crate) bindings: Vec<BindingKey>,
    pub(crate) events: Option<u64>,
    /// When the queue of the binding is full, if it keeps growing.
    pub(crate) full_in: Option<Duration>,
}

impl Symptom {
    /// A symptom of the whole bridge, which began when it is first reported. `summary` is a sentence
    /// in lower case.
    pub fn new(kind: ConditionType, summary: impl Into<String>) -> Self {
        Self {
            kind,
            severity: kind.severity(),
            summary: summary.into(),
            cause: None,
            since: None,
            next_attempt: None,
            sessions: Vec::new(),
            bindings: Vec::new(),
            events: None,
            full_in: None,
        }
    }

    /// Adds the cause, if possible in the words of the other side.
    #[must_use]
    pub fn because(mut self, cause: impl std::fmt::Display) -> Self {
        self.cause = Some(cause.to_string());
        self
    }

    /// Says when the symptom began.
    #[must_use]
    pub const fn since(mut self, since: Timestamp) -> Self {
        self.since = Some(since);
        self
    }

    /// Adds a session that the symptom is about.
    #[must_use]
    pub fn of_session(mut self, session: &Name) -> Self {
        self.sessions.push(session.clone());
        self
    }

    /// Makes this a symptom of single events, of which there have been `events` so far. It is a
    /// condition only for some minutes after this number has grown.
    #[must_use]
    pub const fn counted(mut self, events: u64) -> Self {
        self.events = Some(events);
        self
    }

    pub(crate) fn at(mut self, bindings: impl IntoIterator<Item = BindingKey>) -> Self {
        self.bindings.extend(bindings);
        self
    }

    pub(crate) fn during(mut self, outage: Option<&Outage>) -> Self {
        let Some(outage) = outage else { return self };
        self.next_attempt = outage.next_attempt;
        self.because(format!("{} ({})", outage.reason, outage.address))
            .since(outage.since)
    }

    pub(crate) const fn critical_if(mut self, is_critical: bool) -> Self {
        if is_critical {
            self.severity = Severity::Critical;
        }
        self
    }
}
