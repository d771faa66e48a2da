//! The recipes on a gateway whose clock is wrong (I42).

use std::process::Output;

use bridge_system_tests::recipe::{
    CLOUD, PLANT, Recipe, TIMEOUT, block, next, publish, read, subscriber,
};
use bridge_testkit::systems::HttpApp;
use bridge_testkit::{Mosquitto, Postgres, ShiftedClock, wait_for, wait_until};
use serde_json::{Value, json};
use tokio::process::Command;

use super::meters::{database, until_rows};
use super::tables::until_status;
use crate::PROGRAM;

/// 2026-07-15T00:00:00Z.
const MIDNIGHT: i64 = 1_784_073_600;
const HOUR: i64 = 3_600;

/// A bridge with a clock of its own.
struct Gateway {
    recipe: Recipe,
    clock: ShiftedClock,
}

/// The seconds since 1970 of a time of that day.
const fn at(hour: i64, minute: i64) -> i64 {
    MIDNIGHT + hour * HOUR + minute * 60
}

impl Gateway {
    async fn start(text: String, ports: &[(&str, u16)], shown: i64) -> Self {
        let text = text.replace(":5432/plant", ":5432/bridge");
        let mut recipe = Recipe::of_text(PROGRAM, text, ports).await;
        recipe.bridge.kill().await;
        std::fs::remove_dir_all(Self::data_dir(&recipe)).unwrap();
        let clock = ShiftedClock::showing(shown);
        recipe.bridge = clock
            .apply_to(recipe.installation.bridge(PROGRAM))
            .start()
            .await;
        Self { recipe, clock }
    }

    fn data_dir(recipe: &Recipe) -> std::path::PathBuf {
        let config = recipe.installation.config_path();
        let text = std::fs::read_to_string(&config).unwrap();
        config.with_file_name(
            text.lines()
                .find_map(|it| it.strip_prefix("data_dir: "))
                .unwrap(),
        )
    }

    /// The power fails, and the clock shows `shown` when it is back.
    async fn cut_power(&mut self, shown: i64) {
        // The search waits until the archive has all messages.
        self.run("find --text nothing").await;
        self.recipe.bridge.kill().await;
        ShiftedClock::reboot(&Self::data_dir(&self.recipe));
        self.clock.set(shown);
        self.recipe.bridge.relaunch();
        self.recipe.bridge.ready().await;
    }

    async fn run(&self, words: &str) -> Output {
        let mut command = Command::new(PROGRAM);
        command.env("BRIDGE_CONFIG", self.recipe.installation.config_path());
        command.args(words.split(' ')).output().await.unwrap()
    }

    async fn conditions(&self) -> Vec<Value> {
        let status: Value =
            serde_json::from_slice(&self.run("status --json").await.stdout).unwrap();
        status["conditions"].as_array().unwrap().clone()
    }

    async fn until_without(&self, words: &str) {
        wait_for(&format!("no condition has {words}"), TIMEOUT, async || {
            (!json!(self.conditions().await).to_string().contains(words)).then_some(())
        })
        .await;
    }

    /// Runs the command that a condition advises for `binding`.
    async fn follow_advice(&self, binding: &str) -> Output {
        let begins = format!("resend --binding {binding} ");
        let status = until_status(&self.recipe.installation, &begins).await;
        let (advice, _) = status[status.find(&begins).unwrap()..]
            .split_once('`')
            .unwrap();
        self.run(&format!("{advice} --yes")).await
    }

    async fn until_received(&self, messages: u64) {
        wait_for(
            &format!("{messages} messages are received"),
            TIMEOUT,
            async || {
                let metrics = self.recipe.bridge.metrics().await;
                (metrics.whole("bridge_source_received_total", &[]) >= Some(messages)).then_some(())
            },
        )
        .await;
    }
}

fn says(output: &Output, words: &str) -> bool {
    let streams = [&output.stdout, &output.stderr];
    (streams.iter()).any(|it| String::from_utf8_lossy(it).contains(words))
}

async fn publish_counts(broker: &Mosquitto, counts: &[(i64, u64)]) {
    let reading =
        |(time, kwh): &(i64, u64)| ("meters/1", json!({ "kwh": kwh, "time": time }).to_string());
    publish(broker, &counts.iter().map(reading).collect::<Vec<_>>()).await;
}

