//! The released `rumqttc` publishes and subscribes through the bridge. All other tests use a client that
//! we wrote, which could share a misreading of MQTT with the bridge.

use rumqttc_released as v311;
use rumqttc_released::v5;
use tokio::time::timeout;

use crate::fixture::{Fixture, TIMEOUT};

/// The topic, the payload, the QoS and the retain flag of a message.
type Facts = (String, String, u8, bool);

/// A connected client for one version of MQTT. It works only while its event loop is polled.
enum Client {
    V5(v5::AsyncClient, Box<v5::EventLoop>),
    V311(v311::AsyncClient, Box<v311::EventLoop>),
}

/// What a client has received.
enum Incoming {
    SubAck,
    Message(Facts),
    Other,
}

impl Client {
    fn new(protocol: &str, id: &str, port: u16) -> Self {
        if protocol == "5" {
            let (client, events) =
                v5::AsyncClient::new(v5::MqttOptions::new(id, "127.0.0.1", port), 10);
            Self::V5(client, Box::new(events))
        } else {
            let (client, events) =
                v311::AsyncClient::new(v311::MqttOptions::new(id, "127.0.0.1", port), 10);
            Self::V311(client, Box::new(events))
        }
    }

    fn publish(&self, (topic, payload, qos, retain): Facts) {
        match self {
            Self::V5(client, _) => {
                let qos = v5::mqttbytes::qos(qos).unwrap();
                client.try_publish(topic, qos, retain, payload).unwrap();
            }
            Self::V311(client, _) => {
                let qos = v311::qos(qos).unwrap();
                client.try_publish(topic, qos, retain, payload).unwrap();
            }
        }
    }

    /// Subscribes to all topics with QoS 2, so each message keeps its QoS.
    async fn subscribe(&mut self) {
        match self {
            Self::V5(client, _) => client
                .try_subscribe("#", v5::mqttbytes::QoS::ExactlyOnce)
                .unwrap(),
            Self::V311(client, _) => client.try_subscribe("#", v311::QoS::ExactlyOnce).unwrap(),
        }
        while !matches!(self.poll().await, Incoming::SubAck) {}
    }

    /// The next `count` messages, sorted: a broker keeps the order only among those of one QoS.
    async fn receive(&mut self, count: usize) -> Vec<Facts> {
        let mut messages = Vec::new();
        while messages.len() < count {
            if let Incoming::Message(facts) = self.poll().await {
                messages.push(facts);
            }
        }
        messages.sort();
        messages
    }

    async fn poll(&mut self) -> Incoming {
        let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
        match self {
            Self::V5(_, events) => match events.poll().await.unwrap() {
                v5::Event::Incoming(v5::Incoming::SubAck(_)) => Incoming::SubAck,
                v5::Event::Incoming(v5::Incoming::Publish(it)) => {
                    Incoming::Message((text(&it.topic), text(&it.payload), it.qos as u8, it.retain))
                }
                _ => Incoming::Other,
            },
            Self::V311(_, events) => match events.poll().await.unwrap() {
                v311::Event::Incoming(v311::Incoming::SubAck(_)) => Incoming::SubAck,
                v311::Event::Incoming(v311::Incoming::Publish(it)) => {
                    Incoming::Message((it.topic, text(&it.payload), it.qos as u8, it.retain))
                }
                _ => Incoming::Other,
            },
        }
    }
}

/// One message for each QoS below `prefix`.
fn each_qos(prefix: &str, retain: bool) -> Vec<Facts> {
    let message = |qos| {
        (
            format!("{prefix}/{qos}"),
            format!("21.{qos} °C"),
            qos,
            retain,
        )
    };
    (0..=2).map(message).collect()
}

/// Both clients and both sessions of the bridge speak `protocol`.
async fn cross(protocol: &str) {
    let version = format!("protocol: {protocol}");
    // With MQTT 3.1.1, a published message keeps its retain flag only for a client with the bridge bit.
    let bridge_bit = if protocol == "5" {
        ""
    } else {
        "bridge_bit: true"
    };
    let env =
        Fixture::start(|config| config.plant(&version).plant(bridge_bit).cloud(&version)).await;
    let mut subscriber = Client::new(protocol, "subscriber", env.destination.port());
    subscriber.subscribe().await;

    let mut publisher = Client::new(protocol, "publisher", env.source.port());
    for message in [each_qos("event", false), each_qos("state", true)].concat() {
        publisher.publish(message);
    }
    let publishing = async {
        loop {
            publisher.poll().await;
        }
    };
    let forwarded = tokio::select! {
        forwarded = subscriber.receive(6) => forwarded,
        never = publishing => never,
    };
    // The bridge sends each message with at least QoS 1, so that a dead connection does not lose it.
    let raised = |prefix, retain| {
        let mut messages = each_qos(prefix, retain);
        messages[0].2 = 1;
        messages
    };
    let states = |retain| raised("state", retain);
    // MQTT 5 §3.3.1.3: a subscriber that is already there gets no retain flag.
    let expected = [raised("event", false), states(false)].concat();
    assert_eq!(forwarded, expected, "{version}");
    assert_eq!(env.drained(6).await.delivered, 6, "{version}");

    let mut late = Client::new(protocol, "late", env.destination.port());
    late.subscribe().await;
    assert_eq!(late.receive(3).await, states(true), "{version}");
}

#[tokio::test]
async fn rumqttc_publishes_and_subscribes_with_each_qos_and_both_versions_of_mqtt() {
    for protocol in ["5", "3.1.1"] {
        let ended = timeout(2 * TIMEOUT, Box::pin(cross(protocol))).await;
        assert!(ended.is_ok(), "a message is missing with MQTT {protocol}");
    }
}
