//! "Where is my message?": searching for messages, and what an operator can do with a waiting
//! message.

use std::sync::Arc;
use std::time::Duration;

use bridge_control::{
    EntryId, EntryOutcome, FoundPage, MessageFilter, MessageState, RedriveOptions, RedriveVerdict,
    Selection,
};
use bridge_core::{Template, TopicFilter, TopicSearch};
use bridge_runtime::{DeliveryMode, OfflineRuntime, OnFull};

use bridge_runtime_fixture::{Setup, SinkReply, key, wait_until};
use bridge_testkit::TokioClock;
use tokio::time::{sleep, timeout};

use crate::controlled::{Controlled, StartControlled as _};

/// How long to wait for an expected event.
const TIMEOUT: Duration = Duration::from_secs(30);
const MODE: DeliveryMode = DeliveryMode::StoreAndForward;

fn of(topic: &str) -> MessageFilter {
    let mut filter = MessageFilter::default();
    filter.which.topics = TopicFilter::parse(topic).unwrap().into();
    filter
}

/// All pages of a search in one page.
async fn found(fixture: &Controlled, filter: &MessageFilter) -> FoundPage {
    let control = fixture.control();
    let mut all = control.find(filter, 100, None).await.unwrap();
    while let Some(next) = all.next {
        let page = control.find(filter, 100, Some(&next)).await.unwrap();
        all.messages.extend(page.messages);
        all.next = page.next;
    }
    all
}

/// The first message of a topic in the store. The store counts a message before it can be read.
async fn entry_of(fixture: &Controlled, topic: &str) -> EntryId {
    let entry = async {
        loop {
            let page = found(fixture, &of(topic)).await;
            let first = page.messages.first();
            if let Some(entry) = first.and_then(|found| found.place.entry()) {
                return entry.clone();
            }
            sleep(Duration::from_millis(1)).await;
        }
    };
    timeout(TIMEOUT, entry).await.unwrap()
}

/// Where the messages of a topic are, in words and without times.
async fn places(fixture: &Controlled, topic: &str) -> Vec<String> {
    let page = found(fixture, &of(topic)).await;
    let words = |text: String| {
        let words = text.split(' ');
        let words = words.filter(|word| !word.starts_with("20"));
        words.collect::<Vec<_>>().join(" ")
    };
    let places = page.messages.iter();
    places.map(|found| words(found.place.to_string())).collect()
}

