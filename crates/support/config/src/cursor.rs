//! A position in the file. Rules report their errors through it, so no struct carries positions.

use std::any::TypeId;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::fmt::{self, Display};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use bridge_core::Name;

use crate::env::{Host, substitute};
use crate::file::ReadFileError;
use crate::parse_error::ParseError;
use crate::references::References;
use crate::report::source::SourceFile;
use crate::report::{Diagnostic, DiagnosticLevel, Report};
use crate::schema::Schema;
use crate::secrets;
use crate::yaml::{self, MapEntry, Node, Value};

/// The variables of a file may add this many bytes to it.
const MAX_GROWTH: usize = 4 << 20;

/// Further errors or warnings are not noted, so that a file of garbage is refused quickly.
const MAX_DIAGNOSTICS: usize = 500;

/// A parsed file, and what was found in it so far.
pub(crate) struct Document<'a> {
    pub(crate) source: SourceFile,
    root: Node,
    /// The positions of all keys, values and anchors.
    texts: Vec<Range<usize>>,
    /// The positions of the keys and values that were read as settings. A report masks all other `texts`.
    read_texts: RefCell<HashSet<Range<usize>>>,
    pub(crate) folder: &'a Path,
    host: &'a dyn Host,
    /// Whether files with secrets are checked.
    pub(crate) opens_files: bool,
    pub(crate) state: RefCell<ReadState>,
}

#[derive(Default)]
pub(crate) struct ReadState {
    errors: Vec<Diagnostic>,
    open_choices: Vec<Diagnostic>,
    warnings: Vec<Diagnostic>,
    /// The paths of the values that are wrong or missing.
    invalid: BTreeSet<String>,
    /// The values that their schema calls secret, and the parts of unknown keys that may be secret.
    pub(crate) secrets: Vec<Range<usize>>,
    /// The possible fields of each section that was checked, by its path.
    pub(crate) fields: HashMap<String, Vec<String>>,
    pub(crate) schemas: HashMap<TypeId, Rc<Schema>>,
    references: References,
    /// By how many bytes variables have made the values longer, and the paths of these values.
    growth: usize,
    expanded: HashSet<String>,
    /// The fields that name a file or a folder, by their paths.
    pub(crate) files: BTreeMap<String, PathBuf>,
}

/// A field, a section or an item of a list. The file may not have it: then errors are shown at the
/// section around it.
///
/// A message must not contain a secret. It contains the value of a variable only if this is a name,
/// a client id or a topic: see [`Cursor::shown`].
#[derive(Clone)]
pub struct Cursor<'a> {
    pub(crate) document: &'a Document<'a>,
    pub(crate) node: Option<&'a Node>,
    /// As in `routes.telemetry.bindings.cloud.topic`; empty for the whole file.
    pub(crate) path: String,
    key_span: Range<usize>,
    /// The bytes that an error marks.
    span: Range<usize>,
}

// === impl Document ===

impl<'a> Document<'a> {
    pub(crate) fn parse(
        mut source: SourceFile,
        folder: Option<&'a Path>,
        host: &'a dyn Host,
    ) -> Result<Self, Report> {
        let mut root = match yaml::parse(&source) {
            Ok(root) => root,
            Err((span, error)) => {
                return Err(Report::single(source.masking_values(), span, &error));
            }
        };
        let mut texts = Vec::new();
        secrets::texts(&root, source.text(), &mut texts);
        for range in secrets::ranges(&mut root, source.text()) {
            source.hide(range);
        }
        Ok(Self {
            source,
            root: root.merged(),
            texts,
            read_texts: RefCell::default(),
            folder: folder.unwrap_or(Path::new("")),
            host,
            opens_files: true,
            state: RefCell::default(),
        })
    }

    pub(crate) const fn without_files(mut self) -> Self {
        self.opens_files = false;
        self
    }

