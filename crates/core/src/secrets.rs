//! Removes secrets from the text of a destination: many servers repeat the request in an error.

const SHORTEST_SECRET: usize = 8;
/// How often a text may have been escaped: for example a URL in JSON, in the JSON of a gateway.
const LAYERS: usize = 3;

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
