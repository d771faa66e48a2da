//! Templates for texts that are not topics, such as the value of a header.

use std::fmt;

use super::{InvalidTemplate, RenderError, TemplateContext, TemplatePart, TemplateProblem, parse};
use crate::UserProperties;

/// A template for any text. It has the placeholders of a [`TopicTemplate`](super::TopicTemplate),
/// and `{header[name]}`: the first user property with this name, in upper or lower case, or nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TextTemplate(Vec<TextPart>);

#[derive(Debug, Clone, PartialEq, Eq)]
enum TextPart {
    Common(TemplatePart),
    Header(String),
}

impl From<TemplatePart> for TextPart {
    fn from(part: TemplatePart) -> Self {
        Self::Common(part)
    }
}

impl TextTemplate {
    /// Parses and checks a template. It may be empty.
    ///
    /// # Errors
    ///
    /// Fails if `text` contains NUL, has an unmatched brace, or has an invalid placeholder. The
    /// error has the position in `text`.
    pub fn parse(text: &str) -> Result<Self, InvalidTemplate> {
        if text.is_empty() {
            return Ok(Self(Vec::new()));
        }
        parse::parts(text, &[], placeholder).map(Self)
    }

    /// The text, if the template has no placeholders.
    pub fn constant(&self) -> Option<&str> {
        match self.0.as_slice() {
            [] => Some(""),
            [TextPart::Common(TemplatePart::Literal(text))] => Some(text),
            _ => None,
        }
    }

    /// The text for a message that has arrived with the user properties `headers`.
    ///
    /// # Errors
    ///
    /// Returns [`RenderError::MissingLevel`] if the topic of the message has fewer levels than the
    /// template needs. A missing header is not an error: it is rendered as an empty text.
    pub fn render(
        &self,
        context: &TemplateContext<'_>,
        headers: &UserProperties,
    ) -> Result<String, RenderError> {
        let parts = self.0.iter().map(|part| match part {
            TextPart::Common(part) => part.render(context),
            TextPart::Header(wanted) => {
                let found = headers
                    .iter()
                    .find(|(name, _)| name.eq_ignore_ascii_case(wanted));
                Ok(found.map_or("", |(_, value)| value))
            }
        });
        parts.collect()
    }

    /// The same template with `mask` in the place of each literal text, which may be a secret.
    pub fn masked(&self, mask: &str) -> Self {
        let parts = self.0.iter().map(|part| match part {
            TextPart::Common(TemplatePart::Literal(_)) => {
                TemplatePart::Literal(mask.to_owned()).into()
            }
            placeholder => placeholder.clone(),
        });
        Self(parts.collect())
    }
}

impl fmt::Display for TextTemplate {
    /// A text that [`TextTemplate::parse`] turns into the same template.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use TemplatePart::{Levels, Literal, Route, Session};
        self.0.iter().try_for_each(|part| match part {
            TextPart::Common(Literal(text)) => {
                f.write_str(&text.replace('{', "{{").replace('}', "}}"))
            }
            TextPart::Common(Levels { from, to }) => {
                let to = to.map(|to| to.to_string()).unwrap_or_default();
                write!(f, "{{topic[{from}..{to}]}}")
            }
            TextPart::Common(Session) => f.write_str("{session}"),
            TextPart::Common(Route) => f.write_str("{route}"),
            TextPart::Header(name) => write!(f, "{{header[{name}]}}"),
        })
    }
}

fn placeholder(inner: &str) -> Result<TextPart, TemplateProblem> {
    match inner
        .strip_prefix("header[")
        .and_then(|rest| rest.strip_suffix(']'))
    {
        Some(name) if !name.is_empty() => Ok(TextPart::Header(name.to_owned())),
        _ => parse::placeholder(inner).map(TextPart::Common),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_template_is_shown_as_a_text_that_means_the_same() {
        let text = "{{a}} {topic}{topic[1]}{topic[..2]}{session}{route}{header[x]}";
        let template = TextTemplate::parse(text).unwrap();
        assert_eq!(TextTemplate::parse(&template.to_string()), Ok(template));
    }

    #[test]
    fn a_text_may_contain_wildcards_levels_and_headers() {
        let name = "plant".parse().unwrap();
        let context = TemplateContext {
            topic: &"a/b".parse().unwrap(),
            session: &name,
            route: &name,
        };
        let headers = UserProperties::from_iter([("Unit", "K")]);
        let render = |text| {
            TextTemplate::parse(text)
                .unwrap()
                .render(&context, &headers)
        };
        assert_eq!(render("ld+json #{topic[1]}").unwrap(), "ld+json #b");
        assert_eq!(render("{header[unit]}-{header[none]}").unwrap(), "K-");
        assert_eq!(render("").unwrap(), "");
        assert!(render("{topic[2]}").is_err());
        assert!(TextTemplate::parse("{header[]}").is_err());
    }
}
