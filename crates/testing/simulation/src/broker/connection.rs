//! One connection of a client to a simulated broker.

use std::collections::VecDeque;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use bridge_testkit::ProtocolLevel;
use bridge_testkit::codec::{
    RawAck, RawAckKind, RawConnAck, RawConnect, RawDisconnect, RawFrame, RawPacket, RawProperty,
    RawPublish, RawSubAck, RawSubscribe,
};
use bytes::BytesMut;
use tokio::io::{AsyncReadExt, AsyncWriteExt, split};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until, timeout};

use super::session::{BrokerSession, NO_LOCAL, RETAIN_AS_PUBLISHED};
use super::{
    Arrival, BrokerRefusal, DEFAULT_WINDOW, OverlapCopies, SimBroker, Transfer, expiry_of,
    number_of,
};
use crate::network::End;

/// How long a client may take to send its CONNECT.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The broker takes no more messages from the session while this many bytes have not been written.
const MUCH: usize = 16 * 1024;

/// The client had no such subscription (MQTT 5 §3.11.3).
const NO_SUBSCRIPTION_EXISTED: u8 = 0x11;
/// Another client has taken the session over (MQTT 5 §4.13).
const TAKEN_OVER: u8 = 0x8E;
/// The connection ends because the client was silent for one and a half times its keep-alive.
const SILENT: &str = "the client is silent";
/// The connection ends because the client closed it without a DISCONNECT.
const CLOSED: &str = "the client closed it";

/// A connected client.
#[derive(Debug)]
struct SimClient {
    broker: Arc<SimBroker>,
    client_id: String,
    protocol: ProtocolLevel,
    /// The options that each subscription gets from the bridge bit, as in Mosquitto.
    implied_options: u8,
    number: u64,
    /// The answers, with the times at which they are sent.
    answers: VecDeque<(Instant, RawPacket)>,
    /// The bytes that have to be written.
    out: BytesMut,
    ending: Option<Ending>,
}

/// Why a connection ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Ending {
    /// The client has sent a DISCONNECT.
    Goodbye,
    /// The broker closes the connection as soon as everything is written.
    Closed,
}

/// Serves a connection until it ends.
pub(super) async fn serve(broker: Arc<SimBroker>, end: End) {
    let life = end.life;
    let (mut reader, mut writer) = split(end);
    let mut read = BytesMut::new();
    let mut has_bridge_bit = false;
    let connect = timeout(TIMEOUT, async {
        loop {
            if let Ok(Some(frame)) = RawFrame::take(&mut read) {
                has_bridge_bit = frame.body.starts_with(b"\0\x04MQTT\x84");
                return RawPacket::decode(frame).ok();
            }
            match reader.read_buf(&mut read).await {
                Ok(0) | Err(_) => return None,
                Ok(_) => {}
            }
        }
    });
    let Ok(Some(RawPacket::Connect(connect))) = connect.await else {
        return;
    };
    let keep_alive = match connect.keep_alive {
        0 => Duration::MAX,
        seconds => Duration::from_secs(seconds.into()) * 3 / 2,
    };
    let (mut client, wake) = SimClient::greet(broker, &connect, life);
    if has_bridge_bit {
        client.implied_options = NO_LOCAL | RETAIN_AS_PUBLISHED;
    }
    let mut heard = Instant::now();
    let outcome = loop {
        if let Err(violation) = client.take(&mut read) {
            break Err(violation);
        }
        client.fill();
        if client.ending.is_some()
            && (client.out.is_empty() || client.ending == Some(Ending::Goodbye))
        {
            break Ok(());
        }
        let due = client.answers.front().map(|(due, _)| *due);
        tokio::select! {
            biased;
            written = writer.write(&client.out), if !client.out.is_empty() => match written {
                Ok(written) => drop(client.out.split_to(written)),
                Err(error) => break Err(error.to_string()),
            },
            came = reader.read_buf(&mut read), if client.ending.is_none() => match came {
                Ok(0) => break Err(CLOSED.to_owned()),
                Ok(_) => heard = Instant::now(),
                Err(error) => break Err(error.to_string()),
            },
            () = at(due) => {}
            () = wake.notified() => {}
            () = at(heard.checked_add(keep_alive)) => break Err(SILENT.to_owned()),
        }
    };
    client.leave(&outcome);
}

