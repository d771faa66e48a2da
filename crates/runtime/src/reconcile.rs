//! Brings destinations up to date after a loss of their state, or after a change of the routes.

pub(crate) mod restore;
pub(crate) mod retirement;
