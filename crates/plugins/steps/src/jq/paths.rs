//! Changes a value at its paths, as jq does: assignments, `delpaths` and `walk`.
//!
//! jaq does not make missing parts, changes the order of fields, and deletes one path after the other.

use std::collections::BTreeMap;
use std::mem::take;

use jaq_core::{Cv, ValR, ValT as _, ValX, ValXs};
use jaq_json::{Map, Rc, Val};
use jaq_std::ValT as _;

use super::value::{
    Metered, MeteredJq, charge_copy, charge_copy_if_shared, check_depth, error, index_error,
    slice_bounds, type_name,
};
use crate::failure::{Failure, MAX_DEPTH};
use crate::guard::{charge, charge_bytes, charge_nested, stop};

/// `paths |= update`. A path gets the first output of `update`, or is deleted if there is none.
pub(super) fn modify((mut context, mut value): Cv<'_, MeteredJq>) -> ValX<'_, Metered> {
    let ((update, update_context), (paths, paths_context)) = (context.pop_fun(), context.pop_fun());
    let mut found = Vec::new();
    for path in paths.paths((paths_context, (value.clone(), <_>::default()))) {
        let mut path: Vec<_> = path?.1.iter().map(|key| key.clone().0).collect();
        charge(8 + 3 * path.len());
        path.reverse();
        found.push(path);
    }
    let mut unwanted = Vec::new();
    for path in &found {
        let mut keys = path.iter().map(|key| Metered(key.clone()));
        let old = keys.try_fold(value.clone(), |parent, key| parent.index(&key))?;
        let new = update
            .run((update_context.clone(), old))
            .next()
            .transpose()?;
        match new {
            Some(new) => value = set_path(value, path, new)?,
            None => unwanted.push(path.as_slice()),
        }
    }
    Ok(Metered(delete(value.0, &unwanted)?))
}

/// `setpath`.
pub(super) fn set_path(value: Metered, path: &[Val], new: Metered) -> ValR<Metered> {
    if path.len() > MAX_DEPTH {
        stop(Failure::TooDeep);
    }
    check_depth(&new.0, path.len());
    set(value.0, path, new.0).map(Metered)
}

/// `delpaths`.
pub(super) fn delete_paths(value: Metered, paths: Metered) -> ValR<Metered> {
    let paths: ValR<Vec<_>, _> = as_list(&paths.0)?.iter().map(as_list).collect();
    delete(value.0, &paths?).map(Metered)
}

/// `walk`: runs `update` on the children first.
pub(super) fn walk<'a>(
    value: Metered,
    update: &impl Fn(Metered) -> ValXs<'a, Metered>,
) -> ValXs<'a, Metered> {
    charge_nested(3);
    let children = || {
        Ok(match value.0 {
            Val::Arr(_) => {
                let mut items = Vec::new();
                for item in value.values() {
                    items.extend(walk(item?, update).collect::<Result<Vec<_>, _>>()?);
                }
                items.into_iter().collect()
            }
            Val::Obj(_) => {
                let mut fields = Vec::new();
                for field in value.key_values() {
                    let (name, field) = field?;
                    fields.extend(
                        walk(field, update)
                            .next()
                            .transpose()?
                            .map(|field| (name, field)),
                    );
                }
                Metered::from_map(fields)?
            }
            _ => value,
        })
    };
    match children() {
        Ok(value) => update(value),
        failed => Box::new([failed].into_iter()),
    }
}

pub(super) fn as_list(value: &Val) -> ValR<&[Val], Metered> {
    match value {
        Val::Arr(items) => {
            charge(1 + items.len());
            Ok(items)
        }
        other => Err(error(format_args!(
            "a path is an array, not {}",
            type_name(other)
        ))),
    }
}

/// The position that `index` means in a list of `length` items; `None` if it is before the first one.
fn position(index: &Val, length: usize) -> ValR<Option<usize>, Metered> {
    let index = Metered(index.clone())
        .as_isize()
        .ok_or_else(|| error("an index is no integer"))?;
    Ok(usize::try_from(index)
        .ok()
        .or(length.checked_add_signed(index)))
}

