//! `find --text` and `find --where`: each original, with what became of it.

use std::collections::{BTreeSet, HashSet};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{
    IncidentView, MessagePage, MessageQuery, MessageView, OriginalView, StepResultView,
};
use data_encoding::{BASE64, HEXLOWER};
use serde_json::json;

use super::{FindArgs, add_new, whereabouts};
use crate::client::{AdminClient, as_usage};
use crate::exit;
use crate::output::{self, Progress, Text, format};

/// A search that takes longer shows its progress.
const QUIET_TIME: Duration = Duration::from_secs(1);
/// How many originals one search names by their ids.
const IDS_PER_SEARCH: usize = 50;
/// How many characters of a payload are shown.
const MAX_SHOWN: usize = 500;

/// The results so far.
#[derive(Default)]
struct Results {
    originals: Vec<OriginalView>,
    messages: Vec<MessageView>,
    /// Each message at its binding, because the bridge may list it twice.
    seen: HashSet<[Option<String>; 3]>,
    /// How many of the originals are complete with their outcomes.
    complete: usize,
    searched: u64,
    gaps: Vec<String>,
    hints: Vec<String>,
    incidents: Vec<IncidentView>,
}

pub(super) async fn find(
    client: &AdminClient,
    args: &FindArgs,
    query: &MessageQuery,
) -> anyhow::Result<ExitCode> {
    let (mut results, limit) = (Results::default(), args.limit);
    let more = search(client, args, (query, limit), &mut results).await?
        || results.add_topics(client, query, limit).await?;
    report(args, query, results, more)
}

/// Shows the messages that a plain search has found for `query`, each under its original.
pub(super) async fn with_payloads(
    client: &AdminClient,
    args: &FindArgs,
    query: &MessageQuery,
    (messages, gaps, incidents, more): (Vec<MessageView>, Vec<String>, Vec<IncidentView>, bool),
) -> anyhow::Result<ExitCode> {
    let originals = messages.iter().map(|it| {
        let earlier = it.original_id.as_ref().or(it.redriven_from.as_ref());
        earlier.unwrap_or(&it.id).clone()
    });
    let originals = Vec::from_iter(originals.collect::<BTreeSet<_>>());
    let mut results = Results {
        gaps,
        incidents,
        ..Results::default()
    };
    let mut by_id = MessageQuery {
        condition: Some("true".to_owned()),
        route: query.route.clone(),
        binding: query.binding.clone(),
        state: query.state.clone(),
        reason: query.reason.clone(),
        entry: query.entry.clone(),
        ..MessageQuery::default()
    };
    for ids in originals.rchunks(IDS_PER_SEARCH) {
        by_id.id = Some(ids.join(","));
        search(client, args, (&by_id, usize::MAX), &mut results).await?;
    }
    results.add_messages(messages);
    report(args, &by_id, results, more)
}

/// Adds up to `limit` originals to `results`, and prints the complete ones. Returns whether there may be more.
async fn search(
    client: &AdminClient,
    args: &FindArgs,
    (query, limit): (&MessageQuery, usize),
    results: &mut Results,
) -> anyhow::Result<bool> {
    let (began, mut cursor, mut progress) = (Instant::now(), None, None);
    Ok(loop {
        let left = limit.saturating_sub(results.originals.len());
        // The outcomes of the last originals need pages too.
        let size = if left == 0 { limit } else { left };
        let page = client.call(api::messages_with_steps(query, size, cursor.as_deref()));
        let page = match page.await {
            Err(error) if error.status() == Some(403) && query.condition.is_none() => {
                let gap = "only topics were searched, because payloads need the role reader";
                results.gaps.push(gap.to_owned());
                break false;
            }
            page => page.map_err(as_usage)?,
        };
        if let Some(step) = page.progress {
            let complete = results.complete(query);
            if !args.json && !complete.as_ref().is_empty() {
                progress = None;
                output::write_stdout(complete)?;
            }
            if results.originals.len() >= limit
                && (step.percent < 100 || !page.originals.is_empty())
            {
                break true;
            }
            results.searched += step.searched;
            if began.elapsed() >= QUIET_TIME {
                let text = format!(
                    ", {} messages searched; Ctrl-C ends the search",
                    results.searched
                );
                progress
                    .get_or_insert_with(Progress::new)
                    .update(step.percent.into(), &text, None);
            }
        }
        cursor.clone_from(&page.next);
        results.add(page);
        if cursor.is_none() || results.without_original().count() >= limit {
            break cursor.is_some();
        }
    })
}

