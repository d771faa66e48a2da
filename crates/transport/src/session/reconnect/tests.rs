use std::ops::Range;

use bridge_core::ReasonCode;

use super::CloseCause::*;
use super::*;
use crate::connection::DisconnectReason;
use crate::connection::close_cause::{CloseFacts, CloseHistory};

const SECOND: Duration = Duration::from_secs(1);
const MILLISECOND: Duration = Duration::from_millis(1);
/// The longest delay of a session without a `reconnect` setting.
const LONGEST_BACKOFF: Duration = Duration::from_secs(60);
/// Longer than the shortest delay, a "moment".
const SOON: Duration = Duration::from_millis(21);

/// A policy with the default delays.
fn slow_reconnect() -> ReconnectPolicy {
    ReconnectPolicy::new(Backoff::try_new(SECOND, LONGEST_BACKOFF).unwrap())
}

/// A policy with a very short back-off, so that the delays after takeovers are visible.
fn hasty() -> ReconnectPolicy {
    ReconnectPolicy::new(Backoff::try_new(MILLISECOND, LONGEST_BACKOFF).unwrap())
}

const fn lost(cause: CloseCause, uptime: Duration) -> LostConnection {
    LostConnection {
        cause,
        uptime,
        made_progress: false,
    }
}

/// Ends `times` connections after the time `uptime`. Returns the numbers in the row, and the delays in
/// seconds.
fn ends(
    policy: &mut ReconnectPolicy,
    end: CloseCause,
    uptime: Duration,
    times: u32,
) -> Vec<(u32, u64)> {
    let mut now = SECOND * 10_000;
    let mut seen = Vec::new();
    for _ in 0..times {
        now += uptime;
        let delay = policy.lost(lost(end, uptime), now, 0);
        // Reset the back-off, so that only the delay after takeovers grows.
        policy.failures = 0;
        seen.push((policy.takeovers_in_a_row(), delay.as_secs()));
        now += delay;
    }
    seen
}

// === back-off ===

#[test]
fn delays_grow_from_failure_to_failure() {
    let mut policy = slow_reconnect();
    let delays: Vec<u64> = (0..4)
        .map(|_| policy.failed(true, u32::MAX).as_secs())
        .collect();
    assert_eq!(delays, [1, 2, 4, 8]);
}

#[test]
fn a_connection_that_was_thrown_out_at_once_does_not_begin_anew() {
    let mut policy = slow_reconnect();
    let thrown_out = lost(Stated, SECOND / 20);
    let delays: Vec<u64> = (0..4)
        .map(|_| policy.lost(thrown_out, SECOND, u32::MAX).as_secs())
        .collect();
    assert_eq!(delays, [1, 2, 4, 8]);
}

#[test]
fn a_connection_that_was_of_use_is_made_anew_after_a_moment_and_then_within_a_second() {
    let mut policy = slow_reconnect();
    for _ in 0..5 {
        policy.failed(true, u32::MAX);
    }
    let cut = LostConnection {
        made_progress: true,
        ..lost(LineBroke, SECOND * 5)
    };
    let mut delay = || policy.lost(cut, SECOND, u32::MAX);
    assert!(delay() < SOON);
    assert!((0..100).all(|_| delay() <= SECOND));
}

#[test]
fn a_round_of_all_brokers_counts_as_one_failure() {
    let mut policy = slow_reconnect();
    let mut delays = Vec::new();
    for _ in 0..3 {
        delays.push(policy.failed(false, u32::MAX).as_secs());
        delays.push(policy.failed(true, u32::MAX).as_secs());
    }
    assert_eq!(delays, [1, 1, 1, 2, 2, 4]);
}

#[test]
fn what_failed_before_a_connection_that_has_lived_is_forgotten_however_it_ends() {
    let outage = || {
        let mut policy = slow_reconnect();
        for _ in 0..5 {
            policy.failed(true, u32::MAX);
        }
        policy
    };
    let mut uptime = outage();
    uptime.closed(LASTING_AFTER);
    assert_eq!(uptime.failed(true, u32::MAX), SECOND);
    let mut short = outage();
    short.closed(SECOND);
    assert_eq!(short.failed(true, u32::MAX), SECOND * 32);
}

