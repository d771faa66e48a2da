//! The one template language for topics, paths, keys, headers and columns. For the design see
//! `docs/dev/design-changes.md#templates`.

mod filter;
mod parse;
mod shape;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt;

use bytes::Bytes;

use self::filter::TemplateFilter;
pub use self::parse::{InvalidTemplate, TemplateProblem};
pub use self::shape::TopicShape;
use crate::escape::{is_unfit_for_mqtt, push_percent_encoded};
use crate::{
    InvalidTopic, JsonPath, MessageId, Name, NotJson, StoredMessage, Timestamp, Topic, TopicFilter,
};

/// A parsed template such as `plants/7/{topic}`.
///
/// | placeholder | stands for |
/// |---|---|
/// | `{topic}` | the topic of the received message |
/// | `{topic[1]}` | its second level: levels are counted from 0, as in a Rust slice |
/// | `{topic[2..]}` | all levels from the third on: strips two levels |
/// | `{topic[..2]}`, `{topic[1..3]}` | the first two; the second and the third |
/// | `{session}`, `{route}` | the names of the source session and of the route |
/// | `{header[name]}` | the first user property with this name, in upper or lower case |
/// | `{.order.id}` | the value at this [`JsonPath`] in the payload |
/// | `{payload}` | the whole payload |
/// | `{id}`, `{received}` | the id of the message, and the time of its arrival (RFC 3339) |
/// | `{time}` | the reading's own time, or else that of its arrival |
/// | `{{`, `}}` | a brace |
///
/// Filters change a value: `{topic|replace('/', '.')}`, `dotted`, `default('none')`, `unix_time('ms')`,
/// `strftime('%Y-%m-%d')`, `tojson`.
///
/// ```
/// use bridge_core::{Name, Template, TemplateContext, Topic};
///
/// let template = Template::parse_topic("{session}.{topic[1..]|replace('/', '.')}")?;
/// let (session, route) = (Name::parse("plant")?, Name::parse("telemetry")?);
/// let received = Topic::parse("sensors/boiler/1")?;
/// let topic = template.render_topic(&TemplateContext::example(&received, &session, &route))?;
/// assert_eq!(topic.as_str(), "plant.boiler.1");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Template {
    text: String,
    parts: Vec<TemplatePart>,
    /// See [`Template::into_path`].
    is_path: bool,
}

/// A piece of a template.
#[derive(Debug, Clone, PartialEq, Eq)]
enum TemplatePart {
    Literal(String),
    Placeholder(TemplateField, Vec<TemplateFilter>),
}

/// What a placeholder reads.
#[derive(Debug, Clone, PartialEq, Eq)]
enum TemplateField {
    /// Levels of the topic, from `from` up to but not including `to`; without `to`, up to the end.
    Levels {
        from: usize,
        to: Option<usize>,
    },
    Session,
    Route,
    Header(String),
    Json(JsonPath),
    /// `{.field|tojson}`: the value as it is written in the payload.
    JsonSource(JsonPath),
    Payload,
    Id,
    Received,
    Time,
}

/// The values that a template can use.
#[derive(Debug, Clone, Copy)]
pub struct TemplateContext<'a> {
    topic: &'a Topic,
    session: &'a Name,
    route: &'a Name,
    message: Option<&'a StoredMessage>,
    /// The time of arrival, which may differ from the stored one.
    received: Timestamp,
    stand_in: Option<&'a str>,
}

/// The result of a template for a transport, which may know more than text.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum TemplateValue {
    /// The template is one placeholder, and the message does not have its header or JSON value.
    Missing,
    /// A text.
    Text(String),
    /// The template is `{payload}`. The bytes need not be text.
    Payload(Bytes),
}

