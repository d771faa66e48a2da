//! The scenarios in `crates/testing/system-tests/scenarios`, and one short random plan for each profile.
//! `cargo xtask chaos` searches with new seeds, and `cargo xtask chaos FILE` runs one scenario.

use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;
use std::{fs, thread};

use bridge_system_tests::chaos::line::{self, LinePlan};
use bridge_system_tests::chaos::{self, ChaosPlan, Judgement, Profile, ScenarioError};
use clap::ValueEnum as _;
use parking_lot::Mutex;

use crate::fixture::BRIDGE;

const SCENARIOS: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../testing/system-tests/scenarios"
);
const KNOWN_FAILURES: &str = "known-failures";
const LINES: &str = "lines";
/// How many plans of one test run at a time. They mostly wait for their faults to end.
const JOBS: usize = 6;
/// The gate adds this to each time limit of the judge. The long suite runs the same files without it.
const GATE_SLACK: Duration = Duration::from_secs(60);
/// A run with real servers cannot be repeated exactly, so a known failure may need several runs.
const KNOWN_FAILURE_ATTEMPTS: usize = 3;

fn scenario<Plan: FromStr<Err = ScenarioError>>(path: &Path) -> Plan {
    let plan = fs::read_to_string(path).unwrap().parse();
    plan.unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// The name and the plan of each scenario in this folder below [`SCENARIOS`].
fn scenarios<Plan: FromStr<Err = ScenarioError>>(folder: &str) -> Vec<(String, Plan)> {
    // Git keeps no empty folder.
    let files = fs::read_dir(Path::new(SCENARIOS).join(folder)).into_iter();
    let files = files.flatten().map(|entry| entry.unwrap().path());
    let mut files: Vec<_> = files.filter(|path| path.is_file()).collect();
    files.sort();
    let name = |path: &Path| path.file_stem().unwrap().display().to_string();
    files.iter().map(|it| (name(it), scenario(it))).collect()
}

fn evidence(name: &str) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR"))
        .join("chaos")
        .join(name)
}

fn run(name: &str, plan: &ChaosPlan) -> Judgement {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_all().build().unwrap();
    let judgement = runtime.block_on(chaos::run(Path::new(BRIDGE), plan, &evidence(name)));
    println!("{name}: {judgement}\n{}", judgement.exceptions);
    judgement
}

/// Runs `plan`. If the run fails, returns a text that says where its evidence is.
fn failure(name: &str, plan: &ChaosPlan) -> Option<String> {
    let judgement = run(name, plan);
    let evidence = evidence(name).display().to_string();
    (!judgement.passed()).then(|| format!("{judgement}\nplan, history and log are in {evidence}"))
}

/// Fails with all texts that `check` returns for the plans whose features are built.
fn check_each(mut plans: Vec<(String, ChaosPlan)>, check: fn(&str, &ChaosPlan) -> Option<String>) {
    let needs = [
        (Profile::Amqp, cfg!(feature = "amqp")),
        (Profile::Http, cfg!(feature = "http")),
        (Profile::MeterReplicas, cfg!(feature = "postgres")),
        (Profile::Postgres, cfg!(feature = "postgres")),
        (Profile::Qos2Replicas, cfg!(feature = "postgres")),
        (Profile::Redis, cfg!(feature = "redis")),
        (Profile::Replicas, cfg!(feature = "postgres")),
        (Profile::Kafka, cfg!(feature = "kafka")),
        (Profile::Nats, cfg!(feature = "nats")),
        (Profile::S3, cfg!(feature = "objects")),
    ];
    plans.retain(|(_, plan)| !needs.contains(&(plan.profile, false)));
    let (plans, problems) = (Mutex::new(plans.into_iter()), Mutex::new(Vec::new()));
    let next = || plans.lock().next();
    thread::scope(|scope| {
        for _ in 0..JOBS {
            scope.spawn(|| {
                while let Some((name, plan)) = next() {
                    let problem = check(&name, &plan);
                    problems.lock().extend(problem);
                }
            });
        }
    });
    let problems = problems.into_inner();
    assert!(problems.is_empty(), "{}", problems.join("\n\n"));
}

