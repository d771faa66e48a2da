//! Sessions that read and write on one connection, and `check --connect` at brokers that allow no
//! second one.

use std::collections::BTreeSet;
use std::ops::Range;

use bridge_testkit::codec::{RawConnAck, RawFrame, RawPacket};
use bridge_testkit::{
    ClientOptions, Installation, Mosquitto, ProtocolLevel, RawClient, RawPublish, wait_for,
};
use bytes::BytesMut;
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio_util::task::AbortOnDropHandle;

use crate::fixture::{BridgeBuilder, Fixture, TIMEOUT, eventually, json_of};

const USERS: [(&str, &str); 3] = [
    ("gateway", "secret"),
    ("sender", "secret"),
    ("receiver", "secret"),
];
const LOGIN: &str = "username: gateway, password: secret, allow_plaintext_credentials: true";
const UP: &str = r#"  up: { from: { session: plant, topics: ["up/#"], qos: 1 }, bindings: { out: { session: cloud, MORE } } }
"#;
const DOWN: &str = r#"  down: { from: { session: cloud, topics: ["down/#"], qos: 1 }, bindings: { out: { session: plant, MORE } } }
"#;

/// A bridge that connects to both brokers as `gateway`, and the brokers. `rule` is a line for the
/// configuration of both brokers. `sessions` and `bindings` are more fields for both sessions and both
/// bindings.
async fn gateway(rule: &str, sessions: &str, bindings: &str) -> (BridgeBuilder, [Mosquitto; 2]) {
    let broker = || Mosquitto::builder().terse().users(USERS).config_line(rule);
    let brokers = [broker().start().await, broker().start().await];
    let routes = [UP, DOWN].concat().replace("MORE", bindings);
    let [plant, cloud] = brokers.each_ref().map(Mosquitto::url);
    let builder = BridgeBuilder::from_yaml(&format!(
        "sessions:
  plant: {{ url: '{plant}', client_id: gateway, {LOGIN}, {sessions} }}
  cloud: {{ url: '{cloud}', client_id: gateway, {LOGIN}, {sessions} }}
routes:
{routes}"
    ));
    (builder.ready_at("full"), brokers)
}

async fn start(rule: &str, sessions: &str, bindings: &str) -> Fixture {
    let (builder, [plant, cloud]) = gateway(rule, sessions, bindings).await;
    builder.between(plant, cloud).await
}

/// The report of `check --connect --publish` about `cloud`. The check has to succeed.
async fn check(installation: &Installation) -> Value {
    json_of(installation, "check --connect --publish FILE").await["brokers"][0].take()
}

async fn client(broker: &Mosquitto, user: &str) -> RawClient {
    let options = ClientOptions::new(user).user(user, "secret");
    options.connect(broker.port()).await.unwrap()
}

async fn receiver(broker: &Mosquitto, topic: &str) -> RawClient {
    let mut client = client(broker, "receiver").await;
    assert_eq!(client.subscribe(&[(topic, 1)]).await.unwrap(), [1]);
    client
}

/// Publishes the numbers, each with `padding` more bytes.
async fn send(broker: &Mosquitto, topic: &str, numbers: Range<u32>, padding: usize) {
    let mut client = client(broker, "sender").await;
    let message = |number| RawPublish::new(topic, format!("{number} {}", "x".repeat(padding)));
    let report = client.publish_all(numbers.map(message), 20).await;
    report.expect_all_accepted();
    client.disconnect().await.unwrap();
}

/// Waits for the numbers. They have to arrive in order; repetitions are ignored.
async fn expect(receiver: &mut RawClient, numbers: Range<u32>) {
    let mut seen = BTreeSet::new();
    for expected in numbers.clone() {
        while !seen.contains(&expected) {
            let message = receiver.recv(TIMEOUT).await;
            let message = message.unwrap_or_else(|error| panic!("{expected} is missing: {error}"));
            let number: u32 = message.text().split(' ').next().unwrap().parse().unwrap();
            assert!(number <= expected, "{number} has overtaken {expected}");
            seen.insert(number);
        }
    }
}

