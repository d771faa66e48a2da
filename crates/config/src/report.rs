//! Shows each problem with the line of the file, a mark under its position, and a way to solve it.

use std::fmt::{self, Write as _};
use std::ops::Range;

use serde_json::{Map, Value, json};

use super::problem::Problem;
use super::source::{Place, Source};

/// A problem and its position.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Diagnostic {
    pub(crate) place: Place,
    pub(crate) span: Range<usize>,
    /// The path of the field, as in `routes.telemetry.bindings.cloud.topic`; empty for the whole
    /// file.
    pub(crate) path: String,
    pub(crate) problem: Problem,
}

impl Diagnostic {
    pub(crate) fn new(source: &Source, span: &Range<usize>, path: &str, problem: Problem) -> Self {
        Self {
            place: source.place(span.start),
            span: span.clone(),
            path: path.to_owned(),
            problem,
        }
    }

    /// On one line, for a log.
    fn on_a_line(&self, file: &str) -> String {
        let Place { line, column } = self.place;
        let problem = printable(&self.problem.to_string());
        let place = format!("{file}:{line}:{column}");
        if self.path.is_empty() {
            format!("{place}: {problem}")
        } else {
            format!("{place}: {}: {problem}", printable(&self.path))
        }
    }

    fn to_json(&self) -> Value {
        let warning = self.problem.is_warning();
        json!({
            "severity": if warning { "warning" } else { "error" },
            "line": self.place.line,
            "column": self.place.column,
            "field": self.path,
            "message": self.problem.to_string(),
            "notes": self.problem.notes(),
            "remedy": self.problem.remedy(),
        })
    }
}

/// The errors and warnings of a configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Report {
    source: Source,
    diagnostics: Vec<Diagnostic>,
}

/// A warning about a configuration that can still be used.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Warning {
    file: String,
    diagnostic: Diagnostic,
}

impl Warning {
    /// Whether the session logs the same warning for each of its connections.
    pub const fn is_told_by_its_session(&self) -> bool {
        self.diagnostic.problem.is_told_by_its_session()
    }
}

impl fmt::Display for Warning {
    /// On one line, for a log.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.diagnostic.on_a_line(&self.file))
    }
}

/// All errors of a configuration that cannot be used.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigErrors(pub Report);

impl std::error::Error for ConfigErrors {}

impl fmt::Display for ConfigErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.render(Paint::Plain))
    }
}

/// Whether the output has colours.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Paint {
    /// Without colours.
    Plain,
    /// With colours, for a terminal.
    Coloured,
}

impl Paint {
    /// The text in red.
    pub fn red(self, text: &str) -> String {
        self.with("1;31", text)
    }

    /// The text in yellow.
    pub fn yellow(self, text: &str) -> String {
        self.with("1;33", text)
    }

    /// The text in green.
    pub fn green(self, text: &str) -> String {
        self.with("1;32", text)
    }

    /// The text in blue.
    pub fn blue(self, text: &str) -> String {
        self.with("1;34", text)
    }

    /// The text in bold letters.
    pub fn bold(self, text: &str) -> String {
        self.with("1", text)
    }

    fn with(self, code: &str, text: &str) -> String {
        match self {
            Self::Plain => text.to_owned(),
            Self::Coloured => format!("\x1b[{code}m{text}\x1b[0m"),
        }
    }
}

impl Report {
    pub(crate) fn new(source: Source, diagnostics: Vec<Diagnostic>) -> Self {
        Self {
            source,
            diagnostics,
        }
    }

    /// A report of one problem.
    pub(crate) fn single(source: Source, span: &Range<usize>, problem: Problem) -> Self {
        let diagnostic = Diagnostic::new(&source, span, "", problem);
        Self::new(source, vec![diagnostic])
    }

    /// The name of the file.
    pub fn file(&self) -> &str {
        self.source.name()
    }

    pub(crate) fn errors(&self) -> impl Iterator<Item = &Diagnostic> {
        self.diagnostics.iter().filter(|d| !d.problem.is_warning())
    }

    pub(crate) fn warnings(&self) -> impl Iterator<Item = &Diagnostic> {
        self.diagnostics.iter().filter(|d| d.problem.is_warning())
    }

    /// Each error on a line of its own, for a log.
    pub fn error_lines(&self) -> Vec<String> {
        let lines = self.errors().map(|error| error.on_a_line(self.file()));
        lines.collect()
    }

    /// Each error on a line of its own, and its remedy.
    pub fn errors_with_remedies(&self) -> impl Iterator<Item = (String, Option<String>)> {
        let errors = self.errors();
        errors.map(move |error| (error.on_a_line(self.file()), error.problem.remedy()))
    }

