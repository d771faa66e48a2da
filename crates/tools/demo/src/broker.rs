//! An MQTT 5 broker inside this process, as small as the demo needs it: QoS 0 and 1, everything in
//! memory, nothing kept for clients that are away. Its packets are those of the demo's client
//! library, not the bridge's own.

use std::net::Ipv4Addr;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use bridge_core::{Topic, TopicFilter};
use bytes::BytesMut;
use parking_lot::Mutex;
use rumqttc::mqttbytes::Error;
use rumqttc::{
    ConnAck, ConnAckProperties, Connect, ConnectReturnCode, Packet, PubAck, PubAckReason, Publish,
    QoS, SubAck, Subscribe, SubscribeReasonCode, UnsubAck, UnsubAckReason, Unsubscribe,
};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::{JoinHandle, JoinSet};

/// How many messages a client takes at once if it does not say it, MQTT 5 §3.1.2.11.3.
const RECEIVE_MAXIMUM: u16 = u16::MAX;

/// How many messages may wait for a client. The demo sends far fewer.
const WAITING: usize = 100_000;

/// A running broker on a free port of 127.0.0.1.
pub(crate) struct DemoBroker {
    port: u16,
    denied: DeniedTopic,
    running: JoinHandle<()>,
}

impl DemoBroker {
    /// Starts a broker that lets everyone do everything, except to publish to `denied`: that is
    /// answered with 0x87, not authorized.
    pub(crate) async fn start(denied: Option<&'static str>) -> anyhow::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
            .await
            .context("cannot open a port for an embedded broker")?;
        let port = listener.local_addr()?.port();
        let subscriptions = Arc::default();
        let denied = Arc::new(Mutex::new(denied));
        let running = tokio::spawn(accept(listener, denied.clone(), subscriptions));
        Ok(Self {
            port,
            denied,
            running,
        })
    }

    /// Allows the denied topic from now on, also on open connections.
    pub(crate) fn allow_all(&self) {
        *self.denied.lock() = None;
    }

    /// The port it listens on.
    pub(crate) const fn port(&self) -> u16 {
        self.port
    }

    /// Closes the port, and every connection soon after.
    pub(crate) async fn stop(self) {
        self.running.abort();
        // The task owns the port.
        let _ = self.running.await;
    }
}

/// A topic filter, and the connection that its messages go to.
struct ClientSubscription {
    filter: TopicFilter,
    messages: mpsc::Sender<Publish>,
}

/// The access rule of the broker.
type DeniedTopic = Arc<Mutex<Option<&'static str>>>;
type Subscriptions = Arc<Mutex<Vec<ClientSubscription>>>;

/// Serves every connection, until the task is aborted.
async fn accept(listener: TcpListener, denied: DeniedTopic, all: Subscriptions) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => if let Ok((stream, _)) = accepted {
                connections.spawn(serve(stream, denied.clone(), all.clone()));
            },
            // A client that makes an error loses its connection, and notices that itself.
            Some(_) = connections.join_next() => (),
        }
    }
}

/// Serves one connection to its end.
async fn serve(
    mut stream: TcpStream,
    denied: DeniedTopic,
    subscriptions: Subscriptions,
) -> anyhow::Result<()> {
    stream.set_nodelay(true)?;
    let (to_here, mut messages) = mpsc::channel(WAITING);
    let mut client = ConnectedClient {
        denied,
        subscriptions,
        to_here,
        receive_maximum: RECEIVE_MAXIMUM,
        unanswered: 0,
        last_id: 0,
    };
    let (mut input, mut output) = (BytesMut::new(), BytesMut::new());
    loop {
        tokio::select! {
            read = stream.read_buf(&mut input) => {
                if read? == 0 {
                    return Ok(());
                }
                loop {
                    match Packet::read(&mut input, None) {
                        Ok(packet) => if let Some(answer) = client.answer(packet)? {
                            answer.write(&mut output, None)?;
                        },
                        Err(Error::InsufficientBytes(_)) => break,
                        Err(error) => return Err(error.into()),
                    }
                }
            }
            Some(message) = messages.recv(), if client.unanswered < client.receive_maximum => {
                Packet::Publish(client.numbered(message)).write(&mut output, None)?;
            }
        }
        stream.write_all_buf(&mut output).await?;
    }
}

/// What the broker knows of a connected client.
struct ConnectedClient {
    denied: DeniedTopic,
    subscriptions: Subscriptions,
    to_here: mpsc::Sender<Publish>,
    receive_maximum: u16,
    /// How many messages of QoS 1 it was sent and has not acknowledged.
    unanswered: u16,
    last_id: u16,
}

impl ConnectedClient {
    fn answer(&mut self, packet: Packet) -> anyhow::Result<Option<Packet>> {
        Ok(match packet {
            Packet::Connect(connect, _, _) => Some(self.welcome(&connect)),
            Packet::Publish(publish) => self.publish(&publish)?,
            Packet::PubAck(_) => {
                self.unanswered = self.unanswered.saturating_sub(1);
                None
            }
            Packet::Subscribe(subscribe) => Some(self.subscribe(subscribe)?),
            Packet::Unsubscribe(unsubscribe) => Some(self.unsubscribe(&unsubscribe)),
            Packet::PingReq => Some(Packet::PingResp),
            Packet::Disconnect(_) => None,
            other => bail!("this broker does not know {:?}", other.packet_type()),
        })
    }

