//! Warnings: the configuration can be used, but it may not do what was meant.

use std::net::SocketAddr;
use std::num::NonZeroU16;

use bridge_transport::{PORTABLE_CLIENT_ID, Protocol, UnsupportedFeature};

use super::{Exposed, listed};

/// One warning.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Doubt {
    #[error("`{covered}` is already covered by `{by}` in this route")]
    Covered { covered: String, by: String },
    #[error("this filter has no effect: `except` excludes all of its topics")]
    Excepted,
    #[error("this filter has no effect: it matches no topic that the route takes")]
    ExceptsNothing,
    #[error("`*` is an ordinary character in MQTT, not a wildcard")]
    Star,
    #[error("this is the name of a {0}: a key that begins with `x-` is not ignored here")]
    Extension(&'static str),
    #[error("the filter begins or ends with a space")]
    SpaceInFilter,
    #[error("no route uses this session")]
    UnusedSession,
    #[error(
        "every certificate is accepted: anyone on the network path can pretend to be the broker"
    )]
    InsecureSkipVerify,
    #[error("the credentials cross the network unencrypted, to {0}")]
    PlaintextAllowed(Exposed),
    #[error("`{0}` is not encrypted, but others in this list are")]
    MixedEncryption(String),
    #[error("MQTT {protocol} does not support {}", listed(&unsaid.iter().map(|u| u.name).collect::<Vec<_>>()))]
    Unsaid {
        protocol: Protocol,
        /// The most serious ones first.
        unsaid: Vec<UnsupportedFeature>,
    },
    #[error(
        "a client id of {0} bytes: in MQTT 3.1.1 a broker does not have to accept more than {PORTABLE_CLIENT_ID}"
    )]
    LongClientId(usize),
    #[error(
        "up to {0} messages may be unanswered, and in MQTT 3.1.1 a broker cannot ask for less: by \
         default Mosquitto 2.0.11 accepts 20 with QoS 2, acknowledges further ones anyway, and \
         then loses messages"
    )]
    WideWindow(NonZeroU16),
    #[error("the admin token crosses the network unencrypted to reach {0}")]
    AdminInTheClear(SocketAddr),
    #[error("every replica that shares this file publishes its status to the same topic")]
    StatusShared,
    #[error("a client id with `{0}`: {meaning}", meaning = match *.0 {
        '/' => "in access rules that use the client id in a topic (`%c`), it adds levels",
        _ => "for such a client, Mosquitto and others ignore access rules that use the client id in a topic (`%c`)",
    })]
    TopicSignInClientId(char),
    #[error("a client id with {0:?}: in MQTT 3.1.1 a broker only has to accept letters and digits")]
    UnusualClientId(char),
    #[error("the hostname is `{0}`, which many machines have")]
    HostnameOfEveryone(String),
    #[error(
        "the operating system has no random numbers ({0}): the nonce is made of the wall clock, \
         the process id and the hostname"
    )]
    NonceMixed(String),
    #[error(
        "a shared subscription is for several replicas, but all replicas that share this file \
         would connect as `{0}`, and disconnect each other"
    )]
    SharedWithOneId(String),
    #[error(
        "`store.postgres` is for several replicas, but all that share this file would connect with \
         this client id, and disconnect each other"
    )]
    OneIdForReplicas,
    #[error(
        "without `admin`, the other replicas do not show this one, and it does not follow when a \
         binding is paused at another one"
    )]
    SharedWithoutAdmin,
    #[error(
        "only one replica at a time connects an exclusive session: a shared subscription has no effect there"
    )]
    SharedExclusive,
}

impl Doubt {
    /// Whether the session logs the same warning for each of its connections.
    pub(super) const fn is_told_by_its_session(&self) -> bool {
        matches!(
            self,
            Self::Unsaid { .. } | Self::LongClientId(_) | Self::InsecureSkipVerify
        )
    }

    /// Details, one sentence each.
    pub(super) fn notes(&self) -> Vec<String> {
        match self {
            Self::Unsaid { unsaid, .. } => {
                let note =
                    |unsaid: &UnsupportedFeature| format!("{}: {}", unsaid.name, unsaid.meaning);
                unsaid.iter().map(note).collect()
            }
            _ => Vec::new(),
        }
    }

    /// How to avoid the warning.
    pub(super) const fn remedy(&self) -> Option<&'static str> {
        Some(match self {
            Self::Covered { .. } => "remove the covered filter",
            Self::Excepted => "remove this filter, or the entry of `except`",
            Self::ExceptsNothing => "remove it, or correct its spelling",
            Self::Star => "write `+` for one level, or `#` at the end for all further levels",
            Self::Extension(_) => {
                "give it another name, or put shared values at the top level of the file"
            }
            Self::SpaceInFilter => "remove the space: in MQTT it is a part of the level",
            Self::UnusedSession => "remove it, or use it in a route",
            Self::InsecureSkipVerify => {
                "use `ca_file` instead, with the authority that issued the certificate of the broker"
            }
            Self::PlaintextAllowed(Exposed::Proxy(_)) => "if possible, use a proxy on this machine",
            Self::PlaintextAllowed(Exposed::Database(_)) => "if possible, remove `sslmode=disable`",
            Self::PlaintextAllowed(Exposed::Broker(_)) => "if possible, use `mqtts://` or `wss://`",
            Self::MixedEncryption(_) => {
                "encrypt this one as well: anyone who blocks the others can then read the messages"
            }
            Self::Unsaid { .. } => "use `protocol: 5` if the broker supports it",
            Self::LongClientId(_) => "choose a shorter one if the broker refuses it",
            Self::TopicSignInClientId(_) | Self::UnusualClientId(_) => {
                "use letters, digits, `-`, `_`, `.` and `:`"
            }
            Self::HostnameOfEveryone(_) => {
                "give each machine its own hostname, or use `client_id_suffix: nonce`"
            }
            Self::SharedWithOneId(_) => {
                "add `client_id_suffix: nonce` or `hostname`; if there is only one replica, remove \
                 `$share/<group>/`"
            }
            Self::SharedWithoutAdmin => "add the section `admin`",
            Self::OneIdForReplicas => "add `client_id_suffix: hostname` or `nonce`",
            Self::SharedExclusive => "remove `$share/<group>/`",
            Self::WideWindow(_) => "remove it, or raise the limit of the broker",
            Self::StatusShared => {
                r#"add something that differs between replicas, as in "bridges/${HOSTNAME}/status" (with quotes)"#
            }
            Self::AdminInTheClear(_) => {
                "add `tls`, or listen on 127.0.0.1 behind a proxy that encrypts"
            }
            Self::PlaintextAllowed(Exposed::Server(_)) => "use the scheme with TLS",
            Self::NonceMixed(_) => return None,
        })
    }
}
