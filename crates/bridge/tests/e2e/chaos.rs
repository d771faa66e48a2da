//! The scenarios in `crates/testing/system-tests/scenarios`, and one short random plan for each profile.
//! `cargo xtask chaos` searches with new seeds.

use std::fs;
use std::path::Path;
use std::time::Duration;

use bridge_system_tests::chaos::{self, Anomaly, ChaosPlan, FaultKind, Judgement, Profile};

use crate::setup::BRIDGE;

const SCENARIOS: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../testing/system-tests/scenarios"
);

async fn passes(name: &str, plan: &ChaosPlan) -> Judgement {
    let evidence = Path::new(env!("CARGO_TARGET_TMPDIR"))
        .join("chaos")
        .join(name);
    let judgement = chaos::run(Path::new(BRIDGE), plan, &evidence).await;
    println!("{judgement}\n{}", judgement.exceptions);
    assert!(
        judgement.passed(),
        "{plan}history and log are in {}",
        evidence.display()
    );
    judgement
}

/// `within` has the seconds for the recovery, and allows no lost message, whatever its excuse.
macro_rules! scenarios {
    ($($(#[$condition:meta])* $name:ident $(within $seconds:literal)?,)*) => {
        $($(#[$condition])* #[tokio::test]
        async fn $name() {
            let text = fs::read_to_string(format!("{SCENARIOS}/{}.txt", stringify!($name)));
            let judgement = passes(stringify!($name), &text.unwrap().parse().unwrap()).await;
            for limit in Option::<u64>::None.into_iter()$(.chain([$seconds]))? {
                assert_eq!(judgement.count(Anomaly::Lost), 0);
                assert!(judgement.recovery.unwrap() <= Duration::from_secs(limit));
            }
        })*

        #[test]
        fn each_scenario_is_a_test() {
            let files = fs::read_dir(SCENARIOS).unwrap().filter(|it| it.as_ref().unwrap().path().is_file());
            assert_eq!(files.count(), [$(stringify!($name)),*].len());
        }
    };
}

scenarios! {
    i07_kills_of_the_bridge_lose_no_message,
    i07_kills_of_a_bridge_with_an_outbox_lose_no_message,
    i08_restarts_of_brokers_and_bridge_under_load_keep_the_order,
    i11_a_queue_is_sent_after_a_silent_connection,
    i14_a_full_disk_makes_the_source_wait_and_loses_nothing,
    i24_the_ledger_balances_through_refusals_cuts_restarts_and_kills,
    i31_a_halted_destination_costs_no_message_and_delays_no_other,
    i31_a_slow_destination_costs_no_message_with_mqtt_3_1_1,
    i31_a_slow_http_server_costs_no_message,
    i18_replicas_keep_the_order_through_a_halt_and_a_lost_database,
    a_source_line_that_flaps within 10,
    a_source_that_is_away_for_a_minute within 10,
    both_lines_flap_every_2_seconds within 10,
    both_lines_flap_every_5_seconds within 10,
    both_lines_flap_every_30_seconds within 10,
    bundles_on_a_long_line_that_flaps,
    a_large_message_on_a_narrow_line_that_flaps,
    #[cfg(feature = "amqp")]
    i07_an_amqp_server_that_is_slow_refusing_halted_and_killed_loses_nothing,
    #[cfg(feature = "nats")]
    i07_a_jetstream_server_that_is_slow_refusing_halted_and_killed_loses_nothing,
    #[cfg(feature = "objects")]
    i07_an_s3_server_that_is_slow_refusing_halted_and_killed_loses_nothing,
}

macro_rules! random_plans {
    ($($(#[$condition:meta])* $name:ident: $profile:ident)*) => {$(
        $(#[$condition])*
        #[tokio::test]
        async fn $name() {
            // Not every machine can mount a small volume, and a silent line takes long.
            let without = [FaultKind::DiskFull, FaultKind::HalfOpen];
            let profile = Profile::$profile;
            let plan = ChaosPlan::random(profile, profile as u64, Duration::from_secs(10), &without);
            passes(stringify!($name), &plan).await;
        }
    )*};
}

random_plans! {
    random_faults_with_mqtt_5: Plain
    random_faults_with_mqtt_3_1_1: Mqtt311
    random_faults_with_qos_2: Qos2
    random_faults_with_an_outbox: Outbox
    random_faults_with_fan_out: FanOut
    random_faults_with_both_directions: TwoWay
    random_faults_with_steps: Steps
    random_faults_with_bundles: Bundles
    random_faults_with_replicas: Replicas
    random_faults_with_http: Http
    #[cfg(feature = "kafka")]
    random_faults_with_kafka: Kafka
    random_faults_with_redis: Redis
    random_faults_with_postgresql: Postgres
}
