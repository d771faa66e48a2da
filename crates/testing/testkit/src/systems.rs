//! Real servers of the transports other than MQTT, each with a client that is not the bridge's.

mod amqp;
mod apache_kafka;
mod clients;
mod http;
mod influxdb;
mod jetstream;
mod kafka;
mod postgres;
mod redis;
mod s3;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

pub use self::amqp::RabbitmqServer;
pub use self::apache_kafka::ApacheKafka;
pub use bridge_test_programs::clients_folder;

pub use self::clients::PythonClient;
pub use self::http::{HttpApp, Nginx};
pub use self::influxdb::InfluxDb;
pub use self::jetstream::JetStream;
pub use self::kafka::KafkaServer;
pub use self::postgres::PostgresTable;
pub use self::redis::{RedisSentinel, RedisServer};
pub use self::s3::SeaweedFs;
use crate::{Proxy, RawPublish};

/// A message that a server has stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServerMessage {
    /// The payload.
    pub payload: String,
    /// The headers.
    pub headers: BTreeMap<String, String>,
}

/// A [`SystemUnderTest`] whose protocol has a login.
#[expect(async_fn_in_trait, reason = "a test runs on one thread")]
pub trait SystemWithLogin: SystemUnderTest {
    /// Some words of the server about [`Self::wrong_login`].
    const LOGIN_REFUSAL: &str;

    /// The fields of a session that sends to `url` with a login that the server refuses.
    fn wrong_login(url: &str) -> String {
        format!("url: '{url}', username: nobody, password: wrong-password")
    }

    /// The fields of a session whose password is in `file`.
    fn rotating_login(&self, file: &str) -> String {
        let session = Self::session(&self.destination().0);
        format!("{session}, username: rotating, password_file: '{file}'")
    }

    /// Makes `password` the only one for [`Self::rotating_login`].
    async fn set_password(&mut self, password: &str);
}

/// A [`SystemUnderTest`] in whose protocol a server can make an answer as long as it likes.
pub trait SystemWithAnswers: SystemUnderTest {
    /// The URL of a server at the port `PORT` of this machine.
    const URL: &str;
    /// Answers to the first bytes of a client, one for each way in which the protocol can make them long.
    const ENDLESS_ANSWERS: &[EndlessAnswer];
}

/// An answer that never ends.
#[derive(Debug, Clone, Copy)]
pub struct EndlessAnswer {
    /// Its first bytes, which mostly announce a huge length.
    pub beginning: &'static [u8],
    /// What follows again and again.
    pub repeated: &'static [u8],
}

impl EndlessAnswer {
    /// Letters follow the `beginning`.
    pub const fn after(beginning: &'static [u8]) -> Self {
        let repeated = b"a";
        Self {
            beginning,
            repeated,
        }
    }
}

/// A server for the [conformance suite](mod@crate::transport_conformance). Its messages have the topic
/// `numbers`, and a number as their payload.
#[expect(async_fn_in_trait, reason = "a test runs on one thread")]
pub trait SystemUnderTest {
    /// The fields of a binding that sends a message to the place that its topic names.
    const BINDING: &str;
    /// The reason for the dead letter of [`SystemUnderTest::bad_message`], and some words of the
    /// server.
    const REFUSAL: (&str, &str);

    /// How many messages the tests with a backlog send: a multiple of 100, and more than may be in flight.
    const BACKLOG: u64 = 2_000;
    /// The fields of a session for which the server creates no missing address.
    const CREATES_NOTHING: &str = "";
    /// The reason with which the server refuses a message for a [missing](Self::set_missing) address.
    const WHEN_MISSING: &str = "not_found";
    /// The states that a binding may have while the server is full.
    const WHEN_FULL: &[&str] = &["overloaded"];
    /// How many settled messages a source may not have acknowledged yet, with `receive_maximum: 20`.
    const UNACKNOWLEDGED: u64;
    /// Whether a kill makes the server forget the acknowledgements that it has just received.
    const FORGETS_ACKNOWLEDGEMENTS: bool = false;
    /// Whether the server, after a kill, hands out its unacknowledged messages before the newer ones.
    const KEEPS_ORDER_AFTER_KILL: bool = true;

    /// The fields of a session with the server at `url`.
    fn session(url: &str) -> String {
        format!("url: '{url}'")
    }

    /// Starts the server.
    async fn start() -> Self;
    /// The URL of a session that sends, and the proxy that its connections pass.
    fn destination(&self) -> (String, &Proxy);
    /// The same for a session that receives.
    fn source(&self) -> (String, &Proxy) {
        self.destination()
    }
    /// A message that the server refuses for good.
    fn bad_message() -> RawPublish;
    /// Kills the server with SIGKILL.
    async fn kill(&mut self);
    /// Starts the server again, with its data.
    async fn restart(&mut self);
    /// While the server is full, it cannot store messages.
    async fn set_full(&self, full: bool);
    /// Makes the place for the messages with this topic missing, or creates it.
    async fn set_missing(&self, topic: &'static str, missing: bool);
    /// The messages in the place for this topic, in their order.
    async fn arrivals_at(&self, topic: &str) -> Vec<ServerMessage>;
    /// The messages with the topic `numbers`.
    async fn arrivals(&self) -> Vec<ServerMessage> {
        self.arrivals_at("numbers").await
    }
    /// A number that grows when the server stores messages. This must work while the proxy stalls.
    async fn stored(&self) -> usize {
        self.arrivals().await.len()
    }
    /// Makes messages available for the bridge, each with the header `unit: K`.
    async fn feed(&mut self, numbers: Range<u64>);
}

/// How long a test waits for anything.
pub const TIMEOUT: Duration = Duration::from_secs(90);
