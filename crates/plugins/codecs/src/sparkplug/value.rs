//! The JSON of metrics. Protobuf carries all integers without a sign, so only the type gives their value.

use std::cell::Cell;
use std::sync::LazyLock;

use data_encoding::BASE64;
use prost::Message as _;
use prost::bytes::Bytes;
use serde_json::{Value, json};

use super::birth::{Birth, Declaration};
use super::schema::{
    DataSet, DataSetRow, DataSetValue, MetricValue, PropertySet, PropertyValue, SparkplugMetric,
};
use super::{MAX_BYTES, SparkplugError, pay};

/// The names of the types, by their numbers (Sparkplug 3.0 §6.4.16).
const TYPES: &str = "Unknown Int8 Int16 Int32 Int64 UInt8 UInt16 UInt32 UInt64 Float Double Boolean String DateTime Text UUID \
    DataSet Bytes File Template PropertySet PropertySetList Int8Array Int16Array Int32Array Int64Array UInt8Array \
    UInt16Array UInt32Array UInt64Array FloatArray DoubleArray BooleanArray StringArray DateTimeArray";
pub(crate) const BOOLEAN: u32 = 11;
const MAX_VALUES: usize = 50_000;
const MAX_DEPTH: usize = 16;
/// The work for one metric or value, beside that for the bytes of its name.
const WORK_PER_VALUE: usize = 100;

/// A metric with its name and its type.
#[derive(Debug)]
pub(crate) struct Metric {
    pub(crate) name: String,
    pub(crate) datatype: u32,
    /// `null` for a template that has members.
    pub(crate) value: Value,
    pub(crate) members: Option<Vec<Self>>,
    /// Its own, or else that of its template or message.
    pub(crate) timestamp: Option<u64>,
    pub(crate) is_historical: bool,
    /// It describes a type of template, and has no values of a device.
    pub(crate) is_definition: bool,
    pub(crate) properties: Option<Value>,
}

impl Metric {
    /// The value of a template is an object with those of its members.
    pub(crate) fn into_value(self) -> Value {
        let member = |mut member: Self| (std::mem::take(&mut member.name), member.into_value());
        self.members.map_or(self.value, |members| {
            members.into_iter().map(member).collect()
        })
    }
}

/// What a metric takes from the template or the message around it.
#[derive(Clone, Copy)]
struct Outer<'a> {
    /// See [`Declaration::path`].
    path: &'a str,
    depth: usize,
    timestamp: Option<u64>,
    is_historical: bool,
    is_definition: bool,
}

/// Reads the metrics of one message.
pub(crate) struct MetricReader<'a> {
    birth: Option<&'a Birth>,
    /// Set for a birth.
    declarations: Option<Vec<Declaration>>,
    values_left: usize,
    /// For the names that the JSON repeats.
    bytes_left: usize,
    work_left: &'a Cell<u64>,
}

impl<'a> MetricReader<'a> {
    pub(crate) fn new(birth: Option<&'a Birth>, is_birth: bool, work_left: &'a Cell<u64>) -> Self {
        Self {
            birth,
            declarations: is_birth.then(Vec::new),
            values_left: MAX_VALUES,
            bytes_left: 4 * MAX_BYTES,
            work_left,
        }
    }

    pub(crate) fn into_declarations(self) -> Option<Vec<Declaration>> {
        self.declarations
    }

    pub(crate) fn metrics(
        &mut self,
        all: &[Bytes],
        timestamp: Option<u64>,
    ) -> Result<Vec<Metric>, SparkplugError> {
        let outer = Outer {
            path: "",
            depth: 1,
            timestamp,
            is_historical: false,
            is_definition: false,
        };
        let all = all.iter().enumerate();
        all.map(|(index, bytes)| self.metric(bytes.clone(), index, outer))
            .collect()
    }

