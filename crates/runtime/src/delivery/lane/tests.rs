//! Tests each state of a message with each event, and the decisions that follow from the entries.

mod brokers;
mod keys;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bridge_core::{
    AckPacket, Acknowledge, AdmissionError, Answer, Backoff, BindingKey, ConnectionLimits, Message,
    MessageId, MessageStage, Name, QoS, Quantity, Reason, ReasonCode, Receipt, StoreError,
    Template, Timestamp, Topic, Unanswered,
};
use bridge_trail::Trail;
use prometheus::Registry;
use tokio::sync::{Notify, Semaphore};

use super::*;
use crate::delivery::order::{Deferral, DeferralChange, KeyGate, KeyRefusal, SendOrder};
use crate::telemetry::metrics::RuntimeMetrics;
use crate::telemetry::tap::Taps;
use crate::{
    BindingSpec, CatchUp, DeadLetterBounds, DeferralSpec, DeliveryMode, OnDeadLettersFull,
    OnExpired, OnFull, QueueBounds, RetainPolicy, settlement,
};

const UP: LinkState = LinkState::Up {
    epoch: 1,
    after_refusal: false,
    idle_for: Duration::ZERO,
    limits: ConnectionLimits {
        window: 100,
        connections: 1,
        maximum_packet_size: None,
        maximum_qos: QoS::ExactlyOnce,
        retain_available: true,
    },
};

#[derive(Debug, Clone, Default)]
struct Heard(Arc<AtomicUsize>);

impl Acknowledge for Heard {
    fn settled(self: Box<Self>) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
    fn leave(self: Box<Self>) {}
}

fn spec() -> BindingSpec {
    let name = || Name::parse("b").unwrap();
    BindingSpec {
        name: name(),
        sink: name(),
        topic: Template::parse_topic("{topic}").unwrap(),
        qos: None,
        retain: RetainPolicy::Keep,
        max_in_flight: 100.try_into().unwrap(),
        queue: QueueBounds {
            max_entries: 1_000,
            max_bytes: 1 << 20,
            on_full: OnFull::Backpressure,
            max_age: None,
            qos0: crate::Qos0Policy::Keep,
            keep: crate::KeepPolicy::All,
        },
        deferral: DeferralSpec {
            window: Duration::from_secs(900),
            retry_interval: Duration::from_secs(120),
            max_entries: 1_000,
            max_bytes: 1 << 20,
        },
        dead_letters: DeadLetterBounds {
            max_entries: 1_000,
            max_bytes: 1 << 20,
            on_full: OnDeadLettersFull::DiscardNewest,
        },
        max_attempts: 3.try_into().unwrap(),
        on_expired: OnExpired::Drop,
        queue_key: "all/out".parse().unwrap(),
        retired: false,
        catch_up: CatchUp::default(),
        max_hops: None,
        envelope: bridge_core::Envelope::default(),
        response_topics: [].into(),
        steps: Vec::new(),
    }
}

/// A lane with a simulated store that accepts everything.
struct LaneHarness {
    lane: Lane,
    heard: Heard,
    queue: u64,
    /// Returns the queue entry with this number.
    entry: fn(u64) -> bridge_core::StoredEntry,
}

impl LaneHarness {
    fn new(queue: u64) -> Self {
        let metrics = RuntimeMetrics::register(&Registry::new()).unwrap();
        let key = BindingKey::new(Name::parse("r").unwrap(), Name::parse("b").unwrap());
        let config = LaneConfig {
            route: None,
            steps: None,
            metrics: metrics.binding(&key),
            key,
            spec: spec(),
            mode: DeliveryMode::StoreAndForward,
            backoff: Backoff::default(),
            random: || 0,
            trail: Trail::default(),
            taps: Taps::default(),
            events: crate::EventHub::default(),
            annotate: None,
            memory: crate::memory::RuntimeMemory::new(bridge_core::MemoryBudget::default()),
            exchanges: Arc::default(),
            clock: bridge_core::ClockHistory::NONE,
        };
        let share = Arc::new(SinkSession::default()).join(Arc::new(Notify::new()));
        let now = at(1);
        let lane = Lane::new(Arc::new(config), share, AgeTracker::new(now), &usage(queue));
        let heard = Heard::default();
        Self {
            lane,
            heard,
            queue,
            entry,
        }
    }

    fn configure(&mut self, change: impl FnOnce(&mut LaneConfig)) {
        let mut config = LaneConfig::clone(&self.lane.config);
        change(&mut config);
        self.lane.reconfigure(Arc::new(config));
    }

    fn next(&mut self) -> Option<LaneEffect> {
        let usage = usage(self.queue);
        let next = self.lane.next(true, &|| usage);
        self.is_consistent();
        next
    }

