use super::*;

const MINUTE: Duration = Duration::from_secs(60);

/// A detector, and the evidence against one message of the topic `t`.
#[derive(Default)]
struct Case(PoisonDetector, PoisonEvidence);

impl Case {
    /// The connection existed for `before`, and ended `after` the probe.
    fn ends(&mut self, before: Duration, after: Duration) -> Option<PoisonCause> {
        let strike = Strike {
            topic: &Topic::parse("t").unwrap(),
            size: 10,
            kind: StrikeKind::Probe,
            connected_at: Duration::ZERO,
            sent_at: before,
            now: before + after,
            retry_interval: 2 * MINUTE,
            retry_window: 15 * MINUTE,
        };
        self.0.strike(&mut self.1, &strike, |_| Duration::ZERO)
    }

    fn ends_at_once(&mut self) -> Option<PoisonCause> {
        self.ends(Duration::ZERO, Duration::ZERO)
    }
}

#[test]
fn i06_the_third_strike_with_others_accepted_in_between_is_a_refusal() {
    let mut case = Case::default();
    assert!(case.0.is_conclusive(&case.1));
    for _ in 0..10 {
        assert_eq!(case.ends_at_once(), None, "an outage");
    }
    assert!(!case.0.is_conclusive(&case.1));
    case.0.accepted(&Topic::parse("other").unwrap(), 10);
    assert!(case.0.is_conclusive(&case.1));
    assert_eq!(
        [case.ends_at_once(), case.ends_at_once()],
        [None, Some(PoisonCause::Topic)]
    );
}

#[test]
fn i06_two_outages_with_a_moment_of_service_between_them_make_no_dead_letter() {
    let mut case = Case::default();
    case.ends_at_once();
    // The suspect is far larger than this message.
    case.0.accepted(&Topic::parse("other").unwrap(), 1);
    for _ in 0..10 {
        assert_eq!(case.ends_at_once(), None);
    }
}

#[test]
fn i06_without_other_traffic_three_closes_of_stable_connections_count_as_a_refusal() {
    let mut case = Case::default();
    case.ends_at_once();
    let stable = (MINUTE, MINUTE / 10);
    let (too_young, too_late) = ((MINUTE / 2, Duration::ZERO), (2 * MINUTE, MINUTE / 4));
    let ends = [stable, too_young, too_late, stable, stable, stable];
    let refused = ends.map(|(before, after)| case.ends(before, after).is_some());
    assert_eq!(refused, [false, false, false, false, true, true]);
}

#[test]
fn after_a_strike_only_messages_like_accepted_ones_need_no_probe() {
    let mut case = Case::default();
    let [known, new] = ["known", "new"].map(|topic| Topic::parse(topic).unwrap());
    case.0.accepted(&known, 10);
    assert!(!case.0.needs_probe(&new, 10));
    case.ends_at_once();
    assert!(case.0.needs_probe(&new, 10) && case.0.needs_probe(&known, 41));
    assert!(!case.0.needs_probe(&known, 40));
    for _ in 0..PROBES_UNTIL_TRUSTED {
        case.0.probe_answered(false);
    }
    assert!(!case.0.needs_probe(&new, 10));
}