    fn welcome(&mut self, connect: &Connect) -> Packet {
        let asked = connect.properties.as_ref();
        self.receive_maximum = asked
            .and_then(|properties| properties.receive_maximum)
            .unwrap_or(RECEIVE_MAXIMUM);
        Packet::ConnAck(ConnAck {
            session_present: false,
            code: ConnectReturnCode::Success,
            properties: Some(ConnAckProperties {
                session_expiry_interval: Some(0),
                receive_max: None,
                max_qos: Some(1),
                retain_available: Some(0),
                max_packet_size: None,
                assigned_client_identifier: None,
                topic_alias_max: None,
                reason_string: None,
                user_properties: Vec::new(),
                wildcard_subscription_available: None,
                subscription_identifiers_available: Some(0),
                shared_subscription_available: Some(0),
                server_keep_alive: None,
                response_information: None,
                server_reference: None,
                authentication_method: None,
                authentication_data: None,
            }),
        })
    }

    fn publish(&self, publish: &Publish) -> anyhow::Result<Option<Packet>> {
        let topic = Topic::parse(std::str::from_utf8(&publish.topic)?)?;
        let (id, qos) = (publish.pkid, publish.qos);
        let denied = *self.denied.lock();
        let allowed = denied != Some(topic.as_str());
        if allowed {
            // A subscription ends with its connection, or when the client is far too slow.
            self.subscriptions().retain(|one| {
                !one.filter.matches(&topic) || one.messages.try_send(publish.clone()).is_ok()
            });
        }
        let reason = if allowed {
            PubAckReason::Success
        } else {
            PubAckReason::NotAuthorized
        };
        Ok((qos == QoS::AtLeastOnce).then_some(Packet::PubAck(PubAck {
            pkid: id,
            reason,
            properties: None,
        })))
    }

    fn subscribe(&self, subscribe: Subscribe) -> anyhow::Result<Packet> {
        let mut return_codes = Vec::new();
        for asked in subscribe.filters {
            self.subscriptions().push(ClientSubscription {
                filter: TopicFilter::parse(&asked.path)?,
                messages: self.to_here.clone(),
            });
            return_codes.push(SubscribeReasonCode::Success(QoS::AtLeastOnce));
        }
        Ok(Packet::SubAck(SubAck {
            pkid: subscribe.pkid,
            return_codes,
            properties: None,
        }))
    }

    fn unsubscribe(&self, unsubscribe: &Unsubscribe) -> Packet {
        self.subscriptions().retain(|one| {
            !one.messages.same_channel(&self.to_here)
                || !unsubscribe
                    .filters
                    .iter()
                    .any(|filter| filter == one.filter.as_str())
        });
        Packet::UnsubAck(UnsubAck {
            pkid: unsubscribe.pkid,
            reasons: vec![UnsubAckReason::Success; unsubscribe.filters.len()],
            properties: None,
        })
    }

    /// The message as it is sent to this client.
    fn numbered(&mut self, mut message: Publish) -> Publish {
        if message.qos == QoS::AtLeastOnce {
            self.unanswered += 1;
            self.last_id = self.last_id.checked_add(1).unwrap_or(1);
            message.pkid = self.last_id;
        }
        message.dup = false;
        message
    }

    fn subscriptions(&self) -> parking_lot::MutexGuard<'_, Vec<ClientSubscription>> {
        self.subscriptions.lock()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    use crate::client::DemoClient;

    #[tokio::test]
    async fn a_denied_topic_is_refused_and_the_connection_goes_on() {
        let broker = DemoBroker::start(Some("secret")).await.unwrap();
        let client = DemoClient::start("test", broker.port(), |_| ());
        let refused = client.publish("secret", "1").await.unwrap_err();
        assert!(
            format!("{refused:#}").contains("NotAuthorized"),
            "{refused:#}"
        );
        client.publish("secret/not", "2").await.unwrap();
        broker.allow_all();
        client.publish("secret", "3").await.unwrap();
        client.stop().await.unwrap();
        broker.stop().await;
    }

    #[tokio::test]
    async fn a_subscriber_gets_its_messages_in_order() {
        const MESSAGES: u32 = 1000;
        let broker = DemoBroker::start(None).await.unwrap();
        let (arrived, mut arrivals) = mpsc::channel(MESSAGES as usize);
        let subscriber = DemoClient::start("subscriber", broker.port(), move |message| {
            // Nobody listens when the test has failed.
            let _ = arrived.try_send(message.payload);
        });
        subscriber.subscribe("a/#").await.unwrap();
        let publisher = DemoClient::start("publisher", broker.port(), |_| ());
        for number in 0..MESSAGES {
            publisher.publish("b", "not this").await.unwrap();
            publisher.publish("a/b", number.to_string()).await.unwrap();
        }
        for number in 0..MESSAGES {
            assert_eq!(arrivals.recv().await.unwrap(), number.to_string());
        }
        broker.stop().await;
    }

    #[tokio::test]
    async fn a_stopped_broker_listens_no_more() {
        let broker = DemoBroker::start(None).await.unwrap();
        let address = (Ipv4Addr::LOCALHOST, broker.port());
        TcpStream::connect(address).await.unwrap();
        broker.stop().await;
        assert!(TcpStream::connect(address).await.is_err());
    }
}
