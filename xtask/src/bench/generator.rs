//! The load generator: a publisher at the source and a receiver at the destination.
//!
//! Both run in one thread and do little work for each message, so that the contender and the
//! brokers have the CPUs. They use MQTT 3.1.1. It has no Receive Maximum, so the publisher does not
//! have to wait for answers, and the generator controls the number of messages in flight.

use std::io;
use std::net::TcpStream;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use bridge_testkit::{Mosquitto, ProtocolLevel, RawClient, RawConnect, RawPublish};
use rustix::event::{PollFd, Timespec, poll};
use rustix::io::retry_on_intr;

use super::client::{connect, interest, readable, subscribe, write_some};
use super::load::{Load, TOPIC};
use super::passage::Passage;

/// The messages are published in groups of this size.
const CHUNK: u64 = 100;
/// The most bytes that are encoded before the socket accepts them.
const OUT_BYTES: usize = 256 * 1024;
/// A run has failed if nothing arrives for this time.
const STALL: Timespec = Timespec {
    tv_sec: 30,
    tv_nsec: 0,
};
/// How long it may take until the contender carries the first message.
const OPENING: Duration = Duration::from_secs(30);
/// How long to wait for one test message.
const PROBE: Duration = Duration::from_millis(50);
/// When no test message has arrived for this time, none is left.
const QUIET: Duration = Duration::from_millis(300);

/// A publisher at the source and a receiver at the destination.
#[derive(Debug)]
pub(super) struct Generator {
    publisher: TcpStream,
    receiver: TcpStream,
    load: Load,
    /// The beginning of each PUBLISH, up to its packet identifier. After the identifier comes the
    /// number of the message.
    head: Vec<u8>,
    /// The rest of the payload.
    filling: Vec<u8>,
}

impl Generator {
    /// Waits until the contender carries messages, and connects to both brokers.
    pub(super) async fn connect(
        source: &Mosquitto,
        destination: &Mosquitto,
        load: Load,
    ) -> Result<Self> {
        until_open(source, destination, load.round_trip).await?;
        let client = |port, client_id: &str| {
            connect(
                port,
                RawConnect {
                    protocol: ProtocolLevel::V311,
                    client_id: client_id.to_owned(),
                    clean_start: true,
                    ..RawConnect::default()
                },
            )
        };
        let publisher = client(source.port(), "bench-publisher")?;
        let receiver = client(destination.port(), "bench-receiver")?;
        subscribe(&receiver, ProtocolLevel::V311)?;
        for socket in [&publisher, &receiver] {
            socket.set_nonblocking(true)?;
        }
        let mut head = Vec::new();
        RawPublish::new(TOPIC, vec![0; load.payload]).put_as(&mut head, ProtocolLevel::V311);
        head.truncate(head.len() - load.payload - 2);
        Ok(Self {
            publisher,
            receiver,
            load,
            head,
            filling: vec![b'.'; load.payload - 8],
        })
    }

