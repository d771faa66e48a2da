//! Shows each problem with the line of the file, a mark under its position, and a way to solve it.

pub(crate) mod source;

use std::fmt::{self, Write as _};
use std::ops::Range;

use annotate_snippets::{AnnotationKind, Group, Level, Origin, Renderer, Snippet};
use bridge_core::escape::is_unsafe;
use serde_json::{Map, Value, json};

use super::parse_error::ParseError;
use super::references::References;
use crate::report::source::{LineColumn, SourceFile};

/// A longer line is cut around the mark.
const WIDTH: usize = 170;

/// An error or a warning, and its position.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Diagnostic {
    /// Whether the configuration can still be used.
    pub severity: DiagnosticLevel,
    /// What is wrong.
    pub message: String,
    /// Details, one sentence each.
    pub notes: Vec<String>,
    /// What would be right.
    pub remedy: Option<String>,
    /// The path of the field, as in `routes.telemetry.bindings.cloud.topic`; empty for the whole
    /// file.
    pub path: String,
    place: LineColumn,
    pub(crate) span: Range<usize>,
}

/// How serious a [`Diagnostic`] is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DiagnosticLevel {
    /// The configuration cannot be used.
    Error,
    /// No default is safe, so the file has to choose. It is shown as an error, but the settings are still
    /// read: see [`OpenChoice`].
    OpenChoice,
    /// The configuration may not do what was meant.
    Warning,
    /// A warning that the session also logs for each of its connections.
    SessionWarning,
}

impl Diagnostic {
    /// A diagnostic for [`Cursor::report`](crate::Cursor::report). `remedy` may be empty.
    pub fn new(severity: DiagnosticLevel, message: impl fmt::Display, remedy: &str) -> Self {
        Self {
            severity,
            message: message.to_string(),
            notes: Vec::new(),
            remedy: (!remedy.is_empty()).then(|| remedy.to_owned()),
            path: String::new(),
            place: LineColumn::default(),
            span: 0..0,
        }
    }

    /// Adds details.
    pub fn with_notes(self, notes: Vec<String>) -> Self {
        Self { notes, ..self }
    }

    pub(crate) fn at(self, source: &SourceFile, span: Range<usize>, path: &str) -> Self {
        Self {
            place: source.place(span.start),
            span,
            path: path.to_owned(),
            ..self
        }
    }

    fn is_warning(&self) -> bool {
        matches!(
            self.severity,
            DiagnosticLevel::Warning | DiagnosticLevel::SessionWarning
        )
    }

    /// On one line, for a log.
    fn on_a_line(&self, file: &str) -> String {
        let LineColumn { line, column } = self.place;
        let problem = printable(&self.message);
        let place = format!("{file}:{line}:{column}");
        if self.path.is_empty() {
            format!("{place}: {problem}")
        } else {
            format!("{place}: {}: {problem}", printable(&self.path))
        }
    }

    fn to_json(&self) -> Value {
        let warning = self.is_warning();
        json!({
            "severity": if warning { "warning" } else { "error" },
            "line": self.place.line,
            "column": self.place.column,
            "field": self.path,
            "message": self.message,
            "notes": self.notes,
            "remedy": self.remedy,
        })
    }
}

/// The errors and warnings of a configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Report {
    source: SourceFile,
    diagnostics: Vec<Diagnostic>,
    references: References,
}

/// A warning about a configuration that can still be used.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Warning {
    file: String,
    diagnostic: Diagnostic,
}

impl Warning {
    /// Whether the session logs the same warning for each of its connections.
    pub const fn is_logged_by_session(&self) -> bool {
        matches!(self.diagnostic.severity, DiagnosticLevel::SessionWarning)
    }
}

impl fmt::Display for Warning {
    /// On one line, for a log.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.diagnostic.on_a_line(&self.file))
    }
}

/// A choice that the file has to make, because no default is safe (I43).
///
/// It is an error for `check`, for a reload and for a first start. A bridge that already has data
/// starts all the same, so that an unattended upgrade stops no delivery.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpenChoice {
    /// The position in the file and the risk, on one line.
    pub problem: String,
    /// What the file can say.
    pub remedy: String,
}

impl fmt::Display for OpenChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.problem, self.remedy)
    }
}

/// All errors of a configuration that cannot be used.
#[derive(Clone, PartialEq, Eq)]
pub struct ConfigErrors(pub Report);

impl std::error::Error for ConfigErrors {}

impl fmt::Debug for ConfigErrors {
    /// The same as `Display`, because `main` shows its error with `Debug`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\n{self}")
    }
}

impl fmt::Display for ConfigErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.render(ColorMode::Plain))
    }
}

/// Whether the output has colours.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ColorMode {
    /// Without colours.
    Plain,
    /// With colours, for a terminal.
    Coloured,
}

