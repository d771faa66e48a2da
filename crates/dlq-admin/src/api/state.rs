//! The state of the bridge, its sessions, its routes and its bindings.

use std::sync::Arc;

use axum::extract::State;
use bridge_core::{Link, Name, Outage, QoS, Quantity, ReasonCode, SourceState};
use bridge_runtime::{BindingSpec, BindingStatus, DeliveryMode, Status};
use serde::Serialize;
use utoipa::ToSchema;

use crate::admin::{App, LeaseFacts};
use crate::auth::Who;
use crate::problem::{Problem, ProblemDetails};
use crate::rates::{Counts, PerSecond};
use crate::request::{Json, Query};

/// The bridge as a whole.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct BridgeView {
    /// The name of the bridge.
    id: String,
    /// The version of the program.
    version: String,
    /// The current time of the machine.
    #[schema(format = DateTime)]
    now: String,
    /// When the configuration that is in use was read.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    configured: Option<String>,
    /// Why the current configuration file is not in use, one line for each reason. Empty while it
    /// is in use.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    configuration_problems: Vec<String>,
    /// The name of this replica, if replicas share their store.
    #[serde(skip_serializing_if = "Option::is_none")]
    replica: Option<String>,
    /// Why the store that replicas share cannot be used. Absent while it works.
    #[serde(skip_serializing_if = "Option::is_none")]
    store_problem: Option<String>,
    /// `active` or `standby`; absent if no session is exclusive.
    #[serde(skip_serializing_if = "Option::is_none")]
    role: Option<&'static str>,
    /// The replica that holds the lease of the exclusive sessions, if it is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    lease_holder: Option<String>,
    /// A number that grows each time a replica gets the lease.
    #[serde(skip_serializing_if = "Option::is_none")]
    lease_token: Option<u64>,
    sessions: usize,
    /// The number of sessions that are missing a connection.
    sessions_down: usize,
    routes: usize,
    bindings: usize,
    /// The number of bindings whose queue is blocked.
    blocked: usize,
    queued: u64,
    deferred: u64,
    dead_letters: u64,
    /// Bindings that are no longer in the configuration, but still have waiting messages.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    removed_bindings: Vec<RemovedBinding>,
}

/// A binding that is no longer in the configuration, but still sends its waiting messages.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct RemovedBinding {
    route: String,
    binding: String,
    /// How many messages wait there.
    waiting: u64,
}

/// One session.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct SessionView {
    name: String,
    /// The URLs of its brokers, without anything secret.
    brokers: Vec<String>,
    /// `MQTT`, `HTTP`, `Kafka`, `Redis Streams`, or the name of another transport.
    transport: &'static str,
    /// The version of MQTT; empty for other transports.
    protocol: String,
    /// What the broker keeps while the bridge is disconnected: `ephemeral` or `persistent`.
    /// Empty for other transports than MQTT.
    mode: String,
    /// The connection that reads. Absent if nothing is read, and for an exclusive session on
    /// standby.
    #[serde(skip_serializing_if = "Option::is_none")]
    source: Option<Connection>,
    /// The connection that writes. Absent if nothing is written, and for an exclusive session on
    /// standby.
    #[serde(skip_serializing_if = "Option::is_none")]
    destination: Option<Connection>,
}

/// One connection of a session.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Connection {
    /// The MQTT client id, or the consumer group; empty if the connection has neither.
    client_id: String,
    /// `down` or `connected`. The connection that reads can also be `subscribed`, and the one that
    /// writes `overloaded`.
    state: &'static str,
    /// Why the connection is down or overloaded; absent while it works.
    #[serde(skip_serializing_if = "Option::is_none")]
    outage: Option<OutageView>,
}

/// Why a connection is missing.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct OutageView {
    /// The complete reason in one sentence.
    why: String,
    /// Since when the connection is missing.
    #[schema(format = DateTime)]
    since: String,
    /// The address that was tried last.
    #[schema(example = "mqtts://broker.example:8883")]
    address: String,
    /// Why the latest attempt failed, or the connection ended, in the words of the broker or the
    /// system.
    #[schema(example = "connection refused")]
    reason: String,
    /// When the next attempt begins; absent during an attempt, and while the session waits for its
    /// lease.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    next_attempt: Option<String>,
}

