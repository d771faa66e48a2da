//! Finds the streams of a filter, and finds or creates its durable consumer at each.

use async_nats::jetstream::ErrorCode;
use async_nats::jetstream::consumer::{AckPolicy, Config, DeliverPolicy, Info};
use bridge_transport_kit::LinkFault;
use serde_json::json;

use crate::NatsSettings;
use crate::connection::{ApiRefusal, NatsConnection};
use crate::mapping::is_unfit_for_name;
use crate::position::StreamInfo;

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
        "the consumer is gone, and the server does not tell the state of the stream `{0}` at present"
    )]
    UnknownState(String),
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
        stream: &str,
        subject: &str,
    ) -> Result<Result<Self, UnreadableSubject>, LinkFault> {
        let stream = stream.to_owned();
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

    /// Creates the consumer.
    pub(crate) async fn create(
        &self,
        nats: &NatsConnection,
        deliver_policy: DeliverPolicy,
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
            deliver_policy,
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
    let info = stream_info(nats, stream).await?;
    Ok(info.is_ok_and(|info| !info.has_other_inputs()))
}

pub(crate) async fn stream_info(
    nats: &NatsConnection,
    stream: &str,
) -> Result<Result<StreamInfo, ApiRefusal>, LinkFault> {
    let path = format!("STREAM.INFO.{stream}");
    nats.request(&path, &json!({})).await
}

/// The sorted names of the streams that are read for `subject`.
pub(crate) async fn streams(
    nats: &NatsConnection,
    subject: &str,
) -> Result<Result<Vec<String>, ApiRefusal>, LinkFault> {
    if let Some(stream) = &nats.settings.options.stream {
        return Ok(Ok(vec![stream.clone()]));
    }
    // These streams have only subjects that begin with `$`, which a wildcard of MQTT does not match.
    let is_hidden = |name: &String| {
        subject.starts_with(['*', '>'])
            && ["KV_", "OBJ_", "$"].iter().any(|it| name.starts_with(it))
    };
    Ok(nats.streams(subject).await?.map(|mut names| {
        names.retain(|name| !is_hidden(name));
        names.sort_unstable();
        names
    }))
}

/// The group and a checksum of the subject. Consumers at servers have these names, so they must never change.
fn name(settings: &NatsSettings, subject: &str) -> String {
    let group = settings.options.consumer.name(settings);
    let checksum = crc32c::crc32c(format!("{group} {subject}").as_bytes());
    format!("{}_{checksum:08x}", group.replace(is_unfit_for_name, "_"))
}
