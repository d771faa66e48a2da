//! The status of a session: birth message, will and farewell.

use std::time::Duration;

use bridge_core::{QoS, ReasonCode, Sink, Source, Topic};
use bridge_testkit::{
    Behaviour, CutMode, Mosquitto, Proxy, RawClient, RawConnAck, RawPacket, RawProperty,
    RawPublish, ScriptedBroker, wait_until,
};
use bridge_transport::{MqttReader, Protocol, ReaderTuning, SessionConfig, StatusTopic};

use crate::common::{
    DEADLINE, admit, clock, code, config, message, publish, reader, subscribed, subscription, take,
    up, within, writer,
};

const TOPIC: &str = "status/plant-7";

fn with_status(mut config: SessionConfig) -> SessionConfig {
    config.status = Some(StatusTopic {
        topic: Topic::parse(TOPIC).unwrap(),
        online: Some("online".to_owned()),
        offline: "offline".to_owned(),
    });
    config
}

/// A short description of the packets that a scripted broker has received.
fn story(broker: &ScriptedBroker) -> Vec<String> {
    let packets = broker.packets().into_iter();
    let told = packets.filter_map(|(_, packet)| match packet {
        RawPacket::Connect(connect) => connect.will.map(|will| {
            let payload = String::from_utf8(will.payload.to_vec()).unwrap();
            format!("will {payload} qos {} retain {}", will.qos, will.retain)
        }),
        RawPacket::Publish(publish) => {
            let payload = String::from_utf8(publish.payload.to_vec()).unwrap();
            let (qos, retain) = (publish.qos, publish.retain);
            Some(format!(
                "{} {payload} qos {qos} retain {retain}",
                publish.topic
            ))
        }
        RawPacket::Subscribe(_) => Some("subscribe".to_owned()),
        RawPacket::Disconnect(disconnect) => Some(format!("disconnect {}", disconnect.code)),
        _ => None,
    });
    told.collect()
}

/// Waits until a scripted broker has received everything that a session sends.
async fn goodbye_has_come(broker: &ScriptedBroker) {
    wait_until("the goodbye has come", DEADLINE, || {
        broker.open_connections() == 0
    })
    .await;
}

/// The retained value of the status topic that a new subscriber gets.
async fn retained(broker: &Mosquitto) -> String {
    let mut client = RawClient::connect(broker.port(), "").await.unwrap();
    client.subscribe(&[(TOPIC, 1)]).await.unwrap();
    let message = client.recv(Duration::from_secs(5)).await;
    message.map_or_else(
        |_| "nothing".to_owned(),
        |message| String::from_utf8(message.payload.to_vec()).unwrap(),
    )
}

