//! Messages that wait, pass or have left the bridge.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::IncidentView;

/// Selects messages, in every call. Each field narrows the selection. In a selection of dead letters, times
/// say when they were given up. Calls below `/dead-letters` look at the payloads after the steps. Only a
/// search also knows the topics at the destinations.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct MessageQuery {
    /// A topic filter that matches the topic at the source or at the destination.
    #[param(example = "sensors/+/temperature")]
    pub topic: Option<String>,
    /// A text that the topic at the source or at the destination contains.
    pub contains: Option<String>,
    /// A text that the payload, a header or the topic contains, in capital or small letters.
    /// This searches the archive, the queues and the dead letters.
    #[param(example = "4711")]
    pub text: Option<String>,
    /// A jq expression that is `true` for the message, as in the step `filter`. It searches the same
    /// places as `text`.
    #[serde(rename = "where")]
    #[param(example = ".order == 4711")]
    pub condition: Option<String>,
    /// A message id, or several with commas between them. This also finds the messages that steps, a redrive
    /// or a resend have made from it.
    pub id: Option<String>,
    /// The value that the `trail_key` of the route names. Its first 128 bytes are compared.
    #[param(example = "ORDER-4711")]
    pub key: Option<String>,
    /// The BLAKE3 digest of the payload, as `b3sum` prints it. Its first 16 digits are compared.
    #[param(pattern = "^[0-9a-fA-F]{16,64}$")]
    pub digest: Option<String>,
    /// The name of the route.
    pub route: Option<String>,
    /// The name of the binding, or `route/binding`.
    pub binding: Option<String>,
    /// Received at this time (RFC 3339) or later. An age also works: `90s`, `15m`, `2h`, `7d`.
    pub since: Option<String>,
    /// Received before this time, or longer ago than this age.
    pub until: Option<String>,
    /// `in_progress`, `queued`, `deferred`, `dead_letter`, `delivered`, `merged` or `dropped`.
    pub state: Option<String>,
    /// Only dead letters with this reason.
    #[param(example = "not_authorized")]
    pub reason: Option<String>,
    /// Only these dead letters or waiting messages, with commas between their entry ids.
    #[param(example = "telemetry~cloud~4711~9c1f03ab")]
    pub entry: Option<String>,
    /// Like `id`. Among dead letters, it leaves out those that were made from the message.
    pub message_id: Option<String>,
}

/// One message at one binding.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MessageView {
    /// The message id: the same at all of its bindings.
    #[schema(example = "019ad4a2-5614-7707-8707-070707070707")]
    pub id: String,
    /// The name of the route; absent if the message was dropped before a route took it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub route: Option<String>,
    /// The name of the binding; absent together with `route`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub binding: Option<String>,
    /// The session that received it.
    pub session: String,
    /// When it was received, or redriven.
    #[schema(format = DateTime)]
    pub received: String,
    /// Its topic at the source.
    pub topic: String,
    /// Its topic at the destination, where that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub destination_topic: Option<String>,
    /// The value that the `trail_key` of its route names.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The replica at which it waits, if replicas share their queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replica: Option<String>,
    /// The message id that it had as a dead letter, if it was redriven.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub redriven_from: Option<String>,
    /// The message id of the received message that it was made from, if that differs from `id`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub original_id: Option<String>,
    /// Whether a resend has made it from that message.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub resent: bool,
    /// The length of the payload; for a message that was too large to receive, of its packet.
    pub payload_bytes: u64,
    /// `in_progress`, `queued`, `deferred`, `dead_letter`, `delivered`, `merged` or `dropped`.
    pub state: String,
    /// Where it is, since when, why, and what happens next.
    #[schema(example = "delivered 2026-11-30T14:03:07.120Z after 0.4 ms")]
    pub whereabouts: String,
    /// The entry id, for `mqtt-bridge queue` and `mqtt-bridge dead-letters`.
    #[schema(example = "telemetry~cloud~4711~9c1f03ab")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entry: Option<String>,
    /// Why it is deferred, a dead letter or dropped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// When the message left the binding.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ended: Option<String>,
    /// How long the message was at the binding.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub took_microseconds: Option<u64>,
    /// The first 16 digits that `b3sum` prints for its payload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payload_b3sum_start: Option<String>,
}

/// One page of a search.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MessagePage {
    /// The entries.
    pub items: Vec<MessageView>,
    /// The `cursor` of the next page; absent on the last page. If a search takes too long, a page
    /// has fewer messages than `limit`, or none, but still a next page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// When the trail begins; absent if there is none.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trail_begins: Option<String>,
    /// Why messages may be missing in this page.
    pub gaps: Vec<String>,
    /// On the first page: the latest ten incidents that overlap the search, without those of the severity `info`. If the
    /// search has no `since`, they begin with the earliest message of that page.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub incidents: Vec<IncidentView>,
    /// Why nothing may have been found, if the page is empty.
    pub hints: Vec<String>,
    /// With `text` or `where`: the matching messages of the archive, the newest first. The `items` of
    /// this page and of the next ones say what became of them. An item may come twice.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub originals: Vec<OriginalView>,
    /// How far the search has come, if this page has read the archive. Then all outcomes of the
    /// earlier originals have been listed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub progress: Option<SearchProgressView>,
}

/// The topics of a search.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TopicList {
    /// The topics that have been silent for the longest time, in this order.
    pub items: Vec<TopicView>,
    /// The number of all topics of the search.
    pub total: u64,
    /// When the trail begins. A topic that has been silent since then is missing.
    #[schema(format = DateTime)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trail_begins: Option<String>,
    /// Why messages may be missing.
    pub gaps: Vec<String>,
}

