//! Reads requests strictly: everything that is not known is refused, with its position.
use std::borrow::Cow;
use std::fmt;
use std::time::Duration;

use axum::body::{Body, HttpBody as _};
use axum::extract::{FromRequestParts, Request};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bridge_core::escape::escape_json;
use bridge_core::quantity::InvalidTimeSpec;
use bridge_core::quantity::{TimeSpec, parse_duration};
use bridge_core::{InvalidName, InvalidStep, Name, Timestamp};
use http_body_util::BodyExt as _;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::error::Category;
use tokio::time::{Instant, timeout_at};

use crate::auth::Principal;
use crate::listener::{Peer, ShutdownToken};
use crate::problem::{Problem, ProblemKind};
use crate::types::MAX_WAIT_SECONDS;

/// The largest body of most calls. 10,000 ids fit into it.
pub(crate) const BODY: usize = 1 << 20;
/// How long each [`BODY_PART`] of a body may take. A large body needs longer on a slow line or in a
/// busy bridge, so only the timeout of the call limits the whole body.
const BODY_TIMEOUT: Duration = Duration::from_secs(15);
/// A client has to send at least 35 kbit/s, so it cannot keep its turn by sending single bytes.
const BODY_PART: usize = 64 << 10;

/// The whole body, of at most `limit` bytes.
pub(crate) async fn body(request: Request, limit: usize) -> Result<bytes::Bytes, Problem> {
    // If the client announces a body that is too large, it gets its answer before it sends the
    // body.
    let announced = request.headers().get(header::CONTENT_LENGTH);
    let announced = announced.and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
    if announced.is_some_and(|length| length > limit as u64) {
        return Err(too_large(limit));
    }
    let stops = request.extensions().get::<ShutdownToken>().cloned();
    let stopped = async {
        match stops {
            Some(ShutdownToken(stops)) => stops.cancelled_owned().await,
            None => std::future::pending().await,
        }
    };
    tokio::select! {
        biased;
        body = collect(request.into_body(), limit) => body,
        // A stop does not wait for the rest of the body.
        () = stopped => Err(Problem::stopping()),
    }
}

/// Reads `body` to its end, as long as it makes progress.
async fn collect(mut body: Body, limit: usize) -> Result<bytes::Bytes, Problem> {
    let too_slow = |_| {
        let kib = BODY_PART >> 10;
        let detail = format!("each {kib} KiB of the body must arrive within {BODY_TIMEOUT:?}");
        Problem::new(ProblemKind::TooSlow, detail)
    };
    let incomplete = |_| Problem::new(ProblemKind::MalformedJson, "the body is not complete");
    // A buffer that grows needs twice its size while it is moved.
    let announced = usize::try_from(body.size_hint().lower()).unwrap_or(limit);
    let mut bytes = Vec::with_capacity(announced.min(limit));
    let mut deadline = Instant::now() + BODY_TIMEOUT;
    while let Some(frame) = timeout_at(deadline, body.frame()).await.map_err(too_slow)? {
        let data = frame.map_err(incomplete)?.into_data().unwrap_or_default();
        let length = bytes.len() + data.len();
        if length > limit {
            return Err(too_large(limit));
        }
        if length / BODY_PART > bytes.len() / BODY_PART {
            deadline = Instant::now() + BODY_TIMEOUT;
        }
        bytes.extend_from_slice(&data);
    }
    Ok(bytes.into())
}

fn too_large(limit: usize) -> Problem {
    let detail = format!("at most {limit} bytes are allowed");
    Problem::new(ProblemKind::TooLarge, detail)
}

/// Parses the body as JSON.
pub(crate) async fn json<T: DeserializeOwned>(request: Request) -> Result<T, Problem> {
    json_within(request, BODY).await
}

/// Parses a body of at most `limit` bytes as JSON.
pub(crate) async fn json_within<T: DeserializeOwned>(
    request: Request,
    limit: usize,
) -> Result<T, Problem> {
    if !is_media(request.headers(), "application/json") {
        return Err(Problem::new(
            ProblemKind::NotJson,
            "send JSON, with `Content-Type: application/json`",
        ));
    }
    parse(&body(request, limit).await?)
}

/// Parses bytes as JSON.
pub(crate) fn parse<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Problem> {
    serde_json::from_slice(bytes).map_err(|error| {
        let kind = match error.classify() {
            Category::Data => ProblemKind::Invalid,
            Category::Syntax | Category::Eof | Category::Io => ProblemKind::MalformedJson,
        };
        let (line, column) = (error.line(), error.column());
        let text = error.to_string();
        let place = format!(" at line {line} column {column}");
        let detail = text.strip_suffix(&place).unwrap_or(&text);
        Problem::new(kind, detail).at(line, column)
    })
}

/// Whether the body has this media type.
pub(crate) fn is_media(headers: &HeaderMap, wanted: &str) -> bool {
    let value = headers.get(header::CONTENT_TYPE);
    let media = value.and_then(|value| value.to_str().ok());
    let media = media.and_then(|media| media.split(';').next());
    media.is_some_and(|media| media.trim().eq_ignore_ascii_case(wanted))
}

