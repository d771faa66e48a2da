//! Payload, topic and properties of a message arrive unchanged.

use bridge_testkit::{Behaviour, RawProperty, RawPublish, ScriptedBroker, TestConfig};

use crate::fixture::{Bridge, Fixture, TIMEOUT, assert_no_more, eventually};

/// Sends messages through the bridge, and returns what arrives.
async fn cross(messages: &[RawPublish]) -> Vec<RawPublish> {
    let env = Fixture::start(|config| config).await;
    let mut subscriber = env.subscriber().await;
    env.publish(messages.iter().cloned()).await;
    let arrived = subscriber.collect(messages.len(), TIMEOUT).await.unwrap();
    env.drained(messages.len() as u64).await;
    assert_no_more(env.destination.port(), &mut subscriber).await;
    arrived.into_iter().map(without_mark).collect()
}

/// The message without the one property that the bridge adds.
fn without_mark(mut message: RawPublish) -> RawPublish {
    let is_mark = |it: &mut _| matches!(it, RawProperty::User((name, _)) if name == "bridge-via");
    assert_eq!(message.properties.extract_if(.., is_mark).count(), 1);
    message
}

fn user_properties(message: &RawPublish) -> Vec<(String, String)> {
    let properties = message.properties.iter();
    properties
        .filter_map(|property| match property {
            RawProperty::User(pair) => Some(pair.clone()),
            _ => None,
        })
        .collect()
}

#[tokio::test]
async fn every_property_of_mqtt_5_crosses() {
    let sent = RawPublish::new("sensors/1", "x")
        .with(RawProperty::PayloadFormat(1))
        .with(RawProperty::MessageExpiry(3_600))
        .with(RawProperty::ContentType(
            "application/json; charset=utf-8".into(),
        ))
        .with(RawProperty::ResponseTopic("answers/für/1".into()))
        .with(RawProperty::CorrelationData(vec![0, 255, 0, 1, 128].into()))
        .with(RawProperty::user("b", "2"))
        .with(RawProperty::user("a", "1"))
        .with(RawProperty::user("b", ""))
        .with(RawProperty::user("ключ", "値"));
    let [arrived] = <[RawPublish; 1]>::try_from(cross(std::slice::from_ref(&sent)).await).unwrap();
    assert_eq!(
        user_properties(&arrived),
        user_properties(&sent),
        "user properties keep their order, and names may come again"
    );
    for property in &sent.properties {
        match property {
            // Two brokers and the bridge each count down whole seconds.
            RawProperty::MessageExpiry(_) => {
                let left = arrived
                    .properties
                    .iter()
                    .find_map(|property| match property {
                        RawProperty::MessageExpiry(seconds) => Some(*seconds),
                        _ => None,
                    });
                assert!((3_570..=3_600).contains(&left.unwrap()), "{left:?}");
            }
            other => assert!(arrived.properties.contains(other), "{other:?} is missing"),
        }
    }
    assert_eq!(
        arrived.properties.len(),
        sent.properties.len(),
        "{arrived:?}"
    );
}

#[tokio::test]
async fn every_qos_and_every_payload_crosses() {
    let bytes: Vec<u8> = (0..=255).rev().cycle().take(5_000).collect();
    let large: Vec<u8> = (0..1 << 20)
        .map(|n: u32| (n >> 3).to_le_bytes()[0])
        .collect();
    let sent = [
        RawPublish::new("qos/0", "zero").qos(0),
        RawPublish::new("qos/1", "one").qos(1),
        RawPublish::new("qos/2", "two").qos(2),
        RawPublish::new("empty", ""),
        RawPublish::new("bytes", bytes),
        RawPublish::new("not/utf-8", vec![0xC3, 0x28, 0xFF, 0x00]),
        RawPublish::new("large", large),
        RawPublish::new("large/2", vec![7; 1 << 20]).qos(2),
    ];
    let arrived = cross(&sent).await;
    // A broker forwards a QoS 2 message only after PUBREL, so later messages may overtake it.
    for sent in &sent {
        let mut of_topic = arrived.iter().filter(|message| message.topic == sent.topic);
        let arrived = of_topic
            .next()
            .unwrap_or_else(|| panic!("no {}", sent.topic));
        assert_eq!(arrived.qos, sent.qos.max(1), "{}", sent.topic);
        assert!(arrived.payload == sent.payload, "{}", sent.topic);
        assert!(!arrived.retain);
    }
}

