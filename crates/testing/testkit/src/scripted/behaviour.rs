//! The default behaviour of a broker, in which a test can change single answers.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use super::connection::{BrokerConnection, ReceivedPublish};
use crate::codec::{
    RawAckKind, RawConnAck, RawDisconnect, RawPacket, RawProperty, RawPublish, RawSubAck,
    RawSubscribe,
};

/// The answer to a PUBLISH.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PublishReply {
    /// The normal answer with success.
    Accept,
    /// The normal answer with this reason code. MQTT 3.1.1 has no reason codes, so the message is
    /// accepted there.
    Code(u8),
    /// No answer.
    Silence,
    /// These raw bytes.
    Bytes(Vec<u8>),
    /// This packet.
    Packet(Box<RawPacket>),
    /// DISCONNECT with this code, and then the end of the connection. With MQTT 3.1.1, the
    /// connection ends without DISCONNECT.
    Disconnect(u8),
    /// The connection is closed.
    Close,
}

type ConnectAnswer = dyn Fn(usize) -> RawConnAck + Send + Sync;
type PublishAnswer = dyn Fn(&ReceivedPublish) -> PublishReply + Send + Sync;
type SubscribeAnswer = dyn Fn(&str) -> u8 + Send + Sync;

/// The behaviour of a broker. By default, it accepts clients, subscriptions and messages, and
/// answers PINGREQ. It does not forward messages.
#[derive(Clone)]
#[must_use = "a behaviour is for `ScriptedBroker::behaving` or `BrokerConnection::behave`"]
pub struct Behaviour {
    connack: Arc<ConnectAnswer>,
    reply: Arc<PublishAnswer>,
    suback: Option<Arc<SubscribeAnswer>>,
    after_subscribe: Vec<RawPublish>,
    leave: Option<(Duration, RawDisconnect)>,
    pings: bool,
    takeover: bool,
}

impl Default for Behaviour {
    fn default() -> Self {
        Self::new()
    }
}

impl Behaviour {
    /// A behaviour that accepts everything.
    pub fn new() -> Self {
        Self {
            connack: Arc::new(|_| RawConnAck::default()),
            reply: Arc::new(|_| PublishReply::Accept),
            suback: None,
            after_subscribe: Vec::new(),
            leave: None,
            pings: true,
            takeover: false,
        }
    }

    /// Sends these properties in CONNACK.
    pub fn connack(self, properties: impl Into<Vec<RawProperty>>) -> Self {
        let properties = properties.into();
        self.connacks(move |_| RawConnAck {
            properties: properties.clone(),
            ..RawConnAck::default()
        })
    }

    /// Answers the CONNECT of each connection with the result of `answer`. Connections are numbered
    /// from 0.
    pub fn connacks(
        mut self,
        answer: impl Fn(usize) -> RawConnAck + Send + Sync + 'static,
    ) -> Self {
        self.connack = Arc::new(answer);
        self
    }

    /// Answers each PUBLISH with the result of `reply`.
    pub fn reply(
        mut self,
        reply: impl Fn(&ReceivedPublish) -> PublishReply + Send + Sync + 'static,
    ) -> Self {
        self.reply = Arc::new(reply);
        self
    }

    /// Answers each topic filter of a SUBSCRIBE with the code from `answer`, instead of the
    /// requested QoS.
    pub fn suback(mut self, answer: impl Fn(&str) -> u8 + Send + Sync + 'static) -> Self {
        self.suback = Some(Arc::new(answer));
        self
    }

    /// Sends these messages after each SUBACK. Messages above QoS 0 need a packet identifier.
    pub fn after_subscribe(mut self, messages: impl Into<Vec<RawPublish>>) -> Self {
        self.after_subscribe = messages.into();
        self
    }

    /// Sends `disconnect` to each client and closes the connection, `delay` after its CONNACK.
    pub fn leave_after(mut self, delay: Duration, disconnect: RawDisconnect) -> Self {
        self.leave = Some((delay, disconnect));
        self
    }

    /// When a client connects with a client id that is in use, closes the older connection with the
    /// code 0x8E. With MQTT 3.1.1, it is closed without DISCONNECT.
    pub fn takeover(mut self) -> Self {
        self.takeover = true;
        self
    }

    /// Does not answer PINGREQ.
    pub fn without_pings(mut self) -> Self {
        self.pings = false;
        self
    }
}

impl fmt::Debug for Behaviour {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Behaviour").finish_non_exhaustive()
    }
}

