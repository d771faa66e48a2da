//! Values from files that may be replaced at any time: a token, or a certificate with its key.

use std::fmt;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::error::{FileError, MAX_FILE_BYTES};

type Contents = Vec<Vec<u8>>;
type Make<T> = dyn Fn(&[Vec<u8>]) -> Result<T, FileError> + Send + Sync;

/// A value that is read again when its files change.
///
/// New contents are used only if they make a valid value and were seen twice. If a file is missing
/// or half written, the old value stays in use.
pub(crate) struct Renewed<T> {
    paths: Vec<PathBuf>,
    /// `None` if the value does not come from a file.
    make: Option<Box<Make<T>>>,
    state: Mutex<State<T>>,
}

struct State<T> {
    contents: Contents,
    value: Arc<T>,
    /// New contents that were seen only once.
    glimpse: Option<Contents>,
    /// The last error that was reported.
    told: Option<FileError>,
}

/// The result of a check of the files.
#[derive(Debug, PartialEq)]
pub(crate) enum Look {
    /// Nothing has changed, or the change was seen only once.
    Same,
    /// There is a new value.
    Renewed,
    /// The files cannot be used, and this was not reported before.
    Unusable(FileError),
}

impl<T> Renewed<T> {
    /// Reads the files for the first time.
    pub(crate) fn open(
        paths: Vec<PathBuf>,
        make: impl Fn(&[Vec<u8>]) -> Result<T, FileError> + Send + Sync + 'static,
    ) -> Result<Self, FileError> {
        let contents = read_all(&paths)?;
        let value = Arc::new(make(&contents)?);
        Ok(Self {
            paths,
            make: Some(Box::new(make)),
            state: Mutex::new(State {
                contents,
                value,
                glimpse: None,
                told: None,
            }),
        })
    }

    /// A value that does not come from a file.
    pub(crate) fn fixed(value: T) -> Self {
        Self {
            paths: Vec::new(),
            make: None,
            state: Mutex::new(State {
                contents: Vec::new(),
                value: Arc::new(value),
                glimpse: None,
                told: None,
            }),
        }
    }

    /// The value in use.
    pub(crate) fn current(&self) -> Arc<T> {
        self.state().value.clone()
    }

    /// Checks the files again. This blocks, because a disk may be slow.
    pub(crate) fn look(&self) -> Look {
        let Some(maker) = &self.make else {
            return Look::Same;
        };
        let read = read_all(&self.paths);
        let made = read.and_then(|contents| {
            if self.state().contents == contents {
                return Ok(None);
            }
            maker(&contents).map(|value| Some((contents, value)))
        });
        let mut state = self.state();
        match made {
            Ok(None) => {
                (state.glimpse, state.told) = (None, None);
                Look::Same
            }
            Ok(Some((contents, value))) => {
                if state.glimpse.as_ref() != Some(&contents) {
                    state.glimpse = Some(contents);
                    return Look::Same;
                }
                *state = State {
                    contents,
                    value: Arc::new(value),
                    glimpse: None,
                    told: None,
                };
                Look::Renewed
            }
            Err(error) => {
                state.glimpse = None;
                if state.told.as_ref() == Some(&error) {
                    return Look::Same;
                }
                state.told = Some(error.clone());
                Look::Unusable(error)
            }
        }
    }

    fn state(&self) -> MutexGuard<'_, State<T>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<T> fmt::Debug for Renewed<T> {
    /// Shows only the paths, because the contents are secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Renewed").field(&self.paths).finish()
    }
}

fn read_all(paths: &[PathBuf]) -> Result<Contents, FileError> {
    paths.iter().map(|path| read(path)).collect()
}

fn read(path: &Path) -> Result<Vec<u8>, FileError> {
    let bytes = read_bounded(path).map_err(|error| FileError::Unreadable {
        path: path.to_owned(),
        error: error.to_string(),
    })?;
    if u64::try_from(bytes.len()).is_ok_and(|length| length <= MAX_FILE_BYTES) {
        Ok(bytes)
    } else {
        Err(FileError::TooLarge {
            path: path.to_owned(),
        })
    }
}

fn read_bounded(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?
        .take(MAX_FILE_BYTES + 1)
        .read_to_end(&mut bytes)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::InvalidToken;

    fn number(contents: &[Vec<u8>]) -> Result<u32, FileError> {
        let text = contents.first().map(|bytes| String::from_utf8_lossy(bytes));
        let number = text.and_then(|text| text.trim().parse().ok());
        number.ok_or(FileError::Token(InvalidToken::TooShort(0)))
    }

    #[test]
    fn a_renewed_file_is_believed_when_it_was_seen_twice() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("number");
        std::fs::write(&path, "1").unwrap();
        let renewed = Renewed::open(vec![path.clone()], number).unwrap();
        assert_eq!((renewed.look(), *renewed.current()), (Look::Same, 1));
        std::fs::write(&path, "2").unwrap();
        assert_eq!((renewed.look(), *renewed.current()), (Look::Same, 1));
        std::fs::write(&path, "22").unwrap();
        assert_eq!((renewed.look(), *renewed.current()), (Look::Same, 1));
        assert_eq!((renewed.look(), *renewed.current()), (Look::Renewed, 22));
        assert_eq!(renewed.look(), Look::Same);
    }

    #[test]
    fn a_file_of_no_use_leaves_the_old_value_and_is_told_once() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("number");
        std::fs::write(&path, "1").unwrap();
        let renewed = Renewed::open(vec![path.clone()], number).unwrap();
        std::fs::write(&path, "x").unwrap();
        assert!(matches!(
            renewed.look(),
            Look::Unusable(FileError::Token(_))
        ));
        assert_eq!(renewed.look(), Look::Same);
        std::fs::remove_file(&path).unwrap();
        let gone = renewed.look();
        assert!(matches!(gone, Look::Unusable(FileError::Unreadable { .. })));
        assert_eq!((renewed.look(), *renewed.current()), (Look::Same, 1));
    }
}
