//! The world of these tests: Tokio's paused clock, and scripted brokers in memory.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Answer, Answers, Message, Publication, Sink as _, Unanswered};
use bridge_core::{BoxFuture, Clock};
use bridge_testkit::{Behaviour, MemoryStream, RawPacket, RawPublish, ScriptedBroker, TokioClock};
use bridge_transport::MqttWriter;
use bridge_transport::{BrokerAddress, Dialer, Duplex, Network};

/// Connects to ports in memory, and never to a real one.
#[derive(Debug)]
struct MemoryDialer;

impl Dialer for MemoryDialer {
    fn dial(&self, place: &BrokerAddress) -> BoxFuture<'_, io::Result<Box<dyn Duplex>>> {
        let BrokerAddress::Tcp(address) = place else {
            panic!("there is no Unix socket in memory");
        };
        let port = address.port;
        Box::pin(async move { Ok(Box::new(MemoryStream::connect(port)?) as Box<dyn Duplex>) })
    }
}

pub(crate) fn network() -> Network {
    Network::Embedded(Arc::new(MemoryDialer))
}

pub(crate) fn clock() -> Arc<dyn Clock> {
    Arc::new(TokioClock::new())
}

/// A broker that serves every connection with `behaviour`.
pub(crate) fn behaving(behaviour: Behaviour) -> ScriptedBroker {
    ScriptedBroker::behaving_in_memory(behaviour)
}

/// A broker that accepts everything.
pub(crate) fn accepting() -> ScriptedBroker {
    behaving(Behaviour::new())
}

/// Sends `messages` to every client, and lets the clients read as much as they want. The broker needs
/// a proxy in front of it, which holds the rest like the queue of a real broker.
pub(crate) async fn flood(broker: &ScriptedBroker, messages: impl IntoIterator<Item = RawPublish>) {
    for (message, id) in messages.into_iter().zip(1..) {
        let packet = RawPacket::Publish(message.id(id));
        broker.send_packet_to_all(&packet).await;
    }
    idle().await;
}

/// Completes when no task can do anything more without time passing.
pub(crate) async fn idle() {
    tokio::time::sleep(Duration::from_millis(1)).await;
}

/// Gives all messages to the writer in one call, and returns their answers. A message that still waits for
/// the line when the connection ends counts as never sent.
pub(crate) async fn send_all(writer: &MqttWriter, messages: Vec<Message>) -> Vec<Answer> {
    let (mut answers, count) = (Answers::default(), messages.len());
    let run = messages
        .into_iter()
        .enumerate()
        .map(|(tag, message)| Publication {
            outgoing: message.into(),
            reply: answers.reply(tag),
        });
    writer.send(run.collect()).await;
    let mut all = BTreeMap::new();
    while all.len() < count {
        poll_fn(|cx| answers.poll_ready(cx)).await;
        all.extend(answers.take());
    }
    let never = Answer::Unanswered(Unanswered::NeverSent);
    all.into_values()
        .map(|it| it.unwrap_or(never.clone()))
        .collect()
}
