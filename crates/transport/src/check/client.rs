//! A client that makes one request at a time, so each answer and each close has one cause.

use std::sync::Arc;
use std::task::Context;
use std::time::Duration;

use bridge_core::{Answer, Clock, Message, QoS, ReasonCode, Subscription, SystemClock, Topic};
use bridge_mqtt::{AckDecision, AckTicket, ConnAck, ConnectionParams, Publish, RetainHandling};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use crate::connection::connector::BrokerConnector;
use crate::connection::{
    ConnectOptions, DisconnectReason, MessageHandler, MqttConnection, SharedClient,
};
use crate::role::ConnectionRole;
use crate::{SessionConfig, SessionKind};

/// Some brokers refuse a client id for a moment after its last connection.
const RETRY_DELAY: Duration = Duration::from_millis(1_200);

/// Connects whenever a request needs it. It has no will.
pub(super) struct ProbeClient {
    config: Arc<SessionConfig>,
    /// The steps of the latest attempt to connect, and how long each took.
    pub(super) steps: Vec<(&'static str, Duration)>,
    line: Arc<SharedClient>,
    connector: BrokerConnector,
    connection: Option<MqttConnection<TopicWatcher>>,
    watched: Option<Topic>,
    latest: watch::Sender<Option<Message>>,
}

/// Why a request of the test has failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum RequestError {
    #[error("{0}")]
    Refused(ReasonCode),
    #[error(transparent)]
    Disconnected(#[from] DisconnectReason),
    #[error("no answer arrived")]
    Unanswered,
}

/// Passes on the messages of one topic.
struct TopicWatcher {
    topic: Option<Topic>,
    latest: watch::Sender<Option<Message>>,
    /// `None` in a resumed session, which may be that of the bridge and must keep its messages.
    acknowledges: Option<Arc<SharedClient>>,
}

impl MessageHandler for TopicWatcher {
    // With a smaller limit than that of the reader, the broker would discard messages.
    const READS: bool = true;

    fn connected(&mut self, _: &ConnectionParams) {}

    fn has_room(&mut self, _: &mut Context<'_>) -> bool {
        true
    }

    fn message(&mut self, publish: Publish, ticket: Option<AckTicket>) {
        if let Some((line, ticket)) = self.acknowledges.as_ref().zip(ticket) {
            line.with_client(|client, now| client.settle(ticket, AckDecision::Settled, now));
        }
        if let Ok(message) = publish.content
            && Some(&message.topic) == self.topic.as_ref()
        {
            self.latest.send_replace(Some(message));
        }
    }
}

impl ProbeClient {
    pub(super) fn new(config: SessionConfig) -> Self {
        let config = Arc::new(config);
        let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
        let role = ConnectionRole::new(false);
        Self {
            line: Arc::new(SharedClient::new(&config, Arc::clone(&clock))),
            connector: BrokerConnector::new(Arc::clone(&config), role, clock, Arc::default()),
            config,
            steps: Vec::new(),
            connection: None,
            watched: None,
            latest: watch::Sender::new(None),
        }
    }

    /// A client that can [receive](Self::receive) the messages of `topic`.
    pub(super) fn watching(config: SessionConfig, topic: &Topic) -> Self {
        Self {
            watched: Some(topic.clone()),
            ..Self::new(config)
        }
    }

    /// Opens a connection, and sends no CONNECT.
    pub(super) async fn reach(&mut self) -> Result<(), DisconnectReason> {
        let credentials = self.connector.login().current().await?;
        let opened = self.connector.open(&credentials).await;
        self.steps = self.connector.steps().taken();
        opened.map(drop)
    }

    /// Tries once to log in. A persistent session is resumed.
    pub(super) async fn connect(&mut self) -> Result<ConnAck, DisconnectReason> {
        self.disconnect().await;
        sleep(self.config.limits.connect_interval.unwrap_or_default()).await;
        let clean_start = self.config.kind == SessionKind::Ephemeral;
        let options = ConnectOptions {
            client_id: &self.config.client_id,
            clean_start,
            session_expiry: self.config.kind.expiry_seconds().unwrap_or_default(),
            follows: false,
            status: None,
        };
        let watcher = TopicWatcher {
            topic: self.watched.clone(),
            latest: self.latest.clone(),
            acknowledges: clean_start.then(|| Arc::clone(&self.line)),
        };
        let began = Instant::now();
        let credentials = self.connector.login().current().await?;
        let opening =
            MqttConnection::open(&self.line, options, &self.connector, &credentials, watcher);
        let opened = Box::pin(opening).await;
        self.steps = self.connector.steps().taken();
        let (connection, accepted) = opened?;
        let way = self.steps.iter().map(|(_, took)| *took).sum();
        self.steps
            .push(("logging in", began.elapsed().saturating_sub(way)));
        self.connection = Some(connection);
        Ok(accepted.connack)
    }

