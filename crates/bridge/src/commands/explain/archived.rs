//! `mqtt-bridge explain --since`: tries a changed file on the messages of the archive.
//!
//! Both files run here, from an empty state, so the bridge never reads the changed one.

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitCode;

use anyhow::{Context as _, ensure};
use bridge_config::SourceFile;
use bridge_control::FOR_EVER;
use bridge_control::MessageState;
use bridge_core::{
    BindingKey, Clock as _, Message, MessageId, QoS, Reason, StoredMessage, SystemClock, Timestamp,
    Topic,
};
use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{MessageQuery, OriginalView};
use bridge_runtime::{RouteSpec, StepResult, StepTrial};
use bridge_service::Config;
use data_encoding::BASE64;
use serde::Serialize;
use serde_json::json;

use super::ExplainArgs;
use crate::args::SourceArgs;
use crate::args::time::{self, TimeArg};
use crate::client::{AdminClient, local};
use crate::exit;
use crate::output::{self, Text, format};
use crate::registry::registry;

/// The most messages and bytes that are tried. The archive is read from its end, so all are in memory.
const MAX_MESSAGES: usize = 100_000;
const MAX_BYTES: usize = 256 << 20;
const PAGE: usize = 1_000;
/// How many differences of a binding are shown, and how many messages of each.
const EXAMPLES: usize = 3;

/// One binding of one file.
struct BindingTrial<'a> {
    route: &'a RouteSpec,
    source: &'a str,
    trial: StepTrial,
    /// The header with the id, which differs in each run.
    id_header: Option<&'a str>,
}

/// A message for the destination, or a dead letter.
#[derive(PartialEq, Serialize)]
#[serde(untagged)]
enum TrialResult {
    Sent {
        topic: String,
        payload: String,
        fields: BTreeMap<String, String>,
    },
    Failed {
        dead_letter: String,
    },
}

/// What one binding makes of all messages.
#[derive(Default, Serialize)]
struct BindingComparison {
    before: ResultCounts,
    after: ResultCounts,
    /// How many originals have other results. The timers at the end count as one.
    different: u64,
    examples: Vec<DifferenceExample>,
}

#[derive(Default, Serialize)]
struct ResultCounts {
    sent: u64,
    dead_letters: u64,
}

#[derive(Serialize)]
struct DifferenceExample {
    original: String,
    before: Vec<TrialResult>,
    after: Vec<TrialResult>,
}

pub(super) fn run(
    args: &ExplainArgs,
    current: &Config,
    since: TimeArg,
) -> anyhow::Result<ExitCode> {
    let file = args.config.path()?;
    // The changed file is going to replace the current one, so its relative paths begin there.
    let load = |path| registry().load_for(SourceFile::read(path)?, &file);
    let changed = args
        .changed
        .as_deref()
        .map(load)
        .transpose()?
        .map(|(config, _)| config);
    let [since, _] = time::period(Some(since), None)?;
    let query = MessageQuery {
        topic: args.topic.clone(),
        condition: Some("true".to_owned()),
        since,
        // What became of the originals is not needed, and few messages have this state.
        state: Some(MessageState::InProgress.as_str().to_owned()),
        ..MessageQuery::default()
    };
    let (originals, notes) = local::read_or_ask(&SourceArgs::of_file(file), async |client| {
        read(client, &query).await
    })?;
    ensure!(
        !originals.is_empty(),
        "the archive has no such message{}",
        notes.iter().flat_map(|it| ["; ", it]).collect::<String>()
    );

    let (mut before, mut after) = (
        BindingTrial::all(current),
        BindingTrial::all(changed.as_ref().unwrap_or(current)),
    );
    let keys = before.keys().chain(after.keys());
    let mut bindings: BTreeMap<_, _> = keys
        .map(|key| (key.clone(), BindingComparison::default()))
        .collect();
    for original in originals.iter().rev() {
        let (id, message) =
            message_of(original).context("the bridge has sent an invalid message")?;
        for (key, comparison) in &mut bindings {
            let [before, after] = [&mut before, &mut after].map(|all| {
                all.get_mut(key)
                    .map_or_default(|it| it.receive(original, id, &message))
            });
            comparison.add(original, before, after, changed.is_some());
        }
    }
    for (key, comparison) in bindings.iter_mut().filter(|_| changed.is_some()) {
        let [before, after] = [&mut before, &mut after]
            .map(|all| all.get_mut(key).map_or_default(BindingTrial::finish));
        comparison.compare(
            || "at the end, when all timers have expired".to_owned(),
            before,
            after,
        );
    }
    let is_same = bindings.values().all(|it| it.different == 0);
    if args.json {
        let bindings: BTreeMap<_, _> = bindings
            .iter()
            .map(|(key, it)| (key.to_string(), it))
            .collect();
        output::write_json(
            &json!({ "messages": originals.len(), "bindings": bindings, "notes": notes }),
        )?;
    } else {
        let mut text = Text::default();
        text.line(format!(
            "tried {} of the archive; steps have begun with an empty state",
            format::count(originals.len() as u64, "message")
        ));
        for (key, comparison) in &bindings {
            comparison.render(key, changed.is_some(), &mut text);
        }
        for note in &notes {
            text.line(note);
        }
        if changed.is_none() {
            text.line(
                "to see what an edit changes, edit a copy of the file, and name it with --changed",
            );
        }
        output::write_stdout(text)?;
    }
    Ok(exit::status(is_same))
}

