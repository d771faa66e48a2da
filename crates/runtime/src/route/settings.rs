//! The fields of a route and of its bindings in the configuration file, and the rules between them.

use std::num::{NonZeroU8, NonZeroU16, NonZeroU32};
use std::time::Duration;

use bridge_config::Cursor;
use bridge_config::types::{Items, Pairs, Sections, at_least_one, duration, or_off, size};
use bridge_core::{QoS, TopicFilter};
use bridge_trail::{ArchiveSection, TrailKey};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::route::spec::{
    CatchUp, DeadLetterBounds, DeferralSpec, DeliveryMode, KeepPolicy, OnDeadLettersFull,
    OnExpired, OnFull, Qos0Policy, QueueBounds, ReplayPolicy,
};

/// The largest number of filters that are compared with each other. This is only for a warning.
const MAX_COMPARED: usize = 1_000;

/// Takes messages from one session and publishes them to one or more destinations.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct RouteSection {
    /// The messages that the route takes.
    #[schemars(required)]
    pub from: Option<SourceSection>,
    /// Whether messages also go from the destination to the source.
    #[schemars(extend("default" = "forward"))]
    pub direction: RouteDirection,
    /// With `direction: both`: the session whose broker decides the order of retained messages, so that
    /// a topic that both sides write needs no comparison; it needs MQTT 5, and sends each message of the bridge back;
    /// all bridges at one hub must name the hub.
    pub ordered_by: Option<String>,
    /// When the bridge acknowledges a message to the source.
    #[schemars(extend("default" = "store_and_forward"))]
    pub delivery: DeliveryMode,
    /// The longest usual time between two messages; if the route receives nothing for longer, the
    /// bridge reports the condition `route_silent`; no check if left out.
    #[schemars(transform = duration("1s", "365d"))]
    pub expect_every: Option<Duration>,
    /// Where a message has the value by which `find --key` finds it, such as the number of an
    /// order: the name of a header (in MQTT 5: a user property), or a field of the payload as it was
    /// received, such as `.order.id`; the trail records this value.
    trail_key: Option<String>,
    /// Lets the archive keep the messages of this route, if it does not keep those of the whole
    /// bridge; `off` leaves them out; a bridge has one archive, so all sections must agree.
    #[schemars(transform = or_off)]
    pub archive: Option<ArchiveSection>,
    /// `true`: the route unsubscribes, and only delivers the messages that wait; the condition
    /// `removable` says when you can delete it.
    pub retired: bool,
    /// What is done to each message before it is stored, in this order; each item has the name of one
    /// step; a message on which a step fails becomes a dead letter.
    #[serde(rename = "steps")]
    _steps: Option<Items>,
    /// Where the messages go.
    pub bindings: Sections,
}

/// The directions in which a route carries messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RouteDirection {
    /// From the source to the destinations.
    Forward,
    /// Also back, as the route `<name>-back`; this needs one binding, and MQTT on both sides.
    Both,
}

/// The messages that a route takes.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct SourceSection {
    /// The session to read from.
    pub session: String,
    /// The MQTT session that this route has read from before; it unsubscribes when the new one has
    /// subscribed, and delivers its backlog; the condition `removable` says when you can delete this field.
    pub moved_from: Option<String>,
    /// Topic filters, for example `["sensors/#"]`.
    #[schemars(transform = at_least_one("topic filter"))]
    topics: Vec<String>,
    /// Topic filters; the route does not take messages that match one of them, for example
    /// `["sensors/test/#"]`.
    #[serde(default)]
    #[schemars(transform = at_least_one("topic filter"))]
    except: Vec<String>,
    /// Topic filters; with this field, the messages of `topics` are bundles from a binding with `batch`,
    /// and the route takes those messages inside them that match one of these filters.
    #[serde(default)]
    #[schemars(transform = at_least_one("topic filter"))]
    unpack: Vec<String>,
    /// The QoS to subscribe with; a message with a higher QoS arrives with this one.
    #[serde(with = "SubscribeQos")]
    #[schemars(with = "SubscribeQos", extend("default" = "1"))]
    pub qos: QoS,
    /// `true`: the broker does not send this route the messages that its own session publishes;
    /// routes in opposite directions get this option without the field; it needs one connection, no
    /// shared subscription, and on MQTT 3.1.1 the bridge bit.
    pub no_local: bool,
    /// What happens to the retained messages that the broker sends because the bridge subscribes; with `auto`,
    /// only a destination that keeps a state gets them.
    #[schemars(extend("default" = "auto"))]
    pub retained_replays: ReplayPolicy,
}

