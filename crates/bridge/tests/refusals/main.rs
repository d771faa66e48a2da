//! Real brokers deny some topics. The permitted messages must still arrive.
//!
//! A normal test run tests each broker once, with ten denied topics. `cargo xtask refusals` also
//! tests the other protocols and settings, with 0, 1, 10 and 100 denied topics and for longer, and
//! prints a table.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "the code of tests: failing loudly is what it is for"
)]

mod broker;
mod destination;
mod log;
mod places;
mod plan;
mod source;
mod traffic;
mod two_way;

use bridge_testkit::ProtocolLevel;

use broker::Kind;

/// The binary under test.
const BRIDGE: &str = env!("CARGO_BIN_EXE_mqtt-bridge");

/// With `max_queued_messages 0`, Mosquitto 2.0.11 closes the connection after each denied publish.
const fn mosquitto(protocol: ProtocolLevel, max_queued_messages: u32) -> Kind {
    Kind::Mosquitto {
        protocol,
        max_queued_messages,
    }
}

#[tokio::test]
async fn i06_permitted_messages_reach_mosquitto_by_mqtt_5_with_an_unlimited_queue() {
    destination::permitted_messages_reach(mosquitto(ProtocolLevel::V5, 0)).await;
}

#[tokio::test]
#[ignore = "`cargo xtask refusals` runs it"]
async fn i06_permitted_messages_reach_mosquitto_by_mqtt_5_with_a_limited_queue() {
    destination::permitted_messages_reach(mosquitto(ProtocolLevel::V5, 1_000)).await;
}

#[tokio::test]
#[ignore = "`cargo xtask refusals` runs it"]
async fn i06_permitted_messages_reach_mosquitto_by_mqtt_3_1_1_with_an_unlimited_queue() {
    destination::permitted_messages_reach(mosquitto(ProtocolLevel::V311, 0)).await;
}

#[tokio::test]
#[ignore = "`cargo xtask refusals` runs it"]
async fn i06_permitted_messages_reach_mosquitto_by_mqtt_3_1_1_with_a_limited_queue() {
    destination::permitted_messages_reach(mosquitto(ProtocolLevel::V311, 1_000)).await;
}

#[tokio::test]
async fn i06_permitted_messages_reach_aedes() {
    destination::permitted_messages_reach(Kind::Aedes).await;
}

#[tokio::test]
async fn i06_permitted_messages_reach_rabbitmq() {
    destination::permitted_messages_reach(Kind::Rabbitmq).await;
}

#[tokio::test]
async fn i06_permitted_messages_reach_nats() {
    destination::permitted_messages_reach(Kind::Nats).await;
}

#[tokio::test]
async fn i27_permitted_routes_are_served_by_mosquitto_by_mqtt_5() {
    source::permitted_routes_are_served_by(mosquitto(ProtocolLevel::V5, 1_000)).await;
}

#[tokio::test]
#[ignore = "`cargo xtask refusals` runs it"]
async fn i27_permitted_routes_are_served_by_mosquitto_by_mqtt_3_1_1() {
    source::permitted_routes_are_served_by(mosquitto(ProtocolLevel::V311, 1_000)).await;
}

#[tokio::test]
async fn i27_permitted_routes_are_served_by_aedes() {
    source::permitted_routes_are_served_by(Kind::Aedes).await;
}

#[tokio::test]
async fn i27_permitted_routes_are_served_by_rabbitmq() {
    source::permitted_routes_are_served_by(Kind::Rabbitmq).await;
}

#[tokio::test]
async fn i27_permitted_routes_are_served_by_nats() {
    source::permitted_routes_are_served_by(Kind::Nats).await;
}

#[tokio::test]
async fn i06_i27_both_directions_flow_on_one_connection_to_mosquitto_by_mqtt_5() {
    two_way::both_directions_flow(mosquitto(ProtocolLevel::V5, 0)).await;
}

#[tokio::test]
#[ignore = "`cargo xtask refusals` runs it"]
async fn i06_i27_both_directions_flow_on_one_connection_to_mosquitto_by_mqtt_3_1_1() {
    two_way::both_directions_flow(mosquitto(ProtocolLevel::V311, 0)).await;
}

#[tokio::test]
async fn i06_i27_both_directions_flow_on_one_connection_to_aedes() {
    two_way::both_directions_flow(Kind::Aedes).await;
}

#[tokio::test]
#[ignore = "`cargo xtask refusals` runs it"]
async fn i06_i27_both_directions_flow_on_one_connection_to_rabbitmq() {
    two_way::both_directions_flow(Kind::Rabbitmq).await;
}

#[tokio::test]
#[ignore = "`cargo xtask refusals` runs it"]
async fn i06_i27_both_directions_flow_on_one_connection_to_nats() {
    two_way::both_directions_flow(Kind::Nats).await;
}
