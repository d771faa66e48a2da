//! The wait between two attempts to connect, which an operator can end.

use std::time::Duration;

use bridge_core::ReconnectOutcome;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

/// The wait of one connection before its next attempt.
///
/// A request to skip the wait is not remembered, so it never shortens a later wait.
#[derive(Debug, Default)]
pub struct ReconnectDelay(Mutex<Option<RunningDelay>>);

#[derive(Debug)]
struct RunningDelay {
    /// Closed when the wait is over, or was cancelled.
    end: oneshot::Sender<()>,
    is_damped: bool,
}

impl ReconnectDelay {
    /// Waits for `delay`, or until [`ReconnectDelay::skip`] is called.
    pub async fn wait(&self, delay: Duration) {
        // Both results mean that the wait is over.
        let _ = timeout(delay, self.begin(false)).await;
    }

    /// Waits for the whole `delay`. This wait keeps two clients with one client id from
    /// disconnecting each other without a pause (I17).
    pub async fn wait_damped(&self, delay: Duration) {
        let _running = self.begin(true);
        sleep(delay).await;
    }

    /// Ends the running wait, unless it is damped.
    pub fn skip(&self) -> ReconnectOutcome {
        let mut running = self.running();
        running.take_if(|delay| delay.end.is_closed());
        match running.take_if(|delay| !delay.is_damped) {
            Some(delay) => match delay.end.send(()) {
                Ok(()) => ReconnectOutcome::Started,
                Err(()) => ReconnectOutcome::NotWaiting,
            },
            None if running.is_some() => ReconnectOutcome::Damped,
            None => ReconnectOutcome::NotWaiting,
        }
    }

    fn begin(&self, is_damped: bool) -> oneshot::Receiver<()> {
        let (end, ended) = oneshot::channel();
        *self.running() = Some(RunningDelay { end, is_damped });
        ended
    }

    fn running(&self) -> MutexGuard<'_, Option<RunningDelay>> {
        self.0.lock()
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures_util::FutureExt as _;

    use super::*;

    const HOUR: Duration = Duration::from_secs(3_600);

    #[tokio::test]
    async fn a_skip_ends_the_running_wait_and_no_later_one() {
        let delay = ReconnectDelay::default();
        assert_eq!(delay.skip(), ReconnectOutcome::NotWaiting);
        let mut wait = pin!(delay.wait(HOUR));
        assert_eq!(wait.as_mut().now_or_never(), None);
        assert_eq!(delay.skip(), ReconnectOutcome::Started);
        assert_eq!(delay.skip(), ReconnectOutcome::NotWaiting);
        assert_eq!(wait.now_or_never(), Some(()));
    }

    #[tokio::test]
    async fn i17_a_damped_wait_cannot_be_skipped() {
        let delay = ReconnectDelay::default();
        let mut wait = Box::pin(delay.wait_damped(HOUR));
        for _ in 0..3 {
            assert_eq!(wait.as_mut().now_or_never(), None);
            assert_eq!(delay.skip(), ReconnectOutcome::Damped);
        }
        drop(wait);
        assert_eq!(delay.skip(), ReconnectOutcome::NotWaiting);
    }
}
