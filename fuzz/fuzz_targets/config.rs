//! `mqtt-bridge check` reads whatever a file holds: no panic, and an answer in time.

#![no_main]

use std::sync::LazyLock;

use bridge_config::ColorMode;
use bridge_service::Registry;
use tempfile::TempDir;

static FOLDER: LazyLock<TempDir> = LazyLock::new(|| tempfile::tempdir().expect("a folder"));

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    let path = FOLDER.path().join("bridge.yaml");
    std::fs::write(&path, input).expect("a file");
    let (config, report) = Registry::default().validate(&path);
    let said = report.render(ColorMode::Plain);
    assert!(config.is_some() || said.contains("error"), "{said}");
    assert_eq!(report.to_json()["valid"], config.is_some());
});
