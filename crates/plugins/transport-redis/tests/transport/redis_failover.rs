//! Redis with replicas and Sentinels, and entries that Redis deletes.

use std::collections::BTreeSet;
use std::time::Duration;

use bridge_system_tests::transports::{command, receiving};
use bridge_testkit::systems::{RedisSentinel, RedisServer, SystemUnderTest as _};
use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT};
use bridge_testkit::{CutMode, PortLease, Proxy, RawPublish, executable, wait_for, wait_until};

fn numbers(numbers: std::ops::Range<u64>) -> impl Iterator<Item = RawPublish> {
    numbers.map(|number| RawPublish::new("numbers", number.to_string()))
}

async fn logs(site: &ConformanceSetup, words: &str) {
    wait_until(words, TIMEOUT, || site.bridge.output().contains(words)).await;
}

/// With two replicas, the one that is not promoted still confirms entries of the old primary.
#[tokio::test]
#[ignore = "long suite: it needs Redis Sentinel"]
async fn a_failover_by_a_sentinel_loses_no_delivered_message() {
    let old = RedisServer::start().await;
    let replicas = [old.replica().await, old.replica().await];
    let (sentinel, away) = (RedisSentinel::start(&old, 2).await, PortLease::take());
    let session = format!(
        "url: ['redis://127.0.0.1:{}', '{}'], sentinel: {{ master: main }}",
        away.port(),
        sentinel.url()
    );
    let site = ConformanceSetup::sending(executable(), &session, "max_attempts: 1").await;
    let reader = receiving(&session, "[numbers]", "outbox").await;
    site.publish(numbers(0..100)).await;
    reader.until(|ledger| ledger.delivered == 100).await;
    assert_eq!(sentinel.call("SENTINEL FAILOVER main").await, "OK");
    let mut count = 100;
    let new = wait_for("the failover ends", TIMEOUT, async || {
        site.publish(numbers(count..count + 20)).await;
        count += 20;
        let port = pairs_value(&sentinel.call("SENTINEL MASTER main").await, "port");
        replicas
            .iter()
            .find(|replica| replica.port().to_string() == port)
    })
    .await;
    site.publish(numbers(count..count + 100)).await;
    count += 100;
    site.until(|ledger| ledger.delivered == count).await;
    let mut seen = BTreeSet::new();
    let arrivals = new.arrivals().await.into_iter();
    let arrivals = arrivals.map(|arrival| arrival.payload.parse::<u64>().unwrap());
    let first_copies: Vec<_> = arrivals.filter(|number| seen.insert(*number)).collect();
    assert_eq!(first_copies, (0..count).collect::<Vec<_>>());
    wait_for(
        "the source reads from the new primary",
        TIMEOUT,
        async || {
            let group = new.call("XINFO GROUPS numbers").await[0].take();
            let last = new.call("XREVRANGE numbers + - COUNT 1").await[0][0].take();
            (last == pairs_value(&group, "last-delivered-id")).then_some(())
        },
    )
    .await;
    reader.until(|ledger| ledger.delivered >= count).await;
    assert!(!reader.bridge.output().contains("entries_trimmed"));
}

/// The value of a name in a list of names and values.
fn pairs_value(list: &serde_json::Value, name: &str) -> String {
    let mut pairs = list.as_array().unwrap().chunks(2);
    let pair = pairs.find(|pair| pair[0] == name).unwrap();
    pair[1].as_str().unwrap().to_owned()
}

#[tokio::test]
#[ignore = "long suite: it needs Redis Sentinel"]
async fn a_url_that_names_a_sentinel_or_a_replica_makes_no_dead_letters() {
    let primary = RedisServer::start().await;
    let replica = primary.replica().await;
    let sentinel = RedisSentinel::start(&primary, 1).await;
    for (session, words) in [
        (format!("url: '{}'", sentinel.url()), "is a Sentinel"),
        (
            format!("url: '{}'", replica.destination().0),
            "is a replica",
        ),
        (
            format!("url: '{}', sentinel: {{ master: typo }}", sentinel.url()),
            "No such master",
        ),
    ] {
        let site = ConformanceSetup::sending(executable(), &session, "max_attempts: 1").await;
        site.publish(numbers(0..3)).await;
        logs(&site, words).await;
        site.until(|ledger| ledger.queued == 3).await;
        let (succeeded, output) = command(&site, "check --connect").await;
        assert!(!succeeded && output.contains(words), "{output}");
    }
}