    /// Carries out all effects up to the next offer, and returns its handle. The store answers at
    /// once.
    fn offer(&mut self) -> Option<EntryHandle> {
        for _ in 0..1_000 {
            match self.next()? {
                LaneEffect::Offer(handle, _) => return Some(handle),
                LaneEffect::Acknowledge(token) => token.settled(),
                LaneEffect::Evict(_) => self.lane.evicted(&Ok(0), false),
                LaneEffect::Put(handle, ..) | LaneEffect::DeadLetter(handle, ..) => {
                    happens(&mut self.lane, handle, "stored");
                }
                LaneEffect::Defer(id, _) => self.lane.deferral_saved(&id, &Ok(())),
                LaneEffect::Read(view, after, limit) => {
                    let last = after.map_or(0, Seq::get);
                    let there = view == View::Queue && last < self.queue;
                    let page = (last + 1..=self.queue).filter(|_| there).map(self.entry);
                    self.lane.read(Ok(page.take(limit.entries).collect()));
                }
                LaneEffect::Retained(_, token) => {
                    token.into_iter().for_each(SettlementToken::settled);
                }
                LaneEffect::Leave(_)
                | LaneEffect::StepsRan
                | LaneEffect::Resume
                | LaneEffect::Settle { .. } => {}
            }
        }
        panic!("the lane never comes to rest: {:?}", self.lane.entries);
    }

    fn is_consistent(&self) {
        self.lane.entries.assert_consistent();
    }

    /// The number in the payload of an entry.
    fn number(&self, handle: EntryHandle) -> u64 {
        let payload = &self
            .lane
            .entries
            .get(handle)
            .unwrap()
            .message
            .message
            .payload;
        str::from_utf8(payload).unwrap().parse().unwrap()
    }

    /// Makes the next offer, which has to be the message with this number.
    #[track_caller]
    fn offers(&mut self, number: u64) -> EntryHandle {
        let handle = self.offer().expect("nothing is offered");
        assert_eq!(self.number(handle), number);
        handle
    }

    /// The storage and the delivery of an entry.
    fn state(&self, handle: EntryHandle) -> String {
        let Some(entry) = self.lane.entries.get(handle) else {
            let deferred = self.lane.deferrals.quantity().entries > 0;
            return if deferred { "deferred" } else { "gone" }.to_owned();
        };
        let storage = match entry.storage {
            StorageState::Memory(_) => "memory",
            StorageState::Writing(_) => "writing",
            StorageState::Stored(_) => "stored",
        };
        let delivery = match entry.delivery {
            DeliveryState::Waiting => "waiting",
            DeliveryState::Parked => "parked",
            DeliveryState::InFlight(offer) if offer.path == bridge_core::DeliveryPath::Live => {
                "live"
            }
            DeliveryState::InFlight(_) => "sent from the queue",
            DeliveryState::Retained => "retained",
            DeliveryState::Done => "done",
            DeliveryState::GivenUp { .. } => "given up",
        };
        format!("{storage}, {delivery}")
    }
}

fn at(seconds: u64) -> ClockReading {
    let monotonic = Duration::from_secs(seconds);
    ClockReading {
        wall: Timestamp::from_millis(1_764_486_000_000).after(monotonic),
        monotonic,
    }
}

fn usage(queue: u64) -> StoreUsage {
    StoreUsage {
        queue: Quantity {
            entries: queue,
            bytes: queue,
        },
        ..StoreUsage::default()
    }
}

fn message(n: u64, topic: &str) -> Arc<StoredMessage> {
    let received = at(1).wall;
    let mut random = [0; 10];
    random[..8].copy_from_slice(&n.to_le_bytes());
    Arc::new(StoredMessage {
        id: MessageId::new(received, random),
        cause: None,
        original: None,
        exchange: None,
        stage: MessageStage::Ready,
        session: Name::parse("s").unwrap(),
        received,
        message: Message::new(Topic::parse(topic).unwrap(), n.to_string()),
    })
}

fn entry(n: u64) -> bridge_core::StoredEntry {
    bridge_core::StoredEntry {
        seq: Seq::new(n),
        message: Ok(message(n, "t")),
        deferred: None,
        dead_letter: None,
        replica: None,
    }
}

fn answer(code: u8) -> Answer {
    Answer::Answered {
        by: AckPacket::PubAck,
        code: ReasonCode::new(code),
        reason_string: None,
    }
}

fn token(heard: &Heard) -> SettlementToken {
    let share = Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap();
    let tokens = settlement::tokens(
        Receipt::new(heard.clone()),
        share,
        1,
        &settlement::Urgency::None,
    );
    tokens.into_iter().next().unwrap()
}

/// Everything that can happen to a message.
const EVENTS: [&str; 11] = [
    "accepted",
    "refused for good",
    "refused by policy",
    "refused for now",
    "failed",
    "never sent",
    "maybe sent",
    "not admitted",
    "stored",
    "store fails",
    "nothing",
];

