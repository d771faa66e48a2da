//! The session respects the values in the CONNACK, and logs them.

use std::time::Duration;

use bridge_core::{AdmissionError, LocalRefusal, QoS, ReasonCode, Sink, Source, SourceState};
use bridge_testkit::{
    Behaviour, CutMode, Proxy, RawConnAck, RawDisconnect, RawPacket, RawProperty, ScriptedBroker,
    wait_until,
};
use bridge_transport::{MqttReader, QosUnavailable, RetainUnavailable};

use crate::common::{
    DEADLINE, admit, code, config, message, publish, reader, subscribed, subscription, up, within,
    writer,
};
use crate::lines::Lines;
use crate::world::{accepting, behaving, clock};

#[tokio::test(start_paused = true)]
async fn a_retained_message_loses_its_flag_by_policy_and_is_counted() {
    let lines = Lines::listen();
    let broker = behaving(Behaviour::new().connack([RawProperty::RetainAvailable(0)]));
    let mut settings = config(broker.port(), "w");
    settings.retain_unavailable = RetainUnavailable::Strip;
    let writer = writer(settings);
    for _ in 0..3 {
        let mut retained = message("t", "x", QoS::AtLeastOnce);
        retained.retain = true;
        let answer = publish(&writer, retained).await;
        assert_eq!(code(&answer), ReasonCode::SUCCESS);
    }
    publish(&writer, message("t", "x", QoS::AtLeastOnce)).await;
    let flags = broker.publishes().into_iter().map(|p| p.publish.retain);
    assert_eq!(flags.collect::<Vec<_>>(), [false; 4]);
    let stats = writer.stats();
    assert_eq!((stats.retain_stripped, stats.qos_downgraded), (3, 0));
    assert_eq!(lines.names(), ["session_connected", "message_adapted"]);
    assert_eq!(broker.connections(), 1);
}

#[tokio::test(start_paused = true)]
async fn without_retain_support_a_retained_message_is_refused_locally_by_default() {
    let broker = behaving(Behaviour::new().connack([RawProperty::RetainAvailable(0)]));
    let writer = writer(config(broker.port(), "w"));
    up(&writer, 0).await;
    for _ in 0..20 {
        let mut retained = message("t", "x", QoS::AtLeastOnce);
        retained.retain = true;
        match writer.publish(retained.into()).await {
            Err(AdmissionError::Refused(LocalRefusal::RetainUnavailable)) => {}
            Err(other) => panic!("{other:?}"),
            Ok(_) => panic!("it was admitted"),
        }
        publish(&writer, message("t", "x", QoS::AtLeastOnce)).await;
    }
    assert_eq!((broker.connections(), broker.publish_count()), (1, 20));
}

#[tokio::test(start_paused = true)]
async fn a_qos_that_the_broker_does_not_take_is_lowered_by_policy_and_counted() {
    for maximum in [0, 1] {
        let broker = behaving(Behaviour::new().connack([RawProperty::MaximumQos(maximum)]));
        let mut settings = config(broker.port(), "w");
        settings.qos_unavailable = QosUnavailable::Downgrade;
        let writer = writer(settings);
        for qos in [QoS::AtMostOnce, QoS::AtLeastOnce, QoS::ExactlyOnce] {
            let answer = publish(&writer, message("t", "x", qos)).await;
            assert_eq!(code(&answer), ReasonCode::SUCCESS);
        }
        wait_until("all are received", DEADLINE, || broker.publish_count() == 3).await;
        let sent = broker.publishes().into_iter().map(|p| p.publish.qos);
        let expected = [0, 1.min(maximum), maximum];
        assert_eq!(sent.collect::<Vec<_>>(), expected);
        assert_eq!(writer.stats().qos_downgraded, 2 - u64::from(maximum));
    }
}

