//! Finds the bytes of a file that are never shown, not even in the line next to an error.
//!
//! A report shows a key or a value only if the bridge has read it as one of its settings, because any other text
//! may be a mistyped secret. [`texts`] lists what this rule applies to, and [`ranges`] finds the secrets among the
//! settings.

use std::ops::Range;

use super::secret_names::names_a_secret;
use super::yaml::{MERGE, MapEntry, Node, Value};

/// What a message shows in the place of a secret.
pub(crate) const MASK: &str = "•••";

/// What a person may write between a name and its value where YAML needs `: `.
pub(crate) const SEPARATORS: [char; 3] = [':', '=', ' '];

/// Adds the positions of all keys, values and anchors in `node` to `found`.
pub(crate) fn texts(node: &Node, file: &str, found: &mut Vec<Range<usize>>) {
    match &node.value {
        Value::Scalar { .. } if node.is_null() => {}
        Value::Scalar { .. } => found.push(node.span.clone()),
        Value::List(items) => {
            for item in items {
                texts(item, file, found);
            }
        }
        Value::Map(entries) => {
            for entry in entries {
                if entry.key != MERGE {
                    found.push(entry.key_span.clone());
                }
                if let Some(anchor) = anchor_after(entry.key_span.end, file) {
                    found.push(anchor);
                }
                texts(&entry.node, file, found);
            }
        }
    }
}

/// The anchor behind a key that ends at byte `at`. YAML takes the value in `password: &abc` for one.
fn anchor_after(at: usize, file: &str) -> Option<Range<usize>> {
    let value = file.get(at..)?.strip_prefix(':')?.trim_start_matches(' ');
    if !value.starts_with('&') {
        return None;
    }
    let start = file.len() - value.len();
    Some(start..start + value.find(char::is_whitespace).unwrap_or(value.len()))
}

/// Finds the values whose key looks like the name of a secret, even if it is misspelt, and URLs
/// that contain a user name, a password or a query, which may be a token.
///
/// YAML takes `{token:abc}` for a key without a value. Errors quote keys, so the secret is also
/// removed from such a key.
pub(crate) fn ranges(root: &mut Node, file: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    collect(root, file, false, &mut found);
    found
}

fn collect(node: &mut Node, file: &str, secret: bool, found: &mut Vec<Range<usize>>) {
    match &mut node.value {
        // A reference to a variable is not a secret, and its name helps to find the error.
        Value::Scalar { text, .. } if secret && !is_reference(text) => {
            found.push(node.span.clone());
        }
        Value::Scalar { text, .. } if contains_a_secret(text) => found.push(node.span.clone()),
        Value::Scalar { .. } => {}
        Value::List(items) => {
            for item in items {
                collect(item, file, secret, found);
            }
        }
        Value::Map(entries) => {
            let mut is_login_cut = false;
            for entry in entries.iter_mut().rev() {
                let is_secret = secret || names_a_secret(&entry.key);
                let after_key = file.get(entry.key_span.end..).unwrap_or_default();
                let is_bare = entry.node.is_null() && !after_key.trim_start().starts_with(':');
                // In `{ url: mqtt://user:a,b@host }`, the comma ends the URL, and `b@host` is a key.
                if is_bare {
                    is_login_cut |= entry.key.contains('@');
                } else if is_login_cut {
                    is_login_cut = false;
                    mask_login(&mut entry.node);
                }
                if is_bare || has_lost_its_space(entry) {
                    mask_key(entry, secret, found);
                }
                collect(&mut entry.node, file, is_secret, found);
            }
        }
    }
}

/// Turns the beginning of a URL into a URL with a login. Otherwise an error would quote the password as a port.
fn mask_login(node: &mut Node) {
    if let Value::Scalar { text, plain: true } = &mut node.value
        && let Some((scheme, _)) = text.split_once("://")
    {
        *text = format!("{scheme}://{MASK}@{MASK}");
    }
}

