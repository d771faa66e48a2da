//! Two replicas of one bridge, between two brokers.

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_testkit::{
    BindingLedger, FeedLoad, Feeder, MessageCollector, Mosquitto, TestConfig, http, wait_for,
};
use serde_json::Value;

use super::record::{Record, Tap, What, Who};
use super::store::Store;
use super::{LEASE_TTL, checker};
use crate::fixture::{Bridge, TIMEOUT, eventually};

/// The mode of the destination session.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Destination {
    Exclusive,
    /// Each replica has its own session.
    OfEach,
}

pub(crate) struct Instance {
    bridge: Bridge,
    _taps: [Tap; 2],
}

/// Two replicas between two brokers.
pub(crate) struct Pair {
    pub(crate) record: Record,
    pub(crate) store: Store,
    kind: Destination,
    pub(crate) source: Mosquitto,
    _destination: Mosquitto,
    pub(crate) collector: MessageCollector,
    pub(crate) instances: BTreeMap<Who, Instance>,
}

impl Pair {
    pub(crate) async fn start(store: Store, kind: Destination) -> Self {
        Self::with_lease(store, kind, LEASE_TTL).await
    }

    /// Starts a pair with a lease that lasts `ttl`.
    pub(crate) async fn with_lease(store: Store, kind: Destination, ttl: Duration) -> Self {
        let broker = || {
            let broker = Mosquitto::builder().persistence(true);
            broker.max_queued_messages(1_000_000).terse().start()
        };
        let (source, destination) = (broker().await, broker().await);
        let collector = MessageCollector::start(destination.port(), "#").await;
        let record = Record::default();
        let mut instances = BTreeMap::new();
        for who in Who::BOTH {
            let to_source = Tap::start(&record, who, "source", source.port()).await;
            let to_destination = Tap::start(&record, who, "destination", destination.port()).await;
            let cloud = match kind {
                Destination::Exclusive => "session_mode: exclusive",
                Destination::OfEach => "client_id_suffix: nonce",
            };
            let config = TestConfig::between(to_source.url(), to_destination.url())
                .top(store.config(ttl))
                .plant("session_mode: exclusive")
                .cloud(cloud);
            // A standby is ready as well, so this does not wait for the other replica.
            let builder = Bridge::builder(&config).with_admin().process(|it| {
                let it = it
                    .args(["--log-format", "json"])
                    .env("KUBECONFIG", store.kubeconfig());
                it.ready_path(store.ready_path())
            });
            let instance = Instance {
                bridge: builder.start().await,
                _taps: [to_source, to_destination],
            };
            instances.insert(who, instance);
        }
        Self {
            record,
            store,
            kind,
            source,
            _destination: destination,
            collector,
            instances,
        }
    }

    pub(crate) fn bridge(&self, who: Who) -> &Bridge {
        &self.instances[&who].bridge
    }

    pub(crate) fn bridge_mut(&mut self, who: Who) -> &mut Bridge {
        &mut self.instances.get_mut(&who).unwrap().bridge
    }

    /// Waits until a replica is active, and returns it.
    pub(crate) async fn active(&self) -> Who {
        wait_for("someone is active", TIMEOUT, async || {
            for who in Who::BOTH {
                if self.is_active(who).await {
                    return Some(who);
                }
            }
            None
        })
        .await
    }

    /// Whether the replica answers, holds the lease and is subscribed.
    pub(crate) async fn is_active(&self, who: Who) -> bool {
        // A halted or dead process does not answer.
        let asked = self.bridge(who).get("/readyz");
        match tokio::time::timeout(Duration::from_secs(2), asked).await {
            Ok(Ok(answer)) => answer.status == 200 && answer.body.contains("role: active"),
            _ => false,
        }
    }

    /// The answer of the replica to `GET /api/v1/bridge`.
    pub(crate) async fn told(&self, who: Who) -> Value {
        self.bridge(who).admin().get("/bridge").await
    }

    /// The first condition of this type that the replica has now.
    pub(crate) async fn condition(&self, who: Who, kind: &str) -> Option<Value> {
        let answer = self.bridge(who).admin().get("/conditions").await;
        let mut conditions = answer["items"].as_array().unwrap().iter();
        conditions.find(|it| it["type"] == kind).cloned()
    }

