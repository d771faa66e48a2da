//! The text that PostgreSQL gets for a value, so that the value keeps its meaning in the type of its column.

use std::borrow::Cow;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::fmt::temporal::DateTimeParser;
use jiff::tz::TimeZone;
use serde_json::value::RawValue;

/// An array of PostgreSQL has at most so many dimensions.
const MAX_DIMENSIONS: usize = 6;

/// The type of a column, as far as its values need care.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ColumnType {
    item: ItemType,
    is_array: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ItemType {
    Integer,
    Fraction,
    /// `timestamptz`.
    Instant,
    /// `timestamp` and `date`. They ignore an offset.
    LocalTime,
    /// `time`, which ignores an offset too.
    TimeOfDay,
    Json,
    Other,
}

/// Why a value cannot be stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum UnfitValue {
    /// The database would read it in the zone of its own settings.
    #[error("the time has no zone; read it with the step `time`, and write `{{time}}`")]
    NoZone,
    /// The database would read `01/02/2026` by its own settings, `IST` as one of three zones, and `now` as its clock.
    #[error(
        "this time could be read in several ways; read it with the step `time`, and write `{{time}}`"
    )]
    UnclearTime,
    #[error("the list has more than {MAX_DIMENSIONS} dimensions")]
    TooDeep,
}

/// A text for the database; `None` is NULL.
type Cell<'a> = Result<Option<Cow<'a, str>>, UnfitValue>;

impl ColumnType {
    /// `name` is what `format_type` gives.
    pub(crate) fn of(name: &str) -> Self {
        let item = match name.trim_end_matches("[]") {
            "smallint" | "integer" | "bigint" => ItemType::Integer,
            "real" | "double precision" | "numeric" => ItemType::Fraction,
            "timestamp with time zone" => ItemType::Instant,
            "timestamp without time zone" | "date" => ItemType::LocalTime,
            "time without time zone" => ItemType::TimeOfDay,
            "json" | "jsonb" => ItemType::Json,
            _ => ItemType::Other,
        };
        Self {
            item,
            is_array: name.ends_with("[]"),
        }
    }

    /// Whether [`Self::cell`] leaves each value as it is.
    pub(crate) const fn takes_any_text(self) -> bool {
        !self.is_array && matches!(self.item, ItemType::Json | ItemType::Other)
    }

    pub(crate) fn cell(self, text: &str) -> Cell<'_> {
        if !self.is_array {
            return self.item.cell(text);
        }
        // Anything but a JSON list may be an array as PostgreSQL writes it.
        let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(text) else {
            return self.item.array_literal(text).map(Some);
        };
        let mut array = String::with_capacity(text.len() + 2 * items.len());
        self.item.push_array(&items, 1, &mut array)?;
        Ok(Some(array.into()))
    }
}