/// The energy recipe with three readings, at 07:00.
async fn energy() -> (Gateway, Mosquitto, Postgres) {
    let table = block("docs/src/energy.md", "sql");
    let (plant, database) = tokio::join!(Mosquitto::start(), database(&table));
    let ports = [(PLANT, plant.port()), ("localhost:5432", database.port())];
    let gateway = Gateway::start(read("config/energy.yaml"), &ports, at(7, 0)).await;
    publish_counts(
        &plant,
        &[(at(6, 30), 100), (at(6, 45), 101), (at(7, 0), 102)],
    )
    .await;
    until_rows(&database, TOTAL, "2").await;
    (gateway, plant, database)
}

const TOTAL: &str = "SELECT trim_scale(sum(kwh)) FROM energy WHERE period = 'quarter'";
const FROM_TEN: &str = "SELECT string_agg(trim_scale(kwh)::text, ' ' ORDER BY start) FROM energy \
    WHERE period = 'quarter' AND start >= '2026-07-15T10:00:00Z'";
const LATER_COUNTS: [(i64, u64); 3] = [(at(10, 0), 114), (at(10, 15), 119), (at(10, 30), 120)];

#[tokio::test]
async fn i42_a_clock_that_boots_years_behind_overrules_no_meter_and_orders_no_revision() {
    let (mut gateway, plant, database) = energy().await;
    gateway.cut_power(at(-30_000, 0)).await;

    // The first of these corrects a row from before the power cut.
    publish_counts(&plant, &[(at(6, 15), 97)]).await;
    publish_counts(&plant, &LATER_COUNTS).await;

    until_rows(&database, FROM_TEN, "5 1").await;
    until_rows(&database, TOTAL, "23").await;
    let kinds: Vec<_> = gateway
        .conditions()
        .await
        .into_iter()
        .map(|it| it["type"].clone())
        .collect();
    assert!(kinds.contains(&json!("clock_behind")), "{kinds:?}");
    assert!(
        !kinds.contains(&json!("wrong_clock")) && !kinds.contains(&json!("dead_letters")),
        "{kinds:?}"
    );
    // A selection has the messages from before the power cut, although their times lie ahead.
    let command = "resend --binding energy/quarters --all --dry-run --json";
    let resent = String::from_utf8(gateway.run(command).await.stdout).unwrap();
    assert_eq!(
        serde_json::from_str::<Value>(&resent).unwrap()["matched"],
        7,
        "{resent}"
    );
    gateway.clock.set(at(10, 31));
    gateway.until_without("clock").await;
}

#[tokio::test]
async fn i42_the_advised_resend_recovers_the_readings_that_an_unnoticed_old_clock_has_refused() {
    let (mut gateway, plant, database) = energy().await;
    // The clock goes on where it has stopped, so nothing shows that it is four hours behind.
    gateway.cut_power(at(7, 2)).await;
    publish_counts(&plant, &LATER_COUNTS).await;
    until_status(&gateway.recipe.installation, "wrong_clock").await;
    gateway.until_received(3).await;

    gateway.clock.jump(4 * HOUR);
    gateway.until_without("wrong_clock").await;
    publish_counts(&plant, &[(at(10, 45), 122), (at(11, 0), 123)]).await;
    until_rows(&database, TOTAL, "23").await;

    let early = gateway.follow_advice("energy/quarters").await;
    assert!(says(&early, "run this resend again"), "{early:?}");
    assert!(!early.status.success());
    gateway.cut_power(at(14, 0)).await;
    let late = gateway.follow_advice("energy/quarters").await;
    assert!(late.status.success(), "{late:?}");
    until_rows(&database, FROM_TEN, "5 1 2 1").await;
    until_rows(&database, TOTAL, "23").await;
    gateway
        .until_without("resend --binding energy/quarters")
        .await;

    // The dead letters have the true times too.
    let listed = async |selection: &str| {
        let listed = gateway
            .run(&format!(
                "dead-letters list --binding energy/quarters --json {selection}"
            ))
            .await;
        String::from_utf8(listed.stdout)
            .unwrap()
            .matches("\"last_refusal\"")
            .count()
    };
    let true_times = "--since 2026-07-15T10:00:00Z --until 2026-07-15T12:00:00Z";
    assert_eq!(listed(true_times).await, 3);
    assert_eq!(listed("--until 2026-07-15T10:00:00Z").await, 0);
    let delete = format!(
        "delete --state dead_letter --binding energy/quarters --keep-archive --yes {true_times}"
    );
    assert!(gateway.run(&delete).await.status.success());
    assert_eq!(listed("--reason step_failed").await, 0);
}

