//! The decisions of a [lane](crate::delivery::lane). Each policy is a separate type that can be
//! tested without a lane.
//!
//! | question | policy |
//! |---|---|
//! | who is to blame for an answer without a verdict | [`Blame`] |
//! | how many messages may be in flight | [`SendWindow`] |
//! | when a message is written | [`WritePolicy`] |
//! | whether the store has room | [`StoreBounds`] |
//! | whether the memory has room | [`MessageMemory`], [`KeyMemory`] |
//!
//! For the design see `docs/dev/design-delivery.md#the-lane-and-its-policies`.

mod blame;
mod bounds;
mod breaker;
mod connection;
#[cfg(test)]
mod fixture;
mod link;
mod memory;
mod qos0;
mod request;
mod settings;
mod window;
mod write;

use self::blame::KeyBackOff;
pub(crate) use self::blame::{
    Blame, BlameContext, BlameDecision, DestinationFault, DiagnosticContext, OfferAttempt,
};
pub(crate) use self::bounds::StoreBounds;
pub(crate) use self::breaker::BindingHold;
pub(crate) use self::connection::ConnectionBlame;
pub(crate) use self::link::{LinkTracker, Reconnected};
pub(crate) use self::memory::{KeyMemory, MemoryUse, MessageMemory, memory_of};
pub(crate) use self::qos0::Qos0Fallback;
pub(crate) use self::request::RequestBlame;
pub(crate) use self::settings::PolicySettings;
pub(crate) use self::window::SendWindow;
pub(crate) use self::write::{WriteContext, WritePolicy};