impl ItemType {
    fn cell(self, text: &str) -> Cell<'_> {
        match self {
            Self::Integer | Self::Fraction if is_not_finite(text) => Ok(None),
            Self::Instant | Self::LocalTime => self.time(text.trim()).map(Some),
            Self::TimeOfDay => {
                let time = instant(text.trim())
                    .or_else(|| instant(&format!("2000-01-01T{}", text.trim())));
                let in_utc = time.map(|it| TimeZone::UTC.to_datetime(it).time().to_string().into());
                Ok(in_utc.or(Some(text.into())))
            }
            _ => Ok(Some(text.into())),
        }
    }

    /// An array as PostgreSQL writes it. Its numbers and times follow the same rules as those of a list.
    fn array_literal(self, text: &str) -> Result<Cow<'_, str>, UnfitValue> {
        const MARKS: [char; 3] = ['{', ',', '}'];
        if matches!(self, Self::Json | Self::Other) || !text.trim_start().starts_with('{') {
            return Ok(text.into());
        }
        let mut out = String::with_capacity(text.len());
        let mut is_quoted = false;
        let is_mark = |it: char| {
            is_quoted ^= it == '"';
            !is_quoted && MARKS.contains(&it)
        };
        for part in text.split_inclusive(is_mark) {
            let (item, mark) = part.split_at(part.trim_end_matches(MARKS).len());
            match item.trim().trim_matches('"') {
                word if word.is_empty() || word.eq_ignore_ascii_case("null") => out.push_str(item),
                word => match self.cell(word)? {
                    Some(cell) if cell == word => out.push_str(item),
                    cell => out.push_str(cell.as_deref().unwrap_or("NULL")),
                },
            }
            out.push_str(mark);
        }
        Ok(out.into())
    }

    /// A time with a zone becomes one in UTC.
    fn time(self, text: &str) -> Result<Cow<'_, str>, UnfitValue> {
        // `2026/03/01` has only one meaning.
        let text: Cow<'_, str> = match text.as_bytes().get(4) {
            Some(b'/') => text.replacen('/', "-", 2).into(),
            _ => text.into(),
        };
        match instant(&text) {
            Some(_)
                if text.ends_with('Z')
                    && !text.contains(',')
                    && text.as_bytes().get(4) == Some(&b'-') =>
            {
                Ok(text)
            }
            Some(time) => Ok(time.to_string().into()),
            None => match (text.parse::<DateTime>(), self) {
                (Ok(local), Self::LocalTime) => Ok(local.to_string().into()),
                (Ok(_), _) => Err(UnfitValue::NoZone),
                (Err(_), _) => Err(UnfitValue::UnclearTime),
            },
        }
    }

    fn push_array(
        self,
        items: &[&RawValue],
        dimension: usize,
        out: &mut String,
    ) -> Result<(), UnfitValue> {
        if dimension > MAX_DIMENSIONS {
            return Err(UnfitValue::TooDeep);
        }
        out.push('{');
        for (index, item) in items.iter().enumerate() {
            if index > 0 {
                out.push(',');
            }
            if self != Self::Json
                && item.get().starts_with('[')
                && let Ok(inner) = serde_json::from_str::<Vec<&RawValue>>(item.get())
            {
                self.push_array(&inner, dimension + 1, out)?;
            } else {
                self.push_item(item.get(), out)?;
            }
        }
        out.push('}');
        Ok(())
    }

    fn push_item(self, json: &str, out: &mut String) -> Result<(), UnfitValue> {
        let mut text = Cow::Borrowed(json);
        if self != Self::Json
            && json.starts_with('"')
            && let Ok(string) = serde_json::from_str::<String>(json)
        {
            text = string.into();
        }
        // JSON has one type of number, and devices write 21 as `21.0` or `2.1e1`.
        let float = text
            .parse::<f64>()
            .ok()
            .filter(|it| it.abs() < 2_f64.powi(53) && text.contains(['e', 'E']));
        let cell = match (text.split_once('.'), float) {
            _ if json == "null" => None,
            (_, Some(float)) if self == Self::Integer => Some(float.to_string().into()),
            (Some((whole, fraction)), _)
                if self == Self::Integer && fraction.bytes().all(|it| it == b'0') =>
            {
                Some(whole.into())
            }
            _ => self.cell(&text)?,
        };
        match cell {
            Some(text) => {
                out.extend(["\"", &text.replace('\\', "\\\\").replace('"', "\\\""), "\""]);
            }
            None => out.push_str("NULL"),
        }
        Ok(())
    }
}

/// Whether `text` is how C, Python, JavaScript or PostgreSQL write a number that is none, such as `-nan(ind)`.
fn is_not_finite(text: &str) -> bool {
    let word = text.split('(').next().unwrap_or(text).trim();
    let has_only_digits = !word.contains(char::is_alphabetic);
    !has_only_digits && word.parse::<f64>().is_ok_and(|it| !it.is_finite())
}

