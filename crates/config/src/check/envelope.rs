//! What a binding adds to each message: headers, and the parameters of its transport.

use bridge_core::Envelope;
use bridge_core::TextTemplate;
use bridge_transport_kit::Description;

use crate::fields::{self, Field, Kind};
use crate::problem::{HeaderProblem, Problem};
use crate::reader::{At, Found, Map, Reader, Text};

/// `transport` is `None` for MQTT. Fields with errors are reported and left out.
pub(super) fn check(
    reader: &mut Reader<'_>,
    map: &Map<'_>,
    transport: Option<&Description>,
) -> Envelope {
    let id_header = match reader.text(map, &fields::ID_HEADER) {
        Some(text) if text.value.value.is_empty() => None,
        Some(text) => header_name(reader, &text.value.value, &text.at),
        None => transport.map(|_| "bridge-message-id".to_owned()),
    };
    let headers = reader.pairs(map, &fields::BINDING_HEADERS).into_iter();
    let headers = headers
        .filter_map(|(name, text)| {
            header_name(reader, name.value, &name.at).zip(template(reader, &text))
        })
        .collect();
    let own = transport
        .into_iter()
        .flat_map(|transport| transport.binding_fields);
    let parameters = own
        .flat_map(|field| parameters(reader, map, field))
        .collect();
    Envelope {
        id_header,
        headers,
        parameters,
    }
}

fn header_name(reader: &mut Reader<'_>, name: &str, at: &At) -> Option<String> {
    if name.is_empty() || name.contains(char::is_control) {
        reader.report(at, Problem::Header(HeaderProblem::Name));
        return None;
    }
    Some(name.to_owned())
}

fn parameters(
    reader: &mut Reader<'_>,
    map: &Map<'_>,
    field: &Field,
) -> Vec<(String, TextTemplate)> {
    let value = match field.kind {
        Kind::Pairs { .. } => {
            let pairs = reader.pairs(map, field).into_iter();
            return pairs
                .filter_map(|(name, text)| {
                    Some((
                        format!("{}.{}", field.name, name.value),
                        template(reader, &text)?,
                    ))
                })
                .collect();
        }
        Kind::Choice(_) => reader
            .word(map, field)
            .and_then(|word| TextTemplate::parse(word.value).ok()),
        Kind::Count { .. } => reader
            .count(map, field)
            .and_then(|count| TextTemplate::parse(&count.value.to_string()).ok()),
        _ => reader
            .text(map, field)
            .and_then(|text| template(reader, &text)),
    };
    value
        .map(|value| (field.name.to_owned(), value))
        .into_iter()
        .collect()
}

fn template(reader: &mut Reader<'_>, text: &Found<Text>) -> Option<TextTemplate> {
    let parsed = TextTemplate::parse(&text.value.value);
    parsed
        .map_err(|error| {
            reader.report(
                &text.part(error.start, error.end),
                Problem::Template(error.problem),
            );
        })
        .ok()
}
