//! MQTT as an entry of the registry: the fields of a session, and the rules between them.

mod binding;
mod brokers;
mod identity;
mod limits;
mod login;
mod url;
mod usage;

use std::num::NonZeroU16;
use std::time::Duration;

use bridge_config::types::{duration, or_off, size};
use bridge_config::{Cursor, Schema};
use bridge_core::{Envelope, Name, Topic, TopicFilter};
use bridge_mqtt::Protocol;
use bridge_net::credentials::CredentialStore;
use bridge_transport_kit::{
    BindingTarget, BridgeContext, ConfiguredSession, ConnectionSection, ReverseRoute, RouteContext,
    SessionSection, SourceUse, TransportProvider,
};
use schemars::JsonSchema;
use serde::Deserialize;

use self::binding::MqttBindingSection;
use self::brokers::BrokersSection;
pub(crate) use self::brokers::broker_key;
pub(crate) use self::identity::LIMITED_EXPIRY;
use self::identity::{IdentitySection, whole_seconds};
use self::login::LoginSection;
use self::usage::{CheckedSession, TakenNames};
use crate::config::{
    DeclaredWindow, DropCounterTopic, MqttLogin, Network, Oversized, Preset, QosUnavailable,
    RetainUnavailable, SessionConfig, SessionLimits, StatusTopic,
};

/// The transport for `mqtt://`, `mqtts://`, `ws://`, `wss://` and `mqtt+unix://`.
#[derive(Debug)]
pub struct Mqtt;

/// One client of a broker: how it connects, with which client ids and with which limits.
#[derive(Deserialize, JsonSchema)]
struct MqttSessionSection {
    #[serde(flatten)]
    brokers: BrokersSection,
    #[serde(flatten)]
    connection: ConnectionSection,
    #[serde(flatten)]
    identity: IdentitySection,
    #[serde(flatten)]
    login: LoginSection,
    /// A cloud service; its documented limits and settings fill the fields that are left out.
    preset: Option<Preset>,
    /// Limits that the broker enforces but does not announce.
    limits: SessionLimits,
    /// The version of MQTT.
    #[serde(with = "ProtocolVersion")]
    #[schemars(with = "ProtocolVersion", extend("default" = "5"))]
    protocol: Protocol,
    /// `true` tells an MQTT 3.1.1 broker that this client is a bridge; Mosquitto then keeps the
    /// retain flag of the messages that it sends, and does not send the session its own messages;
    /// the default is `true` for a session with two-way routes, and for a source whose routes only copy states.
    bridge_bit: Option<bool>,
    /// `true`: if a broker refuses the bridge bit, the session connects without it; the routes must
    /// form no loop without the bit. The default is `true` where the bit is only the default of a source.
    bridge_bit_fallback: bool,
    /// After this time without a packet, the bridge checks with a ping whether the broker still
    /// answers, and it waits as long for the answer; raise it for a line with long gaps, and above the
    /// time that the largest message needs; whole seconds.
    #[schemars(transform = duration("1s", "18h12m15s"), extend("default" = "30s"))]
    keep_alive: Duration,
    /// How long the broker may take to answer a message, once it has read it and has answered the
    /// older ones.
    #[schemars(transform = duration("100ms", "1h"), extend("default" = "20s"))]
    answer_timeout: Duration,
    /// How long the line may take for 16 KiB of a message; raise it for lines below 32 kbit/s.
    #[schemars(transform = duration("100ms", "1h"), extend("default" = "10s"))]
    write_timeout: Duration,
    /// How many published messages may be unanswered at a time; the broker may ask for less; the
    /// default is 1000, and 20 with `protocol: 3.1.1`, because that broker cannot ask for less.
    #[schemars(range(min = 1, max = 65_535))]
    max_in_flight: Option<NonZeroU16>,
    /// How many connections a destination has, each with its own client id, `max_in_flight` and
    /// `limits`; with more than one, only the messages of each topic keep their order; a change needs
    /// a restart.
    #[schemars(range(min = 1, max = 64), extend("default" = 1))]
    connections: u8,
    /// How many messages the broker may send before the bridge has acknowledged one; only for MQTT 5.
    #[schemars(range(min = 1, max = 65_535), extend("default" = 256))]
    receive_maximum: NonZeroU16,
    /// How much the broker sends without an acknowledgement, and without dropping a message; up to
    /// half of it may wait for a destination or for a common sync.
    source_window: DeclaredWindow,
    /// How long a received message may wait for a common sync; the default is `1s`, and `100ms` if the
    /// broker is on this machine and the destination is away. A shorter time wears a flash card
    /// more. A longer one loses more if the broker and the bridge lose their power together.
    #[schemars(transform = duration("0s", "1s"))]
    max_sync_delay: Option<Duration>,
    /// The topic on which the broker retains the number of messages that it has dropped, or `off`. Without a
    /// `preset`, the default is Mosquitto's `$SYS/broker/publish/messages/dropped`, if the broker allows it.
    #[schemars(transform = or_off)]
    drop_counter: Option<String>,
    /// The largest packet that the bridge accepts from the broker; the default is 1/32 of the memory budget,
    /// and at least `4 MiB`.
    #[schemars(transform = size("1 KiB", "255 MiB"))]
    max_packet_size: Option<u32>,
    /// What happens to a message from the broker that is larger than `max_packet_size`; only for
    /// MQTT 5.
    #[schemars(extend("default" = "report"))]
    on_too_large: Oversized,
    /// What happens to a message whose QoS the broker does not support; only for MQTT 5, or with
    /// `limits.max_qos`.
    #[schemars(extend("default" = "downgrade_to_1"))]
    on_qos_unavailable: QosUnavailable,
    /// What happens to a retained message if the broker does not support retained messages; only for
    /// MQTT 5.
    #[schemars(extend("default" = "refuse"))]
    on_retain_unavailable: RetainUnavailable,
    /// Whether the bridge sends retained messages again when this destination seems to have lost
    /// them; set `false` for a broker that keeps no session for a client that only publishes.
    #[schemars(extend("default" = true))]
    restore_retained: bool,
    /// How often this destination saves its retained messages, for Mosquitto its `autosave_interval`;
    /// if the bridge cannot read them back after a lost connection, one-way routes send the topics again that they
    /// wrote within this time. Without a `preset`, the default is `60s`.
    #[schemars(transform = duration("1s", "24h"))]
    save_interval: Option<Duration>,
    /// Publishes whether the session is connected: a retained message at each connect, and a last
    /// will for a lost connection.
    status: Option<StatusSection>,
    /// A retained message that is published when the connection ends, also if the bridge dies; unlike
    /// `status`, it has no birth message, so a route of events can publish to the same topic.
    will: Option<WillSection>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(remote = "Protocol")]
