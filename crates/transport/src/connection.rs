//! One connection: transfers bytes between a socket and the state of the client.
//!
//! A connection has no task of its own. Its owner polls [`run`][Connection::run] while it does
//! other work, and learns from it why the connection has ended. Each step reads and writes many
//! packets. While there is no room for more messages, nothing is read, but pings are still sent;
//! the broker then only seems silent.
//!
//! ```text
//!   Stream ── bytes ──► Decoder ──► Client ──► Receive (messages), Claim (answers)
//!   Stream ◄── bytes ── Output ◄─── Client ◄── Line ◄── publishers, acknowledgements
//! ```

mod ending;
mod goodbye;
mod line;
mod reading;

use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bridge_core::{Answer, Limits, ReasonCode, Unanswered};
use bridge_mqtt::{
    ConnAck, Connect, Decoder, Event, Output, Protocol, Publish, Pulse, Ticket, Violation, Welcome,
};
use bytes::BytesMut;
use tokio::io::AsyncWrite;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::{Instant, Sleep, sleep, timeout};
use tracing::warn;

use crate::dial::{SocketHandle, Stream};
use crate::session::approach::Approach;
use crate::session::gate::Pass;
use crate::session::reconnect::Clue;
use crate::session::status::Status;
use crate::stats::{ConnectedGuard, Counters};
use crate::{Oversized, SessionConfig};

pub(crate) use ending::Ending;
pub(crate) use line::{Claim, Line, NotGranted, answer_of};

/// How many topic aliases a broker may use.
const TOPIC_ALIASES: u16 = 64;
/// The client disconnects, but the broker has to publish its will anyway: MQTT 5 §3.14.2.1.
pub(crate) const WITH_WILL: ReasonCode = ReasonCode::new(0x04);
/// The smallest and the largest size of the read buffer. It grows and shrinks with the traffic.
const READ: std::ops::RangeInclusive<usize> = 4 * 1024..=128 * 1024;
/// How many pieces of output one write may contain.
const PIECES: usize = 64;
/// How many packets are decoded before their answers and messages are passed on.
const BATCH: usize = 256;
/// How often one poll reads and writes before other tasks get a turn.
const TURNS: usize = 16;
/// How long the connection is still read after a write has failed: the broker may have sent the
/// reason.
const LAST_WORDS: Duration = Duration::from_millis(500);
/// How long each step of an orderly disconnect may take.
const GOODBYE: Duration = Duration::from_secs(1);
/// If the broker closes the connection without a reason within this time after a refusal, the
/// refusal is the cause.
const AFTER_A_REFUSAL: Duration = Duration::from_secs(2);
/// If the broker closes the connection within this time after a QoS 0 message, the message may be
/// the cause.
const AFTER_A_MESSAGE: Duration = Duration::from_millis(500);
/// If the broker closes the connection within this time after an answer, both have the same cause.
pub(crate) const AT_ONCE: Duration = Duration::from_millis(10);
/// The longest time between two checks of the deadlines.
const BEAT: Duration = Duration::from_secs(5);
/// Traffic can bring a deadline forward, so they are checked within this time after it.
const DEADLINE_CHECK_DELAY: Duration = Duration::from_millis(250);

/// Receives the messages of a connection. It is dropped when no more messages can arrive, before
/// the publishers learn that their answers will not arrive.
pub(crate) trait Receive: Send {
    /// Whether the connection expects messages.
    const READS: bool;

    /// The broker has accepted the connection. Later packets have not been handled yet.
    fn connected(&mut self, welcome: &Welcome);
    /// Whether there is room for more messages. If not, `cx` is woken when there is room.
    fn has_room(&mut self, cx: &mut Context<'_>) -> bool;
    /// A message has arrived. Without a ticket it needs no acknowledgement.
    fn message(&mut self, publish: Publish, ticket: Option<Ticket>);
}

/// The parameters of a new connection.
#[derive(Debug)]
pub(crate) struct Opening<'a> {
    pub(crate) client_id: &'a str,
    /// Whether the broker starts a new session.
    pub(crate) clean_start: bool,
    /// How many seconds the broker keeps the session.
    pub(crate) session_expiry: u32,
    /// Whether no other client can have used the session since the last connection.
    pub(crate) follows: bool,
    /// The status messages of the session, if any.
    pub(crate) status: Option<&'a Status>,
}

