//! Drains a source for the routes that are retired, or have moved to another session. For the
//! design see `docs/dev/design-changes.md#retiring-and-moving`.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Name, Permit, SourceState};
use bridge_runtime::{DrainStage, Retirements, RouteSpec};
use bridge_transport_kit::{DesiredSubscriptions, SessionReader};
use tokio::time::sleep;
use tracing::info;

use crate::cluster::lease::{term, term_changed};
use crate::config::Config;
use crate::sessions::client_ids::ClientIdRecorder;
use crate::sessions::{Sessions, roles, wanted};

/// How often the new sessions are asked whether they have subscribed.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// A drained session disconnects when it has received nothing for this long. MQTT has no mark for the
/// end of a backlog, and some brokers send theirs slowly (I36).
const QUIET_TIME: Duration = Duration::from_secs(10);

/// The drain of one session, under one configuration.
pub(crate) struct SourceDrain {
    session: Name,
    reader: Arc<dyn SessionReader>,
    permit: Option<Arc<dyn Permit>>,
    wanted: DesiredSubscriptions,
    /// Whether a binding sends with this session.
    publishes: bool,
    /// Whether the replica leaves its group.
    is_leaving: bool,
    /// The routes that have moved away, each with its new session.
    moved: Vec<(RouteSpec, Arc<dyn SessionReader>)>,
}

impl SourceDrain {
    /// `None` if no route takes only the backlog of `session`.
    pub(crate) fn new(config: &Config, sessions: &Sessions, session: &Name) -> Option<Self> {
        let routes = config.routes.iter().filter(|route| route.drains(session));
        routes.clone().next()?;
        let moved = routes.filter(|route| !route.retired);
        let moved = moved.filter_map(|route| {
            Some((route.clone(), sessions.readers.get(&route.source)?.clone()))
        });
        Some(Self {
            session: session.clone(),
            reader: sessions.readers.get(session)?.clone(),
            permit: sessions.permit(config, session),
            wanted: wanted(config, session),
            publishes: roles(config, session).destination,
            is_leaving: config.is_leaving,
            moved: moved.collect(),
        })
    }

    /// Drains the session, and removes it from `client_ids` if its broker then has no subscription
    /// for it. Begins again in each term of the lease, because another replica may have subscribed.
    /// Never returns.
    pub(crate) async fn run(self, progress: Retirements, client_ids: Arc<ClientIdRecorder>) {
        loop {
            let permit = self.permit.as_ref();
            tokio::select! {
                biased;
                () = term_changed(permit, term(permit)) => {}
                () = self.drain(&progress, &client_ids) => {}
            }
        }
    }

    async fn drain(&self, progress: &Retirements, client_ids: &ClientIdRecorder) {
        progress.set_stage(&self.session, DrainStage::Subscribed);
        drop(self.reader.resubscribe(self.wanted.clone()));
        for (route, new) in &self.moved {
            while !(has_subscribed(route, &**new)
                && are_both_connected(&*self.reader, &**new).await)
            {
                sleep(POLL_INTERVAL).await;
            }
        }
        progress.set_stage(&self.session, DrainStage::Draining);
        drop(self.reader.resubscribe(DesiredSubscriptions {
            keeps_others: false,
            ..self.wanted.clone()
        }));
        self.reader.backlog_settled().await;
        let is_empty = self.wanted.subscriptions.is_empty();
        let forgotten = is_empty.then(|| client_ids.forget(&self.session));
        progress.set_stage(&self.session, DrainStage::Fetching);
        progress.fetch_moved_values(&self.session).await;
        if let Some(forgotten) = forgotten {
            progress.set_stage(&self.session, DrainStage::Recording);
            forgotten.await;
        }
        if self.is_leaving {
            self.delete_session(progress).await;
        }
        progress.set_stage(&self.session, DrainStage::Drained);
        info!(
            event = "source_drained",
            session = %self.session,
            "the broker has no more messages for the routes that are retired or have moved"
        );
        if is_empty && !self.publishes {
            if !self.is_leaving {
                until_quiet(&*self.reader).await;
            }
            progress.set_stage(&self.session, DrainStage::Closed);
            drop(self.reader.resubscribe(DesiredSubscriptions {
                keeps_others: false,
                disconnects: true,
                ..self.wanted.clone()
            }));
        }
        std::future::pending::<()>().await;
    }

    /// Deletes the session at the broker. The reader reconnects for this, and a reconnect repeats the
    /// messages that are in flight. So the bindings that send with this session deliver their queues first.
    async fn delete_session(&self, progress: &Retirements) {
        progress.set_stage(&self.session, DrainStage::Deleting);
        until_quiet(&*self.reader).await;
        progress.until_delivered(&self.session).await;
        self.reader.delete_session().await;
        info!(
            event = "session_deleted",
            session = %self.session,
            "the broker keeps nothing for this replica any more"
        );
    }
}

/// Waits until all messages have settled, and one connection has then brought none for [`QUIET_TIME`].
pub(super) async fn until_quiet(reader: &dyn SessionReader) {
    let activity = || {
        let stats = reader.stats();
        (stats.connected, stats.connects, stats.received)
    };
    loop {
        reader.backlog_settled().await;
        let before = activity();
        sleep(QUIET_TIME).await;
        reader.backlog_settled().await;
        if activity() == before {
            return;
        }
    }
}

/// Whether two sessions are connected at the same time. A broker that uses the login as the client
/// id takes them for one session.
/// There, an UNSUBSCRIBE of the old one would end the new one's subscription.
async fn are_both_connected(old: &dyn SessionReader, new: &dyn SessionReader) -> bool {
    let connections = || {
        [old, new].map(|reader| {
            let stats = reader.stats();
            stats.connected.then_some(stats.connects)
        })
    };
    let before = connections();
    if before.contains(&None) {
        return false;
    }
    // The broker may have closed one of the connections a moment ago.
    for reader in [old, new, old] {
        reader.connection().round_trip().await;
    }
    // A session needs a moment to count a connection as lost.
    sleep(POLL_INTERVAL).await;
    connections() == before
}

/// Whether the broker has granted the subscriptions of `route`, even if it refuses others.
fn has_subscribed(route: &RouteSpec, reader: &dyn SessionReader) -> bool {
    let refused = reader.connection().refused();
    reader.is_answered()
        && (reader.state() == SourceState::Subscribed || !refused.is_empty())
        && !refused.iter().any(|(filter, _)| route.overlaps(filter))
}
