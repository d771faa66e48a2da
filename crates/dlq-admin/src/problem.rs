//! The answer to every request that fails: RFC 9457 problem details.
use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bridge_control::ControlError;
use bridge_core::escape::escape_json;
use serde::Serialize;
use tracing::error;
use utoipa::ToSchema;

use crate::audit::NotRecorded;
use crate::auth::AuthError;
use crate::error::FileError;

/// The media type of RFC 9457.
pub(crate) const MEDIA_TYPE: &str = "application/problem+json";

/// All kinds of problems, each with its status and title.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ProblemKind {
    MalformedJson,
    NotLoggedIn,
    WrongToken,
    ForeignRequest,
    RoleNeeded,
    NotFound,
    MethodNotAllowed,
    TooSlow,
    QueueFull,
    QueueInUse,
    BeingSent,
    RestartNeeded,
    ReloadRefused,
    FileNotApplied,
    LeaveRefused,
    ClientIdInUse,
    NotResynced,
    NotResent,
    OtherReplica,
    TooLarge,
    NotJson,
    Invalid,
    ConfigurationInvalid,
    ConfirmationNeeded,
    TooManyJobs,
    Defect,
    Stopping,
    StoreUnavailable,
    NotRecorded,
    NoAnswer,
    NoActiveReplica,
}

impl ProblemKind {
    /// Status, last part of the type, title.
    const fn facts(self) -> (u16, &'static str, &'static str) {
        match self {
            Self::MalformedJson => (400, "malformed-json", "The body is not valid JSON"),
            Self::NotLoggedIn => (401, "not-logged-in", "A token is needed"),
            Self::WrongToken => (401, "wrong-token", "The token is wrong"),
            Self::ForeignRequest => (
                403,
                "foreign-request",
                "The request does not come from this page",
            ),
            Self::RoleNeeded => (403, "role-needed", "The role does not allow this"),
            Self::NotFound => (404, "not-found", "Not found"),
            Self::MethodNotAllowed => (405, "method-not-allowed", "This method is not allowed"),
            Self::TooSlow => (408, "too-slow", "The request did not arrive in time"),
            Self::QueueFull => (409, "queue-full", "The queue is full"),
            Self::QueueInUse => (409, "queue-in-use", "The queue has a binding"),
            Self::BeingSent => (409, "being-sent", "The message is being sent"),
            Self::ReloadRefused => (409, "reload-refused", "The change needs a confirmation"),
            Self::FileNotApplied => (
                409,
                "file-not-applied",
                "The configuration file is not in use",
            ),
            Self::LeaveRefused => (409, "leave-refused", "The replica cannot leave"),
            Self::RestartNeeded => (409, "restart-needed", "The bridge needs a restart"),
            Self::ClientIdInUse => (409, "client-id-in-use", "Another client uses the client id"),
            Self::NotResynced => (
                409,
                "not-resynced",
                "The retained messages were not fetched",
            ),
            Self::NotResent => (409, "not-resent", "Nothing can be resent here"),
            Self::TooLarge => (413, "too-large", "The body is too large"),
            Self::NotJson => (415, "not-json", "The body has the wrong media type"),
            Self::OtherReplica => (421, "other-replica", "Another replica has got the request"),
            Self::Invalid => (422, "invalid", "The request is not valid"),
            Self::ConfigurationInvalid => (
                422,
                "configuration-invalid",
                "The configuration file cannot be used",
            ),
            Self::ConfirmationNeeded => (422, "confirmation-needed", "A confirmation is needed"),
            Self::TooManyJobs => (429, "too-many-jobs", "Too many jobs at a time"),
            Self::Defect => (500, "defect", "A defect of the bridge"),
            Self::Stopping => (503, "stopping", "The bridge is stopping"),
            Self::StoreUnavailable => (503, "store-unavailable", "The store does not work"),
            Self::NotRecorded => (503, "not-recorded", "The trail cannot record this"),
            Self::NoAnswer => (503, "no-answer", "There was no answer in time"),
            Self::NoActiveReplica => (503, "no-active-replica", "No replica is active"),
        }
    }
}

/// Marks the response of a replica that has done nothing, because the work may be at another replica.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Elsewhere;

/// A problem that is sent to the client.
#[derive(Debug)]
pub(crate) struct Problem {
    kind: ProblemKind,
    detail: String,
    field: Option<String>,
    place: Option<(usize, usize)>,
    retry_after: Option<Duration>,
    is_elsewhere: bool,
}

