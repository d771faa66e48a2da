//! A session of a transport other than MQTT. Its fields are read as the transport describes them.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use bridge_core::Name;
use bridge_net::dial::TcpDialer;
use bridge_transport::{Password, Secret, Tls};
use bridge_transport_kit::{
    BatchSession, Mistake, Roles, SessionSettings, Setting, Transport, Url, UrlScheme,
};

use super::{credentials, reach, session, tls, url};
use crate::fields::{self, Field, Kind};
use crate::problem::{Doubt, Exposed, Problem, UrlProblem};
use crate::reader::{Map, Reader};
use crate::secrets::is_credential_header;
use crate::transports::UrlKind;

/// What the settings of a session take from the rest of the file.
pub(super) struct SessionContext<'a> {
    pub(super) bridge: Option<&'a Name>,
    pub(super) instance: &'a str,
    pub(super) folder: &'a Path,
    pub(super) roles: Roles,
}

/// Checks a session; `None` if it has an error, or belongs to MQTT.
pub(super) fn check(
    reader: &mut Reader<'_>,
    name: &Name,
    map: &Map<'_>,
    around: &SessionContext<'_>,
) -> Option<BatchSession> {
    let UrlKind::Other(transport, scheme) =
        UrlKind::of(&reader.peek(map, &fields::URL), reader.transports)
    else {
        return None;
    };
    let errors_before = reader.errors();
    let mut urls = urls(reader, map, transport, scheme).into_iter();
    let tls = encryption(reader, map, scheme, around.folder);
    let allow_plaintext = reader.flag(map, &fields::ALLOW_PLAINTEXT);
    let connect_timeout = reader.duration(map, &fields::CONNECT_TIMEOUT);
    let answer_timeout = reader.duration(map, &fields::OTHER_ANSWER_TIMEOUT);
    let receive_maximum = reader.count(map, &fields::OTHER_RECEIVE_MAXIMUM);
    let backoff = session::backoff(reader, map);
    let mut own_fields = transport.description().session_fields.to_vec();
    let mut proxy = None;
    if let Some(at) = own_fields
        .iter()
        .position(|field| std::ptr::eq(*field, &raw const fields::PROXY))
    {
        own_fields.remove(at);
        proxy = reach::proxy(reader, map, around.folder).ok().flatten();
    }
    let values = values(reader, map, &own_fields, around.folder);
    if reader.errors() > errors_before {
        // The transport would take a wrong field for a missing one.
        return None;
    }
    let settings = Arc::new(SessionSettings {
        name: name.clone(),
        bridge: around.bridge.unwrap_or(name).clone(),
        instance: around.instance.to_owned(),
        url: urls.next()?,
        more_urls: urls.collect(),
        tls,
        proxy,
        dialer: TcpDialer::default(),
        allow_plaintext_credentials: allow_plaintext?.value,
        connect_timeout: connect_timeout?.value,
        answer_timeout: answer_timeout?.value,
        backoff: backoff?,
        receive_maximum: usize::try_from(receive_maximum?.value).ok()?,
        values,
    });
    plaintext(reader, map, &settings);
    for mistake in transport.check_session(&settings, around.roles) {
        report(reader, map, mistake);
    }
    if around.roles.source && transport.receiver(settings.clone(), &[]).is_none() {
        let problem = format!(
            "a route reads from this session, but {} is only a destination",
            transport.description().name
        );
        report(
            reader,
            map,
            Mistake::new("url", problem, "use the session in a binding"),
        );
    }
    Some(BatchSession {
        transport,
        settings,
    })
}

/// Reports a mistake at its field in `map`.
pub(super) fn report(reader: &mut Reader<'_>, map: &Map<'_>, mistake: Mistake) {
    reader.report(&map.key_named(mistake.field), Problem::Transport(mistake));
}

fn urls(
    reader: &mut Reader<'_>,
    map: &Map<'_>,
    transport: &dyn Transport,
    scheme: &'static UrlScheme,
) -> Vec<Url> {
    let description = transport.description();
    let mut urls = Vec::new();
    for (index, text) in reader
        .texts(map, &fields::OTHER_URL)
        .into_iter()
        .enumerate()
    {
        let example = format!(
            "write it like {}://example.com:{}",
            scheme.name, scheme.port
        );
        let same = matches!(UrlKind::of(&text.value.value, reader.transports), UrlKind::Other(_, own) if own == scheme);
        let mistake = |problem: String, remedy: &str| {
            Problem::Transport(Mistake::new("url", problem, remedy))
        };
        let problem = match url::other(&text.value.value, scheme) {
            _ if index > 0 && !description.several_urls => mistake(
                format!("a session for {} has only one URL", description.name),
                "remove this one",
            ),
            _ if !same => mistake(
                "all URLs of a session need the same scheme".to_owned(),
                &example,
            ),
            Err(UrlProblem::UserInfo) => Problem::Url(UrlProblem::UserInfo),
            Err(_) if text.value.value.contains(',') => mistake(
                "a URL has only one host".to_owned(),
                "write a list of URLs, each with its scheme",
            ),
            Err(problem) if text.value.substituted => {
                mistake(problem.quoting(&text.value.shown).to_string(), &example)
            }
            Err(problem) => mistake(problem.to_string(), &example),
            Ok(url) => {
                urls.push(url);
                continue;
            }
        };
        reader.report(&text.at, problem);
    }
    urls
}

