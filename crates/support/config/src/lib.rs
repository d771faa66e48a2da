//! Reads settings from a YAML file, and reports each error with its line, column and remedy.
//!
//! A setting is a documented field of a struct that derives `Deserialize` and `JsonSchema`, in the
//! crate that uses it. This crate knows no setting of the bridge, no transport and no store. For the
//! design see `docs/dev/design-changes.md#reading-the-file`.
//!
//! ```text
//!   Source ──► YAML tree ──► walk, along the Schema ──► serde ──► struct ──► rules
//!                                   └──────────────► Report ◄── Cursor ────────┘
//! ```
//!
//! The file can have text, numbers, flags, enums without fields, lists, structs, and
//! the types in [`types`]. The first error does not end the walk, so one run shows all of them.
//!
//! ```
//! use std::time::Duration;
//! use bridge_config::types::duration;
//!
//! #[derive(Debug, serde::Deserialize, schemars::JsonSchema)]
//! struct Pump {
//!     /// How long the pump runs.
//!     #[schemars(transform = duration("1s", "1h"), extend("default" = "30s"))]
//!     run_time: Duration,
//! }
//!
//! assert_eq!(bridge_config::from_yaml::<Pump>("{}")?.run_time.as_secs(), 30);
//! let errors = bridge_config::from_yaml::<Pump>("runtime: 5s").unwrap_err();
//! assert!(errors.to_string().contains("did you mean `run_time`?"));
//! # Ok::<(), bridge_config::ConfigErrors>(())
//! ```

pub mod file;
pub mod types;

mod cursor;
mod env;
mod feature;
mod indentation;
mod machine;
mod memory;
mod nonce;
mod parse_error;
mod references;
mod report;
mod scalar;
mod schema;
mod secret_names;
mod secrets;
mod suggest;
mod walk;
mod yaml;

use std::path::Path;

pub use cursor::Cursor;
use cursor::Document;
pub use env::{Host, HostnameError};
pub use feature::feature_remedy;
pub use machine::{RestrictedHost, SystemHost};
pub use memory::MachineMemory;
pub use nonce::{Nonce, NonceSeed};
pub use references::References;
pub use report::source::SourceFile;
pub use report::{
    ColorMode, ConfigErrors, Diagnostic, DiagnosticLevel, OpenChoice, Report, Warning,
};
pub use schema::{Schema, Settings};
pub use secrets::is_credential_header;
pub use suggest::{did_you_mean, listed};

/// Parses `source`, and lets `read` take the settings from its root. Relative paths begin at
/// `folder`. The result is `None` if the report has an error that is no [`OpenChoice`].
pub fn validate<T>(
    source: SourceFile,
    folder: &Path,
    host: &dyn Host,
    read: impl FnOnce(&Cursor<'_>) -> Option<T>,
) -> (Option<T>, Report) {
    let document = match Document::parse(source, Some(folder), host) {
        Ok(document) => document,
        Err(report) => return (None, report),
    };
    let settings = read(&document.root());
    let is_valid = document.root().error_count() == 0;
    (settings.filter(|_| is_valid), document.into_report())
}

/// Reads only the section `name` of the file at `path`; `None` if there is no such section. This
/// also works if the YAML around the section is broken: `mqtt-bridge status` has to find the running
/// bridge while somebody edits the file. The files that the section names are not opened.
///
/// # Errors
/// The file cannot be read, or `read` finds nothing that it can use in the section.
pub fn read_section<T>(
    path: &Path,
    name: &str,
    read: impl FnOnce(&Cursor<'_>) -> Option<T>,
) -> Result<Option<T>, ConfigErrors> {
    let (source, host) = (SourceFile::read(path)?, SystemHost::default());
    let parse = |source| Document::parse(source, path.parent(), &host);
    let alone = source.section_alone(name);
    let document = parse(source).or_else(|report| {
        let section = alone.and_then(|source| parse(source).ok());
        section.ok_or(ConfigErrors(report))
    })?;
    let document = document.without_files();
    let section = document.root().at(name);
    if !section.exists() {
        return Ok(None);
    }
    let settings = read(&section).map(Some);
    settings.ok_or_else(|| ConfigErrors(document.into_report()))
}

/// Reads settings from a text, for a program or a test that has no configuration file.
///
/// # Errors
/// The text does not fit `T`.
#[expect(
    clippy::redundant_closure_for_method_calls,
    reason = "the method is not general over the lifetime of the cursor"
)]
pub fn from_yaml<T: Settings>(text: &str) -> Result<T, ConfigErrors> {
    let source = SourceFile::decode("settings".to_owned(), text.into())?;
    let host = SystemHost::default();
    let (settings, report) = validate(source, Path::new(""), &host, |root| root.parse());
    settings.ok_or(ConfigErrors(report))
}
