//! The setting `connections`, and the words for the limits of one connection. For the design see
//! `docs/dev/design-mqtt.md#several-connections`.

use bridge_mqtt::Protocol;

use super::{Preset, SessionConfig};

impl SessionConfig {
    /// The client ids of all connections but the first. With a bare number, `plant` would take the
    /// client id of the bridge `plant-2`.
    pub(crate) fn further_client_ids(&self) -> impl Iterator<Item = String> {
        (2..=self.connections).map(|number| format!("{}-c{number}", self.client_id))
    }

    /// Why the brokers of this session cannot have several connections, and the remedy.
    pub(crate) fn needs_one_connection(&self) -> Option<(&'static str, &'static str)> {
        if matches!(self.preset, Some(Preset::AzureIotHub | Preset::Thingsboard)) {
            Some((
                "the service of this `preset` allows one connection for each device",
                "remove `connections`",
            ))
        } else if self.brokers.rest.is_empty() {
            None
        } else {
            Some((
                "with several URLs, the connections could end up at different brokers",
                "remove `connections`, or use one URL",
            ))
        }
    }

    /// Says what limits a connection to `window` unanswered messages, and what would help.
    pub(crate) fn describe_window(&self, window: u16) -> String {
        let limit = if window < self.max_in_flight.get() {
            "(the Receive Maximum of the broker); raise it at the broker"
        } else if self.protocol == Protocol::V311 || self.preset.is_some() {
            "(max_in_flight of the session); raise it if the broker allows more"
        } else {
            "(max_in_flight of the session); raise it"
        };
        let more = self.advise_connections();
        format!("each connection may have {window} unanswered messages {limit}{more}")
    }

    /// The same for `amount` per second, which is declared in this `field` of `limits`.
    pub(crate) fn describe_rate(&self, amount: &str, field: &str) -> String {
        let scope = if self.connections > 1 {
            "each connection"
        } else {
            "the whole session"
        };
        // More connections do not make a line wider.
        let is_of_broker = field == "rate" || self.preset.is_some();
        let more = if is_of_broker {
            self.advise_connections()
        } else {
            ""
        };
        format!(
            "messages are sent at {amount} per second for {scope} (limits.{field}); raise it if the \
             broker and the line allow more{more}"
        )
    }

    fn advise_connections(&self) -> &'static str {
        match self.needs_one_connection() {
            Some(_) => "",
            None if self.connections > 1 => ", or raise `connections`",
            None => ", or set `connections` on a session that only publishes",
        }
    }
}
