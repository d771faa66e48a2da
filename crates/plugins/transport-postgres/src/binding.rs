//! The fields of a binding, and the rules between them.

use bridge_config::Cursor;
use bridge_config::types::{Pairs, at_least_one};
use bridge_core::{Envelope, Template, Topic};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::row::{COLUMN_PREFIX, ID_COLUMN, NAME_RULE, is_name, quoted_table};

/// The fields of a binding that inserts rows into PostgreSQL.
#[derive(Debug, Deserialize, Serialize, JsonSchema)]
pub(crate) struct PostgresBinding {
    /// A template for the table, for example `readings` or `plant.readings`; capital letters count.
    table: String,
    /// The columns, each with a template for its value; a missing header or JSON value is NULL.
    #[schemars(transform = at_least_one("column"))]
    columns: Pairs<String>,
    /// The column that identifies a message; with a unique index on it, a repeated send adds no row.
    /// The default is the column with `{id}`.
    #[schemars(length(min = 1))]
    id_column: Option<String>,
}

pub(crate) fn add_id_column(envelope: &mut Envelope) {
    let found = columns(envelope).find(|(_, value)| value.as_str() == "{id}");
    if let (None, Some((name, _))) = (envelope.parameter(ID_COLUMN), found) {
        let name = Template::literal(name);
        envelope.parameters.push((ID_COLUMN.to_owned(), name));
    }
}

pub(crate) fn remove_headers(section: &Cursor<'_>, envelope: &mut Envelope) {
    for field in ["headers", "id_header"] {
        if section.has(field) {
            section.key(field).warn(
                format_args!("`{field}` has no effect: a row has only its `columns`"),
                "add a column with this value",
            );
        }
    }
    envelope.headers.clear();
    envelope.id_header = None;
}

pub(crate) fn check(section: &Cursor<'_>, example: &Topic, envelope: &Envelope) {
    if quoted_table(example.as_str()).is_none() {
        section.key("table").error(
            format_args!("this is not the name of a table: {NAME_RULE}"),
            "write it like `readings`, or with its schema like `plant.readings`",
        );
    }
    for (name, _) in columns(envelope).filter(|(name, _)| !is_name(name)) {
        let message = format!("this is not the name of a column: {NAME_RULE}");
        section.at("columns").key(name).error(message, "");
    }
    if let Some(id) = envelope.parameter(ID_COLUMN)
        && section.at("columns").is_valid()
    {
        let remedy = "name a column whose value differs for each message, such as one with `{id}`";
        match columns(envelope).find(|(name, _)| Some(*name) == id.constant()) {
            None => section
                .key(ID_COLUMN)
                .error("`columns` does not have this column", remedy),
            Some((_, value)) if value.is_fixed() => section.key(ID_COLUMN).error(
                "this column has the same value for all messages, so only the first would get a row",
                remedy,
            ),
            Some(_) => {}
        }
    }
}

fn columns(envelope: &Envelope) -> impl Iterator<Item = (&str, &Template)> {
    let parameters = envelope.parameters.iter();
    parameters.filter_map(|(name, value)| Some((name.strip_prefix(COLUMN_PREFIX)?, value)))
}
