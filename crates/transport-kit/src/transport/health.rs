//! The faults of one connection of a session: since when, how long to wait, and what to log.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::secrets::{hide_quotations, quote};
use bridge_core::{Backoff, BoxFuture, Clock, Outage};
use futures_util::FutureExt as _;
use parking_lot::{Mutex, MutexGuard};
use tracing::{info, warn};

use crate::{LinkFault, SessionSettings, SessionStats};

/// A fault after this time without one begins a new outage.
const STABLE: Duration = Duration::from_secs(5);
/// An overload is logged again only after this time without one. A server that limits the rate is
/// overloaded every second.
const OVERLOAD_LOG_INTERVAL: Duration = Duration::from_secs(120);
/// The bounds of a pause that a server asks for.
const PAUSE: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(3_600));
/// How many characters of a server's explanation are kept.
const MAX_DETAIL_CHARS: usize = 500;

#[derive(Debug)]
pub(crate) struct Health {
    pub(crate) settings: Arc<SessionSettings>,
    pub(crate) clock: Arc<dyn Clock>,
    role: &'static str,
    history: Mutex<FaultHistory>,
}

#[derive(Debug, Default)]
struct FaultHistory {
    counts: SessionStats,
    /// The current outage. A connection alone does not end it: a proxy accepts connections for a
    /// server that is unavailable.
    outage: Option<Outage>,
    /// Whether the current outage is an overload.
    is_overload: bool,
    /// The faults of the current outage.
    faults: u32,
    /// When the session last began to send or receive, on the monotonic clock.
    began: Duration,
    /// When the latest pause for an overload ends, on the monotonic clock.
    overloaded: Option<Duration>,
    /// Whether the log has said last that the session is connected.
    logged_connected: bool,
}

impl Health {
    pub(crate) fn new(
        settings: Arc<SessionSettings>,
        role: &'static str,
        clock: Arc<dyn Clock>,
    ) -> Self {
        Self {
            settings,
            clock,
            role,
            history: Mutex::default(),
        }
    }

    fn history(&self) -> MutexGuard<'_, FaultHistory> {
        self.history.lock()
    }

    /// The URLs of the session. With several, the connection may be to any of them.
    fn address(&self) -> String {
        let urls: Vec<_> = self.settings.urls().map(ToString::to_string).collect();
        urls.join(" or ")
    }

    pub(crate) fn counts(&self) -> SessionStats {
        self.history().counts
    }

    pub(crate) fn count(&self, change: impl FnOnce(&mut SessionStats)) {
        change(&mut self.history().counts);
    }

    pub(crate) fn outage(&self) -> Option<Outage> {
        let mut outage = self.history().outage.clone()?;
        outage.next_attempt.take_if(|at| *at < self.clock.wall());
        Some(outage)
    }

    /// Renews the credentials of the session for ever. While it is connected, new ones get a `trial`.
    pub(crate) async fn renew_credentials<'a>(
        &self,
        trial: impl Fn() -> Option<BoxFuture<'a, Result<(), LinkFault>>>,
    ) {
        let in_time = || async {
            let trial = self.counts().connected.then(&trial).flatten()?;
            Some(self.settings.connect_in_time(without_panic(trial)).await)
        };
        self.settings.credentials.keep_renewing(in_time).await;
    }

    /// The session has a connection, and begins to send or receive.
    pub(crate) fn connected(&self) {
        let mut history = self.history();
        history.began = self.clock.monotonic();
        history.counts.connects += u64::from(!history.counts.connected);
        history.counts.connected = true;
        if !std::mem::replace(&mut history.logged_connected, true) {
            info!(event = "session_connected", session = %self.settings.name, role = self.role, address = %self.address(), "connected");
        }
    }

    /// The server has answered a message, so the outage is over.
    pub(crate) fn answered(&self) {
        self.history().outage = None;
    }

    /// Notes a fault, and returns how long to wait before the next attempt.
    pub(crate) fn failed(&self, fault: &LinkFault) -> Duration {
        let (now, wall) = (self.clock.monotonic(), self.clock.wall());
        let mut history = self.history();
        let was_connected = history.counts.connected;
        let was_stable = was_connected && now.saturating_sub(history.began) >= STABLE;
        let before = history.outage.take().filter(|_| !was_stable);
        // A line that flaps lets each attempt connect, so its closes do not lengthen a later delay (I17).
        let is_close = was_connected && matches!(fault, LinkFault::Closed(_));
        history.faults = match before {
            Some(_) if !is_close => history.faults.saturating_add(1),
            _ => 1,
        };
        let mut delay = self.settings.backoff.delay(history.faults, rand::random());
        // A source may drop messages while the bridge is away (I37). After a close, a destination is tried
        // as soon: the search for a message that causes it takes several connections.
        if self.role == "reader" || is_close {
            let first = |backoff: &Backoff| backoff.delay(1, rand::random());
            delay = delay.min(first(&self.settings.backoff).max(first(&Backoff::default())));
        }
        let mut reason = self.settings.credentials.mask(&fault.to_string());
        shorten(&mut reason);
        // From its connection on, the server knows messages, and may repeat them.
        if was_connected {
            reason = quote(reason);
        }
        let mut logged = reason.clone();
        hide_quotations(&mut logged);
        let (session, role, address) = (&self.settings.name, self.role, self.address());
        if let LinkFault::Overloaded { retry_after, .. } = fault {
            delay = retry_after.map_or(delay, |asked| asked.clamp(PAUSE.0, PAUSE.1));
            let latest = history.overloaded.replace(now + delay);
            if latest.is_none_or(|end| now.saturating_sub(end) >= OVERLOAD_LOG_INTERVAL) {
                warn!(event = "session_overloaded", %session, role, address, reason = logged, "the server accepts no messages for now; they wait, and spend no attempt");
            }
        } else {
            history.counts.connected = false;
            history.counts.connection_losses += u64::from(was_connected);
            history.counts.connect_failures += u64::from(!was_connected);
            if before.as_ref().is_none_or(|before| before.reason != reason) {
                history.logged_connected = false;
                if was_connected {
                    warn!(event = "session_connection_lost", %session, role, address, reason = logged, "the connection was lost; connecting again");
                } else {
                    warn!(event = "session_connect_failed", %session, role, address, reason = logged, "cannot connect; retrying; each new reason is logged once");
                }
            }
        }
        let is_overload = matches!(fault, LinkFault::Overloaded { .. });
        let same_kind = std::mem::replace(&mut history.is_overload, is_overload) == is_overload;
        history.outage = Some(Outage {
            since: before
                .filter(|_| same_kind)
                .map_or(wall, |before| before.since),
            address,
            reason,
            next_attempt: Some(wall.after(delay)),
        });
        delay
    }
}

/// Limits the length of a server's explanation.
pub(crate) fn shorten(detail: &mut String) {
    if let Some((end, _)) = detail.char_indices().nth(MAX_DETAIL_CHARS) {
        detail.truncate(end);
        detail.push('…');
    }
}

/// Runs code of a transport. A panic costs the connection, and is shown as the reason of an outage.
pub(crate) async fn without_panic<T>(
    work: impl Future<Output = Result<T, LinkFault>>,
) -> Result<T, LinkFault> {
    let done = AssertUnwindSafe(work).catch_unwind().await;
    done.unwrap_or_else(|_| {
        Err(LinkFault::unavailable(
            "the transport has a defect; please report it",
        ))
    })
}