fn encryption(
    reader: &mut Reader<'_>,
    map: &Map<'_>,
    scheme: &UrlScheme,
    folder: &Path,
) -> Option<Tls> {
    if scheme.encrypted {
        let section = reader.section_or_default(map, &fields::TLS)?;
        return tls::check(reader, &section, folder);
    }
    if map.has(&fields::TLS) {
        let problem = format!("`tls` has no effect: {}:// is not encrypted", scheme.name);
        report(
            reader,
            map,
            Mistake::new("tls", problem, "use the scheme with TLS, or remove `tls`"),
        );
    }
    None
}

/// The values of `fields`, and of the fields in their sections.
fn values(
    reader: &mut Reader<'_>,
    map: &Map<'_>,
    fields: &[&'static Field],
    folder: &Path,
) -> BTreeMap<&'static str, Setting> {
    let mut values = BTreeMap::new();
    for field in fields {
        let secret = fields.iter().find(|secret| {
            matches!(secret.kind, Kind::Secret)
                && field.name.strip_suffix("_file") == Some(secret.name)
        });
        if let Some(secret) = secret {
            if map.has(secret) && map.has(field) {
                let problem = format!("both `{}` and `{}` are set", secret.name, field.name);
                report(
                    reader,
                    map,
                    Mistake::new(
                        secret.name,
                        problem,
                        "keep one of them, preferably the file",
                    ),
                );
            } else if let Some(file) = reader.text(map, field)
                && credentials::secret_file(reader, &file, folder).is_some()
            {
                values.insert(
                    secret.name,
                    Setting::Secret(Password::File(folder.join(file.value.value))),
                );
            }
        } else if let Kind::Section(section) | Kind::SectionOrOff(section) = field.kind {
            if !Reader::is_off(map, field)
                && let Some(inner) = reader.section(map, field)
            {
                values.extend(self::values(reader, &inner, section.fields, folder));
            }
        } else {
            values.extend(value(reader, map, field).map(|value| (field.name, value)));
        }
    }
    values
}

fn value(reader: &mut Reader<'_>, map: &Map<'_>, field: &Field) -> Option<Setting> {
    let mut text = || {
        let text = reader.text(map, field)?;
        if text.value.value.is_empty() {
            reader.report(&text.at, Problem::EmptyText);
        }
        Some(text.value.value)
    };
    Some(match field.kind {
        Kind::Text => Setting::Text(text()?),
        Kind::Secret => Setting::Secret(Password::Text(Secret::new(text()?))),
        Kind::Choice(_) => Setting::Text(reader.word(map, field)?.value.to_owned()),
        Kind::Flag => Setting::Flag(reader.flag(map, field)?.value),
        Kind::Count { .. } => Setting::Number(reader.count(map, field)?.value),
        Kind::Size { .. } => Setting::Number(reader.size(map, field)?.value),
        Kind::Rate { .. } => Setting::Number(reader.rate(map, field)?.value.get().into()),
        Kind::Duration { .. } => Setting::Duration(reader.duration(map, field)?.value),
        Kind::Texts(_) | Kind::OneOrMore(_) if map.has(field) => Setting::Texts(
            reader
                .texts(map, field)
                .into_iter()
                .map(|text| text.value.value)
                .collect(),
        ),
        Kind::Pairs { .. } if map.has(field) => {
            let pairs = reader.pairs(map, field).into_iter();
            Setting::Pairs(
                pairs
                    .map(|(name, text)| (name.value.to_owned(), Secret::new(text.value.value)))
                    .collect(),
            )
        }
        _ => return None,
    })
}

/// Reports credentials that cross a network unencrypted.
fn plaintext(reader: &mut Reader<'_>, map: &Map<'_>, settings: &SessionSettings) {
    let has_credentials = settings.values.values().any(|value| match value {
        Setting::Pairs(pairs) => pairs.iter().any(|(name, _)| is_credential_header(name)),
        value => matches!(value, Setting::Secret(_)),
    });
    let open = settings
        .urls()
        .find(|url| {
            has_credentials && !url.scheme.encrypted && settings.crosses_network(&url.address)
        })
        .map(|url| (&fields::URL, Exposed::Server(url.address.to_string())));
    // Basic authentication is not encrypted, even if the connection through the proxy is.
    let proxy = settings.proxy.as_ref();
    let proxy = proxy
        .filter(|proxy| proxy.credentials.is_some() && !proxy.address.is_loopback())
        .map(|proxy| (&fields::PROXY, Exposed::Proxy(proxy.address.to_string())));
    for (field, to) in open.into_iter().chain(proxy) {
        if settings.allow_plaintext_credentials {
            let at = map.key(&fields::ALLOW_PLAINTEXT);
            reader.report(&at, Problem::Doubt(Doubt::PlaintextAllowed(to)));
        } else {
            reader.report(&map.key(field), Problem::PlaintextCredentials(to));
        }
    }
}
