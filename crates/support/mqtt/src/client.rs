//! The state of an MQTT client: what it may send next, and what each answer means.

mod stored;

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::hash::{BuildHasher, Hash, Hasher};
use std::num::NonZeroU32;
use std::ops::Range;
use std::time::Duration;

use bridge_core::{Message, QoS, ReasonCode, Subscription};
use foldhash::quality::RandomState;

use self::stored::StoredExchanges;
use crate::inbound::{AckDecision, AckScope, AckTicket, ArrivalKind, InboundPublish, InboundState};
use crate::keep_alive::{KeepAlive, KeepAliveStatus, PingDeadline};
use crate::outbound::{Exchange, ExchangeStage, InterruptedExchange, OutboundState, RetainedValue};
use crate::output::OutputBuffer;
use crate::packet::{Ack, ConnAck, Disconnect, Packet, Publish, SubAck};
use crate::progress::{ConnectionProgress, Timeouts};
use crate::unknown_ids::{RELEASE_TIMEOUT, UnknownIds};
use crate::window::Bottleneck;
use crate::{AckKind, Authentication, Connect, Protocol, encode};

/// How long after the CONNACK a published QoS 2 message may be the repetition of a message that an
/// earlier connection left unanswered. A publisher repeats such a message immediately. A later
/// message with the same content is a new one, and the broker has to get it.
const REPUBLISH_WITHIN: Duration = Duration::from_secs(60);

/// The state of one client in its session, over all of its connections.
///
/// `C` is a claim on an answer. The caller passes one in with each message or request, and gets it
/// back with the answer, or when the connection has ended without an answer. All instants are times
/// of the same monotonic clock.
#[derive(Debug)]
pub struct Client<C> {
    protocol: Protocol,
    phase: ConnectionPhase,
    output: OutputBuffer,
    /// How many bytes have been put into the output on this connection.
    encoded: u64,
    /// The number of messages that were published and released so far. It defines the order of the
    /// messages.
    sequence: u64,
    /// QoS 0 messages that are not written yet: the number, the range of bytes in the connection,
    /// and the claim.
    unwritten: VecDeque<(u64, Range<u64>, C)>,
    outbound: OutboundState<C>,
    unknown_ids: UnknownIds,
    stored: StoredExchanges,
    /// The configured limit for unanswered messages; the broker may allow fewer.
    window: u16,
    /// When the broker accepted the connection.
    connected_at: Duration,
    /// Claims on the answers to SUBSCRIBE and UNSUBSCRIBE, by packet id.
    subscribe_requests: BTreeMap<u16, C>,
    inbound: InboundState,
    /// Packet ids of received QoS 2 messages that were acknowledged with PUBREC and for which the
    /// broker has not sent PUBREL yet.
    /// Each has the [`InboundState::connection_start`] of its latest PUBREC.
    releasing: HashMap<u16, u64>,
    /// The hasher with which messages are compared. Its seed is random, so a sender cannot
    /// construct collisions.
    digests: RandomState,
    keep_alive: KeepAlive,
    progress: ConnectionProgress,
    /// The latest time at which a connection is known to have been up.
    up_at: Duration,
    /// The latest bytes from the broker have completed no packet.
    is_within_packet: bool,
    timeouts: Timeouts,
    /// How many AUTH packets of this connection have no answer.
    open_auths: u32,
}

/// The state of the connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ConnectionPhase {
    Down,
    /// The CONNECT was sent. `follows` says that no other client can have used the session since
    /// the last connection.
    Connecting {
        follows: bool,
        since: Duration,
    },
    Up,
    /// The client has disconnected; nothing more may be sent.
    Disconnecting,
}

/// The meaning of a packet from the broker.
#[derive(Debug)]
pub enum ClientEvent<C> {
    /// The broker has accepted the connection.
    Connected(Box<ConnectionParams>),
    /// The broker has refused the connection.
    Refused(Box<ConnAck>),
    /// A message has arrived. Without a ticket it needs no acknowledgement.
    Message(Publish, Option<AckTicket>),
    /// The broker has repeated a message that was already handed out. It must not be handed out
    /// again.
    Duplicate,
    /// A published message was answered.
    Answered(C, Ack),
    /// A SUBSCRIBE or UNSUBSCRIBE was answered.
    Granted(C, SubAck),
    /// The broker has released a message of QoS 2.
    Released,
    /// The broker has answered a ping.
    PingAnswered,
    /// The broker has accepted the latest Authentication Data.
    Authenticated,
    /// The broker ends the connection.
    Disconnected(Disconnect),
    /// An unexpected packet, with its name. It is ignored.
    Unsolicited(&'static str),
    /// The caller has nothing to do.
    Nothing,
}

/// The parameters of a new connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConnectionParams {
    /// The CONNACK.
    pub connack: ConnAck,
    /// How many messages may be unanswered.
    pub window: u16,
    /// The broker repeats all unacknowledged messages in order, and they have to be handed out
    /// again. The caller must forget the messages of the earlier connection that are still waiting.
    pub repeats_all: bool,
}

