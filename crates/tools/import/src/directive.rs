//! The lines of a file of Mosquitto, as names with values.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::notes::{ConfLine, ImportNotes};

/// The files that a `mosquitto.conf` refers to.
pub trait ConfFiles {
    /// The content of a file.
    ///
    /// # Errors
    /// It cannot be read.
    fn read(&self, file: &Path) -> io::Result<Vec<u8>>;

    /// The paths of the entries of a folder, in any order.
    ///
    /// # Errors
    /// It cannot be read.
    fn list(&self, folder: &Path) -> io::Result<Vec<PathBuf>>;

    /// The absolute path for a path that is written in a file.
    fn locate(&self, path: &Path) -> PathBuf;

    /// A path that is equal for all names of one file.
    fn canonical(&self, file: &Path) -> PathBuf;
}

/// One option. It has no `Debug`, because the value may be a password.
#[derive(Clone)]
pub(crate) struct Directive {
    pub(crate) line: ConfLine,
    pub(crate) name: String,
    /// The rest of the line. In Mosquitto, a text keeps its spaces, quotes and `#`.
    pub(crate) value: String,
}

/// The options of a connection, of a listener or of the broker. The last one of a name counts.
#[derive(Default)]
pub(crate) struct Directives(BTreeMap<String, Directive>);

impl Directive {
    /// The options in the content of a file.
    pub(crate) fn all_in(file: &Path, content: &[u8], notes: &mut ImportNotes) -> Vec<Self> {
        let file: Arc<Path> = file.into();
        let content = content.strip_prefix(b"\xef\xbb\xbf").unwrap_or(content);
        let mut all = Vec::new();
        for (number, bytes) in (1..).zip(content.split(|byte| *byte == b'\n')) {
            let (bytes, file) = (bytes.trim_ascii(), file.clone());
            if bytes.is_empty() || bytes.starts_with(b"#") {
                continue;
            }
            let line = ConfLine { file, number };
            let Ok(text) = std::str::from_utf8(bytes) else {
                notes.needs_action(
                    &line,
                    "this line is not UTF-8, and was left out; correct it, and import again",
                );
                continue;
            };
            let (name, value) = text.split_once([' ', '\t']).unwrap_or((text, ""));
            let name = match name {
                "addresses" => "address",
                "clientid" => "remote_clientid",
                "username" => "remote_username",
                "password" => "remote_password",
                "auth_plugin" | "global_plugin" | "plugin_load" => "plugin",
                "maximum_qos" => "max_qos",
                name => name,
            };
            let (name, value) = (name.to_owned(), value.trim_ascii().to_owned());
            all.push(Self { line, name, value });
        }
        all
    }

    /// The words of the value, up to a comment.
    pub(crate) fn words(&self) -> impl Iterator<Item = &str> {
        let words = self.value.split_ascii_whitespace();
        words.take_while(|word| !word.starts_with('#'))
    }

    pub(crate) fn word(&self) -> &str {
        self.words().next().unwrap_or_default()
    }

    /// Notes that the value is not one of the `expected` ones.
    pub(crate) fn note_invalid(&self, expected: &str, notes: &mut ImportNotes) {
        let name = &self.name;
        let text = format!(
            "`{name}` needs {expected}, so this line was left out; correct it, and import again"
        );
        notes.needs_action(&self.line, text);
    }

    /// Like [`Self::note_invalid`], for a function that returns the value.
    pub(crate) fn reject<T>(&self, expected: &str, notes: &mut ImportNotes) -> Option<T> {
        self.note_invalid(expected, notes);
        None
    }
}

impl Directives {
    pub(crate) fn insert(&mut self, directive: Directive) {
        self.0.insert(directive.name.clone(), directive);
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Directive> {
        self.0.get(name)
    }

    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        Some(&self.get(name)?.value)
    }

    pub(crate) fn word(&self, name: &str) -> Option<&str> {
        Some(self.get(name)?.word())
    }

    pub(crate) fn flag(&self, name: &str, notes: &mut ImportNotes) -> Option<bool> {
        let directive = self.get(name)?;
        match directive.word() {
            "true" | "1" => Some(true),
            "false" | "0" => Some(false),
            _ => directive.reject("`true` or `false`", notes),
        }
    }

    /// The option, if it is `true`.
    pub(crate) fn enabled(&self, name: &str, notes: &mut ImportNotes) -> Option<&Directive> {
        self.get(name)
            .filter(|_| self.flag(name, notes) == Some(true))
    }

    /// A negative number counts as 0, as in Mosquitto.
    pub(crate) fn number(&self, name: &str, notes: &mut ImportNotes) -> Option<u64> {
        let directive = self.get(name)?;
        match directive.word().parse::<i64>() {
            Ok(number) => Some(number.try_into().unwrap_or(0)),
            Err(_) => directive.reject("a number", notes),
        }
    }

    /// A number for which 0 means that there is no limit.
    pub(crate) fn limit(&self, name: &str, notes: &mut ImportNotes) -> Option<u64> {
        self.number(name, notes).filter(|limit| *limit > 0)
    }
}
