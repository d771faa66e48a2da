//! Half-open connections: one side no longer knows the connection.

use std::time::Duration;

use bridge_core::{QoS, Source, SourceState};
use bridge_testkit::{
    Behaviour, CutMode, Mosquitto, Proxy, RawClient, RawPublish, ScriptedBroker, wait_until,
};
use bridge_transport::{MqttReader, SessionConfig};

use crate::common::{DEADLINE, config, message, reader, subscribed, take, up, within, writer};

/// A session with the shortest possible keep-alive.
fn watchful(port: u16, client_id: &str) -> SessionConfig {
    SessionConfig {
        keep_alive: Duration::from_secs(1),
        ..config(port, client_id)
    }
}

async fn notices(reader: &MqttReader) {
    wait_until("it is noticed", DEADLINE, || {
        reader.state() == SourceState::Down
    })
    .await;
}

#[tokio::test]
async fn a_reader_that_hears_nothing_any_more_notices_and_comes_back() {
    let broker = Mosquitto::start().await;
    let proxy = Proxy::start(broker.port()).await;
    let reader = reader(watchful(proxy.port(), "r"), "t");
    subscribed(&reader).await;
    proxy.stall();
    notices(&reader).await;
    proxy.resume();
    subscribed(&reader).await;
    let mut source = RawClient::connect(broker.port(), "source").await.unwrap();
    source
        .publish(RawPublish::new("t", "x").qos(1))
        .await
        .unwrap();
    assert_eq!(take(&reader).await.payload, "x");
}

#[tokio::test]
async fn a_reader_whose_acknowledgements_arrive_nowhere_gets_the_messages_again() {
    let broker = Mosquitto::start().await;
    let proxy = Proxy::start(broker.port()).await;
    let reader = reader(watchful(proxy.port(), "r"), "t");
    subscribed(&reader).await;
    let mut source = RawClient::connect(broker.port(), "source").await.unwrap();
    source
        .publish(RawPublish::new("t", "x").qos(1))
        .await
        .unwrap();
    let delivery = crate::common::next(&reader).await;
    proxy.stall();
    delivery.acknowledge.settled();
    notices(&reader).await;
    // Bytes that are stuck in the proxy never arrive.
    proxy.cut(CutMode::Reset);
    proxy.resume();
    let again = crate::common::next(&reader).await;
    assert_eq!(again.message.payload, "x");
    assert!(again.redelivered);
    again.acknowledge.settled();
}

/// A client that is sending needs no ping, and QoS 0 has no answers. So the client must send a
/// PINGREQ to find out whether the broker is still there.
#[tokio::test]
async fn a_writer_of_qos_0_alone_notices_that_nobody_listens() {
    let broker = Mosquitto::start().await;
    let proxy = Proxy::start(broker.port()).await;
    let writer = writer(watchful(proxy.port(), "w"));
    up(&writer, 0).await;
    proxy.stall();
    let noticed = async {
        while writer.stats().connection_losses == 0 {
            if let Ok(admitted) =
                bridge_core::Sink::publish(&writer, message("t", "x", QoS::AtMostOnce).into()).await
            {
                admitted.await;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    within("it is noticed", noticed).await;
    proxy.resume();
    up(&writer, 1).await;
}

#[tokio::test]
async fn a_keep_alive_that_the_broker_switched_off_does_not_blind_us() {
    let behaviour = Behaviour::new().connack([bridge_testkit::RawProperty::ServerKeepAlive(0)]);
    let broker = ScriptedBroker::behaving(behaviour).await;
    let proxy = Proxy::start(broker.port()).await;
    let reader = reader(watchful(proxy.port(), "r"), "t");
    subscribed(&reader).await;
    proxy.stall();
    notices(&reader).await;
}

#[tokio::test]
async fn a_connection_on_which_nothing_happens_is_asked_and_stays() {
    let broker = Mosquitto::start().await;
    // Without a PINGREQ, the broker would close both connections after 1.5 times the keep-alive.
    let quiet = |client_id| SessionConfig {
        keep_alive: Duration::from_secs(6),
        ..config(broker.port(), client_id)
    };
    let reader = reader(quiet("r"), "t");
    subscribed(&reader).await;
    let writer = writer(quiet("w"));
    up(&writer, 0).await;
    tokio::time::sleep(Duration::from_secs(12)).await;
    assert_eq!(reader.stats().connection_losses, 0);
    assert_eq!(writer.stats().connection_losses, 0);
}
