//! MQTT 3.1.1 and 5 for clients, without I/O.
//!
//! A [`Decoder`] turns the bytes of a broker into packets. A [`Client`] knows what the packets mean
//! and what may be sent next. Neither has a socket, a clock or a task. A reason code stays the byte
//! that the broker sent, even if the standard does not define it. An error that can be ignored
//! never ends a connection.
//!
//! ```text
//!   socket ── bytes ──► Decoder ── Packet ──► Client ── ClientEvent ──► the caller
//!   socket ◄─────── OutputBuffer ◄─────────── Client ◄── publish, settle, subscribe,
//!                                                        check_deadlines
//! ```
//!
//! A complete exchange with a broker that refuses the message:
//!
//! ```
//! # use bridge_core::{Message, ReasonCode, Topic};
//! # use bridge_mqtt::{Client, Connect, Decoder, ClientEvent, OutputBuffer, Protocol};
//! # use std::time::Duration;
//! # let now = Duration::ZERO;
//! let mut client = Client::new(Protocol::V5, 100, 100);
//! let mut decoder = Decoder::new(Protocol::V5, None, 4 << 20);
//! client.connect(&Connect::new("plant-7"), false, now);
//! let mut hear = |client: &mut Client<_>, bytes: &[u8]| {
//!     decoder.decode(&mut bytes.into()).map(|packet| client.received(packet.unwrap(), now))
//! };
//! hear(&mut client, b"\x20\x03\0\0\0")?; // CONNACK
//! client.publish(&Message::new(Topic::parse("t")?, "21.5"), "my claim", now);
//! let answer = hear(&mut client, b"\x40\x03\0\x01\x87")?; // PUBACK
//! let ClientEvent::Answered("my claim", ack) = answer else { panic!("{answer:?}") };
//! assert_eq!(ack.code, ReasonCode::NOT_AUTHORIZED);
//! let mut output = OutputBuffer::default();
//! client.output(&mut output); // CONNECT and PUBLISH, for the socket
//! # assert_eq!(output.len(), 37);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#[cfg(test)]
mod arbitrary;
mod client;
mod decode;
mod encode;
/// The code that the fuzz target and the tests call: see `fuzz/`.
#[cfg(any(test, fuzzing))]
#[allow(
    clippy::cast_possible_truncation,
    clippy::expect_used,
    clippy::missing_panics_doc,
    reason = "only for tests, which have to fail loudly"
)]
pub mod hostile;
mod inbound;
mod keep_alive;
mod outbound;
mod output;
mod packet;
mod progress;
mod property;
mod protocol;
mod unknown_ids;
mod violation;
mod window;
mod wire;

pub use client::{Client, ClientEvent, ConnectionParams, PublishResult, UnansweredClaim};
pub use decode::Decoder;
pub use encode::{Authentication, Connect, RetainHandling, Will, fits, publish_size};
pub use inbound::{AckDecision, AckScope, AckTicket};
pub use keep_alive::KeepAliveStatus;
pub use output::OutputBuffer;
pub use packet::{Ack, AckKind, ConnAck, Disconnect, Packet, Publish, SubAck, UnusableMessage};
pub use progress::Timeouts;
pub use protocol::{PORTABLE_CLIENT_ID, Protocol, UnsupportedFeature};
pub use violation::ProtocolViolation;
pub use window::Bottleneck;