impl From<&Outage> for OutageView {
    fn from(outage: &Outage) -> Self {
        Self {
            why: outage.to_string(),
            since: outage.since.to_string(),
            address: outage.address.clone(),
            reason: outage.reason.clone(),
            next_attempt: outage.next_attempt.map(|at| at.to_string()),
        }
    }
}

/// One route.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct RouteView {
    name: String,
    /// The session that it reads from.
    session: String,
    /// Its topic filters.
    topics: Vec<String>,
    /// The topic filters that the broker refuses.
    refused_topics: Vec<String>,
    /// `store_and_forward`, `outbox` or `direct_hold`.
    delivery: &'static str,
    /// The names of its bindings.
    bindings: Vec<String>,
}

/// One binding.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct BindingView {
    route: String,
    binding: String,
    /// The session that it publishes to.
    session: String,
    /// The template for the topic at the destination.
    topic: String,
    /// The QoS to publish with; absent if messages keep their own.
    #[serde(skip_serializing_if = "Option::is_none")]
    qos: Option<u8>,
    /// `live`, `replaying`, `blocked`, `link_down`, `overloaded`, `recalling` or `paused`.
    state: &'static str,
    /// Whether an operator has paused it.
    paused: bool,
    /// Whether the latest attempt to send the first message of the queue has failed.
    blocked: bool,
    /// Why nothing moves, since when, and what happens next; absent while it moves.
    #[serde(skip_serializing_if = "Option::is_none")]
    why: Option<String>,
    /// Since when nothing moves, if that is known.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    since: Option<String>,
    /// When the binding or its session tries again, if that is known.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    next_attempt: Option<String>,
    /// The refusals of the first message of the queue. Absent if it is not refused, or if the
    /// latest attempt got no answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    head: Option<HeadView>,
    queue: Waiting,
    deferred: Waiting,
    dead_letters: Waiting,
    /// How long the first message of the queue has waited.
    oldest_seconds: u64,
    /// Messages that the binding has not settled yet.
    in_progress: u64,
    /// Messages that were given up, and are held in memory until they can be kept as dead letters.
    held_dead_letters: u64,
    /// Messages per second over about the last ten seconds; absent in the first seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    rates: Option<Rates>,
    /// Messages since the start; absent in the first seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    totals: Option<Totals>,
}

/// The refusals of the first message of a queue. They are not final: the bridge tries again.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct HeadView {
    /// The reason of the latest refusal.
    #[schema(example = "quota_exceeded")]
    reason: String,
    /// Its MQTT 5 reason code, if a broker gave it.
    #[serde(skip_serializing_if = "Option::is_none")]
    code: Option<u8>,
    /// The first 200 characters of the text that the broker sent with it.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason_string: Option<String>,
    /// When the first refusal was.
    #[schema(format = DateTime)]
    since: String,
    /// When the latest refusal was.
    #[schema(format = DateTime)]
    latest: String,
    /// How many refusals there were in a row.
    times: u32,
    /// When the next attempt begins; absent during an attempt.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    next_attempt: Option<String>,
}

/// A number of messages, and their size.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Waiting {
    entries: u64,
    bytes: u64,
}

/// Messages per second.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Rates {
    received: f64,
    delivered: f64,
    /// The delivered messages that came from the queue.
    replayed: f64,
    dead_lettered: f64,
    dropped: f64,
}

/// Messages since the start.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Totals {
    received: u64,
    delivered: u64,
    /// The delivered messages that came from the queue.
    replayed: u64,
    dead_lettered: u64,
    dropped: u64,
}

/// A complete list.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct List<T> {
    items: Vec<T>,
}

impl<T> List<T> {
    pub(crate) const fn of(items: Vec<T>) -> Self {
        Self { items }
    }
}

