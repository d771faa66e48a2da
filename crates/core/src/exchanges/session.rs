//! The exchanges of one session, as its MQTT client reads and changes them.

use std::future::poll_fn;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::task::{Context, Poll};

use parking_lot::MutexGuard;

use super::{
    ChangeNumber, EntryKey, ExchangeId, ExchangeTable, Exchanges, ReceivedRecord, RecordKind,
    SentRecord, SentStage, SourceExchange,
};
use crate::{Message, Name, digest_of, short_digest_of};

/// The part of [`Exchanges`] that belongs to one session.
///
/// After [`Exchanges::unload`], it finds no record and changes none until [`Self::connecting`].
#[derive(Debug, Clone)]
pub struct SessionExchanges {
    all: Arc<Exchanges>,
    session: u32,
    /// The epoch of the records that the present connection uses.
    epoch: u64,
    peer: u32,
}

/// How many exchanges of a session take a place in the window of the broker, or are about to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct OpenExchanges {
    /// All of them.
    pub all: usize,
    /// Those that are [`SentStage::Interrupted`].
    pub interrupted: usize,
}

impl PartialEq for SessionExchanges {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.all, &other.all) && self.session == other.session
    }
}

impl Eq for SessionExchanges {}

impl SessionExchanges {
    /// The exchanges of the session with this id.
    pub fn new(all: Arc<Exchanges>, session_id: &Name) -> Self {
        Self {
            all,
            session: short_digest_of(session_id.as_str().as_bytes()),
            epoch: 0,
            peer: 0,
        }
    }

    // === connections ===

    /// Completes when the records are read, and no other replica has changed them since. Returns `self` for the
    /// next connection. `peer` names the broker and the client id of that connection.
    pub async fn connecting(mut self, peer: &str) -> Self {
        self.peer = short_digest_of(peer.as_bytes());
        let mut awaited = None;
        poll_fn(|cx| {
            let mut table = self.all.0.lock();
            if std::mem::replace(&mut self.epoch, table.epoch) != table.epoch {
                awaited = None;
            }
            // A shared store refuses this write if another replica has opened it since.
            if table.is_loaded
                && (!table.is_shared
                    || *awaited.get_or_insert_with(|| table.next_change()) <= table.permitted)
            {
                return Poll::Ready(());
            }
            table.register(cx.waker());
            Poll::Pending
        })
        .await;
        self
    }

    /// Whether both values use the same records at the same broker.
    pub fn continues(&self, earlier: &Self) -> bool {
        (self.epoch, self.peer) == (earlier.epoch, earlier.peer)
    }

    /// Ready when the store has dropped the records that this connection uses.
    pub fn poll_unloaded(&self, cx: &Context<'_>) -> Poll<()> {
        match self.table() {
            Some(mut table) if table.is_shared => {
                table.register(cx.waker());
                Poll::Pending
            }
            Some(_) => Poll::Pending,
            None => Poll::Ready(()),
        }
    }

    /// The latest change of any record.
    pub fn latest_change(&self) -> ChangeNumber {
        self.all.0.lock().latest
    }

    /// The packets that follow from the changes up to the result may be sent. If that is less than `awaited`, the
    /// task of `cx` is woken later.
    pub fn saved_through(&self, awaited: ChangeNumber, cx: Option<&Context<'_>>) -> ChangeNumber {
        let Some(mut table) = self.table() else {
            return ChangeNumber::default();
        };
        if let Some(cx) = cx.filter(|_| table.permitted < awaited) {
            table.register(cx.waker());
        }
        table.permitted
    }

    // === messages from the broker ===

    /// The broker has no session, so it repeats no message.
    pub fn forget_received(&self) {
        self.remove_received_if(|_| true);
        if let Some(mut table) = self.table() {
            table.generation = table.generation.wrapping_add(1);
        }
    }

    /// The broker sends a new message. So it has repeated all unfinished ones, and the other inherited records
    /// are stale, for example because they are from a backup.
    pub fn forget_inherited(&self) {
        self.remove_received_if(|record| record.is_inherited);
    }

