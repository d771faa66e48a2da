//! Reads and writes the documents of a [`StateStore`], with one rule for those that cannot be read (I14).
//!
//! | the stored text | a read | an update |
//! |---|---|---|
//! | does not parse | reports it | copies it to `NAME.CHECKSUM.bad`, and only then replaces it |
//! | has a newer version | reports it, and reads `NAME.vN` | leaves it as it is, and writes `NAME.vN` |
//!
//! `N` is the version that this program writes. A document begins with the line `version N`. Version 1
//! has no such line, so replicas of 0.3.0 and earlier can share it during an upgrade.

use std::borrow::Cow;
use std::fmt;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{StateStore, StoreError};

/// The beginning of the line with the version.
const VERSION_PREFIX: &str = "version ";

/// The name and the format of a document whose content is a `T`. Declare it as a `static`.
///
/// Raise the version if an older program would misread the new content, or would drop a part of it. `T`
/// then has to decode the earlier versions too.
#[derive(Debug)]
pub struct Document<T> {
    name: Cow<'static, str>,
    version: u32,
    decode: fn(&str) -> Option<T>,
    encode: fn(&T) -> Option<String>,
}

/// What a store has under the name of a [`Document`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stored<T> {
    /// The document was never written, or was removed.
    Missing,
    /// Its content.
    Found(T),
    /// The content is unknown, because of a [`DocumentFault`]. The store has got the report.
    Unreadable,
}

/// Why a stored document cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum DocumentFault {
    /// The text does not parse.
    Damaged {
        /// The name of the document.
        name: String,
        /// The name under which the text is kept when the document is replaced.
        copy: String,
    },
    /// A newer program has written it.
    Newer {
        /// The name of the document.
        name: String,
        /// Its version.
        version: u32,
        /// The document that this program uses in its place.
        substitute: String,
    },
}

/// A document as it was loaded.
struct LoadedDocument<T> {
    /// Its own name, or that of its substitute.
    name: String,
    text: Option<String>,
    /// The name for the copy of `text`, if that is damaged.
    copy: Option<String>,
    content: Stored<T>,
}

// === impl Document ===

impl<T: Serialize + DeserializeOwned> Document<T> {
    /// A document in JSON. `name` has at most 47 characters, which leaves room for the names of its copies.
    pub const fn json(name: &'static str, version: u32) -> Self {
        Self {
            name: Cow::Borrowed(name),
            version,
            decode: |text| serde_json::from_str(text).ok(),
            encode: |content| serde_json::to_string(content).ok(),
        }
    }
}

impl<T> Document<T> {
    /// A document in a format of its own. `decode` returns `None` for a damaged text.
    pub const fn text(
        name: &'static str,
        version: u32,
        decode: fn(&str) -> Option<T>,
        encode: fn(&T) -> Option<String>,
    ) -> Self {
        Self {
            name: Cow::Borrowed(name),
            version,
            decode,
            encode,
        }
    }

    /// One of many documents with this format. Its name ends with `suffix`.
    #[must_use]
    pub fn with_suffix(&self, suffix: impl fmt::Display) -> Self {
        Self {
            name: format!("{}{suffix}", self.name).into(),
            ..*self
        }
    }

    /// Reads the document, and changes nothing.
    ///
    /// # Errors
    /// The store has failed.
    pub async fn read(&self, store: &dyn StateStore) -> Result<Stored<T>, StoreError> {
        Ok(self.load(store).await?.content)
    }

    /// Replaces the content with the first result of `change`, and returns the second one. `None` removes the
    /// document. If somebody else changes the document meanwhile, `change` is called again.
    ///
    /// # Errors
    /// The store has failed. If it cannot take the copy of a damaged text, that text stays.
    pub async fn update<R>(
        &self,
        store: &dyn StateStore,
        mut change: impl FnMut(Stored<T>) -> (Option<T>, R),
    ) -> Result<R, StoreError> {
        loop {
            let old = self.load(store).await?;
            let (new, result) = change(old.content);
            let new = new.map(|content| self.to_text(&content)).transpose()?;
            if new == old.text {
                return Ok(result);
            }
            if let Some(copy) = &old.copy {
                // `false` means that the copy exists. Its name has the checksum of the text.
                store.replace(copy, None, old.text.as_deref()).await?;
            }
            let replacing = store.replace(&old.name, old.text.as_deref(), new.as_deref());
            if replacing.await? {
                return Ok(result);
            }
        }
    }

    async fn load(&self, store: &dyn StateStore) -> Result<LoadedDocument<T>, StoreError> {
        let mut name = self.name.to_string();
        let mut text = store.load(&name).await?;
        let mut content = Stored::Missing;
        if let Some((version, _)) = text.as_deref().map(split_version)
            && version > self.version
        {
            let substitute = format!("{name}.v{}", self.version);
            store.report(DocumentFault::Newer {
                name,
                version,
                substitute: substitute.clone(),
            });
            name = substitute;
            content = Stored::Unreadable;
            text = store.load(&name).await?;
        }
        let mut copy = None;
        if let Some(text) = &text {
            content = self.parse(text).map_or(Stored::Unreadable, Stored::Found);
            if matches!(content, Stored::Unreadable) {
                let checksum = blake3::hash(text.as_bytes()).to_hex();
                let copy = copy.insert(format!("{name}.{:.8}.bad", checksum.as_str()));
                store.report(DocumentFault::Damaged {
                    name: name.clone(),
                    copy: copy.clone(),
                });
            }
        }
        Ok(LoadedDocument {
            name,
            text,
            copy,
            content,
        })
    }

    fn parse(&self, text: &str) -> Option<T> {
        let (version, content) = split_version(text);
        if !(1..=self.version).contains(&version) {
            return None;
        }
        (self.decode)(content)
    }

    fn to_text(&self, content: &T) -> Result<String, StoreError> {
        let text = (self.encode)(content).ok_or_else(|| StoreError::Io {
            action: "write",
            place: format!("the document {self}"),
            error: "its format cannot hold this content".to_owned(),
        })?;
        Ok(match self.version {
            1 => text,
            version => format!("{VERSION_PREFIX}{version}\n{text}"),
        })
    }
}

impl<T> fmt::Display for Document<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

// === impl Stored ===

impl<T> Stored<T> {
    /// The content, or the default if there is no document. In place of an unreadable one, this returns
    /// `assumed`: what the process remembers of it, or else what is safe to assume.
    pub fn or_if_unreadable(self, assumed: impl FnOnce() -> T) -> T
    where
        T: Default,
    {
        match self {
            Self::Missing => T::default(),
            Self::Found(content) => content,
            Self::Unreadable => assumed(),
        }
    }
}

// === impl DocumentFault ===

impl fmt::Display for DocumentFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Damaged { name, copy } => write!(
                f,
                "the document {name} is damaged; when it is replaced, its text is kept as {copy}"
            ),
            Self::Newer {
                name,
                version,
                substitute,
            } => write!(
                f,
                "a newer program has written the document {name} in version {version}; \
                 it stays as it is, and this program uses {substitute}"
            ),
        }
    }
}

/// The version of a stored text, and its content.
fn split_version(text: &str) -> (u32, &str) {
    let marked = text.strip_prefix(VERSION_PREFIX).and_then(|rest| {
        let (version, content) = rest.split_once('\n')?;
        Some((version.parse().ok()?, content))
    });
    marked.unwrap_or((1, text))
}

#[cfg(test)]
mod tests;