    /// `index` is the place in the message of the metric, or of the template around it.
    fn metric(
        &mut self,
        bytes: Bytes,
        index: usize,
        outer: Outer<'_>,
    ) -> Result<Metric, SparkplugError> {
        let metric = SparkplugMetric::decode(bytes)?;

        let by_alias = || Some(self.birth?.name_of(outer.path, metric.alias?)?.to_owned());
        let name = metric.name.filter(|it| !it.is_empty()).or_else(by_alias);
        let name = name.ok_or(SparkplugError::UnknownMetric(index))?;
        let path = if outer.depth == 1 {
            name.clone()
        } else {
            format!("{}\0{name}", outer.path)
        };
        self.count(1, path.len())?;
        if outer.depth > MAX_DEPTH {
            return Err(SparkplugError::TooLarge);
        }
        let datatype = metric.datatype.filter(|it| *it != 0);
        let datatype = datatype.or_else(|| self.birth?.type_of(&path));
        let datatype = datatype.ok_or(SparkplugError::UnknownMetric(index))?;
        let own = Outer {
            path: &path,
            depth: outer.depth + 1,
            timestamp: metric.timestamp.or(outer.timestamp),
            is_historical: metric.is_historical || outer.is_historical,
            is_definition: outer.is_definition
                || matches!(&metric.value, Some(MetricValue::Template(it)) if it.is_definition),
        };
        if let Some(all) = self.declarations.as_mut().filter(|_| !own.is_definition) {
            let (path, alias) = (path.clone(), metric.alias);
            all.push(Declaration {
                path,
                datatype,
                alias,
            });
        }
        let mut members = None;
        let value = match (
            metric.value.filter(|_| !metric.is_null),
            type_name(datatype),
        ) {
            (Some(MetricValue::Template(template)), "Template") => {
                let all = template
                    .metrics
                    .into_iter()
                    .map(|it| self.metric(it, index, own));
                members = Some(all.collect::<Result<_, _>>()?);
                Value::Null
            }
            (Some(MetricValue::DataSet(table)), "DataSet") => self.rows(table)?,
            (Some(MetricValue::Bytes(bytes)), kind) if kind.ends_with("Array") => {
                let items = array(&bytes, kind, self.values_left + 1)
                    .ok_or(SparkplugError::WrongValue(kind))?;
                self.count(items.len(), 0)?;
                items.into()
            }
            (value, _) => scalar(value, datatype)?,
        };
        Ok(Metric {
            name,
            datatype,
            value,
            members,
            timestamp: own.timestamp,
            is_historical: own.is_historical,
            is_definition: own.is_definition,
            properties: metric
                .properties
                .map(|it| self.properties(it))
                .transpose()?,
        })
    }

    /// An object for each row.
    fn rows(&mut self, table: DataSet) -> Result<Value, SparkplugError> {
        let row = |bytes| {
            self.count(1, 0)?;
            let cells = table
                .columns
                .iter()
                .zip(&table.types)
                .zip(DataSetRow::decode(bytes)?.elements);
            let cell = |((name, datatype), cell): ((&String, &u32), Bytes)| {
                self.count(1, name.len())?;
                Ok((
                    name.clone(),
                    scalar(DataSetValue::decode(cell)?.into_value(), *datatype)?,
                ))
            };
            cells.map(cell).collect::<Result<Value, SparkplugError>>()
        };
        table.rows.into_iter().map(row).collect()
    }

    /// A property that is a set of properties becomes `null`.
    fn properties(&mut self, set: PropertySet) -> Result<Value, SparkplugError> {
        self.count(set.keys.len(), 0)?;
        let property = |(name, bytes)| {
            let property = PropertyValue::decode(bytes)?;
            let datatype = property.datatype;
            Ok((name, scalar(property.into_value(), datatype)?))
        };
        set.keys.into_iter().zip(set.values).map(property).collect()
    }

    fn count(&mut self, values: usize, bytes: usize) -> Result<(), SparkplugError> {
        let left = self
            .values_left
            .checked_sub(values)
            .zip(self.bytes_left.checked_sub(bytes));
        (self.values_left, self.bytes_left) = left.ok_or(SparkplugError::TooLarge)?;
        pay(self.work_left, values * WORK_PER_VALUE + bytes / 4)
    }
}

pub(crate) fn type_name(datatype: u32) -> &'static str {
    static NAMES: LazyLock<Vec<&str>> = LazyLock::new(|| TYPES.split_ascii_whitespace().collect());
    NAMES.get(datatype as usize).copied().unwrap_or("Unknown")
}

fn scalar(value: Option<MetricValue>, datatype: u32) -> Result<Value, SparkplugError> {
    let kind = type_name(datatype);
    let value = match (value, kind) {
        (None, _) => Some(Value::Null),
        // Encoders differ in which of the two fields they use.
        (Some(MetricValue::Int(bits)), "Int64") => Some(bits.cast_signed().into()),
        (Some(MetricValue::Int(bits)), _) => integer(bits.into(), kind),
        (Some(MetricValue::Long(bits)), _) => integer(bits, kind),
        (Some(MetricValue::Float(number)), "Float" | "Double") => Some(float(number)),
        (Some(MetricValue::Double(number)), "Float" | "Double") => Some(number.into()),
        (Some(MetricValue::Boolean(flag)), "Boolean") => Some(flag.into()),
        (Some(MetricValue::Text(text)), "String" | "Text" | "UUID") => Some(text.into()),
        (Some(MetricValue::Bytes(bytes)), "Bytes" | "File") => Some(BASE64.encode(&bytes).into()),
        _ => None,
    };
    value.ok_or(SparkplugError::WrongValue(kind))
}

