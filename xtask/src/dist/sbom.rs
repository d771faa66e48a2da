//! The libraries in the program: the list for tools (`CycloneDX` 1.5), and their licences.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::VERSION;
use crate::step::{cargo, output, root};

/// A library: its name, its version, and the identifier of its licence.
type Library = (String, String, String);

/// Asks cargo what the program for `target` contains.
pub(super) fn libraries(target: &str, features: &[&str]) -> Result<BTreeSet<Library>> {
    let mut libraries = dependencies(target, features, "--edges=normal")?;
    // Only a build script uses this crate, but its OpenSSL becomes a part of the program.
    let of_builds = dependencies(target, features, "--edges=normal,build")?.into_iter();
    libraries.extend(of_builds.filter(|(name, ..)| name == "openssl-src"));
    Ok(libraries)
}

fn dependencies(target: &str, features: &[&str], edges: &str) -> Result<BTreeSet<Library>> {
    let mut command = Command::new(cargo());
    command
        .args(["tree", "--locked", "--package=mqtt-bridge", edges])
        .args(["--prefix=none", "--format={p}|{l}", "--target", target])
        .args(features)
        .current_dir(root());
    let text = String::from_utf8(output(&mut command)?.stdout)?;
    // `name v1.2.3 (more)|licence`; a library that several others use is there several times.
    let library = |line: &str| {
        let (package, licence) = line.split_once('|')?;
        let (name, rest) = package.split_once(" v")?;
        let (version, more) = rest.split_once(' ').unwrap_or((rest, ""));
        let licence = licence.trim_end_matches(" (*)").replace('/', " OR ");
        // Crates of this workspace have their path in parentheses.
        (!more.starts_with("(/")).then(|| (name.to_owned(), version.to_owned(), licence))
    };
    Ok(text.lines().filter_map(library).collect())
}

/// The SHA-256 hash of the archive of a library, in hexadecimal digits. Cargo refuses an archive with another hash than
/// the one in `Cargo.lock`, and always writes the fields of that file in this form.
fn hash_of<'a>(lock_file: &'a str, name: &str, version: &str) -> Option<&'a str> {
    let heading = format!("\nname = \"{name}\"\nversion = \"{version}\"\n");
    let (_, rest) = lock_file.split_once(&heading)?;
    let mut fields = rest.lines().take_while(|line| !line.is_empty());
    fields.find_map(|line| line.strip_prefix("checksum = \"")?.strip_suffix('"'))
}

/// The list in the format `CycloneDX`.
pub(super) fn sbom(libraries: &BTreeSet<Library>) -> Result<String> {
    let lock_file = String::from_utf8(super::tree::read(&root().join("Cargo.lock"))?)?;
    let component = |(name, version, licence): &Library| {
        let hash = hash_of(&lock_file, name, version).with_context(|| {
            format!("Cargo.lock has no checksum of {name} {version}; take it from crates.io")
        })?;
        Ok(json!({
            "type": "library",
            "name": name,
            "version": version,
            "purl": format!("pkg:cargo/{name}@{version}"),
            "hashes": [{ "alg": "SHA-256", "content": hash }],
            "licenses": [{ "expression": licence }],
        }))
    };
    let list = json!({
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {
            "component": { "type": "application", "name": "mqtt-bridge", "version": VERSION },
        },
        "components": libraries.iter().map(component).collect::<Result<Vec<_>>>()?,
    });
    Ok(serde_json::to_string_pretty(&list)?)
}

/// The texts of all licences: most of them have to be part of each copy.
pub(super) fn licences(libraries: &BTreeSet<Library>) -> Result<String> {
    let mut command = Command::new(cargo());
    command
        // Without the features, cargo leaves out the optional libraries.
        .args([
            "metadata",
            "--locked",
            "--format-version=1",
            "--all-features",
        ])
        .current_dir(root());
    let metadata: Value = serde_json::from_slice(&output(&mut command)?.stdout)?;
    let packages = metadata.get("packages").and_then(Value::as_array);
    let mut text = include_str!("../../../LICENSE").to_owned();
    for (name, version, licence) in libraries {
        writeln!(text, "\n\n==== {name} {version}: {licence}\n")?;
        let text_of = |package: &Value, field: &str| {
            let field = package.get(field).and_then(Value::as_str);
            field.unwrap_or_default().to_owned()
        };
        let package = packages.into_iter().flatten().find(|package| {
            text_of(package, "name") == *name && text_of(package, "version") == *version
        });
        let manifest = text_of(
            package.with_context(|| format!("`cargo metadata` does not know {name} {version}"))?,
            "manifest_path",
        );
        let folder = Path::new(&manifest)
            .parent()
            .context("a path without a folder")?;
        let mut files = Vec::new();
        for entry in folder.read_dir()? {
            let path = entry?.path();
            let name = path
                .file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .to_uppercase();
            let is_licence = ["LICEN", "COPYING", "NOTICE"];
            if path.is_file() && is_licence.iter().any(|begin| name.starts_with(begin)) {
                files.push(path);
            }
        }
        // The C sources in a crate have their own licences.
        let bundled =
            ["librdkafka/LICENSES.txt", "openssl/LICENSE.txt"].map(|path| folder.join(path));
        files.extend(bundled.into_iter().filter(|path| path.is_file()));
        files.sort();
        for file in files {
            text += &String::from_utf8_lossy(&super::tree::read(&file)?);
        }
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[ignore = "long suite: cargo downloads the libraries of all platforms"]
    fn each_library_of_the_packages_has_its_licence_and_its_hash() {
        let libraries = libraries(&super::super::host().unwrap(), &super::super::FEATURES).unwrap();
        assert!(
            licences(&libraries)
                .unwrap()
                .contains("==== opentelemetry-otlp ")
        );
        sbom(&libraries).unwrap();
    }

    #[test]
    fn a_library_gets_the_hash_of_its_own_version_and_never_that_of_the_next_one() {
        let lock_file = r#"
[[package]]
name = "a"
version = "1.0.0"

[[package]]
name = "a"
version = "1.0.0-rc"
source = "registry+https://github.com/rust-lang/crates.io-index"
checksum = "12ab"
"#;
        assert_eq!(hash_of(lock_file, "a", "1.0.0"), None);
        assert_eq!(hash_of(lock_file, "a", "1.0.0-rc"), Some("12ab"));
    }
}
