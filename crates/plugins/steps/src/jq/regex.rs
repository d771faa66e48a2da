//! Regular expressions, for `test`, `capture`, `sub` and the like.
//!
//! A search takes at most the length of the text times the size of the compiled pattern. Both may
//! come from the payload, so each search pays for that worst case. Only a pattern that cannot look far
//! beyond its match pays once for all its matches.

use std::mem::take;

use jaq_core::{Cv, ValR, ValT as _};
use jaq_json::Val;
use regex_lite::{Match, Regex, RegexBuilder};

use super::value::{Metered, MeteredJq, error};
use crate::failure::Failure;
use crate::guard::{charge, stop};

/// The memory of one state of a compiled pattern.
const STATE_BYTES: usize = 32;
const MAX_STATES: usize = 2048;

/// What a search returns.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SearchParts {
    /// An array of groups for each match.
    Matches,
    /// The strings between the matches.
    Gaps,
    /// Those strings, and for each match an object of its named groups.
    Both,
}

/// Searches the input. The arguments are the pattern and its flags.
pub(super) fn search((mut context, input): Cv<'_, MeteredJq>, parts: SearchParts) -> ValR<Metered> {
    let (flags, pattern) = (context.pop_var(), context.pop_var());
    let (text, pattern) = (input.as_str()?, pattern.as_str()?);
    let flags = if matches!(flags.0, Val::Null) {
        ""
    } else {
        flags.as_str()?
    };
    charge(pattern.len().saturating_add(flags.len()).saturating_mul(4));
    check_text(text, pattern, flags);
    let (regex, cost) = compile(pattern, flags)?;
    let (is_global, skips_empty) = (flags.contains('g'), flags.contains('n'));
    let mut found = Vec::new();
    let keep_gap = |found: &mut Vec<_>, range| {
        let gap = text.get(range).filter(|_| parts != SearchParts::Matches);
        found.extend(gap.map(Metered::text));
    };
    let mut matches = regex.captures_iter(text);
    let (mut searched, mut gap_start, mut is_first) = (0, 0, true);
    let (ends_near, mut characters) = (ends_near_its_match(pattern), 0);
    charge(cost.saturating_mul(text.len()));
    loop {
        let is_paid = ends_near || take(&mut is_first);
        charge(cost.saturating_mul(
            8 + if is_paid {
                pattern.len()
            } else {
                text.len() - searched
            },
        ));
        let Some(groups) = matches.next() else { break };
        let Some(whole) = groups.get(0) else { break };
        let before = (searched, characters);
        characters += text
            .get(searched..whole.end())
            .map_or(0, |it| it.chars().count());
        searched = whole.end();
        if skips_empty && whole.is_empty() {
            continue;
        }
        keep_gap(&mut found, gap_start..whole.start());
        gap_start = whole.end();
        if parts == SearchParts::Both {
            let field = |name| {
                (
                    Metered::text(name),
                    groups
                        .name(name)
                        .map_or(Metered(Val::Null), |it| Metered::text(it.as_str())),
                )
            };
            found.push(Metered::from_map(
                regex.capture_names().flatten().map(field),
            )?);
        } else if parts == SearchParts::Matches {
            let groups = groups.iter().zip(regex.capture_names());
            let groups = groups.enumerate().map(|(index, (group, name))| {
                describe(text, before, group, (index > 0).then_some(name))
            });
            found.push(groups.collect::<ValR<Metered>>()?);
        }
        if !is_global {
            break;
        }
    }
    keep_gap(&mut found, gap_start..text.len());
    Ok(found.into_iter().collect())
}

