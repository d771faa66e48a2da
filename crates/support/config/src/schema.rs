//! The JSON Schema of a struct. The file is checked against it, and editors get it.

use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

/// A value that is not text may also be written as a variable.
const VARIABLE: &str = r"\$\{";

/// A struct that can be read from the file.
pub trait Settings: DeserializeOwned + JsonSchema + 'static {}

impl<T: DeserializeOwned + JsonSchema + 'static> Settings for T {}

/// The fields of one section.
#[derive(Debug, Clone)]
pub struct Schema(pub(crate) Value);

/// The value of a keyword; `null` if the schema does not have it.
pub(crate) fn keyword<'a>(schema: &'a Value, name: &str) -> &'a Value {
    schema.get(name).unwrap_or(&Value::Null)
}

/// The fields of a section, each with its schema.
pub(crate) fn properties(schema: &Value) -> impl Iterator<Item = (&String, &Value)> {
    let properties = keyword(schema, "properties").as_object();
    properties.into_iter().flatten()
}

/// The texts in the list of a keyword.
pub(crate) fn texts<'a>(schema: &'a Value, name: &str) -> impl Iterator<Item = &'a str> {
    let items = keyword(schema, name).as_array().into_iter().flatten();
    items.filter_map(Value::as_str)
}

/// Whether a section that is left out can be made of defaults.
pub(crate) fn has_only_defaults(schema: &Value) -> bool {
    schema.get("properties").is_some() && texts(schema, "required").next().is_none()
}

/// A doc comment as a part of a sentence.
pub(crate) fn as_clause(doc: &Value) -> String {
    let doc = doc.as_str().unwrap_or_default();
    let doc = doc.strip_suffix('.').unwrap_or(doc).replace('\n', " ");
    match doc.split_at_checked(1) {
        // An abbreviation keeps its capital letters.
        Some((first, rest)) if !rest.starts_with(char::is_uppercase) => first.to_lowercase() + rest,
        _ => doc,
    }
}

impl Schema {
    /// The fields of `T`.
    pub fn of<T: JsonSchema>() -> Self {
        let settings = SchemaSettings::draft2020_12().with(|settings| {
            settings.inline_subschemas = true;
        });
        let schema = settings.into_generator().subschema_for::<T>();
        let mut schema = schema.to_value();
        simplify(&mut schema);
        Self(schema)
    }

    /// The names of the fields.
    pub fn fields(&self) -> impl Iterator<Item = &str> {
        properties(&self.0).map(|(name, _)| name.as_str())
    }

    /// Adds the fields of another struct that is read from the same section.
    pub fn and(mut self, other: &Self) -> Self {
        let fields = properties(&self.0).chain(properties(&other.0));
        let fields = fields.map(|(name, field)| (name.clone(), field.clone()));
        let required = texts(&self.0, "required").chain(texts(&other.0, "required"));
        let (fields, required) = (fields.collect(), required.collect());
        self.set("/properties", fields);
        self.set("/required", required);
        self
    }

    /// Removes an optional field.
    pub fn without(mut self, field: &str) -> Self {
        if let Some(Value::Object(fields)) = self.0.get_mut("properties") {
            fields.remove(field);
        }
        self
    }

    /// Names this kind of section, for editors and for the book.
    pub fn with_title(mut self, title: &str) -> Self {
        self.set("/title", json!(title));
        self
    }

    /// Says that the field `url` has one of these schemes.
    pub fn with_schemes(mut self, schemes: &[&str]) -> Self {
        let schemes = schemes.join("|").replace('+', r"\+");
        let pattern = format!("^({schemes})://|^{VARIABLE}");
        let place = match self.0.pointer("/properties/url/items") {
            Some(_) => "/properties/url/items/pattern",
            None => "/properties/url/pattern",
        };
        self.set(place, json!(pattern));
        self
    }

