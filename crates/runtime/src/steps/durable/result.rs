//! A new message of a durable step, and the form in which the state keeps it until it has settled.

use std::sync::Arc;

use bridge_core::codec::{ByteReader, put_short, put_varint};
use bridge_core::{
    BindingKey, Bytes, Message, MessageId, Name, OriginalRef, Payload, QoS, StepId, StoredMessage,
    Timestamp, Topic,
};

use super::RouteState;
use crate::steps::table::SavedValue;

pub(crate) struct EmittedResult {
    pub(crate) stored: Arc<StoredMessage>,
    pub(crate) state: Arc<RouteState>,
    /// The queue of the binding of the step; `None` for a step of the route.
    pub(crate) queue: Option<BindingKey>,
}

impl EmittedResult {
    pub(in crate::steps) fn new(
        (state, queue, step): (&Arc<RouteState>, Option<BindingKey>, StepId),
        (id, payload): (MessageId, Payload),
        (session, topic, now): (&Name, &Topic, Timestamp),
    ) -> Self {
        let mut message = Message::new(topic.clone(), payload.bytes().clone());
        message.qos = QoS::AtLeastOnce;
        let original = OriginalRef {
            time: payload.time,
            emitted_by: Some(step),
            ..OriginalRef::of(id)
        };
        let stored = StoredMessage {
            original: Some(Arc::new(original)),
            ..StoredMessage::new(id, session.clone(), now, message)
        };
        Self {
            stored: Arc::new(stored),
            state: state.clone(),
            queue,
        }
    }

    /// The value has the id, the time of emission, the own time plus one, the step, the queue and the payload.
    pub(super) fn to_saved(&self) -> SavedValue {
        let Self { stored, queue, .. } = self;
        let mut value = stored.id.to_bytes().to_vec();
        put_varint(&mut value, stored.received.as_millis());
        put_varint(
            &mut value,
            stored
                .own_time()
                .map_or(0, |time| time.as_millis().saturating_add(1)),
        );
        for name in [
            stored.emitted_by().map(|it| it.to_string()),
            queue.as_ref().map(ToString::to_string),
        ] {
            put_short(&mut value, name.unwrap_or_default().as_bytes());
        }
        value.extend_from_slice(&stored.message.payload);
        SavedValue {
            value: value.into_boxed_slice().into(),
            topic: stored.message.topic.clone(),
            timer: None,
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
        let (step, queue) = (StepId::parse(name()?)?, name()?.parse().ok());
        let mut payload = Payload::new(Bytes::copy_from_slice(from.rest()));
        payload.time = time;
        Some(Self::new(
            (state, queue, step),
            (id, payload),
            (session, &saved.topic, now),
        ))
    }
}
