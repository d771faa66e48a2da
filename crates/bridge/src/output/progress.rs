//! Shows progress on standard error: a bar on a terminal, otherwise a new line for each 10 %.

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};

use super::stream::eprint;

/// The progress of one piece of work. The bar stays on the terminal when this is dropped.
#[derive(Debug)]
pub(crate) struct Progress {
    bar: ProgressBar,
    /// The progress in the last line, in steps of 10 %.
    tenth: Option<u64>,
    /// What held up the work at the last update.
    obstacle: Option<String>,
}

impl Progress {
    /// Shows a bar if standard error is a terminal.
    pub(crate) fn new() -> Self {
        Self::with(ProgressBar::new(100))
    }

    /// Shows only lines. Use this beside a log, whose lines would break a bar.
    pub(crate) fn without_bar() -> Self {
        Self::with(ProgressBar::hidden())
    }

    fn with(bar: ProgressBar) -> Self {
        if let Ok(style) = ProgressStyle::with_template("[{bar:30}] {msg}") {
            bar.set_style(style.progress_chars("#."));
        }
        Self {
            bar: bar.with_finish(ProgressFinish::Abandon),
            tenth: None,
            obstacle: None,
        }
    }

    /// Shows the percentage, followed by `text` and by what holds up the work.
    pub(crate) fn update(&mut self, percent: u64, text: &str, obstacle: Option<String>) {
        if let Some(line) = self.next_line(percent, text, obstacle) {
            // The progress is not worth an error.
            let _ = eprint(line);
        }
    }

    /// Moves the bar. If there is no bar, returns a line whenever there is something new.
    fn next_line(&mut self, percent: u64, text: &str, obstacle: Option<String>) -> Option<String> {
        let line = match &obstacle {
            Some(obstacle) => format!("{percent:>3} %{text}, {obstacle}"),
            None => format!("{percent:>3} %{text}"),
        };
        if !self.bar.is_hidden() {
            self.bar.set_position(percent);
            self.bar.set_message(line);
            return None;
        }
        let tenth = Some(percent / 10);
        let is_new = tenth > self.tenth || (obstacle.is_some() && obstacle != self.obstacle);
        (self.tenth, self.obstacle) = (self.tenth.max(tenth), obstacle);
        is_new.then(|| line + "\n")
    }

    /// `part` of `whole` in percent. If `whole` is 0, this is 100.
    pub(crate) fn percent(part: u64, whole: u64) -> u64 {
        let percent = (u128::from(part.min(whole)) * 100).checked_div(u128::from(whole));
        percent.map_or(100, |percent| u64::try_from(percent).unwrap_or(100))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use indicatif::{ProgressDrawTarget, TermLike};

    use super::*;

    #[test]
    fn without_a_terminal_each_tenth_is_shown_once() {
        let mut progress = Progress::without_bar();
        let lines: Vec<_> = (0..=1_000)
            .filter_map(|done| {
                progress.next_line(
                    Progress::percent(done, 1_000),
                    &format!(", {done} done"),
                    None,
                )
            })
            .collect();
        assert_eq!(lines.len(), 11, "{lines:?}");
        assert_eq!(lines[5], " 50 %, 500 done\n");
    }

    #[test]
    fn without_a_terminal_what_holds_up_the_work_is_shown_once() {
        let mut progress = Progress::without_bar();
        let mut next = |obstacle: Option<&str>| {
            progress.next_line(50, ", 500 done", obstacle.map(str::to_owned))
        };
        let held = Some("held up at r/b by queue_full");
        next(None);
        assert_eq!(
            next(held).unwrap(),
            " 50 %, 500 done, held up at r/b by queue_full\n"
        );
        assert_eq!(next(held), None);
        assert_eq!(next(None), None);
        assert!(next(held).is_some(), "it is held up once more");
    }

    /// A terminal with one line.
    #[derive(Debug, Clone, Default)]
    struct Terminal(Arc<Mutex<String>>);

    impl TermLike for Terminal {
        fn width(&self) -> u16 {
            100
        }
        fn move_cursor_up(&self, _: usize) -> std::io::Result<()> {
            Ok(())
        }
        fn move_cursor_down(&self, _: usize) -> std::io::Result<()> {
            Ok(())
        }
        fn move_cursor_right(&self, _: usize) -> std::io::Result<()> {
            Ok(())
        }
        fn move_cursor_left(&self, _: usize) -> std::io::Result<()> {
            Ok(())
        }
        fn write_line(&self, line: &str) -> std::io::Result<()> {
            self.write_str(&format!("{line}\n"))
        }
        fn write_str(&self, text: &str) -> std::io::Result<()> {
            self.0.lock().unwrap().push_str(text);
            Ok(())
        }
        fn clear_line(&self) -> std::io::Result<()> {
            self.0.lock().unwrap().clear();
            Ok(())
        }
        fn flush(&self) -> std::io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn on_a_terminal_the_line_is_overwritten() {
        let terminal = Terminal::default();
        let target = ProgressDrawTarget::term_like(Box::new(terminal.clone()));
        let mut progress = Progress::with(ProgressBar::with_draw_target(Some(100), target));
        let shown = || terminal.0.lock().unwrap().trim().to_owned();
        assert_eq!(progress.next_line(50, ", 500 done", None), None);
        assert_eq!(shown(), "[###############...............]  50 %, 500 done");
        progress.next_line(0, ", 5 done", None);
        assert_eq!(shown(), "[..............................]   0 %, 5 done");
    }

    #[test]
    fn without_any_work_the_progress_is_100_percent() {
        assert_eq!(Progress::percent(0, 0), 100);
        assert_eq!(Progress::percent(7, 5), 100);
        assert_eq!(Progress::percent(u64::MAX, u64::MAX), 100);
    }
}
