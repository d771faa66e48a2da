//! The functions that an expression may call.
//!
//! A function of jaq is there only if [`ALLOWED`] names it. Left out are those that see the machine
//! (`env`, `now`, `input`, `halt`, `debug`). Written here are the functions that jaq has only for its own
//! value type, that do work which that type cannot see, or that differ from those of jq.

use std::cmp::Ordering;
use std::sync::LazyLock;

use data_encoding::{BASE64, BASE64_NOPAD};
use jaq_core::box_iter::box_once;
use jaq_core::load::parse::Def;
use jaq_core::native::{self, Fun, bome, unary, v};
use jaq_core::{Bind, Cv, Error, RunPtr, ValR, ValT as _, ValX, ValXs};
use jaq_json::{Num, Val};
use jaq_std::ValT as _;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_encode};

use super::lookup::lookup;
use super::order::compare;
use super::regex::{SearchParts, search};
use super::rewrite::{COMPARISONS, PAYLOAD, SUM};
use super::value::{Metered, MeteredJq, error};
use super::{comparison, paths, time};
use crate::failure::{Failure, MAX_DIGITS};
use crate::guard::{self, charge, charge_bytes, stop};
use crate::json;

/// Before you add a name: each loop and each allocation of the function must go through [`Metered`].
const ALLOWED: &str = "
    empty error error_empty null true false not select tostring @text
    isfinite isnormal values nulls booleans numbers finites normals strings arrays objects iterables scalars
    repeat recurse while until first last isempty all any path map
    keys_unsorted key_values to_entries
    add group_by unique unique_by
    min_by_or_empty max_by_or_empty abs floor round ceil
    split explode utf8bytelength ascii_downcase ascii_upcase
    startswith endswith ltrimstr rtrimstr trim ltrim rtrim
    match capture capture_of_match splits fromdate";

/// Functions of jaq that accept too much. `builtins.jq` checks the arguments, and calls them by the second name.
const WRAPPED: [(&str, &str); 5] = [
    ("range", "_range"),
    ("limit", "_limit"),
    ("skip", "_skip"),
    ("implode", "_implode"),
    ("sort_by", "_sort_by"),
];

/// What `@uri` escapes: all but the unreserved characters of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'~');

/// The built-ins that are written in jq. Each one calls only itself and those before it.
pub(super) static DEFINITIONS: LazyLock<Vec<Def>> = LazyLock::new(|| {
    let ours = jaq_core::load::parse(include_str!("builtins.jq"), |parser| parser.defs());
    let theirs = jaq_core::defs().chain(jaq_std::defs());
    theirs
        .filter(|definition| is_allowed(definition.name))
        .chain(ours.into_iter().flatten())
        .collect()
});

/// The built-ins that are written in Rust.
pub(super) fn functions() -> impl Iterator<Item = Fun<MeteredJq>> {
    let ours = OURS
        .iter()
        .map(|&(name, arguments, run)| native::run::<MeteredJq>((name, v(arguments), run)));
    let with_filters = WITH_FILTERS.iter().map(|&(name, count, run)| {
        native::run::<MeteredJq>((name, vec![Bind::Fun(()); count].into(), run))
    });
    jaq_core::funs::<MeteredJq>()
        .chain(jaq_std::base_funs::<MeteredJq>())
        .filter_map(|(name, arguments, run)| {
            let wrapped = WRAPPED
                .iter()
                .find(|(theirs, _)| *theirs == name)
                .map(|(_, ours)| *ours);
            Some((
                wrapped.or(is_allowed(name).then_some(name))?,
                arguments,
                run,
            ))
        })
        .chain(ours)
        .chain(with_filters)
}

fn is_allowed(name: &str) -> bool {
    ALLOWED.split_ascii_whitespace().any(|word| word == name)
}

/// The arguments of these functions are filters, not values.
const WITH_FILTERS: &[(&str, usize, RunPtr<MeteredJq>)] = &[
    ("_modify", 2, |cv| box_once(paths::modify(cv))),
    ("_one", 1, |cv| box_once(only_output(cv))),
    ("walk", 1, |(mut context, value)| {
        let (update, context) = context.pop_fun();
        paths::walk(value, &|value| update.run((context.clone(), value)))
    }),
];

