//! Steps: what the runtime does with their results, their failures and their state.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bridge_control::{
    DeadLetterFilter, EntryOutcome, InjectTarget, RedriveOptions, RedriveVerdict, Selection,
};
use bridge_core::{
    Durability, Message, Payload, Reason, Sink, Source, Step, StepError, StepId, StepInput,
    StepOutput, StepState, Topic, View,
};
use bridge_runtime::{DeliveryMode, OnFull, RouteSpec, StepSpec, TapFilter, TrailQuery};
use bridge_testkit::TokioClock;

use crate::fixture::{Fixture, Setup, SinkReply, TestSource, name, wait_until};

/// Steps that take the payload as text.
#[derive(Debug)]
enum TextStep {
    /// Drops the payloads that begin with `-`, and counts its calls.
    Positive(Arc<AtomicU64>),
    /// Fails on the payloads that begin with `x`, and panics on `!`.
    Fussy,
    Split,
    /// Drops a payload that equals the last one of its topic.
    Changed,
    /// Saves the payload under itself, and drops the message. `many` saves one MiB for each new key until that fails.
    Saved,
    /// Emits the payload as a result, which it may correct later if this is `true`.
    Emit(bool),
}

impl Step for TextStep {
    fn durability(&self) -> Durability {
        match self {
            Self::Saved | Self::Emit(_) => Durability::Results,
            _ => Durability::Volatile,
        }
    }

    fn revises_results(&self) -> bool {
        matches!(self, Self::Emit(true))
    }

    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        let (bytes, key) = (input.payload.bytes(), input.topic.as_str().as_bytes());
        let text = str::from_utf8(bytes).unwrap();
        Ok(match self {
            Self::Positive(calls) => {
                calls.fetch_add(1, Ordering::Relaxed);
                if text.starts_with('-') {
                    return Ok(StepOutput::Drop);
                }
                StepOutput::Pass
            }
            Self::Fussy if text.starts_with('x') => return Err(StepError::new("not a number")),
            Self::Fussy if text == "!" => unreachable!("a defect of the step"),
            Self::Saved if text == "many" => {
                let state = state.durable()?;
                let mut keys = 0_u64..;
                return keys
                    .try_for_each(|key| {
                        state.save(&key.to_le_bytes(), vec![0; 1 << 20].into(), None)
                    })
                    .map(|()| StepOutput::Drop);
            }
            Self::Saved => {
                state.durable()?.save(bytes, bytes.clone(), None)?;
                StepOutput::Drop
            }
            Self::Emit(_) => {
                let state = state.durable()?;
                let id = state.result_id(bytes, input.time());
                state.emit(id, input.payload.clone(), None);
                StepOutput::Merge(id)
            }
            Self::Fussy => StepOutput::Pass,
            Self::Split => {
                let parts = text.split(',').map(|part| Payload::new(part.to_owned()));
                StepOutput::Replace(parts.collect())
            }
            Self::Changed if state.recall(key).is_some_and(|last| last.value == bytes) => {
                StepOutput::Drop
            }
            Self::Changed => {
                state.remember(key, bytes.clone());
                StepOutput::Pass
            }
        })
    }
}

fn specs(of_binding: bool, steps: impl IntoIterator<Item = TextStep>) -> Vec<StepSpec> {
    let spec = |(position, step): (u8, TextStep)| {
        let kind = format!("{step:?}").to_lowercase();
        StepSpec {
            id: StepId::new(of_binding, position, kind.split('(').next().unwrap()),
            settings: serde_json::Value::Null,
            step: Arc::new(step),
        }
    };
    (1..).zip(steps).map(spec).collect()
}

fn positive() -> TextStep {
    TextStep::Positive(Arc::default())
}

/// Starts a route with these steps, and with `own` at its last binding.
fn start(setup: Setup, route: Vec<TextStep>, own: Vec<TextStep>) -> (Fixture, RouteSpec) {
    let mut spec = setup.route();
    spec.steps = specs(false, route);
    spec.bindings.last_mut().unwrap().steps = specs(true, own);
    let mut fixture = setup.start();
    fixture.reload(&spec);
    (fixture, spec)
}

fn stores() -> Setup {
    Setup::new(DeliveryMode::StoreAndForward)
}

fn arrive(fixture: &Fixture, payloads: &[&str]) {
    for payload in payloads {
        fixture.source.arrive_with("t", |message| {
            message.payload = (*payload).to_owned().into();
            message.retain = payload.is_empty();
        });
    }
}

/// Waits until a destination has as many messages as `expected`, and compares them.
async fn gets(fixture: &Fixture, n: usize, expected: &[&str]) {
    let sink = &fixture.sinks[n];
    wait_until("the messages", || sink.messages().len() >= expected.len()).await;
    let messages = sink.messages();
    let payloads = messages
        .iter()
        .map(|it| str::from_utf8(&it.payload).unwrap());
    assert_eq!(payloads.collect::<Vec<_>>(), expected, "binding {n}");
    let has_headers = |it: &Message| !it.properties.user_properties.is_empty();
    assert!(!messages.iter().any(has_headers), "{messages:?}");
}

async fn redrive(fixture: &Fixture, wait: Option<Duration>) -> Vec<Option<RedriveVerdict>> {
    let all = Selection::Matching {
        filter: DeadLetterFilter::default(),
        limit: 100,
    };
    let options = RedriveOptions {
        dry_run: false,
        wait,
    };
    let results = fixture.control().redrive(all, options).await;
    let verdicts = results.unwrap().into_iter().map(|it| match it.outcome {
        EntryOutcome::Moved { verdict, .. } => verdict,
        other => unreachable!("{other:?}"),
    });
    verdicts.collect()
}

