//! The steps `decode` and `sparkplug_rebirth`. The formats themselves are in `bridge-codecs`.

use std::time::Duration;

#[cfg(feature = "protobuf")]
use bridge_codecs::protobuf::{InvalidProto, ProtobufType};
use bridge_codecs::sparkplug::{
    SparkplugError, SparkplugTopic, rebirth_request, sequence_position,
};
use bridge_config::types::{FilePath, duration, short_for};
use bridge_core::{
    Durability, InvalidStep, Message, OutputFormat, Payload, SequencePosition, Step, StepError,
    StepInput, StepOutput, StepState,
};
use bytes::Bytes;
use schemars::JsonSchema;
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::guard;

/// Makes JSON of a payload in another format.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[schemars(transform = short_for("format"))]
pub struct DecodeSettings {
    /// The format of the payload.
    pub format: DecodedFormat,
    /// For `protobuf`: the `.proto` file; the paths that it imports begin at its folder, or at one above it.
    pub proto_file: Option<FilePath>,
    /// For `protobuf`: the message type, if the file has several.
    pub message: Option<String>,
    /// For Sparkplug: a gap in `seq` ends the births of a node. Turn this off if the step gets the `NBIRTH` of a
    /// node, but not all of its other messages.
    #[schemars(extend("default" = true))]
    pub whole_node: bool,
}

/// The formats that `decode` reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DecodedFormat {
    /// JSON with the usual faults of small devices, such as `nan`, `1.` or a final NUL.
    LenientJson,
    /// CBOR.
    Cbor,
    /// Protobuf, with the types of `proto_file`.
    Protobuf,
    /// Sparkplug B; the bridge keeps the births across a restart.
    Sparkplug,
    /// The same, but each value becomes a message of its own, with its quality.
    SparkplugValues,
}

/// Replaces Sparkplug data whose birth is missing with the command that asks its node for the births,
/// and drops all other messages.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
pub struct RebirthSettings {
    /// A node is asked at most once in this time.
    #[schemars(transform = duration("1s", "1d"), extend("default" = "1m"))]
    pub every: Duration,
    /// As for `decode`: a gap in `seq` ends the births of a node.
    #[schemars(extend("default" = true))]
    pub whole_node: bool,
}

/// Makes JSON of a payload in another format.
#[derive(Debug)]
pub struct Decode {
    format: DecodedFormat,
    /// Also `None` if the file is [withheld](FilePath::is_withheld). Such a step never runs.
    protobuf: Option<ProtobufType>,
    digest: blake3::Hash,
    whole_node: bool,
}

/// Asks a Sparkplug node for its births.
#[derive(Debug)]
pub struct SparkplugRebirth(RebirthSettings);

// === impl Decode ===

impl Decode {
    /// # Errors
    /// `proto_file` is missing or wrong, or is set for another format.
    pub fn new(settings: DecodeSettings) -> Result<Self, InvalidStep> {
        let DecodeSettings {
            format,
            proto_file,
            message,
            whole_node,
        } = settings;
        let protobuf = match (format, proto_file) {
            (DecodedFormat::Protobuf, None) => {
                return Err(InvalidStep::new(
                    "the field `proto_file` is missing",
                    "write { format: protobuf, proto_file: reading.proto }",
                ));
            }
            (DecodedFormat::Protobuf, Some(file)) if file.is_withheld() => None,
            (DecodedFormat::Protobuf, Some(file)) => Some(compile(&file, message.as_deref())?),
            (_, None) if message.is_none() => None,
            _ => {
                return Err(InvalidStep::new(
                    "`proto_file` and `message` are only for `protobuf`",
                    "remove them",
                ));
            }
        };
        let digest = blake3::hash(&protobuf.as_ref().map_or_default(ProtobufType::descriptors));
        Ok(Self {
            format,
            protobuf,
            digest,
            whole_node,
        })
    }