#[test]
fn fifty_bridges_come_back_neither_as_one_nor_ever_more_slowly() {
    let mut attempts = [0_u32; 3600];
    for bridge in 0..50_u32 {
        let mut policy = slow_reconnect();
        let mut now = Duration::ZERO;
        let mut chance = Chance(bridge.wrapping_mul(2_654_435_761) | 1);
        while now < SECOND * 3600 {
            attempts[usize::try_from(now.as_secs()).unwrap()] += 1;
            let delay = policy.failed(true, chance.next());
            assert!(delay >= SECOND / 2 && delay <= SECOND * 60, "{delay:?}");
            now += delay;
        }
    }
    // At first all bridges try at the same time. Then their attempts spread, to about one a second
    // in total.
    let (first, later) = attempts.split_at(300);
    assert!(first[0] >= 50, "all notice at once: {}", first[0]);
    assert!(later.iter().all(|attempts| *attempts <= 10), "{later:?}");
    let minutes = later.chunks(60).map(|minute| minute.iter().sum::<u32>());
    assert!(
        minutes
            .into_iter()
            .all(|attempts| (40..=110).contains(&attempts))
    );
}

// === sessions that subscribe ===

#[test]
fn an_unreachable_source_is_tried_each_second_and_only_refusals_raise_the_delay() {
    let mut policy = slow_reconnect().subscribing(true);
    for _ in 0..100 {
        assert_eq!(policy.unreachable(true, 0), SECOND / 2);
        assert_eq!(policy.unreachable(true, u32::MAX), SECOND);
    }
    let delays = [(); 6].map(|()| policy.failed(true, u32::MAX).as_secs());
    assert_eq!(delays, [2, 4, 8, 16, 32, 60]);
}

#[test]
fn a_raised_minimum_holds_for_a_source_and_doubles_for_a_destination() {
    let backoff = Backoff::try_new(SECOND * 5, LONGEST_BACKOFF).unwrap();
    for (subscribes, expected) in [(true, [5, 5, 5]), (false, [5, 10, 20])] {
        let mut policy = ReconnectPolicy::new(backoff).subscribing(subscribes);
        let delays = [(); 3].map(|()| policy.unreachable(true, u32::MAX).as_secs());
        assert_eq!(delays, expected);
    }
}

#[test]
fn i17_a_source_waits_long_only_after_takeovers_that_the_broker_reports() {
    for cause in [LineBroke, RefusedMessage, RefusedFilter, SuspectedCollision] {
        let mut policy = slow_reconnect().subscribing(true);
        let mut delay = |end| policy.lost(lost(end, SECOND), SECOND, u32::MAX);
        let delays = [cause; 20].map(&mut delay);
        assert_eq!(delays.iter().max(), Some(&SECOND), "{cause:?}");
        let delays = [Takeover; 8].map(delay);
        assert_eq!((delays[0], delays[7]), (Duration::ZERO, LONGEST_BACKOFF));
    }
}

// === other clients with the same client id ===

#[test]
fn i17_the_first_takeover_costs_nothing_and_each_further_one_doubles_up_to_64_seconds() {
    let seen = ends(&mut hasty(), Takeover, SECOND * 9, 10);
    let delays: Vec<u64> = seen.iter().map(|(_, delay)| *delay).collect();
    assert_eq!(delays, [0, 1, 2, 4, 8, 16, 32, 64, 64, 64]);
    for (number, (finding, _)) in (1..).zip(seen) {
        assert_eq!(finding, number);
    }
}

