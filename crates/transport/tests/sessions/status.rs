//! The status of a session: birth message, will and farewell.

use std::time::Duration;

use bridge_core::{QoS, ReasonCode, Sink, Source};
use bridge_testkit::{
    Behaviour, RawConnAck, RawPacket, RawProperty, RawPublish, ScriptedBroker, wait_until,
};
use bridge_transport::{MqttReader, Protocol, ReaderTuning};

use crate::common::{
    DEADLINE, admit, code, config, message, publish, reader, subscribed, subscription, take, up,
    with_status, within, writer,
};
use crate::world::{accepting, behaving, clock};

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

#[tokio::test(start_paused = true)]
async fn the_birth_goes_before_everything_and_the_offline_message_before_the_disconnect() {
    for window in [1, 100] {
        let broker = accepting();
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

#[tokio::test(start_paused = true)]
async fn the_connect_has_a_will_delay_and_a_session_expiry_that_covers_it() {
    let broker = accepting();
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

#[tokio::test(start_paused = true)]
async fn a_source_only_session_publishes_its_status_on_its_reading_connection() {
    let broker = accepting();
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

#[tokio::test(start_paused = true)]
async fn a_planned_reconnect_disconnects_with_the_will_or_publishes_offline_on_3_1_1() {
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
        let broker = behaving(behaviour.clone());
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

#[tokio::test(start_paused = true)]
async fn a_refused_will_is_retried_without_retain_and_with_a_lower_qos() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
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
    });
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

/// Some brokers check the topic of the will when a client connects, and refuse clients that may not
/// publish there.
#[tokio::test(start_paused = true)]
async fn a_session_whose_will_is_refused_connects_without() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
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
    });
    let writer = writer(with_status(config(broker.port(), "w")));
    let answer = publish(&writer, message("t", "x", QoS::AtLeastOnce)).await;
    assert_eq!(code(&answer), ReasonCode::SUCCESS);
    let sent = broker.publishes();
    assert_eq!(sent.len(), 1, "and without its birth: {sent:?}");
    // The will is tried once more.
    up(&writer, 1).await;
    assert_eq!((broker.connections(), broker.publish_count()), (4, 1));
}

#[tokio::test(start_paused = true)]
async fn an_offline_message_of_qos_0_is_confirmed_before_a_clean_stop() {
    let broker = behaving(Behaviour::new().connack([RawProperty::MaximumQos(0)]));
    let settings = with_status(config(broker.port(), "w"));
    let writer = writer(settings);
    publish(&writer, message("t", "x", QoS::AtMostOnce)).await;
    within("close", writer.close()).await;
    assert_eq!(broker.publish_count(), 3);
    assert_eq!(writer.stats().unconfirmed_qos0, 0);
}

#[tokio::test(start_paused = true)]
async fn i36_the_status_is_online_after_the_line_has_broken_on_three_birth_messages() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        connection.accept(&[]).await;
        if connection.number() < 3 {
            connection.expect_publish().await;
            return connection.reset();
        }
        connection.behave(&Behaviour::new()).await;
    });
    let writer = writer(with_status(config(broker.port(), "w")));
    wait_until("a fourth birth", DEADLINE, || broker.publish_count() == 4).await;
    assert_eq!(broker.connections(), 4);
    assert_eq!(writer.stats().connection_losses, 3);
}

#[tokio::test(start_paused = true)]
async fn i36_a_login_that_was_refused_for_a_moment_costs_neither_the_will_nor_the_status() {
    let behaviour = Behaviour::new().connacks(|number| RawConnAck {
        code: if number == 0 { 0x87 } else { 0 },
        ..RawConnAck::default()
    });
    let broker = behaving(behaviour);
    let _writer = writer(with_status(config(broker.port(), "w")));
    wait_until("the birth", DEADLINE, || broker.publish_count() == 1).await;
    let wills = broker.connects().into_iter().map(|it| it.will.is_some());
    assert_eq!(wills.collect::<Vec<_>>(), [true, false, true]);
}

/// A broker may publish the will of the last connection late, and this must not be the last word.
#[tokio::test(start_paused = true)]
async fn each_connection_has_a_birth_message_and_repeats_it_once_after_the_delay_of_a_will() {
    let broker = accepting();
    let writer = writer(with_status(config(broker.port(), "w")));
    for epoch in 0..3 {
        up(&writer, epoch).await;
        let births = || {
            let told = story(&broker).into_iter();
            told.filter(|it| it == "status/plant-7 online qos 1 retain true")
                .count() as u64
                - 2 * epoch
        };
        for (pause, expected) in [(9_990, 1), (20, 2), (3_600_000, 2)] {
            tokio::time::sleep(Duration::from_millis(pause)).await;
            assert_eq!(births(), expected, "connection {epoch}, after {pause} ms");
        }
        broker.reset_all();
    }
}
