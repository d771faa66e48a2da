//! What README and book show is true: their configurations are accepted, their commands exist.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use bridge_testkit::{Exception, promtool, require_program, search_path};
use clap::ValueEnum as _;

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The README, every chapter of the book, and every page for contributors, as (name, text).
fn pages() -> Vec<(String, String)> {
    let mut pages = vec![root().join("README.md")];
    for folder in ["docs/src", "docs/dev"] {
        let entries = std::fs::read_dir(root().join(folder)).unwrap();
        pages.extend(entries.map(|entry| entry.unwrap().path()));
    }
    pages.retain(|page| page.extension().is_some_and(|extension| extension == "md"));
    pages
        .into_iter()
        .map(|page| {
            (
                page.display().to_string(),
                std::fs::read_to_string(&page).unwrap(),
            )
        })
        .collect()
}

/// The fenced blocks of a language.
fn blocks(text: &str, language: &str) -> Vec<String> {
    let mut blocks = Vec::new();
    let mut lines = text.lines();
    while let Some(line) = lines.next() {
        if line.trim() == format!("```{language}") {
            let block: Vec<&str> = lines
                .by_ref()
                .take_while(|line| line.trim() != "```")
                .collect();
            blocks.push(block.join("\n") + "\n");
        }
    }
    blocks
}

fn bridge(arguments: &[&str], folder: &Path) -> Output {
    Command::new(env!("CARGO_BIN_EXE_mqtt-bridge"))
        .args(arguments)
        // The chapter on replicas has one file for several bridges.
        .env("PART", "north")
        .env("GATEWAY", "north")
        // The chapter on ECS has its secrets in variables.
        .envs(
            ["ADMIN_TOKEN", "DATABASE_PASSWORD", "CLOUD_PASSWORD"]
                .map(|it| (it, "only-for-this-test")),
        )
        .current_dir(folder)
        .output()
        .unwrap()
}

#[cfg(feature = "full")]
#[test]
fn every_configuration_that_is_shown_is_accepted() {
    let mut seen = 0;
    for (page, text) in pages() {
        let shown = blocks(&text, "yaml");
        for block in shown.iter().filter(|block| block.starts_with("bridge:")) {
            let folder = tempfile::tempdir().unwrap();
            std::fs::write(folder.path().join("bridge.yaml"), block).unwrap();
            // The tutorial makes this file.
            std::fs::write(folder.path().join("admin.token"), "only-for-this-test").unwrap();
            // The chapter on tables shows this file too.
            std::fs::write(
                folder.path().join("customers.csv"),
                blocks(&text, "csv").concat(),
            )
            .unwrap();
            let output = bridge(&["check", "bridge.yaml"], folder.path());
            let said = String::from_utf8_lossy(&output.stderr);
            assert!(output.status.success(), "{page}:\n{block}\n{said}");
            seen += 1;
        }
    }
    assert!(
        seen >= 3,
        "README, first steps and configuration each show one, found {seen}"
    );
}

#[test]
fn every_command_that_is_shown_exists() {
    let mut seen = 0;
    for (page, text) in pages() {
        let lines = blocks(&text, "sh").concat();
        for line in lines.lines().map(str::trim) {
            let ends = [" #", " >", " 2>", " | ", "; "];
            let end = ends.iter().filter_map(|end| line.find(end)).min();
            let command = &line[..end.unwrap_or(line.len())];
            let words = command.split_whitespace().filter(|word| *word != "&");
            let words: Vec<&str> = words.map(|word| word.trim_matches('\'')).collect();
            if words.first() != Some(&"mqtt-bridge") {
                continue;
            }
            let mut arguments = words[1..].to_vec();
            arguments.push("--help");
            let output = bridge(&arguments, &root());
            assert!(output.status.success(), "{page}: {line}");
            seen += 1;
        }
    }
    assert!(
        seen >= 4,
        "the README shows check, explain and run, found {seen}"
    );
}