#[test]
fn i17_thirty_seconds_of_connection_end_the_row_and_less_does_not() {
    let mut policy = hasty();
    ends(&mut policy, Takeover, SECOND, 5);
    policy.closed(MILLISECOND * 29_999);
    let next = ends(&mut policy, Takeover, SECOND, 1);
    assert_eq!(next, [(6, 16)]);
    for by_us in [true, false] {
        let mut policy = policy.clone();
        if by_us {
            policy.closed(STABLE_AFTER);
        } else {
            policy.lost(lost(Stated, STABLE_AFTER), STABLE_AFTER, 0);
        }
        let next = ends(&mut policy, Takeover, SECOND, 1);
        assert_eq!(next[0].0, 1, "{by_us}");
    }
}

#[test]
fn i17_the_delay_is_the_greater_of_penalty_and_back_off_but_at_the_first() {
    let mut policy = ReconnectPolicy::new(Backoff::try_new(SECOND * 4, LONGEST_BACKOFF).unwrap());
    let mut delay = || policy.lost(lost(Takeover, SECOND), SECOND, 0);
    assert_eq!(
        [delay(), delay(), delay()],
        [Duration::ZERO, SECOND * 4, SECOND * 8]
    );
}

#[test]
fn a_takeover_minutes_after_another_is_one_more_of_it_and_hours_after_is_the_first() {
    let mut policy = slow_reconnect();
    let mut taken_over = |at| policy.lost(lost(Takeover, STABLE_AFTER), at, u32::MAX);
    assert_eq!(taken_over(SECOND * 1_000), Duration::ZERO);
    // The other client has reconnected after its delay. It gets some time, so that it can do some
    // work.
    assert_eq!(taken_over(SECOND * 1_064), SECOND);
    assert_eq!(taken_over(SECOND * 5_000), Duration::ZERO);
}

#[test]
fn chance_shortens_a_penalty_by_a_fifth_at_most_and_never_under_a_second() {
    for row in 2..40 {
        let (longest, shortest) = (takeover_delay(row, 0), takeover_delay(row, u32::MAX));
        assert!(longest <= MAX_TAKEOVER_DELAY && shortest >= MIN_TAKEOVER_DELAY);
        assert!(shortest >= longest * 4 / 5, "{row}: {shortest:?}");
        assert!(row == 2 || shortest < longest, "{row}");
    }
    assert_eq!(takeover_delay(1, 0), Duration::ZERO);
    assert_eq!(takeover_delay(u32::MAX, 0), MAX_TAKEOVER_DELAY);
}

#[test]
fn i17_a_suspected_collision_costs_one_to_two_seconds_however_often_it_repeats() {
    for (subscribes, longest) in [(false, SECOND * 3 / 2), (true, SECOND)] {
        let mut policy = slow_reconnect().subscribing(subscribes);
        let mut delay = |random| policy.lost(lost(SuspectedCollision, SECOND), SECOND, random);
        for _ in 0..100 {
            assert_eq!((delay(0), delay(u32::MAX)), (SECOND, longest));
        }
    }
}

#[test]
fn i17_the_reconnect_setting_limits_the_delay_of_a_suspicion_and_not_that_of_a_takeover() {
    let policy = |min, max| ReconnectPolicy::new(Backoff::try_new(min, max).unwrap());
    let delay =
        |min, max| policy(min, max).lost(lost(SuspectedCollision, SECOND), SECOND, u32::MAX);
    assert_eq!(delay(MILLISECOND, SECOND / 5), SECOND / 5);
    assert_eq!(delay(SECOND * 5, LONGEST_BACKOFF), SECOND * 5);
    let seen = ends(&mut policy(MILLISECOND, SECOND / 5), Takeover, SECOND, 9);
    assert_eq!(seen[8].1, 64);
}

#[test]
fn i36_suspected_collisions_lengthen_no_later_delay() {
    let mut policy = slow_reconnect();
    for _ in 0..50 {
        policy.lost(lost(SuspectedCollision, SECOND), SECOND, u32::MAX);
    }
    let after = |cause| policy.clone().lost(lost(cause, SECOND), SECOND, u32::MAX);
    assert_eq!((after(Takeover), after(Stated)), (Duration::ZERO, SECOND));
    assert_eq!(policy.failed(true, u32::MAX), SECOND);
}

