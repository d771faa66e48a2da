//! Finds or creates the durable consumer of a filter.

use async_nats::jetstream::ErrorCode;
use async_nats::jetstream::consumer::{AckPolicy, Config, DeliverPolicy, Info};
use bridge_transport_kit::{LinkFault, StartPosition};
use serde_json::{Value, json};

use crate::NatsSettings;
use crate::connection::{ApiRefusal, NatsConnection};
use crate::mapping::is_unfit_for_name;

/// The consumer of one subject.
pub(crate) struct DurableConsumer {
    pub(crate) stream: String,
    pub(crate) name: String,
    subject: String,
    /// `None` if it does not exist.
    pub(crate) info: Option<Info>,
}

/// Why the bridge cannot read a subject.
#[derive(Debug, thiserror::Error)]
pub(crate) enum UnreadableSubject {
    /// The words of the server.
    #[error("{0}")]
    Refused(String),
    #[error("no stream has the subjects `{0}`")]
    NoStream(String),
    #[error(
        "several streams have the subjects `{subject}` ({}): use a narrower filter, or set `stream`",
        streams.join(", ")
    )]
    SeveralStreams {
        subject: String,
        streams: Vec<String>,
    },
    #[error(
        "the stream `{stream}` does not have the subjects `{subject}`: correct the filter or `stream`"
    )]
    NotInStream { stream: String, subject: String },
    #[error(
        "the consumer `{0}` could lose or withhold messages: it needs explicit acknowledgements, \
         `max_deliver: -1`, and neither `headers_only` nor `max_bytes`"
    )]
    UnsafeConsumer(String),
}

impl From<ApiRefusal> for UnreadableSubject {
    fn from(refusal: ApiRefusal) -> Self {
        Self::Refused(refusal.detail)
    }
}

impl DurableConsumer {
    /// Looks it up, and changes nothing. The inner error says why the subject cannot be read.
    pub(crate) async fn find(
        nats: &NatsConnection,
        subject: &str,
    ) -> Result<Result<Self, UnreadableSubject>, LinkFault> {
        let stream = match &nats.settings.options.stream {
            Some(stream) => stream.clone(),
            None => match only(nats.streams(subject).await?, subject) {
                Ok(stream) => stream,
                Err(why) => return Ok(Err(why)),
            },
        };
        let name = name(&nats.settings, subject);
        let path = format!("CONSUMER.INFO.{stream}.{name}");
        let info = match nats.request::<Info>(&path, &json!({})).await? {
            Ok(info) => Some(info),
            Err(refusal) if refusal.code == Some(ErrorCode::CONSUMER_NOT_FOUND) => None,
            Err(refusal) => return Ok(Err(refusal.into())),
        };
        if info.is_none()
            && nats.settings.options.stream.is_some()
            && lacks(nats, &stream, subject).await?
        {
            return Ok(Err(UnreadableSubject::NotInStream {
                stream,
                subject: subject.to_owned(),
            }));
        }
        // The server must not give up a message (I19), must wait for each one (I07), and must send all of it.
        if info.as_ref().is_some_and(|Info { config, .. }| {
            config.max_deliver > 0
                || config.ack_policy != AckPolicy::Explicit
                || config.headers_only
                || config.max_bytes > 0
        }) {
            return Ok(Err(UnreadableSubject::UnsafeConsumer(name)));
        }
        Ok(Ok(Self {
            stream,
            name,
            subject: subject.to_owned(),
            info,
        }))
    }

    /// Creates the consumer. With `from_beginning`, the setting `start` does not count.
    pub(crate) async fn create(
        &self,
        nats: &NatsConnection,
        from_beginning: bool,
    ) -> Result<Result<Info, UnreadableSubject>, LinkFault> {
        let Self {
            stream,
            name,
            subject,
            ..
        } = self;
        let options = &nats.settings.options;
        let config = Config {
            durable_name: Some(name.clone()),
            deliver_policy: match options.consumer.start {
                StartPosition::Latest if !from_beginning => DeliverPolicy::New,
                _ => DeliverPolicy::All,
            },
            ack_policy: AckPolicy::Explicit,
            ack_wait: options.ack_wait,
            max_deliver: -1,
            // Each replica asks only for as many messages as it has room for.
            max_ack_pending: -1,
            filter_subject: subject.clone(),
            ..Config::default()
        };
        let path = format!("CONSUMER.CREATE.{stream}.{name}.{subject}");
        let body = json!({ "stream_name": stream, "config": config });
        let created = nats.request(&path, &body).await?;
        Ok(created.map_err(UnreadableSubject::from))
    }
}

/// Whether `stream` certainly gets no message of `subject`. Newer servers accept a consumer for it anyway.
async fn lacks(nats: &NatsConnection, stream: &str, subject: &str) -> Result<bool, LinkFault> {
    let streams = nats.streams(subject).await?;
    if !streams.is_ok_and(|names| names.iter().all(|name| name != stream)) {
        return Ok(false);
    }
    let path = format!("STREAM.INFO.{stream}");
    let info = nats.request::<Value>(&path, &json!({})).await?;
    let other_inputs = [
        "/config/mirror",
        "/config/sources",
        "/config/subject_transform",
    ];
    Ok(info.is_ok_and(|info| other_inputs.iter().all(|it| info.pointer(it).is_none())))
}

fn only(
    streams: Result<Vec<String>, ApiRefusal>,
    subject: &str,
) -> Result<String, UnreadableSubject> {
    let subject = subject.to_owned();
    match <[_; 1]>::try_from(streams?) {
        Ok([stream]) => Ok(stream),
        Err(streams) if streams.is_empty() => Err(UnreadableSubject::NoStream(subject)),
        Err(streams) => Err(UnreadableSubject::SeveralStreams { subject, streams }),
    }
}

/// The group and a checksum of the subject. Consumers at servers have these names, so they must never change.
fn name(settings: &NatsSettings, subject: &str) -> String {
    let group = settings.options.consumer.name(settings);
    let checksum = crc32c::crc32c(format!("{group} {subject}").as_bytes());
    format!("{}_{checksum:08x}", group.replace(is_unfit_for_name, "_"))
}