/// The pattern, and the fuel that it needs for one byte of text.
fn compile(pattern: &str, flags: &str) -> ValR<(Regex, usize), Metered> {
    if !flags.chars().all(|flag| "ginpsx".contains(flag)) {
        return Err(error(
            "the flags of a regular expression are g, i, n, p, s and x",
        ));
    }
    // The library does not tell the size of a pattern, so find the smallest limit that fits.
    let mut states = 16;
    loop {
        charge(pattern.len().saturating_mul(40).saturating_add(10 * states));
        let regex = RegexBuilder::new(pattern)
            .case_insensitive(flags.contains('i'))
            .dot_matches_new_line(flags.contains('p'))
            .ignore_whitespace(flags.contains('x'))
            .size_limit(states * STATE_BYTES)
            .build();
        match regex {
            Ok(regex) => {
                let cost = states * (1 + regex.captures_len() / 4);
                return Ok((regex, cost));
            }
            Err(_) if states < MAX_STATES => states *= 2,
            Err(invalid) => return Err(error(format_args!("invalid regex: {invalid}"))),
        }
    }
}

/// Whether a search ends within the length of the pattern behind its match. That is so if the pattern
/// repeats nothing, except for one character at its end.
fn ends_near_its_match(pattern: &str) -> bool {
    let pattern = pattern.trim_end_matches(')');
    let start = pattern
        .strip_suffix(['+', '*'])
        .filter(|it| !it.ends_with(')'));
    !start.unwrap_or(pattern).contains(['*', '+', '{'])
}

/// Stops if the library would treat `text` or `pattern` in another way than jq.
fn check_text(text: &str, pattern: &str, flags: &str) {
    let uses = |classes: &[&str]| classes.iter().any(|class| pattern.contains(class));
    let has = |text: &str, is_wanted: fn(char) -> bool| {
        charge(text.len() / 2);
        text.chars().any(|it| !it.is_ascii() && is_wanted(it))
    };
    let mut inline_flags = pattern
        .split("(?")
        .skip(1)
        .flat_map(|rest| rest.chars().take_while(char::is_ascii_lowercase));
    let ignores_case = flags.contains('i') || inline_flags.any(|flag| flag == 'i');
    let is_in_word = |it: char| it.is_alphanumeric() || ('\u{300}'..='\u{36f}').contains(&it);
    if (uses(&[r"\w", r"\W", r"\b", r"\B"]) && has(text, is_in_word))
        || (uses(&[r"\d", r"\D"]) && has(text, |it| it.is_numeric() && it > '\u{ff}'))
        || (uses(&[r"\s", r"\S"]) && has(text, char::is_whitespace))
        || (uses(&["[:"]) && !text.is_ascii())
        || (ignores_case
            && (has(pattern, char::is_alphabetic) || (uses(&[r"\x", r"\u"]) && !text.is_ascii())))
    {
        stop(Failure::NotAscii);
    }
    // In jq, `$` also matches before a final line break.
    if text.ends_with('\n') && pattern.replace(r"\$", "").contains('$') {
        stop(Failure::FinalLineBreak);
    }
    let unescaped = pattern
        .replace(r"\\", "__")
        .replace(r"\+", "_")
        .replace(r"\*", "_")
        .replace(r"\?", "_");
    if [r"\<", r"\>", "++", "*+", "?+"]
        .iter()
        .any(|it| unescaped.contains(it))
    {
        stop(Failure::OtherMeaning);
    }
}

/// A group of a match, as `match` gives it. Positions count characters; `before` is an earlier position
/// in bytes and in characters. Only the whole match has no `name`.
#[expect(
    clippy::option_option,
    reason = "the whole match has no name, and the name of a group may be null"
)]
fn describe(
    text: &str,
    before: (usize, usize),
    group: Option<Match<'_>>,
    name: Option<Option<&str>>,
) -> ValR<Metered> {
    let null = || Metered(Val::Null);
    let fields = match group {
        Some(group) => {
            charge(group.end().saturating_sub(before.0) / 32);
            let skipped = text.get(before.0..group.start()).unwrap_or_default();
            [
                ("offset", (before.1 + skipped.chars().count()).into()),
                ("length", group.as_str().chars().count().into()),
                ("string", Metered::text(group.as_str())),
            ]
        }
        None => [
            ("offset", (-1_isize).into()),
            ("string", null()),
            ("length", 0_usize.into()),
        ],
    };
    let name = name.map(|name| ("name", name.map_or_else(null, Metered::text)));
    let fields = fields.into_iter().chain(name);
    Metered::from_map(fields.map(|(name, value)| (Metered(Val::utf8_str(name)), value)))
}