#[derive(Deserialize, JsonSchema)]
#[serde(remote = "QoS")]
#[expect(clippy::enum_variant_names, reason = "the names of `QoS`")]
enum SubscribeQos {
    /// At most once.
    #[serde(rename = "0")]
    AtMostOnce,
    /// At least once.
    #[serde(rename = "1")]
    AtLeastOnce,
    /// Exactly once, if the sessions allow it; `check` says whether they do.
    #[serde(rename = "2")]
    ExactlyOnce,
}

/// One destination of a route. Its transport adds further fields.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct BindingSection {
    /// The session to publish to.
    pub session: String,
    /// Like `steps` of the route, but only for this binding; they run after those of the route.
    #[serde(rename = "steps")]
    _steps: Option<Items>,
    /// How many messages of this binding may be unanswered at a time; after a lost connection, the
    /// bridge sends the unanswered messages again, so with 1 at most the last message arrives twice;
    /// the default is that of an MQTT session, and otherwise at least 1000, or two batches.
    #[schemars(range(min = 1, max = 65_535))]
    pub max_in_flight: Option<NonZeroU16>,
    /// How many messages may wait, and what happens when the queue is full.
    queue: QueueSection,
    /// How the bridge retries queued messages that the broker refuses as not authorized.
    deferred: DeferredSection,
    /// How many dead letters are kept, and what happens when there is no room for more.
    dead_letters: DeadLetterSection,
    /// What happens to a message that has expired while it waited.
    #[schemars(extend("default" = "drop"))]
    pub on_expired: OnExpired,
    /// `true`: the binding takes no new messages, and delivers those that wait; the condition
    /// `removable` says when you can delete it.
    pub retired: bool,
    /// The identity of the binding, to which its queue belongs; after a rename, set it to the old
    /// `route/binding`; the default is the present one.
    pub id: Option<String>,
    /// How waiting messages are sent after an outage, for a destination that cannot accept all of
    /// them at once.
    pub catch_up: CatchUp,
    /// How often a message may pass bindings with this setting; at the next one it becomes a dead
    /// letter; the count is in the user property `bridge-hops`, which needs MQTT 5; by default, a message
    /// becomes a dead letter when it returns to a binding that has sent it.
    #[schemars(range(min = 1, max = 255))]
    pub max_hops: Option<NonZeroU8>,
    /// How often the destination may fail on a message without a verdict, as with HTTP 500; then the
    /// message becomes a dead letter; a failure counts only if the destination accepts other messages
    /// meanwhile.
    #[schemars(range(min = 1, max = 1_000_000_000), extend("default" = 10))]
    pub max_attempts: NonZeroU32,
    /// Headers (in MQTT 5: user properties) for each message; the values are templates like `topic`;
    /// an empty value removes the header.
    #[serde(default)]
    #[schemars(transform = at_least_one("header"))]
    pub headers: Pairs<String>,
    /// The headers (in MQTT 5: user properties) of a message that reach the destination; a `*` at the end
    /// of a name stands for any text; the default is none if the source or the destination is HTTP, and else all.
    pub forward_headers: Option<Vec<String>>,
    /// The header for the message id, so that receivers can drop duplicates; "" means none;
    /// the default is `bridge-message-id`, and none for MQTT.
    pub id_header: Option<String>,
}

