//! Reads the payload that `--payload-file` names.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use anyhow::{Context as _, ensure};

/// No MQTT packet is larger.
const MAX_PAYLOAD: u64 = 256 << 20;

/// The content of the file, or of standard input for `-`.
pub(crate) fn read_payload_file(path: &Path) -> anyhow::Result<Vec<u8>> {
    let mut payload = Vec::new();
    let mut read = |file: &mut dyn Read| {
        let size = file.take(MAX_PAYLOAD + 1).read_to_end(&mut payload)?;
        Ok(size as u64)
    };
    let size = match path.to_str() {
        Some("-") => read(&mut io::stdin()),
        _ => File::open(path).and_then(|mut file| match file.metadata()?.len() {
            ..=MAX_PAYLOAD => read(&mut file),
            size => Ok(size),
        }),
    };
    let path = path.display();
    let size = size.with_context(|| format!("cannot read {path}"))?;
    ensure!(size <= MAX_PAYLOAD, "{path} is larger than any payload");
    Ok(payload)
}
