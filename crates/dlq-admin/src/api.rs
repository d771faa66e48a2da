//! The calls of the API, grouped by subject.

pub(crate) mod configuration;
pub(crate) mod dead_letters;
pub(crate) mod delivery;
pub(crate) mod events;
pub(crate) mod jobs;
pub(crate) mod login;
pub(crate) mod messages;
pub(crate) mod replicas;
pub(crate) mod state;
pub(crate) mod tap;

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};

use self::dead_letters::{change, export, import};
use crate::app::AppState;

/// The path of the login.
pub(crate) const SESSION: &str = "/api/v1/session";

/// Every path with its methods. A test checks that the description of the API has the same paths.
pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(
            SESSION,
            get(login::show).post(login::open).delete(login::close),
        )
        .route("/api/v1/bridge", get(state::bridge))
        .route("/api/v1/config/reload", post(configuration::reload))
        .route("/api/v1/config/plan", post(configuration::plan))
        .route("/api/v1/sessions", get(state::sessions))
        .route("/api/v1/routes", get(state::routes))
        .route("/api/v1/bindings", get(state::bindings))
        .route("/api/v1/replicas", get(replicas::list))
        .route("/api/v1/history", get(events::history))
        .route("/api/v1/events", get(events::events))
        .merge(offline())
        .route("/api/v1/messages/{entry}", get(messages::show))
        .route("/api/v1/messages/{entry}/try", post(messages::try_now))
        .route("/api/v1/messages/{entry}/give-up", post(messages::give_up))
        .route("/api/v1/tap", get(tap::tap))
        .route("/api/v1/routes/{route}/inject", post(delivery::inject))
        .route(
            "/api/v1/bindings/{route}/{binding}/pause",
            post(delivery::pause),
        )
        .route(
            "/api/v1/bindings/{route}/{binding}/resume",
            post(delivery::resume),
        )
}

/// The calls that also work without a running bridge.
pub(crate) fn offline() -> Router<Arc<AppState>> {
    Router::new()
        .route("/api/v1/messages", get(messages::list))
        .route("/api/v1/dead-letters", get(dead_letters::list))
        .route("/api/v1/dead-letters/total", get(dead_letters::total))
        .route("/api/v1/dead-letters/{id}", get(dead_letters::show))
        .route("/api/v1/dead-letters/export", get(export::export))
        .route("/api/v1/dead-letters/import", post(import::import))
        .route("/api/v1/dead-letters/redrive", post(change::redrive))
        .route("/api/v1/dead-letters/delete", post(change::delete))
        .route("/api/v1/jobs", get(jobs::list))
        .route("/api/v1/jobs/{id}", get(jobs::show))
        .route("/api/v1/jobs/{id}/cancel", post(jobs::cancel))
}
