//! Showing messages to operators while they pass.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bridge_core::{
    BindingKey, Name, Reason, StoredMessage, Timestamp, Topic, TopicSearch, UserProperties,
};
use bridge_trail::MessageOutcome;
use bytes::Bytes;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::mpsc;

/// How many taps may be open. Each uses a connection of the admin listener.
const MAX_OPEN: usize = 16;
/// How many messages may wait for a slow reader. Further ones are omitted.
const BUFFER_SIZE: usize = 32;
/// The same in bytes, for each place in the buffer. One message may exceed the limit.
const BYTES_PER_MESSAGE: u64 = 4 << 10;

/// Which messages a tap shows. The default shows all.
#[derive(Debug, Clone, Default)]
pub struct TapFilter {
    /// Only messages of this route.
    pub route: Option<Name>,
    /// Only messages at bindings of this name.
    pub binding: Option<Name>,
    /// Only messages of these topics.
    pub topics: TopicSearch,
    /// Whether to show the payloads.
    pub payload: bool,
}

/// A message at a binding, with the event that has just happened to it.
#[derive(Debug, Clone)]
pub struct TapRecord {
    /// The time of the event.
    pub at: Timestamp,
    /// The message as the bridge received it.
    pub stored: Arc<StoredMessage>,
    /// The binding.
    pub binding: BindingKey,
    /// The topic at the destination.
    pub sent_to: Topic,
    /// The length of the payload. The payload itself is only there if the filter asks for it.
    pub size: u64,
    /// How long the binding has had the message.
    pub took: Duration,
    /// How long the message waited in the queue before it was last sent, or until it became a dead
    /// letter there; `None` if it was never in the queue.
    pub queued: Option<Duration>,
    /// The event.
    pub event: TapEventKind,
    /// The number of messages that were omitted before this one.
    pub left_out: u64,
}

/// An event of a message while it passes the bridge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TapEventKind {
    /// The message as it was received, if the steps change it. Only taps with payloads show this.
    BeforeSteps,
    /// The message was queued.
    Queued,
    /// The destination refused the message, or an older one of its topic. The bridge retries it for
    /// some minutes.
    Deferred(Reason),
    /// The message has left the binding.
    Ended(MessageOutcome),
}

/// Changes the user properties with which a message is sent to a binding. The stored message stays as it is.
pub type Annotate = fn(&StoredMessage, &BindingKey, &mut UserProperties);

/// The limit of open taps, which is reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TooManyTaps(pub usize);

impl fmt::Display for TapEventKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::BeforeSteps => f.write_str("before_steps"),
            Self::Queued => f.write_str("queued"),
            Self::Deferred(reason) => write!(f, "deferred:{reason}"),
            Self::Ended(outcome) => outcome.fmt(f),
        }
    }
}

/// The messages of an open tap. Dropping it closes the tap.
#[derive(Debug)]
pub struct TapReceiver {
    passed: mpsc::Receiver<TapRecord>,
    /// The size of the messages that wait.
    bytes: Arc<AtomicU64>,
    left_out: Arc<AtomicU64>,
}

impl TapReceiver {
    /// The next message; `None` when the bridge ends.
    pub async fn next(&mut self) -> Option<TapRecord> {
        let record = self.passed.recv().await?;
        (self.bytes).fetch_sub(record.stored.message.size(), Ordering::Relaxed);
        Some(record)
    }

    /// Ends the tap. [`Self::next`] still returns the messages that wait, and then `None`.
    pub fn close(&mut self) {
        self.passed.close();
    }

    /// Whether no more messages are added, because of [`Self::close`] or because the bridge ended.
    pub fn is_closed(&self) -> bool {
        self.passed.is_closed()
    }

    /// The number of messages that were omitted since the last one that was shown. Reading it
    /// resets it.
    pub fn left_out(&self) -> u64 {
        self.left_out.swap(0, Ordering::Relaxed)
    }
}

/// All open taps. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(crate) struct Taps(Arc<TapsShared>);