enum ProtocolVersion {
    /// MQTT 5.
    #[serde(rename = "5")]
    V5,
    /// MQTT 3.1.1, in which a broker cannot refuse a message.
    #[serde(rename = "3.1.1")]
    V311,
}

#[derive(Deserialize, JsonSchema)]
struct StatusSection {
    /// The topic of the status, for example bridges/plant-7/status.
    topic: String,
    /// The payload while the session is connected.
    #[schemars(length(min = 1, max = 65_535), extend("default" = "online"))]
    online: String,
    /// The payload after the connection has ended.
    #[schemars(length(min = 1, max = 65_535), extend("default" = "offline"))]
    offline: String,
}

#[derive(Deserialize, JsonSchema)]
struct WillSection {
    /// The topic of the will, for example bridge/uplink.
    topic: String,
    /// Its payload.
    #[schemars(length(min = 1, max = 65_535), extend("default" = "0"))]
    payload: String,
}

/// The fields that only MQTT 5 has, each with the reason.
const ONLY_V5: [(&str, &str); 5] = [
    (
        "on_too_large",
        "in MQTT 3.1.1 a client cannot tell the broker a limit, so the broker sends large messages",
    ),
    (
        "session_expiry",
        "in MQTT 3.1.1 the broker alone decides how long it keeps a session",
    ),
    (
        "receive_maximum",
        "in MQTT 3.1.1 the broker alone decides how many messages it sends before one is acknowledged",
    ),
    (
        "on_qos_unavailable",
        "in MQTT 3.1.1 a broker does not say which QoS it supports",
    ),
    (
        "on_retain_unavailable",
        "in MQTT 3.1.1 a broker does not say whether it supports retained messages",
    ),
];

