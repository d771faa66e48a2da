//! Drains the session of a member of a `$share` group that stays away. For the design see
//! `docs/dev/design-replicas.md#members-that-come-and-go`.
//!
//! The absent member may still run, and may only have lost its database. A broker has no fence, so
//! each step is harmless in that case too:
//!
//! - The substitute unsubscribes only while this replica is subscribed, so the group always has a member.
//! - It never deletes the session, so no message that the broker keeps there is lost.
//! - It connects only once. If the member disconnects it, the member subscribes again and goes on.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Clock, Name, SourceState};
use bridge_runtime::{Runtime, SubstituteIntake};
use bridge_transport_kit::{DesiredSubscriptions, Roles, SessionReader, SessionState, SessionUse};
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::Sessions;
use super::client_ids::{AbsentMember, ClientIdRecorder};
use super::drain::{POLL_INTERVAL, until_quiet};
use crate::config::Config;

/// How often the absent members are looked for.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How often a substitute tells the other members that it is still at work.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(5);
/// How long a substitute may take to connect.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);

/// Drains the absent members of the group of one session, under one configuration.
pub(crate) struct Substitute {
    config: Arc<Config>,
    session: Name,
    /// The readers with which this replica is a member itself: that of `session`, and those to which
    /// its routes have moved.
    own: Vec<Arc<dyn SessionReader>>,
    intake: SubstituteIntake,
    client_ids: Arc<ClientIdRecorder>,
    clock: Arc<dyn Clock>,
}

/// Why an attempt has ended before the session was drained.
#[derive(Debug, thiserror::Error)]
enum DrainError {
    #[error(
        "this replica cannot connect with its own client id and that of the absent member at the same time: {reason}"
    )]
    NotConnected { reason: String },
    #[error(
        "the connection has ended: the member may have returned, or the broker uses the login as the client id"
    )]
    Disconnected,
    #[error("the member has returned, or another member drains its session")]
    Superseded,
}

impl Substitute {
    /// `None` unless `session` is a persistent member of a group with a shared queue.
    pub(crate) fn new(
        config: &Arc<Config>,
        session: &Name,
        sessions: &Sessions,
        runtime: &Runtime,
        client_ids: &Arc<ClientIdRecorder>,
    ) -> Option<Self> {
        let routes = config.routes.iter();
        let routes =
            routes.filter(|it| it.is_shared() && (it.subscribes_at(session) || it.drains(session)));
        let is_member = config.shared_queue().is_some()
            && sessions.readers.get(session)?.redelivers()
            && !(config.is_exclusive(session) || config.is_leaving)
            && routes.clone().next().is_some();
        let sources: BTreeSet<_> = routes
            .filter(|it| !it.retired)
            .map(|it| &it.source)
            .collect();
        let own = sources
            .into_iter()
            .map(|name| sessions.readers.get(name).cloned());
        is_member.then_some(Self {
            config: config.clone(),
            session: session.clone(),
            own: own.collect::<Option<_>>()?,
            intake: runtime.substitute_intake(session)?,
            client_ids: client_ids.clone(),
            clock: runtime.handle().clock.clone(),
        })
    }

