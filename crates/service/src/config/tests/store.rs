//! A store is chosen by its name.

use super::*;
use crate::reload::difference::ConfigDiff;

fn with(section: &str) -> String {
    format!("{}{section}\n", sample("minimal.yaml"))
}

#[test]
fn the_journal_is_the_default() {
    let (unnamed, named) = (good(&with("")), good(&with("store: { journal: {} }")));
    assert_eq!(ConfigDiff::between(&unnamed, &named), ConfigDiff::default());
}

#[test]
fn a_file_names_one_store_and_configures_it_in_one_place() {
    for (section, message) in [
        (
            "store: { journal: {}, postgres: { url: 'postgres://u@db/x' } }",
            "exactly one store",
        ),
        ("store: { journl: {} }", "did you mean `journal`?"),
    ] {
        let (config, report) = validate(&with(section));
        let said = report.render(ColorMode::Plain);
        assert!(config.is_none() && said.contains(message), "{said}");
    }
}

#[test]
fn a_signed_trail_gets_a_warning_if_the_archive_is_kept_longer() {
    let folder = tempfile::tempdir().unwrap();
    let key = folder.path().join("trail.key");
    std::fs::write(&key, bridge_trail::SigningKey::generate().unwrap().0).unwrap();
    let signed = format!("signing_key: {}", key.display());
    for (trail, warns) in [
        (signed.clone(), true),
        (format!("{signed}, keep: 30d"), false),
        ("keep: 7d".to_owned(), false),
    ] {
        let (config, report) = validate(&format!(
            "bridge: {{ id: b }}
data_dir: d
trail: {{ {trail} }}
archive: {{ keep: 30d }}
sessions: {{ a: {{ url: mqtt://a, client_id: a }}, b: {{ url: mqtt://b, client_id: b }} }}
routes:
  r: {{ from: {{ session: a, topics: [t] }}, bindings: {{ out: {{ session: b }} }} }}
"
        ));
        let text = report.render(ColorMode::Plain);
        assert!(config.is_some(), "{text}");
        assert_eq!(text.contains("are unverified"), warns, "{trail}: {text}");
    }
}
