//! `mqtt-bridge find`: shows where messages are, and what became of them.

mod content;
mod export;
mod topics;

use std::process::ExitCode;

use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{IncidentView, MessageQuery, MessageView};
use clap::Args;
use serde_json::json;

use crate::args::SourceArgs;
use crate::args::selection::SelectionArgs;
use crate::client::{AdminClient, local};
use crate::exit;
use crate::output::{self, Column, Table, Text, format};

pub(crate) const EXIT_HELP: &str = "Exit status: 0 if a message was found, 1 if there is none, 2 if \
the command line is wrong, 3 if neither the bridge nor its data folder could be asked. An \
export that lacks rows gives 1.";

/// The arguments of `mqtt-bridge find`.
#[derive(Debug, Args)]
#[command(mut_group("selection", |group| group.required(true)))]
pub(crate) struct FindArgs {
    #[command(flatten)]
    selection: SelectionArgs,
    /// Show what was received and what was sent, as --text and --where do. This needs the archive
    #[arg(long)]
    payload: bool,
    /// Show each topic with its number of messages and its latest one, the longest silent topic first
    #[arg(long, conflicts_with_all = ["payload", "text", "condition"])]
    by_topic: bool,
    /// Show at most this many messages or topics
    #[arg(long, value_name = "COUNT", default_value_t = 50, value_parser = clap::builder::RangedU64ValueParser::<usize>::new().range(1..))]
    limit: usize,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    export: export::ExportArgs,
    #[command(flatten)]
    source: SourceArgs,
}

/// Asks the bridge. If the bridge does not run, reads its data folder or the
/// database of its shared queue instead.
pub(super) fn run(args: &FindArgs) -> anyhow::Result<ExitCode> {
    let query = args.selection.query()?;
    let search = async |client: &AdminClient| {
        if let Some(format) = &args.export.export {
            export::export(
                client,
                (format, &args.export),
                &query,
                args.source.data_dir.is_none(),
            )
            .await
        } else if args.by_topic {
            topics::find(client, args, &query).await
        } else if query.reads_content() {
            content::find(client, args, &query).await
        } else {
            find(client, args, &query).await
        }
    };
    local::read_or_ask(&args.source, search)
}

async fn find(
    client: &AdminClient,
    args: &FindArgs,
    query: &MessageQuery,
) -> anyhow::Result<ExitCode> {
    let columns = [
        "received",
        "binding",
        "entry",
        "trail key",
        "topic",
        "destination topic",
        "where it is",
    ];
    let mut table = Table::new(columns.map(Column::Left));
    let (mut messages, mut gaps, mut hints) = (Vec::new(), Vec::new(), Vec::new());
    let (mut cursor, mut incidents) = (None, Vec::new());
    let more = loop {
        // A page can have a next page that is empty. So search for one more message than wanted.
        let left = args.limit.saturating_sub(messages.len());
        let page = client
            .call(api::messages(query, left, cursor.as_deref()))
            .await?;
        if left == 0 && !page.items.is_empty() {
            break true;
        }
        if !args.json && !args.payload {
            output::write_stdout(table.render(page.items.iter().map(row)))?;
        }
        messages.extend(page.items);
        incidents.extend(page.incidents);
        add_new(&mut gaps, page.gaps);
        add_new(&mut hints, page.hints);
        cursor = page.next;
        if cursor.is_none() {
            break false;
        }
    };
    let found = !messages.is_empty();
    if found {
        hints.clear();
    }
    if found && args.payload {
        return content::with_payloads(client, args, query, (messages, gaps, incidents, more))
            .await;
    }
    if args.json {
        output::write_json(
            &json!({ "messages": messages, "more": more, "gaps": gaps, "hints": hints, "incidents": incidents }),
        )?;
    } else {
        let mut text = Text::default();
        if !found {
            text.line(if gaps.is_empty() {
                "no such message was found"
            } else {
                "no such message was found, but the search is not complete:"
            });
            if query.digest.is_some() {
                hints.push("the file must have exactly the bytes of the payload: a line break at its end makes a difference".to_owned());
            }
            hints.extend(args.selection.text_hint());
        } else if more {
            text.line(
                "there are more: narrow the search, for example with --since, or raise --limit",
            );
        }
        for line in gaps.iter().chain(&hints) {
            text.sentence(line);
        }
        add_incidents(&mut text, &incidents);
        output::write_stdout(text)?;
    }
    Ok(exit::status(found))
}

fn row(message: &MessageView) -> [String; 7] {
    let binding = message.route.as_ref().zip(message.binding.as_ref());
    let binding = binding.map(|(route, binding)| format!("{route}/{binding}"));
    [
        output::local_times(&message.received),
        format::or_dash(binding.as_ref()),
        format::or_dash(message.entry.as_ref()),
        message.key.clone().unwrap_or_default(),
        message.topic.clone(),
        format::or_dash(message.destination_topic.as_ref()),
        whereabouts(message),
    ]
}

fn whereabouts(message: &MessageView) -> String {
    let resent = if message.resent { "resent: " } else { "" };
    format!("{resent}{}", output::local_times(&message.whereabouts))
}

fn add_incidents(text: &mut Text, incidents: &[IncidentView]) {
    if !incidents.is_empty() {
        text.line("incidents in this time:");
    }
    for incident in incidents {
        text.line(format!("  {}", output::local_times(&incident.text)));
    }
}

/// Adds the items that are not there yet.
fn add_new<T: PartialEq>(all: &mut Vec<T>, more: Vec<T>) {
    for item in more {
        if !all.contains(&item) {
            all.push(item);
        }
    }
}
