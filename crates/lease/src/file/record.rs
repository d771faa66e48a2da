//! The content of a lease file: a few lines that a person can read.
//!
//! ```text
//! bridge-lease 1
//! lease plant-7
//! owner bridge-0
//! boot 019ad4a2-5614-7707-8707-070707070707
//! token 1764486001042
//! renewals 42
//! ttl_ms 15000
//! state held
//! crc32c 5e0c9a11
//! ```

use std::fmt::Write as _;
use std::time::Duration;

use bridge_core::Name;
use uuid::Uuid;

use crate::{FencingToken, LeaseOwner};

const FORMAT: &str = "bridge-lease 1";
/// The first line without its version.
const FORMAT_NAME: &str = "bridge-lease ";
/// More than the longest possible record, in bytes.
pub(super) const MAX_RECORD_BYTES: usize = 1_024;

/// The lease as it was last written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct LeaseRecord {
    pub(super) name: Name,
    pub(super) owner: LeaseOwner,
    pub(super) token: FencingToken,
    /// Increases with each renewal, so that other processes notice the renewal.
    pub(super) renewals: u64,
    pub(super) ttl: Duration,
    pub(super) held: bool,
}

/// Why a text is not a valid record.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum RecordParseError {
    #[error("the first line is {0:?} instead of {FORMAT:?}")]
    Format(String),
    #[error("a newer program has written it in version {0}")]
    Newer(u32),
    #[error("the line {0:?} is missing or wrong")]
    Field(&'static str),
    #[error("the checksum is {found:08x}, but should be {computed:08x}")]
    Checksum { found: u32, computed: u32 },
    #[error("the content is not text, or is longer than {MAX_RECORD_BYTES} bytes")]
    NoText,
}

impl LeaseRecord {
    pub(super) fn to_text(&self) -> String {
        let state = if self.held { "held" } else { "released" };
        let mut text = format!(
            "{FORMAT}\nlease {}\nowner {}\nboot {}\ntoken {}\nrenewals {}\nttl_ms {}\nstate {state}\n",
            self.name,
            self.owner.instance(),
            self.owner.boot(),
            self.token,
            self.renewals,
            self.ttl.as_millis(),
        );
        let sum = crc32c::crc32c(text.as_bytes());
        // Writing into a `String` cannot fail.
        let _ = writeln!(text, "crc32c {sum:08x}");
        text
    }

    pub(super) fn parse(bytes: &[u8]) -> Result<Self, RecordParseError> {
        let text = std::str::from_utf8(bytes).map_err(|_| RecordParseError::NoText)?;
        if text.len() > MAX_RECORD_BYTES {
            return Err(RecordParseError::NoText);
        }
        let mut lines = text.lines();
        let format = lines.next().unwrap_or_default();
        if let Some(Ok(version @ 2..)) = format.strip_prefix(FORMAT_NAME).map(str::parse) {
            return Err(RecordParseError::Newer(version));
        }
        if format != FORMAT {
            return Err(RecordParseError::Format(format.chars().take(40).collect()));
        }
        let (summed, sum) = text
            .split_once("\ncrc32c ")
            .ok_or(RecordParseError::Field("crc32c"))?;
        let sum = sum.strip_suffix('\n').filter(|sum| sum.len() == 8);
        let found = sum.and_then(|sum| u32::from_str_radix(sum, 16).ok());
        let found = found.ok_or(RecordParseError::Field("crc32c"))?;
        let computed = crc32c::crc32c_append(crc32c::crc32c(summed.as_bytes()), b"\n");
        if found != computed {
            return Err(RecordParseError::Checksum { found, computed });
        }
        let mut field = |name: &'static str| {
            let line = lines.next().and_then(|line| line.strip_prefix(name));
            let value = line.and_then(|line| line.strip_prefix(' '));
            value.ok_or(RecordParseError::Field(name))
        };
        let name = Name::parse(field("lease")?).map_err(|_| RecordParseError::Field("lease"))?;
        let instance = field("owner")?.to_owned();
        let boot = Uuid::try_parse(field("boot")?).map_err(|_| RecordParseError::Field("boot"))?;
        let owner = LeaseOwner::of(instance, boot).map_err(|_| RecordParseError::Field("owner"))?;
        let mut number = |name| {
            field(name)?
                .parse::<u64>()
                .map_err(|_| RecordParseError::Field(name))
        };
        let (token, renewals) = (number("token")?, number("renewals")?);
        let ttl = Duration::from_millis(number("ttl_ms")?);
        let held = match field("state")? {
            "held" => true,
            "released" => false,
            _ => return Err(RecordParseError::Field("state")),
        };
        Ok(Self {
            name,
            owner,
            token,
            renewals,
            ttl,
            held,
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn record() -> LeaseRecord {
        LeaseRecord {
            name: Name::parse("plant-7").unwrap(),
            owner: LeaseOwner::new("bridge-0 of plant é").unwrap(),
            token: 17,
            renewals: u64::MAX,
            ttl: Duration::from_secs(15),
            held: true,
        }
    }

    #[test]
    fn a_record_reads_back() {
        for held in [true, false] {
            let record = LeaseRecord { held, ..record() };
            assert_eq!(LeaseRecord::parse(record.to_text().as_bytes()), Ok(record));
        }
    }

    #[test]
    fn the_longest_record_is_within_the_bound() {
        let record = LeaseRecord {
            name: Name::parse(&"n".repeat(64)).unwrap(),
            owner: LeaseOwner::new("o".repeat(LeaseOwner::LONGEST)).unwrap(),
            token: u64::MAX,
            ..record()
        };
        assert!(record.to_text().len() < MAX_RECORD_BYTES);
    }

    #[test]
    fn every_flipped_byte_and_every_cut_is_noticed() {
        let text = record().to_text().into_bytes();
        for at in 0..text.len() {
            let mut flipped = text.clone();
            flipped[at] ^= 0x04;
            assert!(LeaseRecord::parse(&flipped).is_err(), "byte {at}");
            assert!(LeaseRecord::parse(&text[..at]).is_err(), "cut at {at}");
        }
    }

    #[test]
    fn a_record_of_a_later_version_is_refused() {
        let text = record().to_text().replace(FORMAT, "bridge-lease 2");
        let damage = LeaseRecord::parse(text.as_bytes()).unwrap_err();
        assert_eq!(damage, RecordParseError::Newer(2));
    }

    proptest! {
        #[test]
        fn i25_no_bytes_make_it_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            prop_assert!(LeaseRecord::parse(&bytes).is_err());
        }
    }
}
