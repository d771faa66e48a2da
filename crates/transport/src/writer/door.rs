//! Publishes on one connection: adapts each message to the limits of the broker, and waits for a
//! place in the window.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use bridge_core::{Admitted, Answer, Limits, Message, NotAdmitted, Properties, QoS, Unanswered};
use bridge_mqtt::Published;
use tokio::sync::{Semaphore, oneshot};
use tracing::warn;

use super::Shared;
use super::packet::{self, Adapted, Policies};
use crate::Protocol;
use crate::connection::{Claim, Line, answer_of};

/// The access to one connection for publishing.
#[derive(Debug)]
pub(super) struct Door {
    limits: Limits,
    /// The free places in the window, given out in the order of the calls. Closed when the
    /// connection has ended.
    places: Arc<Semaphore>,
    /// One permit, so that no call overtakes a QoS 0 message that waits for a congested line.
    turn: Semaphore,
    /// No more messages are accepted.
    closed: AtomicBool,
    /// The kinds of adaptation that were logged on this connection.
    announced: Mutex<Adapted>,
}

impl Door {
    pub(super) fn new(limits: Limits, places: Arc<Semaphore>) -> Self {
        Self {
            limits,
            places,
            turn: Semaphore::new(1),
            closed: AtomicBool::new(false),
            announced: Mutex::default(),
        }
    }

    /// Waits for a place in the window, and publishes.
    pub(super) async fn publish(
        &self,
        shared: &Shared,
        mut message: Message,
    ) -> Result<Admitted, NotAdmitted> {
        let config = &shared.config;
        let properties_lost =
            config.protocol == Protocol::V311 && message.properties != Properties::default();
        if properties_lost {
            message.properties = Properties::default();
        }
        let policies = Policies {
            qos: config.qos_unavailable,
            retain: config.retain_unavailable,
        };
        let given_up = packet::adapt(&mut message, &self.limits, policies);
        packet::check(config.protocol, &message, &self.limits).map_err(NotAdmitted::Refused)?;
        let is_qos0 = message.qos == QoS::AtMostOnce;
        let must_wait =
            self.turn.available_permits() == 0 || (is_qos0 && shared.line.is_congested());
        let turn = if must_wait {
            self.turn.acquire().await.ok()
        } else {
            None
        };
        if must_wait && is_qos0 {
            shared
                .line
                .until(|client| !client.is_congested() || self.places.is_closed())
                .await;
        }
        let place = Arc::clone(&self.places).acquire_owned().await;
        let place = place.map_err(|_| NotAdmitted::LinkDown)?;
        if self.closed.load(Ordering::Acquire) {
            return Err(NotAdmitted::LinkDown);
        }
        let (claim, answer) = oneshot::channel();
        let claim = Claim::Message(claim, place);
        let published = shared.line.with_client(|client, now| {
            // The connection that this place belongs to may have ended in the meantime.
            if self.places.is_closed() {
                return Published::NotNow(claim);
            }
            client.publish(&message, claim, now)
        });
        drop(turn);
        match published {
            Published::Sent => {}
            Published::Finished(claim, ack) => claim.told(answer_of(ack), &shared.counters),
            Published::NotNow(_) => return Err(NotAdmitted::LinkDown),
        }
        shared.counters.admitted.add(1);
        shared.counters.properties_lost.add(properties_lost.into());
        if given_up != Adapted::default() {
            self.count(shared, given_up);
        }
        Ok(Box::pin(async {
            // The connection always sends an answer, except if its task fails.
            let lost = Answer::Unanswered(Unanswered::MayHaveBeenSent);
            answer.await.unwrap_or(lost)
        }))
    }

    /// Counts how a message was adapted, and logs each kind once for each connection.
    fn count(&self, shared: &Shared, given_up: Adapted) {
        let counters = &shared.counters;
        counters.qos_downgraded.add(given_up.qos.into());
        counters.retain_stripped.add(given_up.retain.into());
        let mut announced = self
            .announced
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let new = Adapted {
            qos: given_up.qos && !announced.qos,
            retain: given_up.retain && !announced.retain,
        };
        announced.qos |= new.qos;
        announced.retain |= new.retain;
        drop(announced);
        if new != Adapted::default() {
            warn!(
                event = "message_adapted",
                session = %shared.config.name,
                broker = %shared.config.brokers,
                qos_downgraded = new.qos,
                retain_stripped = new.retain,
                "the broker does not support the QoS or the retain flag of some messages: as \
                 configured, they are sent with a lower QoS or without the flag, and counted"
            );
        }
    }

    /// Stops accepting messages.
    pub(super) fn close(&self) {
        self.closed.store(true, Ordering::Release);
    }

    /// Completes when all accepted messages are answered or confirmed, or when the connection has
    /// ended. Messages that a stop has left in the queue are not awaited.
    pub(super) async fn answered(&self, line: &Line) {
        if line.is_abandoned() {
            return;
        }
        let _ = self
            .places
            .acquire_many(u32::from(self.limits.window))
            .await;
        line.confirm_qos0().await;
    }
}
