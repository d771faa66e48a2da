//! The basic types of the bridge, and the contracts between its parts.
//!
//! Every decision is a plain function or type, here or in `bridge-runtime`. This crate never does
//! I/O, never starts a task and depends on no MQTT library. [`Verdict`] says what a broker's answer
//! means for one message; [`Source`], [`Sink`] and [`Store`] say what a transport or a store must
//! promise.
//!
//! ```
//! use bridge_core::{Acknowledgement, ReasonCode, Topic, TopicFilter, Verdict};
//!
//! let topic = Topic::parse("sensors/boiler/1")?;
//! assert!(TopicFilter::parse("sensors/#")?.matches(&topic));
//! let denied = Verdict::of(Acknowledgement::PubAck, ReasonCode::new(0x87));
//! assert_eq!(denied, Verdict::RefusedByPolicy);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod backoff;
mod clock;
pub mod codec;
mod dead_letter_query;
mod id;
mod message;
mod outage;
mod permit;
pub mod quantity;
mod reason;
mod replicas;
mod seq_map;
mod sink;
mod source;
mod store;
mod template;
mod topic;
mod verdict;

pub use backoff::{Backoff, InvalidBackoff};
pub use clock::{Clock, ClockJumps, ManualClock, SystemClock, Timestamp, process_task};
pub use dead_letter_query::GivenUp;
pub use id::{BindingKey, InvalidMessageId, InvalidName, MessageId, MessageIds, Name, Seq};
pub use message::{Expiry, Message, PayloadFormat, Properties, QoS};
pub use outage::Outage;
pub use permit::{Permission, Permit};
pub use reason::{Reason, ReasonCode, Refusal};
pub use replicas::{Met, Peer, Replicas};
pub use seq_map::SeqMap;
pub use sink::{
    Admitted, Answer, Envelope, Limits, Link, LocalRefusal, NotAdmitted, Outgoing, Sink, Unanswered,
};
pub use source::{Acknowledge, Delivery, NotOwned, Remainder, Source, SourceState, Subscription};
pub use store::{
    BoxFuture, Cause, DeadLetterInfo, DeferInfo, Destination, Durability, Move, Moved, Pending,
    Placement, Quantity, ReadFrom, ReadLimit, Seated, Store, StoreError, StoredMessage, Usage,
    View,
};
pub use template::{
    InvalidTemplate, RenderError, TemplateContext, TemplateProblem, TextTemplate, TopicShape,
    TopicTemplate,
};
pub use topic::{InvalidFilter, InvalidTopic, Topic, TopicFilter, TopicSearch};
pub use verdict::{Acknowledgement, Closing, Disposition, Path, ReasonCodeRule, Verdict};