#[test]
fn every_chapter_is_in_the_summary_and_every_link_leads_somewhere() {
    for (page, text) in pages() {
        let path = PathBuf::from(&page);
        let file = path.file_name().unwrap().to_str().unwrap().to_owned();
        if !["SUMMARY.md", "README.md"].contains(&file.as_str()) {
            let index = if path.parent().unwrap().ends_with("docs/dev") {
                "README.md"
            } else {
                "SUMMARY.md"
            };
            let listed = std::fs::read_to_string(path.with_file_name(index)).unwrap();
            assert!(
                listed.contains(&format!("({file})")),
                "{file} is not in {index}"
            );
        }
        for link in text
            .split("](")
            .skip(1)
            .filter_map(|rest| rest.split(')').next())
        {
            let (target, anchor) = link.split_once('#').unwrap_or((link, ""));
            if target.contains("://") {
                continue;
            }
            let target = match target {
                "" => path.clone(),
                target => path.parent().unwrap().join(target),
            };
            assert!(
                target.exists(),
                "{page} links to {link}, which is not there"
            );
            assert!(
                anchor.is_empty() || anchors(&target).contains(anchor),
                "{page} links to {link}, and there is no such heading"
            );
        }
    }
}

/// What links may name of a page: its headings, as the book makes anchors of them, and its explicit anchors.
fn anchors(page: &Path) -> BTreeSet<String> {
    let text = std::fs::read_to_string(page).unwrap();
    let headings = text.lines().filter(|line| line.starts_with('#'));
    let anchor = |heading: &str| {
        let heading = heading.trim_start_matches('#').trim().to_lowercase();
        let kept = |c: &char| c.is_alphanumeric() || "-_ ".contains(*c);
        heading
            .chars()
            .filter(kept)
            .collect::<String>()
            .replace(' ', "-")
    };
    headings
        .map(anchor)
        .chain(explicit_anchors(&text))
        .collect()
}

fn explicit_anchors(text: &str) -> impl Iterator<Item = String> {
    let anchors = text.split("<a id=\"").skip(1);
    anchors.filter_map(|rest| Some(rest.split_once('"')?.0.to_owned()))
}

#[test]
fn the_judges_and_the_page_of_guarantees_have_the_same_exceptions() {
    let page = std::fs::read_to_string(root().join("docs/src/guarantees.md")).unwrap();
    let names = Exception::value_variants().iter().map(Exception::to_string);
    assert_eq!(
        explicit_anchors(&page).collect::<BTreeSet<_>>(),
        names.collect()
    );
}

/// The stable names of what the sources of these crates log, but for those at the level debug.
fn events() -> BTreeSet<String> {
    let mut events = BTreeSet::new();
    let mut folders: Vec<_> = [
        "bridge",
        "control",
        "dlq-admin",
        "runtime",
        "service",
        "queue",
        "transport",
        "plugins/transport-http",
        "plugins/transport-kafka",
        "transport-kit",
        "plugins/transport-nats",
        "plugins/transport-postgres",
        "plugins/transport-redis",
    ]
    .map(|name| root().join("crates").join(name).join("src"))
    .into();
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                let text = std::fs::read_to_string(path).unwrap();
                let parts = text.split("event = \"");
                for (head, call) in parts.clone().zip(parts.skip(1)) {
                    let name = call.split('"').next().unwrap();
                    let head = head.trim_end();
                    if !head.ends_with("debug!(") && !name.contains(['{', ' ']) {
                        events.insert(name.to_owned());
                    }
                }
            }
        }
    }
    events
}

#[test]
fn every_event_of_the_log_is_explained() {
    let page = std::fs::read_to_string(root().join("docs/src/log-events.md")).unwrap();
    let events = events();
    assert!(events.len() > 40, "found only {events:?}");
    let missing: Vec<_> = events
        .iter()
        .filter(|event| !page.contains(&format!("`{event}`")))
        .collect();
    assert!(missing.is_empty(), "log-events.md lacks {missing:?}");
}

#[test]
fn every_folder_is_explained_to_contributors() {
    let page = std::fs::read_to_string(root().join("docs/dev/code-map.md")).unwrap();
    let groups =
        ["plugins", "support", "testing", "tools"].map(|it| root().join("crates").join(it));
    for parent in [root(), root().join("crates")].into_iter().chain(groups) {
        for entry in std::fs::read_dir(&parent).unwrap() {
            let path = entry.unwrap().path();
            let name = path.file_name().unwrap().to_str().unwrap();
            if !path.is_dir() || name.starts_with('.') || ["crates", "target"].contains(&name) {
                continue;
            }
            let shown = path.strip_prefix(root()).unwrap().display().to_string();
            assert!(page.contains(&format!("| `{shown}` |")), "{shown}");
        }
    }
}

