//! What all transports share, so that a transport contains only what its protocol makes different.
//!
//! ```text
//!   SessionSettings ──► Transport ──► Sender   ──► BatchSink      (a Sink)
//!                           └───────► Receiver ──► ReceiverSource (a Source)
//! ```
//!
//! A transport implements [`Transport`], [`Sender`] and, if it can be read from, [`Receiver`].
//! [`BatchSink`] and [`ReceiverSource`] add reconnects, back-off, batches, the log and the state of the
//! link. Nothing here counts attempts or gives up a message (I19).
//!
//! The chapter "Write a transport" of the book has a complete example. MQTT uses only [`keys`],
//! [`fields`] and [`configure_socket`]: its sessions need more rules than this crate has
//! (decision 22).

pub mod fields;
pub mod headers;
pub mod keys;

mod dial;
mod health;
mod inbox;
mod progress;
mod settings;
mod sink;
mod source;
mod transport;

pub use dial::{Address, configure_socket};
pub use health::ConnectionCounts;
pub use inbox::{SettleState, SourceInbox};
pub use progress::{Activity, MonitoredStream};
pub use settings::{SessionSettings, Setting, Url};
pub use sink::BatchSink;
pub use source::ReceiverSource;
pub use transport::{
    BatchSlot, Batching, Description, LinkFault, Mistake, Receiver, RefusedFilters, Roles, Sender,
    Transport, UrlScheme,
};
