//! Writes YAML with comments. Text from outside passes only through [`quote`] and
//! [`YamlWriter::comment`], so it can become neither YAML nor a variable.

use std::fmt::{Display, Write as _};

use bridge_core::escape::{escape_where, is_unsafe};

/// The admin API of a new configuration.
#[derive(Debug)]
pub struct AdminLogin {
    /// The port at 127.0.0.1.
    pub port: u16,
    /// The file with the token, relative to the configuration.
    pub token_file: String,
}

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
pub(crate) fn head(yaml: &mut YamlWriter, id: &str, data_dir: &str, admin: Option<&AdminLogin>) {
    yaml.section("bridge", |yaml| yaml.text("id", Some(id)));
    yaml.comment("Messages wait in this folder while their destination is unavailable.");
    yaml.text("data_dir", Some(data_dir));
    yaml.empty_line();
    listeners(yaml, admin);
    yaml.empty_line();
}

/// Writes the admin API, or proposes it, and proposes the monitor.
pub(crate) fn listeners(yaml: &mut YamlWriter, admin: Option<&AdminLogin>) {
    if let Some(AdminLogin { port, token_file }) = admin {
        yaml.comment("The operator's page. Log in with the token in this file.");
        let file = quote(token_file);
        yaml.field(
            "admin",
            format_args!(r#"{{ listen: "127.0.0.1:{port}", token_file: {file} }}"#),
        );
    } else {
        yaml.comment("For the operator's page, make a token with `(umask 077; openssl rand -hex 32 > admin.token)`.");
        yaml.comment(r#"admin: { listen: "127.0.0.1:8080", token_file: admin.token }"#);
    }
    yaml.comment("For /metrics:");
    yaml.comment(r#"monitor: { listen: "127.0.0.1:9090" }"#);
}
