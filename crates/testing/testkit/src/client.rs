//! An MQTT client on a plain socket, for MQTT 3.1.1 and 5. It is for tests, and fast enough for a
//! load generator.

mod options;
mod report;

use std::collections::{HashSet, VecDeque};
use std::io;
use std::time::Duration;

use bytes::Bytes;
use tokio::time::{Instant, timeout};

pub use options::ClientOptions;
pub use report::PublishReport;

use crate::codec::{
    MalformedPacket, ProtocolLevel, RawAck, RawAckKind, RawConnAck, RawDisconnect, RawFrame,
    RawPacket, RawProperty, RawPublish, RawSubscribe, RawUnsubscribe,
};
use crate::frames::FrameReader;
use crate::socket::SharedSocket;

/// How long the client waits for the answer to its own request.
const TIMEOUT: Duration = Duration::from_secs(20);
/// The maximum number of bytes that are encoded before the socket takes them.
const OUT_BYTES: usize = 64 * 1024;

/// A client. On drop, the socket is closed without DISCONNECT.
///
/// The client works only while one of its methods is awaited. It never reconnects and never sends
/// PINGREQ by itself. Without [`ClientOptions::keep_alive`], there is no keep-alive.
#[derive(Debug)]
pub struct RawClient {
    socket: SharedSocket,
    reader: FrameReader<SharedSocket>,
    /// Encoded packets, written up to `written`.
    out: Vec<u8>,
    written: usize,
    protocol: ProtocolLevel,
    connack: RawConnAck,
    manual_acks: bool,
    /// Received messages that the test has not taken yet.
    inbox: VecDeque<RawPublish>,
    /// Answers to requests other than PUBLISH.
    control: VecDeque<RawPacket>,
    /// Received QoS 2 messages that the broker has not released.
    unreleased: HashSet<u16>,
    sent: PublishTracker,
    disconnected: Option<RawDisconnect>,
}

/// The published messages and their answers.
#[derive(Debug)]
struct PublishTracker {
    /// The number of the message for each packet identifier.
    open: Vec<Option<u32>>,
    in_flight: usize,
    last_id: u16,
    codes: Vec<Option<u8>>,
}

impl RawClient {
    /// Connects to this port, in memory or of 127.0.0.1, with a clean start.
    ///
    /// # Errors
    ///
    /// The errors of [`ClientOptions::connect`].
    pub async fn connect(port: u16, client_id: &str) -> io::Result<Self> {
        ClientOptions::new(client_id).connect(port).await
    }

    /// The CONNACK of the broker.
    pub const fn connack(&self) -> &RawConnAck {
        &self.connack
    }

    /// The broker's Receive Maximum.
    pub fn receive_maximum(&self) -> usize {
        let properties = self.connack.properties.iter();
        let mut maxima = properties.filter_map(|property| match property {
            RawProperty::ReceiveMaximum(maximum) => Some(usize::from(*maximum)),
            _ => None,
        });
        maxima.next().unwrap_or(usize::from(u16::MAX))
    }

    /// Subscribes to topic filters. Each has an options byte, which in the simplest case is the
    /// QoS. Returns the codes of the broker.
    ///
    /// # Errors
    ///
    /// Fails if the SUBACK does not arrive in time, or if the connection ends or the broker sends
    /// an invalid packet. A refused filter is not an error.
    pub async fn subscribe(&mut self, filters: &[(&str, u8)]) -> io::Result<Vec<u8>> {
        let id = self.sent.next_id();
        let filters = filters.iter();
        RawPacket::Subscribe(RawSubscribe {
            id,
            properties: Vec::new(),
            filters: filters
                .map(|(filter, options)| ((*filter).to_owned(), *options))
                .collect(),
        })
        .put_as(&mut self.out, self.protocol);
        self.answer("SUBACK", |packet| match packet {
            RawPacket::SubAck(ack) if ack.id == id => Some(ack.codes.clone()),
            _ => None,
        })
        .await
    }

    /// Unsubscribes from topic filters. Returns the codes of the broker.
    ///
    /// # Errors
    ///
    /// Fails if the UNSUBACK does not arrive in time, or if the connection ends or the broker sends
    /// an invalid packet.
    pub async fn unsubscribe(&mut self, filters: &[&str]) -> io::Result<Vec<u8>> {
        let id = self.sent.next_id();
        RawPacket::Unsubscribe(RawUnsubscribe {
            id,
            properties: Vec::new(),
            filters: filters.iter().map(|&filter| filter.to_owned()).collect(),
        })
        .put_as(&mut self.out, self.protocol);
        self.answer("UNSUBACK", |packet| match packet {
            RawPacket::UnsubAck(ack) if ack.id == id => Some(ack.codes.clone()),
            _ => None,
        })
        .await
    }