/// The result of [`Client::publish`].
#[derive(Debug)]
pub enum PublishResult<C> {
    /// The message was put into the output.
    Sent,
    /// An earlier connection had published the message, and the broker has already answered on this
    /// connection.
    Finished(C, Ack),
    /// There is no connection, or no place in the window.
    NotNow(C),
}

/// A claim on an answer that will not arrive.
#[derive(Debug, PartialEq, Eq)]
pub struct UnansweredClaim<C> {
    /// The claim.
    pub claim: C,
    /// Whether part of the message was written, so that the broker may have it.
    pub partly_written: bool,
}

impl<C> Client<C> {
    /// A client that is not connected. It keeps at most `window` messages unanswered, and allows
    /// the broker to have at most `receive_maximum` messages unacknowledged.
    pub fn new(protocol: Protocol, window: u16, receive_maximum: u16) -> Self {
        Self {
            protocol,
            phase: ConnectionPhase::Down,
            output: OutputBuffer::default(),
            encoded: 0,
            sequence: 0,
            unwritten: VecDeque::new(),
            outbound: OutboundState::new(),
            unknown_ids: UnknownIds::default(),
            stored: StoredExchanges::default(),
            window,
            connected_at: Duration::ZERO,
            subscribe_requests: BTreeMap::new(),
            inbound: InboundState::new(receive_maximum),
            releasing: HashMap::new(),
            digests: RandomState::default(),
            keep_alive: KeepAlive::new(0, Duration::ZERO),
            progress: ConnectionProgress::default(),
            up_at: Duration::ZERO,
            is_within_packet: false,
            timeouts: Timeouts::default(),
            open_auths: 0,
        }
    }

    /// Replaces the default timeouts.
    #[must_use]
    pub const fn with_timeouts(mut self, timeouts: Timeouts) -> Self {
        self.timeouts = timeouts;
        self
    }

    /// Begins a connection with its CONNECT. `follows` says that the broker is the same as on the
    /// last connection, and that no other client can have used the session since. Only then do
    /// packet ids still refer to the same messages.
    pub fn connect(&mut self, connect: &Connect, follows: bool, now: Duration) {
        if connect.clean_start {
            self.stored.forget();
        }
        if connect.clean_start && follows {
            // The broker may start a new session even if its answer does not reach us.
            self.reset_session();
            self.inbound.begin(false);
        }
        self.output.clear();
        (self.encoded, self.open_auths) = (0, 0);
        self.phase = ConnectionPhase::Connecting {
            follows,
            since: now,
        };
        self.progress.reset();
        self.keep_alive = KeepAlive::new(connect.keep_alive, now);
        self.enqueue(now, |out, protocol| encode::connect(out, protocol, connect));
    }

    /// Swaps `written`, if all of it has been written, for the bytes to write next.
    pub fn output(&mut self, written: &mut OutputBuffer) {
        if written.is_empty() {
            std::mem::swap(&mut self.output, written);
        }
    }

    /// Whether there is something to write.
    pub fn has_output(&self) -> bool {
        !self.output.is_empty()
    }

    /// Reports that `bytes` bytes of this connection have been written in total. Returns the claims
    /// of the QoS 0 messages that are now completely written.
    pub fn written(&mut self, bytes: u64, now: Duration) -> impl Iterator<Item = C> {
        self.progress.written(bytes, now);
        let gone = self
            .unwritten
            .partition_point(|(_, place, _)| place.end <= bytes);
        self.unwritten.drain(..gone).map(|(.., claim)| claim)
    }

    /// Puts a packet into the output. Does nothing after a DISCONNECT, which must be the last
    /// packet (MQTT 5 §3.14.4).
    fn enqueue(&mut self, now: Duration, put: impl FnOnce(&mut OutputBuffer, Protocol)) {
        if self.phase == ConnectionPhase::Disconnecting {
            return;
        }
        let before = self.output.len();
        put(&mut self.output, self.protocol);
        self.encoded += (self.output.len() - before) as u64;
        self.keep_alive.sent(now);
    }

    // === publishing ===

