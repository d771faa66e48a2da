//! Each recipe runs from its file in `config/`, with the commands of its page, against real servers.
//! The tests replace only the addresses, and add a monitor.

mod devices;
#[cfg(all(feature = "kafka", target_os = "linux"))]
mod flash;
mod fleet;
#[cfg(target_os = "linux")]
mod gateway;
mod meters;
mod tables;
mod truth;

use std::fs;
use std::path::Path;

use bridge_system_tests::recipe::{
    CLOUD, PLANT, Recipe, TIMEOUT, block, blocks, next, output_of, publish, publish_as_in, read,
    subscriber,
};
use bridge_testkit::systems::{HttpApp, InfluxDb, RedisServer};
use bridge_testkit::{Mosquitto, Postgres, RawClient, RawPublish, http, wait_until};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::PROGRAM;

#[tokio::test]
async fn the_readme_delivers_one_message_and_says_which_step_dropped_the_other() {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let ports = [(PLANT, plant.port()), (CLOUD, cloud.port())];
    let recipe = Recipe::of_text(PROGRAM, block("README.md", "yaml"), &ports).await;
    let mut reader = subscriber(&cloud, "#").await;

    publish_as_in("README.md", &[&plant]).await;

    let expected = [r#"plants/7/sensors/boiler {"order": 4711, "temp": 90}"#];
    assert_eq!(next(&mut reader, 1).await, expected);
    let words = ["delivered", "dropped", "filter"];
    recipe.finds("sensors/#", &words).await;
    recipe.settled("telemetry", "to-cloud", 1, 0).await;
}

#[tokio::test]
async fn two_way_sync_shows_each_message_once_at_each_broker() {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let ports = [(PLANT, plant.port()), (CLOUD, cloud.port())];
    let recipe = Recipe::run(PROGRAM, "two-way.yaml", &ports).await;
    let mut readers = [
        (subscriber(&plant, "#").await, ""),
        (subscriber(&cloud, "#").await, "plants/7/"),
    ];

    publish_as_in("docs/src/two-way.md", &[&plant, &cloud]).await;

    for (reader, prefix) in &mut readers {
        let mut seen = next(reader, 2).await;
        seen.sort();
        let expected = ["command stop", "state running"];
        assert_eq!(
            seen,
            expected.map(|it| format!("{prefix}devices/pump/{it}"))
        );
    }
    // An echo would arrive before these.
    publish(&plant, &[("devices/end", "up")]).await;
    publish(&cloud, &[("plants/7/devices/end", "down")]).await;
    for (reader, _) in &mut readers {
        let seen = next(reader, 2).await;
        assert!(seen.iter().all(|it| it.contains("/end ")), "{seen:?}");
    }
    recipe.settled("devices", "cloud", 2, 0).await;
    recipe.settled("devices-back", "back", 2, 0).await;
}

#[tokio::test]
async fn readings_become_rows_in_postgresql_and_a_bad_one_a_dead_letter() {
    const PAGE: &str = "docs/src/postgres.md";
    let (plant, mut database) = tokio::join!(Mosquitto::start(), Postgres::start());
    database.require_no_password().await;
    let tables = blocks(PAGE, "sql").concat();
    database.sql(&format!("SET ROLE bridge; {tables}")).await;
    let text = read("config/postgres.yaml") + &blocks(PAGE, "yaml")[1];
    // The database of the tests has another name.
    let text = text.replace(":5432/plant", ":5432/bridge");
    let ports = [(PLANT, plant.port()), ("localhost:5432", database.port())];
    // An old retained reading must not become a row.
    let old = RawPublish::new("sensors/old", r#"{"value": 1, "time": 1600000000000}"#);
    let mut device = RawClient::connect(plant.port(), "device").await.unwrap();
    let published = device.publish_all([old.retained()], 1).await;
    published.expect_all_accepted();
    let recipe = Recipe::of_text(PROGRAM, text, &ports).await;
    recipe.command("check --connect").await;

    publish(&plant, &[("sensors/oven", r#"{"value": "warm"}"#)]).await;
    publish_as_in(PAGE, &[&plant]).await;

    recipe.settled("readings", "to-database", 1, 1).await;
    let rows = "SELECT sensor, value, now() - measured < '1 min', payload->>'value' FROM readings";
    assert_eq!(database.sql(rows).await, "boiler|21.5|t|21.5");

    // A reading in milliseconds comes twice.
    recipe.settled("readings", "latest", 1, 1).await;
    let time = jiff::Timestamp::now().as_millisecond() + 1_000;
    let newer = format!(r#"{{"value": 22, "time": {time}}}"#);
    for count in [2, 3] {
        publish(&plant, &[("sensors/boiler", &newer)]).await;
        recipe.settled("readings", "to-database", count, 1).await;
    }
    assert_eq!(database.sql("SELECT count(*) FROM readings").await, "2");
    recipe.settled("readings", "latest", 3, 1).await;
    let rows = database.sql("SELECT sensor, value FROM latest").await;
    assert_eq!(rows, "boiler|22");
}

#[tokio::test]
async fn the_dead_letters_of_a_redis_stream_are_copied_to_a_stream_beside_it() {
    const STREAM: &str = r#"stream: "{header[bridge-destination]|default('unknown')}:dlq""#;
    assert!(read("docs/src/events.md").contains(STREAM));
    let (plant, redis) = tokio::join!(Mosquitto::start(), RedisServer::start_with(&[]));
    let text = format!(
        "bridge: {{ id: test }}
data_dir: data
sessions:
  plant: {{ url: 'mqtt://{PLANT}', client_id: plant }}
  redis: {{ url: 'redis://localhost:6379' }}
  events: {{ url: 'bridge://events' }}
routes:
  readings:
    from: {{ session: plant, topics: ['sensors/#'] }}
    steps: [transform: .value]
    bindings: {{ redis: {{ session: redis, stream: readings }} }}
  refused:
    from: {{ session: events, topics: ['dead-letters/#'] }}
    bindings: {{ redis: {{ session: redis, {STREAM} }} }}
"
    );
    let ports = [(PLANT, plant.port()), ("localhost:6379", redis.port())];
    let recipe = Recipe::of_text(PROGRAM, text, &ports).await;

    publish(&plant, &[("sensors/oven", "{broken")]).await;

    recipe.settled("refused", "redis", 1, 0).await;
    recipe.settled("readings", "redis", 0, 1).await;
    let copies = redis.call("XRANGE readings:dlq - +").await.to_string();
    assert!(copies.contains("{broken"), "{copies}");
}

#[tokio::test]
#[ignore = "long suite: it needs InfluxDB"]
async fn readings_become_points_in_influxdb_and_no_payload_adds_a_line() {
    let (plant, influx) = tokio::join!(Mosquitto::start(), InfluxDb::start());
    let query = async |query: &str| {
        let path = format!("/query?db=plant&epoch=ms&q={query}");
        let response = http::request_within(TIMEOUT, influx.port(), "POST", &path, &[], "").await;
        serde_json::from_str::<Value>(&response.unwrap().body).unwrap()
    };
    query("CREATE+DATABASE+plant").await;
    let ports = [(PLANT, plant.port()), ("localhost:8086", influx.port())];
    let recipe = Recipe::run(PROGRAM, "influxdb.yaml", &ports).await;

    publish_as_in("docs/src/to-influxdb.md", &[&plant]).await;
    recipe.settled("readings", "influx", 1, 0).await;
    let time =
        query("SELECT+*+FROM+readings").await["results"][0]["series"][0]["values"][0][0].take();
    let repeated = json!({ "value": 21.5, "time": time }).to_string();
    let injection = r#"{"value": "1 1\nreadings,sensor=forged value=1", "time": 1}"#;
    let others = [
        ("sensors/boiler", &*repeated),
        ("sensors/oven", injection),
        ("sensors/oven", r#"{"value": 1, "time": "noon"}"#),
        ("sensors/a b,c=d", r#"{"value": 7, "time": 2.5}"#),
    ];
    publish(&plant, &others).await;

    recipe.settled("readings", "influx", 3, 2).await;
    // The last one has a wrong clock, so it has the time of its arrival.
    let points = query("SELECT+*+FROM+readings").await["results"][0]["series"][0]["values"].take();
    assert_eq!(
        points,
        json!([[time, "boiler", 21.5], [points[1][0], "a b,c=d", 7]])
    );
}

#[tokio::test]
async fn a_webhook_gets_one_alarm_and_one_all_clear_each_time() {
    const TOPIC: &str = "sensors/boiler/temperature";
    let (plant, chat) = tokio::join!(Mosquitto::start(), HttpApp::start());
    let ports = [(PLANT, plant.port()), ("localhost:8065", chat.port())];
    let recipe = Recipe::run(PROGRAM, "webhook.yaml", &ports).await;

    publish_as_in("docs/src/alarms.md", &[&plant]).await;
    let later = ["95", r#""broken""#, "60", "81.5"];
    let later = later.map(|temp| (TOPIC, format!(r#"{{"temp": {temp}}}"#)));
    publish(&plant, &later).await;

    recipe.settled("alarms", "chat", 3, 1).await;
    wait_until("three requests", TIMEOUT, || chat.accepted().len() == 3).await;
    for ((head, body), words) in
        chat.accepted()
            .iter()
            .zip(["at 90 °C", "cool again", "at 81.5 °C"])
    {
        assert_eq!(head.target, "/hooks/alarms");
        assert_eq!(head.header("content-type"), Some("application/json"));
        assert_eq!(*body, format!(r#"{{"text":"boiler is {words}"}}"#));
    }
    let words = ["route.1.alarm", "merged", "step_failed"];
    recipe.finds("sensors/boiler/#", &words).await;
}

#[tokio::test]
#[ignore = "long suite: it measures the bytes on a line"]
async fn a_metered_line_carries_every_change_in_a_tenth_of_the_bytes_of_the_readings() {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let _unpacker = Recipe::run(PROGRAM, "metered-cloud.yaml", &[(CLOUD, cloud.port())]).await;
    let ports = [(PLANT, plant.port()), (CLOUD, cloud.port())];
    let recipe = Recipe::run(PROGRAM, "metered-plant.yaml", &ports).await;
    let mut reader = subscriber(&cloud, "plants/#").await;

    // 33 sensors send 15 readings. Every fifth one is a change, and the others are noise.
    let (mut readings, mut changes) = (Vec::new(), Vec::new());
    for round in 0..15_u64 {
        for sensor in 0..33 {
            let (topic, time) = (format!("sensors/{sensor}"), 1_700_000_000_000 + round * 997);
            let (whole, noise) = (sensor + round / 5, round % 5 * 3);
            let payload = format!(r#"{{"value": {whole}.{noise:02}, "time": {time}}}"#);
            if noise == 0 {
                changes.push(format!("plants/7/{topic} {payload}"));
            }
            readings.push((topic, payload));
        }
    }
    publish(&plant, &readings).await;
    publish_as_in("docs/src/lines.md", &[&plant]).await;
    changes.push(r#"plants/7/sensors/boiler {"value": 21.5, "time": 1700000000123}"#.to_owned());

    assert_eq!(next(&mut reader, changes.len()).await, changes);
    recipe.settled("readings", "cloud", 100, 0).await;
    let metrics = recipe.bridge.metrics().await;
    let bytes = |name| metrics.whole(name, &[("session", "cloud")]).unwrap();
    let on_the_line =
        bytes("bridge_session_sent_bytes_total") + bytes("bridge_session_received_bytes_total");
    let plain: usize = readings.iter().map(|it| it.0.len() + it.1.len()).sum();
    assert!(on_the_line * 10 < plain as u64, "{on_the_line} of {plain}");
}

#[tokio::test]
async fn a_command_whose_deadline_has_passed_is_dropped_and_find_says_why() {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let ports = [(PLANT, plant.port()), (CLOUD, cloud.port())];
    let recipe = Recipe::run(PROGRAM, "commands.yaml", &ports).await;
    let mut reader = subscriber(&plant, "commands/#").await;

    publish_as_in("docs/src/commands.md", &[&plant, &cloud]).await;

    let arrived = next(&mut reader, 1).await;
    assert!(arrived[0].contains("close"), "{arrived:?}");
    recipe
        .finds("commands/valve", &["route.1.deadline did not let it pass"])
        .await;
}

#[tokio::test]
async fn i43_a_command_whose_deadline_passes_in_the_queue_is_not_delivered() {
    let (mut plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let ports = [(PLANT, plant.port()), (CLOUD, cloud.port())];
    let recipe = Recipe::run(PROGRAM, "commands.yaml", &ports).await;
    plant.stop().await;
    let now = jiff::Timestamp::now().as_millisecond();
    let command = |name: &str, seconds: i64| {
        let payload = format!(r#"{{"valid_until": {}}}"#, now + seconds * 1_000);
        RawPublish::new(format!("commands/{name}"), payload).retained()
    };
    let mut sender = RawClient::connect(cloud.port(), "sender").await.unwrap();
    let commands = [command("soon", 3), command("later", 600)];
    sender.publish_all(commands, 1).await.expect_all_accepted();
    tokio::time::sleep(std::time::Duration::from_millis(3_100)).await;

    plant.restart().await;
    recipe.finds("commands/later", &["delivered"]).await;
    recipe.finds("commands/soon", &["expired"]).await;
    let arrived = next(&mut subscriber(&plant, "commands/#").await, 1).await;
    assert!(arrived[0].starts_with("commands/later "), "{arrived:?}");
}

#[tokio::test]
async fn a_later_reading_closes_a_window_and_find_names_the_result_of_a_reading() {
    let (plant, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let recipe = Recipe::run(
        PROGRAM,
        "averages.yaml",
        &[(PLANT, plant.port()), (CLOUD, cloud.port())],
    )
    .await;
    let mut reader = subscriber(&cloud, "plants/#").await;

    publish_as_in("docs/src/time.md", &[&plant]).await;

    let results = next(&mut reader, 2).await;
    assert!(
        results[0].starts_with("plants/7/sensors/boiler/15m {"),
        "{results:?}"
    );
    assert!(
        results[0].ends_with(r#""revision":2,"mean":21.5,"min":20,"max":23}"#),
        "{results:?}"
    );
    assert!(
        results[1].ends_with(r#""revision":3,"mean":23,"min":20,"max":26}"#),
        "{results:?}"
    );
    recipe
        .finds("sensors/# --since 10m", &["merged", "delivered"])
        .await;
    let found = recipe.command("find sensors/# --state merged").await;
    let id = found
        .lines()
        .last()
        .unwrap()
        .split_whitespace()
        .last()
        .unwrap();
    assert_eq!(found.matches(id).count(), 2, "{found}");
    recipe
        .finds(&format!("--id {id}"), &["sensors/boiler/15m", "delivered"])
        .await;
}

#[tokio::test]
async fn the_events_tell_the_chat_and_the_local_broker_that_the_uplink_is_down() {
    let (plant, mut cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let chat = HttpApp::start().await;
    let ports = [
        (PLANT, plant.port()),
        (CLOUD, cloud.port()),
        ("localhost:8065", chat.port()),
    ];
    let mut reader = subscriber(&plant, "bridges/plant-7/uplink").await;
    let text = read("config/events.yaml").replace("events\" }", "events\", announce_after: 0s }");
    let _recipe = Recipe::of_text(PROGRAM, text, &ports).await;
    while next(&mut reader, 1).await != ["bridges/plant-7/uplink 1"] {}

    cloud.stop().await;

    while next(&mut reader, 1).await != ["bridges/plant-7/uplink 0"] {}
    let text = r#"{"text":"plant-7: critical: destination cloud is not connected"#;
    let is_told = || {
        chat.accepted()
            .iter()
            .any(|(_, body)| body.starts_with(text))
    };
    wait_until("the chat has the notice", TIMEOUT, is_told).await;
}

/// The test cannot know what listens on the ports of the recipes, so each bridge has a network of its own.
#[cfg(all(
    feature = "amqp",
    feature = "kafka",
    feature = "nats",
    feature = "objects"
))]
#[tokio::test]
#[ignore = "long suite: it starts a bridge for each recipe"]
async fn each_recipe_is_written_by_init_and_starts_as_an_ordinary_user_in_an_empty_folder() {
    use std::os::unix::fs::PermissionsExt as _;
    use std::process::Stdio;

    use tokio::io::{AsyncBufReadExt as _, BufReader};

    let config = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../config");
    let files = [config.join("devices"), config].map(|folder| folder.read_dir().unwrap());
    let paths = files
        .into_iter()
        .flatten()
        .map(|entry| entry.unwrap().path());
    let names = paths.filter_map(|path| {
        Some(
            path.file_name()?
                .to_str()?
                .strip_suffix(".yaml")?
                .to_owned(),
        )
    });
    let (isolation, user): (&[_], &[_]) = if rustix::process::geteuid().is_root() {
        (
            &["--net"],
            &[
                "setpriv",
                "--reuid=65534",
                "--regid=65534",
                "--clear-groups",
            ],
        )
    } else {
        (&["--net", "--user", "--map-current-user"], &[])
    };
    // The other user may not be able to reach the program where it is.
    let copy = tempfile::tempdir().unwrap();
    fs::set_permissions(&copy, fs::Permissions::from_mode(0o755)).unwrap();
    let program = copy.path().join("mqtt-bridge");
    output_of(Command::new("cp").arg(PROGRAM).arg(&program)).await;
    // These two show settings, and need passwords.
    for name in names.filter(|name| !["cloud", "reference"].contains(&name.as_str())) {
        let folder = tempfile::tempdir().unwrap();
        fs::set_permissions(&folder, fs::Permissions::from_mode(0o777)).unwrap();
        let bridge = |arguments: &[&str]| {
            let mut command = Command::new("unshare");
            command
                .args(isolation)
                .args(["sh", "-c", "ip link set lo up; exec \"$@\"", "sh"]);
            command.args(user).arg(&program).args(arguments);
            command.env("PATH", bridge_testkit::search_path());
            command.current_dir(&folder).kill_on_drop(true);
            command
        };
        let mut init = bridge(&["init", "--recipe", &name]);
        if name == "metered-cloud" {
            init.args(["--prefix", "plants/7/"]);
        } else if name == "energy" {
            init.args(["--zone", "America/New_York"]);
        }
        output_of(&mut init).await;
        let mut running = bridge(&["run"]).stderr(Stdio::piped()).spawn().unwrap();
        let (mut lines, mut log) = (
            BufReader::new(running.stderr.take().unwrap()).lines(),
            String::new(),
        );
        while !log.contains(r#"event="started""#) {
            let line = lines.next_line().await.unwrap();
            log += &line.unwrap_or_else(|| panic!("{name} has ended: {log}"));
        }
        running.kill().await.unwrap();
        assert!(folder.path().join("bridge-data/journal").is_dir(), "{name}");
    }
}
