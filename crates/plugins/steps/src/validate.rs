//! The step `validate`.

#[cfg(feature = "json-schema")]
use bridge_codecs::json::JsonValidator;
use bridge_config::types::{FilePath, short_for};
use bridge_core::{InvalidStep, Step, StepError, StepInput, StepOutput, StepState};
use schemars::JsonSchema;
use serde::Deserialize;

const MAX_SCHEMA_BYTES: u64 = 1 << 20;

/// Makes a dead letter of a message that does not fit a JSON Schema.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[schemars(transform = short_for("schema_file"))]
pub struct ValidateSettings {
    /// The file with the schema, in draft 4 to 2020-12; it cannot refer to other files.
    pub schema_file: FilePath,
}

/// Fails on a message that does not fit a JSON Schema.
#[derive(Debug)]
pub struct Validate {
    /// `None` if the file is [withheld](FilePath::is_withheld). Such a step never runs.
    validator: Option<JsonValidator>,
    digest: blake3::Hash,
}

impl Validate {
    /// # Errors
    /// The file cannot be read, or is not a valid schema.
    pub fn new(settings: ValidateSettings) -> Result<Self, InvalidStep> {
        let invalid =
            |error: &dyn std::fmt::Display| InvalidStep::new(error, "").in_field("schema_file");
        let file = Some(settings.schema_file).filter(|it| !it.is_withheld());
        let schema = file.map(|it| it.read(MAX_SCHEMA_BYTES)).transpose();
        let schema = schema.map_err(|error| invalid(&format_args!("the file {error}")))?;
        let validator = schema.as_deref().map(compile).transpose();
        Ok(Self {
            validator: validator?,
            digest: blake3::hash(&schema.unwrap_or_default()),
        })
    }
}

impl Step for Validate {
    fn apply(&self, input: &StepInput<'_>, _: &mut dyn StepState) -> Result<StepOutput, StepError> {
        let validator = self
            .validator
            .as_ref()
            .ok_or_else(|| StepError::new("the schema was not read"))?;
        validator
            .check(input.payload.bytes())
            .map_err(StepError::new)?;
        Ok(StepOutput::Pass)
    }

    fn files_digest(&self) -> &[u8] {
        self.digest.as_bytes()
    }
}

#[cfg(feature = "json-schema")]
fn compile(schema: &[u8]) -> Result<JsonValidator, InvalidStep> {
    JsonValidator::new(schema).map_err(|error| InvalidStep::new(error, "").in_field("schema_file"))
}

#[cfg(not(feature = "json-schema"))]
fn compile(_: &[u8]) -> Result<JsonValidator, InvalidStep> {
    let remedy = bridge_config::feature_remedy("json-schema");
    Err(InvalidStep::new(
        "this program was built without JSON Schema",
        remedy,
    ))
}

/// A program without the feature has no value of this type.
#[cfg(not(feature = "json-schema"))]
#[derive(Debug)]
enum JsonValidator {}

#[cfg(not(feature = "json-schema"))]
impl JsonValidator {
    fn check(&self, _: &[u8]) -> Result<(), !> {
        match *self {}
    }
}
