//! Generated messages go from one broker through the system to another broker.
#![expect(missing_docs, reason = "the name of a test says what it checks")]

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

use super::{ConformanceSetup, TIMEOUT};
use crate::systems::SystemUnderTest;
use crate::{RawClient, RawProperty, RawPublish};

const COUNT: usize = 300;
const EXPIRY: u32 = 3_600;
/// The options of a subscription: QoS 0, and Retain As Published.
const AS_PUBLISHED: u8 = 0b1000;
/// Texts are made of pieces that one of the systems refuses, changes or misreads.
const PIECES: [&str; 20] = [
    "",
    "a",
    "/",
    "/",
    " ",
    ".",
    "*",
    ">",
    "%",
    "%20",
    ":",
    "\"",
    "\\",
    "é",
    "😀",
    "=?base64?YQ==?=",
    "content-type",
    "Nats-Rollup",
    "CC",
    "payload",
];

/// The same numbers in each run.
struct Generator(u64);

impl Generator {
    fn below(&mut self, end: usize) -> usize {
        self.0 += 1;
        let random = BuildHasherDefault::<DefaultHasher>::default().hash_one(self.0);
        usize::try_from(random >> 32).unwrap() % end
    }

    fn text(&mut self) -> String {
        let pieces = self.below(5);
        (0..pieces)
            .map(|_| PIECES[self.below(PIECES.len())])
            .collect()
    }

    fn message(&mut self, number: usize) -> RawPublish {
        let mut message = RawPublish::new(format!("s{}", self.text()), number.to_string());
        message.retain = self.below(2) == 0;
        let bytes: Vec<_> = (0..self.below(9))
            .map(|_| u8::try_from(self.below(256)).unwrap())
            .collect();
        let mut properties = vec![
            RawProperty::PayloadFormat(1),
            RawProperty::MessageExpiry(EXPIRY),
            RawProperty::ContentType(format!("t{}", self.text())),
            RawProperty::ResponseTopic(format!("r{}", self.text())),
            RawProperty::CorrelationData([&[0][..], &bytes].concat().into()),
            RawProperty::user(&"long".repeat(100), "v"),
        ];
        properties.extend((0..4).map(|_| RawProperty::user(&self.text(), &self.text())));
        properties.retain(|_| self.below(2) == 0);
        message.properties = properties;
        message
    }
}

/// What has to be equal. Only user properties have an order, and the expiry counts down.
fn essence(message: &RawPublish) -> String {
    let properties = message.properties.iter().map(|property| match property {
        RawProperty::MessageExpiry(left) if (EXPIRY - 300..=EXPIRY).contains(left) => {
            "expiry".to_owned()
        }
        other => format!("{other:?}"),
    });
    let (pairs, mut others): (Vec<_>, Vec<_>) = properties.partition(|it| it.starts_with("User"));
    others.sort();
    let RawPublish {
        topic,
        payload,
        retain,
        ..
    } = message;
    format!("{topic:?} {payload:?} {retain} {pairs:?} {others:?}")
}

/// A bridge that reads all of `numbers` in the system, and a subscriber at its broker.
async fn way_back(program: &str, session: &str, binding: &str) -> (ConformanceSetup, RawClient) {
    let route = format!(
        "from: {{ session: other, topics: [numbers] }}, bindings: {{ out: {{ session: mqtt, {binding} }} }}"
    );
    let site = ConformanceSetup::start(program, session, &route).await;
    site.subscribed().await;
    let mut subscriber = RawClient::connect(site.broker.port(), "subscriber")
        .await
        .unwrap();
    subscriber.subscribe(&[("#", AS_PUBLISHED)]).await.unwrap();
    (site, subscriber)
}

pub async fn a_message_comes_back_unchanged_only_if_both_ends_ask_for_it<S: SystemUnderTest>(
    program: &str,
) {
    let system = S::start().await;
    let session = S::session(&system.destination().0);
    let route = format!(
        "from: {{ session: mqtt, topics: ['#'] }}, bindings: {{ out: {{ session: other, mqtt_header: true, {} }} }}",
        S::BINDING.replace("{topic}", "numbers")
    );
    let mut sending = ConformanceSetup::start(program, &session, &route).await;
    sending.subscribed().await;
    let (mut receiving, mut subscriber) = way_back(
        program,
        &format!("{session}, trust_mqtt_header: true"),
        "topic: '{header[mqtt-topic]}', headers: { mqtt-topic: '', bridge-via: '' }",
    )
    .await;

    let mut generator = Generator(0);
    let messages: Vec<_> = (0..COUNT).map(|number| generator.message(number)).collect();
    sending.publish(messages.clone()).await;
    let mut arrivals = subscriber.collect(COUNT, TIMEOUT).await.unwrap();
    arrivals.sort_by_key(|it| it.text().parse::<usize>().unwrap());
    for (sent, arrived) in messages.iter().zip(&arrivals) {
        assert_eq!(essence(arrived), essence(sent));
    }

    receiving.bridge.sigterm();
    assert!(receiving.bridge.wait().await.success());
    let (_distrusting, mut subscriber) = way_back(program, &session, "").await;
    let mut retained = RawPublish::new("s", "7").with(RawProperty::MessageExpiry(EXPIRY));
    retained.retain = true;
    sending.publish([retained]).await;
    let arrived = subscriber.recv(TIMEOUT).await.unwrap();
    assert_eq!((arrived.topic.as_str(), arrived.retain), ("numbers", false));

    // Without the setting, a header of the publisher with that name does not reach the system.
    sending.bridge.sigterm();
    assert!(sending.bridge.wait().await.success());
    let route = route.replace("mqtt_header: true, ", "");
    let sending = ConformanceSetup::start(program, &session, &route).await;
    sending.subscribed().await;
    let forged = RawPublish::new("s", "8")
        .with(RawProperty::user("mqtt-message", "forged"))
        .with(RawProperty::user("unit", "kelvin"));
    sending.publish([forged]).await;
    let arrived = essence(&subscriber.recv(TIMEOUT).await.unwrap());
    assert!(
        arrived.contains("kelvin") && !arrived.contains("forged"),
        "{arrived}"
    );
}
