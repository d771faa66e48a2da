//! Reads and writes JSON, and charges fuel for that work.
//!
//! The reader and the writer of jaq have no limits, and know more than JSON: comments, `NaN`, `{1:1}`.

use std::borrow::Cow;

use bridge_core::{OutputFormat, Payload};
use bytes::Bytes;
use hifijson::num::LexWrite as _;
use hifijson::str::LexAlloc as _;
use hifijson::token::Lex;
use hifijson::{Expect, SliceLexer};
use jaq_json::{Map, Num, Rc, Val};

use crate::failure::{Failure, MAX_BYTES, MAX_DEPTH, MAX_DIGITS};
use crate::guard::{charge, charge_bytes, stop};

/// The payload as a value. It is parsed once for all steps.
pub(crate) fn payload_value(payload: &Payload) -> Result<Val, Failure> {
    payload
        .parsed(read_payload)
        .map(std::rc::Rc::unwrap_or_clone)
}

/// The value of `.`: the payload as JSON, or a plain text such as `ON` as a string.
fn read_payload(payload: &Bytes) -> Result<Val, Failure> {
    if payload.len() > MAX_BYTES {
        return Err(Failure::PayloadTooLarge(payload.len()));
    }
    let byte_order_mark = "\u{feff}".as_bytes();
    let payload = payload.slice_ref(payload.strip_prefix(byte_order_mark).unwrap_or(payload));
    read(&payload).or_else(|failure| {
        // Damaged JSON is not a plain text: it must not pass a filter as a string.
        let is_damaged = matches!(payload.trim_ascii_start().first(), Some(b'{' | b'[' | b'"'));
        if is_damaged || str::from_utf8(&payload).is_err() {
            return Err(failure);
        }
        Ok(Val::utf8_str(payload.clone()))
    })
}

/// Reads exactly one value. Numbers keep their digits, and strings share the memory of `json`.
pub(crate) fn read(json: &Bytes) -> Result<Val, Failure> {
    charge_bytes(json.len());
    let mut lexer = SliceLexer::new(json);
    let value = lexer.exactly_one(Lex::ws_peek, |next, lexer| read_value(json, next, lexer, 0));
    value.map_err(|error| Failure::NotJson {
        error,
        offset: json.len() - lexer.as_slice().len(),
    })
}

fn read_value(
    json: &Bytes,
    next: u8,
    lexer: &mut SliceLexer<'_>,
    depth: usize,
) -> Result<Val, hifijson::Error> {
    charge(7);
    Ok(match next {
        b'[' | b'{' if depth == MAX_DEPTH => stop(Failure::TooDeep),
        b'[' => {
            charge(16);
            let mut items = Vec::new();
            lexer.discarded().seq(b']', Lex::ws_peek, |next, lexer| {
                read_value(json, next, lexer, depth + 1).map(|item| items.push(item))
            })?;
            Val::Arr(Rc::new(items))
        }
        b'{' => {
            charge(45);
            let mut fields = Map::default();
            lexer.discarded().seq(b'}', Lex::ws_peek, |next, lexer| {
                if next != b'"' {
                    return Err(Expect::String.into());
                }
                let name = read_value(json, next, lexer, depth)?;
                lexer.expect(Lex::ws_peek, b':').ok_or(Expect::Colon)?;
                let next = lexer.ws_peek().ok_or(Expect::Value)?;
                fields.insert(name, read_value(json, next, lexer, depth + 1)?);
                Ok::<_, hifijson::Error>(())
            })?;
            Val::obj(fields)
        }
        b'"' => Val::utf8_str(match lexer.discarded().str_string()? {
            Cow::Borrowed(text) => json.slice_ref(text.as_bytes()),
            Cow::Owned(text) => text.into(),
        }),
        b'-' | b'0'..=b'9' => {
            let (digits, parts) = lexer.num_string().validated()?;
            if digits.len() > MAX_DIGITS {
                stop(Failure::TooManyDigits);
            }
            let integer = parts.is_int().then(|| Num::from_str_radix(digits, 10));
            let decimal = || {
                charge(10);
                // Some libraries write infinity as `1e999`.
                let float = digits
                    .contains(['e', 'E'])
                    .then(|| digits.parse::<f64>().ok());
                let infinite = float.flatten().filter(|it| it.is_infinite());
                infinite.map_or_else(|| Num::Dec(Rc::new(digits.to_owned())), Num::Float)
            };
            Val::Num(integer.flatten().unwrap_or_else(decimal))
        }
        _ => lexer
            .null_or_bool()
            .ok_or(Expect::Value)?
            .map_or(Val::Null, Val::Bool),
    })
}

/// Appends `value` as JSON, with `null` for NaN and infinity. Stops if a string is not UTF-8, or if `out` gets too long.
pub(crate) fn write(value: &Val, out: &mut Vec<u8>) {
    charge(3);
    match value {
        Val::Null => out.extend(b"null"),
        Val::Bool(true) => out.extend(b"true"),
        Val::Bool(false) => out.extend(b"false"),
        Val::Num(Num::Float(float)) if !float.is_finite() => out.extend(b"null"),
        Val::Num(Num::Dec(digits)) => out.extend(digits.as_bytes()),
        Val::Num(number) => {
            let digits = number.to_string();
            charge(5 + digits.len());
            out.extend(digits.as_bytes());
        }
        Val::TStr(text) | Val::BStr(text) => write_string(text, out),
        Val::Arr(items) => {
            out.push(b'[');
            for (index, item) in items.iter().enumerate() {
                out.extend((index > 0).then_some(b','));
                write(item, out);
            }
            out.push(b']');
        }
        Val::Obj(fields) => {
            out.push(b'{');
            for (index, (name, field)) in fields.iter().enumerate() {
                out.extend((index > 0).then_some(b','));
                write(name, out);
                out.push(b':');
                write(field, out);
            }
            out.push(b'}');
        }
    }
    if out.len() > MAX_BYTES {
        stop(Failure::OutputTooLarge);
    }
}

/// `value` as JSON.
pub(crate) fn to_vec(value: &Val) -> Vec<u8> {
    let mut out = Vec::with_capacity(128);
    write(value, &mut out);
    charge_bytes(64 + out.capacity());
    out
}

/// `value` as a payload.
pub(crate) fn payload_of(value: Val) -> Payload {
    let bytes = Bytes::copy_from_slice(&to_vec(&value));
    // The next step has to see `null` in place of NaN, as the destination does.
    let payload = if is_finite(&value) {
        Payload::with_parsed(bytes, value)
    } else {
        Payload::new(bytes)
    };
    payload.in_format(OutputFormat::Json)
}

fn is_finite(value: &Val) -> bool {
    match value {
        Val::Num(Num::Float(float)) => float.is_finite(),
        Val::Arr(items) => items.iter().all(is_finite),
        Val::Obj(fields) => fields.values().all(is_finite),
        _ => true,
    }
}

/// Whether `value` stands for no value: it is `null`, NaN or infinite.
pub(crate) const fn is_no_value(value: &Val) -> bool {
    match value {
        Val::Null => true,
        Val::Num(Num::Float(float)) => !float.is_finite(),
        _ => false,
    }
}

fn write_string(text: &[u8], out: &mut Vec<u8>) {
    if out.len() + text.len() > MAX_BYTES {
        stop(Failure::OutputTooLarge);
    }
    charge_bytes(text.len());
    if !str::from_utf8(text).is_ok_and(|text| serde_json::to_writer(out, text).is_ok()) {
        stop(Failure::NotUtf8);
    }
}
