//! The decisions about retained messages (I44). For the design see `docs/dev/design-mqtt.md#retained-messages`.
//!
//! This crate does no I/O and reads no clock. The MQTT session and the runtime tell it what has happened, and
//! carry out what it returns.
//!
//! | question | answer |
//! |---|---|
//! | Has a destination lost its messages? | [`StateLossDetector`], [`RecentWrites`] |
//! | Which broker of a two-way route is right? | [`Comparison`] |
//! | Is this message a replay, and whose? | [`ReplayWindow`], [`TwoWayValue`] |
//! | When may the next fetch begin? | [`FetchDamping`], [`RepairSchedule`], [`ComparisonSchedule`] |
//! | Which of two messages is newer? | [`RetainedOrder`], [`RetainedOffers`] |
//!
//! ```
//! use std::time::Duration;
//!
//! let mut damping = bridge_retained::FetchDamping::default();
//! let now = Duration::from_secs(60);
//! for _ in 0..5 {
//!     damping.fetched(now);
//! }
//! assert_eq!(damping.delay(now), Duration::from_secs(4));
//! ```

mod arrival_order;
mod damping;
mod queue_order;
mod recent_writes;
mod repair_schedule;
mod state_loss;
mod two_way;

pub use arrival_order::{MAX_SHIFT, RetainedOrder};
pub use damping::{FetchDamping, USUAL_QUEUE_LIMIT};
pub use queue_order::{ArrivalOrder, QueueOffer, RetainedOffers};
pub use recent_writes::{ReadBackResult, ReadPlan, RecentWrites, RetainedWrite};
pub use repair_schedule::RepairSchedule;
pub use state_loss::StateLossDetector;
pub use two_way::comparison::{Comparison, ComparisonResult, RepairChoice};
pub use two_way::missing_session::MissingSessions;
pub use two_way::record::{
    Provenance, ReplayCause, TwoWayValue, forget_replaced, has_crossed, may_have_deleted,
};
pub use two_way::schedule::{ComparisonReason, ComparisonSchedule};
pub use two_way::scope::{BrokerScope, Counterpart, PairScope};
pub use two_way::side::{BySide, PairSide};
pub use two_way::window::{ExpectedReplay, ReplayRule, ReplayWindow};
