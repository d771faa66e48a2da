//! Windows and alarms in PostgreSQL, compared with SQL over what was published (I38).

use std::ops::Range;
use std::time::UNIX_EPOCH;

use bridge_system_tests::recipe::{PLANT, Recipe, TIMEOUT, block, publish, publish_as_in, read};
use bridge_testkit::{Mosquitto, Postgres, RawClient, RawPublish, wait_for};

use super::tables::until_status;
use crate::PROGRAM;

pub(super) async fn database(tables: &str) -> Postgres {
    let mut database = Postgres::start().await;
    database.require_no_password().await;
    database.sql(&format!("SET ROLE bridge; {tables}")).await;
    database
}

/// Waits until `query` gives `rows`. A busy machine needs minutes for 10,000 meters, so the time
/// limit begins again whenever the result changes.
pub(super) async fn until_rows(database: &Postgres, query: &str, rows: &str) {
    let mut found = database.sql(query).await;
    while found != rows {
        let what = format!("{query} gives `{rows}` instead of `{found}`");
        let changed = async || Some(database.sql(query).await).filter(|now| *now != found);
        found = wait_for(&what, 3 * TIMEOUT, changed).await;
    }
}

#[tokio::test]
async fn the_recipe_for_energy_meters_corrects_its_rows() {
    let table = block("docs/src/energy.md", "sql");
    let (plant, database) = tokio::join!(Mosquitto::start(), database(&table));
    let text = read("config/energy.yaml").replace(":5432/plant", ":5432/bridge");
    let ports = [(PLANT, plant.port()), ("localhost:5432", database.port())];
    let _recipe = Recipe::of_text(PROGRAM, text, &ports).await;
    publish_as_in("docs/src/energy.md", &[&plant]).await;
    let quarters =
        "SELECT string_agg(kwh::text, ' ' ORDER BY start) FROM energy WHERE period = 'quarter'";
    until_rows(&database, quarters, "0 0.25 0.5").await;
}

