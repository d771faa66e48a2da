//! Redrives in a data folder while no bridge runs.

use std::collections::BTreeSet;

use bridge_testkit::{Mosquitto, RawPublish, TestConfig};

use super::checker::Sent;
use crate::fixture::{
    Bridge, GRANTING, SHORT_DEFERRAL, json_of, publish, stdout_of, until_acknowledged,
};

const REDRIVEN: u64 = 40;
const KEPT: u64 = 3;

#[tokio::test]
async fn i21_what_was_redriven_while_no_bridge_ran_is_sent_once_when_one_runs_and_nothing_else() {
    let source = Mosquitto::start().await;
    let destination = Mosquitto::builder().acl("topic read #\n").start().await;
    // A part of a burst may go through the queue, and is deferred first.
    let config = TestConfig::between(source.url(), destination.url()).binding(SHORT_DEFERRAL);
    let mut bridge = Bridge::start(&config).await;
    bridge.until_live("all/out", 1).await;
    let topics = |kind: &str, count| -> BTreeSet<String> {
        (0..count).map(|n| format!("{kind}/{n}")).collect()
    };
    let (mended, kept) = (topics("mended", REDRIVEN), topics("kept", KEPT));
    let all = kept.union(&mended);
    publish(
        source.port(),
        all.map(|topic| RawPublish::new(topic.as_str(), "x")),
    )
    .await;
    bridge
        .until("all are dead letters", |ledger| {
            ledger.dead_letters == REDRIVEN + KEPT
        })
        .await;
    let acknowledged = usize::try_from(REDRIVEN + KEPT).unwrap();
    until_acknowledged(&source, "bridge-plant", acknowledged).await;
    bridge.stop().await;

    destination.reload(GRANTING).await;
    let redrive = "dead-letters redrive --offline --config FILE mended/# --yes";
    let told = stdout_of(&bridge.installation, redrive).await;
    let moved = format!("{REDRIVEN} of {REDRIVEN} moved");
    assert!(told.contains(&moved), "{told}");
    let sent = || Sent::read(&destination.log(), "bridge-cloud");
    assert_eq!(sent().topics().len(), 0, "nobody has sent anything yet");

    bridge.start_again().await;
    let delivered = bridge
        .until("they are delivered", |ledger| {
            ledger.is_drained() && ledger.delivered == REDRIVEN
        })
        .await;
    let there = (delivered.carried_over.cast_unsigned(), delivered.received);
    assert_eq!(there, (REDRIVEN + KEPT, 0), "{delivered}");
    assert_eq!(delivered.dead_letters, KEPT, "{delivered}");
    bridge.until_live("all/out", 2).await;
    // After another restart, there is nothing left to send.
    bridge.restart().await;
    bridge.until_live("all/out", 3).await;
    publish(source.port(), [RawPublish::new("after", "x")]).await;
    bridge
        .until("what comes now is delivered", |ledger| {
            ledger.delivered == 1
        })
        .await;

    let sent = sent();
    let mut expected: BTreeSet<&str> = mended.iter().map(String::as_str).collect();
    expected.insert("after");
    assert_eq!(sent.topics(), expected);
    assert_eq!(sent.again(), 0, "once each");
    let list = json_of(&bridge.installation, "dead-letters list DATA").await;
    let letters = list["dead_letters"].as_array().unwrap().iter();
    let left: BTreeSet<_> = letters.map(|l| l["topic"].as_str().unwrap()).collect();
    assert_eq!(left, kept.iter().map(String::as_str).collect());
}
