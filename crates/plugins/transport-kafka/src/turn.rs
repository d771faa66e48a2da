//! Keeps the calls for one topic in their order, and remembers which topics are throttled. No I/O.

use std::collections::HashMap;

use bridge_core::{Answer, Topic, Unanswered};
use parking_lot::Mutex;
use tokio::sync::oneshot;

/// A topic is healthy again when its limit has grown to this.
const HEALTHY_BYTES: u64 = 1 << 20;

#[derive(Default)]
pub(crate) struct TopicTurns(Mutex<HashMap<Topic, TopicCalls>>);

#[derive(Default)]
struct TopicCalls {
    running: usize,
    latest: Option<EarlierCall>,
    throttle: Option<TopicThrottle>,
}

/// Kafka has refused a batch of the topic, or has not answered.
#[derive(Debug, Clone, Copy)]
struct TopicThrottle {
    /// How many bytes may be sent at a time.
    limit: u64,
    /// Whether a batch was refused and no single record was to blame, so the topic may limit the size
    /// of a batch.
    grows_slowly: bool,
}

struct EarlierCall {
    handed_over: oneshot::Receiver<()>,
    /// The answer for all later records, if these must not be sent.
    ended: oneshot::Receiver<Option<Answer>>,
}

/// The place of one call behind the earlier calls for its topic.
pub(crate) struct TopicTurn<'a> {
    turns: &'a TopicTurns,
    pub(crate) topic: Topic,
    earlier: Option<EarlierCall>,
    handed_over: Option<oneshot::Sender<()>>,
    ended: Option<oneshot::Sender<Option<Answer>>>,
}

impl TopicTurns {
    pub(crate) fn join(&self, topic: &Topic) -> TopicTurn<'_> {
        let (handed_over, ended) = (oneshot::channel(), oneshot::channel());
        let mut topics = self.0.lock();
        let calls = topics.entry(topic.clone()).or_default();
        calls.running += 1;
        let own = EarlierCall {
            handed_over: handed_over.1,
            ended: ended.1,
        };
        TopicTurn {
            turns: self,
            topic: topic.clone(),
            earlier: calls.latest.replace(own),
            handed_over: Some(handed_over.0),
            ended: Some(ended.0),
        }
    }
}

impl TopicTurn<'_> {
    /// Whether the earlier call is still running, and the shared producer has all its records.
    pub(crate) async fn may_follow(&mut self) -> bool {
        match &mut self.earlier {
            Some(earlier) => (&mut earlier.handed_over).await.is_ok(),
            None => false,
        }
    }

    /// The shared producer has all records of this call, so those of the next one may follow.
    pub(crate) fn handed_over(&mut self) {
        // There may be no next call.
        let _ = self.handed_over.take().map(|next| next.send(()));
    }

    /// Waits for the end of all earlier calls. Returns an answer if one of their records has to be sent
    /// again, so that this call must send nothing more (I08).
    pub(crate) async fn earlier_calls(&mut self) -> Option<Answer> {
        let ended = self.earlier.take()?.ended.await;
        ended.unwrap_or(Some(Answer::Unanswered(Unanswered::Interrupted)))
    }

    /// Ends the call. See [`Self::earlier_calls`] for `answer`.
    pub(crate) fn end(mut self, answer: Option<Answer>) {
        let _ = self.ended.take().map(|next| next.send(answer));
    }

    /// How many bytes may be sent at a time; `None` if the topic is not throttled.
    pub(crate) fn limit(&self) -> Option<u64> {
        Some(self.turns.0.lock().get(&self.topic)?.throttle?.limit)
    }

    /// The topic fails with more than `limit` bytes.
    pub(crate) fn reduce(&self, limit: u64, grows_slowly: bool) {
        if let Some(calls) = self.turns.0.lock().get_mut(&self.topic) {
            calls.throttle = Some(TopicThrottle {
                limit,
                grows_slowly,
            });
        }
    }

    /// Kafka has stored records in good time.
    pub(crate) fn grow(&self) {
        if let Some(calls) = self.turns.0.lock().get_mut(&self.topic) {
            let grown = calls.throttle.map(|throttle| TopicThrottle {
                limit: throttle.limit
                    + throttle.limit / if throttle.grows_slowly { 32 } else { 2 }
                    + 64,
                ..throttle
            });
            calls.throttle = grown.filter(|throttle| throttle.limit < HEALTHY_BYTES);
        }
    }
}

impl Drop for TopicTurn<'_> {
    fn drop(&mut self) {
        let mut topics = self.turns.0.lock();
        let Some(calls) = topics.get_mut(&self.topic) else {
            return;
        };
        calls.running -= 1;
        if calls.running == 0 {
            calls.latest = None;
            if calls.throttle.is_none() {
                topics.remove(&self.topic);
            }
        }
    }
}
