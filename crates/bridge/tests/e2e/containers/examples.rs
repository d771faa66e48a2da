//! The two examples of the chart, under traffic, while an operator works on them.

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_testkit::containers::{shell, try_shell, with_kubernetes};
use bridge_testkit::{
    ArrivalCounts, ClientOptions, MessageCollector, RawClient, wait_for, wait_until,
};
use serde_json::{Value, json};

use super::TIMEOUT;
use super::release::{Release, kill, until_ready, waiting};
use super::traffic::Traffic;
use crate::fixture::{BRIDGE, publish};

const EXCLUSIVE_PAIR: &str =
    include_str!("../../../../../config/helm/mqtt-bridge/examples/exclusive-pair.yaml");
pub(super) const SHARE_GROUP: &str =
    include_str!("../../../../../config/helm/mqtt-bridge/examples/share-group.yaml");
/// Without these lines, the pods of an example have a volume each.
const STORE: &str = "  store:
    postgres:
      url: postgres://bridge@postgres.example.com/bridge
      password_file: /run/secrets/mqtt-bridge/database-password
";
/// One more route for the end of an example.
const SUMS: &str = "    sums:
      from: { session: plant, topics: [meter] }
      steps: [time: .time, aggregate: { every: 1m, value: .value }]
      bindings: { cloud: { session: cloud, topic: sums } }
";
/// The readings are a second apart, so a window has this many.
const READINGS_PER_WINDOW: usize = 60;
/// The least number of messages that wait at the pod that a step hits.
const BACKLOG: u64 = 50;

#[tokio::test]
#[ignore = "long suite: it needs Kubernetes"]
async fn the_exclusive_pair_keeps_every_message_the_order_and_exact_sums() {
    let test = async {
        let mut loaded = ReleaseUnderTraffic::start(format!("{EXCLUSIVE_PAIR}{SUMS}")).await;
        let moved = loaded.release.values.replace(".com/bridge", ".com/other");
        let said = loaded.release.try_upgrade(&moved).await.unwrap_err();
        assert!(said.contains("removed: [database-"), "{said}");

        let mut results = loaded.reader_of_sums().await;
        results.subscribe(&[("sums", 1)]).await.unwrap();
        results.disconnect().await.unwrap();
        loaded.traffic.begin(loaded.release.plant.port());
        loaded.scale_up().await;

        // The pod that is removed is the active one, and has the backlog.
        // The new pods cannot start on a cordoned node, so only bridge-2 can get the lease.
        // kubectl may take a new pod for the old one with its name, and wait for ever.
        shell("kubectl cordon node && kubectl delete pod bridge-0 bridge-1 --wait=false").await;
        wait_for("both pods are replaced", TIMEOUT, async || {
            let pending =
                shell("kubectl get pods -o name --field-selector status.phase=Pending").await;
            (pending.lines().count() == 2).then_some(())
        })
        .await;
        assert_eq!(loaded.release.subscriber("plant").await, "bridge-2");
        shell("kubectl uncordon node").await;
        until_ready("bridge-0").await;
        until_ready("bridge-1").await;
        loaded.build_backlog().await;
        loaded.release.replicas = 2;
        loaded.release.upgrade().await;
        loaded.deliver_backlog().await;

        loaded.edit_roll_and_kill().await;
        let arrivals = loaded.finish().await;
        assert_eq!(arrivals.out_of_order(), 0, "messages passed one another");
        loaded.expect_exact_sums(arrivals.distinct()).await;
    };
    with_kubernetes(BRIDGE, Box::pin(test)).await;
}

#[tokio::test]
#[ignore = "long suite: it needs Kubernetes"]
async fn a_group_with_volumes_loses_and_strands_no_message() {
    assert!(SHARE_GROUP.contains(STORE));
    let test = async {
        let mut loaded = ReleaseUnderTraffic::start(SHARE_GROUP.replace(STORE, "")).await;
        loaded.traffic.begin(loaded.release.plant.port());
        loaded.scale_up().await;

        // The last pod begins to leave while it cannot deliver its backlog.
        loaded.build_backlog().await;
        until_backlog("bridge-2").await;
        let Release { plant, cloud, .. } = &mut loaded.release;
        tokio::join!(shell("kubectl exec bridge-2 -- mqtt-bridge leave"), async {
            let line = "Received UNSUBSCRIBE from plant-7-bridge-2";
            wait_until(line, TIMEOUT, || plant.log_without_counter().contains(line)).await;
            cloud.restart().await;
        });
        loaded.build_backlog().await;
        loaded.release.replicas = 2;
        loaded.release.upgrade().await;
        loaded.deliver_backlog().await;

        loaded.edit_roll_and_kill().await;
        loaded.finish().await;
        let removed = ClientOptions::new("plant-7-bridge-2").resumed(TIMEOUT);
        let removed = removed.connect(loaded.release.plant.port()).await.unwrap();
        assert!(!removed.connack().session_present, "its session is left");
    };
    with_kubernetes(BRIDGE, Box::pin(test)).await;
}

