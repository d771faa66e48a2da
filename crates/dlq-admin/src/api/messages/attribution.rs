//! Says who has given up, redriven or deleted a message that a search has found.

use std::time::Duration;

use bridge_control::{EntryId, FoundMessage, MessageLocation};
use bridge_core::{Reason, Timestamp};
use bridge_trail::OperatorAction;
use tokio::time::timeout;

use crate::app::AppState;

/// How long a search waits for the actions.
const READ_TIMEOUT: Duration = Duration::from_secs(10);
/// Actions are read from this long before the dead letter: the clocks of replicas differ.
const CLOCK_TOLERANCE_MILLIS: u64 = 60 * 60 * 1_000;

/// The outcomes of actions that a search names, each with its verb.
const GIVEN_UP: &[(&str, &str)] = &[("given_up", "given up")];
const REMOVED: &[(&str, &str)] = &[("moved", "redriven"), ("deleted", "deleted")];

/// Where each message is, with who has acted on it; `None` for a message that nobody has acted on.
/// Returns `None` if the actions cannot be read.
pub(super) async fn whereabouts(
    app: &AppState,
    messages: &[FoundMessage],
) -> Option<Vec<Option<String>>> {
    let places: Vec<_> = messages.iter().map(|found| found.place.clone()).collect();
    let Some(oldest) = places.iter().filter_map(acted_on).map(|(_, at)| at).min() else {
        return Some(Vec::new());
    };
    let since = Timestamp::from_millis(oldest.as_millis().saturating_sub(CLOCK_TOLERANCE_MILLIS));
    let read = app.read_trail(move |trail| {
        let actions = trail.actions(Some(since))?.actions;
        Ok(places.iter().map(|it| describe(it, &actions)).collect())
    });
    timeout(READ_TIMEOUT, read).await.ok()?.ok()
}

/// The dead letter that an operator has made or may have removed, and when it became one.
fn acted_on(place: &MessageLocation) -> Option<(&EntryId, Timestamp)> {
    match place {
        MessageLocation::DeadLetter { id, info } if info.reason == Reason::GivenUpByOperator => {
            Some((id, info.last_refusal))
        }
        MessageLocation::Left {
            dead_letter, ended, ..
        } => Some((dead_letter.as_ref()?, *ended)),
        _ => None,
    }
}

fn describe(place: &MessageLocation, actions: &[OperatorAction]) -> Option<String> {
    let (entry, since) = acted_on(place)?;
    let who = |outcomes: &[(&str, &str)]| {
        let groups = actions.iter().flat_map(|action| {
            action.groups_of(entry).filter_map(move |group| {
                let (_, verb) = outcomes.iter().find(|(name, _)| *name == group.outcome)?;
                Some((&action.actor, verb, group.at))
            })
        });
        // Version 0.2.0 has recorded only the numbers of entries, and a new store uses these again.
        let distance = |at: Timestamp| at.as_millis().abs_diff(since.as_millis());
        let (actor, verb, at) = groups.min_by_key(|(.., at)| distance(*at))?;
        let offline = if actor.offline { " (offline)" } else { "" };
        Some(format!("; {verb} by {}{offline} at {at}", actor.name))
    };
    let has_left = matches!(place, MessageLocation::Left { .. });
    match (who(GIVEN_UP), who(REMOVED).filter(|_| has_left)) {
        (given_up, Some(removed)) => Some(format!(
            "{place:#}{}{removed}",
            given_up.unwrap_or_default()
        )),
        (given_up, None) => Some(format!("{place}{}", given_up?)),
    }
}
