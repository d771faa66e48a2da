//! The options that choose messages. Every command that finds messages or acts on them has the same ones.

use std::path::{Path, PathBuf};
use std::str::FromStr;

use bridge_control::{EntryId, MessageState};
use bridge_core::{InvalidName, MessageId, Name, Reason, TopicFilter};
use bridge_dlq_admin::types::MessageQuery;
use bridge_runtime::PayloadDigest;
use clap::Args;
use clap::builder::NonEmptyStringValueParser;

use super::error::InvalidArgument;
use super::time::{self, TimeArg};
use crate::exit::UsageError;

const HEADING: &str = "Which messages";

/// The options that choose messages.
#[derive(Debug, Args)]
#[group(id = "selection")]
pub(crate) struct SelectionArgs {
    /// A topic, which may have wildcards, or entry ids such as telemetry~cloud~4711~9c1f03ab. The topic
    /// is the one at the source; `find` also accepts the one at the destination
    #[arg(value_name = "TOPIC|ENTRY", help_heading = HEADING)]
    subjects: Vec<Subject>,
    /// Only messages whose payload, headers or topic contain this text, in capital or small letters
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true, value_parser = NonEmptyStringValueParser::new(), help_heading = HEADING)]
    text: Option<String>,
    /// Only messages for which this jq expression is true, such as '.order == 4711'
    #[arg(long = "where", value_name = "EXPRESSION", value_parser = NonEmptyStringValueParser::new(), help_heading = HEADING)]
    condition: Option<String>,
    /// Only the message with this message id, and those that come from it
    #[arg(long, value_name = "ID", help_heading = HEADING)]
    id: Option<MessageId>,
    /// Only messages with this trail key, such as ORDER-4711. `trail_key` of a route says where its
    /// messages have it
    #[arg(long, value_name = "KEY", value_parser = NonEmptyStringValueParser::new(), help_heading = HEADING)]
    key: Option<String>,
    /// Only messages whose payload is exactly the content of this file; `-` is standard input. Only
    /// its digest is sent to the bridge
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    payload_file: Option<PathBuf>,
    /// Only at bindings of this route
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    route: Option<Name>,
    /// Only at bindings with this name, or only at one binding, such as telemetry/cloud
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    binding: Option<BindingSelector>,
    /// Only messages received at this time or later; if only dead letters are selected, given up then. A local time
    /// such as 03:00 or '2026-11-30 03:00', a time with its zone such as 2026-11-30T08:00:00Z, or
    /// how long ago, such as 15m, 2h or 7d
    #[arg(long, value_name = "WHEN", help_heading = HEADING)]
    since: Option<TimeArg>,
    /// Only messages before this time, in the same format
    #[arg(long, value_name = "WHEN", help_heading = HEADING)]
    until: Option<TimeArg>,
    /// Only messages in this state: `queued`, `deferred`, `dead_letter`, `delivered`, `merged`,
    /// `dropped` or `in_progress`
    #[arg(long, value_name = "STATE", value_parser = MessageState::parse, help_heading = HEADING)]
    state: Option<MessageState>,
    /// Only dead letters with this reason, such as `not_authorized`
    #[arg(long, value_name = "REASON", help_heading = HEADING)]
    reason: Option<Reason>,
}

/// An argument without an option.
#[derive(Debug, Clone)]
enum Subject {
    Topic(TopicFilter),
    Entry(EntryId),
}

/// The value of `--binding`: the name of bindings, or `route/name` for one binding.
#[derive(Debug, Clone, PartialEq, Eq)]
struct BindingSelector {
    route: Option<Name>,
    name: Name,
}

impl FromStr for Subject {
    type Err = InvalidArgument;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        // A mistyped id must not become a topic that matches nothing.
        if text.contains('~') && !text.contains('/') {
            return Ok(Self::Entry(text.parse()?));
        }
        if text.parse::<MessageId>().is_ok() {
            return Err(InvalidArgument::MessageIdAsTopic);
        }
        if Path::new(text).join("journal").is_dir() {
            return Err(InvalidArgument::FolderAsTopic);
        }
        Ok(Self::Topic(TopicFilter::parse(text)?))
    }
}

impl FromStr for BindingSelector {
    type Err = InvalidName;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (route, name) = match text.split_once('/') {
            Some((route, name)) => (Some(Name::parse(route)?), name),
            None => (None, text),
        };
        let name = Name::parse_binding(name)?;
        Ok(Self { route, name })
    }
}

