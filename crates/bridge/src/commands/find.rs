//! `mqtt-bridge find`: shows where messages are, and what became of them.

use std::process::ExitCode;

use bridge_core::Clock as _;
use bridge_core::quantity::TimeSpec;
use bridge_core::{MessageId, Name, SystemClock, TopicFilter};
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{MessageQuery, MessageView};
use bridge_runtime::MessageState;
use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use serde_json::json;

use crate::args::SourceArgs;
use crate::args::filter::{BindingSelector, route_and_binding};
use crate::client::{AdminClient, ClientError, local, remote};
use crate::exit::{self, UsageError};
use crate::output::{self, Column, Table, Text, format};
use crate::registry::registry;

pub(crate) const EXIT_HELP: &str = "Exit status: 0 if a message was found, 1 if there is none, 2 if \
the command line is wrong, 3 if neither the bridge nor its data folder could be asked.";

/// The arguments of `mqtt-bridge find`.
#[derive(Debug, Args)]
pub(crate) struct FindArgs {
    /// The topic of the messages, at the source or at the destination. It may have wildcards
    #[arg(value_name = "TOPIC", required_unless_present_any = ["id", "contains", "route", "binding", "state", "since", "until"])]
    topic: Option<TopicFilter>,
    /// Only messages whose topic contains this text, in capital or small letters
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    contains: Option<String>,
    /// Only the message with this id, and the messages that were redriven from it
    #[arg(long, value_name = "ID")]
    id: Option<MessageId>,
    /// Only at bindings of this route
    #[arg(long, value_name = "NAME")]
    route: Option<Name>,
    /// Only at bindings with this name, or only at one binding, such as telemetry/cloud
    #[arg(long, value_name = "NAME")]
    binding: Option<BindingSelector>,
    /// Only messages received at this time or later: a time such as 2026-11-30T08:00:00Z, or how
    /// long ago, such as 90s, 15m, 2h or 7d
    #[arg(long, value_name = "WHEN")]
    since: Option<TimeSpec>,
    /// Only messages received before this time, in the same format
    #[arg(long, value_name = "WHEN")]
    until: Option<TimeSpec>,
    /// Only messages in this state: `queued`, `deferred`, `dead_letter`, `delivered`, `dropped` or
    /// `in_progress`
    #[arg(long, value_name = "STATE", value_parser = MessageState::parse)]
    state: Option<MessageState>,
    /// Show at most this many messages
    #[arg(long, value_name = "COUNT", default_value_t = 50)]
    limit: usize,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    source: SourceArgs,
}

impl FindArgs {
    fn query(&self) -> Result<MessageQuery, UsageError> {
        let (route, binding) = route_and_binding(self.route.as_ref(), self.binding.as_ref())?;
        let now = SystemClock::new().wall();
        Ok(MessageQuery {
            topic: self.topic.as_ref().map(ToString::to_string),
            contains: self.contains.clone(),
            id: self.id.map(|id| id.to_string()),
            route,
            binding,
            since: self.since.map(|time| time.resolve(now).to_string()),
            until: self.until.map(|time| time.resolve(now).to_string()),
            state: self.state.map(|state| state.as_str().to_owned()),
        })
    }

    /// A hint for a user who knows only a part of the topic: suggests `--contains`.
    fn contains_hint(&self) -> Option<String> {
        let topic = self.topic.as_ref()?.as_str();
        let last = topic.rsplit('/').find(|level| level.len() > 2)?;
        (!topic.contains(['+', '#']))
            .then(|| format!("--contains {last} finds all topics that contain {last}"))
    }
}

/// Asks the bridge. If the bridge does not run or has no admin API, reads its data folder instead.
pub(super) fn run(args: &FindArgs) -> anyhow::Result<ExitCode> {
    let query = args.query()?;
    let search = async |client: &AdminClient| find(client, args, &query).await;
    local::read_or_connect(&args.source, search).or_else(|error| {
        let why = if matches!(error.downcast_ref(), Some(ClientError::Connect { .. })) {
            "the bridge does not answer, so new messages may wait at their source brokers"
        } else if error.is::<remote::AdminNotConfigured>() {
            "the configuration has no `admin`, so the bridge cannot be asked"
        } else {
            return Err(error);
        };
        let file = remote::config_file_in_use(&args.source.connection).ok_or(error)?;
        let (config, _) = registry().load(&file)?;
        let database = config.shared_queue().map(|queue| &queue.database);
        let more = database.map_or_else(String::new, |database| {
            format!("; waiting messages are in {database}: SELECT * FROM bridge_waiting")
        });
        let folder = config.data_dir.display();
        output::eprint(format!("{why}; reading {folder} instead{more}\n"))?;
        local::read(&config.data_dir, Some(&config), search)
    })
}

async fn find(
    client: &AdminClient,
    args: &FindArgs,
    query: &MessageQuery,
) -> anyhow::Result<ExitCode> {
    let columns = ["received", "binding", "entry", "topic", "where it is"];
    let mut table = Table::new(columns.map(Column::Left));
    let (mut messages, mut gaps, mut hints) = (Vec::new(), Vec::new(), Vec::new());
    let mut cursor = None;
    let more = loop {
        // A page can have a next page that is empty. So search for one more message than wanted.
        let left = args.limit.max(1).saturating_sub(messages.len());
        let page = client
            .call(api::messages(query, left, cursor.as_deref()))
            .await?;
        if left == 0 && !page.items.is_empty() {
            break true;
        }
        if !args.json {
            output::print(table.render(page.items.iter().map(row)))?;
        }
        messages.extend(page.items);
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
    if args.json {
        output::print_json(
            &json!({ "messages": messages, "more": more, "gaps": gaps, "hints": hints }),
        )?;
    } else {
        let mut text = Text::default();
        if !found {
            text.line("no such message was found");
            hints.extend(args.contains_hint());
        } else if more {
            text.line(
                "there are more: narrow the search, for example with --since, or raise --limit",
            );
        }
        for line in gaps.iter().chain(&hints) {
            text.line(line);
        }
        output::print(text)?;
    }
    Ok(exit::status(found))
}

fn row(message: &MessageView) -> [String; 5] {
    [
        message.received.clone(),
        format!("{}/{}", message.route, message.binding),
        format::or_dash(message.entry.as_ref()),
        message.topic.clone(),
        message.whereabouts.clone(),
    ]
}

/// Adds the sentences that are not there yet.
fn add_new(all: &mut Vec<String>, more: Vec<String>) {
    for sentence in more {
        if !all.contains(&sentence) {
            all.push(sentence);
        }
    }
}
