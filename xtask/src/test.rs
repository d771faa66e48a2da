//! Runs the tests: by default the quick ones, and with `--all` also those that need other servers.

use std::path::{Path, PathBuf};
use std::{env, fs};

use anyhow::{Context as _, Result};

use crate::setup::{self, Consent, Requirement, TESTS};
use crate::step::{Report, TaskStep, root};

/// All test programs. `--test *` includes those that plain `cargo test` leaves out.
const ALL_TARGETS: &str = "--workspace --all-features --locked --lib --bins --test *";
/// The packages that the quick tests leave out. These transports take minutes to build, and the others
/// are not part of the service.
const NOT_QUICK: [&str; 8] = [
    "bridge-transport-amqp",
    "bridge-transport-kafka",
    "bridge-transport-nats",
    "bridge-transport-objects",
    "bridge-example",
    "bridge-simulation",
    "bridge-system-tests",
    "bridge-testkit",
];
/// The packages that have more unit tests with all features.
const WITH_FEATURES: [&str; 3] = ["bridge", "bridge-lease", "bridge-service"];
/// What the quick tests need.
const QUICK_REQUIREMENTS: [&str; 5] = ["cargo-nextest", "Mosquitto", "jq", "namespaces", "IPv6"];

/// The quick tests of the program `e2e`: each invariant between real Mosquittos, and random faults.
const QUICK_SYSTEM_TESTS: &[&str] = &[
    "policy::i01_i04_live_an_acl_costs_the_denied_message_and_neither_the_connection_nor_the_next",
    "refused_head::i02_behind_what_an_acl_denies_8404_messages_arrive_in_the_same_pass",
    "invariants::i03_from_the_queue_a_denied_message_is_deferred_and_another_code_is_final",
    "invariants::i05_a_packet_above_the_announced_limit_is_never_sent",
    "invariants::i06_permitted_messages_pass_a_broker_that_closes_after_each_refusal",
    "chaos::i07_kills_of_the_bridge_lose_no_message",
    "policy::i08_after_a_recovery_the_broker_retains_the_newest_value_of_each_topic",
    "restart::i09_each_binding_of_a_fan_out_delivers_all_of_its_own_across_a_kill",
    "policy::i10_what_an_acl_denies_is_recovered_first_on_the_same_connection_once_it_is_granted",
    "chaos::i11_a_queue_is_sent_after_a_silent_connection",
    "invariants::i12_a_queue_is_blocked_only_while_its_destination_is_away",
    "invariants::i13_a_full_queue_counts_what_its_policy_drops",
    "chaos::i14_a_full_disk_makes_the_source_wait_and_loses_nothing",
    "scale_out::i15_three_replicas_with_nonces_share_the_work",
    "invariants::i16_an_exclusive_session_with_a_suffix_never_connects",
    "collision::i17_two_bridges_with_one_client_id_at_mosquitto_do_little_harm_and_are_loud",
    "exclusive::i18_at_a_stop_in_order_the_standby_takes_over_at_once",
    "invariants::i19_the_attempts_of_a_dead_letter_are_the_refusals_of_the_broker",
    "invariants::i20_a_refused_message_stays_with_its_source_while_the_volume_is_full",
    "redrive::offline::i21_what_was_redriven_while_no_bridge_ran_is_sent_once_when_one_runs_and_nothing_else",
    "admin::i22_after_the_cause_is_mended_a_redrive_reaches_the_one_binding_that_missed_it",
    "invariants::i23_a_redrive_that_moves_only_some_answers_207",
    "chaos::i24_the_ledger_balances_through_refusals_cuts_restarts_and_kills",
    "reload::i25_a_file_that_cannot_be_used_changes_nothing_and_everyone_is_told_until_it_is_corrected",
    "invariants::i26_many_refusals_of_a_topic_are_one_line_of_the_log",
    "invariants::i27_a_denied_filter_is_named_and_costs_no_other_filter",
    "invariants::i28_pings_leave_while_a_full_queue_makes_the_source_wait",
    "retained::restore::i29_values_that_the_source_drops_anyway_are_reported_and_resync_gets_them_later",
    "admin_cli::find::i30_a_message_is_found_by_its_key_and_its_payload_wherever_it_is",
    "chaos::i31_a_halted_destination_costs_no_message_and_delays_no_other",
    "one_connection::i32_a_dead_connection_for_both_directions_is_one_condition",
    "one_connection::i33_a_reload_adds_and_removes_a_direction_without_a_reconnect_of_the_source",
    "memory::i34_messages_of_qos_0_and_2_stay_within_the_budget",
    "invariants::i35_a_failed_login_at_a_broker_makes_no_dead_letter",
    "reload::sources::i36_a_moved_route_takes_a_backlog_that_comes_after_its_guessed_end",
    "chaos::random_faults_with_mqtt_5",
    "chaos::random_faults_with_both_directions",
];

#[derive(Debug, clap::Args)]
pub(crate) struct TestArgs {
    /// Also run the slower tests, with databases, other brokers and a browser
    #[arg(long)]
    all: bool,
    /// Install what is missing without asking
    #[arg(long, short)]
    yes: bool,
    /// Run only the tests whose names contain one of these texts. This implies --all
    names: Vec<String>,
}

