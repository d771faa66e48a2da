//! Reads fields out of the tree as `fields` describes them. It does not stop at a problem, but
//! notes each one with its position, so that one run shows all of them.

mod values;

use std::collections::HashMap;
use std::ops::Range;

use bridge_core::Name;

use super::env::{Host, substitute};
use super::fields::{self, Field, Kind, Presence, Section};
use super::nearest::nearest;
use super::problem::{Doubt, Problem};
use super::report::Diagnostic;
use super::scalar::{Plain, describe};
use super::source::Source;
use super::transports::Transports;
use super::yaml::{Entry, MERGE, Node, Value};

/// Further problems are not noted, so that a file of garbage is refused quickly.
const MAX_PROBLEMS: usize = 500;

/// The position of a value, for problems that are found later.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct At {
    pub(crate) span: Range<usize>,
    /// The path of the field, as in `routes.telemetry.bindings.cloud.topic`.
    pub(crate) path: String,
}

impl At {
    fn child(&self, name: &str, span: Range<usize>) -> Self {
        let path = if self.path.is_empty() {
            name.to_owned()
        } else {
            format!("{}.{name}", self.path)
        };
        Self { span, path }
    }
}

/// A value and its position.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Found<T> {
    pub(crate) value: T,
    pub(crate) at: At,
}

/// Something is wrong, and it has already been reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Reported;

/// A text of the file, both as it is written and with its variables replaced.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Text {
    pub(crate) value: String,
    /// What an error may quote: the beginning of the text in the file, without the values of
    /// variables.
    pub(crate) shown: String,
    /// Whether the text contained a variable.
    pub(crate) substituted: bool,
    plain: bool,
    /// The position of the first byte in the file, if the text is there byte for byte.
    verbatim_at: Option<usize>,
}

impl Text {
    fn class(&self) -> Plain {
        if self.plain && !self.substituted {
            Plain::of(&self.value)
        } else {
            Plain::Text
        }
    }
}

impl Found<Text> {
    /// The position of a part of the text. If it is not known, this is the position of the whole
    /// text.
    pub(crate) fn part(&self, start: usize, end: usize) -> At {
        let span = match self.value.verbatim_at {
            Some(at) if start < end => at + start..at + end,
            _ => self.at.span.clone(),
        };
        At {
            span,
            path: self.at.path.clone(),
        }
    }
}

/// A section in the file.
#[derive(Clone)]
pub(crate) struct Map<'a> {
    pub(crate) at: At,
    entries: &'a [Entry],
}

impl<'a> Map<'a> {
    /// A section that the file leaves out: every field has its default.
    fn absent(of: &At, field: &Field) -> Self {
        Self {
            at: At {
                span: of.span.clone(),
                path: of.child(field.name, 0..0).path,
            },
            entries: &[],
        }
    }

    /// Whether the file has this field, valid or not.
    pub(crate) fn has(&self, field: &Field) -> bool {
        self.entry(field).is_some()
    }

    fn entry(&self, field: &Field) -> Option<&'a Entry> {
        self.entries.iter().find(|entry| entry.key == field.name)
    }

    /// The position of the key of the field, or of the section if the field is left out.
    pub(crate) fn key(&self, field: &Field) -> At {
        self.key_named(field.name)
    }

    /// Like `key`, for the field with this name.
    pub(crate) fn key_named(&self, name: &str) -> At {
        let entry = self.entries.iter().find(|entry| entry.key == name);
        self.at.child(
            name,
            entry.map_or(&self.at.span, |entry| &entry.key_span).clone(),
        )
    }

    fn value_at(&self, entry: &Entry) -> At {
        // An empty value has no position of its own.
        let span = if entry.node.span.is_empty() {
            entry.key_span.clone()
        } else {
            entry.node.span.clone()
        };
        self.at.child(&entry.key, span)
    }
}

/// Keys with this prefix are ignored. They hold values that are used elsewhere through anchors.
const EXTENSION: &str = "x-";