#[tokio::test]
async fn i42_a_repair_waits_for_a_meter_that_has_fallen_silent() {
    let (mut gateway, plant, database) = energy().await;
    gateway.cut_power(at(7, 2)).await;
    publish_counts(&plant, &LATER_COUNTS).await;
    gateway.until_received(3).await;
    gateway.clock.set(at(10, 31));
    until_status(&gateway.recipe.installation, "clock_corrected").await;

    // When the meter returns, the running bridge divides its increase since 07:00 again.
    gateway.cut_power(at(14, 0)).await;
    let early = gateway.follow_advice("energy/quarters").await;
    assert!(says(&early, "when each device is past"), "{early:?}");
    assert!(!early.status.success());

    gateway.cut_power(at(16, 31)).await;
    let counts = [(at(16, 0), 142), (at(16, 15), 143), (at(16, 30), 144)];
    publish_counts(&plant, &counts).await;
    until_rows(&database, TOTAL, "44").await;
    gateway.cut_power(at(19, 0)).await;
    let late = gateway.follow_advice("energy/quarters").await;
    assert!(late.status.success(), "{late:?}");
    until_rows(&database, FROM_TEN, &format!("5{}", " 1".repeat(25))).await;
    until_rows(&database, TOTAL, "44").await;
}

#[tokio::test]
async fn i42_the_messages_of_a_boot_in_1970_do_not_count_as_older_than_the_archive() {
    let (mut gateway, plant, database) = energy().await;
    gateway.cut_power(100).await;
    publish_counts(&plant, &LATER_COUNTS).await;
    // These results are made in 1970 too.
    until_rows(&database, FROM_TEN, "5 1").await;
    gateway.clock.set(at(11, 1));
    gateway.until_without("clock_behind").await;
    publish_counts(&plant, &[(at(10, 45), 122), (at(11, 0), 123)]).await;
    until_rows(&database, TOTAL, "23").await;

    let command = "resend --binding energy/quarters --since 2026-07-15T10:00:00Z --yes";
    let resent = gateway.run(command).await;

    assert!(says(&resent, " of 5 resent"), "{resent:?}");
    assert!(!says(&resent, "incomplete_windows"), "{resent:?}");
    // The folder of a stopped bridge gives the true times too.
    gateway.recipe.bridge.kill().await;
    ShiftedClock::reboot(&Gateway::data_dir(&gateway.recipe));
    let found = gateway.run("find meters/1 --state merged --json").await;
    assert!(
        says(&found, "2026-07-15T11:0") && !says(&found, "1970-"),
        "{found:?}"
    );
    let results = "find meters/1 --state delivered --since 2026-07-15T10:00:00Z --json";
    let results: Value = serde_json::from_slice(&gateway.run(results).await.stdout).unwrap();
    let all = gateway.run("find meters/1 --state delivered --json").await;
    assert!(!says(&all, "1970-"), "{all:?}");
    // Only the first boot has made results before ten.
    let all: Value = serde_json::from_slice(&all.stdout).unwrap();
    let is_later = |it: &&Value| it["received"].as_str() > Some("2026-07-15T10");
    let later: Vec<_> = all["messages"]
        .as_array()
        .unwrap()
        .iter()
        .filter(is_later)
        .collect();
    assert!(later.len() > 2, "{all}");
    assert_eq!(results["messages"].as_array().unwrap().len(), later.len());
}

