//! HTTP servers as destinations, and an HTTP endpoint as a source.
//!
//! | to find | look at |
//! |---|---|
//! | the fields and their checks | `settings` |
//! | how a message becomes a request | `request`, `body` |
//! | what a response means for the message | `response`, `on_body` |
//! | basic and bearer | `login` |
//! | HMAC signatures, in both directions | `signature` |
//! | sending, and requests without an answer | `sender`, `connection` |
//! | receiving | `listener`, `endpoint` |
//! | the memory for received bodies | `body_memory` |
//! | repeated requests, also after a restart | `idempotency`, `key_log` |

mod body;
mod body_memory;
mod connection;
mod encoding;
mod endpoint;
mod headers;
mod idempotency;
mod key_log;
mod listener;
mod login;
mod on_body;
mod request;
mod response;
mod secrets;
mod sender;
mod settings;
mod signature;

use std::sync::Arc;

use bridge_config::Cursor;
use bridge_core::{BoxFuture, Envelope, Template, Topic, TopicFilter};
use bridge_transport_kit::{
    Batching, Description, LinkFault, Receiver, Roles, RouteContext, Sender, Transport, UrlScheme,
};

use self::settings::HttpSettings;
pub use self::settings::{HttpBinding, HttpOptions};

static DESCRIPTION: Description = Description {
    name: "HTTP",
    schemes: &[
        UrlScheme {
            name: "http",
            port: 80,
            encrypted: false,
        },
        UrlScheme {
            name: "https",
            port: 443,
            encrypted: true,
        },
    ],
    several_urls: false,
    proxy: true,
    target: "path",
    batching: Batching::Parallel,
};

/// The header with the topic of the received message.
const TOPIC_HEADER: &str = "bridge-topic";

/// The transport for `http://` and `https://`.
#[derive(Debug)]
pub struct Http;

impl Transport for Http {
    type Options = HttpOptions;
    type Binding = HttpBinding;

    fn description(&self) -> &'static Description {
        &DESCRIPTION
    }

    fn check_session(&self, section: &Cursor<'_>, settings: &HttpSettings, roles: Roles) {
        settings::check(section, settings, roles);
    }

    fn target_is_path(&self) -> bool {
        true
    }

    fn headers_carry_logins(&self) -> bool {
        true
    }

    fn add_defaults(&self, envelope: &mut Envelope, _: &RouteContext<'_>) {
        envelope.folds_header_names = true;
        // A server may answer 403 or 404 because of the body.
        envelope.has_address_per_key = false;
        let mut names = envelope.headers.iter().map(|(name, _)| name);
        // Messages with different headers of the binding cannot share a request.
        if envelope.batch.is_none()
            && !names.any(|name| name.eq_ignore_ascii_case(TOPIC_HEADER))
            && let Ok(topic) = Template::parse("{topic}")
        {
            envelope.headers.push((TOPIC_HEADER.to_owned(), topic));
        }
    }

    fn check_binding(&self, section: &Cursor<'_>, path: &Topic, envelope: &Envelope) {
        settings::check_binding(section, envelope);
        let headers = envelope.headers.iter().map(|(name, _)| ("headers", name));
        let id = envelope.id_header.iter().map(|name| ("id_header", name));
        let forwarded = envelope.forward_headers.iter().flatten();
        let forwarded = forwarded.map(|name| ("forward_headers", name));
        for (field, name) in headers.chain(id).chain(forwarded) {
            if !name
                .parse()
                .is_ok_and(|name| crate::headers::is_of_the_message(&name))
            {
                let problem = format!("a message cannot have the header `{name}`");
                return section.key(field).error(
                    problem,
                    "use a name such as X-Tenant; credentials, `Host` and `User-Agent` belong to the session",
                );
            }
        }
        let remedy = if path.as_str().contains("://") {
            "write the scheme and the host into `url` of the session"
        } else if path.as_str().contains('?') {
            "write the query as `query: { name: value }`"
        } else {
            return;
        };
        section
            .key("path")
            .error("this is more than a path", remedy);
    }

    fn check_filter(&self, item: &Cursor<'_>, filter: &TopicFilter) {
        if filter.as_str().starts_with('/') {
            item.error(
                "the topic of a request is its path below the URL, without the first `/`",
                "remove this `/`, and the path of the URL if the filter repeats it",
            );
        }
    }

    fn advice(&self, roles: Roles) -> Option<&'static str> {
        Some(if roles.source {
            "a port that is in use passes this check, because the running bridge may have it"
        } else {
            "only --publish sends a message, and so tests the path and the login"
        })
    }

    fn connect(
        &self,
        settings: Arc<HttpSettings>,
    ) -> BoxFuture<'_, Result<Box<dyn Sender>, LinkFault>> {
        Box::pin(async { Ok(Box::new(sender::HttpSender::connect(settings).await?) as _) })
    }

    fn try_login(&self, _: Arc<HttpSettings>) -> Option<BoxFuture<'_, Result<(), LinkFault>>> {
        None
    }

    fn receiver(
        &self,
        settings: Arc<HttpSettings>,
        filters: &[TopicFilter],
    ) -> Option<Box<dyn Receiver>> {
        Some(Box::new(listener::HttpListener {
            settings,
            filters: filters.to_vec(),
        }))
    }
}
