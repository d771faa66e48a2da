//! Tells the stored parts of a matching list apart, so that a delete leaves those of other customers. It does no I/O.
//!
//! A step behind the `split` may have removed what the selection looks for. So the steps run on each part of the
//! original again, and a stored part is known by its digest. A stored part with an unknown digest is deleted.

use std::collections::{BTreeMap, BTreeSet};

use bridge_core::{MessageId, StoredMessage};
use bridge_trail::PayloadDigest;

use crate::find::SplitOriginal;

/// The most parts in memory, at about 50 bytes each (I34).
const MAX_KNOWN_PARTS: usize = 250_000;

/// The parts of the matching originals.
#[derive(Debug, Default)]
pub(super) struct StoredParts {
    /// By the id of the original and the digest in the store. If there are too many, the oldest ones are forgotten,
    /// because these have most likely left the queue.
    known: BTreeMap<(MessageId, [u8; 8]), PartMatch>,
    /// The originals that have a part which does not match.
    pub(super) with_other_parts: BTreeSet<MessageId>,
}

/// Whether the parts with one digest match.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PartMatch {
    All,
    None,
    /// The steps make the same payload of a part that matches, and of one that does not.
    Some,
}

impl StoredParts {
    /// Adds an original with its parts at each binding.
    pub(super) fn add(&mut self, original: MessageId, splits: &[SplitOriginal]) {
        self.with_other_parts
            .extend(have_other_parts(splits).then_some(original));
        let separable = splits.iter().filter(|split| split.is_separable);
        for (digest, matches) in separable.flat_map(|split| &split.parts) {
            let new = if *matches {
                PartMatch::All
            } else {
                PartMatch::None
            };
            let known = self.known.entry((original, digest.0)).or_insert(new);
            if *known != new {
                *known = PartMatch::Some;
            }
        }
        while self.known.len() > MAX_KNOWN_PARTS {
            self.known.pop_first();
        }
    }

    /// Whether a stored message is a matching part of `original`, if that is known.
    pub(super) fn get(&self, original: MessageId, stored: &StoredMessage) -> Option<PartMatch> {
        if self.known.is_empty() || !stored.stage.is_ready() {
            return None;
        }
        let digest = PayloadDigest::of(&stored.message.payload);
        self.known.get(&(original, digest.0)).copied()
    }
}

/// Whether an original has several parts of which one does not match, or items that are no parts at all.
pub(super) fn have_other_parts(splits: &[SplitOriginal]) -> bool {
    let has_other =
        |it: &SplitOriginal| it.parts.len() > 1 && it.parts.iter().any(|(_, matches)| !matches);
    splits.iter().any(|it| it.omits_items || has_other(it))
}
