//! The step `deadline`, which lets a message expire at a time that its payload names.

use std::ops::Range;

use bridge_config::types::{Expression, short_for};
use bridge_core::{EventTime, InvalidStep, Step, StepError, StepInput, StepOutput, StepState};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::guard;
use crate::time_reader::{StatedTime, TimeReader, TimeUnit};

/// The years 2603 to 2635, in nanoseconds. A date of this century that is written as 14 digits lands there if it is
/// read as milliseconds. People write 2999 or 9999 for "never".
const MISREAD_NUMBERS: Range<i128> = 20 * 10_i128.pow(18)..21 * 10_i128.pow(18);

/// Drops a message that arrives after the time that it names, and lets any other one expire then.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[schemars(transform = short_for("from"))]
pub struct DeadlineSettings {
    /// A jq expression for the time, such as `.valid_until`: a number since 1970, or a text as in RFC 3339 or RFC 2822.
    pub from: Expression,
    /// As for `time`: the time zone of a text that has no offset.
    pub zone: Option<String>,
    /// As for `time`: the unit of a number.
    pub unit: Option<TimeUnit>,
    /// As for `time`: the format of any other text.
    pub format: Option<String>,
}

/// The step `deadline`.
#[derive(Debug)]
pub struct Deadline(TimeReader);

impl Deadline {
    /// # Errors
    /// The expression does not compile, or the zone or the format is not valid.
    pub fn new(settings: DeadlineSettings) -> Result<Self, InvalidStep> {
        let zone = settings.zone.as_deref();
        TimeReader::new(
            ("deadline", &settings.from),
            zone,
            settings.unit,
            settings.format,
        )
        .map(Self)
    }
}

impl Step for Deadline {
    fn apply(&self, input: &StepInput<'_>, _: &mut dyn StepState) -> Result<StepOutput, StepError> {
        if input.received.is_clock_behind() {
            return Err(StepError::new(
                "the clock of the bridge is behind, so the deadline may have passed; set the clock",
            ));
        }
        let (StatedTime::Absolute(nanos) | StatedTime::Local { earlier: nanos, .. }) =
            guard::run(input, || self.0.stated(input))?;
        if MISREAD_NUMBERS.contains(&nanos) {
            return Err(StepError::new(
                "the deadline is centuries away; if it is a date such as 20270110074850, describe it with `format` and `zone`",
            ));
        }
        let deadline = EventTime::from_nanos(u64::try_from(nanos.max(0)).unwrap_or(u64::MAX));
        if deadline <= input.received.time.into() {
            return Ok(StepOutput::Drop);
        }
        let mut payload = input.payload.clone();
        payload.deadline = Some(payload.deadline.map_or(deadline, |it| it.min(deadline)));
        Ok(StepOutput::Replace(vec![payload]))
    }
}
