//! The fields of a session.

use bridge_transport::{Oversized, Protocol, QosUnavailable, RetainUnavailable};

use super::Kind::{Count, Duration, Flag, Secret, Size, Text};
use super::Presence::{Default, Optional, Required};
use super::{Choice, Field, Kind, PROXY, STATUS, Section, TLS, WEBSOCKET, choice, field};
use crate::identity::{Mode, Suffix};

pub(crate) static URL: Field = field(
    "url",
    Kind::OneOrMore("URL"),
    Required,
    "the URL of the broker, for example mqtts://broker.example.com; or a list of brokers that replace one another, the preferred one first",
);
pub(crate) static FAIL_BACK: Field = field(
    "fail_back",
    Duration {
        min: "1s",
        max: "30d",
    },
    Optional,
    "when the session has been connected to another broker of the list for this time, the bridge tries the first one again; without this field, the session stays with a broker until the connection ends",
);
pub(crate) static PROTOCOL: Choice<Protocol> = choice(
    "protocol",
    &[
        ("5", Protocol::V5, "MQTT 5"),
        (
            "3.1.1",
            Protocol::V311,
            "MQTT 3.1.1, in which a broker cannot refuse a message",
        ),
    ],
    Default("5"),
    "the version of MQTT",
);
pub(crate) static CLIENT_ID: Field = field(
    "client_id",
    Text,
    Required,
    "the client id; if the session has two connections, this is the one that reads",
);
pub(crate) static PUBLISHER_CLIENT_ID: Field = field(
    "publisher_client_id",
    Text,
    Optional,
    "the client id of the connection that writes, if the session is both read from and written to; the default is `<client_id>-pub`",
);
pub(crate) static CLIENT_ID_SUFFIX: Choice<Suffix> = choice(
    "client_id_suffix",
    &[
        ("hostname", Suffix::Hostname, "`-` and the hostname"),
        (
            "nonce",
            Suffix::Nonce,
            "`-` and eight random hex digits, new at each start",
        ),
    ],
    Optional,
    "what is added to the client ids, so that several replicas can share this file",
);
pub(crate) static SESSION_MODE: Choice<Mode> = choice(
    "session_mode",
    &[
        (
            "persistent",
            Mode::Persistent,
            "the broker keeps subscriptions and messages while the bridge is disconnected",
        ),
        ("ephemeral", Mode::Ephemeral, "the broker keeps nothing"),
        (
            "exclusive",
            Mode::Exclusive,
            "like persistent, but only the replica that holds the `lease` is connected",
        ),
    ],
    Optional,
    "what the broker keeps while the bridge is disconnected; the default is `persistent`, and with a client_id_suffix it is `ephemeral`",
);
pub(crate) static ASSERT_STABLE: Field = field(
    "assert_stable_client_identity",
    Flag,
    Default("false"),
    "true confirms that the hostname of this replica never changes; a persistent session with `client_id_suffix: hostname` needs that",
);
pub(crate) static SESSION_EXPIRY: Field = field(
    "session_expiry",
    Duration {
        min: "1s",
        max: "49000d",
    },
    Default("7d"),
    "how long the broker keeps a persistent session while the bridge is disconnected; only for MQTT 5",
);
pub(crate) static USERNAME: Field =
    field("username", Text, Optional, "the user name for the broker");
