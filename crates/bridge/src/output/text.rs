//! An answer for people, line by line.

use bridge_core::escape::escape;
use bridge_dlq_admin::types::{ConditionView, PropertiesView};
use data_encoding::BASE64;

use super::format::spaced_hex;
use super::table::{Column, Table};

/// Collects the lines of an answer, and escapes them.
#[derive(Debug, Default)]
pub(crate) struct Text(String);

impl Text {
    /// Adds a line.
    pub(crate) fn line(&mut self, line: impl AsRef<str>) {
        self.raw(escape(line.as_ref()) + "\n");
    }

    /// Adds a sentence of the bridge, with its times in the local zone.
    pub(crate) fn sentence(&mut self, sentence: impl AsRef<str>) {
        self.line(super::local_times(sentence.as_ref()));
    }

    /// Adds a line with a name and its value. The values of all such lines are aligned.
    pub(crate) fn field(&mut self, name: &str, value: impl std::fmt::Display) {
        self.line(format!("{:<18} {value}", format!("{name}:")));
    }

    /// Adds a field for each MQTT property of a message.
    pub(crate) fn properties(&mut self, properties: &PropertiesView) {
        let expiry = |seconds| format!("{seconds}s after it was received");
        self.optional("message expiry", properties.message_expiry.map(expiry));
        let encoding = |format| if format == 1 { "UTF-8" } else { "bytes" };
        self.optional("payload format", properties.payload_format.map(encoding));
        self.optional("content type", properties.content_type.as_ref());
        self.optional("response topic", properties.response_topic.as_ref());
        if let Some(base64) = &properties.correlation_data {
            let bytes = BASE64.decode(base64.as_bytes()).unwrap_or_default();
            self.field("correlation data", spaced_hex(&bytes));
        }
        for (name, value) in &properties.user_properties {
            self.field("user property", format!("{name} = {value}"));
        }
    }

    /// Like [`Self::field`], if there is a value.
    pub(crate) fn optional(&mut self, name: &str, value: Option<impl std::fmt::Display>) {
        if let Some(value) = value {
            self.field(name, value);
        }
    }

    /// Adds a table.
    pub(crate) fn table<const N: usize>(
        &mut self,
        columns: [Column; N],
        rows: impl IntoIterator<Item = [String; N]>,
    ) {
        self.raw(Table::new(columns).render(rows));
    }

    /// Adds each condition with its remedy, and an empty line after the last one.
    pub(crate) fn conditions(&mut self, conditions: &[ConditionView]) {
        let paint = super::paint_stdout();
        for condition in conditions {
            let severity = escape(&condition.severity);
            self.raw(match severity.as_str() {
                "critical" => paint.red(&severity),
                "warning" => paint.yellow(&severity),
                _ => severity,
            });
            self.sentence(format!(": {}", condition.text));
            if condition.severity != "info" {
                self.line(format!(
                    "  {} (runbook {})",
                    condition.remedy, condition.runbook
                ));
            }
        }
        if !conditions.is_empty() {
            self.line("");
        }
    }

    /// Adds text that is already escaped, or has colours.
    pub(crate) fn raw(&mut self, text: impl AsRef<str>) {
        self.0.push_str(text.as_ref());
    }

    #[cfg(test)]
    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

impl AsRef<str> for Text {
    fn as_ref(&self) -> &str {
        &self.0
    }
}
