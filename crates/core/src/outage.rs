//! Why a session has no connection, and when it tries again.

use std::fmt;

use crate::Timestamp;

/// Why a session has no connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outage {
    /// When the outage began.
    pub since: Timestamp,
    /// The address that was tried last.
    pub address: String,
    /// Why the latest attempt failed or the connection ended, as the broker or the operating system
    /// reported it.
    pub reason: String,
    /// When the next attempt begins; `None` during an attempt, and while the session waits for its
    /// lease.
    pub next_attempt: Option<Timestamp>,
}

/// The result of a request to connect now. For a session with two connections, the greater result
/// counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReconnectOutcome {
    /// There is a connection, and it stays.
    Connected,
    /// No delay is running: an attempt is in progress, or the session waits for its lease.
    NotWaiting,
    /// The delay has ended, and the next attempt begins.
    Started,
    /// The delay continues, because the broker has reported another client with the same client id (I17).
    Damped,
}

impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            since,
            address,
            reason,
            next_attempt,
        } = self;
        write!(f, "since {since}: {reason} ({address})")?;
        match next_attempt {
            Some(at) => write!(f, "; next attempt at {at}"),
            None => Ok(()),
        }
    }
}
