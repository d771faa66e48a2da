//! Runs the trials of `crates/testing/system-tests/src/interop` with the installed brokers, or with a broker of the user.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail, ensure};
use bridge_net::keys::{ClientCertificate, Tls, Trust};
use bridge_net::url::UrlParts;
use bridge_system_tests::interop::{
    self, BrokerReport, InstalledBroker, Login, TestedBroker, Trial,
};
use bridge_testkit::ProtocolLevel;
use clap::ValueEnum as _;

use xtask::setup;
use xtask::step::root;

use crate::interruption;

const PAGE: &str = "docs/src/interoperability.md";

#[derive(Debug, clap::Args)]
pub(crate) struct BrokersArgs {
    /// Try your own broker, such as `mqtts://example.com`. The default is all brokers of the book
    #[arg(requires = "prefix", conflicts_with_all = ["only", "write"])]
    url: Option<String>,
    /// Try only these brokers of the book
    #[arg(long, value_delimiter = ',', value_name = "BROKER")]
    only: Vec<InstalledBroker>,
    /// Run only these trials
    #[arg(long, value_delimiter = ',')]
    trial: Vec<Trial>,
    /// Use only this version of MQTT. The default for your own broker is 5
    #[arg(long, value_parser = ["5", "3.1.1"])]
    protocol: Option<String>,
    /// Write the tables of the book
    #[arg(long, conflicts_with_all = ["only", "trial", "protocol"])]
    write: bool,
    /// Test this executable instead of building one
    #[arg(long, value_name = "FILE")]
    bridge: Option<PathBuf>,
    #[command(flatten)]
    own: OwnBrokerArgs,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Your own broker")]
struct OwnBrokerArgs {
    /// The trials publish and subscribe only below this topic
    #[arg(long, requires = "url", value_name = "TOPIC", value_parser = topic)]
    prefix: Option<String>,
    /// A topic below which the broker denies everything to this login. Without it, refusals are not tried
    #[arg(long, requires = "url", value_name = "TOPIC", value_parser = topic)]
    denied: Option<String>,
    /// Each client id begins with this
    #[arg(long, requires = "url", value_name = "TEXT")]
    client_prefix: Option<String>,
    /// The user name
    #[arg(long, requires = "url")]
    username: Option<String>,
    /// The password of the user
    #[arg(long, env = "BROKER_PASSWORD", hide_env_values = true)]
    password: Option<String>,
    /// Trust the authorities in this PEM file instead of those of the system
    #[arg(long, requires = "url", value_name = "FILE")]
    ca: Option<PathBuf>,
    /// The client certificate, as PEM
    #[arg(long, requires_all = ["url", "key"], value_name = "FILE")]
    certificate: Option<PathBuf>,
    /// Its key
    #[arg(long, requires = "certificate", value_name = "FILE")]
    key: Option<PathBuf>,
}

pub(crate) fn run(args: &BrokersArgs) -> Result<()> {
    let needs_denied = args.url.is_some() && args.trial.contains(&Trial::Denied);
    ensure!(
        !needs_denied || args.own.denied.is_some(),
        "the trial `denied` needs --denied TOPIC"
    );
    let mut installed = args.only.clone();
    if installed.is_empty() && args.url.is_none() {
        installed = InstalledBroker::value_variants().to_vec();
    }
    let needed = installed.iter().flat_map(|broker| requirements(*broker));
    let needed: Vec<_> = needed.chain(&["Mosquitto"]).copied().collect();
    if let Some(unmet) = setup::provide(&setup::named(&needed))?.first() {
        bail!(
            "{} is missing: install it, or choose other brokers with --only",
            unmet.name
        );
    }
    let program = xtask::build::program_or(args.bridge.as_deref())?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let reports = runtime.block_on(async {
        tokio::select! {
                   reports = try_all(args, &program, &installed) => reports,
                   // The brokers have process groups of their own, and end only when they are dropped.
                   result = interruption() => {
        result?;
        bail!("interrupted")
        }
               }
    })?;
    if args.write {
        let page = interop::update_book(&fs::read_to_string(root().join(PAGE))?, &reports);
        fs::write(
            root().join(PAGE),
            page.with_context(|| format!("{PAGE} has no place for the tables"))?,
        )?;
        println!("written: {PAGE}");
    }
    let faults = reports.iter().flat_map(BrokerReport::faults).count();
    ensure!(
        faults == 0,
        "the bridge is at fault in {faults} trials; its logs are in target/brokers"
    );
    Ok(())
}

async fn try_all(
    args: &BrokersArgs,
    program: &Path,
    installed: &[InstalledBroker],
) -> Result<Vec<BrokerReport>> {
    let protocol = args.protocol.as_deref().map(|version| match version {
        "5" => ProtocolLevel::V5,
        _ => ProtocolLevel::V311,
    });
    let mut reports = Vec::new();
    if let Some(url) = &args.url {
        let mut broker = own_broker(url, &args.own)
            .await
            .with_context(|| format!("cannot use {url}"))?;
        broker.protocol = protocol.unwrap_or_default();
        reports.push(try_one(args, program, &broker).await?);
    }
    for broker in installed {
        for version in broker.protocols() {
            if protocol.is_none_or(|wanted| wanted == *version) {
                reports.push(try_one(args, program, &broker.start(*version).await).await?);
            }
        }
    }
    ensure!(
        !reports.is_empty(),
        "none of these brokers speaks this version of MQTT"
    );
    Ok(reports)
}

async fn try_one(
    args: &BrokersArgs,
    program: &Path,
    broker: &TestedBroker,
) -> Result<BrokerReport> {
    println!("trying {}; all trials take about a minute", broker.name);
    let report = Box::pin(interop::run(program, broker, &args.trial)).await;
    let report = report.with_context(|| format!("a plain client cannot use {}", broker.name))?;
    println!("{report}");
    let folder = root().join("target/brokers");
    fs::create_dir_all(&folder)?;
    for (trial, log) in report.faults() {
        let name = format!(
            "{}-{:?}-{trial}.log",
            broker.name.replace(' ', "-"),
            broker.protocol
        );
        fs::write(folder.join(name), log)?;
    }
    Ok(report)
}

async fn own_broker(url: &str, args: &OwnBrokerArgs) -> Result<TestedBroker> {
    let parts = UrlParts::split(url).context("write it like mqtts://example.com:8883")?;
    let client = args.certificate.clone().zip(args.key.clone());
    let tls = Tls {
        trust: args.ca.clone().map_or(Trust::System, Trust::File),
        client: client.map(|(certificate, key)| ClientCertificate { certificate, key }),
        ..Tls::default()
    };
    let (tls, port) = match parts.scheme.as_str() {
        "mqtts" => (Some(tls), 8883),
        "mqtt" if tls == Tls::default() => (None, 1883),
        "mqtt" => bail!("certificates need a URL with mqtts://"),
        _ => bail!("the URL must begin with mqtt:// or mqtts://"),
    };
    let mut broker = TestedBroker::remote(parts.address(Some(port))?, tls).await?;
    broker.login = args.username.clone().map(|username| Login {
        username,
        password: args.password.clone(),
    });
    broker.prefix = args.prefix.clone().unwrap_or(broker.prefix);
    broker.client_prefix = args.client_prefix.clone().unwrap_or(broker.client_prefix);
    broker.denied.clone_from(&args.denied);
    Ok(broker)
}

fn topic(text: &str) -> Result<String, &'static str> {
    let topic = text.trim_end_matches('/');
    if topic.is_empty() || topic.contains(['#', '+']) {
        return Err("write a topic without wildcards, such as test/bridge");
    }
    Ok(topic.to_owned())
}

/// The requirements of a broker.
const fn requirements(broker: InstalledBroker) -> &'static [&'static str] {
    match broker {
        InstalledBroker::Mosquitto => &[],
        InstalledBroker::CondaMosquitto | InstalledBroker::CondaRabbitmq => &["newer brokers"],
        InstalledBroker::Rabbitmq => &["RabbitMQ"],
        InstalledBroker::Ejabberd => &["ejabberd"],
        InstalledBroker::Activemq => &["ActiveMQ"],
        InstalledBroker::Nats => &["NATS"],
        InstalledBroker::Aedes => &["Node.js 26", "aedes"],
    }
}
