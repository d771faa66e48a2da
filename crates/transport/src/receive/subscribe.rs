//! Keeps the subscriptions at the broker equal to those that the routes need.

pub(crate) mod known_filters;
pub(crate) mod overlaps;
pub(crate) mod planner;
pub(crate) mod request;
pub(crate) mod restart;
pub(crate) mod stale;
pub(crate) mod subscribing;
