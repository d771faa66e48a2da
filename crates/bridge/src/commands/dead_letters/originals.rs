//! Tells an operator that a redrive cannot repair the result of a step, and offers `resend`.

use std::collections::BTreeMap;

use bridge_dlq_admin::client as api;
use bridge_dlq_admin::types::{DeadLetterView, MessageQuery};

use crate::client::AdminClient;
use crate::commands::resend::SPLIT_WARNING;
use crate::output::Text;

const SAME_AGAIN: &str = "a redrive sends the same result again, also if the steps are corrected";
const NOT_KEPT: &str = "no original was kept, or the archive has deleted it; `archive: { keep: 24h }` keeps originals for a day";
/// How many commands are offered.
const MAX_OFFERS: usize = 5;

/// The advice for the dead letters that match `filter`. It is empty if none is a result of steps, or
/// if the bridge cannot say.
pub(super) async fn advise_on_filter(client: &AdminClient, filter: &MessageQuery) -> Text {
    // The offer for a group has only these options, and must not take more dead letters than the filter.
    let rest = MessageQuery {
        route: None,
        binding: None,
        reason: None,
        topic: None,
        state: None,
        ..filter.clone()
    };
    if rest != MessageQuery::default() {
        let page = client
            .call(api::dead_letters(filter, MAX_OFFERS, None))
            .await;
        return advise_on_letters(page.iter().flat_map(|page| &page.items));
    }
    let groups = client.call(api::dead_letter_groups(filter)).await;
    let groups = groups.into_iter().flat_map(|groups| groups.items);
    let topic = filter
        .topic
        .as_ref()
        .map_or_default(|topic| format!(" '{topic}'"));
    advise(groups.filter_map(|it| {
        let selection = format!(
            "--binding {}/{} --reason {}{topic}",
            it.route, it.binding, it.reason
        );
        Some((it.originals?, selection))
    }))
}

/// The same for single dead letters.
pub(super) fn advise_on_letters<'a>(letters: impl IntoIterator<Item = &'a DeadLetterView>) -> Text {
    let letters = letters.into_iter();
    advise(letters.filter_map(|it| Some((it.original.clone()?, it.id.clone()))))
}

/// `groups` has the state of the originals, and the options that select them.
fn advise(groups: impl Iterator<Item = (String, String)>) -> Text {
    let (mut text, mut by_state) = (Text::default(), BTreeMap::<_, Vec<_>>::new());
    for (state, selection) in groups {
        by_state
            .entry(state != "not_kept")
            .or_default()
            .push(selection);
    }
    if !by_state.is_empty() {
        text.line(format!(
            "note: a dead letter here is the result of a step; {SAME_AGAIN}"
        ));
    }
    if let Some(selections) = by_state.get(&true) {
        text.line(format!(
            "  to run the present steps on the originals ({SPLIT_WARNING}):"
        ));
        for selection in selections.iter().take(MAX_OFFERS) {
            text.line(format!("    mqtt-bridge resend {selection}"));
        }
    }
    if by_state.contains_key(&false) {
        let some = if by_state.len() > 1 { "for some, " } else { "" };
        text.line(format!("  {some}{NOT_KEPT}"));
    }
    text
}
