//! What a session tells the comparison of its two-way topics. For the design see
//! `docs/dev/design-mqtt.md#comparing`.

use std::fmt;
use std::sync::Arc;

use crate::{BindingKey, Message, RetainedDigest, RetainedKey, Topic};

/// The user property of a repair. It names the comparison, and never reaches a broker.
pub const REPAIR_PROPERTY: &str = "bridge-repair";

/// Follows the retained messages on the two-way topics of one session. The session calls it while it reads and
/// writes, so no method may wait, or call the session.
pub trait TwoWayObserver: Send + Sync + fmt::Debug {
    /// Something has happened to the session.
    fn notify(&self, event: TwoWayEvent);

    /// The broker has sent a message that it had stored. Returns the bindings for which it is a repair, and may then
    /// add [`REPAIR_PROPERTY`].
    fn replayed(
        &self,
        message: &mut Message,
        key: RetainedKey,
        payload: RetainedDigest,
    ) -> Option<Arc<[BindingKey]>>;

    /// A new retained message has come. `follows_bridge` says that the bridge has written the one before.
    fn written(&self, topic: &Topic, key: RetainedKey, follows_bridge: bool);

    /// Whether the repair with this [`REPAIR_PROPERTY`] may be published now.
    fn permits(&self, comparison: &str, key: RetainedKey) -> bool;
}

/// See [`TwoWayObserver::notify`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TwoWayEvent {
    /// A connection begins.
    Connected {
        /// The broker has closed the last one on a message, and has kept the session. The lane has to repeat
        /// its messages to find the refused one, also if they are repairs.
        after_refusal: bool,
        /// The broker has kept the session.
        has_session: bool,
    },
    /// The connection has ended.
    Disconnected,
    /// A resync has fetched the retained messages.
    Resynced,
}
