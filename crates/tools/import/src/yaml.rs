//! Writes YAML with comments. Text from outside passes only through [`quote`] and
//! [`YamlWriter::comment`], so it can become neither YAML nor a variable.

use std::fmt::{Display, Write as _};

use bridge_core::escape::{escape_where, is_unsafe};

/// Comments are wrapped at this column.
const WIDTH: usize = 118;

#[derive(Default)]
pub(crate) struct YamlWriter {
    text: String,
    depth: usize,
}

impl YamlWriter {
    /// Adds a field. `value` is YAML.
    pub(crate) fn field(&mut self, name: &str, value: impl Display) {
        self.line(&format!("{name}: {value}"));
    }

    /// Adds a field with a text, if there is one.
    pub(crate) fn text(&mut self, name: &str, value: Option<&str>) {
        if let Some(value) = value {
            self.field(name, quote(value));
        }
    }

    /// Adds a section with the fields that `fill` writes. An empty section is left out.
    pub(crate) fn section(&mut self, name: &str, fill: impl FnOnce(&mut Self)) {
        let before = self.text.len();
        self.line(&format!("{name}:"));
        let empty = self.text.len();
        self.depth += 1;
        fill(self);
        self.depth -= 1;
        if self.text.len() == empty {
            self.text.truncate(before);
        }
    }

    pub(crate) fn comment(&mut self, text: &str) {
        let mut line = "#".to_owned();
        for word in escape_where(text, needs_escape).split(' ') {
            if line.len() > 1 && self.depth * 2 + line.len() + word.len() >= WIDTH {
                self.line(&line);
                line.truncate(1);
            }
            line.push(' ');
            line.push_str(word);
        }
        self.line(line.trim_end());
    }

    pub(crate) fn empty_line(&mut self) {
        self.text.push('\n');
    }

    pub(crate) fn finish(self) -> String {
        self.text
    }

    /// Adds the lines of another writer.
    pub(crate) fn append(&mut self, other: &Self) {
        for line in other.text.lines() {
            match line {
                "" => self.empty_line(),
                line => self.line(line),
            }
        }
    }

    fn line(&mut self, line: &str) {
        // Writing into a String cannot fail.
        let _ = writeln!(self.text, "{}{line}", "  ".repeat(self.depth));
    }
}

/// The scalar that the bridge reads as exactly `text`.
pub(crate) fn quote(text: &str) -> String {
    let mut quoted = String::from('"');
    for c in text.replace("${", "$${").chars() {
        match c {
            '"' | '\\' => quoted.extend(['\\', c]),
            c if needs_escape(c) => {
                let _ = write!(quoted, "\\U{:08x}", u32::from(c));
            }
            c => quoted.push(c),
        }
    }
    quoted + "\""
}

pub(crate) fn list<T: AsRef<str>>(items: impl IntoIterator<Item = T>) -> String {
    let items: Vec<_> = items.into_iter().map(|item| quote(item.as_ref())).collect();
    format!("[{}]", items.join(", "))
}

/// YAML 1.2 §5.1 also excludes the two last characters of the first plane.
fn needs_escape(c: char) -> bool {
    is_unsafe(c) || matches!(c, '\u{fffe}' | '\u{ffff}')
}

/// Writes the sections that every new file begins with.
pub(crate) fn head(yaml: &mut YamlWriter, id: &str, data_dir: &str) {
    yaml.section("bridge", |yaml| yaml.text("id", Some(id)));
    yaml.comment("Messages wait in this folder while their destination is unavailable.");
    yaml.text("data_dir", Some(data_dir));
    yaml.empty_line();
    yaml.comment("For the operator's page, and for /metrics:");
    yaml.comment("Make the token with `openssl rand -hex 16 > admin.token`.");
    yaml.comment(r#"admin: { listen: "127.0.0.1:8080", token_file: admin.token }"#);
    yaml.comment(r#"monitor: { listen: "127.0.0.1:9090" }"#);
    yaml.empty_line();
}

/// Proposes `drop_counter` for a source. It stays a comment, because some brokers close the
/// connection of a client that asks for it.
pub(crate) fn propose_drop_counter(yaml: &mut YamlWriter) {
    yaml.comment("To learn when the broker drops messages; `mqtt-bridge check --connect` shows whether it counts them:");
    yaml.comment("drop_counter: $SYS/broker/publish/messages/dropped");
}
