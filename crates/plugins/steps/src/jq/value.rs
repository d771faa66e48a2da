//! The value that jaq computes with: its own [`Val`], with operators that charge fuel before they
//! run.
//!
//! jaq reaches a value only through these traits. So each built-in that is written in jq, and each
//! generic one, is bounded by what is charged here. No value is deeper than [`MAX_DEPTH`], because
//! dropping a value is recursive. The names in an object are always strings.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::{fmt, ops};

use bytes::Bytes;
use jaq_core::box_iter::{BoxIter, box_once};
use jaq_core::data::HasLut;
use jaq_core::ops::Math;
use jaq_core::path::Opt;
use jaq_core::val::Range;
use jaq_core::{DataT, Error, Lut, ValR, ValT, ValX};
use jaq_json::{Num, Rc, Val};

use super::order::{MAX_EXACT, compare, number_cost};
use crate::failure::{Failure, MAX_DEPTH, MAX_DIGITS};
use crate::guard::{charge, charge_bytes, charge_item, charge_nested, stop};
use crate::json;

/// A value inside of [`guard::run`](crate::guard::run).
#[derive(Debug)]
pub(super) struct Metered(pub(super) Val);

/// Tells jaq to use [`Metered`] and [`MeteredTerms`].
pub(super) struct MeteredJq;

/// The terms of a compiled expression.
#[derive(Clone)]
pub(super) struct MeteredTerms<'a>(pub(super) &'a Lut<MeteredJq>);

impl DataT for MeteredJq {
    type V<'a> = Metered;
    type Data<'a> = MeteredTerms<'a>;
}

impl<'a> HasLut<'a, MeteredJq> for MeteredTerms<'a> {
    /// jaq calls this for each term that it evaluates. It does not promise that, so its version is pinned.
    fn lut(&self) -> &'a Lut<MeteredJq> {
        charge_nested(10);
        self.0
    }
}

/// The type of a value, for an error.
pub(crate) fn type_name(value: &Val) -> &'static str {
    match value {
        Val::Null => "null",
        Val::Bool(_) => "a boolean",
        Val::Num(_) => "a number",
        Val::TStr(_) | Val::BStr(_) => "a string",
        Val::Arr(_) => "an array",
        Val::Obj(_) => "an object",
    }
}

/// An error that `try` can catch.
pub(super) fn error(message: impl fmt::Display) -> Error<Metered> {
    charge(30);
    Error::str(message)
}

// === impl Metered ===

impl Metered {
    pub(super) fn text(text: &str) -> Self {
        text.to_owned().into()
    }

    /// The string. Charges the fuel for reading it once.
    pub(super) fn as_str(&self) -> ValR<&str, Self> {
        str::from_utf8(jaq_std::ValT::try_as_bytes(self)?).map_err(error)
    }

    pub(super) fn as_float(&self) -> ValR<f64, Self> {
        jaq_std::ValT::as_f64(self).ok_or_else(|| Error::typ(self.clone(), "number"))
    }

