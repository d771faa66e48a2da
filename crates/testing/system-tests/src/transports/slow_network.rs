//! A large message on a slow network: a timeout measures progress, and not the time of the whole message.

use bridge_testkit::transport_conformance::ConformanceSetup;
use bridge_testkit::{CutMode, Proxy, RawPublish, executable};

use super::receiving;

/// A message of this size needs four seconds on the narrow line, which is twice the timeout.
pub const LARGE: usize = 400_000;
/// The bandwidth of the narrow line, in bits per second.
pub const NARROW: Option<u32> = Some(800_000);
/// The fields of a session with short timeouts.
pub const TIMEOUTS: &str = "answer_timeout: 2s, connect_timeout: 3s";

/// A connected bridge with [`TIMEOUTS`], which gives a message up after one attempt.
pub async fn sending(url: &str, binding: &str) -> ConformanceSetup {
    let session = format!("url: '{url}', {TIMEOUTS}");
    let site = ConformanceSetup::sending(
        executable(),
        &session,
        &format!("{binding}, max_attempts: 1"),
    )
    .await;
    site.is_in(&["live"]).await;
    site
}

/// Sends a large message over a narrow line, and then a small one into a half-open connection.
pub async fn sends(url: &str, proxy: &Proxy, binding: &str) {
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
pub async fn receives(url: &str, timeouts: &str) {
    let session = format!("url: '{url}', {timeouts}, start: earliest");
    let site = receiving(&session, "[large]", "outbox").await;
    site.until(|ledger| ledger.delivered >= 2).await;
    assert!(!site.bridge.output().contains("session_connection_lost"));
}