    /// Runs until `stop` is cancelled, and the running attempts have ended in order. Sessions are drained
    /// side by side, because each one collects messages until its subscriptions end.
    pub(crate) async fn run(self, stop: CancellationToken) {
        let (mut attempts, mut in_progress) = (FuturesUnordered::new(), BTreeSet::new());
        let mut checks = interval(CHECK_INTERVAL);
        checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                biased;
                () = stop.cancelled() => break,
                Some(client_id) = attempts.next() => drop(in_progress.remove::<String>(&client_id)),
                _ = checks.tick() => {
                    for member in self.client_ids.absent_members(&self.config, &self.session) {
                        let (client_id, stop, this) = (member.client_id().to_owned(), &stop, &self);
                        if self.is_subscribed() && in_progress.insert(client_id.clone()) {
                            attempts.push(async move {
                                this.attempt(member, stop).await;
                                client_id
                            });
                        }
                    }
                }
            }
        }
        attempts.count().await;
    }

    fn is_subscribed(&self) -> bool {
        self.own
            .iter()
            .all(|it| it.state() == SourceState::Subscribed)
    }

    async fn attempt(&self, mut member: AbsentMember, stop: &CancellationToken) -> Option<()> {
        let (session, client_id) = (&self.session, member.client_id().to_owned());
        let settings = self.config.sessions.get(session)?.substitute(&client_id)?;
        // The recorder reports a store that fails.
        let claim = self.client_ids.claim(&mut member);
        let Some(Ok(true)) = stop.run_until_cancelled(claim).await else {
            return None;
        };
        let is_first_drain = !member.is_drained();
        let what = if is_first_drain {
            "a member of the group stays away: this replica connects with its client id, ends its \
             subscriptions, and receives the messages that the broker has kept for it"
        } else {
            "checking again that the broker keeps nothing for an absent member"
        };
        info!(event = "member_drain_started", %session, client_id, "{what}");
        let usage = SessionUse {
            exchanges: None,
            sends_qos_2: false,
            roles: Roles::SOURCE,
            wanted: DesiredSubscriptions {
                keeps_others: true,
                retired: member.filters(),
                ..DesiredSubscriptions::default()
            },
        };
        let reader =
            settings.start_reader(&usage, self.clock.clone(), None, SessionState::default())?;
        let result = tokio::select! {
            biased;
            () = stop.cancelled() => None,
            () = self.intake.run(reader.clone()) => Some(Err(DrainError::Disconnected)),
            () = self.keep_claiming(&mut member) => Some(Err(DrainError::Superseded)),
            result = self.drain(&*reader, usage.wanted) => Some(result),
        };
        if result.is_none() {
            // Without their acknowledgements, the next substitute would get these messages again.
            self.intake.settled().await;
        }
        reader.close().await;
        let result = result?;
        self.log_end(&client_id, &*reader, &result, is_first_drain);
        let end = self.client_ids.record_result(&mut member, result.is_ok());
        stop.run_until_cancelled(end).await
    }

    /// Returns when another replica has changed the entry of `member`. While the store fails, the
    /// drain goes on: another substitute would disconnect this one.
    async fn keep_claiming(&self, member: &mut AbsentMember) {
        loop {
            sleep(HEARTBEAT_INTERVAL).await;
            if self.client_ids.claim(member).await == Ok(false) {
                return;
            }
        }
    }

    /// Whether this replica stays subscribed while `reader` is connected. A broker that uses the login
    /// as the client id takes both for one session, and an UNSUBSCRIBE would end this replica's subscriptions.
    ///
    /// `reader` gets no ping, because the answer could wait behind a backlog that has no room.
    async fn is_connected_beside(&self, reader: &dyn SessionReader) -> bool {
        let connects = || self.own.iter().map(|it| it.stats().connects).sum::<u64>();
        let before = connects();
        if !reader.stats().connected {
            return false;
        }
        for own in &self.own {
            own.connection().round_trip().await;
        }
        // A session needs a moment to count a connection as lost.
        sleep(POLL_INTERVAL).await;
        self.is_subscribed() && connects() == before
    }

    async fn drain(
        &self,
        reader: &dyn SessionReader,
        wanted: DesiredSubscriptions,
    ) -> Result<(), DrainError> {
        let connected = async {
            while !self.is_connected_beside(reader).await {
                sleep(POLL_INTERVAL).await;
            }
        };
        timeout(CONNECT_TIMEOUT, connected).await.map_err(|_| {
            let outage = reader.connection().outage();
            let outage = outage.or_else(|| self.own.iter().find_map(|it| it.connection().outage()));
            let reason = outage.map_or_else(|| "timeout".to_owned(), |it| it.reason);
            DrainError::NotConnected { reason }
        })?;
        drop(reader.resubscribe(DesiredSubscriptions {
            keeps_others: false,
            ..wanted
        }));
        until_quiet(reader).await;
        Ok(())
    }

    /// A repeated drain of a session is logged only if it has found something.
    fn log_end(
        &self,
        client_id: &str,
        reader: &dyn SessionReader,
        result: &Result<(), DrainError>,
        is_first_drain: bool,
    ) {
        let (session, stats) = (&self.session, reader.stats());
        let messages = stats.received;
        match result {
            Err(error) => warn!(
                event = "member_drain_stopped",
                %session,
                client_id,
                messages,
                %error,
                "the drain of an absent member's session has stopped; the broker keeps the remaining \
                 messages; the drain is retried while that member stays away"
            ),
            Ok(()) if is_first_drain && stats.sessions_lost > 0 => warn!(
                event = "member_session_lost",
                %session,
                client_id,
                "the broker has no session for the absent member; the messages for that member are lost, \
                 unless another configured broker has them"
            ),
            Ok(()) if is_first_drain || messages > 0 => info!(
                event = "member_drained",
                %session,
                client_id,
                messages,
                "the broker keeps no subscription and no message for the absent member any more"
            ),
            Ok(()) => {}
        }
    }
}
