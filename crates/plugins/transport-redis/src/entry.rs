//! Converts between messages and the entries of a stream.

use bridge_core::{Message, Outgoing, Topic};
use bridge_transport_kit::{LinkFault, headers};
use redis::{Cmd, Value, cmd};

use crate::socket::unexpected;
use crate::{RedisBinding, RedisSettings};

/// An entry of a stream.
pub(crate) struct StreamEntry {
    pub(crate) id: String,
    /// Names and values. There are none if the entry was deleted while it was pending.
    pub(crate) fields: Vec<(Vec<u8>, Vec<u8>)>,
}

impl StreamEntry {
    /// Parses a list of entries. Redis 6.2 claims a deleted entry as nil, which is left out.
    pub(crate) fn list(entries: Value) -> Result<Vec<Self>, LinkFault> {
        let entries = entries.into_sequence().map_err(|_| unexpected())?;
        let parse = |entry| {
            let (id, fields) = redis::from_redis_value(entry).map_err(|_| unexpected())?;
            Ok(Self { id, fields })
        };
        entries
            .into_iter()
            .filter(|entry| *entry != Value::Nil)
            .map(parse)
            .collect()
    }

    pub(crate) fn size(&self) -> usize {
        self.fields
            .iter()
            .map(|(name, value)| name.len() + value.len())
            .sum()
    }

    pub(crate) fn into_message(mut self, settings: &RedisSettings, topic: Topic) -> Message {
        let wanted = payload_field(settings).as_bytes();
        let payload = match self.fields.iter().position(|(name, _)| name == wanted) {
            Some(index) => self.fields.remove(index).1,
            None => json_object(std::mem::replace(
                &mut self.fields,
                vec![("content-type".into(), "application/json".into())],
            )),
        };
        let mut message = Message::new(topic, payload);
        for (name, value) in &self.fields {
            headers::add(&mut message.properties, name, value);
        }
        headers::set(&mut message.properties, "redis-id", self.id);
        message
    }
}

/// The command that adds a message to its stream.
pub(crate) fn add(settings: &RedisSettings, outgoing: &Outgoing) -> Cmd {
    let (message, payload_field) = (&outgoing.message, payload_field(settings));
    let mut command = cmd("XADD");
    command.arg(message.topic.as_str());
    let binding: Option<&RedisBinding> = outgoing.settings.get();
    if let Some(length) = binding.and_then(|it| it.max_length) {
        command.arg(("MAXLEN", "~", length));
    }
    command.arg("*").arg(payload_field).arg(&*message.payload);
    for (name, value) in headers::of(&message.properties) {
        // Most clients read an entry into a map, where this header would replace the payload.
        if name == payload_field {
            command.arg(format!("header-{name}"));
        } else {
            command.arg(name);
        }
        command.arg(&*value);
    }
    command
}

fn payload_field(settings: &RedisSettings) -> &str {
    &settings.options.payload_field
}

fn json_object(fields: Vec<(Vec<u8>, Vec<u8>)>) -> Vec<u8> {
    let text =
        |bytes| String::from_utf8(bytes).unwrap_or_else(|error| headers::to_text(error.as_bytes()));
    let object: serde_json::Value = fields
        .into_iter()
        .map(|(name, value)| (text(name), text(value)))
        .collect();
    object.to_string().into_bytes()
}
