//! The contract of a store, which keeps the messages of each binding.

pub(crate) mod selector;

use std::fmt;
use std::future::Future;
use std::ops::AddAssign;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use crate::{
    BindingKey, DeadLetterSelector, EventTime, Exchanges, Message, MessageId, Name, Reason,
    RetainedRecords, Seq, SourceExchange, StepId, StoreError, Timestamp, Topic,
};

/// A future behind a pointer, so that the contracts can be used as trait objects.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The result of a change or a read. It completes when the effect is durable.
/// Dropping the future does not undo the change.
pub type StoreFuture<T> = BoxFuture<'static, Result<T, StoreError>>;

/// What delivery needs of a store, which keeps the messages of each binding: its queue, its deferred
/// messages and its dead letters. The methods with a default are optional.
///
/// ```text
///              put                settle
///  (arrival) ───────► queue ─────────────────► (delivered, dropped)
///                      │  ▲ │
///               defer  │  │ │ dead letter
///                      ▼  │ ▼
///               deferred ─┼─► dead letters ──delete──► (gone)
///                         └───── redrive
/// ```
///
/// Promises of an implementation:
/// - **Order.** [`DeliveryStore::put`] and [`DeliveryStore::apply`] take effect in the order of the calls. They
///   return at once; the future that they return completes when the effect is durable. A queue is
///   read in the order of its puts.
/// - **One place.** At each binding, a message is in exactly one of queue, deferred messages and
///   dead letters. A crash cannot split a move, nor a put for several bindings (I09).
/// - **Durable.** After a future has completed successfully, the effect survives a loss of
///   power (I07). Only [`DeliveryStore::settle`] may be lost in a crash: then the
///   message is sent again.
/// - **Nothing overtakes a failure.** After a put for a binding has failed, every later put for
///   that binding fails as well until [`DeliveryStore::resume`] is called for it. So the caller can repeat
///   them in their order. A message that is too large does not block others, because the store
///   never accepts it.
/// - The store itself never counts attempts, never makes dead letters and never drops messages
///   (I19).
pub trait DeliveryStore: Send + Sync + fmt::Debug {
    /// Stores one message for one or several bindings, as one record.
    ///
    /// This call gives the message its place in the order; the future completes when the message is
    /// durable.
    fn put(&self, message: Arc<StoredMessage>, to: Vec<PutTarget>) -> StoreFuture<Seq>;

    /// Accepts puts for `binding` again after one has failed.
    fn resume(&self, binding: &BindingKey);

    /// Removes settled entries from the queue or the deferred messages of `binding`. Takes effect
    /// at once, and is written to disk soon. Entries that do not exist are ignored.
    fn settle(&self, binding: &BindingKey, done: &[Seq]);

    /// Moves one entry, as one record.
    fn apply(&self, change: Move) -> StoreFuture<MoveResult>;

    /// Reads durable entries of one view, in order, that follow `after`. The result is empty only
    /// when there are no such entries.
    ///
    /// If one entry cannot be read, only its [`StoredEntry::message`] is an error; the entries
    /// after it can still be read.
    fn read(
        &self,
        binding: &BindingKey,
        view: View,
        after: Option<Seq>,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>>;

    /// The number and size of the messages at `binding`, including puts that are not durable yet.
    /// Cheap.
    fn usage(&self, binding: &BindingKey) -> StoreUsage;

    /// Completes when all earlier calls are durable, including [`DeliveryStore::settle`].
    fn flush(&self) -> StoreFuture<()>;

    /// The records of the retained topics, for a store that keeps them.
    fn retained_store(&self) -> &dyn RetainedStore {
        &()
    }

    /// The unfinished QoS 2 exchanges, for a store that keeps them. It writes a
    /// [`StoredMessage::exchange`] atomically with its message (I39).
    fn exchanges(&self) -> Option<&Arc<Exchanges>> {
        None
    }

    /// Who may send the messages, for a store that replicas share.
    fn queue_ownership(&self) -> &dyn QueueOwnership {
        &()
    }

    /// The use of memory and flash, for a store that takes part in their budgets.
    fn resources(&self) -> &dyn StoreResources {
        &()
    }
}

/// Keeps the [`RetainedRecords`], so that no older retained message replaces a newer one. The defaults
/// keep nothing.
pub trait RetainedStore: Send + Sync {
    /// The records that the store reads and writes.
    fn records(&self) -> Option<&Arc<RetainedRecords>> {
        None
    }