    /// Publishes a message, which has to [fit][encode::fits].
    ///
    /// If the session was resumed, a QoS 2 message that the last connection left unanswered
    /// continues where it stopped, so the broker gets it only once.
    pub fn publish(&mut self, message: &Message, claim: C, now: Duration) -> PublishResult<C> {
        let qos = message.qos;
        if self.phase != ConnectionPhase::Up || (qos > QoS::AtMostOnce && self.outbound.is_full()) {
            return PublishResult::NotNow(claim);
        }
        if qos > QoS::AtMostOnce {
            self.release_abandoned(qos, now);
        }
        let content =
            (qos == QoS::ExactlyOnce).then(|| self.digests.hash_one(MessageIdentity(message)));
        let left = match content.and_then(|content| self.outbound.take_interrupted(content)) {
            Some(InterruptedExchange::Answered(ack)) => return PublishResult::Finished(claim, ack),
            Some(InterruptedExchange::At(packet_id, stage)) => Some((packet_id, stage)),
            None => None,
        };
        self.release_replaced_stored(message, None, now);
        let retained = self.release_replaced(message, left.map(|(packet_id, _)| packet_id), now);
        self.sequence += 1;
        let (number, begins) = (self.sequence, self.encoded);
        if qos == QoS::AtMostOnce {
            self.enqueue(now, |out, protocol| {
                encode::publish(out, protocol, message, 0, false);
            });
            let place = begins..self.encoded;
            self.unwritten.push_back((number, place, claim));
            if self.progress.sent_qos0(self.encoded - begins, now) {
                self.ping(now);
            }
            return PublishResult::Sent;
        }
        let dup = left.is_some();
        let (packet_id, stage) = match left {
            Some(left) => left,
            None => match self
                .outbound
                .next_id(|id| self.subscribe_requests.contains_key(&id) || self.stored.is_taken(id))
            {
                Some(packet_id) => (packet_id, ExchangeStage::Published(qos)),
                None => return PublishResult::NotNow(claim),
            },
        };
        let request = if let ExchangeStage::Published(_) = stage {
            self.enqueue(now, |out, protocol| {
                encode::publish(out, protocol, message, packet_id, dup);
            });
            self.progress
                .sent_request(self.encoded - begins, self.encoded, now)
        } else {
            // The PUBREL was sent when the session was resumed.
            self.outbound.get(packet_id).map_or(0, |open| open.request)
        };
        self.progress.expect_answer(request, now);
        let exchange = Exchange {
            claim: Some(claim),
            stage,
            request,
            number,
            // The broker may have received a repeated message before this connection began.
            stream_offset: if dup { 0 } else { begins },
            content: content.unwrap_or_default(),
            retained,
            is_stored: false,
        };
        self.outbound.put(packet_id, exchange);
        PublishResult::Sent
    }

    /// Ends the QoS 2 exchanges that nobody will continue, before a message with `qos` is published.
    /// In a session that the broker keeps, they would stay for ever.
    fn release_abandoned(&mut self, qos: QoS, now: Duration) {
        if qos == QoS::ExactlyOnce {
            self.release_unknown(now);
        }
        if now.saturating_sub(self.connected_at) > REPUBLISH_WITHIN {
            let abandoned = self.outbound.abandon_resends();
            self.release_all(abandoned, now);
        }
    }

    /// Ends the interrupted exchanges of older values, before `message` is published. Mosquitto
    /// retains a QoS 2 message at its PUBREL, so a later PUBREL would bring an old value back.
    /// `continued` is the id of the exchange that the message continues.
    fn release_replaced(
        &mut self,
        message: &Message,
        continued: Option<u16>,
        now: Duration,
    ) -> Option<RetainedValue> {
        if !message.retain {
            return None;
        }
        let first = continued.and_then(|packet_id| self.outbound.get(packet_id)?.retained);
        let value = first.unwrap_or_else(|| RetainedValue {
            topic: self.digests.hash_one(&message.topic),
            number: self.sequence + 1,
        });
        let replaced = self.outbound.abandon_replaced(value);
        self.release_all(replaced, now);
        Some(value)
    }

    fn release_all(&mut self, packet_ids: Vec<u16>, now: Duration) {
        for packet_id in packet_ids {
            self.sequence += 1;
            if let Some(open) = self.outbound.get(packet_id) {
                open.stage = ExchangeStage::Released(self.sequence);
            }
            self.release(packet_id, now);
        }
    }

    /// Releases the packet ids of an earlier process, if that is still to do.
    fn release_unknown(&mut self, now: Duration) {
        if !self.unknown_ids.is_due() {
            return;
        }
        let ping = (self.protocol == Protocol::V311).then(|| {
            self.ping(now);
            self.progress.latest_request()
        });
        let all = 1..=self.outbound.ids_in_turn();
        let unknown: Vec<_> = all.filter(|id| !self.stored.is_known(*id)).collect();
        (self.unknown_ids).released(unknown.len().try_into().unwrap_or(u16::MAX), ping);
        for packet_id in unknown {
            self.acknowledge(AckKind::PubRel, packet_id, ReasonCode::SUCCESS, now);
        }
    }

