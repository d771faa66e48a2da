//! The formats of payloads, for the steps `decode` and `validate`. Each format is a feature.

#[cfg(feature = "cbor")]
pub mod cbor;
#[cfg(feature = "json")]
pub mod json;
#[cfg(feature = "protobuf")]
pub mod protobuf;
#[cfg(feature = "sparkplug")]
pub mod sparkplug;
