//! Reads how many messages the broker has dropped, and reports a rise that can concern the bridge (I29, I43).
//!
//! The counter is a retained message. The session subscribes with QoS 0 and unsubscribes at once, whenever
//! it needs the value. So the broker queues nothing for it, and keeps no subscription. [`access`] decides
//! whether a broker may be asked, and [`readings`] when.

mod access;
mod readings;

use std::collections::BTreeMap;
use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bridge_core::{
    Clock, Document, Message, QoS, StateStore, StoreError, Stored, Subscription, Topic, TopicFilter,
};
use bridge_mqtt::RetainHandling;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use tokio_util::sync::DropGuard;
use tracing::{debug, info, warn};

use self::access::{Access, Requests};
use self::readings::{LOCAL_INTERVAL, Readings};
use crate::connection::{DisconnectReason, SharedClient, SubscribeError};
use crate::stats::Counters;
use crate::{DropCounterTopic, Endpoint, SessionConfig, SessionKind};

/// The latest value of a persistent source. The name ends with a digest of broker, client id and topic.
const VALUE: Document<u64> = Document::json("dropped-", 1);
/// The name ends with a digest of broker, session and user. It has no client id, which may change at each start.
const ACCESS: Document<Access> = Document::json("counter-access-", 1);
/// How long a call to the store may take.
const STORE_TIMEOUT: Duration = Duration::from_secs(5);
/// RabbitMQ refuses a subscription with a code, and closes the connection within this time after it.
const CLOSE_AFTER_REFUSAL: Duration = Duration::from_millis(200);

/// The counters of the brokers of one client.
#[derive(Debug)]
pub(crate) struct DropCounter {
    config: Arc<SessionConfig>,
    line: Arc<SharedClient>,
    counters: Arc<Counters>,
    clock: Arc<dyn Clock>,
    store: Arc<dyn StateStore>,
    is_source: bool,
    state: Mutex<CounterState>,
    /// Notified when a backlog begins.
    backlog: Notify,
}

#[derive(Debug, Default)]
struct CounterState {
    /// The URL of the broker of the latest connection, and what is known of it.
    broker: String,
    current: BrokerCounter,
    /// The same for the other brokers of the list.
    others: BTreeMap<String, BrokerCounter>,
    /// The request of this connection that has no complete answer yet.
    open: Option<Request>,
    /// The latest request of this connection has brought no value yet.
    expects_value: bool,
    logged_unreadable: bool,
}

#[derive(Debug, Default)]
struct BrokerCounter {
    requests: Requests,
    readings: Readings,
    /// What the store has; `None` until it is loaded.
    saved: Option<(Access, Option<u64>)>,
    /// A connection has waited for the store already.
    has_waited: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Request {
    /// Nothing else was sent on the connection.
    Trial,
    Reading,
}

impl DropCounter {
    pub(crate) fn new(
        config: &Arc<SessionConfig>,
        line: &Arc<SharedClient>,
        counters: &Arc<Counters>,
        clock: &Arc<dyn Clock>,
        store: Arc<dyn StateStore>,
        is_source: bool,
    ) -> Self {
        Self {
            config: Arc::clone(config),
            line: Arc::clone(line),
            counters: Arc::clone(counters),
            clock: Arc::clone(clock),
            store,
            is_source,
            state: Mutex::default(),
            backlog: Notify::new(),
        }
    }

    /// Reads the counter for as long as the connection to `endpoint` lasts. `trial` is dropped when the
    /// connection may carry other packets. Later requests wait for `subscribed`, and avoid the `filters`
    /// of the routes.
    pub(crate) async fn watch(
        &self,
        endpoint: &Endpoint,
        trial: DropGuard,
        subscribed: impl Future<Output = ()>,
        filters: impl Fn() -> Vec<TopicFilter>,
    ) -> ! {
        let Some(counter) = &self.config.drop_counter else {
            drop(trial);
            pending().await
        };
        let mut trial = Some(trial);
        if self.begin_connection(endpoint) {
            trial = None;
        }
        self.load(counter).await;
        let mut is_answering = true;
        if trial.is_some() && self.needs_trial() {
            is_answering = self.ask(counter, Request::Trial, &filters()).await;
        }
        drop(trial);
        self.save(counter).await;
        subscribed.await;
        // Each open request makes a later close look harmless, so a broker that ignores one gets no second.
        while is_answering && !self.has_given_up(counter) {
            if self.is_due(endpoint) {
                is_answering = self.ask(counter, Request::Reading, &filters()).await;
            }
            self.save(counter).await;
            let unacknowledged = self.line.unacknowledged();
            if timeout(LOCAL_INTERVAL, self.backlog.notified())
                .await
                .is_ok()
            {
                continue;
            }
            let is_stuck = unacknowledged.contains(&self.line.unacknowledged().start);
            if is_stuck || !self.is_listening() {
                self.note_source_backlog();
            }
            self.note_silence();
            self.load(counter).await;
        }
        pending().await
    }

