//! Finds the programs that have a test by reading the sources, so that only these have to be built.
//!
//! The search may find a program too many, which costs only time. nextest then selects the tests.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};

use anyhow::{Context as _, Result};
use serde_json::Value;

use crate::step::{cargo, output, root};

/// A program with tests: the unit tests of a crate, or one of its integration tests.
#[derive(Debug, Clone)]
pub(super) struct TestProgram {
    package: String,
    /// The argument that selects it in its package, such as `--lib` or `--test e2e`.
    selector: String,
    /// The folder with its modules.
    folder: PathBuf,
    /// Its root file.
    main: PathBuf,
    /// Whether it needs more than Rust.
    pub(super) needs_servers: bool,
    /// Whether it is in the crate of a plugin and runs the executable, which cargo does not build for it.
    pub(super) needs_executable: bool,
}

/// The programs that have a test with one of `names` in its name.
pub(super) fn with_tests(names: &[String]) -> Result<Vec<TestProgram>> {
    if names.is_empty() {
        return Ok(Vec::new());
    }
    // The modules before the last `::` only narrow the search.
    let parts = names
        .iter()
        .filter_map(|name| name.rsplit("::").find(|part| !part.is_empty()));
    let mut words: BTreeSet<_> = parts.map(str::to_owned).collect();
    // A conformance suite is a macro of the testkit. Its tests are in the programs that call it.
    for suite in ["store_conformance", "transport_conformance"] {
        let path = root().join(format!("crates/testing/testkit/src/{suite}.rs"));
        if mentions(&read(&path)?, &words) {
            words.insert(suite.to_owned());
        }
    }
    let mut found = Vec::new();
    for program in all()? {
        if program.has_test(&words)? {
            found.push(program);
        }
    }
    Ok(found)
}

/// The arguments with which cargo builds `programs`, with the features of the whole workspace.
pub(super) fn cargo_arguments(programs: &[TestProgram]) -> String {
    let packages = programs
        .iter()
        .map(|it| format!("--package {}", it.package));
    let selectors = programs.iter().map(|it| it.selector.clone());
    let arguments = Vec::from_iter(packages.chain(selectors).collect::<BTreeSet<_>>());
    format!(
        "--all-features --package workspace-hack {}",
        arguments.join(" ")
    )
}

/// All `.rs` files in `folder` and below it.
pub(crate) fn rust_files(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            files.extend(rust_files(&path)?);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    Ok(files)
}

impl TestProgram {
    /// Reads one target of `cargo metadata`. Returns `None` if it cannot have tests.
    fn of(package: &Value, target: &Value) -> Option<Self> {
        let (name, is_tested) = (
            target.get("name")?.as_str()?,
            target.get("test")?.as_bool()?,
        );
        let main = PathBuf::from(target.get("src_path")?.as_str()?);
        let is_root_of_folder = main.ends_with("lib.rs") || main.ends_with("main.rs");
        Some(Self {
            package: package.get("name")?.as_str()?.to_owned(),
            selector: match target.pointer("/kind/0")?.as_str()? {
                "lib" if is_tested => "--lib".to_owned(),
                "bin" if is_tested => format!("--bin {name}"),
                "test" => format!("--test {name}"),
                _ => return None,
            },
            folder: if is_root_of_folder {
                main.parent()?.to_owned()
            } else {
                main.with_extension("")
            },
            main,
            // The `cases` of the steps need only the executable.
            needs_servers: !is_tested && name != "cases",
            needs_executable: ["cases", "transport"].contains(&name),
        })
    }

    /// Whether a file with tests has one of `words` in its code or in the name of its module.
    fn has_test(&self, words: &BTreeSet<String>) -> Result<bool> {
        let mut files = vec![self.main.clone()];
        if self.folder.is_dir() {
            files.extend(rust_files(&self.folder)?);
        }
        for path in files {
            let code = read(&path)?;
            let module = path.strip_prefix(&self.folder).unwrap_or(Path::new(""));
            let has_tests = self.selector.starts_with("--test")
                || ["#[test]", "#[tokio::test", "_tests!"]
                    .iter()
                    .any(|mark| code.contains(mark));
            if has_tests && (mentions(&code, words) || mentions(&module.to_string_lossy(), words)) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

fn all() -> Result<Vec<TestProgram>> {
    let mut command = Command::new(cargo());
    command.args(["metadata", "--no-deps", "--format-version", "1"]);
    let metadata: Value = serde_json::from_slice(&output(command.current_dir(root()))?.stdout)?;
    let programs = list(&metadata, "packages").flat_map(|package| {
        list(package, "targets").filter_map(move |target| TestProgram::of(package, target))
    });
    Ok(programs.collect())
}

fn list<'a>(value: &'a Value, field: &str) -> impl Iterator<Item = &'a Value> + use<'a> {
    let items = value.get(field).and_then(Value::as_array);
    items.into_iter().flatten()
}

fn read(path: &Path) -> Result<String> {
    fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))
}

/// Whether one of `words` is in `code`, outside of comments.
fn mentions(code: &str, words: &BTreeSet<String>) -> bool {
    let mut lines = code.lines().filter(|line| !line.trim().starts_with("//"));
    lines.any(|line| words.iter().any(|word| line.contains(word)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The name is given in pieces, because this file is searched too.
    fn arguments(pieces: [&str; 2]) -> String {
        cargo_arguments(&with_tests(&[pieces.concat()]).unwrap())
    }

    #[test]
    fn one_test_needs_one_program() {
        assert_eq!(
            arguments([
                "redrive::i23_a_redrive_that_",
                "moves_only_some_answers_207"
            ]),
            "--all-features --package workspace-hack --package mqtt-bridge --test e2e"
        );
    }

    #[test]
    fn a_test_of_a_conformance_suite_is_found_where_the_suite_is_used() {
        let found = arguments(["a_message_comes_", "back_as_it_was"]);
        assert!(found.contains("--test disk"), "{found}");
    }

    #[test]
    fn an_unknown_name_needs_no_program() {
        assert!(
            with_tests(&[["no_such", "_test"].concat()])
                .unwrap()
                .is_empty()
        );
    }
}
