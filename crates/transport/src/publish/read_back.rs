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
/// So often the session tries to end its subscriptions. A broker may refuse that by closing the connection.
const MAX_UNSUBSCRIBES: u8 = 2;

/// Topics, each with the digest of the payload that has come.
type ReadPayloads = BTreeMap<Topic, Option<u64>>;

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
    /// With a code, with a close, or by sending nothing.
    Refused,
}

impl ReadBack {
    /// See [`RecentWrites::sending`].
    pub(super) fn sending(&self, message: &Message, now: Duration) -> Option<RetainedWrite> {
        self.sent.notify_one();
        self.writes.lock().sending(message, now)
    }

    /// Returns whether `message` is the reply to a request, and then records it.
    pub(super) fn is_reply(&self, message: &Message) -> bool {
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
                return ReadBackResult::Unknown;
            }
            match self.read(line, &expected).await {
                Some(payloads) => result_of(&expected, &payloads),
                None => ReadBackResult::Unknown,
            }
        };
        let result = timeout(READ_TIMEOUT, reading)
            .await
            .unwrap_or(ReadBackResult::Unknown);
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
            let mut state = self.state.lock();
            if state.unsubscribes_left == 0 {
                return;
            }
            state.unsubscribes_left -= 1;
            state.topics.keys().map(ToString::to_string).collect()
        };
        line.limiter.request_turn().await;
        if let Some(answer) = line.unsubscribe(&topics)
            && line.granted(answer, READ_TIMEOUT).await.is_ok()
        {
            self.state.lock().unsubscribes_left = 0;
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
        line.limiter.request_turn().await;
        {
            let mut state = self.state.lock();
            state.topics = expected.iter().map(|it| (it.topic.clone(), None)).collect();
            state.unsubscribes_left = MAX_UNSUBSCRIBES;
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
        Some(state.topics.clone())
    }
}

/// If only some messages differ, another client may have changed them, or the session may not read their topics.
fn result_of(expected: &[RetainedWrite], read: &ReadPayloads) -> ReadBackResult {
    let differs = |it: &&RetainedWrite| read.get(&it.topic) != Some(&Some(it.payload));
    let differing: Vec<_> = expected
        .iter()
        .filter(differs)
        .map(|it| it.sent_at)
        .collect();
    match differing.iter().min() {
        None => ReadBackResult::Kept,
        Some(_) if differing.len() == expected.len() => ReadBackResult::Lost,
        Some(oldest) => ReadBackResult::LostSince(*oldest),
    }
}