    /// Sends PINGREQ and waits for the answer.
    ///
    /// # Errors
    ///
    /// Fails if the PINGRESP does not arrive in time, or if the connection ends or the broker sends
    /// an invalid packet.
    pub async fn ping(&mut self) -> io::Result<()> {
        RawPacket::PingReq.put_as(&mut self.out, self.protocol);
        self.answer("PINGRESP", |packet| {
            (*packet == RawPacket::PingResp).then_some(())
        })
        .await
    }

    /// Publishes one message and returns the code of the answer; 0 for QoS 0.
    ///
    /// # Errors
    ///
    /// Fails if the answer does not arrive. A refusal is not an error: its code is returned.
    pub async fn publish(&mut self, message: RawPublish) -> io::Result<u8> {
        let report = self.publish_all([message], 1).await;
        match (report.codes.first(), report.lost) {
            (Some(Some(code)), _) => Ok(*code),
            (_, lost) => Err(lost.unwrap_or_else(|| io::ErrorKind::UnexpectedEof.into())),
        }
    }

    /// Publishes messages and waits for all answers. At most `window` messages wait for an answer
    /// at a time, and not more than the Receive Maximum of the broker. The client chooses the
    /// packet identifiers.
    ///
    /// # Panics
    /// If there are more than 2³² messages.
    pub async fn publish_all(
        &mut self,
        messages: impl IntoIterator<Item = RawPublish>,
        window: usize,
    ) -> PublishReport {
        let began = Instant::now();
        self.sent.codes.clear();
        let lost = self.pump_all(messages.into_iter(), window).await.err();
        PublishReport {
            codes: std::mem::take(&mut self.sent.codes),
            lost,
            elapsed: began.elapsed(),
        }
    }

    async fn pump_all(
        &mut self,
        mut messages: impl Iterator<Item = RawPublish>,
        window: usize,
    ) -> io::Result<()> {
        let window = window.min(self.receive_maximum());
        let mut more = true;
        loop {
            while more && self.sent.in_flight < window && self.out.len() < OUT_BYTES {
                match messages.next() {
                    Some(mut message) => {
                        message.id = self.sent.admit(message.qos);
                        message.put_as(&mut self.out, self.protocol);
                    }
                    None => more = false,
                }
            }
            if !more && self.sent.in_flight == 0 {
                return self.flush().await;
            }
            self.step().await?;
        }
    }

    /// Returns the next message. The client has acknowledged it, unless this is done by hand.
    ///
    /// # Errors
    ///
    /// Fails with the kind `TimedOut` if no message arrives in time. Also fails if the connection
    /// ends or the broker sends an invalid packet.
    pub async fn recv(&mut self, within: Duration) -> io::Result<RawPublish> {
        let received = async {
            loop {
                if !self.inbox.is_empty() {
                    // Write the acknowledgement before taking the message. So if the time runs out
                    // here, the message is still there for the next call.
                    self.flush().await?;
                    if let Some(message) = self.inbox.pop_front() {
                        return Ok(message);
                    }
                }
                self.step().await?;
            }
        };
        with_timeout("a message", within, received).await
    }

    /// Returns the next `count` messages, which must all arrive within the time.
    ///
    /// # Errors
    ///
    /// Fails if the time runs out or the connection ends first. The error says how many messages
    /// have arrived.
    pub async fn collect(&mut self, count: usize, within: Duration) -> io::Result<Vec<RawPublish>> {
        let mut collected = Vec::with_capacity(count);
        let all = async {
            while collected.len() < count {
                match self.inbox.pop_front() {
                    Some(message) => collected.push(message),
                    None => self.step().await?,
                }
            }
            self.flush().await
        };
        match with_timeout("messages", within, all).await {
            Ok(()) => Ok(collected),
            Err(error) => Err(io::Error::new(
                error.kind(),
                format!(
                    "only {} of {count} messages arrived: {error}",
                    collected.len()
                ),
            )),
        }
    }

