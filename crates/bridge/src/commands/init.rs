//! `mqtt-bridge init`: writes a first configuration from two URLs, or from a recipe.

use std::fmt::Write as _;
use std::net::{Ipv4Addr, TcpListener};
use std::ops::Range;
use std::path::{self, Path};
use std::process::ExitCode;

use anyhow::Context as _;
use bridge_config::{ConfigErrors, Host as _, SystemHost};
use bridge_import::{
    AdminLogin, FirstSettings, ServerAccess, TopicPrefix, first_configuration, from_recipe,
    recipe_prefix,
};
use clap::Args;
use clap::builder::PossibleValuesParser;

use crate::args::SYSTEM_CONFIG;
use crate::args::error::InvalidArgument;
use crate::commands::new_config::{NewConfigArgs, share_with_service};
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

/// The broker in the cloud that the recipe `metered-plant` names.
const SAMPLE_CLOUD: &str = "mqtt://localhost:1884";

/// The ports for the admin API. They are above those of well-known servers, and below those that Linux gives
/// to outgoing connections.
const ADMIN_PORTS: Range<u16> = 20_000..27_000;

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
    /// Write this recipe; without URLs, for servers on this machine; a recipe with one server takes one URL
    #[arg(
        long,
        value_name = "NAME",
        value_parser = PossibleValuesParser::new(RECIPES.iter().map(|(name, _)| name)),
        conflicts_with = "topics"
    )]
    recipe: Option<String>,
    /// What the topics at the destination begin with, such as plants/7/; a recipe that has a prefix
    /// gets a unique one by default
    #[arg(long, value_name = "LEVELS")]
    prefix: Option<TopicPrefix>,
    /// The time zone for a recipe that has one, such as Europe/Berlin
    #[arg(
        long,
        value_name = "ZONE",
        requires = "recipe",
        allow_hyphen_values = true
    )]
    zone: Option<String>,
    /// The user name at the destination
    #[arg(long, alias = "user", value_name = "NAME")]
    username: Option<String>,
    /// The file with the password for the destination
    #[arg(long, value_name = "FILE", value_parser = absolute)]
    password_file: Option<String>,
    /// The authority of the destination's certificate, if the operating system does not trust it
    #[arg(long, value_name = "FILE", value_parser = absolute)]
    ca_file: Option<String>,
    /// The user name at the source
    #[arg(long, alias = "source-user", value_name = "NAME")]
    source_username: Option<String>,
    /// The file with the password for the source
    #[arg(long, value_name = "FILE", value_parser = absolute)]
    source_password_file: Option<String>,
    /// The authority of the source's certificate
    #[arg(long, value_name = "FILE", value_parser = absolute)]
    source_ca_file: Option<String>,
    #[command(flatten)]
    output: NewConfigArgs,
}

impl InitArgs {
    fn text(&self, id: &str, admin: Option<AdminLogin>) -> anyhow::Result<String> {
        let settings = FirstSettings {
            id,
            data_dir: &self.output.data_dir(),
            admin,
            source: ServerAccess {
                url: self.source.clone(),
                username: self.source_username.clone(),
                password_file: self.source_password_file.clone(),
                ca_file: self.source_ca_file.clone(),
            },
            destination: ServerAccess {
                url: self.destination.clone(),
                username: self.username.clone(),
                password_file: self.password_file.clone(),
                ca_file: self.ca_file.clone(),
            },
            prefix: self.prefix.as_ref(),
            zone: self.zone.as_deref(),
        };
        Ok(match self.recipe_text() {
            Some(recipe) => from_recipe(recipe, &settings)?,
            None => first_configuration(&settings, &self.topics),
        })
    }

