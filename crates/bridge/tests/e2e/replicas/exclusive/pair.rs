//! Two replicas of one bridge, between two brokers.

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_testkit::{
    BindingLedger, BridgeProcess, FeedLoad, Feeder, Installation, MessageCollector, Mosquitto,
    PortLease, TestConfig, http, wait_for, wait_until,
};
use serde_json::Value;

use super::LEASE_TTL;
use super::checker;
use super::record::{Record, Tap, What, Who};
use super::store::Store;
use crate::admin::site::{Said, run};
use crate::fixture::{BRIDGE, TIMEOUT};

/// The admin token of both replicas.
const TOKEN: &str = "swordfish-0123456789abcdef";

/// The mode of the destination session.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Destination {
    Exclusive,
    /// Each replica has its own session.
    OfEach,
}

pub(crate) struct Instance {
    pub(crate) bridge: BridgeProcess,
    _taps: [Tap; 2],
    admin: PortLease,
    installation: Installation,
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
            let admin = PortLease::take();
            let cloud = match kind {
                Destination::Exclusive => "session_mode: exclusive",
                Destination::OfEach => "client_id_suffix: nonce",
            };
            let config = TestConfig::between(to_source.url(), to_destination.url())
                .top(store.config(ttl))
                .top(format!(
                    "admin: {{ listen: \"127.0.0.1:{}\", token: {TOKEN} }}",
                    admin.port()
                ))
                .plant("session_mode: exclusive")
                .cloud(cloud);
            let installation = Installation::new(&config);
            // A standby is ready as well, so this does not wait for the other replica.
            let bridge = installation.bridge(BRIDGE).args(["--log-format", "json"]);
            let bridge = bridge.env("KUBECONFIG", store.kubeconfig());
            let instance = Instance {
                bridge: bridge.ready_path(store.ready_path()).start().await,
                _taps: [to_source, to_destination],
                admin,
                installation,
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

    pub(crate) fn bridge(&self, who: Who) -> &BridgeProcess {
        &self.instances[&who].bridge
    }

    pub(crate) fn bridge_mut(&mut self, who: Who) -> &mut BridgeProcess {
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
        self.get(who, "/api/v1/bridge").await
    }

    /// The first condition of this type that the replica has now.
    pub(crate) async fn condition(&self, who: Who, kind: &str) -> Option<Value> {
        let answer = self.get(who, "/api/v1/conditions").await;
        let mut conditions = answer["items"].as_array().unwrap().iter();
        conditions.find(|it| it["type"] == kind).cloned()
    }

    async fn get(&self, who: Who, path: &str) -> Value {
        let bearer = format!("Bearer {TOKEN}");
        let headers = [("authorization", bearer.as_str())];
        let port = self.instances[&who].admin.port();
        let asked = http::request(port, "GET", path, &headers, "").await;
        serde_json::from_str(&asked.unwrap().body).unwrap()
    }

    /// Puts a test message into the queue of the replica.
    pub(crate) async fn inject(&self, who: Who) {
        let bearer = format!("Bearer {TOKEN}");
        let headers = [
            ("authorization", bearer.as_str()),
            ("content-type", "application/json"),
        ];
        let port = self.instances[&who].admin.port();
        let path = "/api/v1/routes/all/inject";
        let asked = http::request(port, "POST", path, &headers, r#"{"topic":"t"}"#).await;
        let answer = asked.unwrap();
        assert_eq!(answer.status, 200, "{}", answer.body);
    }

    /// Tells the replica to `pause` or to `resume` the binding, and returns its answer.
    pub(crate) async fn order(&self, who: Who, order: &str) -> http::Response {
        let bearer = format!("Bearer {TOKEN}");
        let headers = [("authorization", bearer.as_str())];
        let port = self.instances[&who].admin.port();
        let path = format!("/api/v1/bindings/all/out/{order}");
        let asked = http::request(port, "POST", &path, &headers, "").await;
        asked.unwrap()
    }

    /// Runs a command against the replica.
    pub(crate) async fn command(&self, who: Who, words: &str) -> Said {
        let url = format!("http://127.0.0.1:{}", self.instances[&who].admin.port());
        let args: Vec<_> = words.split(' ').chain(["--url", &url]).collect();
        run(&args, &[("BRIDGE_ADMIN_TOKEN", TOKEN)], b"").await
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
        wait_until("it is under load", TIMEOUT, || {
            self.collector.distinct() > begun
        })
        .await;
        feeder
    }

    /// Waits until the replica has delivered a message since its start.
    pub(crate) async fn until_delivering(&self, who: Who) {
        wait_for(&format!("{who:?} delivers"), TIMEOUT, async || {
            let ledger = BindingLedger::of(&self.bridge(who).metrics().await, "all", "out");
            (ledger.delivered > 0).then_some(())
        })
        .await;
    }

    /// Waits until the replica has logged the event `times` times.
    pub(crate) async fn until_logged(&self, who: Who, event: &str, times: usize) {
        let what = format!("{who:?} says {event}, {times} times in all");
        wait_until(&what, TIMEOUT, || self.logged(who, event) == times).await;
    }

    pub(crate) async fn kill(&mut self, who: Who) {
        // Record it as halted before the kill, because the end of the process is noticed later.
        self.record.note(who, What::Halted);
        self.bridge_mut(who).kill().await;
        self.record.note(who, What::Ended);
    }

    pub(crate) async fn terminate(&mut self, who: Who) {
        self.bridge(who).sigterm();
        let status = self.bridge_mut(who).wait().await;
        assert_eq!(status.code(), Some(0), "{}", self.bridge(who).output());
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
        let all = ("all", "out");
        BindingLedger::until(
            self.bridge(who),
            all,
            what,
            TIMEOUT,
            BindingLedger::is_drained,
        )
        .await;
    }

    /// Makes each replica active once, so that it delivers its waiting messages. With an exclusive
    /// destination, only the active replica can send.
    pub(crate) async fn both_drained(&mut self) {
        for who in Who::BOTH {
            let other = who.other();
            self.terminate(other).await;
            self.drained(who).await;
            let bridge = self.bridge_mut(other);
            bridge.relaunch();
            bridge.ready().await;
        }
    }

    /// Changes the configuration files of both replicas, and waits until both use them.
    pub(crate) async fn reconfigure(&self, from: &str, to: &str) {
        for who in Who::BOTH {
            let path = self.instances[&who].installation.config_path();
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
