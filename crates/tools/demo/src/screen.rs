//! The output of the demo: a panel that is redrawn on a terminal, or else single lines.

use std::fmt::Write as _;
use std::io::{self, IsTerminal as _, Stdout, Write as _};

use super::text::TextLine;
use super::view::MIN_WIDTH;

/// The panel needs this many rows. On a smaller terminal it would scroll.
const MIN_ROWS: usize = 24;
/// The width if it cannot be found out.
const USUAL_WIDTH: usize = 80;

/// The facts about the terminal and the environment that decide how the demo is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TerminalInfo {
    /// Standard output is a terminal.
    pub(crate) terminal: bool,
    /// The terminal does not understand escape sequences, or this runs on a build server.
    pub(crate) plain: bool,
    /// The user wants no colours: <https://no-color.org>.
    pub(crate) no_colour: bool,
    /// Columns and rows.
    pub(crate) size: Option<(usize, usize)>,
}

impl TerminalInfo {
    /// Reads the terminal and the environment.
    pub(crate) fn look() -> Self {
        let set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        Self {
            terminal: io::stdout().is_terminal(),
            plain: set("CI") || std::env::var_os("TERM").is_none_or(|term| term == "dumb"),
            no_colour: set("NO_COLOR"),
            size: size(),
        }
    }

    fn has_panel(&self) -> bool {
        let fits = |(columns, rows)| columns >= MIN_WIDTH && rows >= MIN_ROWS;
        self.terminal && !self.plain && self.size.is_some_and(fits)
    }

    const fn has_colours(&self) -> bool {
        self.terminal && !self.plain && !self.no_colour
    }
}

/// The columns and rows of the terminal.
fn size() -> Option<(usize, usize)> {
    let size = rustix::termios::tcgetwinsize(io::stdout()).ok()?;
    (size.ws_col > 0).then_some((size.ws_col.into(), size.ws_row.into()))
}

/// The current number of columns. The user may resize the terminal at any time.
pub(crate) fn width() -> usize {
    size().map_or(USUAL_WIDTH, |(columns, _)| columns)
}

/// The screen. When it is dropped, it shows the cursor again.
#[derive(Debug)]
pub(crate) struct Screen {
    out: Stdout,
    panel: bool,
    colours: bool,
    /// How many lines of the panel are above the cursor.
    drawn: usize,
}

impl Screen {
    /// A screen with or without a panel and colours, as the surroundings allow.
    pub(crate) fn open(surroundings: TerminalInfo) -> Self {
        Self {
            out: io::stdout(),
            panel: surroundings.has_panel(),
            colours: surroundings.has_colours(),
            drawn: 0,
        }
    }

    /// Whether there is a panel. Without it, the demo prints lines.
    pub(crate) const fn has_panel(&self) -> bool {
        self.panel
    }

    /// Prints lines that stay on the screen.
    pub(crate) fn print(&mut self, lines: &[TextLine]) -> io::Result<()> {
        let mut text = String::new();
        for line in lines {
            text.push_str(&line.render(usize::MAX, self.colours));
            text.push('\n');
        }
        self.drawn = 0;
        self.out.write_all(text.as_bytes())?;
        self.out.flush()
    }

    /// Replaces the panel by a new one, with a single write so that it does not flicker.
    pub(crate) fn draw(&mut self, lines: &[TextLine]) -> io::Result<()> {
        let frame = frame(lines, self.drawn, width(), self.colours);
        self.drawn = lines.len();
        self.out.write_all(frame.as_bytes())?;
        self.out.flush()
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        if self.panel {
            // Show the cursor again. An error cannot be reported here.
            let _ = self.out.write_all(b"\x1b[?25h");
            let _ = self.out.flush();
        }
    }
}

/// The text that replaces the `drawn` lines above the cursor by `lines`.
fn frame(lines: &[TextLine], drawn: usize, width: usize, colours: bool) -> String {
    let mut text = String::from("\x1b[?25l");
    if drawn > 0 {
        // Writing to a `String` cannot fail.
        let _ = write!(text, "\x1b[{drawn}A");
    }
    text.push('\r');
    for line in lines {
        // Leave the last column free, because a full line wraps on some terminals.
        text.push_str(&line.render(width.saturating_sub(1), colours));
        text.push_str("\x1b[K\n");
    }
    text.push_str("\x1b[J");
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::Style;

    const TERMINAL: TerminalInfo = TerminalInfo {
        terminal: true,
        plain: false,
        no_colour: false,
        size: Some((80, 24)),
    };

    #[test]
    fn a_panel_needs_a_real_terminal_that_is_large_enough() {
        let with = |change: fn(&mut TerminalInfo)| {
            let mut surroundings = TERMINAL;
            change(&mut surroundings);
            (surroundings.has_panel(), surroundings.has_colours())
        };
        assert_eq!(with(|_| ()), (true, true));
        assert_eq!(with(|it| it.terminal = false), (false, false));
        assert_eq!(with(|it| it.plain = true), (false, false));
        assert_eq!(with(|it| it.no_colour = true), (true, false));
        assert_eq!(with(|it| it.size = Some((59, 24))), (false, true));
        assert_eq!(with(|it| it.size = Some((80, 23))), (false, true));
        assert_eq!(with(|it| it.size = None), (false, true));
    }

    #[test]
    fn a_frame_replaces_the_one_before() {
        let lines = [
            TextLine::new().with(Style::Plain, "one"),
            TextLine::new().with(Style::Plain, "two and more"),
        ];
        assert_eq!(
            frame(&lines, 2, 8, false),
            "\x1b[?25l\x1b[2A\rone\x1b[K\ntwo and\x1b[K\n\x1b[J"
        );
        assert!(!frame(&lines, 0, 8, false).contains("\x1b[0A"));
    }
}
