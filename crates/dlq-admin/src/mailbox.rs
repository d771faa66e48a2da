//! Lets a replica pass a call to the others, through a document in the database that they share. For
//! the design see `docs/dev/design-replicas.md#one-address`.
//!
//! ```text
//!   caller     writes the call ─────────► waits ─────────────────► removes the call
//!   recipient            marks it as taken ─► runs it ─► writes its answer
//! ```
//!
//! A recipient runs a call only after the document says that it has taken the call. So a call runs at
//! most once at each replica, and a caller that withdraws a call knows who has not run it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::{HeaderName, HeaderValue, StatusCode, header};
use axum::response::Response;
use bridge_core::{Document, StateStore, StoreError};
use hyper::service::Service as _;
use hyper_util::service::TowerToHyperService;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::sync::{Mutex, Semaphore};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::auth::{Auth, ForwardedClient, Logouts, Principal};
use crate::problem::Elsewhere;
use crate::types::{ReplicaRole, ReplicaView};

static DOCUMENT: Document<MailboxDocument> = Document::json("admin.json", 1);
/// How long one read or change of the document may take.
const STORE_TIMEOUT: Duration = Duration::from_secs(5);
/// How often a replica looks for calls, and how often a caller looks for answers.
const CALLS_INTERVAL: Duration = Duration::from_millis(250);
const ANSWERS_INTERVAL: Duration = Duration::from_millis(50);
/// The pause after a failure of the database, and between two reads of a replica that is alone.
const IDLE_INTERVAL: Duration = Duration::from_secs(2);
/// A call is withdrawn from a replica that has not taken it within this time.
const TAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a replica may work on a call. A call can wait for a verdict for 60 s.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(90);
/// A replica removes a call that it has seen for this long, because its caller has ended.
const MAX_AGE: Duration = Duration::from_secs(150);
/// How many calls of one process may be in the document. Further ones wait, so that it stays small.
const MAX_CALLS: usize = 16;
/// The headers of an answer that its client needs.
const HEADERS: [HeaderName; 2] = [header::LOCATION, header::RETRY_AFTER];

/// The access of this process to the document.
#[derive(Debug)]
pub(crate) struct Mailbox {
    /// The name of this process as a recipient. Two processes of one replica have different ones.
    pub(crate) process_id: String,
    /// Locked during each request, so that the mailbox needs only one connection.
    store: Mutex<Arc<dyn StateStore>>,
    /// It has the logouts.
    auth: Arc<Auth>,
    /// The ids of the calls for which this process waits. It withdraws its other calls.
    awaited: parking_lot::Mutex<BTreeSet<String>>,
    free_calls: Semaphore,
}

/// Whether the process with this id has reported lately.
type IsRunning<'a> = &'a (dyn Fn(&str) -> bool + Sync);

/// Keeps a call of this process in the document until it is dropped.
struct AwaitedCall<'a> {
    mailbox: &'a Mailbox,
    id: String,
}

/// What a process has seen of the calls. Its times are its own, because the clocks of replicas may differ.
struct SeenCalls {
    /// When the last read began that has succeeded. A call that it has not shown is younger.
    last_read: Instant,
    first_seen: BTreeMap<String, Instant>,
    /// The calls that this process has run. A database that goes back in time may show them as new.
    done: BTreeSet<String>,
}

/// A request for another replica.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct ForwardedRequest {
    pub(crate) client: ForwardedClient,
    pub(crate) method: String,
    /// The path with its query.
    pub(crate) uri: String,
    /// JSON, or empty.
    pub(crate) body: String,
}

/// The response of another replica.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct ForwardedResponse {
    pub(crate) status: u16,
    /// Whether the response has the mark [`Elsewhere`].
    pub(crate) is_elsewhere: bool,
    headers: BTreeMap<String, String>,
    body: String,
}

