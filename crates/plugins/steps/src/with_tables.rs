//! Gives the expressions of a step the tables that they name.

use std::collections::BTreeSet;
use std::sync::Arc;

use bridge_core::{
    Durability, DurableState, InvalidStep, Message, RaisedAlarm, SequencePosition, Step, StepError,
    StepInput, StepOutput, StepState, Timestamp,
};
use serde_json::Value;

use crate::jq::{table_columns, table_names, using_tables};
use crate::tables::Tables;

#[derive(Debug)]
struct StepWithTables {
    step: Arc<dyn Step>,
    tables: Tables,
    /// Covers the files of the step and the tables that it names.
    digest: blake3::Hash,
}

/// Lets the expressions in the `settings` of `step` read `tables`. A changed table then is a changed step. A
/// step that names no table is returned as it is.
///
/// # Errors
/// An expression names a table that does not exist, or spells a column in other letters than its file.
pub fn with_tables(
    step: Arc<dyn Step>,
    settings: &Value,
    tables: &Tables,
) -> Result<Arc<dyn Step>, InvalidStep> {
    let texts = texts_in(settings);
    let names: BTreeSet<_> = texts.iter().copied().flat_map(table_names).collect();
    if names.is_empty() {
        return Ok(step);
    }
    let mut digest = blake3::Hasher::new();
    digest.update(step.files_digest());
    for name in &names {
        let table = tables.get(name).ok_or_else(|| {
            let remedy = match tables.names().collect::<Vec<_>>().join(", ") {
                known if known.is_empty() => "add it to the section `tables`".to_owned(),
                known => format!("the section `tables` has: {known}"),
            };
            InvalidStep::new(format_args!("there is no table {name:?}"), remedy)
        })?;
        digest.update(table.digest());
    }
    for (name, column) in texts.into_iter().flat_map(table_columns) {
        if let Some(spelled) = tables.get(name).and_then(|it| it.other_spelling(column)) {
            return Err(InvalidStep::new(
                format_args!(
                    "the table {name:?} has no column {column:?}, so this would always be null"
                ),
                format_args!("its file spells the name {spelled:?}"),
            ));
        }
    }
    Ok(Arc::new(StepWithTables {
        step,
        tables: tables.only(&names),
        digest: digest.finalize(),
    }))
}

/// Any text in the settings of a step may be an expression.
fn texts_in(settings: &Value) -> Vec<&str> {
    match settings {
        Value::String(text) => vec![text],
        Value::Array(items) => items.iter().flat_map(texts_in).collect(),
        Value::Object(fields) => fields.values().flat_map(texts_in).collect(),
        _ => Vec::new(),
    }
}

#[deny(clippy::missing_trait_methods)]
impl Step for StepWithTables {
    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        using_tables(&self.tables, || self.step.apply(input, state))
    }

    fn durability(&self) -> Durability {
        self.step.durability()
    }

    fn splits(&self) -> bool {
        self.step.splits()
    }

    fn decodes(&self) -> bool {
        self.step.decodes()
    }

    fn revises_results(&self) -> bool {
        self.step.revises_results()
    }

    fn holds_messages(&self) -> bool {
        self.step.holds_messages()
    }

    fn outputs_arrival(&self, input: &StepInput<'_>) -> bool {
        self.step.outputs_arrival(input)
    }

    fn sequence_position(&self, message: &Message) -> Option<SequencePosition> {
        self.step.sequence_position(message)
    }

    fn state_name(&self) -> &str {
        self.step.state_name()
    }

    fn on_timer(
        &self,
        key: &[u8],
        now: Timestamp,
        state: &mut dyn DurableState,
    ) -> Result<(), StepError> {
        self.step.on_timer(key, now, state)
    }

    fn on_end(&self, key: &[u8], state: &mut dyn DurableState) -> Result<(), StepError> {
        self.step.on_end(key, state)
    }

    fn longest_timer(&self, key: &[u8], value: &bytes::Bytes) -> Option<std::time::Duration> {
        self.step.longest_timer(key, value)
    }

    fn raised_alarm(&self, key: &[u8], value: &[u8]) -> Option<RaisedAlarm> {
        self.step.raised_alarm(key, value)
    }

    fn files_digest(&self) -> &[u8] {
        self.digest.as_bytes()
    }
}