fn happens(lane: &mut Lane, handle: EntryHandle, event: &str) {
    let seq = lane
        .entries
        .get(handle)
        .map(|entry| match entry.position() {
            SendOrder::Stored(seq) => seq,
            SendOrder::Memory(n) => Seq::new(1_000 + n),
        });
    let failure = StoreError::Full { place: "it".into() };
    match event {
        "accepted" => lane.answered(handle, Ok(answer(0))),
        "refused for good" => lane.answered(handle, Ok(answer(0x90))),
        "refused by policy" => lane.answered(handle, Ok(answer(0x87))),
        "refused for now" => lane.answered(handle, Ok(answer(0x97))),
        "failed" => lane.answered(
            handle,
            Ok(Answer::Failed {
                reason: Reason::DestinationFailed,
                detail: None,
            }),
        ),
        "never sent" => lane.answered(handle, Ok(Answer::Unanswered(Unanswered::NeverSent))),
        "maybe sent" => lane.answered(handle, Ok(Answer::Unanswered(Unanswered::MayHaveBeenSent))),
        "timed out" => lane.answered(handle, Ok(Answer::Unanswered(Unanswered::TimedOut))),
        "not admitted" => lane.answered(handle, Err(AdmissionError::Unavailable)),
        "stored" => lane.stored(handle, &Ok(seq), &|| usage(0)),
        "store fails" => lane.stored(handle, &Err(failure), &|| usage(0)),
        _ => {}
    }
}

#[test]
fn i09_stored_messages_become_dead_letters_beyond_the_disk_budget_but_later_ones_do_not() {
    let mut harness = LaneHarness::new(5);
    harness.lane.set_link(UP);
    let handles: Vec<_> = (1..=5).map(|number| harness.offers(number)).collect();
    let mut stored = usage(0);
    let (entries, bytes) = (u64::MAX, 0);
    stored.room = Some(bridge_core::StoreRoom {
        queue: Quantity { entries, bytes },
        dead_letters: Quantity { entries, bytes },
    });
    stored.dead_letters.entries = 10;
    // Three messages wait when the dead letters run out of room. The others are stored later.
    let mut moved = Vec::new();
    for (handle, waiting) in handles.into_iter().zip([3, 2, 1, 2, 1]) {
        stored.queue.entries = waiting;
        happens(&mut harness.lane, handle, "refused for good");
        let mut effects = std::iter::from_fn(|| harness.lane.next(true, &|| stored));
        let is_kept = effects.any(|effect| matches!(effect, LaneEffect::DeadLetter(..)));
        if is_kept {
            happens(&mut harness.lane, handle, "stored");
            stored.dead_letters.entries += 1;
        }
        moved.push(is_kept);
    }
    assert_eq!(moved, [true, true, true, false, false]);
}

#[test]
fn every_event_causes_the_expected_transition_in_every_state() {
    const NO_VERDICT: [&str; 4] = [
        "refused for now",
        "never sent",
        "maybe sent",
        "not admitted",
    ];
    const REFUSED: [&str; 2] = ["refused for good", "refused by policy"];
    // An event that is not listed for a state does not change it.
    let changes: [(&str, &[&str], &str); 29] = [
        ("memory, waiting", &[], ""),
        ("memory, live", &["accepted"], "gone"),
        ("memory, live", &REFUSED, "memory, given up"),
        ("memory, live", &NO_VERDICT, "memory, waiting"),
        ("memory, given up", &["stored"], "gone"),
        ("writing, waiting", &["stored"], "stored, waiting"),
        ("writing, waiting", &["store fails"], "memory, waiting"),
        ("writing, live", &["accepted"], "writing, done"),
        ("writing, live", &REFUSED, "writing, given up"),
        ("writing, live", &NO_VERDICT, "writing, waiting"),
        ("writing, live", &["stored"], "stored, live"),
        ("writing, live", &["store fails"], "memory, live"),
        ("writing, done", &["stored", "store fails"], "gone"),
        ("writing, given up", &["stored"], "stored, given up"),
        ("writing, given up", &["store fails"], "memory, given up"),
        ("stored, waiting", &[], ""),
        ("stored, live", &["accepted"], "gone"),
        ("stored, live", &REFUSED, "stored, given up"),
        ("stored, live", &NO_VERDICT, "stored, waiting"),
        ("stored, sent from the queue", &["accepted"], "gone"),
        (
            "stored, sent from the queue",
            &["refused for good"],
            "stored, given up",
        ),
        (
            "stored, sent from the queue",
            &["refused by policy"],
            "deferred",
        ),
        (
            "stored, sent from the queue",
            &NO_VERDICT,
            "stored, waiting",
        ),
        ("stored, given up", &["stored"], "gone"),
        ("deferred", &[], ""),
        ("memory, live", &["failed"], "memory, parked"),
        ("writing, live", &["failed"], "writing, parked"),
        ("stored, live", &["failed"], "stored, parked"),
        ("stored, sent from the queue", &["failed"], "stored, parked"),
    ];
    for (state, ..) in changes {
        for event in EVENTS {
            let change = changes
                .iter()
                .find(|(from, events, _)| *from == state && events.contains(&event));
            let expected = change.map_or(state, |(.., to)| to);
            let (mut table, handle) = in_state(state);
            if event == "failed" {
                // Only a destination that answers each request by itself gives this answer.
                table.lane.blame = Box::new(RequestBlame::default());
            }
            happens(&mut table.lane, handle, event);
            table.is_consistent();
            assert_eq!(table.state(handle), expected, "{state} × {event}");
            // I07, I31: the source is acknowledged exactly when the message is stored or done.
            let waits = expected.starts_with("memory")
                || (expected.starts_with("writing") && expected != "writing, done");
            assert_eq!(
                acknowledged(&mut table),
                usize::from(!waits),
                "{state} × {event}"
            );
        }
    }
}

