//! Conversations between a client and a broker that the test plays. The testkit's own codec writes
//! and reads the packets of the broker.

use std::collections::HashSet;

use std::io::IoSlice;

use bridge_core::{PayloadFormat, Topic, TopicFilter};
use bridge_testkit::codec::{self, RawFrame, RawProperty};
use bytes::BytesMut;

use super::*;
use crate::arbitrary::testkit_protocol;
use crate::{Decoder, ProtocolViolation, UnusableMessage};

mod answers;
mod connecting;
mod deadlines;
mod ending;
mod receiving;
mod resuming;
mod schedules;
mod stored;
mod strange_answers;

const SECOND: Duration = Duration::from_secs(1);

/// A client that publishes numbers, and the state of its broker.
struct ClientHarness {
    client: Client<u32>,
    decoder: Decoder,
    protocol: Protocol,
    /// The number of bytes that the client has written on this connection.
    written: u64,
    now: Duration,
}

impl ClientHarness {
    /// A client with a window of four that has not connected yet.
    fn before(protocol: Protocol) -> Self {
        Self {
            client: Client::new(protocol, 4, 4),
            decoder: Decoder::new(protocol, None, 1 << 20),
            protocol,
            written: 0,
            now: SECOND,
        }
    }

    /// A connected client with a window of four.
    fn new(protocol: Protocol) -> Self {
        let mut talk = Self::before(protocol);
        talk.connect(&Connect::new("c"), &codec::RawConnAck::default());
        talk
    }

    fn connect(&mut self, connect: &Connect, connack: &codec::RawConnAck) -> ConnectionParams {
        self.decoder = Decoder::new(self.protocol, None, 1 << 20);
        self.written = 0;
        self.client.connect(connect, true, self.now);
        assert!(matches!(self.said()[..], [codec::RawPacket::Connect(_)]));
        match self.hears(&codec::RawPacket::ConnAck(connack.clone())) {
            ClientEvent::Connected(params) => *params,
            other => panic!("{other:?}"),
        }
    }

    /// Loses the connection and reconnects. The broker still has the session.
    fn resume(&mut self) -> Vec<UnansweredClaim<u32>> {
        let unanswered = self.client.disconnected(self.written);
        let again = Connect {
            clean_start: false,
            ..Connect::new("c")
        };
        self.connect(&again, &codec::RawConnAck::with_session(true));
        unanswered
    }

    /// Passes a packet of the broker to the client.
    fn hears(&mut self, packet: &codec::RawPacket) -> ClientEvent<u32> {
        let bytes = packet.encode_as(testkit_protocol(self.protocol));
        let mut events = self.hears_bytes(&bytes);
        assert_eq!(events.len(), 1);
        events.remove(0)
    }

    fn hears_bytes(&mut self, bytes: &[u8]) -> Vec<ClientEvent<u32>> {
        let mut input = BytesMut::from(bytes);
        let packets = std::iter::from_fn(|| self.decoder.decode(&mut input).unwrap());
        packets
            .map(|packet| self.client.received(packet, self.now))
            .collect()
    }

    fn hears_ack(&mut self, kind: codec::RawAckKind, packet_id: u16, code: u8) -> ClientEvent<u32> {
        self.hears(&codec::RawPacket::Ack(codec::RawAck::new(
            kind, packet_id, code,
        )))
    }

    /// The packets that the client has sent since the last call. The call also writes them.
    fn said(&mut self) -> Vec<codec::RawPacket> {
        let mut output = OutputBuffer::default();
        self.client.output(&mut output);
        let mut bytes = BytesMut::new();
        while !output.is_empty() {
            let mut slices = [IoSlice::new(&[])];
            output.slices(&mut slices);
            bytes.extend_from_slice(&slices[0]);
            output.advance(slices[0].len());
        }
        self.written += bytes.len() as u64;
        let frames = std::iter::from_fn(|| RawFrame::take(&mut bytes).unwrap());
        let packets = frames.map(|frame| {
            codec::RawPacket::decode_as(frame, testkit_protocol(self.protocol)).unwrap()
        });
        packets.collect()
    }

    /// Sends a SUBSCRIBE; returns the claim if that is not possible.
    fn subscribe(&mut self, to: &[Subscription], claim: u32) -> Result<(), u32> {
        self.client
            .subscribe(to, crate::RetainHandling::IfNew, None, claim, self.now)
    }

    /// Publishes `number` to the topic `t`.
    fn publish(&mut self, qos: QoS, number: u32) -> PublishResult<u32> {
        self.client.publish(&message(qos, number), number, self.now)
    }

    /// Publishes the numbers, and returns their packets.
    fn publish_all(
        &mut self,
        qos: QoS,
        numbers: impl IntoIterator<Item = u32>,
    ) -> Vec<codec::RawPublish> {
        for number in numbers {
            assert!(
                matches!(self.publish(qos, number), PublishResult::Sent),
                "{number}"
            );
        }
        let said = self.said().into_iter();
        said.filter_map(|packet| match packet {
            codec::RawPacket::Publish(publish) => Some(publish),
            codec::RawPacket::PingReq if qos == QoS::AtMostOnce => None,
            other => panic!("{other:?}"),
        })
        .collect()
    }
}

fn message(qos: QoS, number: u32) -> Message {
    Message {
        qos,
        ..Message::new(Topic::parse("t").unwrap(), number.to_string())
    }
}

/// The claim and the reason code of an answer.
fn answered(event: ClientEvent<u32>) -> (u32, u8) {
    match event {
        ClientEvent::Answered(claim, ack) => (claim, ack.code.get()),
        other => panic!("{other:?}"),
    }
}

fn is_unasked(event: &ClientEvent<u32>) -> bool {
    matches!(event, ClientEvent::Unsolicited(_))
}

fn ack(kind: codec::RawAckKind, packet_id: u16) -> codec::RawPacket {
    codec::RawPacket::Ack(codec::RawAck::new(kind, packet_id, 0))
}
