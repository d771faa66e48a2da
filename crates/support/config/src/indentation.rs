//! Finds the line whose indentation is wrong. A YAML parser often reports the error one line later.

use std::ops::Range;

use super::parse_error::ParseError;

/// A line that is not empty.
struct IndentedLine<'a> {
    /// The byte at which its text begins, after the spaces.
    start: usize,
    /// How many spaces it begins with.
    indent: usize,
    number: usize,
    text: &'a str,
}

/// Returns the indentation of the first line that is indented with a tab. Looks at the line of byte
/// `at` and at the two lines after it.
pub(crate) fn tab(text: &str, at: usize) -> Option<Range<usize>> {
    let mut start = text.get(..at)?.rfind('\n').map_or(0, |newline| newline + 1);
    for line in text.get(start..)?.split_inclusive('\n').take(3) {
        let indent = line.len() - line.trim_start_matches([' ', '\t']).len();
        let said = !line.trim().is_empty() && !line.trim().starts_with('#');
        if said && line.get(..indent)?.contains('\t') {
            return Some(start..start + indent);
        }
        start += line.len();
    }
    None
}

/// Returns what is wrong with the indentation if the parser fails at byte `at`; `None` if the
/// indentation is not the cause.
pub(crate) fn wrong(text: &str, at: usize) -> Option<(Range<usize>, ParseError)> {
    let lines = lines(text);
    let last = lines.iter().rposition(|line| line.start <= at)?;
    let line = lines.get(last)?;
    let before = text.get(line.start..at)?;
    if before.contains(": ") {
        // A second `: ` in one line: its value needs quotes.
        return None;
    }
    let above = lines.get(last.checked_sub(1)?)?;
    let step = step(&lines);
    for line in [line, above] {
        if line.indent % step != 0 {
            let problem = ParseError::Indentation {
                spaces: line.indent,
                step,
            };
            return Some((line.start..line.start + line.text.len(), problem));
        }
    }
    if line.indent <= above.indent {
        return None;
    }
    let (place, problem) = if above.text.contains(": ") {
        (line, ParseError::TooDeep { line: above.number })
    } else {
        (above, ParseError::NoColon)
    };
    Some((place.start..place.start + place.text.len(), problem))
}

/// Returns the value on the line of byte `at` if it begins like a list or a map but is meant as
/// text, such as `{topic}/x`.
pub(crate) fn unquoted(text: &str, at: usize) -> Option<(Range<usize>, ParseError)> {
    let start = text.get(..at)?.rfind('\n').map_or(0, |newline| newline + 1);
    let line = text.get(start..)?.lines().next()?;
    let (key, value) = line.split_once(": ")?;
    let value = value.trim();
    let open = value.chars().next()?;
    let close = match open {
        '{' => '}',
        '[' => ']',
        _ => return None,
    };
    let (_, rest) = value.split_once(close)?;
    if rest.is_empty() || rest.starts_with([' ', ',', '}', ']']) {
        return None;
    }
    let from = start + key.len() + 2;
    let problem = ParseError::NeedsQuotes(open);
    Some((from..from + value.len(), problem))
}

fn lines(text: &str) -> Vec<IndentedLine<'_>> {
    let mut end = 0;
    let whole = text.split_inclusive('\n').zip(1..).map(|(whole, number)| {
        let start = end;
        end += whole.len();
        let indent = whole.len() - whole.trim_start_matches(' ').len();
        IndentedLine {
            start: start + indent,
            indent,
            number,
            text: whole.trim(),
        }
    });
    let said = |line: &IndentedLine<'_>| !line.text.is_empty() && !line.text.starts_with('#');
    whole.filter(said).collect()
}