    /// Like [`Self::connect`], for a login that has worked before.
    pub(super) async fn reconnect(&mut self) -> Result<ConnAck, DisconnectReason> {
        if let Ok(connack) = self.connect().await {
            return Ok(connack);
        }
        sleep(RETRY_DELAY).await;
        self.connect().await
    }

    pub(super) async fn disconnect(&mut self) {
        if let Some(connection) = self.connection.take() {
            Box::pin(connection.disconnect(None, ReasonCode::SUCCESS)).await;
        }
    }

    /// Returns the QoS that the broker grants.
    pub(super) async fn subscribe(&mut self, asked: &Subscription) -> Result<QoS, RequestError> {
        let line = self.connected().await?;
        let retained = match &self.watched {
            Some(_) => RetainHandling::Always,
            None => RetainHandling::Never,
        };
        let answer = self.during(self.config.answer_timeout, async {
            line.limiter.request_turn().await;
            let answer = line.subscribe(std::slice::from_ref(asked), retained, None);
            answer?.await.ok()?.answer.codes.first().copied()
        });
        let code = answer.await?;
        let Some(granted) = QoS::from_u8(code.get()) else {
            return Err(self.refused(code).await);
        };
        Ok(granted)
    }

    /// Publishes an empty message that is not retained.
    pub(super) async fn publish(&mut self, topic: &Topic) -> Result<(), RequestError> {
        let line = self.connected().await?;
        let window = self
            .connection
            .as_ref()
            .map(|it| Arc::clone(it.window_permits()));
        let mut message = Message::new(topic.clone(), Vec::new());
        // With QoS 2, the packet id could belong to an unfinished message of the bridge.
        message.qos = QoS::AtLeastOnce.min(self.config.limits.highest_qos());
        self.latest.send_replace(None);
        let answer = self.during(self.config.answer_timeout, async {
            drop(line.limiter.publish_turn(&message).await);
            line.publish_status(&message, &window?)?.await.ok()
        });
        match answer.await? {
            Answer::Answered { code, .. } if code.is_refusal() => Err(self.refused(code).await),
            // Some brokers acknowledge a denied message, and then close.
            _ => self.ping().await,
        }
    }

    /// Fails if the connection has ended.
    pub(super) async fn ping(&mut self) -> Result<(), RequestError> {
        let line = Arc::clone(&self.line);
        let answered = async {
            line.round_trip().await;
            Some(())
        };
        self.during(self.config.answer_timeout, answered).await
    }

    /// A message on the watched topic, if one has arrived or arrives `within` this time.
    pub(super) async fn receive(&mut self, within: Duration) -> Option<Message> {
        let mut latest = self.latest.subscribe();
        let arrived = async { latest.wait_for(Option::is_some).await.ok()?.clone() };
        self.during(within, arrived).await.ok()
    }

    /// Some brokers close after a refusal. That must not count against the next request.
    async fn refused(&mut self, code: ReasonCode) -> RequestError {
        self.disconnect().await;
        RequestError::Refused(code)
    }

    async fn connected(&mut self) -> Result<Arc<SharedClient>, DisconnectReason> {
        if self.connection.is_none() {
            self.reconnect().await?;
        }
        Ok(Arc::clone(&self.line))
    }

    /// Runs the connection until `answer` completes.
    async fn during<T>(
        &mut self,
        within: Duration,
        answer: impl Future<Output = Option<T>>,
    ) -> Result<T, RequestError> {
        let connection = self
            .connection
            .as_mut()
            .ok_or(DisconnectReason::ClosedByPeer)?;
        let mut answer = Box::pin(answer);
        match timeout(within, connection.run_during(&mut answer)).await {
            Ok(Ok(Some(answer))) => Ok(answer),
            Ok(Err(reason)) => {
                // The answer and the close may have arrived together.
                let answer = futures_util::FutureExt::now_or_never(answer).flatten();
                self.connection = None;
                answer.ok_or(reason.into())
            }
            Ok(Ok(None)) | Err(_) => Err(RequestError::Unanswered),
        }
    }
}
