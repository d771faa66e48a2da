//! Queues whose binding is not in the configuration any more.

use std::fs;

use bridge_testkit::{
    BindingLedger, BridgeProcess, Installation, MessageCollector, Mosquitto, PortLease, RawPublish,
    numbered, wait_for,
};
use serde_json::Value;

use crate::admin::api::{Admin, installation};
use crate::admin::site::{Said, ask};
use crate::fixture::{BRIDGE, TIMEOUT, publish, said, subscriber};

const OLD: [(&str, &str); 2] = [("route", "all"), ("binding", "old")];

/// A bridge with the binding `all/old`, which is replaced by `all/new` to another broker.
struct Site {
    source: Mosquitto,
    old: Mosquitto,
    new: Mosquitto,
    admin: PortLease,
    installation: Installation,
    bridge: BridgeProcess,
}

impl Site {
    /// `all/old` has one dead letter and `waiting` waiting messages, and its broker is stopped. The
    /// last two messages are the retained messages of `t/a` and `t/b`.
    async fn with_backlog(waiting: u64) -> Self {
        let broker = || Mosquitto::builder().max_queued_messages(100_000).terse();
        let (source, new) = (broker().start().await, broker().start().await);
        let old = broker().acl("topic read #\n").start().await;
        let admin = PortLease::take();
        let installation = installation(&source, &[("old", &old)], &admin);
        let bridge = installation.bridge(BRIDGE).start().await;
        let mut site = Self {
            source,
            old,
            new,
            admin,
            installation,
            bridge,
        };
        site.publish([RawPublish::new("t/dead", "x")]).await;
        site.ledger("old", |ledger| ledger.dead_letters == 1).await;
        site.old.stop().await;
        let values = ["t/a", "t/b"].map(|topic| RawPublish::new(topic, "old").retained());
        site.publish(
            (0..waiting - 2)
                .map(|n| numbered("t/n", n, 64))
                .chain(values),
        )
        .await;
        site.ledger("old", |ledger| ledger.queued == waiting).await;
        site
    }

    async fn replace_binding(&self) {
        let path = self.installation.config_path();
        let text = fs::read_to_string(&path).unwrap();
        let text = text.replace(&self.old.url(), &self.new.url());
        fs::write(path, text.replace("old", "new")).unwrap();
        self.run("reload --force").await;
    }

    async fn publish(&self, messages: impl IntoIterator<Item = RawPublish>) {
        publish(self.source.port(), messages).await;
    }

    async fn ledger(&self, binding: &str, is_so: impl Fn(&BindingLedger) -> bool) -> BindingLedger {
        BindingLedger::until(&self.bridge, ("all", binding), binding, TIMEOUT, is_so).await
    }

    async fn ask(&self, command: &str) -> Said {
        ask(&self.admin, &self.installation, command).await
    }

    async fn run(&self, command: &str) -> String {
        let said = self.ask(command).await;
        assert_eq!(said.code, 0, "{command}: {}", said.all());
        said.out
    }

    /// The text of the condition `queue_orphaned`.
    async fn condition(&self) -> Option<String> {
        let all = Admin(self.admin.port()).get("/conditions").await;
        let is_it = |one: &&Value| one["type"] == "queue_orphaned";
        Some(all["items"].as_array()?.iter().find(is_it)?["text"].to_string())
    }

    async fn until_condition(&self, words: &str) {
        wait_for(words, TIMEOUT, async || {
            self.condition().await.filter(|text| text.contains(words))
        })
        .await;
    }

    async fn restart(&mut self) {
        self.bridge.sigterm();
        assert!(self.bridge.wait().await.success());
        self.bridge.relaunch();
        self.bridge.ready().await;
    }

    /// The retained messages of `t/a` and `t/b` at the new broker.
    async fn retained(&self) -> Vec<String> {
        let mut subscriber = subscriber(self.new.port()).await;
        let mut values = Vec::new();
        for _ in 0..2 {
            let value = subscriber.recv(TIMEOUT).await.unwrap();
            values.push(format!("{}={}", value.topic, value.text()));
        }
        values.sort();
        values
    }
}