fn set(value: Val, path: &[Val], new: Val) -> ValR<Val, Metered> {
    let Some((key, rest)) = path.split_first() else {
        return Ok(new);
    };
    charge_nested(12);
    charge_copy_if_shared(&value);
    match (value, key) {
        (Val::Null, Val::TStr(_)) => {
            charge(35);
            set(Val::obj(Map::default()), path, new)
        }
        (Val::Null, Val::Num(_) | Val::Obj(_)) => set(Val::Arr(Rc::default()), path, new),
        (Val::Obj(mut fields), Val::TStr(name)) => {
            charge_bytes(16 + name.len());
            let field = Rc::make_mut(&mut fields).entry(key.clone()).or_default();
            *field = set(take(field), rest, new)?;
            Ok(Val::Obj(fields))
        }
        (Val::Arr(mut list), Val::Num(_)) => {
            let items = Rc::make_mut(&mut list);
            let at = position(key, items.len())?
                .ok_or_else(|| error("the index is before the first item"))?;
            if at >= items.len() {
                charge((at - items.len() + 1).saturating_mul(5));
                items.resize(at + 1, Val::Null);
            }
            if let Some(item) = items.get_mut(at) {
                *item = set(take(item), rest, new)?;
            }
            Ok(Val::Arr(list))
        }
        (Val::Arr(mut list), Val::Obj(slice)) => {
            let items = Rc::make_mut(&mut list);
            charge(items.len() / 2);
            let bounds = slice_bounds(slice, items.len())?;
            let old = Val::Arr(Rc::new(items.drain(bounds.clone()).collect()));
            let part = set(old, rest, new)?;
            charge_copy(&part);
            let Val::Arr(part) = part else {
                return Err(error("only an array can replace a slice"));
            };
            items.splice(bounds.start..bounds.start, part.iter().cloned());
            Ok(Val::Arr(list))
        }
        (other, key) => Err(index_error(type_name(&other), key)),
    }
}

/// Deletes all paths at once, so that each one means what it meant before.
fn delete(mut value: Val, paths: &[&[Val]]) -> ValR<Val, Metered> {
    charge_nested(4 + 8 * paths.len());
    if paths.is_empty() {
        return Ok(value);
    }
    if matches!(value, Val::Null) || paths.iter().any(|path| path.is_empty()) {
        return Ok(Val::Null);
    }
    charge_copy(&value);
    // The rest of the paths, by the position of their child.
    let mut children = BTreeMap::<usize, Vec<&[Val]>>::new();
    for (key, rest) in paths.iter().filter_map(|path| path.split_first()) {
        let positions = match (&value, key) {
            (Val::Obj(fields), Val::TStr(name)) => {
                charge_bytes(name.len());
                fields.get_index_of(key).map_or(0..0, |at| at..at + 1)
            }
            (Val::Arr(items), Val::Num(_)) => {
                position(key, items.len())?.map_or(0..0, |at| at..at + 1)
            }
            (Val::Arr(items), Val::Obj(slice)) if rest.is_empty() => {
                slice_bounds(slice, items.len())?
            }
            (other, key) => return Err(index_error(type_name(other), key)),
        };
        charge(positions.len().saturating_mul(15));
        positions.for_each(|at| children.entry(at).or_default().push(rest));
    }
    let (mut at, mut failure) = (0, None);
    let mut keep = |child: &mut Val| {
        let paths = children.remove(&at).unwrap_or_default();
        at += 1;
        let is_kept = !paths.iter().any(|path| path.is_empty());
        if is_kept && !paths.is_empty() {
            *child = delete(take(child), &paths)
                .map_err(|it| failure = Some(it))
                .unwrap_or_default();
        }
        is_kept
    };
    match &mut value {
        Val::Obj(fields) => Rc::make_mut(fields).retain(|_, field| keep(field)),
        Val::Arr(items) => Rc::make_mut(items).retain_mut(keep),
        _ => {}
    }
    failure.map_or(Ok(value), Err)
}