    /// The destination of `binding` has retained, at the time `now`, the message that was received at
    /// `received`, under `topic`. The store records this if a redrive or another replica could replace
    /// it with an older message (I08). The source may be acknowledged when the result completes;
    /// `None` means at once.
    fn retained(
        &self,
        _binding: &BindingKey,
        _topic: &Topic,
        _received: Timestamp,
        _now: Timestamp,
    ) -> Option<StoreFuture<()>> {
        None
    }

    /// Whether the destination of `binding` has retained a message of `topic` that was received later
    /// than `message`: another replica has sent it, or `message` was redriven. Cheap: it is called
    /// before a stored message is offered as a retained one.
    fn has_newer(&self, _binding: &BindingKey, _topic: &Topic, _message: &StoredMessage) -> bool {
        false
    }

    /// Asks the database whether the topic has a newer retained message, after
    /// [`RetainedStore::has_newer`] has said no. Returns `None` if that answer is certain, because
    /// the store has forgotten no newer retained message.
    fn look_up_newer(
        &self,
        _binding: &BindingKey,
        _topic: &Topic,
        _message: &StoredMessage,
    ) -> Option<StoreFuture<bool>> {
        None
    }
}

impl RetainedStore for () {}

/// Which replica sends the messages of a binding. The defaults are for a store of one process.
pub trait QueueOwnership: Send + Sync {
    /// Whether the messages that wait at `binding` may be sent now. A store that replicas share says
    /// no while another replica may own them. Cheap: it is called before every offer.
    fn may_send(&self, _binding: &BindingKey) -> bool {
        true
    }

    /// Whether this process sends the messages of `binding`. With a store that replicas share, another
    /// one does while this one is on standby.
    fn sends(&self, _binding: &BindingKey) -> bool {
        true
    }
}

impl QueueOwnership for () {}

/// How a [`DeliveryStore`] limits its use of memory and the wear of flash storage. The defaults are
/// for a store that needs no help.
pub trait StoreResources: Send + Sync {
    /// How many entries of all bindings the store keeps in an index in memory. The bindings keep them
    /// below [`MemoryBudget::index_entries`](crate::MemoryBudget::index_entries). Cheap.
    fn indexed_entries(&self) -> u64 {
        0
    }

    /// Lets the puts of the messages from `session`, beginning with the given id, wait up to the given
    /// time, so that they share one sync. Puts that wait now are written at once, and so are later
    /// puts of older messages: the source may have no window left for newer ones. Any other change
    /// ends the wait too. A put still completes only when it is durable.
    fn delay_puts(&self, _session: &Name, _delay: Option<(MessageId, Duration)>) {}

    /// Replaces the time of [`Self::delay_puts`]: the puts of `session` wait for `delay` from now on.
    fn reschedule_puts(&self, _session: &Name, _delay: Duration) {}
}

impl StoreResources for () {}

/// A whole store: what delivery needs, and what operators need to find messages.
pub trait Store: DeliveryStore {
    /// Reads the durable dead letters that `which` selects, beginning at `from`. Otherwise like
    /// [`DeliveryStore::read`]. Dead letters that `which` does not select are not read and cost little.
    fn read_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
        from: ReadFrom,
        limit: ReadLimit,
    ) -> StoreFuture<Vec<StoredEntry>>;

    /// The exact number of durable dead letters that `which` selects, including unreadable ones.
    /// Takes a few milliseconds for a million, because it does not read the messages.
    fn count_dead_letters(
        &self,
        binding: &BindingKey,
        which: DeadLetterSelector,
    ) -> StoreFuture<u64>;