async fn at(due: Option<Instant>) {
    match due {
        Some(due) => sleep_until(due).await,
        None => pending().await,
    }
}

impl SimClient {
    /// Answers a CONNECT of the process `life`.
    fn greet(broker: Arc<SimBroker>, connect: &RawConnect, life: u32) -> (Self, Arc<Notify>) {
        let wake = Arc::new(Notify::new());
        let mut state = broker.state();
        state.connections += 1;
        let number = state.connections;
        let id = connect.client_id.clone();
        let kept = state.sessions.remove(&id);
        let kept = kept.and_then(|mut session| {
            if session.connection.is_some() {
                state.record.doubled.push((Instant::now(), id.clone()));
            }
            session.disconnect();
            let ends = connect.clean_start || session.is_over();
            if ends {
                session.end(&mut state.record);
                return None;
            }
            Some(session)
        });
        let session_present = kept.is_some();
        let mut session = kept.unwrap_or_else(BrokerSession::new);
        let numbers = |pick: fn(&RawProperty) -> Option<u32>| connect.property(pick);
        session.expiry = match connect.protocol {
            ProtocolLevel::V5 => match numbers(|property| match property {
                RawProperty::SessionExpiry(seconds) => Some(*seconds),
                _ => None,
            }) {
                Some(u32::MAX) => Duration::MAX,
                seconds => Duration::from_secs(seconds.unwrap_or(0).into()),
            },
            ProtocolLevel::V311 if connect.clean_start => Duration::ZERO,
            ProtocolLevel::V311 => Duration::MAX,
        };
        let receive_maximum = numbers(|property| match property {
            RawProperty::ReceiveMaximum(most) => Some((*most).into()),
            _ => None,
        });
        session.receive_maximum = receive_maximum
            .and_then(|most| u16::try_from(most).ok())
            .unwrap_or(DEFAULT_WINDOW);
        session.alone_since = None;
        session.connection = Some((number, Arc::clone(&wake)));
        session.resume();
        state.sessions.insert(id.clone(), session);
        let mut ack = RawConnAck::with_session(session_present);
        ack.properties
            .push(RawProperty::ReceiveMaximum(state.policy.receive_maximum));
        if state.policy.overlap == OverlapCopies::Unmarked {
            ack.properties.push(RawProperty::SubscriptionIdAvailable(0));
        }
        let limit = state.policy.max_packet_size;
        ack.properties
            .extend(limit.map(RawProperty::MaximumPacketSize));
        state.record.clients.push((Instant::now(), id.clone()));
        state.record.opened.insert(number, Instant::now());
        state.record.processes.insert(number, (life, id.clone()));
        if !session_present {
            state.record.new_sessions.push(id.clone());
            state.record.sessions_begun.push(Instant::now());
        }
        drop(state);
        broker.connected.notify_waiters();
        let what = if session_present { "resumed" } else { "new" };
        broker.trace.note(
            broker.name,
            format_args!("{id} connects (connection {number} of life {life}, {what} session)"),
        );
        let mut client = Self {
            broker,
            client_id: id,
            protocol: connect.protocol,
            implied_options: 0,
            number,
            answers: VecDeque::new(),
            out: BytesMut::new(),
            ending: None,
        };
        client.put(&RawPacket::ConnAck(ack));
        (client, wake)
    }

    fn note(&self, what: std::fmt::Arguments<'_>) {
        self.broker.trace.note(self.broker.name, what);
    }

    fn put(&mut self, packet: &RawPacket) {
        self.out.extend_from_slice(&packet.encode_as(self.protocol));
    }

