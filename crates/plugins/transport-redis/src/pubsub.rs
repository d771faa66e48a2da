//! Redis Pub/Sub. Redis keeps no messages and has no acknowledgements, so this is at most once.

use std::sync::Arc;
use std::time::Duration;

use bridge_config::Cursor;
use bridge_core::escape::{is_unfit_for_mqtt, push_percent_encoded};
use bridge_core::{Answer, BoxFuture, Envelope, Message, Refusal, Topic, TopicFilter};
use bridge_transport_kit::{
    Activity, AnswerLimit, BatchSlot, Batching, Description, LinkFault, LoginSettings,
    MaybeTlsStream, MessageSizeLimit, MonitoredStream, Receiver, RefusedFilters, Roles,
    RouteContext, Sender, SessionSettings, SourceInbox, Transport, Url, UrlScheme,
};
use futures_util::stream::{self, BoxStream, StreamExt as _};
use redis::{Cmd, Value, cmd, parse_redis_value_async};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncWriteExt as _, WriteHalf};
use tokio::time::{Instant, sleep, sleep_until};
use tracing::warn;

use crate::socket::{self, MAX_REPLY, RedisSocket, describe, fault, unexpected};

static DESCRIPTION: Description = Description {
    name: "Redis Pub/Sub",
    schemes: &[
        UrlScheme {
            name: "redis+pubsub",
            port: 6379,
            encrypted: false,
        },
        UrlScheme {
            name: "rediss+pubsub",
            port: 6379,
            encrypted: true,
        },
    ],
    several_urls: false,
    proxy: true,
    target: "channel",
    batching: Batching::Ordered,
};

/// The time between two pings, and between two attempts to subscribe to a refused filter.
const PING_INTERVAL: Duration = Duration::from_secs(2);

/// The room for the channel and the pattern of a message.
const MAX_CHANNEL_BYTES: usize = 128 << 10;

type PubSubSettings = SessionSettings<PubSubOptions>;

/// The transport for `redis+pubsub://` and `rediss+pubsub://`.
#[derive(Debug)]
pub struct PubSub;

/// A session with the channels of a Redis server.
#[derive(Debug, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct PubSubOptions {
    #[serde(flatten)]
    login: LoginSettings,
    /// As a source: the text between the levels of a channel; with ":", the channel `news:sport` has
    /// the topic `news/sport`.
    #[schemars(length(min = 1), extend("default" = "/"))]
    separator: String,
    #[serde(flatten)]
    limit: MessageSizeLimit,
}

/// The fields of a binding that publishes to Redis channels.
#[derive(Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub struct PubSubBinding {
    /// A template for the channel.
    #[schemars(extend("default" = "{topic}"))]
    channel: String,
}

struct PubSubSender {
    settings: Arc<PubSubSettings>,
    socket: RedisSocket,
    activity: Activity,
}

struct Subscriber {
    settings: Arc<PubSubSettings>,
    filters: Vec<TopicFilter>,
    has_subscribed: bool,
}

/// A connection on which replies and messages are mixed. The `PubSub` of the library would read without
/// a limit, whatever the memory budget (I34), so only its parser is used.
struct PubSubConnection {
    replies: BoxStream<'static, Result<Value, LinkFault>>,
    commands: WriteHalf<MonitoredStream<MaybeTlsStream>>,
    activity: Activity,
    timeout: Duration,
}

/// The channel or the pattern for a filter. A pattern may match more than its filter.
#[derive(Debug, PartialEq, Eq)]
enum ChannelSubscription {
    Channel(String),
    Pattern(String),
}

// === impl PubSub ===

impl Transport for PubSub {
    type Options = PubSubOptions;
    type Binding = PubSubBinding;