/// The text of every Rust file below `folder`.
fn rust_below(folder: &Path) -> String {
    let mut text = String::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            text += &rust_below(&path);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            text += &std::fs::read_to_string(path).unwrap();
        }
    }
    text
}

#[test]
fn every_test_that_a_page_names_exists() {
    let pages = ["README.md", "docs/dev/mosquitto-tests.md"];
    let pages = pages.map(|page| std::fs::read_to_string(root().join(page)).unwrap());
    let lines = pages.iter().flat_map(|page| page.lines());
    let quoted = lines.flat_map(|line| line.split('`').skip(1).step_by(2));
    let is_test = |name: &&str| name.matches('_').count() >= 4;
    let named: BTreeSet<_> = quoted.filter(is_test).collect();
    assert!(named.len() > 10, "found only {named:?}");
    let rust = rust_below(&root().join("crates"));
    let missing: Vec<_> = named
        .iter()
        .filter(|name| !rust.contains(&format!("fn {name}(")))
        .filter(|name| {
            !root()
                .join(format!("crates/testing/system-tests/scenarios/{name}.txt"))
                .exists()
        })
        .collect();
    assert!(missing.is_empty(), "there is no test {missing:?}");
}

#[tokio::test]
#[ignore = "long suite: it needs Prometheus"]
async fn every_alert_rule_has_a_test_and_passes_it() {
    let folder = root().join("config/prometheus");
    let (rules, tests) = (folder.join("rules.yaml"), folder.join("rules_test.yaml"));
    let names = |file: &Path, before: &str| -> BTreeSet<String> {
        let text = std::fs::read_to_string(file).unwrap();
        let name = |rest: &str| -> String {
            let letters = rest.chars().take_while(char::is_ascii_alphanumeric);
            letters.collect()
        };
        text.split(before).skip(1).map(name).collect()
    };
    let alerts = names(&rules, "- alert: ");
    assert!(alerts.len() > 10, "found only {alerts:?}");
    assert_eq!(alerts, names(&tests, "alertname: "));
    for (command, file) in [("check", &rules), ("test", &tests)] {
        let (passed, said) = promtool(&[command, "rules"], file).await;
        assert!(passed, "{said}");
    }
}

/// The commands of a chapter, in their order.
fn commands(page: &str) -> String {
    let text = std::fs::read_to_string(root().join("docs/src").join(page)).unwrap();
    blocks(&text, "sh").concat()
}

#[test]
#[ignore = "long suite: its commands sleep for seconds"]
fn the_first_steps_work_as_they_are_written() {
    let folder = tempfile::tempdir().unwrap();
    let page = std::fs::read_to_string(root().join("docs/src/first-steps.md")).unwrap();
    let config = &blocks(&page, "yaml")[0];
    std::fs::write(folder.path().join("bridge.yaml"), config).unwrap();
    // Each command shows its name, and one that fails ends the script.
    let script = format!("set -ex\nip link set lo up\n{}", commands("first-steps.md"));
    let mosquitto = require_program("mosquitto");
    let script = script.replace("/usr/sbin/mosquitto", &format!("'{}'", mosquitto.display()));
    let programs = Path::new(env!("CARGO_BIN_EXE_mqtt-bridge"))
        .parent()
        .unwrap();
    let path = format!("{}:{}", programs.display(), search_path().display());
    // The ports of the chapter may be taken on this machine. The end of the script ends what it has started.
    let namespaces = ["--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
    let unshare = |more: &[&str], program: &[&str]| {
        let mut command = Command::new("unshare");
        command.args(namespaces).args(more).args(program);
        command.env("PATH", &path).current_dir(folder.path());
        command.output()
    };
    let works = |more: &[&str]| unshare(more, &["true"]).is_ok_and(|it| it.status.success());
    // Root, or another user where the system allows it. Mapped to root, Mosquitto would fail to change its user.
    let ways: [&[&str]; 2] = [&[], &["--user", "--map-current-user", "--keep-caps"]];
    let more = ways.into_iter().find(|more| works(more));
    let more = more.expect("this machine allows namespaces");
    let output = unshare(more, &["bash", "-c", &script]).unwrap();
    let said = String::from_utf8_lossy(&output.stdout);
    let complained = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{said}\n{complained}");
    for expected in [
        "plants/7/sensors/boiler/1 42",
        "plants/7/sensors/boiler/1 43",
        "queued, the next one to be sent",
    ] {
        assert!(said.contains(expected), "{expected}: {said}\n{complained}");
    }
}