    /// Call this before each message, if the broker supports QoS 2.
    ///
    /// If the session `sends_qos_2`, a message of QoS 1 must not get the packet id of an unknown exchange.
    /// Mosquitto would drop the message of that exchange, which then comes again behind later ones.
    pub fn prepare(&mut self, message: &Message, sends_qos_2: bool, now: Duration) {
        if message.retain || (message.qos == QoS::AtLeastOnce && sends_qos_2) {
            self.prepare_retained(now);
        }
    }

    /// Call this before a retained message of any QoS, if the broker supports QoS 2: an earlier
    /// process may have left an older value unreleased.
    ///
    /// A client that needs no QoS 2 must not depend on the answers. So this is tried once, and not
    /// on MQTT 3.1.1, where a broker without QoS 2 may close or hang on a PUBREL.
    pub fn prepare_retained(&mut self, now: Duration) {
        if self.phase == ConnectionPhase::Up
            && self.protocol == Protocol::V5
            && !self.unknown_ids.was_tried()
        {
            self.release_unknown(now);
        }
    }

    /// Whether the broker has not answered the PUBREL packets for the ids of an earlier process yet.
    pub const fn is_releasing_unknown(&self) -> bool {
        self.unknown_ids.is_releasing()
    }

    /// Notices a silent line in the next seconds as soon as if many messages had arrived.
    pub fn assume_busy(&mut self, now: Duration) {
        self.progress.assume_busy(now);
    }

    /// The numbers of the unanswered pings of this connection, counted from 0.
    pub const fn pings(&self) -> std::ops::Range<u64> {
        self.progress.pings()
    }

    /// When the broker has last sent something on the latest connection.
    pub const fn last_received(&self) -> Duration {
        self.keep_alive.last_received()
    }

    /// Whether the broker has read all messages and pings, as far as they have answers.
    pub fn is_confirmed(&self) -> bool {
        self.progress.is_confirmed()
    }

    /// How many published messages are not answered.
    pub const fn unanswered(&self) -> usize {
        self.outbound.open()
    }

    /// The claims of the messages that [`Client::unanswered`] counts.
    pub fn claims(&self) -> impl Iterator<Item = &C> {
        self.outbound.claims()
    }

    /// How many QoS 0 messages are written, but not confirmed by the answer to a later packet.
    pub fn unconfirmed_qos0(&self) -> u64 {
        self.progress
            .unconfirmed_qos0()
            .saturating_sub(self.unwritten.len() as u64)
    }

    /// Sends a PINGREQ, unless a request already follows the latest QoS 0 message.
    pub fn confirm_qos0(&mut self, now: Duration) {
        if self.progress.qos0_ping_at().is_some() {
            self.ping(now);
        }
    }

    /// When the caller should publish again (I40): `now`, if the line has room. `None` while an answer is
    /// overdue. Each packet of the broker can change the result.
    ///
    /// This may send a PINGREQ, to measure the line, or to get an overdue answer. If the caller has to
    /// wait, a PINGREQ follows its messages: QoS 0 has no answer, and a broker may delay the other answers.
    /// So call this also after the last message of a run.
    pub fn next_send_at(&mut self, now: Duration) -> Option<Duration> {
        if self.progress.begins_measurement(now) {
            self.ping(now);
        }
        let next = (!self.is_overdue(now)).then(|| self.progress.window().opens_at().max(now));
        if next != Some(now) && self.progress.lacks_ping() {
            self.ping(now);
        }
        next
    }

    /// How many bytes the line has room for. The last message may exceed them. Further messages would only
    /// wait in buffers, so the caller should keep them until [`Self::next_send_at`].
    pub fn room(&self, now: Duration) -> u64 {
        if self.is_overdue(now) {
            return 0;
        }
        self.progress.window().room(now)
    }

    fn is_overdue(&self, now: Duration) -> bool {
        (self.progress).is_overdue(self.keep_alive.last_received(), now)
    }

    /// What limits the rate, if the latest answer was slower than a round trip.
    pub const fn bottleneck(&self) -> Option<Bottleneck> {
        self.progress.window().bottleneck()
    }

    /// How long the next answer may take although the line works: the oldest message has to cross the line,
    /// and its answer is behind the bytes that the broker is sending.
    pub fn transfer_time(&self) -> Duration {
        (self.progress).transfer_time(self.keep_alive.last_received())
    }

    /// Reports that the broker has closed the connection. Returns whether a message had been crossing the
    /// line for longer than the keep-alive. Many brokers close then, because they get no complete packet.
    pub fn closed_by_broker(&mut self, now: Duration) -> bool {
        (self.progress).closed_by_broker(self.keep_alive.interval(), now)
    }

