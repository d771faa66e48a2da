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
