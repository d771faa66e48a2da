//! What an error of the database means. Only its SQLSTATE and its named fields decide this (I01).

use std::error::Error as StdError;
use std::io;

use bridge_core::{Answer, Reason, Refusal};
use bridge_postgres::cause;
use bridge_transport_kit::LinkFault;
use tokio_postgres::Error;
use tokio_postgres::error::{DbError, Severity, SqlState};

use crate::row::RowLayout;
use crate::table::InsertStatement;

/// The answer for `rows` rows whose `INSERT` has failed, although the table fits them.
pub(crate) fn of_rows(
    error: &Error,
    layout: &RowLayout,
    insert: &InsertStatement,
    rows: usize,
) -> Result<Answer, LinkFault> {
    let error = of_statement(error)?;
    let (code, detail) = (error.code(), describe(error));
    // A missing partition has the code of a check, but no constraint. It may be missing for all rows,
    // and so may the value of a column that the binding does not write.
    let is_unwritten = |column| !layout.columns.iter().any(|name| name == column);
    let may_be_general = (*code == SqlState::CHECK_VIOLATION && error.constraint().is_none())
        || (*code == SqlState::NOT_NULL_VIOLATION && error.column().is_some_and(is_unwritten))
        // A server that stops writes before a wraparound of its transaction ids has this code too.
        || (*code == SqlState::PROGRAM_LIMIT_EXCEEDED && error.constraint().is_none());
    // A sequence is at its end, or gives numbers that the table already has, as after an import.
    let is_of_sequence = |index: &str| insert.sequence_indexes.iter().any(|name| name == index);
    let sequence_has_failed = *code == SqlState::SEQUENCE_GENERATOR_LIMIT_EXCEEDED
        || (*code == SqlState::UNIQUE_VIOLATION && error.constraint().is_some_and(is_of_sequence));
    Ok(match class(code) {
        _ if is_contention(code) || sequence_has_failed => Answer::Unavailable(detail),
        // After this fault, the batches are smaller.
        _ if *code == SqlState::QUERY_CANCELED && rows > 1 => return Err(overloaded(detail)),
        // Data exception, integrity constraint, the check option of a view, RAISE in a trigger.
        "22" | "23" | "44" | "P0" if !may_be_general => Answer::Refused(Refusal::Rejected, detail),
        // Program limit exceeded: a value is too large for its index, or is nested too deeply.
        "54" if !may_be_general => Answer::Refused(Refusal::TooLarge, detail),
        // For example a policy for rows, or a trigger with a mistake.
        _ => Answer::Failed {
            reason: Reason::DestinationFailed,
            detail: Some(detail),
        },
    })
}

/// The answer for all rows of a table, after a statement without rows has failed.
pub(crate) fn of_table(error: &Error) -> Result<Answer, LinkFault> {
    let error = of_statement(error)?;
    let (code, detail) = (error.code(), describe(error));
    Ok(
        if is_contention(code) || *code == SqlState::QUERY_CANCELED {
            Answer::Unavailable(detail)
        } else if *code == SqlState::INSUFFICIENT_PRIVILEGE {
            Answer::Refused(Refusal::Forbidden, detail)
        } else {
            Answer::Refused(Refusal::NotFound, detail)
        },
    )
}

/// The error, unless it is about the whole server or the connection.
fn of_statement(error: &Error) -> Result<&DbError, LinkFault> {
    let Some(error) = error.as_db_error() else {
        let has_ended =
            error.is_closed() || error.source().is_some_and(<dyn StdError>::is::<io::Error>);
        return Err(if has_ended {
            LinkFault::Closed(cause(error))
        } else {
            LinkFault::Unavailable(cause(error))
        });
    };
    let code = error.code();
    // After a failover, a new connection may reach a server that accepts writes.
    let needs_connection = error.parsed_severity() != Some(Severity::Error)
        || *code == SqlState::READ_ONLY_SQL_TRANSACTION;
    match class(code) {
        _ if needs_connection => Err(LinkFault::Unavailable(describe(error))),
        // Connection exception, system error.
        "08" | "58" => Err(LinkFault::Unavailable(describe(error))),
        // Insufficient resources: the disk or the memory is full.
        "53" => Err(overloaded(describe(error))),
        _ => Ok(error),
    }
}

/// A lock that another client holds, or a deadlock.
fn is_contention(code: &SqlState) -> bool {
    class(code) == "40" || *code == SqlState::LOCK_NOT_AVAILABLE
}

fn class(code: &SqlState) -> &str {
    code.code().get(..2).unwrap_or_default()
}

/// The detail of an error is left out, because it may repeat the whole row.
fn describe(error: &DbError) -> String {
    format!("{} (SQLSTATE {})", error.message(), error.code().code())
}

const fn overloaded(detail: String) -> LinkFault {
    LinkFault::Overloaded {
        detail,
        retry_after: None,
    }
}
