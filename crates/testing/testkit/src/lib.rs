//! Tools for the tests of the workspace. They are never part of the service.
//!
//! - **Brokers:** [`Mosquitto`] is a real broker that a test can stop, kill, pause and give a new
//!   ACL. [`ScriptedBroker`] answers byte for byte as the test says. [`Rabbitmq`], [`Nats`],
//!   [`Ejabberd`], [`ActiveMq`] and [`Aedes`] are other real brokers.
//! - **Other servers:** [`Postgres`] is a real database, and [`Prometheus`] evaluates alert rules.
//!   [`ApiServer`] is the API server of Kubernetes, and [`containers`] runs real pods and Docker.
//!   [`systems`] has nginx, Redis and Apache Kafka, for the tests in [`mod@transport_conformance`].
//! - **Connections:** [`Proxy`] breaks the connection to a broker, and [`PacketLine`] is a slow line
//!   that carries IP packets. [`TlsFront`], [`WebSocketFront`]
//!   and [`TunnelProxy`] add other ways to reach it. An [`CertificateAuthority`] creates the certificates during
//!   the test.
//! - **Client:** [`RawClient`] is an MQTT client on the same small [`codec`]. So no test checks a
//!   client library with itself.
//! - **The bridge:** [`BridgeProcess`] runs the program under test in its own [`Installation`], and
//!   a [`Browser`](browser::Browser) opens its page.
//! - **Steps:** [`readings`] computes the right windows and alarms from what was published.
//! - **Stores and sinks:** [`store_conformance`] has the tests that every implementation of the
//!   store contract has to pass. [`MemoryStore`] is a simple store; [`FailingStore`] and
//!   [`SteadySink`] are for tests of the runtime.
//!
//! # Which fake broker is for what
//!
//! | broker | use it to | why it is not one of the others |
//! |---|---|---|
//! | [`ScriptedBroker`] | test one session, or the executable, against exact packets. With [`ScriptedBroker::in_memory`] the test runs in simulated time | it forwards nothing and keeps no session, so it can break every rule |
//! | [`MemoryBroker`](memory_broker::MemoryBroker) | test the runtime with a source that counts attempts and has its own dead letters (I19) | it speaks no MQTT: it implements `Source` and `Sink` |
//! | that of `bridge-simulation` | run the whole bridge under faults | it forwards, keeps sessions and retained messages, and records each message for the judges |
//! | that of `bridge-demo` | show the bridge | it is shipped, and this crate is not |
//! | those of `bridge-harness`, in `bench/minimal.rs` | measure the bridge | they make and check messages in threads of their own, at nearly no cost |
//!
//! [`Behaviour`], [`LimitedBroker`] and the random brokers in `crates/transport/tests/schedules` are
//! scripts for the [`ScriptedBroker`]. Write another script before you write another broker.
//!
//! # Rules
//!
//! Apart from the stores and sinks, this crate shares no code with the bridge and uses no MQTT
//! library. If something goes wrong here, the test fails with a message that says what and where:
//! the helpers panic, and the client returns [`std::io::Error`]. Everything stops on drop.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::missing_panics_doc,
    reason = "test code should fail loudly"
)]

mod balancer;
pub mod browser;
pub mod codec;
pub mod containers;
pub mod http;
pub mod memory_broker;
pub mod readings;
pub mod store_conformance;
pub mod systems;
pub mod transport_conformance;

mod acceptor;
mod activemq;
mod aedes;
mod api_server;
mod certificates;
mod client;
mod clock;
mod collector;
mod ejabberd;
mod exceptions;
mod failing_store;
mod feeder;
mod frames;
mod http_head;
mod http_proxy;
mod installation;
mod ledger;
mod memory;
mod memory_store;
mod mosquitto;
mod nats;
mod network;
mod numbered;
mod packet_line;
mod permit;
mod port;
mod postgres;
mod process;
mod program;
mod prometheus;
mod proxy;
mod rabbitmq;
mod rng;
mod scripted;
mod shifted_clock;
mod signal;
mod socket;
mod steady_sink;
mod terminal;
mod tls_front;
mod token_server;
mod wait;
mod websocket_front;

pub use acceptor::Acceptor;
pub use activemq::ActiveMq;
pub use aedes::Aedes;
pub use api_server::{ApiServer, helm};
pub use balancer::Balancer;
pub use bridge_test_programs::{
    NPM_PACKAGES, find_program, generator_folder, npm_folder, previous_release, require_program,
    search_path,
};
pub use certificates::{CertificateAuthority, CertifiedKeyFiles};
pub use client::{ClientOptions, PublishReport, RawClient};
pub use clock::TokioClock;
pub use codec::{
    ProtocolLevel, RawAck, RawAckKind, RawConnAck, RawConnect, RawDisconnect, RawPacket,
    RawProperty, RawPublish, RawSubAck, RawSubscribe, RawUnsubscribe,
};
pub use collector::MessageCollector;
pub use ejabberd::Ejabberd;
pub use exceptions::{Exception, ExceptionCounts};
pub use failing_store::{FailingStore, WriteKind};
pub use feeder::{FeedLoad, Feeder};
pub use http_head::RequestHead;
pub use http_proxy::TunnelProxy;
pub use installation::{Installation, TestConfig};
pub use ledger::BindingLedger;
pub use memory::resident_kib;
pub use memory_store::MemoryStore;
pub use mosquitto::{Mosquitto, MosquittoBuilder};
pub use nats::Nats;
pub use network::MemoryStream;
pub use numbered::{ArrivalCounts, number_of, numbered, trickle};
pub use packet_line::{LineCounts, LineSettings, PacketLine, enter_own_network};
pub use permit::ScriptedPermit;
pub use port::PortLease;
pub use postgres::{PgBouncer, Postgres};
pub use process::{BridgeProcess, BridgeProcessBuilder, MetricSample, ScrapedMetrics, executable};
pub use prometheus::{Prometheus, promtool};
pub use proxy::{CutMode, ForwardedPacket, Proxy};
pub use rabbitmq::Rabbitmq;
pub use rng::SeededRng;
pub use scripted::{
    Behaviour, BrokerConnection, EnforcedLimits, LimitedBroker, PublishReply, ReceivedPublish,
    ScriptedBroker,
};
pub use shifted_clock::ShiftedClock;
pub use steady_sink::SteadySink;
pub use terminal::open_terminal;
pub use tls_front::{Handshake, TlsFront, TlsFrontBuilder};
pub use token_server::{TokenServer, is_current_token, unsigned_token};
pub use wait::{wait_for, wait_until};
pub use websocket_front::{WebSocketFront, WebSocketFrontBuilder};
