//! The filters that change the value of a placeholder. Their names and their syntax are those of Jinja.

use std::borrow::Cow;

use super::RenderError;
use crate::decimal_to_nanos;
use crate::escape::push_percent_encoded;

/// How many bytes one `replace` may add to a value.
const MAX_GROWTH: usize = 64 * 1024;

const EPOCH: &str = "1970-01-01T00:00:00Z";

/// A value on its way through the filters; `None` if the message does not have it.
type FilterValue<'a> = Result<Option<Cow<'a, str>>, RenderError>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum TemplateFilter {
    /// Replaces each `from`, which is not empty.
    Replace { from: String, to: String },
    /// Turns levels into the tokens of a subject or a routing key: see [`dotted`].
    Dotted,
    /// Stands for a value that is missing or cannot be read.
    Default(String),
    /// Turns a time since 1970 into RFC 3339. The unit has 10^`digits` nanoseconds.
    UnixTime { digits: u32 },
    /// Writes a time of RFC 3339 in this format, in UTC.
    Strftime(String),
    /// Makes a JSON string, or `null`.
    ToJson,
}

impl TemplateFilter {
    /// The filter with this name and these arguments, if there is one.
    pub(super) fn of(name: &str, arguments: &[&str]) -> Option<Self> {
        Some(match (name, arguments) {
            ("replace", [from, to]) if !from.is_empty() => Self::Replace {
                from: (*from).to_owned(),
                to: (*to).to_owned(),
            },
            ("default", [text]) => Self::Default((*text).to_owned()),
            ("unix_time", ["s"]) => Self::UnixTime { digits: 9 },
            ("unix_time", ["ms"]) => Self::UnixTime { digits: 6 },
            ("unix_time", ["us"]) => Self::UnixTime { digits: 3 },
            ("unix_time", ["ns"]) => Self::UnixTime { digits: 0 },
            ("strftime", [format]) if strftime(EPOCH, format).is_some() => {
                Self::Strftime((*format).to_owned())
            }
            ("tojson", []) => Self::ToJson,
            ("dotted", []) => Self::Dotted,
            _ => return None,
        })
    }

    /// The text that the filter itself puts into a value.
    pub(super) fn literal(&self) -> &str {
        match self {
            Self::Replace { to: text, .. } | Self::Default(text) => text,
            // `%D` is `01/31/26`.
            Self::Strftime(format) if format.contains("%D") => "/",
            Self::Strftime(format) => format,
            Self::UnixTime { .. } | Self::ToJson | Self::Dotted => "",
        }
    }

    /// Whether the slashes in the `result` of a placeholder are meant by this filter.
    pub(super) fn makes_levels(&self, result: &str) -> bool {
        match self {
            Self::Default(text) => text == result,
            _ => self.literal().contains('/'),
        }
    }

    /// The filter with `mask` in the place of its text. A separator is no secret.
    pub(super) fn masked(&self, mask: &str) -> Self {
        let mut masked = self.clone();
        if let Self::Replace { to: text, .. } | Self::Default(text) = &mut masked
            && text.len() > 1
        {
            mask.clone_into(text);
        }
        masked
    }

    pub(super) fn apply<'a>(&'a self, value: FilterValue<'a>, is_example: bool) -> FilterValue<'a> {
        match self {
            Self::Default(text) => Ok(value.ok().flatten().or(Some(text.into()))),
            Self::Replace { from, to } => value?.map(|text| replace(text, from, to)).transpose(),
            Self::Dotted => Ok(value?.map(|text| dotted(&text).into())),
            Self::UnixTime { digits } => {
                let value = value?;
                let number = if is_example {
                    Some("0")
                } else {
                    value.as_deref()
                };
                let time = |number| rfc_3339(number, *digits).ok_or(RenderError::NotUnixTime);
                Ok(number.map(time).transpose()?.map(Cow::Owned))
            }
            Self::Strftime(format) => {
                let value = value?;
                let time = is_example.then_some(EPOCH).or(value.as_deref());
                let text = |time| strftime(time, format).ok_or(RenderError::NotTime);
                Ok(time.map(text).transpose()?.map(Cow::Owned))
            }
            Self::ToJson => {
                let json = serde_json::Value::from(value?.map(Cow::into_owned));
                Ok(Some(json.to_string().into()))
            }
        }
    }
}

