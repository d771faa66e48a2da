//! The step `influx_line`, which writes the line protocol of InfluxDB.

mod recent;

use std::collections::BTreeSet;
use std::time::Duration;

use bridge_config::types::Expression;
use bridge_core::{
    Durability, DurableState, InvalidStep, OutputFormat, Payload, Step, StepArrivalKind, StepError,
    StepInput, StepOutput, StepState, Timestamp,
};
use bytes::Bytes;
use jaq_json::Val;
use jaq_std::ValT as _;
use schemars::JsonSchema;
use serde::Deserialize;

use self::recent::RecentPoints;
use crate::failure::{Failure, MAX_BYTES};
use crate::jq::{MAX_EXACT, Program, sorted_fields, type_name};
use crate::key::{compile, compile_field};
use crate::time_reader::TimeUnit;
use crate::{guard, json};

/// Replaces the payload with a point for InfluxDB, at the reading's own time or else at that of its arrival.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct InfluxSettings {
    /// The name of the measurement.
    #[schemars(length(min = 1))]
    pub measurement: Option<String>,
    /// In place of `measurement`: a jq expression for its name, such as `$levels[0]`.
    pub measurement_from: Option<Expression>,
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
    measurement: Measurement,
    tags: Option<Program>,
    fields: Program,
    integers: Vec<String>,
    precision: TimeUnit,
}

#[derive(Debug)]
enum Measurement {
    /// Escaped.
    Fixed(Vec<u8>),
    From(Program),
}

/// A line without its time.
struct PointLine {
    line: Vec<u8>,
    /// The measurement, the tags and the names of the fields. InfluxDB keeps one value for each time of these.
    identity: Vec<u8>,
}

/// A series is forgotten when it has had no point for this long.
const FORGET_AFTER: Duration = Duration::from_secs(7 * 24 * 60 * 60);

impl InfluxLine {
    /// # Errors
    /// An expression does not compile, or InfluxDB cannot have this measurement.
    pub fn new(settings: InfluxSettings) -> Result<Self, InvalidStep> {
        let measurement = match (settings.measurement, settings.measurement_from) {
            (Some(name), None) => {
                let escaped = measurement(name.as_bytes())
                    .ok()
                    .filter(|_| !name.contains(['{', '}']));
                let remedy = "write a fixed name that begins with a letter; for a name from the topic, write `measurement_from: $levels[0]`";
                let invalid = InvalidStep::new("this is not the name of a measurement", remedy);
                Measurement::Fixed(escaped.ok_or(invalid.in_field("measurement"))?)
            }
            (None, Some(from)) => Measurement::From(compile("measurement_from", &from)?),
            _ => {
                return Err(InvalidStep::new(
                    "a point needs either `measurement` or `measurement_from`",
                    "write one of them",
                ));
            }
        };
        Ok(Self {
            measurement,
            tags: compile_field("tags", settings.tags)?,
            fields: compile("fields", &settings.fields)?,
            integers: settings.integers,
            precision: settings.precision,
        })
    }

