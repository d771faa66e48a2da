//! Reads whole files that other programs may renew.

use std::fmt;
use std::path::{Path, PathBuf};

use bridge_config::file::{self, ReadFileError};

use super::{KeyError, PemError, PemFile};

/// The largest file that is read. A bundle of all public certificate authorities has a third of
/// this size.
const LARGEST: u64 = 1 << 20;

/// The contents of some files at one moment.
#[derive(Clone, PartialEq)]
pub struct FileContents(Vec<(PathBuf, Result<Vec<u8>, KeyError>)>);

impl FileContents {
    /// Reads the files. The error of an unreadable file is kept too.
    pub fn read<'a>(paths: impl Iterator<Item = &'a PathBuf>) -> Self {
        Self(paths.map(|path| (path.clone(), read(path))).collect())
    }

    /// Parses one file, and lets `take` find in it what it needs.
    pub(super) fn pem<T>(
        &self,
        path: &Path,
        take: impl FnOnce(PemFile) -> Result<T, PemError>,
    ) -> Result<T, KeyError> {
        let found = PemFile::parse(self.of(path)?).and_then(take);
        found.map_err(|error| KeyError::Pem {
            path: path.to_owned(),
            error,
        })
    }

    /// The content of one file.
    ///
    /// # Errors
    /// If the file was unreadable, or larger than 1 MiB.
    pub fn of(&self, path: &Path) -> Result<&[u8], KeyError> {
        let found = self.0.iter().find(|(read, _)| read == path);
        match found {
            Some((_, Ok(bytes))) => Ok(bytes),
            Some((_, Err(error))) => Err(error.clone()),
            None => Err(KeyError::Defect(format!("{} was not read", path.display()))),
        }
    }
}

impl fmt::Debug for FileContents {
    /// Shows only the paths: the contents are secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list()
            .entries(self.0.iter().map(|(path, _)| path))
            .finish()
    }
}

fn read(path: &Path) -> Result<Vec<u8>, KeyError> {
    file::read(path, LARGEST).map_err(|error| KeyError::of_file(path, error))
}

impl KeyError {
    pub(super) fn of_file(path: &Path, error: ReadFileError) -> Self {
        let path = path.to_owned();
        let why = match error {
            ReadFileError::TooLarge(limit) => return Self::TooLarge { path, limit },
            ReadFileError::Empty => return Self::Empty { path },
            ReadFileError::NotUtf8 => return Self::NotText { path },
            ReadFileError::Io(error) => error.to_string(),
            other => format!("it {other}"),
        };
        Self::Unreadable { path, why }
    }
}
