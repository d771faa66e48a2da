//! The control packets of MQTT 5 §3, and their simpler form in MQTT 3.1.1.

use bytes::{Buf, Bytes};

use super::property::{RawProperties, RawProperty, get_properties, put_properties};
use super::wire::{MalformedPacket, Wire, put_binary, put_var_int};
use super::{ProtocolLevel, RawFrame, RawPublish};

/// One control packet.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "the packets' names are those of the standard")]
pub enum RawPacket {
    Connect(RawConnect),
    ConnAck(RawConnAck),
    Publish(RawPublish),
    /// PUBACK, PUBREC, PUBREL or PUBCOMP.
    Ack(RawAck),
    Subscribe(RawSubscribe),
    SubAck(RawSubAck),
    Unsubscribe(RawUnsubscribe),
    UnsubAck(RawSubAck),
    PingReq,
    PingResp,
    Disconnect(RawDisconnect),
    /// AUTH, with its raw body.
    Auth(Bytes),
}

/// CONNECT.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RawConnect {
    /// The version of the protocol.
    pub protocol: ProtocolLevel,
    /// Client identifier.
    pub client_id: String,
    /// Clean start; in MQTT 3.1.1, clean session.
    pub clean_start: bool,
    /// Keep alive in seconds; 0 means none.
    pub keep_alive: u16,
    /// The properties.
    pub properties: RawProperties,
    /// The will.
    pub will: Option<RawWill>,
    /// User name.
    pub username: Option<String>,
    /// Password.
    pub password: Option<Bytes>,
}

/// The will of a CONNECT.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "the fields' names are those of the standard")]
pub struct RawWill {
    pub topic: String,
    pub payload: Bytes,
    pub qos: u8,
    pub retain: bool,
    pub properties: RawProperties,
}

/// CONNACK.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RawConnAck {
    /// Whether the broker has resumed a session.
    pub session_present: bool,
    /// Reason code; in MQTT 3.1.1, return code.
    pub code: u8,
    /// The properties.
    pub properties: RawProperties,
}

impl RawConnAck {
    /// Accepts the client, with the flag "session present".
    pub fn with_session(session_present: bool) -> Self {
        Self {
            session_present,
            ..Self::default()
        }
    }
}

/// The kind of an [`RawAck`]: four packets with the same layout.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[repr(u8)]
#[expect(missing_docs, reason = "the packets' names are those of the standard")]
pub enum RawAckKind {
    PubAck = 0x40,
    PubRec = 0x50,
    PubRel = 0x62,
    PubComp = 0x70,
}

/// PUBACK, PUBREC, PUBREL or PUBCOMP.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RawAck {
    /// The kind.
    pub kind: RawAckKind,
    /// Packet identifier.
    pub id: u16,
    /// Reason code.
    pub code: u8,
    /// The properties.
    pub properties: RawProperties,
}

/// SUBSCRIBE.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RawSubscribe {
    /// Packet identifier.
    pub id: u16,
    /// The properties.
    pub properties: RawProperties,
    /// Topic filters with their options byte.
    pub filters: Vec<(String, u8)>,
}

/// SUBACK or UNSUBACK.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RawSubAck {
    /// Packet identifier.
    pub id: u16,
    /// The properties.
    pub properties: RawProperties,
    /// A reason code for each filter.
    pub codes: Vec<u8>,
}

/// UNSUBSCRIBE.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RawUnsubscribe {
    /// Packet identifier.
    pub id: u16,
    /// The properties.
    pub properties: RawProperties,
    /// Topic filters.
    pub filters: Vec<String>,
}

/// DISCONNECT.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RawDisconnect {
    /// Reason code.
    pub code: u8,
    /// The properties.
    pub properties: RawProperties,
}

impl RawAck {
    /// An answer without properties.
    pub const fn new(kind: RawAckKind, id: u16, code: u8) -> Self {
        Self {
            kind,
            id,
            code,
            properties: Vec::new(),
        }
    }

    /// Appends the packet. Uses the short form if possible (§3.4.2.1).
    pub fn put(&self, out: &mut Vec<u8>) {
        self.put_as(out, ProtocolLevel::V5);
    }

    /// Appends the packet in this version of the protocol.
    pub fn put_as(&self, out: &mut Vec<u8>, protocol: ProtocolLevel) {
        if protocol == ProtocolLevel::V311 || self.code == 0 && self.properties.is_empty() {
            let [high, low] = self.id.to_be_bytes();
            out.extend_from_slice(&[self.kind as u8, 2, high, low]);
            return;
        }
        let mut body = Vec::with_capacity(4);
        self.id.put(&mut body);
        body.push(self.code);
        if !self.properties.is_empty() {
            put_properties(&mut body, &self.properties, protocol);
        }
        put_framed(out, self.kind as u8, &body);
    }
}

impl RawPacket {
    /// Encodes the packet for MQTT 5. A CONNECT is encoded for its own version.
    pub fn encode(&self) -> Vec<u8> {
        self.encode_as(ProtocolLevel::V5)
    }

