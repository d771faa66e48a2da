//! The fields of a binding, and the rules between them.

use bridge_config::Cursor;
use bridge_config::types::{Pairs, at_least_one, one_or_list};
use bridge_core::{Envelope, PluginSettings, Template, Topic};
use bridge_transport_kit::TemplateText;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The fields of a binding that inserts rows into PostgreSQL.
#[derive(Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
pub(crate) struct PostgresBinding {
    /// A template for the table, for example `readings` or `plant.readings`; capital letters count.
    table: String,
    /// The columns, each with a template for its value; a missing header or JSON value is NULL.
    #[schemars(transform = at_least_one("column"))]
    columns: Pairs<TemplateText>,
    /// The column that identifies a message; with a unique index on it, a repeated send adds no row.
    /// The default is the column with `{id}`.
    #[schemars(length(min = 1))]
    id_column: Option<String>,
    /// Keeps one row for each key, with its newest reading, in place of one row for each message.
    #[serde(skip_serializing)]
    upsert: Option<Upsert>,
}

/// Which row a message replaces, and when.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Deserialize, JsonSchema)]
pub(crate) struct Upsert {
    /// The columns of the primary key, or of a unique index.
    #[schemars(transform = at_least_one("column"), transform = one_or_list)]
    pub(crate) key: Vec<String>,
    /// The column with the time of the reading; a message does not replace a row with a later time.
    pub(crate) newest: String,
}

pub(crate) fn upsert(settings: &PluginSettings) -> Option<&Upsert> {
    settings.get::<PostgresBinding>()?.upsert.as_ref()
}

/// The parameter of the column `upsert.newest`. A column of the key names a row, and decides no order.
pub(crate) fn ordering_parameter(settings: &PluginSettings) -> Option<String> {
    let Upsert { key, newest } = upsert(settings)?;
    (!key.contains(newest)).then(|| format!("{COLUMN_PREFIX}{newest}"))
}

/// The column that identifies a message, if the binding with these `settings` has one.
pub(crate) fn id_column(settings: &PluginSettings) -> Option<&str> {
    let binding = settings
        .get::<PostgresBinding>()
        .filter(|it| it.upsert.is_none())?;
    let with_id = binding
        .columns
        .0
        .iter()
        .find(|(_, it)| it.as_str() == "{id}");
    Some(
        binding
            .id_column
            .as_ref()
            .or(with_id.map(|(name, _)| name))?,
    )
}

/// Whether the column that identifies a message has `{id}`.
pub(crate) fn has_message_id(settings: &PluginSettings) -> bool {
    let mut columns = settings
        .get::<PostgresBinding>()
        .into_iter()
        .flat_map(|it| &it.columns.0);
    columns.any(|(name, value)| id_column(settings) == Some(name) && value.as_str() == "{id}")
}

pub(crate) fn remove_headers(section: &Cursor<'_>, envelope: &mut Envelope) {
    for field in ["headers", "forward_headers", "id_header"] {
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
    if let Some(Upsert { key, newest }) =
        upsert(&envelope.settings).filter(|_| section.at("columns").is_valid())
    {
        section.no_effect("id_column", "`upsert` has the key");
        let named = key
            .iter()
            .map(|name| ("key", name))
            .chain([("newest", newest)]);
        for (field, name) in named.filter(|(_, name)| !columns(envelope).any(|(it, _)| it == *name))
        {
            section.at("upsert").key(field).error(
                format_args!("`columns` does not have the column `{name}`"),
                "add it there",
            );
        }
    }
    if let Some(id) = id_column(&envelope.settings)
        && section.at("columns").is_valid()
    {
        let remedy = "name a column whose value differs for each message, such as one with `{id}`";
        match columns(envelope).find(|(name, _)| *name == id) {
            None => section
                .key("id_column")
                .error("`columns` does not have this column", remedy),
            Some((_, value)) if value.is_fixed() => section.key("id_column").error(
                "this column has the same value for all messages, so only the first would get a row",
                remedy,
            ),
            Some((_, value)) if !value.reads_message() => section.key("id_column").error(
                "this column has the same value for all messages of a topic, so only the first would get a row",
                "to keep the newest one, write `upsert: { key: …, newest: … }` in its place",
            ),
            Some(_) => {}
        }
    }
}

fn columns(envelope: &Envelope) -> impl Iterator<Item = (&str, &Template)> {
    let parameters = envelope.parameters.iter();
    parameters.filter_map(|(name, value)| Some((name.strip_prefix(COLUMN_PREFIX)?, value)))
}

/// A message has one parameter for each column.
pub(crate) const COLUMN_PREFIX: &str = "columns.";

pub(crate) const NAME_RULE: &str = "a name in PostgreSQL has 1 to 63 bytes";

/// The database would cut a longer name without an error, so that two names became one.
pub(crate) fn is_name(name: &str) -> bool {
    (1..=63).contains(&name.len()) && !name.contains('\0')
}

/// A name as an identifier of SQL. No character of it has a meaning there.
pub(crate) fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// `table` or `schema.table` in SQL; `None` if no table can have this name.
pub(crate) fn quoted_table(name: &str) -> Option<String> {
    let parts = name.splitn(2, '.');
    let parts = parts.map(|part| is_name(part).then(|| quoted(part)));
    Some(parts.collect::<Option<Vec<_>>>()?.join("."))
}