    /// Sends `messages` messages. Returns the time from the first published byte to the arrival of
    /// the last message. Returns an error unless every message arrives once and in order. Blocks
    /// the thread.
    pub(super) fn carry(&mut self, messages: u64) -> Result<Duration> {
        let began = Instant::now();
        let mut took = None;
        let (mut goal, mut sent, mut answered, mut arrived) = (0, 0, 0, 0);
        let (mut to_source, mut to_destination) = (Vec::new(), Vec::new());
        let (mut from_source, mut from_destination) = (Passage::new(), Passage::new());
        loop {
            if sent <= arrived + self.load.in_flight() {
                goal = messages.min(arrived + self.load.in_flight() + CHUNK);
            }
            let now = began.elapsed();
            while sent < goal && self.load.due(sent) <= now && to_source.len() < OUT_BYTES {
                self.put(sent, &mut to_source);
                sent += 1;
            }
            to_source.drain(..write_some(&self.publisher, &to_source)?);
            to_destination.drain(..write_some(&self.receiver, &to_destination)?);
            if let Some(took) = took
                && answered == messages
                && to_destination.is_empty()
            {
                return Ok(took);
            }
            let next = self.load.due(sent).saturating_sub(now);
            let waits = sent < goal && !next.is_zero();
            let more = (sent < goal && !waits) || !to_source.is_empty();
            let mut sockets = [
                PollFd::new(&self.publisher, interest(true, more)),
                PollFd::new(&self.receiver, interest(true, !to_destination.is_empty())),
            ];
            let time_limit = if waits { next.try_into()? } else { STALL };
            ensure!(
                retry_on_intr(|| poll(&mut sockets, Some(&time_limit)))? > 0 || waits,
                "only {arrived} of {messages} messages arrived"
            );
            let [source, destination] = sockets.map(|socket| socket.revents());
            if readable(source).context("the source")? {
                from_source.fill(&self.publisher).context("the source")?;
                from_source.admit(|kind, _| {
                    ensure!(*kind == 0x40, "the source sent 0x{kind:02x} and no PUBACK");
                    answered += 1;
                    Ok(true)
                })?;
                from_source.flush(io::sink())?;
            }
            if readable(destination).context("the destination")? {
                let passage = &mut from_destination;
                passage.fill(&self.receiver).context("the destination")?;
                passage.admit(|_, body| {
                    let (id, number) =
                        numbered(body).context("a message that is not from this benchmark")?;
                    ensure!(
                        number == arrived,
                        "message {number} arrived instead of message {arrived}"
                    );
                    arrived += 1;
                    let [high, low] = id;
                    to_destination.extend_from_slice(&[0x40, 2, high, low]);
                    Ok(true)
                })?;
                passage.flush(io::sink())?;
            }
            if arrived == messages {
                took.get_or_insert_with(|| began.elapsed());
            }
        }
    }

    /// Appends a PUBLISH.
    fn put(&self, number: u64, out: &mut Vec<u8>) {
        // From 1 to 65,535. When an identifier is used again, the source has long answered its
        // first message.
        let id = u16::try_from(number % 0xFFFF).unwrap_or_default() + 1;
        out.extend_from_slice(&self.head);
        out.extend_from_slice(&id.to_be_bytes());
        out.extend_from_slice(&number.to_be_bytes());
        out.extend_from_slice(&self.filling);
    }
}

/// The packet identifier and the number of a message. `body` begins after the length of the packet.
fn numbered(body: &[u8]) -> Option<([u8; 2], u64)> {
    let behind_topic = body.get(2 + TOPIC.len()..)?;
    let (id, payload) = behind_topic.split_first_chunk()?;
    Some((*id, u64::from_be_bytes(*payload.first_chunk()?)))
}

/// Publishes test messages until one arrives at the destination. Then receives the others, so that
/// they do not disturb the measurement.
async fn until_open(source: &Mosquitto, destination: &Mosquitto, delay: Duration) -> Result<()> {
    let mut publisher = RawClient::connect(source.port(), "bench-probe").await?;
    let mut receiver = RawClient::connect(destination.port(), "bench-probe-receiver").await?;
    receiver.subscribe(&[(TOPIC, 1)]).await?;
    let began = Instant::now();
    loop {
        publisher.publish(RawPublish::new(TOPIC, "probe")).await?;
        match receiver.recv(PROBE).await {
            Ok(_) => break,
            Err(error) if error.kind() == io::ErrorKind::TimedOut => {}
            Err(error) => return Err(error.into()),
        }
        if began.elapsed() > OPENING {
            bail!("no message crossed within {OPENING:?}");
        }
    }
    receiver.collect_until_quiet(QUIET + delay).await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    #[ignore = "needs Mosquitto: `cargo xtask test` runs it"]
    async fn a_message_out_of_order_fails_the_run() {
        let broker = Mosquitto::start().await;
        let load = Load {
            messages: 3_000,
            payload: 16,
            window: 20,
            round_trip: Duration::ZERO,
            rate: None,
        };
        // The same broker is source and destination, so every message arrives.
        let mut generator = Generator::connect(&broker, &broker, load).await.unwrap();
        generator.carry(load.messages).unwrap();

        let mut message = Vec::new();
        generator.put(7, &mut message);
        write_some(&generator.publisher, &message).unwrap();
        let error = generator.carry(load.messages).unwrap_err();
        assert_eq!(
            error.to_string(),
            "message 7 arrived instead of message 0",
            "{error:?}"
        );
    }
}
