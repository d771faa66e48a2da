//! Tests of a keeper whose store fails.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    dead_code,
    unreachable_pub,
    reason = "test code should fail loudly, and not every test uses all of it"
)]

#[path = "keeper/scripted.rs"]
mod scripted;

use std::time::Duration;

use bridge_core::{Permission, Permit as _};
use scripted::{ScriptedLeaseStore, StoreBehaviour, keep, keep_for, token, until};
use tokio::time::Instant;

#[tokio::test(start_paused = true)]
async fn a_panic_in_the_store_is_a_failed_request_and_the_keeper_continues() {
    let store = ScriptedLeaseStore::new(StoreBehaviour::Panics);
    let keeper = keep(&store);
    until("it has failed twice", || keeper.stats().store_errors >= 2).await;
    assert_eq!(keeper.now(), Permission::Withheld);
    store.set(StoreBehaviour::Grants);
    until("it is active", || token(&keeper) == Some(1)).await;
    store.set(StoreBehaviour::Panics);
    until("a renewal has failed", || keeper.stats().renew_failures > 0).await;
    store.set(StoreBehaviour::Grants);
    let last = keeper.now();
    until("it is renewed", || keeper.now() != last).await;
    assert_eq!(token(&keeper), Some(1), "renewed, and not lost");
    keeper.release().await;
}

/// Returns how long a stop takes while first a renewal hangs and then the release.
async fn stop_while_the_store_hangs(times: [u64; 3]) -> Duration {
    let store = ScriptedLeaseStore::new(StoreBehaviour::Grants);
    let keeper = keep_for(&store, times.map(Duration::from_millis));
    until("it is active", || token(&keeper).is_some()).await;
    store.set(StoreBehaviour::Hangs);
    store.hanging().await;

    let stopped = Instant::now();
    keeper.release().await;
    stopped.elapsed()
}

#[tokio::test(start_paused = true)]
async fn a_stop_takes_one_grace_at_most_though_a_renewal_and_the_release_hang() {
    let took = stop_while_the_store_hangs([20_000, 1_000, 2_000]).await;
    assert!(took <= Duration::from_millis(2_010), "{took:?}");
}

#[tokio::test(start_paused = true)]
async fn a_stop_takes_five_seconds_at_most_however_long_the_grace_is() {
    let took = stop_while_the_store_hangs([90_000, 1_000, 60_000]).await;
    assert!(took <= Duration::from_millis(5_010), "{took:?}");
}

#[test]
fn i18_a_permission_is_not_extended_after_the_keeper_task_has_ended() {
    let runtime = || {
        let mut builder = tokio::runtime::Builder::new_current_thread();
        builder.enable_time().start_paused(true).build().unwrap()
    };
    // Each paused clock starts at the real time. In this order, the lease is not older in the second.
    let (second, first) = (runtime(), runtime());
    let keeper = first.block_on(async {
        let keeper = keep(&ScriptedLeaseStore::new(StoreBehaviour::Grants));
        keeper.changed(Permission::Withheld).await;
        keeper
    });
    drop(first);
    second.block_on(async {
        until("it is on standby", || token(&keeper).is_none()).await;
        let last = keeper.now();
        assert!(
            matches!(last, Permission::Granted { .. }),
            "it ends by itself"
        );
        assert_eq!(keeper.changed(last).await, Permission::Withheld);
        assert_eq!(keeper.now(), Permission::Withheld, "as it was said");
        let next = keeper.changed(Permission::Withheld);
        let next = tokio::time::timeout(Duration::from_millis(50), next).await;
        assert!(next.is_err(), "nothing changes any more: {next:?}");
        keeper.release().await;
    });
}
