//! An MQTT session as the service sees it: a [`Session`] like that of every other transport.

use std::sync::Arc;

use bridge_core::{BoxFuture, Clock, Outgoing, Permit, Source as _, SourceState};
use bridge_net::credentials::CredentialStore;
use bridge_transport_kit::{
    DesiredSubscriptions, ProbeOptions, ProbeReport, Roles, Session, SessionInfo, SessionReader,
    SessionState, SessionStats, SessionUse, SessionWriter, Side,
};
use futures_util::future::join_all;

use crate::check::probe;
use crate::publish::pool::WriterPool;
use crate::settings::broker_key;
use crate::{MqttReader, MqttWriter, ReaderTuning, SessionConfig, SessionKind, WriterIdentity};

impl SessionConfig {
    /// The client id of the connection that publishes, if the session has two connections.
    pub(crate) fn second_client_id(&self, roles: Roles) -> Option<&String> {
        let second = self.publisher_client_id.as_ref();
        second.filter(|_| roles.source && roles.destination)
    }
}

/// If a session has two connections, only the writing one publishes the status.
fn reader_config(config: &SessionConfig, roles: Roles) -> SessionConfig {
    let is_alone = config.second_client_id(roles).is_none();
    SessionConfig {
        status: config.status.clone().filter(|_| is_alone),
        ..config.clone()
    }
}

impl Session for SessionConfig {
    fn info(&self, roles: Roles) -> SessionInfo {
        let writer_id = self.second_client_id(roles).unwrap_or(&self.client_id);
        SessionInfo {
            transport: "MQTT",
            urls: self.brokers.iter().map(ToString::to_string).collect(),
            servers: self.brokers.iter().map(broker_key).collect(),
            session_expiry: match self.kind {
                SessionKind::Ephemeral => None,
                SessionKind::Persistent { expiry } => Some(expiry),
            },
            protocol: Some(self.protocol.to_string()),
            mode: Some(match self.kind {
                SessionKind::Ephemeral => "ephemeral",
                SessionKind::Persistent { .. } => "persistent",
            }),
            reader_id: roles.source.then(|| self.client_id.clone()),
            writer_id: roles.destination.then(|| writer_id.clone()),
            group: None,
            keeps_messages: false,
            is_at_most_once: false,
            has_qos: true,
            is_local: self.brokers.first.is_local(),
            exactly_once_obstacle: if self.kind == SessionKind::Ephemeral {
                Some("is ephemeral")
            } else if self.connections > 1 {
                Some("has several `connections`")
            } else if !self.brokers.rest.is_empty() {
                Some("has several brokers in `url`")
            } else {
                (self.limits.highest_qos() < bridge_core::QoS::ExactlyOnce)
                    .then_some("is declared to have no QoS 2")
            },
            limits: self.limit_fields(),
        }
    }

    fn credentials(&self) -> Option<&CredentialStore> {
        Some(&self.credentials)
    }

    fn keeps(&self, side: Side, usage: &SessionUse, new: (&dyn Session, &SessionUse)) -> bool {
        let (roles, new_roles) = (usage.roles, new.1.roles);
        new.0.downcast_ref::<Self>().is_some_and(|new| match side {
            Side::Reader => reader_config(self, roles) == reader_config(new, new_roles),
            Side::Writer => self == new && roles.source == new_roles.source,
        })
    }

    fn start_reader(
        &self,
        usage: &SessionUse,
        clock: Arc<dyn Clock>,
        permit: Option<Arc<dyn Permit>>,
        state: SessionState,
    ) -> Option<Arc<dyn SessionReader>> {
        let (mut config, wanted) = (reader_config(self, usage.roles), usage.wanted.clone());
        config.exchanges.clone_from(&usage.exchanges);
        config.sends_qos_2 = usage.sends_qos_2;
        let tuning = ReaderTuning::default();
        let reader = MqttReader::start_with_state(config, wanted, clock, tuning, permit, state);
        Some(Arc::new(reader))
    }

    fn substitute(&self, client_id: &str) -> Option<Arc<dyn Session>> {
        self.kind.expiry_seconds()?;
        Some(Arc::new(Self {
            client_id: client_id.to_owned(),
            is_substitute: true,
            // These belong to this replica's own session.
            status: None,
            values_file: None,
            drop_counter: None,
            ..self.clone()
        }))
    }

    fn has_same_recipient(&self, new: &dyn Session) -> bool {
        new.downcast_ref::<Self>().is_some_and(|new| {
            self.brokers == new.brokers
                && self.client_id == new.client_id
                && self.login.username == new.login.username
        })
    }

    fn start_writer(
        &self,
        usage: &SessionUse,
        clock: Arc<dyn Clock>,
        permit: Option<Arc<dyn Permit>>,
    ) -> Option<Arc<dyn SessionWriter>> {
        self.start_writer_with_state(usage, clock, permit, SessionState::default())
    }

    fn start_writer_with_state(
        &self,
        usage: &SessionUse,
        clock: Arc<dyn Clock>,
        permit: Option<Arc<dyn Permit>>,
        state: SessionState,
    ) -> Option<Arc<dyn SessionWriter>> {
        if self.connections > 1 {
            return Some(Arc::new(WriterPool::start(
                self,
                &clock,
                permit.as_ref(),
                &state,
            )));
        }
        let mut config = self.clone();
        config.exchanges.clone_from(&usage.exchanges);
        config.sends_qos_2 = usage.sends_qos_2;
        let identity = if usage.roles.source {
            WriterIdentity::PublisherClientId
        } else {
            WriterIdentity::ClientId
        };
        let writer = MqttWriter::start_with_state(config, identity, clock, permit, state);
        Some(Arc::new(writer))
    }

    fn probe<'a>(
        &'a self,
        usage: &'a SessionUse,
        tests: &'a [Outgoing],
        options: ProbeOptions,
    ) -> BoxFuture<'a, Vec<ProbeReport>> {
        let brokers = self.brokers.iter();
        Box::pin(join_all(
            brokers.map(|broker| probe(self, broker, usage, tests, options)),
        ))
    }
}

impl SessionReader for MqttReader {
    fn stats(&self) -> SessionStats {
        Self::stats(self)
    }

    fn writer(&self, permit: Option<Arc<dyn Permit>>) -> Option<Arc<dyn SessionWriter>> {
        Some(Arc::new(Self::writer(self, permit)))
    }

    fn resubscribe(&self, wanted: DesiredSubscriptions) -> BoxFuture<'_, ()> {
        self.set_subscriptions(wanted);
        Box::pin(async {
            if self.state() != SourceState::Down {
                self.answered().await;
            }
        })
    }

    fn is_answered(&self) -> bool {
        Self::is_answered(self)
    }

    fn backlog_settled(&self) -> BoxFuture<'_, ()> {
        Box::pin(Self::backlog_settled(self))
    }

    fn delete_session(&self) -> BoxFuture<'_, ()> {
        Box::pin(Self::delete_session(self))
    }
}

impl SessionWriter for MqttWriter {
    fn stats(&self) -> SessionStats {
        Self::stats(self)
    }
}
