//! Why the value of an argument is refused.

use bridge_control::InvalidEntryId;
use bridge_core::{InvalidFilter, InvalidName};

/// The text says what to write instead. clap adds the argument and its value.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InvalidArgument {
    #[error("write the binding with its route, such as telemetry/cloud")]
    BindingWithoutRoute,
    #[error(transparent)]
    Name(#[from] InvalidName),
    #[error(transparent)]
    EntryId(#[from] InvalidEntryId),
    #[error(transparent)]
    Topic(#[from] InvalidFilter),
    #[error(
        "this is a data folder, not a topic: read it with --data-dir; to change it while no bridge \
         runs, use --offline with --config"
    )]
    FolderAsTopic,
    #[error("this is a message id, not a topic: use --id")]
    MessageIdAsTopic,
    #[error(
        "it must be a local time such as 03:00 or '2026-11-30 03:00', a time with its zone such as \
         2026-11-30T08:00:00Z, or an age such as 90s, 15m, 2h or 7d"
    )]
    Time,
    #[error("this is not the id of a job: see `mqtt-bridge jobs show`")]
    JobId,
    #[error("write messages per second, such as 100/s")]
    Rate,
    #[error("the scheme is missing: for a folder, write file://{0}")]
    FolderWithoutScheme(String),
    #[error("the scheme is missing: write mqtt://{0} or mqtts://{0}")]
    HostWithoutScheme(String),
}
