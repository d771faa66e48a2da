//! The contract of a store for what the bridge knows about itself. For the design see
//! `docs/dev/design-storage.md#the-journal`.

pub(crate) mod document;

use std::collections::BTreeMap;
use std::fmt;
use std::future::ready;

use parking_lot::Mutex;

use crate::{BoxFuture, DocumentFault, StoreError};

/// Keeps small named documents of one bridge: pauses, client ids, and the subscriptions at each
/// broker. Replicas may share them. Read and write them through a [`Document`](crate::Document).
///
/// A name has at most 63 characters: ASCII letters, digits, `-`, `_` and `.`. A document is a text
/// without NUL and without secrets. The caller sets the deadline of each call; a call that has failed
/// or was dropped may still take effect.
pub trait StateStore: Send + Sync + fmt::Debug {
    /// The document `name`; `None` if there is none.
    fn load<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Option<String>, StoreError>>;

    /// Replaces the document atomically and durably, if it still is `old`. `None` stands for no
    /// document. Returns `false` if somebody else has changed it.
    fn replace<'a>(
        &'a self,
        name: &'a str,
        old: Option<&'a str>,
        new: Option<&'a str>,
    ) -> BoxFuture<'a, Result<bool, StoreError>>;

    /// Gets each fault that a reader finds. A store needs no implementation: the service wraps it in one
    /// that logs the fault and raises a condition. Every other wrapper has to pass the call on.
    fn report(&self, fault: DocumentFault) {
        drop(fault);
    }
}

/// A [`StateStore`] that forgets everything when it is dropped.
#[derive(Debug, Default)]
pub struct MemoryState(Mutex<BTreeMap<String, String>>);

impl StateStore for MemoryState {
    fn load<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<Option<String>, StoreError>> {
        let documents = self.0.lock();
        Box::pin(ready(Ok(documents.get(name).cloned())))
    }

    fn replace<'a>(
        &'a self,
        name: &'a str,
        old: Option<&'a str>,
        new: Option<&'a str>,
    ) -> BoxFuture<'a, Result<bool, StoreError>> {
        let mut documents = self.0.lock();
        let is_current = documents.get(name).map(String::as_str) == old;
        if is_current {
            documents.remove(name);
            documents.extend(new.map(|new| (name.to_owned(), new.to_owned())));
        }
        Box::pin(ready(Ok(is_current)))
    }
}
