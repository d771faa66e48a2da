//! What a test of a session has found out, for `mqtt-bridge check --connect`.

use std::collections::BTreeSet;
use std::time::Duration;

use bridge_core::QoS;

/// What a test of a session may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ProbeOptions {
    /// Send the test messages.
    pub publish: bool,
    /// A bridge with this configuration may be connected, and must stay so.
    pub spares_bridge: bool,
    /// The highest QoS with which a binding sends to the session.
    pub published_qos: Option<QoS>,
    /// A binding may send retained messages to the session.
    pub retains: bool,
}

/// The result of testing a session at one server.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ProbeReport {
    /// The URL of the server, without secrets.
    pub server: String,
    /// The steps of connecting, and how long each took.
    pub steps: Vec<(&'static str, Duration)>,
    /// Why the session cannot connect.
    pub failure: Option<String>,
    /// The server was reached, but the session did not log in.
    pub skipped_login: bool,
    /// What the test has left out, why, and how to try it.
    pub not_tried: Option<String>,
    /// The limits that the server has announced.
    pub limits: Option<BrokerLimits>,
    /// The time of a round trip, if it was measured and is long enough to limit a backlog.
    pub round_trip: Option<Duration>,
    /// The lowest limit of the session in messages per second, with its cause and the setting that
    /// would help.
    pub max_rate: Option<(u64, String)>,
    /// Each filter, and why it is not granted, if it is not.
    pub filters: Vec<(String, Option<String>)>,
    /// The topic of each test message, and why the server refused it, if it did.
    pub topics: Vec<(String, Option<String>)>,
    /// The tables of a database. They get no test messages.
    pub tables: Vec<TableReport>,
    /// What an operator should know about things that cannot be tested.
    pub advice: Vec<String>,
    /// Where the server and the configuration do not fit together.
    pub findings: Vec<ProbeFinding>,
}

/// A fact about the server that matters to this configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProbeFinding {
    /// The bridge could not do what the configuration says. Otherwise this is a proposal.
    pub is_problem: bool,
    /// The fact and its effect.
    pub text: String,
    /// The lines that the section of the session needs, as YAML.
    pub settings: Vec<String>,
}

impl ProbeOptions {
    /// The topic level that stands for a wildcard in a test message.
    pub const LEVEL: &str = "bridge-check";
}

impl ProbeReport {
    /// The settings of all findings, each once.
    pub fn settings(&self) -> BTreeSet<&str> {
        let all = self.findings.iter().flat_map(|finding| &finding.settings);
        all.map(String::as_str).collect()
    }

    /// How many messages per second a `window` allows with the measured round trip.
    pub fn rate_of_window(&self, window: u64, qos: QoS) -> Option<u64> {
        // QoS 0 needs no round trip, QoS 1 needs one, and QoS 2 needs two.
        let micros = u64::try_from(self.round_trip?.as_micros()).ok()?;
        (window * 1_000_000).checked_div(micros * qos as u64)
    }

    /// Whether the session can connect, and the server can do all that it needs.
    pub fn is_ok(&self) -> bool {
        let mut answers = self.filters.iter().chain(&self.topics);
        self.failure.is_none()
            && !self.findings.iter().any(|finding| finding.is_problem)
            && answers.all(|(_, why)| why.is_none())
            && self.tables.iter().all(|table| table.problem.is_none())
    }
}

/// Whether a table takes the rows of a binding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TableReport {
    /// The name of the table.
    pub name: String,
    /// Why it takes none of the rows.
    pub problem: Option<String>,
    /// A statement that creates a table for the rows, if this one is missing or does not fit.
    pub definition: Option<String>,
    /// What an operator should know about a table that takes the rows.
    pub advice: Option<String>,
}

/// The limits that a broker announces when a client connects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BrokerLimits {
    /// The highest QoS.
    pub maximum_qos: QoS,
    /// Whether the broker supports retained messages.
    pub retain_available: bool,
    /// How many messages may be unanswered at a time.
    pub receive_maximum: u16,
    /// The largest packet in bytes; `None` if the broker announces no limit.
    pub maximum_packet_size: Option<u32>,
    /// Whether the broker supports filters with wildcards.
    pub wildcards_available: bool,
    /// Whether the broker supports shared subscriptions.
    pub shared_available: bool,
    /// The keep-alive in seconds, if the broker sets another value than the session requested.
    pub keep_alive: Option<u16>,
}
