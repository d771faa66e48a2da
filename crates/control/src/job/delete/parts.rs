//! Tells the stored parts of a matching list apart, so that a delete leaves those of other customers. It does no I/O.
//!
//! A step behind the `split` may have removed what the selection looks for. So the steps run on each part of the
//! original again, and a stored part is known by its digest. A stored part with an unknown digest is deleted.

use std::collections::HashMap;

use bridge_core::{MessageId, StoredMessage};
use bridge_trail::PayloadDigest;

use super::selection::MAX_IDS;
use crate::find::SplitOriginal;

/// Whether each part matches, by the id of its original and its digest in the store.
#[derive(Debug, Default)]
pub(super) struct StoredParts(HashMap<(MessageId, PayloadDigest), bool>);

impl StoredParts {
    /// Adds the parts of an original, unless the selection is about that original as a whole. The table stops growing
    /// when it has more than [`MAX_IDS`].
    pub(super) fn add(&mut self, original: MessageId, split: &SplitOriginal) {
        if split.is_separable && self.len() <= MAX_IDS {
            for (digest, matches) in &split.parts {
                // Of two parts that the steps make equal, both go.
                *self.0.entry((original, *digest)).or_default() |= matches;
            }
        }
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether a stored message is a matching part of `original`; `None` if that is not known.
    pub(super) fn matches(&self, original: MessageId, stored: &StoredMessage) -> Option<bool> {
        if self.0.is_empty() || !stored.stage.is_ready() {
            return None;
        }
        let digest = PayloadDigest::of(&stored.message.payload);
        self.0.get(&(original, digest)).copied()
    }
}

/// Whether an original has a part that does not match.
pub(super) fn have_other_data(splits: &[SplitOriginal]) -> bool {
    let mut parts = splits.iter().flat_map(|split| &split.parts);
    parts.any(|(_, matches)| !matches)
}
