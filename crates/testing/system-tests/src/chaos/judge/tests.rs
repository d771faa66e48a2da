//! The judge on histories that are written by hand.

use super::*;
use crate::chaos::history::{
    ExportedLetter, ObservedMessage, PublishRecord, StatusSample, digest, payload,
};
use crate::chaos::profile::Node;

const MESSAGES: usize = 60;

fn second(number: usize) -> Duration {
    Duration::from_secs(number as u64)
}

/// Judges a minute with one message a second, each delivered at once, after `change`.
fn judged(scenario: &str, change: impl FnOnce(&mut RunHistory)) -> Judgement {
    let plan: ChaosPlan = scenario.parse().unwrap();
    let mut history = RunHistory {
        faults: plan.faults.clone(),
        ..RunHistory::default()
    };
    history.recovered = Some(history.end_of_faults());
    history.server(Node::Plant).reference = Some((0..MESSAGES).collect());
    for number in 0..MESSAGES {
        let (at, payload) = (second(number), payload(number, 0));
        history
            .trail
            .insert(("up/cloud".to_owned(), digest(&payload)));
        let receipt = ObservedMessage {
            at: Some(at),
            topic: "site/a".to_owned(),
            payload: payload.clone(),
        };
        history.server(Node::Cloud).receipts.push(receipt);
        let sent = PublishRecord {
            at,
            topic: "a".to_owned(),
            payload,
            retain: false,
            acknowledged: true,
        };
        history.server(Node::Plant).published.push(sent);
    }
    change(&mut history);
    judge(&plan, &history)
}

fn failures(scenario: &str, change: impl FnOnce(&mut RunHistory)) -> Vec<Anomaly> {
    judged(scenario, change).failures.into_keys().collect()
}

fn receipts(history: &mut RunHistory) -> &mut Vec<ObservedMessage> {
    &mut history.server(Node::Cloud).receipts
}

#[test]
fn a_perfect_history_needs_no_exception() {
    let judgement = judged("", |_| {});
    assert!(judgement.passed(), "{judgement}");
    assert_eq!(judgement.exceptions, ExceptionCounts::default());
}

#[test]
fn a_loss_is_excused_only_if_the_plain_subscriber_of_a_stock_source_had_one_at_that_time() {
    let lose = |missed| {
        move |history: &mut RunHistory| {
            receipts(history).remove(30);
            history
                .server(Node::Plant)
                .reference
                .as_mut()
                .unwrap()
                .remove(&missed);
        }
    };
    assert_eq!(
        judged("", lose(30))
            .exceptions
            .uses(Exception::SourceQueueOverflow),
        1
    );
    assert_eq!(failures("", lose(40)), [Anomaly::Lost]);
    assert_eq!(failures("source prepared", lose(30)), [Anomaly::Lost]);
}

#[test]
fn a_kill_explains_few_copies_and_only_of_recent_messages() {
    let repeat = |number: usize, copies| {
        move |history: &mut RunHistory| {
            let copy = ObservedMessage {
                at: Some(second(60)),
                ..receipts(history)[number].clone()
            };
            receipts(history).extend(vec![copy; copies]);
        }
    };
    let kill = "at 30s for 1s kill bridge";
    assert_eq!(failures(kill, repeat(30, 2)), []);
    for (number, copies) in [(30, 3), (20, 1), (40, 1)] {
        assert_eq!(failures(kill, repeat(number, copies)), [Anomaly::Doubled]);
    }
}

#[test]
fn a_cut_explains_no_other_order_within_a_topic() {
    let swap = |history: &mut RunHistory| receipts(history).swap(30, 31);
    assert_eq!(
        failures("at 30s for 1s cut cloud", swap),
        [Anomaly::Reordered]
    );
}

#[test]
fn a_wrong_topic_a_wrong_payload_and_an_echo_are_misdelivered() {
    let both = [Anomaly::Lost, Anomaly::Misdelivered];
    assert_eq!(
        failures("", |history| receipts(history)[3].topic.push('x')),
        both
    );
    assert_eq!(
        failures("", |history| receipts(history)[3].payload.push('x')),
        both
    );
    let echo = |history: &mut RunHistory| {
        let own = ObservedMessage {
            topic: "a".to_owned(),
            ..receipts(history)[3].clone()
        };
        history.server(Node::Plant).receipts = vec![own; 2];
    };
    assert_eq!(failures("", echo), [Anomaly::Misdelivered]);
}

#[test]
fn an_acl_explains_no_dead_letter_of_a_permitted_topic() {
    let [route, binding, reason] = ["up", "cloud", "not_authorized"].map(str::to_owned);
    let letter = ExportedLetter {
        route,
        binding,
        reason,
        number: Some(3),
    };
    let found = failures("at 1s for 9s deny cloud", |history| {
        history.dead_letters.push(letter);
    });
    assert_eq!(found, [Anomaly::DeadLettered]);
}

#[test]
fn an_older_retained_value_and_a_gap_in_the_trail_fail() {
    let stale = |history: &mut RunHistory| {
        history.server(Node::Plant).published[4].retain = true;
        history
            .server(Node::Cloud)
            .retained
            .insert("site/a".to_owned(), payload(3, 0));
    };
    assert_eq!(failures("", stale), [Anomaly::WrongRetainedValue]);
    assert_eq!(
        failures("", |history| drop(history.trail.pop_first())),
        [Anomaly::NotInTrail]
    );
}

#[test]
fn an_outage_has_to_be_reported_and_a_slow_recovery_announced() {
    let outage = "at 1s for 20s cut cloud";
    let announce = |wait| {
        move |history: &mut RunHistory| {
            let conditions = vec![("destination_down".to_owned(), second(wait))];
            history.statuses.push(StatusSample {
                at: second(20),
                bridge: Node::Bridge,
                conditions,
            });
            history.recovered = Some(second(80));
        }
    };
    assert_eq!(failures(outage, |_| {}), [Anomaly::Unreported]);
    assert_eq!(failures(outage, announce(1)), [Anomaly::Slow]);
    assert_eq!(failures(outage, announce(59)), []);
    let flapping = "at 1s for 20s flap cloud 2000ms";
    assert_eq!(failures(flapping, announce(59)), [Anomaly::Slow]);
}
