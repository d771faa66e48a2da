//! The commands: one module for each, with its arguments. This module parses the command line, runs
//! the command, and reports its error.

mod actions;
mod bindings;
mod check;
mod confirm;
mod dead_letters;
mod delete;
mod explain;
mod find;
mod health;
mod help;
pub(crate) mod identities;
mod import;
mod init;
mod inject;
mod jobs;
mod journal;
mod leave;
pub(crate) mod new_config;
mod plan;
mod queue;
mod reconnect;
mod record_values;
mod reload;
mod resend;
mod resync;
mod run;
mod status;
mod tap;
mod trail;

use std::io;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context as _;
use bridge_config::ConfigErrors;
use bridge_queue::OpenError;
use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use clap_complete::Shell;

use crate::args::ConfigArgs;
use crate::client::ClientError;
use crate::exit::{self, UsageError};
use crate::output;
use crate::registry::registry;

/// The name of the executable.
const NAME: &str = "mqtt-bridge";

/// A durable MQTT bridge that can answer, for every message, where it is and why.
#[derive(Debug, Parser)]
#[command(name = NAME, version, about, arg_required_else_help = true, after_help = help::EXAMPLES)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the bridge until it is told to stop
    #[command(after_help = help::RUN)]
    Run(Box<run::RunArgs>),
    /// Write a first configuration: from one URL to another, or a recipe
    #[command(after_help = help::INIT)]
    Init(init::InitArgs),
    /// Write a configuration that replaces the bridges of a mosquitto.conf
    #[command(after_help = format!("{}\n\n{}", help::IMPORT, import::EXIT_HELP))]
    Import(import::MosquittoImportArgs),
    /// Before a switch from Mosquitto's bridge: record the retained messages of two-way routes until
    /// Mosquitto restarts, so that the first start reverts none
    RecordValues(ConfigArgs),
    /// Check a configuration file, and show all errors at once
    #[command(after_help = help::CHECK)]
    Check(check::CheckArgs),
    /// Show what a reload would change: the sessions, the bindings, and what happens to the
    /// messages that wait
    #[command(after_help = plan::HELP)]
    Plan(plan::PlanArgs),
    /// Tell a running bridge to read its configuration file again and to apply the changes
    #[command(after_help = exit::HELP)]
    Reload(reload::ReloadArgs),
    /// Show the state of a bridge: what is wrong, its sessions, and what waits at each binding
    #[command(after_help = exit::HELP)]
    Status(status::StatusArgs),
    /// Find messages by content, topic, time, message id or key, and say what became of them
    #[command(after_help = format!("{}\n\n{}", help::FIND, find::EXIT_HELP))]
    Find(Box<find::FindArgs>),
    /// Show messages as they pass through the bridge: delivered, queued, refused or dropped
    #[command(after_help = format!("{}\n\n{}", help::TAP, exit::HELP))]
    Tap(tap::TapArgs),
    /// Show who did what: redrives, deletions, pauses, reloads, and the reading of payloads
    #[command(after_help = format!("{}\n\n{}", help::ACTIONS, exit::HELP))]
    Actions(Box<actions::ActionsArgs>),
    /// Check or export the trail of a data folder: the record of what became of each message
    #[command(subcommand)]
    Trail(trail::TrailCommand),
    /// Show which routes take a topic, and where they send it; exit status 1 if no route takes it
    Explain(explain::ExplainArgs),
    /// Check whether a running bridge is ready, for example in a container; exit status 1 if not
    Health(health::HealthArgs),
    /// Check the journal of a data folder, also while a bridge uses the folder
    #[command(subcommand)]
    Journal(journal::JournalCommand),
    /// Show, try or give up a waiting message; reassign an orphaned queue
    #[command(subcommand)]
    Queue(Box<queue::QueueCommand>),
    /// List, show, redrive, export or import the dead letters of a bridge or a data folder
    #[command(subcommand)]
    DeadLetters(Box<dead_letters::DeadLettersCommand>),
    /// Send messages of the archive to one binding again, through its present steps
    #[command(after_help = format!("{}\n\n{} A gap in the archive gives 1.", help::RESEND, exit::HELP))]
    Resend(Box<resend::ResendArgs>),
    /// Delete messages for good: from queues, dead letters and the archive
    #[command(after_help = format!("{}\n\n{}", help::DELETE, exit::HELP))]
    Delete(Box<delete::DeleteArgs>),
    /// Show or cancel jobs, which redrive, resend, delete or export many messages
    #[command(subcommand)]
    Jobs(jobs::JobsCommand),
    /// Pause or resume the bindings of a running bridge
    #[command(subcommand)]
    Bindings(bindings::BindingsCommand),
    /// Let a session that is not connected try again now, without waiting for its back-off
    #[command(after_help = exit::HELP)]
    Reconnect(reconnect::ReconnectArgs),
    /// Let a replica leave its $share group, and wait until it can be removed
    #[command(after_help = format!("{}\n\n{}", leave::HELP, exit::HELP))]
    Leave(leave::LeaveArgs),
    /// Fetch the retained messages of a route from its source again, and send them to its bindings
    #[command(after_help = exit::HELP)]
    Resync(resync::ResyncArgs),
    /// Send a test message to a route of a running bridge
    #[command(after_help = format!("{}\n\n{}", help::INJECT, exit::HELP))]
    Inject(inject::InjectArgs),
    /// Print the JSON Schema of the configuration file, for editors
    Schema,
    /// Print a completion script for a shell
    Completions {
        /// The shell
        shell: Shell,
    },
    /// Write the manual pages into a folder
    #[command(hide = true)]
    Manual {
        /// The folder
        folder: PathBuf,
    },
    /// Show how the bridge works, with two brokers inside the same process
    #[cfg(feature = "demo")]
    Demo(bridge_demo::DemoArgs),
}