    pub(crate) fn root(&self) -> Cursor<'_> {
        let start = self.root.span.start;
        Cursor {
            document: self,
            node: Some(&self.root),
            path: String::new(),
            key_span: start..start,
            span: start..start,
        }
    }

    /// From now on, a report may show the key or the value at `span`, unless it is a secret.
    pub(crate) fn mark_read(&self, span: &Range<usize>) {
        self.read_texts.borrow_mut().insert(span.clone());
    }

    fn redacted(&self, node: &Node) -> serde_json::Value {
        // An alias has the place of its anchor, so a secret is masked wherever it is used.
        let is_secret = |span: &Range<usize>| {
            self.source.hides_part_of(span) || self.state.borrow().secrets.contains(span)
        };
        match &node.value {
            Value::Scalar { .. } if node.is_null() => serde_json::Value::Null,
            Value::Scalar { .. } if is_secret(&node.span) => secrets::MASK.into(),
            Value::Scalar { text, plain } => {
                let typed = serde_json::from_str(text).ok();
                let is_typed =
                    |it: &serde_json::Value| *plain && (it.is_number() || it.is_boolean());
                typed
                    .filter(is_typed)
                    .unwrap_or_else(|| text.as_str().into())
            }
            Value::List(items) => items.iter().map(|item| self.redacted(item)).collect(),
            Value::Map(entries) => {
                // No schema says whether a key for anchors has a secret. Some brokers take a token as the user name.
                let value = |entry: &MapEntry| {
                    let value = self.redacted(&entry.node);
                    let is_reference = value.as_str().is_some_and(secrets::is_reference);
                    if !is_reference && (entry.key.starts_with("x-") || entry.key == "username") {
                        return secrets::MASK.into();
                    }
                    value
                };
                entries
                    .iter()
                    .map(|it| (it.key.clone(), value(it)))
                    .collect()
            }
        }
    }

    pub(crate) fn into_report(mut self) -> Report {
        let state = self.state.into_inner();
        let read = self.read_texts.into_inner();
        let unread = self.texts.into_iter().filter(|it| !read.contains(it));
        for range in state.secrets.into_iter().chain(unread) {
            self.source.hide(range);
        }
        let mut diagnostics = [state.errors, state.open_choices, state.warnings].concat();
        diagnostics.sort_by_key(|diagnostic| (diagnostic.span.start, diagnostic.span.end));
        Report::new(self.source, diagnostics, state.references)
    }
}

// === impl Cursor ===

impl<'a> Cursor<'a> {
    /// The field `name` of this section. Errors mark its value, or its key if it is a section.
    pub fn at(&self, name: &str) -> Self {
        self.child(name, self.entry(name))
    }

    /// The field `name` of this section. Errors mark its key.
    pub fn key(&self, name: &str) -> Self {
        self.at(name).at_key()
    }

    /// An item of this list. A single value counts as a list of one.
    pub fn item(&self, index: usize) -> Self {
        let Some(Value::List(items)) = self.node.map(|node| &node.value) else {
            return self.clone();
        };
        let node = items.get(index);
        let span = node.map_or(&self.span, |node| &node.span).clone();
        Self {
            document: self.document,
            node,
            path: format!("{}[{index}]", self.path),
            key_span: span.clone(),
            span,
        }
    }

    /// The bytes `range` of this text, if the file has the text byte for byte; else the whole text.
    pub fn part(&self, range: Range<usize>) -> Self {
        if self.has_variable() {
            self.clone()
        } else {
            self.written_part(range)
        }
    }

    /// Like [`Self::part`], also for a text with escapes or several lines. An empty range marks the
    /// character at its place, or the last one.
    pub fn within(&self, range: Range<usize>) -> Self {
        let (text, in_file) = (self.written().trim_end(), self.in_file());
        let Some(node) = self.node.filter(|_| !self.has_variable()) else {
            return self.clone();
        };
        let skipped = match in_file.chars().next() {
            _ if in_file == text => 0,
            Some('\'' | '"') => 1,
            Some('|' | '>') => in_file.find('\n').unwrap_or_default(),
            _ => 0,
        };
        // The file has the visible characters of the text in their order, with others between them.
        let mut letters = in_file.char_indices().skip_while(|(at, _)| *at < skipped);
        let mut span = 0..0;
        for (at, letter) in text.char_indices().filter(|(_, it)| !it.is_whitespace()) {
            if at >= range.end.max(range.start + 1) {
                break;
            }
            let Some((found, _)) = letters.find(|(_, other)| *other == letter) else {
                return self.clone();
            };
            let found = node.span.start + found;
            if at <= range.start || span.is_empty() {
                span.start = found;
            }
            span.end = found + letter.len_utf8();
        }
        let span = if span.is_empty() { &self.span } else { &span };
        Self {
            span: span.clone(),
            ..self.clone()
        }
    }

