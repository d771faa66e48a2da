//! Chooses the next broker of a session, opens connections, and says when to reconnect because of new
//! credentials or the preferred broker.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Clock, StateStore};
use bridge_mqtt::Authentication;
use bridge_net::credentials::{CredentialSource, CredentialStore, Credentials, Login};
use bridge_net::dial::{DialTimings, Resolver};
use bridge_net::keys::{KeyError, Secret};
use tokio::time::sleep;
use tracing::{debug, info, warn};

use super::SharedClient;
use super::close_cause::CloseCause;
use super::failover::{FailBack, Failover};
use crate::config::{SAS_RENEWAL, sas_token};
use crate::connection::DisconnectReason;
use crate::dial::gate::ConnectionPermit;
use crate::dial::{self, BrokerStream, DialOptions};
use crate::filter_record::recorded_brokers;
use crate::role::ConnectionRole;
use crate::stats::{ConnectedGuard, Counters};
use crate::{Endpoint, SecretForm, SessionConfig, Trust};

/// How often a connected session asks whether the certificate of its broker should be looked at again.
const HANDSHAKE_CHECK_INTERVAL: Duration = Duration::from_hours(1);

/// The password and the enhanced authentication of a CONNECT.
pub(crate) type SecretFields = (Option<Vec<u8>>, Option<Authentication>);

/// The brokers of a session, and how to connect to them.
#[derive(Debug)]
pub(crate) struct BrokerConnector {
    context: ConnectContext,
    /// The state for each broker, in the order of the configuration.
    states: Vec<BrokerState>,
    failover: Failover,
    /// The broker for which the current connection is being closed.
    next_broker: Option<usize>,
}

#[derive(Debug)]
struct ConnectContext {
    config: Arc<SessionConfig>,
    login: Login,
    role: ConnectionRole,
    clock: Arc<dyn Clock>,
    counters: Arc<Counters>,
    /// The pass of the latest connection.
    pass: ConnectionPermit,
    steps: DialTimings,
    /// The store of a source.
    state: Option<Arc<dyn StateStore>>,
}

/// The state for one broker that is kept between attempts.
#[derive(Debug)]
struct BrokerState {
    resolver: Resolver,
    bridge_bit: BridgeBit,
}

/// Whether a CONNECT to one broker has the bridge bit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum BridgeBit {
    /// The broker has not answered a CONNECT with the bit yet.
    Untried,
    Accepted,
    /// The broker has refused one connection in a way that can have any cause.
    Unanswered,
    /// It has done that again. One attempt without the bit shows whether that was why.
    Suspected,
    /// That attempt has worked. It may have been luck, so the next connection begins with the bit again.
    Avoided,
    Off,
}

