//! Writes the scripts that start the programs of an unpacked folder. They go into `bin` beside that folder.
//!
//! A script ends with `exec`, so the program has its process id, and gets its signals.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::Read as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

const FONT_SETTINGS: &str = r#"<fontconfig>
<dir prefix="relative">usr/share/fonts</dir>
<dir>/usr/share/fonts</dir>
<cachedir prefix="xdg">fontconfig</cachedir>
</fontconfig>"#;

/// Writes a script for each of `programs`, which find their libraries by themselves.
pub(super) fn write(folder: &Path, programs: &str) -> Result<()> {
    write_all(folder, &files(folder)?, programs, "")
}

/// Like [`write`], for programs that expect to be installed. Only they get the libraries in `folder`.
pub(super) fn write_with_libraries(folder: &Path, programs: &str) -> Result<()> {
    let files = files(folder)?;
    let libraries = files.iter().filter(|file| {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        name.starts_with("lib") && name.contains(".so")
    });
    let folders: BTreeSet<_> = libraries.filter_map(|file| file.parent()).collect();
    let folders = folders.iter().map(|it| format!("$root/{}", it.display()));
    let path = folders.collect::<Vec<_>>().join(":");
    let mut exports = String::new();
    if !path.is_empty() {
        writeln!(exports, "export LD_LIBRARY_PATH=\"{path}\"")?;
    }
    // The machine has no fonts, and a browser needs them.
    if folder.join("etc/fonts/fonts.conf").is_file() {
        fs::write(folder.join("fonts.conf"), FONT_SETTINGS)?;
        exports.push_str("export FONTCONFIG_FILE=\"$root/fonts.conf\"\n");
    }
    write_all(folder, &files, programs, &exports)
}

fn write_all(folder: &Path, files: &[PathBuf], programs: &str, exports: &str) -> Result<()> {
    let name = folder.file_name().unwrap_or_default().display();
    let bin = folder.with_file_name("bin");
    let mut scripts = Vec::new();
    for program in programs.split(' ') {
        let mut named = files.iter().filter(|file| file.ends_with(program));
        let Some(file) = named.find(|file| is_binary(&folder.join(file))) else {
            // The package with this program is installed already.
            anyhow::ensure!(super::has(program), "the packages have no {program}");
            continue;
        };
        let text = format!(
            "#!/bin/sh\nroot=\"${{0%/*}}/../{name}\"\n{exports}exec \"$root/{}\" \"$@\"\n",
            file.display()
        );
        scripts.push((program, text));
    }
    fs::create_dir_all(&bin)?;
    for (program, text) in scripts {
        // A test that runs now must not find half of a script.
        let unfinished = bin.join(format!(".{program}"));
        fs::write(&unfinished, text)?;
        fs::set_permissions(&unfinished, fs::Permissions::from_mode(0o755))?;
        fs::rename(unfinished, bin.join(program))?;
    }
    Ok(())
}

/// Debian often has a script with the same name, which works only if the package is installed.
fn is_binary(path: &Path) -> bool {
    let mut start = [0; 2];
    let read = File::open(path).and_then(|mut file| file.read_exact(&mut start));
    let is_executable = fs::metadata(path).is_ok_and(|it| it.permissions().mode() & 0o100 != 0);
    read.is_ok() && is_executable && start != *b"#!"
}

/// The files and links below `root`, relative to it and sorted.
fn files(root: &Path) -> Result<Vec<PathBuf>> {
    let (mut files, mut folders) = (Vec::new(), vec![PathBuf::new()]);
    while let Some(folder) = folders.pop() {
        let entries = fs::read_dir(root.join(&folder));
        for entry in entries.with_context(|| format!("cannot read {}", root.display()))? {
            let entry = entry?;
            let is_folder = entry.file_type()?.is_dir();
            let list = if is_folder { &mut folders } else { &mut files };
            list.push(folder.join(entry.file_name()));
        }
    }
    files.sort();
    Ok(files)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unpacked(tools: &Path) -> PathBuf {
        let folder = tools.join("server");
        for (path, content, mode) in [
            ("etc/default/served", "PORT=1", 0o644),
            ("usr/bin/served", "#!/bin/sh", 0o755),
            ("usr/lib/server/served", "\x7fELF", 0o755),
            ("usr/lib/x86/libone.so.1", "", 0o644),
            ("usr/lib/x86/libtwo.so.2", "", 0o644),
        ] {
            let path = folder.join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, content).unwrap();
            fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
        }
        folder
    }

    #[test]
    fn a_script_becomes_the_binary_and_gives_it_the_unpacked_libraries() {
        let tools = tempfile::tempdir().unwrap();
        write_with_libraries(&unpacked(tools.path()), "served").unwrap();
        assert_eq!(
            fs::read_to_string(tools.path().join("bin/served")).unwrap(),
            r#"#!/bin/sh
root="${0%/*}/../server"
export LD_LIBRARY_PATH="$root/usr/lib/x86"
exec "$root/usr/lib/server/served" "$@"
"#
        );
    }

    #[test]
    fn no_script_is_written_if_a_program_is_missing() {
        let tools = tempfile::tempdir().unwrap();
        let error = write(&unpacked(tools.path()), "served its-client").unwrap_err();
        assert_eq!(error.to_string(), "the packages have no its-client");
        assert!(!tools.path().join("bin").exists());
    }
}
