//! Half-open connections: one side no longer knows the connection.

use std::time::Duration;

use bridge_core::{QoS, Source, SourceState};
use bridge_testkit::{
    Behaviour, CutMode, Proxy, RawConnAck, RawPacket, RawPublish, ScriptedBroker, wait_until,
};
use bridge_transport::{MqttReader, SessionConfig};
use tokio::time::timeout;

use crate::common::{DEADLINE, config, message, reader, subscribed, take, up, within, writer};
use crate::world::{accepting, behaving, flood};

const KEEP_ALIVE: Duration = Duration::from_secs(10);

/// A session that notices a silent broker within [`DEADLINE`].
fn watchful(port: u16, client_id: &str) -> SessionConfig {
    SessionConfig {
        keep_alive: KEEP_ALIVE,
        ..config(port, client_id)
    }
}

async fn notices(reader: &MqttReader) {
    wait_until("it is noticed", DEADLINE, || {
        reader.state() == SourceState::Down
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_reader_that_hears_nothing_any_more_notices_and_comes_back() {
    let broker = accepting();
    let proxy = Proxy::start(broker.port()).await;
    let reader = reader(watchful(proxy.port(), "r"), "t");
    subscribed(&reader).await;
    proxy.stall();
    notices(&reader).await;
    proxy.resume();
    subscribed(&reader).await;
    flood(&broker, [RawPublish::new("t", "x")]).await;
    assert_eq!(take(&reader).await.payload, "x");
}

#[tokio::test(start_paused = true)]
async fn a_reader_whose_acknowledgements_arrive_nowhere_gets_the_messages_again() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        let mut message = RawPublish::new("t", "x").id(1);
        message.dup = connection.number() > 0;
        let behaviour = Behaviour::new()
            .connacks(|number| RawConnAck::with_session(number > 0))
            .after_subscribe([message]);
        connection.behave(&behaviour).await;
    });
    let proxy = Proxy::start(broker.port()).await;
    let reader = reader(watchful(proxy.port(), "r"), "t");
    subscribed(&reader).await;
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
#[tokio::test(start_paused = true)]
async fn a_writer_of_qos_0_alone_notices_that_nobody_listens() {
    let broker = accepting();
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

#[tokio::test(start_paused = true)]
async fn a_dead_connection_is_noticed_although_the_broker_has_disabled_keep_alive() {
    let behaviour = Behaviour::new().connack([bridge_testkit::RawProperty::ServerKeepAlive(0)]);
    let broker = behaving(behaviour);
    let proxy = Proxy::start(broker.port()).await;
    let reader = reader(watchful(proxy.port(), "r"), "t");
    subscribed(&reader).await;
    proxy.stall();
    notices(&reader).await;
}

#[tokio::test(start_paused = true)]
async fn an_idle_connection_is_pinged_and_stays_open() {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        let keep_alive = Duration::from_secs(connection.accept(&[]).await.keep_alive.into());
        // This is strict: a real broker waits half as long again (MQTT 5 §3.1.2.10).
        let limit = keep_alive + Duration::from_millis(10);
        while let Ok(Some(packet)) = timeout(limit, connection.read_packet()).await {
            match packet {
                RawPacket::Subscribe(request) => connection.suback(request.id, &[2]).await,
                RawPacket::PingReq => connection.send_packet(&RawPacket::PingResp).await,
                other => panic!("an idle session has sent {other:?}"),
            }
        }
    });
    let reader = reader(config(broker.port(), "r"), "t");
    let writer = writer(config(broker.port(), "w"));
    tokio::time::sleep(Duration::from_secs(3_600)).await;
    for stats in [reader.stats(), writer.stats()] {
        assert_eq!((stats.connects, stats.connection_losses), (1, 0));
    }
}
