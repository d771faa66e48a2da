//! Slow networks and silent servers: a timeout measures progress, and an outage spends no attempt.

use bridge_system_tests::transports::receiving;
use bridge_system_tests::transports::slow_network::{LARGE, NARROW, TIMEOUTS, sending, sends};
use bridge_testkit::systems::HttpApp;
use bridge_testkit::transport_conformance::TIMEOUT;
use bridge_testkit::{PortLease, Proxy, RawPublish, http, wait_until};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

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
