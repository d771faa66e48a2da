//! Encodes and decodes MQTT packets of both versions. It is written from the standards and used
//! only by the tests.

mod packet;
mod property;
mod publish;
mod wire;

#[cfg(test)]
mod tests;

pub use packet::{
    RawAck, RawAckKind, RawConnAck, RawConnect, RawDisconnect, RawPacket, RawSubAck, RawSubscribe,
    RawUnsubscribe, RawWill,
};
pub use property::{RawProperties, RawProperty};
pub use publish::RawPublish;
pub use wire::MalformedPacket;

use bytes::{Buf, Bytes, BytesMut};

/// A version of the protocol.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, Hash, Default, serde::Serialize, serde::Deserialize,
)]
pub enum ProtocolLevel {
    /// MQTT 3.1.1: it has no properties, and reason codes only in CONNACK and SUBACK. If a packet
    /// contains others, they are left out when it is encoded.
    V311,
    /// MQTT 5.
    #[default]
    V5,
}

impl ProtocolLevel {
    /// The protocol level in CONNECT.
    pub const fn level(self) -> u8 {
        match self {
            Self::V311 => 4,
            Self::V5 => 5,
        }
    }
}

/// A control packet as a frame: the first byte of the fixed header, and everything after the
/// remaining length.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RawFrame {
    /// The packet type in the high half of the byte, and the flags in the low half.
    pub first: u8,
    /// Variable header and payload.
    pub body: Bytes,
}

impl RawFrame {
    /// Removes the next frame from the buffer; `None` if it is incomplete.
    ///
    /// # Errors
    ///
    /// Returns [`MalformedPacket::VarInt`] if the remaining length has more than four bytes.
    pub fn take(from: &mut BytesMut) -> Result<Option<Self>, MalformedPacket> {
        let Some((header, length)) = wire::header(from)? else {
            return Ok(None);
        };
        if from.len() < header + length {
            return Ok(None);
        }
        let first = from[0];
        from.advance(header);
        Ok(Some(Self {
            first,
            body: from.split_to(length).freeze(),
        }))
    }

    /// Encodes the frame.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(self.body.len() + 5);
        out.push(self.first);
        wire::put_var_int(&mut out, self.body.len());
        out.extend_from_slice(&self.body);
        out
    }
}
