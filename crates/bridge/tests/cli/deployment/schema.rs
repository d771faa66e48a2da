//! Validates files against published schemas.

use std::cell::RefCell;
use std::collections::HashMap;

use boon::{Compiler, SchemaIndex, Schemas};
use serde_json::Value;

/// The address of the schema. Nothing is downloaded from it.
const PLACE: &str = "https://schema.invalid/it.json";

thread_local! {
    /// By schema and pointer. Without optimisation, a schema takes seconds to compile.
    static COMPILED: RefCell<HashMap<[String; 2], (Schemas, SchemaIndex)>> = RefCell::default();
}

/// Validates `value` against the part of `schema` at `pointer`.
pub(crate) fn against(schema: &str, pointer: &str, value: &Value) -> Result<(), String> {
    COMPILED.with_borrow_mut(|compiled| {
        let entry = compiled.entry([schema, pointer].map(str::to_owned));
        let (schemas, index) = entry.or_insert_with(|| compile(schema, pointer));
        let valid = schemas.validate(value, *index);
        valid.map_err(|error| format!("{error:#}"))
    })
}

fn compile(schema: &str, pointer: &str) -> (Schemas, SchemaIndex) {
    let schema = serde_json::from_str(schema).unwrap();
    let mut compiler = Compiler::new();
    compiler.add_resource(PLACE, schema).unwrap();
    let mut schemas = Schemas::new();
    let index = compiler.compile(&format!("{PLACE}{pointer}"), &mut schemas);
    let index = index.unwrap_or_else(|error| panic!("{pointer}: {error}"));
    (schemas, index)
}