macro_rules! scenarios_of_the_gate {
    ($($name:ident,)*) => {$(
        #[test]
        fn $name() {
            let mut plan: ChaosPlan = scenario(&Path::new(SCENARIOS).join(concat!(stringify!($name), ".txt")));
            plan.slack = GATE_SLACK;
            if let Some(failure) = failure(concat!("gate-", stringify!($name)), &plan) {
                panic!("{failure}");
            }
        }
    )*};
}

scenarios_of_the_gate! {
    i07_kills_of_the_bridge_lose_no_message,
    i11_a_queue_is_sent_after_a_silent_connection,
    i14_a_full_disk_makes_the_source_wait_and_loses_nothing,
    i24_the_ledger_balances_through_refusals_cuts_restarts_and_kills,
    i39_qos_2_arrives_once_through_cuts_stops_and_kills,
}

#[test]
fn each_scenario_can_be_read_and_each_known_failure_is_in_the_book() {
    for (name, plan) in scenarios::<ChaosPlan>("") {
        let is_expected_to_pass = plan.known_failure.is_none();
        assert!(is_expected_to_pass, "remove `fails with` from {name}.txt");
    }
    for (name, plan) in scenarios::<ChaosPlan>(KNOWN_FAILURES) {
        let has_anomaly = plan.known_failure.is_some();
        assert!(
            has_anomaly,
            "{name}.txt needs a line like `fails with lost`"
        );
        assert_is_in_the_book(&name);
    }
    for (name, plan) in scenarios::<LinePlan>(LINES) {
        if plan.known_failure.is_some() {
            assert_is_in_the_book(&name);
        }
    }
}

fn assert_is_in_the_book(scenario: &str) {
    let known = include_str!("../../../../docs/src/known-failures.md");
    assert!(
        known.contains(&format!("`{scenario}.txt`")),
        "name `{scenario}.txt` in docs/src/known-failures.md"
    );
}

#[test]
#[ignore = "long suite: it takes minutes, and judges times on the wall clock"]
fn each_scenario_passes() {
    check_each(scenarios(""), failure);
}

#[test]
#[ignore = "long suite: it takes minutes, and judges times on the wall clock"]
fn each_known_failure_still_fails() {
    check_each(scenarios(KNOWN_FAILURES), |name, plan| {
        let anomaly = plan.known_failure.expect("a line `fails with`");
        let fails = (0..KNOWN_FAILURE_ATTEMPTS).any(|_| run(name, plan).fails_with(anomaly));
        (!fails).then(|| {
            format!(
                "{name}.txt no longer fails as it says. If the defect is corrected, move the file out \
                 of {KNOWN_FAILURES}, and remove its line `fails with` and its entry in docs/src/known-failures.md"
            )
        })
    });
}

#[test]
#[ignore = "long suite: it takes minutes, and judges times on the wall clock"]
fn a_short_random_plan_passes_with_each_profile() {
    let plan = |profile: &Profile| {
        let plan = ChaosPlan::random(*profile, *profile as u64, Duration::from_secs(10), &[]);
        (format!("random-{profile}"), plan)
    };
    check_each(
        Profile::value_variants().iter().map(plan).collect(),
        failure,
    );
}

#[test]
#[ignore = "long suite: it takes minutes, and judges times on the wall clock"]
fn each_scenario_on_a_slow_line_ends_as_it_says() {
    bridge_testkit::enter_own_network();
    let run = async |(name, plan): (String, LinePlan)| {
        let judgement = line::run(Path::new(BRIDGE), &plan, &evidence(&name)).await;
        println!("{name}: {judgement}");
        let is_as_it_says = match plan.known_failure {
            Some(fault) => judgement.faults.contains(&fault),
            None => judgement.faults.is_empty(),
        };
        (!is_as_it_says).then_some(name)
    };
    let runs = futures_util::future::join_all(scenarios(LINES).into_iter().map(run));
    let results = tokio::runtime::Runtime::new().unwrap().block_on(runs);
    let others: Vec<_> = results.into_iter().flatten().collect();
    assert!(
        others.is_empty(),
        "{others:?} have a new fault, or no longer fail as they say"
    );
}
