//! Tables that an expression reads with `lookup`. For the design see `docs/dev/design-steps.md#tables`.

mod csv_file;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;
use std::sync::{Arc, Weak};

use bridge_config::types::{FilePath, may_be_tab};
use bridge_core::InvalidStep;
use bridge_core::quantity::show_size;
use bytes::Bytes;
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::value::RawValue;

/// The tables that are in use. A reload reads each file again, and the steps that it does not change keep their tables.
/// So equal tables have to share their memory (I34).
static IN_USE: Mutex<Vec<Weak<Table>>> = Mutex::new(Vec::new());

/// A file whose rows an expression can look up by key, as in `lookup("customers"; .meter)`.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct TableSettings {
    /// A CSV file in which a line names the columns; or, if its name ends with `.json`, a list of objects.
    pub file: FilePath,
    /// The column or field that has the key; no two rows may have the same key.
    pub key: String,
    /// The character between the columns of a CSV file; by default a comma, a semicolon, a tab or `|`, as in the line with the names.
    #[schemars(transform = may_be_tab)]
    pub delimiter: Option<String>,
}

/// The rows of one file, sorted by key. They are parsed when they are looked up, because parsed rows
/// would take about ten times as much memory.
#[derive(Default)]
pub struct Table {
    /// The key and then the JSON of each row.
    data: Bytes,
    rows: Vec<RowPlace>,
    /// The names of the columns of a CSV file, whose rows are lists of strings.
    columns: Option<Vec<Bytes>>,
    /// Whether the file writes its lookup values like `1,900`. They are stored without the separators.
    has_grouped_numbers: bool,
    digest: [u8; 32],
}

/// The tables of a configuration, by their names. Cheap to clone.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Tables(Arc<BTreeMap<String, Arc<Table>>>);

/// Where a row is in [`Table::data`].
#[derive(Clone, Copy)]
struct RowPlace {
    key_start: u32,
    json_start: u32,
    end: u32,
}

/// Collects the rows of a file.
struct TableBuilder {
    data: Vec<u8>,
    rows: Vec<RowPlace>,
    max_bytes: u64,
}

// === impl Table ===

impl Table {
    /// Reads the file. The table may take `max_bytes` of memory. A [withheld](FilePath::is_withheld) file
    /// gives an empty table.
    ///
    /// # Errors
    /// The file cannot be read, is too large or malformed, or a row has no key or the key of another row.
    /// The error names the line, but no value of a row.
    pub fn read(settings: &TableSettings, max_bytes: u64) -> Result<Self, InvalidStep> {
        let extension = settings.file.0.extension();
        let is_json = extension.is_some_and(|it| it.eq_ignore_ascii_case("json"));
        let delimiter = match settings.delimiter.as_deref().map(str::as_bytes) {
            None => None,
            Some([delimiter]) if !is_json => Some(*delimiter),
            Some(_) => {
                let message = "this has to be one ASCII character, and only a CSV file has it";
                return Err(InvalidStep::new(message, "").in_field("delimiter"));
            }
        };
        if settings.file.is_withheld() {
            return Ok(Self::default());
        }
        let max_bytes = max_bytes.min(u32::MAX.into());
        let file = settings.file.read(max_bytes).map_err(|error| {
            let remedy = "the size of the tables depends on `limits.memory`";
            let remedy = if settings.file.0.is_file() {
                remedy
            } else {
                ""
            };
            invalid(format_args!("the file {error}"), remedy)
        })?;
        let text = str::from_utf8(&file).map_err(|error| {
            let line = line_at(&file, error.valid_up_to());
            invalid(
                format_args!("line {line} is not UTF-8"),
                "save the file as UTF-8",
            )
        })?;
        let text = text.trim_start_matches('\u{feff}');
        let mut builder = TableBuilder {
            data: Vec::new(),
            rows: Vec::new(),
            max_bytes,
        };
        let columns = if is_json {
            builder.add_json(text, &settings.key).map(|()| None)?
        } else {
            Some(csv_file::read(
                text,
                &settings.key,
                delimiter,
                &mut builder,
            )?)
        };
        let mut digest = blake3::Hasher::new();
        digest.update(&file).update(&[delimiter.unwrap_or(b',')]);
        digest.update(settings.key.as_bytes());
        builder.finish(columns, digest.finalize().into())
    }

    /// The memory that the table takes, in bytes.
    pub fn bytes(&self) -> u64 {
        (self.data.len() + size_of_val(&self.rows[..])) as u64
    }

