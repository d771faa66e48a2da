//! The replicas that share their store: each shows the bindings of all. And the call with which a
//! replica leaves its group.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use bridge_control::ControlError;
use bridge_core::{PeerReplica, Replicas, SourceState, StoreError, Timestamp};
use bridge_runtime::RuntimeStatus;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, timeout};

use super::state;
use crate::app::{AppState, MemberReport, OtherReplicas, POLL_INTERVAL};
use crate::auth::Principal;
use crate::mailbox::{CallState, ForwardedRequest, ForwardedResponse};
use crate::problem::{Problem, ProblemDetails, ProblemKind};
use crate::request::{Json, NoBody, Query};
use crate::types::{ConditionView, LeaveView, List, ReplicaRole, ReplicaView};

/// The path at which a replica reads the pauses and the logouts at once. Only other replicas reach it.
pub(crate) const REFRESH: &str = "/replica/refresh";
/// How long a call waits to learn of the other replicas.
const REPLICAS_TIMEOUT: Duration = Duration::from_secs(5);
/// A replica that has shown nothing for this long may have ended. Its role is [`ReplicaRole::Silent`].
const MAX_SILENCE: Duration = Duration::from_secs(10);

/// Shows the bindings of this replica to the others, and learns from them, at regular intervals.
pub(crate) async fn synchronize(app: &AppState) {
    let Some(replicas) = app.bridge.replicas() else {
        return std::future::pending().await;
    };
    // The other replicas can see this one only from then on, and should do so before it gets a call.
    app.until_stores_are_open().await;
    let mut ticks = interval(POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        if synchronize_once(app, &*replicas).await.is_err() {
            // While the database is unavailable, all that is known of the other replicas is out of date.
            let mut others = app.others.lock();
            others.conditions.clear();
            others.obstacles.clear();
            for view in &mut others.views {
                view.role = ReplicaRole::Silent;
            }
        }
    }
}

/// Brings [`AppState::others`] up to date, for a call that depends on it.
pub(super) async fn synchronize_now(app: &AppState) -> Result<(), ControlError> {
    let Some(replicas) = app.bridge.replicas() else {
        return Ok(());
    };
    let after = REPLICAS_TIMEOUT;
    let answer = timeout(after, synchronize_once(app, &*replicas)).await;
    let answer = answer.unwrap_or(Err(StoreError::Unanswered { after }));
    answer.map_err(ControlError::Store)
}

/// Sends `request` to all other replicas. Returns the name of each, and how far it has come. See
/// [`Mailbox::ask`](crate::mailbox::Mailbox::ask).
pub(crate) async fn ask_others(
    app: &AppState,
    request: &ForwardedRequest,
    is_enough: fn(&ForwardedResponse) -> bool,
) -> Result<Vec<(String, CallState)>, ControlError> {
    if !app.has_shared_queue() {
        return Ok(Vec::new());
    }
    synchronize_now(app).await?;
    let others = app.others.lock().views.clone();
    let states = app.ask(&others, request, is_enough).await;
    Ok(others.into_iter().map(|it| it.name).zip(states).collect())
}

/// Lets the other replicas read the pauses and the logouts now. Returns the names of those that have not
/// confirmed this.
pub(super) async fn refresh_others(
    app: &AppState,
    who: &Principal,
) -> Result<Vec<String>, ControlError> {
    let request = app.forwarded(who, "POST", REFRESH);
    let mut others = ask_others(app, &request, |_| false).await?;
    // After a crash, the old process of a replica is listed beside its new one for a while.
    let has_confirmed = |(_, state): &(String, CallState)| {
        state.answer().is_some_and(ForwardedResponse::is_success)
    };
    let confirmed = others
        .iter()
        .filter(|it| has_confirmed(it))
        .map(|(name, _)| name.clone());
    let running: Vec<_> = confirmed
        .chain(app.bridge.described().replica.clone())
        .collect();
    others.retain(|(name, _)| !running.contains(name));
    Ok(others.into_iter().map(|(name, _)| name).collect())
}

/// Follows the pauses. The logouts were in the document with this call.
pub(crate) async fn refresh(State(app): State<Arc<AppState>>) -> Result<StatusCode, Problem> {
    app.control.follow_pauses().await?;
    // The caller shows the states of the bindings next. If this fails, it shows older ones.
    drop(synchronize_now(&app).await);
    Ok(StatusCode::NO_CONTENT)
}

/// Whether this replica is in a `$share` group, and all its sources have granted their subscriptions.
fn is_subscribed_member(app: &AppState, status: &RuntimeStatus) -> bool {
    let mut sources = status.sources.values();
    !app.bridge.member_ids().is_empty() && sources.all(|it| *it == SourceState::Subscribed)
}

