//! Reads the rows of a CSV file, as people and spreadsheets write it.

use std::collections::BTreeSet;

use bridge_core::InvalidStep;
use bytes::Bytes;
use csv::{Reader, ReaderBuilder, StringRecord, Trim};
use serde_json::Value;

use super::{TableBuilder, invalid, line_at};

/// The most columns of a CSV file. Each one takes memory, even if it is empty.
const MAX_COLUMNS: usize = 1_000;
/// The names of the columns are within so many lines. The lines before them are a title.
const MAX_HEADER_LINE: usize = 20;
/// The line with these names has at most so many bytes.
const MAX_HEADER_BYTES: usize = 256 * MAX_COLUMNS;
const USUAL_DELIMITERS: &[u8] = b",;\t|";

/// The line that names the columns.
#[derive(Clone, Copy)]
struct HeaderLine {
    /// Its first byte in the file.
    start: usize,
    delimiter: u8,
    columns: usize,
    key_column: usize,
}

/// Gives the rows to `builder`, and returns the names of the columns.
pub(super) fn read(
    text: &str,
    key: &str,
    delimiter: Option<u8>,
    builder: &mut TableBuilder,
) -> Result<Vec<Bytes>, InvalidStep> {
    let delimiters = delimiter
        .as_ref()
        .map_or(USUAL_DELIMITERS, std::slice::from_ref);
    let header = find_header(text, key, delimiters).ok_or_else(|| {
        let message = match text.trim() {
            "" => "the file is empty".to_owned(),
            _ => format!("no column has this name in the first {MAX_HEADER_LINE} lines of the file"),
        };
        let remedy = "a line before the rows has to name the columns; if they are not separated by a comma, a semicolon, a tab or `|`, set `delimiter`";
        InvalidStep::new(message, remedy).in_field("key")
    })?;
    check_quotes(text, header.start, header.delimiter)?;
    let mut reader = reader_of(
        text.get(header.start..).unwrap_or_default(),
        header.delimiter,
    );
    let mut next = |record: &mut StringRecord| {
        reader
            .read_record(record)
            .map_err(|error| invalid(error, ""))
    };
    let (mut columns, mut record) = (StringRecord::new(), StringRecord::new());
    next(&mut columns)?;
    let named = columns.iter().filter(|it| !it.is_empty());
    if named.clone().collect::<BTreeSet<_>>().len() < named.count() {
        return Err(invalid("two columns have the same name", "rename one"));
    }
    while next(&mut record)? {
        // A spreadsheet may export empty rows, and empty columns behind the last one.
        if record.iter().all(str::is_empty) {
            continue;
        }
        let key = record.get(header.key_column).map_or_default(plain);
        let has_more = record.iter().skip(columns.len()).any(|it| !it.is_empty());
        if record.len() < columns.len() || has_more {
            let line = line_of(text, header, &record);
            return Err(invalid(
                format_args!(
                    "line {line} does not have as many columns as the line with their names"
                ),
                "put a value into double quotes if it contains the delimiter",
            ));
        }
        if is_rounded(key) {
            let line = line_of(text, header, &record);
            return Err(invalid(
                format_args!(
                    "the lookup value in line {line} has an exponent, so a spreadsheet has probably rounded it"
                ),
                "format this column as text, enter its values again, and save the file",
            ));
        }
        builder.add(
            key,
            &Value::from_iter(record.iter().take(columns.len()).map(plain)).to_string(),
        )?;
    }
    Ok(columns.iter().map(|it| it.to_owned().into()).collect())
}

/// A value without the byte order mark of a file that was appended, and without the formula `="017"`, by which an
/// export keeps the zeros of a number.
fn plain(value: &str) -> &str {
    let value = value.trim_start_matches('\u{feff}');
    value.strip_circumfix("=\"", '"').unwrap_or(value)
}