    fn point(&self, input: &StepInput<'_>) -> Result<PointLine, Failure> {
        let mut line = match &self.measurement {
            Measurement::Fixed(name) => name.clone(),
            Measurement::From(program) => match program.output(input)? {
                Val::TStr(name) => measurement(&name)?,
                other => {
                    return Err(Failure::WrongType {
                        field: "measurement_from",
                        got: type_name(&other),
                        wanted: "a string",
                    });
                }
            },
        };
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
        let (mut separator, mut identity) = (b' ', line.clone());
        for (name, value) in pairs("fields", &self.fields, input)? {
            identity.push(b'\n');
            identity.extend_from_slice(&name);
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
            } else if value.as_f64().is_some_and(f64::is_infinite) {
                return Err(Failure::Influx("a number is too large for a float"));
            } else {
                json::write(&value, &mut line);
            }
        }
        if separator == b' ' {
            return Err(Failure::Influx("the point has no field"));
        }
        (line.len() <= MAX_BYTES)
            .then_some(PointLine { line, identity })
            .ok_or(Failure::OutputTooLarge)
    }

    /// The time of the point, in the unit `precision`.
    ///
    /// InfluxDB would keep only the last of several readings with one time. So each further one that follows
    /// directly gets the next unit. Only a repeat of a reading and the correction of a result keep their time.
    fn time(
        &self,
        input: &StepInput<'_>,
        point: &PointLine,
        state: &mut dyn StepState,
    ) -> Result<u64, Failure> {
        let time = input.time().as_nanos() / 10_u64.pow(self.precision.digits());
        if input.is_revision {
            return Ok(time);
        }
        // Repeats are recognised only for readings with their own time. Without one, two separate
        // readings can be equal.
        let digest = input.has_own_time().then(|| {
            let mut hasher = blake3::Hasher::new();
            let digest = hasher
                .update(&input.time().as_nanos().to_le_bytes())
                .update(&point.line)
                .finalize();
            u64::from_le_bytes(digest.as_bytes().first_chunk().copied().unwrap_or_default())
        });
        let series = blake3::hash(&point.identity);
        let (series, _) = series.as_bytes().split_at(16);
        let saved = state
            .durable()
            .ok()
            .filter(|_| input.has_own_time())
            .and_then(|it| it.load(series));
        let known = saved.or_else(|| Some(state.recall(series)?.value));
        let mut recent = RecentPoints::decode(&known.unwrap_or_default());
        let may_be_repeat = input.arrival != StepArrivalKind::First;
        // This is only in memory, because a redelivery begins anew after a restart.
        let repeat_key = [series, b"repeat"].concat();
        let remembered = state.recall(&repeat_key);
        let last_repeat =
            remembered.and_then(|it| it.value.first_chunk().copied().map(u64::from_le_bytes));
        let is_repeated = input.arrival == StepArrivalKind::Repeated;
        let written = recent.place(
            time,
            digest,
            may_be_repeat,
            last_repeat.filter(|_| is_repeated),
        );
        if is_repeated {
            state.remember(&repeat_key, written.to_le_bytes().to_vec().into());
        } else if last_repeat.is_some() {
            state.remember(&repeat_key, Bytes::new());
        }
        if written != time && matches!(self.precision, TimeUnit::S | TimeUnit::Ms) {
            return Err(Failure::Influx(
                "it would overwrite the reading before it, which has the same series and time; use the `precision` ns",
            ));
        }
        // A time of arrival does not come again after a restart, so it is not worth a write.
        let durable = state.durable().ok().filter(|_| input.has_own_time());
        let is_saved = durable.is_some_and(|durable| {
            let saved = durable.save(series, recent.encode(), Some(FORGET_AFTER));
            // Without room, the older record must not hide the one in memory.
            saved.inspect_err(|_| durable.delete(series)).is_ok()
        });
        if !is_saved {
            state.remember(series, recent.encode());
        }
        Ok(written)
    }
}

impl Step for InfluxLine {
    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        let point = guard::run(input, || self.point(input))?;
        let time = self.time(input, &point, state).map_err(StepError::new)?;
        let mut line = point.line;
        line.extend(format!(" {time}").bytes());
        let line = Payload::new(line.into_boxed_slice()).in_format(OutputFormat::Other);
        Ok(StepOutput::Replace(vec![line]))
    }

    fn durability(&self) -> Durability {
        Durability::Optional
    }

    fn outputs_arrival(&self, input: &StepInput<'_>) -> bool {
        !input.has_own_time()
    }

    fn on_timer(
        &self,
        key: &[u8],
        _: Timestamp,
        state: &mut dyn DurableState,
    ) -> Result<(), StepError> {
        state.delete(key);
        Ok(())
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
            _ if json::is_no_value(value) => {}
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
    let names: BTreeSet<_> = all.iter().map(|(name, _)| name).collect();
    if names.len() < all.len() {
        return Err(Failure::Influx(
            "two nested names are equal when they are joined with `_`",
        ));
    }
    Ok(all)
}

/// The escaped name of a measurement.
fn measurement(name: &[u8]) -> Result<Vec<u8>, Failure> {
    if matches!(name.first(), None | Some(b'#' | b'_')) {
        return Err(Failure::Influx(
            "the name of the measurement is empty, or begins with `#` or `_`",
        ));
    }
    let mut escaped = Vec::new();
    escape(name, b", ", &mut escaped).map(|()| escaped)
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
