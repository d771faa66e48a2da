//! Sessions with MQTT 3.1.1 at a real broker: what works as with MQTT 5, and what is lost.

use bridge_core::{Message, PayloadFormat, Properties, QoS, ReasonCode, Sink, Source};
use bridge_testkit::{Mosquitto, RawClient, RawProperty, RawPublish};
use bridge_transport::MqttReader;

use crate::acknowledgements::comes_to_the_restarted_process;
use crate::common::{
    DEADLINE, code, config_311, message, publish, reader, subscribed, subscription, take, writer,
};
use crate::resuming::{leaves_nothing_behind, restarts_and_loses_nothing};
use crate::world::{clock, gone};

const ALL: [QoS; 3] = [QoS::AtMostOnce, QoS::AtLeastOnce, QoS::ExactlyOnce];

fn with_properties(qos: QoS) -> Message {
    let mut message = message("t", format!("{qos:?}"), qos);
    message.properties = Properties {
        payload_format: Some(PayloadFormat::Utf8),
        message_expiry: Some(60),
        content_type: Some("text/plain".to_owned()),
        user_properties: vec![("a".to_owned(), "b".repeat(300))].into(),
        ..Properties::default()
    };
    message
}

#[tokio::test]
async fn messages_of_every_qos_reach_mosquitto_without_their_properties() {
    let broker = Mosquitto::start().await;
    let mut sink = RawClient::connect(broker.port(), "sink").await.unwrap();
    sink.subscribe(&[("t", 2)]).await.unwrap();
    let writer = writer(config_311(broker.port(), "w"));
    for qos in ALL {
        let answer = publish(&writer, with_properties(qos)).await;
        assert_eq!(code(&answer), ReasonCode::SUCCESS);
        let plain = publish(&writer, message("t", "plain", qos)).await;
        assert_eq!(code(&plain), ReasonCode::SUCCESS);
    }
    for qos in ALL {
        for payload in [format!("{qos:?}"), "plain".to_owned()] {
            let received = sink.recv(DEADLINE).await.unwrap();
            assert_eq!(received.payload, payload.as_bytes());
            assert_eq!(received.qos, qos as u8);
            assert_eq!(received.properties, []);
        }
    }
    let stats = writer.stats();
    assert_eq!((stats.properties_lost, stats.answered), (3, 6));
    writer.close().await;
    gone(&broker, "w", 1).await;
    assert!(broker.log().contains("(p2, c0, k"), "{}", broker.log());
}

#[tokio::test]
async fn messages_of_every_qos_come_from_mosquitto() {
    let broker = Mosquitto::start().await;
    let reader = reader(config_311(broker.port(), "r"), "#");
    subscribed(&reader).await;
    let mut source = RawClient::connect(broker.port(), "source").await.unwrap();
    for size in [0, 1, 124, 125, 16_378, 16_379, 100_000] {
        for qos in ALL {
            let sent = RawPublish::new("t", vec![7; size])
                .qos(qos as u8)
                .with(RawProperty::user("a", "b"));
            source.publish(sent).await.unwrap();
            let received = take(&reader).await;
            assert_eq!(received.payload, vec![7; size]);
            assert_eq!((received.qos, received.retain), (qos, false));
            assert_eq!(received.properties, Properties::default());
        }
    }
    assert_eq!(reader.stats().received, 21);
    reader.close().await;
    gone(&broker, "r", 1).await;
    assert!(broker.log().contains("(p2, c0, k"), "{}", broker.log());
}

#[tokio::test]
async fn i07_a_restarted_process_gets_what_it_did_not_acknowledge_and_what_came_meanwhile() {
    comes_to_the_restarted_process(config_311).await;
}

#[tokio::test]
async fn a_broker_that_restarts_with_its_memory_loses_nothing() {
    restarts_and_loses_nothing(config_311).await;
}

#[tokio::test]
async fn filters_that_are_configured_no_more_end_at_the_broker() {
    let state = bridge_transport::SessionState::default();
    let broker = Mosquitto::start().await;
    let settings = config_311(broker.port(), "r");
    let reading = |filters: &[&str]| {
        let filters = filters.iter().map(|f| subscription(f, QoS::AtLeastOnce));
        let (wanted, tuning) = (
            filters.collect::<Vec<_>>().into(),
            bridge_transport::ReaderTuning::default(),
        );
        MqttReader::start_with_state(
            settings.clone(),
            wanted,
            clock(),
            tuning,
            None,
            state.clone(),
        )
    };
    let first = reading(&["kept", "dropped/#", "dropped"]);
    subscribed(&first).await;
    first.close().await;
    gone(&broker, "r", 1).await;
    let second = reading(&["kept"]);
    subscribed(&second).await;
    assert_eq!(second.stats().leftover_subscriptions, 2);
    let mut source = RawClient::connect(broker.port(), "source").await.unwrap();
    for topic in ["dropped/1", "dropped", "kept"] {
        source.publish(RawPublish::new(topic, topic)).await.unwrap();
    }
    assert_eq!(take(&second).await.payload, "kept");
}

#[tokio::test]
async fn an_ephemeral_session_leaves_nothing_behind() {
    leaves_nothing_behind(config_311).await;
}

#[tokio::test]
async fn a_message_that_is_not_permitted_is_acknowledged_and_lost() {
    let broker = Mosquitto::builder()
        .acl("topic read #\ntopic write open/#\n")
        .start()
        .await;
    let mut sink = RawClient::connect(broker.port(), "sink").await.unwrap();
    sink.subscribe(&[("#", 2)]).await.unwrap();
    let writer = writer(config_311(broker.port(), "w"));
    for qos in [QoS::AtLeastOnce, QoS::ExactlyOnce] {
        let denied = publish(&writer, message("closed/1", "x", qos)).await;
        assert_eq!(code(&denied), ReasonCode::SUCCESS, "this is what is lost");
        publish(&writer, message("open/1", "x", qos)).await;
        assert_eq!(sink.recv(DEADLINE).await.unwrap().topic, "open/1");
    }
}

#[tokio::test]
async fn only_what_comes_with_a_new_subscription_has_the_retain_flag() {
    let broker = Mosquitto::start().await;
    let writer = writer(config_311(broker.port(), "w"));
    let mut retained = message("t", "kept", QoS::AtLeastOnce);
    retained.retain = true;
    publish(&writer, retained.clone()).await;
    let reader = reader(config_311(broker.port(), "r"), "t");
    let first = take(&reader).await;
    assert_eq!((first.retain, &first.payload[..]), (true, &b"kept"[..]));
    retained.payload = "live".into();
    publish(&writer, retained).await;
    let published = take(&reader).await;
    assert_eq!(
        (published.retain, &published.payload[..]),
        (false, &b"live"[..])
    );
}
