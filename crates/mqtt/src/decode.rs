//! Decodes the bytes that a broker sends into packets.
//!
//! A packet that violates the standard ends the connection only if it would be harmful to continue:
//! if the following bytes could not be split into packets, or if a message would be lost. All other
//! errors are ignored and counted.

use std::collections::HashMap;

use bridge_core::{Message, PayloadFormat, QoS, ReasonCode, Topic};
use bytes::{Buf, Bytes, BytesMut};

use crate::encode::MOST_ALIASES;
use crate::packet::{Ack, Codes, ConnAck, Disconnect, Packet, Publish, SetAside};
use crate::property::{Properties, Value, id, words};
use crate::wire::{self, MAX_TEXT, Rest};
use crate::{AckKind, Protocol, Violation};

/// The largest size of a packet other than PUBLISH. Such packets are kept as a whole, whatever size
/// the client allows: an answer must not be lost because of a long reason string.
const ANSWER: usize = 1 << 20;
/// The largest size of topic and packet id in a PUBLISH.
const HEAD: usize = 2 + MAX_TEXT + 2;
const MALFORMED_PUBLISH: Violation = Violation::Malformed { packet: "PUBLISH" };

/// Reads the packets of one connection.
#[derive(Debug)]
pub struct Decoder {
    protocol: Protocol,
    /// The Maximum Packet Size that was declared to the broker.
    declared: Option<usize>,
    /// The largest PUBLISH that is kept as a whole.
    keep: usize,
    /// How many bytes of a large packet still have to be discarded.
    skip: usize,
    /// The CONNACK has arrived.
    welcomed: bool,
    aliases: HashMap<u16, Result<Topic, SetAside>>,
    flawed: u64,
}

impl Decoder {
    /// Creates a decoder for one connection. `declared` is the Maximum Packet Size that was sent to
    /// the broker, if any: a larger packet is a violation. A message with more than `keep` bytes is
    /// [set aside][SetAside::TooLarge], and is never in memory as a whole.
    pub fn new(protocol: Protocol, declared: Option<u32>, keep: u32) -> Self {
        let size = |bytes| usize::try_from(bytes).unwrap_or(usize::MAX);
        Self {
            protocol,
            declared: declared.filter(|_| protocol == Protocol::V5).map(size),
            keep: size(keep),
            skip: 0,
            welcomed: false,
            aliases: HashMap::new(),
            flawed: 0,
        }
    }

    /// How many packets had errors that were ignored.
    pub const fn flawed(&self) -> u64 {
        self.flawed
    }

    /// How many bytes are missing of the packet at the front of `input`. `None` if this is not
    /// known, or if the packet will not be kept as a whole.
    pub fn missing(&self, input: &[u8]) -> Option<usize> {
        let after = input.get(1..)?;
        let (remaining, bytes) = wire::read_length(after).ok()??;
        let size = 1 + bytes + remaining;
        (self.skip == 0 && size <= self.keep).then(|| size.saturating_sub(input.len()))
    }

    /// Removes the next packet from `input`; `None` if the packet is not complete yet.
    ///
    /// # Errors
    ///
    /// Fails if the packet is malformed, exceeds the size limit, uses an unknown topic alias, or is
    /// not allowed at this point. Nothing more may be read from the connection then: disconnect
    /// with [`Violation::code`].
    pub fn decode(&mut self, input: &mut BytesMut) -> Result<Option<Packet>, Violation> {
        if self.skip > 0 {
            let step = self.skip.min(input.len());
            input.advance(step);
            self.skip -= step;
        }
        let Some((&first, after)) = input.split_first() else {
            return Ok(None);
        };
        let length = wire::read_length(after).map_err(|wire::Overlong| Violation::Overlong)?;
        let Some((remaining, bytes)) = length else {
            return Ok(None);
        };
        let (kind, header) = (Kind::of(first), 1 + bytes);
        let size = header + remaining;
        self.is_in_turn(kind)?;
        let maximum = match kind {
            Kind::Publish => self.declared.unwrap_or(usize::MAX),
            _ => ANSWER,
        };
        if size > maximum {
            return Err(Violation::TooLarge { size, maximum });
        }
        if kind == Kind::Publish && size > self.keep {
            return self.too_large(first, header, size, input);
        }
        let Some(body) = input.get(header..size) else {
            return Ok(None);
        };
        if kind == Kind::Publish {
            let mut packet = input.split_to(size).freeze();
            packet.advance(header);
            return self.publish(first, packet).map(Some);
        }
        let mut flawed = false;
        let packet = self.short(kind, first, body, &mut flawed);
        let packet = packet.ok_or(Violation::Malformed {
            packet: kind.name(),
        })?;
        input.advance(size);
        self.welcomed |= kind == Kind::ConnAck;
        self.flawed += u64::from(flawed);
        Ok(Some(packet))
    }

