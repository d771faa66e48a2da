//! The fields of a route and its bindings.

use bridge_core::QoS;
use bridge_runtime::{CatchUpOrder, OnDeadLettersFull, OnExpired, OnFull, OnRemoved, RetainPolicy};

use super::Kind::{Count, Duration, Named, Size, Text, Texts};
use super::Presence::{Default, Optional, Required};
use super::{Choice, Field, Kind, Section, choice, field};

/// When the bridge acknowledges a message to the source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DeliveryKind {
    StoreAndForward,
    Outbox,
    DirectHold,
}

pub(crate) static FROM: Field = field(
    "from",
    Kind::Section(&FROM_SECTION),
    Required,
    "the messages that the route takes",
);
pub(crate) static DELIVERY: Choice<DeliveryKind> = choice(
    "delivery",
    &[
        (
            "store_and_forward",
            DeliveryKind::StoreAndForward,
            "when each destination has accepted the message, or it is on disk for that destination",
        ),
        (
            "outbox",
            DeliveryKind::Outbox,
            "when the message is on disk for each destination",
        ),
        (
            "direct_hold",
            DeliveryKind::DirectHold,
            "when each destination has accepted the message, or it is a dead letter; if only some of them accept it, the bridge queues it for the others",
        ),
    ],
    Default("store_and_forward"),
    "when the bridge acknowledges a message to the source",
);
pub(crate) static SEND_RETRY_BUDGET: Field = field(
    "send_retry_budget",
    Duration {
        min: "1s",
        max: "1d",
    },
    Default("60s"),
    "with `delivery: direct_hold`: how long the bridge holds a message that the destination has not accepted; then it leaves the message with the source, which sends it again; messages from an ephemeral session are held without a limit",
);
pub(crate) static BINDINGS: Field = field(
    "bindings",
    Named(&BINDING, "binding"),
    Required,
    "where the messages go",
);

pub(super) static ROUTE: Section = Section {
    doc: "Takes messages from one session and publishes them to one or more destinations.",
    fields: &[&FROM, &DELIVERY.field, &SEND_RETRY_BUDGET, &BINDINGS],
};

pub(crate) static FROM_SESSION: Field =
    field("session", Text, Required, "the session to read from");
pub(crate) static TOPICS: Field = field(
    "topics",
    Texts("topic filter"),
    Required,
    "topic filters, for example [\"sensors/#\"]",
);
pub(crate) static EXCEPT: Field = field(
    "except",
    Texts("topic filter"),
    Optional,
    "topic filters; the route does not take messages that match one of them, for example [\"sensors/test/#\"]",
);
pub(crate) static FROM_QOS: Choice<QoS> = choice(
    "qos",
    &[
        ("0", QoS::AtMostOnce, "at most once"),
        ("1", QoS::AtLeastOnce, "at least once"),
        (
            "2",
            QoS::ExactlyOnce,
            "exactly once, while the connection lasts",
        ),
    ],
    Default("1"),
    "the QoS to subscribe with; a message with a higher QoS arrives with this one",
);
pub(crate) static NO_LOCAL: Field = field(
    "no_local",
    Kind::Flag,
    Default("false"),
    "true: the broker does not send back the status that this session publishes; this needs MQTT 5 and a session that is only read from, without shared subscriptions; otherwise, exclude the status topic with `except`",
);

static FROM_SECTION: Section = Section {
    doc: "The messages that a route takes.",
    fields: &[&FROM_SESSION, &TOPICS, &EXCEPT, &FROM_QOS.field, &NO_LOCAL],
};

pub(crate) static BINDING_SESSION: Field =
    field("session", Text, Required, "the session to publish to");
