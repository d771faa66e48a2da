//! Decides which of the retained messages that a broker sends again the routes need. For the design see
//! `docs/dev/design-mqtt.md#catching-up` and `docs/dev/design-mqtt.md#two-way-routes`.

pub(crate) mod echoes;
mod marks;
pub(crate) mod observers;
pub(crate) mod one_way;
pub(crate) mod values_file;
