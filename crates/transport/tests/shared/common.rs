//! Helpers for the tests of sessions. Each test program has its own `world`, with the clock and the
//! network.
#![allow(
    clippy::async_yields_async,
    reason = "an admitted message is a future of its answer"
)]

use std::num::NonZeroU16;
use std::time::Duration;

use bridge_core::{
    AdmissionError, Answer, AnswerFuture, Backoff, Delivery, LinkState, Message, Name, QoS,
    ReasonCode, Sink, Source, SourceState, Subscription, Topic, TopicFilter,
};
use bridge_testkit::RawPublish;
use bridge_transport::{
    Address, Brokers, Endpoint, MqttReader, MqttWriter, Protocol, ReaderTuning, SessionConfig,
    SessionKind, SessionState, StatusTopic, WriterIdentity,
};

use crate::world::{clock, network};

/// The time limit for each step. After it, a test fails.
pub(crate) const DEADLINE: Duration = Duration::from_secs(30);

/// The address of a port of this machine.
pub(crate) fn tcp(port: u16) -> Endpoint {
    Endpoint::tcp(Address {
        host: "127.0.0.1".to_owned(),
        port,
    })
}

/// A session with the default time limits. Its back-off is short, so that many attempts fit into
/// [`DEADLINE`].
pub(crate) fn session(brokers: Brokers, client_id: &str) -> SessionConfig {
    SessionConfig {
        network: network(),
        backoff: Backoff::try_new(Duration::from_millis(20), Duration::from_millis(200)).unwrap(),
        receive_maximum: NonZeroU16::new(100).unwrap(),
        ..SessionConfig::new(Name::parse("plant").unwrap(), brokers, client_id)
    }
}

/// Such a session to one port.
pub(crate) fn config(port: u16, client_id: &str) -> SessionConfig {
    session(Brokers::one(tcp(port)), client_id)
}

pub(crate) fn writer(config: SessionConfig) -> MqttWriter {
    MqttWriter::start(config, WriterIdentity::ClientId, clock())
}

pub(crate) fn subscription(filter: &str, qos: QoS) -> Subscription {
    Subscription {
        filter: TopicFilter::parse(filter).unwrap(),
        qos,
        no_local: false,
    }
}

pub(crate) fn reader(config: SessionConfig, filter: &str) -> MqttReader {
    MqttReader::start(
        config,
        vec![subscription(filter, QoS::ExactlyOnce)],
        clock(),
    )
}

/// A message with this QoS.
pub(crate) fn message(topic: &str, payload: impl Into<Vec<u8>>, qos: QoS) -> Message {
    let mut message = Message::new(Topic::parse(topic).unwrap(), payload.into());
    message.qos = qos;
    message
}

/// Waits for `future`, at most for the time limit of all tests.
pub(crate) async fn within<T>(what: &str, future: impl Future<Output = T>) -> T {
    tokio::time::timeout(DEADLINE, future)
        .await
        .unwrap_or_else(|_| panic!("{what}: not within {DEADLINE:?}"))
}

/// Waits until the link is up, with a higher epoch than `after`.
pub(crate) async fn up(writer: &MqttWriter, after: u64) -> u64 {
    within("the link comes up", async {
        let mut link = writer.link();
        loop {
            match link {
                LinkState::Up { epoch, .. } if epoch > after => return epoch,
                seen => link = writer.changed(seen).await,
            }
        }
    })
    .await
}

pub(crate) async fn subscribed(reader: &MqttReader) {
    within("the reader is subscribed", async {
        let mut state = reader.state();
        while state != SourceState::Subscribed {
            state = reader.state_changed(state).await;
        }
    })
    .await;
}

/// Publishes as soon as the link is up.
pub(crate) async fn admit(writer: &MqttWriter, message: Message) -> AnswerFuture {
    within("the message is admitted", async {
        loop {
            match writer.publish(message.clone().into()).await {
                Ok(admitted) => return admitted,
                Err(AdmissionError::Unavailable) => {
                    up(writer, 0).await;
                }
                Err(why) => panic!("refused: {why:?}"),
            }
        }
    })
    .await
}

