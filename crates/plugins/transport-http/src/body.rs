//! Makes the body of a request from the payloads of its messages.

use std::collections::HashSet;
use std::io::{self, Write as _};

use bridge_core::{Message, Outgoing};
use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use serde::de::IgnoredAny;

use crate::on_body::{PayloadShape, RequestContent};
use crate::settings::{BodyFormat, HttpBinding};

/// What the server finds in a request with these messages.
pub(crate) fn content(messages: &[&Outgoing]) -> RequestContent {
    let shapes = messages.iter().map(|outgoing| {
        let payload = &outgoing.message.payload;
        let lines = payload.strip_suffix(b"\n").unwrap_or(payload);
        if is_json_array(outgoing) {
            PayloadShape::OneItem
        } else if lines.trim_ascii().is_empty() {
            PayloadShape::Blank
        } else if lines.contains(&b'\n') {
            PayloadShape::SeveralLines
        } else {
            PayloadShape::OneItem
        }
    });
    RequestContent {
        messages: messages.len(),
        shape: shapes.max().unwrap_or(PayloadShape::Blank),
    }
}

fn is_json_array(outgoing: &Outgoing) -> bool {
    outgoing
        .settings
        .get()
        .is_some_and(|it: &HttpBinding| it.body == Some(BodyFormat::JsonArray))
}

/// Why a payload cannot be a part of the body. In an array, `1,2` would become two messages.
pub(crate) fn unfit(outgoing: &Outgoing) -> Option<String> {
    // Only the test message of `check --connect` has no dispatch. It becomes an empty array.
    (is_json_array(outgoing) && outgoing.dispatch.is_some()).then_some(())?;
    let parsed = str::from_utf8(&outgoing.message.payload)
        .map_err(|error| error.to_string())
        .and_then(|text| serde_json::from_str::<IgnoredAny>(text).map_err(|e| e.to_string()));
    let why = parsed.err()?;
    Some(format!(
        "not sent: `body` is `json_array`, and the payload is not JSON: {why}"
    ))
}

/// The content type of a payload whose message has none.
pub(crate) fn content_type_of(payload: &[u8]) -> &'static str {
    // Many servers refuse JSON that is a single number or string.
    let is_document = matches!(payload.trim_ascii_start().first(), Some(b'{' | b'['));
    let is_json = |text| serde_json::from_str::<IgnoredAny>(text).is_ok();
    if is_document && str::from_utf8(payload).is_ok_and(is_json) {
        "application/json"
    } else {
        "application/octet-stream"
    }
}

/// One message that stands for a whole request: it has the body as its payload, and the headers that
/// all messages have in common. `None` if `first` is sent as it is.
pub(crate) fn merged(first: &Outgoing, others: &[&Outgoing]) -> io::Result<Option<Outgoing>> {
    let dispatch = first.dispatch.as_ref();
    let has_batch = dispatch.map_or_else(|| is_json_array(first), |it| it.batch.is_some());
    let is_compressed = first
        .settings
        .get()
        .is_some_and(|it: &HttpBinding| it.compression.is_some());
    if !has_batch && !is_compressed {
        return Ok(None);
    }
    let mut merged = first.clone();
    let message = &mut merged.message;
    if has_batch {
        let is_array = is_json_array(first);
        let all = std::iter::once(first).chain(others.iter().copied());
        message.payload = join(all.map(|one| &one.message.payload), is_array);
        keep_common_headers(message, others);
        let content_type = &mut message.properties.content_type;
        if is_array {
            *content_type = Some("application/json".to_owned());
        }
        content_type.get_or_insert_with(|| "text/plain; charset=utf-8".to_owned());
    }
    if is_compressed {
        let content_type = &mut message.properties.content_type;
        content_type.get_or_insert_with(|| content_type_of(&message.payload).to_owned());
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(&message.payload)?;
        message.payload = encoder.finish()?.into();
        let headers = &mut message.properties.user_properties;
        headers.remove(|name| name.eq_ignore_ascii_case("content-encoding"));
        headers.push("content-encoding", "gzip");
    }
    Ok(Some(merged))
}

fn join<'a>(payloads: impl Iterator<Item = &'a Bytes> + Clone, is_array: bool) -> Bytes {
    let size: usize = payloads.clone().map(|payload| payload.len() + 1).sum();
    let mut body = Vec::with_capacity(size + 1);
    for payload in payloads {
        if is_array {
            body.push(if body.is_empty() { b'[' } else { b',' });
        }
        body.extend_from_slice(payload);
        if !is_array && !payload.ends_with(b"\n") {
            body.push(b'\n');
        }
    }
    body.extend(is_array.then_some(b']'));
    body.into()
}

fn keep_common_headers(message: &mut Message, others: &[&Outgoing]) {
    let ours = &mut message.properties;
    let pairs = ours.user_properties.clone();
    let mut common: HashSet<_> = pairs.iter().collect();
    for theirs in others.iter().map(|other| &other.message.properties) {
        ours.content_type
            .take_if(|it| Some(&*it) != theirs.content_type.as_ref());
        ours.response_topic
            .take_if(|it| Some(&*it) != theirs.response_topic.as_ref());
        ours.correlation_data
            .take_if(|it| Some(&*it) != theirs.correlation_data.as_ref());
        let theirs = theirs.user_properties.iter();
        common = theirs.filter(|pair| common.contains(pair)).collect();
    }
    ours.user_properties = pairs.iter().filter(|pair| common.contains(pair)).collect();
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Comparing each pair with each other one would take hours.
    #[test]
    fn the_common_headers_of_a_batch_are_found_in_linear_time() {
        let message = |first: u32| {
            let mut message = Message::new("t".parse().unwrap(), "");
            let pairs = (first..first + 300_000).map(|number| (number.to_string(), ""));
            message.properties.user_properties = pairs.collect();
            message
        };
        let mut merged = message(0);
        keep_common_headers(&mut merged, &[&message(1).into(), &message(299_999).into()]);
        assert!(
            merged
                .properties
                .user_properties
                .iter()
                .eq([("299999", "")])
        );
    }
}
