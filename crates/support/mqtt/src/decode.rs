//! Decodes the bytes that a broker sends into packets.
//!
//! A packet that violates the standard ends the connection only if it would be harmful to continue:
//! if the following bytes could not be split into packets, or if a message would be lost. All other
//! errors are ignored and counted.

use std::collections::HashMap;

use bridge_core::{Message, PayloadFormat, QoS, ReasonCode, Topic};
use bytes::{Buf, Bytes, BytesMut};

use crate::encode::MAX_TOPIC_ALIASES;
use crate::packet::{Ack, ConnAck, Disconnect, Packet, Publish, SubAck, UnusableMessage};
use crate::property::{PropertyIter, PropertyValue, id, lossy_text};
use crate::wire::{self, MAX_TEXT, PacketReader};
use crate::{AckKind, Protocol, ProtocolViolation};

/// The largest size of a packet other than PUBLISH. Such packets are kept as a whole, whatever size
/// the client allows: an answer must not be lost because of a long reason string.
const MAX_CONTROL_PACKET: usize = 1 << 20;
/// The largest size of topic and packet id in a PUBLISH.
const MAX_PUBLISH_HEADER: usize = 2 + MAX_TEXT + 2;
/// An incomplete packet of at least this size gets a buffer of its own, so that its payload need not be copied.
const MIN_OWN_BUFFER: usize = 32 << 10;
/// The most bytes that the type and the length of a packet take (MQTT 5 §2.1.1).
const MAX_FIXED_HEADER: usize = 5;
const MALFORMED_PUBLISH: ProtocolViolation = ProtocolViolation::Malformed { packet: "PUBLISH" };

/// Reads the packets of one connection.
#[derive(Debug)]
pub struct Decoder {
    protocol: Protocol,
    /// The Maximum Packet Size that was declared to the broker.
    max_packet_size: Option<usize>,
    /// The largest PUBLISH that is kept as a whole.
    max_message_size: usize,
    /// How many bytes of a large packet still have to be discarded.
    skip: usize,
    /// The input has the size of the packet at its front: see [`Self::reserve`].
    has_own_buffer: bool,
    /// The CONNACK has arrived.
    has_connack: bool,
    /// The CONNECT had an Authentication Method.
    expects_auth: bool,
    aliases: HashMap<u16, Topic>,
    ignored_errors: u64,
}

impl Decoder {
    /// Creates a decoder for one connection. `max_packet_size` is the Maximum Packet Size that was
    /// sent to the broker, if any: a larger packet is a violation. A message with more than
    /// `max_message_size` bytes is [set aside][UnusableMessage::TooLarge], and is never in memory
    /// as a whole.
    pub fn new(protocol: Protocol, declared: Option<u32>, keep: u32) -> Self {
        let size = |bytes| usize::try_from(bytes).unwrap_or(usize::MAX);
        Self {
            protocol,
            max_packet_size: declared.filter(|_| protocol == Protocol::V5).map(size),
            max_message_size: size(keep),
            skip: 0,
            has_own_buffer: false,
            has_connack: false,
            expects_auth: false,
            aliases: HashMap::new(),
            ignored_errors: 0,
        }
    }

    /// Says whether the CONNECT has an Authentication Method. Only then may the broker send AUTH.
    #[must_use]
    pub const fn expecting_auth(mut self, expects_auth: bool) -> Self {
        self.expects_auth = expects_auth;
        self
    }

    /// How many packets had errors that were ignored.
    pub const fn ignored_errors(&self) -> u64 {
        self.ignored_errors
    }

    /// Makes room in `input` for the next read: `room` bytes, or the rest of a large packet.
    ///
    /// A large packet that is not complete gets a buffer of its own size, which its message keeps. Each other payload is copied,
    /// because a slice would keep the whole buffer in memory for as long as the message waits (I34).
    pub fn reserve(&mut self, input: &mut BytesMut, room: usize) {
        let is_large = |missing: &usize| input.len() + missing >= MIN_OWN_BUFFER;
        match self.missing(input).filter(is_large) {
            Some(_) if self.has_own_buffer => {}
            Some(missing) => {
                // With the length of the next packet, that one can get its own buffer before it is read.
                let mut own = BytesMut::with_capacity(input.len() + missing + MAX_FIXED_HEADER);
                own.extend_from_slice(input);
                (*input, self.has_own_buffer) = (own, true);
            }
            None => input.reserve(room),
        }
    }

