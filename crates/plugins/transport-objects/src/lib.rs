//! S3 and local folders as destinations. Each batch of messages becomes one object: JSON Lines,
//! compressed with gzip. For the design see `docs/dev/design-transports.md#what-each-transport-adds`.
//!
//! The messages of a batch stay in the queue until their object is stored. An object is written at
//! once and is never changed. Each attempt has a new name, so no object replaces another.

mod credentials;
mod folder;
mod http;
mod object;
mod provider;
mod s3;
mod sender;

pub use provider::{FOLDER, ObjectProvider, S3};
