//! Keeps track of published messages that are not answered yet, by packet id.
//!
//! QoS 2 exchanges survive the end of a connection: the broker may already have the message, and
//! keeps its packet id in the session. So the exchange stays here without its claim, until the
//! message is published again and continues the exchange. If the store has the exchange, see
//! `client/stored.rs` instead.

use std::collections::BTreeMap;

use bridge_core::QoS;

use crate::Ack;

/// How many other ids are used, at least, before an id is used again. Some brokers acknowledge a
/// message twice, and the second acknowledgement must not be taken for that of another message.
const MIN_ID_REUSE_DISTANCE: usize = 1_024;

/// The open exchanges of one session. The broker's window limits how many have a claim; exchanges
/// that earlier connections left open are kept as well.
#[derive(Debug)]
pub(crate) struct OutboundState<C> {
    /// The slot at index `n` belongs to packet id `n + 1`. Ids are used in turn, so that no id is
    /// reused immediately.
    slots: Vec<Option<Exchange<C>>>,
    latest: usize,
    limit: usize,
    /// How many exchanges have a claim.
    open: usize,
    /// QoS 2 exchanges that earlier connections left open, by content and packet id. The value is
    /// the answer, if it arrived before the message was published again.
    interrupted: BTreeMap<(u64, u16), Option<Ack>>,
}

/// The exchange of one published message.
#[derive(Debug)]
pub(crate) struct Exchange<C> {
    /// The claim on the answer; `None` after the connection has ended.
    pub(crate) claim: Option<C>,
    pub(crate) stage: ExchangeStage,
    /// The number of the request that the broker has to answer next, within its connection.
    pub(crate) request: u64,
    /// The position in the order of publishing and releasing, over all connections.
    pub(crate) number: u64,
    /// The number of bytes that were sent on the connection before this message.
    pub(crate) stream_offset: u64,
    /// A digest of the parts that make two messages equal; only for QoS 2.
    pub(crate) content: u64,
    /// Only for a retained message.
    pub(crate) retained: Option<RetainedValue>,
    /// The store has this exchange, so it need not outlast the connection here.
    pub(crate) is_stored: bool,
}

/// The place of a retained message among the values of its topic.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RetainedValue {
    /// A digest of the topic.
    pub(crate) topic: u64,
    /// The number with which the message was first published.
    pub(crate) number: u64,
}

/// The answer that the broker has to send next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ExchangeStage {
    /// PUBACK or PUBREC.
    Published(QoS),
    /// None: the broker has the message, and the PUBREL waits for the store.
    Accepted,
    /// PUBCOMP: the broker has the message. Contains the position of the PUBREL in the order of
    /// publishing and releasing.
    Released(u64),
}

/// An exchange that an earlier connection left open.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum InterruptedExchange {
    /// The exchange is open with this packet id and in this stage.
    At(u16, ExchangeStage),
    /// The broker has answered it on the current connection.
    Answered(Ack),
}

impl<C> OutboundState<C> {
    pub(crate) const fn new() -> Self {
        Self {
            slots: Vec::new(),
            latest: 0,
            limit: 0,
            open: 0,
            interrupted: BTreeMap::new(),
        }
    }

    /// Sets how many messages may be unanswered.
    pub(crate) fn limit(&mut self, limit: u16) {
        self.limit = usize::from(limit);
    }

    /// How many messages may be unanswered.
    pub(crate) const fn window(&self) -> usize {
        self.limit
    }

    pub(crate) const fn open(&self) -> usize {
        self.open
    }

    pub(crate) fn claims(&self) -> impl Iterator<Item = &C> {
        let exchanges = self.slots.iter().flatten();
        exchanges.filter_map(|exchange| exchange.claim.as_ref())
    }

    pub(crate) const fn is_full(&self) -> bool {
        self.open >= self.limit
    }