fn reader_of(text: &str, delimiter: u8) -> Reader<&[u8]> {
    ReaderBuilder::new()
        .delimiter(delimiter)
        .has_headers(false)
        .flexible(true)
        .trim(Trim::All)
        .from_reader(text.as_bytes())
}

/// The line with the most names, of which one is `key` in upper or lower case. A title may have that word too. Of
/// equal lines, the first one counts.
fn find_header(text: &str, key: &str, delimiters: &[u8]) -> Option<HeaderLine> {
    let (mut start, mut best) = (0, None::<HeaderLine>);
    for line in text.split_inclusive('\n').take(MAX_HEADER_LINE) {
        let rest = text.get(start..text.floor_char_boundary(start + MAX_HEADER_BYTES))?;
        let candidates = delimiters.iter().filter_map(|&delimiter| {
            let names = reader_of(rest, delimiter).into_records().next()?.ok()?;
            let exact = names.iter().position(|it| it == key);
            let similar = || {
                names
                    .iter()
                    .position(|it| it.to_lowercase() == key.to_lowercase())
            };
            Some(HeaderLine {
                start,
                delimiter,
                columns: names.iter().filter(|it| !it.is_empty()).count(),
                key_column: exact.or_else(similar)?,
            })
        });
        best = best
            .into_iter()
            .chain(candidates)
            .rev()
            .max_by_key(|it| it.columns);
        start += line.len();
    }
    best
}

/// The number of the line in which `record` begins.
fn line_of(text: &str, header: HeaderLine, record: &StringRecord) -> usize {
    let offset = record
        .position()
        .and_then(|it| usize::try_from(it.byte()).ok());
    // The position may be within the end of the line before.
    let rest = text
        .get(header.start + offset.unwrap_or(0)..)
        .unwrap_or_default();
    line_at(
        text.as_bytes(),
        text.len() - rest.trim_start_matches(['\r', '\n']).len(),
    )
}

/// Whether a spreadsheet has written a long number like `1.23457E+11`.
fn is_rounded(key: &str) -> bool {
    key.split_once("E+").is_some_and(|(digits, exponent)| {
        digits.replace(',', ".").parse::<f64>().is_ok() && exponent.parse::<u8>().is_ok()
    })
}

/// Refuses what the CSV reader would accept in silence: a quote that is not closed takes the next rows into its
/// value (RFC 4180 §2). Also limits the number of columns.
fn check_quotes(text: &str, start: usize, delimiter: u8) -> Result<(), InvalidStep> {
    let ends_field = |byte: u8| [delimiter, b'\r', b'\n'].contains(&byte);
    let refuse = |at, what: &str, remedy| {
        let line = line_at(text.as_bytes(), at);
        Err(invalid(format_args!("line {line} has {what}"), remedy))
    };
    let mut bytes = text.bytes().enumerate().skip(start).peekable();
    let (mut begins_field, mut columns) = (true, 1);
    while let Some((at, byte)) = bytes.next() {
        if byte == b' ' && begins_field && delimiter != b' ' {
            while bytes.next_if(|(_, it)| *it == b' ').is_some() {}
            if bytes.peek().is_some_and(|(_, it)| *it == b'"') {
                return refuse(at, "a space before a value in quotes", "remove the space");
            }
        }
        if byte == b'"' && begins_field {
            let is_closed = loop {
                if !bytes.any(|(_, it)| it == b'"') {
                    break false;
                }
                if bytes.next_if(|(_, it)| *it == b'"').is_none() {
                    break bytes.peek().is_none_or(|(_, it)| ends_field(*it));
                }
            };
            if !is_closed {
                let remedy = "end the value with a quote, and double each quote within it";
                return refuse(at, "a quote that is not closed", remedy);
            }
        }
        begins_field = ends_field(byte);
        if begins_field {
            columns = if byte == delimiter { columns + 1 } else { 1 };
        }
        if columns > MAX_COLUMNS {
            return refuse(at, &format!("more than {MAX_COLUMNS} columns"), "");
        }
    }
    Ok(())
}
