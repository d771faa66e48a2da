//! Answers, limits and deadlines are the same for every kind of connection.

use std::time::Duration;

use bridge_core::{Answer, ReasonCode, Sink, Unanswered};
use bridge_testkit::{
    Behaviour, CertificateAuthority, Proxy, PublishReply, RawAck, RawAckKind, RawPacket,
    RawPublish, ScriptedBroker, TlsFront, WebSocketFront, wait_until,
};
use bridge_transport::{Brokers, Endpoint, SessionConfig, Tls, Trust};
use futures_util::future::join_all;
use tokio::time::Instant;

use crate::common::{DEADLINE, reader, session, take, tcp, up, within, writer};
use crate::connectivity::{deliver, message, proving, tls, trusting, within_websocket};
use crate::world::{accepting, behaving};

#[derive(Debug, Clone, Copy)]
pub(crate) enum Way {
    Plain,
    Tls,
    TlsWithClientCertificate,
    WebSocket,
    SecureWebSocket,
}

const WAYS: [Way; 4] = [
    Way::Tls,
    Way::TlsWithClientCertificate,
    Way::WebSocket,
    Way::SecureWebSocket,
];

/// One kind of connection to a broker, with its servers.
pub(crate) struct Path {
    endpoint: Endpoint,
    /// The proxy in front of the other servers.
    pub(crate) proxy: Proxy,
    _authority: CertificateAuthority,
    _websocket: Option<WebSocketFront>,
    _tls: Option<TlsFront>,
}

impl Path {
    pub(crate) async fn to(broker: u16, way: Way) -> Self {
        let authority = CertificateAuthority::new();
        let websocket = match way {
            Way::WebSocket | Way::SecureWebSocket => {
                // The frames end in the middle of a packet.
                let front = WebSocketFront::builder().fragments_of(7);
                Some(front.start(broker).await)
            }
            Way::Plain | Way::Tls | Way::TlsWithClientCertificate => None,
        };
        let inner = websocket.as_ref().map_or(broker, WebSocketFront::port);
        let front = TlsFront::builder(authority.server());
        let tls_front = match way {
            Way::Plain | Way::WebSocket => None,
            Way::Tls | Way::SecureWebSocket => Some(front.start(inner).await),
            Way::TlsWithClientCertificate => {
                let front = front.clients_of(authority.certificate());
                Some(front.start(inner).await)
            }
        };
        let proxy = Proxy::start(tls_front.as_ref().map_or(inner, TlsFront::port)).await;
        let port = proxy.port();
        let endpoint = match way {
            Way::Plain => tcp(port),
            Way::Tls => tls(port, trusting(&authority)),
            Way::TlsWithClientCertificate => {
                tls(port, proving(&authority, &authority.client("plant-7")))
            }
            Way::WebSocket => within_websocket(tcp(port)),
            Way::SecureWebSocket => within_websocket(tls(port, trusting(&authority))),
        };
        Self {
            endpoint,
            proxy,
            _authority: authority,
            _websocket: websocket,
            _tls: tls_front,
        }
    }

    pub(crate) fn session(&self, client_id: &str) -> SessionConfig {
        session(Brokers::one(self.endpoint.clone()), client_id)
    }
}