    /// The packet ids from 1 to this one are used in turn.
    pub(crate) fn ids_in_turn(&self) -> u16 {
        // Exchanges that earlier connections left open do not count for the limit, but they use
        // packet ids. So more ids than `limit` are needed.
        let turn = self.limit.saturating_mul(2).max(MIN_ID_REUSE_DISTANCE);
        u16::try_from(turn).unwrap_or(u16::MAX)
    }

    /// The next packet id that is free and not `taken`.
    pub(crate) fn next_id(&mut self, taken: impl Fn(u16) -> bool) -> Option<u16> {
        let most = usize::from(self.ids_in_turn()).max(self.slots.len());
        let turns = (self.latest..most).chain(0..self.latest);
        let mut turns = turns.chain(most..usize::from(u16::MAX));
        let (next, id) = turns.find_map(|at| {
            let is_free = self.slots.get(at).is_none_or(Option::is_none);
            let id = u16::try_from(at + 1).ok()?;
            (is_free && !taken(id)).then_some((at + 1, id))
        })?;
        self.latest = next;
        Some(id)
    }

    /// Begins or continues an exchange.
    pub(crate) fn put(&mut self, packet_id: u16, exchange: Exchange<C>) {
        let end = usize::from(packet_id);
        if self.slots.len() < end {
            self.slots.resize_with(end, || None);
        }
        if let Some(slot) = self.slot(packet_id) {
            let added = usize::from(exchange.claim.is_some());
            let replaced = slot.replace(exchange).and_then(|it| it.claim);
            self.open = self.open + added - usize::from(replaced.is_some());
        }
    }

    fn slot(&mut self, packet_id: u16) -> Option<&mut Option<Exchange<C>>> {
        let at = usize::from(packet_id).checked_sub(1)?;
        self.slots.get_mut(at)
    }

    pub(crate) fn get(&mut self, packet_id: u16) -> Option<&mut Exchange<C>> {
        self.slot(packet_id)?.as_mut()
    }

    /// Ends an exchange and returns its claim with the answer. If there is no claim, the answer is
    /// kept until the message is published again.
    pub(crate) fn end(&mut self, ack: Ack) -> Option<(C, Ack)> {
        let exchange = self.slot(ack.packet_id)?.take()?;
        let Some(claim) = exchange.claim else {
            if let Some(answer) = self.interrupted.get_mut(&(exchange.content, ack.packet_id)) {
                *answer = Some(ack);
            }
            return None;
        };
        self.open -= 1;
        Some((claim, ack))
    }

    // === from one connection to the next ===

    /// The connection has ended. Returns the claims that will not be answered, each with its number
    /// and the byte at which the message begins.
    pub(crate) fn interrupt(&mut self) -> Vec<(u64, u64, C)> {
        let mut claims = Vec::with_capacity(self.open);
        for (packet_id, slot) in (1..=u16::MAX).zip(&mut self.slots) {
            if let Some(open) = slot
                && let Some(claim) = open.claim.take()
            {
                claims.push((open.number, open.stream_offset, claim));
                if open.stage == ExchangeStage::Published(QoS::AtLeastOnce) {
                    *slot = None;
                } else if !open.is_stored {
                    self.interrupted.insert((open.content, packet_id), None);
                }
            }
            slot.take_if(|open| open.is_stored);
        }
        self.open = 0;
        self.shrink();
        claims
    }

    /// Removes and returns the exchange that an earlier connection left open for a message with
    /// this content.
    pub(crate) fn take_interrupted(&mut self, content: u64) -> Option<InterruptedExchange> {
        let mut same = self.interrupted.range((content, 0)..=(content, u16::MAX));
        let (&key, _) = same.next()?;
        let (_, packet_id) = key;
        match self.interrupted.remove(&key)? {
            Some(ack) => Some(InterruptedExchange::Answered(ack)),
            None => Some(InterruptedExchange::At(
                packet_id,
                self.get(packet_id)?.stage,
            )),
        }
    }