/// The originals, the newest first, and why some may be missing.
async fn read(
    client: &AdminClient,
    query: &MessageQuery,
) -> anyhow::Result<(Vec<OriginalView>, BTreeSet<String>)> {
    let (mut originals, mut notes, mut cursor, mut bytes) = (Vec::new(), BTreeSet::new(), None, 0);
    let progress = indicatif::ProgressBar::new_spinner();
    loop {
        let page = client
            .call(api::messages(query, PAGE, cursor.as_deref()))
            .await?;
        bytes += page
            .originals
            .iter()
            .map(|it| 2 * it.payload.len())
            .sum::<usize>();
        originals.extend(page.originals);
        notes.extend(page.gaps);
        progress.set_message(format!("{} messages are read", originals.len()));
        cursor = page.next;
        let is_full = cursor.is_some() && (originals.len() >= MAX_MESSAGES || bytes >= MAX_BYTES);
        notes.extend(is_full.then(|| {
            "these are only the newest messages; name a topic, or a shorter time".to_owned()
        }));
        if is_full || cursor.is_none() {
            progress.finish_and_clear();
            return Ok((originals, notes));
        }
    }
}

fn message_of(original: &OriginalView) -> Option<(MessageId, Message)> {
    let mut message = Message::new(
        Topic::parse(&original.topic).ok()?,
        BASE64.decode(original.payload.as_bytes()).ok()?,
    );
    (message.qos, message.retain) = (QoS::from_u8(original.qos)?, original.retain);
    message.properties.user_properties = original.properties.user_properties.clone().into();
    Some((original.id.parse().ok()?, message))
}

impl<'a> BindingTrial<'a> {
    fn all(config: &'a Config) -> BTreeMap<BindingKey, Self> {
        let of_route = |route: &'a RouteSpec| {
            let source = route.source_id.as_ref().unwrap_or(&route.source).as_str();
            let bindings = route
                .keys()
                .zip(&route.bindings)
                .filter(|(_, it)| !it.retired && !route.retired);
            bindings.map(move |(key, binding)| {
                let (trial, id_header) = (
                    StepTrial::new(route, binding),
                    binding.envelope.id_header.as_deref(),
                );
                (
                    key,
                    Self {
                        route,
                        source,
                        trial,
                        id_header,
                    },
                )
            })
        };
        config.routes.iter().flat_map(of_route).collect()
    }

    /// The results of the timers until this message, and its own.
    fn receive(
        &mut self,
        original: &OriginalView,
        id: MessageId,
        message: &Message,
    ) -> Vec<TrialResult> {
        let now: Timestamp = id.created_at();
        let mut results = self.trial.advance_to(now);
        let is_skipped = original.replay && !self.route.takes_replays();
        if original.session == self.source && self.route.matches(&message.topic) && !is_skipped {
            results.extend(self.trial.receive(StoredMessage::new(
                id,
                self.route.source.clone(),
                now,
                message.clone(),
            )));
        }
        results
            .into_iter()
            .map(|result| self.describe(result, id))
            .collect()
    }

    /// The results of all timers, if no further message comes.
    fn finish(&mut self) -> Vec<TrialResult> {
        let results = self
            .trial
            .advance_to(SystemClock::new().wall().after(FOR_EVER));
        results
            .into_iter()
            .map(|result| self.describe(result, MessageId::from_bytes([0; 16])))
            .collect()
    }

    fn describe(&self, result: StepResult, id: MessageId) -> TrialResult {
        let stored = result.map_err(|failure| (Reason::StepFailed, failure.to_string()));
        // The parts of a split have random ids, which `{id}` would show.
        let outgoing =
            match stored.and_then(|stored| self.trial.outgoing(&StoredMessage { id, ..stored })) {
                Ok(outgoing) => outgoing,
                Err((reason, why)) => {
                    return TrialResult::Failed {
                        dead_letter: format!("{reason} ({why})"),
                    };
                }
            };
        let text = |bytes: &[u8]| self.trial.without_secrets(&String::from_utf8_lossy(bytes));
        let (message, parameters) = (&outgoing.message, outgoing.parameters.iter());
        let headers = message
            .properties
            .user_properties
            .iter()
            .filter(|(name, _)| Some(*name) != self.id_header);
        let headers =
            headers.map(|(name, value)| (format!("header {name}"), text(value.as_bytes())));
        TrialResult::Sent {
            topic: message.topic.to_string(),
            payload: text(&message.payload),
            fields: parameters
                .map(|(name, value)| (name.clone(), text(value.as_bytes())))
                .chain(headers)
                .collect(),
        }
    }
}