/// Carries out the pending acknowledgements, and returns how many the source has got.
fn acknowledged(table: &mut LaneHarness) -> usize {
    for effect in table.lane.effects.drain(..) {
        if let LaneEffect::Acknowledge(token) = effect {
            token.settled();
        }
    }
    table.heard.0.load(Ordering::Relaxed)
}

/// A lane with one message in this state.
fn in_state(state: &str) -> (LaneHarness, EntryHandle) {
    let steps: &[&str] = match state {
        "memory, waiting" => &[],
        "memory, live" => &["offer"],
        "memory, given up" => &["offer", "refused for good", "write"],
        "writing, waiting" => &["write"],
        "writing, live" => &["offer", "write"],
        "writing, done" => &["offer", "write", "accepted"],
        "writing, given up" => &["offer", "write", "refused for good"],
        "stored, waiting" => &["write", "stored"],
        "stored, live" => &["offer", "write", "stored"],
        "stored, sent from the queue" => &["write", "stored", "offer"],
        "stored, given up" => &["write", "stored", "offer", "refused for good", "write"],
        _ => &["write", "stored", "offer", "refused by policy"],
    };
    let mut table = LaneHarness::new(0);
    table.lane.set_link(UP);
    let (handle, _) = table
        .lane
        .arrive(&message(1, "t"), token(&table.heard), &|| usage(0));
    for step in steps {
        match *step {
            "offer" => assert_eq!(table.offer(), Some(handle), "{state}"),
            "write" => {
                table.lane.advance_time(at(2), ClockJumps::default);
                let write = table.lane.next(false, &|| usage(0));
                assert!(
                    matches!(
                        write,
                        Some(LaneEffect::Put(..) | LaneEffect::DeadLetter(..))
                    ),
                    "{state}"
                );
            }
            event => happens(&mut table.lane, handle, event),
        }
    }
    assert_eq!(table.state(handle), state);
    (table, handle)
}

#[test]
fn i09_a_read_that_completes_before_the_write_is_answered_causes_no_duplicate() {
    let (mut table, handle) = in_state("writing, live");
    table.lane.redriven(0, Some(Seq::new(7)));
    assert!(matches!(table.next(), Some(LaneEffect::Read(..))));
    let written = bridge_core::StoredEntry {
        seq: Seq::new(1_001),
        ..entry(1)
    };
    table.lane.read(Ok(vec![entry(7), written.clone()]));
    happens(&mut table.lane, handle, "stored");
    let mut effects = std::iter::from_fn(|| table.lane.next(false, &|| usage(2)));
    assert!(effects.any(|it| matches!(it, LaneEffect::Read(..))));
    table.lane.read(Ok(vec![written]));
    table.offers(7);
    assert_eq!(table.offer(), None);
}

#[test]
fn i08_an_older_copy_of_a_message_that_is_being_written_is_sent_in_its_place() {
    let mut table = LaneHarness::new(2);
    let (handle, _) = (table.lane).arrive(&message(1, "t"), token(&table.heard), &|| usage(2));
    assert_eq!(table.state(handle), "writing, waiting");
    table.lane.set_link(UP);
    assert!(matches!(table.next(), Some(LaneEffect::Read(..))));
    table.lane.read(Ok(vec![entry(1), entry(2)]));
    assert_eq!(table.offer(), None, "nothing passes the older copy");
    happens(&mut table.lane, handle, "stored");
    for number in [1, 2, 1] {
        table.offers(number);
    }
}

#[test]
fn i08_stored_messages_are_sent_before_new_ones_even_after_a_failed_offer() {
    let mut table = LaneHarness::new(2);
    table.lane.set_link(UP);
    let no_queue = usage(0);
    let (heard, stored) = (table.heard.clone(), message(9, "t"));
    let (_, is_stored) = table.lane.arrive(&stored, token(&heard), &|| no_queue);
    assert!(!is_stored, "the queue is short");
    for _ in 0..2 {
        let offers = [1, 2, 9].map(|number| table.offers(number));
        assert_eq!(table.offer(), None);
        for handle in offers {
            happens(&mut table.lane, handle, "not admitted");
        }
    }
}