    /// Writes the answers that are due. If there is room, also writes messages of the session.
    fn fill(&mut self) {
        let now = Instant::now();
        while let Some((due, _)) = self.answers.front()
            && *due <= now
            && let Some((_, answer)) = self.answers.pop_front()
        {
            self.put(&answer);
        }
        while self.out.len() < MUCH && self.ending.is_none() {
            let broker = Arc::clone(&self.broker);
            let mut state = broker.state();
            let state = &mut *state;
            let session = state.sessions.get_mut(&self.client_id);
            let ours = session.filter(|session| {
                let holder = session.connection.as_ref();
                holder.is_some_and(|(number, _)| *number == self.number)
            });
            let Some(session) = ours else {
                self.note(format_args!(
                    "closes connection {}: another has the session",
                    self.number
                ));
                if self.protocol == ProtocolLevel::V5 {
                    self.put(&RawPacket::Disconnect(RawDisconnect {
                        code: TAKEN_OVER,
                        ..RawDisconnect::default()
                    }));
                }
                self.ending = Some(Ending::Closed);
                return;
            };
            let Some(packet) = session.next(state.policy.last_packet_id, &mut state.record) else {
                return;
            };
            if let RawPacket::Publish(publish) = &packet {
                let RawPublish {
                    topic, qos, dup, ..
                } = publish;
                let (number, again) = (
                    number_of(&publish.payload),
                    if *dup { " again" } else { "" },
                );
                self.note(format_args!("sends {number:?} {topic} (QoS {qos}){again}"));
                state.record.publishes += 1;
                if let Some(number) = number {
                    state.record.sent.entry(number).or_default().push(now);
                    let transfers = state.record.transfers.entry(number).or_default();
                    transfers.push(Transfer {
                        client: self.client_id.clone(),
                        connection: self.number,
                        sent: now,
                        acknowledged: None,
                    });
                    if *qos == 0 {
                        state.record.acknowledged.insert(number, now);
                    }
                }
            }
            self.put(&packet);
        }
    }

    /// Handles every complete packet that was read.
    fn take(&mut self, read: &mut BytesMut) -> Result<(), String> {
        while self.ending.is_none()
            && let Some(frame) = RawFrame::take(read).map_err(|error| error.to_string())?
        {
            let packet =
                RawPacket::decode_as(frame, self.protocol).map_err(|error| error.to_string())?;
            match packet {
                RawPacket::Publish(publish) => self.published(&publish),
                RawPacket::Ack(ack) => self.acknowledged(&ack),
                RawPacket::Subscribe(subscribe) => self.subscribed(&subscribe),
                RawPacket::Unsubscribe(unsubscribe) => {
                    let broker = Arc::clone(&self.broker);
                    let mut state = broker.state();
                    let mut session = state.sessions.get_mut(&self.client_id);
                    let codes = unsubscribe.filters.iter().map(|filter| {
                        let ended = session.as_mut().and_then(|it| it.filters.remove(filter));
                        ended.map_or(NO_SUBSCRIPTION_EXISTED, |_| 0)
                    });
                    let codes = codes.collect();
                    self.note(format_args!(
                        "ends {:?} for {}",
                        unsubscribe.filters, self.client_id
                    ));
                    self.put(&RawPacket::UnsubAck(RawSubAck {
                        id: unsubscribe.id,
                        codes,
                        ..RawSubAck::default()
                    }));
                }
                RawPacket::PingReq => self.put(&RawPacket::PingResp),
                RawPacket::Disconnect(RawDisconnect { code, properties }) => {
                    // A DISCONNECT can change how long the session is kept (MQTT 5 §3.14.2.2.2).
                    for property in &properties {
                        if let RawProperty::SessionExpiry(seconds) = property
                            && let Some(session) =
                                self.broker.state().sessions.get_mut(&self.client_id)
                        {
                            session.expiry = Duration::from_secs((*seconds).into());
                        }
                    }
                    self.note(format_args!(
                        "hears {} say goodbye ({code:#04x})",
                        self.client_id
                    ));
                    self.ending = Some(Ending::Goodbye);
                }
                other => return Err(format!("no client may send {other:?}")),
            }
        }
        Ok(())
    }

