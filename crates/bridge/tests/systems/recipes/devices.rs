//! The recipes for devices, into real databases.

use std::process::Stdio;

use bridge_system_tests::recipe::{PLANT, Recipe, TIMEOUT, block, publish, read};
use bridge_testkit::systems::InfluxDb;
use bridge_testkit::{Mosquitto, Postgres, http, npm_folder, wait_for};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::process::Command;

use crate::PROGRAM;

/// The servers of the recipes, with the table of their page.
pub(super) struct DeviceServers {
    pub(super) plant: Mosquitto,
    database: Postgres,
    pub(super) influx: InfluxDb,
}

impl DeviceServers {
    pub(super) async fn start() -> Self {
        let (plant, mut database, influx) =
            tokio::join!(Mosquitto::start(), Postgres::start(), InfluxDb::start());
        database.require_no_password().await;
        let table = block("docs/src/devices.md", "sql");
        database.sql(&format!("SET ROLE bridge; {table}")).await;
        let servers = Self {
            plant,
            database,
            influx,
        };
        servers.points("CREATE+DATABASE+plant").await;
        servers
    }

    pub(super) async fn run(&self, name: &str) -> Recipe {
        let text =
            read(&format!("config/devices/{name}.yaml")).replace(":5432/plant", ":5432/bridge");
        // The readings of the tests have fixed times, which get older.
        let text = text.lines().map(|line| match line.split_once("- time: ") {
            Some((indent, from)) => match from.strip_prefix('{') {
                Some(rest) => format!("{indent}- time: {{ max_age: 9000d,{rest}\n"),
                None => format!("{indent}- time: {{ max_age: 9000d, from: {from} }}\n"),
            },
            None => format!("{line}\n"),
        });
        let text = text.collect::<String>();
        let ports = [
            (PLANT, self.plant.port()),
            ("localhost:5432", self.database.port()),
            ("localhost:8086", self.influx.port()),
        ];
        Recipe::of_text(PROGRAM, text, &ports).await
    }

    pub(super) async fn points(&self, query: &str) -> Value {
        let path = format!("/query?db=plant&epoch=ms&q={query}");
        let response =
            http::request_within(TIMEOUT, self.influx.port(), "POST", &path, &[], "").await;
        let answer: Value = serde_json::from_str(&response.unwrap().body).unwrap();
        answer["results"][0]["series"][0]["values"].clone()
    }

    /// The rows of a device, as `name=value`.
    pub(super) async fn latest(&self, device: &str) -> String {
        let rows = "SELECT string_agg(name || '=' || value, ' ' ORDER BY name COLLATE \"C\") \
            FROM (SELECT device, name, value::text FROM latest UNION SELECT device, name, \
                CASE quality WHEN 'good' THEN value::text ELSE quality END FROM latest_metrics) both_tables";
        self.database
            .sql(&format!("{rows} WHERE device = '{device}'"))
            .await
    }
}