#[derive(Debug, Default)]
struct TapsShared {
    are_open: AtomicBool,
    open: Mutex<Vec<TapSender>>,
}

#[derive(Debug)]
struct TapSender {
    filter: TapFilter,
    /// Whether it only shows messages that a binding is done with.
    only_ended: bool,
    to: mpsc::Sender<TapRecord>,
    bytes: Arc<AtomicU64>,
    /// How many messages are shown per second at most.
    max_per_second: u32,
    /// The current second, and how many messages were shown in it.
    second: (u64, u32),
    left_out: Arc<AtomicU64>,
}

impl Taps {
    /// Opens a tap that shows at most `max_per_second` messages a second.
    pub(crate) fn open(
        &self,
        filter: TapFilter,
        max_per_second: u32,
    ) -> Result<TapReceiver, TooManyTaps> {
        self.add(filter, false, max_per_second, BUFFER_SIZE)
    }

    /// Opens a tap that shows every message that a binding is done with. At most `waiting` of them wait for the reader.
    pub(crate) fn tap_outcomes(&self, waiting: usize) -> Result<TapReceiver, TooManyTaps> {
        self.add(TapFilter::default(), true, u32::MAX, waiting)
    }

    fn add(
        &self,
        filter: TapFilter,
        only_ended: bool,
        max_per_second: u32,
        waiting: usize,
    ) -> Result<TapReceiver, TooManyTaps> {
        let (to, passed) = mpsc::channel(waiting);
        let (left_out, bytes) = (Arc::<AtomicU64>::default(), Arc::<AtomicU64>::default());
        let mut open = self.lock();
        open.retain(|tap| !tap.to.is_closed());
        if open.len() >= MAX_OPEN {
            return Err(TooManyTaps(MAX_OPEN));
        }
        open.push(TapSender {
            filter,
            only_ended,
            to,
            bytes: bytes.clone(),
            max_per_second,
            second: (0, 0),
            left_out: left_out.clone(),
        });
        self.0.are_open.store(true, Ordering::Relaxed);
        Ok(TapReceiver {
            passed,
            bytes,
            left_out,
        })
    }

    pub(crate) fn are_open(&self) -> bool {
        self.0.are_open.load(Ordering::Relaxed)
    }

    /// Shows a message in all taps whose filter matches.
    pub(crate) fn show(&self, passed: &TapRecord) {
        let mut open = self.lock();
        open.retain_mut(|tap| tap.show(passed));
        self.0.are_open.store(!open.is_empty(), Ordering::Relaxed);
    }

    fn lock(&self) -> MutexGuard<'_, Vec<TapSender>> {
        self.0.open.lock()
    }
}

