//! What is kept of a birth: the name, the alias and the type of each metric.
//!
//! The key is `GROUP/NODE` or `GROUP/NODE/DEVICE`. The value begins with a digest of the birth of the node: a new
//! birth of a node may change all aliases, so it ends the births of its devices (Sparkplug 3.0 §5.4).

use std::collections::HashMap;

use bridge_core::codec::{ByteReader, DecodeError, put_long, put_varint};
use bridge_core::{Bytes, DurableState, StepError};

use super::SparkplugTopic;

const DIGEST_BYTES: usize = 8;

/// A saved birth.
pub(crate) struct Birth(Bytes);

/// The metrics of a birth. The name of a member of a template follows that of the template, and NUL.
#[derive(Default)]
pub(crate) struct DeclaredMetrics<'a> {
    pub(crate) names: HashMap<u64, &'a str>,
    pub(crate) types: HashMap<&'a str, u32>,
}

impl Birth {
    pub(crate) fn load(topic: &SparkplugTopic<'_>, state: &dyn DurableState) -> Option<Self> {
        let saved = state.load(key(topic).as_bytes())?;
        saved
            .starts_with(&node_digest(topic, state))
            .then_some(Self(saved))
    }

    /// `declarations` are from [`declare`].
    pub(crate) fn save(
        topic: &SparkplugTopic<'_>,
        payload: &[u8],
        declarations: &[u8],
        state: &mut dyn DurableState,
    ) -> Result<(), StepError> {
        let digest = match topic.device {
            Some(_) => node_digest(topic, state),
            None => blake3::hash(payload)
                .as_bytes()
                .first_chunk()
                .copied()
                .unwrap_or_default(),
        };
        state.save(
            key(topic).as_bytes(),
            [&digest, declarations].concat().into(),
            None,
        )
    }

    pub(crate) fn metrics(&self) -> DeclaredMetrics<'_> {
        let mut reader = ByteReader::new(self.0.get(DIGEST_BYTES..).unwrap_or_default());
        let mut metrics = DeclaredMetrics::default();
        let mut read = || {
            let (name, datatype) = (reader.text()?, reader.u32()?);
            metrics.types.insert(name, datatype);
            if reader.u8()? == 1 {
                metrics.names.insert(reader.varint()?, name);
            }
            Ok::<_, DecodeError>(())
        };
        while read().is_ok() {}
        metrics
    }
}

/// Appends one metric of a birth.
pub(crate) fn declare(out: &mut Vec<u8>, name: &str, datatype: u32, alias: Option<u64>) {
    put_long(out, name.as_bytes());
    out.extend(datatype.to_le_bytes());
    out.push(alias.is_some().into());
    alias.inspect(|alias| put_varint(out, *alias));
}

fn key(topic: &SparkplugTopic<'_>) -> String {
    topic.device.map_or_else(
        || topic.node(),
        |device| format!("{}/{device}", topic.node()),
    )
}

fn node_digest(topic: &SparkplugTopic<'_>, state: &dyn DurableState) -> [u8; DIGEST_BYTES] {
    let node = state.load(topic.node().as_bytes());
    node.and_then(|it| it.first_chunk().copied())
        .unwrap_or_default()
}