#[test]
fn i17_a_close_without_a_reason_neither_extends_nor_ends_a_row_of_takeovers() {
    let mut policy = hasty();
    ends(&mut policy, Takeover, SECOND, 4);
    let bare = ends(&mut policy, SuspectedCollision, SECOND, 2);
    assert_eq!(bare, [(4, 1), (4, 1)]);
    let again = ends(&mut policy, Takeover, SECOND, 1);
    assert_eq!(again, [(5, 8)]);
}

#[test]
fn i17_two_connections_that_were_cut_do_not_make_a_first_takeover_cost_anything() {
    let mut policy = hasty();
    ends(&mut policy, LineBroke, SECOND, 2);
    let first = ends(&mut policy, Takeover, SECOND, 1);
    assert_eq!(first, [(1, 0)]);
}

#[test]
fn a_broker_that_restarts_again_and_again_lengthens_no_delay() {
    let mut policy = slow_reconnect();
    for _ in 0..20 {
        let delay = policy.lost(lost(LineBroke, SECOND), SECOND, u32::MAX);
        assert!(delay < SOON, "{delay:?}");
        assert_eq!(policy.failed(true, u32::MAX), SECOND);
    }
}

#[test]
fn i06_hundreds_of_denied_topics_are_found_out_fast_and_a_row_without_end_is_slowed() {
    let mut policy = ReconnectPolicy::new(Backoff::try_new(SECOND, SECOND * 60).unwrap());
    let refusal = LostConnection {
        made_progress: true,
        ..lost(RefusedMessage, MILLISECOND * 5)
    };
    let seen: Vec<_> = (0..2_000)
        .map(|_| policy.lost(refusal, SECOND, u32::MAX))
        .collect();
    let (fast, slow) = seen.split_at(1_000);
    assert!(fast.iter().all(|delay| *delay <= MILLISECOND * 20));
    assert!(slow.iter().all(|delay| *delay == SHORT_LIVED_DELAY));
}

#[test]
fn i06_connections_that_end_on_refusals_are_made_anew_after_a_moment() {
    let mut policy = slow_reconnect();
    for useful in [true, false].repeat(100) {
        let refused = LostConnection {
            made_progress: useful,
            ..lost(RefusedMessage, MILLISECOND * 50)
        };
        let delay = policy.lost(refused, SECOND, u32::MAX);
        assert!(delay < SOON, "{delay:?}");
    }
    // If the broker never accepts anything, the delays grow.
    let refused = lost(RefusedMessage, MILLISECOND * 5);
    let delays: Vec<_> = (0..9)
        .map(|_| policy.lost(refused, SECOND, u32::MAX).as_secs())
        .collect();
    assert_eq!(delays, [0, 1, 2, 4, 8, 16, 32, 60, 60]);
}

#[test]
fn i06_an_outage_does_not_slow_down_what_refusals_need_afterwards() {
    let mut policy = slow_reconnect();
    for _ in 0..10 {
        policy.failed(true, u32::MAX);
    }
    let refused = lost(RefusedMessage, MILLISECOND * 10);
    for _ in 0..3 {
        assert!(policy.lost(refused, SECOND, u32::MAX) < SOON);
    }
}

#[test]
fn i36_cuts_that_look_like_refusals_do_not_lengthen_the_back_off() {
    let mut policy = slow_reconnect();
    for _ in 0..4 {
        policy.lost(lost(RefusedMessage, SECOND), SECOND, u32::MAX);
    }
    assert_eq!(policy.failed(true, u32::MAX), SECOND);
}

// === two replicas with one client id ===

/// The cause of a close of an idle connection, if the broker says 0x8E or nothing.
fn explain(closes: &mut CloseHistory, end: CloseCause, uptime: Duration) -> CloseCause {
    let reason = match end {
        Takeover => DisconnectReason::Disconnected((ReasonCode::new(0x8E), None)),
        _ => DisconnectReason::ClosedByPeer,
    };
    closes.explain(&reason, &CloseFacts::default(), uptime)
}

/// xorshift
struct Chance(u32);