pub(crate) static TOPIC: Field = field(
    "topic",
    Text,
    Default("{topic}"),
    "the topic to publish to; {topic} is the topic of the received message, {topic[1]} its second level, {topic[2..]} its levels from the third one on, and {session} and {route} are the names of the source session and of this route",
);
pub(crate) static STRIP_PREFIX: Field = field(
    "strip_prefix",
    Text,
    Optional,
    "instead of `topic`: whole levels to remove from the beginning, for example \"plants/7/\"; a message whose topic has no further levels becomes a dead letter",
);
pub(crate) static ADD_PREFIX: Field = field(
    "add_prefix",
    Text,
    Optional,
    "instead of `topic`: whole levels to add at the beginning, for example \"plants/7/\"",
);
pub(crate) static QOS: Choice<Option<QoS>> = choice(
    "qos",
    &[
        ("keep", None, "the QoS of the received message"),
        ("0", Some(QoS::AtMostOnce), "at most once"),
        ("1", Some(QoS::AtLeastOnce), "at least once"),
        (
            "2",
            Some(QoS::ExactlyOnce),
            "exactly once, while the connection lasts",
        ),
    ],
    Default("keep"),
    "the QoS to publish with",
);
pub(crate) static RETAIN: Choice<RetainPolicy> = choice(
    "retain",
    &[
        ("keep", RetainPolicy::Keep, "as in the received message"),
        ("always", RetainPolicy::Always, "always retained"),
        ("never", RetainPolicy::Never, "never retained"),
    ],
    Default("keep"),
    "the retain flag to publish with",
);
pub(crate) static MAX_IN_FLIGHT: Field = field(
    "max_in_flight",
    Count {
        min: 1,
        max: 65_535,
    },
    Optional,
    "how many messages of this binding may be unanswered at a time; after a lost connection, the bridge sends the unanswered messages again, so with 1 at most the last message arrives twice; the default is that of an MQTT session, 1 for HTTP, and otherwise 1000",
);
pub(crate) static QUEUE: Field = field(
    "queue",
    Kind::Section(&QUEUE_SECTION),
    Optional,
    "how many messages may wait, and what happens when the queue is full",
);
pub(crate) static DEFERRED: Field = field(
    "deferred",
    Kind::Section(&DEFERRED_SECTION),
    Optional,
    "how the bridge retries queued messages that the broker refuses as not authorized",
);
pub(crate) static DEAD_LETTERS: Field = field(
    "dead_letters",
    Kind::Section(&DEAD_LETTERS_SECTION),
    Optional,
    "how many dead letters are kept, and what happens when there is no room for more",
);
pub(crate) static ON_EXPIRED: Choice<OnExpired> = choice(
    "on_expired",
    &[
        ("drop", OnExpired::Drop, "it is dropped and counted"),
        (
            "dead_letter",
            OnExpired::DeadLetter,
            "it is kept as a dead letter",
        ),
    ],
    Default("drop"),
    "what happens to a message that has expired while it waited",
);
pub(crate) static CATCH_UP_RATE: Field = field(
    "rate",
    Kind::Rate {
        min: "1/s",
        max: "1000000/s",
    },
    Optional,
    "how many messages per second are sent of those that have waited for more than a few seconds; no limit if left out",
);
pub(crate) static CATCH_UP_ORDER: Choice<CatchUpOrder> = choice(
    "order",
    &[
        (
            "oldest_first",
            CatchUpOrder::OldestFirst,
            "new messages are sent after the waiting ones",
        ),
        (
            "live_first",
            CatchUpOrder::LiveFirst,
            "new messages are sent at once, except retained ones, and the waiting ones in between",
        ),
    ],
    Default("oldest_first"),
    "which messages go first while the queue is long",
);
static CATCH_UP_SECTION: Section = Section {
    doc: "How waiting messages are sent after an outage.",
    fields: &[&CATCH_UP_RATE, &CATCH_UP_ORDER.field],
};
pub(crate) static CATCH_UP: Field = field(
    "catch_up",
    Kind::Section(&CATCH_UP_SECTION),
    Optional,
    "how waiting messages are sent after an outage, for a destination that cannot accept all of them at once",
);
pub(crate) static MAX_HOPS: Field = field(
    "max_hops",
    Count { min: 1, max: 255 },
    Optional,
    "how often a message may pass bindings with this setting; at the next one it becomes a dead letter, which ends a loop across several bridges; the count is in the user property `bridge-hops`, which needs MQTT 5",
);
pub(crate) static ON_REMOVED: Choice<OnRemoved> = choice(
    "on_removed",
    &[
        (
            "keep",
            OnRemoved::Keep,
            "they stay on disk and are sent when the binding is added again",
        ),
        ("drain", OnRemoved::Drain, "they are still sent"),
        (
            "dead_letter",
            OnRemoved::DeadLetter,
            "they become dead letters",
        ),
    ],
    Default("keep"),
    "what happens to waiting messages when the binding is removed from this file while the bridge runs",
);

pub(crate) static MAX_ATTEMPTS: Field = field(
    "max_attempts",
    Count {
        min: 1,
        max: 1_000_000_000,
    },
    Default("10"),
    "how often the destination may fail on a message without a verdict, as with HTTP 500; then the message becomes a dead letter; an outage or an overload spends no attempt",
);
pub(crate) static BINDING_HEADERS: Field = field(
    "headers",
    Kind::Pairs {
        what: "header",
        secret: false,
    },
    Optional,
    "headers (in MQTT 5: user properties) for each message; the values have the placeholders of `topic` and {header[name]}; an empty value removes the header",
);
pub(crate) static ID_HEADER: Field = field(
    "id_header",
    Text,
    Optional,
    "the header for the id of the message, so that receivers can drop duplicates; \"\" means none; the default is `bridge-message-id`, and none for MQTT",
);

