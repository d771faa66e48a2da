//! Sends messages through two bridges. The tested broker is the destination of the first one and
//! the source of the second one. The clients at both ends use another MQTT library than the bridge.

use bridge_testkit::{Installation, Mosquitto, TestConfig};
use bridge_transport::Protocol;
use rumqttc::{AsyncClient, Event, EventLoop, MqttOptions, Packet, Publish, PublishOptions, QoS};

use crate::session::{Place, within};

const COUNT: u32 = 200;

/// Sends messages from a Mosquitto through a bridge to the tested broker, and from there through
/// another bridge to a second Mosquitto.
pub(crate) async fn messages_pass_through(place: Place) {
    let (first, last) = (Mosquitto::start().await, Mosquitto::start().await);
    let there = format!("mqtt://127.0.0.1:{}", place.port);
    let protocol = match place.protocol {
        Protocol::V5 => "protocol: 5",
        Protocol::V311 => "protocol: 3.1.1",
    };
    let inward = TestConfig::between(first.url(), &there)
        .topics(&["chain/#"])
        .cloud(protocol);
    let outward = TestConfig::between(&there, last.url())
        .topics(&["chain/#"])
        .plant(protocol);
    let (inward, outward) = (Installation::new(&inward), Installation::new(&outward));
    let program = env!("CARGO_BIN_EXE_mqtt-bridge");
    // Start the reading bridge first, so that it misses no message.
    let outward_process = outward.bridge(program).start().await;
    let inward_process = inward.bridge(program).start().await;

    let (reader, mut arriving) = application("end", last.port());
    reader.subscribe("chain/#", QoS::AtLeastOnce).await.unwrap();
    until(&mut arriving, |packet| match packet {
        Packet::SubAck(_) => Some(()),
        _ => None,
    })
    .await;
    let (writer, mut answers) = application("begin", first.port());
    // This task ends with the runtime of the test.
    tokio::spawn(async move { while answers.poll().await.is_ok() {} });
    for n in 0..COUNT {
        let options = PublishOptions::new(QoS::AtLeastOnce);
        let payload = n.to_string();
        writer.publish("chain/a/b", payload, options).await.unwrap();
    }
    for n in 0..COUNT {
        let Publish { topic, payload, .. } = until(&mut arriving, |packet| match packet {
            Packet::Publish(publish) => Some(publish),
            _ => None,
        })
        .await;
        assert_eq!(
            (&*topic, &*payload),
            (&b"chain/a/b"[..], n.to_string().as_bytes())
        );
    }
    for mut process in [inward_process, outward_process] {
        process.sigterm();
        let status = process.wait().await;
        assert!(status.success(), "{status}");
    }
}

fn application(client_id: &str, port: u16) -> (AsyncClient, EventLoop) {
    let options = MqttOptions::new(client_id, ("127.0.0.1", port));
    AsyncClient::builder(options)
        .capacity(COUNT as usize)
        .build()
}

/// Waits for the first packet for which `wanted` returns a value.
async fn until<T>(events: &mut EventLoop, wanted: impl Fn(Packet) -> Option<T>) -> T {
    within("the application receives what it waits for", async {
        loop {
            let event = events.poll().await.expect("the application is connected");
            if let Event::Incoming(packet) = event
                && let Some(found) = wanted(packet)
            {
                return found;
            }
        }
    })
    .await
}
