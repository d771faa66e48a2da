//! The client ids of a session, and what the broker keeps for them (I15, I16).

use std::time::Duration;

use bridge_config::Cursor;
use bridge_config::types::duration;
use bridge_transport_kit::{Mode, Suffix};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::config::{Preset, SessionKind};

/// The longest text, MQTT 5 §1.5.4.
pub(super) const MAX_BYTES: usize = 65_535;
/// The default expiry where a session must not stay for ever: a replica may never return, and a cloud
/// service may refuse a longer one.
pub(crate) const LIMITED_EXPIRY: Duration = Duration::from_hours(7 * 24);

#[derive(Deserialize, JsonSchema)]
pub(super) struct IdentitySection {
    /// The client id; if the session has two connections, this is the one that reads.
    #[schemars(required, length(min = 1))]
    client_id: Option<String>,
    /// Gives a session that is both read from and written to a second connection, which writes with
    /// this client id. By default, one connection does both.
    #[schemars(length(min = 1))]
    publisher_client_id: Option<String>,
    /// What is added to the client ids, so that several replicas can share this file.
    client_id_suffix: Option<Suffix>,
    /// What the broker keeps while the bridge is disconnected; the default is `persistent`. With a
    /// `client_id_suffix` and without `assert_stable_client_identity`, a source has to name its mode, and a
    /// destination is `ephemeral`.
    session_mode: Option<Mode>,
    /// `true` confirms that the hostname of this replica never changes; a persistent session with
    /// `client_id_suffix: hostname` needs that.
    assert_stable_client_identity: bool,
    /// How long the broker keeps a persistent session while the bridge is disconnected; only for
    /// MQTT 5. By default the session does not expire; with a `preset` or a `client_id_suffix`, the
    /// default is `7d`.
    #[schemars(transform = duration("1s", "49000d"))]
    session_expiry: Option<Duration>,
}

/// The client ids of a session on this machine, and its mode.
pub(super) struct ClientIds {
    pub(super) client_id: String,
    pub(super) base_client_id: String,
    pub(super) publisher_client_id: Option<String>,
    pub(super) kind: SessionKind,
    pub(super) mode: Mode,
    pub(super) suffix: Option<Suffix>,
}

impl IdentitySection {
    pub(super) fn check(&self, section: &Cursor<'_>, preset: Option<Preset>) -> Option<ClientIds> {
        let decisive = [
            "client_id_suffix",
            "session_mode",
            "assert_stable_client_identity",
        ];
        if !decisive.iter().all(|name| section.at(name).is_valid()) {
            return None;
        }
        let suffix = self.client_id_suffix;
        let mode = self.session_mode.unwrap_or(match suffix {
            None => Mode::Persistent,
            Some(Suffix::Hostname) if self.assert_stable_client_identity => Mode::Persistent,
            Some(_) => Mode::Ephemeral,
        });
        self.check_combination(section, mode);
        let kind = if mode == Mode::Ephemeral {
            section.no_effect(
                "session_expiry",
                "the broker keeps nothing of an ephemeral session",
            );
            SessionKind::Ephemeral
        } else {
            let default = if preset.is_some() || suffix.is_some() {
                LIMITED_EXPIRY
            } else {
                SessionKind::NO_EXPIRY
            };
            let expiry = self.session_expiry.unwrap_or(default);
            whole_seconds(&section.at("session_expiry"), expiry);
            SessionKind::Persistent { expiry }
        };
        let behind = match suffix {
            None => String::new(),
            Some(suffix) => format!("-{}", resolve(&section.key("client_id_suffix"), suffix)?),
        };
        let base = self.client_id.as_ref()?;
        let client_id = format!("{base}{behind}");
        warn_of_topic_signs(&section.key("client_id"), &client_id);
        let publisher_client_id = self.publisher_client_id.as_ref().map(|written| {
            let key = section.key("publisher_client_id");
            if written == base {
                key.error(
                    format_args!(
                        "both connections of this session would have the client id `{base}`"
                    ),
                    "give `publisher_client_id` another value, or leave it out for one connection",
                );
            }
            let id = format!("{written}{behind}");
            warn_of_topic_signs(&key, &id);
            id
        });
        if publisher_client_id
            .iter()
            .chain([&client_id])
            .any(|id| id.len() > MAX_BYTES)
        {
            return section
                .key("client_id")
                .reject("a text has at most 65535 bytes in MQTT", "");
        }
        Some(ClientIds {
            base_client_id: base.clone(),
            client_id,
            publisher_client_id,
            kind,
            mode,
            suffix,
        })
    }

