//! Dead letters as the API shows them.

use bridge_control::{
    DeadLetter, DeadLetterGroup, DeadLetterGroups, DeadLetterSummary, ListPage, MatchCount,
};
use bridge_core::{BindingKey, MessageId, Properties, RedriveOrigin, Timestamp, Topic};
use bridge_runtime::ArchivePolicy;
use data_encoding::BASE64;

use crate::app::AppState;
use crate::types::{
    CauseView, DeadLetterDetail, DeadLetterGroupList, DeadLetterGroupView, DeadLetterPage,
    DeadLetterTotal, DeadLetterView, PropertiesView, TopicCount,
};

impl From<MatchCount> for DeadLetterTotal {
    fn from(total: MatchCount) -> Self {
        Self {
            total: total.count(),
            total_is_exact: total.is_exact(),
            expression_failures: None,
        }
    }
}

impl DeadLetterView {
    fn of(summary: DeadLetterSummary, app: &AppState) -> Self {
        let DeadLetterSummary { entry_id, info, .. } = summary;
        let clock = app.clock.history();
        let corrected = |shown| clock.arrival(summary.message_id, shown).time.to_string();
        let arrived = summary.original.map(MessageId::created_at);
        let original = arrived.and_then(|at| originals(app, &entry_id.binding, (at, at)));
        Self {
            route: entry_id.binding.route.to_string(),
            binding: entry_id.binding.binding.to_string(),
            id: entry_id.to_string(),
            configured: app.has_configuration.then_some(summary.configured),
            message_id: summary.message_id.to_string(),
            cause: summary.cause.map(Into::into),
            original_id: summary.original.map(|id| id.to_string()),
            original,
            reason: info.reason.to_string(),
            code: info.reason.code().map(bridge_core::ReasonCode::get),
            reason_string: info.reason_string,
            first_refusal: corrected(info.first_refusal),
            last_refusal: corrected(info.last_refusal),
            attempts: info.attempts,
            replica: summary.replica,
            session: summary.session.to_string(),
            received: corrected(summary.received),
            topic: summary.topic.to_string(),
            destination_topic: summary.sent_to.map(|topic| topic.to_string()),
            qos: summary.qos as u8,
            retain: summary.retain,
            payload_bytes: summary.payload_bytes,
        }
    }
}

impl From<RedriveOrigin> for CauseView {
    fn from(cause: RedriveOrigin) -> Self {
        Self {
            message_id: cause.id.to_string(),
            redrives: cause.redrives,
        }
    }
}

impl DeadLetterDetail {
    pub(crate) fn of(letter: &DeadLetter, app: &AppState) -> Self {
        let described = app.bridge.described();
        let binding = described.binding(&letter.id.binding);
        let message = &letter.stored.message;
        let text = std::str::from_utf8(&message.payload);
        Self {
            summary: DeadLetterView::of(letter.summary(binding), app),
            payload: BASE64.encode(&message.payload),
            payload_text: text.ok().map(str::to_owned),
            properties: PropertiesView::of(&message.properties),
            stage: letter.stored.stage,
            time: letter.stored.own_time().map(|time| time.to_string()),
            emitted_by: letter.stored.emitted_by().map(|step| step.to_string()),
        }
    }
}

impl PropertiesView {
    pub(crate) fn of(properties: &Properties) -> Self {
        let correlation = properties.correlation_data.as_ref();
        Self {
            payload_format: properties.payload_format.map(|format| format as u8),
            message_expiry: properties.message_expiry,
            content_type: properties.content_type.clone(),
            response_topic: properties.response_topic.clone(),
            correlation_data: correlation.map(|data| BASE64.encode(data)),
            user_properties: properties.user_properties.to_vec(),
        }
    }
}

impl DeadLetterPage {
    pub(crate) fn of(page: ListPage, app: &AppState) -> Self {
        let entries = page.entries.into_iter();
        Self {
            items: entries
                .map(|entry| DeadLetterView::of(entry, app))
                .collect(),
            next: page.next.map(|cursor| cursor.to_string()),
            total: page.total.count(),
            total_is_exact: page.total.is_exact(),
            expression_failures: None,
            unreadable: page.unreadable.iter().map(ToString::to_string).collect(),
        }
    }
}

impl DeadLetterGroupList {
    pub(super) fn of(found: DeadLetterGroups, app: &AppState) -> Self {
        let topic_count = |(topic, count): (Topic, u64)| TopicCount {
            topic: topic.to_string(),
            count,
        };
        let view = |group: DeadLetterGroup| DeadLetterGroupView {
            route: group.binding.route.to_string(),
            binding: group.binding.binding.to_string(),
            reason: group.reason.to_string(),
            count: group.count,
            read: group.read,
            topics: group.topics.into_iter().map(topic_count).collect(),
            originals: (group.step_originals).and_then(|span| originals(app, &group.binding, span)),
        };
        Self {
            items: found.groups.into_iter().map(view).collect(),
            is_complete: found.is_complete,
        }
    }
}

/// Whether the archive reaches back to the originals that arrived between two times. Only a running
/// bridge knows this.
fn originals(
    app: &AppState,
    binding: &BindingKey,
    (first, last): (Timestamp, Timestamp),
) -> Option<String> {
    let described = app.bridge.described();
    let route = described
        .routes
        .iter()
        .find(|it| it.name == binding.route)?;
    let archive = app.auditor.trail.archive();
    let state = if route.archive == ArchivePolicy::Off || archive.is_off() {
        "not_kept"
    } else {
        match archive.begins()? {
            begins if begins <= first => "archived",
            begins if begins <= last => "partly_archived",
            _ => "not_kept",
        }
    };
    Some(state.to_owned())
}