    /// Checks that a broker may send a packet of this kind now.
    fn is_in_turn(&self, kind: Kind) -> Result<(), Violation> {
        let packet = kind.name();
        match (kind, self.welcomed) {
            (Kind::ConnAck, false) => Ok(()),
            (Kind::Disconnect, _) if self.protocol == Protocol::V311 => {
                Err(Violation::Unexpected { packet })
            }
            // We use no authentication that needs more than a CONNECT, MQTT 5 §4.12.
            (Kind::ConnAck | Kind::ClientOnly(_), _) => Err(Violation::Unexpected { packet }),
            // A DISCONNECT before the CONNACK is not allowed either, but it contains the reason.
            (Kind::Disconnect, _) | (_, true) => Ok(()),
            (_, false) => Err(Violation::TooSoon { packet }),
        }
    }

    // === PUBLISH ===

    fn publish(&mut self, first: u8, mut packet: Bytes) -> Result<Packet, Violation> {
        let mut rest = Rest(&packet);
        let (topic, packet_id, qos) = head(first, &mut rest).ok_or(MALFORMED_PUBLISH)?;
        let mut properties = bridge_core::Properties::default();
        let (mut alias, mut sound) = (None, true);
        if self.protocol == Protocol::V5 {
            let mut all = Properties::split(&mut rest);
            sound = read(&mut all, &mut properties, &mut alias) && !all.flawed;
        }
        let topic = self.topic(topic, alias)?;
        let read = packet.len() - rest.0.len();
        packet.advance(read);
        let content = topic.and_then(|topic| {
            let message = Message {
                topic,
                // An empty slice of `packet` would keep the memory of the whole packet in use.
                payload: if packet.is_empty() {
                    Bytes::new()
                } else {
                    packet
                },
                qos,
                retain: first & 1 == 1,
                properties,
            };
            if sound {
                Ok(message)
            } else {
                Err(SetAside::InvalidProperties)
            }
        });
        Ok(Packet::Publish(Publish {
            packet_id,
            qos,
            dup: first & 0x08 != 0,
            content,
        }))
    }

    /// Returns the topic in the packet, or the topic that the alias refers to, MQTT 5 §3.3.2.3.4.
    fn topic(
        &mut self,
        text: &[u8],
        alias: Option<u16>,
    ) -> Result<Result<Topic, SetAside>, Violation> {
        let Some(alias) = alias else {
            return Ok(Topic::from_bytes(text).map_err(|_| SetAside::InvalidTopic));
        };
        if text.is_empty() {
            let known = self.aliases.get(&alias).cloned();
            return known.ok_or(Violation::UnknownAlias { alias });
        }
        let topic = Topic::from_bytes(text).map_err(|_| SetAside::InvalidTopic);
        if alias <= MOST_ALIASES {
            self.aliases.insert(alias, topic.clone());
        }
        Ok(topic)
    }

    /// Reads the part of a large message before the payload, and discards the rest as it arrives.
    fn too_large(
        &mut self,
        first: u8,
        header: usize,
        size: usize,
        input: &mut BytesMut,
    ) -> Result<Option<Packet>, Violation> {
        let come = size.min(input.len());
        let body = input.get(header..come).unwrap_or_default();
        let mut rest = Rest(body);
        let Some((text, packet_id, qos)) = head(first, &mut rest) else {
            let more_may_help = come < size && body.len() < HEAD;
            return if more_may_help {
                Ok(None)
            } else {
                Err(MALFORMED_PUBLISH)
            };
        };
        let mut alias = None;
        if self.protocol == Protocol::V5 {
            match rest.section() {
                Some(properties) => alias = Properties::of(properties).topic_alias(),
                None if come < size && body.len() < ANSWER => return Ok(None),
                // The properties cannot be read, or they are too large to wait for.
                None => {}
            }
        }
        let topic = match self.topic(text, alias)? {
            Ok(topic) => topic.as_str().to_owned(),
            Err(_) => words(text, &mut false),
        };
        input.advance(come);
        self.skip = size - come;
        Ok(Some(Packet::Publish(Publish {
            packet_id,
            qos,
            dup: first & 0x08 != 0,
            content: Err(SetAside::TooLarge { topic, size }),
        })))
    }

    // === all the others ===