    fn published(&mut self, publish: &RawPublish) {
        let broker = Arc::clone(&self.broker);
        let mut state = broker.state();
        let state = &mut *state;
        let Some(session) = state.sessions.get_mut(&self.client_id) else {
            return;
        };
        let due = Instant::now() + state.policy.answers_after;
        let previous = self.answers.back().map_or(due, |(previous, _)| *previous);
        let due = due.max(previous) + state.policy.answer_interval;
        if publish.qos == 2 && session.unreleased.contains_key(&publish.id) {
            // The message has arrived before (MQTT 5 §4.3.3).
            let again = RawAck::new(RawAckKind::PubRec, publish.id, 0);
            self.answers.push_back((due, RawPacket::Ack(again)));
            return;
        }
        let refusal = state.policy.refusal(publish, self.protocol);
        let number = number_of(&publish.payload);
        let outcome = match refusal {
            None => "takes".to_owned(),
            Some(refusal) => format!("refuses ({refusal:x?})"),
        };
        self.note(format_args!(
            "{outcome} {number:?} {} (QoS {}, retain {}) on connection {}",
            publish.topic, publish.qos, publish.retain, self.number
        ));
        state.record.arrivals.push(Arrival {
            at: Instant::now(),
            answered: due,
            connection: self.number,
            client: self.client_id.clone(),
            connected: state.record.opened[&self.number],
            expiry: expiry_of(publish),
            topic: publish.topic.clone(),
            payload: publish.payload.clone(),
            retain: publish.retain,
            number,
            refusal,
        });
        let code = match refusal {
            None | Some(BrokerRefusal::Silently) => 0,
            Some(BrokerRefusal::Code(code) | BrokerRefusal::CodeThenClose(code)) => code,
            Some(BrokerRefusal::Close) => {
                self.ending = Some(Ending::Closed);
                return;
            }
            Some(BrokerRefusal::NoAnswer) => return,
        };
        let taken = refusal.is_none();
        let (kind, at_once) = match publish.qos {
            0 => (None, true),
            1 => (Some(RawAckKind::PubAck), true),
            _ => (Some(RawAckKind::PubRec), !state.policy.retains_at_release),
        };
        if let Some(kind) = kind {
            let answer = RawPacket::Ack(RawAck::new(kind, publish.id, code));
            self.answers.push_back((due, answer));
        }
        if publish.qos == 2 && code < 0x80 {
            let later = (taken && !at_once).then(|| publish.clone());
            session.unreleased.insert(publish.id, later);
        }
        if taken && at_once {
            state.accept(publish, &self.client_id);
        }
        if let Some(BrokerRefusal::CodeThenClose(_)) = refusal {
            self.ending = Some(Ending::Closed);
            while let Some((_, answer)) = self.answers.pop_front() {
                self.put(&answer);
            }
        }
    }

    fn acknowledged(&mut self, ack: &RawAck) {
        let broker = Arc::clone(&self.broker);
        let mut state = broker.state();
        let state = &mut *state;
        let Some(session) = state.sessions.get_mut(&self.client_id) else {
            return;
        };
        if ack.kind == RawAckKind::PubRel {
            if let Some(Some(publish)) = session.unreleased.remove(&ack.id) {
                state.accept(&publish, &self.client_id);
            }
            self.put(&RawPacket::Ack(RawAck::new(RawAckKind::PubComp, ack.id, 0)));
            return;
        }
        if let Some(number) = session.answered(ack) {
            self.note(format_args!("hears that {} has {number}", self.client_id));
            let mut transfers = state.record.transfers.entry(number).or_default().iter_mut();
            if let Some(open) =
                transfers.find(|one| one.connection == self.number && one.acknowledged.is_none())
            {
                open.acknowledged = Some(Instant::now());
            }
            // On MQTT 3.1.1, a resumed session acknowledges and skips the replay that its SUBSCRIBE
            // causes. That does not make it responsible for a message that the broker has lost.
            let record = &mut state.record;
            if self.protocol == ProtocolLevel::V5 || !record.lost.contains_key(&number) {
                record
                    .acknowledged
                    .entry(number)
                    .or_insert_with(Instant::now);
            }
        }
    }

