//! The QoS 2 exchanges whose state is in the store, so that they survive the process (I39).
//!
//! [`SessionExchanges`] has the stage of each exchange. The client only has those of the present connection,
//! and the packets that wait for the store.

use std::collections::{HashSet, VecDeque};
use std::task::Context;
use std::time::Duration;

use bridge_core::{
    ChangeNumber, EntryKey, Message, QoS, ReasonCode, SentStage, SessionExchanges, SourceExchange,
};

use super::{Client, ConnectionPhase, PublishResult};
use crate::outbound::{Exchange, ExchangeStage};
use crate::packet::{Ack, Publish};
use crate::{AckKind, encode};

/// Interrupted exchanges take places in the window of the broker. If they take all of them, and nobody
/// continues one for this long, half of them are given up.
const CONTINUE_WITHIN: Duration = Duration::from_secs(10);

/// What a client needs for the exchanges that the store has.
#[derive(Debug, Default)]
pub(super) struct StoredExchanges {
    /// The records for the messages from the broker, if this client receives those of its session.
    received: Option<SessionExchanges>,
    /// The same for the messages to the broker.
    sent: Option<SessionExchanges>,
    /// The records are not those of the last connection.
    pub(super) are_new: bool,
    /// The PUBREL and PUBCOMP packets that wait for a change.
    waiting: VecDeque<(ChangeNumber, AckKind, u16)>,
    /// The broker has sent a message of QoS 2 on this connection that it did not repeat.
    has_new_message: bool,
    /// The same for QoS 1 or 2. So the broker has repeated everything.
    has_caught_up: bool,
    /// Digests of the topics of the messages that the bindings get a second time. They outlast a
    /// connection that ends before the broker has repeated everything.
    repeated_topics: HashSet<u64>,
    /// The ping behind the PUBREL packets for the unknown ids.
    release_ping: Option<u64>,
    /// When an interrupted exchange was last continued.
    continued_at: Duration,
    /// See [`Client::take_abandoned`].
    abandoned: usize,
}

impl StoredExchanges {
    pub(super) fn is_taken(&self, packet_id: u16) -> bool {
        self.sent.as_ref().is_some_and(|it| it.is_taken(packet_id))
    }

    /// Whether the broker may keep this packet id for a message that the store knows.
    pub(super) fn is_known(&self, packet_id: u16) -> bool {
        let stage = self.sent.as_ref().and_then(|it| it.stage(packet_id));
        stage.is_some_and(|it| it != SentStage::Reserved)
    }

    /// The broker has no session, is asked to begin a new one, or has given it to another client.
    pub(super) fn forget(&self) {
        self.received
            .iter()
            .for_each(SessionExchanges::forget_received);
        self.sent.iter().for_each(|it| it.forget_sent(false));
    }

    pub(super) fn disconnected(&mut self) {
        self.waiting.clear();
        if std::mem::take(&mut self.has_caught_up) {
            self.repeated_topics.clear();
        }
        (self.has_new_message, self.release_ping) = (false, None);
        self.sent.iter().for_each(SessionExchanges::interrupt);
    }

    /// Records a message that is handed out. `topic` is that of [`InboundPublish`](crate::inbound::InboundPublish).
    pub(super) fn arrived(&mut self, publish: &Publish, topic: Option<u64>) {
        let (Some(records), Ok(message)) = (&self.received, &publish.content) else {
            return;
        };
        self.has_caught_up |= !publish.dup;
        let mut may_come_twice = publish.dup;
        if publish.qos == QoS::ExactlyOnce {
            if !publish.dup && !std::mem::replace(&mut self.has_new_message, true) {
                records.forget_inherited();
            }
            // If an older message comes a second time, a retained one has to follow it (I08).
            let is_overtaken = topic.is_some_and(|it| self.repeated_topics.contains(&it));
            let may_repeat = publish.dup && !is_overtaken;
            let is_repeat = records.arrived(publish.packet_id, message, may_repeat);
            may_come_twice &= !is_repeat && records.has_gap();
        }
        if may_come_twice && let Some(topic) = topic {
            self.repeated_topics.insert(topic);
        }
    }

    /// The broker has sent a PUBREL. Returns whether the PUBCOMP waits for the store.
    pub(super) fn delays_pubcomp(&mut self, packet_id: u16) -> bool {
        let change = self.received.as_ref().and_then(|it| it.released(packet_id));
        (self.waiting).extend(change.map(|it| (it, AckKind::PubComp, packet_id)));
        change.is_some()
    }

    /// The broker has accepted a message. Its PUBREL waits for the store.
    pub(super) fn accepted(&mut self, packet_id: u16) {
        let change = (self.sent.as_ref()).map(|it| it.advance(packet_id, SentStage::Accepted));
        (self.waiting).extend(change.map(|it| (it, AckKind::PubRel, packet_id)));
    }

