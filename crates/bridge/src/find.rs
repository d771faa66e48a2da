//! `mqtt-bridge find`: shows where messages are, and what became of them.

use std::path::PathBuf;
use std::process::ExitCode;

use bridge_core::quantity::TimeSpec;
use bridge_core::{Clock as _, MessageId, Name, SystemClock, Timestamp, TopicFilter};
use bridge_runtime::MessageState;
use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::cli;
use crate::dead_letters::{BindingChoice, path_with, route_and_binding};
use crate::offline;
use crate::registry::registry;
use crate::running::{self, Client, EXIT_SOME_NOT, Failure, HEADING, NoAdmin, Running, WrongUsage};
use crate::show::{self, Column};

pub(crate) const EXIT_HELP: &str = "Exit status: 0 if a message was found, 1 if there is none, 2 if \
the command line is wrong, 3 if neither the bridge nor its data folder could be asked.";

/// The largest page that the API gives.
const PAGE: usize = 1_000;
const COLUMNS: [Column; 5] = [
    Column::Left("received"),
    Column::Left("binding"),
    Column::Left("entry"),
    Column::Left("topic"),
    Column::Left("where it is"),
];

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
    binding: Option<BindingChoice>,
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
    /// Read this data folder (`data_dir` in the configuration) instead of asking a bridge. This
    /// also works while a bridge uses the folder
    #[arg(long, value_name = "FOLDER", conflicts_with = "running", help_heading = HEADING)]
    data_dir: Option<PathBuf>,
    #[command(flatten)]
    running: Running,
}

/// One page of the answer, with the fields that are used here.
#[derive(Debug, Deserialize)]
struct Page {
    items: Vec<Value>,
    next: Option<String>,
    #[serde(default)]
    gaps: Vec<String>,
    #[serde(default)]
    hints: Vec<String>,
}

#[derive(Debug, Deserialize)]
struct Message {
    route: String,
    binding: String,
    entry: Option<String>,
    received: String,
    topic: String,
    whereabouts: String,
}

impl Message {
    fn row(&self) -> Vec<String> {
        vec![
            show::text(&self.received),
            show::text(&format!("{}/{}", self.route, self.binding)),
            self.entry
                .as_deref()
                .map_or_else(|| "-".to_owned(), show::text),
            show::text(&self.topic),
            show::text(&self.whereabouts),
        ]
    }
}

impl FindArgs {
    fn fields(&self, now: Timestamp) -> Result<Vec<(&'static str, String)>, WrongUsage> {
        let (route, binding) = route_and_binding(self.route.as_ref(), self.binding.as_ref())?;
        let instant = |when: &TimeSpec| when.resolve(now).to_string();
        let fields = [
            ("topic", self.topic.as_ref().map(ToString::to_string)),
            ("contains", self.contains.clone()),
            ("id", self.id.map(|id| id.to_string())),
            ("route", route.map(|name| name.to_string())),
            ("binding", binding.map(|name| name.to_string())),
            ("since", self.since.as_ref().map(instant)),
            ("until", self.until.as_ref().map(instant)),
            ("state", self.state.map(|state| state.as_str().to_owned())),
        ];
        let fields = fields.into_iter();
        Ok(fields
            .filter_map(|(name, value)| Some((name, value?)))
            .collect())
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
pub(crate) fn run(args: &FindArgs) -> anyhow::Result<ExitCode> {
    let fields = match args.fields(SystemClock::new().wall()) {
        Ok(fields) => fields,
        Err(wrong) => return running::not_asked(&wrong.into()),
    };
    let find = async |client: Client| find(&client, args, &fields).await;
    let found = match &args.data_dir {
        Some(folder) => offline::looking(folder, None, find),
        None => running::ask(&args.running, find).or_else(|error| {
            let is_away = matches!(error.downcast_ref(), Some(Failure::Connect { .. }));
            let file = args.running.config_file_in_use();
            let Some(file) = file.filter(|_| is_away || error.is::<NoAdmin>()) else {
                return Err(error);
            };
            let (config, _) = registry().load(&file)?;
            let why = if is_away {
                "the bridge does not answer, so new messages may wait at their source brokers"
            } else {
                "the configuration has no `admin`, so the bridge cannot be asked"
            };
            let folder = config.data_dir.display();
            let only = config
                .shared_queue
                .as_ref()
                .map_or_else(String::new, |queue| {
                    format!(
                        "; waiting messages are in {}: SELECT * FROM bridge_waiting",
                        queue.database
                    )
                });
            cli::eprint(&format!("{why}; reading {folder} instead{only}\n"))?;
            offline::looking(&config.data_dir, Some(&config), find)
        }),
    };
    found.or_else(|error| running::not_asked(&error))
}

async fn find(
    client: &Client,
    args: &FindArgs,
    fields: &[(&'static str, String)],
) -> anyhow::Result<ExitCode> {
    let mut table = show::Table::new(&COLUMNS);
    let (mut all, mut cursor, mut left) = (Vec::new(), None, args.limit.max(1));
    let (mut gaps, mut hints) = (Vec::new(), Vec::new());
    let more = loop {
        let mut fields = fields.to_vec();
        // A page can have a next page that is empty. So search for one more message than wanted.
        fields.push(("limit", left.clamp(1, PAGE).to_string()));
        fields.extend(cursor.take().map(|cursor| ("cursor", cursor)));
        let answer = client.get(&path_with("/api/v1/messages", &fields)).await?;
        let mut page: Page = client.understood(answer.body)?;
        if left == 0 && !page.items.is_empty() {
            break true;
        }
        left = left.saturating_sub(page.items.len());
        if !args.json && !page.items.is_empty() {
            let messages = page.items.iter().map(|item| client.understood(item));
            let messages: Vec<Message> = messages.collect::<Result<_, _>>()?;
            let rows: Vec<_> = messages.iter().map(Message::row).collect();
            cli::print(&table.rows(&rows))?;
        }
        all.append(&mut page.items);
        add(&mut gaps, page.gaps);
        add(&mut hints, page.hints);
        cursor = page.next;
        if cursor.is_none() {
            break false;
        }
    };
    let is_empty = all.is_empty();
    if !is_empty {
        hints.clear();
    }
    if args.json {
        let answer = json!({ "messages": all, "more": more, "gaps": gaps, "hints": hints });
        cli::print(&show::json(&answer))?;
    } else {
        let mut lines: Vec<String> = Vec::new();
        if is_empty {
            lines.push("no such message was found".to_owned());
        } else if more {
            lines.push(
                "there are more: narrow the search, for example with --since, or raise --limit"
                    .to_owned(),
            );
        }
        lines.extend(gaps);
        lines.extend(hints);
        lines.extend(args.contains_hint().filter(|_| is_empty));
        let lines: String = lines.iter().map(|line| show::text(line) + "\n").collect();
        cli::print(&lines)?;
    }
    Ok(if is_empty {
        ExitCode::from(EXIT_SOME_NOT)
    } else {
        ExitCode::SUCCESS
    })
}

/// Adds the sentences that are not there yet.
fn add(all: &mut Vec<String>, more: Vec<String>) {
    for sentence in more {
        if !all.contains(&sentence) {
            all.push(sentence);
        }
    }
}
