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

pub(crate) mod close_cause;
pub(crate) mod connector;
mod disconnect;
mod disconnect_reason;
pub(crate) mod failover;
mod pacer;
mod rate_limiter;
mod reading;
mod shared_client;
pub(crate) mod status;

use std::collections::VecDeque;
use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use std::time::Duration;

use bridge_core::{Answer, ConnectionLimits, ReasonCode, Unanswered};
use bridge_mqtt::{
    AckTicket, Bottleneck, Client, ClientEvent, ConnAck, Connect, ConnectionParams, Decoder,
    KeepAliveStatus, OutputBuffer, Protocol, ProtocolViolation, Publish,
};
use bridge_net::credentials::Credentials;
use bytes::BytesMut;
use tokio::io::AsyncWrite;
use tokio::sync::{Semaphore, oneshot};
use tokio::task::yield_now;
use tokio::time::{Instant, Sleep, sleep, timeout};
use tracing::warn;

use crate::connection::close_cause::CloseFacts;
use crate::connection::connector::BrokerConnector;
use crate::connection::status::StatusPublisher;
use crate::dial::gate::ConnectionPermit;
use crate::dial::{BrokerStream, SocketHandle, TcpCounts, TcpProgress};
use crate::stats::{ConnectedGuard, Counters};
use crate::{Oversized, SessionConfig};

pub(crate) use disconnect_reason::DisconnectReason;
pub(crate) use shared_client::{
    RecordedOffer, ResponseSlot, SharedClient, SubscribeError, SubscribeResponse, answer_of,
};

/// How many filters one SUBSCRIBE or UNSUBSCRIBE contains: some brokers refuse more.
pub(crate) const MAX_FILTERS_PER_REQUEST: usize = 8;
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
const MAX_POLL_ROUNDS: usize = 8;
/// How long the connection is still read after a write has failed: the broker may have sent the
/// reason.
const READ_AFTER_WRITE_ERROR: Duration = Duration::from_millis(500);
/// How long each step of an orderly disconnect may take.
const DISCONNECT_TIMEOUT: Duration = Duration::from_secs(1);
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

    /// The socket is open, and the CONNECT is about to be sent.
    fn connecting(&mut self) {}
    /// The broker has accepted the connection. Later packets have not been handled yet.
    fn connected(&mut self, params: &ConnectionParams);
    /// Whether there is room for more messages. If not, `cx` is woken when there is room.
    fn has_room(&mut self, cx: &mut Context<'_>) -> bool;
    /// A message has arrived. Without a ticket it needs no acknowledgement.
    fn message(&mut self, publish: Publish, ticket: Option<AckTicket>);
    /// A SUBACK or UNSUBACK has arrived. Later messages have not been handled yet.
    fn request_answered(&mut self) {}
}

/// The parameters of a new connection.
#[derive(Debug, Clone, Copy)]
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
    /// A second handle to the socket, for its options and counts, and for an orderly disconnect.
    socket: Option<SocketHandle>,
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
    /// One element for each written QoS 0 message that the broker has not confirmed, in their order.
    confirmations: VecDeque<Option<shared_client::UnconfirmedMessage>>,
    /// The counts of TCP at the latest check of the deadlines, and how many bytes were read by then.
    tcp_counts: Option<(TcpCounts, u64)>,
    /// See [`Client::bottleneck`].
    bottleneck: Option<Bottleneck>,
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

/// The events on a connection from which its [`CloseFacts`] are made.
#[derive(Debug, Default)]
struct ConnectionHistory {
    made_progress: bool,
    subscribed: bool,
    /// When the broker last refused a message or a filter, if it has answered nothing since.
    refused_message: Option<Instant>,
    refused_filter: Option<Instant>,
    /// When the broker last accepted a message.
    accepted: Option<Instant>,
    /// Whether a ping follows the last acknowledgement.
    confirms_acks: bool,
    /// That acknowledgement is still the last packet of the broker.
    has_unconfirmed_ack: bool,
}

/// A close within this time after a QoS 0 message may be its refusal.
pub(crate) const AFTER_QOS0: Duration = Duration::from_millis(500);

