//! The files of a package, with owners and modes that do not depend on the machine that builds it.

use std::io::Write as _;
use std::path::Path;

use anyhow::{Context as _, Result};
use flate2::{Compression, GzBuilder};
use tar::{Builder, EntryType, Header};

/// Files and folders, in the order in which they are written.
#[derive(Debug, Default)]
pub(super) struct Tree {
    entries: Vec<Entry>,
}

#[derive(Debug)]
struct Entry {
    path: String,
    mode: u32,
    owner: u32,
    content: Content,
}

#[derive(Debug)]
enum Content {
    Folder,
    File(Vec<u8>),
}

impl Tree {
    /// Adds a file that everyone can read.
    pub(super) fn file(&mut self, path: &str, bytes: impl Into<Vec<u8>>) {
        self.add(path, 0o644, 0, Content::File(bytes.into()));
    }

    /// Adds a file that everyone can run.
    pub(super) fn program(&mut self, path: &str, bytes: impl Into<Vec<u8>>) {
        self.add(path, 0o755, 0, Content::File(bytes.into()));
    }

    /// Adds a folder that only `owner` can write to and others cannot read.
    pub(super) fn private_folder(&mut self, path: &str, owner: u32) {
        self.add(path, 0o750, owner, Content::Folder);
    }

    /// Adds a copy of each file below `folder`, with the same names below `path`.
    pub(super) fn copy(&mut self, folder: &Path, path: &str) -> Result<()> {
        let entries = folder
            .read_dir()
            .with_context(|| format!("cannot read {}", folder.display()))?;
        let mut names = entries
            .map(|entry| Ok(entry?.file_name()))
            .collect::<Result<Vec<_>>>()?;
        names.sort();
        for name in names {
            let from = folder.join(&name);
            let to = format!("{path}/{}", name.to_string_lossy());
            if from.is_dir() {
                self.copy(&from, &to)?;
            } else {
                self.file(&to, read(&from)?);
            }
        }
        Ok(())
    }

    fn add(&mut self, path: &str, mode: u32, owner: u32, content: Content) {
        // Extracting creates missing folders with the umask of the person who does it, so each
        // folder has an entry of its own.
        if let Some((folder, _)) = path.rsplit_once('/')
            && !self.entries.iter().any(|entry| entry.path == folder)
        {
            self.add(folder, 0o755, 0, Content::Folder);
        }
        self.entries.push(Entry {
            path: path.to_owned(),
            mode,
            owner,
            content,
        });
    }

    /// The size of all files in bytes.
    pub(super) fn size(&self) -> usize {
        let sizes = self.entries.iter().map(|entry| match &entry.content {
            Content::File(bytes) => bytes.len(),
            Content::Folder => 0,
        });
        sizes.sum()
    }

    /// An archive whose paths begin with `prefix`.
    pub(super) fn tar(&self, prefix: &str) -> Result<Vec<u8>> {
        let mut tar = Builder::new(Vec::new());
        for entry in &self.entries {
            let mut header = Header::new_gnu();
            header.set_mode(entry.mode);
            header.set_uid(entry.owner.into());
            header.set_gid(entry.owner.into());
            header.set_mtime(0);
            let path = format!("{prefix}{}", entry.path);
            match &entry.content {
                Content::Folder => {
                    header.set_entry_type(EntryType::Directory);
                    header.set_size(0);
                    tar.append_data(&mut header, format!("{path}/"), [].as_slice())?;
                }
                Content::File(bytes) => {
                    header.set_size(bytes.len() as u64);
                    tar.append_data(&mut header, path, bytes.as_slice())?;
                }
            }
        }
        Ok(tar.into_inner()?)
    }
}

/// The content of a file.
pub(super) fn read(path: &Path) -> Result<Vec<u8>> {
    std::fs::read(path).with_context(|| format!("cannot read {}", path.display()))
}

/// The bytes, compressed. Equal bytes give an equal result, because it contains no time.
pub(super) fn gzip(bytes: &[u8]) -> Result<Vec<u8>> {
    let mut out = GzBuilder::new().write(Vec::new(), Compression::best());
    out.write_all(bytes)?;
    Ok(out.finish()?)
}
