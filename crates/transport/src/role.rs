//! The directions in which one connection is used.

use tokio::sync::watch;

/// Whether a connection receives, publishes, or both. A reload can add and remove the publishing
/// side while the connection stays open.
#[derive(Debug, Clone)]
pub(crate) struct ConnectionRole {
    reads: bool,
    /// How many writers use the connection.
    writers: watch::Sender<usize>,
}

impl ConnectionRole {
    /// The role of a connection without writers.
    pub(crate) fn new(reads: bool) -> Self {
        Self {
            reads,
            writers: watch::Sender::new(0),
        }
    }

    /// The value of `role` in the log.
    pub(crate) fn name(&self) -> &'static str {
        match (self.reads, self.publishes()) {
            (true, true) => "both",
            (true, false) => "reader",
            (false, _) => "writer",
        }
    }

    pub(crate) const fn subscribes(&self) -> bool {
        self.reads
    }

    pub(crate) fn publishes(&self) -> bool {
        *self.writers.borrow() > 0
    }

    /// Completes when [`Self::publishes`] has this value.
    pub(crate) async fn until_publishes(&self, wanted: bool) {
        let mut writers = self.writers.subscribe();
        // `self` has the sender, so this cannot fail.
        let _ = writers.wait_for(|count| (*count > 0) == wanted).await;
    }

    /// Counts a writer until the guard is dropped.
    pub(crate) fn add_writer(&self) -> WriterGuard {
        self.writers.send_modify(|count| *count += 1);
        WriterGuard(self.writers.clone())
    }
}

/// One writer of a connection.
#[derive(Debug)]
pub(crate) struct WriterGuard(watch::Sender<usize>);

impl Drop for WriterGuard {
    fn drop(&mut self) {
        self.0.send_modify(|count| *count -= 1);
    }
}
