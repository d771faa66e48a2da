//! The keys of a client, which are read again for each connection.

use std::fmt;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use super::reload::{Build, ReloadPolicy};
use super::{FileContents, KeyError, Reload, Reloading};

/// The keys for the connections to one server. Clones share the keys.
///
/// Changed files are only used when they contain valid keys. If a file is missing or half written,
/// or if a new certificate does not match its key yet, the old keys stay in use.
pub struct KeyRing<T>(Arc<RingState<T>>);

struct RingState<T> {
    paths: Vec<PathBuf>,
    build: Arc<Build<T, KeyError>>,
    /// Whether a check may block, and so needs another thread.
    blocks: bool,
    /// Empty until the files have had valid keys.
    keys: OnceLock<Reloading<T, KeyError>>,
    /// There are newer keys than those of the last connection.
    renewed: AtomicBool,
    /// The next connection needs the trust store as it is now.
    outdated: AtomicBool,
}

impl<T: Send + Sync + 'static> KeyRing<T> {
    /// The keys that `build` makes from the files, which are not read yet. With `has_tls`, `build`
    /// may read the trust store too.
    pub fn new(
        paths: Vec<PathBuf>,
        has_tls: bool,
        build: impl Fn(&FileContents) -> Result<T, KeyError> + Send + Sync + 'static,
    ) -> Self {
        Self(Arc::new(RingState {
            blocks: has_tls || !paths.is_empty(),
            paths,
            build: Arc::new(build),
            keys: OnceLock::new(),
            renewed: AtomicBool::new(false),
            outdated: AtomicBool::new(false),
        }))
    }

    /// Whether any key is read from a file.
    pub fn has_files(&self) -> bool {
        !self.0.paths.is_empty()
    }

    /// The keys for a new connection: those in the files, or the keys in use if the files are
    /// invalid. Each new error about the files is passed to `log` once.
    ///
    /// # Errors
    /// If the files have never had valid keys.
    pub async fn take(&self, log: impl FnOnce(&KeyError)) -> Result<Arc<T>, KeyError> {
        let policy = if self.0.outdated.swap(false, Ordering::Relaxed) {
            ReloadPolicy::AlsoIfUnchanged
        } else {
            ReloadPolicy::AtOnce
        };
        let keys = self.check(policy, log).await;
        self.0.renewed.store(false, Ordering::Relaxed);
        keys
    }

    /// Checks the files, and returns whether there are newer keys than those of the last
    /// [`Self::take`]. A change counts when two checks have seen it, because a file may still be
    /// being written.
    pub async fn renewed(&self, log: impl FnOnce(&KeyError)) -> bool {
        let checked = self.check(ReloadPolicy::WhenConfirmed, log).await;
        checked.is_ok() && self.0.renewed.load(Ordering::Relaxed)
    }

    /// Whether only one check has seen a change so far.
    pub fn is_unconfirmed(&self) -> bool {
        self.0.keys.get().is_some_and(Reloading::is_unconfirmed)
    }

    /// Makes the next connection load the trust store again. This is for a server with an unknown
    /// authority, which an administrator may add to the store.
    pub fn reload_trust_store(&self) {
        self.0.outdated.store(true, Ordering::Relaxed);
    }

    async fn check(
        &self,
        policy: ReloadPolicy,
        log: impl FnOnce(&KeyError),
    ) -> Result<Arc<T>, KeyError> {
        let state = self.0.clone();
        let (keys, unusable) = if state.blocks {
            let checked = tokio::task::spawn_blocking(move || state.check(policy)).await;
            checked.map_err(|defect| KeyError::Defect(defect.to_string()))??
        } else {
            state.check(policy)?
        };
        if let Some(error) = &unusable {
            log(error);
        }
        Ok(keys)
    }
}

impl<T: 'static> RingState<T> {
    /// The keys in use, and a new reason why the files cannot be used.
    fn check(&self, policy: ReloadPolicy) -> Result<(Arc<T>, Option<KeyError>), KeyError> {
        let Some(keys) = self.keys.get() else {
            let build = self.build.clone();
            let opened = Reloading::open(self.paths.clone(), move |contents| build(contents))?;
            return Ok((self.keys.get_or_init(|| opened).current(), None));
        };
        let unusable = match keys.check(policy) {
            Reload::Unchanged => None,
            Reload::Renewed => {
                self.renewed.store(true, Ordering::Relaxed);
                None
            }
            Reload::Unusable(error) => Some(error),
        };
        Ok((keys.current(), unusable))
    }
}

impl<T> Clone for KeyRing<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<T> fmt::Debug for KeyRing<T> {
    /// Shows only the paths, because the contents are secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("KeyRing").field(&self.0.paths).finish()
    }
}
