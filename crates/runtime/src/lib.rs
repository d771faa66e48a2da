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
mod control;
mod head_refusals;
mod intake;
mod lane;
mod mapping;
mod metrics;
mod obstacle;
mod poison;
mod pressure;
mod refusal_log;
mod runtime;
mod session;
mod settlement;
mod spec;
mod tap;
mod topology;
mod worker;

pub use bridge_trail::{Gap as TrailGap, Outcome as MessageOutcome, Query as TrailQuery, Trail};
pub use control::{
    AtRest, Control, ControlError, Cursor, DeadLetter, DeadLetterFilter, DeadLetterSummary,
    EntryId, EntryResult, Export, Exported, FindCursor, FoundMessage, FoundPage, Import, Importer,
    InjectReport, InjectTarget, InvalidCursor, InvalidEntryId, Job, JobId, JobKind, JobObserver,
    JobStall, JobState, MOST_AT_ONCE, MessageFilter, MessageState, Outcome, Page, RedriveOptions,
    RedriveVerdict, Selection, Total, Whereabouts,
};
pub use head_refusals::HeadRefusals;
pub use intake::subscriptions_of;
pub use obstacle::Obstacle;
pub use runtime::{
    Annotate, BindingStatus, Overview, Parts, Runtime, RuntimeFailure, RuntimeStartError, Status,
    Stopped,
};
pub use spec::{
    BindingSpec, CatchUp, CatchUpOrder, DeadLetterBounds, DeferralSpec, DeliveryMode,
    OnDeadLettersFull, OnExpired, OnFull, OnRemoved, QueueBounds, RetainPolicy, RouteSpec,
};
pub use tap::{Passage, Passed, TapFilter, Tapped};
