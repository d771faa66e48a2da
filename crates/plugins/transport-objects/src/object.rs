//! The name and the content of an object. No I/O.

use std::borrow::Cow;
use std::io::{self, BufWriter, Write as _};

use bridge_core::{Outgoing, Topic};
use bridge_transport_kit::headers;
use bytes::Bytes;
use data_encoding::BASE64;
use flate2::Compression;
use flate2::write::GzEncoder;
use object_store::path::{Path, PathPart};
use percent_encoding::percent_decode_str;
use serde::Serialize;
use uuid::Uuid;

/// The placeholders that each line has as fields. They are the parameters of each binding.
pub(crate) const FIELDS: [&str; 4] = ["id", "received", "time", "topic"];
/// The length of the name of an object: a UUID and the extension.
pub(crate) const NAME_BYTES: usize = 36 + ".jsonl.gz".len();

/// The messages of one batch.
pub(crate) struct Object {
    /// A new UUID of version 7, so that names sort in the order of writing, and so in that of each key.
    pub(crate) name: String,
    pub(crate) content: Bytes,
}

/// Each line has all fields with the same types, so that tools can infer a schema from a few lines.
#[derive(Serialize)]
struct Line<'a> {
    id: Option<&'a str>,
    received: Option<&'a str>,
    time: Option<&'a str>,
    topic: Option<&'a str>,
    headers: Vec<Header<'a>>,
    /// `utf8` or `base64`.
    encoding: &'static str,
    /// Always a string: the bytes stay exact, and no payload can make a file unreadable.
    payload: Cow<'a, str>,
}

#[derive(Serialize)]
struct Header<'a> {
    name: &'a str,
    value: String,
}

impl Object {
    /// Compresses the messages. This takes up to a second.
    pub(crate) fn of(messages: &[Outgoing]) -> io::Result<Self> {
        // Only the message of `check --connect --publish` has no binding. Tools skip this name.
        if messages.iter().all(|outgoing| outgoing.dispatch.is_none()) {
            let name = "_bridge-check".to_owned();
            return Ok(Self {
                name,
                content: Bytes::new(),
            });
        }
        Self::compress(messages)
    }

    fn compress(messages: &[Outgoing]) -> io::Result<Self> {
        let gzip = GzEncoder::new(Vec::new(), Compression::new(3));
        let mut lines = BufWriter::with_capacity(64 << 10, gzip);
        for outgoing in messages {
            serde_json::to_writer(&mut lines, &Line::of(outgoing))?;
            lines.write_all(b"\n")?;
        }
        let content = lines.into_inner()?.finish()?;
        Ok(Self {
            name: format!("{}.jsonl.gz", Uuid::now_v7()),
            content: content.into(),
        })
    }
}

impl<'a> Line<'a> {
    fn of(outgoing: &'a Outgoing) -> Self {
        let message = &outgoing.message;
        let [id, received, time, topic] = FIELDS.map(|name| outgoing.parameter(name));
        let (encoding, payload) = match std::str::from_utf8(&message.payload) {
            Ok(text) => ("utf8", text.into()),
            Err(_) => ("base64", BASE64.encode(&message.payload).into()),
        };
        let headers = headers::of(&message.properties).map(|(name, value)| Header {
            name,
            value: headers::to_text(&value),
        });
        Self {
            id,
            received,
            time,
            topic,
            headers: headers.collect(),
            encoding,
            payload,
        }
    }
}

/// The folder for the result of the template `path`. Publishers may choose its levels, so `.`, `..`
/// and special characters are percent-encoded, and empty levels are left out.
pub(crate) fn folder(path: &Topic) -> Path {
    let levels = path.levels().map(|level| {
        let decoded: Vec<u8> = percent_decode_str(level).collect();
        // In a URL of S3, a `+` can stand for a space.
        PathPart::from(&decoded[..]).as_ref().replace('+', "%2B")
    });
    let levels: Vec<_> = levels.collect();
    levels
        .iter()
        .filter_map(|it| PathPart::parse(it).ok())
        .collect()
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use bridge_core::Message;
    use flate2::read::GzDecoder;
    use serde_json::Value;

    use super::*;

    fn object(payloads: &[&[u8]]) -> Object {
        let message = |payload: &&[u8]| Message::new(Topic::parse("a").unwrap(), payload.to_vec());
        let messages: Vec<Outgoing> = payloads.iter().map(|it| message(it).into()).collect();
        Object::compress(&messages).unwrap()
    }

    proptest::proptest! {
        #[test]
        fn any_payload_comes_back_from_its_one_line(bytes: Vec<u8>, text in "(?s).*") {
            for payload in [&bytes[..], text.as_bytes()] {
                let mut lines = String::new();
                GzDecoder::new(&object(&[payload]).content[..]).read_to_string(&mut lines).unwrap();
                assert_eq!(lines.matches('\n').count(), 1);
                let line: Value = serde_json::from_str(&lines).unwrap();
                let written = line["payload"].as_str().unwrap();
                match line["encoding"].as_str().unwrap() {
                    "utf8" => assert_eq!(written.as_bytes(), payload),
                    _ => assert_eq!(BASE64.decode(written.as_bytes()).unwrap(), payload),
                }
            }
        }
    }

    #[test]
    fn i08_each_object_has_a_new_name_that_sorts_after_the_earlier_ones() {
        let names: Vec<_> = (0..100).map(|_| object(&[b"1"]).name).collect();
        assert!(names.is_sorted_by(|earlier, later| earlier < later));
    }

    #[test]
    fn no_topic_leaves_the_folder() {
        let folder = |path| folder(&Topic::parse(path).unwrap()).to_string();
        assert_eq!(folder("/../a//./b"), "%2E%2E/a/%2E/b");
        assert_eq!(folder("site/date=2026-03-01"), "site/date=2026-03-01");
    }

    /// The template has encoded these values.
    #[test]
    fn a_value_in_a_folder_is_encoded_once() {
        let folder = |path| folder(&Topic::parse(path).unwrap()).to_string();
        assert_eq!(folder("sms/%2B4930123456"), "sms/%2B4930123456");
        assert_eq!(folder("a%2Fb/%23/100%25"), "a%2Fb/%23/100%25");
    }
}
