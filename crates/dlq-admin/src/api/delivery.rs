//! Pauses bindings, reconnects sessions, resyncs routes, and sends test messages.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use bridge_control::{ControlError, InjectTarget, RedriveVerdict};
use bridge_core::{
    BindingKey, Message, Name, PayloadFormat, Properties, QoS, ReconnectOutcome, RetainedError,
    Topic,
};
use data_encoding::BASE64;

use super::replicas::refresh_others;
use crate::app::AppState;
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails, ProblemKind};
use crate::request::{self, Json, NoBody, Path, Query, batch_status, name};
use crate::types::{
    InjectRequest, InjectResponse, InjectResult, PauseResponse, PropertiesInput, ReconnectResponse,
    ResyncResponse,
};

/// The outcome of a pause or a resume while the store fails.
const NOT_SAVED_YET: &str = "this process has followed the order, but the store has not saved this; when the store \
                             works again, the order is saved and other replicas follow. A restart before then undoes it";

/// Pause a binding: new messages wait in its queue. Only a resume ends the pause, not a restart.
/// If replicas share their queue, the call returns when all of them have paused the binding.
#[utoipa::path(
    post, path = "/api/v1/bindings/{route}/{binding}/pause", tag = "delivery",
    operation_id = "pause",
    params(("route" = String, Path), ("binding" = String, Path)),
    responses(
        (status = 200, description = "The binding is paused", body = PauseResponse),
        (status = 207, description = "A replica has not confirmed this", body = PauseResponse),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn pause(
    State(app): State<Arc<AppState>>,
    who: Principal,
    Path(path): Path<(String, String)>,
    query: Query,
    _: NoBody,
) -> Result<Response, Problem> {
    query.end()?;
    set(&app, &who, &path, true).await
}

/// Resume a paused binding. The messages in its queue are sent first.
#[utoipa::path(
    post, path = "/api/v1/bindings/{route}/{binding}/resume", tag = "delivery",
    operation_id = "resume",
    params(("route" = String, Path), ("binding" = String, Path)),
    responses(
        (status = 200, description = "The binding is not paused", body = PauseResponse),
        (status = 207, description = "A replica has not confirmed this", body = PauseResponse),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn resume(
    State(app): State<Arc<AppState>>,
    who: Principal,
    Path(path): Path<(String, String)>,
    query: Query,
    _: NoBody,
) -> Result<Response, Problem> {
    query.end()?;
    set(&app, &who, &path, false).await
}

async fn set(
    app: &Arc<AppState>,
    who: &Principal,
    (route, binding): &(String, String),
    paused: bool,
) -> Result<Response, Problem> {
    let key = match (name(route), name(binding)) {
        (Ok(route), Ok(binding)) => BindingKey::new(route, binding),
        _ => return Err(ControlError::NoSuchBinding.into()),
    };
    let record = app.audit(who, if paused { "pause" } else { "resume" }, &key);
    let (shared, binding) = (app.clone(), key.clone());
    let changed = app.spawn_change(async move {
        let mut act = record.begin().await?;
        let changed = async {
            let changed = if paused {
                shared.control.pause(&binding)?
            } else {
                shared.control.resume(&binding)?
            };
            let recorded = shared.control.record_pause(&binding).await;
            recorded.map(|()| changed)
        };
        let changed = changed.await.map_err(|error| {
            if let ControlError::NotRecorded(why) = &error {
                tracing::error!(event = "call_store_failed", error = %why, "the store failed on a call");
                act.ended(NOT_SAVED_YET);
                return Problem::new(ProblemKind::StoreUnavailable, NOT_SAVED_YET);
            }
            act.ended(&error);
            Problem::from(error)
        })?;
        act.ended(if changed { "done" } else { "nothing changed" });
        Ok(changed)
    });
    let changed = changed.await?;
    let unconfirmed = refresh_others(app, who).await?;
    let status = batch_status(unconfirmed.is_empty());
    let answer = PauseResponse {
        route: key.route.to_string(),
        binding: key.binding.to_string(),
        paused,
        changed,
        unconfirmed,
    };
    Ok((status, Json(answer)).into_response())
}

/// Let a session that is not connected try again now, without waiting for the end of its back-off.
///
/// The call does not wait for the result of the attempt, and never closes a connection. The status
/// is 409 while the session waits because another client uses its client id.
#[utoipa::path(
    post, path = "/api/v1/sessions/{session}/reconnect", tag = "delivery",
    operation_id = "reconnect",
    params(("session" = String, Path)),
    responses(
        (status = 200, description = "What the session does now", body = ReconnectResponse),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn reconnect(
    State(app): State<Arc<AppState>>,
    who: Principal,
    Path(session): Path<String>,
    query: Query,
    _: NoBody,
) -> Result<Json<ReconnectResponse>, Problem> {
    query.end()?;
    let session = name(&session).map_err(|_| app.control.unknown_session())?;
    let mut act = app.audit(&who, "reconnect", &session).begin().await?;
    let outcome = app.control.reconnect(&session);
    let (outcome, state) = match outcome.inspect_err(|error| act.ended(error))? {
        ReconnectOutcome::Started => ("started", "tries to connect now"),
        ReconnectOutcome::Connected => ("connected", "is already connected"),
        ReconnectOutcome::NotWaiting => (
            "not_waiting",
            "is already trying to connect, waits for its lease, or is drained",
        ),
        ReconnectOutcome::Damped => {
            act.ended("refused: the client id is in use");
            let detail = format!(
                "session {session} keeps waiting, because it would disconnect another client that \
                 uses the same client id; give the other client a different one"
            );
            return Err(Problem::new(ProblemKind::ClientIdInUse, detail));
        }
    };
    act.ended(outcome);
    Ok(Json(ReconnectResponse {
        session: session.to_string(),
        outcome: outcome.to_owned(),
        summary: format!("session {session} {state}"),
    }))
}

/// Fetch the retained messages of a route from its source again, and send them to its bindings.
///
/// The call waits up to 20 s until the values have arrived at the bridge; it does not wait for their
/// delivery. The status is 409 if the route cannot fetch them, or if some of them were dropped.
#[utoipa::path(
    post, path = "/api/v1/routes/{route}/resync", tag = "delivery", operation_id = "resync",
    params(("route" = String, Path)),
    responses(
        (status = 200, description = "The source sends the values", body = ResyncResponse),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn resync(
    State(app): State<Arc<AppState>>,
    who: Principal,
    Path(route): Path<String>,
    query: Query,
    _: NoBody,
) -> Result<Json<ResyncResponse>, Problem> {
    query.end()?;
    let route = name(&route).map_err(|_| ControlError::NoSuchRoute)?;
    require_active(&app, &route)?;
    let (record, control) = (app.audit(&who, "resync", &route), app.control.clone());
    let on_standby = app.bridge.lease().is_some_and(|lease| !lease.active);
    let response = app.spawn_change(async move {
        let mut act = record.begin().await?;
        let fetched = tokio::time::timeout(ResyncResponse::WAIT, control.resync(&route)).await;
        let values = fetched.ok().transpose().map_err(|error| match error {
            ControlError::NotResynced(RetainedError::Disconnected) if on_standby => {
                ControlError::OnStandby
            }
            error => error,
        });
        let values = values.inspect_err(|error| act.ended(error))?;
        let sent = match values {
            Some(1) => "has sent 1 retained message".to_owned(),
            Some(values) => format!("has sent {values} retained messages"),
            None => "is still sending the retained messages".to_owned(),
        };
        act.ended(format_args!("the source {sent}"));
        Ok(ResyncResponse {
            route: route.to_string(),
            values,
            summary: format!("the source {sent} for route {route}"),
        })
    });
    response.await.map(Json)
}

/// Send a test message through the queues of a route, to all of its bindings or to one.
///
/// The status is 200 if the message is stored. It is 207 if the message is not stored yet, or if it
/// was refused or dropped during `wait`.
#[utoipa::path(
    post, path = "/api/v1/routes/{route}/inject", tag = "delivery", operation_id = "inject",
    request_body = InjectRequest,
    params(
        ("route" = String, Path),
        ("wait" = Option<String>, Query, example = "10s",
         description = "How long to wait for the results, up to 60s. A number means seconds"),
    ),
    responses(
        (status = 200, description = "The message is stored", body = InjectResponse),
        (status = 207, description = "The message is not stored yet, or was refused or dropped",
         body = InjectResponse),
        (status = "default", description = "An error: nothing was changed", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn inject(
    State(app): State<Arc<AppState>>,
    who: Principal,
    Path(route): Path<String>,
    mut query: Query,
    request: Request,
) -> Result<Response, Problem> {
    let wait = query.take("wait", request::wait)?;
    query.end()?;
    let input: InjectRequest = request::json(request).await?;
    let Ok(route) = name(&route) else {
        return Err(Problem::not_found("there is no such route"));
    };
    let binding = input.binding_of(&route)?;
    let target = binding.map_or(InjectTarget::Pipeline, InjectTarget::Binding);
    let message = input.message()?;
    require_active(&app, &route)?;
    let topic = message.topic.as_str();
    let what = match &target {
        InjectTarget::Pipeline => format!("{route} topic={topic:?}"),
        InjectTarget::Binding(binding) => format!("{route}/{binding} topic={topic:?}"),
    };
    let record = app.audit(&who, "inject", what);
    let wait = wait.filter(|wait| !wait.is_zero());
    let control = app.control.clone();
    let injected = app.spawn_change(async move {
        let mut act = record.begin().await?;
        let injected = control.inject(&route, message, target, wait).await;
        let injected = injected.map_err(|error| {
            act.ended(&error);
            Problem::from(error)
        })?;
        act.ended(format_args!(
            "message {}, stored: {}",
            injected.message_id, injected.stored
        ));
        Ok(injected)
    });
    let injected = injected.await?;
    let verdicts = injected.bindings.iter().map(|(_, verdict)| verdict);
    let succeeded = injected.stored
        && verdicts
            .clone()
            .all(|verdict| !is_failure(verdict.as_ref()));
    let answer = InjectResponse {
        message_id: injected.message_id.to_string(),
        stored: injected.stored,
        bindings: injected.bindings.into_iter().map(at).collect(),
    };
    Ok((batch_status(succeeded), Json(answer)).into_response())
}

/// With a shared queue, a standby leaves the calls for `route` to the active replica.
fn require_active(app: &AppState, route: &Name) -> Result<(), Problem> {
    if app.has_shared_queue() && !app.control.serves(route) {
        return Err(Problem::on_standby());
    }
    Ok(())
}

/// Whether the verdict means that the message was refused or dropped. A deferred message was refused
/// too. A step drops a message on purpose, so that is no failure.
pub(crate) fn is_failure(verdict: Option<&RedriveVerdict>) -> bool {
    match verdict {
        Some(RedriveVerdict::Dropped { policy }) => *policy != "step",
        Some(RedriveVerdict::Refused { .. } | RedriveVerdict::Deferred) => true,
        _ => false,
    }
}

/// The reason and the new dead letter, if the verdict has them.
pub(crate) fn why(verdict: Option<&RedriveVerdict>) -> (Option<String>, Option<String>) {
    match verdict {
        Some(RedriveVerdict::Refused {
            reason,
            dead_letter,
            ..
        }) => (Some(reason.to_string()), Some(dead_letter.to_string())),
        Some(RedriveVerdict::Dropped { policy }) => (Some((*policy).to_owned()), None),
        _ => (None, None),
    }
}

/// The text of the server or the error of the step, if the message was refused.
pub(crate) fn reason_string(verdict: Option<&RedriveVerdict>) -> Option<String> {
    match verdict? {
        RedriveVerdict::Refused { reason_string, .. } => {
            reason_string.as_deref().map(str::to_owned)
        }
        _ => None,
    }
}

fn at((key, verdict): (BindingKey, Option<RedriveVerdict>)) -> InjectResult {
    let (reason, dead_letter) = why(verdict.as_ref());
    InjectResult {
        route: key.route.to_string(),
        binding: key.binding.to_string(),
        verdict: verdict.as_ref().map(|verdict| verdict.as_str().to_owned()),
        reason,
        reason_string: reason_string(verdict.as_ref()),
        dead_letter,
    }
}

fn invalid(field: &str, detail: impl Into<String>) -> Problem {
    Problem::new(ProblemKind::Invalid, detail).field(field)
}

/// Decodes a base64 text of a request.
pub(crate) fn base64(field: &str, text: &str) -> Result<Vec<u8>, Problem> {
    let decoded = BASE64.decode(text.as_bytes());
    decoded.map_err(|_| invalid(field, "it is not valid base64"))
}

/// A topic that can be published to.
pub(crate) fn topic(field: &str, text: &str) -> Result<Topic, Problem> {
    Topic::parse(text).map_err(|error| invalid(field, error.to_string()))
}

/// A quality of service.
pub(crate) fn qos(level: u8) -> Result<QoS, Problem> {
    QoS::from_u8(level).ok_or_else(|| invalid("qos", "it must be 0, 1 or 2"))
}

impl InjectRequest {
    /// The one binding that the request names, as `binding` or as `route/binding`.
    pub(super) fn binding_of(&self, route: &Name) -> Result<Option<Name>, Problem> {
        let own = |text: &str| {
            let rest = text
                .strip_prefix(route.as_str())
                .and_then(|it| it.strip_prefix('/'));
            name(rest.unwrap_or(text))
        };
        super::selection::read("binding", self.binding.as_ref(), own)
    }

    pub(super) fn message(&self) -> Result<Message, Problem> {
        let payload = match (&self.payload, &self.payload_base64) {
            (Some(_), Some(_)) => {
                let detail = "`payload` and `payload_base64` are both set";
                return Err(invalid("payload_base64", detail));
            }
            (Some(text), None) => text.clone().into_bytes(),
            (None, Some(text)) => base64("payload_base64", text)?,
            (None, None) => Vec::new(),
        };
        let mut message = Message::new(topic("topic", &self.topic)?, payload);
        message.qos = qos(self.qos.unwrap_or(1))?;
        message.retain = self.retain;
        if let Some(properties) = &self.properties {
            message.properties = properties.validate()?;
        }
        Ok(message)
    }
}

impl PropertiesInput {
    /// Checks every text.
    pub(crate) fn validate(&self) -> Result<Properties, Problem> {
        let text = |field, text: Option<&str>| match text {
            Some(text) if text.len() > usize::from(u16::MAX) || text.contains('\0') => {
                let detail = "a text in MQTT has at most 65,535 bytes, and no NUL";
                Err(invalid(field, detail))
            }
            text => Ok(text.map(str::to_owned)),
        };
        for (key, value) in self.user_properties.iter() {
            text("properties.user_properties", Some(key))?;
            text("properties.user_properties", Some(value))?;
        }
        let response_topic = self.response_topic.as_ref();
        if let Some(response_topic) = response_topic {
            topic("properties.response_topic", response_topic)?;
        }
        let correlation = self.correlation_data.as_ref();
        let correlation = correlation
            .map(|text| base64("properties.correlation_data", text))
            .transpose()?;
        if correlation
            .as_ref()
            .is_some_and(|data| data.len() > usize::from(u16::MAX))
        {
            return Err(invalid(
                "properties.correlation_data",
                "it must have at most 65,535 bytes",
            ));
        }
        Ok(Properties {
            payload_format: match self.payload_format {
                None => None,
                Some(0) => Some(PayloadFormat::Bytes),
                Some(1) => Some(PayloadFormat::Utf8),
                Some(_) => return Err(invalid("properties.payload_format", "it must be 0 or 1")),
            },
            message_expiry: self.message_expiry,
            content_type: text("properties.content_type", self.content_type.as_deref())?,
            response_topic: response_topic.cloned(),
            correlation_data: correlation.map(Into::into),
            user_properties: self.user_properties.clone(),
        })
    }
}
