//! Standard output and standard error. A closed pipe, for example to `head`, is not an error.
//!
//! No character that controls a terminal passes here, even if a command has not escaped it. Only
//! the command can tell its own line ends from those of other people, so it still escapes them.

use std::io::{self, IsTerminal as _, Write as _};
use std::process::ExitCode;

use bridge_config::ColorMode;
use bridge_core::escape::{escape_json, escape_where, is_unsafe};
use serde::Serialize;

use crate::exit;

/// Writes `text` to standard output, as the end of a command that has succeeded.
pub(crate) fn print(text: impl AsRef<str>) -> anyhow::Result<ExitCode> {
    write_stdout(text).map(|_| ExitCode::SUCCESS)
}

/// Writes `bytes` to standard output as they are, unless it is a terminal.
pub(crate) fn print_raw(bytes: &[u8]) -> anyhow::Result<ExitCode> {
    let written = if io::stdout().is_terminal() {
        write_bytes(sanitize(&String::from_utf8_lossy(bytes), ColorMode::Plain).as_bytes())
    } else {
        write_bytes(bytes)
    };
    written.map(|_| ExitCode::SUCCESS)
}

/// Like [`write_json`], as the end of a command that has succeeded.
pub(crate) fn print_json(value: &impl Serialize) -> anyhow::Result<ExitCode> {
    write_json(value).map(|()| ExitCode::SUCCESS)
}

/// Writes `value` to standard output as JSON on several lines, with sorted fields.
pub(crate) fn write_json(value: &impl Serialize) -> anyhow::Result<()> {
    let text = format!("{:#}\n", serde_json::to_value(value)?);
    write_stdout(escape_json(&text)).map(drop)
}

/// Writes `text` to standard output. Returns false if the reader has closed the pipe.
pub(crate) fn write_stdout(text: impl AsRef<str>) -> anyhow::Result<bool> {
    write_bytes(sanitize(text.as_ref(), paint_stdout()).as_bytes())
}

pub(super) fn write_bytes(bytes: &[u8]) -> anyhow::Result<bool> {
    let mut stdout = io::stdout().lock();
    ignore_closed_pipe(stdout.write_all(bytes).and_then(|()| stdout.flush()))
}

/// Writes `text` to standard error.
pub(crate) fn eprint(text: impl AsRef<str>) -> anyhow::Result<()> {
    let text = sanitize(text.as_ref(), paint_stderr());
    ignore_closed_pipe(io::stderr().lock().write_all(text.as_bytes())).map(drop)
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

/// Escapes the unsafe characters, except line ends, tabs and the colours of `paint`.
fn sanitize(text: &str, paint: ColorMode) -> String {
    let escape = |text| escape_where(text, |c| is_unsafe(c) && !matches!(c, '\n' | '\t'));
    let is_colour = |rest: &str| {
        let codes = rest.split_once('m').map(|(codes, _)| codes.split(';'));
        let is_known = |code: &str| matches!(code.parse(), Ok(0_u8 | 1 | 31..=36 | 91..=96));
        paint == ColorMode::Coloured && codes.is_some_and(|mut codes| codes.all(is_known))
    };
    let mut parts = text.split("\x1b[");
    let mut out = escape(parts.next().unwrap_or_default());
    for rest in parts {
        out.push_str(if is_colour(rest) { "\x1b[" } else { r"\u{1b}[" });
        out.push_str(&escape(rest));
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_colours_reach_a_terminal_even_if_a_command_has_not_escaped_its_text() {
        let red = ColorMode::Coloured.red("a\\b");
        let text = format!("{red}\n\x1b[2J\x1b[8m\x1b]0;x\x07\u{9b}\u{202e}\r");
        let rest = r"\u{1b}[2J\u{1b}[8m\u{1b}]0;x\u{7}\u{9b}\u{202e}\r";
        assert_eq!(
            sanitize(&text, ColorMode::Coloured),
            format!("{red}\n{rest}")
        );
        assert!(!sanitize(&text, ColorMode::Plain).contains('\x1b'));
    }
}