/// How far one replica has come with a call.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CallState {
    /// The replica has done nothing.
    NotTaken,
    /// The replica may have carried out the call.
    Taken,
    Answered(ForwardedResponse),
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct MailboxDocument {
    /// By their ids, which begin with the process id of the caller.
    calls: BTreeMap<String, ForwardedCall>,
    logouts: Logouts,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct ForwardedCall {
    request: ForwardedRequest,
    /// By the process ids of the recipients.
    states: BTreeMap<String, CallState>,
}

// === impl Mailbox ===

impl Mailbox {
    pub(crate) fn new(store: Arc<dyn StateStore>, auth: Arc<Auth>) -> Self {
        Self {
            process_id: format!("{:016x}", rand::random::<u64>()),
            store: Mutex::new(store),
            auth,
            awaited: parking_lot::Mutex::default(),
            free_calls: Semaphore::new(MAX_CALLS),
        }
    }

    /// Sends `request` to the replicas `to`, and returns how far each has come. This waits until all have
    /// answered or have had their time, or until one answer `is_enough`.
    ///
    /// If the database fails, the call counts as taken. If the future is dropped, the call is withdrawn.
    pub(crate) async fn ask(
        &self,
        (to, is_running): (&[ReplicaView], IsRunning<'_>),
        request: &ForwardedRequest,
        is_enough: fn(&ForwardedResponse) -> bool,
    ) -> Vec<CallState> {
        let running = to.iter().filter(|it| it.role != ReplicaRole::Silent);
        let recipients = running.filter_map(|replica| replica.process_id.clone());
        let call = ForwardedCall {
            request: request.clone(),
            states: recipients.map(|it| (it, CallState::NotTaken)).collect(),
        };
        let mut states = self
            .send(is_running, &call, is_enough)
            .await
            .unwrap_or_else(|| {
                let recipients = call.states.into_keys();
                recipients.map(|it| (it, CallState::Taken)).collect()
            });
        let state = |replica: &ReplicaView| states.remove(replica.process_id.as_ref()?);
        let states = to.iter().map(state);
        states.map(|it| it.unwrap_or(CallState::NotTaken)).collect()
    }

    /// Returns the last states of `call`, or `None` if these are not known.
    async fn send(
        &self,
        is_running: IsRunning<'_>,
        call: &ForwardedCall,
        is_enough: fn(&ForwardedResponse) -> bool,
    ) -> Option<BTreeMap<String, CallState>> {
        let _permit = self.free_calls.acquire().await;
        let awaited = AwaitedCall::new(self);
        let id = &awaited.id;
        // This also writes the logouts.
        let post = |document: &mut MailboxDocument| document.calls.insert(id.clone(), call.clone());
        self.change(post).await.ok()?;
        let began = Instant::now();
        let is_awaited = |(process_id, state): (&String, &CallState)| match state {
            CallState::NotTaken => began.elapsed() < TAKE_TIMEOUT,
            CallState::Taken => began.elapsed() < ANSWER_TIMEOUT && is_running(process_id),
            CallState::Answered(_) => false,
        };
        let collect = |document: &mut MailboxDocument| {
            // The call is missing if the database has gone back to an earlier state.
            let Some(ForwardedCall { states, .. }) = document.calls.get(id) else {
                return ControlFlow::Break(None);
            };
            let has_enough = states.values().filter_map(CallState::answer).any(is_enough);
            if !has_enough && states.iter().any(is_awaited) {
                return ControlFlow::Continue(());
            }
            ControlFlow::Break(document.calls.remove(id).map(|call| call.states))
        };
        loop {
            if let ControlFlow::Break(states) = self.change(collect).await.ok()? {
                return states;
            }
            sleep(ANSWERS_INTERVAL).await;
        }
    }

    /// Answers the calls of other replicas with `routes`. Never returns. Call this before any other replica
    /// knows this process.
    pub(crate) async fn answer_calls(
        self: &Arc<Self>,
        routes: Router,
        is_alone: impl Fn() -> bool,
    ) {
        let (mut running, mut seen_calls) = (JoinSet::new(), SeenCalls::new(Instant::now()));
        loop {
            // A database that fails is a condition of its own.
            let calls = self.take(&mut seen_calls).await;
            let is_idle = calls.is_err() || is_alone();
            for (id, request) in calls.unwrap_or_default() {
                running.spawn(self.clone().answer(routes.clone(), id, request));
            }
            while running.try_join_next().is_some() {}
            sleep(if is_idle {
                IDLE_INTERVAL
            } else {
                CALLS_INTERVAL
            })
            .await;
        }
    }

    async fn answer(self: Arc<Self>, routes: Router, id: String, request: ForwardedRequest) {
        let Some(request) = request.into_http() else {
            return;
        };
        let Ok(response) = TowerToHyperService::new(routes).call(request).await;
        let response = ForwardedResponse::of(response).await;
        let write = |document: &mut MailboxDocument| {
            if let Some(call) = document.calls.get_mut(&id) {
                let answered = CallState::Answered(response.clone());
                call.states.insert(self.process_id.clone(), answered);
            }
        };
        let began = Instant::now();
        while self.change(write).await.is_err() && began.elapsed() < ANSWER_TIMEOUT {
            sleep(IDLE_INTERVAL).await;
        }
    }

    /// Takes the calls for this process. It also exchanges the logouts.
    async fn take(
        &self,
        seen_calls: &mut SeenCalls,
    ) -> Result<Vec<(String, ForwardedRequest)>, StoreError> {
        let began = Instant::now();
        let take = |document: &mut _| seen_calls.take(document, &self.process_id, Instant::now());
        let taken = self.change(take).await?;
        Ok(seen_calls.confirm(began, taken))
    }

    /// Changes the document. `change` may be called several times.
    async fn change<T>(
        &self,
        mut change: impl FnMut(&mut MailboxDocument) -> T,
    ) -> Result<T, StoreError> {
        let changing = async {
            let store = self.store.lock().await;
            let updated = DOCUMENT.update(&**store, |stored| {
                // A call that was in it gets no answer. Each replica adds the logouts that it knows again.
                let mut document = stored.or_if_unreadable(MailboxDocument::default);
                document.calls.retain(|id, _| {
                    !id.starts_with(&self.process_id) || self.awaited.lock().contains(id)
                });
                self.auth.exchange_logouts(&mut document.logouts);
                let result = change(&mut document);
                (Some(document), result)
            });
            updated.await
        };
        let after = STORE_TIMEOUT;
        let changed = timeout(after, changing).await;
        changed.unwrap_or(Err(StoreError::Unanswered { after }))
    }
}

// === impl AwaitedCall ===

impl<'a> AwaitedCall<'a> {
    fn new(mailbox: &'a Mailbox) -> Self {
        let id = format!("{}-{:016x}", mailbox.process_id, rand::random::<u64>());
        mailbox.awaited.lock().insert(id.clone());
        Self { mailbox, id }
    }
}

impl Drop for AwaitedCall<'_> {
    fn drop(&mut self) {
        self.mailbox.awaited.lock().remove(&self.id);
    }
}

// === impl SeenCalls ===

impl SeenCalls {
    const fn new(now: Instant) -> Self {
        Self {
            last_read: now,
            first_seen: BTreeMap::new(),
            done: BTreeSet::new(),
        }
    }

    /// Marks the new calls for `process_id` as taken, and returns them. Removes the calls that are too old.
    fn take(
        &mut self,
        document: &mut MailboxDocument,
        process_id: &str,
        now: Instant,
    ) -> Vec<(String, ForwardedRequest)> {
        let calls = &mut document.calls;
        calls.retain(|id, _| now - *self.first_seen.entry(id.clone()).or_insert(now) < MAX_AGE);
        self.first_seen
            .retain(|id, seen| calls.contains_key(id) || now - *seen < MAX_AGE);
        self.done.retain(|id| self.first_seen.contains_key(id));
        // After an outage, a caller may have given up without being able to withdraw its call.
        let is_in_time = now - self.last_read < TAKE_TIMEOUT;
        let mut taken = Vec::new();
        for (id, call) in calls {
            match call.states.get_mut(process_id) {
                Some(state @ CallState::NotTaken) if is_in_time => {
                    *state = CallState::Taken;
                    taken.push((id.clone(), call.request.clone()));
                }
                Some(CallState::NotTaken) => drop(call.states.remove(process_id)),
                _ => {}
            }
        }
        taken
    }

    /// The store has saved the marks of `taken`, in a request that has begun at `began`. Returns the calls
    /// that this process has not run yet.
    fn confirm(
        &mut self,
        began: Instant,
        mut taken: Vec<(String, ForwardedRequest)>,
    ) -> Vec<(String, ForwardedRequest)> {
        self.last_read = began;
        taken.retain(|(id, _)| self.done.insert(id.clone()));
        taken
    }
}

// === impl ForwardedRequest ===

impl ForwardedRequest {
    fn into_http(self) -> Option<Request> {
        let request = Request::builder()
            .method(self.method.as_str())
            .uri(self.uri);
        let request = request.header(header::CONTENT_TYPE, "application/json");
        let request = request.extension(Principal::from(self.client));
        request.body(Body::from(self.body)).ok()
    }
}

// === impl ForwardedResponse ===

impl ForwardedResponse {
    async fn of(response: Response) -> Self {
        let (head, body) = response.into_parts();
        let body = to_bytes(body, usize::MAX).await.unwrap_or_default();
        let headers = HEADERS.iter().filter_map(|name| {
            let value = head.headers.get(name)?.to_str().ok()?;
            Some((name.to_string(), value.to_owned()))
        });
        Self {
            status: head.status.as_u16(),
            is_elsewhere: head.extensions.get::<Elsewhere>().is_some(),
            headers: headers.collect(),
            body: String::from_utf8_lossy(&body).into_owned(),
        }
    }

    pub(crate) fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }

    /// The body, if it has this type.
    pub(crate) fn json<T: DeserializeOwned>(&self) -> Option<T> {
        serde_json::from_str(&self.body).ok()
    }

    /// The response for the client. Whoever can write to the database chooses its content, so the
    /// browser must take it only as JSON.
    pub(crate) fn to_http(&self) -> Response {
        let mut response = Response::new(Body::from(self.body.clone()));
        *response.status_mut() = StatusCode::from_u16(self.status)
            .ok()
            .filter(|status| status.is_success() || status.as_u16() >= 400)
            .unwrap_or(StatusCode::BAD_GATEWAY);
        let media = if self.is_success() {
            "application/json"
        } else {
            crate::problem::MEDIA_TYPE
        };
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(media));
        for name in HEADERS {
            let value = self.headers.get(name.as_str());
            headers.extend(value.and_then(|value| Some((name, value.parse().ok()?))));
        }
        response
    }
}

