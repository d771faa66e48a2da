//! Commands that work on a data folder. Most of them only read it, also while a bridge uses it.
//! [`changing`](mod@changing) and [`moving`] change it, and only while no bridge uses it.

mod changing;
mod dead_letters;
mod journal;
mod looking;
mod moving;
mod queue;
mod trail;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use bridge_config::{Config, ConfigErrors};
use bridge_queue::{Holder, OpenError, Snapshot};
use clap::Args;

use crate::cli;
use crate::registry::registry;
use crate::running::{self, EXIT_NOT_ASKED, Failure, HEADING};
use crate::show;

pub(crate) use changing::changing;
pub(crate) use dead_letters::{export, list, show};
pub(crate) use journal::{EXIT_HELP, JournalCommand, run as journal};
pub(crate) use looking::looking;
pub(crate) use moving::{MOVE_HELP, MoveArgs, move_messages};
pub(crate) use queue::status;
pub(crate) use trail::{TrailCommand, run as trail};

/// Something is damaged, or does not exist.
const EXIT_BAD: u8 = 1;

/// The arguments of the commands that read a data folder.
#[derive(Debug, Args)]
pub(crate) struct Where {
    #[command(flatten)]
    folder: Folder,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
}

/// The options that choose the data folder.
#[derive(Debug, Args)]
pub(crate) struct Folder {
    /// The data folder. The default is `data_dir` in the configuration file
    #[arg(long, value_name = "FOLDER", help_heading = HEADING, conflicts_with = "config")]
    data_dir: Option<PathBuf>,
    #[arg(
        long,
        value_name = "FILE",
        help_heading = HEADING,
        help = "The configuration file [env: BRIDGE_CONFIG=] [default: /etc/bridge/bridge.yaml]"
    )]
    config: Option<PathBuf>,
}

impl Folder {
    fn path(&self) -> Result<PathBuf, ConfigErrors> {
        match &self.data_dir {
            Some(folder) => Ok(folder.clone()),
            None => self.config().map(|config| config.data_dir),
        }
    }

    /// The folder, for commands that read the journal in it.
    fn with_journal(&self) -> anyhow::Result<PathBuf> {
        match &self.data_dir {
            Some(folder) => Ok(folder.clone()),
            None => Ok(needs_journal(self.config()?)?.data_dir),
        }
    }

    fn config(&self) -> Result<Config, ConfigErrors> {
        registry()
            .load(&cli::config_file(self.config.as_deref()))
            .map(|(config, _)| config)
    }
}

/// Refuses a configuration whose messages wait in a database, unless there still is a journal.
pub(crate) fn needs_journal(config: Config) -> Result<Config, Failure> {
    match &config.shared_queue {
        None => Ok(config),
        Some(_) if Snapshot::exists(&config.data_dir) => Ok(config),
        Some(queue) => Err(Failure::InDatabase {
            database: queue.database.to_string(),
        }),
    }
}

impl Where {
    /// Calls `answer` with a snapshot of the folder. Reports errors to the user.
    fn look(
        &self,
        answer: impl FnOnce(Snapshot) -> anyhow::Result<ExitCode>,
    ) -> anyhow::Result<ExitCode> {
        match self.folder.with_journal() {
            Ok(folder) => looking_into(&folder, answer),
            Err(error) => running::not_asked(&error),
        }
    }
}

/// Calls `answer` with a snapshot of the folder. Reports errors to the user.
fn looking_into(
    folder: &Path,
    answer: impl FnOnce(Snapshot) -> anyhow::Result<ExitCode>,
) -> anyhow::Result<ExitCode> {
    let answered = Snapshot::of(folder)
        .map_err(anyhow::Error::from)
        .and_then(answer);
    answered.or_else(|error| {
        let label = cli::paint_stderr().red("error:");
        let mut text = format!("{label} {}\n", show::text(&format!("{error:#}")));
        if is_not_there(&error) {
            text.push_str(
                "help: use the data folder of a bridge, `data_dir` in its configuration; with \
                 `store.postgres`, it has no messages\n",
            );
        }
        cli::eprint(&text)?;
        Ok(ExitCode::from(EXIT_NOT_ASKED))
    })
}

fn is_not_there(error: &anyhow::Error) -> bool {
    use std::io::ErrorKind::{NotADirectory, NotFound};
    matches!(
        error.downcast_ref(),
        Some(OpenError::Io { source, .. }) if matches!(source.kind(), NotFound | NotADirectory)
    )
}

/// A warning that something may be missing, if the journal is damaged. Else empty.
fn damage_line(snapshot: &Snapshot) -> &'static str {
    if snapshot.report().is_clean() {
        ""
    } else {
        "the journal is damaged, so something may be missing here: see `mqtt-bridge journal verify`\n"
    }
}

/// A line that names the process that uses the folder. Empty if there is none.
fn holder_line(holder: &Holder) -> String {
    match holder {
        Holder::Nobody => String::new(),
        Holder::Process(name) => format!(
            "a bridge is running here ({}); this is a snapshot\n",
            show::text(name)
        ),
        Holder::Unknown(why) => format!(
            "cannot find out whether a bridge is running here: {}\n",
            show::text(why)
        ),
    }
}

fn holder_json(holder: &Holder) -> serde_json::Value {
    match holder {
        Holder::Nobody => serde_json::json!({ "running": false }),
        Holder::Process(name) => serde_json::json!({ "running": true, "holder": name }),
        Holder::Unknown(why) => serde_json::json!({ "running": null, "problem": why }),
    }
}
