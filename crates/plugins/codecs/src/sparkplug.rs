//! Makes JSON of Sparkplug B messages (Sparkplug 3.0), for the step `decode`.
//!
//! A data message may have only the alias and the bits of a metric. Its name and its type are in the birth of
//! its node or device, so births are kept in the [`DurableState`].
//!
//! | to find | look at |
//! |---|---|
//! | the Protobuf messages | `schema` |
//! | what is kept of a birth | `birth` |
//! | for how long a birth holds | `session` |
//! | the value of each type | `value` |
//! | the two forms of JSON | `output` |

mod birth;
mod output;
mod schema;
mod session;
mod value;

use std::cell::Cell;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::io::Read as _;

use bridge_core::{
    DurableState, Message, SequencePosition, StepArrivalKind, StepError, StepInput, Timestamp,
    Topic,
};
use flate2::read::{GzDecoder, ZlibDecoder};
use prost::Message as _;
use prost::bytes::Bytes;

use self::birth::Birth;
pub use self::output::SparkplugMessage;
use self::schema::{MetricValue, SparkplugMetric, SparkplugPayload};
use self::session::NodeSession;
use self::value::{BOOLEAN, MetricReader};

/// The largest payload, also after decompression.
const MAX_BYTES: usize = 1 << 20;
/// A compressed payload may grow this many times, and by this many bytes more. Real births grow about ten times.
const MAX_GROWTH: (usize, usize) = (40, 4 << 10);
/// The metric by which a death names its birth (Sparkplug 3.0 §5.4).
const BD_SEQ: &str = "bdSeq";
/// The `uuid` of a payload whose `body` is another one, compressed. This is a convention of Eclipse Tahu.
const COMPRESSED: &str = "SPBV1.0_COMPRESSED";

/// Why a message gives no JSON.
#[derive(Debug, thiserror::Error)]
pub enum SparkplugError {
    /// The topic has another form.
    #[error("the topic is not spBv1.0/GROUP/TYPE/NODE or spBv1.0/GROUP/TYPE/NODE/DEVICE")]
    Topic,
    /// The payload is not Protobuf.
    #[error("the payload is not Sparkplug B: {0}")]
    Invalid(#[from] prost::DecodeError),
    /// The payload says that it is compressed.
    #[error("the payload cannot be decompressed: {0}")]
    Compression(#[from] std::io::Error),
    /// The payload exceeds a limit.
    #[error(
        "the payload has more than 1 MiB, 50,000 values or 16 levels, or grows more than 40 times when it is decompressed"
    )]
    TooLarge,
    /// The message has more values than the steps may make messages of one.
    #[error("the message has more than {} values", bridge_core::MAX_PARTS)]
    TooManyParts,
    /// The work budget of the message is used up.
    #[error("the steps need too much work for this message")]
    TooMuchWork,
    /// No birth holds for this message: none has come, or it has ended.
    #[error(
        "the birth of this node or device is missing, has ended, or is newer than this message; the step `sparkplug_rebirth` asks for a new one"
    )]
    NoBirth,
    /// A message of the node has not come, and that may have been a birth.
    #[error(
        "a message of this node is missing, so its births may be out of date; the step `sparkplug_rebirth` asks for new ones; if the route takes only a part of the node, write `whole_node: false`"
    )]
    Gap,
    /// The birth does not have the metric at this index.
    #[error("the birth does not have metric {0} of this message")]
    UnknownMetric(usize),
    /// A value does not have the form of its type.
    #[error("a value does not fit its type {0}; the bridge may have missed a new birth")]
    WrongValue(&'static str),
    /// A birth cannot be saved.
    #[error(transparent)]
    State(#[from] StepError),
}

/// The levels of a topic (Sparkplug 3.0 §4.1).
#[derive(Debug, Clone, Copy)]
pub struct SparkplugTopic<'a> {
    /// The levels before `spBv1.0`, each with its slash. Two plants may have nodes with the same names.
    prefix: &'a str,
    group: &'a str,
    kind: &'a str,
    node: &'a str,
    device: Option<&'a str>,
}

impl<'a> SparkplugTopic<'a> {
    /// Reads a topic, which may have further levels before `spBv1.0`. `None` for the state of a host.
    ///
    /// # Errors
    /// The topic has another form.
    pub fn parse(topic: &'a Topic) -> Result<Option<Self>, SparkplugError> {
        let levels: Vec<_> = topic
            .levels()
            .skip_while(|it| *it != "spBv1.0")
            .take(6)
            .collect();
        let (group, kind, node, device) = match *levels {
            [_, "STATE", _] => return Ok(None),
            [
                _,
                group,
                kind @ ("NBIRTH" | "NDATA" | "NCMD" | "NDEATH"),
                node,
            ] => (group, kind, node, None),
            [
                _,
                group,
                kind @ ("DBIRTH" | "DDATA" | "DCMD" | "DDEATH"),
                node,
                device,
            ] => (group, kind, node, Some(device)),
            _ => return Err(SparkplugError::Topic),
        };
        let before = topic.levels().take_while(|it| *it != "spBv1.0");
        let prefix = topic.as_str().get(..before.map(|it| it.len() + 1).sum());
        Ok(Some(Self {
            prefix: prefix.unwrap_or_default(),
            group,
            kind,
            node,
            device,
        }))
    }

    /// `GROUP/NODE`, behind the levels before `spBv1.0`.
    pub fn node(&self) -> String {
        format!("{}{}/{}", self.prefix, self.group, self.node)
    }

