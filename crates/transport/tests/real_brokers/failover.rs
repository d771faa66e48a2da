//! Sessions with several brokers, which keep them.

use std::time::Duration;

use bridge_core::{Sink, Source};
use bridge_testkit::{CutMode, Mosquitto, Proxy, wait_until};
use bridge_transport::{Brokers, SessionStats};

use crate::common::{DEADLINE, reader, session, subscribed, take, tcp, within, writer};
use crate::connectivity::{deliver, message};

#[tokio::test]
async fn a_reader_returns_to_the_first_broker_and_misses_nothing() {
    let broker = Mosquitto::start().await;
    let mut first = Proxy::start(broker.port()).await;
    first.refuse().await;
    let second = Proxy::start(broker.port()).await;
    let brokers = Brokers {
        first: tcp(first.port()),
        rest: vec![tcp(second.port())],
        fail_back: Some(Duration::from_millis(100)),
    };
    let reader = reader(session(brokers, "r"), "t");
    subscribed(&reader).await;
    assert_eq!((first.connections(), second.connections()), (0, 1));
    let writer = writer(session(Brokers::one(tcp(broker.port())), "w"));
    first.accept().await;
    // Messages that are published during the change wait at the broker.
    let mut sent = 0_u32;
    let moved = |stats: SessionStats| stats.connected && stats.connects == 2;
    within("the reader returns", async {
        while !moved(reader.stats()) || sent < 50 {
            deliver(&writer, message("t", sent.to_be_bytes())).await;
            // The reader leaves a broker only when the messages of that broker have settled.
            while take(&reader).await.payload[..] != sent.to_be_bytes() {}
            sent += 1;
        }
    })
    .await;
    let stats = reader.stats();
    assert_eq!(stats.connection_losses, 0, "{stats:?}");
    assert_eq!(second.connections(), 1);
    within("they close", async {
        tokio::join!(writer.close(), reader.close())
    })
    .await;
}

#[tokio::test]
async fn a_session_counts_as_lost_only_at_the_broker_that_had_it() {
    let brokers = Mosquitto::builder().persistence(false);
    let (first, mut second) = (brokers.clone().start().await, brokers.start().await);
    let mut ways = [
        Proxy::start(first.port()).await,
        Proxy::start(second.port()).await,
    ];
    let reader = reader(
        session(
            Brokers {
                first: tcp(ways[0].port()),
                rest: vec![tcp(ways[1].port())],
                fail_back: None,
            },
            "r",
        ),
        "t",
    );
    subscribed(&reader).await;
    // The session uses the second broker, then the first one again, and then the second one after
    // it has forgotten the session.
    for (connects, (to, lost)) in (2..).zip([(1, 0), (0, 0), (1, 1)]) {
        if lost > 0 {
            second.kill().await;
            second.restart().await;
        }
        ways[to].accept().await;
        ways[1 - to].refuse().await;
        ways[1 - to].cut(CutMode::Finish);
        wait_until("it is at the other one", DEADLINE, || {
            reader.stats().connects == connects
        })
        .await;
        subscribed(&reader).await;
        let stats = reader.stats();
        assert_eq!(stats.sessions_lost, lost, "{connects}: {stats:?}");
    }
    within("it closes", reader.close()).await;
}
