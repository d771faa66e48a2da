//! A changed file: noticing it, comparing it, and planning what it means for waiting messages.

pub(crate) mod config_file;
pub(crate) mod difference;
pub(crate) mod plan;
