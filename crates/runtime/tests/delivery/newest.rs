//! `queue.keep: newest`

use std::collections::BTreeMap;
use std::time::Duration;

use bridge_core::OrderBy;
use bridge_runtime::{ConditionType, DeliveryMode, KeepPolicy, OnFull};
use bridge_runtime_fixture::{Fixture, Setup, SinkReply, wait_until};
use bridge_testkit::SeededRng;
use tokio::time::sleep;

fn newest(mode: DeliveryMode) -> Setup {
    Setup::new(mode).adjust(|spec| spec.queue.keep = KeepPolicy::Newest)
}

fn bounded(max_entries: u64, on_full: OnFull) -> Setup {
    Setup::new(DeliveryMode::StoreAndForward).adjust(move |spec| {
        spec.queue.keep = KeepPolicy::Newest;
        (spec.queue.max_entries, spec.queue.on_full) = (max_entries, on_full);
    })
}

fn replaced(fixture: &Fixture) -> u64 {
    fixture.metric("dropped_total", 0, Some(("policy", "replaced")))
}

#[tokio::test(start_paused = true)]
async fn only_the_newest_message_of_each_topic_waits_in_an_outage() {
    for mode in [DeliveryMode::StoreAndForward, DeliveryMode::Outbox] {
        let fixture = newest(mode).start();
        // These are more topics than the lane keeps messages in memory.
        for number in 0..3_000 {
            fixture.source.arrive(&format!("t/{}", number % 1_000));
        }
        fixture.acknowledges(3_000).await;
        fixture.waits(0, (1_000, 0, 0)).await;
        fixture.sink().connect();
        fixture.waits(0, (0, 0, 0)).await;
        assert_eq!(
            fixture.sink().accepted(),
            (2_000..3_000).collect::<Vec<_>>()
        );
        assert_eq!(replaced(&fixture), 2_000);
        fixture.ledger_balances(0).await;
    }
}

