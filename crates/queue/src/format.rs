//! The bytes of the journal: a segment is a header and frames, and each frame contains one record.
//! The page `docs/dev/journal-format.md` describes the same format.

pub(crate) mod frame;
pub(crate) mod record;
pub(crate) mod segment;
