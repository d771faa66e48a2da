//! `mqtt-bridge init`: writes a first configuration from two URLs.

use std::fmt::Write as _;
use std::process::ExitCode;

use bridge_config::{ConfigErrors, Host as _, SystemHost};
use bridge_import::{FirstSettings, first_configuration};
use clap::Args;

use crate::commands::new_config::NewConfigArgs;
use crate::output;

/// The arguments of `mqtt-bridge init`.
#[derive(Debug, Args)]
pub(super) struct InitArgs {
    #[arg(
        value_name = "SOURCE_URL",
        value_parser = url,
        help = "The broker to read from, such as mqtt://localhost"
    )]
    source: String,
    #[arg(
        value_name = "DESTINATION_URL",
        value_parser = url,
        help = "Where the messages go, such as mqtts://cloud.example.com"
    )]
    destination: String,
    /// A topic filter of the messages to carry; may be repeated
    #[arg(long = "topic", short, value_name = "FILTER", default_value = "#")]
    topics: Vec<String>,
    #[command(flatten)]
    output: NewConfigArgs,
}

/// Without a scheme, the transport is unknown, and the check would report its fields as missing.
fn url(text: &str) -> Result<String, String> {
    let missing = || format!("the scheme is missing: write mqtt://{text} or mqtts://{text}");
    text.contains("://")
        .then(|| text.to_owned())
        .ok_or_else(missing)
}

/// Writes the file only if it is valid.
pub(super) fn run(args: &InitArgs) -> anyhow::Result<ExitCode> {
    // Two bridges with one client id would disconnect each other.
    let id = format!("bridge-{}", SystemHost::default().nonce().digits());
    let text = first_configuration(&FirstSettings {
        id: &id,
        data_dir: &args.output.data_dir(),
        source: &args.source,
        destination: &args.destination,
        topics: &args.topics,
    });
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
        writeln!(report, "  mqtt-bridge run {file}")?;
    }
    args.output.report(&report)?;
    Ok(ExitCode::SUCCESS)
}
