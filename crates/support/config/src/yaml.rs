//! YAML as a tree in which every node knows its position, so that each later error does too.
//!
//! Only the parts of YAML that a configuration needs are supported: one document, text as keys, no
//! tags. Aliases are followed up to a limit, because nine lines of aliases can expand to a billion
//! nodes.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use granit_parser::{Event, Options, Parser, Span, StrInput};

use super::indentation;
use super::parse_error::ParseError;
use crate::report::source::SourceFile;

/// The largest number of nodes, with all aliases replaced.
const MAX_NODES: usize = 100_000;

/// The most bytes of all keys and values, with all aliases replaced.
const MAX_TEXT_BYTES: usize = 4 << 20;

/// The deepest nesting, with all aliases replaced. The limit of the parser does not count aliases.
const MAX_HEIGHT: usize = 300;

/// The key that adds the entries of other maps.
pub(crate) const MERGE: &str = "<<";

/// A value and its position in the file. It has no `Debug`, because it may be a secret.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Node {
    pub(crate) span: Range<usize>,
    pub(crate) value: Value,
    /// The number of its nodes, itself included.
    size: usize,
    /// The number of its levels, itself included.
    height: usize,
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Value {
    Scalar {
        text: String,
        /// Without quotes: it may be a number, a boolean or nothing.
        plain: bool,
    },
    List(Vec<Node>),
    Map(Vec<MapEntry>),
}

/// A key of a map with its value.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct MapEntry {
    pub(crate) key: String,
    pub(crate) key_span: Range<usize>,
    pub(crate) node: Node,
}

/// A problem, and the bytes where it is.
pub(crate) type Located = (Range<usize>, ParseError);

impl Value {
    /// The size and the height of a node with this value.
    fn measure(&self) -> (usize, usize) {
        let inner: Vec<(usize, usize)> = match self {
            Self::Scalar { .. } => Vec::new(),
            Self::List(items) => items.iter().map(|n| (n.size, n.height)).collect(),
            Self::Map(entries) => entries
                .iter()
                .map(|entry| (entry.node.size + 1, entry.node.height))
                .collect(),
        };
        inner.iter().fold((1, 1), |(size, height), (more, below)| {
            (size.saturating_add(*more), height.max(below + 1))
        })
    }
}

impl Node {
    /// The bytes of all its keys and values.
    fn text_bytes(&self) -> usize {
        match &self.value {
            Value::Scalar { text, .. } => text.len(),
            Value::List(items) => items.iter().map(Self::text_bytes).sum(),
            Value::Map(entries) => entries
                .iter()
                .map(|it| it.key.len() + it.node.text_bytes())
                .sum(),
        }
    }

    /// The same tree, with each merge key (`<<`) replaced by the entries that it adds.
    pub(crate) fn merged(self) -> Self {
        let value = match self.value {
            Value::List(items) => Value::List(items.into_iter().map(Self::merged).collect()),
            Value::Map(entries) => Value::Map(merged(entries)),
            scalar @ Value::Scalar { .. } => scalar,
        };
        Self { value, ..self }
    }

    const fn is_map(&self) -> bool {
        matches!(self.value, Value::Map(_))
    }

    /// Whether the node has no value: it is empty, `~` or `null`.
    pub(crate) fn is_null(&self) -> bool {
        matches!(&self.value, Value::Scalar { text, plain: true } if is_null(text))
    }
}

/// The entries of a map, together with those of its merged maps. If a key is in several maps, the
/// map itself wins, then the first merged map.
fn merged(entries: Vec<MapEntry>) -> Vec<MapEntry> {
    let (mut own, mut brought) = (Vec::new(), Vec::new());
    for entry in entries {
        let node = entry.node.merged();
        match node.value {
            Value::Map(more) if entry.key == MERGE => brought.push(more),
            Value::List(items) if entry.key == MERGE && items.iter().all(Node::is_map) => {
                brought.extend(items.into_iter().filter_map(|item| match item.value {
                    Value::Map(more) => Some(more),
                    _ => None,
                }));
            }
            // A merge key with any other value stays, and is reported later.
            value => own.push(MapEntry {
                node: Node { value, ..node },
                ..entry
            }),
        }
    }
    let mut known: HashSet<String> = own.iter().map(|entry| entry.key.clone()).collect();
    for mut more in brought {
        more.retain(|entry| !known.contains(&entry.key));
        // Only now: a key that is twice in one map has to stay, because it is reported later.
        known.extend(more.iter().map(|entry| entry.key.clone()));
        own.extend(more);
    }
    own
}

