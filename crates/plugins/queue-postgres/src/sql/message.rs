//! Messages as rows, and back.

use std::fmt;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bridge_core::{
    BindingKey, DeadLetterInfo, DeferInfo, EventTime, Message, MessageId, MessageStage, Name,
    OriginalRef, PayloadFormat, Placement, Properties, QoS, Reason, ReasonCode, RedriveOrigin, Seq,
    StepId, StoreError, StoredEntry, StoredMessage, Timestamp, Topic, UserProperties,
};
use data_encoding::BASE64;
use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use tokio_postgres::Row;
use uuid::Uuid;

/// The columns of a message that both tables have.
pub(super) const COLUMNS: &str = "id, cause, redrives, session, received, topic, payload, qos, \
                                  retain, properties, size";

/// The same columns for [`decode_entry`].
pub(super) const SELECT_COLUMNS: &str = "id, cause, redrives, session, received, topic, payload, qos, \
                                   retain, properties::text AS properties, size";

/// PostgreSQL cannot store later times. This is the end of the year 9999.
const MAX_TIME: u64 = 253_402_300_799_999;

pub(super) fn time(timestamp: Timestamp) -> SystemTime {
    UNIX_EPOCH + Duration::from_millis(timestamp.as_millis().min(MAX_TIME))
}

pub(super) fn timestamp(time: SystemTime) -> Timestamp {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    Timestamp::default().after(since)
}

pub(super) fn uuid(id: MessageId) -> Uuid {
    Uuid::from_bytes(id.to_bytes())
}

fn id(uuid: Uuid) -> MessageId {
    MessageId::from_bytes(uuid.into_bytes())
}

/// The properties of MQTT 5, the stage and the original as JSON, which people can read and which may contain any character.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct PropertiesJson {
    #[serde(skip_serializing_if = "MessageStage::is_ready")]
    stage: MessageStage,
    #[serde(skip_serializing_if = "Option::is_none")]
    original: Option<OriginalJson>,
    #[serde(skip_serializing_if = "Option::is_none")]
    payload_format: Option<u8>,
    #[serde(skip_serializing_if = "Option::is_none")]
    message_expiry: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    content_type: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    response_topic: Option<String>,
    /// In Base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    correlation_data: Option<String>,
    #[serde(skip_serializing_if = "UserProperties::is_empty")]
    #[serde(serialize_with = "write_pairs", deserialize_with = "read_pairs")]
    user_properties: UserProperties,
}

#[derive(Serialize, Deserialize)]
struct OriginalJson {
    id: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    resent: bool,
    /// In milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    time: Option<u64>,
    /// The nanoseconds within that millisecond.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    time_nanos: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    emitted_by: Option<String>,
}

fn write_pairs<S: Serializer>(pairs: &UserProperties, to: S) -> Result<S::Ok, S::Error> {
    to.collect_seq(pairs.iter())
}

/// Reads one pair at a time, because a list of `String`s would be ten times as large as its JSON.
fn read_pairs<'de, D: Deserializer<'de>>(from: D) -> Result<UserProperties, D::Error> {
    struct PairsVisitor;

    impl<'de> Visitor<'de> for PairsVisitor {
        type Value = UserProperties;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a list of names with values")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Self::Value, A::Error> {
            std::iter::from_fn(|| list.next_element::<(String, String)>().transpose()).collect()
        }
    }

    from.deserialize_seq(PairsVisitor)
}

/// `None` if the message is as it came, and has no properties.
pub(super) fn properties(stored: &StoredMessage) -> Option<String> {
    let properties = &stored.message.properties;
    if stored.stage.is_ready() && stored.original.is_none() && *properties == Properties::default()
    {
        return None;
    }
    let readable = PropertiesJson {
        stage: stored.stage,
        original: stored.original.as_ref().map(|original| OriginalJson {
            id: original.id.to_string(),
            key: original.key.clone(),
            resent: original.is_resent,
            time: original.time.map(|it| it.to_parts().0.as_millis()),
            time_nanos: original.time.map(|it| it.to_parts().1).filter(|it| *it > 0),
            emitted_by: original.emitted_by.map(|step| step.to_string()),
        }),
        payload_format: properties.payload_format.map(|format| format as u8),
        message_expiry: properties.message_expiry,
        content_type: properties.content_type.clone(),
        response_topic: properties.response_topic.clone(),
        correlation_data: properties
            .correlation_data
            .as_ref()
            .map(|data| BASE64.encode(data)),
        user_properties: properties.user_properties.clone(),
    };
    serde_json::to_string(&readable).ok()
}

