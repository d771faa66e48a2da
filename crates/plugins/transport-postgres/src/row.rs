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
pub(crate) fn by_column<'a>(
    rows: &[&'a Outgoing],
    arrays: &[Type],
) -> Vec<Vec<Option<SqlBytes<'a>>>> {
    let empty = |_| Vec::with_capacity(rows.len());
    let mut columns: Vec<_> = arrays.iter().map(empty).collect();
    for row in rows {
        for ((column, array), (_, value)) in columns.iter_mut().zip(arrays).zip(cells(row)) {
            column.push(match value {
                TemplateValue::Missing => None,
                // A header with bytes that are not text arrives in base64.
                TemplateValue::Text(text) if *array == Type::BYTEA_ARRAY => {
                    Some(SqlBytes(headers::to_bytes(text)))
                }
                value => Some(SqlBytes(value.as_bytes().into())),
            });
        }
    }
    columns
}

/// The first of these `columns` in which a row has a time without a zone. The database would read it in the
/// zone of its own settings.
pub(crate) fn local_time<'a>(rows: &[&'a Outgoing], columns: &[String]) -> Option<&'a str> {
    let is_local = |time: &[u8]| {
        let clock = time
            .get(10..)
            .filter(|_| time.first().is_some_and(u8::is_ascii_digit));
        clock.is_some_and(|clock| {
            clock
                .iter()
                .all(|byte| byte.is_ascii_digit() || b"Tt :.,".contains(byte))
        })
    };
    let mut all = rows
        .iter()
        .filter(|_| !columns.is_empty())
        .flat_map(|row| cells(row));
    let found =
        all.find(|(name, value)| is_local(value.as_bytes()) && columns.iter().any(|it| it == name));
    found.map(|(name, _)| name)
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
