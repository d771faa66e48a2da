//! The requests and responses of the admin API. The server and its clients use the same types, and
//! `spec/openapi.yaml` is generated from them.

mod actions;
mod configuration;
mod dead_letters;
mod delivery;
mod jobs;
mod messages;
mod queues;
mod state;
mod timeline;

pub use actions::*;
pub use configuration::*;
pub use dead_letters::*;
pub use delivery::*;
pub use jobs::*;
pub use messages::*;
pub use queues::*;
pub use state::*;
pub use timeline::*;

/// The largest `limit` of a page.
pub(crate) const MAX_PAGE_SIZE: u64 = 1_000;
/// The largest `wait` for the results of a call, in seconds.
pub const MAX_WAIT_SECONDS: u64 = 60;
