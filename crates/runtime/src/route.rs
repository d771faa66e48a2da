//! What a route is: its fields in the file, its checked settings, and how a binding maps a message.

pub(crate) mod covered_outage;
pub(crate) mod loop_mark;
pub(crate) mod mapping;
pub(crate) mod response_topic;
pub(crate) mod settings;
pub(crate) mod spec;
pub(crate) mod two_way;