    /// How many dead letters of `binding` have each reason, in any order. Cheap. It is empty if the
    /// store would have to ask a database. A reason may be there several times.
    fn dead_letter_reasons(&self, _binding: &BindingKey) -> Vec<(Reason, u64)> {
        Vec::new()
    }

    /// Like [`Store::dead_letter_reasons`], but a store that has to ask a database does so.
    fn count_dead_letters_by_reason(
        &self,
        binding: &BindingKey,
    ) -> StoreFuture<Vec<(Reason, u64)>> {
        Box::pin(std::future::ready(Ok(self.dead_letter_reasons(binding))))
    }

    /// Whether [`Store::read_dead_letters`] may find something. Replicas that share a store find the
    /// dead letters of all, but count only their own in [`DeliveryStore::usage`].
    fn has_dead_letters(&self, binding: &BindingKey) -> bool {
        self.usage(binding).dead_letters.entries > 0
    }

    /// Every binding that has messages in the store, even if the configuration does not contain it.
    fn bindings(&self) -> Vec<BindingKey>;

    /// Removes the messages that no binding has any more from the files or tables of the store. A
    /// settle or a delete alone may leave the payload readable there. This covers each message that
    /// had left before the last [`DeliveryStore::flush`]. It changes no entry, even if it fails or
    /// the process is killed. The result names, in words, the places that may still have copies.
    fn scrub(&self) -> StoreFuture<Vec<String>> {
        let remains = "the files of the store, which cannot remove deleted messages from them";
        Box::pin(std::future::ready(Ok(vec![remains.to_owned()])))
    }
}

/// A message as the store keeps it: unchanged, before any binding maps it. So a changed
/// configuration also applies to queued messages, and one copy serves several bindings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredMessage {
    /// The id that the message got when it arrived.
    pub id: MessageId,
    /// The dead letter that this message was redriven from, or the message that was resent.
    pub cause: Option<RedriveOrigin>,
    /// The received message that this one was made from. `None` if it is still as it came.
    pub original: Option<Arc<OriginalRef>>,
    /// What still has to happen before a binding may send the message.
    pub stage: MessageStage,
    /// Set if the source has sent it with QoS 2, and a repeat must not be stored again. A message that is read
    /// from the store has none.
    pub exchange: Option<SourceExchange>,
    /// The session that received the message.
    pub session: Name,
    /// When the message arrived; its expiry interval starts here.
    pub received: Timestamp,
    /// The message as it arrived.
    pub message: Message,
}

/// How far a stored message has come on its way to a binding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MessageStage {
    /// It can be sent.
    #[default]
    Ready,
    /// The steps have not run on it: one of them has failed, or it is a test message.
    BeforeSteps,
    /// It is a bundle that could not be unpacked, and is never sent.
    InvalidBundle,
    /// No route took it. It goes through the steps, and is sent, only if the route of its binding takes it now.
    Unrouted,
}

impl MessageStage {
    /// Whether this is [`Self::Ready`].
    pub fn is_ready(&self) -> bool {
        *self == Self::Ready
    }
}

/// The dead letter that a message was redriven from; it had another id. A resent message has its
/// original here, with no redrives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RedriveOrigin {
    /// The id that the message had as a dead letter.
    pub id: MessageId,
    /// How often the message was redriven, including this time.
    pub redrives: u32,
}

/// Names the received message behind a result of steps or of a resend. A redrive keeps it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OriginalRef {
    /// The id of the received message, by which the archive has it.
    pub id: MessageId,
    /// The value of `trail_key` in the received message; at most 128 bytes.
    pub key: Option<String>,
    /// Whether a resend has made the message.
    pub is_resent: bool,
    /// The reading's own time, if a step has named it.
    pub time: Option<EventTime>,
    /// Set if a step has emitted the message, so that it has no single original; `id` is then the id of
    /// that result. It [names the state](StepId::of_state) of the step, so it outlasts an edit.
    pub emitted_by: Option<StepId>,
}

