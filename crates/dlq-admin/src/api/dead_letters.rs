//! Lists and shows dead letters.

pub(crate) mod export;
pub(crate) mod import;
pub(crate) mod redrive;
pub(crate) mod redriven;
mod view;

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use bridge_control::{EntryId, ListCursor};

use crate::app::AppState;
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails};
use crate::request::InvalidValue;
use crate::request::{Json, Path, Query, count};
use crate::types::{
    DeadLetterDetail, DeadLetterGroupList, DeadLetterPage, DeadLetterTotal, MAX_PAGE_SIZE,
    MessageQuery,
};

/// The default size of a page.
const DEFAULT_PAGE_SIZE: u64 = 100;
/// How long the bridge searches messages in order to count them.
const COUNT_TIMEOUT: Duration = Duration::from_secs(20);

/// List the dead letters that match a filter, the newest first, one page at a time and without
/// payloads.
#[utoipa::path(
    get, path = "/api/v1/dead-letters", tag = "dead letters", operation_id = "list",
    params(
        MessageQuery,
        ("limit" = Option<u64>, Query, minimum = 1, maximum = 1000,
         description = "The largest number of entries on the page; 100 by default"),
        ("cursor" = Option<String>, Query,
         description = "The `next` of the previous page"),
    ),
    responses(
        (status = 200, description = "One page", body = DeadLetterPage),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn list(
    State(app): State<Arc<AppState>>,
    who: Principal,
    mut query: Query,
) -> Result<Json<DeadLetterPage>, Problem> {
    let asked = MessageQuery::take(&mut query)?;
    let filter = asked.search_dead_letters(&app, &who).await?;
    let limit = query
        .take("limit", count(1, MAX_PAGE_SIZE))?
        .unwrap_or(DEFAULT_PAGE_SIZE);
    let cursor: Option<ListCursor> = query.take("cursor", |text| {
        let cursor = text.parse();
        cursor.map_err(|_| InvalidValue::Cursor)
    })?;
    query.end()?;
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let page = app.control.list(&filter, limit, cursor.as_ref()).await;
    Ok(Json(DeadLetterPage {
        expression_failures: filter.take_expression_failures(),
        ..DeadLetterPage::of(page?, &app)
    }))
}

/// Count the dead letters that match a filter. The number is exact, unless the bridge has to search
/// messages and this takes longer than 20 seconds.
#[utoipa::path(
    get, path = "/api/v1/dead-letters/total", tag = "dead letters", operation_id = "total",
    params(MessageQuery),
    responses(
        (status = 200, description = "The number", body = DeadLetterTotal),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn total(
    State(app): State<Arc<AppState>>,
    who: Principal,
    mut query: Query,
) -> Result<Json<DeadLetterTotal>, Problem> {
    let asked = MessageQuery::take(&mut query)?;
    let filter = asked.search_dead_letters(&app, &who).await?;
    query.end()?;
    let total = app.control.total(&filter, COUNT_TIMEOUT).await;
    Ok(Json(DeadLetterTotal {
        expression_failures: filter.take_expression_failures(),
        ..total?.into()
    }))
}

/// Count the dead letters that match a filter by binding and reason, each with its most frequent topics.
#[utoipa::path(
    get, path = "/api/v1/dead-letters/groups", tag = "dead letters", operation_id = "groups",
    params(MessageQuery),
    responses(
        (status = 200, description = "The groups", body = DeadLetterGroupList),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn groups(
    State(app): State<Arc<AppState>>,
    who: Principal,
    mut query: Query,
) -> Result<Json<DeadLetterGroupList>, Problem> {
    let asked = MessageQuery::take(&mut query)?;
    let filter = asked.search_dead_letters(&app, &who).await?;
    query.end()?;
    let mut groups = app.control.groups(&filter).await?;
    groups.is_complete &= filter.take_expression_failures().is_none();
    Ok(Json(DeadLetterGroupList::of(groups, &app)))
}

/// Show one dead letter with its payload. The audit log records that it was read.
#[utoipa::path(
    get, path = "/api/v1/dead-letters/{id}", tag = "dead letters", operation_id = "show",
    params(("id" = String, Path, description = "The `id` from a list",
            example = "telemetry~cloud~4711~9c1f03ab")),
    responses(
        (status = 200, description = "The dead letter", body = DeadLetterDetail),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn show(
    State(app): State<Arc<AppState>>,
    who: Principal,
    Path(id): Path<String>,
    query: Query,
) -> Result<Json<DeadLetterDetail>, Problem> {
    query.end()?;
    let id: EntryId = id
        .parse()
        .map_err(|why| Problem::not_found(format!("there is no such dead letter: {why}")))?;
    let mut act = app.audit(&who, "read", &id).begin().await?;
    let found = app.control.get(&id).await.map_err(Problem::from);
    let found = found.and_then(|found| {
        found.ok_or_else(|| {
            Problem::not_found("there is no such dead letter; it may have been redriven or deleted, or its entry id is of another store")
        })
    });
    act.ended(if found.is_ok() {
        "shown"
    } else {
        "nothing was shown"
    });
    Ok(Json(DeadLetterDetail::of(&found?, &app)))
}