/// Why a template has no result for a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum RenderError {
    /// The topic of the message has fewer levels than the template needs.
    #[error("the topic has {have} levels, the template needs {need}")]
    MissingLevel {
        /// How many levels the template needs.
        need: usize,
        /// How many levels the topic has.
        have: usize,
    },
    /// The template of a topic needs a value that the message does not have.
    #[error("the message does not have the header or the JSON value that the template needs")]
    MissingValue,
    /// The template reads a JSON value.
    #[error(transparent)]
    Json(#[from] NotJson),
    /// The template needs the payload as text.
    #[error("the payload is not UTF-8")]
    NotText,
    /// A broker may close the connection on such a topic or user property (MQTT 5 §1.5.4).
    #[error("a value from the payload contains a control character or a non-character")]
    ControlCharacter,
    /// The filter `unix_time` has failed.
    #[error("the value for `unix_time` is not a time between 1970 and 9999 in this unit")]
    NotUnixTime,
    /// The filter `strftime` has failed.
    #[error("the value for `strftime` is not a time like 2026-03-01T14:03:07Z")]
    NotTime,
    /// The filter `replace` has failed.
    #[error("`replace` would add more than 64 KiB")]
    TooLong,
    /// The result is not a valid topic.
    #[error(transparent)]
    Topic(#[from] InvalidTopic),
}

/// What a result is used for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RenderTarget {
    Topic,
    Header,
    Parameter,
}

impl Template {
    /// Parses a template for any text. It may be empty.
    ///
    /// # Errors
    ///
    /// Fails if `text` contains NUL, has an unmatched brace, or has an invalid placeholder. The
    /// error has the position in `text`.
    pub fn parse(text: &str) -> Result<Self, InvalidTemplate> {
        parse::template(text, &[])
    }

    /// Parses the template for a topic.
    ///
    /// # Errors
    ///
    /// Like [`Template::parse`]. Also fails if `text` is empty or contains a wildcard.
    pub fn parse_topic(text: &str) -> Result<Self, InvalidTemplate> {
        if text.is_empty() {
            return Err(InvalidTemplate {
                start: 0,
                end: 0,
                problem: TemplateProblem::Empty,
            });
        }
        parse::template(text, &['+', '#'])
    }

    /// A template whose result is always `text`.
    pub fn literal(text: &str) -> Self {
        Self {
            text: escape_braces(text),
            parts: vec![TemplatePart::Literal(text.to_owned())],
            is_path: false,
        }
    }

    /// A template that removes the first `strip` levels of a topic and puts `prefix` before the
    /// rest. Braces in `prefix` are literal text.
    ///
    /// # Errors
    ///
    /// Fails if `prefix` contains a wildcard or NUL, or if `strip` is more than a topic can have
    /// levels.
    pub fn replacing_prefix(strip: usize, prefix: &str) -> Result<Self, InvalidTemplate> {
        let rest = match strip {
            0 => "{topic}".to_owned(),
            levels => format!("{{topic[{levels}..]}}"),
        };
        Self::parse_topic(&(escape_braces(prefix) + &rest))
    }

    /// The same template for the path of a request or a file. Its [topic](Self::render_topic) is percent-encoded as far
    /// as needed, so a value may have any characters. A `/` in a header or in the payload begins no new level.
    #[must_use]
    pub const fn into_path(mut self) -> Self {
        self.is_path = true;
        self
    }

    /// The template as it was written.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// The result, if the template has no placeholders.
    pub fn constant(&self) -> Option<&str> {
        match self.parts.as_slice() {
            [] => Some(""),
            [TemplatePart::Literal(text)] => Some(text),
            _ => None,
        }
    }

    /// Whether all messages of one route and session have the same result.
    pub fn is_fixed(&self) -> bool {
        self.fields()
            .all(|field| matches!(field, TemplateField::Session | TemplateField::Route))
    }

    /// Like [`Template::is_fixed`], but the result may also change with the time of a message.
    pub fn is_fixed_except_for_time(&self) -> bool {
        use TemplateField::{Received, Route, Session, Time};
        self.fields()
            .all(|field| matches!(field, Session | Route | Received | Time))
    }

