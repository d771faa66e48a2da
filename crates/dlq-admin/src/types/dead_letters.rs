//! Dead letters, and the requests that redrive and import them.

use bridge_core::MessageStage;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::messages::{MessageQuery, PropertiesView};

/// One dead letter without its payload.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DeadLetterView {
    /// The entry id, which all calls take. It needs no escaping in a URL.
    #[schema(example = "telemetry~cloud~4711~9c1f03ab")]
    pub id: String,
    /// The route.
    pub route: String,
    /// The binding that has given up the message.
    pub binding: String,
    /// Whether the running configuration has this binding. If not, the dead letter can be exported
    /// and deleted, but not redriven.
    // Absent only in the process of a command that reads a data folder without its configuration.
    #[schema(value_type = bool, required)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub configured: Option<bool>,
    /// The message id.
    pub message_id: String,
    /// The earlier dead letter, if this one was redriven or imported.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<CauseView>,
    /// The message id of the received message, if the dead letter is a result of steps. A redrive sends the
    /// same result again; a resend runs the present steps on the original.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub original_id: Option<String>,
    /// With `original_id`: `archived` or `not_kept`, if that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub original: Option<String>,
    /// Why the message was given up.
    #[schema(example = "not_authorized")]
    pub reason: String,
    /// The reason code, if the broker has refused the message.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub code: Option<u8>,
    /// The text that the server has sent with its refusal, or the error of the step.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason_string: Option<String>,
    /// When it was refused for the first time.
    #[schema(format = DateTime)]
    pub first_refusal: String,
    /// When it was refused for the last time, and given up.
    #[schema(format = DateTime)]
    pub last_refusal: String,
    /// How often the bridge has tried to send it.
    pub attempts: u32,
    /// The replica that has given it up, if replicas share the store.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replica: Option<String>,
    /// The session that received it.
    pub session: String,
    /// When it was received.
    #[schema(format = DateTime)]
    pub received: String,
    /// Its topic at the source.
    pub topic: String,
    /// Its topic at the destination, if the running configuration has the binding.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub destination_topic: Option<String>,
    /// Its quality of service.
    #[schema(maximum = 2)]
    pub qos: u8,
    /// Its retain flag.
    pub retain: bool,
    /// The length of its payload.
    pub payload_bytes: u64,
}

/// The earlier dead letter of a message.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct CauseView {
    /// The message id that it had then.
    pub message_id: String,
    /// How often it has been redriven, including that time.
    pub redrives: u32,
}

/// One dead letter with its payload.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DeadLetterDetail {
    /// The fields that a list also has.
    #[serde(flatten)]
    pub summary: DeadLetterView,
    /// The payload in base64.
    pub payload: String,
    /// The payload as text, if it is UTF-8.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payload_text: Option<String>,
    /// The MQTT 5 properties.
    pub properties: PropertiesView,
    /// `before_steps` if a redrive runs the steps, `invalid_bundle` for a bundle that could not be
    /// unpacked, `unrouted` if no route took it. Absent if the message can be sent as it is.
    #[schema(value_type = Option<String>)]
    #[serde(default, skip_serializing_if = "MessageStage::is_ready")]
    pub stage: MessageStage,
    /// The reading's own time, if a step has named it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<String>,
    /// Set for a result of a step such as `aggregate`. A redrive runs only the steps behind that one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub emitted_by: Option<String>,
}

/// One page of a list.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DeadLetterPage {
    /// The entries.
    pub items: Vec<DeadLetterView>,
    /// The `cursor` of the next page; absent on the last page. If a search takes too long, a page
    /// has fewer entries than `limit`, or none, but still a next page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// How many dead letters match the filter.
    pub total: u64,
    /// Whether `total` is exact. It is always exact for a filter by route, binding, reason and
    /// time. For a topic or a message id, there may be more if the search took too long.
    pub total_is_exact: bool,
    /// On how many dead letters `where` has failed while this page was read. They do not count as matches.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expression_failures: Option<u64>,
    /// The entry ids of dead letters that cannot be read, because the disk has lost them. They can be deleted.
    /// Each one counts as an entry of the page.
    pub unreadable: Vec<String>,
}

