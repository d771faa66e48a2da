//! The difference between two values of a key, so that a write is as large as its change.
//!
//! A delta is a digest of the old value (4 bytes), and the new value as a zstd frame whose dictionary is the old one.

use bridge_core::short_digest_of;
use zstd_safe::{CCtx, DCtx};

/// A shorter value is written whole.
const MIN_BYTES: usize = 128;
/// No value is longer.
const MAX_BYTES: u64 = 64 << 20;
const LEVEL: i32 = 1;

/// Makes deltas. It allocates its memory for the first one.
#[derive(Default)]
pub(super) struct DeltaEncoder(Option<CCtx<'static>>);

impl DeltaEncoder {
    /// `None` if the delta would not be smaller than `new`.
    pub(super) fn between(&mut self, old: &[u8], new: &[u8]) -> Option<Vec<u8>> {
        if new.len() < MIN_BYTES {
            return None;
        }
        if self.0.is_none() {
            self.0 = CCtx::try_create();
        }
        let mut frame = Vec::with_capacity(new.len());
        self.0
            .as_mut()?
            .compress_using_dict(&mut frame, new, old, LEVEL)
            .ok()?;
        Some([&short_digest_of(old).to_le_bytes(), &frame[..]].concat())
    }
}

/// The new value; `None` if `delta` belongs to another old value.
pub(super) fn apply(old: &[u8], delta: &[u8]) -> Option<Vec<u8>> {
    let frame = delta.strip_prefix(&short_digest_of(old).to_le_bytes())?;
    let length = zstd_safe::get_frame_content_size(frame).ok()??;
    let mut new = Vec::with_capacity(length.min(MAX_BYTES).try_into().ok()?);
    DCtx::try_create()?
        .decompress_using_dict(&mut new, frame, old)
        .ok()?;
    Some(new)
}
