//! Redis streams, and with [`PubSub`] channels, as destinations and as sources. It needs Redis 6.2 or later, or Valkey.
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
mod gaps;
mod primary;
mod pubsub;
mod receiver;
mod replicas;
mod sender;
mod sentinel;
mod socket;

use std::sync::Arc;
use std::time::Duration;

use bridge_config::Cursor;
use bridge_config::types::duration;
use bridge_core::{BoxFuture, TopicFilter};
use bridge_transport_kit::{
    Batching, ConsumerGroup, Description, LinkFault, LoginSettings, MessageSizeLimit, Receiver,
    Roles, Sender, Transport, Url, UrlScheme,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::pubsub::PubSub;
use self::replicas::SharedReplicaWatch;
use self::sender::RedisSender;
use self::sentinel::SentinelSettings;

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
    several_urls: true,
    proxy: true,
    target: "stream",
    batching: Batching::Pipelined {
        calls: 4,
        one_address: false,
    },
};

type RedisSettings = bridge_transport_kit::SessionSettings<RedisOptions>;

/// A session with a Redis server.
#[derive(Debug, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct RedisOptions {
    #[serde(flatten)]
    login: LoginSettings,
    /// The URLs are those of Sentinels, which know the current primary.
    sentinel: Option<SentinelSettings>,
    /// A message is delivered only when at least this many replicas have it; with `sentinel`, the
    /// bridge also waits for all other replicas that are up; if left out, it waits for one replica
    /// while the server has one.
    #[schemars(range(min = 0, max = 100))]
    min_replicas: Option<usize>,
    /// The field of an entry that contains the payload; an entry without it becomes a JSON object of
    /// its fields.
    #[schemars(length(min = 1), extend("default" = "payload"))]
    payload_field: String,
    #[serde(flatten)]
    consumer: ConsumerGroup,
    /// As a source: the bridge takes over entries that another consumer of the group has not touched
    /// for this time.
    #[schemars(transform = duration("1s", "1d"), extend("default" = "30s"))]
    pub claim_after: Duration,
    #[serde(flatten)]
    limit: MessageSizeLimit,
    #[serde(skip)]
    replica_watch: SharedReplicaWatch,
}

/// The fields of a binding that sends to Redis.
#[derive(Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct RedisBinding {
    /// A template for the key of the stream.
    #[schemars(extend("default" = "{topic}"))]
    stream: String,
    /// Redis deletes the oldest entries when the stream has about this many, also unread ones; no
    /// limit if left out.
    #[schemars(range(min = 1, max = 1_000_000_000_000_u64))]
    max_length: Option<u64>,
}

/// The transport for `redis://` and `rediss://`.
#[derive(Debug)]
pub struct Redis;

impl Transport for Redis {
    type Options = RedisOptions;
    type Binding = RedisBinding;

    fn description(&self) -> &'static Description {
        &DESCRIPTION
    }

    fn namespace(&self, url: &Url) -> Option<String> {
        let database: u64 = url.path.expose().strip_prefix('/')?.parse().ok()?;
        (database > 0).then(|| database.to_string())
    }

    fn check_session(&self, section: &Cursor<'_>, settings: &RedisSettings, _: Roles) {
        if connection::database(settings).is_none() {
            section.key("url").error(
                "the path is not the number of a database",
                "write it like redis://localhost:6379/0",
            );
        }
        let sentinel = settings.options.sentinel.as_ref();
        if sentinel.is_none() && !settings.more_urls.is_empty() {
            section.key("url").error(
                "only Sentinels can be listed",
                "keep one URL, or add `sentinel: { master: <name> }`",
            );
        }
        if settings.urls().any(|url| url.path != settings.url.path) {
            section.key("url").error(
                "the URLs name different databases",
                "write the same path in each",
            );
        }
        if let Some(SentinelSettings { login, .. }) = sentinel {
            check_user(&section.at("sentinel"), login.password().is_some());
        }
        check_login(section, &settings.options.login);
    }

    fn group(&self, settings: &RedisSettings) -> Option<String> {
        Some(settings.options.consumer.name(settings))
    }

    fn check_filter(&self, item: &Cursor<'_>, filter: &TopicFilter) {
        if filter.as_str().contains(['+', '#', '*']) {
            item.error(
                "Redis has no wildcards for streams",
                "list the key of each stream",
            );
        }
    }

    fn advice(&self, _: Roles) -> Option<&'static str> {
        Some(
            "by default, Redis loses its latest entries in a crash: set `appendonly yes` and `appendfsync always`; if it has replicas, allow `+info +wait`",
        )
    }

    fn connect(
        &self,
        settings: Arc<RedisSettings>,
    ) -> BoxFuture<'_, Result<Box<dyn Sender>, LinkFault>> {
        Box::pin(async { Ok(Box::new(RedisSender::connect(settings).await?) as _) })
    }

    fn receiver(
        &self,
        settings: Arc<RedisSettings>,
        filters: &[TopicFilter],
    ) -> Option<Box<dyn Receiver>> {
        Some(Box::new(receiver::RedisReceiver::new(settings, filters)))
    }
}

fn check_login(section: &Cursor<'_>, login: &LoginSettings) {
    login.check_secret(section);
    check_user(
        section,
        login.user().password().is_some() || section.has("oauth2"),
    );
}

fn check_user(section: &Cursor<'_>, has_secret: bool) {
    if section.has("username") && !has_secret {
        section.key("username").error(
            "a user needs a password",
            "add `password_file` or `password`",
        );
    }
}
