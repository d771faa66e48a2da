//! The `mqtt-bridge` command as a library, for programs that add their own transports or steps.
//!
//! ```no_run
//! fn main() -> std::process::ExitCode {
//!     mqtt_bridge::main(mqtt_bridge::Registry::new(&[/* &MyTransport */]))
//! }
//! ```
//!
//! The program gets the built-in plugins of the enabled features. This crate also sets its memory
//! allocator. A program that wants another one uses `bridge-service`.

mod allocator;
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

/// Runs the command line of this process, with the transports, stores and steps of `registry`. Call
/// this before the program starts a thread.
pub fn main(registry: Registry) -> std::process::ExitCode {
    allocator::release_free_memory_early();
    registry::set(registry);
    commands::main()
}