pub(crate) static BINDING: Section = Section {
    doc: "One destination of a route.",
    fields: &[
        &BINDING_SESSION,
        &TOPIC,
        &STRIP_PREFIX,
        &ADD_PREFIX,
        &QOS.field,
        &RETAIN.field,
        &MAX_IN_FLIGHT,
        &QUEUE,
        &DEFERRED,
        &DEAD_LETTERS,
        &ON_EXPIRED.field,
        &ON_REMOVED.field,
        &CATCH_UP,
        &MAX_HOPS,
        &MAX_ATTEMPTS,
        &BINDING_HEADERS,
        &ID_HEADER,
    ],
};

pub(crate) static MAX_ENTRIES: Field = field(
    "max_entries",
    Count {
        min: 1,
        max: 1_000_000_000,
    },
    Default("1000000"),
    "how many messages may wait",
);
pub(crate) static MAX_BYTES: Field = field(
    "max_bytes",
    Size {
        min: "1 KiB",
        max: "1024 GiB",
    },
    Default("1 GiB"),
    "how many bytes may wait",
);
pub(crate) static ON_FULL: Choice<OnFull> = choice(
    "on_full",
    &[
        (
            "backpressure",
            OnFull::Backpressure,
            "the bridge takes nothing more from the source until there is room",
        ),
        (
            "drop_oldest",
            OnFull::DropOldest,
            "the oldest waiting message is dropped and counted",
        ),
        (
            "drop_newest",
            OnFull::DropNewest,
            "the new message is dropped and counted",
        ),
    ],
    Default("backpressure"),
    "what happens when the queue is full",
);

pub(crate) static MAX_AGE: Field = field(
    "max_age",
    Duration {
        min: "1s",
        max: "365d",
    },
    Optional,
    "messages that have waited longer expire: see `on_expired`; they leave the queue when the destination is connected again, or when the queue is full and a new message needs their room; no limit if left out",
);

pub(crate) static DEFERRED_WINDOW: Field = field(
    "window",
    Duration {
        min: "1s",
        max: "30d",
    },
    Default("15m"),
    "how long the bridge retries a message after its first refusal; the next refusal after this time makes it a dead letter",
);
pub(crate) static DEFERRED_RETRY_INTERVAL: Field = field(
    "retry_interval",
    Duration {
        min: "1s",
        max: "1d",
    },
    Default("2m"),
    "the time between two retries of the deferred messages; a new connection ends the wait",
);
pub(crate) static DEFERRED_MAX_ENTRIES: Field = field(
    "max_entries",
    Count {
        min: 1,
        max: 1_000_000_000,
    },
    Optional,
    "how many messages may be deferred; when there is no room for more, a message becomes a dead letter at once; the default is the limit of the queue",
);
pub(crate) static DEFERRED_MAX_BYTES: Field = field(
    "max_bytes",
    Size {
        min: "1 KiB",
        max: "1024 GiB",
    },
    Optional,
    "how many bytes may be deferred; the default is the limit of the queue",
);

static DEFERRED_SECTION: Section = Section {
    doc: "How the bridge retries queued messages that the broker refuses as not authorized.",
    fields: &[
        &DEFERRED_WINDOW,
        &DEFERRED_RETRY_INTERVAL,
        &DEFERRED_MAX_ENTRIES,
        &DEFERRED_MAX_BYTES,
    ],
};

pub(crate) static DEAD_MAX_ENTRIES: Field = field(
    "max_entries",
    Count {
        min: 1,
        max: 1_000_000_000,
    },
    Optional,
    "how many dead letters are kept; the default is the limit of the queue",
);
pub(crate) static DEAD_MAX_BYTES: Field = field(
    "max_bytes",
    Size {
        min: "1 KiB",
        max: "1024 GiB",
    },
    Optional,
    "how many bytes of dead letters are kept; the default is the limit of the queue",
);
pub(crate) static DEAD_ON_FULL: Choice<OnDeadLettersFull> = choice(
    "on_full",
    &[
        (
            "discard_newest",
            OnDeadLettersFull::DiscardNewest,
            "new ones are counted, and not kept; the first ones show the cause",
        ),
        (
            "hold",
            OnDeadLettersFull::Hold,
            "new ones are held in memory, and not acknowledged, until there is room",
        ),
    ],
    Default("discard_newest"),
    "what happens when there is no room for more dead letters",
);

static DEAD_LETTERS_SECTION: Section = Section {
    doc: "How many dead letters are kept, and what happens when there is no room for more.",
    fields: &[&DEAD_MAX_ENTRIES, &DEAD_MAX_BYTES, &DEAD_ON_FULL.field],
};

static QUEUE_SECTION: Section = Section {
    doc: "How many messages may wait, and what happens when the queue is full.",
    fields: &[&MAX_ENTRIES, &MAX_BYTES, &ON_FULL.field, &MAX_AGE],
};