/// Sends the numbers in both directions at the same time, and waits for all of them.
async fn cross(env: &Fixture, numbers: Range<u32>) {
    let mut at_cloud = receiver(&env.destination, "up/x").await;
    let mut at_plant = receiver(&env.source, "down/x").await;
    tokio::join!(
        send(&env.source, "up/x", numbers.clone(), 0),
        send(&env.destination, "down/x", numbers.clone(), 0),
        expect(&mut at_cloud, numbers.clone()),
        expect(&mut at_plant, numbers),
    );
}

/// Passes the connections of `gateway` on to a broker, and refuses all other client ids. Mosquitto
/// has no such rule.
async fn only_one_client_id(listener: TcpListener, broker: u16) {
    while let Ok((mut client, _)) = listener.accept().await {
        tokio::spawn(async move {
            let mut read = BytesMut::new();
            let frame = loop {
                match RawFrame::take(&mut read.clone()).unwrap() {
                    Some(frame) => break frame,
                    None if client.read_buf(&mut read).await? == 0 => return Ok(()),
                    None => {}
                }
            };
            let RawPacket::Connect(connect) = RawPacket::decode(frame).unwrap() else {
                panic!("no CONNECT");
            };
            if connect.client_id != "gateway" {
                let code = if connect.protocol == ProtocolLevel::V5 {
                    0x85
                } else {
                    2
                };
                let refusal = RawPacket::ConnAck(RawConnAck {
                    code,
                    ..RawConnAck::default()
                });
                return client.write_all(&refusal.encode_as(connect.protocol)).await;
            }
            let mut broker = TcpStream::connect(("127.0.0.1", broker)).await?;
            broker.write_all(&read).await?;
            copy_bidirectional(&mut client, &mut broker).await.map(drop)
        });
    }
}

/// One connection for each login, as at ThingsBoard, and one client id, as at Azure IoT Hub. The task
/// stands in front of the second cloud.
async fn restricted(
    protocol: &str,
) -> ([(BridgeBuilder, [Mosquitto; 2]); 2], AbortOnDropHandle<()>) {
    let protocol = format!("protocol: {protocol}");
    let one_login = gateway("use_username_as_clientid true", &protocol, "").await;
    let (builder, [plant, cloud]) = gateway("", &protocol, "").await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("mqtt://{}", listener.local_addr().unwrap());
    let gate = AbortOnDropHandle::new(tokio::spawn(only_one_client_id(listener, cloud.port())));
    let one_id = (builder.replace(&cloud.url(), &url), [plant, cloud]);
    ([one_login, one_id], gate)
}

#[tokio::test]
async fn both_directions_flow_where_a_broker_allows_one_connection_or_one_client_id() {
    for protocol in ["5", "3.1.1"] {
        let (cases, _gate) = restricted(protocol).await;
        for (builder, [plant, cloud]) in cases {
            let env = builder.between(plant, cloud).await;
            cross(&env, 0..200).await;
            let metrics = env.metrics().await;
            let connects = |labels| metrics.whole("bridge_session_connects_total", labels);
            assert_eq!(connects(&[]), Some(2), "{}", env.output());
            assert_eq!(connects(&[("role", "both")]), Some(2));
        }
    }
}

#[tokio::test]
async fn a_check_neither_evicts_a_bridge_nor_takes_its_messages() {
    for protocol in ["5", "3.1.1"] {
        let (cases, _gate) = restricted(protocol).await;
        for (builder, [plant, cloud]) in cases {
            let first = check(&builder.installation).await;
            assert_eq!(first["connected"], true, "{first}");
            assert_eq!(first["publishes"][0]["granted"], true, "{first}");

            let mut env = builder.between(plant, cloud).await;
            let beside = check(&env.installation).await;
            assert!(beside["connected"].is_null(), "{beside}");
            assert!(
                beside["not_tried"]
                    .as_str()
                    .unwrap()
                    .contains("--force-login")
            );
            cross(&env, 0..1).await;
            assert_eq!(env.connects("cloud").await, 1);

            env.bridge.stop().await;
            send(&env.destination, "down/x", 1..50, 0).await;
            let stopped = check(&env.installation).await;
            assert_eq!(stopped["publishes"][0]["granted"], true, "{stopped}");
            assert!(stopped["not_tried"].as_str().unwrap().contains("filters"));
            let mut at_plant = receiver(&env.source, "down/x").await;
            env.bridge.relaunch();
            expect(&mut at_plant, 1..50).await;
        }
    }
}

