//! Compares a table with the rows of a binding, and makes the statement that inserts them.

use bridge_core::Refusal;
use tokio_postgres::types::Type;
use tokio_postgres::{Error, Row};

use crate::binding::quoted;
use crate::cell::ColumnType;
use crate::row::RowLayout;

/// The columns of the table `$1`, as [`TableColumn`]s. `$2` is the name of the column with the id.
pub(crate) const COLUMNS: &str = "\
    SELECT attname::text, \
        (WITH RECURSIVE chain AS ( \
            SELECT oid, typbasetype, typcategory, typelem, '' AS brackets FROM pg_type WHERE oid = atttypid \
            UNION ALL SELECT base.oid, base.typbasetype, base.typcategory, base.typelem, \
                             CASE chain.typbasetype WHEN 0 THEN '[]' ELSE brackets END \
            FROM pg_type base, chain WHERE base.oid = CASE \
                WHEN chain.typbasetype <> 0 THEN chain.typbasetype WHEN chain.typcategory = 'A' THEN chain.typelem END) \
         SELECT format_type(oid, -1) || brackets FROM chain WHERE typbasetype = 0 AND typcategory <> 'A'), \
        attgenerated <> '' OR attidentity = 'a', \
        attnotnull AND NOT atthasdef AND attidentity = '' \
            AND (SELECT typdefault IS NULL FROM pg_type WHERE oid = atttypid) \
            AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = attrelid AND NOT tgisinternal), \
        coalesce(attnum = ANY (( \
            SELECT (indkey::int2[])[0:indnkeyatts - 1] FROM pg_index, pg_attribute id \
             WHERE indrelid = own.attrelid AND id.attrelid = indrelid AND id.attname = $2 \
               AND id.attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1]) \
               AND indisunique AND indimmediate AND indisvalid AND indpred IS NULL AND indexprs IS NULL \
             ORDER BY indnkeyatts, indexrelid LIMIT 1)::int2[]), false), \
        has_column_privilege(attrelid, attnum, 'INSERT'), \
        has_column_privilege(attrelid, attnum, 'SELECT'), \
        (SELECT name FROM pg_get_serial_sequence($1, attname) AS name \
          WHERE attidentity = '' AND NOT has_sequence_privilege(name, 'USAGE, UPDATE')), \
        quote_ident(current_user), \
        (SELECT relname::text FROM pg_index JOIN pg_class ON pg_class.oid = indexrelid \
          WHERE indrelid = attrelid AND indisunique AND indnkeyatts = 1 AND indkey[0] = attnum \
            AND pg_get_serial_sequence($1, attname) IS NOT NULL ORDER BY indexrelid LIMIT 1), \
        has_column_privilege(attrelid, attnum, 'UPDATE') \
      FROM pg_attribute own WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped \
     ORDER BY attnum";

const TIME: &str = "timestamp with time zone";

/// What the catalog says about a column, for the user of the session.
#[derive(Debug)]
pub(crate) struct TableColumn {
    name: String,
    /// The type without its length and its domain. A cast to `varchar(5)` would cut a longer text in
    /// silence; the assignment to the column refuses it.
    base_type: String,
    is_generated: bool,
    /// It needs a value, and neither a default nor a trigger can give one.
    is_required: bool,
    /// It is a part of the smallest unique index that has the column with the id.
    is_in_key: bool,
    may_insert: bool,
    may_select: bool,
    may_update: bool,
    /// The sequence of a `serial` column, if the user may not use it.
    forbidden_sequence: Option<String>,
    user: String,
    /// The unique index of this column alone, if the column has a sequence.
    sequence_index: Option<String>,
}

/// The statement for any number of rows. It has one parameter for each column: an array of its values. It
/// returns the positions of the rows that it has skipped, from 1.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct InsertStatement {
    pub(crate) sql: String,
    pub(crate) arrays: Vec<Type>,
    /// The type of each column.
    pub(crate) types: Vec<ColumnType>,
    /// Whether a row is skipped if the table has its id.
    pub(crate) skips_repeats: bool,
    /// The unique indexes whose values come from a sequence, and not from the message.
    pub(crate) sequence_indexes: Vec<String>,
}

impl TableColumn {
    pub(crate) fn of(row: &Row) -> Result<Self, Error> {
        Ok(Self {
            name: row.try_get(0)?,
            base_type: row.try_get(1)?,
            is_generated: row.try_get(2)?,
            is_required: row.try_get(3)?,
            is_in_key: row.try_get(4)?,
            may_insert: row.try_get(5)?,
            may_select: row.try_get(6)?,
            forbidden_sequence: row.try_get(7)?,
            user: row.try_get(8)?,
            sequence_index: row.try_get(9)?,
            may_update: row.try_get(10)?,
        })
    }
}

