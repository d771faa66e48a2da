//! Changes a parsed expression where jaq would give it another meaning than jq does. For the design
//! see `docs/dev/design-steps.md#the-result-of-jq-or-an-error`.

use std::mem::take;

use jaq_core::load::lex::StrPart;
use jaq_core::load::parse::{BinaryOp, Pattern, Term};
use jaq_core::ops::{Cmp, Math};
use jaq_core::path::{Opt, Part};

use crate::failure::MAX_DEPTH;

/// The name has a space, so that it cannot collide with a variable of the user.
const RIGHT: &str = "$ right";
/// The function that parses the payload. The name has a space, so that no user can call it.
pub(super) const PAYLOAD: &str = " payload";
/// The functions in place of `<`, `<=`, `>` and `>=`. Their first argument is the right operand.
pub(super) const COMPARISONS: [&str; 4] = [" <", " <=", " >", " >="];
/// The function in place of `+` in their operands. Its first argument is the right operand too.
pub(super) const SUM: &str = " +";
/// jaq keeps a path as a linked list, whose drop needs stack for each part.
const MAX_PATH_PARTS: usize = 8 * MAX_DEPTH;
/// The functions whose first argument is a path.
const TAKE_PATHS: [&str; 4] = ["path", "del", "pick", "_modify"];
/// The functions that give their input, or nothing.
const SELECTORS: &str = "
    select empty error values nulls booleans numbers finites normals strings arrays objects iterables scalars";

pub(super) type ParsedTerm<'s> = Term<&'s str>;

/// The left side of an assignment, or the argument of `path`, may give a path of any length.
#[derive(Debug)]
pub(super) struct UnboundedPath;

/// Rewrites `term` and all its parts.
pub(super) fn rewrite(term: &mut ParsedTerm<'_>) -> Result<(), UnboundedPath> {
    children(term).into_iter().try_for_each(rewrite)?;
    *term = match take(term) {
        Term::BinOp(left, op, right) => binary(*left, op, *right),
        // Each part is formatted by itself, so the parts can be added.
        Term::Str(format, parts) if parts.iter().filter(|it| !is_single_part(it)).count() > 1 => {
            let parts = parts.into_iter().map(|part| Term::Str(format, vec![part]));
            let add = |left, right| binary(left, BinaryOp::Math(Math::Add), right);
            parts.reduce(add).unwrap_or_default()
        }
        // jaq would continue with each output of the update, and jq only with the last one.
        Term::Fold(kind, items, pattern, mut arguments) => {
            if let Some(update) = arguments.get_mut(1).filter(|it| !is_single(it)) {
                *update = Term::Call("_one", vec![take(update)]);
            }
            Term::Fold(kind, items, pattern, arguments)
        }
        other => other,
    };
    check_path(term)
}

/// Lets each part of `term` that reads the input of the whole expression parse the payload first. So a
/// payload is parsed only if such a part runs.
pub(super) fn read_payload_lazily(term: &mut ParsedTerm<'_>) {
    let reads_input = match term {
        Term::Call("true" | "false" | "null" | "empty" | "lookup", _) => false,
        Term::Call(name, _) if COMPARISONS.contains(name) || *name == SUM => false,
        // A pattern may have expressions for names, which read the value that it takes apart.
        Term::BinOp(_, BinaryOp::Pipe(Some(pattern)), _) => has_names(pattern),
        Term::Fold(_, items, pattern, arguments) => {
            if !has_names(pattern) {
                // Only the items and the first value get the input.
                return [&mut **items]
                    .into_iter()
                    .chain(arguments.first_mut())
                    .for_each(read_payload_lazily);
            }
            true
        }
        Term::Id | Term::Recurse | Term::Call(..) | Term::Def(..) => true,
        // `{a}` is `{a: .a}`.
        Term::Obj(fields) => fields
            .iter()
            .any(|(name, value)| value.is_none() && !matches!(name, Term::Var(_))),
        Term::IfThenElse(_, otherwise) => {
            otherwise.get_or_insert_default();
            false
        }
        Term::BinOp(first, BinaryOp::Pipe(None), _) | Term::TryCatch(first, _) => {
            return read_payload_lazily(first);
        }
        _ => false,
    };
    if reads_input {
        let payload = Box::new(Term::Call(PAYLOAD, Vec::new()));
        *term = match take(term) {
            Term::Id => *payload,
            other => Term::BinOp(payload, BinaryOp::Pipe(None), Box::new(other)),
        };
    } else {
        children(term).into_iter().for_each(read_payload_lazily);
    }
}

