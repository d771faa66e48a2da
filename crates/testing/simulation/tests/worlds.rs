//! Runs the scenarios, and in the long suite the first seeds of each kind of world.
//! `cargo xtask simulate` searches with new seeds.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

use bridge_runtime::OnFull;
use bridge_simulation::Finding;
use bridge_simulation::broker::{BrokerRefusal, Rule, Which};
use bridge_simulation::network::Reach;
use bridge_simulation::plan::{
    BATCHING, Bottleneck, CHANGING, EXACTLY_ONCE, Exit, Fault, GROUPING, GroupSetup, METERING,
    MemberFault, Plan, Return, SOURCE, STATES, STEPPING, TWO_WAY, Trouble, WAY_BACK,
};
use bridge_testkit::{ProtocolLevel, RawPublish};

/// Enough for one world under load with each bottleneck.
const WORLDS: u64 = 96;
/// The folder with the scenarios of defects that are not corrected yet.
const KNOWN_FAILURES: &str = "known-failures";

fn scenario(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("scenarios")
        .join(name)
}

/// Runs the world that `argument` names. Returns its output, and whether it kept every promise.
fn world(argument: &str, show: &str) -> (String, bool) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_simulate"));
    let output = command.args(["--show", show, argument]).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(text.contains("ended after"), "{argument}: {text}");
    (text, output.status.success())
}

fn keep_the_promises(seeds: impl Iterator<Item = u64> + Send) {
    all_pass(seeds.map(|seed| format!("--seed={seed}")));
}

fn scenarios_pass(folder: &str) {
    let files = fs::read_dir(scenario(folder)).unwrap();
    all_pass(files.map(|file| file.unwrap().path().display().to_string()));
}

/// The names of the files of the known failures.
fn known_failures() -> impl Iterator<Item = String> {
    // Git keeps no empty folder.
    let files = fs::read_dir(scenario(KNOWN_FAILURES)).into_iter().flatten();
    files.map(|file| file.unwrap().file_name().into_string().unwrap())
}

fn all_pass(arguments: impl Iterator<Item = String> + Send) {
    let (arguments, failed) = (Mutex::new(arguments), Mutex::new(Vec::new()));
    let work = || {
        loop {
            let Some(argument) = arguments.lock().unwrap().next() else {
                return;
            };
            let (text, kept) = world(&argument, "findings");
            if !kept {
                let failure = format!("cargo xtask simulate {argument}\n{text}");
                failed.lock().unwrap().push(failure);
            }
        }
    };
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().unwrap().get() {
            scope.spawn(work);
        }
    });
    let failed = failed.into_inner().unwrap();
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}

#[test]
fn the_scenarios_of_delivery_keep_the_promises() {
    scenarios_pass("delivery");
}

#[test]
fn i33_the_scenarios_of_changes_keep_the_promises() {
    scenarios_pass("changes");
}

#[test]
fn i08_the_scenarios_of_two_way_routes_keep_the_promises() {
    let files = fs::read_dir(scenario("two-way")).unwrap();
    for file in files.map(|file| file.unwrap().path().display().to_string()) {
        // None of them may hide behind an exception, except that an ephemeral session misses the messages of a gap.
        let (text, kept) = world(&file, "findings");
        let text = text.replace("guarantees.md#ephemeral-session", "");
        assert!(kept && !text.contains("guarantees.md#"), "{file}: {text}");
    }
}

#[test]
#[ignore = "long suite: it runs many worlds"]
fn i08_worlds_with_two_way_routes_set_no_writer_back() {
    keep_the_promises(TWO_WAY..TWO_WAY + 200);
}

#[test]
fn i39_bursts_of_qos_2_arrive_once_through_power_cuts_and_lost_connections() {
    keep_the_promises(EXACTLY_ONCE..EXACTLY_ONCE + 24);
}

#[test]
fn i44_destinations_end_with_the_states_that_have_changed_during_a_fault() {
    keep_the_promises(STATES..STATES + 24);
}

/// These worlds fail if any one of the four packets of an exchange does not wait for its sync.
#[test]
#[ignore = "long suite: it runs many worlds"]
fn i39_more_bursts_of_qos_2_arrive_once() {
    keep_the_promises(EXACTLY_ONCE + 24..EXACTLY_ONCE + 400);
}

#[test]
#[ignore = "long suite: they need much CPU time"]
fn the_slow_scenarios_keep_the_promises() {
    scenarios_pass("slow");
}

