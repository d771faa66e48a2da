//! Exclusive pairs: two replicas with the same file. Only one at a time has the sessions (I18).

#[cfg(feature = "kubernetes")]
mod api_server;
mod checker;
mod pair;
mod record;
mod store;

use std::time::Duration;

use bridge_core::{Clock as _, SystemClock};
use bridge_testkit::{Mosquitto, TestConfig, numbered, wait_for, wait_until};
use tokio::time::Instant;

use self::pair::{Destination, Pair};
use self::record::Who;
use self::store::{Away, Store};
use crate::fixture::{Bridge, TIMEOUT, assert_says, eventually, publish};

/// A short lease, because tests wait for its end. On a busy machine, a renewal must still be in
/// time.
const LEASE_TTL: Duration = Duration::from_secs(5);
/// A lease so long that no test waits for its end.
const LONG_TTL: Duration = Duration::from_secs(90);

/// Publishes 100 more messages, which the replica that was active cannot have received.
async fn some_more(pair: &Pair, messages: u64) -> u64 {
    let all = messages + 100;
    let more = (messages..all).map(|number| numbered("t", number, 64));
    publish(pair.source.port(), more).await;
    all
}

/// Returns the store for further use.
async fn killed_under_load(store: Store) -> Store {
    const MESSAGES: u64 = 20_000;
    let mut pair = Pair::start(store, Destination::OfEach).await;
    let active = pair.active().await;
    let feeder = pair.under_load(MESSAGES, MESSAGES / 20).await;
    pair.kill(active).await;
    let killed = Instant::now();
    let all = some_more(&pair, MESSAGES).await;
    let standby = active.other();
    pair.until_delivering(standby).await;
    let took = killed.elapsed();
    println!("the standby delivers {took:.1?} after the active was killed");
    assert!(took < LEASE_TTL + Duration::from_secs(15), "{took:?}");
    feeder.finish().await;
    pair.drained(standby).await;
    // Messages that the killed replica had acknowledged are in its journal. It sends them when it
    // runs again, also on standby.
    pair.bridge_mut(active).start_again().await;
    pair.collector.until(all, TIMEOUT).await;
    let tally = pair.collector.tally();
    assert_eq!((tally.missing(all).len(), tally.damaged()), (0, 0));
    wait_for(
        "all that a standby has to have is well",
        TIMEOUT,
        async || {
            let answer = pair.bridge(active).get("/readyz?level=full").await.ok()?;
            let said = (answer.status, answer.body.as_str());
            (said == (200, "ready\nrole: standby\n")).then_some(())
        },
    )
    .await;
    assert_eq!(pair.never_two_at_once(), 2, "one tenure each");
    pair.store
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn i18_a_standby_delivers_soon_after_the_active_was_killed_with_a_file() {
    killed_under_load(Store::file()).await;
}

#[cfg(feature = "postgres")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn i18_a_standby_delivers_soon_after_the_active_was_killed_with_postgresql() {
    killed_under_load(Store::postgres().await).await;
}

