//! Standard output and standard error. A closed pipe, for example to `head`, is not an error.

use std::io::{self, IsTerminal as _, Write as _};
use std::process::ExitCode;

use bridge_config::ColorMode;
use serde::Serialize;

use super::escape::escape_json;
use crate::exit;

/// Writes `text` to standard output.
pub(crate) fn print(text: impl AsRef<[u8]>) -> anyhow::Result<ExitCode> {
    write_stdout(text.as_ref()).map(|_| ExitCode::SUCCESS)
}

/// Writes `value` to standard output as JSON on several lines, with sorted fields.
pub(crate) fn print_json(value: &impl Serialize) -> anyhow::Result<ExitCode> {
    print(escape_json(&format!(
        "{:#}\n",
        serde_json::to_value(value)?
    )))
}

/// Writes `bytes` to standard output. Returns false if the reader has closed the pipe.
pub(crate) fn write_stdout(bytes: &[u8]) -> anyhow::Result<bool> {
    let mut stdout = io::stdout().lock();
    ignore_closed_pipe(stdout.write_all(bytes).and_then(|()| stdout.flush()))
}

/// Writes `text` to standard error.
pub(crate) fn eprint(text: impl AsRef<[u8]>) -> anyhow::Result<()> {
    ignore_closed_pipe(io::stderr().lock().write_all(text.as_ref())).map(drop)
}

/// Reports that the command could not do what was asked. The caller has escaped `why`.
pub(crate) fn fail(why: &str) -> anyhow::Result<ExitCode> {
    eprint(format!("{} {why}\n", paint_stderr().red("error:")))?;
    Ok(exit::status(false))
}

/// Returns false if the reader has closed the pipe.
pub(crate) fn ignore_closed_pipe(written: io::Result<()>) -> anyhow::Result<bool> {
    match written {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(error.into()),
    }
}

pub(crate) fn paint_stdout() -> ColorMode {
    paint(io::stdout().is_terminal())
}

pub(crate) fn paint_stderr() -> ColorMode {
    paint(io::stderr().is_terminal())
}

fn paint(terminal: bool) -> ColorMode {
    if terminal && std::env::var_os("NO_COLOR").is_none() {
        ColorMode::Coloured
    } else {
        ColorMode::Plain
    }
}
