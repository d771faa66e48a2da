//! The step `influx_line`, which writes the line protocol of InfluxDB.

use bridge_config::types::Expression;
use bridge_core::{InvalidStep, Payload, Step, StepError, StepInput, StepOutput, StepState};
use jaq_json::Val;
use jaq_std::ValT as _;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::failure::{Failure, MAX_BYTES};
use crate::jq::{MAX_EXACT, Program, sorted_fields, type_name};
use crate::key::{compile, compile_field};
use crate::own_time::TimeUnit;
use crate::{guard, json};

/// Replaces the payload with a point for InfluxDB, at the reading's own time or else at that of its arrival.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct InfluxSettings {
    /// The name of the measurement.
    #[schemars(length(min = 1))]
    pub measurement: String,
    /// A jq expression for an object with the tags, such as `{device: $levels[1]}`.
    pub tags: Option<Expression>,
    /// A jq expression for an object with the fields; nested names are joined with `_`, and `null` is left out.
    #[schemars(extend("default" = "."))]
    pub fields: Expression,
    /// The fields that are integers; all other numbers are floats, so that 21 and 21.5 have one type.
    #[serde(default)]
    pub integers: Vec<String>,
    /// The unit of the time; it has to be the `precision` in the URL.
    #[schemars(extend("default" = "ns"))]
    pub precision: TimeUnit,
}

/// Writes the line protocol of InfluxDB.
#[derive(Debug)]
pub struct InfluxLine {
    /// Escaped.
    measurement: Vec<u8>,
    tags: Option<Program>,
    fields: Program,
    integers: Vec<String>,
    precision: TimeUnit,
}

impl InfluxLine {
    /// # Errors
    /// An expression does not compile, or InfluxDB cannot have this measurement.
    pub fn new(settings: InfluxSettings) -> Result<Self, InvalidStep> {
        let (name, mut measurement) = (settings.measurement, Vec::new());
        if name.starts_with(['#', '_'])
            || name.contains(['{', '}'])
            || escape(name.as_bytes(), b", ", &mut measurement).is_err()
        {
            let remedy = "write a fixed name that begins with a letter; use `tags` for what differs between messages";
            return Err(
                InvalidStep::new("this is not the name of a measurement", remedy)
                    .in_field("measurement"),
            );
        }
        Ok(Self {
            measurement,
            tags: compile_field("tags", settings.tags)?,
            fields: compile("fields", &settings.fields)?,
            integers: settings.integers,
            precision: settings.precision,
        })
    }

    /// The line without its time, and the length in bytes of its series: the measurement and the tags.
    fn point(&self, input: &StepInput<'_>) -> Result<(Vec<u8>, usize), Failure> {
        let mut line = self.measurement.clone();
        if let Some(tags) = &self.tags {
            for (name, value) in pairs("tags", tags, input)? {
                let text = value
                    .as_bytes()
                    .map_or_else(|| json::to_vec(&value), <[u8]>::to_vec);
                // InfluxDB has no empty tags.
                if !text.is_empty() {
                    push_name(b',', &name, &mut line)?;
                    escape(&text, b",= ", &mut line)?;
                }
            }
        }
        let (mut separator, series_len) = (b' ', line.len());
        for (name, value) in pairs("fields", &self.fields, input)? {
            push_name(std::mem::replace(&mut separator, b','), &name, &mut line)?;
            if self.integers.iter().any(|it| it.as_bytes() == name) {
                let exact = String::from_utf8_lossy(&json::to_vec(&value))
                    .parse::<i64>()
                    .ok();
                let whole = value
                    .as_f64()
                    .filter(|it| it.fract() == 0.0 && it.abs() < MAX_EXACT);
                let digits = exact
                    .map(|it| it.to_string())
                    .or(whole.map(|it| it.to_string()));
                line.extend(
                    digits
                        .ok_or(Failure::Influx(
                            "a field of `integers` is not an integer of 64 bits",
                        ))?
                        .bytes()
                        .chain(*b"i"),
                );
            } else if let Some(text) = value.as_bytes() {
                line.push(b'"');
                for byte in text {
                    line.extend(
                        b"\"\\"
                            .contains(byte)
                            .then_some(b'\\')
                            .into_iter()
                            .chain([*byte]),
                    );
                }
                line.push(b'"');
            } else {
                json::write(&value, &mut line);
            }
        }
        if separator == b' ' {
            return Err(Failure::Influx("the point has no field"));
        }
        (line.len() <= MAX_BYTES)
            .then_some((line, series_len))
            .ok_or(Failure::OutputTooLarge)
    }

