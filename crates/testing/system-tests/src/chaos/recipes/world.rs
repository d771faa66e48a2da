//! Plays the devices, the faults and the operator of a recipe.

use std::time::{Duration, Instant, UNIX_EPOCH};

use bridge_testkit::{CutMode, Proxy, RawClient, RawPublish, SeededRng};
use serde_json::Value;
use tokio::time::sleep;

use super::judge::{NUMBERS, PublishedReading, RecipeJudgement, ReportedLosses, judge, numbers_in};
use super::receivers::Receivers;
use super::{ALLOW_ALL, Phase, RecipePlan};
use crate::recipe::TIMEOUT;
use crate::recipe::catalog::DeviceMeasurement;
use crate::recipe::site::{RecipeSite, Server};

/// How long a fault lasts after the bridge has got its readings.
const FAULT: Duration = Duration::from_secs(2);
/// The longest wait for the receivers. The recipe for S3 collects for a minute, and a refused message has a second chance.
const RECOVERY: Duration = Duration::from_secs(150);
const READINGS_IN_A_PHASE: usize = 20;
/// A stock Mosquitto keeps 1,000 messages.
const READINGS_IN_AN_OVERFLOW: usize = 1_200;

struct World<'a> {
    plan: &'a RecipePlan,
    site: RecipeSite,
    receivers: Receivers,
    devices: RawClient,
    random: SeededRng,
    published: Vec<PublishedReading>,
    /// The count of received messages at which the bridge has all that was published.
    awaited: u64,
}

/// Returns the judgement, and the logs of the bridges.
pub(super) async fn play(program: &'static str, plan: &RecipePlan) -> (RecipeJudgement, String) {
    let recipe = (plan.name.as_str(), plan.text.as_str());
    let site = RecipeSite::start(program, recipe, || plan.brokers.builder(), true).await;
    let devices = RawClient::connect(site.source_port(), "devices").await;
    let mut world = World {
        plan,
        receivers: Receivers::start(&plan.name, &site).await,
        devices: devices.unwrap(),
        site,
        random: SeededRng::new(plan.seed),
        published: Vec::new(),
        awaited: 0,
    };
    for phase in plan.phases(&mut world.random) {
        world.go_through(phase).await;
    }
    let judgement = world.until_recovered().await;
    let logs = world.site.bridges.iter().map(|it| it.bridge.output());
    (judgement, logs.collect())
}