#[tokio::test(start_paused = true)]
async fn i01_every_code_reaches_its_own_message_on_every_kind_of_connection() {
    let behaviour =
        Behaviour::new().reply(|received| PublishReply::Code(received.publish.payload[0]));
    let broker = behaving(behaviour);
    for (n, way) in WAYS.into_iter().enumerate() {
        let path = Path::to(broker.port(), way).await;
        let writer = writer(path.session("w"));
        up(&writer, 0).await;
        let mut answers = Vec::new();
        for code in 0..=u8::MAX {
            let admitted =
                within("admitted", writer.publish(message("t", vec![code]).into())).await;
            answers.push(tokio::spawn(admitted.unwrap()));
        }
        for (code, answer) in (0..=u8::MAX).zip(within("answered", join_all(answers)).await) {
            let Answer::Answered { code: said, .. } = answer.unwrap() else {
                panic!("{way:?}: no answer to the message that asks for 0x{code:02x}");
            };
            assert_eq!(said, ReasonCode::new(code), "{way:?}");
        }
        assert_eq!(broker.connections(), n + 1, "{way:?}");
        within("it closes", writer.close()).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_last_answer_and_the_disconnect_are_received_on_every_kind_of_connection() {
    for way in WAYS {
        let broker = ScriptedBroker::in_memory(|mut connection| async move {
            connection.accept(&[]).await;
            if connection.number() > 0 {
                return connection.until_closed().await;
            }
            let first = connection.expect_publish().await;
            connection.expect_publish().await;
            let mut bytes =
                RawPacket::Ack(RawAck::new(RawAckKind::PubAck, first.id, 0x87)).encode();
            bytes.extend([0xE0, 1, 0x8E]);
            connection.send(&bytes).await;
            connection.finish().await;
        });
        let path = Path::to(broker.port(), way).await;
        let writer = writer(path.session("w"));
        up(&writer, 0).await;
        let refused = writer.publish(message("t", "1").into()).await.unwrap();
        let unanswered = writer.publish(message("t", "2").into()).await.unwrap();
        let Answer::Answered { code, .. } = within("the first", refused).await else {
            panic!("{way:?}: the answer before the goodbye was lost");
        };
        assert_eq!(code, ReasonCode::NOT_AUTHORIZED, "{way:?}");
        let unanswered = within("the second", unanswered).await;
        let unknown = Answer::Unanswered(Unanswered::Interrupted);
        assert_eq!(unanswered, unknown, "{way:?}");
        wait_until("the takeover is counted", DEADLINE, || {
            writer.stats().takeovers == 1
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_packet_larger_than_declared_ends_the_connection_on_every_kind_of_connection() {
    for way in WAYS {
        let broker = ScriptedBroker::in_memory(|mut connection| async move {
            connection.accept(&[]).await;
            let subscribe = connection.expect_subscribe().await;
            connection.suback(subscribe.id, &[2]).await;
            if connection.number() == 0 {
                // Only the header is sent: the length in it is enough.
                connection.send(&[0x30, 0xFF, 0xFF, 0xFF, 0x7F]).await;
                connection.until_closed().await;
            } else {
                let message = RawPublish::new("t", "x").id(1);
                connection.publish(message).await;
                connection.behave(&Behaviour::new()).await;
            }
        });
        let path = Path::to(broker.port(), way).await;
        let reader = reader(path.session("r"), "t");
        assert_eq!(take(&reader).await.payload, "x", "{way:?}");
        assert_eq!(reader.stats().connection_losses, 1, "{way:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_peer_that_stops_reading_is_given_up_at_the_deadline_on_every_kind_of_connection() {
    let broker = accepting();
    for way in WAYS {
        let path = Path::to(broker.port(), way).await;
        let mut settings = path.session("w");
        settings.write_timeout = Duration::from_millis(100);
        settings.answer_timeout = Duration::from_secs(60);
        settings.keep_alive = Duration::from_secs(10);
        let writer = writer(settings);
        up(&writer, 0).await;
        path.proxy.stall();
        let began = Instant::now();
        let mut stuck = Vec::new();
        for _ in 0..20 {
            // The messages are larger than all buffers on the way.
            let large = message("t", vec![0; 1024 * 1024]);
            match writer.publish(large.into()).await {
                Ok(admitted) => stuck.push(admitted),
                Err(_) => break,
            }
        }
        assert!(!stuck.is_empty(), "{way:?}");
        for answer in within("all are told", join_all(stuck)).await {
            assert!(matches!(answer, Answer::Unanswered(_)), "{way:?}");
        }
        assert!(
            began.elapsed() < Duration::from_secs(15),
            "{way:?}: soon after the keep-alive"
        );
        path.proxy.resume();
        up(&writer, 1).await;
        deliver(&writer, message("t", "x")).await;
        within("it closes", writer.close()).await;
    }
}

#[tokio::test(start_paused = true)]
async fn no_mqtt_is_sent_to_an_untrusted_broker_or_without_the_client_certificate() {
    let broker = accepting();
    let (ours, stranger) = (CertificateAuthority::new(), CertificateAuthority::new());
    let mut all = Vec::new();
    for (what, server, asks, trust) in [
        (
            "another authority",
            stranger.server(),
            false,
            trusting(&ours),
        ),
        ("the system's roots", ours.server(), false, Tls::default()),
        ("expired", ours.expired_server(), false, trusting(&ours)),
        (
            "another name",
            ours.server_named(&["broker.invalid"]),
            false,
            trusting(&ours),
        ),
        (
            "no client certificate",
            ours.server(),
            true,
            trusting(&ours),
        ),
        (
            "a client certificate of another authority",
            ours.server(),
            true,
            proving(&ours, &stranger.client("plant-7")),
        ),
        (
            "an expired client certificate",
            ours.server(),
            true,
            proving(&ours, &ours.expired_client("plant-7")),
        ),
    ] {
        let mut front = TlsFront::builder(server);
        if asks {
            front = front.clients_of(ours.certificate());
        }
        let front = front.start(broker.port()).await;
        let writer = writer(session(Brokers::one(tls(front.port(), trust)), "w"));
        all.push((what, front, writer));
    }
    for (what, _, writer) in &all {
        wait_until(what, DEADLINE, || writer.stats().connect_failures >= 2).await;
        assert_eq!(writer.stats().connects, 0, "{what}");
    }
    assert_eq!(broker.connections(), 0);

    // Only a session that accepts any certificate can connect.
    let front = TlsFront::start(stranger.expired_server(), broker.port()).await;
    let blind = Tls {
        trust: Trust::InsecureSkipVerify,
        ..Tls::default()
    };
    let writer = writer(session(Brokers::one(tls(front.port(), blind)), "w"));
    up(&writer, 0).await;
    assert_eq!(broker.connections(), 1);
}

#[tokio::test(start_paused = true)]
async fn tls_and_websocket_are_closed_cleanly_after_the_disconnect() {
    let authority = CertificateAuthority::new();
    let broker = accepting();
    let websockets = WebSocketFront::builder().start(broker.port()).await;
    let front = TlsFront::start(authority.server(), websockets.port()).await;
    let secure = within_websocket(tls(front.port(), trusting(&authority)));
    let writer = writer(session(Brokers::one(secure), "w"));
    up(&writer, 0).await;
    within("it closes", writer.close()).await;
    wait_until("the WebSocket is closed", DEADLINE, || {
        !websockets.closes().is_empty()
    })
    .await;
    assert!(matches!(
        broker.packets().last(),
        Some((_, RawPacket::Disconnect(_)))
    ));
    assert_eq!(websockets.violations(), Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn mqtt_in_text_frames_is_an_error_and_tried_again() {
    let broker = accepting();
    let front = WebSocketFront::builder().as_text();
    let front = front.start(broker.port()).await;
    let brokers = Brokers::one(within_websocket(tcp(front.port())));
    let writer = writer(session(brokers, "w"));
    wait_until("it fails twice", DEADLINE, || {
        writer.stats().connect_failures >= 2
    })
    .await;
    assert_eq!(writer.stats().connects, 0);
}
