//! What is known about a dead letter.

use std::sync::Arc;

use bridge_core::{
    BindingKey, DeadLetterInfo, EntryId, MessageId, Name, QoS, RedriveOrigin, StoreError,
    StoredEntry, StoredMessage, Timestamp, Topic,
};

use bridge_runtime::BindingSpec;

/// A complete dead letter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLetter {
    /// Its id.
    pub id: EntryId,
    /// The message, as the bridge received it.
    pub stored: Arc<StoredMessage>,
    /// Why it was given up.
    pub info: DeadLetterInfo,
    /// The replica that has given it up, if replicas share the store.
    pub replica: Option<String>,
}

/// A dead letter without its payload and properties.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeadLetterSummary {
    /// The id of its entry.
    pub entry_id: EntryId,
    /// The id of its message.
    pub message_id: MessageId,
    /// The earlier dead letter, if the message was redriven or imported.
    pub cause: Option<RedriveOrigin>,
    /// The received message, if the dead letter is a result of steps.
    pub original: Option<MessageId>,
    /// Why it was given up.
    pub info: DeadLetterInfo,
    /// The replica that has given it up, if replicas share the store.
    pub replica: Option<String>,
    /// The session that received the message.
    pub session: Name,
    /// When the message was received.
    pub received: Timestamp,
    /// The topic of the message at the source.
    pub topic: Topic,
    /// The topic of the message at the destination, if the configuration has the binding.
    pub sent_to: Option<Topic>,
    /// The QoS of the message.
    pub qos: QoS,
    /// The retain flag of the message.
    pub retain: bool,
    /// The length of the payload in bytes.
    pub payload_bytes: u64,
    /// Whether the configuration has the binding. Otherwise the dead letter cannot be redriven.
    pub configured: bool,
}

impl DeadLetter {
    /// Returns an error if the entry cannot be read.
    pub(crate) fn of(binding: &BindingKey, entry: StoredEntry) -> Result<Self, StoreError> {
        let stored = entry.message?;
        let id = EntryId::new(binding, entry.seq, stored.id);
        match entry.dead_letter {
            Some(info) => Ok(Self {
                id,
                stored,
                info,
                replica: entry.replica,
            }),
            // The store has lost the reason, so the entry counts as damaged.
            None => Err(StoreError::Damaged {
                seq: entry.seq,
                place: "the store".to_owned(),
            }),
        }
    }

    /// The id of the received message, if this is a result of steps. A redrive would then send the
    /// same result again.
    pub(crate) fn step_original(&self) -> Option<MessageId> {
        self.stored
            .original_id()
            .filter(|_| self.stored.stage.is_ready())
    }

    /// The part that a list shows. `binding` is the binding in the running configuration, if it is
    /// there.
    pub fn summary(&self, binding: Option<&BindingSpec>) -> DeadLetterSummary {
        let stored = &self.stored;
        let route = &self.id.binding.route;
        let message = &stored.message;
        DeadLetterSummary {
            entry_id: self.id.clone(),
            message_id: stored.id,
            cause: stored.cause,
            original: self.step_original(),
            info: self.info.clone(),
            replica: self.replica.clone(),
            session: stored.session.clone(),
            received: stored.received,
            topic: message.topic.clone(),
            sent_to: binding.and_then(|spec| spec.destination_topic(stored, route)),
            qos: message.qos,
            retain: message.retain,
            payload_bytes: message.payload.len() as u64,
            configured: binding.is_some(),
        }
    }
}