    /// Reads a message of this topic, and follows the births and deaths of its node in `state`. That changes also
    /// if this fails. If the step gets the `whole_node`, a gap in `seq` ends its births.
    ///
    /// # Errors
    /// See [`SparkplugError`].
    pub fn decode(
        &self,
        input: &StepInput<'_>,
        whole_node: bool,
        state: &mut dyn DurableState,
    ) -> Result<SparkplugMessage<'a>, SparkplugError> {
        let (is_birth, is_data) = (self.kind.ends_with("BIRTH"), self.kind.ends_with("DATA"));
        let (mut session, parsed) = (
            NodeSession::load(self.node(), state),
            read(input.payload.bytes()),
        );
        let seq = parsed
            .as_ref()
            .ok()
            .and_then(|it| it.seq)
            .filter(|_| whole_node);
        let is_repeat = match input.arrival {
            StepArrivalKind::Redriven => true,
            StepArrivalKind::First => is_data && !session.expects(seq) && state.has_seen(),
            StepArrivalKind::Repeated | StepArrivalKind::Unmarked | StepArrivalKind::Replayed => {
                state.has_seen()
            }
        };
        if !is_repeat {
            let timestamp = parsed.as_ref().ok().and_then(|it| it.timestamp);
            session.begin_message(self, (seq, timestamp), state)?;
        }
        let parsed = parsed?;
        let birth = session.birth(self.device, state).filter(|_| !is_birth);
        // An earlier message may be from the time of another birth.
        let is_its_birth = birth.as_ref().is_some_and(|birth| match input.arrival {
            StepArrivalKind::Redriven => birth.received < input.received.ordered,
            _ => !is_repeat || birth.timestamp < parsed.timestamp.unwrap_or(0),
        });
        let mut reader = MetricReader::new(
            birth.as_ref().filter(|_| is_its_birth),
            is_birth,
            input.work_left,
        );
        let metrics = reader.metrics(&parsed.metrics, parsed.timestamp);
        let metrics = metrics.map_err(|error| match error {
            SparkplugError::UnknownMetric(_) if is_data && session.has_gap() => SparkplugError::Gap,
            SparkplugError::UnknownMetric(_) if is_data && !is_its_birth => SparkplugError::NoBirth,
            other => other,
        })?;
        let bd_seq = metrics
            .iter()
            .find(|it| it.name == BD_SEQ)
            .and_then(|it| it.value.as_u64());
        let mut dead = Vec::new();
        if let Some(declarations) = reader.into_declarations().filter(|_| !is_repeat) {
            let times = (input.received.ordered, session.latest());
            let birth = Birth::new(session.epoch(), times, &declarations);
            session.add_birth(self.device, &birth, bd_seq, state)?;
        } else if self.kind.ends_with("DEATH") {
            dead = session.add_death(self.device, bd_seq, is_repeat, state)?;
        }
        Ok(SparkplugMessage {
            topic: *self,
            timestamp: parsed.timestamp,
            seq: parsed.seq,
            has_birth: birth.is_some() || !is_data,
            metrics,
            dead,
        })
    }
}

/// The place of `message` among those of its node. `None` for a command, and for the state of a host.
pub fn sequence_position(message: &Message) -> Option<SequencePosition> {
    let topic = SparkplugTopic::parse(&message.topic).ok()??;
    if topic.kind.ends_with("CMD") {
        return None;
    }
    let mut sender = DefaultHasher::new();
    (topic.prefix, topic.group, topic.node).hash(&mut sender);
    // The step reports a payload that cannot be read.
    let parsed = read(&message.payload).unwrap_or_default();
    // The broker sends a death, so its `seq` is not in the count of the node.
    let seq = if topic.kind == "NDEATH" {
        None
    } else {
        parsed.seq
    };
    Some(SequencePosition {
        sender: sender.finish(),
        number: seq.and_then(|it| u8::try_from(it % 256).ok()),
        time: parsed.timestamp,
        begins: topic.kind == "NBIRTH",
    })
}

/// Takes `units` from the work that is left.
fn pay(work_left: &Cell<u64>, units: usize) -> Result<(), SparkplugError> {
    let left = work_left.get().checked_sub(units as u64);
    work_left.set(left.ok_or(SparkplugError::TooMuchWork)?);
    Ok(())
}

/// The payload of the `NCMD` that asks a node for its births (Sparkplug 3.0 §6.4.23).
pub fn rebirth_request(now: Timestamp) -> Vec<u8> {
    let timestamp = Some(now.as_millis());
    let metric = SparkplugMetric {
        name: Some("Node Control/Rebirth".to_owned()),
        timestamp,
        datatype: Some(BOOLEAN),
        value: Some(MetricValue::Boolean(true)),
        ..SparkplugMetric::default()
    };
    let metrics = vec![metric.encode_to_vec().into()];
    SparkplugPayload {
        timestamp,
        metrics,
        ..SparkplugPayload::default()
    }
    .encode_to_vec()
}

fn read(payload: &Bytes) -> Result<SparkplugPayload, SparkplugError> {
    let decode = |bytes: Bytes| match bytes.len() {
        ..=MAX_BYTES => Ok(SparkplugPayload::decode(bytes)?),
        _ => Err(SparkplugError::TooLarge),
    };
    let outer = decode(payload.clone())?;
    let Some(body) = outer
        .body
        .as_deref()
        .filter(|_| outer.uuid.as_deref() == Some(COMPRESSED))
    else {
        return Ok(outer);
    };
    let most = (body.len() * MAX_GROWTH.0 + MAX_GROWTH.1).min(MAX_BYTES);
    let (mut inner, limit) = (Vec::new(), most as u64 + 1);
    match body {
        [0x1f, 0x8b, ..] => GzDecoder::new(body).take(limit).read_to_end(&mut inner)?,
        _ => ZlibDecoder::new(body).take(limit).read_to_end(&mut inner)?,
    };
    if inner.len() > most {
        return Err(SparkplugError::TooLarge);
    }
    decode(inner.into())
}