// === impl CallState ===

impl CallState {
    pub(crate) const fn answer(&self) -> Option<&ForwardedResponse> {
        match self {
            Self::Answered(response) => Some(response),
            Self::NotTaken | Self::Taken => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn document_with_call_for(process_id: &str) -> MailboxDocument {
        let client = json!({ "name": "ada", "role": "admin", "via": "", "address": null });
        let request = json!({ "client": client, "method": "GET", "uri": "/", "body": "" });
        let call = json!({ "request": request, "states": { process_id: "not_taken" } });
        serde_json::from_value(json!({ "calls": { "caller-1": call } })).unwrap()
    }

    #[test]
    fn a_call_is_taken_once_and_only_by_its_recipient() {
        let (now, mut document) = (Instant::now(), document_with_call_for("b"));
        let mut take = |process_id| {
            SeenCalls::new(now)
                .take(&mut document, process_id, now)
                .len()
        };
        assert_eq!([take("a"), take("b"), take("b")], [0, 1, 0]);
    }

    #[test]
    fn a_call_that_may_have_waited_through_an_outage_is_never_taken() {
        let (start, mut document) = (Instant::now(), document_with_call_for("b"));
        let (mut seen_calls, now) = (SeenCalls::new(start), start + TAKE_TIMEOUT);
        assert!(seen_calls.take(&mut document, "b", now).is_empty());
        seen_calls.last_read = now;
        assert!(seen_calls.take(&mut document, "b", now).is_empty());
    }

    #[test]
    fn a_call_runs_once_although_a_failover_of_the_database_shows_it_as_new_again() {
        let now = Instant::now();
        let mut seen_calls = SeenCalls::new(now);
        let runs = [(); 2].map(|()| {
            let taken = seen_calls.take(&mut document_with_call_for("b"), "b", now);
            seen_calls.confirm(now, taken).len()
        });
        assert_eq!(runs, [1, 0]);
    }

    #[test]
    fn the_call_of_a_caller_that_has_ended_is_removed() {
        let (start, mut document) = (Instant::now(), document_with_call_for("b"));
        let mut seen_calls = SeenCalls::new(start);
        for (age, calls) in [(Duration::ZERO, 1), (ANSWER_TIMEOUT, 1), (MAX_AGE, 0)] {
            seen_calls.take(&mut document, "a", start + age);
            assert_eq!(document.calls.len(), calls, "{age:?}");
        }
    }
}
