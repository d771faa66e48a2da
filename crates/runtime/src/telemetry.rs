//! What the runtime tells people: conditions, events, metrics and taps.

pub(crate) mod ages;
pub(crate) mod condition;
pub(crate) mod events;
pub(crate) mod metrics;
pub(crate) mod tap;
pub(crate) mod unrouted;
