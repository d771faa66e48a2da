//! `sample` with the timers and the state of a runtime, in simulated time.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Message, QoS, StepId};
use bridge_runtime::{RouteSpec, StepSpec};
use bridge_runtime_fixture::steps::{gets, stores};
use bridge_runtime_fixture::{Fixture, Setup};
use bridge_steps::{SampleSettings, Sampler};

use crate::chain::{TestChain, jq};

fn sampler(seconds: u64, key: Option<&str>) -> Sampler {
    let every = Duration::from_secs(seconds);
    Sampler::new(SampleSettings {
        every,
        key: key.map(jq),
    })
    .unwrap()
}

fn route(setup: &Setup, seconds: u64, key: Option<&str>) -> RouteSpec {
    let mut route = setup.route();
    route.steps = vec![StepSpec {
        id: StepId::new(false, 1, "sample"),
        settings: seconds.into(),
        shown: Arc::default(),
        step: Arc::new(sampler(seconds, key)),
    }];
    route
}

/// A route that samples every 10 s.
async fn start(setup: Setup, key: Option<&str>) -> Fixture {
    let route = route(&setup, 10, key);
    let mut fixture = setup.start();
    fixture.reload(&route);
    fixture.go_live().await;
    fixture
}

fn arrive(fixture: &Fixture, retain: bool, payloads: &[&'static str]) {
    for payload in payloads {
        fixture.source.arrive_with("t", |message| {
            message.payload = (*payload).into();
            message.retain = retain;
        });
    }
}

async fn wait(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

#[tokio::test(start_paused = true)]
async fn i44_the_last_message_of_an_interval_is_sent_at_its_end_and_begins_the_next_one() {
    let fixture = start(stores(), None).await;
    arrive(&fixture, false, &["1", "2"]);
    wait(9).await;
    arrive(&fixture, false, &["3"]);
    gets(&fixture, 0, &["1"]).await;
    wait(2).await;
    assert_eq!(fixture.sink().messages().len(), 2);
    arrive(&fixture, false, &["1"]);
    wait(8).await;
    gets(&fixture, 0, &["1", "3"]).await;
    wait(60).await;
    gets(&fixture, 0, &["1", "3", "1"]).await;
    arrive(&fixture, false, &["1"]);
    wait(1).await;
    assert_eq!(fixture.sink().messages().len(), 4, "a new interval");
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn nothing_follows_if_the_last_message_equals_the_one_that_was_sent() {
    let fixture = start(stores(), None).await;
    arrive(&fixture, false, &["on", "off", "on"]);
    wait(60).await;
    gets(&fixture, 0, &["on"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_steady_stream_gives_one_message_in_each_interval_and_keeps_its_order() {
    let fixture = start(stores(), None).await;
    for _ in 0..330 {
        fixture.source.arrive("t");
        tokio::time::sleep(Duration::from_millis(300)).await;
    }
    wait(60).await;
    let sent = fixture.sink().accepted();
    assert!(sent.is_sorted(), "{sent:?}");
    assert_eq!((sent.len(), sent.last()), (11, Some(&329)), "{sent:?}");
}

#[tokio::test(start_paused = true)]
async fn the_last_message_keeps_its_flags_and_its_properties_and_does_not_age_in_the_step() {
    let setup = stores().adjust(|it| it.queue.max_age = Some(Duration::from_secs(2)));
    let fixture = start(setup, None).await;
    arrive(&fixture, true, &["on"]);
    fixture.source.arrive_with("t", |message| {
        message.retain = true;
        message.qos = QoS::ExactlyOnce;
        message.properties.message_expiry = Some(100);
        message.properties.user_properties.push("unit", "lux");
    });
    wait(60).await;
    let Message {
        retain,
        qos,
        properties,
        ..
    } = &fixture.sink().messages()[1];
    assert_eq!((*retain, *qos), (true, QoS::ExactlyOnce));
    assert_eq!(properties.user_properties.get("unit"), Some("lux"));
    assert!(
        matches!(properties.message_expiry, Some(89 | 90)),
        "{properties:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn i44_a_held_message_does_not_follow_the_deletion_of_its_topic() {
    for key in [None, Some("1")] {
        let fixture = start(stores(), key).await;
        arrive(&fixture, true, &["on", "off", ""]);
        wait(60).await;
        gets(&fixture, 0, &["on", ""]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn i44_a_message_without_the_retain_flag_does_not_replace_a_held_retained_one() {
    let fixture = start(stores(), None).await;
    arrive(&fixture, true, &["on", "off"]);
    arrive(&fixture, false, &["event"]);
    wait(60).await;
    gets(&fixture, 0, &["on", "off"]).await;
}

#[tokio::test(start_paused = true)]
async fn i44_a_held_message_outlasts_a_restart_unless_a_newer_one_comes_first() {
    for (newer, expected) in [(&[][..], ["off"]), (&["newer"], ["newer"])] {
        let fixture = start(stores(), None).await;
        arrive(&fixture, true, &["on", "off"]);
        fixture.acknowledges(2).await;
        gets(&fixture, 0, &["on"]).await;
        let (_, data, _) = fixture.stop().await;
        let fixture = start(stores().data(data), None).await;
        arrive(&fixture, true, newer);
        wait(60).await;
        gets(&fixture, 0, &expected).await;
    }
}

#[tokio::test(start_paused = true)]
async fn i44_a_held_message_is_sent_at_the_end_of_an_edited_interval() {
    let mut fixture = start(stores(), None).await;
    arrive(&fixture, true, &["on", "off"]);
    fixture.acknowledges(2).await;
    fixture.reload(&route(&stores(), 1, None));
    wait(2).await;
    assert_eq!(fixture.sink().messages().len(), 2);
}

#[tokio::test(start_paused = true)]
async fn i44_a_held_message_is_sent_when_its_binding_is_retired() {
    let setup = stores().bindings(2);
    let mut route = route(&setup, 3_600, None);
    route.bindings[1].steps = std::mem::take(&mut route.steps);
    let mut fixture = setup.start();
    fixture.reload(&route);
    fixture.go_live().await;
    arrive(&fixture, true, &["on", "off"]);
    fixture.acknowledges(2).await;
    route.bindings[1].retired = true;
    fixture.reload(&route);
    gets(&fixture, 1, &["on", "off"]).await;
}

#[test]
fn i44_without_durable_state_a_retained_message_passes_if_it_differs() {
    let mut chain = TestChain::of(sampler(10, None));
    chain.is_retained = true;
    let passed = ["on", "on", "off", "off"].map(|it| chain.passes("t", it));
    assert_eq!(passed, [true, false, true, false]);
}
