//! The replicas that share their store: each shows the bindings of all, and all pause together.

use std::sync::Arc;

use axum::extract::State;
use bridge_core::{BindingKey, PeerReplica, Replicas, StoreError, Timestamp};
use bridge_runtime::ControlError;
use tokio::time::{MissedTickBehavior, interval};
use tracing::info;

use super::state;
use crate::app::{AppState, POLL_INTERVAL};
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails};
use crate::request::{Json, Query};
use crate::types::{List, ReplicaView};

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
        // If the database is unavailable, the store logs it.
        let _ = synchronize_once(app, &*replicas).await;
    }
}

async fn synchronize_once(app: &AppState, replicas: &dyn Replicas) -> Result<(), StoreError> {
    let Some(status) = app.bridge.status() else {
        return Ok(());
    };
    let news = app.others.news().clone();
    for (binding, paused) in &news {
        replicas.pause(binding, *paused).await?;
    }
    let shown = serde_json::to_string(&state::views(app, &status)).unwrap_or_default();
    let met = replicas.exchange_state(&shown).await?;
    let mut newer = app.others.news();
    newer.retain(|binding, paused| news.get(binding) != Some(paused));
    for binding in &status.bindings {
        if !newer.contains_key(&binding.key) {
            follow(app, &binding.key, met.paused.contains(&binding.key));
        }
    }
    drop(newer);
    let now = app.clock.wall();
    *app.others.latest() = met.others.into_iter().map(|peer| view(peer, now)).collect();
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

fn view(peer: PeerReplica, now: Timestamp) -> ReplicaView {
    let age = u64::try_from(peer.age.as_millis()).unwrap_or(u64::MAX);
    ReplicaView {
        name: peer.name,
        seen: Timestamp::from_millis(now.as_millis().saturating_sub(age)).to_string(),
        bindings: serde_json::from_str(&peer.shown).unwrap_or_default(),
    }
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
        items: app.others.latest().clone(),
    }))
}
