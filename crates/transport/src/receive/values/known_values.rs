//! Remembers across a restart which retained messages of two-way routes have crossed the bridge, so
//! that their replays do not replace newer ones at the other broker (decision 33).
//!
//! The file is written soon after a change, and at the end of the session. After a kill it lacks the
//! latest changes.
//!
//! ```text
//!   magic, digest of the brokers, digest of the routes, partners, own, forwarded and unanswered values, CRC-32C
//! ```
//!
//! Each of the four lists begins with its length, and a value is the digests of its topic and its payload.
//! All of these numbers have 8 bytes. Version 0.2.0 has written only the digest of the routes, and values.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Acknowledge, Receipt};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::publish::WriterShared;
use crate::receive::ReaderShared;
use crate::retained::echoes::{RetainedDigest, SavedValues, digest_of};
use crate::{DesiredSubscriptions, ValuesFile};

const MAGIC: &[u8] = b"bridge-values-2\0";
const MAGIC_OF_0_2: &[u8] = b"bridge-values-1\0";

/// How often the retained messages are compared with the file.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a write, for each 10,000 topics or part of them. It spares flash memory.
const WRITE_PAUSE: Duration = Duration::from_secs(10);

/// The contents of the file.
#[derive(Debug, PartialEq, Eq)]
struct FileContent {
    /// `None` in a file of version 0.2.0.
    brokers: Option<u64>,
    routes: u64,
    values: SavedValues,
}

/// Gives the session the retained messages that it has saved.
pub(in crate::receive) async fn load(shared: &ReaderShared, from: &dyn ValuesFile) {
    match read(from).await {
        Ok(Some(file))
            if file.routes == routes(shared) || file.brokers == Some(brokers(shared)) =>
        {
            let (are_same, wanted) = (
                file.routes == routes(shared),
                shared.wanted.borrow().clone(),
            );
            let mut echoes = shared.writer.retained_echoes();
            echoes.restore(file.values, are_same);
            // Messages that wait at the broker arrive before the reader subscribes.
            echoes.set_wanted(&wanted);
        }
        Ok(_) => {}
        Err(error) => log_failure(from.path(), &error),
    }
}

/// Keeps the file up to date, and a last time when the session has `ended`.
pub(in crate::receive) async fn keep_saved(
    shared: &ReaderShared,
    file: &dyn ValuesFile,
    ended: &CancellationToken,
) {
    let (mut saved, mut pause, mut fails) = (None, CHECK_INTERVAL, false);
    loop {
        let due = async {
            sleep(pause).await;
            // If there is no file, nothing has to be saved until the session has a two-way route.
            if saved == Some(None) {
                shared.until_wanted(needs_file).await;
            }
        };
        let is_last = ended.run_until_cancelled(due).await.is_none();
        let values = shared.writer.retained_echoes().to_save();
        let count = values.own.len() + values.forwarded.len() + values.unanswered.len();
        let content = (count > 0 && needs_file(&shared.wanted.borrow()))
            .then(|| encode(brokers(shared), routes(shared), &values));
        let digest = Some(content.as_deref().map(digest_of));
        pause = CHECK_INTERVAL;
        if digest != saved {
            let parts = u32::try_from(count.div_ceil(10_000)).unwrap_or(1);
            pause += WRITE_PAUSE * parts.max(fails.into());
            let result = file.write(content).await;
            if let (Err(error), false) = (&result, fails) {
                log_failure(file.path(), error);
            }
            fails = result.is_err();
            saved = digest.filter(|_| !fails);
        }
        if is_last {
            return;
        }
    }
}

/// Whether the session has a two-way route, or a retired route that may have been one.
fn needs_file(wanted: &DesiredSubscriptions) -> bool {
    !wanted.retired.is_empty() || wanted.subscriptions.iter().any(|it| wanted.is_two_way(it))
}

fn brokers(shared: &ReaderShared) -> u64 {
    digest_of(shared.config.brokers.to_string().as_bytes())
}

/// A digest of the brokers, and of the receivers of the two-way topics: other receivers have not got
/// the retained messages.
fn routes(shared: &ReaderShared) -> u64 {
    let wanted = shared.wanted.borrow();
    let two_way = wanted
        .subscriptions
        .iter()
        .filter(|it| wanted.is_two_way(it));
    let receivers: Vec<_> = two_way
        .map(|asked| asked.filter.as_str())
        .map(|filter| format!("{filter}\0{}", wanted.audience(filter)))
        .collect();
    let brokers = &shared.config.brokers;
    let text = format!("{brokers}\0\0{}", receivers.join("\0"));
    digest_of(text.as_bytes())
}

