//! Reads the verdicts from the body of a response with a status 2xx. For the design see
//! `docs/dev/design-transports.md#http`.

use std::fmt;
use std::io::ErrorKind;
use std::sync::OnceLock;

use bridge_config::types::Expression;
use bridge_core::{InvalidStep, Topic};
use bridge_steps::{Query, QueryError};
use bytes::Bytes;
use hyper::Response;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::encoding::ContentCoding;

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

/// The messages in a request, as far as it matters for the positions that a server names.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RequestContent {
    pub(crate) messages: usize,
    /// That of the payload with the least certain number of items.
    pub(crate) shape: PayloadShape,
}
/// How many items a server can see in a payload.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PayloadShape {
    /// One line, or an element of an array.
    OneItem,
    /// Several lines. They can be one item, as for Elasticsearch, or several.
    SeveralLines,
    /// Only white space, which a server may skip.
    Blank,
}
/// What the body says about a request.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum BodyVerdict {
    /// The server has not taken the request.
    Refused(BodyRefusal),
    /// The server has accepted all messages except these, by their positions in the request.
    AcceptedExcept(Vec<(usize, BodyRefusal)>),
    /// The server has accepted all items except these, but it is not known to which messages they belong.
    Unassigned(Vec<BodyRefusal>),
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
    #[error("the body for `on_body` is neither plain nor valid gzip or deflate")]
    Encoding,
    #[error(
        "`on_body` must give true, false, a text, {{status, reason}}, or a list of {{index, status, reason}}: {0}"
    )]
    Output(#[from] serde_json::Error),
    #[error("`on_body` gives {0}, which is no verdict")]
    NoVerdict(Value),
    #[error("`on_body` names the index {index}, but the request has {messages} messages")]
    Index { index: usize, messages: usize },
}

impl RequestContent {
    /// Whether the positions in this list are those of the messages.
    fn matches(self, items: &[RefusedItem]) -> bool {
        // Only a list with an accepted item is certain to have all items.
        let is_complete = items.iter().any(|it| matches!(it.status, Some(200..300)));
        match self.shape {
            PayloadShape::OneItem => true,
            PayloadShape::SeveralLines => is_complete && items.len() == self.messages,
            PayloadShape::Blank => false,
        }
    }
}
impl BodyRule {
    /// Compiles the expression at the first call.
    pub(crate) fn query(&self) -> Result<&Query, &InvalidStep> {
        self.query.get_or_init(|| Query::new(&self.source)).as_ref()
    }

    /// Reads the [decoded](decode) body of the response to a request that went to `path`.
    pub(crate) fn read(
        &self,
        path: &Topic,
        body: &[u8],
        content: RequestContent,
    ) -> Result<BodyVerdict, BodyError> {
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
                list @ Value::Array(_) => serde_json::from_value(list)?,
                other => return Err(BodyError::NoVerdict(other)),
            };
        let (messages, has_positions) = (content.messages, content.matches(&items));
        let items = items.into_iter().map(|item| {
            let (status, reason) = (item.status, item.reason);
            (item.index, BodyRefusal { status, reason })
        });
        if !has_positions {
            return Ok(BodyVerdict::Unassigned(items.map(|(_, it)| it).collect()));
        }
        let checked = items.map(|(index, refusal)| {
            let item = (index < messages).then_some((index, refusal));
            item.ok_or(BodyError::Index { index, messages })
        });
        checked
            .collect::<Result<_, _>>()
            .map(BodyVerdict::AcceptedExcept)
    }
}

/// Removes the content coding from a body. `is_whole` says whether the body was read to its end.
pub(crate) fn decode(response: &mut Response<Vec<u8>>, is_whole: bool) -> Result<(), BodyError> {
    if response.body().len() > LONGEST_BODY {
        return Err(BodyError::TooLong);
    } else if !is_whole {
        return Err(BodyError::BrokenOff);
    }
    let coding = ContentCoding::take_from(response.headers_mut());
    if let Some(coding) = coding.map_err(|_| BodyError::Encoding)? {
        *response.body_mut() = match coding.decode(response.body(), LONGEST_BODY as u64) {
            Ok(body) => body.into(),
            Err(error) if error.kind() == ErrorKind::FileTooLarge => {
                return Err(BodyError::TooLong);
            }
            Err(_) => return Err(BodyError::Encoding),
        };
    }
    Ok(())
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
    use std::io::Write as _;

    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;

    fn read(expression: &str, body: &str) -> Result<BodyVerdict, BodyError> {
        let rule: BodyRule = serde_json::from_value(expression.into()).unwrap();
        let content = RequestContent {
            messages: 2,
            shape: PayloadShape::OneItem,
        };
        rule.read(&"bulk".parse().unwrap(), body.as_bytes(), content)
    }

    #[test]
    fn the_expression_never_sees_a_compressed_body() {
        let decoded = |coding, text: &str| {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
            encoder.write_all(text.as_bytes()).unwrap();
            let response = Response::builder().header("content-encoding", coding);
            let mut response = response.body(encoder.finish().unwrap()).unwrap();
            decode(&mut response, true).map(|()| response.into_body())
        };
        assert_eq!(decoded("gzip", "ERROR").unwrap(), b"ERROR");
        assert!(matches!(decoded("br", "ERROR"), Err(BodyError::Encoding)));
        let long = decoded("gzip", &" ".repeat(LONGEST_BODY + 1));
        assert!(long.unwrap_err().is_too_large());
    }

    #[test]
    fn only_true_and_a_list_without_the_message_mean_that_it_is_delivered() {
        let all = BodyVerdict::AcceptedExcept(Vec::new());
        assert_eq!(read(".ok", r#"{"ok":true}"#).unwrap(), all);
        assert_eq!(read(r#"$text == "OK""#, "OK").unwrap(), all);
        assert_eq!(read(".errors", r#"{"errors":[]}"#).unwrap(), all);
        assert_eq!(read(r#"$text == "" or .ok"#, "").unwrap(), all);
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
    fn refused_lines_are_not_taken_for_messages_only_because_they_are_as_many() {
        let rule: BodyRule = serde_json::from_value(".".into()).unwrap();
        let content = RequestContent {
            messages: 2,
            shape: PayloadShape::SeveralLines,
        };
        let read = |body: &str| rule.read(&"bulk".parse().unwrap(), body.as_bytes(), content);
        let both_lines_of_the_first = read(r#"[{"index":0},{"index":1}]"#).unwrap();
        assert!(matches!(
            both_lines_of_the_first,
            BodyVerdict::Unassigned(_)
        ));
        let all_items = read(r#"[{"index":0,"status":400},{"index":1,"status":201}]"#).unwrap();
        assert!(matches!(all_items, BodyVerdict::AcceptedExcept(_)));
    }

    #[test]
    fn a_body_that_is_too_long_or_too_much_work_asks_for_a_smaller_batch() {
        let mut long = Response::new(vec![b' '; LONGEST_BODY + 1]);
        assert!(decode(&mut long, false).unwrap_err().is_too_large());
        let items = format!("[{}0]", "0,".repeat(99_000));
        let work = read("map(range(99)) | true", &items);
        assert!(work.unwrap_err().is_too_large());
        assert!(!read(".ok", "<html>").unwrap_err().is_too_large());
    }
}
