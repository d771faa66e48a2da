//! Escapes for texts of other people, which must not control the terminal.

use std::fmt::Write as _;

/// Makes a text of other people safe for a terminal, on one line. Control characters, invisible
/// characters, characters that change the direction of a text, and backslashes become escapes.
pub(crate) fn escape(text: &str) -> String {
    escaped(text, |c| c == '\\' || is_unsafe(c))
}

/// Like [`escape`], but keeps line ends and tabs. The caller indents each line.
pub(crate) fn escape_lines(text: &str) -> String {
    escaped(text, |c| {
        c == '\\' || (is_unsafe(c) && !matches!(c, '\n' | '\t'))
    })
}

fn escaped(text: &str, needs_escape: impl Fn(char) -> bool) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            c if !needs_escape(c) => out.push(c),
            '\\' | '\n' | '\r' | '\t' => out.extend(c.escape_default()),
            c => out.extend(c.escape_unicode()),
        }
    }
    out
}

/// Whether a character controls the terminal, is invisible, or changes the direction of a text.
fn is_unsafe(c: char) -> bool {
    c.is_control()
        || matches!(
            c,
            '\u{ad}'
                | '\u{61c}'
                | '\u{180e}'
                | '\u{200b}'..='\u{200f}'
                | '\u{2028}'..='\u{202e}'
                | '\u{2060}'..='\u{206f}'
                | '\u{feff}'
                | '\u{fff9}'..='\u{fffb}'
                | '\u{e0000}'..='\u{e01ef}'
        )
}

/// Escapes the characters of a JSON text that control a terminal.
pub(crate) fn escape_json(json: &str) -> String {
    let mut out = String::with_capacity(json.len());
    for c in json.chars() {
        // A line end is between values: inside a string it is already escaped.
        if is_unsafe(c) && c != '\n' {
            for unit in c.encode_utf16(&mut [0; 2]) {
                // Writing into a String cannot fail.
                let _ = write!(out, "\\u{unit:04x}");
            }
        } else {
            out.push(c);
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn shown_text_cannot_control_a_terminal() {
        let hostile = "a\x1b[2J\u{9b}31m\r\u{202e}gpj\u{200b}\\\n\t\u{7f}é";
        assert_eq!(
            escape(hostile),
            r"a\u{1b}[2J\u{9b}31m\r\u{202e}gpj\u{200b}\\\n\t\u{7f}é"
        );
        assert!(escape_lines(hostile).contains("\n\t"));
        assert!(!escape_lines(hostile).contains(['\x1b', '\r', '\u{9b}']));
        let value = serde_json::json!({ "topic": hostile, "tag": "\u{e0041}\u{e0101}\u{180e}" });
        let shown = escape_json(&format!("{value:#}"));
        assert!(shown.chars().all(|c| c == '\n' || !is_unsafe(c)), "{shown}");
        assert_eq!(serde_json::from_str::<Value>(&shown).unwrap(), value);
    }
}
