use std::sync::Arc;

use bridge_core::{QoS, RetainedReplay, Topic, TopicFilter};
use bridge_retained::ReplayRule;
use bridge_testkit::TokioClock;

use super::*;

fn wanted(audience: &str) -> DesiredSubscriptions {
    let filter = TopicFilter::parse("v/#").unwrap();
    DesiredSubscriptions {
        audiences: [(filter.to_string(), audience.to_owned())].into(),
        catching_up: [filter].into(),
        ..DesiredSubscriptions::default()
    }
}

fn fetched(skips_forwarded: bool) -> ArrivalPath {
    let rule = ReplayRule {
        skips_forwarded,
        ..ReplayRule::default()
    };
    let replay = RetainedReplay::new(Some(Arc::default()), QoS::AtLeastOnce);
    ArrivalPath::Fetched(replay, rule)
}

/// Plays the events of one topic, and returns whether a catch-up then forwards the payload `a`.
///
/// A letter is a new message with this payload, and `+` or `-` settles or leaves the oldest open one. `B` is a
/// replay of `b` for some bindings. `kill` starts another process, `edit` changes the bindings, and `off` and `on`
/// end and begin the catching up.
fn forwards_a(events: &str, is_exclusive: bool) -> bool {
    let records = SessionRecords {
        all: Arc::default(),
        session: 7,
        clock: Arc::new(TokioClock::new()),
    };
    let mut topics = OneWayTopics::new(&records, is_exclusive);
    topics.set_wanted(&wanted("one"));
    let message = |payload: &str| {
        let mut message = Message::new(Topic::parse("v/1").unwrap(), payload.to_owned());
        message.retain = true;
        message
    };
    let live = ArrivalPath::Regular {
        replay: None,
        is_repeated: false,
        if_unchanged: None,
    };
    let mut open = Vec::new();
    for event in events.split_whitespace() {
        match event {
            "+" | "-" => {
                let receipt: Receipt = open.remove(0);
                if event == "+" {
                    receipt.settled();
                } else {
                    receipt.leave();
                }
            }
            // The open messages of the killed process never end.
            "kill" => topics.start(),
            "edit" => topics.set_wanted(&wanted("two")),
            "off" => topics.set_wanted(&DesiredSubscriptions::default()),
            "on" => topics.set_wanted(&wanted("one")),
            "A" | "B" => drop(topics.receive(&message(&event.to_lowercase()), &fetched(false))),
            payload => match topics.receive(&message(payload), &live) {
                OneWayDecision::Forward(Some(record)) => open.push(record.follow(Receipt::NONE)),
                OneWayDecision::Forward(None) => open.push(Receipt::NONE),
                other => panic!("a new message is {other:?} in {events}"),
            },
        }
    }
    let decision = topics.receive(&message("a"), &fetched(true));
    matches!(decision, OneWayDecision::Forward(_))
}

#[tokio::test(start_paused = true)]
async fn i44_a_catch_up_leaves_out_only_what_all_bindings_have_or_are_getting() {
    for (events, is_forwarded) in [
        ("", true),
        ("a +", false),
        ("a", false),
        ("a -", true),
        ("a + a -", false),
        ("a a - +", false),
        ("a + b +", true),
        ("a + b", true),
        ("a + b -", true),
        ("a + kill", false),
        ("a kill", true),
        ("a + b kill", true),
        ("a b a + + kill", true),
        ("a + A", false),
        ("a + B", true),
        ("a + edit", true),
        ("a + off on", false),
        ("a + off b + on", true),
    ] {
        assert_eq!(forwards_a(events, false), is_forwarded, "{events}");
    }
}

#[tokio::test(start_paused = true)]
async fn i44_a_replica_without_shared_records_trusts_only_those_since_its_takeover() {
    assert!(!forwards_a("a +", true));
    assert!(forwards_a("a + kill", true));
    assert!(!forwards_a("a + kill a +", true));
}
