//! MQTT sessions: connect, subscribe, publish and report the answers, acknowledge in order.
//!
//! A [`MqttReader`] is a [`Source`](bridge_core::Source), a [`MqttWriter`] is a
//! [`Sink`](bridge_core::Sink). They reconnect whenever their connection is lost. A session that
//! both receives and publishes has one connection: [`MqttReader::writer`] publishes on the
//! connection of the reader.
//!
//! This crate never gives up a message, never counts attempts and never sends a message again by
//! itself: it only reports the answers of the broker.
//!
//! ```text
//!   MqttWriter ─┐               ┌─ BrokerConnector: which broker, which credentials ─► dial
//!               ├─ MqttSession ─┼─ MqttConnection: bytes ─► bridge_mqtt::Client ─► bytes
//!   MqttReader ─┘               └─ ReconnectPolicy: when to connect again
//! ```
//!
//! | to find | look at |
//! |---|---|
//! | the settings of a session | [`SessionConfig`], `config` |
//! | the fields in the configuration file, and their rules | [`Mqtt`], `settings` |
//! | how the service starts and tests a session | `adapter`, `probe` |
//! | opening a connection: the fence and WebSocket | `dial`; TCP, proxy and TLS are in `bridge_net` |
//! | passwords, certificates, and their renewal | `keys` |
//! | the life of a session: back-off, collisions, failover, lease | `session` |
//! | one connection: reading, writing, keep-alive | `connection` |
//! | declared limits and presets | [`SessionLimits`], [`Preset`], `connection::rate_limiter` |
//! | subscriptions and received messages | `reader` |
//! | publishing, and the window | `writer` |
//!
//! ```no_run
//! # use std::sync::Arc;
//! # use bridge_core::{Answer, Message, Sink, SystemClock, Topic};
//! # use bridge_transport::{SessionConfig, MqttWriter, WriterIdentity};
//! # async fn publish(config: SessionConfig) -> Result<(), Box<dyn std::error::Error>> {
//! let writer = MqttWriter::start(config, WriterIdentity::ClientId, Arc::new(SystemClock::new()));
//! let link = writer.changed(writer.link()).await;
//! assert!(link.is_up());
//! let message = Message::new(Topic::parse("sensors/boiler/1")?, "21.5");
//! // First wait for a place in the window, then for the answer of the broker.
//! if let Ok(admitted) = writer.publish(message.into()).await {
//!     match admitted.await {
//!         Answer::Answered { code, .. } => println!("the broker says {code}"),
//!         other => println!("no answer: {other:?}"),
//!     }
//! }
//! writer.close().await;
//! # Ok(())
//! # }
//! ```

mod adapter;
mod check;
mod config;
mod connection;
mod dial;
mod drop_counter;
mod filter_record;
mod link;
mod publish;
mod receive;
mod retained;
mod role;
mod session;
mod settings;
mod stats;

pub use bridge_mqtt::{PORTABLE_CLIENT_ID, Protocol, UnsupportedFeature};
pub use bridge_transport_kit::{BrokerLimits, DesiredSubscriptions, SessionState, SessionStats};
pub use config::{
    Address, BrokerAddress, Brokers, ClientCertificate, DeclaredWindow, Dialer, DropCounterTopic,
    Duplex, Endpoint, HttpProxy, MqttLogin, Network, Oversized, Password, Preset, QosUnavailable,
    RetainUnavailable, Secret, SecretForm, SessionConfig, SessionKind, SessionLimits, StatusTopic,
    Tls, TlsVersion, Trust, WebSocket,
};
pub use publish::{MqttWriter, WriterIdentity};
pub use receive::{DowngradedSubscription, MqttReader, ReaderTuning, RefusedSubscription};
pub use settings::Mqtt;