    /// Messages of earlier connections will not be published again. Returns the packet ids that the
    /// broker may keep until it gets a PUBREL. Those of retained messages are in their first order.
    pub(crate) fn abandon_resends(&mut self) -> Vec<u16> {
        let abandoned = std::mem::take(&mut self.interrupted).into_iter();
        let unanswered = abandoned.filter(|(_, answer)| answer.is_none());
        let mut open: Vec<_> = unanswered
            .filter_map(|((_, packet_id), _)| {
                let open = self.get(packet_id)?;
                let number = open.retained.map(|value| value.number);
                matches!(open.stage, ExchangeStage::Published(_)).then_some((number, packet_id))
            })
            .collect();
        open.sort_unstable();
        open.into_iter().map(|(_, id)| id).collect()
    }

    /// Like [`Self::abandon_resends`], only for the values that `newer` replaces, the oldest first.
    pub(crate) fn abandon_replaced(&mut self, newer: RetainedValue) -> Vec<u16> {
        let mut replaced = Vec::new();
        self.interrupted.retain(|&(_, packet_id), answer| {
            let open = self.slots.get(usize::from(packet_id) - 1);
            let older = open
                .and_then(Option::as_ref)
                .filter(|open| {
                    answer.is_none() && matches!(open.stage, ExchangeStage::Published(_))
                })
                .and_then(|open| open.retained)
                .filter(|value| value.topic == newer.topic && value.number < newer.number);
            replaced.extend(older.map(|value| (value.number, packet_id)));
            older.is_none()
        });
        replaced.sort_unstable();
        replaced.into_iter().map(|(_, id)| id).collect()
    }

    /// The packet ids for which a PUBREL was sent, in that order: MQTT 5 §4.6.
    pub(crate) fn released(&self) -> Vec<u16> {
        let slots = (1..=u16::MAX).zip(&self.slots);
        let released = slots.filter_map(|(packet_id, slot)| match slot.as_ref()?.stage {
            ExchangeStage::Released(number) => Some((number, packet_id)),
            ExchangeStage::Published(_) | ExchangeStage::Accepted => None,
        });
        let mut released: Vec<_> = released.collect();
        released.sort_unstable();
        released.into_iter().map(|(_, id)| id).collect()
    }

    /// A new session begins: forgets the exchanges of earlier connections, except for answers that
    /// have already arrived.
    pub(crate) fn reset(&mut self) {
        self.interrupted.retain(|_, answer| answer.is_some());
        for slot in &mut self.slots {
            slot.take_if(|open| open.claim.is_none());
        }
        self.shrink();
    }

    /// Frees the memory if no exchange is open.
    fn shrink(&mut self) {
        if self.slots.iter().all(Option::is_none) {
            self.slots = Vec::new();
            self.latest = 0;
        }
    }
}

#[cfg(test)]
mod tests {
    use bridge_core::ReasonCode;

    use super::*;
    use crate::AckKind;

    const QOS_1: ExchangeStage = ExchangeStage::Published(QoS::AtLeastOnce);
    const QOS_2: ExchangeStage = ExchangeStage::Published(QoS::ExactlyOnce);

    fn outbound(limit: u16) -> OutboundState<u64> {
        let mut outbound = OutboundState::new();
        outbound.limit(limit);
        outbound
    }

    /// Publishes a message whose number, content and claim are the same.
    fn add(outbound: &mut OutboundState<u64>, number: u64, stage: ExchangeStage) -> Option<u16> {
        if outbound.is_full() {
            return None;
        }
        let packet_id = outbound.next_id(|_| false)?;
        go_on(outbound, packet_id, number, stage);
        Some(packet_id)
    }

    fn go_on(outbound: &mut OutboundState<u64>, packet_id: u16, number: u64, stage: ExchangeStage) {
        let exchange = Exchange {
            claim: Some(number),
            stage,
            request: 0,
            number,
            stream_offset: number,
            content: number,
            retained: None,
            is_stored: false,
        };
        outbound.put(packet_id, exchange);
    }

