//! Everything that can be wrong with a configuration: what it is, and what would be right.

mod doubt;
mod reach;

use bridge_core::{InvalidBackoff, InvalidFilter, InvalidName, InvalidTopic, TemplateProblem};

use bridge_core::quantity::show_size;
use bridge_dlq_admin::InvalidToken;
pub(crate) use doubt::Doubt;
pub(crate) use reach::{Exposed, HeaderProblem, UrlProblem};

use bridge_lease::{InvalidLeaseSettings, InvalidOwner};
use bridge_postgres::InvalidPostgresUrl;

use super::source::MAX_BYTES;

/// One problem of a configuration: an error, or a warning (see [`Problem::is_warning`]).
///
/// A message never contains a secret. It contains the value of a variable only if this is a name, a
/// client id or a topic.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Problem {
    // The file.
    #[error("the file cannot be read: {0}")]
    CannotRead(String),
    #[error("this is a directory, not a file")]
    Directory,
    #[error("the file is larger than {}", show_size(MAX_BYTES))]
    TooLarge,
    #[error("the file is not valid UTF-8")]
    NotUtf8,
    #[error("the file is empty")]
    Empty,
    // Transports other than MQTT.
    #[error("{}", .0.problem)]
    Transport(bridge_transport_kit::Mistake),
    #[error("this program was built without the transport for this URL")]
    NotBuilt(&'static str),
    // YAML.
    #[error("this is not valid YAML: {0}")]
    Syntax(String),
    #[error("this line is indented by {spaces} space{}, and the others by steps of {step}", if *spaces == 1 { "" } else { "s" })]
    Indentation { spaces: usize, step: usize },
    #[error("this line is indented more than line {line}, which already has a value")]
    TooDeep { line: usize },
    #[error("this line is indented with a tab")]
    TabIndent,
    #[error("this line has no `:` after its name")]
    NoColon,
    #[error("`{field}` is a field of a {what}, but the name of a {what} belongs here")]
    FieldAsName {
        field: &'static str,
        what: &'static str,
    },
    #[error("a second document begins here")]
    ManyDocuments,
    #[error("the aliases in this file expand to too much data")]
    TooManyNodes,
    #[error("this alias refers to a value that contains it")]
    AliasOfItself,
    #[error("tags are not supported")]
    Tag,
    #[error("a key must be text, not a list or a map")]
    KeyNotText,
    #[error("`<<` takes a map, or a list of maps")]
    MergeKey,
    #[error("the key `{key}` appears twice: it is already on line {first_line}")]
    DuplicateKey { key: String, first_line: usize },
    #[error("a value that begins with `{}` needs quotes", .0.chars().next().unwrap_or('{'))]
    NeedsQuotes(String),
    // Variables.
    #[error("the environment variable `{0}` is not set")]
    VariableUnset(String),
    #[error("the environment variable `{0}` is not valid UTF-8")]
    VariableNotUtf8(String),
    #[error("`${{` without a closing `}}`")]
    VariableUnclosed,
    #[error("this is not the name of a variable")]
    VariableName,
    // Fields.
    #[error("unknown field `{name}`")]
    UnknownField {
        name: String,
        nearest: Option<&'static str>,
        /// Where the field belongs.
        home: Option<String>,
        known: Vec<&'static str>,
    },
    #[error("the field `{0}` is missing")]
    MissingField(&'static str, &'static str),
    #[error("expected {expected}, found {found}")]
    WrongType {
        expected: &'static str,
        found: String,
        remedy: Option<String>,
    },
    #[error("YAML tools read `{0}` in different ways")]
    Ambiguous(String),
    #[error("{what} needs a unit, `{found}` has none")]
    BareNumber {
        what: &'static str,
        found: String,
        example: String,
    },
    #[error("{found} is not {what}")]
    BadQuantity {
        what: &'static str,
        found: String,
        example: &'static str,
    },
    #[error("{found} is out of range")]
    OutOfRange {
        found: String,
        min: String,
        max: String,
    },
    #[error("a fraction of a second is not possible here")]
    WholeSeconds,
    #[error("{found} is not a possible value")]
    NotOneOf {
        found: String,
        nearest: Option<&'static str>,
        possible: Vec<&'static str>,
    },
    #[error("at least one {0} is needed here")]
    NothingIn(&'static str),
    #[error("this text continues on the next line")]
    ManyLines,
    #[error("this contains the control character {0:?}")]
    ControlCharacter(char),
    #[error("this must not be empty")]
    EmptyText,
    #[error("a text has at most 65535 bytes in MQTT")]
    TooLongForMqtt,
    #[error("`{0}` is not a name: {1}")]
    Name(String, InvalidName),
    #[error("{0}")]
    NoName(InvalidName),
    // Sessions.
    #[error("there is no session `{name}`")]
    NoSuchSession {
        name: String,
        nearest: Option<String>,
        known: Vec<String>,
    },
    #[error("{0}")]
    Url(UrlProblem),
    #[error("{0}")]
    Backoff(InvalidBackoff),
    #[error("the session `{other}` already connects to {address} with the client id `{id}`")]
    ClientIdTaken {
        id: String,
        other: String,
        address: String,
    },
    #[error("both connections of this session would have the client id `{0}`")]
    ClientIdsEqual(String),
    #[error("the hostname cannot be used: {0}")]
    Hostname(String),
    #[error("an exclusive session needs a lease, but there is no section `lease`")]
    ExclusiveNeedsLease,
    #[error("an exclusive session has the same client id in all replicas: it cannot have a suffix")]
    ExclusiveSuffix,
    #[error("a persistent session needs a stable client id, but a nonce is new at each start")]
    PersistentNonce,
    #[error("a persistent session needs a stable client id, but a hostname may change")]
    PersistentHostname,
    #[error("the credentials would cross the network unencrypted, to {0}")]
    PlaintextCredentials(Exposed),
    #[error("`password` and `password_file` are both set")]
    TwoPasswords,
    #[error("there is a password, but no `username`")]
    PasswordWithoutUsername,
    #[error("the file `{path}` cannot be read: {error}")]
    UnreadableFile { path: String, error: String },
    #[error("the file `{path}` {what}")]
    File { path: String, what: String },
    #[error("`{0}` is in this list twice")]
    BrokerTwice(String),
    #[error("`{field}` has no effect here: it needs {needed}")]
    NoUrlFor {
        field: &'static str,
        needed: &'static str,
    },
    #[error("`{0}` is set, but `{1}` is missing")]
    HalfPair(&'static str, &'static str),
    #[error("this key does not belong to the certificate of `certificate_file`")]
    KeyOfAnother,
    #[error("`{0}` is not a name that a certificate can contain")]
    ServerName(String),
    #[error("an ALPN protocol has 1 to 255 bytes")]
    Alpn,
    #[error("{0}")]
    Header(HeaderProblem),
    #[error("a user name for a proxy must not contain a colon")]
    ColonInUsername,
    #[error("this is not a topic: {0}")]
    StatusTopic(InvalidTopic),
    #[error("the session `{0}` already publishes its status to this topic, at the same broker")]
    StatusTaken(String),
    #[error("`{field}` has no effect here: {why}")]
    NoEffect {
        field: &'static str,
        why: &'static str,
    },
    // Routes.
    #[error("{0}")]
    Filter(InvalidFilter),
    #[error("a shared subscription cannot use `no_local`")]
    NoLocalShared,
    #[error("{0}")]
    Template(TemplateProblem),
    #[error(
        "this never makes a topic from the topics of `{filter}`: they have too few levels, or nothing is left"
    )]
    NeverATopic { filter: String },
    #[error("`topic` and `{0}` cannot be used together")]
    TopicAndPrefix(&'static str),
    #[error("a prefix consists of whole levels: it must end with `/`")]
    PrefixNotWholeLevels,
    #[error("a prefix must not contain the wildcard `{0}`")]
    PrefixWildcard(char),
    #[error(
        "the filter `{filter}` of this route also matches topics that do not begin with `{prefix}`"
    )]
    PrefixNotInFilter { filter: String, prefix: String },
    #[error("messages would go round in a loop: {0}")]
    Loop(String),
    #[error("`{0}` is not an address to listen on")]
    Listen(String),
    #[error("`token` and `token_file` are both set")]
    TwoTokens,
    #[error("the admin API needs a token")]
    NoToken,
    #[error("{0}")]
    Token(InvalidToken),
    #[error("`{0}` is a file, not a folder")]
    NotAFolder(String),
    // The lease.
    #[error("`{0}` is a folder, not a file")]
    NotAFile(String),
    #[error("{0}")]
    Instance(InvalidOwner),
    #[error("the name of this replica is not known: {0}")]
    InstanceUnknown(String),
    #[error("{0}")]
    DatabaseUrl(InvalidPostgresUrl),
    #[error("{0}")]
    Lease(InvalidLeaseSettings),
    #[error("`except` cannot contain a shared subscription")]
    ExceptShared,
    #[error("{0}")]
    Doubt(Doubt),
}

