//! Gets the retained messages of a source, and distinguishes them from live messages.

pub(crate) mod contested;
pub(crate) mod fetched;
pub(crate) mod fetching;
pub(crate) mod known_values;
pub(crate) mod replays;
pub(crate) mod state;