    /// Returns whether `message` is the reply to a request, and so is not for the routes, which have `filters`.
    pub(crate) fn take(
        &self,
        message: &Message,
        filters: impl FnOnce() -> Vec<TopicFilter>,
    ) -> bool {
        let Some(counter) = &self.config.drop_counter else {
            return false;
        };
        if message.qos != QoS::AtMostOnce || message.topic != counter.topic {
            return false;
        }
        let is_routed = filters().iter().any(|it| it.matches(&message.topic));
        let mut state = self.state.lock();
        if !std::mem::take(&mut state.expects_value) {
            // The next request brings this value again.
            return !is_routed;
        }
        let text = str::from_utf8(&message.payload).unwrap_or_default();
        let value = text.trim().parse().ok();
        match value {
            Some(_) => state.logged_unreadable = false,
            None => self.log_unreadable(&mut state, "the value is not a whole number"),
        }
        let rise = state.current.readings.read(value);
        if rise.at_source > 0 {
            self.counters.broker_dropped.add(rise.at_source);
            warn!(
                event = "source_dropped",
                session = %self.config.name,
                broker = state.broker,
                messages = rise.at_source,
                "the broker has dropped messages while the bridge was away or behind; some may have been \
                 for other clients, which its log names; let the broker keep more messages"
            );
        }
        if rise.at_destination > 0 {
            self.counters.destination_dropped.add(rise.at_destination);
            warn!(
                event = "destination_dropped",
                session = %self.config.name,
                broker = state.broker,
                messages = rise.at_destination,
                "the broker has dropped messages while the bridge sent a backlog; its log names the \
                 subscriber; let the broker keep more messages, or set `catch_up.rate` at the binding"
            );
        }
        true
    }

    /// Messages wait at the broker, because the bridge does not take them as fast as they come.
    pub(crate) fn note_source_backlog(&self) {
        if self.is_source {
            let now = self.clock.monotonic();
            self.state.lock().current.readings.source_at_risk(now);
        }
    }

    /// No further message can be published now.
    pub(crate) fn note_full_window(&self) {
        let (published, now) = (self.counters.admitted.get(), self.clock.monotonic());
        let mut state = self.state.lock();
        if state.current.readings.window_filled(published, now) {
            self.backlog.notify_one();
        }
    }

    /// Records the end of a connection. Returns whether the trial has caused it. Such a close says nothing
    /// about the line, the messages or the client id.
    pub(crate) fn connection_ended(&self, reason: &DisconnectReason) -> bool {
        let mut state = self.state.lock();
        state.expects_value = false;
        let Some(request) = state.open.take() else {
            return false;
        };
        if !reason.may_be_refusal() {
            return false;
        }
        state.current.requests.closed(self.clock.wall());
        request == Request::Trial
    }

    /// See [`Requests::unreachable`].
    pub(crate) fn connect_failed(&self) {
        self.state.lock().current.requests.unreachable();
    }

    /// Another replica may have used the session, and may have saved later values.
    pub(crate) fn forget(&self) {
        let state = &mut *self.state.lock();
        for broker in state.others.values_mut().chain([&mut state.current]) {
            broker.saved = None;
        }
    }

    /// Returns whether the store has failed before, so that the connection should not wait for it again.
    fn begin_connection(&self, endpoint: &Endpoint) -> bool {
        let state = &mut *self.state.lock();
        let broker = endpoint.to_string();
        if broker != state.broker {
            let known = state.others.remove(&broker).unwrap_or_default();
            let left = std::mem::replace(&mut state.current, known);
            let name = std::mem::replace(&mut state.broker, broker);
            state.others.insert(name, left);
        }
        if state.current.requests.connected() {
            self.log_refusal(state, "the connection has ended at the subscription");
        }
        if self.keeps_messages() {
            state
                .current
                .readings
                .source_at_risk(self.clock.monotonic());
        }
        let has_waited = std::mem::replace(&mut state.current.has_waited, true);
        has_waited && state.current.saved.is_none()
    }

