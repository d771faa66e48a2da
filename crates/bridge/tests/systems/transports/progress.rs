//! Narrow lines and silent servers: a timeout measures progress, and an outage spends no attempt.

use bridge_testkit::systems::{HttpApp, RedisServer, SystemUnderTest as _};
use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT};
use bridge_testkit::{CutMode, PortLease, Proxy, RawPublish, http, wait_until};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::transports::{PROGRAM, receiving};

/// A message of this size needs four seconds on the narrow line, which is twice the timeout.
const LARGE: usize = 400_000;
const NARROW: Option<u32> = Some(800_000);
const TIMEOUTS: &str = "answer_timeout: 2s, connect_timeout: 3s";

async fn sending(url: &str, binding: &str) -> ConformanceSetup {
    let session = format!("url: '{url}', {TIMEOUTS}");
    let site =
        ConformanceSetup::sending(PROGRAM, &session, &format!("{binding}, max_attempts: 1")).await;
    site.is_in(&["live"]).await;
    site
}

/// Sends a large message over a narrow line, and then a small one into a half-open connection.
async fn sends(url: &str, proxy: &Proxy, binding: &str) {
    let site = sending(url, binding).await;
    proxy.bandwidth(NARROW);
    site.publish([RawPublish::new("large", "1".repeat(LARGE))])
        .await;
    site.until(|ledger| ledger.delivered == 1).await;
    assert!(!site.bridge.output().contains("session_connection_lost"));
    proxy.cut(CutMode::HalfOpen);
    site.publish([RawPublish::new("large", "2")]).await;
    site.until(|ledger| ledger.delivered == 2).await;
}

/// Receives the messages of [`sends`] over the narrow line.
async fn receives(url: &str, timeouts: &str) {
    let session = format!("url: '{url}', {timeouts}, start: earliest");
    let site = receiving(&session, "[large]", "outbox").await;
    site.until(|ledger| ledger.delivered >= 2).await;
    assert!(!site.bridge.output().contains("session_connection_lost"));
}

#[tokio::test]
#[ignore = "long suite: it waits for timeouts of several seconds"]
async fn a_large_message_crosses_a_slow_network_to_redis_and_back() {
    let redis = RedisServer::start().await;
    let (url, proxy) = redis.destination();
    sends(&url, proxy, RedisServer::BINDING).await;
    receives(&url, TIMEOUTS).await;
}

#[cfg(feature = "kafka")]
#[tokio::test]
#[ignore = "long suite: it waits for timeouts of several seconds"]
async fn a_large_message_crosses_a_slow_network_to_kafka_and_back() {
    let kafka = bridge_testkit::systems::Tansu::start().await;
    kafka.create("large", 1).await;
    let (url, proxy) = kafka.destination();
    sends(&url, proxy, "topic: large").await;
    // The source asks for its topics after ten seconds, while the record is still on its way.
    proxy.bandwidth(NARROW.map(|bits| bits / 4));
    receives(&url, "answer_timeout: 4s, connect_timeout: 3s").await;
}

#[tokio::test]
#[ignore = "long suite: it waits for timeouts of several seconds"]
async fn a_large_request_crosses_a_slow_network_to_an_http_server() {
    let app = HttpApp::start().await;
    let proxy = Proxy::start(app.port()).await;
    sends(
        &format!("http://127.0.0.1:{}", proxy.port()),
        &proxy,
        "path: t",
    )
    .await;
    assert_eq!(app.accepted().len(), 2);
}

#[tokio::test]
#[ignore = "long suite: it waits for timeouts of several seconds"]
async fn an_http_source_waits_for_a_body_unless_it_only_trickles() {
    let port = PortLease::take();
    let session = format!("url: 'http://127.0.0.1:{}', {TIMEOUTS}", port.port());
    let site = receiving(&session, "[t]", "outbox").await;
    site.subscribed().await;
    let proxy = Proxy::start(port.port()).await;
    for (bandwidth, bytes, status) in [(NARROW, LARGE, 202), (Some(16_000), 12_000, 408)] {
        proxy.bandwidth(bandwidth);
        let body = "1".repeat(bytes);
        let answer = http::request_within(TIMEOUT, proxy.port(), "POST", "/t", &[], &body).await;
        assert_eq!(answer.unwrap().status, status);
    }
}

#[tokio::test]
#[ignore = "long suite: it waits for timeouts of several seconds"]
async fn i19_an_http_server_that_goes_on_just_after_the_timeout_spends_no_attempt() {
    let app = HttpApp::start().await;
    let proxy = Proxy::start(app.port()).await;
    let site = sending(&format!("http://127.0.0.1:{}", proxy.port()), "path: t").await;
    proxy.stall();
    site.publish([RawPublish::new("t", "1")]).await;
    // One connection checked the address, and the second carries the message.
    wait_until("HEAD is sent", TIMEOUT, || proxy.connections() >= 3).await;
    proxy.resume();
    let ledger = site
        .until(|ledger| ledger.delivered + ledger.dead_letters == 1)
        .await;
    assert_eq!(ledger.dead_letters, 0);
}

#[tokio::test]
#[ignore = "long suite: it waits for timeouts of several seconds"]
async fn i19_an_http_server_that_only_sends_102_costs_the_message_after_its_window() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let server = tokio::spawn(async move {
        let mut pace = tokio::time::interval(std::time::Duration::from_millis(100));
        let mut posts = 0;
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            match stream.read_u8().await {
                Ok(b'P') => {
                    posts += 1;
                    while stream.write_all(b"HTTP/1.1 102 \r\n\r\n").await.is_ok() {
                        pace.tick().await;
                    }
                }
                Ok(_) => {
                    stream.write_all(b"HTTP/1.1 204 \r\n\r\n").await.unwrap();
                    drop(stream.read_to_end(&mut Vec::new()).await);
                    if posts == 2 {
                        break;
                    }
                }
                Err(_) => {}
            }
        }
    });
    let site = sending(
        &url,
        "path: t, deferred: { window: 1s, retry_interval: 1s }",
    )
    .await;
    site.publish([RawPublish::new("t", "1")]).await;
    site.until(|ledger| ledger.dead_letters == 1).await;
    wait_until("it was sent twice", TIMEOUT, || server.is_finished()).await;
}
