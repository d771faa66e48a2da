//! Fills a session with the values of its preset, and reports what its limits or its cloud service
//! do not allow.

use std::collections::BTreeSet;
use std::time::Duration;

use bridge_config::Cursor;
use bridge_core::Template;
use bridge_core::quantity::show_duration;
use bridge_mqtt::Protocol;
use bridge_transport_kit::{RouteContext, SessionSection};

use crate::config::{
    BrokerAddress, Endpoint, Preset, QosUnavailable, RetainUnavailable, SessionConfig, SessionKind,
};

/// AWS IoT Core takes MQTT with a client certificate on port 443 only with this ALPN protocol.
const AWS_ALPN: &str = "x-amzn-mqtt-ca";
/// The longest session expiry that a namespace of Event Grid can have.
const EVENT_GRID_EXPIRY: Duration = Duration::from_secs(8 * 60 * 60);
/// The topics of IoT Hub for twins and direct methods begin with this.
const IOT_HUB_SYSTEM: &str = "$iothub/";

/// The protocol of a session: `written`, unless the file has none and the preset needs another.
pub(super) fn protocol(
    section: &Cursor<'_>,
    preset: Option<Preset>,
    written: Protocol,
) -> Protocol {
    match preset {
        Some(Preset::AzureIotHub) if !section.has("protocol") => Protocol::V311,
        _ => written,
    }
}

/// Gives the fields that the file leaves out the values of the preset.
pub(super) fn apply_preset(section: &Cursor<'_>, config: &mut SessionConfig) {
    let Some(preset) = config.preset else { return };
    config.limits = config.limits.or(preset.limits());
    if let Some(most) = preset.max_in_flight()
        && !section.has("max_in_flight")
    {
        config.max_in_flight = config.max_in_flight.min(most);
    }
    if !section.has("on_qos_unavailable") {
        config.qos_unavailable = QosUnavailable::Downgrade;
    }
    match preset {
        Preset::AwsIot if !section.at("tls").has("alpn") => {
            let brokers = &mut config.brokers;
            for endpoint in std::iter::once(&mut brokers.first).chain(&mut brokers.rest) {
                if matches!(&endpoint.place, BrokerAddress::Tcp(address) if address.port == 443)
                    && endpoint.websocket.is_none()
                    && let Some(tls) = &mut endpoint.tls
                    && section.at("tls").has("certificate_file")
                {
                    tls.alpn = vec![AWS_ALPN.to_owned()];
                }
            }
        }
        Preset::AzureEventGrid => {
            if !section.has("on_retain_unavailable") {
                config.retain_unavailable = RetainUnavailable::Strip;
            }
            if let SessionKind::Persistent { expiry } = &mut config.kind
                && !section.has("session_expiry")
            {
                *expiry = EVENT_GRID_EXPIRY;
            }
        }
        _ => {}
    }
}

/// Reports what cannot work within the limits of the session, or with its cloud service.
pub(super) fn check(session: &SessionSection<'_>, config: &SessionConfig) {
    check_filter_count(session, config);
    let (section, Some(preset)) = (&session.section, config.preset) else {
        return;
    };
    if let Some((min, max)) = preset.keep_alive()
        && !(min..=max).contains(&config.keep_alive.as_secs())
    {
        let [min, max] = [min, max].map(|seconds| show_duration(Duration::from_secs(seconds)));
        section.at("keep_alive").warn(
            format_args!("{preset} supports a keep-alive from {min} to {max}"),
            "choose a value in this range, or remove it",
        );
    }
    if let Some(most) = preset.max_in_flight()
        && config.max_in_flight > most
    {
        section.at("max_in_flight").warn(
            format_args!("{preset} allows {most} unanswered messages"),
            "remove it",
        );
    }
    if preset != Preset::Thingsboard && config.brokers.iter().any(is_remote_without_tls) {
        section.at("url").warn(
            format_args!("{preset} accepts only connections with TLS"),
            "use mqtts:// or wss://",
        );
    }
    let roles = session.roles();
    if matches!(preset, Preset::AzureIotHub | Preset::Thingsboard)
        && roles.source
        && roles.destination
        && section.has("publisher_client_id")
    {
        section.key("publisher_client_id").error(
            format_args!(
                "{preset} allows one connection for each device, and closes the other one"
            ),
            "remove it: one connection carries both directions",
        );
    }
    if preset == Preset::AzureEventGrid
        && roles.source
        && config.kind != SessionKind::Ephemeral
        && !section.has("session_expiry")
        && !section.has("session_mode")
    {
        section.key("preset").must_choose(
            "azure-event-grid deletes the session of an absent client after 100 messages or 1 MB, so this source can lose messages during a restart",
            "read these messages from another broker; to accept the loss, write `session_mode: persistent`",
        );
    }
    if preset == Preset::AzureIotHub {
        check_iot_hub(session, config);
    }
}

