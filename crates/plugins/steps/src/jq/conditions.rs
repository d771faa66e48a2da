//! Finds `=` where `==` was meant. An assignment gives the changed value, which is no boolean. So a filter
//! fails on each message, and `if` or `select` always holds.

use bridge_core::InvalidStep;
use jaq_core::load::parse::{BinaryOp, Term};

use super::rewrite::{ParsedTerm, children};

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
