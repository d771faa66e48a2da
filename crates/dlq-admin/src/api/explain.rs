//! Tries a message against the steps of a route, without sending it.

use std::sync::Arc;

use axum::extract::{Request, State};
use bridge_control::SingleTrial;
use bridge_core::{Message, Timestamp};
use bridge_runtime::{BindingSpec, RouteSpec};

use super::selection::invalid;
use crate::app::AppState;
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails};
use crate::request::{self, Json, Path, Query};
use crate::types::{ExplainedBinding, InjectRequest, List, StepOutcomeView, StepResultView};

/// The results of all steps in one answer have at most this many bytes (I34).
const MAX_RESULT_BYTES: usize = 1 << 20;
/// What a result costs apart from its payload.
const RESULT_OVERHEAD: usize = 100;

/// Show what each step of each binding makes of a message, like `mqtt-bridge explain`. Nothing is sent or stored. A
/// step with state takes the message for its first one, and its timers run as if no other message came.
#[utoipa::path(
    post, path = "/api/v1/routes/{route}/explain", tag = "delivery", operation_id = "explain",
    request_body = InjectRequest,
    params(("route" = String, Path)),
    responses(
        (status = 200, description = "Each binding with its steps", body = List<ExplainedBinding>),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn explain(
    State(app): State<Arc<AppState>>,
    _: Principal,
    Path(name): Path<String>,
    query: Query,
    request: Request,
) -> Result<Json<List<ExplainedBinding>>, Problem> {
    query.end()?;
    let input: InjectRequest = request::json(request).await?;
    let described = app.bridge.described();
    let route = described.routes.iter().find(|it| it.name.as_str() == name);
    let mut route = route
        .ok_or_else(|| Problem::not_found("there is no such route"))?
        .clone();
    let message = (input.message()?, app.clock.wall());
    let only = input.binding_of(&route.name)?;
    if only.is_none() && !route.matches(&message.0.topic) {
        return Err(invalid("topic", "no topic filter of the route matches it"));
    }
    (route.bindings).retain(|it| only.as_ref().is_none_or(|only| it.name == *only));
    if route.bindings.is_empty() {
        return Err(invalid("binding", "the route has no such binding"));
    }
    // An expression may take long, so one call at a time has a thread.
    let turn = app.explaining.clone().lock_owned().await;
    let items = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        let mut room = MAX_RESULT_BYTES;
        let bindings = route.bindings.iter();
        bindings
            .map(|it| of_binding(&route, it, &message, &mut room))
            .collect()
    });
    let items = items.await.map_err(|_| Problem::defect())?;
    Ok(Json(List { items }))
}

fn of_binding(
    route: &RouteSpec,
    binding: &BindingSpec,
    message: &(Message, Timestamp),
    room: &mut usize,
) -> ExplainedBinding {
    let (mut steps, mut before) = (Vec::new(), vec![message.0.payload.clone()]);
    for (index, spec) in route.steps_of(binding).enumerate() {
        if before.is_empty() {
            break;
        }
        let results = SingleTrial::of(route, binding, index + 1, message).results;
        let results: Result<Vec<_>, _> = results.into_iter().collect();
        let error = results.as_ref().err().map(ToString::to_string);
        let after = results.into_iter().flatten().map(|it| it.message.payload);
        let after: Vec<_> = after.collect();
        let outcome = match &error {
            Some(_) => "fails",
            None if after.is_empty() => "drops",
            None if after == before => "passes",
            None => "changes",
        };
        let shown = after
            .iter()
            .filter(|_| outcome == "changes")
            .map_while(|payload| {
                *room = room.checked_sub(payload.len() + RESULT_OVERHEAD)?;
                Some(StepResultView::of(payload))
            });
        steps.push(StepOutcomeView {
            step: spec.id.to_string(),
            outcome: outcome.to_owned(),
            count: after.len(),
            results: shown.collect(),
            error,
        });
        before = after;
    }
    let SingleTrial { trial, results } = SingleTrial::of(route, binding, usize::MAX, message);
    let sent = results.iter().flatten().map(|it| trial.outgoing(it));
    let (mut topic, mut error) = (None, None);
    for outgoing in sent {
        match outgoing {
            Ok(it) => topic = topic.or_else(|| Some(it.message.topic.to_string())),
            Err((reason, why)) => error = Some(trial.without_secrets(&format!("{reason}: {why}"))),
        }
    }
    ExplainedBinding {
        binding: binding.name.to_string(),
        steps,
        count: before.len(),
        destination_topic: topic,
        error,
    }
}
