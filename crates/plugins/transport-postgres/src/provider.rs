//! Reads sessions. They have the fields of the lease and of the shared queue instead of those of the
//! kit, so that a database is written in the same way everywhere in the file.

use std::num::NonZeroU16;
use std::sync::Arc;
use std::time::Duration;

use bridge_config::types::duration;
use bridge_config::{Cursor, Schema};
use bridge_core::{BoxFuture, Envelope, Name, Topic};
use bridge_postgres::{DatabaseSection, PostgresSettings};
use bridge_transport_kit::{
    BatchSession, Batching, BindingTarget, BridgeContext, ConfiguredSession, Description,
    LinkFault, NoLocal, ReconnectSection, RouteContext, Sender, SessionSection, SessionSettings,
    SourceUse, Transport, TransportProvider, Url, UrlScheme,
};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::binding::{self, PostgresBinding};
use crate::sender::RowSender;

/// The URL says whether a connection is encrypted, not its scheme.
const SCHEME: UrlScheme = UrlScheme {
    name: "postgres",
    port: 5432,
    encrypted: false,
};

static DESCRIPTION: Description = Description {
    name: "PostgreSQL",
    schemes: &[
        SCHEME,
        UrlScheme {
            name: "postgresql",
            ..SCHEME
        },
    ],
    several_urls: false,
    proxy: false,
    target: "table",
    batching: Batching::Pipelined {
        calls: 1,
        one_address: true,
    },
};

/// Three batches, so that the next one is ready while the database inserts one.
const WINDOW: NonZeroU16 = NonZeroU16::MIN.saturating_add(2_999);

/// The transport for `postgres://` and `postgresql://`.
#[derive(Debug)]
pub struct PostgresTransport;

/// The part of [`PostgresTransport`] that the kit can do.
#[derive(Debug)]
struct RowTransport;

/// The checked fields of a [`PostgresSession`]. They are never read from a file in this form.
#[derive(Debug, PartialEq, Deserialize, JsonSchema)]
struct RowOptions {
    #[serde(skip)]
    database: Option<PostgresSettings>,
}

/// A session with a PostgreSQL database.
#[derive(Deserialize, JsonSchema)]
struct PostgresSession {
    #[serde(flatten)]
    database: DatabaseSection,
    /// How long connecting may take; several hosts share this time.
    #[schemars(transform = duration("100ms", "5m"), extend("default" = "10s"))]
    connect_timeout: Duration,
    /// How long the database may take for a statement; large batches get more time.
    #[schemars(transform = duration("100ms", "1h"), extend("default" = "20s"))]
    answer_timeout: Duration,
    /// The back-off between attempts to connect.
    reconnect: ReconnectSection,
}

impl TransportProvider for PostgresTransport {
    fn schemes(&self) -> Vec<&'static str> {
        RowTransport.schemes()
    }

    fn session_schema(&self) -> Schema {
        Schema::of::<PostgresSession>()
    }

    fn binding_schema(&self) -> Schema {
        // A row has no headers.
        RowTransport.binding_schema().without("mqtt_header")
    }

    fn check_source(&self, source: &SourceUse<'_>) {
        source.section.key("session").error(
            "a route reads from this session, but PostgreSQL is only a destination",
            "use the session in a binding",
        );
    }

    fn read_binding(
        &self,
        section: &Cursor<'_>,
        route: &RouteContext<'_>,
        envelope: Envelope,
    ) -> Option<BindingTarget> {
        let mut target = RowTransport.read_binding(section, route, envelope)?;
        binding::remove_headers(section, &mut target.envelope);
        target.envelope.ordering_parameter = binding::ordering_parameter(&target.envelope.settings);
        target.envelope.upserts = binding::upsert(&target.envelope.settings).is_some();
        Some(target)
    }

    fn read_sessions(
        &'static self,
        sessions: &[&SessionSection<'_>],
        _: &BridgeContext<'_>,
    ) -> Vec<(Name, ConfiguredSession)> {
        let read = |session: &&SessionSection<'_>| {
            let configured = ConfiguredSession {
                session: Arc::new(BatchSession {
                    transport: &RowTransport,
                    settings: Arc::new(read_session(session)?),
                }),
                identity: None,
                // No route reads from a database, so it is never a part of a loop.
                servers: Vec::new(),
                default_window: WINDOW,
                no_local: NoLocal::Unavailable,
                echoes: None,
            };
            Some((session.name.clone(), configured))
        };
        sessions.iter().filter_map(read).collect()
    }
}

impl Transport for RowTransport {
    type Options = RowOptions;
    type Binding = PostgresBinding;

    fn description(&self) -> &'static Description {
        &DESCRIPTION
    }

    fn check_binding(&self, section: &Cursor<'_>, example: &Topic, envelope: &Envelope) {
        binding::check(section, example, envelope);
    }

    fn connect(
        &self,
        settings: Arc<SessionSettings<RowOptions>>,
    ) -> BoxFuture<'_, Result<Box<dyn Sender>, LinkFault>> {
        Box::pin(async move {
            let database = settings.options.database.clone();
            let database = database.ok_or_else(|| LinkFault::unavailable("the URL is missing"))?;
            Ok(Box::new(RowSender::connect(database, settings).await?) as _)
        })
    }

    /// The connector of the sender tries new credentials itself.
    fn try_login(
        &self,
        _: Arc<SessionSettings<RowOptions>>,
    ) -> Option<BoxFuture<'_, Result<(), LinkFault>>> {
        None
    }
}

fn read_session(session: &SessionSection<'_>) -> Option<SessionSettings<RowOptions>> {
    let section = &session.section;
    let fields: PostgresSession = section.parse_part()?;
    let backoff = fields.reconnect.check(section);
    let database = fields.database.check(section)?;
    let mut addresses = database.addresses().into_iter();
    let credentials = database.credentials().clone();
    let options = RowOptions {
        database: Some(database),
    };
    let settings = SessionSettings::new(session.name.clone(), &SCHEME, addresses.next()?, options);
    let url = |address| Url {
        address,
        ..settings.url.clone()
    };
    Some(SessionSettings {
        more_urls: addresses.map(url).collect(),
        credentials,
        connect_timeout: fields.connect_timeout,
        answer_timeout: fields.answer_timeout,
        backoff: backoff?,
        ..settings
    })
}