#[test]
fn a_delivered_message_counts_with_its_time_in_the_queue_and_a_clock_that_is_set_back_adds_nothing()
{
    let mut table = LaneHarness::new(2);
    let metrics = table.lane.config.metrics.clone();
    let sum = |of: &prometheus::Histogram| Duration::from_secs_f64(of.get_sample_sum()).as_secs();
    let sums = || [&metrics.delivery_duration, &metrics.queue_wait].map(sum);
    table.lane.set_link(UP);
    table.lane.advance_time(at(5), ClockJumps::default);
    let handles = [(); 2].map(|()| table.offer().unwrap());
    table.lane.advance_time(at(6), ClockJumps::default);
    table.lane.answered(handles[0], Ok(answer(0)));
    assert_eq!(
        sums(),
        [5, 4],
        "it came at 1 s, was sent at 5 s and accepted at 6 s"
    );
    table.lane.advance_time(
        ClockReading {
            wall: Timestamp::from_millis(0),
            ..at(7)
        },
        ClockJumps::default,
    );
    let (took, _) = reporter::durations(
        table.lane.entries.get(handles[1]).unwrap(),
        &table.lane.time,
    );
    assert_eq!(took, Duration::from_secs(6), "the trail has the same time");
    table.lane.answered(handles[1], Ok(answer(0)));
    assert_eq!(sums(), [5 + 6, 4 + 4]);
    assert_eq!(metrics.queue_wait.get_sample_count(), 2);
}

#[tokio::test]
async fn a_qos_0_message_is_recorded_as_sent_and_not_as_delivered() {
    let mut table = LaneHarness::new(1);
    let mut tap = table.lane.config.taps.tap_outcomes(1).unwrap();
    table.lane.set_link(UP);
    let handle = table.offer().unwrap();
    let written = Answer::Answered {
        by: AckPacket::Written,
        code: ReasonCode::SUCCESS,
        reason_string: None,
    };
    table.lane.answered(handle, Ok(written));
    let passed = tap.next().await.unwrap();
    assert_eq!(passed.event.to_string(), "sent");
}

/// A lane whose queue begins with 600 messages of one topic. The first of them has ended two
/// connections. `entry` returns the queue entries.
fn suspicious(entry: fn(u64) -> bridge_core::StoredEntry) -> LaneHarness {
    let mut table = LaneHarness::new(603);
    table.entry = entry;

    for epoch in 1..=2 {
        reconnect(&mut table, epoch);
        let first = table.offers(1);
        let in_flight: Vec<_> = std::iter::once(first)
            .chain(std::iter::from_fn(|| table.offer()))
            .collect();
        for handle in in_flight {
            happens(&mut table.lane, handle, "maybe sent");
        }
    }
    reconnect(&mut table, 3);
    table
}

fn reconnect(table: &mut LaneHarness, epoch: u64) {
    table.lane.set_link(LinkState::Down);
    let LinkState::Up { limits, .. } = UP else {
        return;
    };
    table.lane.set_link(LinkState::Up {
        epoch,
        after_refusal: false,
        idle_for: Duration::ZERO,
        limits,
    });
}

#[test]
fn i11_the_search_for_another_topic_to_probe_skips_an_expired_message() {
    let mut table = suspicious(|n| {
        let mut entry = entry(n);
        let mut other = (*message(n, "other")).clone();
        if n == 601 {
            other.received = at(0).wall;
            other.message.properties.message_expiry = Some(1);
        }
        if n > 600 {
            entry.message = Ok(Arc::new(other));
        }
        entry
    });
    table.offers(602);
}

#[test]
fn i08_a_probe_that_was_not_sent_is_offered_again_before_later_messages_of_its_topic() {
    let mut table = suspicious(|n| {
        let mut entry = entry(n);
        if n > 600 {
            entry.message = Ok(message(n, "other"));
        }
        entry
    });
    let found = table.offers(601);
    assert_eq!(table.offer(), None, "one at a time");
    happens(&mut table.lane, found, "not admitted");
    reconnect(&mut table, 4);
    table.offers(601);
}

/// Two messages of the queue end the connection, each sent alone, and there is no third topic to
/// show that the connection works.
#[test]
fn i11_two_suspected_topics_do_not_wait_for_each_other_for_ever() {
    let mut table = suspicious(|n| {
        let mut entry = entry(n);
        if n == 2 || n == 603 {
            entry.message = Ok(message(n, "other"));
        }
        entry
    });
    let second = table.offers(2);
    assert_eq!(table.offer(), None, "one at a time");
    happens(&mut table.lane, second, "maybe sent");
    reconnect(&mut table, 4);
    table.lane.advance_time(at(3_600), ClockJumps::default);
    assert!(table.offer().is_some(), "both wait for ever");
}