async fn becomes(broker: &Mosquitto, expected: &str) {
    within(expected, async {
        while retained(broker).await != expected {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    })
    .await;
}

#[tokio::test]
async fn the_birth_goes_before_everything_and_the_offline_message_before_the_disconnect() {
    for window in [1, 100] {
        let broker = ScriptedBroker::accepting().await;
        let mut settings = with_status(config(broker.port(), "w"));
        settings.max_in_flight = window.try_into().unwrap();
        let writer = writer(settings);
        for _ in 0..3 {
            let answer = publish(&writer, message("t", "x", QoS::AtLeastOnce)).await;
            assert_eq!(code(&answer), ReasonCode::SUCCESS);
        }
        within("close", writer.close()).await;
        goodbye_has_come(&broker).await;
        assert_eq!(
            story(&broker),
            [
                "will offline qos 1 retain true",
                "status/plant-7 online qos 1 retain true",
                "t x qos 1 retain false",
                "t x qos 1 retain false",
                "t x qos 1 retain false",
                "status/plant-7 offline qos 1 retain true",
                "disconnect 0",
            ]
        );
        // The status messages do not count as messages that the session carries.
        assert_eq!((writer.stats().admitted, writer.stats().answered), (3, 3));
    }
}

#[tokio::test]
async fn the_will_waits_a_moment_and_the_session_with_it() {
    let broker = ScriptedBroker::accepting().await;
    let mut config = with_status(config(broker.port(), "w"));
    config.kind = bridge_transport::SessionKind::Ephemeral;
    let writer = writer(config);
    up(&writer, 0).await;
    let connect = broker.connects().remove(0);
    assert!(connect.clean_start);
    // This is long enough to delay the will, and to finish QoS 2 exchanges.
    assert!(
        connect
            .properties
            .contains(&RawProperty::SessionExpiry(300))
    );
    let will = connect.will.unwrap();
    assert!(will.properties.contains(&RawProperty::WillDelay(5)));
}

#[tokio::test]
async fn after_quick_reconnects_the_status_is_online() {
    let broker = Mosquitto::start().await;
    for protocol in [Protocol::V5, Protocol::V311] {
        let proxy = Proxy::start(broker.port()).await;
        let mut settings = with_status(config(proxy.port(), "w"));
        settings.protocol = protocol;
        let first = writer(settings.clone());
        for cut in 0..10 {
            let epoch = up(&first, cut).await;
            assert_eq!(epoch, cut + 1);
            // The connection is lost during the birth message, or after it.
            if cut % 2 == 0 {
                publish(&first, message("t", "x", QoS::AtLeastOnce)).await;
            }
            proxy.cut(if cut % 3 == 0 {
                CutMode::Finish
            } else {
                CutMode::Reset
            });
        }
        up(&first, 10).await;
        publish(&first, message("t", "x", QoS::AtLeastOnce)).await;
        // Longer than the delay of a will.
        tokio::time::sleep(Duration::from_secs(7)).await;
        assert_eq!(retained(&broker).await, "online", "{protocol}");
        within("close", first.close()).await;
        becomes(&broker, "offline").await;

        // The session is gone without a DISCONNECT, so the broker publishes the will.
        let second = writer(settings);
        up(&second, 0).await;
        publish(&second, message("t", "x", QoS::AtLeastOnce)).await;
        assert_eq!(retained(&broker).await, "online", "{protocol}");
        drop(second);
        proxy.cut(CutMode::Reset);
        becomes(&broker, "offline").await;
    }
}

#[tokio::test]
async fn a_client_that_takes_over_its_own_half_open_connection_is_online() {
    let broker = Mosquitto::start().await;
    let proxy = Proxy::start(broker.port()).await;
    let first = writer(with_status(config(proxy.port(), "w")));
    up(&first, 0).await;
    becomes(&broker, "online").await;
    // The broker does not notice that the first connection is lost.
    proxy.stall();
    drop(first);
    let second = writer(with_status(config(broker.port(), "w")));
    up(&second, 0).await;
    publish(&second, message("t", "x", QoS::AtLeastOnce)).await;
    assert_eq!(retained(&broker).await, "online");
    proxy.cut(CutMode::Reset);
    tokio::time::sleep(Duration::from_secs(7)).await;
    assert_eq!(retained(&broker).await, "online");
}

#[tokio::test]
async fn an_old_will_that_comes_late_does_not_have_the_last_word() {
    let broker = Mosquitto::start().await;
    let writer = writer(with_status(config(broker.port(), "w")));
    up(&writer, 0).await;
    becomes(&broker, "online").await;
    // Like a broker that publishes the will of the last connection late.
    let mut late = RawClient::connect(broker.port(), "late").await.unwrap();
    let will = RawPublish::new(TOPIC, "offline").qos(1).retained();
    late.publish(will).await.unwrap();
    assert_eq!(retained(&broker).await, "offline");
    becomes(&broker, "online").await;
}

#[tokio::test]
async fn a_session_that_is_only_read_from_says_it_on_its_reading_connection() {
    let broker = ScriptedBroker::accepting().await;
    let reader = reader(with_status(config(broker.port(), "r")), "t");
    subscribed(&reader).await;
    within("close", reader.close()).await;
    goodbye_has_come(&broker).await;
    assert_eq!(
        story(&broker),
        [
            "will offline qos 1 retain true",
            "status/plant-7 online qos 1 retain true",
            "subscribe",
            "status/plant-7 offline qos 1 retain true",
            "disconnect 0",
        ]
    );
}

#[tokio::test]
async fn a_reader_that_only_comes_again_leaves_its_will_with_the_broker() {
    let behaviour = Behaviour::new()
        .connacks(|_| RawConnAck::with_session(true))
        .after_subscribe([RawPublish::new("t", "x").qos(1).id(1)]);
    for (protocol, expected) in [
        (Protocol::V5, &["disconnect 4"][..]),
        (
            Protocol::V311,
            &["status/plant-7 offline qos 1 retain true", "disconnect 0"],
        ),
    ] {
        let broker = ScriptedBroker::behaving(behaviour.clone()).await;
        let mut settings = with_status(config(broker.port(), "r"));
        settings.protocol = protocol;
        let reader = MqttReader::start_tuned(
            settings,
            vec![subscription("t", QoS::AtLeastOnce)],
            clock(),
            ReaderTuning {
                leave_pacing: Duration::from_millis(100),
                ..ReaderTuning::default()
            },
        );
        crate::common::next(&reader).await.acknowledge.leave();
        assert_eq!(take(&reader).await.payload, "x", "it comes again");
        let story = story(&broker);
        let expected = [&["subscribe"][..], expected, &["will offline"]].concat();
        let told = story.windows(expected.len()).any(|window| {
            let mut pairs = window.iter().zip(&expected);
            pairs.all(|(told, expected)| told.starts_with(expected))
        });
        assert!(told, "{expected:?} in {story:?}");
    }
}

#[tokio::test]
async fn a_broker_that_lets_nobody_in_with_such_a_will_gets_another() {
    let broker = ScriptedBroker::start(|mut connection| async move {
        let connect = connection.expect_connect().await;
        let will = connect.will.unwrap();
        let code = if will.retain {
            0x9A
        } else if will.qos > 0 {
            0x9B
        } else {
            0x00
        };
        let connack = RawConnAck {
            code,
            properties: vec![RawProperty::RetainAvailable(0), RawProperty::MaximumQos(0)],
            ..RawConnAck::default()
        };
        connection.send_packet(&RawPacket::ConnAck(connack)).await;
        if code == 0 {
            connection.behave(&Behaviour::new()).await;
        }
    })
    .await;
    let writer = writer(with_status(config(broker.port(), "w")));
    let admitted = admit(&writer, message("t", "x", QoS::AtMostOnce)).await;
    within("written", admitted).await;
    within("close", writer.close()).await;
    goodbye_has_come(&broker).await;
    assert_eq!(
        story(&broker),
        [
            "will offline qos 1 retain true",
            "will offline qos 1 retain false",
            "will offline qos 0 retain false",
            "status/plant-7 online qos 0 retain false",
            "t x qos 0 retain false",
            "status/plant-7 offline qos 0 retain false",
            "disconnect 0",
        ]
    );
}

#[tokio::test]
async fn without_what_is_local_a_session_does_not_take_its_own_status() {
    let broker = Mosquitto::start().await;
    for (no_local, expected) in [(false, TOPIC), (true, "other")] {
        let mut all = subscription("#", QoS::AtLeastOnce);
        all.no_local = no_local;
        let settings = with_status(config(broker.port(), "r"));
        let reader = MqttReader::start(settings, vec![all], clock());
        subscribed(&reader).await;
        let mut other = RawClient::connect(broker.port(), "other").await.unwrap();
        other
            .publish(RawPublish::new("other", "x").qos(1))
            .await
            .unwrap();
        assert_eq!(
            take(&reader).await.topic.as_str(),
            expected,
            "no_local: {no_local}"
        );
        within("close", reader.close()).await;
    }
}

/// With `max_queued_messages 0`, Mosquitto closes the connection after each denied publish.
#[tokio::test]
async fn i06_a_status_topic_that_the_broker_refuses_by_closing_does_not_cost_the_session() {
    let broker = Mosquitto::builder()
        .denying(TOPIC)
        .max_queued_messages(0)
        .start()
        .await;
    for protocol in [Protocol::V5, Protocol::V311] {
        let mut settings = with_status(config(broker.port(), &format!("w-{protocol}")));
        settings.protocol = protocol;
        let writer = writer(settings);
        let mut settings = with_status(config(broker.port(), &format!("r-{protocol}")));
        settings.protocol = protocol;
        let reader = reader(settings, "a");
        subscribed(&reader).await;
        for n in 0..20 {
            let answer = publish(&writer, message("a", n.to_string(), QoS::AtLeastOnce)).await;
            assert_eq!(code(&answer), ReasonCode::SUCCESS);
            assert_eq!(&take(&reader).await.payload[..], n.to_string().as_bytes());
        }
        assert!(writer.stats().connects <= 4, "{:?}", writer.stats());
        assert!(reader.stats().connects <= 4, "{:?}", reader.stats());
        within("close", async {
            writer.close().await;
            reader.close().await;
        })
        .await;
    }
}

/// Some brokers check the topic of the will when a client connects, and refuse clients that may not
/// publish there.
#[tokio::test]
async fn a_session_whose_will_is_refused_connects_without() {
    let broker = ScriptedBroker::start(|mut connection| async move {
        let connect = connection.expect_connect().await;
        if connect.will.is_some() {
            let refusal = RawConnAck {
                code: 0x87,
                ..RawConnAck::default()
            };
            connection.send_packet(&RawPacket::ConnAck(refusal)).await;
            return;
        }
        connection.connack(&[]).await;
        connection.behave(&Behaviour::new()).await;
    })
    .await;
    let writer = writer(with_status(config(broker.port(), "w")));
    let answer = publish(&writer, message("t", "x", QoS::AtLeastOnce)).await;
    assert_eq!(code(&answer), ReasonCode::SUCCESS);
    let sent = broker.publishes();
    assert_eq!(sent.len(), 1, "and without its birth: {sent:?}");
    // The will is tried once more.
    up(&writer, 1).await;
    assert_eq!((broker.connections(), broker.publish_count()), (4, 1));
}

#[tokio::test]
async fn an_offline_message_of_qos_0_is_confirmed_before_a_clean_stop() {
    let broker =
        ScriptedBroker::behaving(Behaviour::new().connack([RawProperty::MaximumQos(0)])).await;
    let settings = with_status(config(broker.port(), "w"));
    let writer = writer(settings);
    publish(&writer, message("t", "x", QoS::AtMostOnce)).await;
    within("close", writer.close()).await;
    assert_eq!(broker.publish_count(), 3);
    assert_eq!(writer.stats().unconfirmed_qos0, 0);
}

#[tokio::test]
async fn i36_the_status_is_online_after_the_line_has_broken_on_three_birth_messages() {
    let broker = ScriptedBroker::start(|mut connection| async move {
        connection.accept(&[]).await;
        if connection.number() < 3 {
            connection.expect_publish().await;
            return connection.reset();
        }
        connection.behave(&Behaviour::new()).await;
    })
    .await;
    let writer = writer(with_status(config(broker.port(), "w")));
    wait_until("a fourth birth", DEADLINE, || broker.publish_count() == 4).await;
    assert_eq!(broker.connections(), 4);
    assert_eq!(writer.stats().connection_losses, 3);
}

#[tokio::test]
async fn i36_a_login_that_was_refused_for_a_moment_costs_neither_the_will_nor_the_status() {
    let behaviour = Behaviour::new().connacks(|number| RawConnAck {
        code: if number == 0 { 0x87 } else { 0 },
        ..RawConnAck::default()
    });
    let broker = ScriptedBroker::behaving(behaviour).await;
    let _writer = writer(with_status(config(broker.port(), "w")));
    wait_until("the birth", DEADLINE, || broker.publish_count() == 1).await;
    let wills = broker.connects().into_iter().map(|it| it.will.is_some());
    assert_eq!(wills.collect::<Vec<_>>(), [true, false, true]);
}
