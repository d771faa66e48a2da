//! Dead letters and retained messages of all replicas.

use bridge_testkit::{RawClient, RawPublish, wait_for};

use crate::replicas::group::{ALLOWED, Group, Reading, TIMEOUT};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i21_every_replica_sees_all_dead_letters_and_a_redrive_happens_once() {
    const MESSAGES: u64 = 40;
    let group = Group::start(2, Reading::Shared).await;
    let port = group.destination.port();
    let mut subscriber = RawClient::connect(port, "subscriber").await.unwrap();
    subscriber.subscribe(&[("t/#", 1)]).await.unwrap();
    let denied = format!("{ALLOWED}topic deny t/secret\n");
    group.destination.reload(&denied).await;
    let secret = (0..MESSAGES).map(|number| RawPublish::new("t/secret", number.to_string()));
    group.publish(secret).await;
    for number in [0, 1] {
        wait_for("it sees them all", TIMEOUT, async || {
            let list = group.ask(number, "GET", "dead-letters?limit=100", "").await;
            (list["items"].as_array()?.len() as u64 == MESSAGES).then_some(())
        })
        .await;
    }
    group.destination.reload(ALLOWED).await;
    let body = r#"{"filter":{},"confirm":true}"#;
    let (one, other) = tokio::join!(
        group.ask(0, "POST", "dead-letters/redrive", body),
        group.ask(1, "POST", "dead-letters/redrive", body)
    );
    println!("{one} {other}");
    let came = subscriber
        .collect(usize::try_from(MESSAGES).unwrap(), TIMEOUT)
        .await;
    assert_eq!(came.unwrap().len() as u64, MESSAGES);
    group.assert_no_more(&mut subscriber).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a lease to end"]
async fn i08_an_older_retained_message_of_a_lost_replica_does_not_replace_a_newer_one() {
    let mut group = Group::start(2, Reading::Shared).await;
    let several = |payload: &'static str| {
        [(); 10].map(|()| RawPublish {
            retain: true,
            ..RawPublish::new("t/state", payload)
        })
    };
    group.destination.stop().await;
    // The source distributes them among the replicas.
    group.publish(several("old")).await;
    group.until_queued(&[0], 1).await;
    group.until_queued(&[1], 1).await;
    group.until_stored(10).await;
    group.replicas[0].bridge.pause();
    group.destination.restart().await;
    let port = group.destination.port();
    let mut subscriber = RawClient::connect(port, "subscriber").await.unwrap();
    subscriber.subscribe(&[("t/#", 1)]).await.unwrap();
    group.publish(several("new")).await;
    while subscriber.recv(TIMEOUT).await.unwrap().payload[..] != b"new"[..] {}
    group.replicas[0].bridge.kill().await;
    // They arrive all the same, but not as retained messages.
    while subscriber.recv(TIMEOUT).await.unwrap().payload[..] != b"old"[..] {}
    let mut late = RawClient::connect(port, "late").await.unwrap();
    late.subscribe(&[("t/state", 1)]).await.unwrap();
    let value = late.recv(TIMEOUT).await.unwrap();
    assert_eq!(&value.payload[..], b"new");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_redrive_after_a_restart_does_not_replace_a_newer_retained_message() {
    let mut group = Group::start(2, Reading::Exclusive).await;
    let (active, port) = (group.active().await, group.destination.port());
    let value = |topic: &str, text: &'static str| RawPublish::new(topic, text).retained();
    let denied = format!("{ALLOWED}topic deny t/#\n");
    group.destination.reload(&denied).await;
    // One at a time, so that each is refused on the live path.
    for (count, message) in [(1, value("t/door", "OPEN")), (2, value("t/pump", "ON"))] {
        group.publish([message]).await;
        wait_for("it is a dead letter", TIMEOUT, async || {
            (group.ledger(active).await.dead_letters == count).then_some(())
        })
        .await;
    }
    group.destination.reload(ALLOWED).await;
    let mut subscriber = RawClient::connect(port, "subscriber").await.unwrap();
    // The option keeps the retain flag as it was published.
    subscriber.subscribe(&[("t/#", 1 | 0x08)]).await.unwrap();
    group.publish([value("t/door", "CLOSED")]).await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().text(), "CLOSED");
    for number in [1 - active, active] {
        group.replicas[number].bridge.sigterm();
        group.replicas[number].bridge.wait().await;
    }
    group.replicas[0].bridge.relaunch();
    group.active().await;
    let body = r#"{"filter":{},"confirm":true}"#;
    group.ask(0, "POST", "dead-letters/redrive", body).await;
    // The new client id has no session at the destination, so the values are also restored.
    while subscriber.recv(TIMEOUT).await.unwrap().text() != "OPEN" {}
    let mut late = RawClient::connect(port, "late").await.unwrap();
    late.subscribe(&[("t/door", 1)]).await.unwrap();
    assert_eq!(late.recv(TIMEOUT).await.unwrap().text(), "CLOSED");
}
