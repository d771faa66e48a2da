//! The contract tests that every store of leases has to pass. They know nothing about the store.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bridge_core::{Clock, ManualClock, Name, SystemClock};
use bridge_lease::{
    AcquireError, CurrentHolder, FencingToken, LeaseClaim, LeaseOwner, LeaseStore, RenewError,
};
use bridge_testkit::{TokioClock, wait_for};

/// Long enough for a slow disk and a slow database, and short enough for a test that waits until
/// the lease runs out.
pub(crate) const TTL: Duration = Duration::from_secs(3);
/// The `ttl` of a lease that runs out only if the test moves a clock.
pub(crate) const LONG: Duration = Duration::from_secs(60);
const TIMEOUT: Duration = Duration::from_secs(30);

/// A clock that only the test moves. A replica measures with its own clock how long a lease has not
/// been renewed, so no test of the contract has to wait for that.
pub(crate) fn clock() -> Arc<ManualClock> {
    Arc::new(ManualClock::new(TokioClock::START))
}

/// A place with leases, for example a folder or a database.
pub(crate) trait LeaseBackend {
    /// Opens a store as a separate process would: it shares nothing with other stores but the
    /// place.
    fn open(&self, clock: Arc<dyn Clock>) -> Arc<dyn LeaseStore>;
}

/// One replica with its own view of one lease.
pub(crate) struct LeaseCandidate {
    pub(crate) store: Arc<dyn LeaseStore>,
    pub(crate) claim: LeaseClaim,
}

impl LeaseCandidate {
    pub(crate) fn new(place: &dyn LeaseBackend, lease: &str) -> Self {
        Self {
            store: place.open(Arc::new(SystemClock::new())),
            claim: LeaseClaim {
                name: Name::parse(lease).unwrap(),
                owner: LeaseOwner::new("copied").unwrap(),
                ttl: TTL,
            },
        }
    }

    /// A replica whose lease does not run out during the test.
    pub(crate) fn for_long(place: &dyn LeaseBackend, lease: &str) -> Self {
        let mut party = Self::new(place, lease);
        party.claim.ttl = LONG;
        party
    }

    /// A replica with a [`LONG`] lease, and with this clock.
    pub(crate) fn with_clock(
        place: &dyn LeaseBackend,
        lease: &str,
        clock: &Arc<ManualClock>,
    ) -> Self {
        Self {
            store: place.open(Arc::clone(clock) as _),
            ..Self::for_long(place, lease)
        }
    }

    /// Checks that the lease is free after exactly `time`, and takes it.
    pub(crate) async fn acquire_after(&self, clock: &ManualClock, time: Duration) -> FencingToken {
        let last = Duration::from_millis(1);
        clock.advance(time.saturating_sub(last));
        let early = self.acquire().await;
        assert!(early.is_err(), "it is free before {time:?} have passed");
        clock.advance(last);
        self.acquire().await.unwrap()
    }

    pub(crate) async fn acquire(&self) -> Result<FencingToken, AcquireError> {
        self.store.acquire(&self.claim).await
    }

    async fn renew(&self, token: FencingToken) -> Result<(), RenewError> {
        self.store.renew(&self.claim, token).await
    }

    async fn release(&self, token: FencingToken) -> Result<(), RenewError> {
        self.store.release(&self.claim, token).await
    }

    /// Requests the lease until it is free.
    pub(crate) async fn acquire_in_time(&self) -> FencingToken {
        wait_for("the lease is free", TIMEOUT, async || {
            match self.acquire().await {
                Ok(token) => Some(token),
                Err(AcquireError::Held(_)) => None,
                Err(error) => panic!("{error}"),
            }
        })
        .await
    }

    pub(crate) async fn refused(&self) -> CurrentHolder {
        match self.acquire().await {
            Err(AcquireError::Held(holder)) => holder,
            other => panic!("the lease should be held, but: {other:?}"),
        }
    }
}

pub(crate) async fn one_gets_the_lease_and_a_second_is_told_who_has_it(
    p: &dyn LeaseBackend,
    lease: &str,
) {
    let (a, b) = (
        LeaseCandidate::for_long(p, lease),
        LeaseCandidate::for_long(p, lease),
    );
    assert_ne!(
        a.claim.owner, b.claim.owner,
        "a copied name is another owner"
    );
    let token = a.acquire().await.unwrap();
    let holder = b.refused().await;
    assert_eq!((&holder.owner, holder.token), (&a.claim.owner, token));
    assert!(holder.remaining <= LONG, "{holder}");
}

pub(crate) async fn i18_it_is_another_s_only_after_the_ttl(p: &dyn LeaseBackend, lease: &str) {
    let clock = clock();
    let [a, b] = [(); 2].map(|()| LeaseCandidate::with_clock(p, lease, &clock));
    let sent = Instant::now();
    let first = a.acquire().await.unwrap();
    let remaining = b.refused().await.remaining;
    // A database subtracts the time that has really passed, in whole milliseconds.
    let passed = sent.elapsed() + Duration::from_millis(1);
    assert!(remaining + passed >= LONG, "{remaining:?} after {passed:?}");
    assert!(b.acquire_after(&clock, remaining).await > first);
}

pub(crate) async fn i18_as_long_as_it_is_renewed_nobody_else_gets_it(
    p: &dyn LeaseBackend,
    lease: &str,
) {
    let clock = clock();
    let [a, b] = [(); 2].map(|()| LeaseCandidate::with_clock(p, lease, &clock));
    let token = a.acquire().await.unwrap();
    for _ in 0..6 {
        assert_eq!(b.refused().await.token, token);
        clock.advance(LONG / 3);
        a.renew(token).await.unwrap();
    }
    assert_eq!(b.refused().await.token, token);
    assert!(b.acquire_after(&clock, LONG).await > token);
}

