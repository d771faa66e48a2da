//! An in-process broker behind the contracts of [`Source`](bridge_core::Source) and
//! [`Sink`](bridge_core::Sink): for tests, and for people who embed the crates.
//!
//! It has topics, filters, share groups, QoS 1 and retained messages. It uses no network and no
//! disk, and starts no task. When it is dropped, everything in it is lost.
//!
//! Without an owner, the broker has its **own limit for deliveries**. A delivery fails if the
//! message is left (a nack), or if it is neither settled nor left for too long (stale). After
//! [`MemoryBrokerOptions::max_deliveries`] failures, the message becomes a native dead letter. A
//! runtime also counts attempts and gives up messages, and only one place may do this. So after
//! [`mark_subscription_owned`](bridge_core::Source::mark_subscription_owned) the broker only keeps
//! messages and delivers them again, without limit:
//!
//! | | no owner | owned |
//! |---|---|---|
//! | left, or its right to acknowledge dropped | counted; delivered again after a delay, or at the limit a native dead letter | delivered again after a delay |
//! | stale | counted; delivered again, or a native dead letter; a late acknowledgement is ignored | not delivered again: the owner still has it |
//! | expired | removed and counted | delivered: the owner decides |
//!
//! Messages are delivered in the order of publishing, as long as none is left. While a message
//! waits for its next delivery, later messages overtake it.
//!
//! ```
//! use std::sync::Arc;
//!
//! use bridge_core::{Message, Name, QoS, Sink, Source, Subscription, SystemClock};
//! use bridge_testkit::memory_broker::{MemoryBroker, MemoryBrokerOptions};
//!
//! # tokio::runtime::Builder::new_current_thread().enable_time().build()?.block_on(async {
//! let broker = MemoryBroker::new(MemoryBrokerOptions::default(), Arc::new(SystemClock::new()));
//! let wanted = Subscription {
//!     filter: "sensors/#".parse()?,
//!     qos: QoS::AtLeastOnce,
//!     no_local: false,
//! };
//! let source = broker.source(Name::parse("reader")?, &[wanted]);
//! let sink = broker.sink(Name::parse("writer")?);
//!
//! let message = Message::new("sensors/boiler/1".parse()?, "21.5");
//! let answer = sink.publish(message.into()).await.map_err(|_| "not admitted")?.await;
//! let delivery = source.next().await.ok_or("closed")?;
//! assert_eq!(&delivery.message.payload[..], b"21.5");
//! delivery.acknowledge.settled();
//! # let _ = answer;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! # })?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod backlog;
mod broker;
mod options;
mod sink;
mod source;
mod state;

pub use backlog::{NativeDeadLetter, SubscriptionStats, SweepResult};
pub use broker::MemoryBroker;
pub use options::{MemoryBrokerOptions, MemoryLimits};
pub use sink::MemorySink;
pub use source::MemorySource;
pub use state::MemoryPublishResult;
