//! Enforces that a session only connects with its permit: it waits for the permit, disconnects in
//! time, and blocks late writes at the socket (I18).
//!
//! ```text
//!   PermitGate::admitted ─► ConnectionPermit ─┬─ the socket       is this write permitted?
//!                                             ├─ MqttSession      disconnects when it is revoked
//!                                             └─ MqttConnection   why an answer is missing
//! ```
//!
//! A session without a permit uses the same code, and everything is permitted.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{BoxFuture, Clock, Name, Permission, Permit};
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::info;

use crate::role::ConnectionRole;

/// The delay before the next check if a permit reports a change, but is still the same.
const RECHECK_DELAY: Duration = Duration::from_secs(1);

/// Admits a session before it connects.
#[derive(Debug)]
pub(crate) struct PermitGate {
    session: Name,
    role: ConnectionRole,
    permit: Option<Arc<dyn Permit>>,
    clock: Arc<dyn Clock>,
    /// A permission that may be outdated. It is not valid for another connection.
    suspect_permission: Option<Permission>,
}

impl PermitGate {
    pub(crate) const fn new(
        session: Name,
        role: ConnectionRole,
        permit: Option<Arc<dyn Permit>>,
        clock: Arc<dyn Clock>,
    ) -> Self {
        Self {
            session,
            role,
            permit,
            clock,
            suspect_permission: None,
        }
    }

    /// Another client has taken over the session. If the session is exclusive, perhaps this replica
    /// has lost the lease without noticing. So the current permission must be renewed or granted
    /// again before the session reconnects.
    pub(crate) fn on_takeover(&mut self) {
        let permit = self.permit.as_ref();
        let exclusive = permit.filter(|permit| permit.is_exclusive());
        self.suspect_permission = exclusive.map(|permit| permit.now());
    }

    /// Waits until the session may connect. If it has to wait, this is logged, and `told` is
    /// called.
    pub(crate) async fn admitted(&self, told: impl Fn()) -> ConnectionPermit {
        let Some(permit) = &self.permit else {
            return ConnectionPermit::default();
        };
        let mut waits = false;
        loop {
            let permission = permit.now();
            if self.suspect_permission != Some(permission)
                && let Some(token) = permission.to_connect(self.clock.monotonic())
            {
                if waits {
                    info!(
                        event = "session_admitted",
                        session = %self.session,
                        role = self.role.name(),
                        token,
                        "this replica holds the lease: connecting"
                    );
                }
                return ConnectionPermit(Some(Arc::new(PermitGrant {
                    permit: Arc::clone(permit),
                    clock: Arc::clone(&self.clock),
                    token,
                    stepping_down: AtomicBool::new(false),
                })));
            }
            if !std::mem::replace(&mut waits, true) {
                told();
                info!(
                    event = "session_standby",
                    session = %self.session,
                    role = self.role.name(),
                    "waiting for the lease, which another replica may hold"
                );
            }
            permit.changed(permission).await;
            if permit.now() == permission {
                // Nobody renews the permit any more, so it reports the same expired permission
                // again and again.
                sleep(RECHECK_DELAY).await;
            }
        }
    }
}

/// The permit of a reader that needs none by itself. It permits everything until a writer with a
/// permit shares the connection.
#[derive(Debug, Default)]
pub(crate) struct WriterPermit(watch::Sender<Option<Arc<dyn Permit>>>);

impl WriterPermit {
    pub(crate) fn set(&self, permit: Option<Arc<dyn Permit>>) {
        self.0.send_replace(permit);
    }
}

impl Permit for WriterPermit {
    fn now(&self) -> Permission {
        let always = Permission::Granted {
            token: 0,
            until: Duration::MAX,
            fence: Duration::MAX,
        };
        self.0
            .borrow()
            .as_ref()
            .map_or(always, |permit| permit.now())
    }

    fn changed(&self, seen: Permission) -> BoxFuture<'_, Permission> {
        Box::pin(async move {
            let mut permits = self.0.subscribe();
            while self.now() == seen {
                let permit = permits.borrow_and_update().clone();
                if let Some(permit) = permit {
                    return permit.changed(seen).await;
                }
                // `self` has the sender, so this cannot fail.
                let _ = permits.changed().await;
            }
            self.now()
        })
    }

    fn is_exclusive(&self) -> bool {
        false
    }
}

/// The permission of one connection.
#[derive(Debug, Clone, Default)]
pub(crate) struct ConnectionPermit(Option<Arc<PermitGrant>>);

