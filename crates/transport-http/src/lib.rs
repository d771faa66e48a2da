//! HTTP servers as destinations, and an HTTP endpoint as a source.
//!
//! | to find | look at |
//! |---|---|
//! | the fields and their checks | `fields` |
//! | how a message becomes a request | `request` |
//! | what a response means for the message | `response` |
//! | basic, bearer and OAuth 2 | `login` |
//! | sending, and requests without an answer | `sender`, `connection` |
//! | receiving | `listener`, `endpoint`, `idempotency` |

mod connection;
mod endpoint;
mod fields;
mod idempotency;
mod listener;
mod login;
mod request;
mod response;
mod sender;

use std::sync::Arc;

use bridge_core::{BoxFuture, Envelope, Topic, TopicFilter};
use bridge_transport_kit::{
    Description, LinkFault, Mistake, Receiver, Roles, Sender, SessionSettings, Transport,
};

/// The transport for `http://` and `https://`.
#[derive(Debug)]
pub struct Http;

impl Transport for Http {
    fn description(&self) -> &'static Description {
        &fields::DESCRIPTION
    }

    fn check_session(&self, settings: &SessionSettings, roles: Roles) -> Vec<Mistake> {
        fields::check(settings, roles)
    }

    fn check_binding(&self, path: &Topic, envelope: &Envelope) -> Result<(), Mistake> {
        let headers = envelope.headers.iter().map(|(name, _)| ("headers", name));
        for (field, name) in
            headers.chain(envelope.id_header.iter().map(|name| ("id_header", name)))
        {
            if !name
                .parse()
                .is_ok_and(|name| request::is_of_the_message(&name))
            {
                let problem = format!("a message cannot have the header `{name}`");
                return Err(Mistake::new(
                    field,
                    problem,
                    "use a name such as X-Tenant; credentials, `Host` and `User-Agent` belong to the session",
                ));
            }
        }
        let remedy = if path.as_str().contains("://") {
            "write the scheme and the host into `url` of the session"
        } else if path.as_str().contains('?') {
            "write the query as `query: { name: value }`"
        } else {
            return Ok(());
        };
        Err(Mistake::new("path", "this is more than a path", remedy))
    }

    fn check_filter(&self, filter: &TopicFilter) -> Result<(), Mistake> {
        if filter.as_str().starts_with('/') {
            return Err(Mistake::new(
                "topics",
                "the topic of a request is its path below the URL, without the first `/`",
                "remove this `/`",
            ));
        }
        Ok(())
    }

    fn advice(&self, roles: Roles) -> Option<&'static str> {
        Some(if roles.source {
            "a port that is in use passes this check, because the running bridge may have it"
        } else {
            "only --publish sends a request, and so tests the path and the login"
        })
    }

    fn connect(
        &self,
        settings: Arc<SessionSettings>,
    ) -> BoxFuture<'_, Result<Box<dyn Sender>, LinkFault>> {
        Box::pin(async { Ok(Box::new(sender::HttpSender::connect(settings).await?) as _) })
    }

    fn receiver(
        &self,
        settings: Arc<SessionSettings>,
        filters: &[TopicFilter],
    ) -> Option<Box<dyn Receiver>> {
        Some(Box::new(listener::HttpListener {
            settings,
            filters: filters.to_vec(),
        }))
    }
}
