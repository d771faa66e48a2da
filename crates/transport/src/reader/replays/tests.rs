use bridge_core::Topic;

use super::*;

const NOW: Duration = Duration::from_secs(100);

fn all() -> Subscription {
    Subscription {
        filter: TopicFilter::parse("#").unwrap(),
        qos: QoS::AtLeastOnce,
        no_local: false,
    }
}

fn one_binding() -> Arc<[BindingKey]> {
    Arc::new(["route/binding".parse().unwrap()])
}

/// Who gets each message of `text`, which is a list of topic, payload and QoS as in `a=x/0`. A
/// `d` behind it is the DUP flag, and a `|` stands for the PINGRESP.
fn receivers(tracker: &mut ReplayTracker, text: &str) -> String {
    let mut all = Vec::new();
    for word in text.split(' ') {
        let Some((topic, rest)) = word.split_once('=') else {
            tracker.ping_answered();
            all.push("|");
            continue;
        };
        let (rest, dup) = (rest.trim_end_matches('d'), rest.ends_with('d'));
        let (payload, qos) = rest.split_once('/').unwrap();
        let mut message = Message::new(Topic::parse(topic).unwrap(), payload.to_owned());
        (message.retain, message.qos) = (true, QoS::from_u8(qos.parse().unwrap()).unwrap());
        all.push(
            match tracker.classify(&message, dup, NOW).map(|it| it.bindings) {
                None => "live",
                Some(None) => "all",
                Some(Some(bindings)) if bindings.is_empty() => "none",
                Some(Some(_)) => "one",
            },
        );
    }
    all.join(" ")
}

fn fetching(protocol: Protocol, bridge_bit: bool) -> ReplayTracker {
    let mut tracker = ReplayTracker::new(protocol, bridge_bit);
    tracker.request(&all(), Some(one_binding()), true);
    assert_eq!(receivers(&mut tracker, "z=0/0"), "live");
    tracker.subscribed(true, NOW);
    tracker
}

#[test]
fn a_live_retained_message_amid_a_replay_stays_live() {
    let got = receivers(
        &mut fetching(Protocol::V5, false),
        "a=1/0 b=1/1 a=1/0 | c=1/0",
    );
    assert_eq!(got, "one live live | live");
}

#[test]
fn with_the_bridge_bit_only_the_second_copies_in_their_order_are_left_out() {
    let sent = "a=1/0 q=1/0 b=1/0 c=1/0 q=1/0 | b=1/1 a=1/1 b=1/1 a=1/1 c=1/1";
    let got = receivers(&mut fetching(Protocol::V311, true), sent);
    assert_eq!(got, "one one one one none | live none none live live");
    // A live message that waits before the copies has the value of the first one.
    let sent = "a=1/0 b=1/0 c=1/0 | a=1/1 x=1/1 a=1/1 b=1/1 c=1/1";
    let got = receivers(&mut fetching(Protocol::V311, true), sent);
    assert_eq!(got, "one one one | none live live none none");
}

#[test]
fn behind_a_backlog_a_live_message_is_not_taken_for_a_second_copy() {
    for (no_local, backlog, sent, expected) in [
        (false, 1, "| a=1/1 b=1/1", "| live live"),
        (false, 1, "a=1/1 | b=1/1", "none | none"),
        (true, 1, "| a=1/1 b=1/1", "| none none"),
        (true, USUAL_QUEUE_LIMIT - 3, "| a=1/1 b=1/1", "| live live"),
    ] {
        let mut tracker = ReplayTracker::new(Protocol::V311, true);
        for _ in 0..backlog {
            receivers(&mut tracker, "z=1/1");
        }
        let asked = Subscription { no_local, ..all() };
        tracker.request(&asked, Some(Arc::default()), true);
        tracker.subscribed(true, NOW);
        assert_eq!(receivers(&mut tracker, "a=1/0 b=1/0"), "none none");
        assert_eq!(
            receivers(&mut tracker, sent),
            expected,
            "{no_local} {backlog}"
        );
    }
}