    /// Records a message of QoS 2. Returns whether it repeats the one with this packet id, which is possible only
    /// with `may_repeat`.
    pub fn arrived(&self, packet_id: u16, message: &Message, may_repeat: bool) -> bool {
        let parts = [message.topic.as_str().as_bytes(), &message.payload].map(digest_of);
        let digest = parts[0].rotate_left(1) ^ parts[1] ^ u64::from(self.peer);
        let (id, Some(mut table)) = (self.id(packet_id), self.table()) else {
            return false;
        };
        let known = table.received.get_mut(&id).filter(|it| it.digest == digest);
        if let Some(record) = known {
            if may_repeat {
                record.is_inherited = false;
                return true;
            }
            table.generation = table.generation.wrapping_add(1);
        }
        table.remove_received(id);
        let record = ReceivedRecord {
            digest,
            generation: table.generation,
            ..ReceivedRecord::default()
        };
        table.received.insert(id, record);
        false
    }

    /// Whether the store may have a message although it lacks an earlier one: see [`Exchanges::note_gap`].
    pub fn has_gap(&self) -> bool {
        self.all.0.lock().has_gap
    }

    /// The exchange of the message that has [arrived](Self::arrived) with this packet id.
    pub fn received(&self, packet_id: u16) -> Option<SourceExchange> {
        let id = self.id(packet_id);
        Some(self.table()?.received.get(&id)?.exchange(id))
    }

    /// The broker has sent the PUBREL. Returns the change that has to be saved before the PUBCOMP, because the
    /// broker may then use the id for another message.
    pub fn released(&self, packet_id: u16) -> Option<ChangeNumber> {
        let (id, Some(mut table)) = (self.id(packet_id), self.table()) else {
            return Some(ChangeNumber(u64::MAX));
        };
        table.remove_received(id);
        table.unsaved.get(&(RecordKind::Received, id)).copied()
    }

    // === messages to the broker ===

    /// The broker may not have the unfinished messages, so they are published anew. With `keeps_session`, that
    /// applies only to those that another broker has got.
    pub fn forget_sent(&self, keeps_session: bool) {
        self.remove_sent_if(|it| {
            it.stage != SentStage::Completed && !(keeps_session && it.peer == self.peer)
        });
    }

    /// The connection has ended.
    pub fn interrupt(&self) {
        self.remove_sent_if(|it| it.stage == SentStage::Reserved);
        if let Some(mut table) = self.table() {
            let records = table.sent.range_mut(self.ids()).map(|(_, it)| it);
            let open = records.filter(|it| it.stage == SentStage::Published);
            open.for_each(|record| record.stage = SentStage::Interrupted);
        }
    }

    /// The packet id and the stage of the exchange of `entry`.
    pub fn sent(&self, entry: EntryKey) -> Option<(u16, SentStage)> {
        let (id, record) = self.table()?.of_entry(entry)?;
        (id.session == self.session).then_some((id.packet_id, record.stage))
    }

    /// The stage of the exchange with this packet id.
    pub fn stage(&self, packet_id: u16) -> Option<SentStage> {
        Some(self.table()?.sent.get(&self.id(packet_id))?.stage)
    }

    /// Whether a record has this packet id, in memory or in the store.
    pub fn is_taken(&self, packet_id: u16) -> bool {
        let (id, table) = (self.id(packet_id), self.all.0.lock());
        let change = table.unsaved.get(&(RecordKind::Sent, id));
        table.sent.contains_key(&id) || change.is_some_and(|it| *it > table.permitted)
    }

    /// Counts the unfinished exchanges.
    pub fn open(&self) -> OpenExchanges {
        let (table, mut open) = (self.all.0.lock(), OpenExchanges::default());
        for (_, record) in table.sent.range(self.ids()) {
            let is_open = !matches!(record.stage, SentStage::Refused | SentStage::Completed);
            open.all += usize::from(is_open);
            open.interrupted += usize::from(record.stage == SentStage::Interrupted);
        }
        open
    }

    /// The packet ids of the accepted messages, in the order of these messages.
    pub fn accepted(&self) -> Vec<u16> {
        self.find_sent(|it| it.stage == SentStage::Accepted)
    }

    /// Gives `message`, which is that of `entry`, a packet id that is not [taken](Self::is_taken).
    pub fn reserve(&self, packet_id: u16, entry: EntryKey, message: &Message) {
        let record = SentRecord {
            entry: Some(entry),
            stage: SentStage::Reserved,
            peer: self.peer,
            retained_topic: retained_topic(message),
        };
        if let Some(mut table) = self.table() {
            table.insert_sent(self.id(packet_id), record);
            table.changed(RecordKind::Sent, self.id(packet_id));
        }
    }