impl Chance {
    fn next(&mut self) -> u32 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 17;
        self.0 ^= self.0 << 5;
        self.0
    }
}

/// One of the replicas, with the default delays.
struct Replica {
    reconnect: ReconnectPolicy,
    /// When the replica connects next; `None` while it is connected or stopped.
    due: Option<Duration>,
    connects: Vec<Duration>,
    /// How long the replica was connected in total.
    held: Duration,
    closes: CloseHistory,
    findings: Vec<CloseCause>,
    longest_delay: Duration,
}

impl Replica {
    fn new(due: Duration) -> Self {
        Self {
            reconnect: slow_reconnect(),
            due: Some(due),
            connects: Vec::new(),
            held: Duration::ZERO,
            closes: CloseHistory::default(),
            findings: Vec::new(),
            longest_delay: Duration::ZERO,
        }
    }

    fn connects(&mut self, now: Duration) {
        self.due = None;
        self.connects.push(now);
    }

    fn thrown_out(&mut self, end: CloseCause, now: Duration, chance: &mut Chance) {
        let since = *self.connects.last().unwrap();
        let uptime = now.saturating_sub(since);
        self.held += uptime;
        let finding = explain(&mut self.closes, end, uptime);
        let delay = self
            .reconnect
            .lost(lost(finding, uptime), now, chance.next());
        self.findings.push(finding);
        self.longest_delay = self.longest_delay.max(delay);
        // Connecting takes some time.
        self.due = Some(now + delay + MILLISECOND * 5);
    }

    fn within(&self, span: &Range<Duration>) -> usize {
        self.connects.iter().filter(|at| span.contains(*at)).count()
    }
}

/// How a broker ends a connection after a takeover.
type Manner = fn(&mut Chance) -> CloseCause;

/// Simulates two replicas at one broker until `until`. The second replica starts at `start`.
fn collide(seed: u32, start: Duration, until: Duration, manner: Manner) -> [Replica; 2] {
    let mut replicas = [Replica::new(Duration::ZERO), Replica::new(start)];
    let mut chance = Chance(seed.wrapping_mul(2_654_435_761) | 1);
    loop {
        let first = |replica: &Replica| replica.due.unwrap_or(Duration::MAX);
        let comes = usize::from(first(&replicas[1]) < first(&replicas[0]));
        let now = first(&replicas[comes]);
        if now >= until {
            for replica in replicas.iter_mut().filter(|replica| replica.due.is_none()) {
                replica.held += until.saturating_sub(*replica.connects.last().unwrap());
            }
            return replicas;
        }
        replicas[comes].connects(now);
        let other = &mut replicas[1 - comes];
        if other.due.is_none() {
            other.thrown_out(manner(&mut chance), now, &mut chance);
        }
    }
}

const SAYS_IT: Manner = |_| Takeover;
const ONLY_CLOSES: Manner = |_| LineBroke;
const IS_HEARD_NOW_AND_THEN: Manner = |chance| {
    if chance.next().is_multiple_of(3) {
        Takeover
    } else {
        LineBroke
    }
};

#[test]
fn i17_two_replicas_that_collide_for_five_minutes_reconnect_seldom_and_both_go_on() {
    const FIVE_MINUTES: Duration = Duration::from_secs(300);
    // The most connects of one replica in five minutes, and in one minute.
    for (what, manner, in_all, in_a_minute) in [
        ("says it", SAYS_IT, 12, 8),
        ("only closes", ONLY_CLOSES, 150, 30),
        ("is heard now and then", IS_HEARD_NOW_AND_THEN, 150, 30),
    ] {
        let (mut most, mut least_held) = (0, FIVE_MINUTES);
        for seed in 0..500 {
            let start = SECOND * (seed % 90);
            let end = start + FIVE_MINUTES;
            let replicas = collide(seed, start, end, manner);
            let mut held = Duration::ZERO;
            for replica in &replicas {
                let connects = replica.within(&(start..end));
                assert!(connects <= in_all, "{what}, {seed}: {connects}");
                most = most.max(connects);
                least_held = least_held.min(replica.held);
                held += replica.held;
                for at in &replica.connects {
                    let minute = replica.within(&(*at..*at + SECOND * 60));
                    assert!(
                        minute <= in_a_minute,
                        "{what}, {seed}: {minute} from {at:?}"
                    );
                }
                assert!(
                    replica.longest_delay <= MAX_TAKEOVER_DELAY,
                    "{what}, {seed}"
                );
            }
            let findings = replicas.iter().flat_map(|replica| &replica.findings);
            let told = findings.filter(|finding| finding.is_collision());
            let told = told.count();
            assert!(told >= 5, "{what}, {seed}: {told}");
            // One of the replicas is connected nearly all the time.
            assert!(
                held >= start + FIVE_MINUTES * 8 / 10,
                "{what}, {seed}: {held:?}"
            );
        }
        println!("{what}: at most {most} connects of one; connected for {least_held:?} at least");
        assert!(least_held >= SECOND * 10, "{what}: {least_held:?}");
    }
}