/// Why a session should reconnect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReconnectCause {
    /// The credentials have changed, or have expired.
    Credentials,
    /// The session changes to the broker with this position in the list.
    Broker(usize),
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
        let source = CredentialSource {
            secret: config.login.secret.clone(),
            tls: config.brokers.iter().find_map(|broker| broker.tls.clone()),
            proxy: config
                .brokers
                .iter()
                .find_map(|broker| broker.proxy.clone()),
        };
        let brokers = config.brokers.iter();
        let states: Vec<_> = brokers
            .map(|_| BrokerState {
                resolver: Resolver::default(),
                bridge_bit: if config.bridge_bit {
                    BridgeBit::Untried
                } else {
                    BridgeBit::Off
                },
            })
            .collect();
        Self {
            failover: Failover::new(states.len(), FailBack::of(&config, role.subscribes())),
            states,
            next_broker: None,
            context: ConnectContext {
                login: config.credentials.login(CredentialStore::SERVER, source),
                config,
                role,
                clock,
                counters,
                pass: ConnectionPermit::default(),
                steps: DialTimings::default(),
                state: None,
            },
        }
    }

    /// Lets a source find the brokers at which an earlier process has subscribed.
    pub(crate) fn set_store(&mut self, state: Arc<dyn StateStore>) {
        self.context.state = Some(state);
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

    pub(crate) const fn login(&self) -> &Login {
        &self.context.login
    }

    /// How a CONNECT carries the secret of `credentials`.
    pub(crate) fn secret_fields(
        &self,
        credentials: &Credentials,
    ) -> Result<SecretFields, KeyError> {
        let bytes = |secret: &Secret| secret.expose().as_bytes().to_vec();
        let Some(secret) = credentials.secret() else {
            return Ok((None, None));
        };
        Ok(match &self.context.config.login.form {
            SecretForm::Password => (Some(bytes(secret)), None),
            SecretForm::Authentication { method } => (None, Some(authentication(method, secret))),
            SecretForm::SasToken { resource } => {
                let token = sas_token(resource, secret, self.context.clock.wall());
                (Some(bytes(&token.ok_or(KeyError::NotBase64)?)), None)
            }
        })
    }

    /// Opens a stream to the current broker.
    pub(crate) async fn open(
        &self,
        credentials: &Credentials,
    ) -> Result<BrokerStream, DisconnectReason> {
        let at = self.failover.at();
        let Some(state) = self.states.get(at) else {
            return Err(KeyError::Defect(format!("there is no broker {at}")).into());
        };
        self.context.open(at, state, credentials).await
    }

    /// Whether the next CONNECT has the bridge bit.
    pub(crate) fn sets_bridge_bit(&self) -> bool {
        let state = self.states.get(self.failover.at());
        state.is_some_and(|it| {
            matches!(
                it.bridge_bit,
                BridgeBit::Untried | BridgeBit::Unanswered | BridgeBit::Accepted
            )
        })
    }

    /// Gives up the bridge bit at the current broker, if it was refused and the configuration allows
    /// this. Returns whether the session should try again at once.
    pub(crate) fn falls_back(&mut self, reason: &DisconnectReason) -> bool {
        if !self.context.config.bridge_bit_fallback {
            return false;
        }
        let had_bit = self.sets_bridge_bit();
        self.change_bridge_bit(|bit| match bit {
            BridgeBit::Suspected | BridgeBit::Avoided => BridgeBit::Unanswered,
            _ if reason.refuses_version() => BridgeBit::Off,
            BridgeBit::Untried if reason.may_refuse_bridge_bit() => BridgeBit::Unanswered,
            BridgeBit::Unanswered if reason.may_refuse_bridge_bit() => BridgeBit::Suspected,
            same => same,
        });
        had_bit && !self.sets_bridge_bit()
    }

    fn change_bridge_bit(&mut self, change: impl FnOnce(BridgeBit) -> BridgeBit) {
        let Some(state) = self.states.get_mut(self.failover.at()) else {
            return;
        };
        let before = state.bridge_bit;
        state.bridge_bit = change(before);
        if before != state.bridge_bit
            && matches!(state.bridge_bit, BridgeBit::Avoided | BridgeBit::Off)
        {
            warn!(
                event = "bridge_bit_refused",
                session = %self.context.config.name,
                broker = %self.endpoint(),
                "the broker refuses the bridge bit: connecting without it. New messages from this \
                 broker lose their retain flag, and those of a two-way route come back once"
            );
        }
    }

    /// Records that the session is connected.
    pub(crate) fn connected(&mut self) {
        self.change_bridge_bit(|bit| match bit {
            BridgeBit::Untried | BridgeBit::Unanswered | BridgeBit::Accepted => BridgeBit::Accepted,
            BridgeBit::Suspected | BridgeBit::Avoided => BridgeBit::Avoided,
            BridgeBit::Off => BridgeBit::Off,
        });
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
        self.change_bridge_bit(|bit| match bit {
            BridgeBit::Avoided => BridgeBit::Unanswered,
            same => same,
        });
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
        let received = self.context.counters.received_published.get();
        self.failover.note_received(received);
        if let Some(to) = self.next_broker.take() {
            self.failover.change(to);
        } else if !stays {
            self.failover.next();
        }
    }

    /// Completes when the session should reconnect, and logs the reason. The connection of `line` was
    /// opened with `credentials`.
    pub(crate) async fn reconnect_due(
        &mut self,
        line: &SharedClient,
        credentials: Arc<Credentials>,
    ) -> ReconnectCause {
        let (at, context) = (self.failover.at(), &self.context);
        let broker = context.endpoint(at).to_string();
        let Some(state) = self.states.get(at) else {
            return pending().await;
        };
        let renewal = tokio::select! {
            biased;
            () = context.renew_credentials(line, credentials) => ReconnectCause::Credentials,
            to = context.change_due(&mut self.failover, &self.states) => ReconnectCause::Broker(to),
            never = context.watch_certificate(at, state) => never,
        };
        let config = &self.context.config;
        match renewal {
            ReconnectCause::Credentials => info!(
                event = "session_keys_renewed",
                session = %config.name,
                role = self.context.role.name(),
                broker,
                "the credentials or the TLS files have changed, or the token has expired: reconnecting"
            ),
            ReconnectCause::Broker(0) => info!(
                event = "session_fails_back",
                session = %config.name,
                role = self.context.role.name(),
                broker,
                preferred = %config.brokers.first,
                "the preferred broker is available again: returning to it"
            ),
            ReconnectCause::Broker(to) => info!(
                event = "session_looks_for_messages",
                session = %config.name,
                broker,
                other = %self.context.endpoint(to),
                "the preferred broker is silent: looking for messages at the broker that the session has used before"
            ),
        }
        renewal
    }

    /// The next connection goes to the broker `to`.
    pub(crate) const fn change_broker(&mut self, to: usize) {
        self.next_broker = Some(to);
    }
}

