//! `mqtt-bridge dead-letters show`.

use std::collections::BTreeMap;
use std::process::ExitCode;

use bridge_control::EntryId;
use bridge_core::MessageId;
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{DeadLetterDetail, DeadLetterView, MessageQuery, PropertiesView};
use clap::Args;
use data_encoding::BASE64;
use serde_json::json;

use super::originals;
use crate::args::SourceArgs;
use crate::client::{AdminClient, local};
use crate::output::{self, FolderStatus, Text, format};

/// The arguments of `mqtt-bridge dead-letters show`.
#[derive(Debug, Args)]
pub(crate) struct ShowArgs {
    /// The entry id of the dead letter, as `list` shows it, or its message id
    id: DeadLetterId,
    #[command(flatten)]
    source: SourceArgs,
    /// Show the payload in hexadecimal, even if it is text
    #[arg(long)]
    hex: bool,
    /// Print only the payload, unchanged, for a file or a pipe
    #[arg(long, conflicts_with_all = ["hex", "json"])]
    raw: bool,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
}

/// The id of one dead letter, or of a message, which can have a dead letter at several bindings.
#[derive(Debug, Clone, PartialEq, Eq)]
enum DeadLetterId {
    /// One dead letter.
    Entry(EntryId),
    /// All dead letters of this message.
    Message(MessageId),
}

impl std::str::FromStr for DeadLetterId {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.contains('~') {
            let id = text.parse().map(Self::Entry);
            return id.map_err(|error: bridge_control::InvalidEntryId| error.to_string());
        }
        let id = text.parse().map(Self::Message);
        id.map_err(|error: bridge_core::InvalidMessageId| {
            format!("{error}; an entry id is like telemetry~cloud~4711~9c1f03ab")
        })
    }
}

impl std::fmt::Display for DeadLetterId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Entry(id) => id.fmt(f),
            Self::Message(id) => id.fmt(f),
        }
    }
}

/// Shows one dead letter, or all dead letters of one message.
pub(super) fn run(args: &ShowArgs) -> anyhow::Result<ExitCode> {
    local::read_or_connect(&args.source, async |client| {
        let letters = fetch(client, args).await?;
        let Some(first) = letters.first() else {
            let id = &args.id;
            return output::fail(&output::escape(&match &args.source.data_dir {
                Some(folder) => format!("there is no dead letter {id} in {}", folder.display()),
                None => {
                    format!(
                        "there is no dead letter {id}; it may have been redriven or deleted, or its entry id is of another store"
                    )
                }
            }));
        };
        let (payload, folder) = (
            BASE64.decode(first.payload.as_bytes())?,
            client.folder.as_ref(),
        );
        if args.raw {
            return output::print_raw(&payload);
        }
        if args.json {
            let mut answer = BTreeMap::from([("dead_letters", json!(letters))]);
            answer.extend(folder.map(|folder| ("bridge", folder.holder_json())));
            return output::print_json(&answer);
        }
        let mut text = folder.map_or_default(FolderStatus::header);
        text.field("message", &first.summary.message_id);
        text.optional("original", first.summary.original_id.as_ref());
        if let Some(cause) = first.summary.cause.as_ref().filter(|it| it.redrives > 0) {
            text.field("redriven from", &cause.message_id);
            text.field("redrives", cause.redrives);
        }
        for letter in &letters {
            add_refusal(&mut text, &letter.summary);
        }
        add_message(&mut text, &first.summary, &first.properties);
        let body = match std::str::from_utf8(&payload) {
            Ok(body) if !args.hex => output::escape_lines(body),
            _ => format::hex(&payload),
        };
        for line in body.lines() {
            text.raw(format!("    {line}\n"));
        }
        let summaries = letters.iter().map(|it| &it.summary);
        output::write_stdout(text)?;
        output::eprint(originals::advise_on_letters(summaries))?;
        Ok(ExitCode::SUCCESS)
    })
}

async fn fetch(client: &AdminClient, args: &ShowArgs) -> anyhow::Result<Vec<DeadLetterDetail>> {
    let ids = match &args.id {
        DeadLetterId::Entry(id) => vec![id.clone()],
        DeadLetterId::Message(id) => ids_of_message(client, *id).await?,
    };
    let mut letters = Vec::new();
    for id in ids {
        match client.call(api::dead_letter(&id)).await {
            Err(failure) if failure.status() == Some(404) => continue,
            letter => letters.push(letter?),
        }
        if args.raw {
            // All dead letters of a message have the same payload, and the audit log has a line for
            // each one that is read.
            break;
        }
    }
    Ok(letters)
}

/// The ids of all dead letters of one message. Each binding can have one.
async fn ids_of_message(client: &AdminClient, id: MessageId) -> anyhow::Result<Vec<EntryId>> {
    let query = MessageQuery {
        message_id: Some(id.to_string()),
        ..MessageQuery::default()
    };
    let (mut ids, mut cursor) = (Vec::new(), None);
    loop {
        let page = client
            .call(api::dead_letters(&query, usize::MAX, cursor.as_deref()))
            .await?;
        for letter in page.items {
            ids.push(letter.id.parse()?);
        }
        cursor = page.next;
        if cursor.is_none() {
            return Ok(ids);
        }
    }
}

/// Adds why one binding has given up the message.
fn add_refusal(text: &mut Text, letter: &DeadLetterView) {
    text.field("dead letter", &letter.id);
    let note = match letter.configured {
        Some(false) => " (not in the running configuration)",
        _ => "",
    };
    text.field(
        "  binding",
        format!("{}/{}{note}", letter.route, letter.binding),
    );
    let code = letter.code.map(|code| format!(" (0x{code:02x})"));
    text.field(
        "  reason",
        letter.reason.clone() + &code.unwrap_or_default(),
    );
    text.optional("  details", letter.reason_string.as_ref());
    let [first, last] = [&letter.first_refusal, &letter.last_refusal];
    if letter.reason == "step_failed" {
        // The destination has never seen this message.
        text.field("  step failed", output::local_times(last));
    } else {
        text.field("  first refusal", output::local_times(first));
        text.field("  last refusal", output::local_times(last));
        text.field("  attempts", letter.attempts);
    }
    text.optional("  replica", letter.replica.as_ref());
    text.optional("destination topic", letter.destination_topic.as_ref());
}

/// Adds everything about the message, up to the size of its payload.
fn add_message(text: &mut Text, letter: &DeadLetterView, properties: &PropertiesView) {
    text.field(
        "received",
        format!(
            "{} from {}",
            output::local_times(&letter.received),
            letter.session
        ),
    );
    text.field("topic", &letter.topic);
    text.field("QoS", letter.qos);
    text.field("retain", if letter.retain { "yes" } else { "no" });
    text.properties(properties);
    text.field("payload", format::size(letter.payload_bytes));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_names_a_dead_letter_or_a_message() {
        let entry: DeadLetterId = "telemetry~cloud~4711~9c1f03ab".parse().unwrap();
        assert_eq!(entry.to_string(), "telemetry~cloud~4711~9c1f03ab");
        let text = "019ad4a2-5614-7707-8707-070707070707";
        let message: DeadLetterId = text.parse().unwrap();
        assert!(matches!(message, DeadLetterId::Message(_)));
        assert_eq!(message.to_string(), text);
        for wrong in ["", "1", "a~b", "a~b~0~9c1f03ab", "/var/lib/mqtt-bridge"] {
            assert!(wrong.parse::<DeadLetterId>().is_err(), "{wrong}");
        }
    }
}