    /// An equal table that is in use, or else this one.
    fn shared(self) -> Arc<Self> {
        let mut in_use = IN_USE.lock();
        in_use.retain(|it| it.strong_count() > 0);
        let equal = in_use
            .iter()
            .filter_map(Weak::upgrade)
            .find(|it| **it == self);
        equal.unwrap_or_else(|| {
            let table = Arc::new(self);
            in_use.push(Arc::downgrade(&table));
            table
        })
    }

    /// The JSON of the row with this key.
    pub(crate) fn row(&self, key: &[u8]) -> Option<Bytes> {
        let key = without_zero_fraction(key);
        let ungrouped = self.has_grouped_numbers.then(|| ungrouped(key)).flatten();
        let key = ungrouped.as_deref().unwrap_or(key);
        let found = self
            .rows
            .binary_search_by(|row| row.key(&self.data).cmp(key));
        let row = self.rows.get(found.ok()?)?;
        Some(self.data.slice(range(row.json_start, row.end)))
    }

    /// If a row is a list, these are the names of its items.
    pub(crate) fn columns(&self) -> Option<&[Bytes]> {
        self.columns.as_deref()
    }

    /// The name of the column that differs from `name` only in upper and lower case, if no column has this name.
    pub(crate) fn other_spelling(&self, name: &str) -> Option<&str> {
        let mut names = self
            .columns()?
            .iter()
            .filter_map(|it| str::from_utf8(it).ok());
        if names.clone().any(|it| it == name) {
            return None;
        }
        names.find(|it| it.to_lowercase() == name.to_lowercase())
    }

    pub(crate) const fn digest(&self) -> &[u8] {
        &self.digest
    }
}

impl PartialEq for Table {
    fn eq(&self, other: &Self) -> bool {
        self.digest == other.digest
    }
}

impl Eq for Table {}

impl fmt::Debug for Table {
    /// Shows only the size: the rows may be secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Table({} rows)", self.rows.len())
    }
}

// === impl Tables ===

impl Tables {
    /// The memory that all tables take, in bytes.
    pub fn bytes(&self) -> u64 {
        self.0.values().map(|table| table.bytes()).sum()
    }

    /// The table with this name.
    pub fn get(&self, name: &str) -> Option<&Arc<Table>> {
        self.0.get(name)
    }

    pub(crate) fn only(&self, names: &BTreeSet<String>) -> Self {
        let mut tables = BTreeMap::clone(&self.0);
        tables.retain(|name, _| names.contains(name));
        Self(Arc::new(tables))
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }
}

impl FromIterator<(String, Table)> for Tables {
    fn from_iter<I: IntoIterator<Item = (String, Table)>>(tables: I) -> Self {
        let tables = tables.into_iter().map(|(name, it)| (name, it.shared()));
        Self(Arc::new(tables.collect()))
    }
}

// === impl RowPlace ===

impl RowPlace {
    fn key(self, data: &[u8]) -> &[u8] {
        data.get(range(self.key_start, self.json_start))
            .unwrap_or_default()
    }
}

// === impl TableBuilder ===

impl TableBuilder {
    fn add_json(&mut self, text: &str, key: &str) -> Result<(), InvalidStep> {
        // The text of the error could quote a value.
        let rows: Vec<&RawValue> = serde_json::from_str(text).map_err(|error| {
            let (line, column) = (error.line(), error.column());
            let message =
                format_args!("the file is not a JSON list: see line {line}, column {column}");
            invalid(message, "write a list of objects")
        })?;
        for row in rows {
            let fields = serde_json::from_str::<BTreeMap<String, &RawValue>>(row.get());
            let spelled = fields.ok().and_then(|it| Some(it.get(key)?.get()));
            // A number keeps its digits.
            let is_number =
                |text: &&str| text.starts_with(|it: char| it.is_ascii_digit() || it == '-');
            let number = spelled.filter(is_number).map(str::to_owned);
            let key = number.or_else(|| serde_json::from_str(spelled?).ok());
            self.add(&key.unwrap_or_default(), row.get())?;
        }
        Ok(())
    }

