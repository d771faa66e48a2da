//! Types and attributes for the fields of settings.
//!
//! | the file has | the field |
//! |---|---|
//! | a default | `#[schemars(extend("default" = "30s"))]`, written as in the file |
//! | a number in a range | `#[schemars(range(min = 1, max = 255))]` |
//! | a text that is not empty | `#[schemars(length(min = 1))]` |
//! | `30s`, `8 MiB`, `500/s` | `#[schemars(transform = duration("1s", "1h"))]`, [`size`], [`rate`] |
//! | a list, or names with values | `Vec` with [`at_least_one`], [`Pairs`] |
//! | a path | [`FilePath`], [`SecretFile`] |
//!
//! A `bool` that is left out is `false`. A struct that is left out has its defaults.

use std::borrow::Cow;
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Read as _};
use std::ops::Deref;
use std::path::{Path, PathBuf};

use bridge_core::quantity::show_size;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// The largest secret file that is read.
const MAX_SECRET_BYTES: u64 = 64 * 1024;

/// A path. A relative one begins at the folder of the configuration file.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(from = "OsString")]
#[schemars(with = "String", extend("format" = "path"))]
pub struct FilePath(pub PathBuf);

/// A file that contains a secret. The file is checked with the configuration. A field `x_file` of
/// this type cannot be set together with a field `x`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[schemars(with = "String", extend("format" = "secret-file"))]
pub struct SecretFile(pub FilePath);

/// Names with their values, in the order of the file.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
pub struct Pairs<T>(pub Vec<(String, T)>);

/// Sections that are read one by one, so that an error in one of them hides none in another: see
/// [`Cursor::sections`](crate::Cursor::sections).
#[derive(Debug, Clone, Copy, Deserialize)]
pub struct Sections;

/// Why a file that the configuration names cannot be used.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum ReadFileError {
    #[error("cannot be read: {0}")]
    Io(#[from] io::Error),
    #[error("is larger than {}", show_size(*.0))]
    TooLarge(u64),
    #[error("is not valid UTF-8")]
    NotUtf8,
    #[error("is empty")]
    Empty,
}

impl FilePath {
    /// Reads the file.
    ///
    /// # Errors
    /// The file cannot be read, or has more than `limit` bytes.
    pub fn read(&self, limit: u64) -> Result<Vec<u8>, ReadFileError> {
        let mut bytes = Vec::new();
        File::open(&self.0)?
            .take(limit + 1)
            .read_to_end(&mut bytes)?;
        let fits = u64::try_from(bytes.len()).is_ok_and(|length| length <= limit);
        fits.then_some(bytes).ok_or(ReadFileError::TooLarge(limit))
    }
}

impl From<OsString> for FilePath {
    fn from(path: OsString) -> Self {
        Self(path.into())
    }
}

impl SecretFile {
    /// The path of the file.
    pub fn path(&self) -> &Path {
        &self.0.0
    }

    /// Reads the secret, without the newline that an editor adds at the end.
    ///
    /// # Errors
    /// The file cannot be read, is empty, is larger than 64 KiB, or is not UTF-8.
    pub fn read(&self) -> Result<String, ReadFileError> {
        let text = String::from_utf8(self.0.read(MAX_SECRET_BYTES)?);
        let text = text.map_err(|_| ReadFileError::NotUtf8)?;
        let text = text.strip_suffix('\n').unwrap_or(&text);
        match text.strip_suffix('\r').unwrap_or(text) {
            "" => Err(ReadFileError::Empty),
            text => Ok(text.to_owned()),
        }
    }
}

impl<T> Default for Pairs<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T> Deref for Pairs<T> {
    type Target = [(String, T)];

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<T: JsonSchema> JsonSchema for Pairs<T> {
    fn schema_name() -> Cow<'static, str> {
        format!("Pairs_of_{}", T::schema_name()).into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "object",
            "format": "pairs",
            "additionalProperties": generator.subschema_for::<T>(),
        })
    }
}

impl JsonSchema for Sections {
    fn schema_name() -> Cow<'static, str> {
        "Sections".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "object",
            "format": "sections",
            "minProperties": 1,
            "propertyNames": { "pattern": "^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$" },
        })
    }
}

/// For a `Duration` from `min` to `max`, such as `30s`.
pub fn duration(min: &'static str, max: &'static str) -> impl FnMut(&mut Schema) {
    quantity("time-span", min, max)
}

/// For a number of bytes from `min` to `max`, such as `8 MiB`.
pub fn size(min: &'static str, max: &'static str) -> impl FnMut(&mut Schema) {
    quantity("size", min, max)
}

/// For a number per second from `min` to `max`, such as `500/s`.
pub fn rate(min: &'static str, max: &'static str) -> impl FnMut(&mut Schema) {
    quantity("rate", min, max)
}

fn quantity(format: &'static str, min: &'static str, max: &'static str) -> impl FnMut(&mut Schema) {
    move |schema| {
        let keywords = schema.ensure_object();
        keywords.retain(|keyword, _| ["description", "default"].contains(&keyword.as_str()));
        schema.insert("type".to_owned(), json!("string"));
        schema.insert("format".to_owned(), json!(format));
        schema.insert("x-range".to_owned(), json!([min, max]));
    }
}

/// For a list or for [`Pairs`] that must not be empty. `item` names one entry in errors.
pub fn at_least_one(item: &'static str) -> impl FnMut(&mut Schema) {
    move |schema| drop(schema.insert("x-item".to_owned(), json!(item)))
}

/// For a list whose only item needs no brackets.
pub fn one_or_list(schema: &mut Schema) {
    schema.insert("x-single".to_owned(), json!(true));
}

/// For an `Option` of a struct that has its defaults if it is left out, and is `None` for `off`.
pub fn or_off(schema: &mut Schema) {
    schema.insert("x-off".to_owned(), json!(true));
}