fn is_null(text: &str) -> bool {
    matches!(text, "" | "~" | "null" | "Null" | "NULL")
}

/// Parses the only document of `source`.
pub(crate) fn parse(source: &SourceFile) -> Result<Node, Located> {
    let tab = |at: &Range<usize>| indentation::tab(source.text(), at.start);
    read(source).map_err(|(at, problem)| match problem {
        ParseError::Syntax(_) if tab(&at).is_some() => {
            (tab(&at).unwrap_or(at), ParseError::TabIndent)
        }
        ParseError::Syntax(_) if let Some(pasted) = pasted_text(source.text(), at.start) => pasted,
        ParseError::Syntax(info)
            if info.contains("expected key") || info.contains("mapping values") =>
        {
            let text = source.text();
            let meant = indentation::unquoted(text, at.start);
            let meant = meant.or_else(|| indentation::wrong(text, at.start));
            meant.unwrap_or((at, ParseError::Syntax(info)))
        }
        problem => (at, problem),
    })
}

/// What a copy from a web page has left in the line with the byte `at`, or in the indentation of an earlier one.
fn pasted_text(text: &str, at: usize) -> Option<Located> {
    let mut start = 0;
    for line in text.split_inclusive('\n') {
        let is_last = start + line.len() > at;
        if is_last && line.starts_with("```") {
            return Some((start..start + 1, ParseError::CodeFence));
        }
        let mut letters = line
            .char_indices()
            .take_while(|(_, it)| is_last || it.is_whitespace());
        if let Some((offset, space)) = letters.find(|(_, it)| it.is_whitespace() && !it.is_ascii())
        {
            let first = start + offset;
            return Some((
                first..first + space.len_utf8(),
                ParseError::OtherSpace(space),
            ));
        }
        if is_last {
            break;
        }
        start += line.len();
    }
    None
}

fn read(source: &SourceFile) -> Result<Node, Located> {
    // If another crate enables the feature `comments` of the parser, comments are events by default.
    let mut options = Options::default();
    options.set_emit_comments(false);
    let mut events = Events {
        parser: Parser::new_from_str_with_options(source.text(), options),
        length: source.text().len(),
        anchors: HashMap::new(),
        nodes: 0,
        copied_bytes: 0,
    };
    let mut root = None;
    while let Some((event, span)) = events.next()? {
        match event {
            Event::StreamStart { .. } | Event::DocumentStart { .. } | Event::DocumentEnd { .. } => {
            }
            Event::StreamEnd { .. } => break,
            _ if root.is_some() => return Err((span, ParseError::ManyDocuments)),
            event => root = Some(events.node(&event, span)?),
        }
    }
    match root {
        Some(node) if node.is_null() && source.text().trim().is_empty() => {
            Err((0..0, ParseError::Empty))
        }
        Some(node) if node.is_null() => Err((node.span, ParseError::Empty)),
        Some(node) => Ok(node),
        None => Err((0..0, ParseError::Empty)),
    }
}

struct Events<'a> {
    parser: Parser<'a, StrInput<'a>>,
    length: usize,
    anchors: HashMap<usize, Node>,
    nodes: usize,
    /// The bytes that anchors and aliases have added to those of the file.
    copied_bytes: usize,
}

