//! A server of each transport behind a proxy, and its faults.

use std::time::Duration;

use clap::ValueEnum;

use super::QUIET;
use crate::numbered::DIGITS;
use crate::signal::Signal;
use crate::systems::{HttpApp, RedisServer, SystemUnderTest as _, Tansu};
use crate::{ArrivalCounts, CutMode, MessageCollector, Mosquitto, Proxy};

/// The protocol of a destination.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum DestinationProtocol {
    /// Mosquitto, with a subscriber
    Mqtt,
    /// An HTTP server in this process
    Http,
    /// Tansu
    Kafka,
    /// Redis Streams
    Redis,
}

/// Why a destination cannot keep up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum DestinationFault {
    /// The destination is healthy and near
    None,
    /// The destination reads half as fast as the publisher sends
    Slow,
    /// The server is halted, and its connections stay open
    Halted,
    /// The open connections fall silent for good, and new ones work
    HalfOpen,
    /// A round trip takes 200 ms
    #[value(name = "200ms")]
    Latency,
    /// The line has 128 kbit/s
    #[value(name = "128kbit")]
    Bandwidth,
}

pub(super) enum DestinationServer {
    Mqtt(MessageCollector, Box<Mosquitto>, Proxy),
    Http(HttpApp, Proxy),
    Kafka(Box<Tansu>),
    Redis(Box<RedisServer>),
}

impl DestinationServer {
    pub(super) async fn start(transport: DestinationProtocol) -> Self {
        match transport {
            DestinationProtocol::Mqtt => {
                // The bridge drains its backlog faster than the subscriber reads, so this broker
                // needs a longer queue.
                let broker = Mosquitto::builder().stock().max_queued_messages(1_000_000);
                let broker = broker.start().await;
                let collector = MessageCollector::start(broker.port(), "plants/#").await;
                let proxy = Proxy::start(broker.port()).await;
                Self::Mqtt(collector, Box::new(broker), proxy)
            }
            DestinationProtocol::Http => {
                let app = HttpApp::start().await;
                let proxy = Proxy::start(app.port()).await;
                Self::Http(app, proxy)
            }
            DestinationProtocol::Kafka => {
                let kafka = Tansu::in_memory_behind_proxy().await;
                kafka.create("out", 1).await;
                Self::Kafka(Box::new(kafka))
            }
            DestinationProtocol::Redis => Self::Redis(Box::new(RedisServer::start().await)),
        }
    }

    /// The URL of the session, and the field of the binding that says where messages go.
    pub(super) fn url_and_address(&self) -> (String, (&str, &str)) {
        let (scheme, address) = match self {
            Self::Mqtt(..) => ("mqtt", ("topic", "plants/7/{topic}")),
            Self::Http(..) => ("http", ("path", "{topic}")),
            Self::Kafka(_) => ("kafka", ("topic", "out")),
            Self::Redis(_) => ("redis", ("stream", "out")),
        };
        (
            format!("{scheme}://127.0.0.1:{}", self.proxy().port()),
            address,
        )
    }

    pub(super) fn cause(&self, fault: DestinationFault, bytes_per_second: u32) {
        let proxy = self.proxy();
        match fault {
            DestinationFault::None => {}
            DestinationFault::Slow => proxy.bandwidth(Some(bytes_per_second * 8 / 2)),
            DestinationFault::Halted => {
                // Otherwise the proxy would go on reading, and keep the data in memory.
                proxy.stall();
                match self {
                    Self::Mqtt(_, broker, _) => broker.pause(),
                    Self::Http(..) => {}
                    Self::Kafka(kafka) => kafka.server.signal(Signal::STOP),
                    Self::Redis(redis) => redis.server.signal(Signal::STOP),
                }
            }
            DestinationFault::HalfOpen => proxy.cut(CutMode::HalfOpen),
            DestinationFault::Latency => proxy.delay(Duration::from_millis(100)),
            DestinationFault::Bandwidth => proxy.bandwidth(Some(128_000)),
        }
    }

    /// Ends the fault. A half-open connection stays so: the bridge has to notice it.
    pub(super) fn lift(&self) {
        self.proxy().resume();
        self.proxy().bandwidth(None);
        self.proxy().delay(Duration::ZERO);
        match self {
            Self::Mqtt(_, broker, _) => broker.resume(),
            Self::Http(..) => {}
            Self::Kafka(kafka) => kafka.server.signal(Signal::CONT),
            Self::Redis(redis) => redis.server.signal(Signal::CONT),
        }
    }

    /// Counts the messages at the final receiver, after the bridge has `delivered` so many.
    pub(super) async fn tally(&self, delivered: u64) -> ArrivalCounts {
        let payloads: Vec<String> = match self {
            Self::Mqtt(collector, ..) => {
                collector.until_quiet(delivered, QUIET).await;
                return collector.tally();
            }
            Self::Http(app, _) => app.accepted().into_iter().map(|(_, body)| body).collect(),
            Self::Kafka(kafka) => {
                let lines = kafka.client(&format!("out prefixes {DIGITS}"), "").await;
                lines.lines().map(str::to_owned).collect()
            }
            Self::Redis(redis) => {
                // Whole payloads as JSON would cost more CPU time than the run itself.
                let prefixes = format!(
                    "EVAL \"local all = {{}} \
                     for n, entry in ipairs(redis.call('XRANGE', 'out', '-', '+')) do \
                     for i, field in ipairs(entry[2]) do \
                     if field == 'payload' then all[n] = entry[2][i + 1]:sub(1, {DIGITS}) end \
                     end end return all\" 0"
                );
                serde_json::from_value(redis.call(&prefixes).await).unwrap()
            }
        };
        let mut tally = ArrivalCounts::default();
        for payload in payloads {
            tally.record_number(payload[..DIGITS].parse().unwrap(), false);
        }
        tally
    }

    fn proxy(&self) -> &Proxy {
        match self {
            Self::Mqtt(.., proxy) | Self::Http(_, proxy) => proxy,
            Self::Kafka(kafka) => kafka.destination().1,
            Self::Redis(redis) => redis.destination().1,
        }
    }
}
