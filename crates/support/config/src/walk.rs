//! Checks a part of the file against a schema, and makes the input for serde of it.
//!
//! A wrong value is reported and then counts as left out, so the walk and the rules can go on. The
//! configuration is not used if anything was reported.

mod unknown;
mod values;

use std::any::TypeId;
use std::collections::HashMap;
use std::rc::Rc;

use bridge_core::Name;
use serde_json::{Map, Value as Json, json};

use crate::cursor::{Cursor, excerpt};
use crate::report::{Diagnostic, DiagnosticLevel};
use crate::scalar::describe;
use crate::schema::{Schema, Settings, as_clause, has_only_defaults, keyword, properties, texts};
use crate::secrets::is_credential_header;
use crate::yaml::{MERGE, Value};

/// Keys with this prefix are ignored. They hold values that are used elsewhere through anchors.
const EXTENSION: &str = "x-";

impl Cursor<'_> {
    /// Reads this section. The result is `None` if a required field is wrong or missing, unless this
    /// field is an `Option` with `#[schemars(required)]`.
    pub fn parse<T: Settings>(&self) -> Option<T> {
        let is_section = self.check_keys(&self.schema::<T>());
        is_section.then(|| self.parse_part())?
    }

    /// Like [`Self::parse`], for one of several structs that share this section. Call
    /// [`Self::check_keys`] with all their fields first.
    pub fn parse_part<T: Settings>(&self) -> Option<T> {
        let fields = self.fields(&self.schema::<T>().0);
        match serde_json::from_value(fields.into()) {
            Ok(settings) => Some(settings),
            // The message of serde is not shown, because it may contain a secret.
            Err(_) if self.is_valid() && !self.is_incomplete(&self.schema::<T>().0) => self.reject(
                format_args!("these settings do not fit `{}`", std::any::type_name::<T>()),
                "",
            ),
            Err(_) => None,
        }
    }

    /// Reads this value, which may also be a single one, and returns it with the defaults filled in.
    /// A section with only optional fields may be empty.
    pub fn value_of(&self, schema: &Schema) -> Option<Json> {
        if self.node?.is_null() && has_only_defaults(&schema.0) {
            return Some(self.fields(&schema.0).into());
        }
        self.value(&schema.0).filter(|_| self.is_valid())
    }

    /// The items of this list; none if the file does not have it.
    pub fn items(&self) -> Vec<Self> {
        match self.node.map(|node| (node, &node.value)) {
            None => Vec::new(),
            Some((_, Value::List(items))) => (0..items.len()).map(|at| self.item(at)).collect(),
            Some((node, _)) => {
                let remedy = "begin each item with `- `";
                let items = self.wrong_type("a list", &describe(node), remedy);
                items.unwrap_or_default()
            }
        }
    }

    /// Reports unknown, missing and repeated fields. Returns whether this is a section.
    pub fn check_keys(&self, schema: &Schema) -> bool {
        self.open(&schema.0)
    }

    /// Reports that this section lacks a field of `T` that only a rule requires. Returns `None`.
    pub fn missing<T: Settings, U>(&self, name: &str) -> Option<U> {
        if !self.has(name) {
            self.report_missing(&self.schema::<T>().0, name);
        }
        None
    }

    /// The named sections in this field, such as all sessions. `what` names one of them, and `like`
    /// has its usual fields.
    pub fn sections(&self, what: &str, like: &Schema) -> Vec<(Name, Self)> {
        if !self.exists() || !self.expect_map() {
            return Vec::new();
        }
        if self.entries().is_empty() {
            self.error(format_args!("at least one {what} is needed here"), "");
        }
        let mut sections = Vec::new();
        for entry in self.entries() {
            let (name, section) = (&entry.key, self.child(&entry.key, Some(entry)));
            let key = section.clone().at_key();
            if !matches!(entry.node.value, Value::Map(_)) && like.fields().any(|f| f == name) {
                key.error(
                    format_args!(
                        "`{name}` is a field of a {what}, but the name of a {what} belongs here"
                    ),
                    &format!("indent it further, like the other fields of the {what}"),
                );
                continue;
            }
            if name.starts_with(EXTENSION) {
                key.warn(
                    format_args!("this is the name of a {what}: a key that begins with `x-` is not ignored here"),
                    "give it another name, or put shared values at the top level of the file",
                );
            }
            sections.extend(key.name_shown_as(name, name).map(|name| (name, section)));
        }
        sections
    }

    /// Whether the fields of `T` in this section contain a secret, or a header with credentials.
    pub fn has_credentials<T: Settings>(&self) -> bool {
        self.has_secret(&self.schema::<T>().0)
    }

    fn has_secret(&self, schema: &Json) -> bool {
        match keyword(schema, "format").as_str() {
            _ if !self.exists() || keyword(schema, "x-never-sent") == true => false,
            Some("pairs") => self.keys().any(is_credential_header),
            Some("secret-file") => true,
            _ => {
                keyword(schema, "writeOnly") == true
                    || properties(schema).any(|(name, field)| self.at(name).has_secret(field))
            }
        }
    }

    fn schema<T: Settings>(&self) -> Rc<Schema> {
        let mut state = self.document.state.borrow_mut();
        let known = state.schemas.entry(TypeId::of::<T>());
        known.or_insert_with(|| Rc::new(Schema::of::<T>())).clone()
    }

    fn is_incomplete(&self, schema: &Json) -> bool {
        texts(schema, "required").any(|name| !self.has(name))
    }

    /// Reports a value that is not a map, and repeated keys.
    fn expect_map(&self) -> bool {
        if let Some(node) = self
            .node
            .filter(|node| !matches!(node.value, Value::Map(_)))
        {
            self.wrong_type::<()>(
                "fields with values",
                &describe(node),
                "write them in braces, as in `{ name: value }`, or on the lines below",
            );
            return false;
        }
        let mut seen = HashMap::new();
        for entry in self.entries() {
            let first = *seen.entry(&entry.key).or_insert(&entry.key_span);
            if *first != entry.key_span {
                let (key, line) = (&entry.key, self.document.source.place(first.start).line);
                self.child(key, Some(entry)).key_error(
                    &format!("the key `{key}` appears twice: it is already on line {line}"),
                    "remove one of the two",
                );
            }
        }
        true
    }

    /// Reports an error that makes no value invalid.
    fn key_error(self, message: &str, remedy: &str) {
        let error = Diagnostic::new(DiagnosticLevel::Error, message, remedy);
        self.at_key().report(error);
    }

    fn open(&self, schema: &Json) -> bool {
        if !self.expect_map() {
            return false;
        }
        let known: Vec<String> = properties(schema).map(|(name, _)| name.clone()).collect();
        let mut misspelt = Vec::new();
        let mut previous = None;
        for entry in self.entries() {
            let before = previous.replace(entry);
            let name = &entry.key;
            if known.contains(name) {
                self.document.mark_read(&entry.key_span);
                continue;
            }
            if name.starts_with(EXTENSION) {
                continue;
            }
            if name == MERGE {
                let remedy = "write an alias, as in `<<: *defaults`";
                let field = self.child(name, Some(entry));
                field.key_error("`<<` takes a map, or a list of maps", remedy);
                continue;
            }
            if let Some(meant) = self.report_unknown(entry, before, schema, &known) {
                misspelt.push(meant);
            }
        }
        for name in texts(schema, "required").filter(|name| !self.has(name)) {
            if misspelt.iter().any(|meant| *meant == name) {
                self.at(name).mark_invalid();
            } else {
                self.report_missing(schema, name);
            }
        }
        let mut state = self.document.state.borrow_mut();
        state.fields.insert(self.path.clone(), known);
        true
    }

    fn report_missing(&self, schema: &Json, name: &str) {
        let doc = keyword(keyword(keyword(schema, "properties"), name), "description");
        // The further lines describe the words of a choice.
        let doc = json!(doc.as_str().and_then(|doc| doc.lines().next()));
        self.at(name).mark_invalid();
        self.clone().key_error(
            &format!("the field `{name}` is missing"),
            &format!("add `{name}`: {}", as_clause(&doc)),
        );
    }

    /// The valid fields of this section, and the defaults of the others.
    fn fields(&self, schema: &Json) -> Map<String, Json> {
        let mut fields = Map::new();
        for (name, field) in properties(schema) {
            let cursor = self.at(name);
            let secret = name.strip_suffix("_file").filter(|secret| self.has(secret));
            let value = match (keyword(field, "format").as_str(), secret) {
                (Some("sections"), _) => Some(Json::Null),
                _ if !cursor.exists() => None,
                (Some("secret-file"), Some(secret)) if self.document.opens_files => {
                    self.key(secret).reject(
                        format_args!("`{secret}` and `{name}` are both set"),
                        &format!("keep one of them, preferably `{name}`"),
                    )
                }
                _ => cursor.value(field),
            };
            let value = value.or_else(|| default(field));
            fields.extend(value.map(|value| (name.clone(), value)));
        }
        fields
    }

    fn value(&self, schema: &Json) -> Option<Json> {
        if schema.get("x-off").is_some() && self.written() == "off" {
            return Some(Json::Null);
        }
        if let Some(name) = keyword(schema, "x-short").as_str()
            && let Value::Scalar { .. } = self.node?.value
        {
            let mut fields = self.fields(schema);
            fields.insert(
                name.to_owned(),
                self.value(keyword(keyword(schema, "properties"), name))?,
            );
            return Some(fields.into());
        }
        match keyword(schema, "type").as_str() {
            Some("array") => self.list(schema),
            Some("object") if keyword(schema, "additionalProperties").is_object() => {
                self.map(schema)
            }
            Some("object") => {
                let fields = self.open(schema).then(|| self.fields(schema))?;
                let is_complete = texts(schema, "required").all(|name| fields.contains_key(name));
                is_complete.then(|| fields.into())
            }
            _ => self.clone().at_value().scalar(schema),
        }
    }

    fn list(&self, schema: &Json) -> Option<Json> {
        let (node, item) = (self.node?, keyword(schema, "items"));
        let takes_single = schema.get("x-single").is_some();
        let remedy = match &node.value {
            Value::List(items) => {
                self.expect_items(schema)?;
                let items = (0..items.len()).map(|index| self.item(index).value(item));
                // Every item is checked, also after a wrong one.
                return items.collect::<Vec<_>>().into_iter().collect();
            }
            Value::Scalar { .. } if takes_single => return Some(json!([self.value(item)?])),
            Value::Scalar { text, .. } if !node.is_null() && self.shown() == excerpt(text) => {
                let items: Vec<_> = text.split(',').map(str::trim).collect();
                format!("write [\"{}\"]", excerpt(&items.join("\", \"")))
            }
            _ => String::new(),
        };
        let expected = if takes_single {
            "a text or a list"
        } else {
            "a list"
        };
        self.wrong_type(expected, &describe(node), &remedy)
    }

    fn map(&self, schema: &Json) -> Option<Json> {
        self.expect_map().then(|| self.expect_items(schema))??;
        let pairs = self.entries().iter().filter_map(|entry| {
            let cursor = self.child(&entry.key, Some(entry));
            Some((
                &entry.key,
                cursor.value(keyword(schema, "additionalProperties"))?,
            ))
        });
        Some(if keyword(schema, "format") == "pairs" {
            pairs.map(|pair| json!(pair)).collect()
        } else {
            pairs.collect()
        })
    }

    fn expect_items(&self, schema: &Json) -> Option<()> {
        let is_empty = match &self.node?.value {
            Value::List(items) => items.is_empty(),
            _ => self.entries().is_empty(),
        };
        match keyword(schema, "x-item").as_str() {
            Some(item) if is_empty => {
                self.reject(format_args!("at least one {item} is needed here"), "")
            }
            _ => Some(()),
        }
    }

    fn wrong_type<T>(&self, expected: &str, found: &str, remedy: &str) -> Option<T> {
        let value = self.clone().at_value();
        value.reject(format_args!("expected {expected}, found {found}"), remedy)
    }
}

/// The value of a field that is left out.
fn default(schema: &Json) -> Option<Json> {
    let written = schema.get("default")?;
    if *written == json!({}) {
        let fields = properties(schema).filter_map(|(name, field)| Some((name, default(field)?)));
        return Some(fields.collect());
    }
    match (values::Unit::of(schema), written.as_str()) {
        (Some(unit), Some(text)) => Some(unit.to_json(unit.parse(text).ok()?)),
        _ => Some(written.clone()),
    }
}
