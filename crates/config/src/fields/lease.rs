//! The fields of the lease, which decides which replica connects the exclusive sessions.

use super::Kind::{Duration, Flag, Secret, Text};
use super::Presence::{Default, Optional, Required};
use super::{CERTIFICATE_FILE, Choice, Field, KEY_FILE, Kind, Section, choice, field};

/// Where the lease is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StoreKind {
    File,
    Postgres,
}

pub(crate) static LEASE: Field = field(
    "lease",
    Kind::Section(&LEASE_SECTION),
    Optional,
    "the lease that sessions with `session_mode: exclusive` need: one of several replicas holds it at a time, and only this replica connects these sessions",
);
pub(crate) static STORE: Choice<StoreKind> = choice(
    "store",
    &[
        (
            "file",
            StoreKind::File,
            "a file, for replicas on one host, or on hosts that share a volume; the volume must support locks between hosts",
        ),
        ("postgres", StoreKind::Postgres, "a table in PostgreSQL"),
    ],
    Required,
    "where the lease is stored",
);
pub(crate) static LEASE_PATH: Field = field(
    "path",
    Text,
    Optional,
    "the path of the file, for `store: file`; its folder must exist; the bridge also creates <path>.lock there",
);
pub(crate) static LEASE_URL: Field = field(
    "url",
    Text,
    Optional,
    "the PostgreSQL database: postgres://user@host:5432/database; connections to other hosts are encrypted, unless the URL has sslmode=disable",
);
pub(crate) static LEASE_PASSWORD: Field = field(
    "password",
    Secret,
    Optional,
    "the password for the database, preferably from the environment: `${NAME}`",
);
pub(crate) static LEASE_PASSWORD_FILE: Field = field(
    "password_file",
    Text,
    Optional,
    "a file that contains the password for the database; the bridge reads it for each connection",
);
pub(crate) static LEASE_CA_FILE: Field = field(
    "ca_file",
    Text,
    Optional,
    "a PEM file with the authorities that may have issued the certificate of the database; the default is those that the operating system trusts",
);
pub(crate) static LEASE_ALLOW_PLAINTEXT: Field = field(
    "allow_plaintext_credentials",
    Flag,
    Default("false"),
    "true allows the bridge to send the password unencrypted over a network",
);
pub(crate) static LEASE_NAME: Field = field(
    "name",
    Text,
    Optional,
    "the name of the lease: the same for all replicas of a bridge, and different for every other bridge; the default is the `id` of the bridge",
);
pub(crate) static LEASE_TTL: Field = field(
    "lease_ttl",
    Duration {
        min: "100ms",
        max: "10m",
    },
    Default("15s"),
    "how long the lease lasts without a renewal; after a crash, another replica takes over after about this time",
);
pub(crate) static RENEW_INTERVAL: Field = field(
    "renew_interval",
    Duration {
        min: "100ms",
        max: "10m",
    },
    Default("4s"),
    "how often the bridge renews the lease; two of these and one step_down_grace must fit into lease_ttl",
);
pub(crate) static STEP_DOWN_GRACE: Field = field(
    "step_down_grace",
    Duration {
        min: "100ms",
        max: "10m",
    },
    Default("3s"),
    "if the bridge cannot renew the lease, it begins to close the sessions this long before the lease ends",
);

static LEASE_SECTION: Section = Section {
    doc: "The lease for exclusive sessions. There is one lease for all of them: a replica connects all or none.",
    fields: &[
        &STORE.field,
        &LEASE_PATH,
        &LEASE_URL,
        &LEASE_PASSWORD,
        &LEASE_PASSWORD_FILE,
        &LEASE_CA_FILE,
        &CERTIFICATE_FILE,
        &KEY_FILE,
        &LEASE_ALLOW_PLAINTEXT,
        &LEASE_NAME,
        &LEASE_TTL,
        &RENEW_INTERVAL,
        &STEP_DOWN_GRACE,
    ],
};
