//! Sessions at the tested broker.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    AdmissionError, Answer, Backoff, Message, Name, QoS, Sink, Source, SourceState, Subscription,
    SystemClock, Topic, TopicFilter,
};
use bridge_transport::{
    Address, Brokers, Endpoint, MqttReader, MqttWriter, Protocol, SessionConfig, WriterIdentity,
};

/// How long a test waits for something that has to happen.
pub(crate) const DEADLINE: Duration = Duration::from_secs(30);

/// The tested broker, and the protocol to use.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Place {
    pub(crate) port: u16,
    pub(crate) protocol: Protocol,
}

impl Place {
    fn config(self, client_id: &str) -> SessionConfig {
        let address = Address {
            host: "127.0.0.1".to_owned(),
            port: self.port,
        };
        let ms = Duration::from_millis;
        SessionConfig {
            protocol: self.protocol,
            answer_timeout: Duration::from_secs(8),
            backoff: Backoff::try_new(ms(20), ms(200)).unwrap(),
            ..SessionConfig::new(
                Name::parse("there").unwrap(),
                Brokers::one(Endpoint::tcp(address)),
                client_id,
            )
        }
    }

    pub(crate) async fn writer(self, client_id: &str) -> MqttWriter {
        let config = self.config(client_id);
        let clock = Arc::new(SystemClock::new());
        let writer = MqttWriter::start(config, WriterIdentity::ClientId, clock);
        up(&writer).await;
        writer
    }

    /// A reader that is subscribed with QoS 2.
    pub(crate) async fn reader(self, client_id: &str, filters: &[&str]) -> MqttReader {
        let filters = filters.iter().map(|filter| Subscription {
            filter: TopicFilter::parse(filter).unwrap(),
            qos: QoS::ExactlyOnce,
            no_local: false,
        });
        let clock = Arc::new(SystemClock::new());
        let reader = MqttReader::start(self.config(client_id), filters.collect::<Vec<_>>(), clock);
        within("the reader is subscribed", async {
            let mut state = reader.state();
            while state != SourceState::Subscribed {
                state = reader.state_changed(state).await;
            }
        })
        .await;
        reader
    }
}

pub(crate) async fn up(writer: &MqttWriter) {
    within("the link comes up", async {
        let mut link = writer.link();
        while !link.is_up() {
            link = writer.changed(link).await;
        }
    })
    .await;
}

pub(crate) async fn within<T>(what: &str, future: impl Future<Output = T>) -> T {
    tokio::time::timeout(DEADLINE, future)
        .await
        .unwrap_or_else(|_| panic!("{what}: not within {DEADLINE:?}"))
}

pub(crate) fn message(topic: &str, payload: impl Into<Vec<u8>>, qos: QoS) -> Message {
    let mut message = Message::new(Topic::parse(topic).unwrap(), payload.into());
    message.qos = qos;
    message
}

/// Publishes a message as soon as there is a connection, and returns the answer.
pub(crate) async fn publish(writer: &MqttWriter, message: Message) -> Answer {
    within("the message is answered", async {
        loop {
            match writer.publish(message.clone().into()).await {
                Ok(admitted) => return admitted.await,
                Err(AdmissionError::LinkDown) => up(writer).await,
                Err(why) => panic!("refused: {why:?}"),
            }
        }
    })
    .await
}

/// Publishes a message. It must be accepted.
pub(crate) async fn deliver(writer: &MqttWriter, message: Message) {
    let answer = publish(writer, message).await;
    let accepted = matches!(&answer, Answer::Answered { code, .. } if !code.is_refusal());
    assert!(accepted, "{answer:?}");
}

/// Receives and acknowledges the next message.
pub(crate) async fn take(reader: &MqttReader) -> Message {
    let delivery = within("a message comes", reader.next()).await;
    let delivery = delivery.expect("the reader is open");
    delivery.acknowledge.settled();
    delivery.message
}