/// Messages of other topics show whether the first message is at fault.
#[test]
fn i08_a_new_message_does_not_overtake_an_older_one_that_is_being_stored() {
    let mut table = LaneHarness::new(1);
    for epoch in 1..=2 {
        reconnect(&mut table, epoch);
        let first = table.offer().unwrap();
        happens(&mut table.lane, first, "maybe sent");
    }
    table.lane.set_link(LinkState::Down);
    let (heard, waits) = (table.heard.clone(), usage(1));
    let arrive = |table: &mut LaneHarness, n| {
        let message = message(n, "other");
        table.lane.arrive(&message, token(&heard), &|| waits)
    };
    let (older, is_asked) = arrive(&mut table, 2);
    assert!(is_asked, "the store has it in hand");
    reconnect(&mut table, 3);
    arrive(&mut table, 3);
    happens(&mut table.lane, older, "store fails");
    assert_eq!(table.offer(), Some(older));
    assert_eq!(table.offer(), None);
    happens(&mut table.lane, older, "accepted");
}

/// A retained message never gets an answer, and the source sends nothing more until the newer one
/// has settled.
#[test]
fn i11_a_newer_retained_message_does_not_wait_for_one_that_is_never_answered() {
    fn retained(n: u64) -> Arc<StoredMessage> {
        let mut value = (*message(n, "t")).clone();
        value.message.retain = true;
        Arc::new(value)
    }
    let mut table = LaneHarness::new(1);
    table.entry = |n| bridge_core::StoredEntry {
        message: Ok(retained(n)),
        ..entry(n)
    };
    table.lane.set_link(UP);
    let old = table.offer().unwrap();
    let (heard, no_queue) = (table.heard.clone(), usage(0));
    let (newer, _) = table.lane.arrive(&retained(2), token(&heard), &|| no_queue);
    assert_eq!(table.offer(), Some(newer));
    happens(&mut table.lane, newer, "accepted");
    assert_eq!(table.offer(), None);
    assert_eq!(
        heard.0.load(Ordering::Relaxed),
        1,
        "the newer one is stored"
    );
    for epoch in 2..=3 {
        assert_eq!(
            table.state(newer),
            "stored, retained",
            "the older one is open"
        );
        happens(&mut table.lane, old, "timed out");
        reconnect(&mut table, epoch);
        table.lane.advance_time(at(60 * epoch), ClockJumps::default);
        table.offer();
    }
    happens(&mut table.lane, old, "accepted");
    assert_eq!(table.offer(), None);
    assert_eq!(table.state(newer), "gone", "{}", table.state(old));
}

#[test]
fn i08_the_retry_of_an_old_retained_message_waits_for_the_answer_to_a_newer_one() {
    let mut table = LaneHarness::new(1);
    table.configure(|config| config.spec.retain = RetainPolicy::Always);
    table.lane.set_link(UP);
    let old = table.offers(1);
    happens(&mut table.lane, old, "refused by policy");
    assert_eq!(table.offer(), None);
    table
        .lane
        .arrive(&message(2, "t"), token(&table.heard), &|| usage(0));
    let newer = table.offers(2);
    table.lane.try_now(Seq::new(1), &message(1, "t"));
    assert!(matches!(
        table.next(),
        Some(LaneEffect::Read(View::Deferred, ..))
    ));
    table.lane.read(Ok(vec![entry(1)]));
    assert_eq!(table.offer(), None);
    happens(&mut table.lane, newer, "accepted");
    assert!(matches!(table.next(), Some(LaneEffect::Offer(_, old)) if !old.message.retain));
}

#[test]
fn a_test_message_that_is_being_written_survives_a_restart_of_the_lane() {
    let (mut table, _) = in_state("stored, waiting");
    let handle = table.lane.add(&message(2, "t"), token(&table.heard), None);
    let session = Arc::new(SinkSession::default()).join(Arc::default());
    table
        .lane
        .restart(table.lane.config.clone(), session, &usage(0));
    happens(&mut table.lane, handle, "stored");
    assert_eq!(table.state(handle), "stored, waiting");
    assert!(table.lane.writer.is_idle());
}

#[test]
fn i12_the_head_is_blocked_also_when_an_older_message_was_accepted_after_its_refusal() {
    let mut table = LaneHarness::new(2);
    table.lane.set_link(UP);
    let handles: Vec<EntryHandle> = std::iter::from_fn(|| table.offer()).collect();
    happens(&mut table.lane, handles[1], "refused for now");
    happens(&mut table.lane, handles[0], "accepted");
    assert!(
        table
            .lane
            .status(&bridge_core::StoreUsage::default)
            .head_failed
    );
    table.lane.advance_time(at(60), ClockJumps::default);
    assert_eq!(table.offer(), Some(handles[1]));
    happens(&mut table.lane, handles[1], "accepted");
    assert!(
        !table
            .lane
            .status(&bridge_core::StoreUsage::default)
            .head_failed
    );
}

