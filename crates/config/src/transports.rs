//! The transports of this program other than MQTT, and the fields that they have in the file.

use std::sync::{Arc, OnceLock};

use bridge_transport_kit::{Description, SessionSettings, Transport, UrlScheme};

use crate::fields::{self, Field};

static TRANSPORTS: OnceLock<Vec<&'static dyn Transport>> = OnceLock::new();

/// A session of a transport other than MQTT.
#[derive(Debug, Clone)]
pub struct OtherSession {
    /// The transport.
    pub transport: &'static dyn Transport,
    /// The settings.
    pub settings: Arc<SessionSettings>,
}

impl PartialEq for OtherSession {
    /// The settings contain the scheme, which decides the transport.
    fn eq(&self, other: &Self) -> bool {
        self.settings == other.settings
    }
}

impl Eq for OtherSession {}

/// Says which transports this program has. Only the first call counts. Of two transports with the
/// same scheme, the first one is used.
pub fn use_transports(transports: Vec<&'static dyn Transport>) {
    TRANSPORTS.get_or_init(|| transports);
}

pub(crate) fn all() -> impl Iterator<Item = &'static dyn Transport> {
    TRANSPORTS.get().into_iter().flatten().copied()
}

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
    pub(crate) fn of(url: &str) -> Self {
        let name = url
            .split_once("://")
            .unwrap_or_default()
            .0
            .to_ascii_lowercase();
        let known = all().find_map(|transport| {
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