    fn description(&self) -> &'static Description {
        &DESCRIPTION
    }

    /// A channel is not the stream with the same name.
    fn namespace(&self, _: &Url) -> Option<String> {
        Some("channels".to_owned())
    }

    fn is_at_most_once(&self) -> bool {
        true
    }

    fn check_session(&self, section: &Cursor<'_>, settings: &PubSubSettings, _: Roles) {
        crate::check_login(section, &settings.options.login);
        if settings.url.path.expose() != "/" {
            let message = "channels do not belong to a database";
            (section.key("url")).error(message, "end the URL after the port");
        }
        section.key("url").warn(
            "Redis Pub/Sub is at most once: a subscriber that is away or too slow loses messages",
            "if no message may be lost, use streams: redis://",
        );
    }

    fn check_subscriptions(&self, options: &PubSubOptions, filters: &[(TopicFilter, Cursor<'_>)]) {
        for (filter, item) in filters {
            let mut levels = filter.levels();
            if levels.any(|level| level.contains('*') || level.contains(&options.separator)) {
                item.error(
                    "write the channels as an MQTT filter",
                    "`news:*` is `news/#`, with `separator: \":\"` in the session",
                );
            }
        }
    }

    fn add_defaults(&self, envelope: &mut Envelope, _: &RouteContext<'_>) {
        envelope.id_header = None;
    }

    fn check_binding(&self, section: &Cursor<'_>, _: &Topic, _: &Envelope) {
        for name in ["headers", "forward_headers", "id_header", "mqtt_header"] {
            section.no_effect(name, "a channel takes only the payload");
        }
    }

    fn connect(
        &self,
        settings: Arc<PubSubSettings>,
    ) -> BoxFuture<'_, Result<Box<dyn Sender>, LinkFault>> {
        Box::pin(async {
            let (activity, stream) = log_in(&settings).await?;
            Ok(Box::new(PubSubSender {
                settings,
                socket: RedisSocket::new(stream).await?,
                activity,
            }) as _)
        })
    }

    fn receiver(
        &self,
        settings: Arc<PubSubSettings>,
        filters: &[TopicFilter],
    ) -> Option<Box<dyn Receiver>> {
        Some(Box::new(Subscriber {
            settings,
            filters: filters.to_vec(),
            has_subscribed: false,
        }))
    }
}

/// Connects and logs in.
async fn log_in(
    settings: &PubSubSettings,
) -> Result<(Activity, MonitoredStream<MaybeTlsStream>), LinkFault> {
    let own = &settings.options.login;
    let login = settings.login(own.secret());
    socket::log_in(settings, &settings.url.address, own.username(), &login).await
}

/// Only the separator begins a level. Characters that a level cannot have are percent-encoded, so that the
/// channels `a/b` and `a+b` do not get one topic.
fn topic_of(channel: &str, separator: &str) -> Option<Topic> {
    let mut topic = String::with_capacity(channel.len());
    for (index, level) in channel.split(separator).enumerate() {
        if index > 0 {
            topic.push('/');
        }
        for c in level.chars() {
            if matches!(c, '/' | '+' | '#' | '%') || is_unfit_for_mqtt(c) {
                push_percent_encoded(&mut topic, c);
            } else {
                topic.push(c);
            }
        }
    }
    Topic::parse(&topic).ok()
}

// === impl PubSubSender ===

impl PubSubSender {
    /// The `largest` command has this many bytes.
    async fn call(&self, commands: Vec<Cmd>, largest: u64) -> Result<Vec<Value>, LinkFault> {
        let limit = self.settings.answer_timeout_for(largest);
        let replies = self.socket.exchange(commands, MAX_REPLY);
        self.activity.with_timeout(limit, replies).await?
    }
}