    /// Returns all messages that arrive, until none has arrived for `quiet`.
    ///
    /// # Errors
    ///
    /// Fails if the connection ends or the broker sends an invalid packet.
    pub async fn collect_until_quiet(&mut self, quiet: Duration) -> io::Result<Vec<RawPublish>> {
        let mut collected = Vec::new();
        loop {
            match self.recv(quiet).await {
                Ok(message) => collected.push(message),
                Err(error) if error.kind() == io::ErrorKind::TimedOut => return Ok(collected),
                Err(error) => return Err(error),
            }
        }
    }

    /// Returns all messages that have arrived, at least one. This is the fast path for a load
    /// generator.
    ///
    /// # Errors
    ///
    /// Fails if the connection ends or the broker sends an invalid packet.
    pub async fn recv_batch(&mut self) -> io::Result<VecDeque<RawPublish>> {
        while self.inbox.is_empty() {
            self.step().await?;
        }
        Ok(std::mem::take(&mut self.inbox))
    }

    /// Acknowledges a message by hand with PUBACK, or with PUBREC for QoS 2. The rest of the QoS 2
    /// exchange follows automatically.
    ///
    /// # Errors
    ///
    /// Fails if the connection ends before the acknowledgement is written.
    pub async fn ack(&mut self, message: &RawPublish, code: u8) -> io::Result<()> {
        match message.qos {
            0 => return Ok(()),
            1 => RawAck::new(RawAckKind::PubAck, message.id, code)
                .put_as(&mut self.out, self.protocol),
            _ => RawAck::new(RawAckKind::PubRec, message.id, code)
                .put_as(&mut self.out, self.protocol),
        }
        self.flush().await
    }

    /// Sends raw bytes.
    ///
    /// # Errors
    ///
    /// Fails if the connection ends before the bytes are written.
    pub async fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.out.extend_from_slice(bytes);
        self.flush().await
    }

    /// Returns the next packet. The client does not acknowledge or store it.
    ///
    /// # Errors
    ///
    /// Fails if no packet arrives in time, or if the connection ends or the broker sends an invalid
    /// packet.
    pub async fn read_packet(&mut self, within: Duration) -> io::Result<RawPacket> {
        let next = with_timeout("a packet", within, self.reader.next()).await?;
        match next {
            Some(frame) => Ok(RawPacket::decode_as(frame, self.protocol)?),
            None => Err(self.end_of_stream()),
        }
    }

    /// Disconnects properly, so that the broker drops the will and keeps the session.
    ///
    /// # Errors
    ///
    /// Fails if the connection ends before the DISCONNECT is written.
    pub async fn disconnect(mut self) -> io::Result<()> {
        RawPacket::Disconnect(RawDisconnect::default()).put_as(&mut self.out, self.protocol);
        self.flush().await
    }

    /// Ends the connection with a RST.
    pub fn reset(self) {
        self.socket.close_with_reset();
    }

    /// The DISCONNECT of the broker, if it sent one.
    pub const fn disconnected(&self) -> Option<&RawDisconnect> {
        self.disconnected.as_ref()
    }

    /// Waits until the broker has closed the connection.
    ///
    /// # Errors
    ///
    /// Fails with the kind `TimedOut` if the connection is still open after `within`.
    pub async fn until_closed(&mut self, within: Duration) -> io::Result<()> {
        let closed = async {
            while self.step().await.is_ok() {}
            Ok(())
        };
        with_timeout("the end of the connection", within, closed).await
    }

    async fn answer<T>(
        &mut self,
        what: &'static str,
        pick: impl Fn(&RawPacket) -> Option<T>,
    ) -> io::Result<T> {
        let answered = async {
            loop {
                while let Some(packet) = self.control.pop_front() {
                    if let Some(found) = pick(&packet) {
                        return Ok(found);
                    }
                }
                self.step().await?;
            }
        };
        with_timeout(what, TIMEOUT, answered).await
    }

    async fn flush(&mut self) -> io::Result<()> {
        while !self.out.is_empty() {
            self.step().await?;
        }
        Ok(())
    }

    /// Reads or writes once, whichever is possible first. This can be cancelled without losing
    /// data.
    async fn step(&mut self) -> io::Result<()> {
        // There may be more packets in the buffer, which arrived together with the last one.
        if self.take_buffered()? {
            return Ok(());
        }
        let alive = if self.out.is_empty() {
            self.reader.fill().await?
        } else {
            tokio::select! {
                read = self.reader.fill() => read?,
                written = self.socket.write_some(&self.out[self.written..]) => {
                    self.written += written?;
                    if self.written == self.out.len() {
                        self.out.clear();
                        self.written = 0;
                    }
                    return Ok(());
                }
            }
        };
        if !alive {
            return Err(self.end_of_stream());
        }
        self.take_buffered()?;
        Ok(())
    }

    /// Handles all frames in the buffer. Returns whether there were any.
    fn take_buffered(&mut self) -> Result<bool, MalformedPacket> {
        let mut any = false;
        while let Some(frame) = self.reader.buffered()? {
            self.take(frame)?;
            any = true;
        }
        Ok(any)
    }

    fn end_of_stream(&self) -> io::Error {
        let reason = match &self.disconnected {
            Some(disconnect) => format!("DISCONNECT 0x{:02x}", disconnect.code),
            None => "no DISCONNECT".to_owned(),
        };
        io::Error::new(
            io::ErrorKind::UnexpectedEof,
            format!("the broker closed the connection: {reason}"),
        )
    }

    fn take(&mut self, frame: RawFrame) -> Result<(), MalformedPacket> {
        match frame.first {
            0x30..=0x3F => {
                let message = RawPublish::get(frame.first, frame.body, self.protocol)?;
                self.receive(message);
            }
            0x40 => self.sent.finish(&RawAck::get(
                RawAckKind::PubAck,
                &mut { frame.body },
                self.protocol,
            )?),
            0x50 => {
                let ack = RawAck::get(RawAckKind::PubRec, &mut { frame.body }, self.protocol)?;
                if ack.code >= 0x80 {
                    self.sent.finish(&ack);
                } else {
                    RawAck::new(RawAckKind::PubRel, ack.id, 0).put_as(&mut self.out, self.protocol);
                }
            }
            0x62 => {
                let ack = RawAck::get(RawAckKind::PubRel, &mut { frame.body }, self.protocol)?;
                self.unreleased.remove(&ack.id);
                RawAck::new(RawAckKind::PubComp, ack.id, 0).put_as(&mut self.out, self.protocol);
            }
            0x70 => self.sent.finish(&RawAck::get(
                RawAckKind::PubComp,
                &mut { frame.body },
                self.protocol,
            )?),
            _ => match RawPacket::decode_as(frame, self.protocol)? {
                RawPacket::Disconnect(disconnect) => self.disconnected = Some(disconnect),
                other => self.control.push_back(other),
            },
        }
        Ok(())
    }

    fn receive(&mut self, message: RawPublish) {
        // §4.3.3: a QoS 2 message that arrives again before its release is the same message.
        let again = message.qos == 2 && !self.unreleased.insert(message.id);
        if !self.manual_acks {
            match message.qos {
                0 => {}
                1 => RawAck::new(RawAckKind::PubAck, message.id, 0)
                    .put_as(&mut self.out, self.protocol),
                _ => RawAck::new(RawAckKind::PubRec, message.id, 0)
                    .put_as(&mut self.out, self.protocol),
            }
        }
        if !again {
            self.inbox.push_back(message);
        }
    }
}

