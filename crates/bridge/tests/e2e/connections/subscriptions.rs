//! Subscriptions at a source, and messages from it that the bridge cannot take.

use bridge_testkit::{
    Behaviour, Mosquitto, RawAck, RawAckKind, RawClient, RawPacket, RawProperty, RawPublish,
    ScriptedBroker, TestConfig, wait_for,
};
use tokio::sync::watch;

use crate::fixture::{Bridge, Fixture, TIMEOUT, eventually, publish};

/// Starts a bridge from this source. Waits until it has acknowledged these packet identifiers, and has
/// delivered one message.
async fn until_settled(
    source: ScriptedBroker,
    ids: &[u16],
) -> Fixture<ScriptedBroker, ScriptedBroker> {
    let destination = ScriptedBroker::accepting().await;
    let env = Fixture::builder(|config| config)
        .between(source, destination)
        .await;
    let is_acknowledged = |id: &u16| {
        let ack = RawPacket::Ack(RawAck::new(RawAckKind::PubAck, *id, 0));
        env.source
            .packets()
            .iter()
            .any(|(_, packet)| *packet == ack)
    };
    eventually("all are acknowledged", || ids.iter().all(is_acknowledged)).await;
    eventually("one arrives", || env.destination.publish_count() > 0).await;
    env
}

#[tokio::test]
async fn a_large_retained_message_crosses_and_the_limit_is_declared() {
    let source = Mosquitto::start().await;
    publish(
        source.port(),
        [RawPublish::new("big", vec![7; 64 << 10]).retained()],
    )
    .await;
    let builder = Fixture::builder(|config| config);
    let env = builder.between(source, Mosquitto::start().await).await;
    env.drained(1).await;
    let mut late = env.subscriber().await;
    assert_eq!(late.recv(TIMEOUT).await.unwrap().payload.len(), 64 << 10);

    let scripted = ScriptedBroker::accepting().await;
    let config = TestConfig::between(scripted.url(), env.destination.url())
        .plant("max_packet_size: 16 KiB")
        .plant("on_too_large: withhold");
    let _bridge = Bridge::start(&config).await;
    let declared = scripted.connects()[0].property(|property| match property {
        RawProperty::MaximumPacketSize(bytes) => Some(*bytes),
        _ => None,
    });
    assert_eq!(declared, Some(16 << 10));
}

#[tokio::test]
async fn a_message_over_the_limit_is_reported_with_its_topic_and_size() {
    let env = Fixture::to(Mosquitto::builder(), |it| {
        it.plant("max_packet_size: 4 MiB")
    })
    .await;
    let mut subscriber = env.subscriber().await;
    let large = RawPublish::new("big/one", vec![7; 5_000_000]);
    env.publish([large, RawPublish::new("small", "1")]).await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().topic, "small");
    let counted = env
        .of_session(
            r#"bridge_session_dropped_total{reason="too_large"}"#,
            "plant",
        )
        .await;
    assert_eq!(counted, 1);
    let log = env.output();
    let told = log
        .lines()
        .find(|line| line.contains("too_large_message_received"))
        .unwrap();
    assert!(told.contains("big/one") && told.contains("5000"), "{told}");
}

#[tokio::test]
async fn a_message_over_the_limit_is_no_endless_redelivery() {
    let source = Mosquitto::start().await;
    publish(
        source.port(),
        [RawPublish::new("big", vec![7; 64 << 10]).retained()],
    )
    .await;
    let builder = Fixture::builder(|config| config.plant("max_packet_size: 16 KiB"));
    let env = builder.between(source, Mosquitto::start().await).await;
    let mut subscriber = env.subscriber().await;
    env.publish([RawPublish::new("small", "1"), RawPublish::new("small", "2")])
        .await;
    let arrived = subscriber.collect(2, TIMEOUT).await.unwrap();
    assert!(arrived.iter().all(|message| message.topic == "small"));
    let connects = env.connects("plant");
    assert_eq!(connects.await, 1);
}

#[tokio::test]
async fn ready_is_said_after_the_broker_has_granted_the_subscriptions() {
    let granting = watch::Sender::new(false);
    let may_grant = granting.subscribe();
    let source = ScriptedBroker::start(move |mut connection| {
        let mut may_grant = may_grant.clone();
        async move {
            connection.accept(&[]).await;
            let subscribe = connection.expect_subscribe().await;
            may_grant.wait_for(|may| *may).await.unwrap();
            connection
                .suback(subscribe.id, &vec![1; subscribe.filters.len()])
                .await;
            connection.behave(&Behaviour::new()).await;
        }
    })
    .await;
    let destination = ScriptedBroker::accepting().await;
    let config = TestConfig::between(source.url(), destination.url());
    let mut bridge = Bridge::builder(&config).ready_at("connected").start().await;
    eventually("SUBSCRIBE comes", || {
        let packets = source.packets();
        packets
            .iter()
            .any(|(_, packet)| matches!(packet, RawPacket::Subscribe(_)))
    })
    .await;
    for path in ["/readyz", "/readyz?level=subscribed", "/readyz?level=full"] {
        let answer = bridge.get(path).await.unwrap();
        assert_eq!(answer.status, 503, "{path}: {}", answer.body);
        assert!(answer.body.contains("plant"), "{path}: {}", answer.body);
    }
    granting.send_replace(true);
    wait_for("ready", TIMEOUT, async || {
        (bridge.get("/readyz").await.unwrap().status == 200).then_some(())
    })
    .await;
    bridge.stop().await;
}