async fn synchronize_once(app: &AppState, replicas: &dyn Replicas) -> Result<(), StoreError> {
    let _turn = app.exchange_turn.acquire().await;
    // Read this before the status: `leave` changes the status first, and releases its turn afterwards.
    let may_leave = app.leave_turn.available_permits() == 0;
    let Some(status) = app.bridge.status() else {
        return Ok(());
    };
    let conditions: Vec<ConditionView> = status.conditions.iter().map(Into::into).collect();
    let shown = json!({
        "process_id": app.mailbox.as_ref().map(|mailbox| &mailbox.process_id),
        "alarms": state::alarms(app),
        "removed_bindings": state::removed_bindings(&status),
        "obstacles": app.control.obstacles(),
        "role": state::role(app, &status),
        "stays": !may_leave && status.leave.is_none() && is_subscribed_member(app, &status),
        "bindings": state::views(app, &status),
        "conditions": conditions,
    });
    let shown = shown.to_string();
    let peers = replicas.exchange_state(&shown).await?;
    let now = app.clock.wall();
    let mut others = OtherReplicas::default();
    for peer in peers {
        add_replica(&mut others, peer, now);
    }
    *app.others.lock() = others;
    Ok(())
}

fn add_replica(others: &mut OtherReplicas, peer: PeerReplica, now: Timestamp) {
    let mut shown: Value = serde_json::from_str(&peer.shown).unwrap_or_default();
    let mut take = |field| shown.get_mut(field).map(Value::take);
    let (bindings, conditions) = (take("bindings"), take("conditions").unwrap_or_default());
    let process_id = parse(take("process_id"));
    others
        .removed_bindings
        .append(&mut parse(take("removed_bindings")));
    let role = if peer.age < MAX_SILENCE {
        let (mut alarms, raised): (_, usize) = parse(take("alarms"));
        others.alarms.append(&mut alarms);
        others.alarms_raised = others.alarms_raised.saturating_add(raised);
        others
            .obstacles
            .insert(peer.name.clone(), parse(take("obstacles")));
        others.reports.push(MemberReport {
            stays: take("stays") == Some(Value::Bool(true)),
            age: peer.age,
        });
        // A newer replica may have a role that this version does not know.
        parse::<Option<_>>(take("role")).unwrap_or(ReplicaRole::Member)
    } else {
        ReplicaRole::Silent
    };
    let mut conditions: Vec<ConditionView> = serde_json::from_value(conditions).unwrap_or_default();
    conditions.retain(|_| peer.age < MAX_SILENCE);
    others
        .conditions
        .extend(conditions.into_iter().map(|condition| ConditionView {
            summary: format!("at replica {}, {}", peer.name, condition.summary),
            text: format!("at replica {}, {}", peer.name, condition.text),
            replica: Some(peer.name.clone()),
            ..condition
        }));
    let age = u64::try_from(peer.age.as_millis()).unwrap_or(u64::MAX);
    others.views.push(ReplicaView {
        name: peer.name,
        role,
        is_self: false,
        seen: Timestamp::from_millis(now.as_millis().saturating_sub(age)).to_string(),
        bindings: bindings.unwrap_or_default(),
        process_id,
    });
}

/// Reads a field of a report. A replica with another version may not have it, or have it in another form.
fn parse<T: DeserializeOwned + Default>(field: Option<Value>) -> T {
    field
        .and_then(|it| serde_json::from_value(it).ok())
        .unwrap_or_default()
}