#[tokio::test(start_paused = true)]
async fn i30_each_message_is_found_where_it_is() {
    let fixture = Setup::new(MODE).start_controlled();
    fixture
        .sink()
        .policy(|message| match message.topic.as_str() {
            "denied" => SinkReply::Refuse(0x87),
            "invalid" => SinkReply::Refuse(0x99),
            _ => SinkReply::Accept,
        });
    fixture.go_live().await;
    fixture.source.arrive("good");
    fixture.source.arrive("invalid");
    fixture.acknowledges(2).await;
    fixture.sink().cut();
    fixture.source.arrive("denied");
    fixture.source.arrive("denied");
    fixture.source.arrive_with("short", |message| {
        message.properties.message_expiry = Some(0);
    });
    fixture.acknowledges(5).await;
    fixture.waits(0, (3, 0, 1)).await;
    let queued = places(&fixture, "denied").await;
    assert!(
        queued[0].starts_with("queued, the next one to be sent; destination b0 is not connected")
    );
    assert!(queued[1].starts_with("queued behind 1 other; destination b0"));
    fixture.sink().connect();
    fixture.waits(0, (0, 2, 1)).await;
    // The next message of the topic is not offered.
    fixture.sink().cut();
    fixture.source.arrive("denied");
    fixture.acknowledges(6).await;
    fixture.sink().connect();
    fixture.waits(0, (0, 3, 1)).await;
    fixture.control().pause(&key("b0")).unwrap();
    fixture.source.arrive("good");
    fixture.acknowledges(7).await;

    let good = places(&fixture, "good").await;
    let paused = "queued, the next one to be sent; an operator has paused";
    assert!(good[0].starts_with(paused), "{good:?}");
    assert!(good[1].starts_with("delivered after "), "{good:?}");
    let denied = places(&fixture, "denied").await;
    assert!(denied[0].starts_with("deferred until"), "{denied:?}");
    assert!(
        denied[2].starts_with("waits behind an older deferred message"),
        "{denied:?}"
    );
    let invalid = places(&fixture, "invalid").await;
    assert_eq!(
        invalid.len(),
        1,
        "the trail must not add it again: {invalid:?}"
    );
    assert!(
        invalid[0].ends_with("since payload_format_invalid, “because”"),
        "{invalid:?}"
    );
    assert_eq!(
        places(&fixture, "short").await,
        ["dropped the message had expired"]
    );
    assert_eq!(places(&fixture, "never").await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn i30_a_search_goes_on_where_it_ended_and_shows_each_message_once() {
    let fixture = Setup::new(MODE).bindings(2).start_controlled();
    fixture.go_live().await;
    fixture.source.arrive_many(500, "t");
    fixture.acknowledges(500).await;
    fixture.sinks[0].cut();
    fixture.source.arrive_many(500, "t");
    fixture.acknowledges(1_000).await;
    let control = fixture.control();
    let (mut cursor, mut seen) = (None, Vec::new());
    loop {
        let page = control.find(&of("t"), 7, cursor.as_ref()).await.unwrap();
        assert!(page.messages.len() <= 7);
        seen.extend(
            page.messages
                .iter()
                .map(|found| (found.id, found.binding.clone())),
        );
        // Clients receive the cursor as text.
        cursor = page.next.map(|next| next.to_string().parse().unwrap());
        if cursor.is_none() {
            break;
        }
    }
    assert_eq!(seen.len(), 2_000);
    seen.sort();
    seen.dedup();
    assert_eq!(seen.len(), 2_000);
    let mut delivered = of("t");
    delivered.state = Some(MessageState::Delivered);
    let page = control.find(&delivered, 10_000, None).await.unwrap();
    assert_eq!(page.messages.len(), 1_500);
}

#[tokio::test(start_paused = true)]
async fn i30_many_dead_letters_do_not_hide_a_delivered_message() {
    let fixture = Setup::new(MODE).stopped_clock().start_controlled();
    fixture.go_live().await;
    fixture.source.arrive("t");
    fixture.acknowledges(1).await;
    fixture.sink().policy(|_| SinkReply::Refuse(0x99));
    fixture.source.arrive_many(60, "t");
    fixture.waits(0, (0, 0, 60)).await;
    fixture.ledger_balances(0).await;
    let control = fixture.control();
    let page = control.find(&of("t"), 10, None).await.unwrap();
    assert_eq!(page.messages.len(), 10);
    let last = page.messages.last().unwrap();
    assert_eq!(last.place.state(), MessageState::Delivered);
}

#[tokio::test(start_paused = true)]
async fn i30_a_dead_letter_is_found_by_its_topic_at_the_destination_without_the_configuration() {
    let template = Template::parse_topic("plants/{topic}").unwrap();
    let setup = Setup::new(MODE).adjust(move |spec| spec.topic = template.clone());
    let fixture = setup.start_controlled();
    fixture.sink().policy(|_| SinkReply::Refuse(0x99));
    fixture.go_live().await;
    fixture.source.arrive("t");
    entry_of(&fixture, "t").await;
    let (store, clock) = (fixture.store.clone(), Arc::new(TokioClock::new()));
    let at_rest = OfflineRuntime::open(&[], store, clock, fixture.trail.clone()).unwrap();
    let controller = bridge_control::Controller::new(at_rest.handle().clone());
    for topic in ["t", "plants/t"] {
        let page = controller
            .control()
            .find(&of(topic), 10, None)
            .await
            .unwrap();
        assert_eq!(page.messages.len(), 1, "{topic}");
        let place = &page.messages[0].place;
        assert_eq!(place.state(), MessageState::DeadLetter);
        assert!(place.entry().is_some());
    }
}

#[tokio::test(start_paused = true)]
async fn i30_a_message_that_moves_on_during_a_search_is_not_left_out() {
    let fixture = Setup::new(MODE).start_controlled();
    fixture.source.arrive_many(1_000, "t");
    fixture.acknowledges(1_000).await;
    let control = fixture.control();
    let mut seen = std::collections::HashSet::new();
    let mut page = control.find(&of("t"), 100, None).await.unwrap();
    assert_eq!(page.messages.len(), 100);
    fixture.sink().connect();
    fixture.waits(0, (0, 0, 0)).await;
    loop {
        seen.extend(page.messages.iter().map(|found| found.id));
        let Some(next) = page.next else { break };
        page = control.find(&of("t"), 100, Some(&next)).await.unwrap();
    }
    assert_eq!(seen.len(), 1_000);
}

#[tokio::test(start_paused = true)]
async fn i30_an_id_finds_the_message_through_all_its_redrives() {
    let fixture = Setup::new(MODE).start_controlled();
    fixture.sink().policy(|_| SinkReply::Refuse(0x99));
    fixture.go_live().await;
    fixture.source.arrive("t");
    fixture.source.arrive("other");
    fixture.waits(0, (0, 0, 2)).await;
    let mut first = of("t");
    first.which.ids = vec![found(&fixture, &first).await.messages[0].id];
    first.which.topics = TopicSearch::default();
    let control = fixture.control();
    for redrives in 1..=3 {
        if redrives == 3 {
            fixture.sink().policy(|_| SinkReply::Accept);
        }
        let entry = entry_of(&fixture, "t").await;
        let options = RedriveOptions {
            wait: Some(Duration::from_secs(20)),
            ..RedriveOptions::default()
        };
        let results = control.redrive(Selection::Ids(vec![entry]), options).await;
        assert!(matches!(
            results.unwrap()[0].outcome,
            EntryOutcome::Moved { .. }
        ));
        let page = found(&fixture, &first).await;
        assert_eq!(page.messages.len(), redrives + 1);
    }
    let states = found(&fixture, &first).await.messages;
    assert_eq!(states[0].place.state(), MessageState::Delivered);
    first.state = Some(MessageState::DeadLetter);
    let dead = found(&fixture, &first).await.messages;
    assert!(dead.is_empty(), "all were redriven: {dead:?}");
}

#[tokio::test(start_paused = true)]
async fn i30_a_search_with_page_size_one_finds_all_messages() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .queue(1, OnFull::Backpressure)
        .start_controlled();
    fixture.go_live().await;
    fixture.source.arrive("t");
    fixture.acknowledges(1).await;
    fixture.waits(0, (0, 0, 0)).await;
    fixture.sink().cut();
    fixture.source.arrive_many(2, "t");
    fixture.acknowledges(2).await;
    wait_until("it is held", || fixture.binding(0).open == 1).await;
    let control = fixture.control();
    let one = control.find(&of("t"), 1, None).await.unwrap();
    let other = control.find(&of("t"), 1, one.next.as_ref()).await.unwrap();
    let last = control
        .find(&of("t"), 1, other.next.as_ref())
        .await
        .unwrap();
    let states = [&one, &other, &last].map(|page| page.messages[0].place.state());
    assert_eq!(
        states,
        [
            MessageState::InProgress,
            MessageState::Queued,
            MessageState::Delivered
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn messages_that_are_held_in_memory_are_found_page_by_page() {
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .queue(1, OnFull::Backpressure)
        .bindings(2)
        .start_controlled();
    fixture.source.arrive_many(60, "t");
    let control = fixture.control();
    let expected = async {
        while found(&fixture, &of("t")).await.messages.len() < 120 {
            sleep(Duration::from_millis(1)).await;
        }
    };
    timeout(TIMEOUT, expected).await.unwrap();
    wait_until("all but the first are held", || {
        (0..2).all(|n| fixture.binding(n).open == 59)
    })
    .await;
    let (mut cursor, mut seen) = (None, Vec::new());
    loop {
        let page = control.find(&of("t"), 7, cursor.as_ref()).await.unwrap();
        assert!(page.messages.len() <= 7);
        let found = page.messages.iter();
        seen.extend(found.map(|found| (found.id, found.binding.clone())));
        cursor = page.next;
        if cursor.is_none() {
            break;
        }
    }
    let count = seen.len();
    seen.sort();
    seen.dedup();
    assert_eq!((count, seen.len()), (120, 120));
}

#[tokio::test(start_paused = true)]
async fn every_caller_that_gives_up_a_message_gets_the_outcome() {
    let fixture = Setup::new(MODE).start_controlled();
    fixture.source.arrive_many(20, "t");
    fixture.acknowledges(20).await;
    let control = fixture.control();
    for _ in 0..10 {
        let entry = entry_of(&fixture, "t").await;
        let (one, other) = tokio::join!(control.give_up(&entry), control.give_up(&entry));
        assert!([&one, &other].contains(&&Ok(EntryOutcome::GivenUp)));
        assert!(!matches!(
            (one, other),
            (Ok(EntryOutcome::BeingSent), _) | (_, Ok(EntryOutcome::BeingSent))
        ));
    }
}

#[tokio::test(start_paused = true)]
async fn an_operator_gives_up_a_message_that_waits_anywhere_in_the_queue() {
    let fixture = Setup::new(MODE).start_controlled();
    fixture.source.arrive_many(5_000, "t");
    fixture.source.arrive("poison");
    fixture.source.arrive_many(10, "t");
    fixture.acknowledges(5_011).await;
    let control = fixture.control();
    let poison = entry_of(&fixture, "poison").await;
    let (shown, stored) = control.waiting(&poison).await.unwrap().unwrap();
    assert_eq!(
        (shown.topic.as_str(), &stored.message.payload[..]),
        ("poison", &b"5000"[..])
    );
    assert_eq!(control.give_up(&poison).await, Ok(EntryOutcome::GivenUp));
    assert_eq!(control.give_up(&poison).await, Ok(EntryOutcome::NotFound));
    fixture.waits(0, (5_010, 0, 1)).await;
    let letter = control.get(&poison).await.unwrap().unwrap();
    assert_eq!(letter.info.reason.as_str(), "given_up_by_operator");
    fixture.go_live().await;
    let expected: Vec<u64> = (0..5_000).chain(5_001..5_011).collect();
    assert_eq!(fixture.sink().accepted(), expected);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_message_that_is_being_sent_is_not_given_up() {
    let fixture = Setup::new(MODE).start_controlled();
    fixture.source.arrive("t");
    fixture.acknowledges(1).await;
    fixture.sink().policy(|_| SinkReply::Hold);
    fixture.sink().connect();
    wait_until("it is sent", || fixture.sink().held() == 1).await;
    let control = fixture.control();
    let entry = entry_of(&fixture, "t").await;
    assert_eq!(control.give_up(&entry).await, Ok(EntryOutcome::BeingSent));
    fixture.sink().release();
    fixture.waits(0, (0, 0, 0)).await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_deferred_message_is_tried_now_or_given_up() {
    let fixture = Setup::new(MODE).start_controlled();
    fixture.source.arrive_many(3, "denied");
    fixture.acknowledges(3).await;
    fixture.sink().policy(|_| SinkReply::Refuse(0x87));
    fixture.sink().connect();
    fixture.waits(0, (0, 3, 0)).await;
    let control = fixture.control();
    let page = found(&fixture, &of("denied")).await;
    let entries: Vec<_> = page
        .messages
        .iter()
        .map(|m| m.place.entry().unwrap())
        .collect();
    let wait = Duration::from_secs(20);
    // The access rules have not changed, so the message is refused again and waits.
    let tried = control.try_now(entries[0], wait).await;
    assert_eq!(tried, Ok(Some(RedriveVerdict::Deferred)));
    // The store may still be saving the refusal.
    while control.give_up(entries[0]).await == Ok(EntryOutcome::BeingSent) {
        sleep(Duration::from_millis(1)).await;
    }
    fixture.waits(0, (0, 2, 1)).await;
    fixture.sink().policy(|_| SinkReply::Accept);
    let tried = control.try_now(entries[2], wait).await;
    assert_eq!(tried, Ok(Some(RedriveVerdict::Delivered)));
    assert_eq!(control.try_now(entries[2], wait).await, Ok(None));
    assert_eq!(fixture.sink().accepted(), [1, 2], "in their order");
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i30_a_stored_message_that_waits_for_its_answer_is_shown_as_being_sent() {
    let fixture = Setup::new(MODE).start_controlled();
    fixture.go_live().await;
    fixture.sink().policy(|_| SinkReply::Hold);
    fixture.source.arrive_many(50, "sent");
    fixture.source.arrive("waiting");
    fixture.acknowledges(51).await;
    wait_until("the window is full", || fixture.sink().held() == 50).await;
    assert_eq!(
        places(&fixture, "sent").await,
        ["queued, and being sent; the destination has not answered yet"; 50]
    );
    assert_eq!(
        places(&fixture, "waiting").await,
        ["queued behind 50 others"]
    );
}
