//! Connects to a broker once, to learn whether a session can, how long each step takes, and the
//! limits of the broker.

use std::sync::Arc;
use std::task::Context;
use std::time::Duration;

use bridge_core::{Clock, ReasonCode};
use bridge_mqtt::{AckTicket, ConnectionParams, Publish};
use bridge_transport_kit::BrokerLimits;

use crate::SessionConfig;
use crate::connection::{ConnectOptions, MessageHandler, MqttConnection, SharedClient};
use crate::role::ConnectionRole;
use crate::session::connector::BrokerConnector;
use crate::stats::Counters;

/// The result of connecting once.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConnectCheck {
    /// The steps and how long each took.
    pub steps: Vec<(&'static str, Duration)>,
    /// The limits of the broker, or why it could not be connected to.
    pub result: Result<BrokerLimits, String>,
}

/// The connection subscribes to nothing, so no message arrives.
struct NoMessages;

impl MessageHandler for NoMessages {
    const READS: bool = false;

    fn connected(&mut self, _: &ConnectionParams) {}

    fn has_room(&mut self, _: &mut Context<'_>) -> bool {
        true
    }

    fn message(&mut self, _: Publish, _: Option<AckTicket>) {}
}

impl ConnectCheck {
    /// Connects as the session would, to its preferred broker, and disconnects. The broker keeps no
    /// session.
    pub async fn run(config: SessionConfig, clock: Arc<dyn Clock>) -> Self {
        let config = Arc::new(config);
        let line = Arc::new(SharedClient::new(&config, Arc::clone(&clock)));
        let counters = Arc::new(Counters::default());
        let mut approach = BrokerConnector::new(
            Arc::clone(&config),
            ConnectionRole::new(false),
            Arc::clone(&clock),
            counters,
        );
        let opening = ConnectOptions {
            client_id: &config.client_id,
            clean_start: true,
            session_expiry: 0,
            follows: false,
            status: None,
        };
        let began = clock.monotonic();
        let opened = MqttConnection::open(&line, opening, &mut approach, NoMessages).await;
        let mut steps = approach.steps().taken();
        let result = match opened {
            Ok((connection, accepted)) => {
                let way = steps.iter().map(|(_, took)| *took).sum();
                let all = clock.monotonic().saturating_sub(began);
                steps.push(("logging in", all.saturating_sub(way)));
                connection.disconnect(None, ReasonCode::SUCCESS).await;
                let said = accepted.connack;
                Ok(BrokerLimits {
                    maximum_qos: said.maximum_qos,
                    retain_available: said.retain_available,
                    receive_maximum: said.receive_maximum,
                    maximum_packet_size: said.maximum_packet_size,
                    wildcards_available: said.wildcards_available,
                    shared_available: said.shared_available,
                    keep_alive: said.keep_alive,
                })
            }
            Err(why) => Err(why.to_string()),
        };
        Self { steps, result }
    }
}