/// Installs what is missing, and runs the tests that can run on this machine.
pub(crate) fn run(args: &TestArgs) -> Result<()> {
    let consent = if args.yes {
        Consent::Given
    } else {
        Consent::Ask
    };
    let mut report = Report::new(true);
    let unmet = if args.all || !args.names.is_empty() {
        let unmet = setup::provide(&[setup::BUILD, TESTS].concat(), consent)?;
        report.run(nextest("tests", &without("all()", &unmet)).args(&args.names))?;
        if args.names.is_empty() {
            report.run(examples())?;
        }
        unmet
    } else {
        let unmet = setup::provide(&setup::named(&QUICK_REQUIREMENTS), consent)?;
        let excluded = NOT_QUICK.map(|package| format!("--exclude {package}"));
        let targets = format!(
            "--workspace {} --locked --lib --test e2e",
            excluded.join(" ")
        );
        report.run(nextest_of(
            "quick tests",
            &targets,
            &without(&quick(&NOT_QUICK), &unmet),
        ))?;
        unmet
    };
    for requirement in unmet {
        report.skip(requirement.name, "it is missing, so its tests did not run");
    }
    report.finish()
}

/// Runs all tests, or with `skip_quick` those that `cargo xtask test` has not run.
pub(crate) fn steps(report: &mut Report, skip_quick: bool) -> Result<()> {
    let rest = format!("not {}", quick(&[&NOT_QUICK[..], &WITH_FEATURES].concat()));
    report.run(nextest("tests", if skip_quick { &rest } else { "all()" }))?;
    report.run(examples())
}

/// The executable to test: `given`, or else a build with all features.
pub(crate) fn program(given: Option<&Path>) -> Result<PathBuf> {
    if let Some(given) = given {
        return fs::canonicalize(given).with_context(|| format!("cannot find {}", given.display()));
    }
    setup::provide(setup::BUILD, Consent::Ask)?;
    let build = "build --workspace --all-features --locked --bin mqtt-bridge";
    Report::new(false).run(TaskStep::cargo("build", build))?;
    let target = env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into());
    Ok(root().join(target).join("debug/mqtt-bridge"))
}

/// The step that runs the tests in `filterset`. All such steps use the same build.
pub(crate) fn nextest(name: &'static str, filterset: &str) -> TaskStep {
    nextest_of(name, ALL_TARGETS, filterset)
}

fn nextest_of(name: &'static str, targets: &str, filterset: &str) -> TaskStep {
    let nextest = TaskStep::cargo(name, &format!("nextest run {targets} --run-ignored all"));
    // A snapshot that differs fails its test, and leaves no file behind.
    nextest
        .args(["--filterset", filterset])
        .env("INSTA_UPDATE", "no")
}

fn examples() -> TaskStep {
    TaskStep::cargo("examples", "test --workspace --all-features --locked --doc")
}

/// The filterset of the quick tests, without the unit tests of these packages.
fn quick(packages: &[&str]) -> String {
    let any = |function: &str, names: &[&str]| {
        let each = names.iter().map(|name| format!("{function}(={name})"));
        each.collect::<Vec<_>>().join(" | ")
    };
    let (packages, tests) = (any("package", packages), any("test", QUICK_SYSTEM_TESTS));
    format!("((kind(lib) - ({packages})) | binary(=e2e) & ({tests}))")
}

/// `filterset` without the tests that need one of `unmet`.
fn without(filterset: &str, unmet: &[Requirement]) -> String {
    let skipped = unmet.iter().filter_map(|requirement| requirement.only_for);
    skipped.fold(filterset.to_owned(), |all, tests| {
        format!("{all} - ({tests})")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tests_of_a_missing_broker_are_left_out() {
        assert_eq!(without("all()", &[]), "all()");
        let nats = setup::named(&["NATS"]);
        assert_eq!(
            without("all()", &nats),
            "all() - (test(/(^|_|:)nats|jetstream/))"
        );
    }

    #[test]
    fn each_invariant_has_a_quick_test() {
        let page = fs::read_to_string(root().join("docs/src/invariants.md")).unwrap();
        for number in page.split("**I").skip(1).map(|rest| &rest[..2]) {
            let names_it = |test: &&str| test.contains(&format!("i{number}_"));
            assert!(QUICK_SYSTEM_TESTS.iter().any(names_it), "I{number}");
        }
    }

    /// nextest says nothing of a name that matches no test.
    #[test]
    fn each_quick_test_exists() {
        for test in QUICK_SYSTEM_TESTS {
            let (module, name) = test.rsplit_once("::").unwrap();
            let file = format!("crates/bridge/tests/e2e/{}.rs", module.replace("::", "/"));
            let code = fs::read_to_string(root().join(file)).unwrap();
            let mut words = code.split(|c: char| !c.is_alphanumeric() && c != '_');
            assert!(words.any(|word| word == name), "{test}");
        }
    }
}
