//! A guess at what damaged bytes were. It helps a person to find out which messages to request
//! again. The bridge itself never relies on it.

use std::fmt;
use std::ops::Range;

use bridge_core::MessageId;

use crate::format::frame::{self, JournalFrame, RecordKind};
use crate::format::record::{JournalRecord, decode_message};

/// The maximum number of records that are searched for in one piece of damage.
const MAX_RECORDS: usize = 16;

/// What a damaged record may have been.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DamagedRecord {
    /// The number of the record.
    pub seq: u64,
    /// Its kind, as in the chapter about the format.
    pub kind: &'static str,
    /// The bindings in the record.
    pub bindings: Vec<String>,
    /// The id of its message.
    pub id: Option<MessageId>,
    /// The topic of its message.
    pub topic: Option<String>,
}

impl fmt::Display for DamagedRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind, self.seq)?;
        for binding in &self.bindings {
            write!(f, " {binding:?}")?;
        }
        if let Some(id) = self.id {
            write!(f, " message {id}")?;
        }
        if let Some(topic) = &self.topic {
            write!(f, " topic {topic:?}")?;
        }
        Ok(())
    }
}

/// Reads `bytes` as a sequence of records with numbers in `seqs`. The length of each record is
/// taken from its length field.
pub(crate) fn salvage(bytes: &[u8], seqs: Range<u64>) -> Vec<DamagedRecord> {
    let mut found = Vec::new();
    let mut at = 0;
    while let Some(frame) = bytes.get(at..).and_then(frame::parse_unchecked)
        && seqs.contains(&frame.seq)
        && found.len() < MAX_RECORDS
    {
        found.push(salvage_record(&frame));
        at += frame.len;
    }
    found
}

fn salvage_record(frame: &JournalFrame<'_>) -> DamagedRecord {
    let kind = RecordKind::ALL
        .into_iter()
        .find(|(kind, _)| *kind == frame.kind);
    let mut remnant = DamagedRecord {
        seq: frame.seq,
        kind: kind.map_or("", |(_, name)| name),
        bindings: Vec::new(),
        id: None,
        topic: None,
    };
    let (bindings, message) = match JournalRecord::decode(frame) {
        Ok(JournalRecord::Put {
            places, message, ..
        }) => {
            let names = places.into_iter().map(|(name, _)| name);
            (names.collect(), Some(message))
        }
        Ok(JournalRecord::Redrive {
            binding, message, ..
        }) => (vec![binding], Some(message)),
        Ok(
            JournalRecord::Settle { binding, .. }
            | JournalRecord::Defer { binding, .. }
            | JournalRecord::DeadLetter { binding, .. }
            | JournalRecord::Delete { binding, .. },
        ) => (vec![binding], None),
        _ => return remnant,
    };
    remnant.bindings = bindings
        .into_iter()
        .take(MAX_RECORDS)
        .map(str::to_owned)
        .collect();
    if let Some(Ok(stored)) = message.map(decode_message) {
        remnant.id = Some(stored.id);
        remnant.topic = Some(stored.message.topic.as_str().to_owned());
    }
    remnant
}
