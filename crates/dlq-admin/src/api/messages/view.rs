//! Messages as the API shows them.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bridge_core::StoredMessage;
use bridge_runtime::{
    EntryId, FoundMessage, FoundPage, MessageOutcome, RedriveVerdict, Whereabouts,
};
use serde::Serialize;
use utoipa::ToSchema;

use super::hints::gaps;
use crate::api::dead_letters::PropertiesView;
use crate::api::delivery::why;

/// One message at one binding.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct MessageView {
    /// The id of the message: the same at all of its bindings.
    #[schema(example = "019ad4a2-5614-7707-8707-070707070707")]
    id: String,
    route: String,
    binding: String,
    /// The session that received it.
    session: String,
    /// When it was received, or redriven.
    #[schema(format = DateTime)]
    received: String,
    /// Its topic at the source.
    topic: String,
    /// Its topic at the destination, where that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    destination_topic: Option<String>,
    /// The id that it had as a dead letter, if it was redriven.
    #[serde(skip_serializing_if = "Option::is_none")]
    redriven_from: Option<String>,
    payload_bytes: u64,
    /// `in_progress`, `queued`, `deferred`, `dead_letter`, `delivered` or `dropped`.
    state: &'static str,
    /// Where it is, since when, why, and what happens next.
    #[schema(example = "delivered 2026-11-30T14:03:07.120Z after 0.4 ms")]
    whereabouts: String,
    /// The id of this entry, for `mqtt-bridge queue` and `mqtt-bridge dead-letters`.
    #[schema(example = "telemetry~cloud~4711")]
    #[serde(skip_serializing_if = "Option::is_none")]
    entry: Option<String>,
    /// Why it is deferred, a dead letter or dropped.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// When the message left the binding.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    ended: Option<String>,
    /// How long the message was at the binding.
    #[serde(skip_serializing_if = "Option::is_none")]
    took_microseconds: Option<u64>,
    /// The first 16 digits that `b3sum` prints for its payload.
    #[serde(skip_serializing_if = "Option::is_none")]
    payload_b3sum_start: Option<String>,
}

/// One page of a search.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct MessagePage {
    items: Vec<MessageView>,
    /// The `cursor` of the next page; absent on the last page. If a search takes too long, a page
    /// has fewer messages than `limit`, or none, but still a next page.
    #[serde(skip_serializing_if = "Option::is_none")]
    next: Option<String>,
    /// The time of the oldest record in the trail; absent if there are no records.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    trail_begins: Option<String>,
    /// Why messages may be missing in this page.
    gaps: Vec<String>,
    /// Why nothing may have been found, if the page is empty.
    hints: Vec<String>,
}

/// A waiting message with its payload.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct MessageWhole {
    #[serde(flatten)]
    summary: MessageView,
    #[schema(maximum = 2)]
    qos: u8,
    retain: bool,
    /// The payload in base64.
    payload: String,
    /// The payload as text, if it is UTF-8.
    #[serde(skip_serializing_if = "Option::is_none")]
    payload_text: Option<String>,
    properties: PropertiesView,
}

/// The result of a try.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct TriedView {
    entry: String,
    /// `delivered`, `refused`, `deferred`, `dropped`, or `queued` if it still waits.
    verdict: &'static str,
    /// Why the message was refused, or which policy has dropped it.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// Where the message is, if it still waits.
    #[serde(skip_serializing_if = "Option::is_none")]
    whereabouts: Option<String>,
}

/// A message that was given up.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct GivenUpView {
    /// The id of the dead letter.
    pub(super) dead_letter: String,
}

impl MessagePage {
    pub(super) fn of(page: FoundPage, hints: Vec<String>) -> Self {
        Self {
            gaps: gaps(&page),
            hints,
            items: page.messages.into_iter().map(Into::into).collect(),
            next: page.next.map(|next| next.to_string()),
            trail_begins: page.trail_begins.map(|at| at.to_string()),
        }
    }
}

impl From<FoundMessage> for MessageView {
    fn from(found: FoundMessage) -> Self {
        let place = &found.place;
        let left = match place {
            Whereabouts::Left {
                ended,
                took,
                digest,
                ..
            } => Some((ended, took, digest)),
            _ => None,
        };
        let micros =
            |took: &std::time::Duration| u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        Self {
            id: found.id.to_string(),
            route: found.binding.route.to_string(),
            binding: found.binding.binding.to_string(),
            session: found.session.to_string(),
            received: found.received.to_string(),
            topic: found.topic.to_string(),
            destination_topic: found.sent_to.map(|topic| topic.to_string()),
            redriven_from: found.cause.map(|id| id.to_string()),
            payload_bytes: found.size,
            state: place.state().as_str(),
            whereabouts: place.to_string(),
            entry: place.entry().map(ToString::to_string),
            reason: reason(place),
            ended: left.map(|(ended, ..)| ended.to_string()),
            took_microseconds: left.map(|(_, took, _)| micros(took)),
            payload_b3sum_start: left.map(|(.., digest)| digest.to_string()),
        }
    }
}

fn reason(place: &Whereabouts) -> Option<String> {
    Some(match place {
        Whereabouts::Deferred { info, .. } => info.reason.to_string(),
        Whereabouts::DeadLetter { info, .. } => info.reason.to_string(),
        Whereabouts::Left { outcome, .. } => match outcome {
            MessageOutcome::Delivered | MessageOutcome::Sent => return None,
            MessageOutcome::DeadLetter(reason) => reason.to_string(),
            MessageOutcome::Dropped(policy) => policy.as_str().to_owned(),
        },
        Whereabouts::InProgress { .. } | Whereabouts::Queued { .. } => return None,
    })
}

impl MessageWhole {
    pub(super) fn of(found: FoundMessage, stored: &StoredMessage) -> Self {
        let message = &stored.message;
        let text = std::str::from_utf8(&message.payload);
        Self {
            summary: found.into(),
            qos: message.qos as u8,
            retain: message.retain,
            payload: STANDARD.encode(&message.payload),
            payload_text: text.ok().map(str::to_owned),
            properties: PropertiesView::of(&message.properties),
        }
    }
}

impl TriedView {
    pub(super) fn of(
        entry: &EntryId,
        verdict: &RedriveVerdict,
        waits: Option<FoundMessage>,
    ) -> Self {
        Self {
            entry: entry.to_string(),
            verdict: verdict.as_str(),
            reason: why(Some(verdict)).0,
            whereabouts: waits.map(|found| found.place.to_string()),
        }
    }
}
