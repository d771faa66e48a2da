//! The two forms of JSON: one object for a message, or one for each of its values.

use std::cell::Cell;

use bridge_core::{MAX_PARTS, work_budget};
use serde::Serialize;
use serde_json::{Value, json};

use super::birth::Birth;
use super::session::path;
use super::value::{Metric, type_name};
use super::{BD_SEQ, SparkplugError, SparkplugTopic, pay};

/// The work for one object, beside that for its bytes.
const WORK_PER_PART: usize = 250;
/// The most metrics that a death names. The later steps have no work left for more.
const MAX_STALE: usize = 12_000;

/// A message whose metrics have their names and types.
#[derive(Debug)]
pub struct SparkplugMessage<'a> {
    pub(super) topic: SparkplugTopic<'a>,
    pub(super) timestamp: Option<u64>,
    pub(super) seq: Option<u64>,
    pub(super) has_birth: bool,
    pub(super) metrics: Vec<Metric>,
    /// For a death: the births that it has ended, each with its device.
    pub(super) dead: Vec<(Option<String>, Birth)>,
}

/// One value with all that a table needs.
#[derive(Clone, Copy, Serialize)]
struct SingleValue<'a> {
    /// The node or the device, with its group and prefix.
    source: &'a str,
    name: &'a str,
    #[serde(rename = "type")]
    datatype: &'a str,
    value: &'a Value,
    quality: &'a str,
    timestamp: Option<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    historical: bool,
}

/// Collects the objects of one message.
struct ValueWriter<'a> {
    all: Vec<Vec<u8>>,
    work_left: &'a Cell<u64>,
}

impl SparkplugMessage<'_> {
    /// `false` for data that could be read without a birth, although there is none.
    pub const fn has_birth(&self) -> bool {
        self.has_birth
    }

    /// One object with all metrics.
    pub fn into_json(self) -> Vec<u8> {
        let metric = |mut metric: Metric| {
            let further = [
                metric.is_historical.then_some(("historical", true.into())),
                metric.properties.take().map(|it| ("properties", it)),
            ];
            let fields = [
                ("name", std::mem::take(&mut metric.name).into()),
                ("type", type_name(metric.datatype).into()),
                ("timestamp", metric.timestamp.into()),
                ("value", metric.into_value()),
            ];
            fields
                .into_iter()
                .chain(further.into_iter().flatten())
                .collect::<Value>()
        };
        let SparkplugTopic {
            kind,
            group,
            node,
            device,
            ..
        } = self.topic;
        let mut json = json!({
            "type": kind, "group": group, "node": node, "device": device,
            "timestamp": self.timestamp, "seq": self.seq,
        });
        if let Value::Object(fields) = &mut json {
            fields.insert(
                "metrics".to_owned(),
                self.metrics.into_iter().map(metric).collect(),
            );
        }
        json.to_string().into_bytes()
    }

    /// One object for each value: of a metric, of a member of a template, or in an array or a data set. A death
    /// gives one without a value for each metric of the births that it has ended. A command gives none.
    ///
    /// # Errors
    /// There are too many values for the work that is left.
    pub fn values_json(&self, work_left: &Cell<u64>) -> Result<Vec<Vec<u8>>, SparkplugError> {
        let (node, mut writer) = (
            self.topic.node(),
            ValueWriter {
                all: Vec::new(),
                work_left,
            },
        );
        let source = path(&node, self.topic.device);
        if self.topic.kind.ends_with("BIRTH") || self.topic.kind.ends_with("DATA") {
            for metric in self
                .metrics
                .iter()
                .filter(|it| it.name != BD_SEQ && !it.is_definition)
            {
                writer.metric(&source, &metric.name, metric, "good")?;
            }
        }
        // A death comes only once for each birth, so it may take as much work.
        let births = self.dead.iter().map(|(_, birth)| birth.size()).sum();
        work_left.update(|left| {
            if self.dead.is_empty() {
                left
            } else {
                left.max(work_budget(births))
            }
        });
        let count = self
            .dead
            .iter()
            .flat_map(|(_, birth)| birth.metrics())
            .count();
        for (device, birth) in &self.dead {
            let source = path(&node, device.as_deref());
            let each = birth
                .metrics()
                .map(|(name, datatype)| (name, type_name(datatype)));
            // With too many metrics, one message stands for all of a device.
            let all = (count > MAX_STALE).then_some(("*", "Unknown"));
            let metrics = each.take_while(|_| all.is_none()).chain(all);
            for (name, datatype) in metrics.filter(|it| it.0 != BD_SEQ && it.1 != "Template") {
                writer.write(SingleValue {
                    source: &source,
                    name: &name.replace('\0', "/"),
                    datatype,
                    value: &Value::Null,
                    quality: "stale",
                    // A node has written its will when it connected.
                    timestamp: self.timestamp.filter(|_| self.topic.device.is_some()),
                    historical: false,
                })?;
            }
        }
        Ok(writer.all)
    }
}

impl ValueWriter<'_> {
    /// A member without a quality has that of its template, which is `outer`.
    fn metric(
        &mut self,
        source: &str,
        name: &str,
        metric: &Metric,
        outer: &str,
    ) -> Result<(), SparkplugError> {
        // Sparkplug 3.0 §6.4.8.1. Some makers have further codes for bad values.
        let quality = match metric
            .properties
            .as_ref()
            .and_then(|it| it.get("Quality")?.as_i64())
        {
            None => outer,
            Some(192) => "good",
            Some(500) => "stale",
            Some(_) => "bad",
        };
        let Some(members) = &metric.members else {
            return self.write(SingleValue {
                source,
                name,
                datatype: type_name(metric.datatype),
                value: &metric.value,
                quality,
                timestamp: metric.timestamp,
                historical: metric.is_historical,
            });
        };
        let mut members = members.iter();
        members.try_for_each(|it| self.metric(source, &format!("{name}/{}", it.name), it, quality))
    }

    fn write(&mut self, single: SingleValue<'_>) -> Result<(), SparkplugError> {
        let mut inner = |part: &dyn std::fmt::Display, value| {
            self.write(SingleValue {
                name: &format!("{}/{part}", single.name),
                value,
                ..single
            })
        };
        match single.value {
            Value::Array(items) => items
                .iter()
                .zip(0_usize..)
                .try_for_each(|(it, at)| inner(&at, it)),
            Value::Object(fields) => fields.iter().try_for_each(|(name, it)| inner(name, it)),
            _ if self.all.len() == MAX_PARTS => Err(SparkplugError::TooManyParts),
            _ => {
                // This struct has nothing that JSON cannot express.
                let json = serde_json::to_vec(&single).unwrap_or_default();
                pay(self.work_left, WORK_PER_PART + json.len())?;
                self.all.push(json);
                Ok(())
            }
        }
    }
}
