//! Asks a running bridge over its admin API: finds its address and its token, and turns answers and
//! failures into an exit status.

mod access;
mod client;
mod failure;

use std::fmt::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context as _;
use bridge_config::ConfigErrors;
use clap::Args;

use crate::cli;
use crate::health::patience;
use crate::show;

pub(crate) use access::NoAdmin;
pub(crate) use client::{Answer, Client};
pub(crate) use failure::{Failure, Target};

/// Something was not done, or does not exist.
pub(crate) const EXIT_SOME_NOT: u8 = 1;
/// The command line is wrong.
const EXIT_USAGE: u8 = 2;
/// The bridge could not be asked.
pub(crate) const EXIT_NOT_ASKED: u8 = 3;

/// The end of `--help` for commands that ask a bridge.
pub(crate) const EXIT_HELP: &str = "Exit status: 0 if everything was done, 1 if something was not \
done or does not exist, 2 if the command line is wrong, 3 if the bridge could not be asked, for \
example because the token is wrong or the connection was lost.";

/// A wrong command line that the parser accepts, because only the combination of arguments is
/// wrong.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct WrongUsage(pub(crate) String);

/// The heading in `--help` of the options that choose the bridge.
pub(crate) const HEADING: &str = "Which bridge";

/// The options that choose a running bridge, and the token for its admin API.
#[derive(Debug, Args)]
#[group(id = "running")]
pub(crate) struct Running {
    #[arg(
        long,
        help_heading = HEADING,
        value_name = "URL",
        conflicts_with = "config",
        help = "The address of the admin API, such as http://127.0.0.1:8080. The default is the \
                address of `admin` in the configuration file [env: BRIDGE_ADMIN_URL=]"
    )]
    url: Option<String>,
    #[arg(
        long,
        help_heading = HEADING,
        value_name = "FILE",
        help = "The configuration file of the bridge, with the address and the token of its admin \
                API. The token is sent only to this address [env: BRIDGE_CONFIG=] [default: \
                /etc/bridge/bridge.yaml]"
    )]
    config: Option<PathBuf>,
    #[arg(
        long,
        help_heading = HEADING,
        value_name = "FILE",
        help = "A file with the admin token [env: BRIDGE_ADMIN_TOKEN= has the token itself]"
    )]
    token_file: Option<PathBuf>,
    /// A PEM file with the certificate of the admin API, or of the authority that signed it. It
    /// replaces the certificates that the operating system trusts
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    ca_file: Option<PathBuf>,
    /// How long to wait while the bridge sends nothing, such as 500ms or 30s
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = patience, help_heading = HEADING)]
    timeout: Duration,
}

impl Running {
    /// How long to wait while the bridge sends nothing.
    pub(crate) const fn patience(&self) -> Duration {
        self.timeout
    }

    /// The configuration file of the bridge. `None` if a URL chooses the bridge, or if there is no
    /// file.
    pub(crate) fn config_file_in_use(&self) -> Option<PathBuf> {
        let has_url = !matches!(access::url(self), Ok(None));
        access::config_file(self).filter(|_| !has_url)
    }

    /// The configuration file, for commands that need the file itself.
    pub(crate) fn config_file(&self) -> anyhow::Result<PathBuf> {
        access::config_file(self).with_context(|| {
            format!(
                "which bridge? Use --config, or set BRIDGE_CONFIG in the environment; there is no \
                 {}",
                cli::DEFAULT_CONFIG
            )
        })
    }
}

/// Finds the bridge and calls `ask` with a client for it. Reports errors to the user.
pub(crate) fn asking(
    running: &Running,
    ask: impl AsyncFnOnce(Client) -> anyhow::Result<ExitCode>,
) -> anyhow::Result<ExitCode> {
    self::ask(running, ask).or_else(|error| not_asked(&error))
}

/// Finds the bridge and calls `ask` with a client for it.
pub(crate) fn ask<T>(
    running: &Running,
    ask: impl AsyncFnOnce(Client) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let client = access::client(running)?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .context("cannot start the HTTP client")?;
    runtime.block_on(ask(client))
}

/// A time in whole seconds, as the API wants it, rounded up.
pub(crate) const fn whole_seconds(time: Duration) -> u64 {
    time.as_secs() + if time.subsec_nanos() > 0 { 1 } else { 0 }
}

/// Reports that the bridge has answered, but could not do what the command asked for.
pub(crate) fn not_done(what: &str) -> anyhow::Result<ExitCode> {
    let label = cli::paint_stderr().red("error:");
    cli::eprint(&format!("{label} {what}\n"))?;
    Ok(ExitCode::from(EXIT_SOME_NOT))
}

/// Reports an error, with help if there is any, and chooses the exit status.
pub(crate) fn not_asked(error: &anyhow::Error) -> anyhow::Result<ExitCode> {
    let paint = cli::paint_stderr();
    if let Some(errors) = error.downcast_ref::<ConfigErrors>() {
        cli::eprint(&errors.0.render(paint))?;
        return Ok(ExitCode::from(EXIT_NOT_ASKED));
    }
    let mut text = format!(
        "{} {}\n",
        paint.red("error:"),
        show::text(&format!("{error:#}"))
    );
    let help = error.downcast_ref().and_then(Failure::help);
    if let Some(help) = help {
        let _ = writeln!(text, "help: {}", show::text(&help));
    }
    cli::eprint(&text)?;
    let status = error.downcast_ref().and_then(Failure::status);
    let code = match status {
        _ if error.is::<WrongUsage>() => EXIT_USAGE,
        // The bridge has answered and refused the request.
        Some(404 | 409 | 422) => EXIT_SOME_NOT,
        _ => EXIT_NOT_ASKED,
    };
    Ok(ExitCode::from(code))
}
