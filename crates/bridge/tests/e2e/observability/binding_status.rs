//! How idle, held and blocked bindings appear in metrics, in `/readyz` and in commands.

use bridge_testkit::{PortLease, wait_for};

use crate::admin::api::{Admin, TOKEN};
use crate::fixture::scripted::{Grant, Judged};
use crate::fixture::{TIMEOUT, asked, until, until_drained};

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

async fn seen(judged: &Judged) -> Seen {
    let answer = judged.bridge.get("/readyz?level=full").await.unwrap();
    assert_eq!(
        answer.status == 200,
        answer.body.starts_with("ready\n"),
        "{answer:?}"
    );
    let metrics = judged.bridge.metrics().await;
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

async fn until_seen(judged: &Judged, what: &str, expected: Seen) {
    let mut latest = None;
    let found = tokio::time::timeout(
        TIMEOUT,
        wait_for(what, TIMEOUT * 2, async || {
            let now = seen(judged).await;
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
    let admin = PortLease::take();
    let listen = format!("127.0.0.1:{}", admin.port());
    let withholding = quota.withholding(0x97, |_| true);
    let mut judged = Judged::start(withholding, |config| {
        config.top(format!("admin: {{ listen: \"{listen}\", token: {TOKEN} }}"))
    })
    .await;
    until_seen(&judged, "idle", state(1, 0, 0, 0, &[])).await;
    judged.lose_the_line().await;
    until_seen(&judged, "away", state(0, 0, 0, 0, &[AWAY])).await;
    judged.publish(&["a", "b"]).await;
    let held = [BLOCKED];
    until_seen(&judged, "held", state(0, 2, 0, 1, &[AWAY])).await;
    judged.line.accept().await;
    until_seen(&judged, "blocked", state(1, 2, 0, 1, &held)).await;
    wait_for(
        "it has lasted long enough to be critical",
        TIMEOUT,
        async || {
            let answer = judged.bridge.get("/readyz?level=full").await.unwrap();
            (answer.status == 503).then_some(())
        },
    )
    .await;
    assert_eq!(judged.bridge.get("/readyz").await.unwrap().status, 200);
    let admin = Admin(admin.port());
    wait_for("why is told", TIMEOUT, async || {
        let condition = &admin.get("/conditions").await["items"][0];
        condition["cause"]
            .as_str()?
            .starts_with("quota_exceeded (0x97)")
            .then_some(())
    })
    .await;
    let status = asked(&judged.installation, "status DATA").await;
    assert_eq!(status["bindings"][0]["queue"]["entries"], 2, "{status}");
    quota.give();
    until_drained(&judged.bridge, 2).await;
    until_seen(&judged, "idle again", state(1, 0, 0, 0, &[])).await;
    // The journal may record deliveries a little later.
    wait_for("nothing waits in the folder", TIMEOUT, async || {
        let status = asked(&judged.installation, "status DATA").await;
        status["bindings"]
            .as_array()
            .unwrap()
            .is_empty()
            .then_some(())
    })
    .await;
    assert_eq!(judged.destination.connections(), 2, "one for each outage");
}

#[tokio::test]
async fn i12_deferred_messages_and_dead_letters_do_not_block_the_queue() {
    let grant = Grant::default();
    let behaviour = grant.withholding(0x87, |message| message.topic == "denied");
    let mut judged = Judged::start(behaviour, |config| config).await;
    judged.publish_to_the_queue(&["denied", "a"]).await;
    judged.line.accept().await;
    let deferred = "all/out retries messages that destination cloud has refused";
    until_seen(&judged, "deferred", state(1, 0, 1, 0, &[deferred])).await;
    judged.publish(&["denied", "b"]).await;
    until(&judged.bridge, "one is given up", |ledger| {
        (ledger.received, ledger.dead_letters) == (4, 1)
    })
    .await;
    until_seen(
        &judged,
        "given up",
        state(1, 0, 1, 0, &[deferred, "all/out has dead letters"]),
    )
    .await;
}