    /// The position of each error, without its message.
    pub(crate) fn error_places(&self) -> Vec<String> {
        let lines = self.errors().map(|Diagnostic { place, path, .. }| {
            let Place { line, column } = place;
            format!(
                "{}:{line}:{column}: {}: an error, not shown because the file uses environment variables; \
                 `mqtt-bridge check` shows it",
                self.file(),
                printable(path)
            )
        });
        lines.collect()
    }

    /// Whether there are warnings.
    pub fn has_warnings(&self) -> bool {
        self.warnings().next().is_some()
    }

    /// The whole report for programs: `file`, `valid`, `errors` and `warnings`.
    pub fn to_json(&self) -> Map<String, Value> {
        let errors: Vec<_> = self.errors().map(Diagnostic::to_json).collect();
        let warnings: Vec<_> = self.warnings().map(Diagnostic::to_json).collect();
        let parts = [
            ("file", json!(self.file())),
            ("valid", json!(errors.is_empty())),
            ("errors", json!(errors)),
            ("warnings", json!(warnings)),
        ];
        let parts = parts.into_iter();
        parts.map(|(name, part)| (name.to_owned(), part)).collect()
    }

    /// The warnings, each with the name of its file.
    pub(crate) fn to_warnings(&self) -> Vec<Warning> {
        self.warnings()
            .map(|diagnostic| Warning {
                file: self.file().to_owned(),
                diagnostic: diagnostic.clone(),
            })
            .collect()
    }

    /// The whole report for people. The last line has the numbers of errors and warnings.
    pub fn render(&self, paint: Paint) -> String {
        let mut out = String::new();
        for diagnostic in &self.diagnostics {
            out.push_str(&self.render_one(diagnostic, paint));
            out.push('\n');
        }
        let counts: Vec<String> = [
            (self.errors().count(), "error"),
            (self.warnings().count(), "warning"),
        ]
        .into_iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, what)| format!("{count} {what}{}", if count == 1 { "" } else { "s" }))
        .collect();
        if !counts.is_empty() {
            let _ = writeln!(out, "{}: {}", self.file(), counts.join(", "));
        }
        out
    }

    fn render_one(&self, diagnostic: &Diagnostic, paint: Paint) -> String {
        let Place { line, column } = diagnostic.place;
        let title = if diagnostic.problem.is_warning() {
            paint.yellow("warning")
        } else {
            paint.red("error")
        };
        let message = paint.bold(&printable(&format!(": {}", diagnostic.problem)));
        let file = self.file();
        // Writing into a String cannot fail.
        let mut out = format!("{title}{message}\n");
        let number = line.to_string();
        let margin = " ".repeat(number.len());
        let bar = paint.blue("|");
        if self.source.text().is_empty() {
            let _ = writeln!(out, "{margin}{} {file}", paint.blue("-->"));
        } else {
            let text = self.source.line(diagnostic.span.start);
            let (text, column_shown) = shortened(&text, column);
            let available = text.chars().count() + 1 - column_shown.min(text.chars().count());
            let width = self.source.width(&diagnostic.span).min(available).max(1);
            let mark = "^".repeat(width);
            let mark = if diagnostic.problem.is_warning() {
                paint.yellow(&mark)
            } else {
                paint.red(&mark)
            };
            let indent = " ".repeat(column_shown - 1);
            let _ = writeln!(out, "{margin}{} {file}:{line}:{column}", paint.blue("-->"));
            let _ = writeln!(out, "{margin} {bar}");
            let _ = writeln!(out, "{} {bar} {text}", paint.blue(&number));
            let _ = writeln!(out, "{margin} {bar} {indent}{mark}");
        }
        if !diagnostic.path.is_empty() {
            let path = printable(&diagnostic.path);
            let _ = writeln!(out, "{margin} {} field: {path}", paint.blue("="));
        }
        for note in diagnostic.problem.notes() {
            let note = printable(&note);
            let _ = writeln!(out, "{margin} {} note: {note}", paint.blue("="));
        }
        if let Some(remedy) = diagnostic.problem.remedy() {
            let _ = writeln!(
                out,
                "{margin} {} help: {}",
                paint.blue("="),
                printable(&remedy)
            );
        }
        out
    }
}

/// Replaces control characters, because a terminal obeys them and a key may contain any character.
fn printable(text: &str) -> String {
    let shown = |c: char| if c.is_control() { '·' } else { c };
    text.chars().map(shown).collect()
}

/// Cuts a very long line around the column that has to be shown.
fn shortened(line: &str, column: usize) -> (String, usize) {
    const WIDTH: usize = 160;
    if line.chars().count() <= WIDTH {
        return (line.to_owned(), column.max(1));
    }
    let skip = column.saturating_sub(WIDTH / 2);
    let text: String = line.chars().skip(skip).take(WIDTH).collect();
    (text, (column - skip).max(1))
}
