//! NATS JetStream as a destination and as a source. It needs NATS 2.9 or later. For the design see
//! `docs/dev/design-transports.md#what-each-transport-adds`.
//!
//! A message is delivered when a stream has acknowledged it. A route reads with one durable pull
//! consumer for each filter and stream. The bridge creates no streams, and never gives up a message (I19).

mod connection;
mod consumer;
mod mapping;
mod position;
mod reader;
mod receiver;
mod sender;

use std::sync::Arc;
use std::time::Duration;

use bridge_config::Cursor;
use bridge_config::types::{SecretFile, duration};
use bridge_core::{BoxFuture, Envelope, Template, Topic, TopicFilter};
use bridge_transport_kit::{
    Batching, ConsumerGroup, Description, LinkFault, LoginSettings, Receiver, Roles, RouteContext,
    Sender, TemplateText, TokenSettings, Transport, UrlScheme,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

static DESCRIPTION: Description = Description {
    name: "NATS",
    schemes: &[
        UrlScheme {
            name: "nats",
            port: 4222,
            encrypted: false,
        },
        UrlScheme {
            name: "natss",
            port: 4222,
            encrypted: true,
        },
    ],
    several_urls: true,
    proxy: false,
    target: "subject",
    batching: Batching::Pipelined {
        calls: 1,
        one_address: false,
    },
};

type NatsSettings = bridge_transport_kit::SessionSettings<NatsOptions>;

/// A session with NATS JetStream.
#[derive(Debug, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct NatsOptions {
    #[serde(flatten)]
    login: LoginSettings,
    #[serde(flatten)]
    token: TokenSettings,
    /// A `.creds` file, or a file with only the seed of an nkey; the bridge notices a change within seconds.
    credentials_file: Option<SecretFile>,
    /// `true` if the server has `handshake_first`: TLS begins before its greeting.
    tls_first: bool,
    /// The subjects for answers begin with this; the user needs the right to subscribe to them.
    #[schemars(length(min = 1, max = 200), extend("default" = "_INBOX"))]
    inbox_prefix: String,
    /// The domain of the streams, if they are behind a leaf node.
    #[schemars(length(min = 1, max = 200))]
    domain: Option<String>,
    /// As a source: the only stream to read; by default, the bridge reads all that have subjects of a filter.
    #[schemars(length(min = 1, max = 200))]
    stream: Option<String>,
    #[serde(flatten)]
    consumer: ConsumerGroup,
    /// For a new consumer: the server delivers a message again after this time, if its replica is gone.
    #[schemars(transform = duration("1s", "1h"), extend("default" = "10s"))]
    ack_wait: Duration,
}

/// The fields of a binding that sends to NATS.
#[derive(Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct NatsBinding {
    /// A template for the subject; a stream has to take it.
    #[schemars(extend("default" = "{topic|dotted}"))]
    subject: String,
    /// A template for the header `Nats-Msg-Id`: within its `duplicate_window`, a stream stores only one
    /// message with each value; an empty result means no header. The default is the message id
    /// together with the name of the binding.
    message_id: Option<TemplateText>,
    /// `true` if the stream can refuse messages while it is full: a message is then sent only when the one before it
    /// with its key is acknowledged, so each key sends one message per round trip.
    strict_order: bool,
}

/// The transport for `nats://` and `natss://`.
#[derive(Debug)]
pub struct Nats;

impl Transport for Nats {
    type Options = NatsOptions;
    type Binding = NatsBinding;

    fn description(&self) -> &'static Description {
        &DESCRIPTION
    }

    fn check_session(&self, section: &Cursor<'_>, settings: &NatsSettings, _: Roles) {
        let options = &settings.options;
        options.login.check(section);
        if options.token.token().is_some() || options.credentials_file.is_some() {
            section.no_effect("username", "this kind of login has no user name");
        }
        if settings.urls().any(|url| url.path.expose() != "/") {
            (section.key("url")).error("a URL of NATS has no path", "end it after the port");
        }
        if settings.tls.is_none() {
            section.no_effect("tls_first", "nats:// is not encrypted");
        }
        if let Err(why) = mapping::check_subject(&options.inbox_prefix) {
            section.at("inbox_prefix").error(why, "");
        }
        for (field, name) in [("domain", &options.domain), ("stream", &options.stream)] {
            if name
                .as_ref()
                .is_some_and(|name| name.contains(mapping::is_unfit_for_name))
            {
                let message = "this name must not contain spaces, `.`, `*`, `>` or slashes";
                section.at(field).error(message, "");
            }
        }
    }

    fn add_defaults(&self, envelope: &mut Envelope, _: &RouteContext<'_>) {
        let id = Template::parse("{id}").ok();
        envelope
            .parameters
            .extend(id.map(|id| ("id".to_owned(), id)));
    }

    fn check_binding(&self, section: &Cursor<'_>, example: &Topic, _: &Envelope) {
        if let Err(why) = mapping::check_subject(example.as_str()) {
            let remedy = "write it like telemetry.{topic|dotted}";
            section.at("subject").error(why, remedy);
        }
    }

    fn check_filter(&self, item: &Cursor<'_>, filter: &TopicFilter) {
        if mapping::filter_subject(filter).is_none() {
            item.error(
                "write the subjects as an MQTT filter, without spaces or empty levels",
                "`orders.*.new` is `orders/+/new`, and `orders.>` is `orders/#`",
            );
        }
    }

    fn check_subscriptions(&self, _: &NatsOptions, filters: &[(TopicFilter, Cursor<'_>)]) {
        for (index, (filter, item)) in filters.iter().enumerate() {
            let mut earlier = filters.iter().take(index).map(|(other, _)| other);
            if let Some(other) = earlier.find(|other| *other != filter && other.overlaps(filter)) {
                item.error(
                    format_args!("this overlaps with `{other}`, so messages would come twice"),
                    "write the same filter in both routes and add a step `filter`, or use a second session",
                );
            }
        }
    }

    fn group(&self, settings: &NatsSettings) -> Option<String> {
        Some(settings.options.consumer.name(settings))
    }

    fn advice(&self, roles: Roles) -> Option<&'static str> {
        roles.destination.then_some(
            "only `--publish` shows whether the user may publish; a full stream drops its oldest messages unless it has `discard: new`, and then the binding needs `strict_order: true`",
        )
    }

    fn connect(
        &self,
        settings: Arc<NatsSettings>,
    ) -> BoxFuture<'_, Result<Box<dyn Sender>, LinkFault>> {
        Box::pin(async { Ok(Box::new(sender::NatsSender::connect(settings).await?) as _) })
    }

    fn receiver(
        &self,
        settings: Arc<NatsSettings>,
        filters: &[TopicFilter],
    ) -> Option<Box<dyn Receiver>> {
        Some(Box::new(receiver::NatsReceiver::new(settings, filters)))
    }
}
