//! Finds the conditions that are wrong for each message: those that never give one boolean, and `=` where `==` was
//! meant. An assignment gives the changed value, so `if` or `select` would always hold.

use bridge_core::InvalidStep;
use jaq_core::load::parse::{BinaryOp, Term};
use jaq_core::ops::Math;

use super::rewrite::{ParsedTerm, children, is_single};

/// The functions that never give a boolean.
const NOT_BOOLEAN: &str = "
    null empty type length tostring tonumber tojson keys to_entries map split join floor ceil round abs
    ascii_downcase ascii_upcase trim match capture scan sub gsub index indices lookup numbers strings arrays objects";
/// The variables of the bridge. None of them is a boolean.
const VARIABLES: [&str; 7] = [
    "$topic",
    "$levels",
    "$headers",
    "$received",
    "$time",
    "$text",
    "$bytes",
];

/// Refuses a condition that can never give exactly one `true` or `false`.
pub(super) fn check_result(term: &ParsedTerm<'_>) -> Result<(), InvalidStep> {
    let (message, remedy) = match term {
        Term::BinOp(_, BinaryOp::Pipe(_), last) => return check_result(last),
        Term::BinOp(left, BinaryOp::Comma, right) if has_output(left) && has_output(right) => (
            "this needs one `true` or `false`, but `,` gives several results",
            "write a decimal point, as in 1.5, and join conditions with `and` or `or`",
        ),
        Term::Call("select", _) => (
            "this needs `true` or `false`, but `select` gives the message or nothing",
            "write only the condition, without `select`",
        ),
        _ if is_never_boolean(term) => (
            "this needs `true` or `false`, but it always gives another value",
            "compare the value, as in `.temp > 80` or `.state == \"on\"`",
        ),
        _ => return Ok(()),
    };
    Err(InvalidStep::new(message, remedy))
}

/// Whether `term` has at least one output, unless it fails.
fn has_output(term: &ParsedTerm<'_>) -> bool {
    match term {
        Term::BinOp(left, BinaryOp::Comma, right) => has_output(left) || has_output(right),
        Term::BinOp(
            left,
            BinaryOp::Cmp(_) | BinaryOp::Math(_) | BinaryOp::And | BinaryOp::Or,
            right,
        ) => has_output(left) && has_output(right),
        Term::Neg(inner) => has_output(inner),
        Term::Call("true" | "false", _) => true,
        other => is_single(other),
    }
}

fn is_never_boolean(term: &ParsedTerm<'_>) -> bool {
    match term {
        // `null + true` is `true`.
        Term::BinOp(left, BinaryOp::Math(Math::Add), right) => [left, right]
            .iter()
            .any(|it| matches!(***it, Term::Num(_) | Term::Str(..))),
        Term::Num(_)
        | Term::Str(..)
        | Term::Arr(_)
        | Term::Obj(_)
        | Term::Neg(_)
        | Term::BinOp(_, BinaryOp::Math(_), _) => true,
        Term::Var(name) => VARIABLES.contains(name),
        Term::Call(name, _) => NOT_BOOLEAN.split_ascii_whitespace().any(|it| it == *name),
        Term::BinOp(_, BinaryOp::Pipe(_), last) => is_never_boolean(last),
        Term::BinOp(left, BinaryOp::Comma | BinaryOp::Alt, right) => {
            is_never_boolean(left) && is_never_boolean(right)
        }
        Term::IfThenElse(branches, Some(otherwise)) => {
            branches.iter().all(|(_, then)| is_never_boolean(then)) && is_never_boolean(otherwise)
        }
        _ => false,
    }
}

/// Refuses an assignment that is used as a condition. `is_condition` says whether `term` as a whole is one.
pub(super) fn check(term: &mut ParsedTerm<'_>, is_condition: bool) -> Result<(), InvalidStep> {
    let has_assignment = match &*term {
        whole if is_condition && gives_assignment(whole) => true,
        Term::IfThenElse(branches, _) => branches.iter().any(|(it, _)| gives_assignment(it)),
        Term::BinOp(left, BinaryOp::And | BinaryOp::Or, right) => {
            gives_assignment(left) || gives_assignment(right)
        }
        Term::BinOp(left, BinaryOp::Pipe(None), right) => {
            matches!(**right, Term::Call("not", _)) && gives_assignment(left)
        }
        Term::Call("select" | "any" | "all", arguments) => {
            arguments.last().is_some_and(gives_assignment)
        }
        _ => false,
    };
    if has_assignment {
        return Err(InvalidStep::new(
            "this needs true or false, but it has an assignment",
            "write `==` to compare; `=` changes a field",
        ));
    }
    children(term)
        .into_iter()
        .try_for_each(|it| check(it, false))
}

/// Whether an output of `term` is the result of an assignment.
fn gives_assignment(term: &ParsedTerm<'_>) -> bool {
    match term {
        Term::BinOp(left, op, right) => match op {
            BinaryOp::Assign | BinaryOp::Update | BinaryOp::UpdateMath(_) | BinaryOp::UpdateAlt => {
                true
            }
            BinaryOp::Pipe(_) => gives_assignment(right),
            BinaryOp::Comma | BinaryOp::Alt => gives_assignment(left) || gives_assignment(right),
            _ => false,
        },
        Term::IfThenElse(branches, otherwise) => {
            let branches = branches.iter().map(|(_, then)| then);
            branches.chain(otherwise.as_deref()).any(gives_assignment)
        }
        Term::TryCatch(body, _) => gives_assignment(body),
        _ => false,
    }
}