/// Prints what [`search`] has not printed yet.
fn report(
    args: &FindArgs,
    query: &MessageQuery,
    mut results: Results,
    more: bool,
) -> anyhow::Result<ExitCode> {
    let mut text = results.complete(query);
    let found = !(results.originals.is_empty() && results.messages.is_empty());
    if found {
        results.hints.clear();
    }
    if results.originals.is_empty() && query.topic.is_some() {
        results.hints.push(
            "the archive knows only the topic at the source, not the one at the destination"
                .to_owned(),
        );
    }
    if args.json {
        let Results {
            originals,
            messages,
            searched,
            gaps,
            hints,
            incidents,
            ..
        } = results;
        output::write_json(&json!({
            "originals": originals, "messages": messages, "searched": searched, "more": more,
            "gaps": gaps, "hints": hints, "incidents": incidents,
        }))?;
        return Ok(exit::status(found));
    }
    for message in results.without_original() {
        text.line(format!(
            "{}  {}  {}",
            output::local_times(&message.received),
            message.topic,
            message.id
        ));
        if args.payload {
            text.line("  its original was not found in the archive");
        }
        text.line(outcome(message));
    }
    if !found {
        let searched = format::count(results.searched, "archived message");
        let rest = if results.gaps.is_empty() {
            ""
        } else {
            ", but the search is not complete:"
        };
        text.line(format!(
            "no such message was found among {searched} and the waiting ones{rest}"
        ));
    } else if more {
        text.line(
            "there may be more: narrow the search, for example with --since, or raise --limit",
        );
    }
    for line in results.gaps.iter().chain(&results.hints) {
        text.sentence(line);
    }
    super::add_incidents(&mut text, &results.incidents);
    output::write_stdout(text)?;
    Ok(exit::status(found))
}

impl Results {
    fn add(&mut self, page: MessagePage) {
        self.originals.extend(page.originals);
        self.add_messages(page.items);
        add_new(&mut self.incidents, page.incidents);
        add_new(&mut self.gaps, page.gaps);
        add_new(&mut self.hints, page.hints);
    }

    fn add_messages(&mut self, messages: Vec<MessageView>) {
        let is_new = |it: &MessageView| {
            (self.seen).insert([Some(it.id.clone()), it.route.clone(), it.binding.clone()])
        };
        self.messages.extend(messages.into_iter().filter(is_new));
    }

    /// Adds the messages whose topic contains the text. The archive may be off, reaches less far back than
    /// the trail, and has no topics of destinations. Returns whether there are more than `limit`.
    async fn add_topics(
        &mut self,
        client: &AdminClient,
        query: &MessageQuery,
        limit: usize,
    ) -> anyhow::Result<bool> {
        if query.condition.is_some() {
            return Ok(false);
        }
        let by_topic = MessageQuery {
            contains: query.text.clone(),
            text: None,
            ..query.clone()
        };
        let mut cursor = None;
        loop {
            let left = limit.saturating_sub(self.originals.len() + self.without_original().count());
            if left == 0 {
                return Ok(true);
            }
            let call = api::messages(&by_topic, left, cursor.as_deref());
            let mut page = client.call(call).await?;
            cursor = page.next.take();
            page.hints.clear();
            self.add(page);
            if cursor.is_none() {
                return Ok(false);
            }
        }
    }

    /// Describes the originals that were found since the last call. With a state in the query, it
    /// removes those that have this state at no binding.
    fn complete(&mut self, query: &MessageQuery) -> Text {
        let mut text = Text::default();
        for original in self.originals.split_off(self.complete) {
            let outcomes = self
                .messages
                .iter()
                .filter(|it| *original_of(it) == original.id);
            let mut outcomes: Vec<_> = outcomes.collect();
            if outcomes.is_empty()
                && (query.state.is_some() || query.reason.is_some() || query.entry.is_some())
            {
                continue;
            }
            outcomes.sort_by_key(|it| (&it.route, &it.binding, &it.id));
            text.line(format!(
                "{}  {}  {}",
                output::local_times(&original.received),
                original.topic,
                original.id
            ));
            let how = if original.replay {
                " as a retained message, for a subscription"
            } else {
                ""
            };
            let received = payload(&original.payload, original.payload_text.as_ref());
            text.line(format!("  received{how}: {received}"));
            if outcomes.is_empty() {
                text.line("  neither the trail nor a queue says what became of it");
            }
            for message in outcomes {
                text.line(outcome(message));
                for line in after_steps(&original, message) {
                    text.line(format!("    {line}"));
                }
            }
            self.originals.push(original);
        }
        self.complete = self.originals.len();
        text
    }