/// Runs the command of the command line.
pub(crate) fn main() -> ExitCode {
    let matches = help::with_groups(Cli::command()).get_matches();
    let Cli { command } = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    let fallback = command.error_status();
    command.run().unwrap_or_else(|error| {
        // If standard error cannot be written either, there is no other place to report it.
        let _ = output::eprint(render_error(&error));
        ExitCode::from(match error.downcast_ref().and_then(ClientError::status) {
            _ if error.is::<UsageError>() => exit::USAGE,
            // The bridge has answered and refused the request.
            Some(404 | 409 | 422) => exit::FAILED,
            _ => fallback,
        })
    })
}

impl Command {
    fn run(self) -> anyhow::Result<ExitCode> {
        match self {
            Self::Run(args) => run::run(*args),
            Self::Init(args) => init::run(&args),
            Self::Import(args) => import::run(&args),
            Self::RecordValues(args) => record_values::run(&args),
            Self::Check(args) => check::run(&args),
            Self::Plan(args) => plan::run(&args),
            Self::Reload(args) => reload::run(&args),
            Self::Status(args) => status::run(&args),
            Self::Explain(args) => explain::run(&args),
            Self::Health(args) => health::run(&args),
            Self::Find(args) => find::run(&args),
            Self::Tap(args) => tap::run(&args),
            Self::Actions(args) => actions::run(&args),
            Self::Trail(command) => trail::run(&command),
            Self::Journal(command) => journal::run(&command),
            Self::Queue(command) => queue::run(&command),
            Self::DeadLetters(command) => dead_letters::run(&command),
            Self::Resend(args) => resend::run(&args),
            Self::Delete(args) => delete::run(&args),
            Self::Jobs(command) => jobs::run(&command),
            Self::Bindings(command) => bindings::run(&command),
            Self::Reconnect(args) => reconnect::run(&args),
            Self::Leave(args) => leave::run(&args),
            Self::Resync(args) => resync::run(&args),
            Self::Inject(args) => inject::run(&args),
            Self::Schema => output::print_json(&registry().json_schema()),
            Self::Completions { shell } => {
                let mut script = Vec::new();
                clap_complete::generate(shell, &mut Cli::command(), NAME, &mut script);
                // For bash, clap_complete 4.6 takes the hyphen in the name for a subcommand, but only
                // in half of the script.
                let script = String::from_utf8_lossy(&script);
                output::print(script.replace("mqtt__subcmd__bridge", "mqtt__bridge"))
            }
            Self::Manual { folder } => clap_mangen::generate_to(Cli::command(), &folder)
                .with_context(|| format!("cannot write the manual pages to {}", folder.display()))
                .map(|()| ExitCode::SUCCESS),
            // The errors of the demo have several lines, and no texts of other people.
            #[cfg(feature = "demo")]
            Self::Demo(args) => {
                bridge_demo::run(args).or_else(|error| output::fail(&format!("{error:#}")))
            }
        }
    }

