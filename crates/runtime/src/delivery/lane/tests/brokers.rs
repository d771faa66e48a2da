//! Runs a lane for minutes of virtual time against brokers that close the connection, do not answer
//! or limit the rate.

use std::collections::BTreeMap;

use bridge_core::{DeliveryStore, Move, PutTarget};
use bridge_testkit::MemoryStore;
use futures_util::FutureExt;

use super::*;
use crate::memory::{PoolShare, RuntimeMemory, SessionMemory};

/// The step of the virtual time. All times in this file are milliseconds.
const TICK: u64 = 10;
const ANSWER_TIMEOUT: u64 = 30_000;

#[derive(Debug, Clone, Copy, PartialEq)]
enum ModelReply {
    Code(u8),
    Close,
    CodeAndClose(u8),
    Silence,
}

type ModelPolicy = Box<dyn FnMut(&Message, u64) -> ModelReply>;

struct LaneScenario {
    table: LaneHarness,
    store: MemoryStore,
    policy: ModelPolicy,
    round_trip: u64,
    connects_per_minute: usize,
    now: u64,
    /// When each connection began, and when the next one begins.
    connects: Vec<u64>,
    reconnect_at: Option<u64>,
    /// The unanswered messages, with the time at which the lane learns the reply.
    in_flight: Vec<(u64, EntryHandle, ModelReply)>,
    published: Vec<u64>,
    offers: usize,
    /// The accepted messages in their order: topic, number and delay.
    accepted: Vec<(Topic, usize, u64)>,
}

impl LaneScenario {
    fn new(round_trip: u64, policy: impl FnMut(&Message, u64) -> ModelReply + 'static) -> Self {
        let mut table = LaneHarness::new(0);
        let spec = &mut Arc::make_mut(&mut table.lane.config).spec;
        (spec.queue.max_entries, spec.queue.max_bytes) = (1 << 20, 1 << 30);
        Self {
            table,
            store: MemoryStore::new(),
            policy: Box::new(policy),
            round_trip,
            connects_per_minute: usize::MAX,
            now: 0,
            connects: Vec::new(),
            reconnect_at: Some(0),
            in_flight: Vec::new(),
            published: Vec::new(),
            offers: 0,
            accepted: Vec::new(),
        }
    }

    /// Starts the lane again, with `bytes` for messages and as much for topics that wait.
    fn restart_with(&mut self, bytes: u64) -> Arc<RuntimeMemory> {
        let budget = bridge_core::MemoryBudget::default().with_cache_limit(bytes);
        let (usage, lane) = (self.usage(), &mut self.table.lane);
        let memory = RuntimeMemory::new(budget);
        let mut config = lane.config.clone();
        Arc::make_mut(&mut config).memory = memory.clone();
        let session = Arc::new(SinkSession::default()).join(Arc::new(Notify::new()));
        lane.restart(config, session, &usage);
        self.reconnect_at = Some(self.now);
        memory
    }

    /// Queues a message for each topic, while the destination is away.
    fn queue(&mut self, topics: impl Iterator<Item = String>, size: usize) {
        self.table.lane.set_link(LinkState::Down);
        topics.for_each(|topic| self.publish(&topic, size));
        self.reconnect_at = Some(self.now);
    }

    fn usage(&self) -> StoreUsage {
        self.store.usage(&self.table.lane.config.key)
    }

    fn publish(&mut self, topic: &str, size: usize) {
        let number = self.published.len() as u64;
        self.published.push(self.now);
        let mut stored = (*message(number, topic)).clone();
        stored.message.payload = format!("{number:size$}").into();
        let stored = Arc::new(stored);
        if let (handle, true) = self
            .table
            .lane
            .arrive(&stored, token(&self.table.heard), &|| usage(0))
        {
            self.carry_out(LaneEffect::Put(handle, stored, Placement::Queue));
        }
    }

    /// Lets time pass. `traffic` is called at each tick.
    fn run(&mut self, seconds: u64, traffic: impl Fn(&mut Self)) {
        for _ in 0..seconds * 1_000 / TICK {
            self.now += TICK;
            let passed = Duration::from_millis(self.now);
            let (wall, monotonic) = (at(1).wall.after(passed), at(1).monotonic + passed);
            self.table
                .lane
                .advance_time(ClockReading { wall, monotonic }, ClockJumps::default);
            self.reply();
            self.connect();
            traffic(self);
            while let Some(effect) = self.table.lane.next(true, &|| usage(0)) {
                self.carry_out(effect);
            }
        }
        self.table.is_consistent();
    }

