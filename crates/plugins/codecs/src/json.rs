//! JSON for the steps `decode` and `validate`: [`repair`] makes JSON of what small devices send in its
//! place, and [`JsonValidator`] checks it against a JSON Schema.
//!
//! ```
//! let json = bridge_codecs::json::repair(b"{t: 21., 'rh': nan, \"unit\": \"\xb0C\",}\0")?;
//! assert_eq!(json, r#"{"t": 21, "rh": null, "unit": "°C"}"#);
//! # Ok::<(), bridge_codecs::json::JsonError>(())
//! ```

mod lenient;
#[cfg(feature = "json-schema")]
mod schema;

pub use self::lenient::repair;
#[cfg(feature = "json-schema")]
pub use self::schema::{InvalidSchema, JsonValidator};

/// The largest payload, in bytes.
const MAX_BYTES: usize = 1 << 20;

/// What is wrong with a payload. No text has one of its values, because it is logged.
#[derive(Debug, thiserror::Error)]
pub enum JsonError {
    /// It has more than 1 MiB.
    #[error("the payload has {0} bytes, and JSON may have at most 1 MiB")]
    TooLarge(usize),
    /// It is too large for a schema.
    #[error("the payload has more than 10,000 values")]
    TooManyValues,
    /// It has another encoding, or is no text at all.
    #[error("the payload is neither UTF-8 nor Latin-1; it may be UTF-16 or binary data")]
    NotText,
    /// It is not JSON.
    #[error("the payload is not JSON: {0}")]
    Syntax(#[from] serde_json::Error),
    /// It breaks a rule of the schema.
    #[error("the payload does not fit the schema at `{place}`: {rule}")]
    Mismatch {
        /// A JSON Pointer into the payload.
        place: String,
        /// What is missing, or the place of the rule in the schema.
        rule: String,
    },
}

const fn check_size(payload: &[u8]) -> Result<(), JsonError> {
    if payload.len() > MAX_BYTES {
        return Err(JsonError::TooLarge(payload.len()));
    }
    Ok(())
}
