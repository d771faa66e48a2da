//! Tests each state of a message with each event, and the decisions that follow from the entries.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bridge_core::{
    Acknowledge, Acknowledgement, Answer, DeferInfo, Limits, Message, Name, NotAdmitted, QoS,
    Quantity, ReasonCode, StoreError, Timestamp, TopicTemplate, Unanswered,
};
use prometheus::Registry;
use tokio::sync::{Notify, Semaphore};

use super::lines::Deferred;
use super::*;
use crate::metrics::Metrics;
use crate::session::Session;
use crate::{
    CatchUp, DeadLetterBounds, DeferralSpec, OnDeadLettersFull, OnExpired, OnFull, OnRemoved,
    QueueBounds, RetainPolicy, settlement,
};

const UP: Link = Link::Up {
    epoch: 1,
    after_refusal: false,
    limits: Limits {
        window: 100,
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
        topic: TopicTemplate::parse("{topic}").unwrap(),
        qos: None,
        retain: RetainPolicy::Keep,
        max_in_flight: 100.try_into().unwrap(),
        queue: QueueBounds {
            max_entries: 1_000,
            max_bytes: 1 << 20,
            on_full: OnFull::Backpressure,
            max_age: None,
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
        on_removed: OnRemoved::Keep,
        catch_up: CatchUp::default(),
        max_hops: None,
        envelope: bridge_core::Envelope::default(),
    }
}

/// A lane with a simulated store that accepts everything.
struct Table {
    lane: Lane,
    heard: Heard,
    queue: u64,
    /// Returns the queue entry with this number.
    seated: fn(u64) -> bridge_core::Seated,
}

impl Table {
    fn new(queue: u64) -> Self {
        let metrics = Metrics::register(&Registry::new()).unwrap();
        let key = BindingKey::new(Name::parse("r").unwrap(), Name::parse("b").unwrap());
        let terms = Terms {
            metrics: metrics.binding(&key),
            key,
            spec: spec(),
            mode: DeliveryMode::StoreAndForward,
            backoff: Backoff::default(),
            shares_source: false,
            redelivers: true,
            random: || 0,
            trail: Trail::default(),
            taps: Taps::default(),
            annotate: None,
        };
        let share = Arc::new(Session::default()).join(Arc::new(Notify::new()));
        let now = at(1);
        let lane = Lane::new(Arc::new(terms), share, now, &usage(queue));
        let heard = Heard::default();
        Self {
            lane,
            heard,
            queue,
            seated,
        }
    }

    fn next(&mut self) -> Option<Effect> {
        let usage = usage(self.queue);
        let next = self.lane.next(true, &|| usage);
        self.is_consistent();
        next
    }

    /// Carries out all effects up to the next offer, and returns its place. The store answers at
    /// once.
    fn offer(&mut self) -> Option<Place> {
        for _ in 0..1_000 {
            match self.next()? {
                Effect::Offer(place, _) => return Some(place),
                Effect::Acknowledge(token) => token.settled(),
                Effect::Store(place, ..) => {
                    let seq = match place {
                        Place::Stored(seq) => seq,
                        Place::Aside(n) | Place::Arrived(n) => Seq::new(1_000 + n),
                    };
                    self.lane.stored(place, Ok(Some(seq)));
                }
                Effect::Note(seq, _) => self.lane.noted(seq, &Ok(())),
                Effect::Read(view, after, limit) => {
                    let last = after.map_or(0, Seq::get);
                    let there = view == View::Queue && last < self.queue;
                    let page = (last + 1..=self.queue).filter(|_| there).map(self.seated);
                    self.lane.read(Ok(page.take(limit.entries).collect()));
                }
                Effect::Retained(_, token) => token.into_iter().for_each(Token::settled),
                Effect::Leave(_) | Effect::Resume | Effect::Settle(_) => {}
            }
        }
        panic!("the lane never comes to rest: {:?}", self.lane.index);
    }

    /// The index that is updated step by step has to equal one that is counted anew.
    fn is_consistent(&self) {
        let mut index = Index::default();
        for (place, entry) in &self.lane.entries {
            index.count(*place, entry, true);
        }
        assert_eq!(index, self.lane.index);
    }

    fn state(&self, place: Place) -> &'static str {
        let Some(entry) = self.lane.entries.get(&place) else {
            return "gone";
        };
        match &entry.state {
            State::Ready => "ready",
            State::Offered(_) => "offered",
            State::Accepted => "accepted",
            State::Leaving { to, .. } => match **to {
                Placement::Queue => "to the queue",
                Placement::Deferred(_) => "to be deferred",
                Placement::DeadLetter(_) => "to the dead letters",
            },
        }
    }
}

