//! Queues whose binding is not in the configuration any more.

use std::fs;

use bridge_testkit::{BindingLedger, MessageCollector, Mosquitto, RawPublish, numbered, wait_for};
use serde_json::Value;

use crate::fixture::{
    Bridge, BridgeBuilder, Fixture, SHORT_DEFERRAL, SOURCE, TIMEOUT, stdout_of, values_below,
};

const OLD: [(&str, &str); 2] = [("route", "all"), ("binding", "old")];
const OLD_BINDING: (&str, &str) = ("all", "old");
const NEW_BINDING: (&str, &str) = ("all", "new");

/// A bridge whose binding `all/old` has one dead letter and `waiting` waiting messages, and whose
/// destination is stopped. The last two messages are the retained messages of `t/a` and `t/b`.
/// Returns a further broker too.
async fn with_backlog(waiting: u64) -> (Fixture, Mosquitto) {
    let broker = || Mosquitto::builder().max_queued_messages(100_000).terse();
    let (source, new) = (broker().start().await, broker().start().await);
    let old = broker().acl("topic read #\n").start().await;
    let builder = BridgeBuilder::fan_out(SOURCE, &[("old", old.url())], SHORT_DEFERRAL);
    let mut env = builder.with_admin().between(source, old).await;

    env.publish([RawPublish::new("t/dead", "x")]).await;
    env.until_at(OLD_BINDING, "it is refused", |it| it.dead_letters == 1)
        .await;
    env.destination.stop().await;
    let values = ["t/a", "t/b"].map(|topic| RawPublish::new(topic, "old").retained());
    let events = (0..waiting - 2).map(|n| numbered("t/n", n, 64));
    env.publish(events.chain(values)).await;
    env.until_at(OLD_BINDING, "all wait", |it| it.queued == waiting)
        .await;
    (env, new)
}

/// Replaces the binding `all/old` by `all/new`, which goes to the broker `new`.
async fn replace_binding(env: &Fixture, new: &Mosquitto) {
    let text = env.yaml().replace(&env.destination.url(), &new.url());
    fs::write(env.installation.config_path(), text.replace("old", "new")).unwrap();
    env.run("reload --force").await;
}

/// The text of the condition `queue_orphaned`.
async fn condition(bridge: &Bridge) -> Option<String> {
    let all = bridge.admin().get("/conditions").await;
    let is_it = |one: &&Value| one["type"] == "queue_orphaned";
    Some(all["items"].as_array()?.iter().find(is_it)?["text"].to_string())
}

#[tokio::test]
async fn a_queue_without_a_binding_is_shown_and_another_binding_sends_it() {
    for is_offline in [false, true] {
        let (mut env, new) = with_backlog(1_002).await;
        let collector = MessageCollector::start(new.port(), "t/n/#").await;
        replace_binding(&env, &new).await;
        let words = "the queue of all/old: waiting at all/old: 1002, dead letters: 1";
        let is_shown = async || condition(&env).await.filter(|text| text.contains(words));
        wait_for(words, TIMEOUT, is_shown).await;
        let metrics = env.metrics().await;
        assert_eq!(metrics.whole("bridge_queue_depth", &OLD), Some(1_002));
        assert_eq!(metrics.whole("bridge_unbound_messages", &OLD), Some(1_003));
        assert!(
            env.run("status")
                .await
                .contains("mqtt-bridge queue reassign")
        );
        env.publish([RawPublish::new("t/a", "new").retained()])
            .await;
        env.until_at(NEW_BINDING, "all/new", |ledger| {
            ledger.delivered > 0 && ledger.is_drained()
        })
        .await;

        let reassign = "queue reassign all/old --to all/new --yes";
        if is_offline {
            env.bridge.stop().await;
            let offline = format!("{reassign} --offline --config FILE");
            stdout_of(&env.installation, &offline).await;
            env.bridge.start_again().await;
        } else {
            env.run(reassign).await;
        }
        collector.until(1_000, TIMEOUT).await;
        let ledger = env
            .until_at(NEW_BINDING, "all/new", BindingLedger::is_drained)
            .await;
        assert_eq!((ledger.carried_over, ledger.dead_letters), (1_003, 1));
        collector.barrier().await;
        let tally = collector.tally();
        assert_eq!(
            (tally.distinct(), tally.duplicates(), tally.out_of_order()),
            (1_000, 0, 0)
        );
        assert_eq!(values_below(new.port(), "t/").await, ["a=new", "b=old"]);
        assert_eq!(condition(&env).await, None);
        let metrics = env.metrics().await;
        assert_eq!(metrics.whole("bridge_queue_depth", &[]), Some(0));
        assert!(
            env.run("actions")
                .await
                .contains("queue all/old to all/new")
        );
        let redriven = env.run("dead-letters redrive --all --yes --wait 10s").await;
        assert!(redriven.contains("1 of 1 moved: delivered 1"), "{redriven}");
    }
}

#[tokio::test]
async fn i30_a_delete_of_an_orphaned_queue_answers_for_each_message_and_touches_no_other_queue() {
    let (mut env, mut new) = with_backlog(5_000).await;
    for (command, words) in [
        (
            "queue reassign all/old --to all/old --yes",
            "the configuration has this binding",
        ),
        (
            "queue reassign all/other --to all/old --yes",
            "no messages are stored",
        ),
        (
            "queue reassign all/other --to all/new --yes",
            "no such binding",
        ),
    ] {
        let said = env.ask(command).await;
        assert!(said.code != 0 && said.err.contains(words), "{}", said.all());
    }
    new.stop().await;
    replace_binding(&env, &new).await;
    env.publish([RawPublish::new("t/kept", "x")]).await;
    let said = env.ask("delete --binding all/old").await;
    let question = "Delete 5000 waiting messages, 1 dead letter and 0 archived messages";
    assert!(
        said.code == 2 && said.err.contains(question),
        "{}",
        said.all()
    );
    let admin = env.admin();
    let unconfirmed = admin.ask("POST", "/messages/delete", "{}").await;
    assert!(
        unconfirmed.body.contains("confirmation-needed"),
        "{unconfirmed:?}"
    );

    let deleted = env.run("delete --binding all/old --yes").await;
    assert!(deleted.contains("done; 5001 of 5001 deleted"), "{deleted}");
    let ledger = env
        .until_at(OLD_BINDING, "all/old", BindingLedger::is_drained)
        .await;
    assert_eq!(
        (ledger.carried_over, ledger.dropped, ledger.deleted),
        (5_001, 5_000, 1)
    );
    let dropped = env.run("find --state dropped --limit 10000").await;
    assert_eq!(dropped.matches("an operator has deleted").count(), 5_000);
    assert!(env.run("find t/dead").await.contains("deleted by admin"));
    assert!(env.run("actions").await.contains("5001 of 5001"));
    env.until_at(NEW_BINDING, "all/new", |ledger| ledger.queued >= 1)
        .await;
    env.restart().await;
    assert_eq!(condition(&env).await, None);
    assert!(env.run("find t/kept").await.contains("queued"));
}
