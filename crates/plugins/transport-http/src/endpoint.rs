//! Makes a message of a request, and answers when all bindings have settled it (I07).

use std::collections::HashSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bridge_core::{FilterTrie, Message, Topic, TopicFilter};
use bridge_net::http::{ConnectionSlot, RequestBody, Throttle};
use bridge_transport_kit::credentials::SecretSource;
use bridge_transport_kit::{SettleState, SourceInbox, headers};
use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Body as _;
use hyper::header::{
    ACCEPT, ACCEPT_ENCODING, ALLOW, AUTHORIZATION, CONTENT_TYPE, ORIGIN, RETRY_AFTER,
    WWW_AUTHENTICATE,
};
use hyper::http::request::Parts;
use hyper::{Method, Request, Response, StatusCode};
use jiff::Timestamp;
use parking_lot::{Mutex, MutexGuard};
use percent_encoding::percent_decode_str;
use serde_json::json;
use subtle::ConstantTimeEq as _;
use tokio::sync::{mpsc, oneshot};
use tokio::task::yield_now;
use tokio::time::{Instant, timeout, timeout_at};
use tracing::warn;

use crate::body_memory::{BodyMemory, BodyPools};
use crate::encoding::{ContentCoding, DECODER_MEMORY};
use crate::headers::is_of_the_message;
use crate::idempotency::{KeyedRequest, KnownKeys};
use crate::login::{ExpectedSecret, authorization};
use crate::settings::HttpSettings;
use crate::signature::{SignatureError, SignatureSettings};

/// Each refusal of a further client without a login counts.
const MAX_ASKED_CLIENTS: usize = 10_000;