#[tokio::test]
#[ignore = "long suite: it waits for timeouts of several seconds"]
async fn nothing_is_delivered_or_repeated_while_a_replica_is_missing() {
    let primary = RedisServer::start().await;
    let mut replica = primary.replica().await;
    let session = format!(
        "url: '{}', min_replicas: 1, answer_timeout: 4s, connect_timeout: 2s",
        primary.destination().0
    );
    let site = ConformanceSetup::sending(executable(), &session, "max_attempts: 1").await;
    site.publish(numbers(0..1)).await;
    site.until(|ledger| ledger.delivered == 1).await;
    replica.kill().await;
    site.publish(numbers(1..2)).await;
    logs(&site, "only 0 of 1 replicas").await;
    wait_for("the bridge has retried", TIMEOUT, async || {
        let metrics = site.bridge.metrics().await;
        let failures = metrics.whole(
            "bridge_session_connect_failures_total",
            &[("session", "other")],
        );
        (failures? >= 2).then_some(())
    })
    .await;
    site.until(|ledger| ledger.delivered == 1 && ledger.queued == 1)
        .await;
    assert_eq!(primary.call("XLEN numbers").await, 2);
    let _replica = primary.replica().await;
    site.until(|ledger| ledger.delivered == 2).await;
}

/// A primary, and a replica that has confirmed a change.
async fn replicated() -> (RedisServer, RedisServer) {
    let primary = RedisServer::start().await;
    let replica = primary.replica().await;
    assert_eq!(primary.call("SET change 1\nWAIT 1 0").await, 1);
    (primary, replica)
}

#[tokio::test]
async fn i43_by_default_an_entry_is_delivered_only_when_a_running_replica_has_it() {
    let (primary, replica) = replicated().await;
    let session = format!("url: '{}', answer_timeout: 4s", primary.destination().0);
    let site = ConformanceSetup::sending(executable(), &session, "max_attempts: 1").await;
    site.publish(numbers(0..1)).await;
    site.until(|ledger| ledger.delivered == 1).await;
    assert_eq!(replica.arrivals().await[0].payload, "0");
    replica.set_halted(true);
    site.publish(numbers(1..2)).await;
    // A replica that stays behind costs one repeat, and does not stop the delivery.
    site.until(|ledger| ledger.delivered == 2 && ledger.dead_letters == 0)
        .await;
    assert_eq!(primary.call("XLEN numbers").await, 3);
}

/// The replica is online and has all data whenever the bridge connects, but confirms no entry in time.
#[tokio::test]
async fn a_slow_replica_that_catches_up_costs_one_repeat_and_one_warning() {
    let (primary, replica) = replicated().await;
    let line = Proxy::start(primary.port()).await;
    replica
        .call(&format!("REPLICAOF 127.0.0.1 {}", line.port()))
        .await;
    let catches_up = async || {
        wait_for("the replica has all data", TIMEOUT, async || {
            (primary.call("INCR change\nWAIT 1 1000").await == 1).then_some(())
        })
        .await;
    };
    catches_up().await;
    let (url, front) = primary.destination();
    let session = format!("url: '{url}', answer_timeout: 4s");
    let site = ConformanceSetup::sending(executable(), &session, "max_attempts: 1").await;
    line.stall();
    site.publish(numbers(0..1)).await;
    site.until(|ledger| ledger.delivered == 1).await;
    assert_eq!(primary.call("XLEN numbers").await, 2);

    line.resume();
    catches_up().await;
    line.delay(Duration::from_secs(3_600));
    let connections = front.connections();
    front.cut(CutMode::Reset);
    wait_until("the bridge connects again", TIMEOUT, || {
        front.connections() > connections
    })
    .await;
    site.publish(numbers(1..2)).await;
    site.until(|ledger| ledger.delivered == 2 && ledger.dead_letters == 0)
        .await;
    assert_eq!(primary.call("XLEN numbers").await, 3);
    logs(&site, "replica_not_awaited").await;
    assert_eq!(
        site.bridge.output().matches("replica_not_awaited").count(),
        1
    );
}