    /// Whether the result depends on more of a message than its topic.
    pub fn reads_message(&self) -> bool {
        self.fields().any(TemplateField::reads_message)
    }

    /// Whether different topics of these `filters` have different results, because the template leaves out no level
    /// in which they can differ.
    pub fn tells_apart(&self, filters: &[&TopicFilter]) -> bool {
        let ranges = self.fields().filter_map(|field| match field {
            TemplateField::Levels { from, to } => Some(*from..to.unwrap_or(usize::MAX)),
            _ => None,
        });
        let ranges: Vec<_> = ranges.collect();
        let depths = filters.iter().map(|filter| filter.levels().count());
        let ends = ranges.iter().map(|it| it.end).filter(|it| *it < usize::MAX);
        let deepest = depths.chain(ends).max().unwrap_or_default();
        let mut left_out =
            (0..=deepest).filter(|level| !ranges.iter().any(|it| it.contains(level)));
        left_out.all(|level| {
            let values = filters.iter().map(|filter| {
                let is_below_hash = filter.levels().take(level).any(|it| it == "#");
                filter.levels().nth(level).or(is_below_hash.then_some("#"))
            });
            let values: BTreeSet<_> = values.collect();
            values.len() == 1 && !matches!(values.first(), Some(Some("+" | "#")))
        })
    }

    /// The names of the headers that the template reads.
    pub fn header_names(&self) -> impl Iterator<Item = &str> {
        self.fields().filter_map(|field| match field {
            TemplateField::Header(name) => Some(name.as_str()),
            _ => None,
        })
    }

    /// Whether the result for `stored` has its time of arrival.
    pub fn shows_arrival(&self, stored: &StoredMessage) -> bool {
        self.fields().any(|field| match field {
            TemplateField::Received => true,
            TemplateField::Time => stored
                .own_time()
                .is_none_or(|own| own == stored.received.into()),
            _ => false,
        })
    }

    /// A template to show results with: it has `mask` in the place of each literal text.
    pub fn masked(&self, mask: &str) -> Self {
        let parts = self.parts.iter().map(|part| match part {
            TemplatePart::Literal(_) => TemplatePart::Literal(mask.to_owned()),
            TemplatePart::Placeholder(field, filters) => {
                let filters = filters.iter().map(|filter| filter.masked(mask));
                TemplatePart::Placeholder(field.clone(), filters.collect())
            }
        });
        Self {
            text: mask.to_owned(),
            parts: parts.collect(),
            is_path: self.is_path,
        }
    }

    /// The topic to publish to.
    ///
    /// # Errors
    ///
    /// A placeholder has no value, or the result is not a valid topic.
    pub fn render_topic(&self, context: &TemplateContext<'_>) -> Result<Topic, RenderError> {
        if self.is_path {
            return Ok(Topic::parse(&self.join_path(context)?)?);
        }
        if let Some((TemplateField::Levels { from: 0, to: None }, [])) = self.only_placeholder() {
            return Ok(context.topic.clone());
        }
        Ok(Topic::parse(&self.join(context, RenderTarget::Topic)?)?)
    }

    /// The value of a header. A missing header or JSON value is an empty text.
    ///
    /// # Errors
    ///
    /// The topic lacks a level, or the payload or a value is not what the template needs.
    pub fn render(&self, context: &TemplateContext<'_>) -> Result<String, RenderError> {
        self.join(context, RenderTarget::Header)
    }

