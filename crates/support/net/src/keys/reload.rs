//! Values from files that may be replaced at any time: a token, or a certificate with its key.

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};

use super::FileContents;

type Build<T, E> = dyn Fn(&FileContents) -> Result<T, E> + Send + Sync;

/// A value that is read again when its files change.
///
/// New contents are used only if they make a valid value and were seen twice. If a file is missing
/// or half written, the old value stays in use.
pub struct Reloading<T, E> {
    paths: Vec<PathBuf>,
    build: Box<Build<T, E>>,
    state: Mutex<ReloadState<T, E>>,
}

/// The result of a check of the files.
#[derive(Debug, PartialEq, Eq)]
pub enum Reload<E> {
    /// Nothing has changed, or the change was seen only once.
    Unchanged,
    /// There is a new value.
    Renewed,
    /// The files cannot be used, and this was not reported before.
    Unusable(E),
}

struct ReloadState<T, E> {
    contents: FileContents,
    value: Arc<T>,
    /// New contents that were seen only once.
    unconfirmed: Option<FileContents>,
    /// The last error that was reported.
    reported: Option<E>,
}

impl<T, E: Clone + PartialEq> Reloading<T, E> {
    /// Reads the files for the first time. Without files, the value never changes.
    ///
    /// # Errors
    /// Those of `build`.
    pub fn open(
        paths: Vec<PathBuf>,
        build: impl Fn(&FileContents) -> Result<T, E> + Send + Sync + 'static,
    ) -> Result<Self, E> {
        let contents = FileContents::read(paths.iter());
        let state = Mutex::new(ReloadState {
            value: Arc::new(build(&contents)?),
            contents,
            unconfirmed: None,
            reported: None,
        });
        Ok(Self {
            paths,
            build: Box::new(build),
            state,
        })
    }

    /// The value in use.
    pub fn current(&self) -> Arc<T> {
        self.state().value.clone()
    }

    /// Checks the files again. This blocks, because a disk may be slow.
    pub fn reload(&self) -> Reload<E> {
        let contents = FileContents::read(self.paths.iter());
        let changed = self.state().contents != contents;
        let built = changed.then(|| (self.build)(&contents));
        let mut state = self.state();
        let confirmed = state.unconfirmed.take().as_ref() == Some(&contents);
        match built {
            None => state.reported = None,
            Some(Ok(value)) if confirmed => {
                (state.contents, state.value, state.reported) = (contents, Arc::new(value), None);
                return Reload::Renewed;
            }
            Some(Ok(_)) => state.unconfirmed = Some(contents),
            Some(Err(error)) if state.reported.as_ref() == Some(&error) => {}
            Some(Err(error)) => {
                state.reported = Some(error.clone());
                return Reload::Unusable(error);
            }
        }
        Reload::Unchanged
    }

    fn state(&self) -> MutexGuard<'_, ReloadState<T, E>> {
        self.state.lock()
    }
}

impl<T, E> fmt::Debug for Reloading<T, E> {
    /// Shows only the paths, because the contents are secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Reloading").field(&self.paths).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keys::KeyError;

    fn number(path: PathBuf) -> Reloading<u32, KeyError> {
        let opened = Reloading::open(vec![path.clone()], move |contents| {
            let number = String::from_utf8_lossy(contents.of(&path)?).parse();
            number.map_err(|_| KeyError::NotText { path: path.clone() })
        });
        opened.unwrap()
    }

    #[test]
    fn a_changed_file_is_used_after_it_was_read_twice() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("number");
        std::fs::write(&path, "1").unwrap();
        let renewed = number(path.clone());
        assert_eq!(
            (renewed.reload(), *renewed.current()),
            (Reload::Unchanged, 1)
        );
        std::fs::write(&path, "2").unwrap();
        assert_eq!(
            (renewed.reload(), *renewed.current()),
            (Reload::Unchanged, 1)
        );
        std::fs::write(&path, "22").unwrap();
        assert_eq!(
            (renewed.reload(), *renewed.current()),
            (Reload::Unchanged, 1)
        );
        assert_eq!(
            (renewed.reload(), *renewed.current()),
            (Reload::Renewed, 22)
        );
        assert_eq!(renewed.reload(), Reload::Unchanged);
    }

    #[test]
    fn an_invalid_file_keeps_the_old_value_and_is_reported_once() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("number");
        std::fs::write(&path, "1").unwrap();
        let renewed = number(path.clone());
        std::fs::write(&path, "x").unwrap();
        assert!(matches!(
            renewed.reload(),
            Reload::Unusable(KeyError::NotText { .. })
        ));
        assert_eq!(renewed.reload(), Reload::Unchanged);
        std::fs::remove_file(&path).unwrap();
        let gone = renewed.reload();
        assert!(matches!(
            gone,
            Reload::Unusable(KeyError::Unreadable { .. })
        ));
        assert_eq!(
            (renewed.reload(), *renewed.current()),
            (Reload::Unchanged, 1)
        );
    }
}