const OURS: &[(&str, usize, RunPtr<MeteredJq>)] = &[
    // A payload that cannot be parsed is a failure that `try` does not catch.
    (PAYLOAD, 0, |_| {
        let value = guard::payload().map_or(Ok(Val::Null), |it| json::payload_value(&it));
        bome(Ok(Metered(value.unwrap_or_else(|failure| stop(failure)))))
    }),
    (COMPARISONS[0], 2, |cv| ordered(cv, Ordering::is_lt)),
    (COMPARISONS[1], 2, |cv| ordered(cv, Ordering::is_le)),
    (COMPARISONS[2], 2, |cv| ordered(cv, Ordering::is_gt)),
    (COMPARISONS[3], 2, |cv| ordered(cv, Ordering::is_ge)),
    (SUM, 2, |mut cv| {
        let (left, right) = (cv.0.pop_var(), cv.0.pop_var());
        bome(comparison::sum(left, right))
    }),
    ("type", 0, |cv| {
        bome(Ok(Metered(Val::utf8_str(type_of(&cv.1.0)))))
    }),
    ("isboolean", 0, |cv| is_type(cv, "boolean")),
    ("isnumber", 0, |cv| is_type(cv, "number")),
    ("isstring", 0, |cv| is_type(cv, "string")),
    ("isarray", 0, |cv| is_type(cv, "array")),
    ("isobject", 0, |cv| is_type(cv, "object")),
    ("nan", 0, |_| bome(Ok(f64::NAN.into()))),
    ("infinite", 0, |_| bome(Ok(f64::INFINITY.into()))),
    ("isinfinite", 0, |cv| {
        bome(Ok(cv.1.as_f64().is_some_and(f64::is_infinite).into()))
    }),
    ("setpath", 2, |(mut context, value)| {
        let (new, path) = (context.pop_var(), context.pop_var());
        bome(paths::as_list(&path.0).and_then(|path| paths::set_path(value, path, new)))
    }),
    ("lookup", 2, |(mut context, _)| {
        let (key, table) = (context.pop_var(), context.pop_var());
        bome(lookup(&table, &key))
    }),
    ("delpaths", 1, |cv| unary(cv, paths::delete_paths)),
    ("length", 0, |cv| bome(length(cv.1))),
    ("has", 1, |cv| unary(cv, has)),
    ("contains", 1, |cv| {
        unary(cv, |whole, part| {
            if type_of(&whole.0) != type_of(&part.0) {
                return Err(error(format_args!(
                    "cannot check whether {whole} contains {part}"
                )));
            }
            Ok(contains(&whole.0, &part.0).into())
        })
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
        encode(cv, |bytes| Ok(BASE64.encode(bytes).into()))
    }),
    ("@base64d", 0, |cv| {
        encode(cv, |bytes| {
            let unpadded = bytes
                .strip_suffix(b"==")
                .or(bytes.strip_suffix(b"="))
                .unwrap_or(bytes);
            let decoded = BASE64_NOPAD
                .decode(unpadded)
                .map_err(|_| error("the string is not base64"))?;
            Ok(Metered::from_utf8_bytes(decoded))
        })
    }),
    ("@uri", 0, |cv| {
        encode(cv, |bytes| {
            charge(bytes.len());
            Ok(percent_encode(bytes, RESERVED).to_string().into())
        })
    }),
    ("fromdateiso8601", 0, |cv| bome(time::from_iso_8601(&cv.1))),
    ("localtime", 1, |cv| unary(cv, time::break_down)),
    ("mktime", 1, |cv| unary(cv, time::to_seconds)),
    ("strptime", 1, |cv| unary(cv, time::parse)),
    ("strflocaltime", 2, |(mut context, value)| {
        let (zone, format) = (context.pop_var(), context.pop_var());
        bome(time::format(&value, &format, &zone))
    }),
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
    ("asin", 0, |cv| math(cv, f64::asin)),
    ("acos", 0, |cv| math(cv, f64::acos)),
    ("atan", 0, |cv| math(cv, f64::atan)),
    ("cbrt", 0, |cv| math(cv, f64::cbrt)),
    ("exp2", 0, |cv| math(cv, f64::exp2)),
    ("pow", 2, |cv| bome(math_of_two(cv, f64::powf))),
    ("atan2", 2, |cv| bome(math_of_two(cv, f64::atan2))),
];

const fn type_of(value: &Val) -> &'static str {
    match value {
        Val::Null => "null",
        Val::Bool(_) => "boolean",
        Val::Num(_) => "number",
        Val::TStr(_) | Val::BStr(_) => "string",
        Val::Arr(_) => "array",
        Val::Obj(_) => "object",
    }
}

/// The right operand is the first argument.
fn ordered(mut cv: Cv<'_, MeteredJq>, test: fn(Ordering) -> bool) -> ValXs<'_, Metered> {
    let (left, right) = (cv.0.pop_var(), cv.0.pop_var());
    bome(comparison::holds(&left.0, &right.0, test))
}

fn is_type<'a>(cv: Cv<'a, MeteredJq>, name: &str) -> ValXs<'a, Metered> {
    bome(Ok((type_of(&cv.1.0) == name).into()))
}

fn only_output((mut context, value): Cv<'_, MeteredJq>) -> ValX<'_, Metered> {
    let (filter, context) = context.pop_fun();
    let mut outputs = filter.run((context, value));
    match (outputs.next().transpose()?, outputs.next().transpose()?) {
        (Some(output), None) => Ok(output),
        // The versions of jq differ in this case, so `try` must not hide it.
        _ => stop(Failure::NotOneUpdate),
    }
}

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
    if matches!(value.0, Val::Null) {
        return Err(error("cannot use null as a number; is a field missing?"));
    }
    let digits = value.as_str()?.trim_ascii();
    if digits.len() > MAX_DIGITS || !digits.parse().is_ok_and(f64::is_finite) {
        charge(if digits.len() > 18 { 3000 } else { 0 });
        let is_written_for_people = digits.len() <= MAX_DIGITS
            && digits.contains(',')
            && digits.ends_with(|it: char| it.is_ascii_digit());
        return Err(error(if is_written_for_people {
            r#"cannot parse this string as a number, because it has a comma; for a decimal comma, write `sub(","; ".") | tonumber`"#
        } else {
            "cannot parse this string as a number"
        }));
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

fn math(cv: Cv<'_, MeteredJq>, function: fn(f64) -> f64) -> ValXs<'_, Metered> {
    charge(10);
    bome(cv.1.as_float().map(|x| function(x).into()))
}

fn math_of_two(mut cv: Cv<'_, MeteredJq>, function: fn(f64, f64) -> f64) -> ValR<Metered> {
    charge(10);
    let (y, x) = (cv.0.pop_var(), cv.0.pop_var());
    Ok(function(x.as_float()?, y.as_float()?).into())
}