    /// Decodes a packet other than PUBLISH. `None` if its main content is missing; all other errors
    /// are ignored and set `flawed`.
    fn short(&self, kind: Kind, first: u8, body: &[u8], flawed: &mut bool) -> Option<Packet> {
        let flags = if kind == Kind::Ack(AckKind::PubRel) {
            2
        } else {
            0
        };
        *flawed = first & 0x0F != flags;
        let mut rest = Rest(body);
        Some(match kind {
            Kind::ConnAck => Packet::ConnAck(self.connack(rest, flawed)?),
            Kind::Ack(kind) => Packet::Ack(Ack {
                kind,
                packet_id: rest.u16()?,
                code: ReasonCode::new(rest.u8().unwrap_or_default()),
                reason_string: self.reason_string(&mut rest, flawed),
            }),
            Kind::SubAck | Kind::UnsubAck => {
                let codes = Codes {
                    packet_id: rest.u16()?,
                    reason_string: self.reason_string(&mut rest, flawed),
                    codes: rest.0.iter().copied().map(ReasonCode::new).collect(),
                };
                match kind {
                    Kind::SubAck => Packet::SubAck(codes),
                    _ => Packet::UnsubAck(codes),
                }
            }
            Kind::PingResp => {
                *flawed |= !body.is_empty();
                Packet::PingResp
            }
            Kind::Disconnect => {
                let code = ReasonCode::new(rest.u8().unwrap_or_default());
                let (mut reason_string, mut server_reference) = (None, None);
                let mut properties = Properties::split(&mut rest);
                for (id, value) in &mut properties {
                    match (id, value) {
                        (id::REASON_STRING, Value::Text(text)) => {
                            reason_string = Some(words(text, flawed));
                        }
                        (id::SERVER_REFERENCE, Value::Text(text)) => {
                            server_reference = Some(words(text, flawed));
                        }
                        _ => {}
                    }
                }
                *flawed |= properties.flawed;
                Packet::Disconnect(Disconnect {
                    code,
                    reason_string,
                    server_reference,
                })
            }
            Kind::Publish | Kind::ClientOnly(_) => return None,
        })
    }

    fn connack(&self, mut rest: Rest<'_>, flawed: &mut bool) -> Option<ConnAck> {
        let (flags, code) = (rest.u8()?, rest.u8()?);
        let mut connack = ConnAck {
            session_present: flags & 1 == 1,
            code: ReasonCode::new(match code {
                // A broker that only supports MQTT 3.1.1 answers with the codes of that version,
                // §3.2.2.3.
                1 => 0x84,
                2 => 0x85,
                3 => 0x88,
                4 => 0x86,
                5 => 0x87,
                // MQTT 3.1.1 reserves all other codes, and the broker closes the connection after
                // them.
                6..0x80 if self.protocol == Protocol::V311 => 0x80,
                code => code,
            }),
            receive_maximum: u16::MAX,
            maximum_packet_size: None,
            maximum_qos: QoS::ExactlyOnce,
            retain_available: true,
            wildcards_available: true,
            shared_available: true,
            keep_alive: None,
            session_expiry: None,
            client_id: None,
            reason_string: None,
            server_reference: None,
        };
        if self.protocol == Protocol::V311 {
            return Some(connack);
        }
        let mut properties = Properties::split(&mut rest);
        for (id, value) in &mut properties {
            let number = match value {
                Value::Number(number) => number,
                Value::Text(text) => {
                    let place = match id {
                        id::ASSIGNED_CLIENT_ID => {
                            connack.client_id = std::str::from_utf8(text).ok().map(str::to_owned);
                            *flawed |= connack.client_id.is_none();
                            continue;
                        }
                        id::REASON_STRING => &mut connack.reason_string,
                        id::SERVER_REFERENCE => &mut connack.server_reference,
                        _ => continue,
                    };
                    *place = Some(words(text, flawed));
                    continue;
                }
                Value::Pair(..) => continue,
            };
            // The properties that use `short` have two bytes, so the conversion never fails for
            // them.
            let short = u16::try_from(number).unwrap_or(u16::MAX);
            match id {
                id::RECEIVE_MAXIMUM => connack.receive_maximum = short.max(1),
                // The standard forbids a Maximum Packet Size of 0, §3.2.2.3.6.
                id::MAXIMUM_PACKET_SIZE if number > 0 => connack.maximum_packet_size = Some(number),
                id::MAXIMUM_QOS if number == 0 => connack.maximum_qos = QoS::AtMostOnce,
                id::MAXIMUM_QOS if number == 1 => connack.maximum_qos = QoS::AtLeastOnce,
                id::RETAIN_AVAILABLE => connack.retain_available = number != 0,
                id::WILDCARDS_AVAILABLE => connack.wildcards_available = number != 0,
                id::SHARED_AVAILABLE => connack.shared_available = number != 0,
                id::SERVER_KEEP_ALIVE => connack.keep_alive = Some(short),
                id::SESSION_EXPIRY => connack.session_expiry = Some(number),
                _ => {}
            }
        }
        *flawed |= properties.flawed;
        Some(connack)
    }