#[tokio::test]
async fn a_publisher_client_id_asks_for_a_second_connection() {
    let env = start("", "publisher_client_id: gateway-out", "").await;
    cross(&env, 0..10).await;
    assert_eq!(env.connects("cloud").await, 2);
    assert!(env.destination.log().contains("as gateway-out"));
}

#[tokio::test]
async fn i32_a_dead_connection_for_both_directions_is_one_condition() {
    let mut env = start("", "", "").await;
    env.destination.kill().await;
    let body = wait_for("the outage is shown", TIMEOUT, async || {
        let body = env.get("/readyz?level=full").await.unwrap().body;
        body.contains("not connected").then_some(body)
    });
    let body = body.await;
    assert!(body.contains("source and destination cloud"), "{body}");
    let conditions = env.metric("bridge_conditions", &[]).await;
    assert_eq!(conditions, Some(1), "{body}");
}

/// An ephemeral session would lose messages with each reconnect.
#[tokio::test]
async fn i33_a_reload_adds_and_removes_a_direction_without_a_reconnect_of_the_source() {
    let (builder, [plant, cloud]) = gateway("", "session_mode: ephemeral", "").await;
    let (down, off) = ("  down: {", "removed: [down/out] # {");
    let env = builder.replace(down, off).between(plant, cloud).await;
    let mut at_cloud = receiver(&env.destination, "up/x").await;
    for (round, (from, to)) in (0..).zip([(off, down), (down, off), (off, down)]) {
        env.replace(from, to);
        env.bridge.sighup();
        let numbers = round * 500..(round + 1) * 500;
        let reloaded = eventually("the file is applied", || {
            env.logged("config_reloaded") > round as usize
        });
        tokio::join!(
            send(&env.source, "up/x", numbers.clone(), 0),
            expect(&mut at_cloud, numbers),
            reloaded
        );
    }
    env.until_readyz("full", 200).await;
    cross(&env, 1_500..1_510).await;
    assert_eq!(env.connects("plant").await, 1);
}

/// Each broker has more for the bridge than its queue and its memory take, so the answers to the
/// published messages are behind messages for which there is no room.
async fn two_full_queues_flow_again(protocol: &str) {
    const MESSAGES: u32 = 110;
    const SIZE: usize = 1 << 20;
    let sessions = format!("protocol: {protocol}");
    let mut env = start(
        "max_inflight_messages 0",
        &sessions,
        "queue: { max_entries: 2 }",
    )
    .await;
    env.bridge.stop().await;
    tokio::join!(
        send(&env.source, "up/x", 0..MESSAGES, SIZE),
        send(&env.destination, "down/x", 0..MESSAGES, SIZE),
    );
    let mut at_cloud = receiver(&env.destination, "up/x").await;
    let mut at_plant = receiver(&env.source, "down/x").await;
    env.bridge.relaunch();
    tokio::join!(
        expect(&mut at_cloud, 0..MESSAGES),
        expect(&mut at_plant, 0..MESSAGES)
    );
    let log = env.stderr();
    assert!(log.contains("source_overflow"), "no inbox was full: {log}");
    let lost = env
        .metric("bridge_session_connection_losses_total", &[])
        .await;
    assert_eq!(lost, Some(0), "{log}");
}

#[tokio::test]
#[ignore = "long suite: it sends 220 MiB"]
async fn i31_two_full_queues_in_opposite_directions_flow_again_with_mqtt_5() {
    two_full_queues_flow_again("5").await;
}

#[tokio::test]
#[ignore = "long suite: it sends 220 MiB"]
async fn i31_two_full_queues_in_opposite_directions_flow_again_with_mqtt_3_1_1() {
    two_full_queues_flow_again("3.1.1").await;
}