    /// Encodes the packet for this version of the protocol.
    pub fn encode_as(&self, protocol: ProtocolLevel) -> Vec<u8> {
        let mut out = Vec::new();
        self.put_as(&mut out, protocol);
        out
    }

    /// Appends the packet for this version of the protocol. A CONNECT is encoded for its own
    /// version.
    pub fn put_as(&self, out: &mut Vec<u8>, protocol: ProtocolLevel) {
        let mut body = Vec::new();
        let first = match self {
            Self::Publish(publish) => return publish.put_as(out, protocol),
            Self::Ack(ack) => return ack.put_as(out, protocol),
            Self::Connect(connect) => {
                connect.put(&mut body);
                0x10
            }
            Self::ConnAck(ack) => {
                body.push(u8::from(ack.session_present));
                body.push(ack.code);
                put_properties(&mut body, &ack.properties, protocol);
                0x20
            }
            Self::Subscribe(subscribe) => {
                subscribe.id.put(&mut body);
                put_properties(&mut body, &subscribe.properties, protocol);
                for (filter, options) in &subscribe.filters {
                    filter.put(&mut body);
                    body.push(*options);
                }
                0x82
            }
            Self::SubAck(ack) => {
                ack.put(&mut body, protocol);
                0x90
            }
            // MQTT 3.1.1 §3.11: UNSUBACK has no payload.
            Self::UnsubAck(ack) if protocol == ProtocolLevel::V311 => {
                ack.id.put(&mut body);
                0xB0
            }
            Self::UnsubAck(ack) => {
                ack.put(&mut body, protocol);
                0xB0
            }
            Self::Unsubscribe(unsubscribe) => {
                unsubscribe.id.put(&mut body);
                put_properties(&mut body, &unsubscribe.properties, protocol);
                for filter in &unsubscribe.filters {
                    filter.put(&mut body);
                }
                0xA2
            }
            Self::PingReq => 0xC0,
            Self::PingResp => 0xD0,
            Self::Disconnect(disconnect) => {
                // §3.14.2.1: a normal DISCONNECT without properties has no body.
                let bare = disconnect.code == 0 && disconnect.properties.is_empty();
                if protocol == ProtocolLevel::V5 && !bare {
                    body.push(disconnect.code);
                    put_properties(&mut body, &disconnect.properties, protocol);
                }
                0xE0
            }
            Self::Auth(raw) => {
                body.extend_from_slice(raw);
                0xF0
            }
        };
        put_framed(out, first, &body);
    }

    /// Decodes a packet of MQTT 5, or a CONNECT of either version.
    ///
    /// # Errors
    ///
    /// The errors of [`Self::decode_as`].
    pub fn decode(frame: RawFrame) -> Result<Self, MalformedPacket> {
        Self::decode_as(frame, ProtocolLevel::V5)
    }

    /// Decodes a packet of this version, or a CONNECT of either version.
    ///
    /// # Errors
    ///
    /// Fails if the packet type is unknown, a field or property is invalid or incomplete, or bytes
    /// are left after the last field.
    pub fn decode_as(frame: RawFrame, protocol: ProtocolLevel) -> Result<Self, MalformedPacket> {
        let RawFrame { first, mut body } = frame;
        let from = &mut body;
        let packet = match first {
            0x10 => Self::Connect(RawConnect::get(from)?),
            0x20 => Self::ConnAck(RawConnAck {
                session_present: from.try_get_u8()? & 1 == 1,
                code: from.try_get_u8()?,
                properties: get_properties(from, protocol)?,
            }),
            0x30..=0x3F => return RawPublish::get(first, body, protocol).map(Self::Publish),
            0x40 => Self::Ack(RawAck::get(RawAckKind::PubAck, from, protocol)?),
            0x50 => Self::Ack(RawAck::get(RawAckKind::PubRec, from, protocol)?),
            0x62 => Self::Ack(RawAck::get(RawAckKind::PubRel, from, protocol)?),
            0x70 => Self::Ack(RawAck::get(RawAckKind::PubComp, from, protocol)?),
            0x82 => Self::Subscribe(RawSubscribe::get(from, protocol)?),
            0x90 => Self::SubAck(RawSubAck::get(from, protocol)?),
            0xB0 => Self::UnsubAck(RawSubAck::get(from, protocol)?),
            0xA2 => Self::Unsubscribe(RawUnsubscribe::get(from, protocol)?),
            0xC0 => Self::PingReq,
            0xD0 => Self::PingResp,
            0xE0 => Self::Disconnect(RawDisconnect {
                code: code_or_success(from, protocol),
                properties: properties_or_none(from, protocol)?,
            }),
            0xF0 => Self::Auth(from.split_off(0)),
            other => return Err(MalformedPacket::PacketType(other)),
        };
        match body.len() {
            0 => Ok(packet),
            left => Err(MalformedPacket::Trailing(left)),
        }
    }
}