/// List the other replicas that share their store with this one, with their roles and their
/// bindings. The list is empty if waiting messages are in the journal.
#[utoipa::path(
    get, path = "/api/v1/replicas", tag = "state", operation_id = "replicas",
    params(("all" = Option<bool>, Query, description = "Also list the replica that answers")),
    responses(
        (status = 200, description = "The replicas, sorted by name", body = List<ReplicaView>),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn list(
    State(app): State<Arc<AppState>>,
    _: Principal,
    mut query: Query,
) -> Result<Json<List<ReplicaView>>, Problem> {
    let all = query.take("all", crate::request::boolean)? == Some(true);
    query.end()?;
    let mut items = app.others.lock().views.clone();
    if all && app.has_shared_queue() {
        let status = state::status(&app)?;
        items.push(ReplicaView {
            name: app.bridge.described().replica.clone().unwrap_or_default(),
            role: state::role(&app, &status),
            is_self: true,
            seen: app.clock.wall().to_string(),
            bindings: json!(state::views(&app, &status)),
            process_id: None,
        });
    }
    items.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(Json(List { items }))
}

/// Let this replica leave its `$share` group. It unsubscribes, takes the messages that the broker
/// still has for it, delivers its queues, and deletes its session at the broker.
///
/// The call does not wait. `leave` in `GET /api/v1/bridge` has the progress. A repeated call changes
/// nothing. A restart lets the replica join the group again.
#[utoipa::path(
    post, path = "/api/v1/leave", tag = "state", operation_id = "leave",
    params(("force" = Option<bool>, Query, description = "Leave even if the shared queue knows no other replica that stays")),
    responses(
        (status = 200, description = "The replica has left", body = LeaveView),
        (status = 202, description = "The replica is leaving", body = LeaveView),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn leave(
    State(app): State<Arc<AppState>>,
    who: Principal,
    mut query: Query,
    _: NoBody,
) -> Result<(StatusCode, Json<LeaveView>), Problem> {
    let force = query.take("force", crate::request::boolean)? == Some(true);
    query.end()?;
    let _turn = app.leave_turn.acquire().await;
    if state::status(&app)?.leave.is_none() {
        let ids = app.bridge.member_ids().join(", ");
        let what = format!("client ids: {ids}{}", if force { ", forced" } else { "" });
        check_leave(&app, force).await?;
        let mut act = app.audit(&who, "leave", what).begin().await?;
        app.bridge.leave();
        act.ended("begun");
        // Show the new role to the other replicas at once. If this fails, the next periodic exchange shows it.
        drop(synchronize_now(&app).await);
    }
    let view = state::leave_view(&app, &state::status(&app)?).ok_or_else(Problem::defect)?;
    let code = if view.done {
        StatusCode::OK
    } else {
        StatusCode::ACCEPTED
    };
    Ok((code, Json(view)))
}

/// The caller has [`AppState::leave_turn`].
async fn check_leave(app: &AppState, force: bool) -> Result<(), Problem> {
    if app.bridge.member_ids().is_empty() {
        let detail = "this bridge is no member of a group: no route has a `$share` filter; to end \
                      a route, give it `retired: true`";
        return Err(Problem::new(ProblemKind::LeaveRefused, detail));
    }
    if app.bridge.lease().is_some() {
        let detail = "this bridge has an exclusive session, so this replica could get the lease and \
                      new messages after it has left; first move the exclusive sessions to a bridge \
                      of their own";
        return Err(Problem::new(ProblemKind::LeaveRefused, detail));
    }
    // Without a shared queue, a replica does not know the others.
    if force || app.bridge.replicas().is_none() {
        return Ok(());
    }
    // The first exchange tells the others that this replica may leave. Another replica counts only if it reports
    // `stays` after that. So two replicas cannot both count on the other one, and none counts on one that was killed.
    synchronize_now(app).await?;
    let announced = Instant::now();
    loop {
        let waited = announced.elapsed();
        synchronize_now(app).await?;
        // A replica that is stopping exchanges nothing, so the ages of the reports would be wrong.
        state::status(app)?;
        let answer = another_stays(&app.others.lock().reports, waited);
        match answer {
            Some(true) => return Ok(()),
            Some(false) => break,
            None => sleep(POLL_INTERVAL / 8).await,
        }
    }
    let detail = "no other replica stays in the group and is subscribed, so the broker may keep no \
                  new messages; try again when another replica is ready, or confirm this with \
                  `mqtt-bridge leave --force`";
    Err(Problem::new(ProblemKind::LeaveRefused, detail))
}

/// Whether another replica stays in the group, or `None` if that is not known yet.
///
/// Only reports that are younger than `waited` count. A replica with an older report may have
/// subscribed or been killed in the meantime.
fn another_stays(reports: &[MemberReport], waited: Duration) -> Option<bool> {
    let is_new = |report: &MemberReport| report.age < waited;
    if reports.iter().any(|report| report.stays && is_new(report)) {
        return Some(true);
    }
    reports.iter().all(is_new).then_some(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    const WAITED: Duration = Duration::from_secs(1);

    fn old(stays: bool) -> MemberReport {
        let age = WAITED * 2;
        MemberReport { stays, age }
    }

    fn new(stays: bool) -> MemberReport {
        let age = WAITED / 2;
        MemberReport { stays, age }
    }

    #[test]
    fn a_report_from_before_the_call_neither_allows_nor_refuses_a_leave() {
        assert_eq!(another_stays(&[old(true)], WAITED), None);
        assert_eq!(another_stays(&[old(false)], WAITED), None);
        assert_eq!(another_stays(&[new(false), old(false)], WAITED), None);
    }

    #[test]
    fn one_replica_that_stays_is_enough_for_a_leave() {
        let reports = [old(false), new(false), new(true)];
        assert_eq!(another_stays(&reports, WAITED), Some(true));
    }

    #[test]
    fn a_leave_is_refused_when_all_replicas_have_reported_and_none_stays() {
        assert_eq!(another_stays(&[], WAITED), Some(false));
        assert_eq!(another_stays(&[new(false)], WAITED), Some(false));
    }
}
