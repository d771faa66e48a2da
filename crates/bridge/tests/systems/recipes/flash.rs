//! How much each recipe writes to its disk. `docs/src/sizing.md` has the table that this prints.

use std::fs;
use std::time::{Duration, UNIX_EPOCH};

use bridge_system_tests::recipe::TIMEOUT;
use bridge_system_tests::recipe::catalog::{DeviceMeasurement, recipes};
use bridge_system_tests::recipe::site::{RecipeSite, Server};
use bridge_testkit::{BridgeProcess, ClientOptions, Mosquitto, RawClient, RawPublish, wait_for};
use futures_util::future::join_all;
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
    name: String,
    site: RecipeSite,
    publisher: RawClient,
    published: u64,
    /// The time of the first reading, in seconds.
    first: u64,
}

/// The reading with this number. Three devices take turns, and each has one reading for each second of its own time.
fn reading(recipe: &str, number: u64, first: u64) -> RawPublish {
    let measurement = DeviceMeasurement {
        device: &format!("d{}", number % 3),
        earlier: number / 3,
        time: first + number / 3,
        value: 20 + number * 7 % 50,
    };
    measurement.message_for(recipe)
}

impl RunningRecipe {
    async fn start(name: &str, text: &str) -> Self {
        let broker = || Mosquitto::builder().stock().max_queued_messages(1_000_000);
        let site = RecipeSite::start(PROGRAM, (name, text), broker, false).await;
        if let ("metered-plant", [cloud]) = (name, &site.others[..])
            && let Server::Mosquitto(cloud) = &cloud.server
        {
            // Bundles wait at the bridge until somebody has subscribed to them.
            let unpacker = ClientOptions::new("unpacker").resumed(Duration::from_hours(1));
            let mut unpacker = unpacker.connect(cloud.port()).await.unwrap();
            unpacker.subscribe(&[("bundles/#", 1)]).await.unwrap();
            unpacker.disconnect().await.unwrap();
        }
        let publisher = RawClient::connect(site.source_port(), "devices").await;
        Self {
            name: name.to_owned(),
            site,
            publisher: publisher.unwrap(),
            published: 0,
            first: UNIX_EPOCH.elapsed().unwrap().as_secs() - 4 * 3_600,
        }
    }

    fn bridge(&self) -> &BridgeProcess {
        &self.site.bridges[0].bridge
    }

    async fn publish(&mut self, count: u64) {
        let numbers = self.published..self.published + count;
        self.published = numbers.end;
        let readings = numbers.map(|number| reading(&self.name, number, self.first));
        self.publisher
            .publish_all(readings, 20)
            .await
            .expect_all_accepted();
    }

    /// The bytes that the bridge has given to the disk, in whole pages.
    fn written(&self) -> u64 {
        let counts =
            fs::read_to_string(format!("/proc/{}/io", self.bridge().pid().unwrap())).unwrap();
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
                let metrics = self.bridge().metrics().await;
                let sum = |name| metrics.whole(name, &[]).unwrap();
                assert_eq!(sum("bridge_dead_letters"), 0, "{}", self.name);
                // These two recipes drop readings by design: one reads with QoS 0, and the other gets only changes.
                let is_complete = sum("bridge_source_received_total") >= self.published
                    || ["things-stack", "metered-cloud"].contains(&self.name.as_str());
                // A batch for S3 waits for a minute.
                (is_complete && (sum("bridge_queue_depth") == 0 || self.name == "s3")).then_some(())
            },
        )
        .await;
    }
}

/// Whether the recipe with this text stores the state of a step.
fn has_state(text: &str) -> bool {
    let steps = ["aggregate:", "alarm:", "influx_line:"];
    steps.iter().any(|it| text.contains(it))
}

#[tokio::test]
#[ignore = "long suite: it measures the writes of each recipe"]
async fn each_recipe_writes_under_4_kb_for_a_reading_and_no_more_when_its_state_has_grown() {
    let mut measured = Vec::new();
    // All sites are in the same phase, so that no start and no burst disturbs a measurement.
    for recipes in recipes().chunks(AT_ONCE) {
        let starts = recipes
            .iter()
            .map(|(name, text)| Box::pin(RunningRecipe::start(name, text)));
        let mut sites = join_all(starts).await;
        let fresh = join_all(sites.iter_mut().map(RunningRecipe::bytes_for_a_reading)).await;
        let grow = async |(site, (_, text)): (&mut RunningRecipe, &(_, String))| {
            site.publish(if has_state(text) { BETWEEN } else { 0 })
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
                .map(|(site, (fresh, steady))| (site.name.clone(), fresh, steady)),
        );
    }
    println!("| recipe | bytes for a reading, at first | later | MB in a day |\n|---|--:|--:|--:|");
    for (name, fresh, steady) in &measured {
        println!(
            "| `{name}` | {fresh} | {steady} | {} |",
            steady * PER_SECOND * 86_400 / 1_000_000
        );
    }
    for ((name, fresh, steady), (_, text)) in measured.into_iter().zip(recipes()) {
        assert!(fresh > 0, "the temporary folder is not on a disk");
        // An outbox sends nothing before its sync, so it syncs each message alone. That takes a page.
        let max_bytes = MAX_BYTES + if name == "outbox" { 4_096 } else { 0 };
        assert!(fresh.max(steady) < max_bytes, "{name}");
        // A snapshot of the state may fall into one of the two measurements. Without state, they differ only
        // by how fast the server answers: the bridge stores messages while answers take a few milliseconds.
        assert!(!has_state(&text) || steady <= fresh * 3 / 2 + 400, "{name}");
    }
}
