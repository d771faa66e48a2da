//! Rules between sessions, and rules that depend on how the routes use a session.

use std::collections::BTreeMap;
use std::num::NonZeroU16;
use std::sync::Arc;

use bridge_config::{Cursor, Diagnostic, DiagnosticLevel, listed};
use bridge_core::{Name, QoS, TopicFilter};
use bridge_mqtt::{PORTABLE_CLIENT_ID, Protocol, UnsupportedFeature};
use bridge_transport_kit::{
    BridgeContext, ConfiguredSession, EchoCause, Identity, Mode, NoLocal, SessionSection, Suffix,
};

use super::brokers::broker_key;
use super::identity::MAX_BYTES;
use crate::config::{Preset, SessionConfig, SessionKind};
use crate::publish::pool::MAX_BUFFERED;

/// The largest number of filters that are compared with each other. This is only for a warning.
const MAX_COMPARED: usize = 1_000;

/// The lines with which each member of a group keeps its messages during a restart.
const DURABLE_MEMBER: &str = "`client_id_suffix: hostname`, `session_mode: persistent` and \
                              `assert_stable_client_identity: true`";

/// A session whose own fields are checked.
pub(super) struct CheckedSession {
    pub(super) config: SessionConfig,
    pub(super) mode: Mode,
    pub(super) suffix: Option<Suffix>,
    pub(super) base_client_id: String,
}

/// The client ids, logins and status topics of the sessions so far.
#[derive(Default)]
pub(super) struct TakenNames {
    client_ids: NameOwners,
    /// Only those of sources.
    logins: NameOwners,
    status_topics: NameOwners,
}

/// The first session with a name at a broker, by broker and name.
#[derive(Default)]
struct NameOwners(BTreeMap<(String, String), Name>);

impl NameOwners {
    /// Notes that `session` has `name` at all `brokers`. Returns the first other session that has
    /// it, with the broker.
    fn claim<'a>(
        &mut self,
        session: &Name,
        brokers: &'a [String],
        name: &str,
    ) -> Option<(Name, &'a str)> {
        let mut conflict = None;
        for broker in brokers {
            let owner = self.0.entry((broker.clone(), name.to_owned()));
            let owner = owner.or_insert_with(|| session.clone());
            if owner != session {
                conflict.get_or_insert((owner.clone(), broker.as_str()));
            }
        }
        conflict
    }
}

impl CheckedSession {
    pub(super) fn check_use(
        self,
        session: &SessionSection<'_>,
        taken: &mut TakenNames,
    ) -> ConfiguredSession {
        let (config, section, roles) = (&self.config, &session.section, session.roles());
        let servers: Vec<String> = config.brokers.iter().map(broker_key).collect();
        let publisher = config.second_client_id(roles);
        let further: Vec<_> = config.further_client_ids().collect();
        let written = [
            ("client_id", Some(&config.client_id)),
            ("publisher_client_id", publisher),
        ];
        let derived = further.iter().map(|id| ("connections", Some(id)));
        for (name, id) in written.into_iter().chain(derived) {
            let Some(id) = id else { continue };
            // The broker would disconnect one whenever the other one connects, for ever.
            if let Some((other, broker)) = taken.client_ids.claim(&config.name, &servers, id) {
                section.key(name).error(
                    format_args!("the session `{other}` already connects to {broker} with the client id `{id}`"),
                    "give each connection its own client id: of two connections with the same one, the broker closes the first",
                );
            }
            // One warning is enough for the further client ids, and the last one is the longest.
            let is_repeated = name == "connections" && Some(id) != further.last();
            if config.protocol == Protocol::V311 && !is_repeated {
                warn_of_unportable_id(&section.key(name), id);
            }
        }
        if let Some(login) = login(config).filter(|_| roles.source)
            && let Some((other, _)) = taken.logins.claim(&config.name, &servers, &login)
        {
            section.key("client_id").warn(
                format_args!(
                    "the source `{other}` has the same login at the same broker; most brokers allow this, but one that \
                     uses the login as the client id takes both for one session, and then messages can be lost"
                ),
                "at such a broker, give each session its own login; to change a client id there, keep one session, change its \
                 `client_id`, and list the old one in `removed`",
            );
        }
        if let Some(status) = &config.status
            && let Some((other, _)) =
                taken
                    .status_topics
                    .claim(&config.name, &servers, status.topic.as_str())
        {
            section.key(super::status_field(section)).error(
                format_args!("the session `{other}` already publishes its status to this topic, at the same broker"),
                "give each session its own topic",
            );
        }
        self.check_connections(session);
        self.warn_of_protocol(session);
        self.check_no_local(session);
        self.warn_of_overlaps(session);
        self.warn_of_copies(session);
        self.require_mode_of_source(session);
        let (no_local, echoes) = self.no_local(session);
        ConfiguredSession {
            no_local,
            echoes,
            identity: Some(Identity {
                mode: self.mode,
                suffix: self.suffix,
                base_client_id: self.base_client_id.clone(),
                client_id: config.client_id.clone(),
                publisher_client_id: publisher.cloned(),
            }),
            servers,
            default_window: default_window(config),
            session: Arc::new(self.config),
        }
    }