    /// The size in bytes from which messages should not be published for now, because two connections
    /// were [closed](Self::closed_by_broker) before such a message had arrived.
    pub fn too_slow_from(&self, now: Duration) -> Option<u64> {
        self.progress.too_slow_from(now)
    }

    /// How many requests for subscriptions are not answered.
    pub fn requests(&self) -> usize {
        self.subscribe_requests.len()
    }

    /// Whether the next connection should resume the session: some QoS 2 messages were released
    /// with PUBREL, and the broker has not confirmed this with PUBCOMP.
    pub fn has_session_state(&self) -> bool {
        !self.outbound.released().is_empty()
    }

    fn on_ack(&mut self, ack: Ack, now: Duration) -> ClientEvent<C> {
        let packet = ack.kind.name();
        let open = self.outbound.get(ack.packet_id);
        let stage = open.as_ref().map(|open| open.stage);
        if ack.kind == AckKind::PubComp
            && !matches!(stage, Some(ExchangeStage::Released(_)))
            && self.unknown_ids.completed()
        {
            return ClientEvent::Nothing;
        }
        // A stored exchange may have been continued before the unknown ids were released.
        let is_stored = open.as_ref().is_some_and(|open| open.is_stored);
        if stage == Some(ExchangeStage::Published(QoS::ExactlyOnce)) && !is_stored {
            self.unknown_ids.passed();
        }
        let Some(open) = open else {
            return ClientEvent::Unsolicited(packet);
        };
        let (request, is_repeat) = (open.request, open.stream_offset == 0);
        match (open.stage, ack.kind) {
            // An earlier connection has published the message, but this one has not.
            (ExchangeStage::Published(_), _) if open.claim.is_none() => {
                return ClientEvent::Unsolicited(packet);
            }
            // EMQX answers a repeat of a message that it has with 0x91.
            (ExchangeStage::Published(_), AckKind::PubRec)
                if is_stored
                    && (!ack.code.is_refusal()
                        || (is_repeat && ack.code == ReasonCode::PACKET_IDENTIFIER_IN_USE)) =>
            {
                open.stage = ExchangeStage::Accepted;
                self.progress.answered(request, now);
                self.stored.accepted(ack.packet_id);
                return ClientEvent::Nothing;
            }
            (ExchangeStage::Published(QoS::ExactlyOnce), AckKind::PubRec)
                if !ack.code.is_refusal() =>
            {
                self.sequence += 1;
                open.stage = ExchangeStage::Released(self.sequence);
                self.progress.answered(request, now);
                let request = self.release(ack.packet_id, now);
                self.progress.expect_answer(request, now);
                return ClientEvent::Nothing;
            }
            (ExchangeStage::Published(QoS::AtLeastOnce), AckKind::PubAck)
            | (ExchangeStage::Published(QoS::ExactlyOnce), AckKind::PubRec)
            | (ExchangeStage::Released(_), AckKind::PubComp) => {}
            // RabbitMQ 3.10 answers a QoS 2 message like this when it treats it as QoS 1.
            (ExchangeStage::Published(QoS::ExactlyOnce), AckKind::PubAck)
                if self.protocol == Protocol::V311 => {}
            _ => return ClientEvent::Unsolicited(packet),
        }
        self.progress.answered(request, now);
        if is_stored {
            self.stored.ended(&ack, is_repeat);
        }
        match self.outbound.end(ack) {
            Some((claim, ack)) => ClientEvent::Answered(claim, ack),
            None => ClientEvent::Nothing,
        }
    }

    /// Sends a PUBREL. Returns the number of this request.
    fn release(&mut self, packet_id: u16, now: Duration) -> u64 {
        self.acknowledge(AckKind::PubRel, packet_id, ReasonCode::SUCCESS, now);
        let request = self.progress.sent_request(0, self.encoded, now);
        if let Some(open) = self.outbound.get(packet_id) {
            open.request = request;
        }
        request
    }

    fn acknowledge(&mut self, kind: AckKind, packet_id: u16, code: ReasonCode, now: Duration) {
        self.enqueue(now, |out, protocol| {
            encode::acknowledge(out, protocol, kind, packet_id, code);
        });
    }

    // === subscriptions ===

    /// Sends a SUBSCRIBE. The `identifier`, at most 268,435,455, is for all of these subscriptions.
    ///
    /// # Errors
    ///
    /// Returns `claim` if there is no connection or no free packet id. Nothing is sent then.
    pub fn subscribe(
        &mut self,
        to: &[Subscription],
        retained: encode::RetainHandling,
        identifier: Option<NonZeroU32>,
        claim: C,
        now: Duration,
    ) -> Result<(), C> {
        let id = self.send_request(claim)?;
        self.enqueue(now, |out, protocol| {
            encode::subscribe(out, protocol, id, to, retained, identifier);
        });
        Ok(())
    }

