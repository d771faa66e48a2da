//! Remembers across a restart which retained values of two-way routes have crossed the bridge, so
//! that their replays do not replace newer values at the other broker (decision 33).
//!
//! The file exists only while the session is stopped: it is written at the end, and removed before
//! the first connection. An outdated file would be worse than none. If it says `ON`, and the value
//! has become `OFF` and then `ON` again, the last change would be taken for a replay.
//!
//! ```text
//!   magic, digest of the configuration, { digest of a topic, digest of its payload }, CRC-32C
//! ```

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bridge_core::Acknowledge;
use tracing::warn;

use super::{ReaderShared, known_filters};
use crate::retained_echoes::{RetainedDigest, digest_of};
use crate::writer::WriterShared;

const MAGIC: &[u8] = b"bridge-values-1\0";

/// Gives the session the values that it has saved, and removes the file.
pub(super) async fn load(shared: &ReaderShared, path: PathBuf) {
    let read = path.clone();
    let reading = tokio::task::spawn_blocking(move || take_file(&read));
    match reading.await.map_err(io::Error::other).flatten() {
        Ok(Some((saved_for, values))) if Some(saved_for) == configuration(shared) => {
            let wanted = shared.wanted.borrow().clone();
            let mut echoes = shared.writer.retained_echoes();
            // Messages that wait at the broker arrive before the reader subscribes.
            echoes.set_wanted(&wanted.subscriptions);
            echoes.restore(values);
        }
        Ok(_) => {}
        Err(error) => log_failure(&path, &error),
    }
}

/// Saves the values of a session that has ended.
pub(super) async fn save(shared: &ReaderShared, path: PathBuf) {
    let values = shared.writer.retained_echoes().crossed_values();
    let Some(configuration) = configuration(shared).filter(|_| !values.is_empty()) else {
        return;
    };
    let written = path.clone();
    let writing = tokio::task::spawn_blocking(move || {
        known_filters::write(&written, &encode(configuration, &values))
    });
    if let Err(error) = writing.await.map_err(io::Error::other).flatten() {
        log_failure(&path, &error);
    }
}

/// A digest of the broker, and of the receivers of the two-way topics: other receivers have not got
/// the values. `None` if the session has no two-way route.
fn configuration(shared: &ReaderShared) -> Option<u64> {
    let wanted = shared.wanted.borrow();
    let two_way = wanted.subscriptions.iter().filter(|asked| asked.no_local);
    let receivers: Vec<_> = two_way
        .map(|asked| asked.filter.as_str())
        .map(|filter| format!("{filter}\0{}", wanted.audience(filter)))
        .collect();
    let (brokers, client_id) = (&shared.config.brokers, &shared.config.client_id);
    let text = format!("{brokers}\0{client_id}\0{}", receivers.join("\0"));
    (!receivers.is_empty()).then(|| digest_of(text.as_bytes()))
}

fn log_failure(path: &Path, error: &io::Error) {
    warn!(
        event = "retained_values_forgotten",
        file = %path.display(),
        error = %error,
        "cannot save or read which retained values have crossed: on a route in both directions, \
         an old value may replace one that was published while the bridge was stopped"
    );
}

/// Reads the file, and removes it for good. A file that cannot be removed is not used.
fn take_file(path: &Path) -> io::Result<Option<(u64, Vec<RetainedDigest>)>> {
    let bytes = match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        bytes => bytes,
    };
    fs::remove_file(path)?;
    File::open(path.parent().unwrap_or_else(|| Path::new(".")))?.sync_all()?;
    let damaged = || io::Error::new(io::ErrorKind::InvalidData, "the file is damaged");
    decode(&bytes?).map(Some).ok_or_else(damaged)
}

fn encode(configuration: u64, values: &[RetainedDigest]) -> Vec<u8> {
    let mut bytes = MAGIC.to_vec();
    bytes.extend(configuration.to_le_bytes());
    for RetainedDigest(topic, payload) in values {
        bytes.extend(topic.to_le_bytes());
        bytes.extend(payload.to_le_bytes());
    }
    bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
    bytes
}

fn decode(bytes: &[u8]) -> Option<(u64, Vec<RetainedDigest>)> {
    let (content, checksum) = bytes.split_last_chunk()?;
    if crc32c::crc32c(content) != u32::from_le_bytes(*checksum) {
        return None;
    }
    let (configuration, digests) = content.strip_prefix(MAGIC)?.split_first_chunk()?;
    let (pairs, _) = digests.as_chunks().0.as_chunks();
    let values = pairs.iter().map(|&[topic, payload]| {
        RetainedDigest(u64::from_le_bytes(topic), u64::from_le_bytes(payload))
    });
    Some((u64::from_le_bytes(*configuration), values.collect()))
}

/// The right to acknowledge a retained value of a two-way route. The value has crossed only when
/// it is settled: until then, a stop may lose it.
#[derive(Debug)]
pub(super) struct ValueAckHandle {
    pub(super) acknowledge: Box<dyn Acknowledge>,
    pub(super) writer: Arc<WriterShared>,
    pub(super) digest: RetainedDigest,
}

impl Acknowledge for ValueAckHandle {
    fn settled(self: Box<Self>) {
        self.writer.retained_echoes().settled(self.digest);
        self.acknowledge.settled();
    }

    fn leave(self: Box<Self>) {
        self.acknowledge.leave();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const VALUES: [RetainedDigest; 2] = [RetainedDigest(1, 2), RetainedDigest(3, u64::MAX)];

    #[test]
    fn the_file_can_be_read_only_once() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("plant.values");
        known_filters::write(&path, &encode(7, &VALUES)).unwrap();
        assert_eq!(take_file(&path).unwrap(), Some((7, VALUES.to_vec())));
        assert_eq!(take_file(&path).unwrap(), None);
    }

    #[test]
    fn i25_a_file_that_is_cut_or_changed_is_none_and_no_panic() {
        let bytes = encode(7, &VALUES);
        for at in 0..bytes.len() {
            assert_eq!(decode(&bytes[..at]), None, "cut at {at}");
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert_eq!(decode(&changed), None, "changed at {at}");
        }
    }
}
