//! Reads the verdicts from the body of a response with a status 2xx (decision 68).

use std::fmt;
use std::sync::OnceLock;

use bridge_config::types::Expression;
use bridge_core::{InvalidStep, Topic};
use bridge_steps::{Query, QueryError};
use bytes::Bytes;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The longest body that an expression reads.
pub(crate) const LONGEST_BODY: usize = Query::MAX_INPUT_BYTES;

/// The expression `on_body` of a binding.
#[derive(Deserialize, Serialize, JsonSchema)]
#[serde(transparent)]
#[schemars(inline)]
pub(crate) struct BodyRule {
    #[schemars(with = "Expression")]
    source: String,
    #[serde(skip)]
    query: OnceLock<Result<Query, InvalidStep>>,
}

/// What the body says about a request.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum BodyVerdict {
    /// The server has not taken the request.
    Refused(BodyRefusal),
    /// The server has accepted all messages except these, by their positions in the request.
    AcceptedExcept(Vec<(usize, BodyRefusal)>),
}

/// What the server says about a request or a message that it has not taken.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct BodyRefusal {
    /// The HTTP status with the same meaning.
    pub(crate) status: Option<u16>,
    pub(crate) reason: Option<String>,
}

/// An item of the list that an expression gives.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RefusedItem {
    index: usize,
    status: Option<u16>,
    reason: Option<String>,
}

/// The object that an expression gives.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RefusedRequest {
    status: u16,
    reason: Option<String>,
}

/// Why a body gives no verdict.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BodyError {
    #[error("`on_body` is invalid")]
    Invalid,
    #[error("`on_body` fails on the response: {0}")]
    Expression(QueryError),
    #[error("the body is longer than 1 MiB, so `on_body` cannot read it")]
    TooLong,
    #[error("the body for `on_body` has broken off")]
    BrokenOff,
    #[error(
        "`on_body` must give true, false, a text, {{status, reason}}, or a list of {{index, status, reason}}: {0}"
    )]
    Output(#[from] serde_json::Error),
    #[error("`on_body` names the index {index}, but the request has {messages} messages")]
    Index { index: usize, messages: usize },
}

impl BodyRule {
    /// Compiles the expression at the first call.
    pub(crate) fn query(&self) -> Result<&Query, &InvalidStep> {
        self.query.get_or_init(|| Query::new(&self.source)).as_ref()
    }

    /// Reads the response to a request with this many `messages`, which went to `path`.
    pub(crate) fn read(
        &self,
        path: &Topic,
        (body, is_whole): (&[u8], bool),
        messages: usize,
    ) -> Result<BodyVerdict, BodyError> {
        if body.len() > LONGEST_BODY {
            return Err(BodyError::TooLong);
        } else if !is_whole {
            return Err(BodyError::BrokenOff);
        }
        let query = self.query().map_err(|_| BodyError::Invalid)?;
        let output = query.run(path, Bytes::copy_from_slice(body));
        let refused = |status, reason| Ok(BodyVerdict::Refused(BodyRefusal { status, reason }));
        let items: Vec<RefusedItem> =
            match serde_json::from_slice(&output.map_err(BodyError::Expression)?)? {
                Value::Bool(true) => Vec::new(),
                Value::Bool(false) => return refused(None, None),
                Value::String(reason) => return refused(None, Some(reason)),
                object @ Value::Object(_) => {
                    let RefusedRequest { status, reason } = serde_json::from_value(object)?;
                    return refused(Some(status), reason);
                }
                list => serde_json::from_value(list)?,
            };
        let checked = items.into_iter().map(
            |RefusedItem {
                 index,
                 status,
                 reason,
             }| {
                let item = (index < messages).then_some((index, BodyRefusal { status, reason }));
                item.ok_or(BodyError::Index { index, messages })
            },
        );
        checked
            .collect::<Result<_, _>>()
            .map(BodyVerdict::AcceptedExcept)
    }
}

impl BodyError {
    /// Whether the response to a smaller batch may be readable.
    pub(crate) const fn is_too_large(&self) -> bool {
        match self {
            Self::TooLong => true,
            Self::Expression(error) => error.is_too_large(),
            _ => false,
        }
    }
}

impl PartialEq for BodyRule {
    fn eq(&self, other: &Self) -> bool {
        self.source == other.source
    }
}

impl Eq for BodyRule {}

impl fmt::Debug for BodyRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.source.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(expression: &str, body: &str) -> Result<BodyVerdict, BodyError> {
        let rule: BodyRule = serde_json::from_value(expression.into()).unwrap();
        rule.read(&"bulk".parse().unwrap(), (body.as_bytes(), true), 2)
    }

    #[test]
    fn only_true_and_a_list_without_the_message_mean_that_it_is_delivered() {
        let all = BodyVerdict::AcceptedExcept(Vec::new());
        assert_eq!(read(".ok", r#"{"ok":true}"#).unwrap(), all);
        assert_eq!(read(r#"$text == "OK""#, "OK").unwrap(), all);
        assert_eq!(read(".errors", r#"{"errors":[]}"#).unwrap(), all);
        let refused = read(".ok", r#"{"ok":"true"}"#).unwrap();
        assert!(matches!(refused, BodyVerdict::Refused(_)));
        for (expression, body) in [
            (".ok", "{}"),
            (".ok", r#"{"ok":1}"#),
            (".ok", "<html>Please log in</html>"),
            (".ok", ""),
            (".[]", "[]"),
            (".[]", "[true,false]"),
            (".", "[1]"),
            (".", "{}"),
            (".", r#"[{"index":2}]"#),
            (".", r#"[{"index":0,"state":429}]"#),
            (".", r#"[{"reason":"no"}]"#),
        ] {
            assert!(read(expression, body).is_err(), "{expression} on {body}");
        }
    }

    #[test]
    fn a_body_that_is_too_long_or_too_much_work_asks_for_a_smaller_batch() {
        let items = |count| format!("[{}0]", "0,".repeat(count));
        for (expression, body) in [
            ("true", items(600_000)),
            ("map(range(99)) | true", items(99_000)),
        ] {
            assert!(
                read(expression, &body).unwrap_err().is_too_large(),
                "{expression}"
            );
        }
        assert!(!read(".ok", "<html>").unwrap_err().is_too_large());
    }
}
