//! One connection: transfers bytes between a socket and the state of the client.
//!
//! A connection has no task of its own. Its owner polls [`run`][MqttConnection::run] while it does
//! other work, and learns from it why the connection has ended. Each step reads and writes many
//! packets. While the [`MessageHandler`] has no room, nothing is read, but pings are still sent; the
//! broker then only seems silent.
//!
//! ```text
//!   Stream ── bytes ──► Decoder ────► Client ──► MessageHandler, ResponseSlot (answers)
//!   Stream ◄─ bytes ─ OutputBuffer ◄─ Client ◄── SharedClient ◄── publishers, acknowledgements
//! ```

mod disconnect;
mod disconnect_reason;
mod pacer;
mod rate_limiter;
mod reading;
mod shared_client;

use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bridge_core::{Answer, ConnectionLimits, ReasonCode, Unanswered};
use bridge_mqtt::{
    AckTicket, ClientEvent, ConnAck, Connect, ConnectionParams, Decoder, KeepAliveStatus,
    OutputBuffer, Protocol, ProtocolViolation, Publish,
};
use bytes::BytesMut;
use tokio::io::AsyncWrite;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::{Instant, Sleep, sleep, timeout};
use tracing::warn;

use crate::dial::{BrokerStream, SocketHandle};
use crate::session::connector::BrokerConnector;
use crate::session::gate::ConnectionPermit;
use crate::session::reconnect::LossHint;
use crate::session::status::StatusPublisher;
use crate::stats::{ConnectedGuard, Counters};
use crate::{Oversized, SessionConfig};

pub(crate) use disconnect_reason::DisconnectReason;
pub(crate) use shared_client::{ResponseSlot, SharedClient, SubscribeError, answer_of};

/// How many topic aliases a broker may use.
const TOPIC_ALIASES: u16 = 64;
/// The client disconnects, but the broker has to publish its will anyway: MQTT 5 §3.14.2.1.
pub(crate) const WITH_WILL: ReasonCode = ReasonCode::new(0x04);
/// The smallest and the largest size of the read buffer. It grows and shrinks with the traffic.
const READ_BUFFER_BYTES: std::ops::RangeInclusive<usize> = 4 * 1024..=128 * 1024;
/// How many pieces of output one write may contain.
const MAX_WRITE_SLICES: usize = 64;
/// How many packets are decoded before their answers and messages are passed on.
const DECODE_BATCH: usize = 256;
/// How often one poll reads and writes before other tasks get a turn.
const MAX_POLL_ROUNDS: usize = 16;
/// How long the connection is still read after a write has failed: the broker may have sent the
/// reason.
const READ_AFTER_WRITE_ERROR: Duration = Duration::from_millis(500);
/// How long each step of an orderly disconnect may take.
const DISCONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// If the broker closes the connection without a reason within this time after a refusal, the
/// refusal is the cause.
const AFTER_A_REFUSAL: Duration = Duration::from_secs(2);
/// If the broker closes the connection within this time after a QoS 0 message, the message may be
/// the cause.
const AFTER_A_MESSAGE: Duration = Duration::from_millis(500);
/// If the broker closes the connection within this time after an answer, both have the same cause.
pub(crate) const IMMEDIATE_CLOSE: Duration = Duration::from_millis(10);
/// The longest time between two checks of the deadlines.
const MAX_TIMER_INTERVAL: Duration = Duration::from_secs(5);
/// Traffic can bring a deadline forward, so they are checked within this time after it.
const DEADLINE_CHECK_DELAY: Duration = Duration::from_millis(250);

/// Receives the messages of a connection. It is dropped when no more messages can arrive, before
/// the publishers learn that their answers will not arrive.
pub(crate) trait MessageHandler: Send {
    /// Whether the connection expects messages.
    const READS: bool;

    /// The broker has accepted the connection. Later packets have not been handled yet.
    fn connected(&mut self, params: &ConnectionParams);
    /// Whether there is room for more messages. If not, `cx` is woken when there is room.
    fn has_room(&mut self, cx: &mut Context<'_>) -> bool;
    /// A message has arrived. Without a ticket it needs no acknowledgement.
    fn message(&mut self, publish: Publish, ticket: Option<AckTicket>);
    /// A SUBACK or UNSUBACK has arrived. Later messages have not been handled yet.
    fn request_answered(&mut self) {}
    /// A PINGRESP has arrived. Later messages have not been handled yet.
    fn ping_answered(&mut self) {}
}

/// The parameters of a new connection.
#[derive(Debug)]
pub(crate) struct ConnectOptions<'a> {
    pub(crate) client_id: &'a str,
    /// Whether the broker starts a new session.
    pub(crate) clean_start: bool,
    /// How many seconds the broker keeps the session.
    pub(crate) session_expiry: u32,
    /// Whether no other client can have used the session since the last connection.
    pub(crate) follows: bool,
    /// The status messages of the session, if any.
    pub(crate) status: Option<&'a StatusPublisher>,
}

