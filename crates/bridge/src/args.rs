//! The options that several commands share, and the parsers of their values.

pub(crate) mod error;
mod payload_file;
pub(crate) mod selection;
pub(crate) mod time;

use std::env;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use bridge_core::quantity::parse_duration;
use bridge_dlq_admin::types::MAX_WAIT_SECONDS;
use bridge_service::Config;
use clap::Args;
use rustix::process::geteuid;

pub(crate) use self::payload_file::read_payload_file;
use crate::exit::UsageError;
use crate::registry::registry;

/// The heading in `--help` of the options that choose the bridge.
pub(crate) const HEADING: &str = "Which bridge";

const LOCAL_CONFIG: &str = "bridge.yaml";
/// The file that the service of the package reads.
pub(crate) const SYSTEM_CONFIG: &str = "/etc/mqtt-bridge/bridge.yaml";
/// Where installations and containers from 0.2.0 and earlier have their file.
const OLD_SYSTEM_CONFIG: &str = "/etc/bridge/bridge.yaml";

/// The help of `--config`: what the command takes from the file, and where it looks for the file.
pub(crate) fn config_help(purpose: &str) -> String {
    format!("{purpose} [env: BRIDGE_CONFIG=] [default: ./{LOCAL_CONFIG}, else {SYSTEM_CONFIG}]")
}

/// The configuration file: `given` on the command line, else `BRIDGE_CONFIG`, else the first
/// default file that exists.
fn find_config(given: Option<&Path>) -> Result<Option<PathBuf>, UsageError> {
    if let Some(named) = given.map(Path::to_owned).or_else(config_in_environment) {
        return Ok(Some(named));
    }
    if let Some(caller) = env::var("SUDO_UID").ok().and_then(|id| id.parse().ok()) {
        require_owner(Path::new(LOCAL_CONFIG), &[0, geteuid().as_raw(), caller])?;
    }
    let defaults = [LOCAL_CONFIG, SYSTEM_CONFIG, OLD_SYSTEM_CONFIG].map(PathBuf::from);
    Ok(defaults.into_iter().find(|path| path.exists()))
}

/// Refuses a file or a link that belongs to none of the `trusted` users. Its author could name any file of
/// the machine as a password, and any server to send it to.
fn require_owner(file: &Path, trusted: &[u32]) -> Result<(), UsageError> {
    match file.symlink_metadata() {
        Ok(found) if !trusted.contains(&found.uid()) => Err(UsageError(format!(
            "{} in this folder belongs to another user, so sudo does not use it by default; name the \
             configuration file with --config",
            file.display()
        ))),
        // The file is trusted, or the command does not find it either.
        _ => Ok(()),
    }
}

/// What `BRIDGE_CONFIG` names. If it has the text of a configuration, it names itself: as the name of a
/// file, that text would appear in an error, with its secrets.
fn config_in_environment() -> Option<PathBuf> {
    let value = env::var_os("BRIDGE_CONFIG")?;
    let text = value.to_string_lossy();
    if text.trim().contains('\n') || text.starts_with('{') {
        return Some("env:BRIDGE_CONFIG".into());
    }
    Some(value.into())
}

/// The option that names the configuration file.
#[derive(Debug, Args)]
pub(crate) struct ConfigArgs {
    #[arg(long, short, value_name = "FILE", help = config_help("The configuration file, or env:NAME for a variable with its text"))]
    config: Option<PathBuf>,
}

impl ConfigArgs {
    /// The file. If none exists, this is the first default, so that the error names it.
    pub(crate) fn path(&self) -> Result<PathBuf, UsageError> {
        Ok(find_config(self.config.as_deref())?.unwrap_or_else(|| LOCAL_CONFIG.into()))
    }

    /// Reads and checks the file.
    pub(crate) fn load(&self) -> anyhow::Result<Config> {
        Ok(registry().load(&self.path()?)?.0)
    }
}

/// The configuration file, given as an argument or as an option.
#[derive(Debug, Args)]
pub(crate) struct ConfigFileArgs {
    /// The configuration file, in place of --config
    #[arg(value_name = "FILE", conflicts_with = "config")]
    file: Option<PathBuf>,
    #[command(flatten)]
    option: ConfigArgs,
}

impl ConfigFileArgs {
    pub(crate) fn path(&self) -> Result<PathBuf, UsageError> {
        self.file.clone().map_or_else(|| self.option.path(), Ok)
    }
}

