//! The keys that sign the trail (Ed25519), and checkpoints.
//!
//! The files of the keys are those of `openssl genpkey -algorithm ed25519` and `openssl pkey -pubout`.

use std::path::Path;
use std::str::FromStr;
use std::sync::Arc;
use std::{fmt, io};

use bridge_config::types::{FilePath, ReadFileError};
use bridge_core::Timestamp;
use data_encoding::BASE64;
use pem::{EncodeConfig, LineEnding, Pem};
use ring::rand::SystemRandom;
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair as _, UnparsedPublicKey};
use serde::{Deserialize, Serialize};

/// The DER before the 32 bytes of a private key (RFC 8410 §7).
const PRIVATE_PREFIX: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";
/// The DER before the 32 bytes of a public key (RFC 8410 §4).
const PUBLIC_PREFIX: &[u8] = b"\x30\x2a\x30\x05\x06\x03\x2b\x65\x70\x03\x21\x00";
const MAX_KEY_FILE_BYTES: u64 = 64 << 10;

/// The private key of a trail.
#[derive(Clone)]
pub struct SigningKey(Arc<Ed25519KeyPair>);

/// The public key of a trail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifyingKey(Vec<u8>);

/// Why a file with a key cannot be used. The message continues a sentence about the file.
#[derive(Debug, thiserror::Error)]
pub enum TrailKeyError {
    /// The file cannot be read.
    #[error("{0}")]
    Read(#[from] ReadFileError),
    /// The file contains something else.
    #[error(
        "is not an unencrypted {0} Ed25519 key in PEM; `mqtt-bridge trail keygen` makes a pair"
    )]
    Invalid(&'static str),
}

/// A signed statement that a chain had a block. Kept in another place, it shows later whether the
/// end of the chain was removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checkpoint {
    /// The name of the bridge.
    pub bridge: String,
    /// The name of the chain; empty for a trail in a folder.
    pub chain: String,
    /// The number of the segment with the block.
    pub segment: u64,
    /// The hash of the block, which covers all blocks before it.
    pub hash: String,
    /// When the block was written.
    #[serde(with = "rfc3339")]
    pub at: Timestamp,
    /// The signature of the other fields, in base64.
    pub signature: String,
}

impl SigningKey {
    /// Makes a new pair, and returns the texts of the private and of the public file.
    ///
    /// # Errors
    /// The operating system has no random numbers.
    pub fn generate() -> io::Result<(String, String)> {
        let failed = || io::Error::other("the operating system has no random numbers");
        let seed = ring::rand::generate::<[u8; 32]>(&SystemRandom::new());
        let seed = seed.map_err(|_| failed())?.expose();
        let pair = Ed25519KeyPair::from_seed_unchecked(&seed).map_err(|_| failed())?;
        let encode = |label, der: [&[u8]; 2]| {
            let config = EncodeConfig::new().set_line_ending(LineEnding::LF);
            pem::encode_config(&Pem::new(label, der.concat()), config)
        };
        Ok((
            encode("PRIVATE KEY", [PRIVATE_PREFIX, &seed]),
            encode("PUBLIC KEY", [PUBLIC_PREFIX, pair.public_key().as_ref()]),
        ))
    }

    /// Reads the file at `path`.
    ///
    /// # Errors
    /// The file cannot be read, or has no such key.
    pub fn read(path: &Path) -> Result<Self, TrailKeyError> {
        Self::parse(&FilePath(path.to_owned()).read(MAX_KEY_FILE_BYTES)?)
    }

    /// Reads the content of a file.
    ///
    /// # Errors
    /// It is not such a key.
    pub(crate) fn parse(text: &[u8]) -> Result<Self, TrailKeyError> {
        let pair = pem::parse(text).ok();
        let pair =
            pair.and_then(|pem| Ed25519KeyPair::from_pkcs8_maybe_unchecked(pem.contents()).ok());
        Ok(Self(Arc::new(
            pair.ok_or(TrailKeyError::Invalid("private"))?,
        )))
    }

    pub(crate) fn public(&self) -> VerifyingKey {
        VerifyingKey(self.0.public_key().as_ref().to_vec())
    }

    pub(crate) fn sign(&self, message: &[u8]) -> [u8; 64] {
        self.0.sign(message).as_ref().try_into().unwrap_or([0; 64])
    }
}