#[tokio::test]
async fn messages_of_qos_2_cross_once_and_in_order() {
    let sent: Vec<_> = (0..500)
        .map(|n| RawPublish::new("t", n.to_string()).qos(2))
        .collect();
    let arrived = cross(&sent).await;
    assert!(arrived.iter().all(|message| message.qos == 2));
    let payloads = |messages: &[RawPublish]| -> Vec<_> {
        messages
            .iter()
            .map(|message| message.payload.clone())
            .collect()
    };
    assert_eq!(payloads(&arrived), payloads(&sent));
}

#[tokio::test]
async fn long_and_unusual_topics_cross() {
    // A topic can have at most 65,535 bytes. Mosquitto accepts up to 200 levels.
    let long = format!("long/{}", "ä/".repeat(190)) + &"ö".repeat(32_000);
    let sent = [
        RawPublish::new(long, "long"),
        RawPublish::new("température/🌡/東京", "unicode"),
        RawPublish::new("/leading", "empty first level"),
        RawPublish::new("trailing/", "empty last level"),
        RawPublish::new("//", "three empty levels"),
        RawPublish::new("with space/and more", "white"),
        RawPublish::new("brace/{topic}/${HOME}", "not a template"),
        RawPublish::new("a.b$c", "dots and dollars"),
    ];
    let arrived = cross(&sent).await;
    let topics = |messages: &[RawPublish]| -> Vec<_> {
        messages
            .iter()
            .map(|message| message.topic.clone())
            .collect()
    };
    assert_eq!(topics(&arrived), topics(&sent));
    let payloads = arrived.iter().zip(&sent);
    assert!(payloads.into_iter().all(|(a, s)| a.payload == s.payload));
}

#[tokio::test]
async fn alias_and_subscription_identifier_stay_behind_and_all_else_crosses_in_order() {
    let kept = [
        RawProperty::PayloadFormat(1),
        RawProperty::ContentType("text/plain".into()),
        RawProperty::user("z", "1"),
        RawProperty::user("a", "2"),
        RawProperty::user("z", "3"),
    ];
    let mut named = RawPublish::new("a/b", "1").id(1);
    named.properties = kept.to_vec();
    let own = [
        RawProperty::SubscriptionId(268_435_455),
        RawProperty::TopicAlias(1),
    ];
    named.properties.splice(2..2, own);
    let mut aliased = RawPublish::new("", "2").id(2);
    aliased.properties = named.properties.clone();

    let source = Behaviour::new().after_subscribe([named, aliased]);
    let source = ScriptedBroker::behaving(source).await;
    let destination = ScriptedBroker::accepting().await;
    let config = TestConfig::between(source.url(), destination.url());
    let _bridge = Bridge::start(&config).await;
    let alias_maximum = source.connects()[0].property(|property| match property {
        RawProperty::TopicAliasMaximum(maximum) => Some(*maximum),
        _ => None,
    });
    assert!(
        alias_maximum > Some(0),
        "this broker may not use an alias: {alias_maximum:?}"
    );
    eventually("both arrive", || destination.publish_count() == 2).await;
    for (received, text) in destination.publishes().iter().zip(["1", "2"]) {
        let arrived = &without_mark(received.publish.clone());
        assert_eq!((arrived.topic.as_str(), arrived.text()), ("a/b", text));
        let pairs = [("z", "1"), ("a", "2"), ("z", "3")];
        let pairs = pairs.map(|(name, value)| (name.to_owned(), value.to_owned()));
        assert_eq!(user_properties(arrived), pairs);
        assert_eq!(arrived.properties.len(), kept.len(), "{arrived:?}");
        for property in &kept {
            assert!(
                arrived.properties.contains(property),
                "{property:?} is missing"
            );
        }
    }
}