struct PermitGrant {
    permit: Arc<dyn Permit>,
    clock: Arc<dyn Clock>,
    token: u64,
    /// When the session has begun to disconnect, it continues, even if the permission is renewed.
    stepping_down: AtomicBool,
}

impl ConnectionPermit {
    /// Whether the connection may write at this moment.
    pub(crate) fn may_write(&self) -> bool {
        let Self(held) = self;
        held.as_ref().is_none_or(|held| {
            let permission = held.permit.now();
            permission.may_write(held.token, held.clock.monotonic())
        })
    }

    /// Whether the session is exclusive.
    pub(crate) fn is_exclusive(&self) -> bool {
        let Self(held) = self;
        held.as_ref().is_some_and(|held| held.permit.is_exclusive())
    }

    /// Whether no other replica can have been connected between the `earlier` pass and this one.
    pub(crate) fn follows(&self, earlier: &Self) -> bool {
        let token = |Self(held): &Self| held.as_ref().map(|held| held.token);
        token(self) == token(earlier)
    }

    /// Whether the connection has to end because it is no longer permitted.
    pub(crate) fn is_revoked(&self) -> bool {
        let Self(held) = self;
        held.as_ref().is_some_and(|held| held.is_revoked())
    }

    /// Completes when the connection has to end. Never completes if the session needs no permit.
    pub(crate) async fn revoked(&self) {
        let Self(Some(held)) = self else {
            return std::future::pending().await;
        };
        while !held.is_revoked() {
            let seen = held.permit.now();
            let lasts = match seen {
                Permission::Granted { until, .. } => until.saturating_sub(held.clock.monotonic()),
                Permission::Withheld => Duration::ZERO,
            };
            tokio::select! {
                // If nobody renews the permit any more, only wait until it expires.
                _ = held.permit.changed(seen) => if held.permit.now() == seen {
                    sleep(lasts).await;
                },
                () = sleep(lasts) => {}
            }
        }
    }

    /// How long the connection may still write.
    pub(crate) fn time_left(&self) -> Duration {
        let Self(held) = self;
        held.as_ref().map_or(Duration::MAX, |held| held.time_left())
    }
}

impl PermitGrant {
    fn is_revoked(&self) -> bool {
        let now = self.clock.monotonic();
        let over = self.stepping_down.load(Ordering::Acquire)
            || self.permit.now().to_connect(now) != Some(self.token);
        if over {
            self.stepping_down.store(true, Ordering::Release);
        }
        over
    }

    fn time_left(&self) -> Duration {
        match self.permit.now() {
            Permission::Granted { token, fence, .. } if token == self.token => {
                fence.saturating_sub(self.clock.monotonic())
            }
            Permission::Granted { .. } | Permission::Withheld => Duration::ZERO,
        }
    }
}

