//! What is kept of a birth: the name, the alias and the type of each metric. A message finds its metrics in these
//! bytes as they are, so its cost does not grow with the size of its node.
//!
//! | field | encoding |
//! |---|---|
//! | the epoch of its node, its arrival, and the latest timestamp of the node up to it | three u64 |
//! | the index, sorted: the digest of a name or an alias, and the place of its metric | length u32, then u64 and u32 for each |
//! | the metrics: the name and the type | length u32, bytes, u32 for each |

use bridge_core::codec::{ByteReader, put_long};
use bridge_core::{Bytes, Timestamp};

/// The bytes of one entry of the index.
const ENTRY_BYTES: usize = 12;

#[derive(Debug)]
pub(crate) struct Birth {
    /// See [`NodeSession::epoch`](super::session::NodeSession::epoch).
    pub(crate) epoch: u64,
    pub(crate) received: Timestamp,
    /// No message from before this birth has a later timestamp, even if the clock of the node was set back.
    pub(crate) timestamp: u64,
    index: Bytes,
    metrics: Bytes,
}

/// One metric of a birth.
pub(crate) struct Declaration {
    /// The name of a member of a template follows that of the template, and NUL.
    pub(crate) path: String,
    pub(crate) datatype: u32,
    pub(crate) alias: Option<u64>,
}

impl Birth {
    pub(crate) fn new(
        epoch: u64,
        (received, timestamp): (Timestamp, u64),
        all: &[Declaration],
    ) -> Self {
        let (mut metrics, mut entries) = (Vec::new(), Vec::new());
        for Declaration {
            path,
            datatype,
            alias,
        } in all
        {
            let place = u32::try_from(metrics.len()).unwrap_or(u32::MAX);
            put_long(&mut metrics, path.as_bytes());
            metrics.extend(datatype.to_le_bytes());
            let outer = path.rsplit_once('\0').map_or("", |(outer, _)| outer);
            let digests = [
                Some(digest(path, None)),
                alias.map(|it| digest(outer, Some(it))),
            ];
            entries.extend(
                digests
                    .into_iter()
                    .flatten()
                    .map(|it| (it, place, path, datatype)),
            );
        }
        entries.sort_unstable();
        let mut index = Vec::new();
        for same in entries.chunk_by(|one, other| one.0 == other.0) {
            // An alias that two metrics have names neither of them.
            if let [(digest, place, path, datatype), others @ ..] = same
                && others
                    .iter()
                    .all(|other| (other.2, other.3) == (*path, *datatype))
            {
                index.extend(digest.to_le_bytes().into_iter().chain(place.to_le_bytes()));
            }
        }
        Self {
            epoch,
            received,
            timestamp,
            index: index.into(),
            metrics: metrics.into(),
        }
    }

    /// The type of the metric with this path.
    pub(crate) fn type_of(&self, path: &str) -> Option<u32> {
        Some(self.find(digest(path, None))?.1)
    }

    /// The name of the metric with this alias, among the members of the template with the path `outer`. That is
    /// empty for the metrics of the message itself.
    pub(crate) fn name_of(&self, outer: &str, alias: u64) -> Option<&str> {
        self.find(digest(outer, Some(alias)))?.0.rsplit('\0').next()
    }

    fn find(&self, wanted: u64) -> Option<(&str, u32)> {
        let entries = self.index.as_chunks::<ENTRY_BYTES>().0;
        let found =
            entries.binary_search_by_key(&Ok(wanted), |it| ByteReader::new(it).u64().map_err(drop));
        let place = u32::from_le_bytes(*entries.get(found.ok()?)?.last_chunk()?);
        next_metric(&mut ByteReader::new(self.metrics.get(place as usize..)?))
    }

    /// The path and the type of each metric.
    pub(crate) fn metrics(&self) -> impl Iterator<Item = (&str, u32)> {
        let mut from = ByteReader::new(&self.metrics);
        std::iter::from_fn(move || next_metric(&mut from))
    }

    pub(crate) const fn size(&self) -> usize {
        self.index.len() + self.metrics.len()
    }

    pub(crate) fn encode(&self) -> Bytes {
        let numbers = [self.epoch, self.received.as_millis(), self.timestamp];
        let mut out = numbers.map(u64::to_le_bytes).concat();
        put_long(&mut out, &self.index);
        out.extend_from_slice(&self.metrics);
        out.into()
    }

    pub(crate) fn decode(bytes: &Bytes) -> Option<Self> {
        let mut from = ByteReader::new(bytes);
        Some(Self {
            epoch: from.u64().ok()?,
            received: Timestamp::from_millis(from.u64().ok()?),
            timestamp: from.u64().ok()?,
            index: bytes.slice_ref(from.long().ok()?),
            metrics: bytes.slice_ref(from.rest()),
        })
    }
}

fn next_metric<'a>(from: &mut ByteReader<'a>) -> Option<(&'a str, u32)> {
    Some((from.text().ok()?, from.u32().ok()?))
}

fn digest(path: &str, alias: Option<u64>) -> u64 {
    let mut hasher = blake3::Hasher::new();
    hasher
        .update(&[alias.is_some().into()])
        .update(&alias.unwrap_or(0).to_le_bytes());
    let digest = hasher.update(path.as_bytes()).finalize();
    u64::from_le_bytes(digest.as_bytes().first_chunk().copied().unwrap_or_default())
}