/// Reads one file.
pub(crate) struct Reader<'a> {
    pub(crate) source: &'a Source,
    pub(crate) host: &'a dyn Host,
    pub(crate) transports: &'a Transports,
    problems: Vec<Diagnostic>,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(source: &'a Source, host: &'a dyn Host, transports: &'a Transports) -> Self {
        Self {
            source,
            host,
            transports,
            problems: Vec::new(),
        }
    }

    /// Notes a problem, unless there are too many already.
    pub(crate) fn report(&mut self, at: &At, problem: Problem) {
        if self.problems.len() < MAX_PROBLEMS {
            self.problems
                .push(Diagnostic::new(self.source, &at.span, &at.path, problem));
        }
    }

    /// The number of errors so far.
    pub(crate) fn errors(&self) -> usize {
        self.problems
            .iter()
            .filter(|p| !p.problem.is_warning())
            .count()
    }

    /// All problems, in the order of the file.
    pub(crate) fn into_problems(self) -> Vec<Diagnostic> {
        let mut problems = self.problems;
        problems.sort_by_key(|p| (p.place, p.span.end));
        problems
    }

    /// Opens the whole file as a section.
    pub(crate) fn root<'n>(
        &mut self,
        root: &'n Node,
        section: &'static Section,
    ) -> Option<Map<'n>> {
        let at = At {
            span: root.span.start..root.span.start,
            path: String::new(),
        };
        let value_at = At {
            span: root.span.clone(),
            path: String::new(),
        };
        let entries = self.entries(root, &value_at)?;
        Some(self.open(entries, at, section.fields))
    }

    /// Opens the section of a field; `None` if it is left out or wrong.
    pub(crate) fn section<'n>(&mut self, map: &Map<'n>, field: &'static Field) -> Option<Map<'n>> {
        let (Kind::Section(section) | Kind::SectionOrOff(section)) = field.kind else {
            return None;
        };
        let entry = map.entry(field)?;
        let entries = self.entries(&entry.node, &map.value_at(entry))?;
        Some(self.open(entries, map.key(field), section.fields))
    }

    /// Like `section`, but if the section is left out, every field has its default.
    pub(crate) fn section_or_default<'n>(
        &mut self,
        map: &Map<'n>,
        field: &'static Field,
    ) -> Option<Map<'n>> {
        if map.has(field) {
            self.section(map, field)
        } else {
            Some(Map::absent(&map.at, field))
        }
    }

    /// Whether the file has `off` instead of a section.
    pub(crate) fn is_off(map: &Map<'_>, field: &Field) -> bool {
        let value = map.entry(field).map(|entry| &entry.node.value);
        matches!(value, Some(Value::Scalar { text, .. }) if text == "off")
    }

    /// Opens the named sections of a field, such as all sessions.
    pub(crate) fn named<'n>(
        &mut self,
        map: &Map<'n>,
        field: &'static Field,
    ) -> Vec<(Name, Map<'n>)> {
        let Kind::Named(section, _) = field.kind else {
            return Vec::new();
        };
        self.named_with(map, field, |_, _, _| Some(section.fields.to_vec()))
    }

    /// Like `named`, for sections whose fields depend on their content. A section for which
    /// `fields_of` returns `None` is left out.
    pub(crate) fn named_with<'n>(
        &mut self,
        map: &Map<'n>,
        field: &'static Field,
        mut fields_of: impl FnMut(&mut Self, &'n str, &Map<'n>) -> Option<Vec<&'static Field>>,
    ) -> Vec<(Name, Map<'n>)> {
        let (Kind::Named(section, what), Some(entry)) = (field.kind, map.entry(field)) else {
            return Vec::new();
        };
        let Some(entries) = self.entries(&entry.node, &map.value_at(entry)) else {
            return Vec::new();
        };
        if entries.is_empty() {
            self.report(&map.key(field), Problem::NothingIn(what));
        }
        let parent = map.key(field);
        let mut named = Vec::new();
        for entry in entries {
            let at = parent.child(&entry.key, entry.key_span.clone());
            let misplaced = section.fields.iter().find(|field| field.name == entry.key);
            if let Some(Field { name: field, .. }) = misplaced
                && !matches!(entry.node.value, Value::Map(_))
            {
                self.report(&at, Problem::FieldAsName { field, what });
                continue;
            }
            if entry.key.starts_with(EXTENSION) {
                self.report(&at, Problem::Doubt(Doubt::Extension(what)));
            }
            let name = Name::parse(&entry.key);
            let value_at = parent.child(&entry.key, entry.node.span.clone());
            let value_at = if value_at.span.is_empty() {
                at.clone()
            } else {
                value_at
            };
            let inner = self.entries(&entry.node, &value_at);
            let inner = inner.and_then(|entries| {
                let fields = fields_of(
                    self,
                    &entry.key,
                    &Map {
                        at: at.clone(),
                        entries,
                    },
                )?;
                Some(self.open(entries, at.clone(), &fields))
            });
            match name {
                Ok(name) => named.extend(inner.map(|map| (name, map))),
                Err(error) => self.report(&at, Problem::name(&entry.key, error)),
            }
        }
        named
    }

    /// The text of a field, or its first one, without any check. Empty if there is none.
    pub(crate) fn peek(&self, map: &Map<'_>, field: &Field) -> String {
        let value = map.entry(field).and_then(|entry| match &entry.node.value {
            Value::List(items) => Some(&items.first()?.value),
            value => Some(value),
        });
        let Some(Value::Scalar { text, .. }) = value else {
            return String::new();
        };
        substitute(text, self.host)
            .ok()
            .flatten()
            .unwrap_or_else(|| text.clone())
    }

    /// The names of the sections of a field, valid or not.
    pub(crate) fn names<'n>(map: &Map<'n>, field: &Field) -> Vec<&'n str> {
        match map.entry(field).map(|entry| &entry.node.value) {
            Some(Value::Map(entries)) => entries.iter().map(|e| e.key.as_str()).collect(),
            _ => Vec::new(),
        }
    }

    fn entries<'n>(&mut self, node: &'n Node, at: &At) -> Option<&'n [Entry]> {
        let Value::Map(entries) = &node.value else {
            self.wrong_type(at, "fields with values", describe(node), None);
            return None;
        };
        let mut seen: HashMap<&str, &Entry> = HashMap::new();
        for entry in entries {
            let first = *seen.entry(entry.key.as_str()).or_insert(entry);
            if first.key_span != entry.key_span {
                let problem = Problem::DuplicateKey {
                    key: entry.key.clone(),
                    first_line: self.source.place(first.key_span.start).line,
                };
                self.report(&at.child(&entry.key, entry.key_span.clone()), problem);
            }
        }
        Some(entries)
    }

    /// Reports unknown and missing fields.
    fn open<'n>(&mut self, entries: &'n [Entry], at: At, fields: &[&'static Field]) -> Map<'n> {
        let map = Map { at, entries };
        let known: Vec<&'static str> = fields.iter().map(|f| f.name).collect();
        for entry in entries {
            if !known.contains(&entry.key.as_str()) && !entry.key.starts_with(EXTENSION) {
                let problem = if entry.key == MERGE {
                    Problem::MergeKey
                } else {
                    Problem::UnknownField {
                        name: entry.key.clone(),
                        nearest: nearest(&entry.key, known.iter()).copied(),
                        home: fields::home(&map.at.path, &entry.key),
                        known: known.clone(),
                    }
                };
                self.report(&map.at.child(&entry.key, entry.key_span.clone()), problem);
            }
        }
        for field in fields {
            if field.presence == Presence::Required && !map.has(field) {
                // A misspelt field is already reported as unknown, and is not missing.
                let misspelt = entries.iter().any(|entry| {
                    !known.contains(&entry.key.as_str())
                        && !entry.key.starts_with(EXTENSION)
                        && nearest(&entry.key, known.iter()) == Some(&field.name)
                });
                if !misspelt {
                    let problem = Problem::MissingField(field.name, field.doc);
                    self.report(&map.at.clone(), problem);
                }
            }
        }
        map
    }

    fn wrong_type(
        &mut self,
        at: &At,
        expected: &'static str,
        found: String,
        remedy: Option<String>,
    ) {
        let problem = Problem::WrongType {
            expected,
            found,
            remedy,
        };
        self.report(at, problem);
    }
}