/// The broker's answer to a new connection.
#[derive(Debug)]
pub(crate) struct Greeting {
    pub(crate) connack: ConnAck,
    /// The limits of the broker.
    pub(crate) limits: Limits,
    /// Receives the broker's answer to the birth message.
    pub(crate) birth: Option<oneshot::Receiver<Answer>>,
}

/// A connection to a broker. Dropping it closes the connection and tells all callers that their
/// answers will not arrive.
pub(crate) struct Connection<R: Receive> {
    line: Arc<Line>,
    /// `None` when no more messages can arrive.
    receive: Option<R>,
    counters: Arc<Counters>,
    config: Arc<SessionConfig>,
    stream: Stream,
    /// A second handle to the socket, for an orderly disconnect.
    held: Option<SocketHandle>,
    pass: Pass,
    decoder: Decoder,
    input: BytesMut,
    room: usize,
    events: Vec<Event<Claim>>,
    output: Output,
    /// The total number of bytes written.
    written: u64,
    /// When the first and the last QoS 0 message was written.
    written_off: Option<(Instant, Instant)>,
    unflushed: bool,
    /// The error of a failed write, and until when the connection is still read.
    broken: Option<(io::Error, Instant)>,
    /// A DISCONNECT has been sent.
    leaving: bool,
    /// The violation after which nothing more is read.
    violation: Option<Violation>,
    beat: Pin<Box<Sleep>>,
    listening: bool,
    /// What the end of the connection means for the oldest message that was sent.
    cause: Unanswered,
    standing: ConnectedGuard,
    /// The status whose birth message is sent as soon as the session is connected.
    status: Option<Status>,
    greeting: Option<Greeting>,
    /// The connection ended immediately after the CONNACK.
    over: Option<Ending>,
    /// The free places in the window.
    places: Arc<Semaphore>,
    course: Course,
    told_odd: bool,
    /// How many packets with ignored errors have been counted so far.
    flawed: u64,
}

/// The events on a connection that help to explain why it ended.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Course {
    /// The broker accepted a message or sent one.
    pub(crate) useful: bool,
    /// What may explain an end without a reason.
    pub(crate) clue: Clue,
    /// When the broker last refused something, if it has not accepted anything since.
    refused: Option<Instant>,
    /// When the broker last accepted something.
    accepted: Option<Instant>,
    /// The connection ended before the broker had answered the birth message.
    pub(crate) amid_birth: bool,
}