impl RawConnect {
    fn put(&self, out: &mut Vec<u8>) {
        let protocol = self.protocol;
        put_binary(out, b"MQTT");
        out.push(protocol.level());
        let will = self
            .will
            .as_ref()
            .map_or(0, |will| 0x04 | will.qos << 3 | u8::from(will.retain) << 5);
        out.push(
            u8::from(self.clean_start) << 1
                | will
                | u8::from(self.password.is_some()) << 6
                | u8::from(self.username.is_some()) << 7,
        );
        self.keep_alive.put(out);
        put_properties(out, &self.properties, protocol);
        self.client_id.put(out);
        if let Some(will) = &self.will {
            put_properties(out, &will.properties, protocol);
            will.topic.put(out);
            will.payload.put(out);
        }
        if let Some(username) = &self.username {
            username.put(out);
        }
        if let Some(password) = &self.password {
            password.put(out);
        }
    }

    fn get(from: &mut Bytes) -> Result<Self, MalformedPacket> {
        let name = String::get(from)?;
        let level = u8::get(from)?;
        let protocol = match (name.as_str(), level) {
            // The highest bit is the bridge bit.
            ("MQTT", 4 | 0x84) => ProtocolLevel::V311,
            ("MQTT", 5) => ProtocolLevel::V5,
            _ => return Err(MalformedPacket::Protocol { name, level }),
        };
        let flags = u8::get(from)?;
        let has = |bit: u8| flags & bit != 0;
        Ok(Self {
            protocol,
            clean_start: has(0x02),
            keep_alive: u16::get(from)?,
            properties: get_properties(from, protocol)?,
            client_id: String::get(from)?,
            will: has(0x04)
                .then(|| {
                    Ok::<_, MalformedPacket>(RawWill {
                        properties: get_properties(from, protocol)?,
                        topic: String::get(from)?,
                        payload: Bytes::get(from)?,
                        qos: flags >> 3 & 0x03,
                        retain: has(0x20),
                    })
                })
                .transpose()?,
            username: has(0x80).then(|| String::get(from)).transpose()?,
            password: has(0x40).then(|| Bytes::get(from)).transpose()?,
        })
    }

    /// The first property for which `pick` returns a value.
    pub fn property<T>(&self, pick: impl Fn(&RawProperty) -> Option<T>) -> Option<T> {
        self.properties.iter().find_map(pick)
    }
}

impl RawAck {
    pub(crate) fn get(
        kind: RawAckKind,
        from: &mut Bytes,
        protocol: ProtocolLevel,
    ) -> Result<Self, MalformedPacket> {
        Ok(Self {
            kind,
            id: u16::get(from)?,
            code: code_or_success(from, protocol),
            properties: properties_or_none(from, protocol)?,
        })
    }
}

impl RawSubscribe {
    fn get(from: &mut Bytes, protocol: ProtocolLevel) -> Result<Self, MalformedPacket> {
        let mut subscribe = Self {
            id: u16::get(from)?,
            properties: get_properties(from, protocol)?,
            filters: Vec::new(),
        };
        while !from.is_empty() {
            let filter = String::get(from)?;
            subscribe.filters.push((filter, u8::get(from)?));
        }
        Ok(subscribe)
    }
}

impl RawUnsubscribe {
    fn get(from: &mut Bytes, protocol: ProtocolLevel) -> Result<Self, MalformedPacket> {
        let mut unsubscribe = Self {
            id: u16::get(from)?,
            properties: get_properties(from, protocol)?,
            filters: Vec::new(),
        };
        while !from.is_empty() {
            unsubscribe.filters.push(String::get(from)?);
        }
        Ok(unsubscribe)
    }
}

impl RawSubAck {
    fn put(&self, out: &mut Vec<u8>, protocol: ProtocolLevel) {
        self.id.put(out);
        put_properties(out, &self.properties, protocol);
        out.extend_from_slice(&self.codes);
    }

    fn get(from: &mut Bytes, protocol: ProtocolLevel) -> Result<Self, MalformedPacket> {
        Ok(Self {
            id: u16::get(from)?,
            properties: get_properties(from, protocol)?,
            codes: from.split_off(0).to_vec(),
        })
    }
}

/// Reads a reason code. In MQTT 5 it may be missing, which means success (§3.4.2.1, §3.14.2.1);
/// MQTT 3.1.1 has none.
fn code_or_success(from: &mut Bytes, protocol: ProtocolLevel) -> u8 {
    match protocol {
        ProtocolLevel::V311 => 0,
        ProtocolLevel::V5 => from.try_get_u8().unwrap_or(0),
    }
}

/// Reads properties. If there are none, their length may be missing too (§3.4.2.2.1).
fn properties_or_none(
    from: &mut Bytes,
    protocol: ProtocolLevel,
) -> Result<RawProperties, MalformedPacket> {
    if from.is_empty() {
        return Ok(Vec::new());
    }
    get_properties(from, protocol)
}

fn put_framed(out: &mut Vec<u8>, first: u8, body: &[u8]) {
    out.push(first);
    put_var_int(out, body.len());
    out.extend_from_slice(body);
}