impl World<'_> {
    async fn go_through(&mut self, phase: Phase) {
        match phase {
            Phase::Calm => {
                self.publish_readings(phase).await;
                self.until_recovered().await;
            }
            Phase::LostAnswers => {
                self.destination_lines().for_each(Proxy::stall_answers);
                self.publish_readings(phase).await;
                self.publish_states(phase).await;
                self.cut_destinations().await;
            }
            Phase::LostRequests => {
                self.destination_lines().for_each(Proxy::stall);
                self.publish_readings(phase).await;
                self.cut_destinations().await;
            }
            Phase::OutageAndKill => {
                self.set_destinations_away(true).await;
                self.publish_readings(phase).await;
                self.let_the_fault_last().await;
                for recipe in &mut self.site.bridges {
                    recipe.bridge.kill().await;
                }
                self.set_destinations_away(false).await;
                self.start_bridges().await;
            }
            Phase::Absence | Phase::Overflow => {
                self.stop_bridges().await;
                let before = self.awaited;
                self.publish_readings(phase).await;
                let waiting = self.awaited - before;
                self.start_bridges().await;
                // How many messages survive an overflow is up to the broker.
                self.awaited = waiting.min(READINGS_IN_A_PHASE as u64);
            }
            Phase::SourceCut => {
                self.source_line().stall();
                self.publish_readings(phase).await;
                sleep(FAULT).await;
                self.source_line().cut(CutMode::Reset);
                self.source_line().resume();
            }
            Phase::Refusal => {
                self.set_rules("topic read #\ntopic read $SYS/#\n").await;
                self.publish_readings(phase).await;
                self.let_the_fault_last().await;
                self.set_rules(ALLOW_ALL).await;
            }
            Phase::Large => self.publish_large().await,
        }
        self.until_received().await;
    }

    async fn publish_readings(&mut self, phase: Phase) {
        let count = match phase {
            Phase::Overflow => READINGS_IN_AN_OVERFLOW,
            _ => READINGS_IN_A_PHASE,
        };
        let mut messages = Vec::new();
        for _ in 0..count {
            let qos = u8::from(phase.loses_qos_0() || self.random.below(2) == 0);
            messages.extend(self.next_reading(phase, qos, false));
        }
        self.publish(messages).await;
    }

    /// Publishes `open` with QoS 1 and `closed` with QoS 0, so to say. A window has no such state.
    async fn publish_states(&mut self, phase: Phase) {
        let mut servers = self.site.others.iter();
        if servers.any(|it| matches!(it.server, Server::Mosquitto(_))) && !self.has_windows() {
            let states = [1, 0].map(|qos| self.next_reading(phase, qos, true));
            self.publish(states.concat()).await;
        }
    }

    /// Only a JSON object has room for more.
    async fn publish_large(&mut self) {
        let mut messages = self.next_reading(Phase::Large, 1, false);
        if let Ok(Value::Object(mut fields)) = serde_json::from_slice(&messages[0].payload) {
            fields.insert("picture".to_owned(), "p".repeat(5 << 20).into());
            messages[0].payload = Value::Object(fields).to_string().into();
        }
        self.publish(messages).await;
    }

    /// The messages of a new reading. Later measurements of its device close its window.
    fn next_reading(&mut self, phase: Phase, qos: u8, is_state: bool) -> Vec<RawPublish> {
        let number = NUMBERS.start + self.published.len() as u64;
        self.published.push(PublishedReading {
            number,
            qos,
            phase,
            is_state,
        });
        let device = if is_state {
            "door".to_owned()
        } else {
            format!("d{number}")
        };
        let now = UNIX_EPOCH.elapsed().unwrap().as_secs();
        let times = if self.has_windows() {
            vec![now - 4 * 3_600, now - 3_600]
        } else {
            vec![now]
        };
        let message = |(earlier, time)| {
            let measurement = DeviceMeasurement {
                device: &device,
                earlier,
                time,
                value: number,
            };
            measurement.message_for(&self.plan.name).qos(qos)
        };
        (0..).zip(times).map(message).collect()
    }

    fn has_windows(&self) -> bool {
        self.plan.text.contains("aggregate:")
    }

    async fn publish(&mut self, messages: Vec<RawPublish>) {
        self.awaited += messages.len() as u64;
        for message in messages {
            let code = self.devices.publish(message).await.unwrap();
            assert!(code < 0x80, "the source refuses a reading");
        }
        self.devices.ping().await.unwrap();
    }

    /// Waits until the bridge at the source has all messages. A message of QoS 0 that is still on
    /// its way there would be lost in the next fault. If some never come, the judge names them.
    async fn until_received(&mut self) {
        let from = self.plan.text.split_once("session: ").unwrap().1;
        let session = match self.plan.name.as_str() {
            "metered-cloud" => "plant",
            _ => from.split_once([',', '\n']).unwrap().0,
        };
        let bridge = &self.site.bridges.last().unwrap().bridge;
        let began = Instant::now();
        loop {
            let metrics = bridge.metrics().await;
            let received = metrics.whole("bridge_source_received_total", &[("session", session)]);
            let received = received.unwrap();
            if received >= self.awaited || began.elapsed() > TIMEOUT / 4 {
                self.awaited = received;
                return;
            }
            sleep(Duration::from_millis(100)).await;
        }
    }

    async fn let_the_fault_last(&mut self) {
        self.until_received().await;
        sleep(FAULT).await;
    }

    const fn source_line(&self) -> &Proxy {
        self.site.source.line.as_ref().unwrap()
    }

    fn destination_lines(&self) -> impl Iterator<Item = &Proxy> {
        self.site.others.iter().filter_map(|it| it.line.as_ref())
    }

    async fn cut_destinations(&mut self) {
        self.let_the_fault_last().await;
        for line in self.destination_lines() {
            line.cut(CutMode::Reset);
        }
        // The proxy ends the connections in tasks of its own. What they hold must not pass.
        sleep(Duration::from_millis(100)).await;
        self.destination_lines().for_each(Proxy::resume);
    }

    async fn set_destinations_away(&mut self, are_away: bool) {
        let servers = self.site.others.iter_mut();
        for line in servers.filter_map(|it| it.line.as_mut()) {
            if are_away {
                line.refuse().await;
                line.cut(CutMode::Reset);
            } else {
                line.accept().await;
            }
        }
    }

    async fn set_rules(&self, rules: &str) {
        for other in &self.site.others {
            if let Server::Mosquitto(broker) = &other.server {
                broker.reload(rules).await;
            }
        }
    }

    async fn stop_bridges(&mut self) {
        for recipe in &mut self.site.bridges {
            recipe.bridge.sigterm();
            recipe.bridge.wait().await;
        }
    }

    async fn start_bridges(&mut self) {
        for recipe in &mut self.site.bridges {
            recipe.bridge.relaunch();
            recipe.bridge.ready().await;
        }
        self.awaited = 0;
    }

    /// Redrives what was refused, until the judge is content or the time is up.
    async fn until_recovered(&self) -> RecipeJudgement {
        let began = Instant::now();
        loop {
            let mut reported = ReportedLosses::default();
            for recipe in &self.site.bridges {
                let metrics = recipe.bridge.metrics().await;
                let reason = [("reason", "broker_dropped")];
                let dropped = metrics.whole("bridge_session_dropped_total", &reason);
                reported.dropped_by_source += dropped.unwrap_or(0);
                if metrics.whole("bridge_dead_letters", &[]) != Some(0) {
                    let list = recipe.command("dead-letters list --json").await;
                    reported.dead_letters.extend(numbers_in(&list));
                    if list.contains("not_authorized") {
                        let redrive = "dead-letters redrive --reason not_authorized --yes";
                        recipe.command(redrive).await;
                    }
                }
            }
            let received = self.receivers.received(&self.site).await;
            let judgement = judge(self.plan.brokers, &self.published, &received, &reported);
            if judgement.passed() || began.elapsed() > RECOVERY {
                return judgement;
            }
            sleep(Duration::from_secs(1) + began.elapsed() / 10).await;
        }
    }
}