#[derive(Debug, Deserialize, JsonSchema)]
struct QueueSection {
    /// How many messages may wait; by default, only `limits.memory` limits them.
    #[schemars(range(min = 1, max = 1_000_000_000))]
    max_entries: Option<u64>,
    /// How many bytes may wait; by default, only the disk budget limits them; with `store.postgres`, whose
    /// disk the bridge cannot see, the default is `1 GiB`.
    #[schemars(transform = size("1 KiB", "1024 GiB"))]
    max_bytes: Option<u64>,
    /// What happens when the queue is full.
    #[schemars(extend("default" = "backpressure"))]
    on_full: OnFull,
    /// Messages that have waited longer in the bridge expire: see `on_expired`; the wait at the source does
    /// not count; with `store.postgres`, they leave
    /// the queue only when the destination is connected again, or when a new message needs their room;
    /// no limit if left out.
    #[schemars(transform = duration("1s", "365d"))]
    max_age: Option<Duration>,
    /// What happens to a message that was received with QoS 0 and without the retain flag, if the
    /// destination is not connected.
    #[schemars(extend("default" = "keep"))]
    qos0: Qos0Policy,
    /// Which of the waiting messages of one key are kept; the key is the topic at the destination, or the
    /// result of `order_by`.
    #[schemars(extend("default" = "all"))]
    keep: KeepPolicy,
}

#[derive(Debug, Deserialize, JsonSchema)]
struct DeferredSection {
    /// How long the bridge retries a message after its first refusal; the next refusal after this
    /// time makes it a dead letter.
    #[schemars(transform = duration("1s", "30d"), extend("default" = "15m"))]
    window: Duration,
    /// The time between two retries of the deferred messages; a new connection ends the wait.
    #[schemars(transform = duration("1s", "1d"), extend("default" = "2m"))]
    retry_interval: Duration,
    /// How many messages may be deferred; when there is no room for more, a message becomes a dead
    /// letter at once; by default, only `limits.memory` limits them.
    #[schemars(range(min = 1, max = 1_000_000_000))]
    max_entries: Option<u64>,
    /// How many bytes may be deferred; by default, only the disk budget limits them; with `store.postgres`,
    /// the default is that of the queue, and at least `1 GiB`.
    #[schemars(transform = size("1 KiB", "1024 GiB"))]
    max_bytes: Option<u64>,
}

#[derive(Debug, Deserialize, JsonSchema)]
struct DeadLetterSection {
    /// How many dead letters are kept; by default, they may use half of what `limits.memory` leaves for the
    /// binding.
    #[schemars(range(min = 1, max = 1_000_000_000))]
    max_entries: Option<u64>,
    /// How many bytes of dead letters are kept; by default, they may use half of the disk space of the
    /// binding; with `store.postgres`, the default is that of the queue, and at least `1 GiB`.
    #[schemars(transform = size("1 KiB", "1024 GiB"))]
    max_bytes: Option<u64>,
    /// What happens when there is no room for more dead letters.
    #[schemars(extend("default" = "discard_commonest"))]
    on_full: OnDeadLettersFull,
}

impl RouteSection {
    /// Checks `trail_key`.
    pub fn trail_key(&self, section: &Cursor<'_>) -> Option<TrailKey> {
        let remedy = "write a field of the payload, such as `.order.id`, or the name of a header, such as `order-id`";
        let key = TrailKey::parse(self.trail_key.as_ref()?);
        key.inspect_err(|error| section.at("trail_key").error(error, remedy))
            .ok()
    }
}