/// Changes the sessions of both replicas, and then restarts one after the other.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it keeps two replicas under load"]
async fn a_pair_goes_over_to_another_file_and_rolls_and_nothing_is_lost() {
    const MESSAGES: u64 = 20_000;
    let mut pair = Pair::start(Store::file(), Destination::OfEach).await;
    let active = pair.active().await;
    let feeder = pair.under_load(MESSAGES, MESSAGES / 50).await;
    let id = "client_id: bridge-plant";
    pair.reconfigure(id, &format!("{id}\n    keep_alive: 25s"))
        .await;
    assert_eq!(pair.active().await, active, "who is active stays so");
    for who in [active.other(), active] {
        pair.terminate(who).await;
        pair.until_active(who.other()).await;
        pair.bridge_mut(who).start_again().await;
    }
    feeder.finish().await;
    pair.drained(active.other()).await;
    pair.collector.until(MESSAGES, TIMEOUT).await;
    assert_eq!(pair.collector.tally().missing(MESSAGES), Vec::<u64>::new());
    pair.never_two_at_once();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_of_a_pair_tells_its_role_and_who_holds_the_lease() {
    let pair = Pair::start(Store::file(), Destination::OfEach).await;
    let active = pair.active().await;
    let told = wait_for("the standby knows who is active", TIMEOUT, async || {
        let (active, standby) = (pair.told(active).await, pair.told(active.other()).await);
        (standby["lease_token"] == active["lease_token"]).then_some((active, standby))
    });
    let (active, standby) = told.await;
    assert_eq!(
        (&active["role"], &standby["role"]),
        (&"active".into(), &"standby".into())
    );
    assert!(active["lease_token"].is_u64(), "{active}");
    assert!(active["lease_holder"].is_string(), "{active}");
    assert_eq!(active["lease_holder"], standby["lease_holder"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_outage_begins_at_the_takeover_for_a_replica_that_was_on_standby() {
    let mut pair = Pair::with_lease(Store::file(), Destination::OfEach, LONG_TTL).await;
    let active = pair.active().await;
    pair.source.kill().await;
    assert_eq!(pair.condition(active.other(), "source_down").await, None);
    let before_takeover = SystemClock::new().wall().to_string();
    pair.terminate(active).await;
    let down = wait_for(
        "the other replica reports the outage",
        TIMEOUT,
        async || pair.condition(active.other(), "source_down").await,
    )
    .await;
    let since = down["since"].as_str().unwrap();
    assert!(since >= before_takeover.as_str(), "{down}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i41_a_standby_says_which_requests_it_cannot_serve_and_which_cover_only_itself() {
    let pair = Pair::with_lease(Store::file(), Destination::OfEach, LONG_TTL).await;
    let standby = pair.active().await.other();
    for (order, code, words) in [
        ("resync all", 1, "only the active replica can do this"),
        ("reconnect plant", 0, "waits for its lease"),
        ("dead-letters list", 0, "this command covers only replica"),
        (
            "dead-letters redrive --all --yes",
            0,
            "this command covers only replica",
        ),
        (
            "delete --state dead_letter --yes",
            0,
            "this command covers only replica",
        ),
    ] {
        let said = pair.bridge(standby).ask(order).await;
        assert!(
            said.code == code && said.all().contains(words),
            "{order}: {}",
            said.all()
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_queue_that_waits_for_the_lease_is_not_blocked() {
    let pair = Pair::start(Store::file(), Destination::Exclusive).await;
    let standby = pair.active().await.other();
    pair.inject(standby).await;
    let metrics = pair.bridge(standby).metrics().await;
    let gauges = ["bridge_queue_depth", "bridge_queue_blocked"];
    let gauges = gauges.map(|gauge| metrics.whole(gauge, &[]));
    assert_eq!(gauges, [Some(1), Some(0)]);
    let answer = pair.bridge(standby).get("/readyz?level=full").await;
    let answer = answer.unwrap();
    let waits = "ready\nrole: standby\nwarning: messages of all/out wait at this replica";
    assert!(
        answer.status == 200 && answer.body.starts_with(waits),
        "{answer:?}"
    );
}

async fn a_pause_holds_for_the_pair(store: Store, ttl: Duration) {
    let mut pair = Pair::with_lease(store, Destination::OfEach, ttl).await;
    // The active replica is told, and stops at once.
    let (first, second) = (pair.active().await, pair.active().await.other());
    let subscribed = some_more(&pair, 0).await;
    pair.collector.until(subscribed, TIMEOUT).await;
    assert_eq!(pair.order(first, "pause").await.status, 200);
    pair.terminate(first).await;
    let all = some_more(&pair, subscribed).await;
    pair.bridge(second).queued(100).await;
    assert_eq!(pair.collector.distinct(), subscribed);
    // The standby is told.
    pair.bridge_mut(first).start_again().await;
    assert_eq!(pair.order(first, "resume").await.status, 200);
    pair.collector.until(all, TIMEOUT).await;
    assert_eq!(pair.order(first, "pause").await.status, 200);
    pair.until_logged(second, "pause_followed", 3).await;
    some_more(&pair, all).await;
    pair.bridge(second).queued(100).await;
    assert_eq!(pair.collector.distinct(), all);
    // A replica that cannot tell the other one says so.
    pair.store.take_away(Away::Gone).await;
    let answer = pair.order(first, "resume").await;
    assert!(
        answer.body.contains("has not saved this"),
        "{}",
        answer.body
    );
    pair.store.bring_back(Away::Gone).await;
    pair.collector.until(all + 100, TIMEOUT).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pause_holds_whichever_replica_is_told_or_becomes_active_with_a_file() {
    a_pause_holds_for_the_pair(Store::file(), LONG_TTL).await;
}

#[cfg(feature = "postgres")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: the gate has the same with a file"]
async fn a_pause_holds_whichever_replica_is_told_or_becomes_active_with_postgresql() {
    a_pause_holds_for_the_pair(Store::postgres().await, LONG_TTL).await;
}

async fn halted_past_its_lease(store: Store) {
    const MESSAGES: u64 = 10_000;
    let mut pair = Pair::start(store, Destination::Exclusive).await;
    let active = pair.active().await;
    let feeder = pair.under_load(MESSAGES, MESSAGES / 50).await;
    pair.halt(active);
    let all = some_more(&pair, MESSAGES).await;
    let standby = active.other();
    pair.until_active(standby).await;
    pair.until_delivering(standby).await;
    pair.resume(active);
    pair.until_logged(active, "session_stepped_down", 2).await;
    assert_eq!(
        pair.logged(standby, "lease_lost"),
        0,
        "who has the lease keeps it"
    );
    assert_eq!(
        pair.logged(active, "session_taken_over"),
        0,
        "it was by right"
    );
    feeder.finish().await;
    pair.drained(standby).await;
    pair.both_drained().await;
    pair.collector.until(all, TIMEOUT).await;
    assert_eq!(pair.collector.tally().missing(all), Vec::<u64>::new());
    let terms = pair.never_two_at_once();
    assert!(terms >= 2, "{terms}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn i18_an_active_that_was_halted_past_its_lease_writes_nothing_more_with_a_file() {
    halted_past_its_lease(Store::file()).await;
}

#[cfg(feature = "postgres")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn i18_an_active_that_was_halted_past_its_lease_writes_nothing_more_with_postgresql() {
    halted_past_its_lease(Store::postgres().await).await;
}

/// The store of the lease is away: first for a shorter time than the lease lasts, then for longer.
async fn without_its_store(store: Store, how: Away) {
    // A renewal fails after 24 s at the latest, and the active replica would step down after 36 s.
    let ttl = Duration::from_secs(45);
    let mut pair = Pair::with_lease(store, Destination::Exclusive, ttl).await;
    let active = pair.active().await;
    pair.until_logged(active, "session_connected", 2).await;
    let told = |pair: &Pair| {
        ["lease_store_failed", "lease_store_recovered"].map(|event| pair.logged(active, event))
    };
    let [failed, _] = told(&pair);
    pair.store.take_away(how).await;
    wait_until("the active misses it", ttl, || told(&pair)[0] > failed).await;
    pair.store.bring_back(how).await;
    eventually("it is there again", || {
        let [failed, recovered] = told(&pair);
        failed == recovered
    })
    .await;
    pair.until_active(active).await;
    assert_eq!(pair.logged(active, "lease_lost"), 0, "it has stayed so");
    assert_eq!(
        pair.logged(active, "session_connected"),
        2,
        "reader and writer, once"
    );
    assert_eq!(pair.never_two_at_once(), 1);
    pair.terminate(active.other()).await;
    pair.terminate(active).await;

    let mut pair = Pair::start(pair.store, Destination::Exclusive).await;
    let active = pair.active().await;
    pair.until_logged(active, "session_connected", 2).await;
    pair.store.take_away(how).await;
    pair.until_logged(active, "session_stepped_down", 2).await;
    pair.until_logged(active, "lease_lost", 1).await;
    for who in Who::BOTH {
        // The pods stay ready, and say that nobody is active.
        wait_for("no replica is active", TIMEOUT, async || {
            let answer = pair.bridge(who).get("/readyz").await.unwrap();
            assert_eq!(answer.status, 200, "{who:?}");
            let nobody = "ready\nrole: standby\ncritical: no replica is known to be active: ";
            answer.body.starts_with(nobody).then_some(())
        })
        .await;
        let metrics = pair.bridge(who).metrics().await;
        assert_eq!(metrics.whole("bridge_lease_held", &[]), Some(0), "{who:?}");
    }
    pair.store.bring_back(how).await;
    let next = pair.active().await;
    let metrics = pair.bridge(next).metrics().await;
    assert_eq!(metrics.whole("bridge_lease_held", &[]), Some(1));
    assert_eq!(pair.never_two_at_once(), 2, "one before and one after");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn i18_a_file_that_is_away_for_longer_than_the_lease_makes_the_active_step_down() {
    without_its_store(Store::file(), Away::Gone).await;
}

#[cfg(feature = "postgres")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn i18_a_database_that_is_silent_for_longer_than_the_lease_makes_the_active_step_down() {
    without_its_store(Store::postgres().await, Away::Silent).await;
}

#[cfg(feature = "postgres")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn i18_a_database_that_is_gone_for_longer_than_the_lease_makes_the_active_step_down() {
    without_its_store(Store::postgres().await, Away::Gone).await;
}

/// If the store of the lease is away at the start, both replicas wait for it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_store_that_is_not_there_at_the_start_is_waited_for() {
    let mut store = Store::file();
    store.take_away(Away::Gone).await;
    let mut pair = Pair::start(store, Destination::Exclusive).await;
    for who in Who::BOTH {
        assert!(!pair.is_active(who).await);
        pair.until_logged(who, "lease_store_failed", 1).await;
    }
    pair.store.bring_back(Away::Gone).await;
    pair.active().await;
    assert_eq!(pair.never_two_at_once(), 1);
}

/// At a normal stop, the other replica gets the lease at once.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i18_after_a_graceful_stop_the_standby_takes_over_at_once() {
    // With this long lease, the test fails if the standby has to wait until the lease ends.
    let mut pair = Pair::with_lease(Store::file(), Destination::Exclusive, LONG_TTL).await;
    let active = pair.active().await;
    let asked = Instant::now();
    pair.terminate(active).await;
    let ended = Instant::now();
    pair.until_active(active.other()).await;
    println!(
        "ended after {:.1?}, taken over {:.1?} after that",
        ended - asked,
        ended.elapsed()
    );
    pair.never_two_at_once();
}

#[tokio::test]
async fn i16_an_exclusive_session_with_a_suffix_never_connects() {
    let broker = Mosquitto::start().await;
    let config = TestConfig::between(broker.url(), broker.url()).topics(&["a/#"]);
    let config = config
        .binding("add_prefix: b/")
        .plant("session_mode: exclusive");
    let builder = Bridge::builder(&config.plant("client_id_suffix: nonce"));
    assert_says(&builder.fails_to_start().await, &["client_id_suffix"]);
    assert!(!broker.log().contains("bridge-plant"), "{}", broker.log());
}