    /// Reports `connections` where several cannot work.
    fn check_connections(&self, session: &SessionSection<'_>) {
        let config = &self.config;
        let Some(longest_id) = config.further_client_ids().last() else {
            return;
        };
        let qos = session.published_qos.min(Some(config.limits.highest_qos()));
        let obstacle = if session.roles().source {
            Some((
                "a route reads from this session, but several connections can only publish",
                "remove `connections`, or read with another session",
            ))
        } else if config.protocol == Protocol::V311 && qos == Some(QoS::ExactlyOnce) {
            Some((
                "with QoS 2 on MQTT 3.1.1, a message that a crash has left unfinished on one connection could replace a newer one",
                "set `qos: 1` at the bindings, or use `protocol: 5`",
            ))
        } else if longest_id.len() > MAX_BYTES {
            Some((
                "the client ids of the further connections would have more than 65535 bytes",
                "choose a shorter `client_id`",
            ))
        } else {
            None
        };
        if let Some((why, remedy)) = config.needs_one_connection().or(obstacle) {
            session.section.key("connections").error(why, remedy);
        } else if config.protocol == Protocol::V311 {
            session.section.key("connections").warn(
                "on MQTT 3.1.1, a broker may acknowledge and then drop the messages of a client id that lacks the right to publish them",
                &format!("give the client ids up to `{longest_id}` the rights of `{}`; a rule with the client id in its topic, such as `%c` in Mosquitto, does not do that", config.client_id),
            );
        }
    }

    /// Warns about features that the protocol does not have, if the routes would use them.
    fn warn_of_protocol(&self, session: &SessionSection<'_>) {
        let (config, roles) = (&self.config, session.roles());
        let matters = |feature: &&UnsupportedFeature| {
            let is_used = match feature.name {
                "refusals" => session.published_qos > Some(QoS::AtMostOnce),
                "retain_as_published" => !config.bridge_bit,
                "no_local" => config.status.is_some() && !config.bridge_bit,
                "shared_subscriptions" => session
                    .sources
                    .iter()
                    .any(|source| source.shared().next().is_some()),
                "session_expiry" => config.kind != SessionKind::Ephemeral,
                _ => true,
            };
            is_used && ((feature.reading && roles.source) || (feature.writing && roles.destination))
        };
        let features = config
            .protocol
            .unsupported_features()
            .iter()
            .filter(matters);
        let (names, notes): (Vec<_>, Vec<_>) = features
            .map(|feature| {
                (
                    feature.name,
                    format!("{}: {}", feature.name, feature.meaning),
                )
            })
            .unzip();
        // IoT Hub leaves no choice, so there is nothing to correct.
        if !names.is_empty() && config.preset != Some(Preset::AzureIotHub) {
            let message = format!(
                "MQTT {} does not support {}",
                config.protocol,
                listed(&names)
            );
            let remedy = "use `protocol: 5` if the broker supports it";
            let warning = Diagnostic::new(DiagnosticLevel::SessionWarning, message, remedy);
            session
                .section
                .key("protocol")
                .report(warning.with_notes(notes));
        }
        let window = config.max_in_flight;
        if config.protocol == Protocol::V311
            && window > config.protocol.default_window()
            && session.published_qos == Some(QoS::ExactlyOnce)
        {
            session.section.key("max_in_flight").warn(
                format_args!(
                    "up to {window} messages may be unanswered, and in MQTT 3.1.1 a broker cannot ask for less: by \
                     default Mosquitto 2.0.11 accepts 20 with QoS 2, acknowledges further ones anyway, and \
                     then loses messages"
                ),
                "remove it, or raise the limit of the broker",
            );
        }
    }