fn parsed(json: &str) -> Option<(Properties, MessageStage, Option<OriginalRef>)> {
    let readable: PropertiesJson = serde_json::from_str(json).ok()?;
    let data = readable.correlation_data;
    let data = data.map(|text| BASE64.decode(text.as_bytes())).transpose();
    let properties = Properties {
        payload_format: match readable.payload_format {
            None => None,
            Some(0) => Some(PayloadFormat::Bytes),
            Some(1) => Some(PayloadFormat::Utf8),
            Some(_) => return None,
        },
        message_expiry: readable.message_expiry,
        content_type: readable.content_type,
        response_topic: readable.response_topic,
        correlation_data: data.ok()?.map(Into::into),
        user_properties: readable.user_properties,
    };
    let original = match readable.original {
        Some(original) => Some(OriginalRef {
            id: original.id.parse().ok()?,
            key: original.key,
            is_resent: original.resent,
            time: original.time.map(|millis| {
                EventTime::from_parts(
                    Timestamp::from_millis(millis),
                    original.time_nanos.unwrap_or(0),
                )
            }),
            emitted_by: match original.emitted_by {
                Some(name) => Some(StepId::parse(&name)?),
                None => None,
            },
        }),
        None => None,
    };
    Some((properties, readable.stage, original))
}

/// The refusal details of a kept message as columns.
#[derive(Default)]
pub(super) struct RefusalColumns {
    pub(super) place: &'static str,
    pub(super) reason: Option<String>,
    pub(super) code: Option<i16>,
    pub(super) reason_string: Option<String>,
    pub(super) first_refusal: Option<SystemTime>,
    pub(super) last_refusal: Option<SystemTime>,
    pub(super) attempts: Option<i64>,
    pub(super) overtaken: Option<bool>,
}

impl RefusalColumns {
    pub(super) fn of(placement: &Placement) -> Self {
        let refused = |reason: Reason, first, last, attempts: u32| Self {
            reason: Some(reason.as_str().into_owned()),
            code: reason.code().map(|code| i16::from(code.get())),
            first_refusal: Some(time(first)),
            last_refusal: Some(time(last)),
            attempts: Some(i64::from(attempts)),
            ..Self::default()
        };
        match placement {
            Placement::Queue => Self {
                place: "queue",
                ..Self::default()
            },
            Placement::Deferred(info) => Self {
                place: "deferred",
                overtaken: Some(info.overtaken),
                ..refused(
                    info.reason,
                    info.first_refusal,
                    info.last_refusal,
                    info.attempts,
                )
            },
            Placement::DeadLetter(info) => Self {
                place: "dead_letter",
                // PostgreSQL cannot store this character in a text.
                reason_string: info
                    .reason_string
                    .as_ref()
                    .map(|text| text.replace('\0', "\u{fffd}")),
                ..refused(
                    info.reason,
                    info.first_refusal,
                    info.last_refusal,
                    info.attempts,
                )
            },
        }
    }
}

/// Why a row cannot be used.
enum RowDecodeError {
    Column(tokio_postgres::Error),
    Value,
}

impl From<tokio_postgres::Error> for RowDecodeError {
    fn from(error: tokio_postgres::Error) -> Self {
        Self::Column(error)
    }
}