    /// Sends an UNSUBSCRIBE.
    ///
    /// # Errors
    ///
    /// Returns `claim` if there is no connection or no free packet id. Nothing is sent then.
    pub fn unsubscribe(&mut self, from: &[&str], claim: C, now: Duration) -> Result<(), C> {
        let id = self.send_request(claim)?;
        self.enqueue(now, |out, protocol| {
            encode::unsubscribe(out, protocol, id, from);
        });
        Ok(())
    }

    fn send_request(&mut self, claim: C) -> Result<u16, C> {
        if self.phase != ConnectionPhase::Up {
            return Err(claim);
        }
        let free = (1..=u16::MAX).find(|id| {
            !(self.subscribe_requests.contains_key(id) || self.stored.is_taken(*id))
                && self.outbound.get(*id).is_none()
        });
        let Some(id) = free else { return Err(claim) };
        self.subscribe_requests.insert(id, claim);
        Ok(id)
    }

    // === receiving ===

    /// Processes a packet from the broker.
    pub fn received(&mut self, packet: Packet, now: Duration) -> ClientEvent<C> {
        self.is_within_packet = false;
        match packet {
            Packet::ConnAck(connack) if connack.code.is_refusal() => {
                ClientEvent::Refused(Box::new(connack))
            }
            Packet::ConnAck(connack) => match self.phase {
                ConnectionPhase::Connecting { follows, since } => {
                    self.progress.connected(now.saturating_sub(since), now);
                    self.progress.keep_load(now.saturating_sub(self.up_at));
                    self.up_at = now;
                    let params = self.on_connack(connack, follows, now);
                    ClientEvent::Connected(Box::new(params))
                }
                // The client had already disconnected when the CONNACK arrived.
                _ => ClientEvent::Nothing,
            },
            Packet::Publish(publish) => self.on_publish(publish, now),
            Packet::Ack(ack) if ack.kind == AckKind::PubRel => {
                if self.stored.delays_pubcomp(ack.packet_id) {
                    self.releasing.entry(ack.packet_id).or_default();
                    return ClientEvent::Released;
                }
                // A PUBREL with an unknown packet id is allowed (§4.3.3): the broker may remember
                // more than we do.
                let code = if self.releasing.remove(&ack.packet_id).is_some() {
                    ReasonCode::SUCCESS
                } else {
                    ReasonCode::PACKET_IDENTIFIER_NOT_FOUND
                };
                self.acknowledge(AckKind::PubComp, ack.packet_id, code, now);
                ClientEvent::Released
            }
            Packet::Ack(ack) => self.on_ack(ack, now),
            Packet::SubAck(codes) => self.on_suback(codes, "SUBACK"),
            Packet::UnsubAck(codes) => self.on_suback(codes, "UNSUBACK"),
            Packet::PingResp => {
                self.progress.ping_answered(now);
                ClientEvent::PingAnswered
            }
            Packet::Disconnect(disconnect) => ClientEvent::Disconnected(disconnect),
            Packet::Authenticated if self.open_auths == 0 => ClientEvent::Unsolicited("AUTH"),
            Packet::Authenticated => {
                self.open_auths -= 1;
                match self.open_auths {
                    0 => ClientEvent::Authenticated,
                    _ => ClientEvent::Nothing,
                }
            }
        }
    }

    fn on_suback(&mut self, codes: SubAck, name: &'static str) -> ClientEvent<C> {
        match self.subscribe_requests.remove(&codes.packet_id) {
            Some(claim) => ClientEvent::Granted(claim, codes),
            None => ClientEvent::Unsolicited(name),
        }
    }

    fn on_connack(&mut self, connack: ConnAck, follows: bool, now: Duration) -> ConnectionParams {
        (self.phase, self.connected_at) = (ConnectionPhase::Up, now);
        let follows = !std::mem::take(&mut self.stored.are_new) && follows;
        let resumed = connack.session_present && follows;
        let repeats_all = connack.session_present && (!resumed || self.inbound.any_left());
        self.inbound.begin(resumed);
        if resumed {
            for packet_id in self.outbound.released() {
                self.release(packet_id, now);
            }
        } else {
            self.reset_session();
            self.unknown_ids = UnknownIds::new(connack.session_present);
        }
        self.resume_stored(connack.session_present);
        if let Some(seconds) = connack.keep_alive {
            self.keep_alive.apply_server_keep_alive(seconds);
        }
        let window = self.window.min(connack.receive_maximum).max(1);
        self.outbound.limit(window);
        ConnectionParams {
            connack,
            window,
            repeats_all,
        }
    }

