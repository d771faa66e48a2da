//! Makes JSON of Sparkplug B messages (Sparkplug 3.0), for the step `decode`.
//!
//! A data message may have only the alias and the bits of a metric. Its name and its type are in the birth of
//! its node or device, so births are kept in the [`DurableState`].
//!
//! | to find | look at |
//! |---|---|
//! | the Protobuf messages | `schema` |
//! | what is kept of a birth | `birth` |
//! | the value of each type | `value` |

mod birth;
mod schema;
mod value;

use std::io::Read as _;

use bridge_core::{DurableState, StepError, Timestamp, Topic};
use flate2::read::{GzDecoder, ZlibDecoder};
use prost::Message as _;
use prost::bytes::Bytes;
use serde_json::{Value, json};

use self::birth::Birth;
use self::schema::{MetricValue, SparkplugMetric, SparkplugPayload};
use self::value::{BOOLEAN, MetricReader};

/// The largest payload, also after decompression.
const MAX_BYTES: usize = 1 << 20;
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
    #[error("the payload has more than 1 MiB, 50,000 values or 16 levels")]
    TooLarge,
    /// The birth has not come, or the node has had a new birth since that of the device.
    #[error(
        "the birth of this node or device is missing; redrive the message after its next birth"
    )]
    NoBirth,
    /// The birth does not have the metric at this index.
    #[error("the birth does not have metric {0} of this message; redrive it after the next birth")]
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
        Ok(Some(Self {
            group,
            kind,
            node,
            device,
        }))
    }

    /// `GROUP/NODE`.
    pub fn node(&self) -> String {
        format!("{}/{}", self.group, self.node)
    }

    /// The JSON for a payload of this topic. A birth is saved in `state`.
    ///
    /// # Errors
    /// See [`SparkplugError`].
    pub fn decode(
        &self,
        payload: &Bytes,
        state: &mut dyn DurableState,
    ) -> Result<Vec<u8>, SparkplugError> {
        let parsed = read(payload)?;
        let birth = Birth::load(self, state);
        let declared = match &birth {
            _ if self.kind.ends_with("BIRTH") => None,
            None if self.kind.ends_with("DATA") => return Err(SparkplugError::NoBirth),
            birth => birth.as_ref().map(Birth::metrics),
        };
        let mut reader =
            MetricReader::new(declared.unwrap_or_default(), self.kind.ends_with("BIRTH"));
        let metrics = reader.metrics(&parsed.metrics, parsed.timestamp)?;
        if let Some(declarations) = reader.into_declarations() {
            Birth::save(self, payload, &declarations, state)?;
        }
        let mut json = json!({
            "type": self.kind, "group": self.group, "node": self.node, "device": self.device,
            "timestamp": parsed.timestamp, "seq": parsed.seq,
        });
        if let Value::Object(fields) = &mut json {
            fields.insert("metrics".to_owned(), metrics);
        }
        Ok(json.to_string().into_bytes())
    }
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
    let (mut inner, limit) = (Vec::new(), MAX_BYTES as u64 + 1);
    match body {
        [0x1f, 0x8b, ..] => GzDecoder::new(body).take(limit).read_to_end(&mut inner)?,
        _ => ZlibDecoder::new(body).take(limit).read_to_end(&mut inner)?,
    };
    decode(inner.into())
}
