//! The sink. Each message is answered immediately.

use bridge_core::{
    AckPacket, AdmissionError, Answer, BoxFuture, ConnectionLimits, LinkState, LocalRefusal,
    Message, Name, Publication, QoS, ReasonCode, Sink,
};
use tokio::sync::watch;

use crate::memory_broker::MemoryBroker;
use crate::memory_broker::state::MemoryPublishResult;

/// A session that publishes to a [`MemoryBroker`]. Connected until it is closed.
///
/// If a subscription has no room for a message, the message is refused for now, with 0x97 (quota
/// exceeded). So the publisher keeps it: nothing is lost, and the memory use stays limited.
#[derive(Debug)]
pub struct MemorySink {
    broker: MemoryBroker,
    client: Name,
    link: watch::Sender<LinkState>,
}

impl MemorySink {
    pub(crate) fn new(broker: MemoryBroker, client: Name) -> Self {
        let options = broker.options();
        let limits = ConnectionLimits {
            window: u16::MAX,
            connections: 1,
            maximum_packet_size: None,
            maximum_qos: QoS::ExactlyOnce,
            retain_available: options.retained.is_some(),
        };
        Self {
            broker,
            client,
            link: watch::Sender::new(LinkState::Up {
                epoch: 1,
                after_refusal: false,
                idle_for: std::time::Duration::ZERO,
                limits,
            }),
        }
    }

    fn offer(&self, outgoing: Message) -> Result<Answer, AdmissionError> {
        let LinkState::Up { limits, .. } = self.link() else {
            return Err(AdmissionError::Unavailable);
        };
        let largest = self.broker.options().waiting.max_bytes;
        if let Some(refusal) = refused(&outgoing, limits, largest) {
            return Err(AdmissionError::Refused(refusal));
        }
        let by = match outgoing.qos {
            QoS::AtMostOnce => AckPacket::Written,
            QoS::AtLeastOnce | QoS::ExactlyOnce => AckPacket::PubAck,
        };
        let (code, reason_string) = match self.broker.publish(&self.client, outgoing) {
            MemoryPublishResult::To(0) => (ReasonCode::NO_MATCHING_SUBSCRIBERS, None),
            MemoryPublishResult::To(_) => (ReasonCode::SUCCESS, None),
            MemoryPublishResult::NoRoom => (
                ReasonCode::QUOTA_EXCEEDED,
                Some("a subscription or the store of retained messages is full".to_owned()),
            ),
        };
        Ok(Answer::Answered {
            by,
            code,
            reason_string,
        })
    }
}

/// Why `outgoing` can never be published to this broker; `None` if it can.
fn refused(outgoing: &Message, limits: ConnectionLimits, max_bytes: u64) -> Option<LocalRefusal> {
    let size = outgoing.size();
    if size > max_bytes {
        return Some(LocalRefusal::PacketTooLarge {
            size,
            maximum: max_bytes,
        });
    }
    (outgoing.retain && !limits.retain_available).then_some(LocalRefusal::RetainUnavailable)
}

impl Sink for MemorySink {
    fn send(&self, run: Vec<Publication>) -> BoxFuture<'_, ()> {
        for Publication { outgoing, reply } in run {
            reply.send(self.offer(outgoing.message));
        }
        Box::pin(std::future::ready(()))
    }

    fn link(&self) -> LinkState {
        *self.link.borrow()
    }

    fn changed(&self, seen: LinkState) -> BoxFuture<'_, LinkState> {
        let mut link = self.link.subscribe();
        Box::pin(async move {
            // This error cannot happen: `self` owns the sender.
            link.wait_for(|now| *now != seen)
                .await
                .map_or(LinkState::Down, |now| *now)
        })
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        self.link.send_replace(LinkState::Down);
        Box::pin(async {})
    }
}
