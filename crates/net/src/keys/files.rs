//! Reads whole files that other programs may renew.

use std::fmt;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use super::KeyError;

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
    let bytes = read_bounded(path).map_err(|error| KeyError::Unreadable {
        path: path.to_owned(),
        why: error.to_string(),
    })?;
    let length = u64::try_from(bytes.len()).unwrap_or(u64::MAX);
    if length > LARGEST {
        return Err(KeyError::TooLarge {
            path: path.to_owned(),
            limit: LARGEST,
        });
    }
    Ok(bytes)
}

fn read_bounded(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?
        .take(LARGEST + 1)
        .read_to_end(&mut bytes)?;
    Ok(bytes)
}
