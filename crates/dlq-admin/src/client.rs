//! The calls of the admin API for a client, without I/O.
//!
//! Each function builds one [`Call`], whose type parameter is the type of the response. The caller
//! sends it over the network or to [`OfflineApi`](crate::OfflineApi).
//!
//! ```
//! use bridge_dlq_admin::client::{self, Call};
//! use bridge_dlq_admin::types::{BindingView, List};
//!
//! let call: Call<List<BindingView>> = client::bindings();
//! assert_eq!(call.path, "/api/v1/bindings");
//! ```

use std::fmt::Display;
use std::marker::PhantomData;
use std::time::Duration;

use bridge_control::{EntryId, ListCursor};
use bridge_core::{BindingKey, Name, TopicFilter};
use bytes::Bytes;
use serde_json::{Value, json};

use crate::types::{
    ActionPage, ActionQuery, BindingView, BridgeView, ConditionView, DeadLetterDetail,
    DeadLetterGroupList, DeadLetterPage, DeadLetterTotal, DeleteMessagesRequest, GiveUpResponse,
    ImportResponse, InjectRequest, InjectResponse, JobList, JobView, LeaveView, List,
    MAX_PAGE_SIZE, MessageDetail, MessagePage, MessageQuery, PauseResponse, ReassignRequest,
    ReassignResponse, ReconnectResponse, RedriveRequest, RedriveResponse, ReloadPlan,
    ReloadResponse, ReplicaView, ResendRequest, ResyncResponse, RouteView, SessionView, TopicList,
    TryResponse,
};

/// The time that the store may need to write the changes of one call.
const BATCH_TIME: Duration = Duration::from_secs(60);
/// The time that the bridge may need to read its whole trail.
const WHOLE_TRAIL_TIME: Duration = Duration::from_secs(600);
/// The time that the store may need to write one message.
const WRITE_TIME: Duration = Duration::from_secs(15);

/// In this header, a command tells the socket of a bridge who has started it with `sudo`.
pub const SUDO_HEADER: &str = "bridge-sudo-user";
/// In a response, this header names the one replica that the answer covers. In a request, it names the
/// replica that has to answer: any other one does nothing, and answers with 421.
pub const REPLICA_HEADER: &str = "bridge-replica";
/// In the response to an export, this header has the id of its job.
pub const JOB_HEADER: &str = "bridge-job";

/// A request whose response is a `T` in JSON.
#[derive(Debug, Clone)]
pub struct Call<T> {
    /// The path with its query.
    pub path: String,
    /// The body, which also decides the method.
    pub body: Body,
    /// How long the bridge may work before it responds. A client adds this to its timeout.
    pub extra_time: Duration,
    response: PhantomData<fn() -> T>,
}

/// The body of a request.
#[derive(Debug, Clone)]
pub enum Body {
    /// A GET request.
    None,
    /// A POST request with `application/json`.
    Json(Value),
    /// A POST request with `application/x-ndjson`.
    Ndjson(Bytes),
    /// A POST request with `application/yaml`. It changes nothing.
    Yaml(Bytes),
}

/// The response is a stream of lines. Each one is an object of JSON, unless the call asks for CSV.
#[derive(Debug, Clone, Copy)]
pub enum JsonLines {}

/// The response to a redrive.
#[derive(Debug, Clone, serde::Deserialize)]
#[serde(untagged)]
pub enum RedriveOrJob {
    /// The redrive has ended.
    Ended(RedriveResponse),
    /// It continues as this job.
    Job(Box<JobView>),
}

/// The messages that a tap shows.
#[derive(Debug, Clone, Default)]
pub struct TapQuery {
    /// Only messages of this route.
    pub route: Option<Name>,
    /// Only messages whose topic matches.
    pub topic: Option<TopicFilter>,
    /// Whether to show payloads.
    pub payload: bool,
    /// The most messages per second.
    pub rate: Option<u32>,
}

impl<T> Call<T> {
    fn new(path: impl Display, body: Body) -> Self {
        Self {
            path: format!("/api/v1/{path}"),
            body,
            extra_time: Duration::ZERO,
            response: PhantomData,
        }
    }

    fn get(path: impl Display) -> Self {
        Self::new(path, Body::None)
    }

    fn post(path: impl Display, body: Value) -> Self {
        Self::new(path, Body::Json(body))
    }

    /// Adds the fields of an object to the query, except those that are null.
    fn query(mut self, fields: &Value) -> Self {
        for (name, value) in fields.as_object().into_iter().flatten() {
            let value = match value {
                Value::Null => continue,
                Value::String(text) => form_urlencoded::byte_serialize(text.as_bytes()).collect(),
                other => other.to_string(),
            };
            let separator = if self.path.contains('?') { '&' } else { '?' };
            self.path = format!("{}{separator}{name}={value}", self.path);
        }
        self
    }