/// By how many spaces most sections of the file are indented.
fn step(lines: &[IndentedLine<'_>]) -> usize {
    let mut counts = [0_usize; 9];
    for pair in lines.windows(2) {
        if let [above, line] = pair
            && let Some(step) = line.indent.checked_sub(above.indent)
            && let Some(count) = counts.get_mut(step)
        {
            *count += 1;
        }
    }
    let steps = counts.iter().enumerate().skip(1);
    let most = steps.rev().max_by_key(|(_, count)| **count);
    most.filter(|(_, count)| **count > 0)
        .map_or(2, |(step, _)| step)
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = "\
bridge:
  id: plant-7
sessions:
  # One.
  plant:
    url: mqtt://localhost
    client_id: plant-7

  cloud:
    url: mqtt://localhost
";

    /// The line and the message of the error that is reported when `line` is indented by `spaces`.
    fn said(line: &str, spaces: usize) -> Option<(usize, String)> {
        let text = GOOD.replacen(line, &format!("{}{}", " ".repeat(spaces), line.trim()), 1);
        let source = crate::report::source::SourceFile::new("x".to_owned(), text);
        let (at, problem) = crate::yaml::parse(&source).err()?;
        Some((source.place(at.start).line, problem.to_string()))
    }

    #[test]
    fn the_line_that_is_indented_wrongly_is_named() {
        let one = "this line is indented by 1 space, and the others by steps of 2";
        let three = "this line is indented by 3 spaces, and the others by steps of 2";
        assert_eq!(said("  id: plant-7", 2), None);
        assert_eq!(said("    client_id", 3), Some((7, three.to_owned())));
        assert_eq!(said("    url", 3), Some((6, three.to_owned())));
        assert_eq!(said("  cloud", 3), Some((9, three.to_owned())));
        assert_eq!(said("sessions", 1), Some((3, one.to_owned())));
        let deep = "this line is indented more than line 6, which already has a value";
        assert_eq!(said("    client_id", 6), Some((7, deep.to_owned())));
    }

    #[test]
    fn a_line_with_a_tab_is_named_and_not_the_one_before() {
        let text = "a:\n  b: 1\n\tc: 1\n";
        let source = crate::report::source::SourceFile::new("x".to_owned(), text.to_owned());
        let (at, problem) = crate::yaml::parse(&source).err().unwrap();
        assert_eq!(
            (source.place(at.start).line, problem),
            (3, ParseError::TabIndent)
        );
    }

    #[test]
    fn the_indentation_width_is_taken_from_the_file() {
        let text = "a:\n   b: 1\nc:\n   d:\n      e: 1\n    f: 1\n";
        let (at, problem) = wrong(text, text.find("f: 1").unwrap()).unwrap();
        assert_eq!(text.get(at), Some("f: 1"));
        let three = "this line is indented by 4 spaces, and the others by steps of 3";
        assert_eq!(problem.to_string(), three);
    }

    #[test]
    fn a_name_without_its_colon_is_named() {
        let text = "sessions:\n  plant\n    url: x\n";
        let (at, problem) = wrong(text, text.rfind(':').unwrap()).unwrap();
        assert_eq!(
            (text.get(at), problem),
            (Some("plant"), ParseError::NoColon)
        );
    }

    #[test]
    fn a_value_that_begins_like_a_map_is_to_be_put_in_quotes() {
        let at = |line: &str| GOOD.replacen("client_id: plant-7", line, 1);
        let source = |text| crate::report::source::SourceFile::new("x".to_owned(), text);
        let parsed = crate::yaml::parse(&source(at("client_id: {topic}/x")));
        let (span, problem) = parsed.err().unwrap();
        assert_eq!(problem, ParseError::NeedsQuotes('{'));
        assert_eq!(&at("client_id: {topic}/x")[span], "{topic}/x");
        assert!(crate::yaml::parse(&source(at("client_id: {a: b}"))).is_ok());
    }

    #[test]
    fn a_value_that_needs_quotes_is_no_matter_of_indentation() {
        let text = "a: b: c\n";
        assert!(wrong(text, text.rfind(':').unwrap()).is_none());
    }
}
