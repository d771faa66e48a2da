//! The state of the bridge, its sessions, its routes and its bindings.

mod sums;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::State;
use bridge_core::{BindingKey, LinkState, Name, QoS, Quantity, SourceState};
use bridge_runtime::{
    BindingSpec, BindingStatus, Condition, ConditionType, DeliveryMode, RouteSpec, RuntimeStatus,
    Severity, StepCounts,
};
use serde::Deserialize as _;

use crate::app::{AppState, OtherReplicas};
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails};
use crate::rates::{BindingCounts, PerSecond};
use crate::request::{Json, Query};
use crate::types::{
    AlarmView, BindingView, BridgeView, BudgetsView, ConditionView, ConnectionView, ExpressionView,
    LeaveView, List, MessageRates, MessageTotals, QueueSize, RemovedBinding, ReplicaRole,
    RouteView, SessionView, StepView,
};

/// The most alarms that the state of the bridge lists.
const MAX_ALARMS: usize = 1_000;
/// The remedy of `queue_unattended` for a shared queue. That of the condition itself also covers volumes.
const UNATTENDED_SHARED_QUEUE: &str = "another replica takes the queue over when the lease of its replica ends; \
                                       if this condition stays, check the database";

impl From<&Condition> for ConditionView {
    fn from(condition: &Condition) -> Self {
        Self {
            kind: condition.kind.as_str().to_owned(),
            severity: condition.severity.as_str().to_owned(),
            since: condition.since.to_string(),
            summary: condition.summary.clone(),
            cause: condition.cause.clone(),
            next_attempt: condition.next_attempt.map(|at| at.to_string()),
            text: condition.to_string(),
            remedy: condition.kind.remedy().to_owned(),
            runbook: condition.kind.runbook().to_owned(),
            sessions: condition.sessions.iter().map(Name::to_string).collect(),
            routes: condition
                .routes()
                .into_iter()
                .map(Name::to_string)
                .collect(),
            bindings: condition.bindings.iter().map(ToString::to_string).collect(),
            replica: None,
        }
    }
}

