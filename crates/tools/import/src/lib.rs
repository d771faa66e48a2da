//! Writes configuration files: [`translate`] makes one from the bridges of a `mosquitto.conf`,
//! [`first_configuration`] from two URLs, and [`from_recipe`] from a recipe.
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
//! use bridge_import::{FirstSettings, first_configuration};
//!
//! let mut settings = FirstSettings { id: "plant-7", data_dir: "./bridge-data", ..Default::default() };
//! settings.source.url = Some("mqtt://localhost".to_owned());
//! settings.destination.url = Some("mqtts://cloud.example.com".to_owned());
//! let text = first_configuration(&settings, &["sensors/#".to_owned()]);
//! assert!(text.contains(r#"topics: ["sensors/#"]"#));
//! ```

mod conf;
mod directive;
mod first;
mod limits;
mod listener;
mod notes;
mod recipe;
mod routes;
mod sessions;
mod topic;
mod translation;
mod yaml;

pub use directive::ConfFiles;
pub use first::{FirstSettings, InvalidPrefix, ServerAccess, TopicPrefix, first_configuration};
pub use notes::{ImportNote, NoteKind};
pub use recipe::{RecipeError, from_recipe, recipe_prefix};
pub use sessions::{ImportedSecret, SecretPlace};
pub use translation::{ImportSettings, Translation, translate};
pub use yaml::AdminLogin;

#[cfg(test)]
mod tests;
