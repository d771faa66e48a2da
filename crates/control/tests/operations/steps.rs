//! Redrives and test messages on a route with steps.

use std::time::Duration;

use bridge_control::{
    DeadLetterFilter, EntryOutcome, InjectTarget, RedriveOptions, RedriveVerdict, Selection,
};
use bridge_core::{Message, Reason, Topic, View};
use bridge_runtime::{OnFull, RouteSpec};
use bridge_runtime_fixture::steps::{self, TextStep, arrive, gets, positive, specs, stores};
use bridge_runtime_fixture::{Setup, name};

use crate::controlled::Controlled;

fn start(setup: Setup, route: Vec<TextStep>, own: Vec<TextStep>) -> (Controlled, RouteSpec) {
    let (fixture, route) = steps::start(setup, route, own);
    (Controlled::new(fixture), route)
}

async fn redrive(fixture: &Controlled, wait: Option<Duration>) -> Vec<Option<RedriveVerdict>> {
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
    // A redrive fills only half of a queue, so the queue becomes smaller afterwards.
    route.bindings[0].queue.max_entries = 4;
    fixture.reload(&route);
    redrive(&fixture, None).await;
    route.bindings[0].queue.max_entries = 2;
    fixture.reload(&route);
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