#[tokio::test]
async fn a_queue_without_a_binding_is_shown_and_another_binding_sends_it() {
    for is_offline in [false, true] {
        let mut site = Site::with_backlog(1_002).await;
        let collector = MessageCollector::start(site.new.port(), "t/n/#").await;
        site.replace_binding().await;
        site.until_condition("the queue of all/old: waiting at all/old: 1002, dead letters: 1")
            .await;
        let metrics = site.bridge.metrics().await;
        assert_eq!(metrics.whole("bridge_queue_depth", &OLD), Some(1_002));
        assert_eq!(metrics.whole("bridge_unbound_messages", &OLD), Some(1_003));
        assert!(
            site.run("status")
                .await
                .contains("mqtt-bridge queue reassign")
        );
        site.publish([RawPublish::new("t/a", "new").retained()])
            .await;
        site.ledger("new", |ledger| ledger.delivered > 0 && ledger.is_drained())
            .await;

        let reassign = "queue reassign all/old --to all/new --yes";
        if is_offline {
            site.bridge.sigterm();
            assert!(site.bridge.wait().await.success());
            let file = site.installation.config_path();
            said(
                &site.installation,
                &format!("{reassign} --offline --config {}", file.display()),
            )
            .await;
            site.bridge.relaunch();
            site.bridge.ready().await;
        } else {
            site.run(reassign).await;
        }
        collector.until(1_000, TIMEOUT).await;
        let ledger = site.ledger("new", BindingLedger::is_drained).await;
        assert_eq!((ledger.carried_over, ledger.dead_letters), (1_003, 1));
        collector.barrier().await;
        let tally = collector.tally();
        assert_eq!(
            (tally.distinct(), tally.duplicates(), tally.out_of_order()),
            (1_000, 0, 0)
        );
        assert_eq!(site.retained().await, ["t/a=new", "t/b=old"]);
        assert_eq!(site.condition().await, None);
        let metrics = site.bridge.metrics().await;
        assert_eq!(metrics.whole("bridge_queue_depth", &[]), Some(0));
        assert!(
            site.run("actions")
                .await
                .contains("queue all/old to all/new")
        );
        let redriven = site
            .run("dead-letters redrive --all --yes --wait 10s")
            .await;
        assert!(redriven.contains("1 of 1 moved: delivered 1"), "{redriven}");
    }
}

#[tokio::test]
async fn i30_a_delete_of_an_orphaned_queue_answers_for_each_message_and_touches_no_other_queue() {
    let mut site = Site::with_backlog(5_000).await;
    for (command, words) in [
        (
            "queue purge all/old --yes",
            "no longer exists: use `mqtt-bridge delete",
        ),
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
        let said = site.ask(command).await;
        assert!(said.code != 0 && said.err.contains(words), "{}", said.all());
    }
    site.new.stop().await;
    site.replace_binding().await;
    site.publish([RawPublish::new("t/kept", "x")]).await;
    let said = site.ask("delete --binding all/old").await;
    let question = "Delete 5000 waiting messages, 1 dead letter and 0 archived messages";
    assert!(
        said.code == 2 && said.err.contains(question),
        "{}",
        said.all()
    );
    let admin = Admin(site.admin.port());
    let unconfirmed = admin.ask("POST", "/messages/delete", "{}").await;
    assert!(
        unconfirmed.body.contains("confirmation-needed"),
        "{unconfirmed:?}"
    );

    let deleted = site.run("delete --binding all/old --yes").await;
    assert!(deleted.contains("done; 5001 of 5001 deleted"), "{deleted}");
    let ledger = site.ledger("old", BindingLedger::is_drained).await;
    assert_eq!(
        (ledger.carried_over, ledger.dropped, ledger.deleted),
        (5_001, 5_000, 1)
    );
    let dropped = site.run("find --state dropped --limit 10000").await;
    assert_eq!(dropped.matches("an operator has deleted").count(), 5_000);
    assert!(site.run("find t/dead").await.contains("deleted by admin"));
    assert!(site.run("actions").await.contains("5001 of 5001"));
    site.ledger("new", |ledger| ledger.queued >= 1).await;
    site.restart().await;
    assert_eq!(site.condition().await, None);
    assert!(site.run("find t/kept").await.contains("queued"));
}
