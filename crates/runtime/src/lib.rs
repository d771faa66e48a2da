//! Routes and delivery: what becomes of a message between its source and its bindings.
//!
//! The crate knows sources, sinks and stores only by their contracts in `bridge-core`. It never
//! speaks MQTT, touches a disk or reads a configuration file. This is the way of one message:
//!
//! ```text
//!   Source ─► intake ─► lane ◄──► worker ─► Sink
//!                        │ ▲ └────────────► Store
//!                        │ └─ answers ────────┘
//!                        └─► settled ─► acknowledged
//! ```

mod delivery;
mod intake;
mod memory;
pub mod operator;
mod reconcile;
mod route;
mod runtime;
mod settlement;
mod status;
mod steps;
mod telemetry;
mod topology;
mod two_way;

pub use bridge_trail::{
    ArchivedMessage, GapCause, MessageOutcome, PayloadDigest, TextSearch, Trail, TrailGap,
    TrailQuery,
};
pub use delivery::queues::{QueueNames, QueueRecord, QueueRecorder, merge_pages};
pub use intake::subscriptions_of;
pub use memory::IndexLimits;
pub use reconcile::retirement::Retirements;
pub use route::covered_outage::{ArrivalRate, covered_outage};
pub use route::loop_mark::LOOP_PROPERTY;
pub use route::response_topic::ResponseTopic;
pub use route::settings::{BindingSection, RouteDirection, RouteSection, SourceSection};
pub use route::spec::{
    ArchivePolicy, BindingSpec, CatchUp, CatchUpOrder, DeadLetterBounds, DeferralSpec,
    DeliveryMode, DurableStep, KeepPolicy, OnDeadLettersFull, OnExpired, OnFull, Qos0Policy,
    QueueBounds, ReplacementKey, ReplayPolicy, RetainPolicy, RouteSpec, StepSpec, doubled_backlogs,
    is_state_queue,
};
pub use route::two_way::{leads_to_partner, two_way_filters};
pub use runtime::{
    OfflineRuntime, Runtime, RuntimeFailure, RuntimeParts, RuntimeStartError, ShutdownReport,
    SubstituteIntake,
};
pub use status::{BindingStatus, Budgets, LeaveFacts, RuntimeStatus, ServiceFacts, StatusReader};
pub use steps::{ResendTrial, StepCounts, StepFailure, StepResult, StepTrial};
pub use telemetry::condition::{Condition, ConditionType, Severity, Symptom};
pub use telemetry::events::{
    DEAD_LETTER_EVENTS, EVENT_FILTERS, EventHub, EventSettings, EventSource,
};
pub use telemetry::tap::{Annotate, TapEventKind, TapFilter, TapReceiver, TapRecord};
pub use topology::DrainStage;