/// List what is wrong now, the most severe condition first. One cause is one entry. With a shared
/// queue, the list also has the conditions that only other replicas have.
#[utoipa::path(
    get, path = "/api/v1/conditions", tag = "state", operation_id = "conditions",
    responses(
        (status = 200, description = "Every condition", body = List<ConditionView>),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn conditions(
    State(app): State<Arc<AppState>>,
    _: Principal,
    query: Query,
) -> Result<Json<List<ConditionView>>, Problem> {
    query.end()?;
    let mut items: Vec<ConditionView> = status(&app)?.conditions.iter().map(Into::into).collect();
    add_conditions(
        &mut items,
        app.bridge.described().replica.as_deref(),
        &app.others.lock(),
    );
    if app.has_shared_queue() {
        let is_unattended =
            |it: &&mut ConditionView| it.kind == ConditionType::QueueUnattended.as_str();
        for item in items.iter_mut().filter(is_unattended) {
            UNATTENDED_SHARED_QUEUE.clone_into(&mut item.remedy);
        }
    }
    let order = [Severity::Critical, Severity::Warning, Severity::Info].map(Severity::as_str);
    items.sort_by_key(|item| order.iter().position(|name| *name == item.severity));
    Ok(Json(List { items }))
}

/// Adds the conditions of the other replicas to those of the replica `own`. A condition that several have is
/// listed once. Its text says where it is, because its numbers are those of one replica.
fn add_conditions(items: &mut Vec<ConditionView>, own: Option<&str>, others: &OtherReplicas) {
    let Some(own) = own.filter(|_| !others.views.is_empty()) else {
        return;
    };
    let mut also_at = vec![Vec::new(); items.len()];
    for other in &others.conditions {
        let is_same = |(known, _): &(&ConditionView, _)| {
            (&known.kind, &known.sessions, &known.bindings)
                == (&other.kind, &other.sessions, &other.bindings)
        };
        if let Some((_, names)) = items.iter().zip(&mut also_at).find(is_same) {
            names.extend(other.replica.as_deref());
        } else {
            items.push(other.clone());
            also_at.push(Vec::new());
        }
    }
    for (item, names) in items.iter_mut().zip(also_at) {
        let place = match (&item.replica, names.join(", ").as_str()) {
            (Some(_), "") => continue,
            (Some(_), names) => format!("also at {names}"),
            (None, "") => format!("at replica {own}"),
            (None, names) => format!("at replica {own}, and also at {names}"),
        };
        item.text = format!("{} ({place})", item.text);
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
    State(app): State<Arc<AppState>>,
    _: Principal,
    query: Query,
) -> Result<Json<BridgeView>, Problem> {
    query.end()?;
    let (described, status) = (app.bridge.described(), status(&app)?);
    let bindings = views_of_all(&app, &status);
    let sum = |pick: fn(&BindingView) -> u64| bindings.iter().map(pick).sum();
    let down = |name: &Name| {
        status.sources.get(name) == Some(&SourceState::Down)
            || status.sinks.get(name) == Some(&LinkState::Down)
    };
    let lease = app.bridge.lease();
    let holder = lease.as_ref().and_then(|lease| lease.holder.as_ref());
    let ((mut alarms, mut alarms_raised), mut removed_bindings) =
        (alarms(&app), removed_bindings(&status));
    add_others(
        &app.others.lock(),
        (&mut alarms, &mut alarms_raised),
        &mut removed_bindings,
    );
    Ok(Json(BridgeView {
        alarms_raised,
        alarms,
        id: described.bridge.to_string(),
        version: described.version.to_owned(),
        now: app.clock.wall().to_string(),
        configured: app.bridge.configured().map(|at| at.to_string()),
        replica: described.replica.clone(),
        role: lease.as_ref().map(|lease| lease.role().to_owned()),
        lease_holder: holder.map(|holder| holder.owner.clone()),
        lease_token: holder.map(|holder| holder.token),
        leave: leave_view(&app, &status),
        sessions: described.sessions.len(),
        sessions_down: described.sessions.iter().filter(|s| down(&s.name)).count(),
        routes: described.routes.len(),
        bindings: status.bindings.len(),
        blocked: bindings.iter().filter(|binding| binding.blocked).count(),
        queued: sum(|binding| binding.queue.entries),
        deferred: sum(|binding| binding.deferred.entries),
        dead_letters: sum(|binding| binding.dead_letters.entries),
        archive_begins: status.archive_begins.map(|at| at.to_string()),
        budgets: BudgetsView {
            memory_bytes: status.budgets.memory,
            disk_bytes: status.budgets.disk,
            disk_used_bytes: status.budgets.disk_used,
            covered_outage_seconds: status.covered_outage.map(|time| time.as_secs()),
        },
        removed_bindings,
    }))
}

/// The role of this replica.
pub(super) fn role(app: &AppState, status: &RuntimeStatus) -> ReplicaRole {
    match (&status.leave, app.bridge.lease()) {
        (Some(remaining), _) if remaining.is_empty() => ReplicaRole::Left,
        (Some(_), _) => ReplicaRole::Leaving,
        (None, Some(lease)) if lease.active => ReplicaRole::Active,
        (None, Some(_)) => ReplicaRole::Standby,
        (None, None) => ReplicaRole::Member,
    }
}

/// The newest alarms that are raised at this replica, and the number of all.
pub(super) fn alarms(app: &AppState) -> (Vec<AlarmView>, usize) {
    let alarms = app.bridge.raised_alarms();
    let raised = alarms.len();
    let views = alarms
        .into_iter()
        .take(MAX_ALARMS)
        .map(|(route, alarm)| AlarmView {
            route: route.to_string(),
            key: alarm.key,
            cause: alarm.cause.to_owned(),
            since: alarm.since.map(|at| at.to_string()),
        });
    (views.collect(), raised)
}

/// The queues of this replica that have no binding.
pub(super) fn removed_bindings(status: &RuntimeStatus) -> Vec<RemovedBinding> {
    let views = status.orphans.iter().map(|(key, usage)| RemovedBinding {
        route: key.route.to_string(),
        binding: key.binding.to_string(),
        waiting: usage.waiting(),
        dead_letters: usage.dead_letters.entries,
    });
    views.collect()
}

/// Adds the alarms and the removed bindings of the other replicas.
fn add_others(
    others: &OtherReplicas,
    (alarms, raised): (&mut Vec<AlarmView>, &mut usize),
    removed: &mut Vec<RemovedBinding>,
) {
    *raised = raised.saturating_add(others.alarms_raised);
    alarms.extend_from_slice(&others.alarms);
    alarms.sort_by(|a, b| b.since.cmp(&a.since));
    alarms.truncate(MAX_ALARMS);
    for other in &others.removed_bindings {
        let mut known = removed.iter_mut();
        match known.find(|it| (&it.route, &it.binding) == (&other.route, &other.binding)) {
            Some(sum) => {
                sum.waiting += other.waiting;
                sum.dead_letters += other.dead_letters;
            }
            None => removed.push(other.clone()),
        }
    }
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
    State(app): State<Arc<AppState>>,
    _: Principal,
    query: Query,
) -> Result<Json<List<SessionView>>, Problem> {
    query.end()?;
    let (described, status) = (app.bridge.described(), status(&app)?);
    let connection = |client_id: &Option<String>, state: Option<&'static str>| {
        Some(ConnectionView {
            client_id: client_id.clone()?,
            state: state?.to_owned(),
        })
    };
    let bytes = app.bridge.session_bytes();
    let sessions = described.sessions.iter().map(|session| {
        let (sent_bytes, received_bytes) = bytes.get(&session.name).copied().unzip();
        let source = status.sources.get(&session.name).map(|state| match state {
            SourceState::Down => "down",
            SourceState::Connected => "connected",
            SourceState::Subscribed => "subscribed",
        });
        let sink = status.sinks.get(&session.name);
        let sink = sink.map(|link| match link {
            LinkState::Down => "down",
            LinkState::Overloaded => "overloaded",
            LinkState::Up { .. } => "connected",
        });
        SessionView {
            name: session.name.to_string(),
            brokers: session.brokers.clone(),
            transport: session.transport.to_owned(),
            protocol: session.protocol.clone(),
            mode: session.mode.clone(),
            source: connection(&session.reads_as, source),
            destination: connection(&session.writes_as, sink),
            sent_bytes,
            received_bytes,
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
    State(app): State<Arc<AppState>>,
    who: Principal,
    query: Query,
) -> Result<Json<List<RouteView>>, Problem> {
    query.end()?;
    let (described, status) = (app.bridge.described(), status(&app)?);
    // A retired binding gets no new messages, so the route has the latest time of its bindings.
    let mut received = BTreeMap::new();
    for binding in &status.bindings {
        if let Some(time) = binding.last_received {
            let latest = received.entry(&binding.key.route).or_insert(time);
            *latest = time.max(*latest);
        }
    }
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
            refused_topics: refused
                .iter()
                .map(|(filter, _)| filter.to_string())
                .collect(),
            delivery: match route.mode {
                DeliveryMode::StoreAndForward => "store_and_forward",
                DeliveryMode::Outbox => "outbox",
            }
            .to_owned(),
            bindings: route.bindings.iter().map(|b| b.name.to_string()).collect(),
            last_received: received.get(&route.name).map(ToString::to_string),
            expect_every_seconds: route.expect_every.map(|every| every.as_secs()),
            steps: if who.reads_content() {
                expressions(route)
            } else {
                Vec::new()
            },
        }
    });
    let items = routes.collect();
    Ok(Json(List { items }))
}

/// List all bindings with their queues, dead letters and rates. With a shared queue, these are the sums
/// of all replicas, whose reports are a few seconds old. `GET /api/v1/replicas` has those of each.
#[utoipa::path(
    get, path = "/api/v1/bindings", tag = "state", operation_id = "bindings",
    responses(
        (status = 200, description = "Every binding", body = List<BindingView>),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn bindings(
    State(app): State<Arc<AppState>>,
    _: Principal,
    query: Query,
) -> Result<Json<List<BindingView>>, Problem> {
    query.end()?;
    let items = views_of_all(&app, &status(&app)?);
    Ok(Json(List { items }))
}

/// Every binding of any replica, with the numbers of all replicas.
fn views_of_all(app: &AppState, status: &RuntimeStatus) -> Vec<BindingView> {
    let own = (role(app, status), views(app, status));
    let others = app.others.lock();
    let others = others.views.iter().map(|replica| {
        (
            replica.role,
            Vec::deserialize(&replica.bindings).unwrap_or_default(),
        )
    });
    let described = app.bridge.described();
    let is_exclusive = |name: &str| {
        let route = described.routes.iter().find(|it| it.name.as_str() == name);
        let mut sessions = described.sessions.iter();
        route.is_some_and(|route| sessions.any(|it| it.is_exclusive && it.name == route.source))
    };
    sums::add_up(std::iter::once(own).chain(others).collect(), is_exclusive)
}

/// Every binding of the configuration, with the numbers of this replica.
pub(crate) fn views(app: &AppState, status: &RuntimeStatus) -> Vec<BindingView> {
    let described = app.bridge.described();
    let bindings: BTreeMap<_, _> = status.bindings.iter().map(|one| (&one.key, one)).collect();
    // The most severe condition is inserted last, and stays.
    let critical = status
        .conditions
        .iter()
        .rev()
        .filter(|one| one.severity == Severity::Critical);
    let stopped: BTreeMap<&BindingKey, ConditionType> = critical
        .flat_map(|condition| condition.bindings.iter().map(|key| (key, condition.kind)))
        .collect();
    let routes = described.routes.iter();
    let specs = routes.flat_map(|route| route.keys().zip(&route.bindings));
    let views = specs.filter_map(|(key, spec)| {
        Some(view(
            app,
            spec,
            bindings.get(&key)?,
            stopped.get(&key).copied(),
        ))
    });
    views.collect()
}

/// The progress of this replica, if it leaves its group.
pub(super) fn leave_view(app: &AppState, status: &RuntimeStatus) -> Option<LeaveView> {
    status.leave.as_ref().map(|remaining| LeaveView {
        client_ids: app.bridge.member_ids(),
        done: remaining.is_empty(),
        remaining: remaining.clone(),
        warnings: app.bridge.leave_warnings(),
    })
}

pub(super) fn status(app: &AppState) -> Result<RuntimeStatus, Problem> {
    app.bridge.status().ok_or_else(Problem::stopping)
}

fn view(
    app: &AppState,
    spec: &BindingSpec,
    binding: &BindingStatus,
    stopped_by: Option<ConditionType>,
) -> BindingView {
    let (rate, totals) = {
        let rates = app.rates();
        (rates.of(&binding.key), rates.totals(&binding.key))
    };
    let oldest = binding.usage.oldest_age(app.clock.wall());
    let stopped_by = stopped_by.filter(|_| matches!(binding.state, "live" | "replaying"));
    BindingView {
        route: binding.key.route.to_string(),
        binding: binding.key.binding.to_string(),
        queue_id: spec.queue_key.to_string(),
        session: spec.sink.to_string(),
        topic: spec.topic.as_str().to_owned(),
        qos: spec.qos.map(|qos: QoS| qos as u8),
        arrives: app.bridge.described().promises.get(&binding.key).cloned(),
        state: stopped_by
            .map_or(binding.state, ConditionType::as_str)
            .to_owned(),
        paused: binding.paused,
        blocked: binding.blocked,
        queue: (&binding.usage.queue).into(),
        deferred: (&binding.usage.deferred).into(),
        dead_letters: (&binding.usage.dead_letters).into(),
        oldest_seconds: oldest.as_secs(),
        in_progress: binding.open,
        held_dead_letters: binding.held_dead_letters,
        rates: rate.map(Into::into),
        totals: totals.map(Into::into),
        steps: step_views(binding),
    }
}

/// No step counts the messages that it lets pass. They follow from those that the binding has received.
fn step_views(binding: &BindingStatus) -> Vec<StepView> {
    let sum = |pick: fn(&StepCounts) -> u64| binding.steps.iter().map(pick).sum::<u64>();
    let before_steps = binding.received + sum(|it| it.dropped + it.merged);
    let mut next = before_steps.saturating_sub(sum(|it| it.added));
    let view = |counts: &StepCounts| {
        let input = next;
        next =
            (input + counts.added).saturating_sub(counts.dropped + counts.merged + counts.failed);
        StepView {
            step: counts.step.to_string(),
            input,
            dropped: counts.dropped,
            merged: counts.merged,
            added: counts.added,
            failed: counts.failed,
            output: next,
        }
    };
    binding.steps.iter().map(view).collect()
}

/// The steps of each binding of `route` as the file has them.
fn expressions(route: &RouteSpec) -> Vec<ExpressionView> {
    let own = route.steps.iter().map(|step| (None, step));
    let of_bindings = (route.bindings.iter()).flat_map(|it| {
        it.steps
            .iter()
            .map(move |step| (Some(it.name.to_string()), step))
    });
    let views = own
        .chain(of_bindings)
        .map(|(binding, step)| ExpressionView {
            binding,
            step: step.id.to_string(),
            expression: step.shown.to_string(),
        });
    views.collect()
}

impl From<&Quantity> for QueueSize {
    fn from(quantity: &Quantity) -> Self {
        Self {
            entries: quantity.entries,
            bytes: quantity.bytes,
        }
    }
}

impl From<PerSecond> for MessageRates {
    fn from(rate: PerSecond) -> Self {
        Self {
            incoming: rate.incoming,
            received: rate.received,
            delivered: rate.delivered,
            replayed: rate.sent_from_queue,
            dead_lettered: rate.dead_lettered,
            dropped: rate.dropped,
        }
    }
}

impl From<BindingCounts> for MessageTotals {
    fn from(counts: BindingCounts) -> Self {
        Self {
            received: counts.received,
            delivered: counts.delivered,
            replayed: counts.sent_from_queue,
            dead_lettered: counts.dead_lettered,
            dropped: counts.dropped,
        }
    }
}