    /// A computed number. A whole one is an integer, as in jq: `4 / 2` is `2`, not `2.0`.
    #[expect(
        clippy::cast_possible_truncation,
        reason = "only a small whole number is converted"
    )]
    fn number(number: Num) -> Self {
        Self(Val::Num(match number {
            Num::Float(float) if float.fract() == 0.0 && float.abs() < MAX_EXACT => {
                Num::from_integral(float as i64)
            }
            // A digit has about 10/3 bits.
            Num::BigInt(big) if big.bits() > MAX_DIGITS as u64 * 10 / 3 => {
                stop(Failure::TooManyDigits)
            }
            number => number,
        }))
    }

    /// The value, to be put into an array or an object.
    fn into_child(self) -> Val {
        charge(3);
        check_depth(&self.0, 1);
        self.0
    }

    fn slice(&self, bounds: ops::Range<usize>) -> ValR<Self> {
        charge_slice(&self.0);
        let (start, end) = (bounds.start.into(), bounds.end.into());
        let slice = self.0.clone().range(Some(&start)..Some(&end));
        slice
            .map(Self)
            .map_err(|_| error("cannot slice this value"))
    }

    /// The integer part of a number, with which `%` calculates.
    fn truncated(self) -> ValR<Self> {
        match self.0 {
            Val::Num(Num::Float(_) | Num::Dec(_)) => Ok(self.as_float()?.trunc().into()),
            _ => Ok(self),
        }
    }

    fn calculate(self, op: Math, right: Self) -> ValR<Self> {
        match (op, &self.0, &right.0) {
            (Math::Div | Math::Rem, Val::Num(_), Val::Num(_)) if right.as_float()? == 0.0 => {
                return Err(error("cannot divide by zero"));
            }
            (Math::Rem, Val::Num(Num::Int(_)), Val::Num(Num::Int(_)))
            | (Math::Add, Val::Null, _)
            | (Math::Add, _, Val::Null) => charge(1),
            (Math::Rem, Val::Num(x), Val::Num(y)) => charge(500 + number_cost(x) + number_cost(y)),
            (_, Val::Num(x), Val::Num(y)) => charge(number_cost(x) + number_cost(y)),
            (Math::Add, Val::TStr(x), Val::TStr(y)) => {
                charge_bytes(32 + y.len() + if x.is_unique() { 0 } else { x.len() });
            }
            (Math::Add, Val::Arr(_), Val::Arr(_)) | (Math::Add, Val::Obj(_), Val::Obj(_)) => {
                charge_copy_if_shared(&self.0);
                charge_copy(&right.0);
            }
            (Math::Sub, Val::Arr(items), Val::Arr(unwanted)) => {
                let copy = |item: &Val| Self(item.clone());
                charge_copy(&self.0);
                charge_copy(&right.0);
                // Only the count of references in a value can change, and the order does not read it.
                let unwanted: BTreeSet<_> = unwanted.iter().map(copy).collect();
                let items = items.iter().map(copy);
                return Ok(items.filter(|item| !unwanted.contains(item)).collect());
            }
            (Math::Mul, Val::Obj(_), Val::Obj(_)) => {
                charge_merge(&self.0);
                charge_merge(&right.0);
            }
            (Math::Div, Val::TStr(text), Val::TStr(separator)) => {
                charge_bytes(text.len() + separator.len());
                let may_split = |byte: &&u8| separator.first().is_none_or(|first| first == *byte);
                charge(8 * text.iter().filter(may_split).count());
            }
            // Also a string times a number. jq would repeat the string, and `"21" * 10` is a mistake.
            _ => return Err(Error::math(self, op, right)),
        }
        match op.run(self.0, right.0) {
            Ok(Val::Num(number)) if !matches!(number, Num::Dec(_)) => Ok(Self::number(number)),
            Ok(value) => Ok(Self(value)),
            Err(_) => Err(error("cannot calculate with these values")),
        }
    }
}

/// `left` is the name of the type of the value that has no such index.
pub(super) fn index_error(left: &str, index: &Val) -> Error<Metered> {
    match index {
        Val::TStr(name) if name.len() <= 40 => {
            error(format_args!("cannot index {left} with {index}"))
        }
        _ => error(format_args!(
            "cannot index {left} with {}",
            type_name(index)
        )),
    }
}

pub(super) fn check_depth(value: &Val, depth: usize) {
    let check = |child| check_depth(child, depth + 1);
    match value {
        Val::Arr(_) | Val::Obj(_) if depth >= MAX_DEPTH => stop(Failure::TooDeep),
        Val::Arr(items) => {
            charge(2 + items.len() / 2);
            items.iter().for_each(check);
        }
        Val::Obj(fields) => {
            charge(2 + fields.len() / 2);
            fields.values().for_each(check);
        }
        _ => {}
    }
}

/// Pays for a copy of an array or an object that shares the children.
pub(super) fn charge_copy(value: &Val) {
    match value {
        Val::Arr(items) => charge(8 + 5 * items.len()),
        Val::Obj(fields) => {
            charge(12 + 12 * fields.len());
            let names = fields.keys().filter_map(jaq_std::ValT::as_bytes);
            charge_bytes(names.map(<[u8]>::len).fold(0, usize::saturating_add) / 8);
        }
        _ => {}
    }
}

/// jaq changes a value in place if nothing else refers to it.
pub(super) fn charge_copy_if_shared(value: &Val) {
    match value {
        Val::Arr(items) if Rc::strong_count(items) == 1 => {}
        Val::Obj(fields) if Rc::strong_count(fields) == 1 => {}
        _ => charge_copy(value),
    }
}

fn charge_merge(value: &Val) {
    if let Val::Obj(fields) = value {
        charge_copy(value);
        fields.values().for_each(charge_merge);
    }
}

