//! Connects to a broker once, to learn whether a session can, how long each step takes, and the
//! limits of the broker.

use std::sync::Arc;
use std::task::Context;
use std::time::Duration;

use bridge_core::{Clock, ReasonCode};
use bridge_mqtt::{AckTicket, ConnectionParams, Publish};
use bridge_transport_kit::BrokerLimits;

use crate::connection::{
    ConnectOptions, DisconnectReason, MessageHandler, MqttConnection, SharedClient,
};
use crate::role::ConnectionRole;
use crate::session::connector::BrokerConnector;
use crate::stats::Counters;
use crate::{SessionConfig, SessionKind};

/// The result of connecting once.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConnectCheck {
    /// The steps and how long each took.
    pub steps: Vec<(&'static str, Duration)>,
    /// The limits of the broker, or why it could not be connected to.
    pub result: Result<BrokerLimits, String>,
    /// The broker had a session for this connection.
    pub session_present: bool,
    /// The broker was reached, and did not accept the CONNECT.
    pub is_refused: bool,
}

/// Acknowledges nothing, so a session that the broker keeps loses no message.
struct NoMessages;

impl MessageHandler for NoMessages {
    // With a smaller limit than that of the reader, the broker would discard messages.
    const READS: bool = true;

    fn connected(&mut self, _: &ConnectionParams) {}

    fn has_room(&mut self, _: &mut Context<'_>) -> bool {
        true
    }

    fn message(&mut self, _: Publish, _: Option<AckTicket>) {}
}

impl ConnectCheck {
    /// Opens a connection to the preferred broker, and sends no CONNECT. Returns the steps, and why
    /// this failed.
    pub(crate) async fn reach(
        config: SessionConfig,
        clock: Arc<dyn Clock>,
    ) -> (Vec<(&'static str, Duration)>, Option<String>) {
        let mut connector = connector(Arc::new(config), clock);
        let failure = connector.open().await.err();
        (
            connector.steps().taken(),
            failure.map(|why| why.to_string()),
        )
    }

    /// Connects as the session would, to its preferred broker, and disconnects. A persistent session
    /// is resumed, and keeps its messages and its expiry.
    pub async fn run(config: SessionConfig, clock: Arc<dyn Clock>) -> Self {
        let config = Arc::new(config);
        let line = Arc::new(SharedClient::new(&config, Arc::clone(&clock)));
        let mut approach = connector(Arc::clone(&config), Arc::clone(&clock));
        let opening = ConnectOptions {
            client_id: &config.client_id,
            clean_start: config.kind == SessionKind::Ephemeral,
            session_expiry: config.kind.expiry_seconds().unwrap_or_default(),
            follows: false,
            status: None,
        };
        let began = clock.monotonic();
        let opened = MqttConnection::open(&line, opening, &mut approach, NoMessages).await;
        let mut steps = approach.steps().taken();
        let session_present = opened
            .as_ref()
            .is_ok_and(|(_, accepted)| accepted.connack.session_present);
        let is_refused = matches!(
            opened,
            Err(DisconnectReason::Refused(_) | DisconnectReason::ClosedUnanswered)
        );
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
        Self {
            steps,
            result,
            session_present,
            is_refused,
        }
    }
}

fn connector(config: Arc<SessionConfig>, clock: Arc<dyn Clock>) -> BrokerConnector {
    let counters = Arc::new(Counters::default());
    BrokerConnector::new(config, ConnectionRole::new(false), clock, counters)
}