    /// How many bytes are missing of the packet at the front of `input`. `None` if this is not
    /// known, or if the packet will not be kept as a whole.
    fn missing(&self, input: &[u8]) -> Option<usize> {
        let after = input.get(1..)?;
        let (remaining, bytes) = wire::read_length(after).ok()??;
        let size = 1 + bytes + remaining;
        (self.skip == 0 && size <= self.max_message_size).then(|| size.saturating_sub(input.len()))
    }

    /// Removes the next packet from `input`; `None` if the packet is not complete yet.
    ///
    /// # Errors
    ///
    /// Fails if the packet is malformed, exceeds the size limit, uses an unknown topic alias, or is
    /// not allowed at this point. Nothing more may be read from the connection then: disconnect
    /// with [`ProtocolViolation::code`].
    pub fn decode(&mut self, input: &mut BytesMut) -> Result<Option<Packet>, ProtocolViolation> {
        if self.skip > 0 {
            let step = self.skip.min(input.len());
            input.advance(step);
            self.skip -= step;
        }
        let Some((&first, after)) = input.split_first() else {
            return Ok(None);
        };
        let length =
            wire::read_length(after).map_err(|wire::OverlongVarInt| ProtocolViolation::Overlong)?;
        let Some((remaining, bytes)) = length else {
            return Ok(None);
        };
        let (kind, header) = (PacketType::of(first), 1 + bytes);
        let size = header + remaining;
        self.is_expected(kind)?;
        let maximum = match kind {
            PacketType::Publish => self.max_packet_size.unwrap_or(usize::MAX),
            _ => MAX_CONTROL_PACKET,
        };
        if size > maximum {
            return Err(ProtocolViolation::TooLarge { size, maximum });
        }
        if kind == PacketType::Publish && size > self.max_message_size {
            return self.too_large(first, header, size, input);
        }
        let Some(body) = input.get(header..size) else {
            return Ok(None);
        };
        let has_own_buffer = std::mem::take(&mut self.has_own_buffer);
        if kind == PacketType::Publish {
            let mut packet = input.split_to(size).freeze();
            if has_own_buffer {
                // Otherwise the input would use that buffer again, and keep it for ever.
                *input = BytesMut::from(&input[..]);
            }
            packet.advance(header);
            return self.publish(first, packet, has_own_buffer).map(Some);
        }
        // Without a body, the reason code is 0, which is success (§3.15.2.1).
        if kind == PacketType::Auth
            && (!self.has_connack || body.first().is_some_and(|code| *code != 0))
        {
            return Err(ProtocolViolation::Challenge);
        }
        let mut ignored_errors = false;
        let packet = self.control_packet(kind, first, body, &mut ignored_errors);
        let packet = packet.ok_or(ProtocolViolation::Malformed {
            packet: kind.name(),
        })?;
        input.advance(size);
        self.has_connack |= kind == PacketType::ConnAck;
        self.ignored_errors += u64::from(ignored_errors);
        Ok(Some(packet))
    }

    /// Checks that a broker may send a packet of this kind now.
    fn is_expected(&self, kind: PacketType) -> Result<(), ProtocolViolation> {
        let packet = kind.name();
        match (kind, self.has_connack) {
            (PacketType::ConnAck, false) => Ok(()),
            (PacketType::Disconnect, _) if self.protocol == Protocol::V311 => {
                Err(ProtocolViolation::Unexpected { packet })
            }
            // Mosquitto 2.0.11 refuses new Authentication Data with a second CONNACK.
            (PacketType::Auth | PacketType::ConnAck, _) if self.expects_auth => Ok(()),
            (PacketType::Auth | PacketType::ConnAck | PacketType::ClientOnly(_), _) => {
                Err(ProtocolViolation::Unexpected { packet })
            }
            // A DISCONNECT before the CONNACK is not allowed either, but it contains the reason.
            (PacketType::Disconnect, _) | (_, true) => Ok(()),
            (_, false) => Err(ProtocolViolation::TooSoon { packet }),
        }
    }