const WAIT: Option<Duration> = Some(Duration::from_secs(20));

#[tokio::test(start_paused = true)]
async fn i24_the_counters_the_trail_and_a_tap_say_which_step_has_dropped_a_message() {
    let calls = Arc::<AtomicU64>::default();
    let route = vec![TextStep::Split, TextStep::Positive(calls.clone())];
    let (fixture, _) = start(stores().bindings(2), route, vec![TextStep::Changed]);
    fixture.go_live().await;
    let mut tap = (fixture.control().tap(TapFilter::default(), 100)).unwrap();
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
async fn i21_a_redrive_runs_the_present_steps_on_the_original_for_its_binding_only() {
    let setup = stores().bindings(2);
    let (mut fixture, mut route) = start(setup, vec![TextStep::Split], vec![TextStep::Fussy]);
    fixture.go_live().await;
    arrive(&fixture, &["1,x,-1,2", "!", "3"]);
    fixture.acknowledges(3).await;
    gets(&fixture, 1, &["3"]).await;
    let letters = fixture.view(1, View::DeadLetters).await;
    let info = letters[0].dead_letter.as_ref().unwrap();
    assert_eq!(
        letters[0].message.as_ref().unwrap().message.payload,
        "1,x,-1,2"
    );
    assert_eq!(
        (info.reason, info.reason_string.as_deref()),
        (Reason::StepFailed, Some("binding.1.fussy: not a number"))
    );
    let fails_again = |verdict: &Option<_>| matches!(verdict, Some(RedriveVerdict::Refused { .. }));
    assert!(redrive(&fixture, WAIT).await.iter().all(fails_again));
    fixture.waits(1, (0, 0, 2)).await;

    route.bindings[1].steps = specs(true, [positive()]);
    fixture.reload(&route);
    let verdicts = redrive(&fixture, WAIT).await;
    assert_eq!(verdicts, vec![Some(RedriveVerdict::Delivered); 2]);
    gets(&fixture, 1, &["3", "1", "x", "2", "!"]).await;
    gets(&fixture, 0, &["1", "x", "-1", "2", "!", "3"]).await;
    fixture.waits(1, (0, 0, 0)).await;
    fixture.ledger_balances(1).await;
}

#[tokio::test(start_paused = true)]
async fn i21_a_redriven_failure_waits_in_the_queue_for_the_steps_of_the_next_start() {
    let (fixture, _) = start(stores(), vec![TextStep::Fussy], Vec::new());
    arrive(&fixture, &["x1,2"]);
    fixture.acknowledges(1).await;
    redrive(&fixture, None).await;
    fixture.waits(0, (1, 0, 0)).await;
    let (_, data, _) = fixture.stop().await;
    let (fixture, _) = start(stores().data(data), vec![TextStep::Split], Vec::new());
    fixture.go_live().await;
    gets(&fixture, 0, &["x1", "2"]).await;
    fixture.waits(0, (0, 0, 0)).await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i13_results_of_a_redrive_that_do_not_fit_into_the_queue_stay_a_dead_letter() {
    let setup = stores().queue(2, OnFull::DropOldest);
    let (mut fixture, mut route) = start(setup, vec![TextStep::Fussy], Vec::new());
    fixture.go_live().await;
    arrive(&fixture, &["x,1,2"]);
    fixture.acknowledges(1).await;
    route.steps = specs(false, [TextStep::Split]);
    fixture.reload(&route);
    redrive(&fixture, WAIT).await;
    let letters = fixture.view(0, View::DeadLetters).await;
    let why = letters[0]
        .dead_letter
        .clone()
        .unwrap()
        .reason_string
        .unwrap();
    assert!(why.contains("no room for the 3 results"), "{why}");
    assert_eq!(fixture.sink().offered(), 0);
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn i21_redriven_failures_that_fill_the_queue_are_all_delivered() {
    let setup = stores().queue(2, OnFull::DropOldest);
    let (mut fixture, mut route) = start(setup, vec![TextStep::Fussy], Vec::new());
    arrive(&fixture, &["x1", "x2"]);
    fixture.acknowledges(2).await;
    route.steps = specs(false, [positive()]);
    fixture.reload(&route);
    redrive(&fixture, None).await;
    fixture.waits(0, (2, 0, 0)).await;
    fixture.go_live().await;
    gets(&fixture, 0, &["x1", "x2"]).await;
    fixture.waits(0, (0, 0, 0)).await;
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_test_message_for_the_route_goes_through_the_steps() {
    let (fixture, _) = start(stores(), vec![positive()], Vec::new());
    fixture.go_live().await;
    let (control, route) = (fixture.control(), name("route"));
    let dropped = RedriveVerdict::Dropped { policy: "step" };
    for (payload, verdict) in [("-1", dropped), ("1", RedriveVerdict::Delivered)] {
        let message = Message::new(Topic::parse("t").unwrap(), payload);
        let report = control.inject(&route, message, InjectTarget::Pipeline, WAIT);
        assert_eq!(report.await.unwrap().bindings[0].1, Some(verdict));
    }
    gets(&fixture, 0, &["1"]).await;
    fixture.ledger_balances(0).await;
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
