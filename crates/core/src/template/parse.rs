//! Parses the text of a template into its parts.

use super::{InvalidTemplate, TemplatePart, TemplateProblem};

/// The largest bound of a range: a topic of 65,535 bytes has at most 65,536 levels.
const MAX_LEVEL: usize = 65_536;

/// The parts of `text`. Adjacent literals are joined, and must not contain `wildcards`.
pub(super) fn parts<P: From<TemplatePart>>(
    text: &str,
    wildcards: &[char],
    placeholder: fn(&str) -> Result<P, TemplateProblem>,
) -> Result<Vec<P>, InvalidTemplate> {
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
    if text.is_empty() {
        return Err(wrong(0, 0, TemplateProblem::Empty));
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
            let Some((inner, after)) = after.split_once('}') else {
                return Err(wrong(at, rest.len(), TemplateProblem::Unclosed));
            };
            if !literal.is_empty() {
                parts.push(TemplatePart::Literal(std::mem::take(&mut literal)).into());
            }
            parts.push(placeholder(inner).map_err(|p| wrong(at, inner.len() + 2, p))?);
            rest = after;
        } else {
            match c {
                '}' => return Err(wrong(at, 1, TemplateProblem::Unopened)),
                _ if wildcards.contains(&c) => {
                    return Err(wrong(at, 1, TemplateProblem::Wildcard(c)));
                }
                '\0' => return Err(wrong(at, 1, TemplateProblem::Nul)),
                _ => literal.push(c),
            }
            rest = rest.get(c.len_utf8()..).unwrap_or_default();
        }
    }
    if !literal.is_empty() {
        parts.push(TemplatePart::Literal(literal).into());
    }
    Ok(parts)
}

/// Parses the text between `{` and `}`.
pub(super) fn placeholder(inner: &str) -> Result<TemplatePart, TemplateProblem> {
    let unknown = || TemplateProblem::Unknown(inner.to_owned());
    match inner {
        "topic" => Ok(TemplatePart::Levels { from: 0, to: None }),
        "session" => Ok(TemplatePart::Session),
        "route" => Ok(TemplatePart::Route),
        _ => {
            let selector = inner.strip_prefix("topic").ok_or_else(unknown)?;
            let selector = selector.strip_prefix('[').ok_or_else(unknown)?;
            range(selector.strip_suffix(']').ok_or_else(unknown)?)
        }
    }
}

/// Parses the text between `[` and `]`.
fn range(selector: &str) -> Result<TemplatePart, TemplateProblem> {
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
        _ => Ok(TemplatePart::Levels { from, to }),
    }
}