    /// Says what the [`Sections`](crate::types::Sections) in `field` contain: one of `kinds`.
    pub fn with_sections(mut self, field: &str, kinds: impl IntoIterator<Item = Self>) -> Self {
        let kinds: Value = kinds.into_iter().map(|kind| kind.0).collect();
        let pointer = format!("/properties/{field}/additionalProperties");
        self.set(&pointer, json!({ "anyOf": kinds }));
        self
    }

    /// Says that each item of the list `field` has one of the named values of `one_of`.
    pub fn with_list_of(mut self, field: &str, one_of: &Self) -> Self {
        let mut item = one_of.clone();
        item.set("/minProperties", json!(1));
        item.set("/maxProperties", json!(1));
        self.set(&format!("/properties/{field}/items"), item.0);
        self
    }

    /// Says that `field` contains one of the named sections of `one_of`.
    pub fn with_choice(mut self, field: &str, one_of: &Self) -> Self {
        let sections = keyword(&one_of.0, "properties").clone();
        self.set(&format!("/properties/{field}/properties"), sections);
        self.set(&format!("/properties/{field}/maxProperties"), json!(1));
        self
    }

    /// A section with optional sections that have these names.
    pub fn of_named<'a>(sections: impl IntoIterator<Item = (&'a str, Self)>) -> Self {
        let sections = sections.into_iter();
        let sections: Value = sections.map(|(name, schema)| (name, schema.0)).collect();
        Self(json!({ "type": "object", "properties": sections }))
    }

    /// The JSON Schema (draft 2020-12) for editors. It also allows variables and `x-` keys.
    pub fn publish(mut self, title: &str) -> Value {
        publish(&mut self.0);
        let draft = "https://json-schema.org/draft/2020-12/schema";
        self.set("/$schema", json!(draft));
        self.set("/title", json!(title));
        self.0
    }

    fn set(&mut self, pointer: &str, value: Value) {
        if let Some((parent, name)) = pointer.rsplit_once('/')
            && let Some(Value::Object(parent)) = self.0.pointer_mut(parent)
        {
            parent.insert(name.to_owned(), value);
        }
    }
}

fn for_each_child(schema: &mut Map<String, Value>, change: fn(&mut Value)) {
    for (keyword, value) in schema {
        match (keyword.as_str(), value) {
            ("properties", Value::Object(fields)) => fields.values_mut().for_each(change),
            ("anyOf", Value::Array(kinds)) => kinds.iter_mut().for_each(change),
            ("items" | "additionalProperties", value) => change(value),
            _ => {}
        }
    }
}

/// Brings the output of schemars into one form: nothing is `null`, a choice is an `enum`, and a
/// field with a default is not required.
fn simplify(schema: &mut Value) {
    let Value::Object(schema) = schema else {
        return;
    };
    if let Some(Value::Array(kinds)) = schema.remove("anyOf")
        && let Some(Value::Object(first)) = kinds.into_iter().next()
    {
        for (keyword, value) in first {
            schema.entry(keyword).or_insert(value);
        }
    }
    if let Some(first) = schema.get("type").and_then(|types| types.get(0)).cloned() {
        schema.insert("type".to_owned(), first);
    }
    let mut doc = schema
        .get("description")
        .and_then(Value::as_str)
        .unwrap_or_default()
        .replace('\n', " ");
    if let Some(Value::Array(variants)) = schema.remove("oneOf") {
        let mut words = Vec::new();
        for variant in &variants {
            words.extend(texts(variant, "enum"));
            if let Some(word) = keyword(variant, "const").as_str() {
                words.push(word);
                doc = format!(
                    "{doc}\n`{word}`: {}.",
                    as_clause(keyword(variant, "description"))
                );
            }
        }
        schema.insert("enum".to_owned(), json!(words));
    }
    if !doc.is_empty() {
        schema.insert("description".to_owned(), json!(doc));
    }
    if let Some(Value::Array(words)) = schema.get_mut("enum") {
        words.retain(Value::is_string);
    }
    // `#[serde(default)]` gives these, and the file may not have them.
    schema.retain(|name, value| name != "default" || !(value.is_null() || *value == json!([])));
    for_each_child(schema, simplify);
    let mut required = match schema.remove("required") {
        Some(Value::Array(required)) => required,
        _ => Vec::new(),
    };
    let fields = schema.get_mut("properties").and_then(Value::as_object_mut);
    for (name, field) in fields.into_iter().flatten() {
        let is_required = required.iter().any(|required| required == name);
        let default = if is_required && keyword(field, "type") == "boolean" {
            Some(json!(false))
        } else {
            let is_implied = is_required || field.get("x-off").is_some();
            (is_implied && has_only_defaults(field)).then(|| json!({}))
        };
        if let (Some(default), Value::Object(field)) = (default, &mut *field) {
            field.entry("default").or_insert(default);
        }
        if field.get("default").is_some() {
            required.retain(|required| required != name);
        }
    }
    if !required.is_empty() {
        schema.insert("required".to_owned(), required.into());
    }
}

