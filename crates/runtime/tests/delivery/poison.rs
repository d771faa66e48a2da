//! A destination that refuses messages by closing the connection.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{ManualClock, Reason, Sink, Timestamp, View};
use bridge_runtime::{DeliveryMode, OnFull};
use bridge_runtime_fixture::{Fixture, Setup, SinkReply, name, wait_until};

/// Ends the connection on every message of the topic `bad` while the switch is on.
pub(crate) fn close_on_bad(fixture: &Fixture) -> Arc<AtomicBool> {
    let closing = Arc::new(AtomicBool::new(true));
    let asked = closing.clone();
    fixture.sink().policy(move |message| {
        if message.topic.as_str() == "bad" && asked.load(Ordering::SeqCst) {
            SinkReply::Cut
        } else {
            SinkReply::Accept
        }
    });
    closing
}

/// Waits for a condition, and reconnects whenever the connection has ended.
pub(crate) async fn reconnecting_until(
    fixture: &Fixture,
    what: &str,
    condition: impl Fn() -> bool,
) {
    wait_until(what, || {
        if !fixture.sink().link().is_up() && fixture.binding(0).state == "link_down" {
            fixture.sink().connect();
        }
        condition()
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn i06_a_message_that_closes_the_connection_is_identified_and_the_others_are_delivered() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.source.arrive_many(10, "good");
    fixture.source.arrive("bad");
    fixture.source.arrive_many(500, "good");
    fixture.acknowledges(511).await;
    close_on_bad(&fixture);
    reconnecting_until(&fixture, "the rest flows", || {
        fixture.waiting(0) == (0, 1, 0)
    })
    .await;
    let accepted = fixture.sink().accepted();
    let offers = fixture.sink().offers();
    let tried = offers.iter().filter(|n| **n == 10).count();
    assert_eq!(tried, 4, "once with other messages, and three times alone");
    let mut sorted = accepted.clone();
    sorted.sort_unstable();
    sorted.dedup();
    let expected: Vec<u64> = (0..511).filter(|n| *n != 10).collect();
    assert_eq!(sorted, expected);
    // Only the messages that showed that the connection works were sent before their turn.
    let late = accepted.windows(2).filter(|pair| pair[0] > pair[1]).count();
    assert!(late <= 2, "{accepted:?}");
    let deferred = fixture.view(0, View::Deferred).await;
    let info = deferred[0].deferred.as_ref().unwrap();
    assert_eq!(info.reason, Reason::SuspectedRefusal);
    fixture.ledger_balances(0).await;

    // A reconnect does not retry it, because the message itself may have caused the reconnect. Live
    // traffic continues.
    let connections = fixture.sink().connections();
    fixture.sink().cut();
    fixture.is_in(0, "link_down").await;
    fixture.sink().connect();
    fixture.is_in(0, "live").await;
    fixture.source.arrive("bad");
    fixture.source.arrive("good");
    fixture.acknowledges(513).await;
    wait_until("it lines up", || fixture.waiting(0) == (0, 2, 0)).await;
    assert_eq!(fixture.sink().connections(), connections + 1);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i06_many_messages_that_close_the_connection_do_not_block_the_others() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.source.arrive_many(2_000, "bad");
    fixture.source.arrive_many(100, "good");
    fixture.acknowledges(2_100).await;
    close_on_bad(&fixture);
    reconnecting_until(&fixture, "the rest flows", || {
        fixture.waiting(0) == (0, 2_000, 0)
    })
    .await;
    let accepted = fixture.sink().accepted();
    assert_eq!(accepted, (2_000..2_100).collect::<Vec<_>>());
    assert!(
        fixture.sink().connections() < 10,
        "one message was enough for the whole topic"
    );
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i06_a_live_message_that_closes_the_connection_is_identified() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    close_on_bad(&fixture);
    fixture.go_live().await;
    for n in 0..50 {
        fixture.source.arrive(if n == 20 { "bad" } else { "good" });
    }
    reconnecting_until(&fixture, "the rest flows", || {
        fixture.waiting(0) == (0, 1, 0) && fixture.sink().accepted().len() >= 49
    })
    .await;
    fixture.acknowledges(50).await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn an_outage_does_not_blame_the_first_message_of_the_queue() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.source.arrive("head");
    fixture.source.arrive_many(20, "other");
    fixture.acknowledges(21).await;
    // Every connection ends on its first message, whichever it is.
    fixture.sink().policy(|_| SinkReply::Cut);
    reconnecting_until(&fixture, "many connections", || {
        fixture.sink().connections() >= 60
    })
    .await;
    assert_eq!(fixture.waiting(0), (21, 0, 0));
    assert!(fixture.binding(0).blocked);
    fixture.sink().policy(|_| SinkReply::Accept);
    reconnecting_until(&fixture, "all", || fixture.depth(0) == 0).await;
    assert_eq!(fixture.metric("queue_dead_lettered_total", 0, None), 0);
    assert_eq!(fixture.metric("queue_deferred_total", 0, None), 0);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i06_closes_caused_by_one_binding_are_not_blamed_on_another() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .bindings(2)
        .adjust(|spec| {
            let innocent = spec.name == name("b1");
            spec.sink = name("b0");
            if innocent {
                let topic = bridge_core::Template::parse_topic("innocent/{topic}").unwrap();
                spec.topic = topic;
            }
        })
        .start();
    close_on_bad(&fixture);
    for n in 0..60 {
        fixture
            .source
            .arrive(if n % 20 == 5 { "bad" } else { "good" });
    }
    fixture.acknowledges(60).await;
    wait_until("both are down", || fixture.depth(1) == 60).await;
    reconnecting_until(&fixture, "both flow", || {
        fixture.waiting(0) == (0, 3, 0) && fixture.waiting(1) == (0, 0, 0)
    })
    .await;
    let offers = fixture.sink().offers().len();
    assert!(offers < 60 + 57 + 400, "{offers}");
    fixture.ledger_balances(0).await;
    fixture.ledger_balances(1).await;
}

#[tokio::test(start_paused = true)]
async fn i36_a_small_queue_defers_a_suspected_refusal_and_lets_the_source_go_on() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .queue(2, OnFull::Backpressure)
        .start();
    close_on_bad(&fixture);
    fixture.go_live().await;
    for topic in ["good", "bad", "good", "good", "good"] {
        fixture.source.arrive(topic);
    }
    reconnecting_until(&fixture, "found out", || fixture.waiting(0) == (0, 1, 0)).await;
    reconnecting_until(&fixture, "the rest", || {
        fixture.source.acknowledged().len() == 5
    })
    .await;
    fixture.source.arrive("bad");
    fixture.acknowledges(6).await;
    fixture.waits(0, (0, 2, 0)).await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i06_a_suspected_message_is_tried_once_an_interval_until_its_window_is_over() {
    let clock = Arc::new(ManualClock::new(Timestamp::from_millis(1_764_486_000_000)));
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .clock(&clock)
        .start();
    let closing = close_on_bad(&fixture);
    fixture.source.arrive_many(5, "good");
    fixture.source.arrive("bad");
    fixture.source.arrive_many(5, "good");
    fixture.acknowledges(11).await;
    reconnecting_until(&fixture, "found out", || fixture.waiting(0) == (0, 1, 0)).await;
    reconnecting_until(&fixture, "live", || fixture.binding(0).state == "live").await;
    let tries = || {
        let offers = fixture.sink().offers();
        offers.into_iter().filter(|n| *n == 5).count()
    };
    let before = tries();
    // Other messages are accepted before each attempt. Otherwise the attempt would prove nothing.
    let after = async |passed: Duration| {
        let number = fixture.source.arrive("good");
        reconnecting_until(&fixture, "others are accepted", || {
            fixture.sink().accepted().contains(&number)
        })
        .await;
        clock.advance(passed);
        fixture.source.arrive("good");
    };
    for round in 1..=3 {
        after(Duration::from_secs(120)).await;
        reconnecting_until(&fixture, "tried", || tries() == before + round).await;
        reconnecting_until(&fixture, "live", || fixture.binding(0).state == "live").await;
    }
    // The window of this message is not over when the first one is given up.
    fixture.source.arrive("bad");
    fixture.waits(0, (0, 2, 0)).await;
    after(Duration::from_secs(600)).await;
    reconnecting_until(&fixture, "given up", || fixture.waiting(0).2 == 1).await;
    let dead = fixture.view(0, View::DeadLetters).await;
    let info = dead[0].dead_letter.as_ref().unwrap();
    assert_eq!(info.reason, Reason::SuspectedRefusal);
    assert_eq!(info.attempts, 1 + 3 + 1);
    // The other message of the topic is delivered when the broker accepts it.
    closing.store(false, Ordering::SeqCst);
    reconnecting_until(&fixture, "live", || fixture.binding(0).state == "live").await;
    after(Duration::from_secs(120)).await;
    reconnecting_until(&fixture, "recovered", || fixture.waiting(0) == (0, 0, 1)).await;
    assert_eq!(fixture.metric("queue_deferred_recovered_total", 0, None), 1);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i06_a_good_message_far_behind_many_closing_messages_is_delivered() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.source.arrive_many(9_500, "bad");
    fixture.source.arrive_many(10, "good");
    fixture.acknowledges(9_510).await;
    close_on_bad(&fixture);
    reconnecting_until(&fixture, "the rest flows", || {
        fixture.waiting(0) == (0, 9_500, 0)
    })
    .await;
    let accepted = fixture.sink().accepted();
    assert_eq!(accepted, (9_500..9_510).collect::<Vec<_>>());
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i08_no_message_overtakes_a_suspect_with_the_same_destination_topic() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .adjust(|spec| spec.topic = bridge_core::Template::parse_topic("one").unwrap())
        .start();
    let closing = Arc::new(AtomicBool::new(true));
    let asked = closing.clone();
    fixture.sink().policy(move |message| {
        if &*message.payload == b"2" && asked.load(Ordering::SeqCst) {
            SinkReply::Cut
        } else {
            SinkReply::Accept
        }
    });
    for n in 0..30 {
        fixture
            .source
            .arrive(if n % 2 == 0 { "even" } else { "odd" });
    }
    fixture.acknowledges(30).await;
    reconnecting_until(&fixture, "many connections", || {
        fixture.sink().connections() >= 10
    })
    .await;
    assert_eq!(fixture.sink().accepted(), [0, 1]);
    assert!(fixture.binding(0).blocked);
    closing.store(false, Ordering::SeqCst);
    reconnecting_until(&fixture, "all", || fixture.depth(0) == 0).await;
    assert_eq!(fixture.sink().accepted(), (0..30).collect::<Vec<_>>());
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i06_a_message_left_unanswered_by_a_step_down_is_not_suspected() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.source.arrive_many(10, "good");
    fixture.source.arrive("bad");
    fixture.source.arrive_many(100, "good");
    fixture.acknowledges(111).await;
    let mut left = 8;
    fixture.sink().policy(move |message| {
        if message.topic.as_str() == "bad" && left > 0 {
            left -= 1;
            SinkReply::StepDown
        } else {
            SinkReply::Accept
        }
    });
    reconnecting_until(&fixture, "all is delivered", || {
        fixture.waiting(0) == (0, 0, 0)
    })
    .await;
    let accepted = fixture.sink().accepted();
    assert!(
        accepted.is_sorted(),
        "no message is sent before its turn: {accepted:?}"
    );
    assert_eq!(fixture.sink().connections(), 9);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i06_a_broker_that_closes_on_large_messages_gets_all_others_of_their_topics() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.sink().policy(|message| {
        if message.size() > 2_000 {
            SinkReply::Cut
        } else {
            SinkReply::Accept
        }
    });
    for round in 0..40 {
        for topic in ["a", "b", "c"] {
            fixture.source.arrive_with(topic, |message| {
                if round == 10 {
                    let text = ("large".to_owned(), "x".repeat(4_000));
                    message.properties.user_properties.push(&text.0, &text.1);
                }
            });
        }
    }
    fixture.acknowledges(120).await;
    reconnecting_until(&fixture, "the rest flows", || {
        fixture.waiting(0) == (0, 3, 0)
    })
    .await;
    let mut accepted = fixture.sink().accepted();
    accepted.sort_unstable();
    accepted.dedup();
    let expected: Vec<u64> = (0..120).filter(|n| !(30..33).contains(n)).collect();
    assert_eq!(accepted, expected);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i06_with_a_small_queue_a_burst_of_a_denied_topic_costs_as_much_as_one() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .queue(2, OnFull::Backpressure)
        .start();
    close_on_bad(&fixture);
    fixture.go_live().await;
    fixture.source.arrive("good");
    fixture.source.arrive_many(50, "bad");
    fixture.source.arrive_many(50, "good");
    reconnecting_until(&fixture, "the rest", || {
        fixture.source.acknowledged().len() == 101
    })
    .await;
    let connections = fixture.sink().connections();
    assert!(connections < 10, "{connections}");
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_message_that_is_never_answered_holds_up_no_other() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.source.arrive("silent");
    fixture.source.arrive_many(20, "t");
    fixture.acknowledges(21).await;
    // After such an end of the connection, only one message is sent at a time.
    fixture.sink().policy(|_| SinkReply::Cut);
    fixture.sink().connect();
    wait_until("the cut", || fixture.sink().offered() == 1).await;
    fixture.is_in(0, "link_down").await;
    fixture
        .sink()
        .policy(|message| match message.topic.as_str() {
            "silent" => SinkReply::Hold,
            _ => SinkReply::Accept,
        });
    fixture.sink().connect();
    wait_until("the others", || fixture.sink().accepted().len() == 20).await;
    assert_eq!(fixture.sink().held(), 1);
    assert_eq!(fixture.sink().connections(), 2);
}

#[tokio::test(start_paused = true)]
async fn i36_a_large_value_that_was_deferred_on_suspicion_does_not_replace_a_newer_one() {
    let clock = Arc::new(ManualClock::new(Timestamp::from_millis(1_764_486_000_000)));
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .clock(&clock)
        .start();
    fixture.sink().policy(|message| {
        if message.size() > 2_000 {
            SinkReply::Cut
        } else {
            SinkReply::Accept
        }
    });
    for number in 0..40 {
        fixture
            .source
            .arrive_with(["a", "b"][number % 2], |message| {
                message.retain = true;
                if number == 10 {
                    message
                        .properties
                        .user_properties
                        .push("large", &"x".repeat(4_000));
                }
            });
    }
    fixture.acknowledges(40).await;
    let after_some_time = |waiting| {
        clock.advance(Duration::from_millis(200));
        fixture.source.arrive("b");
        let (_, deferred, dead) = fixture.waiting(0);
        (deferred, dead) == waiting && fixture.sink().accepted().contains(&38)
    };
    reconnecting_until(&fixture, "its topic goes on", || after_some_time((1, 0))).await;
    fixture.sink().policy(|_| SinkReply::Accept);
    clock.advance(Duration::from_secs(240));
    reconnecting_until(&fixture, "it arrives", || after_some_time((0, 0))).await;
    let messages = fixture.sink().messages();
    assert!(
        !messages
            .iter()
            .rfind(|message| message.size() > 2_000)
            .unwrap()
            .retain
    );
}
