//! Paused bindings, reconnects, resyncs and test messages.

use std::time::Duration;

use bridge_core::UserProperties;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Whether a binding is paused.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PauseResponse {
    /// The name of the route.
    pub route: String,
    /// The name of the binding.
    pub binding: String,
    /// Whether it is paused now.
    pub paused: bool,
    /// Whether this call has changed it.
    pub changed: bool,
    /// The replicas with the same queue that have not confirmed this. They follow when they reach the database.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unconfirmed: Vec<String>,
}

/// What a session does after a request to reconnect.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ReconnectResponse {
    /// The name of the session.
    pub session: String,
    /// `started`: an attempt begins now. `connected`: no connection is missing. `not_waiting`: an
    /// attempt is in progress, or the session waits for its lease.
    pub outcome: String,
    /// The outcome in one sentence.
    #[schema(example = "session cloud tries to connect now")]
    pub summary: String,
}

/// The result of a request to fetch the retained messages of a route again.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ResyncResponse {
    /// The name of the route.
    pub route: String,
    /// How many values the source has sent for the subscriptions of the route. Left out if they
    /// are still arriving.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub values: Option<u64>,
    /// The result in one sentence.
    #[schema(example = "the source has sent 200 retained messages for route telemetry")]
    pub summary: String,
}

impl ResyncResponse {
    /// How long the bridge waits for the values before it responds.
    pub(crate) const WAIT: Duration = Duration::from_secs(20);
}

/// A test message for all bindings of a route, or for one of them.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct InjectRequest {
    /// The topic at the source. Without `binding`, the route has to take this topic.
    #[schema(example = "sensors/boiler/1")]
    pub topic: String,
    /// The payload as text.
    pub payload: Option<String>,
    /// The payload in base64, instead of `payload`.
    pub payload_base64: Option<String>,
    /// 0, 1 or 2; 1 by default.
    #[schema(maximum = 2)]
    pub qos: Option<u8>,
    /// The retain flag.
    #[serde(default)]
    pub retain: bool,
    /// Sends the message only to this binding, whatever its topic is.
    pub binding: Option<String>,
    /// The MQTT 5 properties.
    pub properties: Option<PropertiesInput>,
}

/// The MQTT 5 properties of a message.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PropertiesInput {
    /// 0: bytes, 1: UTF-8.
    #[schema(maximum = 1)]
    pub payload_format: Option<u8>,
    /// The expiry interval in seconds.
    #[schema(value_type = Option<u64>, maximum = 4_294_967_295_u64)]
    pub message_expiry: Option<u32>,
    /// The media type of the payload.
    pub content_type: Option<String>,
    /// The topic for a response.
    pub response_topic: Option<String>,
    /// In base64.
    pub correlation_data: Option<String>,
    /// Names with values.
    #[serde(default)]
    #[schema(value_type = Vec<Vec<String>>)]
    pub user_properties: UserProperties,
}

/// The result of a test message.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct InjectResponse {
    /// The message id.
    pub message_id: String,
    /// Whether the message is stored for every binding. If not, it will be stored as soon as
    /// possible.
    pub stored: bool,
    /// The result at each binding.
    pub bindings: Vec<InjectResult>,
}

/// The result of a test message at one binding.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct InjectResult {
    /// The name of the route.
    pub route: String,
    /// The name of the binding.
    pub binding: String,
    /// With `wait`: `delivered`, `refused`, `deferred`, `dropped`, or `queued` if it still waits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub verdict: Option<String>,
    /// Why the message was refused, or which policy has dropped it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The text that the server has sent with its refusal, or the error of the step.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason_string: Option<String>,
    /// The entry id of the dead letter, if the message was refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dead_letter: Option<String>,
}

/// What one binding makes of a message.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ExplainedBinding {
    /// The name of the binding.
    pub binding: String,
    /// The steps that the message reaches, in their order.
    pub steps: Vec<StepOutcomeView>,
    /// How many messages are left after the steps.
    pub count: usize,
    /// The topic of the first of them at the destination.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub destination_topic: Option<String>,
    /// Why one of them would become a dead letter instead of being sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// What one step makes of a message.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct StepOutcomeView {
    /// Its list, its position and its name, as in `route.1.filter`.
    pub step: String,
    /// `passes`, `changes`, `drops` or `fails`.
    pub outcome: String,
    /// How many messages come out of it.
    pub count: usize,
    /// With `changes`: these messages. Some are left out if the answer would have more than 1 MiB of them.
    pub results: Vec<super::StepResultView>,
    /// With `fails`: why. The message would become a dead letter.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}
