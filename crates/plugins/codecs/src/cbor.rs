//! Makes JSON of CBOR (RFC 8949), for the step `decode`.
//!
//! Integers keep all their digits. Bytes become Base64, NaN and infinity become `null`, tags are left out, and
//! a key that is no string becomes its text.
//!
//! ```
//! let json = bridge_codecs::cbor::to_json(b"\xa2\x61t\x38\x27\x01\x42hi")?;
//! assert_eq!(json, br#"{"t":-40,"1":"aGk="}"#);
//! # Ok::<(), bridge_codecs::cbor::CborError>(())
//! ```

use ciborium::Value;
use ciborium::de::{Error, from_reader_with_recursion_limit};
use data_encoding::BASE64;
use serde::{Serialize, Serializer, ser};

/// The largest payload. Each of its bytes can become a value of 32 bytes in memory.
const MAX_BYTES: usize = 256 << 10;
const MAX_DEPTH: usize = 64;

/// Why a payload gives no JSON.
#[derive(Debug, thiserror::Error)]
pub enum CborError {
    /// It has more than 256 KiB.
    #[error("the payload has {0} bytes, and CBOR may have at most 256 KiB")]
    TooLarge(usize),
    /// It is nested more than 64 levels deep.
    #[error("the CBOR is nested more than {MAX_DEPTH} levels deep")]
    TooDeep,
    /// It is not exactly one value.
    #[error("the payload is not CBOR, at byte {0}")]
    Invalid(usize),
    /// JSON cannot express it.
    #[error("the CBOR has no form in JSON: {0}")]
    NotJson(#[from] serde_json::Error),
}

struct AsJson<'a>(&'a Value);

/// The JSON for one CBOR value.
///
/// # Errors
/// The payload is not exactly one value, exceeds a limit, or has a list or a map as a key.
pub fn to_json(payload: &[u8]) -> Result<Vec<u8>, CborError> {
    if payload.len() > MAX_BYTES {
        return Err(CborError::TooLarge(payload.len()));
    }
    let mut rest = payload;
    match from_reader_with_recursion_limit(&mut rest, MAX_DEPTH) {
        Ok(value) if rest.is_empty() => Ok(serde_json::to_vec(&AsJson(&value))?),
        Err(Error::RecursionLimitExceeded) => Err(CborError::TooDeep),
        _ => Err(CborError::Invalid(payload.len() - rest.len())),
    }
}

impl Serialize for AsJson<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::Bytes(bytes) => to.serialize_str(&BASE64.encode(bytes)),
            Value::Array(items) => to.collect_seq(items.iter().map(AsJson)),
            Value::Map(pairs) => to.collect_map(
                pairs
                    .iter()
                    .map(|(key, value)| (AsJson(key), AsJson(value))),
            ),
            // Without their tags, these would look like other values (RFC 8949 §3.4.3 and §3.4.4).
            Value::Tag(2..=5, _) => Err(ser::Error::custom(
                "a number is a fraction, or has more than 64 bits",
            )),
            Value::Tag(_, inner) => AsJson(inner).serialize(to),
            scalar => scalar.serialize(to),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn json(hex: &str) -> String {
        let bytes = data_encoding::HEXLOWER_PERMISSIVE.decode(hex.as_bytes());
        to_json(&bytes.unwrap()).map_or_else(
            |error| error.to_string(),
            |it| String::from_utf8(it).unwrap(),
        )
    }

    #[test]
    fn the_examples_of_rfc_8949_give_their_json() {
        for (cbor, expected) in [
            ("00", "0"),
            ("1bffffffffffffffff", "18446744073709551615"),
            ("3bffffffffffffffff", "-18446744073709551616"),
            ("f9c400", "-4.0"),
            ("f97e00", "null"),
            ("f7", "null"),
            ("c11a514b67b0", "1363896240"),
            ("a201020304", r#"{"1":2,"3":4}"#),
            ("bf61610161629f0203ffff", r#"{"a":1,"b":[2,3]}"#),
            ("7f657374726561646d696e67ff", r#""streaming""#),
        ] {
            assert_eq!(json(cbor), expected, "{cbor}");
        }
    }

    #[test]
    fn i25_hostile_and_incomplete_payloads_are_errors() {
        for (cbor, expected) in [
            ("", "not CBOR"),
            ("0000", "at byte 1"),
            ("9b7fffffffffffffff", "not CBOR"),
            ("5b7fffffffffffffff", "not CBOR"),
            ("a18000", "key must be a string"),
            ("c48221196ab3", "a fraction"),
            (&"81".repeat(100_000), "nested"),
            (&"c1".repeat(100_000), "nested"),
        ] {
            assert!(json(cbor).contains(expected), "{}", json(cbor));
        }
    }
}
