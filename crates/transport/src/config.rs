//! The checked settings of a session.

mod connections;
mod endpoint;
mod limits;
mod login;
mod network;
mod preset;
mod window;

use std::num::NonZeroU16;
use std::time::Duration;

use bridge_core::quantity::show_duration;
use bridge_core::{Backoff, Name, Topic};
use bridge_mqtt::Protocol;
use schemars::JsonSchema;
use serde::Deserialize;

pub use bridge_net::Address;
use bridge_net::credentials::CredentialStore;
pub use bridge_net::dial::HttpProxy;
pub use bridge_net::keys::{ClientCertificate, Password, Secret, Tls, TlsVersion, Trust};
pub use endpoint::{BrokerAddress, Brokers, Endpoint, WebSocket};
pub use limits::SessionLimits;
pub use login::{MqttLogin, SecretForm};
pub(crate) use login::{SAS_RENEWAL, sas_token};
pub use network::{Dialer, Duplex, Network};
pub use preset::Preset;
pub use window::DeclaredWindow;

/// The settings of one session: its client id and its broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SessionConfig {
    /// The session's name.
    pub name: Name,
    /// The broker, or several brokers of which the session uses one at a time.
    pub brokers: Brokers,
    /// The network that opens the connections.
    pub network: Network,
    /// The version of MQTT.
    pub protocol: Protocol,
    /// The client id.
    pub client_id: String,
    /// If this is set, a session that also receives publishes on a second connection with this
    /// client id.
    pub publisher_client_id: Option<String>,
    /// How many connections publish side by side. More than one needs a session that only publishes.
    pub connections: u8,
    /// Whether the broker keeps the session of the receiving connection.
    pub kind: SessionKind,
    /// The login.
    pub login: MqttLogin,
    /// The credentials in use, which all connections of the session share.
    pub credentials: CredentialStore,
    /// The keep-alive: how long the connection may be silent, MQTT 5 §3.1.2.10. Whole seconds, at
    /// least 1.
    pub keep_alive: Duration,
    /// How long it may take to connect, from the TCP handshake to the CONNACK.
    pub connect_timeout: Duration,
    /// How long the broker may take to answer a message, once it has read it and has answered
    /// the older ones.
    pub answer_timeout: Duration,
    /// How long the line may take for 16 KiB of a message.
    pub write_timeout: Duration,
    /// Delays between attempts to connect.
    pub backoff: Backoff,
    /// How many published messages may be unanswered; the broker's Receive Maximum also limits
    /// this.
    pub max_in_flight: NonZeroU16,
    /// How many unacknowledged messages the broker may send: our Receive Maximum.
    pub receive_maximum: NonZeroU16,
    /// What the user has declared about the window of the broker.
    pub source_window: DeclaredWindow,
    /// See [`SourceWindow::max_sync_delay`](bridge_core::SourceWindow::max_sync_delay); `None` for its default.
    pub max_sync_delay: Option<Duration>,
    /// The topic on which the broker retains the number of messages that it has dropped, if any.
    pub drop_counter: Option<DropCounterTopic>,
    /// The largest packet in bytes that the session accepts.
    pub max_packet_size: u32,
    /// What happens to larger messages on a session that receives.
    pub oversized: Oversized,
    /// Whether a CONNECT on MQTT 3.1.1 says that the client is a bridge. Mosquitto and some other
    /// brokers then keep the retain flag of the messages that they send; on MQTT 5 every client can
    /// request this.
    pub bridge_bit: bool,
    /// Whether the session connects without the bridge bit to a broker that refuses it.
    pub bridge_bit_fallback: bool,
    /// What happens to a message whose QoS the broker does not support.
    pub qos_unavailable: QosUnavailable,
    /// What happens to a retained message if the broker does not support retained messages.
    pub retain_unavailable: RetainUnavailable,
    /// Whether all retained messages are sent again when the broker seems to have lost them.
    pub restore_retained: bool,
    /// Whether the session checks after a lost connection that the broker has kept its retained messages.
    pub repairs_retained: bool,
    /// How often the broker saves its retained messages, if it does not save each one at once.
    pub save_interval: Option<Duration>,
    /// Where the store keeps the QoS 2 exchanges of this session; `None` if they end with the process.
    pub exchanges: Option<bridge_core::SessionExchanges>,
    /// Whether a binding can publish with QoS 2, so that an earlier process may have left exchanges unfinished.
    pub sends_qos_2: bool,
    /// The cloud service whose values are already filled into the other fields, if any.
    pub preset: Option<Preset>,
    /// The limits that the broker does not announce.
    pub limits: SessionLimits,
    /// The file in which version 0.2.0 or `record-values` has saved the retained messages of two-way
    /// routes. The session adds them to its records, and removes the file.
    pub values_file: Option<std::path::PathBuf>,
    /// The topic on which the session publishes whether it is connected, if any.
    pub status: Option<StatusTopic>,
    /// Whether `client_id` belongs to another member of a group. The session then ends with its first
    /// connection, so that it never disconnects that member twice.
    pub is_substitute: bool,
}

