//! The files of an archive in a folder, with modes that do not depend on the machine.

use std::fs::{self, Permissions};
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use flate2::{Compression, GzBuilder};

/// The files of an archive.
#[derive(Debug)]
pub(super) struct Tree(PathBuf);

impl Tree {
    /// An empty tree in `folder`, whose earlier content is deleted.
    pub(super) fn new(folder: PathBuf) -> Result<Self> {
        if folder.exists() {
            fs::remove_dir_all(&folder)?;
        }
        fs::create_dir_all(&folder)?;
        fs::set_permissions(&folder, Permissions::from_mode(0o755))?;
        Ok(Self(folder))
    }

    fn path(&self) -> &Path {
        &self.0
    }

    /// Adds a file that everyone can read.
    pub(super) fn file(&self, path: &str, bytes: impl AsRef<[u8]>) -> Result<()> {
        self.add(path, 0o644, Some(bytes.as_ref()))
    }

    /// Adds a file that everyone can run.
    pub(super) fn program(&self, path: &str, bytes: impl AsRef<[u8]>) -> Result<()> {
        self.add(path, 0o755, Some(bytes.as_ref()))
    }

    /// Adds a copy of each file below `folder`, with the same names below `path`.
    pub(super) fn copy(&self, folder: &Path, path: &str) -> Result<()> {
        let entries = folder.read_dir();
        for entry in entries.with_context(|| format!("cannot read {}", folder.display()))? {
            let name = entry?.file_name();
            let (from, to) = (folder.join(&name), format!("{path}/{}", name.display()));
            if from.is_dir() {
                self.copy(&from, &to)?;
            } else {
                self.file(&to, read(&from)?)?;
            }
        }
        Ok(())
    }

    /// Adds a file, or a folder if there is no content.
    fn add(&self, path: &str, mode: u32, content: Option<&[u8]>) -> Result<()> {
        if let Some((folder, _)) = path.rsplit_once('/')
            && !self.path().join(folder).exists()
        {
            self.add(folder, 0o755, None)?;
        }
        let path = self.path().join(path);
        content.map_or_else(|| fs::create_dir(&path), |bytes| fs::write(&path, bytes))?;
        Ok(fs::set_permissions(path, Permissions::from_mode(mode))?)
    }

    /// An archive with the files in the folder `name`.
    pub(super) fn tar(&self, name: &str) -> Result<Vec<u8>> {
        let mut tar = tar::Builder::new(Vec::new());
        tar.mode(tar::HeaderMode::Deterministic);
        // In the order of the names, so that equal files give an equal archive.
        let mut paths = vec![self.path().to_owned()];
        while let Some(path) = paths.pop() {
            let inner = Path::new(name).join(path.strip_prefix(self.path())?);
            tar.append_path_with_name(&path, inner)?;
            if path.is_dir() {
                for entry in path.read_dir()? {
                    paths.push(entry?.path());
                }
                paths.sort_by(|a, b| b.cmp(a));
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