#[tokio::test(start_paused = true)]
async fn a_large_message_that_waited_is_refused_by_the_smaller_maximum_of_the_next_connection() {
    let broker = behaving(Behaviour::new().connacks(|connection| RawConnAck {
        properties: vec![
            RawProperty::MaximumPacketSize(if connection == 0 { 10_000 } else { 500 }),
            RawProperty::ReceiveMaximum(1),
        ],
        ..RawConnAck::default()
    }));
    let proxy = Proxy::start(broker.port()).await;
    let writer = writer(config(proxy.port(), "w"));
    let large = || message("t", vec![0; 5_000], QoS::AtLeastOnce);
    let answer = publish(&writer, large()).await;
    assert_eq!(code(&answer), ReasonCode::SUCCESS);
    // One message is in flight and fills the window, and the other one waits.
    proxy.stall();
    let first = admit(&writer, large()).await;
    let waiting = writer.publish(large().into());
    proxy.cut(CutMode::Reset);
    proxy.resume();
    assert!(matches!(waiting.await, Err(AdmissionError::Unavailable)));
    within("told", first).await;
    up(&writer, 1).await;
    assert!(matches!(
        writer.publish(large().into()).await,
        Err(AdmissionError::Refused(LocalRefusal::PacketTooLarge {
            maximum: 500,
            ..
        }))
    ));
    let answer = publish(&writer, message("t", "small", QoS::AtLeastOnce)).await;
    assert_eq!(code(&answer), ReasonCode::SUCCESS);
    assert_eq!(broker.connections(), 2);
}

#[tokio::test(start_paused = true)]
async fn the_server_keep_alive_is_used_and_reported() {
    let lines = Lines::listen();
    let broker = behaving(Behaviour::new().connack([RawProperty::ServerKeepAlive(1)]));
    let mut settings = config(broker.port(), "w");
    settings.keep_alive = Duration::from_secs(600);
    let writer = writer(settings);
    up(&writer, 0).await;
    wait_until("it pings as the broker wants", DEADLINE, || {
        let packets = broker.packets();
        packets
            .iter()
            .any(|(_, packet)| *packet == RawPacket::PingReq)
    })
    .await;
    assert_eq!(lines.names(), ["session_connected", "session_terms"]);
}

#[tokio::test(start_paused = true)]
async fn an_assigned_client_id_is_reported_and_reused() {
    let broker = behaving(Behaviour::new().connacks(|connection| {
        RawConnAck {
            properties: (connection == 0)
                .then(|| RawProperty::AssignedClientId("auto-17".to_owned()))
                .into_iter()
                .collect(),
            ..RawConnAck::default()
        }
    }));
    let proxy = Proxy::start(broker.port()).await;
    let writer = writer(config(proxy.port(), ""));
    up(&writer, 0).await;
    wait_until("the id is known", DEADLINE, || {
        writer.client_id() == "auto-17"
    })
    .await;
    proxy.cut(CutMode::Finish);
    up(&writer, 1).await;
    let ids = broker.connects().into_iter().map(|c| c.client_id);
    assert_eq!(ids.collect::<Vec<_>>(), ["", "auto-17"]);
}

#[tokio::test(start_paused = true)]
async fn an_unrequested_assigned_client_id_is_logged_once_and_ignored() {
    let lines = Lines::listen();
    // The broker assigns another client id to each connection.
    let broker = behaving(Behaviour::new().connacks(|connection| RawConnAck {
        properties: vec![RawProperty::AssignedClientId(format!("auto-{connection}"))],
        ..RawConnAck::default()
    }));
    let proxy = Proxy::start(broker.port()).await;
    let writer = writer(config(proxy.port(), "ours"));
    for epoch in 0..3 {
        up(&writer, epoch).await;
        let answer = publish(&writer, message("t", "x", QoS::AtLeastOnce)).await;
        assert_eq!(code(&answer), ReasonCode::SUCCESS);
        proxy.cut(CutMode::Finish);
    }
    up(&writer, 3).await;
    let ids = broker.connects().into_iter().map(|c| c.client_id);
    assert_eq!(ids.collect::<Vec<_>>(), ["ours"; 4]);
    assert_eq!(writer.client_id(), "ours");
    assert_eq!(lines.levels("session_terms").len(), 1, "{}", lines.text());
}