impl<'a> Events<'a> {
    fn next(&mut self) -> Result<Option<(Event<'a>, Range<usize>)>, Located> {
        match self.parser.next_event() {
            None => Ok(None),
            Some(Err(error)) => {
                let at = error.marker().byte_offset().unwrap_or(self.length);
                Err((at..at, ParseError::syntax(error.info())))
            }
            Some(Ok((_, span))) if span.tag_start.is_some() => {
                let tag = span.tag_span().unwrap_or(span);
                Err((self.range(tag), ParseError::Tag))
            }
            Some(Ok((event, span))) => Ok(Some((event, self.range(span)))),
        }
    }

    fn range(&self, span: Span) -> Range<usize> {
        span.byte_range().unwrap_or(self.length..self.length)
    }

    /// The node that begins with `event`. The parser bounds how deep nodes nest.
    fn node(&mut self, event: &Event<'a>, span: Range<usize>) -> Result<Node, Located> {
        self.count(1, &span)?;
        let (value, anchor, end) = match event {
            Event::Scalar {
                value: text,
                style,
                anchor_id,
                ..
            } => {
                let plain = style.is_plain();
                let text = text.clone().into_owned();
                (Value::Scalar { text, plain }, *anchor_id, span.end)
            }
            Event::Alias { anchor_id, .. } => {
                let node = self
                    .anchors
                    .get(anchor_id)
                    .ok_or_else(|| (span.clone(), ParseError::AliasOfItself))?
                    .clone();
                self.count_copy(&node, &span)?;
                return Ok(node);
            }
            Event::SequenceStart { anchor_id, .. } => {
                let mut items = Vec::new();
                let end = loop {
                    let (event, item_span) = self.inside(&span)?;
                    if matches!(event, Event::SequenceEnd { .. }) {
                        break item_span.end;
                    }
                    items.push(self.node(&event, item_span)?);
                };
                (Value::List(items), *anchor_id, end)
            }
            Event::MappingStart { anchor_id, .. } => {
                let mut entries = Vec::new();
                let end = loop {
                    let (event, key_span) = self.inside(&span)?;
                    if matches!(event, Event::MappingEnd { .. }) {
                        break key_span.end;
                    }
                    entries.push(self.entry(&event, key_span, &span)?);
                };
                (Value::Map(entries), *anchor_id, end)
            }
            _ => return Err((span, ParseError::Syntax("unexpected content".to_owned()))),
        };
        let (size, height) = value.measure();
        let node = Node {
            span: span.start..end.max(span.start),
            value,
            size,
            height,
        };
        if height > MAX_HEIGHT {
            return Err((node.span, ParseError::TooManyNodes));
        }
        if anchor != 0 {
            self.count_copy(&node, &node.span)?;
            self.anchors.insert(anchor, node.clone());
        }
        Ok(node)
    }

    fn entry(
        &mut self,
        event: &Event<'a>,
        key_span: Range<usize>,
        map: &Range<usize>,
    ) -> Result<MapEntry, Located> {
        let Value::Scalar { text: key, .. } = self.node(event, key_span.clone())?.value else {
            return Err((key_span, ParseError::KeyNotText));
        };
        let (event, value_span) = self.inside(map)?;
        Ok(MapEntry {
            key,
            key_span,
            node: self.node(&event, value_span)?,
        })
    }

    /// The next event of a collection that began at `span`.
    fn inside(&mut self, span: &Range<usize>) -> Result<(Event<'a>, Range<usize>), Located> {
        let end = || {
            (
                span.clone(),
                ParseError::Syntax("unexpected end".to_owned()),
            )
        };
        self.next()?.ok_or_else(end)
    }

    fn count_copy(&mut self, node: &Node, span: &Range<usize>) -> Result<(), Located> {
        self.copied_bytes += node.text_bytes();
        if self.length + self.copied_bytes > MAX_TEXT_BYTES {
            return Err((span.clone(), ParseError::TooManyNodes));
        }
        self.count(node.size, span)
    }

    fn count(&mut self, more: usize, span: &Range<usize>) -> Result<(), Located> {
        self.nodes = self.nodes.saturating_add(more);
        if self.nodes > MAX_NODES {
            return Err((span.clone(), ParseError::TooManyNodes));
        }
        Ok(())
    }
}
