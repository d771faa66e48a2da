//! Keeps payloads and passwords out of the texts that the bridge shows (I43).
//!
//! Many servers repeat the request in an error, and so does jq. So a text that comes from a message, or from a
//! server that has seen one, is a *quotation*: it passes through [`quote`] when it becomes a part of a sentence.
//! Only the role `reader` sees quotations. The log, the monitor, the events, the incidents of the trail and the
//! answers to a viewer pass through [`hide_quotations`]. A password is not for a reader either: [`mask`] removes it.

use std::fmt::Display;

/// What stands in the place of a quotation.
const HIDDEN: &str =
    "(the text needs the role reader; see `mqtt-bridge status` or the dead letter)";
const SHORTEST_SECRET: usize = 8;
/// How often a text may have been escaped: for example a URL in JSON, in the JSON of a gateway.
const LAYERS: usize = 3;

/// Marks `text` as a quotation.
pub fn quote(text: impl Display) -> String {
    format!("“{}”", text.to_string().replace(['“', '”'], "\""))
}

/// Replaces everything from the first quotation of `text` to its last one with [`withheld`].
pub fn hide_quotations(text: &mut String) {
    replace_quotations(text, withheld);
}

/// Like [`hide_quotations`] for a record that nothing can erase, and that every role reads in the same way.
pub fn drop_quotations(text: &mut String) {
    replace_quotations(text, |quoted| with_code(quoted, "(the text is not kept)"));
}

/// Like [`hide_quotations`], for the field `name` of a log line or of an answer. A `reason_string` is a quotation
/// as a whole. A topic is none, also if it has quotation marks.
pub fn hide_in_field(name: &str, value: &mut String) {
    if name == "reason_string" {
        *value = withheld(value);
    } else if !name.ends_with("topic") && !name.ends_with("topics") {
        hide_quotations(value);
    }
}

/// What everybody may know of the text of a server: its HTTP status or its SQLSTATE.
pub fn withheld(text: &str) -> String {
    with_code(text, HIDDEN)
}

fn with_code(text: &str, remark: &str) -> String {
    let has = |code: &&str, length, is_valid: fn(u8) -> bool| {
        code.len() == length && code.bytes().all(is_valid)
    };
    let status = text.strip_prefix("HTTP ");
    let status = status.and_then(|rest| rest.split([' ', ':']).next());
    if let Some(status) = status.filter(|it| has(it, 3, |byte| byte.is_ascii_digit())) {
        return format!("HTTP {status} {remark}");
    }
    let state = text.rsplit_once("SQLSTATE ");
    let state = state.and_then(|(_, rest)| rest.split([' ', ')']).next());
    match state.filter(|it| has(it, 5, |byte| byte.is_ascii_alphanumeric())) {
        Some(state) => format!("SQLSTATE {state} {remark}"),
        None => remark.to_owned(),
    }
}

fn replace_quotations(text: &mut String, replacement: impl FnOnce(&str) -> String) {
    let Some((before, rest)) = text.split_once('“') else {
        return;
    };
    // The text may have been cut within its last quotation.
    let closed = rest.rsplit_once('”');
    let closed = closed.filter(|(_, after)| !after.contains('“'));
    let (quoted, after) = closed.unwrap_or((rest, ""));
    *text = format!("{before}{}{after}", replacement(quoted));
}

/// Like [`mask`], for a password. A short one is replaced where it is a whole word.
pub fn mask_password(text: &str, password: &str) -> String {
    if password.len() >= SHORTEST_SECRET || password.is_empty() {
        return mask(text, [password].into_iter());
    }
    let mut shown = text.to_owned();
    for (start, _) in text.rmatch_indices(password) {
        let end = start + password.len();
        let continues_word =
            (text.get(..start)).is_some_and(|it| it.ends_with(char::is_alphanumeric));
        let begins_word = (text.get(end..)).is_some_and(|it| it.starts_with(char::is_alphanumeric));
        if !continues_word && !begins_word {
            shown.replace_range(start..end, "•••");
        }
    }
    shown
}

/// Replaces each secret, even if it is escaped for JSON, HTML or a URL. The escapes of the text are
/// resolved only if they hide a secret. If the text was cut and ends with `…`, the beginning of a
/// secret is replaced there too. Texts of fewer than 8 bytes, such as the path `/v1`, are no
/// secrets.
pub fn mask<'a>(text: &str, secrets: impl Iterator<Item = &'a str>) -> String {
    let secrets = secrets.flat_map(|secret| [secret.to_owned(), unescape(secret)]);
    let mut secrets: Vec<_> = secrets
        .filter(|secret| secret.len() >= SHORTEST_SECRET)
        .collect();
    // One secret may contain another.
    secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
    let (mut shown, mut layer) = (text.to_owned(), text.to_owned());
    for _ in 0..=LAYERS {
        for secret in &secrets {
            if layer.contains(secret) {
                layer = layer.replace(secret, "•••");
                shown.clone_from(&layer);
            }
            if let Some(before) = before_cut_secret(&layer, secret) {
                layer = format!("{before}•••…");
                shown.clone_from(&layer);
            }
        }
        layer = unescape(&layer);
    }
    shown
}

