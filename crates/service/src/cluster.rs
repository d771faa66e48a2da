//! What replicas do together.

pub(crate) mod lease;
