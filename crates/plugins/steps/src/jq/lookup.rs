//! The function `lookup`, which reads a row of a table.

use std::cell::RefCell;

use jaq_core::ValR;
use jaq_json::Val;

use super::value::{Metered, error, type_name};
use crate::guard::{charge, charge_bytes};
use crate::json;
use crate::tables::Tables;

/// The fuel for a binary search in a table whose rows are not in the cache of the CPU.
const SEARCH_FUEL: usize = 100;

thread_local! {
    // The tables are thread-local, because jaq's functions have no argument through which to pass
    // them.
    static TABLES: RefCell<Option<Tables>> = const { RefCell::new(None) };
}

/// Lets the expressions that `work` runs read these tables.
pub(crate) fn using_tables<T>(tables: &Tables, work: impl FnOnce() -> T) -> T {
    TABLES.set(Some(tables.clone()));
    let result = work();
    TABLES.take();
    result
}

/// The row with this key, as an object; `null` if there is none. A number finds the key with the same digits.
pub(super) fn lookup(name: &Metered, key: &Metered) -> ValR<Metered> {
    let name = name.as_str()?;
    let table = TABLES.with_borrow(|tables| tables.as_ref()?.get(name).cloned());
    let table = table.ok_or_else(|| error(format_args!("there is no table {name:?}")))?;
    charge(SEARCH_FUEL);
    let row = match &key.0 {
        Val::Null => None,
        Val::TStr(text) => {
            charge_bytes(text.len());
            table.row(text)
        }
        Val::Num(_) => table.row(&json::to_vec(&key.0)),
        other => {
            let found = type_name(other);
            return Err(error(format_args!(
                "the key of `lookup` is {found}, not a string or a number"
            )));
        }
    };
    let Some(row) = row else {
        return Ok(Metered(Val::Null));
    };
    let row = json::read(&row).map_err(|_| {
        error(format_args!(
            "a row of the table {name:?} is not valid JSON"
        ))
    })?;
    Ok(Metered(match (table.columns(), row) {
        (Some(columns), Val::Arr(values)) => {
            charge(45 + 10 * columns.len());
            let names = columns.iter().cloned().map(Val::utf8_str);
            Val::obj(names.zip(values.iter().cloned()).collect())
        }
        (_, row) => row,
    }))
}
