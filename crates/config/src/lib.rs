//! The configuration: one YAML file, checked once and turned into types that need no further
//! checks.
//!
//! A file goes through four steps, and each step keeps the positions in the file: `source` reads
//! the file, `yaml` makes a tree of it, `reader` takes the fields out of the tree as `fields`
//! describes them, and `check` makes sessions and routes of them. Problems are collected, so that
//! `mqtt-bridge check` shows all of them at once.

mod check;
mod env;
mod fields;
mod identity;
mod indentation;
mod lease;
mod loops;
mod machine;
mod nearest;
mod nonce;
mod problem;
mod reader;
mod report;
mod scalar;
mod schema;
mod secrets;
mod source;
mod transports;
mod yaml;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bridge_core::Name;
use bridge_dlq_admin::AdminOptions;
use bridge_runtime::RouteSpec;
use bridge_transport::Secret;
use bridge_transport_kit::{Session, Transport};

pub use bridge_core::quantity::{show_duration, show_size};
use env::Host;
pub use identity::{Identity, Mode, Suffix};
pub use lease::{Lease, LeaseStore, SharedQueue};
use machine::{Machine, WatchedMachine};
use report::Diagnostic;
pub use report::{ConfigErrors, Paint, Report, Warning};
pub use secrets::is_credential_header;

/// A checked configuration.
#[derive(Debug, Clone)]
pub struct Config {
    /// The name of this bridge.
    pub bridge_id: Name,
    /// The folder for everything that the bridge stores.
    pub data_dir: PathBuf,
    /// The queue that replicas share; `None` if messages wait in the journal.
    pub shared_queue: Option<SharedQueue>,
    /// The settings of the journal.
    pub journal: JournalOptions,
    /// How much of the trail is kept; `None` if the trail is off.
    pub trail: Option<bridge_trail::TrailRetention>,
    /// The sessions, by their names.
    pub sessions: BTreeMap<Name, Arc<dyn Session>>,
    /// The client ids and the mode of each MQTT session.
    pub identities: BTreeMap<Name, Identity>,
    /// The lease. It is always set if a session is exclusive.
    pub lease: Option<Lease>,
    /// The routes, in the order of the file.
    pub routes: Vec<RouteSpec>,
    /// The settings of the admin API; `None` if it is off.
    pub admin: Option<AdminOptions>,
    /// The address of the listener for probes and metrics; `None` if it is off.
    pub monitor: Option<SocketAddr>,
    /// How long a stop waits for messages that are not settled yet.
    pub drain_timeout: Duration,
    /// How many threads carry messages.
    pub threads: usize,
    /// What is logged, unless the command line sets another level.
    pub log_level: LogLevel,
}

/// How much is logged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogLevel {
    /// Failures.
    Error,
    /// Also problems that a person should look at.
    Warn,
    /// Also normal events.
    Info,
    /// Also the reasons for these events.
    Debug,
    /// Also every step.
    Trace,
}

impl LogLevel {
    /// The word in the configuration file.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::Warn => "warn",
            Self::Info => "info",
            Self::Debug => "debug",
            Self::Trace => "trace",
        }
    }
}

/// The settings of the journal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct JournalOptions {
    /// The size of one file of the journal, in bytes.
    pub segment_size: u64,
}

/// Returns where the monitor of the file at `path` listens, even if other parts of the file are
/// wrong: the running bridge still uses the configuration that it has read before.
///
/// # Errors
/// The file cannot be read, or this section has errors.
pub fn monitor(path: &Path) -> Result<Option<SocketAddr>, ConfigErrors> {
    read_section(path, "monitor", |root, source, _| {
        check::monitor_alone(root, source, &Machine::default())
    })
}

/// Returns how to reach the admin API of the file at `path`, even if other parts of the file are
/// wrong.
///
/// # Errors
/// The file cannot be read, or this section has errors.
pub fn admin(path: &Path) -> Result<Option<AdminAccess>, ConfigErrors> {
    read_section(path, "admin", |root, source, folder| {
        check::admin_alone(root, source, folder, &Machine::default())
    })
}

/// How a program on this machine reaches the admin API.
#[derive(Debug)]
pub struct AdminAccess {
    /// The address of the listener.
    pub listen: SocketAddr,
    /// Whether the listener uses TLS.
    pub encrypted: bool,
    /// The admin token.
    pub token: AdminSecret,
}

/// The token of the admin API, or where it is.
#[derive(Debug)]
pub enum AdminSecret {
    /// The token itself, from the configuration file.
    Text(Secret),
    /// The file that contains the token.
    File(PathBuf),
}