    /// The value of a parameter of a transport. Unlike a header, it may be missing, binary, or have
    /// control characters.
    ///
    /// # Errors
    ///
    /// Like [`Template::render`].
    pub fn value(&self, context: &TemplateContext<'_>) -> Result<TemplateValue, RenderError> {
        Ok(match self.only_placeholder() {
            Some((TemplateField::Payload, [])) if context.stand_in.is_none() => {
                let payload = context.message.map(|it| it.message.payload.clone());
                TemplateValue::Payload(payload.unwrap_or_default())
            }
            Some((field, filters)) => field
                .filtered(filters, context)?
                .map_or(TemplateValue::Missing, |text| {
                    TemplateValue::Text(text.into_owned())
                }),
            None => TemplateValue::Text(self.join(context, RenderTarget::Parameter)?),
        })
    }

    fn join(
        &self,
        context: &TemplateContext<'_>,
        target: RenderTarget,
    ) -> Result<String, RenderError> {
        let mut out = String::with_capacity(self.text.len() + context.topic.as_str().len());
        for part in &self.parts {
            match part {
                TemplatePart::Literal(text) => out.push_str(text),
                TemplatePart::Placeholder(field, filters) => {
                    let text = field.filtered(filters, context)?;
                    if text.is_none() && target == RenderTarget::Topic {
                        return Err(RenderError::MissingValue);
                    }
                    let text = text.unwrap_or_default();
                    if target != RenderTarget::Parameter
                        && field.reads_payload()
                        && text.contains(is_unfit_for_mqtt)
                    {
                        return Err(RenderError::ControlCharacter);
                    }
                    out.push_str(&text);
                }
            }
        }
        Ok(out)
    }

    fn join_path(&self, context: &TemplateContext<'_>) -> Result<String, RenderError> {
        let mut out = String::with_capacity(self.text.len() + context.topic.as_str().len());
        for part in &self.parts {
            let (text, has_levels) = match part {
                TemplatePart::Literal(text) => (text.into(), true),
                TemplatePart::Placeholder(field, filters) => {
                    let text = field
                        .filtered(filters, context)?
                        .ok_or(RenderError::MissingValue)?;
                    let has_levels =
                        !field.reads_message() || filters.iter().any(|it| it.makes_levels(&text));
                    (text, has_levels)
                }
            };
            for c in text.chars() {
                if matches!(c, '%' | '+' | '#') || (c == '/' && !has_levels) || is_unfit_for_mqtt(c)
                {
                    push_percent_encoded(&mut out, c);
                } else {
                    out.push(c);
                }
            }
        }
        Ok(out)
    }

    fn fields(&self) -> impl Iterator<Item = &TemplateField> {
        self.parts.iter().filter_map(|part| match part {
            TemplatePart::Literal(_) => None,
            TemplatePart::Placeholder(field, _) => Some(field),
        })
    }

    fn only_placeholder(&self) -> Option<(&TemplateField, &[TemplateFilter])> {
        match self.parts.as_slice() {
            [TemplatePart::Placeholder(field, filters)] => Some((field, filters)),
            _ => None,
        }
    }
}

impl fmt::Display for Template {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl<'a> TemplateContext<'a> {
    /// The values of a message of `route`.
    pub const fn of(stored: &'a StoredMessage, route: &'a Name) -> Self {
        Self {
            message: Some(stored),
            received: stored.received,
            ..Self::example(&stored.message.topic, &stored.session, route)
        }
    }

    /// For a check that knows only a topic. The message has no headers and no JSON values, its payload
    /// is empty, and its id and its times are zero.
    pub const fn example(topic: &'a Topic, session: &'a Name, route: &'a Name) -> Self {
        Self {
            topic,
            session,
            route,
            message: None,
            received: Timestamp::from_millis(0),
            stand_in: None,
        }
    }

    /// The message has arrived at `time`, although the clock has shown another one.
    #[must_use]
    pub const fn received_at(mut self, time: Timestamp) -> Self {
        self.received = time;
        self
    }

