//! Finds the bytes of a file that are never shown, not even in the line next to an error.

use std::ops::Range;

use super::yaml::{Node, Value};

/// Finds the values whose key looks like the name of a secret, even if it is misspelt, and URLs
/// that contain a user name, a password or a query, which may be a token.
pub(crate) fn ranges(root: &Node) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    collect(root, false, &mut found);
    found
}

fn collect(node: &Node, secret: bool, found: &mut Vec<Range<usize>>) {
    match &node.value {
        // A reference to a variable is not a secret, and its name helps to find the error.
        Value::Scalar { text, .. } if secret && !is_reference(text) => {
            found.push(node.span.clone());
        }
        Value::Scalar { text, .. } => {
            let lower = text.to_ascii_lowercase();
            // The path of a webhook is often its password.
            let has_long_path = lower.starts_with("http")
                && text
                    .splitn(4, '/')
                    .nth(3)
                    .is_some_and(|path| path.len() >= 8);
            let has_login = text.contains(':') && text.contains('@') || lower.contains("password=");
            if has_login || text.contains("://") && (text.contains('?') || has_long_path) {
                found.push(node.span.clone());
            }
        }
        Value::List(items) => {
            for item in items {
                collect(item, secret, found);
            }
        }
        Value::Map(entries) => {
            for entry in entries {
                collect(&entry.node, secret || names_a_secret(&entry.key), found);
            }
        }
    }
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

fn names_a_secret(key: &str) -> bool {
    let key = key.to_ascii_lowercase();
    if key.ends_with("file") || key.ends_with("files") {
        return false;
    }
    [
        "pass",
        "pwd",
        "secret",
        "token",
        "credential",
        "header",
        "authoriz",
        "cookie",
        "properties",
        "query",
    ]
    .iter()
    .any(|word| key.contains(word))
        && key != "allow_plaintext_credentials"
        || strsim::osa_distance(&key, "password") <= 3
        || strsim::osa_distance(&key, "headers") <= 2
        || strsim::osa_distance(&key, "token") <= 1
        || strsim::osa_distance(&key, "secret") <= 1
}
