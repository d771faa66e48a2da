//! A message as a row: the names of its table and its columns, and its values as parameters.

use std::borrow::Cow;
use std::error::Error;

use bridge_core::{MessageId, Outgoing, TemplateValue, Timestamp};
use bridge_transport_kit::headers;
use bytes::BytesMut;
use tokio_postgres::types::{IsNull, ToSql, Type, to_sql_checked};

use crate::binding::{
    COLUMN_PREFIX, Upsert, has_message_id, id_column, quoted, quoted_table, upsert,
};
use crate::cell::{ColumnType, UnfitValue};

/// What all rows of one statement have in common.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct RowLayout {
    /// The name of the table, as the binding gives it.
    pub(crate) table: String,
    pub(crate) columns: Vec<String>,
    pub(crate) id_column: Option<String>,
    /// Whether the `id_column` has `{id}`.
    pub(crate) has_message_id: bool,
    pub(crate) upsert: Option<Upsert>,
}

/// The bytes of a `text` or of a `bytea`. The database checks the encoding of a text.
#[derive(Debug)]
pub(crate) struct SqlBytes<'a>(Cow<'a, [u8]>);

/// The value of each row in one column; `None` is NULL.
pub(crate) type ColumnValues<'a> = Vec<Option<SqlBytes<'a>>>;

impl RowLayout {
    pub(crate) fn of(outgoing: &Outgoing) -> Self {
        Self {
            table: outgoing.message.topic.to_string(),
            columns: cells(outgoing).map(|(name, _)| name.to_owned()).collect(),
            id_column: id_column(&outgoing.settings).map(str::to_owned),
            has_message_id: has_message_id(&outgoing.settings),
            upsert: upsert(&outgoing.settings).cloned(),
        }
    }

    /// Whether two messages have the same table and columns. A reload may change them.
    pub(crate) fn is_shared(first: &Outgoing, second: &Outgoing) -> bool {
        first.message.topic == second.message.topic && first.settings == second.settings
    }
}

impl ToSql for SqlBytes<'_> {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, Box<dyn Error + Sync + Send>> {
        out.extend_from_slice(&self.0);
        Ok(IsNull::No)
    }

    fn accepts(kind: &Type) -> bool {
        [Type::TEXT, Type::BYTEA].contains(kind)
    }

    to_sql_checked!();
}

/// The values of `rows`, column by column. `arrays` has the type of each column's parameter.
///
/// # Errors
/// The first value that does not fit its column, with the name of that column.
pub(crate) fn by_column<'a>(
    rows: &[&'a Outgoing],
    arrays: &[Type],
    types: &[ColumnType],
) -> Result<Vec<ColumnValues<'a>>, (&'a str, UnfitValue)> {
    let empty = |_| Vec::with_capacity(rows.len());
    let mut columns: Vec<_> = arrays.iter().map(empty).collect();
    for row in rows {
        let types = arrays.iter().zip(types);
        for ((column, (array, kind)), (name, value)) in
            columns.iter_mut().zip(types).zip(cells(row))
        {
            let bytes = match value {
                TemplateValue::Missing => None,
                // A header with bytes that are not text arrives in base64.
                TemplateValue::Text(text) if *array == Type::BYTEA_ARRAY => {
                    Some(headers::to_bytes(text))
                }
                value => convert(value.as_bytes(), *kind).map_err(|why| (name, why))?,
            };
            column.push(bytes.map(SqlBytes));
        }
    }
    Ok(columns)
}

fn convert(bytes: &[u8], kind: ColumnType) -> Result<Option<Cow<'_, [u8]>>, UnfitValue> {
    if kind.takes_any_text() {
        return Ok(Some(bytes.into()));
    }
    // The database refuses other bytes.
    let Ok(text) = str::from_utf8(bytes) else {
        return Ok(Some(bytes.into()));
    };
    Ok(kind.cell(text)?.map(|cell| match cell {
        Cow::Borrowed(text) => text.as_bytes().into(),
        Cow::Owned(text) => text.into_bytes().into(),
    }))
}

/// A statement that creates a table for a test message. The values of such a message show which
/// columns are ids and times. The type of a JSON value is not known.
pub(crate) fn create_table(test: &Outgoing) -> Option<String> {
    let id = MessageId::from_bytes([0; 16]).to_string();
    let time = Timestamp::default().to_string();
    let column = |(name, value): (&str, &TemplateValue)| {
        let is_newest = upsert(&test.settings).is_some_and(|it| it.newest == name);
        let kind = match value {
            _ if is_newest => "timestamptz",
            TemplateValue::Text(value) if *value == id => "uuid",
            TemplateValue::Text(value) if value.get(..19) == time.get(..19) => "timestamptz",
            _ => "text",
        };
        let is_id = id_column(&test.settings) == Some(name);
        let key = if is_id { " PRIMARY KEY" } else { "" };
        // An upsert has to refuse a reading that lacks a field, or that would erase the latest value.
        let required = upsert(&test.settings).map_or("", |_| " NOT NULL");
        format!("{} {kind}{required}{key}", quoted(name))
    };
    let key =
        upsert(&test.settings).map(|it| it.key.iter().map(|name| quoted(name)).collect::<Vec<_>>());
    let key = key.map(|names| format!("PRIMARY KEY ({})", names.join(", ")));
    let columns: Vec<_> = cells(test).map(column).chain(key).collect();
    let table = quoted_table(test.message.topic.as_str())?;
    let hint = " -- Remove NOT NULL from each column that a message may leave empty.";
    let hint = upsert(&test.settings).map_or("", |_| hint);
    Some(format!(
        "CREATE TABLE {table} ({});{hint}",
        columns.join(", ")
    ))
}

fn cells(outgoing: &Outgoing) -> impl Iterator<Item = (&str, &TemplateValue)> {
    let parameters = outgoing.parameters.iter();
    parameters.filter_map(|(name, value)| Some((name.strip_prefix(COLUMN_PREFIX)?, value)))
}