impl InsertStatement {
    /// The statement for `table`, which is quoted and has `columns`; or why it takes none of these rows.
    pub(crate) fn new(
        layout: &RowLayout,
        table: &str,
        columns: &[TableColumn],
    ) -> Result<Self, (Refusal, String)> {
        let written = compare(layout, table, columns)?;
        check_rights(layout, table, columns)?;
        let array = |column: &&TableColumn| match column.base_type.as_str() {
            "bytea" => Type::BYTEA_ARRAY,
            _ => Type::TEXT_ARRAY,
        };
        // Without a target, `ON CONFLICT` would also skip a new message that breaks another unique index.
        let key: Vec<_> = match &layout.upsert {
            Some(upsert) => upsert.key.iter().collect(),
            None => columns
                .iter()
                .filter(|it| it.is_in_key)
                .map(|it| &it.name)
                .collect(),
        };
        let others = columns
            .iter()
            .filter(|it| !layout.columns.contains(&it.name));
        // A default such as `now()` gives a repeated row another key.
        let key_has_default = others.clone().any(|column| column.is_in_key);
        Ok(Self {
            sql: insert_sql(layout, table, &written, &key),
            arrays: written.iter().map(array).collect(),
            types: written
                .iter()
                .map(|it| ColumnType::of(&it.base_type))
                .collect(),
            skips_repeats: !key.is_empty() && !key_has_default,
            sequence_indexes: others.filter_map(|it| it.sequence_index.clone()).collect(),
        })
    }
}

/// The statement that inserts the `written` columns. In it, the value for column 1 has the name `c1`.
fn insert_sql(
    layout: &RowLayout,
    table: &str,
    written: &[&TableColumn],
    key: &[&String],
) -> String {
    let join = |parts: &mut dyn Iterator<Item = String>| parts.collect::<Vec<_>>().join(", ");
    let alias = |name: &String| {
        Some(format!(
            "c{}",
            layout.columns.iter().position(|it| it == name)? + 1
        ))
    };
    let typed = |(column, number): (&&TableColumn, usize)| match column.base_type.as_str() {
        // JSON has one type of number, and devices write 21 as `21.0` or `2.1e1`.
        kind @ ("smallint" | "integer" | "bigint") => format!(
            "CASE WHEN c{number} !~ '[0-9][.eE]' THEN c{number}::{kind} \
                WHEN c{number}::numeric % 1 = 0 THEN c{number}::numeric::{kind} ELSE c{number}::{kind} END AS c{number}"
        ),
        kind => format!("c{number}::{kind} AS c{number}"),
    };
    let names = list(written.iter().copied());
    let aliases = join(&mut (1..=written.len()).map(|number| format!("c{number}")));
    let batch = format!(
        "(SELECT {}, n FROM unnest({}) WITH ORDINALITY AS batch ({aliases}, n)) AS batch",
        join(&mut written.iter().zip(1..).map(typed)),
        join(&mut (1..=written.len()).map(|number| format!("${number}"))),
    );
    let insert = format!("INSERT INTO {table} AS stored ({names}) SELECT {aliases} FROM");
    let key_names = join(&mut key.iter().map(|name| quoted(name)));
    let key_values = match key
        .iter()
        .map(|name| alias(name))
        .collect::<Option<Vec<_>>>()
    {
        _ if key.is_empty() => return format!("{insert} {batch}"),
        // A row with the id that the bridge has given is this very message, so it is delivered.
        Some(values) if !layout.has_message_id => values.join(", "),
        _ => return format!("{insert} {batch} ON CONFLICT ({key_names}) DO NOTHING"),
    };
    let (order, action) = layout.upsert.as_ref().map_or(("n".to_owned(), "NOTHING".to_owned()), |upsert| {
        let others = layout.columns.iter().filter(|name| !key.contains(name) || **name == upsert.newest);
        let values = join(&mut others.map(|name| format!("{0} = excluded.{0}", quoted(name))));
        let time = quoted(&upsert.newest);
        let mut is_newer = format!("stored.{time} IS NULL OR stored.{time} <= excluded.{time}");
        if written.iter().any(|it| it.name == upsert.newest && it.base_type == TIME) {
            // One reading from a wrong clock must not block its key.
            let ahead = bridge_core::EventTime::MAX_AHEAD.as_secs();
            is_newer = format!("{is_newer} OR now() + interval '{ahead} s' BETWEEN excluded.{time} AND stored.{time}");
        }
        (format!("{} DESC NULLS LAST, n DESC", alias(&upsert.newest).unwrap_or_default()), format!("UPDATE SET {values} WHERE {is_newer}"))
    });
    let stored_key = join(&mut key.iter().map(|name| format!("stored.{}", quoted(name))));
    let own_key = key_values.replace('c', "ranked.c");
    // One statement cannot write a row twice. A key with NULL equals no other key. A trigger may change a key or
    // write elsewhere, so a row that is not returned counts as skipped only if the table had its key before.
    format!(
        "WITH ranked AS (SELECT *, ({key_values}) IS NOT NULL AS has_key, \
                row_number() OVER (PARTITION BY {key_values} ORDER BY {order}) AS place FROM {batch}), \
            written AS ({insert} ranked WHERE place = 1 OR NOT has_key ORDER BY n \
                ON CONFLICT ({key_names}) DO {action} RETURNING {key_names}) \
         SELECT n FROM ranked WHERE has_key AND (SELECT count(*) FROM written) < (SELECT count(*) FROM ranked) \
            AND (place > 1 OR ((({key_values}) IN (SELECT * FROM written)) IS NOT TRUE \
                AND (SELECT true FROM {table} AS stored WHERE ({stored_key}) = ({own_key}) LIMIT 1))) ORDER BY n"
    )
}

