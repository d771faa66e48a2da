//! JSON Schema, from draft 4 to 2020-12.

use std::fmt;

use boon::{Compiler, ErrorKind, SchemaIndex, Schemas, SchemeUrlLoader};
use serde_json::Value;

use crate::{JsonError, check_size};

/// The address of the schema. Nothing is loaded from there.
const LOCATION: &str = "file:///schema.json";

/// A compiled JSON Schema.
pub struct JsonValidator {
    schemas: Schemas,
    root: SchemaIndex,
}

/// Why a text is not a JSON Schema.
#[derive(Debug, thiserror::Error)]
#[error("this is not a valid JSON Schema: {0}")]
pub struct InvalidSchema(String);

impl JsonValidator {
    /// Compiles a schema. It checks `format` too, and cannot refer to other files.
    ///
    /// # Errors
    /// The text is not a valid schema.
    pub fn new(schema: &[u8]) -> Result<Self, InvalidSchema> {
        let invalid =
            |error: &dyn fmt::Display| InvalidSchema(format!("{error:#}").replace('\n', " "));
        let schema = serde_json::from_slice(schema).map_err(|error| invalid(&error))?;
        let (mut compiler, mut schemas) = (Compiler::new(), Schemas::new());
        compiler.enable_format_assertions();
        compiler.use_loader(Box::new(SchemeUrlLoader::new()));
        let root = compiler.add_resource(LOCATION, schema);
        let root = root.and_then(|()| compiler.compile(LOCATION, &mut schemas));
        Ok(Self {
            root: root.map_err(|error| invalid(&error))?,
            schemas,
        })
    }

    /// Checks a payload.
    ///
    /// # Errors
    /// The payload is not JSON, has more than 1 MiB, or breaks a rule. The error names the first one.
    pub fn check(&self, payload: &[u8]) -> Result<(), JsonError> {
        check_size(payload)?;
        let value: Value = serde_json::from_slice(payload)?;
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
    fn a_schema_reads_no_other_file() {
        let manifest = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../../spec/config.schema.json"
        );
        assert!(
            JsonValidator::new(format!(r#"{{"$ref": "file://{manifest}"}}"#).as_bytes()).is_err()
        );
        assert!(JsonValidator::new(br#"{"type": "warm"}"#).is_err());
    }
}