    fn connect(&mut self) {
        let recent = self
            .connects
            .iter()
            .rev()
            .take_while(|at| **at + 60_000 > self.now);
        if self
            .reconnect_at
            .take_if(|at| *at <= self.now && recent.count() < self.connects_per_minute)
            .is_some()
        {
            let LinkState::Up { limits, .. } = UP else {
                return;
            };
            self.connects.push(self.now);
            let epoch = self.connects.len() as u64;
            self.table.lane.set_link(LinkState::Up {
                epoch,
                after_refusal: epoch > 1,
                idle_for: Duration::ZERO,
                limits,
            });
        }
    }

    fn reply(&mut self) {
        let lane = &mut self.table.lane;
        while let Some(due) = self.in_flight.iter().position(|(at, ..)| *at <= self.now) {
            let (_, handle, reply) = self.in_flight.remove(due);
            let closed = Answer::Unanswered(Unanswered::MayHaveBeenSent);
            let bystander = Answer::Unanswered(Unanswered::AfterAnother);
            let (own, others) = match reply {
                ModelReply::Code(code) => (answer(code), None),
                ModelReply::Close => (closed.clone(), Some(closed)),
                ModelReply::CodeAndClose(code) => (answer(code), Some(bystander)),
                ModelReply::Silence => (Answer::Unanswered(Unanswered::TimedOut), Some(bystander)),
            };
            lane.answered(handle, Ok(own));
            if let Some(others) = others {
                for (_, handle, _) in self.in_flight.drain(..) {
                    lane.answered(handle, Ok(others.clone()));
                }
                lane.set_link(LinkState::Down);
                self.reconnect_at = Some(self.now + 2 * self.round_trip + TICK);
            }
        }
    }

    fn carry_out(&mut self, effect: LaneEffect) {
        let (lane, store) = (&mut self.table.lane, &self.store);
        let binding = lane.config.key.clone();
        match effect {
            LaneEffect::Offer(handle, Outgoing { message, .. }) => {
                self.offers += 1;
                let closed = self.in_flight.iter().any(|(.., reply)| {
                    matches!(reply, ModelReply::Close | ModelReply::CodeAndClose(_))
                });
                let reply = if closed {
                    ModelReply::Close
                } else {
                    (self.policy)(&message, self.now)
                };
                if reply == ModelReply::Code(0) {
                    let number: usize = str::from_utf8(&message.payload)
                        .unwrap()
                        .trim()
                        .parse()
                        .unwrap();
                    self.accepted
                        .push((message.topic, number, self.now - self.published[number]));
                }
                let delay = if reply == ModelReply::Silence {
                    ANSWER_TIMEOUT
                } else {
                    self.round_trip
                };
                self.in_flight.push((self.now + delay, handle, reply));
            }
            LaneEffect::Put(handle, message, placement) => {
                let seq = store
                    .put(message, vec![PutTarget { binding, placement }])
                    .now_or_never()
                    .unwrap();
                lane.stored(handle, &seq.map(Some), &|| usage(1_000));
            }
            LaneEffect::DeadLetter(handle, seq, info) => {
                drop(store.apply(Move::DeadLetter { binding, seq, info }));
                happens(lane, handle, "stored");
            }
            LaneEffect::Defer(id @ (_, seq), info) => {
                drop(store.apply(Move::Defer { binding, seq, info }));
                lane.deferral_saved(&id, &Ok(()));
            }
            LaneEffect::Read(view, after, limit) => lane.read(
                store
                    .read(&binding, view, after, limit)
                    .now_or_never()
                    .unwrap(),
            ),
            LaneEffect::Settle { done, .. } => store.settle(&binding, &done),
            LaneEffect::Acknowledge(token) => token.settled(),
            other => panic!("{other:?}"),
        }
    }

    /// The longest delay of the messages that were published after `from`.
    fn longest_delay(&self, from: u64) -> u64 {
        let later = self
            .accepted
            .iter()
            .filter(|(_, number, _)| self.published[*number] >= from);
        later.map(|(.., delay)| *delay).max().unwrap()
    }

