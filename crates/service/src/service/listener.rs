//! The tasks of the admin API, of the monitor, and of the check of the conditions.

use std::time::Duration;

use futures_util::FutureExt as _;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::error::ServiceError;

/// The task of one listener.
#[derive(Debug)]
pub(crate) struct ListenerTask {
    name: &'static str,
    /// How long a stop waits for running requests.
    grace: Duration,
    stop: CancellationToken,
    task: JoinHandle<()>,
}

impl ListenerTask {
    /// Runs `serve` in `runtime`. It has to end when its token is cancelled.
    pub(crate) fn spawn<F: Future<Output = ()> + Send + 'static>(
        name: &'static str,
        grace: Duration,
        runtime: &Handle,
        serve: impl FnOnce(CancellationToken) -> F,
    ) -> Self {
        let stop = CancellationToken::new();
        Self {
            name,
            grace,
            task: runtime.spawn(serve(stop.clone()).boxed()),
            stop,
        }
    }

    /// Waits until one of `listeners` ends by itself, which is a defect.
    pub(crate) async fn failed(listeners: &mut [Self]) -> ServiceError {
        if listeners.is_empty() {
            return std::future::pending().await;
        }
        let ends = listeners.iter_mut().map(|listener| {
            Box::pin(async {
                ServiceError::Listener(listener.name, (&mut listener.task).await.err())
            })
        });
        futures_util::future::select_all(ends).await.0
    }

    /// Stops listening, and waits for running requests.
    pub(crate) async fn stop(mut self) {
        self.stop.cancel();
        // A finished task may have given its result to `failed`, and must not be awaited again.
        if !self.task.is_finished() {
            let _ = tokio::time::timeout(self.grace, &mut self.task).await;
        }
    }
}

impl Drop for ListenerTask {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}
