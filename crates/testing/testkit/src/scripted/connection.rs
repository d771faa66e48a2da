//! One connection from the view of its script.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::timeout;

use super::{OpenConnection, ScriptedBrokerShared};
use crate::codec::{
    ProtocolLevel, RawAck, RawAckKind, RawConnAck, RawConnect, RawDisconnect, RawPacket,
    RawProperty, RawPublish, RawSubAck, RawSubscribe,
};
use crate::frames::FrameReader;
use crate::mosquitto::DROP_COUNTER;
use crate::socket::SharedSocket;

/// How long a script waits for a packet that it expects.
const TIMEOUT: Duration = Duration::from_secs(20);

/// A received PUBLISH packet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReceivedPublish {
    /// The number of its connection, from 0.
    pub connection: usize,
    /// Its position among all PUBLISH packets that the broker has received, from 0.
    pub nth: usize,
    /// The packet.
    pub publish: RawPublish,
}

/// One connection of a [`ScriptedBroker`](super::ScriptedBroker). Dropping it closes the socket.
#[derive(Debug)]
pub struct BrokerConnection {
    number: usize,
    protocol: ProtocolLevel,
    reader: FrameReader<SharedSocket>,
    socket: SharedSocket,
    shared: Arc<ScriptedBrokerShared>,
}

impl BrokerConnection {
    pub(super) fn new(
        socket: SharedSocket,
        number: usize,
        shared: Arc<ScriptedBrokerShared>,
    ) -> Self {
        shared.sockets.lock().push(OpenConnection {
            number,
            socket: socket.clone(),
            protocol: ProtocolLevel::default(),
            client_id: None,
        });
        shared.open.fetch_add(1, Ordering::SeqCst);
        Self {
            number,
            protocol: ProtocolLevel::default(),
            reader: FrameReader::new(socket.clone()),
            socket,
            shared,
        }
    }

    /// The number of this connection, from 0.
    pub const fn number(&self) -> usize {
        self.number
    }

    /// Whether the broker has another open connection.
    pub(super) fn has_company(&self) -> bool {
        self.shared.open.load(Ordering::SeqCst) > 1
    }

    /// The version in the client's CONNECT.
    pub const fn protocol(&self) -> ProtocolLevel {
        self.protocol
    }

    /// The next packet; `None` if the client has closed or reset the connection. A request for Mosquitto's
    /// drop counter is granted and brings no value. The script does not see it, and it is not recorded.
    ///
    /// # Panics
    /// If the client sends an invalid packet.
    pub async fn read_packet(&mut self) -> Option<RawPacket> {
        loop {
            let granted = |id| RawSubAck {
                id,
                properties: Vec::new(),
                codes: vec![0],
            };
            let answer = match self.read_any_packet().await? {
                RawPacket::Subscribe(it)
                    if it.filters.iter().map(|it| &it.0).eq([DROP_COUNTER]) =>
                {
                    RawPacket::SubAck(granted(it.id))
                }
                RawPacket::Unsubscribe(it) if it.filters == [DROP_COUNTER] => {
                    RawPacket::UnsubAck(granted(it.id))
                }
                packet => {
                    self.record(&packet);
                    return Some(packet);
                }
            };
            self.send_packet(&answer).await;
        }
    }

