use std::sync::atomic::{AtomicU32, Ordering};

use super::*;

const MINUTE: i64 = 60_000;
const HOUR: i64 = 60 * MINUTE;
const YEAR: i64 = 365 * 24 * HOUR;
/// A true time in 2027.
const BEGIN: i64 = 1_800_000_000_000;

/// A machine that knows the true time, and whose clock has an error.
struct TestGateway {
    history: ClockHistory,
    boots: u32,
    booted: i64,
    now: i64,
    error: i64,
}

fn at(millis: i64) -> Timestamp {
    Timestamp(millis.cast_unsigned())
}

fn next_number() -> u32 {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

fn binding() -> BindingKey {
    "energy/days".parse().unwrap()
}

impl TestGateway {
    fn new(error: i64) -> Self {
        let mut machine = Self {
            history: ClockHistory::new(None),
            boots: 0,
            booted: BEGIN,
            now: BEGIN,
            error,
        };
        machine.restart_bridge();
        machine
    }

    fn observe(&self) -> Option<(Timestamp, Timestamp)> {
        let uptime = Duration::from_millis((self.now - self.booted).cast_unsigned());
        (self.history).observe(|| (at(self.now + self.error), uptime), next_number)
    }

    fn restart_bridge(&mut self) {
        let saved = self
            .history
            .serialize_if_changed(None)
            .map(|(json, _)| json);
        let boot_id = self.boots.to_string();
        self.history = ClockHistory::resume(&saved.unwrap(), Some(&boot_id)).unwrap();
        self.observe();
    }

    fn cut_power(&mut self, lasts: i64, error: i64) {
        self.now += lasts;
        (self.boots, self.booted, self.error) = (self.boots + 1, self.now, error);
        self.restart_bridge();
    }

    fn set_error(&mut self, error: i64) {
        self.error = error;
        assert!(self.observe().is_some());
    }

    /// The id of a message that arrives after `wait`.
    fn receive(&mut self, wait: i64) -> MessageId {
        self.now += wait;
        self.observe();
        (self.history).stamp(MessageId::new(at(self.now + self.error), [0; 10]))
    }

    fn is_doubted(&self) -> bool {
        self.history.now().unwrap().estimate.is_some()
    }
}

#[test]
fn i42_a_correction_applies_only_to_its_own_period_although_the_clock_has_shown_the_time_twice() {
    let mut machine = TestGateway::new(0);
    let right = machine.receive(HOUR);
    machine.receive(HOUR);
    machine.cut_power(HOUR, -3 * HOUR);
    let wrong = machine.receive(HOUR);
    assert_eq!(right.created_at(), wrong.created_at());
    machine.set_error(0);
    machine.cut_power(HOUR, 0);
    let times = [right, wrong].map(|id| machine.history.arrival_of(id).time);
    assert_eq!(times, [at(BEGIN + HOUR), at(BEGIN + 4 * HOUR)]);
}

#[test]
fn a_clock_that_boots_behind_is_doubted_until_it_is_set() {
    for error in [-HOUR, -YEAR, -BEGIN] {
        let mut machine = TestGateway::new(0);
        machine.receive(HOUR);
        machine.cut_power(10 * MINUTE, error);
        machine.restart_bridge();
        let id = machine.receive(2 * HOUR);
        assert!(machine.is_doubted(), "{error}");
        // The estimate lacks the time without power.
        let estimate = machine.history.arrival_of(id).estimate.unwrap();
        assert_eq!(estimate, at(machine.now - 9 * MINUTE));
        machine.set_error(0);
        let arrival = machine.history.arrival_of(id);
        assert!(!machine.is_doubted() && !arrival.is_clock_behind());
        assert_eq!(arrival.time, at(machine.now));
    }
}

#[test]
fn a_right_clock_that_nobody_sets_is_never_doubted() {
    let mut machine = TestGateway::new(0);
    for lasts in [1_000, MINUTE, YEAR] {
        machine.receive(1_000);
        machine.cut_power(lasts, 0);
        let id = machine.receive(2 * MINUTE);
        assert_eq!(machine.history.arrival_of(id), at(machine.now).into());
    }
}

#[test]
fn a_clock_that_is_set_back_is_doubted_until_it_has_passed_its_latest_time() {
    let mut machine = TestGateway::new(5 * MINUTE);
    let before = machine.receive(HOUR);
    machine.set_error(0);
    machine.receive(4 * MINUTE);
    assert!(machine.is_doubted());
    machine.receive(MINUTE);
    assert!(!machine.is_doubted() && !machine.history.arrival_of(before).is_corrected);
}

#[test]
fn a_clock_that_returns_from_the_future_is_believed() {
    let mut machine = TestGateway::new(0);
    let right = machine.receive(HOUR);
    machine.set_error(YEAR);
    let ahead = machine.receive(HOUR);
    machine.set_error(0);
    assert!(!machine.is_doubted());
    let times = [right, ahead].map(|id| machine.history.arrival_of(id).for_comparison());
    assert_eq!(times, [at(BEGIN + HOUR), at(BEGIN + 2 * HOUR)]);
    assert_eq!(machine.history.ordered(at(machine.now)), at(machine.now));
}

#[test]
fn a_new_machine_whose_clock_is_set_back_by_a_year_overrules_no_device() {
    let mut machine = TestGateway::new(0);
    machine.receive(MINUTE);
    machine.set_error(-YEAR);
    assert!(machine.is_doubted());
}

#[test]
fn a_restart_ends_the_doubt_of_a_clock_that_has_passed_its_latest_time() {
    let mut machine = TestGateway::new(5 * MINUTE);
    machine.receive(HOUR);
    machine.cut_power(MINUTE, 0);
    machine.receive(HOUR);
    assert!(machine.is_doubted());
    machine.restart_bridge();
    assert!(!machine.is_doubted());
}

#[test]
fn i42_the_ordered_time_never_falls_and_rises_each_second() {
    let (mut machine, mut times) = (TestGateway::new(0), Vec::new());
    for (round, error) in (0..).zip([-HOUR, -YEAR, 0, -MINUTE / 2, -BEGIN, -BEGIN, 0, -HOUR]) {
        if round % 2 == 0 {
            machine.cut_power(MINUTE, error);
        } else if error != machine.error {
            machine.set_error(error);
        }
        for _ in 0..800 {
            let id = machine.receive(250);
            times.push(machine.history.arrival_of(id).ordered);
        }
    }
    assert!(times.is_sorted());
    assert_eq!(times.windows(5).find(|it| it[0] == it[4]), None);
}

#[test]
fn a_message_that_has_waited_since_before_a_jump_belongs_to_the_earlier_period() {
    let mut machine = TestGateway::new(-HOUR);
    machine.receive(MINUTE);
    let (shown, truth) = (at(machine.now - HOUR), at(machine.now));
    machine.set_error(0);
    let id = machine.history.stamp(MessageId::new(shown, [0; 10]));
    assert_eq!(machine.history.arrival_of(id).time, truth);
}

#[test]
fn a_small_correction_moves_no_time() {
    let mut machine = TestGateway::new(-20_000);
    let id = machine.receive(HOUR);
    machine.set_error(0);
    assert!(!machine.history.arrival_of(id).is_corrected);
}

#[test]
fn a_repair_is_advised_until_a_resend_has_covered_its_period() {
    let mut machine = TestGateway::new(-3 * HOUR);
    let id = machine.receive(HOUR);
    machine.history.note_use(id, &binding());
    assert_eq!(machine.history.repairs(), []);
    machine.set_error(0);
    machine.restart_bridge();
    let repair = ClockRepair {
        binding: binding(),
        shown_since: at(BEGIN - 3 * HOUR),
        shown_until: at(machine.now - 3 * HOUR),
        since: at(BEGIN),
        until: at(BEGIN + HOUR),
    };
    (machine.history).note_repair(&binding(), at(BEGIN + 1), repair.until);
    assert_eq!(machine.history.repairs(), std::slice::from_ref(&repair));
    (machine.history).note_repair(&binding(), repair.since, repair.until);
    assert_eq!(machine.history.repairs(), []);
}

#[test]
fn a_time_that_was_believed_in_doubt_needs_a_repair_only_if_the_correction_does_not_explain_it() {
    for (lead_hours, repairs) in [(3, 0), (4, 1)] {
        let mut machine = TestGateway::new(0);
        machine.receive(MINUTE);
        machine.cut_power(MINUTE, -3 * HOUR);
        let id = machine.receive(MINUTE);
        (machine.history).note_lead(id, &binding(), Duration::from_hours(lead_hours));
        machine.set_error(0);
        assert_eq!(machine.history.repairs().len(), repairs);
    }
}

#[test]
fn a_clock_that_was_set_back_while_the_bridge_was_stopped_is_doubted_only_until_it_has_caught_up() {
    let mut machine = TestGateway::new(0);
    machine.receive(MINUTE);
    machine.error = -5 * MINUTE;
    machine.restart_bridge();
    assert!(machine.is_doubted());
    machine.receive(7 * MINUTE);
    assert!(!machine.is_doubted());
}

#[test]
fn steady_traffic_changes_the_history_about_once_a_minute() {
    let (mut machine, mut saved, mut writes) = (TestGateway::new(0), None, 0);
    for _ in 0..3_600 {
        machine.receive(1_000);
        if let Some((_, version)) = machine.history.serialize_if_changed(saved) {
            (saved, writes) = (Some(version), writes + 1);
        }
    }
    assert!(writes <= 66, "{writes} writes");
    machine.now += HOUR;
    machine.observe();
    assert_eq!(
        machine.history.serialize_if_changed(saved),
        None,
        "an idle bridge writes nothing"
    );
}

#[test]
fn a_jump_is_found_after_a_restart_and_remembered_after_a_reboot() {
    let mut machine = TestGateway::new(-6 * HOUR);
    let shown = machine.receive(HOUR).created_at();
    machine.error = 0;
    machine.restart_bridge();
    machine.cut_power(50 * HOUR, 0);
    // A jump backwards does not change the jumps of other boots.
    machine.set_error(-5 * HOUR);
    assert_eq!(machine.history.jumps().correct(shown), at(BEGIN + HOUR));
}

#[test]
fn the_file_of_version_0_2_0_keeps_its_jumps() {
    let saved = br#"{"boot_id":"a","boot_time":5,"jumps":[[10,70]],"jumps_of_earlier_boots":[]}"#;
    let history = ClockHistory::resume(saved, Some("b")).unwrap();
    assert_eq!(history.jumps().correct(at(9)), at(69));
}
