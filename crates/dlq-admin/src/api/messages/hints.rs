//! What a search could not see, and why it may have found nothing. The command line and the page
//! show these sentences.

use bridge_core::Topic;
use bridge_runtime::{FoundPage, MessageFilter, TrailGap as Gap};

use crate::bridge::ManagedBridge;

/// Why messages may be missing in this page.
pub(super) fn gaps(page: &FoundPage) -> Vec<String> {
    let mut gaps = Vec::new();
    if let Some(problem) = &page.trail_problem {
        gaps.push(format!(
            "messages that have left the bridge are missing here, because the trail cannot be read: {problem}"
        ));
    }
    if page.trail_is_incomplete {
        gaps.push(
            "messages may be missing, because some records of the trail could not be written: `mqtt-bridge trail verify` says how many"
                .to_owned(),
        );
    }
    if page.trail_is_late {
        gaps.push(
            "messages that left the bridge in the last seconds may be missing, because their records are not on the disk yet: search again"
                .to_owned(),
        );
    }
    if page.damaged > 0 {
        gaps.push(
            "a message may be missing, because something on the disk is damaged: `mqtt-bridge trail verify` and `mqtt-bridge journal verify` say what"
                .to_owned(),
        );
    }
    gaps
}

/// Why a search with `filter` may have found nothing.
pub(super) fn hints(
    page: &FoundPage,
    filter: &MessageFilter,
    bridge: &dyn ManagedBridge,
) -> Vec<String> {
    let described = bridge.described();
    let routes = &described.routes;
    let mut hints = Vec::new();
    match page.trail_begins {
        Some(at) => hints.push(format!("the trail goes back to {at}")),
        None => {
            hints
                .push("the trail has no records, so delivered messages cannot be found".to_owned());
        }
    }
    for Gap {
        from,
        to,
        was_killed,
    } in &page.trail_gaps
    {
        let between = match to {
            Some(to) => format!("between {from} and {to}"),
            None => format!("after {from}"),
        };
        hints.push(if *was_killed {
            format!("the bridge was killed {between}: what it did in its last second may be missing")
        } else {
            format!("nothing was recorded {between}: the bridge did not run, had no messages, or its trail was off")
        });
    }
    // Without a configuration the routes are not known.
    if !routes.is_empty() {
        let which = &filter.which;
        let bindings = || routes.iter().flat_map(|route| &route.bindings);
        if let Some(name) = &which.route
            && !routes.iter().any(|route| route.name == *name)
        {
            hints.push(format!("the configuration has no route {name}"));
        } else if let Some(name) = &which.binding
            && !bindings().any(|binding| binding.name == *name)
        {
            hints.push(format!("the configuration has no binding {name}"));
        }
        let topic = which.topics.filter.as_ref();
        let topic = topic.and_then(|filter| Topic::parse(filter.as_str()).ok());
        if let Some(topic) = topic
            && !routes.iter().any(|route| route.matches(&topic))
        {
            hints.push(format!("no route takes {topic} as a source topic"));
        }
    }
    if bridge.lease().is_some_and(|lease| !lease.active) {
        hints.push("this replica is on standby: ask the active one as well".to_owned());
    }
    let conditions = bridge
        .status()
        .into_iter()
        .flat_map(|status| status.conditions);
    let of_sources = conditions.filter(|condition| condition.kind.keeps_messages_out());
    hints.extend(of_sources.map(|condition| condition.to_string()));
    hints
}