    /// Whether the broker leaves out the messages of this session, and why echoes remain. A broker
    /// compares the client id of the publisher with that of the subscriber (MQTT 5 §3.8.3.1).
    fn no_local(&self, session: &SessionSection<'_>) -> (NoLocal, Option<EchoCause>) {
        let cause = |why, remedy| Some(EchoCause { why, remedy });
        if session.roles().destination && self.config.publisher_client_id.is_some() {
            let why = "the session publishes with its `publisher_client_id`, and a broker leaves \
                       out only the messages of the client id that reads";
            let remedy = "remove `publisher_client_id`, so that the session has one connection";
            return (NoLocal::Unavailable, cause(why, remedy));
        }
        let no_local = match self.config.protocol {
            Protocol::V5 => NoLocal::OnRequest,
            Protocol::V311 if self.config.bridge_bit => NoLocal::Always,
            Protocol::V311 => {
                let why = "MQTT 3.1.1 does not support No Local without the bridge bit";
                let remedy = "use `protocol: 5` or `bridge_bit: true`, if the broker supports one";
                return (NoLocal::Unavailable, cause(why, remedy));
            }
        };
        if self.config.bridge_bit_fallback && self.suffix.is_none() {
            let why = "with `bridge_bit_fallback`, a broker that refuses the bridge bit sends the session its own messages";
            let remedy = "remove `bridge_bit_fallback` if `check --connect` does not propose `bridge_bit: false`";
            return (no_local, cause(why, remedy));
        }
        let why = "with `client_id_suffix`, each replica receives what the other replicas publish";
        let remedy = "use `session_mode: exclusive` instead of `client_id_suffix`";
        (no_local, self.suffix.and(cause(why, remedy)))
    }

    /// Warns about filters that overlap on MQTT 3.1.1. A covered filter has no subscription of its
    /// own, so it brings no second copy.
    fn warn_of_overlaps(&self, session: &SessionSection<'_>) {
        if self.config.protocol != Protocol::V311 {
            return;
        }
        let all = session.sources.iter().flat_map(|source| &source.filters);
        let all: Vec<_> = all.take(MAX_COMPARED).collect();
        let covers =
            |a: &TopicFilter, b: &TopicFilter| a.share_group() == b.share_group() && a.covers(b);
        let mut subscribed: Vec<&TopicFilter> = Vec::new();
        for (filter, item) in &all {
            let is_covered = all
                .iter()
                .any(|(by, _)| covers(by, filter) && !covers(filter, by));
            if is_covered || subscribed.contains(&filter) {
                continue;
            }
            let common =
                |other: &&TopicFilter| Some((other.to_string(), other.intersection(filter)?));
            if let Some((other, common)) = subscribed.iter().find_map(common) {
                item.warn(
                    format_args!(
                        "`{filter}` and `{other}` both match `{common}`: the broker may send these messages twice, and in MQTT 3.1.1 the bridge cannot tell the copies apart"
                    ),
                    "use filters that do not overlap, or one filter that covers both, or `protocol: 5`",
                );
            }
            subscribed.push(filter);
        }
    }

    /// Reports `no_local` where it has no effect.
    fn check_no_local(&self, session: &SessionSection<'_>) {
        let why = if let (NoLocal::Unavailable, Some(cause)) = self.no_local(session) {
            cause.why
        } else if !session.roles().destination && self.config.status.is_none() {
            "nothing is published with the client id of this session: no binding uses it, and \
             it has no `status`"
        } else {
            return;
        };
        for source in session.sources.iter().filter(|source| source.no_local) {
            source.section.no_effect("no_local", why);
        }
    }

    /// A source whose client id may change has no safe default: an ephemeral session loses messages, and a
    /// persistent one is left behind with them. Until the file chooses, the session is ephemeral.
    fn require_mode_of_source(&self, session: &SessionSection<'_>) {
        let is_default = self.mode == Mode::Ephemeral && !session.section.has("session_mode");
        if is_default && session.roles().source {
            session.section.key("client_id_suffix").must_choose(
                "a source with a suffix has to name its `session_mode`: the broker keeps nothing for an ephemeral \
                 session, so it loses messages when a replica restarts",
                &format!(
                    "if the hostnames never change, write {DURABLE_MEMBER}; otherwise use `session_mode: exclusive` with a `lease`, \
                     instead of the suffix; to accept the loss, write `session_mode: ephemeral`"
                ),
            );
        }
    }

    /// Warns about the first filter of each route that brings every message to all replicas.
    fn warn_of_copies(&self, session: &SessionSection<'_>) {
        if self.suffix.is_none() {
            return;
        }
        // A shared subscription cannot have No Local (MQTT 5 §3.8.3.1).
        for source in session.sources.iter().filter(|source| !source.no_local) {
            // A filter such as `commands/${HOSTNAME}` differs between replicas.
            let mut filters = source
                .filters
                .iter()
                .filter(|(_, item)| !item.has_variable());
            if let Some((_, item)) = filters.find(|(filter, _)| filter.share_group().is_none()) {
                item.warn(
                    "with `client_id_suffix` and without `$share`, each replica receives and sends every message of this filter",
                    "write `$share/<group>/` before the filter, or use `session_mode: exclusive` instead of the suffix; if each \
                     replica needs every message, and its hostname never changes, write `${HOSTNAME}` in `client_id` instead of the suffix, and export that variable",
                );
            }
        }
    }