impl BrokerConnection {
    /// Serves the connection with `behaviour` until it ends. A script may do other steps before.
    pub async fn behave(&mut self, behaviour: &Behaviour) {
        let mut leave = None;
        loop {
            let packet = tokio::select! {
                packet = self.read_packet() => packet,
                disconnect = until(leave.as_ref()) => {
                    self.disconnect_with(disconnect).await;
                    return;
                }
            };
            let Some(packet) = packet else { return };
            let connect = matches!(packet, RawPacket::Connect(_));
            if !self.serve(behaviour, packet).await {
                return;
            }
            if connect && let Some((delay, disconnect)) = &behaviour.leave {
                leave = Some((Instant::now() + *delay, disconnect.clone()));
            }
        }
    }

    /// Answers one packet. Returns false if the connection has to end.
    async fn serve(&self, behaviour: &Behaviour, packet: RawPacket) -> bool {
        match packet {
            RawPacket::Connect(connect) => {
                if behaviour.takeover {
                    self.take_over(&connect.client_id).await;
                }
                let answer = (behaviour.connack)(self.number());
                let refused = answer.code != 0;
                self.send_packet(&RawPacket::ConnAck(answer)).await;
                return !refused;
            }
            RawPacket::Publish(publish) => {
                let received = self.latest_publish(publish);
                let reply = (behaviour.reply)(&received);
                let RawPublish { qos, id, .. } = received.publish;
                let answer = match qos {
                    0 => None,
                    1 => Some((RawAckKind::PubAck, id)),
                    _ => Some((RawAckKind::PubRec, id)),
                };
                return self.answer(answer, reply).await;
            }
            RawPacket::Ack(ack) => match ack.kind {
                RawAckKind::PubRel => self.ack(RawAckKind::PubComp, ack.id, 0).await,
                RawAckKind::PubRec if ack.code < 0x80 => {
                    self.ack(RawAckKind::PubRel, ack.id, 0).await;
                }
                _ => {}
            },
            RawPacket::Subscribe(subscribe) => self.grant(behaviour, &subscribe).await,
            RawPacket::Unsubscribe(unsubscribe) => {
                self.send_packet(&RawPacket::UnsubAck(RawSubAck {
                    id: unsubscribe.id,
                    properties: Vec::new(),
                    codes: vec![0; unsubscribe.filters.len()],
                }))
                .await;
            }
            RawPacket::PingReq => {
                if behaviour.pings {
                    self.send_packet(&RawPacket::PingResp).await;
                }
            }
            RawPacket::Disconnect(_) => return false,
            other @ (RawPacket::ConnAck(_)
            | RawPacket::SubAck(_)
            | RawPacket::UnsubAck(_)
            | RawPacket::PingResp
            | RawPacket::Auth(_)) => panic!("no client sends {other:?}"),
        }
        true
    }

    async fn grant(&self, behaviour: &Behaviour, subscribe: &RawSubscribe) {
        let codes: Vec<u8> = subscribe
            .filters
            .iter()
            .map(|(filter, options)| match &behaviour.suback {
                Some(answer) => answer(filter),
                None => options & 0x03,
            })
            .collect();
        self.suback(subscribe.id, &codes).await;
        for message in &behaviour.after_subscribe {
            self.publish(message.clone()).await;
        }
    }

    /// Sends `reply`. `usual` is the kind and the identifier of the normal answer. Returns false if
    /// the connection has to end.
    async fn answer(&self, usual: Option<(RawAckKind, u16)>, reply: PublishReply) -> bool {
        let code = match reply {
            PublishReply::Accept => 0,
            PublishReply::Code(code) => code,
            PublishReply::Silence => return true,
            PublishReply::Bytes(bytes) => {
                self.send(&bytes).await;
                return true;
            }
            PublishReply::Packet(packet) => {
                self.send_packet(&packet).await;
                return true;
            }
            PublishReply::Disconnect(code) => {
                self.disconnect(code).await;
                return false;
            }
            PublishReply::Close => return false,
        };
        if let Some((kind, id)) = usual {
            self.ack(kind, id, code).await;
        }
        true
    }
}

/// Waits until it is time to disconnect, and returns the packet for it.
async fn until(leave: Option<&(Instant, RawDisconnect)>) -> RawDisconnect {
    match leave {
        Some((at, disconnect)) => {
            sleep_until(*at).await;
            disconnect.clone()
        }
        None => std::future::pending().await,
    }
}