#[tokio::test]
async fn a_forbidden_command_or_min_replicas_of_zero_waits_for_no_replica() {
    for (rights, setting) in [("-wait", ""), ("-info", ""), ("", ", min_replicas: 0")] {
        let (primary, replica) = replicated().await;
        let user = format!("ACL SETUSER me on >pw ~* +@all {rights}");
        assert_eq!(primary.call(user.trim_end()).await, "OK");
        let url = primary.destination().0;
        let session = format!("url: '{url}', username: me, password: pw{setting}");
        let site = ConformanceSetup::sending(executable(), &session, "max_attempts: 1").await;
        site.publish(numbers(0..1)).await;
        site.until(|ledger| ledger.delivered == 1).await;
        replica.set_halted(true);
        site.publish(numbers(1..2)).await;
        site.until(|ledger| ledger.delivered == 2).await;
        assert_eq!(primary.call("XLEN numbers").await, 2, "{rights}{setting}");
        if setting.is_empty() {
            logs(&site, "replica_not_awaited").await;
        }
        let warnings = site.bridge.output().matches("replica_not_awaited").count();
        assert_eq!(
            warnings,
            usize::from(setting.is_empty()),
            "{rights}{setting}"
        );
    }
}

#[tokio::test]
async fn entries_that_redis_trims_unread_are_counted_once() {
    let mut redis = RedisServer::start().await;
    let mut site = receiving(&format!("url: '{}'", redis.source().0), "[s]", "outbox").await;
    let burst = format!("MULTI\n{}EXEC", "XADD s MAXLEN 10 * payload 1\n".repeat(50));
    let deleted = async |site: &ConformanceSetup| {
        let metrics = site.bridge.metrics().await;
        metrics.whole(
            r#"bridge_session_dropped_total{reason="deleted_unread"}"#,
            &[("session", "other")],
        )
    };
    let reaches = async |site: &ConformanceSetup, count| {
        wait_for(&format!("{count} entries are lost"), TIMEOUT, async || {
            (deleted(site).await == Some(count)).then_some(())
        })
        .await;
    };
    wait_for("the group counts its entries", TIMEOUT, async || {
        (redis.call("XINFO GROUPS s").await[0][9] == 0).then_some(())
    })
    .await;

    // While the bridge is away, before it has read anything; and then between two of its reads.
    site.bridge.kill().await;
    redis.call(&burst).await;
    site.bridge.relaunch();
    site.subscribed().await;
    reaches(&site, 40).await;
    site.until(|ledger| ledger.delivered == 10).await;
    redis.call(&burst).await;
    reaches(&site, 80).await;
    wait_for("the loss is a condition", TIMEOUT, async || {
        let conditions = site.api("GET", "conditions").await.to_string();
        conditions.contains("source_loss").then_some(())
    })
    .await;
    logs(&site, "entries_trimmed").await;

    // A restart of Redis 7.0 lowers the count of the group, but loses nothing.
    redis.call("XADD s MAXLEN 10 * payload 1").await;
    site.until(|ledger| ledger.delivered == 21).await;
    redis.kill().await;
    redis.restart().await;
    wait_for("the count is right again", TIMEOUT, async || {
        (redis.call("XINFO GROUPS s").await[0][9] == 101).then_some(())
    })
    .await;
    assert_eq!(deleted(&site).await, Some(80));
}

#[tokio::test]
async fn check_connect_finds_a_forbidden_stream_and_a_key_of_another_type_without_writing() {
    let redis = RedisServer::start().await;
    redis
        .call("ACL SETUSER me on >pw ~text ~numbers +xadd +multi +exec +type")
        .await;
    let session = format!(
        "url: '{}', username: me, password: pw",
        redis.destination().0
    );
    for (stream, words) in [
        ("numbers", None),
        ("text", Some("not a stream")),
        ("secret", Some("NOPERM")),
    ] {
        let site =
            ConformanceSetup::sending(executable(), &session, &format!("stream: {stream}")).await;
        let (succeeded, output) = command(&site, "check --connect").await;
        assert_eq!(succeeded, words.is_none(), "{output}");
        assert!(output.contains(words.unwrap_or_default()), "{output}");
    }
    assert_eq!(redis.call("DBSIZE").await, 1);
}
