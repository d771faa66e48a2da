//! JSON Schema, from draft 4 to 2020-12.

use std::fmt;

use boon::{Compiler, ErrorKind, SchemaIndex, Schemas, SchemeUrlLoader};
use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::{JsonError, check_size};

/// The address of the schema. Nothing is loaded from there.
const LOCATION: &str = "file:///schema.json";

/// The validator has no limit of its own. Its work and its errors grow with the product of these two.
const MAX_VALUES: usize = 10_000;
const MAX_SCHEMA_VALUES: usize = 20_000;
const MAX_SCHEMA_DEPTH: usize = 100;

/// A compiled JSON Schema.
pub struct JsonValidator {
    schemas: Schemas,
    root: SchemaIndex,
}

/// Why a text is not a JSON Schema.
#[derive(Debug, thiserror::Error)]
#[error("this JSON Schema cannot be used: {0}")]
pub struct InvalidSchema(String);

impl JsonValidator {
    /// Compiles a schema. It checks `format` too, and can refer neither to other files nor to itself.
    ///
    /// # Errors
    /// The text is not a valid schema.
    pub fn new(schema: &[u8]) -> Result<Self, InvalidSchema> {
        let invalid = |error: &dyn fmt::Display| {
            InvalidSchema(
                format!("{error:#}")
                    .replace('\n', " ")
                    .replace(LOCATION, ""),
            )
        };
        let schema = without_byte_order_mark(schema);
        let schema = serde_json::from_slice(schema).map_err(|error| invalid(&error))?;
        check_bounds(&schema, &schema, 0, &mut 0).map_err(|why| invalid(&why))?;
        let (mut compiler, mut schemas) = (Compiler::new(), Schemas::new());
        compiler.enable_format_assertions();
        compiler.use_loader(Box::new(SchemeUrlLoader::new()));
        compiler
            .add_resource(LOCATION, schema)
            .map_err(|error| invalid(&error))?;
        let root = compiler
            .compile(LOCATION, &mut schemas)
            .map_err(|error| invalid(&error))?;
        Ok(Self { schemas, root })
    }

    /// Checks a payload.
    ///
    /// # Errors
    /// The payload is not JSON, has more than 1 MiB or 10,000 values, or breaks a rule. The error names the first one.
    pub fn check(&self, payload: &[u8]) -> Result<(), JsonError> {
        check_size(payload)?;
        let value: Value = serde_json::from_slice(without_byte_order_mark(payload))?;
        if count(&value) > MAX_VALUES {
            return Err(JsonError::TooManyValues);
        }
        let Err(all) = self.schemas.validate(&value, self.root) else {
            return Ok(());
        };
        let mut error = &all;
        while let Some(cause) = error.causes.first()
            && !matches!(
                error.kind,
                ErrorKind::AnyOf | ErrorKind::OneOf(_) | ErrorKind::Format { .. }
            )
        {
            error = cause;
        }
        let rule = match (&error.kind, error.kind.keyword_path()) {
            (ErrorKind::Required { .. } | ErrorKind::Type { .. }, _) | (_, None) => {
                error.kind.to_string()
            }
            (_, Some(keyword)) => {
                let (_, place) = error.schema_url.split_once('#').unwrap_or_default();
                format!("it breaks the rule {place}/{keyword}")
            }
        };
        let place = format!(
            "/{}",
            error.instance_location.to_string().trim_start_matches('/')
        );
        Err(JsonError::Mismatch { place, rule })
    }
}

/// Refuses the rules whose work a payload could make explode. `seen` counts the values of the schema, with each
/// reference replaced by its target.
fn check_bounds(
    root: &Value,
    part: &Value,
    depth: usize,
    seen: &mut usize,
) -> Result<(), &'static str> {
    *seen += 1;
    if depth > MAX_SCHEMA_DEPTH || *seen > MAX_SCHEMA_VALUES {
        return Err("it is recursive, or too large");
    }
    let mut check = |inner| check_bounds(root, inner, depth + 1, seen);
    match part {
        Value::Array(items) => items.iter().try_for_each(check),
        Value::Object(fields) => {
            fields
                .iter()
                .try_for_each(|(name, value)| match (name.as_str(), value.as_str()) {
                    ("$ref", Some(target)) => {
                        let target = target
                            .strip_prefix('#')
                            .and_then(|pointer| percent_decode_str(pointer).decode_utf8().ok())
                            .and_then(|pointer| root.pointer(&pointer));
                        check(target.ok_or(
                            "a `$ref` has to name a place in this file, such as #/$defs/reading",
                        )?)
                    }
                    ("$dynamicRef" | "$recursiveRef", Some(_)) => Err("it is recursive"),
                    ("format", Some("regex")) => Err("the format `regex` is not supported"),
                    _ => check(value),
                })
        }
        _ => Ok(()),
    }
}

fn without_byte_order_mark(json: &[u8]) -> &[u8] {
    json.strip_prefix("\u{feff}".as_bytes()).unwrap_or(json)
}

fn count(value: &Value) -> usize {
    1 + match value {
        Value::Array(items) => items.iter().map(count).sum(),
        Value::Object(fields) => fields.values().map(count).sum(),
        _ => 0,
    }
}

impl fmt::Debug for JsonValidator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JsonValidator")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_names_the_place_and_the_rule_but_no_value() {
        let schema = br#"{"required": ["t"], "properties": {"t": {"type": "number", "maximum": 125}, "at": {"format": "date-time"}}}"#;
        let validator = JsonValidator::new(schema).unwrap();
        let error = |payload: &str| validator.check(payload.as_bytes()).unwrap_err().to_string();
        validator.check(br#"{"t": 21}"#).unwrap();
        assert!(error("{}").ends_with("at `/`: missing properties 't'"));
        assert!(error(r#"{"t": "21"}"#).ends_with("at `/t`: want number, but got string"));
        assert!(
            error(r#"{"t": 4711}"#).ends_with("at `/t`: it breaks the rule /properties/t/maximum")
        );
        assert!(error(r#"{"t": 1, "at": "4711"}"#).ends_with("/properties/at/format"));
        assert!(error(&"[".repeat(100_000)).contains("not JSON"));
    }

    #[test]
    fn a_schema_may_have_a_byte_order_mark_and_percent_encoded_references() {
        let schema = r##"{"items": {"$ref": "#/$defs/a%20%3Cb%3E"}, "$defs": {"a <b>": {"type": "number"}}}"##;
        let validator = JsonValidator::new(format!("\u{feff}{schema}").as_bytes()).unwrap();
        validator.check("\u{feff}[1]".as_bytes()).unwrap();
        assert!(validator.check(b"[true]").is_err());
    }

    #[test]
    fn i34_neither_a_schema_nor_a_payload_can_make_the_work_explode() {
        for refused in [
            r#"{"$ref": "file:///etc/other.json"}"#,
            r##"{"oneOf": [{"items": {"$ref": "#"}}, {"items": {"$ref": "#"}}]}"##,
            r#"{"format": "regex"}"#,
            r#"{"type": "warm"}"#,
        ] {
            assert!(JsonValidator::new(refused.as_bytes()).is_err(), "{refused}");
        }
        let schema =
            br##"{"items": {"$ref": "#/$defs/one"}, "$defs": {"one": {"type": "object"}}}"##;
        let checked = JsonValidator::new(schema)
            .unwrap()
            .check(format!("[{}0]", "0,".repeat(10_000)).as_bytes());
        assert!(matches!(checked, Err(JsonError::TooManyValues)));
    }
}
