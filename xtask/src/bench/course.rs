//! Runs one contender between two brokers, and measures it.

use std::path::PathBuf;

use anyhow::{Context, Result};
use bridge_testkit::Proxy;

use super::config::broker;
use super::contender::{Contender, Way};
use super::figures::Figures;
use super::generator::Generator;
use super::load::Load;
use super::usage::{MachineInfo, Usage, cpu_of_all};

/// The conditions that are the same for all contenders.
#[derive(Debug)]
pub(super) struct Course {
    /// The binary of the bridge.
    pub(super) bridge: PathBuf,
    /// The folder for journals.
    pub(super) data_dir: PathBuf,
    /// The messages.
    pub(super) load: Load,
}

impl Course {
    /// Does one run with new brokers. Returns its results and the version of the brokers.
    pub(super) async fn run(&self, contender: Contender) -> Result<(Figures, String)> {
        let Load {
            messages, window, ..
        } = self.load;
        let source = broker(window).start().await;
        let destination = broker(window).start().await;
        let line = self.line(destination.port()).await;
        let way = Way {
            source: source.port(),
            destination: line.as_ref().map_or(destination.port(), Proxy::port),
            window,
        };
        let running = contender.start(way, &self.bridge, &self.data_dir).await?;
        let pid = running.pid()?;
        let brokers = source.pid().zip(destination.pid());
        let brokers = <[u32; 2]>::from(brokers.context("a broker has ended")?);
        let [source_pid, destination_pid] = brokers;
        let ours = [pid, source_pid, destination_pid, std::process::id()];
        let crossed = async {
            let mut generator = Generator::connect(&source, &destination, self.load).await?;
            // Warm up: then allocators, caches and the windows of the brokers are in a steady
            // state.
            generator.carry(messages / 10)?;
            let before = self.at_rest(pid).await?;
            let machine = MachineInfo::now(&ours)?;
            let brokers_before = cpu_of_all(&brokers)?;
            let took = generator.carry(messages)?;
            let elsewhere = MachineInfo::now(&ours)?.elsewhere_since(&machine);
            let brokers = cpu_of_all(&brokers)?.saturating_sub(brokers_before);
            let after = self.at_rest(pid).await?;
            let usages = (&before, &after);
            Ok(Figures::of(messages, took, usages, brokers, elsewhere))
        };
        let figures = crossed.await.map_err(|error: anyhow::Error| {
            error.context(format!("output of the process:\n{}", running.log()))
        })?;
        Ok((figures, source.version()))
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
