//! The parts of the demo: two brokers, a cable, sensors, an observer, and the real bridge.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use bridge_core::SourceState;
use bridge_service::{Config, Environment, Service};
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::arrivals::Subscriber;
use super::broker::DemoBroker;
use super::cable::{BytesPerSecond, Cable};
use super::ledger::Ledger;
use super::operator;
use super::reconciliation::Reconciliation;
use super::story::{Cue, REFUSED_MESSAGES, Snapshot};
use super::traffic::{self, FILTERS, Published};

/// The bridge adds this prefix to each topic.
const PREFIX: &str = "plants/7/";
/// The topic that the destination refuses. A constant, because the broker needs a `'static` text.
const DENIED: &str = "plants/7/audit/login";
/// The speed of the cable: slow like a mobile network, so that people can watch the queue shrink.
const UPLINK: BytesPerSecond = BytesPerSecond(90_000);
/// How long the bridge may take to connect and subscribe.
const READY_WITHIN: Duration = Duration::from_secs(10);
/// How often the state is checked while the demo waits for something.
const LOOK_EVERY: Duration = Duration::from_millis(20);

/// All running parts of the demo.
pub(crate) struct Stage {
    plant: DemoBroker,
    cloud: DemoBroker,
    cable: Cable,
    observer: Subscriber,
    published: Arc<Published>,
    stop_sensors: CancellationToken,
    sensors: JoinHandle<anyhow::Result<()>>,
    config: Config,
    /// The bridge. `None` only during its restart.
    service: Option<Service>,
    /// The numbers of the bridge before its last restart.
    before: Ledger,
    /// How many refused messages the bridge had when the access rule was corrected.
    refused: u64,
    began: Instant,
}

/// The brokers and the cable, before the bridge starts.
pub(crate) struct Props {
    plant: DemoBroker,
    cloud: DemoBroker,
    cable: Cable,
}

impl Props {
    /// Starts both brokers and the cable.
    pub(crate) async fn fetch() -> anyhow::Result<Self> {
        let plant = DemoBroker::start(None).await?;
        let cloud = DemoBroker::start(Some(DENIED)).await?;
        let cable = Cable::lay(cloud.port(), UPLINK)
            .context("cannot open a port between the bridge and the destination")?;
        Ok(Self {
            plant,
            cloud,
            cable,
        })
    }

    /// The configuration file of the bridge.
    pub(crate) fn config(&self, data_dir: &Path) -> anyhow::Result<String> {
        // A JSON string is always a valid YAML string.
        let data_dir = serde_json::to_string(data_dir)?;
        let [sensors, audit] = FILTERS;
        let plant = self.plant.port();
        let cloud = self.cable.port();
        Ok(format!(
            r#"bridge: {{ id: demo }}
data_dir: {data_dir}
allow_temporary_data_dir: true
sessions:
  plant: {{ url: "mqtt://127.0.0.1:{plant}", client_id: demo }}
  cloud:
    url: "mqtt://127.0.0.1:{cloud}"
    client_id: demo
    reconnect: {{ min: 100ms, max: 1s }}
routes:
  telemetry:
    from: {{ session: plant, topics: ["{sensors}", "{audit}"], qos: 1 }}
    bindings:
      cloud: {{ session: cloud, topic: "{PREFIX}{{topic}}" }}
"#
        ))
    }

    /// Starts the observer and the bridge, and the sensors when both are ready.
    pub(crate) async fn start(self, config: Config) -> anyhow::Result<Stage> {
        let Self {
            plant,
            cloud,
            cable,
        } = self;
        let observer = Subscriber::start(cloud.port(), PREFIX).await?;
        let service = Service::start(config.clone(), Environment::default()).await?;
        ready(&service, Destination::Reachable).await?;
        let published = Arc::new(Published::default());
        let stop_sensors = CancellationToken::new();
        let sensors = traffic::publish(plant.port(), published.clone(), stop_sensors.clone());
        Ok(Stage {
            plant,
            cloud,
            cable,
            observer,
            published,
            stop_sensors,
            sensors: tokio::spawn(sensors),
            config,
            service: Some(service),
            before: Ledger::default(),
            refused: 0,
            began: Instant::now(),
        })
    }
}

/// Whether the bridge can reach its destination.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Destination {
    Reachable,
    Away,
}

/// Waits until the bridge is connected and subscribed.
async fn ready(service: &Service, destination: Destination) -> anyhow::Result<()> {
    let deadline = Instant::now() + READY_WITHIN;
    let mut looks = tokio::time::interval(LOOK_EVERY);
    loop {
        looks.tick().await;
        let status = service.observer().snapshot();
        let subscribed = |state: &SourceState| *state == SourceState::Subscribed;
        let connected = destination == Destination::Away
            || status.sinks.values().all(bridge_core::LinkState::is_up);
        if status.sources.values().all(subscribed) && connected {
            return Ok(());
        }
        if Instant::now() >= deadline {
            bail!("the bridge has not connected to the embedded brokers in time: {status:?}");
        }
    }
}