    fn subscribed(&mut self, subscribe: &RawSubscribe) {
        let broker = Arc::clone(&self.broker);
        let mut state = broker.state();
        let state = &mut *state;
        let ungranted = &state.policy.ungranted;
        let refused = |filter: &str| ungranted.iter().find(|(refused, _)| refused == filter);
        let mut filters = subscribe.filters.iter();
        if filters.any(|(filter, _)| refused(filter).is_some_and(|(_, closes)| *closes)) {
            self.note(format_args!(
                "closes connection {} for a SUBSCRIBE",
                self.number
            ));
            self.ending = Some(Ending::Closed);
            return;
        }
        let Some(session) = state.sessions.get_mut(&self.client_id) else {
            return;
        };
        let identifier = subscribe
            .properties
            .iter()
            .find_map(|property| match property {
                RawProperty::SubscriptionId(identifier) => Some(*identifier),
                _ => None,
            });
        let identifier = identifier.filter(|_| state.policy.overlap != OverlapCopies::Unmarked);
        let mut codes = Vec::new();
        for (filter, options) in &subscribe.filters {
            if refused(filter).is_some() {
                codes.push(if self.protocol == ProtocolLevel::V5 {
                    0x87
                } else {
                    0x80
                });
                continue;
            }
            codes.push(options & 0x03);
            let subscription = (options | self.implied_options, identifier);
            let known = session
                .filters
                .insert(filter.clone(), subscription)
                .is_some();
            // Retain handling (MQTT 5 §3.8.3.1).
            let reminds = match options >> 4 & 0x03 {
                0 => true,
                1 => !known,
                _ => false,
            };
            for (since, publish) in state.retained.values() {
                if reminds && super::matches(filter, &publish.topic) {
                    if let Some(number) = number_of(&publish.payload) {
                        *state.record.replayed.entry(number).or_default() += 1;
                    }
                    session.add_retained(*since, publish, subscription);
                }
            }
        }
        self.note(format_args!(
            "answers {} for {:?} with {codes:x?}",
            self.client_id, subscribe.filters
        ));
        self.put(&RawPacket::SubAck(RawSubAck {
            id: subscribe.id,
            codes,
            ..RawSubAck::default()
        }));
    }

    /// Cleans up after the end of the connection.
    fn leave(self, outcome: &Result<(), String>) {
        let mut state = self.broker.state();
        let state = &mut *state;
        state.record.ended.insert(self.number, Instant::now());
        if outcome.as_ref().is_err_and(|why| why == SILENT) {
            state
                .record
                .silent
                .push((Instant::now(), self.client_id.clone()));
        }
        let client_left = match (outcome, self.ending) {
            (Ok(()), Some(Ending::Goodbye)) => true,
            (Err(why), _) => why == CLOSED,
            _ => false,
        };
        if client_left {
            state
                .record
                .left
                .push((Instant::now(), self.client_id.clone()));
        }
        let session = state.sessions.get_mut(&self.client_id);
        let ours = session.filter(|session| {
            let holder = session.connection.as_ref();
            holder.is_some_and(|(number, _)| *number == self.number)
        });
        if let Some(session) = ours {
            session.disconnect();
            if session.expiry.is_zero()
                && let Some(session) = state.sessions.remove(&self.client_id)
            {
                session.end(&mut state.record);
            }
        }
        if let Err(why) = outcome {
            self.note(format_args!(
                "connection {} of {} ends: {why}",
                self.number, self.client_id
            ));
        }
    }
}
