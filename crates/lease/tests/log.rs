//! The log messages of a keeper. This is a separate test program: other tests that run without a
//! log could reach a log statement first, and `tracing` would then leave it disabled for this test.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    dead_code,
    unreachable_pub,
    reason = "test code should fail loudly, and not every test uses all of it"
)]

#[path = "keeper/scripted.rs"]
mod scripted;

use std::io;
use std::sync::{Arc, Mutex};

use bridge_core::{Permission, Permit as _};
use scripted::{ScriptedLeaseStore, StoreBehaviour, keep, token, until};
use tracing_subscriber::fmt::MakeWriter;

/// Collects the log of this thread.
#[derive(Clone, Default)]
struct LeaseLogCapture(Arc<Mutex<Vec<u8>>>);

impl io::Write for LeaseLogCapture {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl MakeWriter<'_> for LeaseLogCapture {
    type Writer = Self;
    fn make_writer(&self) -> Self {
        self.clone()
    }
}

impl LeaseLogCapture {
    /// The level and the name of each event.
    fn events(&self) -> Vec<String> {
        let text = String::from_utf8(self.0.lock().unwrap().clone()).unwrap();
        let event = |line: &str| {
            let level = line.split_whitespace().next().unwrap();
            let name = line.split("event=\"").nth(1).unwrap();
            format!("{level} {}", name.split('"').next().unwrap())
        };
        text.lines().map(event).collect()
    }
}

#[tokio::test(start_paused = true)]
async fn each_change_is_logged_once_and_a_failing_store_until_it_has_recovered() {
    let lines = LeaseLogCapture::default();
    let subscriber = tracing_subscriber::fmt()
        .with_ansi(false)
        .without_time()
        .with_target(false)
        .with_writer(lines.clone())
        .finish();
    let _guard = tracing::subscriber::set_default(subscriber);

    let store = ScriptedLeaseStore::new(StoreBehaviour::Fails);
    let keeper = keep(&store);
    until("it has failed", || keeper.stats().store_errors >= 3).await;
    store.set(StoreBehaviour::Grants);
    until("it is active", || token(&keeper) == Some(1)).await;
    store.set(StoreBehaviour::Lost);
    until("it was lost", || keeper.stats().lost >= 1).await;
    store.set(StoreBehaviour::Grants);
    until("it is active", || token(&keeper).is_some()).await;
    store.set(StoreBehaviour::Fails);
    until("it was not renewed", || {
        keeper.now() == Permission::Withheld
    })
    .await;
    store.set(StoreBehaviour::Grants);
    until("it is active", || token(&keeper).is_some()).await;
    keeper.release().await;

    let mut events = lines.events();
    // The number of losses in the mode `Lost` depends on the timing: drop the repetitions.
    let again = ["WARN lease_lost", "INFO lease_acquired"].repeat(2);
    while let Some(at) = events.windows(4).position(|window| window == again) {
        events.drain(at..at + 2);
    }
    let expected = [
        "WARN lease_store_failed",
        "INFO lease_store_recovered",
        "INFO lease_acquired",
        "WARN lease_lost",
        "INFO lease_acquired",
        "WARN lease_store_failed",
        "WARN lease_not_renewed",
        "WARN lease_lost",
        "INFO lease_store_recovered",
        "INFO lease_acquired",
        "INFO lease_released",
    ];
    assert_eq!(events, expected);
}
