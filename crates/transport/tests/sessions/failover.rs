//! Sessions with several brokers.

use std::time::Duration;

use bridge_core::{Sink, Source as _};
use bridge_testkit::{Behaviour, Proxy, RawConnAck, RawPacket, RawPublish, wait_until};
use bridge_transport::{Brokers, SessionState};

use crate::common::{
    DEADLINE, both, next, reader, reading, session, subscribed, take, tcp, up, within, writer,
};
use crate::connectivity::{deliver, message};
use crate::world::{accepting, behaving};

#[tokio::test(start_paused = true)]
async fn the_next_broker_is_used_within_a_step_when_the_first_is_away() {
    let second = accepting();
    let mut first = Proxy::start(second.port()).await;
    first.refuse().await;
    let brokers = Brokers {
        first: tcp(first.port()),
        rest: vec![tcp(second.port())],
        fail_back: None,
    };
    let writer = writer(session(brokers, "w"));
    up(&writer, 0).await;
    deliver(&writer, message("t", "1")).await;
    assert_eq!(
        writer.stats().connect_failures,
        1,
        "one attempt at the first"
    );
    within("it closes", writer.close()).await;
}

#[tokio::test(start_paused = true)]
async fn the_next_broker_is_used_when_the_first_refuses() {
    let refusing = Behaviour::new().connacks(|_| RawConnAck {
        code: 0x88,
        ..RawConnAck::default()
    });
    let first = behaving(refusing);
    let second = accepting();
    let brokers = Brokers {
        first: tcp(first.port()),
        rest: vec![tcp(second.port())],
        fail_back: None,
    };
    let writer = writer(session(brokers, "w"));
    up(&writer, 0).await;
    assert_eq!((first.connections(), second.connections()), (1, 1));
    within("it closes", writer.close()).await;
}

#[tokio::test(start_paused = true)]
async fn i36_a_line_that_breaks_does_not_move_a_working_session_to_the_next_broker() {
    let (first, second) = (accepting(), accepting());
    let brokers = Brokers {
        first: tcp(first.port()),
        rest: vec![tcp(second.port())],
        fail_back: None,
    };
    let writer = writer(session(brokers, "w"));
    up(&writer, 0).await;
    deliver(&writer, message("t", "1")).await;
    first.close_all();
    up(&writer, 1).await;
    assert_eq!((first.connections(), second.connections()), (2, 0));
}

#[tokio::test(start_paused = true)]
async fn the_first_is_used_again_when_asked_to_and_nothing_is_lost() {
    let broker = accepting();
    let mut first = Proxy::start(broker.port()).await;
    first.refuse().await;
    let second = Proxy::start(broker.port()).await;
    let brokers = Brokers {
        first: tcp(first.port()),
        rest: vec![tcp(second.port())],
        fail_back: Some(Duration::from_secs(10)),
    };
    let writer = writer(session(brokers, "w"));
    up(&writer, 0).await;
    deliver(&writer, message("t", "1")).await;
    assert_eq!(second.connections(), 1);
    first.accept().await;
    up(&writer, 1).await;
    deliver(&writer, message("t", "2")).await;
    wait_until("the second is left", DEADLINE, || {
        let packets = broker.packets();
        packets
            .iter()
            .any(|it| matches!(it, (0, RawPacket::Disconnect(_))))
    })
    .await;
    assert!(first.connections() >= 2, "a look, and the connection");
    assert_eq!(second.connections(), 1);
    let stats = writer.stats();
    assert_eq!(
        (stats.connects, stats.connection_losses),
        (2, 0),
        "{stats:?}"
    );
    within("it closes", writer.close()).await;
}

#[tokio::test(start_paused = true)]
async fn i43_a_source_returns_to_its_first_broker_when_the_messages_of_the_second_have_settled() {
    let sending = |payload| {
        let message = RawPublish::new("t", payload).qos(1).id(1);
        behaving(Behaviour::new().after_subscribe([message]))
    };
    let (first, second) = (sending("first"), sending("second"));
    let mut line = Proxy::start(first.port()).await;
    line.refuse().await;
    let brokers = Brokers {
        first: tcp(line.port()),
        rest: vec![tcp(second.port())],
        fail_back: None,
    };
    let reader = reader(session(brokers, "r"), "t");
    subscribed(&reader).await;
    let unsettled = next(&reader).await;
    line.accept().await;
    tokio::time::sleep(Duration::from_secs(15)).await;
    assert_eq!(first.connects().len(), 0, "a message of the second is open");
    unsettled.acknowledge.settled();
    while take(&reader).await.payload != "first" {}
    let packets = second.packets();
    assert!(
        packets
            .iter()
            .any(|it| matches!(it, (0, RawPacket::Ack(_))))
    );
    assert_eq!(reader.stats().connection_losses, 0);
}

#[tokio::test(start_paused = true)]
async fn i43_a_connection_that_also_publishes_leaves_only_a_silent_broker() {
    let (first, second) = (accepting(), accepting());
    let mut line = Proxy::start(first.port()).await;
    line.refuse().await;
    let brokers = Brokers {
        first: tcp(line.port()),
        rest: vec![tcp(second.port())],
        fail_back: None,
    };
    let (reader, _writer) = both(session(brokers, "r")).await;
    line.accept().await;
    for id in 1..=60 {
        let message = RawPublish::new("in", "1").qos(1).id(id);
        second
            .send_packet_to_all(&RawPacket::Publish(message))
            .await;
        take(&reader).await;
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    assert_eq!(first.connects().len(), 0, "the devices are at the second");
    wait_until("it has looked at the first, and is back", DEADLINE, || {
        (first.connects().len(), second.connects().len()) == (1, 2)
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn i43_after_a_restart_a_source_looks_at_the_other_broker_that_has_its_session() {
    let (first, second) = (accepting(), accepting());
    let mut line = Proxy::start(first.port()).await;
    let brokers = Brokers {
        first: tcp(line.port()),
        rest: vec![tcp(second.port())],
        fail_back: None,
    };
    let state = SessionState::default();
    let mut connects = Vec::new();
    for is_first_away in [false, true, false] {
        if is_first_away {
            line.refuse().await;
        }
        let reader = reading((session(brokers.clone(), "r"), state.clone()), &["t"]);
        tokio::time::sleep(Duration::from_secs(60)).await;
        reader.close().await;
        connects.push(second.connects().len());
        if is_first_away {
            line.accept().await;
        }
    }
    assert_eq!(connects, [0, 1, 2]);
}
