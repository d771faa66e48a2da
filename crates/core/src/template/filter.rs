//! The filters that change the value of a placeholder. Their names and their syntax are those of Jinja.

use std::borrow::Cow;

use super::RenderError;

/// How many bytes one `replace` may add to a value.
const MAX_GROWTH: usize = 64 * 1024;

const EPOCH: &str = "1970-01-01T00:00:00Z";

/// A value on its way through the filters; `None` if the message does not have it.
type FilterValue<'a> = Result<Option<Cow<'a, str>>, RenderError>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum TemplateFilter {
    /// Replaces each `from`, which is not empty.
    Replace { from: String, to: String },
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
            Self::UnixTime { .. } | Self::ToJson => "",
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

fn strftime(time: &str, format: &str) -> Option<String> {
    jiff::fmt::strtime::format(format, time.parse::<jiff::Timestamp>().ok()?).ok()
}

/// The time for a decimal number of units. A float would lose the last digits of nanoseconds.
fn rfc_3339(number: &str, digits: u32) -> Option<String> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if whole.len() > 21 || !is_digits(whole) || !is_digits(fraction) {
        return None;
    }
    let fraction = fraction.bytes().chain(std::iter::repeat(b'0'));
    let nanoseconds = (0..digits)
        .zip(fraction)
        .fold(whole.parse::<i128>().ok()?, |sum, (_, digit)| {
            sum * 10 + i128::from(digit - b'0')
        });
    let seconds = i64::try_from(nanoseconds / 1_000_000_000).ok()?;
    let rest = i32::try_from(nanoseconds % 1_000_000_000).ok()?;
    Some(jiff::Timestamp::new(seconds, rest).ok()?.to_string())
}
