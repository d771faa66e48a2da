//! Types and attributes for the fields of settings.
//!
//! | the file has | the field |
//! |---|---|
//! | a default | `#[schemars(extend("default" = "30s"))]`, written as in the file |
//! | a number in a range | `#[schemars(range(min = 1, max = 255))]` |
//! | a text that is not empty | `#[schemars(length(min = 1))]` |
//! | `30s`, `8 MiB`, `500/s` | `#[schemars(transform = duration("1s", "1h"))]`, [`size`], [`rate`], [`bandwidth`] |
//! | a list, or names with values | `Vec` with [`at_least_one`], [`Pairs`] |
//! | a path | [`FilePath`], [`SecretFile`] |
//! | a text that may have several lines | [`Expression`] |
//!
//! A `bool` that is left out is `false`. A struct that is left out has its defaults.

use std::borrow::Cow;
use std::ffi::OsString;
use std::ops::Deref;
use std::path::{Path, PathBuf};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::file;
pub use crate::file::ReadFileError;

/// The largest secret file that is read.
const MAX_SECRET_BYTES: u64 = 64 * 1024;

/// The beginning of a path that the host does not permit. No system call takes a path with NUL, so
/// even code that does not know of this cannot reach the file.
const WITHHELD: &str = "\0unread-file-of-plan-";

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

/// An expression, which may have several lines; the built-in steps use jq, and the chapter "Steps" says what each does with the output.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[schemars(with = "String", extend("format" = "expression"))]
pub struct Expression(pub String);

/// Names with their values, in the order of the file.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize)]
pub struct Pairs<T>(pub Vec<(String, T)>);

/// Sections that are read one by one, so that an error in one of them hides none in another: see
/// [`Cursor::sections`](crate::Cursor::sections).
#[derive(Debug, Clone, Copy, Deserialize)]
pub struct Sections;

/// A list whose items are read one by one: see [`Cursor::items`](crate::Cursor::items).
#[derive(Debug, Clone, Copy, Deserialize, JsonSchema)]
#[schemars(with = "Vec<String>", extend("format" = "sections"))]
pub struct Items;

impl FilePath {
    pub(crate) fn withheld(text: &str) -> Self {
        Self(format!("{WITHHELD}{text}").into())
    }

    /// Whether this is a stand-in for a path that the [`Host`](crate::Host) does not permit. A rule
    /// then assumes that the file is right.
    pub fn is_withheld(&self) -> bool {
        self.0
            .to_str()
            .is_some_and(|path| path.starts_with(WITHHELD))
    }

    /// Reads the file: see [`file::read`].
    ///
    /// # Errors
    /// The file is withheld, cannot be read, or has more than `limit` bytes.
    pub fn read(&self, limit: u64) -> Result<Vec<u8>, ReadFileError> {
        file::read(self.permitted()?, limit)
    }

    /// Lets `ask` look at the path, for at most five seconds.
    ///
    /// # Errors
    /// The path is withheld, or its file system does not answer.
    pub fn inspect<T: Send + 'static>(
        &self,
        ask: impl FnOnce(&Path) -> T + Send + 'static,
    ) -> Result<T, ReadFileError> {
        file::inspect(self.permitted()?, ask)
    }

    fn permitted(&self) -> Result<&Path, ReadFileError> {
        let path = (!self.is_withheld()).then_some(self.0.as_path());
        path.ok_or(ReadFileError::Withheld)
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

    /// Reads the secret, without the newline that an editor adds at the end. A withheld file gives
    /// a stand-in.
    ///
    /// # Errors
    /// The file cannot be read, is empty, is larger than 64 KiB, or is not UTF-8.
    pub fn read(&self) -> Result<String, ReadFileError> {
        if self.0.is_withheld() {
            let path = self.path().to_string_lossy();
            return Ok(path.chars().filter(char::is_ascii_graphic).collect());
        }
        file::secret_in(&self.0.read(MAX_SECRET_BYTES)?).map(str::to_owned)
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

/// For bytes per second from `min` to `max`, such as `512 KiB/s`.
pub fn bandwidth(min: &'static str, max: &'static str) -> impl FnMut(&mut Schema) {
    quantity("bandwidth", min, max)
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

/// For a section whose secrets stay in the bridge, so that they need no encrypted connection.
pub fn never_sent(schema: &mut Schema) {
    schema.insert("x-never-sent".to_owned(), json!(true));
}

/// For a separator, which may be a tab.
pub fn may_be_tab(schema: &mut Schema) {
    schema.insert("x-tab".to_owned(), json!(true));
}

/// For a list whose only item needs no brackets.
pub fn one_or_list(schema: &mut Schema) {
    schema.insert("x-single".to_owned(), json!(true));
}

/// For a struct that may also be written as one value, which is then its `field`.
pub fn short_for(field: &'static str) -> impl FnMut(&mut Schema) {
    move |schema| drop(schema.insert("x-short".to_owned(), json!(field)))
}

/// For an `Option` of a struct that has its defaults if it is left out, and is `None` for `off`.
pub fn or_off(schema: &mut Schema) {
    schema.insert("x-off".to_owned(), json!(true));
}
