//! A store is chosen by its name.

use super::*;
use crate::reload::difference::ConfigDiff;

fn with(section: &str) -> String {
    format!("{}{section}\n", sample("minimal.yaml"))
}

#[test]
fn the_journal_has_the_same_settings_under_store_and_at_the_top_level() {
    let named = good(&with("store: { journal: { segment_size: 1 MiB } }"));
    assert_eq!(named.journal.segment_size, 1 << 20);
    let unnamed = good(&with("journal: { segment_size: 1 MiB }"));
    assert_eq!(ConfigDiff::between(&unnamed, &named), ConfigDiff::default());
}

#[test]
fn a_file_names_one_store_and_configures_it_in_one_place() {
    for (section, message) in [
        (
            "store: { journal: {}, postgres: { url: 'postgres://u@db/x' } }",
            "exactly one store",
        ),
        (
            "store: { journal: {} }\njournal: {}",
            "`journal` has no effect",
        ),
        ("store: { journl: {} }", "did you mean `journal`?"),
    ] {
        let (config, report) = validate(&with(section));
        let said = report.render(ColorMode::Plain);
        assert!(config.is_none() && said.contains(message), "{said}");
    }
}
