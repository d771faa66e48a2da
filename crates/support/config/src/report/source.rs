//! The text of a configuration file, with the positions of its bytes and the parts that are secret.

use std::ffi::OsString;
use std::fmt;
use std::ops::Range;
use std::path::Path;

use bridge_core::escape::is_unsafe;

use super::{ConfigErrors, Report};
use crate::file;
use crate::file::ReadFileError;
use crate::parse_error::ParseError;

/// The largest file that is read. A configuration with a thousand routes is much smaller.
const MAX_BYTES: u64 = 1024 * 1024;

/// A file's name and text.
#[derive(Clone, PartialEq, Eq)]
pub struct SourceFile {
    name: String,
    text: String,
    /// The parts of the text that are never shown.
    secret: Vec<Range<usize>>,
}

/// A line and a column, both from 1; the column counts characters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct LineColumn {
    pub(crate) line: usize,
    pub(crate) column: usize,
}

impl fmt::Debug for SourceFile {
    /// Only the name, because the text may contain secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Source").field(&self.name).finish()
    }
}

impl SourceFile {
    pub(crate) fn new(name: String, text: String) -> Self {
        Self {
            name,
            text,
            secret: Vec::new(),
        }
    }

    /// Reads `path`, which may be a pipe. The path `env:NAME` stands for the environment variable `NAME`.
    ///
    /// # Errors
    /// The file cannot be read, is larger than 1 MiB, or is not UTF-8.
    pub fn read(path: &Path) -> Result<Self, ConfigErrors> {
        Self::read_with(path, file::read_argument)
    }

    /// Like [`Self::read`], for a file that is read again and again, and so cannot be a pipe.
    ///
    /// # Errors
    /// As for [`Self::read`].
    pub fn read_regular(path: &Path) -> Result<Self, ConfigErrors> {
        Self::read_with(path, file::read)
    }

    fn read_with(
        path: &Path,
        read_file: fn(&Path, u64) -> Result<Vec<u8>, ReadFileError>,
    ) -> Result<Self, ConfigErrors> {
        let name = path.display().to_string();
        let content = match name.strip_prefix("env:") {
            Some(variable) => std::env::var_os(variable)
                .map(OsString::into_encoded_bytes)
                .ok_or_else(|| ParseError::NoVariable(variable.to_owned())),
            None => read_file(path, MAX_BYTES).map_err(|error| match error {
                ReadFileError::Directory => ParseError::Directory,
                ReadFileError::Io(error) => ParseError::CannotRead(error.to_string()),
                other => ParseError::Unusable(other.to_string()),
            }),
        };
        match content {
            Ok(bytes) => Self::decode(name, bytes),
            Err(error) => {
                let source = Self::new(name, String::new());
                Err(ConfigErrors(Report::single(source, 0..0, &error)))
            }
        }
    }