fn check_path(term: &ParsedTerm<'_>) -> Result<(), UnboundedPath> {
    let path = match term {
        Term::Call(name, arguments) if TAKE_PATHS.contains(name) => arguments.first(),
        Term::BinOp(_, BinaryOp::Pipe(Some(Pattern::Var(RIGHT))), body) => return check_path(body),
        _ => None,
    };
    let parts = path.map_or(Some(0), path_parts);
    parts
        .filter(|parts| *parts <= MAX_PATH_PARTS)
        .map(drop)
        .ok_or(UnboundedPath)
}

fn binary<'s>(
    left: ParsedTerm<'s>,
    op: BinaryOp<&'s str>,
    right: ParsedTerm<'s>,
) -> ParsedTerm<'s> {
    let with_right = |op, left| Term::BinOp(Box::new(left), op, Box::new(Term::Var(RIGHT)));
    let modify = |paths, update| Term::Call("_modify", vec![paths, update]);
    let body = match op {
        // jaq would look for each path in the value that it has already changed.
        BinaryOp::Update => return modify(left, right),
        BinaryOp::Assign => modify(left, Term::Var(RIGHT)),
        BinaryOp::UpdateMath(math) => modify(left, with_right(BinaryOp::Math(math), Term::Id)),
        BinaryOp::UpdateAlt => modify(left, with_right(BinaryOp::Alt, Term::Id)),
        // In jq, the outputs of the right side are the outer loop.
        BinaryOp::Cmp(Cmp::Lt) => return comparison(COMPARISONS[0], left, right),
        BinaryOp::Cmp(Cmp::Le) => return comparison(COMPARISONS[1], left, right),
        BinaryOp::Cmp(Cmp::Gt) => return comparison(COMPARISONS[2], left, right),
        BinaryOp::Cmp(Cmp::Ge) => return comparison(COMPARISONS[3], left, right),
        BinaryOp::Math(_) | BinaryOp::Cmp(_) if !is_single(&left) && !is_single(&right) => {
            with_right(op, left)
        }
        _ => return Term::BinOp(Box::new(left), op, Box::new(right)),
    };
    let bind = BinaryOp::Pipe(Some(Pattern::Var(RIGHT)));
    Term::BinOp(Box::new(right), bind, Box::new(body))
}

fn comparison<'s>(name: &'s str, left: ParsedTerm<'s>, right: ParsedTerm<'s>) -> ParsedTerm<'s> {
    Term::Call(name, vec![with_strict_sums(right), with_strict_sums(left)])
}

