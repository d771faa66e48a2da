//! Runs the same worlds in every test run. `cargo xtask simulate` searches with new seeds.

use std::process::Command;
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

use bridge_simulation::Finding;
use bridge_simulation::broker::{BrokerRefusal, Rule, Which};
use bridge_simulation::plan::{
    BATCHING, Bottleneck, CHANGING, Fault, Plan, SOURCE, STEPPING, TWO_WAY, Trouble,
};

/// Enough for one world under load with each bottleneck.
const WORLDS: u64 = 96;

/// Runs the world of this seed. Returns its output, and whether it kept every promise.
fn world(seed: u64, show: &str) -> (String, bool) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_simulate"));
    command.args(["--show", show, "--seed", &seed.to_string()]);
    let output = command.output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(text.contains("ended after"), "seed {seed}: {text}");
    (text, output.status.success())
}

fn keep_the_promises(seeds: impl Iterator<Item = u64> + Send) {
    let (seeds, failed) = (Mutex::new(seeds), Mutex::new(Vec::new()));
    let work = || {
        loop {
            let Some(seed) = seeds.lock().unwrap().next() else {
                return;
            };
            let (text, kept) = world(seed, "findings");
            if !kept {
                let failure = format!("cargo xtask simulate --seed {seed}\n{text}");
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

/// These worlds are two tests, because one would come close to the time limit on a busy machine.
#[test]
fn the_first_worlds_keep_the_promises() {
    keep_the_promises((0..WORLDS / 2).filter(|seed| Bottleneck::of(*seed).is_none()));
}

#[test]
fn further_worlds_keep_the_promises() {
    keep_the_promises((WORLDS / 2..WORLDS).filter(|seed| Bottleneck::of(*seed).is_none()));
}

#[test]
fn i33_changes_that_have_failed_before_keep_the_promises() {
    let seeds = [917, 945, 1_023, 1_075, 1_153, 1_179];
    keep_the_promises(seeds.into_iter().map(|seed| 2_898_268_000 + seed));
}

#[test]
fn i33_changes_without_the_database_and_beside_the_old_file_keep_the_promises() {
    let seeds = [1_115, 1_273, 1_375, 4_757, 5_497];
    keep_the_promises(seeds.into_iter().map(|seed| 2_406_740_000 + seed));
}

#[test]
fn i08_a_binding_gets_no_backlog_of_topics_that_it_has_taken_from_nobody() {
    keep_the_promises([2_406_743_091, 2_406_743_443].into_iter());
}

#[test]
fn i33_moves_without_the_record_and_splits_in_a_pair_keep_the_promises() {
    let seeds = [2_533_001_021, 2_533_000_334, 2_533_000_219, 2_543_000_011];
    keep_the_promises(seeds.into_iter());
}

#[test]
fn i33_an_old_session_stays_subscribed_while_another_one_catches_up_for_the_same_route() {
    keep_the_promises([2_931_643_651].into_iter());
}

#[test]
fn worlds_with_both_directions_on_one_connection_keep_the_promises() {
    keep_the_promises(TWO_WAY..TWO_WAY + 24);
}

#[test]
fn i35_worlds_with_batches_and_parallel_requests_keep_the_promises() {
    keep_the_promises(BATCHING..BATCHING + 16);
}

#[test]
fn i07_worlds_with_steps_lose_no_change_and_no_redriven_failure() {
    // In the last one, a message is left with the source while later ones of its topic settle.
    keep_the_promises((0..16).chain([19]).map(|seed| STEPPING + seed));
}

#[test]
fn i33_random_changes_lose_no_message_and_keep_the_order() {
    keep_the_promises(CHANGING..CHANGING + 12);
}

#[test]
fn i33_a_route_moves_to_another_session_while_messages_wait_at_the_source() {
    keep_the_promises([CHANGING + 132, CHANGING + 28].into_iter());
}

#[test]
fn i33_a_binding_or_route_is_renamed_while_messages_wait_in_its_queue() {
    keep_the_promises([CHANGING + 20, CHANGING + 16].into_iter());
}

#[test]
fn i08_the_new_route_of_a_split_does_not_pass_the_queue_of_the_old_one() {
    keep_the_promises([CHANGING + 32, CHANGING + 39].into_iter());
}

#[test]
fn i33_the_judge_notices_a_loss_during_a_change() {
    let mut plan = Plan::of(CHANGING + 132);
    // The source forgets its sessions just after the change, with the messages that wait in them.
    let (change, _) = plan.rollouts().next().unwrap();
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

/// Each of these worlds has shown a defect.
#[test]
fn worlds_that_have_failed_keep_the_promises() {
    let seeds = [
        // I08: after the rollout of a split, the new binding passed a message with an earlier time.
        2_939_944_307,
        // I34: compaction copied the same settles from segment to segment without end.
        3_699_223_386,
        // I33: a route was widened while the record could not be saved, and then got another client id.
        2_209_927_342,
        // I08: after a split, the new binding passed messages that the old one could not store.
        2_209_927_967,
        // I11: a lane with little memory read a parked message and the queue in turn, without end.
        1_162_202_961,
        // I08: puts under the new name of a binding passed failed ones under its old name.
        2_570_921_559,
        // I11: with `direct_hold`, two keys that always fail held the source for ever.
        3_209_923_380,
        // I08: `direct_hold` left a message with the source, but not a later one of its key.
        3_797_725_998,
        // I11: a message that always fails waited for ever after one of another key was given up.
        3_570_922_863,
        // I10: a refused live message made deferred ones of its topic due.
        523_013_771,
        // I11: with `direct_hold`, a message without an answer held its source for ever.
        523_013_604,
        // I24: a retained message was counted twice when its lane started again.
        815_242_861,
        // I32: the acknowledgement of a retained message waited for the database, without a condition.
        417_821_941,
        // I32: dead letters were called full while the store failed.
        417_821_868,
        // I32: a replica with nothing to write did not report a silent database.
        439_329_114,
        // I11: after a restart, a close was always blamed on the release of old packet ids.
        1_255_228_840,
        // I32: a silent database was a condition only of the bindings that had tried to use it.
        1_723_325_520,
        // I32: a replica that never got the lease of its queue had no condition.
        931_639_694,
        // I18: the temporary client of a reload stayed connected without the lease.
        177_534_998,
        // The judge took a repeat for a change: the source had dropped the retained value between them.
        4_716_961_692,
        // I11: a result of the steps from before a crash was taken for the new one, and stayed in the queue.
        4_033_990_819,
        // The judge expected a drain, although the new name of its session could not be recorded.
        2_564_739_815,
        // I08: the old session of a handover subscribed again, and passed what the new one held back.
        2_232_063_652,
        // I32: a full disk that had ended was reported again at the next write.
        1_294_353_380,
        // I07: with `direct_hold`, bindings worked on copies that another one had left, for ever.
        3_294_354_506,
        // I08: after an outage of the database, a part of a split route stored newer messages first.
        2_294_349_887,
        2_294_356_571,
        // I08: a part of a split route got the backlog of another route's session before its own.
        2_294_348_639,
        // I09: a close cut off the split of a batch, and its accepted parts were sent again.
        3_570_572_903,
        3_570_579_299,
        // The judge expected the order to hold, although a rename could not be recorded.
        2_570_576_671,
        // I32: `direct_hold` kept messages in the memory of a standby, without a condition.
        1_093_497_385,
        // The judge did not allow for deliveries that an outage of the database left unrecorded.
        2_093_497_159,
        // The judge did not allow for a queue that a refused message and a dead letter had filled.
        477_005_398,
        // I35: refusals of the address had spent the attempts, so one failure made a dead letter.
        3_596_848_360,
        3_596_849_959,
        // The judge expected retained values to be restored for a binding that was removed by then.
        2_596_851_359,
        // The judge did not see that a standby with the old file had moved a route back.
        2_604_461_495,
        // I32: while the outcome of an adoption was unknown, failures of the database had no condition.
        1_827_296_131,
    ];
    keep_the_promises(seeds.into_iter());
}

#[test]
fn a_seed_replays_to_the_last_event() {
    for seed in (0..8).chain([CHANGING + 4]) {
        assert_eq!(world(seed, "events"), world(seed, "events"), "seed {seed}");
    }
    assert_ne!(world(0, "events"), world(1, "events"));
}

#[test]
fn i13_the_dead_letters_of_a_killed_replica_are_kept_beyond_the_limit() {
    let mut plan = Plan::of(1189);
    assert!(plan.shared && plan.bindings[1].max_dead_letters == 3);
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
        let mut plan = Plan::of(18);
        assert!(plan.spare);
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
        ..Plan::of(18)
    });
    assert!(with.is_empty(), "{with:?}");
    assert!(without.contains(&"I18"), "{without:?}");
}
