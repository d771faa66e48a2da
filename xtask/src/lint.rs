//! The checks of the gate that run no test.

use std::fs;

use anyhow::Result;

use crate::setup::{self, BUILD, LINTS};
use crate::step::{Report, TaskStep, root};

/// Runs all checks, also after one has failed.
pub(crate) fn run() -> Result<()> {
    let mut report = Report::new(true);
    report.time("installation", || {
        setup::provide(&[BUILD, LINTS].concat()).map(drop)
    })?;
    report.run(TaskStep::cargo("format", "fmt --all --check"))?;
    // Advisories change without a change here, and need the network. The workflow `advisories.yaml` checks them.
    let deny = "deny --locked check --hide-inclusion-graph --allow duplicate licenses bans sources";
    report.run(TaskStep::cargo("dependencies", deny))?;
    // The result must not depend on other linters that happen to be installed, or on a folder `.git`.
    let mut workflows = TaskStep::new("workflows", "actionlint", "-shellcheck= -pyflakes=");
    for file in fs::read_dir(root().join(".github/workflows"))? {
        workflows = workflows.args([file?.path()]);
    }
    report.run(workflows)?;
    let install = "ci --ignore-scripts --no-audit --no-fund --prefer-offline";
    report.run(npm("page tools", install))?;
    report.run(npm("page format", "run check-format"))?;
    report.run(npm("page types", "run check-types"))?;
    // In this folder, a link that leaves the book is dead, as on a web server.
    let book = root().join("target/site/bridge/book");
    report.run(TaskStep::new("book", "mdbook", "build docs --dest-dir").args([&book]))?;
    let links = "--offline --include-fragments --no-progress --exclude-path 404.html";
    report.run(TaskStep::new("links", "lychee", links).args([&book]))?;
    let pages = "README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md docs/dev".split(' ');
    report.run(TaskStep::new("other links", "lychee", links).args(pages))?;
    // `--all-targets` would leave out the test programs that need servers. With the profile `test`,
    // clippy reads the unit tests too.
    let clippy = "clippy --workspace --all-features --locked --keep-going --profile test \
                  --lib --bins --examples --test * -- -D warnings";
    report.run(TaskStep::cargo("lints", clippy))?;
    report.finish()
}

/// Runs npm for the `package.json` of the operator's page.
fn npm(name: &'static str, arguments: &str) -> TaskStep {
    let arguments = format!("--prefix crates/dlq-admin --no-update-notifier {arguments}");
    TaskStep::new(name, "npm", &arguments)
        .env("npm_config_cache", setup::cache_folder().join("npm"))
}