/// The options that choose a running bridge, and the token for its admin API.
#[derive(Debug, Args)]
#[group(id = "connection")]
pub(crate) struct ConnectionArgs {
    #[arg(
        long,
        help_heading = HEADING,
        value_name = "URL",
        conflicts_with = "config",
        help = "The address of the admin API, such as http://127.0.0.1:8080. The default is the \
                address of `admin` in the configuration file [env: BRIDGE_ADMIN_URL=]"
    )]
    pub(crate) url: Option<String>,
    #[arg(
        long,
        short,
        help_heading = HEADING,
        value_name = "FILE",
        help = config_help(
            "The configuration file of the bridge. The command uses its section `admin`, or else \
             the socket in its data folder"
        )
    )]
    pub(crate) config: Option<PathBuf>,
    #[arg(
        long,
        help_heading = HEADING,
        value_name = "FILE",
        help = "A file with the admin token [env: BRIDGE_ADMIN_TOKEN= has the token itself]"
    )]
    pub(crate) token_file: Option<PathBuf>,
    /// A PEM file with the certificate of the admin API, or of the authority that signed it. It
    /// replaces the certificates that the operating system trusts
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    pub(crate) ca_file: Option<PathBuf>,
    /// A file with revocation lists, one of them from the authority that signed the certificate of the admin API
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    pub(crate) crl_file: Option<PathBuf>,
    /// How long to wait while the bridge sends nothing, such as 500ms or 30s
    #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = parse_timeout, help_heading = HEADING)]
    pub(crate) timeout: Duration,
}

impl ConnectionArgs {
    /// The configuration file, for commands that need the file itself.
    pub(crate) fn config_file(&self) -> anyhow::Result<PathBuf> {
        self.config_file_or("--config, or set")
    }

    /// The configuration file. The error suggests `options`, and then the variable.
    pub(crate) fn config_file_or(&self, options: &str) -> anyhow::Result<PathBuf> {
        find_config(self.config.as_deref())?.with_context(|| {
            format!(
                "which bridge? Use {options} BRIDGE_CONFIG in the environment; there is no \
                 ./{LOCAL_CONFIG} and no {SYSTEM_CONFIG}"
            )
        })
    }
}

/// A running bridge, and whether to answer in JSON.
#[derive(Debug, Args)]
pub(crate) struct RemoteArgs {
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
    /// Answer in JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// A running bridge, or a data folder that is read in its place.
#[derive(Debug, Args)]
pub(crate) struct SourceArgs {
    /// Read this data folder (`data_dir` in the configuration) instead of asking a bridge. This
    /// also works while a bridge uses the folder
    #[arg(long, value_name = "FOLDER", conflicts_with = "connection", help_heading = HEADING)]
    pub(crate) data_dir: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
}

/// The options that choose a data folder.
#[derive(Debug, Args)]
pub(crate) struct DataDirArgs {
    /// The data folder. The default is `data_dir` in the configuration file
    #[arg(long, value_name = "FOLDER", conflicts_with = "config")]
    pub(crate) data_dir: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) config: ConfigArgs,
}

impl DataDirArgs {
    pub(crate) fn path(&self) -> anyhow::Result<PathBuf> {
        match &self.data_dir {
            Some(folder) => Ok(folder.clone()),
            None => Ok(self.config.load()?.data_dir),
        }
    }
}

/// A data folder, and whether to answer in JSON.
#[derive(Debug, Args)]
pub(crate) struct InspectArgs {
    #[command(flatten)]
    pub(crate) folder: DataDirArgs,
    /// Answer in JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Parses the value of `--timeout`.
pub(crate) fn parse_timeout(text: &str) -> Result<Duration, &'static str> {
    let timeout = parse_duration(text).ok().filter(|time| !time.is_zero());
    timeout.ok_or("it must be a duration above 0 with a unit, such as 500ms or 5s")
}

/// Parses the value of `--wait`.
pub(crate) fn parse_wait(text: &str) -> Result<Duration, &'static str> {
    let wait = parse_timeout(text).ok();
    wait.filter(|wait| *wait <= Duration::from_secs(MAX_WAIT_SECONDS))
        .ok_or("it must be a duration above 0 with a unit, such as 10s; the limit is 60s")
}

impl SourceArgs {
    /// The bridge that has this configuration file.
    pub(crate) const fn of_file(config: PathBuf) -> Self {
        let connection = ConnectionArgs {
            url: None,
            config: Some(config),
            token_file: None,
            ca_file: None,
            crl_file: None,
            timeout: Duration::from_secs(30),
        };
        Self {
            data_dir: None,
            connection,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i43_sudo_does_not_take_the_file_or_the_link_of_another_user() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("file");
        let link = folder.path().join("link");
        let own = geteuid().as_raw();
        let other = own + 1;
        require_owner(&file, &[other]).unwrap();

        std::fs::write(&file, "").unwrap();
        std::os::unix::fs::symlink("missing", &link).unwrap();
        for path in [file, link] {
            require_owner(&path, &[other, own]).unwrap();
            let error = require_owner(&path, &[other]).unwrap_err();
            assert!(error.0.contains("--config"), "{error}");
        }
    }
}
