//! Helpers for the tests of this crate.
#![allow(
    clippy::async_yields_async,
    reason = "an admitted message is a future of its answer"
)]

use std::num::NonZeroU16;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    AdmissionError, Answer, AnswerFuture, Backoff, Clock, Delivery, LinkState, Message, Name, QoS,
    ReasonCode, Sink, Source, SourceState, Subscription, SystemClock, Topic, TopicFilter,
};
use bridge_testkit::{ClientOptions, Mosquitto, RawPublish, wait_until};
use bridge_transport::{
    Address, Brokers, Endpoint, MqttReader, MqttWriter, SessionConfig, WriterIdentity,
};

/// The time limit for each step. After it, a test fails.
pub(crate) const DEADLINE: Duration = Duration::from_secs(30);

/// The address of a port of this machine.
pub(crate) fn tcp(port: u16) -> Endpoint {
    Endpoint::tcp(Address {
        host: "127.0.0.1".to_owned(),
        port,
    })
}

/// A session with short delays between retries.
pub(crate) fn session(brokers: Brokers, client_id: &str) -> SessionConfig {
    SessionConfig {
        connect_timeout: Duration::from_secs(5),
        backoff: Backoff::try_new(Duration::from_millis(20), Duration::from_millis(200)).unwrap(),
        receive_maximum: NonZeroU16::new(100).unwrap(),
        ..SessionConfig::new(Name::parse("plant").unwrap(), brokers, client_id)
    }
}

/// A session to a port of this machine, with short delays and time limits.
pub(crate) fn config(port: u16, client_id: &str) -> SessionConfig {
    SessionConfig {
        answer_timeout: Duration::from_secs(10),
        write_timeout: Duration::from_secs(5),
        ..session(Brokers::one(tcp(port)), client_id)
    }
}

pub(crate) fn clock() -> Arc<dyn Clock> {
    Arc::new(SystemClock::new())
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

/// Waits until a broker has read this many DISCONNECT packets of a client, and so everything that
/// was sent before. Until then, a new connection of the client would make the broker drop the
/// unread bytes.
pub(crate) async fn gone(broker: &Mosquitto, client_id: &str, times: usize) {
    let line = format!("Client {client_id} disconnected.");
    wait_until("the client is gone", DEADLINE, || {
        broker.log().matches(&line).count() >= times
    })
    .await;
}

/// The messages that the broker has kept for a client that is no longer connected.
pub(crate) async fn kept_for(broker: &Mosquitto, client_id: &str) -> Vec<RawPublish> {
    let mut after = ClientOptions::new(client_id)
        .resumed(Duration::from_secs(60))
        .connect(broker.port())
        .await
        .unwrap();
    after
        .collect_until_quiet(Duration::from_millis(300))
        .await
        .unwrap()
}

/// Publishes as soon as the link is up.
pub(crate) async fn admit(writer: &MqttWriter, message: Message) -> AnswerFuture {
    within("the message is admitted", async {
        loop {
            match writer.publish(message.clone().into()).await {
                Ok(admitted) => return admitted,
                Err(AdmissionError::LinkDown) => {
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

/// Whether the client `r` has ended another subscription than those that fetch retained values.
pub(crate) fn has_unsubscribed(broker: &bridge_testkit::Mosquitto) -> bool {
    let log = broker.log();
    let fetches = log.matches("/# (QoS 0)").count();
    log.matches("Received UNSUBSCRIBE from r").count() > fetches
}