    /// The next packet that waits for the store, if its change is saved.
    fn next_saved(&mut self, cx: Option<&Context<'_>>) -> Option<(AckKind, u16)> {
        let &(change, kind, packet_id) = self.waiting.front()?;
        let records = self.sent.as_ref().or(self.received.as_ref())?;
        if records.saved_through(change, cx) < change {
            return None;
        }
        self.waiting.pop_front();
        Some((kind, packet_id))
    }

    /// `ack` ends an exchange on this connection.
    pub(super) fn ended(&self, ack: &Ack, is_repeat: bool) {
        let Some(records) = &self.sent else { return };
        if ack.kind == AckKind::PubComp || !ack.code.is_refusal() {
            records.advance(ack.packet_id, SentStage::Completed);
        } else if is_repeat {
            records.advance(ack.packet_id, SentStage::Refused);
        } else {
            records.forget(ack.packet_id);
        }
    }
}

impl<C> Client<C> {
    /// Gives the client the records for its next connection: those for the messages that it receives, and those
    /// for the messages that it sends.
    pub fn use_exchanges(
        &mut self,
        received: Option<SessionExchanges>,
        sent: Option<SessionExchanges>,
    ) {
        let stored = &mut self.stored;
        let before = stored.received.as_ref().or(stored.sent.as_ref());
        let records = before.zip(received.as_ref().or(sent.as_ref()));
        stored.are_new |= records.is_some_and(|(before, now)| !now.continues(before));
        (stored.received, stored.sent) = (received, sent);
    }

    /// The records for the messages that the client sends, if it has any.
    pub const fn sent_exchanges(&self) -> Option<&SessionExchanges> {
        self.stored.sent.as_ref()
    }

    /// The exchange of a message of QoS 2 that has just arrived, if the store keeps it.
    pub fn source_exchange(&self, packet_id: u16) -> Option<SourceExchange> {
        self.stored.received.as_ref()?.received(packet_id)
    }

    /// The broker has reported that another client has taken the session over. That client may have ended the
    /// unfinished exchanges. So the sent messages are published anew, and no received one counts as a repeat.
    pub fn taken_over(&self) {
        self.stored.forget();
    }

    /// How many exchanges were given up since the last call: to make room in the window, or because a newer
    /// retained message has passed them.
    pub fn take_abandoned(&mut self) -> usize {
        std::mem::take(&mut self.stored.abandoned)
    }

    /// Gives packet ids to the stored messages of QoS 2 that have none. Returns how many of `messages`, from the
    /// first one on, may be published when the [latest change](SessionExchanges::latest_change) is saved. Call
    /// this again for the others, after a packet of the broker or after a moment.
    pub fn reserve<'a>(
        &mut self,
        messages: impl ExactSizeIterator<Item = (&'a Message, Option<EntryKey>)>,
        now: Duration,
    ) -> usize {
        let count = messages.len();
        let Some(records) = self.stored.sent.clone() else {
            return count;
        };
        if self.phase != ConnectionPhase::Up {
            return 0;
        }
        // The store must not get an id before the broker has ended any unknown exchange with that id.
        self.release_unknown(now);
        if self.unknown_ids.is_releasing() && self.stored.release_ping.is_none() {
            self.ping(now);
            self.stored.release_ping = Some(self.progress.latest_request());
        }
        let ping = self.stored.release_ping;
        if ping.is_some_and(|it| self.progress.has_read(it)) {
            self.unknown_ids.passed();
        }
        self.release_stored(records.abandon_unneeded(), now);
        let (open, window) = (records.open(), self.outbound.window());
        let mut room = match open.interrupted {
            0 => usize::MAX,
            _ => window.saturating_sub(open.all),
        };
        let waited = now.saturating_sub(self.stored.continued_at.max(self.connected_at));
        for (index, (message, entry)) in messages.enumerate() {
            let Some(entry) = entry.filter(|it| records.sent(*it).is_none()) else {
                continue;
            };
            if index == 0 && room == 0 && open.all == open.interrupted && waited >= CONTINUE_WITHIN
            {
                let abandoned = records.abandon_oldest(open.interrupted - window / 2);
                self.stored.abandoned += abandoned.len();
                self.release_stored(abandoned, now);
            }
            let last_id = self.outbound.ids_in_turn();
            let is_taken = |id| {
                id > last_id || self.subscribe_requests.contains_key(&id) || records.is_taken(id)
            };
            let may_begin = room > 0 && !self.unknown_ids.is_releasing();
            let Some(packet_id) = may_begin.then(|| self.outbound.next_id(is_taken)).flatten()
            else {
                return index;
            };
            records.reserve(packet_id, entry, message);
            room -= 1;
        }
        count
    }