    fn page(self, limit: usize, cursor: Option<&str>) -> Self {
        let limit = (limit as u64).clamp(1, MAX_PAGE_SIZE);
        self.query(&json!({ "limit": limit, "cursor": cursor }))
    }

    fn taking(mut self, time: Duration) -> Self {
        self.extra_time += time;
        self
    }

    /// Asks the bridge to wait for the results. The time is rounded up to whole seconds.
    fn waiting(self, wait: Option<Duration>) -> Self {
        let seconds = wait.map(|wait| wait.as_secs() + u64::from(wait.subsec_nanos() > 0));
        self.query(&json!({ "wait": seconds }))
            .taking(wait.unwrap_or_default())
    }
}

/// Shows the state of the bridge as a whole.
pub fn bridge() -> Call<BridgeView> {
    Call::get("bridge")
}

/// Lists the sessions.
pub fn sessions() -> Call<List<SessionView>> {
    Call::get("sessions")
}

/// Lists what is wrong now.
pub fn conditions() -> Call<List<ConditionView>> {
    Call::get("conditions")
}

/// Lists the routes.
pub fn routes() -> Call<List<RouteView>> {
    Call::get("routes")
}

/// Lists the bindings.
pub fn bindings() -> Call<List<BindingView>> {
    Call::get("bindings")
}

/// Lists the other replicas that share the store, and with `all` also the one that answers.
pub fn replicas(all: bool) -> Call<List<ReplicaView>> {
    Call::get("replicas").query(&json!({ "all": all.then_some(true) }))
}

/// Lets the replica begin to leave its `$share` group. [`bridge`] shows the progress.
pub fn leave(force: bool) -> Call<LeaveView> {
    Call::post("leave", json!({}))
        .query(&json!({ "force": force.then_some(true) }))
        .taking(WRITE_TIME)
}

/// Applies the configuration file again, which may take the time `within`.
pub fn reload(force: bool, within: Duration) -> Call<ReloadResponse> {
    Call::post("config/reload", json!({}))
        .query(&json!({ "force": force.then_some(true) }))
        .taking(within)
}

/// Shows what a reload with this configuration file would change.
pub fn plan(file: Bytes) -> Call<ReloadPlan> {
    Call::new("config/plan", Body::Yaml(file))
}

/// Pauses or resumes a binding.
pub fn set_paused(key: &BindingKey, paused: bool) -> Call<PauseResponse> {
    let verb = if paused { "pause" } else { "resume" };
    Call::post(
        format!("bindings/{}/{}/{verb}", key.route, key.binding),
        json!({}),
    )
}

/// Gives the queue of a removed binding to another binding.
pub fn reassign_queue(from: &BindingKey, to: &BindingKey) -> Call<ReassignResponse> {
    let request = ReassignRequest { to: to.to_string() };
    Call {
        extra_time: WRITE_TIME,
        ..Call::post(format!("queues/{from}/reassign"), json!(request))
    }
}

/// Starts a job that deletes messages from queues, dead letters and the archive.
pub fn delete_messages(request: &DeleteMessagesRequest) -> Call<JobView> {
    Call::post("messages/delete", json!(request)).taking(WRITE_TIME)
}

/// Lets a session try to connect now.
pub fn reconnect(session: &Name) -> Call<ReconnectResponse> {
    Call::post(format!("sessions/{session}/reconnect"), json!({}))
}

/// Fetches the retained messages of a route again.
pub fn resync(route: &Name) -> Call<ResyncResponse> {
    Call::post(format!("routes/{route}/resync"), json!({})).taking(ResyncResponse::WAIT)
}

/// Sends a test message to a route.
pub fn inject(
    route: &Name,
    message: &InjectRequest,
    wait: Option<Duration>,
) -> Call<InjectResponse> {
    Call::post(format!("routes/{route}/inject"), json!(message))
        .taking(WRITE_TIME)
        .waiting(wait)
}

/// Finds one page of messages. `cursor` is the `next` of the previous page.
pub fn messages(query: &MessageQuery, limit: usize, cursor: Option<&str>) -> Call<MessagePage> {
    Call::get("messages")
        .query(&json!(query))
        .page(limit, cursor)
}

/// The `limit` topics of a search that have been silent for the longest time.
pub fn topics(query: &MessageQuery, limit: usize) -> Call<TopicList> {
    let call = Call::get("topics").query(&json!(query)).page(limit, None);
    call.taking(WHOLE_TRAIL_TIME)
}

