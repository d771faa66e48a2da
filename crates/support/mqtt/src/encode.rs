//! Encodes the packets that a client sends.

use std::num::NonZeroU32;

use bridge_core::{Message, Properties, QoS, ReasonCode, Subscription};
use bytes::{BufMut, BytesMut};

use crate::output::OutputBuffer;
use crate::property::id;
use crate::wire::{MAX_TEXT, length_size, put_length, put_text};
use crate::{AckKind, Protocol};

/// When the broker sends its retained messages for a subscription (MQTT 5 §3.8.3.1). On MQTT 3.1.1
/// it always sends them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RetainHandling {
    /// Also for an existing subscription.
    Always,
    /// Only for a new subscription.
    IfNew,
    /// Never.
    Never,
    /// Always, and only the values have the retain flag: Retain As Published is off.
    Fetch,
}

/// The highest number of topic aliases that a broker may use. Each alias keeps a topic of up to 64
/// KiB in memory for as long as the connection exists.
pub(crate) const MAX_TOPIC_ALIASES: u16 = 256;

/// The content of a CONNECT, MQTT 5 §3.1. Fields that MQTT 3.1.1 does not have are left out there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Connect {
    /// The client id. If it is empty, the broker assigns one.
    pub client_id: String,
    /// Whether the broker starts a new session.
    pub clean_start: bool,
    /// How long the client may be silent, in seconds; 0 means no limit.
    pub keep_alive: u16,
    /// The user name.
    pub username: Option<String>,
    /// The password.
    pub password: Option<Vec<u8>>,
    /// The enhanced authentication.
    pub authentication: Option<Authentication>,
    /// The message that the broker publishes when the client is gone.
    pub will: Option<Will>,
    /// How many seconds the broker keeps the session while the client is not connected.
    pub session_expiry: u32,
    /// How many QoS 1 and 2 messages the broker may send before it gets an acknowledgement.
    pub receive_maximum: u16,
    /// The largest packet that the broker may send; it silently drops larger messages.
    pub maximum_packet_size: Option<u32>,
    /// How many topic aliases the broker may use, at most 256.
    pub topic_alias_maximum: u16,
    /// Whether a CONNECT on MQTT 3.1.1 says that the client is a bridge, as Mosquitto's bridges do.
    /// A broker that supports this keeps the retain flag of the messages that it sends.
    pub bridge: bool,
}

impl Connect {
    /// A client that starts a new session, with the defaults of the standard and a keep-alive of
    /// one minute.
    pub fn new(client_id: impl Into<String>) -> Self {
        Self {
            client_id: client_id.into(),
            clean_start: true,
            keep_alive: 60,
            username: None,
            password: None,
            authentication: None,
            will: None,
            session_expiry: 0,
            receive_maximum: u16::MAX,
            maximum_packet_size: None,
            topic_alias_maximum: 0,
            bridge: false,
        }
    }
}

/// An enhanced authentication that needs only one step, MQTT 5 §4.12.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Authentication {
    /// The Authentication Method.
    pub method: String,
    /// The Authentication Data, at most 65,535 bytes.
    pub data: Vec<u8>,
}

/// A last will, MQTT 5 §3.1.2.5.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Will {
    /// The message to publish; its properties are not sent.
    pub message: Message,
    /// How many seconds the broker waits for the client to return before it publishes the message.
    pub delay: u32,
}

/// The size in bytes of the PUBLISH that carries `message`, fixed header included.
///
/// MQTT 5 §3.1.2.11.4 counts the whole packet against a Maximum Packet Size.
pub fn publish_size(protocol: Protocol, message: &Message) -> usize {
    let remaining = remaining_size(protocol, message);
    1 + length_size(remaining) + remaining
}

/// Whether all texts in `properties` can be encoded in a packet, MQTT 5 §1.5.4 and §1.5.6.
pub fn fits(properties: &Properties) -> bool {
    let text = |text: &str| text.len() <= MAX_TEXT && !text.contains('\0');
    let mut pairs = properties.user_properties.iter();
    let data = properties.correlation_data.as_ref();
    properties.content_type.as_deref().is_none_or(text)
        // MQTT 5 §3.3.2.3.5.
        && properties.response_topic.as_ref().is_none_or(|topic| text(topic) && !topic.contains(['+', '#']))
        && data.is_none_or(|data| data.len() <= MAX_TEXT)
        && pairs.all(|(name, value)| text(name) && text(value))
}

fn remaining_size(protocol: Protocol, message: &Message) -> usize {
    let head = 2 + message.topic.as_str().len() + id_size(message.qos);
    let properties = match protocol {
        Protocol::V5 => {
            let properties = properties_size(&message.properties);
            length_size(properties) + properties
        }
        Protocol::V311 => 0,
    };
    head + properties + message.payload.len()
}