/// Pays for a slice, which finds its characters or copies its items.
fn charge_slice(value: &Val) {
    match value {
        Val::TStr(text) => charge_bytes(32 + 4 * text.len()),
        _ => charge_copy(value),
    }
}

impl ValT for Metered {
    fn from_num(digits: &str) -> ValR<Self> {
        charge(if digits.len() > 18 { 3000 } else { 8 });
        let number = Num::from_str_radix(digits, 10).unwrap_or_else(|| Num::from_dec_str(digits));
        Ok(Self::number(number))
    }

    fn from_map<I: IntoIterator<Item = (Self, Self)>>(fields: I) -> ValR<Self> {
        charge(35);
        let fields = fields.into_iter().map(|(name, value)| match &name.0 {
            Val::TStr(text) => {
                charge_bytes(16 + text.len());
                Ok((name.0, value.into_child()))
            }
            _ => Err(Error::typ(name, "the name of a field")),
        });
        Ok(Self(Val::obj(fields.collect::<Result<_, _>>()?)))
    }

    fn key_values(self) -> BoxIter<'static, ValR<(Self, Self), Self>> {
        if !matches!(self.0, Val::Arr(_) | Val::Obj(_)) {
            return box_once(Err(Error::typ(self, "array or object")));
        }
        charge_copy_if_shared(&self.0);
        Box::new(self.0.key_values().map(|pair| {
            charge_item();
            let (key, value) = pair.map_err(error)?;
            Ok((Self(key), Self(value)))
        }))
    }

    fn values(self) -> Box<dyn Iterator<Item = ValR<Self>>> {
        charge(8);
        Box::new(self.key_values().map(|pair| Ok(pair?.1)))
    }

    fn index(self, index: &Self) -> ValR<Self> {
        charge_nested(6);
        match (&self.0, &index.0) {
            (Val::Null, Val::Num(_) | Val::TStr(_) | Val::Obj(_)) => return Ok(self),
            (Val::Arr(_), Val::Num(_)) => {}
            (Val::Obj(_), Val::TStr(name)) => charge_bytes(name.len()),
            (Val::Arr(items), Val::Obj(slice)) => {
                return self.slice(slice_bounds(slice, items.len())?);
            }
            (Val::TStr(_), Val::Obj(slice)) => {
                return self.slice(slice_bounds(slice, self.as_str()?.chars().count())?);
            }
            (value, index) => return Err(index_error(type_name(value), index)),
        }
        let child = self.0.index(&index.0);
        child.map(Self).map_err(|_| error("an index is no integer"))
    }

    fn range(self, range: Range<&Self>) -> ValR<Self> {
        self.index(&(range.start.cloned()..range.end.cloned()).into())
    }

    // Each assignment is rewritten to `_modify`, so jaq calls none of the next three.
    fn map_values<'a, I>(self, _: Opt, _: impl Fn(Self) -> I) -> ValX<'a, Self> {
        Err(Error::path_expr(self).into())
    }

    fn map_index<'a, I>(self, _: &Self, _: Opt, _: impl Fn(Self) -> I) -> ValX<'a, Self> {
        Err(Error::path_expr(self).into())
    }

    fn map_range<'a, I>(self, _: Range<&Self>, _: Opt, _: impl Fn(Self) -> I) -> ValX<'a, Self> {
        Err(Error::path_expr(self).into())
    }

    fn as_bool(&self) -> bool {
        self.0.as_bool()
    }

    fn into_string(self) -> Self {
        match self.0 {
            Val::TStr(_) => self,
            value => Self(Val::utf8_str(json::to_vec(&value))),
        }
    }
}

impl jaq_std::ValT for Metered {
    fn into_seq<S: FromIterator<Self>>(self) -> Result<S, Self> {
        charge_copy(&self.0);
        match self.0 {
            Val::Arr(items) => Ok(Rc::unwrap_or_clone(items).into_iter().map(Self).collect()),
            _ => Err(self),
        }
    }

    fn is_int(&self) -> bool {
        self.0.is_int()
    }

    fn as_isize(&self) -> Option<isize> {
        // `implode` negates this number.
        self.0.as_isize().filter(|number| *number != isize::MIN)
    }

    fn as_f64(&self) -> Option<f64> {
        if let Val::Num(number) = &self.0 {
            charge(number_cost(number));
        }
        self.0.as_f64()
    }

