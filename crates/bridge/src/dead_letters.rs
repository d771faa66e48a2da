//! `mqtt-bridge dead-letters`: shows, redrives, deletes, exports and imports dead letters.
//!
//! The commands ask a running bridge over its admin API. With `--data-dir` they read a data folder
//! and change nothing, also while a bridge uses it. With `--offline` they redrive and delete in the
//! data folder of the configuration while no bridge runs.

mod change;
mod confirm;
mod entry;
mod export;
mod filter;
mod import;
mod list;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Args, Subcommand};

use crate::offline;
use crate::running::{self, EXIT_HELP, HEADING, Running};

pub(crate) use change::{DeleteArgs, RedriveArgs, wait};
pub(crate) use entry::{COLUMNS, Entry, render_whole};
pub(crate) use export::{Counted, Lines, Output};
pub(crate) use filter::{AnyId, BindingChoice, Filter, path_with, route_and_binding};

/// The commands of `mqtt-bridge dead-letters`.
#[derive(Debug, Subcommand)]
pub(crate) enum DeadLettersCommand {
    /// List dead letters, the newest first
    #[command(after_help = EXIT_HELP)]
    List(ListArgs),
    /// Show one dead letter: why it was given up, its properties and its payload
    #[command(after_help = EXIT_HELP)]
    Show(ShowArgs),
    /// Put dead letters back into the queues of their bindings, so that they are sent again
    #[command(after_help = EXIT_HELP)]
    Redrive(RedriveArgs),
    /// Delete dead letters for good
    #[command(after_help = EXIT_HELP)]
    Delete(DeleteArgs),
    /// Write complete dead letters to a file, one line of JSON for each
    #[command(after_help = EXIT_HELP)]
    Export(ExportArgs),
    /// Read dead letters from a file that this bridge or another one has exported
    #[command(after_help = EXIT_HELP)]
    Import(ImportArgs),
}

/// The option to read a data folder instead of asking a running bridge.
#[derive(Debug, Args)]
pub(crate) struct Folder {
    /// Read this data folder (`data_dir` in the configuration) instead of asking a bridge. This
    /// also works while a bridge uses the folder
    #[arg(long = "data-dir", value_name = "FOLDER", conflicts_with = "running", help_heading = HEADING)]
    pub(crate) folder: Option<PathBuf>,
}

/// The arguments of `mqtt-bridge dead-letters list`.
#[derive(Debug, Args)]
pub(crate) struct ListArgs {
    #[command(flatten)]
    pub(crate) place: Folder,
    #[command(flatten)]
    pub(crate) running: Running,
    #[command(flatten)]
    pub(crate) filter: Filter,
    /// Show at most this many
    #[arg(long, value_name = "COUNT", default_value_t = 50)]
    pub(crate) limit: usize,
    /// Show all of them
    #[arg(long, conflicts_with = "limit")]
    pub(crate) all: bool,
    /// Answer in JSON
    #[arg(long)]
    pub(crate) json: bool,
}

impl ListArgs {
    /// How many dead letters to show at most.
    pub(crate) fn most(&self) -> usize {
        if self.all { usize::MAX } else { self.limit }
    }
}

/// The arguments of `mqtt-bridge dead-letters show`.
#[derive(Debug, Args)]
pub(crate) struct ShowArgs {
    /// The id of the dead letter, as `list` shows it, or the id of its message
    id: AnyId,
    #[command(flatten)]
    place: Folder,
    #[command(flatten)]
    running: Running,
    #[command(flatten)]
    how: How,
}

/// The format in which a dead letter is shown.
#[derive(Debug, Clone, Copy, Args)]
pub(crate) struct How {
    /// Show the payload in hexadecimal, even if it is text
    #[arg(long)]
    pub(crate) hex: bool,
    /// Print only the payload, unchanged, for a file or a pipe
    #[arg(long, conflicts_with_all = ["hex", "json"])]
    pub(crate) raw: bool,
    /// Answer in JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// The arguments of `mqtt-bridge dead-letters export`.
#[derive(Debug, Args)]
pub(crate) struct ExportArgs {
    #[command(flatten)]
    pub(crate) place: Folder,
    #[command(flatten)]
    pub(crate) running: Running,
    #[command(flatten)]
    pub(crate) filter: Filter,
    /// Write to this file, which appears only when the export is complete. The default is standard
    /// output
    #[arg(long, short, value_name = "FILE")]
    pub(crate) output: Option<PathBuf>,
}

/// The arguments of `mqtt-bridge dead-letters import`.
#[derive(Debug, Args)]
pub(crate) struct ImportArgs {
    /// The file that `export` has written; `-` reads standard input
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) running: Running,
    /// Answer in JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// Runs the command.
pub(crate) fn run(command: DeadLettersCommand) -> anyhow::Result<ExitCode> {
    match command {
        DeadLettersCommand::List(args) => match &args.place.folder {
            Some(folder) => {
                offline::list(folder, &args).or_else(|error| running::not_asked(&error))
            }
            None => running::asking(&args.running, async |client| {
                list::list(&client, &args).await
            }),
        },
        DeadLettersCommand::Show(args) => match &args.place.folder {
            Some(folder) => offline::show(folder, &args.id, args.how),
            None => running::asking(&args.running, async |client| {
                list::show(&client, &args.id, args.how).await
            }),
        },
        DeadLettersCommand::Redrive(args) => change::redrive(&args),
        DeadLettersCommand::Delete(args) => change::delete(&args),
        DeadLettersCommand::Export(args) => match &args.place.folder {
            Some(folder) => offline::export(folder, args.filter, args.output.as_deref())
                .or_else(|error| running::not_asked(&error)),
            None => running::asking(&args.running, async |client| {
                export::export(&client, &args).await
            }),
        },
        DeadLettersCommand::Import(args) => running::asking(&args.running, async |client| {
            import::import(&client, &args).await
        }),
    }
}
