//! A duration in a scenario, such as `1.5s`.

use std::time::Duration;

use serde::{Deserialize as _, Deserializer, Serializer};

pub(crate) fn parse_duration<E: serde::de::Error>(text: &str) -> Result<Duration, E> {
    let signed: jiff::SignedDuration = text.parse().map_err(E::custom)?;
    signed.try_into().map_err(E::custom)
}

pub(crate) fn serialize<S: Serializer>(time: &Duration, to: S) -> Result<S::Ok, S::Error> {
    to.collect_str(&format_args!("{time:?}"))
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Duration, D::Error> {
    parse_duration(&String::deserialize(from)?)
}
