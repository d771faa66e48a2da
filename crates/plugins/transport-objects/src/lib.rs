//! S3 and local folders as destinations. Each batch of messages becomes one object: JSON Lines,
//! compressed with gzip. For the design see `docs/adr/0065-rabbitmq-nats-and-objects.md`.
//!
//! The messages of a batch stay in the queue until their object is stored. An object is written at
//! once and is never changed. Its name has a digest of its content, so only the same bytes can
//! replace it.

mod credentials;
mod folder;
mod http;
mod object;
mod provider;
mod s3;
mod sender;

pub use provider::{FOLDER, ObjectProvider, S3};