/// Reports the first filter that exceeds `limits.max_filters`.
fn check_filter_count(session: &SessionSection<'_>, config: &SessionConfig) {
    let Some(most) = config.limits.max_filters else {
        return;
    };
    let mut seen = BTreeSet::new();
    let filters = session.sources.iter().flat_map(|source| &source.filters);
    let distinct: Vec<_> = filters
        .filter(|(filter, _)| seen.insert(filter.as_str()))
        .collect();
    if let Some((_, item)) = distinct.get(most) {
        item.error(
            format_args!(
                "the routes of the session `{}` have {} topic filters, but its `limits.max_filters` is {most}",
                config.name,
                distinct.len()
            ),
            "combine filters with wildcards, or move routes to another session",
        );
    }
}

/// A broker on this machine may be a tunnel that adds TLS.
fn is_remote_without_tls(endpoint: &Endpoint) -> bool {
    let BrokerAddress::Tcp(address) = &endpoint.place else {
        return false;
    };
    let ip = address.host.parse::<std::net::IpAddr>();
    endpoint.tls.is_none() && address.host != "localhost" && !ip.is_ok_and(|ip| ip.is_loopback())
}

/// IoT Hub is no general broker: it has fixed topics for each device.
fn check_iot_hub(session: &SessionSection<'_>, config: &SessionConfig) {
    let section = &session.section;
    if config.protocol != Protocol::V311 {
        section
            .at("protocol")
            .error("azure-iot-hub supports only MQTT 3.1.1", "remove it");
    }
    if section.has("client_id_suffix") {
        section.key("client_id_suffix").error(
            "azure-iot-hub accepts only the id of the device as client id",
            "remove it; for several replicas use `session_mode: exclusive`",
        );
    }
    let (own, events) = iot_hub_topics(&config.client_id);
    for (filter, item) in session.sources.iter().flat_map(|source| &source.filters) {
        if !filter.as_str().starts_with(&own) && !filter.as_str().starts_with(IOT_HUB_SYSTEM) {
            item.error(
                "azure-iot-hub allows only the topic filters of the device",
                "use `devices/<client_id>/messages/devicebound/#`, or a filter below `$iothub/`",
            );
        }
    }
    if let Some(status) = &config.status
        && !status.topic.as_str().starts_with(&events)
    {
        section.at(super::status_field(section)).at("topic").error(
            "azure-iot-hub accepts a last will only on the telemetry topic of the device",
            "begin the topic with `devices/<client_id>/messages/events/`",
        );
    }
}

/// The section of the session to which a binding publishes.
fn session_of<'a>(binding: &Cursor<'a>) -> Cursor<'a> {
    let sessions = binding.root().at("sessions");
    sessions.at(&binding.at("session").peek())
}

/// Whether a binding publishes to a service that takes all telemetry on one topic.
pub(super) fn has_fixed_topics(binding: &Cursor<'_>) -> bool {
    let written = session_of(binding).at("preset").peek();
    let fixed = [Preset::AzureIotHub, Preset::Thingsboard];
    fixed.iter().any(|preset| preset.to_string() == written)
}

/// Warns if a binding publishes to IoT Hub on topics that it does not have.
pub(super) fn check_binding(binding: &Cursor<'_>, route: &RouteContext<'_>, topic: &Template) {
    let session = session_of(binding);
    if session.at("preset").peek() != Preset::AzureIotHub.to_string() {
        return;
    }
    let (_, events) = iot_hub_topics(&session.at("client_id").peek());
    let filters = route.filters.iter();
    let mut examples = filters.filter_map(|filter| route.example(topic, filter));
    if examples.any(|example| {
        !example.as_str().starts_with(&events) && !example.as_str().starts_with(IOT_HUB_SYSTEM)
    }) {
        binding.key("session").warn(
            "this binding can publish to topics that azure-iot-hub does not have",
            "set `topic` to `devices/<client_id>/messages/events/`",
        );
    }
}

/// Lets the file choose the limit for bundles to a broker that cannot announce its largest message. Each preset declares that size.
pub(super) fn check_bundles(binding: &Cursor<'_>) {
    let session = session_of(binding);
    if session.at("protocol").peek() == Protocol::V311.to_string()
        && !session.has("preset")
        && !session.at("limits").has("max_message_size")
    {
        binding.key("batch").must_choose(
            "on MQTT 3.1.1, a broker cannot announce its size limit, and Mosquitto acknowledges and then drops a bundle above its `message_size_limit`",
            "set `limits.max_message_size` of the session to the limit of the broker, or to 4 MiB if it has none; or use `protocol: 5`",
        );
    }
}

/// How all topics of a device begin, and how its telemetry topics begin. The client id of a module
/// is `<device>/<module>`.
fn iot_hub_topics(client_id: &str) -> (String, String) {
    let own = format!("devices/{}/", client_id.replacen('/', "/modules/", 1));
    let events = format!("{own}messages/events/");
    (own, events)
}
