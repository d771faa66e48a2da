//! The programs that are compared. Each one carries messages between the two brokers.

use std::path::{Path, PathBuf};
use std::{fmt, fs};

use anyhow::{Context, Result, ensure};
use bridge_testkit::{BridgeProcess, Mosquitto, PortLease};
use clap::ValueEnum;

use super::config::{BridgeConfig, Way, bridging};
use super::load::Load;

/// A program that carries messages, with its settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Contender {
    /// The live path of our bridge: `store_and_forward`, with the destination connected
    Live,
    /// The live path with `trail: off`
    Untrailed,
    /// The live path with an archive
    Archived,
    /// The live path with eight connections to the destination
    Connections,
    /// The live path with a declared `source_window`
    DeclaredWindow,
    /// Our bridge with `outbox`: every message goes through the journal
    Outbox,
    /// Mosquitto's built-in bridge, in a broker that does nothing else
    Mosquitto,
    /// The physical limit: one thread that copies packets between two sockets
    Relay,
}

/// Another build of our bridge, which runs beside the present one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct OtherBuild {
    pub(super) name: String,
    pub(super) program: PathBuf,
}

/// A row of a report: a contender, and for our bridge the build.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Entrant {
    pub(super) contender: Contender,
    /// `None` for the present build.
    pub(super) build: Option<OtherBuild>,
}

/// A running contender. It ends on drop.
#[derive(Debug)]
pub(super) enum Running {
    Bridge {
        process: BridgeProcess,
        // The process must be dropped first, because it uses the port and the folder.
        _port: PortLease,
        _folder: tempfile::TempDir,
    },
    Mosquitto(Mosquitto),
    Relay(BridgeProcess),
}

impl Contender {
    /// All contenders, in the order in which they run.
    pub(super) const ALL: [Self; 8] = [
        Self::Live,
        Self::Untrailed,
        Self::Archived,
        Self::Connections,
        Self::DeclaredWindow,
        Self::Outbox,
        Self::Mosquitto,
        Self::Relay,
    ];

    /// Whether it is our bridge.
    pub(super) const fn is_ours(self) -> bool {
        !matches!(self, Self::Mosquitto | Self::Relay)
    }

    /// Only our bridge has steps, and the relay has only one destination, QoS 1 and no TLS.
    pub(super) const fn can_run(self, load: Load) -> bool {
        match self {
            Self::Mosquitto => !load.steps,
            Self::Relay => !load.steps && load.fan_out == 1 && load.qos == 1 && !load.tls,
            _ => true,
        }
    }

    /// The name in tables and in JSON.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Live => "store_and_forward",
            Self::Untrailed => "without trail",
            Self::Archived => "with archive",
            Self::Connections => "8 connections",
            Self::DeclaredWindow => "declared window",
            Self::Outbox => "outbox",
            Self::Mosquitto => "mosquitto",
            Self::Relay => "relay",
        }
    }

    /// Starts the process. `bridge` is the binary of our bridge, `data_dir` the folder for
    /// journals.
    pub(super) async fn start(
        self,
        way: Way<'_>,
        bridge: &Path,
        data_dir: &Path,
    ) -> Result<Running> {
        let delivery = match self {
            Self::Live
            | Self::Untrailed
            | Self::Archived
            | Self::Connections
            | Self::DeclaredWindow => "store_and_forward",
            Self::Outbox => "outbox",
            Self::Mosquitto => return Ok(Running::Mosquitto(bridging(way).start().await)),
            Self::Relay => return relay(way),
        };
        let folder = tempfile::tempdir_in(data_dir)
            .with_context(|| format!("cannot write to {}", data_dir.display()))?;
        let port = PortLease::take();
        let config = BridgeConfig {
            data_dir: folder.path().join("data"),
            way,
            delivery,
            recording: match self {
                Self::Untrailed => "trail: off\n",
                Self::Archived => "archive: { keep: 24h }\n",
                _ => "",
            },
            destination: match self {
                Self::Connections => ", connections: 8",
                _ => "",
            },
            declares_window: self == Self::DeclaredWindow,
            monitor: port.port(),
        };
        let file = folder.path().join("bridge.yaml");
        fs::write(&file, config.yaml()?).context("cannot write the config")?;
        let process = BridgeProcess::builder(bridge)
            .arg("run")
            .arg(&file)
            .monitor_port(port.port())
            .ready_path("/readyz?level=full")
            .start()
            .await;
        Ok(Running::Bridge {
            process,
            _port: port,
            _folder: folder,
        })
    }
}

impl Entrant {
    /// The contenders, and after each one that is our bridge its other builds.
    pub(super) fn all(contenders: &[Contender], builds: &[OtherBuild]) -> Vec<Self> {
        let of = |&contender: &Contender| {
            // Earlier versions do not know these two settings.
            let is_new = matches!(
                contender,
                Contender::Connections | Contender::DeclaredWindow
            );
            let is_compared = contender.is_ours() && !is_new;
            let others = builds.iter().filter(move |_| is_compared);
            let builds = [None].into_iter().chain(others.cloned().map(Some));
            builds.map(move |build| Self { contender, build })
        };
        contenders.iter().flat_map(of).collect()
    }
}

impl From<Contender> for Entrant {
    fn from(contender: Contender) -> Self {
        let build = None;
        Self { contender, build }
    }
}

impl fmt::Display for Entrant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.contender.name();
        match &self.build {
            None => f.pad(name),
            Some(build) => f.pad(&format!("{name} ({})", build.name)),
        }
    }
}

impl Running {
    pub(super) fn pid(&self) -> Result<u32> {
        match self {
            Self::Bridge { process, .. } | Self::Relay(process) => process.pid(),
            Self::Mosquitto(broker) => broker.pid(),
        }
        .context("the process has ended")
    }

    /// Ends the contender. Our bridge stops in order, because only then does it write the counts of a training.
    pub(super) async fn stop(mut self) -> Result<()> {
        if let Self::Bridge { process, .. } = &mut self {
            process.sigterm();
            let status = process.wait().await;
            ensure!(
                status.success(),
                "the stop has failed ({status}):\n{}",
                process.output()
            );
        }
        Ok(())
    }

    pub(super) fn log(&self) -> String {
        match self {
            Self::Bridge { process, .. } | Self::Relay(process) => process.output(),
            Self::Mosquitto(broker) => broker.log(),
        }
    }
}

/// Starts this program again as a relay.
fn relay(way: Way<'_>) -> Result<Running> {
    let program = std::env::current_exe().context("cannot find this program")?;
    let process = BridgeProcess::builder(program)
        .args(["bench", "relay"])
        .args(["--source", &way.source.to_string()])
        .args(["--destination", &way.destination.to_string()])
        .args(["--window", &way.load.window.to_string()])
        .spawn();
    Ok(Running::Relay(process))
}
