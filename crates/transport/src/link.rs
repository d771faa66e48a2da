//! The state of a link, which many tasks can watch.

use bridge_core::LinkState;
use tokio::sync::watch;

/// A value that one task sets and other tasks watch.
#[derive(Debug)]
pub(crate) struct Observable<T>(watch::Sender<T>);

impl<T: Copy + PartialEq> Observable<T> {
    pub(crate) fn new(initial: T) -> Self {
        Self(watch::Sender::new(initial))
    }

    pub(crate) fn get(&self) -> T {
        *self.0.borrow()
    }

    pub(crate) fn set(&self, value: T) {
        self.0.send_if_modified(|current| {
            let changed = *current != value;
            *current = value;
            changed
        });
    }

    /// Completes when the value differs from `seen`, and returns the new one.
    pub(crate) async fn changed(&self, seen: T) -> T {
        let mut receiver = self.0.subscribe();
        loop {
            let now = *receiver.borrow_and_update();
            if now != seen {
                return now;
            }
            // This error cannot happen: `self` owns the sender.
            if receiver.changed().await.is_err() {
                return now;
            }
        }
    }
}

/// The watchable state of a link.
pub(crate) type LinkWatch = Observable<LinkState>;