    /// Takes `bytes` as UTF-8, with or without a byte order mark.
    ///
    /// # Errors
    /// The bytes are not UTF-8.
    pub fn decode(name: String, bytes: Vec<u8>) -> Result<Self, ConfigErrors> {
        let text = match String::from_utf8(bytes) {
            Ok(text) => text,
            Err(error) => {
                let valid = error.utf8_error().valid_up_to();
                let text = String::from_utf8_lossy(error.as_bytes()).into_owned();
                // Up to this byte, the lossy text is the same as the original text.
                let source = Self::new(name, text).masking_values();
                return Err(ConfigErrors(Report::single(
                    source,
                    valid..valid,
                    &ParseError::NotUtf8,
                )));
            }
        };
        let text = match text.strip_prefix('\u{feff}') {
            Some(rest) => rest.to_owned(),
            None => text,
        };
        Ok(Self::new(name, text))
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// The whole text, with its secrets.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The same text with only the top-level section `name`. Everything else is replaced by spaces,
    /// so that lines and columns stay the same. `None` if there is no such section.
    pub(crate) fn section_alone(&self, name: &str) -> Option<Self> {
        let (mut within, mut found) = (false, false);
        let lines = self.text.split_inclusive('\n').map(|line| {
            if !line.starts_with([' ', '\t', '\r', '\n', '#']) {
                let key = line.split_once(':').map(|(key, _)| key.trim_end());
                within = key == Some(name);
                found |= within;
            }
            if within {
                line.to_owned()
            } else {
                let blank = |c: char| if matches!(c, '\r' | '\n') { c } else { ' ' };
                line.chars().map(blank).collect()
            }
        });
        let text: String = lines.collect();
        found.then(|| Self::new(self.name.clone(), text))
    }

    /// Marks `range` as secret: it is never shown.
    pub(crate) fn hide(&mut self, range: Range<usize>) {
        self.secret.push(range);
    }

    /// Whether `range` is secret.
    pub(crate) fn hides(&self, range: &Range<usize>) -> bool {
        let mut hidden = self.secret.iter();
        hidden.any(|hidden| hidden.start <= range.start && range.end <= hidden.end)
    }

    /// Whether a byte of `range` is secret.
    pub(crate) fn hides_part_of(&self, range: &Range<usize>) -> bool {
        let mut hidden = self.secret.iter();
        hidden.any(|hidden| hidden.start < range.end && range.start < hidden.end)
    }

    /// Hides all but the indentation and the first key of each line. In a text that cannot be parsed, no value is
    /// known to be harmless.
    pub(crate) fn masking_values(mut self) -> Self {
        let mut at = 0;
        for line in self.text.split_inclusive('\n') {
            let shown = line.len() - after_first_key(line).len();
            self.secret.push(at + shown..at + line.len());
            at += line.len();
        }
        self
    }

    /// The position of the byte `at`.
    pub(crate) fn place(&self, at: usize) -> LineColumn {
        let before = self.text.get(..at).unwrap_or(&self.text);
        let line = before.matches('\n').count() + 1;
        let start = before.rfind('\n').map_or(0, |newline| newline + 1);
        let column = before.get(start..).unwrap_or_default().chars().count() + 1;
        LineColumn { line, column }
    }

    /// The line that contains the byte `at`. Secrets, a comment and control characters are replaced one
    /// for one, so that columns stay the same. YAML takes the value in `password: #abc` for a comment.
    pub(crate) fn line(&self, at: usize) -> String {
        let at = at.min(self.text.len());
        let before = self.text.get(..at).unwrap_or_default();
        let start = before.rfind('\n').map_or(0, |newline| newline + 1);
        let rest = self.text.get(start..).unwrap_or_default();
        let line = rest.lines().next().unwrap_or_default();
        let comment = [" #", "\t#"].iter().filter_map(|it| line.find(it)).min();
        let comment = comment.map_or(line.len(), |at| at + 2);
        let mut is_secret = vec![false; line.len()];
        for secret in &self.secret {
            let end = secret.end.saturating_sub(start).min(line.len());
            if let Some(part) = is_secret.get_mut(secret.start.saturating_sub(start)..end) {
                part.fill(true);
            }
        }
        line.char_indices()
            .map(|(offset, c)| {
                if offset >= comment || is_secret.get(offset) == Some(&true) {
                    '•'
                } else if is_unsafe(c) {
                    if c == '\t' { '→' } else { '·' }
                } else {
                    c
                }
            })
            .collect()
    }

    /// How many characters of `range` are on its first line, at least 1.
    pub(crate) fn width(&self, range: &Range<usize>) -> usize {
        let text = self.text.get(range.clone()).unwrap_or_default();
        let first = text.lines().next().unwrap_or_default();
        first.trim_end().chars().count().max(1)
    }
}

/// The rest of a line behind its indentation, and behind `name: ` if it begins with that.
fn after_first_key(line: &str) -> &str {
    let text = line.trim_start_matches([' ', '\t']);
    let text = text.strip_prefix("- ").unwrap_or(text);
    let is_of_name = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-';
    match text.trim_start_matches(is_of_name).strip_prefix(':') {
        Some(value) => value.trim_start_matches(' '),
        None => text,
    }
}