/// Like [`messages`], with what the present steps make of each original.
pub fn messages_with_steps(
    query: &MessageQuery,
    limit: usize,
    cursor: Option<&str>,
) -> Call<MessagePage> {
    messages(query, limit, cursor).query(&json!({ "steps": true }))
}

/// Exports messages as `csv` or `jsonl`. The job in [`JOB_HEADER`] says whether the rows are all.
pub fn export_messages(
    query: &MessageQuery,
    format: &str,
    columns: Option<&str>,
) -> Call<JsonLines> {
    let options = json!({ "format": format, "columns": columns, "allow_incomplete": true });
    Call::get("messages/export")
        .query(&json!(query))
        .query(&options)
}

/// Shows a waiting message with its payload.
pub fn message(entry: &EntryId) -> Call<MessageDetail> {
    Call::get(format!("messages/{entry}"))
}

/// Tries to send a waiting message now.
pub fn try_message(entry: &EntryId, wait: Duration) -> Call<TryResponse> {
    Call::post(format!("messages/{entry}/try"), json!({})).waiting(Some(wait))
}

/// Makes a dead letter of a waiting message.
pub fn give_up(entry: &EntryId) -> Call<GiveUpResponse> {
    Call::post(format!("messages/{entry}/give-up"), json!({}))
}

/// Shows messages as they pass. Each line is empty or a [`TapLine`](crate::types::TapLine).
pub fn tap(query: &TapQuery) -> Call<JsonLines> {
    Call::get("tap").query(&json!({
        "route": query.route.as_ref().map(Name::as_str),
        "topic": query.topic.as_ref().map(TopicFilter::as_str),
        "payload": query.payload,
        "rate": query.rate,
    }))
}

/// Lists one page of dead letters. `cursor` is the `next` of the previous page.
pub fn dead_letters(
    query: &MessageQuery,
    limit: usize,
    cursor: Option<&str>,
) -> Call<DeadLetterPage> {
    Call::get("dead-letters")
        .query(&json!(query))
        .page(limit, cursor)
}

/// Lists a page that has only this dead letter, or else an older one. Unlike [`dead_letter`], this
/// reads no payload.
pub fn dead_letter_row(id: &EntryId) -> Call<DeadLetterPage> {
    let query = MessageQuery {
        route: Some(id.binding.route.to_string()),
        binding: Some(id.binding.binding.to_string()),
        ..MessageQuery::default()
    };
    dead_letters(&query, 1, Some(&ListCursor::at(id).to_string()))
}

/// Counts dead letters.
pub fn dead_letter_total(query: &MessageQuery) -> Call<DeadLetterTotal> {
    Call::get("dead-letters/total").query(&json!(query))
}

/// Counts dead letters by binding and reason.
pub fn dead_letter_groups(query: &MessageQuery) -> Call<DeadLetterGroupList> {
    Call::get("dead-letters/groups").query(&json!(query))
}

/// Starts a job that sends messages of the archive to a binding again.
pub fn resend(key: &BindingKey, request: &ResendRequest) -> Call<JobView> {
    Call::post(format!("bindings/{key}/resend"), json!(request)).taking(WRITE_TIME)
}

/// Shows a dead letter with its payload.
pub fn dead_letter(id: &EntryId) -> Call<DeadLetterDetail> {
    Call::get(format!("dead-letters/{id}"))
}

/// Exports dead letters. Each line is a [`DeadLetterDetail`] or an
/// [`UnreadableEntry`](crate::types::UnreadableEntry).
pub fn export(query: &MessageQuery) -> Call<JsonLines> {
    Call::get("dead-letters/export").query(&json!(query))
}

/// Imports the lines of an export.
pub fn import(lines: Bytes) -> Call<ImportResponse> {
    Call::new("dead-letters/import", Body::Ndjson(lines)).taking(BATCH_TIME)
}

/// Redrives any number of dead letters.
pub fn redrive(request: &RedriveRequest, wait: Option<Duration>) -> Call<RedriveOrJob> {
    Call::post("dead-letters/redrive", json!(request))
        .taking(BATCH_TIME)
        .waiting(wait)
}

/// Lists one page of what operators did. `cursor` is the `next` of the previous page.
pub fn actions(query: &ActionQuery, limit: usize, cursor: Option<&str>) -> Call<ActionPage> {
    Call::get("actions")
        .query(&json!(query))
        .page(limit, cursor)
}

/// Lists the latest jobs.
pub fn jobs() -> Call<JobList> {
    Call::get("jobs")
}

/// Shows a job.
pub fn job(id: &str) -> Call<JobView> {
    Call::get(format!("jobs/{id}"))
}

/// Cancels a job. The response has the state before the job stops.
pub fn cancel_job(id: &str) -> Call<JobView> {
    Call::post(format!("jobs/{id}/cancel"), json!({}))
}
