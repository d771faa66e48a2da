//! Two brokers that cost nearly nothing, so that a run shows the limit of the contender.
//!
//! Both are one thread. The source grants every subscription, and makes the messages itself. The
//! destination acknowledges each message, and checks that the messages of each topic arrive once
//! and in order on each connection. Neither keeps a session or matches a topic filter.

use std::io::{self, ErrorKind};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{self, TryRecvError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use bridge_testkit::codec::RawFrame;
use bridge_testkit::{ProtocolLevel, RawConnAck, RawPacket, RawProperty, RawSubAck};
use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::retry_on_intr;

use super::client::{interest, write_some};
use super::load::Load;
use super::message::{ExpectedOrder, MessageFormat, Timings};
use super::passage::Passage;

/// The most bytes that are encoded before the socket accepts them.
const OUT_BYTES: usize = 256 * 1024;
/// A run has failed if nothing arrives for this time.
const STALL: Duration = Duration::from_secs(30);
/// How often the thread looks for a new run while it has nothing to do.
const IDLE: Duration = Duration::from_millis(20);

/// A source broker and a destination broker on 127.0.0.1. They end on drop.
#[derive(Debug)]
pub(super) struct MinimalBrokers {
    pub(super) source_port: u16,
    pub(super) destination_port: u16,
    runs: mpsc::Sender<u64>,
    results: mpsc::Receiver<Result<Timings>>,
}

/// The state of the thread.
struct BrokerThread {
    load: Load,
    format: MessageFormat,
    /// Those of the source and of the destination.
    listeners: [TcpListener; 2],
    clients: Vec<BrokerClient>,
    /// How many messages were published in all runs.
    published: u64,
    /// How many copies of them have arrived.
    arrived: u64,
    run: Option<BrokerRun>,
}

/// The connection of a contender to one of the brokers.
struct BrokerClient {
    socket: TcpStream,
    is_at_source: bool,
    is_subscribed: bool,
    input: Passage,
    output: Vec<u8>,
    /// How many messages the client has not acknowledged.
    unacknowledged: u16,
    order: ExpectedOrder,
}

struct BrokerRun {
    /// The numbers of its messages.
    numbers: std::ops::Range<u64>,
    began: Instant,
    /// The timings up to the latest arrival.
    timings: Timings,
}

// === impl MinimalBrokers ===

impl MinimalBrokers {
    pub(super) fn start(load: Load) -> Result<Self> {
        let listen = || {
            let listener = TcpListener::bind("127.0.0.1:0")?;
            listener.set_nonblocking(true)?;
            io::Result::Ok((listener.local_addr()?.port(), listener))
        };
        let ((source_port, source), (destination_port, destination)) = (listen()?, listen()?);
        let ((runs, requested), (finished, results)) = (mpsc::channel(), mpsc::channel());
        let brokers = BrokerThread {
            load,
            format: MessageFormat::new(load, ProtocolLevel::V5),
            listeners: [source, destination],
            clients: Vec::new(),
            published: 0,
            arrived: 0,
            run: None,
        };
        thread::spawn(move || {
            if let Err(error) = brokers.serve(&requested, &finished) {
                // Nobody waits for the result if the contender has ended after its last run.
                let _ = finished.send(Err(error));
            }
        });
        Ok(Self {
            source_port,
            destination_port,
            runs,
            results,
        })
    }

    /// Sends `messages` messages as soon as a client has subscribed. Returns an error unless every
    /// message arrives once and in order. Blocks the thread.
    pub(super) fn carry(&self, messages: u64) -> Result<Timings> {
        // If the thread has ended, its error is the next result.
        let _ = self.runs.send(messages);
        self.results.recv().context("the brokers have ended")?
    }
}

// === impl BrokerThread ===

impl BrokerThread {
    fn serve(
        mut self,
        requested: &mpsc::Receiver<u64>,
        finished: &mpsc::Sender<Result<Timings>>,
    ) -> Result<()> {
        loop {
            match requested.try_recv() {
                Ok(messages) => {
                    self.run = Some(BrokerRun {
                        numbers: self.published..self.published + messages,
                        began: Instant::now(),
                        timings: Timings::default(),
                    });
                }
                Err(TryRecvError::Empty) => {}
                Err(TryRecvError::Disconnected) => return Ok(()),
            }
            let wait = self.publish();
            self.exchange(wait)?;
            let complete = self.arrived / u64::from(self.load.fan_out);
            let is_acknowledged = self.clients.iter().all(|client| client.unacknowledged == 0);
            let is_over = |run: &mut BrokerRun| complete == run.numbers.end && is_acknowledged;
            if let Some(run) = self.run.take_if(is_over) {
                finished
                    .send(Ok(run.timings))
                    .ok()
                    .context("nobody waits")?;
            }
            if let Some(run) = &self.run {
                ensure!(
                    run.began.elapsed() < run.timings.took + STALL,
                    "only {complete} of {} messages arrived",
                    run.numbers.end
                );
            }
        }
    }

    /// Encodes the messages that may be sent now. Returns how long to wait for the sockets.
    fn publish(&mut self) -> Duration {
        let subscriber = self.clients.iter_mut().find(|client| client.is_subscribed);
        let Some((run, client)) = self.run.as_ref().zip(subscriber) else {
            return IDLE;
        };
        let complete = self.arrived / u64::from(self.load.fan_out);
        let goal = run.numbers.end.min(complete + self.load.in_flight());
        let now = run.began.elapsed();
        while self.published < goal && client.unacknowledged < self.load.window {
            let due = self.load.due(self.published - run.numbers.start);
            if due > now {
                return due.saturating_sub(now);
            }
            if client.output.len() >= OUT_BYTES {
                break;
            }
            let number = self.published;
            self.format.put(number, now, &mut client.output);
            self.published += 1;
            client.unacknowledged += 1;
        }
        IDLE
    }

    /// Waits at most `wait` for the sockets. Then accepts, reads and writes what is possible.
    fn exchange(&mut self, wait: Duration) -> Result<()> {
        let clients = self.clients.iter();
        let clients = clients.map(|c| PollFd::new(&c.socket, interest(true, !c.output.is_empty())));
        let listeners = self.listeners.iter();
        let listeners = listeners.map(|listener| PollFd::new(listener, PollFlags::IN));
        let (mut sockets, wait) = (
            clients.chain(listeners).collect::<Vec<_>>(),
            wait.try_into()?,
        );
        retry_on_intr(|| poll(&mut sockets, Some(&wait)))?;
        let found: Vec<_> = sockets.iter().map(PollFd::revents).collect();
        let mut has_input = found
            .iter()
            .map(|found| !(*found - PollFlags::OUT).is_empty());
        for (client, has_input) in self.clients.iter_mut().zip(&mut has_input) {
            if has_input {
                self.arrived += client.read(self.load, &self.format, self.run.as_mut())?;
            }
            let written = write_some(&client.socket, &client.output)?;
            client.output.drain(..written);
        }
        if has_input.any(|has_input| has_input) {
            self.accept()?;
        }
        Ok(())
    }

    fn accept(&mut self) -> Result<()> {
        for (listener, is_at_source) in self.listeners.iter().zip([true, false]) {
            let socket = match listener.accept() {
                Ok((socket, _)) => socket,
                Err(error) if error.kind() == ErrorKind::WouldBlock => continue,
                Err(error) => return Err(error.into()),
            };
            socket.set_nodelay(true)?;
            socket.set_nonblocking(true)?;
            self.clients.push(BrokerClient {
                socket,
                is_at_source,
                is_subscribed: false,
                input: Passage::new(),
                output: Vec::new(),
                unacknowledged: 0,
                order: ExpectedOrder::new(self.load),
            });
        }
        Ok(())
    }
}

// === impl BrokerClient ===

impl BrokerClient {
    /// Reads once, and answers the packets. Returns how many messages have arrived.
    fn read(
        &mut self,
        load: Load,
        format: &MessageFormat,
        mut run: Option<&mut BrokerRun>,
    ) -> Result<u64> {
        self.input.fill(&self.socket)?;
        let now = run.as_ref().map(|run| run.began.elapsed());
        let mut arrived = 0;
        self.input.admit(|&mut first, body| {
            match first {
                0x40 => {
                    let left = self.unacknowledged.checked_sub(1);
                    self.unacknowledged = left.context("a PUBACK for no message")?;
                }
                0x32 if !self.is_at_source => {
                    let message = format.read(body)?;
                    self.order.check(message.number)?;
                    let (run, now) = run.as_mut().zip(now).context("a message between runs")?;
                    let latency = now.saturating_sub(message.published);
                    run.timings.latencies.push(latency);
                    run.timings.took = now;
                    if let Some(puback) = message.puback {
                        self.output.extend_from_slice(&puback);
                    }
                    arrived += 1;
                }
                _ => {
                    let body = body.to_vec().into();
                    let request = RawPacket::decode(RawFrame { first, body })?;
                    self.is_subscribed |=
                        self.is_at_source && matches!(request, RawPacket::Subscribe(_));
                    answer(request, load.window)?.put_as(&mut self.output, ProtocolLevel::V5);
                }
            }
            Ok(true)
        })?;
        self.input.flush(io::sink())?;
        Ok(arrived)
    }
}

/// The answer of a broker that accepts everything.
fn answer(request: RawPacket, window: u16) -> Result<RawPacket> {
    let codes = |id, codes| RawSubAck {
        id,
        codes,
        ..RawSubAck::default()
    };
    Ok(match request {
        RawPacket::Connect(_) => RawPacket::ConnAck(RawConnAck {
            properties: vec![RawProperty::ReceiveMaximum(window)],
            ..RawConnAck::default()
        }),
        RawPacket::Subscribe(to) => RawPacket::SubAck(codes(to.id, vec![1; to.filters.len()])),
        RawPacket::Unsubscribe(from) => {
            RawPacket::UnsubAck(codes(from.id, vec![0; from.filters.len()]))
        }
        RawPacket::PingReq => RawPacket::PingResp,
        other => bail!("the contender sent {other:?}"),
    })
}

#[cfg(test)]
mod tests {
    use bridge_testkit::RawConnect;

    use super::super::client::{connect, subscribe};
    use super::super::relay::{self, RelayArgs};
    use super::*;

    const LOAD: Load = Load {
        routes: 7,
        window: 20,
        ..Load::DEFAULT
    };

    #[test]
    fn the_relay_carries_several_runs_between_the_minimal_brokers() {
        let brokers = MinimalBrokers::start(LOAD).unwrap();
        let args = RelayArgs {
            source: brokers.source_port,
            destination: brokers.destination_port,
            window: LOAD.window,
        };
        let relay = thread::spawn(move || relay::run(&args));
        for messages in [100, 3_000] {
            let timings = brokers.carry(messages).unwrap();
            assert_eq!(timings.latencies.len() as u64, messages);
            assert!(timings.latencies.iter().all(|one| *one <= timings.took));
        }
        drop(brokers);
        relay.join().unwrap().unwrap_err();
    }

    #[test]
    fn a_message_out_of_the_order_of_its_topic_fails_the_run() {
        let brokers = MinimalBrokers::start(LOAD).unwrap();
        let source = connect(brokers.source_port, RawConnect::default()).unwrap();
        subscribe(&source, ProtocolLevel::V5, 1).unwrap();
        let destination = connect(brokers.destination_port, RawConnect::default()).unwrap();
        let run = thread::spawn(move || brokers.carry(100));
        // The run has begun when the source sends.
        source.peek(&mut [0]).unwrap();
        let (format, mut packets) = (MessageFormat::new(LOAD, ProtocolLevel::V5), Vec::new());
        for number in [1, 0, 211] {
            format.put(number, Duration::ZERO, &mut packets);
        }
        write_some(&destination, &packets).unwrap();
        let error = run.join().unwrap().unwrap_err();
        assert_eq!(
            error.to_string(),
            "message 211 arrived instead of message 106"
        );
    }
}