impl TapSender {
    /// Shows a message if the filter matches. Returns whether the tap is still open.
    fn show(&mut self, passed: &TapRecord) -> bool {
        let TapFilter {
            route,
            binding,
            topics,
            payload,
        } = &self.filter;
        let is = |wanted: &Option<Name>, name| wanted.as_ref().is_none_or(|wanted| wanted == name);
        let topic = &passed.stored.message.topic;
        let has_ended = matches!(passed.event, TapEventKind::Ended(_));
        if (self.only_ended && !has_ended)
            || (passed.event == TapEventKind::BeforeSteps && !payload)
            || !is(route, &passed.binding.route)
            || !is(binding, &passed.binding.binding)
            || !topics.matches_either(topic, Some(&passed.sent_to))
        {
            return !self.to.is_closed();
        }
        let second = passed.at.as_millis() / 1_000;
        if self.second.0 != second {
            self.second = (second, 0);
        }
        let max_bytes = self.to.max_capacity() as u64 * BYTES_PER_MESSAGE;
        let fits = self.bytes.load(Ordering::Relaxed) < max_bytes;
        // Without room for the message, nothing is copied.
        let room = match self.to.try_reserve() {
            Ok(room) if fits && self.second.1 < self.max_per_second => room,
            Ok(_) | Err(mpsc::error::TrySendError::Full(())) => {
                self.left_out.fetch_add(1, Ordering::Relaxed);
                return true;
            }
            Err(mpsc::error::TrySendError::Closed(())) => return false,
        };
        self.second.1 += 1;
        let mut shown = TapRecord {
            left_out: self.left_out.swap(0, Ordering::Relaxed),
            ..passed.clone()
        };
        if !payload {
            // Otherwise the payload would stay in memory until a slow reader has received the message.
            let mut stored = (*passed.stored).clone();
            stored.message.payload = Bytes::new();
            shown.stored = Arc::new(stored);
        }
        (self.bytes).fetch_add(shown.stored.message.size(), Ordering::Relaxed);
        room.send(shown);
        true
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::MessageStage;
    use bridge_core::{Message, MessageId};

    use super::*;

    fn passed(topic: &str, at: u64) -> TapRecord {
        let at = Timestamp::from_millis(at);
        let topic = Topic::parse(topic).unwrap();
        TapRecord {
            at,
            stored: Arc::new(StoredMessage {
                id: MessageId::new(at, [0; 10]),
                cause: None,
                original: None,
                exchange: None,
                stage: MessageStage::Ready,
                session: Name::parse("plant").unwrap(),
                received: at,
                message: Message::new(topic.clone(), "x"),
            }),
            binding: "all/out".parse().unwrap(),
            sent_to: topic,
            size: 1,
            took: Duration::ZERO,
            queued: None,
            event: TapEventKind::Ended(MessageOutcome::Delivered),
            left_out: 0,
        }
    }

    #[test]
    fn a_tap_shows_some_of_many_messages_and_says_how_many_it_left_out() {
        let taps = Taps::default();
        let mut tap = taps.open(TapFilter::default(), 2).unwrap();
        for _ in 0..10 {
            taps.show(&passed("a", 500));
        }
        taps.show(&passed("a", 1_000));
        let left_out: Vec<u64> = std::iter::from_fn(|| tap.passed.try_recv().ok())
            .map(|p| p.left_out)
            .collect();
        assert_eq!(left_out, [0, 0, 8]);
        for _ in 0..10 {
            taps.show(&passed("a", 1_000));
        }
        assert_eq!((tap.left_out(), tap.left_out()), (9, 0));
    }

    #[test]
    fn a_tap_of_outcomes_shows_all_of_them_and_can_be_emptied_after_closing() {
        let taps = Taps::default();
        let mut tap = taps.tap_outcomes(100).unwrap();
        for _ in 0..101 {
            taps.show(&passed("a", 500));
        }
        taps.show(&TapRecord {
            event: TapEventKind::Queued,
            ..passed("a", 500)
        });
        assert_eq!(tap.left_out(), 1);
        tap.close();
        let shown = std::iter::from_fn(|| tap.passed.try_recv().ok());
        assert_eq!(shown.count(), 100);
    }

    #[test]
    fn the_number_of_open_taps_is_limited() {
        let taps = Taps::default();
        let open = || taps.open(TapFilter::default(), 1);
        let mut opened: Vec<_> = (0..MAX_OPEN).map(|_| open().unwrap()).collect();
        assert!(open().is_err());
        drop(opened.pop());
        assert!(open().is_ok());
    }

    #[test]
    fn a_tap_applies_its_filter_and_closes_when_its_receiver_is_dropped() {
        let taps = Taps::default();
        let filter = TapFilter {
            topics: TopicSearch {
                contains: Some("oil".to_owned()),
                ..TopicSearch::default()
            },
            ..TapFilter::default()
        };
        let mut tap = taps.open(filter, 9).unwrap();
        taps.show(&passed("plant/water", 1));
        taps.show(&passed("plant/boiler", 1));
        assert_eq!(
            tap.passed.try_recv().unwrap().sent_to.as_str(),
            "plant/boiler"
        );
        assert!(tap.passed.try_recv().is_err() && taps.are_open());
        drop(tap);
        taps.show(&passed("plant/water", 1));
        assert!(!taps.are_open());
    }
}