/// The broker's answer to a new connection.
#[derive(Debug)]
pub(crate) struct ConnAckInfo {
    pub(crate) connack: ConnAck,
    /// The limits of the broker.
    pub(crate) limits: ConnectionLimits,
    /// Receives the broker's answer to the birth message.
    pub(crate) birth: Option<oneshot::Receiver<Answer>>,
}

/// A connection to a broker. Dropping it closes the connection and tells all callers that their
/// answers will not arrive.
pub(crate) struct MqttConnection<R: MessageHandler> {
    line: Arc<SharedClient>,
    /// `None` when no more messages can arrive.
    receive: Option<R>,
    counters: Arc<Counters>,
    config: Arc<SessionConfig>,
    stream: BrokerStream,
    /// A second handle to the socket, for an orderly disconnect.
    shutdown_handle: Option<SocketHandle>,
    pass: ConnectionPermit,
    decoder: Decoder,
    input: BytesMut,
    read_capacity: usize,
    events: Vec<ClientEvent<ResponseSlot>>,
    output: OutputBuffer,
    /// The total number of bytes written.
    written: u64,
    /// When the first and the last QoS 0 message was written.
    written_off: Option<(Instant, Instant)>,
    unflushed: bool,
    /// The last poll has let the other tasks run before it wrote.
    has_yielded: bool,
    /// The error of a failed write, and until when the connection is still read.
    write_error: Option<(io::Error, Instant)>,
    /// A DISCONNECT has been sent.
    disconnecting: bool,
    /// The violation after which nothing more is read.
    violation: Option<ProtocolViolation>,
    timer: Pin<Box<Sleep>>,
    listening: bool,
    /// What the end of the connection means for the oldest message that was sent.
    cause: Unanswered,
    connected_guard: ConnectedGuard,
    /// The status whose birth message is sent as soon as the session is connected.
    status: Option<StatusPublisher>,
    connack_info: Option<ConnAckInfo>,
    /// The connection ended immediately after the CONNACK.
    early_disconnect: Option<DisconnectReason>,
    /// The free places in the window.
    window_permits: Arc<Semaphore>,
    history: ConnectionHistory,
    logged_unexpected: bool,
    /// How many packets with ignored errors have been counted so far.
    ignored_errors: u64,
}

/// The events on a connection that help to explain why it ended.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ConnectionHistory {
    /// The broker accepted a message or sent one.
    pub(crate) made_progress: bool,
    /// A hint at why the connection ended, if the broker gave no reason.
    pub(crate) hint: LossHint,
    /// When the broker last refused something, if it has not accepted anything since.
    refused: Option<Instant>,
    /// The broker has answered a SUBSCRIBE or UNSUBSCRIBE, or has kept the subscriptions.
    subscribed: bool,
    /// When the broker last accepted something.
    accepted: Option<Instant>,
    /// The same time, while that answer is the last packet and a close may still belong to it. Only
    /// kept on MQTT 3.1.1 after a suspicious close, because it costs a ping.
    pub(crate) unconfirmed_accept: Option<Instant>,
    /// The connection ended before the broker had answered the birth message.
    pub(crate) birth_in_flight: bool,
    /// A SUBSCRIBE or UNSUBSCRIBE was pending at the end, and no message was.
    pub(crate) only_request: bool,
}

