//! Each recipe with a result gets its readings through a gateway, a cut and a kill. Its final table or messages are
//! compared with the numbers from which the readings were made (I43).
//!
//! ```text
//!  device ─► broker ─► gateway ─► line ─► broker ─► recipe ─► destination
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use bridge_system_tests::recipe::catalog::DeviceMeasurement;
use bridge_system_tests::recipe::{CLOUD, PLANT, Recipe, TIMEOUT, block, read, subscriber};
use bridge_testkit::readings::{SparkplugNode, millis_of};
use bridge_testkit::systems::HttpApp;
use bridge_testkit::{CutMode, Mosquitto, Proxy, RawClient, RawPublish, wait_for, wait_until};
use serde_json::{Value, json};

use super::devices::DeviceServers;
use super::meters::{database, until_received, until_rows};
use crate::PROGRAM;

const READINGS: u64 = 36;
/// The seconds between two readings. A quarter of an hour has three.
const INTERVAL: u64 = 300;

/// The time of the first reading, which is the start of a quarter of an hour.
static START: LazyLock<u64> = LazyLock::new(|| {
    let now = jiff::Timestamp::now().as_second().cast_unsigned();
    (now - READINGS * INTERVAL) / 900 * 900
});

fn time(number: u64) -> u64 {
    *START + number * INTERVAL
}

/// Each value occurs once, and the mean of any three is whole.
const fn value(number: u64) -> u64 {
    3 * (1 + number * 7 % 37)
}

/// The readings of one device. Every second one has its time in the other unit, if the recipe takes both.
fn readings(recipe: &str) -> Vec<RawPublish> {
    let reading = |earlier| {
        let (time, value) = (time(earlier), value(earlier));
        let measurement = DeviceMeasurement {
            device: "a",
            earlier,
            time,
            value,
        };
        let mut message = measurement.message_for(recipe);
        if let Ok(mut payload) = serde_json::from_slice::<Value>(&message.payload) {
            if let Some(stated) = payload.get_mut("time") {
                *stated = (time * [1, 1_000][usize::from(earlier % 2 == 1)]).into();
            }
            if let Some(stated) = payload.get_mut("Time") {
                // A stock device is on UTC+1, and does not say so.
                let local = jiff::Timestamp::from_second((time + 3_600).cast_signed()).unwrap();
                *stated = local.to_string().trim_end_matches('Z').into();
            }
            message.payload = payload.to_string().into();
        }
        message
    };
    (0..READINGS).map(reading).collect()
}

/// The way from the device to the broker of the recipe.
struct Uplink {
    device: RawClient,
    line: Proxy,
    gateway: Recipe,
    _broker: Mosquitto,
}

impl Uplink {
    async fn to(centre: &Mosquitto) -> Self {
        let (broker, line) = tokio::join!(Mosquitto::start(), Proxy::start(centre.port()));
        let text = read("config/minimal.yaml")
            .replace("sensors/#", "#")
            .replace("plants/7/", "");
        let ports = [(PLANT, broker.port()), (CLOUD, line.port())];
        Self {
            gateway: Recipe::of_text(PROGRAM, text, &ports).await,
            device: RawClient::connect(broker.port(), "device").await.unwrap(),
            line,
            _broker: broker,
        }
    }

    /// The bridge of `recipe` is killed amid the last third.
    async fn carry(&mut self, readings: &[RawPublish], recipe: &mut Recipe) {
        let rest = self.carry_through_a_cut(readings, recipe).await;
        let (before, after) = rest.split_at(rest.len() / 2);
        self.publish(before).await;
        recipe.bridge.kill().await;
        self.publish(after).await;
        recipe.bridge = recipe.installation.bridge(PROGRAM).start().await;
    }

    /// The answers to the second third get lost, so the gateway sends it twice. Returns the last third.
    async fn carry_through_a_cut<'a>(
        &mut self,
        readings: &'a [RawPublish],
        recipe: &Recipe,
    ) -> &'a [RawPublish] {
        let thirds: Vec<_> = readings.chunks(readings.len() / 3).collect();
        let third = thirds[0].len() as u64;
        self.publish(thirds[0]).await;
        self.gateway.settled("telemetry", "cloud", third, 0).await;

        self.line.stall_answers();
        self.publish(thirds[1]).await;
        until_received(recipe, third + 2).await;
        self.line.cut(CutMode::Reset);
        self.line.resume();
        self.gateway
            .settled("telemetry", "cloud", 2 * third, 0)
            .await;
        until_received(recipe, 2 * third + 2).await;
        thirds[2]
    }

    async fn publish(&mut self, messages: &[RawPublish]) {
        self.device
            .publish_all(messages.to_vec(), 20)
            .await
            .expect_all_accepted();
    }
}