    fn assert_in_order(&self) {
        let mut newest = BTreeMap::new();
        for (topic, number, _) in &self.accepted {
            assert!(
                newest.insert(topic, number) < Some(number),
                "{number} is late"
            );
        }
    }
}

fn denying(refusal: ModelReply) -> impl FnMut(&Message, u64) -> ModelReply {
    move |message, _| {
        if message.topic.as_str().starts_with("denied") {
            refusal
        } else {
            ModelReply::Code(0)
        }
    }
}

/// 20 permitted messages per second, and one on one of `denied` topics.
fn mixed(denied: u64) -> impl Fn(&mut LaneScenario) {
    move |scene| {
        if scene.now.is_multiple_of(50) {
            scene.publish(&format!("permitted/{}", scene.now / 50 % 5), 10);
        }
        if denied > 0 && scene.now.is_multiple_of(1_000) {
            scene.publish(&format!("denied/{}", scene.now / 1_000 % denied), 10);
        }
    }
}

#[test]
fn permitted_messages_keep_their_pace_while_each_denied_topic_is_new() {
    for refusal in [ModelReply::Close, ModelReply::CodeAndClose(0x87)] {
        let mut scene = LaneScenario::new(100, denying(refusal));
        scene.run(300, mixed(u64::MAX));
        scene.publish("permitted/new", 10);
        scene.run(10, mixed(0));
        scene.run(1, |_| {});
        assert_eq!(scene.accepted.len(), 310 * 20 + 1, "{refusal:?}");
        scene.assert_in_order();
        scene
            .accepted
            .retain(|(topic, ..)| topic.as_str() != "permitted/new");
        assert!(
            scene.longest_delay(0) < 2_000 && scene.longest_delay(10_000) < 600,
            "{}",
            scene.longest_delay(10_000)
        );
        let usage = scene.usage();
        assert_eq!(
            usage.deferred.entries + usage.dead_letters.entries,
            300,
            "{refusal:?}"
        );
    }
}

#[test]
fn probes_stay_within_the_connects_that_the_broker_allows() {
    for refusal in [ModelReply::Close, ModelReply::CodeAndClose(0x87)] {
        let mut scene = LaneScenario::new(20, denying(refusal));
        scene.connects_per_minute = 5;
        scene.run(480, mixed(10));
        scene.run(5, |_| {});
        assert_eq!(scene.accepted.len(), 480 * 20, "{refusal:?}");
        scene.assert_in_order();
        assert!(
            scene.longest_delay(70_000) < 3_000,
            "{}",
            scene.longest_delay(70_000)
        );
        assert_eq!(
            scene.usage().queue.entries,
            0,
            "every denied topic is found"
        );
    }
}

#[test]
fn i02_a_broker_that_refuses_one_message_and_then_closes_gets_the_rest_of_its_topic() {
    for code in [0x95, 0x99, 0x9A, 0x9B] {
        let mut scene = LaneScenario::new(20, move |message, _| {
            if message.size() > 10_000 {
                ModelReply::CodeAndClose(code)
            } else {
                ModelReply::Code(0)
            }
        });
        for number in 0..500 {
            scene.publish("t", if number % 50 == 7 { 20_000 } else { 10 });
        }
        scene.run(10, |_| {});
        let given_up = scene.usage().dead_letters.entries;
        assert_eq!((scene.accepted.len(), given_up), (490, 10), "{code:#x}");
        scene.assert_in_order();
    }
}

#[test]
fn a_message_that_is_too_large_does_not_hold_up_its_topic() {
    let beginnings: [&[usize]; 4] = [
        &[6_000, 20_000],
        &[20_000],
        &[15_000, 17_000],
        &[6_000, 20_000, 30_000, 18_000, 12_000],
    ];
    for sizes in beginnings {
        let mut scene = LaneScenario::new(20, |message, _| {
            if message.size() > 16_000 {
                ModelReply::Close
            } else {
                ModelReply::Code(0)
            }
        });
        for size in sizes.iter().chain(&[10; 20]) {
            scene.publish("t", *size);
        }
        scene.run(10, |_| {});
        let too_large = sizes.iter().filter(|size| **size > 16_000).count();
        assert_eq!(
            scene.accepted.len(),
            sizes.len() + 20 - too_large,
            "{sizes:?}"
        );
        scene.run(880, |_| {});
        assert_eq!(scene.usage().deferred.entries, too_large as u64, "I36");
        scene.run(400, |_| {});
        assert_eq!(
            scene.usage().dead_letters.entries,
            too_large as u64,
            "{sizes:?}"
        );
        scene.assert_in_order();
    }
}