#[test]
fn a_redrive_retries_its_topic_at_once_even_if_the_broker_may_close_the_connection() {
    let (topic, now) = (Topic::parse("t").unwrap(), Duration::from_secs(5));
    let mut scheduler = Scheduler::default();
    let reason = Reason::Broker(ReasonCode::NOT_AUTHORIZED);
    scheduler.refuse(
        &topic,
        KeyRefusal {
            reason,
            closes: true,
        },
        now * 2,
    );
    scheduler.park_deferred(&topic, Seq::new(1), reason, true);
    assert!(scheduler.first(KeyClass::Closing).unwrap().at > now);
    scheduler.retry_by(&topic, Duration::ZERO);
    assert!(scheduler.first(KeyClass::Closing).unwrap().at <= now);
}

/// The first attempt with message 1 failed without a verdict, so it is deferred after newer
/// messages of its topic.
#[test]
fn i11_a_message_deferred_after_newer_ones_of_its_key_is_still_offered() {
    let (topic, mut scheduler) = (Topic::parse("t").unwrap(), Scheduler::default());
    let reason = Reason::Broker(ReasonCode::NOT_AUTHORIZED);
    let position = |seq| SendOrder::Stored(Seq::new(seq));
    for seq in [2, 3, 4] {
        scheduler.park_deferred(&topic, Seq::new(seq), reason, true);
    }
    scheduler.set_gate(&topic, KeyGate::Open);
    let mut offered = Vec::new();
    while let Some(next) = scheduler.first(KeyClass::Safe) {
        scheduler.remove(&topic, next.position);
        offered.push(next.position);
        if next.position == position(3) {
            scheduler.park_deferred(&topic, Seq::new(1), reason, true);
        }
    }
    assert_eq!(offered, [2, 3, 1, 4].map(position));
    assert!(scheduler.is_empty());
}

#[test]
fn a_redrive_finds_room_while_others_leave_the_queue() {
    let mut table = LaneHarness::new(2);
    table.lane.set_link(UP);
    for handle in std::iter::from_fn(|| table.offer()).collect::<Vec<_>>() {
        happens(&mut table.lane, handle, "refused by policy");
    }
    assert!(table.lane.deferrals.pending() > 0);
    assert!(table.lane.has_room_for_operator(1, &|| usage(2)));
    assert!(!table.lane.has_room_for_operator(1, &|| usage(1_000)));
}

#[test]
fn i20_a_dead_letter_is_reported_as_stuck_if_the_store_fails_or_hangs_but_not_if_it_is_slow() {
    let (mut table, handle) = in_state("memory, given up");
    table.lane.advance_time(at(60), ClockJumps::default);
    let held = |table: &LaneHarness| {
        let status = table.lane.status(&bridge_core::StoreUsage::default);
        (
            status.held_dead_letters,
            status.held_dead_letters_since.is_some(),
        )
    };
    assert_eq!(held(&table), (0, false), "the disk is slow");
    happens(&mut table.lane, handle, "store fails");
    assert_eq!(held(&table), (1, true));
    let (mut table, _) = in_state("memory, given up");
    table.lane.advance_time(at(120), ClockJumps::default);
    assert_eq!(held(&table), (1, true), "the disk hangs");
}

/// The queue is full, its first message is blocked, and the destination can be reached. Nothing
/// makes room any more.
#[test]
fn i07_a_stop_does_not_wait_for_room_in_a_full_and_blocked_queue() {
    let mut table = LaneHarness::new(1_000);
    table.lane.set_link(UP);
    while let Some(handle) = table.offer() {
        happens(&mut table.lane, handle, "refused for now");
    }
    let (heard, usage) = (table.heard.clone(), usage(1_000));
    for n in 0..3 {
        let stored = message(2_000 + n, "t");
        let (_, is_asked) = table.lane.arrive(&stored, token(&heard), &|| usage);
        assert!(!is_asked);
    }
    assert_eq!(table.offer(), None);
    assert!(!table.lane.has_ended());
    table.lane.lifecycle().stop(at(1).monotonic);
    assert_eq!(table.offer(), None);
    assert!(table.lane.has_ended());
    assert_eq!(table.lane.config.metrics.left.get(), 3);
    assert_eq!(heard.0.load(Ordering::Relaxed), 0, "the source keeps them");
}

#[test]
fn i31_a_stop_waits_only_a_moment_for_the_answer_to_a_stored_message() {
    let (mut table, _) = in_state("stored, waiting");
    table.lane.lifecycle().stop(at(2).monotonic);
    table.offers(1);
    assert!(!table.lane.has_ended());
    assert_eq!(table.lane.wakes_at(), at(4).monotonic);
    table.lane.advance_time(at(4), ClockJumps::default);
    assert!(table.lane.has_ended());
}

