//! The world of these tests: the clock and the network of the machine, and Mosquitto.

use std::sync::Arc;

use bridge_core::{Clock, SystemClock};
use bridge_testkit::{ClientOptions, Mosquitto, RawPublish, wait_until};
use bridge_transport::Network;

use crate::common::DEADLINE;

pub(crate) const fn network() -> Network {
    Network::System
}

pub(crate) fn clock() -> Arc<dyn Clock> {
    Arc::new(SystemClock::new())
}

/// Waits until a broker has read this many DISCONNECT packets of a client, and so everything that
/// was sent before. Until then, a new connection of the client would make the broker drop the
/// unread bytes.
pub(crate) async fn gone(broker: &Mosquitto, client_id: &str, times: usize) {
    let line = format!("Client {client_id} disconnected.");
    wait_until("the client is gone", DEADLINE, || {
        broker.log().matches(&line).count() >= times
    })
    .await;
}

/// The messages that the broker has kept for a client that is no longer connected.
pub(crate) async fn kept_for(broker: &Mosquitto, client_id: &str) -> Vec<RawPublish> {
    let options = ClientOptions::new(client_id).resumed(DEADLINE);
    let mut after = options.connect(broker.port()).await.unwrap();
    // A new message is queued behind all that the broker has kept.
    let end = format!("end/{client_id}");
    after.subscribe(&[(&end, 1)]).await.unwrap();
    after.publish(RawPublish::new(&end, "")).await.unwrap();
    let mut kept = Vec::new();
    loop {
        match after.recv(DEADLINE).await.unwrap() {
            message if message.topic == end => return kept,
            message => kept.push(message),
        }
    }
}

/// Whether the client `r` has ended another subscription than those that fetch retained messages.
pub(crate) fn has_unsubscribed(broker: &Mosquitto) -> bool {
    let log = broker.log();
    let fetches = log.matches("/# (QoS 0)").count();
    log.matches("Received UNSUBSCRIBE from r").count() > fetches
}