/// Whether a key without quotes is like the beginning of `token:abc listen: x`.
fn has_lost_its_space(entry: &MapEntry) -> bool {
    let name = entry.key.split_once(':').map(|(name, _)| name);
    entry.key_span.len() == entry.key.len()
        && name.is_some_and(|name| names_a_secret(name) && !name.starts_with("x-"))
}

/// Masks the part of a key that was meant as a secret.
fn mask_key(entry: &mut MapEntry, secret: bool, found: &mut Vec<Range<usize>>) {
    let (key, span) = (&entry.key, &entry.key_span);
    let name = key.split_inclusive(SEPARATORS).next().unwrap_or_default();
    let has_value = name.len() < key.len();
    let is_secret = has_value
        && (secret || names_a_secret(name.trim_end_matches(SEPARATORS)) || contains_a_secret(key));
    let kept = if is_secret {
        name
    } else if secret && !key.contains(':') {
        // `password: {a}` is a map with the key `a`. In `headers: {Key: a,b}`, the comma ends the value.
        ""
    } else {
        return;
    };
    // A key in quotes is longer in the file.
    let visible = if span.len() == key.len() {
        kept.len()
    } else {
        0
    };
    found.push(span.start + visible..span.end);
    entry.key = format!("{kept}{MASK}");
}

/// Whether a text is a URL with credentials or a private key, or has a word such as `token:abc`.
fn contains_a_secret(text: &str) -> bool {
    let lower = text.to_ascii_lowercase();
    // The path of a webhook is often its password.
    let has_long_path = ["http://", "https://", "ws://", "wss://"]
        .iter()
        .any(|scheme| {
            let path = lower
                .split_once(scheme)
                .and_then(|(_, rest)| rest.split_once('/'));
            path.is_some_and(|(_, path)| path.len() >= 8)
        });
    // `{a: (.b|@base64)}` is an expression, and no login.
    let has_url = text.contains("://");
    let without_formats = text.replace("|@", if has_url { "@" } else { " " });
    let mut words = without_formats.split(|it: char| !has_url && it.is_whitespace());
    let has_login =
        words.any(|word| word.contains(':') && word.contains('@')) || lower.contains("password=");
    let has_pair = text
        .split(|it: char| it.is_whitespace() || matches!(it, ',' | ';'))
        .any(|word| {
            let name = word.split_once([':', '=']).map(|(name, _)| name);
            name.is_some_and(|name| !name.contains("${") && names_a_secret(name))
        });
    let has_secret_url = has_url && (text.contains('?') || has_long_path);
    has_login || has_pair || has_secret_url || text.contains("PRIVATE KEY-----")
}

/// Whether an HTTP header contains credentials, according to its name.
pub fn is_credential_header(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    [
        "auth",
        "cookie",
        "key",
        "pass",
        "secret",
        "signature",
        "token",
    ]
    .iter()
    .any(|word| name.contains(word))
}

pub(crate) fn is_reference(text: &str) -> bool {
    text.strip_prefix("${")
        .and_then(|rest| rest.strip_suffix('}'))
        .is_some_and(|name| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_'))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If the time grew with the square of the length, this would take hours.
    #[test]
    fn a_secret_is_found_at_the_end_of_a_text_of_a_megabyte() {
        let text = "abcdefgh".repeat(1 << 17);
        assert!(!contains_a_secret(&text));
        assert!(contains_a_secret(&format!("{text} token:abc")));
    }

    #[test]
    fn a_secret_is_found_anywhere_in_an_expression() {
        for text in [
            r#"{"v":.v,"token":"abc"}"#,
            r#". + {u: "https://hooks.example.com/services/T0/B0/abc"}"#,
            r#"{v, dsn: "bob:a|9@db"}"#,
            "mqtt://bob:a|@broker",
        ] {
            assert!(contains_a_secret(text), "{text}");
        }
        for text in [
            "{a:(.b|@base64)}",
            "{a: (.b | @base64)}",
            "https://example.com/v1",
        ] {
            assert!(!contains_a_secret(text), "{text}");
        }
    }
}