    // === PUBLISH ===

    fn publish(
        &mut self,
        first: u8,
        mut packet: Bytes,
        has_own_buffer: bool,
    ) -> Result<Packet, ProtocolViolation> {
        let mut rest = PacketReader(&packet);
        let (topic, packet_id, qos) = head(first, &mut rest).ok_or(MALFORMED_PUBLISH)?;
        let mut properties = bridge_core::Properties::default();
        let (mut alias, mut ids, mut sound) = (None, Vec::new(), true);
        if self.protocol == Protocol::V5 {
            let mut all = PropertyIter::split(&mut rest);
            sound = read(&mut all, &mut properties, &mut alias, &mut ids) && !all.is_malformed;
        }
        let mut topic = self.topic(topic, alias)?;
        if !sound && !topic.as_str().starts_with(Topic::INVALID_PREFIX) {
            topic = invalid_topic(topic.as_str().as_bytes())?;
        }
        let read = packet.len() - rest.0.len();
        packet.advance(read);
        let content = Ok(Message {
            topic,
            // The slice also keeps the topic and the properties, which must not count much.
            payload: if has_own_buffer && packet.len() >= read * 8 {
                packet
            } else {
                Bytes::copy_from_slice(&packet)
            },
            qos,
            retain: first & 1 == 1,
            properties,
        });
        Ok(Packet::Publish(Publish {
            packet_id,
            qos,
            dup: first & 0x08 != 0,
            subscription_ids: ids,
            content,
        }))
    }