impl Problem {
    /// The problem of an invalid name. `shown` is the name in the file.
    pub(crate) fn name(shown: &str, error: InvalidName) -> Self {
        if shown.is_empty() {
            Self::NoName(error)
        } else {
            Self::Name(shown.to_owned(), error)
        }
    }

    /// Whether this is a warning: the configuration can still be used.
    pub(crate) const fn is_warning(&self) -> bool {
        matches!(self, Self::Doubt(_))
            || matches!(self, Self::Transport(mistake) if mistake.is_warning)
    }

    /// Whether the session logs the same warning for each of its connections.
    pub(crate) const fn is_told_by_its_session(&self) -> bool {
        matches!(self, Self::Doubt(doubt) if doubt.is_told_by_its_session())
    }

    /// Details, one sentence each.
    pub(crate) fn notes(&self) -> Vec<String> {
        match self {
            Self::Doubt(doubt) => doubt.notes(),
            _ => Vec::new(),
        }
    }

    /// How to solve the problem.
    pub(crate) fn remedy(&self) -> Option<String> {
        let text = match self {
            Self::CannotRead(_) => "name another file, as an argument or in BRIDGE_CONFIG",
            Self::Transport(mistake) => &mistake.remedy,
            Self::NotBuilt(feature) => {
                return Some(format!(
                    "build it with `cargo install --path crates/bridge --features {feature}`"
                ));
            }
            Self::Directory => "name the file in it, for example `bridge.yaml`",
            Self::NotUtf8 => "save it as UTF-8",
            Self::Empty => "begin with config/minimal.yaml, or see `mqtt-bridge schema`",
            Self::TabIndent => "indent with spaces: YAML allows no tabs there",
            Self::Syntax(info) if info.contains("mapping values") => {
                "a value that contains `: ` needs quotes; or this line is indented wrongly"
            }
            Self::Indentation { .. } => "indent it like the lines that belong to the same section",
            Self::NoColon => "add it; or indent the next line like this one",
            Self::TooDeep { .. } => "indent both lines alike if they belong to the same section",
            Self::FieldAsName { what, .. } => {
                return Some(format!(
                    "indent it further, like the other fields of the {what}"
                ));
            }
            Self::NeedsQuotes(value) => return Some(format!("write \"{value}\"")),
            Self::ManyDocuments => "keep one document per file: remove what follows `---`",
            Self::TooManyNodes => "write the values instead of the aliases",
            Self::Tag => "remove the tag, which begins with `!`",
            Self::MergeKey => "write an alias, as in `<<: *defaults`",
            Self::DuplicateKey { .. } => "remove one of the two",
            Self::VariableUnset(name) => {
                return Some(format!(
                    "set it, or give a default: `${{{name}:-…}}`; `$${{` is the text `${{`"
                ));
            }
            Self::VariableUnclosed | Self::VariableName => {
                "write `${NAME}` or `${NAME:-default}`; `$${` is the text `${`"
            }
            Self::UnknownField {
                nearest,
                home,
                known,
                ..
            } => {
                return Some(match (home, nearest) {
                    (Some(home), _) => home.clone(),
                    (None, Some(nearest)) => format!("did you mean `{nearest}`?"),
                    (None, None) => format!("the possible fields are {}", listed(known)),
                });
            }
            Self::MissingField(name, doc) => return Some(format!("add `{name}`: {doc}")),
            Self::WrongType { remedy, .. } => return remedy.clone(),
            Self::Ambiguous(text) => {
                return Some(format!("put it in quotes if it is text: \"{text}\""));
            }
            Self::BareNumber { example, .. } => return Some(format!("write `{example}`")),
            Self::BadQuantity { example, .. } => {
                return Some(format!("write it like {example}"));
            }
            Self::OutOfRange { min, max, .. } => {
                return Some(format!("choose from {min} to {max}"));
            }
            Self::ManyLines => "write it on one line; a quote may be missing at its end",
            Self::ControlCharacter(_) => {
                "remove it; the value of a variable may end with a newline"
            }
            Self::WholeSeconds => "round it to whole seconds",
            Self::NotOneOf {
                nearest, possible, ..
            } => {
                return Some(match nearest {
                    Some(nearest) => format!("did you mean `{nearest}`?"),
                    None => format!("choose one of {}", listed(possible)),
                });
            }
            Self::NoSuchSession { nearest, known, .. } => {
                return Some(match nearest {
                    Some(nearest) => format!("did you mean `{nearest}`?"),
                    None if known.is_empty() => "add it under `sessions`".to_owned(),
                    None => format!(
                        "the sessions are {}; or add it under `sessions`",
                        listed(known)
                    ),
                });
            }
            Self::Url(problem) => return Some(problem.remedy()),
            Self::ClientIdTaken { .. } => {
                "give each connection its own client id: of two connections with the same one, the broker closes the first"
            }
            Self::ClientIdsEqual(_) => "give `publisher_client_id` another value, or leave it out",
            Self::Hostname(_) => "use another `client_id_suffix`, or write the complete client id",
            Self::ExclusiveNeedsLease => {
                "add the section `lease`, as in `lease: { store: file, path: /var/lib/shared/bridge.lease }`; \
                 or use `persistent`, and run only one replica"
            }
            Self::NotAFile(_) => "name a file in it, for example `bridge.lease`",
            Self::InstanceUnknown(_) => "set `bridge.instance_id`",
            Self::ExclusiveSuffix => "remove `client_id_suffix`",
            Self::PersistentNonce => "use `session_mode: ephemeral`, or remove `client_id_suffix`",
            Self::PersistentHostname => {
                "add `assert_stable_client_identity: true` if the hostname never changes (as in a StatefulSet), \
                 or use `session_mode: ephemeral`"
            }
            Self::PlaintextCredentials(Exposed::Proxy(_)) => {
                "use a proxy on this machine, or allow it with `allow_plaintext_credentials: true`"
            }
            Self::PlaintextCredentials(Exposed::Database(_)) => {
                "remove `sslmode=disable`, or allow it with `allow_plaintext_credentials: true`"
            }
            Self::PlaintextCredentials(Exposed::Broker(_)) => {
                "use `mqtts://` or `wss://`, or allow it with `allow_plaintext_credentials: true`"
            }
            Self::PlaintextCredentials(Exposed::Server(_)) => {
                "use the scheme with TLS, or allow it with `allow_plaintext_credentials: true`"
            }
            Self::TwoPasswords => "keep one of them, preferably `password_file`",
            Self::TwoTokens => "keep one of them, preferably `token_file`",
            Self::NoToken => "add `token_file`, a file with at least 16 characters",
            Self::Token(_) => "create one with `openssl rand -hex 32`",
            Self::PasswordWithoutUsername => "add `username`",
            Self::NoEffect { .. } | Self::BrokerTwice(_) => "remove it",
            Self::NoUrlFor { needed, .. } => return Some(format!("write {needed}, or remove it")),
            Self::HalfPair(_, missing) => return Some(format!("add `{missing}`")),
            Self::UnreadableFile { .. } => {
                "name a file that this user may read; a relative path begins at the folder of this file"
            }
            Self::KeyOfAnother => "use the key that belongs to the certificate",
            Self::ServerName(_) => "write a host name or an IP address, without brackets and port",
            Self::Header(problem) => problem.remedy(),
            Self::ExceptShared => "remove `$share/<group>/`",
            Self::NoLocalShared => "remove `no_local`, or move this filter to another route",
            Self::StatusTaken(_) => "give each session its own topic",
            Self::Template(TemplateProblem::Unclosed | TemplateProblem::Unopened) => {
                "placeholders are {topic}, {topic[1]}, {topic[2..]}, {session} and {route}"
            }
            Self::NeverATopic { .. } => "levels count from 0: use fewer levels, or another filter",
            Self::TopicAndPrefix(_) => "use either `topic` or `strip_prefix` and `add_prefix`",
            Self::PrefixNotWholeLevels => "add the `/`",
            Self::PrefixNotInFilter { prefix, .. } => {
                return Some(format!(
                    "let every filter of the route begin with `{prefix}`, or use `topic` with levels such as {{topic[2..]}}"
                ));
            }
            Self::Loop(_) => {
                "use a narrower filter, exclude the topics that come back with `except`, or add a prefix that none of these filters matches"
            }
            Self::Listen(_) => "write address and port, as in 127.0.0.1:9090 or [::]:9090",
            Self::Doubt(doubt) => return doubt.remedy().map(str::to_owned),
            _ => return None,
        };
        Some(text.to_owned())
    }
}

/// `a`, `b` and `c`.
fn listed<T: AsRef<str>>(names: &[T]) -> String {
    let quoted: Vec<String> = names.iter().map(|n| format!("`{}`", n.as_ref())).collect();
    match quoted.split_last() {
        None => String::new(),
        Some((last, [])) => last.clone(),
        Some((last, rest)) => format!("{} and {last}", rest.join(", ")),
    }
}