impl<R: MessageHandler> MqttConnection<R> {
    /// Opens the socket, sends the CONNECT, and waits for the CONNACK.
    pub(crate) async fn open(
        line: &Arc<SharedClient>,
        opening: ConnectOptions<'_>,
        connector: &mut BrokerConnector,
        receive: R,
    ) -> Result<(Self, ConnAckInfo), DisconnectReason> {
        let began = Instant::now();
        let way = connector.open().await?;
        let held = way.stream.hold()?;
        let config = Arc::clone(connector.config());
        let password = way.keys.password.as_ref();
        let credentials = config.credentials.as_ref();
        let withheld = config.oversized == Oversized::Withheld || !R::READS;
        let declared = withheld.then_some(config.max_packet_size);
        let connect = Connect {
            client_id: opening.client_id.to_owned(),
            clean_start: opening.clean_start,
            keep_alive: u16::try_from(config.keep_alive.as_secs())
                .unwrap_or(u16::MAX)
                .max(1),
            username: credentials.map(|credentials| credentials.username.clone()),
            password: password.map(|password| password.expose().as_bytes().to_vec()),
            will: opening.status.and_then(StatusPublisher::will),
            session_expiry: opening.session_expiry,
            receive_maximum: config.receive_maximum.get(),
            maximum_packet_size: declared,
            topic_alias_maximum: if R::READS { TOPIC_ALIASES } else { 0 },
            bridge: config.bridge_bit,
        };
        line.with_client(|client, now| client.connect(&connect, opening.follows, now));
        let mut connection = Self {
            line: Arc::clone(line),
            receive: Some(receive),
            counters: Arc::clone(connector.counters()),
            stream: way.stream,
            shutdown_handle: Some(held),
            pass: connector.pass().clone(),
            decoder: Decoder::new(config.protocol, declared, config.max_packet_size),
            input: BytesMut::new(),
            read_capacity: *READ_BUFFER_BYTES.start(),
            events: Vec::new(),
            output: OutputBuffer::default(),
            written: 0,
            written_off: None,
            unflushed: false,
            has_yielded: false,
            write_error: None,
            disconnecting: false,
            violation: None,
            timer: Box::pin(sleep(MAX_TIMER_INTERVAL)),
            listening: true,
            cause: Unanswered::MayHaveBeenSent,
            connected_guard: connector.connected_guard(),
            status: opening
                .status
                .filter(|status| status.is_enabled(line.now()))
                .cloned(),
            connack_info: None,
            early_disconnect: None,
            window_permits: Arc::new(Semaphore::new(0)),
            history: ConnectionHistory::default(),
            logged_unexpected: false,
            ignored_errors: 0,
            config,
        };
        let left = connection
            .config
            .connect_timeout
            .saturating_sub(began.elapsed());
        match timeout(left, connection.wait_for_connack()).await {
            Ok(Ok(connack_info)) => Ok((connection, connack_info)),
            Ok(Err(disconnect_reason)) => Err(disconnect_reason.before_an_answer()),
            Err(_) => Err(DisconnectReason::NoConnAck),
        }
    }

    async fn wait_for_connack(&mut self) -> Result<ConnAckInfo, DisconnectReason> {
        poll_fn(|cx| {
            let disconnect_reason = self.poll(cx);
            let Some(connack_info) = self.connack_info.take() else {
                return disconnect_reason.map(Err);
            };
            if let Poll::Ready(disconnect_reason) = disconnect_reason {
                self.early_disconnect = Some(disconnect_reason);
            }
            Poll::Ready(Ok(connack_info))
        })
        .await
    }

    /// Transfers bytes until the connection has ended, and returns the reason. Must not be called
    /// again after that.
    pub(crate) async fn run(&mut self) -> DisconnectReason {
        poll_fn(|cx| self.poll(cx)).await
    }

    /// Transfers bytes until `future` completes; an error if the connection ends first.
    pub(crate) async fn run_during<T>(
        &mut self,
        future: impl Future<Output = T>,
    ) -> Result<T, DisconnectReason> {
        let mut future = pin!(future);
        tokio::select! {
            biased;
            value = &mut future => Ok(value),
            disconnect_reason = self.run() => Err(disconnect_reason),
        }
    }

    /// The events that help to explain the end of the connection.
    pub(crate) const fn history(&self) -> ConnectionHistory {
        self.history
    }

    /// The free places in the window, for publishing the status messages.
    pub(crate) const fn window_permits(&self) -> &Arc<Semaphore> {
        &self.window_permits
    }

