//! The options for a connection.

use std::io;
use std::time::Duration;

use super::{
    Bytes, FrameReader, HashSet, PublishTracker, RawClient, RawPacket, RawProperty, SharedSocket,
    VecDeque, with_timeout,
};
use crate::codec::{ProtocolLevel, RawConnect, RawWill};
use crate::network::Upstream;

/// How long to wait for CONNACK.
const TIMEOUT: Duration = Duration::from_secs(20);

/// The options for a connection: by default a clean start and no keep-alive.
#[derive(Debug, Clone)]
#[must_use = "options connect nothing before `connect`"]
pub struct ClientOptions {
    connect: RawConnect,
    manual_acks: bool,
    bridge_bit: bool,
}

impl ClientOptions {
    /// Options for a client with this identifier.
    pub fn new(client_id: &str) -> Self {
        Self {
            connect: RawConnect {
                client_id: client_id.to_owned(),
                clean_start: true,
                ..RawConnect::default()
            },
            manual_acks: false,
            bridge_bit: false,
        }
    }

    /// Resumes the session at the broker if there is one, and keeps it for `expiry` after the end
    /// of the connection. With MQTT 3.1.1, the broker decides how long.
    pub fn resumed(mut self, expiry: Duration) -> Self {
        self.connect.clean_start = false;
        let seconds = u32::try_from(expiry.as_secs()).unwrap_or(u32::MAX);
        self.with(RawProperty::SessionExpiry(seconds))
    }

    /// Sets the version of the protocol.
    pub fn protocol(mut self, protocol: ProtocolLevel) -> Self {
        self.connect.protocol = protocol;
        self
    }

    /// Sets the highest bit of the protocol level, as Mosquitto's bridge does on MQTT 3.1.1.
    pub fn bridge_bit(mut self) -> Self {
        self.bridge_bit = true;
        self
    }

    /// Sets user name and password.
    pub fn user(mut self, name: &str, password: &str) -> Self {
        self.connect.username = Some(name.to_owned());
        self.connect.password = Some(Bytes::copy_from_slice(password.as_bytes()));
        self
    }

    /// Sets the keep-alive in seconds. The caller has to send something that often.
    pub fn keep_alive(mut self, seconds: u16) -> Self {
        self.connect.keep_alive = seconds;
        self
    }

    /// Sets a will.
    pub fn will(mut self, will: RawWill) -> Self {
        self.connect.will = Some(will);
        self
    }

    /// Adds a property of CONNECT.
    pub fn with(mut self, property: RawProperty) -> Self {
        self.connect.properties.push(property);
        self
    }

    /// The client does not acknowledge messages by itself: use [`RawClient::ack`].
    pub fn manual_acks(mut self) -> Self {
        self.manual_acks = true;
        self
    }

    /// Connects to this port, in memory or of 127.0.0.1.
    ///
    /// # Errors
    ///
    /// If the broker refuses, the error has the kind `ConnectionRefused` and contains the code.
    /// Also fails if nothing listens on the port, or if no valid CONNACK arrives in time.
    pub async fn connect(self, port: u16) -> io::Result<RawClient> {
        let protocol = self.connect.protocol;
        let work = async {
            let socket = SharedSocket::new(Upstream::find(port).connect().await?);
            let mut reader = FrameReader::new(socket.clone());
            let mut connect = RawPacket::Connect(self.connect).encode();
            // The level follows the name of the protocol.
            let name = connect.windows(4).position(|bytes| bytes == b"MQTT");
            connect[name.expect("a CONNECT") + 4] |= u8::from(self.bridge_bit) << 7;
            socket.write_all(&connect).await?;
            let Some(frame) = reader.next().await? else {
                return Err(io::ErrorKind::UnexpectedEof.into());
            };
            let connack = match RawPacket::decode_as(frame, protocol)? {
                RawPacket::ConnAck(connack) if connack.code == 0 => connack,
                RawPacket::ConnAck(connack) => {
                    return Err(io::Error::new(
                        io::ErrorKind::ConnectionRefused,
                        format!("the broker refused with 0x{:02x}", connack.code),
                    ));
                }
                other => {
                    return Err(io::Error::new(
                        io::ErrorKind::InvalidData,
                        format!("CONNACK was expected, not {other:?}"),
                    ));
                }
            };
            Ok(RawClient {
                socket,
                reader,
                out: Vec::new(),
                written: 0,
                protocol,
                connack,
                manual_acks: self.manual_acks,
                inbox: VecDeque::new(),
                control: VecDeque::new(),
                unreleased: HashSet::new(),
                sent: PublishTracker::new(),
                disconnected: None,
            })
        };
        with_timeout("CONNACK", TIMEOUT, work).await
    }
}
