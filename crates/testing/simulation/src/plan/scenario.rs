//! A plan as a YAML file. A seed gives another plan when the generator changes; a scenario does not.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bridge_runtime::{DeliveryMode, OnExpired, OnFull};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use super::Plan;
use crate::duration::parse_duration;

/// A scenario that cannot be read.
#[derive(Debug, thiserror::Error)]
#[error("cannot use the scenario {}: {problem}", path.display())]
pub struct InvalidScenario {
    path: PathBuf,
    problem: String,
}

impl Plan {
    /// Reads a scenario. Its text stays in memory for good, because the names in a plan are static.
    pub fn read(path: &Path) -> Result<Self, InvalidScenario> {
        let text = fs::read_to_string(path).map_err(|error| error.to_string());
        let plan = text.and_then(|text| Self::from_scenario(&text));
        plan.map_err(|problem| InvalidScenario {
            path: path.to_owned(),
            problem,
        })
    }

    /// The text of the scenario.
    pub fn to_scenario(&self) -> String {
        let Ok(Value::Object(fields)) = serde_json::to_value(self) else {
            unreachable!("a plan is a struct");
        };
        // JSON is YAML too, and fits a binding or a fault on one line.
        let field = |(name, value): (&String, &Value)| match value {
            Value::Null => String::new(),
            Value::Array(items) if !items.is_empty() => {
                let items: Vec<_> = items.iter().map(|item| format!("- {item}\n")).collect();
                format!("{name}:\n{}", items.concat())
            }
            _ => format!("{name}: {value}\n"),
        };
        let (messages, others): (Vec<_>, Vec<_>) =
            fields.iter().partition(|(name, _)| *name == "messages");
        others.into_iter().chain(messages).map(field).collect()
    }

    fn from_scenario(text: &str) -> Result<Self, String> {
        let value: Value = serde_saphyr::from_str(text).map_err(|error| error.to_string())?;
        Self::deserialize(&*Box::leak(Box::new(value))).map_err(|error| error.to_string())
    }
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "DeliveryMode")]
pub(super) enum DeliveryModeDef {
    StoreAndForward,
    Outbox,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "OnFull", rename_all = "snake_case")]
pub(super) enum OnFullDef {
    Backpressure,
    DropOldest,
    DropNewest,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "OnExpired", rename_all = "snake_case")]
pub(super) enum OnExpiredDef {
    Drop,
    DeadLetter,
}

pub(super) fn leak<'de, D: Deserializer<'de>>(from: D) -> Result<&'de [&'de str], D::Error> {
    Ok(Vec::deserialize(from)?.leak())
}

/// The limits of a batch.
pub(super) mod batch {
    use bridge_core::BatchLimits;

    use super::{Deserialize, Deserializer, Duration, Serialize, Serializer};

    #[derive(Serialize, Deserialize)]
    #[serde(remote = "BatchLimits")]
    struct BatchLimitsDef {
        max_messages: u16,
        max_bytes: u64,
        #[serde(with = "crate::duration")]
        linger: Duration,
    }

    #[derive(Serialize, Deserialize)]
    struct Limits(#[serde(with = "BatchLimitsDef")] BatchLimits);

    #[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
    pub(crate) fn serialize<S: Serializer>(
        limits: &Option<BatchLimits>,
        to: S,
    ) -> Result<S::Ok, S::Error> {
        limits.map(Limits).serialize(to)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        from: D,
    ) -> Result<Option<BatchLimits>, D::Error> {
        Ok(Option::<Limits>::deserialize(from)?.map(|limits| limits.0))
    }
}

/// Lines of messages, such as `1.5s t/0; 2s t/1 qos=2 retain expiry=60 padding=20|text`.
///
/// A payload is the text after the bar, and then `padding` times the letter x. Without a bar, the
/// text is the index of the message and a space.
pub(super) mod messages {
    use bridge_testkit::{RawProperty, RawPublish};
    use serde::de::Error as _;

    use super::{Deserialize as _, Deserializer, Duration, Serializer, parse_duration};
    use crate::broker::expiry_of;

    const PER_LINE: usize = 8;
    const SEPARATOR: &str = "; ";

    type Timed = (Duration, RawPublish);

    pub(crate) fn serialize<S: Serializer>(messages: &[Timed], to: S) -> Result<S::Ok, S::Error> {
        let texts: Vec<_> = messages.iter().enumerate().map(show).collect();
        to.collect_seq(texts.chunks(PER_LINE).map(|line| line.join(SEPARATOR)))
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Timed>, D::Error> {
        let lines = Vec::<String>::deserialize(from)?;
        let texts = lines.iter().flat_map(|line| line.split(SEPARATOR));
        let invalid =
            |text| D::Error::custom(format!("`{text}` is not like `1.5s t/0 qos=2|payload`"));
        let message = |(index, text)| parse(index, text).ok_or_else(|| invalid(text));
        texts.enumerate().map(message).collect()
    }

    fn show((index, (at, publish)): (usize, &Timed)) -> String {
        let start = publish.text().trim_end_matches('x');
        let padding = publish.payload.len() - start.len();
        let parts = [
            Some(format!("{at:?} {}", publish.topic)),
            (publish.qos != 1).then(|| format!(" qos={}", publish.qos)),
            publish.retain.then(|| " retain".to_owned()),
            expiry_of(publish).map(|expiry| format!(" expiry={}", expiry.as_secs())),
            (padding > 0).then(|| format!(" padding={padding}")),
            (start != format!("{index} ")).then(|| format!("|{start}")),
        ];
        parts.into_iter().flatten().collect()
    }

    fn parse(index: usize, text: &str) -> Option<Timed> {
        let usual = format!("{index} ");
        let (words, start) = text.split_once('|').unwrap_or((text, &usual));
        let mut words = words.split(' ');
        let at = parse_duration::<serde_json::Error>(words.next()?).ok()?;
        let mut publish = RawPublish::new(words.next()?, start.to_owned());
        for word in words {
            publish = match word.split_once('=') {
                None if word == "retain" => publish.retained(),
                Some(("qos", qos)) => publish.qos(qos.parse().ok()?),
                Some(("expiry", seconds)) => {
                    publish.with(RawProperty::MessageExpiry(seconds.parse().ok()?))
                }
                Some(("padding", bytes)) => RawPublish {
                    payload: (start.to_owned() + &"x".repeat(bytes.parse().ok()?)).into(),
                    ..publish
                },
                _ => return None,
            };
        }
        Some((at, publish))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{
        BATCHING, CHANGING, EXACTLY_ONCE, GROUPING, METERING, STATES, STEPPING, TWO_WAY, WAY_BACK,
    };

    #[test]
    fn every_kind_of_world_can_be_kept_as_a_scenario() {
        for first in [
            0,
            WAY_BACK,
            CHANGING,
            BATCHING,
            STEPPING,
            METERING,
            GROUPING,
            TWO_WAY,
            EXACTLY_ONCE,
            STATES,
        ] {
            for plan in (first..first + 24).map(Plan::of) {
                let read = Plan::from_scenario(&plan.to_scenario()).unwrap();
                assert_eq!(read.messages, plan.messages, "seed {}", plan.seed);
                assert_eq!(format!("{read:?}"), format!("{plan:?}"));
            }
        }
    }
}
