//! Reads the [recent writes](RecentWrites) of a session back from its broker, to learn whether the broker has kept its
//! retained messages (I44). For the design see `docs/dev/design-mqtt.md#reading-back`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{Message, QoS, Subscription, Topic, TopicFilter, digest_of};
use bridge_mqtt::RetainHandling;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use super::state_loss::ReadBackResult;
use crate::connection::SharedClient;
use crate::retained::recent_writes::{RecentWrites, RetainedWrite};

/// How long a new connection waits for the messages, before it publishes.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// Some brokers send retained messages in the background. They have this long after their SUBACK and a ping.
const LATE_MESSAGES: Duration = Duration::from_millis(500);
/// The trial waits so long after the first retained message, which is often the first one of a burst.
const TRIAL_DELAY: Duration = Duration::from_secs(1);

/// The read-backs of one session that only publishes.
#[derive(Debug, Default)]
pub(crate) struct ReadBack {
    pub(crate) writes: Arc<Mutex<RecentWrites>>,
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
    /// The topics of the latest request, each with the digest of the payload that has come.
    topics: BTreeMap<Topic, Option<u64>>,
    /// The broker may still have the subscriptions of that request.
    is_subscribed: bool,
}

/// Whether the broker lets the session read its own messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum ReadAccess {
    #[default]
    Untried,
    Granted,
    /// With a code, with a close, or by sending nothing.
    Refused,
}

impl ReadBack {
    /// See [`RecentWrites::sending`].
    pub(super) fn sending(&self, message: &Message, now: Duration) -> Option<RetainedWrite> {
        self.sent.notify_one();
        self.writes.lock().sending(message, now)
    }

    /// Returns whether `message` is the reply to a request.
    pub(super) fn take(&self, message: &Message) -> bool {
        let mut state = self.state.lock();
        let Some(payload) = state.topics.get_mut(&message.topic) else {
            return false;
        };
        *payload = Some(digest_of(&message.payload));
        self.read.notify_one();
        true
    }

    /// Checks a new connection to `broker`, before it publishes. If the connection ends meanwhile, the next one has
    /// nothing to read. So a broker that has begun to refuse by closing costs one connection.
    pub(super) async fn check(&self, line: &SharedClient, broker: &str) -> ReadBackResult {
        let mut expected = self.writes.lock().to_read(line.now());
        let taken = self.writes.lock().take();
        if !self.begin_connection(broker) {
            expected.clear();
        }
        let reading = async {
            self.unsubscribe(line).await;
            if expected.is_empty() {
                return None;
            }
            self.read(line, &expected).await
        };
        let result = match timeout(READ_TIMEOUT, reading).await {
            Ok(Some(intact)) if intact == expected.len() => ReadBackResult::Kept,
            Ok(Some(_)) => ReadBackResult::Lost,
            Ok(None) | Err(_) => ReadBackResult::Unknown,
        };
        if result == ReadBackResult::Kept {
            self.writes.lock().put_back(taken);
        } else {
            self.writes.lock().forget_topics();
        }
        result
    }

    /// Completes when a [trial](Self::try_access) is due.
    pub(super) async fn trial_due(&self, line: &SharedClient) {
        if self.state.lock().access != ReadAccess::Untried {
            return std::future::pending().await;
        }
        loop {
            self.sent.notified().await;
            sleep(TRIAL_DELAY).await;
            if !self.writes.lock().to_read(line.now()).is_empty() {
                return;
            }
        }
    }

    /// Reads a message that the broker has just accepted. A broker that hides it would seem to lose its
    /// retained messages with each connection.
    pub(super) async fn try_access(&self, line: &SharedClient) {
        let mut newest = self.writes.lock().to_read(line.now());
        newest.truncate(1);
        if !newest.is_empty() {
            // This stays if the connection ends now.
            self.state.lock().access = ReadAccess::Refused;
            self.read(line, &newest).await;
        }
    }

    /// Ends the subscriptions of the latest request.
    pub(super) async fn unsubscribe(&self, line: &SharedClient) {
        let topics: Vec<_> = {
            let state = self.state.lock();
            if !state.is_subscribed {
                return;
            }
            state.topics.keys().map(ToString::to_string).collect()
        };
        line.limiter.request_turn().await;
        if let Some(answer) = line.unsubscribe(&topics)
            && line.granted(answer, READ_TIMEOUT).await.is_ok()
        {
            self.state.lock().is_subscribed = false;
        }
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

    /// Subscribes to the topics of `expected`. Returns how many have their payload; `None` if the broker refuses
    /// that, or does not answer.
    async fn read(&self, line: &SharedClient, expected: &[RetainedWrite]) -> Option<usize> {
        let subscription = |write: &RetainedWrite| {
            let filter = TopicFilter::parse(write.topic.as_str()).ok()?;
            filter.share_group().is_none().then_some(Subscription {
                filter,
                qos: QoS::AtMostOnce,
                no_local: true,
            })
        };
        let subscriptions: Vec<_> = expected.iter().map(subscription).collect::<Option<_>>()?;
        line.limiter.request_turn().await;
        {
            let mut state = self.state.lock();
            state.topics = expected.iter().map(|it| (it.topic.clone(), None)).collect();
            state.is_subscribed = true;
        }
        let answer = line.subscribe(&subscriptions, RetainHandling::Always, None)?;
        let codes = line.granted(answer, READ_TIMEOUT).await.ok()?.answer.codes;
        if codes.iter().any(|code| code.is_refusal()) {
            self.state.lock().access = ReadAccess::Refused;
            return None;
        }
        let all_read = async {
            while self.state.lock().topics.values().any(Option::is_none) {
                self.read.notified().await;
            }
        };
        let no_more = async {
            line.ping_round_trip().await;
            sleep(LATE_MESSAGES).await;
        };
        tokio::select! {
            biased;
            () = all_read => {}
            () = no_more => {}
        }
        let mut state = self.state.lock();
        if state.topics.values().any(Option::is_some) {
            state.access = ReadAccess::Granted;
        }
        let is_intact =
            |it: &&RetainedWrite| state.topics.get(&it.topic) == Some(&Some(it.payload));
        Some(expected.iter().filter(is_intact).count())
    }
}
