//! The files that a new user begins with, and the readings that each of them expects.

use std::fs;

use bridge_testkit::RawPublish;
use bridge_testkit::readings::SparkplugNode;
use serde_json::json;

use super::{block, read};

/// The name of the file in the README.
pub const README: &str = "readme";

/// The name and the text of each recipe that `init` writes, sorted by name.
pub fn recipes() -> Vec<(String, String)> {
    let mut all = Vec::new();
    for folder in ["config", "config/devices"] {
        let path = format!("{}/../../../{folder}", env!("CARGO_MANIFEST_DIR"));
        for entry in fs::read_dir(path).unwrap() {
            let file = entry.unwrap().file_name().into_string().unwrap();
            // `cloud` and `reference` show settings, and need passwords.
            if let Some(name) = file.strip_suffix(".yaml")
                && !["cloud", "reference"].contains(&name)
            {
                all.push((name.to_owned(), read(&format!("{folder}/{file}"))));
            }
        }
    }
    all.sort();
    all
}

/// [`recipes`], and the file in the README. `metered-plant` has no final receiver, and runs with `metered-cloud`.
pub fn recipes_and_readme() -> Vec<(String, String)> {
    let mut all = recipes();
    all.retain(|(name, _)| name != "metered-plant");
    all.push((README.to_owned(), block("README.md", "yaml")));
    all
}

/// What a device has measured.
#[derive(Debug, Clone, Copy)]
pub struct DeviceMeasurement<'a> {
    /// The name of the device, which is one level of the topic.
    pub device: &'a str,
    /// How many measurements the device has published before.
    pub earlier: u64,
    /// Its time in seconds since 1970.
    pub time: u64,
    /// Its value. An energy meter has a count instead, which rises with `earlier`.
    pub value: u64,
}

impl DeviceMeasurement<'_> {
    /// The message in which the devices of this recipe publish it.
    pub fn message_for(self, recipe: &str) -> RawPublish {
        let Self {
            device,
            earlier,
            time,
            value,
        } = self;
        let date = jiff::Timestamp::from_second(time.cast_signed())
            .unwrap()
            .to_string();
        let plain = json!({ "value": value, "time": time * 1_000 });
        let (topic, payload) = match recipe {
            "commands" => (
                format!("commands/{device}"),
                json!({ "open": value, "valid_until": time + 86_400 }),
            ),
            "energy" => (
                format!("meters/{device}"),
                json!({ "kwh": 3 * earlier, "time": time }),
            ),
            "esphome" => (format!("{device}/sensor/temperature/state"), json!(value)),
            "fleet-centre" => (
                format!("fleet/{device}/status"),
                json!({ "health": "ok", "queued": value }),
            ),
            "outbox" => (format!("orders/{device}/done"), plain),
            "shelly" => (
                format!("{device}/events/rpc"),
                json!({ "method": "NotifyStatus", "params": { "ts": time, "switch:0": { "apower": value } } }),
            ),
            "sparkplug" => {
                let (millis, seq) = (time * 1_000, earlier % 256);
                let (kind, payload) = match earlier {
                    0 => ("NBIRTH", SparkplugNode { births: 0 }.birth(millis, seq)),
                    _ => ("NDATA", SparkplugNode::data(millis, seq, value)),
                };
                return RawPublish::new(format!("spBv1.0/hall/{kind}/{device}"), payload);
            }
            "tasmota" => (
                format!("tele/{device}/SENSOR"),
                json!({ "Time": date, "ENERGY": { "Power": value } }),
            ),
            "things-stack" => (
                format!("v3/farm/devices/{device}/up"),
                json!({ "received_at": date, "uplink_message": { "decoded_payload": { "moisture": value } } }),
            ),
            "two-way" => (format!("devices/{device}"), plain),
            "webhook" | README => (
                format!("sensors/{device}/temperature"),
                json!({ "temp": value }),
            ),
            "zigbee2mqtt" => (
                format!("zigbee2mqtt/{device}"),
                json!({ "temperature": value, "last_seen": date }),
            ),
            _ => (format!("sensors/{device}"), plain),
        };
        RawPublish::new(topic, payload.to_string())
    }
}