/// The messages of one topic, without those that a redrive, a resend or the timer of a step has made.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TopicView {
    /// The topic at the source.
    pub topic: String,
    /// How many there are. A message counts once for each of its bindings, and once for each part of a split. A message
    /// that leaves its queue during the call can count twice.
    pub count: u64,
    /// When the latest one was received.
    #[schema(format = DateTime)]
    pub last_received: String,
    /// The message id of the latest one.
    pub last_id: String,
}

/// The progress of a search in the archive.
#[derive(Debug, Clone, Copy, Serialize, Deserialize, ToSchema)]
pub struct SearchProgressView {
    /// How many archived messages this page has searched.
    pub searched: u64,
    /// How much of the archive all pages so far have searched.
    #[schema(maximum = 100)]
    pub percent: u8,
}

/// A message of the archive, as the bridge received it.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct OriginalView {
    /// Its message id. The messages that were made from it have this `id` or `original_id`.
    pub id: String,
    /// The `id` of the session that received it.
    pub session: String,
    /// When it was received.
    #[schema(format = DateTime)]
    pub received: String,
    /// Its topic.
    pub topic: String,
    /// The quality of service.
    #[schema(maximum = 2)]
    pub qos: u8,
    /// The retain flag.
    pub retain: bool,
    /// Whether it is a retained message that the source has sent for a subscription.
    pub replay: bool,
    /// The payload in base64.
    pub payload: String,
    /// The payload as text, if it is UTF-8.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payload_text: Option<String>,
    /// The MQTT 5 properties.
    pub properties: PropertiesView,
    /// The first 16 digits that `b3sum` prints for its payload.
    #[serde(default)]
    pub payload_b3sum_start: String,
    /// With `steps`: what the present steps make of it, at each binding that takes it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub bindings: Vec<StepPreviewView>,
}

/// What the present steps of one binding make of an original. A message of this binding with the
/// `payload_b3sum_start` of a result had that payload.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct StepPreviewView {
    /// The name of the route.
    pub route: String,
    /// The name of the binding.
    pub binding: String,
    /// The steps that change the message.
    #[schema(example = json!(["route.1.transform"]))]
    pub changed_by: Vec<String>,
    /// The results. There is none if a step drops the message.
    pub results: Vec<StepResultView>,
    /// The error of the step that fails.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// If `true`, a message with another digest shows that the steps have changed since. It is `false` if
    /// a step depends on earlier messages, or if the page had no time or room for all results.
    pub is_exact: bool,
}

/// One result of the steps.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct StepResultView {
    /// The payload in base64.
    pub payload: String,
    /// The payload as text, if it is UTF-8.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payload_text: Option<String>,
    /// The first 16 digits that `b3sum` prints for the payload.
    pub payload_b3sum_start: String,
}

/// A waiting message with its payload.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MessageDetail {
    /// The fields that a list also has.
    #[serde(flatten)]
    pub summary: MessageView,
    /// The quality of service.
    #[schema(maximum = 2)]
    pub qos: u8,
    /// The retain flag.
    pub retain: bool,
    /// The payload in base64.
    pub payload: String,
    /// The payload as text, if it is UTF-8.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payload_text: Option<String>,
    /// The MQTT 5 properties.
    pub properties: PropertiesView,
}

/// The result of a try.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TryResponse {
    /// The entry id.
    pub entry: String,
    /// `delivered`, `refused`, `deferred`, `dropped`, or `queued` if it still waits.
    pub verdict: String,
    /// Why the message was refused, or which policy has dropped it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The text that the server has sent with its refusal, or the error of the step.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason_string: Option<String>,
    /// Where the message is, if it still waits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub whereabouts: Option<String>,
}

/// A message that was given up.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct GiveUpResponse {
    /// The entry id of the dead letter.
    pub dead_letter: String,
}

/// The MQTT 5 properties of a message.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PropertiesView {
    /// 0: bytes, 1: UTF-8.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payload_format: Option<u8>,
    /// The expiry interval in seconds when the message was received.
    #[schema(value_type = Option<u64>, maximum = 4_294_967_295_u64)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message_expiry: Option<u32>,
    /// The media type of the payload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub content_type: Option<String>,
    /// The topic for a response.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub response_topic: Option<String>,
    /// In base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub correlation_data: Option<String>,
    /// Names with values, in their order.
    #[schema(value_type = Vec<Vec<String>>)]
    pub user_properties: Vec<(String, String)>,
}

/// A message, and what has just happened to it at a binding.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TapEvent {
    /// When this happened.
    #[schema(format = DateTime)]
    pub at: String,
    /// The message id.
    pub id: String,
    /// The name of the route.
    pub route: String,
    /// The name of the binding.
    pub binding: String,
    /// The session that received the message.
    pub session: String,
    /// The topic at the source.
    pub topic: String,
    /// The topic at the destination.
    pub destination_topic: String,
    /// The quality of service.
    #[schema(maximum = 2)]
    pub qos: u8,
    /// The retain flag.
    pub retain: bool,
    /// The length of the payload.
    pub payload_bytes: u64,
    /// `delivered`, `sent` (QoS 0), `queued`, `deferred:<reason>`, `dead_letter:<reason>` or `dropped:<policy>`.
    #[schema(example = "delivered")]
    pub outcome: String,
    /// How long the message has been at the binding.
    pub took_microseconds: u64,
    /// The number of messages that were left out before this one.
    pub left_out: u64,
    /// With `payload`: the payload in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payload: Option<String>,
    /// With `payload`: the payload as text, if it is UTF-8.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payload_text: Option<String>,
}

/// A line of a tap.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(untagged, deny_unknown_fields)]
pub enum TapLine {
    /// A message.
    Event(Box<TapEvent>),
    /// No message was shown for a while, but some were left out.
    LeftOut {
        /// The number of these messages.
        left_out: u64,
    },
}