    fn add(&mut self, key: &str, json: &str) -> Result<(), InvalidStep> {
        if key.is_empty() {
            let message = format_args!("row {} has no lookup value", self.rows.len() + 1);
            return Err(invalid(
                message,
                "give each row a text or a number as its lookup value",
            ));
        }
        let key = without_zero_fraction(key.as_bytes());
        let key_start = self.data.len();
        let (json_start, end) = (key_start + key.len(), key_start + key.len() + json.len());
        let bytes = end + size_of::<RowPlace>() * (self.rows.len() + 1);
        if bytes as u64 > self.max_bytes {
            let left = show_size(self.max_bytes);
            let message =
                format_args!("the table needs more than the {left} that are left for tables");
            return Err(invalid(message, "raise `limits.memory`, or remove columns"));
        }
        self.data.extend(key.iter().copied().chain(json.bytes()));
        // `max_bytes` fits into 32 bits.
        let [key_start, json_start, end] =
            [key_start, json_start, end].map(|it| u32::try_from(it).unwrap_or(u32::MAX));
        self.rows.push(RowPlace {
            key_start,
            json_start,
            end,
        });
        Ok(())
    }

    /// Removes the separators of thousands, if all lookup values are whole numbers. Returns whether one had any.
    fn ungroup_keys(&mut self) -> bool {
        let keys = || self.rows.iter().map(|row| row.key(&self.data));
        let mut others = keys()
            .filter(|key| !key.iter().all(u8::is_ascii_digit))
            .peekable();
        if others.peek().is_none() || !others.all(|key| ungrouped(key).is_some()) {
            return false;
        }
        for row in &mut self.rows {
            let digits = ungrouped(row.key(&self.data));
            let key = self.data.get_mut(range(row.key_start, row.json_start));
            if let Some((digits, key)) = digits.zip(key)
                && let Some((unused, end)) = key.split_at_mut_checked(key.len() - digits.len())
            {
                end.copy_from_slice(&digits);
                row.key_start += u32::try_from(unused.len()).unwrap_or(0);
            }
        }
        true
    }

    fn finish(
        mut self,
        columns: Option<Vec<Bytes>>,
        digest: [u8; 32],
    ) -> Result<Table, InvalidStep> {
        let has_grouped_numbers = self.ungroup_keys();
        let (data, mut rows) = (Bytes::from(self.data.into_boxed_slice()), self.rows);
        rows.sort_unstable_by_key(|row| (row.key(&data), row.key_start));
        let mut pairs = rows.iter().zip(rows.iter().skip(1));
        if let Some(pair) = pairs.find(|(one, next)| one.key(&data) == next.key(&data)) {
            let [first, second] = <[_; 2]>::from(pair).map(|row| {
                rows.iter()
                    .filter(|it| it.key_start <= row.key_start)
                    .count()
            });
            let message = format_args!(
                "the rows {first} and {second} have the same lookup value (the header line is not counted)"
            );
            return Err(invalid(message, "remove one of them"));
        }
        rows.shrink_to_fit();
        Ok(Table {
            data,
            rows,
            columns,
            has_grouped_numbers,
            digest,
        })
    }
}

/// A spreadsheet and a device may write the number 17 as `17.0` or `17,00`. `17,000` may be seventeen thousand.
fn without_zero_fraction(key: &[u8]) -> &[u8] {
    let whole = key.iter().take_while(|it| it.is_ascii_digit()).count();
    match key.split_at(whole) {
        (number @ [_, ..], b".0" | b".00" | b",0" | b",00") => number,
        _ => key,
    }
}

/// The digits of a whole number with separators of thousands, such as `1,900` or `1.900,00`.
fn ungrouped(key: &[u8]) -> Option<Vec<u8>> {
    let key = str::from_utf8(key).ok()?;
    let key = key
        .strip_suffix(".00")
        .or_else(|| key.strip_suffix(",00"))
        .unwrap_or(key);
    let separator = key.chars().find(|it| !it.is_ascii_digit())?;
    let (first, rest) = key.split_once(separator)?;
    let is_group = |group: &str| group.len() == 3 && group.bytes().all(|it| it.is_ascii_digit());
    let is_grouped = (matches!(separator, ',' | '.' | '\'' | '’') || separator.is_whitespace())
        && (1..=3).contains(&first.len())
        && !first.starts_with('0')
        && rest.split(separator).all(is_group);
    is_grouped.then(|| key.replace(separator, "").into_bytes())
}

/// The number of the line that has the byte `at`.
fn line_at(file: &[u8], at: usize) -> usize {
    let before = file.get(..at).unwrap_or(file);
    before.split(|it| *it == b'\n').count()
}

const fn range(start: u32, end: u32) -> Range<usize> {
    start as usize..end as usize
}

fn invalid(message: impl fmt::Display, remedy: &str) -> InvalidStep {
    InvalidStep::new(message, remedy).in_field("file")
}
