//! `mqtt-bridge find`: shows where messages are, and what became of them.

use std::fs::File;
use std::io::{self, Read};
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context as _, ensure};
use bridge_core::quantity::TimeSpec;
use bridge_core::{Clock as _, MessageId, Name, SystemClock, TopicFilter};
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{MessageQuery, MessageView};
use bridge_runtime::{MessageState, PayloadDigest};
use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use serde_json::json;

use crate::args::SourceArgs;
use crate::args::filter::{BindingSelector, route_and_binding};
use crate::client::{AdminClient, local};
use crate::exit;
use crate::output::{self, Column, Table, Text, format};

pub(crate) const EXIT_HELP: &str = "Exit status: 0 if a message was found, 1 if there is none, 2 if \
the command line is wrong, 3 if neither the bridge nor its data folder could be asked.";

/// No MQTT packet is larger.
const MAX_PAYLOAD: u64 = 256 << 20;

/// The arguments of `mqtt-bridge find`.
#[derive(Debug, Args)]
pub(crate) struct FindArgs {
    /// The topic of the messages, at the source or at the destination. It may have wildcards
    #[arg(value_name = "TOPIC", required_unless_present_any = ["id", "key", "payload_file", "contains", "route", "binding", "state", "since", "until"])]
    topic: Option<TopicFilter>,
    /// Only messages whose topic contains this text, in capital or small letters
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    contains: Option<String>,
    /// Only the message with this id, and the messages that were redriven from it
    #[arg(long, value_name = "ID")]
    id: Option<MessageId>,
    /// Only messages with this key, such as ORDER-4711. `trail_key` of a route says where its
    /// messages have their key
    #[arg(long, value_name = "KEY", value_parser = NonEmptyStringValueParser::new())]
    key: Option<String>,
    /// Only messages whose payload is exactly the content of this file; `-` is standard input. Only
    /// its digest is sent to the bridge
    #[arg(long, value_name = "FILE")]
    payload_file: Option<PathBuf>,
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
    fn query(&self) -> anyhow::Result<MessageQuery> {
        let (route, binding) = route_and_binding(self.route.as_ref(), self.binding.as_ref())?;
        let now = SystemClock::new().wall();
        Ok(MessageQuery {
            topic: self.topic.as_ref().map(ToString::to_string),
            contains: self.contains.clone(),
            id: self.id.map(|id| id.to_string()),
            key: self.key.clone(),
            digest: self.digest()?.map(|digest| digest.to_string()),
            route,
            binding,
            since: self.since.map(|time| time.resolve(now).to_string()),
            until: self.until.map(|time| time.resolve(now).to_string()),
            state: self.state.map(|state| state.as_str().to_owned()),
        })
    }

    fn digest(&self) -> anyhow::Result<Option<PayloadDigest>> {
        let Some(path) = &self.payload_file else {
            return Ok(None);
        };
        let mut payload = Vec::new();
        let mut read = |file: &mut dyn Read| file.take(MAX_PAYLOAD + 1).read_to_end(&mut payload);
        let size = match path.to_str() {
            Some("-") => read(&mut io::stdin()),
            _ => File::open(path).and_then(|mut file| read(&mut file)),
        };
        let size = size.with_context(|| format!("cannot read {}", path.display()))?;
        let path = path.display();
        ensure!(
            size as u64 <= MAX_PAYLOAD,
            "{path} is larger than any payload"
        );
        Ok(Some(PayloadDigest::of(&payload)))
    }

    /// A hint for a user who knows only a part of the topic, or has given a key in its place.
    fn contains_hint(&self) -> Option<String> {
        let topic = self.topic.as_ref()?.as_str();
        let last = topic.rsplit('/').find(|level| level.len() > 2)?;
        let may_be_key = !topic.contains('/') && self.key.is_none();
        let key = may_be_key.then(|| format!("; if it is a key, use --key {topic}"));
        let key = key.unwrap_or_default();
        (!topic.contains(['+', '#']))
            .then(|| format!("--contains {last} finds all topics that contain {last}{key}"))
    }
}

/// Asks the bridge. If the bridge does not run, reads its data folder or the
/// database of its shared queue instead.
pub(super) fn run(args: &FindArgs) -> anyhow::Result<ExitCode> {
    let query = args.query()?;
    let search = async |client: &AdminClient| find(client, args, &query).await;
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
        "key",
        "topic",
        "destination topic",
        "where it is",
    ];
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
            text.line(if gaps.is_empty() {
                "no such message was found"
            } else {
                "no such message was found, but the search is not complete:"
            });
            if args.payload_file.is_some() {
                hints.push("the file must have exactly the bytes of the payload: a line break at its end makes a difference".to_owned());
            }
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

fn row(message: &MessageView) -> [String; 7] {
    let binding = message.route.as_ref().zip(message.binding.as_ref());
    let binding = binding.map(|(route, binding)| format!("{route}/{binding}"));
    [
        message.received.clone(),
        format::or_dash(binding.as_ref()),
        format::or_dash(message.entry.as_ref()),
        message.key.clone().unwrap_or_default(),
        message.topic.clone(),
        format::or_dash(message.destination_topic.as_ref()),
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