impl BindingComparison {
    /// With one file, the examples are its dead letters.
    fn add(
        &mut self,
        original: &OriginalView,
        before: Vec<TrialResult>,
        mut after: Vec<TrialResult>,
        has_two_files: bool,
    ) {
        let is_sent = |it: &TrialResult| matches!(it, TrialResult::Sent { .. });
        for (counts, results) in [(&mut self.before, &before), (&mut self.after, &after)] {
            let sent = results.iter().filter(|it| is_sent(it)).count();
            counts.sent += sent as u64;
            counts.dead_letters += (results.len() - sent) as u64;
        }
        let payload = original.payload_text.as_ref().unwrap_or(&original.payload);
        let title = || {
            format!(
                "{}  {}  {payload}",
                crate::output::local_times(&original.received),
                original.topic
            )
        };
        if has_two_files {
            return self.compare(title, before, after);
        }
        after.retain(|it| !is_sent(it));
        if !after.is_empty() && self.examples.len() < EXAMPLES {
            self.examples.push(DifferenceExample {
                original: title(),
                before: Vec::new(),
                after,
            });
        }
    }

    fn compare(
        &mut self,
        title: impl Fn() -> String,
        before: Vec<TrialResult>,
        after: Vec<TrialResult>,
    ) {
        self.different += u64::from(before != after);
        if before != after && self.examples.len() < EXAMPLES {
            let same = before
                .iter()
                .zip(&after)
                .take_while(|(one, other)| one == other)
                .count();
            let [before, after] =
                [before, after].map(|all| all.into_iter().skip(same).take(EXAMPLES).collect());
            self.examples.push(DifferenceExample {
                original: title(),
                before,
                after,
            });
        }
    }

    fn render(&self, key: &BindingKey, has_two_files: bool, text: &mut Text) {
        let counts = |it: &ResultCounts| {
            format!(
                "{} sent, {}",
                it.sent,
                format::count(it.dead_letters, "dead letter")
            )
        };
        text.line(match self.different {
            0 if has_two_files => format!("{key}: no difference; {}", counts(&self.after)),
            0 => format!("{key}: {}", counts(&self.after)),
            different => format!(
                "{key}: {}; before {}; after {}",
                format::count(different, "difference"),
                counts(&self.before),
                counts(&self.after)
            ),
        });
        for DifferenceExample {
            original,
            before,
            after,
        } in &self.examples
        {
            text.line(format!("  {original}"));
            let sides = if has_two_files {
                vec![("before: ", before), ("after:  ", after)]
            } else {
                vec![("", after)]
            };
            for (label, results) in sides {
                let lines = results.iter().map(|result| match result {
                    TrialResult::Failed { dead_letter } => format!("dead letter: {dead_letter}"),
                    TrialResult::Sent {
                        topic,
                        payload,
                        fields,
                    } => {
                        let fields = fields
                            .iter()
                            .flat_map(|(name, value)| ["  ", name, "=", value]);
                        format!("{topic}  {payload}{}", fields.collect::<String>())
                    }
                });
                for line in lines.chain(results.is_empty().then(|| "nothing".to_owned())) {
                    text.line(format!("    {label}{line}"));
                }
            }
        }
    }
}
