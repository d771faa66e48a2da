//! Waits for a condition with a deadline, instead of sleeping.

use std::time::Duration;

use tokio::time::{Instant, sleep};

/// Waits until the next check of a condition. The pause grows with the time since `begun`, because
/// many checks read all metrics, and would keep a core busy.
pub(crate) async fn pause(begun: Instant) {
    let (least, most) = (Duration::from_millis(5), Duration::from_millis(100));
    sleep((begun.elapsed() / 20).clamp(least, most)).await;
}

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
    let begun = Instant::now();
    loop {
        if let Some(found) = probe().await {
            return found;
        }
        assert!(
            begun.elapsed() < deadline,
            "this did not happen within {deadline:?}: {what}"
        );
        pause(begun).await;
    }
}