#[tokio::test(start_paused = true)]
async fn i13_a_newer_message_takes_the_room_of_the_older_one_in_a_full_queue() {
    for on_full in [OnFull::Backpressure, OnFull::DropOldest, OnFull::DropNewest] {
        let fixture = bounded(3, on_full).start();
        fixture.source.arrive("rare");
        for number in 0..40 {
            fixture.source.arrive(["a", "b"][number % 2]);
        }
        fixture.acknowledges(41).await;
        fixture.go_live().await;
        assert_eq!(fixture.sink().accepted(), [0, 39, 40], "{on_full:?}");
        assert_eq!(replaced(&fixture), 38);
        fixture.ledger_balances(0).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_backlog_of_an_earlier_run_is_replaced_too() {
    let first = Setup::new(DeliveryMode::StoreAndForward).start();
    for number in 0..2_000 {
        first.source.arrive(&format!("t/{}", number % 700));
    }
    first.acknowledges(2_000).await;
    let (_, data, _) = first.stop().await;
    let second = newest(DeliveryMode::StoreAndForward).data(data).start();
    second.go_live().await;
    assert_eq!(second.sink().accepted(), (1_300..2_000).collect::<Vec<_>>());
    second.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_reload_applies_the_setting_to_the_queued_and_deferred_messages() {
    let mut fixture = Setup::new(DeliveryMode::StoreAndForward).start();
    fixture.sink().policy(|_| SinkReply::Refuse(0x87));
    fixture.source.arrive_many(2, "t");
    fixture.acknowledges(2).await;
    fixture.sink().connect();
    fixture.waits(0, (0, 2, 0)).await;
    fixture.sink().cut();
    fixture.is_in(0, "link_down").await;
    fixture.source.arrive_many(40, "t");
    fixture.acknowledges(42).await;
    fixture.reload(&newest(DeliveryMode::StoreAndForward).route());
    fixture.waits(0, (1, 0, 0)).await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i08_a_message_without_the_retain_flag_replaces_no_retained_one() {
    let fixture = newest(DeliveryMode::StoreAndForward).start();
    for retain in [true, true, false, false] {
        fixture.source.arrive_with("t", |it| it.retain = retain);
    }
    fixture.acknowledges(4).await;
    fixture.go_live().await;
    assert_eq!(fixture.sink().accepted(), [1, 3]);
}

#[tokio::test(start_paused = true)]
async fn a_message_in_flight_is_replaced_only_if_it_gets_no_answer() {
    let setup = Setup::new(DeliveryMode::StoreAndForward).adjust(|spec| {
        (spec.queue.keep, spec.max_in_flight) = (KeepPolicy::Newest, 1.try_into().unwrap());
    });
    let fixture = setup.start();
    fixture.go_live().await;
    fixture.sink().policy(|_| SinkReply::Hold);
    fixture.source.arrive("t");
    wait_until("it is sent", || fixture.sink().held() == 1).await;
    fixture.source.arrive_many(5, "t");
    fixture.acknowledges(6).await;
    fixture.waits(0, (2, 0, 0)).await;
    fixture.sink().cut();
    fixture.waits(0, (1, 0, 0)).await;
    fixture.sink().policy(|_| SinkReply::Accept);
    fixture.go_live().await;
    assert_eq!(fixture.sink().accepted(), [5]);
}

#[tokio::test(start_paused = true)]
async fn i08_a_message_that_kept_its_place_does_not_pass_an_unanswered_one_of_its_topic() {
    let setup = Setup::new(DeliveryMode::StoreAndForward).adjust(|spec| {
        (spec.queue.keep, spec.max_in_flight) = (KeepPolicy::Newest, 1.try_into().unwrap());
    });
    let fixture = setup.start();
    fixture.go_live().await;
    fixture.sink().policy(|_| SinkReply::Hold);
    fixture.source.arrive("other");
    wait_until("it is sent", || fixture.sink().held() == 1).await;
    for retain in [false, true, false] {
        fixture.source.arrive_with("t", |it| it.retain = retain);
    }
    fixture.acknowledges(4).await;
    fixture.waits(0, (3, 0, 0)).await;
    fixture.sink().release();
    fixture.waits(0, (2, 0, 0)).await;
    wait_until("the retained one is sent", || fixture.sink().held() == 1).await;
    fixture.sink().cut();
    fixture.is_in(0, "link_down").await;
    fixture.sink().policy(|_| SinkReply::Accept);
    fixture.go_live().await;
    assert_eq!(fixture.sink().accepted(), [0, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn each_topic_ends_with_its_newest_message_whatever_the_outages_are() {
    for seed in 0..20 {
        let mut random = SeededRng::new(seed);
        let fixture = bounded(10 + seed, OnFull::Backpressure).start();
        let mut published = BTreeMap::new();
        for _ in 0..400 {
            let topic = format!("t/{}", random.below(15));
            published.insert(topic.clone(), fixture.source.arrive(&topic));
            match random.below(40) {
                0 => fixture.sink().cut(),
                1 => fixture.sink().connect(),
                2 => fixture.sink().policy(|_| SinkReply::Hold),
                3 => fixture.sink().policy(|_| SinkReply::Refuse(0x97)),
                4 => fixture.sink().policy(|_| SinkReply::Accept),
                5 => fixture.sink().release(),
                6..20 => sleep(Duration::from_millis(random.below(100))).await,
                _ => {}
            }
        }
        fixture.sink().cut();
        fixture.sink().policy(|_| SinkReply::Accept);
        fixture.go_live().await;
        fixture.acknowledges(400).await;
        fixture.waits(0, (0, 0, 0)).await;
        fixture.ledger_balances(0).await;
        let accepted = fixture.sink().accepted();
        assert!(
            published.values().all(|it| accepted.contains(it)),
            "seed {seed}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn with_order_by_its_result_is_the_key() {
    let setup = Setup::new(DeliveryMode::StoreAndForward).adjust(|spec| {
        spec.queue.keep = KeepPolicy::Newest;
        spec.envelope.order_by = Some(OrderBy::parse("{header[device]}").unwrap());
    });
    let fixture = setup.start();
    // `a+` and `a_` share their order, and an empty result names no device.
    for device in ["a+", "a_", "", "a+", ""] {
        (fixture.source).arrive_with("t", |it| {
            it.properties.user_properties.push("device", device);
        });
    }
    fixture.acknowledges(5).await;
    fixture.waits(0, (4, 0, 0)).await;
    assert_eq!(replaced(&fixture), 1);
}

#[tokio::test(start_paused = true)]
async fn i13_drop_newest_keeps_the_older_message_if_the_newer_one_does_not_fit_into_its_room() {
    let setup = Setup::new(DeliveryMode::StoreAndForward).adjust(|spec| {
        (spec.queue.keep, spec.queue.on_full) = (KeepPolicy::Newest, OnFull::DropNewest);
        spec.queue.max_bytes = 1_000;
    });
    let fixture = setup.start();
    for topic in ["a", "b"] {
        fixture.source.arrive(topic);
    }
    fixture
        .source
        .arrive_with("a", |it| it.payload = vec![b'7'; 950].into());
    fixture.acknowledges(3).await;
    fixture.go_live().await;
    assert_eq!(fixture.sink().accepted(), [0, 1]);
}

#[tokio::test(start_paused = true)]
async fn a_deferred_message_does_not_arrive_after_a_newer_one_and_replacing_is_no_condition() {
    let fixture = newest(DeliveryMode::StoreAndForward).start();
    fixture.sink().policy(|_| SinkReply::Refuse(0x87));
    for topic in ["queued", "live"] {
        fixture.source.arrive(topic);
    }
    fixture.acknowledges(2).await;
    fixture.sink().connect();
    fixture.waits(0, (0, 2, 0)).await;
    fixture.sink().policy(|_| SinkReply::Accept);
    let live = fixture.source.arrive("live");
    fixture.waits(0, (0, 1, 0)).await;
    fixture.sink().cut();
    fixture.is_in(0, "link_down").await;
    let queued = fixture.source.arrive("queued");
    fixture.waits(0, (1, 0, 0)).await;
    fixture.go_live().await;
    fixture.ledger_balances(0).await;
    assert_eq!(fixture.sink().accepted(), [live, queued]);
    let conditions = fixture.runtime.overview().check().conditions;
    assert!(
        conditions
            .iter()
            .all(|it| it.kind != ConditionType::MessagesDropped)
    );
}