    /// Puts a test message into the queue of the replica.
    pub(crate) async fn inject(&self, who: Who) {
        let admin = self.bridge(who).admin();
        let answer = admin
            .ask("POST", "/routes/all/inject", r#"{"topic":"t"}"#)
            .await;
        assert_eq!(answer.status, 200, "{}", answer.body);
    }

    /// Tells the replica to `pause` or to `resume` the binding, and returns its answer.
    pub(crate) async fn order(&self, who: Who, order: &str) -> http::Response {
        let path = format!("/bindings/all/out/{order}");
        self.bridge(who).admin().ask("POST", &path, "").await
    }

    pub(crate) async fn until_active(&self, who: Who) {
        wait_for("it is active", TIMEOUT, async || {
            self.is_active(who).await.then_some(())
        })
        .await;
    }

    /// Starts to publish `messages` messages at the source. Waits until more than `begun` of them
    /// are delivered.
    pub(crate) async fn under_load(&self, messages: u64, begun: u64) -> Feeder {
        let load = FeedLoad { messages, size: 64 };
        let feeder = Feeder::start(self.source.port(), "t", load);
        eventually("it is under load", || self.collector.distinct() > begun).await;
        feeder
    }

    /// Waits until the replica has delivered a message since its start.
    pub(crate) async fn until_delivering(&self, who: Who) {
        wait_for(&format!("{who:?} delivers"), TIMEOUT, async || {
            let ledger = self.bridge(who).ledger().await;
            (ledger.delivered > 0).then_some(())
        })
        .await;
    }

    /// Waits until the replica has logged the event `times` times.
    pub(crate) async fn until_logged(&self, who: Who, event: &str, times: usize) {
        let what = format!("{who:?} says {event}, {times} times in all");
        eventually(&what, || self.logged(who, event) == times).await;
    }

    pub(crate) async fn kill(&mut self, who: Who) {
        // Record it as halted before the kill, because the end of the process is noticed later.
        self.record.note(who, What::Halted);
        self.bridge_mut(who).kill().await;
        self.record.note(who, What::Ended);
    }

    pub(crate) async fn terminate(&mut self, who: Who) {
        self.bridge_mut(who).stop().await;
        self.record.note(who, What::Ended);
    }

    pub(crate) fn halt(&self, who: Who) {
        self.bridge(who).pause();
        self.record.note(who, What::Halted);
    }

    pub(crate) fn resume(&self, who: Who) {
        self.record.note(who, What::Resumed);
        self.bridge(who).resume();
    }

    /// Waits until the replica is active, and has delivered all its messages and those of the
    /// source.
    pub(crate) async fn drained(&self, who: Who) {
        self.until_active(who).await;
        let what = "it has delivered everything";
        self.bridge(who)
            .until(what, BindingLedger::is_drained)
            .await;
    }

    /// Makes each replica active once, so that it delivers its waiting messages. With an exclusive
    /// destination, only the active replica can send.
    pub(crate) async fn both_drained(&mut self) {
        for who in Who::BOTH {
            let other = who.other();
            self.terminate(other).await;
            self.drained(who).await;
            self.bridge_mut(other).start_again().await;
        }
    }

    /// Changes the configuration files of both replicas, and waits until both use them.
    pub(crate) async fn reconfigure(&self, from: &str, to: &str) {
        for who in Who::BOTH {
            let path = self.bridge(who).installation.config_path();
            let before = std::fs::read_to_string(&path).unwrap();
            let after = before.replace(from, to);
            assert_ne!(before, after);
            std::fs::write(&path, after).unwrap();
            self.bridge(who).sighup();
        }
        for who in Who::BOTH {
            self.until_logged(who, "config_reloaded", 1).await;
        }
    }

    /// How often the replica has logged the event.
    pub(crate) fn logged(&self, who: Who, event: &str) -> usize {
        let line = format!("\"event\":\"{event}\"");
        self.bridge(who).stderr().matches(&line).count()
    }

    /// Checks that never both replicas were active at once. Returns how often the lease was
    /// acquired.
    pub(crate) fn never_two_at_once(&self) -> usize {
        let events = self.record.events();
        let logs = Who::BOTH.map(|who| (who, self.bridge(who).stderr()));
        let (sessions, brokers): (&[&str], &[&str]) = match self.kind {
            Destination::Exclusive => (&["plant", "cloud"], &["source", "destination"]),
            Destination::OfEach => (&["plant"], &["source"]),
        };
        let (mut wrong, terms) = checker::in_the_logs(&logs.into(), &events, sessions);
        wrong.extend(checker::on_the_wire(&events, brokers));
        let told = || {
            Who::BOTH
                .map(|who| self.bridge(who).stderr())
                .join("\n---\n")
        };
        assert!(wrong.is_empty(), "{wrong:#?}\n{}", told());
        terms
    }
}