/// The parameters of a query. Each one may appear once, and unknown ones are refused.
#[derive(Debug)]
pub(crate) struct Query {
    left: Vec<(String, String)>,
    known: Vec<&'static str>,
    /// Whether the query is valid UTF-8.
    is_text: bool,
}

impl Query {
    pub(crate) fn of(request: &Parts) -> Self {
        let query = request.uri.query().unwrap_or_default();
        let pairs = form_urlencoded::parse(query.as_bytes());
        let own = |text: Cow<'_, str>| text.into_owned();
        Self {
            left: pairs.map(|(name, value)| (own(name), own(value))).collect(),
            known: Vec::new(),
            is_text: is_text(query),
        }
    }

    /// Takes the parameter `name` and reads it with `parse`, whose error says what is allowed.
    pub(crate) fn take<T, E: fmt::Display>(
        &mut self,
        name: &'static str,
        parse: impl FnOnce(&str) -> Result<T, E>,
    ) -> Result<Option<T>, Problem> {
        self.known.push(name);
        let Some(place) = self.left.iter().position(|(key, _)| key == name) else {
            return Ok(None);
        };
        let (_, value) = self.left.remove(place);
        if self.left.iter().any(|(key, _)| key == name) {
            return Err(Problem::new(ProblemKind::Invalid, "it appears twice").field(name));
        }
        field(name, &value, parse).map(Some)
    }

    /// Refuses the parameters that were not taken.
    pub(crate) fn end(self) -> Result<(), Problem> {
        if !self.is_text {
            return Err(Problem::new(
                ProblemKind::Invalid,
                "the query is not valid UTF-8",
            ));
        }
        match self.left.into_iter().next() {
            None => Ok(()),
            Some((name, _)) => {
                let known = self.known.join(", ");
                let detail = if known.is_empty() {
                    "this call has no parameters".to_owned()
                } else {
                    format!("this call has no such parameter; its parameters are {known}")
                };
                Err(Problem::new(ProblemKind::Invalid, detail).field(truncated(&name)))
            }
        }
    }
}

/// Whether the `%` codes of a query make valid UTF-8. The parser of forms would replace invalid
/// bytes, and so change the value.
fn is_text(query: &str) -> bool {
    percent_encoding::percent_decode_str(query)
        .decode_utf8()
        .is_ok()
}

impl<S: Send + Sync> FromRequestParts<S> for Query {
    type Rejection = !;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Self::Rejection> {
        Ok(Self::of(parts))
    }
}

/// The body of a call that has none. It may be empty, `null` or `{}`: an option there would be ignored (I41).
#[derive(Debug)]
pub(crate) struct NoBody;

impl<S: Send + Sync> axum::extract::FromRequest<S> for NoBody {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let bytes = body(request, BODY).await?;
        let marks = bytes.iter().filter(|byte| !byte.is_ascii_whitespace());
        if ["", "null", "{}"]
            .iter()
            .any(|it| marks.clone().eq(it.as_bytes()))
        {
            return Ok(Self);
        }
        let detail = "this call has no body; its options are in the query";
        Err(Problem::new(ProblemKind::Invalid, detail))
    }
}

/// The parameters of a path.
#[derive(Debug)]
pub(crate) struct Path<T>(pub(crate) T);

impl<T: DeserializeOwned + Send, S: Send + Sync> FromRequestParts<S> for Path<T> {
    type Rejection = Problem;

    /// All parameters are texts, so the only possible error is invalid UTF-8.
    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        #[expect(
            clippy::disallowed_types,
            reason = "this type replaces it, with better errors"
        )]
        let path = axum::extract::Path::from_request_parts(parts, state).await;
        let path = path.map_err(|_| Problem::not_found("a name in the path is not valid UTF-8"))?;
        Ok(Self(path.0))
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Peer {
    type Rejection = Problem;

    /// The listener sets it for every request.
    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let peer = parts.extensions.get::<Self>().copied();
        peer.ok_or_else(Problem::defect)
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Principal {
    type Rejection = Problem;

    /// The guard sets this for every client that may use the API. Without the guard, this is a
    /// defect, and the request is refused.
    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let who = parts.extensions.get::<Self>().cloned();
        who.ok_or_else(Problem::defect)
    }
}

/// The beginning of a text from a client, short enough to be repeated in an answer.
pub(crate) fn truncated(text: &str) -> String {
    let mut short: String = text.chars().take(60).collect();
    if short.len() < text.len() {
        short.push('…');
    }
    short
}

/// Why the text of a field or of a parameter is refused.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InvalidValue {
    #[error("it must not be empty")]
    Empty,
    #[error("it must be true or false")]
    Boolean,
    #[error("it must be a whole number from {min} to {max}")]
    Count { min: u64, max: u64 },
    #[error("it must be a duration such as 10s, up to {MAX_WAIT_SECONDS}s")]
    Wait,
    #[error("it must be the `next` of the previous page")]
    Cursor,
    #[error("it is not a step")]
    Step,
    #[error("{}{}{}", .0.message, if .0.remedy.is_empty() { "" } else { "; " }, .0.remedy)]
    Expression(InvalidStep),
}

