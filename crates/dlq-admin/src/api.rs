//! The calls of the API, grouped by subject.

pub(crate) mod actions;
pub(crate) mod configuration;
pub(crate) mod dead_letters;
pub(crate) mod delete;
pub(crate) mod delivery;
pub(crate) mod events;
pub(crate) mod jobs;
pub(crate) mod login;
pub(crate) mod messages;
pub(crate) mod queues;
pub(crate) mod replicas;
pub(crate) mod resend;
mod selection;
pub(crate) mod state;
pub(crate) mod tap;

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};

use self::dead_letters::{change, export, import};
use crate::access::RoleRouter;
use crate::app::AppState;
use crate::auth::AccessRole::{Admin, Operator, Reader, Viewer};

/// The path of the login.
pub(crate) const SESSION: &str = "/api/v1/session";

/// Every path with its least role and its methods. A test checks that the description of the API has
/// the same paths.
pub(crate) fn routes() -> Router<Arc<AppState>> {
    offline()
        .route(SESSION, Viewer, get(login::show).delete(login::close))
        .route("/api/v1/bridge", Viewer, get(state::bridge))
        .route("/api/v1/conditions", Viewer, get(state::conditions))
        .route("/api/v1/config/reload", Admin, post(configuration::reload))
        .route("/api/v1/config/plan", Admin, post(configuration::plan))
        .route("/api/v1/sessions", Viewer, get(state::sessions))
        .route("/api/v1/routes", Viewer, get(state::routes))
        .route("/api/v1/bindings", Viewer, get(state::bindings))
        .route("/api/v1/replicas", Viewer, get(replicas::list))
        .route("/api/v1/leave", Admin, post(replicas::leave))
        .route("/api/v1/history", Viewer, get(events::history))
        .route("/api/v1/events", Viewer, get(events::events))
        .route("/api/v1/messages/{entry}", Reader, get(messages::show))
        .route(
            "/api/v1/messages/{entry}/try",
            Operator,
            post(messages::try_now),
        )
        .route(
            "/api/v1/messages/{entry}/give-up",
            Operator,
            post(messages::give_up),
        )
        .route("/api/v1/tap", Viewer, get(tap::tap))
        .route(
            "/api/v1/routes/{route}/inject",
            Admin,
            post(delivery::inject),
        )
        .route(
            "/api/v1/routes/{route}/resync",
            Operator,
            post(delivery::resync),
        )
        .route(
            "/api/v1/sessions/{session}/reconnect",
            Operator,
            post(delivery::reconnect),
        )
        .route(
            "/api/v1/bindings/{route}/{binding}/pause",
            Operator,
            post(delivery::pause),
        )
        .route(
            "/api/v1/bindings/{route}/{binding}/resume",
            Operator,
            post(delivery::resume),
        )
        .route(
            "/api/v1/bindings/{route}/{binding}/resend",
            Operator,
            post(resend::resend),
        )
        .0
        .route(SESSION, post(login::open))
}

/// The calls that also work without a running bridge.
pub(crate) fn offline() -> RoleRouter {
    RoleRouter::default()
        .route("/api/v1/messages", Viewer, get(messages::list))
        .route("/api/v1/messages/delete", Admin, post(delete::delete))
        .route("/api/v1/dead-letters", Viewer, get(dead_letters::list))
        .route(
            "/api/v1/dead-letters/total",
            Viewer,
            get(dead_letters::total),
        )
        .route(
            "/api/v1/dead-letters/groups",
            Viewer,
            get(dead_letters::groups),
        )
        .route("/api/v1/dead-letters/{id}", Reader, get(dead_letters::show))
        .route("/api/v1/dead-letters/export", Reader, get(export::export))
        .route("/api/v1/dead-letters/import", Admin, post(import::import))
        .route(
            "/api/v1/dead-letters/redrive",
            Operator,
            post(change::redrive),
        )
        .route("/api/v1/dead-letters/delete", Admin, post(change::delete))
        .route(
            "/api/v1/queues/{route}/{binding}/reassign",
            Admin,
            post(queues::reassign),
        )
        .route("/api/v1/actions", Viewer, get(actions::list))
        .route("/api/v1/jobs", Viewer, get(jobs::list))
        .route("/api/v1/jobs/{id}", Viewer, get(jobs::show))
        .route("/api/v1/jobs/{id}/cancel", Operator, post(jobs::cancel))
}
