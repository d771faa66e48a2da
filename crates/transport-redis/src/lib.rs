//! Redis streams as destinations and as sources. It needs Redis 6.2 or later, or Valkey.
//!
//! The name of a stream is the topic of a message. One field of an entry is the payload, and the
//! other fields are headers.
//!
//! Without an owner, a source has its **own limit for deliveries**: an entry that was claimed too
//! often moves to the stream `<stream>:dead`. After
//! [`mark_subscription_owned`](bridge_core::Source::mark_subscription_owned), which the runtime
//! always calls, an entry stays pending until it has settled (I19).

mod connection;
mod entry;
mod receiver;
mod sender;

use std::sync::Arc;

use bridge_core::{BoxFuture, TopicFilter};
use bridge_transport_kit::fields::Presence::{Default, Optional};
use bridge_transport_kit::fields::{
    Field, GROUP, Kind, PASSWORD, PASSWORD_FILE, PROXY, START, USERNAME, field,
};
use bridge_transport_kit::{
    Batching, Description, LinkFault, Mistake, Receiver, Roles, Sender, SessionSettings, Transport,
    UrlScheme,
};

use self::connection::RedisConnection;

static DESCRIPTION: Description = Description {
    name: "Redis Streams",
    schemes: &[
        UrlScheme {
            name: "redis",
            port: 6379,
            encrypted: false,
        },
        UrlScheme {
            name: "rediss",
            port: 6379,
            encrypted: true,
        },
    ],
    several_urls: false,
    session_fields: &[
        &USERNAME,
        &PASSWORD,
        &PASSWORD_FILE,
        &PROXY,
        &PAYLOAD_FIELD,
        &GROUP,
        &START,
        &CLAIM_AFTER,
    ],
    target: &field(
        "stream",
        Kind::Text,
        Default("{topic}"),
        "the key of the stream, with the placeholders of `topic`",
    ),
    binding_fields: &[&MAX_LENGTH],
    batching: Batching::Ordered,
};

static PAYLOAD_FIELD: Field = field(
    "payload_field",
    Kind::Text,
    Default("payload"),
    "the field of an entry that contains the payload; an entry without it becomes a JSON object of its fields",
);
static CLAIM_AFTER: Field = field(
    "claim_after",
    Kind::Duration {
        min: "1s",
        max: "1d",
    },
    Default("30s"),
    "as a source: the bridge takes over entries that another consumer of the group has not touched for this time",
);
static MAX_LENGTH: Field = field(
    "max_length",
    Kind::Count {
        min: 1,
        max: 1_000_000_000_000,
    },
    Optional,
    "Redis deletes the oldest entries when the stream has about this many, also unread ones; no limit if left out",
);

/// The transport for `redis://` and `rediss://`.
#[derive(Debug)]
pub struct Redis;

impl Transport for Redis {
    fn description(&self) -> &'static Description {
        &DESCRIPTION
    }

    fn check_session(&self, settings: &SessionSettings, _: Roles) -> Vec<Mistake> {
        let mut mistakes = Vec::new();
        if connection::database(settings).is_none() {
            mistakes.push(Mistake::new(
                "url",
                "the path is not the number of a database",
                "write it like redis://localhost:6379/0",
            ));
        }
        if settings.has(&USERNAME) && !settings.has(&PASSWORD) {
            mistakes.push(Mistake::new(
                "username",
                "a user needs a password",
                "add `password_file` or `password`",
            ));
        }
        mistakes
    }

    fn check_filter(&self, filter: &TopicFilter) -> Result<(), Mistake> {
        if filter.as_str().contains(['+', '#', '*']) {
            return Err(Mistake::new(
                "topics",
                "Redis has no wildcards for streams",
                "list the key of each stream",
            ));
        }
        Ok(())
    }

    fn advice(&self, _: Roles) -> Option<&'static str> {
        Some(
            "by default, Redis loses its latest entries in a crash: set `appendonly yes` and `appendfsync always`",
        )
    }

    fn connect(
        &self,
        settings: Arc<SessionSettings>,
    ) -> BoxFuture<'_, Result<Box<dyn Sender>, LinkFault>> {
        Box::pin(async { Ok(Box::new(RedisConnection::open(settings).await?) as _) })
    }

    fn receiver(
        &self,
        settings: Arc<SessionSettings>,
        filters: &[TopicFilter],
    ) -> Option<Box<dyn Receiver>> {
        Some(Box::new(receiver::RedisReceiver::new(settings, filters)))
    }
}
