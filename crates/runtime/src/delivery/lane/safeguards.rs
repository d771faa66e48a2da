//! What a binding changes in a message by default, so that no message is lost unseen or goes round
//! for ever (I43): it [raises QoS 0](crate::delivery::policy::Qos0Fallback), and it
//! [marks the message](crate::route::loop_mark).

use bridge_core::{ConnectionLimits, LinkState, Message, QoS, Reason, StoredMessage};

use super::Lane;
use crate::delivery::order::EntryGroup;
use crate::route::loop_mark::{add_mark, has_mark, remove_marks};
use crate::route::mapping::MappingError;

/// Room for the mark, and for the parts of a packet that [`Message::size`] leaves out. A message with less
/// room below the largest packet of the broker is sent without the mark.
const MARK_HEADROOM: u64 = 128;

impl Lane {
    /// Whether this message has QoS 0, and gets QoS 1 as long as the binding keeps up.
    pub(super) fn would_raise_qos(&self, stored: &StoredMessage) -> bool {
        let spec = &self.config.spec;
        spec.envelope.raises_qos_0
            && spec.qos_of(&stored.message) == QoS::AtMostOnce
            && matches!(self.link.get(), LinkState::Up { limits, .. } if limits.maximum_qos > QoS::AtMostOnce)
    }

    /// Whether this message gets QoS 1 in place of QoS 0, if it is offered now.
    pub(super) fn raises_qos(&self, stored: &StoredMessage) -> bool {
        self.would_raise_qos(stored) && !self.qos0.is_active(self.now())
    }

    /// Decides whether the send window keeps the binding from keeping up. The worker calls this when nothing
    /// more can be offered. `waits_in_sink` says that the sink has not admitted all offers yet.
    pub(crate) fn review_window(&mut self, waits_in_sink: bool, is_full: impl FnOnce() -> bool) {
        if !self.qos0.needs_review() {
            return;
        }
        let has_backlog = waits_in_sink
            || self.prefetcher.is_behind()
            || self.entries.has(EntryGroup::Prefetched)
            || self.entries.has(EntryGroup::Arrived);
        let is_window_full = || {
            let in_flight = self.entries.quantity(EntryGroup::InFlight).entries;
            in_flight >= self.config.spec.max_in_flight.get().into() || (waits_in_sink && is_full())
        };
        let now = self.now();
        if let Some(rate) = self.qos0.review(has_backlog, is_window_full, now) {
            self.reporter.qos_0_kept(rate, now);
        }
    }

    /// Adds the mark of this binding to a message.
    ///
    /// # Errors
    /// The message has this mark already. A redriven or resent message may pass again.
    pub(super) fn mark(
        &self,
        message: &mut Message,
        is_from_operator: bool,
        limits: &ConnectionLimits,
    ) -> Result<(), MappingError> {
        let envelope = &self.config.spec.envelope;
        let size = message.size() + MARK_HEADROOM;
        let has_room = limits
            .maximum_packet_size
            .is_none_or(|most| size <= most.into());
        let pairs = &mut message.properties.user_properties;
        let Some(mark) = &envelope.loop_mark else {
            // On MQTT 3.1.1, the marks of other bridges would count as lost properties.
            if !self.config.orders_by_key() {
                remove_marks(pairs);
            }
            return Ok(());
        };
        match (has_mark(pairs, mark), is_from_operator) {
            (true, false) => {
                let why = "not sent: the destination already has this message, and another bridge or a \
                           client has brought it back, so delete it; give the two directions different \
                           topics, or use one bridge with `direction: both`";
                return Err(MappingError::Explained(Reason::TooManyHops, why.to_owned()));
            }
            (false, _) if has_room => add_mark(pairs, mark),
            _ => {}
        }
        Ok(())
    }
}
