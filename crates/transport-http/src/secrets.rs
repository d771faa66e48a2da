//! Removes the secrets of a session from the body of an error: many servers repeat the request.

use data_encoding::BASE64;
use hyper::Response;
use hyper::header::HeaderValue;

use crate::settings::HttpSettings;

/// Shorter texts, such as the path `/v1`, are not treated as secrets.
const SHORTEST_SECRET: usize = 8;
/// How often a text may have been escaped: for example a URL in JSON, in the JSON of a gateway.
const LAYERS: usize = 3;

pub(crate) fn hide(
    response: &mut Response<Vec<u8>>,
    settings: &HttpSettings,
    login: Option<&HeaderValue>,
) {
    let login = login.and_then(|login| login.to_str().ok());
    let basic = login.and_then(|login| login.strip_prefix("Basic "));
    let basic = basic.and_then(|text| String::from_utf8(BASE64.decode(text.as_bytes()).ok()?).ok());
    let password = basic
        .as_deref()
        .and_then(|text| Some(text.split_once(':')?.1));
    let of_headers = settings
        .options
        .headers
        .iter()
        .map(|(_, value)| value.expose());
    // The last word is the token without its scheme.
    let tokens = of_headers
        .clone()
        .chain(login)
        .filter_map(|value| value.rsplit(' ').next());
    let of_url = settings.url.path.expose().split(['/', '?', '&', '=']);
    let secrets = of_headers.chain(tokens).chain(of_url).chain(password);
    let body = String::from_utf8_lossy(response.body());
    *response.body_mut() = without(&body, secrets).into();
}

/// Replaces each secret, also if it is escaped for JSON, HTML or a URL. The escapes of the text are
/// resolved only if they hide a secret.
fn without<'a>(text: &str, secrets: impl Iterator<Item = &'a str>) -> String {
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
        }
        layer = unescape(&layer);
    }
    shown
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
        let hidden = |text: &str| without(text, ["ab/cd+ef==", "key%2Fof%2Furl"].into_iter());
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
        let harmless = r#"{"path":"a\/b%20c &ä; 100% \u12ä"}"#;
        assert_eq!(hidden(harmless), harmless);
    }
}