    /// Returns the topic in the packet, or the topic that the alias refers to, MQTT 5 §3.3.2.3.4.
    fn topic(&mut self, text: &[u8], alias: Option<u16>) -> Result<Topic, ProtocolViolation> {
        let Some(alias) = alias else {
            return Topic::from_bytes(text).or_else(|_| invalid_topic(text));
        };
        if text.is_empty() {
            let known = self.aliases.get(&alias).cloned();
            return known.ok_or(ProtocolViolation::UnknownAlias { alias });
        }
        let topic = Topic::from_bytes(text).or_else(|_| invalid_topic(text))?;
        if alias <= MAX_TOPIC_ALIASES {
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
    ) -> Result<Option<Packet>, ProtocolViolation> {
        let come = size.min(input.len());
        let body = input.get(header..come).unwrap_or_default();
        let mut rest = PacketReader(body);
        let Some((text, packet_id, qos)) = head(first, &mut rest) else {
            let more_may_help = come < size && body.len() < MAX_PUBLISH_HEADER;
            return if more_may_help {
                Ok(None)
            } else {
                Err(MALFORMED_PUBLISH)
            };
        };
        let mut alias = None;
        if self.protocol == Protocol::V5 {
            match rest.section() {
                Some(properties) => alias = PropertyIter::of(properties).topic_alias(),
                None if come < size && body.len() < MAX_CONTROL_PACKET => return Ok(None),
                // The properties cannot be read, or they are too large to wait for.
                None => {}
            }
        }
        let topic = self.topic(text, alias)?.to_string();
        input.advance(come);
        self.skip = size - come;
        Ok(Some(Packet::Publish(Publish {
            packet_id,
            qos,
            dup: first & 0x08 != 0,
            subscription_ids: Vec::new(),
            content: Err(UnusableMessage::TooLarge { topic, size }),
        })))
    }

    // === all the others ===

    /// Decodes a packet other than PUBLISH. `None` if its main content is missing; all other errors
    /// are ignored and set `ignored_errors`.
    fn control_packet(
        &self,
        kind: PacketType,
        first: u8,
        body: &[u8],
        ignored_errors: &mut bool,
    ) -> Option<Packet> {
        let flags = if kind == PacketType::Ack(AckKind::PubRel) {
            2
        } else {
            0
        };
        *ignored_errors = first & 0x0F != flags;
        let mut rest = PacketReader(body);
        Some(match kind {
            PacketType::ConnAck => Packet::ConnAck(self.connack(rest, ignored_errors)?),
            PacketType::Ack(kind) => Packet::Ack(Ack {
                kind,
                packet_id: rest.u16()?,
                code: ReasonCode::new(rest.u8().unwrap_or_default()),
                reason_string: self.reason_string(&mut rest, ignored_errors),
            }),
            PacketType::SubAck | PacketType::UnsubAck => {
                let codes = SubAck {
                    packet_id: rest.u16()?,
                    reason_string: self.reason_string(&mut rest, ignored_errors),
                    codes: rest.0.iter().copied().map(ReasonCode::new).collect(),
                };
                match kind {
                    PacketType::SubAck => Packet::SubAck(codes),
                    _ => Packet::UnsubAck(codes),
                }
            }
            PacketType::PingResp => {
                *ignored_errors |= !body.is_empty();
                Packet::PingResp
            }
            PacketType::Disconnect => {
                let code = ReasonCode::new(rest.u8().unwrap_or_default());
                let (mut reason_string, mut server_reference) = (None, None);
                let mut properties = PropertyIter::split(&mut rest);
                for (id, value) in &mut properties {
                    match (id, value) {
                        (id::REASON_STRING, PropertyValue::Text(text)) => {
                            reason_string = Some(lossy_text(text, ignored_errors));
                        }
                        (id::SERVER_REFERENCE, PropertyValue::Text(text)) => {
                            server_reference = Some(lossy_text(text, ignored_errors));
                        }
                        _ => {}
                    }
                }
                *ignored_errors |= properties.is_malformed;
                Packet::Disconnect(Disconnect {
                    code,
                    reason_string,
                    server_reference,
                })
            }
            PacketType::Auth => Packet::Authenticated,
            PacketType::Publish | PacketType::ClientOnly(_) => return None,
        })
    }

    fn connack(&self, mut rest: PacketReader<'_>, ignored_errors: &mut bool) -> Option<ConnAck> {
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
            topic_alias_maximum: 0,
            retain_available: true,
            wildcards_available: true,
            shared_available: true,
            subscription_ids_available: self.protocol == Protocol::V5,
            keep_alive: None,
            session_expiry: None,
            client_id: None,
            reason_string: None,
            server_reference: None,
        };
        if self.protocol == Protocol::V311 {
            return Some(connack);
        }
        let mut properties = PropertyIter::split(&mut rest);
        for (id, value) in &mut properties {
            let number = match value {
                PropertyValue::Number(number) => number,
                PropertyValue::Text(text) => {
                    let place = match id {
                        id::ASSIGNED_CLIENT_ID => {
                            connack.client_id = std::str::from_utf8(text).ok().map(str::to_owned);
                            *ignored_errors |= connack.client_id.is_none();
                            continue;
                        }
                        id::REASON_STRING => &mut connack.reason_string,
                        id::SERVER_REFERENCE => &mut connack.server_reference,
                        _ => continue,
                    };
                    *place = Some(lossy_text(text, ignored_errors));
                    continue;
                }
                PropertyValue::Pair(..) => continue,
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
                id::TOPIC_ALIAS_MAXIMUM => {
                    connack.topic_alias_maximum = u16::try_from(number).unwrap_or(u16::MAX);
                }
                id::RETAIN_AVAILABLE => connack.retain_available = number != 0,
                id::WILDCARDS_AVAILABLE => connack.wildcards_available = number != 0,
                id::SHARED_AVAILABLE => connack.shared_available = number != 0,
                id::SUBSCRIPTION_IDS_AVAILABLE => connack.subscription_ids_available = number != 0,
                id::SERVER_KEEP_ALIVE => connack.keep_alive = Some(short),
                id::SESSION_EXPIRY => connack.session_expiry = Some(number),
                _ => {}
            }
        }
        *ignored_errors |= properties.is_malformed;
        Some(connack)
    }