    fn on_publish(&mut self, publish: Publish, now: Duration) -> ClientEvent<C> {
        let Publish {
            packet_id,
            qos,
            dup,
            ..
        } = publish;
        let bytes = publish.content.as_ref().map_or(0, Message::size);
        self.progress.received_a_message(bytes, now);
        if qos == QoS::AtMostOnce {
            return ClientEvent::Message(publish, None);
        }
        let topic = match &publish.content {
            // With QoS 2 and without the retain flag, exactly once matters more than the order (I39).
            Ok(message) if dup && (qos == QoS::AtLeastOnce || message.retain) => {
                Some(self.digests.hash_one(&message.topic))
            }
            _ => None,
        };
        let mut was_answered = false;
        if qos == QoS::ExactlyOnce
            && let Some(last) = self.releasing.remove(&packet_id)
        {
            if dup && !self.inbound.is_overtaken(topic, last) {
                // The broker has not read our PUBREC.
                (self.releasing).insert(packet_id, self.inbound.connection_start());
                self.acknowledge(AckKind::PubRec, packet_id, ReasonCode::SUCCESS, now);
                return ClientEvent::Duplicate;
            }
            was_answered = dup;
        }
        let content = match &publish.content {
            Ok(message) => self.digests.hash_one(MessageIdentity(message)),
            Err(why) => self.digests.hash_one(why),
        };
        let incoming = InboundPublish {
            packet_id,
            qos,
            dup,
            content,
            topic,
            was_answered,
        };
        match self.inbound.arrived(incoming) {
            ArrivalKind::New(ticket) => {
                self.stored.arrived(&publish, topic);
                ClientEvent::Message(publish, Some(ticket))
            }
            ArrivalKind::Duplicate => {
                self.send_due_acks(now);
                ClientEvent::Duplicate
            }
            ArrivalKind::Repeated => {
                ClientEvent::Unsolicited("PUBLISH with a packet id that is in use")
            }
        }
    }

    /// Reports that a received message was settled or left. Acknowledgements are sent in the order
    /// in which the messages arrived, MQTT 5 §4.6.
    pub fn settle(&mut self, ticket: AckTicket, given: AckDecision, now: Duration) -> AckScope {
        let concern = self.inbound.settle(ticket, given);
        self.send_due_acks(now);
        concern
    }

    fn send_due_acks(&mut self, now: Duration) {
        if self.phase != ConnectionPhase::Up {
            return;
        }
        let Self {
            protocol,
            output,
            inbound,
            releasing,
            ..
        } = self;
        let (before, start) = (output.len(), inbound.connection_start());
        inbound.send_due_acks(|packet_id, qos| {
            let mut kind = AckKind::PubAck;
            if qos == QoS::ExactlyOnce {
                releasing.insert(packet_id, start);
                kind = AckKind::PubRec;
            }
            encode::acknowledge(output, *protocol, kind, packet_id, ReasonCode::SUCCESS);
        });
        let more = output.len() - before;
        if more > 0 {
            self.encoded += more as u64;
            self.keep_alive.sent(now);
        }
    }

    /// Whether a message that arrived on this connection is neither settled nor left.
    pub fn has_pending_acks(&self) -> bool {
        self.inbound.has_pending_acks()
    }

    /// Whether the broker expects nothing more from us: all messages of this connection are settled
    /// or left, and the broker has released all acknowledged QoS 2 messages.
    pub fn is_fully_acknowledged(&self) -> bool {
        !self.inbound.has_pending_acks() && self.releasing.is_empty()
    }

    /// The received QoS 1 and 2 messages that take a place in the window of the broker, as numbers
    /// in the order of arrival. All messages before the range are acknowledged, or belong to an
    /// earlier connection.
    pub fn unacknowledged(&self) -> std::ops::Range<u64> {
        // The numbers begin above the count of packet ids, because the exchanges of an earlier process take places too.
        let (first, pending) = (u64::from(u16::MAX), self.inbound.pending_acks());
        (first + pending.start).saturating_sub(self.releasing.len() as u64)..first + pending.end
    }

    // === the connection ===

    /// Reports that bytes have arrived from the broker.
    pub fn bytes_received(&mut self, now: Duration) {
        if self.phase == ConnectionPhase::Up {
            if self.is_within_packet {
                let since = self.keep_alive.last_received();
                self.progress.received_for(now.saturating_sub(since));
            }
            (self.up_at, self.is_within_packet) = (now, true);
        }
        self.keep_alive.received(now);
    }

    /// Reports that the other end has taken some bytes of a write that is not finished.
    pub const fn write_progressed(&mut self, now: Duration) {
        self.progress.write_progressed(now);
    }

