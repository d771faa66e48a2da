//! The output of the demo: a panel that is redrawn on a terminal, or else single lines.

use std::io;

use console::Term;

use super::text::TextLine;
use super::view::MIN_WIDTH;

/// The panel needs this many rows. On a smaller terminal it would scroll.
const MIN_ROWS: u16 = 24;

/// The screen. When it is dropped, it shows the cursor again.
#[derive(Debug)]
pub(crate) struct Screen {
    /// Has a buffer, so that a panel is written at once and does not flicker.
    terminal: Term,
    panel: bool,
    colours: bool,
    /// How many lines of the panel are above the cursor.
    drawn: usize,
}

impl Screen {
    /// Standard output, with a panel and colours if it can show them.
    pub(crate) fn open() -> Self {
        let terminal = Term::buffered_stdout();
        // A build server may have a terminal, but its log keeps each frame.
        let is_build_server = std::env::var_os("CI").is_some_and(|value| !value.is_empty());
        let is_plain = is_build_server || console::is_dumb();
        Self {
            panel: !is_plain && terminal.size_checked().is_some_and(fits_panel),
            colours: !is_plain && terminal.features().colors_supported(),
            terminal,
            drawn: 0,
        }
    }

    /// Whether there is a panel. Without it, the demo prints lines.
    pub(crate) const fn has_panel(&self) -> bool {
        self.panel
    }

    /// The current number of columns. The user may resize the terminal at any time.
    pub(crate) fn width(&self) -> usize {
        let (_, columns) = self.terminal.size();
        columns.into()
    }

    /// Prints lines that stay on the screen.
    pub(crate) fn print(&mut self, lines: &[TextLine]) -> io::Result<()> {
        for line in lines {
            self.terminal
                .write_line(&line.render(usize::MAX, self.colours))?;
        }
        self.drawn = 0;
        self.terminal.flush()
    }

    /// Replaces the panel by a new one.
    pub(crate) fn draw(&mut self, lines: &[TextLine]) -> io::Result<()> {
        // Leave the last column free, because a full line wraps on some terminals.
        let width = self.width().saturating_sub(1);
        self.terminal.hide_cursor()?;
        self.terminal.move_cursor_up(self.drawn)?;
        for line in lines {
            self.terminal.clear_line()?;
            self.terminal
                .write_line(&line.render(width, self.colours))?;
        }
        self.terminal.clear_to_end_of_screen()?;
        self.drawn = lines.len();
        self.terminal.flush()
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        if self.panel {
            // An error cannot be reported here.
            let _ = self.terminal.show_cursor();
            let _ = self.terminal.flush();
        }
    }
}

fn fits_panel((rows, columns): (u16, u16)) -> bool {
    rows >= MIN_ROWS && usize::from(columns) >= MIN_WIDTH
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::Style;

    #[test]
    fn a_panel_needs_a_terminal_that_is_large_enough() {
        assert!(fits_panel((24, 80)));
        assert!(!fits_panel((24, 59)));
        assert!(!fits_panel((23, 80)));
    }

    #[test]
    fn a_frame_replaces_the_one_before() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut screen = Screen {
            terminal: Term::read_write_pair(file.reopen().unwrap(), file.reopen().unwrap()),
            panel: true,
            colours: false,
            drawn: 0,
        };
        let line = |text| TextLine::new().with(Style::Plain, text);
        screen.draw(&[line("one"), line("two")]).unwrap();
        screen.draw(&[line("three")]).unwrap();
        drop(screen);
        assert_eq!(
            std::fs::read_to_string(file.path()).unwrap(),
            "\x1b[?25l\r\x1b[2Kone\n\r\x1b[2Ktwo\n\r\x1b[0J\
             \x1b[?25l\x1b[2A\r\x1b[2Kthree\n\r\x1b[0J\x1b[?25h"
        );
    }
}
