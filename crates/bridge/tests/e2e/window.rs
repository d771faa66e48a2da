//! Limits of a destination: the window and retained messages. Also a long queue that drains.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bridge_testkit::{
    Behaviour, BindingLedger, Installation, MessageCollector, Mosquitto, Proxy, PublishReply,
    RawAck, RawAckKind, RawClient, RawConnAck, RawPacket, RawProperty, RawPublish, ReceivedPublish,
    ScriptedBroker, TestConfig, numbered, wait_for, wait_until,
};

use crate::judged::Judged;
use crate::setup::{
    BRIDGE, TIMEOUT, ledger, publish, until, until_drained, until_live, until_queued,
};

#[tokio::test]
async fn never_more_is_open_than_allowed_in_the_first_burst_of_a_backlog_too() {
    const BACKLOG: usize = 50;
    const ALLOWED: [u16; 2] = [5, 2];
    // The unanswered messages on the second connection, which are answered all at once later. The
    // first message there is answered immediately: it was already lost with a connection, so the
    // bridge sends it alone until it is answered.
    let withheld: Arc<Mutex<Option<Vec<u16>>>> = Arc::new(Mutex::new(Some(Vec::new())));
    let sharing = Arc::clone(&withheld);
    let second = AtomicUsize::new(0);
    let behaviour = Behaviour::new()
        .connacks(|number| RawConnAck {
            properties: vec![RawProperty::ReceiveMaximum(ALLOWED[number.min(1)])],
            ..RawConnAck::default()
        })
        .reply(move |received: &ReceivedPublish| {
            let mut withheld = sharing.lock().unwrap();
            let Some(ids) = withheld.as_mut() else {
                return PublishReply::Accept;
            };
            if received.connection > 0 {
                if second.fetch_add(1, Ordering::SeqCst) == 0 {
                    return PublishReply::Accept;
                }
                ids.push(received.publish.id);
            }
            PublishReply::Silence
        });
    let source = Mosquitto::start().await;
    let destination = ScriptedBroker::behaving(behaviour).await;
    let mut line = Proxy::start(destination.port()).await;
    line.refuse().await;
    let config = TestConfig::between(source.url(), line.url()).cloud("keep_alive: 3s");
    let installation = Installation::new(&config);
    let bridge = installation.bridge(BRIDGE).start().await;
    publish(
        source.port(),
        (0..BACKLOG).map(|n| RawPublish::new("t", n.to_string())),
    )
    .await;
    until_queued(&bridge, BACKLOG as u64).await;
    line.accept().await;
    for (connection, allowed) in ALLOWED.into_iter().enumerate() {
        // A ping after the messages shows that the client may not send more.
        let burst = wait_for("a ping behind the burst", TIMEOUT, async || {
            let packets = destination.packets();
            let own = packets.iter().filter(|(number, _)| *number == connection);
            let (mut sent, answered) = (0, connection);
            for (_, packet) in own {
                match packet {
                    RawPacket::Publish(_) => sent += 1,
                    RawPacket::PingReq if sent > answered => return Some(sent - answered),
                    _ => {}
                }
            }
            None
        })
        .await;
        assert_eq!(burst, usize::from(allowed), "connection {connection}");
        if connection == 0 {
            destination.close_all();
        }
    }
    let open = withheld.lock().unwrap().take().unwrap();
    for id in open {
        let accepted = RawPacket::Ack(RawAck::new(RawAckKind::PubAck, id, 0));
        destination.send_packet_to_all(&accepted).await;
    }
    let ledger = until_drained(&bridge, BACKLOG as u64).await;
    assert_eq!(ledger.delivered, BACKLOG as u64, "{ledger}");
    assert_eq!(destination.connections(), 2);
    let arrived = destination.publishes().into_iter();
    let on_the_second = arrived.filter(|received| received.connection == 1);
    let numbers: Vec<_> = on_the_second
        .map(|received| received.publish.text().to_owned())
        .collect();
    let all: Vec<_> = (0..BACKLOG).map(|n| n.to_string()).collect();
    assert_eq!(numbers, all, "all again, in order");
}

