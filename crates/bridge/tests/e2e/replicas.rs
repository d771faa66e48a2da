//! Several bridges with one configuration.

mod exclusive;
pub(crate) mod leave;
#[cfg(feature = "postgres")]
mod members;
#[cfg(feature = "postgres")]
mod scaling;
mod share_group;
