//! The functions that an expression may call.
//!
//! A function of jaq is there only if [`ALLOWED`] names it. Left out are those that see the machine
//! (`env`, `now`, `input`, `halt`, `debug`), and `path` and `pick`: a payload could make their list of
//! keys so long that dropping it overflows the stack. The functions that jaq has only for its own value
//! type, or that do work which that type cannot see, are written here.

use std::sync::LazyLock;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use jaq_core::load::parse::Def;
use jaq_core::native::{self, Fun, bome, unary, v};
use jaq_core::{Cv, Error, RunPtr, ValR, ValT as _, ValXs};
use jaq_json::{Num, Val};
use jaq_std::ValT as _;
use jiff::Timestamp;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_encode};

use super::order::compare;
use super::regex::{SearchParts, search};
use super::value::{Metered, MeteredJq, error};
use crate::failure::MAX_DIGITS;
use crate::guard::{charge, charge_bytes};
use crate::json;

/// Before you add a name: each loop and each allocation of the function must go through [`Metered`].
const ALLOWED: &str = "
    empty error error_empty null true false not select type tostring @text
    isboolean isnumber isstring isarray isobject isinfinite isfinite isnormal nan infinite
    values nulls booleans numbers finites normals strings arrays objects iterables scalars
    range repeat recurse while until first last nth limit skip isempty all any
    getpath setpath delpaths del map map_values walk
    keys keys_unsorted key_values to_entries from_entries with_entries
    add flatten reverse sort sort_by group_by unique unique_by
    min max min_by max_by min_by_or_empty max_by_or_empty abs floor round ceil
    split explode implode utf8bytelength ascii_downcase ascii_upcase
    startswith endswith ltrimstr rtrimstr trim ltrim rtrim
    test match capture capture_of_match scan scan_ splits sub gsub todate fromdate";

/// What `@uri` escapes: all but the unreserved characters of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'~');

/// The built-ins that are written in jq. Each one calls only itself and those before it.
pub(super) static DEFINITIONS: LazyLock<Vec<Def>> = LazyLock::new(|| {
    let ours = jaq_core::load::parse(include_str!("builtins.jq"), |parser| parser.defs());
    jaq_core::defs()
        .chain(jaq_std::defs())
        .filter(|definition| is_allowed(definition.name))
        .chain(ours.into_iter().flatten())
        .collect()
});

/// The built-ins that are written in Rust.
pub(super) fn functions() -> impl Iterator<Item = Fun<MeteredJq>> {
    let ours = OURS
        .iter()
        .map(|&(name, arguments, run)| native::run::<MeteredJq>((name, v(arguments), run)));
    jaq_core::funs::<MeteredJq>()
        .chain(jaq_std::base_funs::<MeteredJq>())
        .filter(|(name, ..)| is_allowed(name))
        .chain(ours)
}

fn is_allowed(name: &str) -> bool {
    ALLOWED.split_ascii_whitespace().any(|word| word == name)
}

const OURS: &[(&str, usize, RunPtr<MeteredJq>)] = &[
    ("length", 0, |cv| bome(length(cv.1))),
    ("has", 1, |cv| unary(cv, has)),
    ("contains", 1, |cv| {
        unary(cv, |whole, part| Ok(contains(&whole.0, &part.0).into()))
    }),
    ("indices", 1, |cv| unary(cv, indices)),
    ("tonumber", 0, |cv| bome(to_number(cv.1))),
    ("tojson", 0, |cv| {
        bome(Ok(Metered(Val::utf8_str(json::to_vec(&cv.1.0)))))
    }),
    ("fromjson", 0, |cv| bome(from_json(cv.1))),
    ("matches", 2, |cv| bome(search(cv, SearchParts::Matches))),
    ("split_", 2, |cv| bome(search(cv, SearchParts::Gaps))),
    ("split_matches", 2, |cv| bome(search(cv, SearchParts::Both))),
    ("@base64", 0, |cv| {
        encode(cv, |bytes| Ok(BASE64_STANDARD.encode(bytes).into()))
    }),
    ("@base64d", 0, |cv| {
        encode(cv, |bytes| {
            let decoded = BASE64_STANDARD.decode(bytes).map_err(error)?;
            Ok(Metered::from_utf8_bytes(decoded))
        })
    }),
    ("@uri", 0, |cv| {
        encode(cv, |bytes| {
            charge(bytes.len());
            Ok(percent_encode(bytes, RESERVED).to_string().into())
        })
    }),
    ("todateiso8601", 0, |cv| {
        bome(to_time(&cv.1).map(|time| time.to_string().into()))
    }),
    ("fromdateiso8601", 0, |cv| bome(from_date(cv.1))),
    ("strftime", 1, |cv| unary(cv, format_time)),
    ("isnan", 0, |cv| {
        bome(Ok(cv.1.as_f64().is_some_and(f64::is_nan).into()))
    }),
    ("fabs", 0, |cv| math(cv, f64::abs)),
    ("trunc", 0, |cv| math(cv, f64::trunc)),
    ("sqrt", 0, |cv| math(cv, f64::sqrt)),
    ("exp", 0, |cv| math(cv, f64::exp)),
    ("log", 0, |cv| math(cv, f64::ln)),
    ("log2", 0, |cv| math(cv, f64::log2)),
    ("log10", 0, |cv| math(cv, f64::log10)),
    ("sin", 0, |cv| math(cv, f64::sin)),
    ("cos", 0, |cv| math(cv, f64::cos)),
    ("tan", 0, |cv| math(cv, f64::tan)),
    ("pow", 2, |cv| bome(math_of_two(cv, f64::powf))),
    ("atan2", 2, |cv| bome(math_of_two(cv, f64::atan2))),
];

