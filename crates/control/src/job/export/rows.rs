//! Writes messages as rows of CSV or JSON Lines. It does no I/O.

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

use bridge_core::escape::{csv_cell, escape_json};
use bridge_core::{Bytes, MessageId, Payload, Step, StepError, StepOutput};
use data_encoding::BASE64;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::json;
use serde_json::value::RawValue;

use crate::EntryId;
use crate::find::StepSubject;

/// The columns of a whole message. The first three are also in front of chosen columns.
const COLUMNS: [&str; 9] = [
    "message_id",
    "received",
    "topic",
    "entry",
    "qos",
    "retain",
    "headers",
    "payload",
    "payload_base64",
];
const FIXED_COLUMNS: usize = 3;

/// The format of an export. Both are UTF-8, and have one line for each row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExportFormat {
    /// RFC 4180, with a header. No cell is a formula for a spreadsheet.
    Csv,
    /// One object of JSON on each line.
    JsonLines,
}

/// A message without its payload.
#[derive(Debug)]
pub(super) struct ExportedMessage<'a> {
    pub(super) message_id: MessageId,
    pub(super) subject: StepSubject<'a>,
    /// Set if the message comes from the store.
    pub(super) entry: Option<&'a EntryId>,
}

/// Collects the lines of an export.
#[derive(Debug)]
pub(super) struct RowWriter {
    format: ExportFormat,
    columns: Option<Arc<dyn Step>>,
    /// The header of CSV, which the first row decides.
    names: Vec<String>,
    lines: Vec<u8>,
}

/// Why a payload has no rows.
#[derive(Debug, thiserror::Error)]
pub(super) enum RowError {
    #[error(transparent)]
    Expression(#[from] StepError),
    #[error("each output has to be an object, such as {{temp: .temperature}}")]
    NotAnObject,
    #[error("it has the column {0}, which the first row lacks; name each column in the expression")]
    UnknownColumn(String),
}

#[derive(Debug, Clone)]
enum Cell<'a> {
    Text(Cow<'a, str>),
    /// Any value, as JSON. So a number keeps its digits.
    Json(Cow<'a, str>),
}

/// The names and the values of a row, in their order.
type Row<'a> = Vec<(Cow<'a, str>, Cell<'a>)>;

/// An object of JSON whose fields keep their order.
struct OrderedObject<'a>(Row<'a>);

// === impl ExportFormat ===

impl ExportFormat {
    /// The last line of an export that is not complete.
    pub fn error_line(self, why: &str) -> Bytes {
        let mut writer = RowWriter::new(self, None);
        match self {
            Self::Csv => writer.add_csv([csv_cell(&format!("error: {why}"))]),
            Self::JsonLines => writer.add_json(&vec![("error".into(), Cell::Text(why.into()))]),
        }
        writer.take()
    }
}

// === impl ExportedMessage ===

impl<'a> ExportedMessage<'a> {
    pub(super) const fn new(message_id: MessageId, subject: StepSubject<'a>) -> Self {
        Self {
            message_id,
            subject,
            entry: None,
        }
    }

    /// The cells of [`FIXED_COLUMNS`].
    fn first_cells(&self) -> [Cell<'a>; FIXED_COLUMNS] {
        let (id, received) = (
            self.message_id.to_string(),
            self.subject.received.time.to_string(),
        );
        [
            id.into(),
            received.into(),
            self.subject.message.topic.as_str().into(),
        ]
        .map(Cell::Text)
    }

    /// The other cells of [`COLUMNS`]; `None` for one without a value.
    fn other_cells(&self, payload: &'a [u8]) -> [Option<Cell<'a>>; COLUMNS.len() - FIXED_COLUMNS] {
        let message = self.subject.message;
        let (headers, text) = (&message.properties.user_properties, str::from_utf8(payload));
        let json = |text: String| Cell::Json(text.into());
        [
            self.entry.map(|id| Cell::Text(id.to_string().into())),
            Some(json((message.qos as u8).to_string())),
            Some(json(message.retain.to_string())),
            (!headers.is_empty()).then(|| json(json!(headers.to_vec()).to_string())),
            text.ok().map(|text| Cell::Text(text.into())),
            text.is_err()
                .then(|| Cell::Text(BASE64.encode(payload).into())),
        ]
    }
}

// === impl RowWriter ===

impl RowWriter {
    pub(super) fn new(format: ExportFormat, columns: Option<Arc<dyn Step>>) -> Self {
        Self {
            format,
            columns,
            names: Vec::new(),
            lines: Vec::new(),
        }
    }

