//! Several bridges with one configuration.

mod exclusive;
pub(crate) mod leave;
mod scaling;
mod share_group;