fn with_strict_sums(term: ParsedTerm<'_>) -> ParsedTerm<'_> {
    let Term::BinOp(left, BinaryOp::Math(math), right) = term else {
        return term;
    };
    let [left, right] = [*left, *right].map(with_strict_sums);
    match math {
        Math::Add => Term::Call(SUM, vec![right, left]),
        _ => Term::BinOp(Box::new(left), BinaryOp::Math(math), Box::new(right)),
    }
}

/// Whether `term` surely has exactly one output, unless it fails.
pub(super) fn is_single(term: &ParsedTerm<'_>) -> bool {
    match term {
        Term::Id | Term::Num(_) | Term::Var(_) | Term::Arr(_) => true,
        Term::Str(_, parts) => parts.iter().all(is_single_part),
        Term::Path(start, path) => {
            let is_index = |part: &Part<_>| matches!(part, Part::Index(index) if is_single(index));
            is_single(start)
                && path
                    .0
                    .iter()
                    .all(|(part, opt)| is_index(part) && matches!(opt, Opt::Essential))
        }
        _ => false,
    }
}

fn is_single_part(part: &StrPart<&str, ParsedTerm<'_>>) -> bool {
    !matches!(part, StrPart::Term(term) if !is_single(term))
}

/// The most parts that `term` adds to a path; `None` if it may loop.
fn path_parts(term: &ParsedTerm<'_>) -> Option<usize> {
    Some(match term {
        Term::Recurse => MAX_DEPTH,
        Term::Path(start, path) => path_parts(start)? + path.0.len(),
        Term::BinOp(left, BinaryOp::Pipe(None), right) => path_parts(left)? + path_parts(right)?,
        Term::BinOp(_, BinaryOp::Pipe(Some(_)), body)
        | Term::TryCatch(body, _)
        | Term::Label(_, body) => path_parts(body)?,
        Term::BinOp(left, BinaryOp::Comma | BinaryOp::Alt, right) => {
            path_parts(left)?.max(path_parts(right)?)
        }
        Term::IfThenElse(branches, otherwise) => {
            let mut branches = branches
                .iter()
                .map(|(_, then)| then)
                .chain(otherwise.as_deref());
            branches.try_fold(0, |most, branch| Some(path_parts(branch)?.max(most)))?
        }
        Term::Call(name, arguments) => match (*name, arguments.as_slice()) {
            ("first" | "last", []) | ("nth", [_]) => 1,
            ("recurse", []) | ("getpath", [_]) => MAX_DEPTH,
            ("first" | "last", [inner]) | ("limit" | "nth", [_, inner]) => path_parts(inner)?,
            _ if SELECTORS.split_ascii_whitespace().any(|it| it == *name) => 0,
            _ => return None,
        },
        Term::Fold(..) | Term::Def(..) => return None,
        // The others are no paths, which is an error when they run.
        _ => 0,
    })
}

pub(super) fn children<'a, 's>(term: &'a mut ParsedTerm<'s>) -> Vec<&'a mut ParsedTerm<'s>> {
    let mut found = Vec::new();
    match term {
        Term::Id | Term::Recurse | Term::Num(_) | Term::Var(_) | Term::Break(_) | Term::Def(..) => {
        }
        Term::Str(_, parts) => found.extend(parts.iter_mut().filter_map(|part| match part {
            StrPart::Term(term) => Some(term),
            _ => None,
        })),
        Term::Arr(items) => found.extend(items.as_deref_mut()),
        Term::Obj(fields) => {
            for (name, value) in fields {
                found.extend([name].into_iter().chain(value));
            }
        }
        Term::Neg(inner) | Term::Label(_, inner) => found.push(inner),
        Term::BinOp(left, op, right) => {
            found.extend([&mut **left, right]);
            if let BinaryOp::Pipe(Some(pattern)) = op {
                add_names(pattern, &mut found);
            }
        }
        Term::Fold(_, items, pattern, arguments) => {
            found.extend([&mut **items].into_iter().chain(arguments));
            add_names(pattern, &mut found);
        }
        Term::TryCatch(body, handler) => {
            found.extend([&mut **body].into_iter().chain(handler.as_deref_mut()));
        }
        Term::IfThenElse(branches, otherwise) => {
            let branches = branches
                .iter_mut()
                .flat_map(|(condition, then)| [condition, then]);
            found.extend(branches.chain(otherwise.as_deref_mut()));
        }
        Term::Call(_, arguments) => found.extend(arguments),
        Term::Path(start, path) => {
            found.push(start);
            for (part, _) in &mut path.0 {
                match part {
                    Part::Index(index) => found.push(index),
                    Part::Range(from, to) => found.extend(from.iter_mut().chain(to)),
                }
            }
        }
    }
    found
}

/// Adds the expressions for the names of fields in a pattern.
fn add_names<'a, 's>(pattern: &'a mut Pattern<&'s str>, found: &mut Vec<&'a mut ParsedTerm<'s>>) {
    match pattern {
        Pattern::Var(_) => {}
        Pattern::Arr(items) => items.iter_mut().for_each(|item| add_names(item, found)),
        Pattern::Obj(fields) => {
            for (name, value) in fields {
                found.push(name);
                add_names(value, found);
            }
        }
    }
}

fn has_names(pattern: &mut Pattern<&str>) -> bool {
    let mut names = Vec::new();
    add_names(pattern, &mut names);
    !names.is_empty()
}
