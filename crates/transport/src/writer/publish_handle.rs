//! Publishes on one connection: adapts each message to the limits of the broker, and waits for a
//! place in the window.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use bridge_core::{
    AdmissionError, Answer, AnswerFuture, ConnectionLimits, Message, Properties, QoS, Unanswered,
    bundle,
};
use bridge_mqtt::PublishResult;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit, oneshot};
use tracing::warn;

use super::WriterShared;
use super::packet::{self, DowngradePolicies, Downgrades};
use crate::Protocol;
use crate::connection::{ResponseSlot, SharedClient, answer_of};

/// The access to one connection for publishing.
#[derive(Debug)]
pub(super) struct PublishHandle {
    limits: ConnectionLimits,
    /// The free places in the window, given out in the order of the calls. Closed when the
    /// connection has ended.
    window_permits: Arc<Semaphore>,
    /// One permit, so that no call overtakes a QoS 0 message that waits for a congested line.
    qos0_order: Semaphore,
    /// No more messages are accepted.
    closed: AtomicBool,
    /// The kinds of adaptation that were logged on this connection.
    logged_adaptations: Mutex<Downgrades>,
}

impl PublishHandle {
    pub(super) fn new(limits: ConnectionLimits, window_permits: Arc<Semaphore>) -> Self {
        Self {
            limits,
            window_permits,
            qos0_order: Semaphore::new(1),
            closed: AtomicBool::new(false),
            logged_adaptations: Mutex::default(),
        }
    }

    /// Waits for a place in the window, and publishes.
    pub(super) async fn publish(
        &self,
        shared: &WriterShared,
        mut message: Message,
    ) -> Result<AnswerFuture, AdmissionError> {
        let config = &shared.config;
        let mut properties_lost =
            config.protocol == Protocol::V311 && message.properties != Properties::default();
        if properties_lost {
            // A bundle has the properties of its messages in its payload.
            properties_lost = !bundle::is_bundle(&message.payload);
            message.properties = Properties::default();
        }
        let policies = DowngradePolicies {
            qos: config.qos_unavailable,
            retain: config.retain_unavailable,
        };
        let given_up = packet::adapt(&mut message, &self.limits, policies);
        shared.order().mark(&mut message);
        packet::check(config.protocol, &message, &self.limits).map_err(AdmissionError::Refused)?;
        let rate_turn = self.rate_turn(&shared.line, &message).await?;
        let is_qos0 = message.qos == QoS::AtMostOnce;
        let must_wait =
            self.qos0_order.available_permits() == 0 || (is_qos0 && shared.line.is_congested());
        let turn = if must_wait {
            self.qos0_order.acquire().await.ok()
        } else {
            None
        };
        if must_wait && is_qos0 {
            shared
                .line
                .until(|client| !client.is_congested() || self.window_permits.is_closed())
                .await;
        }
        let place = Arc::clone(&self.window_permits).acquire_owned().await;
        let place = place.map_err(|_| AdmissionError::LinkDown)?;
        if self.closed.load(Ordering::Acquire) {
            return Err(AdmissionError::LinkDown);
        }
        shared.order().publishing(&message);
        let (claim, answer) = oneshot::channel();
        let claim = ResponseSlot::Message(claim, place);
        let published = shared.line.with_client(|client, now| {
            // The connection that this place belongs to may have ended in the meantime.
            if self.window_permits.is_closed() {
                return PublishResult::NotNow(claim);
            }
            if message.retain && self.limits.maximum_qos == QoS::ExactlyOnce {
                client.prepare_retained(now);
            }
            client.publish(&message, claim, now)
        });
        if matches!(published, PublishResult::Sent) {
            shared.line.limiter.published(&message);
        }
        drop((turn, rate_turn));
        match published {
            PublishResult::Sent => {}
            PublishResult::Finished(claim, ack) => claim.complete(answer_of(ack), &shared.counters),
            PublishResult::NotNow(_) => return Err(AdmissionError::LinkDown),
        }
        shared.counters.admitted.add(1);
        shared.counters.properties_lost.add(properties_lost.into());
        if given_up != Downgrades::default() {
            self.count(shared, given_up);
        }
        // An ordered value is known by its echo. If the echo is lost, a replay has to take its place.
        let retained = (message.retain && !shared.order().orders(&message))
            .then(|| shared.retained_echoes().published(&message));
        let retained = retained
            .flatten()
            .map(|digest| (Arc::clone(&shared.retained_echoes), digest));
        Ok(Box::pin(async move {
            // The connection always sends an answer, except if its task fails.
            let lost = Answer::Unanswered(Unanswered::MayHaveBeenSent);
            let answer = answer.await.unwrap_or(lost);
            if let (Some((echoes, digest)), Answer::Answered { code, .. }) = (retained, &answer) {
                let mut echoes = echoes.lock().unwrap_or_else(PoisonError::into_inner);
                echoes.answered(digest, !code.is_refusal());
            }
            answer
        }))
    }

    /// Waits until the declared rates allow `message`, or until the connection has ended.
    async fn rate_turn<'a>(
        &self,
        line: &'a SharedClient,
        message: &Message,
    ) -> Result<Option<SemaphorePermit<'a>>, AdmissionError> {
        tokio::select! {
            biased;
            turn = line.limiter.publish_turn(message) => Ok(turn),
            () = line.until(|_| self.window_permits.is_closed()) => Err(AdmissionError::LinkDown),
        }
    }

    /// Counts how a message was adapted, and logs each kind once for each connection.
    fn count(&self, shared: &WriterShared, given_up: Downgrades) {
        let counters = &shared.counters;
        counters.qos_downgraded.add(given_up.qos.into());
        counters.retain_stripped.add(given_up.retain.into());
        let mut announced = self
            .logged_adaptations
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let new = Downgrades {
            qos: given_up.qos && !announced.qos,
            retain: given_up.retain && !announced.retain,
        };
        announced.qos |= new.qos;
        announced.retain |= new.retain;
        drop(announced);
        if new != Downgrades::default() {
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
    pub(super) async fn answered(&self, line: &SharedClient) {
        if line.is_abandoned() {
            return;
        }
        drop(self.whole_window().await);
        line.confirm_qos0().await;
    }

    /// Waits until no message is unanswered. Returns all places, or `None` if the connection has
    /// ended.
    pub(super) async fn whole_window(&self) -> Option<OwnedSemaphorePermit> {
        let places = u32::from(self.limits.window);
        let permits = Arc::clone(&self.window_permits);
        permits.acquire_many_owned(places).await.ok()
    }
}