/// Where a put places a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PutTarget {
    /// The binding.
    pub binding: BindingKey,
    /// The view of the binding.
    pub placement: Placement,
}

/// The view of a binding in which a put places a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Placement {
    /// At the end of the queue.
    Queue,
    /// Directly behind the deferred messages of the same topic.
    Deferred(DeferInfo),
    /// Directly as a dead letter: the broker refused the message on the live path.
    DeadLetter(DeadLetterInfo),
}

/// The three views of a binding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum View {
    /// Messages that wait to be published.
    Queue,
    /// Messages that a policy of the broker refused, and that the bridge retries for a limited
    /// time.
    Deferred,
    /// Messages that the bridge has given up.
    DeadLetters,
}

/// Why and since when a message is deferred, and how often it was sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeferInfo {
    /// Why.
    pub reason: Reason,
    /// The first refusal, or the time at which the message was placed behind a refused one. The
    /// deferral window starts here.
    pub first_refusal: Timestamp,
    /// The latest refusal.
    pub last_refusal: Timestamp,
    /// How often the message was sent and refused; 0 if it only waits behind another message of its
    /// topic.
    pub attempts: u32,
    /// The destination has already accepted a newer retained message of this topic, so this message
    /// has to be sent without its retain flag (I08).
    pub overtaken: bool,
}

/// Why the bridge has given up a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLetterInfo {
    /// Why.
    pub reason: Reason,
    /// The reason string of the broker, if it sent one.
    pub reason_string: Option<String>,
    /// The first refusal.
    pub first_refusal: Timestamp,
    /// The refusal after which the bridge gave up the message.
    pub last_refusal: Timestamp,
    /// How often the message was sent.
    pub attempts: u32,
}

impl StoredEntry {
    /// The size of the entry, as counted for [`StoreUsage`].
    pub fn size(&self) -> u64 {
        let message = self.message.as_ref();
        let info = self.dead_letter.as_ref();
        message.map_or(0, |stored| stored.message.size()) + info.map_or(0, DeadLetterInfo::size)
    }
}

impl DeadLetterInfo {
    /// The size of its texts in bytes, for limits: the broker's reason string may be much longer
    /// than the message.
    pub fn size(&self) -> u64 {
        self.reason_string.as_ref().map_or(0, String::len) as u64
    }
}

impl OriginalRef {
    /// Names the message with this id, and says nothing else.
    pub const fn of(id: MessageId) -> Self {
        Self {
            id,
            key: None,
            is_resent: false,
            time: None,
            emitted_by: None,
        }
    }
}

impl StoredMessage {
    /// A message that `session` has received.
    pub const fn new(id: MessageId, session: Name, received: Timestamp, message: Message) -> Self {
        Self {
            id,
            cause: None,
            original: None,
            exchange: None,
            stage: MessageStage::Ready,
            session,
            received,
            message,
        }
    }

    /// The id of the received message, if steps or a resend have made this one from it.
    pub fn original_id(&self) -> Option<MessageId> {
        let original = self.original.as_ref();
        original.and_then(|it| it.emitted_by.is_none().then_some(it.id))
    }

    /// See [`OriginalRef::emitted_by`].
    pub fn emitted_by(&self) -> Option<StepId> {
        self.original.as_ref()?.emitted_by
    }

    /// See [`OriginalRef::time`].
    pub fn own_time(&self) -> Option<EventTime> {
        self.original.as_ref()?.time
    }

    /// When the message was received, redriven or emitted. The id of an emitted result is older. A message that a
    /// step has held back keeps its time `received`, and has the time of its release in its id.
    pub fn arrived(&self) -> Timestamp {
        match (self.emitted_by(), self.cause) {
            (Some(step), None) if !step.holds_messages() => self.received,
            _ => self.id.created_at(),
        }
    }

    /// How often the message was redriven.
    pub fn redrives(&self) -> u32 {
        self.cause.map_or(0, |cause| cause.redrives)
    }

