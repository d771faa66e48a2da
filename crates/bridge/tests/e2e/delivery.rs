//! Messages arrive unchanged and in order, also across outages, restarts and stops.

mod backpressure;
mod bundles;
mod content;
mod exactly_once;
mod fan_out;
mod restart;
mod shutdown;
mod slow_lines;
mod third_party_client;
mod timeouts;
mod topic_mapping;
