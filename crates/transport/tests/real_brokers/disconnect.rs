//! The broker reads the DISCONNECT and everything before it, with every kind of connection.

use bridge_core::Source;
use bridge_testkit::{CertificateAuthority, Mosquitto, RawClient, RawPublish};
use bridge_transport::{Brokers, Endpoint};

use crate::common::{config, next, reader, session, subscribed, tcp, within};
use crate::connectivity::{tls, trusting, within_websocket};
use crate::world::{gone, kept_for};

/// Acknowledges messages and disconnects immediately. Afterwards the broker must have no messages
/// left.
async fn loses_no_acknowledgement(broker: &Mosquitto, endpoint: Endpoint, client_id: &str) {
    let mut source = RawClient::connect(broker.port(), &format!("{client_id}-source"))
        .await
        .unwrap();
    let reader = reader(session(Brokers::one(endpoint), client_id), client_id);
    subscribed(&reader).await;
    for n in 0..60_u8 {
        let publish = RawPublish::new(client_id, vec![n]).qos(1);
        source.publish(publish).await.unwrap();
    }
    for _ in 0..60 {
        let delivery = within("a message comes", reader.next()).await.unwrap();
        delivery.acknowledge.settled();
    }
    within("it closes", reader.close()).await;
    gone(broker, client_id, 1).await;
    assert_eq!(kept_for(broker, client_id).await, [], "{client_id}");
}

#[tokio::test]
async fn a_disconnect_loses_no_acknowledgement_on_any_kind_of_connection() {
    let authority = CertificateAuthority::new();
    let broker = Mosquitto::builder()
        .tls(&authority.server())
        .websocket()
        .secure_websocket(&authority.server())
        .unix_socket()
        .start()
        .await;
    let by_tls = |port| tls(port, trusting(&authority));
    let secure = within_websocket(by_tls(broker.secure_websocket_port()));
    let unix = Endpoint {
        place: bridge_transport::BrokerAddress::Unix(broker.unix_socket().to_owned()),
        ..tcp(0)
    };
    let plain = within_websocket(tcp(broker.websocket_port()));
    tokio::join!(
        loses_no_acknowledgement(&broker, by_tls(broker.tls_port()), "tls"),
        loses_no_acknowledgement(&broker, plain, "ws"),
        loses_no_acknowledgement(&broker, secure, "wss"),
        loses_no_acknowledgement(&broker, unix, "unix"),
    );
}

#[tokio::test]
async fn a_reader_sends_the_acknowledgements_given_before_it_goes() {
    let broker = Mosquitto::start().await;
    let mut source = RawClient::connect(broker.port(), "source").await.unwrap();
    let first = reader(config(broker.port(), "r"), "t");
    subscribed(&first).await;
    for n in 0..60_u8 {
        source
            .publish(RawPublish::new("t", vec![n]).qos(1))
            .await
            .unwrap();
    }
    for _ in 0..60 {
        next(&first).await.acknowledge.settled();
    }
    within("it closes", first.close()).await;
    assert!(first.next().await.is_none());

    gone(&broker, "r", 1).await;
    assert_eq!(kept_for(&broker, "r").await, []);
}
