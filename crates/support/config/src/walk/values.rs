//! Single values: texts, flags, numbers, quantities, words and paths.

use std::time::Duration;

use bridge_core::quantity::{QuantityError, parse_duration, parse_rate, parse_size, show_size};
use serde_json::{Value as Json, json};

use crate::cursor::Cursor;
use crate::scalar::{Plain, describe};
use crate::schema::{keyword, texts};
use crate::secrets::is_reference;
use crate::suggest::{did_you_mean, listed};
use crate::types::{FilePath, SecretFile};
use crate::yaml::Value;

const TYPOGRAPHIC_QUOTES: [char; 8] = ['“', '”', '„', '‘', '’', '‚', '«', '»'];
const ZERO_WIDTH: [char; 3] = ['\u{200b}', '\u{2060}', '\u{feff}'];

/// A value of the file with its variables replaced.
struct ScalarText {
    value: String,
    /// What an error may quote.
    shown: String,
    /// How YAML tools read it.
    class: Plain,
    is_quoted: bool,
    has_variable: bool,
}

/// What a quantity measures.
#[derive(Clone, Copy)]
pub(super) enum Unit {
    Milliseconds,
    Bytes,
    PerSecond,
    BytesPerSecond,
}

impl Unit {
    pub(super) fn of(schema: &Json) -> Option<Self> {
        match keyword(schema, "format").as_str()? {
            "time-span" => Some(Self::Milliseconds),
            "size" => Some(Self::Bytes),
            "rate" => Some(Self::PerSecond),
            "bandwidth" => Some(Self::BytesPerSecond),
            _ => None,
        }
    }

    pub(super) fn parse(self, text: &str) -> Result<u64, QuantityError> {
        match self {
            Self::Milliseconds => u64::try_from(parse_duration(text)?.as_millis())
                .map_err(|_| QuantityError::OutOfRange),
            Self::Bytes => parse_size(text),
            Self::PerSecond => Ok(parse_rate(text)?.get().into()),
            Self::BytesPerSecond => {
                let size = text.strip_suffix("/s").ok_or(QuantityError::Malformed)?;
                parse_size(size).map_err(|error| match error {
                    QuantityError::MissingUnit => QuantityError::Malformed,
                    other => other,
                })
            }
        }
    }

    pub(super) fn to_json(self, amount: u64) -> Json {
        match self {
            Self::Milliseconds => json!(Duration::from_millis(amount)),
            Self::Bytes | Self::PerSecond | Self::BytesPerSecond => json!(amount),
        }
    }
}

impl ScalarText {
    /// Whether this may be a number or a flag. The value of a variable may, even in quotes.
    const fn is_literal(&self) -> bool {
        !self.is_quoted || self.has_variable
    }

    fn described(&self) -> String {
        if self.is_quoted {
            format!("the text \"{}\"", self.shown)
        } else {
            self.class.described(&self.shown)
        }
    }
}

