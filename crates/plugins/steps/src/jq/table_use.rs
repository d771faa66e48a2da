//! Finds the tables and the columns that an expression reads, without running it.

use jaq_core::load::lex::StrPart;
use jaq_core::load::parse::{BinaryOp, Pattern, Term};
use jaq_core::path::{Part, Path};

use super::rewrite::{ParsedTerm, children};

/// The table of each `lookup` in `term`; `None` for one whose name is not a plain string.
pub(super) fn looked_up<'s>(term: &mut ParsedTerm<'s>) -> Vec<Option<&'s str>> {
    let mut names: Vec<_> = children(term).into_iter().flat_map(looked_up).collect();
    if let Term::Call("lookup", arguments) = term {
        names.push(match arguments.as_slice() {
            [table, _] => plain_string(table),
            _ => None,
        });
    }
    names
}

/// The table and the column of each field that `term` reads of a row: behind `lookup("table"; key)`, behind a `|`
/// after it, or of a variable that has its result.
pub(super) fn looked_up_columns<'s>(term: &mut ParsedTerm<'s>) -> Vec<(&'s str, &'s str)> {
    let (table, columns) = match term {
        Term::Path(row, path) => (table_of(row), Vec::from_iter(first_field(path))),
        Term::BinOp(row, BinaryOp::Pipe(pattern), next) if let Some(table) = table_of(row) => {
            let columns = match pattern {
                None => fields_of_input(next),
                Some(Pattern::Var(name)) => fields_of_variable(next, name),
                Some(_) => Vec::new(),
            };
            (Some(table), columns)
        }
        _ => (None, Vec::new()),
    };
    let own = columns
        .into_iter()
        .filter_map(|column| Some((table?, column)));
    let inner = children(term).into_iter().flat_map(looked_up_columns);
    own.chain(inner).collect()
}

/// The table whose row `term` gives, also with a default behind `//`.
fn table_of<'s>(term: &ParsedTerm<'s>) -> Option<&'s str> {
    match term {
        Term::Call("lookup", arguments) => plain_string(arguments.first()?),
        Term::BinOp(row, BinaryOp::Alt, _) => table_of(row),
        _ => None,
    }
}

fn first_field<'s>(path: &Path<ParsedTerm<'s>>) -> Option<&'s str> {
    match path.0.first()? {
        (Part::Index(index), _) => plain_string(index),
        _ => None,
    }
}

fn fields_of_input<'s>(term: &mut ParsedTerm<'s>) -> Vec<&'s str> {
    let mut found = Vec::new();
    match term {
        Term::Path(start, path) if matches!(**start, Term::Id) => {
            return Vec::from_iter(first_field(path));
        }
        Term::BinOp(first, BinaryOp::Pipe(None), _) => return fields_of_input(first),
        // These run their parts on other values.
        Term::Call(..)
        | Term::Fold(..)
        | Term::TryCatch(..)
        | Term::BinOp(
            _,
            BinaryOp::Assign | BinaryOp::Update | BinaryOp::UpdateMath(_) | BinaryOp::UpdateAlt,
            _,
        ) => return found,
        Term::Obj(fields) => {
            let short = fields.iter().filter(|(_, value)| value.is_none());
            found.extend(short.filter_map(|(name, _)| plain_string(name)));
        }
        _ => {}
    }
    found.extend(children(term).into_iter().flat_map(fields_of_input));
    found
}

fn fields_of_variable<'s>(term: &mut ParsedTerm<'s>, variable: &str) -> Vec<&'s str> {
    match term {
        Term::Path(start, path) if matches!(**start, Term::Var(name) if name == variable) => {
            Vec::from_iter(first_field(path))
        }
        Term::BinOp(value, BinaryOp::Pipe(Some(Pattern::Var(name))), _) if *name == variable => {
            fields_of_variable(value, variable)
        }
        _ => children(term)
            .into_iter()
            .flat_map(|it| fields_of_variable(it, variable))
            .collect(),
    }
}

fn plain_string<'s>(term: &ParsedTerm<'s>) -> Option<&'s str> {
    match term {
        Term::Str(None, parts) => match parts.as_slice() {
            [StrPart::Str(text)] => Some(text),
            _ => None,
        },
        _ => None,
    }
}