impl TransportProvider for Mqtt {
    fn schemes(&self) -> Vec<&'static str> {
        vec!["mqtt", "mqtts", "ws", "wss", "mqtt+unix"]
    }

    fn session_schema(&self) -> Schema {
        Schema::of::<MqttSessionSection>()
    }

    fn binding_schema(&self) -> Schema {
        Schema::of::<MqttBindingSection>()
    }

    fn check_source(&self, source: &SourceUse<'_>) {
        // This is a protocol error (MQTT 5 §3.8.3.1).
        for item in source.shared().filter(|_| source.no_local) {
            item.error(
                "a shared subscription cannot use `no_local`",
                "remove `no_local`, or move this filter to another route",
            );
        }
    }

    fn read_binding(
        &self,
        section: &Cursor<'_>,
        route: &RouteContext<'_>,
        envelope: Envelope,
    ) -> Option<BindingTarget> {
        let fields = section.parse_part::<MqttBindingSection>()?;
        let target = fields.check(section, route, envelope)?;
        let bundles = target
            .envelope
            .parameter(bridge_core::bundle::TOPIC_PARAMETER);
        limits::check_binding(section, route, bundles.unwrap_or(&target.topic));
        if bundles.is_some() {
            limits::check_bundles(section);
        }
        Some(target)
    }

    fn has_no_local(&self) -> bool {
        true
    }

    fn reverse_binding(
        &self,
        section: &Cursor<'_>,
        route: &RouteContext<'_>,
        except: &[TopicFilter],
    ) -> Option<ReverseRoute> {
        binding::reverse(section, route.filters, except)
    }

    fn read_sessions(
        &'static self,
        sessions: &[&SessionSection<'_>],
        bridge: &BridgeContext<'_>,
    ) -> Vec<(Name, ConfiguredSession)> {
        let mut taken = TakenNames::default();
        let mut sources = sessions.iter().flat_map(|session| &session.sources);
        let is_group = sources.any(|source| source.shared().next().is_some());
        let read = |session: &&SessionSection<'_>| {
            let checked = read_session(session, bridge)?;
            checked.warn_of_replicas(session, bridge, is_group);
            Some((session.name.clone(), checked.check_use(session, &mut taken)))
        };
        sessions.iter().filter_map(read).collect()
    }
}

