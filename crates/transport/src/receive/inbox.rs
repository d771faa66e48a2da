//! The received messages that have not been taken yet.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Context;
use std::time::Duration;

use bridge_core::{Delivery, QoS, ReadLimit};
use futures_util::task::AtomicWaker;
use parking_lot::Mutex;
use tokio::sync::Notify;

/// The memory for a delivery in addition to its message.
const OVERHEAD: u64 = 512;

/// Deliveries in order of arrival, limited in bytes.
///
/// Our Receive Maximum limits how many QoS 1 and 2 messages a broker sends before we acknowledge,
/// and a session only reconnects when fewer than that wait here. But Mosquitto 2.0.11 answers each
/// acknowledgement with another full window, so a whole backlog would be loaded into memory.
/// Therefore nothing is read from the broker while there is no room. The number of QoS 0 messages
/// is limited too; they delay the other messages only for a limited time.
#[derive(Debug)]
pub(super) struct Inbox {
    waiting: Mutex<InboxQueue>,
    /// Notified when a delivery was added.
    filled: Notify,
    /// Notified when a delivery was taken.
    taken: Notify,
    /// Wakes the connection, which stops reading while there is no room.
    reader: AtomicWaker,
    max_qos0: usize,
    max_bytes: AtomicU64,
    /// How many bytes may wait beyond `max_bytes` while an answer of the broker is late.
    reserve: AtomicU64,
}

#[derive(Debug, Default)]
struct InboxQueue {
    deliveries: VecDeque<Delivery>,
    qos0: usize,
    bytes: u64,
    /// How many replays have been taken.
    replays_taken: u64,
    closed: bool,
    /// When the inbox became full; `None` while there is room.
    full: Option<Duration>,
}

impl Inbox {
    pub(super) fn new(max_qos0: usize, max_bytes: u64) -> Self {
        Self {
            waiting: Mutex::default(),
            filled: Notify::new(),
            taken: Notify::new(),
            reader: AtomicWaker::new(),
            max_qos0,
            max_bytes: max_bytes.into(),
            reserve: AtomicU64::new(0),
        }
    }

    pub(super) fn set_max_bytes(&self, bytes: u64, reserve: u64) {
        self.reserve.store(reserve, Ordering::Relaxed);
        self.max_bytes.store(bytes, Ordering::Relaxed);
        self.reader.wake();
    }

    /// Whether more may be read from the broker. If not, `cx` is woken when there is room. Too many
    /// QoS 0 messages stop the reading for `timeout` at most.
    pub(super) fn has_room(&self, cx: &mut Context<'_>, now: Duration, timeout: Duration) -> bool {
        let max_bytes = self.max_bytes.load(Ordering::Relaxed);
        let has_room = || self.is_below(max_bytes, now, timeout);
        has_room() || {
            self.reader.register(cx.waker());
            // A delivery may have been taken just before the registration.
            has_room()
        }
    }

    /// Whether more may be read to get an answer that is late, after [`Self::has_room`] has said no. If
    /// only the number of QoS 0 messages is too large, the inbox drops further ones.
    pub(super) fn has_reserve(&self, now: Duration) -> bool {
        let limit = self.max_bytes.load(Ordering::Relaxed) + self.reserve.load(Ordering::Relaxed);
        self.is_below(limit, now, Duration::ZERO)
    }

    fn is_below(&self, max_bytes: u64, now: Duration, timeout: Duration) -> bool {
        self.with(|waiting| {
            let (in_number, in_bytes) = (waiting.qos0 < self.max_qos0, waiting.bytes < max_bytes);
            if in_number && in_bytes {
                waiting.full = None;
                return true;
            }
            let since = *waiting.full.get_or_insert(now);
            in_bytes && now.saturating_sub(since) >= timeout
        })
    }

    /// Since when there has been no room; `None` while there is room.
    pub(super) fn full_since(&self) -> Option<Duration> {
        self.with(|waiting| waiting.full)
    }

    pub(super) fn replays_taken(&self) -> u64 {
        self.with(|waiting| waiting.replays_taken)
    }

    pub(super) fn len(&self) -> usize {
        self.with(|waiting| waiting.deliveries.len())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.with(|waiting| waiting.deliveries.is_empty())
    }

    /// Adds a delivery. Returns false if it was dropped: a QoS 0 message, when too many of them
    /// have waited for too long.
    pub(super) fn push(&self, delivery: Delivery) -> bool {
        let added = self.with(|waiting| {
            let too_many = waiting.full.is_some() && waiting.qos0 >= self.max_qos0;
            let added = delivery.message.qos != QoS::AtMostOnce || !too_many;
            if added {
                waiting.add(delivery);
            }
            added
        });
        if added {
            self.filled.notify_one();
        }
        added
    }

    /// The next delivery, or `None` once closed and empty. One caller at a time.
    pub(super) async fn next(&self) -> Option<Delivery> {
        loop {
            let (delivery, closed, full) =
                self.with(|waiting| (waiting.take(), waiting.closed, waiting.full.is_some()));
            if delivery.is_some() {
                self.made_room(full);
                return delivery;
            }
            if closed {
                return None;
            }
            // A delivery that was added in the meantime has stored a notification, so none is
            // missed.
            self.filled.notified().await;
        }
    }