/// Until `end`, the connection ends on each message above 16 kB.
fn losing_large_messages_until(end: u64) -> LaneScenario {
    LaneScenario::new(20, move |message, now| {
        if message.size() > 16_000 && now < end {
            ModelReply::Close
        } else {
            ModelReply::Code(0)
        }
    })
}

#[test]
fn i36_a_large_message_arrives_after_the_line_has_flapped() {
    for restarts in [false, true] {
        let mut scene = losing_large_messages_until(32_000);
        scene.run(1, mixed(0));
        for topic in ["permitted/0", "permitted/1", "permitted/0"] {
            scene.publish(topic, 60_000);
        }
        scene.run(19, mixed(0));
        scene.run(1, |_| {});
        assert_eq!(scene.usage().deferred.entries, 3);
        if restarts {
            scene.restart_with(1 << 24);
        }
        scene.run(140, mixed(0));
        scene.run(1, |_| {});
        assert_eq!(scene.accepted.len(), scene.published.len());
        assert!(scene.longest_delay(10_000) < 1_000, "their topics go on");
    }
}

#[test]
fn large_messages_of_falling_size_do_not_hold_up_their_topic() {
    let mut scene = losing_large_messages_until(u64::MAX);
    let large = (0..30).map(|number| 20_000 - 100 * number);
    for size in [6_000].into_iter().chain(large).chain([10; 100]) {
        scene.publish("t", size);
    }
    scene.run(60, |_| {});
    assert_eq!(
        (scene.accepted.len(), scene.usage().deferred.entries),
        (101, 30)
    );
}

#[test]
fn i36_many_large_messages_share_their_retries_and_end_after_their_window() {
    let mut scene = losing_large_messages_until(u64::MAX);
    let traffic = |scene: &mut LaneScenario| {
        if scene.now.is_multiple_of(200) {
            scene.publish("t", 10);
        }
    };
    scene.run(1, traffic);
    (0..30).for_each(|_| scene.publish("t", 20_000));
    scene.run(120, traffic);
    let found_after = scene.connects.len();
    scene.run(770, traffic);
    assert_eq!(scene.usage().deferred.entries, 30);
    scene.run(300, traffic);
    assert_eq!(scene.usage().dead_letters.entries, 30);
    assert!(scene.connects.len() <= found_after + 9);
}

#[test]
fn i36_one_accepted_suspect_ends_the_suspicion_of_the_other_topics() {
    let mut scene = LaneScenario::new(20, denying(ModelReply::Close));
    scene.run(30, mixed(30));
    scene.run(5, mixed(0));
    assert_eq!(scene.usage().deferred.entries, 30);
    scene.policy = Box::new(|_, _| ModelReply::Code(0));
    // The first topic is retried after two minutes.
    scene.run(92, mixed(0));
    assert_eq!(scene.usage().deferred.entries, 0);
}

#[test]
fn i06_minutes_of_closed_connections_make_no_dead_letter_of_a_large_message() {
    let mut scene = LaneScenario::new(20, |_, now| {
        if (1_000..200_000).contains(&now) {
            ModelReply::Close
        } else {
            ModelReply::Code(0)
        }
    });
    scene.publish("t", 10);
    scene.run(2, |_| {});
    for size in [20_000, 10, 30_000, 10] {
        scene.publish("t", size);
    }
    scene.run(300, |_| {});
    assert_eq!(scene.accepted.len(), 5);
    scene.assert_in_order();
}