    fn reason_string(
        &self,
        rest: &mut PacketReader<'_>,
        ignored_errors: &mut bool,
    ) -> Option<String> {
        match self.protocol {
            Protocol::V5 => PropertyIter::split(rest).reason_string(ignored_errors),
            Protocol::V311 => None,
        }
    }
}

/// Topic, packet id and QoS of a PUBLISH; `None` if they are incomplete, or if the QoS is invalid.
fn head<'a>(first: u8, rest: &mut PacketReader<'a>) -> Option<(&'a [u8], u16, QoS)> {
    let qos = QoS::from_u8(first >> 1 & 3)?;
    let topic = rest.text()?;
    let packet_id = match qos {
        QoS::AtMostOnce => 0,
        QoS::AtLeastOnce | QoS::ExactlyOnce => rest.u16()?,
    };
    Some((topic, packet_id, qos))
}

/// Reads the properties of the message, its topic alias and its subscription identifiers. Returns
/// whether all texts are valid.
fn read(
    all: &mut PropertyIter<'_>,
    properties: &mut bridge_core::Properties,
    alias: &mut Option<u16>,
    subscription_ids: &mut Vec<u32>,
) -> bool {
    let mut sound = true;
    let mut text = |bytes| {
        let text = std::str::from_utf8(bytes)
            .ok()
            .filter(|text| !text.contains('\0'));
        sound &= text.is_some();
        text
    };
    for (id, value) in all {
        match (id, value) {
            (id::PAYLOAD_FORMAT, PropertyValue::Number(format)) => {
                properties.payload_format = match format {
                    0 => Some(PayloadFormat::Bytes),
                    1 => Some(PayloadFormat::Utf8),
                    _ => None,
                }
            }
            (id::MESSAGE_EXPIRY, PropertyValue::Number(seconds)) => {
                properties.message_expiry = Some(seconds);
            }
            (id::TOPIC_ALIAS, PropertyValue::Number(number)) => *alias = u16::try_from(number).ok(),
            (id::SUBSCRIPTION_ID, PropertyValue::Number(number)) => subscription_ids.push(number),
            (id::CONTENT_TYPE, PropertyValue::Text(bytes)) => {
                properties.content_type = text(bytes).map(str::to_owned);
            }
            (id::RESPONSE_TOPIC, PropertyValue::Text(bytes)) => {
                properties.response_topic = text(bytes).map(str::to_owned);
            }
            (id::CORRELATION_DATA, PropertyValue::Text(bytes)) => {
                properties.correlation_data = Some(Bytes::copy_from_slice(bytes));
            }
            (id::USER_PROPERTY, PropertyValue::Pair(name, value)) => {
                if let (Some(name), Some(value)) = (text(name), text(value)) {
                    properties.user_properties.push(name, value);
                }
            }
            _ => {}
        }
    }
    sound
}

/// The type of a packet, from its first byte.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PacketType {
    ConnAck,
    Publish,
    Ack(AckKind),
    SubAck,
    UnsubAck,
    PingResp,
    Disconnect,
    Auth,
    /// A packet that a broker must not send to this client.
    ClientOnly(&'static str),
}

impl PacketType {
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
            15 => Self::Auth,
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
            Self::Auth => "AUTH",
            Self::ClientOnly(name) => name,
        }
    }
}

/// The topic for a message whose topic or properties are not valid. No route takes it, so the bridge keeps the
/// message as a dead letter. It shows the first bytes of `text`, with `\xNN` for those that are not plain.
fn invalid_topic(text: &[u8]) -> Result<Topic, ProtocolViolation> {
    const SHOWN_BYTES: usize = 1_024;
    let shown = text
        .get(..SHOWN_BYTES)
        .unwrap_or(text)
        .escape_ascii()
        .to_string();
    let shown = shown.replace('+', "\\x2b").replace('#', "\\x23");
    Topic::parse(&format!("{}{shown}", Topic::INVALID_PREFIX)).map_err(|_| MALFORMED_PUBLISH)
}

#[cfg(test)]
mod tests;
