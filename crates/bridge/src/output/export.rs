//! Where an export writes its lines: standard output, or a file that appears when it is complete.

use std::fs::{File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use bridge_core::escape::{escape, escape_json};

use super::stream::write_stdout;
use crate::exit::UsageError;

/// Where the exported lines go.
#[derive(Debug)]
pub(crate) enum ExportWriter {
    /// Standard output.
    Stdout,
    /// A file that only its owner can read. It has the name `part` until the export is complete,
    /// and then gets the name `path`.
    File {
        file: io::BufWriter<File>,
        part: PathBuf,
        path: PathBuf,
    },
}

impl ExportWriter {
    /// Opens the output. Does not replace an existing file.
    pub(crate) fn open(path: Option<&Path>) -> anyhow::Result<Self> {
        let Some(path) = path else {
            return Ok(Self::Stdout);
        };
        if path.exists() {
            let wrong = format!("{} already exists, and is not replaced", path.display());
            return Err(UsageError(wrong).into());
        }
        let mut part = path.as_os_str().to_owned();
        part.push(".part");
        let part = PathBuf::from(part);
        let file = OpenOptions::new()
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(&part)
            .with_context(|| format!("cannot write {}", part.display()))?;
        Ok(Self::File {
            file: io::BufWriter::new(file),
            part,
            path: path.to_owned(),
        })
    }

    /// Writes one line of JSON with its line end. Returns false if the reader has closed the pipe.
    pub(crate) fn line(&mut self, line: &[u8]) -> anyhow::Result<bool> {
        let line = escape_json(&String::from_utf8_lossy(line));
        match self {
            Self::Stdout => write_stdout(&line),
            Self::File { file, part, .. } => {
                let written = file.write_all(line.as_bytes()).map(|()| true);
                written.with_context(|| format!("cannot write {}", part.display()))
            }
        }
    }

    /// Completes the output: the file gets its name.
    pub(crate) fn finish(self) -> anyhow::Result<()> {
        match self {
            Self::Stdout => Ok(()),
            Self::File { file, part, path } => {
                let cannot = || format!("cannot write {}", path.display());
                let file = file.into_inner().map_err(io::IntoInnerError::into_error);
                file.and_then(|file| file.sync_all())
                    .and_then(|()| std::fs::hard_link(&part, &path))
                    .and_then(|()| std::fs::remove_file(&part))
                    .with_context(cannot)
            }
        }
    }
}

/// A text of other people as a cell of CSV: escaped, and never a formula for a spreadsheet.
///
/// A formula gets an apostrophe before it. So does a text that begins with an apostrophe, so that a
/// program can always remove the first one. In many countries a spreadsheet begins a new cell after
/// a semicolon, also within quotes, so a semicolon before a formula is escaped.
pub(crate) fn csv_cell(text: &str) -> String {
    let is_formula = |cell: &str| {
        let cell = cell.trim_start_matches(|c: char| c.is_whitespace() || c == '"');
        cell.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠'])
    };
    let text = escape(text);
    let mut cell = String::with_capacity(text.len());
    for (index, part) in text.split(';').enumerate() {
        cell.push_str(match index {
            0 if is_formula(part) || part.starts_with('\'') => "'",
            0 => "",
            _ if is_formula(part) => r"\u{3b}",
            _ => ";",
        });
        cell.push_str(part);
    }
    cell
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cell_is_never_a_formula() {
        for (text, cell) in [
            ("a/b=1;c-d", "a/b=1;c-d"),
            ("=1*7", "'=1*7"),
            ("+1", "'+1"),
            ("-1", "'-1"),
            ("@SUM(A1)", "'@SUM(A1)"),
            ("＝1*7", "'＝1*7"),
            ("  =1*7", "'  =1*7"),
            ("'a", "''a"),
            ("\t=1*7", r"\t=1*7"),
            ("\r=1*7", r"\r=1*7"),
            ("a\n=1*7", r"a\n=1*7"),
            ("\u{feff}=1*7", r"\u{feff}=1*7"),
            ("a;=1*7; \"-2", r#"a\u{3b}=1*7\u{3b} "-2"#),
        ] {
            assert_eq!(csv_cell(text), cell);
        }
    }

    #[test]
    fn an_exported_file_appears_only_when_it_is_complete() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("out.ndjson");
        let mut output = ExportWriter::open(Some(&path)).unwrap();
        assert!(output.line(b"{}\n").unwrap());
        assert!(!path.exists());
        output.finish().unwrap();
        assert_eq!(std::fs::read(&path).unwrap(), b"{}\n");
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1);
        assert!(ExportWriter::open(Some(&path)).is_err());
    }
}
