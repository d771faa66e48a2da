//! One side of a session, reading or writing: its settings, and its connection.

use std::sync::Arc;

use bridge_config::OtherSession;
use bridge_core::{Clock, Permit, Sink, Source, TopicFilter};
use bridge_transport::{Reader, SessionConfig, SessionStats, Wanted, Writer, WriterIdentity};
use bridge_transport_kit::{BatchSink, ConnectionCounts, ReceiverSource};

/// How one side of a session connects. A reload keeps the connection if this is unchanged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Side {
    Mqtt {
        session: Box<SessionConfig>,
        identity: WriterIdentity,
        exclusive: bool,
    },
    /// The reading side also has its filters, because only a new connection can change them.
    Other(OtherSession, Vec<TopicFilter>),
}

/// The connection that reads.
#[derive(Debug, Clone)]
pub(crate) enum AnyReader {
    Mqtt(Arc<Reader>),
    Other(Arc<ReceiverSource>),
}

/// The connection that writes.
#[derive(Debug, Clone)]
pub(crate) enum AnyWriter {
    Mqtt(Arc<Writer>),
    Other(Arc<BatchSink>),
}

impl Side {
    /// The MQTT client id.
    pub(super) fn client_id(&self) -> Option<&str> {
        let Self::Mqtt {
            session, identity, ..
        } = self
        else {
            return None;
        };
        Some(match identity {
            WriterIdentity::ClientId => &session.client_id,
            WriterIdentity::PublisherClientId => &session.publisher_client_id,
        })
    }

    /// `None` if the transport is only a destination, which the check of the configuration refuses.
    pub(super) fn start_reader(
        self,
        wanted: Wanted,
        clock: Arc<dyn Clock>,
        permit: Option<Arc<dyn Permit>>,
    ) -> Option<AnyReader> {
        Some(match self {
            Self::Mqtt { session, .. } => AnyReader::Mqtt(Arc::new(match permit {
                Some(permit) => Reader::start_with_permit(*session, wanted, clock, permit),
                None => Reader::start(*session, wanted, clock),
            })),
            Self::Other(session, filters) => AnyReader::Other(Arc::new(ReceiverSource::start(
                session.transport,
                session.settings,
                filters,
                clock,
            )?)),
        })
    }

    pub(super) fn start_writer(
        self,
        clock: Arc<dyn Clock>,
        permit: Option<Arc<dyn Permit>>,
    ) -> AnyWriter {
        match self {
            Self::Mqtt {
                session, identity, ..
            } => AnyWriter::Mqtt(Arc::new(match permit {
                Some(permit) => Writer::start_with_permit(*session, identity, clock, permit),
                None => Writer::start(*session, identity, clock),
            })),
            Self::Other(session, _) => AnyWriter::Other(Arc::new(BatchSink::start(
                session.transport,
                session.settings,
                clock,
                permit,
            ))),
        }
    }
}

impl AnyReader {
    pub(super) fn source(&self) -> Arc<dyn Source> {
        match self {
            Self::Mqtt(reader) => reader.clone(),
            Self::Other(source) => source.clone(),
        }
    }

    pub(crate) fn stats(&self) -> SessionStats {
        match self {
            Self::Mqtt(reader) => reader.stats(),
            Self::Other(source) => SessionStats {
                refused_subscriptions: source.refused().len() as u64,
                ..stats(source.counts())
            },
        }
    }
}

impl AnyWriter {
    pub(super) fn sink(&self) -> Arc<dyn Sink> {
        match self {
            Self::Mqtt(writer) => writer.clone(),
            Self::Other(sink) => sink.clone(),
        }
    }

    pub(super) fn has_client_id(&self, id: &str) -> bool {
        matches!(self, Self::Mqtt(writer) if writer.client_id() == id)
    }

    /// Whether the runtime still has the connection.
    pub(super) fn is_in_use(&self) -> bool {
        match self {
            Self::Mqtt(writer) => Arc::strong_count(writer) > 1,
            Self::Other(sink) => Arc::strong_count(sink) > 1,
        }
    }

    pub(crate) fn stats(&self) -> SessionStats {
        match self {
            Self::Mqtt(writer) => writer.stats(),
            Self::Other(sink) => stats(sink.counts()),
        }
    }
}

/// All transports have the same metrics, so one alert rule covers them.
fn stats(counts: ConnectionCounts) -> SessionStats {
    let ConnectionCounts {
        connected,
        connects,
        connect_failures,
        connection_losses,
    } = counts;
    SessionStats {
        connected,
        connects,
        connect_failures,
        connection_losses,
        ..SessionStats::default()
    }
}
