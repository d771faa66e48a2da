//! The basic types of the bridge, and the contracts between its parts.
//!
//! Every decision is a plain function or type, here or in `bridge-runtime`. This crate never does
//! I/O, never starts a task and depends on no MQTT library. [`Verdict`] says what a broker's answer
//! means for one message; [`Source`], [`Sink`] and [`Store`] say what a transport or a store must
//! promise.
//!
//! ```
//! use bridge_core::{AckPacket, ReasonCode, Topic, TopicFilter, Verdict};
//!
//! let topic = Topic::parse("sensors/boiler/1")?;
//! assert!(TopicFilter::parse("sensors/#")?.matches(&topic));
//! let denied = Verdict::of(AckPacket::PubAck, ReasonCode::new(0x87));
//! assert_eq!(denied, Verdict::RefusedByPolicy);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod adaptive_limit;
mod backoff;
pub mod bundle;
mod clock;
pub mod codec;
mod entry_id;
pub mod escape;
mod event_time;
mod exchanges;
mod id;
mod json;
mod memory;
mod message;
pub mod mqtt_header;
mod outage;
mod permit;
mod plugin_settings;
pub mod quantity;
mod reason;
mod receipt;
mod replicas;
mod retained;
pub mod secrets;
mod seq_map;
mod sink;
mod source;
mod state;
mod step;
mod store;
mod store_error;
mod template;
mod timestamp;
mod topic;
mod user_properties;
mod verdict;

pub use adaptive_limit::{AdaptiveLimit, LimitGrowth};
pub use backoff::{Backoff, InvalidBackoff};
pub use bytes::Bytes;
pub use clock::{
    ArrivalTime, Clock, ClockHistory, ClockJumps, ClockRepair, ManualClock, SystemClock,
    process_task,
};
pub use entry_id::{EntryId, InvalidEntryId};
pub use event_time::{EventTime, InvalidEventTime, decimal_to_nanos, parse_rfc2822};
pub use exchanges::session::{OpenExchanges, SessionExchanges};
pub use exchanges::{
    ChangeNumber, EntryKey, Exchanges, QueueDigest, SaveProgress, SentStage, SourceExchange,
};
pub use id::{
    BindingKey, InvalidMessageId, InvalidName, MessageId, MessageIds, Name, QueueId, Seq,
};
pub use json::{InvalidJsonPath, JsonPath, JsonText, NotJson, PathLevel};
pub use memory::MemoryBudget;
pub use message::{Expiry, Message, PayloadFormat, Properties, QoS};
pub use outage::{Outage, ReconnectOutcome};
pub use permit::{Permission, Permit};
pub use plugin_settings::PluginSettings;
pub use reason::{Reason, ReasonCode, Refusal};
pub use receipt::{AckRun, Acknowledge, AcknowledgeMany, Receipt};
pub use replicas::{PeerPage, PeerQueues, PeerReplica, Replicas};
pub use retained::observer::{REPAIR_PROPERTY, TwoWayEvent, TwoWayObserver};
pub use retained::record::{
    OfferState, OneWayState, RecordSequence, RetainedDigest, RetainedKey, RetainedOrigin,
    RetainedRecord, TwoWayState, digest_of, short_digest_of,
};
pub use retained::records::{RetainedEntry, RetainedRecords, RetainedUsage, UnsavedRecords};
pub use retained::{FetchPurpose, RetainedError, RetainedReplay, RetainedRequest};
pub use seq_map::SeqMap;
pub use sink::answers::{Answers, Confirmation, Reply, SendResult};
pub use sink::{
    AdmissionError, Answer, AnswerFuture, BatchLimits, ConnectionLimits, Dispatch, Envelope,
    LinkState, LocalRefusal, OrderBy, Outgoing, Publication, SaveInterval, Sink, Unanswered,
};
pub use source::{
    Delivery, DiscardReason, DiscardedMessage, FlowControl, MarkOwnedError, RefusedRequests,
    RetainedSource, Source, SourceConnection, SourceState, SourceWindow, Subscription,
    UnsettledMessages,
};
pub use state::document::{Document, DocumentFault, Stored};
pub use state::{MemoryState, StateStore};
pub use step::{
    DeviceFault, Durability, DurableState, InvalidStep, MAX_PART_BYTES, MAX_PARTS, OutputFormat,
    Payload, RaisedAlarm, Remembered, ResultBasis, SequencePosition, Step, StepArrivalKind,
    StepError, StepId, StepInput, StepOutput, StepState, work_budget,
};
pub use store::selector::DeadLetterSelector;
pub use store::{
    BoxFuture, DeadLetterInfo, DeferInfo, DeliveryStore, MessageStage, Move, MoveResult,
    OriginalRef, Placement, PutTarget, Quantity, QueueOwnership, ReadFrom, ReadLimit,
    RedriveOrigin, RetainedStore, Store, StoreFuture, StoreResources, StoreRoom, StoreUsage,
    StoredEntry, StoredMessage, View,
};
pub use store_error::StoreError;
pub use template::{
    InvalidTemplate, RenderError, Template, TemplateContext, TemplateProblem, TemplateValue,
    TopicShape,
};
pub use timestamp::Timestamp;
pub use topic::{FilterTrie, InvalidFilter, InvalidTopic, Topic, TopicFilter, TopicSearch};
pub use user_properties::UserProperties;
pub use verdict::{AckPacket, DeliveryPath, DisconnectClass, Disposition, ReasonCodeRule, Verdict};