fn length(value: Metered) -> ValR<Metered> {
    Ok(match &value.0 {
        Val::Null => 0_usize.into(),
        Val::Num(_) if value < 0_usize.into() => (-value)?,
        Val::Num(_) => value,
        Val::Arr(items) => items.len().into(),
        Val::Obj(fields) => fields.len().into(),
        _ => value.as_str()?.chars().count().into(),
    })
}

fn has(value: Metered, key: Metered) -> ValR<Metered> {
    Ok(Metered::from(match (&value.0, &key.0) {
        (Val::Null, _) => false,
        (Val::Obj(fields), Val::TStr(name)) => {
            charge_bytes(name.len());
            fields.contains_key(&key.0)
        }
        (Val::Arr(items), Val::Num(Num::Int(index))) => {
            usize::try_from(*index).is_ok_and(|index| index < items.len())
        }
        _ => return Err(Error::index(value, key)),
    }))
}

fn contains(whole: &Val, part: &Val) -> bool {
    charge(2);
    match (whole, part) {
        (Val::TStr(whole), Val::TStr(part)) => {
            charge(4 + whole.len() / 2 + part.len());
            String::from_utf8_lossy(whole).contains(&*String::from_utf8_lossy(part))
        }
        (Val::Arr(whole), Val::Arr(parts)) => parts
            .iter()
            .all(|part| whole.iter().any(|item| contains(item, part))),
        (Val::Obj(whole), Val::Obj(parts)) => parts.iter().all(|(name, part)| {
            charge_bytes(name.as_bytes().map_or(0, <[u8]>::len));
            whole.get(name).is_some_and(|field| contains(field, part))
        }),
        _ => compare(whole, part).is_eq(),
    }
}

fn indices(whole: Metered, part: Metered) -> ValR<Metered> {
    fn positions(found: impl Iterator<Item = bool>) -> Metered {
        let found = found.enumerate().filter(|(_, is_found)| *is_found);
        found.map(|(index, _)| Metered::from(index)).collect()
    }
    let Val::Arr(items) = &whole.0 else {
        let (text, part) = (whole.as_str()?, part.as_str()?);
        return Ok(positions(text.char_indices().map(|(start, _)| {
            charge_bytes(part.len() / 8);
            !part.is_empty() && text.get(start..).is_some_and(|rest| rest.starts_with(part))
        })));
    };
    let part = match &part.0 {
        Val::Arr(part) => part.as_slice(),
        item => std::slice::from_ref(item),
    };
    Ok(positions(items.windows(part.len().max(1)).map(|window| {
        charge(1);
        !part.is_empty() && window.iter().zip(part).all(|(x, y)| compare(x, y).is_eq())
    })))
}

/// Unlike that of jaq, it has exactly one output or fails, also for `""` and `"1 2"`.
fn to_number(value: Metered) -> ValR<Metered> {
    if matches!(value.0, Val::Num(_)) {
        return Ok(value);
    }
    let digits = value.as_str()?.trim_ascii();
    if digits.len() > MAX_DIGITS || !digits.parse().is_ok_and(f64::is_finite) {
        charge(if digits.len() > 18 { 3000 } else { 0 });
        return Err(error("cannot parse this string as a number"));
    }
    Metered::from_num(digits)
}

fn from_json(text: Metered) -> ValR<Metered> {
    let Val::TStr(json) = &text.0 else {
        return Err(Error::typ(text, "string"));
    };
    let value = json::read(json).map(Metered);
    value.map_err(|_| error("cannot parse this string as JSON"))
}

/// A format such as `@base64`, which takes any value as its string.
fn encode(cv: Cv<'_, MeteredJq>, encode: fn(&[u8]) -> ValR<Metered>) -> ValXs<'_, Metered> {
    bome(cv.1.into_string().try_as_bytes().and_then(encode))
}

#[allow(clippy::cast_possible_truncation)]
fn to_time(seconds: &Metered) -> ValR<Timestamp, Metered> {
    charge(30);
    let micros = (seconds.as_float()? * 1e6).round();
    let time = Timestamp::from_microsecond(micros as i64).ok();
    time.filter(|_| micros.is_finite())
        .ok_or_else(|| error("the number is not a time in seconds since 1970"))
}

#[allow(clippy::cast_precision_loss)]
fn from_date(text: Metered) -> ValR<Metered> {
    charge(50);
    let time = text.as_str()?.parse::<Timestamp>();
    let time = time.map_err(|_| error("the string is not a time such as 2026-01-31T12:00:00Z"))?;
    Ok((time.as_microsecond() as f64 / 1e6).into())
}

fn format_time(seconds: Metered, format: Metered) -> ValR<Metered> {
    let format = format.as_str()?;
    // A few characters of the format can ask for 255 of padding.
    charge(format.len().saturating_mul(16));
    let time = to_time(&seconds)?.to_zoned(jiff::tz::TimeZone::UTC);
    let text = jiff::fmt::strtime::format(format, &time);
    text.map(Metered::from).map_err(error)
}

fn math(cv: Cv<'_, MeteredJq>, function: fn(f64) -> f64) -> ValXs<'_, Metered> {
    charge(10);
    bome(cv.1.as_float().map(|x| function(x).into()))
}

fn math_of_two(mut cv: Cv<'_, MeteredJq>, function: fn(f64, f64) -> f64) -> ValR<Metered> {
    charge(10);
    let (y, x) = (cv.0.pop_var(), cv.0.pop_var());
    Ok(function(x.as_float()?, y.as_float()?).into())
}
