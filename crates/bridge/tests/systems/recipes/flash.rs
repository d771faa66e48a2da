//! How much each recipe writes to its disk. `docs/src/sizing.md` has the table that this prints.

use std::any::Any;
use std::fs;
use std::time::{Duration, UNIX_EPOCH};

use bridge_system_tests::recipe::{CLOUD, PLANT, Recipe, TIMEOUT, block, read};
use bridge_testkit::readings::SparkplugNode;
use bridge_testkit::systems::{
    ApacheKafka, HttpApp, InfluxDb, JetStream, RabbitmqServer, RedisServer, SeaweedFs,
    SystemUnderTest as _,
};
use bridge_testkit::{Mosquitto, PortLease, Postgres, RawClient, RawPublish, http, wait_for};
use futures_util::future::join_all;
use serde_json::json;
use tokio::time::MissedTickBehavior;

use crate::PROGRAM;

const PER_SECOND: u64 = 100;
/// The readings before a measurement. The bridge needs five seconds to find that the traffic is steady.
const WARM_UP: u64 = 10 * PER_SECOND;
const MEASURED: u64 = 12 * PER_SECOND;
/// This many recipes run at a time.
const AT_ONCE: usize = 8;
/// The readings between the two measurements: two hours of three devices that report each second.
const BETWEEN: u64 = 3 * 7_200;
const MAX_BYTES: u64 = 4_000;

/// A recipe with its servers, and the client that publishes its readings.
struct RunningRecipe {
    name: &'static str,
    recipe: Recipe,
    publisher: RawClient,
    published: u64,
    /// The time of the first reading, in seconds.
    first: u64,
    _servers: Vec<Box<dyn Any>>,
}

/// The reading with this number. Three devices take turns, and each has one reading for each second of its own time.
fn reading(recipe: &str, number: u64, first: u64) -> RawPublish {
    let (device, time, value) = (number % 3, first + number / 3, 20 + number * 7 % 50);
    let date = jiff::Timestamp::from_second(time.cast_signed())
        .unwrap()
        .to_string();
    let plain = json!({ "value": value, "time": time * 1_000 });
    let (topic, payload) = match recipe {
        "commands" => (
            "commands/N",
            json!({ "open": value, "valid_until": time + 86_400 }),
        ),
        "energy" => ("meters/N", json!({ "kwh": number, "time": time })),
        "esphome" => ("N/sensor/temperature/state", json!(value)),
        "fleet-centre" => ("fleet/N/status", json!({ "health": "ok", "queued": value })),
        "outbox" => ("orders/N/done", plain),
        "shelly" => (
            "N/events/rpc",
            json!({ "method": "NotifyStatus", "params": { "ts": time, "switch:0": { "apower": value } } }),
        ),
        "sparkplug" => {
            let (millis, seq) = (time * 1_000, number / 3 % 256);
            let (kind, payload) = match number {
                0..3 => ("NBIRTH", SparkplugNode { births: 0 }.birth(millis, seq)),
                _ => ("NDATA", SparkplugNode::data(millis, seq, value)),
            };
            return RawPublish::new(format!("spBv1.0/hall/{kind}/{device}"), payload);
        }
        "tasmota" => (
            "tele/N/SENSOR",
            json!({ "Time": date, "ENERGY": { "Power": value } }),
        ),
        "things-stack" => (
            "v3/farm/devices/N/up",
            json!({ "received_at": date, "uplink_message": { "decoded_payload": { "moisture": value } } }),
        ),
        "two-way" => ("devices/N", plain),
        "webhook" => ("sensors/N/temperature", json!({ "temp": value })),
        "zigbee2mqtt" => (
            "zigbee2mqtt/N",
            json!({ "temperature": value, "last_seen": date }),
        ),
        _ => ("sensors/N", plain),
    };
    let topic = topic.split('/').map(|it| {
        if it == "N" {
            format!("d{device}")
        } else {
            it.to_owned()
        }
    });
    RawPublish::new(topic.collect::<Vec<_>>().join("/"), payload.to_string())
}