    /// The whole file.
    pub fn root(&self) -> Self {
        self.document.root()
    }

    /// The environment, the hostname and the nonce.
    pub fn host(&self) -> &'a dyn Host {
        self.document.host
    }

    /// The folder at which the relative paths of the file begin.
    pub fn folder(&self) -> &'a Path {
        self.document.folder
    }

    /// All fields that have been read so far and name a file, as in `sessions.cloud.tls.ca_file`, with their files.
    pub fn files(&self) -> BTreeMap<String, PathBuf> {
        self.document.state.borrow().files.clone()
    }

    /// Whether the file has this field, valid or not.
    pub const fn exists(&self) -> bool {
        self.node.is_some()
    }

    /// Whether this section has the field `name`, valid or not.
    pub fn has(&self, name: &str) -> bool {
        self.entry(name).is_some()
    }

    /// The keys of this section, in the order of the file.
    pub fn keys(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        self.entries().iter().map(|entry| entry.key.as_str())
    }

    /// Whether no value here or below was found to be wrong or missing. A wrong value is replaced
    /// by its default, so a rule that depends on it should be skipped.
    pub fn is_valid(&self) -> bool {
        let state = self.document.state.borrow();
        let has_below = |separator| {
            let prefix = format!("{}{separator}", self.path);
            let next = state.invalid.range(prefix.clone()..).next();
            next.is_some_and(|path| path.starts_with(&prefix))
        };
        if self.path.is_empty() {
            return state.invalid.is_empty();
        }
        !state.invalid.contains(&self.path) && !has_below('.') && !has_below('[')
    }

    /// How many errors the whole file has so far; at most 500 are counted.
    pub fn error_count(&self) -> usize {
        self.document.state.borrow().errors.len()
    }

    /// The text with its variables replaced, without any check. Empty if there is none.
    pub fn peek(&self) -> String {
        let replaced = self.substituted().ok().flatten();
        replaced.unwrap_or_else(|| self.written().to_owned())
    }

    /// Whether this text contains a variable.
    pub fn has_variable(&self) -> bool {
        matches!(self.substituted(), Ok(Some(_)))
    }

    /// The secrets in this section of headers or query parameters: the values of its variables, and
    /// each value whose name is that of a credential, also without a scheme such as `Bearer`.
    pub fn secrets(&self) -> Vec<String> {
        let mut found = Vec::new();
        for name in self.keys() {
            let field = self.at(name);
            let references = field.written().split_inclusive('}');
            let references = references.filter_map(|text| text.get(text.find("${")?..));
            let host = field.has_variable().then(|| self.host());
            let host = host.filter(|host| host.permits(&field.path, field.written()));
            found.extend(references.filter_map(|text| substitute(text, host, MAX_GROWTH).ok()?));
            if secrets::is_credential_header(name) {
                let value = field.peek();
                found.extend(value.rsplit(' ').next().map(str::to_owned));
                found.push(value);
            }
        }
        found
    }

    /// What an error may quote: the beginning of this text as it is in the file, without the values
    /// of variables.
    pub fn shown(&self) -> String {
        // An alias may refer to a value that is a secret elsewhere.
        match self.node {
            Some(node) if self.document.source.hides(&node.span) => secrets::MASK.to_owned(),
            _ => excerpt(self.written()),
        }
    }

    /// This value as the file has it, with aliases replaced. Variables are not expanded, and each text that may be a
    /// secret is masked. Call it after the value was read, because its schema may declare further secrets.
    pub fn redacted(&self) -> serde_json::Value {
        let node = self.node.map(|node| self.document.redacted(node));
        node.unwrap_or_default()
    }

    /// Reports an error. `remedy` says what would be right; it may be empty.
    pub fn error(&self, message: impl Display, remedy: &str) {
        self.mark_invalid();
        self.report(Diagnostic::new(DiagnosticLevel::Error, message, remedy));
    }

    /// Reports an error, and returns `None`.
    pub fn reject<T>(&self, message: impl Display, remedy: &str) -> Option<T> {
        self.error(message, remedy);
        None
    }

    /// The value of `result`; its error is reported.
    pub fn accept<T>(&self, result: Result<T, impl Display>, remedy: &str) -> Option<T> {
        result.map_err(|error| self.error(error, remedy)).ok()
    }

    /// Reports something that may not do what was meant. The configuration can still be used.
    pub fn warn(&self, message: impl Display, remedy: &str) {
        self.report(Diagnostic::new(DiagnosticLevel::Warning, message, remedy));
    }

    /// Reports an [`OpenChoice`](crate::OpenChoice). `remedy` names the settings that make the choice. The
    /// caller goes on with settings that let a bridge deliver, and that expose nothing.
    pub fn must_choose(&self, message: impl Display, remedy: &str) {
        self.report(Diagnostic::new(
            DiagnosticLevel::OpenChoice,
            message,
            remedy,
        ));
    }

    /// Reports the field `name` if this section has it, because it would have no effect.
    pub fn no_effect(&self, name: &str, why: &str) {
        if self.has(name) {
            let message = format!("`{name}` has no effect here: {why}");
            let error = Diagnostic::new(DiagnosticLevel::Error, message, "remove it");
            self.key(name).report(error);
        }
    }

    /// Reports what is wrong with the file that this field names, and returns `None`.
    pub fn reject_file<T>(&self, what: impl Display) -> Option<T> {
        self.reject(format_args!("the file `{}` {what}", self.shown()), "")
    }

    /// The content of the file that this field names; an error in reading it is reported.
    pub fn accept_file<T>(&self, content: Result<T, ReadFileError>) -> Option<T> {
        match content {
            Ok(content) => Some(content),
            Err(ReadFileError::Withheld) => None,
            Err(error @ ReadFileError::Io(_)) => self.reject_unreadable(&error),
            Err(error) => self.reject_file(error),
        }
    }

    /// Reports a file that cannot be read. Its name may be a secret that was written under the wrong key.
    fn reject_unreadable<T>(&self, error: &ReadFileError) -> Option<T> {
        const REMEDY: &str = "name a file that this user may read; a relative path begins at the folder of this file";
        if looks_like_a_path(self.written()) {
            return self.reject(format_args!("the file `{}` {error}", self.shown()), REMEDY);
        }
        if let Some(node) = self.node {
            let mut state = self.document.state.borrow_mut();
            state.secrets.push(node.span.clone());
        }
        let remedy = match self.field_for_content() {
            Some(name) => {
                format!("if this is the secret itself, write it in `{name}`; otherwise {REMEDY}")
            }
            None => REMEDY.to_owned(),
        };
        self.reject(
            format_args!("the file `{}` {error}", secrets::MASK),
            &remedy,
        )
    }

    /// The field `password` for the field `password_file`, if the section can have it.
    fn field_for_content(&self) -> Option<&str> {
        let (section, name) = self.path.strip_suffix("_file")?.rsplit_once('.')?;
        let state = self.document.state.borrow();
        let fields = state.fields.get(section)?;
        fields.iter().any(|field| field == name).then_some(name)
    }

    /// The text of this field as a name; an invalid one is reported.
    pub fn name(&self, text: &str) -> Option<Name> {
        self.name_shown_as(text, &self.shown())
    }

    /// Reports `diagnostic` at this position.
    pub fn report(&self, diagnostic: Diagnostic) {
        let mut state = self.document.state.borrow_mut();
        let list = match diagnostic.severity {
            DiagnosticLevel::Error => &mut state.errors,
            DiagnosticLevel::OpenChoice => &mut state.open_choices,
            DiagnosticLevel::Warning | DiagnosticLevel::SessionWarning => &mut state.warnings,
        };
        if list.len() < MAX_DIAGNOSTICS {
            list.push(diagnostic.at(&self.document.source, self.span.clone(), &self.path));
        }
    }

    pub(crate) fn name_shown_as(&self, text: &str, shown: &str) -> Option<Name> {
        match Name::parse(text) {
            Ok(name) => Some(name),
            Err(error) if shown.is_empty() => self.reject(error, ""),
            Err(error) => self.reject(format_args!("`{shown}` is not a name: {error}"), ""),
        }
    }

    /// The text with its variables replaced, as far as the host permits; `None` if it has none.
    pub(crate) fn substituted(&self) -> Result<Option<String>, (Range<usize>, ParseError)> {
        let may_read = self.written().contains("${") && self.note_reference();
        let host = may_read.then(|| self.host());
        if !may_read || self.document.state.borrow().expanded.contains(&self.path) {
            return substitute(self.written(), host, MAX_GROWTH);
        }
        let mut state = self.document.state.borrow_mut();
        let text = substitute(
            self.written(),
            host,
            MAX_GROWTH.saturating_sub(state.growth),
        );
        match &text {
            Ok(Some(text)) => {
                state.growth += text.len().saturating_sub(self.written().len());
                state.expanded.insert(self.path.clone());
            }
            // Then all further values fail at once.
            Err((_, ParseError::VariablesTooLarge)) => state.growth = MAX_GROWTH,
            _ => {}
        }
        text
    }

    /// Notes that this value comes from outside of the file. Returns whether the host permits it.
    pub(crate) fn note_reference(&self) -> bool {
        let mut state = self.document.state.borrow_mut();
        state.references.insert(&self.path, self.written());
        self.host().permits(&self.path, self.written())
    }

    pub(crate) fn mark_invalid(&self) {
        let mut state = self.document.state.borrow_mut();
        state.invalid.insert(self.path.clone());
    }

    pub(crate) fn entries(&self) -> &'a [MapEntry] {
        match self.node.map(|node| &node.value) {
            Some(Value::Map(entries)) => entries,
            _ => &[],
        }
    }

    fn entry(&self, name: &str) -> Option<&'a MapEntry> {
        self.entries().iter().find(|entry| entry.key == name)
    }

    /// From now on, a report may show the key of `entry`.
    pub(crate) fn child(&self, name: &str, entry: Option<&'a MapEntry>) -> Self {
        if let Some(entry) = entry {
            self.document.mark_read(&entry.key_span);
        }
        let key_span = entry.map_or(&self.key_span, |entry| &entry.key_span);
        let separator = if self.path.is_empty() { "" } else { "." };
        let child = Self {
            document: self.document,
            node: entry.map(|entry| &entry.node),
            path: format!("{}{separator}{name}", self.path),
            key_span: key_span.clone(),
            span: key_span.clone(),
        };
        match child.node.map(|node| &node.value) {
            Some(Value::Map(_)) => child,
            _ => child.at_value(),
        }
    }

    pub(crate) fn at_key(mut self) -> Self {
        self.span = self.key_span.clone();
        self
    }

    pub(crate) fn at_value(mut self) -> Self {
        // An empty value has no position of its own.
        if let Some(node) = self.node.filter(|node| !node.span.is_empty()) {
            self.span = node.span.clone();
        }
        self
    }

    /// The text before its variables are replaced. From now on, a report may show it, unless it is a secret.
    pub(crate) fn written(&self) -> &'a str {
        let Some(node) = self.node else {
            return "";
        };
        let Value::Scalar { text, .. } = &node.value else {
            return "";
        };
        self.document.mark_read(&node.span);
        text
    }

    /// The bytes of the value in the file, with its quotes.
    pub(crate) fn in_file(&self) -> &'a str {
        let span = self.node.map_or(0..0, |node| node.span.clone());
        self.document.source.text().get(span).unwrap_or_default()
    }

    pub(crate) fn written_part(&self, range: Range<usize>) -> Self {
        let (text, in_file) = (self.written(), self.in_file());
        let unquoted = in_file.get(1..in_file.len().saturating_sub(1));
        let mut part = self.clone();
        if let Some(node) = self.node
            && !range.is_empty()
            && (in_file == text || unquoted == Some(text))
        {
            let start = node.span.start + usize::from(in_file != text);
            part.span = start + range.start..start + range.end;
        }
        part
    }
}

impl fmt::Debug for Cursor<'_> {
    /// Only the path, because the value may be a secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Cursor").field(&self.path).finish()
    }
}

/// Whether `text` begins like a path, or ends with an extension. A `/` or a `.` alone says nothing, because
/// passwords and tokens have them too.
fn looks_like_a_path(text: &str) -> bool {
    let first = text.split('/').next().unwrap_or_default();
    if ["", ".", "..", "~"].contains(&first) || secrets::is_reference(first) {
        return true;
    }
    text.rsplit_once('.').is_some_and(|(_, extension)| {
        !extension.is_empty()
            && extension
                .chars()
                .all(|c| c.is_ascii_lowercase() || c == '-')
    })
}

/// The part of a text that an error quotes.
pub(crate) fn excerpt(text: &str) -> String {
    const LENGTH: usize = 80;
    let line = text.lines().next().unwrap_or_default();
    let mut short: String = line.chars().take(LENGTH).collect();
    if short.len() < text.len() {
        short.push('…');
    }
    short
}
