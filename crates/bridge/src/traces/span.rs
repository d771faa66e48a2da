//! The span of one message at one binding.

use std::time::{Duration, UNIX_EPOCH};

use bridge_core::Topic;
use bridge_runtime::{MessageOutcome, TapEventKind, TapRecord};
use opentelemetry::trace::{SpanContext, SpanId, SpanKind, Status, TraceFlags, TraceId};
use opentelemetry::{InstrumentationScope, KeyValue};
use opentelemetry_sdk::trace::{SpanData, SpanEvents, SpanLinks};

use super::context::{self, Context};

/// The most characters of a topic or a `tracestate` in a span. For `tracestate`, W3C Trace Context asks for at least 512.
const LONGEST: usize = 512;

/// The span of a message that a binding is done with; `None` if its trace is not recorded.
pub(super) fn of(passed: &TapRecord) -> Option<SpanData> {
    let TapEventKind::Ended(outcome) = passed.event else {
        return None;
    };
    let stored = &*passed.stored;
    let context = Context::of(stored, &passed.binding);
    if !context.is_sampled() {
        return None;
    }
    let start_time = UNIX_EPOCH.checked_add(Duration::from_millis(stored.arrived().as_millis()))?;
    let mut attributes = vec![
        text("messaging.system", "mqtt"),
        text("messaging.destination.name", cut(&passed.sent_to)),
        text("messaging.message.id", &stored.id.to_string()),
        KeyValue::new(
            "messaging.message.body.size",
            i64::try_from(passed.size).ok()?,
        ),
        text("bridge.topic", cut(&stored.message.topic)),
        text("bridge.session", stored.session.as_str()),
        text("bridge.route", passed.binding.route.as_str()),
        text("bridge.binding", passed.binding.binding.as_str()),
    ];
    let (end_as, reason) = match outcome {
        MessageOutcome::Delivered => ("delivered", None),
        MessageOutcome::Sent => ("sent", None),
        MessageOutcome::DeadLetter(reason) => ("dead_letter", Some(reason.as_str().to_string())),
        MessageOutcome::Merged(result) => ("merged", Some(result.to_string())),
        MessageOutcome::Dropped(policy) => ("dropped", Some(policy.to_string())),
        MessageOutcome::Discarded(reason) => ("dropped", Some(reason.as_str().to_owned())),
    };
    attributes.push(text("bridge.outcome", end_as));
    if let Some(reason) = &reason {
        attributes.push(text("bridge.reason", reason));
    }
    if let Some(queued) = passed.queued {
        attributes.push(KeyValue::new(
            "bridge.queue_wait_seconds",
            queued.as_secs_f64(),
        ));
    }
    if let Some(cause) = &stored.cause {
        attributes.push(text("bridge.redrive_of", &cause.id.to_string()));
    }
    // Without a parent, the state would belong to another trace.
    let parent = context.parent.as_ref();
    let state = parent.and_then(|_| context::state(stored));
    let state = state.filter(|state| state.len() <= LONGEST);
    Some(SpanData {
        span_context: SpanContext::new(
            TraceId::from_hex(&context.trace).ok()?,
            SpanId::from_hex(&context.span).ok()?,
            TraceFlags::SAMPLED,
            false,
            state
                .and_then(|state| state.parse().ok())
                .unwrap_or_default(),
        ),
        parent_span_id: parent
            .map_or(Ok(SpanId::INVALID), |id| SpanId::from_hex(id))
            .ok()?,
        parent_span_is_remote: parent.is_some(),
        // The span sends a message, and the spans of consumers are its children.
        span_kind: SpanKind::Producer,
        name: format!("bridge {}", passed.binding).into(),
        start_time,
        end_time: start_time.checked_add(passed.took)?,
        attributes,
        dropped_attributes_count: 0,
        events: SpanEvents::default(),
        links: SpanLinks::default(),
        status: reason.map_or(Status::Unset, Status::error),
        instrumentation_scope: InstrumentationScope::builder("bridge")
            .with_version(env!("CARGO_PKG_VERSION"))
            .build(),
    })
}

/// A topic, without what exceeds the limit.
fn cut(topic: &Topic) -> &str {
    let topic = topic.as_str();
    let end = topic.char_indices().nth(LONGEST);
    end.and_then(|(end, _)| topic.get(..end)).unwrap_or(topic)
}

fn text(key: &'static str, value: &str) -> KeyValue {
    KeyValue::new(key, value.to_owned())
}

#[cfg(test)]
mod tests {
    use bridge_core::MessageStage;
    use std::sync::Arc;

    use bridge_core::{Message, MessageId, Name, StoredMessage, Timestamp};
    use bridge_trail::DropPolicy;

    use super::*;

    fn dropped() -> TapRecord {
        let received = Timestamp::from_millis(1_764_486_000_000);
        let topic = Topic::parse("t").unwrap();
        TapRecord {
            at: received,
            stored: Arc::new(StoredMessage {
                id: MessageId::new(received, [7; 10]),
                cause: None,
                original: None,
                exchange: None,
                stage: MessageStage::Ready,
                session: Name::parse("plant").unwrap(),
                received,
                message: Message::new(topic.clone(), "x"),
            }),
            binding: "all/out".parse().unwrap(),
            sent_to: topic,
            size: 1,
            took: Duration::from_millis(2_500),
            queued: Some(Duration::from_secs(2)),
            event: TapEventKind::Ended(MessageOutcome::Dropped(DropPolicy::Expired)),
            left_out: 0,
        }
    }

    #[test]
    fn a_dropped_message_says_why_and_how_long_it_was_in_the_queue() {
        let passed = dropped();
        let span = of(&passed).unwrap();
        assert_eq!(span.status, Status::error("expired"));
        let at = |millis| UNIX_EPOCH + Duration::from_millis(millis);
        assert_eq!(span.start_time, at(1_764_486_000_000));
        assert_eq!(span.end_time, at(1_764_486_002_500));
        let waited = KeyValue::new("bridge.queue_wait_seconds", 2.0);
        assert!(span.attributes.contains(&waited), "{span:?}");
        let queued = TapRecord {
            event: TapEventKind::Queued,
            ..passed
        };
        assert_eq!(of(&queued), None, "it has not ended");
    }

    #[test]
    fn a_span_is_small_whatever_the_sender_writes() {
        let long = Topic::parse(&"é".repeat(513)).unwrap();
        assert_eq!(cut(&long), "é".repeat(512));
        let parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
        for (length, exported) in [(512, true), (513, false)] {
            let state = format!("a={},b={}", "x".repeat(256), "x".repeat(length - 261));
            let mut passed = dropped();
            let message = &mut Arc::make_mut(&mut passed.stored).message;
            message.properties.user_properties = vec![
                ("traceparent".to_owned(), parent.to_owned()),
                ("tracestate".to_owned(), state.clone()),
            ]
            .into();
            let span = of(&passed).unwrap();
            let expected = if exported { &state } else { "" };
            assert_eq!(span.span_context.trace_state().header(), expected);
        }
    }
}