/// A line with this round trip breaks at each message for two minutes, and 100 topics wait.
fn after_a_flapping_line(round_trip: u64, connects_per_minute: usize, denied: u64) -> LaneScenario {
    let mut broker = denying(ModelReply::Close);
    let mut scene = LaneScenario::new(round_trip, move |message, now| {
        if now < 120_000 {
            return ModelReply::Close;
        }
        broker(message, now)
    });
    scene.connects_per_minute = connects_per_minute;
    scene.run(120, |scene| {
        if scene.now.is_multiple_of(100) {
            let topic = scene.now / 100 % 100;
            let prefix = if topic < denied {
                "denied"
            } else {
                "permitted"
            };
            scene.publish(&format!("{prefix}/{topic}"), 10);
        }
    });
    scene.connects_per_minute = usize::MAX;
    scene
}

#[test]
fn i06_the_first_accepted_suspect_ends_the_search_after_a_flapping_line() {
    for (round_trip, connects_per_minute) in [(1_200, usize::MAX), (1_200, 3), (100, usize::MAX)] {
        let mut scene = after_a_flapping_line(round_trip, connects_per_minute, 0);
        // The longest pause between two probes is 20 s.
        while scene.accepted.is_empty() {
            scene.run(1, |_| {});
            assert!(scene.now <= 140_000 + 3 * round_trip, "no probe is sent");
        }
        scene.run((20 * round_trip).div_ceil(1_000), |_| {});
        assert_eq!(scene.accepted.len(), 1_200, "{round_trip} ms");
        scene.assert_in_order();
    }
}

#[test]
fn i06_refused_topics_are_still_found_after_a_flapping_line() {
    let mut scene = after_a_flapping_line(100, usize::MAX, 10);
    scene.run(120, mixed(0));
    scene.run(1, |_| {});
    assert_eq!(scene.accepted.len(), 90 * 12 + 120 * 20);
    assert_eq!(scene.usage().deferred.entries, 10 * 12);
    scene.assert_in_order();
}

#[test]
fn i10_a_large_message_is_deferred_if_the_broker_closes_on_a_small_one_of_its_topic_too() {
    let mut scene = LaneScenario::new(20, denying(ModelReply::Close));
    for (topic, size) in [("permitted", 10), ("denied", 20_000), ("denied", 10)] {
        scene.publish(topic, size);
    }
    scene.run(450, |_| {});
    assert_eq!(scene.usage().deferred.entries, 2);
}

#[test]
fn only_the_message_that_is_never_answered_becomes_a_dead_letter() {
    let mut scene = LaneScenario::new(10, |message, _| {
        if message.payload.len() == 11 {
            ModelReply::Silence
        } else {
            ModelReply::Code(0)
        }
    });
    scene.run(1, mixed(0));
    scene.publish("permitted/0", 11);
    for second in 0..1_050 {
        assert!(
            second > 900 || scene.usage().dead_letters.entries == 0,
            "I10"
        );
        scene.run(1, mixed(0));
        let unacknowledged = scene.published.len() - scene.table.heard.0.load(Ordering::Relaxed);
        assert!(unacknowledged <= 2, "the source waits at {}", scene.now);
    }
    scene.run(1, |_| {});
    assert!(scene.longest_delay(0) < 3_000);
    let usage = scene.usage();
    assert_eq!(
        [usage.queue, usage.deferred, usage.dead_letters].map(|view| view.entries),
        [0, 0, 1]
    );
}

#[test]
fn a_broker_with_a_quota_gets_few_repeats_and_the_right_order() {
    // The quota of 100 per second is renewed once a second, or continuously.
    for (round_trip, period) in [(10, 1_000), (10, 10), (100, 1_000), (100, 10)] {
        let (mut left, mut renewed) = (50, 0);
        let mut scene = LaneScenario::new(round_trip, move |_, now| {
            left = (left + (now / period - renewed) * period / 10).min(100);
            renewed = now / period;
            let code = if left == 0 { 0x97 } else { 0 };
            left = left.saturating_sub(1);
            ModelReply::Code(code)
        });
        for _ in 0..3_000 {
            scene.publish("t", 10);
        }
        scene.run(45, |_| {});
        assert_eq!(scene.accepted.len(), 3_000, "{round_trip} {period}");
        assert!(
            scene.offers < 3_600,
            "{round_trip} {period}: {}",
            scene.offers
        );
        scene.assert_in_order();
    }
}

