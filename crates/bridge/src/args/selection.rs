//! The options that choose messages, for `find` and `resend`.

use std::fs::File;
use std::io::{self, Read};
use std::path::PathBuf;

use anyhow::{Context as _, ensure};
use bridge_control::MessageState;
use bridge_core::quantity::TimeSpec;
use bridge_core::{Clock as _, MessageId, Name, SystemClock, TopicFilter};
use bridge_dlq_admin::types::MessageQuery;
use bridge_runtime::PayloadDigest;
use clap::Args;
use clap::builder::NonEmptyStringValueParser;

use super::filter::{BindingSelector, route_and_binding};

/// No MQTT packet is larger.
const MAX_PAYLOAD: u64 = 256 << 20;

/// The options that choose messages.
#[derive(Debug, Args)]
#[group(id = "selection")]
pub(crate) struct SelectionArgs {
    /// The topic of the messages. It may have wildcards. The archive knows only the topic at the source
    #[arg(value_name = "TOPIC")]
    topic: Option<TopicFilter>,
    /// Only messages whose payload, headers or topic contain this text, in capital or small letters
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true, value_parser = NonEmptyStringValueParser::new())]
    text: Option<String>,
    /// Only messages for which this jq expression is true, such as '.order == 4711'
    #[arg(long = "where", value_name = "EXPRESSION", value_parser = NonEmptyStringValueParser::new())]
    condition: Option<String>,
    /// Only messages whose topic contains this text, in capital or small letters
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    contains: Option<String>,
    /// Only the message with this id, and the messages that were made from it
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
    /// Only messages in this state: `queued`, `deferred`, `dead_letter`, `delivered`, `merged`,
    /// `dropped` or `in_progress`
    #[arg(long, value_name = "STATE", value_parser = MessageState::parse)]
    state: Option<MessageState>,
}

impl SelectionArgs {
    /// The selection for the admin API, with fixed times.
    pub(crate) fn query(&self) -> anyhow::Result<MessageQuery> {
        let (route, binding) = route_and_binding(self.route.as_ref(), self.binding.as_ref())?;
        let now = SystemClock::new().wall();
        Ok(MessageQuery {
            topic: self.topic.as_ref().map(ToString::to_string),
            contains: self.contains.clone(),
            text: self.text.clone(),
            condition: self.condition.clone(),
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

    /// A hint for a user who knows only a part of the topic, or has given a text in its place.
    pub(crate) fn contains_hint(&self) -> Option<String> {
        let topic = self.topic.as_ref()?.as_str();
        let last = topic.rsplit('/').find(|level| level.len() > 2)?;
        let may_be_text = !topic.contains('/') && self.key.is_none();
        let text = may_be_text.then(|| format!("; --text {topic} searches the payloads"));
        let text = text.unwrap_or_default();
        (!topic.contains(['+', '#']))
            .then(|| format!("--contains {last} finds all topics that contain {last}{text}"))
    }
}