impl Cursor<'_> {
    pub(super) fn scalar(&self, schema: &Json) -> Option<Json> {
        let is_secret = keyword(schema, "writeOnly") == true;
        if is_secret && !is_reference(self.written()) {
            let mut state = self.document.state.borrow_mut();
            state.secrets.push(self.node?.span.clone());
        }
        let text = self.text()?;
        self.reject_pasted_characters(&text)?;
        if keyword(schema, "format") == "expression" {
            // YAML reads `true` and `.5` as other values, but they are expressions too.
            return match text.class {
                Plain::Null => self.wrong_type("text", "nothing", "put it in quotes"),
                _ => Some(text.value.into()),
            };
        }
        if !is_secret {
            self.expect_one_line(&text, keyword(schema, "x-tab") == true)?;
        }
        if let Some(unit) = Unit::of(schema) {
            return self.quantity(&text, unit, schema);
        }
        match keyword(schema, "type").as_str() {
            _ if schema.get("enum").is_some() => self.word(&text, schema),
            Some("boolean") => match text.value.to_ascii_lowercase().parse::<bool>() {
                Ok(flag) if text.is_literal() => Some(flag.into()),
                _ => self.wrong_type(
                    "true or false",
                    &text.described(),
                    "write true or false, without quotes",
                ),
            },
            Some("integer") => self.count(&text, schema),
            Some("number") => self.number(&text, schema),
            _ => {
                self.expect_text(&text, is_secret)?;
                self.string(text.value, schema)
            }
        }
    }

    fn text(&self) -> Option<ScalarText> {
        let node = self.node?;
        let Value::Scalar { text, plain } = &node.value else {
            let remedy = if self.in_file().starts_with(['{', '[']) {
                "put it in quotes if it is meant as text: in YAML, `{` begins a map and `[` a list"
            } else {
                ""
            };
            return self.wrong_type("a single value", &describe(node), remedy);
        };
        let replaced = match self.substituted() {
            Ok(replaced) => replaced,
            Err((range, error)) => return self.written_part(range).reject(&error, &error.remedy()),
        };
        let has_variable = replaced.is_some();
        Some(ScalarText {
            value: replaced.unwrap_or_else(|| text.clone()),
            shown: self.shown(),
            class: if *plain && !has_variable {
                Plain::of(text)
            } else {
                Plain::Text
            },
            is_quoted: !plain,
            has_variable,
        })
    }

    /// Reports what a word processor or a web page has put around a value. YAML takes it for a part of that value.
    fn reject_pasted_characters(&self, text: &ScalarText) -> Option<()> {
        if text.is_quoted || text.has_variable {
            return Some(());
        }
        if text.value.starts_with(TYPOGRAPHIC_QUOTES) {
            return self.reject(
                "this value begins with a typographic quote, which is no quote in YAML",
                "write \" or ' in its place; if it is a part of the value, put the value in such quotes",
            );
        }
        let is_invisible = |it: char| it.is_whitespace() || ZERO_WIDTH.contains(&it);
        if text.value.starts_with(is_invisible) || text.value.ends_with(is_invisible) {
            return self.reject(
                "this value begins or ends with an invisible character, such as a no-break space",
                "remove it; if it is a part of the value, put the value in quotes",
            );
        }
        Some(())
    }

    /// Reports a text of several lines, because a quote is probably missing, and control
    /// characters, because a broker may close the connection for them (MQTT 5 §1.5.4).
    fn expect_one_line(&self, text: &ScalarText, may_be_tab: bool) -> Option<()> {
        if self.in_file().trim_end().contains('\n') {
            let remedy = "write it on one line; a quote may be missing at its end";
            return self.reject("this text continues on the next line", remedy);
        }
        if may_be_tab && text.value == "\t" {
            return Some(());
        }
        match text.value.chars().find(|c| c.is_control()) {
            Some(control) => self.reject(
                format_args!("this contains the control character {control:?}"),
                "remove it; the value of a variable may end with a newline",
            ),
            None => Some(()),
        }
    }

    fn expect_text(&self, text: &ScalarText, is_secret: bool) -> Option<()> {
        let shown = &text.shown;
        match text.class {
            Plain::Text => Some(()),
            class if is_secret => {
                let found = match class {
                    Plain::Ambiguous => "a value that YAML tools read in different ways",
                    _ => class.noun(),
                };
                let remedy = if text.value.is_empty() {
                    ""
                } else {
                    "put it in quotes"
                };
                self.wrong_type("text", found, remedy)
            }
            Plain::Ambiguous => self.reject(
                format_args!("YAML tools read `{shown}` in different ways"),
                &format!("put it in quotes if it is text: \"{shown}\""),
            ),
            Plain::Null => self.wrong_type("text", "nothing", ""),
            _ => self.wrong_type(
                "text",
                &text.described(),
                &format!("put it in quotes: \"{shown}\""),
            ),
        }
    }

    fn string(&self, text: String, schema: &Json) -> Option<Json> {
        let format = keyword(schema, "format");
        let is_path = format == "path" || format == "secret-file";
        if text.is_empty() && (is_path || keyword(schema, "minLength").as_u64() > Some(0)) {
            return self.reject("this must not be empty", "");
        }
        if let Some(max) = keyword(schema, "maxLength").as_u64()
            && u64::try_from(text.len()).is_ok_and(|length| length > max)
        {
            return self.reject(format_args!("this text has more than {max} bytes"), "");
        }
        if !is_path {
            return Some(text.into());
        }
        let path = if self.note_reference() {
            self.document.folder.join(text)
        } else {
            FilePath::withheld(&text).0
        };
        if format == "secret-file" && self.document.opens_files {
            let secret = self.accept_file(SecretFile(FilePath(path.clone())).read())?;
            if secret.trim() != secret {
                self.warn(
                    "the secret in this file begins or ends with a space, which counts as a part of it",
                    "remove the space, unless the secret has it",
                );
            }
        }
        let files = &mut self.document.state.borrow_mut().files;
        files.insert(self.path.clone(), path.clone());
        // The name of the folder may not be UTF-8.
        Some(json!(path.into_os_string()))
    }

    fn word(&self, text: &ScalarText, schema: &Json) -> Option<Json> {
        let words: Vec<&str> = texts(schema, "enum").collect();
        if words.contains(&text.value.as_str()) {
            return Some(json!(text.value));
        }
        let remedy = did_you_mean(&text.value, &words);
        self.reject(
            format_args!(
                "{} is not a possible value",
                text.class.described(&text.shown)
            ),
            &remedy.unwrap_or_else(|| format!("choose one of {}", listed(&words))),
        )
    }

    fn count(&self, text: &ScalarText, schema: &Json) -> Option<Json> {
        let digits = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
        let leading_zero = text.value.len() > 1 && text.value.starts_with('0');
        if digits(&text.value) && !leading_zero && text.is_literal() {
            let min = keyword(schema, "minimum").as_u64().unwrap_or(0);
            let max = keyword(schema, "maximum").as_u64().unwrap_or(u64::MAX);
            return match text.value.parse::<u64>() {
                Ok(count) if (min..=max).contains(&count) => Some(count.into()),
                _ => self.out_of_range(text, &min.to_string(), &max.to_string()),
            };
        }
        let without = text.shown.replace('_', "");
        let remedy = if text.is_quoted && digits(&text.value) {
            "remove the quotes"
        } else if digits(&without) && !without.starts_with('0') {
            &format!("write {without}")
        } else if leading_zero && digits(&text.value) {
            "write it without the leading zero: some tools read it as octal"
        } else {
            ""
        };
        self.wrong_type("a whole number", &text.described(), remedy)
    }

    fn number(&self, text: &ScalarText, schema: &Json) -> Option<Json> {
        let bound = |name, default| keyword(schema, name).as_f64().unwrap_or(default);
        let (min, max) = (bound("minimum", f64::MIN), bound("maximum", f64::MAX));
        let shown =
            |name: &str, open: &str| schema.get(name).map_or(open.to_owned(), Json::to_string);
        match text.value.parse::<f64>().ok().filter(|_| text.is_literal()) {
            Some(number) if (min..=max).contains(&number) => Some(number.into()),
            Some(_) => self.out_of_range(text, &shown("minimum", "-∞"), &shown("maximum", "∞")),
            None => self.wrong_type("a number", &text.described(), "write it like 0.5"),
        }
    }

    fn quantity(&self, text: &ScalarText, unit: Unit, schema: &Json) -> Option<Json> {
        let mut range = texts(schema, "x-range");
        let (min, max) = (
            range.next().unwrap_or_default(),
            range.next().unwrap_or_default(),
        );
        let is_within = |amount| {
            unit.parse(min).is_ok_and(|min| min <= amount)
                && unit.parse(max).is_ok_and(|max| amount <= max)
        };
        let (what, like) = match unit {
            Unit::Milliseconds => ("a duration", "write it like 30s, 250ms or 1h30m"),
            Unit::Bytes => ("a size", "write it like 64 KiB or 8 MiB"),
            Unit::PerSecond => ("a rate", "write it like 500/s"),
            Unit::BytesPerSecond => ("a bandwidth", "write it like 512 KiB/s"),
        };
        let shown = &text.shown;
        match unit.parse(&text.value) {
            Ok(amount) if is_within(amount) => Some(unit.to_json(amount)),
            Ok(_) | Err(QuantityError::OutOfRange) => self.out_of_range(text, min, max),
            Err(QuantityError::MissingUnit) => {
                let example = match (unit, shown.parse()) {
                    (Unit::Bytes, Ok(bytes)) if is_within(bytes) => show_size(bytes),
                    // `memory: 128` most likely means MiB.
                    (Unit::Bytes, Ok(_)) => format!("{shown} MiB"),
                    (Unit::PerSecond, _) => format!("{shown}/s"),
                    _ => format!("{shown}s"),
                };
                let message = format!("{what} needs a unit, `{shown}` has none");
                self.reject(message, &format!("write `{example}`"))
            }
            Err(_) if text.class == Plain::Null => self.wrong_type(what, "nothing", like),
            Err(_) => self.reject(format_args!("`{shown}` is not {what}"), like),
        }
    }

    fn out_of_range(&self, text: &ScalarText, min: &str, max: &str) -> Option<Json> {
        let message = format!("`{}` is out of range", text.shown);
        self.reject(message, &format!("choose from {min} to {max}"))
    }
}
