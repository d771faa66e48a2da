//! What a search could not see, and why it may have found nothing. The command line and the page
//! show these sentences.

use std::collections::HashMap;
use std::mem::discriminant;

use bridge_control::{ArchiveSearch, FoundPage, MessageFilter, MessageState};
use bridge_core::{Name, Topic};
use bridge_runtime::{ArchivePolicy, GapCause, RouteSpec, TrailGap};
use serde_json::Value;

use crate::bridge::ManagedBridge;
use crate::types::ReplicaView;

/// How many gaps of one cause a page names.
const MAX_GAPS: usize = 3;

/// Why messages may be missing in this page.
pub(super) fn gaps(page: &FoundPage) -> Vec<String> {
    let mut gaps = Vec::new();
    if let Some(problem) = &page.store_problem {
        gaps.push(format!(
            "waiting messages and dead letters are missing here, because the shared queue cannot be read: {problem}"
        ));
    }
    if page.has_unknown_keys {
        gaps.push(
            "some waiting messages and dead letters were not searched by key, because the `trail_key` of their route is not known: use --config in place of --data-dir, or add the route again"
                .to_owned(),
        );
    }
    if page.trail_is_off {
        gaps.push(
            "messages that have left the bridge are missing here, because the trail is off or could not be opened"
                .to_owned(),
        );
    }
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
    if page.trail_is_late && page.trail_problem.is_none() {
        gaps.push(
            "messages that left the bridge in the last seconds may be missing, because their records are not written yet: search again"
                .to_owned(),
        );
    }
    if page.damaged > 0 {
        gaps.push(
            "a message may be missing, because something on the disk is damaged: `mqtt-bridge trail verify` and `mqtt-bridge journal verify` say what"
                .to_owned(),
        );
    }
    gaps.extend(periods(&page.trail_gaps, |cause| {
        *cause != GapCause::Stopped
    }));
    gaps.extend(page.archive.iter().flat_map(archive_gaps));
    gaps
}

/// A search cannot read the memory of other replicas. It names those that have reported messages there.
/// Their reports are a few seconds old, so a search for only this state names all of them.
pub(super) fn in_memory_of_others(
    others: &[ReplicaView],
    filter: &MessageFilter,
) -> Option<String> {
    let has_some = |binding: &Value| {
        let is = |field, name: Option<&Name>| {
            name.is_none_or(|it| binding.get(field).is_some_and(|own| own == it.as_str()))
        };
        binding.get("in_progress").and_then(Value::as_u64) > Some(0)
            && is("route", filter.which.route.as_ref())
            && is("binding", filter.which.binding.as_ref())
    };
    let concerned = others.iter().filter(|replica| match filter.state {
        None => replica
            .bindings
            .as_array()
            .into_iter()
            .flatten()
            .any(has_some),
        Some(state) => state == MessageState::InProgress,
    });
    let names: Vec<_> = concerned.map(|it| it.name.as_str()).collect();
    (!names.is_empty() && !filter.names_entries()).then(|| {
        format!(
            "messages that are in progress at other replicas are missing here, because they are only in memory: search at {}",
            names.join(", ")
        )
    })
}

/// What a search by content could not read.
fn archive_gaps(search: &ArchiveSearch) -> Vec<String> {
    // Old messages are always deleted, so only an empty answer says this.
    let is_loss =
        |cause: &GapCause| !matches!(cause, GapCause::Retention | GapCause::BeforeBeginning);
    let mut gaps = describe_periods(&search.gaps, is_loss, TrailGap::in_archive);
    if search.is_off {
        gaps.push(
            "messages that have left the bridge were not searched, because there is no archive: `archive: { keep: 24h }` keeps them from the next start on"
                .to_owned(),
        );
    }
    if let Some(problem) = &search.problem {
        gaps.push(format!("the archive cannot be read: {problem}"));
    } else if search.is_late {
        gaps.push("the latest messages may be missing, because they are not in the archive yet: search again".to_owned());
    }
    if let Some((_, error)) = &search.failures {
        gaps.push(format!(
            "the expression fails on some messages, for example on those that are not JSON; they do not count as matches: “{error}”"
        ));
    }
    gaps
}

