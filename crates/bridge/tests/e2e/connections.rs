//! Connections to brokers: protocols, logins, client ids, subscriptions and limits.

mod certificates;
mod check;
mod client_id_collision;
mod cloud_presets;
mod credentials;
pub(crate) mod defaults;
mod denied_filters;
mod high_latency;
mod protocols;
mod rotation;
mod subscriptions;
mod tokens;