#[tokio::test]
async fn the_latest_value_follows_a_device_whose_clock_was_hours_ahead() {
    let table = "CREATE TABLE latest (sensor text PRIMARY KEY, value int, time timestamptz)";
    let (plant, database) = tokio::join!(Mosquitto::start(), database(table));
    for (steps, time) in [("[time: .t]", "{time}"), ("[]", "{.t|unix_time('s')}")] {
        let text = format!(
            r#"bridge: {{ id: plant }}
data_dir: data
sessions:
  plant: {{ url: "mqtt://localhost:1883", client_id: plant }}
  database: {{ url: "postgres://bridge@localhost:5432/bridge" }}
routes:
  r:
    from: {{ session: plant, topics: [t] }}
    steps: {steps}
    bindings:
      latest:
        session: database
        table: latest
        columns: {{ sensor: "{{topic}}", value: "{{.v}}", time: "{time}" }}
        upsert: {{ key: [sensor], newest: time }}
"#
        );
        let ports = [(PLANT, plant.port()), ("localhost:5432", database.port())];
        let _recipe = Recipe::of_text(PROGRAM, text, &ports).await;
        for (ahead, value) in [(6 * 3_600, "1"), (1, "2")] {
            let time = UNIX_EPOCH.elapsed().unwrap().as_secs() + ahead;
            publish(
                &plant,
                &[("t", format!(r#"{{"t": {time}, "v": {value}}}"#))],
            )
            .await;
            until_rows(&database, "SELECT value FROM latest", value).await;
        }
        database.sql("DELETE FROM latest").await;
    }
}

const METERS: &str = r#"bridge: { id: plant }
data_dir: data
archive: { keep: 1h }
sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant }
  database: { url: "postgres://bridge@localhost:5432/bridge" }
routes:
  readings:
    from: { session: plant, topics: ["t/+"] }
    steps: [time: { from: .time, on_wrong_clock: dead_letter }]
    bindings:
      sums:
        session: database
        steps: [aggregate: { every: 1m, value: .value, idle: 2s }]
        table: sums
        columns: { meter: "{topic[1]}", start: "{time}", min: "{.min}", max: "{.max}", sum: "{.sum}", count: "{.count}", last: "{.last}", computed: "{received}" }
        upsert: { key: [meter, start], newest: computed }
      increases:
        session: database
        steps: [aggregate: { every: 1m, value: .count, kind: counter, idle: 2s }]
        table: increases
        columns: { meter: "{topic[1]}", start: "{time}", increase: "{.increase}", computed: "{received}" }
        upsert: { key: [meter, start], newest: computed }
      alarms:
        session: database
        steps: [filter: .meter % 2 == 0, alarm: { raise: .value > 89 }]
        table: alarms
        columns: { id: "{id}", meter: "{topic[1]}", time: "{time}", state: "{.state}" }
"#;

/// What each table should have, and what it has.
const COMPARISONS: [[&str; 2]; 3] = [
    [
        "SELECT meter, date_trunc('minute', time), min(value), max(value), sum(value), count(*), \
            (array_agg(value ORDER BY time DESC))[1] FROM published GROUP BY 1, 2",
        "SELECT meter, start, min, max, sum, count, last FROM sums",
    ],
    [
        "SELECT meter, date_trunc('minute', time - interval '1 ms'), sum(count - before) \
            FROM (SELECT *, lag(count, 1, count) OVER (PARTITION BY meter ORDER BY time) AS before FROM published) steps GROUP BY 1, 2",
        "SELECT meter, start, increase FROM increases",
    ],
    [
        "SELECT meter, time, CASE WHEN hot THEN 'raised' ELSE 'cleared' END FROM (SELECT *, value > 89 AS hot, \
            lag(value > 89, 1, false) OVER (PARTITION BY meter ORDER BY time) AS was_hot FROM published WHERE meter % 2 = 0) changes \
            WHERE hot <> was_hot",
        "SELECT meter, time, state FROM alarms",
    ],
];

const ROUNDS: u64 = 9;
/// A time limit begins again after this many readings, because these tests judge sums and not a rate.
const READINGS_PER_WAIT: usize = 500;

/// Meters with their broker and their database. Each one sends nine readings, 15 s apart; those of the meters with
/// odd numbers change places. The variable `METERS` sets their number.
struct Plant {
    broker: Mosquitto,
    database: Postgres,
    meters: u64,
    /// The time of the first round, in seconds.
    first: u64,
}

impl Plant {
    async fn start() -> Self {
        let meters = crate::replicas::group::asked("METERS").unwrap_or(10_000);
        let first = UNIX_EPOCH.elapsed().unwrap().as_secs() / 60 * 60 - 600;
        let tables = format!(
            "CREATE TABLE sums (meter int, start timestamptz, min numeric, max numeric, sum numeric, count int, \
            last numeric, computed timestamptz, PRIMARY KEY (meter, start)); \
         CREATE TABLE increases (meter int, start timestamptz, increase numeric, computed timestamptz, PRIMARY KEY (meter, start)); \
         CREATE TABLE alarms (id uuid PRIMARY KEY, meter int, time timestamptz, state text); \
         CREATE TABLE published AS SELECT meter, to_timestamp({first} + 15 * round) AS time, \
            (meter * 7919 + round * round * 13337) % 100000 / 1000.0 AS value, meter + round * round AS count \
            FROM generate_series(0, {meters} - 1) meter, generate_series(0, {ROUNDS} - 1) round"
        );
        let plant = Mosquitto::builder()
            .max_queued_messages(1_000_000)
            .terse()
            .start();
        let (broker, database) = tokio::join!(plant, database(&tables));
        Self {
            broker,
            database,
            meters,
            first,
        }
    }

    async fn bridge(&self, text: &str) -> Recipe {
        let ports = [
            (PLANT, self.broker.port()),
            ("localhost:5432", self.database.port()),
        ];
        Recipe::of_text(PROGRAM, text.to_owned(), &ports).await
    }

    /// Each meter sends its readings of these turns.
    async fn publish(&self, turns: Range<u64>) {
        let Self { meters, first, .. } = *self;
        let reading = |number: u64| {
            let (meter, turn) = (number % meters, number / meters);
            let round = if meter % 2 == 0 {
                turn
            } else {
                [0, 2, 1, 4, 5, 3, 8, 6, 7][usize::try_from(turn).unwrap()]
            };
            let (time, value) = (
                first + 15 * round,
                (meter * 7919 + round * round * 13337) % 100_000,
            );
            let payload = format!(
                r#"{{"meter":{meter},"time":{time},"count":{},"value":{}.{:03}}}"#,
                meter + round * round,
                value / 1_000,
                value % 1_000
            );
            RawPublish::new(format!("t/{meter}"), payload)
        };
        let mut publisher = RawClient::connect(self.broker.port(), "meters")
            .await
            .unwrap();
        let readings = (meters * turns.start..meters * turns.end).map(reading);
        publisher
            .publish_all(readings, 100)
            .await
            .expect_all_accepted();
    }
}

/// The bridge ends 20 times while it reads the meters.
async fn count_while_ending(kills: bool) -> (Recipe, Plant) {
    const ENDS: u64 = 20;
    let plant = Plant::start().await;
    let (mut recipe, meters) = (plant.bridge(METERS).await, plant.meters);
    for end in 0..=ENDS {
        if kills {
            recipe.bridge.kill().await;
        } else {
            recipe.bridge.sigterm();
            assert!(recipe.bridge.wait().await.success());
        }
        if end == 0 {
            plant.publish(0..ROUNDS).await;
        }
        // Mosquitto 2.0.11 may answer a SUBSCRIBE only behind its whole backlog, so this does not wait until it is ready.
        let bridge = recipe.installation.bridge(PROGRAM).ready_path("/livez");
        recipe.bridge = bridge.start().await;
        let has_worked = async || {
            let received = recipe
                .bridge
                .metrics()
                .await
                .whole("bridge_source_received_total", &[]);
            (received >= Some(meters * ROUNDS / ENDS * 2 / 3)).then_some(())
        };
        // On a busy machine, the earlier runs may have taken all readings.
        let _ = tokio::time::timeout(TIMEOUT / 12, wait_for("more readings", TIMEOUT, has_worked))
            .await;
    }
    for comparison in COMPARISONS {
        until_equal(&plant.database, comparison).await;
    }
    (recipe, plant)
}

pub(super) async fn until_received(recipe: &Recipe, readings: u64) {
    wait_for(
        &format!("{readings} readings arrive"),
        TIMEOUT,
        async || {
            let metrics = recipe.bridge.metrics().await;
            let received = metrics.whole("bridge_source_received_total", &[]);
            (received >= Some(readings)).then_some(())
        },
    )
    .await;
}

async fn until_equal(database: &Postgres, [expected, stored]: [&str; 2]) {
    let count = database
        .sql(&format!("SELECT count(*) FROM ({expected}) counted"))
        .await;
    until_rows(
        database,
        &format!("SELECT count(*) FROM ({stored}) counted"),
        &count,
    )
    .await;
    // The count shows progress while the nine examples stay the same.
    let missing = format!("({expected}) EXCEPT ({stored})");
    let examples = format!("SELECT count(*) OVER (), * FROM ({missing}) missing LIMIT 9");
    until_rows(database, &examples, "").await;
}

#[tokio::test]
#[ignore = "long suite: it kills the bridge 20 times under load"]
async fn i38_with_20_kills_the_sums_and_alarms_of_10_000_meters_are_those_of_sql() {
    count_while_ending(true).await;
}

#[tokio::test]
#[ignore = "long suite: it stops the bridge 20 times under load"]
async fn i38_after_20_restarts_a_resend_gives_the_sums_of_sql_again() {
    let (recipe, plant) = count_while_ending(false).await;
    let database = &plant.database;
    database
        .sql("DELETE FROM sums; DELETE FROM increases")
        .await;
    for (binding, comparison) in ["sums", "increases"].into_iter().zip(COMPARISONS) {
        let resend = format!("resend --all --binding readings/{binding} --yes");
        let job = tokio::time::timeout(3 * TIMEOUT, recipe.command(&resend));
        job.await.expect("the resend is too slow");
        until_equal(database, comparison).await;
    }
}

#[tokio::test]
#[ignore = "long suite: it waits for two takeovers under load"]
async fn i38_a_full_queue_wrong_clocks_a_reload_failovers_and_a_retirement_change_no_sum() {
    let store =
        r#"store: { postgres: { url: "postgres://bridge@localhost:5432/bridge", lease_ttl: 5s } }"#;
    let text = format!("{METERS}{store}\n")
        .replace(
            "client_id: plant",
            "client_id: plant, session_mode: exclusive",
        )
        .replace(
            "table: sums",
            "table: sums\n        queue: { max_entries: 100 }\n        dead_letters: { max_entries: 500000 }",
        )
        // Only the retirement ends the last windows.
        .replace("idle: 2s", "idle: 1h");
    let plant = Plant::start().await;
    let mut pair = [plant.bridge(&text).await, plant.bridge(&text).await];
    let edit = async |pair: &[Recipe; 2], old: &str, new: &str| {
        for replica in pair {
            replica.installation.edit(|text| text.replace(old, new));
            replica.command("reload").await;
        }
    };
    pair[0].command("bindings pause readings/sums").await;
    plant.publish(0..3).await;
    let without_clock = |meter| {
        (
            format!("t/{meter}"),
            format!(r#"{{"meter":{meter},"time":5,"count":0,"value":99}}"#),
        )
    };
    let without_clocks: Vec<_> = (0..plant.meters).step_by(101).map(without_clock).collect();
    publish(&plant.broker, &without_clocks).await;
    plant.publish(3..5).await;
    // The first windows close in the fourth turn. A slow machine needs long for the turns before it.
    for readings in (0..=3 * plant.meters).step_by(READINGS_PER_WAIT) {
        until_received(&pair[0], readings).await;
    }
    until_status(&pair[0].installation, "queue_full").await;
    edit(&pair, "max_entries: 100", "max_entries: 100000").await;
    pair[0].command("bindings resume readings/sums").await;

    for (active, turns) in [(0, 5..7), (1, 7..ROUNDS)] {
        plant.publish(turns).await;
        let ending = &mut pair[active].bridge;
        if active == 0 {
            ending.sigterm();
            assert!(ending.wait().await.success());
        } else {
            ending.kill().await;
        }
        // Mosquitto 2.0.11 may answer the SUBSCRIBE only behind its whole backlog. So the time limit
        // is for each part of that backlog.
        let successor = &pair[1 - active];
        for readings in (1..).step_by(READINGS_PER_WAIT) {
            tokio::select! {
                _ = until_status(&successor.installation, r#""state": "subscribed""#) => break,
                () = until_received(successor, readings) => {}
            }
        }
        pair[active].bridge = pair[active].installation.bridge(PROGRAM).start().await;
    }
    edit(&pair, "  readings:\n", "  readings:\n    retired: true\n").await;
    for comparison in COMPARISONS {
        until_equal(&plant.database, comparison).await;
    }
}
