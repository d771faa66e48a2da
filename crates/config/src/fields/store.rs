//! The fields of a queue that replicas share.

use super::Presence::Optional;
use super::{
    CERTIFICATE_FILE, Field, KEY_FILE, Kind, LEASE_ALLOW_PLAINTEXT, LEASE_CA_FILE, LEASE_PASSWORD,
    LEASE_PASSWORD_FILE, LEASE_TTL, LEASE_URL, RENEW_INTERVAL, STEP_DOWN_GRACE, Section, field,
};

pub(crate) static SHARED_STORE: Field = field(
    "store",
    Kind::Section(&STORE_SECTION),
    Optional,
    "where messages wait; without this section, they wait in the journal in `data_dir`",
);
pub(crate) static POSTGRES: Field = field(
    "postgres",
    Kind::Section(&POSTGRES_SECTION),
    Optional,
    "messages wait in a PostgreSQL database that all replicas share; if a replica does not return, another one sends its messages",
);

static STORE_SECTION: Section = Section {
    doc: "Where messages wait.",
    fields: &[&POSTGRES],
};

static POSTGRES_SECTION: Section = Section {
    doc: "The database in which messages wait. It also has the leases, so a section `lease` is not needed.",
    fields: &[
        &LEASE_URL,
        &LEASE_PASSWORD,
        &LEASE_PASSWORD_FILE,
        &LEASE_CA_FILE,
        &CERTIFICATE_FILE,
        &KEY_FILE,
        &LEASE_ALLOW_PLAINTEXT,
        &LEASE_TTL,
        &RENEW_INTERVAL,
        &STEP_DOWN_GRACE,
    ],
};
