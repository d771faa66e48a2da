//! Regular expressions, for `test`, `capture`, `sub` and the like.
//!
//! A search takes at most the length of the text times the size of the compiled pattern. Both may
//! come from the payload, so each search pays for that worst case.

use jaq_core::{Cv, ValR, ValT as _};
use regex_lite::{Match, Regex, RegexBuilder};

use super::value::{Metered, MeteredJq, error};
use crate::guard::charge;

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
    Both,
}

/// Searches the input. The arguments are the pattern and its flags.
pub(super) fn search((mut context, input): Cv<'_, MeteredJq>, parts: SearchParts) -> ValR<Metered> {
    let (flags, pattern) = (context.pop_var(), context.pop_var());
    let (text, flags) = (input.as_str()?, flags.as_str()?);
    let (regex, cost) = compile(pattern.as_str()?, flags)?;
    let (is_global, skips_empty) = (flags.contains('g'), flags.contains('n'));
    let mut found = Vec::new();
    let keep_gap = |found: &mut Vec<_>, range| {
        let gap = text.get(range).filter(|_| parts != SearchParts::Matches);
        found.extend(gap.map(Metered::text));
    };
    let mut matches = regex.captures_iter(text);
    let (mut searched, mut gap_start) = (0, 0);
    loop {
        charge(cost.saturating_mul(text.len() - searched + 8));
        let Some(groups) = matches.next() else { break };
        let Some(whole) = groups.get(0) else { break };
        searched = whole.end();
        if skips_empty && whole.is_empty() {
            continue;
        }
        keep_gap(&mut found, gap_start..whole.start());
        gap_start = whole.end();
        if parts != SearchParts::Gaps {
            let groups = groups.iter().zip(regex.capture_names());
            let groups = groups.filter_map(|(group, name)| Some(describe(text, group?, name)));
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
    if !flags.chars().all(|flag| "gimnsx".contains(flag)) {
        return Err(error(
            "the flags of a regular expression are g, i, m, n, s and x",
        ));
    }
    // The library does not tell the size of a pattern, so find the smallest limit that fits.
    let mut states = 16;
    loop {
        charge(pattern.len().saturating_mul(40).saturating_add(10 * states));
        let regex = RegexBuilder::new(pattern)
            .case_insensitive(flags.contains('i'))
            .multi_line(flags.contains('m'))
            .dot_matches_new_line(flags.contains('s'))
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

/// A group of a match, as `match` gives it. Positions count characters.
fn describe(text: &str, group: Match<'_>, name: Option<&str>) -> ValR<Metered> {
    charge(group.end() / 32);
    let before = text.get(..group.start()).unwrap_or_default();
    let fields = [
        ("offset", before.chars().count().into()),
        ("length", group.as_str().chars().count().into()),
        ("string", Metered::text(group.as_str())),
    ];
    let name = name.map(|name| ("name", Metered::text(name)));
    let fields = fields.into_iter().chain(name);
    Metered::from_map(fields.map(|(name, value)| (Metered::text(name), value)))
}
