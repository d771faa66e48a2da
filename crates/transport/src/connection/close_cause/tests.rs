use bridge_core::ReasonCode;

use super::CloseCause::*;
use super::*;

const SECOND: Duration = Duration::from_secs(1);
const BARE: &DisconnectReason = &DisconnectReason::ClosedByPeer;

fn in_flight(messages: usize) -> CloseFacts {
    CloseFacts {
        made_progress: true,
        messages,
        ..CloseFacts::default()
    }
}

/// Something other than a message ends 100 connections after `uptime`. Returns their causes.
fn cut(history: &mut CloseHistory, facts: CloseFacts, uptime: Duration) -> Vec<CloseCause> {
    let end = |_| match history.idle_test() {
        test if test > uptime => history.explain(BARE, &CloseFacts::default(), uptime),
        _ => history.explain(BARE, &facts, uptime),
    };
    (0..100).map(end).collect()
}

fn first_suspicion(facts: CloseFacts, uptime: Duration) -> Option<usize> {
    let causes = cut(&mut CloseHistory::default(), facts, uptime);
    causes
        .iter()
        .position(|cause| *cause == SuspectedCollision)
        .map(|index| index + 1)
}

#[test]
fn i36_one_close_has_one_cause_and_the_default_is_the_line() {
    use Unanswered::{AfterAnother, Interrupted, MayHaveBeenSent};
    let says = |code| DisconnectReason::Disconnected((ReasonCode::new(code), None));
    let (now, long_ago) = (Some(Duration::ZERO), Some(SECOND * 3));
    for (reason, facts, expected) in [
        (BARE, in_flight(5), (LineBroke, MayHaveBeenSent)),
        (BARE, in_flight(1), (RefusedMessage, MayHaveBeenSent)),
        (
            BARE,
            CloseFacts {
                requests: 1,
                ..in_flight(0)
            },
            (RefusedRequest, Interrupted),
        ),
        (
            BARE,
            CloseFacts {
                requests: 1,
                ..in_flight(1)
            },
            (LineBroke, Interrupted),
        ),
        (
            BARE,
            CloseFacts {
                refused_filter: now,
                ..in_flight(1)
            },
            (RefusedFilter, AfterAnother),
        ),
        (
            BARE,
            CloseFacts {
                refused_message: now,
                ..in_flight(5)
            },
            (RefusedMessage, AfterAnother),
        ),
        (
            BARE,
            CloseFacts {
                refused_message: long_ago,
                ..in_flight(5)
            },
            (LineBroke, MayHaveBeenSent),
        ),
        (
            &DisconnectReason::KeepAliveTimeout(SECOND),
            in_flight(1),
            (LineBroke, Interrupted),
        ),
        (&says(0x8E), in_flight(1), (Takeover, Interrupted)),
        (&says(0x8B), in_flight(1), (Stated, Interrupted)),
        (&says(0x87), in_flight(1), (RefusedMessage, MayHaveBeenSent)),
    ] {
        assert_eq!(
            (facts.cause(reason), facts.verdict(reason)),
            expected,
            "{reason}: {facts:?}"
        );
    }
}

#[test]
fn i17_a_collision_is_suspected_on_an_idle_line_and_on_a_busy_one() {
    assert_eq!(first_suspicion(in_flight(0), SECOND * 29), Some(3));
    assert_eq!(first_suspicion(in_flight(1), SECOND), Some(17));
    assert_eq!(first_suspicion(in_flight(5), SECOND), Some(17));
    let qos0 = CloseFacts {
        qos0_written: Some(Duration::ZERO),
        ..CloseFacts::default()
    };
    assert_eq!(first_suspicion(qos0, SECOND / 20), Some(11));
}

#[test]
fn cuts_of_a_busy_line_with_some_seconds_between_them_are_no_collision() {
    assert_eq!(first_suspicion(in_flight(5), SECOND * 2), None);
    assert_eq!(first_suspicion(in_flight(0), STABLE_AFTER), None);
}

#[test]
fn i36_a_session_on_a_line_that_flaps_still_publishes_on_every_second_connection() {
    let causes = cut(&mut CloseHistory::default(), in_flight(1), SECOND);
    assert!(causes.windows(2).all(|two| two.contains(&RefusedMessage)));
}

#[test]
fn i06_refusals_are_no_collision_and_cost_few_idle_tests_also_after_a_collision() {
    let mut after_collision = CloseHistory::default();
    cut(&mut after_collision, in_flight(5), SECOND);
    for mut history in [CloseHistory::default(), after_collision] {
        let mut idle = Duration::ZERO;
        for number in 1..1_000 {
            let test = history.idle_test();
            idle += test;
            // Now and then, the broker is slow to close.
            let facts = in_flight(usize::from(number % 4 > 0));
            let cause = history.explain(BARE, &facts, test + SECOND / 20);
            assert_ne!(cause, SuspectedCollision);
        }
        assert!(idle < SECOND * 4, "{idle:?}");
    }
}
