//! The decisions of a keeper: when to send which request to the store, and what the answer permits.
//!
//! ```text
//!             acquired                     not renewed until …
//!   standby ───────────► active ───────────────────────────► stepping down
//!     ▲ ▲                 │  ▲ │ renewed                            │
//!     │ └─────── lost ────┘  └─┘                                    │ the fence
//!     └─────────────────────────────────────────────────────────────┘
//! ```
//!
//! This module does no I/O and has no clock: the caller passes in the time and the answers, and
//! sends the requests.

/// The role of a replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Role {
    /// The replica holds the lease and may connect its exclusive sessions.
    Active {
        /// The number of its term.
        token: FencingToken,
    },
    /// The replica waits for the lease.
    Standby {
        /// The replica that holds the lease, if known.
        holder: Option<CurrentHolder>,
    },
}

/// Counters of a keeper since its start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct LeaseStats {
    /// How many times the lease was acquired.
    pub acquired: u64,
    /// How many times the lease was lost: not renewed in time, or taken by another replica. A
    /// release does not count as a loss.
    pub lost: u64,
    /// Renewals that failed, for whatever reason.
    pub renew_failures: u64,
    /// Requests that the store did not answer, or answered with an error of its own.
    pub store_errors: u64,
}

#[cfg(test)]
mod tests;

use std::time::Duration;

use bridge_core::Permission;

use crate::LeaseSettings;
use crate::store::{AcquireError, CurrentHolder, FencingToken, LeaseStoreError, RenewError};

/// A request to the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LeaseRequest {
    Acquire,
    Renew(FencingToken),
}

/// A request, and how long to wait for the answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TimedRequest {
    pub(crate) request: LeaseRequest,
    pub(crate) timeout: Duration,
}

