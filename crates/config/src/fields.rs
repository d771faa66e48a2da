//! Every field of the configuration: its name, type, default and description. The reader, the JSON
//! Schema and the error messages all use this list.

use std::fmt;
use std::ops::Deref;

pub(crate) use bridge_transport_kit::fields::{Field, Kind, Presence, Section};
use bridge_transport_kit::fields::{Word, field};

use super::LogLevel;

mod admin;
mod lease;
mod reach;
mod route;
mod session;
mod store;

pub(crate) use admin::*;
pub(crate) use lease::*;
pub(crate) use reach::*;
pub(crate) use route::*;
pub(crate) use session::*;
pub(crate) use store::*;

/// Says where the field `name` belongs if it is misplaced in the section at `path`: in an outer
/// section, or in an inner one.
pub(crate) fn home(path: &str, name: &str) -> Option<String> {
    let has = |section: &Section| section.fields.iter().any(|field| field.name == name);
    let mut section = &ROOT;
    let mut around = Vec::new();
    let (mut parts, mut at) = (path.split('.'), String::new());
    while let Some(part) = parts.next().filter(|part| !part.is_empty()) {
        around.push((at.clone(), section));
        let field = section.fields.iter().find(|field| field.name == part)?;
        at = if at.is_empty() {
            part.to_owned()
        } else {
            format!("{at}.{part}")
        };
        section = match field.kind {
            Kind::Section(inner) | Kind::SectionOrOff(inner) => inner,
            Kind::Named(inner, _) => {
                at = format!("{at}.{}", parts.next()?);
                inner
            }
            _ => return None,
        };
    }
    if let Some((at, _)) = around.iter().rev().find(|(_, section)| has(section)) {
        return Some(if at.is_empty() {
            "it belongs to the top level of the file: indent it less".to_owned()
        } else {
            format!("it belongs to `{at}`: indent it less")
        });
    }
    let mut fields = section.fields.iter();
    let inner = fields.find(|field| {
        matches!(field.kind, Kind::Section(inner) | Kind::SectionOrOff(inner) if has(inner))
    })?;
    Some(format!("it belongs in `{}`", inner.name))
}

/// A field that takes one of a few words. Each word stands for a `T`.
#[derive(Debug)]
pub(crate) struct Choice<T: 'static> {
    pub(crate) field: Field,
    words: &'static [Word<T>],
}

impl<T: Copy> Choice<T> {
    /// The value that the word `text` stands for.
    pub(crate) fn value(&self, text: &str) -> Option<T> {
        let mut words = self.words.iter();
        let found = words.find(|(word, ..)| *word == text);
        found.map(|(_, value, _)| *value)
    }
}

impl<T> Deref for Choice<T> {
    type Target = Field;

    fn deref(&self) -> &Field {
        &self.field
    }
}

const fn choice<T: fmt::Debug + Sync, const N: usize>(
    name: &'static str,
    words: &'static [Word<T>; N],
    presence: Presence,
    doc: &'static str,
) -> Choice<T> {
    Choice {
        field: field(name, Kind::Choice(words), presence, doc),
        words,
    }
}

use Kind::{Duration, Named, Size, Text};
use Presence::{Default, Optional, Required};

// === top level ===