/// Reads the text of the field `name` with `parse`, whose error says what is allowed.
pub(crate) fn field<T, E: fmt::Display>(
    name: &'static str,
    text: &str,
    parse: impl FnOnce(&str) -> Result<T, E>,
) -> Result<T, Problem> {
    parse(text).map_err(|why| Problem::new(ProblemKind::Invalid, why.to_string()).field(name))
}

/// A name of a route or a binding.
pub(crate) fn name(text: &str) -> Result<Name, InvalidName> {
    Name::parse_binding(text)
}

pub(crate) fn boolean(text: &str) -> Result<bool, InvalidValue> {
    text.parse().map_err(|_| InvalidValue::Boolean)
}

/// Reads a whole number from `min` to `max`.
pub(crate) fn count(min: u64, max: u64) -> impl Fn(&str) -> Result<u64, InvalidValue> {
    move |text| {
        let number = text.parse().ok().filter(|n| (min..=max).contains(n));
        number.ok_or(InvalidValue::Count { min, max })
    }
}

/// Reads the parameter `wait`: a duration, or a number of seconds.
pub(crate) fn wait(text: &str) -> Result<Duration, InvalidValue> {
    let seconds = text.parse().map(Duration::from_secs);
    let wait = seconds.or_else(|_| parse_duration(text)).ok();
    let wait = wait.filter(|wait| *wait <= Duration::from_secs(MAX_WAIT_SECONDS));
    wait.ok_or(InvalidValue::Wait)
}

/// Reads a time as in RFC 3339, or an age: `15m`, `2h` or `7d` ago.
pub(crate) fn instant(text: &str, now: Timestamp) -> Result<Timestamp, InvalidTimeSpec> {
    Ok(text.parse::<TimeSpec>()?.resolve(now))
}

/// I23: the status is never 200 if something has failed.
pub(crate) const fn batch_status(succeeded: bool) -> StatusCode {
    if succeeded {
        StatusCode::OK
    } else {
        StatusCode::MULTI_STATUS
    }
}

/// A value as JSON.
pub(crate) struct Json<T>(pub(crate) T);

impl<T: Serialize> IntoResponse for Json<T> {
    fn into_response(self) -> Response {
        match serde_json::to_string(&self.0) {
            Ok(body) => {
                let media = [(header::CONTENT_TYPE, "application/json")];
                (media, Body::from(escape_json(&body))).into_response()
            }
            Err(failure) => {
                tracing::error!(event = "answer_failed", error = %failure);
                Problem::defect().into_response()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::{StreamExt as _, stream};

    use super::*;

    /// The HTTP status for a body that arrives with `bytes` in each second.
    async fn status_of_upload(bytes: usize, seconds: usize) -> StatusCode {
        let chunks = stream::repeat(vec![b' '; bytes]).take(seconds);
        let chunks = chunks.then(async |chunk| {
            tokio::time::sleep(Duration::from_secs(1)).await;
            Ok::<_, !>(chunk)
        });
        let answer = body(Request::new(Body::from_stream(chunks)), BODY).await;
        answer.into_response().status()
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_body_is_read_as_long_as_it_makes_progress() {
        // 64 kbit/s.
        assert_eq!(status_of_upload(8_000, 100).await, 200);
        assert_eq!(status_of_upload(16_000, 100).await, 413);
        assert_eq!(status_of_upload(1, 100).await, 408);
    }

    #[test]
    fn a_query_is_taken_whole_or_refused() {
        let query = |text: &str| {
            let request = Request::builder().uri(format!("/x?{text}")).body(());
            Query::of(&request.unwrap().into_parts().0)
        };
        let mut good = query("limit=5&route=a%2Fb+c");
        assert_eq!(good.take("limit", count(1, 9)).unwrap(), Some(5));
        let route = good.take("route", str::parse::<String>).unwrap();
        assert_eq!(route.as_deref(), Some("a/b c"));
        assert_eq!(good.take("other", count(1, 9)).unwrap(), None);
        assert!(good.end().is_ok());
        assert!(query("limit=5&limit=6").take("limit", count(1, 9)).is_err());
        assert!(query("limit=10").take("limit", count(1, 9)).is_err());
        assert!(query("limit=").take("limit", count(1, 9)).is_err());
        assert!(query("lmit=1").end().is_err());
        for (text, is_text) in [("ä%C3%A4%zz%", true), ("%FF", false), ("%C3ä", false)] {
            assert_eq!(super::is_text(text), is_text, "{text}");
        }
        let mut odd = query("route=%ff");
        odd.take("route", str::parse::<String>).unwrap();
        assert!(odd.end().is_err());
        assert!(query("").end().is_ok());
    }
}
