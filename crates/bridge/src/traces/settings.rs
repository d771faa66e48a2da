//! The variables of the environment that OpenTelemetry defines for exporters.

use std::collections::BTreeMap;
use std::fmt;

use bridge_net::url::HttpUrl;
use hyper::header::{HeaderMap, HeaderName, HeaderValue};
use opentelemetry_otlp::Protocol;
use percent_encoding::percent_decode_str;

/// Where the spans go, and what is sent with them.
#[derive(Debug)]
pub(super) struct OtlpSettings {
    pub(super) url: HttpUrl,
    pub(super) protocol: Protocol,
    /// They may contain secrets, so they are never shown.
    pub(super) headers: HeaderMap,
    pub(super) service: String,
    /// Further attributes of the service.
    pub(super) resource: BTreeMap<String, String>,
}

/// A variable with a value that the bridge cannot use.
#[derive(Debug, thiserror::Error)]
#[error("{variable} {problem}")]
pub(super) struct Unusable {
    variable: &'static str,
    problem: InvalidVariable,
}

#[derive(Debug)]
enum InvalidVariable {
    Url,
    List,
    Header,
    Protocol,
}

impl fmt::Display for InvalidVariable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Url => "is not a URL such as http://collector:4318",
            Self::List => "is not a list such as name=value,name=value",
            Self::Header => {
                "contains content-length, host or transfer-encoding, which the bridge sets itself"
            }
            Self::Protocol => {
                "is grpc, which the bridge does not speak: use http/protobuf or http/json, and the port for HTTP, usually 4318"
            }
        })
    }
}

const ENDPOINT: &str = "OTEL_EXPORTER_OTLP_ENDPOINT";
const TRACES_ENDPOINT: &str = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT";

impl OtlpSettings {
    /// Reads the settings; `None` if no endpoint is set. `variable` returns the value of a variable.
    pub(super) fn read(
        variable: impl Fn(&str) -> Option<String>,
    ) -> Result<Option<Self>, Unusable> {
        // An empty variable counts as not set.
        let set = |name: &'static str| {
            let value = variable(name).map(|value| value.trim().to_owned());
            Some((name, value.filter(|value| !value.is_empty())?))
        };
        let is = |name, off| set(name).is_some_and(|(_, value)| value.eq_ignore_ascii_case(off));
        if is("OTEL_SDK_DISABLED", "true") || is("OTEL_TRACES_EXPORTER", "none") {
            return Ok(None);
        }
        let of_all = set(ENDPOINT).map(|(name, url)| {
            let base = url.trim_end_matches('/');
            (name, format!("{base}/v1/traces"))
        });
        let Some((name, url)) = set(TRACES_ENDPOINT).or(of_all) else {
            return Ok(None);
        };
        let unusable = |variable, problem| Unusable { variable, problem };
        let protocol = set("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL");
        let protocol = protocol.or_else(|| set("OTEL_EXPORTER_OTLP_PROTOCOL"));
        let protocol = match protocol {
            Some((variable, value)) if value == "grpc" => {
                return Err(unusable(variable, InvalidVariable::Protocol));
            }
            Some((_, value)) if value == "http/protobuf" => Protocol::HttpBinary,
            _ => Protocol::HttpJson,
        };
        // hyper refuses an invalid path only when it is sent.
        let url = HttpUrl::parse(&url)
            .ok()
            .filter(|url| url.path.expose().parse::<hyper::Uri>().is_ok());
        let url = url.ok_or_else(|| unusable(name, InvalidVariable::Url))?;
        let headers = set("OTEL_EXPORTER_OTLP_TRACES_HEADERS");
        let headers = headers.or_else(|| set("OTEL_EXPORTER_OTLP_HEADERS"));
        let headers = match headers {
            Some((name, list)) => {
                self::headers(&list).map_err(|problem| unusable(name, problem))?
            }
            None => HeaderMap::new(),
        };
        let resource = match set("OTEL_RESOURCE_ATTRIBUTES") {
            Some((name, list)) => pairs(&list).map_err(|problem| unusable(name, problem))?,
            None => Vec::new(),
        };
        // The last value of a name counts.
        let mut resource: BTreeMap<_, _> = resource.into_iter().collect();
        let named = resource.remove("service.name");
        let named = named.filter(|name| !name.is_empty());
        let service = set("OTEL_SERVICE_NAME").map(|(_, name)| name).or(named);
        Ok(Some(Self {
            url,
            protocol,
            headers,
            service: service.unwrap_or_else(|| "bridge".to_owned()),
            resource,
        }))
    }
}

fn headers(list: &str) -> Result<HeaderMap, InvalidVariable> {
    let mut headers = HeaderMap::new();
    for (name, value) in pairs(list)? {
        let name = HeaderName::try_from(name).map_err(|_| InvalidVariable::List)?;
        if matches!(
            name.as_str(),
            "content-length" | "host" | "transfer-encoding"
        ) {
            return Err(InvalidVariable::Header);
        }
        let mut value =
            HeaderValue::from_bytes(value.as_bytes()).map_err(|_| InvalidVariable::List)?;
        value.set_sensitive(true);
        headers.insert(name, value);
    }
    Ok(headers)
}