#[test]
fn each_known_failure_is_in_the_book() {
    let known = include_str!("../../../../docs/src/known-failures.md");
    for name in known_failures() {
        Plan::read(&scenario(KNOWN_FAILURES).join(&name)).unwrap();
        assert!(
            known.contains(&format!("`{name}`")),
            "name `{name}` in docs/src/known-failures.md"
        );
    }
}

#[test]
#[ignore = "long suite: it runs worlds that are expected to fail"]
fn each_known_failure_still_fails() {
    for name in known_failures() {
        let path = scenario(KNOWN_FAILURES).join(&name);
        let (text, _) = world(&path.display().to_string(), "findings");
        // The name begins with the broken promise. The judge may excuse it as a known failure.
        let promise = format!("{}:", name.split('_').next().unwrap().to_uppercase());
        let shows_it = |line: &str| line.starts_with(&promise) || line.contains("#known-");
        assert!(
            text.lines().any(shows_it),
            "{name} no longer breaks the promise in its name. If the defect is corrected, move the \
             file to scenarios/delivery, changes or two-way, and remove its entry from \"Known \
             failures\" in docs/src/known-failures.md. If not, save another world that shows it.\n{text}"
        );
    }
}

#[test]
#[ignore = "long suite: it runs many worlds"]
fn the_first_worlds_keep_the_promises() {
    keep_the_promises((0..WORLDS / 3).filter(|seed| Bottleneck::of(*seed).is_none()));
}

#[test]
#[ignore = "long suite: it runs many worlds"]
fn worlds_with_both_directions_on_one_connection_keep_the_promises() {
    keep_the_promises(WAY_BACK..WAY_BACK + 24);
}

#[test]
#[ignore = "long suite: it runs many worlds"]
fn i35_worlds_with_batches_and_parallel_requests_keep_the_promises() {
    keep_the_promises(BATCHING..BATCHING + 16);
}

#[test]
#[ignore = "long suite: it runs many worlds"]
fn i07_worlds_with_steps_lose_no_change_and_no_redriven_failure() {
    keep_the_promises(STEPPING..STEPPING + 16);
}

#[test]
#[ignore = "long suite: it runs many worlds"]
fn i38_worlds_with_meters_have_exact_sums_and_alarms() {
    keep_the_promises(METERING..METERING + 48);
}

#[test]
#[ignore = "long suite: it runs many worlds"]
fn i33_random_changes_lose_no_message_and_keep_the_order() {
    keep_the_promises(CHANGING..CHANGING + 12);
}

#[test]
fn i33_the_judge_notices_a_loss_during_a_change() {
    let path = scenario("changes/i33_a_route_moves_while_messages_wait_at_the_source.yaml");
    let mut plan = Plan::read(&path).unwrap();
    // The source forgets its sessions just after the change, with the messages that wait in them.
    let is_change = |fault: &&Fault| matches!(fault.trouble, Trouble::Change(_));
    let change = plan.faults.iter().find(is_change).unwrap().at;
    plan.faults.push(Fault {
        at: change + Duration::from_millis(1),
        lasts: Duration::ZERO,
        trouble: Trouble::Restart(SOURCE, false),
    });
    let outcome = thread::spawn(move || bridge_simulation::world::run(&plan, false));
    let findings = outcome.join().unwrap().unwrap().findings;
    let is_loss = |finding: &Finding| finding.promise == "I33" && finding.seen.contains("lost");
    assert!(findings.iter().any(is_loss), "{findings:?}");
}

#[test]
#[ignore = "long suite: it runs many worlds"]
fn i31_no_bottleneck_costs_a_message() {
    let under_load = |seed: &u64| Bottleneck::of(*seed).is_some();
    let first = |such: fn(&Plan) -> bool| {
        let mut seeds = (WORLDS..10 * WORLDS).filter(under_load);
        seeds.find(|seed| such(&Plan::of(*seed))).unwrap()
    };
    let qos_0 = first(|plan| plan.messages[0].1.qos == 0 && !plan.faults.is_empty());
    let crash = first(|plan| plan.has(Trouble::ends_the_process));
    keep_the_promises((0..WORLDS).filter(under_load).chain([qos_0, crash]));
}

#[test]
fn a_seed_and_its_scenario_agree_to_the_last_event() {
    let events = |argument: &str| world(argument, "events");
    let mut different = BTreeSet::new();
    for seed in [0, CHANGING + 4, BATCHING + 1, STEPPING + 1, GROUPING + 1] {
        let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("world-{seed}.yaml"));
        fs::write(&file, Plan::of(seed).to_scenario()).unwrap();
        let of_seed = events(&format!("--seed={seed}"));
        assert_eq!(of_seed, events(&file.display().to_string()), "seed {seed}");
        assert!(different.insert(of_seed), "seed {seed}");
    }
}

