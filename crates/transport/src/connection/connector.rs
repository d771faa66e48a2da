//! Chooses the next broker of a session, opens connections with the current keys, and says when to
//! reconnect because of new keys or the preferred broker.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::Clock;
use bridge_net::dial::{DialTimings, Resolver};
use bridge_net::keys::KeyRing;
use tokio::time::sleep;
use tracing::{debug, info, warn};

use super::close_cause::CloseCause;
use super::failover::Failover;
use crate::connection::DisconnectReason;
use crate::dial::gate::ConnectionPermit;
use crate::dial::keys::{KeyError, KeySources, Keys};
use crate::dial::{self, BrokerStream, DialOptions};
use crate::role::ConnectionRole;
use crate::stats::{ConnectedGuard, Counters};
use crate::{Endpoint, SessionConfig, Trust};

/// How often the key files are checked. They are read and compared, because Kubernetes changes a
/// mounted folder through a symlink, and a file watch would not notice this.
const KEY_CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// The delay before changed files are read a second time.
const KEY_RECHECK_DELAY: Duration = Duration::from_millis(200);

/// The brokers of a session, and how to connect to them.
#[derive(Debug)]
pub(crate) struct BrokerConnector {
    context: ConnectContext,
    /// The state for each broker, in the order of the configuration.
    states: Vec<BrokerState>,
    failover: Failover,
}

#[derive(Debug)]
struct ConnectContext {
    config: Arc<SessionConfig>,
    role: ConnectionRole,
    clock: Arc<dyn Clock>,
    counters: Arc<Counters>,
    /// The pass of the latest connection.
    pass: ConnectionPermit,
    steps: DialTimings,
}

/// The state for one broker that is kept between attempts.
#[derive(Debug)]
struct BrokerState {
    ring: KeyRing<Keys>,
    resolver: Resolver,
    /// Whether a CONNECT to this broker has the bridge bit.
    bridge_bit: bool,
}

/// An open stream to a broker.
#[derive(Debug)]
pub(crate) struct OpenedStream {
    /// The stream of MQTT bytes.
    pub(crate) stream: BrokerStream,
    /// The keys with which it was opened.
    pub(crate) keys: Arc<Keys>,
}

/// Why a session should reconnect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReconnectCause {
    /// The keys have changed.
    Keys,
    /// The preferred broker is available again.
    FailBack,
}

impl BrokerConnector {
    pub(crate) fn new(
        config: Arc<SessionConfig>,
        role: ConnectionRole,
        clock: Arc<dyn Clock>,
        counters: Arc<Counters>,
    ) -> Self {
        for broker in config.brokers.iter().filter(|broker| is_unverified(broker)) {
            warn!(
                event = "session_broker_not_verified",
                session = %config.name,
                role = role.name(),
                %broker,
                "tls.insecure_skip_verify is set: the broker's certificate is not checked, \
                 and anyone on the network path can pose as the broker"
            );
        }
        let credentials = config.credentials.as_ref();
        let brokers = config.brokers.iter();
        let states: Vec<_> = brokers
            .map(|broker| BrokerState {
                ring: KeySources::new(broker, credentials).into_ring(),
                resolver: Resolver::default(),
                bridge_bit: config.bridge_bit,
            })
            .collect();
        Self {
            failover: Failover::new(states.len(), config.brokers.fail_back),
            states,
            context: ConnectContext {
                config,
                role,
                clock,
                counters,
                pass: ConnectionPermit::default(),
                steps: DialTimings::default(),
            },
        }
    }

    /// The broker of the current connection, or of the next attempt.
    pub(crate) fn endpoint(&self) -> &Endpoint {
        self.context.endpoint(self.failover.at())
    }

    pub(crate) const fn config(&self) -> &Arc<SessionConfig> {
        &self.context.config
    }

    pub(crate) const fn counters(&self) -> &Arc<Counters> {
        &self.context.counters
    }