    /// Whether the broker keeps messages for this client while it is away.
    fn keeps_messages(&self) -> bool {
        self.is_source && self.config.kind != SessionKind::Ephemeral
    }

    fn is_listening(&self) -> bool {
        self.line.listening.load(Ordering::Relaxed)
    }

    fn needs_trial(&self) -> bool {
        let broker = &self.state.lock().current;
        broker.saved.is_some()
            && broker.requests.needs_trial(self.clock.wall())
            && !broker.requests.is_backing_off(self.clock.monotonic())
    }

    /// A declared counter is asked for again and again, because the user expects it to work.
    fn has_given_up(&self, counter: &DropCounterTopic) -> bool {
        let broker = &self.state.lock().current;
        let is_settled = broker.saved.is_some() && broker.saved == Some(self.to_save(broker));
        !counter.is_declared && is_settled && broker.requests.access != Access::Granted
    }

    /// A full inbox is read for the answer to a request, which can cost messages. So no request is sent then.
    fn is_due(&self, endpoint: &Endpoint) -> bool {
        let (broker, now) = (&self.state.lock().current, self.clock.monotonic());
        let may_ask = broker.requests.access == Access::Granted || self.is_declared();
        may_ask
            && broker.saved.is_some()
            && self.is_listening()
            && !broker.requests.is_backing_off(now)
            && broker
                .readings
                .is_due(self.is_source, endpoint.is_local(), now)
    }

    fn is_declared(&self) -> bool {
        let counter = self.config.drop_counter.as_ref();
        counter.is_some_and(|it| it.is_declared)
    }

    /// Sends one request. Returns `false` if the broker does not answer it.
    async fn ask(
        &self,
        counter: &DropCounterTopic,
        request: Request,
        taken: &[TopicFilter],
    ) -> bool {
        let Some(filter) = unused_filter(&counter.topic, taken) else {
            return true;
        };
        self.line.limiter.request_turn().await;
        {
            let (state, now) = (&mut *self.state.lock(), self.clock.monotonic());
            state.open = Some(request);
            state.expects_value = true;
            state.current.requests.asked(now);
            state.current.readings.asked(now);
        }
        let is_granted = match self.exchange(filter).await {
            Ok(is_granted) => is_granted,
            // The session calls `connection_ended`.
            Err(SubscribeError::Ended) => return false,
            Err(SubscribeError::Unanswered | SubscribeError::Dropped) => {
                let state = &mut *self.state.lock();
                state.open = None;
                self.log_unreadable(state, "the broker does not answer the subscription");
                return false;
            }
        };
        let state = &mut *self.state.lock();
        state.open = None;
        if is_granted {
            state.current.requests.granted();
            state.current.readings.granted();
        } else {
            state.expects_value = false;
            self.log_refusal(state, "the broker refuses the subscription");
        }
        true
    }

    /// Subscribes and unsubscribes. Returns whether the broker has granted the subscription.
    async fn exchange(&self, filter: TopicFilter) -> Result<bool, SubscribeError> {
        let (line, within) = (&self.line, self.config.answer_timeout);
        let names = [filter.to_string()];
        let subscription = Subscription {
            filter,
            qos: QoS::AtMostOnce,
            no_local: false,
        };
        let subscribed = line.subscribe(&[subscription], RetainHandling::Always, None);
        let (subscribed, unsubscribed) = subscribed
            .zip(line.unsubscribe(&names))
            .ok_or(SubscribeError::Ended)?;
        let codes = line.granted(subscribed, within).await?.answer.codes;
        let is_refused = codes.iter().any(|code| code.is_refusal());
        if is_refused {
            self.state
                .lock()
                .current
                .requests
                .refused(self.clock.wall());
        }
        line.granted(unsubscribed, within).await?;
        if is_refused {
            sleep(CLOSE_AFTER_REFUSAL).await;
        }
        Ok(!is_refused)
    }

    /// Ends the wait for a value. Silence is no refusal: the broker may show its counter later.
    fn note_silence(&self) {
        let state = &mut *self.state.lock();
        if std::mem::take(&mut state.expects_value) {
            state.current.readings.read(None);
            self.log_unreadable(
                state,
                "the broker has sent no retained message; Mosquitto before 2.0.16 has none a minute after \
                 its last drop",
            );
        }
    }

