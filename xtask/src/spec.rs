//! Writes the descriptions that users and their editors read.

use std::fs;
use std::process::Command;

use anyhow::{Context as _, Result};

use crate::step::{output, root};

/// Writes the description of the admin API and the schema of the configuration file. Tests fail if
/// these files are out of date.
pub(crate) fn run() -> Result<()> {
    // Only the program knows the fields of all its transports.
    let schema = output(Command::new(crate::schemathesis::built()?).arg("schema"))?;
    let schema = String::from_utf8(schema.stdout)?;
    for (name, text) in [
        ("spec/openapi.yaml", bridge_dlq_admin::openapi_yaml()),
        ("spec/configuration.json", schema),
    ] {
        let path = root().join(name);
        fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()))?;
        println!("{}", path.display());
    }
    Ok(())
}
