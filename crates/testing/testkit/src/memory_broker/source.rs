//! The source: waits for the messages of its subscriptions.

use std::sync::Arc;

use bridge_core::{
    Acknowledge, BoxFuture, Delivery, MarkOwnedError, Message, QoS, Receipt, Source, SourceState,
    TopicFilter,
};

use crate::memory_broker::MemoryBroker;
use crate::memory_broker::backlog::{ConsumerId, DeliveredMessage, DeliveryTag};
use crate::memory_broker::state::{ConsumerStep, SubscriptionKey};

/// A session that receives messages from a [`MemoryBroker`]. When it is dropped or closed, its
/// unsettled messages stay with the subscriptions, and the next source of the client gets them.
#[derive(Debug)]
pub struct MemorySource {
    broker: MemoryBroker,
    consumer: ConsumerId,
}

impl MemorySource {
    pub(crate) const fn new(broker: MemoryBroker, consumer: ConsumerId) -> Self {
        Self { broker, consumer }
    }

    /// Closes the source and ends its subscriptions with all their messages. The subscription of a
    /// share group ends with its last source.
    pub fn unsubscribe(self) {
        self.broker
            .with_state_mut(|state, _| state.end(self.consumer));
    }

    async fn wait(&self) -> Option<Delivery> {
        loop {
            let bell = self.broker.notify().notified();
            tokio::pin!(bell);
            // From now on, no notification is missed.
            bell.as_mut().enable();
            let (step, now) = self
                .broker
                .with_state(|state, now| (state.step(self.consumer, now), now));
            match step {
                ConsumerStep::Deliver {
                    key,
                    number,
                    ticket,
                    qos,
                    taken,
                } => {
                    let claim = UnackedDelivery {
                        broker: self.broker.clone(),
                        key,
                        number,
                        ticket,
                    };
                    return Some(delivery(claim, qos, taken));
                }
                ConsumerStep::Closed => return None,
                ConsumerStep::Wait(None) => bell.await,
                ConsumerStep::Wait(Some(until)) => {
                    let pause = tokio::time::sleep(until.saturating_sub(now.monotonic));
                    tokio::select! {
                        () = bell => {}
                        () = pause => {}
                    }
                }
            }
        }
    }
}

fn delivery(claim: UnackedDelivery, qos: QoS, taken: DeliveredMessage) -> Delivery {
    Delivery {
        message: Message {
            qos,
            ..Arc::unwrap_or_clone(taken.message)
        },
        // The expiry interval starts at this time: the broker itself does not reduce it.
        received: taken.received,
        redelivered: taken.redelivered,
        replay: None,
        exchange: None,
        acknowledge: Receipt::new(MemoryAckHandle(Some(claim))),
    }
}

impl Source for MemorySource {
    fn next(&self) -> BoxFuture<'_, Option<Delivery>> {
        Box::pin(self.wait())
    }

    fn mark_subscription_owned<'a>(
        &'a self,
        stream: &'a TopicFilter,
        group: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), MarkOwnedError>> {
        Box::pin(async move {
            let found = self
                .broker
                .with_state_mut(|state, _| state.own(self.consumer, stream, group));
            found
                .then_some(())
                .ok_or(MarkOwnedError::NoSuchSubscription)
        })
    }

    fn state(&self) -> SourceState {
        let attached = self
            .broker
            .with_state(|state, _| state.is_attached(self.consumer));
        if attached {
            SourceState::Subscribed
        } else {
            SourceState::Down
        }
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            self.broker
                .with_state_mut(|state, _| state.detach(self.consumer));
        })
    }
}

impl Drop for MemorySource {
    fn drop(&mut self) {
        self.broker
            .with_state_mut(|state, _| state.detach(self.consumer));
    }
}

/// One delivery of one message.
#[derive(Debug)]
struct UnackedDelivery {
    broker: MemoryBroker,
    key: SubscriptionKey,
    number: u64,
    ticket: DeliveryTag,
}

/// The right to acknowledge a delivery. Dropping it unused leaves the message.
#[derive(Debug)]
struct MemoryAckHandle(Option<UnackedDelivery>);

impl Acknowledge for MemoryAckHandle {
    fn settled(mut self: Box<Self>) {
        if let Some(claim) = self.0.take() {
            let (key, number, ticket) = (&claim.key, claim.number, claim.ticket);
            claim
                .broker
                .with_state_mut(|state, _| state.settle(key, number, ticket));
        }
    }

    fn leave(self: Box<Self>) {
        // Dropping `self` leaves the message.
    }
}

impl Drop for MemoryAckHandle {
    fn drop(&mut self) {
        if let Some(claim) = self.0.take() {
            let (key, number, ticket) = (&claim.key, claim.number, claim.ticket);
            claim
                .broker
                .with_state_mut(|state, now| state.leave(key, number, ticket, now.monotonic));
        }
    }
}