/// Starts a server for each address in `text`, and puts its address there. Also returns the port of the source.
async fn start_servers(name: &str, text: &mut String) -> (Vec<Box<dyn Any>>, u16) {
    let (mut servers, mut source) = (Vec::<Box<dyn Any>>::new(), None);
    *text = text
        .replace("https://ingest.example.com", "http://localhost:8065")
        .replace(":5432/plant", ":5432/bridge")
        .replace(":5432/fleet", ":5432/bridge");
    if text.contains("s3://my-bucket") {
        let login = format!(
            "access_key_id: bridge\n    secret_access_key: {}",
            SeaweedFs::SECRET
        );
        let session = format!("url: s3://test\n    endpoint: http://localhost:8333\n    {login} #");
        *text = text.replacen("url: s3://my-bucket", &session, 1);
    }
    let source_address = if ["commands", "fleet-centre"].contains(&name) {
        CLOUD
    } else {
        PLANT
    };
    let ports = [
        1883, 1884, 1885, 1886, 4222, 5432, 5672, 6379, 8065, 8086, 8333, 9092,
    ];
    let addresses = ports.map(|port| format!("localhost:{port}"));
    for address in addresses
        .iter()
        .map(String::as_str)
        .chain(["127.0.0.1:8088"])
    {
        if text.contains(address) {
            let (port, server) = start_server(address.split_once(':').unwrap().1).await;
            *text = text.replace(address, &format!("127.0.0.1:{port}"));
            source = source.or((address == source_address).then_some(port));
            servers.push(server);
        }
    }
    (servers, source.unwrap())
}

/// The server that usually has this port.
async fn start_server(usual_port: &str) -> (u16, Box<dyn Any>) {
    fn boxed<T: Any>(server: T, port: impl Fn(&T) -> u16) -> (u16, Box<dyn Any>) {
        (port(&server), Box::new(server))
    }
    match usual_port {
        "4222" => {
            let nats = JetStream::start_with("").await;
            for stream in ["stream sensors", "stream commands"] {
                nats.client().run(stream, "").await;
            }
            boxed(nats, JetStream::port)
        }
        "5432" => {
            let mut database = Postgres::start().await;
            database.require_no_password().await;
            for page in ["devices", "energy", "fleet", "to-postgres"] {
                let tables = block(&format!("docs/src/{page}.md"), "sql");
                database.sql(&format!("SET ROLE bridge; {tables}")).await;
            }
            boxed(database, Postgres::port)
        }
        "5672" => {
            let rabbitmq = RabbitmqServer::start().await;
            for command in ["bind numbers sensors.#", "declare commands"] {
                rabbitmq.client().run(command, "").await;
            }
            boxed(rabbitmq, RabbitmqServer::port)
        }
        "6379" => boxed(RedisServer::start_with(&[]).await, RedisServer::port),
        "8065" => boxed(HttpApp::start().await, HttpApp::port),
        "8086" => {
            let influx = InfluxDb::start().await;
            let path = "/query?q=CREATE+DATABASE+plant";
            http::request_within(TIMEOUT, influx.port(), "POST", path, &[], "")
                .await
                .unwrap();
            boxed(influx, InfluxDb::port)
        }
        "8088" => boxed(PortLease::take(), PortLease::port),
        "8333" => boxed(SeaweedFs::start().await, SeaweedFs::port),
        "9092" => {
            let (kafka, line) = ApacheKafka::behind_proxy().await;
            for command in ["create telemetry 1", "create commands 1"] {
                kafka.client(command, "").await;
            }
            boxed((kafka, line), |(_, line)| line.port())
        }
        _ => {
            let broker = Mosquitto::builder()
                .stock()
                .terse()
                .max_queued_messages(1_000_000);
            boxed(broker.start().await, Mosquitto::port)
        }
    }
}

impl RunningRecipe {
    async fn start(name: &'static str, path: &str) -> Self {
        let mut text = read(path).replace("${GATEWAY}", "north");
        // The centre of a metered line gets its bundles from the recipe for the plant.
        let has_sender = name == "metered-cloud";
        if has_sender {
            text = format!("{}---\n{text}", read("config/metered-plant.yaml"));
        }
        let (mut servers, source) = start_servers(name, &mut text).await;
        let (sender, text) = text
            .split_once("---\n")
            .filter(|_| has_sender)
            .unwrap_or(("", &text));
        let recipe = Recipe::of_text(PROGRAM, text.to_owned(), &[]).await;
        if has_sender {
            servers.push(Box::new(
                Recipe::of_text(PROGRAM, sender.to_owned(), &[]).await,
            ));
        }
        Self {
            name,
            recipe,
            publisher: RawClient::connect(source, "devices").await.unwrap(),
            published: 0,
            first: UNIX_EPOCH.elapsed().unwrap().as_secs() - 4 * 3_600,
            _servers: servers,
        }
    }

    async fn publish(&mut self, count: u64) {
        let numbers = self.published..self.published + count;
        self.published = numbers.end;
        let readings = numbers.map(|number| reading(self.name, number, self.first));
        self.publisher
            .publish_all(readings, 20)
            .await
            .expect_all_accepted();
    }

    /// The bytes that the bridge has given to the disk, in whole pages.
    fn written(&self) -> u64 {
        let counts =
            fs::read_to_string(format!("/proc/{}/io", self.recipe.bridge.pid().unwrap())).unwrap();
        let bytes = counts
            .lines()
            .find_map(|it| it.strip_prefix("write_bytes: "));
        bytes.unwrap().parse().unwrap()
    }