/// The pairs of `name=value,name=value`, whose values are percent-encoded.
fn pairs(list: &str) -> Result<Vec<(String, String)>, InvalidVariable> {
    let decode = |text: &str| {
        percent_decode_str(text)
            .decode_utf8_lossy()
            .trim()
            .to_owned()
    };
    let mut decoded = Vec::new();
    for pair in list.split(',').filter(|pair| !pair.trim().is_empty()) {
        let (name, value) = pair.split_once('=').ok_or(InvalidVariable::List)?;
        let name = decode(name);
        if name.is_empty() {
            return Err(InvalidVariable::List);
        }
        decoded.push((name, decode(value)));
    }
    Ok(decoded)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(variables: &[(&str, &str)]) -> Result<Option<OtlpSettings>, String> {
        let value = |name: &str| {
            let known = variables.iter().find(|(known, _)| *known == name);
            known.map(|(_, value)| (*value).to_owned())
        };
        OtlpSettings::read(value).map_err(|unusable| unusable.to_string())
    }

    fn url(variables: &[(&str, &str)]) -> String {
        let settings = read(variables).unwrap().unwrap();
        format!("{}{}", settings.url, settings.url.path.expose())
    }

    #[test]
    fn without_an_endpoint_nothing_is_exported() {
        assert!(read(&[]).unwrap().is_none());
        assert!(
            read(&[(ENDPOINT, " "), ("OTEL_SERVICE_NAME", "x")])
                .unwrap()
                .is_none()
        );
        for off in [
            ("OTEL_SDK_DISABLED", "True"),
            ("OTEL_TRACES_EXPORTER", "none"),
        ] {
            assert!(read(&[(ENDPOINT, "http://c"), off]).unwrap().is_none());
        }
    }

    #[test]
    fn the_endpoint_for_traces_is_used_as_it_is_and_the_one_for_all_gets_a_path() {
        assert_eq!(
            url(&[(ENDPOINT, "http://c:4318")]),
            "http://c:4318/v1/traces"
        );
        assert_eq!(
            url(&[(ENDPOINT, "https://c/otlp/")]),
            "https://c:443/otlp/v1/traces"
        );
        let both = [
            (ENDPOINT, "http://c:4318"),
            (TRACES_ENDPOINT, "http://d:1/x"),
        ];
        assert_eq!(url(&both), "http://d:1/x");
        assert_eq!(url(&[(TRACES_ENDPOINT, "http://d:1")]), "http://d:1/");
    }

    #[test]
    fn spans_are_json_unless_protobuf_is_asked_for() {
        for (value, protocol) in [
            ("", Protocol::HttpJson),
            ("http/json", Protocol::HttpJson),
            ("http/protobuf", Protocol::HttpBinary),
        ] {
            let settings = read(&[
                (ENDPOINT, "http://c"),
                ("OTEL_EXPORTER_OTLP_PROTOCOL", value),
            ]);
            assert_eq!(settings.unwrap().unwrap().protocol, protocol, "{value}");
        }
    }

    #[test]
    fn lists_are_decoded() {
        let settings = read(&[
            (ENDPOINT, "http://c:4318"),
            (
                "OTEL_EXPORTER_OTLP_HEADERS",
                "authorization=Basic%20a+b&c==, x-a = 1",
            ),
            (
                "OTEL_RESOURCE_ATTRIBUTES",
                "service.name=plant,site=1,site=K%C3%B6ln",
            ),
        ]);
        let settings = settings.unwrap().unwrap();
        assert_eq!(settings.headers["authorization"], "Basic a+b&c==");
        assert_eq!(settings.headers["x-a"], "1");
        assert_eq!(settings.service, "plant");
        let site = [("site".to_owned(), "Köln".to_owned())];
        assert_eq!(settings.resource, BTreeMap::from(site));
        let unnamed = [
            (ENDPOINT, "http://c"),
            ("OTEL_RESOURCE_ATTRIBUTES", "service.name="),
        ];
        assert_eq!(read(&unnamed).unwrap().unwrap().service, "bridge");
    }

    #[test]
    fn an_unusable_variable_is_named_and_its_value_is_not_shown() {
        for (name, value) in [
            (ENDPOINT, "collector:4318"),
            (TRACES_ENDPOINT, "http://user:secret@c:4318"),
            ("OTEL_EXPORTER_OTLP_HEADERS", "se cret=1"),
            ("OTEL_EXPORTER_OTLP_HEADERS", "secret"),
            ("OTEL_EXPORTER_OTLP_HEADERS", "a=secret,Content-Length=1"),
            ("OTEL_RESOURCE_ATTRIBUTES", "a=1,=secret"),
            ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc"),
        ] {
            let problem = read(
                &[(ENDPOINT, "http://c:4318"), (name, value)][usize::from(name == ENDPOINT)..],
            );
            let problem = problem.unwrap_err();
            assert!(
                problem.starts_with(name) && !problem.contains("cret"),
                "{problem}"
            );
        }
    }
}
