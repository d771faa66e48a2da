//! Describes fields of the configuration file. The reader of the file, its error messages and its
//! JSON Schema are made from these descriptions.

use std::fmt;

/// A group of fields.
#[derive(Debug)]
pub struct Section {
    /// The description, for editors and for error messages.
    pub doc: &'static str,
    /// The fields.
    pub fields: &'static [&'static Field],
}

/// One field.
#[derive(Debug)]
pub struct Field {
    /// The key in the file.
    pub name: &'static str,
    /// The type of the value.
    pub kind: Kind,
    /// Whether the field may be left out.
    pub presence: Presence,
    /// The description, for editors and for error messages.
    pub doc: &'static str,
}

/// Whether a field may be left out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Presence {
    /// The file has to have the field.
    Required,
    /// The field may be left out.
    Optional,
    /// A field that is left out has this value.
    Default(&'static str),
}

/// The type of a field.
#[derive(Debug, Clone, Copy)]
pub enum Kind {
    /// One line of text.
    Text,
    /// Text that is never shown, such as a password.
    Secret,
    /// `true` or `false`.
    Flag,
    /// A whole number.
    Count {
        /// The smallest value.
        min: u64,
        /// The largest value.
        max: u64,
    },
    /// The bounds are written as in the configuration file.
    Duration {
        /// The smallest value.
        min: &'static str,
        /// The largest value.
        max: &'static str,
    },
    /// A number of bytes.
    Size {
        /// The smallest value.
        min: &'static str,
        /// The largest value.
        max: &'static str,
    },
    /// Messages per second.
    Rate {
        /// The smallest value.
        min: &'static str,
        /// The largest value.
        max: &'static str,
    },
    /// One of these words.
    Choice(&'static dyn Words),
    /// A list of at least one text. The string names one item, for example `topic filter`.
    Texts(&'static str),
    /// Like `Texts`, but a single text needs no list.
    OneOrMore(&'static str),
    /// A map from names to texts, with at least one entry.
    Pairs {
        /// Names one entry, for example `header`.
        what: &'static str,
        /// The texts are never shown.
        secret: bool,
    },
    /// A group of fields.
    Section(&'static Section),
    /// A section, or the word `off`.
    SectionOrOff(&'static Section),
    /// A map from names to sections, with at least one entry. The string names one entry, for
    /// example `session`.
    Named(&'static Section, &'static str),
}

/// The possible values of a choice, as they are written in the file.
pub trait Words: fmt::Debug + Sync {
    /// Each word with its description.
    fn words(&self) -> Vec<(&'static str, &'static str)>;
}

/// A word in the file, the value that it stands for, and its description.
pub type Word<T> = (&'static str, T, &'static str);

impl<T: fmt::Debug + Sync, const N: usize> Words for [Word<T>; N] {
    fn words(&self) -> Vec<(&'static str, &'static str)> {
        self.iter().map(|(word, _, doc)| (*word, *doc)).collect()
    }
}

/// Describes a field.
pub const fn field(name: &'static str, kind: Kind, presence: Presence, doc: &'static str) -> Field {
    Field {
        name,
        kind,
        presence,
        doc,
    }
}

// === fields that several transports have ===

/// The user name of a session.
pub static USERNAME: Field = field("username", Kind::Text, Presence::Optional, "the user name");
/// The password of a session.
pub static PASSWORD: Field = field(
    "password",
    Kind::Secret,
    Presence::Optional,
    "the password, preferably from the environment: `${NAME}`",
);
/// A field with the name of a secret and `_file` names a file that contains this secret.
pub static PASSWORD_FILE: Field = field(
    "password_file",
    Kind::Text,
    Presence::Optional,
    "a file that contains the password; the bridge reads it again at each connect",
);
/// The consumer group: see [`SessionSettings::group`](crate::SessionSettings::group).
pub static GROUP: Field = field(
    "group",
    Kind::Text,
    Presence::Optional,
    "the consumer group, whose members share the messages; the default is `<bridge.id>.<name of the session>`",
);
/// Where a new consumer group begins.
pub static START: Field = field(
    "start",
    Kind::Choice(&[
        ("earliest", (), "at the oldest message"),
        ("latest", (), "after the newest message"),
    ]),
    Presence::Default("earliest"),
    "where a new consumer group begins to read",
);
/// The HTTP proxy of a session: see [`SessionSettings::proxy`](crate::SessionSettings::proxy).
pub static PROXY: Field = field(
    "proxy",
    Kind::Section(&PROXY_SECTION),
    Presence::Optional,
    "the HTTP proxy to the server; without this section there is none: the bridge ignores HTTPS_PROXY",
);
/// The URL of the proxy.
pub static PROXY_URL: Field = field(
    "url",
    Kind::Text,
    Presence::Required,
    "the URL of the proxy, for example http://proxy.example.com:3128",
);
/// The user name for the proxy.
pub static PROXY_USERNAME: Field = field(
    "username",
    Kind::Text,
    Presence::Optional,
    "the user name for the proxy",
);
/// The password for the proxy.
pub static PROXY_PASSWORD: Field = field(
    "password",
    Kind::Secret,
    Presence::Optional,
    "the password for the proxy, preferably from the environment: `${NAME}`",
);
/// The file with the password for the proxy.
pub static PROXY_PASSWORD_FILE: Field = field(
    "password_file",
    Kind::Text,
    Presence::Optional,
    "a file that contains the password for the proxy; the bridge reads it again when it changes",
);

static PROXY_SECTION: Section = Section {
    doc: "An HTTP proxy that supports `CONNECT`.",
    fields: &[
        &PROXY_URL,
        &PROXY_USERNAME,
        &PROXY_PASSWORD,
        &PROXY_PASSWORD_FILE,
    ],
};
