//! `mqtt-bridge dead-letters list`.

use std::process::ExitCode;

use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{DeadLetterTotal, DeadLetterView, MessageQuery};
use clap::Args;
use serde_json::json;

use crate::args::SourceArgs;
use crate::args::selection::SelectionArgs;
use crate::client::{AdminClient, local};
use crate::output::{self, Column, Table, Text, format};

/// The arguments of `mqtt-bridge dead-letters list`.
#[derive(Debug, Args)]
pub(crate) struct ListArgs {
    #[command(flatten)]
    source: SourceArgs,
    #[command(flatten)]
    selection: SelectionArgs,
    /// Show at most this many
    #[arg(long, value_name = "COUNT", default_value_t = 50)]
    limit: usize,
    /// Show all of them
    #[arg(long, conflicts_with = "limit")]
    all: bool,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
}

/// Lists dead letters page by page, the newest first.
pub(super) fn run(args: &ListArgs) -> anyhow::Result<ExitCode> {
    let query = args.selection.query()?;
    local::read_or_connect(&args.source, async |client| {
        let is_decided = mention_failures(client, &query).await?;
        let listed = list(client, args, &query).await?;
        Ok(if is_decided {
            listed
        } else {
            crate::exit::status(false)
        })
    })
}

async fn list(
    client: &AdminClient,
    args: &ListArgs,
    query: &MessageQuery,
) -> anyhow::Result<ExitCode> {
    let mut table = Table::new([
        Column::Left("id"),
        Column::Left("given up"),
        Column::Left("reason"),
        Column::Right("attempts"),
        Column::Right("payload"),
        Column::Left("topic"),
        Column::Left("details"),
    ]);
    let limit = if args.all { usize::MAX } else { args.limit };
    let (mut shown, mut unreadable, mut cursor) = (0, Vec::new(), None);
    let mut total = DeadLetterTotal::default();
    if let Some(folder) = client.folder.as_ref().filter(|_| !args.json) {
        output::write_stdout(folder.header())?;
    }
    loop {
        let call = api::dead_letters(query, limit - shown, cursor.as_deref());
        let mut page = client.call(call).await?;
        // This comes after the first answer, because that may print a note.
        if args.json && cursor.is_none() {
            output::write_stdout("{\"dead_letters\":[")?;
        }
        page.items.truncate(limit - shown);
        if shown == 0 || page.total_is_exact {
            (total.total, total.total_is_exact) = (page.total, page.total_is_exact);
        }
        output::write_stdout(if args.json {
            let lines = page.items.iter().zip(shown..).map(|(letter, index)| {
                let comma = if index == 0 { "" } else { "," };
                output::escape_json(&format!("{comma}\n{}", json!(letter)))
            });
            lines.collect()
        } else {
            table.render(page.items.iter().map(row))
        })?;
        shown += page.items.len();
        unreadable.extend(page.unreadable);
        cursor = page.next;
        if cursor.is_none() || shown == limit {
            break;
        }
    }
    if client.folder.is_some() && !total.total_is_exact {
        // A longer search in a folder delays no bridge.
        total = client.call(api::dead_letter_total(query)).await?;
    }
    if !args.json {
        return output::print(footer(query, shown, total, &unreadable));
    }
    let DeadLetterTotal {
        total,
        total_is_exact,
        ..
    } = total;
    let rest = match &client.folder {
        None => {
            json!({ "total": total, "total_is_exact": total_is_exact, "unreadable": unreadable })
        }
        Some(folder) => json!({
            "bridge": folder.holder_json(),
            "undamaged": folder.undamaged,
            "total": total,
            "total_is_exact": total_is_exact,
            "unreadable": unreadable.len(),
        }),
    };
    // These fields continue the object that began before the first page.
    output::print(output::escape_json(
        &format!("\n]{rest}\n").replacen('{', ",", 1),
    ))
}

/// Says so if `--where` fails on some dead letters, which are then not selected. Returns whether it works on all.
pub(super) async fn mention_failures(
    client: &AdminClient,
    query: &MessageQuery,
) -> anyhow::Result<bool> {
    if query.condition.is_some()
        && let Some(count) = (client.call(api::dead_letter_total(query)).await?).expression_failures
    {
        output::eprint(expression_failures(count) + "\n")?;
        return Ok(false);
    }
    Ok(true)
}

pub(super) fn expression_failures(count: u64) -> String {
    let letters = format::count(count, "dead letter");
    format!(
        "the expression fails on {letters}, which are not selected; `find` with the same selection says why"
    )
}

fn row(letter: &DeadLetterView) -> [String; 7] {
    [
        letter.id.clone(),
        output::local_times(&letter.last_refusal),
        letter.reason.clone(),
        letter.attempts.to_string(),
        format::size(letter.payload_bytes),
        format::topics(&letter.topic, letter.destination_topic.as_ref()),
        letter.reason_string.clone().unwrap_or_default(),
    ]
}

/// The lines below a list.
fn footer(
    query: &MessageQuery,
    shown: usize,
    total: DeadLetterTotal,
    unreadable: &[String],
) -> Text {
    let mut text = Text::default();
    if shown == 0 && total.total == 0 {
        // In a data folder, the name may be mistyped: the folder does not have the configuration.
        text.line(match (&query.route, &query.binding) {
            (None, None) => "no dead letters",
            _ => "no dead letters match; `mqtt-bridge status --data-dir FOLDER` shows the names of the bindings that have some",
        });
    } else if total.total > shown as u64 {
        let least = if total.total_is_exact {
            ""
        } else {
            "at least "
        };
        text.line(format!(
            "{shown} of {least}{}; more with --limit or --all",
            total.total
        ));
    }
    if !unreadable.is_empty() {
        let (count, ids) = (unreadable.len(), unreadable.join(" "));
        text.line(format!(
            "{count} cannot be read because the disk has lost them; you can delete them: {ids}"
        ));
    }
    text
}
