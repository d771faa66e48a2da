//! Lets the senders of one connection take turns by bytes (I40).
//!
//! This is fair queueing. Each call gets a *finish tag*: the bytes that its sender will have sent after
//! that call. The call with the lowest tag goes first. So senders with a backlog get equal bytes, and a
//! sender of few bytes passes all of them.

use std::collections::{BTreeMap, HashMap};
use std::future::poll_fn;
use std::task::{Poll, Waker};

use parking_lot::Mutex;

/// How many bytes a sender can save by sending less than the others. A burst of this size still passes
/// the backlogs.
const MAX_CREDIT: u64 = 16 << 10;

/// The calls that wait to publish.
#[derive(Debug, Default)]
pub(super) struct TurnQueue(Mutex<TurnQueueState>);

#[derive(Debug, Default)]
struct TurnQueueState {
    /// By the finish tag and the number of the call.
    waiting: BTreeMap<(u64, u64), Option<Waker>>,
    /// The latest finish tag of each sender, since the queue was last empty.
    finish_tags: HashMap<u64, u64>,
    /// The highest number of bytes that a sender had sent before a call that has ended.
    virtual_time: u64,
    calls: u64,
}

/// The place of one call in a [`TurnQueue`]. The call leaves the queue on drop.
#[derive(Debug)]
pub(super) struct Turn<'a> {
    queue: &'a TurnQueue,
    start_tag: u64,
    key: (u64, u64),
}

impl TurnQueue {
    /// Adds a call with `bytes` bytes. The calls of one sender keep their order.
    pub(super) fn join(&self, sender: u64, bytes: u64) -> Turn<'_> {
        let mut state = self.0.lock();
        let earliest = state.virtual_time.saturating_sub(MAX_CREDIT);
        let finish_tag = state.finish_tags.entry(sender).or_default();
        let start_tag = earliest.max(*finish_tag);
        *finish_tag = start_tag + bytes;
        state.calls += 1;
        let key = (start_tag + bytes, state.calls);
        state.waiting.insert(key, None);
        Turn {
            queue: self,
            start_tag,
            key,
        }
    }
}

impl TurnQueueState {
    fn is_first(&self, key: (u64, u64)) -> bool {
        (self.waiting.first_key_value()).is_some_and(|(first, _)| *first == key)
    }
}

impl Turn<'_> {
    /// Whether this call goes next. A later call can still pass it.
    pub(super) fn is_first(&self) -> bool {
        self.queue.0.lock().is_first(self.key)
    }

    /// Completes when this call [is the first one](Self::is_first).
    pub(super) async fn first(&self) {
        poll_fn(|cx| {
            let mut state = self.queue.0.lock();
            if state.is_first(self.key) {
                return Poll::Ready(());
            }
            state.waiting.insert(self.key, Some(cx.waker().clone()));
            Poll::Pending
        })
        .await;
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let mut state = self.queue.0.lock();
        state.waiting.remove(&self.key);
        state.virtual_time = state.virtual_time.max(self.start_tag);
        let Some(mut next) = state.waiting.first_entry() else {
            return state.finish_tags.clear();
        };
        let waker = next.get_mut().take();
        drop(state);
        waker.into_iter().for_each(Waker::wake);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Ends the first call, and lets its sender call again. Returns the number of that sender.
    fn serve<'a>(queue: &'a TurnQueue, calls: &mut Vec<Turn<'a>>, sizes: &[u64]) -> usize {
        let sender = calls.iter().position(Turn::is_first).unwrap();
        drop(calls.remove(sender));
        calls.insert(sender, queue.join(sender as u64, sizes[sender]));
        sender
    }

    fn backlogs<'a>(queue: &'a TurnQueue, sizes: &[u64]) -> Vec<Turn<'a>> {
        let calls = (0..).zip(sizes);
        calls.map(|(it, size)| queue.join(it, *size)).collect()
    }

    #[test]
    fn i40_backlogs_get_equal_bytes_whatever_the_size_of_their_messages() {
        let (queue, sizes) = (TurnQueue::default(), [100_000, 250, 10_000]);
        let (mut calls, mut sent) = (backlogs(&queue, &sizes), [0; 3]);
        while sent[0] < 1_000_000 {
            let sender = serve(&queue, &mut calls, &sizes);
            sent[sender] += sizes[sender];
        }
        assert!(sent.iter().all(|it| *it >= 990_000 && *it <= 1_010_000));
    }

    #[test]
    fn i40_an_alarm_passes_all_backlogs_at_any_moment() {
        let (queue, sizes) = (TurnQueue::default(), [100_000, 100_000, 100_000, 250]);
        let mut calls = backlogs(&queue, &sizes);
        for served in 0..5_000 {
            serve(&queue, &mut calls, &sizes);
            if served % 10 == 9 {
                assert!(queue.join(9, 300).is_first(), "after {served} calls");
            }
        }
    }

    #[test]
    fn a_small_call_does_not_pass_a_large_one_of_its_own_sender() {
        let queue = TurnQueue::default();
        let (large, _small) = (queue.join(0, 100_000), queue.join(0, 1));
        assert!(large.is_first());
    }
}
