//! What replicas do together.

pub(crate) mod lease;
pub(crate) mod leave;
pub(crate) mod pauses;
