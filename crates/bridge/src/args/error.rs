//! Why the value of an argument is refused.

use bridge_control::InvalidEntryId;
use bridge_core::InvalidName;

/// The text says what to write instead. clap adds the argument and its value.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InvalidArgument {
    #[error("write the binding with its route, such as telemetry/cloud")]
    BindingWithoutRoute,
    #[error(transparent)]
    Name(#[from] InvalidName),
    #[error(transparent)]
    EntryId(#[from] InvalidEntryId),
    #[error(
        "this is a folder, not an id: choose a running bridge with --url or --config; if no bridge \
         runs, use --offline with --config"
    )]
    FolderAsId,
    #[error("this is not the id of a job: see `mqtt-bridge jobs show`")]
    JobId,
    #[error("write messages per second, such as 100/s")]
    Rate,
    #[error("the scheme is missing: for a folder, write file://{0}")]
    FolderWithoutScheme(String),
    #[error("the scheme is missing: write mqtt://{0} or mqtts://{0}")]
    HostWithoutScheme(String),
}
