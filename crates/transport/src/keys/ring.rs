//! Keeps the keys in use, and detects when their files change.

use super::{Contents, KeyError, Keys, Origin};

/// The keys of one endpoint, renewed when their files change.
///
/// Changed files are only used when they contain valid keys. If a file is missing or half written,
/// or if a new certificate does not match its key yet, the old keys stay in use.
#[derive(Debug)]
pub(crate) struct KeyRing {
    origin: Origin,
    in_use: Option<InUse>,
    /// The last logged error about invalid files.
    told: Option<KeyError>,
}

#[derive(Debug, Clone)]
struct InUse {
    contents: Contents,
    keys: Keys,
}

/// The result of reading the files.
#[derive(Debug)]
enum Look {
    /// The files have not changed.
    Same,
    /// The files contain other keys.
    Other(Box<InUse>),
    /// The files contain no valid keys.
    Useless(KeyError),
}

impl KeyRing {
    pub(crate) const fn new(origin: Origin) -> Self {
        Self {
            origin,
            in_use: None,
            told: None,
        }
    }

    /// Whether any key is read from a file.
    pub(crate) fn has_files(&self) -> bool {
        self.origin.files().next().is_some()
    }

    /// The keys for a new connection: those in the files, or the keys in use if the files are
    /// invalid. Each new error about the files is passed to `complain` once.
    pub(crate) async fn take(
        &mut self,
        complain: impl FnOnce(&KeyError),
    ) -> Result<Keys, KeyError> {
        match self.look().await {
            Look::Same => self.told = None,
            Look::Other(other) => {
                self.told = None;
                self.in_use = Some(*other);
            }
            Look::Useless(error) if self.in_use.is_none() => return Err(error),
            Look::Useless(error) => self.tell(error, complain),
        }
        let keys = self.in_use.as_ref().map(|in_use| in_use.keys.clone());
        keys.ok_or_else(|| KeyError::Defect("there are no keys".to_owned()))
    }

    /// Whether the files contain other keys than those in use, with the same contents as at the
    /// last check, which is `before`. The second check avoids reading a file that is still being
    /// written.
    pub(crate) async fn renewed(
        &mut self,
        before: &mut Unconfirmed,
        complain: impl FnOnce(&KeyError),
    ) -> bool {
        let seen = match self.look().await {
            Look::Same => {
                self.told = None;
                None
            }
            Look::Other(other) => Some(other.contents),
            Look::Useless(error) => {
                self.tell(error, complain);
                None
            }
        };
        let renewed = seen.is_some() && seen == before.0;
        before.0 = seen;
        renewed
    }

    fn tell(&mut self, error: KeyError, complain: impl FnOnce(&KeyError)) {
        if self.told.as_ref() != Some(&error) {
            complain(&error);
            self.told = Some(error);
        }
    }

    async fn look(&self) -> Look {
        let origin = self.origin.clone();
        let known = self.in_use.as_ref().map(|in_use| in_use.contents.clone());
        let looking = move || {
            let contents = origin.read();
            if known.as_ref() == Some(&contents) {
                return Look::Same;
            }
            match origin.build(&contents) {
                Ok(keys) => Look::Other(Box::new(InUse { contents, keys })),
                Err(error) => Look::Useless(error),
            }
        };
        if !self.origin.reads_files() {
            return looking();
        }
        // The disk may be slow, and the system's trusted certificates are many files.
        let looked = tokio::task::spawn_blocking(looking).await;
        looked.unwrap_or_else(|defect| Look::Useless(KeyError::Defect(defect.to_string())))
    }
}

/// Changed files that were seen once and not confirmed yet.
#[derive(Debug, Default)]
pub(crate) struct Unconfirmed(Option<Contents>);

impl Unconfirmed {
    /// Whether changed files wait for their confirmation.
    pub(crate) const fn is_some(&self) -> bool {
        self.0.is_some()
    }
}

#[cfg(test)]
mod tests;