impl<R: MessageHandler> MqttConnection<R> {
    /// Opens the socket, sends the CONNECT, and waits for the CONNACK.
    pub(crate) async fn open(
        line: &Arc<SharedClient>,
        opening: ConnectOptions<'_>,
        connector: &BrokerConnector,
        credentials: &Credentials,
        mut receive: R,
    ) -> Result<(Self, ConnAckInfo), DisconnectReason> {
        let began = Instant::now();
        let (password, authentication) = connector.secret_fields(credentials)?;
        let stream = connector.open(credentials).await?;
        let held = stream.hold()?;
        receive.connecting();
        let config = Arc::clone(connector.config());
        let withheld = config.oversized == Oversized::Withheld || !R::READS;
        let declared = withheld.then_some(config.max_packet_size);
        let connect = Connect {
            client_id: opening.client_id.to_owned(),
            clean_start: opening.clean_start,
            keep_alive: u16::try_from(config.keep_alive.as_secs())
                .unwrap_or(u16::MAX)
                .max(1),
            username: config.login.username.clone(),
            password,
            authentication,
            will: opening.status.and_then(StatusPublisher::will),
            session_expiry: opening.session_expiry,
            receive_maximum: config.receive_maximum.get(),
            maximum_packet_size: declared,
            topic_alias_maximum: if R::READS { TOPIC_ALIASES } else { 0 },
            bridge: connector.sets_bridge_bit(),
        };
        line.with_client(|client, now| client.connect(&connect, opening.follows, now));
        let mut connection = Self {
            line: Arc::clone(line),
            receive: Some(receive),
            counters: Arc::clone(connector.counters()),
            stream,
            socket: Some(held),
            pass: connector.pass().clone(),
            decoder: Decoder::new(config.protocol, declared, config.max_packet_size)
                .expecting_auth(connect.authentication.is_some()),
            input: BytesMut::new(),
            read_capacity: *READ_BUFFER_BYTES.start(),
            events: Vec::new(),
            output: OutputBuffer::default(),
            written: 0,
            written_off: None,
            confirmations: VecDeque::new(),
            tcp_counts: None,
            bottleneck: None,
            unflushed: false,
            has_yielded: false,
            write_error: None,
            disconnecting: false,
            violation: None,
            timer: Box::pin(sleep(MAX_TIMER_INTERVAL)),
            listening: true,
            cause: Unanswered::MayHaveBeenSent,
            connected_guard: connector.connected_guard(),
            status: opening.status.filter(|status| status.is_enabled()).cloned(),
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

    /// The state of the connection, for explaining its end.
    pub(crate) fn facts(&self) -> CloseFacts {
        let (history, client) = (&self.history, self.line.lock());
        let age = |at: Option<Instant>| at.map(|at| at.elapsed());
        let is_v311 = self.config.protocol == Protocol::V311;
        let (first_qos0, last_qos0) = self.written_off.unzip();
        let unconfirmed = history.has_unconfirmed_ack.then_some(Duration::ZERO);
        CloseFacts {
            made_progress: history.made_progress || age(first_qos0) > Some(AFTER_QOS0),
            subscribed: R::READS && history.subscribed,
            messages: client.unanswered(),
            requests: client.requests(),
            unconfirmed_qos0: client.unconfirmed_qos0(),
            was_receiving: client.has_pending_acks(),
            was_releasing: is_v311 && client.is_releasing_unknown(),
            birth_in_flight: false,
            refused_message: age(history.refused_message),
            refused_filter: age(history.refused_filter),
            acknowledged: unconfirmed.or(age(history.accepted)).filter(|_| is_v311),
            qos0_written: age(last_qos0),
        }
    }

    /// On MQTT 3.1.1, sends a ping behind the last acknowledgement, for [`CloseFacts::acknowledged`].
    pub(crate) fn confirm_acks(&mut self) {
        self.history.confirms_acks = self.config.protocol == Protocol::V311;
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
            if self.config.exchanges.is_some() {
                self.line.send_saved(cx);
            }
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
        // A fast source would otherwise fill the memory, while the connection to the destination does not
        // learn that it can write.
        wake_after_io(cx);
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
        let confirmations = written.into_iter().map(|it| it.written(&self.counters));
        self.confirmations.extend(confirmations);
    }

    /// Reports the QoS 0 messages that the broker has read.
    fn report_confirmed(&mut self) {
        if self.confirmations.is_empty() {
            return;
        }
        let unconfirmed = usize::try_from(self.line.unconfirmed_qos0()).unwrap_or(usize::MAX);
        let confirmed = self.confirmations.len().saturating_sub(unconfirmed);
        let confirmed = self.confirmations.drain(..confirmed).flatten();
        confirmed.for_each(shared_client::UnconfirmedMessage::confirm);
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
        self.report_tcp_progress(now);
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

    /// Reports the progress that only TCP shows. After a lost segment, nothing can be read until it was sent
    /// again, and a buffer that is full takes no further write for a long time.
    fn report_tcp_progress(&mut self, now: Duration) {
        let counts = self.socket.as_ref().and_then(SocketHandle::tcp_counts);
        let latest = counts.map(|counts| (counts, self.stream.received()));
        let earlier = std::mem::replace(&mut self.tcp_counts, latest);
        // If bytes were read, they say more: they may be only pings of WebSocket.
        let silent = earlier
            .zip(latest)
            .filter(|(earlier, latest)| earlier.1 == latest.1);
        match silent.and_then(|((earlier, _), (latest, _))| latest.progress_since(earlier)) {
            Some(TcpProgress::Received) => self.line.lock().bytes_received(now),
            Some(TcpProgress::Sent) => self.line.lock().write_progressed(now),
            None => return,
        }
        self.line.fragments.fetch_add(1, Ordering::Relaxed);
    }

    fn is_all_written(&self) -> bool {
        self.output.is_empty() && !self.unflushed && !self.line.lock().has_output()
    }

    fn ended(&mut self, disconnect_reason: DisconnectReason) -> DisconnectReason {
        if self.cause != Unanswered::TimedOut {
            self.cause = self.facts().verdict(&disconnect_reason);
        }
        if disconnect_reason.may_be_keep_alive_timeout()
            && self.line.with_client(Client::closed_by_broker)
        {
            // The client has noted the size, so the bindings need not search for the message.
            self.cause = Unanswered::Interrupted;
            warn!(
                event = "message_unfinished",
                session = %self.config.name,
                broker = %self.config.brokers,
                "the broker closed the connection while a large message was crossing the line. The \
                 bridge guesses that the message needs longer than the broker waits for a packet: \
                 raise `keep_alive` of the session. If this happens again, such messages are deferred"
            );
        }
        disconnect_reason
    }
}

impl<R: MessageHandler> Drop for MqttConnection<R> {
    fn drop(&mut self) {
        self.report_confirmed();
        let unconfirmed = self.line.unconfirmed_qos0();
        if unconfirmed > 0 {
            self.counters.unconfirmed_qos0.add(unconfirmed);
            warn!(
                event = "qos0_unconfirmed",
                session = %self.config.name,
                broker = %self.config.brokers,
                messages = unconfirmed,
                "the connection ended before the broker had confirmed these QoS 0 messages; they \
                 may be lost, and count as `unconfirmed`; use QoS 1 for messages that must arrive"
            );
        }
        // The link must be down before a publisher learns that its answer will not arrive.
        self.receive = None;
        self.window_permits.close();
        if let Some(held) = self.socket.take() {
            held.close_unread(&self.pass);
        }
        let unanswered = self.line.lock().disconnected(self.written);
        let begun = if self.pass.is_revoked() {
            Unanswered::SteppedDown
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

/// Wakes the task again, but unlike `wake_by_ref` only after tokio has looked at all sockets.
fn wake_after_io(cx: &mut Context<'_>) {
    // The first poll hands the waker to the scheduler, so the future can be dropped.
    let _ = pin!(yield_now()).poll(cx);
}

#[cfg(test)]
mod tests {
    use super::*;

    /// tokio does not promise this for a future that is dropped.
    #[tokio::test(start_paused = true)]
    async fn a_task_that_yields_for_io_is_woken_without_another_event() {
        let (began, mut has_yielded) = (Instant::now(), false);
        let yielding = poll_fn(|cx| {
            if std::mem::replace(&mut has_yielded, true) {
                return Poll::Ready(());
            }
            wake_after_io(cx);
            Poll::Pending
        });
        timeout(Duration::from_secs(1), yielding).await.unwrap();
        assert_eq!(began.elapsed(), Duration::ZERO);
    }
}