pub(crate) async fn a_released_lease_is_another_s_at_once(p: &dyn LeaseBackend, lease: &str) {
    let (a, b) = (
        LeaseCandidate::for_long(p, lease),
        LeaseCandidate::for_long(p, lease),
    );
    let first = a.acquire().await.unwrap();
    b.refused().await;
    a.release(first).await.unwrap();
    assert!(b.acquire().await.unwrap() > first);
    assert_eq!(a.refused().await.owner, b.claim.owner);
}

pub(crate) async fn i18_a_term_that_is_over_can_do_nothing_to_the_next(
    p: &dyn LeaseBackend,
    lease: &str,
) {
    let clock = clock();
    let [a, b] = [(); 2].map(|()| LeaseCandidate::with_clock(p, lease, &clock));
    let first = a.acquire().await.unwrap();
    let second = b.acquire_after(&clock, b.refused().await.remaining).await;
    b.renew(second).await.unwrap();
    assert_eq!(a.renew(first).await, Err(RenewError::Lost));
    assert_eq!(a.release(first).await, Err(RenewError::Lost));
    assert_eq!(b.renew(first).await, Err(RenewError::Lost), "not its token");
    assert_eq!(
        a.renew(second).await,
        Err(RenewError::Lost),
        "not its owner"
    );
    assert_eq!(a.refused().await.token, second);
    b.renew(second).await.unwrap();
}

pub(crate) async fn an_owner_that_asks_again_gets_it_at_once_with_a_new_token(
    p: &dyn LeaseBackend,
    lease: &str,
) {
    let (a, b) = (
        LeaseCandidate::for_long(p, lease),
        LeaseCandidate::for_long(p, lease),
    );
    let first = a.acquire().await.unwrap();
    let second = a.acquire().await.unwrap();
    assert!(second > first);
    assert_eq!(a.renew(first).await, Err(RenewError::Lost));
    // This is like a release that was given up and arrives late.
    assert_eq!(a.release(first).await, Err(RenewError::Lost));
    assert_eq!(b.refused().await.token, second);
    a.renew(second).await.unwrap();
}

pub(crate) async fn a_released_term_cannot_be_renewed(p: &dyn LeaseBackend, lease: &str) {
    let a = LeaseCandidate::for_long(p, lease);
    let token = a.acquire().await.unwrap();
    a.release(token).await.unwrap();
    assert_eq!(a.renew(token).await, Err(RenewError::Lost));
    assert_eq!(a.release(token).await, Err(RenewError::Lost));
}

pub(crate) async fn of_many_that_ask_at_once_one_gets_it(p: &dyn LeaseBackend, lease: &str) {
    const ROUNDS: usize = 10;
    let parties: Vec<_> = (0..6)
        .map(|_| Arc::new(LeaseCandidate::for_long(p, lease)))
        .collect();
    let mut tokens = BTreeSet::new();
    for round in 0..ROUNDS {
        let asking: Vec<_> = parties
            .iter()
            .map(|party| {
                let party = Arc::clone(party);
                tokio::spawn(async move { party.acquire().await })
            })
            .collect();
        let mut won = None;
        for (party, asked) in parties.iter().zip(asking) {
            match asked.await.unwrap() {
                Ok(token) => assert!(won.replace((party, token)).is_none(), "two in {round}"),
                Err(AcquireError::Held(_)) => {}
                Err(error) => panic!("{error}"),
            }
        }
        let (winner, token) = won.unwrap();
        assert!(tokens.last() < Some(&token), "{token} after {tokens:?}");
        tokens.insert(token);
        winner.release(token).await.unwrap();
    }
    assert_eq!(tokens.len(), ROUNDS);
}

pub(crate) async fn a_request_that_is_given_up_at_any_moment_harms_nothing(
    p: &dyn LeaseBackend,
    lease: &str,
) {
    let (a, b) = (
        LeaseCandidate::for_long(p, lease),
        LeaseCandidate::for_long(p, lease),
    );
    for micros in (0..8_000).step_by(400) {
        let limit = Duration::from_micros(micros);
        let _ = tokio::time::timeout(limit, a.acquire()).await;
    }
    // A late request from above could end this term; then acquire a new token.
    let token = wait_for("the late requests have arrived", TIMEOUT, async || {
        let token = a.acquire().await.unwrap();
        tokio::time::sleep(Duration::from_millis(20)).await;
        a.renew(token).await.ok().map(|()| token)
    })
    .await;
    assert_eq!(b.refused().await.token, token);
    a.release(token).await.unwrap();
    assert!(b.acquire().await.unwrap() > token);
}

/// Calls `$with!` with the name of every requirement.
macro_rules! requirements {
    ($with:ident) => {
        $with!(
            one_gets_the_lease_and_a_second_is_told_who_has_it,
            i18_it_is_another_s_only_after_the_ttl,
            i18_as_long_as_it_is_renewed_nobody_else_gets_it,
            a_released_lease_is_another_s_at_once,
            i18_a_term_that_is_over_can_do_nothing_to_the_next,
            an_owner_that_asks_again_gets_it_at_once_with_a_new_token,
            a_released_term_cannot_be_renewed,
            of_many_that_ask_at_once_one_gets_it,
            a_request_that_is_given_up_at_any_moment_harms_nothing,
        );
    };
}
pub(crate) use requirements;
