//! Tests of single decisions, and of several keepers in a simulated world.

mod world;

use bridge_core::Name;
use proptest::prelude::*;

use super::*;
use crate::LeaseOwner;
use crate::store::LeaseStoreError;
use world::{LeaseWorld, StoreFaults};

const SETTINGS: [u64; 3] = [1_000, 300, 200];

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

fn settings() -> LeaseSettings {
    let [ttl, renew, grace] = SETTINGS.map(ms);
    LeaseSettings::new(ttl, renew, grace).unwrap()
}

fn unreachable() -> LeaseStoreError {
    LeaseStoreError::Unreachable {
        store: "a store".to_owned(),
        why: "it is away".to_owned(),
    }
}

fn acquired(token: FencingToken) -> LeaseResponse {
    LeaseResponse::Acquired(Ok(token))
}

/// A term that was requested at 0 ms and granted at 10 ms.
fn active() -> LeaseState {
    let mut lease_state = LeaseState::new(settings(), ms(0));
    assert_eq!(
        lease_state.next(ms(0)).unwrap().request,
        LeaseRequest::Acquire
    );
    lease_state.answered(acquired(7), ms(10), 1.0);
    lease_state
}

fn granted(token: FencingToken, until: u64, fence: u64) -> Permission {
    Permission::Granted {
        token,
        until: ms(until),
        fence: ms(fence),
    }
}

#[test]
fn i18_the_lease_counts_from_before_the_request_was_sent() {
    let mut lease_state = active();
    assert_eq!(lease_state.permission(), granted(7, 800, 950));
    assert_eq!(lease_state.role(), Role::Active { token: 7 });
    assert_eq!(lease_state.next(ms(299)), None);
    assert_eq!(
        lease_state.next(ms(310)).unwrap().request,
        LeaseRequest::Renew(7)
    );
    lease_state.answered(LeaseResponse::Renewed(Ok(())), ms(500), 1.0);
    assert_eq!(lease_state.permission(), granted(7, 1_110, 1_260));
    assert_eq!(lease_state.wake_at(), ms(610));
}

#[test]
fn i18_a_holder_that_cannot_renew_steps_down_and_requests_the_lease_again_at_the_fence() {
    let mut lease_state = active();
    assert!(lease_state.next(ms(300)).is_some());
    lease_state.answered(
        LeaseResponse::Renewed(Err(unreachable().into())),
        ms(400),
        1.0,
    );
    assert_eq!(
        lease_state.wake_at(),
        ms(475),
        "a second attempt comes soon"
    );
    lease_state.advance(ms(800));
    assert!(lease_state.is_stepping_down());
    assert_eq!(lease_state.permission(), granted(7, 800, 950));
    assert_eq!(lease_state.next(ms(949)), None, "closing has begun");
    let order = lease_state.next(ms(950)).unwrap();
    assert_eq!(order.request, LeaseRequest::Acquire);
    assert_eq!(lease_state.permission(), Permission::Withheld);
    lease_state.answered(acquired(8), ms(960), 1.0);
    assert_eq!(lease_state.permission(), granted(8, 1_750, 1_900));
    let stats = lease_state.stats();
    assert_eq!((stats.acquired, stats.lost), (2, 1));
    assert_eq!((stats.renew_failures, stats.store_errors), (1, 1));
}

#[test]
fn i18_a_renewal_that_is_answered_after_the_stepping_down_began_grants_nothing() {
    let mut lease_state = active();
    assert!(lease_state.next(ms(700)).is_some());
    lease_state.answered(LeaseResponse::Renewed(Ok(())), ms(801), 1.0);
    assert!(lease_state.is_stepping_down());
    assert_eq!(lease_state.permission(), granted(7, 800, 950));
}

#[test]
fn i18_a_lease_that_is_lost_is_withheld_at_once() {
    let mut lease_state = active();
    assert!(lease_state.next(ms(300)).is_some());
    lease_state.answered(LeaseResponse::Renewed(Err(RenewError::Lost)), ms(310), 1.0);
    assert_eq!(lease_state.permission(), Permission::Withheld);
    assert_eq!(
        lease_state.next(ms(310)).unwrap().request,
        LeaseRequest::Acquire
    );
    assert_eq!(
        (lease_state.stats().lost, lease_state.stats().store_errors),
        (1, 0)
    );
}