#[test]
fn i13_the_dead_letters_of_a_killed_replica_are_kept_beyond_the_limit() {
    let mut plan = Plan::read(&scenario("bases/few_dead_letters_in_a_database.yaml")).unwrap();
    let rule = Rule {
        which: Which::Topic("0".to_owned()),
        refusal: BrokerRefusal::Code(0x99),
    };
    let fault = |at, trouble| Fault {
        at: Duration::from_secs(at),
        lasts: Duration::from_secs(1),
        trouble,
    };
    // Both processes fill their dead letters before the second one adopts those of the first.
    plan.faults = vec![
        fault(0, Trouble::DeniedForGood("east", rule)),
        fault(3, Trouble::Kill),
    ];
    let outcome = thread::spawn(move || bridge_simulation::world::run(&plan, false));
    assert_eq!(outcome.join().unwrap().unwrap().findings, []);
}

#[test]
fn i17_a_line_that_is_cut_every_two_seconds_pauses_no_delivery_for_ten() {
    const LASTS: u32 = 90;
    let worlds =
        [(ProtocolLevel::V5, 1), (ProtocolLevel::V311, 10)].map(|(protocol, per_second)| {
            let mut plan = Plan::read(&scenario("bases/one_binding.yaml")).unwrap();
            plan.protocols = [protocol; 2];
            let message = |number| {
                let publish = RawPublish::new(format!("t/{}", number % 3), format!("{number} "));
                (Duration::from_secs(1) * number / per_second, publish)
            };
            plan.messages = (0..LASTS * per_second).map(message).collect();
            let cut = |second: u32| Fault {
                at: Duration::from_secs(second.into()),
                lasts: Duration::ZERO,
                trouble: Trouble::Cut("east"),
            };
            plan.faults = (2..=LASTS).step_by(2).map(cut).collect();
            let file =
                Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("cuts-{per_second}.yaml"));
            fs::write(&file, plan.to_scenario()).unwrap();
            file.display().to_string()
        });
    all_pass(worlds.into_iter());
}

#[test]
#[ignore = "long suite: it runs many worlds"]
fn worlds_with_several_connections_keep_the_promises() {
    let seeds = (0..24).filter(|seed| Bottleneck::of(*seed).is_none());
    all_pass(seeds.map(|seed| {
        let plan = Plan {
            connections: Some(3),
            ..Plan::of(seed)
        };
        let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("connections-{seed}.yaml"));
        fs::write(&file, plan.to_scenario()).unwrap();
        file.display().to_string()
    }));
}

fn halted_beside_a_spare() -> Plan {
    Plan::read(&scenario("bases/halted_beside_a_spare.yaml")).unwrap()
}

/// The promises that are broken in this world with fencing, and without it.
fn with_and_without_fencing(plan: fn() -> Plan) -> [Vec<&'static str>; 2] {
    [false, true].map(|unfenced| {
        let plan = Plan { unfenced, ..plan() };
        let outcome = thread::spawn(move || bridge_simulation::world::run(&plan, false));
        let findings = outcome.join().unwrap().unwrap().findings;
        findings.iter().map(|finding| finding.promise).collect()
    })
}

#[test]
fn i18_the_judge_notices_a_replica_that_publishes_after_its_queue_was_adopted() {
    let [with, without] = with_and_without_fencing(|| {
        let mut plan = halted_beside_a_spare();
        plan.faults.last_mut().unwrap().lasts = Duration::from_secs(30);
        plan.bindings[0].max_in_flight = 1;
        plan
    });
    assert!(with.is_empty(), "{with:?}");
    assert!(without.contains(&"I18"), "{without:?}");
}

#[test]
fn i18_the_judge_notices_an_exclusive_session_that_writes_without_the_lease() {
    let [with, without] = with_and_without_fencing(|| Plan {
        pair: true,
        spare: false,
        // Otherwise each packet of QoS 2 waits for the store, which refuses a replica without the lease.
        ephemeral: true,
        ..halted_beside_a_spare()
    });
    assert!(with.is_empty(), "{with:?}");
    assert!(without.contains(&"I18"), "{without:?}");
}

/// Runs worlds that have to keep the promises. Each of the `events` has to occur in one of them.
fn pass_with_events(arguments: impl IntoIterator<Item = String>, events: &[&str]) {
    let mut missing = events.to_vec();
    for argument in arguments {
        let (text, kept) = world(&argument, "events");
        let end = &text[text.find("ended after").unwrap()..];
        assert!(kept, "cargo xtask simulate {argument}\n{end}");
        missing.retain(|event| !text.contains(event));
    }
    assert!(missing.is_empty(), "no world had these events: {missing:?}");
}

