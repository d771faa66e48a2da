//! The transport `bridge://events`: the bridge's own events, as an entry of the registry.

use std::num::NonZeroU16;
use std::sync::Arc;
use std::time::Duration;

use bridge_config::types::duration;
use bridge_config::{Cursor, Schema};
use bridge_core::{
    BoxFuture, Clock, Delivery, Envelope, FlowControl, Name, Outgoing, Permit, Source, SourceState,
    SourceWindow, StateStore, TopicFilter, UnsettledMessages, process_task,
};
use bridge_runtime::{EVENT_FILTERS, EventHub, EventSettings, EventSource};
use bridge_transport_kit::{
    BindingTarget, BridgeContext, ConfiguredSession, DesiredSubscriptions, NoLocal, ProbeOptions,
    ProbeReport, Roles, RouteContext, Session, SessionInfo, SessionReader, SessionSection,
    SessionState, SessionStats, SessionUse, SessionWriter, Side, SourceUse, TransportProvider,
};
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::task::JoinSet;

/// The only URL of the transport.
pub(crate) const URL: &str = "bridge://events";

/// The transport.
#[derive(Debug)]
pub(crate) struct EventTransport;

/// The events of the bridge itself, as a source: its status, conditions, the states of sessions, and dead letters.
#[derive(Deserialize, JsonSchema)]
struct EventSessionSection {
    /// Always `bridge://events`.
    url: String,
    /// The longest time between two messages on the topic `status`; a change is published within seconds.
    #[schemars(transform = duration("1s", "24h"), extend("default" = "30s"))]
    status_interval: Duration,
    /// How long a condition has to hold before its beginning is published, and how long it has to be absent
    /// before its end is published; so short outages cause no events.
    #[schemars(transform = duration("0s", "24h"), extend("default" = "30s"))]
    announce_after: Duration,
}

/// A session of the transport. [`EventSession::start`] starts its reader.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct EventSession(EventSettings);

#[derive(Debug)]
struct EventReader {
    source: Arc<EventSource>,
    /// The tasks that record the announced conditions.
    _recording: JoinSet<()>,
}

// === impl EventTransport ===

impl TransportProvider for EventTransport {
    fn schemes(&self) -> Vec<&'static str> {
        vec!["bridge"]
    }

    fn session_schema(&self) -> Schema {
        Schema::of::<EventSessionSection>()
    }

    fn binding_schema(&self) -> Schema {
        Schema::of_named([])
    }

    fn check_source(&self, source: &SourceUse<'_>) {
        let known: Vec<_> = EVENT_FILTERS
            .iter()
            .flat_map(|it| TopicFilter::parse(it))
            .collect();
        for (filter, item) in &source.filters {
            if filter.share_group().is_some() {
                item.error(
                    "events cannot be shared: each replica has its own",
                    "remove `$share/<group>/`",
                );
            } else if !known.iter().any(|known| known.overlaps(filter)) {
                item.error(
                    "no event has such a topic",
                    "the topics are status, conditions/<severity>/<type>, sessions/<session> and \
                     dead-letters/<route>/<binding>/<topic>",
                );
            }
        }
        source.section.no_effect("unpack", "events are not bundles");
    }

    fn read_binding(
        &self,
        section: &Cursor<'_>,
        _: &RouteContext<'_>,
        _: Envelope,
    ) -> Option<BindingTarget> {
        section.at("session").reject(
            format_args!("`{URL}` is only a source"),
            "use this session in `from`, and another one here",
        )
    }

    fn read_sessions(
        &'static self,
        sessions: &[&SessionSection<'_>],
        bridge: &BridgeContext<'_>,
    ) -> Vec<(Name, ConfiguredSession)> {
        let read = |session: &&SessionSection<'_>| {
            let fields: EventSessionSection = session.section.parse_part()?;
            if fields.url != URL {
                return (session.section.at("url"))
                    .reject("the bridge has no such source", &format!("write `{URL}`"));
            }
            let configured = ConfiguredSession {
                session: Arc::new(EventSession(EventSettings {
                    session: session.name.clone(),
                    session_id: session.id.clone(),
                    bridge: bridge.id?.clone(),
                    replica: bridge.instance.to_owned(),
                    status_interval: fields.status_interval,
                    announce_after: fields.announce_after,
                })),
                identity: None,
                servers: vec![URL.to_owned()],
                default_window: NonZeroU16::MIN,
                no_local: NoLocal::Unavailable,
                echoes: None,
            };
            Some((session.name.clone(), configured))
        };
        sessions.iter().filter_map(read).collect()
    }
}

