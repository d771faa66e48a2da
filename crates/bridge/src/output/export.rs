//! Where an export writes its lines: standard output, or a file that appears when it is complete.

use std::fs::{File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use bridge_core::escape::escape_json;

use super::stream::write_bytes;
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

    /// Writes lines of JSON or CSV with their line ends. Returns false if the reader has closed the pipe.
    pub(crate) fn lines(&mut self, lines: &[u8]) -> anyhow::Result<bool> {
        let lines = String::from_utf8_lossy(lines);
        let lines = lines
            .split("\r\n")
            .map(escape_json)
            .collect::<Vec<_>>()
            .join("\r\n");
        match self {
            Self::Stdout => write_bytes(lines.as_bytes()),
            Self::File { file, part, .. } => {
                let written = file.write_all(lines.as_bytes()).map(|()| true);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exported_file_appears_only_when_it_is_complete() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("out.ndjson");
        let mut output = ExportWriter::open(Some(&path)).unwrap();
        assert!(output.lines(b"{}\n").unwrap());
        assert!(!path.exists());
        output.finish().unwrap();
        assert_eq!(std::fs::read(&path).unwrap(), b"{}\n");
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1);
        assert!(ExportWriter::open(Some(&path)).is_err());
    }
}
