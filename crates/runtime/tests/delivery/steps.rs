//! Steps: what the runtime does with their results, their failures and their state.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bridge_core::{Sink, Source};
use bridge_runtime::{OnFull, TapFilter, TrailQuery};
use bridge_runtime_fixture::steps::{TextStep, arrive, gets, positive, start, stores};
use bridge_runtime_fixture::{SinkReply, TestSource, name, wait_until};
use bridge_testkit::TokioClock;

#[tokio::test(start_paused = true)]
async fn i24_the_counters_the_trail_and_a_tap_say_which_step_has_dropped_a_message() {
    let calls = Arc::<AtomicU64>::default();
    let route = vec![TextStep::Split, TextStep::Positive(calls.clone())];
    let (fixture, _) = start(stores().bindings(2), route, vec![TextStep::Changed]);
    fixture.go_live().await;
    let mut tap = (fixture.runtime.handle().tap(TapFilter::default(), 100)).unwrap();
    arrive(&fixture, &["-1", "1,-2,2", "2", "3"]);
    fixture.acknowledges(4).await;
    gets(&fixture, 0, &["1", "2", "2", "3"]).await;
    gets(&fixture, 1, &["1", "2", "3"]).await;
    assert_eq!(calls.load(Ordering::Relaxed), 6, "once for both bindings");
    let shown = tap.next().await.unwrap().event.to_string();
    assert_eq!(shown, "dropped:route.2.positive");
    let counts = fixture.binding(1).steps.into_iter();
    let counts: Vec<_> = counts.map(|it| (it.dropped, it.added)).collect();
    assert_eq!(counts, [(0, 2), (2, 0), (1, 0)]);
    for n in 0..2 {
        fixture.ledger_balances(n).await;
    }
    let found = fixture.trail.search(&TrailQuery::default(), 100).unwrap();
    let outcomes = found.records.iter().map(|(_, it)| it.outcome.to_string());
    assert_eq!(
        outcomes
            .filter(|it| it == "dropped:binding.1.changed")
            .count(),
        1
    );
    assert!(fixture.runtime.overview().status().conditions.is_empty());
}

#[tokio::test(start_paused = true)]
async fn i44_a_change_that_has_become_a_dead_letter_passes_again_once() {
    let (fixture, _) = start(stores(), vec![TextStep::Changed], Vec::new());
    fixture.go_live().await;
    fixture.sink().policy(|_| SinkReply::Refuse(0x99));
    arrive(&fixture, &["open"]);
    fixture.waits(0, (0, 0, 1)).await;
    fixture.sink().policy(|_| SinkReply::Accept);
    arrive(&fixture, &["open", "open", "closed"]);
    gets(&fixture, 0, &["open", "closed"]).await;
}

