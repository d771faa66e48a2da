//! Which fields take their value from outside of the file. For the design see `docs/dev/design-changes.md#applying-a-change`.

use std::collections::BTreeSet;
use std::fmt;

/// The fields that contain a variable or name a file, each with its text as it is written.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct References(BTreeSet<(String, String)>);

impl References {
    /// The paths of the fields that `other` does not have with the same text.
    pub fn missing_in<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a str> {
        self.0.difference(&other.0).map(|(field, _)| field.as_str())
    }

    pub(crate) fn insert(&mut self, field: &str, text: &str) {
        self.0.insert((field.to_owned(), text.to_owned()));
    }

    pub(crate) fn contains(&self, field: &str, text: &str) -> bool {
        self.0.contains(&(field.to_owned(), text.to_owned()))
    }
}

impl fmt::Debug for References {
    /// Only the fields, because a text may contain a secret beside its variable.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fields = self.0.iter().map(|(field, _)| field);
        f.debug_set().entries(fields).finish()
    }
}
