//! Runs the work of the journal's threads in the thread of the world, with the delays of a
//! simulated disk.

use std::future::{poll_fn, ready};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;
use std::time::Duration;

use bridge_core::{BoxFuture, Clock, StoreError};
use bridge_queue::simulation::{JournalDriver, NextWake};
use bridge_testkit::SeededRng;
use tokio::time::{Instant, Sleep, sleep_until};

use crate::network::state::StateHost;

/// Whether a disk is full.
#[derive(Debug, Default)]
pub struct FreeSpace {
    is_full: AtomicBool,
}

impl FreeSpace {
    /// Whether no more data fits.
    pub fn is_full(&self) -> bool {
        self.is_full.load(Ordering::Relaxed)
    }

    /// Fills the disk, or makes room again.
    pub fn set_full(&self, full: bool) {
        self.is_full.store(full, Ordering::Relaxed);
    }
}

impl StateHost for FreeSpace {
    /// A full state folder can still change its documents, because it has a spare file.
    fn admit(&self, creates: bool) -> BoxFuture<'_, Result<(), StoreError>> {
        let place = "the simulated disk".to_owned();
        Box::pin(ready(if creates && self.is_full() {
            Err(StoreError::Full { place })
        } else {
            Ok(())
        }))
    }
}

/// Works until the journal is closed. If this future is dropped, the journal stops like in a killed
/// process.
pub async fn work(
    mut steps: JournalDriver,
    clock: Arc<dyn Clock>,
    mut chance: SeededRng,
    longest_sync: Duration,
) {
    let longest_sync = u64::try_from(longest_sync.as_micros()).unwrap_or(u64::MAX);
    let mut syncing: Option<Pin<Box<Sleep>>> = None;
    let mut resting: Option<Pin<Box<Sleep>>> = None;
    let begun = Instant::now() - clock.monotonic();
    poll_fn(|cx| {
        steps.wake(cx.waker());
        loop {
            let rest = steps.step(clock.monotonic());
            if steps.unsynced_bytes().is_some() {
                let sync = syncing.get_or_insert_with(|| {
                    let takes = Duration::from_micros(chance.below(longest_sync));
                    Box::pin(sleep_until(Instant::now() + takes))
                });
                if sync.as_mut().poll(cx).is_ready() {
                    syncing = None;
                    steps.complete_write();
                    continue;
                }
            }
            match rest {
                NextWake::Now => {}
                NextWake::Never => return Poll::Ready(()),
                NextWake::Until(None) => return Poll::Pending,
                NextWake::Until(Some(due)) => {
                    let rest = resting.insert(Box::pin(sleep_until(begun + due)));
                    if rest.as_mut().poll(cx).is_pending() {
                        return Poll::Pending;
                    }
                }
            }
        }
    })
    .await;
}