    fn is_utf8_str(&self) -> bool {
        self.0.is_utf8_str()
    }

    fn as_bytes(&self) -> Option<&[u8]> {
        let bytes = self.0.as_bytes();
        bytes.inspect(|bytes| charge_bytes(bytes.len()))
    }

    fn as_sub_str(&self, part: &[u8]) -> Self {
        Self(self.0.as_sub_str(part))
    }

    fn from_utf8_bytes(bytes: impl AsRef<[u8]> + Send + 'static) -> Self {
        charge_bytes(32 + bytes.as_ref().len());
        Self(Val::utf8_str(Bytes::from_owner(bytes)))
    }
}

impl Clone for Metered {
    /// Each loop in jaq that evaluates no term clones a value, so it pays here.
    fn clone(&self) -> Self {
        charge_nested(2);
        Self(self.0.clone())
    }
}

impl fmt::Display for Metered {
    /// jaq uses this only for errors. They are logged, so they must not have the payload.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        charge(10);
        f.write_str(type_name(&self.0))
    }
}

impl From<bool> for Metered {
    fn from(value: bool) -> Self {
        Self(value.into())
    }
}

impl From<isize> for Metered {
    fn from(value: isize) -> Self {
        Self(value.into())
    }
}

impl From<usize> for Metered {
    fn from(value: usize) -> Self {
        Self(value.into())
    }
}

impl From<f64> for Metered {
    fn from(value: f64) -> Self {
        Self::number(Num::Float(value))
    }
}

impl From<String> for Metered {
    fn from(text: String) -> Self {
        charge_bytes(16 + text.len());
        Self(Val::utf8_str(text))
    }
}

impl From<Range<Self>> for Metered {
    fn from(range: Range<Self>) -> Self {
        charge(60);
        let bounds = [("start", range.start), ("end", range.end)].into_iter();
        let field = |(name, bound): (&'static str, Option<Self>)| {
            (
                Val::utf8_str(name),
                bound.map_or(Val::Null, Self::into_child),
            )
        };
        Self(Val::obj(bounds.map(field).collect()))
    }
}

impl FromIterator<Self> for Metered {
    fn from_iter<I: IntoIterator<Item = Self>>(items: I) -> Self {
        charge(8);
        // Not `collect`: it would reserve memory for all items before the first one is paid.
        let mut array = Vec::new();
        for item in items {
            array.push(item.into_child());
        }
        Self(Val::Arr(Rc::new(array)))
    }
}

impl Ord for Metered {
    fn cmp(&self, other: &Self) -> Ordering {
        compare(&self.0, &other.0)
    }
}

impl PartialOrd for Metered {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Metered {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Metered {}

macro_rules! operators {
    ($($name:ident $method:ident),*) => {$(
        impl ops::$name for Metered {
            type Output = ValR<Self>;

            fn $method(self, right: Self) -> ValR<Self> {
                self.calculate(Math::$name, right)
            }
        }
    )*};
}

operators!(Add add, Sub sub, Mul mul, Div div);

impl ops::Rem for Metered {
    type Output = ValR<Self>;

    fn rem(self, right: Self) -> ValR<Self> {
        self.truncated()?.calculate(Math::Rem, right.truncated()?)
    }
}

impl ops::Neg for Metered {
    type Output = ValR<Self>;

    fn neg(self) -> ValR<Self> {
        Self::from(0_isize).calculate(Math::Sub, self)
    }
}

/// The items that the key `{start, end}` means in a list of `length` items.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_precision_loss,
    clippy::cast_sign_loss,
    reason = "the bounds are floats in jq, and are limited to the length"
)]
pub(super) fn slice_bounds(
    key: &jaq_json::Map,
    length: usize,
) -> ValR<std::ops::Range<usize>, Metered> {
    let bound = |name: &'static str, default: usize, round: fn(f64) -> f64| match key
        .get(&Val::utf8_str(name))
    {
        Some(Val::Null) => Ok(default),
        Some(number @ Val::Num(_)) => {
            let at = Metered(number.clone()).as_float()?;
            let at = if at < 0.0 { at + length as f64 } else { at };
            Ok((round(at) as usize).min(length))
        }
        _ => Err(error("the bounds of a slice are numbers")),
    };
    let start = bound("start", 0, f64::floor)?;
    Ok(start..bound("end", length, f64::ceil)?.max(start))
}