impl SourceSection {
    /// Checks `topics`, and returns the valid filters with their positions.
    pub fn filters<'a>(&self, section: &Cursor<'a>) -> Vec<(TopicFilter, Cursor<'a>)> {
        let filters = filters(&section.at("topics"), &self.topics);
        if filters.len() > MAX_COMPARED {
            return filters;
        }
        for (index, (filter, item)) in filters.iter().enumerate() {
            let covering = filters.iter().enumerate().find(|(other, (by, _))| {
                // Of two equal filters, the later one is reported.
                *other != index
                    && by.share_group() == filter.share_group()
                    && by.covers(filter)
                    && (by != filter || *other < index)
            });
            if let Some((_, (by, _))) = covering {
                let message = format!("`{filter}` is already covered by `{by}` in this route");
                item.warn(message, "remove the covered filter");
            }
        }
        filters
    }

    /// Checks `unpack`, and returns the valid filters with their positions.
    pub fn unpack<'a>(&self, section: &Cursor<'a>) -> Vec<(TopicFilter, Cursor<'a>)> {
        let filters = filters(&section.at("unpack"), &self.unpack);
        for (_, item) in filters.iter().filter(|it| it.0.share_group().is_some()) {
            item.error(
                "`unpack` cannot contain a shared subscription",
                "move `$share/<group>/` to `topics`",
            );
        }
        filters
    }

    /// Checks `except` against the filters that the route takes.
    pub fn except(
        &self,
        section: &Cursor<'_>,
        taken: &[(TopicFilter, Cursor<'_>)],
    ) -> Vec<TopicFilter> {
        let mut except = Vec::new();
        for (filter, item) in filters(&section.at("except"), &self.except) {
            if filter.share_group().is_some() {
                item.error(
                    "`except` cannot contain a shared subscription",
                    "remove `$share/<group>/`",
                );
                continue;
            }
            if !taken.is_empty() && !taken.iter().any(|(taken, _)| taken.overlaps(&filter)) {
                item.warn(
                    "this filter has no effect: it matches no topic that the route takes",
                    "remove it, or correct its spelling",
                );
            }
            except.push(filter);
        }
        for (taken, item) in taken {
            if except.iter().any(|filter| filter.covers(taken)) {
                item.warn(
                    "this filter has no effect: `except` excludes all of its topics",
                    "remove this filter, or the entry of `except`",
                );
            }
        }
        except
    }
}

impl BindingSection {
    /// The section `queue`.
    pub fn queue(&self) -> QueueBounds {
        let queue = &self.queue;
        QueueBounds {
            max_entries: queue.max_entries.unwrap_or(u64::MAX),
            max_bytes: queue.max_bytes.unwrap_or(u64::MAX),
            on_full: queue.on_full,
            max_age: queue.max_age,
            qos0: queue.qos0,
            keep: queue.keep,
        }
    }

    /// The section `deferred`.
    pub fn deferral(&self) -> DeferralSpec {
        DeferralSpec {
            window: self.deferred.window,
            retry_interval: self.deferred.retry_interval,
            max_entries: self.deferred.max_entries.unwrap_or(u64::MAX),
            max_bytes: self.deferred.max_bytes.unwrap_or(u64::MAX),
        }
    }

    /// The section `dead_letters`.
    pub fn dead_letters(&self) -> DeadLetterBounds {
        DeadLetterBounds {
            max_entries: self.dead_letters.max_entries.unwrap_or(u64::MAX),
            max_bytes: self.dead_letters.max_bytes.unwrap_or(u64::MAX),
            on_full: self.dead_letters.on_full,
        }
    }
}

fn filters<'a>(list: &Cursor<'a>, texts: &[String]) -> Vec<(TopicFilter, Cursor<'a>)> {
    let filter = |(index, text): (usize, &String)| {
        let item = list.item(index);
        let list = as_several(text).map(|filters| match item.shown() {
            shown if shown == *text => format!("write each filter on its own: {filters:?}"),
            _ => "write each filter on its own, as in [\"a/#\", \"b/#\"]".to_owned(),
        });
        let filter = item.accept(
            TopicFilter::parse(text),
            list.as_deref().unwrap_or_default(),
        )?;
        if let Some(remedy) = &list {
            item.warn("this is one filter, but it looks like several", remedy);
        } else if text.ends_with('/') {
            item.warn(
                "a filter is not a prefix: this one matches only topics that end with `/`",
                "add `#` for all topics below it",
            );
        }
        if text.trim() != text {
            item.warn(
                "the filter begins or ends with a space",
                "remove the space: in MQTT it is a part of the level",
            );
        }
        if text.split('/').any(|level| level == "*" || level == "**") {
            item.warn(
                "`*` is an ordinary character in MQTT, not a wildcard",
                "write `+` for one level, or `#` at the end for all further levels",
            );
        }
        Some((filter, item))
    };
    texts.iter().enumerate().filter_map(filter).collect()
}

/// The filters in a text that looks like a list of them. Names in topics often have spaces, so a
/// space only separates parts that have levels or wildcards.
fn as_several(text: &str) -> Option<Vec<&str>> {
    const SEPARATORS: [char; 3] = [',', ';', '|'];
    let parts = text.split(|c: char| c.is_whitespace() || SEPARATORS.contains(&c));
    let parts: Vec<_> = parts.filter(|part| !part.is_empty()).collect();
    let is_list =
        text.contains([',', ';']) || parts.iter().all(|part| part.contains(['/', '+', '#']));
    let are_filters = parts.iter().all(|part| TopicFilter::parse(part).is_ok());
    (parts.len() > 1 && is_list && are_filters).then_some(parts)
}
