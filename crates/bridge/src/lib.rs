//! The `mqtt-bridge` command as a library, for programs that add their own transports or steps.
//!
//! ```no_run
//! fn main() -> std::process::ExitCode {
//!     bridge::main(bridge::Registry::new(&[/* &MyTransport */]))
//! }
//! ```

mod args;
mod client;
mod commands;
mod exit;
mod logging;
mod output;
mod registry;
#[cfg(feature = "otlp")]
mod traces;

pub use bridge_service::Registry;

/// Runs the command line of this process, with the transports, stores and steps of `registry`.
pub fn main(registry: Registry) -> std::process::ExitCode {
    registry::set(registry);
    commands::main()
}
