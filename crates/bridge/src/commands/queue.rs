//! `mqtt-bridge queue`: shows, tries or gives up a waiting message. It also
//! reassigns the queue of a removed binding.

mod unbound;

use std::process::ExitCode;
use std::time::Duration;

use bridge_control::EntryId;
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{MessageDetail, TryResponse};
use clap::{Args, Subcommand};

use crate::args::{RemoteArgs, parse_wait};
use crate::client::remote;
use crate::exit;
use crate::output::{self, Text, format};

/// The commands of `mqtt-bridge queue`.
#[derive(Debug, Subcommand)]
pub(crate) enum QueueCommand {
    /// Show a queued or deferred message, with its payload
    #[command(after_help = exit::HELP)]
    Show(EntryArgs),
    /// Try to send a waiting message now. If it waits behind others, the bridge tries those first:
    /// the first message of the queue, or the older deferred messages of its topic
    #[command(after_help = exit::HELP)]
    Try(TryArgs),
    /// Give up a waiting message: it becomes a dead letter, and can be redriven later
    #[command(after_help = exit::HELP)]
    GiveUp(EntryArgs),
    /// Give the waiting messages and the dead letters of an orphaned queue to another binding
    #[command(after_help = exit::HELP)]
    Reassign(unbound::ReassignArgs),
}

/// The arguments that choose a message.
#[derive(Debug, Args)]
pub(crate) struct EntryArgs {
    /// The message: the `entry` that `mqtt-bridge find` shows, such as telemetry~cloud~4711~9c1f03ab
    #[arg(value_name = "ENTRY")]
    entry: EntryId,
    #[command(flatten)]
    remote: RemoteArgs,
}

/// The arguments of `mqtt-bridge queue try`.
#[derive(Debug, Args)]
pub(crate) struct TryArgs {
    #[command(flatten)]
    message: EntryArgs,
    /// Wait at most this long for what becomes of the message. The limit is 60s
    #[arg(long, value_name = "DURATION", value_parser = parse_wait, default_value = "5s")]
    wait: Duration,
}

/// Runs the command.
pub(super) fn run(command: &QueueCommand) -> anyhow::Result<ExitCode> {
    match command {
        QueueCommand::Show(args) => remote::connect(&args.remote.connection, async |client| {
            client
                .print(api::message(&args.entry), args.remote.json, |message| {
                    render(&message)
                })
                .await
        }),
        QueueCommand::Try(TryArgs { message, wait }) => {
            remote::connect(&message.remote.connection, async |client| {
                let render = |response: TryResponse| {
                    let verdict = response.whereabouts.unwrap_or(response.verdict);
                    let (reason, details) = (response.reason, response.reason_string);
                    output::escape(&format::verdict(
                        &verdict,
                        reason.as_ref(),
                        details.as_ref(),
                    )) + "\n"
                };
                let call = api::try_message(&message.entry, *wait);
                client.print(call, message.remote.json, render).await
            })
        }
        QueueCommand::GiveUp(args) => remote::connect(&args.remote.connection, async |client| {
            let render = |_| format!("{} is a dead letter now\n", args.entry);
            client
                .print(api::give_up(&args.entry), args.remote.json, render)
                .await
        }),
        QueueCommand::Reassign(args) => unbound::reassign(args),
    }
}

/// The text of a message: one line for each field, and then the payload.
fn render(message: &MessageDetail) -> Text {
    let mut text = Text::default();
    let found = &message.summary;
    text.field("message", &found.id);
    text.optional("original", found.original_id.as_ref());
    text.optional("redriven from", found.redriven_from.as_ref());
    text.optional("entry", found.entry.as_ref());
    text.field("where it is", output::local_times(&found.whereabouts));
    text.optional("reason", found.reason.as_ref());
    text.optional("replica", found.replica.as_ref());
    text.optional("destination topic", found.destination_topic.as_ref());
    let received = output::local_times(&found.received);
    text.field("received", format!("{received} from {}", found.session));
    text.field("topic", &found.topic);
    text.optional("trail key", found.key.as_ref());
    text.field("QoS", message.qos);
    text.field("retain", if message.retain { "yes" } else { "no" });
    text.properties(&message.properties);
    text.optional("digest", found.payload_b3sum_start.as_ref());
    text.field("payload", format::size(found.payload_bytes));
    let payload = message.payload_text.as_ref().unwrap_or(&message.payload);
    text.raw(format!("\n{}\n", output::escape_lines(payload)));
    text
}
