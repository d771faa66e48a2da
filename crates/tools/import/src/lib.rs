//! Writes configuration files: [`translate`] makes one from the bridges of a `mosquitto.conf`, and
//! [`first_configuration`] from two URLs.
//!
//! This crate does no I/O, and does not check its result: `mqtt-bridge import` and `init` do both.
//! The rules are those of Mosquitto 2.0. `docs/src/mosquitto-bridge.md` has the main differences.
//!
//! ```text
//!   files ──► directive ──► conf ──► listener, sessions, routes ──► yaml
//!                 └───────────┴───────────────┴──► notes ───────────┘
//! ```
//!
//! ```
//! let text = bridge_import::first_configuration(&bridge_import::FirstSettings {
//!     id: "plant-7",
//!     data_dir: "./bridge-data",
//!     source: "mqtt://localhost",
//!     destination: "mqtts://cloud.example.com",
//!     topics: &["sensors/#".to_owned()],
//! });
//! assert!(text.contains(r#"topics: ["sensors/#"]"#));
//! ```

mod conf;
mod directive;
mod first;
mod limits;
mod listener;
mod notes;
mod routes;
mod sessions;
mod topic;
mod translation;
mod yaml;

pub use directive::ConfFiles;
pub use first::{FirstSettings, first_configuration};
pub use notes::{ImportNote, NoteKind};
pub use sessions::{ImportedSecret, SecretPlace};
pub use translation::{ImportSettings, Translation, translate};

#[cfg(test)]
mod tests;