fn read_session(
    session: &SessionSection<'_>,
    bridge: &BridgeContext<'_>,
) -> Option<CheckedSession> {
    let section = &session.section;
    let mut fields: MqttSessionSection = section.parse_part()?;
    fields.protocol = limits::protocol(section, fields.preset, fields.protocol);
    let backoff = fields.connection.reconnect.check(section);
    let connect_timeout = fields.connection.connect_timeout;
    let brokers = fields.brokers.check(section, fields.connection);
    let identity = fields.identity.check(section, fields.preset);
    if section.has("status") && section.has("will") {
        section.key("will").error(
            "a connection has only one will, and `status` uses it",
            "remove one of them, or add a second session to this broker",
        );
    }
    let status = fields
        .status
        .map(|it| (it.topic, Some(it.online), it.offline));
    let status = status.or(fields.will.map(|it| (it.topic, None, it.payload)));
    let status = status.and_then(|status| check_status(section, status));
    let drop_counter = check_drop_counter(section, fields.drop_counter, fields.preset);
    whole_seconds(&section.at("keep_alive"), fields.keep_alive);
    let is_valid = section.at("protocol").is_valid();
    match is_valid.then_some(fields.protocol)? {
        Protocol::V5 => section.no_effect(
            "bridge_bit",
            "in MQTT 5 the bridge asks for the retain flag with each subscription",
        ),
        Protocol::V311 => {
            let knows_qos = fields.limits.max_qos.is_some() || fields.preset.is_some();
            for (name, why) in ONLY_V5 {
                if !(knows_qos && name == "on_qos_unavailable") {
                    section.no_effect(name, why);
                }
            }
        }
    }
    fields.login.check_alone(section);
    let identity = identity?;
    let largest = u32::try_from(bridge.memory.largest_message()).unwrap_or(u32::MAX);
    let is_v311 = fields.protocol == Protocol::V311;
    // A cloud service may punish a version that it does not know.
    let tries_bridge_bit =
        is_v311 && fields.bridge_bit.is_none() && fields.preset.is_none() && session.is_mirrored;
    let values_file = format!("{}.values", session.id);
    let mut config = SessionConfig {
        name: session.name.clone(),
        brokers: brokers?,
        network: Network::System,
        protocol: fields.protocol,
        client_id: identity.client_id,
        publisher_client_id: identity.publisher_client_id,
        connections: fields.connections,
        kind: identity.kind,
        login: MqttLogin::default(),
        credentials: CredentialStore::default(),
        keep_alive: fields.keep_alive,
        connect_timeout,
        answer_timeout: fields.answer_timeout,
        write_timeout: fields.write_timeout,
        backoff: backoff?,
        max_in_flight: fields
            .max_in_flight
            .unwrap_or(fields.protocol.default_window()),
        receive_maximum: fields.receive_maximum,
        source_window: fields.source_window,
        max_sync_delay: fields.max_sync_delay,
        drop_counter,
        max_packet_size: fields.max_packet_size.unwrap_or(largest),
        oversized: fields.on_too_large,
        bridge_bit: (fields.bridge_bit).unwrap_or(tries_bridge_bit || (session.two_way && is_v311)),
        bridge_bit_fallback: fields.bridge_bit_fallback || tries_bridge_bit,
        qos_unavailable: fields.on_qos_unavailable,
        retain_unavailable: fields.on_retain_unavailable,
        restore_retained: fields.restore_retained,
        // A cloud service keeps its data, and may punish a subscription that it does not know.
        repairs_retained: fields.restore_retained && fields.preset.is_none(),
        save_interval: fields.save_interval,
        exchanges: None,
        sends_qos_2: false,
        preset: fields.preset,
        limits: fields.limits,
        values_file: Some(bridge.data_dir.join("sessions").join(values_file)),
        status,
        is_substitute: false,
    };
    if config.bridge_bit_fallback && !config.bridge_bit {
        section.no_effect(
            "bridge_bit_fallback",
            "the session does not set the bridge bit",
        );
    }
    config.login = fields.login.check(section, &config);
    limits::apply_preset(section, &mut config);
    limits::check(session, &config);
    Some(CheckedSession {
        config,
        mode: identity.mode,
        suffix: identity.suffix,
        base_client_id: identity.base_client_id,
    })
}

/// A cloud service has no such counter, and may punish a subscription that it does not know.
fn check_drop_counter(
    section: &Cursor<'_>,
    written: Option<String>,
    preset: Option<Preset>,
) -> Option<DropCounterTopic> {
    let Some(text) = written else {
        let is_off = section.has("drop_counter");
        if is_off || preset.is_some() {
            return None;
        }
        return DropCounterTopic::usual();
    };
    let topic = Topic::parse(&text).map_err(|why| format!("this is not a topic: {why}"));
    Some(DropCounterTopic {
        topic: section.at("drop_counter").accept(topic, "")?,
        is_declared: true,
    })
}

/// Checks `status` or `will`.
fn check_status(
    session: &Cursor<'_>,
    (topic, online, offline): (String, Option<String>, String),
) -> Option<StatusTopic> {
    let field = session.at(status_field(session)).at("topic");
    let topic = Topic::parse(&topic).map_err(|why| format!("this is not a topic: {why}"));
    let topic = field.accept(topic, "")?;
    if !field.has_variable() && session.has("client_id_suffix") {
        field.warn(
                "every replica that shares this file publishes its status to the same topic",
                r#"add something that differs between replicas, as in "bridges/${HOSTNAME}/status" (with quotes)"#,
            );
    }
    Some(StatusTopic {
        topic,
        online,
        offline,
    })
}

/// The field of a session that has its will.
fn status_field(session: &Cursor<'_>) -> &'static str {
    if session.has("will") {
        "will"
    } else {
        "status"
    }
}
