//! Tests the proxy between the raw client and the scripted broker. Tests of time run in memory, with
//! a paused clock. The others run on TCP and in memory, which shows that both behave the same.

use std::io;
use std::time::Duration;

use bridge_testkit::{
    Behaviour, CutMode, Proxy, RawClient, RawPublish, ScriptedBroker, wait_until,
};
use tokio::time::{Instant, timeout};

const SOON: Duration = Duration::from_secs(10);
const A_WHILE: Duration = Duration::from_millis(200);

fn in_memory() -> ScriptedBroker {
    ScriptedBroker::behaving_in_memory(Behaviour::new())
}

async fn on_tcp_and_in_memory() -> [ScriptedBroker; 2] {
    [ScriptedBroker::accepting().await, in_memory()]
}

#[tokio::test]
async fn bytes_pass_both_ways() {
    for broker in on_tcp_and_in_memory().await {
        let proxy = Proxy::start(broker.port()).await;
        let mut client = RawClient::connect(proxy.port(), "c").await.unwrap();
        let payload = vec![7; 1 << 20];
        let code = client.publish(RawPublish::new("t", payload.clone())).await;
        assert_eq!(code.unwrap(), 0);
        assert_eq!(broker.publishes()[0].publish.payload, payload);
        client.disconnect().await.unwrap();
        wait_until("the end is passed on", SOON, || {
            broker.open_connections() == 0
        })
        .await;
    }
}

#[tokio::test]
async fn a_cut_ends_the_open_connections_and_no_other() {
    for broker in on_tcp_and_in_memory().await {
        let proxy = Proxy::start(broker.port()).await;
        for (how, kind) in [
            (CutMode::Reset, io::ErrorKind::ConnectionReset),
            (CutMode::Finish, io::ErrorKind::UnexpectedEof),
        ] {
            let mut client = RawClient::connect(proxy.port(), "c").await.unwrap();
            proxy.cut(how);
            let error = client.recv(SOON).await.unwrap_err();
            assert_eq!(error.kind(), kind, "{how:?}: {error}");
        }
        wait_until("the broker sees it", SOON, || {
            broker.open_connections() == 0
        })
        .await;
        assert_eq!((proxy.connections(), broker.connections()), (2, 2));
    }
}

#[tokio::test(start_paused = true)]
async fn a_stalled_line_holds_the_bytes_and_delivers_them_later() {
    let broker = in_memory();
    let proxy = Proxy::start(broker.port()).await;
    let mut client = RawClient::connect(proxy.port(), "c").await.unwrap();
    proxy.stall();
    let publish = client.publish(RawPublish::new("t", "held"));
    timeout(A_WHILE, publish).await.unwrap_err();
    assert_eq!((broker.publish_count(), broker.open_connections()), (0, 1));
    proxy.resume();
    wait_until("it arrives", SOON, || broker.publish_count() == 1).await;
    client.ping().await.unwrap();

    proxy.stall_answers();
    timeout(A_WHILE, client.publish(RawPublish::new("t", "unanswered")))
        .await
        .unwrap_err();
    wait_until("it arrives all the same", SOON, || {
        broker.publish_count() == 2
    })
    .await;
    proxy.resume();
    client.ping().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_delay_makes_bytes_late_and_not_fewer() {
    let broker = in_memory();
    let proxy = Proxy::start(broker.port()).await;
    let mut client = RawClient::connect(proxy.port(), "c").await.unwrap();
    proxy.delay(Duration::from_millis(50));
    let began = Instant::now();
    client.ping().await.unwrap();
    assert_eq!(began.elapsed(), Duration::from_millis(100));
    let messages = (0..1_000).map(|n| RawPublish::new("t", n.to_string()));
    let report = client.publish_all(messages, 1_000).await;
    report.expect_all_accepted();
    // One after the other, the messages would take 100 s.
    assert_eq!(report.elapsed, Duration::from_millis(100));
}

#[tokio::test(start_paused = true)]
async fn connections_share_a_limited_bandwidth() {
    let broker = in_memory();
    let proxy = Proxy::start(broker.port()).await;
    let send = async |id, bytes| {
        let mut client = RawClient::connect(proxy.port(), id).await.unwrap();
        let message = RawPublish::new("t", vec![7; bytes]);
        client.publish(message).await.unwrap();
    };
    proxy.bandwidth(Some(800_000));
    let began = Instant::now();
    tokio::join!(send("c", 11_000), send("d", 11_000));
    assert!((200..230).contains(&began.elapsed().as_millis()));
    proxy.bandwidth(None);
    timeout(SOON, send("e", 2 << 20)).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_half_open_connection_is_silent_and_a_new_one_works() {
    let broker = in_memory();
    let proxy = Proxy::start(broker.port()).await;
    let mut client = RawClient::connect(proxy.port(), "c").await.unwrap();
    proxy.cut(CutMode::HalfOpen);
    timeout(A_WHILE, client.ping()).await.unwrap_err();
    assert_eq!(broker.open_connections(), 1);
    RawClient::connect(proxy.port(), "d").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_high_latency_link_takes_in_what_it_will_deliver_later() {
    let broker = in_memory();
    let proxy = Proxy::start(broker.port()).await;
    let mut client = RawClient::connect(proxy.port(), "c").await.unwrap();
    proxy.delay(Duration::from_secs(3_600));
    // This is more than fits into the buffers of the sockets.
    let bytes = vec![0; 8 << 20];
    let sent = timeout(SOON, client.send(&bytes)).await;
    sent.expect("the line throttles").unwrap();
}

#[tokio::test]
async fn refused_connections_are_refused_and_the_open_ones_live() {
    for broker in on_tcp_and_in_memory().await {
        let mut proxy = Proxy::start(broker.port()).await;
        let mut client = RawClient::connect(proxy.port(), "c").await.unwrap();
        proxy.refuse().await;
        let error = RawClient::connect(proxy.port(), "d").await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::ConnectionRefused);
        client.ping().await.unwrap();
        proxy.accept().await;
        RawClient::connect(proxy.port(), "d").await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn data_that_is_held_when_the_line_is_cut_is_lost() {
    let broker = in_memory();
    let proxy = Proxy::start(broker.port()).await;
    for _ in 0..20 {
        let mut client = RawClient::connect(proxy.port(), "c").await.unwrap();
        proxy.stall();
        let lost = client.publish(RawPublish::new("t", "lost"));
        timeout(Duration::from_millis(20), lost).await.unwrap_err();
        proxy.cut(CutMode::Reset);
        proxy.resume();
        client.until_closed(SOON).await.unwrap();
    }
    wait_until("the broker sees it", SOON, || {
        broker.open_connections() == 0
    })
    .await;
    assert_eq!(broker.publish_count(), 0);
}
