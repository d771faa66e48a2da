//! `mqtt-bridge dead-letters`: shows, redrives, exports and imports dead letters.
//!
//! The commands ask a running bridge over its admin API. With `--data-dir` they read a data folder
//! and change nothing, also while a bridge uses it. With `--offline` they redrive in the
//! data folder of the configuration while no bridge runs.

mod export;
mod import;
mod list;
mod originals;
mod redrive;
mod show;

use std::process::ExitCode;

use clap::Subcommand;

use crate::exit;

const REDRIVE_EXAMPLES: &str = "Examples:
  mqtt-bridge dead-letters redrive telemetry~cloud~4711~9c1f03ab --wait 10s
  mqtt-bridge dead-letters redrive --reason not_authorized --since 2h --dry-run
  mqtt-bridge dead-letters redrive --all --offline";

/// The commands of `mqtt-bridge dead-letters`.
#[derive(Debug, Subcommand)]
pub(crate) enum DeadLettersCommand {
    /// List dead letters, the newest first
    #[command(after_help = exit::HELP)]
    List(list::ListArgs),
    /// Show one dead letter: why it was given up, its properties and its payload
    #[command(after_help = exit::HELP)]
    Show(show::ShowArgs),
    /// Put dead letters back into the queues of their bindings, so that they are sent again
    #[command(after_help = format!("{REDRIVE_EXAMPLES}\n\n{}", exit::HELP))]
    Redrive(redrive::RedriveArgs),
    /// Write complete dead letters to a file, one line of JSON for each
    #[command(after_help = exit::HELP)]
    Export(export::ExportArgs),
    /// Read dead letters from a file that this bridge or another one has exported
    #[command(after_help = exit::HELP)]
    Import(import::ImportArgs),
}

/// Runs the command.
pub(super) fn run(command: &DeadLettersCommand) -> anyhow::Result<ExitCode> {
    match command {
        DeadLettersCommand::List(args) => list::run(args),
        DeadLettersCommand::Show(args) => show::run(args),
        DeadLettersCommand::Redrive(args) => redrive::redrive(args),
        DeadLettersCommand::Export(args) => export::run(args),
        DeadLettersCommand::Import(args) => import::run(args),
    }
}