    // === transferring bytes ===

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<DisconnectReason> {
        if let Some(disconnect_reason) = self.early_disconnect.take() {
            return Poll::Ready(disconnect_reason);
        }
        self.line.io_waker.register(cx.waker());
        // tokio runs a woken task before all others. Without this yield, each binding that has a
        // message would cause a write of its own.
        self.has_yielded = !self.has_yielded && self.line.lock().has_output();
        if self.has_yielded {
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        for _ in 0..MAX_POLL_ROUNDS {
            let (written, read) = (self.write(cx), self.read(cx));
            let result = match (written, read) {
                (_, Err(disconnect_reason)) => Err(disconnect_reason),
                (written, Ok(read)) => {
                    if written || read {
                        self.check_soon();
                    }
                    self.check_deadlines(cx)
                        .map(|timer| written || read || timer)
                }
            };
            match result {
                Ok(true) => {}
                Ok(false) => return Poll::Pending,
                Err(disconnect_reason) => return Poll::Ready(self.ended(disconnect_reason)),
            }
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    }

    /// Writes as much output as the socket accepts. Returns whether anything was written.
    fn write(&mut self, cx: &mut Context<'_>) -> bool {
        let before = self.written;
        while self.write_error.is_none() {
            if self.output.is_empty() {
                self.line.lock().output(&mut self.output);
            }
            if self.output.is_empty() {
                break;
            }
            let mut slices = [IoSlice::new(&[]); MAX_WRITE_SLICES];
            let used = self.output.slices(&mut slices);
            let slices = slices.get(..used).unwrap_or_default();
            match Pin::new(&mut self.stream).poll_write_vectored(cx, slices) {
                Poll::Ready(Ok(0)) => self.on_write_error(io::ErrorKind::WriteZero.into()),
                Poll::Ready(Ok(bytes)) => {
                    self.output.advance(bytes);
                    self.written += bytes as u64;
                    self.unflushed = true;
                }
                Poll::Ready(Err(error)) => self.on_write_error(error),
                Poll::Pending => break,
            }
        }
        if self.unflushed && self.write_error.is_none() {
            match Pin::new(&mut self.stream).poll_flush(cx) {
                Poll::Ready(Ok(())) => self.unflushed = false,
                Poll::Ready(Err(error)) => self.on_write_error(error),
                Poll::Pending => {}
            }
        }
        if self.written > before {
            self.report_written();
        }
        self.written > before
    }

    /// Reports the progress to the client, and the written QoS 0 messages as answered.
    fn report_written(&mut self) {
        let now = self.line.now();
        let written: Vec<_> = self.line.lock().written(self.written, now).collect();
        if !written.is_empty() {
            let now = Instant::now();
            let (first, _) = self.written_off.unwrap_or((now, now));
            self.written_off = Some((first, now));
        }
        for claim in written {
            claim.complete(shared_client::WRITTEN, &self.counters);
        }
    }

    fn on_write_error(&mut self, error: io::Error) {
        self.output.clear();
        let until = Instant::now() + READ_AFTER_WRITE_ERROR;
        self.timer.as_mut().reset(until);
        self.write_error.get_or_insert((error, until));
    }

    // === time ===

    fn check_soon(&mut self) {
        let soon = Instant::now() + DEADLINE_CHECK_DELAY;
        if self.timer.deadline() > soon {
            self.timer.as_mut().reset(soon);
        }
    }

    /// Checks all deadlines. Returns whether there may be something to write now.
    fn check_deadlines(&mut self, cx: &mut Context<'_>) -> Result<bool, DisconnectReason> {
        if let Some(violation) = self.violation
            && (self.write_error.is_some() || self.is_all_written())
        {
            return Err(DisconnectReason::ProtocolError(violation));
        }
        if self.disconnecting && self.write_error.is_none() && self.is_all_written() {
            return Err(DisconnectReason::Closed);
        }
        if self.timer.as_mut().poll(cx).is_pending() {
            return Ok(false);
        }
        if let Some((_, until)) = &self.write_error {
            if Instant::now() >= *until {
                return Err(self.closed(DisconnectReason::ClosedByPeer));
            }
            self.timer.as_mut().reset(*until);
            return Ok(true);
        }
        let now = self.line.now();
        let pulse = self.line.lock().check_deadlines(now, self.listening);
        let after = self.config.answer_timeout;
        let due = match pulse {
            KeepAliveStatus::Overdue => {
                self.counters.answer_timeouts.add(1);
                self.cause = Unanswered::TimedOut;
                return Err(DisconnectReason::Unanswered {
                    what: "PUBLISH",
                    after,
                });
            }
            KeepAliveStatus::Dead(silence) => {
                return Err(DisconnectReason::KeepAliveTimeout(silence));
            }
            KeepAliveStatus::Alive(until) => until.saturating_sub(now),
        };
        let shortest = Duration::from_millis(10);
        let next = due.min(after / 4).clamp(shortest, MAX_TIMER_INTERVAL);
        self.timer.as_mut().reset(Instant::now() + next);
        Ok(true)
    }

    fn is_all_written(&self) -> bool {
        self.output.is_empty() && !self.unflushed && !self.line.lock().has_output()
    }

    /// Records what explains the end.
    fn ended(&mut self, disconnect_reason: DisconnectReason) -> DisconnectReason {
        if disconnect_reason.is_outage() {
            self.cause = Unanswered::Interrupted;
        }
        let refused = self.history.refused.take();
        let refused = refused.is_some_and(|at| at.elapsed() < AFTER_A_REFUSAL);
        let client = self.line.lock();
        let open = client.unanswered() + client.requests();
        let busy = open > 1 || client.has_pending_acks();
        let publishing = client.unanswered() > 0 || client.unconfirmed_qos0() > 0;
        self.history.only_request = client.requests() > 0 && !publishing;
        // A broker of MQTT 5 has announced QoS 2, so it does not close on a PUBREL.
        let releasing = client.is_releasing_unknown() && self.config.protocol == Protocol::V311;
        if (client.requests() > 0 || releasing) && self.cause == Unanswered::MayHaveBeenSent {
            // The broker may have closed the connection on a packet that is no message.
            self.cause = Unanswered::Interrupted;
        }
        drop(client);
        // On MQTT 3.1.1, Mosquitto with `max_queued_messages 0` acknowledges a message that it
        // denies, and then closes the connection.
        let accepted = self
            .history
            .accepted
            .is_some_and(|at| at.elapsed() < IMMEDIATE_CLOSE);
        let accepted = (accepted && self.config.protocol == Protocol::V311)
            || self.history.unconfirmed_accept.is_some();
        // A QoS 0 message has no answer, but a broker may refuse it by closing the connection.
        let (mut unheard, mut passed) = (false, false);
        if let Some((first, last)) = self.written_off {
            unheard = last.elapsed() < AFTER_A_MESSAGE;
            passed = first.elapsed() > AFTER_A_MESSAGE;
        }
        self.history.made_progress |= passed;
        self.history.hint = match disconnect_reason {
            DisconnectReason::Disconnected(_)
                if (refused || open == 1) && !disconnect_reason.is_takeover() =>
            {
                LossHint::Refusal
            }
            _ if !disconnect_reason.is_unexplained() => LossHint::Nothing,
            _ if refused || accepted || unheard || releasing || open == 1 => LossHint::Refusal,
            _ if busy && self.history.made_progress => LossHint::Work,
            _ => LossHint::Nothing,
        };
        // The back-off after refused messages would also keep the received messages out. The
        // bindings limit how often they try such messages.
        self.history.made_progress |= R::READS
            && self.history.hint == LossHint::Refusal
            && self.history.subscribed
            && !self.history.only_request;
        // `Drop` reads this: other messages were in flight when the broker closed the connection
        // because of one message.
        self.history.refused = refused.then(Instant::now);
        disconnect_reason
    }
}

impl<R: MessageHandler> Drop for MqttConnection<R> {
    fn drop(&mut self) {
        let unconfirmed = self.line.lock().unconfirmed_qos0();
        if unconfirmed > 0 {
            self.counters.unconfirmed_qos0.add(unconfirmed);
            warn!(
                event = "qos0_unconfirmed",
                session = %self.config.name,
                broker = %self.config.brokers,
                messages = unconfirmed,
                "the connection ended before the broker had confirmed these QoS 0 messages; they \
                 count as delivered, but may be lost; use QoS 1 for messages that must arrive"
            );
        }
        // The link must be down before a publisher learns that its answer will not arrive.
        self.receive = None;
        self.window_permits.close();
        if let Some(held) = self.shutdown_handle.take() {
            held.close_unread(&self.pass);
        }
        let unanswered = self.line.lock().disconnected(self.written);
        let begun = if self.pass.is_revoked() {
            Unanswered::SteppedDown
        } else if self.history.hint == LossHint::Refusal && self.history.refused.is_some() {
            Unanswered::AfterAnother
        } else {
            self.cause
        };
        // The first unanswered message is the oldest, and only this one has timed out.
        let mut late = self.cause == Unanswered::TimedOut;
        let begun = if late {
            Unanswered::AfterAnother
        } else {
            begun
        };
        for message in unanswered {
            let how = if !message.partly_written {
                Unanswered::NeverSent
            } else if std::mem::take(&mut late) {
                Unanswered::TimedOut
            } else {
                begun
            };
            message
                .claim
                .complete(Answer::Unanswered(how), &self.counters);
        }
        self.line.progress.notify_waiters();
        self.line.activity.notify_waiters();
    }
}