#[tokio::test(start_paused = true)]
async fn a_server_reference_is_reported_and_not_followed() {
    let lines = Lines::listen();
    let other = accepting();
    let reference = format!("127.0.0.1:{}", other.port());
    let broker = ScriptedBroker::in_memory({
        let reference = reference.clone();
        move |mut connection| {
            let properties = vec![
                RawProperty::ServerReference(reference.clone()),
                RawProperty::ReasonString("moving house".to_owned()),
            ];
            async move {
                connection.expect_connect().await;
                match connection.number() {
                    0 => {
                        connection.connack(&[]).await;
                        let disconnect = RawDisconnect {
                            code: 0x9C,
                            properties,
                        };
                        connection
                            .send_packet(&RawPacket::Disconnect(disconnect))
                            .await;
                    }
                    1..4 => {
                        let connack = RawConnAck {
                            code: 0x9D,
                            properties,
                            ..RawConnAck::default()
                        };
                        connection.send_packet(&RawPacket::ConnAck(connack)).await;
                    }
                    _ => {
                        connection.connack(&[]).await;
                        connection.until_closed().await;
                    }
                }
            }
        }
    });
    let writer = writer(config(broker.port(), "w"));
    up(&writer, 1).await;
    assert_eq!(other.connections(), 0);
    assert_eq!(
        lines.names(),
        [
            "session_connected",
            "session_redirected",
            "session_connection_lost",
            "session_redirected",
            "session_connect_failed",
            "session_connected"
        ]
    );
    let text = lines.text();
    assert!(text.contains(&reference), "{text}");
    assert!(text.contains("server_moved, “moving house”"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn a_filter_that_the_broker_does_not_serve_is_refused_and_not_sent() {
    let broker = behaving(Behaviour::new().connack([
        RawProperty::WildcardAvailable(0),
        RawProperty::SharedAvailable(0),
    ]));
    let filters = ["a/#", "$share/g/b", "c"].map(|f| subscription(f, QoS::AtLeastOnce));
    let reader = MqttReader::start(config(broker.port(), "r"), filters.to_vec(), clock());
    wait_until("it is known", DEADLINE, || {
        // The reader refuses these two itself, before the broker has read its SUBSCRIBE.
        reader.stats().refused_subscriptions == 2 && !asked_for(&broker).is_empty()
    })
    .await;
    let refused = reader.refused_subscriptions().into_iter();
    let refused: Vec<_> = refused
        .map(|r| (r.subscription.filter.as_str().to_owned(), r.code.get()))
        .collect();
    assert_eq!(
        refused,
        [("a/#".to_owned(), 0xA2), ("$share/g/b".to_owned(), 0x9E)]
    );
    assert_eq!(reader.state(), SourceState::Connected);
    assert_eq!(asked_for(&broker), [("c".to_owned(), 0b01_1001)]);
}

#[tokio::test(start_paused = true)]
async fn a_filter_that_is_granted_at_a_lower_qos_is_told_and_counted() {
    let broker = behaving(Behaviour::new().suback(|filter| match filter {
        "low" => 0,
        _ => 2,
    }));
    let filters = ["low", "high"].map(|f| subscription(f, QoS::ExactlyOnce));
    let reader = MqttReader::start(config(broker.port(), "r"), filters.to_vec(), clock());
    subscribed(&reader).await;
    let [downgraded] = &reader.downgraded_subscriptions()[..] else {
        panic!("one is: {:?}", reader.downgraded_subscriptions());
    };
    assert_eq!(downgraded.subscription.filter.as_str(), "low");
    assert_eq!(downgraded.granted, QoS::AtMostOnce);
    assert_eq!(reader.stats().downgraded_subscriptions, 1);
}

#[tokio::test(start_paused = true)]
async fn no_local_is_requested_where_it_is_allowed() {
    let broker = accepting();
    let filters = ["a", "$share/g/a"].map(|filter| {
        let mut subscription = subscription(filter, QoS::AtLeastOnce);
        subscription.no_local = true;
        subscription
    });
    let reader = MqttReader::start(config(broker.port(), "r"), filters.to_vec(), clock());
    subscribed(&reader).await;
    assert_eq!(
        asked_for(&broker),
        [
            ("a".to_owned(), 0b01_1101),
            ("$share/g/a".to_owned(), 0b01_1001)
        ]
    );
    within("close", reader.close()).await;
}

#[tokio::test(start_paused = true)]
async fn a_shorter_session_expiry_of_the_broker_is_reported() {
    let lines = Lines::listen();
    let broker = behaving(Behaviour::new().connack([RawProperty::SessionExpiry(60)]));
    let reader = reader(config(broker.port(), "r"), "t");
    subscribed(&reader).await;
    assert_eq!(lines.names(), ["session_connected", "session_terms"]);
}

/// The requested filters, with their options.
fn asked_for(broker: &ScriptedBroker) -> Vec<(String, u8)> {
    let packets = broker.packets().into_iter();
    packets
        .filter_map(|(_, packet)| match packet {
            RawPacket::Subscribe(subscribe) => Some(subscribe.filters),
            _ => None,
        })
        .flatten()
        .collect()
}