/// Runs a recipe that writes to the table of its page, and waits until `query` gives the `rows`.
async fn fills_its_table(name: &str, query: &str, rows: impl Iterator<Item = String>) {
    let table = block(&format!("docs/src/{name}.md"), "sql");
    let (centre, database) = tokio::join!(Mosquitto::start(), database(&table));
    let text = read(&format!("config/{name}.yaml")).replace(":5432/plant", ":5432/bridge");
    let ports = [(PLANT, centre.port()), ("localhost:5432", database.port())];
    let mut recipe = Recipe::of_text(PROGRAM, text, &ports).await;
    let mut uplink = Uplink::to(&centre).await;
    uplink.carry(&readings(name), &mut recipe).await;
    until_rows(&database, query, &rows.collect::<Vec<_>>().join("\n")).await;
}

#[tokio::test]
async fn i43_postgres_has_one_row_for_each_reading() {
    let query = "SELECT extract(epoch FROM measured)::bigint, value FROM readings ORDER BY 1";
    let rows = (0..READINGS).map(|it| format!("{}|{}", time(it), value(it)));
    fills_its_table("postgres", query, rows).await;
}

#[tokio::test]
async fn i43_energy_has_the_increase_of_each_quarter() {
    let query = format!(
        "SELECT extract(epoch FROM start)::bigint, kwh::int FROM energy \
         WHERE period = 'quarter' AND start >= to_timestamp({}) ORDER BY 1",
        *START
    );
    // The count rises by 3 with each reading. The last quarter is still open.
    let rows = (0..READINGS / 3 - 1).map(|it| format!("{}|9", time(3 * it)));
    fills_its_table("energy", &query, rows).await;
}

