//! The lists `steps` of routes and bindings.

use std::fmt;
use std::sync::Arc;

use bridge_config::{Cursor, Schema, Settings};
use bridge_core::{InvalidStep, Step, StepId};
use bridge_runtime::StepSpec;
use bridge_steps::{Tables, with_tables};
use serde_json::Value;

/// The most steps in one list.
const MAX_STEPS: u8 = 32;

type BuildStep = dyn Fn(Value) -> Result<Arc<dyn Step>, InvalidStep> + Send + Sync;

/// A kind of step in the [`Registry`](crate::Registry).
#[derive(Clone)]
pub(crate) struct StepKind {
    name: &'static str,
    schema: Schema,
    build: Arc<BuildStep>,
}

impl StepKind {
    pub(crate) fn new<T: Settings, S: Step + 'static>(
        name: &'static str,
        build: fn(T) -> Result<S, InvalidStep>,
    ) -> Self {
        let build = move |settings| {
            // The message of serde is not shown, because it may contain a secret.
            let unfit =
                |_| InvalidStep::new(format_args!("these settings do not fit `{name}`"), "");
            let step = build(serde_json::from_value(settings).map_err(unfit)?)?;
            Ok(Arc::new(step) as Arc<dyn Step>)
        };
        Self {
            name,
            schema: Schema::of::<T>(),
            build: Arc::new(build),
        }
    }

    /// The same kind, whose expressions can read `tables`.
    pub(super) fn with_tables(&self, tables: &Tables) -> Self {
        let (plain, tables) = (self.build.clone(), tables.clone());
        let build =
            move |settings: Value| with_tables(plain(settings.clone())?, &settings, &tables);
        Self {
            build: Arc::new(build),
            ..self.clone()
        }
    }

    fn read(&self, id: StepId, section: &Cursor<'_>) -> Option<StepSpec> {
        let settings = section.value_of(&self.schema)?;
        match (self.build)(settings.clone()) {
            Ok(step) => {
                let shown = match section.redacted() {
                    Value::String(expression) => expression.into(),
                    settings => settings.to_string().into(),
                };
                Some(StepSpec {
                    id,
                    settings,
                    shown,
                    step,
                })
            }
            Err(error) => {
                // In the short form of the settings, the one value is the field.
                let field = error.field.filter(|name| section.has(name));
                let field = field.map_or(section.clone(), |name| section.at(name));
                if field.has_variable() {
                    let remedy = "to see why, write the text without the variable";
                    return field
                        .reject("this is not valid with the value of its variable", remedy);
                }
                let place = error.range.map(|range| field.within(range));
                place.unwrap_or(field).reject(error.message, &error.remedy)
            }
        }
    }
}

impl fmt::Debug for StepKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// The possible keys of one step. Of two kinds with one name, the last one is used.
pub(super) fn schema(kinds: &[StepKind]) -> Schema {
    Schema::of_named(kinds.iter().map(|kind| (kind.name, kind.schema.clone())))
}

/// The valid steps in the field `steps` of a route or a binding.
pub(super) fn read(owner: &Cursor<'_>, of_binding: bool, kinds: &[StepKind]) -> Vec<StepSpec> {
    let items = owner.at("steps").items();
    if let Some(item) = items.get(usize::from(MAX_STEPS)) {
        let message = format_args!("a list may have at most {MAX_STEPS} steps");
        item.error(message, "join expressions with `|` or `and`");
    }
    let step = |(position, item): (u8, &Cursor<'_>)| {
        item.check_keys(&schema(kinds)).then_some(())?;
        let mut names = item.keys().filter(|name| !name.starts_with("x-"));
        let (Some(name), None) = (names.next(), names.next()) else {
            let remedy = "begin each step with `- `, and indent its settings below its name";
            return item.reject("a step has exactly one name", remedy);
        };
        let kind = kinds.iter().rfind(|kind| kind.name == name)?;
        kind.read(StepId::new(of_binding, position, name), &item.at(name))
    };
    (1..=MAX_STEPS).zip(&items).filter_map(step).collect()
}
