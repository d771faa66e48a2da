//! Manages the state that a session keeps over all connections: connection numbers, delays,
//! counters, and one log line for each change of state.

mod outage;

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{Clock, Outage};
use bridge_mqtt::ConnAck;
use tracing::{debug, error, info, warn};

use super::reconnect::{LostConnection, ReconnectPolicy};
use crate::connection::close_cause::{CloseCause, CloseFacts, STABLE_AFTER};
use crate::connection::status::StatusPublisher;
use crate::connection::{ConnAckInfo, DisconnectReason};
use crate::role::ConnectionRole;
use crate::stats::Counters;
use crate::{Endpoint, PORTABLE_CLIENT_ID, SessionConfig};

/// The history of one session's connections.
#[derive(Debug)]
pub(crate) struct SessionLifecycle {
    config: Arc<SessionConfig>,
    client_id: String,
    role: ConnectionRole,
    clock: Arc<dyn Clock>,
    counters: Arc<Counters>,
    reconnect: ReconnectPolicy,
    /// When the latest connection began.
    connected_at: Duration,
    /// Whether the session has a shared subscription.
    shares: Arc<AtomicBool>,
    /// Whether the session only connects while it has the lease.
    exclusive: bool,
    epoch: u64,
    /// How many connections in a row ended early because the broker refused something.
    refusals: u32,
    logged: LoggedReasons,
    /// The values of the broker that were logged last.
    overrides: BrokerOverrides,
    status: Option<StatusPublisher>,
}

/// How many different reasons for failed attempts are logged for each broker. Some reasons never
/// repeat, for example if the broker adds the time of day to its text.
const MAX_LOGGED_REASONS: usize = 8;
/// How many closes in a row, by which a broker refuses something, are logged.
const MAX_LOGGED_REFUSALS: u32 = 3;

/// The reasons for failed attempts that were logged since the last connection. Each reason is
/// logged once, even if reasons alternate, as they do if a host name has several addresses.
#[derive(Debug, Default)]
struct LoggedReasons(HashMap<String, BTreeSet<String>>);

impl LoggedReasons {
    /// Whether this reason has to be logged. Then it is recorded as logged.
    fn is_new(&mut self, broker: &Endpoint, reason: &str) -> bool {
        let Self(brokers) = self;
        let reasons = brokers.entry(broker.to_string()).or_default();
        reasons.len() < MAX_LOGGED_REASONS && reasons.insert(reason.to_owned())
    }
}

/// The values that a broker has set differently from the request.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
struct BrokerOverrides {
    keep_alive: Option<u16>,
    session_expiry: Option<u32>,
    client_id: Option<String>,
}

impl SessionLifecycle {
    pub(crate) fn new(
        config: Arc<SessionConfig>,
        client_id: String,
        role: ConnectionRole,
        clock: Arc<dyn Clock>,
        counters: Arc<Counters>,
    ) -> Self {
        counters.connected_as(&client_id);
        counters.change_outage(|outage| {
            *outage = Some(Outage {
                since: clock.wall(),
                address: config.brokers.to_string(),
                reason: "connecting for the first time".to_owned(),
                next_attempt: None,
            });
        });
        let status = StatusPublisher::new(&config);
        Self {
            reconnect: ReconnectPolicy::new(config.backoff).subscribing(role.subscribes()),
            connected_at: Duration::ZERO,
            shares: Arc::default(),
            exclusive: false,
            config,
            client_id,
            role,
            clock,
            counters,
            epoch: 0,
            refusals: 0,
            logged: LoggedReasons::default(),
            overrides: BrokerOverrides::default(),
            status,
        }
    }

    /// Sets the flag that says whether the session has a shared subscription.
    pub(crate) fn sharing(mut self, shares: Arc<AtomicBool>) -> Self {
        self.shares = shares;
        self
    }

    /// Sets whether the session is exclusive.
    pub(crate) const fn exclusive(mut self, exclusive: bool) -> Self {
        self.exclusive = exclusive;
        self
    }

    /// The status messages of the session, if any.
    pub(crate) const fn status(&self) -> Option<&StatusPublisher> {
        self.status.as_ref()
    }

    pub(crate) const fn config(&self) -> &Arc<SessionConfig> {
        &self.config
    }

    pub(crate) const fn role(&self) -> &ConnectionRole {
        &self.role
    }

    /// How long the latest connection has been open.
    pub(crate) fn uptime(&self) -> Duration {
        let now = self.clock.monotonic();
        now.saturating_sub(self.connected_at)
    }