    /// The message as it returns from the dead letters to the queue, with the new id `id`.
    #[must_use]
    pub fn redriven(mut self, id: MessageId) -> Self {
        self.cause = Some(RedriveOrigin {
            id: std::mem::replace(&mut self.id, id),
            redrives: self.redrives().saturating_add(1),
        });
        self
    }
}

/// Moves one entry to another view, or deletes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Move {
    /// From the queue to the deferred messages. For an entry that is already deferred, records a
    /// later refusal.
    Defer {
        /// The binding.
        binding: BindingKey,
        /// The entry.
        seq: Seq,
        /// Why and since when the message is deferred.
        info: DeferInfo,
    },
    /// From the queue or the deferred messages to the dead letters.
    DeadLetter {
        /// The binding.
        binding: BindingKey,
        /// The entry.
        seq: Seq,
        /// Why.
        info: DeadLetterInfo,
    },
    /// From the dead letters to the end of the queue of the same binding. The message gets a new
    /// id, and the old id becomes its cause (I21).
    Redrive {
        /// The binding.
        binding: BindingKey,
        /// The dead letter.
        seq: Seq,
        /// The id that the message has from now on.
        id: MessageId,
    },
    /// Deletes a dead letter for good.
    Delete {
        /// The binding.
        binding: BindingKey,
        /// The dead letter.
        seq: Seq,
    },
}

/// The result of a [`Move`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MoveResult {
    /// The entry was moved. A redriven entry gets a new sequence number, every other entry keeps
    /// its own.
    Done {
        /// The sequence number of the entry after the move.
        seq: Seq,
    },
    /// The entry is no longer in the view that the move starts from: another move was faster.
    NotFound,
}

/// One entry of a view.
#[derive(Debug, Clone)]
pub struct StoredEntry {
    /// The sequence number at this binding.
    pub seq: Seq,
    /// The message, or why it cannot be read.
    pub message: Result<Arc<StoredMessage>, StoreError>,
    /// Only set for deferred messages.
    pub deferred: Option<DeferInfo>,
    /// Only set for dead letters.
    pub dead_letter: Option<DeadLetterInfo>,
    /// The replica that has moved the message here, if replicas share the store.
    pub replica: Option<String>,
}

/// Where a read begins, and its direction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadFrom {
    /// Forwards from the first entry after this one, or from the first of all.
    After(Option<Seq>),
    /// Backwards from the last entry before this one, or from the last of all.
    Before(Option<Seq>),
}

/// How much to read at once. At least one entry is read, however large it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReadLimit {
    /// The largest number of entries.
    pub entries: usize,
    /// Stop when the entries have this many bytes.
    pub bytes: u64,
}

/// The number and size of the messages that a binding keeps in the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct StoreUsage {
    /// In the queue.
    pub queue: Quantity,
    /// Deferred.
    pub deferred: Quantity,
    /// Dead letters.
    pub dead_letters: Quantity,
    /// The waiting messages that another replica has received. Each of them may be queued, deferred or
    /// become a dead letter, so each of these three bounds is raised by this amount (I41).
    pub adopted: Quantity,
    /// The dead letters of messages that another replica has received.
    pub adopted_dead_letters: Quantity,
    /// When the oldest message of the queue was received.
    pub oldest: Option<Timestamp>,
    /// The number of the first entry of the queue. Puts without an answer have none yet.
    pub first: Option<Seq>,
    /// What the binding may add; `None` if the store has no budget.
    pub room: Option<StoreRoom>,
}

/// What the budget of a store leaves for one binding (I34). The store does not refuse more: the
/// caller applies the policy of the binding.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoreRoom {
    /// For the queue. The bytes are those of [`Quantity::on_disk`].
    pub queue: Quantity,
    /// For dead letters, in the same way.
    pub dead_letters: Quantity,
}

impl Quantity {
    /// About how many bytes a record needs in addition to its message.
    const RECORD_OVERHEAD: u64 = 80;