impl PublishTracker {
    fn new() -> Self {
        Self {
            open: vec![None; 1 << 16],
            in_flight: 0,
            last_id: 0,
            codes: Vec::new(),
        }
    }

    /// A packet identifier that is not in use; never 0.
    fn next_id(&mut self) -> u16 {
        loop {
            self.last_id = self.last_id.wrapping_add(1);
            if self.last_id != 0 && self.open[usize::from(self.last_id)].is_none() {
                return self.last_id;
            }
        }
    }

    /// Gives a message a number, and returns its packet identifier.
    fn admit(&mut self, qos: u8) -> u16 {
        let number = u32::try_from(self.codes.len()).expect("fewer than 2^32 messages");
        if qos == 0 {
            self.codes.push(Some(0));
            return 0;
        }
        self.codes.push(None);
        let id = self.next_id();
        self.open[usize::from(id)] = Some(number);
        self.in_flight += 1;
        id
    }

    fn finish(&mut self, ack: &RawAck) {
        if let Some(number) = self.open[usize::from(ack.id)].take() {
            self.in_flight -= 1;
            if let Some(code) = self.codes.get_mut(number as usize) {
                *code = Some(ack.code);
            }
        }
    }
}

async fn with_timeout<T>(
    what: &str,
    within: Duration,
    work: impl Future<Output = io::Result<T>>,
) -> io::Result<T> {
    timeout(within, work).await.unwrap_or_else(|_| {
        Err(io::Error::new(
            io::ErrorKind::TimedOut,
            format!("{what} did not arrive within {within:?}"),
        ))
    })
}
