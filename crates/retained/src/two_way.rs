//! Keeps the retained messages of two brokers equal. For the design see `docs/dev/design-mqtt.md#two-way-routes`.

pub(crate) mod comparison;
pub(crate) mod missing_session;
pub(crate) mod record;
mod rule;
pub(crate) mod schedule;
pub(crate) mod scope;
pub(crate) mod side;
pub(crate) mod window;