/// Reads only the section `name` of the file at `path`. This also works if the YAML around the
/// section is broken: `mqtt-bridge status` has to find the running bridge while somebody edits the file.
fn read_section<T>(
    path: &Path,
    name: &str,
    take: impl FnOnce(&yaml::Node, &source::Source, &Path) -> Result<T, Vec<Diagnostic>>,
) -> Result<T, ConfigErrors> {
    let source = source::Source::read(path).map_err(|unusable| ConfigErrors(unusable.report()))?;
    let alone = source.section_alone(name);
    let (root, source) = tree(source).or_else(|report| match alone.map(tree) {
        Some(Ok(part)) => Ok(part),
        Some(Err(_)) | None => Err(ConfigErrors(report)),
    })?;
    let folder = path.parent().unwrap_or(Path::new(""));
    take(&root, &source, folder).map_err(|problems| ConfigErrors(Report::new(source, problems)))
}

/// Parses the text into a tree. Also returns the text, with its secrets hidden.
fn tree(mut source: source::Source) -> Result<(yaml::Node, source::Source), Report> {
    match yaml::parse(&source) {
        Ok(root) => {
            for range in secrets::ranges(&root) {
                source.hide(range);
            }
            Ok((root.merged(), source))
        }
        Err((span, problem)) => Err(Report::single(source.masking_words(), &span, problem)),
    }
}

impl Config {
    /// Whether only one replica at a time connects this session.
    pub fn is_exclusive(&self, session: &Name) -> bool {
        let identity = self.identities.get(session);
        identity.is_some_and(|identity| identity.mode == Mode::Exclusive)
    }
}

/// Reads configuration files. All files that one loader reads get the same hostname and the same
/// nonce in their client ids, so a reload has to use the loader of the start.
#[derive(Debug, Default)]
pub struct ConfigLoader {
    transports: Vec<&'static dyn Transport>,
    machine: Machine,
}

impl ConfigLoader {
    /// A loader that knows MQTT and `transports`. Of two transports with the same scheme, the first
    /// one is used.
    pub fn new(transports: Vec<&'static dyn Transport>) -> Self {
        Self {
            transports,
            machine: Machine::default(),
        }
    }

    /// The JSON Schema (draft 2020-12) of the file, for editors.
    pub fn json_schema(&self) -> serde_json::Value {
        schema::json_schema(&self.transports)
    }

    /// Reads and checks the file at `path`.
    ///
    /// # Errors
    /// The file cannot be read, or has errors.
    pub fn load(&self, path: &Path) -> Result<(Config, Vec<Warning>), ConfigErrors> {
        let (config, report) = self.examine(path);
        match config {
            Some(config) => Ok((config, report.to_warnings())),
            None => Err(ConfigErrors(report)),
        }
    }

    /// Like [`Self::load`], for a file that is going to replace the file at `place`: relative
    /// paths begin at the folder of `place`.
    ///
    /// # Errors
    /// The file cannot be read, or has errors.
    pub fn load_for(&self, path: &Path, place: &Path) -> Result<Config, ConfigErrors> {
        let (config, report) = self.examine_for(path, place);
        config.ok_or(ConfigErrors(report))
    }

    /// Like [`Self::load_for`], for a text from a client that may not see the environment of this
    /// process. Returns one line for each error. If the text uses environment variables, the lines
    /// only say where the errors are, because a message could contain the value of a variable.
    ///
    /// # Errors
    /// The text has errors.
    pub fn parse_for(&self, text: Vec<u8>, place: &Path) -> Result<Config, Vec<String>> {
        let name = "configuration".to_owned();
        let host = WatchedMachine::new(&self.machine);
        let (config, report) = match source::Source::decode(name, text) {
            Ok(source) => self.examine_source(source, place, &host),
            Err(unusable) => (None, unusable.report()),
        };
        config.ok_or_else(|| {
            if host.has_read_variables() {
                report.error_places()
            } else {
                report.error_lines()
            }
        })
    }

    /// Like [`Self::load`], but always returns the whole report.
    pub fn examine(&self, path: &Path) -> (Option<Config>, Report) {
        self.examine_for(path, path)
    }

    fn examine_for(&self, path: &Path, place: &Path) -> (Option<Config>, Report) {
        match source::Source::read(path) {
            Ok(source) => self.examine_source(source, place, &self.machine),
            Err(unusable) => (None, unusable.report()),
        }
    }

    /// Checks a text as if it were the file at `path`.
    fn examine_source(
        &self,
        source: source::Source,
        path: &Path,
        host: &dyn Host,
    ) -> (Option<Config>, Report) {
        let (root, source) = match tree(source) {
            Ok(tree) => tree,
            Err(report) => return (None, report),
        };
        let folder = path.parent().unwrap_or(Path::new(""));
        let (config, problems) = check::config(&root, &source, folder, host, &self.transports);
        (config, Report::new(source, problems))
    }
}

#[cfg(test)]
mod tests;