/// What a search by content has read, and why it may have found nothing. A client shows these
/// sentences of all pages.
pub(super) fn of_content(
    page: &FoundPage,
    filter: &MessageFilter,
    bridge: &dyn ManagedBridge,
) -> Vec<String> {
    let mut hints = Vec::new();
    if let Some(begins) = page.archive.as_ref().and_then(|it| it.begins) {
        hints.push(format!(
            "the archive was searched; it goes back to {begins}"
        ));
        let described = bridge.described();
        let is_asked =
            |route: &&RouteSpec| route.keys().any(|key| filter.which.matches_binding(&key));
        let routes = described.routes.iter().filter(is_asked);
        let without = routes.filter(|route| route.archive == ArchivePolicy::Off);
        let without: Vec<_> = without.map(|route| route.name.as_str()).take(10).collect();
        if !without.is_empty() {
            hints.push(format!(
                "the archive does not keep the messages of: {}",
                without.join(", ")
            ));
        }
    }
    if page.next.is_none() {
        if page.store_problem.is_none() {
            hints.push("the queues and the dead letters were searched; their payloads are those after the steps".to_owned());
        }
        hints.extend(of_sources(page, bridge));
    }
    hints
}

/// The latest gaps of the trail for each of the causes that `is_wanted`, and how many others there
/// are.
pub(crate) fn periods(gaps: &[TrailGap], is_wanted: impl Fn(&GapCause) -> bool) -> Vec<String> {
    describe_periods(gaps, is_wanted, TrailGap::to_string)
}

/// Like [`periods`], in the words of `describe`.
pub(crate) fn describe_periods(
    gaps: &[TrailGap],
    is_wanted: impl Fn(&GapCause) -> bool,
    describe: fn(&TrailGap) -> String,
) -> Vec<String> {
    let (mut named, mut others) = (Vec::new(), Vec::new());
    let mut counts = HashMap::new();
    for gap in gaps.iter().filter(|gap| is_wanted(&gap.cause)) {
        let count = counts.entry(discriminant(&gap.cause)).or_insert(0);
        *count += 1;
        if *count <= MAX_GAPS {
            named.push(describe(gap));
        } else {
            others.push(gap.from);
        }
    }
    if let Some(from) = others.iter().min() {
        named.push(format!(
            "earlier gaps like these since {from}: {}",
            others.len()
        ));
    }
    named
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
        None if page.trail_problem.is_some() => {}
        None => {
            hints
                .push("the trail has no records, so delivered messages cannot be found".to_owned());
        }
    }
    hints.extend(periods(&page.trail_gaps, |cause| {
        *cause == GapCause::Stopped
    }));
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
        if which.key.is_some() {
            hints.push("a key must match exactly, also in capital and small letters".to_owned());
            let is_asked = |name| which.route.as_ref().is_none_or(|asked| asked == name);
            let without = routes
                .iter()
                .filter(|route| route.trail_key.is_none() && is_asked(&route.name));
            let without: Vec<_> = without.map(|route| route.name.as_str()).collect();
            hints.push(match without.as_slice() {
                [] => {
                    "a message has a key only if its route had `trail_key` at that time; there, `.order` is a field \
                     of the payload, and `order` is a header".to_owned()
                }
                [route] => format!("route {route} has no `trail_key`, so its messages have no key"),
                all => format!(
                    "{} routes have no `trail_key`, so their messages have no key",
                    all.len()
                ),
            });
        }
        let topic = which.topics.filter.as_ref();
        let topic = topic.and_then(|filter| Topic::parse(filter.as_str()).ok());
        if let Some(topic) = topic
            && !routes.iter().any(|route| route.matches(&topic))
        {
            hints.push(format!("no route takes {topic} as a source topic"));
        }
    }
    hints.extend(of_sources(page, bridge));
    hints
}

/// Why a message may not have reached this replica.
fn of_sources(page: &FoundPage, bridge: &dyn ManagedBridge) -> Vec<String> {
    let mut hints = Vec::new();
    if !page.trail_is_shared && bridge.lease().is_some_and(|lease| !lease.active) {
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