impl SessionConfig {
    /// A session for MQTT 5 with the documented defaults. If you set another protocol, also set its
    /// [`Protocol::default_window`].
    pub fn new(name: Name, brokers: Brokers, client_id: impl Into<String>) -> Self {
        let protocol = Protocol::default();
        let seconds = Duration::from_secs;
        #[expect(
            clippy::expect_used,
            clippy::missing_panics_doc,
            reason = "these constants are valid"
        )]
        Self {
            name,
            brokers,
            network: Network::System,
            protocol,
            client_id: client_id.into(),
            publisher_client_id: None,
            connections: 1,
            kind: SessionKind::Persistent {
                expiry: seconds(24 * 60 * 60),
            },
            login: MqttLogin::default(),
            credentials: CredentialStore::default(),
            keep_alive: seconds(30),
            connect_timeout: seconds(10),
            answer_timeout: seconds(20),
            write_timeout: seconds(10),
            backoff: Backoff::try_new(seconds(1), seconds(60)).expect("1 s is less than 60 s"),
            max_in_flight: protocol.default_window(),
            receive_maximum: NonZeroU16::new(256).expect("256 is not 0"),
            source_window: DeclaredWindow::default(),
            max_sync_delay: None,
            drop_counter: None,
            max_packet_size: 4 << 20,
            oversized: Oversized::default(),
            bridge_bit: false,
            bridge_bit_fallback: false,
            qos_unavailable: QosUnavailable::default(),
            retain_unavailable: RetainUnavailable::default(),
            restore_retained: true,
            repairs_retained: false,
            save_interval: None,
            exchanges: None,
            sends_qos_2: false,
            preset: None,
            limits: SessionLimits::default(),
            values_file: None,
            status: None,
            is_substitute: false,
        }
    }
}

/// The largest WebSocket frame that is accepted if the broker may send messages that are too large
/// to keep.
const LARGEST_FRAME: u32 = 64 << 20;

impl SessionConfig {
    /// The preset, the fields that it can fill, and the limits: names with values, as in the file.
    pub(crate) fn limit_fields(&self) -> Vec<(&'static str, String)> {
        let mut fields = Vec::new();
        if let Some(preset) = self.preset {
            let qos = match self.qos_unavailable {
                QosUnavailable::Refuse => "refuse",
                QosUnavailable::DowngradeTo1 => "downgrade_to_1",
                QosUnavailable::Downgrade => "downgrade",
            };
            fields.extend([
                ("preset", preset.to_string()),
                ("protocol", self.protocol.to_string()),
                ("max_in_flight", self.max_in_flight.to_string()),
                ("on_qos_unavailable", qos.to_owned()),
            ]);
            if self.retain_unavailable == RetainUnavailable::Strip {
                fields.push(("on_retain_unavailable", "strip".to_owned()));
            }
            if let (Protocol::V5, SessionKind::Persistent { expiry }) = (self.protocol, self.kind) {
                fields.push(("session_expiry", show_duration(expiry)));
            }
            let mut tls = self.brokers.iter().filter_map(|broker| broker.tls.as_ref());
            if let Some(tls) = tls.find(|tls| !tls.alpn.is_empty()) {
                fields.push(("tls.alpn", tls.alpn.join(", ")));
            }
        }
        if self.connections > 1 {
            fields.push(("connections", self.connections.to_string()));
        }
        fields.extend(self.limits.fields());
        fields
    }

