//! Runs one contender between two brokers, and measures it.

use std::path::PathBuf;

use anyhow::{Context, Result};
use bridge_testkit::{CertificateAuthority, Mosquitto, Proxy};

use super::config::Way;
use super::config::broker;
use super::contender::Entrant;
use super::figures::Figures;
use super::generator::Generator;
use super::load::{BrokerKind, Load};
use super::message::Timings;
use super::minimal::MinimalBrokers;
use super::usage::{MachineInfo, Usage, cpu_of_all};

/// The conditions that are the same for all contenders.
#[derive(Debug)]
pub(super) struct Course {
    /// The present build of the bridge.
    pub(super) bridge: PathBuf,
    /// The folder for journals.
    pub(super) data_dir: PathBuf,
    /// The messages.
    pub(super) load: Load,
}

/// The running brokers of one run.
enum BrokerPair {
    /// The source and the destination, and the load generator when it has connected.
    Mosquitto(Box<[Mosquitto; 2]>, Option<Generator>),
    Minimal(MinimalBrokers),
}

impl BrokerPair {
    /// With an `authority`, the destination also has a port with TLS.
    async fn start(load: Load, authority: Option<&CertificateAuthority>) -> Result<Self> {
        Ok(match load.brokers {
            BrokerKind::Mosquitto => {
                let (source, mut destination) = (broker(load.window), broker(load.window));
                if let Some(authority) = authority {
                    destination = destination.tls(&authority.server());
                }
                let both = [source.start().await, destination.start().await];
                Self::Mosquitto(Box::new(both), None)
            }
            BrokerKind::Minimal => Self::Minimal(MinimalBrokers::start(load)?),
        })
    }

    /// The ports of the source and of the destination, for the contender.
    fn ports(&self, load: Load) -> [u16; 2] {
        match self {
            Self::Mosquitto(both, _) if load.tls => {
                let [source, destination] = &**both;
                [source.port(), destination.tls_port()]
            }
            Self::Mosquitto(both, _) => both.each_ref().map(Mosquitto::port),
            Self::Minimal(both) => [both.source_port, both.destination_port],
        }
    }

    /// The processes of the brokers.
    fn pids(&self) -> Result<Vec<u32>> {
        match self {
            Self::Mosquitto(both, _) => both.iter().map(Mosquitto::pid).collect(),
            Self::Minimal(_) => Some(vec![std::process::id()]),
        }
        .context("a broker has ended")
    }

    fn name(&self) -> String {
        match self {
            Self::Mosquitto(both, _) => {
                let [source, _] = &**both;
                format!("Mosquitto {}", source.version())
            }
            Self::Minimal(_) => "minimal brokers".to_owned(),
        }
    }

    async fn carry(&mut self, load: Load, messages: u64) -> Result<Timings> {
        match self {
            Self::Mosquitto(_, Some(generator)) => generator.carry(messages),
            Self::Mosquitto(both, generator) => {
                let [source, destination] = &**both;
                let connected = Generator::connect(source, destination, load).await?;
                generator.insert(connected).carry(messages)
            }
            Self::Minimal(both) => both.carry(messages),
        }
    }
}

impl Course {
    /// Does one run with new brokers. Returns its results and the name of the brokers.
    pub(super) async fn run(&self, entrant: &Entrant) -> Result<(Figures, String)> {
        let (load, messages) = (self.load, self.load.messages);
        let authority = load.tls.then(CertificateAuthority::new);
        let ca_file = authority.as_ref().map(CertificateAuthority::certificate);
        let mut pair = BrokerPair::start(load, authority.as_ref()).await?;
        let [source, destination] = pair.ports(load);
        let line = self.line(destination).await;
        let way = Way {
            source,
            destination: line.as_ref().map_or(destination, Proxy::port),
            ca_file: ca_file.as_deref(),
            load,
        };
        let build = entrant.build.as_ref();
        let program = build.map_or(&self.bridge, |build| &build.program);
        let running = entrant
            .contender
            .start(way, program, &self.data_dir)
            .await?;
        let (pid, brokers) = (running.pid()?, pair.pids()?);
        let mut ours = [&[pid, std::process::id()], &brokers[..]].concat();
        ours.dedup();
        let crossed = async {
            let start = Usage::of(pid)?.cpu;
            // Warm up: then allocators, caches and the windows of the brokers are in a steady
            // state.
            pair.carry(load, messages / 10).await?;
            let before = self.at_rest(pid).await?;
            let machine = MachineInfo::now(&ours)?;
            let brokers_before = cpu_of_all(&brokers)?;
            let timings = pair.carry(load, messages).await?;
            let elsewhere = MachineInfo::now(&ours)?.elsewhere_since(&machine);
            let brokers = cpu_of_all(&brokers)?.saturating_sub(brokers_before);
            let after = self.at_rest(pid).await?;
            let usages = (start, &before, &after);
            Ok(Figures::of(messages, timings, usages, brokers, elsewhere))
        };
        let figures = crossed.await.map_err(|error: anyhow::Error| {
            error.context(format!("output of the process:\n{}", running.log()))
        })?;
        running.stop().await?;
        Ok((figures, pair.name()))
    }

    /// A proxy that delays the traffic to the destination, if the load has a round trip.
    async fn line(&self, destination: u16) -> Option<Proxy> {
        if self.load.round_trip.is_zero() {
            return None;
        }
        let line = Proxy::start(destination).await;
        line.delay(self.load.round_trip / 2);
        Some(line)
    }

    /// Waits until the process is idle, and returns what it has used.
    async fn at_rest(&self, pid: u32) -> Result<Usage> {
        // The answers to the last messages are still on their way.
        tokio::time::sleep(self.load.round_trip).await;
        Usage::at_rest(pid).await
    }
}