pub(crate) static PASSWORD: Field = field(
    "password",
    Secret,
    Optional,
    "the password, preferably from the environment: `${NAME}`",
);
pub(crate) static PASSWORD_FILE: Field = field(
    "password_file",
    Text,
    Optional,
    "a file that contains the password; the bridge reads it again when it changes, and ignores a newline at its end",
);
pub(crate) static ALLOW_PLAINTEXT: Field = field(
    "allow_plaintext_credentials",
    Flag,
    Default("false"),
    "true allows the bridge to send credentials unencrypted over a network",
);
pub(crate) static KEEP_ALIVE: Field = field(
    "keep_alive",
    Duration {
        min: "1s",
        max: "18h12m15s",
    },
    Default("30s"),
    "after this time without a packet, the bridge checks with a ping whether the broker still answers; whole seconds",
);
pub(crate) static CONNECT_TIMEOUT: Field = field(
    "connect_timeout",
    Duration {
        min: "100ms",
        max: "5m",
    },
    Default("10s"),
    "how long connecting may take, from TCP to the answer of the broker",
);
pub(crate) static ANSWER_TIMEOUT: Field = field(
    "answer_timeout",
    Duration {
        min: "100ms",
        max: "1h",
    },
    Default("20s"),
    "how long the broker may take to answer a message, once it has read it and has answered the older ones",
);
pub(crate) static WRITE_TIMEOUT: Field = field(
    "write_timeout",
    Duration {
        min: "100ms",
        max: "1h",
    },
    Default("10s"),
    "how long the line may take for 16 KiB of a message; raise it for lines below 32 kbit/s",
);
pub(crate) static RECONNECT: Field = field(
    "reconnect",
    Kind::Section(&RECONNECT_SECTION),
    Optional,
    "the back-off between attempts to connect",
);
pub(crate) static SESSION_MAX_IN_FLIGHT: Field = field(
    "max_in_flight",
    Count {
        min: 1,
        max: 65_535,
    },
    Default("1000"),
    "how many published messages may be unanswered at a time; the broker may ask for less; with `protocol: 3.1.1` the default is 20, because the broker cannot ask for less",
);
pub(crate) static RECEIVE_MAXIMUM: Field = field(
    "receive_maximum",
    Count {
        min: 1,
        max: 65_535,
    },
    Default("256"),
    "how many messages the broker may send before the bridge has acknowledged one; only for MQTT 5",
);
pub(crate) static MAX_PACKET_SIZE: Field = field(
    "max_packet_size",
    Size {
        min: "1 KiB",
        max: "255 MiB",
    },
    Default("4 MiB"),
    "the largest packet that the bridge accepts from the broker",
);
pub(crate) static ON_TOO_LARGE: Choice<Oversized> = choice(
    "on_too_large",
    &[
        (
            "report",
            Oversized::Reported,
            "the broker sends it; the bridge acknowledges and drops it, counts the loss and logs the topic",
        ),
        (
            "withhold",
            Oversized::Withheld,
            "the bridge tells the broker the limit, and the broker does not send the message; nobody on this side notices the loss",
        ),
    ],
    Default("report"),
    "what happens to a message from the broker that is larger than `max_packet_size`; only for MQTT 5",
);
pub(crate) static BRIDGE_BIT: Field = field(
    "bridge_bit",
    Flag,
    Default("false"),
    "true tells an MQTT 3.1.1 broker that this client is a bridge; Mosquitto then keeps the retain flag of the messages that it sends",
);
pub(crate) static ON_QOS_UNAVAILABLE: Choice<QosUnavailable> = choice(
    "on_qos_unavailable",
    &[
        ("refuse", QosUnavailable::Refuse, "it becomes a dead letter"),
        (
            "downgrade",
            QosUnavailable::Downgrade,
            "it is sent with the highest QoS that the broker supports, and counted",
        ),
    ],
    Default("refuse"),
    "what happens to a message whose QoS the broker does not support; only for MQTT 5",
);
pub(crate) static ON_RETAIN_UNAVAILABLE: Choice<RetainUnavailable> = choice(
    "on_retain_unavailable",
    &[
        (
            "refuse",
            RetainUnavailable::Refuse,
            "it becomes a dead letter",
        ),
        (
            "strip",
            RetainUnavailable::Strip,
            "it is sent without the retain flag, and counted",
        ),
    ],
    Default("refuse"),
    "what happens to a retained message if the broker does not support retained messages; only for MQTT 5",
);

pub(crate) static SESSION: Section = Section {
    doc: "One client of a broker: how it connects, with which client ids and with which limits.",
    fields: &[
        &URL,
        &FAIL_BACK,
        &PROTOCOL.field,
        &BRIDGE_BIT,
        &TLS,
        &WEBSOCKET,
        &PROXY,
        &CLIENT_ID,
        &PUBLISHER_CLIENT_ID,
        &CLIENT_ID_SUFFIX.field,
        &SESSION_MODE.field,
        &ASSERT_STABLE,
        &SESSION_EXPIRY,
        &USERNAME,
        &PASSWORD,
        &PASSWORD_FILE,
        &ALLOW_PLAINTEXT,
        &KEEP_ALIVE,
        &CONNECT_TIMEOUT,
        &ANSWER_TIMEOUT,
        &WRITE_TIMEOUT,
        &RECONNECT,
        &SESSION_MAX_IN_FLIGHT,
        &RECEIVE_MAXIMUM,
        &MAX_PACKET_SIZE,
        &ON_TOO_LARGE.field,
        &ON_QOS_UNAVAILABLE.field,
        &ON_RETAIN_UNAVAILABLE.field,
        &STATUS,
    ],
};

pub(crate) static OTHER_URL: Field = field(
    "url",
    Kind::OneOrMore("URL"),
    Required,
    "the URL of the server",
);
pub(crate) static OTHER_ANSWER_TIMEOUT: Field = Field {
    doc: "how long the other side may take for an answer while no bytes move; large messages get more time",
    ..ANSWER_TIMEOUT
};
pub(crate) static OTHER_RECEIVE_MAXIMUM: Field = Field {
    doc: "as a source: how many received messages may be unsettled",
    presence: Default("1000"),
    ..RECEIVE_MAXIMUM
};

/// The fields of every session that is not MQTT.
pub(crate) static OTHER_SESSION: [&Field; 7] = [
    &OTHER_URL,
    &Field {
        doc: "the certificates of both sides, if the scheme means TLS",
        ..TLS
    },
    &ALLOW_PLAINTEXT,
    &CONNECT_TIMEOUT,
    &OTHER_ANSWER_TIMEOUT,
    &RECONNECT,
    &OTHER_RECEIVE_MAXIMUM,
];

pub(crate) static RECONNECT_MIN: Field = field(
    "min",
    Duration {
        min: "10ms",
        max: "1h",
    },
    Default("1s"),
    "the delay after the first failure; it doubles with each further failure",
);
pub(crate) static RECONNECT_MAX: Field = field(
    "max",
    Duration {
        min: "10ms",
        max: "1h",
    },
    Default("1m"),
    "the longest delay",
);

static RECONNECT_SECTION: Section = Section {
    doc: "The back-off between attempts to connect.",
    fields: &[&RECONNECT_MIN, &RECONNECT_MAX],
};
