//! Makes a request of a message.

use bridge_core::Outgoing;
use bridge_transport_kit::headers;
use bytes::Bytes;
use hyper::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::http::request::Builder;
use hyper::{Method, Request};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_encode, utf8_percent_encode};

use crate::body::content_type_of;
use crate::headers::{folded, is_of_the_message};
use crate::settings::{HttpBinding, HttpSettings, RequestMethod};
use crate::signature::SignatureSettings;

/// The characters that are encoded in a query and in the name of a header.
const IN_WORD: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');
/// The characters that are encoded in a path. Its template has already encoded each `%`.
const IN_PATH: &AsciiSet = &IN_WORD
    .remove(b'%')
    .remove(b'/')
    .remove(b':')
    .remove(b'@')
    .remove(b'$')
    .remove(b',')
    .remove(b'=');

/// Servers accept about 100 headers, and the library panics at about 25,000.
const MAX_HEADERS: usize = 1_000;

/// Why a message cannot become a request.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RequestBuildError {
    #[error("not sent: with a level `.` or `..`, the path could leave the URL of the session")]
    DotLevel,
    #[error("not sent: the message has more than {MAX_HEADERS} headers")]
    TooManyHeaders,
    #[error("not sent: {0}")]
    Invalid(#[from] hyper::http::Error),
}

/// A request with the headers of the session.
pub(crate) fn of_session(settings: &HttpSettings) -> Builder {
    let fixed = settings.options.headers.iter();
    fixed.fold(Request::builder(), |request, (name, value)| {
        request.header(name, value.expose().as_bytes())
    })
}

/// The request for a message, without its login.
pub(crate) fn of(
    settings: &HttpSettings,
    outgoing: &Outgoing,
) -> Result<Request<Bytes>, RequestBuildError> {
    if outgoing.message.properties.user_properties.len() > MAX_HEADERS {
        return Err(RequestBuildError::TooManyHeaders);
    }
    let mut request = of_session(settings)
        .method(
            match outgoing.settings.get().map(|it: &HttpBinding| &it.method) {
                Some(RequestMethod::Put) => Method::PUT,
                Some(RequestMethod::Post) | None => Method::POST,
            },
        )
        .uri(target(settings.url.path.expose(), outgoing)?);
    let of_signature = settings
        .options
        .signature
        .iter()
        .flat_map(SignatureSettings::headers);
    let fixed = settings
        .options
        .headers
        .iter()
        .map(|(name, _)| name.as_str());
    let fixed: Vec<_> = fixed.chain(of_signature).map(folded).collect();
    for (name, value) in headers::of(&outgoing.message.properties) {
        let read_as = folded(name);
        // Every request has a content type, and another spelling would add a second one.
        let is_fixed = fixed.contains(&read_as)
            || (read_as == CONTENT_TYPE.as_str() && !name.eq_ignore_ascii_case(&read_as));
        let name = HeaderName::try_from(name)
            .or_else(|_| utf8_percent_encode(name, IN_WORD).to_string().try_into());
        // HTTP has no header with an empty name.
        if let Some(name) = name
            .ok()
            .filter(|name| is_of_the_message(name) && !is_fixed)
        {
            // As bytes, because the library accepts only ASCII in a string.
            request = request.header(name, headers::to_text(&value).as_bytes());
        }
    }
    if request
        .headers_ref()
        .is_some_and(|headers| !headers.contains_key(CONTENT_TYPE))
    {
        let name = content_type_of(&outgoing.message.payload);
        request = request.header(CONTENT_TYPE, HeaderValue::from_static(name));
    }
    // Some servers require the length also for an empty body.
    let payload = outgoing.message.payload.clone();
    Ok(request
        .header("content-length", payload.len())
        .body(payload)?)
}

/// The path and the query of the request. `base` contains those of the session's URL.
fn target(base: &str, outgoing: &Outgoing) -> Result<String, RequestBuildError> {
    let path = outgoing.message.topic.as_str();
    if path
        .split(['/', '\\'])
        .any(|level| matches!(level, "." | ".."))
    {
        return Err(RequestBuildError::DotLevel);
    }
    let (base, fixed_query) = base.split_once('?').unwrap_or((base, ""));
    let mut target = match path.strip_prefix('/').unwrap_or(path) {
        "" => base.to_owned(),
        path => format!(
            "{}/{}",
            base.trim_end_matches('/'),
            utf8_percent_encode(path, IN_PATH)
        ),
    };
    let pairs = outgoing.parameters.iter().filter_map(|(name, value)| {
        let [name, value] = [name.strip_prefix("query.")?.as_bytes(), value.as_bytes()]
            .map(|bytes| percent_encode(bytes, IN_WORD));
        Some(format!("{name}={value}"))
    });
    let query = Some(fixed_query.to_owned())
        .filter(|query| !query.is_empty())
        .into_iter()
        .chain(pairs);
    for (index, part) in query.enumerate() {
        target.push(if index == 0 { '?' } else { '&' });
        target.push_str(&part);
    }
    Ok(target)
}

#[cfg(test)]
mod tests {
    use bridge_core::{Message, Template, TemplateContext};

    use super::*;

    #[test]
    fn a_topic_cannot_leave_the_url_of_the_session() {
        for (base, path, expected) in [
            ("/hook/", "/", Some("/hook/")),
            ("/", "a/b", Some("/a/b")),
            ("/v1/?code=7", "/a b/ä", Some("/v1/a%20b/%C3%A4?code=7")),
            ("/v1", "a?admin=1", Some("/v1/a%3Fadmin=1")),
            ("/v1", "%2e%2e/..;/x", Some("/v1/%252e%252e/..%3B/x")),
            ("/v1", "../admin", None),
            ("/v1", "a\\..\\admin", None),
        ] {
            let (topic, name) = (path.parse().unwrap(), "a".parse().unwrap());
            let template = Template::parse_topic("{topic}").unwrap().into_path();
            let topic = template.render_topic(&TemplateContext::example(&topic, &name, &name));
            let outgoing = Message::new(topic.unwrap(), "").into();
            assert_eq!(target(base, &outgoing).ok().as_deref(), expected, "{path}");
        }
    }
}
