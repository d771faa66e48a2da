//! Validates files against published schemas.

use boon::{Compiler, Schemas};
use serde_json::Value;

/// The address of the schema. Nothing is downloaded from it.
const PLACE: &str = "https://schema.invalid/it.json";

/// Validates `value` against the part of `schema` at `pointer`.
pub(crate) fn against(schema: &str, pointer: &str, value: &Value) -> Result<(), String> {
    let schema = serde_json::from_str(schema).unwrap();
    let mut compiler = Compiler::new();
    compiler.add_resource(PLACE, schema).unwrap();
    let mut schemas = Schemas::new();
    let index = compiler.compile(&format!("{PLACE}{pointer}"), &mut schemas);
    let index = index.unwrap_or_else(|error| panic!("{pointer}: {error}"));
    let valid = schemas.validate(value, index);
    valid.map_err(|error| format!("{error:#}"))
}
