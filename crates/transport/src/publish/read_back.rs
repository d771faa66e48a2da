//! Reads the [recent writes](RecentWrites) of a session back from its broker, to learn whether the broker has kept its
//! retained messages (I44). For the design see `docs/dev/design-mqtt.md#reading-back`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Message, QoS, RetainedKey, Subscription, Topic, TopicFilter, digest_of};
use bridge_mqtt::RetainHandling;
use bridge_retained::{ReadBackResult, ReadPlan, RecentWrites, RetainedWrite};
use futures_util::FutureExt as _;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use crate::SessionConfig;
use crate::connection::{MAX_FILTERS_PER_REQUEST, SharedClient};
use crate::retained::echoes::SessionRecords;

/// How long a new connection waits for the messages of one request, before it publishes.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// Some brokers send retained messages in the background. They have this long after their SUBACK and a ping.
const LATE_MESSAGES: Duration = Duration::from_millis(500);
/// The trial waits so long after the first retained message, which is often the first one of a burst.
const TRIAL_DELAY: Duration = Duration::from_secs(1);
/// So often the session tries to end its subscriptions. A broker may refuse that by closing the connection.
const MAX_UNSUBSCRIBES: u8 = 2;

/// Topics, each with the digest of the payload that has come.
type ReadPayloads = BTreeMap<Topic, Option<u64>>;

/// The read-backs of one session that only publishes.
#[derive(Debug)]
pub(crate) struct ReadBack {
    pub(crate) writes: Arc<Mutex<RecentWrites>>,
    records: SessionRecords,
    state: Mutex<ReadBackState>,
    /// Notified when a retained message is sent, and when one is read.
    sent: Notify,
    read: Notify,
}

#[derive(Debug, Default)]
struct ReadBackState {
    /// The broker of the latest connection.
    broker: String,
    access: ReadAccess,
    /// The broker has sent a reply after the answer to a later ping.
    replies_late: bool,
    /// The topics of the latest request.
    topics: ReadPayloads,
    /// How often the session still tries to end the subscriptions of that request.
    unsubscribes_left: u8,
}

/// Whether the broker lets the session read its own messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum ReadAccess {
    #[default]
    Untried,
    Granted,
    /// With a code, with a close, or by sending nothing or something else.
    Refused,
}

impl ReadBack {
    pub(super) fn new(records: SessionRecords, config: &SessionConfig) -> Self {
        // A declared interval may be long enough to include the writes of an earlier process.
        let writes = RecentWrites::new(config.save_interval.is_some());
        Self {
            writes: Arc::new(Mutex::new(writes)),
            records,
            state: Mutex::default(),
            sent: Notify::new(),
            read: Notify::new(),
        }
    }

    /// See [`RecentWrites::sending`].
    pub(super) fn sending(&self, message: &Message, now: Duration) -> Option<RetainedWrite> {
        self.sent.notify_one();
        let is_recorded = || {
            let SessionRecords { all, session, .. } = &self.records;
            let is_complete = all.loaded().now_or_never().is_some() && !all.has_forgotten();
            let key = RetainedKey::in_session(*session, &message.topic);
            !is_complete || all.get(key).is_some()
        };
        self.writes.lock().sending(message, now, is_recorded)
    }

    /// Returns whether `message` is the reply to a request, and then records it.
    pub(super) fn is_reply(&self, message: &Message) -> bool {
        let mut state = self.state.lock();
        let Some(payload) = state.topics.get_mut(&message.topic) else {
            // RabbitMQ replies with a slash in the place of each dot.
            return state.unsubscribes_left > 0 && message.qos == QoS::AtMostOnce;
        };
        *payload = Some(digest_of(&message.payload));
        self.read.notify_one();
        true
    }

    /// Checks a new connection to `broker`, before it publishes. If the connection ends meanwhile, the next one has
    /// nothing to read. So a broker that has begun to refuse by closing costs one connection.
    pub(super) async fn check(&self, line: &SharedClient, broker: &str) -> ReadBackResult {
        let plan = self.writes.lock().to_read(line.now());
        let taken = self.writes.lock().take();
        let mut result = None;
        if self.begin_connection(broker) && !plan.writes.is_empty() {
            result = self.read_in_two_steps(line, &plan).await;
        }
        let result = result.unwrap_or(ReadBackResult::Unknown);
        match result {
            ReadBackResult::Kept | ReadBackResult::Unproven => self.writes.lock().put_back(taken),
            ReadBackResult::Unknown => self.writes.lock().forget_topics(),
            ReadBackResult::Lost | ReadBackResult::LostSince(_) => {
                self.writes.lock().forget_topics();
                // The broker may only hide some topics. A trial after the repair shows that.
                self.state.lock().access = ReadAccess::Untried;
            }
        }
        result
    }

