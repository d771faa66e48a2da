//! Topic templates, prefixes and `except`.

use bridge_testkit::{Mosquitto, RawPublish};

use crate::fixture::{Fixture, TIMEOUT, publish};

#[tokio::test]
async fn retained_queued_and_live_messages_are_mapped_alike() {
    let source = Mosquitto::start().await;
    let destination = Mosquitto::builder().persistence(true).start().await;
    publish(
        source.port(),
        [RawPublish::new("status/retained", "1").retained()],
    )
    .await;
    let builder = Fixture::builder(|config| config.binding("add_prefix: plants/7/"));
    let mut env = builder.between(source, destination).await;
    env.drained(1).await;
    env.publish([RawPublish::new("status/live", "2").retained()])
        .await;
    env.drained(2).await;
    env.destination.stop().await;
    env.publish([RawPublish::new("status/queued", "3").retained()])
        .await;
    env.queued(1).await;
    env.destination.restart().await;
    env.drained(3).await;

    let mut late = env.subscriber().await;
    let retained = late.collect(3, TIMEOUT).await.unwrap();
    let mut topics: Vec<_> = retained.into_iter().map(|message| message.topic).collect();
    topics.sort();
    let expected = ["live", "queued", "retained"].map(|kind| format!("plants/7/status/{kind}"));
    assert_eq!(topics, expected);
}

#[tokio::test]
async fn what_a_route_leaves_out_is_acknowledged_and_goes_nowhere() {
    let env =
        Fixture::start(|config| config.topics(&["a/#"]).except(&["a/not/#", "a/+/not"])).await;
    let mut subscriber = env.subscriber().await;
    let topics = ["a/1", "a/not/1", "a/not", "a/x/not", "a/x/2"];
    env.publish(topics.map(|topic| RawPublish::new(topic, topic)))
        .await;
    let arrived = subscriber.collect(2, TIMEOUT).await.unwrap();
    let arrived: Vec<_> = arrived
        .iter()
        .map(|message| message.topic.as_str())
        .collect();
    assert_eq!(arrived, ["a/1", "a/x/2"]);
    env.drained(2).await;
}

#[tokio::test]
async fn every_message_of_a_topic_is_mapped_not_only_the_first() {
    let env = Fixture::start(|config| {
        config
            .topics(&["sensors/+/#", "other/#"])
            .binding("topic: \"plants/{topic[1]}/{session}/{route}/{topic[2..]}\"")
    })
    .await;
    let mut subscriber = env.subscriber().await;
    let sent = (0..30).map(|n| RawPublish::new(format!("sensors/{}/t/°C", n % 3), n.to_string()));
    env.publish(sent).await;
    let arrived = subscriber.collect(30, TIMEOUT).await.unwrap();
    for (n, message) in arrived.iter().enumerate() {
        let expected = format!("plants/{}/plant/all/t/°C", n % 3);
        assert_eq!(
            (message.topic.as_str(), message.text()),
            (expected.as_str(), n.to_string().as_str())
        );
    }
}

#[tokio::test]
async fn a_prefix_is_taken_off() {
    let env = Fixture::start(|config| {
        config
            .topics(&["plants/7/#"])
            .binding("strip_prefix: plants/7/")
    })
    .await;
    let mut subscriber = env.subscriber().await;
    env.publish([
        RawPublish::new("plants/7/plants/7/t", "1"),
        RawPublish::new("plants/8/t", "not ours"),
        RawPublish::new("plants/7/t", "2"),
    ])
    .await;
    let arrived = subscriber.collect(2, TIMEOUT).await.unwrap();
    let topics: Vec<_> = arrived.iter().map(|m| m.topic.as_str()).collect();
    assert_eq!(topics, ["plants/7/t", "t"]);
}