#[tokio::test]
#[ignore = "long suite: it needs InfluxDB"]
async fn five_families_of_devices_fill_postgresql_and_influxdb_without_a_dead_letter() {
    let servers = DeviceServers::start().await;
    let tasmota = |time: &str, power| {
        format!(
            r#"{{"Time":"2026-07-15T{time}","ENERGY":{{"Power":{power},"Voltage":[231,229],"Factor":nan}},"TempUnit":"C"}}"#
        )
    };
    let families = [
        ("tasmota", vec![
            ("tele/plug/SENSOR", tasmota("11:00:00", "45")),
            ("tele/plug/SENSOR", r#"{"Time":"1970-01-01T00:00:12","Switch1":"ON"}"#.into()),
            ("tele/plug/SENSOR", tasmota("11:05:00", "46.5") + "\0"),
        ], "plug", "ENERGY_Power=46.5 ENERGY_Voltage_0=231 ENERGY_Voltage_1=229 Switch1=1", 7, "ENERGY_Power", json!([[1_784_109_600_000_u64, 45], [1_784_109_900_000_u64, 46.5]])),
        ("zigbee2mqtt", vec![
            ("zigbee2mqtt/bridge/logging", r#"{"level":"info","message":"x"}"#.into()),
            ("zigbee2mqtt/hall/lamp, left/availability", "online".into()),
            ("zigbee2mqtt/hall/lamp, left/set/state", "ON".into()),
            ("zigbee2mqtt/hall/lamp, left", r#"{"state":"ON","brightness":254,"color":{"x":0.3},"effect":null,"time":5,"last_seen":1784109600123}"#.into()),
        ], "hall/lamp, left", "brightness=254 color_x=0.3 state=1 time=5", 4, "brightness", json!([[1_784_109_600_123_u64, 254]])),
        ("shelly", vec![
            ("pm/events/rpc", r#"{"method":"NotifyEvent","params":{"ts":1784109599.5,"events":[{"event":"single_push","id":0}]}}"#.into()),
            ("pm/events/rpc", r#"{"method":"NotifyFullStatus","params":{"ts":3.2,"sys":{"uptime":3},"wifi":{"rssi":-60}}}"#.into()),
            ("pm/events/rpc", r#"{"method":"NotifyStatus","params":{"ts":1784109600.12,"switch:0":{"id":0,"apower":12.3,"output":false}}}"#.into()),
        ], "pm", "switch:0_apower=12.3 switch:0_output=0 sys_uptime=3 wifi_rssi=-60", 4, "%22switch:0_apower%22", json!([[1_784_109_600_120_u64, 12.3]])),
        ("esphome", vec![
            ("garage/sensor/humidity/state", "nan".into()),
            ("garage/sensor/ip_address/state", "[ok]".into()),
            ("garage/binary_sensor/door/state", "OFF".into()),
            ("garage/sensor/temperature/state", "-0.50".into()),
        ], "garage", "door=0 temperature=-0.50", 2, "mean(temperature)", json!([[0, -0.5]])),
        ("things-stack", vec![
            ("v3/farm@ttn/devices/soil/up", r#"{"end_device_ids":{"device_id":"soil"},"received_at":"2026-07-15T09:59:00Z","uplink_message":{"f_cnt":1}}"#.into()),
            ("v3/farm@ttn/devices/soil/up", r#"{"end_device_ids":{"device_id":"soil"},"received_at":"2026-07-15T10:00:00.123456789Z","uplink_message":{"decoded_payload":{"soil":{"moisture":39.3,"probe":"007"}},"rx_metadata":[{"rssi":-87},{}]}}"#.into()),
        ], "soil", "rssi=-87 soil_moisture=39.3", 2, "soil_moisture", json!([[1_784_109_600_123_u64, 39.3]])),
    ];
    for (name, messages, device, latest, count, field, points) in families {
        let recipe = servers.run(name).await;
        recipe.command("check --connect").await;
        publish(&servers.plant, &messages).await;
        recipe.settled("readings", "history", count, 0).await;
        wait_for(latest, TIMEOUT, async || {
            (servers.latest(device).await == latest).then_some(())
        })
        .await;
        assert_eq!(
            servers
                .points(&format!("SELECT+{field}+FROM+{}", name.replace('-', "_")))
                .await,
            points,
            "{name}"
        );
    }
}

#[tokio::test]
#[ignore = "long suite: it needs InfluxDB and sparkplug-client"]
async fn sparkplug_client_is_asked_for_its_births_and_they_outlast_a_kill() {
    let servers = DeviceServers::start().await;
    let mut recipe = servers.run("sparkplug").await;
    let mut node = Command::new("node")
        .args(["-e", include_str!("sparkplug.cjs")])
        .arg(npm_folder().join("node_modules"))
        .arg(servers.plant.port().to_string())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let (mut input, mut commands) = (
        node.stdin.take().unwrap(),
        BufReader::new(node.stdout.take().unwrap()).lines(),
    );
    let mut call = async |call: Value| {
        input
            .write_all(format!("{call}\n").as_bytes())
            .await
            .unwrap();
    };
    let data = |second: u64, values: [Value; 4], has_names: bool| {
        let metrics = ["temperature", "offset", "total", "ratio"]
            .into_iter()
            .zip(["Int16", "Int64", "UInt64", "Float"])
            .zip(values)
            .zip(0..);
        let metrics = metrics.map(|(((name, kind), value), alias)| {
            let mut metric = json!({ "alias": alias, "type": kind, "value": value });
            if has_names {
                metric["name"] = name.into();
            }
            metric
        });
        json!({ "timestamp": 1_784_109_600_000 + second * 1_000, "metrics": metrics.collect::<Value>() })
    };
    let zeros = || [json!(0), json!(0), json!(0), json!(0)];

    call(json!([
        "publishDeviceData",
        "oven",
        data(0, [json!(-1), json!(1), json!(1), json!(1)], false)
    ]))
    .await;
    let asked = tokio::time::timeout(TIMEOUT, commands.next_line()).await;
    assert_eq!(
        asked.unwrap().unwrap().unwrap(),
        "Node Control/Rebirth=true"
    );
    recipe.settled("readings", "history", 0, 1).await;

    call(json!(["publishNodeBirth", { "timestamp": 1_784_109_601_000_u64, "metrics": [] }])).await;
    call(json!(["publishDeviceBirth", "oven", data(1, zeros(), true), { "compress": true, "algorithm": "GZIP" }])).await;
    recipe.settled("readings", "latest", 4, 1).await;
    assert_eq!(
        servers.latest("hall/plc/oven").await,
        "offset=0 ratio=0.0 temperature=0 total=0"
    );
    recipe.settled("readings", "history", 4, 1).await;

    recipe.bridge.kill().await;
    recipe.bridge = recipe.installation.bridge(PROGRAM).start().await;
    let extremes = [
        json!(-40),
        json!({ "long": "-9223372036854775807" }),
        json!({ "long": "18446744073709551615" }),
        json!(21.3),
    ];
    call(json!(["publishDeviceData", "oven", data(2, extremes, false), { "compress": true }]))
        .await;
    let latest =
        "offset=-9223372036854775807 ratio=21.3 temperature=-40 total=18446744073709551615";
    wait_for(latest, TIMEOUT, async || {
        (servers.latest("hall/plc/oven").await == latest).then_some(())
    })
    .await;
    let points = json!([[1_784_109_601_000_u64, 0], [1_784_109_602_000_u64, -40]]);
    wait_for("the history", TIMEOUT, async || {
        (servers.points("SELECT+temperature+FROM+sparkplug").await == points).then_some(())
    })
    .await;

    // The broker sends its will.
    node.kill().await.unwrap();
    let latest = "offset=stale ratio=stale temperature=stale total=stale";
    wait_for(latest, TIMEOUT, async || {
        (servers.latest("hall/plc/oven").await == latest).then_some(())
    })
    .await;
}