impl SelectionArgs {
    /// The selection for the admin API. Its times are fixed, so it means the same in each request. Call
    /// this once: it may read standard input, and it prints the meaning of local times.
    pub(crate) fn query(&self) -> anyhow::Result<MessageQuery> {
        let of_binding = self.binding.as_ref().and_then(|it| it.route.as_ref());
        if self.route.is_some() && of_binding.is_some() {
            let error = "--route and --binding both name a route: leave out one of them";
            return Err(UsageError(error.to_owned()).into());
        }
        if let (Some(first), Some(second)) = (self.topics().next(), self.topics().nth(1)) {
            let error = format!("{first} and {second} are two topics: use one, with wildcards");
            return Err(UsageError(error).into());
        }
        let entries: Vec<_> = self.entries().map(ToString::to_string).collect();
        let [since, until] = time::period(self.since, self.until)?;
        Ok(MessageQuery {
            topic: self.topics().next().map(ToString::to_string),
            entry: (!entries.is_empty()).then(|| entries.join(",")),
            text: self.text.clone(),
            condition: self.condition.clone(),
            id: self.id.map(|id| id.to_string()),
            key: self.key.clone(),
            digest: self.digest()?.map(|digest| digest.to_string()),
            route: self.route.as_ref().or(of_binding).map(Name::to_string),
            binding: self.binding.as_ref().map(|it| it.name.to_string()),
            since,
            until,
            state: self.state.map(|state| state.as_str().to_owned()),
            reason: self.reason.map(|reason| reason.to_string()),
            ..MessageQuery::default()
        })
    }

    /// The entries that are named by their ids.
    pub(crate) fn entries(&self) -> impl Iterator<Item = &EntryId> {
        self.subjects.iter().filter_map(|subject| match subject {
            Subject::Entry(id) => Some(id),
            Subject::Topic(_) => None,
        })
    }

    fn topics(&self) -> impl Iterator<Item = &TopicFilter> {
        self.subjects.iter().filter_map(|subject| match subject {
            Subject::Topic(topic) => Some(topic),
            Subject::Entry(_) => None,
        })
    }

    fn digest(&self) -> anyhow::Result<Option<PayloadDigest>> {
        let Some(path) = &self.payload_file else {
            return Ok(None);
        };
        let payload = super::read_payload_file(path)?;
        Ok(Some(PayloadDigest::of(&payload)))
    }

    /// A hint for a user who knows only a part of the topic, or has given a text in its place.
    pub(crate) fn text_hint(&self) -> Option<String> {
        let topic = self.topics().next()?.as_str();
        let last = topic.rsplit('/').find(|level| level.len() > 2)?;
        (!topic.contains(['+', '#']))
            .then(|| format!("--text {last} searches all topics and payloads for {last}"))
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        selection: SelectionArgs,
    }

    /// The parameters of the request, or the error.
    fn parameters(line: &str) -> String {
        let parsed = Line::try_parse_from(["x"].into_iter().chain(line.split(' ')));
        let query = parsed
            .map_err(Into::into)
            .and_then(|it| it.selection.query());
        query.map_or_else(
            |error| error.to_string(),
            |query| bridge_dlq_admin::client::export(&query).path,
        )
    }

    #[test]
    fn options_become_parameters_and_a_mistake_says_what_to_write() {
        for (line, expected) in [
            (
                "--binding telemetry/cloud",
                "?binding=cloud&route=telemetry",
            ),
            (
                "--route telemetry --binding cloud",
                "?binding=cloud&route=telemetry",
            ),
            (
                "a~b~1~9c1f03ab a~b~2~9c1f03ab",
                "?entry=a%7Eb%7E1%7E9c1f03ab%2Ca%7Eb%7E2%7E9c1f03ab",
            ),
            (
                "a~b/# --reason expired",
                "?reason=expired&topic=a%7Eb%2F%23",
            ),
            ("--route a --binding a/b", "both name a route"),
            ("--binding a/b/c", "invalid value"),
            ("a~b", "route~binding~number"),
            ("a b", "two topics"),
            ("019ad4a2-5614-7707-8707-070707070707", "use --id"),
        ] {
            assert!(
                parameters(line).contains(expected),
                "{line}: {}",
                parameters(line)
            );
        }
    }
}