    /// Reads the older writes only if a newer one is missing. `None` if the broker refuses, or does not answer.
    async fn read_in_two_steps(
        &self,
        line: &SharedClient,
        plan: &ReadPlan,
    ) -> Option<ReadBackResult> {
        let (first, others) = plan.split();
        let reading = async {
            self.unsubscribe(line).await;
            self.read(line, first).await
        };
        let mut payloads = timeout(READ_TIMEOUT, reading).await.ok()??;
        if !others.is_empty() {
            if first.iter().all(|write| has(&payloads, write)) {
                return Some(ReadBackResult::Kept);
            }
            // With the first ones again, so that one UNSUBSCRIBE ends all subscriptions.
            let reading = timeout(READ_TIMEOUT, self.read(line, &plan.writes));
            let Ok(Some(all)) = reading.await else {
                return Some(ReadBackResult::Lost);
            };
            payloads = all;
        }
        Some(plan.result(|write| has(&payloads, write)))
    }

    /// Completes when a [trial](Self::try_access) is due.
    pub(super) async fn trial_due(&self, line: &SharedClient) {
        if self.state.lock().access != ReadAccess::Untried {
            return std::future::pending().await;
        }
        loop {
            self.sent.notified().await;
            sleep(TRIAL_DELAY).await;
            if !self.writes.lock().to_read(line.now()).writes.is_empty() {
                return;
            }
        }
    }

    /// Reads the messages that the broker has just accepted. A broker that hides or changes some would seem to lose
    /// them with each connection.
    pub(super) async fn try_access(&self, line: &SharedClient) {
        let writes = self.writes.lock().to_read(line.now()).writes;
        if writes.is_empty() {
            return;
        }
        // This stays if the connection ends now.
        self.state.lock().access = ReadAccess::Refused;
        let Some(payloads) = self.read(line, &writes).await else {
            return;
        };
        // On a slow line, publishing goes on before the replies have come.
        let mut unchanged = self.writes.lock().to_read(line.now()).writes;
        unchanged.retain(|it| writes.contains(it));
        if unchanged.iter().all(|write| has(&payloads, write)) {
            self.state.lock().access = ReadAccess::Granted;
        }
    }

    /// Ends the subscriptions of the latest request.
    pub(super) async fn unsubscribe(&self, line: &SharedClient) {
        let topics: Vec<_> = {
            let state = self.state.lock();
            if state.unsubscribes_left == 0 {
                return;
            }
            state.topics.keys().map(ToString::to_string).collect()
        };
        let mut answers = Vec::new();
        for request in topics.chunks(MAX_FILTERS_PER_REQUEST) {
            line.limiter.request_turn().await;
            let Some(answer) = line.unsubscribe(request) else {
                return;
            };
            answers.push(answer);
        }
        self.state.lock().unsubscribes_left -= 1;
        for answer in answers {
            if line.granted(answer, READ_TIMEOUT).await.is_err() {
                return;
            }
        }
        self.state.lock().unsubscribes_left = 0;
    }

    /// Returns whether the broker may have the recent writes, and may show them.
    fn begin_connection(&self, broker: &str) -> bool {
        let mut state = self.state.lock();
        if state.broker != broker {
            broker.clone_into(&mut state.broker);
            state.access = ReadAccess::Untried;
            return false;
        }
        state.access != ReadAccess::Refused
    }

    /// Subscribes to the topics of `expected`. Returns what has come; `None` if the broker refuses that, or does not
    /// answer.
    async fn read(&self, line: &SharedClient, expected: &[RetainedWrite]) -> Option<ReadPayloads> {
        let mut subscriptions = Vec::new();
        for write in expected {
            let filter = TopicFilter::parse(write.topic.as_str()).ok()?;
            if filter.share_group().is_some() {
                return None;
            }
            subscriptions.push(Subscription {
                filter,
                qos: QoS::AtMostOnce,
                no_local: true,
            });
        }
        {
            let mut state = self.state.lock();
            state.topics = expected.iter().map(|it| (it.topic.clone(), None)).collect();
            state.unsubscribes_left = MAX_UNSUBSCRIBES;
        }
        let mut answers = Vec::new();
        for request in subscriptions.chunks(MAX_FILTERS_PER_REQUEST) {
            line.limiter.request_turn().await;
            answers.push(line.subscribe(request, RetainHandling::Always, None)?);
        }
        for answer in answers {
            let codes = line.granted(answer, READ_TIMEOUT).await.ok()?.answer.codes;
            if codes.iter().any(|code| code.is_refusal()) {
                self.state.lock().access = ReadAccess::Refused;
                return None;
            }
        }
        self.await_replies(line).await;
        Some(self.state.lock().topics.clone())
    }

    /// Waits until all replies have come that the broker has. A loss is not recorded meanwhile, and nothing is
    /// published. So this waits for late ones only if the broker may send such.
    async fn await_replies(&self, line: &SharedClient) {
        let all_read = async || {
            while self.state.lock().topics.values().any(Option::is_none) {
                self.read.notified().await;
            }
        };
        tokio::select! {
            biased;
            () = all_read() => return,
            () = line.ping_round_trip() => {}
        }
        let is_prompt = {
            let state = self.state.lock();
            state.access == ReadAccess::Granted && !state.replies_late
        };
        if !is_prompt && timeout(LATE_MESSAGES, all_read()).await.is_ok() {
            self.state.lock().replies_late = true;
        }
    }
}

fn has(payloads: &ReadPayloads, write: &RetainedWrite) -> bool {
    payloads.get(&write.topic) == Some(&Some(write.payload))
}
