//! Groups a search by topic.

use std::sync::Arc;

use axum::extract::State;

use super::{DEFAULT_PAGE_SIZE, hints};
use crate::api::selection::invalid;
use crate::app::AppState;
use crate::auth::Principal;
use crate::problem::{Problem, ProblemDetails};
use crate::request::{Json, Query, count};
use crate::types::{MAX_PAGE_SIZE, MessageQuery, TopicList, TopicView};

/// Count the messages of a search for each topic at the source. The topic that has been silent for the longest time
/// comes first. The call reads the whole period, so it can take long without `since`.
#[utoipa::path(
    get, path = "/api/v1/topics", tag = "messages", operation_id = "topics",
    params(
        MessageQuery,
        ("limit" = Option<u64>, Query, minimum = 1, maximum = 1000,
         description = "The largest number of topics; 100 by default"),
    ),
    responses(
        (status = 200, description = "The topics", body = TopicList),
        (status = "default", description = "An error", body = ProblemDetails,
         content_type = "application/problem+json"),
    ),
)]
pub(crate) async fn list(
    State(app): State<Arc<AppState>>,
    who: Principal,
    mut query: Query,
) -> Result<Json<TopicList>, Problem> {
    let asked = MessageQuery::take(&mut query)?;
    let limit = query.take("limit", count(1, MAX_PAGE_SIZE))?;
    let limit = usize::try_from(limit.unwrap_or(DEFAULT_PAGE_SIZE)).unwrap_or(usize::MAX);
    query.end()?;
    asked.authorize(&who)?;
    if asked.reads_content() {
        let field = if asked.text.is_some() {
            "text"
        } else {
            "where"
        };
        let why = "a search in payloads cannot be grouped by topic; select by topic, binding, state or time";
        return Err(invalid(field, why));
    }
    let filter = asked.validate_with_names(&app).await?;
    let found = app.control.count_topics(&filter, limit).await?;
    let views = found.topics.into_iter().map(|it| TopicView {
        topic: it.topic,
        count: it.count,
        last_received: it.last_received.to_string(),
        last_id: it.last_id.to_string(),
    });
    Ok(Json(TopicList {
        items: views.collect(),
        total: found.total,
        trail_begins: found.coverage.trail_begins.map(|at| at.to_string()),
        gaps: hints::gaps(&found.coverage),
    }))
}