/// Waits until the ledger of the running bridge says that it has settled the messages in question.
async fn wait_until_settled(
    service: &Service,
    has_settled: impl Fn(&Ledger) -> bool,
) -> anyhow::Result<Ledger> {
    let deadline = Instant::now() + READY_WITHIN;
    let mut looks = tokio::time::interval(LOOK_EVERY);
    loop {
        looks.tick().await;
        let ledger = Ledger::read(&service.observer().metrics());
        if has_settled(&ledger) {
            return Ok(ledger);
        }
        if Instant::now() >= deadline {
            bail!("the bridge has not settled the published messages in time: {ledger:?}");
        }
    }
}

fn no_bridge() -> anyhow::Error {
    anyhow!("the bridge is not running")
}

impl Stage {
    /// The current state.
    pub(crate) async fn snapshot(&mut self) -> anyhow::Result<Snapshot> {
        let publishing = !self.sensors.is_finished();
        if !publishing && !self.stop_sensors.is_cancelled() {
            (&mut self.sensors).await??;
            bail!("the sensors stopped unexpectedly");
        }
        let service = self.service.as_ref().ok_or_else(no_bridge)?;
        let status = service.observer().snapshot();
        let binding = status
            .bindings
            .first()
            .ok_or_else(|| anyhow!("the bridge has no binding"))?;
        Ok(Snapshot {
            at: self.began.elapsed(),
            publishing,
            published: self.published.count(),
            arrived: self.observer.tally(),
            ledger: self
                .before
                .continued_by(&Ledger::read(&service.observer().metrics())),
            state: binding.state,
            blocked: binding.blocked,
            link_up: status.sinks.values().all(bridge_core::LinkState::is_up),
        })
    }

    /// Does the next step of the story.
    pub(crate) async fn on_cue(&mut self, cue: Cue) -> anyhow::Result<()> {
        match cue {
            Cue::TakeAway => self.cable.cut().await.context("cannot cut the cable")?,
            Cue::Restart => self.restart().await.context("cannot restart the bridge")?,
            Cue::GiveBack => self.cable.reconnect().context("cannot mend the cable")?,
            Cue::PublishRefused => self.published.want_audits(REFUSED_MESSAGES),
            Cue::Redrive => self.redrive().await.context("cannot redrive")?,
            Cue::StopPublishing => self.stop_sensors.cancel(),
            Cue::End => (),
        }
        Ok(())
    }

    /// Corrects the access rule of the destination, and sends the refused messages again.
    async fn redrive(&mut self) -> anyhow::Result<()> {
        let service = self.service.as_ref().ok_or_else(no_bridge)?;
        // On a busy machine, the chapter before may have ended early.
        let audits = self.published.end_audits().await;
        let ledger = wait_until_settled(service, |now| now.refused() >= audits).await?;
        self.refused = ledger.refused();
        self.cloud.allow_all();
        // The ledger may count a dead letter before the store has it, and a redrive then misses it.
        let deadline = Instant::now() + READY_WITHIN;
        let mut looks = tokio::time::interval(LOOK_EVERY);
        loop {
            looks.tick().await;
            operator::redrive(&service.control()).await?;
            let ledger = Ledger::read(&service.observer().metrics());
            if ledger.dead_lettered == 0 || Instant::now() >= deadline {
                return Ok(());
            }
        }
    }

    /// Stops the bridge, and starts it again with the same data folder. The sensors pause during
    /// the restart, because the source broker of this demo keeps no messages for a client that is
    /// away.
    async fn restart(&mut self) -> anyhow::Result<()> {
        let service = self.service.take().ok_or_else(no_bridge)?;
        let published = self.published.clone();
        let _silence = published.silence().await;
        let all = published.count().all();
        let has_settled = |now: &Ledger| now.received >= all && now.in_flight == 0;
        let ledger = wait_until_settled(&service, has_settled).await?;
        let stopped = service.shutdown().await?;
        if stopped.unsettled > 0 {
            bail!(
                "{} messages had not settled when the bridge stopped",
                stopped.unsettled
            );
        }
        self.before = self.before.continued_by(&ledger);
        let service = Service::start(self.config.clone(), Environment::default()).await?;
        ready(&service, Destination::Away).await?;
        self.service = Some(service);
        Ok(())
    }

    /// Stops everything and returns the numbers for the final check. The bridge stops first, after
    /// the sensors.
    pub(crate) async fn clear(mut self, waited: u64) -> anyhow::Result<Reconciliation> {
        self.stop_sensors.cancel();
        (&mut self.sensors).await??;
        let service = self.service.take().ok_or_else(no_bridge)?;
        let ledger = self
            .before
            .continued_by(&Ledger::read(&service.observer().metrics()));
        let found = operator::find(&service.control()).await;
        let stopped = service.shutdown().await?;
        let sums = Reconciliation {
            published: self.published.count(),
            arrived: self.observer.tally(),
            missing: self.observer.missing(self.published.count().all()),
            ledger,
            unsettled: stopped.unsettled,
            waited,
            refused: self.refused,
            found: found.context("cannot search for the audit messages")?,
        };
        self.observer.stop().await?;
        self.cable.cut().await?;
        self.cloud.stop().await;
        self.plant.stop().await;
        Ok(sums)
    }
}

#[cfg(test)]
mod tests {
    use super::super::traffic::AUDIT;
    use super::*;

    #[test]
    fn the_denied_topic_is_the_topic_of_the_audit_messages() {
        assert_eq!(DENIED, format!("{PREFIX}{AUDIT}"));
    }
}
