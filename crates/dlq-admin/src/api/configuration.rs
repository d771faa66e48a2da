//! Shows the configuration, reloads its file, and shows what a reload would change.

use std::sync::Arc;

use axum::extract::{Request, State};

use crate::app::AppState;
use crate::auth::Principal;
use crate::bridge::ReloadError;
use crate::problem::{Problem, ProblemDetails, ProblemKind};
use crate::request::{self, Json, NoBody, Query};
use crate::types::{ConfigurationView, ReloadPlan, ReloadResponse};

/// The largest configuration file.
const BODY: usize = 1 << 20;

fn problem(why: &ReloadError) -> Problem {
    match why {
        ReloadError::Invalid(_) => Problem::new(ProblemKind::ConfigurationInvalid, why.to_string()),
        ReloadError::NeedsRestart(_) | ReloadError::NoFile => {
            Problem::new(ProblemKind::RestartNeeded, why.to_string())
        }
        ReloadError::Refused(_) => Problem::new(ProblemKind::ReloadRefused, why.to_string()),
        ReloadError::Stopping => Problem::stopping(),
    }
}

/// Refuses to send messages again with other steps or addresses than the operator sees in the file.
pub(super) async fn require_applied_file(app: &AppState) -> Result<(), Problem> {
    if app.bridge.has_unapplied_file().await {
        let detail = "the configuration file differs from what runs, or a table does, so the messages would \
                      get the old steps and addresses; nothing was sent. Run `mqtt-bridge reload`, which \
                      applies the edit or says why it cannot";
        return Err(Problem::new(ProblemKind::FileNotApplied, detail));
    }
    Ok(())
}

/// Show the configuration that is in use, as its file has it. Variables such as `${NAME}` are not expanded, and defaults
/// are not added. Secret fields, headers, and URLs with a login or a query are `•••`.
#[utoipa::path(
    get, path = "/api/v1/config", tag = "state", operation_id = "configuration",
    responses(
        (status = 200, description = "The configuration", body = ConfigurationView),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn show(
    State(app): State<Arc<AppState>>,
    _: Principal,
    query: Query,
) -> Result<Json<ConfigurationView>, Problem> {
    query.end()?;
    let text = app.bridge.redacted_configuration();
    let text = text.ok_or_else(|| Problem::not_found("this bridge has no configuration file"))?;
    Ok(Json(ConfigurationView {
        configuration: serde_json::from_str(&text).map_err(|_| Problem::defect())?,
        configured: app.bridge.configured().map(|at| at.to_string()),
    }))
}

/// Read the configuration file again and apply the changes. Sessions and bindings without a change
/// continue as before. A file with an error changes nothing.
#[utoipa::path(
    post, path = "/api/v1/config/reload", tag = "state", operation_id = "reload",
    params(("force" = Option<bool>, Query, description = "Apply the file even if messages are orphaned, left at a source or dropped")),
    responses(
        (status = 200, description = "The file is in use", body = ReloadResponse),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn reload(
    State(app): State<Arc<AppState>>,
    who: Principal,
    mut query: Query,
    _: NoBody,
) -> Result<Json<ReloadResponse>, Problem> {
    let force = query.take("force", crate::request::boolean)? == Some(true);
    query.end()?;
    let record = app.audit(
        &who,
        "reload",
        if force {
            "configuration, forced"
        } else {
            "configuration"
        },
    );
    let bridge = app.bridge.clone();
    let reloading = async move {
        let mut act = record.begin().await?;
        let reloaded = bridge.reload(force).await;
        act.reloaded(&reloaded);
        reloaded.map_err(|why| problem(&why))
    };
    let changes = app.spawn_change(reloading).await?;
    Ok(Json(ReloadResponse { changes }))
}

/// Show what a reload would change if this were the configuration file. This call changes nothing.
/// It reads a variable or a file only if the running configuration has the same field with the same
/// text. If it reads variables, the answer only says where the errors are.
#[utoipa::path(
    post, path = "/api/v1/config/plan", tag = "state", operation_id = "plan",
    request_body(content = String, content_type = "application/yaml",
                 description = "The configuration file, at most 1 MiB"),
    responses(
        (status = 200, description = "What would change", body = ReloadPlan),
        (status = "default", description = "Why the file cannot be used", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn plan(
    State(app): State<Arc<AppState>>,
    _: Principal,
    query: Query,
    request: Request,
) -> Result<Json<ReloadPlan>, Problem> {
    query.end()?;
    if !request::is_media(request.headers(), "application/yaml") {
        return Err(Problem::new(
            ProblemKind::NotJson,
            "send a configuration file, with `Content-Type: application/yaml`",
        ));
    }
    let text = request::body(request, BODY).await?;
    let planned = app.bridge.plan(text.to_vec()).await;
    planned.map(Json).map_err(|why| problem(&why))
}