    /// Warns about shared subscriptions and a shared store if all replicas have the same client id.
    /// `is_group` says whether any session of the file has a shared subscription.
    pub(super) fn warn_of_replicas(
        &self,
        session: &SessionSection<'_>,
        bridge: &BridgeContext<'_>,
        is_group: bool,
    ) {
        // A client id such as `plant-${POD_NAME}` differs between replicas.
        let differs = self.suffix.is_some() || session.section.at("client_id").has_variable();
        let shared: Vec<_> = session
            .sources
            .iter()
            .filter_map(|source| source.shared().next())
            .collect();
        if self.mode == Mode::Exclusive && session.two_way && !bridge.has_shared_store {
            session.section.key("session_mode").warn(
                "the replicas of this pair do not share their records of retained messages, so after a failover \
                 an old retained message can come back on the two-way route",
                "set `store.postgres`; this does not matter if the topics of the route have no retained messages",
            );
        }
        for item in &shared {
            if self.mode == Mode::Exclusive {
                item.warn(
                    "only one replica at a time connects an exclusive session: a shared subscription has no effect there",
                    "remove `$share/<group>/`",
                );
            } else if !differs {
                item.warn(
                    format_args!(
                        "a shared subscription is for several replicas, but all replicas that share this file \
                         would connect as `{}`, and disconnect each other",
                        self.config.client_id
                    ),
                    &format!(
                        "write {DURABLE_MEMBER} in the session, and give each replica a hostname that never changes; \
                         if there is only one replica, remove `$share/<group>/`"
                    ),
                );
            }
        }
        if (bridge.has_shared_store || is_group)
            && shared.is_empty()
            && self.mode != Mode::Exclusive
            && !differs
        {
            let remedy = if session.sources.is_empty() {
                "add `client_id_suffix: hostname` or `nonce`".to_owned()
            } else {
                format!(
                    "add `session_mode: exclusive`; or use `$share` filters, and write {DURABLE_MEMBER}"
                )
            };
            let cause = if bridge.has_shared_store {
                "`store.postgres`"
            } else {
                "`$share`"
            };
            session.section.key("client_id").warn(
                format_args!("{cause} is for several replicas, but all that share this file would connect with \
                 this client id, and disconnect each other"),
                &remedy,
            );
        }
    }
}

/// The default `max_in_flight` of a binding. It has to fill the windows and the buffers of all connections.
fn default_window(config: &SessionConfig) -> NonZeroU16 {
    match NonZeroU16::new(config.connections.into()) {
        None | Some(NonZeroU16::MIN) => config.max_in_flight,
        Some(count) => (config.max_in_flight.saturating_add(MAX_BUFFERED)).saturating_mul(count),
    }
}

/// The user name, or else the file of the client certificate.
fn login(config: &SessionConfig) -> Option<String> {
    let username = config.login.username.clone();
    username.or_else(|| {
        let mut brokers = config.brokers.iter();
        let client = brokers.find_map(|broker| broker.tls.as_ref()?.client.as_ref())?;
        Some(client.certificate.display().to_string())
    })
}

/// In MQTT 3.1.1 a broker only has to accept 23 letters and digits (§3.1.3.1). No broker is known
/// that refuses `-`, `_`, `.` and `:`. `+`, `#` and `/` are reported for every protocol.
fn warn_of_unportable_id(key: &Cursor<'_>, id: &str) {
    if id.len() > PORTABLE_CLIENT_ID {
        key.report(Diagnostic::new(
            DiagnosticLevel::SessionWarning,
            format_args!(
                "a client id of {} bytes: in MQTT 3.1.1 a broker does not have to accept more than {PORTABLE_CLIENT_ID}",
                id.len()
            ),
            "choose a shorter one if the broker refuses it",
        ));
    }
    if let Some(sign) = id
        .chars()
        .find(|c| !c.is_ascii_alphanumeric() && !"-_.:+#/".contains(*c))
    {
        key.warn(
            format_args!("a client id with {sign:?}: in MQTT 3.1.1 a broker only has to accept letters and digits"),
            "use letters, digits, `-`, `_`, `.` and `:`",
        );
    }
}