#[test]
fn i06_a_message_that_is_never_answered_does_not_stop_a_reduced_window() {
    let mut next_refusal = 0;
    let mut scene = LaneScenario::new(10, move |message, now| {
        if message.payload.len() == 11 {
            return ModelReply::Silence;
        }
        if now < next_refusal {
            return ModelReply::Code(0);
        }
        next_refusal = now + 1_000;
        ModelReply::Code(0x97)
    });
    scene.run(5, mixed(0));
    scene.publish("silent", 11);
    scene.run(200, mixed(0));
    assert!(scene.longest_delay(0) < 5_000, "{}", scene.longest_delay(0));
}

#[test]
fn i06_quotas_of_some_topics_hold_up_the_others_only_at_first() {
    let mut scene = LaneScenario::new(10, denying(ModelReply::Code(0x97)));
    scene.run(200, mixed(20));
    assert!(scene.longest_delay(0) < 7_000, "{}", scene.longest_delay(0));
    assert!(
        scene.longest_delay(40_000) < 100,
        "{}",
        scene.longest_delay(40_000)
    );
    assert!(
        scene
            .table
            .lane
            .status(&bridge_core::StoreUsage::default)
            .held
            .is_some()
    );
    scene.policy = Box::new(|_, _| ModelReply::Code(0));
    scene.run(60, |_| {});
    assert_eq!(scene.accepted.len(), scene.published.len());
    scene.assert_in_order();
}

#[test]
fn i06_a_low_rate_for_one_topic_does_not_become_the_rate_of_all() {
    let mut next_at = 0;
    let mut scene = LaneScenario::new(10, move |message, now| {
        if message.topic.as_str().starts_with("denied") {
            if now < next_at {
                return ModelReply::Code(0x97);
            }
            next_at = now + 2_000;
        }
        ModelReply::Code(0)
    });
    scene.run(200, mixed(1));
    scene.assert_in_order();
    scene
        .accepted
        .retain(|(topic, ..)| topic.as_str() != "denied/0");
    assert!(
        scene.longest_delay(40_000) < 500,
        "{}",
        scene.longest_delay(40_000)
    );
}

#[test]
fn i06_a_quota_of_one_busy_topic_does_not_slow_down_the_others_on_a_high_latency_link() {
    let (mut left, mut renewed) = (5, 0);
    let mut scene = LaneScenario::new(100, move |message, now| {
        if message.topic.as_str() != "t/0" {
            return ModelReply::Code(0);
        }
        (left, renewed) = ((left + now / 200 - renewed).min(5), now / 200);
        let code = if left == 0 { 0x97 } else { 0 };
        left = left.saturating_sub(1);
        ModelReply::Code(code)
    });
    scene.run(120, |scene| {
        scene.publish(&format!("t/{}", scene.now / TICK % 10), 10);
    });
    let all = scene.accepted.len();
    scene.accepted.retain(|(topic, ..)| topic.as_str() != "t/0");
    assert!(all - scene.accepted.len() > 500, "the quota is used");
    assert!(
        scene.longest_delay(30_000) < 1_000,
        "{}",
        scene.longest_delay(30_000)
    );
    assert!(scene.accepted.len() > 119 * 90, "{}", scene.accepted.len());
}

#[test]
fn i06_permitted_topics_flow_when_a_hundred_accepted_topics_lose_their_permission() {
    let mut scene = LaneScenario::new(100, |message, now| {
        if now > 6_000 && message.topic.as_str().starts_with("denied") {
            ModelReply::Close
        } else {
            ModelReply::Code(0)
        }
    });
    scene.run(200, |scene| {
        mixed(0)(scene);
        if scene.now.is_multiple_of(50) {
            scene.publish(&format!("denied/{}", scene.now / 50 % 100), 10);
        }
    });
    scene.assert_in_order();
    assert!(
        scene.longest_delay(0) < 10_000,
        "{}",
        scene.longest_delay(0)
    );
    assert!(
        scene.longest_delay(20_000) < 1_000,
        "{}",
        scene.longest_delay(20_000)
    );
    assert!(scene.accepted.len() > 199 * 20, "{}", scene.accepted.len());
}

