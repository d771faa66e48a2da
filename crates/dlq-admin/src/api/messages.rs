//! Finds messages, and retries or gives up waiting ones.

mod attribution;
pub(crate) mod export;
pub(super) mod hints;
pub(crate) mod topics;
mod view;

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use bridge_control::{EntryId, EntryOutcome, FindCursor, FoundPage, RedriveVerdict};

use crate::app::AppState;
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails, ProblemKind};
use crate::request::{self, Json, NoBody, Path, Query, batch_status, count};
use crate::types::{
    GiveUpResponse, MAX_PAGE_SIZE, MessageDetail, MessagePage, MessageQuery, MessageView,
    TryResponse,
};

/// The default size of a page.
const DEFAULT_PAGE_SIZE: u64 = 100;

/// Find messages at each of their bindings. The waiting messages come first, and then those that
/// have left the bridge, the latest first.
///
/// A search with `text` or `where` needs the role reader, and the audit log records each page. A page
/// takes about a second; to cancel the search, do not ask for the next one.
#[utoipa::path(
    get, path = "/api/v1/messages", tag = "messages", operation_id = "find",
    params(
        MessageQuery,
        ("limit" = Option<u64>, Query, minimum = 1, maximum = 1000,
         description = "The largest number of entries on the page; 100 by default"),
        ("cursor" = Option<String>, Query,
         description = "The `next` of the previous page"),
        ("steps" = Option<bool>, Query,
         description = "With `text` or `where`: also run the present steps on each original"),
    ),
    responses(
        (status = 200, description = "One page", body = MessagePage),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn list(
    State(app): State<Arc<AppState>>,
    who: Principal,
    mut query: Query,
) -> Result<Json<MessagePage>, Problem> {
    let asked = MessageQuery::take(&mut query)?;
    let reads_content = asked.reads_content();
    asked.authorize(&who)?;
    let filter = asked.validate_with_names(&app).await?;
    let limit = query
        .take("limit", count(1, MAX_PAGE_SIZE))?
        .unwrap_or(DEFAULT_PAGE_SIZE);
    let cursor = query.take("cursor", |text| {
        let cursor = text.parse::<FindCursor>();
        cursor.map_err(|error| error.to_string())
    })?;
    let shows_steps = query.take("steps", request::boolean)? == Some(true);
    query.end()?;
    if shows_steps && !reads_content {
        let why = "it needs `text` or `where`, which find the originals; `where=true` finds all";
        return Err(super::selection::invalid("steps", why));
    }
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let mut act = None;
    if reads_content {
        act = Some(
            app.audit(&who, "search", asked.describe("messages"))
                .begin()
                .await?,
        );
    }
    let page = app.control.find(&filter, limit, cursor.as_ref()).await;
    if let Some(act) = &mut act {
        act.ended(page.as_ref().map_or_else(ToString::to_string, shown));
    }
    let page = page?;
    let mut hints = if reads_content {
        hints::of_content(&page, &filter, &*app.bridge)
    } else if page.messages.is_empty() {
        hints::hints(&page, &filter, &*app.bridge)
    } else {
        Vec::new()
    };
    if reads_content && !app.has_configuration {
        hints.push("no step has decoded or split the payloads, because the routes are not known: use --config in place of --data-dir".to_owned());
    }
    let attributed = attribution::whereabouts(&app, &page.messages).await;
    let mut previews = Vec::new();
    if let Some(archive) = page.archive.as_ref().filter(|_| shows_steps) {
        let originals = archive.originals.clone();
        previews = app.control.preview_steps(&filter, originals).await?;
    }
    let earliest = page.messages.iter().map(|it| it.received).min();
    let has_trail = page.trail_problem.is_none();
    let mut page = MessagePage::of(page, hints, &filter.which.clock);
    for (original, previews) in page.originals.iter_mut().zip(previews) {
        original.bindings = previews.into_iter().map(Into::into).collect();
    }
    if cursor.is_none() {
        page.gaps.extend(hints::in_memory_of_others(
            &app.others.lock().views,
            &filter,
        ));
    }
    if cursor.is_none() && has_trail {
        let incidents = super::timeline::of_search(&app, &filter.which, earliest).await;
        page.incidents = incidents.unwrap_or_else(|_| {
            let gap = "the trail cannot say now which incidents there were";
            page.gaps.push(gap.to_owned());
            Vec::new()
        });
    }
    if attributed.is_none() {
        let gap = "the trail cannot say now who has redriven, deleted or given up a message";
        page.gaps.push(gap.to_owned());
    }
    for (item, whereabouts) in page.items.iter_mut().zip(attributed.unwrap_or_default()) {
        if let Some(whereabouts) = whereabouts {
            item.whereabouts = whereabouts;
        }
    }
    add_obstacles(&app, &mut page.items);
    if !who.reads_content() {
        // A key is a part of the content, and a short payload can be guessed from its digest.
        for item in &mut page.items {
            (item.payload_b3sum_start, item.key) = (None, None);
        }
    }
    Ok(Json(page))
}

/// Show one queued or deferred message with its payload. The audit log records that it was read.
#[utoipa::path(
    get, path = "/api/v1/messages/{entry}", tag = "messages", operation_id = "show_message",
    params(("entry" = String, Path, description = "The `entry` from a search",
            example = "telemetry~cloud~4711~9c1f03ab")),
    responses(
        (status = 200, description = "The message", body = MessageDetail),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn show(
    State(app): State<Arc<AppState>>,
    who: Principal,
    Path(id): Path<String>,
    query: Query,
) -> Result<Json<MessageDetail>, Problem> {
    query.end()?;
    let id = entry(&id)?;
    let mut act = app.audit(&who, "read", &id).begin().await?;
    let found = app.control.waiting(&id).await.map_err(Problem::from);
    let found = match found {
        Ok(None) => Err(not_found(&app, &id).await),
        Ok(Some(found)) => Ok(found),
        Err(problem) => Err(problem),
    };
    act.ended(if found.is_ok() {
        "shown"
    } else {
        "nothing was shown"
    });
    let (found, stored) = found?;
    Ok(Json(MessageDetail::of(found, &stored)))
}

/// Try to send a waiting message now. If it waits behind other messages, the bridge tries these:
/// the first message of the queue, or the older deferred messages of the same topic.
///
/// The status is 200 if the message was delivered. It is 207 if the message was refused or dropped,
/// or still waits.
#[utoipa::path(
    post, path = "/api/v1/messages/{entry}/try", tag = "messages", operation_id = "try_message",
    params(
        ("entry" = String, Path, description = "The `entry` from a search"),
        ("wait" = Option<String>, Query, example = "10s",
         description = "How long to wait for the result, up to 60s; 5s by default. A number means seconds"),
    ),
    responses(
        (status = 200, description = "It was delivered", body = TryResponse),
        (status = 207, description = "It was refused or dropped, or still waits", body = TryResponse),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn try_now(
    State(app): State<Arc<AppState>>,
    who: Principal,
    Path(id): Path<String>,
    mut query: Query,
    _: NoBody,
) -> Result<Response, Problem> {
    let wait = query
        .take("wait", request::wait)?
        .unwrap_or(Duration::from_secs(5));
    query.end()?;
    let id = entry(&id)?;
    require_here(&app, &id).await?;
    let mut act = app.audit(&who, "try", &id).begin().await?;
    let verdict = app.control.try_now(&id, wait).await;
    let verdict = match verdict.map_err(Problem::from) {
        Ok(None) => Err(not_found(&app, &id).await),
        Ok(Some(verdict)) => Ok(verdict),
        Err(problem) => Err(problem),
    };
    match &verdict {
        Ok(verdict) => act.ended(verdict.as_str()),
        Err(_) => act.ended("nothing was tried"),
    }
    let verdict = verdict?;
    // If the message still waits, the answer also says where.
    let waits = match verdict {
        RedriveVerdict::Queued | RedriveVerdict::Deferred => app.control.waiting(&id).await?,
        _ => None,
    };
    let code = batch_status(verdict == RedriveVerdict::Delivered);
    Ok((
        code,
        Json(TryResponse::of(
            &id,
            &verdict,
            waits.map(|(found, _)| found),
        )),
    )
        .into_response())
}

/// Give up a waiting message: it becomes a dead letter, which can be redriven.
#[utoipa::path(
    post, path = "/api/v1/messages/{entry}/give-up", tag = "messages", operation_id = "give_up_message",
    params(("entry" = String, Path, description = "The `entry` from a search")),
    responses(
        (status = 200, description = "It is a dead letter", body = GiveUpResponse),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn give_up(
    State(app): State<Arc<AppState>>,
    who: Principal,
    Path(id): Path<String>,
    query: Query,
    _: NoBody,
) -> Result<Response, Problem> {
    query.end()?;
    let id = entry(&id)?;
    require_here(&app, &id).await?;
    let record = app.audit(&who, "give-up", &id);
    let control = app.control.clone();
    let letter = id.clone();
    let outcome = app.spawn_change(async move {
        let mut act = record.begin().await?;
        let outcome = control.give_up(&letter).await;
        match &outcome {
            Ok(outcome) => {
                act.record_outcomes([(&letter, outcome.as_str(), String::new())]);
                act.ended(outcome.as_str());
            }
            Err(error) => act.ended(error),
        }
        outcome.map_err(Problem::from)
    });
    let refused = |kind, why: &dyn Display| Err(Problem::new(kind, why.to_string()));
    match outcome.await? {
        EntryOutcome::GivenUp => {
            let view = GiveUpResponse {
                dead_letter: id.to_string(),
            };
            Ok((StatusCode::OK, Json(view)).into_response())
        }
        EntryOutcome::BeingSent => refused(
            ProblemKind::BeingSent,
            &"the message is being sent right now, or its QoS 2 exchange has begun; search again to see what became of it",
        ),
        EntryOutcome::DeadLettersFull => refused(
            ProblemKind::QueueFull,
            &"there is no room for more dead letters at this binding",
        ),
        EntryOutcome::Unanswered => refused(
            ProblemKind::StoreUnavailable,
            &"the store did not answer in time; search again to see what became of the message",
        ),
        _ => Err(not_found(&app, &id).await),
    }
}

/// What a page of a search by content has revealed, for the audit log.
fn shown(page: &FoundPage) -> String {
    let originals = page.archive.iter().flat_map(|it| &it.originals);
    let ids: Vec<_> = originals.map(|it| it.id.to_string()).collect();
    match ids.len() {
        0 => "no original was shown".to_owned(),
        _ => format!("originals shown: {}", ids.join(" ")),
    }
}

fn entry(text: &str) -> Result<EntryId, Problem> {
    text.parse().map_err(|why| {
        Problem::not_found(format!("no message with this entry id waits here: {why}"))
    })
}

/// With a shared queue, only the replica at which a message waits can act on it.
async fn require_here(app: &AppState, id: &EntryId) -> Result<(), Problem> {
    if app.has_shared_queue() && !app.control.waits_here(id).await? {
        return Err(not_found(app, id).await.elsewhere());
    }
    Ok(())
}

/// Says for the messages of a shared queue what delays them at their replicas.
fn add_obstacles(app: &AppState, items: &mut [MessageView]) {
    if !app.has_shared_queue() {
        return;
    }
    let (own, described) = (app.control.obstacles(), app.bridge.described());
    let others = app.others.lock();
    for item in items {
        let obstacles = match &item.replica {
            Some(_) if item.replica == described.replica => Some(&own),
            Some(replica) => others.obstacles.get(replica),
            None => None,
        };
        let binding = item.route.iter().zip(&item.binding);
        let binding: String = binding
            .map(|(route, binding)| [route, "/", binding].concat())
            .collect();
        if let Some(obstacle) = obstacles.and_then(|it| it.get(&binding)) {
            item.whereabouts = format!("{}; {obstacle}", item.whereabouts);
        }
    }
}

async fn not_found(app: &AppState, id: &EntryId) -> Problem {
    Problem::not_found(match app.control.get(id).await {
        Ok(Some(_)) => "it is a dead letter, which `mqtt-bridge dead-letters` can show and redrive",
        _ => {
            "the message no longer waits there, or its entry id belongs to another store; search again to see what became of it"
        }
    })
}