    /// No limit.
    pub const MAX: Self = Self {
        entries: u64::MAX,
        bytes: u64::MAX,
    };

    /// One entry of this size.
    pub const fn one(bytes: u64) -> Self {
        Self { entries: 1, bytes }
    }

    /// The entries and bytes that are left without `other`; neither goes below zero.
    #[must_use]
    pub const fn saturating_sub(self, other: Self) -> Self {
        Self {
            entries: self.entries.saturating_sub(other.entries),
            bytes: self.bytes.saturating_sub(other.bytes),
        }
    }

    /// The entries and bytes of both; neither goes above [`Self::MAX`].
    #[must_use]
    pub const fn saturating_add(self, other: Self) -> Self {
        Self {
            entries: self.entries.saturating_add(other.entries),
            bytes: self.bytes.saturating_add(other.bytes),
        }
    }

    /// The lower number of entries, and the lower number of bytes.
    #[must_use]
    pub const fn min(self, other: Self) -> Self {
        self.saturating_sub(self.saturating_sub(other))
    }

    /// The same entries with about the size that they have on disk.
    #[must_use]
    pub const fn on_disk(self) -> Self {
        let overhead = self.entries.saturating_mul(Self::RECORD_OVERHEAD);
        Self {
            entries: self.entries,
            bytes: self.bytes.saturating_add(overhead),
        }
    }

    const fn fits_into(self, room: Self) -> bool {
        self.entries <= room.entries && self.on_disk().bytes <= room.bytes
    }
}

impl AddAssign for StoreUsage {
    fn add_assign(&mut self, other: Self) {
        self.queue += other.queue;
        self.deferred += other.deferred;
        self.dead_letters += other.dead_letters;
        self.adopted += other.adopted;
        self.adopted_dead_letters += other.adopted_dead_letters;
        let oldest = self.oldest.into_iter().chain(other.oldest);
        self.oldest = oldest.min();
        self.first = self.first.into_iter().chain(other.first).min();
        // A binding may have several queues. New messages go to the first, so only its room counts.
        self.room = self.room.or(other.room);
    }
}

impl AddAssign for Quantity {
    fn add_assign(&mut self, other: Self) {
        self.entries += other.entries;
        self.bytes += other.bytes;
    }
}

/// A number of entries and their bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, serde::Serialize, serde::Deserialize)]
pub struct Quantity {
    /// The number of entries.
    pub entries: u64,
    /// Their size by [`Message::size`], and by [`DeadLetterInfo::size`] for dead letters.
    pub bytes: u64,
}

impl StoreUsage {
    /// How many messages are still to be sent: the queued and the deferred ones.
    pub const fn waiting(&self) -> u64 {
        self.queue.entries + self.deferred.entries
    }

    /// The part of the queue that the bounds of the binding count.
    pub const fn own_queue(&self) -> Quantity {
        self.queue.saturating_sub(self.adopted)
    }

    /// The part of the dead letters that the bounds of the binding count: see [`Self::adopted`].
    pub const fn own_dead_letters(&self) -> Quantity {
        let own = self.dead_letters.saturating_sub(self.adopted_dead_letters);
        own.saturating_sub(self.adopted)
    }

    /// Whether the budget has room for `more` in the queue. An empty queue takes one message of any
    /// size, because otherwise that message could never be sent.
    pub fn queue_takes(&self, more: Quantity) -> bool {
        self.queue.entries + more.entries <= 1
            || self.room.is_none_or(|room| more.fits_into(room.queue))
    }

    /// Whether the budget has room for `more` dead letters. The first one always fits.
    pub fn dead_letters_take(&self, more: Quantity) -> bool {
        self.dead_letters.entries + more.entries <= 1
            || (self.room).is_none_or(|room| more.fits_into(room.dead_letters))
    }

    /// How long the oldest message of the queue has waited.
    pub fn oldest_age(&self, now: Timestamp) -> Duration {
        self.oldest
            .map_or(Duration::ZERO, |oldest| now.since(oldest))
    }
}