/// RFC 9457 problem details.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Problem)]
pub(crate) struct ProblemDetails {
    /// The kind of problem, for programs.
    #[serde(rename = "type")]
    #[schema(example = "urn:bridge:problem:not-found")]
    kind: String,
    /// The kind of problem, for people.
    title: &'static str,
    /// The status of the answer.
    status: u16,
    /// What is wrong with this request, and how to correct it.
    detail: String,
    /// The parameter or field with the problem.
    #[serde(skip_serializing_if = "Option::is_none")]
    field: Option<String>,
    /// The line of the body with the problem, from 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    line: Option<usize>,
    /// The column of that line, from 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    column: Option<usize>,
}

/// Marks the response to a call that the role of the client does not allow, and says why.
#[derive(Debug, Clone)]
pub(crate) struct Forbidden(pub(crate) String);

impl Problem {
    pub(crate) fn detail(&self) -> &str {
        &self.detail
    }

    pub(crate) fn new(kind: ProblemKind, detail: impl Into<String>) -> Self {
        Self {
            kind,
            detail: detail.into(),
            field: None,
            place: None,
            retry_after: None,
            is_elsewhere: false,
        }
    }

    /// Replaces the detail of a problem that is of this kind, or about malformed JSON.
    pub(crate) fn with_detail_of(mut self, kind: ProblemKind, detail: &str) -> Self {
        if self.kind == kind || self.kind == ProblemKind::MalformedJson {
            detail.clone_into(&mut self.detail);
        }
        self
    }

    /// Sets the parameter or field with the problem.
    pub(crate) fn field(mut self, field: impl Into<String>) -> Self {
        self.field = Some(field.into());
        self
    }

    /// Sets the position in the body. Both numbers count from 1.
    pub(crate) fn at(mut self, line: usize, column: usize) -> Self {
        self.place = Some((line, column));
        self
    }

    /// Corrects the line of a problem in a text that is only one line of the body.
    pub(crate) fn on_line(mut self, line: usize) -> Self {
        self.place = self.place.map(|(_, column)| (line, column));
        self
    }

    /// Sets when the client may try again.
    pub(crate) fn retry_after(mut self, wait: Duration) -> Self {
        self.retry_after = Some(wait);
        self
    }

    /// Gives the response the mark [`Elsewhere`].
    pub(crate) const fn elsewhere(mut self) -> Self {
        self.is_elsewhere = true;
        self
    }

    /// The answer of a standby to a call for the active replica. The client gets it if no replica is active.
    pub(crate) fn on_standby() -> Self {
        let detail =
            "only the active replica can do this, and no replica is active now; nothing was done";
        Self::new(ProblemKind::NoActiveReplica, detail)
            .retry_after(Duration::from_secs(5))
            .elsewhere()
    }

    /// Something with this name does not exist.
    pub(crate) fn not_found(detail: impl Into<String>) -> Self {
        Self::new(ProblemKind::NotFound, detail)
    }

    /// A defect of the bridge. The details are in the log, not in the answer.
    pub(crate) fn defect() -> Self {
        Self::new(
            ProblemKind::Defect,
            "the log of the bridge has the details; please report it",
        )
    }

    pub(crate) fn stopping() -> Self {
        Self::new(ProblemKind::Stopping, "try again when it has started")
            .retry_after(Duration::from_secs(5))
    }
}

impl From<AuthError> for Problem {
    fn from(refusal: AuthError) -> Self {
        match refusal {
            AuthError::Anonymous => Self::new(
                ProblemKind::NotLoggedIn,
                "send `Authorization: Bearer` with the admin token",
            ),
            AuthError::NoLogin => Self::new(
                ProblemKind::NotLoggedIn,
                "the page session has ended, or does not exist: log in",
            ),
            AuthError::PublishedToken => Self::new(
                ProblemKind::WrongToken,
                FileError::PublishedToken.to_string(),
            ),
            AuthError::WrongToken => Self::new(
                ProblemKind::WrongToken,
                "it is not a token of `admin` in the configuration, or the header does not have \
                 the form `Authorization: Bearer <token>`",
            ),
            AuthError::RoleNeeded { what, needed, role } => Self::new(
                ProblemKind::RoleNeeded,
                format!("{what} needs the role {needed}, and this token has the role {role}"),
            ),
            AuthError::Foreign(why) => Self::new(ProblemKind::ForeignRequest, why),
        }
    }
}

impl From<NotRecorded> for Problem {
    fn from(error: NotRecorded) -> Self {
        Self::new(ProblemKind::NotRecorded, error.to_string()).retry_after(Duration::from_secs(5))
    }
}