/// An encoder may or may not extend the sign to the higher bits.
#[expect(
    clippy::cast_possible_truncation,
    reason = "the type says how many bits count"
)]
fn integer(bits: u64, kind: &str) -> Option<Value> {
    Some(match kind {
        "Int8" => json!(bits as i8),
        "Int16" => json!(bits as i16),
        "Int32" => json!(bits as i32),
        "Int64" | "DateTime" => json!(bits.cast_signed()),
        "UInt8" => json!(bits as u8),
        "UInt16" => json!(bits as u16),
        "UInt32" => json!(bits as u32),
        "UInt64" => json!(bits),
        _ => return None,
    })
}

/// The shortest digits: 21.3, and not 21.299999237060547. NaN and infinity are `null`.
fn float(number: f32) -> Value {
    number.to_string().parse::<f64>().ok().into()
}

/// At most `limit` items of an array, which is packed in little-endian order (Sparkplug 3.0 §6.4.17).
fn array(bytes: &[u8], kind: &str, limit: usize) -> Option<Vec<Value>> {
    let kind = kind.strip_suffix("Array")?;
    let size = match kind {
        "String" => {
            return Some(
                str::from_utf8(bytes)
                    .ok()?
                    .split_terminator('\0')
                    .take(limit)
                    .map(Value::from)
                    .collect(),
            );
        }
        "Boolean" => {
            let (count, bits) = bytes.split_first_chunk()?;
            let item = |at: usize| Some((bits.get(at / 8)? & (0x80 >> (at % 8)) != 0).into());
            return (0..u32::from_le_bytes(*count) as usize)
                .take(limit)
                .map(item)
                .collect();
        }
        "Int8" | "UInt8" => 1,
        "Int16" | "UInt16" => 2,
        "Int32" | "UInt32" | "Float" => 4,
        _ => 8,
    };
    let item = |item: &[u8]| match kind {
        _ if item.len() != size => None,
        "Float" => Some(float(f32::from_le_bytes(item.try_into().ok()?))),
        "Double" => Some(f64::from_le_bytes(item.try_into().ok()?).into()),
        _ => integer(
            item.iter()
                .rfold(0, |bits, byte| bits << 8 | u64::from(*byte)),
            kind,
        ),
    };
    bytes.chunks(size).take(limit).map(item).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_integer_has_its_sign_however_it_was_encoded() {
        for (value, datatype, expected) in [
            (MetricValue::Int(0xff), 1, "-1"),
            (MetricValue::Int(u32::MAX), 1, "-1"),
            (MetricValue::Int(0x8000), 2, "-32768"),
            (MetricValue::Int(u32::MAX - 39), 3, "-40"),
            (MetricValue::Long(1 << 63), 4, "-9223372036854775808"),
            (MetricValue::Int(u32::MAX), 7, "4294967295"),
            (MetricValue::Long(u32::MAX.into()), 7, "4294967295"),
            (MetricValue::Long(u64::MAX), 8, "18446744073709551615"),
            (MetricValue::Float(21.3), 9, "21.3"),
            (MetricValue::Float(f32::NAN), 9, "null"),
        ] {
            assert_eq!(scalar(Some(value), datatype).unwrap().to_string(), expected);
        }
        assert!(scalar(Some(MetricValue::Float(1.0)), 3).is_err());
    }

    #[test]
    fn arrays_are_unpacked() {
        let json =
            |bytes: &[u8], kind| array(bytes, kind, 100).map(|it| Value::from(it).to_string());
        assert_eq!(
            json(&[0xd0, 0x8a, 0x30, 0x75], "Int16Array").unwrap(),
            "[-30000,30000]"
        );
        assert_eq!(
            json(&[3, 0, 0, 0, 0b0110_0000], "BooleanArray").unwrap(),
            "[false,true,true]"
        );
        assert_eq!(
            json(b"ABC\0\0hello\0", "StringArray").unwrap(),
            r#"["ABC","","hello"]"#
        );
        assert_eq!(json(&[0, 0, 0], "FloatArray"), None);
        assert_eq!(json(&[0xff; 5], "BooleanArray"), None);
    }
}
