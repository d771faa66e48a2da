//! MQTT works the same over all layers.

use bridge_core::{Sink, Source};
use bridge_testkit::{CertificateAuthority, Mosquitto, TlsFront, WebSocketFront, wait_until};
use bridge_transport::{Address, BrokerAddress, Brokers, Endpoint};

use crate::common::{DEADLINE, reader, session, subscribed, take, tcp, within, writer};
use crate::connectivity::{deliver, message, proving, tls, trusting, within_websocket};
use crate::lines::Lines;

/// Larger than any buffer between the clients.
const LARGE: usize = 300_000;
/// Mosquitto 2.0.11 is slow with WebSocket: it seems to send 4 KiB at a time, ten times a second.
const LARGE_FOR_ITS_WEBSOCKET: usize = 10_000;

/// Sends small messages and a large one from a writer to a reader.
async fn crosses(endpoint: Endpoint, large: usize) {
    let brokers = Brokers::one(endpoint);
    let reader = reader(session(brokers.clone(), "r"), "t");
    subscribed(&reader).await;
    let writer = writer(session(brokers, "w"));
    for length in [0, 1, 1_000, large, 2] {
        deliver(&writer, message("t", vec![7; length])).await;
        assert_eq!(take(&reader).await.payload, vec![7; length]);
    }
    within("they close", async {
        tokio::join!(writer.close(), reader.close())
    })
    .await;
    for stats in [writer.stats(), reader.stats()] {
        assert_eq!(stats.connects, 1);
        assert_eq!(stats.connection_losses, 0);
    }
}

#[tokio::test]
async fn messages_cross_by_tls_and_with_a_client_certificate() {
    let authority = CertificateAuthority::new();
    let broker = Mosquitto::builder()
        .tls(&authority.server())
        .mutual_tls(&authority.server(), authority.certificate())
        .start()
        .await;
    crosses(tls(broker.tls_port(), trusting(&authority)), LARGE).await;
    let proof = proving(&authority, &authority.client("plant-7"));
    crosses(tls(broker.mutual_tls_port(), proof), LARGE).await;
}

#[tokio::test]
async fn messages_cross_by_websocket_plain_and_in_tls() {
    let authority = CertificateAuthority::new();
    let broker = Mosquitto::builder()
        .websocket()
        .secure_websocket(&authority.server())
        .start()
        .await;
    crosses(
        within_websocket(tcp(broker.websocket_port())),
        LARGE_FOR_ITS_WEBSOCKET,
    )
    .await;
    let secure = tls(broker.secure_websocket_port(), trusting(&authority));
    crosses(within_websocket(secure), LARGE_FOR_ITS_WEBSOCKET).await;
}

#[tokio::test]
async fn messages_cross_by_unix_socket() {
    let broker = Mosquitto::builder().unix_socket().start().await;
    crosses(
        Endpoint {
            place: BrokerAddress::Unix(broker.unix_socket().to_owned()),
            ..tcp(0)
        },
        LARGE,
    )
    .await;
}

#[tokio::test]
async fn a_large_message_crosses_by_websocket_within_tls() {
    let authority = CertificateAuthority::new();
    let broker = Mosquitto::start().await;
    let websockets = WebSocketFront::builder().start(broker.port()).await;
    let front = TlsFront::start(authority.server(), websockets.port()).await;
    let secure = tls(front.port(), trusting(&authority));
    crosses(within_websocket(secure), LARGE).await;
    assert_eq!(websockets.violations(), Vec::<String>::new());
}

#[tokio::test]
async fn packets_are_joined_from_fragments_of_any_cut_with_pings_in_between() {
    let broker = Mosquitto::start().await;
    let front = WebSocketFront::builder().fragments_of(3).with_pings();
    let front = front.start(broker.port()).await;
    let brokers = Brokers::one(within_websocket(tcp(front.port())));
    let reader = reader(session(brokers.clone(), "r"), "t");
    subscribed(&reader).await;
    let writer = writer(session(brokers, "w"));
    for n in 0..20_u8 {
        deliver(&writer, message("t", vec![n; 100])).await;
        assert_eq!(take(&reader).await.payload, vec![n; 100]);
    }
    assert!(front.pongs() > 0, "pings are answered");
    within("they close", async {
        tokio::join!(writer.close(), reader.close())
    })
    .await;
    assert_eq!(front.violations(), Vec::<String>::new());
}

#[tokio::test]
async fn messages_cross_by_ipv6() {
    let broker = Mosquitto::builder().ipv6().start().await;
    let (host, port) = ("::1".to_owned(), broker.ipv6_port());
    crosses(Endpoint::tcp(Address { host, port }), LARGE).await;
}

/// Asserts that an attempt to connect fails, and that the log has these words.
async fn fails_with(endpoint: Endpoint, words: &str) {
    let lines = Lines::listen();
    let writer = writer(session(Brokers::one(endpoint), "w"));
    wait_until("an attempt fails", DEADLINE, || {
        writer.stats().connect_failures > 0
    })
    .await;
    within("it closes", writer.close()).await;
    assert!(lines.text().contains(words), "{}", lines.text());
}

#[tokio::test]
async fn mosquitto_says_whether_it_wants_another_client_certificate() {
    let authority = CertificateAuthority::new();
    let builder = Mosquitto::builder().mutual_tls(&authority.server(), authority.certificate());
    let broker = builder.start().await;
    let here = |tls_of| tls(broker.mutual_tls_port(), tls_of);
    fails_with(here(trusting(&authority)), "tls.certificate_file").await;
    let strangers = CertificateAuthority::new();
    let stranger = here(proving(&authority, &strangers.client("plant-7")));
    fails_with(stranger, "does not accept our client certificate").await;
}

#[tokio::test]
async fn a_port_of_mosquitto_without_tls_is_told() {
    let (broker, authority) = (Mosquitto::start().await, CertificateAuthority::new());
    fails_with(tls(broker.port(), trusting(&authority)), "use mqtt://").await;
}