#[test]
fn messages_of_several_topics_that_are_never_answered_stop_none_of_them() {
    let mut scene = LaneScenario::new(10, |message, _| {
        if message.payload.len() == 11 {
            ModelReply::Silence
        } else {
            ModelReply::Code(0)
        }
    });
    scene.run(1, mixed(0));
    for topic in ["permitted/0", "permitted/1", "permitted/2"] {
        scene.publish(topic, 11);
    }
    scene.run(600, mixed(0));
    assert!(scene.accepted.len() > 590 * 20, "{}", scene.accepted.len());
    assert!(
        scene.longest_delay(0) < 10_000,
        "{}",
        scene.longest_delay(0)
    );
}

#[test]
fn one_refusal_after_the_window_ends_all_overdue_messages_of_its_topic() {
    for refusal in [ModelReply::Close, ModelReply::CodeAndClose(0x87)] {
        let mut scene = LaneScenario::new(10, denying(refusal));
        let traffic = |scene: &mut LaneScenario| {
            if scene.now.is_multiple_of(1_000) {
                scene.publish("permitted", 10);
            }
        };
        for _ in 0..100 {
            scene.publish("denied", 10);
        }
        scene.run(890, traffic);
        scene.publish("denied", 10);
        let before = scene.connects.len();
        assert_eq!(scene.usage().dead_letters.entries, 0);
        scene.run(120, traffic);
        let usage = scene.usage();
        assert_eq!(
            (usage.dead_letters.entries, usage.deferred.entries),
            (100, 1),
            "{refusal:?}"
        );
        assert_eq!(scene.connects.len(), before + 1);
    }
}

#[test]
fn i34_a_lane_with_little_memory_evicts_messages_and_still_sends_all_in_order() {
    for refusal in [ModelReply::Code(0x87), ModelReply::Close] {
        let memory = RuntimeMemory::new(bridge_core::MemoryBudget::default());
        memory.set_bindings(2_000);
        let mut others = PoolShare::new(&memory.buffers, Arc::default());
        assert!(others.reserve(others.available() - (128 << 10)));
        let mut scene = LaneScenario::new(20, denying(refusal));
        scene.table.lane.memory = MessageMemory::new(&memory, &scene.table.lane.session);
        scene.table.lane.keys = KeyMemory::new(&memory);
        scene.run(30, |scene| {
            let stored = scene
                .table
                .lane
                .entries
                .all()
                .filter(|it| it.seq().is_some());
            let bytes: u64 = stored.map(LaneEntry::size).sum();
            assert!(bytes < 200 << 10, "{bytes} bytes at {}", scene.now);
            if scene.now.is_multiple_of(5_000) {
                scene.publish("denied", 10);
                for number in 0..100 {
                    let size = if number % 10 == 7 { 60_000 } else { 3_000 };
                    scene.publish(&format!("permitted/{}", number % 3), size);
                }
            }
        });
        scene.run(30, |_| {});
        assert_eq!(scene.accepted.len(), 600, "{refusal:?}");
        scene.assert_in_order();
        let free = PoolShare::new(&memory.buffers, Arc::default()).available();
        assert!(
            free >= 128 << 10,
            "an idle lane still borrows: {free} are free"
        );
    }
}

/// A lane that has deferred 300 messages on `topics` different topics, and now has the memory for
/// about ten topics.
fn with_too_many_deferrals(refusal: ModelReply, topics: usize) -> LaneScenario {
    let mut scene = LaneScenario::new(20, denying(refusal));
    scene.queue(
        (0..300).map(|number| format!("denied/{}", number % topics)),
        10,
    );
    scene.run(30, |scene| {
        if scene.now.is_multiple_of(100) && scene.now < 29_000 {
            scene.publish("permitted", 10);
        }
    });
    assert_eq!(scene.usage().deferred.entries, 300);
    scene.accepted.clear();
    scene.restart_with(16_000);
    scene.queue((0..2).map(|_| "permitted".to_owned()), 10);
    scene
}

#[test]
fn i34_deferred_messages_that_do_not_fit_after_a_restart_are_still_sent_in_order() {
    let mut scene = with_too_many_deferrals(ModelReply::Code(0x87), 100);
    scene.policy = Box::new(|_, _| ModelReply::Code(0));
    scene.queue((0..100).map(|number| format!("denied/{number}")), 10);
    scene.run(20, |scene| {
        assert!(scene.table.lane.deferrals.quantity().entries < 20);
    });
    assert_eq!(
        (scene.accepted.len(), scene.usage().dead_letters.entries),
        (402, 0)
    );
    scene.assert_in_order();
}

