//! The `bridge` command as a library, for programs that add their own transports.
//!
//! ```no_run
//! fn main() -> std::process::ExitCode {
//!     bridge::main(bridge::Registry::new(&[/* &MyTransport */]))
//! }
//! ```

mod bindings;
mod cli;
mod connect;
mod dead_letters;
mod explain;
mod find;
mod health;
mod identities;
mod inject;
mod jobs;
mod logging;
mod offline;
mod place;
mod plan;
mod queue;
mod registry;
mod run;
mod running;
mod show;
mod status;
mod tap;
#[cfg(feature = "otlp")]
mod traces;

pub use bridge_service::Registry;

/// Runs the command line of this process, with the transports and the stores of `registry`.
pub fn main(registry: Registry) -> std::process::ExitCode {
    registry::set(registry);
    cli::main()
}
