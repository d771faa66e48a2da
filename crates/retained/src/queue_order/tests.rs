use std::time::Duration;

use super::*;

const KEY: RetainedKey = RetainedKey {
    session: 1,
    topic: 2,
};
const HOUR: i64 = 3_600_000;

/// A machine whose clock can be set.
struct Machine {
    records: RetainedRecords,
    history: ClockHistory,
    now: u64,
    uptime: u32,
}

impl Machine {
    /// Its clock has been set once, so it has an earlier period.
    fn new() -> Self {
        let mut machine = Self {
            records: RetainedRecords::default(),
            history: ClockHistory::new(Some("boot")),
            now: 1_800_000_000_000,
            uptime: 0,
        };
        machine.set_clock(0);
        machine.set_clock(5_000);
        machine
    }

    fn set_clock(&mut self, by: i64) {
        self.now = self.now.saturating_add_signed(by);
        let uptime = Duration::from_millis(self.uptime.into());
        self.history.observe(
            || (Timestamp::from_millis(self.now), uptime),
            || self.uptime,
        );
        self.wait(10_000);
    }

    fn wait(&mut self, millis: u32) {
        self.now += u64::from(millis);
        self.uptime += millis;
        let uptime = Duration::from_millis(self.uptime.into());
        self.history
            .observe(|| (Timestamp::from_millis(self.now), uptime), || 0);
    }

    fn receive(&mut self, queue: u64) -> QueueOffer {
        let received = Timestamp::from_millis(self.now);
        let id = self.history.stamp(MessageId::new(received, [0; 10]));
        self.wait(10_000);
        QueueOffer {
            queue,
            id,
            received,
        }
    }

    fn order(&self) -> ArrivalOrder<'_> {
        ArrivalOrder {
            records: &self.records,
            history: &self.history,
            now: Timestamp::from_millis(self.now),
        }
    }

    fn deliver(&self, offer: QueueOffer) {
        RetainedOffers::default().note(KEY, offer, self.order());
        self.records.note(KEY, offer.received, self.order().now);
    }
}

/// The steps of the clock before the older message, between the two, and after the newer one.
const STEPS: [[i64; 3]; 9] = [
    [0, 0, 0],
    [0, -HOUR, 0],
    [0, HOUR, 0],
    [0, -30_000, 0],
    [-HOUR, 0, 0],
    [-HOUR, 0, HOUR],
    [-HOUR, HOUR, 0],
    [48 * HOUR, -48 * HOUR, 0],
    [48 * HOUR, 0, -48 * HOUR],
];

fn two_messages([before, between, after]: [i64; 3]) -> (Machine, [QueueOffer; 2]) {
    let mut machine = Machine::new();
    machine.set_clock(before);
    let older = machine.receive(1);
    machine.set_clock(between);
    let newer = machine.receive(2);
    machine.set_clock(after);
    (machine, [older, newer])
}

#[test]
fn i44_the_older_message_is_overtaken_however_the_clock_is_set() {
    for steps in STEPS {
        let (machine, [older, newer]) = two_messages(steps);
        assert!(machine.order().is_overtaken_by(older, newer), "{steps:?}");
        machine.deliver(newer);
        assert!(machine.order().has_newer_record(KEY, older), "{steps:?}");
    }
}

#[test]
fn i44_no_step_of_the_clock_makes_the_newer_message_lose_its_flag() {
    for steps in STEPS {
        let (mut machine, [older, newer]) = two_messages(steps);
        machine.deliver(older);
        // The newer message may wait until the clock has passed all earlier times.
        for wait in [0, 100 * 3_600_000] {
            machine.wait(wait);
            assert!(!machine.order().is_overtaken_by(newer, older), "{steps:?}");
            assert!(!machine.order().has_newer_record(KEY, newer), "{steps:?}");
        }
    }
}

#[test]
fn a_queue_does_not_overtake_itself_and_its_retry_hides_no_newer_offer() {
    let mut machine = Machine::new();
    let [first, other, last] = [1, 2, 1].map(|queue| machine.receive(queue));
    let mut offers = RetainedOffers::default();
    offers.note(KEY, last, machine.order());
    offers.note(KEY, first, machine.order());
    let latest = offers.get(KEY).unwrap();
    assert!(!machine.order().is_overtaken_by(first, latest));
    assert!(machine.order().is_overtaken_by(other, latest));
}

#[test]
fn i44_a_queue_that_was_removed_before_a_restart_still_overtakes_an_older_message() {
    let (machine, [older, newer]) = two_messages([0; 3]);
    let offer_in_new_process = |offer, is_shared| {
        RetainedOffers::default().is_overtaken((KEY, offer), is_shared, false, machine.order())
    };
    assert!(!offer_in_new_process(newer, true));
    machine.deliver(newer);
    assert!(offer_in_new_process(older, false));
}

#[test]
fn i34_only_the_latest_offers_are_kept() {
    let mut machine = Machine::new();
    let offer = machine.receive(1);
    let mut offers = RetainedOffers::default();
    let key = |topic| RetainedKey { session: 1, topic };
    for topic in 0..50_000 {
        offers.note(key(topic), offer, machine.order());
    }
    assert!(offers.young.len() + offers.old.len() <= 2 * TOPICS_PER_TABLE);
    assert!(offers.get(key(43_000)).is_some());
    assert_eq!(machine.records.usage().records, 0, "the clock is right");
}