/// The instant of a text as in RFC 3339 or RFC 2822, or with its zone behind a space.
fn instant(text: &str) -> Option<Timestamp> {
    if let Some(time) = text
        .parse()
        .ok()
        .or_else(|| bridge_core::parse_rfc2822(text))
    {
        return Some(time);
    }
    let (local, zone) = text.rsplit_once(' ')?;
    // An abbreviation such as `CST` can name several zones.
    let zone = match zone {
        "UTC" | "GMT" | "Z" => "UTC",
        _ if zone.starts_with(['+', '-']) || zone.contains('/') => zone,
        _ => return None,
    };
    let zone = DateTimeParser::new().parse_time_zone(zone).ok()?;
    zone.to_ambiguous_timestamp(local.parse().ok()?)
        .unambiguous()
        .ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cell(column: &str, text: &str) -> Result<String, UnfitValue> {
        let cell = ColumnType::of(column).cell(text)?;
        Ok(cell.map_or("NULL".to_owned(), Cow::into_owned))
    }

    #[test]
    fn i43_one_instant_is_one_value_in_each_column_of_a_time() {
        for column in [
            "timestamp with time zone",
            "timestamp without time zone",
            "date",
        ] {
            for text in [
                "2026-07-15T10:00:00Z",
                "2026-07-15T12:00+02:00",
                "2026-07-15 12:00:00+02",
                "2026-07-15 12:00:00 +0200",
                "2026/07/15 10:00:00 UTC",
                "2026-07-15 12:00:00 Europe/Berlin",
                "20260715T100000Z",
                "Wed, 15 Jul 2026 10:00:00 GMT",
            ] {
                assert_eq!(
                    cell(column, text).as_deref(),
                    Ok("2026-07-15T10:00:00Z"),
                    "{text}"
                );
            }
            for text in [
                "01/02/2026",
                "1784109600",
                "now",
                "infinity",
                "2026-07-15 12:00 IST",
                "2026-10-25 02:30 Europe/Berlin",
            ] {
                assert_eq!(cell(column, text), Err(UnfitValue::UnclearTime), "{text}");
            }
        }
    }

    #[test]
    fn a_local_time_fits_only_a_column_without_a_zone() {
        let local = "2026-07-15 12:00";
        assert_eq!(
            cell("timestamp with time zone", local),
            Err(UnfitValue::NoZone)
        );
        assert_eq!(
            cell("timestamp without time zone", local).unwrap(),
            "2026-07-15T12:00:00"
        );
    }

    #[test]
    fn numbers_and_lists_keep_their_meaning() {
        for (column, text, expected) in [
            ("double precision", "nan", "NULL"),
            ("numeric", " -Infinity", "NULL"),
            ("integer", "INF", "NULL"),
            ("text", "nan", "nan"),
            ("real[]", r#"[1.50, "NaN", null]"#, r#"{"1.50",NULL,NULL}"#),
            (
                "integer[]",
                "[[1.0, 2], [3, 4]]",
                r#"{{"1","2"},{"3","4"}}"#,
            ),
            (
                "text[]",
                r#"["a,\"b\\", "null", {"c":1}]"#,
                r#"{"a,\"b\\","null","{\"c\":1}"}"#,
            ),
            ("jsonb[]", r#"["a", [1]]"#, r#"{"\"a\"","[1]"}"#),
            (
                "date[]",
                r#"["2026-07-16T01:00+02:00"]"#,
                r#"{"2026-07-15T23:00:00Z"}"#,
            ),
            ("text[]", "[]", "{}"),
            ("integer[]", "{1,2}", "{1,2}"),
            ("real[]", r#"{"1,5",NaN}"#, r#"{"1,5",NULL}"#),
            ("integer[]", "[1e3]", r#"{"1000"}"#),
            ("real", "-nan(ind)", "NULL"),
            ("real", "1e999", "NULL"),
            ("real[]", "{{1,NaN},{NULL,2}}", "{{1,NULL},{NULL,2}}"),
            (
                "date[]",
                r#"{"2026-07-15 12:00+02"}"#,
                "{2026-07-15T10:00:00Z}",
            ),
            ("date", "2026-07-15T10:00:00,5Z", "2026-07-15T10:00:00.5Z"),
            ("time without time zone", "12:00+02:00", "10:00:00"),
            ("time without time zone", "12:00", "12:00"),
        ] {
            assert_eq!(cell(column, text).unwrap(), expected, "{text}");
        }
        assert_eq!(cell("text[]", "[[[[[[[1]]]]]]]"), Err(UnfitValue::TooDeep));
    }
}