    /// The steps of the latest connection attempt.
    pub(crate) const fn steps(&self) -> &DialTimings {
        &self.context.steps
    }

    /// A guard that counts the new connection while it is open.
    pub(crate) fn connected_guard(&self) -> ConnectedGuard {
        ConnectedGuard::new(Arc::clone(&self.context.counters))
    }

    /// Sets the pass for the connections that are opened from now on.
    pub(crate) fn admitted(&mut self, pass: ConnectionPermit) {
        self.context.pass = pass;
    }

    /// The pass of the latest connection.
    pub(crate) const fn pass(&self) -> &ConnectionPermit {
        &self.context.pass
    }

    /// Opens a stream to the current broker.
    pub(crate) async fn open(&mut self) -> Result<OpenedStream, DisconnectReason> {
        let at = self.failover.at();
        let Some(state) = self.states.get(at) else {
            return Err(KeyError::Defect(format!("there is no broker {at}")).into());
        };
        let way = self.context.open(at, state).await?;
        let expiry = way.keys.certificate_expiry;
        self.context.counters.certificate_expiry.set(expiry);
        Ok(way)
    }

    /// Whether the next CONNECT has the bridge bit.
    pub(crate) fn sets_bridge_bit(&self) -> bool {
        let state = self.states.get(self.failover.at());
        state.is_some_and(|state| state.bridge_bit)
    }

    /// Gives up the bridge bit at the current broker, if it was refused and the configuration allows
    /// this. Returns whether the session should try again at once.
    pub(crate) fn falls_back(&mut self, reason: &DisconnectReason) -> bool {
        let state = self.states.get_mut(self.failover.at());
        let falls_back = self.context.config.bridge_bit_fallback
            && reason.refuses_version()
            && state.is_some_and(|state| std::mem::take(&mut state.bridge_bit));
        if falls_back {
            warn!(
                event = "bridge_bit_refused",
                session = %self.context.config.name,
                broker = %self.endpoint(),
                "the broker refuses the bridge bit: connecting without it. Live messages from this \
                 broker lose their retain flag, and those of a two-way route come back once"
            );
        }
        falls_back
    }

    /// Records that the session is connected.
    pub(crate) fn connected(&mut self) {
        let now = self.context.clock.monotonic();
        self.failover.connected(now);
    }

    /// Records a failed attempt. Returns whether every broker has been tried, so that the back-off
    /// should grow.
    pub(crate) fn failed(&mut self) -> bool {
        self.failover.next()
    }

    /// Records that a connection has ended, and chooses the next broker. `has_worked` says that the
    /// connection has carried a message or has lasted.
    pub(crate) fn ended(
        &mut self,
        disconnect_reason: &DisconnectReason,
        cause: CloseCause,
        has_worked: bool,
    ) {
        let stays = match disconnect_reason {
            DisconnectReason::Closed | DisconnectReason::SteppedDown => true,
            // Another client would also take over the session at another broker, and a refused
            // request does not mean that the broker is bad.
            _ if cause == CloseCause::Takeover || cause.is_refusal() => true,
            // The broker said that it ends the connection, or it no longer works correctly.
            DisconnectReason::Disconnected(_)
            | DisconnectReason::Redirected { .. }
            | DisconnectReason::Unanswered { .. }
            | DisconnectReason::KeepAliveTimeout(_) => false,
            // A line that breaks must not take a source away from its waiting messages.
            _ => has_worked,
        };
        if !stays {
            self.failover.next();
        }
    }

