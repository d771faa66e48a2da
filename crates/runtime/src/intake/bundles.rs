//! Turns a bundle into deliveries of its messages, for the routes with `from.unpack`. For the
//! design see `docs/dev/design-delivery.md#bundles`.

use std::iter::Zip;
use std::sync::Arc;
use std::vec;

use bridge_core::bundle::BundleReader;
use bridge_core::{
    Delivery, MessageStage, QoS, Reason, Receipt, RetainedReplay, StoredMessage, Timestamp, Topic,
};
use tokio::sync::OwnedSemaphorePermit;

use super::Intake;
use super::route_table::RouteTable;
use super::steps::StepDebt;
use crate::delivery::binding::RunningBinding;
use crate::settlement::{self, SettlementToken, Urgency};

/// A bundle whose messages are being given to their bindings, one at a time as memory allows. Its source is
/// acknowledged when all of them have settled (I07).
#[derive(Debug)]
pub(super) struct OpenBundle {
    /// The topic on which it has arrived. This decides which routes get its messages.
    pub(super) topic: Topic,
    received: Timestamp,
    redelivered: bool,
    /// Whether its source delivers it again if it is left there.
    can_return: bool,
    replay: Option<RetainedReplay>,
    messages: Zip<BundleReader, vec::IntoIter<SettlementToken>>,
}

impl Iterator for OpenBundle {
    type Item = Delivery;

    fn next(&mut self) -> Option<Delivery> {
        let (message, token) = self.messages.next()?;
        if self.can_return && token.is_left() {
            // A message of the bundle was left with the source. Stop here, because the remaining
            // messages would overtake it (I08).
            return None;
        }
        Some(Delivery {
            replay: self.replay.clone().map(|replay| RetainedReplay {
                qos: message.qos,
                ..replay
            }),
            message,
            received: self.received,
            redelivered: self.redelivered,
            exchange: None,
            acknowledge: Receipt::new(token),
        })
    }
}

impl Intake {
    /// Opens a message as a bundle, if one of `bindings` belongs to a route that unpacks. An invalid bundle
    /// becomes a dead letter at these bindings. They are removed from `bindings`, and the returned delivery
    /// is for the others.
    pub(super) fn open_bundle(
        &self,
        routes: &RouteTable,
        mut delivery: Delivery,
        bindings: &mut Vec<Arc<RunningBinding>>,
        share: &mut OwnedSemaphorePermit,
        debt: &mut StepDebt,
    ) -> (Option<Delivery>, Option<OpenBundle>) {
        let unpacking = routes.take_unpacking(bindings);
        if unpacking.is_empty() {
            return (Some(delivery), None);
        }
        // Measure the time: a bundle of a few kilobytes can decompress to megabytes.
        let began = self.clock.monotonic();
        let opened = BundleReader::open(&delivery.message, delivery.received);
        debt.busy += self.clock.monotonic().saturating_sub(began);
        // Each message of a valid bundle reserves its own memory. So the bundle keeps none, or its
        // messages could wait for that memory for ever.
        let (parts, kept) = match &opened {
            Ok(messages) => (messages.len(), 0),
            Err(_) => (unpacking.len(), share.num_permits()),
        };
        let Some(kept) = share.split(kept) else {
            // This cannot happen: the share has that many permits.
            return (None, None);
        };
        let count = parts + usize::from(!bindings.is_empty());
        let mut tokens = settlement::tokens(delivery.acknowledge, kept, count, &Urgency::None);
        let for_others = tokens.split_off(parts).pop();
        let bundle = match opened {
            Ok(messages) => Some(OpenBundle {
                topic: delivery.message.topic.clone(),
                received: delivery.received,
                redelivered: delivery.redelivered,
                can_return: delivery.message.qos != QoS::AtMostOnce && self.source.redelivers(),
                replay: delivery.replay.clone(),
                messages: messages.zip(tokens),
            }),
            Err(why) => {
                self.metrics.received.inc_by(bindings.is_empty().into());
                let message = delivery.message.clone();
                let stored = Arc::new(StoredMessage {
                    id: self.new_id(delivery.received),
                    cause: None,
                    original: None,
                    exchange: None,
                    stage: MessageStage::InvalidBundle,
                    session: self.session.clone(),
                    received: delivery.received,
                    message,
                });
                for (binding, token) in unpacking.iter().zip(tokens) {
                    binding.arrive_failed(&stored, token, Reason::InvalidBundle, why.to_string());
                }
                None
            }
        };
        let Some(token) = for_others else {
            return (None, bundle);
        };
        delivery.acknowledge = Receipt::new(token);
        (Some(delivery), bundle)
    }
}
