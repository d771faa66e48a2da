//! The exit statuses of the commands.

use std::process::ExitCode;

/// Something was not done, does not exist, or is damaged.
pub(crate) const FAILED: u8 = 1;
/// The command line is wrong.
pub(crate) const USAGE: u8 = 2;
/// The bridge could not be asked, or the data folder could not be read.
pub(crate) const UNAVAILABLE: u8 = 3;

/// The end of `--help` for commands that ask a bridge.
pub(crate) const HELP: &str = "Exit status: 0 if everything was done, 1 if something was not \
done or does not exist, 2 if the command line is wrong, 3 if the bridge could not be asked, for \
example because the token is wrong or the connection was lost.";

/// 0 if `succeeded`, else [`FAILED`].
pub(crate) fn status(succeeded: bool) -> ExitCode {
    ExitCode::from(if succeeded { 0 } else { FAILED })
}

/// A wrong command line that the parser accepts, because only the combination of arguments is
/// wrong. Its exit status is [`USAGE`].
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct UsageError(pub(crate) String);