#[test]
fn a_grant_that_arrives_too_late_is_not_used_and_the_lease_is_requested_again() {
    let mut lease_state = LeaseState::new(settings(), ms(0));
    assert!(lease_state.next(ms(0)).is_some());
    lease_state.answered(acquired(7), ms(800), 1.0);
    assert_eq!(lease_state.permission(), Permission::Withheld);
    assert!(lease_state.next(ms(800)).is_some());
}

#[test]
fn a_standby_knows_the_holder_and_looks_again_soon_and_when_the_lease_may_be_free() {
    for (remaining, again) in [(500, 150), (60, 60), (0, 20)] {
        let mut lease_state = LeaseState::new(settings(), ms(0));
        assert!(lease_state.next(ms(0)).is_some());
        let holder = CurrentHolder {
            owner: LeaseOwner::new("other").unwrap(),
            token: 3,
            remaining: ms(remaining),
        };
        let held = AcquireError::Held(holder.clone());
        lease_state.answered(LeaseResponse::Acquired(Err(held)), ms(0), 1.0);
        let holder = Some(holder);
        assert_eq!(lease_state.role(), Role::Standby { holder });
        assert_eq!(lease_state.wake_at(), ms(again), "{remaining}");
    }
}

#[test]
fn no_request_waits_beyond_what_is_left_of_the_lease() {
    for at in (300..800).step_by(10) {
        let order = active().next(ms(at)).unwrap();
        assert!(ms(at) + order.timeout <= ms(800), "{at}: {order:?}");
    }
}

#[test]
fn one_request_at_a_time() {
    let mut lease_state = active();
    assert!(lease_state.next(ms(300)).is_some());
    assert_eq!(lease_state.next(ms(310)), None);
    lease_state.advance(ms(2_000));
    assert_eq!(
        lease_state.next(ms(2_000)),
        None,
        "a renewal is still in flight"
    );
    let late = LeaseStoreError::TimedOut {
        store: "a store".to_owned(),
        after: ms(250),
    };
    lease_state.answered(LeaseResponse::Renewed(Err(late.into())), ms(2_000), 1.0);
    assert_eq!(
        lease_state.next(ms(2_000)).unwrap().request,
        LeaseRequest::Acquire
    );
}

fn name() -> Name {
    Name::parse("plant-7").unwrap()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    /// The simulated faults: requests arrive late, get lost, or take effect after the keeper gave
    /// them up; answers get lost; processes are halted; clocks run at different speeds.
    #[test]
    fn i18_two_replicas_never_have_write_permission_at_once(
        seed in any::<u64>(),
        keepers in 2_usize..=3,
        by_database in any::<bool>(),
        delay in 1_u64..400,
        loss in 0_u64..60,
        pauses in 0_u64..30,
    ) {
        let faults = StoreFaults { delay, loss, pauses };
        let mut world = LeaseWorld::new(seed, keepers, by_database, faults, settings(), &name());
        for _ in 0..4_000 {
            world.step();
        }
    }

    #[test]
    fn i18_after_the_faults_end_a_replica_is_active_within_the_ttl_and_one_poll(
        seed in any::<u64>(),
        keepers in 1_usize..=3,
        by_database in any::<bool>(),
    ) {
        let faults = StoreFaults { delay: 400, loss: 50, pauses: 5 };
        let mut world = LeaseWorld::new(seed, keepers, by_database, faults, settings(), &name());
        for _ in 0..500 {
            world.step();
        }
        world.mend();
        // Time for the messages that are still in the network, for one lease, and for one look.
        for _ in 0..(500 + 1_000 + 500) / world::TICK {
            world.step();
        }
        prop_assert_eq!(world.active(), 1);
    }
}

#[test]
fn the_simulated_world_has_takeovers_and_losses_in_it() {
    let faults = StoreFaults {
        delay: 200,
        loss: 20,
        pauses: 4,
    };
    let mut world = LeaseWorld::new(1, 3, false, faults, settings(), &name());
    for _ in 0..20_000 {
        world.step();
    }
    let stats = world.stats();
    assert!(stats.acquired > 10 && stats.lost > 5, "{stats:?}");
    assert!(world.holders() > 1, "only one replica was ever active");
}
