//! Escapes untrusted text, so that it cannot control a terminal or forge a log line.

use std::fmt::Write as _;

use percent_encoding::percent_encode_byte;

/// Makes untrusted text safe for a terminal, on one line. Backslashes and the characters of
/// [`is_unsafe`] become escapes.
pub fn escape(text: &str) -> String {
    escape_where(text, |c| c == '\\' || is_unsafe(c))
}

/// Like [`escape`], but keeps line ends and tabs. The caller indents each line.
pub fn escape_lines(text: &str) -> String {
    escape_where(text, |c| {
        c == '\\' || (is_unsafe(c) && !matches!(c, '\n' | '\t'))
    })
}

/// Writes the characters that `needs_escape` chooses as in Rust: `\n`, `\"`, `\u{1b}`.
pub fn escape_where(text: &str, needs_escape: impl Fn(char) -> bool) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            c if !needs_escape(c) => out.push(c),
            '\\' | '"' | '\n' | '\r' | '\t' => out.extend(c.escape_default()),
            c => out.extend(c.escape_unicode()),
        }
    }
    out
}

/// Whether a character controls a terminal, ends a line, is invisible, or changes the direction of
/// a text.
pub fn is_unsafe(c: char) -> bool {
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

/// Escapes the unsafe characters that JSON allows in a string. The JSON keeps its value.
pub fn escape_json(json: &str) -> String {
    let mut out = String::with_capacity(json.len());
    let mut rest = json;
    // A line end is between values: inside a string it is already escaped.
    while let Some((at, c)) = rest
        .char_indices()
        .find(|(_, c)| is_unsafe(*c) && *c != '\n')
    {
        out.push_str(rest.get(..at).unwrap_or_default());
        for unit in c.encode_utf16(&mut [0; 2]) {
            // Writing into a String cannot fail.
            let _ = write!(out, "\\u{unit:04x}");
        }
        rest = rest.get(at + c.len_utf8()..).unwrap_or_default();
    }
    out + rest
}

/// A text of other people as a cell of CSV: escaped, and never a formula for a spreadsheet.
///
/// A formula gets an apostrophe before it. So does a text that begins with an apostrophe, so that a
/// program can always remove the first one. In many countries a spreadsheet begins a new cell after
/// a semicolon, also within quotes, so a semicolon before a formula is escaped.
pub fn csv_cell(text: &str) -> String {
    let is_formula = |cell: &str| {
        let cell = cell.trim_start_matches(|c: char| c.is_whitespace() || c == '"');
        cell.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠'])
    };
    let text = escape(text);
    let mut cell = String::with_capacity(text.len());
    for (index, part) in text.split(';').enumerate() {
        cell.push_str(match index {
            0 if is_formula(part) || part.starts_with('\'') => "'",
            0 => "",
            _ if is_formula(part) => r"\u{3b}",
            _ => ";",
        });
        cell.push_str(part);
    }
    cell
}

/// Appends each byte of `c` as `%XX` (RFC 3986 §2.1).
pub fn push_percent_encoded(text: &mut String, c: char) {
    text.extend(c.encode_utf8(&mut [0; 4]).bytes().map(percent_encode_byte));
}

/// Whether a broker may close the connection on a text with this character (MQTT 5 §1.5.4).
pub fn is_unfit_for_mqtt(c: char) -> bool {
    c.is_control() || matches!(c, '\u{fdd0}'..='\u{fdef}') || u32::from(c) & 0xfffe == 0xfffe
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cell_is_never_a_formula() {
        for (text, cell) in [
            ("a/b=1;c-d", "a/b=1;c-d"),
            ("=1*7", "'=1*7"),
            ("+1", "'+1"),
            ("-1", "'-1"),
            ("@SUM(A1)", "'@SUM(A1)"),
            ("＝1*7", "'＝1*7"),
            ("  =1*7", "'  =1*7"),
            ("'a", "''a"),
            ("\t=1*7", r"\t=1*7"),
            ("\r=1*7", r"\r=1*7"),
            ("a\n=1*7", r"a\n=1*7"),
            ("\u{feff}=1*7", r"\u{feff}=1*7"),
            ("a;=1*7; \"-2", r#"a\u{3b}=1*7\u{3b} "-2"#),
        ] {
            assert_eq!(csv_cell(text), cell);
        }
    }

    #[test]
    fn shown_text_cannot_control_a_terminal() {
        let hostile = "a\x1b[2J\u{9b}31m\r\u{202e}gpj\u{200b}\\\n\t\u{7f}é";
        assert_eq!(
            escape(hostile),
            r"a\u{1b}[2J\u{9b}31m\r\u{202e}gpj\u{200b}\\\n\t\u{7f}é"
        );
        assert!(escape_lines(hostile).contains("\n\t"));
        assert!(!escape_lines(hostile).contains(['\x1b', '\r', '\u{9b}']));
        assert_eq!(
            escape_json("[\n\"é\u{9b}\u{2028}\\n\u{e0041}.\"]"),
            "[\n\"é\\u009b\\u2028\\n\\udb40\\udc41.\"]"
        );
    }
}