const fn id_size(qos: QoS) -> usize {
    match qos {
        QoS::AtMostOnce => 0,
        QoS::AtLeastOnce | QoS::ExactlyOnce => 2,
    }
}

fn properties_size(properties: &Properties) -> usize {
    let text = |length: Option<usize>| length.map_or(0, |length| 3 + length);
    let pairs = properties.user_properties.iter();
    2 * usize::from(properties.payload_format.is_some())
        + 5 * usize::from(properties.message_expiry.is_some())
        + text(properties.content_type.as_ref().map(String::len))
        + text(properties.response_topic.as_ref().map(String::len))
        + text(properties.correlation_data.as_ref().map(bytes::Bytes::len))
        + pairs
            .map(|(name, value)| 5 + name.len() + value.len())
            .sum::<usize>()
}

/// `dup` says that the message was already sent with this packet id.
pub(crate) fn publish(
    out: &mut OutputBuffer,
    protocol: Protocol,
    message: &Message,
    packet_id: u16,
    dup: bool,
) {
    let first = 0x30 | u8::from(dup) << 3 | (message.qos as u8) << 1 | u8::from(message.retain);
    let gathered = out.gather();
    gathered.put_u8(first);
    put_length(gathered, remaining_size(protocol, message));
    put_text(gathered, message.topic.as_str().as_bytes());
    if message.qos != QoS::AtMostOnce {
        gathered.put_u16(packet_id);
    }
    if protocol == Protocol::V5 {
        put_length(gathered, properties_size(&message.properties));
        put_properties(gathered, &message.properties);
    }
    out.payload(&message.payload);
}

fn put_properties(out: &mut BytesMut, properties: &Properties) {
    if let Some(format) = properties.payload_format {
        out.put_slice(&[id::PAYLOAD_FORMAT, format as u8]);
    }
    if let Some(seconds) = properties.message_expiry {
        out.put_u8(id::MESSAGE_EXPIRY);
        out.put_u32(seconds);
    }
    let texts = [
        (
            id::CONTENT_TYPE,
            properties.content_type.as_ref().map(String::as_bytes),
        ),
        (
            id::RESPONSE_TOPIC,
            properties.response_topic.as_ref().map(String::as_bytes),
        ),
        (id::CORRELATION_DATA, properties.correlation_data.as_deref()),
    ];
    for (id, text) in texts {
        if let Some(text) = text {
            out.put_u8(id);
            put_text(out, text);
        }
    }
    for (name, value) in properties.user_properties.iter() {
        out.put_u8(id::USER_PROPERTY);
        put_text(out, name.as_bytes());
        put_text(out, value.as_bytes());
    }
}

pub(crate) fn acknowledge(
    out: &mut OutputBuffer,
    protocol: Protocol,
    kind: AckKind,
    packet_id: u16,
    code: ReasonCode,
) {
    let out = out.gather();
    let with_code = protocol == Protocol::V5 && code != ReasonCode::SUCCESS;
    out.put_slice(&[kind.first_byte(), 2 + u8::from(with_code)]);
    out.put_u16(packet_id);
    if with_code {
        out.put_u8(code.get());
    }
}

pub(crate) fn subscribe(
    out: &mut OutputBuffer,
    protocol: Protocol,
    packet_id: u16,
    subscriptions: &[Subscription],
    retained: RetainHandling,
    identifier: Option<NonZeroU32>,
) {
    let mut body = begin_request(protocol, packet_id, identifier);
    for subscription in subscriptions {
        put_text(&mut body, subscription.filter.as_str().as_bytes());
        let mut options = subscription.qos as u8;
        if protocol == Protocol::V5 {
            // With bit 3, the broker keeps the retain flag as it was published.
            options |= match retained {
                RetainHandling::Fetch => 0,
                RetainHandling::Always => 0b00_1000,
                RetainHandling::IfNew => 0b01_1000,
                RetainHandling::Never => 0b10_1000,
            };
            // No Local is a protocol error in a shared subscription, §3.8.3.1.
            let no_local = subscription.no_local && subscription.filter.share_group().is_none();
            options |= u8::from(no_local) << 2;
        }
        body.put_u8(options);
    }
    put_packet(out, 0x82, &body);
}

pub(crate) fn unsubscribe(
    out: &mut OutputBuffer,
    protocol: Protocol,
    packet_id: u16,
    filters: &[&str],
) {
    let mut body = begin_request(protocol, packet_id, None);
    for filter in filters {
        put_text(&mut body, filter.as_bytes());
    }
    put_packet(out, 0xA2, &body);
}

