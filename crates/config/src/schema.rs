//! The JSON Schema of the configuration, for editors.

use serde_json::{Map, Value, json};

use super::fields::{Field, Kind, Presence, ROOT, Section};
use super::transports::Transports;
use super::{fields, transports};

/// Generates the schema (draft 2020-12) from the descriptions of the fields.
pub(crate) fn json_schema(known: &Transports) -> Value {
    let mut root = section(&ROOT, known);
    if let Value::Object(object) = &mut root {
        object.insert(
            "$schema".to_owned(),
            json!("https://json-schema.org/draft/2020-12/schema"),
        );
        object.insert("title".to_owned(), json!("bridge"));
    }
    root
}

fn section(section: &Section, known: &Transports) -> Value {
    let own = object(section.doc, section.fields, known);
    let fields_of = match section {
        _ if std::ptr::eq(section, &raw const fields::SESSION) => transports::session_fields,
        _ if std::ptr::eq(section, &raw const fields::BINDING) => transports::binding_fields,
        _ => return own,
    };
    let others = known.iter().map(|transport| {
        let description = transport.description();
        let mut other = object(
            &format!("For {}.", description.name),
            &fields_of(description),
            known,
        );
        if let Some(Value::Object(url)) = other.pointer_mut("/properties/url") {
            let schemes: Vec<_> = description
                .schemes
                .iter()
                .map(|scheme| scheme.name.replace('+', r"\+"))
                .collect();
            let pattern = format!("^({})://|^{VARIABLE}", schemes.join("|"));
            url.insert("items".to_owned(), json!({ "pattern": pattern }));
            url.insert("pattern".to_owned(), json!(pattern));
        }
        other
    });
    json!({ "anyOf": std::iter::once(own).chain(others).collect::<Value>() })
}

fn object(doc: &str, fields: &[&Field], known: &Transports) -> Value {
    let properties: Map<String, Value> = fields
        .iter()
        .map(|f| (f.name.to_owned(), field(f, known)))
        .collect();
    let required: Vec<&str> = fields
        .iter()
        .filter(|field| field.presence == Presence::Required)
        .map(|field| field.name)
        .collect();
    let mut object = json!({
        "type": "object",
        "description": doc,
        "additionalProperties": false,
        "patternProperties": { "^x-": {} },
        "properties": properties,
    });
    if !required.is_empty()
        && let Value::Object(object) = &mut object
    {
        object.insert("required".to_owned(), json!(required));
    }
    object
}

fn field(field: &Field, known: &Transports) -> Value {
    let mut schema = kind(&field.kind, known);
    if let Value::Object(object) = &mut schema {
        let description = match field.kind {
            Kind::Choice(words) => {
                let words: Vec<String> = words
                    .words()
                    .iter()
                    .map(|(word, doc)| format!("`{word}`: {doc}"))
                    .collect();
                format!("{}. {}.", field.doc, words.join("; "))
            }
            _ => field.doc.to_owned(),
        };
        object.insert("description".to_owned(), json!(description));
        if let Presence::Default(text) = field.presence {
            let value = match field.kind {
                Kind::Flag => json!(text == "true"),
                Kind::Count { .. } => text.parse::<u64>().map_or(json!(text), |n| json!(n)),
                Kind::Choice(_) => word(text),
                _ => json!(text),
            };
            object.insert("default".to_owned(), value);
        }
    }
    schema
}

/// YAML reads some words of a choice as numbers, for example `5` and `1.2`.
fn word(text: &str) -> Value {
    if let Ok(number) = text.parse::<u64>() {
        return json!(number);
    }
    text.parse::<f64>()
        .map_or(json!(text), |number| json!(number))
}

/// A value that is not text may also be written as a variable.
const VARIABLE: &str = r"\$\{";

fn kind(kind: &Kind, known: &Transports) -> Value {
    match kind {
        Kind::Text | Kind::Secret => json!({ "type": "string" }),
        Kind::Flag => json!({ "anyOf": [
            { "type": "boolean" },
            { "type": "string", "pattern": VARIABLE },
        ] }),
        Kind::Count { min, max } => json!({ "anyOf": [
            { "type": "integer", "minimum": min, "maximum": max },
            { "type": "string", "pattern": VARIABLE },
        ] }),
        Kind::Duration { min, max } => json!({
            "type": "string",
            "pattern": format!(r"^([0-9]+(ms|s|m|h|d))+$|{VARIABLE}"),
            "$comment": format!("from {min} to {max}"),
        }),
        Kind::Size { min, max } => json!({
            "type": "string",
            "pattern": format!(r"^[0-9]+ ?(B|KiB|MiB|GiB|kB|MB|GB)$|{VARIABLE}"),
            "$comment": format!("from {min} to {max}"),
        }),
        Kind::Rate { min, max } => json!({
            "type": "string",
            "pattern": format!(r"^[0-9]+/s$|{VARIABLE}"),
            "$comment": format!("from {min} to {max}"),
        }),
        Kind::Choice(words) => {
            let words = words.words();
            // A number in quotes is accepted as well.
            let quoted = words.iter().map(|(text, _)| json!(text));
            let mut words: Vec<Value> = words.iter().map(|(text, _)| word(text)).collect();
            for text in quoted {
                if !words.contains(&text) {
                    words.push(text);
                }
            }
            json!({ "anyOf": [
                { "enum": words },
                { "type": "string", "pattern": VARIABLE },
            ] })
        }
        Kind::Texts(_) => texts(),
        Kind::OneOrMore(_) => json!({ "anyOf": [{ "type": "string" }, texts()] }),
        Kind::Pairs { .. } => json!({
            "type": "object",
            "minProperties": 1,
            "additionalProperties": { "type": "string" },
        }),
        Kind::Section(inner) => section(inner, known),
        Kind::SectionOrOff(inner) => {
            json!({ "anyOf": [{ "enum": ["off"] }, section(inner, known)] })
        }
        Kind::Named(inner, _) => json!({
            "type": "object",
            "minProperties": 1,
            "propertyNames": { "pattern": "^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$" },
            "additionalProperties": section(inner, known),
        }),
    }
}

fn texts() -> Value {
    json!({
        "type": "array",
        "minItems": 1,
        "items": { "type": "string" },
    })
}