    fn answer(packet_id: u16) -> Ack {
        Ack {
            kind: AckKind::PubComp,
            packet_id,
            code: ReasonCode::SUCCESS,
            reason_string: None,
        }
    }

    #[test]
    fn ids_are_used_in_turn_and_skip_those_in_use() {
        let mut outbound = outbound(3);
        let first: Vec<_> = (0..4).map(|n| add(&mut outbound, n, QOS_1)).collect();
        assert_eq!(first, [Some(1), Some(2), Some(3), None]);
        for id in [2, 3] {
            assert!(outbound.end(answer(id)).is_some() && outbound.end(answer(id)).is_none());
        }
        for id in 4..=1_024 {
            assert_eq!(add(&mut outbound, 4, QOS_1), Some(id), "and not 2 again");
            outbound.end(answer(id));
        }
        assert_eq!(add(&mut outbound, 5, QOS_1), Some(2), "1 is in use");
        assert!(outbound.get(0).is_none() && outbound.get(u16::MAX).is_none());
    }

    #[test]
    fn an_id_that_is_taken_by_something_else_is_not_given() {
        let mut outbound = outbound(2);
        assert_eq!(outbound.next_id(|id| id <= 5), Some(6));
        assert_eq!(outbound.next_id(|_| true), None);
    }

    #[test]
    fn an_exchange_that_was_left_keeps_its_id_but_does_not_count_for_the_limit() {
        let mut outbound = outbound(2);
        add(&mut outbound, 7, ExchangeStage::Released(1));
        add(&mut outbound, 8, QOS_2);
        assert_eq!(outbound.interrupt(), [(7, 7, 7), (8, 8, 8)]);
        assert_eq!((outbound.open(), outbound.released()), (0, vec![1]));
        assert_eq!(add(&mut outbound, 9, QOS_1), Some(3));
        assert_eq!(
            outbound.take_interrupted(8),
            Some(InterruptedExchange::At(2, QOS_2))
        );
        assert_eq!(outbound.take_interrupted(8), None, "once");
        go_on(&mut outbound, 2, 8, QOS_2);
        assert!(outbound.is_full());
        assert_eq!(outbound.end(answer(2)), Some((8, answer(2))));
    }

    #[test]
    fn an_answer_without_a_claim_is_kept_until_the_message_is_published_again() {
        let mut outbound = outbound(2);
        add(&mut outbound, 7, ExchangeStage::Released(1));
        add(&mut outbound, 8, ExchangeStage::Released(2));
        outbound.interrupt();
        assert_eq!(outbound.end(answer(1)), None);
        assert_eq!(
            outbound.take_interrupted(7),
            Some(InterruptedExchange::Answered(answer(1)))
        );
        outbound.abandon_resends();
        assert_eq!(outbound.end(answer(2)), None);
        assert_eq!(
            outbound.take_interrupted(8),
            None,
            "the answer arrives too late"
        );
    }

    #[test]
    fn released_ids_are_listed_in_the_order_of_their_release() {
        let mut outbound = outbound(3);
        for number in [3, 1, 2] {
            add(&mut outbound, 0, ExchangeStage::Released(number));
        }
        assert_eq!(outbound.released(), [2, 3, 1]);
    }

    #[test]
    fn memory_is_freed_when_no_exchange_is_open() {
        let mut outbound = outbound(65_535);
        for number in 0..65_535 {
            assert!(add(&mut outbound, number, QOS_1).is_some());
        }
        assert_eq!(add(&mut outbound, 0, QOS_1), None);
        assert_eq!(outbound.interrupt().len(), 65_535);
        assert_eq!((outbound.open(), outbound.slots.capacity()), (0, 0));
        add(&mut outbound, 1, QOS_2);
        outbound.reset();
        assert_eq!(outbound.open(), 1, "the exchange still has a claim");
        outbound.interrupt();
        outbound.reset();
        assert_eq!(
            (outbound.slots.capacity(), outbound.interrupted.len()),
            (0, 0)
        );
    }
}
