//! The `bridge` command as a library, for programs that add their own transports.
//!
//! ```no_run
//! fn main() -> std::process::ExitCode {
//!     bridge::main(&[/* &MyTransport */])
//! }
//! ```

mod bindings;
mod cli;
mod clock;
mod connect;
mod dead_letters;
#[cfg(feature = "demo")]
mod demo;
mod difference;
mod explain;
mod find;
mod health;
mod identities;
mod inject;
mod jobs;
mod lease;
mod logging;
mod offline;
mod place;
mod plan;
mod process_metrics;
mod queue;
mod reload;
mod replica;
mod resources;
mod run;
mod running;
mod service;
mod sessions;
mod show;
mod status;
mod storage;
mod tap;
mod traces;

use bridge_transport_kit::Transport;

/// The transports other than MQTT that this build has.
const BUILT_IN: &[&dyn Transport] = &[
    #[cfg(feature = "http")]
    &bridge_transport_http::Http,
    #[cfg(feature = "kafka")]
    &bridge_transport_kafka::Kafka,
    #[cfg(feature = "redis")]
    &bridge_transport_redis::Redis,
];

/// Runs the command line of this process, with `transports` beside the built-in ones.
pub fn main(transports: &[&'static dyn Transport]) -> std::process::ExitCode {
    bridge_config::use_transports([transports, BUILT_IN].concat());
    cli::main()
}
