//! The replicas that share their store: each shows the bindings of all.

use std::sync::Arc;

use axum::extract::State;
use bridge_core::{PeerReplica, Replicas, StoreError, Timestamp};
use serde_json::{Value, json};
use tokio::time::{MissedTickBehavior, interval};

use super::state;
use crate::app::{AppState, OtherReplicas, POLL_INTERVAL};
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails};
use crate::request::{Json, Query};
use crate::types::{ConditionView, List, ReplicaView};

/// Shows the bindings of this replica to the others, and learns from them, at regular intervals.
pub(crate) async fn synchronize(app: &AppState) {
    let Some(replicas) = app.bridge.replicas() else {
        return std::future::pending().await;
    };
    let mut ticks = interval(POLL_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        // An unavailable database is a condition of its own. Those of the others may be out of date then.
        if synchronize_once(app, &*replicas).await.is_err() {
            app.others.lock().conditions.clear();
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
    let conditions: Vec<ConditionView> = status.conditions.iter().map(Into::into).collect();
    let shown =
        json!({ "bindings": state::views(app, &status), "conditions": conditions }).to_string();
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
        bindings: bindings.unwrap_or_default(),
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
        items: app.others.lock().views.clone(),
    }))
}