    /// Records the next stage of an exchange. Returns the change that has to be saved before the next packet.
    pub fn advance(&self, packet_id: u16, stage: SentStage) -> ChangeNumber {
        let (id, Some(mut table)) = (self.id(packet_id), self.table()) else {
            return ChangeNumber(u64::MAX);
        };
        let Some(record) = table.sent.get_mut(&id) else {
            return table.latest;
        };
        record.stage = stage;
        if stage == SentStage::Accepted {
            return table.changed(RecordKind::Sent, id);
        }
        if stage == SentStage::Completed && record.entry.is_none() {
            table.remove_sent(id);
        }
        table.latest
    }

    /// The broker has refused the first PUBLISH with this packet id, so it keeps nothing.
    pub fn forget(&self, packet_id: u16) {
        if let Some(mut table) = self.table() {
            table.remove_sent(self.id(packet_id));
            table.changed(RecordKind::Sent, self.id(packet_id));
        }
    }

    /// Gives up the exchanges whose messages have left the store. Returns their packet ids, which the caller has
    /// to release.
    pub fn abandon_unneeded(&self) -> Vec<u16> {
        self.abandon(usize::MAX, |it| it.entry.is_none())
    }

    /// Gives up the `count` oldest interrupted exchanges, and returns their packet ids. Their messages may
    /// arrive twice.
    pub fn abandon_oldest(&self, count: usize) -> Vec<u16> {
        self.abandon(count, |it| it.stage == SentStage::Interrupted)
    }

    /// Gives up the exchanges of the retained messages that `newer` replaces, and returns their packet ids.
    /// `entry` is that of `newer`, if it has one.
    pub fn abandon_replaced(&self, newer: &Message, entry: Option<EntryKey>) -> Vec<u16> {
        let topic = retained_topic(newer);
        let seq = |entry: Option<EntryKey>| entry.map(|it| it.seq);
        self.abandon(usize::MAX, |it| {
            it.retained_topic == topic && (entry.is_none() || seq(it.entry) < seq(entry))
        })
    }

    /// Only exchanges that the present connection has not continued can be given up.
    fn abandon(&self, count: usize, is_chosen: impl Fn(&SentRecord) -> bool) -> Vec<u16> {
        let mut chosen = self.find_sent(|it| {
            matches!(it.stage, SentStage::Interrupted | SentStage::Refused) && is_chosen(it)
        });
        chosen.truncate(count);
        let Some(mut table) = self.table() else {
            return Vec::new();
        };
        for id in chosen.iter().map(|packet_id| self.id(*packet_id)) {
            if let Some(&record) = table.sent.get(&id) {
                let (entry, stage) = (None, SentStage::Accepted);
                table.insert_sent(
                    id,
                    SentRecord {
                        entry,
                        stage,
                        ..record
                    },
                );
                table.changed(RecordKind::Sent, id);
            }
        }
        chosen
    }

    // === helpers ===

    fn table(&self) -> Option<MutexGuard<'_, ExchangeTable>> {
        Some(self.all.0.lock()).filter(|table| table.epoch == self.epoch)
    }

    const fn id(&self, packet_id: u16) -> ExchangeId {
        let session = self.session;
        ExchangeId { session, packet_id }
    }

    const fn ids(&self) -> RangeInclusive<ExchangeId> {
        self.id(0)..=self.id(u16::MAX)
    }

    /// The packet ids of the chosen records, in the order of their messages.
    fn find_sent(&self, is_chosen: impl Fn(&SentRecord) -> bool) -> Vec<u16> {
        let Some(table) = self.table() else {
            return Vec::new();
        };
        let chosen = table.sent.range(self.ids()).filter(|(_, it)| is_chosen(it));
        let chosen = chosen.map(|(id, it)| (it.entry.map(|entry| entry.seq), id.packet_id));
        let mut chosen: Vec<_> = chosen.collect();
        chosen.sort_unstable();
        chosen.into_iter().map(|(_, id)| id).collect()
    }

    fn remove_sent_if(&self, is_chosen: impl Fn(&SentRecord) -> bool) {
        self.find_sent(is_chosen)
            .into_iter()
            .for_each(|packet_id| self.forget(packet_id));
    }

    fn remove_received_if(&self, is_chosen: impl Fn(&ReceivedRecord) -> bool) {
        let Some(mut table) = self.table() else {
            return;
        };
        let chosen = table.received.range(self.ids());
        let chosen = chosen.filter_map(|(id, record)| is_chosen(record).then_some(*id));
        for id in chosen.collect::<Vec<_>>() {
            table.remove_received(id);
        }
    }
}

fn retained_topic(message: &Message) -> u32 {
    if message.retain {
        short_digest_of(message.topic.as_str().as_bytes())
    } else {
        0
    }
}