    pub(crate) fn client_id(&self) -> &str {
        &self.client_id
    }

    /// The number of the latest connection.
    pub(crate) const fn epoch(&self) -> u64 {
        self.epoch
    }

    /// Records and logs a new connection.
    pub(crate) fn connected(&mut self, broker: &Endpoint, connack_info: &ConnAckInfo) {
        let (connack, limits) = (&connack_info.connack, &connack_info.limits);
        self.counters.change_outage(|outage| *outage = None);
        self.epoch += 1;
        self.connected_at = self.clock.monotonic();
        if let Some(status) = &mut self.status {
            status.connected(&self.config, self.connected_at);
        }
        self.logged = LoggedReasons::default();
        if self.refusals >= MAX_LOGGED_REFUSALS {
            debug!(
                event = "session_connected",
                session = %self.config.name,
                role = self.role.name(),
                epoch = self.epoch,
                "connected to the broker"
            );
        } else {
            info!(
                event = "session_connected",
                session = %self.config.name,
                role = self.role.name(),
                client_id = self.client_id,
                %broker,
                epoch = self.epoch,
                resumed = connack.session_present,
                window = self.role.publishes().then_some(limits.window),
                keep_alive_s = connack.keep_alive,
                reason_string = connack.reason_string,
                "connected to the broker"
            );
        }
        self.log_overrides(broker, connack);
    }

    /// Logs the values that the broker has set differently from the request, once for each change.
    fn log_overrides(&mut self, broker: &Endpoint, connack: &ConnAck) {
        let ours = self.config.keep_alive.as_secs();
        let overrides = BrokerOverrides {
            keep_alive: connack.keep_alive.filter(|other| u64::from(*other) != ours),
            session_expiry: connack.session_expiry,
            // Some brokers assign another client id each time, even to clients that have one. Only
            // log the first.
            client_id: (self.overrides.client_id.clone()).or_else(|| connack.client_id.clone()),
        };
        if self.overrides == overrides {
            return;
        }
        if let Some(client_id) = &overrides.client_id
            && self.client_id.is_empty()
        {
            // Request this client id from now on, so that the broker does not assign another one
            // each time.
            self.client_id.clone_from(client_id);
            self.counters.connected_as(client_id);
        }
        self.overrides = overrides;
        info!(
            event = "session_terms",
            session = %self.config.name,
            role = self.role.name(),
            %broker,
            keep_alive_s = self.overrides.keep_alive,
            session_expiry_s = self.overrides.session_expiry,
            assigned_client_id = self.overrides.client_id,
            "the broker has set its own values: the session uses the keep-alive and the session \
             expiry, and also the client id if none is configured"
        );
    }

    /// Records and logs a failed attempt. Returns the delay before the next one. `all` says whether
    /// every broker was tried.
    pub(crate) fn failed(
        &mut self,
        broker: &Endpoint,
        disconnect_reason: &DisconnectReason,
        all: bool,
    ) -> Duration {
        self.counters.connect_failures.add(1);
        if let (Some(status), DisconnectReason::Refused((code, _))) =
            (&mut self.status, disconnect_reason)
            && status.refused(*code)
        {
            warn!(
                event = "will_adapted",
                session = %self.config.name,
                %broker,
                reason = %code,
                "the broker does not accept this last will: from now on, the session's status is \
                 sent without the retain flag, or with QoS 0"
            );
        }
        let mut delay = if disconnect_reason.is_unreachable() {
            self.reconnect.unreachable(all, rand::random())
        } else {
            self.reconnect.failed(all, rand::random())
        };
        if broker.tls.is_some() && disconnect_reason.has_reached_server() {
            delay = delay.max(self.reconnect.spent_handshake(self.clock.monotonic()));
        }
        let reason = disconnect_reason.to_string();
        self.record_outage(broker, &reason, delay);
        if self.logged.is_new(broker, &reason) {
            self.log_redirect(broker, disconnect_reason);
            warn!(
                event = "session_connect_failed",
                session = %self.config.name,
                role = self.role.name(),
                client_id = self.client_id,
                %broker,
                reason,
                "cannot connect to the broker; retrying, and logging each new reason once"
            );
        }
        delay
    }