    /// The largest WebSocket frame that is accepted. A frame is in memory as a whole.
    pub(crate) fn largest_frame(&self) -> u32 {
        match self.oversized {
            Oversized::Withheld => self.max_packet_size,
            Oversized::Reported => self.max_packet_size.max(LARGEST_FRAME),
        }
    }
}

/// What happens to a message that is larger than the session accepts (MQTT 5 §3.1.2.11.4).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
pub enum Oversized {
    /// The broker gets the limit and does not send the message. The bridge cannot notice this.
    #[default]
    #[serde(rename = "withhold")]
    Withheld,
    /// The broker sends the message. The session acknowledges, counts and logs it, but does not
    /// keep it.
    #[serde(rename = "report")]
    Reported,
}

/// What happens to a message whose QoS is higher than the broker's Maximum QoS (MQTT 5 §3.2.2.3.4).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum QosUnavailable {
    /// The session refuses the message without sending it, and it becomes a dead letter.
    Refuse,
    /// A message of QoS 2 is sent with QoS 1, and counted; if the broker has only QoS 0, which can lose
    /// messages, it is the same as `refuse`.
    #[default]
    #[serde(rename = "downgrade_to_1")]
    DowngradeTo1,
    /// The message is sent with the highest QoS that the broker supports, and counted.
    Downgrade,
}

/// What happens to a retained message if the broker does not support retained messages (MQTT 5
/// §3.2.2.3.5).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RetainUnavailable {
    /// The session refuses the message without sending it, and it becomes a dead letter.
    #[default]
    Refuse,
    /// The message is sent without the retain flag, and counted.
    Strip,
}

/// The topic on which a broker retains the number of messages that it has dropped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DropCounterTopic {
    /// The topic.
    pub topic: Topic,
    /// Whether the user has named it. A refusal is then a warning, and the session keeps asking.
    pub is_declared: bool,
}

impl DropCounterTopic {
    /// The counter of Mosquitto, which a session reads if its broker allows that.
    pub fn usual() -> Option<Self> {
        Some(Self {
            topic: Topic::parse("$SYS/broker/publish/messages/dropped").ok()?,
            is_declared: false,
        })
    }
}

/// A topic on which a session publishes whether it is connected: a retained birth message on each
/// connect, and the last will.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StatusTopic {
    /// The topic.
    pub topic: Topic,
    /// The payload while the session is connected. With `None` there is no birth message, and the
    /// broker does not delay the will.
    pub online: Option<String>,
    /// The payload when the session is not connected.
    pub offline: String,
}

/// Whether the broker keeps the session of the receiving connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SessionKind {
    /// No: each connection starts a new session (clean start, no expiry).
    Ephemeral,
    /// Yes: the broker keeps subscriptions and unacknowledged messages for `expiry` while the
    /// session is not connected.
    Persistent {
        /// The session expiry interval; whole seconds.
        expiry: Duration,
    },
}

impl SessionKind {
    /// The expiry of a session that does not expire, MQTT 5 §3.1.2.11.2.
    pub const NO_EXPIRY: Duration = Duration::from_secs(0xFFFF_FFFF);

    /// How many seconds the broker keeps the session; `None` if it does not.
    pub(crate) fn expiry_seconds(self) -> Option<u32> {
        match self {
            Self::Ephemeral => None,
            Self::Persistent { expiry } => {
                Some(u32::try_from(expiry.as_secs()).unwrap_or(u32::MAX))
            }
        }
    }
}
