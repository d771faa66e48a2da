//! Messages as the API shows them.

use bridge_control::{
    EntryId, FoundMessage, FoundPage, MessageLocation, RedriveVerdict, StepPreview,
};
use bridge_core::{ClockHistory, StoredMessage};
use bridge_runtime::{ArchivedMessage, MessageOutcome, PayloadDigest};
use bridge_trail::ReceiveKind;
use data_encoding::BASE64;

use super::hints::gaps;
use crate::api::delivery::{reason_string, why};
use crate::types::{
    MessageDetail, MessagePage, MessageView, OriginalView, PropertiesView, SearchProgressView,
    StepPreviewView, StepResultView, TryResponse,
};

impl MessagePage {
    pub(crate) fn of(page: FoundPage, hints: Vec<String>, clock: &ClockHistory) -> Self {
        let (gaps, archive) = (gaps(&page), page.archive.unwrap_or_default());
        let searched = archive.searched;
        Self {
            gaps,
            originals: archive
                .originals
                .iter()
                .map(|it| OriginalView::of(it, clock))
                .collect(),
            progress: (archive.percent).map(|percent| SearchProgressView { searched, percent }),
            hints,
            incidents: Vec::new(),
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
            MessageLocation::Left { ended, took, .. } => Some((ended, took)),
            _ => None,
        };
        let micros =
            |took: &std::time::Duration| u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        Self {
            id: found.id.to_string(),
            route: found.binding.as_ref().map(|key| key.route.to_string()),
            binding: found.binding.as_ref().map(|key| key.binding.to_string()),
            session: found.session.to_string(),
            received: found.received.to_string(),
            topic: found.topic.to_string(),
            destination_topic: found.sent_to.map(|topic| topic.to_string()),
            key: found.key,
            replica: match place {
                MessageLocation::AtReplica { replica, .. } => Some(replica.clone()),
                _ => None,
            },
            redriven_from: (found.cause)
                .filter(|_| !found.is_resent || found.cause != found.original)
                .map(|id| id.to_string()),
            original_id: found.original.map(|id| id.to_string()),
            resent: found.is_resent,
            payload_bytes: found.size,
            state: place.state().as_str().to_owned(),
            whereabouts: place.to_string(),
            entry: place.entry().map(ToString::to_string),
            reason: reason(place),
            ended: left.map(|(ended, _)| ended.to_string()),
            took_microseconds: left.map(|(_, took)| micros(took)),
            payload_b3sum_start: found.digest.map(|digest| digest.to_string()),
        }
    }
}

impl OriginalView {
    pub(super) fn of(original: &ArchivedMessage, clock: &ClockHistory) -> Self {
        let message = &original.message;
        Self {
            id: original.id.to_string(),
            session: original.session.to_string(),
            received: clock.arrival_of(original.id).time.to_string(),
            replay: original.kind == ReceiveKind::Replay,
            topic: message.topic.to_string(),
            qos: message.qos as u8,
            retain: message.retain,
            payload: BASE64.encode(&message.payload),
            payload_text: str::from_utf8(&message.payload).ok().map(str::to_owned),
            properties: PropertiesView::of(&message.properties),
            payload_b3sum_start: PayloadDigest::of(&message.payload).to_string(),
            bindings: Vec::new(),
        }
    }
}

impl StepResultView {
    pub(crate) fn of(payload: &[u8]) -> Self {
        Self {
            payload: BASE64.encode(payload),
            payload_text: str::from_utf8(payload).ok().map(str::to_owned),
            payload_b3sum_start: PayloadDigest::of(payload).to_string(),
        }
    }
}

impl From<StepPreview> for StepPreviewView {
    fn from(preview: StepPreview) -> Self {
        let results = preview.payloads.iter().map(|it| StepResultView::of(it));
        Self {
            route: preview.binding.route.to_string(),
            binding: preview.binding.binding.to_string(),
            changed_by: preview.changed_by.iter().map(ToString::to_string).collect(),
            results: results.collect(),
            error: preview.failure.map(|it| it.to_string()),
            is_exact: preview.is_exact,
        }
    }
}

fn reason(place: &MessageLocation) -> Option<String> {
    Some(match place {
        MessageLocation::Deferred { info, .. } => info.reason.to_string(),
        MessageLocation::DeadLetter { info, .. } => info.reason.to_string(),
        MessageLocation::Left { outcome, .. } => match outcome {
            MessageOutcome::Delivered | MessageOutcome::Sent => return None,
            MessageOutcome::DeadLetter(reason) => reason.to_string(),
            MessageOutcome::Merged(result) => result.to_string(),
            MessageOutcome::Dropped(policy) => policy.to_string(),
            MessageOutcome::Discarded(reason) => reason.as_str().to_owned(),
        },
        MessageLocation::AtReplica { deferred, .. } => deferred.as_ref()?.reason.to_string(),
        MessageLocation::InProgress { .. } | MessageLocation::Queued { .. } => return None,
    })
}

impl MessageDetail {
    pub(crate) fn of(found: FoundMessage, stored: &StoredMessage) -> Self {
        let message = &stored.message;
        let text = std::str::from_utf8(&message.payload);
        Self {
            summary: found.into(),
            qos: message.qos as u8,
            retain: message.retain,
            payload: BASE64.encode(&message.payload),
            payload_text: text.ok().map(str::to_owned),
            properties: PropertiesView::of(&message.properties),
        }
    }
}

impl TryResponse {
    pub(crate) fn of(
        entry: &EntryId,
        verdict: &RedriveVerdict,
        waits: Option<FoundMessage>,
    ) -> Self {
        Self {
            entry: entry.to_string(),
            verdict: verdict.as_str().to_owned(),
            reason: why(Some(verdict)).0,
            reason_string: reason_string(Some(verdict)),
            whereabouts: waits.map(|found| found.place.to_string()),
        }
    }
}