    /// Checks the deadlines, and sends a PINGREQ if one is due. Pass `listen` as false while
    /// nothing is read from the socket: then silence does not mean that the broker is gone.
    pub fn check_deadlines(&mut self, now: Duration, listen: bool) -> KeepAliveStatus {
        if !matches!(
            self.phase,
            ConnectionPhase::Up | ConnectionPhase::Disconnecting
        ) {
            return KeepAliveStatus::Alive(Duration::MAX);
        }
        self.up_at = now;
        let heard = self.keep_alive.last_received();
        let silence = now.saturating_sub(heard);
        if listen
            && silence >= RELEASE_TIMEOUT
            && (self.unknown_ids.ping()).is_some_and(|ping| self.progress.has_read(ping))
        {
            self.unknown_ids.give_up();
            return KeepAliveStatus::Dead(silence);
        }
        let probe = if listen {
            self.progress.probe(heard, self.timeouts)
        } else {
            self.progress.restart_answer_timer(now);
            PingDeadline::IDLE
        };
        // A packet after the deadline shows that the broker is up and has ignored the message.
        // Without one, this may be an outage.
        if self
            .progress
            .answer_due(self.timeouts)
            .is_some_and(|due| heard >= due)
        {
            return KeepAliveStatus::Overdue;
        }
        let (ping, pulse) = self.keep_alive.check(now, listen, probe);
        let confirms = self.progress.qos0_ping_at().is_some_and(|at| at <= now);
        if ping || confirms || self.progress.should_measure_round_trip(now) {
            self.ping(now);
        }
        match (pulse, self.progress.qos0_ping_at()) {
            (KeepAliveStatus::Alive(until), Some(at)) => KeepAliveStatus::Alive(until.min(at)),
            _ => pulse,
        }
    }

    /// Sends new Authentication Data, with the method of the CONNECT. Messages flow meanwhile (MQTT 5 §4.12.1).
    pub fn reauthenticate(&mut self, authentication: &Authentication, now: Duration) {
        if self.phase == ConnectionPhase::Up {
            self.enqueue(now, |out, _| encode::reauthenticate(out, authentication));
            self.open_auths = self.open_auths.saturating_add(1);
        }
    }

    /// Whether the broker has not answered [`Self::reauthenticate`] yet.
    pub const fn is_reauthenticating(&self) -> bool {
        self.open_auths > 0
    }

    /// Sends a PINGREQ, whose answer confirms all earlier messages.
    pub fn ping(&mut self, now: Duration) {
        if self.phase == ConnectionPhase::Up {
            self.enqueue(now, |out, _| encode::ping(out));
            self.progress.sent_ping(self.encoded, now);
        }
    }

    /// Disconnects; nothing can be sent afterwards. On MQTT 3.1.1, a DISCONNECT cannot carry a
    /// reason, so it is only sent for a normal end.
    pub fn disconnect(&mut self, code: ReasonCode, now: Duration) {
        if code == ReasonCode::SUCCESS || self.protocol == Protocol::V5 {
            self.enqueue(now, |out, protocol| encode::disconnect(out, protocol, code));
        }
        self.phase = ConnectionPhase::Disconnecting;
    }

    /// Forgets the state of the session, because another client may use it from now on.
    pub(crate) fn reset_session(&mut self) {
        self.releasing.clear();
        self.outbound.reset();
    }

    /// Reports that the connection has ended after `written` bytes. Returns the claims on answers
    /// to published messages, in the order of publishing. Claims of other requests are dropped.
    pub fn disconnected(&mut self, written: u64) -> Vec<UnansweredClaim<C>> {
        self.phase = ConnectionPhase::Down;
        self.output.clear();
        self.subscribe_requests.clear();
        self.progress.reset();
        self.inbound.end();
        self.stored.disconnected();
        let mut all = self.outbound.interrupt();
        if self.unknown_ids.interrupted(self.protocol) {
            // These exchanges may have ids that the broker has not released, so they begin anew.
            self.outbound.reset();
        }
        let unwritten = self.unwritten.drain(..);
        all.extend(unwritten.map(|(number, place, claim)| (number, place.start, claim)));
        all.sort_unstable_by_key(|(number, ..)| *number);
        let unanswered = all.into_iter().map(|(_, begins, claim)| UnansweredClaim {
            claim,
            partly_written: begins < written,
        });
        unanswered.collect()
    }
}

/// The parts of a message that make two messages equal. The expiry is not one of them, because the
/// broker counts it down.
struct MessageIdentity<'a>(&'a Message);

impl Hash for MessageIdentity<'_> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let Self(message) = self;
        let properties = &message.properties;
        (
            message.qos,
            message.retain,
            &message.topic,
            &message.payload,
        )
            .hash(state);
        (properties.payload_format, &properties.content_type).hash(state);
        (&properties.response_topic, &properties.correlation_data).hash(state);
        properties.user_properties.hash(state);
    }
}

#[cfg(test)]
mod tests;
