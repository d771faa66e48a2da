//! Keeps the retained messages of two-way routes from going back to the broker that they came from. For the
//! design see `docs/dev/design-mqtt.md#two-way-routes`.

pub(crate) mod echoes;
mod marks;
mod rules;
pub(crate) mod values_file;
mod window;

pub(crate) use window::ReplayRule;
