//! Kafka topics as destinations and as sources, by librdkafka.
//!
//! The producer is idempotent and waits for all replicas. The consumer is a member of a group, and
//! commits the offset of a record when it and all earlier records of its partition have settled.

mod access;
mod client;
mod credentials;
mod login;
mod offsets;
mod position;
mod producer;
mod receiver;
mod record;
mod sender;
mod turn;

use std::sync::Arc;

use bridge_config::Cursor;
use bridge_config::types::{Pairs, at_least_one};
use bridge_core::{BoxFuture, Envelope, Template, Topic, TopicFilter};
use bridge_transport_kit::keys::Secret;
use bridge_transport_kit::{
    Batching, ConsumerGroup, Description, LinkFault, LoginSettings, Receiver, Roles, RouteContext,
    Sender, TemplateText, TokenSettings, Transport, UrlScheme,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

static DESCRIPTION: Description = Description {
    name: "Kafka",
    schemes: &[
        UrlScheme {
            name: "kafka",
            port: 9092,
            encrypted: false,
        },
        UrlScheme {
            name: "kafkas",
            port: 9093,
            encrypted: true,
        },
    ],
    several_urls: true,
    proxy: false,
    target: "topic",
    batching: Batching::Pipelined {
        calls: 4,
        one_address: true,
    },
};

type KafkaSettings = bridge_transport_kit::SessionSettings<KafkaOptions>;

/// A session with a Kafka cluster.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct KafkaOptions {
    #[serde(flatten)]
    login: LoginSettings,
    #[serde(flatten)]
    token: TokenSettings,
    /// How the bridge logs in with `username` and its password; a token is sent with OAUTHBEARER.
    #[schemars(extend("default" = "PLAIN"))]
    sasl_mechanism: SaslMechanism,
    #[serde(flatten)]
    consumer: ConsumerGroup,
    /// Further settings of librdkafka, for example `compression.type: zstd`.
    #[serde(default)]
    #[schemars(transform = at_least_one("property"))]
    properties: Pairs<Secret>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
enum SaslMechanism {
    /// Sends the password.
    #[serde(rename = "PLAIN")]
    Plain,
    /// Proves the password.
    #[serde(rename = "SCRAM-SHA-256")]
    ScramSha256,
    /// Proves the password.
    #[serde(rename = "SCRAM-SHA-512")]
    ScramSha512,
}

/// The fields of a binding that sends to Kafka.
#[derive(Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct KafkaBinding {
    /// The Kafka topic, for example `telemetry` or `plant.{topic|replace('/', '.')}`.
    topic: String,
    /// A template for the key; records with the same key keep their order; an empty result means no
    /// key. The default is `{topic}`, but a record from Kafka keeps its key.
    key: Option<TemplateText>,
    /// A template for the timestamp: milliseconds since 1970, or RFC 3339 as in `{received}`; an empty
    /// result means the time of sending. By default, only a record from Kafka keeps its timestamp.
    timestamp: Option<TemplateText>,
    /// A template for the number of the partition; without it the key decides, as in the Java
    /// client.
    partition: Option<TemplateText>,
}

/// The header of a message whose record has no value. In a compacted topic, this deletes its key.
const TOMBSTONE: &str = "kafka-tombstone";
/// The headers of a message with the key and the timestamp of its record.
const KEY: &str = "kafka-key";
const TIMESTAMP: &str = "kafka-timestamp";
const NAME_RULE: &str = "a Kafka topic has up to 249 letters, digits, `.`, `_` and `-`";

/// The transport for `kafka://` and `kafkas://`.
#[derive(Debug)]
pub struct Kafka;

impl Transport for Kafka {
    type Options = KafkaOptions;
    type Binding = KafkaBinding;

    fn description(&self) -> &'static Description {
        &DESCRIPTION
    }

    fn check_session(&self, section: &Cursor<'_>, settings: &KafkaSettings, _: Roles) {
        client::check(section, settings);
    }

    fn group(&self, settings: &KafkaSettings) -> Option<String> {
        Some(settings.options.consumer.name(settings))
    }

    fn add_defaults(&self, envelope: &mut Envelope, route: &RouteContext<'_>) {
        envelope.has_address_per_key &= !envelope
            .parameter("partition")
            .is_some_and(Template::reads_message);
        // The headers of other sources are set by their publishers, who must not choose the key.
        let header = |name| format!("{{header[{name}]}}");
        let defaults = if route.source_schemes.contains(&"kafka") {
            vec![("key", header(KEY)), ("timestamp", header(TIMESTAMP))]
        } else {
            vec![("key", "{topic}".to_owned())]
        };
        for (name, text) in defaults {
            if let (None, Ok(template)) = (envelope.parameter(name), Template::parse(&text)) {
                envelope.parameters.push((name.to_owned(), template));
            }
        }
    }

    fn check_binding(&self, section: &Cursor<'_>, example: &Topic, envelope: &Envelope) {
        if !is_topic_name(example.as_str()) {
            let problem = format!("this gives topics such as `{example}`, but {NAME_RULE}");
            section.key("topic").error(
                problem,
                "write a fixed name, `plant.{topic[1]}` or `{topic|replace('/', '.')}`; the record key contains the whole topic");
        }
        let constant = |name| envelope.parameter(name).and_then(Template::constant);
        if constant("timestamp")
            .is_some_and(|text| !text.is_empty() && milliseconds(text).is_none())
        {
            section.key("timestamp").error(
                "this is not a time",
                "write it like \"{received}\" or \"{.time}\"",
            );
        }
        if constant("partition").is_some_and(|text| partition_number(text).is_none()) {
            section.key("partition").error(
                "this is not the number of a partition",
                "write it like \"0\" or \"{topic[1]}\"",
            );
        }
    }

    fn check_filter(&self, item: &Cursor<'_>, filter: &TopicFilter) {
        if !is_topic_name(filter.as_str()) {
            item.error(NAME_RULE, "list the name of each topic, without wildcards");
        }
    }

    fn advice(&self, roles: Roles) -> Option<&'static str> {
        (roles.destination).then_some("only `--publish` shows whether the user has the right Write")
    }

    fn connect(
        &self,
        settings: Arc<KafkaSettings>,
    ) -> BoxFuture<'_, Result<Box<dyn Sender>, LinkFault>> {
        Box::pin(async { Ok(Box::new(sender::KafkaSender::connect(settings).await?) as _) })
    }

    fn try_login(
        &self,
        settings: Arc<KafkaSettings>,
    ) -> Option<BoxFuture<'_, Result<(), LinkFault>>> {
        Some(Box::pin(async { login::log_in(settings).await.map(drop) }))
    }

    fn receiver(
        &self,
        settings: Arc<KafkaSettings>,
        filters: &[TopicFilter],
    ) -> Option<Box<dyn Receiver>> {
        Some(Box::new(receiver::KafkaReceiver::new(settings, filters)))
    }
}

fn is_topic_name(name: &str) -> bool {
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    name.len() <= 249 && !matches!(name, "." | "..") && name.bytes().all(allowed)
}

fn partition_number(text: &str) -> Option<i32> {
    text.parse().ok().filter(|number| *number >= 0)
}

/// The timestamp of a record, for a number or a time in RFC 3339.
fn milliseconds(text: &str) -> Option<i64> {
    let time = || Some(text.parse::<jiff::Timestamp>().ok()?.as_millisecond());
    text.parse().ok().or_else(time).filter(|time| *time >= 0)
}