#[test]
fn i41_groups_that_grow_shrink_and_roll_deliver_every_message() {
    let events = [
        "queued messages were adopted",
        "queued messages were given back",
        "queued messages were given away",
        "deferred messages were given away",
        "the session of an absent member was drained",
        "the session of a running member was drained",
        "returns at an adoption",
        "returns at a drain",
        "loses an answer",
    ];
    // If the generator changes, choose a few seeds that have all these events again.
    let seeds = [0, 2, 11, 15].map(|seed| format!("--seed={}", GROUPING + seed));
    pass_with_events(seeds, &events);
}

#[test]
#[ignore = "long suite: it runs many worlds"]
fn i41_more_worlds_with_groups_keep_the_promises() {
    keep_the_promises(GROUPING..GROUPING + 64);
}

/// Three members get 300 messages within 100 s. Each fault has its beginning and its length in seconds.
fn group_of_three(faults: impl IntoIterator<Item = (u64, u64, Trouble)>) -> Plan {
    let message = |number: u32| {
        let publish = RawPublish::new("t/0", format!("{number} "));
        (Duration::from_millis(333) * number, publish)
    };
    let fault = |(at, lasts, trouble)| Fault {
        at: Duration::from_secs(at),
        lasts: Duration::from_secs(lasts),
        trouble,
    };
    Plan {
        shared: true,
        group: Some(GroupSetup {
            members: 3,
            member_timeout: Duration::from_secs(30),
        }),
        messages: (0..300).map(message).collect(),
        faults: faults.into_iter().map(fault).collect(),
        ..Plan::read(&scenario("bases/one_binding.yaml")).unwrap()
    }
}

/// Returns the argument that runs the plan.
fn saved(name: &str, plan: &Plan) -> String {
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}.yaml"));
    fs::write(&file, plan.to_scenario()).unwrap();
    file.display().to_string()
}

const fn stops(member: u32, returns: Return) -> Trouble {
    Trouble::Member(member, MemberFault::Away(Exit::Stop, returns))
}

/// Each of three members has 100 messages for a queue of `max_entries`.
fn rollout_during_an_outage(max_entries: u64) -> Plan {
    let mut plan = group_of_three([
        (0, 120, Trouble::Refused("east")),
        (50, 10, stops(2, Return::AtEnd)),
        (65, 10, stops(1, Return::AtEnd)),
        (80, 10, stops(0, Return::AtEnd)),
    ]);
    let binding = &mut plan.bindings[0];
    (binding.max_entries, binding.on_full) = (max_entries, OnFull::DropOldest);
    plan
}

#[test]
fn i41_a_rollout_during_an_outage_drops_nothing() {
    let world = saved("rollout", &rollout_during_an_outage(120));
    pass_with_events([world], &["were adopted", "were given back"]);
}

#[test]
fn i41_the_backlog_of_an_absent_member_displaces_nothing_during_an_outage() {
    let mut plan = rollout_during_an_outage(120);
    plan.faults.truncate(2);
    // The broker keeps more for this member than the others have room for.
    let away = &mut plan.faults[1];
    (away.at, away.lasts) = (Duration::from_secs(60), Duration::from_secs(55));
    pass_with_events([saved("late-return", &plan)], &["member was drained"]);
}

#[test]
fn i41_the_judge_notices_a_group_that_drops_messages() {
    let (text, _) = world(
        &saved("overflow", &rollout_during_an_outage(80)),
        "findings",
    );
    assert!(text.contains("I07:") && text.contains("I13:"), "{text}");
}

#[test]
fn i41_a_group_that_grows_to_three_and_shrinks_to_two_strands_nothing() {
    let plan = group_of_three([
        (10, 0, Trouble::Member(1, MemberFault::Joins)),
        (10, 0, Trouble::Member(2, MemberFault::Joins)),
        (40, 0, stops(2, Return::Never)),
    ]);
    pass_with_events([saved("scaling", &plan)], &["member was drained"]);
}

#[test]
fn i41_the_others_deliver_the_share_of_a_member_without_a_line() {
    let cut = MemberFault::CutOffForGood("east", Reach::Silent);
    let plan = group_of_three([(10, 0, Trouble::Member(1, cut))]);
    pass_with_events([saved("cut-off", &plan)], &["were given away"]);
}