fn replace<'a>(text: Cow<'a, str>, from: &str, to: &str) -> Result<Cow<'a, str>, RenderError> {
    match text.matches(from).count() {
        0 => Ok(text),
        count if count.saturating_mul(to.len().saturating_sub(from.len())) > MAX_GROWTH => {
            Err(RenderError::TooLong)
        }
        _ => Ok(text.replace(from, to).into()),
    }
}

/// Joins the levels of `topic` with dots. Whatever NATS or RabbitMQ would refuse or misread is
/// percent-encoded, and an empty level is `%`. So two topics never have the same result.
fn dotted(topic: &str) -> String {
    let mut result = String::with_capacity(topic.len());
    for (index, level) in topic.split('/').enumerate() {
        result.extend((index > 0).then_some('.'));
        result.extend(level.is_empty().then_some('%'));
        // The subjects below `$JS` and `$SYS` control a NATS server.
        let is_reserved =
            matches!(level, "*" | ">" | "%") || (index == 0 && matches!(level, "$JS" | "$SYS"));
        for (at, c) in level.char_indices() {
            let needs_escape = match c {
                _ if at == 0 && is_reserved => true,
                '%' => (level.as_bytes().get(at + 1..at + 3))
                    .is_some_and(|next| next.iter().all(u8::is_ascii_hexdigit)),
                '.' | '+' | '#' => true,
                c => c.is_whitespace() || c.is_control(),
            };
            if needs_escape {
                push_percent_encoded(&mut result, c);
            } else {
                result.push(c);
            }
        }
    }
    result
}

fn strftime(time: &str, format: &str) -> Option<String> {
    jiff::fmt::strtime::format(format, time.parse::<jiff::Timestamp>().ok()?).ok()
}

/// The time for a decimal number of units.
fn rfc_3339(number: &str, digits: u32) -> Option<String> {
    let nanos = decimal_to_nanos(number, digits).filter(|nanos| *nanos >= 0)?;
    let seconds = i64::try_from(nanos / 1_000_000_000).ok()?;
    let rest = i32::try_from(nanos % 1_000_000_000).ok()?;
    Some(jiff::Timestamp::new(seconds, rest).ok()?.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What a receiver does to get the topic back.
    fn undotted(subject: &str) -> String {
        let level = |token| match token {
            "%" => "".into(),
            _ => percent_encoding::percent_decode_str(token)
                .decode_utf8()
                .unwrap(),
        };
        subject.split('.').map(level).collect::<Vec<_>>().join("/")
    }

    #[test]
    fn dotted_escapes_only_what_would_be_refused_or_misread() {
        for (topic, subject) in [
            ("sensors/boiler-1/°C", "sensors.boiler-1.°C"),
            ("s/50%/a*b/$SYS", "s.50%.a*b.$SYS"),
            ("s/Living room", "s.Living%20room"),
            ("s/10.0.0.7", "s.10%2E0%2E0%2E7"),
            ("/s/a/", "%.s.a.%"),
            ("s/*/>/%/%20", "s.%2A.%3E.%25.%2520"),
            ("$SYS/load", "%24SYS.load"),
        ] {
            assert_eq!(dotted(topic), subject);
        }
    }

    proptest::proptest! {
        #[test]
        fn each_topic_can_be_read_back_from_its_dotted_form(topic in "([/.%*> 02E\u{a0}]|\\$JS|.){0,12}") {
            assert_eq!(undotted(&dotted(&topic)), topic);
        }
    }
}
