//! Waits for a condition with a deadline, instead of sleeping.

use std::time::Duration;

use tokio::time::{Instant, sleep};

/// The pause between two checks of a condition.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Waits until `condition` is true. The test fails if this does not happen within `deadline`.
///
/// # Panics
/// If the deadline passes; the message contains `what`.
pub async fn wait_until(what: &str, deadline: Duration, mut condition: impl FnMut() -> bool) {
    wait_for(what, deadline, async || condition().then_some(())).await;
}

/// Waits until `probe` returns a value, and returns this value.
///
/// # Panics
/// If the deadline passes; the message contains `what`.
pub async fn wait_for<T>(
    what: &str,
    deadline: Duration,
    mut probe: impl AsyncFnMut() -> Option<T>,
) -> T {
    let end = Instant::now() + deadline;
    loop {
        if let Some(found) = probe().await {
            return found;
        }
        assert!(
            Instant::now() < end,
            "this did not happen within {deadline:?}: {what}"
        );
        sleep(POLL_INTERVAL).await;
    }
}