/// Sends a retained message, on the live path and from the queue, to a destination that does not
/// support retained messages.
async fn where_nothing_is_retained(policy: &str) -> Judged {
    let behaviour = Behaviour::new().connack([RawProperty::RetainAvailable(0)]);
    let mut judged = Judged::start(behaviour, |config| {
        config.cloud(format!("on_retain_unavailable: {policy}"))
    })
    .await;
    let messages = || ["before", "behind"].map(|topic| RawPublish::new(topic, "x"));
    let [before, behind] = messages();
    let retained = RawPublish::new("retained", "x").retained();
    publish(judged.source.port(), [before, retained.clone(), behind]).await;
    until_drained(&judged.bridge, 3).await;
    judged.lose_the_line().await;
    let [before, behind] = messages();
    publish(judged.source.port(), [before, retained, behind]).await;
    until_queued(&judged.bridge, 3).await;
    judged.line.accept().await;
    until_drained(&judged.bridge, 6).await;
    assert_eq!(judged.destination.connections(), 2, "one for each outage");
    judged
}

#[tokio::test]
async fn a_retained_message_goes_without_its_flag_and_is_counted_where_that_is_wanted() {
    let judged = where_nothing_is_retained("strip").await;
    let expected = ["before", "retained", "behind"].repeat(2);
    assert_eq!(judged.arrived(), expected);
    let arrived = judged.destination.publishes();
    assert!(arrived.iter().all(|received| !received.publish.retain));
    let metrics = judged.bridge.metrics().await;
    let stripped = metrics.whole(
        r#"bridge_session_adapted_total{reason="retain_stripped"}"#,
        &[],
    );
    assert_eq!(stripped, Some(2));
    assert_eq!(ledger(&judged.bridge).await.delivered, 6);
}

#[tokio::test]
async fn a_retained_message_is_a_dead_letter_where_nothing_else_is_wanted() {
    let judged = where_nothing_is_retained("refuse").await;
    assert_eq!(judged.arrived(), ["before", "behind"].repeat(2));
    assert_eq!(judged.dead_lettered("retain_unavailable").await, Some(2));
}

#[tokio::test]
async fn a_long_backlog_drains_by_the_window_while_live_traffic_joins_its_tail() {
    const BACKLOG: u64 = 20_000;
    let source = Mosquitto::start().await;
    let destination = Mosquitto::start().await;
    let collector = MessageCollector::start(destination.port(), "t/#").await;
    let mut line = Proxy::start(destination.port()).await;
    line.refuse().await;
    let config = TestConfig::between(source.url(), line.url());
    let installation = Installation::new(&config);
    let bridge = installation.bridge(BRIDGE).start().await;
    publish(source.port(), (0..BACKLOG).map(|n| numbered("t", n, 64))).await;
    until_queued(&bridge, BACKLOG).await;

    line.accept().await;
    let began = Instant::now();
    let mut feed = RawClient::connect(source.port(), "live").await.unwrap();
    // While the queue drains, publish one live message at a time.
    let (mut next, mut longest) = (BACKLOG, Duration::ZERO);
    while ledger(&bridge).await.queued > 0 {
        // The queue must drain window by window. If the bridge waited for a timer between messages,
        // this would take hours.
        let took = began.elapsed();
        assert!(took < Duration::from_secs(300), "{took:?}");
        let sent = Instant::now();
        assert_eq!(feed.publish(numbered("t", next, 64)).await.unwrap(), 0);
        longest = longest.max(sent.elapsed());
        next += 1;
    }
    collector.until(next, TIMEOUT).await;
    assert!(next > BACKLOG + 5, "no live traffic");
    assert!(
        longest < Duration::from_secs(15),
        "the source waited {longest:?}"
    );

    // New messages now use the live path.
    until(&bridge, "all is delivered", BindingLedger::is_drained).await;
    until_live(&bridge, "all/out", 1).await;
    let metrics = bridge.metrics().await;
    let published = [("outcome", "published")];
    let before = metrics.whole("bridge_publish_total", &published).unwrap();
    for number in next..next + 20 {
        let sent = Instant::now();
        assert_eq!(feed.publish(numbered("t", number, 64)).await.unwrap(), 0);
        wait_until("it arrives", TIMEOUT, || collector.distinct() > number).await;
        let latency = sent.elapsed();
        assert!(latency < Duration::from_secs(15), "{latency:?}");
    }
    until_drained(&bridge, next + 20).await;
    let metrics = bridge.metrics().await;
    let straight = metrics.whole("bridge_publish_total", &published).unwrap() - before;
    assert!(straight >= 19, "{straight} of 20 live");
    collector.barrier().await;
    let tally = collector.tally();
    assert_eq!((tally.duplicates(), tally.out_of_order()), (0, 0));
    assert_eq!(tally.missing(next + 20), [0_u64; 0]);
}
