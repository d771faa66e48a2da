//! Keeps a message that no route takes as a dead letter (I43). Such a message is the backlog of an earlier
//! filter, has a topic that its broker has changed, or is not valid MQTT.

use std::sync::Arc;

use bridge_core::{Delivery, DiscardReason, MessageId, MessageStage, Reason, StoredMessage, Topic};

use super::Intake;
use super::route_table::RouteTable;
use crate::delivery::binding::RunningBinding;
use crate::settlement::SettlementToken;

impl Intake {
    /// Counts a message that no route takes, and returns the bindings that keep it. If there are none, the
    /// trail records the message as dropped.
    pub(super) fn report_unrouted<'a>(
        &self,
        routes: &'a RouteTable,
        delivery: &Delivery,
        id: MessageId,
        is_unpacked: bool,
    ) -> &'a [Arc<RunningBinding>] {
        self.metrics.unrouted.inc();
        let message = &delivery.message;
        let keepers = routes.report_unrouted(&message.topic);
        // The source still has a retained message that it has replayed, and `unpack` lists what a bundle
        // may bring.
        if !keepers.is_empty() && delivery.replay.is_none() && !is_unpacked {
            return keepers;
        }
        let (topic, size) = (message.topic.clone(), message.payload.len() as u64);
        let record = || self.discard_record(id, topic, size, DiscardReason::Unrouted);
        let key = routes.trail_key.clone();
        self.trail.with_key(key).record(message, record);
        &[]
    }
}

pub(super) fn keep(
    received: &StoredMessage,
    bindings: &[Arc<RunningBinding>],
    tokens: Vec<SettlementToken>,
) {
    let stored = Arc::new(StoredMessage {
        stage: MessageStage::Unrouted,
        exchange: None,
        ..received.clone()
    });
    let why = if stored
        .message
        .topic
        .as_str()
        .starts_with(Topic::INVALID_PREFIX)
    {
        "not sent: its topic or a property is not valid MQTT; correct the publisher"
    } else {
        "not sent: no route takes its topic; add a filter for it to this route, and then redrive it"
    };
    for (binding, token) in bindings.iter().zip(tokens) {
        binding.arrive_failed(&stored, token, Reason::Unrouted, why.to_owned());
    }
}
