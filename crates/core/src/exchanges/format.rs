//! The records of exchanges as bytes. `docs/dev/journal-format.md` has the table.

use super::{
    ChangeNumber, ExchangeId, ExchangeTable, QueueDigest, RecordKind, SentRecord, SentStage,
    SourceExchange,
};
use crate::Seq;
use crate::codec::{ByteReader, DecodeError};

const STORED: u8 = 1;
const RELEASED: u8 = 2;
const PUBLISHED: u8 = 3;
const ACCEPTED: u8 = 4;
const FORGOTTEN: u8 = 5;

impl SourceExchange {
    /// Appends the 14 bytes of this exchange.
    pub fn encode(self, out: &mut Vec<u8>) {
        encode_id(out, self.id);
        out.extend(self.digest.to_le_bytes());
    }

    /// Reads the bytes of [`Self::encode`].
    ///
    /// # Errors
    /// There are too few bytes.
    pub fn decode(reader: &mut ByteReader<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            id: decode_id(reader)?,
            digest: reader.u64()?,
            generation: 0,
        })
    }

    /// Adds to a [snapshot](super::Exchanges::snapshot) that `queue` has stored the message of this exchange.
    pub fn encode_stored(self, queue: QueueDigest, out: &mut Vec<u8>) {
        out.push(STORED);
        self.encode(out);
        out.extend(queue.0.to_le_bytes());
    }
}

pub(super) fn snapshot(table: &ExchangeTable) -> Vec<u8> {
    let mut out = Vec::new();
    for (&id, record) in &table.received {
        for queue in &record.queues {
            record.exchange(id).encode_stored(*queue, &mut out);
        }
    }
    for (id, record) in table.sent.iter().filter(|(_, it)| it.entry.is_some()) {
        encode_sent(&mut out, *id, Some(record));
    }
    out
}

pub(super) fn changes(table: &ExchangeTable, after: ChangeNumber) -> Vec<u8> {
    let mut out = Vec::new();
    for (&(kind, id), _) in table.unsaved.iter().filter(|(_, it)| **it > after) {
        match kind {
            // The record of a new message is written with that message.
            RecordKind::Received => {
                out.push(RELEASED);
                encode_id(&mut out, id);
            }
            RecordKind::Sent => encode_sent(&mut out, id, table.sent.get(&id)),
        }
    }
    out
}

pub(super) fn apply(table: &mut ExchangeTable, bytes: &[u8]) -> Result<(), DecodeError> {
    let mut reader = ByteReader::new(bytes);
    while !reader.is_empty() {
        let (kind, id) = (reader.u8()?, decode_id(&mut reader)?);
        match kind {
            STORED => {
                let (digest, generation) = (reader.u64()?, 0);
                let exchange = SourceExchange {
                    id,
                    digest,
                    generation,
                };
                table.load_stored(exchange, QueueDigest(reader.u64()?));
            }
            RELEASED => drop(table.received.remove(&id)),
            PUBLISHED | ACCEPTED => {
                let record = SentRecord {
                    entry: Some(QueueDigest(reader.u64()?).entry(Seq::new(reader.u64()?))),
                    stage: match kind {
                        ACCEPTED => SentStage::Accepted,
                        _ => SentStage::Interrupted,
                    },
                    peer: reader.u32()?,
                    retained_topic: reader.u32()?,
                };
                table.insert_sent(id, record);
            }
            FORGOTTEN => table.remove_sent(id),
            _ => return Err(DecodeError("the record of an exchange has an unknown kind")),
        }
    }
    Ok(())
}

fn encode_sent(out: &mut Vec<u8>, id: ExchangeId, record: Option<&SentRecord>) {
    let Some((record, entry)) = record.and_then(|it| Some((it, it.entry?))) else {
        out.push(FORGOTTEN);
        return encode_id(out, id);
    };
    out.push(match record.stage {
        SentStage::Accepted | SentStage::Completed => ACCEPTED,
        _ => PUBLISHED,
    });
    encode_id(out, id);
    out.extend(entry.queue.0.to_le_bytes());
    out.extend(entry.seq.get().to_le_bytes());
    out.extend(record.peer.to_le_bytes());
    out.extend(record.retained_topic.to_le_bytes());
}

fn encode_id(out: &mut Vec<u8>, id: ExchangeId) {
    out.extend(id.session.to_le_bytes());
    out.extend(id.packet_id.to_le_bytes());
}

fn decode_id(reader: &mut ByteReader<'_>) -> Result<ExchangeId, DecodeError> {
    let (session, packet_id) = (reader.u32()?, reader.u16()?);
    if packet_id == 0 {
        return Err(DecodeError("the record of an exchange has no packet id"));
    }
    Ok(ExchangeId { session, packet_id })
}