/// The status of a request that is not accepted, and the explanation for its client.
type Declined = (StatusCode, &'static str);

/// A request that waits until its key is saved. Dropping the sender ends the wait.
pub(crate) type SaveRequest = oneshot::Sender<()>;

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
const UNKNOWN_ENCODING: Declined = (
    StatusCode::UNSUPPORTED_MEDIA_TYPE,
    "the Content-Encoding has to be one of gzip, deflate and identity",
);
const NO_MEMORY: Declined = (
    StatusCode::SERVICE_UNAVAILABLE,
    "other requests use the memory for bodies; send it again",
);
const NO_SECRET: Declined = (
    StatusCode::SERVICE_UNAVAILABLE,
    "the bridge cannot use the file with its token, password or secret",
);

pub(crate) struct HttpEndpoint {
    settings: Arc<HttpSettings>,
    filters: FilterTrie<()>,
    /// Those that end with a slash.
    filters_with_slash: FilterTrie<()>,
    inbox: SourceInbox,
    login_secret: ExpectedSecret,
    signature_secret: ExpectedSecret,
    throttle: Throttle,
    started: Instant,
    has_logged_origin: AtomicBool,
    /// The clients whose latest request has had no login, so that the source has asked for one.
    asked_for_login: Mutex<HashSet<IpAddr>>,
    keys: Mutex<KnownKeys>,
    saves: mpsc::Sender<SaveRequest>,
    /// The largest body in bytes, before and after it is decoded.
    body_limit: u64,
    bodies: BodyPools,
}

impl HttpEndpoint {
    pub(crate) fn new(
        settings: Arc<HttpSettings>,
        filters: &[TopicFilter],
        inbox: SourceInbox,
        keys: KnownKeys,
        saves: mpsc::Sender<SaveRequest>,
    ) -> Self {
        // A client repeats a request whose answer it has missed.
        inbox.expect_unmarked_redeliveries();
        Self {
            body_limit: settings.options.body_limit(settings.memory),
            settings,
            filters: filters.iter().map(|filter| (filter, ())).collect(),
            filters_with_slash: filters
                .iter()
                .filter(|it| it.as_str().ends_with('/'))
                .map(|it| (it, ()))
                .collect(),
            inbox,
            login_secret: ExpectedSecret::default(),
            signature_secret: ExpectedSecret::default(),
            throttle: Throttle::default(),
            started: Instant::now(),
            has_logged_origin: AtomicBool::new(false),
            asked_for_login: Mutex::default(),
            keys: Mutex::new(keys),
            saves,
            bodies: BodyPools::default(),
        }
    }

    pub(crate) fn keys(&self) -> MutexGuard<'_, KnownKeys> {
        self.keys.lock()
    }

    pub(crate) async fn answer(
        &self,
        request: Request<RequestBody>,
        peer: IpAddr,
    ) -> hyper::http::Result<Response<Full<Bytes>>> {
        let uri = request.uri().clone();
        let is_expected = self.is_expected_refusal(&request, peer);
        let accepted = tokio::select! {
            biased;
            accepted = self.accept(request, peer) => accepted,
            () = self.inbox.closed() => Err(NOT_SETTLED),
        };
        // After a 503, the client sends the request again, and other conditions say why it has to.
        if let Err((status, detail)) = accepted
            && status.is_client_error()
            && !is_expected
        {
            // The path of the session may be a secret.
            let path = self
                .below_url(uri.path())
                .unwrap_or("a path outside of the URL of the session");
            self.inbox
                .refused_request(path, format!("{} ({detail})", status.as_u16()));
        }
        if accepted == Ok(true) {
            // After the 202, a repeat has to be recognised also if the bridge is killed at once.
            let (save, saved) = oneshot::channel();
            if self.saves.send(save).await.is_ok() {
                let _ = saved.await;
            }
        }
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
            StatusCode::UNSUPPORTED_MEDIA_TYPE => response.header(ACCEPT_ENCODING, "gzip, deflate"),
            StatusCode::METHOD_NOT_ALLOWED => response.header(ALLOW, "POST, PUT"),
            StatusCode::UNAUTHORIZED if self.settings.options.login.username().is_some() => {
                response.header(WWW_AUTHENTICATE, "Basic realm=\"bridge\"")
            }
            StatusCode::UNAUTHORIZED => response.header(WWW_AUTHENTICATE, "Bearer"),
            _ => response,
        };
        let problem = json!({ "status": status.as_u16(), "title": status.canonical_reason(), "detail": detail });
        response.body(format!("{problem}\n").into())
    }

    /// Whether the refusal of `request` would be a part of normal operation. A load balancer asks for `/`, and many
    /// clients send their password only after a first 401.
    fn is_expected_refusal(&self, request: &Request<RequestBody>, peer: IpAddr) -> bool {
        if matches!(*request.method(), Method::GET | Method::HEAD) && request.uri() == "/" {
            return true;
        }
        if self.settings.options.login.username().is_none() {
            return false;
        }
        let mut asked = self.asked_for_login.lock();
        if request.headers().contains_key(AUTHORIZATION) {
            asked.remove(&peer);
            return false;
        }
        asked.len() < MAX_ASKED_CLIENTS && asked.insert(peer)
    }

    /// Returns whether the request has an idempotency key.
    async fn accept(&self, request: Request<RequestBody>, peer: IpAddr) -> Result<bool, Declined> {
        let (mut head, body) = request.into_parts();
        let slot = head.extensions.get::<ConnectionSlot>();
        self.check_origin(&head, peer)?;
        if self.check_login(&head, peer).await? {
            slot.inspect(|slot| slot.protect());
        }
        if head.method != Method::POST && head.method != Method::PUT {
            return Err((
                StatusCode::METHOD_NOT_ALLOWED,
                "send a message with POST or PUT",
            ));
        }
        let topic = self.topic(head.uri.path())?;
        let coding = ContentCoding::take_from(&mut head.headers).map_err(|_| UNKNOWN_ENCODING)?;
        let mut memory = self.bodies.begin(body.size_hint().lower());
        let mut payload = self.read(body, slot, &mut memory).await?;
        let signature = self.settings.options.signature.as_ref();
        if let Some(signature) = signature {
            self.check_signature(signature, &head, &payload, peer)
                .await?;
            // With this header, a reader of the message could send the request again.
            head.headers.remove(signature.header());
        }
        // From here on the client waits for the bridge.
        slot.inspect(|slot| slot.protect());
        if let Some(coding) = coding {
            payload = self.decode(coding, payload, &mut memory).await?;
        }
        let time_limit = self.settings.options.settle_timeout;
        let message = message(&head, topic, payload);
        let name = signature.and_then(SignatureSettings::id_header);
        let key = head.headers.get(name.unwrap_or("idempotency-key"));
        let key = key.filter(|key| !key.is_empty());
        let key = key.map(|key| KeyedRequest::new(key.as_bytes(), &message));
        let settled = timeout(time_limit, async {
            let progress = self.put(message, key).await?;
            drop(memory);
            progress.settled().await;
            Ok(key.is_some())
        });
        settled.await.unwrap_or(Err(NOT_SETTLED))
    }

    /// Refuses requests of web pages. Any page can make the browser of its visitor send a POST, also
    /// to `localhost` and with a remembered password. The source serves no page, so an origin equal to
    /// its `Host` is foreign too (DNS rebinding).
    fn check_origin(&self, head: &Parts, peer: IpAddr) -> Result<(), Declined> {
        // A browser sends a URL or `null` (RFC 6454 §6.2). Any other value is a header of the message.
        let mut origins = head.headers.get_all(ORIGIN).iter();
        let origin =
            origins.find(|it| *it == "null" || it.as_bytes().windows(3).any(|it| it == b"://"));
        let is_allowed = match origin {
            Some(origin) => {
                let mut allowed = self.settings.options.allowed_origins.iter();
                allowed.any(|allowed| allowed.as_bytes().eq_ignore_ascii_case(origin.as_bytes()))
            }
            None => head
                .headers
                .get("sec-fetch-site")
                .is_none_or(|site| site == "none"),
        };
        if is_allowed {
            return Ok(());
        }
        if !self.has_logged_origin.swap(true, Ordering::Relaxed) {
            let origin =
                origin.and_then(|origin| origin.to_str().ok()?.get(..origin.len().min(200)));
            warn!(event = "origin_refused", session = %self.settings.name, %peer, origin, "a web page has sent a request; if it may, add it to `allowed_origins`; further ones are not logged");
        }
        Err((
            StatusCode::FORBIDDEN,
            "the request comes from a web page that is not in allowed_origins",
        ))
    }

    /// Makes guessing slow, and logs wrong guesses. Returns `is_right`.
    async fn slow_guesses(&self, peer: IpAddr, is_right: bool, wrong: &str) -> bool {
        let look = || is_right.then_some(());
        let checked = self
            .throttle
            .check(peer, self.started.elapsed(), look)
            .await;
        if let Some(not_logged) = checked.err().and_then(|wrong| wrong.not_logged) {
            warn!(event = "source_login_failed", session = %self.settings.name, %peer, not_logged, wrong, "a request was refused");
        }
        is_right
    }

    async fn check_signature(
        &self,
        signature: &SignatureSettings,
        head: &Parts,
        body: &[u8],
        peer: IpAddr,
    ) -> Result<(), Declined> {
        let secret = self
            .signature_secret
            .get(&signature.secret().ok_or(NO_SECRET)?)
            .await;
        let key = signature
            .usable_key(&secret.map_err(|_| NO_SECRET)?)
            .map_err(|_| NO_SECRET)?;
        let verified = signature.verify(&key, &head.headers, body, Timestamp::now());
        let (wrong, detail) = match verified {
            Err(SignatureError::Missing) => (
                signature.header(),
                "the header with the signature is missing, or has another format",
            ),
            Err(SignatureError::Expired) => (
                "time",
                "the signed time is more than five minutes from the clock of the bridge",
            ),
            Err(SignatureError::Wrong) | Ok(()) => (
                "signature",
                "the signature does not match: the secret or the body differs",
            ),
        };
        let is_right = self.slow_guesses(peer, verified.is_ok(), wrong).await;
        is_right
            .then_some(())
            .ok_or((StatusCode::UNAUTHORIZED, detail))
    }

    /// Returns whether the client has logged in: false if the session needs no login.
    async fn check_login(&self, head: &Parts, peer: IpAddr) -> Result<bool, Declined> {
        let options = &self.settings.options;
        let Some(SecretSource::Given(password)) = options.secret() else {
            return Ok(false);
        };
        let secret = self
            .login_secret
            .get(&password)
            .await
            .map_err(|_| NO_SECRET)?;
        let expected = authorization(options, Some(&secret))
            .ok()
            .flatten()
            .ok_or(NO_SECRET)?;
        // The name of the scheme may be in upper or lower case (RFC 9110 §11.1).
        let [expected, given] = [Some(&expected), head.headers.get(AUTHORIZATION)]
            .map(|value| std::str::from_utf8(value?.as_bytes()).ok()?.split_once(' '));
        let agree = expected.zip(given).is_some_and(|(expected, given)| {
            expected.0.eq_ignore_ascii_case(given.0)
                && expected.1.as_bytes().ct_eq(given.1.as_bytes()).into()
        });
        // A request without the header is no guess: many clients first wait for the 401.
        let agree = head.headers.contains_key(AUTHORIZATION)
            && self.slow_guesses(peer, agree, "login").await;
        agree.then_some(true).ok_or((
            StatusCode::UNAUTHORIZED,
            "the header Authorization is missing or wrong",
        ))
    }

    fn below_url<'a>(&self, path: &'a str) -> Option<&'a str> {
        path.strip_prefix(self.settings.url.path.expose().trim_end_matches('/'))
    }

    /// The topic of a message is its path below the URL of the session. It ends with a slash only if a route needs
    /// that.
    fn topic(&self, path: &str) -> Result<Topic, Declined> {
        const NO_ROUTE: Declined = (StatusCode::NOT_FOUND, "no route takes this path as a topic");
        let below = self.below_url(path);
        if matches!(below, Some("" | "/")) {
            let detail = "the path has no topic: add at least one level, as in …/events";
            return Err((StatusCode::NOT_FOUND, detail));
        }
        let below = below.and_then(|below| below.strip_prefix('/'));
        let below = below.ok_or(NO_ROUTE)?;
        let bytes: Vec<u8> = percent_decode_str(below.trim_end_matches('/')).collect();
        let topic = Topic::from_bytes(&bytes)
            .ok()
            .filter(|topic| headers::to_text(&bytes) == topic.as_str());
        let topic = topic.ok_or((
            StatusCode::BAD_REQUEST,
            "the path is not a topic: use UTF-8 without +, # and control characters",
        ))?;
        let is_taken = |topic: &Topic| !self.filters.matching(topic).is_empty();
        // In `a/+`, the `+` would take an empty level, which no client has sent.
        let with_slash = Topic::parse(&format!("{topic}/")).map_err(|_| NO_ROUTE)?;
        let (is_sent, is_named) = (
            below.ends_with('/'),
            !self.filters_with_slash.matching(&with_slash).is_empty(),
        );
        if is_taken(&topic) && !(is_sent && is_named) {
            return Ok(topic);
        }
        let is_meant = is_sent || is_named;
        (is_meant && is_taken(&with_slash))
            .then_some(with_slash)
            .ok_or(NO_ROUTE)
    }

    async fn read(
        &self,
        mut body: RequestBody,
        slot: Option<&ConnectionSlot>,
        memory: &mut BodyMemory<'_>,
    ) -> Result<Bytes, Declined> {
        let limit = self.body_limit;
        let mut payload = Vec::new();
        let (mut deadline, mut renewed_at) = (Instant::now() + self.settings.answer_timeout, 0);
        while body
            .size_hint()
            .lower()
            .saturating_add(payload.len() as u64)
            <= limit
        {
            let frame = timeout_at(deadline, body.frame()).await;
            let Some(frame) = frame.map_err(|_| TOO_SLOW)? else {
                return Ok(payload.into_boxed_slice().into());
            };
            let frame = frame.map_err(|_| (StatusCode::BAD_REQUEST, "the body is incomplete"))?;
            let data = frame.into_data().unwrap_or_default();
            let waits_since = Instant::now();
            self.reserve(memory, payload.len() + data.len()).await?;
            deadline += waits_since.elapsed();
            payload.extend_from_slice(&data);
            if payload.len() >= renewed_at + MIN_PROGRESS {
                deadline = Instant::now() + self.settings.answer_timeout;
                renewed_at = payload.len();
                slot.inspect(|slot| slot.note_progress());
            }
        }
        Err(TOO_LARGE)
    }

    /// Decodes a body. This can take seconds, so other tasks run between the steps (I28).
    async fn decode(
        &self,
        coding: ContentCoding,
        body: Bytes,
        memory: &mut BodyMemory<'_>,
    ) -> Result<Bytes, Declined> {
        const CORRUPT: Declined = (StatusCode::BAD_REQUEST, "the body cannot be decompressed");
        memory.begin_decoding(body.len() as u64 + DECODER_MEMORY);
        self.reserve(memory, 0).await?;
        let mut decoder = coding.in_steps(&body);
        let mut payload = Vec::new();
        while let Some(data) = decoder.step().map_err(|_| CORRUPT)? {
            self.reserve(memory, payload.len() + data.len()).await?;
            payload.extend_from_slice(data);
            yield_now().await;
        }
        Ok(payload.into_boxed_slice().into())
    }

    /// Waits until a body may have `size` bytes.
    async fn reserve(&self, memory: &mut BodyMemory<'_>, size: usize) -> Result<(), Declined> {
        if size as u64 > self.body_limit {
            return Err(TOO_LARGE);
        }
        let grown = memory.grow(size as u64, self.inbox.memory_limit());
        match timeout(self.settings.options.settle_timeout, grown).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_)) | Err(_) => Err(NO_MEMORY),
        }
    }

    /// Puts the message into the inbox as soon as there is room, unless its request has come before.
    async fn put(
        &self,
        message: Message,
        key: Option<KeyedRequest>,
    ) -> Result<Arc<SettleState>, Declined> {
        loop {
            {
                let mut keys = self.keys();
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
