//! `mqtt-bridge actions`: shows who did what.

use std::process::ExitCode;

use bridge_control::EntryId;
use bridge_core::MessageId;
use bridge_dlq_admin::ACTIONS;
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{ActionPage, ActionQuery, ActionView};
use clap::Args;
use serde_json::json;

use crate::args::SourceArgs;
use crate::args::time::{self, TimeArg};
use crate::client::{AdminClient, local};
use crate::output::{self, Column, Text};

/// The arguments of `mqtt-bridge actions`.
#[derive(Debug, Args)]
pub(crate) struct ActionsArgs {
    /// Only actions of the token or the user with this name
    #[arg(long, value_name = "NAME")]
    who: Option<String>,
    /// Only actions of this kind
    #[arg(long, value_name = "KIND", value_parser = ACTIONS)]
    action: Option<String>,
    /// Only actions on this entry, such as telemetry~cloud~4711~9c1f03ab
    #[arg(long, value_name = "ENTRY")]
    entry: Option<EntryId>,
    /// Only the action with this id, which --json prints, with all its entries
    #[arg(long = "id", value_name = "ID")]
    action_id: Option<MessageId>,
    /// Only actions at this time or later: a time such as 03:00 or 2026-11-30T08:00:00Z, or how long ago,
    /// such as 90s, 15m, 2h or 7d
    #[arg(long, value_name = "WHEN")]
    since: Option<TimeArg>,
    /// Only actions before this time, in the same format
    #[arg(long, value_name = "WHEN")]
    until: Option<TimeArg>,
    /// Show at most this many actions
    #[arg(long, value_name = "COUNT", default_value_t = 50)]
    limit: usize,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    source: SourceArgs,
}

/// Runs the command.
pub(super) fn run(args: &ActionsArgs) -> anyhow::Result<ExitCode> {
    let [since, until] = time::period(args.since, args.until)?;
    let query = ActionQuery {
        who: args.who.clone(),
        action: args.action.clone(),
        entry: args.entry.as_ref().map(ToString::to_string),
        id: args.action_id.map(|id| id.to_string()),
        since,
        until,
    };
    local::read_or_ask(&args.source, async |client: &AdminClient| {
        let mut all = client.call(api::actions(&query, args.limit, None)).await?;
        while all.next.is_some() && all.items.len() < args.limit {
            let call = api::actions(&query, args.limit - all.items.len(), all.next.as_deref());
            let page = client.call(call).await?;
            all.items.extend(page.items);
            all.next = page.next;
        }
        if args.json {
            output::print_json(&json!(all))
        } else {
            output::print(render(&all))
        }
    })
}

fn render(page: &ActionPage) -> Text {
    let mut text = Text::default();
    if page.items.is_empty() {
        text.line("no such action is recorded");
    } else {
        let columns = ["when", "who", "action", "what", "outcome"].map(Column::Left);
        text.table(columns, page.items.iter().map(row));
    }
    for (outcome, ids) in page.items.iter().flat_map(|action| &action.entries) {
        text.line(format!("{outcome}: {}", ids.join(" ")));
    }
    if page.next.is_some() {
        text.line("there are more: use --limit or --until");
    }
    for gap in &page.gaps {
        text.sentence(gap);
    }
    text
}

fn row(action: &ActionView) -> [String; 5] {
    let offline = if action.offline { " (offline)" } else { "" };
    let unknown = "unknown: it still runs, or the process died during it";
    [
        output::local_times(&action.at),
        format!("{}{offline}", action.who),
        action.action.clone(),
        action.what.clone(),
        action.outcome.as_deref().unwrap_or(unknown).to_owned(),
    ]
}
