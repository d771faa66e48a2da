//! `mqtt-bridge init`: writes a first configuration from two URLs, or from a recipe.

use std::fmt::Write as _;
use std::path::Path;
use std::process::ExitCode;

use bridge_config::{ConfigErrors, Host as _, SystemHost};
use bridge_import::{FirstSettings, first_configuration};
use clap::Args;
use clap::builder::PossibleValuesParser;

use crate::args::SYSTEM_CONFIG;
use crate::args::error::InvalidArgument;
use crate::commands::new_config::NewConfigArgs;
use crate::output;

/// The name and the text of each of these files below `config`. `recipes` is a link to that folder,
/// because `cargo package` takes only files that are inside the crate.
macro_rules! recipes {
    ($($folder:literal: $($name:literal)*;)*) => {
        &[$($(($name, include_str!(concat!("../../recipes/", $folder, $name, ".yaml"))),)*)*]
    };
}

const RECIPES: &[(&str, &str)] = recipes! {
    "": "averages" "commands" "energy" "events" "fan-out" "fleet-centre" "fleet-gateway" "folder" "http" "influxdb"
        "kafka" "metered-cloud" "metered-plant" "minimal" "nats" "outbox" "postgres" "rabbitmq" "redis-pubsub"
        "redis" "s3" "two-way" "webhook";
    "devices/": "esphome" "shelly" "sparkplug" "tasmota" "things-stack" "zigbee2mqtt";
};

/// The arguments of `mqtt-bridge init`.
#[derive(Debug, Args)]
pub(super) struct InitArgs {
    #[arg(
        value_name = "SOURCE_URL",
        value_parser = url,
        required_unless_present = "recipe",
        help = "The broker to read from, such as mqtt://localhost"
    )]
    source: Option<String>,
    #[arg(
        value_name = "DESTINATION_URL",
        value_parser = url,
        required_unless_present = "recipe",
        help = "Where the messages go, such as mqtts://cloud.example.com"
    )]
    destination: Option<String>,
    /// A topic filter of the messages to carry, or the name of a queue or stream; may be repeated
    #[arg(long = "topic", short, value_name = "FILTER", default_value = "#")]
    topics: Vec<String>,
    /// Write this recipe instead, for servers on this machine
    #[arg(
        long,
        value_name = "NAME",
        value_parser = PossibleValuesParser::new(RECIPES.iter().map(|(name, _)| name)),
        conflicts_with_all = ["source", "destination", "topics"]
    )]
    recipe: Option<String>,
    #[command(flatten)]
    output: NewConfigArgs,
}

impl InitArgs {
    fn text(&self) -> String {
        let data_dir = self.output.data_dir();
        let is_chosen = |(name, _): &&(&str, &str)| Some(*name) == self.recipe.as_deref();
        if let Some((name, text)) = RECIPES.iter().find(is_chosen) {
            // A JSON string is YAML too.
            let quoted = serde_json::Value::from(data_dir).to_string();
            return text.replacen(&format!("./{name}-data"), &quoted, 1);
        }
        first_configuration(&FirstSettings {
            // Two bridges with one client id would disconnect each other.
            id: &format!("bridge-{}", SystemHost::default().nonce().digits()),
            data_dir: &data_dir,
            source: self.source.as_deref().unwrap_or_default(),
            destination: self.destination.as_deref().unwrap_or_default(),
            topics: &self.topics,
        })
    }
}

/// Without a scheme, the transport is unknown, and the check would report its fields as missing.
fn url(text: &str) -> Result<String, InvalidArgument> {
    if text.contains("://") {
        Ok(text.to_owned())
    } else if text.starts_with(['.', '/']) {
        Err(InvalidArgument::FolderWithoutScheme(text.to_owned()))
    } else {
        Err(InvalidArgument::HostWithoutScheme(text.to_owned()))
    }
}

/// Writes the file only if it is valid.
pub(super) fn run(args: &InitArgs) -> anyhow::Result<ExitCode> {
    let text = args.text();
    let warnings = match args.output.check(&text) {
        Ok(warnings) => warnings,
        Err(ConfigErrors(report)) => {
            output::eprint(report.render(output::paint_stderr()))?;
            return output::fail(
                "these arguments give no valid configuration; nothing was written",
            );
        }
    };
    args.output.write(&text, &[], false)?;
    let (mut report, file) = (String::new(), args.output.shown());
    for warning in warnings {
        writeln!(report, "warning: {warning}")?;
    }
    if args.output.file().is_some() {
        writeln!(report, "Wrote {file}. Next:")?;
        writeln!(report, "  mqtt-bridge check --connect {file}")?;
        if args.output.file() == Some(Path::new(SYSTEM_CONFIG)) {
            writeln!(report, "  systemctl enable --now mqtt-bridge")?;
        } else {
            writeln!(report, "  mqtt-bridge run {file}")?;
        }
    }
    args.output.report(&report)?;
    Ok(ExitCode::SUCCESS)
}
