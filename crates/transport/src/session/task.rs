//! The task that runs a session.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use bridge_core::{Clock, Name, process_task};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tracing::error;

use crate::role::ConnectionRole;

/// A handle to a running task. The task ends when all its handles are closed or dropped.
#[derive(Debug)]
pub(crate) struct SessionTask {
    task: Arc<RunningTask>,
    is_open: AtomicBool,
}

#[derive(Debug)]
struct RunningTask {
    session: Name,
    role: ConnectionRole,
    open_handles: AtomicUsize,
    cancel: CancellationToken,
    running: tokio::sync::Mutex<Option<JoinHandle<()>>>,
}

impl SessionTask {
    /// Starts the task that `work` makes. Must be called within a tokio runtime.
    pub(crate) fn spawn<F>(
        session: Name,
        role: ConnectionRole,
        clock: Arc<dyn Clock>,
        work: impl FnOnce(CancellationToken) -> F,
    ) -> Self
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let cancel = CancellationToken::new();
        let running = tokio::spawn(process_task(clock, work(cancel.clone())));
        let task = RunningTask {
            session,
            role,
            open_handles: AtomicUsize::new(1),
            cancel,
            running: tokio::sync::Mutex::new(Some(running)),
        };
        Self {
            task: Arc::new(task),
            is_open: AtomicBool::new(true),
        }
    }

    /// Another handle to the same task.
    pub(crate) fn share(&self) -> Self {
        self.task.open_handles.fetch_add(1, Ordering::AcqRel);
        Self {
            task: Arc::clone(&self.task),
            is_open: AtomicBool::new(true),
        }
    }

    fn release(&self) {
        if self.is_open.swap(false, Ordering::AcqRel)
            && self.task.open_handles.fetch_sub(1, Ordering::AcqRel) == 1
        {
            self.task.cancel.cancel();
        }
    }

    /// Closes this handle. If no other one is open, waits until the task has ended. A second call
    /// waits as well.
    pub(crate) async fn close(&self) {
        self.release();
        if !self.task.cancel.is_cancelled() {
            return;
        }
        let mut running = self.task.running.lock().await;
        let Some(task) = running.as_mut() else { return };
        // The task stays here until it has ended, because the caller may stop waiting and call
        // again.
        let ended = task.await;
        *running = None;
        if let Err(failure) = ended {
            error!(
                event = "session_task_failed",
                session = %self.task.session,
                role = self.task.role.name(),
                error = %failure,
                "a defect ended the session's task; please report it"
            );
        }
    }
}

impl Drop for SessionTask {
    fn drop(&mut self) {
        self.release();
    }
}