    async fn read_any_packet(&mut self) -> Option<RawPacket> {
        let next = tokio::select! {
            next = self.reader.next() => next,
            () = self.socket.ended() => return None,
        };
        let frame = match next {
            Ok(frame) => frame?,
            Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                panic!("connection {}: {error}", self.number)
            }
            Err(_) => return None,
        };
        let packet = RawPacket::decode_as(frame, self.protocol)
            .unwrap_or_else(|error| panic!("connection {}: {error}", self.number));
        if let RawPacket::Connect(connect) = &packet {
            self.introduce(connect);
        }
        Some(packet)
    }

    /// The next packet.
    ///
    /// # Panics
    /// If the client closes the connection, or sends nothing for 20 s.
    pub async fn expect_packet(&mut self) -> RawPacket {
        let number = self.number;
        timeout(TIMEOUT, self.read_packet())
            .await
            .unwrap_or_else(|_| panic!("connection {number}: no packet within {TIMEOUT:?}"))
            .unwrap_or_else(|| panic!("connection {number}: closed instead of a packet"))
    }

    /// The next packet, which has to be CONNECT.
    ///
    /// # Panics
    /// If it is another packet.
    pub async fn expect_connect(&mut self) -> RawConnect {
        match self.expect_packet().await {
            RawPacket::Connect(connect) => connect,
            other => panic!("CONNECT was expected, not {other:?}"),
        }
    }

    /// The next packet, which has to be PUBLISH. PINGREQ packets before it are answered.
    ///
    /// # Panics
    /// If it is another packet.
    pub async fn expect_publish(&mut self) -> RawPublish {
        match self.expect_unless_ping().await {
            RawPacket::Publish(publish) => publish,
            other => panic!("PUBLISH was expected, not {other:?}"),
        }
    }

    /// The next packet, which has to be SUBSCRIBE. PINGREQ packets before it are answered.
    ///
    /// # Panics
    /// If it is another packet.
    pub async fn expect_subscribe(&mut self) -> RawSubscribe {
        match self.expect_unless_ping().await {
            RawPacket::Subscribe(subscribe) => subscribe,
            other => panic!("SUBSCRIBE was expected, not {other:?}"),
        }
    }

    /// The next packet, which has to be of this kind. PINGREQ packets before it are answered.
    ///
    /// # Panics
    /// If it is another packet.
    pub async fn expect_ack(&mut self, kind: RawAckKind) -> RawAck {
        match self.expect_unless_ping().await {
            RawPacket::Ack(ack) if ack.kind == kind => ack,
            other => panic!("{kind:?} was expected, not {other:?}"),
        }
    }

    async fn expect_unless_ping(&mut self) -> RawPacket {
        loop {
            match self.expect_packet().await {
                RawPacket::PingReq => self.send_packet(&RawPacket::PingResp).await,
                other => return other,
            }
        }
    }

    /// Waits until the client has closed or reset the connection. Packets until then are only
    /// recorded.
    pub async fn until_closed(&mut self) {
        while self.read_packet().await.is_some() {}
    }

    /// Sends raw bytes. If the client is gone, this is not an error.
    pub async fn send(&self, bytes: &[u8]) {
        let _ = self.try_send(bytes).await;
    }

    /// Sends raw bytes.
    ///
    /// # Errors
    ///
    /// Fails if the client has closed the connection.
    pub async fn try_send(&self, bytes: &[u8]) -> io::Result<()> {
        self.socket.write_all(bytes).await
    }

    /// Sends a packet.
    ///
    /// A script sends no subscription identifiers, so a CONNACK says that, unless it has this property.
    pub async fn send_packet(&self, packet: &RawPacket) {
        let mut packet = packet.clone();
        let is_declared = |it: &RawProperty| matches!(it, RawProperty::SubscriptionIdAvailable(_));
        if let RawPacket::ConnAck(connack) = &mut packet
            && connack.code == 0
            && !connack.properties.iter().any(is_declared)
        {
            connack
                .properties
                .push(RawProperty::SubscriptionIdAvailable(0));
        }
        self.send(&packet.encode_as(self.protocol)).await;
    }

    /// Accepts the client with these properties and without a session.
    pub async fn connack(&self, properties: &[RawProperty]) {
        self.send_packet(&RawPacket::ConnAck(RawConnAck {
            properties: properties.to_vec(),
            ..RawConnAck::default()
        }))
        .await;
    }

    /// Waits for CONNECT and accepts it with these properties.
    pub async fn accept(&mut self, properties: &[RawProperty]) -> RawConnect {
        let connect = self.expect_connect().await;
        self.connack(properties).await;
        connect
    }

    /// Answers a QoS 1 message.
    pub async fn puback(&self, id: u16, code: u8) {
        self.ack(RawAckKind::PubAck, id, code).await;
    }

    /// Answers a QoS 2 message.
    pub async fn pubrec(&self, id: u16, code: u8) {
        self.ack(RawAckKind::PubRec, id, code).await;
    }

    /// Completes a received QoS 2 message.
    pub async fn pubcomp(&self, id: u16, code: u8) {
        self.ack(RawAckKind::PubComp, id, code).await;
    }

    /// Sends PUBACK, PUBREC, PUBREL or PUBCOMP.
    pub async fn ack(&self, kind: RawAckKind, id: u16, code: u8) {
        self.send_packet(&RawPacket::Ack(RawAck::new(kind, id, code)))
            .await;
    }

    /// Answers a SUBSCRIBE.
    pub async fn suback(&self, id: u16, codes: &[u8]) {
        self.send_packet(&RawPacket::SubAck(RawSubAck {
            id,
            codes: codes.to_vec(),
            ..RawSubAck::default()
        }))
        .await;
    }

    /// Publishes to the client. The message has to contain its packet identifier.
    pub async fn publish(&self, publish: RawPublish) {
        self.send_packet(&RawPacket::Publish(publish)).await;
    }

    /// Sends DISCONNECT. The socket stays open until this value is dropped. With MQTT 3.1.1 nothing
    /// is sent, because a broker cannot send DISCONNECT there.
    pub async fn disconnect(&self, code: u8) {
        let properties = Vec::new();
        self.disconnect_with(RawDisconnect { code, properties })
            .await;
    }

    /// Like [`BrokerConnection::disconnect`], with properties.
    pub async fn disconnect_with(&self, disconnect: RawDisconnect) {
        if self.protocol == ProtocolLevel::V5 {
            self.send_packet(&RawPacket::Disconnect(disconnect)).await;
        }
    }

    /// Closes the connection with a FIN, or with a RST if there are unread bytes.
    pub fn close(self) {
        drop(self);
    }

    /// Sends a FIN, and then reads and records packets until the client closes the connection too.
    /// So everything that the client has written is recorded.
    pub async fn finish(mut self) {
        self.socket.finish();
        self.until_closed().await;
    }

    /// Closes the connection with a RST.
    pub fn reset(self) {
        self.socket.close_with_reset();
    }

    /// Records the version and the client id.
    fn introduce(&mut self, connect: &RawConnect) {
        self.protocol = connect.protocol;
        let mut sockets = self.shared.sockets.lock();
        if let Some(open) = sockets.iter_mut().find(|open| open.number == self.number) {
            open.protocol = connect.protocol;
            open.client_id = Some(connect.client_id.clone());
        }
    }

    /// Ends the other connections with this client id, as the standard requires (§3.1.4).
    pub(super) async fn take_over(&self, client_id: &str) {
        let others: Vec<OpenConnection> = self
            .shared
            .sockets
            .lock()
            .iter()
            .filter(|open| open.number != self.number)
            .filter(|open| open.client_id.as_deref() == Some(client_id))
            .cloned()
            .collect();
        for other in others {
            let properties = Vec::new();
            let code = 0x8E;
            other
                .disconnect_taken_over(RawDisconnect { code, properties })
                .await;
        }
    }

    fn record(&self, packet: &RawPacket) {
        self.shared
            .packets
            .lock()
            .push((self.number, packet.clone()));
        if let RawPacket::Publish(publish) = packet {
            let mut publishes = self.shared.publishes.lock();
            let nth = publishes.len();
            publishes.push(ReceivedPublish {
                connection: self.number,
                nth,
                publish: publish.clone(),
            });
        }
    }

    /// The record of the last PUBLISH on this connection, for a [`Behaviour`](super::Behaviour).
    pub(super) fn latest_publish(&self, publish: RawPublish) -> ReceivedPublish {
        let publishes = self.shared.publishes.lock();
        let of_this = publishes.iter().rev().find(|p| p.connection == self.number);
        ReceivedPublish {
            connection: self.number,
            nth: of_this.map_or(0, |recorded| recorded.nth),
            publish,
        }
    }
}

impl Drop for BrokerConnection {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let failure = format!("connection {}: its script panicked, see above", self.number);
            self.shared.failures.lock().push(failure);
        }
        self.shared
            .sockets
            .lock()
            .retain(|open| open.number != self.number);
        self.shared.open.fetch_sub(1, Ordering::SeqCst);
    }
}
