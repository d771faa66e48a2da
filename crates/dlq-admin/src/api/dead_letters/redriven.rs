//! Tells a dead letter that another replica has redriven from one that does not exist. Each replica
//! remembers only its own redrives.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{Request, State};
use bridge_control::{EntryOutcome, EntryResult};
use serde_json::json;

use crate::api::replicas::ask_others;
use crate::app::AppState;
use crate::auth::Principal;
use crate::mailbox::ForwardedRequest;
use crate::problem::Problem;
use crate::request::{self, Json};

/// The path at which a replica says what it has redriven. Only other replicas reach it.
pub(crate) const PATH: &str = "/replica/redriven";

/// The new message ids, by the ids of the dead letters.
type RedrivenIds = BTreeMap<String, String>;

/// Answers which of the dead letters in the request this replica has redriven.
pub(crate) async fn list(
    State(app): State<Arc<AppState>>,
    request: Request,
) -> Result<Json<RedrivenIds>, Problem> {
    let letters: Vec<String> = request::json(request).await?;
    let redriven = letters.into_iter().filter_map(|letter| {
        let message_id = app.control.redriven_as(&letter.parse().ok()?)?;
        Some((letter, message_id.to_string()))
    });
    Ok(Json(redriven.collect()))
}

/// Changes `not_found` to `already_redriven` where another replica says so. Without its answer, the
/// outcome stays.
pub(super) async fn add_those_of_others(
    app: &AppState,
    who: &Principal,
    results: &mut [EntryResult],
) {
    let missing = results
        .iter_mut()
        .filter(|it| it.outcome == EntryOutcome::NotFound);
    let mut missing: BTreeMap<_, _> = missing.map(|it| (it.id.to_string(), it)).collect();
    if missing.is_empty() {
        return;
    }
    let request = ForwardedRequest {
        body: json!(missing.keys().collect::<Vec<_>>()).to_string(),
        ..app.forwarded(who, "POST", PATH)
    };
    let others = ask_others(app, &request, |_| false).await;
    let answers = others
        .iter()
        .flatten()
        .filter_map(|(_, state)| state.answer()?.json::<RedrivenIds>());
    for (letter, message_id) in answers.flatten() {
        if let (Some(result), Ok(message_id)) = (missing.get_mut(&letter), message_id.parse()) {
            result.outcome = EntryOutcome::AlreadyRedriven { message_id };
        }
    }
}
