//! Topic templates: a binding uses one to compute the topic to publish to.

mod parse;
mod shape;
mod text;

use std::fmt;

use crate::{InvalidTopic, Name, Topic};

pub use shape::TopicShape;
pub use text::TextTemplate;

/// A parsed template such as `plants/7/{topic}`.
///
/// | placeholder | stands for |
/// |---|---|
/// | `{topic}` | the topic of the received message |
/// | `{topic[1]}` | its second level: levels are counted from 0, as in a Rust slice |
/// | `{topic[2..]}` | all levels from the third on: strips two levels |
/// | `{topic[..2]}`, `{topic[1..3]}` | the first two; the second and the third |
/// | `{session}`, `{route}` | the names of the source session and of the route |
/// | `{{`, `}}` | a brace |
///
/// ```
/// use bridge_core::{Name, TemplateContext, Topic, TopicTemplate};
///
/// let template = TopicTemplate::parse("plants/{session}/{topic[1..]}")?;
/// let topic = template.render(&TemplateContext {
///     topic: &Topic::parse("sensors/boiler/1")?,
///     session: &Name::parse("plant")?,
///     route: &Name::parse("telemetry")?,
/// })?;
/// assert_eq!(topic.as_str(), "plants/plant/boiler/1");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicTemplate {
    text: String,
    parts: Vec<TemplatePart>,
}

/// A piece of a template.
#[derive(Debug, Clone, PartialEq, Eq)]
enum TemplatePart {
    /// Literal text.
    Literal(String),
    /// Levels of the topic, from `from` up to but not including `to`; without `to`, up to the end.
    Levels { from: usize, to: Option<usize> },
    /// The name of the source session.
    Session,
    /// The name of the route.
    Route,
}

/// Why a text is not a topic template, and the position of the error.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{problem}")]
pub struct InvalidTemplate {
    /// The first byte of the error.
    pub start: usize,
    /// The byte after the error.
    pub end: usize,
    /// The kind of error.
    pub problem: TemplateProblem,
}

/// What is wrong with a template.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TemplateProblem {
    /// The text is empty, and a topic needs at least one character.
    #[error("a topic template must not be empty")]
    Empty,
    /// A `{` without its `}`.
    #[error("`{{` without a closing `}}`; for a literal brace write `{{{{`")]
    Unclosed,
    /// A `}` without its `{`.
    #[error("`}}` without an opening `{{`; for a literal brace write `}}}}`")]
    Unopened,
    /// A placeholder with an unknown name.
    #[error(
        "unknown placeholder `{{{0}}}`; the placeholders are {{topic}}, {{topic[1]}}, \
         {{topic[2..]}}, {{session}} and {{route}}"
    )]
    Unknown(String),
    /// The text between `[` and `]` is not an index or a range.
    #[error("`[{0}]` selects no levels: write [1], [2..], [..2] or [1..3], counted from 0")]
    Range(String),
    /// A range that contains no level.
    #[error("`[{0}]` is an empty range: its end must be greater than its start")]
    EmptyRange(String),
    /// MQTT 5 §3.3.2.1: a topic to publish to contains no wildcards.
    #[error("a topic to publish to must not contain the wildcard `{0}`")]
    Wildcard(char),
    /// MQTT 5 §4.7.3.
    #[error("a topic must not contain the character NUL")]
    Nul,
}

/// The values that a template can use.
#[derive(Debug, Clone, Copy)]
pub struct TemplateContext<'a> {
    /// The topic with which the message arrived.
    pub topic: &'a Topic,
    /// The session that received the message.
    pub session: &'a Name,
    /// The route of the message.
    pub route: &'a Name,
}

/// Why a template cannot produce a topic for a message.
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
    /// The result is not a valid topic.
    #[error(transparent)]
    Topic(#[from] InvalidTopic),
}

impl TopicTemplate {
    /// Parses and checks a template.
    ///
    /// # Errors
    ///
    /// Fails if `text` is empty, contains a wildcard or NUL, has an unmatched brace, or has an
    /// invalid placeholder. The error has the position in `text`.
    pub fn parse(text: &str) -> Result<Self, InvalidTemplate> {
        Ok(Self {
            text: text.to_owned(),
            parts: parse::parts(text, &['+', '#'], parse::placeholder)?,
        })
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
        let prefix = prefix.replace('{', "{{").replace('}', "}}");
        Self::parse(&format!("{prefix}{rest}"))
    }

    /// The template as it was written.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// The topic to publish to.
    ///
    /// # Errors
    ///
    /// Returns [`RenderError::MissingLevel`] if the topic of the message has fewer levels than the
    /// template needs, or [`RenderError::Topic`] if the result is not a valid topic.
    pub fn render(&self, context: &TemplateContext<'_>) -> Result<Topic, RenderError> {
        if let [TemplatePart::Levels { from: 0, to: None }] = self.parts[..] {
            return Ok(context.topic.clone());
        }
        let topic = context.topic.as_str();
        let mut out = String::with_capacity(self.text.len() + topic.len());
        for part in &self.parts {
            out.push_str(part.render(context)?);
        }
        Ok(Topic::parse(&out)?)
    }
}

impl TemplatePart {
    fn render<'a>(&'a self, context: &TemplateContext<'a>) -> Result<&'a str, RenderError> {
        Ok(match self {
            Self::Literal(text) => text,
            Self::Levels { from, to } => levels(context.topic.as_str(), *from, *to)?,
            Self::Session => context.session.as_str(),
            Self::Route => context.route.as_str(),
        })
    }
}

impl fmt::Display for TopicTemplate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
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
