//! Replaces `${NAME}` and `${NAME:-default}` in the values of a file. The file is already parsed,
//! so the value of a variable can never become YAML.

use super::memory::MachineMemory;
use super::nonce::Nonce;
use super::parse_error::ParseError;

/// Why there is no hostname.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum HostnameError {
    /// The operating system has failed with this text.
    #[error("{0}")]
    System(String),
    /// It is not text.
    #[error("it is not valid UTF-8")]
    NotUtf8,
}

/// What the configuration needs from the machine.
pub trait Host {
    /// The environment variable `name`; `Err` if it is not valid UTF-8.
    fn variable(&self, name: &str) -> Option<Result<String, ()>>;
    /// The hostname.
    ///
    /// # Errors
    /// Why the operating system has none.
    fn hostname(&self) -> Result<String, HostnameError>;
    /// Digits that no other replica has. They stay the same while the process runs.
    fn nonce(&self) -> Nonce;
    /// The memory that this process can get, if it is known.
    fn memory(&self) -> Option<MachineMemory> {
        None
    }
    /// Whether `field`, which is written as `text`, may read its variables and open its file. If
    /// not, it gets stand-ins that are the same on every machine.
    fn permits(&self, _field: &str, _text: &str) -> bool {
        true
    }
}

/// Returns the text with its variables replaced; `None` if it has no variables. Without a `host`,
/// a variable becomes its default or a stand-in. The text may grow by `room` bytes.
///
/// An error comes with the range of bytes in `text` that it is about.
pub(crate) fn substitute(
    text: &str,
    host: Option<&dyn Host>,
    room: usize,
) -> Result<Option<String>, (std::ops::Range<usize>, ParseError)> {
    if !text.contains('$') {
        return Ok(None);
    }
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    let mut found = false;
    while let Some((before, after)) = rest.split_once('$') {
        out.push_str(before);
        let at = text.len() - after.len() - 1;
        if let Some(literal) = after.strip_prefix("${") {
            // `$${NAME}` stands for `${NAME}`.
            out.push_str("${");
            found = true;
            rest = literal;
            continue;
        }
        let Some(inner) = after.strip_prefix('{') else {
            // A lone `$`, as in `$share` or `$SYS`.
            out.push('$');
            rest = after;
            continue;
        };
        let Some((reference, after)) = inner.split_once('}') else {
            return Err((at..text.len(), ParseError::VariableUnclosed));
        };
        let range = at..at + reference.len() + 3;
        let (name, default) = match reference.split_once(":-") {
            Some((name, default)) => (name, Some(default)),
            None => (reference, None),
        };
        let first = name.chars().next();
        let valid = first.is_some_and(|c| c.is_ascii_alphabetic() || c == '_')
            && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        if !valid {
            return Err((range, ParseError::VariableName));
        }
        let value = match host {
            Some(host) => host.variable(name),
            None if default.is_some() => None,
            // This is valid as a name, a host, a topic and a token.
            None => Some(Ok(format!("unread-variable-{name}"))),
        };
        match (value, default) {
            (Some(Err(())), _) => {
                return Err((range, ParseError::VariableNotUtf8(name.to_owned())));
            }
            (Some(Ok(value)), None) => out.push_str(&value),
            // As in a shell: the default also stands in for an empty value.
            (Some(Ok(value)), Some(_)) if !value.is_empty() => out.push_str(&value),
            (_, Some(default)) => out.push_str(default),
            (None, None) => return Err((range, ParseError::VariableUnset(name.to_owned()))),
        }
        if out.len() > text.len() + room {
            return Err((range, ParseError::VariablesTooLarge));
        }
        found = true;
        rest = after;
    }
    out.push_str(rest);
    Ok(found.then_some(out))
}