    /// Like [`Client::publish`], for a message that has its packet id from [`Client::reserve`]. If its exchange has
    /// begun, that continues where it has stopped.
    pub fn publish_stored(
        &mut self,
        message: &Message,
        entry: EntryKey,
        claim: C,
        now: Duration,
    ) -> PublishResult<C> {
        let known = self.stored.sent.as_ref().and_then(|it| it.sent(entry));
        let is_ready = self.phase == ConnectionPhase::Up && !self.outbound.is_full();
        let Some((packet_id, stage)) = known.filter(|_| is_ready) else {
            return PublishResult::NotNow(claim);
        };
        self.send_saved(None, now);
        if stage == SentStage::Completed {
            let ack = Ack {
                kind: AckKind::PubComp,
                packet_id,
                code: ReasonCode::SUCCESS,
                reason_string: None,
            };
            return PublishResult::Finished(claim, ack);
        }
        self.sequence += 1;
        let mut exchange =
            stored_exchange(ExchangeStage::Published(QoS::ExactlyOnce), self.sequence);
        if let Some(open) = self.outbound.get(packet_id) {
            (exchange.stage, exchange.request) = (open.stage, open.request);
        } else {
            self.release_replaced_stored(message, Some(entry), now);
            let (dup, begins) = (stage != SentStage::Reserved, self.encoded);
            self.enqueue(now, |out, protocol| {
                encode::publish(out, protocol, message, packet_id, dup);
            });
            exchange.request =
                (self.progress).sent_request(self.encoded - begins, self.encoded, now);
            exchange.stream_offset = if dup { 0 } else { begins };
            if stage == SentStage::Interrupted {
                self.stored.continued_at = now;
            }
            if let Some(records) = &self.stored.sent {
                records.advance(packet_id, SentStage::Published);
            }
        }
        if exchange.stage != ExchangeStage::Accepted {
            self.progress.expect_answer(exchange.request, now);
        }
        exchange.claim = Some(claim);
        self.outbound.put(packet_id, exchange);
        PublishResult::Sent
    }

    /// Sends the PUBREL and PUBCOMP packets whose changes are saved. Returns whether there were any. The task of
    /// `cx` is woken when further ones may be sent.
    pub fn send_saved(&mut self, cx: Option<&Context<'_>>, now: Duration) -> bool {
        let before = self.stored.waiting.len();
        while let Some((kind, packet_id)) = self.stored.next_saved(cx) {
            if kind == AckKind::PubComp {
                self.releasing.remove(&packet_id);
                self.acknowledge(kind, packet_id, ReasonCode::SUCCESS, now);
                continue;
            }
            self.release_all(vec![packet_id], now);
            if let Some(open) = self.outbound.get(packet_id).filter(|it| it.claim.is_some()) {
                self.progress.expect_answer(open.request, now);
            }
        }
        self.stored.waiting.len() < before
    }

    /// Goes on with the accepted messages on a new connection.
    pub(super) fn resume_stored(&mut self, session_present: bool) {
        if !session_present {
            self.stored.forget();
        }
        let Some(records) = &self.stored.sent else {
            return;
        };
        records.forget_sent(true);
        let change = records.latest_change();
        for packet_id in records.accepted() {
            (self.outbound).put(packet_id, stored_exchange(ExchangeStage::Accepted, 0));
            (self.stored.waiting).push_back((change, AckKind::PubRel, packet_id));
        }
    }

    /// See [`Self::release_replaced`].
    pub(super) fn release_replaced_stored(
        &mut self,
        message: &Message,
        entry: Option<EntryKey>,
        now: Duration,
    ) {
        if let Some(records) = self.stored.sent.as_ref().filter(|_| message.retain) {
            let abandoned = records.abandon_replaced(message, entry);
            self.stored.abandoned += abandoned.len();
            self.release_stored(abandoned, now);
        }
    }

    fn release_stored(&mut self, packet_ids: Vec<u16>, now: Duration) {
        for packet_id in &packet_ids {
            (self.outbound).put(*packet_id, stored_exchange(ExchangeStage::Accepted, 0));
        }
        self.release_all(packet_ids, now);
    }
}

/// An exchange without a claim. The broker may have got its message on an earlier connection.
const fn stored_exchange<C>(stage: ExchangeStage, number: u64) -> Exchange<C> {
    Exchange {
        claim: None,
        stage,
        request: 0,
        number,
        stream_offset: 0,
        content: 0,
        retained: None,
        is_stored: true,
    }
}