#[tokio::test]
async fn i42_no_redrive_is_advised_for_windows_that_have_no_archive() {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let recipe = read("config/averages.yaml");
    let lines = recipe.lines().filter(|it| !it.starts_with("archive:"));
    let text = lines.collect::<Vec<_>>().join("\n");
    let text = text.replace("time: .time", "time: $received");
    let ports = [(PLANT, plant.port()), (CLOUD, cloud.port())];
    let text = text.split_once("# `mqtt-bridge check`").unwrap().0;
    let gateway = Gateway::start(text.to_owned(), &ports, at(7, 0)).await;
    publish(&plant, &[("sensors/a", r#"{"value": 1}"#)]).await;
    gateway.until_received(1).await;

    gateway.clock.jump(3 * HOUR);

    let status = until_status(&gateway.recipe.installation, "clock_corrected").await;
    assert!(status.contains("cannot be computed again"), "{status}");
    assert!(!status.contains("dead-letters redrive"), "{status}");
}

/// The recipe of a device, whose clock boots at 04:00 after it has been at 07:00. It is really 10:00.
async fn device_recipe(name: &str, first: (&str, &str)) -> (Gateway, Mosquitto, Postgres, HttpApp) {
    let table = block("docs/src/devices.md", "sql");
    let (plant, database, influx) =
        tokio::join!(Mosquitto::start(), database(&table), HttpApp::start());
    let ports = [
        (PLANT, plant.port()),
        ("localhost:5432", database.port()),
        ("localhost:8086", influx.port()),
    ];
    let mut gateway = Gateway::start(
        read(&format!("config/devices/{name}.yaml")),
        &ports,
        at(7, 0),
    )
    .await;
    publish(&plant, &[first]).await;
    for binding in ["latest", "history"] {
        gateway.recipe.settled("readings", binding, 1, 0).await;
    }
    gateway.cut_power(at(4, 0)).await;
    (gateway, plant, database, influx)
}

/// The hours of the points with this value.
fn hours_of(influx: &HttpApp, value: &str) -> Vec<i64> {
    let bodies = influx
        .accepted()
        .into_iter()
        .map(|(_, body)| body + "\n")
        .collect::<String>();
    let times = bodies
        .lines()
        .filter_map(|line| line.split_once(&format!("={value} ")));
    let hour =
        |(_, nanos): (_, &str)| (nanos.parse::<i64>().unwrap() / 1_000_000_000 - MIDNIGHT) / HOUR;
    times.map(hour).collect()
}

const LATEST: &str = "SELECT value, extract(hour FROM time AT TIME ZONE 'UTC') FROM latest";

#[tokio::test]
async fn i42_a_device_keeps_its_own_time_while_the_clock_is_behind() {
    let reading = |time, power| format!(r#"{{"Time":"2026-07-15T{time}","Power":{power}}}"#);
    let topic = "tele/plug/SENSOR";
    let (gateway, plant, database, influx) =
        device_recipe("tasmota", (topic, &reading("08:00:00", 1))).await;

    publish(&plant, &[(topic, reading("11:00:00", 2))]).await;

    until_rows(&database, LATEST, "2|10").await;
    wait_until("the point has the time of the device", TIMEOUT, || {
        hours_of(&influx, "2") == [10]
    })
    .await;
    gateway.clock.jump(6 * HOUR);
    gateway.until_without("clock").await;
}

#[tokio::test]
async fn i42_times_of_arrival_are_corrected_in_the_queue_in_a_search_and_by_the_advised_resend() {
    let topic = "garage/sensor/power/state";
    let (mut gateway, plant, database, influx) = device_recipe("esphome", (topic, "1")).await;
    // The latest value follows the device, although the clock is before the time of the row.
    publish(&plant, &[(topic, "2")]).await;
    until_rows(&database, LATEST, "2|7").await;
    gateway
        .recipe
        .command("bindings pause readings/latest")
        .await;
    publish(&plant, &[(topic, "3")]).await;
    wait_until("a point with the wrong time", TIMEOUT, || {
        hours_of(&influx, "3") == [4]
    })
    .await;

    gateway.clock.jump(6 * HOUR);
    until_status(&gateway.recipe.installation, "clock_corrected").await;
    gateway.cut_power(at(11, 0)).await;
    gateway
        .recipe
        .command("bindings resume readings/latest")
        .await;

    until_rows(&database, LATEST, "3|10").await;
    let search =
        "find --binding readings/history --state delivered --json --since 2026-07-15T09:00:00Z";
    let found = gateway.recipe.command(search).await;
    assert!(
        found.contains("2026-07-15T10:00") && !found.contains("T04:00"),
        "{found}"
    );
    // The preview of the steps has the point that a resend would write.
    let preview = gateway
        .run("find --binding readings/history --where .==3 --payload --json")
        .await;
    let hour = |seconds: i64| format!("=3 {}", seconds / 1_000);
    assert!(says(&preview, &hour(at(10, 0))), "{preview:?}");
    let resent = gateway.follow_advice("readings/history").await;
    assert!(resent.status.success(), "{resent:?}");
    assert_eq!(
        ["2", "3"].map(|it| hours_of(&influx, it).pop()),
        [Some(10); 2]
    );
    assert_eq!(hours_of(&influx, "1").into_iter().max(), Some(7));
    assert!(
        gateway
            .follow_advice("readings/latest")
            .await
            .status
            .success()
    );
    gateway.until_without("clock").await;
}

#[tokio::test]
async fn i42_no_point_with_a_wrong_time_leaves_after_the_clock_is_corrected() {
    let topic = "garage/sensor/power/state";
    let (gateway, plant, _database, influx) = device_recipe("esphome", (topic, "1")).await;
    gateway
        .recipe
        .command("bindings pause readings/history")
        .await;
    publish(&plant, &[(topic, "2")]).await;
    gateway.recipe.settled("readings", "latest", 1, 0).await;

    gateway.clock.jump(6 * HOUR);
    until_status(&gateway.recipe.installation, "clock_corrected").await;
    gateway
        .recipe
        .command("bindings resume readings/history")
        .await;
    wait_until("the point is made again", TIMEOUT, || {
        !hours_of(&influx, "2").is_empty()
    })
    .await;
    wait_for("its dead letter is gone", TIMEOUT, async || {
        let found = gateway.run("dead-letters list --json").await;
        (found.status.success() && !says(&found, "clock_corrected")).then_some(())
    })
    .await;
    assert_eq!(hours_of(&influx, "2"), [10]);
}

#[tokio::test]
async fn i42_only_a_point_without_its_original_stays_a_dead_letter_after_the_clock_is_corrected() {
    let topic = "garage/sensor/power/state";
    let (gateway, plant, _database, influx) = device_recipe("esphome", (topic, "1")).await;
    let recipe = &gateway.recipe;
    recipe.command("bindings pause readings/history").await;
    // An injected message is not in the archive.
    publish(&plant, &[(topic, "2")]).await;
    recipe.command(&format!("inject readings {topic} 3")).await;
    publish(&plant, &[(topic, "4")]).await;
    recipe.settled("readings", "latest", 3, 0).await;

    gateway.clock.jump(6 * HOUR);
    until_status(&recipe.installation, "clock_corrected").await;
    recipe.command("bindings resume readings/history").await;
    recipe.settled("readings", "history", 2, 1).await;

    let hours = ["2", "3", "4"].map(|it| hours_of(&influx, it));
    assert_eq!(hours, [vec![10], vec![], vec![10]]);
}

#[tokio::test]
async fn i42_a_clock_that_is_an_hour_behind_for_one_reading_does_not_change_the_sum_of_a_day() {
    for time in [".time", "$received"] {
        let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
        let recipe = read("config/averages.yaml");
        let text = (recipe.split_once("# `mqtt-bridge check`").unwrap().0)
            .replace("time: .time", &format!("time: {time}"))
            .replace("every: 15m", "every: 1d, idle: 1s")
            .replace("{start, revision, mean, min, max}", "[.start[8:10], .sum]");
        let ports = [(PLANT, plant.port()), (CLOUD, cloud.port())];
        // An hour earlier, it is still the day before.
        let gateway = Gateway::start(text, &ports, at(0, 30)).await;
        let mut reader = subscriber(&cloud, "#").await;
        for (numbers, jump) in [(0..144, -HOUR), (144..145, HOUR), (145..288, 0)] {
            let reading = |number| {
                (
                    "sensors/a",
                    json!({ "value": 1, "time": at(0, 25) + number }).to_string(),
                )
            };
            publish(&plant, &numbers.clone().map(reading).collect::<Vec<_>>()).await;
            gateway.until_received(numbers.end.cast_unsigned()).await;
            gateway.clock.jump(jump);
        }
        loop {
            let result = next(&mut reader, 1).await.remove(0);
            assert!(result.contains(r#"["15","#), "{result}");
            if result.ends_with(",288]") {
                break;
            }
        }
    }
}

#[tokio::test]
async fn i42_a_jump_of_the_clock_ends_no_wait_of_an_alarm_and_deletes_no_archived_message() {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let recipe = read("config/averages.yaml");
    let (start, _) = recipe.split_once("    steps:").unwrap();
    let text = format!(
        "{start}    steps: [alarm: {{ raise: 'true', for: 10m }}]\n    bindings: {{ cloud: {{ session: cloud }} }}\n"
    );
    let ports = [(PLANT, plant.port()), (CLOUD, cloud.port())];
    let mut gateway = Gateway::start(text, &ports, at(7, 0)).await;
    publish(&plant, &[("sensors/a", "1234567")]).await;
    gateway.until_received(1).await;
    // Each start begins a new file of the archive, and only earlier files are deleted.
    gateway.cut_power(at(7, 2)).await;

    gateway.clock.jump(72 * HOUR);
    publish(&plant, &[("sensors/a", "2")]).await;

    wait_for("the archive has the second reading", TIMEOUT, async || {
        let found = gateway.run("find --where .==2 --json").await.stdout;
        let found: Value = serde_json::from_slice(&found).ok()?;
        found["originals"].get(0).map(drop)
    })
    .await;
    let found = gateway.run("find --text 1234567 --json").await;
    let found: Value = serde_json::from_slice(&found.stdout).unwrap();
    assert_eq!(found["originals"].as_array().unwrap().len(), 1, "{found}");
    let status = gateway.recipe.command("status").await;
    assert!(!status.contains("sensors/a"), "{status}");

    // A start deletes old files too.
    gateway.cut_power(at(79, 10)).await;
    let found = gateway.run("find --text 1234567 --json").await;
    let found: Value = serde_json::from_slice(&found.stdout).unwrap();
    assert_eq!(found["originals"].as_array().unwrap().len(), 1, "{found}");
}