    /// Records and logs the end of a connection. Returns the delay before the next attempt.
    pub(crate) fn ended(
        &mut self,
        broker: &Endpoint,
        disconnect_reason: &DisconnectReason,
        cause: CloseCause,
        facts: &CloseFacts,
    ) -> Duration {
        let delay = self.lost(broker, disconnect_reason, cause, facts);
        self.record_outage(broker, &disconnect_reason.to_string(), delay);
        delay
    }

    fn lost(
        &mut self,
        broker: &Endpoint,
        disconnect_reason: &DisconnectReason,
        cause: CloseCause,
        facts: &CloseFacts,
    ) -> Duration {
        let uptime = self.uptime();
        if matches!(
            disconnect_reason,
            DisconnectReason::Closed | DisconnectReason::SteppedDown
        ) {
            self.reconnect.closed(uptime);
            if matches!(disconnect_reason, DisconnectReason::Closed) {
                info!(
                    event = "session_closed",
                    session = %self.config.name,
                    role = self.role.name(),
                    epoch = self.epoch,
                    "closed the connection to the broker"
                );
            } else {
                warn!(
                    event = "session_stepped_down",
                    session = %self.config.name,
                    role = self.role.name(),
                    client_id = self.client_id,
                    %broker,
                    epoch = self.epoch,
                    "the lease has ended: closed the connection to the broker, and waiting for the \
                     lease"
                );
            }
            return Duration::ZERO;
        }
        self.counters.connection_losses.add(1);
        self.log_redirect(broker, disconnect_reason);
        if let Some(status) = &mut self.status {
            let refused = facts.birth_in_flight && disconnect_reason.may_be_refusal();
            status.connection_ended(&self.config, refused, self.clock.monotonic());
        }
        let lost = LostConnection {
            cause,
            uptime,
            made_progress: facts.made_progress,
        };
        let refused = cause.is_refusal() && uptime < STABLE_AFTER;
        self.refusals = if refused {
            self.refusals.saturating_add(1)
        } else {
            0
        };
        let refusals = self.refusals;
        let now = self.clock.monotonic();
        let delay = self.reconnect.lost(lost, now, rand::random());
        match cause {
            CloseCause::Takeover => {
                self.counters.takeovers.add(1);
                self.log_takeover(broker, self.reconnect.takeovers_in_a_row(), delay);
            }
            CloseCause::SuspectedCollision => {
                self.counters.suspected_collisions.add(1);
                self.log_suspected_takeover(broker, disconnect_reason, delay);
            }
            _ if refusals > MAX_LOGGED_REFUSALS => debug!(
                event = "session_connection_lost",
                session = %self.config.name,
                role = self.role.name(),
                epoch = self.epoch,
                reason = disconnect_reason.to_string(),
                "lost the connection to the broker"
            ),
            _ if refusals == MAX_LOGGED_REFUSALS => warn!(
                event = "session_refuses_by_closing",
                session = %self.config.name,
                role = self.role.name(),
                client_id = self.client_id,
                %broker,
                epoch = self.epoch,
                reason = disconnect_reason.to_string(),
                "the connection ends after single requests, again and again. The bridge guesses that the \
                 broker denies this client some topics: check its access rules. A line that breaks can \
                 look the same. Further closes like this are only counted"
            ),
            _ => warn!(
                event = "session_connection_lost",
                session = %self.config.name,
                role = self.role.name(),
                client_id = self.client_id,
                %broker,
                epoch = self.epoch,
                reason = disconnect_reason.to_string(),
                "lost the connection to the broker"
            ),
        }
        delay
    }

    /// The first takeover in a row is only a warning: a new replica may have started before the old
    /// one had stopped. It is an error for a shared subscription, whose replicas are meant to run
    /// at the same time, and for an exclusive session, which only one replica at a time connects.
    fn log_takeover(&self, broker: &Endpoint, row: u32, delay: Duration) {
        let (session, role) = (&self.config.name, self.role.name());
        let (client_id, epoch) = (&self.client_id, self.epoch);
        let reconnect_in_ms = millis(delay);
        if row > 1 || self.shares.load(Ordering::Relaxed) || self.exclusive {
            error!(
                event = "session_taken_over",
                %session,
                role,
                client_id,
                %broker,
                epoch,
                in_a_row = row,
                reconnect_in_ms,
                "another client connected with this client id: {}",
                self.likely_cause()
            );
        } else {
            warn!(
                event = "session_taken_over",
                %session,
                role,
                client_id,
                %broker,
                epoch,
                in_a_row = row,
                reconnect_in_ms,
                "another client connected with this client id; once is harmless, if a new \
                 replica has started before the old one had stopped"
            );
        }
    }