impl<R: Receive> Connection<R> {
    /// Opens the socket, sends the CONNECT, and waits for the CONNACK.
    pub(crate) async fn open(
        line: &Arc<Line>,
        opening: Opening<'_>,
        approach: &mut Approach,
        receive: R,
    ) -> Result<(Self, Greeting), Ending> {
        let began = Instant::now();
        let way = approach.open().await?;
        let held = way.stream.hold()?;
        let config = Arc::clone(approach.config());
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
            will: opening.status.and_then(Status::will),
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
            counters: Arc::clone(approach.counters()),
            stream: way.stream,
            held: Some(held),
            pass: approach.pass().clone(),
            decoder: Decoder::new(config.protocol, declared, config.max_packet_size),
            input: BytesMut::new(),
            room: *READ.start(),
            events: Vec::new(),
            output: Output::default(),
            written: 0,
            written_off: None,
            unflushed: false,
            broken: None,
            leaving: false,
            violation: None,
            beat: Box::pin(sleep(BEAT)),
            listening: true,
            cause: Unanswered::MayHaveBeenSent,
            standing: approach.standing(),
            status: opening
                .status
                .filter(|status| status.is_said(line.now()))
                .cloned(),
            greeting: None,
            over: None,
            places: Arc::new(Semaphore::new(0)),
            course: Course::default(),
            told_odd: false,
            flawed: 0,
            config,
        };
        let left = connection
            .config
            .connect_timeout
            .saturating_sub(began.elapsed());
        match timeout(left, connection.greeted()).await {
            Ok(Ok(greeting)) => Ok((connection, greeting)),
            Ok(Err(ending)) => Err(ending.before_an_answer()),
            Err(_) => Err(Ending::NotWelcomed),
        }
    }

    async fn greeted(&mut self) -> Result<Greeting, Ending> {
        poll_fn(|cx| {
            let ending = self.poll(cx);
            let Some(greeting) = self.greeting.take() else {
                return ending.map(Err);
            };
            if let Poll::Ready(ending) = ending {
                self.over = Some(ending);
            }
            Poll::Ready(Ok(greeting))
        })
        .await
    }

    /// Transfers bytes until the connection has ended, and returns the reason. Must not be called
    /// again after that.
    pub(crate) async fn run(&mut self) -> Ending {
        poll_fn(|cx| self.poll(cx)).await
    }

    /// Transfers bytes until `future` completes; an error if the connection ends first.
    pub(crate) async fn run_during<T>(
        &mut self,
        future: impl Future<Output = T>,
    ) -> Result<T, Ending> {
        let mut future = pin!(future);
        tokio::select! {
            biased;
            value = &mut future => Ok(value),
            ending = self.run() => Err(ending),
        }
    }

    /// The events that help to explain the end of the connection.
    pub(crate) const fn course(&self) -> Course {
        self.course
    }

    /// The free places in the window, for publishing the status messages.
    pub(crate) const fn places(&self) -> &Arc<Semaphore> {
        &self.places
    }

    // === transferring bytes ===

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<Ending> {
        if let Some(ending) = self.over.take() {
            return Poll::Ready(ending);
        }
        self.line.carrier.register(cx.waker());
        for _ in 0..TURNS {
            let (written, read) = (self.write(cx), self.read(cx));
            let result = match (written, read) {
                (_, Err(ending)) => Err(ending),
                (written, Ok(read)) => {
                    if written || read {
                        self.check_soon();
                    }
                    self.time(cx).map(|beat| written || read || beat)
                }
            };
            match result {
                Ok(true) => {}
                Ok(false) => return Poll::Pending,
                Err(ending) => return Poll::Ready(self.ended(ending)),
            }
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    }

    /// Writes as much output as the socket accepts. Returns whether anything was written.
    fn write(&mut self, cx: &mut Context<'_>) -> bool {
        let before = self.written;
        while self.broken.is_none() {
            if self.output.is_empty() {
                self.line.lock().output(&mut self.output);
            }
            if self.output.is_empty() {
                break;
            }
            let mut slices = [IoSlice::new(&[]); PIECES];
            let used = self.output.slices(&mut slices);
            let slices = slices.get(..used).unwrap_or_default();
            match Pin::new(&mut self.stream).poll_write_vectored(cx, slices) {
                Poll::Ready(Ok(0)) => self.broke(io::ErrorKind::WriteZero.into()),
                Poll::Ready(Ok(bytes)) => {
                    self.output.advance(bytes);
                    self.written += bytes as u64;
                    self.unflushed = true;
                }
                Poll::Ready(Err(error)) => self.broke(error),
                Poll::Pending => break,
            }
        }
        if self.unflushed && self.broken.is_none() {
            match Pin::new(&mut self.stream).poll_flush(cx) {
                Poll::Ready(Ok(())) => self.unflushed = false,
                Poll::Ready(Err(error)) => self.broke(error),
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
            claim.told(line::WRITTEN, &self.counters);
        }
    }

    fn broke(&mut self, error: io::Error) {
        self.output.clear();
        let until = Instant::now() + LAST_WORDS;
        self.beat.as_mut().reset(until);
        self.broken.get_or_insert((error, until));
    }

    // === time ===

    fn check_soon(&mut self) {
        let soon = Instant::now() + DEADLINE_CHECK_DELAY;
        if self.beat.deadline() > soon {
            self.beat.as_mut().reset(soon);
        }
    }

    /// Checks all deadlines. Returns whether there may be something to write now.
    fn time(&mut self, cx: &mut Context<'_>) -> Result<bool, Ending> {
        if let Some(violation) = self.violation
            && (self.broken.is_some() || self.is_all_written())
        {
            return Err(Ending::Violated(violation));
        }
        if self.leaving && self.broken.is_none() && self.is_all_written() {
            return Err(Ending::Closed);
        }
        if self.beat.as_mut().poll(cx).is_pending() {
            return Ok(false);
        }
        if let Some((_, until)) = &self.broken {
            if Instant::now() >= *until {
                return Err(self.closed(Ending::ClosedByPeer));
            }
            self.beat.as_mut().reset(*until);
            return Ok(true);
        }
        let now = self.line.now();
        let pulse = self.line.lock().pulse(now, self.listening);
        let after = self.config.answer_timeout;
        let due = match pulse {
            Pulse::Overdue => {
                self.counters.answer_timeouts.add(1);
                self.cause = Unanswered::TimedOut;
                return Err(Ending::Unanswered {
                    what: "PUBLISH",
                    after,
                });
            }
            Pulse::Dead(silence) => return Err(Ending::Silent(silence)),
            Pulse::Quiet(until) => until.saturating_sub(now),
        };
        let shortest = Duration::from_millis(10);
        let next = due.min(after / 4).clamp(shortest, BEAT);
        self.beat.as_mut().reset(Instant::now() + next);
        Ok(true)
    }

    fn is_all_written(&self) -> bool {
        self.output.is_empty() && !self.unflushed && !self.line.lock().has_output()
    }

    /// Records what explains the end.
    fn ended(&mut self, ending: Ending) -> Ending {
        if ending.is_outage() {
            self.cause = Unanswered::Interrupted;
        }
        let refused = self.course.refused.take();
        let refused = refused.is_some_and(|at| at.elapsed() < AFTER_A_REFUSAL);
        let client = self.line.lock();
        let open = client.unanswered() + client.requests();
        let busy = open > 1 || client.is_owing();
        drop(client);
        // On MQTT 3.1.1, Mosquitto with `max_queued_messages 0` acknowledges a message that it
        // denies, and then closes the connection.
        let accepted = self
            .course
            .accepted
            .is_some_and(|at| at.elapsed() < AT_ONCE);
        let accepted = accepted && self.config.protocol == Protocol::V311;
        // A QoS 0 message has no answer, but a broker may refuse it by closing the connection.
        let (mut unheard, mut passed) = (false, false);
        if let Some((first, last)) = self.written_off {
            unheard = last.elapsed() < AFTER_A_MESSAGE;
            passed = first.elapsed() > AFTER_A_MESSAGE;
        }
        self.course.useful |= passed;
        self.course.clue = match ending {
            Ending::Disconnected(_) if (refused || open == 1) && !ending.is_takeover() => {
                Clue::Refusal
            }
            _ if !ending.is_wordless() => Clue::Nothing,
            _ if refused || accepted || unheard || open == 1 => Clue::Refusal,
            _ if busy && self.course.useful => Clue::Work,
            _ => Clue::Nothing,
        };
        // `Drop` reads this: other messages were in flight when the broker closed the connection
        // because of one message.
        self.course.refused = refused.then(Instant::now);
        ending
    }
}

impl<R: Receive> Drop for Connection<R> {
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
        self.places.close();
        if let Some(held) = self.held.take() {
            held.close_unread(&self.pass);
        }
        let unanswered = self.line.lock().disconnected(self.written);
        let begun = if self.pass.is_over() {
            Unanswered::SteppedDown
        } else if self.course.clue == Clue::Refusal && self.course.refused.is_some() {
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
            let how = if !message.begun {
                Unanswered::NeverSent
            } else if std::mem::take(&mut late) {
                Unanswered::TimedOut
            } else {
                begun
            };
            message.claim.told(Answer::Unanswered(how), &self.counters);
        }
        self.line.progress.notify_waiters();
        self.line.heard.notify_waiters();
    }
}
