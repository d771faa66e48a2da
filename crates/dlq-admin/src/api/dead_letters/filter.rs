//! The filter for dead letters, from the query or from the body of a request.

use std::fmt;

use bridge_control::DeadLetterFilter;
use bridge_core::{MessageId, Reason, Timestamp, TopicFilter, TopicSearch};

use crate::problem::Problem;
use crate::request::InvalidValue;
use crate::request::{Query, instant, name};
use crate::types::DeadLetterQuery;

impl DeadLetterQuery {
    /// Takes the filter from the parameters of a query.
    pub(crate) fn take(query: &mut Query) -> Result<Self, Problem> {
        let mut text = |name| query.take(name, str::parse::<String>);
        Ok(Self {
            route: text("route")?,
            binding: text("binding")?,
            reason: text("reason")?,
            topic: text("topic")?,
            contains: text("contains")?,
            since: text("since")?,
            until: text("until")?,
            message_id: text("message_id")?,
        })
    }

    /// Checks every text. Ages count back from `now`.
    pub(crate) fn validate(&self, now: Timestamp) -> Result<DeadLetterFilter, Problem> {
        Ok(DeadLetterFilter {
            route: read("route", self.route.as_ref(), name)?,
            binding: read("binding", self.binding.as_ref(), name)?,
            reason: read("reason", self.reason.as_ref(), str::parse::<Reason>)?,
            topics: topics(self.topic.as_ref(), self.contains.as_ref())?,
            since: read("since", self.since.as_ref(), |text| instant(text, now))?,
            until: read("until", self.until.as_ref(), |text| instant(text, now))?,
            message_id: read(
                "message_id",
                self.message_id.as_ref(),
                str::parse::<MessageId>,
            )?,
        })
    }
}

/// The search for topics.
pub(crate) fn topics(
    topic: Option<&String>,
    contains: Option<&String>,
) -> Result<TopicSearch, Problem> {
    Ok(TopicSearch {
        filter: read("topic", topic, TopicFilter::parse)?,
        // An empty text would match everything, which may be a mistake in a script.
        contains: read("contains", contains, |text| match text {
            "" => Err(InvalidValue::EmptyTopicPart),
            text => Ok(text.to_owned()),
        })?,
    })
}

/// Shows a filter in the audit log.
pub(crate) struct FilterDisplay<'a>(pub(crate) &'a DeadLetterFilter);

impl fmt::Display for FilterDisplay<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let filter = self.0;
        if filter.is_empty() {
            return f.write_str("all dead letters");
        }
        f.write_str("dead letters with")?;
        let mut write = |name, value: Option<&dyn fmt::Display>| match value {
            Some(value) => write!(f, " {name}={value}"),
            None => Ok(()),
        };
        // A topic may contain characters that would end the line.
        let topic = filter.topics.filter.as_ref();
        let topic = topic.map(|topic| format!("{:?}", topic.as_str()));
        let contains = filter
            .topics
            .contains
            .as_ref()
            .map(|text| format!("{text:?}"));
        write("route", filter.route.as_ref().map(|v| v as _))?;
        write("binding", filter.binding.as_ref().map(|v| v as _))?;
        write("reason", filter.reason.as_ref().map(|v| v as _))?;
        write("topic", topic.as_ref().map(|v| v as _))?;
        write("contains", contains.as_ref().map(|v| v as _))?;
        write("since", filter.since.as_ref().map(|v| v as _))?;
        write("until", filter.until.as_ref().map(|v| v as _))?;
        write("message_id", filter.message_id.as_ref().map(|v| v as _))
    }
}

/// Reads a field that may be missing.
pub(crate) fn read<T, E: fmt::Display>(
    name: &'static str,
    text: Option<&String>,
    parse: impl FnOnce(&str) -> Result<T, E>,
) -> Result<Option<T>, Problem> {
    text.map(|text| crate::request::field(name, text, parse))
        .transpose()
}