#[test]
fn i06_deferred_messages_that_do_not_fit_and_are_refused_again_do_not_block_the_queue() {
    for (refusal, topics, seconds) in [
        (ModelReply::Code(0x87), 100, 20),
        (ModelReply::Close, 1, 800),
    ] {
        let mut scene = with_too_many_deferrals(refusal, topics);
        scene.run(seconds, |_| {});
        let usage = scene.usage();
        assert_eq!(scene.accepted.len(), 2, "{refusal:?}: {usage:?}");
        assert_eq!(usage.deferred.entries + usage.dead_letters.entries, 300);
    }
}

#[test]
fn i34_deferred_messages_that_fit_neither_into_memory_nor_among_the_dead_letters_wait() {
    let mut scene = with_too_many_deferrals(ModelReply::Code(0x87), 100);
    scene
        .table
        .configure(|config| config.spec.dead_letters.max_entries = 3);
    scene.run(10, |_| {});
    assert_eq!(scene.usage().deferred.entries, 300);
    assert!(scene.table.lane.status(&|| usage(0)).lacks_memory.is_some());
    scene.policy = Box::new(|_, _| ModelReply::Code(0));
    scene.run(130, |_| {});
    assert_eq!(scene.accepted.len(), 302);
}

#[test]
fn i13_a_refused_backlog_leaves_room_for_the_deferred_messages_of_other_bindings() {
    let mut scene = LaneScenario::new(20, denying(ModelReply::Code(0x87)));
    let memory = scene.restart_with(160_000);
    scene.queue((0..300).map(|number| format!("denied/{number}")), 10);
    scene.run(5, |_| {});
    assert!(scene.usage().dead_letters.entries > 0);
    let other = PoolShare::new(&memory.keys, Arc::default());
    assert!(other.available() - other.guaranteed() >= 60_000);
}

#[test]
fn i31_a_hanging_destination_that_uses_all_memory_does_not_block_large_messages_of_another() {
    let mut scene = LaneScenario::new(20, |_, _| ModelReply::Code(0));
    let memory = scene.restart_with(16_000);
    let mut hanging = PoolShare::new(&memory.buffers, Arc::default());
    assert!(hanging.reserve(hanging.available()));
    let _taken = memory
        .overdraft(&SessionMemory::default(), u64::MAX)
        .now_or_never()
        .unwrap();
    let neighbour = memory
        .overdraft(scene.table.lane.session.memory(), 1)
        .now_or_never();
    scene.queue((0..10).map(|_| "t".to_owned()), 60_000);
    scene.run(1, |_| {});
    assert!(scene.table.lane.status(&|| usage(0)).lacks_memory.is_some());
    drop(neighbour);
    scene.run(2, |scene| assert!(scene.in_flight.len() <= 1));
    assert_eq!(scene.accepted.len(), 10);
    let next = memory.overdraft(scene.table.lane.session.memory(), 1);
    assert!(
        next.now_or_never().is_some(),
        "an idle lane has an overdraft"
    );
}

#[test]
fn i34_a_full_queue_does_not_read_its_evicted_head_again_and_again() {
    let mut scene = LaneScenario::new(20, |_, _| ModelReply::Code(0));
    scene.restart_with(16_000);
    scene.queue((0..2).map(|_| "t".to_owned()), 60_000);
    // The destination stays away, so the lane evicts both messages.
    scene.reconnect_at = None;
    scene.run(1, |_| {});
    let none = Quantity::default();
    let room = Some(bridge_core::StoreRoom {
        queue: none,
        dead_letters: none,
    });
    let full = StoreUsage {
        room,
        ..scene.usage()
    };
    let token = token(&scene.table.heard);
    scene.table.lane.arrive(&message(2, "t"), token, &|| full);
    let mut reads = 0;
    while let Some(effect) = scene.table.lane.next(true, &|| full) {
        reads += u32::from(matches!(effect, LaneEffect::Read(..)));
        assert!(reads <= 1);
        scene.carry_out(effect);
    }
    assert_eq!(reads, 1);
}
