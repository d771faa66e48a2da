//! What the user has to know about a translation.

use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;
use std::sync::Arc;

/// A line of a file of Mosquitto.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ConfLine {
    pub(crate) file: Arc<Path>,
    /// From 1.
    pub(crate) number: usize,
}

/// How much a note matters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum NoteKind {
    /// The bridge does not do its job until the user has done something.
    ToDo,
    /// The bridge works, but not exactly as Mosquitto's.
    Differs,
    /// A case in which the bridge does worse than Mosquitto's, whichever way the options are translated.
    Limit,
}

/// Something that could not be translated, and what to do. It never contains a password.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ImportNote {
    /// How much it matters.
    pub kind: NoteKind,
    line: ConfLine,
    text: String,
}

#[derive(Default)]
pub(crate) struct ImportNotes(Vec<ImportNote>);

impl fmt::Display for ConfLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file.display(), self.number)
    }
}

impl fmt::Display for ImportNote {
    /// The text is not escaped.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.kind {
            NoteKind::ToDo => "to do",
            NoteKind::Differs => "differs",
            NoteKind::Limit => "limit",
        };
        write!(f, "{kind}: {}: {}", self.line, self.text)
    }
}

impl ImportNotes {
    pub(crate) fn needs_action(&mut self, line: &ConfLine, text: impl Into<String>) {
        self.add(NoteKind::ToDo, line, text.into());
    }

    pub(crate) fn differs(&mut self, line: &ConfLine, text: impl Into<String>) {
        self.add(NoteKind::Differs, line, text.into());
    }

    pub(crate) fn limit(&mut self, line: &ConfLine, text: impl Into<String>) {
        self.add(NoteKind::Limit, line, text.into());
    }

    fn add(&mut self, kind: NoteKind, line: &ConfLine, text: String) {
        let line = line.clone();
        self.0.push(ImportNote { kind, line, text });
    }

    /// Each note once, by kind and then by line. A limit is named only at its first line.
    pub(crate) fn finish(mut self) -> Vec<ImportNote> {
        self.0.sort();
        self.0.dedup();
        let mut limits = BTreeSet::new();
        self.0
            .retain(|note| note.kind != NoteKind::Limit || limits.insert(note.text.clone()));
        self.0
    }
}
