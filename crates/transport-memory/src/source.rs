//! The source: waits for the messages of its subscriptions.

use std::sync::Arc;

use bridge_core::{
    Acknowledge, BoxFuture, Delivery, Message, NotOwned, QoS, Source, SourceState, TopicFilter,
};

use crate::MemoryBroker;
use crate::backlog::{Consumer, Taken, Ticket};
use crate::state::{Key, Step};

/// A session that receives messages from a [`MemoryBroker`]. When it is dropped or closed, its
/// unsettled messages stay with the subscriptions, and the next source of the client gets them.
#[derive(Debug)]
pub struct MemorySource {
    broker: MemoryBroker,
    consumer: Consumer,
}

impl MemorySource {
    pub(crate) const fn new(broker: MemoryBroker, consumer: Consumer) -> Self {
        Self { broker, consumer }
    }

    /// Closes the source and ends its subscriptions with all their messages. The subscription of a
    /// share group ends with its last source.
    pub fn unsubscribe(self) {
        self.broker.change(|state, _| state.end(self.consumer));
    }

    async fn wait(&self) -> Option<Delivery> {
        loop {
            let bell = self.broker.bell().notified();
            tokio::pin!(bell);
            // From now on, no notification is missed.
            bell.as_mut().enable();
            let (step, now) = self
                .broker
                .look(|state, now| (state.step(self.consumer, now), now));
            match step {
                Step::Deliver {
                    key,
                    number,
                    ticket,
                    qos,
                    taken,
                } => {
                    let claim = Claim {
                        broker: self.broker.clone(),
                        key,
                        number,
                        ticket,
                    };
                    return Some(delivery(claim, qos, taken));
                }
                Step::Closed => return None,
                Step::Wait(None) => bell.await,
                Step::Wait(Some(until)) => {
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

fn delivery(claim: Claim, qos: QoS, taken: Taken) -> Delivery {
    Delivery {
        message: Message {
            qos,
            ..Arc::unwrap_or_clone(taken.message)
        },
        // The expiry interval starts at this time: the broker itself does not reduce it.
        received: taken.received,
        redelivered: taken.redelivered,
        acknowledge: Box::new(Receipt(Some(claim))),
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
    ) -> BoxFuture<'a, Result<(), NotOwned>> {
        Box::pin(async move {
            let found = self
                .broker
                .change(|state, _| state.own(self.consumer, stream, group));
            found.then_some(()).ok_or(NotOwned::NoSuchSubscription)
        })
    }

    fn state(&self) -> SourceState {
        let attached = self
            .broker
            .look(|state, _| state.is_attached(self.consumer));
        if attached {
            SourceState::Subscribed
        } else {
            SourceState::Down
        }
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async { self.broker.change(|state, _| state.detach(self.consumer)) })
    }
}

impl Drop for MemorySource {
    fn drop(&mut self) {
        self.broker.change(|state, _| state.detach(self.consumer));
    }
}

/// One delivery of one message.
#[derive(Debug)]
struct Claim {
    broker: MemoryBroker,
    key: Key,
    number: u64,
    ticket: Ticket,
}

/// The right to acknowledge a delivery. Dropping it unused leaves the message.
#[derive(Debug)]
struct Receipt(Option<Claim>);

impl Acknowledge for Receipt {
    fn settled(mut self: Box<Self>) {
        if let Some(claim) = self.0.take() {
            let (key, number, ticket) = (&claim.key, claim.number, claim.ticket);
            claim
                .broker
                .change(|state, _| state.settle(key, number, ticket));
        }
    }

    fn leave(self: Box<Self>) {
        // Dropping `self` leaves the message.
    }
}

impl Drop for Receipt {
    fn drop(&mut self) {
        if let Some(claim) = self.0.take() {
            let (key, number, ticket) = (&claim.key, claim.number, claim.ticket);
            claim
                .broker
                .change(|state, now| state.leave(key, number, ticket, now.monotonic));
        }
    }
}