    async fn bytes_for_a_reading(&mut self) -> u64 {
        let mut ticks = tokio::time::interval(Duration::from_millis(1_000 / PER_SECOND));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut before = 0;
        for left in (0..WARM_UP + MEASURED).rev() {
            ticks.tick().await;
            self.publish(1).await;
            if left == MEASURED {
                before = self.written();
            }
        }
        (self.written() - before) / MEASURED
    }

    /// Waits until the bridge has taken all readings and has sent its queues. None may be a dead letter.
    async fn until_caught_up(&self) {
        wait_for(
            &format!("{} has all readings", self.name),
            5 * TIMEOUT,
            async || {
                let metrics = self.recipe.bridge.metrics().await;
                let sum = |name| metrics.whole(name, &[]).unwrap();
                assert_eq!(sum("bridge_dead_letters"), 0, "{}", self.name);
                // These two recipes drop readings by design: one reads with QoS 0, and the other gets only changes.
                let is_complete = sum("bridge_source_received_total") >= self.published
                    || ["things-stack", "metered-cloud"].contains(&self.name);
                // A batch for S3 waits for a minute.
                (is_complete && (sum("bridge_queue_depth") == 0 || self.name == "s3")).then_some(())
            },
        )
        .await;
    }
}

/// The name and the path of each recipe that `init` writes.
fn recipes() -> Vec<(&'static str, String)> {
    let mut all = Vec::new();
    for folder in ["config", "config/devices"] {
        for entry in fs::read_dir(format!("{}/../../{folder}", env!("CARGO_MANIFEST_DIR"))).unwrap()
        {
            let file = &*entry.unwrap().file_name().into_string().unwrap().leak();
            // These two show settings, and need passwords.
            let name = file
                .strip_suffix(".yaml")
                .filter(|it| !["cloud", "reference"].contains(it));
            all.extend(name.map(|name| (name, format!("{folder}/{file}"))));
        }
    }
    all.sort();
    all
}

/// Whether the recipe at `path` stores the state of a step.
fn has_state(path: &str) -> bool {
    let steps = ["aggregate:", "alarm:", "influx_line:"];
    steps.iter().any(|it| read(path).contains(it))
}

#[tokio::test]
#[ignore = "long suite: it measures the writes of each recipe"]
async fn each_recipe_writes_under_4_kb_for_a_reading_and_no_more_when_its_state_has_grown() {
    let mut measured = Vec::new();
    // All sites are in the same phase, so that no start and no burst disturbs a measurement.
    for recipes in recipes().chunks(AT_ONCE) {
        let starts = recipes
            .iter()
            .map(|(name, path)| Box::pin(RunningRecipe::start(name, path)));
        let mut sites = join_all(starts).await;
        let fresh = join_all(sites.iter_mut().map(RunningRecipe::bytes_for_a_reading)).await;
        let grow = async |(site, (_, path)): (&mut RunningRecipe, &(_, String))| {
            site.publish(if has_state(path) { BETWEEN } else { 0 })
                .await;
            site.until_caught_up().await;
        };
        join_all(sites.iter_mut().zip(recipes).map(grow)).await;
        let steady = join_all(sites.iter_mut().map(RunningRecipe::bytes_for_a_reading)).await;
        join_all(sites.iter().map(RunningRecipe::until_caught_up)).await;
        let bytes = fresh.into_iter().zip(steady);
        measured.extend(
            sites
                .iter()
                .zip(bytes)
                .map(|(site, (fresh, steady))| (site.name, fresh, steady)),
        );
    }
    println!("| recipe | bytes for a reading, at first | later | MB in a day |\n|---|--:|--:|--:|");
    for (name, fresh, steady) in &measured {
        println!(
            "| `{name}` | {fresh} | {steady} | {} |",
            steady * PER_SECOND * 86_400 / 1_000_000
        );
    }
    for ((name, fresh, steady), (_, path)) in measured.into_iter().zip(recipes()) {
        assert!(fresh > 0, "the temporary folder is not on a disk");
        // An outbox sends nothing before its sync, so it syncs each message alone. That takes a page.
        let max_bytes = MAX_BYTES + if name == "outbox" { 4_096 } else { 0 };
        assert!(fresh.max(steady) < max_bytes, "{name}");
        // A snapshot of the state may fall into one of the two measurements. Without state, they differ only
        // by how fast the server answers: the bridge stores messages while answers take a few milliseconds.
        assert!(!has_state(&path) || steady <= fresh * 3 / 2 + 400, "{name}");
    }
}