#[test]
fn second_copies_are_recognised_after_a_cut_amid_them() {
    let mut tracker = fetching(Protocol::V311, true);
    receivers(&mut tracker, "a=1/0 b=1/0 c=1/0 | a=1/1 b=1/1");
    tracker.disconnected(NOW);
    tracker.connected(NOW);
    let got = receivers(&mut tracker, "z=1/1d b=1/1d c=1/1d b=2/1 b=1/1d");
    assert_eq!(got, "live none none live live");
}

#[test]
fn the_rest_of_an_interrupted_replay_is_not_taken_for_a_needless_one() {
    for (had_messages, expected) in [(true, "live"), (false, "none")] {
        let mut tracker = ReplayTracker::new(Protocol::V311, false);
        assert_eq!(receivers(&mut tracker, "a=1/1"), "live");
        if !had_messages {
            tracker.disconnected(NOW);
        }
        tracker.request(&all(), Some(Arc::default()), false);
        tracker.subscribed(had_messages, NOW);
        assert_eq!(receivers(&mut tracker, "b=1/1"), expected);
    }
}

#[test]
fn a_request_amid_an_earlier_replay_takes_no_value_from_other_bindings() {
    for (is_drained, expected) in [(false, "live"), (true, "one")] {
        let mut tracker = ReplayTracker::new(Protocol::V311, false);
        tracker.request(&all(), None, false);
        tracker.subscribed(false, NOW);
        assert_eq!(receivers(&mut tracker, "a=1/1"), "all");
        if is_drained {
            tracker.drained();
        }
        tracker.request(&all(), Some(one_binding()), false);
        tracker.subscribed(true, NOW);
        assert_eq!(receivers(&mut tracker, "b=1/1"), expected);
    }
}

#[test]
fn i28_a_ping_that_is_answered_before_the_suback_is_not_awaited() {
    let mut tracker = ReplayTracker::new(Protocol::V311, true);
    tracker.request(&all(), Some(one_binding()), true);
    tracker.ping_answered();
    tracker.subscribed(false, NOW);
    assert!(!tracker.awaits_ping());
    assert_eq!(receivers(&mut tracker, "a=1/0 b=1/1"), "live live");
}

#[test]
fn the_rest_of_an_earlier_replay_keeps_its_receivers() {
    let mut tracker = ReplayTracker::new(Protocol::V311, false);
    tracker.request(&all(), None, false);
    tracker.subscribed(false, NOW);
    tracker.request(&all(), Some(one_binding()), true);
    tracker.subscribed(true, NOW);
    let got = receivers(&mut tracker, "a=1/0 b=1/0 | b=1/1 a=1/1 b=1/1");
    assert_eq!(got, "one one | none none all");

    let mut tracker = fetching(Protocol::V311, true);
    receivers(&mut tracker, "a=1/0 b=1/0 | a=1/1");
    tracker.request(&all(), Some(one_binding()), true);
    tracker.subscribed(true, NOW);
    let got = receivers(&mut tracker, "a=1/0 b=1/0 | b=1/1 a=1/1 b=1/1 b=1/1");
    assert_eq!(got, "one one | none none none live");
}

#[test]
fn a_replay_that_may_be_cut_is_completed_without_duplicates() {
    let mut tracker = ReplayTracker::new(Protocol::V5, false);
    tracker.request(&all(), None, false);
    tracker.subscribed(false, NOW);
    for number in 0..USUAL_QUEUE_LIMIT {
        assert!(tracker.maybe_cut().is_none());
        receivers(&mut tracker, &format!("{number}=1/1"));
    }
    for sent in ["0=1/0 1=2/0 a=1/0", "a=1/0 2=2/0 b=1/0"] {
        assert!(tracker.maybe_cut().is_some());
        tracker.request(&all(), None, true);
        tracker.subscribed(true, NOW);
        assert_eq!(receivers(&mut tracker, sent), "none all all");
        tracker.disconnected(NOW);
    }
}