impl fmt::Debug for PermitGrant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Grant")
            .field("token", &self.token)
            .field("permission", &self.permit.now())
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::{ManualClock, Timestamp};
    use bridge_testkit::ScriptedPermit;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    const fn granted(token: u64, until: u64) -> Permission {
        Permission::Granted {
            token,
            until: Duration::from_secs(until),
            fence: Duration::from_secs(until + 2),
        }
    }

    fn gate() -> (PermitGate, Arc<ScriptedPermit>, Arc<ManualClock>) {
        let permit = Arc::new(ScriptedPermit::new(granted(1, 10)));
        let clock = Arc::new(ManualClock::new(Timestamp::from_millis(0)));
        let session = Name::parse("s").unwrap();
        let gate = PermitGate::new(
            session,
            ConnectionRole::new(true),
            Some(permit.clone()),
            clock.clone(),
        );
        (gate, permit, clock)
    }

    #[tokio::test(start_paused = true)]
    async fn i18_a_pass_lasts_as_long_as_its_permission_is_renewed() {
        let (gate, permit, clock) = gate();
        let pass = gate.admitted(|| {}).await;
        clock.advance(SECOND * 9);
        permit.set(granted(1, 19));
        clock.advance(SECOND * 9);
        assert!(!pass.is_revoked() && pass.may_write());
        assert_eq!(pass.time_left(), SECOND * 3);
        clock.advance(SECOND);
        pass.revoked().await;
        assert!(pass.may_write(), "there is time to disconnect");
        clock.advance(SECOND * 2);
        assert!(!pass.may_write());
        assert_eq!(pass.time_left(), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn i18_who_steps_down_goes_on_doing_so_when_the_permission_is_renewed_meanwhile() {
        let (gate, permit, clock) = gate();
        let pass = gate.admitted(|| {}).await;
        clock.advance(SECOND * 10);
        assert!(pass.is_revoked());
        permit.set(granted(1, 20));
        pass.revoked().await;
        assert!(pass.is_revoked());
        let next = gate.admitted(|| {}).await;
        assert!(!next.is_revoked(), "a new one is good");
        assert!(next.follows(&pass), "of the same term");
    }

    #[tokio::test(start_paused = true)]
    async fn i18_a_pass_of_an_earlier_token_is_good_for_nothing() {
        let (gate, permit, _) = gate();
        let pass = gate.admitted(|| {}).await;
        permit.set(granted(2, 10));
        pass.revoked().await;
        assert!(!pass.may_write());
        assert_eq!(pass.time_left(), Duration::ZERO);
        assert!(!gate.admitted(|| {}).await.follows(&pass));
        permit.set(Permission::Withheld);
        let next = gate.admitted(|| {});
        tokio::pin!(next);
        let early = tokio::time::timeout(Duration::from_millis(20), &mut next).await;
        assert!(early.is_err(), "it waits");
        permit.set(granted(3, 10));
        assert!(next.await.may_write());
    }

    #[tokio::test(start_paused = true)]
    async fn i18_a_permission_that_is_doubted_is_good_again_when_it_has_been_renewed() {
        for renewed in [granted(1, 20), granted(2, 10)] {
            let (mut gate, permit, _) = gate();
            drop(gate.admitted(|| {}).await);
            gate.on_takeover();
            {
                let next = gate.admitted(|| {});
                tokio::pin!(next);
                let early = tokio::time::timeout(Duration::from_millis(20), &mut next).await;
                assert!(early.is_err(), "it waits");
                permit.set(renewed);
                assert!(next.await.may_write());
            }
            assert!(
                gate.admitted(|| {}).await.may_write(),
                "and there is no doubt left"
            );
        }
    }

    /// A permit for a session that is not exclusive.
    #[derive(Debug)]
    struct Ordinary;

    impl Permit for Ordinary {
        fn now(&self) -> Permission {
            granted(0, 10)
        }

        fn changed(&self, _: Permission) -> bridge_core::BoxFuture<'_, Permission> {
            Box::pin(std::future::pending())
        }

        fn is_exclusive(&self) -> bool {
            false
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_takeover_raises_no_doubt_about_a_session_that_is_not_exclusive() {
        let clock = Arc::new(ManualClock::new(Timestamp::from_millis(0)));
        let session = Name::parse("s").unwrap();
        let mut gate = PermitGate::new(
            session,
            ConnectionRole::new(true),
            Some(Arc::new(Ordinary)),
            clock,
        );
        gate.on_takeover();
        let next = tokio::time::timeout(SECOND, gate.admitted(|| {})).await;
        assert!(next.unwrap().may_write());
    }

    /// A permit that nobody renews any more: it always returns the same expired permission, and
    /// always reports a change.
    #[derive(Debug, Default)]
    struct NeverRenewed(std::sync::atomic::AtomicUsize);

    impl Permit for NeverRenewed {
        fn now(&self) -> Permission {
            granted(1, 10)
        }

        fn changed(&self, _: Permission) -> bridge_core::BoxFuture<'_, Permission> {
            self.0.fetch_add(1, Ordering::Relaxed);
            Box::pin(std::future::ready(Permission::Withheld))
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_permit_that_nobody_renews_is_not_polled_without_a_pause() {
        let permit = Arc::new(NeverRenewed::default());
        let clock = Arc::new(ManualClock::new(Timestamp::from_millis(0)));
        clock.advance(SECOND * 10);
        let session = Name::parse("s").unwrap();
        let gate = PermitGate::new(
            session,
            ConnectionRole::new(true),
            Some(permit.clone()),
            clock,
        );
        let never = tokio::time::timeout(RECHECK_DELAY / 4, gate.admitted(|| {})).await;
        assert!(never.is_err(), "an expired permission stays expired");
        let asked = permit.0.load(Ordering::Relaxed);
        assert_eq!(asked, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn a_session_without_a_permit_is_let_through() {
        let pass = ConnectionPermit::default();
        assert!(pass.may_write() && !pass.is_revoked());
        assert_eq!(pass.time_left(), Duration::MAX);
    }
}
