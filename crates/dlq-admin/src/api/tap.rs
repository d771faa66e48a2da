//! Shows messages as they pass, one line of JSON for each.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use bridge_core::escape::escape_json;
use bridge_runtime::{TapFilter, TapReceiver, TapRecord};
use bytes::Bytes;
use data_encoding::BASE64;
use futures_util::stream;
use tokio::time::{Instant, sleep_until, timeout};

use super::selection::topics;
use crate::app::AppState;
use crate::audit::AuditGuard;
use crate::auth::{AccessRole, Auth, Principal};
use crate::listener::ShutdownToken;
use crate::problem::{Problem, ProblemDetails};
use crate::request::{Query, count};
use crate::types::{MessageQuery, TapEvent};

/// The default for the number of messages per second.
const DEFAULT_RATE: u64 = 20;
/// If no message is shown for this time, a line says that the tap is still open, and how many
/// messages were left out.
const HEARTBEAT: Duration = Duration::from_secs(1);
/// An answer ends after this time, and the client sends a new request. So a page session that has
/// ended stops working.
const MAX_DURATION: Duration = Duration::from_secs(5 * 60);

/// An open tap. When it is dropped, the audit log says so.
struct Tap {
    passed: TapReceiver,
    auth: Arc<Auth>,
    who: Principal,
    payload: bool,
    stops: Option<ShutdownToken>,
    ends: Instant,
    act: AuditGuard,
    shown: u64,
}

/// Show messages as they pass: when they are delivered, queued, refused or dropped. An empty line
/// means that the tap is still open. A line with nothing but `left_out` says how many messages were
/// not shown. The answer ends after five minutes. To continue, send the request again.
#[utoipa::path(
    get, path = "/api/v1/tap", tag = "messages", operation_id = "tap",
    params(
        ("route" = Option<String>, Query, description = "The name of the route"),
        ("binding" = Option<String>, Query, description = "The name of the binding, or `route/binding`"),
        ("topic" = Option<String>, Query,
         description = "A topic filter that matches the topic at the source or at the destination"),
        ("contains" = Option<String>, Query, description = "A text that the topic contains"),
        ("payload" = Option<bool>, Query, description = "Whether to show payloads"),
        ("rate" = Option<u64>, Query, minimum = 1, maximum = 1000,
         description = "How many messages to show per second; 20 by default. The others are counted"),
    ),
    responses(
        (status = 200, description = "One line for each", body = TapEvent,
         content_type = "application/x-ndjson"),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn tap(
    State(app): State<Arc<AppState>>,
    who: Principal,
    mut query: Query,
    request: Request,
) -> Result<Response, Problem> {
    let mut text = |name| query.take(name, str::parse::<String>);
    let place = MessageQuery {
        route: text("route")?,
        binding: text("binding")?,
        ..MessageQuery::default()
    };
    let (route, binding) = place.route_and_binding()?;
    let (topic, contains) = (text("topic")?, text("contains")?);
    let payload = query.take("payload", crate::request::boolean)?;
    let rate = query.take("rate", count(1, 1_000))?.unwrap_or(DEFAULT_RATE);
    query.end()?;
    place.require_known_binding(&app).await?;
    let asked = [
        ("route", route.as_ref().map(ToString::to_string)),
        ("binding", binding.as_ref().map(ToString::to_string)),
        ("topic", topic.clone()),
        ("contains", contains.clone()),
    ];
    let asked = asked
        .into_iter()
        .filter_map(|(name, value)| Some(format!(" {name}={:?}", value?)));
    let target = format!("messages{}", asked.collect::<String>());
    let filter = TapFilter {
        route,
        binding,
        topics: topics(topic.as_ref(), contains.as_ref())?,
        payload: payload.unwrap_or(false),
    };
    let payload = filter.payload;
    if payload {
        who.require(AccessRole::Reader, "a tap with payloads")?;
    }
    let act = if payload {
        app.audit(&who, "tap with payloads", target)
    } else {
        app.audit(&who, "tap", target).log_only()
    };
    let rate = u32::try_from(rate).unwrap_or(u32::MAX);
    let tap = Tap {
        passed: app.control.tap(filter, rate)?,
        payload,
        stops: request.extensions().get::<ShutdownToken>().cloned(),
        ends: Instant::now() + MAX_DURATION,
        act: act.begin().await?,
        shown: 0,
        auth: app.auth.clone(),
        who,
    };
    let lines = stream::unfold(tap, |mut tap| async {
        let line = tap.line().await?;
        Some((Ok::<_, !>(line), tap))
    });
    let media = [(header::CONTENT_TYPE, "application/x-ndjson")];
    Ok((media, Body::from_stream(lines)).into_response())
}

impl Tap {
    /// The next line; `None` at the end.
    async fn line(&mut self) -> Option<Bytes> {
        let stopped = async {
            match &self.stops {
                Some(ShutdownToken(stops)) => stops.cancelled().await,
                None => std::future::pending().await,
            }
        };
        let passed = tokio::select! {
            biased;
            () = stopped => return None,
            () = sleep_until(self.ends) => return None,
            passed = timeout(HEARTBEAT, self.passed.next()) => passed,
        };
        if !self.auth.still_accepts(&self.who) {
            return None;
        }
        let Ok(passed) = passed else {
            return Some(match self.passed.left_out() {
                0 => Bytes::from_static(b"\n"),
                count => format!("{{\"left_out\":{count}}}\n").into(),
            });
        };
        let passed = passed?;
        self.shown += 1;
        // Serializing texts and numbers cannot fail.
        let line = serde_json::to_string(&TapEvent::of(&passed, self.payload)).unwrap_or_default();
        Some((escape_json(&line) + "\n").into())
    }
}

impl Drop for Tap {
    fn drop(&mut self) {
        let shown = self.shown;
        self.act.ended(format_args!("{shown} messages were shown"));
    }
}

impl TapEvent {
    fn of(passed: &TapRecord, with_payload: bool) -> Self {
        let (stored, message) = (&passed.stored, &passed.stored.message);
        let payload = with_payload.then_some(&message.payload);
        let text = payload.and_then(|payload| std::str::from_utf8(payload).ok());
        Self {
            at: passed.at.to_string(),
            id: stored.id.to_string(),
            route: passed.binding.route.to_string(),
            binding: passed.binding.binding.to_string(),
            session: stored.session.to_string(),
            topic: message.topic.to_string(),
            destination_topic: passed.sent_to.to_string(),
            qos: message.qos as u8,
            retain: message.retain,
            payload_bytes: passed.size,
            outcome: passed.event.to_string(),
            took_microseconds: u64::try_from(passed.took.as_micros()).unwrap_or(u64::MAX),
            left_out: passed.left_out,
            payload: payload.map(|payload| BASE64.encode(payload)),
            payload_text: text.map(str::to_owned),
        }
    }
}
