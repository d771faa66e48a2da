//! jq expressions. jaq runs them on a value type that charges fuel for each operation.

mod builtins;
mod comparison;
mod conditions;
mod lookup;
mod order;
mod paths;
mod program;
mod regex;
mod rewrite;
mod table_use;
mod time;
mod value;

pub(crate) use self::comparison::with_certainty;
pub(crate) use self::lookup::using_tables;
pub(crate) use self::order::{MAX_EXACT, number_cost, sorted_fields};
pub(crate) use self::program::{Program, table_columns, table_names};
pub(crate) use self::value::type_name;
