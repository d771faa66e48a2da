//! `mqtt-bridge queue`: shows how many messages wait, and shows, tries or gives up one of them. It also
//! moves all of them to another store.

use std::fmt::Write as _;
use std::process::ExitCode;
use std::time::Duration;

use bridge_runtime::EntryId;
use clap::{Args, Subcommand};
use serde_json::{Value, json};

use crate::cli;
use crate::dead_letters::wait;
use crate::offline::{self, MoveArgs, Where};
use crate::running::{self, Client, EXIT_HELP, Running, whole_seconds};
use crate::show;

/// The commands of `mqtt-bridge queue`.
#[derive(Debug, Subcommand)]
pub(crate) enum QueueCommand {
    /// Show how many messages wait at each binding and for how long, and how many dead letters it
    /// has
    #[command(after_help = offline::EXIT_HELP)]
    Status {
        #[command(flatten)]
        place: Where,
    },
    /// Show a queued or deferred message, with its payload
    #[command(after_help = EXIT_HELP)]
    Show(Which),
    /// Try to send a waiting message now. If it waits behind others, the bridge tries those first:
    /// the first message of the queue, or the older deferred messages of its topic
    #[command(after_help = EXIT_HELP)]
    Try(TryArgs),
    /// Give up a waiting message: it becomes a dead letter, and can be redriven later
    #[command(after_help = EXIT_HELP)]
    GiveUp(Which),
    /// Move everything that waits, and the dead letters, from the journal to PostgreSQL or back,
    /// while no bridge uses the old place
    #[command(after_help = offline::MOVE_HELP)]
    Move(MoveArgs),
}

/// Runs the command.
pub(crate) fn run(command: &QueueCommand) -> anyhow::Result<ExitCode> {
    match command {
        QueueCommand::Status { place } => offline::status(place),
        QueueCommand::Show(which) => show(which),
        QueueCommand::Try(args) => try_now(args),
        QueueCommand::GiveUp(which) => give_up(which),
        QueueCommand::Move(args) => offline::move_messages(args),
    }
}

/// The arguments that choose a message.
#[derive(Debug, Args)]
pub(crate) struct Which {
    /// The message: the `entry` that `mqtt-bridge find` shows, such as telemetry~cloud~4711
    #[arg(value_name = "ENTRY")]
    entry: EntryId,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    running: Running,
}

/// The arguments of `mqtt-bridge queue try`.
#[derive(Debug, Args)]
pub(crate) struct TryArgs {
    #[command(flatten)]
    which: Which,
    /// Wait at most this long for what becomes of the message. The limit is 60s
    #[arg(long, value_name = "DURATION", value_parser = wait, default_value = "5s")]
    wait: Duration,
}

/// Shows a message with its payload.
fn show(which: &Which) -> anyhow::Result<ExitCode> {
    running::asking(&which.running, async |client| {
        let message = client.get(&path(which, "")).await?.body;
        if which.json {
            return cli::print(&show::json(&message));
        }
        cli::print(&render(&message))
    })
}

/// Asks the bridge to try a message now.
fn try_now(args: &TryArgs) -> anyhow::Result<ExitCode> {
    let seconds = whole_seconds(args.wait);
    let path = path(&args.which, &format!("/try?wait={seconds}"));
    running::asking(&args.which.running, async |client| {
        let answer = client.post(&path, &json!({}), args.wait).await?;
        if args.which.json {
            cli::print(&show::json(&answer.body))?;
            return Ok(answer.exit_code());
        }
        let text = |name| answer.body.get(name).and_then(Value::as_str);
        let mut words = show::text(text("whereabouts").or(text("verdict")).unwrap_or_default());
        if let Some(reason) = text("reason") {
            words = format!("{words}: {}", show::text(reason));
        }
        cli::print(&format!("{words}\n"))?;
        Ok(answer.exit_code())
    })
}

/// Asks the bridge to give up a message.
fn give_up(which: &Which) -> anyhow::Result<ExitCode> {
    running::asking(&which.running, async |client: Client| {
        let (path, body) = (path(which, "/give-up"), json!({}));
        let answer = client.post(&path, &body, Duration::ZERO).await?.body;
        if which.json {
            return cli::print(&show::json(&answer));
        }
        cli::print(&format!("{} is a dead letter now\n", which.entry))
    })
}

fn path(which: &Which, verb: &str) -> String {
    format!("/api/v1/messages/{}{verb}", which.entry)
}

/// The text of a message: one line for each field, and then the payload.
fn render(message: &Value) -> String {
    let mut text = String::new();
    for (name, value) in message.as_object().into_iter().flatten() {
        let value = match value {
            Value::String(value) => show::text(value),
            other => show::text(&other.to_string()),
        };
        if !matches!(name.as_str(), "payload" | "payload_text") {
            // Writing into a String cannot fail.
            let _ = writeln!(text, "{name:<18} {value}");
        }
    }
    let payload = message
        .get("payload_text")
        .or_else(|| message.get("payload"));
    let payload = payload.and_then(Value::as_str).unwrap_or_default();
    text + "\n" + &show::lines(payload) + "\n"
}