/// Show the state of the bridge as a whole.
#[utoipa::path(
    get, path = "/api/v1/bridge", tag = "state", operation_id = "bridge",
    responses(
        (status = 200, description = "The state of the bridge", body = BridgeView),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn bridge(
    State(app): State<Arc<App>>,
    _: Who,
    query: Query,
) -> Result<Json<BridgeView>, Problem> {
    query.end()?;
    let (described, status) = (app.observed.described(), status(&app)?);
    let bindings = status.bindings.iter();
    let sum = |pick: fn(&BindingStatus) -> u64| bindings.clone().map(pick).sum();
    let down = |name: &Name| {
        status.sources.get(name) == Some(&SourceState::Down)
            || status.sinks.get(name) == Some(&Link::Down)
    };
    let lease = app.observed.lease();
    let configuration = app.observed.configuration();
    let role = |lease: &LeaseFacts| if lease.active { "active" } else { "standby" };
    let replicas = app.observed.replicas();
    let holder = lease.as_ref().and_then(|lease| lease.holder.as_ref());
    Ok(Json(BridgeView {
        id: described.bridge.to_string(),
        version: described.version.to_owned(),
        now: app.clock.wall().to_string(),
        configured: configuration.as_ref().map(|facts| facts.since.to_string()),
        configuration_problems: configuration
            .map(|facts| facts.problems)
            .unwrap_or_default(),
        replica: replicas.as_ref().map(|all| all.instance().to_owned()),
        store_problem: replicas.and_then(|all| all.problem()),
        role: lease.as_ref().map(role),
        lease_holder: holder.map(|holder| holder.owner.clone()),
        lease_token: holder.map(|holder| holder.token),
        sessions: described.sessions.len(),
        sessions_down: described.sessions.iter().filter(|s| down(&s.name)).count(),
        routes: described.routes.len(),
        bindings: status.bindings.len(),
        blocked: bindings.clone().filter(|binding| binding.blocked).count(),
        queued: sum(|binding| binding.usage.queue.entries),
        deferred: sum(|binding| binding.usage.deferred.entries),
        dead_letters: sum(|binding| binding.usage.dead_letters.entries),
        removed_bindings: status
            .removed
            .iter()
            .map(|(key, waiting)| RemovedBinding {
                route: key.route.to_string(),
                binding: key.binding.to_string(),
                waiting: *waiting,
            })
            .collect(),
    }))
}

/// List all sessions with their connections.
#[utoipa::path(
    get, path = "/api/v1/sessions", tag = "state", operation_id = "sessions",
    responses(
        (status = 200, description = "Every session", body = List<SessionView>),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn sessions(
    State(app): State<Arc<App>>,
    _: Who,
    query: Query,
) -> Result<Json<List<SessionView>>, Problem> {
    query.end()?;
    let (described, status) = (app.observed.described(), status(&app)?);
    let connection = |client_id: &Option<String>, state: Option<&'static str>, outage| {
        Some(Connection {
            client_id: client_id.clone()?,
            state: state?,
            outage: Option::<&Outage>::map(outage, Into::into),
        })
    };
    let sessions = described.sessions.iter().map(|session| {
        let source = status.sources.get(&session.name).map(|state| match state {
            SourceState::Down => "down",
            SourceState::Connected => "connected",
            SourceState::Subscribed => "subscribed",
        });
        let sink = status.sinks.get(&session.name);
        let sink = sink.map(|link| match link {
            Link::Down => "down",
            Link::Overloaded => "overloaded",
            Link::Up { .. } => "connected",
        });
        SessionView {
            name: session.name.to_string(),
            brokers: session.brokers.clone(),
            transport: session.transport,
            protocol: session.protocol.clone(),
            mode: session.mode.clone(),
            source: connection(
                &session.reads_as,
                source,
                status.source_outages.get(&session.name),
            ),
            destination: connection(
                &session.writes_as,
                sink,
                status.sink_outages.get(&session.name),
            ),
        }
    });
    let items = sessions.collect();
    Ok(Json(List { items }))
}

/// List all routes with their topic filters.
#[utoipa::path(
    get, path = "/api/v1/routes", tag = "state", operation_id = "routes",
    responses(
        (status = 200, description = "Every route", body = List<RouteView>),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn routes(
    State(app): State<Arc<App>>,
    _: Who,
    query: Query,
) -> Result<Json<List<RouteView>>, Problem> {
    query.end()?;
    let (described, status) = (app.observed.described(), status(&app)?);
    let routes = described.routes.iter().map(|route| {
        let refused = status
            .refused
            .get(&route.name)
            .map_or(&[][..], Vec::as_slice);
        let asked = route.subscriptions.iter();
        RouteView {
            name: route.name.to_string(),
            session: route.source.to_string(),
            topics: asked.map(|asked| asked.filter.to_string()).collect(),
            refused_topics: refused.iter().map(ToString::to_string).collect(),
            delivery: match route.mode {
                DeliveryMode::StoreAndForward => "store_and_forward",
                DeliveryMode::Outbox => "outbox",
                DeliveryMode::DirectHold { .. } => "direct_hold",
            },
            bindings: route.bindings.iter().map(|b| b.name.to_string()).collect(),
        }
    });
    let items = routes.collect();
    Ok(Json(List { items }))
}

/// List all bindings with their queues, dead letters and rates, and say why one is blocked.
#[utoipa::path(
    get, path = "/api/v1/bindings", tag = "state", operation_id = "bindings",
    responses(
        (status = 200, description = "Every binding", body = List<BindingView>),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn bindings(
    State(app): State<Arc<App>>,
    _: Who,
    query: Query,
) -> Result<Json<List<BindingView>>, Problem> {
    query.end()?;
    let items = views(&app, &status(&app)?);
    Ok(Json(List { items }))
}

/// Every binding of the configuration.
pub(crate) fn views(app: &App, status: &Status) -> Vec<BindingView> {
    let described = app.observed.described();
    let specs = described.routes.iter().flat_map(|route| {
        let bindings = route.bindings.iter();
        bindings.map(move |binding| (&route.name, binding))
    });
    let views = specs.filter_map(|(route, spec)| {
        let mut bindings = status.bindings.iter();
        let found = bindings.find(|b| b.key.route == *route && b.key.binding == spec.name)?;
        Some(view(app, spec, found))
    });
    views.collect()
}

fn status(app: &App) -> Result<Status, Problem> {
    app.observed.status().ok_or_else(Problem::stopping)
}

fn view(app: &App, spec: &BindingSpec, binding: &BindingStatus) -> BindingView {
    let (rate, totals) = {
        let rates = app.rates();
        (rates.of(&binding.key), rates.totals(&binding.key))
    };
    let oldest = binding.usage.oldest_age(app.clock.wall());
    let obstacle = binding.obstacle.as_ref();
    BindingView {
        route: binding.key.route.to_string(),
        binding: binding.key.binding.to_string(),
        session: spec.sink.to_string(),
        topic: spec.topic.as_str().to_owned(),
        qos: spec.qos.map(|qos: QoS| qos as u8),
        state: binding.state,
        paused: binding.paused,
        blocked: binding.blocked,
        why: obstacle.map(ToString::to_string),
        since: obstacle.and_then(|o| Some(o.since()?.to_string())),
        next_attempt: obstacle.and_then(|o| Some(o.next_attempt()?.to_string())),
        head: head(binding),
        queue: (&binding.usage.queue).into(),
        deferred: (&binding.usage.deferred).into(),
        dead_letters: (&binding.usage.dead_letters).into(),
        oldest_seconds: oldest.as_secs(),
        in_progress: binding.open,
        held_dead_letters: binding.unburied,
        rates: rate.map(Into::into),
        totals: totals.map(Into::into),
    }
}

fn head(binding: &BindingStatus) -> Option<HeadView> {
    let held = binding.held.as_deref()?;
    let waits = binding.state == "blocked";
    Some(HeadView {
        reason: held.reason.to_string(),
        code: held.reason.code().map(ReasonCode::get),
        reason_string: held.reason_string.clone(),
        since: held.since.to_string(),
        latest: held.latest.to_string(),
        times: held.times,
        next_attempt: waits.then(|| held.next_attempt.to_string()),
    })
}

impl From<&Quantity> for Waiting {
    fn from(quantity: &Quantity) -> Self {
        Self {
            entries: quantity.entries,
            bytes: quantity.bytes,
        }
    }
}

impl From<PerSecond> for Rates {
    fn from(rate: PerSecond) -> Self {
        Self {
            received: rate.received,
            delivered: rate.delivered,
            replayed: rate.replayed,
            dead_lettered: rate.dead_lettered,
            dropped: rate.dropped,
        }
    }
}

impl From<Counts> for Totals {
    fn from(counts: Counts) -> Self {
        Self {
            received: counts.received,
            delivered: counts.delivered,
            replayed: counts.replayed,
            dead_lettered: counts.dead_lettered,
            dropped: counts.dropped,
        }
    }
}