    fn documents(&self, counter: &DropCounterTopic) -> (Document<Access>, Document<u64>) {
        let (config, topic) = (&self.config, &counter.topic);
        let broker = self.state.lock().broker.clone();
        let user = config.login.username.as_deref().unwrap_or_default();
        let digest =
            |key: String| format!("{:.16}", blake3::hash(key.as_bytes()).to_hex().as_str());
        (
            ACCESS.with_suffix(digest(format!("{broker} {} {user} {topic}", config.name))),
            VALUE.with_suffix(digest(format!("{broker} {} {topic}", config.client_id))),
        )
    }

    /// Reads what an earlier process has saved, unless that is known. Nothing is asked without it.
    async fn load(&self, counter: &DropCounterTopic) {
        if self.state.lock().current.saved.is_some() {
            return;
        }
        let (access, value) = self.documents(counter);
        let loading = async {
            let access = access.read(&*self.store).await?;
            let mut saved = (access.or_if_unreadable(Access::default), None);
            if self.keeps_messages()
                && let Stored::Found(value) = value.read(&*self.store).await?
            {
                saved.1 = Some(value);
            }
            Ok(saved)
        };
        if let Some(saved) = self.call_store(loading).await {
            let broker = &mut self.state.lock().current;
            broker.requests.access = saved.0;
            broker.readings.restore(saved.1);
            broker.saved = Some(saved);
        }
    }

    fn to_save(&self, broker: &BrokerCounter) -> (Access, Option<u64>) {
        if self.keeps_messages() {
            (broker.requests.access, broker.readings.value())
        } else {
            (broker.requests.access, None)
        }
    }

    /// Writes what has changed. If this fails until the next start, that start repeats the trial, or reports a rise
    /// once more.
    async fn save(&self, counter: &DropCounterTopic) {
        let (old, new) = {
            let broker = &self.state.lock().current;
            (broker.saved, self.to_save(broker))
        };
        let Some(old) = old.filter(|old| *old != new) else {
            return;
        };
        let (access, value) = self.documents(counter);
        let saving = async {
            if new.0 != old.0 {
                access.update(&*self.store, |_| (Some(new.0), ())).await?;
            }
            if new.1 != old.1 {
                value.update(&*self.store, |_| (new.1, ())).await?;
            }
            Ok(())
        };
        if self.call_store(saving).await.is_some() {
            self.state.lock().current.saved = Some(new);
        }
    }

    /// A failed call is repeated within ten seconds. The parts that depend on the store report its failure.
    async fn call_store<T>(&self, call: impl Future<Output = Result<T, StoreError>>) -> Option<T> {
        let after = STORE_TIMEOUT;
        let result = timeout(after, call).await;
        match result.unwrap_or(Err(StoreError::Unanswered { after })) {
            Ok(value) => Some(value),
            Err(error) => {
                debug!(session = %self.config.name, %error, "cannot use the record of the drop counter; retrying");
                None
            }
        }
    }

    fn log_refusal(&self, state: &mut CounterState, reason: &str) {
        if self.is_declared() {
            return self.log_unreadable(state, reason);
        }
        info!(
            event = "drop_counter_refused",
            session = %self.config.name,
            broker = state.broker,
            reason,
            "the broker does not show how many messages it drops, so the bridge cannot report them"
        );
    }

    /// Most brokers have no counter, so this is a warning only if the file names one.
    fn log_unreadable(&self, state: &mut CounterState, reason: &str) {
        if self.is_declared() && !std::mem::replace(&mut state.logged_unreadable, true) {
            warn!(
                event = "drop_counter_unreadable",
                session = %self.config.name,
                reason,
                "cannot read the topic in drop_counter; retrying; if the reason does not explain it, check \
                 the topic, and allow the bridge to read it: an access rule for `#` does not cover `$SYS`"
            );
        }
    }
}

/// A filter for `topic` that no route has. Otherwise the SUBSCRIBE would replace the subscription of the
/// route, and the UNSUBSCRIBE would end it.
fn unused_filter(topic: &Topic, taken: &[TopicFilter]) -> Option<TopicFilter> {
    let spellings = ["", "/#"].map(|end| TopicFilter::parse(&format!("{topic}{end}")));
    spellings
        .into_iter()
        .flatten()
        .find(|it| !taken.contains(it))
}
