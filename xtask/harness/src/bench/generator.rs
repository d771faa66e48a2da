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
use super::load::Load;
use super::message::{ExpectedOrder, MessageFormat, Timings};
use super::passage::Passage;

/// The first bytes of these packets (MQTT 3.1.1 §2.2).
const PUBACK: u8 = 0x40;
const PUBREC: u8 = 0x50;
const PUBREL: u8 = 0x62;
const PUBCOMP: u8 = 0x70;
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
    format: MessageFormat,
}

impl Generator {
    /// Waits until the contender carries messages, and connects to both brokers.
    pub(super) async fn connect(
        source: &Mosquitto,
        destination: &Mosquitto,
        load: Load,
    ) -> Result<Self> {
        until_open(source, destination, load).await?;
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
        subscribe(&receiver, ProtocolLevel::V311, load.qos.min(1))?;
        for socket in [&publisher, &receiver] {
            socket.set_nonblocking(true)?;
        }
        Ok(Self {
            publisher,
            receiver,
            load,
            format: MessageFormat::new(load, ProtocolLevel::V311),
        })
    }

    /// Sends `messages` messages. Returns an error unless every message arrives once and in order.
    /// Blocks the thread.
    pub(super) fn carry(&mut self, messages: u64) -> Result<Timings> {
        let began = Instant::now();
        let (mut timings, mut order) = (Timings::default(), ExpectedOrder::new(self.load));
        let (mut goal, mut sent, mut answered, mut arrived) = (0, 0, 0, 0);
        let (mut to_source, mut to_destination) = (Vec::new(), Vec::new());
        let (mut from_source, mut from_destination) = (Passage::new(), Passage::new());
        loop {
            if sent <= arrived + self.load.in_flight() {
                goal = messages.min(arrived + self.load.in_flight() + CHUNK);
            }
            // Mosquitto drops messages of QoS 2 beyond its window.
            let goal = match self.load.qos {
                2 => goal.min(answered + u64::from(self.load.window)),
                _ => goal,
            };
            let now = began.elapsed();
            while sent < goal && self.load.due(sent) <= now && to_source.len() < OUT_BYTES {
                self.format.put(sent, now, &mut to_source);
                sent += 1;
            }
            to_source.drain(..write_some(&self.publisher, &to_source)?);
            to_destination.drain(..write_some(&self.receiver, &to_destination)?);
            let is_answered = answered == messages || self.load.qos == 0;
            if arrived == messages && is_answered && to_destination.is_empty() {
                return Ok(timings);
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
                from_source.admit(|kind, packet_id| {
                    match *kind {
                        PUBACK | PUBCOMP => answered += 1,
                        PUBREC => to_source.extend([PUBREL, 2].iter().chain(&*packet_id)),
                        _ => bail!("the source sent 0x{kind:02x} and no acknowledgement"),
                    }
                    Ok(true)
                })?;
                from_source.flush(io::sink())?;
            }
            if readable(destination).context("the destination")? {
                let passage = &mut from_destination;
                passage.fill(&self.receiver).context("the destination")?;
                let now = began.elapsed();
                passage.admit(|_, body| {
                    let message = self.format.read(body)?;
                    order.check(message.number)?;
                    arrived += 1;
                    timings.took = now;
                    timings
                        .latencies
                        .push(now.saturating_sub(message.published));
                    to_destination.extend(message.puback.iter().flatten());
                    Ok(true)
                })?;
                passage.flush(io::sink())?;
            }
        }
    }
}

/// Publishes test messages until one arrives at the destination. Then receives the others, so that
/// they do not disturb the measurement.
async fn until_open(source: &Mosquitto, destination: &Mosquitto, load: Load) -> Result<()> {
    let mut publisher = RawClient::connect(source.port(), "bench-probe").await?;
    let mut receiver = RawClient::connect(destination.port(), "bench-probe-receiver").await?;
    let topic = load.topic(0);
    receiver.subscribe(&[(&topic, 1)]).await?;
    let began = Instant::now();
    loop {
        publisher.publish(RawPublish::new(&topic, "probe")).await?;
        match receiver.recv(PROBE).await {
            Ok(_) => break,
            Err(error) if error.kind() == io::ErrorKind::TimedOut => {}
            Err(error) => return Err(error.into()),
        }
        if began.elapsed() > OPENING {
            bail!("no message crossed within {OPENING:?}");
        }
    }
    receiver
        .collect_until_quiet(QUIET + load.round_trip)
        .await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    #[ignore = "long suite: it needs Mosquitto"]
    async fn a_message_out_of_order_fails_the_run() {
        let broker = Mosquitto::start().await;
        let load = Load {
            messages: 3_000,
            payload: 16,
            window: 20,
            ..Load::DEFAULT
        };
        // The same broker is source and destination, so every message arrives.
        let mut generator = Generator::connect(&broker, &broker, load).await.unwrap();
        generator.carry(load.messages).unwrap();

        let mut message = Vec::new();
        generator.format.put(107, Duration::ZERO, &mut message);
        write_some(&generator.publisher, &message).unwrap();
        let error = generator.carry(load.messages).unwrap_err();
        assert_eq!(
            error.to_string(),
            "message 107 arrived instead of message 7",
            "{error:?}"
        );
    }
}