impl From<ControlError> for Problem {
    fn from(error: ControlError) -> Self {
        match error {
            ControlError::Stopping => Self::stopping(),
            ControlError::TooMany
            | ControlError::TooManyOriginals(_)
            | ControlError::TooManyToDelete(_) => {
                Self::new(ProblemKind::Invalid, error.to_string())
            }
            ControlError::NoArchive => Self::new(ProblemKind::NotResent, error.to_string()),
            ControlError::Unverified { .. } => {
                Self::new(ProblemKind::ConfirmationNeeded, error.to_string()).field("unverified")
            }
            ControlError::Archive(_) => Self::new(ProblemKind::StoreUnavailable, error.to_string()),
            ControlError::NoSuchSession(_)
            | ControlError::NoSuchRoute
            | ControlError::NoSuchQueue
            | ControlError::NoSuchBinding => Self::not_found(error.to_string()),
            ControlError::TopicNotMatched => Self::new(
                ProblemKind::Invalid,
                "no topic filter of the route matches it; set `binding`, or use another topic",
            )
            .field("topic"),
            ControlError::TopicInvalid => {
                Self::new(ProblemKind::Invalid, error.to_string()).field("topic")
            }
            ControlError::OnStandby | ControlError::NotResynced(_) => {
                Self::new(ProblemKind::NotResynced, error.to_string())
            }
            ControlError::StateQueue => Self::new(ProblemKind::Invalid, error.to_string()),
            ControlError::StillSending => Self::new(ProblemKind::BeingSent, error.to_string()),
            ControlError::NotRecorded(why) => {
                // The error may contain paths of this machine, so the answer does not repeat it.
                error!(event = "call_store_failed", error = %why, "the store failed on a call");
                let detail = "the store has not saved this, so it does not last beyond a restart or reach other replicas; see the log";
                Self::new(ProblemKind::StoreUnavailable, detail)
            }
            ControlError::NotScrubbed(ref why) => {
                error!(event = "call_store_failed", error = %why, "the store failed on a call");
                Self::new(ProblemKind::StoreUnavailable, error.to_string())
            }
            ControlError::QueueInUse => Self::new(ProblemKind::QueueInUse, error.to_string()),
            ControlError::QueueFull => Self::new(ProblemKind::QueueFull, error.to_string()),
            ControlError::StoreFails => Self::new(ProblemKind::StoreUnavailable, error.to_string())
                .retry_after(Duration::from_secs(5)),
            ControlError::Busy
            | ControlError::DeleteConflict
            | ControlError::ResendRunning(_)
            | ControlError::ImportInProgress
            | ControlError::TooManyTaps(_) => {
                Self::new(ProblemKind::TooManyJobs, error.to_string())
                    .retry_after(Duration::from_secs(2))
            }
            ControlError::Store(why) => {
                // The error may contain paths of this machine, so the answer does not repeat it.
                error!(event = "call_store_failed", error = %why, "the store failed on a call");
                Self::new(
                    ProblemKind::StoreUnavailable,
                    "the bridge's log says why (call_store_failed)",
                )
                .retry_after(Duration::from_secs(5))
            }
            ControlError::Failed(why) => {
                error!(
                    event = "call_failed",
                    error = why,
                    "a defect; please report it"
                );
                Self::defect()
            }
        }
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let (status, slug, title) = self.kind.facts();
        let forbidden = (self.kind == ProblemKind::RoleNeeded).then(|| self.detail.clone());
        let details = ProblemDetails {
            kind: format!("urn:bridge:problem:{slug}"),
            title,
            status,
            detail: self.detail,
            field: self.field,
            line: self.place.map(|(line, _)| line),
            column: self.place.map(|(_, column)| column),
        };
        // Serializing texts and numbers cannot fail.
        let body = escape_json(&serde_json::to_string(&details).unwrap_or_default());
        let mut response = Response::new(Body::from(body));
        *response.status_mut() =
            StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        if let Some(why) = forbidden {
            response.extensions_mut().insert(Forbidden(why));
        }
        if self.is_elsewhere {
            response.extensions_mut().insert(Elsewhere);
        }
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(MEDIA_TYPE));
        if status == 401 {
            let scheme = HeaderValue::from_static("Bearer realm=\"bridge\"");
            headers.insert(header::WWW_AUTHENTICATE, scheme);
        }
        if let Some(wait) = self.retry_after {
            // Rounded up to whole seconds.
            let seconds = wait.as_secs() + u64::from(wait.subsec_nanos() > 0);
            headers.insert(header::RETRY_AFTER, HeaderValue::from(seconds));
        }
        response
    }
}
