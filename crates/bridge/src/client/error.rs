//! Why a bridge could not be asked or refused the request, and what the user can do about it.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;
use std::{fmt, io};

use bridge_dlq_admin::AdminSocket;
use serde::Deserialize;

use super::token::TokenSource;
use crate::client::listener_url::ListenerUrl;
use crate::exit::UsageError;

/// The bridge or the data folder that a client asks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Target {
    /// A running bridge.
    Bridge(ListenerUrl),
    /// The running bridge that uses this data folder.
    Socket(PathBuf),
    /// A data folder, read or changed by this process.
    Folder(PathBuf),
}

impl Target {
    fn place(&self) -> String {
        match self {
            Self::Bridge(place) => place.to_string(),
            Self::Socket(folder) | Self::Folder(folder) => folder.display().to_string(),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bridge(place) => write!(f, "the bridge at {place}"),
            Self::Socket(folder) => write!(f, "the bridge in {}", folder.display()),
            Self::Folder(folder) => write!(f, "the data folder {}", folder.display()),
        }
    }
}

/// Why a request has failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ClientError {
    /// The host name has no address.
    #[error("cannot find the host of {place}: {error}")]
    Host {
        /// The address of the admin API.
        place: ListenerUrl,
        /// The error of the operating system.
        error: io::Error,
    },
    /// The connection was refused, or not established in time.
    #[error("cannot connect to the bridge at {place} ({address}): {error}")]
    Connect {
        /// The address of the admin API.
        place: ListenerUrl,
        /// The first address that was tried.
        address: SocketAddr,
        /// The error at this address.
        error: io::Error,
    },
    /// The socket in a data folder is missing, does not answer, or belongs to another user.
    #[error("cannot connect to the bridge at {}: {error}", AdminSocket::path(folder).display())]
    Socket {
        /// The data folder.
        folder: PathBuf,
        /// The error of the operating system.
        error: io::Error,
    },
    /// TLS could not be set up, for example because the certificate is not trusted.
    #[error("cannot set up TLS with {place}: {error}")]
    Tls {
        /// The address of the admin API.
        place: ListenerUrl,
        /// The error of the TLS library.
        error: io::Error,
    },
    /// No data arrived in time.
    #[error("{target} sent nothing for {time_limit:?}")]
    Timeout {
        /// The bridge or the data folder that was asked.
        target: Target,
        /// How long the client has waited.
        time_limit: Duration,
        /// Whether the request was for a change.
        changing: bool,
    },
    /// The connection ended before the answer was complete.
    #[error("the connection to {target} was lost: {why}")]
    Lost {
        /// The bridge or the data folder that was asked.
        target: Target,
        /// The error of the connection.
        why: String,
        /// Whether the request was for a change.
        changing: bool,
    },
    /// The answer is not one that the admin API gives.
    #[error("the answer of {} does not come from the admin API of a bridge: {why}", .target.place())]
    UnexpectedResponse {
        /// The bridge or the data folder that was asked.
        target: Target,
        /// What is wrong with the answer.
        why: String,
    },
    /// The bridge has refused the request, and says why.
    #[error("{target} answers {problem}")]
    Refused {
        /// The bridge or the data folder that was asked.
        target: Target,
        /// The answer.
        problem: Box<ProblemResponse>,
        /// Where the token of the request came from. A data folder needs no token.
        token: Option<TokenSource>,
    },
    /// The command needs a data folder that no bridge uses, but a bridge uses it.
    #[error("a bridge is using {} ({holder})", folder.display())]
    Locked {
        /// The data folder.
        folder: PathBuf,
        /// The process that uses it.
        holder: String,
    },
    /// The command reads a data folder, but the messages are in a database.
    #[error("the messages of this bridge wait in {database}, and not in its data folder")]
    InDatabase {
        /// The database.
        database: String,
    },
    /// The command has `--offline`, but the messages are in a database.
    #[error(
        "--offline changes only the data folder, but the messages of this bridge wait in {database}"
    )]
    OfflineWithSharedQueue {
        /// The database.
        database: String,
    },
    /// The command reads or changes a data folder, but a program has added the store.
    #[error(
        "the messages of this bridge wait in the store `{0}`, which only a running bridge can read"
    )]
    OtherStore(&'static str),
}

/// The fields of RFC 9457 problem details that are used here.
#[derive(Debug, Default, Deserialize, thiserror::Error)]
#[error("{status} {title}: {detail}{}{}", in_field(.field.as_ref()), again(*.retry_after))]
pub(crate) struct ProblemResponse {
    /// The HTTP status of the answer.
    #[serde(default)]
    pub(crate) status: u16,
    /// The kind of problem, as a URI for programs.
    #[serde(default, rename = "type")]
    pub(crate) kind: String,
    /// The kind of problem, for people.
    #[serde(default)]
    pub(crate) title: String,
    /// What is wrong with this request.
    #[serde(default)]
    pub(crate) detail: String,
    /// The field of the request that is wrong.
    pub(crate) field: Option<String>,
    /// The line of the body that is wrong, from 1.
    pub(crate) line: Option<usize>,
    /// The seconds to wait before the request may be sent again.
    #[serde(skip)]
    pub(crate) retry_after: Option<u64>,
}