impl ConnectContext {
    fn endpoint(&self, at: usize) -> &Endpoint {
        let brokers = &self.config.brokers;
        brokers.iter().nth(at).unwrap_or(&brokers.first)
    }

    async fn open(
        &self,
        at: usize,
        state: &BrokerState,
        credentials: &Credentials,
    ) -> Result<BrokerStream, DisconnectReason> {
        let overrides = DialOptions {
            within: self.config.connect_timeout,
            max_packet_size: self.config.largest_frame(),
            pass: self.pass.clone(),
            counters: Arc::clone(&self.counters),
            network: self.config.network.clone(),
            steps: self.steps.clone(),
        };
        let stream =
            dial::connect(self.endpoint(at), credentials, &state.resolver, overrides).await;
        if matches!(&stream, Err(error) if error.has_unknown_issuer()) {
            self.login.reload_trust_store();
        }
        Ok(stream?)
    }

    /// Opens a stream, and closes it before the CONNECT.
    async fn reach(&self, at: usize, state: &BrokerState) -> Result<(), DisconnectReason> {
        let credentials = self.login.current().await?;
        self.open(at, state, &credentials).await.map(drop)
    }

    /// Sends new tokens on the open connection, if the login has a method. Completes when the credentials
    /// need a new connection.
    async fn renew_credentials(&self, line: &SharedClient, mut in_use: Arc<Credentials>) {
        let form = &self.config.login.form;
        let mut sas_renewal = std::pin::pin!(sleep(SAS_RENEWAL));
        loop {
            // Some brokers keep the connection after the token has expired, and refuse each message (I35).
            // A source stays connected for as long as its broker allows.
            let expired = async {
                self.login.expired(&in_use).await;
                self.role.until_publishes(true).await;
            };
            let next = tokio::select! {
                biased;
                () = line.authenticated.notified() => {
                    self.login.accepted(&in_use);
                    continue;
                }
                next = self.login.next(&in_use) => next,
                () = expired => return,
                () = &mut sas_renewal, if matches!(form, SecretForm::SasToken { .. }) => return,
            };
            let (SecretForm::Authentication { method }, Some(token), true) =
                (form, next.secret(), next.has_same_connection(&in_use))
            else {
                return;
            };
            line.with_client(|client, now| {
                client.reauthenticate(&authentication(method, token), now);
            });
            in_use = next;
        }
    }

    /// Never completes. See [`Login::take_due_handshake`].
    async fn watch_certificate(&self, at: usize, state: &BrokerState) -> ReconnectCause {
        while self.endpoint(at).tls.is_some() {
            sleep(HANDSHAKE_CHECK_INTERVAL).await;
            if self.login.take_due_handshake()
                && let Err(reason) = self.reach(at, state).await
            {
                debug!(session = %self.config.name, %reason, "cannot look at the certificate of the broker");
            }
        }
        pending().await
    }

    /// A broker behind the first one at which this client id has subscribed, also in an earlier process.
    async fn other_broker_with_session(&self) -> Option<usize> {
        let recorded = recorded_brokers(&self.config, self.state.as_deref()?).await;
        let mut others = self.config.brokers.iter().enumerate().skip(1);
        let found = others.find(|(_, broker)| recorded.contains(&broker.to_string()));
        found.map(|(at, _)| at)
    }

    /// Completes when the planned change of `failover` is due, and its broker can be reached. Returns that broker.
    async fn change_due(&self, failover: &mut Failover, states: &[BrokerState]) -> usize {
        if failover.lacks_other()
            && let Some(at) = self.other_broker_with_session().await
        {
            failover.has_session_at(at);
        }
        while let Some(change) = failover.planned_change(self.role.publishes())
            && let Some(state) = states.get(change.to)
        {
            sleep(change.due.saturating_sub(self.clock.monotonic())).await;
            let has_messages = failover.note_received(self.counters.received_published.get());
            // A message can make the stay longer, and a writer can have joined the connection.
            if failover.planned_change(self.role.publishes()) != Some(change) {
                continue;
            }
            let stays = has_messages && failover.needs_silence(self.role.publishes());
            if !stays {
                match self.reach(change.to, state).await {
                    Ok(()) => return change.to,
                    Err(disconnect_reason) => debug!(
                        session = %self.config.name,
                        role = self.role.name(),
                        broker = %self.endpoint(change.to),
                        reason = %disconnect_reason,
                        "the broker is still not available"
                    ),
                }
            }
            failover.postpone(self.clock.monotonic());
        }
        pending().await
    }
}

fn authentication(method: &str, token: &Secret) -> Authentication {
    Authentication {
        method: method.to_owned(),
        data: token.expose().as_bytes().to_vec(),
    }
}

fn is_unverified(endpoint: &Endpoint) -> bool {
    let trust = endpoint.tls.as_ref().map(|tls| &tls.trust);
    matches!(trust, Some(Trust::InsecureSkipVerify))
}