pub(crate) async fn publish(writer: &MqttWriter, message: Message) -> Answer {
    let admitted = admit(writer, message).await;
    within("the answer comes", admitted).await
}

/// The reason code of an answer.
pub(crate) fn code(answer: &Answer) -> ReasonCode {
    match answer {
        Answer::Answered { code, .. } => *code,
        other => panic!("no answer: {other:?}"),
    }
}

pub(crate) async fn next(reader: &MqttReader) -> Delivery {
    within("a message comes", reader.next())
        .await
        .unwrap_or_else(|| panic!("the reader is closed"))
}

/// Takes the next messages without settling them.
pub(crate) async fn receive(reader: &MqttReader, count: usize) -> Vec<Delivery> {
    let mut deliveries = Vec::new();
    for _ in 0..count {
        deliveries.push(next(reader).await);
    }
    deliveries
}

/// Takes and settles the next message.
pub(crate) async fn take(reader: &MqttReader) -> Message {
    let delivery = next(reader).await;
    delivery.acknowledge.settled();
    delivery.message
}

/// Such a session with MQTT 3.1.1.
pub(crate) fn config_311(port: u16, client_id: &str) -> SessionConfig {
    SessionConfig {
        protocol: Protocol::V311,
        ..config(port, client_id)
    }
}

/// A session that the broker does not keep.
pub(crate) fn ephemeral(port: u16) -> SessionConfig {
    SessionConfig {
        kind: SessionKind::Ephemeral,
        ..config(port, "r")
    }
}

/// Takes and settles all messages until the source is closed.
pub(crate) async fn take_the_rest(reader: &MqttReader) -> Vec<String> {
    let mut texts = Vec::new();
    while let Some(delivery) = within("it comes to an end", reader.next()).await {
        texts.push(String::from_utf8(delivery.message.payload.to_vec()).unwrap());
        delivery.acknowledge.settled();
    }
    texts
}

/// A session with a state that outlives its readers.
pub(crate) fn remembering(config: SessionConfig) -> (SessionConfig, SessionState) {
    (config, SessionState::default())
}

/// A reader with this state, which repeats refused requests soon.
pub(crate) fn reading(
    (config, state): (SessionConfig, SessionState),
    filters: &[&str],
) -> MqttReader {
    let filters = filters.iter();
    let subscriptions = filters.map(|filter| subscription(filter, QoS::AtLeastOnce));
    let short = Duration::from_millis(20);
    let tuning = ReaderTuning {
        resubscribe: Backoff::try_new(short, short).unwrap(),
        ..ReaderTuning::default()
    };
    let wanted = subscriptions.collect::<Vec<_>>().into();
    MqttReader::start_with_state(config, wanted, clock(), tuning, None, state)
}

/// The topic of [`with_status`].
pub(crate) const STATUS_TOPIC: &str = "status/plant-7";

/// Adds a birth message and a will.
pub(crate) fn with_status(mut config: SessionConfig) -> SessionConfig {
    config.status = Some(StatusTopic {
        topic: Topic::parse(STATUS_TOPIC).unwrap(),
        online: Some("online".to_owned()),
        offline: "offline".to_owned(),
    });
    config
}

/// A reader of the topic `in` and a writer on one connection, when both are ready.
pub(crate) async fn both(config: SessionConfig) -> (MqttReader, MqttWriter) {
    let reader = reader(config, "in");
    let writer = reader.writer(None);
    subscribed(&reader).await;
    up(&writer, 0).await;
    (reader, writer)
}

/// Whether the broker accepts a message.
pub(crate) async fn is_accepted(writer: &MqttWriter) -> bool {
    let answer = publish(writer, message("out", "x", QoS::AtLeastOnce)).await;
    !code(&answer).is_refusal()
}

/// Messages of 1 MiB, more than the inbox takes. Each begins with its number.
pub(crate) fn too_many_bytes() -> impl Iterator<Item = RawPublish> {
    (0..40).map(|number| RawPublish::new("in", vec![number; 1 << 20]))
}