    fn log_suspected_takeover(
        &self,
        broker: &Endpoint,
        disconnect_reason: &DisconnectReason,
        delay: Duration,
    ) {
        error!(
            event = "session_collision_suspected",
            session = %self.config.name,
            role = self.role.name(),
            client_id = self.client_id,
            %broker,
            epoch = self.epoch,
            reason = disconnect_reason.to_string(),
            reconnect_in_ms = millis(delay),
            "new connections end without a reason, again and again. The bridge can only guess why: \
             the line breaks, or another client uses this client id. The broker's log shows which. \
             If it is another client: {}",
            self.likely_cause()
        );
    }

    /// The most likely reason why another client has the same client id, and what to do.
    fn likely_cause(&self) -> &'static str {
        if self.exclusive {
            "the session is exclusive, so the other client does not ask for its lease: it is a \
             bridge with another `lease`, or another program; give it its own client_id"
        } else if self.shares.load(Ordering::Relaxed) {
            "two replicas run with the same client_id, but in a `$share` subscription each needs \
             its own; set `client_id_suffix: hostname`, `session_mode: persistent` and \
             `assert_stable_client_identity: true`. Messages that wait for the old \
             client id stay at the broker: see \"Scaling out and standing by\" in the book. Another \
             possible cause: this replica cannot reach the database of the shared queue, so another \
             replica considers it absent and connects with its client id"
        } else {
            "two replicas run with the same client_id, and disconnect each other; set \
             `session_mode: exclusive` with a `lease`, so that one waits for the other. A \
             destination can have `client_id_suffix: hostname` (or `nonce`) instead. A source \
             with a suffix can lose messages: see \"Scaling out and standing by\" in the book"
        }
    }

    /// MQTT 5 §4.11. The bridge does not follow the redirect: its credentials are only for the
    /// brokers in its configuration.
    fn log_redirect(&self, broker: &Endpoint, disconnect_reason: &DisconnectReason) {
        if let DisconnectReason::Redirected { to, .. } = disconnect_reason {
            error!(
                event = "session_redirected",
                session = %self.config.name,
                role = self.role.name(),
                %broker,
                server_reference = to,
                reason = disconnect_reason.to_string(),
                "the broker redirects the session to another server, but the bridge only connects \
                 to configured servers: set the session's url to the server that the broker names"
            );
        }
    }
}

fn millis(delay: Duration) -> u64 {
    u64::try_from(delay.as_millis()).unwrap_or(u64::MAX)
}

/// Logs the features that the protocol does not support for the `reader` or the `writer`.
pub(crate) fn log_protocol(config: &SessionConfig, client_id: &str, role: &'static str) {
    let unsupported = config.protocol.unsupported_features().iter();
    let unsupported: Vec<_> = unsupported
        .filter(|unsupported| match role {
            "writer" => unsupported.writing,
            _ => unsupported.reading,
        })
        .map(|unsupported| unsupported.name)
        .filter(|name| !(config.bridge_bit && matches!(*name, "retain_as_published" | "no_local")))
        .collect();
    if unsupported.is_empty() {
        return;
    }
    warn!(
        event = "protocol_without",
        session = %config.name,
        role,
        protocol = %config.protocol,
        without = unsupported.join(","),
        "the session's protocol does not support some features that the bridge uses; the \
         chapter \"MQTT 3.1.1\" of the book explains each one"
    );
    if client_id.len() > PORTABLE_CLIENT_ID {
        warn!(
            event = "client_id_long",
            session = %config.name,
            role,
            client_id,
            longest = PORTABLE_CLIENT_ID,
            "with this protocol, a broker need not accept a client id of this length"
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Address;

    #[test]
    fn reasons_that_alternate_or_never_repeat_are_logged_a_few_times_only() {
        let broker = |port| {
            let host = "h".to_owned();
            Endpoint::tcp(Address { host, port })
        };
        let mut logged = LoggedReasons::default();
        let alternating =
            (0..100).filter(|n| logged.is_new(&broker(1), ["refused", "silent"][n % 2]));
        assert_eq!(alternating.count(), 2);
        let ever_new = (0..100).filter(|n| logged.is_new(&broker(1), &n.to_string()));
        assert_eq!(ever_new.count(), MAX_LOGGED_REASONS - 2);
        assert!(logged.is_new(&broker(2), "refused"), "of another broker");
    }
}
