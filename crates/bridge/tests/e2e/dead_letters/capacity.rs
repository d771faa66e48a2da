//! Full dead letters, and the log when there are many refusals.

use bridge_testkit::{
    Behaviour, PublishReply, RawAck, RawAckKind, RawPacket, RawProperty, RawPublish, TestConfig,
    wait_for, wait_until,
};

use crate::fixture::scripted::{Judged, refusing};
use crate::fixture::{TIMEOUT, asked, publish, until, until_drained, until_live};

const KEPT: usize = 2;
const SENT: u64 = 5;

fn bounded(config: TestConfig, on_full: &str) -> TestConfig {
    // `bad` has no such level, so the bridge refuses it without the destination. Otherwise a busy
    // machine could queue the message before the refusal comes.
    config.binding("topic: '{topic[2]}'").binding(format!(
        "dead_letters: {{ max_entries: {KEPT}, on_full: {on_full} }}"
    ))
}

/// A bridge that has received five messages. All are refused, and it may keep two dead letters.
async fn overflowing(on_full: &str) -> Judged {
    let judged = Judged::start(refusing("bad", 0x99), |config| bounded(config, on_full)).await;
    until_live(&judged.bridge, "all/out", 1).await;
    let messages = (0..SENT).map(|number| RawPublish::new("bad", number.to_string()));
    publish(judged.source.port(), messages).await;
    wait_for("all are refused", TIMEOUT, async || {
        (overflow(&judged, on_full).await == Some(SENT - KEPT as u64)).then_some(())
    })
    .await;
    judged
}

/// The payloads of the dead letters, the oldest first.
async fn kept(judged: &Judged) -> Vec<String> {
    let list = asked(&judged.installation, "dead-letters list DATA").await;
    let mut payloads = Vec::new();
    for letter in list["dead_letters"].as_array().unwrap().iter().rev() {
        let id = letter["id"].as_str().unwrap();
        let whole = asked(
            &judged.installation,
            &format!("dead-letters show DATA {id}"),
        )
        .await;
        let letter = &whole["dead_letters"][0];
        payloads.push(letter["payload_text"].as_str().unwrap().to_owned());
    }
    payloads
}

async fn overflow(judged: &Judged, policy: &str) -> Option<u64> {
    let metrics = judged.bridge.metrics().await;
    metrics.whole("bridge_dead_letter_overflow_total", &[("policy", policy)])
}

#[tokio::test]
async fn i13_full_dead_letters_keep_the_first_and_count_what_they_discard() {
    let judged = overflowing("discard_newest").await;
    let ledger = until_drained(&judged.bridge, SENT).await;
    assert_eq!((ledger.dead_letters, ledger.dropped), (2, 3), "{ledger}");
    assert_eq!(kept(&judged).await, ["0", "1"], "the first tell the story");
    assert_eq!(overflow(&judged, "discard_newest").await, Some(3));
    assert_eq!(overflow(&judged, "hold").await, Some(0));
    let full = [("policy", "dead_letters_full")];
    let metrics = judged.bridge.metrics().await;
    assert_eq!(metrics.whole("bridge_dropped_total", &full), Some(3));
    let ready = judged.bridge.get("/readyz").await.unwrap().body;
    assert!(
        ready.contains("dropped messages: there was no room for more dead letters"),
        "{ready}"
    );
    // Accepted messages are still delivered.
    judged.publish(&["this/is/fine"]).await;
    let ledger = until_drained(&judged.bridge, SENT + 1).await;
    assert_eq!(ledger.delivered, 1, "{ledger}");
}

#[tokio::test]
async fn i13_full_dead_letters_with_policy_hold_discard_nothing_and_do_not_acknowledge() {
    let mut judged = overflowing("hold").await;
    wait_for("two are kept and three are held", TIMEOUT, async || {
        let metrics = judged.bridge.metrics().await;
        let whole = |name: &str| metrics.whole(name, &[]).unwrap();
        let kept = whole("bridge_dead_letters");
        let held = whole("bridge_dead_letters_held");
        let in_progress = whole("bridge_in_progress");
        ((kept, held, in_progress) == (2, 3, 3)).then_some(())
    })
    .await;
    assert_eq!(overflow(&judged, "hold").await, Some(3));
    assert_eq!(overflow(&judged, "discard_newest").await, Some(0));
    judged.publish(&["this/is/fine"]).await;
    until_delivered(&judged, 1).await;
    let acknowledged = || {
        let log = judged.source.log();
        log.matches("Received PUBACK from bridge-plant ").count()
    };
    // The bridge acknowledges in the order of arrival, so later messages wait for the held ones.
    wait_until("the source is told of what is kept", TIMEOUT, || {
        acknowledged() >= KEPT
    })
    .await;
    assert_eq!(acknowledged(), KEPT, "what is held is not acknowledged");

    // With room for all dead letters, the source sends the unacknowledged messages again.
    judged.bridge.sigterm();
    assert!(judged.bridge.wait().await.success());
    let more = TestConfig::between(judged.source.url(), judged.line.url());
    judged.installation.reconfigure(&more);
    judged.bridge.relaunch();
    judged.bridge.ready().await;
    let ledger = until(&judged.bridge, "all are kept", |ledger| {
        ledger.dead_letters == SENT
    })
    .await;
    assert_eq!((ledger.dropped, ledger.queued), (0, 0), "{ledger}");
    assert_eq!(kept(&judged).await, ["0", "1", "2", "3", "4"]);
}

/// Waits until `messages` messages are delivered, also while others are held.
async fn until_delivered(judged: &Judged, messages: u64) {
    wait_for("what is accepted goes on", TIMEOUT, async || {
        let metrics = judged.bridge.metrics().await;
        let delivered = metrics.whole("bridge_delivered_total", &[]);
        (delivered == Some(messages)).then_some(())
    })
    .await;
}

#[tokio::test]
async fn long_reasons_of_many_refusals_fill_neither_the_journal_nor_the_log() {
    const REFUSED: u64 = 2_000;
    const MIB: u64 = 1 << 20;
    let reason = RawProperty::ReasonString("because ".repeat(7_500));
    let behaviour = Behaviour::new().reply(move |received| {
        PublishReply::Packet(Box::new(RawPacket::Ack(RawAck {
            kind: RawAckKind::PubAck,
            id: received.publish.id,
            code: 0x99,
            properties: vec![reason.clone()],
        })))
    });
    let judged = Judged::start(behaviour, |config| config).await;
    let messages = (0..REFUSED).map(|n| RawPublish::new(format!("bad/{n}"), "x"));
    publish(judged.source.port(), messages).await;
    let ledger = until_drained(&judged.bridge, REFUSED).await;
    assert_eq!(ledger.dead_letters, REFUSED, "{ledger}");

    let files = std::fs::read_dir(judged.installation.data_dir().join("journal")).unwrap();
    let stored: u64 = files
        .map(|file| file.unwrap().metadata().unwrap().len())
        .sum();
    let logged = judged.bridge.output().len() as u64;
    let metrics = judged.bridge.metrics().await;
    let counted = metrics.whole("bridge_dead_letter_bytes", &[]).unwrap();
    assert!(stored < 4 * MIB, "{stored} bytes");
    assert!(logged < 4 * MIB, "{logged} bytes");
    assert!(
        counted > stored / 2,
        "{counted} of {stored} bytes are counted"
    );
}
