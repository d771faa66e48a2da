//! RabbitMQ (AMQP 0-9-1) as a destination and as a source. For the design see
//! `docs/dev/design-transports.md#what-each-transport-adds`.
//!
//! A binding publishes to an exchange, and a message is delivered when it is confirmed and not
//! returned. A route reads from queues. The bridge declares nothing, and never rejects or requeues a
//! message (I19).

mod connection;
mod frames;
mod properties;
mod receiver;
mod sender;
mod stream;

use std::sync::Arc;

use bridge_config::Cursor;
use bridge_core::{BoxFuture, Envelope, Template, TopicFilter};
use bridge_transport_kit::{
    Batching, Description, LinkFault, LoginSettings, MessageSizeLimit, Receiver, Roles,
    RouteContext, Sender, Transport, Url, UrlScheme,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

static DESCRIPTION: Description = Description {
    name: "RabbitMQ",
    schemes: &[
        UrlScheme {
            name: "amqp",
            port: 5672,
            encrypted: false,
        },
        UrlScheme {
            name: "amqps",
            port: 5671,
            encrypted: true,
        },
    ],
    several_urls: true,
    proxy: true,
    target: "routing_key",
    batching: Batching::Pipelined {
        calls: 1,
        one_address: false,
    },
};

/// The parameter with the id of a message, which is also its property `message_id`.
const MESSAGE_ID: &str = "message_id";
/// The longest name in AMQP, in bytes.
const MAX_NAME: usize = 255;

type AmqpSettings = bridge_transport_kit::SessionSettings<AmqpOptions>;

/// A session with RabbitMQ. Without `username`, it logs in with its client certificate, or else as `guest`.
#[derive(Debug, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct AmqpOptions {
    #[serde(flatten)]
    login: LoginSettings,
    #[serde(flatten)]
    limit: MessageSizeLimit,
}

/// The fields of a binding that sends to RabbitMQ.
#[derive(Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct AmqpBinding {
    /// The exchange, which has to exist; with "", the routing key is the name of a queue.
    #[schemars(length(max = 255), extend("default" = "amq.topic"))]
    exchange: String,
    /// A template for the routing key.
    #[schemars(extend("default" = "{topic|dotted}"))]
    routing_key: String,
    /// `true` if a queue can refuse messages while it is full: a message is then sent only when the one before it
    /// with its key is confirmed, so each key sends one message per round trip.
    strict_order: bool,
}

/// The transport for `amqp://` and `amqps://`.
#[derive(Debug)]
pub struct Amqp;

impl Transport for Amqp {
    type Options = AmqpOptions;
    type Binding = AmqpBinding;

    fn description(&self) -> &'static Description {
        &DESCRIPTION
    }

    fn namespace(&self, url: &Url) -> Option<String> {
        connection::vhost(url).filter(|name| name != "/")
    }

    fn check_session(&self, section: &Cursor<'_>, settings: &AmqpSettings, _: Roles) {
        settings.options.login.check(section);
        if connection::vhost(&settings.url).is_none() {
            section.key("url").error(
                "the path is not the name of a virtual host",
                "write it like amqp://localhost:5672/plant, without `?`; write a / in the name as %2F",
            );
        }
        if settings.urls().any(|url| url.path != settings.url.path) {
            section.key("url").error(
                "the URLs name different virtual hosts",
                "write the same path in each",
            );
        }
    }

    fn add_defaults(&self, envelope: &mut Envelope, _: &RouteContext<'_>) {
        let id = Template::parse("{id}").ok();
        let parameter = id.map(|id| (MESSAGE_ID.to_owned(), id));
        envelope.parameters.extend(parameter);
        let binding = envelope.settings.get::<AmqpBinding>();
        envelope.is_routed_by_server = binding.is_some_and(|it| !it.exchange.is_empty());
    }

    fn check_filter(&self, item: &Cursor<'_>, filter: &TopicFilter) {
        let name = filter.as_str();
        if name.contains(['+', '#', '*']) || name.len() > MAX_NAME {
            item.error(
                "this is not the name of a queue",
                "list the name of each queue; wildcards belong into its bindings at RabbitMQ",
            );
        }
    }

    fn keeps_messages(&self, _: &AmqpSettings) -> bool {
        true
    }

    fn advice(&self, roles: Roles) -> Option<&'static str> {
        Some(if roles.source {
            "a quorum queue drops a message after 20 lost connections or restarts of its consumers: set `delivery-limit` to -1, or give it a dead letter exchange"
        } else {
            "only `--publish` shows whether a queue is bound; a queue with `max-length` drops its oldest messages unless it has `overflow: reject-publish`, and then the binding needs `strict_order: true`"
        })
    }

    fn connect(
        &self,
        settings: Arc<AmqpSettings>,
    ) -> BoxFuture<'_, Result<Box<dyn Sender>, LinkFault>> {
        Box::pin(async { Ok(Box::new(sender::AmqpSender::connect(settings).await?) as _) })
    }

    fn receiver(
        &self,
        settings: Arc<AmqpSettings>,
        filters: &[TopicFilter],
    ) -> Option<Box<dyn Receiver>> {
        Some(Box::new(receiver::AmqpReceiver::new(settings, filters)))
    }
}