#[tokio::test]
async fn a_lost_source_session_is_subscribed_again_and_counted() {
    const LOST: &str = "bridge_session_lost_total";
    let source = Mosquitto::start().await;
    let builder = Fixture::builder(|config| config);
    let mut env = builder.between(source, Mosquitto::start().await).await;
    let mut subscriber = env.subscriber().await;
    env.publish([RawPublish::new("before", "1")]).await;
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().topic, "before");
    assert_eq!(env.of_session(LOST, "plant").await, 0);
    for restarts in 1..=2 {
        env.source.restart().await;
        wait_for(
            "the session is lost and subscribed again",
            TIMEOUT,
            async || {
                let lost = env.of_session(LOST, "plant").await;
                let ready = env.get("/readyz").await.unwrap().status == 200;
                (lost == restarts && ready).then_some(())
            },
        )
        .await;
        env.publish([RawPublish::new("after", restarts.to_string())])
            .await;
        let arrived = subscriber.recv(TIMEOUT).await.unwrap();
        assert_eq!(
            (arrived.topic.as_str(), arrived.text()),
            ("after", restarts.to_string().as_str())
        );
    }
}

#[tokio::test]
async fn wildcard_filters_do_not_forward_sys_topics() {
    for filter in ["#", "$share/g/#", "+/#"] {
        let source = Mosquitto::builder()
            .config_line("sys_interval 1")
            .start()
            .await;
        let builder = Fixture::builder(|config| config.topics(&[filter]));
        let env = builder.between(source, Mosquitto::start().await).await;
        // The subscriber does not get the `$SYS` topics of the destination, because `#` does not
        // match them.
        let mut subscriber = env.subscriber().await;
        let mut observer = RawClient::connect(env.source.port(), "observer")
            .await
            .unwrap();
        observer.subscribe(&[("$SYS/#", 0)]).await.unwrap();
        let retained = observer.collect(30, TIMEOUT).await.unwrap();
        assert!(
            retained
                .iter()
                .all(|message| message.topic.starts_with("$SYS/"))
        );
        env.publish([RawPublish::new("ours/1", "x")]).await;
        assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().topic, "ours/1");
        let ledger = env.drained(1).await;
        assert_eq!(
            (ledger.received, ledger.delivered),
            (1, 1),
            "{filter}: {ledger}"
        );
        assert_eq!(
            env.of_session("bridge_source_received_total", "plant")
                .await,
            1
        );
    }
}

#[tokio::test]
async fn unrequested_dollar_topics_are_acknowledged_and_not_forwarded() {
    let sent = [
        RawPublish::new("$SYS/broker/uptime", "1").id(1),
        RawPublish::new("$internal", "2").id(2),
        RawPublish::new("ours/1", "3").id(3),
    ];
    let source = ScriptedBroker::behaving(Behaviour::new().after_subscribe(sent)).await;
    let env = until_settled(source, &[1, 2, 3]).await;
    let arrived = env.destination.publishes();
    assert_eq!(arrived.len(), 1);
    assert_eq!(arrived[0].publish.topic, "ours/1");
    let unrouted = env.of_session("bridge_source_unrouted_total", "plant");
    assert_eq!(unrouted.await, 2);
}

/// A PUBLISH of QoS 1 whose topic may have any bytes.
fn publish_bytes(id: u16, topic: &[u8], payload: &[u8]) -> Vec<u8> {
    let mut body = u16::try_from(topic.len()).unwrap().to_be_bytes().to_vec();
    body.extend_from_slice(topic);
    body.extend_from_slice(&id.to_be_bytes());
    body.push(0);
    body.extend_from_slice(payload);
    assert!(body.len() < 128, "one byte of remaining length");
    let mut packet = vec![0x32, u8::try_from(body.len()).unwrap()];
    packet.extend_from_slice(&body);
    packet
}

#[tokio::test]
async fn i43_a_message_with_an_invalid_topic_is_a_dead_letter_and_later_ones_arrive() {
    const BROKEN: [&[u8]; 6] = [
        b"nul\0nul",
        b"not/\xC3\x28/utf-8",
        b"surrogate/\xED\xA0\x80",
        b"wild/+",
        b"wild/#",
        b"",
    ];
    let payload: Vec<u8> = (0..100_u8).map(|n| n.wrapping_mul(151) ^ 0xA5).collect();
    let sent = payload.clone();
    let source = ScriptedBroker::start(move |mut connection| {
        let payload = sent.clone();
        async move {
            connection.accept(&[]).await;
            let subscribe = connection.expect_subscribe().await;
            connection.suback(subscribe.id, &[1]).await;
            for (id, topic) in (1..).zip(BROKEN) {
                connection.send(&publish_bytes(id, topic, b"broken")).await;
            }
            connection
                .send(&publish_bytes(100, b"fine", &payload))
                .await;
            connection.behave(&Behaviour::new()).await;
        }
    })
    .await;
    let env = until_settled(source, &[1, 2, 3, 4, 5, 6, 100]).await;
    let arrived = env.destination.publishes();
    assert_eq!(arrived.len(), 1);
    assert_eq!(arrived[0].publish.topic, "fine");
    assert_eq!(arrived[0].publish.payload, payload);
    assert_eq!(env.drained(7).await.dead_letters, 6);
    // No filter matches their topics, so a redrive sends nothing.
    env.run("dead-letters redrive --reason unrouted --yes")
        .await;
    assert_eq!(env.drained(7).await.dead_letters, 6);
    assert_eq!(env.destination.publishes().len(), 1);
    assert_eq!(env.source.connections(), 1, "no loop of reconnects");
}