    /// The messages that match by themselves.
    fn without_original(&self) -> impl Iterator<Item = &MessageView> {
        let known: HashSet<_> = self.originals.iter().map(|it| &it.id).collect();
        self.messages
            .iter()
            .filter(move |it| !known.contains(original_of(it)))
    }
}

fn original_of(message: &MessageView) -> &String {
    message.original_id.as_ref().unwrap_or(&message.id)
}

fn outcome(message: &MessageView) -> String {
    let place = match (&message.route, &message.binding, &message.destination_topic) {
        (Some(route), Some(binding), Some(topic)) => format!("{route}/{binding} to {topic}"),
        (Some(route), Some(binding), None) => format!("{route}/{binding}"),
        _ => "no binding".to_owned(),
    };
    let entry = message.entry.as_ref();
    let entry = entry.filter(|id| !message.whereabouts.contains(*id));
    let entry = entry.map(|id| format!(" ({id})"));
    format!(
        "  {place}{}: {}",
        entry.unwrap_or_default(),
        whereabouts(message)
    )
}

/// What the steps have made of the original for this message. Only a payload with its digest is shown as sent.
fn after_steps(original: &OriginalView, message: &MessageView) -> Vec<String> {
    let has_result = !matches!(message.state.as_str(), "dropped" | "merged")
        && message.reason.as_deref() != Some("step_failed");
    let Some(digest) = message.payload_b3sum_start.as_ref().filter(|_| has_result) else {
        return Vec::new();
    };
    let label = if message.state == "delivered" {
        "sent"
    } else {
        "to send"
    };
    if *digest == original.payload_b3sum_start {
        return vec![format!("{label}: the payload as it was received")];
    }
    let preview = original.bindings.iter().find(|it| {
        message.route.as_ref() == Some(&it.route) && message.binding.as_ref() == Some(&it.binding)
    });
    let Some(preview) = preview else {
        return vec![format!(
            "{label}: not known, because no such binding takes this message now"
        )];
    };
    let show = |it: &StepResultView| payload(&it.payload, it.payload_text.as_ref());
    match preview
        .results
        .iter()
        .find(|it| it.payload_b3sum_start == *digest)
    {
        Some(result) => vec![
            format!("{label}: {}", show(result)),
            format!(
                "changed by {}; computed again, and confirmed by its digest",
                preview.changed_by.join(", ")
            ),
        ],
        None if preview.is_exact => vec![
            format!("{label}: not known, because the steps or the clock have changed since"),
            match (&preview.error, preview.results.as_slice()) {
                (Some(error), _) => format!("now they fail: {error}"),
                (None, []) => "now they drop the message".to_owned(),
                (None, [only]) => format!("now they give: {}", show(only)),
                (None, [first, rest @ ..]) => {
                    format!("now they give: {} and {} more", show(first), rest.len())
                }
            },
        ],
        None => vec![format!(
            "{label}: not known, because it depends on earlier messages, or is too much to compute again"
        )],
    }
}

/// The beginning of a payload, as text or in hexadecimal digits.
fn payload(base64: &str, text: Option<&String>) -> String {
    let bytes = BASE64.decode(base64.as_bytes()).unwrap_or_default();
    let text = text.cloned().unwrap_or_else(|| {
        let start = bytes.get(..MAX_SHOWN).unwrap_or(&bytes);
        format!("0x{}", HEXLOWER.encode(start))
    });
    match text
        .char_indices()
        .nth(MAX_SHOWN)
        .and_then(|(end, _)| text.get(..end))
    {
        Some(start) => format!("{start}… ({} bytes; --json shows all)", bytes.len()),
        None => text,
    }
}