    /// See [`Source::take_ready`](bridge_core::Source::take_ready).
    pub(super) fn take_ready(&self, run: &mut VecDeque<Delivery>, limit: ReadLimit) {
        let was_full = self.with(|waiting| {
            limit.fill(run, || waiting.take());
            waiting.full.is_some()
        });
        if !run.is_empty() {
            self.made_room(was_full);
        }
    }

    fn made_room(&self, was_full: bool) {
        self.taken.notify_one();
        if was_full {
            self.reader.wake();
        }
    }

    /// Drops the QoS 1 and 2 messages, which the broker will send again.
    pub(super) fn forget_acknowledgeable(&self) {
        let forgotten = self.with(|waiting| {
            let all = std::mem::take(&mut waiting.deliveries);
            (waiting.qos0, waiting.bytes) = (0, 0);
            let (kept, forgotten): (Vec<_>, Vec<_>) = all
                .into_iter()
                .partition(|delivery| delivery.message.qos == QoS::AtMostOnce);
            for delivery in kept {
                waiting.add(delivery);
            }
            forgotten
        });
        drop(forgotten);
        self.taken.notify_one();
        self.reader.wake();
    }

    /// Waits until the inbox has at most `count` deliveries of QoS 1 and 2.
    pub(super) async fn wait_until_at_most(&self, count: usize) {
        loop {
            let taken = self.taken.notified();
            let waiting = self.with(|waiting| waiting.deliveries.len() - waiting.qos0);
            if waiting <= count {
                return;
            }
            taken.await;
        }
    }

    /// No more deliveries will be added. `next` returns the remaining ones, and then `None`.
    pub(super) fn close(&self) {
        self.with(|waiting| waiting.closed = true);
        self.filled.notify_one();
    }

    fn with<R>(&self, f: impl FnOnce(&mut InboxQueue) -> R) -> R {
        f(&mut self.waiting.lock())
    }
}

impl InboxQueue {
    fn add(&mut self, delivery: Delivery) {
        self.qos0 += usize::from(delivery.message.qos == QoS::AtMostOnce);
        self.bytes += cost(&delivery);
        self.deliveries.push_back(delivery);
    }

    fn take(&mut self) -> Option<Delivery> {
        let delivery = self.deliveries.pop_front()?;
        self.qos0 -= usize::from(delivery.message.qos == QoS::AtMostOnce);
        self.bytes -= cost(&delivery);
        self.replays_taken += u64::from(delivery.replay.is_some());
        Some(delivery)
    }
}

fn cost(delivery: &Delivery) -> u64 {
    delivery.message.size() + OVERHEAD
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use bridge_core::{Message, Timestamp, Topic};

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(5);

    fn delivery(qos: QoS, payload: usize) -> Delivery {
        let mut message = Message::new(Topic::parse("t").unwrap(), vec![0; payload]);
        message.qos = qos;
        Delivery {
            message,
            received: Timestamp::from_millis(0),
            redelivered: false,
            replay: None,
            exchange: None,
            acknowledge: bridge_core::Receipt::NONE,
        }
    }

    fn has_room(inbox: &Inbox, second: u64) -> bool {
        let mut cx = Context::from_waker(Waker::noop());
        inbox.has_room(&mut cx, Duration::from_secs(second), TIMEOUT)
    }

    #[tokio::test]
    async fn a_broker_that_sends_more_than_it_may_is_not_read_while_there_is_no_room() {
        let inbox = Inbox::new(10, 10_000);
        for _ in 0..2 {
            assert!(has_room(&inbox, 0), "the bound may be passed once");
            inbox.push(delivery(QoS::AtLeastOnce, 6_000));
        }
        assert!(
            !has_room(&inbox, 0) && !has_room(&inbox, 100),
            "there is no room"
        );
        inbox.next().await.unwrap();
        assert!(has_room(&inbox, 100), "there is room again");
        inbox.push(delivery(QoS::AtLeastOnce, 6_000));
        inbox.forget_acknowledgeable();
        assert!(has_room(&inbox, 100), "what is forgotten takes no room");
    }

    #[tokio::test]
    async fn too_many_qos_0_messages_stop_the_reading_for_a_while_and_are_then_dropped() {
        let inbox = Inbox::new(2, 10_000);
        let push = || inbox.push(delivery(QoS::AtMostOnce, 1));
        assert!(push() && push());
        assert!(!has_room(&inbox, 1) && !has_room(&inbox, 5));
        assert!(has_room(&inbox, 6) && !push(), "two wait already");
        assert!(
            inbox.push(delivery(QoS::AtLeastOnce, 1)),
            "it needs an acknowledgement"
        );
        inbox.next().await.unwrap();
        assert!(has_room(&inbox, 7) && push());
        assert!(!has_room(&inbox, 8), "the inbox has only just become full");
    }
}