fn in_field(field: Option<&String>) -> String {
    field.map_or_else(String::new, |field| format!(" (`{field}`)"))
}

fn again(seconds: Option<u64>) -> String {
    seconds.map_or_else(String::new, |seconds| format!("; try again in {seconds}s"))
}

impl ClientError {
    /// The HTTP status, if the bridge has refused the request.
    pub(crate) fn status(&self) -> Option<u16> {
        match self {
            Self::Refused { problem, .. } => Some(problem.status),
            _ => None,
        }
    }

    /// Whether no bridge seems to run at the address.
    pub(crate) fn is_unanswered(&self) -> bool {
        match self {
            Self::Socket { error, .. } => error.kind() != io::ErrorKind::PermissionDenied,
            _ => matches!(self, Self::Connect { .. }),
        }
    }

    /// What is wrong with the request, as the bridge says it.
    pub(crate) fn detail(&self) -> Option<&str> {
        match self {
            Self::Refused { problem, .. } => Some(&problem.detail),
            _ => None,
        }
    }

    /// The line of the body that the bridge has refused, from 1.
    pub(crate) fn line(&self) -> Option<usize> {
        match self {
            Self::Refused { problem, .. } => problem.line,
            _ => None,
        }
    }

    /// How long to wait before the next try, if the bridge is only busy with requests of others.
    pub(crate) fn retry_when_free(&self) -> Option<Duration> {
        match self {
            Self::Refused { problem, .. } if problem.kind == "urn:bridge:problem:too-many-jobs" => {
                problem.retry_after.map(Duration::from_secs)
            }
            _ => None,
        }
    }

    /// What the user can do about it.
    pub(crate) fn help(&self) -> Option<String> {
        match self {
            Self::Host { .. } => Some("check the URL".to_owned()),
            Self::Connect { .. } => Some(
                "does a bridge run there? Its log shows the address: search it for admin_listening. \
                 With a shared queue, ask another replica with --url. \
                 With a journal, dead letters can be read with --data-dir, and redriven or deleted with --offline"
                    .to_owned(),
            ),
            Self::Socket { .. } if self.is_unanswered() => Some(
                "start the bridge, or use the file that it runs with. With a shared queue, ask \
                 another replica with --url. With a journal, dead letters can be read with --data-dir, and redriven or deleted with --offline"
                    .to_owned(),
            ),
            Self::Socket { .. } => {
                Some("run this as the user of the bridge, or with sudo".to_owned())
            }
            Self::Tls { place, .. } => Some(format!(
                "for a certificate of your own, use --ca-file; the certificate has to contain the \
                 name `{}`. If `admin` has no `tls`, use http://",
                place.server_name()
            )),
            Self::Timeout { changing: true, .. } | Self::Lost { changing: true, .. } => Some(
                "the bridge finishes what it has begun: check the result before you try again"
                    .to_owned(),
            ),
            Self::Timeout { .. } => {
                Some("is the machine or its disk overloaded? Use --timeout to wait longer".to_owned())
            }
            Self::Lost {
                target: Target::Bridge(place),
                ..
            } if !place.encrypted => Some(
                "did the bridge stop? If its `admin` has `tls`, use https://".to_owned(),
            ),
            Self::Lost { .. } => Some("did the bridge stop? Try again".to_owned()),
            Self::UnexpectedResponse { .. } => Some(
                "use the address of `admin`, not of `monitor`, with nothing after the port"
                    .to_owned(),
            ),
            Self::Locked { .. } => Some(
                "leave out --offline to ask this bridge"
                    .to_owned(),
            ),
            Self::OtherStore(_) => None,
            Self::InDatabase { .. } => Some(
                "ask a running bridge with `mqtt-bridge status`, `mqtt-bridge find` or `mqtt-bridge dead-letters`, \
                 or ask the database with psql: SELECT * FROM bridge_waiting"
                    .to_owned(),
            ),
            Self::OfflineWithSharedQueue { .. } => Some(
                "leave out --offline to ask a running replica. To change a journal from before the \
                 shared queue, use a copy of the file without `store`"
                    .to_owned(),
            ),
            Self::Refused { problem, token, .. } => match problem.status {
                401 => token.as_ref().map(|token| {
                    format!(
                        "the command sent {token}; does `admin` of this bridge have the same one?"
                    )
                }),
                404 if !problem.detail.starts_with("this path does not exist") => None,
                404 | 405 => Some(
                    "does the bridge have another version than this command? See `mqtt-bridge --version`"
                        .to_owned(),
                ),
                _ => None,
            },
        }
    }
}

/// Only the bridge checks an expression. If it refuses a selection, the command line is wrong.
pub(crate) fn as_usage(error: ClientError) -> anyhow::Error {
    match error.status() {
        Some(422) => UsageError(error.to_string()).into(),
        _ => error.into(),
    }
}
