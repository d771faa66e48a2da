//! Takes over the retained messages of two-way routes that version 0.2.0 or `record-values` has saved.

use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use bridge_core::{
    Document, DocumentFault, RetainedDigest, RetainedKey, RetainedOrigin, StateStore, Stored,
    TwoWayState,
};
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tracing::warn;

use super::echoes::SessionRecords;

/// The file has this text, an unused number, the digests of a topic and a payload for each retained
/// message, and a CRC-32C. The digests have 8 bytes.
const MAGIC: &[u8] = b"bridge-values-1\0";
/// A JSON list with the digests of the contested topics. All sessions share it, so it stays.
static CONTESTED: Document<Vec<u64>> = Document::json("contested-topics", 1);
const STORE_TIMEOUT: Duration = Duration::from_secs(1);

/// Adds the messages in the file `sessions/ID.values` to the records, and removes the file when they are saved.
/// The file does not say who has published them, so they all count as the bridge's own.
pub(crate) async fn take_values(records: &SessionRecords, path: &Path, store: &dyn StateStore) {
    let file = path.to_owned();
    let bytes = spawn_blocking(|| fs::read(file)).await;
    let bytes = match bytes.map_err(io::Error::other).flatten() {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return,
        Err(error) => return log_loss(path, &error.to_string()),
    };
    let Some(values) = decode(&bytes) else {
        return set_aside(path, crc32c::crc32c(&bytes), store).await;
    };
    for (topic, payload) in values {
        add(records, topic, |state| {
            (state.payload, state.origin) = (Some(payload), RetainedOrigin::Bridge);
        });
    }
    let (all, file) = (records.all.clone(), path.to_owned());
    let imported = all.latest();
    records.all.when_saved(move || {
        // If the file stays, the next start reads it again.
        if all.is_saved_through(imported) {
            let _ = fs::remove_file(file);
        }
    });
}

/// Keeps a damaged file under another name, and reports it like any other damaged document (I14).
async fn set_aside(path: &Path, checksum: u32, store: &dyn StateStore) {
    let copy = path.with_added_extension(format!("{checksum:08x}.bad"));
    let fault = DocumentFault::Damaged {
        name: path.display().to_string(),
        copy: copy.display().to_string(),
    };
    let file = path.to_owned();
    let renamed = spawn_blocking(|| fs::rename(file, copy)).await;
    let why = match renamed.map_err(io::Error::other).flatten() {
        Ok(()) => "the file is damaged".to_owned(),
        Err(error) => format!("the file is damaged, and cannot be renamed: {error}"),
    };
    log_loss(path, &why);
    store.report(fault);
}

fn log_loss(path: &Path, error: &str) {
    warn!(
        event = "retained_records_lost",
        file = %path.display(),
        error,
        "cannot read which retained messages have crossed before this start: on a route in \
         both directions, an old message may replace one that was published meanwhile"
    );
}

/// Adds the contested topics to the records. If the store fails, the next start tries again.
pub(crate) async fn take_contested(records: &SessionRecords, store: &dyn StateStore) {
    let Ok(Ok(Stored::Found(topics))) = timeout(STORE_TIMEOUT, CONTESTED.read(store)).await else {
        return;
    };
    for topic in topics {
        let session = records.session;
        records.update(RetainedKey { session, topic }, |state| {
            state.is_contested = true;
        });
    }
}

/// Changes the state of a topic, unless this version has recorded it already.
fn add(records: &SessionRecords, topic: u64, change: impl FnOnce(&mut TwoWayState)) {
    let session = records.session;
    records.update(RetainedKey { session, topic }, |state| {
        if *state == TwoWayState::default() {
            change(state);
        }
    });
}

/// The file with the messages that the broker has sent.
pub(crate) fn encode(records: &SessionRecords) -> Vec<u8> {
    let mut bytes = [MAGIC, &[0; 8]].concat();
    for key in records.all.find(records.session, |_| true) {
        if let Some(payload) = records.all.get(key).and_then(|it| it.two_way.payload) {
            bytes.extend(
                [key.topic, payload.number()]
                    .into_iter()
                    .flat_map(u64::to_le_bytes),
            );
        }
    }
    bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
    bytes
}

fn decode(bytes: &[u8]) -> Option<Vec<(u64, RetainedDigest)>> {
    let (content, checksum) = bytes.split_last_chunk()?;
    (crc32c::crc32c(content) == u32::from_le_bytes(*checksum)).then_some(())?;
    let (numbers, _) = content.strip_prefix(MAGIC)?.as_chunks();
    let (pairs, _) = numbers.get(1..)?.as_chunks();
    let value = |&[topic, payload]: &[[u8; 8]; 2]| {
        let payload = RetainedDigest::from_number(u64::from_le_bytes(payload))?;
        Some((u64::from_le_bytes(topic), payload))
    };
    Some(pairs.iter().filter_map(value).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn i25_a_file_that_is_cut_or_changed_is_none_and_no_panic() {
        let mut bytes = MAGIC.to_vec();
        bytes.extend([7_u64, 1, 2].into_iter().flat_map(u64::to_le_bytes));
        bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
        let payload = RetainedDigest::from_number(2).unwrap();
        assert_eq!(decode(&bytes).unwrap(), [(1, payload)]);
        for at in 0..bytes.len() {
            assert_eq!(decode(&bytes[..at]), None, "cut at {at}");
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert_eq!(decode(&changed), None, "changed at {at}");
        }
    }
}
