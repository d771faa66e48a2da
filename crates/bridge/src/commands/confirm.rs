//! Asks the operator to confirm a change.

use std::io::{self, BufRead as _, IsTerminal as _, Write as _};
use std::process::ExitCode;

use crate::exit::{self, UsageError};
use crate::output;

/// Returns whether the operator says yes. Without a terminal this is an error.
pub(super) fn ask(question: &str) -> anyhow::Result<bool> {
    if !io::stdin().is_terminal() || !io::stderr().is_terminal() {
        let wrong = "there is no terminal for a confirmation: use --yes";
        return Err(UsageError(format!("{wrong} ({question})")).into());
    }
    write!(io::stderr(), "{question}? [y/N] ")?;
    let mut answer = String::new();
    io::stdin().lock().read_line(&mut answer)?;
    Ok(is_yes(&answer))
}

/// The end of a command that the operator has not confirmed.
pub(super) fn nothing_done() -> anyhow::Result<ExitCode> {
    output::eprint("nothing was done\n")?;
    Ok(exit::status(false))
}

/// Only `y` and `yes` count as yes.
fn is_yes(answer: &str) -> bool {
    matches!(answer.trim().to_ascii_lowercase().as_str(), "y" | "yes")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_y_and_yes_mean_yes() {
        for yes in ["y\n", "Y\r\n", "yes", " Yes \n"] {
            assert!(is_yes(yes), "{yes:?}");
        }
        for no in ["", "\n", "n", "j", "yy", "yes!"] {
            assert!(!is_yes(no), "{no:?}");
        }
    }
}
