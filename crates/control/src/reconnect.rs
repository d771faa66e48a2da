//! Ends the wait of a session before its next attempt to connect.

use std::collections::BTreeSet;

use bridge_core::{LinkState, Name, ReconnectOutcome, SourceState};

use crate::{Control, ControlError};

impl Control {
    /// Lets each missing connection of a session begin its next attempt now. An open connection
    /// stays open, and an overloaded destination keeps the pause that it has asked for. An exclusive
    /// session still connects only while it holds its lease (I18).
    ///
    /// # Errors
    ///
    /// Returns [`ControlError::NoSuchSession`] if no route uses the session, or
    /// [`ControlError::Stopping`] if the bridge is stopping.
    pub fn reconnect(&self, session: &Name) -> Result<ReconnectOutcome, ControlError> {
        let topology = self.running()?.runtime.topology.current();
        let source = topology.source(session).map(|source| match source.state() {
            SourceState::Down => source.connection().reconnect_now(),
            SourceState::Connected | SourceState::Subscribed => ReconnectOutcome::Connected,
        });
        let sink = topology.sinks.get(session).map(|sink| match sink.link() {
            LinkState::Down => sink.reconnect_now(),
            LinkState::Overloaded | LinkState::Up { .. } => ReconnectOutcome::Connected,
        });
        source.max(sink).ok_or_else(|| self.unknown_session())
    }

    /// The error for a name that no session has. It lists the sessions, unless the bridge is stopping.
    pub fn unknown_session(&self) -> ControlError {
        let topology = match self.running() {
            Ok(shared) => shared.runtime.topology.current(),
            Err(stopping) => return stopping,
        };
        let sources = topology.routes.iter().map(|route| &route.source);
        let names: BTreeSet<&Name> = sources.chain(topology.sinks.keys()).collect();
        ControlError::NoSuchSession(names.into_iter().map(Name::to_string).collect())
    }
}