/// An entry from a row with `number`, [`SELECT_COLUMNS`]. A row of the kept messages also has its
/// refusal details.
pub(super) fn decode_entry(
    row: &Row,
    kept: bool,
    place: &str,
) -> Result<StoredEntry, tokio_postgres::Error> {
    let number: i64 = row.try_get("number")?;
    let seq = Seq::new(u64::try_from(number).unwrap_or_default());
    let damaged = || StoreError::Damaged {
        seq,
        place: place.to_owned(),
    };
    let message = match decode_message(row) {
        Ok(stored) => Ok(stored.into()),
        Err(RowDecodeError::Value) => Err(damaged()),
        Err(RowDecodeError::Column(error)) => return Err(error),
    };
    let mut stored_entry = StoredEntry {
        seq,
        message,
        deferred: None,
        dead_letter: None,
        replica: None,
    };
    if kept {
        stored_entry.replica = row.try_get("replica")?;
        match decode_refusal(row) {
            Ok(Placement::Queue) => {}
            Ok(Placement::Deferred(info)) => stored_entry.deferred = Some(info),
            Ok(Placement::DeadLetter(info)) => stored_entry.dead_letter = Some(info),
            Err(RowDecodeError::Value) => stored_entry.message = Err(damaged()),
            Err(RowDecodeError::Column(error)) => return Err(error),
        }
    }
    Ok(stored_entry)
}

fn decode_message(row: &Row) -> Result<StoredMessage, RowDecodeError> {
    let cause: Option<Uuid> = row.try_get("cause")?;
    let redrives: Option<i32> = row.try_get("redrives")?;
    let (session, topic): (&str, &str) = (row.try_get("session")?, row.try_get("topic")?);
    let properties: Option<&str> = row.try_get("properties")?;
    let (properties, stage, original) = properties
        .map_or_else(|| Some(Default::default()), parsed)
        .ok_or(RowDecodeError::Value)?;
    let qos: i16 = row.try_get("qos")?;
    let qos = u8::try_from(qos).ok().and_then(QoS::from_u8);
    let payload: &[u8] = row.try_get("payload")?;
    Ok(StoredMessage {
        id: id(row.try_get("id")?),
        cause: cause.map(|cause| RedriveOrigin {
            id: id(cause),
            redrives: redrives.map_or(1, i32::unsigned_abs),
        }),
        original: original.map(Into::into),
        exchange: None,
        stage,
        session: Name::parse(session).map_err(|_| RowDecodeError::Value)?,
        received: timestamp(row.try_get("received")?),
        message: Message {
            topic: Topic::parse(topic).map_err(|_| RowDecodeError::Value)?,
            payload: payload.to_vec().into(),
            qos: qos.ok_or(RowDecodeError::Value)?,
            retain: row.try_get("retain")?,
            properties,
        },
    })
}

fn decode_refusal(row: &Row) -> Result<Placement, RowDecodeError> {
    let place: &str = row.try_get("place")?;
    if place == "queue" {
        return Ok(Placement::Queue);
    }
    let (name, code): (Option<&str>, Option<i16>) = (row.try_get("reason")?, row.try_get("code")?);
    let code = code.and_then(|code| u8::try_from(code).ok());
    let reason = match code {
        Some(code) => Reason::Broker(ReasonCode::new(code)),
        None => name
            .and_then(|name| name.parse().ok())
            .ok_or(RowDecodeError::Value)?,
    };
    let at = |column: &str| -> Result<Timestamp, RowDecodeError> {
        let time: Option<SystemTime> = row.try_get(column)?;
        Ok(time.map_or_default(timestamp))
    };
    let (first_refusal, last_refusal) = (at("first_refusal")?, at("last_refusal")?);
    let attempts: Option<i64> = row.try_get("attempts")?;
    let attempts = attempts.and_then(|attempts| u32::try_from(attempts).ok());
    let attempts = attempts.unwrap_or_default();
    Ok(if place == "deferred" {
        let overtaken: Option<bool> = row.try_get("overtaken")?;
        Placement::Deferred(DeferInfo {
            reason,
            first_refusal,
            last_refusal,
            attempts,
            overtaken: overtaken.unwrap_or_default(),
        })
    } else {
        Placement::DeadLetter(DeadLetterInfo {
            reason,
            reason_string: row.try_get("reason_string")?,
            first_refusal,
            last_refusal,
            attempts,
        })
    })
}

/// The bindings of a message as one text. Their names contain no space.
pub(super) fn joined(bindings: &[BindingKey]) -> String {
    let names: Vec<String> = bindings.iter().map(ToString::to_string).collect();
    names.join(" ")
}
