//! The fields of a session that say how the bridge reaches its brokers, and where it publishes the
//! status of the session.

use bridge_transport::TlsVersion;
pub(crate) use bridge_transport_kit::fields::{
    PROXY, PROXY_PASSWORD, PROXY_PASSWORD_FILE, PROXY_URL, PROXY_USERNAME,
};

use super::Kind::{Flag, Text};
use super::Presence::{Default, Optional, Required};
use super::{Choice, Field, Kind, Section, choice, field};

// === tls ===

pub(crate) static TLS: Field = field(
    "tls",
    Kind::Section(&TLS_SECTION),
    Optional,
    "the encryption of `mqtts` and `wss`, and the certificates of both sides",
);
pub(crate) static CA_FILE: Field = field(
    "ca_file",
    Text,
    Optional,
    "a PEM file with the authorities that may have issued the certificate of the broker; the default is those that the operating system trusts",
);
pub(crate) static CERTIFICATE_FILE: Field = field(
    "certificate_file",
    Text,
    Optional,
    "a PEM file with the certificate of the bridge, followed by the intermediate certificates",
);
pub(crate) static KEY_FILE: Field = field(
    "key_file",
    Text,
    Optional,
    "a PEM file with the private key of the certificate",
);
pub(crate) static SERVER_NAME: Field = field(
    "server_name",
    Text,
    Optional,
    "the name that the certificate of the broker must contain; the default is the host in the URL",
);
pub(crate) static MINIMUM_VERSION: Choice<TlsVersion> = choice(
    "minimum_version",
    &[
        ("1.2", TlsVersion::V1_2, "TLS 1.2"),
        ("1.3", TlsVersion::V1_3, "TLS 1.3"),
    ],
    Default("1.2"),
    "the oldest TLS version that the bridge accepts",
);
pub(crate) static ALPN: Field = field(
    "alpn",
    Kind::Texts("protocol"),
    Optional,
    "the protocols that the bridge offers (ALPN), the preferred one first",
);
pub(crate) static INSECURE_SKIP_VERIFY: Field = field(
    "insecure_skip_verify",
    Flag,
    Default("false"),
    "true accepts every certificate; then anyone on the network path can pretend to be the broker",
);

static TLS_SECTION: Section = Section {
    doc: "Encryption of the connection. When the files change, the session reconnects with the new ones.",
    fields: &[
        &CA_FILE,
        &CERTIFICATE_FILE,
        &KEY_FILE,
        &SERVER_NAME,
        &MINIMUM_VERSION.field,
        &ALPN,
        &INSECURE_SKIP_VERIFY,
    ],
};

// === websocket ===

pub(crate) static WEBSOCKET: Field = field(
    "websocket",
    Kind::Section(&WEBSOCKET_SECTION),
    Optional,
    "the HTTP request that opens a `ws` or `wss` connection; its path is in the URL",
);
pub(crate) static HEADERS: Field = field(
    "headers",
    Kind::Pairs {
        what: "header",
        secret: true,
    },
    Optional,
    "more headers of the request; secret values preferably from the environment: `${NAME}`",
);
pub(crate) static HEADER_FILES: Field = field(
    "header_files",
    Kind::Pairs {
        what: "header",
        secret: false,
    },
    Optional,
    "more headers of the request, with their values in files; the bridge reads these files when it reads this configuration",
);

static WEBSOCKET_SECTION: Section = Section {
    doc: "The HTTP request that opens a WebSocket.",
    fields: &[&HEADERS, &HEADER_FILES],
};

// === status ===

pub(crate) static STATUS: Field = field(
    "status",
    Kind::Section(&STATUS_SECTION),
    Optional,
    "publishes whether the session is connected: a retained message at each connect, and a last will for a lost connection",
);
pub(crate) static STATUS_TOPIC: Field = field(
    "topic",
    Text,
    Required,
    "the topic of the status, for example bridges/plant-7/status",
);
pub(crate) static ONLINE: Field = field(
    "online",
    Text,
    Default("online"),
    "the payload while the session is connected",
);
pub(crate) static OFFLINE: Field = field(
    "offline",
    Text,
    Default("offline"),
    "the payload after the connection has ended",
);

static STATUS_SECTION: Section = Section {
    doc: "Publishes whether the session is connected.",
    fields: &[&STATUS_TOPIC, &ONLINE, &OFFLINE],
};
