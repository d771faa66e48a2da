//! Writes the fields of an event. Every value is escaped here, and loses its [quotations](bridge_core::secrets).
//! So no call of the log has to know which of its texts come from other people.
//!
//! An event is one line. In text, an `=` outside of quotes always follows the name of a field, and
//! a quote inside of quotes is `\"`. So a value can forge neither a line nor a field.

use std::fmt;

use bridge_core::escape::{escape, escape_json, escape_where, is_unsafe};
use bridge_core::secrets::hide_in_field;
use serde_json::{Map, Value};
use tracing::field::{Field, Visit};
use tracing::{Event, Subscriber};
use tracing_subscriber::field::RecordFields;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

/// The message and the fields of an event, not escaped yet.
#[derive(Default)]
struct Fields {
    message: String,
    others: Vec<FieldValue>,
}

struct FieldValue {
    name: &'static str,
    value: String,
    /// Whether the value is a `str`, which always has quotes in the log.
    is_text: bool,
}

/// The fields of the log as text: the message, then `name=value`.
pub(super) struct TextFields;

/// The log as JSON, which also escapes the unsafe characters that JSON allows.
pub(super) struct EscapedJson<F>(pub(super) F);

// === impl Fields ===

impl Fields {
    fn add(&mut self, field: &Field, mut value: String, is_text: bool) {
        hide_in_field(field.name(), &mut value);
        match field.name() {
            "message" => self.message = value,
            name => self.others.push(FieldValue {
                name,
                value,
                is_text,
            }),
        }
    }
}

impl Visit for Fields {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.add(field, value.to_owned(), true);
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.add(field, format!("{value:?}"), false);
    }
}

// === impl TextFields ===

impl<'w> FormatFields<'w> for TextFields {
    fn format_fields<R: RecordFields>(&self, mut writer: Writer<'w>, record: R) -> fmt::Result {
        let mut fields = Fields::default();
        record.record(&mut fields);
        writer.write_str(&message(&fields.message))?;
        let mut space = if fields.message.is_empty() { "" } else { " " };
        for field in fields.others {
            let (name, show) = (field.name, if field.is_text { quoted } else { word });
            if writer.has_ansi_escapes() {
                write!(writer, "{space}\x1b[3m{name}\x1b[0m=")?;
            } else {
                write!(writer, "{space}{name}=")?;
            }
            writer.write_str(&show(&field.value))?;
            space = " ";
        }
        Ok(())
    }
}

// === impl EscapedJson ===

impl<S, N, F> FormatEvent<S, N> for EscapedJson<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let mut line = String::new();
        self.0
            .format_event(context, Writer::new(&mut line), event)?;
        // Few lines have a quotation, and only these are parsed.
        if line.contains('“') || line.contains("\"reason_string\"") {
            line = without_quotations(&line).map_err(|_| fmt::Error)?;
        }
        writer.write_str(&escape_json(&line))
    }
}

/// A line of JSON without the quotations in its fields.
fn without_quotations(line: &str) -> serde_json::Result<String> {
    let mut fields: Map<String, Value> = serde_json::from_str(line)?;
    for (name, value) in &mut fields {
        if let Value::String(text) = value {
            hide_in_field(name, text);
        }
    }
    Ok(format!("{}\n", Value::Object(fields)))
}

/// A message has quotes only if a part of it could be taken for a field.
fn message(text: &str) -> String {
    if text.contains(['=', '"']) {
        quoted(text)
    } else {
        escape(text)
    }
}

/// A value has quotes unless it is one plain word.
fn word(text: &str) -> String {
    let is_special = |c: char| c.is_whitespace() || matches!(c, '=' | '"' | '\\') || is_unsafe(c);
    if text.is_empty() || text.contains(is_special) {
        quoted(text)
    } else {
        text.to_owned()
    }
}

fn quoted(text: &str) -> String {
    let escaped = escape_where(text, |c| matches!(c, '"' | '\\') || is_unsafe(c));
    format!("\"{escaped}\"")
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;
    use std::sync::Mutex;

    use super::*;

    #[test]
    fn a_value_forges_neither_a_line_nor_a_field() {
        let (mut reader, writer) = std::io::pipe().unwrap();
        let log = tracing_subscriber::fmt()
            .with_writer(Mutex::new(writer))
            .with_ansi(false)
            .without_time()
            .with_target(false)
            .fmt_fields(TextFields);
        tracing::subscriber::with_default(log.finish(), || {
            let (field, line) = ("a\\\" who=root", "a\n\x1b[2J\u{85}\u{2028}\u{202e}");
            tracing::warn!(name = "e", topic = %"a/b", count = 7, "plain words");
            tracing::warn!(shown = %field, text = field, empty = %"", "{field}");
            tracing::warn!(shown = %line, "{line}");
        });
        let mut log = String::new();
        reader.read_to_string(&mut log).unwrap();
        let (field, line) = (r#""a\\\" who=root""#, r"a\n\u{1b}[2J\u{85}\u{2028}\u{202e}");
        let expected = [
            r#" WARN plain words name="e" topic=a/b count=7"#.to_owned(),
            format!(r#" WARN {field} shown={field} text={field} empty="""#),
            format!(r#" WARN {line} shown="{line}""#),
        ];
        assert_eq!(log.lines().collect::<Vec<_>>(), expected);
    }
}