/// The columns of the table that the binding writes, in the order of the binding.
fn compare<'a>(
    layout: &RowLayout,
    table: &str,
    columns: &'a [TableColumn],
) -> Result<Vec<&'a TableColumn>, (Refusal, String)> {
    let unfit = |detail| Err((Refusal::NotFound, detail));
    if columns.is_empty() {
        return unfit(format!(
            "the table {table} does not exist; `mqtt-bridge check --connect` prints a CREATE TABLE"
        ));
    }
    let (mut written, mut missing) = (Vec::new(), Vec::new());
    for name in &layout.columns {
        match columns.iter().find(|column| column.name == *name) {
            Some(column) => written.push(column),
            None => missing.push(quoted(name)),
        }
    }
    if !missing.is_empty() {
        let (missing, all) = (missing.join(", "), list(columns.iter()));
        return unfit(format!(
            "the table {table} has no column {missing}; it has {all}"
        ));
    }
    let is_newest = |it: &&&TableColumn| {
        layout
            .upsert
            .as_ref()
            .is_some_and(|upsert| upsert.newest == it.name)
    };
    if let Some(text) = written
        .iter()
        .find(is_newest)
        .filter(|it| ["text", "character varying", "bpchar"].contains(&it.base_type.as_str()))
    {
        return unfit(format!(
            "the column {} of {table} is a text, in which 999 is newer than 1000; make it a `timestamptz` or a number",
            quoted(&text.name)
        ));
    }
    let generated = list(written.iter().copied().filter(|it| it.is_generated));
    if !generated.is_empty() {
        return unfit(format!(
            "the table {table} generates {generated} itself; remove this from `columns`"
        ));
    }
    let others = columns
        .iter()
        .filter(|it| !layout.columns.contains(&it.name));
    let required = list(others.filter(|column| column.is_required));
    if !required.is_empty() {
        return unfit(format!(
            "the table {table} needs a value for {required}; add this to `columns`, or give it a default"
        ));
    }
    Ok(written)
}

fn check_rights(
    layout: &RowLayout,
    table: &str,
    columns: &[TableColumn],
) -> Result<(), (Refusal, String)> {
    let is_written = |column: &&TableColumn| layout.columns.contains(&column.name);
    let mut grants = Vec::new();
    if columns.iter().filter(is_written).any(|it| !it.may_insert) {
        grants.push(format!("INSERT ON {table}"));
    }
    // ON CONFLICT reads the columns of its index.
    let unreadable = list(columns.iter().filter(|it| it.is_in_key && !it.may_select));
    if !unreadable.is_empty() {
        grants.push(format!("SELECT ({unreadable}) ON {table}"));
    }
    // An upsert reads all that it writes, and updates all of it but the key.
    if let Some(upsert) = &layout.upsert {
        let is_allowed =
            |it: &TableColumn| it.may_select && (it.may_update || upsert.key.contains(&it.name));
        if !columns.iter().filter(is_written).all(is_allowed) {
            grants.push(format!("SELECT, UPDATE ON {table}"));
        }
    }
    let others = columns.iter().filter(|column| !is_written(column));
    let sequences = others.filter_map(|column| column.forbidden_sequence.as_ref());
    grants.extend(sequences.map(|name| format!("USAGE ON SEQUENCE {name}")));
    let Some(TableColumn { user, .. }) = columns.first().filter(|_| !grants.is_empty()) else {
        return Ok(());
    };
    let grants = grants.iter().map(|it| format!("GRANT {it} TO {user};"));
    let grants = grants.collect::<Vec<_>>().join(" ");
    let detail = format!("the user {user} lacks a right: {grants}");
    Err((Refusal::Forbidden, detail))
}

fn list<'a>(columns: impl Iterator<Item = &'a TableColumn>) -> String {
    let names: Vec<_> = columns.map(|column| quoted(&column.name)).collect();
    names.join(", ")
}