#[test]
fn a_stop_sends_new_messages_also_if_they_have_to_be_read_first() {
    let mut table = LaneHarness::new(1_000);
    table.lane.set_link(UP);
    table.lane.lifecycle().stop(at(1).monotonic);
    for number in 1..=1_000 {
        assert!(!table.lane.has_ended(), "before {number}");
        let handle = table.offers(number);
        if number < 1_000 {
            happens(&mut table.lane, handle, "accepted");
        }
    }
}

#[test]
fn i31_a_destination_that_hangs_is_not_live_and_a_stop_does_not_wait_for_it() {
    let (mut table, _) = in_state("stored, live");
    assert_eq!(table.lane.phase(), LanePhase::Live);
    table.lane.advance_time(at(4), ClockJumps::default);
    assert_eq!(table.lane.phase(), LanePhase::SendingQueue);
    table.lane.lifecycle().stop(at(4).monotonic);
    assert!(table.lane.has_ended());
}

#[test]
fn i07_a_stop_waits_if_a_pending_deferral_will_free_room_in_the_queue() {
    let mut table = LaneHarness::new(1_000);
    table.lane.set_link(UP);
    let refused = table.offer().unwrap();
    happens(&mut table.lane, refused, "refused by policy");
    table.lane.advance_time(at(10), ClockJumps::default);
    let (heard, full) = (table.heard.clone(), usage(1_000));
    let (arrived, _) = table
        .lane
        .arrive(&message(2_000, "u"), token(&heard), &|| full);
    table.lane.lifecycle().stop(at(10).monotonic);
    let Some(LaneEffect::Defer(id, _)) = table.next() else {
        panic!("the refused message is deferred first");
    };
    assert_eq!(id.1, Seq::new(1));
    table.lane.deferral_saved(&id, &Ok(()));
    table.queue = 999;
    assert!(matches!(table.next(), Some(LaneEffect::Put(handle, ..)) if handle == arrived));
    assert_eq!(table.lane.config.metrics.left.get(), 0);
}

#[test]
fn i20_no_state_remains_after_a_message_has_settled() {
    let mut table = LaneHarness::new(3);
    table.lane.set_link(UP);
    for code in [0x97, 0x97, 0x00, 0x90, 0x87, 0x00] {
        table
            .lane
            .advance_time(at(table.lane.now().as_secs() + 60), ClockJumps::default);
        if let Some(handle) = table.offer() {
            table.lane.answered(handle, Ok(answer(code)));
        }
    }
    for minutes in 1..30 {
        table
            .lane
            .advance_time(at(3_600 + minutes * 60), ClockJumps::default);
        while let Some(handle) = table.offer() {
            table.lane.answered(handle, Ok(answer(0)));
        }
    }
    assert!(table.lane.entries.all().next().is_none() && table.lane.scheduler.is_empty());
    assert_eq!(
        (
            table.lane.deferrals.quantity(),
            table.lane.deferrals.pending()
        ),
        (Quantity::default(), 0)
    );
    assert!(table.lane.head.held().is_none());
    assert_eq!(
        table.lane.status(&bridge_core::StoreUsage::default).counted,
        0
    );
}

#[test]
fn i13_a_deferral_is_saved_once_and_again_after_a_failure() {
    let info = DeferInfo {
        reason: Reason::Broker(ReasonCode::NOT_AUTHORIZED),
        first_refusal: at(1).wall,
        last_refusal: at(1).wall,
        attempts: 1,
        overtaken: true,
    };
    let mut table = LaneHarness::new(0);
    let topic = Topic::parse("t").unwrap();
    let deferral = Deferral {
        size: 1,
        info,
        failures: None,
    };
    table.lane.deferrals.insert(
        &topic,
        Seq::new(1),
        deferral,
        Some(DeferralChange::Overtaken),
    );
    assert!(matches!(table.next(), Some(LaneEffect::Defer(..))));
    assert!(table.next().is_none());
    let failure = StoreError::Full { place: "it".into() };
    table
        .lane
        .deferral_saved(&(topic, Seq::new(1)), &Err(failure));
    assert!(matches!(table.next(), Some(LaneEffect::Resume)));
    assert!(table.next().is_none(), "the store rests");
    table.lane.advance_time(at(100), ClockJumps::default);
    assert!(matches!(table.next(), Some(LaneEffect::Defer(..))));
}

#[test]
fn i08_a_topic_keeps_its_order_if_it_begins_to_wait_between_two_refusals() {
    let mut table = LaneHarness::new(2);
    table.lane.set_link(UP);
    let (first, second) = (table.offers(1), table.offers(2));
    happens(&mut table.lane, first, "refused for now");
    table.lane.advance_time(at(5), ClockJumps::default);
    happens(&mut table.lane, second, "refused for now");
    table.lane.advance_time(at(6), ClockJumps::default);
    table.offers(1);
}
