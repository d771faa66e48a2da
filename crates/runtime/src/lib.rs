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
mod block_reason;
mod control;
mod head_refusals;
mod intake;
mod lane;
mod mapping;
mod metrics;
mod poison;
mod pressure;
mod refusal_log;
mod runtime;
mod session;
mod settings;
mod settlement;
mod spec;
mod tap;
mod topology;
mod worker;

pub use block_reason::BlockReason;
pub use bridge_trail::{MessageOutcome, Trail, TrailGap, TrailQuery};
pub use control::{
    Control, ControlError, DeadLetter, DeadLetterExport, DeadLetterFilter, DeadLetterImport,
    DeadLetterSummary, EntryId, EntryOutcome, EntryResult, Exported, FindCursor, FoundMessage,
    FoundPage, Importer, InjectReport, InjectTarget, InvalidCursor, InvalidEntryId, JobId, JobKind,
    JobObserver, JobStall, JobState, JobStatus, ListCursor, ListPage, MAX_PER_CALL, MatchCount,
    MessageFilter, MessageLocation, MessageState, OfflineRuntime, RedriveOptions, RedriveVerdict,
    Selection,
};
pub use head_refusals::HeadRefusals;
pub use intake::subscriptions_of;
pub use runtime::{
    Annotate, BindingStatus, Runtime, RuntimeFailure, RuntimeParts, RuntimeStartError,
    RuntimeStatus, ShutdownReport, StatusReader,
};
pub use settings::{BindingSection, RouteSection, SourceSection};
pub use spec::{
    BindingSpec, CatchUp, CatchUpOrder, DeadLetterBounds, DeferralSpec, DeliveryMode,
    OnDeadLettersFull, OnExpired, OnFull, OnRemoved, QueueBounds, RetainPolicy, RouteSpec,
};
pub use tap::{TapEventKind, TapFilter, TapReceiver, TapRecord};