impl Sender for PubSubSender {
    fn send<'a>(&'a self, batch: &'a mut [BatchSlot]) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(async {
            let messages = batch.iter().map(|slot| &slot.outgoing.message);
            let publish = |it: &Message| {
                cmd("PUBLISH")
                    .arg(it.topic.as_str())
                    .arg(&*it.payload)
                    .take()
            };
            let largest = messages.clone().map(Message::size).max().unwrap_or(0);
            let replies = self.call(messages.map(publish).collect(), largest).await?;
            for (slot, reply) in batch.iter_mut().zip(replies) {
                slot.answer = Some(match reply {
                    // Redis answers with the number of clients that have received the message.
                    Value::Int(0) => Answer::NoSubscriber,
                    Value::Int(_) => Answer::Accepted,
                    Value::ServerError(error) if error.code() == "NOPERM" => {
                        Answer::Refused(Refusal::Forbidden, describe(&error))
                    }
                    Value::ServerError(error) => {
                        return Err(LinkFault::Unavailable(describe(&error)));
                    }
                    _ => return Err(unexpected()),
                });
            }
            Ok(())
        })
    }

    fn lost(&self) -> BoxFuture<'_, LinkFault> {
        Box::pin(async {
            loop {
                sleep(PING_INTERVAL).await;
                if self.activity.idle() >= PING_INTERVAL
                    && let Err(fault) = self.call(vec![cmd("PING")], 0).await
                {
                    return fault;
                }
            }
        })
    }
}

// === impl Subscriber ===

impl Subscriber {
    async fn receive(&mut self, inbox: &SourceInbox) -> Result<(), LinkFault> {
        let mut has_gap = self.has_subscribed;
        let mut connection = PubSubConnection::open(&self.settings).await?;
        let subscription =
            |filter| ChannelSubscription::of(filter, &self.settings.options.separator);
        let mut granted: Vec<(&TopicFilter, ChannelSubscription)> = Vec::new();
        loop {
            let mut refused = Vec::new();
            for filter in &self.filters {
                if granted.iter().any(|(known, _)| *known == filter) {
                    continue;
                }
                let wanted = subscription(filter);
                connection.send(&wanted.command()).await?;
                match self.until_reply(&mut connection, &granted, inbox).await? {
                    Value::ServerError(error) => refused.push((filter.clone(), describe(&error))),
                    _ => granted.push((filter, wanted)),
                }
            }
            inbox.subscribed(&refused);
            self.has_subscribed = true;
            if std::mem::take(&mut has_gap) {
                inbox.count_lost_position();
                warn!(event = "channel_messages_missed", session = %self.settings.name, "Redis keeps no messages for a subscriber, so those since the end of the last connection are lost");
            }
            let ping_at = Instant::now() + PING_INTERVAL;
            loop {
                inbox.wait_for_room().await;
                tokio::select! {
                    biased;
                    () = sleep_until(ping_at) => break,
                    value = connection.next_without_timeout() => drop(self.take(value?, &granted, inbox)),
                }
            }
            connection.send(&cmd("PING")).await?;
            self.until_reply(&mut connection, &granted, inbox).await?;
        }
    }

    async fn until_reply(
        &self,
        connection: &mut PubSubConnection,
        granted: &[(&TopicFilter, ChannelSubscription)],
        inbox: &SourceInbox,
    ) -> Result<Value, LinkFault> {
        loop {
            inbox.wait_for_room().await;
            if let Some(reply) = self.take(connection.next().await?, granted, inbox) {
                return Ok(reply);
            }
        }
    }

    /// Puts a message into the inbox. Any other value is a reply, and is returned.
    fn take(
        &self,
        value: Value,
        granted: &[(&TopicFilter, ChannelSubscription)],
        inbox: &SourceInbox,
    ) -> Option<Value> {
        use Value::BulkString as Text;
        let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
        let Value::Array(items) = &value else {
            return Some(value);
        };
        let (by, channel, payload) = match items.as_slice() {
            [Text(kind), Text(channel), Text(payload)] if kind == b"message" => (
                ChannelSubscription::Channel(text(channel)),
                channel,
                payload,
            ),
            [Text(kind), Text(pattern), Text(channel), Text(payload)] if kind == b"pmessage" => (
                ChannelSubscription::Pattern(text(pattern)),
                channel,
                payload,
            ),
            _ => return Some(value),
        };
        let topic = topic_of(&text(channel), &self.settings.options.separator)?;
        // Redis sends a copy for each subscription, and only that of the first filter counts.
        let is_parent = |filter: &TopicFilter| filter.levels().count() > topic.levels().count();
        let mut matching = granted.iter().filter(|(filter, _)| filter.matches(&topic));
        let (_, first) = matching.find(|(filter, _)| !is_parent(filter))?;
        if *first == by {
            inbox.put(Message::new(topic, payload.clone()), false);
        }
        None
    }
}

