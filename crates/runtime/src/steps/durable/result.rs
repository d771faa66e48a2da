//! A new message of a durable step, and the form in which the state keeps it until it has settled.

use std::sync::Arc;

use bridge_core::codec::{ByteReader, put_short, put_varint};
use bridge_core::{
    BindingKey, Bytes, EventTime, Message, MessageId, Name, OriginalRef, Payload, QoS, ResultBasis,
    StepId, StoredMessage, Timestamp, Topic,
};

use super::{HeldMessage, RouteState};
use crate::steps::renew_idempotency_key;
use crate::steps::table::SavedValue;

pub(crate) struct EmittedResult {
    pub(crate) stored: Arc<StoredMessage>,
    pub(crate) state: Arc<RouteState>,
    /// The queue of the binding of the step; `None` for a step of the route.
    pub(crate) queue: Option<BindingKey>,
    /// Only a resend needs this, so the state does not keep it.
    pub(in crate::steps) basis: Option<ResultBasis>,
    /// Whether it is sent also if its state cannot be written, as an alarm is. A result with a revision is not: a
    /// crash could take its state back, and a later correction would have a lower revision (I38).
    pub(crate) is_urgent: bool,
}

/// What a step has emitted.
pub(in crate::steps) enum Emission {
    /// A new message.
    Result(MessageId, Payload, Option<ResultBasis>),
    /// A message that the step has held back.
    Released(Box<HeldMessage>),
}

impl EmittedResult {
    pub(in crate::steps) fn new(
        (state, queue, step): (&Arc<RouteState>, Option<BindingKey>, StepId),
        emission: Emission,
        (session, topic, now): (&Name, &Topic, Timestamp),
    ) -> Self {
        let (stored, basis) = match emission {
            Emission::Result(id, payload, basis) => {
                let mut message = Message::new(topic.clone(), payload.bytes().clone());
                message.qos = QoS::AtLeastOnce;
                let stored = StoredMessage::new(id, session.clone(), now, message);
                (emitted_by(step, stored, payload.time), basis)
            }
            Emission::Released(held) => {
                let id = MessageId::new(now, rand::random()).with_clock_period(held.clock_period);
                let mut stored =
                    StoredMessage::new(id, session.clone(), held.received, held.message);
                if held.is_part {
                    renew_idempotency_key(&mut stored);
                }
                (emitted_by(step, stored, held.own_time), None)
            }
        };
        Self {
            stored: Arc::new(stored),
            state: state.clone(),
            queue,
            basis,
            is_urgent: false,
        }
    }

    /// Whether it is a message that a step has held back.
    pub(super) fn is_released(&self) -> bool {
        self.stored.emitted_by().is_some_and(StepId::holds_messages)
    }

    /// The value has the id, the time of emission, the millisecond of the own time plus one, the step, the queue
    /// and the payload. If the own time has further nanoseconds, they follow the name of the step and a space.
    /// A released message has its whole [`HeldMessage`] in place of the payload.
    pub(super) fn to_saved(&self) -> SavedValue {
        let Self { stored, queue, .. } = self;
        let mut value = stored.id.to_bytes().to_vec();
        put_varint(&mut value, stored.received.as_millis());
        let time = stored.own_time().map(EventTime::to_parts);
        put_varint(&mut value, time.map_or(0, |(it, _)| it.as_millis() + 1));
        for name in [
            stored.emitted_by().map(|step| match time {
                Some((_, nanos @ 1..)) => format!("{step} {nanos}"),
                _ => step.to_string(),
            }),
            queue.as_ref().map(ToString::to_string),
        ] {
            put_short(&mut value, name.unwrap_or_default().as_bytes());
        }
        if self.is_released() {
            value.extend(HeldMessage::new(stored, false).encode());
        } else {
            value.extend_from_slice(&stored.message.payload);
        }
        SavedValue {
            value: value.into_boxed_slice().into(),
            topic: stored.message.topic.clone(),
        }
    }

    pub(super) fn of_saved(
        saved: &SavedValue,
        state: &Arc<RouteState>,
        session: &Name,
    ) -> Option<Self> {
        let mut from = ByteReader::new(&saved.value);
        let (id, now) = (
            MessageId::from_bytes(from.array().ok()?),
            Timestamp::from_millis(from.varint().ok()?),
        );
        let time = from
            .varint()
            .ok()?
            .checked_sub(1)
            .map(Timestamp::from_millis);
        let mut name = || str::from_utf8(from.short().ok()?).ok();
        let (step, queue) = (name()?, name()?.parse().ok());
        let (step, nanos) = step.split_once(' ').unwrap_or((step, "0"));
        let (step, nanos) = (StepId::parse(step)?, nanos.parse().ok()?);
        let message = if step.holds_messages() {
            HeldMessage::decode(from.rest(), &saved.topic)?.message
        } else {
            Message::new(saved.topic.clone(), Bytes::copy_from_slice(from.rest()))
        };
        let stored = StoredMessage::new(id, session.clone(), now, message);
        let time = time.map(|it| EventTime::from_parts(it, nanos));
        Some(Self {
            stored: Arc::new(emitted_by(step, stored, time)),
            state: state.clone(),
            queue,
            basis: None,
            is_urgent: false,
        })
    }
}

/// Marks `stored` as a result of `step`, with this own time.
fn emitted_by(step: StepId, mut stored: StoredMessage, time: Option<EventTime>) -> StoredMessage {
    stored.original = Some(Arc::new(OriginalRef {
        time,
        emitted_by: Some(step),
        ..OriginalRef::of(stored.id)
    }));
    stored
}
