//! Converts between topics and subjects, and between the headers of both. No I/O.

use async_nats::header::NATS_MESSAGE_ID;
use async_nats::{HeaderMap, HeaderName, HeaderValue};
use bridge_core::escape::{is_unfit_for_mqtt, push_percent_encoded};
use bridge_core::{Message, Outgoing, Topic, TopicFilter};
use bridge_transport_kit::headers;

/// The server closes the connection if a subject and its reply exceed `max_control_line`, 4 KiB.
const MAX_SUBJECT_BYTES: usize = 3_500;

/// Says why nothing may be published to `subject`.
pub(crate) fn check_subject(subject: &str) -> Result<(), &'static str> {
    if subject.len() > MAX_SUBJECT_BYTES {
        Err("a subject may have at most 3500 bytes")
    } else if subject.contains(|c: char| c.is_whitespace() || c.is_control()) {
        Err("a subject must not contain spaces")
    } else if subject.split('.').any(|it| matches!(it, "" | "*" | ">")) {
        Err("a subject must not have a wildcard or an empty token")
    } else if subject.starts_with("$JS.") || subject.starts_with("$SYS.") {
        // Publishers may choose the subject, and must not get the rights of the bridge for these.
        Err("the subjects below $JS and $SYS control the server")
    } else {
        Ok(())
    }
}

/// Whether the name of a stream or a consumer must not contain `c`.
pub(crate) fn is_unfit_for_name(c: char) -> bool {
    c.is_whitespace() || c.is_control() || matches!(c, '.' | '*' | '>' | '/' | '\\')
}

/// The subject for the topics of `filter`, if there is one.
pub(crate) fn filter_subject(filter: &TopicFilter) -> Option<String> {
    let token = |level| match level {
        "+" => Some("*"),
        "#" => Some(">"),
        _ => (!level.contains('.') && check_subject(level).is_ok()).then_some(level),
    };
    let tokens: Option<Vec<_>> = filter.levels().map(token).collect();
    Some(tokens?.join(".")).filter(|subject| subject.len() <= MAX_SUBJECT_BYTES)
}

/// Whether `filter` matches every subject that `pattern` matches.
pub(crate) fn covers(filter: &str, pattern: &str) -> bool {
    let mut tokens = pattern.split('.');
    for wanted in filter.split('.') {
        match (wanted, tokens.next()) {
            (">", Some(_)) => return true,
            ("*", Some(token)) if token != ">" => {}
            (wanted, Some(token)) if wanted == token => {}
            _ => return false,
        }
    }
    tokens.next().is_none()
}

/// Each token of a subject is one level. Characters that a level cannot have are percent-encoded.
fn topic(subject: &str) -> Option<Topic> {
    let mut topic = String::with_capacity(subject.len());
    for c in subject.chars() {
        match c {
            '.' => topic.push('/'),
            c if matches!(c, '/' | '+' | '#') || is_unfit_for_mqtt(c) => {
                push_percent_encoded(&mut topic, c);
            }
            c => topic.push(c),
        }
    }
    Topic::parse(&topic).ok()
}

/// A header has only printable ASCII in its name, and no colon. Other characters are percent-encoded, and an
/// empty name is `%`.
fn header_name(name: &str) -> Option<HeaderName> {
    let mut text = String::with_capacity(name.len());
    text.extend(name.is_empty().then_some('%'));
    for c in name.chars() {
        if c.is_ascii_graphic() && c != ':' {
            text.push(c);
        } else {
            push_percent_encoded(&mut text, c);
        }
    }
    text.try_into().ok()
}

/// The headers for `outgoing`.
pub(crate) fn headers(outgoing: &Outgoing) -> HeaderMap {
    let value = |bytes: &[u8]| HeaderValue::from_lossy(&headers::to_text(bytes));
    let mut map = HeaderMap::new();
    for (name, bytes) in headers::of(&outgoing.message.properties) {
        // These control the stream: `Nats-Rollup` would let a publisher delete all its messages.
        if (name.get(..5)).is_some_and(|start| start.eq_ignore_ascii_case("nats-")) {
            continue;
        }
        if let Some(name) = header_name(name) {
            map.append(name, value(&bytes));
        }
    }
    match (
        outgoing.value("message_id"),
        outgoing.parameter("id"),
        &outgoing.dispatch,
    ) {
        (Some(own), ..) if own.as_bytes().is_empty() => {}
        (Some(own), ..) => map.insert(NATS_MESSAGE_ID, value(own.as_bytes())),
        // A message has the same id at all its bindings, and several may send to one stream.
        (None, Some(id), Some(dispatch)) => {
            map.insert(
                NATS_MESSAGE_ID,
                value(format!("{id}/{}", dispatch.binding).as_bytes()),
            );
        }
        (None, ..) => {}
    }
    map
}

/// The message for the one that a stream has under `sequence`.
pub(crate) fn message(received: &async_nats::Message, sequence: u64) -> Option<Message> {
    // A slice of the read buffer would keep all of the buffer.
    let mut message = Message::new(topic(&received.subject)?, received.payload.to_vec());
    let properties = &mut message.properties;
    let mut pairs: Vec<_> = received.headers.iter().flat_map(HeaderMap::iter).collect();
    pairs.sort_by_key(|(name, _)| -> &str { (*name).as_ref() });
    for (name, values) in pairs {
        for value in values {
            headers::add(properties, name.as_ref(), value.as_ref());
        }
    }
    headers::set(properties, "nats-sequence", sequence.to_string());
    Some(message)
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn the_topic_of_each_subject_matches_the_filter_that_asked_for_it(token in "[^.]+") {
            let filter = TopicFilter::parse("a/+/b").unwrap();
            assert_eq!(filter_subject(&filter).unwrap(), "a.*.b");
            assert!(filter.matches(&topic(&format!("a.{token}.b")).unwrap()));
        }
    }

    #[test]
    fn i05_a_subject_that_would_end_the_connection_or_control_the_server_is_refused() {
        let long = "a".repeat(4_000);
        for subject in [
            "a b",
            "a..b",
            "a.",
            "a.*",
            ">",
            "$JS.API.STREAM.DELETE.x",
            &long,
        ] {
            assert!(check_subject(subject).is_err(), "{subject}");
        }
        assert_eq!(check_subject("$KV.bucket.a*"), Ok(()));
    }
}