pub(crate) static BRIDGE: Field = field(
    "bridge",
    Kind::Section(&IDENTITY),
    Required,
    "the names of this bridge and of this replica",
);
pub(crate) static DATA_DIR: Field = field(
    "data_dir",
    Text,
    Required,
    "the folder for everything that the bridge stores, such as waiting messages; only one bridge may use it",
);
pub(crate) static JOURNAL: Field = field(
    "journal",
    Kind::Section(&JOURNAL_SECTION),
    Optional,
    "the journal: the files with the waiting messages and the dead letters",
);
pub(crate) static TRAIL: Field = field(
    "trail",
    Kind::SectionOrOff(&TRAIL_SECTION),
    Optional,
    "the trail: a record of what happened to each message; `off` turns it off",
);
pub(crate) static SESSIONS: Field = field(
    "sessions",
    Named(&SESSION, "session"),
    Required,
    "the connections to brokers and other systems; the scheme of `url` says which protocol a session uses",
);
pub(crate) static ROUTES: Field = field(
    "routes",
    Named(&ROUTE, "route"),
    Required,
    "which messages go where",
);
pub(crate) static MONITOR: Field = field(
    "monitor",
    Kind::Section(&MONITOR_SECTION),
    Optional,
    "the listener for GET /livez, /readyz and /metrics; without this section, it is off",
);
pub(crate) static DRAIN_TIMEOUT: Field = field(
    "drain_timeout",
    Duration {
        min: "1s",
        max: "1h",
    },
    Default("30s"),
    "how long a stop waits until all received messages are settled; messages that are not settled by then stay at the source, which sends them again after the next start; an ephemeral session would lose them, so the bridge settles its messages first",
);

pub(crate) static THREADS: Field = field(
    "threads",
    Kind::Count { min: 1, max: 256 },
    Default("1"),
    "how many threads carry messages; one thread needs the least CPU time for each message; more threads help only if one core is always busy",
);

pub(crate) static LOG_LEVEL: Choice<LogLevel> = choice(
    "log_level",
    &[
        ("error", LogLevel::Error, "failures"),
        (
            "warn",
            LogLevel::Warn,
            "also problems that a person should look at",
        ),
        ("info", LogLevel::Info, "also normal events"),
        (
            "debug",
            LogLevel::Debug,
            "also the reasons for these events",
        ),
        ("trace", LogLevel::Trace, "also every step"),
    ],
    Default("info"),
    "what is logged; `--log` and BRIDGE_LOG take precedence",
);

pub(crate) static ROOT: Section = Section {
    doc: "Configuration of the bridge.",
    fields: &[
        &BRIDGE,
        &DATA_DIR,
        &SHARED_STORE,
        &JOURNAL,
        &TRAIL,
        &SESSIONS,
        &ROUTES,
        &ADMIN,
        &LEASE,
        &MONITOR,
        &DRAIN_TIMEOUT,
        &THREADS,
        &LOG_LEVEL.field,
    ],
};

pub(crate) static BRIDGE_ID: Field = field(
    "id",
    Text,
    Required,
    "the name of this bridge in logs and metrics",
);

pub(crate) static INSTANCE_ID: Field = field(
    "instance_id",
    Text,
    Optional,
    "the name of this replica; it shows people which replica holds the lease; the default is the hostname",
);

static IDENTITY: Section = Section {
    doc: "The names of this bridge and of this replica.",
    fields: &[&BRIDGE_ID, &INSTANCE_ID],
};

pub(crate) static SEGMENT_SIZE: Field = field(
    "segment_size",
    Size {
        min: "64 KiB",
        max: "1 GiB",
    },
    Default("8 MiB"),
    "the size of one file of the journal; the bridge frees disk space one file at a time",
);

static JOURNAL_SECTION: Section = Section {
    doc: "The journal: the files with the waiting messages and the dead letters.",
    fields: &[&SEGMENT_SIZE],
};

pub(crate) static TRAIL_KEEP: Field = field(
    "keep",
    Duration {
        min: "1h",
        max: "3650d",
    },
    Default("7d"),
    "how long the record of a message is kept",
);

pub(crate) static TRAIL_BYTES: Field = field(
    "max_bytes",
    Size {
        min: "1 MiB",
        max: "1024 GiB",
    },
    Default("1 GiB"),
    "the disk space for the records; the bridge deletes the oldest ones first",
);

static TRAIL_SECTION: Section = Section {
    doc: "A record of what happened to each message. It contains no payloads.",
    fields: &[&TRAIL_KEEP, &TRAIL_BYTES],
};

pub(crate) static LISTEN: Field = field(
    "listen",
    Text,
    Required,
    "address and port, for example 127.0.0.1:9090",
);

static MONITOR_SECTION: Section = Section {
    doc: "The listener for probes and metrics. It needs no login and shows no secrets.",
    fields: &[&LISTEN],
};