/// The text before `secret`, if `text` was cut within it.
fn before_cut_secret<'a>(text: &'a str, secret: &str) -> Option<&'a str> {
    let text = text.strip_suffix('…')?;
    let lengths = (SHORTEST_SECRET / 2..secret.len()).rev();
    let mut beginnings = lengths.filter_map(|length| secret.get(..length));
    beginnings.find_map(|beginning| text.strip_suffix(beginning))
}

fn unescape(mut text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    while let Some(first) = text.chars().next() {
        let (next, length) = escape_at(text).unwrap_or((first, first.len_utf8()));
        plain.push(next);
        text = text.get(length..).unwrap_or_default();
    }
    plain
}

/// The character for the escape at the start of `text`, and the length of the escape.
fn escape_at(text: &str) -> Option<(char, usize)> {
    let code = |digits: &str, radix| char::from_u32(u32::from_str_radix(digits, radix).ok()?);
    match text.as_bytes() {
        [b'\\', b'u', ..] => Some((code(text.get(2..6)?, 16)?, 6)),
        [b'\\', b'x', ..] => Some((code(text.get(2..4)?, 16)?, 4)),
        [b'\\', next, ..] if next.is_ascii_punctuation() => Some(((*next).into(), 2)),
        [b'%', ..] => Some((code(text.get(1..3)?, 16)?, 3)),
        [b'&', rest @ ..] => {
            let end = 1 + rest.iter().take(8).position(|byte| *byte == b';')?;
            let named = match text.get(1..end)? {
                "amp" => '&',
                "lt" => '<',
                "gt" => '>',
                "quot" => '"',
                "apos" => '\'',
                name => match name.strip_prefix('#')? {
                    hex if hex.starts_with(['x', 'X']) => code(hex.get(1..)?, 16)?,
                    decimal => code(decimal, 10)?,
                },
            };
            Some((named, end + 1))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hidden(mut text: String) -> String {
        hide_quotations(&mut text);
        text.replace(HIDDEN, "_")
    }

    #[test]
    fn i43_no_text_ends_its_own_quotation_also_if_it_is_cut() {
        let line = format!("a: {}; b: {}, twice", quote("“x” 4711"), quote("y” 4711 z"));
        assert_eq!(hidden(line.clone()), "a: _, twice");
        for (end, _) in line.char_indices() {
            let cut = hidden(line.get(..end).unwrap().to_owned());
            assert!(!cut.contains('4'), "{cut}");
        }
    }

    #[test]
    fn only_the_code_of_a_quotation_stays() {
        for (text, shown) in [
            ("HTTP 400 Bad Request: no order 4711", "HTTP 400 _"),
            ("HTTP 4711", "_"),
            ("bad value 4711 (SQLSTATE 22P02)", "SQLSTATE 22P02 _"),
            ("SQLSTATE order-4711", "_"),
        ] {
            assert_eq!(hidden(quote(text)), shown);
            assert_eq!(withheld(&withheld(text)), withheld(text));
        }
    }

    #[test]
    fn a_short_password_is_masked_where_it_is_a_word() {
        let masked = mask_password("'pass' is a bad password: pass", "pass");
        assert_eq!(masked, "'•••' is a bad password: •••");
    }

    #[test]
    fn a_secret_is_hidden_however_the_server_escapes_it() {
        let hidden = |text: &str| mask(text, ["ab/cd+ef==", "key%2Fof%2Furl"].into_iter());
        for echo in [
            "ab/cd+ef==",
            r"ab\/cd+ef==",
            r"ab\\\/cd+ef==",
            r"ab/cd\u002Bef\u003d\u003d",
            "ab%2Fcd%2bef%3D%3D",
            "ab%252Fcd%252Bef%253D%253D",
            "ab&#x2F;cd&#43;ef==",
            "key/of/url",
            r"key\/of\/url",
        ] {
            assert_eq!(hidden(&format!("no {echo}!")), "no •••!", "{echo}");
        }
        assert_eq!(hidden("no ab/cd+…"), "no •••…");
        let harmless = r#"{"path":"a\/b%20c &ä; 100% \u12ä"}"#;
        assert_eq!(hidden(harmless), harmless);
    }
}