    fn recipe_text(&self) -> Option<&'static str> {
        let chosen = self.recipe.as_deref()?;
        let (_, text) = RECIPES.iter().find(|(name, _)| *name == chosen)?;
        Some(*text)
    }

    /// Tells the user the prefix of a recipe, which subscribers and a second bridge have to know.
    fn prefix_notes(&self, id: &str) -> anyhow::Result<String> {
        let mut notes = String::new();
        if let Some(recipe) = self.recipe_text()
            && let Some(prefix) = recipe_prefix(recipe, id, self.prefix.as_ref())?
        {
            let prefix = prefix.as_str();
            if self.prefix.is_none() {
                writeln!(
                    notes,
                    "At the destination, the topics of this site begin with {prefix} (--prefix chooses another beginning)."
                )?;
            }
            if self.recipe.as_deref() == Some("metered-plant") {
                writeln!(
                    notes,
                    "In the cloud, this writes the file that unpacks the bundles:"
                )?;
                let url = url_argument(self.destination.as_deref().unwrap_or(SAMPLE_CLOUD));
                writeln!(
                    notes,
                    "  mqtt-bridge init {url} --recipe metered-cloud --prefix '{prefix}'"
                )?;
            }
        }
        Ok(notes)
    }
}

/// `url` as one word for a shell, without its query, which may have a token. The check has already refused a
/// URL with a password.
fn url_argument(url: &str) -> String {
    let url = url.split_once('?').map_or(url, |(before, _)| before);
    format!("'{}'", url.replace('\'', r"'\''"))
}

/// A path in the configuration begins at the folder of that file, and not at the current one.
fn absolute(text: &str) -> std::io::Result<String> {
    Ok(path::absolute(text)?.to_string_lossy().into_owned())
}

/// A free port. It is random, because another new bridge on this machine may not run yet.
fn admin_port() -> anyhow::Result<u16> {
    let first = rand::random_range(ADMIN_PORTS);
    let mut ports = (first..ADMIN_PORTS.end).chain(ADMIN_PORTS.start..first);
    let is_in_use = |port| {
        let bound = TcpListener::bind((Ipv4Addr::LOCALHOST, port));
        bound.is_err_and(|error| error.kind() == std::io::ErrorKind::AddrInUse)
    };
    let free = ports.find(|port| !is_in_use(*port));
    free.context("no port is free for the operator's page")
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
    // Two bridges with one client id would disconnect each other.
    let id = format!("bridge-{}", SystemHost::default().nonce().digits());
    // The file of the token does not exist yet, so the check is without the admin API.
    let mut text = args.text(&id, None)?;
    let warnings = match args.output.check(&text) {
        Ok(warnings) => warnings,
        Err(ConfigErrors(report)) => {
            output::eprint(report.render(output::paint_stderr()))?;
            return output::fail(
                "these arguments give no valid configuration; nothing was written",
            );
        }
    };
    let mut report = String::new();
    for warning in warnings {
        writeln!(report, "warning: {warning}")?;
    }
    if let Some(path) = args.output.file() {
        let (port, file) = (admin_port()?, args.output.shown());
        let token_file = format!("{}.admin-token", args.output.stem());
        let token_path = path.with_file_name(&token_file);
        let token = data_encoding::HEXLOWER.encode(&rand::random::<[u8; 32]>()) + "\n";
        let admin = AdminLogin {
            port,
            token_file: token_file.clone(),
        };
        text = args.text(&id, Some(admin))?;
        args.output.write(&text, &[(&token_file, &token)], false)?;
        let shown = output::escape(&token_path.display().to_string());
        if args.output.is_of_service()
            && let Err(why) = share_with_service(&token_path)
        {
            writeln!(
                report,
                "to do: let the user of the bridge read {shown}: {why:#}"
            )?;
        }
        writeln!(report, "Wrote {file}. Next:")?;
        writeln!(report, "  mqtt-bridge check --connect {file}")?;
        if path == Path::new(SYSTEM_CONFIG) {
            writeln!(report, "  systemctl enable --now mqtt-bridge")?;
        } else {
            writeln!(report, "  mqtt-bridge run {file}")?;
        }
        writeln!(
            report,
            "The operator's page is then at http://127.0.0.1:{port}/, and its token is in {shown}."
        )?;
    } else {
        args.output.write(&text, &[], false)?;
    }
    if args.recipe.is_none() && args.topics.iter().any(|filter| filter == "#") {
        writeln!(
            report,
            "Every topic crosses, because the route subscribes to #. For fewer topics, edit `topics` in the file, \
             or give `init` a filter such as --topic 'sensors/#'."
        )?;
    }
    report += &args.prefix_notes(&id)?;
    args.output.report(&report)?;
    Ok(ExitCode::SUCCESS)
}
