//! Makes a message of a request, and answers when all bindings have settled it (I07).

use std::sync::{Arc, Mutex, PoisonError};

use bridge_core::{Message, Topic, TopicFilter};
use bridge_net::http::{ConnectionSlot, RequestBody};
use bridge_transport_kit::{SettleState, SourceInbox, headers};
use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Body as _;
use hyper::header::{ACCEPT, ALLOW, AUTHORIZATION, CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use hyper::http::request::Parts;
use hyper::{Method, Request, Response, StatusCode};
use percent_encoding::percent_decode_str;
use serde_json::json;
use subtle::ConstantTimeEq as _;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, timeout, timeout_at};

use crate::idempotency::{KeyedRequest, KnownKeys};
use crate::login::Authorization;
use crate::request::is_of_the_message;
use crate::settings::HttpSettings;

/// The memory for bodies on their way into the inbox has this many parts.
const BODY_PARTS: u32 = 4_096;
/// A body of this size needs none of that memory: the number of connections limits such bodies. So
/// slow clients with large bodies do not delay small ones.
const SMALL_BODY: usize = 8 << 10;

/// The status of a request that is not accepted, and the explanation for its client.
type Declined = (StatusCode, &'static str);

const NOT_SETTLED: Declined = (
    StatusCode::SERVICE_UNAVAILABLE,
    "the message is not safe yet, but may still be delivered; send it again with the same Idempotency-Key",
);
/// This many bytes of a body have to arrive within each `answer_timeout`. A client that sends single
/// bytes must not keep its memory for ever.
const MIN_PROGRESS: usize = 16 << 10;
const TOO_SLOW: Declined = (
    StatusCode::REQUEST_TIMEOUT,
    "the next part of the body did not arrive within answer_timeout",
);
const TOO_LARGE: Declined = (
    StatusCode::PAYLOAD_TOO_LARGE,
    "the body is larger than max_body_size",
);

pub(crate) struct HttpEndpoint {
    settings: Arc<HttpSettings>,
    filters: Vec<TopicFilter>,
    inbox: SourceInbox,
    authorization: Authorization,
    keys: Mutex<KnownKeys>,
    bodies: Semaphore,
}

impl HttpEndpoint {
    pub(crate) fn new(
        settings: Arc<HttpSettings>,
        filters: Vec<TopicFilter>,
        inbox: SourceInbox,
    ) -> Self {
        Self {
            settings,
            filters,
            inbox,
            authorization: Authorization::default(),
            keys: Mutex::default(),
            bodies: Semaphore::new(BODY_PARTS as usize),
        }
    }

    pub(crate) async fn answer(
        &self,
        request: Request<RequestBody>,
    ) -> hyper::http::Result<Response<Full<Bytes>>> {
        let accepted = tokio::select! {
            biased;
            accepted = self.accept(request) => accepted,
            () = self.inbox.closed() => Err(NOT_SETTLED),
        };
        let Err((status, detail)) = accepted else {
            return Response::builder()
                .status(StatusCode::ACCEPTED)
                .body(Full::default());
        };
        let response = Response::builder()
            .status(status)
            .header(CONTENT_TYPE, "application/problem+json");
        let response = match status {
            StatusCode::SERVICE_UNAVAILABLE => response.header(RETRY_AFTER, 5),
            StatusCode::METHOD_NOT_ALLOWED => response.header(ALLOW, "POST, PUT"),
            StatusCode::UNAUTHORIZED if self.settings.options.login.username.is_some() => {
                response.header(WWW_AUTHENTICATE, "Basic realm=\"bridge\"")
            }
            StatusCode::UNAUTHORIZED => response.header(WWW_AUTHENTICATE, "Bearer"),
            _ => response,
        };
        let problem = json!({ "status": status.as_u16(), "title": status.canonical_reason(), "detail": detail });
        response.body(format!("{problem}\n").into())
    }

    async fn accept(&self, request: Request<RequestBody>) -> Result<(), Declined> {
        let (head, body) = request.into_parts();
        let slot = head.extensions.get::<ConnectionSlot>();
        if self.check_login(&head).await? {
            slot.inspect(|slot| slot.protect());
        }
        if head.method != Method::POST && head.method != Method::PUT {
            return Err((
                StatusCode::METHOD_NOT_ALLOWED,
                "send a message with POST or PUT",
            ));
        }
        let topic = self.topic(head.uri.path())?;
        let (payload, memory) = self.read(body, slot).await?;
        // From here on the client waits for the bridge.
        slot.inspect(|slot| slot.protect());
        let time_limit = self.settings.options.settle_timeout;
        let message = message(&head, topic, payload);
        let key = head
            .headers
            .get("idempotency-key")
            .filter(|key| !key.is_empty());
        let key = key.map(|key| KeyedRequest::new(key.as_bytes(), &message));
        let settled = timeout(time_limit, async {
            let progress = self.put(message, key).await?;
            drop(memory);
            progress.settled().await;
            Ok(())
        });
        settled.await.unwrap_or(Err(NOT_SETTLED))
    }

    /// Returns whether the client has logged in: false if the session needs no login.
    async fn check_login(&self, head: &Parts) -> Result<bool, Declined> {
        let expected = self.authorization.get(&self.settings, None).await;
        let Some(expected) = expected.map_err(|_| {
            (
                StatusCode::SERVICE_UNAVAILABLE,
                "the bridge cannot use the file with its token or password",
            )
        })?
        else {
            return Ok(false);
        };
        // The name of the scheme may be in upper or lower case (RFC 9110 §11.1).
        let [expected, given] = [Some(&expected), head.headers.get(AUTHORIZATION)]
            .map(|value| std::str::from_utf8(value?.as_bytes()).ok()?.split_once(' '));
        let agree = expected.zip(given).is_some_and(|(expected, given)| {
            expected.0.eq_ignore_ascii_case(given.0)
                && expected.1.as_bytes().ct_eq(given.1.as_bytes()).into()
        });
        agree.then_some(true).ok_or((
            StatusCode::UNAUTHORIZED,
            "the header Authorization is missing or wrong",
        ))
    }

    /// The topic of a message is its path below the URL of the session.
    fn topic(&self, path: &str) -> Result<Topic, Declined> {
        const NO_ROUTE: Declined = (StatusCode::NOT_FOUND, "no route takes this path as a topic");
        let below = path.strip_prefix(self.settings.url.path.expose().trim_end_matches('/'));
        let below = below
            .and_then(|below| below.strip_prefix('/'))
            .filter(|below| !below.is_empty())
            .ok_or(NO_ROUTE)?;
        let bytes: Vec<u8> = percent_decode_str(below).collect();
        let topic = Topic::from_bytes(&bytes)
            .ok()
            .filter(|topic| headers::to_text(&bytes) == topic.as_str());
        let topic = topic.ok_or((
            StatusCode::BAD_REQUEST,
            "the path is not a topic: use UTF-8 without +, # and control characters",
        ))?;
        let is_taken = self.filters.iter().any(|filter| filter.matches(&topic));
        is_taken.then_some(topic).ok_or(NO_ROUTE)
    }

    /// Reads a body. Also returns its part of the memory for all bodies.
    async fn read(
        &self,
        mut body: RequestBody,
        slot: Option<&ConnectionSlot>,
    ) -> Result<(Bytes, Option<SemaphorePermit<'_>>), Declined> {
        let limit = self.settings.options.max_body_size;
        let largest = body.size_hint().upper().unwrap_or(limit);
        let (mut payload, mut memory) = (Vec::new(), None);
        let (mut deadline, mut renewed_at) = (Instant::now() + self.settings.answer_timeout, 0);
        while body
            .size_hint()
            .lower()
            .saturating_add(payload.len() as u64)
            <= limit
        {
            let frame = timeout_at(deadline, body.frame()).await;
            let Some(frame) = frame.map_err(|_| TOO_SLOW)? else {
                return Ok((payload.into_boxed_slice().into(), memory));
            };
            let frame = frame.map_err(|_| (StatusCode::BAD_REQUEST, "the body is incomplete"))?;
            let data = frame.into_data().unwrap_or_default();
            if memory.is_none() && payload.len() + data.len() > SMALL_BODY {
                let waits_since = Instant::now();
                memory = Some(self.reserve(largest).await?);
                deadline += waits_since.elapsed();
            }
            payload.extend_from_slice(&data);
            if payload.len() >= renewed_at + MIN_PROGRESS {
                deadline = Instant::now() + self.settings.answer_timeout;
                renewed_at = payload.len();
                slot.inspect(|slot| slot.note_progress());
            }
        }
        Err(TOO_LARGE)
    }

    /// Waits for the memory for a whole body. Bodies that got their memory piece by piece could all
    /// remain incomplete.
    async fn reserve(&self, bytes: u64) -> Result<SemaphorePermit<'_>, Declined> {
        let parts = (bytes.saturating_mul(BODY_PARTS.into())).div_ceil(self.inbox.memory_limit());
        let parts = u32::try_from(parts).map_or(BODY_PARTS, |parts| parts.min(BODY_PARTS));
        let time_limit = self.settings.options.settle_timeout;
        let permit = timeout(time_limit, self.bodies.acquire_many(parts)).await;
        permit.ok().and_then(Result::ok).ok_or(NOT_SETTLED)
    }

    /// Puts the message into the inbox as soon as there is room, unless its request has come before.
    async fn put(
        &self,
        message: Message,
        key: Option<KeyedRequest>,
    ) -> Result<Arc<SettleState>, Declined> {
        loop {
            {
                let mut keys = self.keys.lock().unwrap_or_else(PoisonError::into_inner);
                let known = key.map_or(Ok(None), |key| keys.find(key));
                if let Some(progress) = known.map_err(|_| {
                    (
                        StatusCode::UNPROCESSABLE_ENTITY,
                        "this Idempotency-Key was used for another body",
                    )
                })? {
                    return Ok(progress);
                }
                if self.inbox.room() > 0 {
                    let progress = self.inbox.put(message, false);
                    if let Some(key) = key {
                        keys.add(key, progress.clone());
                    }
                    return Ok(progress);
                }
            }
            self.inbox.wait_for_room().await;
        }
    }
}

fn message(head: &Parts, topic: Topic, payload: Bytes) -> Message {
    let mut message = Message::new(topic, payload);
    for (name, value) in &head.headers {
        if is_of_the_message(name) && name != ACCEPT {
            // Another bridge may have encoded the value.
            let value = value
                .to_str()
                .map_or(value.as_bytes().into(), headers::to_bytes);
            headers::add(&mut message.properties, name.as_ref(), &value);
        }
    }
    if let Some(query) = head.uri.query() {
        headers::set(
            &mut message.properties,
            "http-query",
            headers::to_text(query.as_bytes()),
        );
    }
    message
}
