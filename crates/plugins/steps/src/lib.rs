//! The steps that come with the bridge. For their use see `docs/src/steps.md`, and for the design
//! `docs/dev/design-steps.md#expressions`.
//!
//! [`Filter`], [`Transform`] and [`Split`] run a jq expression. [`OnChange`], [`Sampler`] and [`Dedupe`]
//! drop repeats. [`Decode`], [`Validate`] and [`InfluxLine`] read and write formats. [`OwnTime`] names the time
//! of a reading, which [`Aggregate`] and [`Alarm`] follow. The runtime keeps all state. No step does I/O or reads a
//! clock, and no payload can make one take more than a bounded amount of time, memory and stack.
//!
//! ```
//! use bridge_config::types::Expression;
//! use bridge_steps::Filter;
//!
//! assert!(Filter::new(Expression(".temp > 80".into())).is_ok());
//! let invalid = Filter::new(Expression(".temp > $limit".into())).unwrap_err();
//! assert_eq!(invalid.range, Some(8..14));
//! ```

// The constructors are entries of the registry, which passes settings by value.
#![allow(clippy::needless_pass_by_value)]

mod aggregate;
mod alarm;
mod deadline;
mod decode;
mod expressions;
mod failure;
mod guard;
mod influx;
mod jq;
mod json;
mod key;
mod on_change;
mod own_time;
mod repeats;
mod sample;
mod tables;
mod time_reader;
mod validate;
mod with_tables;

pub use self::aggregate::{Aggregate, AggregateSettings, DuplicatePolicy, LatePolicy, ReadingKind};
pub use self::alarm::{Alarm, AlarmSettings};
pub use self::deadline::{Deadline, DeadlineSettings};
pub use self::decode::{Decode, DecodeSettings, DecodedFormat, RebirthSettings, SparkplugRebirth};
pub use self::expressions::{Filter, Query, QueryError, Split, Transform};
pub use self::influx::{InfluxLine, InfluxSettings};
pub use self::on_change::{OnChange, OnChangeSettings};
pub use self::own_time::{OwnTime, TimeSettings, WrongClockPolicy};
pub use self::repeats::{Dedupe, DedupeSettings};
pub use self::sample::{SampleSettings, Sampler};
pub use self::tables::{Table, TableSettings, Tables};
pub use self::time_reader::TimeUnit;
pub use self::validate::{Validate, ValidateSettings};
pub use self::with_tables::with_tables;