    /// Adds the rows of one payload of a message, and returns their number. After an error, it has added none.
    pub(super) fn add(
        &mut self,
        message: &ExportedMessage<'_>,
        payload: &Bytes,
    ) -> Result<u64, RowError> {
        let names = COLUMNS.map(Cow::from);
        let first: Row<'_> = names.iter().cloned().zip(message.first_cells()).collect();
        let Some(columns) = &self.columns else {
            let others = names
                .into_iter()
                .skip(FIXED_COLUMNS)
                .zip(message.other_cells(payload));
            let others = others.filter_map(|(name, cell)| Some((name, cell?)));
            self.add_header(COLUMNS);
            return self.add_rows(&[first.into_iter().chain(others).collect()]);
        };
        let output = message
            .subject
            .apply(&**columns, &Payload::new(payload.clone()))?;
        let list = match &output {
            StepOutput::Replace(outputs) => outputs.first().map(|it| &**it.bytes()),
            _ => None,
        };
        let objects: Vec<OrderedObject<'_>> =
            serde_json::from_slice(list.unwrap_or_default()).map_err(|_| RowError::NotAnObject)?;
        let rows = objects.into_iter().map(|OrderedObject(chosen)| {
            let mut row = first.clone();
            row.retain(|(name, _)| !chosen.iter().any(|(other, _)| other == name));
            row.extend(chosen);
            row
        });
        self.add_rows(&rows.collect::<Vec<_>>())
    }

    /// Whether an expression chooses the columns.
    pub(super) const fn has_columns(&self) -> bool {
        self.columns.is_some()
    }

    /// An export of CSV without rows still gets a header.
    pub(super) fn finish(&mut self) {
        let count = self
            .columns
            .as_ref()
            .map_or(COLUMNS.len(), |_| FIXED_COLUMNS);
        self.add_header(COLUMNS.into_iter().take(count));
    }

    /// The bytes of the lines that are not taken yet.
    pub(super) const fn len(&self) -> usize {
        self.lines.len()
    }

    pub(super) fn take(&mut self) -> Bytes {
        std::mem::take(&mut self.lines).into()
    }

    fn add_rows(&mut self, rows: &[Row<'_>]) -> Result<u64, RowError> {
        if self.format == ExportFormat::JsonLines {
            for row in rows {
                self.add_json(row);
            }
            return Ok(rows.len() as u64);
        }
        self.add_header(rows.iter().take(1).flatten().map(|(name, _)| &**name));
        let mut names = rows.iter().flatten().map(|(name, _)| name);
        if let Some(name) = names.find(|name| !self.names.iter().any(|it| it == *name)) {
            return Err(RowError::UnknownColumn(name.to_string()));
        }
        for row in rows {
            let cell = |name: &String| row.iter().find(|(it, _)| it == name);
            let cells = self.names.iter().map(cell);
            let cells: Vec<_> = cells
                .map(|it| it.map_or_else(String::new, |(_, it)| it.to_csv()))
                .collect();
            self.add_csv(cells);
        }
        Ok(rows.len() as u64)
    }

    /// Only the first call with names has an effect, and only for CSV.
    fn add_header<'a>(&mut self, names: impl IntoIterator<Item = &'a str>) {
        if self.format == ExportFormat::Csv && self.names.is_empty() {
            self.names = names.into_iter().map(str::to_owned).collect();
            if !self.names.is_empty() {
                self.add_csv(self.names.iter().map(|it| csv_cell(it)).collect::<Vec<_>>());
            }
        }
    }

    /// Adds one line (RFC 4180 §2).
    fn add_csv(&mut self, cells: impl IntoIterator<Item = String>) {
        let mut writer = csv::WriterBuilder::new()
            .terminator(csv::Terminator::CRLF)
            .from_writer(&mut self.lines);
        // Writing one record into a Vec cannot fail. The writer flushes when it is dropped.
        let _ = writer.write_record(cells);
    }

    fn add_json(&mut self, row: &Row<'_>) {
        let fields = row.iter().map(|(name, cell)| match cell {
            Cell::Text(text) => format!("{}:{}", json!(name), json!(text)),
            Cell::Json(value) => format!("{}:{value}", json!(name)),
        });
        let line = format!("{{{}}}\n", fields.collect::<Vec<_>>().join(","));
        self.lines.extend(escape_json(&line).as_bytes());
    }
}

// === impl Cell ===

impl Cell<'_> {
    fn to_csv(&self) -> String {
        let text = match self {
            Self::Json(value) if value == "null" => return String::new(),
            Self::Json(value) => {
                serde_json::from_str(value).map_or(Cow::from(&**value), Cow::Owned)
            }
            Self::Text(text) => Cow::from(&**text),
        };
        // A negative number is no formula, and has to stay a number.
        let is_negative = text.starts_with('-')
            && text.ends_with(|it: char| it.is_ascii_digit())
            && text.parse::<f64>().is_ok();
        if is_negative {
            text.into_owned()
        } else {
            csv_cell(&text)
        }
    }
}

impl<'de: 'a, 'a> Deserialize<'de> for OrderedObject<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(OrderedObject(Vec::new()))
    }
}

impl<'de: 'a, 'a> Visitor<'de> for OrderedObject<'a> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut fields: A) -> Result<Self, A::Error> {
        while let Some((name, value)) = fields.next_entry::<String, &RawValue>()? {
            self.0.push((name.into(), Cell::Json(value.get().into())));
        }
        Ok(self)
    }
}
