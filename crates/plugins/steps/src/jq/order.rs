//! The order of jq's values. Each comparison is charged fuel.
//!
//! Unlike the order of jaq, this one is total. `sort` may panic with any other.

use std::cmp::Ordering;

use jaq_json::{Map, Num, Val};
use jaq_std::ValT as _;

use crate::guard::{charge, charge_bytes};

/// From here on, an `f64` cannot hold each integer.
pub(crate) const MAX_EXACT: f64 = 9_007_199_254_740_992.0;

pub(super) fn compare(left: &Val, right: &Val) -> Ordering {
    charge(2);
    match (left, right) {
        (Val::Num(Num::Int(left)), Val::Num(Num::Int(right))) => left.cmp(right),
        (Val::Num(left), Val::Num(right)) => compare_numbers(left, right),
        (Val::TStr(left), Val::TStr(right)) => {
            charge_bytes(left.len().min(right.len()) / 8);
            left.cmp(right)
        }
        (Val::Arr(left), Val::Arr(right)) => compare_lists(left.iter(), right.iter()),
        (Val::Obj(left), Val::Obj(right)) if !left.is_empty() && !right.is_empty() => {
            let (left, right) = (sorted_fields(left), sorted_fields(right));
            compare_lists(left.iter().map(|f| f.0), right.iter().map(|f| f.0))
                .then_with(|| compare_lists(left.iter().map(|f| f.1), right.iter().map(|f| f.1)))
        }
        // These need no look into either value.
        _ => left.cmp(right),
    }
}

/// The names and values of an object, in the order of the names.
pub(crate) fn sorted_fields(fields: &Map) -> Vec<(&Val, &Val)> {
    charge(4 + fields.len());
    let mut sorted: Vec<_> = fields.iter().collect();
    sorted.sort_unstable_by(|left, right| compare(left.0, right.0));
    sorted
}

/// The fuel for computing with a number.
pub(crate) fn number_cost(number: &Num) -> usize {
    match number {
        Num::Int(_) | Num::Float(_) => 1,
        Num::BigInt(_) => 30,
        Num::Dec(digits) if is_slow_to_parse(digits) => 2000,
        Num::Dec(_) => 4,
    }
}

/// With more than 19 significant digits, the standard library may need 15 µs to find the nearest `f64`.
fn is_slow_to_parse(number: &str) -> bool {
    let significant = || {
        let digits = number.trim_start_matches(['-', '0', '.']).bytes();
        let digits = digits.take_while(|byte| !matches!(byte, b'e' | b'E'));
        digits.filter(u8::is_ascii_digit).count()
    };
    number.len() > 24 || (number.len() > 19 && significant() > 19)
}

fn compare_lists<'a>(
    left: impl ExactSizeIterator<Item = &'a Val>,
    right: impl ExactSizeIterator<Item = &'a Val>,
) -> Ordering {
    let by_length = left.len().cmp(&right.len());
    let mut orders = left.zip(right).map(|(left, right)| compare(left, right));
    orders.find(|order| order.is_ne()).unwrap_or(by_length)
}

fn compare_numbers(left: &Num, right: &Num) -> Ordering {
    charge(number_cost(left) + number_cost(right));
    let float = |number: &Num| Val::Num(number.clone()).as_f64().unwrap_or(f64::NAN);
    let (x, y) = (float(left), float(right));
    match x.partial_cmp(&y) {
        None => y.is_nan().cmp(&x.is_nan()),
        Some(Ordering::Equal) if x.is_finite() && x.abs() >= MAX_EXACT => {
            let exact = |number: &Num| match number {
                Num::Int(_) | Num::BigInt(_) => Some(number.clone()),
                Num::Float(_) | Num::Dec(_) => {
                    charge(3000);
                    Num::from_str_radix(&format!("{x:.0}"), 10)
                }
            };
            exact(left).cmp(&exact(right))
        }
        Some(order) => order,
    }
}
