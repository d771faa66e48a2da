//! The chart's example for a group grows, shrinks, rolls and loses a pod.
//!
//! The test installs the output of `helm template`, and then uses only `kubectl`. It runs no command
//! of the bridge, and does not call the admin API.

use std::time::Duration;

use bridge_testkit::containers::{shell, with_kubernetes};
use bridge_testkit::{ClientOptions, wait_for, wait_until};
use tokio::time::Instant;

use super::TIMEOUT;
use super::examples::{ReleaseUnderTraffic, SHARE_GROUP};
use super::release::{Release, lose, waiting};
use super::traffic::FULL_RATE;
use crate::fixture::BRIDGE;

/// The end of the binding in the example.
const BINDING_END: &str = r#"{topic}" }"#;
/// The share of one pod stays below this limit, and the shares of two pods together exceed it.
const LIMITED_BINDING_END: &str =
    r#"{topic}", queue: { max_entries: 1500, on_full: drop_oldest } }"#;
/// Messages a second while the cloud is away. At this rate, an outage can last for four minutes
/// before the share of a pod reaches the limit.
const OUTAGE_RATE: u64 = 5;

#[tokio::test]
#[ignore = "long suite: it needs Kubernetes"]
async fn a_group_is_scaled_rolled_and_loses_a_pod_without_a_command_or_a_loss() {
    assert!(SHARE_GROUP.contains(BINDING_END));
    let test = async {
        let values = SHARE_GROUP.replace(BINDING_END, LIMITED_BINDING_END);
        let release = Release::prepare(values, 1).await;
        release.apply_manifests().await;
        until_subscribed(&release, "bridge-0", 1).await;
        let mut group = ReleaseUnderTraffic::new(release).await;
        group.traffic.begin(group.release.plant.port());
        group.traffic.burst(100).await;
        group.until_delivered().await;

        begin_outage(&mut group).await;
        scale_to_five_and_to_two(&mut group).await;
        end_outage(&mut group).await;

        // This pod finds a session that another pod has unsubscribed.
        let before = subscriptions(&group.release, "bridge-2");
        group.release.scale(3).await;
        until_subscribed(&group.release, "bridge-2", before + 1).await;

        begin_outage(&mut group).await;
        roll_with_a_backlog(&mut group).await;
        lose_the_last_pod(&mut group).await;
        end_outage(&mut group).await;

        // The source must not give any of these messages to an absent pod.
        group.traffic.burst(100).await;
        group.finish().await;
        for pod in ["bridge-2", "bridge-3", "bridge-4"] {
            expect_empty_session(&group.release, pod).await;
        }
    };
    with_kubernetes(BRIDGE, Box::pin(test)).await;
}

/// Each of the removed pods has a backlog, and the source goes on giving messages to its session.
async fn scale_to_five_and_to_two(group: &mut ReleaseUnderTraffic) {
    group.traffic.burst(200).await;
    group.release.scale(5).await;
    for pod in group.release.pods() {
        until_subscribed(&group.release, &pod, 1).await;
    }
    group.traffic.burst(1_000).await;
    until_waiting(&group.release, "five pods", 200).await;

    let start = Instant::now();
    group.release.scale(2).await;
    wait_for("three sessions are drained", TIMEOUT, async || {
        (count_events("member_drained").await >= 3).then_some(())
    })
    .await;
    println!("three sessions are drained after {:.0?}", start.elapsed());
    until_waiting(&group.release, "two pods", 200).await;
}

/// The other pods adopt the queue of each pod that stops, and must not drop a message for it.
async fn roll_with_a_backlog(group: &mut ReleaseUnderTraffic) {
    group.traffic.burst(3_000).await;
    until_waiting(&group.release, "before the rollout", 1_000).await;

    let (old, start) = (group.release.containers().await, Instant::now());
    group.release.values += "podAnnotations: { revision: second }\n";
    group.release.apply_manifests().await;
    // This also fails if the manifests have changed the number of pods.
    let new = group.release.containers().await;
    assert!(new.iter().all(|id| !old.contains(id)), "no rollout");
    println!("the rollout has taken {:.0?}", start.elapsed());

    group.traffic.burst(300).await;
    until_waiting(&group.release, "after the rollout", 1_100).await;
}

async fn lose_the_last_pod(group: &mut ReleaseUnderTraffic) {
    let start = Instant::now();
    lose("bridge-2").await;
    group.release.replicas = 2;
    wait_for("a pod has adopted the queue", TIMEOUT, async || {
        let counts = waiting_at_each(&group.release).await?;
        (counts.iter().sum::<u64>() >= 3_300).then_some(())
    })
    .await;
    println!("the queue is adopted after {:.0?}", start.elapsed());
    until_waiting(&group.release, "after the loss", 1_100).await;
}

async fn begin_outage(group: &mut ReleaseUnderTraffic) {
    group.traffic.set_rate(OUTAGE_RATE);
    group.until_delivered().await;
    group.release.cloud.stop().await;
}

async fn end_outage(group: &mut ReleaseUnderTraffic) {
    let start = Instant::now();
    group.release.cloud.restart().await;
    group.until_delivered().await;
    println!("the backlog has arrived after {:.0?}", start.elapsed());
    group.traffic.set_rate(FULL_RATE);
    group.traffic.burst(100).await;
    group.until_delivered().await;
}

/// Waits until at least this many messages wait at each pod, and prints the numbers.
async fn until_waiting(release: &Release, moment: &str, least: u64) {
    let what = format!("{moment}: {least} messages wait at each pod");
    let counts = wait_for(&what, TIMEOUT, async || {
        let counts = waiting_at_each(release).await;
        counts.filter(|counts| counts.iter().all(|count| *count >= least))
    })
    .await;
    println!("{moment}: {counts:?} messages wait");
}

async fn waiting_at_each(release: &Release) -> Option<Vec<u64>> {
    let mut counts = Vec::new();
    for pod in release.pods() {
        counts.push(waiting(&pod).await?);
    }
    Some(counts)
}

/// How often the running pods have logged this event.
async fn count_events(event: &str) -> usize {
    let logs = shell("kubectl logs --selector app.kubernetes.io/name=mqtt-bridge --tail -1").await;
    logs.matches(event).count()
}

/// How often the source has confirmed a subscription of this pod.
fn subscriptions(release: &Release, pod: &str) -> usize {
    let line = format!("Sending SUBACK to plant-7-{pod}\n");
    release.plant.log_without_counter().matches(&line).count()
}

async fn until_subscribed(release: &Release, pod: &str, times: usize) {
    let has_subscribed = || subscriptions(release, pod) >= times;
    wait_until("the pod has subscribed", TIMEOUT, has_subscribed).await;
}

async fn expect_empty_session(release: &Release, pod: &str) {
    let options = ClientOptions::new(&format!("plant-7-{pod}")).resumed(TIMEOUT);
    let mut client = options.connect(release.plant.port()).await.unwrap();
    let is_kept = client.connack().session_present;
    assert!(is_kept, "the session of {pod} was deleted");
    let left = client.recv(Duration::from_secs(1)).await;
    assert!(left.is_err(), "{pod} still has a message: {left:?}");
}
