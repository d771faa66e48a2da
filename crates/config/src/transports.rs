//! Which transport a URL means, and the fields that its sessions and bindings have in the file.

use bridge_transport_kit::{Description, Transport, UrlScheme};

use crate::fields::{self, Field};

/// The transports other than MQTT. Of two with the same scheme, the first one is used.
pub(crate) type Transports = [&'static dyn Transport];

/// Which protocol a URL means.
#[derive(Debug, Clone, Copy)]
pub(crate) enum UrlKind {
    /// MQTT, or a mistake that the checks of MQTT report.
    Mqtt,
    Other(&'static dyn Transport, &'static UrlScheme),
    /// This program was built without the cargo feature of this name.
    NotBuilt(&'static str),
}

impl UrlKind {
    pub(crate) fn of(url: &str, transports: &Transports) -> Self {
        let name = url
            .split_once("://")
            .unwrap_or_default()
            .0
            .to_ascii_lowercase();
        let known = transports.iter().find_map(|&transport| {
            let mut schemes = transport.description().schemes.iter();
            Some(Self::Other(
                transport,
                schemes.find(|scheme| scheme.name == name)?,
            ))
        });
        known.unwrap_or(match name.as_str() {
            "http" | "https" => Self::NotBuilt("http"),
            "kafka" | "kafkas" => Self::NotBuilt("kafka"),
            "redis" | "rediss" => Self::NotBuilt("redis"),
            _ => Self::Mqtt,
        })
    }
}

pub(crate) fn session_fields(description: &Description) -> Vec<&'static Field> {
    [&fields::OTHER_SESSION, description.session_fields].concat()
}

pub(crate) fn binding_fields(description: &Description) -> Vec<&'static Field> {
    let of_mqtt: [&Field; 5] = [
        &fields::TOPIC,
        &fields::STRIP_PREFIX,
        &fields::ADD_PREFIX,
        &fields::QOS,
        &fields::RETAIN,
    ];
    let common = fields::BINDING
        .fields
        .iter()
        .filter(|field| of_mqtt.iter().all(|mqtt| mqtt.name != field.name));
    [&description.target]
        .into_iter()
        .chain(description.binding_fields)
        .chain(common)
        .copied()
        .collect()
}