impl Receiver for Subscriber {
    fn run<'a>(&'a mut self, inbox: &'a SourceInbox) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(async {
            tokio::select! {
                ended = self.receive(inbox) => ended,
                () = inbox.closed() => Ok(()),
            }
        })
    }

    fn probe(&mut self) -> BoxFuture<'_, Result<RefusedFilters, LinkFault>> {
        Box::pin(async {
            let mut refused = Vec::new();
            for filter in &self.filters {
                let mut connection = PubSubConnection::open(&self.settings).await?;
                let wanted = ChannelSubscription::of(filter, &self.settings.options.separator);
                connection.send(&wanted.command()).await?;
                if let Value::ServerError(error) = connection.next().await? {
                    refused.push((filter.clone(), describe(&error)));
                }
            }
            Ok(refused)
        })
    }
}

// === impl PubSubConnection ===

impl PubSubConnection {
    async fn open(settings: &PubSubSettings) -> Result<Self, LinkFault> {
        let (activity, stream) = log_in(settings).await?;
        let (reader, commands) = tokio::io::split(stream);
        let bytes = settings.options.limit.bytes(settings.memory) + MAX_CHANNEL_BYTES;
        let (limit, reader) = AnswerLimit::apply(reader, bytes);
        // The stream keeps an unfinished reply, so a wait for the next one can be cancelled.
        #[expect(
            clippy::default_trait_access,
            reason = "`redis` does not export the type"
        )]
        let replies = stream::unfold(
            (reader, Default::default(), limit),
            move |(mut reader, mut decoder, limit)| async move {
                limit.begin(bytes);
                let reply = parse_redis_value_async(&mut decoder, &mut reader).await;
                let reply = reply.map_err(|error| match limit.exceeded() {
                    Some(_) => LinkFault::unavailable(
                        "a message is larger than `max_message_size`, and is lost",
                    ),
                    None => fault(&error),
                });
                Some((reply, (reader, decoder, limit)))
            },
        );
        Ok(Self {
            replies: replies.boxed(),
            commands,
            activity,
            timeout: settings.answer_timeout,
        })
    }

    async fn send(&mut self, command: &Cmd) -> Result<(), LinkFault> {
        let stream = &mut self.commands;
        let sent = async {
            stream.write_all(&command.get_packed_command()).await?;
            stream.flush().await
        };
        Ok(self.activity.with_timeout(self.timeout, sent).await??)
    }

    async fn next(&mut self) -> Result<Value, LinkFault> {
        let (activity, limit) = (self.activity.clone(), self.timeout);
        activity
            .with_timeout(limit, self.next_without_timeout())
            .await?
    }

    async fn next_without_timeout(&mut self) -> Result<Value, LinkFault> {
        self.replies.next().await.ok_or_else(unexpected)?
    }
}

// === impl ChannelSubscription ===

impl ChannelSubscription {
    fn of(filter: &TopicFilter, separator: &str) -> Self {
        let channel = filter.as_str().replace('/', separator);
        if !channel.contains(['+', '#']) {
            return Self::Channel(channel);
        }
        // An ACL compares patterns literally. So `a/#` is the usual `a/*`, although it does not match `a`.
        let escaped = channel.chars().flat_map(|c| match c {
            '+' | '#' => [None, Some('*')],
            '*' | '?' | '[' | '\\' => [Some('\\'), Some(c)],
            c => [None, Some(c)],
        });
        Self::Pattern(escaped.flatten().collect())
    }

    fn command(&self) -> Cmd {
        match self {
            Self::Channel(channel) => cmd("SUBSCRIBE").arg(channel).clone(),
            Self::Pattern(pattern) => cmd("PSUBSCRIBE").arg(pattern).clone(),
        }
    }
}