    fn reason_string(&self, rest: &mut Rest<'_>, flawed: &mut bool) -> Option<String> {
        match self.protocol {
            Protocol::V5 => Properties::split(rest).reason_string(flawed),
            Protocol::V311 => None,
        }
    }
}

/// Topic, packet id and QoS of a PUBLISH; `None` if they are incomplete, or if the QoS is invalid.
fn head<'a>(first: u8, rest: &mut Rest<'a>) -> Option<(&'a [u8], u16, QoS)> {
    let qos = QoS::from_u8(first >> 1 & 3)?;
    let topic = rest.text()?;
    let packet_id = match qos {
        QoS::AtMostOnce => 0,
        QoS::AtLeastOnce | QoS::ExactlyOnce => rest.u16()?,
    };
    Some((topic, packet_id, qos))
}

/// Reads the properties of the message and its topic alias. Returns whether all texts are valid.
fn read(
    all: &mut Properties<'_>,
    properties: &mut bridge_core::Properties,
    alias: &mut Option<u16>,
) -> bool {
    let mut sound = true;
    let mut text = |bytes: &[u8]| {
        let text = std::str::from_utf8(bytes)
            .ok()
            .filter(|text| !text.contains('\0'));
        sound &= text.is_some();
        text.map(str::to_owned)
    };
    for (id, value) in all {
        match (id, value) {
            (id::PAYLOAD_FORMAT, Value::Number(format)) => {
                properties.payload_format = match format {
                    0 => Some(PayloadFormat::Bytes),
                    1 => Some(PayloadFormat::Utf8),
                    _ => None,
                }
            }
            (id::MESSAGE_EXPIRY, Value::Number(seconds)) => {
                properties.message_expiry = Some(seconds);
            }
            (id::TOPIC_ALIAS, Value::Number(number)) => *alias = u16::try_from(number).ok(),
            (id::CONTENT_TYPE, Value::Text(bytes)) => properties.content_type = text(bytes),
            (id::RESPONSE_TOPIC, Value::Text(bytes)) => properties.response_topic = text(bytes),
            (id::CORRELATION_DATA, Value::Text(bytes)) => {
                properties.correlation_data = Some(Bytes::copy_from_slice(bytes));
            }
            (id::USER_PROPERTY, Value::Pair(name, value)) => {
                if let (Some(name), Some(value)) = (text(name), text(value)) {
                    properties.user_properties.push((name, value));
                }
            }
            _ => {}
        }
    }
    sound
}

/// The type of a packet, from its first byte.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    ConnAck,
    Publish,
    Ack(AckKind),
    SubAck,
    UnsubAck,
    PingResp,
    Disconnect,
    /// A packet that a broker must not send to this client.
    ClientOnly(&'static str),
}

impl Kind {
    const fn of(first: u8) -> Self {
        match first >> 4 {
            1 => Self::ClientOnly("CONNECT"),
            2 => Self::ConnAck,
            3 => Self::Publish,
            4 => Self::Ack(AckKind::PubAck),
            5 => Self::Ack(AckKind::PubRec),
            6 => Self::Ack(AckKind::PubRel),
            7 => Self::Ack(AckKind::PubComp),
            8 => Self::ClientOnly("SUBSCRIBE"),
            9 => Self::SubAck,
            10 => Self::ClientOnly("UNSUBSCRIBE"),
            11 => Self::UnsubAck,
            12 => Self::ClientOnly("PINGREQ"),
            13 => Self::PingResp,
            14 => Self::Disconnect,
            15 => Self::ClientOnly("AUTH"),
            _ => Self::ClientOnly("a packet of an unknown type"),
        }
    }

    const fn name(self) -> &'static str {
        match self {
            Self::ConnAck => "CONNACK",
            Self::Publish => "PUBLISH",
            Self::Ack(kind) => kind.name(),
            Self::SubAck => "SUBACK",
            Self::UnsubAck => "UNSUBACK",
            Self::PingResp => "PINGRESP",
            Self::Disconnect => "DISCONNECT",
            Self::ClientOnly(name) => name,
        }
    }
}

#[cfg(test)]
mod tests;