    /// The time of the point, in the unit `precision`.
    ///
    /// InfluxDB keeps one value for a series, field and time, and a backlog arrives with many readings
    /// in each millisecond. So times of arrival count up within their millisecond.
    fn time(&self, input: &StepInput<'_>, series: &[u8], state: &mut dyn StepState) -> u128 {
        const MILLISECOND: u128 = 1_000_000;
        let unit = u128::from(self.precision.nanoseconds());
        let time = u128::from(input.time().as_millis()) * MILLISECOND / unit;
        if input.time() != input.received || unit >= MILLISECOND {
            return time;
        }
        let next = (state.recall(series))
            .and_then(|last| Some(u128::from_le_bytes(*last.value.first_chunk()?) + 1))
            .filter(|next| (time..time + MILLISECOND / unit).contains(next));
        let time = next.unwrap_or(time);
        state.remember(series, time.to_le_bytes().to_vec().into());
        time
    }
}

impl Step for InfluxLine {
    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        let (mut line, series_len) = guard::run(input, || self.point(input))?;
        let time = self.time(input, line.get(..series_len).unwrap_or_default(), state);
        line.extend(format!(" {time}").bytes());
        Ok(StepOutput::Replace(vec![Payload::new(
            line.into_boxed_slice(),
        )]))
    }
}

/// The scalar values in the object that `program` gives, with their joined names, in their order.
fn pairs(
    field: &'static str,
    program: &Program,
    input: &StepInput<'_>,
) -> Result<Vec<(Vec<u8>, Val)>, Failure> {
    fn add(name: Vec<u8>, value: &Val, all: &mut Vec<(Vec<u8>, Val)>) {
        guard::charge_nested(10 + name.len() + value.as_bytes().map_or(0, <[u8]>::len));
        let inner =
            |part: &[u8]| [&name[..], if name.is_empty() { b"" } else { b"_" }, part].concat();
        match value {
            Val::Null => {}
            Val::Obj(fields) => sorted_fields(fields)
                .into_iter()
                .for_each(|(part, it)| add(inner(part.as_bytes().unwrap_or_default()), it, all)),
            Val::Arr(items) => items
                .iter()
                .zip(0_usize..)
                .for_each(|(it, at)| add(inner(at.to_string().as_bytes()), it, all)),
            _ => all.push((name, value.clone())),
        }
    }
    let (object, mut all) = (program.output(input)?, Vec::new());
    if !matches!(object, Val::Obj(_)) {
        return Err(Failure::WrongType {
            field,
            got: type_name(&object),
            wanted: "an object such as {value: .}",
        });
    }
    add(Vec::new(), &object, &mut all);
    Ok(all)
}

fn push_name(separator: u8, name: &[u8], line: &mut Vec<u8>) -> Result<(), Failure> {
    if name.is_empty() {
        return Err(Failure::Influx("a tag or a field has no name"));
    }
    line.push(separator);
    // InfluxDB keeps this name for the time of the point.
    escape(if name == b"time" { b"time_" } else { name }, b",= ", line)?;
    line.push(b'=');
    Ok(())
}

/// Outside of a string, the protocol can escape neither a line break nor a backslash.
fn escape(text: &[u8], special: &[u8], line: &mut Vec<u8>) -> Result<(), Failure> {
    for (at, byte) in text.iter().enumerate() {
        if *byte == b'\n'
            || (*byte == b'\\' && text.get(at + 1).is_none_or(|next| special.contains(next)))
        {
            return Err(Failure::Influx(
                "a name or a tag has a line break, or a backslash at its end or before a space, a comma or `=`",
            ));
        }
        line.extend(
            special
                .contains(byte)
                .then_some(b'\\')
                .into_iter()
                .chain([*byte]),
        );
    }
    Ok(())
}
