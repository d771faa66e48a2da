//! Repairs single tokens, and lets `serde_json` judge the result. The parsers of JSON5 know neither `nan`
//! nor Latin-1, and would change the digits of numbers.

use std::fmt::Write as _;

use serde::de::IgnoredAny;

use super::{JsonError, check_size};

/// Words that C, Arduino, Python and JavaScript print where there is no value, in small letters.
const NO_VALUE: [&str; 7] = ["null", "nan", "inf", "infinity", "ovf", "none", "undefined"];

/// Makes JSON of a payload with these faults: NUL at its end, bytes of Latin-1, `nan` and `inf`, numbers such
/// as `1.`, `.5`, `+1` and `007`, single quotes, names without quotes, control characters in strings, and a
/// comma at the end of a list. A plain text such as `ON` stays a plain text.
///
/// # Errors
/// The payload has another fault, or more than 1 MiB.
pub fn repair(payload: &[u8]) -> Result<String, JsonError> {
    check_size(payload)?;
    let mut text = String::with_capacity(payload.len());
    for chunk in payload.utf8_chunks() {
        // In Latin-1, these are control characters.
        if chunk.invalid().iter().any(|byte| *byte < 0xa0) {
            return Err(JsonError::NotText);
        }
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().copied().map(char::from));
    }
    let mut rest = text.trim_start_matches('\u{feff}').trim_start();
    rest = rest.trim_end_matches(|it: char| it == '\0' || it.is_whitespace());
    // UTF-16 has a NUL beside each letter of ASCII.
    if rest.contains('\0') || rest.starts_with("ÿþ") || rest.starts_with("þÿ") {
        return Err(JsonError::NotText);
    }
    if !rest.starts_with(['{', '[', '"', '\'']) {
        if rest.contains(|it: char| it.is_control() && !it.is_whitespace()) {
            return Err(JsonError::NotText);
        }
        return Ok(literal(rest).unwrap_or_else(|| rest.to_owned()));
    }
    let mut json = String::with_capacity(rest.len());
    while let Some(first) = rest.chars().next() {
        let is_in_word = |it: char| it.is_alphanumeric() || "_$+-.".contains(it);
        let length = rest.find(|it| !is_in_word(it)).unwrap_or(rest.len());
        let token;
        (token, rest) = rest.split_at(length.max(first.len_utf8()));
        match first {
            '"' | '\'' => rest = copy_string(rest, first, &mut json),
            ',' if rest.trim_start().starts_with(['}', ']']) => {}
            _ if length == 0 => json.push(first),
            _ if rest.trim_start().starts_with(':') => json.extend(["\"", token, "\""]),
            _ => json.push_str(literal(token).as_deref().unwrap_or(token)),
        }
    }
    serde_json::from_str::<IgnoredAny>(&json)?;
    Ok(json)
}

/// Copies a string whose opening `quote` was read, and returns the text behind it.
fn copy_string<'a>(text: &'a str, quote: char, json: &mut String) -> &'a str {
    let mut letters = text.chars();
    json.push('"');
    while let Some(letter) = letters.next() {
        match letter {
            _ if letter == quote => {
                json.push('"');
                break;
            }
            '\\' => match letters.next() {
                Some('\'') => json.push('\''),
                escaped => json.extend(['\\'].into_iter().chain(escaped)),
            },
            '"' => json.push_str("\\\""),
            // Writing into a String cannot fail.
            ..' ' => _ = write!(json, "\\u{:04x}", u32::from(letter)),
            _ => json.push(letter),
        }
    }
    letters.as_str()
}

/// The JSON for a word that is a number, a boolean, or stands for no value.
fn literal(word: &str) -> Option<String> {
    let unsigned = word
        .strip_prefix(['-', '+'])
        .unwrap_or(word)
        .to_ascii_lowercase();
    if NO_VALUE.contains(&unsigned.as_str()) {
        return Some("null".to_owned());
    }
    if word.eq_ignore_ascii_case("true") || word.eq_ignore_ascii_case("false") {
        return Some(unsigned);
    }
    // This is the grammar of a number in Rust, which has all the spellings that JSON lacks.
    if word.parse::<f64>().ok()?.is_infinite() && unsigned.contains('e') {
        return Some("null".to_owned());
    }
    let (digits, exponent) = unsigned.split_at(unsigned.find('e').unwrap_or(unsigned.len()));
    let digits = digits.trim_start_matches('0').trim_end_matches('.');
    let sign = if word.starts_with('-') { "-" } else { "" };
    let zero = if digits.is_empty() || digits.starts_with('.') {
        "0"
    } else {
        ""
    };
    Some([sign, zero, digits, exponent].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_small_devices_send_becomes_json() {
        for (payload, expected) in [
            (&b"{\"t\":21.50}\0\0"[..], r#"{"t":21.50}"#),
            (
                b"[nan,-inf,NaN,ovf,None,True]",
                "[null,null,null,null,null,true]",
            ),
            (
                b"[1.,.5,-.5,+1,007,00,0.,1.e3,12345678901234567890123]",
                "[1,0.5,-0.5,1,7,0,0,1e3,12345678901234567890123]",
            ),
            (b"{\"unit\":\"\xb0C \xc2\xb0F\"}", r#"{"unit":"°C °F"}"#),
            (
                b"{a_1 : 'it\\'s \"x\"', b: [1, ], }",
                r#"{"a_1" : "it's \"x\"", "b": [1 ] }"#,
            ),
            (b"{\"nan, ]\":\"1.\n\\\\\"}", r#"{"nan, ]":"1.\u000a\\"}"#),
            (b"nan", "null"),
            (b"21.\r\n", "21"),
            (b"21 \xb0C\0", "21 °C"),
        ] {
            assert_eq!(repair(payload).unwrap(), expected);
        }
    }

    #[test]
    fn i43_another_encoding_and_binary_data_are_not_garbled() {
        for text in [r#"{"t":21}"#, "\u{feff}{\"t\":21}", "ON", "\u{feff}温度"] {
            for bytes in [u16::to_le_bytes, u16::to_be_bytes] {
                let payload: Vec<_> = text.encode_utf16().flat_map(bytes).collect();
                assert!(
                    matches!(repair(&payload), Err(JsonError::NotText)),
                    "{payload:?}"
                );
            }
        }
        for payload in [
            &b"{\"price\":\"5 \x80\"}"[..],
            b"\x1f\x8b\x08",
            b"\xa1\x61t\x15",
        ] {
            assert!(
                matches!(repair(payload), Err(JsonError::NotText)),
                "{payload:?}"
            );
        }
    }

    #[test]
    fn an_incomplete_payload_is_not_guessed() {
        for payload in [
            r#"{"t":21"#,
            r#"{"t":}"#,
            r#"{"t":"21"#,
            "{t: warm}",
            "[1,,]",
            "{}{}",
            "[1.2.3]",
        ] {
            assert!(repair(payload.as_bytes()).is_err(), "{payload}");
        }
    }
}