fn log_failure(path: &Path, error: &io::Error) {
    warn!(
        event = "retained_values_forgotten",
        file = %path.display(),
        error = %error,
        "cannot save or read which retained messages have crossed: on a route in both directions, \
         an old value may replace one that was published while the bridge was stopped"
    );
}

async fn read(file: &dyn ValuesFile) -> io::Result<Option<FileContent>> {
    let damaged = || io::Error::new(io::ErrorKind::InvalidData, "the file is damaged");
    let bytes = file.read().await?;
    bytes.map(|it| decode(&it).ok_or_else(damaged)).transpose()
}

fn encode(brokers: u64, routes: u64, values: &SavedValues) -> Vec<u8> {
    let mut numbers = vec![brokers, routes, values.partners.len() as u64];
    numbers.extend(&values.partners);
    for list in [&values.own, &values.forwarded, &values.unanswered] {
        numbers.push(list.len() as u64);
        numbers.extend(list.iter().flat_map(|it| [it.0, it.1]));
    }
    let mut bytes = MAGIC.to_vec();
    bytes.extend(numbers.into_iter().flat_map(u64::to_le_bytes));
    bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
    bytes
}

fn decode(bytes: &[u8]) -> Option<FileContent> {
    let (content, checksum) = bytes.split_last_chunk()?;
    if crc32c::crc32c(content) != u32::from_le_bytes(*checksum) {
        return None;
    }
    let (magic, numbers) = content.split_at_checked(MAGIC.len())?;
    let numbers = &mut numbers
        .as_chunks()
        .0
        .iter()
        .copied()
        .map(u64::from_le_bytes);
    let pair = |numbers: &mut dyn Iterator<Item = u64>| {
        Some(RetainedDigest(numbers.next()?, numbers.next()?))
    };
    let (mut values, mut brokers) = (SavedValues::default(), None);
    let routes;
    if magic == MAGIC_OF_0_2 {
        routes = numbers.next()?;
        // Version 0.2.0 did not record the publisher, so all its messages count as the bridge's own.
        values.own.extend(std::iter::from_fn(|| pair(numbers)));
    } else if magic == MAGIC {
        (brokers, routes) = (Some(numbers.next()?), numbers.next()?);
        for _ in 0..numbers.next()? {
            values.partners.insert(numbers.next()?);
        }
        for list in [
            &mut values.own,
            &mut values.forwarded,
            &mut values.unanswered,
        ] {
            for _ in 0..numbers.next()? {
                list.push(pair(numbers)?);
            }
        }
    } else {
        return None;
    }
    Some(FileContent {
        brokers,
        routes,
        values,
    })
}

/// The right to acknowledge a retained message of a two-way route. The message counts as forwarded
/// only when it is settled: until then, a stop may lose it.
#[derive(Debug)]
pub(in crate::receive) struct ValueAckHandle {
    pub(in crate::receive) acknowledge: Receipt,
    pub(in crate::receive) writer: Arc<WriterShared>,
    pub(in crate::receive) digest: RetainedDigest,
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

    fn values() -> SavedValues {
        SavedValues {
            partners: [9].into(),
            own: vec![RetainedDigest(1, 2)],
            forwarded: vec![RetainedDigest(3, u64::MAX)],
            unanswered: vec![RetainedDigest(1, 4)],
        }
    }

    #[test]
    fn the_values_of_version_0_2_count_as_own_ones() {
        let mut bytes = MAGIC_OF_0_2.to_vec();
        bytes.extend([7_u64, 1, 2].into_iter().flat_map(u64::to_le_bytes));
        bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
        let file = decode(&bytes).unwrap();
        assert_eq!((file.routes, file.values.own), (7, values().own));
    }

    #[tokio::test]
    async fn a_session_without_values_has_no_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("plant.values");
        path.write(Some(encode(5, 7, &values()))).await.unwrap();
        let file = read(&path).await.unwrap().unwrap();
        assert_eq!(
            (file.brokers, file.routes, file.values),
            (Some(5), 7, values())
        );
        path.write(None).await.unwrap();
        assert_eq!(read(&path).await.unwrap(), None);
    }

    #[test]
    fn i25_a_file_that_is_cut_or_changed_is_none_and_no_panic() {
        let bytes = encode(5, 7, &values());
        for at in 0..bytes.len() {
            assert_eq!(decode(&bytes[..at]), None, "cut at {at}");
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert_eq!(decode(&changed), None, "changed at {at}");
        }
    }
}