    /// Completes when the session should reconnect, and logs the reason.
    pub(crate) async fn reconnect_due(&mut self) -> ReconnectCause {
        let at = self.failover.at();
        let broker = self.context.endpoint(at).to_string();
        let look_back = self.failover.next_failback_check().is_some();
        let renewal = if look_back && let Some((first, rest)) = self.states.split_first() {
            let state = rest.get(at.saturating_sub(1));
            tokio::select! {
                () = self.context.keys_changed(at, state) => ReconnectCause::Keys,
                () = self.context.preferred_reachable(&mut self.failover, first) => ReconnectCause::FailBack,
            }
        } else {
            self.context.keys_changed(at, self.states.get(at)).await;
            ReconnectCause::Keys
        };
        if renewal == ReconnectCause::FailBack {
            self.failover.fail_back_now();
        }
        let config = &self.context.config;
        match renewal {
            ReconnectCause::Keys => info!(
                event = "session_keys_renewed",
                session = %config.name,
                role = self.context.role.name(),
                broker,
                "the password or the TLS files have changed: reconnecting with the new ones"
            ),
            ReconnectCause::FailBack => info!(
                event = "session_fails_back",
                session = %config.name,
                role = self.context.role.name(),
                broker,
                preferred = %config.brokers.first,
                "the preferred broker is available again: returning to it"
            ),
        }
        renewal
    }
}

impl ConnectContext {
    fn endpoint(&self, at: usize) -> &Endpoint {
        let brokers = &self.config.brokers;
        brokers.iter().nth(at).unwrap_or(&brokers.first)
    }

    async fn open(&self, at: usize, state: &BrokerState) -> Result<OpenedStream, DisconnectReason> {
        let endpoint = self.endpoint(at);
        let BrokerState { ring, resolver, .. } = state;
        let keys = ring
            .take(|error| self.log_key_error(endpoint, error))
            .await?;
        let overrides = DialOptions {
            within: self.config.connect_timeout,
            max_packet_size: self.config.largest_frame(),
            pass: self.pass.clone(),
            counters: Arc::clone(&self.counters),
            network: self.config.network.clone(),
            steps: self.steps.clone(),
        };
        let stream = dial::connect(endpoint, &keys, resolver, overrides).await;
        if matches!(&stream, Err(error) if error.has_unknown_issuer()) {
            ring.reload_trust_store();
        }
        Ok(OpenedStream {
            stream: stream?,
            keys,
        })
    }

    /// Completes when the files contain other keys than those in use.
    async fn keys_changed(&self, at: usize, state: Option<&BrokerState>) {
        let endpoint = self.endpoint(at);
        let ring = state.map(|state| &state.ring);
        let Some(ring) = ring.filter(|ring| ring.has_files()) else {
            return std::future::pending().await;
        };
        loop {
            sleep(if ring.is_unconfirmed() {
                KEY_RECHECK_DELAY
            } else {
                KEY_CHECK_INTERVAL
            })
            .await;
            let log_key_error = |error: &KeyError| self.log_key_error(endpoint, error);
            if ring.renewed(log_key_error).await {
                return;
            }
        }
    }

    /// Completes when the preferred broker can be reached again. The first check is after the time
    /// `fail_back`.
    async fn preferred_reachable(&self, failover: &mut Failover, state: &BrokerState) {
        while let Some(when) = failover.next_failback_check() {
            sleep(when.saturating_sub(self.clock.monotonic())).await;
            match self.open(0, state).await {
                Ok(way) => return drop(way),
                Err(disconnect_reason) => debug!(
                    session = %self.config.name,
                    role = self.role.name(),
                    broker = %self.config.brokers.first,
                    reason = %disconnect_reason,
                    "the preferred broker is still not available"
                ),
            }
            failover.preferred_unavailable(self.clock.monotonic());
        }
        std::future::pending::<()>().await;
    }

    fn log_key_error(&self, broker: &Endpoint, error: &KeyError) {
        warn!(
            event = "session_keys_not_renewed",
            session = %self.config.name,
            role = self.role.name(),
            %broker,
            reason = %error,
            "cannot use the changed password or TLS files: the old ones stay in use"
        );
    }
}

fn is_unverified(endpoint: &Endpoint) -> bool {
    let trust = endpoint.tls.as_ref().map(|tls| &tls.trust);
    matches!(trust, Some(Trust::InsecureSkipVerify))
}