/// A release between a publisher at the plant and a subscriber at the cloud.
pub(super) struct ReleaseUnderTraffic {
    pub(super) release: Release,
    pub(super) traffic: Traffic,
    pub(super) collector: MessageCollector,
}

impl ReleaseUnderTraffic {
    /// Installs one pod.
    async fn start(values: String) -> Self {
        let release = Release::install(values, 1).await;
        release.subscriber("plant").await;
        let health = "kubectl exec bridge-0 -- mqtt-bridge health --level full";
        let said = wait_for(health, TIMEOUT, async || try_shell(health).await.ok()).await;
        print!("{said}");
        Self::new(release).await
    }

    /// Subscribes at the cloud. The traffic has not begun yet.
    pub(super) async fn new(release: Release) -> Self {
        let collector = MessageCollector::start(release.cloud.port(), "plants/+/sensors/#").await;
        Self {
            release,
            traffic: Traffic::new(),
            collector,
        }
    }

    /// Stops the cloud, and returns the name of a pod at which messages wait.
    async fn build_backlog(&mut self) -> String {
        self.release.cloud.stop().await;
        let pod = self.release.subscriber("plant").await;
        until_backlog(&pod).await;
        pod
    }

    async fn deliver_backlog(&mut self) {
        self.release.cloud.restart().await;
        self.until_delivered().await;
    }

    /// Waits for all messages that have been published so far.
    pub(super) async fn until_delivered(&self) {
        let published = self.traffic.published();
        let is_complete = || self.collector.tally().missing(published).is_empty();
        wait_until("all messages have arrived", TIMEOUT, is_complete).await;
    }

    async fn scale_up(&mut self) {
        self.build_backlog().await;
        self.release.replicas = 3;
        self.release.upgrade().await;
        self.deliver_backlog().await;
    }

    async fn edit_roll_and_kill(&mut self) {
        let first = self.release.containers().await;
        self.build_backlog().await;
        self.release.values = self.release.values.replace("plants/7/", "plants/seven/");
        self.release.upgrade().await;
        for pod in self.release.pods() {
            wait_for("the pod has applied the edit", TIMEOUT, async || {
                let log = shell(&format!("kubectl logs {pod}")).await;
                log.contains("binding telemetry/cloud: changes (topic)")
                    .then_some(())
            })
            .await;
        }
        assert_eq!(self.release.containers().await, first, "pods restarted");
        self.deliver_backlog().await;

        self.build_backlog().await;
        shell(
            "kubectl rollout restart statefulset/bridge
             kubectl rollout status statefulset/bridge",
        )
        .await;
        let second = self.release.containers().await;
        assert!(second.iter().all(|id| !first.contains(id)), "no rollout");
        self.deliver_backlog().await;

        kill(&self.build_backlog().await).await;
        self.deliver_backlog().await;
        // And once more while messages are on their way to the cloud.
        kill(&self.release.subscriber("plant").await).await;
    }

    /// Ends the traffic. All messages have to arrive, and no pod may keep one.
    pub(super) async fn finish(&mut self) -> ArrivalCounts {
        let published = self.traffic.end().await;
        self.collector.until(published, TIMEOUT).await;
        for pod in self.release.pods() {
            wait_for("no message waits", TIMEOUT, async || {
                waiting(&pod).await.filter(|count| *count == 0)
            })
            .await;
        }
        self.collector.barrier().await;
        let arrivals = self.collector.tally();
        assert_eq!((arrivals.distinct(), arrivals.damaged()), (published, 0));
        println!("{published} messages, {} twice", arrivals.duplicates());
        arrivals
    }

    async fn reader_of_sums(&self) -> RawClient {
        let options = ClientOptions::new("sums").resumed(Duration::from_secs(3_600));
        options.connect(self.release.cloud.port()).await.unwrap()
    }

    /// Compares the last result of each window with the count and the sum of its readings.
    async fn expect_exact_sums(&self, readings: u64) {
        let values: Vec<u64> = (0..readings).collect();
        let windows = values.chunks(READINGS_PER_WINDOW);
        let expected = windows.map(|window| json!([window.len(), window.iter().sum::<u64>()]));
        let expected: Vec<_> = expected.collect();
        // A much later reading closes the last window.
        let closing = self.traffic.reading(readings + 600);
        publish(self.release.plant.port(), [closing]).await;

        let mut reader = self.reader_of_sums().await;
        let mut latest = BTreeMap::<String, (u64, Value)>::new();
        while !latest.values().map(|(_, found)| found).eq(&expected) {
            let message = reader.recv(TIMEOUT).await;
            let message = message.unwrap_or_else(|_| panic!("{latest:?}\nis not\n{expected:?}"));
            let result: Value = serde_json::from_slice(&message.payload).unwrap();
            let revision = result["revision"].as_u64().unwrap();
            let known = latest.entry(result["start"].to_string()).or_default();
            if revision >= known.0 {
                *known = (revision, json!([result["count"], result["sum"]]));
            }
        }
        println!("{} exact sums", expected.len());
    }
}

async fn until_backlog(pod: &str) {
    wait_for("messages wait at the pod", TIMEOUT, async || {
        waiting(pod).await.filter(|count| *count >= BACKLOG)
    })
    .await;
}
