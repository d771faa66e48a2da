//! How idle, held and blocked bindings appear in metrics, in `/readyz` and in commands.

use bridge_testkit::wait_for;

use crate::fixture::{Fixture, Grant, ScriptedFixture, TIMEOUT, json_of, messages};

/// The state of the only binding in metrics and `/readyz`.
#[derive(Debug, PartialEq, Eq)]
struct Seen {
    connected: u64,
    depth: u64,
    deferred: u64,
    blocked: u64,
    /// The summaries of the conditions in `/readyz`.
    conditions: Vec<String>,
}

async fn seen(env: &ScriptedFixture) -> Seen {
    let answer = env.get("/readyz?level=full").await.unwrap();
    assert_eq!(
        answer.status == 200,
        answer.body.starts_with("ready\n"),
        "{answer:?}"
    );
    let metrics = env.metrics().await;
    let whole = |name: &str| metrics.whole(name, &[]).unwrap();
    let cloud = [("session", "cloud")];
    Seen {
        connected: metrics.whole("bridge_session_connected", &cloud).unwrap(),
        depth: whole("bridge_queue_depth"),
        deferred: whole("bridge_queue_deferred"),
        blocked: whole("bridge_queue_blocked"),
        conditions: (answer.body.lines().skip(1))
            .filter_map(|line| line.split([':', ';', ',']).nth(1))
            .map(|summary| summary.trim().to_owned())
            // This one depends on the machine.
            .filter(|summary| !summary.ends_with("nearly full"))
            .collect(),
    }
}

async fn until_seen(env: &ScriptedFixture, what: &str, expected: Seen) {
    let mut latest = None;
    let found = tokio::time::timeout(
        TIMEOUT,
        wait_for(what, TIMEOUT * 2, async || {
            let now = seen(env).await;
            let found = now == expected;
            latest = Some(now);
            found.then_some(())
        }),
    )
    .await;
    assert!(found.is_ok(), "{what}: {latest:?} is not {expected:?}");
}

fn state(connected: u64, depth: u64, deferred: u64, blocked: u64, conditions: &[&str]) -> Seen {
    Seen {
        connected,
        depth,
        deferred,
        blocked,
        conditions: conditions.iter().map(|line| (*line).to_owned()).collect(),
    }
}

const AWAY: &str = "destination cloud is not connected";
const BLOCKED: &str = "destination cloud has not taken the first message of all/out";

#[tokio::test]
async fn i12_idle_held_and_blocked_differ_in_every_view() {
    let quota = Grant::default();
    let withholding = quota.withholding(0x97, |_| true);
    let builder = Fixture::builder(|config| config).with_admin();
    let mut env = builder.start_scripted(withholding).await;
    until_seen(&env, "idle", state(1, 0, 0, 0, &[])).await;
    env.cut_uplink().await;
    until_seen(&env, "away", state(0, 0, 0, 0, &[AWAY])).await;
    env.publish(messages(&["a", "b"])).await;
    let held = [BLOCKED];
    until_seen(&env, "held", state(0, 2, 0, 1, &[AWAY])).await;
    env.uplink_mut().accept().await;
    until_seen(&env, "blocked", state(1, 2, 0, 1, &held)).await;
    // After some time, the condition is critical.
    env.until_readyz("full", 503).await;
    assert_eq!(env.get("/readyz").await.unwrap().status, 200);
    let admin = env.admin();
    wait_for("why is told", TIMEOUT, async || {
        let condition = &admin.get("/conditions").await["items"][0];
        condition["cause"]
            .as_str()?
            .starts_with("quota_exceeded (0x97)")
            .then_some(())
    })
    .await;
    let status = json_of(&env.installation, "status DATA").await;
    assert_eq!(status["bindings"][0]["queue"]["entries"], 2, "{status}");
    quota.give();
    env.drained(2).await;
    until_seen(&env, "idle again", state(1, 0, 0, 0, &[])).await;
    // The journal may record deliveries a little later.
    wait_for("nothing waits in the folder", TIMEOUT, async || {
        let status = json_of(&env.installation, "status DATA").await;
        status["bindings"]
            .as_array()
            .unwrap()
            .is_empty()
            .then_some(())
    })
    .await;
    assert_eq!(env.destination.connections(), 2, "one for each outage");
}

#[tokio::test]
async fn i12_a_queue_is_blocked_only_while_its_destination_is_away() {
    let mut env = Fixture::start(|config| config).await;
    let blocked = "bridge_queue_blocked";
    env.destination.stop().await;
    assert_eq!(env.metric(blocked, &[]).await, Some(0), "an empty queue");
    env.publish(messages(&["a"])).await;
    env.until_metric(blocked, &[], 1).await;
    env.destination.restart().await;
    env.drained(1).await;
    env.until_metric(blocked, &[], 0).await;
}
