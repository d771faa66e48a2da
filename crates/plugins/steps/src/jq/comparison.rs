//! The operators `<`, `<=`, `>` and `>=` of an expression.

use std::cell::Cell;
use std::cmp::Ordering;
use std::mem::discriminant;

use jaq_core::ValR;
use jaq_json::Val;

use super::order::compare;
use super::value::{Metered, error, type_name};
use crate::json::is_no_value;

thread_local! {
    // jaq's functions have no argument through which to report this.
    static HAS_ORDERED_NULL: Cell<bool> = const { Cell::new(false) };
}

/// The result of `work`, and whether one of its comparisons was false only because a value was missing.
pub(crate) fn noting_missing_values<T>(work: impl FnOnce() -> T) -> (T, bool) {
    HAS_ORDERED_NULL.set(false);
    (work(), HAS_ORDERED_NULL.get())
}

/// The result of `<`, `<=`, `>` or `>=` in an expression. Unlike in jq, it is false with a missing value, as in SQL,
/// and an error for two types.
pub(super) fn holds(left: &Val, right: &Val, test: fn(Ordering) -> bool) -> ValR<Metered> {
    if is_no_value(left) || is_no_value(right) {
        HAS_ORDERED_NULL.set(true);
        return Ok(false.into());
    }
    if discriminant(left) != discriminant(right) {
        let (left, right) = (type_name(left), type_name(right));
        return Err(error(format_args!(
            "cannot order {left} and {right}; `tonumber` reads a number in a string"
        )));
    }
    Ok(test(compare(left, right)).into())
}
