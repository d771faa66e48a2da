//! Full dead letters, and the log when there are many refusals.

use bridge_testkit::{
    Behaviour, PublishReply, RawAck, RawAckKind, RawPacket, RawProperty, RawPublish, TestConfig,
    wait_for,
};

use crate::fixture::{Fixture, ScriptedFixture, TIMEOUT, json_of, messages, refusing};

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
async fn overflowing(on_full: &str) -> ScriptedFixture {
    let env = Fixture::scripted(refusing("bad", 0x99), |config| bounded(config, on_full)).await;
    env.until_live("all/out", 1).await;
    let messages = (0..SENT).map(|number| RawPublish::new("bad", number.to_string()));
    env.publish(messages).await;
    wait_for("all are refused", TIMEOUT, async || {
        (overflow(&env, on_full).await == Some(SENT - KEPT as u64)).then_some(())
    })
    .await;
    env
}

/// The payloads of the dead letters, the oldest first.
async fn kept(env: &ScriptedFixture) -> Vec<String> {
    let list = json_of(&env.installation, "dead-letters list DATA").await;
    let mut payloads = Vec::new();
    for letter in list["dead_letters"].as_array().unwrap().iter().rev() {
        let id = letter["id"].as_str().unwrap();
        let whole = json_of(&env.installation, &format!("dead-letters show DATA {id}")).await;
        let letter = &whole["dead_letters"][0];
        payloads.push(letter["payload_text"].as_str().unwrap().to_owned());
    }
    payloads
}

async fn overflow(env: &ScriptedFixture, policy: &str) -> Option<u64> {
    let metrics = env.metrics().await;
    metrics.whole("bridge_dead_letter_overflow_total", &[("policy", policy)])
}

#[tokio::test]
async fn i13_full_dead_letters_keep_the_first_and_count_what_they_discard() {
    let env = overflowing("discard_newest").await;
    let ledger = env.drained(SENT).await;
    assert_eq!((ledger.dead_letters, ledger.dropped), (2, 3), "{ledger}");
    assert_eq!(kept(&env).await, ["0", "1"], "the first tell the story");
    assert_eq!(overflow(&env, "discard_newest").await, Some(3));
    assert_eq!(overflow(&env, "hold").await, Some(0));
    let full = [("policy", "dead_letters_full")];
    let metrics = env.metrics().await;
    assert_eq!(metrics.whole("bridge_dropped_total", &full), Some(3));
    let ready = env.get("/readyz").await.unwrap().body;
    assert!(
        ready.contains("has no room for more dead letters"),
        "{ready}"
    );
    // Accepted messages are still delivered.
    env.publish(messages(&["this/is/fine"])).await;
    let ledger = env.drained(SENT + 1).await;
    assert_eq!(ledger.delivered, 1, "{ledger}");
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
    let env = Fixture::scripted(behaviour, |config| config).await;
    let messages = (0..REFUSED).map(|n| RawPublish::new(format!("bad/{n}"), "x"));
    env.publish(messages).await;
    let ledger = env.drained(REFUSED).await;
    assert_eq!(ledger.dead_letters, REFUSED, "{ledger}");

    let files = std::fs::read_dir(env.installation.data_dir().join("journal")).unwrap();
    let stored: u64 = files
        .map(|file| file.unwrap().metadata().unwrap().len())
        .sum();
    let logged = env.output().len() as u64;
    let metrics = env.metrics().await;
    let counted = metrics.whole("bridge_dead_letter_bytes", &[]).unwrap();
    assert!(stored < 4 * MIB, "{stored} bytes");
    assert!(logged < 4 * MIB, "{logged} bytes");
    assert!(
        counted > stored / 2,
        "{counted} of {stored} bytes are counted"
    );
}