    /// The exit status for an error that has none of its own.
    const fn error_status(&self) -> u8 {
        match self {
            Self::Run(_)
            | Self::Init(_)
            | Self::Import(_)
            | Self::RecordValues(_)
            | Self::Check(_)
            | Self::Explain(_)
            | Self::Health(_)
            | Self::Schema
            | Self::Completions { .. }
            | Self::Manual { .. } => exit::FAILED,
            _ => exit::UNAVAILABLE,
        }
    }
}

/// The text of an error, with help if there is any.
fn render_error(error: &anyhow::Error) -> String {
    let paint = output::paint_stderr();
    if let Some(ConfigErrors(report)) = error.downcast_ref() {
        return report.render(paint);
    }
    let message = output::escape(&format!("{error:#}"));
    let help = match error.downcast_ref() {
        Some(OpenError::Io { source, .. })
            if matches!(
                source.kind(),
                io::ErrorKind::NotFound | io::ErrorKind::NotADirectory
            ) =>
        {
            let help = "use the data folder of a bridge, `data_dir` in its configuration; with \
                        `store.postgres`, it has no messages";
            Some(help.to_owned())
        }
        _ => error.downcast_ref().and_then(ClientError::help),
    };
    let help = help.map(|help| format!("help: {}\n", output::escape(&help)));
    format!(
        "{} {message}\n{}",
        paint.red("error:"),
        help.unwrap_or_default()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn all_commands(command: &clap::Command) -> Vec<clap::Command> {
        let below = command.get_subcommands().flat_map(all_commands);
        below.chain([command.clone()]).collect()
    }

    #[test]
    fn every_command_is_in_one_group_of_the_help() {
        for command in Cli::command().get_subcommands() {
            let name = command.get_name();
            let groups = help::GROUPS
                .iter()
                .filter(|(_, names)| names.contains(&name));
            assert_eq!(
                groups.count(),
                usize::from(!command.is_hide_set()),
                "{name}"
            );
        }
    }

    #[test]
    fn every_example_of_the_help_is_a_valid_command_line() {
        let mut seen = 0;
        for command in all_commands(&Cli::command()) {
            let help = command.get_after_help().map_or_default(ToString::to_string);
            for line in help.lines().filter(|line| line.starts_with("  ")) {
                let words = line.split_whitespace().take_while(|word| *word != "#");
                let parsed = Cli::try_parse_from(words.map(|word| word.trim_matches('\'')));
                assert!(parsed.is_ok(), "{line}: {parsed:?}");
                seen += 1;
            }
        }
        assert!(seen > 15, "found only {seen}");
    }

    #[test]
    fn every_command_that_reads_the_configuration_takes_its_short_option() {
        let commands = all_commands(&Cli::command());
        let options = commands.iter().flat_map(clap::Command::get_arguments);
        let options: Vec<_> = options
            .filter(|option| option.get_long() == Some("config"))
            .collect();
        assert!(options.len() > 20, "found only {}", options.len());
        assert!(options.iter().all(|option| option.get_short() == Some('c')));
    }
}