/// How many dead letters match a filter.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, ToSchema)]
pub struct DeadLetterTotal {
    /// The number.
    pub total: u64,
    /// Whether `total` is exact. If not, there are at least this many.
    pub total_is_exact: bool,
    /// On how many dead letters `where` has failed. They do not count as matches.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expression_failures: Option<u64>,
}

/// Dead letters by binding and reason.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DeadLetterGroupList {
    /// The largest group first.
    pub items: Vec<DeadLetterGroupView>,
    /// Whether the groups have every dead letter that matches the filter. It is also `false` if `where` has failed on one.
    pub is_complete: bool,
}

/// The dead letters of one binding that have the same reason.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DeadLetterGroupView {
    /// The route.
    pub route: String,
    /// The binding.
    pub binding: String,
    /// The reason.
    pub reason: String,
    /// How many there are.
    pub count: u64,
    /// How many of them were read. The other fields are about these, which are the newest.
    pub read: u64,
    /// The five most frequent topics at the source.
    pub topics: Vec<TopicCount>,
    /// If some are results of steps: whether their originals are `archived`, `partly_archived` or
    /// `not_kept`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub originals: Option<String>,
}

/// How many dead letters have a topic.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TopicCount {
    /// The topic at the source.
    pub topic: String,
    /// The number of dead letters.
    pub count: u64,
}

/// The line of an export for an entry that cannot be read.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct UnreadableEntry {
    /// The entry id of the dead letter.
    #[serde(default)]
    pub id: String,
    /// Always `true`.
    pub unreadable: bool,
}

/// The dead letters to redrive.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RedriveRequest {
    /// The entry ids of the dead letters, at most 10,000.
    #[schema(max_items = 10000)]
    pub ids: Option<Vec<String>>,
    /// Selects the dead letters that match, the oldest first.
    pub filter: Option<MessageQuery>,
    /// With `filter`: the largest number of dead letters. Without it, there is no limit.
    #[schema(minimum = 1, maximum = 10000)]
    pub limit: Option<u64>,
    /// An empty filter selects all dead letters. It needs `true` here.
    #[serde(default)]
    pub confirm: bool,
    /// Only show what would happen.
    #[serde(default)]
    pub dry_run: bool,
    /// `true` answers at once with a job. If a queue stays full or the store fails, a job waits for ten minutes.
    #[serde(default)]
    pub job: bool,
}

/// The result for each dead letter.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RedriveResponse {
    /// The number of selected dead letters.
    pub requested: usize,
    /// How many of them have moved to their queues, or would move.
    pub moved: usize,
    /// On how many dead letters `where` has failed. They stay, and the status is 207.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expression_failures: Option<u64>,
    /// The results, in the order of the request.
    pub results: Vec<RedriveResult>,
}

/// The result of the redrive of one dead letter.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RedriveResult {
    /// The entry id of the dead letter.
    pub id: String,
    /// `moved` or `would_move`. Otherwise the dead letter has not moved: `not_found`,
    /// `binding_not_found`, `already_redriven`, `expired`, `queue_full`, `store_failed` or
    /// `stopping`. With `unanswered`, it is not known whether it has moved.
    pub outcome: String,
    /// The new message id after the redrive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message_id: Option<String>,
    /// With `wait`: `delivered`, `refused`, `deferred`, `dropped`, or `queued` if it still waits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub verdict: Option<String>,
    /// Why the message was refused, or which policy has dropped it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The text that the server has sent with its refusal, or the error of the step.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason_string: Option<String>,
    /// The entry id of the new dead letter, if the message was refused again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dead_letter: Option<String>,
    /// With `wait`: where the message is, if it still waits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub whereabouts: Option<String>,
}

/// The result for each line.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ImportResponse {
    /// The number of lines.
    pub requested: usize,
    /// How many of them are dead letters here, from this import or from an earlier one.
    pub kept: usize,
    /// The results, in the order of the request.
    pub results: Vec<ImportResult>,
}

/// The result for one line.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ImportResult {
    /// The number of the line, from 1.
    pub line: usize,
    /// `imported` or `already_imported`. Otherwise the line is not kept: `binding_not_found`,
    /// `dead_letters_full`, `store_failed`, `stopping`, `unanswered`, or `unreadable` if the export
    /// could not read the entry.
    pub outcome: String,
    /// The entry id of the dead letter at this bridge.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
}