fn publish(value: &mut Value) {
    let Value::Object(schema) = value else {
        return;
    };
    for_each_child(schema, publish);
    let format = schema.remove("format").unwrap_or_default();
    let kind = schema.get("type").cloned().unwrap_or_default();
    let mut other = None;
    if let Some(Value::Array(words)) = schema.get_mut("enum") {
        // YAML reads some words as numbers, for example `5` and `1.2`.
        let numbers = words.iter().filter_map(|word| word.as_str()?.parse().ok());
        let numbers: Vec<_> = numbers.map(Value::Number).collect();
        words.extend(numbers);
        schema.remove("type");
    }
    if matches!(kind.as_str(), Some("boolean" | "integer" | "number"))
        || schema.contains_key("enum")
    {
        other = Some(json!({ "type": "string", "pattern": VARIABLE }));
    }
    if let Some(range) = schema.remove("x-range") {
        let rest = match format.as_str() {
            Some("rate") => "[0-9]*/s",
            Some("bandwidth") => "[0-9.]* *([KMGTPEkmgtpe][Ii]?[Bb]?|[Bb])/s",
            Some("size") => "[0-9.]* *([KMGTPEkmgtpe][Ii]?[Bb]?|[Bb])",
            _ => ".*[a-z]",
        };
        let bound = |index| range.get(index).and_then(Value::as_str).unwrap_or_default();
        let comment = format!("from {} to {}", bound(0_usize), bound(1));
        schema.insert("$comment".to_owned(), json!(comment));
        let pattern = format!(r"^\+?[0-9]{rest}$|{VARIABLE}");
        schema.insert("pattern".to_owned(), json!(pattern));
    }
    if schema.remove("x-item").is_some() {
        let minimum = if kind == "array" {
            "minItems"
        } else {
            "minProperties"
        };
        schema.insert(minimum.to_owned(), json!(1));
    }
    schema.remove("x-never-sent");
    schema.remove("x-tab");
    if schema.remove("x-single").is_some() {
        other = schema.get("items").cloned();
    }
    if let Some(Value::String(field)) = schema.remove("x-short") {
        other = (schema.get("properties").and_then(|all| all.get(field))).cloned();
    }
    if schema.remove("x-off").is_some() {
        other = Some(json!({ "enum": ["off"] }));
    }
    if schema.contains_key("properties") {
        schema.insert("additionalProperties".to_owned(), json!(false));
        schema.insert("patternProperties".to_owned(), json!({ "^x-": {} }));
    }
    if let Some(other) = other {
        let notes = ["description", "default"].into_iter();
        let mut outer: Map<_, _> = notes.filter_map(|name| schema.remove_entry(name)).collect();
        outer.insert("anyOf".to_owned(), json!([schema, other]));
        *value = outer.into();
    }
}