    /// Checks which suffix a mode allows.
    fn check_combination(&self, section: &Cursor<'_>, mode: Mode) {
        let (key, is_asserted) = (
            section.key("client_id_suffix"),
            self.assert_stable_client_identity,
        );
        match (mode, self.client_id_suffix) {
            (Mode::Exclusive, Some(_)) => key.error(
                "an exclusive session has the same client id in all replicas: it cannot have a suffix",
                "remove `client_id_suffix`",
            ),
            (Mode::Persistent, Some(Suffix::Nonce)) => key.error(
                "a persistent session needs a stable client id, but a nonce is new at each start",
                "if the hostname never changes, use `client_id_suffix: hostname` with `assert_stable_client_identity: true`; \
                 otherwise use `session_mode: exclusive` without a suffix",
            ),
            (Mode::Persistent, Some(Suffix::Hostname)) if !is_asserted => key.error(
                "a persistent session needs a stable client id, but a hostname may change",
                "add `assert_stable_client_identity: true` if the hostname never changes (as in a StatefulSet); \
                 otherwise use `session_mode: exclusive` without a suffix",
            ),
            // `false` is the default. It confirms nothing, and may be in the file.
            (_, None) if is_asserted => section.no_effect(
                "assert_stable_client_identity",
                "it confirms that the client_id_suffix is stable, and there is no client_id_suffix",
            ),
            (Mode::Ephemeral, Some(_)) if is_asserted => section.no_effect(
                "assert_stable_client_identity",
                "the broker keeps nothing of an ephemeral session, so its client id may change",
            ),
            _ => {}
        }
    }
}

/// The text of the suffix on this machine.
fn resolve(key: &Cursor<'_>, suffix: Suffix) -> Option<String> {
    if suffix == Suffix::Nonce {
        let nonce = key.host().nonce();
        if let Some(why) = nonce.mixed() {
            let message = format!(
                "the operating system has no random numbers ({why}): the nonce is made of the wall clock, \
                 the process id and the hostname"
            );
            key.warn(message, "");
        }
        return Some(nonce.digits().to_owned());
    }
    let name = key
        .host()
        .hostname()
        .map_err(|why| why.to_string())
        .and_then(|name| match name.chars().find(|c| c.is_control()) {
            Some(control) => Err(format!("it contains the control character {control:?}")),
            None if name.is_empty() => Err("it is empty".to_owned()),
            None => Ok(name),
        });
    let name = key.accept(
        name.map_err(|why| format!("the hostname cannot be used: {why}")),
        "give the machine a hostname, or write the complete client id without a suffix",
    )?;
    if name == "localhost" || name.starts_with("localhost.") {
        key.warn(
            format_args!("the hostname is `{name}`, which many machines have"),
            "give each machine its own hostname",
        );
    }
    Some(name)
}

/// Warns about characters in a client id for which some brokers grant nothing.
fn warn_of_topic_signs(key: &Cursor<'_>, client_id: &str) {
    let Some(sign) = client_id.chars().find(|c| matches!(c, '+' | '#' | '/')) else {
        return;
    };
    let meaning = match sign {
        '/' => "in access rules that use the client id in a topic (`%c`), it adds levels",
        _ => {
            "for such a client, Mosquitto and others ignore access rules that use the client id in a topic (`%c`)"
        }
    };
    key.warn(
        format_args!("a client id with `{sign}`: {meaning}"),
        "use letters, digits, `-`, `_`, `.` and `:`",
    );
}

/// Checks a duration that MQTT sends in whole seconds.
pub(super) fn whole_seconds(field: &Cursor<'_>, duration: Duration) {
    if duration.subsec_nanos() != 0 {
        field.error(
            "a fraction of a second is not possible here",
            "round it to whole seconds",
        );
    }
}
