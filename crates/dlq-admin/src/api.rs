//! The calls of the API, grouped by subject.

pub(crate) mod actions;
pub(crate) mod configuration;
pub(crate) mod dead_letters;
pub(crate) mod delete;
pub(crate) mod delivery;
pub(crate) mod explain;
pub(crate) mod jobs;
pub(crate) mod login;
pub(crate) mod messages;
pub(crate) mod openapi;
pub(crate) mod queues;
pub(crate) mod remake;
pub(crate) mod replicas;
pub(crate) mod resend;
pub(crate) mod scope;
mod selection;
pub(crate) mod state;
mod table;
pub(crate) mod tap;
pub(crate) mod timeline;

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};

use self::dead_letters::{export, import, redrive, redriven};
use self::scope::Scope::{Bridge, Forwarded, Process};
use self::table::CallTable;
use crate::app::AppState;
use crate::auth::AccessRole::{Admin, Operator, Reader, Viewer};

/// The path of the login.
pub(crate) const SESSION: &str = "/api/v1/session";

/// All calls, for clients.
pub(crate) fn routes() -> Router<Arc<AppState>> {
    calls().into_router().route(SESSION, post(login::open))
}

/// The calls that other replicas can make through the mailbox.
pub(crate) fn for_replicas() -> Router<Arc<AppState>> {
    calls()
        .forwarded()
        .route(
            replicas::REFRESH,
            (Viewer, Process),
            post(replicas::refresh),
        )
        .route(redriven::PATH, (Operator, Process), post(redriven::list))
        .route(
            delete::parts::PATH,
            (Admin, Process),
            post(delete::parts::start),
        )
        .into_router()
}

/// Every path with its least role, its scope and its methods. A test checks that the description of the
/// API has the same paths.
pub(crate) fn calls() -> CallTable {
    offline()
        .route(
            SESSION,
            (Viewer, Bridge),
            get(login::show).delete(login::close),
        )
        .route("/api/v1/bridge", (Viewer, Bridge), get(state::bridge))
        .route(
            "/api/v1/conditions",
            (Viewer, Bridge),
            get(state::conditions),
        )
        .route(
            "/api/v1/config/reload",
            (Admin, Process),
            post(configuration::reload),
        )
        .route(
            "/api/v1/config/plan",
            (Admin, Process),
            post(configuration::plan),
        )
        .route("/api/v1/config", (Admin, Process), get(configuration::show))
        .route(
            "/api/v1/openapi.json",
            (Viewer, Bridge),
            get(openapi::describe),
        )
        // The results of an expression can show the value of a variable.
        .route(
            "/api/v1/routes/{route}/explain",
            (Admin, Process),
            post(explain::explain),
        )
        .route("/api/v1/sessions", (Viewer, Process), get(state::sessions))
        .route("/api/v1/routes", (Viewer, Process), get(state::routes))
        .route("/api/v1/bindings", (Viewer, Bridge), get(state::bindings))
        .route("/api/v1/replicas", (Viewer, Bridge), get(replicas::list))
        .route("/api/v1/leave", (Admin, Process), post(replicas::leave))
        .route("/api/v1/history", (Viewer, Bridge), get(timeline::history))
        .route(
            "/api/v1/incidents",
            (Viewer, Bridge),
            get(timeline::incidents),
        )
        .route(
            "/api/v1/messages/{entry}",
            (Reader, Bridge),
            get(messages::show),
        )
        .route(
            "/api/v1/messages/{entry}/try",
            (Operator, Forwarded),
            post(messages::try_now),
        )
        .route(
            "/api/v1/messages/{entry}/give-up",
            (Operator, Forwarded),
            post(messages::give_up),
        )
        .route("/api/v1/tap", (Viewer, Process), get(tap::tap))
        .route(
            "/api/v1/routes/{route}/inject",
            (Admin, Forwarded),
            post(delivery::inject),
        )
        .route(
            "/api/v1/routes/{route}/resync",
            (Operator, Forwarded),
            post(delivery::resync),
        )
        .route(
            "/api/v1/sessions/{session}/reconnect",
            (Operator, Process),
            post(delivery::reconnect),
        )
        .route(
            "/api/v1/bindings/{route}/{binding}/pause",
            (Operator, Bridge),
            post(delivery::pause),
        )
        .route(
            "/api/v1/bindings/{route}/{binding}/resume",
            (Operator, Bridge),
            post(delivery::resume),
        )
        .route(
            "/api/v1/bindings/{route}/{binding}/resend",
            (Operator, Forwarded),
            post(resend::resend),
        )
}

/// The calls that also work without a running bridge.
pub(crate) fn offline() -> CallTable {
    CallTable::default()
        .route("/api/v1/messages", (Viewer, Bridge), get(messages::list))
        .route(
            "/api/v1/topics",
            (Viewer, Bridge),
            get(messages::topics::list),
        )
        .route(
            "/api/v1/messages/export",
            (Reader, Bridge),
            get(messages::export::export),
        )
        .route(
            "/api/v1/messages/delete",
            (Admin, Bridge),
            post(delete::delete),
        )
        .route(
            "/api/v1/dead-letters",
            (Viewer, Bridge),
            get(dead_letters::list),
        )
        .route(
            "/api/v1/dead-letters/total",
            (Viewer, Bridge),
            get(dead_letters::total),
        )
        .route(
            "/api/v1/dead-letters/groups",
            (Viewer, Bridge),
            get(dead_letters::groups),
        )
        .route(
            "/api/v1/dead-letters/{id}",
            (Reader, Bridge),
            get(dead_letters::show),
        )
        .route(
            "/api/v1/dead-letters/export",
            (Reader, Bridge),
            get(export::export),
        )
        .route(
            "/api/v1/dead-letters/import",
            (Admin, Bridge),
            post(import::import),
        )
        .route(
            "/api/v1/dead-letters/redrive",
            (Operator, Bridge),
            post(redrive::redrive),
        )
        .route(
            "/api/v1/queues/{route}/{binding}/reassign",
            (Admin, Forwarded),
            post(queues::reassign),
        )
        .route("/api/v1/actions", (Viewer, Bridge), get(actions::list))
        .route("/api/v1/jobs", (Viewer, Forwarded), get(jobs::list))
        .route("/api/v1/jobs/{id}", (Viewer, Forwarded), get(jobs::show))
        .route(
            "/api/v1/jobs/{id}/cancel",
            (Operator, Forwarded),
            post(jobs::cancel),
        )
}