// === impl EventSession ===

impl EventSession {
    /// The announced conditions are recorded in each of the `stores`, each with whether replicas share it.
    pub(crate) fn start(
        &self,
        hub: &EventHub,
        usage: &SessionUse,
        clock: &Arc<dyn Clock>,
        stores: impl Iterator<Item = (Arc<dyn StateStore>, bool)>,
    ) -> Arc<dyn SessionReader> {
        let source = hub.open(self.0.clone(), clock.clone());
        source.subscribe(&filters(&usage.wanted));
        let record = |(store, is_shared)| {
            process_task(clock.clone(), source.clone().keep_record(store, is_shared))
        };
        Arc::new(EventReader {
            _recording: stores.map(record).collect(),
            source,
        })
    }
}

impl Session for EventSession {
    fn info(&self, _: Roles) -> SessionInfo {
        SessionInfo {
            transport: "events",
            urls: vec![URL.to_owned()],
            // An event is only in memory until it is delivered or queued.
            is_at_most_once: true,
            ..SessionInfo::default()
        }
    }

    fn keeps(&self, _: Side, _: &SessionUse, (new, _): (&dyn Session, &SessionUse)) -> bool {
        new.downcast_ref() == Some(self)
    }

    /// Only the service has the events.
    fn start_reader(
        &self,
        _: &SessionUse,
        _: Arc<dyn Clock>,
        _: Option<Arc<dyn Permit>>,
        _: SessionState,
    ) -> Option<Arc<dyn SessionReader>> {
        None
    }

    fn start_writer(
        &self,
        _: &SessionUse,
        _: Arc<dyn Clock>,
        _: Option<Arc<dyn Permit>>,
    ) -> Option<Arc<dyn SessionWriter>> {
        None
    }

    fn probe<'a>(
        &'a self,
        _: &'a SessionUse,
        _: &'a [Outgoing],
        _: ProbeOptions,
    ) -> BoxFuture<'a, Vec<ProbeReport>> {
        Box::pin(async { Vec::new() })
    }
}

// === impl EventReader ===

impl Source for EventReader {
    fn next(&self) -> BoxFuture<'_, Option<Delivery>> {
        Box::pin(self.source.next())
    }

    fn state(&self) -> SourceState {
        SourceState::Subscribed
    }

    fn redelivers(&self) -> bool {
        false
    }

    fn begin_drain(&self) -> UnsettledMessages {
        self.source.close();
        UnsettledMessages::Lost
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        self.source.close();
        Box::pin(async {})
    }

    fn flow_control(&self) -> &dyn FlowControl {
        self
    }
}

impl FlowControl for EventReader {
    fn limit_memory(&self, bytes: u64, reserve: u64) {
        self.source.limit_memory(bytes + reserve);
    }

    /// Nobody waits for an acknowledgement, so no event has to be written early.
    fn window(&self) -> SourceWindow {
        SourceWindow {
            messages: u16::MAX.into(),
            is_declared: true,
            ..SourceWindow::default()
        }
    }
}

impl SessionReader for EventReader {
    fn stats(&self) -> SessionStats {
        SessionStats {
            connected: true,
            dropped_overflow: self.source.lost(),
            ..SessionStats::default()
        }
    }

    fn resubscribe(&self, wanted: DesiredSubscriptions) -> BoxFuture<'_, ()> {
        self.source.subscribe(&filters(&wanted));
        Box::pin(async {})
    }
}

fn filters(wanted: &DesiredSubscriptions) -> Vec<TopicFilter> {
    wanted
        .subscriptions
        .iter()
        .map(|it| it.filter.clone())
        .collect()
}
