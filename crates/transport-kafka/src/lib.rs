//! Kafka topics as destinations and as sources, by librdkafka.
//!
//! The producer is idempotent and waits for all replicas. The consumer is a member of a group, and
//! commits the offset of a record when it and all earlier records of its partition have settled.

mod client;
mod offsets;
mod receiver;
mod sender;

use std::sync::Arc;

use bridge_core::{BoxFuture, Envelope, Topic, TopicFilter};
use bridge_transport_kit::fields::Presence::{Default, Optional, Required};
use bridge_transport_kit::fields::{
    Field, GROUP, Kind, PASSWORD, PASSWORD_FILE, START, USERNAME, field,
};
use bridge_transport_kit::{
    Batching, Description, LinkFault, Mistake, Receiver, Roles, Sender, SessionSettings, Transport,
    UrlScheme,
};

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
    session_fields: &[
        &USERNAME,
        &PASSWORD,
        &PASSWORD_FILE,
        &SASL_MECHANISM,
        &GROUP,
        &START,
        &PROPERTIES,
    ],
    target: &field(
        "topic",
        Kind::Text,
        Required,
        "the Kafka topic, for example `telemetry` or `plant.{topic[1]}`",
    ),
    binding_fields: &[&KEY, &PARTITION],
    batching: Batching::Ordered,
};

static SASL_MECHANISM: Field = field(
    "sasl_mechanism",
    Kind::Choice(&[
        ("PLAIN", (), "sends the password"),
        ("SCRAM-SHA-256", (), "proves the password"),
        ("SCRAM-SHA-512", (), "proves the password"),
    ]),
    Default("PLAIN"),
    "how the bridge logs in with `username` and its password",
);
static PROPERTIES: Field = field(
    "properties",
    Kind::Pairs {
        what: "property",
        secret: true,
    },
    Optional,
    "further settings of librdkafka, for example `compression.type: zstd`",
);
static KEY: Field = field(
    "key",
    Kind::Text,
    Default("{topic}"),
    "a template for the key; records with the same key keep their order; an empty result means no key",
);
static PARTITION: Field = field(
    "partition",
    Kind::Text,
    Optional,
    "a template for the number of the partition; without it the key decides, as in the Java client",
);

/// The header of a message whose record has no value. In a compacted topic, this deletes its key.
const TOMBSTONE: &str = "kafka-tombstone";
const NAME_RULE: &str = "a Kafka topic has up to 249 letters, digits, `.`, `_` and `-`";

/// The transport for `kafka://` and `kafkas://`.
#[derive(Debug)]
pub struct Kafka;

impl Transport for Kafka {
    fn description(&self) -> &'static Description {
        &DESCRIPTION
    }

    fn check_session(&self, settings: &SessionSettings, _: Roles) -> Vec<Mistake> {
        client::check(settings)
    }

    fn check_binding(&self, example: &Topic, envelope: &Envelope) -> Result<(), Mistake> {
        if !is_topic_name(example.as_str()) {
            let problem = format!("this gives topics such as `{example}`, but {NAME_RULE}");
            return Err(Mistake::new(
                "topic",
                problem,
                "write a fixed name, or single levels as in `plant.{topic[1]}`; the key contains the whole topic",
            ));
        }
        let partition = envelope
            .parameters
            .iter()
            .find(|(name, _)| name == PARTITION.name);
        if partition
            .and_then(|(_, template)| template.constant())
            .is_some_and(|text| partition_number(text).is_none())
        {
            return Err(Mistake::new(
                "partition",
                "this is not the number of a partition",
                "write it like \"0\" or \"{topic[1]}\"",
            ));
        }
        Ok(())
    }

    fn check_filter(&self, filter: &TopicFilter) -> Result<(), Mistake> {
        if !is_topic_name(filter.as_str()) {
            return Err(Mistake::new(
                "topics",
                NAME_RULE,
                "list the name of each topic, without wildcards",
            ));
        }
        Ok(())
    }

    fn connect(
        &self,
        settings: Arc<SessionSettings>,
    ) -> BoxFuture<'_, Result<Box<dyn Sender>, LinkFault>> {
        Box::pin(async { Ok(Box::new(sender::KafkaSender::connect(settings).await?) as _) })
    }

    fn receiver(
        &self,
        settings: Arc<SessionSettings>,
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
