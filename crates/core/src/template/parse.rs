//! Parses the text of a template into its parts.

use super::{Template, TemplateField, TemplateFilter, TemplatePart};
use crate::{InvalidJsonPath, JsonPath};

/// The largest bound of a range: a topic of 65,535 bytes has at most 65,536 levels.
const MAX_LEVEL: usize = 65_536;

/// Why a text is not a template, and the position of the error.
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
    #[error("unknown placeholder `{{{0}}}`")]
    Unknown(String),
    /// The text after `|` is not a filter with its arguments.
    #[error(
        "this is not a filter; the filters are replace('/', '.'), dotted, default('text'), tojson, \
         strftime('%Y-%m-%d'), and unix_time('ms') with 's', 'ms', 'us' or 'ns'"
    )]
    Filter,
    /// The path of a field of the payload is wrong.
    #[error(transparent)]
    Path(#[from] InvalidJsonPath),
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

/// Parses `text`. Adjacent literals are joined, and must not contain `wildcards`.
pub(super) fn template(text: &str, wildcards: &[char]) -> Result<Template, InvalidTemplate> {
    let mut parts = Vec::new();
    let mut literal = String::new();
    let mut rest = text;
    // `rest` is always a suffix of `text`.
    let offset = |rest: &str| text.len() - rest.len();
    let wrong = |start: usize, length: usize, problem: TemplateProblem| InvalidTemplate {
        start,
        end: start + length,
        problem,
    };
    if let Some(at) = text.find('\0') {
        return Err(wrong(at, 1, TemplateProblem::Nul));
    }
    while let Some(c) = rest.chars().next() {
        let at = offset(rest);
        if let Some(after) = rest.strip_prefix("{{") {
            literal.push('{');
            rest = after;
        } else if let Some(after) = rest.strip_prefix("}}") {
            literal.push('}');
            rest = after;
        } else if let Some(after) = rest.strip_prefix('{') {
            let Some((inner, _)) = after.split_once('}') else {
                return Err(wrong(at, rest.len(), TemplateProblem::Unclosed));
            };
            if !literal.is_empty() {
                parts.push(TemplatePart::Literal(std::mem::take(&mut literal)));
            }
            let (part, after) =
                placeholder(inner, after, wildcards).map_err(|p| wrong(at, inner.len() + 2, p))?;
            parts.push(part);
            rest = after;
        } else {
            match c {
                '}' => return Err(wrong(at, 1, TemplateProblem::Unopened)),
                _ if wildcards.contains(&c) => {
                    return Err(wrong(at, 1, TemplateProblem::Wildcard(c)));
                }
                _ => literal.push(c),
            }
            rest = rest.get(c.len_utf8()..).unwrap_or_default();
        }
    }
    if !literal.is_empty() {
        parts.push(TemplatePart::Literal(literal));
    }
    Ok(Template {
        text: text.to_owned(),
        parts,
        is_path: false,
    })
}

/// Parses the placeholder at the beginning of `text`, which follows a `{`, and returns the rest.
/// `inner` is `text` up to the first `}`; only a quoted text may contain that brace.
fn placeholder<'a>(
    inner: &str,
    text: &'a str,
    wildcards: &[char],
) -> Result<(TemplatePart, &'a str), TemplateProblem> {
    let (mut field, mut rest) = first_field(inner, text)?;
    let mut filters = Vec::new();
    while let Some(after) = rest.strip_prefix('|') {
        let (filter, after) = filter(after.trim_start()).ok_or(TemplateProblem::Filter)?;
        if let Some(wildcard) = filter.literal().chars().find(|c| wildcards.contains(c)) {
            return Err(TemplateProblem::Wildcard(wildcard));
        }
        match (&field, filter) {
            (TemplateField::Json(path), TemplateFilter::ToJson) if filters.is_empty() => {
                field = TemplateField::JsonSource(path.clone());
            }
            (_, filter) => filters.push(filter),
        }
        rest = after.trim_start();
    }
    let rest = rest.strip_prefix('}').ok_or(TemplateProblem::Filter)?;
    Ok((TemplatePart::Placeholder(field, filters), rest))
}

/// Parses what a placeholder reads, and returns the rest.
fn first_field<'a>(
    inner: &str,
    text: &'a str,
) -> Result<(TemplateField, &'a str), TemplateProblem> {
    if inner.trim_start().starts_with('.') {
        let (path, rest) = JsonPath::parse_prefix(text.trim_start())?;
        let rest = Some(rest.trim_start()).filter(|rest| rest.starts_with(['|', '}']));
        return Ok((
            TemplateField::Json(path),
            rest.ok_or(InvalidJsonPath::Syntax)?,
        ));
    }
    // The name of a header may contain `|`.
    let mut names = inner
        .match_indices('|')
        .filter_map(|(at, _)| inner.get(..at));
    let name = names.find(|name| !name.contains('[') || name.trim_end().ends_with(']'));
    let name = name.unwrap_or(inner);
    Ok((
        field(name.trim())?,
        text.get(name.len()..).unwrap_or_default(),
    ))
}

fn field(text: &str) -> Result<TemplateField, TemplateProblem> {
    let selected = text.strip_suffix(']').and_then(|text| text.split_once('['));
    Ok(match (text, selected) {
        ("topic", _) => TemplateField::Levels { from: 0, to: None },
        ("session", _) => TemplateField::Session,
        ("route", _) => TemplateField::Route,
        ("payload", _) => TemplateField::Payload,
        ("id", _) => TemplateField::Id,
        ("received", _) => TemplateField::Received,
        ("time", _) => TemplateField::Time,
        (_, Some(("topic", selector))) => range(selector)?,
        (_, Some(("header", name))) if !name.is_empty() => TemplateField::Header(name.to_owned()),
        _ => return Err(TemplateProblem::Unknown(text.to_owned())),
    })
}

/// Parses the filter at the beginning of `text`, and returns the rest.
fn filter(text: &str) -> Option<(TemplateFilter, &str)> {
    let (name, mut rest) = text.split_at_checked(text.find(['(', '|', '}', ' '])?)?;
    let mut arguments = Vec::new();
    let mut separator = '(';
    while let Some(after) = rest.strip_prefix(separator) {
        let after = after.trim_start();
        let quote = after.chars().next().filter(|c| matches!(c, '\'' | '"'))?;
        let (argument, after) = after.strip_prefix(quote)?.split_once(quote)?;
        arguments.push(argument);
        (rest, separator) = (after.trim_start(), ',');
    }
    if !arguments.is_empty() {
        rest = rest.strip_prefix(')')?;
    }
    Some((TemplateFilter::of(name, &arguments)?, rest))
}

/// Parses the text between `[` and `]`.
fn range(selector: &str) -> Result<TemplateField, TemplateProblem> {
    let bound = |digits: &str| {
        // Only digits: `parse` alone would also accept a sign.
        let plain = !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit());
        let number = digits.parse().ok().filter(|n| *n <= MAX_LEVEL);
        number
            .filter(|_| plain)
            .ok_or_else(|| TemplateProblem::Range(selector.to_owned()))
    };
    let (from, to) = match selector.split_once("..") {
        None => {
            let level = bound(selector)?;
            (level, Some(level + 1))
        }
        Some(("", "")) => (0, None),
        Some((from, "")) => (bound(from)?, None),
        Some(("", to)) => (0, Some(bound(to)?)),
        Some((from, to)) => (bound(from)?, Some(bound(to)?)),
    };
    match to {
        Some(to) if to <= from => Err(TemplateProblem::EmptyRange(selector.to_owned())),
        _ => Ok(TemplateField::Levels { from, to }),
    }
}
