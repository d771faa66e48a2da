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
    // jaq's functions have no argument through which to pass these.
    static HAS_COMPARED_NULL: Cell<bool> = const { Cell::new(false) };
    static HAS_COMPARED_VALUES: Cell<bool> = const { Cell::new(false) };
    static NULL_COMPARISON: Cell<bool> = const { Cell::new(false) };
}

/// The result of `condition`, and whether it is certain. It is not if each comparison lacks a value, and the result
/// depends on that. A device may never send one of several values, and its alarm still has to end.
pub(crate) fn with_certainty<E>(
    condition: impl Fn() -> Result<bool, E>,
) -> Result<(bool, bool), E> {
    HAS_COMPARED_NULL.set(false);
    HAS_COMPARED_VALUES.set(false);
    let holds = condition()?;
    if !HAS_COMPARED_NULL.get() || HAS_COMPARED_VALUES.get() {
        return Ok((holds, true));
    }
    NULL_COMPARISON.set(true);
    let otherwise = condition();
    NULL_COMPARISON.set(false);
    Ok((holds, otherwise.is_ok_and(|it| it == holds)))
}

/// `+` in an operand of a comparison. Unlike in jq, the sum is missing if a part of it is.
pub(super) fn sum(left: Metered, right: Metered) -> ValR<Metered> {
    if is_no_value(&left.0) || is_no_value(&right.0) {
        return Ok(Metered(Val::Null));
    }
    left + right
}

/// The result of `<`, `<=`, `>` or `>=` in an expression. Unlike in jq, it is false with a missing value, as in SQL,
/// and an error for two types.
pub(super) fn holds(left: &Val, right: &Val, test: fn(Ordering) -> bool) -> ValR<Metered> {
    if is_no_value(left) || is_no_value(right) {
        HAS_COMPARED_NULL.set(true);
        return Ok(NULL_COMPARISON.get().into());
    }
    if discriminant(left) != discriminant(right) {
        let (left, right) = (type_name(left), type_name(right));
        return Err(error(format_args!(
            "cannot order {left} and {right}; `tonumber` reads a number in a string"
        )));
    }
    HAS_COMPARED_VALUES.set(true);
    let holds = test(compare(left, right));
    let as_numbers = number_in(left).zip(number_in(right));
    if as_numbers.is_some_and(|(left, right)| test(left.total_cmp(&right)) != holds) {
        return Err(error(
            "these two strings have another order as numbers than as texts; write `tonumber`, and a number without quotes",
        ));
    }
    Ok(holds.into())
}

fn number_in(value: &Val) -> Option<f64> {
    let Val::TStr(text) = value else {
        return None;
    };
    // A longer text is an id, whose digits no float can tell apart.
    let text = str::from_utf8(text.get(..).filter(|it| it.len() <= 15)?).ok()?;
    text.parse().ok().filter(|it: &f64| it.is_finite())
}