impl ColorMode {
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
    pub(crate) fn new(
        source: SourceFile,
        diagnostics: Vec<Diagnostic>,
        references: References,
    ) -> Self {
        Self {
            source,
            diagnostics,
            references,
        }
    }

    /// A report of one problem.
    pub(crate) fn single(source: SourceFile, span: Range<usize>, error: &ParseError) -> Self {
        let diagnostic =
            Diagnostic::new(DiagnosticLevel::Error, error, &error.remedy()).at(&source, span, "");
        Self::new(source, vec![diagnostic], References::default())
    }

    /// The name of the file.
    pub fn file(&self) -> &str {
        self.source.name()
    }

    /// The fields that contain a variable or name a file.
    pub const fn references(&self) -> &References {
        &self.references
    }

    /// The errors, in the order of the file.
    pub fn errors(&self) -> impl Iterator<Item = &Diagnostic> {
        self.diagnostics.iter().filter(|d| !d.is_warning())
    }

    /// The errors that are only open choices.
    pub fn open_choices(&self) -> Vec<OpenChoice> {
        self.errors()
            .filter(|error| error.severity == DiagnosticLevel::OpenChoice)
            .map(|choice| OpenChoice {
                problem: choice.on_a_line(self.file()),
                remedy: choice.remedy.clone().unwrap_or_default(),
            })
            .collect()
    }

    /// The warnings, in the order of the file.
    pub fn warnings(&self) -> impl Iterator<Item = &Diagnostic> {
        self.diagnostics.iter().filter(|d| d.is_warning())
    }

    /// Each error on a line of its own, for a log.
    pub fn error_lines(&self) -> Vec<String> {
        let lines = self.errors().map(|error| error.on_a_line(self.file()));
        lines.collect()
    }

    /// Each error on a line of its own, and its remedy.
    pub fn errors_with_remedies(&self) -> impl Iterator<Item = (String, Option<String>)> {
        let errors = self.errors();
        errors.map(move |error| (error.on_a_line(self.file()), error.remedy.clone()))
    }

    /// The position of each error, without its message.
    pub fn error_places(&self) -> Vec<String> {
        let lines = self.errors().map(|Diagnostic { place, path, .. }| {
            let LineColumn { line, column } = place;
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
    pub fn to_warnings(&self) -> Vec<Warning> {
        self.warnings()
            .map(|diagnostic| Warning {
                file: self.file().to_owned(),
                diagnostic: diagnostic.clone(),
            })
            .collect()
    }

    /// The whole report for people. The last line has the numbers of errors and warnings.
    pub fn render(&self, paint: ColorMode) -> String {
        let mut out = String::new();
        for diagnostic in &self.diagnostics {
            out.push_str(&self.render_one(diagnostic, paint));
            out.push_str("\n\n");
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

    fn render_one(&self, diagnostic: &Diagnostic, paint: ColorMode) -> String {
        let level = if diagnostic.is_warning() {
            Level::WARNING
        } else {
            Level::ERROR
        };
        let group = Group::with_title(level.primary_title(printable(&diagnostic.message)));
        let group = if self.source.text().is_empty() {
            group.element(Origin::path(self.file()))
        } else {
            // Only this line is given to the renderer, with its secrets masked.
            let LineColumn { line, column } = diagnostic.place;
            let text = self.source.line(diagnostic.span.start);
            let byte = |column: usize| {
                text.char_indices()
                    .nth(column - 1)
                    .map_or(text.len(), |(at, _)| at)
            };
            let mark = byte(column)..byte(column + self.source.width(&diagnostic.span));
            let snippet = Snippet::source(text + "\n")
                .line_start(line)
                .path(self.file());
            group.element(snippet.annotation(AnnotationKind::Primary.span(mark)))
        };
        let field = Some(&diagnostic.path).filter(|path| !path.is_empty());
        let field = field.map(|path| (Level::NOTE.with_name("field"), path));
        let notes = diagnostic.notes.iter().map(|note| (Level::NOTE, note));
        let remedy = diagnostic.remedy.iter().map(|remedy| (Level::HELP, remedy));
        let lines = field.into_iter().chain(notes).chain(remedy);
        let group = group.elements(lines.map(|(level, text)| level.message(printable(text))));
        let renderer = match paint {
            ColorMode::Plain => Renderer::plain(),
            ColorMode::Coloured => Renderer::styled(),
        };
        renderer.term_width(WIDTH).render(&[group])
    }
}

/// Replaces control characters, because a terminal obeys them and a key may contain any character.
fn printable(text: &str) -> String {
    let shown = |c: char| if is_unsafe(c) { '·' } else { c };
    text.chars().map(shown).collect()
}