    /// Each placeholder that [reads the message](Template::reads_message) gives `text`.
    pub const fn with_stand_in(mut self, text: &'a str) -> Self {
        self.stand_in = Some(text);
        self
    }
}

impl TemplateValue {
    /// The bytes; none if the value is missing.
    pub fn as_bytes(&self) -> &[u8] {
        match self {
            Self::Missing => &[],
            Self::Text(text) => text.as_bytes(),
            Self::Payload(bytes) => bytes,
        }
    }
}

impl From<&str> for TemplateValue {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

impl TemplateField {
    const fn reads_message(&self) -> bool {
        !matches!(self, Self::Levels { .. } | Self::Session | Self::Route)
    }

    const fn reads_payload(&self) -> bool {
        matches!(self, Self::Json(_) | Self::JsonSource(_) | Self::Payload)
    }

    fn filtered<'a>(
        &self,
        filters: &'a [TemplateFilter],
        context: &TemplateContext<'a>,
    ) -> Result<Option<Cow<'a, str>>, RenderError> {
        if let Some(text) = context.stand_in.filter(|_| self.reads_message()) {
            return Ok(Some(text.into()));
        }
        let is_example = context.message.is_none();
        let filters = filters.iter();
        filters.fold(self.read(context), |value, filter| {
            filter.apply(value, is_example)
        })
    }

    fn read<'a>(&self, context: &TemplateContext<'a>) -> Result<Option<Cow<'a, str>>, RenderError> {
        let stored = context.message;
        let payload = stored.map(|stored| &*stored.message.payload);
        let json = |path: &JsonPath| payload.map_or(Ok(None), |json| path.find(json));
        Ok(match self {
            Self::Levels { from, to } => Some(levels(context.topic.as_str(), *from, *to)?.into()),
            Self::Session => Some(context.session.as_str().into()),
            Self::Route => Some(context.route.as_str().into()),
            Self::Header(wanted) => stored.and_then(|stored| {
                let mut headers = stored.message.properties.user_properties.iter();
                let (_, value) = headers.find(|(name, _)| name.eq_ignore_ascii_case(wanted))?;
                Some(value.into())
            }),
            Self::Json(path) => json(path)?.map(crate::JsonText::to_text).transpose()?,
            Self::JsonSource(path) => Some(json(path)?.map_or("null", |it| it.as_json()).into()),
            Self::Payload => {
                let text = std::str::from_utf8(payload.unwrap_or_default());
                Some(text.map_err(|_| RenderError::NotText)?.into())
            }
            Self::Id => {
                let id = stored.map_or(MessageId::from_bytes([0; 16]), |stored| stored.id);
                Some(id.to_string().into())
            }
            Self::Received | Self::Time => {
                // The step `time` may have named the time of arrival as the own one.
                let own =
                    stored.and_then(|it| it.own_time().filter(|own| *own != it.received.into()));
                let own = own.filter(|_| *self == Self::Time);
                Some(own.unwrap_or(context.received.into()).to_string().into())
            }
        })
    }
}

fn escape_braces(text: &str) -> String {
    text.replace('{', "{{").replace('}', "}}")
}

/// The levels of `topic` from `from` up to but not including `to`; an error if one of them is
/// missing.
fn levels(topic: &str, from: usize, to: Option<usize>) -> Result<&str, RenderError> {
    let missing = || RenderError::MissingLevel {
        need: to.unwrap_or(from + 1),
        have: topic.split('/').count(),
    };
    // The byte at which a level begins; for the level after the last slash, one byte past that
    // slash.
    let begin = |level: usize| match level.checked_sub(1) {
        None => Some(0),
        Some(slash) => topic.match_indices('/').nth(slash).map(|(at, _)| at + 1),
    };
    let start = begin(from).ok_or_else(missing)?;
    let end = match to {
        None => topic.len(),
        Some(to) => match begin(to) {
            Some(next) => next - 1,
            // The range may end with the topic.
            None if topic.split('/').count() == to => topic.len(),
            None => return Err(missing()),
        },
    };
    topic.get(start..end).ok_or_else(missing)
}

#[cfg(test)]
mod tests;