/// The times at which a session connects within an hour, if the broker ends each connection after
/// 50 ms in this way.
fn connects(end: CloseCause, backoff: Backoff, random: fn(u32) -> u32) -> Vec<Duration> {
    let mut reconnect = ReconnectPolicy::new(backoff);
    let mut closes = CloseHistory::default();
    let (mut now, mut connects) = (Duration::ZERO, Vec::new());
    while now < SECOND * 3_600 {
        connects.push(now);
        let uptime = MILLISECOND * 50;
        now += uptime;
        let random = random(u32::try_from(connects.len()).unwrap());
        now += reconnect.lost(lost(explain(&mut closes, end, uptime), uptime), now, random);
    }
    connects
}

#[test]
fn i17_takeovers_allow_8_connects_a_minute_and_bare_closes_about_one_a_second() {
    let slow_reconnect = Backoff::try_new(SECOND, LONGEST_BACKOFF).unwrap();
    let hasty = Backoff::try_new(MILLISECOND * 20, MILLISECOND * 200).unwrap();
    let cases = [
        (Takeover, slow_reconnect, 8),
        // This holds for every back-off setting.
        (Takeover, hasty, 8),
        (LineBroke, slow_reconnect, 60),
    ];
    // The shortest random delays, the longest ones, and some in between.
    let chances: [fn(u32) -> u32; 3] = [|_| 0, |_| u32::MAX, |n| n.wrapping_mul(2_654_435_761)];
    for (end, backoff, most) in cases {
        for random in chances {
            let connects = connects(end, backoff, random);
            for (first, at) in connects.iter().enumerate() {
                let minute = |other: &&Duration| **other < *at + SECOND * 60;
                let count = connects[first..].iter().take_while(minute).count();
                assert!(
                    count <= most,
                    "{end:?}, {backoff:?}: {count} from {at:?} on"
                );
            }
        }
    }
}

#[test]
fn i17_when_one_replica_stops_the_other_is_there_within_its_penalty() {
    for (what, manner, longest) in [
        ("says it", SAYS_IT, MAX_TAKEOVER_DELAY),
        ("only closes", ONLY_CLOSES, SECOND * 2 + SOON),
        (
            "is heard now and then",
            IS_HEARD_NOW_AND_THEN,
            MAX_TAKEOVER_DELAY,
        ),
    ] {
        for seed in 0..200 {
            let until = SECOND * (20 + seed);
            let [a, b] = collide(seed, SECOND * 5, until, manner);
            for replica in [a, b] {
                let waits = replica.due.map(|due| due.saturating_sub(until));
                assert!(waits <= Some(longest), "{what}, {seed}: {waits:?}");
            }
        }
    }
}

#[test]
fn i37_only_a_minute_of_handshakes_in_a_row_slows_the_attempts_down() {
    let mut policy = slow_reconnect();
    let delays = [0, 30, 60, 70, 3_600].map(|at| policy.spent_handshake(SECOND * at).as_secs());
    assert_eq!(delays, [0, 0, 10, 10, 0]);
}