fn begin_request(protocol: Protocol, packet_id: u16, identifier: Option<NonZeroU32>) -> BytesMut {
    let mut body = BytesMut::new();
    body.put_u16(packet_id);
    if protocol == Protocol::V5 {
        let mut properties = BytesMut::new();
        if let Some(identifier) = identifier {
            properties.put_u8(id::SUBSCRIPTION_ID);
            put_length(&mut properties, identifier.get() as usize);
        }
        put_length(&mut body, properties.len());
        body.put_slice(&properties);
    }
    body
}

pub(crate) fn ping(out: &mut OutputBuffer) {
    out.gather().put_slice(&[0xC0, 0]);
}

/// On MQTT 3.1.1 a DISCONNECT has no reason code.
pub(crate) fn disconnect(out: &mut OutputBuffer, protocol: Protocol, code: ReasonCode) {
    match (protocol, code) {
        (Protocol::V311, _) | (_, ReasonCode::SUCCESS) => out.gather().put_slice(&[0xE0, 0]),
        (Protocol::V5, code) => out.gather().put_slice(&[0xE0, 1, code.get()]),
    }
}

pub(crate) fn connect(out: &mut OutputBuffer, protocol: Protocol, connect: &Connect) {
    let will = connect.will.as_ref();
    let username = match (protocol, &connect.username, &connect.password) {
        // MQTT 3.1.1 §3.1.2.9 forbids a password without a user name, but an empty user name is
        // valid.
        (Protocol::V311, None, Some(_)) => Some(""),
        (_, username, _) => username.as_deref(),
    };
    let flags = u8::from(username.is_some()) << 7
        | u8::from(connect.password.is_some()) << 6
        | will.map_or(0, |will| {
            0x04 | (will.message.qos as u8) << 3 | u8::from(will.message.retain) << 5
        })
        | u8::from(connect.clean_start) << 1;
    let level = match protocol {
        Protocol::V5 => 5,
        Protocol::V311 => 4 | u8::from(connect.bridge) << 7,
    };
    let mut body = BytesMut::new();
    put_text(&mut body, b"MQTT");
    body.put_slice(&[level, flags]);
    body.put_u16(connect.keep_alive);
    if protocol == Protocol::V5 {
        let mut properties = BytesMut::new();
        if connect.session_expiry > 0 {
            properties.put_u8(id::SESSION_EXPIRY);
            properties.put_u32(connect.session_expiry);
        }
        properties.put_u8(id::RECEIVE_MAXIMUM);
        properties.put_u16(connect.receive_maximum.max(1));
        if let Some(maximum) = connect.maximum_packet_size {
            properties.put_u8(id::MAXIMUM_PACKET_SIZE);
            properties.put_u32(maximum.max(1));
        }
        if connect.topic_alias_maximum > 0 {
            properties.put_u8(id::TOPIC_ALIAS_MAXIMUM);
            properties.put_u16(connect.topic_alias_maximum.min(MAX_TOPIC_ALIASES));
        }
        if let Some(authentication) = &connect.authentication {
            put_authentication(&mut properties, authentication);
        }
        put_length(&mut body, properties.len());
        body.put_slice(&properties);
    }
    put_text(&mut body, connect.client_id.as_bytes());
    if let Some(will) = will {
        if protocol == Protocol::V5 {
            let mut properties = BytesMut::new();
            if will.delay > 0 {
                properties.put_u8(id::WILL_DELAY);
                properties.put_u32(will.delay);
            }
            put_length(&mut body, properties.len());
            body.put_slice(&properties);
        }
        put_text(&mut body, will.message.topic.as_str().as_bytes());
        put_text(&mut body, &will.message.payload);
    }
    if let Some(username) = username {
        put_text(&mut body, username.as_bytes());
    }
    if let Some(password) = &connect.password {
        put_text(&mut body, password);
    }
    put_packet(out, 0x10, &body);
}

/// An AUTH with the reason code "Re-authenticate", MQTT 5 §3.15.
pub(crate) fn reauthenticate(out: &mut OutputBuffer, authentication: &Authentication) {
    let (mut body, mut properties) = (BytesMut::from(&[0x19][..]), BytesMut::new());
    put_authentication(&mut properties, authentication);
    put_length(&mut body, properties.len());
    body.put_slice(&properties);
    put_packet(out, 0xF0, &body);
}

fn put_authentication(properties: &mut BytesMut, authentication: &Authentication) {
    properties.put_u8(id::AUTHENTICATION_METHOD);
    put_text(properties, authentication.method.as_bytes());
    properties.put_u8(id::AUTHENTICATION_DATA);
    put_text(properties, &authentication.data);
}

fn put_packet(out: &mut OutputBuffer, first: u8, body: &[u8]) {
    let out = out.gather();
    out.put_u8(first);
    put_length(out, body.len());
    out.put_slice(body);
}

#[cfg(test)]
mod tests;
