//! The digests that link the blocks of a trail.

use std::fmt;
use std::str::FromStr;

use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};

/// The digest of a block and of all blocks before it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct ChainHash(pub(crate) [u8; 32]);

/// A text is not what `Display` of [`ChainHash`] writes.
#[derive(Debug, thiserror::Error)]
#[error("a digest has 64 hexadecimal digits: use one that an earlier check has printed")]
pub struct InvalidChainHash;

impl FromStr for ChainHash {
    type Err = InvalidChainHash;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let bytes = HEXLOWER_PERMISSIVE.decode(text.as_bytes());
        let bytes = bytes.ok().and_then(|it| it.try_into().ok());
        bytes.map(Self).ok_or(InvalidChainHash)
    }
}

impl ChainHash {
    /// The chain after a block with this body.
    pub(crate) fn extend(self, body: &[u8]) -> Self {
        let mut context = ring::digest::Context::new(&ring::digest::SHA256);
        context.update(&self.0);
        context.update(body);
        Self(context.finish().as_ref().try_into().unwrap_or_default())
    }
}

impl fmt::Display for ChainHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        HEXLOWER.encode_write(&self.0, f)
    }
}

impl fmt::Debug for ChainHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