    fn sparkplug(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, SparkplugError> {
        let is_split = self.format == DecodedFormat::SparkplugValues;
        // The state of a host is JSON, and has no values.
        let Some(topic) = SparkplugTopic::parse(input.topic)? else {
            return Ok(if is_split {
                StepOutput::Drop
            } else {
                StepOutput::Pass
            });
        };
        let message = topic.decode(input, self.whole_node, state.durable()?)?;
        let all = if is_split {
            message.values_json(input.work_left)?
        } else {
            vec![message.into_json()]
        };
        if all.is_empty() {
            return Ok(StepOutput::Drop);
        }
        Ok(StepOutput::Replace(all.into_iter().map(payload).collect()))
    }
}

fn payload(json: Vec<u8>) -> Payload {
    Payload::new(json.into_boxed_slice()).in_format(OutputFormat::Json)
}

impl Step for Decode {
    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        let bytes = input.payload.bytes();
        let json = match self.format {
            DecodedFormat::LenientJson => bridge_codecs::json::repair(bytes)
                .map_err(StepError::new)?
                .into_bytes(),
            DecodedFormat::Cbor => bridge_codecs::cbor::to_json(bytes).map_err(StepError::new)?,
            DecodedFormat::Protobuf => {
                let kind = self
                    .protobuf
                    .as_ref()
                    .ok_or_else(|| StepError::new("`proto_file` was not read"))?;
                kind.to_json(bytes).map_err(StepError::new)?
            }
            DecodedFormat::Sparkplug | DecodedFormat::SparkplugValues => {
                return self.sparkplug(input, state).map_err(StepError::new);
            }
        };
        guard::run(input, || {
            guard::charge(bytes.len() + json.len() / 4);
            let mut output = payload(json);
            if self.format == DecodedFormat::LenientJson
                && !output.bytes().starts_with(b"{")
                && serde_json::from_slice::<IgnoredAny>(output.bytes()).is_err()
            {
                // It is a plain text.
                output.format = Some(OutputFormat::Other);
            }
            Ok(StepOutput::Replace(vec![output]))
        })
    }

    fn durability(&self) -> Durability {
        match self.format {
            DecodedFormat::Sparkplug | DecodedFormat::SparkplugValues => Durability::Lookup,
            _ => Durability::Volatile,
        }
    }

    fn sequence_position(&self, message: &Message) -> Option<SequencePosition> {
        if !self.whole_node {
            return None;
        }
        sequence_position(message)
    }

    fn splits(&self) -> bool {
        self.format == DecodedFormat::SparkplugValues
    }

    fn decodes(&self) -> bool {
        self.durability() == Durability::Volatile
    }

    fn files_digest(&self) -> &[u8] {
        self.digest.as_bytes()
    }
}

#[cfg(feature = "protobuf")]
fn compile(file: &FilePath, message: Option<&str>) -> Result<ProtobufType, InvalidStep> {
    ProtobufType::compile(&file.0, message).map_err(|error| match error {
        InvalidProto::File(_) | InvalidProto::Any | InvalidProto::Empty => {
            InvalidStep::new(error, "").in_field("proto_file")
        }
        InvalidProto::Name(_) => {
            InvalidStep::new("`message` is missing or wrong", error).in_field("message")
        }
    })
}

#[cfg(not(feature = "protobuf"))]
fn compile(_: &FilePath, _: Option<&str>) -> Result<ProtobufType, InvalidStep> {
    let remedy = bridge_config::feature_remedy("protobuf");
    Err(InvalidStep::new(
        "this program was built without Protobuf",
        remedy,
    ))
}

/// A program without the feature has no value of this type.
#[cfg(not(feature = "protobuf"))]
#[derive(Debug)]
enum ProtobufType {}

#[cfg(not(feature = "protobuf"))]
impl ProtobufType {
    fn descriptors(&self) -> Vec<u8> {
        match *self {}
    }

    fn to_json(&self, _: &[u8]) -> Result<Vec<u8>, !> {
        match *self {}
    }
}

// === impl SparkplugRebirth ===

impl SparkplugRebirth {
    /// # Errors
    /// Never fails. The registry requires a constructor that returns a `Result`.
    pub const fn new(settings: RebirthSettings) -> Result<Self, InvalidStep> {
        Ok(Self(settings))
    }
}

impl Step for SparkplugRebirth {
    fn apply(
        &self,
        input: &StepInput<'_>,
        state: &mut dyn StepState,
    ) -> Result<StepOutput, StepError> {
        let Ok(Some(topic)) = SparkplugTopic::parse(input.topic) else {
            return Ok(StepOutput::Drop);
        };
        match topic.decode(input, self.0.whole_node, state.durable()?) {
            Ok(message) if !message.has_birth() => {}
            Err(
                SparkplugError::NoBirth
                | SparkplugError::Gap
                | SparkplugError::UnknownMetric(_)
                | SparkplugError::WrongValue(_),
            ) => {}
            Err(SparkplugError::State(error)) => return Err(error),
            _ => return Ok(StepOutput::Drop),
        }
        let node = topic.node();
        if state
            .recall(node.as_bytes())
            .is_some_and(|asked| asked.age < self.0.every)
        {
            return Ok(StepOutput::Drop);
        }
        state.remember(node.as_bytes(), Bytes::new());
        let request = Payload::new(rebirth_request(input.received.time));
        Ok(StepOutput::Replace(vec![
            request.in_format(OutputFormat::Other),
        ]))
    }

    fn durability(&self) -> Durability {
        Durability::Lookup
    }

    fn sequence_position(&self, message: &Message) -> Option<SequencePosition> {
        if !self.0.whole_node {
            return None;
        }
        sequence_position(message)
    }
}