impl fmt::Debug for SigningKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SigningKey").finish_non_exhaustive()
    }
}

impl VerifyingKey {
    /// Reads the file at `path`.
    ///
    /// # Errors
    /// The file cannot be read, or has no such key.
    pub fn read(path: &Path) -> Result<Self, TrailKeyError> {
        Self::parse(&FilePath(path.to_owned()).read(MAX_KEY_FILE_BYTES)?)
    }

    pub(crate) fn parse(text: &[u8]) -> Result<Self, TrailKeyError> {
        let pem = pem::parse(text).ok();
        let key = pem.and_then(|pem| Some(pem.contents().strip_prefix(PUBLIC_PREFIX)?.to_vec()));
        let key = key.filter(|key| key.len() == 32);
        key.map(Self).ok_or(TrailKeyError::Invalid("public"))
    }

    pub(crate) fn has_signed(&self, message: &[u8], signature: &[u8]) -> bool {
        let key = UnparsedPublicKey::new(&ED25519, &self.0);
        key.verify(message, signature).is_ok()
    }
}

impl Checkpoint {
    /// Fills in the signature.
    pub(crate) fn signed(mut self, key: &SigningKey) -> Self {
        self.signature = BASE64.encode(key.sign(self.statement().as_bytes()).as_ref());
        self
    }

    pub(crate) fn is_signed_by(&self, key: &VerifyingKey) -> bool {
        let signature = BASE64.decode(self.signature.as_bytes()).unwrap_or_default();
        key.has_signed(self.statement().as_bytes(), &signature)
    }

    /// The text that is signed.
    fn statement(&self) -> String {
        format!(
            "mqtt-bridge checkpoint 1\n{}\n{}\n{}\n{}\n{}\n",
            self.bridge, self.chain, self.segment, self.hash, self.at
        )
    }
}

impl fmt::Display for Checkpoint {
    /// One line of JSON.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&serde_json::to_string(self).map_err(|_| fmt::Error)?)
    }
}

impl FromStr for Checkpoint {
    type Err = serde_json::Error;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        serde_json::from_str(text)
    }
}

mod rfc3339 {
    use bridge_core::Timestamp;
    use bridge_core::quantity::TimeSpec;
    use serde::de::Error as _;
    use serde::{Deserialize as _, Deserializer, Serializer};

    #[expect(
        clippy::trivially_copy_pass_by_ref,
        reason = "serde needs this signature"
    )]
    pub(super) fn serialize<S: Serializer>(at: &Timestamp, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(at)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Timestamp, D::Error> {
        match String::deserialize(from)?.parse() {
            Ok(TimeSpec::At(at)) => Ok(at),
            _ => Err(D::Error::custom("`at` is not a time")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The keys of RFC 8410 §10.
    const PRIVATE: &str = "MC4CAQAwBQYDK2VwBCIEINTuctv5E1hK1bbY8fdp+K06/nwoy/HU++CXqI9EdVhC";
    const PUBLIC: &str = "MCowBQYDK2VwAyEAGb9ECWmEzf6FQbrBZ9w7lshQhqowtrbLDFw4rXAxZuE=";

    fn file(kind: &str, key: &str) -> Vec<u8> {
        format!("-----BEGIN {kind} KEY-----\n{key}\n-----END {kind} KEY-----\n").into()
    }

    #[test]
    fn a_checkpoint_is_signed_with_standard_keys_and_no_field_can_be_changed() {
        let (private, public) = (file("PRIVATE", PRIVATE), file("PUBLIC", PUBLIC));
        assert!(SigningKey::parse(&public).is_err() && VerifyingKey::parse(&private).is_err());
        let public = VerifyingKey::parse(&public).unwrap();
        let text = r#"{"bridge":"b1","chain":"c2","segment":33,"hash":"h4","at":"2025-01-01T00:00:00.000Z","signature":""}"#;
        let checkpoint: Checkpoint = text.parse().unwrap();
        let text = checkpoint
            .signed(&SigningKey::parse(&private).unwrap())
            .to_string();
        let is_signed = |text: &str| text.parse::<Checkpoint>().unwrap().is_signed_by(&public);
        assert!(is_signed(&text));
        for value in ["b1", "c2", "33", "h4", "2025"] {
            assert!(!is_signed(&text.replacen(value, "2030", 1)), "{value}");
        }
    }
}
