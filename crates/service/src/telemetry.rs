//! The metrics that the service adds to those of the runtime.

pub(crate) mod metrics;
pub(crate) mod polled;