fn at(seconds: u64) -> Now {
    let monotonic = Duration::from_secs(seconds);
    Now {
        wall: Timestamp::from_millis(1_764_486_000_000).after(monotonic),
        monotonic,
    }
}

fn usage(queue: u64) -> Usage {
    Usage {
        queue: Quantity {
            entries: queue,
            bytes: queue,
        },
        ..Usage::default()
    }
}

fn message(n: u64, topic: &str) -> Arc<StoredMessage> {
    let received = at(1).wall;
    let mut random = [0; 10];
    random[..8].copy_from_slice(&n.to_le_bytes());
    Arc::new(StoredMessage {
        id: MessageId::new(received, random),
        cause: None,
        session: Name::parse("s").unwrap(),
        received,
        message: Message::new(Topic::parse(topic).unwrap(), n.to_string()),
    })
}

fn seated(n: u64) -> bridge_core::Seated {
    bridge_core::Seated {
        seq: Seq::new(n),
        message: Ok(message(n, "t")),
        deferred: None,
        dead_letter: None,
        replica: None,
    }
}

fn answer(code: u8) -> Answer {
    Answer::Answered {
        by: Acknowledgement::PubAck,
        code: ReasonCode::new(code),
        reason_string: None,
    }
}

fn token(heard: &Heard) -> Token {
    let share = Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap();
    let tokens = settlement::tokens(Box::new(heard.clone()), share, 1);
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

fn happens(lane: &mut Lane, place: Place, event: &str) {
    let seq = match place {
        Place::Stored(seq) => seq,
        Place::Aside(n) | Place::Arrived(n) => Seq::new(1_000 + n),
    };
    let failure = StoreError::Full { place: "it".into() };
    match event {
        "accepted" => lane.answered(place, answer(0)),
        "refused for good" => lane.answered(place, answer(0x90)),
        "refused by policy" => lane.answered(place, answer(0x87)),
        "refused for now" => lane.answered(place, answer(0x97)),
        "failed" => lane.answered(
            place,
            Answer::Failed {
                reason: Reason::ProcessorFailed,
                detail: None,
            },
        ),
        "never sent" => lane.answered(place, Answer::Unanswered(Unanswered::NeverSent)),
        "maybe sent" => lane.answered(place, Answer::Unanswered(Unanswered::MayHaveBeenSent)),
        "timed out" => lane.answered(place, Answer::Unanswered(Unanswered::TimedOut)),
        "not admitted" => lane.not_admitted(place, &NotAdmitted::LinkDown),
        "stored" => lane.stored(place, Ok(Some(seq))),
        "store fails" => lane.stored(place, Err(failure)),
        _ => {}
    }
}

#[test]
fn every_state_answers_every_event() {
    const DEAD: &str = "to the dead letters";
    const DEFERRED: &str = "to be deferred";
    const QUEUE: &str = "to the queue";
    // The columns have the order of the events. An event that cannot happen in a state does not
    // change it.
    let table: [(&str, [&str; EVENTS.len()]); 8] = [
        ("live ready", ["ready"; 11]),
        (
            "live offered",
            [
                "gone", DEAD, DEAD, "ready", "ready", "ready", "ready", "ready", "offered",
                "offered", "offered",
            ],
        ),
        (
            "live to the queue",
            [
                QUEUE, QUEUE, QUEUE, QUEUE, QUEUE, QUEUE, QUEUE, QUEUE, "gone", "ready", QUEUE,
            ],
        ),
        (
            "live to the dead letters",
            [
                DEAD, DEAD, DEAD, DEAD, DEAD, DEAD, DEAD, DEAD, "gone", DEAD, DEAD,
            ],
        ),
        ("queued ready", ["ready"; 11]),
        (
            "queued offered",
            [
                "gone", DEAD, DEFERRED, "ready", "ready", "ready", "ready", "ready", "offered",
                "offered", "offered",
            ],
        ),
        (
            "queued to be deferred",
            [
                DEFERRED, DEFERRED, DEFERRED, DEFERRED, DEFERRED, DEFERRED, DEFERRED, DEFERRED,
                "gone", DEFERRED, DEFERRED,
            ],
        ),
        (
            "queued to the dead letters",
            [
                DEAD, DEAD, DEAD, DEAD, DEAD, DEAD, DEAD, DEAD, "gone", DEAD, DEAD,
            ],
        ),
    ];
    for (state, row) in table {
        for (event, expected) in EVENTS.into_iter().zip(row) {
            let (mut table, place) = in_state(state);
            happens(&mut table.lane, place, event);
            table.is_consistent();
            assert_eq!(table.state(place), expected, "{state} × {event}");
        }
    }
}

/// A lane with one message in this state.
fn in_state(state: &str) -> (Table, Place) {
    let live = state.starts_with("live");
    let mut table = Table::new(u64::from(!live));
    table.lane.link_is(UP);
    let place = if live {
        let usage = usage(0);
        let stored = message(1, "t");
        let token = token(&table.heard);
        if state == "live to the queue" {
            table.lane.link_is(Link::Down);
        }
        let (place, _) = table.lane.arrive(&stored, token, &|| usage);
        place
    } else {
        let Some(Effect::Read(..)) = table.next() else {
            panic!("it reads what waits");
        };
        table.lane.read(Ok(vec![seated(1)]));
        Place::Stored(Seq::new(1))
    };
    let refusal = match state.split_once(' ').unwrap().1 {
        "offered" => None,
        "to be deferred" => Some(0x87),
        "to the dead letters" => Some(0x90),
        _ => return (table, place),
    };
    assert_eq!(table.offer(), Some(place), "{state}");
    if let Some(code) = refusal {
        table.lane.answered(place, answer(code));
        assert!(matches!(table.next(), Some(Effect::Store(..))), "{state}");
    }
    (table, place)
}

#[test]
fn i08_what_is_in_the_store_goes_before_what_has_arrived_and_a_lost_message_before_both() {
    let mut table = Table::new(2);
    table.lane.link_is(UP);
    let no_queue = usage(0);
    let (heard, stored) = (table.heard.clone(), message(9, "t"));
    let (arrived, is_stored) = table.lane.arrive(&stored, token(&heard), &|| no_queue);
    assert!(!is_stored, "the queue is short");
    let places = [1, 2].map(|n| Place::Stored(Seq::new(n)));
    let offers: Vec<Place> = std::iter::from_fn(|| table.offer()).collect();
    assert_eq!(offers, [places[0], places[1], arrived]);
    for place in offers {
        table.lane.not_admitted(place, &NotAdmitted::LinkDown);
    }
    let offers: Vec<Place> = std::iter::from_fn(|| table.offer()).collect();
    assert_eq!(offers, [places[0], places[1], arrived]);
}

#[test]
fn a_delivered_message_counts_with_its_time_in_the_queue_and_a_clock_that_is_set_back_adds_nothing()
{
    let mut table = Table::new(2);
    let metrics = table.lane.terms.metrics.clone();
    let sum = |of: &prometheus::Histogram| Duration::from_secs_f64(of.get_sample_sum()).as_secs();
    let sums = || [&metrics.delivery_duration, &metrics.queue_wait].map(sum);
    table.lane.link_is(UP);
    table.lane.pass(at(5));
    let places = [(); 2].map(|()| table.offer().unwrap());
    table.lane.pass(at(6));
    table.lane.answered(places[0], answer(0));
    assert_eq!(
        sums(),
        [5, 4],
        "it came at 1 s, was sent at 5 s and accepted at 6 s"
    );
    table.lane.pass(Now {
        wall: Timestamp::from_millis(0),
        ..at(7)
    });
    let took = table.lane.took(places[1], &table.lane.entries[&places[1]]);
    assert_eq!(took, Duration::from_secs(6), "the trail has the same time");
    table.lane.answered(places[1], answer(0));
    assert_eq!(sums(), [5 + 6, 4 + 4]);
    assert_eq!(metrics.queue_wait.get_sample_count(), 2);
}

#[tokio::test]
async fn a_message_of_qos_0_was_sent_and_nobody_knows_whether_it_was_accepted() {
    let mut table = Table::new(1);
    let mut tap = table.lane.terms.taps.ends(1).unwrap();
    table.lane.link_is(UP);
    let place = table.offer().unwrap();
    let written = Answer::Answered {
        by: Acknowledgement::Written,
        code: ReasonCode::SUCCESS,
        reason_string: None,
    };
    table.lane.answered(place, written);
    let passed = tap.next().await.unwrap();
    assert_eq!(passed.event.to_string(), "sent");
}

/// A lane whose queue begins with 600 messages of one topic. The first of them has ended two
/// connections. `seated` returns the queue entries.
fn suspicious(seated: fn(u64) -> bridge_core::Seated) -> Table {
    let mut table = Table::new(603);
    table.seated = seated;
    let first = Place::Stored(Seq::new(1));
    for epoch in 1..=2 {
        reconnect(&mut table, epoch);
        assert_eq!(table.offer(), Some(first));
        let under_way: Vec<_> = std::iter::once(first)
            .chain(std::iter::from_fn(|| table.offer()))
            .collect();
        for place in under_way {
            happens(&mut table.lane, place, "maybe sent");
        }
    }
    reconnect(&mut table, 3);
    table
}

fn reconnect(table: &mut Table, epoch: u64) {
    table.lane.link_is(Link::Down);
    let Link::Up { limits, .. } = UP else { return };
    table.lane.link_is(Link::Up {
        epoch,
        after_refusal: false,
        limits,
    });
}

#[test]
fn i11_a_look_for_others_goes_on_behind_one_that_has_expired() {
    let mut table = suspicious(|n| {
        let mut seated = seated(n);
        let mut other = (*message(n, "other")).clone();
        if n == 601 {
            other.received = Timestamp::from_millis(0);
            other.message.properties.message_expiry = Some(1);
        }
        if n > 600 {
            seated.message = Ok(Arc::new(other));
        }
        seated
    });
    assert_eq!(table.offer(), Some(Place::Stored(Seq::new(602))));
}

#[test]
fn i08_what_was_found_goes_before_what_follows_of_its_topic_also_when_it_comes_back() {
    let mut table = suspicious(|n| {
        let mut seated = seated(n);
        if n > 600 {
            seated.message = Ok(message(n, "other"));
        }
        seated
    });
    let found = Place::Stored(Seq::new(601));
    assert_eq!(table.offer(), Some(found));
    assert_eq!(table.offer(), None, "one at a time");
    happens(&mut table.lane, found, "not admitted");
    reconnect(&mut table, 4);
    assert_eq!(table.offer(), Some(found));
}

/// Two messages of the queue end the connection, each sent alone, and there is no third topic to
/// show that the connection works.
#[test]
fn i11_a_look_for_others_begins_anew_when_one_comes_back() {
    let mut table = suspicious(|n| {
        let mut seated = seated(n);
        if n == 2 || n == 603 {
            seated.message = Ok(message(n, "other"));
        }
        seated
    });
    let second = Place::Stored(Seq::new(2));
    assert_eq!(table.offer(), Some(second));
    assert_eq!(table.offer(), None, "one at a time");
    happens(&mut table.lane, second, "maybe sent");
    reconnect(&mut table, 4);
    table.lane.pass(at(3_600));
    assert!(table.offer().is_some(), "both wait for ever");
}

/// Messages of other topics show whether the first message is at fault.
#[test]
fn i08_an_arrival_does_not_pass_an_older_one_that_is_on_its_way_to_the_queue() {
    let mut table = Table::new(1);
    for epoch in 1..=2 {
        reconnect(&mut table, epoch);
        let first = table.offer().unwrap();
        happens(&mut table.lane, first, "maybe sent");
    }
    table.lane.link_is(Link::Down);
    let (heard, waits) = (table.heard.clone(), usage(1));
    let arrive = |table: &mut Table, n| {
        let message = message(n, "other");
        table.lane.arrive(&message, token(&heard), &|| waits)
    };
    let (older, is_asked) = arrive(&mut table, 2);
    assert!(is_asked, "the store has it in hand");
    reconnect(&mut table, 3);
    let (newer, _) = arrive(&mut table, 3);
    assert_eq!(table.offer(), None);
    happens(&mut table.lane, older, "store fails");
    table.lane.pass(at(60));
    assert_eq!(table.offer(), Some(older));
    happens(&mut table.lane, older, "accepted");
    assert_eq!(table.state(newer), "ready");
}

/// A retained message never gets an answer, and the source sends nothing more until the newer one
/// has settled.
#[test]
fn i11_a_newer_retained_value_does_not_wait_for_one_that_is_never_answered() {
    fn retained(n: u64) -> Arc<StoredMessage> {
        let mut value = (*message(n, "t")).clone();
        value.message.retain = true;
        Arc::new(value)
    }
    let mut table = Table::new(1);
    table.seated = |n| bridge_core::Seated {
        message: Ok(retained(n)),
        ..seated(n)
    };
    table.lane.link_is(UP);
    let old = table.offer().unwrap();
    let (heard, no_queue) = (table.heard.clone(), usage(0));
    let (newer, _) = table.lane.arrive(&retained(2), token(&heard), &|| no_queue);
    assert_eq!(table.offer(), Some(newer));
    happens(&mut table.lane, newer, "accepted");
    for epoch in 2..=3 {
        assert_eq!(heard.0.load(Ordering::Relaxed), 0, "the older one is open");
        happens(&mut table.lane, old, "timed out");
        reconnect(&mut table, epoch);
        table.lane.pass(at(60 * epoch));
        table.offer();
    }
    assert_eq!(heard.0.load(Ordering::Relaxed), 1, "{}", table.state(old));
}

#[test]
fn i12_the_head_is_blocked_also_when_an_older_message_was_accepted_after_its_refusal() {
    let mut table = Table::new(2);
    table.lane.link_is(UP);
    let places: Vec<Place> = std::iter::from_fn(|| table.offer()).collect();
    happens(&mut table.lane, places[1], "refused for now");
    happens(&mut table.lane, places[0], "accepted");
    assert!(table.lane.standing().head_failed);
    table.lane.pass(at(60));
    assert_eq!(table.offer(), Some(places[1]));
    happens(&mut table.lane, places[1], "accepted");
    assert!(!table.lane.standing().head_failed);
}

#[test]
fn a_redrive_has_its_topic_tried_at_once_also_where_that_may_cost_the_connection() {
    let (topic, now) = (Topic::parse("t").unwrap(), Duration::from_secs(5));
    let lines = &mut Table::new(0).lane.lines;
    let reason = Reason::Broker(ReasonCode::NOT_AUTHORIZED);
    lines.close_on(&topic, reason, now);
    let waiting = Deferred {
        size: 1,
        info: lines.lining_up(&topic, at(5).wall).unwrap(),
        at_rest: true,
        past: None,
    };
    lines.add(&topic, Seq::new(1), waiting, now);
    assert_eq!(lines.next(now), None);
    lines.retry_now(&topic);
    assert!(lines.next(now).is_some_and(|due| due.costly));
}

/// The first attempt with message 1 failed without a verdict, so it joins the line after newer
/// messages of its topic.
#[test]
fn i11_a_message_that_joins_its_line_late_is_offered() {
    let (topic, now) = (Topic::parse("t").unwrap(), Duration::from_secs(5));
    let lines = &mut Table::new(0).lane.lines;
    let denied = DeferInfo {
        reason: Reason::Broker(ReasonCode::NOT_AUTHORIZED),
        first_refusal: at(5).wall,
        last_refusal: at(5).wall,
        attempts: 0,
        overtaken: false,
    };
    let join = |lines: &mut Lines, seq| {
        let message = Deferred {
            size: 1,
            info: denied.clone(),
            at_rest: true,
            past: None,
        };
        lines.add(&topic, Seq::new(seq), message, now);
    };
    for seq in [2, 3, 4] {
        join(lines, seq);
    }
    let mut offered = Vec::new();
    while let Some(due) = lines.next(now) {
        lines.offered(&due, false, now);
        lines.accepted(&topic, due.seq);
        offered.push(due.seq.get());
        if due.seq.get() == 3 {
            join(lines, 1);
        }
    }
    assert_eq!(offered, [2, 3, 1, 4]);
}

#[test]
fn a_redrive_finds_room_while_others_leave_the_queue() {
    let mut table = Table::new(2);
    table.lane.link_is(UP);
    for place in std::iter::from_fn(|| table.offer()).collect::<Vec<_>>() {
        happens(&mut table.lane, place, "refused by policy");
    }
    assert!(!table.lane.index.leaving.is_empty());
    assert!(table.lane.takes_by_hand(1, &|| usage(2)));
    assert!(!table.lane.takes_by_hand(1, &|| usage(1_000)));
}

#[test]
fn a_lane_that_shares_its_source_wakes_up_when_a_held_message_has_to_be_left() {
    let mut table = Table::new(0);
    let terms = Arc::make_mut(&mut table.lane.terms);
    terms.shares_source = true;
    terms.mode = DeliveryMode::DirectHold {
        send_retry_budget: Duration::from_secs(8),
    };
    let (heard, no_queue) = (table.heard.clone(), usage(0));
    table
        .lane
        .arrive(&message(1, "t"), token(&heard), &|| no_queue);
    for (now, next) in [(1, 2), (2, 9)] {
        table.lane.pass(at(now));
        assert!(table.next().is_none());
        let wakes_at = table.lane.wakes_at(at(now).monotonic);
        assert_eq!(wakes_at, at(next).monotonic);
    }
    table.lane.pass(at(9));
    assert!(matches!(table.next(), Some(Effect::Leave(_))));
}

#[test]
fn i20_a_refused_message_is_held_if_the_store_fails_or_hangs_and_not_if_it_is_slow() {
    let (mut table, place) = in_state("live to the dead letters");
    table.lane.pass(at(60));
    let held = |table: &Table| {
        let standing = table.lane.standing();
        (standing.unburied, standing.unburied_since.is_some())
    };
    assert_eq!(held(&table), (0, false), "the disk is slow");
    happens(&mut table.lane, place, "store fails");
    assert_eq!(held(&table), (1, true));
    let (mut table, _) = in_state("live to the dead letters");
    table.lane.pass(at(120));
    assert_eq!(held(&table), (1, true), "the disk hangs");
}

/// The queue is full, its first message is blocked, and the destination can be reached. Nothing
/// makes room any more.
#[test]
fn i07_a_stop_does_not_wait_for_room_that_nobody_makes() {
    let mut table = Table::new(1_000);
    table.lane.link_is(UP);
    while let Some(place) = table.offer() {
        happens(&mut table.lane, place, "refused for now");
    }
    let (heard, usage) = (table.heard.clone(), usage(1_000));
    for n in 0..3 {
        let stored = message(2_000 + n, "t");
        let (_, is_asked) = table.lane.arrive(&stored, token(&heard), &|| usage);
        assert!(!is_asked);
    }
    assert_eq!(table.offer(), None);
    assert!(!table.lane.has_ended());
    table.lane.stop();
    assert_eq!(table.offer(), None);
    assert!(table.lane.has_ended());
    assert_eq!(table.lane.terms.metrics.left.get(), 3);
    assert_eq!(heard.0.load(Ordering::Relaxed), 0, "the source keeps them");
}

#[test]
fn i07_a_stop_waits_for_room_that_a_deferral_makes() {
    let mut table = Table::new(1_000);
    table.lane.link_is(UP);
    let refused = table.offer().unwrap();
    happens(&mut table.lane, refused, "refused by policy");
    let (heard, full) = (table.heard.clone(), usage(1_000));
    let (arrived, _) = table
        .lane
        .arrive(&message(2_000, "u"), token(&heard), &|| full);
    table.lane.stop();
    let Some(Effect::Store(place, ..)) = table.next() else {
        panic!("the refused message is deferred first");
    };
    assert_eq!(place, refused);
    happens(&mut table.lane, place, "stored");
    table.queue = 999;
    assert!(matches!(table.next(), Some(Effect::Store(place, ..)) if place == arrived));
    assert_eq!(table.lane.terms.metrics.left.get(), 0);
}

#[test]
fn i20_nothing_is_known_of_a_message_that_has_ended() {
    let mut table = Table::new(3);
    table.lane.link_is(UP);
    for code in [0x97, 0x97, 0x00, 0x90, 0x87, 0x00] {
        table.lane.pass(at(table.lane.now.monotonic.as_secs() + 60));
        if let Some(place) = table.offer() {
            table.lane.answered(place, answer(code));
        }
    }
    for minutes in 1..30 {
        table.lane.pass(at(3_600 + minutes * 60));
        while let Some(place) = table.offer() {
            table.lane.answered(place, answer(0));
        }
    }
    assert!(table.lane.entries.is_empty() && table.lane.notes.is_empty());
    assert_eq!(table.lane.index, Index::default());
    assert!(table.lane.blocked.is_none());
    assert_eq!(table.lane.standing().counted, 0);
}

#[test]
fn i13_a_lane_notes_nothing_twice() {
    let info = DeferInfo {
        reason: Reason::Broker(ReasonCode::NOT_AUTHORIZED),
        first_refusal: at(1).wall,
        last_refusal: at(1).wall,
        attempts: 1,
        overtaken: true,
    };
    let mut table = Table::new(0);
    let topic = Topic::parse("t").unwrap();
    table.lane.notes.add(Seq::new(1), &topic, info);
    assert!(matches!(table.next(), Some(Effect::Note(..))));
    assert!(table.next().is_none());
    let failure = StoreError::Full { place: "it".into() };
    table.lane.noted(Seq::new(1), &Err(failure));
    assert!(matches!(table.next(), Some(Effect::Resume)));
    assert!(table.next().is_none(), "the store rests");
    table.lane.pass(at(100));
    assert!(matches!(table.next(), Some(Effect::Note(..))));
}