#[tokio::test(start_paused = true)]
async fn i44_a_full_queue_that_drops_an_older_change_lets_no_repeat_pass() {
    let setup = stores().queue(2, OnFull::DropOldest);
    let (fixture, _) = start(setup, vec![TextStep::Changed], Vec::new());
    for (payload, count) in ["1", "2", "3", "3", "3"].into_iter().zip(1..) {
        arrive(&fixture, &[payload]);
        fixture.acknowledges(count).await;
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    fixture.go_live().await;
    gets(&fixture, 0, &["2", "3"]).await;
}

#[tokio::test(start_paused = true)]
async fn i07_a_repeat_is_acknowledged_only_when_its_first_copy_has_settled() {
    let (fixture, _) = start(
        stores().stopped_clock(),
        vec![TextStep::Changed],
        Vec::new(),
    );
    fixture.go_live().await;
    fixture.sink().policy(|_| SinkReply::Hold);
    arrive(&fixture, &["1", "1", "2", "1"]);
    wait_until("the offers", || fixture.sink().held() == 3).await;
    assert_eq!(fixture.source.acknowledged(), [0_u64; 0]);
    fixture.sink().release();
    fixture.acknowledges(4).await;
    gets(&fixture, 0, &["1", "2", "1"]).await;
}

#[tokio::test(start_paused = true)]
async fn i07_a_message_that_is_left_with_its_source_is_forgotten_and_its_repeat_is_left_too() {
    let setup = stores().queue(1, OnFull::Backpressure);
    let (fixture, _) = start(setup, vec![TextStep::Changed], Vec::new());
    arrive(&fixture, &["0", "1", "1"]);
    fixture.acknowledges(1).await;
    wait_until("the second is held", || fixture.binding(0).open == 1).await;
    fixture.runtime.leave_unstored(&[name("route")].into());
    wait_until("both to be left", || fixture.source.left().len() == 2).await;
    fixture.go_live().await;
    arrive(&fixture, &["1", "1"]);
    fixture.acknowledges(3).await;
    assert_eq!(fixture.source.acknowledged(), [0, 3, 4]);
    gets(&fixture, 0, &["0", "1"]).await;
}

#[tokio::test(start_paused = true)]
async fn the_clearing_of_a_retained_message_passes_and_the_old_value_is_new_after_it() {
    let (fixture, _) = start(stores(), vec![TextStep::Changed], vec![TextStep::Changed]);
    fixture.go_live().await;
    arrive(&fixture, &["1", "", "", "1", "1", "2"]);
    gets(&fixture, 0, &["1", "", "", "1", "2"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_retained_message_is_no_repeat_of_an_equal_event() {
    let (fixture, _) = start(stores(), vec![TextStep::Changed], Vec::new());
    fixture.go_live().await;
    for (payload, retain) in [("1", false), ("1", true), ("1", true), ("2", false)] {
        fixture.source.arrive_with("t", |message| {
            (message.payload, message.retain) = (payload.into(), retain);
        });
    }
    gets(&fixture, 0, &["1", "1", "2"]).await;
    assert!(fixture.sink().messages()[1].retain);
}

#[tokio::test(start_paused = true)]
async fn the_parts_of_a_split_have_different_idempotency_keys() {
    let (fixture, _) = start(stores(), vec![TextStep::Split], Vec::new());
    fixture.go_live().await;
    fixture.source.arrive_with("t", |message| {
        message.payload = "1,2,3".into();
        (message.properties.user_properties).push("Idempotency-Key", "order-7");
    });
    fixture.acknowledges(1).await;
    let messages = fixture.sink().messages();
    let headers = messages.iter().map(|it| &it.properties.user_properties);
    let keys: Vec<_> = headers.flat_map(|it| it.iter().map(|it| it.1)).collect();
    assert!(
        matches!(keys[..], ["order-7", second, third] if second != third && second != "order-7"),
        "{keys:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn the_state_outlasts_a_reload_only_if_the_route_is_unchanged() {
    let (mut fixture, mut route) = start(stores(), vec![TextStep::Changed], Vec::new());
    fixture.go_live().await;
    for round in 0..3 {
        arrive(&fixture, &["1"]);
        fixture.acknowledges(round + 1).await;
        route.bindings[0].queue.max_entries += round as u64;
        fixture.reload(&route);
    }
    arrive(&fixture, &["2"]);
    gets(&fixture, 0, &["1", "1", "2"]).await;
}

#[tokio::test(start_paused = true)]
async fn i34_a_message_of_which_the_steps_make_too_many_is_one_dead_letter() {
    let (fixture, _) = start(stores(), vec![TextStep::Split], Vec::new());
    fixture.go_live().await;
    arrive(
        &fixture,
        &[
            &vec!["1"; bridge_core::MAX_PARTS + 1].join(","),
            &["2"; 1_000].join(","),
        ],
    );
    fixture.acknowledges(2).await;
    gets(&fixture, 0, &["2"; 1_000]).await;
    fixture.waits(0, (0, 0, 1)).await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i07_neither_a_message_nor_its_repeat_is_acknowledged_before_its_state_is_on_disk() {
    let (fixture, _) = start(stores(), vec![TextStep::Saved], Vec::new());
    fixture.go_live().await;
    fixture.store.fail(true);
    arrive(&fixture, &["1"]);
    fixture.source.repeats.store(true, Ordering::SeqCst);
    arrive(&fixture, &["1"]);
    let conditions = || format!("{:?}", fixture.runtime.overview().status().conditions);
    wait_until("I32", || conditions().contains("held up by the steps")).await;
    assert!(fixture.source.acknowledged().is_empty());
    fixture.store.fail(false);
    fixture.acknowledges(2).await;
}

#[tokio::test(start_paused = true)]
async fn i38_only_a_result_that_can_be_corrected_waits_until_its_state_is_on_disk() {
    for (is_revised, early) in [(true, &[][..]), (false, &["1"])] {
        let (fixture, _) = start(stores(), vec![TextStep::Emit(is_revised)], Vec::new());
        fixture.go_live().await;
        fixture.store.fail(true);
        arrive(&fixture, &["1"]);
        tokio::time::sleep(Duration::from_secs(60)).await;
        gets(&fixture, 0, early).await;
        fixture.store.fail(false);
        gets(&fixture, 0, &["1"]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn i38_an_alarm_is_sent_after_its_sync_also_if_the_bridge_stops_then() {
    let (fixture, _) = start(stores(), vec![TextStep::Emit(false)], Vec::new());
    fixture.go_live().await;
    let sink = fixture.sinks[0].clone();
    let sync = fixture.store.hold_next();
    arrive(&fixture, &["1"]);
    tokio::time::sleep(Duration::from_millis(550)).await;
    assert_eq!(sink.offered(), 0, "the state is not on disk");
    drop(sync);
    fixture.stop().await;
    assert_eq!(sink.messages().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn i38_a_disk_that_fails_or_hangs_neither_holds_back_an_alarm_nor_doubles_it() {
    for (hangs, latency) in [(false, 250), (true, 1_250)] {
        let (fixture, _) = start(stores(), vec![TextStep::Emit(false)], Vec::new());
        fixture.go_live().await;
        fixture.store.fail(!hangs);
        fixture.store.answer(!hangs);
        arrive(&fixture, &["1", "2"]);
        tokio::time::sleep(Duration::from_millis(latency)).await;
        assert_eq!(fixture.sink().messages().len(), 2, "hangs: {hangs}");
        fixture.store.fail(false);
        fixture.store.answer(true);
        fixture.acknowledges(2).await;
        tokio::time::sleep(Duration::from_secs(5)).await;
        gets(&fixture, 0, &["1", "2"]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn i08_during_a_move_only_a_value_that_passes_the_steps_outdates_those_of_the_old_session() {
    for (newest, expected) in [
        ("-2", &[("1", true)][..]),
        ("2", &[("2", true), ("1", false)]),
    ] {
        let (mut fixture, mut route) = start(stores(), vec![positive()], Vec::new());
        fixture.go_live().await;
        let new = Arc::new(TestSource::new(Arc::new(TokioClock::new())));
        (route.source, route.moved_from) = (name("new"), Some(name("source")));
        let sources = [("new", &new), ("source", &fixture.source)];
        let sources = sources.map(|(it, source)| (name(it), source.clone() as Arc<dyn Source>));
        let sinks = [(name("b0"), fixture.sinks[0].clone() as Arc<dyn Sink>)];
        (fixture
            .runtime
            .change(vec![route], &sources.into(), sinks.into()))
        .unwrap();
        for (source, payload) in [(&new, newest), (&fixture.source, "1")] {
            source.arrive_with("t", |message| {
                (message.payload, message.retain) = (payload.into(), true);
            });
            wait_until("the acknowledgement", || source.acknowledged().len() == 1).await;
        }
        gets(
            &fixture,
            0,
            &expected.iter().map(|it| it.0).collect::<Vec<_>>(),
        )
        .await;
        let flags = fixture.sink().messages().into_iter().map(|it| it.retain);
        assert!(flags.eq(expected.iter().map(|it| it.1)), "after {newest}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_source_goes_on_within_a_second_when_the_state_can_be_written_again() {
    let (fixture, _) = start(stores(), vec![TextStep::Saved], Vec::new());
    fixture.go_live().await;
    for round in 1..=5 {
        fixture.store.fail(true);
        arrive(&fixture, &[&round.to_string()]);
        tokio::time::sleep(Duration::from_secs(300)).await;
        fixture.store.fail(false);
        tokio::time::sleep(Duration::from_secs(1)).await;
        assert_eq!(fixture.source.acknowledged().len(), round);
    }
}

#[tokio::test(start_paused = true)]
async fn i34_a_message_for_which_the_durable_state_has_no_room_costs_only_itself() {
    let (fixture, _) = start(stores(), vec![TextStep::Saved], Vec::new());
    arrive(&fixture, &["many", "1"]);
    fixture.acknowledges(2).await;
    fixture.waits(0, (0, 0, 1)).await;
}
