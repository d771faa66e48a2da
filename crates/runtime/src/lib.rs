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

mod ages;
mod binding;
mod condition;
mod control;
mod covered_outage;
mod intake;
mod lane;
mod mapping;
mod memory;
mod metrics;
mod order;
mod poison;
mod policy;
mod queues;
mod refusal_log;
mod refusals;
mod response_topic;
mod restore;
mod retirement;
mod runtime;
mod session;
mod settings;
mod settlement;
mod spec;
mod status;
mod steps;
mod tap;
mod topology;
mod window;
mod worker;

pub use bridge_trail::{GapCause, MessageOutcome, PayloadDigest, Trail, TrailGap, TrailQuery};
pub use condition::{Condition, ConditionType, Severity, Symptom};
pub use control::{
    Control, ControlError, DeadLetter, DeadLetterExport, DeadLetterFilter, DeadLetterImport,
    DeadLetterSummary, EntryId, EntryOutcome, EntryResult, Exported, FindCursor, FoundMessage,
    FoundPage, Importer, InjectReport, InjectTarget, InvalidCursor, InvalidEntryId, JobId, JobKind,
    JobObserver, JobStall, JobState, JobStatus, ListCursor, ListPage, MAX_PER_CALL, MatchCount,
    MessageFilter, MessageLocation, MessageState, OfflineRuntime, RedriveOptions, RedriveVerdict,
    Selection,
};
pub use covered_outage::{ArrivalRate, covered_outage};
pub use intake::subscriptions_of;
pub use memory::IndexLimits;
pub use queues::{QueueNames, QueueRecord, QueueRecorder, any_is_newer, merge_pages};
pub use response_topic::ResponseTopic;
pub use retirement::{DrainStage, Retirements};
pub use runtime::{
    Annotate, Runtime, RuntimeFailure, RuntimeParts, RuntimeStartError, ShutdownReport,
};
pub use settings::{BindingSection, RouteDirection, RouteSection, SourceSection};
pub use spec::{
    BindingSpec, CatchUp, CatchUpOrder, DeadLetterBounds, DeferralSpec, DeliveryMode,
    OnDeadLettersFull, OnExpired, OnFull, Qos0Policy, QueueBounds, ReplayPolicy, RetainPolicy,
    RouteSpec,
};
pub use status::{BindingStatus, Budgets, RuntimeStatus, ServiceFacts, StatusReader};
pub use steps::{StepCounts, StepRun, StepSpec, StepTrial};
pub use tap::{TapEventKind, TapFilter, TapReceiver, TapRecord};
