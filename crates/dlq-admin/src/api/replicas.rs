//! The replicas that share their store: each shows the bindings of all, and all pause together.

use std::sync::Arc;

use axum::extract::State;
use bridge_core::{BindingKey, PeerReplica, Replicas, StoreError, Timestamp};
use bridge_runtime::ControlError;
use serde_json::{Value, json};
use tokio::time::{MissedTickBehavior, interval};
use tracing::info;

use super::state;
use crate::app::{AppState, OtherReplicas, POLL_INTERVAL};
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails};
use crate::request::{Json, Query};
use crate::types::{ConditionView, List, ReplicaView};

/// Pauses or resumes a binding here at once, and then in the other replicas. Returns whether this has
/// changed.
pub(crate) fn pause(app: &AppState, key: &BindingKey, paused: bool) -> Result<bool, ControlError> {
    let mut news = app.others.news();
    let changed = set(app, key, paused)?;
    if app.bridge.replicas().is_some() {
        news.insert(key.clone(), paused);
        app.others.wake.notify_one();
    }
    Ok(changed)
}

fn set(app: &AppState, key: &BindingKey, paused: bool) -> Result<bool, ControlError> {
    if paused {
        app.control.pause(key)
    } else {
        app.control.resume(key)
    }
}

/// Shows the bindings of this replica to the others, and learns from them, at regular intervals.
pub(crate) async fn synchronize(app: &AppState) {
    let Some(replicas) = app.bridge.replicas() else {
        return std::future::pending().await;
    };
    let mut ticks = interval(POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            _ = ticks.tick() => {}
            () = app.others.wake.notified() => {}
        }
        // An unavailable database is a condition of its own. Those of the others may be out of date then.
        if synchronize_once(app, &*replicas).await.is_err() {
            app.others.latest().conditions.clear();
        }
    }
}

pub(super) async fn synchronize_once(
    app: &AppState,
    replicas: &dyn Replicas,
) -> Result<(), StoreError> {
    let Some(status) = app.bridge.status() else {
        return Ok(());
    };
    let news = app.others.news().clone();
    // During a rollout, the replicas may have different names for a binding.
    for (binding, paused) in &news {
        replicas
            .pause(&app.control.queue_key(binding), *paused)
            .await?;
    }
    let conditions: Vec<ConditionView> = status.conditions.iter().map(Into::into).collect();
    let shown =
        json!({ "bindings": state::views(app, &status), "conditions": conditions }).to_string();
    let met = replicas.exchange_state(&shown).await?;
    let mut newer = app.others.news();
    newer.retain(|binding, paused| news.get(binding) != Some(paused));
    for binding in &status.bindings {
        if !newer.contains_key(&binding.key) {
            follow(
                app,
                &binding.key,
                met.paused.contains(&app.control.queue_key(&binding.key)),
            );
        }
    }
    drop(newer);
    let now = app.clock.wall();
    let mut others = OtherReplicas::default();
    for peer in met.others {
        add_replica(&mut others, peer, now);
    }
    *app.others.latest() = others;
    Ok(())
}

/// Does what an operator has asked of another replica.
fn follow(app: &AppState, binding: &BindingKey, paused: bool) {
    if set(app, binding, paused) == Ok(true) {
        info!(
            event = "pause_followed",
            %binding,
            paused,
            "an operator has asked another replica for this"
        );
    }
}

fn add_replica(others: &mut OtherReplicas, peer: PeerReplica, now: Timestamp) {
    let mut shown: Value = serde_json::from_str(&peer.shown).unwrap_or_default();
    let mut take = |field| shown.get_mut(field).map(Value::take);
    let (bindings, conditions) = (take("bindings"), take("conditions").unwrap_or_default());
    let conditions: Vec<ConditionView> = serde_json::from_value(conditions).unwrap_or_default();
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
        seen: Timestamp::from_millis(now.as_millis().saturating_sub(age)).to_string(),
        // A replica that starts, or has an older version, shows only a list of bindings.
        bindings: bindings.unwrap_or(shown),
    });
}

/// List the other replicas that share their store with this one, with their bindings. The list is
/// empty if waiting messages are in the journal.
#[utoipa::path(
    get, path = "/api/v1/replicas", tag = "state", operation_id = "replicas",
    responses(
        (status = 200, description = "The other replicas", body = List<ReplicaView>),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn list(
    State(app): State<Arc<AppState>>,
    _: Principal,
    query: Query,
) -> Result<Json<List<ReplicaView>>, Problem> {
    query.end()?;
    Ok(Json(List {
        items: app.others.latest().views.clone(),
    }))
}