#[tokio::test]
async fn i43_averages_has_the_mean_of_each_quarter() {
    let (centre, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let ports = [(PLANT, centre.port()), (CLOUD, cloud.port())];
    let mut recipe = Recipe::run(PROGRAM, "averages.yaml", &ports).await;
    let mut reader = subscriber(&cloud, "plants/#").await;
    let mut uplink = Uplink::to(&centre).await;

    uplink.carry(&readings("averages"), &mut recipe).await;

    let truth = (0..READINGS / 3 - 1).map(|quarter| {
        let values = [0, 1, 2].map(|it| value(3 * quarter + it));
        let (mean, all) = (values.iter().sum::<u64>() / 3, values.iter());
        let numbers = json!([3, mean, all.clone().min(), all.max()]);
        (time(3 * quarter).cast_signed() * 1_000, numbers)
    });
    let (truth, mut windows) = (truth.collect::<BTreeMap<_, _>>(), BTreeMap::new());
    while windows.len() < truth.len() {
        let message = reader.collect(1, TIMEOUT).await.unwrap().remove(0);
        let result: Value = serde_json::from_slice(&message.payload).unwrap();
        let numbers = ["revision", "mean", "min", "max"].map(|it| &result[it]);
        windows.insert(millis_of(&result["start"]), json!(numbers));
    }
    assert_eq!(windows, truth);
}

#[tokio::test]
async fn i43_webhook_tells_of_the_one_time_that_it_was_hot() {
    let (centre, chat) = tokio::join!(Mosquitto::start(), HttpApp::start());
    let ports = [(PLANT, centre.port()), ("localhost:8065", chat.port())];
    let mut recipe = Recipe::run(PROGRAM, "webhook.yaml", &ports).await;
    let mut uplink = Uplink::to(&centre).await;
    let reading = |number| {
        let temp = if (12..33).contains(&number) {
            70 + number
        } else {
            60
        };
        RawPublish::new("sensors/a/temperature", json!({ "temp": temp }).to_string())
    };

    uplink
        .carry(&Vec::from_iter((0..READINGS).map(reading)), &mut recipe)
        .await;

    let texts = || Vec::from_iter(chat.accepted().into_iter().map(|(_, body)| body));
    wait_until("the all-clear", TIMEOUT, || {
        texts().concat().contains("cool")
    })
    .await;
    // A kill may repeat a request.
    let mut texts = texts();
    texts.dedup();
    assert_eq!(
        texts,
        [
            r#"{"text":"a is at 82 °C"}"#,
            r#"{"text":"a is cool again"}"#
        ]
    );
}

#[tokio::test]
#[ignore = "long suite: each bundle waits for seconds"]
async fn i43_a_metered_line_carries_each_change() {
    let (centre, cloud) = tokio::join!(Mosquitto::start(), Mosquitto::start());
    let _unpacker = Recipe::run(PROGRAM, "metered-cloud.yaml", &[(CLOUD, cloud.port())]).await;
    let ports = [(PLANT, centre.port()), (CLOUD, cloud.port())];
    let mut recipe = Recipe::run(PROGRAM, "metered-plant.yaml", &ports).await;
    let mut reader = subscriber(&cloud, "plants/#").await;
    let (mut uplink, readings) = (Uplink::to(&centre).await, readings("metered-plant"));

    uplink.carry(&readings, &mut recipe).await;

    let mut arrived = BTreeSet::new();
    while !arrived.contains(&readings.last().unwrap().payload) {
        arrived.insert(reader.collect(1, TIMEOUT).await.unwrap().remove(0).payload);
    }
    assert_eq!(arrived, readings.into_iter().map(|it| it.payload).collect());
}

/// Waits until InfluxDB has exactly these times and values.
async fn until_points(servers: &DeviceServers, from: &str, numbers: impl Iterator<Item = u64>) {
    let truth: Value = numbers
        .map(|it| json!([time(it) * 1_000, value(it)]))
        .collect();
    wait_for(&format!("{from} is {truth}"), TIMEOUT, async || {
        (servers.points(&format!("SELECT+{from}")).await == truth).then_some(())
    })
    .await;
}

#[tokio::test]
#[ignore = "long suite: it needs InfluxDB"]
async fn i43_influxdb_has_one_point_for_each_reading() {
    let servers = DeviceServers::start().await;
    let ports = [
        (PLANT, servers.plant.port()),
        ("localhost:8086", servers.influx.port()),
    ];
    let mut recipe = Recipe::run(PROGRAM, "influxdb.yaml", &ports).await;
    let mut uplink = Uplink::to(&servers.plant).await;

    uplink.carry(&readings("influxdb"), &mut recipe).await;

    until_points(&servers, "value+FROM+readings", 0..READINGS).await;
}

#[tokio::test]
#[ignore = "long suite: it needs InfluxDB"]
async fn i43_each_family_of_devices_has_its_history_and_its_latest_value() {
    for (name, field) in [
        ("tasmota", "ENERGY_Power"),
        ("zigbee2mqtt", "temperature"),
        ("shelly", "switch:0_apower"),
        ("things-stack", "moisture"),
        ("esphome", "temperature"),
    ] {
        let servers = DeviceServers::start().await;
        let mut recipe = servers.run(name).await;
        let mut uplink = Uplink::to(&servers.plant).await;

        let readings = readings(name);
        if name == "things-stack" {
            // It has only QoS 0, and keeps nothing for a bridge that is away.
            let rest = uplink.carry_through_a_cut(&readings, &recipe).await;
            until_points(&servers, "moisture+FROM+things_stack", 0..READINGS / 3 * 2).await;
            recipe.bridge.kill().await;
            recipe.bridge = recipe.installation.bridge(PROGRAM).start().await;
            uplink.publish(rest).await;
        } else {
            uplink.carry(&readings, &mut recipe).await;
        }

        let latest = format!("{field}={}", value(READINGS - 1));
        wait_for(&latest, TIMEOUT, async || {
            (servers.latest("a").await == latest).then_some(())
        })
        .await;
        if name == "esphome" {
            // Its readings have no time, so a repeated one is a point of its own.
            let count = "SELECT+count(distinct(temperature))+FROM+esphome";
            wait_for("each value", TIMEOUT, async || {
                (servers.points(count).await[0][1] == READINGS).then_some(())
            })
            .await;
        } else {
            let from = format!("%22{field}%22+FROM+{}", name.replace('-', "_"));
            until_points(&servers, &from, 0..READINGS).await;
        }
    }
}

#[tokio::test]
#[ignore = "long suite: it needs InfluxDB"]
async fn i43_sparkplug_has_each_value_under_its_name_although_two_are_swapped() {
    let servers = DeviceServers::start().await;
    let mut recipe = servers.run("sparkplug").await;
    let mut uplink = Uplink::to(&servers.plant).await;
    let mut readings = readings("sparkplug");
    readings.swap(4, 5);

    uplink.carry(&readings, &mut recipe).await;

    // The first message is the birth, and each value is a multiple of three.
    let name = SparkplugNode { births: 0 }.name_of(0);
    let from = format!("{name}+FROM+sparkplug+WHERE+{name}+%3E+0");
    until_points(&servers, &from, 1..READINGS).await;
}