/// The answer of the store to a request.
#[derive(Debug, Clone)]
pub(crate) enum LeaseResponse {
    Acquired(Result<FencingToken, AcquireError>),
    Renewed(Result<(), RenewError>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LeasePhase {
    /// Another replica has the lease, or the holder is unknown.
    Standby { try_at: Duration },
    /// This replica holds the lease for one `ttl` from `sent`.
    Active {
        token: FencingToken,
        sent: Duration,
        renew_at: Duration,
    },
    /// The lease was not renewed in time: the sessions are closing.
    SteppingDown { token: FencingToken, sent: Duration },
}

/// The state of the lease from the view of one replica.
#[derive(Debug)]
pub(crate) struct LeaseState {
    settings: LeaseSettings,
    phase: LeasePhase,
    /// When the unanswered request was sent, if there is one.
    in_flight: Option<Duration>,
    holder: Option<CurrentHolder>,
    /// The error of the store at the latest request.
    failure: Option<LeaseStoreError>,
    /// Whether the store has answered a request without an error of its own.
    has_answered: bool,
    stats: LeaseStats,
}

impl LeaseState {
    /// Begins on standby; the first request is due at once.
    pub(crate) fn new(settings: LeaseSettings, now: Duration) -> Self {
        Self {
            settings,
            phase: LeasePhase::Standby { try_at: now },
            in_flight: None,
            holder: None,
            failure: None,
            has_answered: false,
            stats: LeaseStats::default(),
        }
    }

    /// Applies the changes that are due at `now`.
    pub(crate) fn advance(&mut self, now: Duration) {
        if let LeasePhase::Active { token, sent, .. } = self.phase
            && now >= self.settings.until(sent)
        {
            self.phase = LeasePhase::SteppingDown { token, sent };
            self.stats.lost += 1;
        }
        if let LeasePhase::SteppingDown { sent, .. } = self.phase
            && now >= self.settings.fence(sent)
        {
            self.phase = LeasePhase::Standby { try_at: now };
        }
    }

    /// Returns the request that is due, if any. The request is in flight from now on.
    ///
    /// The caller has to read `now` before it sends the request: the time of the lease begins
    /// there.
    pub(crate) fn next(&mut self, now: Duration) -> Option<TimedRequest> {
        self.advance(now);
        if self.in_flight.is_some() {
            return None;
        }
        let order = match self.phase {
            LeasePhase::Standby { try_at } if now >= try_at => TimedRequest {
                request: LeaseRequest::Acquire,
                timeout: self.settings.acquire_timeout(),
            },
            LeasePhase::Active {
                token,
                sent,
                renew_at,
            } if now >= renew_at => {
                let left = self.settings.until(sent).saturating_sub(now);
                TimedRequest {
                    request: LeaseRequest::Renew(token),
                    timeout: self.settings.renew_timeout(left),
                }
            }
            _ => return None,
        };
        self.in_flight = Some(now);
        Some(order)
    }

    /// Handles the answer to the request in flight. Pauses are multiplied by `spread`, a value near
    /// 1, so that the replicas do not all ask at the same moments.
    pub(crate) fn answered(&mut self, outcome: LeaseResponse, now: Duration, spread: f64) {
        self.advance(now);
        let Some(sent) = self.in_flight.take() else {
            return;
        };
        self.failure = match &outcome {
            LeaseResponse::Acquired(Err(AcquireError::Store(failure)))
            | LeaseResponse::Renewed(Err(RenewError::Store(failure))) => Some(failure.clone()),
            _ => None,
        };
        self.has_answered |= self.failure.is_none();
        match outcome {
            LeaseResponse::Acquired(result) => self.acquired(result, sent, now, spread),
            LeaseResponse::Renewed(result) => self.renewed(result, sent, now, spread),
        }
    }

    fn acquired(
        &mut self,
        result: Result<FencingToken, AcquireError>,
        sent: Duration,
        now: Duration,
        spread: f64,
    ) {
        let pause = self.settings.poll_interval().mul_f64(spread);
        self.holder = None;
        let pause = match result {
            Ok(token) if now < self.settings.until(sent) => {
                self.stats.acquired += 1;
                self.phase = LeasePhase::Active {
                    token,
                    sent,
                    renew_at: sent + self.settings.renew_interval(),
                };
                return;
            }
            // The answer came so late that the sessions would have to close at once. Ask again now:
            // the lease still belongs to this replica.
            Ok(_) => Duration::ZERO,
            Err(AcquireError::Held(holder)) => {
                let pause = pause.min(holder.remaining.max(LeaseSettings::SHORTEST / 5));
                self.holder = Some(holder);
                pause
            }
            Err(AcquireError::Store(_)) => {
                self.stats.store_errors += 1;
                pause
            }
        };
        self.phase = LeasePhase::Standby {
            try_at: now + pause,
        };
    }

    fn renewed(
        &mut self,
        result: Result<(), RenewError>,
        was_sent: Duration,
        now: Duration,
        spread: f64,
    ) {
        if let Err(error) = &result {
            self.stats.renew_failures += 1;
            self.stats.store_errors += u64::from(matches!(error, RenewError::Store(_)));
        }
        match (&mut self.phase, result) {
            (LeasePhase::Active { sent, renew_at, .. }, Ok(())) => {
                *sent = was_sent;
                *renew_at = was_sent + self.settings.renew_interval();
            }
            (LeasePhase::Active { renew_at, .. }, Err(RenewError::Store(_))) => {
                *renew_at = now + self.settings.retry_interval().mul_f64(spread);
            }
            (LeasePhase::Active { .. }, Err(RenewError::Lost)) => {
                self.stats.lost += 1;
                self.phase = LeasePhase::Standby { try_at: now };
            }
            (LeasePhase::SteppingDown { .. }, Err(RenewError::Lost)) => {
                self.phase = LeasePhase::Standby { try_at: now };
            }
            // The answer came too late: the sessions are closing, or have closed.
            (LeasePhase::SteppingDown { .. } | LeasePhase::Standby { .. }, _) => {}
        }
    }

    pub(crate) fn failure(&self) -> Option<LeaseStoreError> {
        self.failure.clone()
    }

    pub(crate) const fn has_answered(&self) -> bool {
        self.has_answered
    }

    /// When the next step is due, unless an answer arrives earlier.
    pub(crate) fn wake_at(&self) -> Duration {
        match self.phase {
            // The request in flight has its own timeout.
            LeasePhase::Standby { .. } if self.in_flight.is_some() => Duration::MAX,
            LeasePhase::Standby { try_at } => try_at,
            LeasePhase::Active { sent, renew_at, .. } => {
                let until = self.settings.until(sent);
                if self.in_flight.is_some() {
                    until
                } else {
                    until.min(renew_at)
                }
            }
            LeasePhase::SteppingDown { sent, .. } => self.settings.fence(sent),
        }
    }

    /// The permission for the sessions.
    pub(crate) fn permission(&self) -> Permission {
        match self.phase {
            LeasePhase::Standby { .. } => Permission::Withheld,
            LeasePhase::Active { token, sent, .. } | LeasePhase::SteppingDown { token, sent } => {
                Permission::Granted {
                    token,
                    until: self.settings.until(sent),
                    fence: self.settings.fence(sent),
                }
            }
        }
    }

    /// The role of this replica, for health and metrics.
    pub(crate) fn role(&self) -> Role {
        match self.phase {
            LeasePhase::Standby { .. } => Role::Standby {
                holder: self.holder.clone(),
            },
            LeasePhase::Active { token, .. } | LeasePhase::SteppingDown { token, .. } => {
                Role::Active { token }
            }
        }
    }

    /// Whether the lease was not renewed in time and the sessions are closing.
    pub(crate) fn is_stepping_down(&self) -> bool {
        matches!(self.phase, LeasePhase::SteppingDown { .. })
    }

    /// The term that the store may still record for this replica.
    pub(crate) fn token(&self) -> Option<FencingToken> {
        match self.phase {
            LeasePhase::Standby { .. } => None,
            LeasePhase::Active { token, .. } | LeasePhase::SteppingDown { token, .. } => {
                Some(token)
            }
        }
    }

    /// The counters.
    pub(crate) fn stats(&self) -> LeaseStats {
        self.stats
    }

    /// Ends the term at an orderly stop.
    pub(crate) fn end(&mut self) {
        self.phase = LeasePhase::Standby {
            try_at: Duration::MAX,
        };
        self.holder = None;
    }
}
