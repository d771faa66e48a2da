//! The whole bridge in one thread, with simulated clock, network, disk, database and brokers.
//!
//! A [`Plan`] is generated from a seed: some bindings, some messages, and some faults. A world runs
//! the plan with the real runtime, the real MQTT sessions and simulated brokers. Hours pass in
//! milliseconds. At the end all faults are removed. After a quiet time, the [judge](mod@judge)
//! checks what the bridge promises. The same seed always gives exactly the same world, until
//! the generator changes. So a world that has shown a defect is kept as a file in `scenarios`.
//!
//! Every eighth seed gives a world under load instead: a steady publisher, a source with the small
//! queue of Mosquitto, and one [`Bottleneck`](plan::Bottleneck).
//!
//! In about every sixth world the bindings have [very little memory](plan::Plan::cache_limit).
//!
//! The seeds from [`CHANGING`](plan::CHANGING) on give worlds in which the configuration changes, by
//! reload and by restart, while messages wait in the queues and at the source. An [operator] then
//! follows the advice of the conditions.
//!
//! The seeds from [`BATCHING`](plan::BATCHING) on give worlds whose destination is not a broker, but a
//! [server] that takes batches and parallel requests.
//!
//! The seeds from [`STEPPING`](plan::STEPPING) on give worlds with steps that drop, split and fail.
//! Those from [`METERING`](plan::METERING) on give worlds with windows, alarms and a Sparkplug node.
//! Those from [`GROUPING`](plan::GROUPING) on give a `$share` group that grows, shrinks and restarts.
//! Those from [`TWO_WAY`](plan::TWO_WAY) on give a two-way route, with retained messages.
//! Those from [`EXACTLY_ONCE`](plan::EXACTLY_ONCE) on cut the power and the lines amid bursts of QoS 2.
//! Those from [`STATES`](plan::STATES) on change retained states during each fault.
//!
//! ```text
//!   seed ─► Plan ─► World ─┬─ Bridge: Reader ─► Runtime ─► Writer    (real)
//!                          │         and the journal, or the store that replicas share
//!                          ├─ Network, Broker, SimClock, SimDisk, SimDatabase (simulated)
//!                          └─► judge ─► findings
//! ```

pub mod bridge;
pub mod broker;
pub mod clock;
pub mod database;
pub mod disk;
mod duration;
pub mod judge;
pub mod machine;
pub mod network;
pub mod operator;
pub mod plan;
pub mod server;
pub mod storage;
mod surroundings;
pub mod trace;
pub mod world;

pub use judge::Finding;
pub use plan::{Plan, Without};
pub use world::WorldOutcome;
